//! The work on one base or container: look at it, decide, act, and look again.
//!
//! [`decide`] makes all decisions about data. A job adds time: how long to wait, when to try again,
//! and when to take a change back.

mod act;
mod directory;
mod look;
mod replicas;
mod wait;

use std::collections::BTreeSet;
use std::time::Duration;

use self::act::{act, record};
pub(super) use self::directory::{Directory, Entry};
use self::look::{inspect, look};
pub(super) use self::replicas::{Files, Properties, Replicas};
pub(super) use self::wait::wait_for_services;
use self::wait::{may_pass, outwait};
use super::database::{
    Action, Copied, Fact, Facts, Goal, Kind, Memory, Presence, Replica, Step, Then, decide,
    earlier_effects, is_starting_empty, only,
};
use super::engine::{Handle, Retry, WaitFor, diagnose};
use super::report::{Damage, Hindrance, Retention};
use super::times::GRACE;
use crate::plan::{Course, CoursePoint, Peers};

/// The parts of a change in the progress of a run: its two links, and the work around them.
pub(super) const PARTS: usize = 5;

/// Where a job brings its database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Aim {
    /// Past this number of changes, and past a change that has begun.
    Forward(usize),
    /// Back to the row before a change that has begun.
    Retreat,
    /// To the row that the directory has.
    Stay,
}

/// The work on one database, until it has reached its aim or is stuck.
pub(super) struct Job<D> {
    directory: D,
    /// The course in the direction of the run.
    course: Course,
    kind: Kind,
    aim: Aim,
    /// Services outside the course whose files are to be removed.
    strays: Peers,
    /// The parts of the progress that the job has yet to report.
    parts: usize,
    memory: Memory,
    /// Whether the job has changed the database, so that the signs of a change may be its own.
    has_acted: bool,
    /// The files that still count for the next look. `None` before the first look.
    seen: Option<Files>,
    /// The silent services for which the job may wait, by its latest look.
    awaited: Peers,
    /// The service that was behind the master at the latest look.
    lagging: Option<String>,
    outcome: Outcome,
    /// The rows that it has reached for its aim, each with the number of finished copies. A new pair is progress.
    milestones: BTreeSet<(Peers, usize)>,
    /// The rows and the masters of finished elections. A new pair renews the patience, not the deadline.
    elected: BTreeSet<(Peers, String)>,
}

/// The result of a job, for the report.
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) hindrance: Option<Hindrance>,
    pub(super) is_half_changed: bool,
    /// Whether all lists of the master matched the row at the last look.
    pub(super) is_settled: bool,
    /// The number of changes of its course that the database has.
    pub(super) done: usize,
    pub(super) old_copies: Vec<(String, Retention)>,
    /// The services that have renamed their files.
    pub(super) renamed: Peers,
    /// The peers of the last master that matched the row, and the services that have got a copy.
    pub(super) peers: Option<Peers>,
    pub(super) copied: Peers,
    /// The services of the base that did not answer.
    pub(super) lacked: Peers,
    /// See [`StuckBase::restart`](super::StuckBase::restart).
    pub(super) restart: Peers,
    /// The time that was left for its aim. A later job for the same aim gets no more.
    pub(super) time_left: Duration,
}

impl Outcome {
    /// Whether the database needs a repair before any further job.
    pub(super) fn is_damaged(&self) -> bool {
        self.hindrance.as_ref().and_then(Damage::of).is_some()
    }
}

/// What follows a step.
enum AfterStep {
    Again,
    End,
    /// The run has stopped before the job began.
    Skipped,
}

