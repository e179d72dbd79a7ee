//! Clusters that several tests of the program use, and a plain count of the losses that stop bases.

use itertools::Itertools;
use meta0::{BootstrapOptions, Level, MinDist, PrefixMapping, Rules, Service, Topology};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::instance::Instance;
use crate::notation::{digits, topology};

/// A bootstrapped cluster of two or three sites. Since the bootstrap, up to two services have
/// joined, and a site or a service may have failed.
pub(super) fn grown(seed: u64) -> Instance {
    let mut rng = StdRng::seed_from_u64(seed);
    let sites: u32 = rng.random_range(2..=3);
    let old_count = rng.random_range(6..=10);
    let new_count = rng.random_range(0..=2);
    let mut services = Vec::new();
    for number in (0..).take(old_count + new_count) {
        // The first six services are divided evenly among the sites.
        let site = if number < 6 { number % sites } else { rng.random_range(0..sites) };
        let rack = rng.random_range(0..2);
        let host = number % 6;
        services.push(format!("n{number}=s{site}.r{rack}.h{host}.v{number}"));
    }

    let replicas = [3, 3, 5][rng.random_range(0..3)];
    let mut rules = Rules::new(replicas).unwrap();
    if rng.random() {
        rules = rules.min_dist(MinDist::HOST);
    }
    let old_cluster = topology(&services[..old_count].join(" "));
    let options = BootstrapOptions::new(rules).seed(seed);
    let mapping = PrefixMapping::bootstrap(&old_cluster, digits(1), &options).unwrap();

    let down = match rng.random_range(0..6_usize) {
        0 => Some("s1"),
        1 => Some("n0"),
        _ => None,
    };
    let cluster = topology(&services.join(" ")).with_down_named(down).unwrap();
    Instance::new(cluster, mapping, rules)
}

/// The service at this position. The count starts again after the last service.
pub(super) fn nth_service(cluster: &Topology, position: u64) -> &Service {
    let services = cluster.services();
    &services[usize::try_from(position).unwrap() % services.len()]
}

/// The levels at which the loss of one domain stops a base in `after`, and none in `before`. `None`
/// if either mapping has a base with unlisted services, or without services.
pub(super) fn new_fatal_levels(
    before: &PrefixMapping,
    after: &PrefixMapping,
    cluster: &Topology,
) -> Option<Vec<Level>> {
    let fatal_before = fatal_levels(before, cluster)?;
    let mut fatal = fatal_levels(after, cluster)?;
    fatal.retain(|level| !fatal_before.contains(level));
    Some(fatal)
}

/// The levels at which the loss of one domain stops a base. All services count as up.
fn fatal_levels(mapping: &PrefixMapping, cluster: &Topology) -> Option<Vec<Level>> {
    let mut fatal = Vec::new();
    for (_, row) in mapping {
        let services: Vec<_> =
            row.map(|name| cluster.find(name)).unique().collect::<Option<_>>()?;
        for level in Level::ALL {
            let domains = services.iter().map(|&service| cluster.domain_of(level, service));
            let most_in_one_domain = domains.counts().into_values().max()?;
            if 2 * most_in_one_domain >= services.len() {
                fatal.push(level);
            }
        }
    }
    Some(fatal)
}
