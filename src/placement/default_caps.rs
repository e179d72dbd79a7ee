//! Default caps: the replicas of a base are as far apart as the cluster allows.
//!
//! Caps *fit* if all replicas have room under them in the *bare* cluster. There each free or closed service
//! has room for every base, and so has each [fixed](Fixed) one with replicas. So no limit changes a default cap.
//!
//! A looser cap fits if a tighter one does, so each cap is found by bisection:
//!
//! 1. For sites, then racks, then hosts: the tightest cap that fits tells how many losses the
//!    level can survive. The level gets the loosest cap that guarantees as many, which leaves
//!    the most room to the finer levels.
//! 2. For hosts, then racks, then sites: the level gets the tightest cap that still fits.

use std::collections::BTreeMap;

use crate::cluster::{Digits, Level, Rules, ServiceIndex, Topology};

/// Rules in which each level without a stated cap has its default.
pub(super) struct DefaultCaps {
    pub(super) rules: Rules,
    /// Whether the limits leave room for all replicas under these caps.
    pub(super) fit: bool,
}

/// The rules must have their [following caps](Rules::with_following_caps).
pub(super) fn default_caps(
    rules: Rules,
    topology: &Topology,
    digits: Digits,
    fixed: &Fixed,
) -> DefaultCaps {
    if !rules.has_default_caps() {
        return DefaultCaps { rules, fit: true };
    }
    let bases = digits.count() as u64;
    let listed = (bases * u64::from(rules.replicas())).saturating_sub(fixed.unlisted);
    let bare = Space::new(topology, bases, |service| fixed.bare_room(topology, service, bases));
    let rules = rules.tightest(|rules| bare.room(rules) >= listed);
    if fixed.loads.is_empty() && !topology.has_max_loads() && !topology.has_closed_loads() {
        return DefaultCaps { rules, fit: true };
    }
    let limited = Space::new(topology, bases, |service| fixed.room(topology, service, bases));
    DefaultCaps { rules, fit: limited.room(rules) >= listed }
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
    fn tightest(self, fits: impl Fn(Self) -> bool) -> Self {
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

    /// The same in the bare cluster. An empty held service spreads no base, as if it were drained.
    fn bare_room(&self, topology: &Topology, index: ServiceIndex, bases: u64) -> u64 {
        let counts = topology.at(index).is_closed() || self.room(topology, index, bases) > 0;
        if counts { bases } else { 0 }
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
