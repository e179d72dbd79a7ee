//! Clusters of 4,096 bases that grow and shrink, beside a bootstrap of the same services.

use std::ops::Range;

use itertools::Itertools;
use meta0::proxy::StepKind;
use meta0::{
    BootstrapOptions, DecommissionOptions, Digits, MinDist, Plan, PrefixMapping, RebalanceOptions,
    Rules, Service, Topology,
};

use super::EvenCaps;

fn rules() -> Rules {
    Rules::new(3).unwrap().min_dist(MinDist::HOST)
}

/// Hosts that are named by their number, and take turns among some racks.
fn hosts(numbers: Range<usize>, racks: usize) -> Topology {
    let location = |host| format!("r{}.h{host}.v", host % racks).parse().unwrap();
    Topology::new(numbers.map(|host| Service::new(host.to_string(), location(host)))).unwrap()
}

fn bootstrap(topology: &Topology) -> PrefixMapping {
    let digits = Digits::try_from(3).unwrap();
    PrefixMapping::bootstrap(topology, digits, &BootstrapOptions::new(rules())).unwrap()
}

fn rebalance(mapping: &PrefixMapping, topology: &Topology) -> Plan {
    mapping.rebalance(topology, &RebalanceOptions::new(rules())).unwrap()
}

fn crowded(mapping: &PrefixMapping, topology: &Topology) -> usize {
    EvenCaps::new(topology, mapping.digits(), rules()).crowded(mapping, None).len()
}

/// The most bases that two hosts have in common.
fn worst_pair(mapping: &PrefixMapping) -> usize {
    let pairs =
        mapping.iter().flat_map(|(_, services)| services.sorted().array_combinations::<2>());
    pairs.counts().into_values().max().unwrap()
}

#[test]
fn an_aged_mapping_is_spread_and_mixed_like_a_fresh_one() {
    let series = [
        (2, vec![0..6, 0..8, 0..10, 0..12]),
        (3, vec![0..12, 0..15, 0..18, 0..27]),
        (1, vec![0..10, 0..15, 0..17]),
        (4, vec![0..12, 0..16, 4..16, 4..24, 12..24]),
    ];
    for (racks, steps) in series {
        let mut mapping = bootstrap(&hosts(steps[0].clone(), racks));
        for step in steps {
            let topology = hosts(step.clone(), racks);
            mapping = mapping.apply(&rebalance(&mapping, &topology)).unwrap();
            assert_eq!(crowded(&mapping, &topology), 0, "{racks} racks, hosts {step:?}");
            let (aged, fresh) = (worst_pair(&mapping), worst_pair(&bootstrap(&topology)));
            assert!(100 * aged <= 135 * fresh, "{racks} racks, hosts {step:?}: {aged} and {fresh}");
        }
    }
}

#[test]
fn a_domain_just_above_one_replica_of_each_base_has_two_of_few_bases() {
    let topology = hosts(0..50, 3);
    let mapping = bootstrap(&hosts(0..38, 3));
    let after = mapping.apply(&rebalance(&mapping, &topology)).unwrap();
    let doubled = |mapping: &PrefixMapping| {
        let rack = |host: &str| host.parse::<usize>().unwrap() % 3;
        mapping.iter().filter(|(_, services)| !services.clone().map(rack).all_unique()).count()
    };
    assert!(doubled(&after) <= doubled(&mapping).max(doubled(&bootstrap(&topology))));
}

#[test]
fn a_growth_over_several_nights_crowds_no_base() {
    let (mut mapping, topology) = (bootstrap(&hosts(0..12, 3)), hosts(0..18, 3));
    for _ in 0..5 {
        let options = RebalanceOptions::new(rules()).max_moves(900);
        mapping = mapping.apply(&mapping.rebalance(&topology, &options).unwrap()).unwrap();
        assert_eq!(crowded(&mapping, &topology), 0);
    }
    assert!(rebalance(&mapping, &topology).is_empty());
    assert!(100 * worst_pair(&mapping) <= 135 * worst_pair(&bootstrap(&topology)));
}

/// The mapping after three equal sites got one host after the other, in plans of at most `most` moves.
fn grown_in_turn(end: usize, most: usize) -> PrefixMapping {
    let (mut mapping, options) =
        (bootstrap(&hosts(0..12, 3)), RebalanceOptions::new(rules()).max_moves(most));
    for topology in (13..=end).map(|end| hosts(0..end, 3)) {
        let (fewest, mut moves) = (rebalance(&mapping, &topology).moves(), 0);
        while moves < fewest {
            let plan = mapping.rebalance(&topology, &options).unwrap();
            assert!(!plan.is_empty() && plan.verify(&mapping, &topology).is_ok());
            (mapping, moves) = (mapping.apply(&plan).unwrap(), moves + plan.moves());
        }
        assert_eq!((moves, rebalance(&mapping, &topology).moves()), (fewest, 0));
    }
    mapping
}

