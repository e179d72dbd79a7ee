//! Limited plans in clusters whose loads leave little room for repairs.
//!
//! The first tests hold services. The others have many invalid bases, and compare the
//! number of repairs with the bound that the plan proves.

use std::cell::Cell;

use meta0::{
    Base, BootstrapOptions, Level, Plan, PrefixMapping, RebalanceOptions, Rules, Tolerance,
    Topology,
};
use proptest::prelude::*;

use super::budget::{least_repairs_left, repairs_left};
use super::{has_worse_load, lettered, read_fixture, read_topology, rebalanced, reported_budget};
use crate::bands::Kept;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, count_invalid};
use crate::notation::{self, digits, rebalancing, rules, topology};
use crate::{depth, domains, figures};

/// Whether a plan takes a service or domain further from its band, without a tolerance.
fn makes_a_load_worse(
    plan: &Plan,
    before: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) -> bool {
    let after = before.apply(plan).unwrap();
    let kept = Kept::of(plan, before, topology, rules);
    has_worse_load(before, &after, topology, (rules, Tolerance::ZERO), &kept)
}

/// Bases E and F need a replica on `a`, which is above its band. Making room there takes a second
/// move.
#[test]
fn a_load_may_rise_beside_a_held_service_so_that_every_move_repairs_a_base() {
    let topology = topology("a=h1.v1 b=h2.v1 c=h2.v2 d=h3.v1");
    let mapping = lettered("ad ad ad ad ad ad ab ab ab ab ac ac ac ac b c");
    let rules = rules(2, 2);
    let options = rebalancing(rules).hold(["d"]).max_moves(2);
    let after = rebalanced(&mapping, &topology, &options);
    assert_eq!(count_invalid(&after, &topology, rules), 0);
}

/// The bases of `a` are held. The complete plan evens the sites out by taking `b` below its band.
#[test]
fn a_limit_that_allows_the_complete_plan_still_makes_no_load_worse() {
    let topology = topology("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h3.v d=s2.r.h4.v");
    let mapping = lettered("a a a a a a b b b b c c c d d d");
    let rules = notation::rules(1, 1);
    let options = rebalancing(rules).hold_bases(digits(1).bases().take(6));

    let complete = mapping.rebalance(&topology, &options).unwrap();
    assert!(makes_a_load_worse(&complete, &mapping, &topology, rules));

    let limited = mapping.rebalance(&topology, &options.max_moves(5)).unwrap();
    assert!(!makes_a_load_worse(&limited, &mapping, &topology, rules));
}

/// `d` is held and has no bases, so the other services are above their bands.
#[test]
fn a_missing_base_gets_one_replica_with_each_plan_beside_a_held_service() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mut mapping = lettered(&("abc ".repeat(15) + "-"));
    let rules = notation::rules(3, 1);
    let options = rebalancing(rules).hold(["d"]).max_moves_per_base(1);
    for _ in 0..3 {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        assert_eq!(plan.moves(), 1);
        mapping = mapping.apply(&plan).unwrap();
    }
    assert_eq!(count_invalid(&mapping, &topology, rules), 0);
}

/// Bases 0 and 1 stay invalid while `d` is held. Four other bases need one move each.
#[test]
fn a_limited_plan_reports_its_bound_beside_a_held_service() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
    let mapping = lettered("ad bd a a b b ab ab ab ab ab ab ac bc ac bc");
    let options = rebalancing(notation::rules(2, 1)).hold(["d"]);

    let plan = mapping.rebalance(&topology, &options.clone().max_moves(3)).unwrap();
    let budget = reported_budget(&plan);
    assert_eq!(budget.to_mend_before, 6);
    assert_eq!(budget.to_mend, 3);
    assert_eq!(budget.least_to_mend, 3);
    assert!(budget.is_best(), "{budget:?}");

    let complete = mapping.rebalance(&topology, &options.max_moves(30)).unwrap();
    assert_eq!(complete.shortfall().unwrap().budget, None);
}

/// Options that hold some services, and for half of the seeds some bases.
fn holding(instance: &Instance, seed: u64) -> RebalanceOptions {
    let bases = if seed % 6 < 3 { instance.some_bases() } else { Vec::new() };
    rebalancing(instance.rules).hold(instance.some_services()).hold_bases(bases)
}

