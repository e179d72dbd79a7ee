//! Of the domains that fill up first, the one in which a new disk gains the most room.

use std::cmp::Reverse;

use itertools::Itertools;

use crate::check::highest::FullDomain;
use crate::cluster::{Digits, Level, Location, Ratio, Service, Topology};
use crate::placement::{RulesInForce, Shares};

/// The maximum number of domains in which a disk is tried, the fullest first. Each trial takes the
/// fair shares of the whole cluster.
const TRIALS: usize = 8;

/// The same domains, beginning with the best one for a new disk. Equally full domains gain unequally
/// if a cap keeps the load of one from growing.
pub(super) fn best_purchase_first(
    domains: &[FullDomain],
    cluster: &Topology,
    digits: Digits,
    rules: RulesInForce,
) -> Vec<FullDomain> {
    let mut domains = domains.to_vec();
    if domains.len() < 2 {
        return domains;
    }
    let fullest_first = (0..domains.len()).sorted_by_key(|&place| Reverse(domains[place].load));
    let trials = fullest_first.take(TRIALS).filter_map(|place| {
        let grown = cluster.imagine([new_disk(&domains[place], cluster)?]).ok()?;
        Some((place, highest_share(&grown, digits, rules)?))
    });
    // Of equal results, `min_by_key` takes the first.
    if let Some((best, _)) = trials.min_by_key(|&(_, share)| share) {
        domains[..=best].rotate_right(1);
    }
    domains
}

/// The location of a new disk in a domain. In a site or a rack, it comes with a new host.
fn new_disk(domain: &FullDomain, cluster: &Topology) -> Option<Location> {
    let neighbour = cluster.at(domain.service).location();
    let new_level = if domain.level < Level::Host { Level::Host } else { Level::Volume };
    let token = |level| if level == new_level { Some("+") } else { neighbour.token(level) };
    Location::new(Level::ALL.into_iter().filter_map(token)).ok()
}

/// The highest fair share for a weight, in small parts of a replica. The room is its inverse.
fn highest_share(cluster: &Topology, digits: Digits, rules: RulesInForce) -> Option<Ratio> {
    let shares = Shares::under(cluster, digits, rules).ok()?;
    let for_weight = |(share, service): (&Ratio, &Service)| {
        Ratio::new(share.times(u16::MAX).floor(), service.weight().get().into())
    };
    shares.services().iter().zip(cluster.services()).map(for_weight).max()
}
