//! Searches for the worst loss of three or more units, with branch and bound.
//!
//! Finding the worst `n` units is hard. If each base has a replica on two units and needs both, it
//! means finding the densest `n` vertices of a graph. So the search visits sets of units, and skips
//! those that can't be worse than the worst known set. It stops after a number of steps that is the
//! same on every machine. The [bound](super::bound) on the sets that are left limits what it may
//! have missed.
//!
//! If three units are left to choose, a tighter bound is tried before the first one is lost. It
//! uses the actual pairs of this unit in place of its peak. This is much faster than losing the
//! unit and restoring it.
//!
//! Gains are updated when units are lost and restored, in `O(bases of the unit * replicas)`. With
//! one unit to choose, they are exact.

use std::cmp::Reverse;

use super::bound::{Gain, ONE_BASE, Pairs};
use super::exposure::{Exposure, UnitReplicas};
use super::ranking::{Ranking, UnitsLost};
use crate::util::index::Unit;

/// The default limit of the search. A step is a visit to a unit, or to one unit of a base.
pub(super) const DEFAULT_STEPS: u64 = 400_000_000;

/// Searches for the `count` units that hurt the most bases. There are at least so many units, and
/// `count` is not 1.
pub(super) fn worst(exposure: &Exposure, count: usize, max_steps: u64) -> Ranking {
    let Some(harmful) = harmful_loss(exposure, count) else {
        return Ranking::of_worst(UnitsLost { units: Unit::all(count).collect(), hurt: 0 });
    };

    let units: Vec<_> = Unit::all(exposure.units).collect();
    let mut search = Search::new(exposure, count, max_steps);
    search.choose(&units, count);

    // The steps can run out before the search finds any harm, and while units are still lost.
    search.lost.clear();
    search.record(hurt_by(exposure, &harmful), &harmful);

    let worst = search.worst.expect("a loss has just been recorded");
    let at_most = search.unexplored.max(worst.hurt);
    Ranking { worst: vec![worst], at_most, ..Ranking::default() }
}

/// Some `count` units whose loss hurts a base, if there are any. The bound can't decide this, but
/// each base can: its worst loss is that of the units with most of its replicas.
fn harmful_loss(exposure: &Exposure, count: usize) -> Option<Vec<Unit>> {
    let mut largest = Vec::new();
    for base in 0..exposure.bases() {
        exposure.units_of(base).clone_into(&mut largest);
        largest.sort_by_key(|holding| Reverse(holding.replicas));
        largest.truncate(count);
        let lost: u16 = largest.iter().map(|holding| holding.replicas).sum();
        if lost > exposure.spare(base) {
            return Some(filled_up(exposure, &largest, count));
        }
    }
    None
}

/// The units of `holdings`, and the lowest other units, `count` in all.
fn filled_up(exposure: &Exposure, holdings: &[UnitReplicas], count: usize) -> Vec<Unit> {
    let units = holdings.iter().map(|holding| holding.unit);
    let is_other = |unit: &Unit| holdings.iter().all(|holding| holding.unit != *unit);
    let others = Unit::all(exposure.units).filter(is_other);
    units.chain(others).take(count).collect()
}

/// The number of bases that the loss of some units hurts.
fn hurt_by(exposure: &Exposure, units: &[Unit]) -> u32 {
    let mut lost_replicas = vec![0; exposure.bases()];
    for &unit in units {
        for held in exposure.bases_of(unit) {
            lost_replicas[held.base()] += held.replicas;
        }
    }

    let mut hurt = 0;
    for (base, &lost) in lost_replicas.iter().enumerate() {
        if lost > exposure.spare(base) {
            hurt += 1;
        }
    }
    hurt
}

/// A unit that can be lost next. The lowest candidate is tried first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// Its gain plus its peak. Heavy units lead to bad losses early, and these exclude the most.
    weight: Reverse<u64>,
    unit: Unit,
}

/// The last unit of a loss. The greatest one makes the worst loss.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct LastUnit {
    /// The number of further bases that it hurts.
    hurt: u32,
    /// Among equal losses, the lowest unit wins.
    unit: Reverse<Unit>,
}

