//! Budgets of fixed clusters: which repairs get the moves, and what the plan reports.
//!
//! Services that a topology doesn't list, such as `x` and `y`, are gone.

use itertools::Itertools;
use meta0::reports::BreachKind;
use meta0::{CheckOptions, Level, PrefixMapping};

use crate::depth;
use crate::notation::{self, digits, filled, rebalancing, rules, topology};
use crate::restricted::{lettered, read_fixture, read_topology, rebalanced, reported_budget};

/// Both racks are in their bands. The services `a` and `c` have one replica too many, and `b` and
/// `d` lack one.
///
/// All bases of `a` have a replica on the host of `b`, so `a` can only give to `d`. Likewise, `c`
/// can only give to `b`. The first move takes both racks out of their bands, and the second one
/// takes them back.
#[test]
fn the_best_move_is_not_made_if_it_makes_a_load_worse() {
    let topology = topology("a=r1.h1.v b=r1.h2.v x=r1.h2.w c=r2.h3.v d=r2.h4.v y=r2.h4.w");
    let mapping = lettered("ax ax ax ax ax ab ab cy cy cy cy cy cd cd bd bd");
    let options = rebalancing(rules(2, 2).level(Level::Volume));
    let curve = mapping.rebalance_curve(&topology, &options).unwrap();
    assert_eq!(curve.moves(), 2);
    assert_eq!(curve.after(1).misplaced, 1);

    let plan = |limit| mapping.rebalance(&topology, &options.clone().max_moves(limit)).unwrap();
    assert_eq!(plan(0).moves(), 0);
    assert_eq!(plan(1).moves(), 0);
    assert_eq!(plan(2).moves(), 2);

    let budget = reported_budget(&plan(1));
    assert_eq!(budget.misplaced, 2);
    assert_eq!(budget.least_misplaced, 1);
    assert!(!budget.is_best());
}

/// Every base has lost a replica. Base 0 has lost two, and with them its quorum. It gets the first
/// move, although it needs the most moves to become valid.
#[test]
fn a_quorum_is_restored_before_other_bases_are_repaired() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "0: b x y");
    let options = rebalancing(notation::rules(3, 1));
    for (max_moves, without_quorum, invalid) in [(0, 1, 16), (1, 0, 16), (2, 0, 15), (16, 0, 1)] {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(max_moves)).unwrap();
        let after = mapping.apply(&plan).unwrap();
        let budget = reported_budget(&plan);
        assert!(budget.is_best(), "{budget:?}");
        assert_eq!(after.bases_without_quorum(&topology).len(), without_quorum, "{budget:?}");
        assert_eq!(budget.to_mend, invalid, "{budget:?}");
    }

    let after = rebalanced(&mapping, &topology, &options.clone().hold(["a"]).max_moves(1));
    assert_eq!(after.bases_without_quorum(&topology), [], "a hold doesn't change the order");

    let curve = mapping.rebalance_curve(&topology, &options).unwrap();
    assert_eq!(curve.to_revive, 1);
    assert_eq!(curve.moves_to_revive, 1);
}

/// No load may rise. But bases 2 and 3 have excess replicas on the services that base 0 needs.
#[test]
fn excess_replicas_make_room_for_a_short_base() {
    let topology = topology("a=r1.h1.v b=r2.h1.v c=r3.h1.v d=r4.h1.v e=r1.h2.v");
    let other_bases = "bcd abcd abcd abc bcd cda dab abc bcd cda dab abc bcd cda dab";
    let budget = |first_base: &str, max_moves| {
        let mapping = lettered(&format!("{first_base} {other_bases}"));
        let options = rebalancing(rules(3, 3)).max_moves(max_moves);
        reported_budget(&mapping.rebalance(&topology, &options).unwrap())
    };

    let without_quorum = budget("axy", 1);
    assert_eq!(without_quorum.to_revive_before, 1);
    assert_eq!(without_quorum.to_revive, 0);

    let short = budget("a", 2);
    assert_eq!(short.to_mend_before, 3);
    assert_eq!(short.to_mend, 0);
}

/// No plan repairs more than 2 of the 7 invalid bases, but another plan leaves fewer replicas
/// misplaced.
#[test]
fn a_budget_that_repairs_only_some_bases_claims_no_more_than_is_proven() {
    let topology = topology("a=h0.d0 b=h1.d0 c=h1.d1");
    let mapping = lettered("bc a bc ac ab ab ab ac bc ab ac a bc ab a ac");
    let options = rebalancing(rules(2, 2)).max_moves(2);

    let budget = reported_budget(&mapping.rebalance(&topology, &options).unwrap());
    assert_eq!(budget.to_mend, 5);
    assert_eq!(budget.least_to_mend, 5);
    assert!(!budget.is_best(), "{budget:?}");
    assert!(budget.misplaced > budget.least_misplaced, "{budget:?}");
    assert!(budget.to_string().contains("no plan repairs more"), "{budget}");
}

/// Base D can only be copied to `b` or `c`, which are full. So another base has to move from there
/// to `a`. Bases 0 to 3 have no replica to copy, and come last.
#[test]
fn another_base_makes_room_for_one_without_quorum() {
    let topology = topology("a=h1 b=h2 c=h3");
    let mapping = filled(1, &["b", "c"], "0: x y | 1: x y | 2: x y | 3: x y | D: a x");
    let options = rebalancing(notation::rules(2, 1));
    for (max_moves, to_revive) in [(1, 1), (2, 0), (5, 0)] {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(max_moves)).unwrap();
        assert!(plan.moves() <= max_moves);
        assert_eq!(reported_budget(&plan).to_revive, to_revive, "{max_moves} moves");
    }
}

