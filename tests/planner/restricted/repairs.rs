//! The order in which a limited plan repairs bases, and the replicas that they keep.

use meta0::{Level, RebalanceOptions, Rules, Tolerance};

use super::{assert_no_worse, count_invalid, crowded_rack};
use crate::instance::{Instance, Size, for_all, satisfiable};

use crate::notation::{base, digits, filled, mapping, rules, show, topology};

#[test]
fn a_base_without_a_service_is_repaired_before_loads_are() {
    let topology = topology("a=h1 b=h2");
    let rows = "0123456789ABCDE".chars().map(|base| format!("{base}: a | "));
    let mapping = mapping(1, &(rows.collect::<String>() + "F: dead"));
    let plan = |most| {
        let options = RebalanceOptions::new(rules(1, 1)).max_moves(most);
        mapping.rebalance(&topology, &options).unwrap()
    };
    assert_eq!((plan(8).moves(), plan(7).moves()), (8, 7));
    assert_eq!(plan(1).changed_bases().map(|base| base.to_string()).collect::<Vec<_>>(), ["F"]);
}

/// The copy on `c`, which is drained, is the only one that is up. It goes once `b` has it.
#[test]
fn a_limit_deletes_no_live_copy_beside_one_that_is_held_and_down() {
    let topology = topology("a=h1.v1!down b=h2.v1 c=h1.v2");
    let mapping = filled(1, &["a", "c"], "");
    let options = RebalanceOptions::new(rules(1, 2)).hold(["a"]).drain(["c"]);
    for most in [0, 3, 16] {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
        assert_eq!((plan.moves(), plan.removals()), (most, 0));
        assert!(mapping.apply(&plan).unwrap().dead_bases(&topology).is_empty());
    }
}

/// `y` is held and down. One new copy gives the base a quorum only if `x` keeps its copy until the
/// next plan.
#[test]
fn a_drained_copy_stays_while_a_limit_leaves_no_quorum_without_it() {
    let topology = topology("a=h1 b=h2 c=h3 x=h4 y=h5!down");
    let mapping = filled(1, &["a", "b", "c"], "F: x y");
    let options = RebalanceOptions::new(rules(3, 1));
    let options = options.hold(["y"]).drain(["x"]).max_moves(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let after = mapping.apply(&plan).unwrap();
    let with = |new: &str| filled(1, &["a", "b", "c"], &format!("F: {new} x y"));
    assert!(["a", "b", "c"].map(with).contains(&after), "{}", show(&after));
}

/// One new copy gives the base a quorum. It had three copies and keeps as many, although two of them
/// share a rack and one is dead.
#[test]
fn a_limit_leaves_a_base_as_many_replicas_as_it_had() {
    let topology = topology("a=r2.h.a b=r1.h.b c=r2.h.c!down d=r0.h.d!down e=r2.h.e f=r0.h.f");
    let mapping = filled(1, &["a", "b", "f"], "D: c d e");
    let options = RebalanceOptions::new(Rules::new(3).unwrap().at_most(Level::Rack, 1).unwrap());
    let plan = mapping.rebalance(&topology, &options.hold(["b"]).max_moves(1)).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert_eq!(show(&after), show(&filled(1, &["a", "b", "f"], "D: c e f")));
}

/// The base has room only where it was, since `c` is held. It keeps its live copy until the next plan.
#[test]
fn a_limit_leaves_a_crowded_base_as_many_replicas_as_it_had() {
    let topology = topology("a=s0.r.h.v!0 b=s0.r.h.v!down c=s1.r.h.v d=s0.r.h.v e=s0.r.h.v");
    let mapping = filled(1, &["c", "d"], "3: a b");
    let options = RebalanceOptions::new(rules(2, 1)).hold(["c"]).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert!(after.services_of(base(digits(1), "3")).eq(["a", "e"]), "{}", show(&after));
}

/// Bases 0 and 1 stay invalid while `d` is held. So 8 and 9 come first.
#[test]
fn moves_go_first_to_bases_that_can_become_valid() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
    let mapping = filled(1, &["a", "b"], "0: d | 1: d | 8: a | 9: b");
    let options = RebalanceOptions::new(rules(2, 1)).hold(["d"]);
    let invalid = |most| {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(most)).unwrap();
        let after = mapping.apply(&plan).unwrap();
        count_invalid(&after, &topology, rules(2, 1))
    };
    assert_eq!([0, 1, 2, 3].map(invalid), [4, 3, 2, 2]);
}

/// Two bases have more replicas than wanted. Without a master, `x` and `y` can't leave them, and only a
/// new copy gives a base one. The move is enough for one of them.
#[test]
fn a_quorum_is_restored_by_a_copy_and_not_by_removals() {
    let topology = topology("a=h1 b=h2 c=h3 x=h4!down y=h5!down");
    let mapping = filled(1, &["a", "b", "c"], "E: a b x y | F: a b x y");
    let options = RebalanceOptions::new(rules(3, 1)).max_moves(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!((plan.moves(), plan.bases_without_steps(&mapping, &topology)), (1, Ok(vec![])));
    assert_eq!(mapping.apply(&plan).unwrap().bases_without_quorum(&topology).len(), 1);
}

/// `a` is only drained, but the copies on `d` are lost.
#[test]
fn bases_with_a_copy_down_come_before_those_with_a_copy_to_drain() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!down e=h5 f=h6");
    let mapping = filled(1, &["a", "b", "c"], "8: d b c | 9: d b c | A: d b c | B: d b c");
    let options = RebalanceOptions::new(rules(3, 1)).drain(["a"]).max_moves(4);
    let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
    assert!(!show(&after).contains('d'), "{}", show(&after));
}

#[test]
fn a_limit_breaks_no_rule_for_good() {
    let (topology, mapping, rules) = crowded_rack();
    let options = RebalanceOptions::new(rules).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert_no_worse(&mapping, &after, &topology, rules, Tolerance::default(), 0);
}

#[test]
fn bases_that_lack_replicas_are_filled_where_their_domains_have_room() {
    // All is on s1, where no load may grow: what comes has to come to s2 first.
    let topology =
        topology("a=s1.r1.h1.v1 b=s1.r1.h2.v1 c=s1.r1.h3.v1 d=s2.r2.h4.v1 e=s2.r2.h5.v1");
    let rows: Vec<_> = (0..16).map(|base| format!("{base:X}: a b")).collect();
    let mapping = mapping(1, &rows.join(" | "));
    let options = RebalanceOptions::new(rules(4, 2)).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!(plan.moves(), 16);
}

/// Beside held services, small plans one after the other make as many bases valid as one plan.
#[test]
fn evening_by_evening_all_bases_become_valid() {
    for_all(400, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let options = RebalanceOptions::new(*rules).hold(instance.some_services());
        let Ok(whole) = mapping.rebalance(topology, &options) else { return };
        // A dead base needs all its replicas at once, and perhaps a move that keeps loads even.
        let evening = options.clone().max_moves(usize::from(rules.replicas()) + 1);
        let mut now = mapping.clone();
        for _ in 0..200 {
            let plan = now.rebalance(topology, &evening).unwrap();
            if plan.is_empty() {
                break;
            }
            now = now.apply(&plan).unwrap();
        }
        let whole = mapping.apply(&whole).unwrap();
        let [at_last, at_once] = [&now, &whole].map(|it| count_invalid(it, topology, *rules));
        assert!(at_last <= at_once);
    });
}
