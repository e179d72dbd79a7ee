//! Fair shares, and the error for rules that can't be satisfied.
//!
//! The expected shares come from the test vectors, and from the plain progressive filling of
//! [`bands`].

use itertools::Itertools;
use meta0::reports::{Band, Shares, Unsatisfiable};
use meta0::{Digits, Level, Rules, Service, Topology};
use proptest::prelude::*;

use crate::bands::{self, Exact};
use crate::depth;
use crate::domains::cap;
use crate::examples::vectors::{Vector, vectors};
use crate::notation::{self, rules};

#[test]
fn every_vector_has_its_bands() {
    for Vector { name, topology, mapping, rules, expected } in vectors() {
        let shares = Shares::new(&topology, mapping.digits(), rules);
        assert_eq!(shares.is_ok(), expected.is_some(), "{name}");
        let (Ok(shares), Some(expected)) = (shares, expected) else { continue };
        for (service, band) in topology.services().iter().zip(shares.service_bands()) {
            let wanted = expected.bands.get(service.address()).copied();
            assert_eq!(wanted.is_some(), service.is_available(), "{name}: {service}");
            assert_eq!(band, wanted.unwrap_or_default(), "{name}: {service}");
        }
    }
}

/// The random choices for one service.
#[derive(Debug, Clone, Copy)]
struct DrawnService {
    site: u8,
    rack: u8,
    host: u8,
    volume: u8,
    /// With 1 to 3, the location lacks that many leading tokens. With 15, the service is
    /// unavailable. The other values below 16 give an ordinary service.
    variant: usize,
    weight: u16,
}

impl DrawnService {
    fn build(self, index: usize, site_count: u8, is_weighted: bool) -> Service {
        let tokens = [self.site % site_count, self.rack, self.host, self.volume];
        let missing_tokens = if self.variant < 4 { self.variant } else { 0 };
        let location = tokens[missing_tokens..].iter().join(".").parse().unwrap();
        let score = i64::from(self.variant != 15);
        let weight = if is_weighted { self.weight } else { 1 };
        Service::new(format!("s{index}"), location)
            .with_score(score)
            .with_weight(weight.try_into().unwrap())
    }
}

fn drawn_services() -> impl Strategy<Value = DrawnService> {
    let tokens = (0..4_u8, 0..3_u8, 0..5_u8, 0..4_u8);
    let weight = prop::sample::select(vec![1_u16, 2, 3, 10, 999]);
    (tokens, 0..16_usize, weight).prop_map(|((site, rack, host, volume), variant, weight)| {
        DrawnService { site, rack, host, volume, variant, weight }
    })
}

fn topologies() -> impl Strategy<Value = Topology> {
    let services = prop::collection::vec(drawn_services(), 1..=200);
    let shape = (1..=4_u8, 1..=200_usize, any::<bool>());
    (services, shape).prop_map(|(drawn, (site_count, max_services, is_weighted))| {
        let drawn = drawn.into_iter().take(max_services).enumerate();
        let services = drawn.map(|(index, drawn)| drawn.build(index, site_count, is_weighted));
        Topology::new(services).unwrap()
    })
}

/// Random rules. Half of them have `at_most` caps on some levels.
pub(crate) fn some_rules(max_replicas: u16) -> impl Strategy<Value = Rules> {
    let cap = prop::option::of(1..=max_replicas + 1);
    let caps = prop_oneof![Just([None; 4]), prop::array::uniform4(cap)];
    (1..=max_replicas, 1..=4_u8, 0..=6_usize, 0..=2_u16, caps).prop_map(
        |(replicas, min_dist, level_index, degradation, caps)| {
            let mut rules = rules(replicas, min_dist);
            // An invalid degradation is left out, and the index 4 keeps the level of the distance.
            rules = rules.degradation(degradation).unwrap_or(rules);
            if let Some(&level) = Level::ALL.get(level_index) {
                rules = rules.level(level);
            } else if level_index > 4 {
                rules = rules.cluster_level();
            }
            for (level, cap) in Level::ALL.into_iter().zip(caps) {
                if let Some(cap) = cap {
                    rules = rules.at_most(level, cap).unwrap();
                }
            }
            rules
        },
    )
}

/// The default rules for some number of replicas, or less often [random ones](some_rules).
pub(crate) fn mostly_default(max_replicas: u16) -> impl Strategy<Value = Rules> {
    let default = (1..=max_replicas).prop_map(|replicas| Rules::new(replicas).unwrap());
    let with_default_caps = some_rules(max_replicas)
        .prop_map(|rules| Level::ALL.into_iter().fold(rules, Rules::default_cap));
    prop_oneof![3 => default, 1 => with_default_caps, 2 => some_rules(max_replicas)]
}

/// Panics unless the shares of the domains keep their caps, add up to all replicas on each level,
/// and equal the sums of their services.
fn assert_domain_shares_add_up(topology: &Topology, shares: &Shares, digits: Digits, rules: Rules) {
    let bases = Exact::whole(digits.count());
    let replicas = bases * Exact::whole(rules.replicas().into());
    for level in Level::ALL {
        let of_domains = shares.domains(level).iter().copied().map(Exact::from).collect_vec();
        let max_share = bases * Exact::whole(cap(rules, level));
        assert!(of_domains.iter().all(|&share| share <= max_share), "{level}");
        assert_eq!(of_domains.iter().copied().sum::<Exact>(), replicas);

        for (domain, share) in topology.domains(level).iter().zip(of_domains) {
            let members = topology.members(domain).iter();
            let of_members = members.map(|member| Exact::from(shares.services()[member.index()]));
            assert_eq!(share, of_members.sum());
        }
    }
}

