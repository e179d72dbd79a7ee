//! Searches for the worst loss of three or more units, with branch and bound.
//!
//! Finding the worst `n` units is hard. If each base has a replica on two units and needs both, it
//! means finding the densest `n` vertices of a graph. So the search visits sets of units, and skips
//! those that can't be worse than the worst known set. It stops after a number of steps that is the
//! same on every machine. A bound on the sets that are left limits what it may have missed.
//!
//! # The bound
//!
//! Let the units of a set `S` be lost, and let `T` be the `j` units that are still to choose. For
//! each base that `T` hurts and `S` did not, the units and pairs of `T` *pay* at least 1 in total:
//!
//! - Let the base have a replica in `S`, and let it spare `r` more. It is hurt if it loses more
//!   than `r` to `T`. Each unit of `T` pays `min(its replicas, r + 1) / (r + 1)`, and these parts
//!   add up to 1 or more.
//! - Let the base have no replica in `S`. If one unit hurts it alone, this unit pays 1. If a pair
//!   hurts it, but neither unit does so alone, the pair pays 1. Otherwise, only three or more units
//!   hurt it. If it takes at least `m` units, there are `m * (m - 1) / 2` pairs among them, and
//!   each pair pays 1 divided by this number.
//!
//! So the number of bases that `T` hurts is at most what its units pay (their *gains*) and what its
//! pairs pay. Half of what a pair pays is counted for each of its units. A unit of `T` is in
//! `j - 1` pairs, so these halves are at most those of its `j - 1` highest pairs with any units
//! (its *peak*). This gives one number for each unit, and the sum of the `j` highest numbers is a
//! bound for all choices of `T`. With three replicas on different units, the bound is exact, except
//! where a base is on three of the units, or where the highest pairs have units outside of `T`.
//!
//! If three units are left to choose, a tighter bound is tried before the first is lost. It uses the real
//! pairs of this unit in place of its peak. This is much faster than to lose the unit and take it back.
//!
//! Gains are updated when units are lost and restored, in `O(bases of the unit * replicas)`. With
//! one unit to choose, they are exact.

use std::cmp::Reverse;

use super::exposure::Exposure;
use super::pairs::{HURT, Pairs};
use super::ranked::Ranked;
use crate::util::Unit;

/// The maximum number of visits to units, and to the units of a base.
pub(super) const STEPS: u64 = 400_000_000;

/// Searches for the `count` units that hurt the most bases. There are at least so many units, and
/// `count` is not 1.
pub(super) fn worst(exposure: &Exposure, count: usize, steps: u64) -> Ranked {
    let mut search = Search::new(exposure, count, steps);
    search.choose(&Unit::all(exposure.units).collect::<Vec<_>>(), count);
    let Search { worst, open, .. } = search;
    let at_most = worst.as_ref().map_or(0, |(hurt, _)| open.max(*hurt));
    Ranked { worst: worst.into_iter().collect(), at_most, ..Ranked::default() }
}

/// The effect of losing a unit after those that are lost already.
#[derive(Debug, Clone, Copy, Default)]
struct Gain {
    /// The exact number of bases that it hurts.
    bases: u32,
    /// What it pays in the bound.
    pays: u64,
}

struct Search<'a> {
    exposure: &'a Exposure,
    /// The lost units.
    lost: Vec<Unit>,
    /// The number of replicas that each base has lost with them.
    lost_of_base: Vec<u16>,
    hurt: u32,
    gains: Vec<Gain>,
    /// For each unit, half of what its highest pairs pay in total: for no pair, for one, and so on.
    peaks: Vec<Vec<u64>>,
    pairs: Pairs<'a>,
    worst: Option<(u32, Vec<Unit>)>,
    /// No choice that was skipped for lack of steps hurts more bases.
    open: u32,
    steps: u64,
}

impl<'a> Search<'a> {
    fn new(exposure: &'a Exposure, count: usize, steps: u64) -> Self {
        let (alone, pairs) = (exposure.hurt_alone().into_iter(), Pairs::new(exposure));
        Self {
            exposure,
            lost: Vec::new(),
            lost_of_base: vec![0; exposure.bases()],
            hurt: 0,
            gains: alone.map(|bases| Gain { bases, pays: u64::from(bases) * HURT }).collect(),
            peaks: Unit::all(exposure.units).map(|unit| pairs.peaks(unit, count)).collect(),
            pairs,
            worst: None,
            open: 0,
            steps,
        }
    }

    /// Tries all ways to lose `count` more of these units.
    fn choose(&mut self, units: &[Unit], count: usize) {
        self.steps = self.steps.saturating_sub(units.len() as u64);
        if count == 0 {
            return self.take_in(self.hurt, &[]);
        }
        let pays = |unit: Unit| self.gains[unit.index()].pays + self.peaks[unit.index()][count - 1];
        let mut units: Vec<_> = units.iter().map(|&unit| (Reverse(pays(unit)), unit)).collect();
        units.sort_unstable();
        let pays: Vec<_> = units.iter().map(|(Reverse(pays), _)| *pays).collect();
        let units: Vec<_> = units.into_iter().map(|(_, unit)| unit).collect();
        let hurt = self.hurt;
        for first in 0..=units.len() - count {
            let more = pays[first..][..count].iter().sum::<u64>() / HURT;
            let all = self.exposure.bases() as u64;
            let bound = (u64::from(hurt) + more).min(all);
            let bound = u32::try_from(bound).expect("at most 65,536 bases");
            // The later units pay no more.
            if self.worst.as_ref().is_some_and(|(hurt, _)| bound <= *hurt) {
                break;
            }
            if self.steps == 0 && self.worst.is_some() {
                self.open = self.open.max(bound);
                break;
            }
            if count == 2 {
                self.choose_last(units[first], &units[first + 1..]);
                continue;
            }
            if count == 3 && self.is_hopeless(units[first], &units[first + 1..]) {
                continue;
            }
            self.lose(units[first]);
            self.choose(&units[first + 1..], count - 1);
            // Without steps, no other unit is tried.
            if self.steps > 0 {
                self.take_back();
            }
        }
    }

