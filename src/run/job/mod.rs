//! The procedure for one base: look at it, do the next thing, and look again.
//!
//! # Why no write is lost
//!
//! A base has peers in three places: the *row* in meta0, the *stored* peers in each copy, and the
//! *cached* peers with which each service joined the election. A master acknowledges a write when a
//! majority of its cached peers has it. A candidate asks a majority of its cached peers, and gives
//! way to a newer copy. So no write is lost as long as any two lists in use have overlapping
//! majorities. That holds for *adjacent* lists, which differ by at most one service.
//!
//! So the peers change by one service at a time, and only when every list that can be seen is
//! adjacent to the new one. Storing the peers is itself a write to a majority.
//!
//! A service that is down can't be seen, and may return with older peers. It then finds a majority
//! only with a service that was dropped. The old copy there stores the new peers, and so refuses
//! its writes. Without a file, the dropped service would create the base again and accept them. So
//! an old copy stays until all remaining peers have been seen.

mod damaged;
mod peers;

use std::time::Duration;

use self::peers::is_adjacent;
use super::link::notice_predecessor;
use super::replicas::{Files, Replicas, only};
use super::report::{Hindrance, Retention};
use super::state::{GRACE, Handle, Link, Outcome, pause};
use super::view::View;
use crate::cluster::Base;
use crate::plan::{Course, CoursePoint, Peers, has_quorum};

/// The number of looks after which a base that gets nowhere counts as failing.
const LOOKS: u32 = 4;

/// The parts of a change in the progress of a run: before each of its two links, and after them.
pub(super) const PARTS: usize = 3;

/// Where a job brings its base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Aim {
    /// Past this number of changes, and past a change that has begun.
    Forward(usize),
    /// Back to the row before a change that has begun.
    Retreat,
    /// To the row that meta0 has.
    Stay,
}

/// The work on one base, until it has reached its aim or is stuck.
pub(super) struct Job {
    replicas: Replicas,
    /// The course in the direction of the run.
    course: Course,
    aim: Aim,
    is_back: bool,
    /// Whether the plan starts the base empty.
    starts_empty: bool,
    /// The parts of the progress that the job has yet to report.
    parts: usize,
    /// `None` if they have to be asked for.
    files: Option<Files>,
    /// Services whose old copies have to be kept, besides those that the base names.
    kept: Peers,
    /// The number of elections in which a receiver was favoured.
    attempts: usize,
    outcome: Outcome,
}

/// What follows a look.
enum AfterLook {
    Again,
    End,
}

impl Job {
    /// `parts` is the share of the job in the progress of the run.
    pub(super) fn new(
        handle: Handle,
        base: Base,
        course: Course,
        aim: Aim,
        starts_empty: bool,
        parts: usize,
    ) -> Self {
        Self {
            is_back: handle.with(|state| state.options.back),
            replicas: Replicas { handle, base },
            course,
            aim,
            starts_empty,
            parts,
            files: None,
            kept: Peers::new(),
            attempts: 0,
            outcome: Outcome::default(),
        }
    }

    const fn handle(&self) -> &Handle {
        &self.replicas.handle
    }

    /// The point that the base has reached.
    fn point(&self) -> Option<CoursePoint> {
        self.course.point(&self.handle().with(|state| state.row(self.replicas.base)))
    }

    fn has_reached(&self, aim: Aim) -> bool {
        self.point().is_some_and(|point| matches!(aim, Aim::Forward(goal) if point.done >= goal))
    }

    /// Brings the base to its aim. If that fails, takes back the change that has begun. Returns
    /// `None` if the run stops before the job has begun.
    pub(super) async fn carry_out(mut self) -> Option<Outcome> {
        let (services, is_change, aim) = (self.course.services(), self.parts == PARTS, self.aim);
        // A job waits for its turn in its first request.
        self.files = self.replicas.files(&services).await.ok();
        let (patience, is_stopping) =
            self.handle().with(|it| (it.options.patience, it.stop.is_some()));
        if is_stopping && !self.point().is_some_and(|point| point.is_joined) {
            return None;
        }
        if let Err(hindrance) = self.reach(patience).await {
            let (has_failed, is_unknown) = self
                .handle()
                .with(|state| (state.report.failure.is_some(), state.is_mapping_unknown));
            let may_settle = hindrance != Hindrance::Foreign && !is_unknown;
            self.aim = if has_failed { Aim::Stay } else { Aim::Retreat };
            // If the row was right already, this last attempt can complete the change.
            let is_settled = may_settle && self.reach(patience.min(GRACE)).await.is_ok();
            let is_late = is_settled && hindrance == Hindrance::NoMaster && self.has_reached(aim);
            self.outcome.hindrance = (!is_late).then_some(hindrance);
        }
        let is_done = self.outcome.hindrance.is_none() && self.has_reached(aim);
        self.outcome.lacked = self.handle().with(|state| {
            state.progress.begun += usize::from(self.parts == PARTS);
            state.progress.done += usize::from(is_change && is_done);
            state.progress.parts_done += self.parts;
            services.into_iter().filter(|service| state.is_silent(service)).collect()
        });
        Some(self.outcome)
    }

