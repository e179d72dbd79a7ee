//! What all planning commands do with a plan: check the new mapping, write the files, and report.

mod difference;
mod files;
mod journal;
mod refusal;
mod review;
mod vital_site;

use std::collections::BTreeSet;

use meta0::{
    Base, BreachKind, CheckOptions, CheckReport, Naming, Plan, PrefixMapping, RebalanceOptions,
    ReplaceError, Topology,
};

pub(crate) use self::difference::Difference;
pub(crate) use self::files::{
    NO_FILE_WRITTEN, PlanFiles, WrittenFile, assumed_cluster, emptied_note, no_steps_notes,
};
pub(crate) use self::journal::{Journal, interrupted_note};
use self::review::Review;
use crate::args::{InputArgs, Inspection, PlanArgs, Unknown};
use crate::failure::Failure;
use crate::input::Cluster;
use crate::live::running::run_note;
use crate::live::unix_time;
use crate::notes::plan::{limit_note, missing_note, plan_notes, refill_note, removals_note};
use crate::notes::services::{service_notes, unknown_services_note};
use crate::output::{Output, Staged};
use crate::report::{Assessment, Copies, ReducedBases, Snapshot, Verdict};
use crate::safety::stopped::StoppedBases;
use crate::safety::{Replan, Spreads, Transition};
use crate::system::parallel::both;
use crate::text::note::Note;
use crate::text::words::quoted_option;

/// The number of examples that a report shows for each kind of breach.
pub(crate) const EXAMPLES: usize = 3;

/// A cluster and its mapping, which were read and don't look like a mistake.
#[derive(Debug)]
pub(crate) struct PlanContext<'a> {
    pub(crate) input: &'a InputArgs,
    pub(crate) args: &'a PlanArgs,
    pub(crate) files: PlanFiles<'a>,
    /// The exact names of the services that the command empties, besides those of --drain.
    pub(crate) leavers: Vec<String>,
    pub(crate) cluster: Cluster,
    /// The cluster without the caps of `--keep-tolerance`, if that is given.
    pub(crate) uncapped: Option<Topology>,
    pub(crate) mapping: PrefixMapping,
    pub(crate) stopped: StoppedBases,
    /// Their rules can be stricter than those of the arguments.
    pub(crate) options: RebalanceOptions,
    /// Whether the plan moves nothing but replicas of the named services.
    pub(crate) is_partial: bool,
}

/// A plan, and how it was made.
pub(crate) struct Planned<'a> {
    pub(crate) plan: Plan,
    pub(crate) options: &'a RebalanceOptions,
    pub(crate) replan: Replan<'a>,
    /// As [`PlanContext::is_restricted`]. A decommission is always restricted.
    pub(crate) is_restricted: bool,
    pub(crate) notes: Vec<Note>,
}

impl<'a> PlanContext<'a> {
    /// Reads the input. Fails if it looks like a mistake.
    pub(crate) fn new(
        input: &'a InputArgs,
        args: &'a PlanArgs,
        leavers: &'a [String],
    ) -> Result<Self, Failure> {
        let files = PlanFiles::from_args(args, input)?;
        let rules = input.rules.to_rules()?;
        let (mut cluster, mapping, inspection) = input.inspect(leavers)?;
        inspection.reject_warnings()?;
        let Inspection { kept, stopped, .. } = inspection;
        let uncapped = args.keep_tolerance.then(|| cluster.topology.clone());
        let rules = args.effective_rules(rules, &mapping, &mut cluster.topology)?;
        let topology = &cluster.topology;
        let options = input.rules.options(rules, (&mapping, topology), &kept)?;
        let leavers = Naming { cluster: topology, mapping: Some(&mapping) }.all("", leavers)?;
        let is_partial = false;
        Ok(Self {
            input,
            args,
            files,
            leavers,
            cluster,
            uncapped,
            mapping,
            stopped,
            options,
            is_partial,
        })
    }

    /// Whether the command, limits on moves, holds or put-locks can keep a plan from repairing
    /// everything.
    pub(crate) fn is_restricted(&self) -> bool {
        self.is_partial
            || self.options.get_max_moves().is_some()
            || self.options.get_max_moves_per_base().is_some()
            || !self.options.get_hold_bases().is_empty()
            || !self.input.rules.hold.is_empty()
            || self.cluster.topology.put_locked().next().is_some()
    }

