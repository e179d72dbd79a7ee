//! Services, their domains, and the caps that the rules set for these domains.

use std::collections::BTreeMap;

use crate::notation;
use meta0::{Base, Level, PrefixMapping, Rules, Service, Topology};

/// The service with this address or ID.
pub(crate) fn find<'a>(topology: &'a Topology, name: &str) -> Option<&'a Service> {
    let index = topology.find(name)?;
    Some(&topology.services()[index.index()])
}

/// Whether a service may hold bases.
pub(crate) fn is_available(service: &Service) -> bool {
    service.is_up() && service.score() > 0
}

/// Whether a service gets no replicas, but may keep its own. No test gives a full disk the maximum of a rack.
pub(crate) fn is_closed(service: &Service) -> bool {
    service.is_put_locked() || (service.low_space().is_some() && service.max_load().is_none())
}

/// The services that may hold bases.
pub(crate) fn available(services: &[Service]) -> Vec<&Service> {
    services.iter().filter(|service| is_available(service)).collect()
}

/// The topology in which the named services are unavailable. Unknown names are ignored.
pub(crate) fn drained<'n>(
    topology: &Topology,
    names: impl IntoIterator<Item = &'n str>,
) -> Topology {
    let indices: Vec<_> = names.into_iter().filter_map(|name| topology.find(name)).collect();
    topology.drained(&indices)
}

/// The tokens of a location from the site down to a level. They identify a domain.
fn tokens(service: &Service, level: Level) -> impl Iterator<Item = Option<&str>> + Clone {
    let levels = Level::ALL.into_iter().take(level.index() + 1);
    levels.map(|level| service.location().token(level))
}

/// The topology in which the named services are put-locked.
pub(crate) fn put_locked(mut topology: Topology, names: &[String]) -> Topology {
    for name in names {
        topology = topology.with_put_locked(name, true).expect("a known service");
    }
    topology
}

/// Groups services by their domain at a level.
pub(crate) fn group<'a>(services: &[&'a Service], level: Level) -> Vec<Vec<&'a Service>> {
    let mut domains: BTreeMap<Vec<Option<&str>>, Vec<&Service>> = BTreeMap::new();
    for service in services {
        domains.entry(tokens(service, level).collect()).or_default().push(service);
    }
    domains.into_values().collect()
}

/// The number of `services` that are in the same domain as `member`.
pub(crate) fn count_near(services: &[&Service], member: &Service, level: Level) -> usize {
    services.iter().filter(|service| service.location().shares(member.location(), level)).count()
}

/// The maximum number of replicas of one base in any domain of a level.
///
/// A single domain can have a smaller cap: see [`Caps`](super::judge::Caps).
pub(crate) fn cap(rules: Rules, level: Level) -> usize {
    let caps = [
        distance_cap(rules, level),
        degradation_cap(rules, level),
        rules.get_at_most(level).map(usize::from),
    ];
    caps.into_iter().flatten().fold(rules.replicas().into(), usize::min)
}

/// A domain holds one replica if any two of its services are closer than the minimum distance.
pub(super) fn distance_cap(rules: Rules, level: Level) -> Option<usize> {
    let largest_distance = match level {
        Level::Site => 3,
        Level::Rack => 2,
        Level::Host => 1,
        Level::Volume => 0,
    };
    (largest_distance < rules.get_min_dist().get()).then_some(1)
}

/// A base has to keep its quorum after the loss of `degradation` domains of the rules' level.
pub(super) fn degradation_cap(rules: Rules, level: Level) -> Option<usize> {
    if level != rules.get_level() || rules.get_degradation() == 0 {
        return None;
    }
    let quorum = rules.replicas() / 2 + 1;
    let spare = rules.replicas() - quorum;
    Some((spare / rules.get_degradation()).into())
}

/// The caps that a topology sets for single domains, by the name of the domain.
#[derive(Default, Clone)]
pub(super) struct NamedCaps<'a>(Vec<(&'a str, usize)>);

impl<'a> NamedCaps<'a> {
    pub(super) fn new(topology: &'a Topology) -> Self {
        Self(topology.at_most().map(|(name, cap)| (name, cap.get().into())).collect())
    }

    /// The cap of the domain that contains `member` at a level, if it has one.
    pub(super) fn of(&self, level: Level, member: &Service) -> Option<usize> {
        let tokens = tokens(member, level).flatten();
        let is_its_name = |name: &str| match name {
            // A domain without tokens, such as the site of `h1.v1`, has this name.
            "-" => tokens.clone().next().is_none(),
            _ => name.split('.').eq(tokens.clone()),
        };
        self.0.iter().find(|(name, _)| is_its_name(name)).map(|(_, cap)| *cap)
    }
}

#[test]
fn the_smallest_cap_of_a_level_counts() {
    let caps = |rules| Level::ALL.map(|level| cap(rules, level));
    let rules = notation::rules(5, 1);
    let rules = rules.at_most(Level::Site, 4).unwrap().at_most(Level::Volume, 3).unwrap();
    assert_eq!(caps(rules), [4, 5, 5, 1]);

    let rules = rules.min_dist(2.try_into().unwrap()).level(Level::Rack).degradation(1).unwrap();
    assert_eq!(caps(rules), [4, 2, 1, 1]);
    assert_eq!(caps(rules.at_most(Level::Rack, 3).unwrap()), [4, 2, 1, 1]);
    assert_eq!(caps(rules.at_most(Level::Rack, 1).unwrap()), [4, 1, 1, 1]);
    assert_eq!(caps(rules.degradation(2).unwrap()), [4, 1, 1, 1]);
}

/// The topology in which the services that are down or have the score 0 are drained, as a bootstrap needs it.
pub(crate) fn without_unready(topology: &Topology) -> Topology {
    let unready = topology.services().iter().filter(|service| !is_available(service));
    topology.drained_named(unready.map(Service::address)).unwrap()
}

/// Whether one domain of a level has all replicas of a base.
pub(crate) fn is_confined(
    mapping: &PrefixMapping,
    topology: &Topology,
    base: Base,
    level: Level,
) -> bool {
    let services: Option<Vec<_>> =
        mapping.services_of(base).map(|name| find(topology, name)).collect();
    services.is_some_and(|services| group(&services, level).len() == 1)
}
