//! Searches for the worst loss of three or more units, with branch and bound.
//!
//! Finding the worst `n` units is hard. If each base has a replica on two units and needs both, it
//! means finding the densest `n` vertices of a graph. So the search visits sets of units, and skips
//! those that can't be worse than the worst known set. It stops after a number of steps that is the
//! same on every machine. A bound on the sets that are left limits what it may have missed.
//!
//! # The bound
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
//!
//! If three units are left to choose, a tighter bound is tried before the first one is lost. It
//! uses the actual pairs of this unit in place of its peak. This is much faster than losing the
//! unit and restoring it.
//!
//! Gains are updated when units are lost and restored, in `O(bases of the unit * replicas)`. With
//! one unit to choose, they are exact.

use std::borrow::Cow;
use std::cmp::Reverse;

use super::counting::Ranked;
use super::exposure::Exposure;
use crate::util::Unit;

/// The default limit of the search. A step is a visit to a unit, or to one unit of a base.
pub(super) const DEFAULT_STEPS: u64 = 400_000_000;

/// Searches for the `count` units that hurt the most bases. There are at least so many units, and
/// `count` is not 1.
pub(super) fn worst(exposure: &Exposure, count: usize, steps: u64) -> Ranked {
    let Some(harmful) = harmful_loss(exposure, count) else {
        return Ranked { worst: vec![(0, Unit::all(count).collect())], ..Ranked::default() };
    };
    let mut search = Search::new(exposure, count, steps);
    search.choose(&Unit::all(exposure.units).collect::<Vec<_>>(), count);
    // The steps can run out before the search finds any harm.
    search.lost.clear();
    search.record(hurt_by(exposure, &harmful), &harmful);
    let Search { worst, unexplored, .. } = search;
    let at_most = worst.as_ref().map_or(0, |(hurt, _)| unexplored.max(*hurt));
    Ranked { worst: worst.into_iter().collect(), at_most, ..Ranked::default() }
}

/// Some `count` units whose loss hurts a base, if there are any. The bound can't decide this, but
/// each base can: its worst loss is that of the units with most of its replicas.
fn harmful_loss(exposure: &Exposure, count: usize) -> Option<Vec<Unit>> {
    let mut largest = Vec::new();
    (0..exposure.bases()).find(|&base| {
        exposure.units_of(base).clone_into(&mut largest);
        largest.sort_by_key(|it| Reverse(it.replicas));
        largest.truncate(count);
        largest.iter().map(|it| it.replicas).sum::<u16>() > exposure.spare(base)
    })?;
    let others = Unit::all(exposure.units).filter(|&unit| largest.iter().all(|it| it.unit != unit));
    Some(largest.iter().map(|it| it.unit).chain(others).take(count).collect())
}

/// The number of bases that the loss of some units hurts.
fn hurt_by(exposure: &Exposure, units: &[Unit]) -> u32 {
    let mut lost = vec![0; exposure.bases()];
    for held in units.iter().flat_map(|&unit| exposure.bases_of(unit)) {
        lost[held.base()] += held.replicas;
    }
    lost.iter().enumerate().map(|(base, &lost)| u32::from(lost > exposure.spare(base))).sum()
}

/// The effect of losing a unit after those that are lost already.
#[derive(Debug, Clone, Copy, Default)]
struct Gain {
    /// The exact number of bases that it hurts.
    bases: u32,
    /// Its weight in the bound.
    weight: u64,
}

struct Search<'a> {
    exposure: &'a Exposure,
    /// The lost units.
    lost: Vec<Unit>,
    /// The number of replicas that each base has lost with them.
    lost_replicas: Vec<u16>,
    hurt: u32,
    gains: Vec<Gain>,
    /// [`Pairs::peaks`] for each unit.
    peaks: Vec<Vec<u64>>,
    pairs: Pairs<'a>,
    worst: Option<(u32, Vec<Unit>)>,
    /// An upper bound on the bases hurt by any choice that was skipped when the steps ran out.
    unexplored: u32,
    steps: u64,
}

impl<'a> Search<'a> {
    fn new(exposure: &'a Exposure, count: usize, steps: u64) -> Self {
        let (alone, pairs) = (exposure.hurt_alone().into_iter(), Pairs::new(exposure));
        Self {
            exposure,
            lost: Vec::new(),
            lost_replicas: vec![0; exposure.bases()],
            hurt: 0,
            gains: alone.map(|bases| Gain { bases, weight: u64::from(bases) * ONE_BASE }).collect(),
            peaks: Unit::all(exposure.units).map(|unit| pairs.peaks(unit, count)).collect(),
            pairs,
            worst: None,
            unexplored: 0,
            steps,
        }
    }