/// The state of the search. Its loops over the units of a base are the hottest code of this module,
/// so they add booleans instead of branching.
struct Search<'a> {
    exposure: &'a Exposure,
    /// The lost units.
    lost: Vec<Unit>,
    /// The number of replicas that each base has lost with them.
    lost_replicas: Vec<u16>,
    /// The number of bases that they hurt.
    hurt: u32,
    /// By unit.
    gains: Vec<Gain>,
    /// [`Pairs::peaks`] for each unit.
    peaks: Vec<Vec<u64>>,
    pairs: Pairs<'a>,
    /// The worst loss so far.
    worst: Option<UnitsLost>,
    /// An upper bound on the bases hurt by any choice that was skipped when the steps ran out.
    unexplored: u32,
    steps_left: u64,
}

impl<'a> Search<'a> {
    fn new(exposure: &'a Exposure, count: usize, max_steps: u64) -> Self {
        let pairs = Pairs::new(exposure);
        Self {
            exposure,
            lost: Vec::new(),
            lost_replicas: vec![0; exposure.bases()],
            hurt: 0,
            gains: exposure.hurt_alone().into_iter().map(Gain::of_first_unit).collect(),
            peaks: Unit::all(exposure.units).map(|unit| pairs.peaks(unit, count)).collect(),
            pairs,
            worst: None,
            unexplored: 0,
            steps_left: max_steps,
        }
    }

    /// Tries all ways to lose `count` more of these units.
    fn choose(&mut self, units: &[Unit], count: usize) {
        self.spend_steps(units.len());
        if count == 0 {
            self.record(self.hurt, &[]);
            return;
        }

        let candidates = self.heaviest_first(units, count);
        let weights: Vec<_> = candidates.iter().map(|candidate| candidate.weight.0).collect();
        let units: Vec<_> = candidates.into_iter().map(|candidate| candidate.unit).collect();
        // When the steps run out, `self.hurt` keeps the harm of units that are not restored.
        let hurt_before = self.hurt;

        for first in 0..=units.len() - count {
            let bound = self.bound(hurt_before, &weights[first..first + count]);
            // The units are sorted by weight, so later ones have no higher bound.
            if self.worst.as_ref().is_some_and(|worst| bound <= worst.hurt) {
                break;
            }
            // Even without steps, the search goes on until it has one loss.
            if self.steps_left == 0 && self.worst.is_some() {
                self.unexplored = self.unexplored.max(bound);
                break;
            }
            self.choose_with(units[first], &units[first + 1..], count);
        }
    }

    /// Tries all ways to lose `count` more units: `unit`, and the rest from `others`.
    fn choose_with(&mut self, unit: Unit, others: &[Unit], count: usize) {
        if count == 2 {
            self.choose_last(unit, others);
            return;
        }
        if count == 3 && self.can_skip(unit, others) {
            return;
        }
        self.lose(unit);
        self.choose(others, count - 1);
        // If the steps have run out, the search ends, and the state need not be restored.
        if self.steps_left > 0 {
            self.restore_last();
        }
    }

    /// The units in the order in which they are tried, if `count` of them are still to choose.
    fn heaviest_first(&self, units: &[Unit], count: usize) -> Vec<Candidate> {
        let candidate = |&unit: &Unit| {
            let gain = self.gains[unit.index()].weight;
            let peak = self.peaks[unit.index()][count - 1];
            Candidate { weight: Reverse(gain + peak), unit }
        };
        let mut candidates: Vec<_> = units.iter().map(candidate).collect();
        candidates.sort_unstable();
        candidates
    }

    /// The maximum number of hurt bases, if units with these weights are lost when `hurt` bases are
    /// hurt already.
    fn bound(&self, hurt: u32, weights: &[u64]) -> u32 {
        let further_bases = weights.iter().sum::<u64>() / ONE_BASE;
        let all_bases = self.exposure.bases() as u64;
        let bound = (u64::from(hurt) + further_bases).min(all_bases);
        u32::try_from(bound).expect("at most 65,536 bases")
    }

