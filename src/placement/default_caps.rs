//! Default caps: the replicas of a base are as far apart as the cluster allows.
//!
//! Caps *fit* if all replicas have room under them. A free service has room for every base, or for
//! its maximum load. A [fixed](Fixed) service has room for its load. In the *bare* cluster, each
//! free service has room for every base, and so has each fixed one with replicas.
//!
//! A looser cap fits if a tighter one does, so each cap is found by bisection:
//!
//! 1. For sites, then racks, then hosts: the tightest cap that fits tells how many losses the
//!    level can survive. The level gets the loosest cap that guarantees as many, which leaves
//!    the most room to the finer levels.
//! 2. For hosts, then racks, then sites: the level gets the tightest cap that still fits.

use std::collections::{BTreeMap, BTreeSet};

use super::room::Room;
use crate::cluster::{Digits, Level, Rules, ServiceIndex, Topology};

/// Gives each level without a stated cap its default. Returns the bare caps too, if there are limits.
pub(super) fn default_caps(
    rules: Rules,
    topology: &Topology,
    digits: Digits,
    fixed: &Fixed,
) -> (Rules, [Option<u16>; 4]) {
    let rules = rules.with_following_caps(topology);
    if !rules.has_default_caps() {
        return (rules, [None; 4]);
    }
    let bases = digits.count() as u64;
    let listed = (bases * u64::from(rules.replicas())).saturating_sub(fixed.unlisted);
    let space = Space::new(topology, bases, |service| fixed.room(topology, service, bases));
    let needs = fixed.room_of_rows(topology, rules.without_default_caps());
    let fits = |rules| space.room(rules) >= listed && fixed.room_of_rows(topology, rules) == needs;
    let within_limits = rules.tightest(fits);
    if fixed.loads.is_empty() && fixed.rows.is_empty() && !topology.has_max_loads() {
        return (within_limits, [None; 4]);
    }
    let space = Space::new(topology, bases, |service| fixed.bare_room(topology, service, bases));
    let bare = rules.tightest(|rules| space.room(rules) >= listed);
    (within_limits, Level::ALL.map(|level| bare.get_at_most(level)))
}

impl Rules {
    pub(crate) fn has_default_caps(self) -> bool {
        Self::CAPPED_LEVELS.into_iter().any(|level| self.get_at_most(level).is_none())
    }

    /// A level that has the same domains as the level above it takes a cap that is stated there.
    /// Its own default would undo a looser one.
    pub(crate) fn with_following_caps(mut self, topology: &Topology) -> Self {
        for (above, level) in [(Level::Site, Level::Rack), (Level::Rack, Level::Host)] {
            let divides_nothing = topology.domains(level).len() == topology.domains(above).len();
            if divides_nothing
                && self.get_at_most(level).is_none()
                && let Some(cap) = self.get_at_most(above)
            {
                self = self.with_cap(level, cap);
            }
        }
        self
    }

    /// Gives the levels without a stated cap theirs, by the two steps at the top of this file.
    pub(super) fn tightest(self, fits: impl Fn(Self) -> bool) -> Self {
        let open =
            Self::CAPPED_LEVELS.into_iter().filter(|&level| self.get_at_most(level).is_none());
        let spare = self.replicas() - self.quorum();
        let mut rules = self.without_default_caps();
        for level in open.clone() {
            let losses = spare / rules.smallest_cap(level, &fits);
            if let Some(cap) = spare.checked_div(losses) {
                rules = rules.with_cap(level, cap);
            }
        }
        for level in open.rev() {
            rules = rules.with_cap(level, rules.smallest_cap(level, &fits));
        }
        rules
    }

    /// The smallest cap of a level that `accepts` accepts, or else the cap that the level has.
    pub(crate) fn smallest_cap(self, level: Level, accepts: impl Fn(Self) -> bool) -> u16 {
        let mut too_small = 0;
        let mut enough = self.get_at_most(level).unwrap_or(self.replicas());
        while too_small + 1 < enough {
            let middle = u16::midpoint(too_small, enough);
            if accepts(self.with_cap(level, middle)) {
                enough = middle;
            } else {
                too_small = middle;
            }
        }
        enough
    }
}

