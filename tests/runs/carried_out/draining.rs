//! The operator of a schedule with containers. It drains a service, and follows the hints of the
//! program. The requests are judged as those for bases.

use std::time::Duration;

use itertools::Itertools;
use meta0::meta2::{
    Container, ContainerOutcome as Outcome, Event, Handled, Maintenance, Operation,
};
use meta0::proxy::Answer;
use meta0::run::{Call, Hindrance, Next, Retention, RunReport};

use super::judge::{self, Verdict, Way, fail};
use super::operator::{CALM, COMMANDS, Operator};
use super::player::Procedure;
use super::schedule::{Drain, Incident, Leg, Scope, State};
use super::stage::{ADDRESSES, Stage, Subject};
use crate::namespace::{Faults, Id, RDIRS, Release, Set, container_name};

/// Runs on containers that work at the same time, and what they have told.
pub(super) struct Runs {
    all: Vec<Maintenance>,
    pub(super) handled: Vec<Handled>,
    /// The services that were down at the start.
    down: Vec<String>,
}

impl Runs {
    pub(super) fn of(runs: impl IntoIterator<Item = Maintenance>) -> Self {
        Self { all: Vec::from_iter(runs), handled: Vec::new(), down: Vec::new() }
    }
}

impl Procedure for Runs {
    /// The result is that of the first run.
    fn next(&mut self, now: Duration) -> Next {
        let (mut waits, mut results) = (Vec::new(), Vec::new());
        for run in &mut self.all {
            loop {
                match run.next(now) {
                    Event::Send(call) => return Next::Send(call),
                    Event::Confirm(workload) => {
                        self.down.extend(workload.down);
                        return Next::Confirm(Box::default());
                    }
                    Event::Handled(handled) => self.handled.push(handled),
                    Event::Wait(time) => break waits.push(time),
                    Event::Done(result) => break results.push(result),
                }
            }
        }
        waits.into_iter().min().map_or_else(|| Next::Done(results.remove(0)), Next::Wait)
    }

    fn answer(&mut self, call: &Call, answer: Answer) {
        self.all.iter_mut().for_each(|run| run.answer(call, answer.clone()));
    }

    fn stop(&mut self) {
        self.all.iter_mut().for_each(Maintenance::stop);
    }
}