#[test]
fn sites_that_grow_in_turn_end_spread_and_nearly_as_mixed_as_possible() {
    // The last numbers are a tenth above those of a local search after each plan.
    for (end, most, pair) in [(15, usize::MAX, 305), (15, 200, 330), (20, usize::MAX, 230)] {
        let mapping = grown_in_turn(end, most);
        assert!(100 * crowded(&mapping, &hosts(0..end, 3)) <= mapping.num_bases(), "{end}, {most}");
        assert!(worst_pair(&mapping) <= pair, "{end}, {most}: {}", worst_pair(&mapping));
    }
}

#[test]
fn small_sites_that_grow_in_turn_survive_a_loss_again() {
    let (digits, options) = (Digits::try_from(2).unwrap(), BootstrapOptions::new(rules()));
    let mut mapping = PrefixMapping::bootstrap(&hosts(0..6, 3), digits, &options).unwrap();
    for end in 7..=9 {
        mapping = mapping.apply(&rebalance(&mapping, &hosts(0..end, 3))).unwrap();
    }
    assert_eq!(crowded(&mapping, &hosts(0..9, 3)), 0);
}

#[test]
fn a_drain_crowds_no_base_in_any_way_to_plan_it() {
    let topology = hosts(0..20, 5);
    let (mapping, rest) = (bootstrap(&topology), topology.without_named(["0"]).unwrap());
    let drain = RebalanceOptions::new(rules()).drain(["0"]);
    let plans = [
        mapping.rebalance(&topology, &drain).unwrap(),
        mapping.rebalance(&topology, &drain.clone().max_moves(100)).unwrap(),
        mapping.rebalance(&topology, &drain.max_moves(400)).unwrap(),
        mapping.decommission(&topology, ["0"], &DecommissionOptions::new(rules())).unwrap(),
    ];
    for plan in plans {
        assert_eq!(crowded(&mapping.apply(&plan).unwrap(), &rest), 0, "{plan}");
    }
}

#[test]
fn moves_come_from_crowded_domains_first() {
    // The mapping was made without racks. A fifth rack joins.
    let location = |host| format!("r{}.h{host}.v", host / 5).parse().unwrap();
    let topology = (0..25).map(|host| Service::new(host.to_string(), location(host)));
    let (mapping, topology) = (bootstrap(&hosts(0..20, 1)), Topology::new(topology).unwrap());
    let before = crowded(&mapping, &topology);
    for most in [500, usize::MAX] {
        let plan =
            mapping.rebalance(&topology, &RebalanceOptions::new(rules()).max_moves(most)).unwrap();
        let healed = before - crowded(&mapping.apply(&plan).unwrap(), &topology);
        assert!(10 * healed >= 8 * plan.moves().min(before), "{healed} of {before} by {plan}");
    }
}

#[test]
fn a_small_growth_and_a_limit_per_base_take_one_wave() {
    let mapping = bootstrap(&hosts(0..24, 4));
    assert_eq!(rebalance(&mapping, &hosts(0..27, 4)).waves().len(), 1);
    let options = RebalanceOptions::new(rules()).max_moves_per_base(1);
    let plan = mapping.rebalance(&hosts(0..32, 4), &options).unwrap();
    assert_eq!((plan.waves().len(), plan.is_minimal()), (1, true));
}

#[test]
fn all_peers_share_the_copies_of_a_dead_service() {
    let topology = hosts(0..16, 4);
    let digits = Digits::try_from(2).unwrap();
    let mapping =
        PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules())).unwrap();
    let plan = mapping.rebalance(&topology, &RebalanceOptions::new(rules()).drain(["0"])).unwrap();
    let topology = topology.with_up("0", false).unwrap();
    let plan = plan.max_per_live_service(3, &mapping, &topology);
    let copies =
        plan.steps(&mapping, &topology, "NS").unwrap().filter(|it| it.kind() == StepKind::Copy);
    let sender = |step: meta0::proxy::Step| {
        let body: serde_json::Value = serde_json::from_str(step.body().unwrap()).unwrap();
        (body["from"].to_string(), step.wave())
    };
    let sent = copies.map(sender).collect_vec();
    assert_eq!(sent.len(), plan.moves());
    assert!(sent.iter().counts().into_values().all(|in_wave| in_wave <= 3));
    // The other hosts of its rack have no base in common with the dead one.
    let most = sent.iter().map(|(sender, _)| sender).counts().into_values().max();
    assert_eq!((plan.moves(), most, plan.waves().len()), (12 * 4, Some(5), 2));
}
