//! Certificates with any numbers: what they prove, and what is refused.

use itertools::Itertools;
use meta0::proof::{Certificate, Goal};
use meta0::{Domain, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{digits, topology};

/// The tokens of a domain down to its level, empty where its services have none.
fn name(topology: &Topology, domain: &Domain) -> String {
    let first = topology.service(topology.members(domain)[0]).unwrap();
    let levels = Level::ALL[..=domain.level().index()].iter();
    levels.map(|&level| first.location().token(level).unwrap_or_default()).join(".")
}

/// A small number, or a multiple of a weight of loads, for everything.
fn random(topology: &Topology, seed: u64) -> Certificate {
    let mut rng = StdRng::seed_from_u64(seed);
    let scale = [1, 1, 1, 1 << 20, 1 << 40][rng.random_range(0..5)];
    let mut next = || rng.random_range(-2..3_i64) * scale;
    let mut certificate = Certificate::default().with_root(next()).unwrap();
    for service in topology.services().iter().map(Service::address) {
        certificate = certificate.with_service(service, next()).unwrap();
    }
    for domain in Level::ALL.into_iter().flat_map(|level| topology.domains(level)) {
        let name = name(topology, domain);
        certificate = certificate.with_domain(domain.level(), &name, next()).unwrap();
    }
    certificate
}

#[test]
fn no_numbers_prove_more_than_the_optimum() {
    for_all(2_000, satisfiable(Size::SMALL).every(2, Size::TINY), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let mut options = RebalanceOptions::new(*rules);
        if seed % 3 == 0 {
            options = options.hold(instance.some_services());
            options = options.hold_bases(instance.some_bases());
        }
        let Some(plan) = instance.rebalance(&options) else { return };
        let goal = plan.goal().unwrap();
        let prove =
            |certificate: &Certificate| certificate.lower_bound(mapping, topology, goal).unwrap();
        let best = prove(plan.certificate().unwrap());
        if !goal.may_miss_bands() {
            // The planner can stop at a weaker bound that equals its number of moves.
            assert_eq!(Some(best), plan.lower_bound().map(|bound| bound as i128));
        }
        for certificate in [seed, !seed].map(|seed| random(topology, seed)) {
            let found = prove(&certificate);
            assert!(found <= best, "{found} of {best}: {certificate}");
        }
    });
}

#[test]
fn a_certificate_is_read_as_it_is_written() {
    for_all(300, instances(Size::SMALL), |instance, seed| {
        let certificate = random(&instance.topology, seed);
        let json = serde_json::to_string(&certificate).unwrap();
        assert_eq!(serde_json::from_str::<Certificate>(&json).unwrap(), certificate);
    });
}

#[test]
fn numbers_for_unknown_names_are_refused() {
    let (topology, mapping) = (topology("a=h.v"), PrefixMapping::new(digits(0)));
    let goal = Goal::Rebalance(RebalanceOptions::new(Rules::new(1).unwrap()));
    let prove = |certificate: &Certificate| certificate.lower_bound(&mapping, &topology, &goal);
    let named = |level, name| Certificate::default().with_domain(level, name, 1).unwrap();
    assert_eq!(prove(&named(Level::Host, "..h")), Ok(1));
    let refused = prove(&named(Level::Rack, "r")).unwrap_err().to_string();
    assert_eq!(refused, "the certificate has a number for rack \"r\", which has no services");
    assert!(prove(&Certificate::default().with_service("b", 1).unwrap()).is_err());
}

#[test]
fn numbers_are_refused_if_they_are_too_large_or_stand_twice() {
    assert!(Certificate::default().with_root((1 << 60) + 1).is_err());
    let read = |text| serde_json::from_str::<Certificate>(text).map_err(|error| error.to_string());
    assert_eq!(read(r#"{"root": 0, "site": {"a": 0}}"#), Ok(Certificate::default()));
    let refused = read(r#"{"site": {"a": 1, "a": 2}}"#).unwrap_err();
    assert_eq!(refused, "\"a\" has two numbers at line 1 column 25");
    assert!(read(r#"{"service": {"a": 1152921504606846977}}"#).is_err());
    assert!(read(r#"{"rot": 1}"#).is_err());
}
