//! `meta0 plan rest` and `meta0 plan undo`: the remaining changes of a plan, or the rollback.

use std::collections::BTreeSet;

use clap::{Args, ValueHint};
use meta0::plans::{LeftOut, Omission, Progress, WithoutSteps};
use meta0::{Base, Plan, PrefixMapping, Service, Topology};

use crate::args::{FormatArgs, WaveArgs, order};
use crate::cluster::topology::{find_service, takes_replicas};
use crate::commands::plan::{
    CLOSED_RECEIVERS, NEW_PLAN, PlanFileArgs, diff_hint, finish, known_services,
    reject_other_mapping,
};
use crate::failure::Failure;
use crate::input::Input;
use crate::live::PLAN_AGAIN;
use crate::notes::plan::plain_note;
use crate::output::{Output, reject_shared_stdin};
use crate::planning::{PLAN, PlanFiles, assumed_cluster, blocked_notes, interrupted_note};
use crate::report::Verdict;
use crate::text::note::Note;
use crate::text::words::{agree, first_names, some_bases};

pub(super) const REST_HELP: &str = "\
Example: continue an interrupted plan with the current services:
  openio cluster list meta1 -f json > services-now.json
  openio directory dump > mapping-now.json
  meta0 plan rest plan.json --mapping mapping-now.json --services services-now.json \\
    --plan rest.json";

pub(super) const UNDO_HELP: &str = "\
Example: undo the finished changes of an interrupted plan:
  openio cluster list meta1 -f json > services-now.json
  openio directory dump > mapping-now.json
  meta0 plan undo plan.json --mapping mapping-now.json --services services-now.json \\
    --plan undo.json";

#[derive(Debug, Args)]
#[command(mut_arg("mapping", |mapping| mapping.help("Current mapping; - is standard input")))]
#[command(mut_args(|option| order(option, "mapping services plan namespace proxy output format")))]
pub(crate) struct RestUndoArgs {
    #[command(flatten)]
    file: PlanFileArgs,

    /// Current services; - is standard input
    ///
    /// Without them, all services count as up.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Input")]
    services: Option<Input>,

    /// Write the resulting mapping, in the format of `meta0_force`. - is standard output; the report
    /// then goes to standard error
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Output")]
    output: Option<Output>,

    /// Write only the changed bases to --output. An upload of this file copies no data: use --plan and
    /// `meta0 plan run` for a namespace that is in use
    #[arg(long, requires = "output", help_heading = "Output")]
    partial: bool,

    #[command(flatten)]
    waves: WaveArgs,

    #[command(flatten)]
    report: FormatArgs,
}

/// Which plan is derived from an old plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    /// The changes that are left.
    Rest,
    /// The rollback.
    Undo,
}

/// An old plan, and the current state of its namespace.
struct Situation {
    old: Plan,
    mapping: PrefixMapping,
    /// The services, if they are given.
    cluster: Option<Topology>,
    /// The same with the drains and holds of the current rules.
    closed: Option<Topology>,
    /// The same with their sizes, and with the maximum loads of the current rules.
    limited: Option<Topology>,
    list_notes: Vec<Note>,
}

pub(super) fn run(mut args: RestUndoArgs, direction: Direction) -> Result<Verdict, Failure> {
    args.file.fetch(Some(&mut args.services))?;
    let files = args.checked_files()?;
    let situation = args.read()?;
    let Situation { old, mapping, cluster, list_notes, .. } = &situation;

    let derived = match direction {
        Direction::Rest => old.rest_on(mapping, cluster.as_ref()),
        Direction::Undo => old.undo_on(mapping, cluster.as_ref()),
    };
    let (plan, left_out) = derived.map_err(|error| Failure::impossible("no plan", &error))?;
    let foreign = bases_with(&left_out, &Omission::Foreign);
    let mut notes = args.state_notes(old, &old.progress(mapping), &foreign)?;
    notes.extend(omission_notes(&left_out));

    let after = mapping.apply(&plan)?;
    let topology = match cluster {
        Some(cluster) => cluster.clone(),
        None => assumed_cluster(mapping, &after)?,
    };
    let plan = plan.with_namespace(old.namespace().unwrap_or_default());
    let plan = files.waves.arrange(plan, (mapping, &topology));
    let mut staged = files.stage(&plan, (mapping, &topology), &after)?;
    staged.notes.extend_from_slice(list_notes);
    staged.notes.extend(notes);
    staged.notes.extend(situation.receivers_note(direction, &plan));
    for warning in situation.limited.iter().flat_map(|limited| plan.load_warnings(mapping, limited))
    {
        staged.notes.push(plain_note(&warning).hint(PLAN_AGAIN));
    }
    let (command, title) = match direction {
        Direction::Rest => ("plan rest", "remaining"),
        Direction::Undo => ("plan undo", "rollback"),
    };
    finish(command, title, &plan, &foreign, staged, args.report.format)
}

