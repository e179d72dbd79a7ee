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
    /// The bases that don't belong to the plan any more; ascending.
    pub(super) foreign: Vec<u16>,
    /// Whether anything has changed that the plan doesn't change. `None` if a base is foreign,
    /// since the digest can't tell then.
    pub(super) is_elsewhere_changed: Option<bool>,
}

impl<'a> Position<'a> {
    /// Finds the progress from the `current` mapping, which must have the names of the plan. If it
    /// has other digits, all bases of the plan are foreign.
    ///
    /// The names of a row can match by chance. [`Plan::position`] also rules these rows out.
    pub(super) fn by_names(plan: &'a Plan, current: &PrefixMapping) -> Self {
        let changes = &plan.changes;
        let mut stages = vec![None; changes.len()];
        if plan.digits != current.digits() {
            // An empty plan has no base that could be foreign, so the difference is elsewhere.
            let is_elsewhere_changed = if plan.is_empty() { Some(true) } else { None };
            return Self { changes, stages, foreign: plan.changed_numbers(), is_elsewhere_changed };
        }

        let mut matcher = Matcher::new(plan, current);
        // This can correct the states of ambiguous bases, so it comes before they are read.
        let is_elsewhere_changed = matcher.check_digest();

        let mut foreign = Vec::new();
        for changed in &matcher.bases {
            let Some(done) = changed.done else {
                foreign.push(changed.base);
                continue;
            };
            for (number, &change) in matcher.changes_of(changed).iter().enumerate() {
                let stage = if number < done {
                    Stage::Done
                } else if number == done && changed.has_joined {
                    Stage::Joined
                } else {
                    Stage::Open
                };
                stages[change] = Some(stage);
            }
        }
        Self { changes, stages, foreign, is_elsewhere_changed }
    }

    /// Replaces the foreign bases by a list that has them, and maybe more. It ascends.
    pub(super) fn set_foreign(&mut self, foreign: Vec<u16>) {
        for (change, stage) in self.changes.iter().zip(&mut self.stages) {
            if foreign.binary_search(&change.base).is_ok() {
                *stage = None;
                self.is_elsewhere_changed = None;
            }
        }
        self.foreign = foreign;
    }

    /// The bases that have both services of a move.
    pub(super) fn joined_bases(&self) -> impl Iterator<Item = u16> {
        let changes = self.changes.iter().zip(&self.stages);
        changes.filter(|(_, stage)| **stage == Some(Stage::Joined)).map(|(change, _)| change.base)
    }

    /// The completed part of a change. `None` if there is none, or its base is foreign.
    pub(super) fn done(&self, index: usize) -> Option<RawChange<PlanIndex>> {
        match self.stages[index]? {
            Stage::Open => None,
            Stage::Joined => Some(RawChange { from: PlanIndex::NONE, ..self.changes[index] }),
            Stage::Done => Some(self.changes[index]),
        }
    }

    /// The remaining part of a change. `None` if there is none, or its base is foreign.
    pub(super) fn left(&self, index: usize) -> Option<RawChange<PlanIndex>> {
        match self.stages[index]? {
            Stage::Open => Some(self.changes[index]),
            Stage::Joined => Some(RawChange { to: PlanIndex::NONE, ..self.changes[index] }),
            Stage::Done => None,
        }
    }
}

/// A base that a plan changes. It has the fields of its [`State`] directly, which saves padding.
struct ChangedBase {
    base: u16,
    /// Its changes in order: a range of [`Matcher::order`].
    changes: Range<usize>,
    done: Option<usize>,
    has_joined: bool,
    is_ambiguous: bool,
}

/// The state of a base, as far as its current row tells.
struct State {
    /// The number of completed changes. `None` if the row matches no state.
    done: Option<usize>,
    /// Whether the next change is [`Stage::Joined`].
    has_joined: bool,
    /// Whether the row also matches other states, if the base named a service twice.
    is_ambiguous: bool,
}

/// Matches the current mapping against the states of a plan.
struct Matcher<'a> {
    plan: &'a Plan,
    /// The indices of the changes of the plan, [sorted by base](Plan::order_by_base).
    order: Vec<usize>,
    /// The changed bases, ascending.
    bases: Vec<ChangedBase>,
    /// The sum of the hashes of the names, for each base.
    sums: Vec<u64>,
    /// The hash of each name of the plan.
    hashes: Vec<u64>,
    /// The digest of the current mapping.
    digest: u64,
}

