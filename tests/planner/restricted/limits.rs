//! `max_moves` and `max_moves_per_base`: a plan keeps its limits, uses nearly all moves that they
//! allow, and makes no base and no load worse. The tests use random and fixed clusters.

use itertools::Itertools;
use meta0::{
    BootstrapOptions, Level, Plan, PrefixMapping, RebalanceOptions, Rules, Service, Tolerance,
    Topology,
};

use super::{
    assert_bases_and_max_loads_kept, assert_no_worse, distances, kept, lettered, moves_by_base,
    rebalanced, reported_budget, services_to_drain, unrestricted,
};
use crate::bands::{Bands, Kept};
use crate::depth;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps, count_invalid, count_invalid_by};
use crate::notation::{self, digits, rebalancing, rules, topology};
use crate::plan::assert_waves_are_safe;
use crate::{domains, figures};

/// Panics if a plan makes a base or a load worse.
#[track_caller]
fn assert_harmless(instance: &Instance, plan: &Plan) {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    assert_no_worse(mapping, &mapping.apply(plan).unwrap(), topology, *rules, *tolerance);
}

#[track_caller]
fn assert_limit_per_base_kept(plan: &Plan, per_base: usize) {
    let largest = moves_by_base(plan).into_values().max().unwrap_or(0);
    assert!(largest <= per_base, "a base has {largest} moves, and the limit is {per_base}");
}

#[test]
fn a_plan_keeps_its_limit() {
    let mut made = 0;
    let mut allowed = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = unrestricted(&instance);
        let needed = mapping.rebalance(topology, &options).unwrap().moves();

        for max_moves in [0, 1, needed / 2, needed] {
            let plan = mapping.rebalance(topology, &options.clone().max_moves(max_moves)).unwrap();
            assert!(plan.moves() <= max_moves, "the limit is {max_moves}");
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(mapping, &after, topology, *rules, *tolerance);
            if max_moves == needed {
                judge::assert_valid_and_balanced(&after, topology, *rules, *tolerance);
            }
            made += plan.moves();
            allowed += max_moves.min(needed);
        }
    });
    figures::quality("moves made", made);
    figures::coverage("moves allowed", allowed);
}

#[test]
fn a_plan_that_its_limit_cuts_short_is_not_minimal_and_counts_the_moves_that_are_left() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, .. } = &instance;
        let options = unrestricted(&instance);
        let needed = mapping.rebalance(topology, &options).unwrap().moves();
        if needed == 0 {
            return;
        }

        let plan = mapping.rebalance(topology, &options.max_moves(needed / 2)).unwrap();
        assert!(!plan.is_minimal());
        assert!(!plan.verify(mapping, topology).unwrap().is_minimal());
        assert_eq!(plan.shortfall().unwrap().moves, needed - plan.moves());
        judged += 1;
    });
    figures::coverage("judged", judged);
}

#[test]
fn a_plan_keeps_its_limit_per_base() {
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        for per_base in 0..3 {
            let options = unrestricted(&instance).max_moves_per_base(per_base);
            let plan = instance.mapping.rebalance(&instance.topology, &options).unwrap();
            assert_limit_per_base_kept(&plan, per_base);
            assert_harmless(&instance, &plan);
        }
    });
}

#[test]
fn limits_make_nothing_worse_if_many_bases_are_invalid() {
    let mut judged = 0;
    let mut missed = 0;
    let mut invalid = 0;
    for_all(80, satisfiable(Size::LARGE).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        if count_invalid(mapping, topology, *rules) <= 600 {
            return;
        }
        judged += 1;
        let options = unrestricted(&instance);
        let needed = mapping.rebalance(topology, &options).unwrap().moves();

        for (max_moves, per_base) in [(needed / 3, 5), (needed - needed / 9, 5), (needed, 1)] {
            let limited = options.clone().max_moves(max_moves).max_moves_per_base(per_base);
            let plan = mapping.rebalance(topology, &limited).unwrap();
            assert!(plan.moves() <= max_moves);
            assert_limit_per_base_kept(&plan, per_base);
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(mapping, &after, topology, *rules, *tolerance);

            let budget = *plan.verify(mapping, topology).unwrap().budget().unwrap();
            assert_eq!(budget.to_mend, count_invalid(&after, topology, *rules));
            // The bound ignores the limit per base.
            if per_base > 1 {
                missed += budget.to_mend.saturating_sub(budget.least_to_mend);
                invalid += budget.to_mend_before;
            }
        }
    });
    figures::coverage("judged", judged);
    figures::quality("repairs short of the bound", missed);
    figures::coverage("invalid bases", invalid);
}

