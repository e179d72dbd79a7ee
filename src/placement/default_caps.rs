//! Default caps: the replicas of a base are as far apart as the cluster allows.
//!
//! Caps *fit* if all replicas have room under them. A free service has room for every base, or for
//! its maximum load. A [fixed](Fixed) service has room for its load.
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

impl Rules {
    /// The rules that the operations apply to a cluster: each of the levels site, rack and host has
    /// its stated cap, or else its *default cap*. The result states them all.
    ///
    /// Of the caps under which all replicas fit, the default caps guarantee the most survived
    /// losses: of sites first, then of racks, then of hosts. Among these, hosts get the smallest
    /// cap, then racks, then sites. With three replicas, a level with three or more domains gets the
    /// cap 1, one with two gets 2, and one with a single domain gets 3, which means none.
    ///
    /// Only available services count, within their maximum loads. If no caps fit, the levels get none.
    ///
    /// This method knows no mapping. In a plan and a check, held and put-locked services count with
    /// their loads, and in a decommission also those that are down and don't leave.
    /// [`Plan::goal`](crate::Plan::goal) and [`CheckReport::rules`](crate::CheckReport::rules) have
    /// the rules that were in force.
    ///
    /// # Examples
    ///
    /// One site has three racks. Without one of them, a rack needs two replicas of a base:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let rules = Rules::new(3)?;
    /// let caps = |cluster| Level::ALL.map(|level| rules.in_force(cluster, Digits::MAX).cap(level));
    /// assert_eq!(caps(&cluster), [3, 1, 1, 1]);
    /// assert_eq!(caps(&cluster.with_down_named(["rack3"])?), [3, 2, 1, 1]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn in_force(self, topology: &Topology, digits: Digits) -> Self {
        self.in_force_beside(topology, digits, &Fixed::default())
    }

    /// The same beside services that get no replicas.
    pub(crate) fn in_force_beside(
        self,
        topology: &Topology,
        digits: Digits,
        fixed: &Fixed,
    ) -> Self {
        if !self.has_default_caps() {
            return self;
        }
        let bases = digits.count() as u64;
        let listed = (bases * u64::from(self.replicas())).saturating_sub(fixed.unlisted);
        let space = Space::new(topology, bases, fixed);
        self.tightest(|rules| space.room(rules) >= listed && fixed.leaves_room(topology, rules))
    }

    pub(crate) fn has_default_caps(self) -> bool {
        Self::CAPPED_LEVELS.into_iter().any(|level| self.get_at_most(level).is_none())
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
    /// The fixed replicas of each base that needs room by itself: a decommission can't move other
    /// replicas to make some. `None` is a name that the topology lacks.
    pub(crate) rows: BTreeSet<Vec<Option<ServiceIndex>>>,
}

impl Fixed {
    /// Whether the free services have room for the other replicas of each row.
    fn leaves_room(&self, topology: &Topology, rules: Rules) -> bool {
        if self.rows.is_empty() {
            return true;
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
        let lacking = u64::from(rules.replicas()).saturating_sub(room.total());
        self.rows.iter().all(|row| {
            let mut counted = Vec::new();
            for &replica in row {
                if replica.is_none_or(|service| adds_room(service, &counted)) {
                    counted.push(replica);
                }
            }
            counted.len() as u64 >= lacking
        })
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
    fn new(topology: &'a Topology, bases: u64, fixed: &Fixed) -> Self {
        let of_service = |&index: &ServiceIndex| {
            let service = topology.at(index);
            match (fixed.loads.get(&index).copied(), service.is_available()) {
                // The plain shares, which a plan begins with, keep every maximum load.
                (Some(load), true) => load.min(service.limit(bases)),
                (Some(load), false) => load,
                (None, true) => service.limit(bases),
                (None, false) => 0,
            }
        };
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
