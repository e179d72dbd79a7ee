//! The shares if services are held. Their loads can't change, so the other services share the rest.
//!
//! A held service that is fuller or emptier than its plain share shifts load between domains. This
//! can give a site two replicas of some bases, which stay there when the hold ends. So the even caps
//! of the cluster without the hold are [preferred](super::preferred_caps), wherever they fit.

use std::collections::BTreeSet;

use super::default_caps::Fixed;
use super::filling::fair_shares;
use super::in_force::RulesInForce;
use super::preferred_caps::Supply;
use super::room::Room;
use super::share::{HeldShares, ShareKind, Shares, sum_by_domain};
use crate::cluster::{Domain, Level, Ratio, Rules, Service, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;

/// The held services of a cluster, and the loads of a mapping.
#[derive(Debug)]
pub(crate) struct Held<'a> {
    pub(crate) mapping: &'a PrefixMapping,
    pub(crate) topology: &'a Topology,
    /// Ascending. They can be unavailable.
    services: Vec<ServiceIndex>,
    /// The load of each service of the topology, held or not. It may be empty if nothing is held.
    loads: Vec<u64>,
    /// The replicas on held names that the topology lacks.
    unknown: u64,
}

impl<'a> Held<'a> {
    /// The services in `names`.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        names: &[String],
    ) -> Self {
        Self::except(mapping, topology, (names, Vec::new()), &[])
    }

    /// In a decommission, closed services give nothing away, so they count as held. The `leaving` ones don't.
    pub(crate) fn of_decommission(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        names: &[String],
        leaving: &[String],
    ) -> Self {
        Self::except(mapping, topology, (names, topology.closed().collect()), leaving)
    }

    fn except(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        (names, mut services): (&[String], Vec<ServiceIndex>),
        leaving: &[String],
    ) -> Self {
        services.extend(names.iter().flat_map(|name| topology.select(name)));
        let mut held = Self { mapping, topology, services, loads: Vec::new(), unknown: 0 };
        if names.is_empty() && held.services.is_empty() {
            return held;
        }
        let mut leaving: Vec<_> = leaving.iter().flat_map(|name| topology.select(name)).collect();
        leaving.sort_unstable();
        held.services.retain(|service| leaving.binary_search(service).is_err());
        held.services.sort_unstable();
        held.services.dedup();

        held.count_loads(names);
        held
    }

    /// Also holds the available services that are above their maximum loads and don't leave. A decommission
    /// doesn't relieve them, so the room that their domains have is that of their loads.
    pub(crate) fn with_overloaded(mut self, leaving: &[String]) -> Self {
        if self.loads.is_empty() {
            self.count_loads(&[]);
        }
        let topology = self.topology;
        let leaving: BTreeSet<_> = leaving.iter().flat_map(|name| topology.select(name)).collect();
        let is_overloaded = |&index: &ServiceIndex| {
            let load = self.available_load(index);
            load > topology.at(index).limit(load) && !leaving.contains(&index)
        };
        let overloaded: Vec<_> =
            topology.by_location().iter().copied().filter(is_overloaded).collect();
        self.services.extend(overloaded);
        self.services.sort_unstable();
        self.services.dedup();
        self
    }

    /// Counts the loads of all services, and of the held `names` that the topology lacks.
    fn count_loads(&mut self, names: &[String]) {
        let topology = self.topology;
        self.loads.resize(topology.services().len(), 0);
        let (mapping, places) = self.mapping.located(topology);
        let loads = mapping.name_loads(mapping.names().map(|_| false)).loads;
        for ((name, load), place) in mapping.names().zip(loads).zip(places) {
            match topology.index_at(place) {
                Some(service) => self.loads[service.index()] = load.into(),
                None if names.iter().any(|held| held == name) => self.unknown += u64::from(load),
                None => {}
            }
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.services.is_empty() && self.unknown == 0
    }

    /// Whether a domain has an available service that isn't held.
    pub(super) fn has_free_service(&self, domain: &Domain) -> bool {
        let is_free = |&service: &ServiceIndex| {
            self.topology.at(service).is_available() && !self.has(service)
        };
        self.topology.members(domain).iter().any(is_free)
    }

    fn has(&self, service: ServiceIndex) -> bool {
        self.services.binary_search(&service).is_ok()
    }

    /// [`Rules::in_force`], if these services count with their loads.
    pub(crate) fn rules_in_force(&self, rules: Rules) -> RulesInForce {
        let loads = self.services.iter().map(|&service| (service, self.load(service))).collect();
        let fixed = Fixed { loads, unlisted: self.unknown };
        RulesInForce::new(rules, self.topology, self.mapping.digits(), &fixed)
    }

    /// Whether the loads of all services and domains are in their bands.
    pub(crate) fn is_balanced(&self, shares: &Shares) -> bool {
        let topology = self.topology;
        let load = |service: &ServiceIndex| self.available_load(*service);
        let is_level_balanced = |level| {
            let mut domains = topology.domains(level).iter().zip(shares.domain_bands(level));
            domains.all(|(domain, band)| {
                band.distance(topology.members(domain).iter().map(load).sum()) == 0
            })
        };
        let mut services = topology.by_location().iter();
        services.all(|service| shares.service_band(*service).distance(load(service)) == 0)
            && Level::ALL.into_iter().all(is_level_balanced)
    }

    /// The shares if the held services count with their loads.
    pub(crate) fn shares(&self, plain: &Shares, rules: RulesInForce, kind: ShareKind) -> Shares {
        let free = self.topology.drained(&self.services);
        let held = Level::ALL.map(|level| self.loads_by_domain(level));
        let room = Room::with_holds(&free, rules.hard(), self.bases(), held);
        // What the free services lack room for is no error: the planner says which bases it affects.
        let replicas = self.rest(plain, rules.hard()).min(room.total());
        let supply = Supply { topology: &free, bases: self.bases(), replicas };
        let mut room = room.preferring_bare_caps(supply, rules).room;

        if kind == ShareKind::HeldAndCapped
            && let Some(unheld) = self.shares_after_hold(rules)
        {
            // A level keeps its caps if the replicas still fit. A cap gives way to a load that the bare caps
            // demand. The likeliest loss comes first.
            room = room.with_implied_loads(supply, rules);
            for level in [Level::Host, Level::Rack, Level::Site] {
                let mut caps = [const { Vec::new() }; 4];
                caps[level.index()] = unheld.even_caps(level, rules.hard());
                let narrowed = room.preferring(supply, &caps);
                if !narrowed.is_exceeded {
                    room = narrowed.room;
                }
            }
        }
        let services = fair_shares(&free, self.mapping.digits(), rules.hard(), &room, replicas);
        self.with_held_loads(plain, rules.hard(), services, kind)
    }

    /// The plain shares once all held replicas are available again. Without these services, their
    /// domain could get an even cap that leaves its other services nothing.
    fn shares_after_hold(&self, rules: RulesInForce) -> Option<Shares> {
        let mut away = self.services.clone();
        away.retain(|&service| self.load(service) > self.available_load(service));
        Shares::under(&self.topology.with_each(&away, Service::ready), self.mapping.digits(), rules)
            .ok()
    }

    /// The number of replicas that the free services have to share.
    fn rest(&self, plain: &Shares, rules: Rules) -> u64 {
        let listed: u64 = self.services.iter().map(|&service| self.load(service)).sum();
        let present: u64 = self.services.iter().map(|&service| self.available_load(service)).sum();
        let absent = plain.absent.max(self.unknown + listed - present);
        (self.bases() * u64::from(rules.replicas())).saturating_sub(present + absent)
    }

    /// Adds the loads of the held services to the shares of the free `services`.
    fn with_held_loads(
        &self,
        plain: &Shares,
        rules: Rules,
        mut services: Vec<Ratio>,
        kind: ShareKind,
    ) -> Shares {
        let mut with_absent = services.clone();
        for &service in &self.services {
            services[service.index()] = Ratio::whole(self.available_load(service));
            with_absent[service.index()] = Ratio::whole(self.load(service));
        }

        let mut domains = sum_by_domain(self.topology, &with_absent);
        // Held replicas can break a cap, but an even cap must not be above it.
        for (level, shares) in Level::ALL.into_iter().zip(&mut domains) {
            let cap_of = self.topology.caps(rules, level);
            for (domain, share) in shares.iter_mut().enumerate() {
                *share = Ratio::whole(self.bases() * u64::from(cap_of(domain))).min(*share);
            }
        }
        let held = HeldShares { kind, services: self.services.clone(), domains };
        plain.with_held(self.topology, services, held)
    }

    fn bases(&self) -> u64 {
        self.mapping.num_bases() as u64
    }

    fn load(&self, service: ServiceIndex) -> u64 {
        self.loads[service.index()]
    }

    /// The load that counts for bands: 0 if the service is unavailable.
    fn available_load(&self, service: ServiceIndex) -> u64 {
        if self.topology.at(service).is_available() { self.load(service) } else { 0 }
    }

    /// The load of the held services in each domain of a level.
    fn loads_by_domain(&self, level: Level) -> Vec<u64> {
        let mut loads = vec![0; self.topology.domains(level).len()];
        for &service in &self.services {
            loads[self.topology.domain_at(level, service)] += self.load(service);
        }
        loads
    }
}