/// The number of bases that a plan gives a second rack or host, and leaves invalid. Their moves come before
/// those of other repairs.
fn only_freed(instance: &Instance, plan: &Plan) -> usize {
    let Instance { topology, mapping, rules, .. } = instance;
    let after = mapping.apply(plan).unwrap();
    let caps = Caps::new(topology, mapping.digits(), *rules);
    let is_freed = |base, level| {
        domains::is_confined(mapping, topology, base, level)
            && !domains::is_confined(&after, topology, base, level)
    };
    let freed = plan
        .changed_bases()
        .filter(|&base| is_freed(base, Level::Rack) || is_freed(base, Level::Host));
    freed.filter(|&base| judge::judge_base(&after, &caps, base).is_err()).count()
}

/// The quorums need room. Repairs of one move can make it, and so can repairs of two.
#[test]
fn room_for_quorums_wastes_few_moves() {
    let instance = kept(include_str!("kept/room-for-quorums.txt"));
    let plan = instance.rebalance(&unrestricted(&instance).max_moves(2_051)).unwrap();
    let budget = reported_budget(&plan);
    assert_eq!((budget.to_revive_before, budget.to_revive), (588, 0));
    let missed =
        (budget.to_mend - budget.least_to_mend).saturating_sub(only_freed(&instance, &plan));
    assert!(missed * 100 <= budget.to_mend_before, "{budget:?}");
}

/// The linear program leaves 2,578 bases invalid; without the loads, 2,533. Each further repair
/// takes two moves.
#[test]
fn the_repairs_are_near_the_optimum_of_a_linear_program() {
    let instance = kept(include_str!("kept/linear-program.txt"));
    let plan = instance.rebalance(&unrestricted(&instance).max_moves(6_330)).unwrap();
    let budget = reported_budget(&plan);
    assert_eq!(budget.least_to_mend, 2_533);
    let most = 2_580 + only_freed(&instance, &plan) / 2;
    assert!((2_578..=most).contains(&budget.to_mend), "{most}: {budget:?}");
}

/// In these clusters, one of the cheapest paths would take a domain out of its band.
#[test]
fn a_harmful_path_costs_no_moves() {
    assert_all_allowed_moves_are_made(&kept(include_str!("kept/harmful-path-1.txt")));
    assert_all_allowed_moves_are_made(&kept(include_str!("kept/harmful-path-2.txt")));
}

#[track_caller]
fn assert_all_allowed_moves_are_made(instance: &Instance) {
    let Instance { topology, mapping, .. } = instance;
    let options = unrestricted(instance);
    let needed = mapping.rebalance(topology, &options).unwrap().moves();
    for max_moves in [needed / 2, needed - needed / 8 - 1] {
        let plan = mapping.rebalance(topology, &options.clone().max_moves(max_moves)).unwrap();
        assert_eq!(plan.moves(), max_moves);
        assert_harmless(instance, &plan);
    }
}

/// After 15 moves, only one base has not moved. Each shortest path can need two moves of this base.
#[test]
fn a_plan_ends_if_only_paths_with_too_many_moves_of_a_base_are_left() {
    let topology = topology(
        "a=s0.r1.h0.v2 b=s0.r0.h0.v0 c=s1.r1.h0.v0 d=s0.r1.h0.v2 e=s0.r1.h0.v0 f=s0.r0.h0.v1 \
         g=s1.r0.h0.v1 h=s0.r0.h0.v2 i=s1.r0.h0.v0 j=s0.r1.h0.v0 k=s2.r0.h0.v0",
    );
    let mapping = lettered("dgh bcd dgh bcd bcd dgh bcd bdg ghj bdg bcd bdg ghj dgh ghj dgh");
    let rules = rules(3, 3).level(Level::Volume);
    let tolerance = "1/5".parse().unwrap();
    let options = rebalancing(rules).tolerance(tolerance).max_moves_per_base(1);

    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.moves() >= 15, "{plan}");
    assert_eq!(plan.multi_move_bases(), 0, "{plan}");
    assert_no_worse(&mapping, &mapping.apply(&plan).unwrap(), &topology, rules, tolerance);
}

/// Every load should be 4, but `a` has 6 bases and `c` has 2. All bases of `a` have a replica on
/// the host of `c`. So a third service has to take one base from `a`, and give another one to `c`.
#[test]
fn moves_that_need_each_other_are_made_together() {
    let topology = topology("a=h1.v1 x=h1.v2 b=h2.v1 y=h2.v2 c=h3.v1 p=h3.v2 d=h4.v1 z=h4.v2");
    let rules = rules(2, 2);
    let rows = "ap ap ap ap ac ac xb xy xd xz bd bd bz yd yz yz";
    let reversed_rows = rows.split(' ').rev().join(" ");

    for mapping in [lettered(&reversed_rows), lettered(rows)] {
        for (max_moves, moves) in [(0, 0), (1, 0), (2, 2), (3, 2), (4, 4)] {
            let options = rebalancing(rules).max_moves(max_moves);
            let plan = mapping.rebalance(&topology, &options).unwrap();
            assert_eq!(plan.moves(), moves, "the limit is {max_moves}");
            let after = mapping.apply(&plan).unwrap();
            assert_no_worse(&mapping, &after, &topology, rules, Tolerance::default());
        }
    }
}

