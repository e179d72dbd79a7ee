//! What a run has to do, found from the plan and the present mapping.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};

use super::order::{Order, Turn};
use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::course::{Course, CoursePoint, Courses, Method, Peers, has_quorum};
use crate::plan::ownership::{Extent, Intent};
use crate::plan::{Plan, WithoutSteps};
use crate::run::bases::link::NewRow;
use crate::run::bases::state::State;
use crate::run::database::Kind;
use crate::run::database::permit::Link;
use crate::run::report::{Preview, RunError};

/// A job that has not begun.
#[derive(Debug, Clone, Copy)]
pub(super) struct PendingJob {
    pub(super) base: Base,
    /// The number of changes that are complete when this job ends.
    pub(super) goal: usize,
    /// The wave of the change. `None` if the mapping has the change, and the job only checks that
    /// the replicas have it too.
    pub(super) wave: Option<usize>,
}

impl PendingJob {
    /// Whether the job makes a change, and doesn't only check one.
    pub(super) const fn is_change(&self) -> bool {
        self.wave.is_some()
    }
}

/// The plan in the direction of a run.
#[derive(Debug, Clone)]
pub(super) struct Agenda {
    pub(super) courses: Courses,
    starting_empty: Vec<Base>,
    order: Order,
    /// The services that were down at the start.
    dead: Peers,
    /// The only wave to carry out.
    wave: Option<usize>,
    pub(super) is_back: bool,
    is_settling: bool,
    /// The bases to leave out, ascending.
    pub(super) left_out: Vec<Base>,
    /// Whether an earlier run may have been stopped in a link.
    pub(super) is_resumed: bool,
    /// The intended number of replicas, if no digest proves the rows of the courses.
    intended_replicas: Option<usize>,
}

/// A base with its place in the plan.
struct Standing {
    base: Base,
    row: Peers,
    course: Course,
    point: CoursePoint,
}

impl Standing {
    /// The method by which the base reaches its next row, while the `dead` services are down.
    fn method(&self, dead: &Peers) -> Result<Method, WithoutSteps> {
        self.course.method(&self.row, self.point.done, |service| !dead.contains(service))
    }

    /// Whether the next change has yet to add one of these services.
    fn goes_to(&self, services: &Peers) -> bool {
        let next = self.course.rows.get(self.point.done + 1);
        next.is_some_and(|next| {
            next.difference(&self.row).any(|receiver| services.contains(receiver))
        })
    }

    /// The wave of the next change.
    fn next_wave(&self) -> Option<usize> {
        self.course.waves.get(self.point.done).copied()
    }

    /// The index of the latest change that is done or half done.
    fn latest_change(&self) -> Option<usize> {
        let begun = self.point.done + usize::from(self.point.is_joined);
        begun.checked_sub(1)
    }

    /// The row before each remaining change that adds a service.
    fn rows_before_copies(&self) -> impl Iterator<Item = &Peers> {
        let rows = &self.course.rows[self.point.done..];
        let changes = rows.iter().zip(&rows[1..]);
        changes.filter(|(before, after)| !after.is_subset(before)).map(|(before, _)| before)
    }
}

/// A change in the order of a run. The latest is the greatest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Change {
    wave: usize,
    turn: Turn,
}

/// The services that a mapping names for a base.
fn row_in(mapping: &PrefixMapping, base: Base) -> Peers {
    mapping.services_of(base).map(str::to_owned).collect()
}

impl Agenda {
    /// Fails if the plan doesn't fit the mapping.
    pub(super) fn new(plan: Plan, state: &State) -> Result<Self, RunError> {
        let mapping = &state.own.mapping;
        let options = &state.options;
        let extent = if options.settle { Extent::HalfDone } else { Extent::All };
        let intent = Intent { is_back: options.back, extent, locations: options.sites.as_ref() };
        let progress = plan.progress_for(mapping, intent);
        let foreign = progress.foreign().to_vec();
        let is_change_allowed = options.allow_changed && foreign.is_empty();
        let may_run = progress.is_on_the_way() || options.settle || is_change_allowed;
        if !may_run {
            return Err(RunError::OtherMapping { foreign });
        }
        let waves = plan.waves().len();
        if options.wave.is_some_and(|wave| wave >= waves) {
            return Err(RunError::NoSuchWave { waves });
        }

        let starting_empty = plan.starting_empty().collect();
        let intended_replicas =
            if progress.is_on_the_way() { None } else { Some(plan.intended_replicas(mapping)) };
        let plan = if options.back { plan.inverse() } else { plan };
        let courses =
            Courses::new(plan, mapping).with_senders(&state.services.dead, options.sites.as_ref());
        let mut agenda = Self {
            courses,
            starting_empty,
            order: Order::ByDanger,
            dead: state.services.dead.clone(),
            wave: options.wave.map(|wave| if options.back { waves - 1 - wave } else { wave }),
            is_back: options.back,
            is_settling: options.settle,
            left_out: foreign,
            is_resumed: false,
            intended_replicas,
        };
        agenda.is_resumed = options.back || options.settle || agenda.has_begun(mapping);
        Ok(agenda)
    }

