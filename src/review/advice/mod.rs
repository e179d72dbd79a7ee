//! Plans the proposals of each drawback, and offers the safest one that keeps its promise.

mod follow;
mod price;
mod promise;
mod refusal;
mod remedies;
mod risks;

pub use refusal::{Refusal, ReviewError};

use std::mem;

use serde::{Serialize, Serializer};

use super::case::Case;
use super::{Concern, Drawback, Proposal, Review, Setting};
use crate::review::guards::Mistake;
use crate::util::serialize_object;

/// Other settings for the same input, which were planned and keep their promise.
///
/// [`RulesFile::follow`](crate::files::RulesFile::follow) stores them in rules. Serializes as an
/// object with the keys `concern`, `drawback` (its text), `settings`, `effect`, `side_effect`,
/// `risks`, `is_advised`, `moves` and `verdict`.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Advice {
    /// The kind of drawback that the settings remove or reduce.
    pub concern: Concern,
    /// This drawback. `None` in a refusal.
    pub drawback: Option<Drawback>,
    /// The settings. Their effect ends with its price: `…, with 9 moves instead of 8`. It names a
    /// gain of room for data only if that is their purpose.
    pub proposal: Proposal,
    /// What the settings do to the loads, as a sentence, if the promise doesn't say it. A loss of
    /// room for data comes before all else.
    pub side_effect: Option<String>,
    /// The ways in which the result is less safe than without the advice, the worst first. A loss
    /// that is no larger than the present one is a [minor](super::Relevance::Minor) note.
    pub risks: Vec<Drawback>,
    /// The result of the settings. It has the mistakes of the original input, and no advice.
    pub review: Review,
}

impl Advice {
    /// False if the settings only even out loads, and are less safe. That is never worth a risk.
    #[must_use]
    pub const fn is_advised(&self) -> bool {
        let is_about_loads = matches!(self.concern, Concern::Load | Concern::Balance);
        self.risks.is_empty() || !is_about_loads
    }

    /// Whether this is advice against a loss, after which the loss of `other` harms no base either.
    pub(super) fn prevents_loss(&self, other: &Drawback) -> bool {
        other.is_harmless_in(&self.review.exposure)
            && self.drawback.as_ref().is_some_and(|drawback| drawback.loss.is_some())
    }
}

impl Serialize for Advice {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            concern: self.concern,
            drawback: self.drawback.as_ref().map(|drawback| &drawback.text),
            settings: self.proposal.settings,
            effect: self.proposal.effect,
            side_effect: self.side_effect,
            risks: self.risks,
            is_advised: self.is_advised(),
            moves: self.review.plan.moves(),
            verdict: self.review.verdict,
        })
    }
}

impl Review {
    /// Gives the mistakes of the input to this review, and to those of its advice.
    pub(super) fn with_mistakes(mut self, mistakes: &[Mistake]) -> Self {
        self.mistakes = mistakes.to_vec();
        for advice in &mut self.advice {
            advice.review.mistakes = mistakes.to_vec();
        }
        self
    }
}

/// A proposal that was planned, and keeps its promise.
struct Trial<'a> {
    case: Case<'a>,
    proposal: Proposal,
    review: Review,
    risks: Vec<Drawback>,
}

impl Trial<'_> {
    /// Whether a loss harms more bases than without the advice.
    fn has_loss(&self) -> bool {
        self.risks.iter().any(|risk| risk.concern.is_loss())
    }

    /// Adds the notes, which are worth their time only for advice that is given.
    fn into_advice(self, drawback: Option<&Drawback>) -> Advice {
        let mut review = self.case.with_notes(self.review).ranked();
        review.drawbacks = review.drawbacks.into_iter().map(Drawback::without_proposals).collect();
        Advice {
            concern: drawback.map_or(Concern::Unfinished, |drawback| drawback.concern),
            drawback: drawback.cloned(),
            proposal: self.proposal,
            side_effect: None,
            risks: self.risks,
            review,
        }
    }
}

