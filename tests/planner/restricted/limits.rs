//! `max_moves` and `max_moves_per_base` on odd clusters: a plan keeps its limits, is a part of the
//! complete plan, and makes no base worse. [`order`](super::order) has the ordinary clusters.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{BootstrapOptions, Level, Plan, PrefixMapping, RebalanceOptions, Service};

use super::{
    assert_harmless, lettered, moves_by_base, next_plan, rebalanced, services_to_drain,
    unrestricted,
};
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, count_invalid};
use crate::notation::{self, base, digits, mapping, rebalancing, rules, topology};
use crate::{depth, figures};

#[track_caller]
fn assert_limit_per_base_kept(plan: &Plan, per_base: usize) {
    let largest = moves_by_base(plan).into_values().max().unwrap_or(0);
    assert!(largest <= per_base, "a base has {largest} moves, and the limit is {per_base}");
}

#[test]
fn a_plan_keeps_its_limit_and_is_a_part_of_the_complete_plan() {
    let mut made = 0;
    let mut allowed = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = unrestricted(&instance);
        let complete = mapping.rebalance(topology, &options).unwrap();
        let needed = complete.moves();

        for max_moves in [0, 1, needed / 2, needed] {
            let plan = mapping.rebalance(topology, &options.clone().max_moves(max_moves)).unwrap();
            assert!(plan.moves() <= max_moves, "the limit is {max_moves}");
            let after = mapping.apply(&plan).unwrap();
            assert_harmless(&instance, &options, &plan);
            assert!(BTreeSet::from_iter(plan.changes()).is_subset(&complete.changes().collect()));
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
            assert_harmless(&instance, &options, &plan);
        }
    });
}

#[test]
fn limits_make_nothing_worse_if_many_bases_are_invalid() {
    let mut judged = 0;
    let mut invalid = 0;
    for_all(80, satisfiable(Size::LARGE).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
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
            assert_harmless(&instance, &options, &plan);
            plan.verify(mapping, topology).unwrap();
            invalid += count_invalid(&mapping.apply(&plan).unwrap(), topology, *rules);
        }
    });
    figures::coverage("judged", judged);
    figures::quality("invalid bases left", invalid);
}

/// Every load should be 4, but `a` has 6 bases and `c` has 2. All bases of `a` have a replica on
/// the host of `c`. So a third service has to take one base from `a`, and give another one to `c`.
#[test]
fn a_service_passes_a_replica_on_with_one_replica_above_its_band() {
    let topology = topology("a=h1.v1 x=h1.v2 b=h2.v1 y=h2.v2 c=h3.v1 p=h3.v2 d=h4.v1 z=h4.v2");
    let rules = rules(2, 2);
    let rows = "ap ap ap ap ac ac xb xy xd xz bd bd bz yd yz yz";
    let reversed_rows = rows.split(' ').rev().join(" ");

    for mapping in [lettered(&reversed_rows), lettered(rows)] {
        let instance = Instance::new(topology.clone(), mapping, rules);
        for max_moves in 0..=4 {
            let options = rebalancing(rules).max_moves(max_moves);
            let plan = instance.rebalance(&options).unwrap();
            assert_eq!(plan.moves(), max_moves);
            assert_harmless(&instance, &options, &plan);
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
        assert_harmless(&instance, &options, &plan);
    }
}

#[test]
fn a_large_growth_makes_all_allowed_moves() {
    let instance = grown_tenfold();
    for max_moves in depth::pick(vec![4_000], vec![1, 1_000, 4_000, 8_000]) {
        let options = rebalancing(instance.rules).max_moves(max_moves);
        let plan = instance.mapping.rebalance(&instance.topology, &options).unwrap();
        assert_eq!(plan.moves(), max_moves);
        assert_harmless(&instance, &options, &plan);
    }
}

/// Judges a plan with both limits. Returns whether its loads could be judged.
#[track_caller]
fn assert_both_limits_kept(
    instance: &Instance,
    options: &RebalanceOptions,
    max_moves: usize,
    per_base: usize,
) -> bool {
    let Instance { topology, mapping, .. } = instance;
    let Ok(complete) = mapping.rebalance(topology, options) else { return false };
    let limited = options.clone().max_moves(max_moves).max_moves_per_base(per_base);
    let plan = mapping.rebalance(topology, &limited).unwrap();
    assert_limit_per_base_kept(&plan, per_base);
    assert!(plan.moves() <= max_moves.min(complete.moves()));
    plan.verify(mapping, topology).unwrap();

    let rest = next_plan(&complete, &mapping.apply(&plan).unwrap(), topology, options);
    // A base without room may keep what it had before a plan, so the next plan can have another goal.
    let is_valid = |plan: &Plan| plan.shortfall().is_none_or(|left| left.report.is_valid());
    if let Some(rest) = rest.filter(|_| is_valid(&complete)) {
        assert_eq!(plan.moves() + rest.moves(), complete.moves());
    }
    assert_harmless(instance, options, &plan)
}

#[test]
fn a_plan_with_holds_keeps_both_limits() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { rules, picks, .. } = &instance;
        let held = instance.some_services();
        let drained = if seed % 2 == 0 { services_to_drain(&instance, &held) } else { Vec::new() };
        let options = rebalancing(*rules).hold(&held).hold_bases(instance.some_bases());
        let options = options.drain(&drained);
        let (max_moves, per_base) = (picks.max_moves % 20, picks.max_moves_per_base);
        judged += usize::from(assert_both_limits_kept(&instance, &options, max_moves, per_base));
    });
    figures::coverage("judged", judged);
}

/// Nearly all bases lack more replicas than the limit for a base allows.
#[test]
fn a_limited_plan_with_holds_uses_its_moves_if_few_bases_can_become_valid() {
    let topology =
        topology("a=r0.h0.v0 b=h1.v1 c=h0.v0 d=v2 e=r2.h0.v1 f=r1.h0.v1 g=s0.r0.h0.v1 h=v1");
    let mapping = mapping(
        1,
        "1: x f | 2: b | 3: a | 4: d h | 6: a | 8: c h x b | 9: a | A: d a | B: c x | C: c b | D: a | E: a | F: d h",
    );
    let rules = rules(5, 2).level(Level::Rack).degradation(2).unwrap();
    let held_bases = ["4", "C", "F"].map(|name| base(digits(1), name));
    let options = rebalancing(rules).hold(["e", "g"]).hold_bases(held_bases);
    let instance = Instance::new(topology, mapping, rules);
    assert_both_limits_kept(&instance, &options, 16, 2);
    assert_eq!(
        instance.rebalance(&options.max_moves(16).max_moves_per_base(2)).unwrap().moves(),
        16
    );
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
