//! Bounds the quorums and repairs of all plans that make no base and no load worse.
//!
//! # The plans
//!
//! A plan has to keep some [`limits`]: on its moves, on the change of each load, and on the quorums
//! that it restores. Apart from these, each base has its own [`choice`] of services. A choice has a
//! *value* of 1 if it reaches the aim, a restored quorum or a repair, and else of 0.
//!
//! # The bound
//!
//! Give each limit `low..=high` a *multiplier* `m`. Let `use` be the amount that a plan uses of
//! this limit: a sum over its bases. Then `m * use` is at most `m * high` if `m` is positive, and
//! at most `m * low` if it is negative. So for every plan that keeps the limits,
//!
//! ```text
//! value <= sum over bases of  the maximum over its choices of  value - sum of m * use
//!        + sum over limits of  the larger of m * low and m * high
//! ```
//!
//! This is a Lagrangian relaxation. It holds for any multipliers, so it needs no trust in the
//! [`search`] that finds them. The best multipliers give the optimum of the linear program in which
//! a base can mix its choices.

mod choice;
mod limits;
mod sample;
mod search;

pub(super) use choice::Aim;
pub(super) use limits::Limits;

use choice::{Choice, Chooser, ONE, Row};
use sample::{groups, sample};
use search::Search;

use super::terms::Terms;

/// The maximum number of steps for the bound over all bases. A step compares two services.
const MAX_STEPS: usize = 1 << 24;

impl Terms<'_> {
    /// The maximum number of bases for which a plan within these limits reaches the aim. `None` if
    /// this takes too many steps. The search ends early at `reached`, the number of a known plan.
    pub(super) fn max_within(&self, limits: &Limits, aim: Aim, reached: usize) -> Option<usize> {
        let groups = groups(self);
        let sample = sample(self, &groups);
        let multipliers = Search::new(self, limits, aim, &sample).run(reached);

        // The search has seen only the sample. A true bound needs the sum over all bases.
        let mut chooser = Chooser::new(self, aim);
        chooser.set_prices(limits.prices(&multipliers));
        let mut row = Row::default();
        let mut choice = Choice::default();
        let mut bound = limits.max_payment(&multipliers);
        for group in groups {
            row.read(self, group.base);
            let gain = chooser.choose(&row, &mut choice);
            bound += i128::from(group.count) * i128::from(gain);
            if chooser.steps > MAX_STEPS {
                return None;
            }
        }
        // A number of bases is whole, so the bound can be rounded down.
        usize::try_from(bound / i128::from(ONE)).ok()
    }
}
