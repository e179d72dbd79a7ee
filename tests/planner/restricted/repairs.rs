//! The order in which a limited plan repairs bases, and the replicas that these bases keep. Most
//! tests use a fixed cluster of 16 bases.

use std::assert_matches;

use itertools::Itertools;
use meta0::{Level, Plan, PrefixMapping, RebalanceOptions, Topology};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::{assert_harmless, crowded_rack, lettered, next_plan, rebalanced};
use crate::bands::Kept;
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, count_invalid, count_invalid_by};
use crate::notation::{self, base, digits, filled, mapping, rebalancing, rules, show, topology};

#[test]
fn a_base_without_a_service_is_repaired_before_the_loads() {
    let topology = topology("a=h1 b=h2");
    let on_a = (0..15).map(|base| format!("{base:X}: a")).join(" | ");
    let mapping = mapping(1, &format!("{on_a} | F: dead"));
    let plan = |max_moves| {
        let options = rebalancing(rules(1, 1)).max_moves(max_moves);
        mapping.rebalance(&topology, &options).unwrap()
    };
    assert_eq!(plan(8).moves(), 8);
    assert_eq!(plan(7).moves(), 7);
    assert_eq!(plan(1).changed_bases().collect_vec(), [base(digits(1), "F")]);
}

/// A base on the drained `g` and a dead service keeps `g` for its quorum. So its new replica has to
/// go to the full host `h0`, where other repairs have to make room first.
#[test]
fn other_repairs_make_room_for_a_quorum_despite_a_drained_replica() {
    let topology = topology("a=h0.1 b=h0.2 c=h0.3 d=h0.4 e=h0.5 f=h1.1 g=h1.2");
    let names = ["a", "b", "c", "d", "e", "f", "g", "x", "y", "z"];
    let options = rebalancing(rules(2, 2)).drain(["g"]).max_moves(180);
    for seed in 0..4 {
        let rng = &mut StdRng::seed_from_u64(seed);
        let rows = digits(2).bases().map(|base| (base, names.sample(rng, 2).collect_vec()));
        let mapping = PrefixMapping::from_rows(digits(2), rows).unwrap();
        let after = rebalanced(&mapping, &topology, &options);
        for (base, services) in &after {
            let dead = services.filter(|name| ["x", "y", "z"].contains(name)).count();
            assert_ne!(dead, 1, "seed {seed}, base {base}");
        }
    }
}

/// The only running replica is on `c`, which is drained. It is removed only after `b` has a copy.
#[test]
fn a_limit_deletes_no_live_copy_while_another_is_held_and_down() {
    let topology = topology("a=h1.v1!down b=h2.v1 c=h1.v2");
    let mapping = filled(1, &["a", "c"], "");
    let options = rebalancing(rules(1, 2)).hold(["a"]).drain(["c"]);
    for max_moves in [0, 3, 16] {
        let plan = mapping.rebalance(&topology, &options.clone().max_moves(max_moves)).unwrap();
        assert_eq!(plan.moves(), max_moves);
        assert_eq!(plan.removals(), 0);
        assert!(mapping.apply(&plan).unwrap().dead_bases(&topology).is_empty());
    }
}

/// The base can keep its distance with `a` and `d`, but both are down. So it has to stay too close.
#[test]
fn a_base_without_room_breaks_its_distance_to_keep_a_replica_up() {
    let topology = topology("a=h1.v1!down b=h1.v2 c=h1.v3 d=h2.v!down e=h3.v");
    let mapping = filled(0, &["a", "c", "d"], "");
    let options = rebalancing(rules(2, 2)).hold(["a", "e"]).drain(["c"]);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    plan.verify(&mapping, &topology).unwrap();
    assert_eq!(mapping.apply(&plan).unwrap(), filled(0, &["a", "b"], ""));
}

/// `y` is held and down. One new copy gives the base a quorum only if `x` keeps its copy until the
/// next plan.
#[test]
fn a_drained_copy_stays_while_a_limit_leaves_no_quorum_without_it() {
    let topology = topology("a=h1 b=h2 c=h3 x=h4 y=h5!down");
    let mapping = filled(1, &["a", "b", "c"], "F: x y");
    let options = rebalancing(rules(3, 1)).hold(["y"]).drain(["x"]).max_moves(1);
    let after = rebalanced(&mapping, &topology, &options);

    let with_copy_on = |name: &str| filled(1, &["a", "b", "c"], &format!("F: {name} x y"));
    let allowed = [with_copy_on("a"), with_copy_on("b"), with_copy_on("c")];
    assert!(allowed.contains(&after), "{}", show(&after));
}

