//! From a case to its final plan and its verdict.

use super::case::Case;
use super::guards::{Exposure, Safety, State};
use super::planning::Feasible;
use super::{Concern, Review, ReviewError, Verdict};
use crate::operations::ReplaceError;
use crate::operations::bootstrap::reject_unready;

impl Case<'_> {
    /// The final plan with its verdict, and the drawbacks that decide on it.
    pub(super) fn assess(&self) -> Result<Review, ReviewError> {
        let review = self.settle()?;
        if self.wish.is_bootstrap() {
            reject_unready(&self.open_topology(), self.mapping.digits(), self.options.rules)?;
        }
        Ok(review)
    }

    /// The same, but a bootstrap ignores the services that aren't ready.
    pub(super) fn settle(&self) -> Result<Review, ReplaceError> {
        Ok(self.judge(self.feasible_plan()?))
    }

    /// The review of a plan, with the drawbacks that decide on the verdict.
    pub(super) fn judge(&self, feasible: Feasible) -> Review {
        let Feasible { plan, immovable, blocked } = feasible;
        let after = self.apply(&plan);
        let options = self.holding(&immovable).drain(self.wish.emptied());
        let target = plan.target(&self.open_topology());

        let before =
            State { mapping: self.mapping, topology: &self.topology, exposure: self.exposure() };
        let exposure =
            if plan.is_empty() { before.exposure.clone() } else { Exposure::new(&after, &target) };
        let result = State { mapping: &after, topology: &target, exposure: &exposure };

        // The holds of a check apply only to its advice.
        let mut judged = options.clone();
        if self.wish.is_check() {
            judged.hold.clear();
        }

        // The drawbacks and the verdict are derived from the other fields, so they are set last.
        let mut review = Review {
            only_repairs: self.only_repairs(&plan),
            repair: None,
            safety: Safety::new(before, result, &plan, &judged),
            plan: self.labelled(plan),
            verdict: Verdict::NotOk,
            mistakes: Vec::new(),
            drawbacks: Vec::new(),
            advice: Vec::new(),
            after,
            wish: self.wish.clone(),
            topology: (*self.topology).clone(),
            options,
            target,
            exposure,
            immovable,
            needs_unlocking: self.needs_unlocking,
        };
        review.drawbacks = self.decisive_drawbacks(&review, blocked);
        review.verdict = self.verdict(&review);
        review
    }

    fn verdict(&self, review: &Review) -> Verdict {
        if review.find(Concern::Unfinished).is_none() {
            return if review.warnings().next().is_some() { Verdict::OkBut } else { Verdict::Ok };
        }

        // Problems remain. They are expected only if something has restricted the plan.
        let is_restricted = self.wish.moves_nothing_else()
            || self.is_limited()
            || self.has_holds()
            || !review.immovable.is_empty()
            || review.find(Concern::NoRoom).is_some();
        if self.wish.is_check() || !is_restricted {
            return Verdict::NotOk;
        }
        let is_emptied = self.load(&review.safety.check_after, self.wish.emptied()) == 0;
        if review.plan.shortfall().is_none() && is_emptied {
            Verdict::Done
        } else {
            Verdict::Partly
        }
    }
}
