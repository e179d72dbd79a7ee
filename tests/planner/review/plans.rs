//! A reviewed plan verifies, and its changes are in an order that a run can follow.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::review::Review;
use meta0::{Change, Plan, Topology};

use super::recount::is_up;
use super::sample::{Tally, advice_of, for_all_outcomes, for_all_reviews};
use super::scene::Operation;

/// Whether a change leaves a peer in its base that is down. A run then waits for this peer.
fn waits(row: &[&str], changes: &[&Change<'_>], topology: &Topology) -> bool {
    let mut peers: BTreeSet<_> = row.iter().copied().collect();
    changes.iter().any(|change| {
        peers.retain(|&peer| Some(peer) != change.from);
        peers.extend(change.to);
        peers.iter().any(|peer| !is_up(topology, peer))
    })
}

#[test]
fn no_change_waits_for_a_dead_peer_if_another_order_avoids_this() {
    let mut seen = Tally::new();
    for_all_outcomes(|scene, outcome| {
        let advised = advice_of(outcome).into_iter().map(|advice| &advice.review);
        let with_diff = |review: &Review| {
            let diff = scene.mapping.diff_on(&review.after, &review.topology).unwrap();
            assert!(scene.mapping.apply(&diff).unwrap() == review.after);
            [review.plan.clone(), diff].map(|plan| (plan, review.topology.clone()))
        };
        for (plan, topology) in outcome.iter().chain(advised).flat_map(with_diff) {
            let all = plan.changes().collect_vec();
            for (base, row) in &scene.mapping {
                let row = row.collect_vec();
                let changes = all.iter().filter(|change| change.base == base).collect_vec();
                let up = row.iter().filter(|peer| is_up(&scene.topology, peer)).count();
                // A base without a quorum is restored, and waits for no peer.
                if changes.len() < 2 || up == row.len() || up <= row.len() / 2 {
                    continue;
                }
                let mut orders = changes.iter().copied().permutations(changes.len());
                if orders.any(|order| !waits(&row, &order, &topology)) {
                    let shown = changes.iter().join(", ");
                    assert!(!waits(&row, &changes, &topology), "{row:?}: {shown}");
                    seen.add(scene.operation);
                }
            }
        }
    });
    seen.assert_has([Operation::Rebalance, Operation::Decommission, Operation::Replace]);
}

#[test]
fn a_stored_plan_verifies_with_the_topology_of_its_setup() {
    let mut seen = Tally::new();
    for_all_reviews(|scene, review| {
        let setup = scene.setup();
        let plan = Plan::from_json(review.plan.to_json()).unwrap();
        plan.verify(&setup.mapping, &setup.topology).unwrap();
        assert!(setup.mapping.apply(&plan).unwrap() == review.after);
        seen.add((scene.operation, setup.topology.has_weights()));
    });
    seen.assert_has(Operation::ALL.into_iter().cartesian_product([false, true]));
}

#[test]
fn the_plan_of_advice_verifies_with_the_topology_of_its_review() {
    for_all_outcomes(|scene, outcome| {
        for advice in advice_of(outcome) {
            let verified = advice.review.plan.verify(&scene.mapping, &advice.review.topology);
            assert!(verified.is_ok(), "{:?}: {verified:?}", advice.proposal.settings);
        }
    });
}