/// Panics unless two sets of options lead to the same changes and the same remaining breaches.
#[track_caller]
fn assert_same_plan(instance: &Instance, a: &RebalanceOptions, b: &RebalanceOptions) {
    let a = instance.rebalance(a);
    let b = instance.rebalance(b);
    assert_eq!(a.is_some(), b.is_some());
    let (Some(a), Some(b)) = (a, b) else { return };

    assert!(a.changes().eq(b.changes()));
    let report = |plan: &Plan| plan.shortfall().map(|shortfall| shortfall.report.clone());
    assert_eq!(report(&a), report(&b));
}

/// The unavailable services that the mapping doesn't name, by address or by ID.
fn idle_services(instance: &Instance) -> Vec<&str> {
    let services = instance.topology.services().iter();
    let unavailable = services.filter(|service| !service.is_available()).map(Service::address);
    let by_address = instance.mapping.resolve(&instance.topology);
    unavailable.filter(|address| !by_address.names().contains(address)).collect()
}

#[test]
fn an_option_that_cannot_bind_changes_nothing() {
    for_all(400, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let replicas = usize::from(rules.replicas());
        let idle = idle_services(&instance);
        let free = unrestricted(&instance);
        let needed = mapping.rebalance(topology, &free).unwrap().moves();
        assert_same_plan(&instance, &free, &free.clone().max_moves(needed));
        assert_same_plan(&instance, &free, &free.clone().max_moves_per_base(replicas));

        let limited = free.clone().max_moves(needed / 2);
        let empty_holds = limited.clone().hold_bases([]).hold(Vec::<String>::new());
        assert_same_plan(&instance, &limited, &limited.clone().max_moves_per_base(replicas));
        assert_same_plan(&instance, &limited, &empty_holds);
        assert_same_plan(&instance, &limited, &limited.clone().hold(&idle));
        assert_same_plan(&instance, &free, &free.clone().hold(&idle));

        let per_base = free.clone().max_moves_per_base(1);
        assert_same_plan(&instance, &per_base, &per_base.clone().max_moves(needed));

        let name = topology.services()[0].address();
        let held = free.hold([name]).max_moves(needed / 3);
        let held_again = held.clone().hold([name, name]).max_moves_per_base(replicas + 9);
        assert_same_plan(&instance, &held, &held_again);
    });
}

/// A cluster of 120 services on 30 hosts in 3 sites. Its 4,096 bases are still on the 12 services
/// of the first 3 hosts.
fn grown_tenfold() -> Instance {
    let service = |index: usize| {
        let host = index / 4;
        format!("10.0.0.{index}:6001=s{}.r{}.h{host}.v{index}", host % 3, host / 24)
    };
    let cluster = |count| topology(&(0..count).map(service).join(" "));
    let rules = rules(3, 2);
    let empty = PrefixMapping::new(digits(3));
    let mapping = rebalanced(&empty, &cluster(12), &rebalancing(rules));
    Instance::new(cluster(120), mapping, rules)
}

#[test]
fn a_large_growth_uses_nearly_all_of_the_limit_per_base() {
    let instance = grown_tenfold();
    for (per_base, per_cent) in [(1, 97), (2, 95)] {
        let options = rebalancing(instance.rules).max_moves_per_base(per_base);
        let plan = instance.mapping.rebalance(&instance.topology, &options).unwrap();
        assert!(plan.moves() * 100 >= per_base * 4_096 * per_cent, "{} moves", plan.moves());
        assert_harmless(&instance, &plan);
    }
}

#[test]
fn a_large_growth_makes_all_allowed_moves() {
    let instance = grown_tenfold();
    for max_moves in depth::pick(vec![4_000], vec![1, 1_000, 4_000, 8_000]) {
        let options = rebalancing(instance.rules).max_moves(max_moves);
        let plan = instance.mapping.rebalance(&instance.topology, &options).unwrap();
        assert_eq!(plan.moves(), max_moves);
        assert_harmless(&instance, &plan);
    }
}

/// Whether some service or domain is further from its band than before the plan, and also further
/// than after the complete plan. The bands have no tolerance.
fn has_load_worse_than_both(
    after: &PrefixMapping,
    before: &PrefixMapping,
    after_complete: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    kept: &Kept,
) -> bool {
    let bands = Bands::beside(topology, before.digits(), rules, Tolerance::ZERO, kept).unwrap();
    let new = distances(after, topology, &bands);
    let old = distances(before, topology, &bands);
    let complete = distances(after_complete, topology, &bands);
    (0..new.len()).any(|i| new[i] > old[i] && new[i] > complete[i])
}

