//! What all planning commands do with a plan: check the new mapping, write the files, and report.

mod difference;
mod files;
mod journal;

use std::collections::BTreeSet;

use meta0::{
    Base, CheckOptions, CheckReport, Naming, Plan, PrefixMapping, RebalanceOptions, ReplaceError,
    Rules, ServiceIndex,
};

pub(crate) use self::difference::Difference;
pub(crate) use self::files::{
    NO_FILE_WRITTEN, PlanFiles, WrittenFile, cluster_of_names, emptied_note, mismatch,
    no_steps_notes,
};
pub(crate) use self::journal::{Journal, interrupted_note};
use crate::args::{InputArgs, Inspection, PlanArgs, Unknown};
use crate::failure::Failure;
use crate::input::{Cluster, Placement};
use crate::notes::Note;
use crate::notes::plan::{
    limit_note, missing_note, plan_notes, refill_note, removals_note, weight_note,
};
use crate::notes::services::{service_notes, unknown_services_note};
use crate::output::Output;
use crate::page::Page;
use crate::parallel::both;
use crate::report::{Checks, ReducedBases, Report, Verdict};
use crate::safety::{Crowding, Losses, Spreads, Transition};
use crate::stopped::StoppedBases;
use crate::words::quoted_option;

/// The number of examples that a report shows for each kind of breach.
pub(crate) const EXAMPLES: usize = 3;

/// A cluster and its mapping, which were read and don't look like a mistake.
#[derive(Debug)]
pub(crate) struct PlanContext<'a> {
    pub(crate) input: &'a InputArgs,
    pub(crate) args: &'a PlanArgs,
    pub(crate) files: PlanFiles<'a>,
    /// The services to drain, besides those that the plan names as drained. They have the names
    /// that the library knows.
    pub(crate) leavers: Vec<String>,
    pub(crate) cluster: Cluster,
    pub(crate) mapping: PrefixMapping,
    pub(crate) stopped: StoppedBases,
    /// The rules can be stricter than the given ones.
    pub(crate) options: RebalanceOptions,
}

impl<'a> PlanContext<'a> {
    /// Reads the input. Fails if it looks like a mistake.
    pub(crate) fn new(
        input: &'a InputArgs,
        args: &'a PlanArgs,
        leavers: &'a [String],
    ) -> Result<Self, Failure> {
        let files = PlanFiles::from_args(args, input)?;
        let rules = input.rules.get()?;
        let (cluster, mapping, inspection) = input.inspect(leavers)?;
        inspection.reject_warnings()?;
        let Inspection { kept, stopped, .. } = inspection;
        let topology = &cluster.topology;
        let rules = args.keep(rules, (&mapping, topology))?;
        let options = input.rules.options(rules, (&mapping, topology), &kept)?;
        let leavers = Naming { cluster: topology, mapping: Some(&mapping) }.all("", leavers)?;
        Ok(Self { input, args, files, leavers, cluster, mapping, stopped, options })
    }

    /// Whether limits on moves, or services or bases that keep their replicas, can leave problems.
    pub(crate) fn is_restricted(&self) -> bool {
        self.options.get_max_moves().is_some()
            || self.options.get_max_moves_per_base().is_some()
            || !self.options.get_hold_bases().is_empty()
            || !self.input.rules.hold.is_empty()
            || self.cluster.topology.put_locked().next().is_some()
    }

