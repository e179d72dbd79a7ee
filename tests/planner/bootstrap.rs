//! `bootstrap` against its definition: valid bases, an even spread, and balanced loads.

mod mixing;
mod shape;

use std::collections::HashMap;
use std::ops::RangeInclusive;

use itertools::Itertools;
use meta0::reports::Shares;
use meta0::{
    BootstrapError, BootstrapOptions, CheckOptions, Digits, Level, PrefixMapping, Rules, Service,
    Tolerance, Topology,
};
use proptest::prelude::*;
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use self::shape::Shape;
use crate::bands::{self, Exact};
use crate::instance::Cluster;
use crate::placement::share::{mostly_default, some_rules};
use crate::{depth, domains, judge, notation};

#[track_caller]
fn bootstrap(topology: &Topology, digits: Digits, rules: Rules, seed: u64) -> PrefixMapping {
    let options = BootstrapOptions::new(rules).seed(seed);
    let topology = &domains::without_unready(topology);
    PrefixMapping::bootstrap(topology, digits, &options).unwrap()
}

proptest! {
    #![proptest_config(depth::core_config(1000))]

    #[test]
    fn every_base_is_valid_and_spread_and_every_load_is_in_its_band(
        topology in topologies(),
        digits in any_digits(),
        rules in mostly_default(6),
        seed in any::<u64>(),
    ) {
        prop_assume!(bands::has_room(&topology, rules, 1));
        let mapping = bootstrap(&topology, digits, rules, seed);
        prop_assert_eq!(mapping.digits(), digits);
        assert_sound(&mapping, &topology, rules);
    }

    #[test]
    fn rules_that_cannot_be_satisfied_are_refused(
        topology in topologies(),
        digits in any_digits(),
        rules in some_rules(6),
    ) {
        prop_assume!(!bands::has_room(&topology, rules, 1));
        let error = PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules));
        let proof = Shares::new(&topology, digits, rules).unwrap_err();
        prop_assert_eq!(error, Err(BootstrapError::Unsatisfiable(proof)));
    }

    #[test]
    fn an_ordinary_cluster_gets_a_sound_mapping_despite_any_put_lock(
        seed in any::<u64>(),
        digits in few_digits(),
        has_lock in prop::bool::weighted(0.3),
    ) {
        let rng = &mut StdRng::seed_from_u64(seed);
        let cluster = Cluster::draw(rng, 3, 3).mostly_default(rng);
        let locked = if has_lock { cluster.any_host(rng) } else { Vec::new() };
        let topology = domains::put_locked(cluster.topology(), &locked);
        let mapping = bootstrap(&topology, digits, cluster.rules(), seed);
        assert_sound(&mapping, &topology.drained_named(&locked).unwrap(), cluster.rules());
        prop_assert!(mapping.check(&topology, &CheckOptions::new(cluster.rules())).is_clean());
    }
}

/// Panics unless a mapping is valid, balanced and spread, and leaves unavailable services empty.
#[track_caller]
fn assert_sound(mapping: &PrefixMapping, topology: &Topology, rules: Rules) {
    judge::assert_valid_and_balanced(mapping, topology, rules, Tolerance::default());
    assert_spread(mapping, topology, rules);
    for (service, load) in topology.services().iter().zip(judge::loads(mapping, topology)) {
        assert!(service.is_available() || load == 0, "{service} has {load}");
    }
}

proptest! {
    #![proptest_config(depth::core_config(400))]

    #[test]
    fn another_seed_gives_another_mapping_with_the_same_loads(
        topology in topologies(),
        digits in few_digits(),
        rules in some_rules(6),
    ) {
        prop_assume!(Shares::new(&topology, digits, rules).is_ok());
        let first = bootstrap(&topology, digits, rules, 0);
        let others = (1..=16).map(|seed| bootstrap(&topology, digits, rules, seed)).collect_vec();
        for other in &others {
            prop_assert!(other.count_bases_by_service().eq(first.count_bases_by_service()));
        }
        // If all bases have the same services, no other mapping has these loads.
        let has_different_rows = !first.iter().map(|(_, row)| row.collect_vec()).all_equal();
        prop_assert_eq!(others.iter().any(|other| *other != first), has_different_rows);
    }

    #[test]
    fn the_order_of_the_services_makes_no_difference(
        topology in topologies(),
        digits in few_digits(),
        rules in some_rules(6),
        seed in any::<u64>(),
    ) {
        prop_assume!(Shares::new(&topology, digits, rules).is_ok());
        let mut services = topology.services().to_vec();
        services.shuffle(&mut StdRng::seed_from_u64(seed));
        let shuffled = Topology::new(services).unwrap();
        let mapping = bootstrap(&topology, digits, rules, seed);
        prop_assert!(bootstrap(&shuffled, digits, rules, seed) == mapping);
    }
}

