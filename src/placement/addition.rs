//! The new services with which a cluster can satisfy its rules.
//!
//! Services are added where the finest domains, and the domains around them, have room for one more
//! replica. Each service gives a base at most one more replica, since the sets of services that a
//! base can have are the independent sets of a matroid. So the number of services is the number of
//! missing replicas, and no smaller number is enough.
//!
//! Several domains can have this room. The domain that holds the least of a base comes first, since
//! its loss does the least harm.
//!
//! The advice of a review adds more than this minimum.

use std::fmt::{self, Write};

use serde::Serialize;

use super::room::{Room, UNNAMED};
use crate::cluster::{Domain, Level, Rules, Service, Topology};
use crate::util::{Brief, debug_struct};

/// New volumes, hosts, racks or sites in a domain.
///
/// Prints as `2 more hosts in paris.rack1`.
#[derive(Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Addition {
    /// The number of new domains.
    pub count: usize,
    /// The level of the new domains.
    pub level: Level,
    /// The total number of services in the new domains. In a [`Remedy`](crate::reports::Remedy), each is in
    /// a domain of its own at every finer level. In advice, they are the [planned](Self::planned)
    /// services.
    pub services: usize,
    /// The name of the domain around them; `None` if this is the cluster.
    pub domain: Option<String>,
    #[serde(skip)]
    pub(crate) planned: Vec<Service>,
}

impl fmt::Debug for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Addition {
            count, level, services, domain, planned: Brief(planned.iter().map(Service::address)),
        }}
    }
}

impl Addition {
    /// The services with which advice was planned, with their locations, weights and maximum loads.
    ///
    /// All new hosts of an addition are copies of the largest host around them. Its racks or
    /// sites have equal sizes, and are large enough for a usual load. The list is empty in a
    /// [`Remedy`](crate::reports::Remedy), which only counts the fewest services. Serde leaves it out.
    #[must_use]
    pub fn planned(&self) -> &[Service] {
        &self.planned
    }

    /// The fewest new domains of a level that can hold some replicas of a base, within a domain.
    fn smallest(replicas: u64, level: Level, domain: Option<&str>, rules: Rules) -> Self {
        let services = usize::try_from(replicas).unwrap_or(usize::MAX);
        let count = services.div_ceil(rules.stated_cap(level).into());
        Self { count, level, services, domain: domain.and_then(real_name), planned: Vec::new() }
    }
}

/// The name of a domain, unless the locations of its services lack this level.
pub(crate) fn real_name(name: &str) -> Option<String> {
    (name != UNNAMED).then(|| name.to_owned())
}

impl fmt::Display for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.count == 1 { "" } else { "s" };
        let mut text = format!("{} more {}{plural}", self.count, self.level);
        // A domain of advice has the usual size, which needs no words.
        if self.planned.is_empty() && self.services > self.count {
            write!(text, " with {} services in all", self.services)?;
        }
        if let Some(domain) = &self.domain {
            write!(text, " in {domain}")?;
        }
        f.pad(&text)
    }
}

impl Topology {
    /// Whether a base can have all its replicas under the rules.
    pub(crate) fn can_keep(&self, rules: Rules) -> bool {
        Room::new(self, rules).total() >= rules.replicas().into()
    }

    /// The fewest new services with which a base can have all its replicas.
    pub(crate) fn additions(&self, rules: Rules) -> Vec<Addition> {
        let room = Room::new(self, rules);
        let mut lacking = u64::from(rules.replicas()).saturating_sub(room.total());
        let mut spare_room = SpareRoom::new(self, rules, &room, 1);
        let mut additions = Vec::new();
        for level in [Level::Host, Level::Rack, Level::Site] {
            let finer = level.finer().expect("a volume is finer than these");
            let mut domains: Vec<_> = self.domains(level).iter().collect();
            domains.sort_by_cached_key(|domain| Crowd::around(domain, self, &room));
            for domain in domains {
                let replicas = spare_room.take(self, Some(domain), lacking);
                if replicas > 0 {
                    lacking -= replicas;
                    additions.push(Addition::smallest(replicas, finer, Some(domain.name()), rules));
                }
            }
        }
        if lacking > 0 {
            additions.push(Addition::smallest(lacking, Level::Site, None, rules));
        }
        additions
    }
}

/// How much of a cluster is around a service. The domains with the least get new services first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Crowd {
    /// The number of replicas that its site, its rack and its host have room for.
    room: [u64; 3],
    /// Their numbers of services.
    services: [usize; 3],
}

impl Crowd {
    pub(crate) fn around(domain: &Domain, topology: &Topology, room: &Room) -> Self {
        let member = topology.members(domain)[0];
        // A domain is not judged by one of its parts.
        let levels = [Level::Site, Level::Rack, Level::Host].map(|level| level.min(domain.level()));
        let around = levels.map(|level| (level, topology.domain_at(level, member)));
        Self {
            room: around.map(|(level, index)| room.of(level, index)),
            services: around.map(|(level, index)| topology.domains(level)[index].members().len()),
        }
    }
}

/// The number of replicas that the cap of each domain allows beyond the room of its parts. New
/// services in the domain can hold them.
#[derive(Clone)]
pub(crate) struct SpareRoom {
    /// By level and domain.
    domains: [Vec<u64>; 4],
}

impl SpareRoom {
    /// `room` is that for `bases` bases.
    pub(crate) fn new(topology: &Topology, rules: Rules, room: &Room, bases: u64) -> Self {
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

    /// The room for new services in a domain. The cluster, which is `None`, has no cap.
    pub(crate) fn of(&self, topology: &Topology, domain: Option<&Domain>) -> u64 {
        let rooms =
            enclosing(topology, domain).map(|(level, index)| self.domains[level.index()][index]);
        rooms.min().unwrap_or(u64::MAX)
    }

    /// Takes room for up to `wanted` replicas in a domain, and returns their number.
    pub(crate) fn take(
        &mut self,
        topology: &Topology,
        domain: Option<&Domain>,
        wanted: u64,
    ) -> u64 {
        let taken = wanted.min(self.of(topology, domain));
        for (level, index) in enclosing(topology, domain) {
            self.domains[level.index()][index] -= taken;
        }
        taken
    }
}

/// The level and the index of a domain, and of each domain around it. A new replica takes room in
/// all of them.
fn enclosing(topology: &Topology, domain: Option<&Domain>) -> impl Iterator<Item = (Level, usize)> {
    domain.into_iter().flat_map(move |domain| {
        let member = topology.members(domain)[0];
        let levels = Level::ALL.into_iter().take_while(|&level| level <= domain.level());
        levels.map(move |level| (level, topology.domain_at(level, member)))
    })
}