    /// Tries all ways to lose `count` more of these units.
    fn choose(&mut self, units: &[Unit], count: usize) {
        self.steps = self.steps.saturating_sub(units.len() as u64);
        if count == 0 {
            return self.record(self.hurt, &[]);
        }
        let weight =
            |unit: Unit| self.gains[unit.index()].weight + self.peaks[unit.index()][count - 1];
        let mut units: Vec<_> = units.iter().map(|&unit| (Reverse(weight(unit)), unit)).collect();
        units.sort_unstable();
        let weight: Vec<_> = units.iter().map(|(Reverse(weight), _)| *weight).collect();
        let units: Vec<_> = units.into_iter().map(|(_, unit)| unit).collect();
        let hurt = self.hurt;
        for first in 0..=units.len() - count {
            let more = weight[first..][..count].iter().sum::<u64>() / ONE_BASE;
            let all = self.exposure.bases() as u64;
            let bound = (u64::from(hurt) + more).min(all);
            let bound = u32::try_from(bound).expect("at most 65,536 bases");
            // The units are sorted by weight, so later ones have no higher bound.
            if self.worst.as_ref().is_some_and(|(hurt, _)| bound <= *hurt) {
                break;
            }
            if self.steps == 0 && self.worst.is_some() {
                self.unexplored = self.unexplored.max(bound);
                break;
            }
            if count == 2 {
                self.choose_last(units[first], &units[first + 1..]);
                continue;
            }
            if count == 3 && self.can_skip(units[first], &units[first + 1..]) {
                continue;
            }
            self.lose(units[first]);
            self.choose(&units[first + 1..], count - 1);
            // If the steps have run out, the search ends, and the state need not be restored.
            if self.steps > 0 {
                self.restore_last();
            }
        }
    }

    /// Whether the tighter bound shows that the loss of `unit` and any two of `others` is no worse
    /// than the worst known loss.
    fn can_skip(&mut self, unit: Unit, others: &[Unit]) -> bool {
        let Some((worst, _)) = self.worst else { return false };
        let halves = self.pairs.halves(unit);
        let weight = |it: &Unit| {
            self.gains[it.index()].weight + 2 * halves[it.index()] + self.peaks[it.index()][1]
        };
        let highest =
            |(first, second): (u64, u64), it: u64| (first.max(it), second.max(first.min(it)));
        let (first, second) = others.iter().map(weight).fold((0, 0), highest);
        let more = (self.gains[unit.index()].weight + first + second) / ONE_BASE;
        let can_skip = u64::from(self.hurt) + more <= u64::from(worst);
        // If the unit isn't skipped, it is lost next, and the steps are counted there.
        if can_skip {
            let steps = self.exposure.bases_of(unit).len() + others.len();
            self.steps = self.steps.saturating_sub(steps as u64);
        }
        can_skip
    }

    /// Tries the loss of `unit` together with each one of `others`. This is exact, and works on a
    /// copy of the gains.
    fn choose_last(&mut self, unit: Unit, others: &[Unit]) {
        let mut gains: Vec<_> = self.gains.iter().map(|gain| gain.bases).collect();
        let mut steps = others.len();
        for held in self.exposure.bases_of(unit) {
            let holdings = self.exposure.units_of(held.base());
            // This counts as many steps as losing and restoring the unit.
            steps += 2 * holdings.len();
            let left =
                self.exposure.spare(held.base()).checked_sub(self.lost_replicas[held.base()]);
            let Some(before) = left else { continue };
            // If `unit` hurts the base, the last unit can't hurt it again.
            let after = before.checked_sub(held.replicas).unwrap_or(u16::MAX);
            for holding in holdings {
                let gain = &mut gains[holding.unit.index()];
                *gain = *gain + u32::from(holding.replicas > after)
                    - u32::from(holding.replicas > before);
            }
        }
        self.steps = self.steps.saturating_sub(steps as u64);
        if let Some((gain, Reverse(last))) =
            others.iter().map(|&it| (gains[it.index()], Reverse(it))).max()
        {
            self.record(self.hurt + self.gains[unit.index()].bases + gain, &[unit, last]);
        }
    }

    /// Records the loss of the lost units and of `last`, if it is the worst so far.
    fn record(&mut self, hurt: u32, last: &[Unit]) {
        if self.worst.as_ref().is_none_or(|(worst, _)| hurt > *worst) {
            let mut units: Vec<_> = [&self.lost, last].concat();
            units.sort_unstable();
            self.worst = Some((hurt, units));
        }
    }

    fn lose(&mut self, unit: Unit) {
        self.lost.push(unit);
        for held in self.exposure.bases_of(unit) {
            self.set_lost(held.base(), self.lost_replicas[held.base()] + held.replicas);
        }
    }

