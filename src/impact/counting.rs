//! Finds the worst losses by counting, in the cases that need no search.
//!
//! # One or two units
//!
//! All losses are ranked. A pair hurts as many bases as its two units do alone, plus a *joint
//! term*: 1 for each base that only both together hurt, and -1 for each base that each hurts alone.
//! One pass over the bases of a unit finds all its joint terms. So each pair takes a few
//! instructions, whatever the number of bases.
//!
//! # More units, if all bases are alike
//!
//! Suppose that any `m` units of a base hurt it and fewer don't, with the same `m >= 2` for all
//! bases. This is the case if all bases are well spread and have equally many replicas up. With
//! three replicas on three hosts, `m` is 3 for dead bases, and 2 for bases without a quorum. Then
//! the worst loss of `m` or `m + 1` units can be counted. The [`search`](super::search) would take
//! far longer: hardly any set of units hurts a base, so its bounds exclude little.
//!
//! Let `c(T)` be the number of bases that have all the units of `T`. A set `T` of `m` units hurts
//! `c(T)` bases. One more unit hurts the bases that have it and all but one of the units of `T`.
//!
//! If a set `S` of `m + 1` units hurts a base, the base has all units of a `T` within `S`. There
//! are `m + 1` of these `T`, so one of them has `c(T) >= hurt(S) / (m + 1)`. So the sets of `m`
//! units are tried in descending order of `c(T)`, each with every other unit. The search ends when
//! no further set can exceed the worst loss so far.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::exposure::{Exposure, UnitReplicas};
use crate::util::Unit;

/// Losses of units, each with the number of bases that it hurts.
pub(super) type Ranking = Vec<(u32, Vec<Unit>)>;

/// The losses that hurt the most and the fewest bases, and the distribution of all losses.
#[derive(Debug, Default)]
pub(super) struct Ranked {
    pub(super) worst: Ranking,
    pub(super) best: Ranking,
    /// For each number of bases, how many losses hurt so many; ascending.
    pub(super) distribution: Vec<(u32, u64)>,
    /// No loss hurts more bases.
    pub(super) at_most: u32,
}

impl Ranked {
    /// `alone` has the number of bases that each unit hurts.
    pub(super) fn singles(alone: &[u32], examples: usize) -> Self {
        let most = alone.iter().max().copied().unwrap_or_default();
        let mut losses = Losses::new(examples, most as usize);
        for (unit, &hurt) in Unit::all(alone.len()).zip(alone) {
            losses.add(hurt, [unit]);
        }
        losses.ranked()
    }

    pub(super) fn pairs(exposure: &Exposure, examples: usize) -> Self {
        let alone = exposure.hurt_alone();
        let joint = |base, [ours, theirs]: [u32; 2]| {
            let hurts = |replicas| i32::from(replicas > u32::from(exposure.spare(base)));
            hurts(ours + theirs) - hurts(ours) - hurts(theirs)
        };
        let mut losses = Losses::new(examples, exposure.bases());
        for (place, unit) in Unit::all(exposure.units).enumerate() {
            let others = Unit::all(exposure.units).zip(&alone).zip(exposure.shared(unit, joint));
            for ((other, &theirs), joint) in others.skip(place + 1) {
                let hurt = (alone[place] + theirs).checked_add_signed(joint);
                losses.add(hurt.expect("a number of bases is not negative"), [unit, other]);
            }
        }
        losses.ranked()
    }
}

/// Collects the worst and the best losses, and counts all. Losses that hurt equally many bases are
/// in the order of their units.
struct Losses<const UNITS: usize> {
    worst: BinaryHeap<(Reverse<u32>, [Unit; UNITS])>,
    best: BinaryHeap<(u32, [Unit; UNITS])>,
    /// The maximum number of losses in each of these.
    examples: usize,
    /// For each number of bases, how many losses hurt so many.
    counts: Vec<u64>,
}

impl<const UNITS: usize> Losses<UNITS> {
    /// No loss hurts more than `most` bases.
    fn new(examples: usize, most: usize) -> Self {
        let counts = vec![0; most + 1];
        Self { worst: BinaryHeap::new(), best: BinaryHeap::new(), examples, counts }
    }

    fn add(&mut self, hurt: u32, units: [Unit; UNITS]) {
        keep_smallest(&mut self.worst, (Reverse(hurt), units), self.examples);
        keep_smallest(&mut self.best, (hurt, units), self.examples);
        self.counts[hurt as usize] += 1;
    }

    fn ranked(self) -> Ranked {
        let worst = self.worst.into_sorted_vec().into_iter();
        let best = self.best.into_sorted_vec().into_iter();
        let distribution = (0..).zip(self.counts).filter(|&(_, losses)| losses > 0);
        let distribution: Vec<_> = distribution.collect();
        Ranked {
            worst: worst.map(|(Reverse(hurt), units)| (hurt, units.to_vec())).collect(),
            best: best.map(|(hurt, units)| (hurt, units.to_vec())).collect(),
            at_most: distribution.last().map_or(0, |&(hurt, _)| hurt),
            distribution,
        }
    }
}

/// Adds an item to a heap that keeps the `most` smallest items.
fn keep_smallest<T: Ord>(heap: &mut BinaryHeap<T>, item: T, most: usize) {
    if heap.len() < most {
        heap.push(item);
    } else if let Some(mut last) = heap.peek_mut()
        && item < *last
    {
        *last = item;
    }
}

/// A set of units, ascending, with 16 bits for each.
type Set = u128;

/// The maximum number of units in a set.
const MAX_UNITS: usize = 8;

/// The maximum number of sets that are counted.
const MAX_SETS: usize = 1 << 20;