impl<'a> Case<'a> {
    /// The review with all its drawbacks and its advice.
    pub(super) fn review(&self) -> Result<Review, Box<Refusal>> {
        let review = self.assess().map_err(|error| self.refuse(error))?;
        let mut review = self.with_notes(review);
        if self.wish.skips_advice {
            return Ok(review.ranked());
        }
        if self.wish.is_rebalance() && review.approved_plan().is_err() {
            review.repair = self.repair(&review);
        }
        let mut drawbacks = review.drawbacks.clone();
        for drawback in &mut drawbacks {
            let proposals = mem::take(&mut drawback.proposals);
            // Any rebalance also repairs a damaged mapping. The moves of this repair would hide the
            // price of even loads.
            let can_wait =
                self.wish.is_check() && !review.is_clean() && drawback.concern == Concern::Load;
            let has_advice = review.advice.iter().any(|advice| advice.concern == drawback.concern);
            if can_wait || has_advice {
                continue;
            }
            // Room or safety: a person chooses, so both ways are advice.
            let choices = match drawback.concern {
                Concern::Room => proposals.into_iter().map(|proposal| vec![proposal]).collect(),
                _ => vec![proposals],
            };
            let mut obstacle = None;
            for proposals in choices {
                match self.safest_trial(&review, drawback, proposals) {
                    Ok(trial) => {
                        let advice = trial.into_advice(Some(drawback));
                        review.advice.push(price::with_price(advice, &review));
                    }
                    Err(reason) => obstacle = obstacle.or(reason),
                }
            }
            let is_advised = review.advice.iter().any(|advice| advice.concern == drawback.concern);
            if drawback.is_warning && !is_advised {
                drawback.obstacle = obstacle;
            }
        }
        Ok(Review { drawbacks, ..review }.ranked())
    }

    /// The first proposal that keeps its promise and is as safe as the `old` result. Otherwise the
    /// first proposal that keeps its promise. If no proposal does, fails with the obstacle of the
    /// first proposal, or with `None` if there are no proposals.
    fn safest_trial(
        &self,
        old: &Review,
        drawback: &Drawback,
        proposals: Vec<Proposal>,
    ) -> Result<Trial<'a>, Option<String>> {
        let mut less_safe = None;
        let mut first_obstacle = None;
        for proposal in proposals {
            let trial = match self.try_proposal(old, drawback, proposal) {
                Ok(trial) => trial,
                Err(obstacle) => {
                    first_obstacle.get_or_insert(obstacle);
                    continue;
                }
            };
            if !trial.has_loss() {
                return Ok(trial);
            }
            less_safe.get_or_insert(trial);
        }
        less_safe.ok_or(first_obstacle)
    }

    /// Plans a proposal. Fails with the reason why it is no advice.
    fn try_proposal(
        &self,
        old: &Review,
        drawback: &Drawback,
        mut proposal: Proposal,
    ) -> Result<Trial<'a>, String> {
        let case = self.with(&proposal.settings).ok_or("the settings contradict the rules")?;
        let review = case.assess().map_err(|error| error.to_string())?;
        let overfill =
            |review: &Review| review.find(Concern::Overfill).map(|warning| warning.bases);
        if overfill(&review) > overfill(old) && case.overflows(&review) {
            return Err("a disk would overflow".to_owned());
        }
        let promise = promise::Promise { case: self, drawback, proposal: &proposal };
        let Some(effect) = promise.achieved_effect(old, &review) else {
            return Err(promise.obstacle(old, &review));
        };
        proposal.effect = effect;
        let present = if self.wish.is_bootstrap() { &old.exposure } else { self.exposure() };
        let mut risks = risks::of_advice(present, old, &review);
        let is_for_loads = matches!(drawback.concern, Concern::Room | Concern::Load);
        if is_for_loads && self.is_limited() {
            risks.splice(..0, self.final_risks(&case).unwrap_or_default());
        }
        Ok(Trial { case, proposal, review, risks })
    }

    /// The risks of an `advised` case once all its limited plans are done. The gain of more even loads
    /// comes only then, too.
    fn final_risks(&self, advised: &Self) -> Option<Vec<Drawback>> {
        let complete = |case: &Self| case.with(&[Setting::NoLimit])?.settle().ok();
        let risks = risks::of_advice(self.exposure(), &complete(self)?, &complete(advised)?);
        let losses = risks.into_iter().filter(|risk| risk.concern.is_loss());
        Some(
            losses
                .map(|loss| Drawback { text: format!("after all plans, {loss}"), ..loss })
                .collect(),
        )
    }
}