fn bases_with(left_out: &LeftOut, omission: &Omission) -> Vec<Base> {
    let matching = left_out.reasons().iter().filter(|(_, reason)| reason == omission);
    matching.map(|&(base, _)| base).collect()
}

impl Situation {
    /// A note about the receivers of the new plan that may be unable to take replicas.
    fn receivers_note(&self, direction: Direction, plan: &Plan) -> Option<Note> {
        match (&self.closed, direction) {
            (Some(cluster), _) => closed_receivers_note(plan, cluster),
            (None, Direction::Undo) => empty_receivers_note(plan, &self.mapping),
            (None, Direction::Rest) => None,
        }
    }
}

impl RestUndoArgs {
    /// The files to write. Fails if the inputs, the outputs and the options don't fit together.
    fn checked_files(&self) -> Result<PlanFiles<'_>, Failure> {
        let [plan, mapping] = self.file.inputs();
        let inputs = [plan, mapping, ("--services", self.services.as_ref())];
        let files =
            PlanFiles::new(self.file.mapping()?, self.output.as_ref(), self.partial, &self.waves);
        let files = files.named_by(self.file.rules.0.as_ref()).checked_against(&inputs)?;
        reject_shared_stdin(&inputs)?;

        Ok(files)
    }

    fn read(&self) -> Result<Situation, Failure> {
        let old = self.file.plan.read_plan()?;
        let states = self.file.rules.0.as_ref().and_then(|rules| rules.live.states.as_ref());
        let list = self.services.as_ref().map(|list| list.read_with_sizes(states)).transpose()?;
        let (sized, list_notes) = list.unzip();
        let cluster = sized.as_ref().map(Topology::without_sizes);
        let known = cluster.clone().or_else(|| known_services(&old));
        let file = self.file.mapping()?;
        let mapping = file.read_mapping(old.digits(), known.as_ref())?;
        reject_other_mapping(&old, file, &mapping)?;
        let mut list_notes = list_notes.unwrap_or_default();
        let Some(mut cluster) = cluster else {
            return Ok(Situation {
                old,
                mapping,
                cluster: None,
                closed: None,
                limited: None,
                list_notes,
            });
        };

        // The rules can be newer than those of this plan.
        let mut rules = self.file.rules.0.clone().unwrap_or_default();
        let read = rules.read_file();
        cluster = rules.merged.located(&cluster);
        let closed = Some(rules.close(&cluster));
        let mut limits = rules.merged.clone();
        limits.base_size = rules.typed.base_size.or(old.base_size()).or(limits.base_size);
        // The plan doesn't depend on the rules, so those that don't fit are no error.
        let limited = sized.map(|sized| {
            limits
                .setup(&sized, mapping.clone())
                .map_or(sized, |setup| rules.measured(setup).topology)
        });
        if !old.progress(&mapping).is_on_the_way() {
            read?;
            cluster = rules.cap(&old, &cluster)?;
        } else if read.is_err() {
            let text =
                "the rules file can't be read, so its drains and maximum loads were not checked";
            list_notes.push(Note::with_hint(
                PLAN,
                text,
                "`meta0 rules --rules FILE` shows the cause",
            ));
        }
        Ok(Situation { old, mapping, cluster: Some(cluster), closed, limited, list_notes })
    }

    /// Notes about options without effect, and about what happened since the `old` plan was made.
    fn state_notes(
        &self,
        old: &Plan,
        progress: &Progress,
        foreign: &[Base],
    ) -> Result<Vec<Note>, Failure> {
        let mut notes = Vec::from_iter(interrupted_note(&self.file.plan));
        if let Some(rules) = &self.file.rules.0
            && !(rules.typed.drained.is_empty() && rules.typed.held.is_empty())
        {
            let text = "--drain and --hold have no effect on a plan that is already made";
            notes.push(Note::with_hint(PLAN, text, "make a new plan with them"));
        }

        if !progress.is_on_the_way() {
            let reason = "somebody else changed the mapping, and this plan could do harm there";
            let changed = left_out_note(foreign, reason).unwrap_or_else(|| {
                Note::new(PLAN, "somebody else changed replicas outside the plan")
            });
            let diff = diff_hint(old, self.file.mapping()?);
            notes.push(changed.hint(NEW_PLAN).hint(diff));
            if self.services.is_none() {
                let text = "no cap of a rack or site was checked, since --services is missing";
                let hint = "add --services FILE before you use the result";
                notes.push(Note::with_hint(PLAN, text, hint));
            }
        }

        Ok(notes)
    }
}

