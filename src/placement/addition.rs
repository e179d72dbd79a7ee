//! The new services with which a cluster can satisfy its rules.
//!
//! Services are added where the finest domains, and the domains around them, have room for one more
//! replica. Each service gives a base at most one more replica, since the sets of services that a
//! base can have are the independent sets of a matroid. So the number of services is the number of
//! missing replicas, and no smaller number is enough.
//!
//! Several domains can have this room. The domain that holds the least of a base comes first, since
//! its loss does the least harm. The safest place also depends on the mapping, so callers that have
//! one plan each [placement](Topology::placements).

use std::fmt::{self, Write};

use serde::Serialize;

use super::room::{Room, UNNAMED};
use super::share::Shares;
use crate::cluster::{Digits, Domain, Level, Location, Rules, Service, ServiceIndex, Topology};

/// The maximum number of placements of the same new services. Each costs a plan.
const MAX_PLACEMENTS: usize = 4;

/// New volumes, hosts, racks or sites in a domain.
///
/// Prints as `2 more hosts in paris.rack1`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Addition {
    /// The number of new domains.
    pub count: usize,
    /// The level of the new domains.
    pub level: Level,
    /// The total number of services in the new domains. Each is in a domain of its own at
    /// every finer level.
    pub services: usize,
    /// The name of the domain around them; `None` if this is the cluster.
    pub domain: Option<String>,
}

impl Addition {
    /// New hosts in a rack, with one service each.
    pub(crate) fn hosts(count: usize, rack: &str) -> Self {
        Self { count, level: Level::Host, services: count, domain: real_name(rack) }
    }

    /// The total number of new services.
    pub(crate) fn total(additions: &[Self]) -> usize {
        additions.iter().map(|addition| addition.services).sum()
    }

    /// The locations of the new services. They are dealt to the new domains in turn, and each gets
    /// its own host. New tokens begin with `prefix`.
    fn locations(&self, prefix: &str) -> impl Iterator<Item = Location> {
        let outer_tokens: Vec<_> = match &self.domain {
            Some(name) => name.split('.').map(str::to_owned).collect(),
            None => Vec::new(),
        };
        let finer_levels = Level::ALL.len() - 1 - self.level.index();
        (0..self.services).map(move |service| {
            let new_domain = service % self.count.max(1);
            let mut tokens = outer_tokens.clone();
            tokens.push(format!("{prefix}{new_domain}"));
            tokens.extend(std::iter::repeat_n(format!("{prefix}{service}"), finer_levels));
            Location::new(tokens).expect("a domain and the levels within have four tokens at most")
        })
    }
}

/// The name of a domain, unless the locations of its services lack this level.
fn real_name(name: &str) -> Option<String> {
    (name != UNNAMED).then(|| name.to_owned())
}

impl fmt::Display for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.count == 1 { "" } else { "s" };
        let mut text = format!("{} more {}{plural}", self.count, self.level);
        if self.services > self.count {
            write!(text, " with {} services in all", self.services)?;
        }
        if let Some(domain) = &self.domain {
            write!(text, " in {domain}")?;
        }
        f.pad(&text)
    }
}

impl Topology {
    /// The topology with planned services. `None` if they are too many.
    pub(crate) fn with_additions(&self, additions: &[Addition]) -> Option<Self> {
        if Addition::total(additions) > usize::from(u16::MAX) {
            return None;
        }
        let prefix = self.unused_prefix();
        self.imagine(additions.iter().flat_map(|addition| addition.locations(&prefix))).ok()
    }

    /// A prefix for the locations of new services that no existing location uses.
    fn unused_prefix(&self) -> String {
        let is_used = |prefix: &str| {
            let mut locations = self.services().iter().map(Service::location);
            locations.any(|location| location.tokens().any(|token| token.starts_with(prefix)))
        };
        let mut prefix = "new".to_owned();
        while is_used(&prefix) {
            prefix.push('-');
        }
        prefix
    }

    /// Whether a base can have all its replicas under the rules.
    pub(crate) fn can_keep(&self, rules: Rules) -> bool {
        Room::new(self, rules).total() >= rules.replicas().into()
    }

