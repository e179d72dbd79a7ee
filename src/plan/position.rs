//! Tells which changes of a plan are done, from the plan and the current mapping.
//!
//! # The problem
//!
//! While a plan is carried out, a base passes through several states: its row before the plan, and
//! its row after each of its changes. The plan has the changes, but not the other replicas of the
//! base. So it can't recognise a state by the whole row. But in each state, the row has certain
//! names of the changes, and lacks the others.
//!
//! # Algorithm
//!
//! 1. Suppose that a base names each service once. Then its row before the plan had a name of the
//!    changes if and only if the changes remove it before they add it. This gives the names in each
//!    state. If two states have the same names, they have the same row, and the later one is used.
//! 2. The digest of the mapping before the plan checks everything else. It is a sum over bases, and
//!    the term of a base depends on the sum of the hashes of its names. So completed changes can be
//!    subtracted. If the result isn't the digest in the plan, something else has changed.
//! 3. [`resolve`](PrefixMapping::resolve) can give a base the same service twice. Then its row is
//!    *ambiguous*: it matches several states, depending on its row before the plan. Such bases are
//!    assumed to be at the end of a wave. Each wave is tried until the digest matches.
//! 4. A move gives a base its new service before the old one leaves. So a row with both names is
//!    between two states: the change is [`Stage::Joined`].

use std::ops::Range;

use super::Plan;
use crate::mapping::{PrefixMapping, RawChange, digest_of_base, hash_of_name};
use crate::util::{MappingIndex, PlanIndex, renumbered};

/// The progress of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Open,
    /// The new service holds the base, and the old one does too.
    Joined,
    Done,
}

/// The progress of each base of a plan.
pub(super) struct Position<'a> {
    changes: &'a [RawChange<PlanIndex>],
    /// The progress of each change of the plan; `None` if its base is foreign.
    pub(super) stages: Vec<Option<Stage>>,
    /// The bases that are in none of their states; ascending.
    pub(super) foreign: Vec<u16>,
    /// Whether anything has changed that the plan doesn't change. `None` if a base is foreign,
    /// since the digest can't tell then.
    pub(super) is_elsewhere_changed: Option<bool>,
}

impl<'a> Position<'a> {
    /// Finds the progress from the mapping `now`, which must have the names of the plan. If it has
    /// other digits, all bases of the plan are foreign.
    pub(super) fn new(plan: &'a Plan, now: &PrefixMapping) -> Self {
        let (changes, mut stages) = (&plan.changes, vec![None; plan.changes.len()]);
        if plan.digits != now.digits() {
            let is_elsewhere_changed = plan.is_empty().then_some(true);
            return Self { changes, stages, foreign: plan.changed_numbers(), is_elsewhere_changed };
        }
        let mut matcher = Matcher::new(plan, now);
        let is_elsewhere_changed = matcher.check_digest();
        let mut foreign = Vec::new();
        for changed in &matcher.bases {
            let Some(done) = changed.done else {
                foreign.push(changed.base);
                continue;
            };
            for (number, &change) in matcher.order[changed.changes.clone()].iter().enumerate() {
                stages[change] = Some(match number {
                    _ if number < done => Stage::Done,
                    _ if number == done && changed.has_joined => Stage::Joined,
                    _ => Stage::Open,
                });
            }
        }
        Self { changes, stages, foreign, is_elsewhere_changed }
    }

    /// The completed part of the change with the index `at`. `None` if its base is foreign.
    pub(super) fn done(&self, at: usize) -> Option<RawChange<PlanIndex>> {
        match self.stages[at]? {
            Stage::Open => None,
            Stage::Joined => Some(RawChange { from: PlanIndex::NONE, ..self.changes[at] }),
            Stage::Done => Some(self.changes[at]),
        }
    }

    /// The remaining part of the change with the index `at`. `None` if its base is foreign.
    pub(super) fn left(&self, at: usize) -> Option<RawChange<PlanIndex>> {
        match self.stages[at]? {
            Stage::Open => Some(self.changes[at]),
            Stage::Joined => Some(RawChange { to: PlanIndex::NONE, ..self.changes[at] }),
            Stage::Done => None,
        }
    }
}

/// A base that a plan changes.
struct ChangedBase {
    base: u16,
    /// Its changes in order: a range of [`Matcher::order`].
    changes: Range<usize>,
    /// The number of completed changes, if known.
    done: Option<usize>,
    /// Whether the next change is [`Stage::Joined`].
    has_joined: bool,
    /// Whether the row also matches other states, if the base named a service twice.
    is_ambiguous: bool,
}