    /// The agenda for a whole plan that has not begun.
    pub(super) fn whole(courses: Courses, dead: Peers) -> Self {
        Self {
            starting_empty: courses.plan.starting_empty().collect(),
            courses,
            order: Order::ByDanger,
            dead,
            wave: None,
            is_back: false,
            is_settling: false,
            left_out: Vec::new(),
            is_resumed: false,
            intended_replicas: None,
        }
    }

    pub(super) fn starts_empty(&self, base: Base) -> bool {
        self.starting_empty.binary_search(&base).is_ok()
    }

    pub(super) fn kind(&self, base: Base) -> Kind {
        match (self.starts_empty(base), self.is_back) {
            (true, false) => Kind::StartEmpty,
            (true, true) => Kind::Return,
            (false, _) if self.courses.plan.has_copies() => Kind::Move,
            (false, _) => Kind::Readdress,
        }
    }

    /// The number of services that a base with this row has to keep, whatever its course says.
    pub(super) fn needed_services(&self, row: &Peers) -> usize {
        self.intended_replicas.map_or(0, |intended| intended.min(row.len()))
    }

    /// The bases of the plan that are not left out, ascending.
    fn bases(&self) -> impl Iterator<Item = Base> {
        let bases = self.courses.plan.changed_bases();
        bases.filter(|base| self.left_out.binary_search(base).is_err())
    }

    /// `None` if the base is in no state of the plan.
    fn standing(&self, mapping: &PrefixMapping, base: Base) -> Option<Standing> {
        let row = row_in(mapping, base);
        let course = self.courses.get(base);
        let point = course.point(&row)?;
        Some(Standing { base, row, course, point })
    }

    /// The bases of the plan, ascending, without foreign ones.
    fn standings(&self, mapping: &PrefixMapping) -> impl Iterator<Item = Standing> {
        self.bases().filter_map(|base| self.standing(mapping, base))
    }

    /// The bases that somebody else has changed during the run.
    pub(super) fn foreign(&self, state: &State) -> Vec<Base> {
        self.bases().filter(|&base| self.standing(&state.own.mapping, base).is_none()).collect()
    }

    /// The bases that have fewer replicas up than the plan or their row gives them, ascending.
    pub(super) fn under_replicated(&self, mapping: &PrefixMapping, down: &Peers) -> Vec<Base> {
        let mut wanted: Vec<usize> = mapping.iter().map(|(_, row)| row.len()).collect();
        for Standing { base, course, .. } in self.standings(mapping) {
            wanted[base.index()] = course.last().len();
        }
        let count_up =
            |base| mapping.services_of(base).filter(|name| !down.contains(*name)).count();
        mapping.digits().bases().filter(|&base| count_up(base) < wanted[base.index()]).collect()
    }

    /// Whether any base has left its first row.
    fn has_begun(&self, mapping: &PrefixMapping) -> bool {
        self.standings(mapping).any(|standing| standing.row != standing.course.rows[0])
    }

    fn covers(&self, wave: usize) -> bool {
        self.wave.is_none_or(|only| only == wave)
    }

    /// The changes of a base that the run has yet to make.
    fn open(&self, standing: &Standing) -> impl Iterator<Item = PendingJob> {
        let Standing { base, course, point, .. } = standing;
        // A run that settles only ends a change that is half done.
        let most = if self.is_settling { usize::from(point.is_joined) } else { usize::MAX };
        let remaining = course.waves.iter().enumerate().skip(point.done).take(most);
        let covered = remaining.filter(|(_, wave)| self.covers(**wave));
        covered.map(|(done, &wave)| PendingJob { base: *base, goal: done + 1, wave: Some(wave) })
    }

    /// The changes that the run has yet to make, in their order.
    pub(super) fn changes(&self, mapping: &PrefixMapping) -> Vec<PendingJob> {
        let mut changes = Vec::new();
        for standing in self.standings(mapping) {
            for job in self.open(&standing) {
                let index = job.goal - 1;
                // Clients of a half-changed base can get errors, so it comes first in its wave.
                let is_new = !standing.point.is_joined || index > standing.point.done;
                let Change { wave, turn } = self.change(&standing, index, self.order);
                changes.push(((wave, is_new, turn), job));
            }
        }
        changes.sort_by_key(|(place, _)| *place);
        changes.into_iter().map(|(_, job)| job).collect()
    }