/// The services that get no replicas in a plan, and the replicas that they keep.
#[derive(Debug, Default)]
pub(crate) struct Fixed {
    pub(crate) loads: BTreeMap<ServiceIndex, u64>,
    /// The number of replicas that stay on names which the topology lacks.
    pub(crate) unlisted: u64,
    /// The fixed replicas of each base that needs room by itself: one that a decommission frees, or one
    /// with a replica that is down. `None` is a name that the topology lacks.
    pub(crate) rows: BTreeSet<Vec<Option<ServiceIndex>>>,
}

impl Fixed {
    /// The number of replicas that a service can hold.
    fn room(&self, topology: &Topology, index: ServiceIndex, bases: u64) -> u64 {
        let service = topology.at(index);
        match (self.loads.get(&index).copied(), service.is_available()) {
            // The plain shares, which a plan begins with, keep every maximum load.
            (Some(load), true) => load.min(service.limit(bases)),
            (Some(load), false) => load,
            (None, true) => service.limit(bases),
            (None, false) => 0,
        }
    }

    /// The same in the bare cluster. An empty fixed service spreads no base, as if it were drained.
    fn bare_room(&self, topology: &Topology, index: ServiceIndex, bases: u64) -> u64 {
        if self.room(topology, index, bases) > 0 { bases } else { 0 }
    }

    /// The number of replicas that the rows can have together, if the free services complete them.
    fn room_of_rows(&self, topology: &Topology, rules: Rules) -> u64 {
        if self.rows.is_empty() {
            return 0;
        }
        let services: Vec<_> = self.loads.keys().copied().collect();
        let room = Room::new(&topology.drained(&services), rules);

        // A fixed replica counts if each of its domains has room beyond that of the free services.
        let adds_room = |service: ServiceIndex, counted: &[Option<ServiceIndex>]| {
            Level::ALL.into_iter().all(|level| {
                let domain = topology.domain_at(level, service);
                let is_near = |other: &&ServiceIndex| topology.domain_at(level, **other) == domain;
                let near = counted.iter().flatten().filter(is_near).count() as u64;
                room.of(level, domain) + near < topology.caps(rules, level)(domain).into()
            })
        };
        let of_row = |row: &Vec<Option<ServiceIndex>>| {
            let mut counted = Vec::new();
            for &replica in row {
                if replica.is_none_or(|service| adds_room(service, &counted)) {
                    counted.push(replica);
                }
            }
            (counted.len() as u64 + room.total()).min(rules.replicas().into())
        };
        self.rows.iter().map(of_row).sum()
    }
}

/// The part of the room that no default cap changes. Unlike a [`Room`], it is built only once for all
/// caps that are tried.
struct Space<'a> {
    topology: &'a Topology,
    bases: u64,

    /// The number of replicas that the volumes of each host can hold.
    of_hosts: Vec<u64>,
}

impl<'a> Space<'a> {
    fn new(topology: &'a Topology, bases: u64, room: impl Fn(ServiceIndex) -> u64) -> Self {
        let of_service = |&index: &ServiceIndex| room(index);
        let of_volume = |volume| bases.min(topology.members(volume).iter().map(of_service).sum());
        let volumes = topology.domains(Level::Volume);
        let of_host = |host| volumes[topology.parts(host)].iter().map(of_volume).sum();
        let of_hosts = topology.domains(Level::Host).iter().map(of_host).collect();
        Self { topology, bases, of_hosts }
    }

    /// The number of replicas that the cluster can hold under some caps.
    fn room(&self, rules: Rules) -> u64 {
        let topology = self.topology;
        let [site_cap, rack_cap, host_cap] =
            Rules::CAPPED_LEVELS.map(|level| topology.caps(rules, level));
        let parts = |level, domain: usize| topology.parts(&topology.domains(level)[domain]);
        let capped = |cap: u16, room: u64| room.min(self.bases * u64::from(cap));

        let of_host = |host| capped(host_cap(host), self.of_hosts[host]);
        let of_rack = |rack| capped(rack_cap(rack), parts(Level::Rack, rack).map(of_host).sum());
        let of_site = |site| capped(site_cap(site), parts(Level::Site, site).map(of_rack).sum());
        (0..topology.domains(Level::Site).len()).map(of_site).sum()
    }
}
