//! New hardware that is like the hardware of a cluster.
//!
//! A new host is a copy of the largest host of its site, or of the cluster if the site is new. A new
//! rack or site has the space of a lost one, or else of its neighbours. So the new services carry a
//! usual load.

use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU32};

use crate::cluster::topology::JoiningRules;
use crate::cluster::{Domain, Level, Location, Rules, Service, ServiceIndex, Topology};
use crate::placement::addition::{Addition, real_name};
use crate::placement::room::Room;

/// A new volume, host, rack or site. Its hosts are equal, and are dealt to its racks in turn.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Design {
    level: Level,
    racks: u64,
    hosts: u64,
    /// The volumes of each host. There is at least one.
    volumes: Vec<Volume>,
    /// The number of replicas of each base that it can hold without an unusual load.
    replicas: u64,
}

/// A volume with one service.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Volume {
    /// The service whose weight it gets. `None` in a cluster without services.
    model: Option<ServiceIndex>,
    max_load: Option<NonZeroU32>,
}

/// The domains of a cluster, as models for new domains.
pub(super) struct Models<'a> {
    topology: &'a Topology,
    /// The room for one base.
    room: Room,
    joining: JoiningRules,
}

impl<'a> Models<'a> {
    pub(super) fn new(topology: &'a Topology, rules: Rules) -> Self {
        Self { topology, room: Room::new(topology, rules), joining: topology.joining_rules() }
    }

    /// The usual domain of a level within `parent`, or within the cluster.
    pub(super) fn usual(&self, level: Level, parent: Option<&Domain>) -> Design {
        let Self { topology, room, joining } = self;
        let max_load = joining.max_load_in(parent.map_or("", Domain::name));
        let around = parent.map_or(topology.by_location(), |parent| topology.members(parent));
        let like = |services: &[ServiceIndex]| {
            let volumes = usual_volumes(topology, services, level, max_load);
            Design { level, racks: 1, hosts: 1, replicas: volumes.len() as u64, volumes }
        };
        match (level, parent) {
            (Level::Host, Some(_)) => {
                let site = topology.domain_at(Level::Site, around[0]);
                return like(topology.members(&topology.domains(Level::Site)[site]));
            }
            (Level::Host | Level::Volume, _) => return like(around),
            _ => {}
        }

        let room_of =
            |members: &[ServiceIndex]| room.of(level, topology.domain_at(level, members[0]));
        let mut neighbours: Vec<_> = domains_of(topology, around, level).collect();
        neighbours.sort_by_cached_key(|members| weight_of(topology, members));
        let (lost, working): (Vec<_>, Vec<_>) =
            neighbours.into_iter().partition(|members| room_of(members) == 0);

        let model = like(around);
        match (lost.last(), working.get(working.len() / 2)) {
            (Some(lost), _) => {
                let successor = model.with_size_of(topology, lost);
                Design { replicas: successor.hosts, ..successor }
            }
            (None, Some(neighbour)) => {
                Design { replicas: room_of(neighbour), ..model.with_size_of(topology, neighbour) }
            }
            (None, None) => Design { replicas: model.hosts, ..model },
        }
    }
}

impl Design {
    /// The design with at least the weight of some services, and as many racks if its hosts suffice.
    fn with_size_of(self, topology: &Topology, services: &[ServiceIndex]) -> Self {
        let models: Vec<_> = self.volumes.iter().filter_map(|volume| volume.model).collect();
        let of_host = weight_of(topology, &models).max(1);
        let hosts = weight_of(topology, services).div_ceil(of_host).max(1);
        let racks = domains_of(topology, services, Level::Rack).count() as u64;
        Self { racks: racks.clamp(1, hosts), hosts, ..self }
    }

    /// Shrinks a rack or a site to at most so many services, or to one host.
    pub(super) fn limited_to(self, services: u64) -> Self {
        let hosts = self.hosts.min(services / self.volumes.len() as u64).max(1);
        Self { hosts, racks: self.racks.min(hosts), ..self }
    }

    /// Enlarges a rack or a site until it has room for `wanted` replicas of so many bases, or for
    /// all that its cap allows. A host keeps its size.
    pub(super) fn enlarged_for(mut self, wanted: u64, rules: Rules, bases: u64) -> Self {
        if self.level >= Level::Host {
            return self;
        }
        let wanted = wanted.min(bases * u64::from(rules.stated_cap(self.level)));
        let of_one_base = wanted.div_ceil(bases);
        if of_one_base > self.replicas {
            self.hosts = (self.hosts * of_one_base).div_ceil(self.replicas);
            self.replicas = of_one_base;
        }
        self.racks = self.racks.max(of_one_base.div_ceil(rules.stated_cap(Level::Rack).into()));
        // Each replica of a base can have its own host.
        self.hosts = self.hosts.max(of_one_base);
        self.hosts = self.hosts.max(wanted.div_ceil(self.room_of_host(rules, bases)));
        // The cap of a rack can leave a part of its last host unused.
        while self.room(rules, bases) < wanted {
            self.hosts += 1;
        }
        self
    }

    /// The number of replicas of so many bases that it can hold.
    pub(super) fn room(&self, rules: Rules, bases: u64) -> u64 {
        let cap = |level| bases * u64::from(rules.stated_cap(level));
        let of_host = self.room_of_host(rules, bases);
        let of_rack = |hosts: u64| cap(Level::Rack).min(hosts * of_host);
        let hosts = self.hosts / self.racks;
        let larger_racks = self.hosts % self.racks;
        let room = larger_racks * of_rack(hosts + 1) + (self.racks - larger_racks) * of_rack(hosts);
        room.min(cap(self.level)).min(bases * self.replicas)
    }

