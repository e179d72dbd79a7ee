//! The verdict and the drawbacks of a review agree with the recount.

use meta0::questions::Harm;
use meta0::review::{Concern, Drawback, Relevance, Review, Verdict};

use super::claim::Claim;
use super::recount::{Loss, Replicas, Restores};
use super::sample::{Tally, advice_of, for_all_outcomes, for_all_reviews, reviews_of};
use super::scene::Operation;
use crate::domains;

/// Whether a larger loss needs no warning: it stopped bases before, and stops at most twice as many.
fn is_only_a_note(loss: Loss, before: &Replicas, after: &Replicas) -> bool {
    loss.harm == Harm::WithoutQuorum && after.worst(loss) <= 2 * before.worst(loss)
}

/// Each worst loss that a plan makes larger needs no warning, and the short report names it.
fn assert_larger_losses_are_notes(before: &Replicas, review: &Review) {
    let after = Replicas::after(review);
    let mut claims = Claim::read_all(&review.drawbacks);
    claims.retain(|claim| claim.drawback.relevance != Relevance::Minor);
    for loss in after.grown_since(before) {
        assert!(is_only_a_note(loss, before, &after), "{loss:?}");
        assert!(claims.iter().any(|claim| claim.covers(loss, &after)), "{loss:?}");
    }
}

#[test]
fn an_ok_plan_restores_no_base_and_doubles_no_loss() {
    let mut seen = Tally::new();
    for_all_outcomes(|scene, outcome| {
        let before = Replicas::new(&scene.mapping, &scene.topology);
        for review in reviews_of(outcome) {
            if review.verdict != Verdict::Ok {
                continue;
            }
            seen.add(scene.operation);
            let restores = Restores::new(&scene.mapping, &review.after, &scene.topology);
            assert!(restores.from_nothing.is_empty(), "{restores:?}");
            assert!(restores.from_minority.is_empty(), "{restores:?}");
            assert!(review.drawbacks.iter().all(|drawback| !drawback.is_warning));
            if scene.operation != Operation::Bootstrap {
                assert_larger_losses_are_notes(&before, review);
            }
        }
    });
    seen.assert_has(Operation::ALL);
}

/// The facts on which the approval of a plan depends.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Grounds {
    is_ok: bool,
    has_mistakes: bool,
}

#[test]
fn a_plan_is_approved_exactly_if_it_is_ok_or_a_repair_and_the_input_has_no_mistake() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        if review.is_repair() {
            let restores = Restores::new(&scene.mapping, &review.after, &scene.topology);
            assert!(restores.from_nothing.is_empty() && restores.from_minority.is_empty());
            let mut leavers = review.plan.changes().map(|change| change.from.unwrap());
            assert!(leavers.all(|name| !domains::find(&scene.topology, name).unwrap().is_up()));
        }
        let is_ok = review.verdict == Verdict::Ok || review.is_repair();
        let has_mistakes = !review.mistakes.is_empty();
        let expected = (is_ok && !has_mistakes).then_some(&review.plan);
        assert_eq!(review.approved_plan().ok(), expected);
        seen.add(Grounds { is_ok, has_mistakes });
    });
    seen.assert_has([
        Grounds { is_ok: true, has_mistakes: false },
        Grounds { is_ok: false, has_mistakes: false },
        Grounds { is_ok: false, has_mistakes: true },
    ]);
}

#[test]
fn each_loss_has_the_number_of_bases_of_the_recount() {
    let mut seen = Tally::new();
    let mut assert_numbers = |drawbacks: &[Drawback], review: &Review| {
        let after = Replicas::after(review);
        for claim in Claim::read_all(drawbacks).into_iter().filter(Claim::is_counted) {
            assert_eq!(claim.drawback.bases, claim.recount(&after), "{}", claim.drawback);
            seen.add(claim.drawback.concern);
        }
    };
    for_all_outcomes(|scene, outcome| {
        for review in reviews_of(outcome) {
            assert_numbers(&review.drawbacks, review);
        }
        for advice in advice_of(outcome) {
            let (last, next): (Vec<_>, Vec<_>) = advice
                .risks
                .iter()
                .cloned()
                .partition(|risk| risk.text.starts_with("after all plans"));
            assert_numbers(&next, &advice.review);
            if !last.is_empty() {
                let Review { topology, options, .. } = advice.review.clone();
                let options = options.max_moves(usize::MAX).max_moves_per_base(usize::MAX);
                let setup = meta0::files::Setup::new(topology, scene.setup().mapping, options);
                assert_numbers(&last, &setup.review(&scene.wish).unwrap());
            }
        }
    });
    seen.assert_has([
        Concern::DataLoss,
        Concern::QuorumLoss,
        Concern::LargerLoss,
        Concern::LargerDataLoss,
        Concern::LooseCap,
        Concern::WorstLoss,
    ]);
}

#[test]
fn restored_and_empty_bases_have_a_warning_with_their_number() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        let restores = Restores::new(&scene.mapping, &review.after, &scene.topology);
        assert!(scene.recreates_dead_bases || restores.from_nothing.is_empty(), "{restores:?}");
        for (concern, bases) in [
            (Concern::EmptyStart, restores.from_nothing),
            (Concern::LastCopies, restores.from_minority),
        ] {
            let warning = review.find(concern).filter(|drawback| drawback.is_warning);
            let reported = warning.map_or(0, |warning| warning.bases);
            assert_eq!(reported, bases.len() as u64, "{concern:?}");
            if reported > 0 {
                seen.add(concern);
            }
        }
    });
    seen.assert_has([Concern::EmptyStart, Concern::LastCopies]);
}

#[test]
fn each_worst_loss_that_has_grown_is_named() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        if scene.operation == Operation::Bootstrap {
            return;
        }
        let before = Replicas::new(&scene.mapping, &scene.topology);
        let after = Replicas::after(review);
        let claims = Claim::read_all(&review.drawbacks);
        for loss in after.grown_since(&before) {
            let is_warned = claims.iter().any(|claim| claim.drawback.is_warning);
            assert!(is_warned || is_only_a_note(loss, &before, &after), "{loss:?} has grown");
            assert!(
                claims.iter().any(|claim| claim.covers(loss, &after)),
                "{loss:?} grows from {} to {}: {:?}",
                before.worst(loss),
                after.worst(loss),
                review.drawbacks.iter().map(ToString::to_string).collect::<Vec<_>>(),
            );
            seen.add(scene.operation);
        }
    });
    seen.assert_has([Operation::Rebalance, Operation::Decommission, Operation::Replace]);
}
