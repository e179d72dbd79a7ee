//! The output files of a planning command: the new mapping and the plan. They
//! are written even if nothing changes. Otherwise an older file could be taken for the result.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use meta0::plans::WithoutSteps;
use meta0::review::Concern;
use meta0::{Base, Location, Plan, PrefixMapping, Service, Topology};
use serde::Serialize;

use crate::args::{InputArgs, PageArgs, PlanArgs, RuleArgs, WaveArgs};
use crate::failure::Failure;
use crate::input::{Input, Placement};
use crate::output::{Named, Output, Staged, reject_overwrites};
use crate::planning::journal::replaced_plan_note;
use crate::text::note::{About, Note};
use crate::text::words::{quoted_path, some_bases};

/// The text if no output file is requested.
pub(crate) const NO_FILE_WRITTEN: &str =
    "no file written: --plan FILE writes the plan, --output FILE the new mapping";

/// The subject of the notes about output files.
pub(crate) const PLAN: &str = "plan";

/// The subject of the notes about bases whose changes wait for a peer.
pub(super) const PEER_DOWN: About = About::Concern(Concern::Waiting);

#[derive(Debug, Clone, Copy)]
pub(crate) struct PlanFiles<'a> {
    /// The input file of the mapping.
    source: &'a Input,
    mapping: Option<&'a Output>,
    /// Whether the mapping file gets only the changed bases.
    partial: bool,
    pub(crate) waves: &'a WaveArgs,
    /// The arguments that name the namespace of the plan.
    rules: Option<&'a RuleArgs>,
    /// The pages of the report.
    page: Option<&'a PageArgs>,
}

impl<'a> PlanFiles<'a> {
    /// The files that the arguments name.
    pub(crate) fn from_args(args: &'a PlanArgs, input: &'a InputArgs) -> Result<Self, Failure> {
        let outputs = [("--output", args.output.as_ref()), ("--plan", args.waves.plan.as_ref())];
        input.cluster.reject_outputs(outputs)?;
        let files = Self::new(input.mapping()?, args.output.as_ref(), args.partial, &args.waves);
        Self { page: Some(&args.page), rules: Some(&input.rules), ..files }
            .checked_against(&input.inputs())
    }

    pub(crate) const fn new(
        source: &'a Input,
        mapping: Option<&'a Output>,
        partial: bool,
        waves: &'a WaveArgs,
    ) -> Self {
        Self { source, mapping, partial, waves, rules: None, page: None }
    }

    /// The same files, for the namespace that these arguments name.
    pub(crate) const fn named_by(self, rules: Option<&'a RuleArgs>) -> Self {
        Self { rules, ..self }
    }

    /// Fails if an output is the same file as an input or another output, or if it would replace an
    /// interrupted plan.
    pub(crate) fn checked_against(self, inputs: &[Named<'_, Input>]) -> Result<Self, Failure> {
        reject_overwrites(inputs, &self.outputs())?;
        if let Some(note) = self.waves.plan.as_ref().and_then(replaced_plan_note) {
            return Err(Failure::from_notes(vec![note]));
        }
        Ok(self)
    }

    pub(crate) fn outputs(&self) -> Vec<Named<'a, Output>> {
        let mut outputs = vec![("--output", self.mapping), ("--plan", self.waves.plan.as_ref())];
        if let Some(page) = self.page {
            outputs.extend(page.outputs());
        }
        outputs
    }