/// One new copy gives base D a quorum. The base keeps three replicas, although two of them share a
/// rack and one is down.
#[test]
fn a_limit_leaves_a_base_as_many_replicas_as_it_had() {
    let topology = topology("a=r2.h.a b=r1.h.b c=r2.h.c!down d=r0.h.d!down e=r2.h.e f=r0.h.f");
    let mapping = filled(1, &["a", "b", "f"], "D: c d e");
    let options = rebalancing(notation::rules(3, 1).at_most(Level::Rack, 1).unwrap());
    let after = rebalanced(&mapping, &topology, &options.hold(["b"]).max_moves(1));
    assert_eq!(show(&after), show(&filled(1, &["a", "b", "f"], "D: c e f")));
}

/// `c` is held, so base 3 has room only in its old volume. It keeps its running replica until the
/// next plan.
#[test]
fn a_limit_leaves_a_crowded_base_as_many_replicas_as_it_had() {
    let topology = topology("a=s0.r.h.v!0 b=s0.r.h.v!down c=s1.r.h.v d=s0.r.h.v e=s0.r.h.v");
    let mapping = filled(1, &["c", "d"], "3: a b");
    let options = rebalancing(rules(2, 1)).hold(["c"]).max_moves_per_base(1);
    let after = rebalanced(&mapping, &topology, &options);
    let row = after.services_of(base(digits(1), "3")).collect_vec();
    assert_matches!(row[..], ["a", "d" | "e"]);
}

/// Bases 0 and 1 stay invalid while `d` is held. So 8 and 9 come first.
#[test]
fn moves_go_first_to_bases_that_can_become_valid() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
    let mapping = filled(1, &["a", "b"], "0: d | 1: d | 8: a | 9: b");
    let options = rebalancing(rules(2, 1)).hold(["d"]);
    for (max_moves, invalid) in [(0, 4), (1, 3), (2, 2), (3, 2)] {
        let after = rebalanced(&mapping, &topology, &options.clone().max_moves(max_moves));
        assert_eq!(count_invalid(&after, &topology, rules(2, 1)), invalid, "{max_moves} moves");
    }
}

/// Bases E and F have more replicas than wanted, and no master. So `x` and `y` can leave them only
/// after a new copy. The single move is enough for one of these bases.
#[test]
fn a_quorum_is_restored_by_a_copy_and_not_by_removals() {
    let topology = topology("a=h1 b=h2 c=h3 x=h4!down y=h5!down");
    let mapping = filled(1, &["a", "b", "c"], "E: a b x y | F: a b x y");
    let options = rebalancing(rules(3, 1)).max_moves(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!(plan.moves(), 1);
    assert_eq!(plan.bases_without_steps(&mapping, &topology), Ok(vec![]));
    assert_eq!(mapping.apply(&plan).unwrap().bases_without_quorum(&topology).len(), 1);
}

/// `a` is only drained, but the copies on `d` are lost.
#[test]
fn bases_with_a_copy_down_come_before_those_with_a_copy_to_drain() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!down e=h5 f=h6");
    let mapping = filled(1, &["a", "b", "c"], "8: d b c | 9: d b c | A: d b c | B: d b c");
    let options = rebalancing(rules(3, 1)).drain(["a"]).max_moves(4);
    let after = rebalanced(&mapping, &topology, &options);
    assert!(!show(&after).contains('d'), "{}", show(&after));
}

#[test]
fn a_limit_per_base_makes_no_base_of_a_crowded_rack_worse() {
    let (topology, mapping, rules) = crowded_rack();
    let options = rebalancing(rules).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_harmless(&Instance::new(topology, mapping, rules), &options, &plan);
}

/// All replicas are in site `s1`, where no load may grow. So new replicas go to `s2` first.
#[test]
fn bases_that_lack_replicas_are_filled_where_their_domains_have_room() {
    let topology =
        topology("a=s1.r1.h1.v1 b=s1.r1.h2.v1 c=s1.r1.h3.v1 d=s2.r2.h4.v1 e=s2.r2.h5.v1");
    let mapping = filled(1, &["a", "b"], "");
    let options = rebalancing(rules(4, 2)).max_moves_per_base(1);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert_eq!(plan.moves(), 16);
}