    /// Whether the tighter bound shows that the loss of `unit` and any two of `others` is no worse
    /// than the worst known loss.
    fn can_skip(&mut self, unit: Unit, others: &[Unit]) -> bool {
        let Some(UnitsLost { hurt: worst_hurt, .. }) = self.worst else { return false };

        let halves = self.pairs.halves(unit);
        let mut heaviest: u64 = 0;
        let mut second_heaviest: u64 = 0;
        for other in others {
            let gain = self.gains[other.index()].weight;
            let pair_with_unit = 2 * halves[other.index()];
            // Only the pair of the two other units is still unknown.
            let peak = self.peaks[other.index()][1];
            let weight = gain + pair_with_unit + peak;
            second_heaviest = second_heaviest.max(heaviest.min(weight));
            heaviest = heaviest.max(weight);
        }

        let total_weight = self.gains[unit.index()].weight + heaviest + second_heaviest;
        let bound = u64::from(self.hurt) + total_weight / ONE_BASE;
        let can_skip = bound <= u64::from(worst_hurt);
        // If the unit isn't skipped, it is lost next, and the steps are counted there.
        if can_skip {
            self.spend_steps(self.exposure.bases_of(unit).len() + others.len());
        }
        can_skip
    }

    /// Tries the loss of `unit` together with each one of `others`. This is exact, and works on a
    /// copy of the gains.
    fn choose_last(&mut self, unit: Unit, others: &[Unit]) {
        let mut gains: Vec<_> = self.gains.iter().map(|gain| gain.bases).collect();
        let mut steps = others.len();
        for held in self.exposure.bases_of(unit) {
            let base = held.base();
            let holdings = self.exposure.units_of(base);
            // This counts as many steps as losing and restoring the unit.
            steps += 2 * holdings.len();

            let spare = self.exposure.spare(base);
            // A base that is hurt already is in no gain.
            let Some(spare_before) = spare.checked_sub(self.lost_replicas[base]) else { continue };
            // If `unit` hurts the base, the last unit can't hurt it again.
            let spare_after = spare_before.checked_sub(held.replicas).unwrap_or(u16::MAX);
            for holding in holdings {
                let hurts_before = holding.replicas > spare_before;
                let hurts_after = holding.replicas > spare_after;
                let gain = &mut gains[holding.unit.index()];
                *gain = *gain + u32::from(hurts_after) - u32::from(hurts_before);
            }
        }
        self.spend_steps(steps);

        let as_last = |&other: &Unit| LastUnit { hurt: gains[other.index()], unit: Reverse(other) };
        if let Some(last) = others.iter().map(as_last).max() {
            let hurt = self.hurt + self.gains[unit.index()].bases + last.hurt;
            self.record(hurt, &[unit, last.unit.0]);
        }
    }

    /// Records the loss of the lost units and of `last_units`, if it is the worst so far.
    fn record(&mut self, hurt: u32, last_units: &[Unit]) {
        if self.worst.as_ref().is_none_or(|worst| hurt > worst.hurt) {
            let mut units = [self.lost.as_slice(), last_units].concat();
            units.sort_unstable();
            self.worst = Some(UnitsLost { units, hurt });
        }
    }

    const fn spend_steps(&mut self, steps: usize) {
        self.steps_left = self.steps_left.saturating_sub(steps as u64);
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
        let lost_before = std::mem::replace(&mut self.lost_replicas[base], lost);
        let spare = self.exposure.spare(base);
        let holdings = self.exposure.units_of(base);
        self.spend_steps(holdings.len());
        self.hurt += u32::from(lost > spare);
        self.hurt -= u32::from(lost_before > spare);

        let change_for = |replicas| GainChange {
            old: Gain::from_base(replicas, lost_before, spare),
            new: Gain::from_base(replicas, lost, spare),
        };
        // Most units have one replica of the base, so their change is computed once.
        let usual_change = change_for(1);
        for holding in holdings {
            let gain = &mut self.gains[holding.unit.index()];
            let GainChange { old, new } =
                if holding.replicas == 1 { usual_change } else { change_for(holding.replicas) };
            gain.bases = gain.bases + new.bases - old.bases;
            gain.weight = gain.weight + new.weight - old.weight;
        }
    }
}

/// The part of one base in the gain of a unit, before and after the base loses or regains replicas.
#[derive(Clone, Copy)]
struct GainChange {
    old: Gain,
    new: Gain,
}
