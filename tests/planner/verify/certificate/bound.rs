//! Tests certificates with arbitrary numbers: their bound never exceeds the optimum, and invalid
//! numbers and names are refused.

use itertools::Itertools;
use meta0::proof::{Certificate, Goal};
use meta0::{Domain, Level, PrefixMapping, Topology};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::bands::Kept;
use crate::figures;
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{self, digits, rebalancing, topology};

/// The name of a domain in a certificate: all tokens down to its level. A missing token is empty.
fn domain_name(topology: &Topology, domain: &Domain) -> String {
    let member = topology.service(topology.members(domain)[0]).unwrap();
    let levels = Level::ALL[..=domain.level().index()].iter();
    levels.map(|&level| member.location().token(level).unwrap_or_default()).join(".")
}

/// A certificate with a random number for the root, for each service and for each domain.
fn random_certificate(topology: &Topology, seed: u64) -> Certificate {
    // The costs of a move, and of a replica outside the band of a domain or of a service.
    let scales = [1, 1, 1, 1 << 20, 1 << 40];
    let mut rng = StdRng::seed_from_u64(seed);
    let scale = scales[rng.random_range(0..scales.len())];
    let mut random_number = || rng.random_range(-2..3_i64) * scale;

    let mut certificate = Certificate::default().with_root(random_number()).unwrap();
    for service in topology.services() {
        certificate = certificate.with_service(service.address(), random_number()).unwrap();
    }
    for level in Level::ALL {
        for domain in topology.domains(level) {
            let name = domain_name(topology, domain);
            certificate = certificate.with_domain(domain.level(), &name, random_number()).unwrap();
        }
    }
    certificate
}

#[test]
fn no_certificate_proves_more_than_the_optimum() {
    let mut judged = 0;
    for_all(
        2_000,
        satisfiable(Size::SMALL).mostly_default().every(2, Size::TINY),
        |instance, seed| {
            let Instance { topology, mapping, rules, .. } = &instance;
            let mut options = rebalancing(*rules);
            if seed % 3 == 0 {
                options = options.hold(instance.some_services()).hold_bases(instance.some_bases());
            }
            let Some(plan) = instance.rebalance(&options) else { return };
            judged += 1;
            let goal = plan.goal().unwrap();

            let optimum = plan.certificate().unwrap().lower_bound(mapping, topology, goal).unwrap();
            // The bound of a certificate includes the penalties for missed bands, and the price of the excess.
            if !goal.may_miss_bands() && !Kept::claims(&plan).has_prices {
                assert_eq!(Some(optimum), plan.lower_bound().map(|bound| bound as i128));
            }

            for seed in [seed, !seed] {
                let certificate = random_certificate(topology, seed);
                let bound = certificate.lower_bound(mapping, topology, goal).unwrap();
                assert!(bound <= optimum, "{bound} is above {optimum}: {certificate}");
            }
        },
    );
    figures::coverage("judged", judged);
}

#[test]
fn a_written_certificate_is_read_back_unchanged() {
    for_all(300, instances(Size::SMALL).mostly_default(), |instance, seed| {
        let certificate = random_certificate(&instance.topology, seed);
        let json = serde_json::to_string(&certificate).unwrap();
        assert_eq!(serde_json::from_str::<Certificate>(&json).unwrap(), certificate);
    });
}

#[test]
fn numbers_for_unknown_names_are_refused() {
    let topology = topology("a=h.v");
    let mapping = PrefixMapping::new(digits(0));
    let goal = Goal::Rebalance(rebalancing(notation::rules(1, 1)));

    let known_host = Certificate::default().with_domain(Level::Host, "..h", 1).unwrap();
    assert_eq!(known_host.lower_bound(&mapping, &topology, &goal), Ok(1));

    let unknown_rack = Certificate::default().with_domain(Level::Rack, "r", 1).unwrap();
    assert_eq!(
        unknown_rack.lower_bound(&mapping, &topology, &goal).unwrap_err().to_string(),
        "the certificate has a number for rack \"r\", which has no services"
    );

    let unknown_service = Certificate::default().with_service("b", 1).unwrap();
    assert!(unknown_service.lower_bound(&mapping, &topology, &goal).is_err());
}

fn read(text: &str) -> Result<Certificate, String> {
    serde_json::from_str(text).map_err(|error| error.to_string())
}

#[test]
fn a_zero_is_the_same_as_no_number() {
    assert_eq!(read(r#"{"root": 0, "site": {"a": 0}}"#), Ok(Certificate::default()));
}

#[test]
fn numbers_above_2_to_the_60_are_refused() {
    let too_large = (1 << 60) + 1;
    assert!(Certificate::default().with_root(too_large).is_err());
    assert!(read(&format!(r#"{{"service": {{"a": {too_large}}}}}"#)).is_err());
}

#[test]
fn duplicate_names_and_unknown_keys_are_refused() {
    let message = read(r#"{"site": {"a": 1, "a": 2}}"#).unwrap_err();
    assert_eq!(message, "\"a\" has two numbers at line 1 column 25");
    assert!(read(r#"{"rot": 1}"#).is_err());
}