impl<D: Directory> Job<D> {
    /// A job that makes the first `changes` of a course. `parts` is its share in the progress.
    pub(super) fn new(
        directory: D,
        course: Course,
        kind: Kind,
        changes: usize,
        parts: usize,
    ) -> Self {
        let can_raise = directory.replicas().handle.with(|state| !state.services.lack_vacuum);
        let kept = directory.kept();
        let is_raised = if can_raise { Fact::Unknown } else { Fact::Known(false) };
        let damage = directory.damage();
        let holders =
            if let Some(Damage::Checking(it)) = &damage { only(it) } else { Peers::new() };
        Self {
            directory,
            course,
            kind,
            aim: Aim::Forward(changes),
            strays: Peers::new(),
            parts,
            memory: Memory { holders, damage, kept, is_raised, ..Memory::default() },
            has_acted: false,
            seen: None,
            awaited: Peers::new(),
            lagging: None,
            outcome: Outcome::default(),
            milestones: BTreeSet::new(),
            elected: BTreeSet::new(),
        }
    }

    /// Gives the services of a database their missing files, and removes those of `strays`. Returns
    /// `None` if the run stops before the job has begun.
    pub(super) async fn repair(directory: D, strays: Peers) -> Option<Outcome> {
        let row = directory.row();
        let patience = directory.replicas().handle.with(|state| state.options.patience);
        let mut job = Self::new(directory, Course::staying(row), Kind::Repair, 0, 0);
        (job.aim, job.strays) = (Aim::Stay, strays);
        let hindrance = match job.reach(patience.min(GRACE)).await {
            Ok(AfterStep::Skipped) => return None,
            result => result.err(),
        };
        job.outcome.hindrance = hindrance;
        job.diagnose(0, false).await;
        Some(Outcome { is_half_changed: false, ..job.outcome })
    }

    fn handle(&self) -> &Handle<D::Own> {
        &self.directory.replicas().handle
    }

    fn row(&self) -> Peers {
        self.directory.row()
    }

    fn has_reached(&self, aim: Aim) -> bool {
        let point = self.course.point(&self.row());
        point.is_some_and(|point| matches!(aim, Aim::Forward(goal) if point.done >= goal))
    }

    /// Brings the database to its aim. If that fails, takes back the change that has begun. Returns
    /// `None` if the run stops before the job has begun.
    pub(super) async fn carry_out(mut self) -> Option<Outcome> {
        let (is_change, aim) = (self.parts == PARTS, self.aim);
        let patience = self.handle().with(|state| state.options.patience);
        let result = self.reach(patience).await;
        self.outcome.time_left = self.handle().time_left();
        match result {
            Ok(AfterStep::Skipped) => return None,
            Ok(_) => {}
            Err(hindrance) => {
                let (has_failed, is_known) = self
                    .handle()
                    .with(|state| (state.report.failure.is_some(), D::is_readable(state)));
                let may_settle = is_known
                    && !matches!(hindrance, Hindrance::Foreign | Hindrance::Damaged { .. });
                if hindrance == Hindrance::Undeleted {
                    self.memory.forget_files();
                }
                self.handle().use_reserve();
                self.handle().show_wait(WaitFor::Success, Duration::MAX);
                self.aim = if has_failed { Aim::Stay } else { Aim::Retreat };
                // If the row was right already, this last attempt can complete the change.
                let is_settled = may_settle && self.reach(patience.min(GRACE)).await.is_ok();
                let is_late =
                    is_settled && hindrance == Hindrance::NoMaster && self.has_reached(aim);
                // The way back can have shown a loss.
                let damage = self.memory.damage.clone().and_then(Damage::hindrance);
                self.outcome.hindrance = damage.or((!is_late).then_some(hindrance));
            }
        }
        let is_done = self.outcome.hindrance.is_none() && self.has_reached(aim);
        let row = self.row();
        let done = self.course.point(&row).unwrap_or_default().done;
        self.diagnose(done, self.has_reached(aim)).await;
        self.outcome.done = done;
        self.outcome.copied = self.memory.copies.keys().cloned().collect();
        self.outcome.lacked = self.handle().with(|state| {
            state.progress.begun += usize::from(self.parts == PARTS);
            state.progress.done += usize::from(is_change && is_done);
            state.progress.parts_done += self.parts;
            self.course.services().into_iter().filter(|service| state.is_silent(service)).collect()
        });
        Some(self.outcome)
    }

