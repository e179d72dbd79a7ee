//! Limited plans where loads have little room: beside held services, or in a sliced mapping.

use itertools::Itertools;
use meta0::{
    BootstrapOptions, MinDist, Plan, PrefixMapping, RebalanceOptions, Rules, Tolerance, Topology,
};
use proptest::prelude::*;

use crate::bands::Bands;
use crate::depth;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, count_invalid};
use crate::notation::{digits, mapping, topology};

/// A mapping of 16 bases. Each word is a base, and each letter a service. `-` is a missing base.
fn rows(text: &str) -> PrefixMapping {
    let rows = text.split(' ').enumerate().filter(|(_, row)| *row != "-");
    let mut rows = rows.map(|(base, row)| format!("{base:X}: {}", row.chars().join(" ")));
    mapping(1, &rows.join(" | "))
}

/// Whether a plan takes a service or domain further from its band.
fn makes_a_load_worse(
    plan: &Plan,
    before: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) -> bool {
    let bands = Bands::new(topology, before.digits(), rules, Tolerance::ZERO).unwrap();
    let [before, after] = [before, &before.apply(plan).unwrap()].map(|mapping| {
        let loads = judge::loads(&mapping.resolve(topology), topology);
        bands.distances(&loads)
    });
    before.iter().zip(after).any(|(before, after)| after > *before)
}

/// Bases E and F need a replica on `a`, which is above its band. Making room there takes a second move.
#[test]
fn a_load_may_rise_beside_a_held_service_so_that_every_move_repairs_a_base() {
    let topology = topology("a=h1.v1 b=h2.v1 c=h2.v2 d=h3.v1");
    let mapping = rows("ad ad ad ad ad ad ab ab ab ab ac ac ac ac b c");
    let rules = Rules::new(2).unwrap().min_dist("2".parse().unwrap());
    let options = RebalanceOptions::new(rules).hold(["d"]).max_moves(2);
    let after = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
    assert_eq!(count_invalid(&after, &topology, rules), 0);
}

/// `d` is held below its band. The complete plan evens the sites out by taking `c` above its band.
#[test]
fn a_limit_that_allows_the_complete_plan_still_makes_no_load_worse() {
    let topology = topology("a=s1.r.h1.v b=s1.r.h2.v c=s2.r.h3.v d=s2.r.h4.v");
    let mapping = rows("a a a a a b b b b c c c c d d d");
    let rules = Rules::new(1).unwrap();
    let options = RebalanceOptions::new(rules).hold(["d"]);
    let is_harmful = |options: RebalanceOptions| {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        makes_a_load_worse(&plan, &mapping, &topology, rules)
    };
    assert!(is_harmful(options.clone()));
    assert!(!is_harmful(options.max_moves(5)));
}

/// `d` is held and has no bases, so the others are above their bands.
#[test]
fn a_missing_base_gets_one_replica_with_each_plan_beside_a_held_service() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mut mapping = rows(&("abc ".repeat(15) + "-"));
    let rules = Rules::new(3).unwrap();
    let options = RebalanceOptions::new(rules).hold(["d"]).max_moves_per_base(1);
    for _ in 0..3 {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        assert_eq!(plan.moves(), 1);
        mapping = mapping.apply(&plan).unwrap();
    }
    assert_eq!(count_invalid(&mapping, &topology, rules), 0);
}

/// Bases 0 and 1 stay invalid while `d` is held. Four others need one move each.
#[test]
fn a_limited_plan_reports_its_bound_beside_a_held_service() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
    let mapping = rows("ad bd a a b b ab ab ab ab ab ab ac bc ac bc");
    let options = RebalanceOptions::new(Rules::new(2).unwrap()).hold(["d"]);
    let plan = mapping.rebalance(&topology, &options.clone().max_moves(3)).unwrap();
    let budget = *plan.shortfall().unwrap().budget().unwrap();
    assert_eq!((budget.to_mend_before(), budget.to_mend(), budget.least_to_mend()), (6, 3, 3));
    assert!(budget.is_best(), "{budget:?}");

    let complete = mapping.rebalance(&topology, &options.max_moves(30)).unwrap();
    assert_eq!(complete.shortfall().unwrap().budget(), None);
}