    pub(crate) const fn naming(&self) -> Naming<'_> {
        Naming { cluster: &self.cluster.topology, mapping: Some(&self.mapping) }
    }

    /// Makes a plan, writes the requested files, and prints the report. `own_notes` makes the notes
    /// of the command from the plan and its options.
    pub(crate) fn plan(
        &self,
        command: &'static str,
        plan: impl Fn(&Topology, RebalanceOptions) -> Result<Plan, ReplaceError>,
        own_notes: impl FnOnce(&Plan, &RebalanceOptions) -> Result<Vec<Note>, Failure>,
    ) -> Result<Verdict, Failure> {
        let before = (&self.mapping, &self.cluster.topology);
        let holding =
            |immovable: &[Base]| self.options.clone().hold_bases(immovable.iter().copied());
        let replan = |immovable: &[Base]| {
            self.attempt(|cluster, rules| {
                self.plan_or_hint(cluster, &holding(immovable).rules(rules), &plan)
            })
        };
        let limit = self.options.get_max_moves().or(self.options.get_max_moves_per_base());
        let is_complete = limit.is_none() && !self.is_partial;
        let (made, immovable) =
            self.stopped.plan_around(before, is_complete, |plan| Some(plan), replan)?;
        let options = holding(&immovable);
        let notes = [
            self.stopped.note(&immovable, before, options.get_rules()),
            limit_note(&made, &options, |options| plan(before.1, options)),
            refill_note(&self.leavers, &self.input.rules, self.naming())?,
        ];
        let replan = |rules, cluster: &Topology| {
            plan(cluster, options.clone().rules(rules)).map_err(|error| error.to_string())
        };
        let is_restricted = self.is_restricted() || !immovable.is_empty();
        let notes = own_notes(&made, &options)?.into_iter().chain(notes.into_iter().flatten());
        let notes = notes.collect();
        self.deliver(
            command,
            Planned { plan: made, options: &options, replan: &replan, is_restricted, notes },
        )
    }

    /// Checks the result of a plan, writes the requested files, and prints the report.
    pub(crate) fn deliver(
        &self,
        command: &'static str,
        planned: Planned<'_>,
    ) -> Result<Verdict, Failure> {
        let before @ (mapping, topology) = (&self.mapping, &self.cluster.topology);
        let planned = Planned { plan: self.args.waves.arrange(planned.plan, before), ..planned };
        let Planned { ref plan, replan, is_restricted, .. } = planned;
        // The plan of a replacement may have no goal, so its target doesn't know the drained
        // services.
        let options = &planned.options.clone().drain(&self.leavers);
        let drained: Vec<_> =
            options.get_drain().iter().flat_map(|it| topology.select(it)).collect();
        let (rules, after) = (
            options.get_rules(),
            (&mapping.apply(plan)?, &plan.target(topology).drained(&drained)),
        );
        let judge = || {
            let safety = plan.safety(mapping, topology, options)?;
            let review = Review::new(&Transition {
                rules,
                plan,
                before,
                after,
                safety: &safety,
                options,
                replan,
            });
            Ok::<_, Failure>((safety, review))
        };
        // Files are written meanwhile. A stream has to wait until the plan is final.
        let has_stream =
            self.files.outputs().iter().any(|(_, it)| it.is_some_and(Output::is_stream));
        let stage = || self.files.stage(plan, before, after.0);
        let (judged, staged) = both(judge, || (!has_stream).then(stage));
        match judged? {
            (_, Err(safer)) => self.deliver(command, Planned { plan: *safer, ..planned }),
            (ref safety, Ok(review)) => {
                let is_acceptable = safety.check_after.is_clean() || is_restricted;
                let staged = is_acceptable.then(|| staged.unwrap_or_else(stage)).transpose()?;
                let transition = Transition { rules, plan, before, after, safety, options, replan };
                self.report(command, &planned, &transition, review, staged)
            }
        }
    }

    /// Prints the report of a final plan, and commits its files.
    fn report(
        &self,
        command: &'static str,
        planned: &Planned<'_>,
        transition: &Transition<'_>,
        Review { losses, crowding, vital_site }: Review,
        mut staged: Option<Staged<'a>>,
    ) -> Result<Verdict, Failure> {
        let Transition { rules, plan, before, after: (after, _), safety, options, .. } =
            *transition;
        let ((mapping, topology), was, is) = (before, &safety.check_before, &safety.check_after);
        let caps = self.input.rules.at_most.as_ref();
        let mut notes = service_notes(&self.cluster, caps, mapping.digits(), rules);
        notes.extend(vital_site);
        let spreads = Spreads {
            before: Some(safety.spread_before.clone()),
            now: safety.spread_after.clone(),
        };

        let is_unconfirmed = self.input.confirm.unknown == Unknown::Refuse;
        notes.extend(unknown_services_note(was, options.get_drain()).filter(|_| is_unconfirmed));
        notes.extend(missing_note(plan, after).into_iter().chain(planned.notes.iter().cloned()));
        let mark = self.input.rules.live.compare_meta0().mark;
        let may_run = mark.is_some() || was.count(BreachKind::Excess) > 0;
        let run = may_run.then(|| run_note(mark.as_ref(), mapping, rules.replicas())).flatten();
        notes.extend(removals_note(transition, was, &self.input.rules, mark.is_some()));
        notes.extend(plan_notes(transition, &self.stopped, [was, is]));
        // A user who names the replicas may be removing them step by step.
        let has_surplus = was.count(BreachKind::Excess) > 0
            && (mark.is_some() || run.is_some() && self.input.rules.replicas.is_none());
        let is_early = has_surplus || mark.is_some_and(|mark| mark.is_running(unix_time()));
        let has_drawback = losses.is_some() || crowding.is_some() || is_early;
        let verdict = self.verdict(plan, is, has_drawback, planned.is_restricted);
        let subject = Snapshot::new("after", is, (after, topology));
        let assessment = Assessment {
            before: Some(Snapshot::new("before", was, before)),
            held_bases: &Vec::from_iter(BTreeSet::from_iter(options.get_hold_bases().to_vec())),
            reduced: ReducedBases::new(subject.placement, rules.replicas(), is),
            plan: Some(plan),
            // A replacement of only the old services has no certificate, but a verification counts its bound.
            bound: plan.lower_bound().or_else(|| {
                (command == "replace" && self.is_partial)
                    .then(|| plan.verify(mapping, topology).ok()?.lower_bound())?
            }),
            copies: Copies::new(plan, before),
            losses: losses.as_ref(),
            crowding: crowding.as_ref(),
            spreads: Some(&spreads),
            repair: self.repair_command(transition, is, options),
            notes,
            run,
            ..Assessment::new(command, verdict, subject, &self.input.rules, rules)
        };

        staged.iter_mut().filter(|_| is_early).for_each(|staged| staged.next = None);
        self.publish(&assessment, staged)
    }

    fn verdict(
        &self,
        plan: &Plan,
        after: &CheckReport,
        has_drawback: bool,
        is_restricted: bool,
    ) -> Verdict {
        let mut leavers = self.leavers.iter().flat_map(|name| self.cluster.topology.select(name));
        let has_replicas =
            |it| after.loads().iter().any(|load| load.service() == Some(it) && load.load() > 0);
        let verdict = if is_restricted && leavers.any(has_replicas) {
            Verdict::PARTLY
        } else {
            Verdict::for_plan(plan, after, has_drawback, is_restricted)
        };
        if self.args.strict { verdict.strict() } else { verdict }
    }

    /// The command for a rebalance after the plan, if that would leave fewer problems. `state` is
    /// the check after the plan.
    fn repair_command(
        &self,
        transition: &Transition<'_>,
        state: &CheckReport,
        options: &RebalanceOptions,
    ) -> Option<String> {
        if state.is_clean() || transition.plan.shortfall().is_some() {
            return None;
        }
        let (mapping, topology) = transition.after;
        let StoppedBases { dead, stuck, .. } = StoppedBases::new(transition.after);
        let plan = mapping.rebalance(topology, &options.clone().hold_bases([dead, stuck].concat()));
        let repaired = mapping.apply(&plan.ok()?).ok()?.check(topology, &check_options(options));
        let problems = |state: &CheckReport| (state.breaches(), state.outside_band());
        let drained = self.leavers.iter().chain(&self.input.rules.drain);
        let drain = drained.map(|name| format!(" {}", quoted_option("--drain", name)));
        (problems(&repaired) < problems(state))
            .then(|| format!("meta0 rebalance{}", drain.collect::<String>()))
    }

    /// Prints the report and commits the files. `staged` is `None` if the plan is not acceptable.
    /// Then only the page is written.
    fn publish(
        &self,
        assessment: &Assessment<'_>,
        staged: Option<Staged<'a>>,
    ) -> Result<Verdict, Failure> {
        let (is_acceptable, mut staged) = (staged.is_some(), staged.unwrap_or_default());
        let mut report = assessment.report(self.args.report.all);
        report.stage_page(&self.args.page, &mut staged)?;
        if !is_acceptable && self.args.page.is_requested() {
            staged.notes.push("no other file written".to_owned());
        }
        report.advice.push(staged.describe(if is_acceptable {
            NO_FILE_WRITTEN
        } else {
            "no file written"
        }));
        let to_stderr = self.files.outputs().iter().any(|(_, it)| *it == Some(&Output::Stdout));
        report.print(&assessment.json(), self.args.report.format, to_stderr)?;
        staged.commit().map(|()| assessment.verdict)
    }
}

fn check_options(options: &RebalanceOptions) -> CheckOptions {
    CheckOptions::new(options.get_rules()).tolerance(options.get_tolerance()).examples(EXAMPLES)
}