/// A note about bases that the new plan leaves out.
fn left_out_note(bases: &[Base], reason: &str) -> Option<Note> {
    let stay = some_bases(bases, "base stays as it is", "bases stay as they are")?;
    Some(Note::new(PLAN, stay).because(reason))
}

/// Notes about the bases that are left out although nobody else has changed them.
fn omission_notes(left_out: &LeftOut) -> Vec<Note> {
    let mut blocked = Vec::new();
    let mut with_down_receiver = Vec::new();
    let mut down = BTreeSet::new();
    for (base, omission) in left_out.reasons() {
        match omission {
            Omission::Blocked(WithoutSteps::Down { service }) => {
                with_down_receiver.push(*base);
                down.insert(service.as_str());
            }
            Omission::Blocked(reason) => blocked.push((*base, reason.clone())),
            _ => {}
        }
    }

    let note = |omission, reason| left_out_note(&bases_with(left_out, &omission), reason);
    let is_down = format!("a service in the plan is down: {}", first_names(&down));
    let mut notes = Vec::new();
    notes.extend(note(
        Omission::StartedEmpty,
        "the rollback would overwrite old copies that have data",
    ));
    notes.extend(note(Omission::Dead, "none of its services is up, so there is nothing to copy"));
    notes.extend(left_out_note(&with_down_receiver, &is_down));
    notes.extend(blocked_notes(&blocked));
    notes
}

/// A warning about replicas that go to services which should get none.
fn closed_receivers_note(plan: &Plan, cluster: &Topology) -> Option<Note> {
    // A full disk has a warning of its own.
    let is_shut = |service: &Service| !takes_replicas(service) && service.low_space().is_none();
    let is_closed = |name: &str| find_service(cluster, name).is_some_and(is_shut);
    let text = receivers_text(plan, "services that are drained, held or locked", is_closed)?;
    Some(Note::with_hint(PLAN, text, CLOSED_RECEIVERS).warning())
}

/// A note about replicas that return to services without bases. They may be down.
fn empty_receivers_note(plan: &Plan, mapping: &PrefixMapping) -> Option<Note> {
    let is_empty = |name: &str| !mapping.names().any(|other| other == name);
    let text = receivers_text(plan, "services without bases", is_empty)?;
    Some(Note::with_hint(PLAN, text, "add --services FILE to see whether they are up"))
}

/// A sentence about the replicas that go to one kind of services, such as `2 replicas go to
/// services without bases (a, b)`. `None` if there are none.
fn receivers_text(plan: &Plan, kind: &str, is_of_kind: impl Fn(&str) -> bool) -> Option<String> {
    let receivers = plan.changes().filter_map(|change| change.to);
    let receivers: Vec<_> = receivers.filter(|name| is_of_kind(name)).collect();
    if receivers.is_empty() {
        return None;
    }
    let go = agree(receivers.len(), "replica goes", "replicas go");
    let names: BTreeSet<_> = receivers.into_iter().collect();
    Some(format!("{go} to {kind} ({})", first_names(&names)))
}