    /// Finds the cause behind the hindrance of a database that has made `done` changes.
    async fn diagnose(&mut self, done: usize, has_arrived: bool) {
        let Some(hindrance) = self.outcome.hindrance.take() else { return };
        // On the way back, a later receiver is a former peer, and can have left an orphan node.
        let is_back = self.handle().with(|state| state.options.back);
        let count = if is_back && hindrance == Hindrance::NoMaster {
            usize::MAX
        } else {
            done + 2 - usize::from(has_arrived)
        };
        let rows = self.course.rows.iter().take(count);
        let mut members: Peers = rows.flatten().cloned().collect();
        // A service that has stopped and has left the database is no cause.
        let stopped = self.handle().with(|state| &state.services.dead - &state.services.hanging);
        members.retain(|it| {
            !stopped.contains(it) || self.course.rows[done..].iter().any(|row| row.contains(it))
        });
        let dropped = if has_arrived { &members - &self.row() } else { Peers::new() };
        let Replicas { handle, id } = self.directory.replicas();
        let (hindrance, restart) = diagnose(handle, *id, hindrance, &members, &dropped).await;
        (self.outcome.hindrance, self.outcome.restart) = (Some(hindrance), restart);
    }

    /// Pursues the aim, and keeps the record of damage in the directory.
    async fn reach(&mut self, patience: Duration) -> Result<AfterStep, Hindrance> {
        let result = self.pursue(patience).await;
        self.outcome.renamed.clone_from(&self.memory.renamed);
        let damage = result.as_ref().err().and_then(Damage::of);
        let is_checking = matches!(self.memory.damage, Some(Damage::Checking(_)));
        if damage.is_some() {
            self.handle().renew_deadline();
            match record(&self.directory, &mut self.memory, damage).await {
                // A client has deleted the files.
                Err(deleted @ (Hindrance::Foreign | Hindrance::Undeleted)) => {
                    self.outcome.renamed.clear();
                    return Err(deleted);
                }
                // No other failure may hide the damage.
                _ => return result,
            }
        }
        if is_checking && matches!(result, Ok(AfterStep::End)) {
            record(&self.directory, &mut self.memory, None).await?;
        }
        result
    }

    /// Takes steps until the aim is reached. Gives up when they have failed for `patience`.
    async fn pursue(&mut self, patience: Duration) -> Result<AfterStep, Hindrance> {
        let (mut retry, mut is_idling, mut cause) = (Retry::lasting(patience), false, None);
        if self.seen.is_some() {
            retry = retry.after_failure(self.handle());
        }
        self.milestones = BTreeSet::from([self.milestone()]);
        loop {
            let (before, start) =
                (self.milestones.len() + self.elected.len(), self.handle().own_time());
            let result = self.step().await;
            let has_advanced = self.milestones.len() + self.elected.len() > before;
            if has_advanced {
                (retry, is_idling, cause) = (Retry::lasting(patience), false, None);
            }
            let hindrance = match result {
                Ok(AfterStep::Again) if is_idling => self
                    .lagging
                    .clone()
                    .map_or(Hindrance::NoMaster, |service| Hindrance::Behind { service }),
                Ok(AfterStep::Again) => {
                    is_idling = !has_advanced;
                    continue;
                }
                Ok(end) => return Ok(end),
                // The deadline has cut this step short, so the previous step shows the cause.
                Err(hindrance) if !self.handle().has_time() => {
                    let is_cut = matches!(
                        hindrance,
                        Hindrance::Failed { .. }
                            | Hindrance::Unanswered { .. }
                            | Hindrance::Behind { .. }
                    );
                    return Err(cause.filter(|_| is_cut).unwrap_or(hindrance));
                }
                Err(hindrance) => hindrance,
            };
            self.memory.attempts += 1;
            let is_readable = self.handle().with(|state| D::is_readable(state));
            if outwait(&self.directory, &hindrance, &self.awaited).await {
                retry = Retry::lasting(patience);
            } else if !(may_pass(&hindrance) && is_readable && retry.again(self.handle()).await) {
                return Err(hindrance);
            }
            let is_wait = matches!(hindrance, Hindrance::Unanswered { .. });
            if self.handle().own_time() >= start.saturating_add(GRACE)
                && may_pass(&hindrance)
                && !is_wait
            {
                // Each attempt waits for a time-out, so only the deadline tells the end.
                self.handle().show_wait(WaitFor::Success, Duration::MAX);
            }
            // A wait for a late request only follows from the failure of that request.
            (cause, is_idling) = (cause.filter(|_| is_wait).or(Some(hindrance)), false);
        }
    }