    /// Advances until the aim is reached. Gives up when it has failed for `patience`.
    async fn reach(&mut self, patience: Duration) -> Result<(), Hindrance> {
        let (mut row, mut looks, mut failures, mut end) = (Peers::new(), 0, 0, None);
        loop {
            let now = self.handle().with(|state| state.row(self.replicas.base));
            if now != row {
                (row, looks, failures, end) = (now, 0, 0, None);
            }
            let hindrance = match self.advance(&row).await {
                Ok(AfterLook::End) => return Ok(()),
                Ok(AfterLook::Again) if looks < LOOKS => {
                    looks += 1;
                    continue;
                }
                Ok(AfterLook::Again) => Hindrance::NoMaster,
                Err(hindrance) => hindrance,
            };
            (self.files, looks) = (None, 0);
            // The time for which a service is awaited doesn't count.
            if matches!(hindrance, Hindrance::Down { .. } | Hindrance::NoQuorum) {
                if self.awaited(&self.course.services()).is_none() {
                    return Err(hindrance);
                }
            } else {
                let end = *end.get_or_insert(self.handle().now().saturating_add(patience));
                if !self.may_pass(&hindrance, end) {
                    return Err(hindrance);
                }
            }
            self.handle().sleep(pause(failures)).await;
            failures += 1;
        }
    }

    /// Whether another attempt may succeed, and there is time for it.
    fn may_pass(&self, hindrance: &Hindrance, end: Duration) -> bool {
        use Hindrance::{Behind, Failed, NoMaster};
        matches!(hindrance, NoMaster | Behind { .. } | Failed { .. })
            && self.handle().lock(|exchange, state| {
                state.is_before(end, exchange.now) && !state.is_mapping_unknown
            })
    }

    /// One of these services that doesn't answer, and for which the run still waits.
    fn awaited(&self, services: &Peers) -> Option<String> {
        let is_forward = matches!(self.aim, Aim::Forward(_));
        self.handle().lock(|exchange, state| {
            services.iter().find(|it| is_forward && state.is_awaited(it, exchange.now)).cloned()
        })
    }

    /// Fails while the run waits for one of these services, unless the plan replaces it as dead.
    fn wait_for(&self, services: &Peers) -> Result<(), Hindrance> {
        let replaced = self.handle().with(|state| &(services & &state.dead) - self.course.last());
        self.awaited(&(services - &replaced))
            .map_or(Ok(()), |service| Err(Hindrance::Down { service }))
    }

    /// The row to reach next.
    fn target(&self, row: &Peers, CoursePoint { done, is_joined }: CoursePoint) -> Peers {
        let may_begin = self.outcome.is_half_changed || self.handle().with(|it| it.stop.is_none());
        match self.aim {
            Aim::Forward(goal) if is_joined || (done < goal && may_begin) => {
                &self.course.rows[done + 1]
            }
            Aim::Retreat => &self.course.rows[done],
            _ => row,
        }
        .clone()
    }

    /// The services of the base before the plan.
    fn original(&self) -> &Peers {
        if self.is_back { self.course.last() } else { &self.course.rows[0] }
    }

    /// Looks at the base, and does the next thing.
    async fn advance(&mut self, row: &Peers) -> Result<AfterLook, Hindrance> {
        let point = self.course.point(row).ok_or(Hindrance::Foreign)?;
        self.outcome.is_half_changed |= point.is_joined;
        let files = match self.files.take() {
            Some(files) => files,
            None => self.replicas.files(&self.course.services()).await?,
        };
        let target = self.target(row, point);
        if target != *row
            && matches!(self.aim, Aim::Forward(_))
            && self.bypass_master(row, point, &files).await?
        {
            return Ok(AfterLook::Again);
        }
        if !has_quorum(row, |service| files.up.contains(service)) {
            let is_untouched = row == self.original() && files.held.is_subset(row);
            return if is_untouched { Ok(AfterLook::End) } else { Err(Hindrance::NoQuorum) };
        }
        // Only a base with a file can name the copies to keep.
        let has_kept = target == *row && (self.starts_empty || !self.kept.is_empty());
        if files.held.is_disjoint(row) {
            match row.first().filter(|_| row.len() == 1 && (has_kept || target != *row)) {
                // If a client created it meanwhile, no version would show its writes.
                Some(single) => {
                    self.replicas.create(single).await;
                    return Ok(AfterLook::Again);
                }
                None if !has_kept => return self.advance_unused(row, &target, &files).await,
                None => {}
            }
        }
        if self.starts_empty {
            self.separate(row, &files).await?;
        }
        let services = self.course.services();
        let Some(view) = View::new(&self.replicas, row, &services).await? else {
            self.favour_receiver(row, &files).await?;
            return Err(Hindrance::NoMaster);
        };
        if services.difference(&files.up).any(|service| view.is_up(service)) {
            // A service has returned. It may have a file, which a copy would overwrite.
            return Ok(AfterLook::Again);
        }
        if view.stored != *row || !is_adjacent(&view.cached, row) {
            self.outcome.is_half_changed = true;
            if notice_predecessor(self.handle()).await {
                return Ok(AfterLook::Again);
            }
            return self.reconcile(&view, &target, files).await;
        }
        let stale = view.members(|peers| peers != row);
        if !stale.is_empty() {
            // A slave with other stored peers would join with these again.
            for slave in stale.intersection(row).filter(|service| **service != view.master) {
                view.is_current(&self.replicas, slave).await?;
            }
            view.elect(&self.replicas, stale, row).await;
            return Ok(AfterLook::Again);
        }
        self.outcome.is_half_changed = point.is_joined;
        match one_nearer(row, &target) {
            Some(next) => self.change_peers(&view, &next, files).await,
            None => self.finish(&view).await,
        }
    }

