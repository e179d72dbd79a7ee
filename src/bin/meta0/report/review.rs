//! The parts of a review that reports look up, and its keys in the JSON.

use meta0::review::{Advice, Concern, Drawback, Relevance, Review};
use serde::Serialize;
use serde_json::{Value, json};

use crate::text::words::caps_text;

#[derive(Debug, Serialize)]
pub(crate) struct ReviewKeys<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    losses: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    crowding: Option<Value>,
    drawbacks: &'a [Drawback],
    advice: &'a [Advice],
}

impl<'a> ReviewKeys<'a> {
    pub(crate) fn new(review: &'a Review) -> Self {
        Self {
            losses: losses_json(review),
            crowding: crowding_json(review),
            drawbacks: &review.drawbacks,
            advice: &review.advice,
        }
    }
}

/// The first advice against a kind of drawback.
pub(crate) fn advice_against(review: &Review, concern: Concern) -> Option<&Advice> {
    review.advice.iter().find(|advice| advice.concern == concern)
}

/// The larger loss that the review puts into the first line, even if it is only a note.
pub(crate) fn larger_loss(review: &Review) -> Option<&Drawback> {
    let main = review.drawbacks.iter().find(|drawback| drawback.relevance == Relevance::Main);
    main.filter(|main| main.concern == Concern::LargerLoss)
}

/// The losses that stop bases only after the plan. `None` if the plan has no such drawback.
fn losses_json(review: &Review) -> Option<Value> {
    let drawback = review.find(Concern::QuorumLoss)?;
    let kept_by = advice_against(review, Concern::QuorumLoss).map(kept_by_json);
    Some(json!({"levels": review.safety.losses, "obstacle": drawback.obstacle, "kept_by": kept_by}))
}

/// The advised rules, with which the cluster still survives these losses.
fn kept_by_json(advice: &Advice) -> Value {
    let rules = advice.review.options.get_rules();
    let at_most = caps_text(rules, advice.review.topology.at_most());
    let moves = advice.review.plan.moves();
    json!({"level": advice.proposal.level, "rules": rules, "at_most": at_most, "moves": moves})
}

/// The bases that the plan crowds or confines to one domain, and the moves of the advised plan.
fn crowding_json(review: &Review) -> Option<Value> {
    let drawback = review.find(Concern::Crowding).or(review.find(Concern::DataLoss))?;
    let advised_plan = advice_against(review, drawback.concern).map(|advice| &advice.review.plan);
    // If the number of moves is limited, the bound is for the complete plan, and can be higher.
    let moves = advised_plan.map(|plan| plan.lower_bound().unwrap_or(0).max(plan.moves()));
    let confined = review.safety.confined.last();
    Some(json!({"bases": review.safety.crowded, "confined": confined, "moves_without": moves}))
}
