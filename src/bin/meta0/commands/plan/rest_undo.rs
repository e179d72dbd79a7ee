//! `meta0 plan rest` and `meta0 plan undo`: the remaining changes of a plan, or the way back.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Args, ValueHint};
use meta0::plans::{Progress, WithoutSteps};
use meta0::reports::BreachKind;
use meta0::{Base, CheckOptions, Plan, PrefixMapping, Rules, Topology};

use crate::args::{FormatArgs, WaveArgs, order};
use crate::cluster::topology::{find_service, takes_replicas};
use crate::commands::plan::{
    PlanFileArgs, diff_hint, finish, known_services, reject_other_mapping,
};
use crate::failure::Failure;
use crate::input::{Input, Placement};
use crate::output::{Output, reject_shared_stdin};
use crate::planning::{PLAN, PlanFiles, assumed_cluster, interrupted_note, no_steps_notes};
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
    /// --steps needs this file.
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Input")]
    services: Option<Input>,

    /// Write the resulting mapping, in the format of `meta0_force`. - is standard output; the report
    /// then goes to standard error
    #[arg(short, long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    #[arg(help_heading = "Output")]
    output: Option<Output>,

    /// Write only the changed bases to --output, for a merge by meta0
    #[arg(long, requires = "output", help_heading = "Output")]
    partial: bool,

    #[command(flatten)]
    waves: WaveArgs,

    #[command(flatten)]
    report: FormatArgs,
}

pub(super) fn run(mut args: RestUndoArgs, is_undo: bool) -> Result<Verdict, Failure> {
    args.file.fetch(Some(&mut args.services))?;
    let [plan, mapping] = args.file.inputs();
    let inputs = [plan, mapping, ("--services", args.services.as_ref())];
    let files =
        PlanFiles::new(args.file.mapping()?, args.output.as_ref(), args.partial, &args.waves);
    let files = files.named_by(args.file.rules.0.as_ref()).checked_against(&inputs)?;
    reject_shared_stdin(&inputs)?;
    args.reject_steps_without_services()?;
    let old = args.file.plan.read_plan()?;
    let cluster = args.services.as_ref().map(Input::read_topology).transpose()?;
    let known = cluster.clone().or_else(|| known_services(&old));
    let now = args.file.mapping()?.read_mapping(old.digits(), known.as_ref())?;
    reject_other_mapping(&old, args.file.mapping()?, &now)?;
    let derive = |cluster| {
        let derived = match (cluster, is_undo) {
            (None, true) => old.undo_around(&now),
            (None, false) => old.rest_around(&now),
            (Some(cluster), true) => old.undo_on(&now, cluster),
            (Some(cluster), false) => old.rest_on(&now, cluster),
        };
        derived.map_err(|error| Failure::impossible("no plan", &error))
    };
    let (mut plan, left_out) = derive(None)?;
    let progress = old.progress(&now);
    let mut notes = args.state_notes(&old, &progress, left_out)?;
    if let Some(cluster) = &cluster {
        notes.extend(blocked_notes(&plan, (&now, cluster))?);
        (plan, _) = derive(Some(cluster))?;
    }
    let after = now.apply(&plan)?;
    let up = cluster.clone().map_or_else(|| assumed_cluster(&now, &after), Ok)?;
    let harmed = match (progress.is_elsewhere_changed(), old.goal()) {
        (Some(false), _) | (_, None) => Vec::new(),
        // On the way back, drained services get their replicas again.
        (_, Some(goal)) if is_undo => harmed_bases(goal.rules(), [&now, &after], &up),
        (_, Some(goal)) => harmed_bases(goal.rules(), [&now, &after], &old.target(&up)),
    };
    if is_undo {
        notes.extend(harmed_note(&harmed));
    } else {
        notes.extend(left_out_note(&harmed, "the rest of the plan would break a rule there"));
        plan = plan.without_bases(&now, &harmed)?;
    }
    let after = now.apply(&plan)?;
    let plan = plan.with_namespace(old.namespace().unwrap_or_default());
    let plan = files.waves.arrange(plan, (&now, &up));
    let mut staged = files.stage(&plan, (&now, &up), &after)?;
    staged.notes.extend(notes);
    staged.notes.extend(match &cluster {
        Some(cluster) => locked_targets(&plan, cluster),
        None if is_undo => empty_targets(&plan, &now),
        None => None,
    });
    let (command, title) =
        if is_undo { ("plan undo", "way back") } else { ("plan rest", "remaining") };
    finish(command, title, &plan, progress.foreign(), staged, args.report.format)
}

/// The bases that keep some rule in the first mapping, and break it in the second one.
fn harmed_bases(rules: Rules, mappings: [&PrefixMapping; 2], cluster: &Topology) -> Vec<Base> {
    let options = CheckOptions::new(rules).examples(usize::MAX);
    let [now, after] = mappings.map(|mapping| {
        let report = mapping.check(cluster, &options);
        // Replicas on unavailable services have a note of their own.
        let kinds = BreachKind::ALL.iter().filter(|kind| **kind != BreachKind::Unavailable);
        let breaches = kinds.flat_map(|&kind| report.examples(kind));
        breaches.map(|breach| (breach.base(), breach.kind())).collect::<BTreeSet<_>>()
    });
    let harmed: BTreeSet<_> = after.difference(&now).map(|(base, _)| *base).collect();
    harmed.into_iter().collect()
}

