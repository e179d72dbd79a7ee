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

use std::time::Duration;

use super::link::notice_predecessor;
use super::replicas::{Files, Replicas, only};
use super::report::{Hindrance, Retention};
use super::state::{GRACE, Line, Link, Outcome, pause};
use super::view::View;
use crate::cluster::Base;
use crate::plan::{Course, Peers, Station, has_quorum};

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

pub(super) struct Job {
    pub(super) replicas: Replicas,
    /// The course in the direction of the run.
    pub(super) course: Course,
    pub(super) aim: Aim,
    pub(super) is_back: bool,
    /// Whether the plan starts the base empty.
    pub(super) starts_empty: bool,
    /// The parts of the progress that the job has yet to report.
    parts: usize,
    /// `None` if they have to be asked for.
    files: Option<Files>,
    /// Services whose old copies have to be kept, besides those that the base names.
    pub(super) kept: Peers,
    /// The number of elections in which a receiver was favoured.
    pub(super) attempts: usize,
    pub(super) outcome: Outcome,
}

/// What follows a look.
pub(super) enum Flow {
    Again,
    End,
}

fn is_adjacent(one: &Peers, other: &Peers) -> bool {
    one.symmetric_difference(other).count() <= 1
}

impl Job {
    /// `parts` is the share of the job in the progress of the run.
    pub(super) fn new(
        line: Line,
        base: Base,
        course: Course,
        aim: Aim,
        starts_empty: bool,
        parts: usize,
    ) -> Self {
        Self {
            is_back: line.with(|state| state.options.back),
            replicas: Replicas { line, base },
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

    pub(super) const fn line(&self) -> &Line {
        &self.replicas.line
    }

    /// The point that the base has reached.
    fn station(&self) -> Option<Station> {
        self.course.station(&self.line().with(|state| state.row(self.replicas.base)))
    }

    fn has_reached(&self, aim: Aim) -> bool {
        self.station()
            .is_some_and(|station| matches!(aim, Aim::Forward(goal) if station.done >= goal))
    }

    /// Brings the base to its aim. If that fails, takes back the change that has begun. Returns
    /// `None` if the run stops before the job has begun.
    pub(super) async fn carry_out(mut self) -> Option<Outcome> {
        let (services, is_change, aim) = (self.course.services(), self.parts == PARTS, self.aim);
        // A job waits for its turn in its first request.
        self.files = self.replicas.files(&services).await.ok();
        let (patience, is_stopping) =
            self.line().with(|it| (it.options.patience, it.stop.is_some()));
        if is_stopping && !self.station().is_some_and(|station| station.is_joined) {
            return None;
        }
        if let Err(hindrance) = self.reach(patience).await {
            let (has_failed, is_unknown) = self
                .line()
                .with(|state| (state.report.failure.is_some(), state.is_mapping_unknown));
            let may_settle = hindrance != Hindrance::Foreign && !is_unknown;
            self.aim = if has_failed { Aim::Stay } else { Aim::Retreat };
            // If the row was right already, this last attempt can complete the change.
            let is_settled = may_settle && self.reach(patience.min(GRACE)).await.is_ok();
            let is_late = is_settled && hindrance == Hindrance::NoMaster && self.has_reached(aim);
            self.outcome.hindrance = (!is_late).then_some(hindrance);
        }
        let is_done = self.outcome.hindrance.is_none() && self.has_reached(aim);
        self.outcome.lacked = self.line().with(|state| {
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
            let now = self.line().with(|state| state.row(self.replicas.base));
            if now != row {
                (row, looks, failures, end) = (now, 0, 0, None);
            }
            let hindrance = match self.advance(&row).await {
                Ok(Flow::End) => return Ok(()),
                Ok(Flow::Again) if looks < LOOKS => {
                    looks += 1;
                    continue;
                }
                Ok(Flow::Again) => Hindrance::NoMaster,
                Err(hindrance) => hindrance,
            };
            (self.files, looks) = (None, 0);
            // The time for which a service is awaited doesn't count.
            if matches!(hindrance, Hindrance::Down { .. } | Hindrance::NoQuorum) {
                if self.awaited(&self.course.services()).is_none() {
                    return Err(hindrance);
                }
            } else {
                let end = *end.get_or_insert(self.line().now().saturating_add(patience));
                if !self.may_pass(&hindrance, end) {
                    return Err(hindrance);
                }
            }
            self.line().sleep(pause(failures)).await;
            failures += 1;
        }
    }

    /// Whether another attempt may succeed, and there is time for it.
    fn may_pass(&self, hindrance: &Hindrance, end: Duration) -> bool {
        use Hindrance::{Behind, Failed, NoMaster};
        matches!(hindrance, NoMaster | Behind { .. } | Failed { .. })
            && self.line().both(|exchange, state| {
                state.is_before(end, exchange.now) && !state.is_mapping_unknown
            })
    }

    /// One of these services that doesn't answer, and for which the run still waits.
    fn awaited(&self, services: &Peers) -> Option<String> {
        let is_forward = matches!(self.aim, Aim::Forward(_));
        self.line().both(|exchange, state| {
            services.iter().find(|it| is_forward && state.is_awaited(it, exchange.now)).cloned()
        })
    }

    /// Fails while the run waits for one of these services, unless the plan replaces it as dead.
    pub(super) fn wait_for(&self, services: &Peers) -> Result<(), Hindrance> {
        let replaced = self.line().with(|state| &(services & &state.dead) - self.course.last());
        self.awaited(&(services - &replaced))
            .map_or(Ok(()), |service| Err(Hindrance::Down { service }))
    }

    /// The row to reach next.
    fn target(&self, row: &Peers, Station { done, is_joined }: Station) -> Peers {
        let may_begin = self.outcome.is_half_changed || self.line().with(|it| it.stop.is_none());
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
    async fn advance(&mut self, row: &Peers) -> Result<Flow, Hindrance> {
        let station = self.course.station(row).ok_or(Hindrance::Foreign)?;
        self.outcome.is_half_changed |= station.is_joined;
        let files = match self.files.take() {
            Some(files) => files,
            None => self.replicas.files(&self.course.services()).await?,
        };
        let target = self.target(row, station);
        if target != *row
            && matches!(self.aim, Aim::Forward(_))
            && self.bypass_master(row, station, &files).await?
        {
            return Ok(Flow::Again);
        }
        if !has_quorum(row, |service| files.up.contains(service)) {
            let is_untouched = row == self.original() && files.held.is_subset(row);
            return if is_untouched { Ok(Flow::End) } else { Err(Hindrance::NoQuorum) };
        }
        // Only a base with a file can name the copies to keep.
        let has_kept = target == *row && (self.starts_empty || !self.kept.is_empty());
        if files.held.is_disjoint(row) {
            match row.first().filter(|_| row.len() == 1 && (has_kept || target != *row)) {
                // If a client created it meanwhile, no version would show its writes.
                Some(single) => {
                    self.replicas.create(single).await;
                    return Ok(Flow::Again);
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
            return Ok(Flow::Again);
        }
        if view.stored != *row || !is_adjacent(&view.cached, row) {
            self.outcome.is_half_changed = true;
            if notice_predecessor(self.line()).await {
                return Ok(Flow::Again);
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
            return Ok(Flow::Again);
        }
        self.outcome.is_half_changed = station.is_joined;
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
    ) -> Result<Flow, Hindrance> {
        if let Some(next) = one_nearer(row, target) {
            self.wait_for(&(row | &next))?;
            // A file that is left at the receiver would become the base.
            if let Some(service) = next.intersection(&files.held).next() {
                self.remove_unless_kept(service).await?;
            }
            self.link(row, &next, None).await?;
            return Ok(Flow::Again);
        }
        // A candidate without a majority creates no file, but keeps others from being elected.
        let mut stale = self.replicas.elections(&files.up).await?;
        stale.retain(|_, peers| peers.as_ref().is_some_and(|peers| peers != row));
        if !stale.is_empty() {
            self.replicas.leave(&stale.into_keys().collect()).await;
            return Ok(Flow::Again);
        }
        // If the base has no file, an old copy is the only one.
        let old = files.held.iter().filter(|_| self.course.has_copies);
        self.outcome.old_copies = old.map(|it| (it.clone(), Retention::Kept)).collect();
        self.outcome.is_half_changed = self.course.station(row).is_none_or(|it| it.is_joined);
        Ok(Flow::End)
    }

    async fn remove_unless_kept(&self, service: &str) -> Result<(), Hindrance> {
        if !self.course.has_copies {
            return Ok(());
        }
        if !self.line().with(|state| state.options.remove_kept) {
            return Err(Hindrance::Kept { service: service.to_owned() });
        }
        let is_removed = self.replicas.remove(service).await?;
        is_removed.then_some(()).ok_or_else(|| Hindrance::Down { service: service.to_owned() })
    }

    /// Advances a base whose lists of peers differ.
    async fn reconcile(
        &mut self,
        view: &View,
        target: &Peers,
        files: Files,
    ) -> Result<Flow, Hindrance> {
        let View { row, stored, cached, .. } = view;
        let (all, common) = (&(row | stored) | cached, &(row & stored) & cached);
        let extra = &all - row;
        let is_on_course =
            |peers: &Peers| self.course.has_copies && self.course.station(peers).is_some();
        if is_adjacent(&all, &common) {
            // One service is being added or dropped.
            let next = if (&all - &common).is_subset(target) { &all } else { &common };
            return self
                .change_peers(view, if is_on_course(next) { next } else { row }, files)
                .await;
        }
        // A restored base gets its row before its peers.
        let is_restored = cached == row && (stored - row).is_subset(self.original());
        let is_between = is_adjacent(&all, stored) && is_adjacent(&all, cached);
        if is_between
            && is_on_course(&all)
            && !is_restored
            && extra.is_disjoint(&view.properties.kept)
        {
            // A peer that missed a whole move can return, and elect the service that was dropped.
            if stored == row && view.is_overtaken(&self.replicas).await? {
                view.elect(&self.replicas, view.members(|peers| peers != row), row).await;
                return Ok(Flow::Again);
            }
            // One service was replaced in one step. The list with both is adjacent to the others.
            self.wait_for(&all)?;
            if extra.iter().all(|service| view.is_up(service)) {
                return self.change_peers(view, &all, files).await;
            }
        }
        if self.course.has_copies {
            self.kept.extend(stored - row);
        }
        // Services that the master doesn't write to are always behind. They fetch the base when
        // it leaves.
        if has_quorum(row, |service| cached.contains(service)) {
            view.compare(&self.replicas, row, false).await?;
        } else if self.course.has_copies {
            self.kept.extend(extra);
        }
        // A master that a former peer refuses can't write. The next one stores the kept copies.
        self.store_peers(view, row)
            .await
            .or_else(|it| if stored == row { Ok(()) } else { Err(it) })?;
        view.elect(&self.replicas, view.members(|peers| peers != row), row).await;
        Ok(Flow::Again)
    }

    /// Changes the peers to `next`, which is adjacent to the row and to the peers of the master.
    async fn change_peers(
        &mut self,
        view: &View,
        next: &Peers,
        mut files: Files,
    ) -> Result<Flow, Hindrance> {
        let View { row, stored, cached, master, .. } = view;
        let distant = &view.members(|peers| !is_adjacent(peers, next)) - &only(master);
        if !distant.is_empty() {
            self.replicas.leave(&distant).await;
            return Ok(Flow::Again);
        }
        self.wait_for(&(row | next))?;
        if let Some(service) = next.difference(row).find(|service| !view.is_up(service)) {
            return Err(Hindrance::Down { service: service.clone() });
        }
        let known = &(row | stored) | cached;
        if !known.is_subset(next) {
            view.compare(&self.replicas, next, true).await?;
        }
        // A service in the election gets the base from there. A copy could overwrite newer writes.
        let voters = view.members(|_| true);
        let receivers = (next - &(row & stored)).into_iter().filter(|it| view.is_up(it));
        let (old, new): (Vec<_>, Vec<_>) =
            receivers.partition(|it| files.held.contains(it) || voters.contains(it));
        // An old file has old peers, so it is overwritten before anybody asks its service.
        for receiver in old.iter().filter(|receiver| !known.contains(*receiver)) {
            self.overwrite(receiver, &view.properties.kept, row, &files).await?;
        }
        self.outcome.is_half_changed = true;
        if next.len() == 1 && next != row {
            // A single peer takes writes without an election, so clients must reach no other.
            self.link(row, next, None).await?;
            return Ok(Flow::Again);
        }
        let wait = self.replicas.copy_time().saturating_sub(self.line().now());
        // A copy of an earlier run may still arrive. It overwrites a single replica, and up to OpenIO 7
        // any master.
        let is_exposed = row.len() == 1 || !self.line().with(|state| state.has_direct_loads);
        if is_exposed && !(&(stored & next) - row).is_empty() && !wait.is_zero() {
            self.line().sleep(wait).await;
            return Ok(Flow::Again);
        }
        self.store_peers(view, next).await?;
        // Writes to a single replica raise no version, so no election can tell that a copy lacks them.
        let is_single = row.len() == 1;
        for receiver in
            new.into_iter().chain(old.into_iter().filter(|it| is_single && !row.contains(it)))
        {
            let is_copied =
                self.replicas.copy(self.sources(row, &files), &receiver, is_single).await?;
            if is_single && !is_copied {
                self.replicas.leave(&only(&receiver)).await;
                return Ok(Flow::Again);
            }
            files.held.insert(receiver);
        }
        if next != row {
            self.link(row, next, None).await?;
        }
        // A receiver can have joined since the look, but then it has the new peers.
        // A peer that was down can have returned, with peers that are older still.
        let down = row.iter().filter(|peer| !view.is_up(peer)).cloned().collect();
        view.elect(&self.replicas, &view.members(|peers| peers != next) | &down, next).await;
        self.files = Some(files);
        Ok(Flow::Again)
    }

    /// Replaces the old file of a receiver by a copy, unless it is kept.
    pub(super) async fn overwrite(
        &self,
        receiver: &str,
        kept: &Peers,
        row: &Peers,
        files: &Files,
    ) -> Result<(), Hindrance> {
        if kept.contains(receiver) && !self.line().with(|state| state.options.remove_kept) {
            return Err(Hindrance::Kept { service: receiver.to_owned() });
        }
        self.replicas.leave(&only(receiver)).await;
        self.replicas.copy(self.sources(row, files), receiver, true).await.map(drop)
    }

    /// The services that can send the base: first the one that the plan has chosen.
    pub(super) fn sources(&self, row: &Peers, files: &Files) -> Vec<String> {
        let done = self.course.station(row).map_or(0, |station| station.done);
        let chosen = self.course.senders.get(done).and_then(Option::as_ref);
        let mut sources: Vec<_> = row.intersection(&files.held).cloned().collect();
        sources.sort_by_key(|service| Some(service) != chosen);
        sources
    }

    /// Stores peers and the services with kept copies, unless the base has them already.
    async fn store_peers(&self, view: &View, peers: &Peers) -> Result<(), Hindrance> {
        let kept = &(&view.properties.kept | &self.kept) - peers;
        let kept = Some(&kept).filter(|kept| **kept != view.properties.kept);
        if view.stored == *peers && kept.is_none() {
            return Ok(());
        }
        let result = self.replicas.set_peers(peers, kept).await;
        if result.is_err()
            && is_adjacent(&view.cached, &view.stored)
            && is_adjacent(&view.cached, peers)
        {
            // Slaves can keep a write that the master has rolled back, and then refuse the next one.
            view.elect(&self.replicas, view.members(|_| true), &view.row).await;
        }
        result
    }

    /// Waits for the next link, which gives the base a new row.
    pub(super) async fn link(
        &mut self,
        old: &Peers,
        new: &Peers,
        old_master: Option<String>,
    ) -> Result<(), Hindrance> {
        let (task, base) = (self.line().task, self.replicas.base);
        let (is_first, part) = (self.parts == PARTS, usize::from(self.parts > 1));
        self.parts -= part;
        self.line().both(|exchange, state| {
            if state.links.is_empty() {
                state.first_link = exchange.now;
            }
            state.links.push(Link { task, base, old: old.clone(), new: new.clone(), old_master });
            state.last_event = exchange.now;
            state.progress.begun += usize::from(is_first);
            state.progress.parts_done += part;
        });
        self.line().until(|_, state| state.linked.remove(&task)).await
    }
}

/// The peers with one service more of the target, or else with one service less. `None` if they
/// are the target.
fn one_nearer(peers: &Peers, target: &Peers) -> Option<Peers> {
    let service = target.difference(peers).chain(peers.difference(target)).next()?;
    Some(peers ^ &only(service))
}
