//! Finds the worst loss of three or more units by counting, if all bases are alike.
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
use super::ranking::UnitsLost;
use crate::util::index::Unit;

/// The maximum number of units in a [`Set`].
const MAX_UNITS: usize = 8;

/// The maximum number of sets that are counted.
const MAX_SETS: usize = 1 << 20;

/// The worst loss of `count` units. `None` if it can't be found by counting, or if no loss hurts a
/// base.
pub(super) fn worst_by_counting(exposure: &Exposure, count: usize) -> Option<UnitsLost> {
    let needed = needed_by_all(exposure)?;
    let is_countable = needed >= 2 && (needed..=needed + 1).contains(&count);
    if !is_countable || count > MAX_UNITS {
        return None;
    }

    let sets = sets_of_all_bases(exposure, needed)?;
    let mut losses = by_frequency(&sets);
    let worst = if count == needed {
        losses.next()?
    } else {
        worst_with_extra_unit(exposure, losses, needed)?
    };
    let Reverse(set) = worst.set;
    Some(UnitsLost { units: unpack(set, count), hurt: worst.hurt })
}

/// The loss of a set of units. The greatest one is the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SetLost {
    /// The number of bases that it hurts.
    hurt: u32,
    /// Among equal losses, the one with the lowest units wins.
    set: Reverse<Set>,
}

/// The worst loss of `size + 1` units, if any hurts a base. `losses` are those of `size` units, the
/// worst first.
fn worst_with_extra_unit(
    exposure: &Exposure,
    losses: impl Iterator<Item = SetLost>,
    size: usize,
) -> Option<SetLost> {
    let subsets_per_set = u32::try_from(size + 1).expect("at most 8");
    let mut extra_unit = ExtraUnit::new(exposure);
    let mut worst = SetLost { hurt: 0, set: Reverse(Set::MAX) };
    for SetLost { hurt: hurt_by_subset, set: Reverse(subset) } in losses {
        // A set that is still untried has no subset that is worse than this one.
        if hurt_by_subset * subsets_per_set < worst.hurt {
            break;
        }
        let subset = unpack(subset, size);
        let hurt_after = extra_unit.hurt_after(&subset);
        for (unit, &hurt_by_unit) in Unit::all(exposure.units).zip(hurt_after) {
            let hurt = hurt_by_subset + hurt_by_unit;
            if hurt >= worst.hurt && !subset.contains(&unit) {
                let set = Reverse(pack_with(&subset, unit));
                worst = worst.max(SetLost { hurt, set });
            }
        }
    }
    (worst.hurt > 0).then_some(worst)
}

/// The number `m` of its units that must be lost to hurt a base. `None` if this depends on the
/// base, or on which of its units are lost.
fn needed_by_all(exposure: &Exposure) -> Option<usize> {
    if exposure.bases() == 0 {
        return None;
    }
    let spare = exposure.spare(0);
    for base in 0..exposure.bases() {
        let is_alike = exposure.spare(base) == spare
            && exposure.units_of(base).iter().all(|holding| holding.replicas == 1);
        if !is_alike {
            return None;
        }
    }
    Some(usize::from(spare) + 1)
}

/// All sets of `size` units that share a base, ascending. A set occurs once for each such base.
/// `None` if there are too many.
fn sets_of_all_bases(exposure: &Exposure, size: usize) -> Option<Vec<Set>> {
    let mut total: usize = 0;
    for base in 0..exposure.bases() {
        total = total.saturating_add(binomial(exposure.units_of(base).len(), size));
    }
    if total > MAX_SETS {
        return None;
    }

    let mut sets = Vec::with_capacity(total);
    for base in 0..exposure.bases() {
        add_sets(exposure.units_of(base), size, EMPTY_SET, &mut sets);
    }
    sets.sort_unstable();
    Some(sets)
}