    /// The fewest new services with which a base can have all its replicas.
    pub(crate) fn additions(&self, rules: Rules) -> Vec<Addition> {
        Shortage::of_caps(self, rules).additions(None)
    }

    /// Different places for the fewest new services with which all replicas fit under the caps and
    /// the maximum loads. If they fit already, the only placement is empty.
    pub(crate) fn placements(&self, rules: Rules, digits: Digits) -> Vec<Vec<Addition>> {
        let of_caps = Shortage::of_caps(self, rules);
        let fits_max_loads = |additions: &Vec<Addition>| {
            let larger = self.with_additions(additions);
            larger.is_some_and(|larger| Shares::new(&larger, digits, rules).is_ok())
        };
        let mut placements = of_caps.placements();
        if self.has_max_loads() {
            placements.retain(fits_max_loads);
        }
        if placements.is_empty() {
            return Shortage::of_loads(self, rules, digits).placements();
        }
        placements
    }
}

/// The replicas of some bases that have no room in a cluster.
struct Shortage<'a> {
    topology: &'a Topology,
    rules: Rules,
    bases: u64,
    room: Room,
    /// The levels of the domains that can get new parts, the finest first.
    levels: &'static [Level],
}

/// How much of a cluster is around a service. The domains with the least get new services first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Crowd {
    /// The number of replicas that its site, its rack and its host have room for.
    room: [u64; 3],
    /// Their numbers of services.
    services: [usize; 3],
}

impl<'a> Shortage<'a> {
    /// The replicas of one base that the caps leave no room for.
    fn of_caps(topology: &'a Topology, rules: Rules) -> Self {
        let room = Room::for_bases(topology, rules, 1);
        Self { topology, rules, bases: 1, room, levels: &[Level::Host, Level::Rack, Level::Site] }
    }

    /// The replicas of all bases that the caps and the maximum loads leave no room for. They get
    /// new hosts.
    fn of_loads(topology: &'a Topology, rules: Rules, digits: Digits) -> Self {
        let bases = digits.count() as u64;
        let room = Room::for_bases(topology, rules, bases);
        Self { topology, rules, bases, room, levels: &[Level::Rack, Level::Site] }
    }

    fn lacking(&self) -> u64 {
        (self.bases * u64::from(self.rules.replicas())).saturating_sub(self.room.total())
    }

    fn crowd(&self, domain: &Domain) -> Crowd {
        let topology = self.topology;
        let member = topology.members(domain)[0];
        // A domain is not judged by one of its parts.
        let levels = [Level::Site, Level::Rack, Level::Host].map(|level| level.min(domain.level()));
        let around = levels.map(|level| (level, topology.domain_at(level, member)));
        Crowd {
            room: around.map(|(level, index)| self.room.of(level, index)),
            services: around.map(|(level, index)| topology.domains(level)[index].members().len()),
        }
    }

    /// The different results of [`Self::additions`] for each rack that may come first. There is at
    /// least one.
    fn placements(&self) -> Vec<Vec<Addition>> {
        let mut placements = vec![self.additions(None)];
        if self.lacking() == 0 {
            return placements;
        }
        let mut racks: Vec<_> = self.topology.domains(Level::Rack).iter().collect();
        racks.sort_by_cached_key(|rack| self.crowd(rack));
        // The first rack of each site has its turn before the other racks.
        let site_of = |rack: &Domain| self.topology.domain_at(Level::Site, self.first_member(rack));
        let mut turns = vec![0; self.topology.domains(Level::Site).len()];
        let mut by_turn = Vec::new();
        for rack in racks {
            turns[site_of(rack)] += 1;
            by_turn.push((turns[site_of(rack)], rack));
        }
        by_turn.sort_by_key(|&(turn, _)| turn);

        for (_, rack) in by_turn.into_iter().take(2 * MAX_PLACEMENTS) {
            let additions = self.additions(Some(self.first_member(rack)));
            if placements.len() < MAX_PLACEMENTS && !placements.contains(&additions) {
                placements.push(additions);
            }
        }
        placements
    }

    fn first_member(&self, domain: &Domain) -> ServiceIndex {
        self.topology.members(domain)[0]
    }

