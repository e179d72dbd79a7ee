//! A mapping stays spread and mixed while its cluster grows and shrinks.
//!
//! A mapping is *spread* if hardly any base is crowded, and *mixed* if no two hosts share many
//! bases. Some tests take a fresh bootstrap of the same hosts as their measure.

use std::ops::Range;

use itertools::Itertools;
#[cfg(feature = "run")]
use meta0::proxy::{Step, StepKind};
use meta0::{BootstrapOptions, Plan, PrefixMapping, Rules, Service, Topology};

use super::even_caps::EvenCaps;
use crate::notation::{self, decommissioning, digits, rebalancing};

const NO_LIMIT: usize = usize::MAX;

fn rules() -> Rules {
    notation::rules(3, 2)
}

/// A service whose address is the number of its host.
fn host(number: usize, rack: usize) -> Service {
    Service::new(number.to_string(), format!("r{rack}.h{number}.v").parse().unwrap())
}

/// Hosts that are dealt to some racks in turn.
fn hosts(numbers: Range<usize>, racks: usize) -> Topology {
    Topology::new(numbers.map(|number| host(number, number % racks))).unwrap()
}

/// A fresh mapping of 4,096 bases.
fn bootstrap(topology: &Topology) -> PrefixMapping {
    PrefixMapping::bootstrap(topology, digits(3), &BootstrapOptions::new(rules())).unwrap()
}

/// A fresh mapping of 256 bases.
fn small_bootstrap(topology: &Topology) -> PrefixMapping {
    PrefixMapping::bootstrap(topology, digits(2), &BootstrapOptions::new(rules())).unwrap()
}

fn complete_plan(mapping: &PrefixMapping, topology: &Topology) -> Plan {
    mapping.rebalance(topology, &rebalancing(rules())).unwrap()
}

fn limited_plan(mapping: &PrefixMapping, topology: &Topology, max_moves: usize) -> Plan {
    mapping.rebalance(topology, &rebalancing(rules()).max_moves(max_moves)).unwrap()
}

fn count_crowded(mapping: &PrefixMapping, topology: &Topology) -> usize {
    EvenCaps::new(topology, mapping.digits(), rules()).crowded(mapping).len()
}

/// The largest number of bases that two hosts share.
fn max_shared_bases(mapping: &PrefixMapping) -> usize {
    let pairs =
        mapping.iter().flat_map(|(_, services)| services.sorted().array_combinations::<2>());
    pairs.counts().into_values().max().unwrap()
}

/// Whether two hosts share at most 35 % more bases than in a fresh mapping.
fn is_well_mixed(mapping: &PrefixMapping, topology: &Topology) -> bool {
    100 * max_shared_bases(mapping) <= 135 * max_shared_bases(&bootstrap(topology))
}

#[test]
fn an_aged_mapping_is_spread_and_mixed_like_a_fresh_one() {
    // The number of racks, and the hosts after each change of the cluster.
    let histories = [
        (2, vec![0..6, 0..8, 0..10, 0..12]),
        (3, vec![0..12, 0..15, 0..18, 0..27]),
        (1, vec![0..10, 0..15, 0..17]),
        (4, vec![0..12, 0..16, 4..16, 4..24, 12..24]),
    ];
    for (racks, history) in histories {
        let mut mapping = bootstrap(&hosts(history[0].clone(), racks));
        for numbers in history {
            let topology = hosts(numbers.clone(), racks);
            mapping = mapping.apply(&complete_plan(&mapping, &topology)).unwrap();

            let case = format!("{racks} racks, hosts {numbers:?}");
            assert_eq!(count_crowded(&mapping, &topology), 0, "{case}");
            assert!(is_well_mixed(&mapping, &topology), "{case}: {}", max_shared_bases(&mapping));
        }
    }
}