    fn milestone(&self) -> (Peers, usize) {
        (self.row(), self.memory.copies.values().filter(|it| **it == Copied::Done).count())
    }

    /// Looks at the database, and takes the next step.
    async fn step(&mut self) -> Result<AfterStep, Hindrance> {
        // A job waits for its turn in its first request.
        let services = &self.course.services() | &self.strays;
        let seen = self.seen.replace(Files::default());
        let is_first = seen.is_none();
        let facts = look(&self.directory, &services, &mut self.memory, seen).await;
        let is_joined = self.course.point(&self.row()).is_some_and(|point| point.is_joined);
        if is_first && !is_joined && self.handle().with(|state| state.stop.is_some()) {
            return Ok(AfterStep::Skipped);
        }
        self.outcome.is_half_changed |= is_joined;
        // Another check could rename the last file, and a new database looks healthy.
        if let Some(hindrance) = self.memory.damage.clone().and_then(Damage::hindrance)
            && self.aim != Aim::Retreat
        {
            if !(is_first && self.handle().with(|state| state.options.repaired)) {
                return Err(hindrance);
            }
            record(&self.directory, &mut self.memory, None).await?;
        }
        let mut facts = facts?;
        self.directory.replicas().refuse_failing(&self.row()).await?;
        loop {
            if matches!(self.kind, Kind::Move | Kind::Repair) {
                self.memory.watch_files(&facts)?;
            }
            let Step { actions, then } = self.decide(&mut facts, is_joined);
            if let ([Action::Remove(_)], Then::End(_), Aim::Forward(_)) =
                (&*actions, &then, self.aim)
            {
                self.directory.release().await?;
            }
            let up = facts.services(Replica::is_up);
            for action in actions {
                let is_link = matches!(action, Action::Link(_));
                self.count(&action);
                act(&self.directory, &mut self.memory, action, &up).await?;
                if is_link {
                    self.report_part();
                }
                if self.milestones.insert(self.milestone()) {
                    self.handle().renew_deadline();
                }
            }
            match then {
                Then::Inspect(inspection) => {
                    inspect(self.directory.replicas(), &mut facts, inspection).await?;
                    self.directory.confirm(&facts).await?;
                }
                Then::Copied(receiver) => {
                    facts
                        .replicas
                        .entry(receiver)
                        .and_modify(|it| it.presence = Presence::WithFile);
                }
                Then::Elected => {
                    self.seen = Some(Files { up: facts.holders(), held: facts.holders() });
                    return Ok(AfterStep::Again);
                }
                Then::LookAgain => return Ok(AfterStep::Again),
                Then::Hindered(hindrance) => return Err(hindrance),
                Then::End(old_copies) => {
                    self.outcome.is_settled = facts.master != Fact::Unknown;
                    if self.outcome.is_settled {
                        self.directory.settle();
                    }
                    (self.outcome.old_copies, self.outcome.is_half_changed) =
                        (old_copies, is_joined);
                    return Ok(AfterStep::End);
                }
            }
        }
    }

