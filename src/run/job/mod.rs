//! The work on one base or container: look at it, decide, act, and look again.
//!
//! [`decide`] makes all decisions about data. A job adds time: how long to wait, when to try again,
//! and when to take a change back.
//!
//! This file has the aims of a job and its attempts. `step.rs` has one turn of looking, deciding and
//! acting.

mod act;
mod directory;
mod look;
mod replicas;
mod step;
mod strays;
mod wait;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use self::act::record;
pub(super) use self::directory::{Directory, Entry};
pub(super) use self::replicas::{Files, Properties, Replicas};
pub(super) use self::wait::wait_for_services;
use self::wait::{may_pass, outwait};
use super::database::{Copied, KeptCopies, Kind, Memory, Raise, only};
use super::engine::{Handle, Retry, WaitFor, diagnose};
use super::report::{Damage, Hindrance, NewerTable, Retention};
use super::times::GRACE;
use crate::plan::course::{Course, Peers};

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
    /// The number of services below which no live peer is dropped.
    needed: usize,
    kind: Kind,
    aim: Aim,
    /// Services outside the course whose files are to be removed.
    strays: Peers,
    /// The parts of the progress that the job has yet to report.
    parts: usize,
    memory: Memory,
    /// Whether the job has changed the database, so that the signs of a change may be its own.
    has_acted: bool,
    /// Whether the operator has declared the recorded damage repaired.
    is_repaired: bool,
    /// The files that still count for the next look. `None` before the first look.
    seen: Option<Files>,
    /// The silent services for which the job may wait, by its latest look.
    awaited: Peers,
    /// The service that was behind the master at the latest look.
    lagging: Option<String>,
    /// The service that could not join the latest election, since its own proxy did not answer.
    without_proxy: Option<String>,
    /// The services outside the row that could not read their files at the latest attempt.
    unreadable: Peers,
    /// The failed request of the previous step, if that step tried to get another master.
    failed_election: Option<Hindrance>,
    outcome: Outcome,
    /// What it has reached for its aim. Each new milestone renews the deadline.
    milestones: BTreeSet<Milestone>,
    /// The rows and the masters of finished elections. A new pair renews the patience, not the deadline.
    elected: BTreeSet<(Peers, String)>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Milestone {
    row: Peers,
    /// The number of finished copies.
    copies: usize,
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
    /// The old copies that are newer than the master, by service.
    pub(super) newer: BTreeMap<String, NewerTable>,
    /// The services whose old copies belong to an earlier container with this name.
    pub(super) earlier: Peers,
    /// The services whose old copies are kept since no master was a witness of restarts.
    pub(super) kept_after_restarts: Peers,
    /// The services that have renamed their files.
    pub(super) renamed: Peers,
    /// The peers of the last master that matched the row.
    pub(super) peers: Option<Peers>,
    /// The services that have got a copy.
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
        let lacks_vacuum = directory.replicas().handle.with(|state| state.services.lack_vacuum);
        let is_repaired = directory.replicas().handle.with(|state| state.options.repaired);
        let kept = KeptCopies::read(directory.kept());
        let mut memory = Memory {
            kept: kept.services,
            kept_after_restarts: kept.after_restarts,
            damage: directory.damage(),
            raise: if lacks_vacuum { Raise::Impossible } else { Raise::Due },
            ..Memory::default()
        };
        if let Some(Damage::Checking(service)) = &memory.damage {
            // An earlier run has seen this file, so its absence would be a loss.
            memory.holders = only(service);
        }
        Self {
            directory,
            needed: course.fewest_services(),
            course,
            kind,
            aim: Aim::Forward(changes),
            strays: Peers::new(),
            parts,
            memory,
            has_acted: false,
            is_repaired,
            seen: None,
            awaited: Peers::new(),
            lagging: None,
            without_proxy: None,
            unreadable: Peers::new(),
            failed_election: None,
            outcome: Outcome::default(),
            milestones: BTreeSet::new(),
            elected: BTreeSet::new(),
        }
    }

    /// Makes the job keep this number of services, even if its course has a shorter row.
    pub(super) fn keeping(self, services: usize) -> Self {
        Self { needed: self.needed.max(services), ..self }
    }

    /// Gives the services of a database their missing files, and removes those of `strays`. Returns
    /// `None` if the run stops before the job has begun.
    pub(super) async fn repair(directory: D, strays: Peers) -> Option<Outcome> {
        let row = directory.row();
        let patience = directory.replicas().handle.with(|state| state.options.patience);
        let mut job = Self::new(directory, Course::staying(row), Kind::Repair, 0, 0);
        job.aim = Aim::Stay;
        job.strays = strays;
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
        let is_change = self.parts == PARTS;
        let aim = self.aim;
        let patience = self.handle().with(|state| state.options.patience);
        let result = match self.unfit_receiver() {
            Some(hindrance) => Err(hindrance),
            None => self.reach(patience).await,
        };
        self.outcome.time_left = self.handle().time_left();
        match result {
            Ok(AfterStep::Skipped) => return None,
            Ok(_) => {}
            Err(hindrance) => self.outcome.hindrance = self.retreat(hindrance, patience).await,
        }
        let is_done = self.outcome.hindrance.is_none() && self.has_reached(aim);
        let done = self.course.point(&self.row()).unwrap_or_default().done;
        self.diagnose(done, self.has_reached(aim)).await;
        self.outcome.done = done;
        self.outcome.copied = self.memory.copies.keys().cloned().collect();
        self.outcome.lacked = self.handle().with(|state| &self.course.services() & &state.silent());
        self.handle().with(|state| {
            state.progress.begun += usize::from(self.parts == PARTS);
            state.progress.done += usize::from(is_change && is_done);
            state.progress.parts_done += self.parts;
        });
        Some(self.outcome)
    }

    /// What speaks against the next receiver: its disk is nearly full, or its proxy has stopped another database.
    /// This one would only fail its clients too.
    fn unfit_receiver(&self) -> Option<Hindrance> {
        let row = self.row();
        let next = self.course.rows.get(self.course.point(&row)?.done + 1)?;
        if self.has_reached(self.aim) {
            return None;
        }
        let receivers = next - &row;
        self.handle().with(|state| {
            let first_of = |services: &Peers| receivers.intersection(services).next().cloned();
            let without_proxy = first_of(&state.services.without_proxy)
                .map(|service| Hindrance::OwnProxy { service });
            without_proxy
                .or(first_of(&state.services.full).map(|service| Hindrance::FullDisk { service }))
        })
    }

    /// Takes back the change that a hindrance has stopped. Returns the hindrance to report, or `None`
    /// if the database has reached its aim after all.
    async fn retreat(&mut self, hindrance: Hindrance, patience: Duration) -> Option<Hindrance> {
        let aim = self.aim;
        let has_given_up = self.handle().with(|state| state.report.failure.is_some());
        let may_settle = self.is_directory_readable()
            && !matches!(hindrance, Hindrance::Foreign | Hindrance::Damaged { .. });
        if hindrance == Hindrance::Undeleted {
            self.memory.forget_files();
        }
        self.handle().use_reserve();
        self.handle().show_wait(WaitFor::Success, Duration::MAX);
        self.aim = if has_given_up { Aim::Stay } else { Aim::Retreat };
        let is_settled = may_settle && self.reach(patience.min(GRACE)).await.is_ok();
        // The rollback can have shown a loss.
        if let Some(damage) = self.memory.damage.clone().and_then(Damage::hindrance) {
            return Some(damage);
        }
        // If the row was right already, this last attempt can have completed the change.
        if is_settled && hindrance == Hindrance::NoMaster && self.has_reached(aim) {
            return None;
        }
        Some(hindrance)
    }

    fn is_directory_readable(&self) -> bool {
        self.handle().with(|state| D::is_readable(state))
    }

    /// Finds the cause behind the hindrance of a database that has made `done` changes.
    async fn diagnose(&mut self, done: usize, has_arrived: bool) {
        let Some(hindrance) = self.outcome.hindrance.take() else { return };
        let is_back = self.handle().with(|state| state.options.back);
        let rows = if is_back && hindrance == Hindrance::NoMaster {
            // In a rollback, a later receiver is a former peer, and can have left an orphan node.
            self.course.rows.len()
        } else if has_arrived {
            done + 1
        } else {
            done + 2
        };
        let mut members: Peers = self.course.rows.iter().take(rows).flatten().cloned().collect();
        // A service that has stopped and has left the database is no cause.
        let stopped = self.handle().with(|state| &state.services.dead - &state.services.hanging);
        let remaining: Peers = self.course.rows[done..].iter().flatten().cloned().collect();
        members.retain(|service| !stopped.contains(service) || remaining.contains(service));
        let dropped = if has_arrived { &members - &self.row() } else { Peers::new() };
        let Replicas { handle, id } = self.directory.replicas();
        let (hindrance, restart) = diagnose(handle, *id, hindrance, &members, &dropped).await;
        let has_failed = matches!(hindrance, Hindrance::Failed { .. });
        self.outcome.restart = if has_failed { self.unreadable.clone() } else { restart };
        self.outcome.hindrance = Some(hindrance);
    }

    /// Pursues the aim, and keeps the record of damage in the directory.
    async fn reach(&mut self, patience: Duration) -> Result<AfterStep, Hindrance> {
        let result = self.pursue(patience).await.map_err(|failure| self.blame_proxy(failure));
        // The word of the operator doesn't cover the damage that this job has found.
        self.is_repaired = false;
        self.outcome.newer.clone_from(&self.memory.newer);
        self.outcome.earlier.clone_from(&self.memory.earlier);
        let old: Peers =
            self.outcome.old_copies.iter().map(|(service, _)| service.clone()).collect();
        self.outcome.kept_after_restarts = &self.memory.kept_after_restarts & &old;
        self.outcome.renamed = &self.memory.renamed | &self.memory.renamed_outside;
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

    /// Names a service that can't reach its proxy, if that explains the hindrance.
    fn blame_proxy(&self, hindrance: Hindrance) -> Hindrance {
        let service = match (&hindrance, &self.without_proxy) {
            (Hindrance::OwnProxy { service }, _)
            | (
                Hindrance::NoMaster | Hindrance::Behind { .. } | Hindrance::Failed { .. },
                Some(service),
            ) => service.clone(),
            _ => return hindrance,
        };
        self.handle().with(|state| state.services.without_proxy.insert(service.clone()));
        Hindrance::OwnProxy { service }
    }

    /// Takes steps until the aim is reached. Gives up when they have failed for `patience`.
    async fn pursue(&mut self, patience: Duration) -> Result<AfterStep, Hindrance> {
        let mut attempts = Attempts::new(patience);
        if self.seen.is_some() {
            attempts.retry = attempts.retry.after_failure(self.handle());
        }
        self.milestones = BTreeSet::from([self.milestone()]);
        loop {
            let achieved = self.achievements();
            let start = self.handle().own_time();
            let result = self.step().await;
            let has_advanced = self.achievements() > achieved;
            if has_advanced {
                attempts = Attempts::new(patience);
            }
            let hindrance = match result {
                Ok(AfterStep::Again) if attempts.is_idling => self.reason_for_idling(),
                Ok(AfterStep::Again) => {
                    attempts.is_idling = !has_advanced;
                    continue;
                }
                Ok(end) => return Ok(end),
                Err(hindrance) if !self.handle().has_time() => {
                    return Err(attempts.cause_at_deadline(hindrance));
                }
                Err(hindrance) => hindrance,
            };
            self.memory.attempts += 1;
            self.handle().note_failure(&hindrance);
            let may_retry = may_pass(&hindrance) && self.is_directory_readable();
            if outwait(&self.directory, &hindrance, &self.awaited).await {
                attempts.retry = Retry::lasting(patience);
            } else if !may_retry || !attempts.retry.again(self.handle()).await {
                return Err(hindrance);
            }
            let was_slow = self.handle().own_time() >= start.saturating_add(GRACE);
            if was_slow && may_pass(&hindrance) && !is_wait(&hindrance) {
                // Each attempt waits for a time-out, so only the deadline tells the end.
                self.handle().show_wait(WaitFor::Success, Duration::MAX);
            }
            attempts.note_failure(hindrance);
        }
    }

    /// The reason why steps succeed, and still bring the database no further.
    fn reason_for_idling(&self) -> Hindrance {
        match self.lagging.clone() {
            Some(service) => Hindrance::Behind { service },
            None => Hindrance::NoMaster,
        }
    }

    /// A number that rises with each milestone, each finished election, and each peer that is refreshed.
    fn achievements(&self) -> usize {
        let Memory { trails, sources, .. } = &self.memory;
        let released = if self.memory.kept_after_restarts.is_empty() { 0 } else { sources.len() };
        self.milestones.len() + self.elected.len() + trails.refreshed.len() + released
    }

    fn milestone(&self) -> Milestone {
        let finished = self.memory.copies.values().filter(|copy| **copy == Copied::Done);
        Milestone { row: self.row(), copies: finished.count() }
    }
}

/// The attempts of a job since it has last advanced.
struct Attempts {
    retry: Retry,
    /// Whether the latest step has succeeded without advancing. A second such step is a failure.
    is_idling: bool,
    /// The latest failure.
    cause: Option<Hindrance>,
}

impl Attempts {
    fn new(patience: Duration) -> Self {
        Self { retry: Retry::lasting(patience), is_idling: false, cause: None }
    }

    fn note_failure(&mut self, hindrance: Hindrance) {
        self.is_idling = false;
        // A wait for a late request only follows from the failure of that request.
        if self.cause.is_none() || !is_wait(&hindrance) {
            self.cause = Some(hindrance);
        }
    }

    /// If the deadline has cut the last step short, the step before it shows the cause.
    fn cause_at_deadline(self, last: Hindrance) -> Hindrance {
        match last {
            Hindrance::Failed { .. } | Hindrance::Unanswered { .. } | Hindrance::Behind { .. } => {
                self.cause.unwrap_or(last)
            }
            _ => last,
        }
    }
}

const fn is_wait(hindrance: &Hindrance) -> bool {
    matches!(hindrance, Hindrance::Unanswered { .. })
}
