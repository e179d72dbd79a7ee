//! Advice keeps its promise, and names its risks. The recount compares the mappings with and
//! without each piece of advice.

use itertools::Itertools;
use meta0::questions::Harm;
use meta0::review::{Advice, Concern, Setting};
use meta0::{Level, PrefixMapping};

use super::claim::Claim;
use super::recount::{Loss, Replicas, Restores};
use super::sample::{Tally, advice_of, for_all_outcomes, for_all_reviews};
use super::scene::{Operation, Outcome, Scene};
use crate::figures;

/// The mapping that remains if the operator ignores the advice.
fn without_advice<'a>(scene: &'a Scene, outcome: &'a Outcome) -> &'a PrefixMapping {
    outcome.as_ref().map_or(&scene.mapping, |review| &review.after)
}

fn show(advice: &Advice) -> String {
    let risks = advice.risks.iter().join("; ");
    format!("{:?} {}. Risks: [{risks}]", advice.proposal.settings, advice.proposal.effect)
}

#[test]
fn advice_that_makes_a_worst_loss_larger_names_it_as_a_risk() {
    let mut in_reviews = Tally::new();
    let mut in_refusals = Tally::with_prefix("refused ");
    for_all_outcomes(|scene, outcome| {
        // The next test is for the case without any mapping to compare with.
        if scene.operation == Operation::Bootstrap && outcome.is_err() {
            return;
        }
        let seen = if outcome.is_ok() { &mut in_reviews } else { &mut in_refusals };
        let without = Replicas::new(without_advice(scene, outcome), &scene.topology);
        for advice in advice_of(outcome) {
            let with = Replicas::after(&advice.review);
            let claims = Claim::read_all(&advice.risks);
            for loss in with.grown_since(&without) {
                assert!(
                    claims.iter().any(|claim| claim.covers(loss, &with)),
                    "{loss:?} grows from {} to {}: {}",
                    without.worst(loss),
                    with.worst(loss),
                    show(advice),
                );
                seen.add(scene.operation);
            }
        }
    });
    in_reviews.assert_has(Operation::ALL);
    in_refusals.assert_has([Operation::Rebalance, Operation::Decommission]);
}

#[test]
fn a_wish_without_advice_has_the_same_plan_and_findings() {
    let mut saved = 0;
    for_all_reviews(|scene, review| {
        if scene.operation == Operation::Bootstrap {
            return;
        }
        let plain = scene.setup().review(&scene.wish.clone().without_advice()).unwrap();
        assert!(plain.advice.is_empty());
        assert_eq!((&plain.plan, plain.verdict), (&review.plan, review.verdict));
        assert_eq!(plain.drawbacks.iter().join("\n"), review.drawbacks.iter().join("\n"));
        saved += review.advice.len();
    });
    figures::coverage("advice", saved);
}

#[test]
fn a_remedy_for_a_bootstrap_has_a_risk_if_one_host_can_stop_bases() {
    let mut seen = 0;
    for_all_outcomes(|scene, outcome| {
        // With 2 replicas, every loss stops bases.
        let could_survive = scene.rules.replicas > Some(2);
        if scene.operation != Operation::Bootstrap || outcome.is_ok() || !could_survive {
            return;
        }
        let loss = Loss { level: Level::Host, harm: Harm::WithoutQuorum };
        for remedy in advice_of(outcome) {
            if Replicas::after(&remedy.review).worst(loss) > 0 {
                assert!(!remedy.risks.is_empty(), "{}", show(remedy));
                seen += 1;
            }
        }
    });
    figures::coverage("seen", seen);
}