impl Operator<'_> {
    pub(super) fn play_drain(&mut self, mut drain: Drain) -> Verdict<()> {
        self.player.most_down = self.most_down();
        // Each service can be a receiver, so each can fail.
        let all: Set = (0..self.schedule.services()).collect();
        self.player.stage.subjects.iter_mut().for_each(|subject| subject.new = all);
        self.player.stage.namespace.settings.faults = self.schedule.faults;
        let dead_legs = if let State::Dead { legs, .. } = self.schedule.state { legs } else { 0 };
        let (mut has_other, mut has_unlisted) = (false, false);
        for (number, leg) in self.schedule.legs.iter().enumerate() {
            if number == dead_legs {
                self.start(self.dead);
            }
            has_other |= leg.is_back || matches!(leg.scope, Scope::Settle);
            has_unlisted |= self.disturb_drain(drain, leg)?;
        }
        self.player.calm_down(Faults { races: self.schedule.faults.races, ..Faults::default() })?;
        if self.dead == Set::of(drain.from) && !has_other {
            self.drain_dead(drain)?;
            has_unlisted = true;
        }
        // The hints for such files name their containers.
        drain.is_named |= has_unlisted;
        self.start(self.dead);
        let services = [drain.other, drain.from];
        self.finish_drains(drain, &services[usize::from(!has_other)..])?;
        self.judge_drain(drain)
    }

    fn maintenance(&self, operation: Operation, is_named: bool, removes_kept: bool) -> Maintenance {
        let mut options = self.options(false).remove_kept(removes_kept);
        if let Some(seconds) = self.schedule.patience {
            options = options.patience(Duration::from_secs(seconds.into()));
        }
        let run = Maintenance::new(operation, &options, 0);
        if !is_named {
            return run;
        }
        // Each container is named twice.
        let bases = self.player.stage.subjects.iter().map(|subject| subject.base);
        let names = bases.flat_map(|base| [base.cid(), format!("shop/{}", container_name(base))]);
        run.of(names.map(|name| name.parse::<Container>().unwrap()).collect_vec())
    }

    fn mover(&self, drain: Drain, from: Id, removes_kept: bool) -> Maintenance {
        let to = drain.has_receiver.then(|| ADDRESSES[self.schedule.services() - 1].to_owned());
        let from = ADDRESSES[from % (self.schedule.services() - 1)].to_owned();
        self.maintenance(Operation::Move { from, to }, drain.is_named, removes_kept)
    }

    /// Returns whether the drained service may have got an old file that its index doesn't list: it
    /// was dead, it was the receiver of a move that was taken back, or a meta1 service hung.
    fn disturb_drain(&mut self, drain: Drain, leg: &Leg) -> Verdict<bool> {
        self.player.note(|| format!("=== disturbed run, other: {}, {:?}", leg.is_back, leg.scope));
        self.player.watch.may_remove_kept |= leg.removes_kept;
        let mover = |from| self.mover(drain, from, leg.removes_kept);
        let is_other = drain.other % (self.schedule.services() - 1) != drain.from;
        let mut runs = Runs::of(match leg.scope {
            Scope::Audit => {
                vec![self.maintenance(Operation::Rebuild { service: None }, true, false)]
            }
            Scope::Settle if is_other => vec![mover(drain.from), mover(drain.other)],
            _ => vec![mover(if leg.is_back { drain.other } else { drain.from })],
        });
        let is_killed = self.player.drive_through(&mut runs, &leg.incidents)?.is_none();
        // A list names each container twice.
        self.judge_time(2 * self.player.stage.subjects.len() + 1, leg)?;
        for it in &runs.handled {
            if let Outcome::Stuck { reason, .. } = &it.outcome {
                self.judge_cause(reason);
            }
        }
        self.note_keepers(&runs.handled);
        self.player.note(|| format!("{:?}", runs.handled));
        self.routes = std::mem::take(&mut self.player.routes);
        self.player.pass(Duration::from_secs(leg.pause.into()))?;
        // The manual asks for this. A later run doesn't visit the containers that have left.
        let has_hung = leg.incidents.iter().any(|(_, it)| matches!(it, Incident::FreezeMeta0(_)));
        if has_hung {
            self.player.stage.namespace.restart_meta0();
        }
        let from = ADDRESSES[drain.from].to_owned();
        // A run that is killed doesn't name the file. A crawl of the volume does.
        let was_receiver = (leg.is_back || matches!(leg.scope, Scope::Settle))
            && (is_killed || runs.handled.iter().any(|it| it.old_copies.contains_key(&from)));
        Ok(has_hung || was_receiver || runs.down.contains(&from))
    }

    pub(super) fn note_keepers(&mut self, handled: &[Handled]) {
        let old_copies = handled.iter().flat_map(|it| &it.old_copies);
        let kept = old_copies.filter(|(_, reason)| **reason == Retention::Kept);
        self.player.watch.keepers.extend(kept.map(|(service, _)| service.clone()));
    }

    /// An undisturbed move. Returns its report, and its problems and kept copies, and does what their hints ask for.
    fn calm_move(&mut self, drain: Drain, from: Id) -> Verdict<(RunReport, Vec<Handled>)> {
        self.player.pass(CALM)?;
        self.player.note(|| format!("=== undisturbed move from {from}"));
        // Only this option empties a service with a kept copy.
        let source = ADDRESSES[from % (self.schedule.services() - 1)];
        let keepers = &self.player.watch.keepers;
        // Older releases also keep the old file of a receiver.
        let removes_kept = keepers.contains(source)
            || (self.schedule.release < Release::Master && !keepers.is_empty());
        let mut runs = Runs::of([self.mover(drain, from, removes_kept)]);
        let report = match self.player.drive(&mut runs, &[])?.unwrap() {
            Ok(report) => report,
            Err(error) => return fail("an undisturbed run fails", error),
        };
        self.player.note(|| format!("{:?}", runs.handled));
        self.note_keepers(&runs.handled);
        runs.handled
            .retain(|it| it.is_problem() || it.old_copies.get(source) == Some(&Retention::Kept));
        let is_single = |it: &Handled| {
            matches!(it.outcome, Outcome::Stuck { reason: Hindrance::SingleReplica, .. })
        };
        if runs.handled.iter().any(is_single) {
            self.stop_clients(true);
        }
        for it in &runs.handled {
            if let Outcome::Stuck { reason, .. } = &it.outcome {
                self.player.watch.may_restore |=
                    matches!(reason, Hindrance::OnlyFile { .. } | Hindrance::SingleReplica);
                self.restart_named(reason, &it.restart);
            }
        }
        Ok((report, runs.handled))
    }

    /// The containers with a quorum leave a service that stays dead.
    fn drain_dead(&mut self, drain: Drain) -> Verdict<()> {
        for _ in 0..COMMANDS {
            if self.calm_move(Drain { has_receiver: false, ..drain }, drain.from)?.0.is_complete() {
                break;
            }
        }
        let Stage { namespace, subjects, .. } = &self.player.stage;
        let is_left = |it: &&Subject| it.old.len() > 2 && namespace.row(it.base).has(drain.from);
        subjects.iter().find(is_left).map_or(Ok(()), |subject| {
            fail("a container stays on a dead service", namespace.describe(subject.base))
        })
    }

    /// Repeats the moves from some services until all are complete.
    fn finish_drains(&mut self, mut drain: Drain, services: &[Id]) -> Verdict<()> {
        let mut problems = Vec::new();
        for _ in 0..COMMANDS {
            let mut is_complete = true;
            for &from in services {
                let (report, left) = self.calm_move(drain, from)?;
                is_complete &= report.is_complete() && left.is_empty();
                // The hint for a kept copy names its container.
                drain.is_named |= left.iter().any(|it| !it.old_copies.is_empty());
                drain.has_receiver &= left.iter().all(|it| it.outcome != Outcome::OnReceiver);
                problems.extend(left);
            }
            if is_complete {
                return Ok(());
            }
        }
        fail("a container is stuck in an undisturbed run", format!("{:?}", problems.last()))
    }

    fn judge_drain(&mut self, drain: Drain) -> Verdict<()> {
        let Stage { namespace, subjects, .. } = &mut self.player.stage;
        let watch = &mut self.player.watch;
        for subject in subjects.iter().filter(|subject| subject.old.has(drain.from)) {
            let (base, row) = (subject.base, namespace.row(subject.base));
            if row.has(drain.from) || row.len() != subject.old.len() {
                return fail(
                    "a container doesn't have the right services",
                    namespace.describe(base),
                );
            }
            if (0..RDIRS).any(|rdir| namespace.indexed(rdir, base) != row) {
                return fail("an index is wrong", namespace.describe(base));
            }
            if !namespace.reference(base).properties.is_empty() {
                return fail(
                    "a property outlives its move",
                    format!("{:?}", namespace.reference(base)),
                );
            }
            if namespace.is_stale(base) {
                return fail("a meta1 is stale after a complete run", namespace.describe(base));
            }
            let faults = namespace.mend_faults_at_rest(base);
            namespace.note(&format!("the operator ends the faults {faults:?}"));
            self.mended.extend(faults);
            let moved = Subject { old: Set::of(drain.from), new: row, ..*subject };
            judge::finished(
                namespace,
                watch,
                &moved,
                Way { ends_back: false, removes_kept: true },
            )?;
        }
        subjects
            .iter()
            .try_for_each(|subject| judge::keeps_writes(namespace, watch, subject.base))?;
        self.player.pass(Duration::ZERO)
    }
}
