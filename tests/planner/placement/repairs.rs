//! Examples in which a missing replica is replaced if any service has room for it.

use std::assert_matches;

use itertools::Itertools;
use meta0::reports::BreachKind;
use meta0::{DeadBases, DecommissionOptions, Level, RebalanceError, RebalanceOptions, Rules};

use crate::notation::{self, filled, topology};

/// `e` has room for two replicas, and `f` for one. Base 9 needs both.
#[test]
fn the_bases_with_the_fewest_replicas_up_get_the_room() {
    let cluster = topology("a=h1<16 b=h2<16 c=h3<16 d=h4<14 e=h5<14 f=h6<2 x=h7!down y=h8!down");
    let before = filled(
        1,
        &["a", "b", "c", "d", "e"],
        "0: a b c d x | 1: a b c d x | 9: a b c x y | A: a b c f x",
    );
    let plan = before.rebalance(&cluster, &RebalanceOptions::new(Rules::new(5).unwrap())).unwrap();
    let after = before.apply(&plan).unwrap();
    let base = before.digits().base(9).unwrap();
    assert!(after.services_of(base).all(|name| name < "x"), "{plan}");
}

/// Each base lacks `b` and `c`. A flow for each base would take hours.
#[test]
fn little_room_goes_to_different_bases() {
    let topology = notation::topology("a=h1.v b=h2.v<3 c=h3.v<2 x=h4.v!down y=h5.v!down");
    let mapping = notation::filled(4, &["a", "x", "y"], "");
    let plan = mapping.rebalance(&topology, &RebalanceOptions::new(notation::rules(3, 1))).unwrap();
    assert_eq!((plan.moves(), plan.shortfall().unwrap().without_room.len()), (5, 65_536));
}

#[test]
fn a_drain_waits_if_the_room_is_needed_for_a_dead_host() {
    let cluster = topology("a=h1<12 b=h2<4 c=h3 x=h4!down");
    let rows = (0..16).map(|base| format!("{base:X}: {}", if base < 12 { "c" } else { "x" }));
    let before = notation::mapping(1, &rows.collect_vec().join("|"));
    let options = RebalanceOptions::new(Rules::new(1).unwrap())
        .dead(meta0::DeadBases::Recreate)
        .drain(["c", "a"]);
    let plan = before.rebalance(&cluster, &options).unwrap();
    assert!(plan.changes().all(|change| change.from == Some("x")) && plan.moves() == 4, "{plan}");
    let left = plan.shortfall().unwrap();
    assert_eq!((left.without_room.len(), left.max_load), (0, Some(16)));
    assert_eq!(left.report.count(BreachKind::Unavailable), 0);
}

#[test]
fn without_a_missing_replica_too_little_room_is_an_error() {
    let before = filled(1, &["c"], "");
    let options = RebalanceOptions::new(Rules::new(1).unwrap()).drain(["c"]);
    let refused = before.rebalance(&topology("a=h1<4 b=h2<4 c=h3"), &options);
    assert_matches!(refused, Err(RebalanceError::Unsatisfiable(error)) if error.max_load == Some(8));
}

#[test]
fn short_bases_get_the_room_that_is_left() {
    let cluster = topology("a=h1 b=h2 c=h3<10");
    let before = filled(1, &["a", "b"], "0: a b c");
    let options = RebalanceOptions::new(Rules::new(3).unwrap());
    let plan = before.rebalance(&cluster, &options).unwrap();
    assert_eq!((plan.moves(), plan.shortfall().unwrap().without_room.len()), (9, 6));
    assert!(before.apply(&plan).unwrap().rebalance(&cluster, &options).unwrap().is_empty());
}

#[test]
fn a_base_that_gets_one_of_two_replicas_loses_both_dead_peers() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4 e=h5<2 x=h6!down y=h7!down");
    let before = filled(1, &["a", "b", "c", "x", "y"], "");
    let after =
        before.apply(&before.rebalance(&cluster, &RebalanceOptions::default()).unwrap()).unwrap();
    assert_eq!(after.iter().map(|(_, row)| row.len()).counts(), [(4, 14), (5, 2)].into());
    assert!(after.count_bases_by_service().all(|(name, load)| name < "x" || load == 0));
}

#[test]
fn a_drain_or_a_number_of_replicas_that_doesnt_fit_delays_no_repair() {
    let cluster = topology("x=r1.h1.v!down a=r1.h2.v b=r2.h3.v c=r3.h4.v");
    let before = filled(1, &["a", "b", "c"], "0: x b c");
    let rules = |replicas| Rules::new(replicas).unwrap().at_most(Level::Rack, 1).unwrap();
    let plans = [
        before.rebalance(&cluster, &RebalanceOptions::new(rules(3)).drain(["r3"])).unwrap(),
        before.rebalance(&cluster, &RebalanceOptions::new(rules(5))).unwrap(),
        before
            .decommission(&cluster, ["x"], &DecommissionOptions::new(rules(3)).drain(["r3"]))
            .unwrap(),
    ];
    for plan in plans {
        assert_eq!(before.apply(&plan).unwrap(), filled(1, &["a", "b", "c"], ""));
        assert!(plan.shortfall().unwrap().unsatisfiable.is_some());
        assert!(plan.verify(&before, &cluster).unwrap().is_minimal());
    }
}