/// The copies stay in their racks. In a random placement, the variance of the numbers of shared
/// bases is about their mean.
#[test]
fn new_hosts_share_their_bases_evenly_with_the_old_hosts_of_other_racks() {
    let options = BootstrapOptions::new(rules());
    let before = PrefixMapping::bootstrap(&hosts(0..20, 5), digits(4), &options).unwrap();
    let after = before.apply(&complete_plan(&before, &hosts(0..30, 5))).unwrap();

    let is_old = |host: &str| host.parse::<usize>().unwrap() < 20;
    let pairs = after.iter().flat_map(|(_, services)| services.sorted().array_combinations());
    let shared = pairs.filter(|[a, b]| is_old(a) != is_old(b)).counts();
    let mean = shared.values().sum::<usize>() / shared.len();
    let squares = shared.values().map(|bases| bases.abs_diff(mean).pow(2));
    let variance = squares.sum::<usize>() / shared.len();
    assert!(2 * variance <= 3 * mean, "variance {variance}, mean {mean}");
}

/// Two of three racks have slightly more than a third of the hosts. So they need two replicas of
/// some bases.
#[test]
fn a_growth_adds_no_needless_bases_with_two_replicas_in_a_rack() {
    let count_doubled = |mapping: &PrefixMapping| {
        let rack = |host: &str| host.parse::<usize>().unwrap() % 3;
        mapping.iter().filter(|(_, services)| !services.clone().map(rack).all_unique()).count()
    };
    let topology = hosts(0..50, 3);
    let before = bootstrap(&hosts(0..38, 3));
    let after = before.apply(&complete_plan(&before, &topology)).unwrap();

    let allowed = count_doubled(&before).max(count_doubled(&bootstrap(&topology)));
    assert!(count_doubled(&after) <= allowed);
}

#[test]
fn a_growth_in_several_limited_plans_crowds_no_base() {
    let mut mapping = bootstrap(&hosts(0..12, 3));
    let topology = hosts(0..18, 3);
    for _ in 0..5 {
        mapping = mapping.apply(&limited_plan(&mapping, &topology, 900)).unwrap();
        assert_eq!(count_crowded(&mapping, &topology), 0);
    }
    assert!(complete_plan(&mapping, &topology).is_empty());
    assert!(is_well_mixed(&mapping, &topology));
}

/// The result of a series of limited plans. Panics unless the series reaches the goal with as many
/// moves as the complete plan.
fn rebalanced_in_series(
    mut mapping: PrefixMapping,
    topology: &Topology,
    max_moves: usize,
) -> PrefixMapping {
    let needed = complete_plan(&mapping, topology).moves();
    let mut made = 0;
    while made < needed {
        let plan = limited_plan(&mapping, topology, max_moves);
        assert!(!plan.is_empty());
        plan.verify(&mapping, topology).unwrap();
        mapping = mapping.apply(&plan).unwrap();
        made += plan.moves();
    }
    assert_eq!(made, needed);
    assert_eq!(complete_plan(&mapping, topology).moves(), 0);
    mapping
}

/// Three racks of four hosts get one host after the other.
#[test]
fn racks_that_grow_in_turn_end_spread_and_nearly_as_mixed_as_possible() {
    // Each `max_shared` is a tenth above the result of a local search after each plan.
    for (final_count, max_moves, max_shared) in
        [(15, NO_LIMIT, 305), (15, 200, 330), (20, NO_LIMIT, 230)]
    {
        let mut mapping = bootstrap(&hosts(0..12, 3));
        for count in 13..=final_count {
            mapping = rebalanced_in_series(mapping, &hosts(0..count, 3), max_moves);
        }

        let case = format!("{final_count} hosts, {max_moves} moves");
        let crowded = count_crowded(&mapping, &hosts(0..final_count, 3));
        assert!(100 * crowded <= mapping.num_bases(), "{case}: {crowded}");
        let shared = max_shared_bases(&mapping);
        assert!(shared <= max_shared, "{case}: {shared}");
    }
}