    /// Adds services to existing domains, and then in new sites, until all replicas have room. The
    /// rack and the site of the service `first` come before the others.
    fn additions(&self, first: Option<ServiceIndex>) -> Vec<Addition> {
        let topology = self.topology;
        let mut lacking = self.lacking();
        let mut additions = Vec::new();
        if lacking == 0 {
            return additions;
        }

        let is_elsewhere = |domain: &Domain, level| {
            let domain_of = |service| topology.domain_at(level, service);
            first.map(domain_of) != Some(domain_of(self.first_member(domain)))
        };
        let mut spare_room = SpareRoom::new(topology, self.rules, &self.room, self.bases);
        for &level in self.levels {
            let new_level = level.finer().expect("a volume is finer than these");
            let mut domains: Vec<_> = topology.domains(level).iter().collect();
            domains.sort_by_cached_key(|domain| {
                let distance = [Level::Site, Level::Rack].map(|level| is_elsewhere(domain, level));
                (distance, self.crowd(domain))
            });
            for domain in domains {
                let replicas = spare_room.take(topology, domain, lacking);
                if replicas > 0 {
                    lacking -= replicas;
                    additions.push(self.addition(replicas, new_level, Some(domain.name())));
                }
            }
        }

        if lacking > 0 {
            additions.push(self.addition(lacking, Level::Site, None));
        }
        additions
    }

    /// The fewest new domains of a level that can hold some replicas, within a domain.
    fn addition(&self, replicas: u64, level: Level, domain: Option<&str>) -> Addition {
        let max_load = self.topology.joining_rules().max_load_in(domain.unwrap_or_default());
        let per_service = max_load.map_or(self.bases, |load| self.bases.min(load.get().into()));
        let cap = u64::from(self.rules.cap(level));
        let per_domain = self.bases * cap;

        let mut services = replicas.div_ceil(per_service);
        // A new host has only as many services as a base can use.
        let count = if level >= Level::Host {
            services.div_ceil(cap)
        } else {
            replicas.div_ceil(per_domain)
        };
        // The services are dealt to the domains in turn, and a full domain has no use for more.
        let room = |services: u64| -> u64 {
            let in_domain = |domain| (services + domain) / count;
            (0..count).map(|domain| per_domain.min(in_domain(domain) * per_service)).sum()
        };
        while room(services) < replicas {
            services += 1;
        }

        let [count, services] =
            [count, services].map(|number| usize::try_from(number).unwrap_or(usize::MAX));
        Addition { count, level, services, domain: domain.and_then(real_name) }
    }
}

/// The number of replicas that the cap of each domain allows beyond the room of its parts. New
/// services in the domain can hold them.
struct SpareRoom {
    /// By level and domain.
    domains: [Vec<u64>; 4],
}

impl SpareRoom {
    /// `room` is that for `bases` bases.
    fn new(topology: &Topology, rules: Rules, room: &Room, bases: u64) -> Self {
        let mut domains = [const { Vec::new() }; 4];
        for level in Level::ALL {
            let cap_of = topology.caps(rules, level);
            let spare_of = |(index, domain)| {
                // A domain without an available service gets no new services.
                if room.of(level, index) == 0 {
                    return 0;
                }
                let allowed = bases * u64::from(cap_of(index));
                allowed.saturating_sub(room.sum_of_parts(topology, domain))
            };
            domains[level.index()] =
                topology.domains(level).iter().enumerate().map(spare_of).collect();
        }
        Self { domains }
    }

    /// Takes room for up to `wanted` replicas in a domain, and returns their number.
    fn take(&mut self, topology: &Topology, domain: &Domain, wanted: u64) -> u64 {
        // A new replica takes room in this domain and in each domain around it.
        let member = topology.members(domain)[0];
        let levels = Level::ALL.into_iter().take_while(|&level| level <= domain.level());
        let around = levels.map(|level| (level, topology.domain_at(level, member)));

        let mut taken = wanted;
        for (level, index) in around.clone() {
            taken = taken.min(self.domains[level.index()][index]);
        }
        for (level, index) in around {
            self.domains[level.index()][index] -= taken;
        }
        taken
    }
}