#[test]
fn a_base_that_a_closed_service_leaves_short_loses_both_dead_peers() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4 e=h5!locked x=h6!down y=h7!down");
    let before = filled(1, &["a", "b", "c", "x", "y"], "");
    let plan = before.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert_eq!(before.apply(&plan).unwrap(), filled(1, &["a", "b", "c", "d"], ""));
    assert_eq!(plan.shortfall().unwrap().without_room.len(), 16);
}

#[test]
fn a_base_gets_all_replicas_that_a_closed_service_leaves_room_for() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4 e=h5!locked x=h6!down");
    let before = filled(0, &["x"], "");
    let options = RebalanceOptions::new(Rules::new(5).unwrap()).dead(DeadBases::Recreate);
    let plan = before.rebalance(&cluster, &options).unwrap();
    assert_eq!(before.apply(&plan).unwrap(), filled(0, &["a", "b", "c", "d"], ""));
}

/// Held bases keep many replicas on services without a share. The even caps of the other replicas leave no room
/// for a third one.
#[test]
fn a_base_without_room_under_the_even_caps_loses_no_replica() {
    let cluster = topology(
        "a=h0.v0*500<12 b=h0.v0<5 c=h0.v0*7 d=h0.v0*500<11 e=h0.v1*3<6 f=h0.v2*2<6 \
         g=h1.v0*3<5 h=h1.v1*2 i=h1.v1*2 j=h1.v1*7",
    );
    let rows = "0: d g x | 1: f j x | 2: d j x | 3: a e x | 4: d g x | 5: d j x | 6: a h x | 9: e h x | \
                A: c j x | B: f j x | C: a j x | E: d g x | F: f j x";
    let before = filled(1, &["a", "i", "x"], rows);
    let held = ["0", "2", "3", "4", "5", "6", "9", "A", "B", "C", "E"];
    let options = RebalanceOptions::new(Rules::new(3).unwrap().spread(true))
        .drain(["e", "j"])
        .hold_bases(held.map(|name| notation::base(before.digits(), name)));
    let plan = before.rebalance(&cluster, &options).unwrap();
    plan.verify(&before, &cluster).unwrap();
    assert!(before.apply(&plan).unwrap().iter().all(|(_, row)| row.len() == 3), "{plan}");
}

#[test]
fn a_repair_with_spread_verifies_if_most_bases_have_no_quorum() {
    let cluster = topology(
        "a=x.r0.h0.v0<8!down b=x.r0.h0.v1<8 c=x.r0.h0.v2<8 d=y.r1.h1.v<8!down e=y.r1.h2.v<8 \
         f=y.r1.h3.v0<8!down g=y.r1.h3.v1<8!down h=y.r2.h4.v<8!down i=z.r3.h5.v<8!down j=z.r4.h6.v<8!down",
    );
    let rows = "0: c g i | 1: b d j | 2: a f j | 4: b g j | 5: b f j | 6: c d i | 8: a e j | 9: c f j | \
                A: c g i | B: b d i | C: c g i | D: c f j | E: b d j";
    let before = filled(1, &["a", "e", "i"], rows);
    let rules = Rules::new(3).unwrap().spread(true);
    let rules = rules.at_most(Level::Rack, 2).unwrap().at_most(Level::Host, 2).unwrap();
    let options = RebalanceOptions::new(rules).dead(DeadBases::Leave);
    before.rebalance(&cluster, &options).unwrap().verify(&before, &cluster).unwrap();
}

#[test]
fn fewer_services_than_replicas_still_end_a_bare_quorum() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4 x=h5!down y=h6!down");
    let before = filled(1, &["a", "b", "c", "x", "y"], "");
    let plan = before.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert_eq!(before.apply(&plan).unwrap(), filled(1, &["a", "b", "c", "d"], ""));
    plan.verify(&before, &cluster).unwrap();
}

/// Base 0 would have three replicas if it kept the one on `c`.
#[test]
fn known_gap_a_hold_lets_a_drain_go_before_the_repair_of_a_short_base() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    let before = filled(1, &["a", "b", "d"], "0: a c");
    let options = RebalanceOptions::default().drain(["c"]).hold(["d"]);
    let after = before.apply(&before.rebalance(&cluster, &options).unwrap()).unwrap();
    assert_eq!(after, filled(1, &["a", "b", "d"], "0: a b"));
}