#[test]
fn small_racks_that_grow_in_turn_end_without_crowded_bases() {
    let mut mapping = small_bootstrap(&hosts(0..6, 3));
    for count in 7..=9 {
        mapping = mapping.apply(&complete_plan(&mapping, &hosts(0..count, 3))).unwrap();
    }
    assert_eq!(count_crowded(&mapping, &hosts(0..9, 3)), 0);
}

#[test]
fn no_way_to_drain_a_host_crowds_a_base() {
    let topology = hosts(0..20, 5);
    let mapping = bootstrap(&topology);
    let drain = rebalancing(rules()).drain(["0"]);
    let plans = [
        mapping.rebalance(&topology, &drain).unwrap(),
        mapping.rebalance(&topology, &drain.clone().max_moves(100)).unwrap(),
        mapping.rebalance(&topology, &drain.max_moves(400)).unwrap(),
        mapping.decommission(&topology, ["0"], &decommissioning(rules())).unwrap(),
    ];

    let remaining = topology.without_named(["0"]).unwrap();
    for plan in plans {
        assert_eq!(count_crowded(&mapping.apply(&plan).unwrap(), &remaining), 0, "{plan}");
    }
}

/// The mapping was made for 20 hosts without racks. They are in four racks, and a fifth rack joins.
#[test]
fn moves_come_from_crowded_domains_first() {
    let mapping = bootstrap(&hosts(0..20, 1));
    let topology = Topology::new((0..25).map(|number| host(number, number / 5))).unwrap();
    let crowded = count_crowded(&mapping, &topology);
    for max_moves in [500, NO_LIMIT] {
        let plan = limited_plan(&mapping, &topology, max_moves);
        let repaired = crowded - count_crowded(&mapping.apply(&plan).unwrap(), &topology);
        let maximum = plan.moves().min(crowded);
        assert!(10 * repaired >= 8 * maximum, "{repaired} of {crowded} by {plan}");
    }
}

#[test]
fn a_small_growth_and_a_limit_per_base_take_one_wave() {
    let mapping = bootstrap(&hosts(0..24, 4));
    assert_eq!(complete_plan(&mapping, &hosts(0..27, 4)).waves().len(), 1);

    let options = rebalancing(rules()).max_moves_per_base(1);
    let plan = mapping.rebalance(&hosts(0..32, 4), &options).unwrap();
    assert_eq!(plan.waves().len(), 1);
    assert!(plan.is_minimal());
}

/// The service that sends the file of a copy.
#[cfg(feature = "run")]
fn sender(copy: &Step) -> String {
    let body: serde_json::Value = serde_json::from_str(copy.body().unwrap()).unwrap();
    body["from"].to_string()
}

#[test]
#[cfg(feature = "run")]
fn all_peers_share_the_copies_of_a_dead_service() {
    let topology = hosts(0..16, 4);
    let mapping = small_bootstrap(&topology);
    let plan = mapping.rebalance(&topology, &rebalancing(rules()).drain(["0"])).unwrap();
    let topology = topology.with_up("0", false).unwrap();
    let plan = plan.max_per_live_service(3, &mapping, &topology);
    assert_eq!(plan.moves(), 48);
    assert_eq!(plan.waves().len(), 2);

    let steps = plan.steps(&mapping, &topology, "NS").unwrap();
    let copies = steps.filter(|step| step.kind() == StepKind::Copy).collect_vec();
    assert_eq!(copies.len(), plan.moves());
    let by_sender_and_wave = copies.iter().counts_by(|copy| (sender(copy), copy.wave()));
    assert!(by_sender_and_wave.into_values().all(|count| count <= 3));

    // The other hosts of its rack share no base with the dead host. So 12 hosts send the 48 copies.
    let by_sender = copies.iter().counts_by(sender);
    assert_eq!(by_sender.into_values().max(), Some(5));
}