/// Panics unless the error has the true caps of its domains, and their sum as its capacity.
fn assert_capacity_is_the_sum_of_the_caps(error: &Unsatisfiable, rules: Rules) {
    let mut capacity = 0;
    for full in &error.domains {
        assert_eq!(usize::from(full.cap), cap(rules, full.level), "{full:?}");
        capacity += u64::from(full.cap);
    }
    assert_eq!(capacity, error.capacity);
}

/// Panics if two domains of the error overlap, or if an available service is in none of them.
fn assert_domains_cover_the_services(error: &Unsatisfiable, topology: &Topology) {
    let mut domain_counts = vec![0; topology.services().len()];
    for full in &error.domains {
        let mut of_level = topology.domains(full.level).iter();
        let domain = of_level.find(|domain| domain.name() == full.name).unwrap();
        for member in topology.members(domain) {
            domain_counts[member.index()] += 1;
        }
    }

    for (service, count) in topology.services().iter().zip(domain_counts) {
        assert!(count <= 1, "{service} is in {count} domains");
        if service.is_available() {
            assert_eq!(count, 1, "{service} is in no domain");
        }
    }
}

proptest! {
    #![proptest_config(depth::config(1500))]

    #[test]
    fn shares_equal_those_of_progressive_filling(
        topology in topologies(),
        digits in (0..=4_u8).prop_map(notation::digits),
        rules in some_rules(6),
    ) {
        let expected = bands::shares(&topology, digits, rules);
        let shares = Shares::new(&topology, digits, rules);
        prop_assert_eq!(expected.is_some(), bands::is_satisfiable(topology.services(), rules));
        prop_assert_eq!(expected.is_some(), shares.is_ok());
        let (Some(expected), Ok(shares)) = (expected, shares) else { return Err(TestCaseError::reject("no shares")) };

        for (service, &share) in topology.services().iter().zip(shares.services()) {
            let expected = expected.get(service.address()).copied().unwrap_or(Exact::ZERO);
            prop_assert_eq!(Exact::from(share), expected, "{}", service);
        }
        for (band, &share) in shares.service_bands().zip(shares.services()) {
            prop_assert_eq!(band, Band { floor: share.floor(), ceil: share.ceil() });
        }
        assert_domain_shares_add_up(&topology, &shares, digits, rules);
    }

    #[test]
    fn a_refusal_proves_that_a_base_has_no_room(topology in topologies(), rules in some_rules(6)) {
        let Err(error) = Shares::new(&topology, Digits::MAX, rules) else { return Err(TestCaseError::reject("no refusal")) };
        prop_assert_eq!(error.wanted, rules.replicas());
        prop_assert_eq!(error.rules, rules);
        prop_assert!(error.capacity < error.wanted.into());
        assert_capacity_is_the_sum_of_the_caps(&error, rules);
        assert_domains_cover_the_services(&error, &topology);
    }
}

#[track_caller]
fn refusal(topology: &Topology, rules: Rules) -> String {
    Shares::new(topology, Digits::MAX, rules).unwrap_err().to_string()
}

/// Services on hosts of their own.
fn hosts(count: usize) -> Topology {
    notation::topology(&(1..=count).map(|host| format!("a{host}=h{host}.d")).join(" "))
}

fn one_per_host(replicas: u16) -> Rules {
    rules(replicas, 2)
}

#[test]
fn a_refusal_names_the_domains_that_are_full() {
    assert_eq!(refusal(&hosts(0), one_per_host(3)), "no service is available");
    assert_eq!(
        refusal(&hosts(1), one_per_host(3)),
        "a base can have at most 1 replica, not 3: min_dist 2 allows 1 in 1 host (h1)"
    );
    assert_eq!(
        refusal(&hosts(14), one_per_host(20)),
        "a base can have at most 14 replicas, not 20: min_dist 2 allows 1 in each of 14 hosts \
         (h1, h10, h11, h12, h13, h14, h2, h3, h4, h5, h6, h7 and 2 more)"
    );
}

#[test]
fn a_refusal_names_the_rule_that_sets_the_cap() {
    assert_eq!(
        refusal(&hosts(5), one_per_host(5).level(Level::Rack).degradation(1).unwrap()),
        "a base can have at most 2 replicas, not 5: degradation 1 allows 2 in 1 rack (unnamed)"
    );
    assert_eq!(
        refusal(&hosts(2), notation::rules(3, 1).at_most(Level::Host, 1).unwrap()),
        "a base can have at most 2 replicas, not 3: at_most host=1 allows 1 in each of 2 hosts \
         (h1, h2)"
    );
    // If two rules cap one level, the error names the stricter rule.
    let both =
        one_per_host(5).level(Level::Rack).degradation(1).unwrap().at_most(Level::Rack, 1).unwrap();
    assert_eq!(
        refusal(&hosts(5), both),
        "a base can have at most 1 replica, not 5: at_most rack=1 allows 1 in 1 rack (unnamed)"
    );
}

#[test]
fn a_refusal_tells_domains_of_several_levels_apart() {
    let topology =
        notation::topology("a=s1.r1.h1.v b=s1.r1.h2.v c=s1.r1.h3.v d=s2.r1.h1.v e=s2.r1.h1.w");
    assert_eq!(
        refusal(&topology, one_per_host(4).at_most(Level::Site, 2).unwrap()),
        "a base can have at most 3 replicas, not 4: at_most site=2 allows 2 in 1 site (s1), \
         min_dist 2 allows 1 in 1 host (s2.r1.h1)"
    );
}