    const fn naming(&self) -> Naming<'_> {
        Naming { cluster: &self.cluster.topology, mapping: Some(&self.mapping) }
    }

    /// The failure for an error of the planner.
    pub(crate) fn refused(&self, error: ReplaceError) -> Failure {
        let drained = self.options.get_drain().iter().chain(&self.leavers);
        Failure::refused("no plan", error, &self.cluster.topology, drained)
    }

    /// Makes a plan, writes the requested files, and prints the report.
    pub(crate) fn plan(
        &self,
        command: &'static str,
        plan: impl Fn(RebalanceOptions) -> Result<Plan, ReplaceError>,
    ) -> Result<Verdict, Failure> {
        let refused = |error| self.args.refused(self.refused(error));
        let before = (&self.mapping, &self.cluster.topology);
        let holding =
            |immovable: &[Base]| self.options.clone().hold_bases(immovable.iter().copied());
        let replan = |immovable: &[Base]| plan(holding(immovable)).map_err(refused);
        let is_complete =
            self.options.get_max_moves().or(self.options.get_max_moves_per_base()).is_none();
        let (made, immovable) =
            self.stopped.plan_around(before, is_complete, |plan| Some(plan), replan)?;
        let options = holding(&immovable);
        let notes = [
            self.stopped.note(&immovable, before, options.get_rules()),
            limit_note(&made, &options, &plan),
            refill_note(&self.leavers, &self.input.rules, self.naming())?,
            weight_note(&self.input.rules, self.naming())?,
        ];
        let replan = |rules| plan(options.clone().rules(rules)).map_err(|error| error.to_string());
        let is_restricted = self.is_restricted() || !immovable.is_empty();
        self.deliver(
            command,
            (made, &options),
            &replan,
            is_restricted,
            notes.into_iter().flatten().collect(),
        )
    }

    /// Writes the requested files, and prints the report. `options` are those of the plan, and
    /// `replan` makes the same plan with other rules. Its error is a sentence. `is_restricted` says
    /// whether limits or held bases can keep the plan from repairing everything, and `known` has notes
    /// about the plan.
    pub(crate) fn deliver(
        &self,
        command: &'static str,
        (plan, options): (Plan, &RebalanceOptions),
        replan: &dyn Fn(Rules) -> Result<Plan, String>,
        is_restricted: bool,
        known: Vec<Note>,
    ) -> Result<Verdict, Failure> {
        let (files, mapping, topology) = (self.files, &self.mapping, &self.cluster.topology);
        let (rules, rule_args) = (options.get_rules(), &self.input.rules);
        let before = (mapping, topology);
        let held_bases: BTreeSet<_> = options.get_hold_bases().iter().copied().collect();
        let held_bases: Vec<_> = held_bases.into_iter().collect();
        let plan = files.waves.arrange(plan, before);
        let leavers = self.leavers.iter().flat_map(|name| topology.select(name));
        let leavers: Vec<_> = leavers.collect();
        // A replacement can be without a goal, which would name the drained services.
        let drained = options.get_drain().iter().flat_map(|name| topology.select(name));
        let drained: Vec<_> = drained.chain(leavers.iter().copied()).collect();
        let target = plan.target(topology).drained(&drained);
        let checked = CheckOptions::new(rules).tolerance(rule_args.tolerance()).examples(EXAMPLES);
        let (result, (was, mut notes)) = both(
            || mapping.apply(&plan).map(|after| (after.check(&target, &checked), after)),
            || (mapping.check(topology, &checked), service_notes(&self.cluster, rules)),
        );
        let (is, after) = result.map_err(|error| mismatch(&error))?;
        let (after_it, checks) = ((&after, &target), [Some(&was), Some(&is)]);
        let transition = Transition { rules, plan: &plan, before, after: after_it, checks, replan };
        let is_acceptable = is.is_clean() || is_restricted;
        let stage = || is_acceptable.then(|| files.stage(&plan, before, &after)).transpose();
        let compare = || {
            let before = Some(mapping.spread(topology, rules));
            let now = if plan.is_empty() && drained.is_empty() { before.clone() } else { None };
            let spreads =
                Spreads { now: now.unwrap_or_else(|| after.spread(&target, rules)), before };
            (Losses::new(&transition), Crowding::new(&transition, &spreads), spreads)
        };
        let ((losses, crowding, spreads), staged) = both(compare, stage);
        let mut staged = staged?.unwrap_or_default();
        if self.input.confirm.unknown == Unknown::Refuse {
            let expected = [&self.leavers[..], options.get_drain()].concat();
            notes.extend(unknown_services_note(&was, &expected));
        }
        notes.extend(missing_note(&plan, &after).into_iter().chain(known));
        notes.extend(removals_note(&transition, &was, rule_args));
        notes.extend(plan_notes(&transition, &self.stopped, [&was, &is]));

        let is_emptied = |service: &ServiceIndex| {
            let address = topology.services()[service.index()].address();
            is.loads().iter().all(|load| load.name() != address || load.load() == 0)
        };
        let verdict = if is_restricted && !leavers.iter().all(is_emptied) {
            Verdict::PARTLY
        } else {
            Verdict::for_plan(&plan, &is, losses.is_some() || crowding.is_some(), is_restricted)
        };
        let verdict = if self.args.strict { verdict.strict() } else { verdict };
        let checks = Checks { topology, before: Some(&was), state: &is };
        let mut report = Report {
            held_bases: &held_bases,
            running: ReducedBases::new((&after, topology), rules.replicas(), &is),
            plan: Some(&plan),
            losses: losses.as_ref(),
            crowding: crowding.as_ref(),
            spreads: Some(&spreads),
            repair: (!is.is_clean()
                && plan.shortfall().is_none()
                && is_repairable(after_it, &is, (options, &checked)))
            .then(|| {
                let drained = self.leavers.iter().chain(&rule_args.drain);
                let drain = drained.map(|name| format!(" {}", quoted_option("--drain", name)));
                format!("meta0 rebalance{}", drain.collect::<String>())
            }),
            notes,
            ..Report::new(command, verdict, checks, rule_args, rules)
        };
        if let Some(page) = files.page {
            page.stage(&mut staged, || Page::of_report(&report, Some(mapping), &after))?;
        }
        if !is_acceptable && staged.files().next().is_some() {
            staged.notes.push("no other file written".to_owned());
        }
        report.outcome =
            staged.describe(if is_acceptable { NO_FILE_WRITTEN } else { "no file written" });
        let mut outputs = files.outputs().into_iter();
        let to_stderr = outputs.any(|(_, output)| output == Some(&Output::Stdout));
        report.print(&self.args.report, to_stderr)?;
        staged.commit()?;
        Ok(verdict)
    }
}

/// Whether a rebalance with these options would leave fewer problems in a mapping with this `state`.
/// Bases without a copy or a master can't move.
fn is_repairable(
    (mapping, topology): Placement<'_>,
    state: &CheckReport,
    (options, checked): (&RebalanceOptions, &CheckOptions),
) -> bool {
    let immovable = [mapping.dead_bases(topology), mapping.stuck_bases(topology)].concat();
    let problems = |state: &CheckReport| (state.breaches(), state.outside_band());
    let plan = mapping.rebalance(topology, &options.clone().hold_bases(immovable));
    let after = plan.ok().and_then(|plan| mapping.apply(&plan).ok());
    after.is_some_and(|after| problems(&after.check(topology, checked)) < problems(state))
}