/// A note about bases that break a rule after an undo. Either they broke it before the plan, or
/// somebody else changed them.
fn harmed_note(bases: &[Base]) -> Option<Note> {
    let one = "base keeps a rule now, but breaks it after the way back";
    let several = "bases keep a rule now, but break it after the way back";
    Some(Note::new(PLAN, some_bases(bases, one, several)?))
}

impl RestUndoArgs {
    fn reject_steps_without_services(&self) -> Result<(), Failure> {
        if !self.waves.steps || self.services.is_some() {
            return Ok(());
        }
        let text = "--steps needs --services: the steps depend on which services are up";
        Err(Failure::new(text).hint("`openio cluster list meta1 -f json` prints the services"))
    }

    /// Notes about options without effect, and about what happened since the `old` plan was made.
    /// `left_out` are the bases that the new plan leaves as they are.
    fn state_notes(
        &self,
        old: &Plan,
        progress: &Progress,
        mut left_out: Vec<Base>,
    ) -> Result<Vec<Note>, Failure> {
        let foreign = progress.foreign();
        let mut notes = Vec::from_iter(interrupted_note(&self.file.plan));
        if self.file.rules.0.iter().any(|rules| !rules.drain.is_empty() || !rules.hold.is_empty()) {
            let text = "--drain and --hold have no effect on a plan that is already made";
            notes.push(Note::with_hint(PLAN, text, "make a new plan with them"));
        }
        if progress.is_elsewhere_changed() != Some(false) {
            let changed = left_out_note(foreign, "somebody else made changes there")
                .unwrap_or_else(|| {
                    Note::new(PLAN, "somebody else changed replicas outside the plan")
                });
            let diff = diff_hint(old, self.file.mapping()?);
            notes.push(changed.hint("check the resulting mapping").hint(diff));
            let unchecked = "without --services, rules for racks and sites are not checked";
            notes.extend(self.services.is_none().then(|| Note::new(PLAN, unchecked)));
        }
        // The other bases that are left out have started empty.
        left_out.retain(|base| foreign.binary_search(base).is_err());
        let reason = "the way back would overwrite old copies that have data";
        notes.extend(left_out_note(&left_out, reason));
        Ok(notes)
    }
}

/// A note about bases that the new plan leaves out.
fn left_out_note(bases: &[Base], reason: &str) -> Option<Note> {
    let stay = some_bases(bases, "base stays as it is", "bases stay as they are")?;
    Some(Note::new(PLAN, stay).because(reason))
}

/// Notes about the bases that the current services don't allow to change.
fn blocked_notes(plan: &Plan, (now, cluster): Placement<'_>) -> Result<Vec<Note>, Failure> {
    let all = plan.bases_without_steps(now, cluster)?;
    let intended: Vec<_> = plan.starting_empty().collect();
    let today = plan.clone().starting_on(now, cluster);
    let dead = today.starting_empty().filter(|base| intended.binary_search(base).is_err());
    let dead: Vec<_> = dead.collect();
    let mut down = BTreeMap::new();
    for (base, reason) in &all {
        if let WithoutSteps::Down { service } = reason {
            down.insert(*base, service.as_str());
        }
    }
    // A change of address may go to a service that is down, but not to one that the list lacks.
    let targets = plan.changes().filter_map(|change| Some((change.base, change.to?)));
    down.extend(targets.filter(|(_, name)| cluster.find(name).is_none()));
    let bases: Vec<_> = down.keys().copied().collect();
    let down = first_names(&down.into_values().collect::<BTreeSet<_>>());
    let notes = [
        left_out_note(&dead, "none of its services is up, so there is nothing to copy"),
        left_out_note(&bases, &format!("a service in the plan is down: {down}")),
    ];
    Ok(notes.into_iter().flatten().chain(no_steps_notes(&all)).collect())
}

/// A note about replicas that go to services that are locked or have score 0.
fn locked_targets(plan: &Plan, cluster: &Topology) -> Option<Note> {
    let is_locked = |name: &str| find_service(cluster, name).is_some_and(|it| !takes_replicas(it));
    let (go, names) = targets(plan, is_locked)?;
    let text = format!("{go} to locked services or ones with score 0 ({names})");
    Some(Note::with_hint(PLAN, text, "unlock them, or make a new plan"))
}

/// A note about replicas that return to services without bases. They may be down.
fn empty_targets(plan: &Plan, now: &PrefixMapping) -> Option<Note> {
    let (go, names) = targets(plan, |name| !now.names().any(|other| other == name))?;
    let text = format!("{go} to services without bases ({names})");
    Some(Note::with_hint(PLAN, text, "add --services FILE to see whether they are up"))
}

/// Counts the replicas that go to the services that `counts` accepts. Returns a phrase such as `2
/// replicas go`, and the names of these services.
fn targets(plan: &Plan, counts: impl Fn(&str) -> bool) -> Option<(String, String)> {
    let targets = plan.changes().filter_map(|change| change.to).filter(|name| counts(name));
    let targets: Vec<_> = targets.collect();
    let names = first_names(&targets.iter().copied().collect::<BTreeSet<_>>());
    (!targets.is_empty()).then(|| (agree(targets.len(), "replica goes", "replicas go"), names))
}