    /// Advances a base that has no file, and creates none. Its peers come from meta0. If a client
    /// creates it meanwhile, the next look finds peers that are adjacent to the row.
    async fn advance_unused(
        &mut self,
        row: &Peers,
        target: &Peers,
        files: &Files,
    ) -> Result<AfterLook, Hindrance> {
        if let Some(next) = one_nearer(row, target) {
            self.wait_for(&(row | &next))?;
            // A file that is left at the receiver would become the base.
            if let Some(service) = next.intersection(&files.held).next() {
                self.remove_unless_kept(service).await?;
            }
            self.link(row, &next, None).await?;
            return Ok(AfterLook::Again);
        }
        // A candidate without a majority creates no file, but keeps others from being elected.
        let mut stale = self.replicas.elections(&files.up).await?;
        stale.retain(|_, peers| peers.as_ref().is_some_and(|peers| peers != row));
        if !stale.is_empty() {
            self.replicas.leave(&stale.into_keys().collect()).await;
            return Ok(AfterLook::Again);
        }
        // If the base has no file, an old copy is the only one.
        let old = files.held.iter().filter(|_| self.course.has_copies);
        self.outcome.old_copies = old.map(|it| (it.clone(), Retention::Kept)).collect();
        self.outcome.is_half_changed = self.course.point(row).is_none_or(|it| it.is_joined);
        Ok(AfterLook::End)
    }

    async fn remove_unless_kept(&self, service: &str) -> Result<(), Hindrance> {
        if !self.course.has_copies {
            return Ok(());
        }
        if !self.handle().with(|state| state.options.remove_kept) {
            return Err(Hindrance::Kept { service: service.to_owned() });
        }
        let is_removed = self.replicas.remove(service).await?;
        is_removed.then_some(()).ok_or_else(|| Hindrance::Down { service: service.to_owned() })
    }

    /// Checks the copies of a base that has its peers, and removes those of other services.
    async fn finish(&mut self, view: &View) -> Result<AfterLook, Hindrance> {
        let row = &view.row;
        let others = &(&self.former(row) | &view.properties.kept) - row;
        if self.starts_empty {
            self.kept.extend(others.iter().cloned());
        }
        self.wait_for(&(row | &others))?;
        view.compare(&self.replicas, row, true).await?;
        self.outcome.old_copies = view.remove_others(&self.replicas, &others, &self.kept).await?;
        self.wait_for(&others).map(|()| AfterLook::End)
    }

    /// The services that can have a copy from the plan, and don't get one by a later job.
    fn former(&self, row: &Peers) -> Peers {
        if !self.course.has_copies {
            return Peers::new();
        }
        let done = self.course.point(row).map_or(0, |point| point.done);
        let is_last = self.aim == Aim::Retreat || self.handle().with(|it| it.options.settle);
        let last = if is_last { self.course.waves.len().min(done + 1) } else { done };
        self.course.rows[..=last].iter().flatten().cloned().collect()
    }

    /// Waits for the next link, which gives the base a new row.
    async fn link(
        &mut self,
        old: &Peers,
        new: &Peers,
        old_master: Option<String>,
    ) -> Result<(), Hindrance> {
        let (task, base) = (self.handle().task, self.replicas.base);
        let (is_first, part) = (self.parts == PARTS, usize::from(self.parts > 1));
        self.parts -= part;
        self.handle().lock(|exchange, state| {
            if state.links.is_empty() {
                state.first_link = exchange.now;
            }
            state.links.push(Link { task, base, old: old.clone(), new: new.clone(), old_master });
            state.last_event = exchange.now;
            state.progress.begun += usize::from(is_first);
            state.progress.parts_done += part;
        });
        self.handle().until(|_, state| state.linked.remove(&task)).await
    }
}

/// The peers with one service more of the target, or else with one service less. `None` if they
/// are the target.
fn one_nearer(peers: &Peers, target: &Peers) -> Option<Peers> {
    let service = target.difference(peers).chain(peers.difference(target)).next()?;
    Some(peers ^ &only(service))
}
