//! The bound of the [search](super::search): how many bases some further units can hurt at most.
//!
//! Let `S` be the units that are already lost, and `T` the `j` units that are still to choose. Each
//! base gives *weights* to units and to pairs of units. If `T` hurts a base that `S` didn't hurt,
//! the weights that this base gives to the units and pairs of `T` add up to at least 1:
//!
//! - Suppose that the base has a replica in `S`, and can spare `r` more. It is hurt if `T` has more
//!   than `r` of its replicas. A unit with `n` replicas gets `min(n, r + 1) / (r + 1)`.
//! - Suppose that the base has no replica in `S`. A unit that hurts it alone gets 1. A pair that
//!   hurts it gets 1, unless one of its units does so alone. Otherwise, it takes at least `m >= 3`
//!   units. These form `m * (m - 1) / 2` pairs, and each pair gets 1 divided by this number.
//!
//! So `T` hurts at most as many bases as the total weight of its units (their *gains*) and of its
//! pairs. Half the weight of a pair is counted for each of its units. A unit of `T` is in `j - 1`
//! pairs, so its halves add up to at most those of its `j - 1` heaviest pairs with any units (its
//! *peak*). Gain plus peak is one number for each unit, and the sum of the `j` highest numbers is a
//! bound for all choices of `T`. With three replicas on different units, the bound is exact, unless
//! a base is on three of the units, or the heaviest pairs have units outside of `T`.

use std::borrow::Cow;

use super::exposure::{Exposure, SharedBase};
use crate::util::index::Unit;

/// The weight of one base in the bound. All numbers up to 16 divide it, so weights are rarely
/// rounded. They are always rounded up.
pub(super) const ONE_BASE: u64 = 2 * 720_720;

/// The effect of losing a unit after those that are lost already.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Gain {
    /// The exact number of bases that it hurts.
    pub(super) bases: u32,
    /// Its weight in the bound.
    pub(super) weight: u64,
}

impl Gain {
    /// The gain of a unit that hurts this number of bases, while no other unit is lost.
    pub(super) fn of_first_unit(bases: u32) -> Self {
        Self { bases, weight: u64::from(bases) * ONE_BASE }
    }

    /// The part of one base in the gain of a unit that holds `replicas` of it. The base has already
    /// lost `lost` replicas, and could spare `spare` before that.
    #[inline]
    pub(super) fn from_base(replicas: u16, lost: u16, spare: u16) -> Self {
        // A base that is hurt already can't be hurt again.
        let Some(spare_left) = spare.checked_sub(lost) else { return Self::default() };
        if replicas > spare_left {
            return Self { bases: 1, weight: ONE_BASE };
        }
        // An intact base gives its weight to pairs instead.
        if lost == 0 {
            return Self::default();
        }
        let replicas_to_hurt = u64::from(spare_left) + 1;
        Self { bases: 0, weight: (u64::from(replicas) * ONE_BASE).div_ceil(replicas_to_hurt) }
    }
}

/// The weights of the pairs of units in the bound.
pub(super) struct Pairs<'a> {
    exposure: &'a Exposure,
    /// The result of [`half_in_larger_sets`] for each base.
    larger_sets: Vec<u64>,
    /// [`Pairs::halves`] for each unit. Empty if this would take more than 16 bytes for each base.
    stored: Vec<Vec<u64>>,
}

impl<'a> Pairs<'a> {
    pub(super) fn new(exposure: &'a Exposure) -> Self {
        let mut buffer = Vec::new();
        let larger_sets = (0..exposure.bases())
            .map(|base| half_in_larger_sets(exposure, base, &mut buffer))
            .collect();
        let mut pairs = Self { exposure, larger_sets, stored: Vec::new() };

        let table_size = exposure.units.saturating_mul(exposure.units);
        if table_size <= 2 * exposure.bases() {
            pairs.stored =
                Unit::all(exposure.units).map(|unit| pairs.compute_halves(unit)).collect();
        }
        pairs
    }

    /// For each other unit, half the weight of its pair with this one.
    pub(super) fn halves(&self, unit: Unit) -> Cow<'_, [u64]> {
        match self.stored.get(unit.index()) {
            Some(halves) => Cow::Borrowed(halves),
            None => Cow::Owned(self.compute_halves(unit)),
        }
    }

    fn compute_halves(&self, unit: Unit) -> Vec<u64> {
        self.exposure.sum_over_shared(unit, |SharedBase { base, ours, theirs }| {
            let spare = u32::from(self.exposure.spare(base));
            if ours > spare || theirs > spare {
                // A unit that hurts the base alone has its whole weight as a gain.
                0
            } else if ours + theirs > spare {
                ONE_BASE / 2
            } else {
                self.larger_sets[base]
            }
        })
    }

    /// For each `n` below `count`, half the total weight of the `n` heaviest pairs of a unit.
    pub(super) fn peaks(&self, unit: Unit, count: usize) -> Vec<u64> {
        let mut heaviest = self.halves(unit).into_owned();
        heaviest.sort_unstable();
        heaviest.reverse();
        heaviest.resize(count.saturating_sub(1), 0);

        let mut peaks = Vec::with_capacity(count);
        let mut sum = 0;
        peaks.push(sum);
        for half in heaviest {
            sum += half;
            peaks.push(sum);
        }
        peaks
    }
}

/// Half the weight that a pair gets from a base if it takes three or more units to hurt this base.
/// `replicas` is a buffer.
fn half_in_larger_sets(exposure: &Exposure, base: usize, replicas: &mut Vec<usize>) -> u64 {
    let spare = usize::from(exposure.spare(base));
    replicas.clear();
    replicas.extend(exposure.units_of(base).iter().map(|holding| usize::from(holding.replicas)));
    // The base survives the loss of all its units.
    if replicas.iter().sum::<usize>() <= spare {
        return 0;
    }

    // The smallest set that hurts the base has the units with the most replicas.
    replicas.sort_unstable();
    replicas.reverse();
    let mut lost = 0;
    let mut smallest_set: u64 = 0;
    for &in_unit in replicas.iter() {
        lost += in_unit;
        smallest_set += 1;
        if lost > spare {
            break;
        }
    }

    // Single units and pairs that hurt the base have their own weights.
    let units = smallest_set.max(3);
    let pairs = units * (units - 1) / 2;
    (ONE_BASE / 2).div_ceil(pairs)
}