#[test]
fn advice_that_restores_more_bases_names_this_as_a_risk() {
    let mut seen = Tally::new();
    for_all_outcomes(|scene, outcome| {
        let restores = |after| Restores::new(&scene.mapping, after, &scene.topology);
        let without = restores(without_advice(scene, outcome));
        for advice in advice_of(outcome) {
            let with = restores(&advice.review.after);
            for (concern, has_grown) in [
                (Concern::EmptyStart, with.from_nothing.len() > without.from_nothing.len()),
                (Concern::LastCopies, with.from_minority.len() > without.from_minority.len()),
            ] {
                if has_grown {
                    let is_named = advice.risks.iter().any(|risk| risk.concern == concern);
                    assert!(is_named, "{with:?} instead of {without:?}: {}", show(advice));
                    seen.add(concern);
                }
            }
        }
    });
    seen.assert_has([Concern::EmptyStart, Concern::LastCopies]);
}

#[test]
fn advice_against_a_loss_reduces_this_loss() {
    let mut seen = Tally::new();
    for_all_reviews(|_, review| {
        for advice in &review.advice {
            let drawback = advice.drawback.as_ref().unwrap();
            assert_eq!(drawback.concern, advice.concern);
            let Some(claim) = Claim::read(drawback) else { continue };
            let without = claim.recount(&Replicas::after(review));
            let with = claim.recount(&Replicas::after(&advice.review));
            assert!(with < without, "{drawback}, and {with} with {}", show(advice));
            seen.add(advice.concern);
        }
    });
    seen.assert_has([Concern::QuorumLoss, Concern::LooseCap]);
}

/// The scene of an operator who follows the advice; `None` if it needs new services.
pub(super) fn followed(scene: &Scene, advice: &Advice) -> Option<Scene> {
    let mut next = scene.clone();
    for setting in next.rules.follow(advice) {
        match setting {
            Setting::Add(_) => return None,
            Setting::Unlock => {
                for service in scene.topology.services() {
                    next.topology =
                        next.topology.with_put_locked(service.address(), false).unwrap();
                }
            }
            Setting::UnlockScore(names) => {
                for name in names {
                    next.topology = next.topology.with_score(&name, 100).unwrap();
                }
            }
            // The other settings are part of the wish, or are limits on moves.
            _ => {
                next.wish = advice.review.wish.clone();
                next.max_moves = advice.review.options.get_max_moves();
                next.max_moves_per_base = advice.review.options.get_max_moves_per_base();
            }
        }
    }
    Some(next)
}

#[test]
fn followed_advice_gives_the_promised_plan() {
    let mut in_reviews = Tally::new();
    let mut in_refusals = Tally::with_prefix("refused ");
    for_all_outcomes(|scene, outcome| {
        let seen = if outcome.is_ok() { &mut in_reviews } else { &mut in_refusals };
        for advice in advice_of(outcome) {
            let Some(next) = followed(scene, advice) else { continue };
            let review = next.review().unwrap_or_else(|error| panic!("{}: {error}", show(advice)));
            let promised = &advice.review;
            assert!(review.plan.changes().eq(promised.plan.changes()), "{}", show(advice));
            assert!(review.after == promised.after, "{}", show(advice));
            assert_eq!(review.verdict, promised.verdict, "{}", show(advice));
            seen.add(scene.operation);
        }
    });
    in_reviews.assert_has(Operation::ALL);
    in_refusals.assert_has([
        Operation::Rebalance,
        Operation::Decommission,
        Operation::Replace,
        Operation::Bootstrap,
    ]);
}

#[test]
fn a_remedy_has_a_plan_that_places_every_base() {
    let mut judged = 0;
    for_all_outcomes(|scene, outcome| {
        let Err(refusal) = outcome else { return };
        for remedy in refusal.remedies() {
            let review = &remedy.review;
            assert!(scene.mapping.apply(&review.plan).unwrap() == review.after, "{}", show(remedy));
            assert_eq!(review.after.missing_bases().count(), 0, "{}", show(remedy));
            judged += 1;
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn a_plan_that_needs_a_change_of_the_cluster_is_not_approved() {
    let mut seen = 0;
    for_all_outcomes(|_, outcome| {
        let Err(refusal) = outcome else { return };
        for change in &refusal.cluster_changes {
            assert!(change.review.approved_plan().is_err(), "{}", show(change));
            seen += 1;
        }
    });
    figures::coverage("seen", seen);
}
