//! What a run has to do, found from the plan and the present mapping.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::plan::{Course, CoursePoint, Courses, Method, Peers, Plan, has_quorum};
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

/// The plan in the direction of a run.
#[derive(Debug, Clone)]
pub(super) struct Agenda {
    pub(super) courses: Courses,
    starting_empty: Vec<Base>,
    /// The only wave to carry out.
    wave: Option<usize>,
    pub(super) is_back: bool,
    is_settling: bool,
    /// The bases to leave out, ascending.
    pub(super) left_out: Vec<Base>,
    /// Whether an earlier run may have been stopped in a link.
    pub(super) is_resumed: bool,
}

/// A base with its place in the plan.
struct Standing {
    base: Base,
    row: Peers,
    course: Course,
    point: CoursePoint,
}

impl Agenda {
    /// Fails if the plan doesn't fit the mapping.
    pub(super) fn new(plan: Plan, state: &State) -> Result<Self, RunError> {
        let (mapping, options, dead) = (&state.own.mapping, &state.options, &state.services.dead);
        let (progress, waves) = (plan.progress(mapping), plan.waves().len());
        let foreign = progress.foreign().to_vec();
        if !(progress.is_on_the_way()
            || options.settle
            || options.allow_changed && foreign.is_empty())
        {
            return Err(RunError::OtherMapping { foreign });
        }
        if options.wave.is_some_and(|wave| wave >= waves) {
            return Err(RunError::NoSuchWave { waves });
        }
        let starting_empty = plan.starting_empty().collect();
        let courses = Courses::new(if options.back { plan.inverse() } else { plan }, mapping);
        let mut agenda = Self {
            starting_empty,
            wave: options.wave.map(|wave| if options.back { waves - 1 - wave } else { wave }),
            is_back: options.back,
            is_settling: options.settle,
            left_out: foreign,
            ..Self::whole(courses.with_senders(dead, options.sites.as_ref()))
        };
        let is_begun = |it: Standing| it.row != it.course.rows[0];
        agenda.is_resumed =
            options.back || options.settle || agenda.standings(mapping).any(is_begun);
        Ok(agenda)
    }

    /// The agenda for a whole plan that has not begun.
    pub(super) fn whole(courses: Courses) -> Self {
        Self {
            starting_empty: courses.plan().starting_empty().collect(),
            courses,
            wave: None,
            is_back: false,
            is_settling: false,
            left_out: Vec::new(),
            is_resumed: false,
        }
    }

    pub(super) fn starts_empty(&self, base: Base) -> bool {
        self.starting_empty.binary_search(&base).is_ok()
    }

    pub(super) fn kind(&self, base: Base) -> Kind {
        match (self.starts_empty(base), self.is_back) {
            (true, false) => Kind::StartEmpty,
            (true, true) => Kind::Return,
            (false, _) if self.courses.plan().has_copies() => Kind::Move,
            (false, _) => Kind::Readdress,
        }
    }

    /// The bases of the plan, ascending, without foreign ones.
    fn standings(&self, mapping: &PrefixMapping) -> impl Iterator<Item = Standing> {
        let bases = self.courses.plan().changed_bases();
        bases.filter(|base| self.left_out.binary_search(base).is_err()).filter_map(|base| {
            let (row, course) =
                (mapping.services_of(base).map(str::to_owned).collect(), self.courses.get(base));
            Some(Standing { base, point: course.point(&row)?, row, course })
        })
    }

    /// The bases that somebody else has changed during the run.
    pub(super) fn foreign(&self, state: &State) -> Vec<Base> {
        let bases = self.courses.plan().changed_bases();
        let is_foreign = |base: &Base| {
            self.left_out.binary_search(base).is_err()
                && self.courses.get(*base).point(&state.row(*base)).is_none()
        };
        bases.filter(is_foreign).collect()
    }

    fn covers(&self, wave: usize) -> bool {
        self.wave.is_none_or(|only| only == wave)
    }

    /// The changes of a base that the run has yet to make.
    fn open(&self, standing: &Standing) -> impl Iterator<Item = PendingJob> {
        let Standing { base, course, point, .. } = standing;
        let count = if self.is_settling { usize::from(point.is_joined) } else { usize::MAX };
        let changes = course.waves.iter().enumerate().skip(point.done).take(count);
        let changes = changes.filter(|(_, wave)| self.covers(**wave));
        changes.map(|(done, &wave)| PendingJob { base: *base, goal: done + 1, wave: Some(wave) })
    }

    /// The changes that the run has yet to make, in their order.
    pub(super) fn changes(&self, mapping: &PrefixMapping) -> Vec<PendingJob> {
        let mut changes = Vec::new();
        self.standings(mapping).for_each(|standing| changes.extend(self.open(&standing)));
        changes.sort_by_key(|item| item.wave);
        changes
    }