    /// The change of a base with this index in its course.
    fn change(&self, standing: &Standing, index: usize, order: Order) -> Change {
        let Standing { base, course, .. } = standing;
        Change {
            wave: course.waves[index],
            turn: order.turn(*base, &course.rows[index], &self.dead),
        }
    }

    /// All jobs in their order. An interrupted run leaves up to `recent` bases half changed, next
    /// to the first open change. They are checked first, and the other finished bases last.
    pub(super) fn jobs(&self, mapping: &PrefixMapping, recent: usize) -> VecDeque<PendingJob> {
        // Nothing shows the order of the interrupted run.
        let [by_danger, by_number] = Order::ALL.map(|order| self.bases_to_check(mapping, order));
        let mut latest: BTreeSet<Base> = by_number.into_iter().take(recent).collect();
        latest.extend(by_danger.iter().take(recent));

        let checks = by_danger.into_iter().map(|base| PendingJob { base, goal: 0, wave: None });
        let (mut jobs, last_checks): (VecDeque<_>, VecDeque<_>) =
            checks.partition(|job| latest.contains(&job.base));
        jobs.extend(self.changes(mapping));
        jobs.extend(last_checks);
        jobs
    }

    /// The bases whose replicas only need a check, with the latest wave first. In a wave, the turns
    /// descend, or ascend in a rollback.
    fn bases_to_check(&self, mapping: &PrefixMapping, order: Order) -> Vec<Base> {
        let mut changes: Vec<Change> = self
            .standings(mapping)
            .filter_map(|standing| self.change_to_check(&standing, order))
            .collect();
        changes.sort_unstable();
        if !self.is_back {
            changes.reverse();
        }
        changes.sort_by_key(|change| Reverse(change.wave));
        changes.iter().map(|change| change.turn.base).collect()
    }

    /// The latest change of a base that its replicas may have only in part. `None` if the mapping
    /// shows a half-done change, since that change has a job of its own.
    fn change_to_check(&self, standing: &Standing, order: Order) -> Option<Change> {
        let Standing { base, course, point, .. } = standing;
        if point.is_joined {
            return None;
        }
        let waves = if self.is_settling { &course.waves[..] } else { &course.waves[..point.done] };
        let index = waves.iter().rposition(|&wave| self.covers(wave))?;
        // A rollback follows a run that has made this change in the other direction.
        let first_row = &course.rows[index + usize::from(self.is_back)];
        Some(Change { wave: waves[index], turn: order.turn(*base, first_row, &self.dead) })
    }

    /// The rows of all missing bases. meta0 accepts no link while others are missing.
    pub(super) fn missing(&self, state: &State) -> Vec<(Base, Link)> {
        if self.is_settling {
            return Vec::new();
        }
        let mut links = Vec::new();
        for Standing { base, course, .. } in self.standings(&state.own.mapping) {
            if !course.last().is_empty()
                && let Some(link) = Link::first(&state.known_row(base), course.last())
            {
                links.push((base, link));
            }
        }
        links
    }

    /// The services that can receive a copy of a base without a quorum.
    pub(super) fn restoring_receivers(&self, state: &State) -> Peers {
        let mut receivers = Peers::new();
        for Standing { base, row, course, .. } in self.standings(&state.own.mapping) {
            let is_copied = course.has_copies && !self.starts_empty(base);
            let lacks_quorum = !has_quorum(&row, |service| !state.services.dead.contains(service));
            if is_copied && lacks_quorum && state.options.restore && state.may_abandon(base) {
                receivers.extend(&course.services() - &row);
            }
        }
        receivers
    }

    /// The links to announce again, since an earlier run may have stopped before announcing them. The
    /// latest come last, if that run had this order.
    pub(super) fn earlier_links(&self, mapping: &PrefixMapping, order: Order) -> Vec<NewRow> {
        let mut links = Vec::new();
        for standing in self.standings(mapping) {
            let Some(index) = standing.latest_change() else { continue };
            let change = self.change(&standing, index, order);
            let Standing { base, row, course, .. } = standing;
            let old = course.rows[0].clone();
            let link = if self.kind(base) == Kind::Return {
                // Nothing may make the old services join before the others have left.
                let old_master = old.last().cloned();
                NewRow { base, old, new: Peers::new(), old_master }
            } else {
                NewRow { base, old, new: row, old_master: None }
            };
            links.push((change, link));
        }
        links.sort_by_key(|(change, _)| *change);
        links.into_iter().map(|(_, link)| link).collect()
    }

