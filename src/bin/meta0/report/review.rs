//! The parts of a review that reports look up, and its keys in the JSON.

use meta0::review::{Advice, Concern, Drawback, Review};
use serde::Serialize;
use serde_json::{Value, json};

use crate::text::words::caps_text;

#[derive(Debug, Serialize)]
pub(crate) struct ReviewKeys<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    losses: Option<Value>,
    drawbacks: &'a [Drawback],
    advice: &'a [Advice],
}

impl<'a> ReviewKeys<'a> {
    pub(crate) fn new(review: &'a Review) -> Self {
        Self { losses: losses_json(review), drawbacks: &review.drawbacks, advice: &review.advice }
    }
}

/// The first advice against a kind of drawback.
pub(crate) fn advice_against(review: &Review, concern: Concern) -> Option<&Advice> {
    review.advice.iter().find(|advice| advice.concern == concern)
}

/// The losses that stop bases only after the plan. `None` if the plan has no such drawback.
fn losses_json(review: &Review) -> Option<Value> {
    let drawback = review.find(Concern::QuorumLoss)?;
    let kept_by = review.advice_against(drawback).map(kept_by_json);
    Some(json!({"levels": review.safety.losses, "obstacle": drawback.obstacle, "kept_by": kept_by}))
}

/// The advised rules, with which the cluster still survives these losses.
fn kept_by_json(advice: &Advice) -> Value {
    let rules = advice.review.rules().to_rules();
    let at_most = caps_text(rules, advice.review.topology.at_most());
    let moves = advice.review.plan.moves();
    json!({ "rules": rules, "at_most": at_most, "moves": moves})
}