#[test]
fn a_series_of_small_plans_with_holds_repairs_as_many_bases_as_the_complete_plan() {
    let mut judged = 0;
    let mut stalled = 0;
    for_all(400, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let options = rebalancing(*rules).hold(instance.some_services());
        let Ok(complete) = mapping.rebalance(topology, &options) else { return };
        judged += 1;

        let caps = instance.caps_keeping(&Kept::of(&complete, mapping, topology, instance.rules));
        let fewest_invalid = count_invalid_by(&mapping.apply(&complete).unwrap(), &caps);
        let is_repaired = |end: &PrefixMapping| count_invalid_by(end, &caps) <= fewest_invalid;

        // A dead base needs all its replicas at once, and perhaps a move that keeps loads even.
        let max_moves = usize::from(rules.replicas()) + 1;
        let small = options.clone().max_moves(max_moves);
        let end = end_of_series(&complete, mapping.clone(), topology, &small);
        if !is_repaired(&end) {
            // The limit below: several bases have to be repaired together.
            stalled += 1;
            let Some(last) = next_plan(&complete, &end, topology, &small) else { return };
            assert!(last.is_empty() && last.shortfall().is_some());
            let larger = options.max_moves(3 * max_moves);
            let end = end_of_series(&complete, end, topology, &larger);
            // See the known gap below.
            assert!(is_repaired(&end) || judge::lacks_room(&complete));
        }
    });
    figures::quality("stalled", stalled);
    figures::coverage("judged", judged);
}

/// If not all replicas fit, the first steps change which bases are dead, and whether any base has all replicas.
#[test]
fn known_gap_a_series_of_a_partial_repair_can_complete_fewer_bases() {
    let cluster = topology("a=h1.v0 b=v0 c=v3 d=h0.v0 e=r0.h0.v2 f=r0.h0.v0<8");
    let before = filled(1, &["x"], "2: a y z | 5: d | 8: y w | 9: a | C: a d y z w | F: a y w");
    let options = rebalancing(rules(5, 1)).hold(["d", "e"]);
    let complete = before.rebalance(&cluster, &options).unwrap();
    let end = end_of_series(&complete, before.clone(), &cluster, &options.max_moves(6));

    let completed =
        |mapping: &PrefixMapping| mapping.iter().filter(|(_, row)| row.len() == 5).count();
    assert!(completed(&end) < completed(&before.apply(&complete).unwrap()));
}

fn end_of_series(
    complete: &Plan,
    mut mapping: PrefixMapping,
    topology: &Topology,
    options: &RebalanceOptions,
) -> PrefixMapping {
    for _ in 0..200 {
        let Some(plan) = next_plan(complete, &mapping, topology, options) else { break };
        if plan.is_empty() {
            break;
        }
        mapping = mapping.apply(&plan).unwrap();
    }
    mapping
}

#[test]
fn short_bases_without_room_delay_no_repair_of_a_replica_that_is_down() {
    let topology = topology("a=h1 b=h2 c=h3<4 x=h4!down");
    let mapping = filled(1, &["a", "b"], "0: a x | 1: a b c");
    let options = rebalancing(rules(3, 1));
    let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
    assert!(after.count_bases_by_service().filter(|(_, load)| *load > 0).eq([
        ("a", 16),
        ("b", 16),
        ("c", 4)
    ]));
    assert!(after.rebalance(&topology, &options).unwrap().is_empty());
}

/// Each of the two dead bases gets its 5 replicas together. A lower limit ends a series here.
#[test]
fn a_dead_base_gets_all_its_replicas_or_none() {
    let topology = topology("a=v0 b=v0 c=v0 w=r0.h0.v0 x=s0.r0.h0.v0 y=s1.r0.h0.v0 z=h0.v0");
    let on =
        |name, bases: &str| bases.chars().map(|base| format!("{base}: {name} w x y z")).join("|");
    let rows =
        format!("0: gone | 5: gone | 1: a b c x y | {} | {}", on("b", "3689"), on("c", "47BF"));
    let mapping = filled(1, &["a", "w", "x", "y", "z"], &rows);
    let options = rebalancing(rules(5, 1));
    let plan = |limit| mapping.rebalance(&topology, &options.clone().max_moves(limit)).unwrap();
    assert_eq!([4, 5, 9, 10].map(|limit| plan(limit).moves()), [0, 5, 5, 10]);
    assert!(plan(12).shortfall().is_none());
}

/// Three moves empty `a`, whose score is 0. So none is spent on the loads.
#[test]
fn a_limit_that_suffices_for_all_repairs_makes_them_all() {
    let topology = topology("a=v0!0 b=v0 c=v1 d=v0 e=v1 f=v0 g=v0 h=v1 i=v1");
    let before = lettered("e h i h d a i i g b g h a g a e");
    let options = rebalancing(rules(1, 1).level(Level::Rack));
    let night = rebalanced(&before, &topology, &options.max_moves(3).max_moves_per_base(1));
    assert_eq!(night.managed_bases("a").count(), 0);
}