    /// Whether no loss of a unit and two of the others can be worse than the worst known one.
    fn is_hopeless(&mut self, unit: Unit, others: &[Unit]) -> bool {
        let Some((worst, _)) = self.worst else { return false };
        let halves = self.pairs.halves(unit);
        let pays = |it: &Unit| {
            self.gains[it.index()].pays + 2 * halves[it.index()] + self.peaks[it.index()][1]
        };
        let highest =
            |(first, second): (u64, u64), it: u64| (first.max(it), second.max(first.min(it)));
        let (first, second) = others.iter().map(pays).fold((0, 0), highest);
        let more = (self.gains[unit.index()].pays + first + second) / HURT;
        let is_hopeless = u64::from(self.hurt) + more <= u64::from(worst);
        // Otherwise the unit is lost next, which takes more steps than this.
        if is_hopeless {
            let steps = self.exposure.held(unit).len() + others.len();
            self.steps = self.steps.saturating_sub(steps as u64);
        }
        is_hopeless
    }

    /// Tries the loss of a unit with each of the others. This needs no bounds, so it changes no gains.
    fn choose_last(&mut self, unit: Unit, others: &[Unit]) {
        let mut gains: Vec<_> = self.gains.iter().map(|gain| gain.bases).collect();
        let mut steps = others.len();
        for held in self.exposure.held(unit) {
            let parts = self.exposure.parts(held.base());
            // As many as to lose the unit and to take it back.
            steps += 2 * parts.len();
            let left = self.exposure.spare(held.base()).checked_sub(self.lost_of_base[held.base()]);
            let Some(before) = left else { continue };
            // No unit hurts a base again.
            let after = before.checked_sub(held.replicas).unwrap_or(u16::MAX);
            for part in parts {
                let gain = &mut gains[part.unit.index()];
                *gain =
                    *gain + u32::from(part.replicas > after) - u32::from(part.replicas > before);
            }
        }
        self.steps = self.steps.saturating_sub(steps as u64);
        if let Some((gain, Reverse(last))) =
            others.iter().map(|&it| (gains[it.index()], Reverse(it))).max()
        {
            self.take_in(self.hurt + self.gains[unit.index()].bases + gain, &[unit, last]);
        }
    }

    /// Stores the lost units and the last ones, if they are the worst so far.
    fn take_in(&mut self, hurt: u32, last: &[Unit]) {
        if self.worst.as_ref().is_none_or(|(worst, _)| hurt > *worst) {
            let mut units: Vec<_> = [&self.lost, last].concat();
            units.sort_unstable();
            self.worst = Some((hurt, units));
        }
    }

    fn lose(&mut self, unit: Unit) {
        self.lost.push(unit);
        for held in self.exposure.held(unit) {
            self.set_lost(held.base(), self.lost_of_base[held.base()] + held.replicas);
        }
    }

    fn take_back(&mut self) {
        let unit = self.lost.pop().expect("a unit is lost before it is taken back");
        for held in self.exposure.held(unit) {
            self.set_lost(held.base(), self.lost_of_base[held.base()] - held.replicas);
        }
    }

    /// Sets the number of lost replicas of a base, and updates the gains of the units that hold it.
    fn set_lost(&mut self, base: usize, lost: u16) {
        let before = std::mem::replace(&mut self.lost_of_base[base], lost);
        let (spare, parts) = (self.exposure.spare(base), self.exposure.parts(base));
        self.steps = self.steps.saturating_sub(parts.len() as u64);
        self.hurt += u32::from(lost > spare);
        self.hurt -= u32::from(before > spare);
        let gains = |replicas| (gain_of(replicas, before, spare), gain_of(replicas, lost, spare));
        let usual = gains(1);
        for part in parts {
            let gain = &mut self.gains[part.unit.index()];
            let (old, new) = if part.replicas == 1 { usual } else { gains(part.replicas) };
            gain.bases = gain.bases + new.bases - old.bases;
            gain.pays = gain.pays + new.pays - old.pays;
        }
    }
}

/// The effect of losing more replicas of a base that has lost `lost` already.
fn gain_of(replicas: u16, lost: u16, spare: u16) -> Gain {
    let Some(left) = spare.checked_sub(lost) else { return Gain::default() };
    let bases = u32::from(replicas > left);
    let pays = match (bases, lost) {
        (1, _) => HURT,
        (_, 0) => 0,
        _ => (u64::from(replicas) * HURT).div_ceil(u64::from(left) + 1),
    };
    Gain { bases, pays }
}
