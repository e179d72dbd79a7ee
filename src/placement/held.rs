//! The shares beside held services. Their loads can't change, so the other services share the rest.
//!
//! A held service that is fuller or emptier than its plain share shifts load between domains. This
//! can give a site two replicas of some bases, which stay there when the hold ends. So the even caps
//! of the cluster without the hold [limit the shares](Held::capped_shares).

use super::default_caps::Fixed;
use super::filling::fair_shares;
use super::room::Room;
use super::share::{HeldShares, ShareKind, Shares, sum_by_domain};
use crate::cluster::{Level, Ratio, Rules, Service, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;

/// Further caps, by level and domain. A level without caps is empty.
type EvenCaps = [Vec<u16>; 4];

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
    /// The services in `names` and the put-locked ones, except those that `leaving` names.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        names: &[String],
        leaving: &[String],
    ) -> Self {
        let selected = names.iter().flat_map(|name| topology.select(name));
        let services = selected.chain(topology.put_locked()).collect();
        let mut held = Self { mapping, topology, services, loads: Vec::new(), unknown: 0 };
        if names.is_empty() && held.services.is_empty() {
            return held;
        }
        let mut leaving: Vec<_> = leaving.iter().flat_map(|name| topology.select(name)).collect();
        leaving.sort_unstable();
        held.services.retain(|service| leaving.binary_search(service).is_err());
        held.services.sort_unstable();
        held.services.dedup();

        held.loads.resize(topology.services().len(), 0);
        let (mapping, places) = mapping.located(topology);
        let loads = mapping.name_loads(mapping.names().map(|_| false)).loads;
        for ((name, load), place) in mapping.names().zip(loads).zip(places) {
            match topology.index_at(place) {
                Some(service) => held.loads[service.index()] = load.into(),
                None if names.iter().any(|held| held == name) => held.unknown += u64::from(load),
                None => {}
            }
        }
        held
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.services.is_empty() && self.unknown == 0
    }

    /// [`Rules::in_force`], if these services count with their loads.
    pub(crate) fn rules_in_force(&self, rules: Rules) -> Rules {
        let loads = self.services.iter().map(|&service| (service, self.load(service))).collect();
        let fixed = Fixed { loads, unlisted: self.unknown, ..Fixed::default() };
        rules.in_force_beside(self.topology, self.mapping.digits(), &fixed)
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
    pub(crate) fn shares(&self, plain: &Shares, rules: Rules) -> Shares {
        let free = self.topology.drained(&self.services);
        let room = self.room(&free, rules, &EvenCaps::default());
        self.divide(plain, rules, &free, &room, ShareKind::Held)
    }

    /// The same within the even caps of the cluster without the hold.
    pub(crate) fn capped_shares(&self, plain: &Shares, rules: Rules) -> Shares {
        let free = self.topology.drained(&self.services);
        let mut even_caps = EvenCaps::default();
        let mut room = self.room(&free, rules, &even_caps);
        let needed = self.rest(plain, rules).min(room.total());

        if let Some(unheld) = self.shares_after_hold(rules) {
            // A level keeps its caps if the replicas still fit. The likeliest loss comes first.
            for level in [Level::Host, Level::Rack, Level::Site] {
                even_caps[level.index()] = unheld.even_caps(level, rules);
                let smaller = self.room(&free, rules, &even_caps);
                if smaller.total() >= needed {
                    room = smaller;
                } else {
                    even_caps[level.index()].clear();
                }
            }
        }
        self.divide(plain, rules, &free, &room, ShareKind::HeldAndCapped)
    }

    /// The plain shares once all held replicas are available again. Without these services, their
    /// domain could get an even cap that leaves its other services nothing.
    fn shares_after_hold(&self, rules: Rules) -> Option<Shares> {
        let mut away = self.services.clone();
        away.retain(|&service| self.load(service) > self.available_load(service));
        let restore = |service: Service| service.with_up(true).with_score(Service::DEFAULT_SCORE);
        Shares::new(&self.topology.with_each(&away, restore), self.mapping.digits(), rules).ok()
    }

    /// The room of the services of `free`, the topology in which the held services are unavailable.
    fn room(&self, free: &Topology, rules: Rules, even_caps: &EvenCaps) -> Room {
        let held = Level::ALL.map(|level| self.loads_by_domain(level));
        Room::with_holds(free, rules, self.bases(), held, even_caps)
    }

    /// The number of replicas that the free services have to share.
    fn rest(&self, plain: &Shares, rules: Rules) -> u64 {
        let listed: u64 = self.services.iter().map(|&service| self.load(service)).sum();
        let present: u64 = self.services.iter().map(|&service| self.available_load(service)).sum();
        let absent = plain.absent.max(self.unknown + listed - present);
        (self.bases() * u64::from(rules.replicas())).saturating_sub(present + absent)
    }

    /// Divides the rest among the free services, and gives each held service its load.
    fn divide(
        &self,
        plain: &Shares,
        rules: Rules,
        free: &Topology,
        room: &Room,
        kind: ShareKind,
    ) -> Shares {
        // What the free services lack room for is no error: the planner says which bases it affects.
        let rest = self.rest(plain, rules).min(room.total());
        let mut services = fair_shares(free, self.mapping.digits(), rules, room, rest);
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
