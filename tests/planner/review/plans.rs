//! A reviewed plan verifies, and its changes are in an order that a run can follow.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Change, Plan, Topology};

use super::recount::is_up;
use super::sample::{Tally, advice_of, for_all_outcomes, for_all_reviews, reviews_of};
use super::scene::{Operation, Scene};

/// Whether a change leaves a peer in its base that is down. A run then waits for this peer.
fn waits(row: &[&str], changes: &[&Change<'_>], topology: &Topology) -> bool {
    let mut peers: BTreeSet<_> = row.iter().copied().collect();
    for change in changes {
        peers.retain(|&peer| Some(peer) != change.from);
        peers.extend(change.to);
        if peers.iter().any(|peer| !is_up(topology, peer)) {
            return true;
        }
    }
    false
}

/// Asserts that the changes of each base wait for no peer, if any order of them avoids this.
/// Returns the number of bases for which this was checked.
fn assert_no_needless_wait(scene: &Scene, plan: &Plan, topology: &Topology) -> usize {
    let all_changes = plan.changes().collect_vec();
    let mut checked = 0;
    for (base, row) in &scene.mapping {
        let row = row.collect_vec();
        let changes = all_changes.iter().filter(|change| change.base == base).collect_vec();
        let up = row.iter().filter(|peer| is_up(&scene.topology, peer)).count();
        // A base without a quorum is restored, and waits for no peer.
        if changes.len() < 2 || up == row.len() || up <= row.len() / 2 {
            continue;
        }

        let mut orders = changes.iter().copied().permutations(changes.len());
        if orders.any(|order| !waits(&row, &order, topology)) {
            assert!(!waits(&row, &changes, topology), "{row:?}: {}", changes.iter().join(", "));
            checked += 1;
        }
    }
    checked
}

#[test]
fn no_change_waits_for_a_dead_peer_if_another_order_avoids_this() {
    let mut seen = Tally::new();
    for_all_outcomes(|scene, outcome| {
        for review in reviews_of(outcome) {
            let diff = scene.mapping.diff(&review.after, &review.topology).unwrap();
            assert_eq!(scene.mapping.apply(&diff).unwrap(), review.after);
            for plan in [&review.plan, &diff] {
                if assert_no_needless_wait(scene, plan, &review.topology) > 0 {
                    seen.add(scene.operation);
                }
            }
        }
    });
    seen.assert_has([Operation::Rebalance, Operation::Decommission, Operation::Replace]);
}

#[test]
fn a_stored_plan_verifies_with_the_topology_of_its_setup() {
    let mut with_weights = Tally::new();
    let mut without_weights = Tally::with_prefix("unweighted ");
    for_all_reviews(|scene, review| {
        let setup = scene.setup();
        let plan = Plan::from_json(review.plan.to_json()).unwrap();
        plan.verify(&setup.mapping, &setup.topology).unwrap();
        assert_eq!(setup.mapping.apply(&plan).unwrap(), review.after);
        if setup.topology.has_weights() {
            with_weights.add(scene.operation);
        } else {
            without_weights.add(scene.operation);
        }
    });
    with_weights.assert_has(Operation::ALL);
    without_weights.assert_has(Operation::ALL);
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