#[test]
fn a_plan_with_holds_counts_its_invalid_bases_and_does_not_beat_its_bounds() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, picks, .. } = &instance;
        let options = holding(&instance, seed).max_moves(picks.max_moves);
        let Some(plan) = instance.rebalance(&options) else { return };
        let verified = plan.verify(mapping, topology).unwrap();
        let Some(budget) = verified.budget() else {
            assert!(plan.lower_bound().unwrap() <= picks.max_moves);
            return;
        };

        let after = mapping.apply(&plan).unwrap();
        let caps = instance.caps_beside(&Kept::of(&plan, mapping, topology, instance.rules));
        assert_eq!(budget.to_mend_before, judge::count_invalid_by(mapping, &caps));
        assert_eq!(budget.to_mend, judge::count_invalid_by(&after, &caps));

        assert!(repairs_left(budget) >= least_repairs_left(budget), "{budget:?}");
        judged += 1;
        if budget.to_mend == budget.least_to_mend {
            assert!(budget.misplaced >= budget.least_misplaced, "{budget:?}");
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn no_load_gets_worse_if_no_base_needs_a_repair() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |mut instance, seed| {
        // A tolerance of 100 % makes all bases valid, and leaves the loads uneven.
        let lax = rebalancing(instance.rules).tolerance(Tolerance::new(1, 1).unwrap());
        instance.mapping = rebalanced(&instance.mapping, &instance.topology, &lax);

        let Instance { topology, mapping, rules, picks, .. } = &instance;
        let replicas = mapping.digits().count() * usize::from(rules.replicas());
        let options = holding(&instance, seed).max_moves(picks.max_moves % replicas);
        let Some(plan) = instance.rebalance(&options) else { return };
        assert!(!makes_a_load_worse(&plan, mapping, topology, *rules));
        judged += 1;
    });
    figures::coverage("judged", judged);
}

/// A cluster, a mapping whose 256 bases are all invalid, and a drain of at most this many moves.
fn sliced(max_moves: usize) -> (Topology, PrefixMapping, Plan) {
    let topology = read_topology("services-12.conscience.json");
    let json = read_fixture("mapping-12-slices.digits2.json");
    let mapping = PrefixMapping::from_json(json, digits(2)).unwrap();
    let options = rebalancing(rules(3, 3)).drain(["10.0.2.1:6111"]).max_moves(max_moves);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    (topology, mapping, plan)
}

/// Most repairs keep the loads only together with other repairs.
#[test]
fn a_limit_repairs_half_of_the_proven_maximum_in_a_sliced_mapping() {
    for max_moves in depth::pick(vec![240], vec![240, 349]) {
        let (.., plan) = sliced(max_moves);
        let budget = reported_budget(&plan);
        let repaired = 256 - budget.to_mend;
        let maximum = 256 - budget.least_to_mend;
        assert!(2 * repaired >= maximum, "{budget:?}");
    }
}

/// A second rack comes before a complete repair.
#[test]
fn a_small_limit_frees_bases_from_one_rack_and_repairs_none() {
    let (topology, before, plan) = sliced(120);
    let after = before.apply(&plan).unwrap();
    let count_confined = |mapping| {
        let is_confined =
            |&base: &Base| domains::is_confined(mapping, &topology, base, Level::Rack);
        digits(2).bases().filter(is_confined).count()
    };

    assert_eq!(count_confined(&before) - count_confined(&after), 120);
    assert_eq!(reported_budget(&plan).to_mend, 256);
}

/// One host for each letter of `sites`. The letter is the site of the host.
fn hosts(sites: &str, weight_of: impl Fn(usize) -> usize) -> Topology {
    let mut services = Vec::new();
    for (host, site) in sites.chars().enumerate() {
        services.push(format!("{host}={site}.r.h{host}.v*{}", weight_of(host)));
    }
    topology(&services.join(" "))
}

/// Three sites of 5, 3 and 2 hosts get weights and one replica each. Half of the bases need a
/// repair, and some of these only have room after other bases have moved.
#[test]
fn many_repairs_keep_the_limits_and_make_no_load_worse() {
    let sites = "aaaaabbbcc";
    let mut left = 0;
    for seed in 1..=depth::pick(1, 12) {
        let unweighted = hosts(sites, |_| 1);
        let bootstrap = BootstrapOptions::new(notation::rules(3, 1));
        let before = PrefixMapping::bootstrap(&unweighted, digits(3), &bootstrap).unwrap();

        let cluster = hosts(sites, |host| 1 + host * seed % 13);
        let rules = notation::rules(3, 4);
        let options = rebalancing(rules);
        let complete = before.rebalance(&cluster, &options).unwrap();

        for max_moves in [2_000, complete.moves() - 1] {
            let plan = before.rebalance(&cluster, &options.clone().max_moves(max_moves)).unwrap();
            let after = before.apply(&plan).unwrap();
            assert!(judge::moves_between(&before, &after) <= max_moves, "seed {seed}");
            assert!(!makes_a_load_worse(&plan, &before, &cluster, rules), "seed {seed}");
            let bound = reported_budget(&plan).least_to_mend;
            let invalid = count_invalid(&after, &cluster, rules);
            assert!(invalid >= bound, "seed {seed}");
            left += invalid;
        }
    }
    figures::quality("invalid bases left", left);
}

