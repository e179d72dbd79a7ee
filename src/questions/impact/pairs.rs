//! What pairs of units pay in the bound of the [`search`](super::search).

use std::borrow::Cow;
use std::cmp::Reverse;

use super::exposure::Exposure;
use crate::util::Unit;

/// What is paid for one base, as an integer. All numbers up to 16 divide it, so there is little
/// rounding, which is always upwards.
pub(super) const HURT: u64 = 2 * 720_720;

/// What pairs of units pay in the bound.
pub(super) struct Pairs<'a> {
    exposure: &'a Exposure,
    /// The result of [`of_larger_sets`] for each base.
    of_larger: Vec<u64>,
    /// The halves of each unit. Empty if they would take more memory than 16 bytes for each base.
    stored: Vec<Vec<u64>>,
}

impl<'a> Pairs<'a> {
    pub(super) fn new(exposure: &'a Exposure) -> Self {
        let mut replicas = Vec::new();
        let bases = 0..exposure.bases();
        let of_larger = bases.map(|base| of_larger_sets(exposure, base, &mut replicas)).collect();
        let mut pairs = Self { exposure, of_larger, stored: Vec::new() };
        if exposure.units.saturating_mul(exposure.units) <= 2 * exposure.bases() {
            pairs.stored = Unit::all(exposure.units).map(|unit| pairs.add_up(unit)).collect();
        }
        pairs
    }

    /// For each other unit, half of what its pair with this one pays.
    pub(super) fn halves(&self, unit: Unit) -> Cow<'_, [u64]> {
        self.stored.get(unit.index()).map_or_else(|| self.add_up(unit).into(), Cow::from)
    }

    fn add_up(&self, unit: Unit) -> Vec<u64> {
        self.exposure.shared(unit, |base, [ours, theirs]| {
            match u32::from(self.exposure.spare(base)) {
                spare if ours > spare || theirs > spare => 0,
                spare if ours + theirs > spare => HURT / 2,
                _ => self.of_larger[base],
            }
        })
    }

    /// Half of what the 0, 1, up to `count - 1` highest pairs of a unit pay in total.
    pub(super) fn peaks(&self, unit: Unit, count: usize) -> Vec<u64> {
        let mut highest = self.halves(unit).into_owned();
        highest.sort_unstable_by_key(|&pays| Reverse(pays));
        highest.resize(count.saturating_sub(1), 0);
        let mut sum = 0;
        let sums = highest.into_iter().map(|pays| {
            sum += pays;
            sum
        });
        std::iter::once(0).chain(sums).collect()
    }
}

/// Half of what a pair pays for a base that only three or more units hurt. `replicas` is a buffer.
fn of_larger_sets(exposure: &Exposure, base: usize, replicas: &mut Vec<usize>) -> u64 {
    let spare = usize::from(exposure.spare(base));
    replicas.clear();
    replicas.extend(exposure.parts(base).iter().map(|part| usize::from(part.replicas)));
    if replicas.iter().sum::<usize>() <= spare {
        return 0;
    }
    replicas.sort_unstable_by_key(|&replicas| Reverse(replicas));
    let mut lost = 0;
    let least = replicas.iter().take_while(|&&replicas| {
        lost += replicas;
        lost <= spare
    });
    let units = (least.count() as u64 + 1).max(3);
    (HURT / 2).div_ceil(units * (units - 1) / 2)
}
