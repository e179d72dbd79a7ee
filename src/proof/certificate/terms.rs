//! The terms of a bound: what a goal asks of a mapping, and the services and domains with their
//! bands.

use super::caps::Caps;
use super::numbers::Numbers;
use super::parts::{NameParts, Parts};
use super::{CertificateError, DOMAIN_WEIGHT, SERVICE_WEIGHT};
use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Band, DomainCaps, RuleCaps, Shares};
use crate::proof::goal::Goal;
use crate::util::Place;

/// What a goal asks of a mapping, computed from the inputs alone.
#[derive(Debug)]
pub(crate) struct Terms<'a> {
    pub(super) mapping: &'a PrefixMapping,
    pub(super) topology: &'a Topology,
    shares: &'a Shares,
    pub(super) parts: Parts,
    pub(super) names: NameParts,
    pub(super) caps: Caps,
    pub(super) by_rule: Vec<RuleCaps>,
    pub(super) replicas: usize,
    /// Whether loads may have to be outside their bands.
    pub(super) is_soft: bool,
}

impl<'a> Terms<'a> {
    /// The terms for a mapping that names known services by their addresses, and whose names have
    /// these places. In the topology and the shares, the drained services must be unavailable.
    pub(crate) fn new(
        (mapping, places): (&'a PrefixMapping, Vec<Place>),
        topology: &'a Topology,
        shares: &'a Shares,
        goal: &Goal,
    ) -> Result<Self, CertificateError> {
        let parts = Parts::new(mapping, topology, &places, goal)?;
        let caps = DomainCaps::new(topology, goal.rules(), Some(shares));
        Ok(Self {
            names: NameParts::new(mapping, topology, places, &parts),
            caps: Caps::new(topology, &caps),
            by_rule: caps.by_rule,
            replicas: goal.rules().replicas().into(),
            is_soft: goal.may_miss_bands() || topology.put_locked().next().is_some(),
            mapping,
            topology,
            shares,
            parts,
        })
    }

    /// The names of another mapping for the same goal.
    pub(super) fn names_of(&self, mapping: &PrefixMapping) -> NameParts {
        let places = self.topology.locate(mapping.boxed_names());
        NameParts::new(mapping, self.topology, places, &self.parts)
    }

    /// The loads of services by place, from those of the names of a mapping.
    pub(super) fn by_place(&self, names: &NameParts, loads: Vec<u32>) -> Vec<u64> {
        let mut by_place = vec![0; self.parts.open.len()];
        for (place, load) in names.place.iter().zip(loads) {
            if let Some(sum) = by_place.get_mut(place.index()) {
                *sum += u64::from(load);
            }
        }
        by_place
    }

    /// These loads by place, with 0 for unavailable services.
    pub(super) fn of_available(&self, mut loads: Vec<u64>) -> Vec<u64> {
        for (load, service) in loads.iter_mut().zip(self.topology.by_place()) {
            if !service.is_available() {
                *load = 0;
            }
        }
        loads
    }

    /// Passes every available service and every domain to `show`.
    pub(super) fn for_each_node(&self, numbers: &Numbers, mut show: impl FnMut(Node)) {
        // The number of the node above each place, while the levels are visited top-down.
        let mut above = vec![numbers.root; numbers.services.len()];
        for level in Level::ALL {
            let bands = self.shares.domain_bands(level);
            let here = self.topology.domains(level).iter().zip(&numbers.domains[level.index()]);
            for ((domain, &number), band) in here.zip(bands) {
                let (start, end) = (domain.members().start, domain.members().end);
                let slope = number - above[start];
                above[start..end].fill(number);
                show(Node { start, end, band, slope, weight: DOMAIN_WEIGHT });
            }
        }
        for (place, &service) in self.topology.by_location().iter().enumerate() {
            if self.topology.at(service).is_available() {
                let band = self.shares.service_band(service);
                let slope = numbers.services[place] - above[place];
                show(Node { start: place, end: place + 1, band, slope, weight: SERVICE_WEIGHT });
            }
        }
    }

    pub(super) fn is_up(&self, place: Place) -> bool {
        self.topology.index_at(place).is_some_and(|service| self.topology.at(service).is_up())
    }

    /// Whether all replicas of a base stay.
    pub(crate) fn is_still(&self, base: usize) -> bool {
        self.parts.is_still(base)
    }

    /// Whether a service of the topology can get replicas.
    pub(crate) fn is_open(&self, service: ServiceIndex) -> bool {
        self.parts.open[self.topology.place(service).index()]
    }
}

/// A service or a domain: the range of its places, its band, its number minus that of its parent,
/// and the cost of a replica outside its band.
pub(super) struct Node {
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) band: Band,
    pub(super) slope: i64,
    pub(super) weight: i64,
}