/// Hosts in the capped sites `a`, `b` and `c`, with a mapping that ignores these sites. Each letter
/// of `sites` is the site of a host.
fn with_new_sites(sites: &str, weights: &[u16], rules: Rules, digit_count: u8) -> Instance {
    let weight_of = |host: usize| usize::from(weights[host]);
    let one_site = hosts(&"a".repeat(sites.len()), weight_of);
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&one_site, digits(digit_count), &options).unwrap();

    let caps = [("a", rules.replicas() - 1), ("b", 1), ("c", rules.replicas() / 2)];
    let caps = caps.map(|(site, cap)| (site, cap.try_into().unwrap()));
    let topology = hosts(sites, weight_of).with_at_most(caps).unwrap();
    Instance::new(topology, mapping, rules)
}

/// Panics unless a plan keeps its limit and its bound. Returns its repairs, in per cent of this bound.
#[track_caller]
fn per_cent_of_bound(instance: &Instance, plan: &Plan) -> usize {
    let Instance { topology, mapping, rules, .. } = instance;
    let Some(budget) = plan.shortfall().and_then(|shortfall| shortfall.budget) else {
        assert!(plan.is_empty());
        return 100;
    };
    let after = mapping.apply(plan).unwrap();
    assert!(judge::moves_between(mapping, &after) <= budget.moves);

    let repaired = budget.to_mend_before - count_invalid(&after, topology, *rules);
    let maximum = budget.to_mend_before - budget.least_to_mend;
    assert!(repaired <= maximum, "{repaired} of {maximum}");
    (100 * repaired).checked_div(maximum).unwrap_or(100)
}

/// Some repairs make room for each other. All other repairs take a second move, which the
/// bound ignores.
#[test]
fn repairs_without_room_keep_their_bound_and_make_no_load_worse() {
    let rules = notation::rules(3, 1).cluster_level();
    for digit_count in 2..=depth::pick(2, 4) {
        let instance = with_new_sites("aabbcc", &[1; 6], rules, digit_count);
        let Instance { topology, mapping, .. } = &instance;
        let options = rebalancing(rules).max_moves(mapping.num_bases() * 3 / 8);
        let plan = mapping.rebalance(topology, &options).unwrap();
        let share = per_cent_of_bound(&instance, &plan);
        if digit_count == 2 {
            figures::quality("repairs in per cent of the bound", share);
        }
        assert!(!makes_a_load_worse(&plan, mapping, topology, rules));
    }
}

#[test]
fn random_plans_at_full_size_keep_their_limits_and_their_bound() {
    let worst = Cell::new(100);
    let cases = depth::pick(1, 10);
    proptest!(ProptestConfig { cases, max_shrink_iters: 16, ..depth::seeded() }, |(
        sites in prop_oneof![3 => "aaabbcc[abc]{0,5}", 1 => "aaabbcc[abc]{20,93}"],
        weights in prop::collection::vec(1..5_u16, 100),
        replicas in 3..5_u16,
        held in prop::option::weighted(0.3, "[0-6]"),
        per_cent in 10..90_usize,
    )| {
        let rules = notation::rules(replicas, 1).cluster_level();
        let instance = with_new_sites(&sites, &weights, rules, depth::pick(3, 4));
        let Instance { topology, mapping, .. } = &instance;
        let options = rebalancing(rules).hold(&held);
        let complete = mapping.rebalance(topology, &options).unwrap();

        let max_moves = complete.moves() * per_cent / 100;
        let plan = mapping.rebalance(topology, &options.max_moves(max_moves)).unwrap();
        worst.set(worst.get().min(per_cent_of_bound(&instance, &plan)));
        // With a held service, a load may get worse so that a base can be repaired.
        if held.is_none() {
            prop_assert!(!makes_a_load_worse(&plan, mapping, topology, rules));
        }
    });
    figures::quality("lowest per cent of the bound", worst.get());
}