    /// All jobs in their order. An interrupted run leaves up to `recent` bases half changed, next
    /// to the first open change. They are checked first, and the other finished bases last.
    pub(super) fn items(&self, mapping: &PrefixMapping, recent: usize) -> VecDeque<PendingJob> {
        let mut checks = Vec::new();
        for Standing { base, course, point: CoursePoint { done, is_joined }, .. } in
            self.standings(mapping)
        {
            let seen = if self.is_settling { &course.waves[..] } else { &course.waves[..done] };
            if let Some(&wave) = seen.iter().rfind(|wave| !is_joined && self.covers(**wave)) {
                let order = if self.is_back { base.number() } else { !base.number() };
                checks.push((Reverse(wave), order, PendingJob { base, goal: 0, wave: None }));
            }
        }
        checks.sort_unstable_by_key(|&(wave, order, _)| (wave, order));
        let mut checks = checks.into_iter().map(|(_, _, item)| item);
        let mut items: VecDeque<_> = checks.by_ref().take(recent).collect();
        items.extend(self.changes(mapping));
        items.extend(checks);
        items
    }

    /// The rows of all missing bases. meta0 accepts no link while others are missing.
    pub(super) fn missing(&self, state: &State) -> Vec<(Base, Link)> {
        let open = self
            .standings(&state.own.mapping)
            .filter(|it| !it.course.last().is_empty() && !self.is_settling);
        let link = |it: Standing| {
            Some((it.base, Link::first(&state.known_row(it.base), it.course.last())?))
        };
        open.filter_map(link).collect()
    }

    /// The services that can receive a copy of a base without a quorum.
    pub(super) fn restoring_receivers(&self, state: &State) -> Peers {
        let is_restored = |it: &Standing| {
            !self.starts_empty(it.base)
                && it.course.has_copies
                && state.may_abandon(it.base)
                && !has_quorum(&it.row, |service| !state.services.dead.contains(service))
        };
        let restored = self.standings(&state.own.mapping).filter(is_restored);
        restored.flat_map(|it| &it.course.services() - &it.row).collect()
    }

    /// The links to announce again, since an earlier run may have stopped before announcing them.
    /// They include the last base that each service received.
    pub(super) fn last_links(&self, mapping: &PrefixMapping) -> Vec<NewRow> {
        let (mut links, mut last) = (Vec::new(), BTreeMap::new());
        for Standing { base, row, course, point } in self.standings(mapping) {
            let Some(begun) = (point.done + usize::from(point.is_joined)).checked_sub(1) else {
                continue;
            };
            if self.is_back && self.starts_empty(base) {
                // Nothing may make the old services join before the others have left.
                let old = course.rows[0].clone();
                let old_master = old.last().cloned();
                links.push(NewRow { base, old, new: Peers::new(), old_master });
                continue;
            }
            for service in &row - &course.rows[0] {
                let latest = last.entry(service).or_insert((0, base));
                *latest = (course.waves[begun], base).max(*latest);
            }
        }
        for (service, (_, base)) in last {
            let new: Peers = mapping.services_of(base).map(str::to_owned).collect();
            links.push(NewRow { base, old: &new - &Peers::from([service]), new, old_master: None });
        }
        links
    }

    /// What the run is about to do. Fails if another wave has to come first.
    pub(super) fn preview(&self, state: &State) -> Result<Preview, RunError> {
        let mut preview = Preview {
            down: state.services.dead.iter().cloned().collect(),
            foreign: self.left_out.clone(),
            ..Preview::default()
        };
        let mut earlier: Option<usize> = None;
        for standing in self.standings(&state.own.mapping) {
            let Standing { base, ref row, ref course, point } = standing;
            let method =
                course.method(row, point.done, |service| !state.services.dead.contains(service));
            let next = course.waves.get(point.done).copied();
            if method.is_ok() && !self.is_settling && next.is_some() && next < self.wave {
                earlier = next.into_iter().chain(earlier).min();
            }
            let changes = self.open(&standing).count();
            preview.changes += changes;
            preview.done_before += point.done;
            if changes == 0 {
                continue;
            }
            // A receiver that is down may return during the run.
            let later = course.method(row, point.done, |it| {
                !row.contains(it) || !state.services.dead.contains(it)
            });
            let is_dead = method == Ok(Method::StartEmpty);
            match (&later, self.starts_empty(base)) {
                (_, true) if self.is_back => preview.returning.push(base),
                (Ok(Method::StartEmpty), true) => preview.starting_empty.push(base),
                (Ok(Method::Restore(_)), false) => preview.restored.push(base),
                _ => {}
            }
            let is_single = |rows: &[Peers]| rows[0].len() == 1 && !rows[1].is_subset(&rows[0]);
            let has_one_file = |rows: &[Peers]| (&rows[0] - &state.services.dead).len() == 1;
            let mut copies =
                course.rows[point.done..].windows(2).filter(|it| !it[1].is_subset(&it[0]));
            if later.is_ok() && self.kind(base) == Kind::Move && copies.any(has_one_file) {
                preview.only_file.push(base);
            }
            if state.services.lack_vacuum
                && later == Ok(Method::Move)
                && self.kind(base) == Kind::Move
                && course.rows[point.done..].windows(2).any(is_single)
            {
                preview.single.push(base);
            }
            if !(self.is_back && self.starts_empty(base))
                && (method.is_err() || is_dead != self.starts_empty(base))
            {
                preview.blocked.push(base);
            }
        }
        let waves = self.courses.plan().waves().len();
        match earlier {
            Some(wave) => Err(RunError::WaveOrder {
                wave: if self.is_back { waves - 1 - wave } else { wave },
            }),
            None => Ok(preview),
        }
    }
}