    fn restore_last(&mut self) {
        let unit = self.lost.pop().expect("a unit is lost before it is restored");
        for held in self.exposure.bases_of(unit) {
            self.set_lost(held.base(), self.lost_replicas[held.base()] - held.replicas);
        }
    }

    /// Sets the number of lost replicas of a base, and updates the gains of the units that hold it.
    fn set_lost(&mut self, base: usize, lost: u16) {
        let before = std::mem::replace(&mut self.lost_replicas[base], lost);
        let (spare, holdings) = (self.exposure.spare(base), self.exposure.units_of(base));
        self.steps = self.steps.saturating_sub(holdings.len() as u64);
        self.hurt += u32::from(lost > spare);
        self.hurt -= u32::from(before > spare);
        let gains = |replicas| (gain_of(replicas, before, spare), gain_of(replicas, lost, spare));
        let usual = gains(1);
        for holding in holdings {
            let gain = &mut self.gains[holding.unit.index()];
            let (old, new) = if holding.replicas == 1 { usual } else { gains(holding.replicas) };
            gain.bases = gain.bases + new.bases - old.bases;
            gain.weight = gain.weight + new.weight - old.weight;
        }
    }
}

/// The effect of losing more replicas of a base that has lost `lost` already.
fn gain_of(replicas: u16, lost: u16, spare: u16) -> Gain {
    let Some(left) = spare.checked_sub(lost) else { return Gain::default() };
    let bases = u32::from(replicas > left);
    let weight = match (bases, lost) {
        (1, _) => ONE_BASE,
        (_, 0) => 0,
        _ => (u64::from(replicas) * ONE_BASE).div_ceil(u64::from(left) + 1),
    };
    Gain { bases, weight }
}

/// The weight of one base in the bound. All numbers up to 16 divide it, so weights are rarely
/// rounded. They are always rounded up.
const ONE_BASE: u64 = 2 * 720_720;

/// The weights of the pairs of units in the bound.
struct Pairs<'a> {
    exposure: &'a Exposure,
    /// The result of [`weight_in_larger_sets`] for each base.
    larger_sets: Vec<u64>,
    /// [`Pairs::halves`] for each unit. Empty if this would take more than 16 bytes for each base.
    stored: Vec<Vec<u64>>,
}

impl<'a> Pairs<'a> {
    fn new(exposure: &'a Exposure) -> Self {
        let mut replicas = Vec::new();
        let bases = 0..exposure.bases();
        let larger_sets =
            bases.map(|base| weight_in_larger_sets(exposure, base, &mut replicas)).collect();
        let mut pairs = Self { exposure, larger_sets, stored: Vec::new() };
        if exposure.units.saturating_mul(exposure.units) <= 2 * exposure.bases() {
            pairs.stored =
                Unit::all(exposure.units).map(|unit| pairs.compute_halves(unit)).collect();
        }
        pairs
    }

    /// For each other unit, half the weight of its pair with this one.
    fn halves(&self, unit: Unit) -> Cow<'_, [u64]> {
        self.stored.get(unit.index()).map_or_else(|| self.compute_halves(unit).into(), Cow::from)
    }

    fn compute_halves(&self, unit: Unit) -> Vec<u64> {
        self.exposure.shared(unit, |base, [ours, theirs]| {
            match u32::from(self.exposure.spare(base)) {
                spare if ours > spare || theirs > spare => 0,
                spare if ours + theirs > spare => ONE_BASE / 2,
                _ => self.larger_sets[base],
            }
        })
    }

    /// For each `n` below `count`, half the total weight of the `n` heaviest pairs of a unit.
    fn peaks(&self, unit: Unit, count: usize) -> Vec<u64> {
        let mut highest = self.halves(unit).into_owned();
        highest.sort_unstable_by_key(|&weight| Reverse(weight));
        highest.resize(count.saturating_sub(1), 0);
        let mut sum = 0;
        let sums = highest.into_iter().map(|weight| {
            sum += weight;
            sum
        });
        std::iter::once(0).chain(sums).collect()
    }
}

/// Half the weight that a pair gets from a base if it takes three or more units to hurt this base.
/// `replicas` is a buffer.
fn weight_in_larger_sets(exposure: &Exposure, base: usize, replicas: &mut Vec<usize>) -> u64 {
    let spare = usize::from(exposure.spare(base));
    replicas.clear();
    replicas.extend(exposure.units_of(base).iter().map(|holding| usize::from(holding.replicas)));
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
    (ONE_BASE / 2).div_ceil(units * (units - 1) / 2)
}
