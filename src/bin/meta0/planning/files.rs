//! The output files of a planning command: the new mapping and the plan, which can have steps. They
//! are written even if nothing changes. Otherwise an older file could be taken for the result.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use meta0::plans::WithoutSteps;
use meta0::{Base, Location, Plan, PrefixMapping, Service, Topology};
use serde::Serialize;

use crate::args::{DEFAULT_NAMESPACE, InputArgs, PageArgs, PlanArgs, RuleArgs, WaveArgs};
use crate::failure::Failure;
use crate::input::{Input, Placement};
use crate::output::{Named, Output, Staged, reject_overwrites};
use crate::planning::journal::replaced_plan_note;
use crate::text::note::Note;
use crate::text::words::{if_any, plural, quoted_path, some_bases};

/// The text if no output file is requested.
pub(crate) const NO_FILE_WRITTEN: &str =
    "no file written: --plan FILE writes the plan, --output FILE the new mapping";

/// The subject of the notes about output files.
pub(crate) const PLAN: &str = "plan";

/// The subject of the notes about bases whose changes wait for a peer.
pub(super) const PEER_DOWN: &str = "waiting";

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
        let outputs = [("--output", self.mapping), ("--plan", self.waves.plan.as_ref())];
        outputs.into_iter().chain(self.page.into_iter().flat_map(PageArgs::outputs)).collect()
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
            let object = plan.partial_json(before)?;
            let object = object.as_deref().unwrap_or("{}");
            staged.add("mapping", self.mapping, |out| out.write_all(object.as_bytes()))?;
        } else {
            staged.add("mapping", self.mapping, |out| after.write_json(out))?;
        }
        if self.mapping.is_some() {
            if before.replaced_names().len() > 0 {
                let text =
                    format!("{} has service IDs, and the new mapping has addresses", self.source);
                staged.notes.push(Note::with_hint(
                    PLAN,
                    text,
                    "`meta0 diff --services` compares them",
                ));
            }
            let had_some = |base: &Base| before.services_of(*base).len() > 0;
            staged.emptied = after.missing_bases().filter(had_some).collect();
            staged.notes.extend(emptied_note(&staged.emptied));
        }
        self.add_plan(&mut staged, plan, (before, cluster))?;
        Ok(staged)
    }

    /// Adds the plan file, if the user named one, and notes about its steps. These are for the
    /// services in `cluster`.
    fn add_plan(
        self,
        staged: &mut Staged<'a>,
        plan: &Plan,
        (before, cluster): Placement<'_>,
    ) -> Result<(), Failure> {
        let (args, output) = (self.waves, self.waves.plan.as_ref());
        let namespace = self.rules.and_then(|it| it.live.namespace.as_deref()).or(plan.namespace());
        if args.steps {
            staged.notes.extend(without_steps(plan, (before, cluster))?);
            let steps = plan.steps(before, cluster, namespace.unwrap_or(DEFAULT_NAMESPACE));
            let steps = steps?;
            staged.add("plan", output, |out| plan.write_json_with_steps(out, steps))?;
        } else {
            if output.is_some() {
                let mut blocked = plan.bases_without_steps(before, cluster).unwrap_or_default();
                blocked.retain(|(_, reason)| matches!(reason, WithoutSteps::PeerDown { .. }));
                staged.notes.extend(no_steps_notes(&blocked));
            }
            let named = namespace.map(|name| plan.clone().with_namespace(name));
            staged.add("plan", output, |out| named.as_ref().unwrap_or(plan).write_json(out))?;
        }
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
    /// `mapping`, `plan`, `wave` or `rollback`.
    pub(crate) kind: &'static str,
    pub(crate) path: String,
    /// The bases that lose their last replica, which a mapping can't express.
    #[serde(rename = "unsaid")]
    pub(crate) emptied: Vec<Base>,
}

/// A note about the bases that lose their last replica, if there are any.
pub(crate) fn emptied_note(bases: &[Base]) -> Option<Note> {
    let text = some_bases(bases, "base loses its last replica", "bases lose their last replica")?;
    let reason = "a mapping can't empty a base, so OpenIO keeps the old services";
    Some(Note::new(PLAN, text).because(reason))
}

/// Notes about the bases without steps. Fails if a service that is to receive replicas is down.
fn without_steps(plan: &Plan, (before, cluster): Placement<'_>) -> Result<Vec<Note>, Failure> {
    let all = plan.bases_without_steps(before, cluster)?;
    let is_down = |(_, reason): &&(Base, WithoutSteps)| matches!(reason, WithoutSteps::Down { .. });
    let down: Vec<_> = all.iter().filter(is_down).collect();
    if let Some((base, reason)) = down.first() {
        let base = base.first_prefix();
        let bases =
            if_any(down.len() - 1, |_| format!(" ({} in total)", plural(down.len(), "base")));
        return Err(Failure::new(format!("--steps: base {base} {reason}{bases}"))
            .hint("make a new plan with `meta0 rebalance` and the current services"));
    }
    let renamed = "if other servers have new addresses too, name all of them in one command";
    let renamed = (!plan.has_copies()).then_some(renamed);
    Ok(no_steps_notes(&all).map(|note| note.hints(renamed)).collect())
}

/// Notes about the bases that have no steps although their new services are up.
pub(crate) fn no_steps_notes(all: &[(Base, WithoutSteps)]) -> impl Iterator<Item = Note> {
    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for (base, reason) in all {
        if !matches!(reason, WithoutSteps::Down { .. }) {
            let waits = matches!(reason, WithoutSteps::PeerDown { .. });
            by_reason.entry((reason.to_string(), waits)).or_default().push(*base);
        }
    }
    by_reason.into_iter().filter_map(|((reason, waits), bases)| {
        let text = some_bases(&bases, "base has no steps", "bases have no steps")?;
        let subject = if bases.len() == 1 { "it" } else { "each" };
        let note = Note::new(if waits { PEER_DOWN } else { PLAN }, text);
        let hint = waits.then_some("start that service, or replace it in the same plan");
        Some(note.because(format!("{subject} {reason}")).hints(hint))
    })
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