/// The worst loss of `count` units, and the number of bases that it hurts. `None` if it can't be
/// found by counting, or if no loss hurts a base.
pub(super) fn worst_by_counting(exposure: &Exposure, count: usize) -> Option<(u32, Vec<Unit>)> {
    let needed = needed_by_all(exposure)?;
    if needed < 2 || count > MAX_UNITS || !(needed..=needed + 1).contains(&count) {
        return None;
    }
    let sets = sets(exposure, needed)?;
    let mut candidates = by_frequency(&sets);
    if count == needed {
        return candidates.next().map(|(hurt, set)| (hurt, unpack(set, count)));
    }
    let (mut worst, all) = ((0, Reverse(Set::MAX)), u32::try_from(count).expect("at most 8"));
    let mut extra = ExtraUnit::new(exposure);
    for (hurt, subset) in candidates {
        if hurt * all < worst.0 {
            break;
        }
        let subset = unpack(subset, needed);
        for (unit, &more) in Unit::all(exposure.units).zip(extra.hurt_after(&subset)) {
            if hurt + more >= worst.0 && !subset.contains(&unit) {
                let (before, after) =
                    subset.split_at(subset.partition_point(|&other| other < unit));
                let set = pack(before.iter().chain([&unit]).chain(after));
                worst = worst.max((hurt + more, Reverse(set)));
            }
        }
    }
    let (hurt, Reverse(set)) = worst;
    (hurt > 0).then(|| (hurt, unpack(set, count)))
}

/// The number `m` of its units that must be lost to hurt a base. `None` if this depends on the
/// base, or on which of its units are lost.
fn needed_by_all(exposure: &Exposure) -> Option<usize> {
    if exposure.bases() == 0 {
        return None;
    }
    let spare = exposure.spare(0);
    let is_alike = |base| {
        exposure.spare(base) == spare
            && exposure.units_of(base).iter().all(|holding| holding.replicas == 1)
    };
    (0..exposure.bases()).all(is_alike).then_some(usize::from(spare) + 1)
}

/// All sets of `size` units that share a base, ascending. A set occurs once for each such base.
/// `None` if there are too many.
fn sets(exposure: &Exposure, size: usize) -> Option<Vec<Set>> {
    let sets_of_base = |base| binomial(exposure.units_of(base).len(), size);
    let all = (0..exposure.bases()).map(sets_of_base).fold(0, usize::saturating_add);
    if all > MAX_SETS {
        return None;
    }
    let mut sets = Vec::with_capacity(all);
    for base in 0..exposure.bases() {
        for_each_set(exposure.units_of(base), size, 0, &mut |set| sets.push(set));
    }
    sets.sort_unstable();
    Some(sets)
}

/// The distinct sets with their numbers of bases, the highest number first. The caller needs only a
/// few, so a heap is faster than sorting.
fn by_frequency(sets: &[Set]) -> impl Iterator<Item = (u32, Set)> {
    let index = |place: usize| u32::try_from(place).expect("at most MAX_SETS");
    let mut start = 0;
    let runs = sets.chunk_by(|a, b| a == b).map(|run| {
        start += run.len();
        (index(run.len()), Reverse(index(start - run.len())))
    });
    let mut runs: BinaryHeap<_> = runs.collect();
    std::iter::from_fn(move || runs.pop())
        .map(|(count, Reverse(start))| (count, sets[start as usize]))
}

/// Counts the bases that one more unit hurts after some units are lost.
struct ExtraUnit<'a> {
    exposure: &'a Exposure,
    /// The number of lost units of each base. All are 0 between two calls.
    lost: Vec<u8>,
    /// By unit.
    hurt: Vec<u32>,
}

impl<'a> ExtraUnit<'a> {
    fn new(exposure: &'a Exposure) -> Self {
        Self { exposure, lost: vec![0; exposure.bases()], hurt: vec![0; exposure.units] }
    }

    /// For each unit, the number of further bases that it hurts after the loss of `subset`. The
    /// numbers for the units of `subset` are meaningless.
    fn hurt_after(&mut self, subset: &[Unit]) -> &[u32] {
        let Self { exposure, lost, hurt } = self;
        hurt.fill(0);
        let bases =
            || subset.iter().flat_map(|&unit| exposure.bases_of(unit)).map(|held| held.base());
        bases().for_each(|base| lost[base] += 1);
        for base in bases() {
            // A base is visited once for each lost unit, and counts once.
            if usize::from(std::mem::take(&mut lost[base])) + 1 == subset.len() {
                for holding in exposure.units_of(base) {
                    hurt[holding.unit.index()] += 1;
                }
            }
        }
        hurt
    }
}

/// Calls `visit` with each set of `size` of these units, appended to the units of `set`.
fn for_each_set(holdings: &[UnitReplicas], size: usize, set: Set, visit: &mut impl FnMut(Set)) {
    if size == 0 {
        return visit(set);
    }
    for (at, holding) in holdings.iter().enumerate().take((holdings.len() + 1).saturating_sub(size))
    {
        for_each_set(&holdings[at + 1..], size - 1, set << 16 | holding.unit.index() as Set, visit);
    }
}

fn binomial(all: usize, size: usize) -> usize {
    if size > all {
        return 0;
    }
    (1..=size)
        .try_fold(1_usize, |sets, at| Some(sets.checked_mul(all - size + at)? / at))
        .unwrap_or(usize::MAX)
}

fn pack<'a>(units: impl Iterator<Item = &'a Unit>) -> Set {
    units.fold(0, |set, unit| set << 16 | unit.index() as Set)
}

fn unpack(set: Set, count: usize) -> Vec<Unit> {
    let unit = |at: usize| Unit::new((set >> (16 * at)) as usize & usize::from(u16::MAX));
    (0..count).rev().map(unit).collect()
}
