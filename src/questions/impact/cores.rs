//! Finds the worst loss of `n` units by counting, for one case: each base is hurt by any `m` of its
//! own units and by no fewer, `m` is at least 2, and `n` is `m` or `m + 1`.
//!
//! This is the case if all bases are well spread and have equally many replicas up. With three
//! replicas on three hosts, `m` is 3 for dead bases, and 2 for bases without a quorum. Other cases
//! need the [`search`](super::search). It would take far longer here: hardly any set of units hurts
//! a base, so its bounds exclude little.
//!
//! Let `c(T)` be the number of bases that have all the units of `T`. A set `T` of `m` units hurts
//! `c(T)` bases. One more unit hurts the bases that have it and all but one of the units of `T`.
//!
//! If a set `S` of `m + 1` units hurts a base, the base has all units of a `T` within `S`. There are
//! `m + 1` of these `T`, so one of them has `c(T) >= hurt(S) / (m + 1)`. So the sets of `m` units are
//! tried in descending order of `c(T)`, each with every other unit. The search ends when no further
//! set can exceed the worst loss so far.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::exposure::{Exposure, Part};
use crate::util::Unit;

/// A set of units, ascending, with 16 bits for each.
type Set = u128;

/// The maximum number of units in a set.
const WIDEST: usize = 8;

/// The maximum number of sets that are counted.
const MOST_SETS: usize = 1 << 20;

/// The worst loss of `count` units, and the number of bases that it hurts. `None` if it can't be
/// found by counting, or if no loss hurts a base.
pub(super) fn worst(exposure: &Exposure, count: usize) -> Option<(u32, Vec<Unit>)> {
    let needed = needed_by_all(exposure)?;
    if needed < 2 || count > WIDEST || !(needed..=needed + 1).contains(&count) {
        return None;
    }
    let sets = sets(exposure, needed)?;
    let mut cores = by_hurt(&sets);
    if count == needed {
        return cores.next().map(|(hurt, set)| (hurt, units(set, count)));
    }
    let (mut worst, all) = ((0, Reverse(Set::MAX)), u32::try_from(count).expect("at most 8"));
    let mut more = More::new(exposure);
    for (hurt, core) in cores {
        if hurt * all < worst.0 {
            break;
        }
        let core = units(core, needed);
        for (unit, &more) in Unit::all(exposure.units).zip(more.after(&core)) {
            if hurt + more >= worst.0 && !core.contains(&unit) {
                let (before, after) = core.split_at(core.partition_point(|&other| other < unit));
                let set = set_of(before.iter().chain([&unit]).chain(after));
                worst = worst.max((hurt + more, Reverse(set)));
            }
        }
    }
    let (hurt, Reverse(set)) = worst;
    (hurt > 0).then(|| (hurt, units(set, count)))
}

/// The number `m` of units whose loss hurts a base. `None` if it is not the same for all bases and
/// all choices of their units.
fn needed_by_all(exposure: &Exposure) -> Option<usize> {
    if exposure.bases() == 0 {
        return None;
    }
    let spare = exposure.spare(0);
    let is_alike = |base| {
        exposure.spare(base) == spare && exposure.parts(base).iter().all(|part| part.replicas == 1)
    };
    (0..exposure.bases()).all(is_alike).then_some(usize::from(spare) + 1)
}

/// The sets of `size` units that bases have, ascending. A set is repeated for every base that has
/// it. `None` if there are too many.
fn sets(exposure: &Exposure, size: usize) -> Option<Vec<Set>> {
    let of_base = |base| binomial(exposure.parts(base).len(), size);
    let all = (0..exposure.bases()).map(of_base).fold(0, usize::saturating_add);
    if all > MOST_SETS {
        return None;
    }
    let mut sets = Vec::with_capacity(all);
    for base in 0..exposure.bases() {
        for_each_set(exposure.parts(base), size, 0, &mut |set| sets.push(set));
    }
    sets.sort_unstable();
    Some(sets)
}

/// The distinct sets, each with the number of bases that have it, in descending order of these
/// numbers. Few of them are used, so they are not sorted in advance.
fn by_hurt(sets: &[Set]) -> impl Iterator<Item = (u32, Set)> {
    let index = |place: usize| u32::try_from(place).expect("at most MOST_SETS");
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
struct More<'a> {
    exposure: &'a Exposure,
    /// The number of lost units of each base. All are 0 between two calls.
    lost: Vec<u8>,
    /// By unit.
    hurt: Vec<u32>,
}

impl<'a> More<'a> {
    fn new(exposure: &'a Exposure) -> Self {
        Self { exposure, lost: vec![0; exposure.bases()], hurt: vec![0; exposure.units] }
    }

    /// Returns the number for each unit after the loss of `core`. Those for units of `core` have no
    /// meaning.
    fn after(&mut self, core: &[Unit]) -> &[u32] {
        let Self { exposure, lost, hurt } = self;
        hurt.fill(0);
        let bases = || core.iter().flat_map(|&unit| exposure.held(unit)).map(|held| held.base());
        bases().for_each(|base| lost[base] += 1);
        for base in bases() {
            // A base is visited once for each lost unit, and counts once.
            if usize::from(std::mem::take(&mut lost[base])) + 1 == core.len() {
                for part in exposure.parts(base) {
                    hurt[part.unit.index()] += 1;
                }
            }
        }
        hurt
    }
}

/// Passes to `show` every set of `size` of these units, each appended to the units of `set`.
fn for_each_set(parts: &[Part], size: usize, set: Set, show: &mut impl FnMut(Set)) {
    if size == 0 {
        return show(set);
    }
    for (at, part) in parts.iter().enumerate().take((parts.len() + 1).saturating_sub(size)) {
        for_each_set(&parts[at + 1..], size - 1, set << 16 | part.unit.index() as Set, show);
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

fn set_of<'a>(units: impl Iterator<Item = &'a Unit>) -> Set {
    units.fold(0, |set, unit| set << 16 | unit.index() as Set)
}

fn units(set: Set, count: usize) -> Vec<Unit> {
    let unit = |at: usize| Unit::new((set >> (16 * at)) as usize & usize::from(u16::MAX));
    (0..count).rev().map(unit).collect()
}
