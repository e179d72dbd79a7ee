//! The keys of the JSON for a review.

use meta0::review::{Advice, Concern, Drawback, Review};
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
    pub(crate) fn new(review @ Review { safety, drawbacks, advice, .. }: &'a Review) -> Self {
        let against = |concern| advice.iter().find(|it| it.concern == concern);
        let kept_by = against(Concern::QuorumLoss).map(|Advice { proposal, review, .. }| {
            let (rules, moves) = (review.options.get_rules(), review.plan.moves());
            let at_most = caps_text(rules, review.topology.at_most());
            json!({"level": proposal.level, "rules": rules, "at_most": at_most, "moves": moves})
        });
        let losses = review.find(Concern::QuorumLoss);
        let losses = losses.map(
            |it| json!({"levels": safety.losses, "obstacle": it.obstacle, "kept_by": kept_by}),
        );
        let crowding =
            review.find(Concern::Crowding).or(review.find(Concern::DataLoss)).map(|it| {
                let plan = against(it.concern).map(|it| &it.review.plan);
                let moves = plan.map(|it| it.lower_bound().unwrap_or(0).max(it.moves()));
                let confined = safety.confined.last();
                json!({"bases": safety.crowded, "confined": confined, "moves_without": moves})
            });
        Self { losses, crowding, drawbacks, advice }
    }
}
