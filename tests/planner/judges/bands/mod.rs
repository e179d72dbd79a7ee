//! The fair load of each service and domain.
//!
//! A *band* is a fair share, widened by the tolerance and rounded outwards. A load is balanced if
//! it is inside its band.

mod exact;
mod kept;
mod least_excess;
mod room;
mod shares;

use meta0::reports::Band;
use meta0::{Digits, Domain, Level, Rules, Service, Tolerance, Topology};

pub(crate) use self::exact::Exact;
pub(crate) use self::kept::{BareCaps, Kept};
pub(crate) use self::room::{has_room, is_satisfiable};
pub(crate) use self::shares::{shares, shares_keeping};
use crate::domains;

/// The bands of all services and domains of a topology.
#[derive(Debug)]
pub(crate) struct Bands {
    topology: Topology,
    /// In the order of the topology.
    pub(crate) services: Vec<Band>,
    /// By level, in the order of the topology.
    domains: [Vec<Band>; 4],
}

/// The number of replicas by which loads are outside their bands. Services count before domains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Distance {
    /// The sum over the available services.
    pub(crate) services: u64,
    /// The sum over the domains of all levels.
    pub(crate) domains: u64,
}

impl Distance {
    /// Every load is balanced.
    pub(crate) const ZERO: Self = Self { services: 0, domains: 0 };
}

impl Bands {
    /// `None` if the rules can't be satisfied.
    pub(crate) fn new(
        topology: &Topology,
        digits: Digits,
        rules: Rules,
        tolerance: Tolerance,
    ) -> Option<Self> {
        Self::keeping(topology, digits, rules, tolerance, &Kept::default())
    }

    /// The bands for a plan that leaves some replicas in place.
    pub(crate) fn keeping(
        topology: &Topology,
        digits: Digits,
        rules: Rules,
        tolerance: Tolerance,
        kept: &Kept,
    ) -> Option<Self> {
        let shares = shares_keeping(topology, digits, rules, kept)?;
        // A held service that is down has a share, but its replicas are in no band.
        let share_of = |service: &Service| {
            if domains::is_available(service) { shares[service.address()] } else { Exact::ZERO }
        };
        let tolerance = Exact::from(tolerance);

        let mut services = Vec::new();
        for service in topology.services() {
            let mut band = band_around(share_of(service), tolerance);
            if let Some(limit) = kept.limit(service) {
                if kept.closed_at.contains_key(service.address())
                    && share_of(service) == Exact::whole(limit)
                {
                    band.floor = band.ceil;
                }
                band.ceil = band.ceil.min(limit as u64);
                band.floor = band.floor.min(band.ceil);
            }
            services.push(band);
        }

        let band_of_domain = |domain: &Domain| {
            let members = topology.members(domain).iter();
            let share = members.map(|member| share_of(&topology.services()[member.index()])).sum();
            band_around(share, tolerance)
        };
        let domains =
            Level::ALL.map(|level| topology.domains(level).iter().map(band_of_domain).collect());
        Some(Self { topology: topology.clone(), services, domains })
    }

    /// The bands of the domains of a level, in the order of the topology.
    pub(crate) fn domains(&self, level: Level) -> &[Band] {
        &self.domains[level.index()]
    }

    /// How far these loads of the services are from balance.
    pub(crate) fn distance(&self, loads: &[u64]) -> Distance {
        Distance {
            services: self.service_distances(loads).iter().sum(),
            domains: self.domain_distances(loads).iter().sum(),
        }
    }

    /// The distance of each available service from its band, followed by that of each domain.
    pub(crate) fn distances(&self, loads: &[u64]) -> Vec<u64> {
        [self.service_distances(loads), self.domain_distances(loads)].concat()
    }

    /// The most replicas that services, or the domains of a level, have too many or too few.
    pub(crate) fn misplaced(&self, loads: &[u64]) -> u64 {
        let mut domain_loads = self.domain_loads(loads).into_iter();
        let levels =
            self.domains.iter().map(|bands| domain_loads.by_ref().take(bands.len()).collect());
        let most = |loads: Vec<(u64, Band)>| {
            let above: u64 = loads.iter().map(|(load, band)| load.saturating_sub(band.ceil)).sum();
            above.max(loads.iter().map(|(load, band)| band.floor.saturating_sub(*load)).sum())
        };
        levels.chain([self.service_loads(loads)]).map(most).max().unwrap()
    }

    fn service_distances(&self, loads: &[u64]) -> Vec<u64> {
        self.service_loads(loads).into_iter().map(|(load, band)| distance(load, band)).collect()
    }

    fn domain_distances(&self, loads: &[u64]) -> Vec<u64> {
        self.domain_loads(loads).into_iter().map(|(load, band)| distance(load, band)).collect()
    }

    fn service_loads(&self, loads: &[u64]) -> Vec<(u64, Band)> {
        let available = (0..self.services.len()).filter(|&index| self.is_available(index));
        available.map(|index| (loads[index], self.services[index])).collect()
    }

    /// Replicas on unavailable services don't count towards the load of a domain.
    fn domain_loads(&self, loads: &[u64]) -> Vec<(u64, Band)> {
        let mut domain_loads = Vec::new();
        for level in Level::ALL {
            for (domain, band) in self.topology.domains(level).iter().zip(self.domains(level)) {
                let members = self.topology.members(domain).iter().map(|member| member.index());
                let available = members.filter(|&index| self.is_available(index));
                domain_loads.push((available.map(|index| loads[index]).sum(), *band));
            }
        }
        domain_loads
    }

    fn is_available(&self, service: usize) -> bool {
        domains::is_available(&self.topology.services()[service])
    }
}

fn band_around(share: Exact, tolerance: Exact) -> Band {
    let margin = share * tolerance;
    Band { floor: (share - margin).floor(), ceil: (share + margin).ceil() }
}

/// The number of replicas by which a load is below or above its band.
fn distance(load: u64, band: Band) -> u64 {
    band.floor.saturating_sub(load) + load.saturating_sub(band.ceil)
}

#[test]
fn a_tolerance_widens_a_band() {
    use crate::notation::{self, digits, topology};

    let topology = topology("a=h1.v b=h2.v c=h3.v d=h3.w");
    let rules = notation::rules(1, 1);
    let bands_of_a_and_h3 = |tolerance: &str| {
        let bands = Bands::new(&topology, digits(1), rules, tolerance.parse().unwrap()).unwrap();
        [bands.services[0], bands.domains(Level::Host)[2]].map(|band| band.floor..=band.ceil)
    };
    assert_eq!(bands_of_a_and_h3("0"), [4..=4, 8..=8]);
    assert_eq!(bands_of_a_and_h3("1/3"), [2..=6, 5..=11]);
    assert_eq!(bands_of_a_and_h3("1"), [0..=8, 0..=16]);
}