#[test]
fn a_drain_that_the_caps_rule_out_delays_no_repair_of_a_short_base() {
    let cluster = topology("a=h1.v b=h2.v c=h3.v");
    let rules = meta0::Rules::new(3).unwrap().min_dist(meta0::MinDist::HOST);
    let before = filled(1, &["a", "b", "c"], "0: a c");
    let plan = before.rebalance(&cluster, &RebalanceOptions::new(rules).drain(["c"])).unwrap();
    assert_eq!(before.apply(&plan).unwrap(), filled(1, &["a", "b", "c"], ""));
}

#[test]
fn a_repair_takes_no_peer_from_a_dead_base_that_gets_no_replica() {
    let cluster = topology("a=h1.v<1 b=h2.v!down");
    let before = filled(1, &["x"], "0: b x");
    let options = RebalanceOptions::new(meta0::Rules::new(1).unwrap()).hold(["b"]);
    let plan = before.rebalance(&cluster, &options.dead(meta0::DeadBases::Recreate)).unwrap();
    assert!(plan.changes().all(|change| change.base.index() > 0), "{plan:?}");
    assert_eq!(plan.moves(), 1);
}

/// The first plan repairs all bases, and the drain waits. The second one is an error, and not empty.
#[test]
fn known_gap_a_drain_that_does_not_fit_is_refused_after_the_repair() {
    let cluster = topology(
        "a00=s0.r0.h0.v0 a01=s0.r1.h1.v1 a02=s0.r0.h2.v2<8 a10=s1.r0.h0.v0 a11=s1.r1.h1.v1!locked a12=s1.r0.h2.v2!locked",
    );
    let before = crate::notation::mapping(
        1,
        "0: a02 a11 a12 | 1: a02 a10 | 2: a10 a11 a12 | 3: a02 a10 a11 | 4: a01 a11 | 5: a01 a02 a12 | 6: a00 a11 a12 | \
         7: a00 a01 a12 | 8: a01 a10 a12 | 9: a00 a01 a10 | A: a10 a11 | B: a00 a01 | C: a00 a10 a12 | D: a00 a01 a11 | \
         E: a01 a02 a10 | F: a00 a10 a11",
    );
    let options =
        RebalanceOptions::new(meta0::Rules::new(3).unwrap()).tolerance("10%".parse().unwrap());
    let options = options.drain(["a10"]).hold(["a12", "a01"]);
    let after = before.apply(&before.rebalance(&cluster, &options).unwrap()).unwrap();
    assert!(after.iter().all(|(_, row)| row.len() == 3));
    assert!(after.managed_bases("a10").next().is_some());
    assert!(after.rebalance(&cluster, &options).is_err());
}

#[test]
fn known_gap_a_series_with_holds_and_closed_services_can_take_more_moves() {
    let cluster = topology(
        "a00=s.r0.h0.v0!locked a01=s.r0.h0.v1 a02=s.r0.h1.v2!locked a03=s.r0.h1.v3 a04=s.r0.h2.v4 a10=s.r1.h0.v0 \
         a11=s.r1.h0.v1 a12=s.r1.h1.v2 a13=s.r1.h1.v3!locked a14=s.r1.h2.v4!locked a20=s.r2.h0.v0!locked \
         a21=s.r2.h0.v1 a22=s.r2.h1.v2",
    );
    let mut mapping = crate::notation::mapping(
        1,
        "0: a03 a04 a11 a13 a20 | 1: a00 a10 a13 a14 | 2: a00 a02 a12 a13 a14 | 3: a00 a04 a14 a21 a22 | \
         4: a10 a11 a12 a13 a14 | 5: a00 a12 a14 a20 a22 | 6: a02 a03 a10 a14 a21 | 7: a01 a04 a11 a13 a14 | \
         8: a00 a10 a12 a21 a22 | 9: a01 a02 a04 a10 a21 | A: a02 a03 a04 a10 a12 | B: a01 a04 a11 a21 | \
         C: a03 a04 a10 a22 | D: a02 a12 a13 a21 | E: a00 a10 a14 a20 | F: a00 a10 a13 a14 a22",
    );
    let options = RebalanceOptions::new(meta0::Rules::new(5).unwrap()).drain(["a01"]);
    let options = options.hold(["a00", "a11", "a12", "a10", "a14", "a03", "a20"]);
    let complete = mapping.rebalance(&cluster, &options).unwrap().moves();
    let mut moves = 0;
    while let part = mapping.rebalance(&cluster, &options.clone().max_moves(6)).unwrap()
        && !part.is_empty()
    {
        moves += part.moves();
        mapping = mapping.apply(&part).unwrap();
    }
    assert!(moves > complete, "{moves} for {complete}");
}
