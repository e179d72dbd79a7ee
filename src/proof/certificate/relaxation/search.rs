//! Looks for multipliers that give a low bound. Nothing here affects whether the bound is true.
//!
//! The search is a method of multipliers. Each base has a current choice. One base after the other
//! changes to its best choice, and the prices follow at once: the multiplier of a limit changes by
//! a *rate* for each unit by which the choices exceed it. The mean multipliers of a pass are the
//! start of the next one. The passes form stages, and each stage halves the rate.
//!
//! A plain subgradient method needs far more passes, since all bases take the same cheapest
//! service.
//!
//! The work is bounded: the search sees only a sample of the bases, and makes fewer passes if each
//! one takes longer.

use super::choice::{Aim, Choice, Chooser, ONE, Row};
use super::limits::{Amounts, Limit, Limits};
use super::sample::Group;
use crate::proof::certificate::terms::Terms;

/// The number of stages.
const STAGES: usize = 8;

/// The rate of the first stage is this number divided by the number of bases. A base uses less than
/// 2^16 of a limit, and a limit is at most 2^32, so products with the rate don't overflow.
const FIRST_RATE: i64 = 8 * ONE;

/// The maximum number of passes in a stage.
const MAX_PASSES: usize = 32;

/// A stage starts no further pass after this number of steps.
const STAGE_STEPS: usize = 1 << 19;

/// The search starts no further stage after this number of steps. Only bases with very many
/// replicas reach it.
const MAX_STEPS: usize = 4 * STAGES * STAGE_STEPS;

/// The maximum number of times that the prices change in a pass.
const UPDATES: usize = 128;

/// The best multipliers are often simple fractions. So the search also tries the nearest multiples
/// of this number.
const GRID: i64 = ONE / 12;

/// The largest absolute value of a multiplier, so that no sum overflows.
const MAX_MULTIPLIER: i64 = ONE << 10;

/// A base of the sample.
#[derive(Debug)]
struct Member {
    row: Row,
    /// The number of bases that it stands for.
    count: i64,
    choice: Choice,
}

/// Multipliers that the search has tried. The lowest bound wins.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    /// The bound for the sample, in the unit of prices.
    bound: i128,
    multipliers: Vec<i64>,
}

/// The state of a search.
#[derive(Debug)]
pub(super) struct Search<'a> {
    limits: &'a Limits,
    chooser: Chooser<'a>,
    sample: Vec<Member>,
    /// The amounts that the current choices use.
    used: Amounts,
    multipliers: Vec<i64>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        terms: &'a Terms<'a>,
        limits: &'a Limits,
        aim: Aim,
        sample: &[Group],
    ) -> Self {
        let member = |group: &Group| {
            let mut row = Row::default();
            row.read(terms, group.base);
            Member { choice: row.unchanged(), count: group.count.into(), row }
        };
        Self {
            limits,
            chooser: Chooser::new(terms, aim),
            sample: sample.iter().map(member).collect(),
            used: Amounts { loads: vec![0; limits.places], ..Amounts::default() },
            multipliers: vec![0; limits.all.len()],
        }
    }

    /// Returns the multipliers with the lowest bound for the sample. Ends early if this bound is
    /// `reached`.
    pub(super) fn run(mut self, reached: usize) -> Vec<i64> {
        let bases: i64 = self.sample.iter().map(|member| member.count).sum();
        let first_rate = FIRST_RATE / bases.max(1);
        let mut best = Candidate { bound: i128::MAX, multipliers: Vec::new() };
        for stage in 0..STAGES {
            self.stage(first_rate >> stage);

            let rounded = self.multipliers.iter().copied().map(round_to_grid).collect();
            for multipliers in [rounded, self.multipliers.clone()] {
                let bound = self.estimate(&multipliers);
                best = best.min(Candidate { bound, multipliers });
            }

            // No true bound is below the result of a known plan.
            let is_tight = best.bound / i128::from(ONE) == reached as i128;
            if is_tight || self.chooser.steps > MAX_STEPS {
                break;
            }
        }
        best.multipliers
    }

    /// Makes passes at one rate.
    fn stage(&mut self, rate: i64) {
        let max_steps = self.chooser.steps + STAGE_STEPS;
        for _ in 0..MAX_PASSES {
            if self.chooser.steps >= max_steps {
                break;
            }
            self.pass(rate);
        }
    }

    /// Lets each base change its choice, and moves the multipliers to their mean during this pass.
    fn pass(&mut self, rate: i64) {
        // New prices take a sort of all offers, so a batch of bases shares them.
        let batch_size = self.sample.len().div_ceil(UPDATES).max(1);
        let mut sums = vec![0; self.multipliers.len()];
        let mut updates = 0;
        let mut current = Vec::new();
        for batch in self.sample.chunks_mut(batch_size) {
            let uses = self.limits.all.iter().zip(self.limits.used(&self.used));
            current.clear();
            for ((&limit, used), &initial) in uses.zip(&self.multipliers) {
                current.push(adjusted(initial, limit, used, rate));
            }
            for (sum, multiplier) in sums.iter_mut().zip(&current) {
                *sum += multiplier;
            }
            updates += 1;

            self.chooser.set_prices(self.limits.prices(&current));
            for Member { row, count, choice } in batch {
                // The new choice replaces the old one in the used amounts.
                row.add_use(choice, -*count, &mut self.used);
                self.chooser.choose(row, choice);
                row.add_use(choice, *count, &mut self.used);
            }
        }
        self.multipliers = sums.into_iter().map(|sum| sum / updates.max(1)).collect();
    }

    /// The bound for these multipliers, if all bases were like those of the sample.
    fn estimate(&mut self, multipliers: &[i64]) -> i128 {
        self.chooser.set_prices(self.limits.prices(multipliers));
        let mut bound = self.limits.max_payment(multipliers);
        // An estimate must not change the current choices of the members.
        let mut choice = Choice::default();
        for member in &self.sample {
            let gain = self.chooser.choose(&member.row, &mut choice);
            bound += i128::from(member.count) * i128::from(gain);
        }
        bound
    }
}

/// The nearest multiple of [`GRID`].
fn round_to_grid(multiplier: i64) -> i64 {
    (multiplier + GRID / 2).div_euclid(GRID) * GRID
}

/// A multiplier after it has followed the use of its limit. It rises above the limit and falls
/// below it. Within the limit, it approaches 0.
fn adjusted(multiplier: i64, limit: Limit, used: i64, rate: i64) -> i64 {
    let above = (multiplier + rate * (used - limit.high)).clamp(0, MAX_MULTIPLIER);
    let below = (multiplier + rate * (used - limit.low)).clamp(-MAX_MULTIPLIER, 0);
    above + below
}