/// Extends `set` by `size` of these units in each possible way, and adds the results to `sets`.
fn add_sets(holdings: &[UnitReplicas], size: usize, set: Set, sets: &mut Vec<Set>) {
    if size == 0 {
        sets.push(set);
        return;
    }
    // A later unit would leave too few units after it to complete the set.
    let candidates = (holdings.len() + 1).saturating_sub(size);
    for (index, holding) in holdings.iter().enumerate().take(candidates) {
        add_sets(&holdings[index + 1..], size - 1, append(set, holding.unit), sets);
    }
}

/// The number of ways to choose `size` of `total` items, or `usize::MAX` after an overflow.
fn binomial(total: usize, size: usize) -> usize {
    if size > total {
        return 0;
    }
    let mut ways: usize = 1;
    for chosen in 1..=size {
        let Some(product) = ways.checked_mul(total - size + chosen) else { return usize::MAX };
        ways = product / chosen;
    }
    ways
}

/// Equal sets in a sorted list. It takes a quarter of the memory of a [`SetLost`], and has the same
/// order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Run {
    length: u32,
    start: Reverse<u32>,
}

/// The losses of the distinct sets of a sorted list, the worst first. A set hurts one base each
/// time that it occurs.
fn by_frequency(sets: &[Set]) -> impl Iterator<Item = SetLost> {
    let mut runs = Vec::new();
    let mut start = 0;
    for equal_sets in sets.chunk_by(|left, right| left == right) {
        let length = u32::try_from(equal_sets.len()).expect("at most MAX_SETS");
        runs.push(Run { length, start: Reverse(start) });
        start += length;
    }

    // The caller needs only a few, so a heap is faster than sorting.
    let mut runs = BinaryHeap::from(runs);
    std::iter::from_fn(move || {
        let Run { length, start: Reverse(start) } = runs.pop()?;
        Some(SetLost { hurt: length, set: Reverse(sets[start as usize]) })
    })
}

/// Counts the bases that one more unit hurts after some units are lost.
struct ExtraUnit<'a> {
    exposure: &'a Exposure,
    /// The number of lost units of each base. All are 0 between two calls.
    lost: Vec<u8>,
    /// The result of the last call, by unit.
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
        for &unit in subset {
            for held in exposure.bases_of(unit) {
                lost[held.base()] += 1;
            }
        }

        hurt.fill(0);
        for &unit in subset {
            for held in exposure.bases_of(unit) {
                // A base is visited once for each lost unit. The reset makes it count only once.
                let lost_units = usize::from(std::mem::take(&mut lost[held.base()]));
                let is_one_unit_from_harm = lost_units + 1 == subset.len();
                if is_one_unit_from_harm {
                    for holding in exposure.units_of(held.base()) {
                        hurt[holding.unit.index()] += 1;
                    }
                }
            }
        }
        hurt
    }
}

/// A set of units, ascending from the highest bits to the lowest. So sets of equal size compare as
/// their lists of units do.
type Set = u128;

const EMPTY_SET: Set = 0;

/// The number of bits of each unit in a [`Set`].
const UNIT_BITS: usize = 16;

/// The set with one more unit, which must be its highest.
const fn append(set: Set, unit: Unit) -> Set {
    (set << UNIT_BITS) | unit.index() as Set
}

/// The set of some ascending units, and of one other unit.
fn pack_with(units: &[Unit], extra: Unit) -> Set {
    let (lower, higher) = units.split_at(units.partition_point(|&unit| unit < extra));
    let set = lower.iter().copied().fold(EMPTY_SET, append);
    let set = append(set, extra);
    higher.iter().copied().fold(set, append)
}

/// The units of a set of this size, ascending.
fn unpack(set: Set, size: usize) -> Vec<Unit> {
    let unit_at = |position: usize| {
        let bits = (set >> (UNIT_BITS * position)) as usize;
        Unit::new(bits & usize::from(u16::MAX))
    };
    (0..size).rev().map(unit_at).collect()
}