/// In a cluster of 1,000 services, 256 bases each have one replica that is too close. Most loads
/// are at an end of their band, so a service that loses one base has to get another one.
#[test]
fn every_move_repairs_a_base_while_some_are_invalid() {
    let topology = read_topology("services-1000-some-ids.conscience.json");
    let json = read_fixture("mapping-1000-too-close.digits3.json");
    let mapping = PrefixMapping::from_json(&json, digits(3)).unwrap();
    for max_moves in depth::pick(vec![100], vec![10, 50, 100, 200]) {
        let limited = rebalancing(rules(3, 4)).max_moves(max_moves);
        for options in [
            limited.clone(),
            limited.clone().max_moves_per_base(99),
            limited.clone().max_moves_per_base(1),
        ] {
            let plan = mapping.rebalance(&topology, &options).unwrap();
            let budget = reported_budget(&plan);
            assert_eq!(plan.moves(), max_moves, "{budget:?}");
            assert_eq!(budget.to_mend, 256 - max_moves, "{budget:?}");
        }

        let held_base = mapping.digits().base(5).unwrap();
        let after = rebalanced(&mapping, &topology, &limited.hold_bases([held_base]));
        let report = after.check(&topology, &CheckOptions::new(rules(3, 4)));
        assert_eq!(report.count(BreachKind::TooClose), 256 - max_moves as u64);
    }
}

/// Base 2 is missing and needs two replicas. Only `d` has room for replicas.
#[test]
fn a_missing_base_gets_one_replica_if_the_limit_is_one_move() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = lettered("ab ac - bc bd cd ab ac ad bc bd cd ab ac ad bc");
    let options = rebalancing(notation::rules(2, 1));

    let plan = mapping.rebalance(&topology, &options.clone().max_moves(1)).unwrap();
    let changes = plan.changes().collect_vec();
    assert_eq!(changes.len(), 1, "{plan}");
    assert_eq!(changes[0].base.index(), 2);
    assert_eq!(changes[0].from, None);
    assert_eq!(changes[0].to, Some("d"));

    let budget = reported_budget(&plan);
    assert_eq!(budget.to_mend, 1);
    assert_eq!(budget.misplaced, 1);

    let curve = mapping.rebalance_curve(&topology, &options).unwrap();
    for (moves, misplaced) in [(0, 2), (1, 1), (2, 1), (3, 0)] {
        assert_eq!(curve.after(moves).misplaced, misplaced, "after {moves} moves");
    }
}

/// Bases 1 and 2 have no replica that is up. After one move each, they have such a replica and no
/// quorum. The budget still counts only base 0.
#[test]
fn a_dead_base_does_not_count_as_a_quorum_to_restore() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5 f=h6");
    let mapping = filled(1, &["a", "b", "c"], "0: a x y | 1: x y z | 2: x y z");
    let options = rebalancing(notation::rules(3, 1)).max_moves(3);
    for options in [options.clone(), options.max_moves_per_base(1)] {
        let budget = reported_budget(&mapping.rebalance(&topology, &options).unwrap());
        assert_eq!(budget.to_revive_before, 1);
        assert_eq!(budget.to_revive, 0);
        assert!(budget.to_string().contains(" 1 of 1 base, "), "{budget}");
    }
}

/// Ten bases need two moves each for a quorum, so ten moves are enough for five bases.
#[test]
fn moves_go_only_to_as_many_bases_as_can_get_a_quorum() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5 f=h6 g=h7");
    let without_quorum = (0..10).map(|base| format!("{base}: a v w x y")).join(" | ");
    let mapping = filled(1, &["a", "b", "c", "d", "e"], &without_quorum);
    let options = rebalancing(notation::rules(5, 1)).max_moves(10);
    for options in [options.clone(), options.hold(["b"])] {
        let after = rebalanced(&mapping, &topology, &options);
        assert_eq!(after.bases_without_quorum(&topology).len(), 5);
    }
}

#[test]
fn the_text_of_a_budget_states_the_result_and_the_bound() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "");
    let text = |max_moves| {
        let options = rebalancing(notation::rules(3, 1)).max_moves(max_moves);
        reported_budget(&mapping.rebalance(&topology, &options).unwrap()).to_string()
    };
    assert_eq!(
        text(9),
        "9 moves repair 9 of 16 invalid bases, leave 15 of 24 replicas misplaced; no plan does \
         more; the next improvement takes 1 move"
    );
    assert_eq!(
        text(20),
        "20 moves repair 16 of 16 invalid bases, leave 4 of 24 replicas misplaced; no plan does \
         more; the next improvement takes 1 move"
    );
}

/// Base E lacks a replica, and base F has no quorum.
#[test]
fn the_first_move_restores_a_quorum() {
    let topology = topology(
        "a0=s1.r0.h0.d0 a2=s1.r0.h1.d0 a4=s2.r0.h0.d1 a5=s0.r0.h0.d0 a6=s2.r0.h0.d2 a7=s2.r0.h1.d1",
    );
    let topology = topology.with_up("a0", false).unwrap().with_up("a4", false).unwrap();
    let mapping = filled(1, &["a2", "a5", "a6"], "E: a6 a7 | F: a0 a4 a5");
    for max_moves in 1..4 {
        let options = rebalancing(rules(3, 3)).max_moves(max_moves);
        let after = rebalanced(&mapping, &topology, &options);
        assert_eq!(after.bases_without_quorum(&topology), [], "{max_moves} moves");
    }
}