impl<'a> Matcher<'a> {
    fn new(plan: &'a Plan, current: &PrefixMapping) -> Self {
        let order = plan.order_by_base();
        let in_mapping = |name: &str| current.index_of(name).unwrap_or(MappingIndex::NONE);
        let mapping_names: Vec<_> = plan.names.iter().map(|name| in_mapping(name)).collect();

        let mut name_counts = NameCounts::default();
        let mut bases = Vec::new();
        let mut start = 0;
        for indices in order.chunk_by(|&a, &b| plan.changes[a].base == plan.changes[b].base) {
            let base = plan.changes[indices[0]].base;
            let changes = indices.iter().map(|&index| plan.changes[index]);
            let State { done, has_joined, is_ambiguous } =
                name_counts.find_state(changes, current.row(base.into()), &mapping_names);
            let end = start + indices.len();
            bases.push(ChangedBase { base, changes: start..end, done, has_joined, is_ambiguous });
            start = end;
        }

        let hashes = plan.names.iter().map(|name| hash_of_name(name)).collect();
        Self { plan, order, bases, sums: current.sums(), hashes, digest: current.digest() }
    }

    /// The indices of the changes of a base, in order.
    fn changes_of(&self, changed: &ChangedBase) -> &[usize] {
        &self.order[changed.changes.clone()]
    }

    /// Checks the states against the digest, and resolves ambiguous ones. Returns whether anything
    /// has changed that the plan doesn't change; `None` if a base is foreign.
    fn check_digest(&mut self) -> Option<bool> {
        let are_all_known = self.bases.iter().all(|changed| changed.done.is_some());
        if are_all_known && self.digest_before() == self.plan.before {
            return Some(false);
        }
        if let Some(waves) = self.waves_done_by_ambiguous() {
            self.mark_waves_done(waves);
            return Some(false);
        }
        if are_all_known { Some(true) } else { None }
    }

    /// The digest that the mapping would have without the completed changes.
    fn digest_before(&self) -> u64 {
        let deltas = self.bases.iter().map(|changed| self.undo_delta(changed));
        deltas.fold(self.digest, u64::wrapping_add)
    }

    /// The difference in the digest if the completed changes of a base are undone.
    fn undo_delta(&self, changed: &ChangedBase) -> u64 {
        let (done, open) = self.changes_of(changed).split_at(changed.done.unwrap_or(0));
        let sum = self.sums[usize::from(changed.base)];
        let mut sum_before = sum;
        for &change in done {
            sum_before = sum_before.wrapping_sub(self.sum_delta(change));
        }
        // Of a joined change, only the addition has happened.
        if changed.has_joined
            && let Some(&joined) = open.first()
        {
            sum_before = sum_before.wrapping_sub(self.hash(self.plan.changes[joined].to));
        }
        digest_delta(changed.base, sum, sum_before)
    }

    /// The difference that a change makes to the sum of its base.
    fn sum_delta(&self, change: usize) -> u64 {
        let RawChange { from, to, .. } = self.plan.changes[change];
        self.hash(to).wrapping_sub(self.hash(from))
    }

    /// The hash of a name. `PlanIndex::NONE` adds nothing to a sum.
    fn hash(&self, name: PlanIndex) -> u64 {
        renumbered(name.index(), &self.hashes, 0)
    }

