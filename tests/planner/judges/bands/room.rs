//! How many replicas a set of services can hold under the caps and the maximum loads.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use meta0::{Level, Rules, Service, Topology};

use super::Kept;
use super::least_excess::Bounds;
use crate::domains::{self, NamedCaps};

/// Counts the room for a number of bases.
pub(super) struct Room<'a> {
    named_caps: NamedCaps<'a>,
    pub(super) rules: Rules,
    pub(super) bases: usize,
    kept: Kept,
    /// Further caps, by level and by the address of each member of a domain.
    pub(super) even_caps: BTreeMap<Level, BTreeMap<String, usize>>,
    /// Empty unless a limit has loosened the caps.
    pub(super) bounds: Bounds,
}

impl<'a> Room<'a> {
    pub(super) fn new(topology: &'a Topology, rules: Rules, bases: usize) -> Self {
        Self {
            named_caps: NamedCaps::new(topology),
            rules,
            bases,
            kept: Kept::default(),
            even_caps: BTreeMap::new(),
            bounds: Bounds::new(),
        }
    }

    /// The room if held services have exactly their loads.
    pub(super) fn keeping(self, kept: &Kept) -> Self {
        Self { kept: kept.clone(), ..self }
    }

    /// The room if only the closed services count with their loads.
    pub(super) fn closing(self, kept: &Kept) -> Self {
        Self { kept: Kept { closed_at: kept.closed_at.clone(), ..Kept::default() }, ..self }
    }

    /// The replicas that held services have in any case.
    pub(super) fn held(&self, services: &[&Service]) -> usize {
        services.iter().filter_map(|service| self.kept.held.get(service.address())).sum()
    }

    /// The services that are available or held.
    pub(super) fn members<'s>(&self, services: &'s [Service]) -> Vec<&'s Service> {
        let is_held = |service: &Service| self.kept.held.contains_key(service.address());
        services
            .iter()
            .filter(|service| domains::is_available(service) || is_held(service))
            .collect()
    }

    /// A service holds each base at most once.
    pub(super) fn of_service(&self, service: &Service) -> usize {
        if let Some(&load) = self.kept.held.get(service.address()) {
            return load;
        }
        self.kept.limit(service).unwrap_or(self.bases).min(self.bases)
    }

    /// A domain has the room of its parts, unless its cap allows less.
    pub(super) fn of_domain(&self, members: &[&Service], level: Level) -> usize {
        let of_parts = match Level::ALL.get(level.index() + 1) {
            Some(&finer) => self.of_domains(members, finer),
            None => members.iter().map(|service| self.of_service(service)).sum(),
        };
        let named_cap = self.named_caps.of(level, members[0]).unwrap_or(usize::MAX);
        let even_cap =
            self.even_caps.get(&level).map_or(usize::MAX, |caps| caps[members[0].address()]);
        let cap = domains::cap(self.rules, level).min(named_cap).min(even_cap);
        let (least, most) = self.bounds_of(members, level).into_inner();
        of_parts.min((self.bases * cap).clamp(least, most)).max(self.held(members))
    }

    /// The loads of a domain with which the fewest replicas exceed the bare caps.
    pub(super) fn bounds_of(&self, members: &[&Service], level: Level) -> RangeInclusive<usize> {
        let bounds = self.bounds.get(&(level, members[0].address().to_owned()));
        bounds.cloned().unwrap_or(0..=usize::MAX)
    }

    /// Whether `total` replicas have room, and each domain has room for its least load.
    pub(super) fn holds(&self, services: &[Service], total: usize) -> bool {
        let members = self.members(services);
        let holds_least = |level| {
            let mut all = domains::group(&members, level).into_iter();
            all.all(|domain| {
                self.of_domain(&domain, level) >= *self.bounds_of(&domain, level).start()
            })
        };
        self.of_cluster(services) >= total && Level::ALL.into_iter().all(holds_least)
    }

    fn of_domains(&self, services: &[&Service], level: Level) -> usize {
        let groups = domains::group(services, level);
        groups.iter().map(|members| self.of_domain(members, level)).sum()
    }

    /// The room on all [members](Self::members).
    pub(super) fn of_cluster(&self, services: &[Service]) -> usize {
        self.of_domains(&self.members(services), Level::Site)
    }

    /// Whether every base can have all its replicas.
    pub(super) fn is_enough(&self, services: &[Service]) -> bool {
        self.of_cluster(services) >= self.bases * usize::from(self.rules.replicas())
    }
}

/// Whether one base can have all its replicas on these services, if no named domain has a cap.
pub(crate) fn is_satisfiable(services: &[Service], rules: Rules) -> bool {
    Room {
        named_caps: NamedCaps::default(),
        rules,
        bases: 1,
        kept: Kept::default(),
        even_caps: BTreeMap::new(),
        bounds: Bounds::new(),
    }
    .is_enough(services)
}

/// Whether this many bases can have all their replicas in a topology.
pub(crate) fn has_room(topology: &Topology, rules: Rules, bases: usize) -> bool {
    Room::new(topology, rules, bases).is_enough(topology.services())
}