/// Matches the current mapping against the states of a plan.
struct Matcher<'a> {
    plan: &'a Plan,
    /// [`Plan::order_by_base`].
    order: Vec<usize>,
    /// The changed bases, ascending.
    bases: Vec<ChangedBase>,
    /// The sum of the hashes of the names, for each base.
    sums: Vec<u64>,
    /// The hash of each name of the plan.
    hashes: Vec<u64>,
    digest: u64,
}

impl<'a> Matcher<'a> {
    fn new(plan: &'a Plan, now: &PrefixMapping) -> Self {
        let order = plan.order_by_base();
        let names = plan.names.iter();
        let places: Vec<_> =
            names.clone().map(|name| now.name_of(name).unwrap_or(MappingIndex::NONE)).collect();
        let (mut tally, mut bases, mut start) = (Tally::default(), Vec::new(), 0);
        for same in order.chunk_by(|&a, &b| plan.changes[a].base == plan.changes[b].base) {
            let changes = same.iter().map(|&change| plan.changes[change]);
            let base = plan.changes[same[0]].base;
            let row = now.row(base.into());
            bases.push(tally.find_state(base, start..start + same.len(), changes, row, &places));
            start += same.len();
        }
        let hashes = names.map(|name| hash_of_name(name)).collect();
        Self { plan, order, bases, sums: now.sums(), hashes, digest: now.digest() }
    }

    /// Checks the states against the digest, and resolves ambiguous ones. Returns whether anything
    /// has changed that the plan doesn't change; `None` if a base is foreign.
    fn check_digest(&mut self) -> Option<bool> {
        let are_known = self.bases.iter().all(|changed| changed.done.is_some());
        if are_known && self.digest_before() == self.plan.before || self.resolve_ambiguous() {
            return Some(false);
        }
        are_known.then_some(true)
    }

    /// The digest that the mapping would have without the completed changes.
    fn digest_before(&self) -> u64 {
        let deltas = self.bases.iter().map(|changed| self.undo_delta(changed));
        deltas.fold(self.digest, u64::wrapping_add)
    }

    /// The difference in the digest if the completed changes of a base are undone.
    fn undo_delta(&self, changed: &ChangedBase) -> u64 {
        let (done, next) = self.order[changed.changes.clone()].split_at(changed.done.unwrap_or(0));
        let sum = self.sums[usize::from(changed.base)];
        let mut before = done.iter().map(|&it| self.sum_delta(it)).fold(sum, u64::wrapping_sub);
        if let (true, Some(&joined)) = (changed.has_joined, next.first()) {
            before = before.wrapping_sub(self.hash(self.plan.changes[joined].to));
        }
        digest_delta(changed.base, sum, before)
    }

    /// The difference that a change makes to the sum of its base.
    fn sum_delta(&self, change: usize) -> u64 {
        let RawChange { from, to, .. } = self.plan.changes[change];
        self.hash(to).wrapping_sub(self.hash(from))
    }

    fn hash(&self, name: PlanIndex) -> u64 {
        renumbered(name.index(), &self.hashes, 0)
    }

    /// Looks for a number of completed waves for the ambiguous bases with which the digest matches.
    /// If there is one, updates these bases and returns true.
    fn resolve_ambiguous(&mut self) -> bool {
        let is_foreign = |changed: &ChangedBase| changed.done.is_none() && !changed.is_ambiguous;
        if self.bases.iter().any(is_foreign) || !self.bases.iter().any(|it| it.is_ambiguous) {
            return false;
        }
        let unambiguous = self.bases.iter().filter(|changed| !changed.is_ambiguous);
        let deltas = unambiguous.map(|changed| self.undo_delta(changed));
        let mut digest = deltas.fold(self.digest, u64::wrapping_add);
        let mut sums = self.sums.clone();
        let waves = self.plan.ends.len();
        for done in 0..=waves {
            if digest == self.plan.before {
                self.mark_waves_done(done);
                return true;
            }
            for change in self.plan.end_of(done)..self.plan.end_of(done + 1) {
                let base = self.plan.changes[change].base;
                let changed = self.bases.partition_point(|changed| changed.base < base);
                if self.bases[changed].is_ambiguous {
                    let old = sums[usize::from(base)];
                    let new = old.wrapping_sub(self.sum_delta(change));
                    digest = digest.wrapping_add(digest_delta(base, old, new));
                    sums[usize::from(base)] = new;
                }
            }
        }
        false
    }

    /// Marks the changes of ambiguous bases in the first `waves` waves as done.
    fn mark_waves_done(&mut self, waves: usize) {
        let end = self.plan.end_of(waves);
        for changed in self.bases.iter_mut().filter(|changed| changed.is_ambiguous) {
            let changes = &self.order[changed.changes.clone()];
            changed.done = Some(changes.partition_point(|&change| change < end));
            changed.has_joined = false;
        }
    }
}