#[test]
fn a_base_can_have_32_replicas_and_no_more() {
    let topology =
        notation::topology(&(0..33).map(|index| format!("s{index:02}=h{index}")).join(" "));
    let rules = notation::rules(32, 1);
    let mapping =
        PrefixMapping::bootstrap(&topology, notation::digits(1), &BootstrapOptions::new(rules))
            .unwrap();
    assert!(mapping.iter().all(|(_, services)| services.len() == 32));
    assert_eq!(rules.with_replicas(33), Err(meta0::rules::RulesError::TooManyReplicas));
    assert_eq!(meta0::Rules::new(33), rules.with_replicas(33));
}

/// Users can repeat a bootstrap from its seed, so no later version may change these unnoticed.
#[test]
fn a_seed_gives_the_same_mapping_in_every_version() {
    let digest = |topology: Topology, digits, replicas, seed| {
        bootstrap(&topology, notation::digits(digits), notation::rules(replicas, 2), seed).digest()
    };
    assert_eq!(digest(Shape::Hosts.topology(3), 0, 3, 0), 0xA99D_7120_C0B8_3ABC);
    assert_eq!(digest(Shape::Hosts.topology(12), 4, 3, 0), 0x3487_A04D_8D67_806F);
    assert_eq!(digest(Shape::Hosts.topology(12), 4, 3, 1), 0xDAA0_01AB_FF3B_BA3A);
    assert_eq!(digest(Shape::UnevenRacks.topology(96), 2, 5, 0), 0xB28E_D04C_0F04_5C22);
    assert_eq!(digest(Shape::Racks.topology(200), 3, 2, u64::MAX), 0x87EC_18A6_AA87_DECE);
    assert_eq!(digest(Shape::UnevenSites.topology(1000), 4, 3, 0), 0xBC51_5506_752E_8D50);
}

/// Panics unless each domain holds its share of each base, rounded down or up.
#[track_caller]
fn assert_spread(mapping: &PrefixMapping, topology: &Topology, rules: Rules) {
    let indices: HashMap<_, _> =
        mapping.names().map(|name| (name, topology.find(name).unwrap())).collect();
    let rows = mapping.iter().map(|(_, row)| row.map(|name| indices[name]).collect_vec());
    let rows = rows.collect_vec();
    for level in Level::ALL {
        let allowed = replicas_per_domain(topology, mapping.digits(), rules, level);
        for (base, row) in mapping.digits().bases().zip(&rows) {
            let mut replicas = vec![0; allowed.len()];
            for &service in row {
                replicas[topology.domain_of(level, service).unwrap()] += 1;
            }
            for (index, domain) in topology.domains(level).iter().enumerate() {
                assert!(
                    allowed[index].contains(&replicas[index]),
                    "{base} has {} replicas in {level} {}, not {:?}",
                    replicas[index],
                    domain.name(),
                    allowed[index]
                );
            }
        }
    }
}

/// For each domain of a level, its share of one base, rounded down and up.
fn replicas_per_domain(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
    level: Level,
) -> Vec<RangeInclusive<u64>> {
    let shares = bands::shares(topology, digits, rules).unwrap();
    let range = |domain| {
        let members = topology.members(domain).iter();
        let addresses = members.map(|index| topology.services()[index.index()].address());
        let share: Exact = addresses.filter_map(|address| shares.get(address)).copied().sum();
        let of_one_base = share.over(digits.count());
        of_one_base.floor()..=of_one_base.ceil()
    };
    topology.domains(level).iter().map(range).collect()
}

/// Up to 200 services in a deep run, of which up to 30 % are unavailable.
fn topologies() -> impl Strategy<Value = Topology> {
    let widths = [1..=6_u8, 1..=5, 1..=8, 1..=6];
    let settings = (widths, 1..=4_usize, 0..=30_u8);
    let services = settings.prop_flat_map(|(widths, depth, percent_unavailable)| {
        let is_available = (0..100_u8).prop_map(move |roll| roll >= percent_unavailable);
        prop::collection::vec((locations(widths, depth), is_available), 1..=depth::pick(30, 200))
    });
    services.prop_map(|drawn| {
        let mut services = Vec::new();
        for (index, (location, is_available)) in drawn.into_iter().enumerate() {
            let service = Service::new(format!("s{index}"), location.parse().unwrap());
            services.push(service.with_score(i64::from(is_available)));
        }
        Topology::new(services).unwrap()
    })
}

/// Locations with `depth` tokens. `widths` has the number of different tokens at each level.
fn locations(widths: [u8; 4], depth: usize) -> impl Strategy<Value = String> {
    // Low tokens are more likely, so that domains differ in size.
    let token = |width: u8| (0..width, 0..width).prop_map(|(a, b)| a.min(b));
    widths.map(token).prop_map(move |tokens| tokens[4 - depth..].iter().join("."))
}

/// Four digits are rare, since they take long to judge.
fn any_digits() -> impl Strategy<Value = Digits> {
    let few = depth::pick(120, 9);
    prop_oneof![few => 0..=2_u8, 9 => Just(2), 6 => Just(3), 1 => Just(4)]
        .prop_map(notation::digits)
}

fn few_digits() -> impl Strategy<Value = Digits> {
    (0..=depth::pick(1, 2_u8)).prop_map(notation::digits)
}