    /// Writes the mapping and the plan to temporary files.
    pub(crate) fn stage(
        self,
        plan: &Plan,
        (before, cluster): Placement<'_>,
        after: &PrefixMapping,
    ) -> Result<Staged<'a>, Failure> {
        let mut staged = Staged::default();
        if self.partial {
            let partial = plan.partial(before)?;
            let json = partial.json().unwrap_or("{}");
            staged.add("mapping", self.mapping, |out| out.write_all(json.as_bytes()))?;
        } else {
            staged.add("mapping", self.mapping, |out| after.write_json(out))?;
        }
        if self.mapping.is_some() {
            self.add_mapping_notes(&mut staged, before, after);
        }
        self.add_plan(&mut staged, plan, (before, cluster))?;
        Ok(staged)
    }

    /// Adds notes about replaced service IDs, and about bases that a mapping file can't empty.
    fn add_mapping_notes(
        self,
        staged: &mut Staged<'a>,
        before: &PrefixMapping,
        after: &PrefixMapping,
    ) {
        if before.replaced_names().len() > 0 {
            let text =
                format!("{} has service IDs, and the new mapping has addresses", self.source);
            staged.notes.push(Note::with_hint(PLAN, text, "`meta0 diff --services` compares them"));
        }
        let had_replicas = |base: &Base| before.services_of(*base).len() > 0;
        staged.emptied = after.missing_bases().filter(had_replicas).collect();
        if let Some(note) = emptied_note(&staged.emptied) {
            staged.notes.push(note);
        }
    }

    /// Adds the plan file, if the user named one, and notes about the bases that wait for a service
    /// of `cluster`.
    fn add_plan(
        self,
        staged: &mut Staged<'a>,
        plan: &Plan,
        (before, cluster): Placement<'_>,
    ) -> Result<(), Failure> {
        let output = self.waves.plan.as_ref();
        let given_namespace = self.rules.and_then(|rules| rules.live.namespace.as_deref());
        let namespace = given_namespace.or(plan.namespace());

        if output.is_some() {
            let mut blocked = plan.bases_without_steps(before, cluster).unwrap_or_default();
            if plan.has_copies() {
                blocked.retain(|(_, reason)| matches!(reason, WithoutSteps::PeerDown { .. }));
                staged.notes.extend(blocked_notes(&blocked));
            } else {
                let hint =
                    "if other servers have new addresses too, name all of them in one command";
                staged.notes.extend(blocked_notes(&blocked).map(|note| note.hint(hint)));
            }
        }
        let named_plan = namespace.map(|name| plan.clone().with_namespace(name));
        let written_plan = named_plan.as_ref().unwrap_or(plan);
        staged.add("plan", output, |out| written_plan.write_json(out))?;

        if let Some(Output::File(path)) = output
            && !plan.is_empty()
        {
            staged.next = Some(next_command(path, namespace.is_some(), self.rules));
        }
        Ok(())
    }
}

/// The line with the command that carries out a plan file.
fn next_command(plan: &Path, has_namespace: bool, rules: Option<&RuleArgs>) -> String {
    let namespace = if has_namespace { "" } else { " --namespace NS" };
    let command = format!("meta0 plan run {}{namespace}", quoted_path(plan));
    match rules.and_then(RuleArgs::proxy_options) {
        Some(options) => format!("next: `{command}{options}`"),
        None => {
            format!("next: `{command} --proxy http://PROXY:6006`, with a --proxy for each proxy")
        }
    }
}

/// An output file in a report.
#[derive(Debug, Serialize)]
pub(crate) struct WrittenFile {
    /// `mapping` or `plan`.
    pub(crate) kind: &'static str,
    pub(crate) path: String,
    /// The bases that lose their last replica, which a mapping can't express.
    #[serde(rename = "unsaid")]
    pub(crate) emptied: Vec<Base>,
}

/// A note about the bases that lose their last replica, if there are any.
fn emptied_note(bases: &[Base]) -> Option<Note> {
    let text = some_bases(bases, "base loses its last replica", "bases lose their last replica")?;
    let reason = "a mapping can't empty a base, so OpenIO keeps the old services";
    Some(Note::new(PLAN, text).because(reason))
}

/// Notes about the bases that a run can't change.
pub(crate) fn blocked_notes(blocked: &[(Base, WithoutSteps)]) -> impl Iterator<Item = Note> {
    let mut by_cause = BTreeMap::<_, Vec<_>>::new();
    for (base, reason) in blocked {
        let is_peer_down = matches!(reason, WithoutSteps::PeerDown { .. });
        let cause = Cause { text: reason.to_string(), is_peer_down };
        by_cause.entry(cause).or_default().push(*base);
    }
    by_cause.into_iter().filter_map(|(cause, bases)| cause.note(&bases))
}

/// Why a run can't change bases. Bases with equal causes share a note, in the order of these texts.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Cause {
    text: String,
    is_peer_down: bool,
}

impl Cause {
    fn note(&self, bases: &[Base]) -> Option<Note> {
        let text = some_bases(bases, "base can't be changed", "bases can't be changed")?;
        let subject = if bases.len() == 1 { "it" } else { "each" };
        let note = if self.is_peer_down {
            Note::with_hint(PEER_DOWN, text, "start that service, or replace it in the same plan")
        } else {
            Note::new(PLAN, text)
        };
        Some(note.because(format!("{subject} {}", self.text)))
    }
}

/// A cluster of the services that two mappings name, all up.
pub(crate) fn assumed_cluster(
    old: &PrefixMapping,
    new: &PrefixMapping,
) -> Result<Topology, Failure> {
    let names: BTreeSet<_> = old.names().chain(new.names()).collect();
    let service = |name: &str| Service::new(name, Location::of_host(name));
    Topology::new(names.into_iter().map(service))
        .map_err(|error| Failure::because("no plan", &error))
}