/// The difference in the digest if the sum of a base changes from `old` to `new`.
fn digest_delta(base: u16, old: u64, new: u64) -> u64 {
    digest_of_base(base.into(), new).wrapping_sub(digest_of_base(base.into(), old))
}

/// The number of names with an excess above 0, and of those with an excess below 0.
#[derive(Debug, Default, PartialEq, Eq)]
struct Mismatches {
    above: i64,
    below: i64,
}

impl Mismatches {
    fn count(&mut self, excess: i64, by: i64) {
        self.above += if excess > 0 { by } else { 0 };
        self.below += if excess < 0 { by } else { 0 };
    }
}

/// Counts the names in the changes of one base. It is reused for all bases.
#[derive(Debug, Default)]
struct Tally {
    names: Vec<NameCount>,
}

#[derive(Debug, Clone, Copy)]
struct NameCount {
    name: PlanIndex,
    /// How often the changes add it, minus how often they remove it.
    net: i64,
    /// The minimum of `net` after each change.
    min_net: i64,
    /// How often the base had the name before the plan, minus how often the changes require it, if
    /// the base is in the state that is being tried. In the true state this is 0, unless the base
    /// named a service twice.
    excess: i64,
}

impl Tally {
    /// Finds the state of a base from its current row. `range` is the position of its `changes` in
    /// [`Matcher::order`], and `places` has the mapping's number for each name of the plan.
    ///
    /// This assumes that all changes are done, and then undoes one after the other. A state matches
    /// if no name has an excess.
    fn find_state(
        &mut self,
        base: u16,
        range: Range<usize>,
        changes: impl DoubleEndedIterator<Item = RawChange<PlanIndex>> + ExactSizeIterator + Clone,
        row: &[MappingIndex],
        places: &[MappingIndex],
    ) -> ChangedBase {
        self.count(changes.clone());
        for count in &mut self.names {
            let place = places[count.name.index()];
            let end = row.partition_point(|&name| name <= place);
            let has = end - row.partition_point(|&name| name < place);
            let has = i64::try_from(has).expect("a row is no longer than a table");
            count.excess = has - count.net + count.min_net;
        }
        let (mut done, mut joined, mut possible_states) = (None, None, 0);
        let mut mismatches = Mismatches::default();
        self.names.iter().for_each(|count| mismatches.count(count.excess, 1));
        let mut last = changes.len();
        let mut undone = changes.rev();
        loop {
            possible_states += usize::from(mismatches.below == 0);
            if mismatches == Mismatches::default() && done.is_none() {
                done = Some(last);
            }
            let Some(change) = undone.next() else { break };
            last -= 1;
            let has_one_extra = mismatches == Mismatches { above: 1, below: 0 };
            if has_one_extra && change.to.is_some() && self.excess(change.from) == 1 {
                joined = Some(last);
            }
            for (name, more) in [(change.to, 1), (change.from, -1)] {
                self.update(name, |count| {
                    mismatches.count(count.excess, -1);
                    count.excess += more;
                    mismatches.count(count.excess, 1);
                });
            }
        }
        let is_ambiguous = possible_states > usize::from(done.is_some());
        let has_joined = done.is_none() && joined.is_some();
        ChangedBase { base, changes: range, done: done.or(joined), has_joined, is_ambiguous }
    }

    /// Counts how often the changes add and remove each name.
    fn count(&mut self, changes: impl Iterator<Item = RawChange<PlanIndex>> + Clone) {
        self.names.clear();
        let names = changes.clone().flat_map(|change| [change.from, change.to]);
        let count = |name| NameCount { name, net: 0, min_net: 0, excess: 0 };
        self.names.extend(names.filter(|name| name.is_some()).map(count));
        self.names.sort_unstable_by_key(|count| count.name);
        self.names.dedup_by_key(|count| count.name);
        for change in changes {
            self.update(change.from, |from| {
                from.net -= 1;
                from.min_net = from.min_net.min(from.net);
            });
            self.update(change.to, |to| to.net += 1);
        }
    }

    fn excess(&self, name: PlanIndex) -> i64 {
        let at = self.names.binary_search_by_key(&name, |count| count.name);
        at.map_or(0, |at| self.names[at].excess)
    }

    fn update(&mut self, name: PlanIndex, change: impl FnOnce(&mut NameCount)) {
        if name.is_some()
            && let Ok(at) = self.names.binary_search_by_key(&name, |count| count.name)
        {
            change(&mut self.names[at]);
        }
    }
}
