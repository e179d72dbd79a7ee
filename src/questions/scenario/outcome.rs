//! The result of a round.

use serde::Serialize;

use crate::check::CheckReport;
use crate::plan::Plan;
use crate::review::{Drawback, Verdict};
use crate::util::serialize_object;

/// The outcome of a round of a [`Scenario`](super::Scenario).
///
/// Serializes as an object with the keys `moves`, `lower_bound` (null if there is none), `minimal`,
/// `report`, `verdict` and `drawbacks`. The plans are left out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    pub(super) plans: Vec<Plan>,
    pub(super) report: CheckReport,
    pub(super) verdict: Verdict,
    pub(super) drawbacks: Vec<Drawback>,
    /// Whether the round asked for plans that could not be made.
    pub(super) lacks_plans: bool,
}

impl Outcome {
    /// The plans of the round, in the order of their calls.
    #[must_use]
    pub fn plans(&self) -> &[Plan] {
        &self.plans
    }

    /// The check of the mapping after the round. Drained services count as unavailable.
    #[must_use]
    pub const fn report(&self) -> &CheckReport {
        &self.report
    }

    /// The verdict on the last plan, or else on the mapping. Drawbacks of earlier plans count too.
    #[must_use]
    pub const fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// The [warnings](Drawback::is_warning) of the plans, and the notes about the
    /// [larger losses](crate::review::Concern::LargerLoss) of repairs. The worst comes first.
    #[must_use]
    pub fn drawbacks(&self) -> &[Drawback] {
        &self.drawbacks
    }

    /// The total number of moves.
    #[must_use]
    pub fn moves(&self) -> usize {
        self.plans.iter().map(Plan::moves).sum()
    }

    /// The sum of the lower bounds of all plans; `None` if a plan has no
    /// [bound](Plan::lower_bound), or [could not be made](super::Scenario::play_or_skip_plans).
    #[must_use]
    pub fn lower_bound(&self) -> Option<usize> {
        if self.lacks_plans {
            return None;
        }
        self.plans.iter().map(Plan::lower_bound).sum()
    }

    /// Whether every plan of the round could be made, and has the fewest moves.
    #[must_use]
    pub fn is_minimal(&self) -> bool {
        !self.lacks_plans && self.plans.iter().all(Plan::is_minimal)
    }
}

impl Serialize for Outcome {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            moves: self.moves(),
            lower_bound: self.lower_bound(),
            minimal: self.is_minimal(),
            report: self.report,
            verdict: self.verdict,
            drawbacks: self.drawbacks,
        })
    }
}
