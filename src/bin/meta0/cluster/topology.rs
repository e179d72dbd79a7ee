//! Queries on a cluster and changed copies of it, which several commands need.

use std::collections::BTreeSet;
use std::iter;

use itertools::Itertools;
use meta0::files::Setup;
use meta0::parts::ServiceIndex;
use meta0::{Level, Location, RebalanceError, Service, Topology};

/// The service with this address or ID.
pub(crate) fn find_service<'a>(cluster: &'a Topology, name: &str) -> Option<&'a Service> {
    cluster.service(cluster.find(name)?)
}

/// Whether a service is listed and up.
pub(crate) fn is_up(cluster: &Topology, name: &str) -> bool {
    find_service(cluster, name).is_some_and(Service::is_up)
}

pub(crate) fn are_all_up(cluster: &Topology) -> bool {
    cluster.services().iter().all(Service::is_up)
}

/// Whether OpenIO lets a service get new replicas.
pub(crate) fn takes_replicas(service: &Service) -> bool {
    service.is_up() && service.score() > 0 && !service.is_put_locked()
}

/// The number of parts of a location.
pub(super) fn part_count(location: &Location) -> usize {
    location.tokens().count()
}

/// Whether some location has this level.
pub(crate) fn has_level(cluster: &Topology, level: Level) -> bool {
    cluster.services().iter().any(|service| service.location().token(level).is_some())
}

/// The levels that the locations have, the coarsest first.
pub(crate) fn named_levels(cluster: &Topology) -> impl Iterator<Item = Level> {
    let levels = Level::ALL.into_iter().filter(|&level| has_level(cluster, level));
    levels.filter(|&level| level != Level::Rack || !cluster.has_sites_without_racks())
}

/// The coarsest level that has a domain with this name.
pub(crate) fn domain_level(cluster: &Topology, name: &str) -> Option<Level> {
    let has_domain = |level| cluster.domains(level).iter().any(|domain| domain.name() == name);
    Level::ALL.into_iter().find(|&level| has_domain(level))
}

/// The cluster with some services changed. `change` must keep their addresses, IDs and locations.
pub(crate) fn with_changed(
    cluster: &Topology,
    services: &[ServiceIndex],
    change: impl Fn(Service) -> Service,
) -> Topology {
    let mut list = cluster.services().to_vec();
    for service in services {
        list[service.index()] = change(list[service.index()].clone());
    }
    // The caps of named domains are no part of the services, so they are copied separately.
    let changed = Topology::new(list).and_then(|changed| changed.with_at_most(cluster.at_most()));
    changed.expect("the names are those of a valid topology")
}

/// The services that some exact names stand for.
pub(crate) fn selected(cluster: &Topology, names: &[String]) -> Vec<ServiceIndex> {
    names.iter().flat_map(|name| cluster.select(name)).sorted().collect()
}

/// The cluster in which drained services are unavailable and held ones put-locked, for operations that
/// have no options for them.
pub(crate) fn restricted(setup: &Setup) -> Result<Topology, RebalanceError> {
    let cluster = &setup.topology;
    let drained = selected(cluster, setup.options.get_drain());
    let held = selected(cluster, setup.options.get_hold());
    if let Some(index) = drained.iter().find(|index| held.binary_search(index).is_ok()) {
        let service = cluster.services()[index.index()].address().to_owned();
        return Err(RebalanceError::HeldAndDrained { service });
    }
    Ok(with_changed(cluster, &held, |service| service.with_put_locked(true)).drained(&drained))
}

/// A service at another location, without its slots.
pub(crate) fn relocated(service: &Service, location: Location) -> Service {
    let moved = Service::new(service.address(), location)
        .with_score(service.score())
        .with_up(service.is_up())
        .with_put_locked(service.is_put_locked())
        .with_weight(service.weight())
        .with_max_load(service.max_load());
    match service.id() {
        Some(id) => moved.with_id(id),
        None => moved,
    }
}

/// Finds the domains whose members are all in `services`, the coarsest first. Removes these members
/// from `services`, and returns the names of the domains.
///
/// Members that `counts` rejects are ignored. A domain needs at least `min_members` others.
pub(crate) fn take_domains<'a>(
    cluster: &'a Topology,
    services: &mut BTreeSet<ServiceIndex>,
    counts: impl Fn(&ServiceIndex) -> bool,
    min_members: usize,
) -> Vec<&'a str> {
    let mut names = Vec::new();
    for domain in Level::ALL.iter().flat_map(|&level| cluster.domains(level)) {
        // The domain of services without this level has no name.
        if domain.name() == "-" {
            continue;
        }
        let members = cluster.members(domain).iter().copied().filter(&counts);
        let is_covered = members.clone().all(|member| services.contains(&member));
        if is_covered && members.clone().count() >= min_members {
            for member in members {
                services.remove(&member);
            }
            names.push(domain.name());
        }
    }
    names
}

/// The cluster at best, if its short locations were complete: each host that lacks a level gets its
/// own domain of this level.
pub(crate) fn with_own_domains(cluster: &Topology) -> Option<Topology> {
    let mut services = Vec::new();
    for service in cluster.services() {
        let tokens: Vec<_> = service.location().tokens().collect();
        // The coarsest part of the location also names its new domains.
        let lacking = iter::repeat_n(tokens[0], Level::ALL.len() - tokens.len());
        let location = Location::new(lacking.chain(tokens)).ok()?;
        services.push(relocated(service, location));
    }
    Topology::new(services).ok()
}