    /// Fails if the run is for one wave, and a base can still make a change of an earlier wave.
    pub(super) fn check_wave_order(&self, state: &State) -> Result<(), RunError> {
        let Some(only) = self.wave else { return Ok(()) };
        if self.is_settling {
            return Ok(());
        }
        let standings = self.standings(&state.own.mapping);
        let movable = standings.filter(|standing| {
            standing.method(&state.services.dead).is_ok() && !standing.goes_to(&state.services.full)
        });
        match movable.filter_map(|standing| standing.next_wave()).min() {
            Some(first) if first < only => {
                let waves = self.courses.plan.waves().len();
                let wave = if self.is_back { waves - 1 - first } else { first };
                Err(RunError::WaveOrder { wave })
            }
            _ => Ok(()),
        }
    }

    /// The services that the run has yet to add to a base.
    pub(super) fn receivers(&self, mapping: &PrefixMapping) -> Peers {
        let mut receivers = Peers::new();
        for standing in self.standings(mapping) {
            for job in self.open(&standing) {
                receivers.extend(standing.course.rows[job.goal].difference(&standing.row).cloned());
            }
        }
        receivers
    }

    /// The services from which the run may remove a file. A finished change can have left its old
    /// file, and a receiver loses its copy if a change is given up.
    pub(super) fn services_with_removals(&self) -> Peers {
        let plan = &self.courses.plan;
        let mut services = BTreeSet::new();
        if plan.has_copies() {
            services.extend(plan.changes().flat_map(|change| [change.from, change.to]).flatten());
        }
        services.into_iter().map(str::to_owned).collect()
    }

    /// Computes [`Preview::closed_receivers`].
    fn closed_receivers(&self, state: &State) -> Vec<String> {
        let Some(topology) = &state.options.sites else { return Vec::new() };
        let is_closed = |name: &String| {
            let Some(service) = topology.find(name).map(|index| topology.at(index)) else {
                return false;
            };
            // OpenIO gives a full disk the score 0, and that has a risk of its own.
            let has_no_score =
                service.is_up() && service.score() <= 0 && !state.services.full.contains(name);
            service.is_put_locked() || has_no_score
        };
        self.receivers(&state.own.mapping).into_iter().filter(is_closed).collect()
    }

    /// Computes [`Preview::full_receivers`].
    fn full_receivers(&self, state: &State) -> Vec<String> {
        if state.services.full.is_empty() {
            return Vec::new();
        }
        self.receivers(&state.own.mapping).intersection(&state.services.full).cloned().collect()
    }

    /// What the run is about to do.
    pub(super) fn preview(&self, state: &State) -> Preview {
        let mut preview = Preview {
            down: state.services.dead.iter().cloned().collect(),
            foreign: self.left_out.clone(),
            closed_receivers: self.closed_receivers(state),
            full_receivers: self.full_receivers(state),
            lacks_statistics: state.report.lacks_statistics,
            ..Preview::default()
        };
        for standing in self.standings(&state.own.mapping) {
            let changes = self.open(&standing).count();
            preview.changes += changes;
            preview.done_before += standing.point.done;
            if changes > 0 {
                self.add_risks(&mut preview, &standing, state);
            }
        }
        preview
    }

    /// Adds a base that is about to change to the lists of a preview.
    fn add_risks(&self, preview: &mut Preview, standing: &Standing, state: &State) {
        let base = standing.base;
        let kind = self.kind(base);
        if kind == Kind::Return {
            preview.returning.push(base);
            return;
        }
        let dead = &state.services.dead;
        if self.is_blocked(standing, dead) {
            preview.blocked.push(base);
        }

        // A receiver that is down may return during the run.
        let dead_replicas = &standing.row & dead;
        let Ok(method) = standing.method(&dead_replicas) else { return };
        match method {
            Method::StartEmpty if kind == Kind::StartEmpty => preview.starting_empty.push(base),
            Method::Restore(_) if kind != Kind::StartEmpty => preview.restored.push(base),
            _ => {}
        }
        if kind != Kind::Move {
            return;
        }
        let copies_only_file =
            standing.rows_before_copies().any(|row| row.difference(dead).count() == 1);
        if copies_only_file {
            preview.only_file.push(base);
        }
        let copies_single_replica = standing.rows_before_copies().any(|row| row.len() == 1);
        if copies_single_replica && method == Method::Move && state.services.lack_vacuum {
            preview.single.push(base);
        }
    }

    /// Whether a base can't change as planned while the `dead` services are down.
    fn is_blocked(&self, standing: &Standing, dead: &Peers) -> bool {
        let is_planned_empty = self.starts_empty(standing.base);
        match standing.method(dead) {
            Ok(Method::StartEmpty) => !is_planned_empty,
            Ok(_) => is_planned_empty,
            Err(_) => true,
        }
    }
}