    fn room_of_host(&self, rules: Rules, bases: u64) -> u64 {
        let room_of =
            |volume: &Volume| volume.max_load.map_or(bases, |load| bases.min(load.get().into()));
        let of_volumes: u64 = self.volumes.iter().map(room_of).sum();
        of_volumes.min(bases * u64::from(rules.stated_cap(Level::Host)))
    }

    const fn service_count(&self) -> u64 {
        self.hosts * self.volumes.len() as u64
    }

    /// The services of the new domain with this number. New tokens begin with `prefix`.
    ///
    /// Volumes get new names too. With the name of its model, a volume could match a drain of the
    /// user, or make a short name ambiguous.
    fn services(
        &self,
        topology: &Topology,
        parent: Option<&str>,
        prefix: &str,
        number: u64,
    ) -> Vec<Service> {
        let mut services = Vec::new();
        for host in 0..self.hosts {
            for (volume_number, volume) in (1..).zip(&self.volumes) {
                let mut numbers = [1, 1 + host % self.racks, 1 + host / self.racks, volume_number];
                numbers[self.level.index()] = number;
                let parts = ["site", "rack", "host", "vol"].into_iter().zip(numbers);
                let new_tokens = parts
                    .skip(self.level.index())
                    .map(|(noun, number)| format!("{prefix}{noun}{number}"));
                let outer_tokens = parent.into_iter().flat_map(|name| name.split('.'));
                let location = Location::new(outer_tokens.map(str::to_owned).chain(new_tokens))
                    .expect("a domain and the levels within have four tokens at most");

                let service = Service::planned(location, 1).with_max_load(volume.max_load);
                services.push(match volume.model {
                    Some(model) => service.with_weight_of(topology.at(model)),
                    None => service,
                });
            }
        }
        services
    }
}

/// Splits services, which are in the order of their locations, into the domains of a level.
fn domains_of<'a>(
    topology: &Topology,
    services: &'a [ServiceIndex],
    level: Level,
) -> impl Iterator<Item = &'a [ServiceIndex]> {
    let domain_of = move |service: &ServiceIndex| topology.domain_at(level, *service);
    services.chunk_by(move |service, next| domain_of(service) == domain_of(next))
}

fn weight_of(topology: &Topology, services: &[ServiceIndex]) -> u64 {
    services.iter().map(|&service| u64::from(topology.at(service).weight().get())).sum()
}

/// The values in which the disks of two services can differ.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Capacity {
    weight: NonZeroU16,
    max_load: NonZeroU32,
}

/// The volumes of the host among some services that a new domain of `level` copies.
fn usual_volumes(
    topology: &Topology,
    services: &[ServiceIndex],
    level: Level,
    default_max_load: Option<NonZeroU32>,
) -> Vec<Volume> {
    let capacity = |service: &ServiceIndex| Capacity {
        weight: topology.at(*service).weight(),
        max_load: topology.at(*service).max_load().unwrap_or(NonZeroU32::MAX),
    };
    let mut hosts_by_kind = BTreeMap::<Vec<_>, Vec<_>>::new();
    for members in domains_of(topology, services, level.max(Level::Host)) {
        let mut host = if level == Level::Volume { vec![members[0]] } else { members.to_vec() };
        host.sort_by_key(capacity);
        hosts_by_kind.entry(host.iter().map(capacity).collect()).or_default().push(host);
    }

    let rank = |hosts: &Vec<Vec<ServiceIndex>>| {
        let weight = weight_of(topology, &hosts[0]);
        let count = hosts.len() as u64;
        // Nobody buys the hosts of an older generation.
        if level == Level::Volume { (count, weight) } else { (weight, count) }
    };
    let Some(hosts) = hosts_by_kind.into_values().max_by_key(rank) else {
        return vec![Volume { model: None, max_load: default_max_load }];
    };
    let copy = |&model: &ServiceIndex| Volume {
        model: Some(model),
        // No option removes the maximum load that the rules give to a planned service.
        max_load: topology.at(model).max_load().or(default_max_load),
    };
    hosts[0].iter().map(copy).collect()
}

/// The new domains of one piece of advice.
#[derive(Default, PartialEq, Eq)]
pub(super) struct Purchase {
    /// By their level, and the name of the domain around them.
    domains: BTreeMap<(Level, Option<String>), Vec<Design>>,
    pub(super) services: u64,
}

impl Purchase {
    pub(super) fn add(&mut self, design: Design, parent: Option<&Domain>) {
        let name = parent.and_then(|parent| real_name(parent.name()));
        self.services += design.service_count();
        self.domains.entry((design.level, name)).or_default().push(design);
    }

    /// Makes the services. Equal domains in one place are one addition.
    pub(super) fn additions(&self, topology: &Topology) -> Vec<Addition> {
        let prefix = unused_prefix(topology);
        let mut additions = Vec::new();
        for ((level, parent), designs) in &self.domains {
            let mut numbers = 1..;
            for equal in designs.chunk_by(PartialEq::eq) {
                let mut planned = Vec::new();
                for (design, number) in equal.iter().zip(&mut numbers) {
                    planned.extend(design.services(topology, parent.as_deref(), &prefix, number));
                }
                additions.push(Addition {
                    count: equal.len(),
                    level: *level,
                    services: planned.len(),
                    domain: parent.clone(),
                    planned,
                });
            }
        }
        additions
    }
}

/// A prefix for the locations of new services that no existing location uses.
fn unused_prefix(topology: &Topology) -> String {
    let is_used = |prefix: &str| {
        let mut locations = topology.services().iter().map(Service::location);
        locations.any(|location| location.tokens().any(|token| token.starts_with(prefix)))
    };
    let mut prefix = "new".to_owned();
    while is_used(&prefix) {
        prefix.push('-');
    }
    prefix
}