    /// The lowest number of completed waves of the ambiguous bases with which the digest matches.
    fn waves_done_by_ambiguous(&self) -> Option<usize> {
        let is_ambiguous = |changed: &ChangedBase| changed.is_ambiguous;
        let is_foreign = |changed: &ChangedBase| changed.done.is_none() && !is_ambiguous(changed);
        if self.bases.iter().any(is_foreign) || !self.bases.iter().any(is_ambiguous) {
            return None;
        }

        // The states of the other bases are certain, so their changes are undone only once.
        let unambiguous = self.bases.iter().filter(|changed| !is_ambiguous(changed));
        let deltas = unambiguous.map(|changed| self.undo_delta(changed));
        let mut digest = deltas.fold(self.digest, u64::wrapping_add);

        // A sum doesn't depend on the order of its terms, so waves can be undone from the first on.
        let mut sums = self.sums.clone();
        for waves_done in 0..=self.plan.ends.len() {
            if digest == self.plan.before {
                return Some(waves_done);
            }
            for change in self.plan.wave_range(waves_done) {
                let base = self.plan.changes[change].base;
                let index = self.bases.partition_point(|changed| changed.base < base);
                if is_ambiguous(&self.bases[index]) {
                    let old_sum = sums[usize::from(base)];
                    let new_sum = old_sum.wrapping_sub(self.sum_delta(change));
                    digest = digest.wrapping_add(digest_delta(base, old_sum, new_sum));
                    sums[usize::from(base)] = new_sum;
                }
            }
        }
        None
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
///
/// The counts are updated for each change, so they add truth values and don't branch.
#[derive(Debug, PartialEq, Eq)]
struct Mismatches {
    above: i64,
    below: i64,
}

impl Mismatches {
    const NONE: Self = Self { above: 0, below: 0 };
    /// The row has one name more than the state requires, and lacks none.
    const ONE_EXTRA: Self = Self { above: 1, below: 0 };

    /// Counts a name with this excess.
    fn add(&mut self, excess: i64) {
        self.above += i64::from(excess > 0);
        self.below += i64::from(excess < 0);
    }

    /// Undoes [`Mismatches::add`].
    fn remove(&mut self, excess: i64) {
        self.above -= i64::from(excess > 0);
        self.below -= i64::from(excess < 0);
    }
}

/// Counts the names in the changes of one base. It is reused for all bases.
#[derive(Debug, Default)]
struct NameCounts {
    /// Ascending by name.
    names: Vec<NameCount>,
}

#[derive(Debug, Clone, Copy)]
struct NameCount {
    name: PlanIndex,
    /// How often the changes add it, minus how often they remove it.
    net: i64,
    /// The lowest value of `net` on the way. The changes require the name `-min_net` times in the
    /// row before the plan.
    min_net: i64,
    /// How often the base had the name before the plan, minus how often the changes require it, if
    /// the base is in the state that is being tried. In the true state this is 0, unless the base
    /// named a service twice.
    excess: i64,
}

impl NameCounts {
    /// Finds the state of a base from its current row. `mapping_names` has the index in the mapping
    /// of each name of the plan.
    ///
    /// This assumes that all changes are done, and then undoes one after the other. A state matches
    /// if no name has an excess.
    fn find_state(
        &mut self,
        changes: impl DoubleEndedIterator<Item = RawChange<PlanIndex>> + ExactSizeIterator + Clone,
        row: &[MappingIndex],
        mapping_names: &[MappingIndex],
    ) -> State {
        self.count(changes.clone());
        let mut mismatches = self.compare_with_last_state(row, mapping_names);

        let mut matched = None;
        let mut joined = None;
        let mut possible_states = 0;
        let mut done = changes.len();
        let mut to_undo = changes.rev();
        loop {
            // Extra names don't rule a state out, since the base may have named a service twice.
            if mismatches.below == 0 {
                possible_states += 1;
            }
            // Of several states that match, the latest counts, and it is tried first.
            if mismatches == Mismatches::NONE && matched.is_none() {
                matched = Some(done);
            }

            let Some(change) = to_undo.next() else { break };
            done -= 1;
            // The row is the one after this move, except that the old service is still there.
            let has_one_extra = mismatches == Mismatches::ONE_EXTRA;
            if has_one_extra && change.to.is_some() && self.excess(change.from) == 1 {
                joined = Some(done);
            }
            self.shift_excess(change.to, 1, &mut mismatches);
            self.shift_excess(change.from, -1, &mut mismatches);
        }

        match matched {
            // The state that matches is itself one of the possible states.
            Some(_) => {
                State { done: matched, has_joined: false, is_ambiguous: possible_states > 1 }
            }
            None => State {
                done: joined,
                has_joined: joined.is_some(),
                is_ambiguous: possible_states > 0,
            },
        }
    }

    /// Counts how often the changes add and remove each name.
    fn count(&mut self, changes: impl Iterator<Item = RawChange<PlanIndex>> + Clone) {
        let names = changes.clone().flat_map(|change| [change.from, change.to]);
        let zero = |name| NameCount { name, net: 0, min_net: 0, excess: 0 };
        self.names.clear();
        self.names.extend(names.filter(|name| name.is_some()).map(zero));
        self.names.sort_unstable_by_key(|count| count.name);
        self.names.dedup_by_key(|count| count.name);

        for change in changes {
            if let Some(leaver) = self.get_mut(change.from) {
                leaver.net -= 1;
                leaver.min_net = leaver.min_net.min(leaver.net);
            }
            if let Some(receiver) = self.get_mut(change.to) {
                receiver.net += 1;
            }
        }
    }

    /// Sets the excess of each name for the state in which all changes are done.
    #[inline]
    fn compare_with_last_state(
        &mut self,
        row: &[MappingIndex],
        mapping_names: &[MappingIndex],
    ) -> Mismatches {
        let mut mismatches = Mismatches::NONE;
        for count in &mut self.names {
            let wanted = mapping_names[count.name.index()];
            let start = row.partition_point(|&name| name < wanted);
            let end = row.partition_point(|&name| name <= wanted);
            let in_row = i64::try_from(end - start).expect("a row is no longer than a table");
            count.excess = in_row - count.net + count.min_net;
            mismatches.add(count.excess);
        }
        mismatches
    }

    /// Adds `amount` to the excess of a name, and keeps `mismatches` up to date.
    #[inline]
    fn shift_excess(&mut self, name: PlanIndex, amount: i64, mismatches: &mut Mismatches) {
        if let Some(count) = self.get_mut(name) {
            mismatches.remove(count.excess);
            count.excess += amount;
            mismatches.add(count.excess);
        }
    }

    fn excess(&self, name: PlanIndex) -> i64 {
        let found = self.names.binary_search_by_key(&name, |count| count.name);
        found.map_or(0, |index| self.names[index].excess)
    }

    #[inline]
    fn get_mut(&mut self, name: PlanIndex) -> Option<&mut NameCount> {
        if name.is_none() {
            return None;
        }
        let index = self.names.binary_search_by_key(&name, |count| count.name).ok()?;
        Some(&mut self.names[index])
    }
}