/// All 256 bases are invalid, and most repairs keep the loads only together with others.
#[test]
fn a_limit_repairs_half_of_the_proven_maximum_in_a_sliced_mapping() {
    let read = |name: &str| {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures");
        std::fs::read_to_string(folder.join(name)).unwrap()
    };
    let services = read("services-12.conscience.json");
    let services = meta0::read_services(&services, meta0::MissingLocation::Refuse).unwrap();
    let topology = Topology::new(services).unwrap();
    let mapping =
        PrefixMapping::from_json(read("mapping-12-slices.digits2.json"), digits(2)).unwrap();
    let rules = Rules::new(3).unwrap().min_dist("3".parse().unwrap());
    for most in [120, 240, 349] {
        let options = RebalanceOptions::new(rules).drain(["10.0.2.1:6111"]).max_moves(most);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let budget = *plan.shortfall().unwrap().budget().unwrap();
        let [repaired, best] = [budget.to_mend(), budget.least_to_mend()].map(|left| 256 - left);
        assert!(2 * repaired >= best, "{budget:?}");
    }
}

/// Options that hold some services, and for half of the seeds some bases.
fn holding(instance: &Instance, seed: u64) -> RebalanceOptions {
    let bases = if seed % 6 < 3 { instance.some_bases() } else { Vec::new() };
    RebalanceOptions::new(instance.rules).hold(instance.some_services()).hold_bases(bases)
}

#[test]
fn the_bound_of_a_plan_with_holds_is_true() {
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let most = instance.picks.max_moves;
        let Some(plan) = instance.rebalance(&holding(&instance, seed).max_moves(most)) else {
            return;
        };
        let verified = plan.verify(mapping, topology).unwrap();
        let Some(budget) = verified.budget() else {
            return assert!(plan.lower_bound() <= Some(most));
        };
        let after = mapping.apply(&plan).unwrap();
        let invalid = [mapping, &after].map(|it| count_invalid(it, topology, *rules));
        assert_eq!([budget.to_mend_before(), budget.to_mend()], invalid);
        let least = (budget.least_to_revive(), budget.least_to_mend());
        assert!((budget.to_revive(), budget.to_mend()) >= least, "{budget:?}");
        if budget.to_mend() == budget.least_to_mend() {
            assert!(budget.misplaced() >= budget.least_misplaced(), "{budget:?}");
        }
    });
}

#[test]
fn no_load_gets_worse_if_no_base_needs_a_repair() {
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        // A high tolerance makes all bases valid, and leaves the loads uneven.
        let lax = RebalanceOptions::new(*rules).tolerance(Tolerance::new(1, 1).unwrap());
        let mapping = mapping.apply(&mapping.rebalance(topology, &lax).unwrap()).unwrap();
        let replicas = mapping.digits().count() * usize::from(rules.replicas());
        let most = instance.picks.max_moves % replicas;
        let valid = Instance { mapping, ..instance.clone() };
        let Some(plan) = valid.rebalance(&holding(&instance, seed).max_moves(most)) else { return };
        assert!(!makes_a_load_worse(&plan, &valid.mapping, topology, *rules));
    });
}

/// Three sites of 5, 3 and 2 hosts get weights and one replica each. Half of the bases need a repair,
/// and some of these only have room after other bases have moved.
#[test]
fn many_repairs_keep_the_limits_and_make_no_load_worse() {
    for seed in 1..=depth::pick(1, 12) {
        let hosts = |step: usize| {
            let sites = "aaaaabbbcc".chars().enumerate();
            topology(
                &sites
                    .map(|(at, site)| format!("{at}={site}.r.h{at}.v*{}", 1 + at * step % 13))
                    .join(" "),
            )
        };
        let before = PrefixMapping::bootstrap(
            &hosts(0),
            digits(3),
            &BootstrapOptions::new(Rules::default()),
        )
        .unwrap();
        let (cluster, rules) = (hosts(seed), Rules::default().min_dist(MinDist::SITE));
        let options = RebalanceOptions::new(rules);
        let complete = before.rebalance(&cluster, &options).unwrap().moves();
        for most in [2_000, complete - 1] {
            let plan = before.rebalance(&cluster, &options.clone().max_moves(most)).unwrap();
            let after = before.apply(&plan).unwrap();
            assert!(judge::moves_between(&before, &after) <= most, "seed {seed}");
            assert!(!makes_a_load_worse(&plan, &before, &cluster, rules), "seed {seed}");
            let least = plan.shortfall().unwrap().budget().unwrap().least_to_mend();
            let left = count_invalid(&after, &cluster, rules);
            assert_eq!(left, least, "seed {seed}");
        }
    }
}