    fn decide(&mut self, facts: &mut Facts, is_joined: bool) -> Step {
        let Replicas { handle, id } = self.directory.replicas();
        if let Fact::Known(is_changing) = facts.is_changing() {
            self.outcome.is_half_changed = is_changing || is_joined;
            let elected = facts.row.known().cloned().zip(facts.master.known().cloned());
            if let Some(elected) = elected.filter(|_| !is_changing) {
                self.outcome.peers = Some(elected.0.clone());
                self.elected.insert(elected);
            }
        }
        self.lagging = facts.lagging().cloned();
        self.awaited = facts.services(|_| matches!(self.aim, Aim::Forward(_)));
        self.awaited.retain(|service| facts.is_awaited(service));
        for service in facts.replicas.keys() {
            self.memory.lists.extend(facts.lists_of(service).map(|it| (service.clone(), it)));
        }
        let goal = self.goal(facts);
        facts.memory.clone_from(&self.memory);
        if !self.has_acted {
            let announced = self.directory.announced();
            self.directory.see_strays(&(&(&goal.target & &facts.holders()) - &self.row()));
            facts.late = handle.with(|state| {
                for effect in earlier_effects(facts, &goal, &announced) {
                    state.late.add_earlier(*id, effect);
                }
                state.late.of(*id)
            });
        }
        if is_starting_empty(facts, &goal) {
            // If a late link brought the dead row back, no row would name the new writes.
            let row = self.row();
            facts.late = handle.with(|state| {
                state.late.await_links(*id, &row);
                state.late.of(*id)
            });
        }
        if goal.has_two_histories() && facts.row.known() == Some(&goal.target) {
            facts.memory.kept.extend(&goal.former - &goal.target);
        }
        decide(facts, &goal)
    }

    /// Records an action that is about to be taken.
    fn count(&mut self, action: &Action) {
        let is_change = matches!(action, Action::Link(_))
            || matches!(action, Action::StorePeers(permit) if permit.changes_peers());
        self.outcome.is_half_changed |= is_change;
        self.has_acted |= is_change || matches!(action, Action::Announce(_) | Action::Copy(_));
        if let Action::Link(_) = action {
            self.report_part();
        }
    }

    /// Adds a part to the progress of the run. The last part is reported at the end of the job.
    fn report_part(&mut self) {
        let (is_first, part) = (self.parts == PARTS, usize::from(self.parts > 1));
        self.parts -= part;
        self.handle().with(|state| {
            state.progress.begun += usize::from(is_first);
            state.progress.parts_done += part;
        });
    }

    fn goal(&self, facts: &Facts) -> Goal<'_> {
        let (course, may_abandon) = (&self.course, self.directory.may_abandon());
        let row = facts.row.known().cloned().unwrap_or_default();
        let CoursePoint { done, is_joined } = course.point(&row).unwrap_or_default();
        self.handle().with(|state| {
            let may_begin = self.outcome.is_half_changed || self.has_acted || state.stop.is_none();
            let target = match self.aim {
                Aim::Forward(goal) if is_joined || (done < goal && may_begin) => {
                    &course.rows[done + 1]
                }
                Aim::Retreat => &course.rows[done],
                _ => &row,
            };
            // The receivers of later changes get their copies by a later job.
            let is_last = self.aim == Aim::Retreat || state.options.settle;
            let last = if is_last { course.waves.len().min(done + 1) } else { done };
            let former = course.rows[..=last].iter().flatten().filter(|_| course.has_copies);
            Goal {
                course,
                kind: self.kind,
                target: target.clone(),
                original: if state.options.back { course.last() } else { &course.rows[0] },
                former: former.chain(&self.strays).cloned().collect(),
                has_check_types: !state.services.lack_check_types,
                has_local_reads: !state.services.lack_direct_requests,
                is_advancing: matches!(self.aim, Aim::Forward(_)),
                may_abandon: may_abandon && may_begin,
                is_lazy: D::IS_LAZY,
                remove_kept: state.options.remove_kept,
                clients_stopped: state.options.clients_stopped,
            }
        })
    }
}