/// A load may get worse than in the complete plan only if no base could be repaired otherwise. This
/// is rare.
#[test]
fn a_plan_with_holds_keeps_both_limits() {
    let mut judged = 0;
    let mut worse_with_basic_rules = 0;
    let mut worse_with_further_rules = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, rules, picks, .. } = &instance;
        let held = instance.some_services();
        let drained = if seed % 2 == 0 { services_to_drain(&instance, &held) } else { Vec::new() };
        let options = rebalancing(*rules).hold(&held).hold_bases(instance.some_bases());
        let options = options.drain(&drained);
        let Ok(complete) = mapping.rebalance(topology, &options) else { return };

        let max_moves = picks.max_moves % 20;
        let limited = options.max_moves(max_moves).max_moves_per_base(picks.max_moves_per_base);
        let plan = mapping.rebalance(topology, &limited).unwrap();
        assert_limit_per_base_kept(&plan, picks.max_moves_per_base);
        assert!(plan.moves() <= max_moves.min(complete.moves()));
        assert_waves_are_safe(&instance, &plan);
        if plan.changes().eq(complete.changes()) {
            return;
        }

        let after = mapping.apply(&plan).unwrap();
        let after_complete = mapping.apply(&complete).unwrap();
        let remaining = domains::drained(topology, drained);
        let kept = &Kept::of(&plan, mapping, topology, instance.rules);
        assert_bases_and_max_loads_kept(mapping, &after, &remaining, *rules, kept);
        judged += 1;
        if has_load_worse_than_both(&after, mapping, &after_complete, &remaining, *rules, kept) {
            let caps = Caps::beside(&remaining, mapping.digits(), *rules, [], kept);
            assert!(count_invalid_by(&after, &caps) < count_invalid_by(mapping, &caps));
            if instance.has_further_rules() {
                worse_with_further_rules += 1;
            } else {
                worse_with_basic_rules += 1;
            }
        }
    });
    figures::quality("worse with basic rules", worse_with_basic_rules);
    figures::quality("worse with further rules", worse_with_further_rules);
    figures::coverage("judged", judged);
}

/// The first base has a replica too many, and stays invalid without it, since `b` and `c` are held.
#[test]
fn a_removal_that_makes_no_base_valid_is_not_worth_a_worse_load() {
    let topology = topology("a=s1.r.h.v b=s0.r.h.v c=s0.r.h.v");
    let mapping = lettered("abc a a a bc bc bc bc bc bc b b b b b -");
    let options = rebalancing(rules(2, 1)).hold(["b", "c"]).max_moves(0);
    assert!(mapping.rebalance(&topology, &options).unwrap().is_empty());
}

/// The cluster may stay in this state for weeks, and each service has to write its new replicas.
#[test]
fn a_limited_plan_spreads_its_moves_evenly_over_the_services() {
    let service = |host: usize| format!("{host:02}=s{}.r{}.h{host}.v", host / 10, host / 5);
    let cluster = topology(&(0..60).map(service).join(" "));
    let rules = rules(3, 3);
    let bootstrap = BootstrapOptions::new(rules);
    let before = PrefixMapping::bootstrap(&cluster, digits(3), &bootstrap).unwrap();

    let more_replicas = rebalancing(rules.with_replicas(5).unwrap());
    let drain_a_site = rebalancing(rules).drain(["s0"]);
    for (options, max_moves) in [(more_replicas, 600), (drain_a_site, 500)] {
        let plan = before.rebalance(&cluster, &options.max_moves(max_moves)).unwrap();
        assert_eq!(plan.moves(), max_moves);

        let received = plan.changes().filter_map(|change| change.to).counts();
        let mean = max_moves.div_ceil(received.len());
        assert!(received.len() >= 50, "{received:?}");
        assert!(received.values().all(|&bases| bases <= mean + 3), "{received:?}");
    }
}

/// A run can't change a base that keeps the held `b`, which is down. The other bases suffice for two
/// moves to the new hosts `g` and `h`.
#[test]
fn a_limit_is_spent_on_bases_that_wait_for_no_dead_peer() {
    let topology = topology(
        "a=s0.r.h0.v b=s1.r.h1.v!down c=s2.r.h2.v d=s0.r.h3.v e=s1.r.h4.v \
         f=s2.r.h5.v g=s1.r.h6.v h=s1.r.h7.v",
    );
    let before = lettered("abc def abc def bdf ace def abc def abc abf cde bdf ace ace bdf");
    let options = rebalancing(notation::rules(3, 1)).hold(["b"]);
    let plan = before.rebalance(&topology, &options.max_moves(2).max_moves_per_base(1)).unwrap();

    assert_eq!(plan.moves(), 2);
    assert!(plan.changed_bases().all(|base| !before.services_of(base).contains(&"b")));
}