/// Hosts with these weights, and a mapping that ignores their sites. Each letter is the site of a host.
fn with_new_sites(
    sites: &str,
    weights: &[u16],
    rules: Rules,
    length: u8,
) -> (PrefixMapping, Topology) {
    let cluster = |sites: &str| {
        let hosts = sites.chars().zip(weights).enumerate();
        topology(
            &hosts.map(|(at, (site, weight))| format!("{at}={site}.r.h{at}.v*{weight}")).join(" "),
        )
    };
    let (one_site, options) = (cluster(&"a".repeat(sites.len())), BootstrapOptions::new(rules));
    let caps = [("a", rules.replicas() - 1), ("b", 1), ("c", rules.replicas() / 2)];
    let caps = caps.map(|(site, cap)| (site, cap.try_into().unwrap()));
    let before = PrefixMapping::bootstrap(&one_site, digits(length), &options).unwrap();
    (before, cluster(sites).with_at_most(caps).unwrap())
}

/// Asserts that a plan keeps its limit, and repairs at least 98 % of the proven maximum.
#[track_caller]
fn assert_near_the_bound(plan: &Plan, before: &PrefixMapping, cluster: &Topology, rules: Rules) {
    let Some(budget) = plan.shortfall().and_then(|it| it.budget()) else {
        return assert!(plan.is_empty());
    };
    let after = before.apply(plan).unwrap();
    assert!(judge::moves_between(before, &after) <= budget.moves());
    let left = [count_invalid(&after, cluster, rules), budget.least_to_mend()];
    let [repaired, best] = left.map(|left| budget.to_mend_before() - left);
    assert!(100 * repaired >= 98 * best, "{repaired} of {best}");
}

/// Some repairs make room for each other. All others take a second move.
#[test]
fn repairs_without_room_are_near_the_bound_at_every_size() {
    let rules = Rules::default().cluster_level();
    for length in 2..=depth::pick(2, 4) {
        let (before, cluster) = with_new_sites("aabbcc", &[1; 6], rules, length);
        let options = RebalanceOptions::new(rules).max_moves(before.num_bases() * 3 / 8);
        let plan = before.rebalance(&cluster, &options).unwrap();
        assert_near_the_bound(&plan, &before, &cluster, rules);
        assert!(!makes_a_load_worse(&plan, &before, &cluster, rules));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: depth::pick(1, 10),
        max_shrink_iters: 16,
        ..depth::config(10)
    })]

    #[test]
    fn random_plans_at_full_size_are_near_the_bound(
        sites in prop_oneof![3 => "aaabbcc[abc]{0,5}", 1 => "aaabbcc[abc]{20,93}"],
        weights in prop::collection::vec(1..5_u16, 100),
        replicas in 3..5_u16,
        held in prop::option::weighted(0.3, "[0-6]"),
        per_cent in 10..90_usize,
    ) {
        let rules = Rules::new(replicas).unwrap().cluster_level();
        let (before, cluster) = with_new_sites(&sites, &weights, rules, depth::pick(3, 4));
        let options = RebalanceOptions::new(rules).hold(&held);
        let most = before.rebalance(&cluster, &options).unwrap().moves() * per_cent / 100;
        let plan = before.rebalance(&cluster, &options.max_moves(most)).unwrap();
        assert_near_the_bound(&plan, &before, &cluster, rules);
        prop_assert!(held.is_some() || !makes_a_load_worse(&plan, &before, &cluster, rules));
    }
}
