//! The outcome of a round.

use serde::Serialize;

use crate::check::CheckReport;
use crate::plan::Plan;
use crate::util::serialize_object;

/// The outcome of a round of a [`Scenario`](crate::Scenario), which has an example.
///
/// Serializes as an object with the keys `moves`, `lower_bound` (null if a plan has none),
/// `minimal` and `report`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub(super) plans: Vec<Plan>,
    pub(super) report: CheckReport,
}

impl Outcome {
    /// The plans of the round, in the order of their calls.
    pub fn plans(&self) -> &[Plan] {
        &self.plans
    }

    /// The check of the mapping after the round. Drained services count as unavailable.
    #[must_use]
    pub const fn report(&self) -> &CheckReport {
        &self.report
    }

    /// The total number of moves.
    #[must_use]
    pub fn moves(&self) -> usize {
        self.plans.iter().map(Plan::moves).sum()
    }

    /// The sum of the lower bounds of all plans; `None` if a plan has no
    /// [bound](Plan::lower_bound).
    #[must_use]
    pub fn lower_bound(&self) -> Option<usize> {
        self.plans.iter().map(Plan::lower_bound).sum()
    }

    /// Whether every plan has the fewest moves.
    #[must_use]
    pub fn is_minimal(&self) -> bool {
        self.plans.iter().all(Plan::is_minimal)
    }
}

impl Serialize for Outcome {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            moves: self.moves(),
            lower_bound: self.lower_bound(),
            minimal: self.is_minimal(),
            report: self.report,
        })
    }
}
