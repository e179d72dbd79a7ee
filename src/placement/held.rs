//! The loads of held services. They can't change, so the other services share the rest.

use crate::cluster::{Level, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;

/// The held services of a cluster, and the loads of a mapping.
#[derive(Debug)]
pub(crate) struct Held {
    /// Ascending. They can be unavailable.
    pub(super) services: Vec<ServiceIndex>,
    /// The load of each service of the topology, held or not.
    pub(super) loads: Vec<u64>,
    /// The replicas on held names that the topology lacks.
    pub(super) unknown: u64,
}

impl Held {
    /// The services in `names` and the put-locked ones, except those that `leaving` names.
    /// `None` if nothing is held.
    pub(crate) fn new(
        mapping: &PrefixMapping,
        topology: &Topology,
        names: &[String],
        leaving: &[String],
    ) -> Option<Self> {
        let selected = names.iter().flat_map(|name| topology.select(name));
        let mut services: Vec<_> = selected.chain(topology.put_locked()).collect();
        if names.is_empty() && services.is_empty() {
            return None;
        }
        let mut leaving: Vec<_> = leaving.iter().flat_map(|name| topology.select(name)).collect();
        leaving.sort_unstable();
        services.retain(|service| leaving.binary_search(service).is_err());
        services.sort_unstable();
        services.dedup();

        let mut held = Self { services, loads: vec![0; topology.services().len()], unknown: 0 };
        let (mapping, places) = mapping.located(topology);
        let loads = mapping.tally(mapping.names().map(|_| false)).loads;
        for ((name, load), place) in mapping.names().zip(loads).zip(places) {
            match topology.index_at(place) {
                Some(service) => held.loads[service.index()] = load.into(),
                None if names.iter().any(|held| held == name) => held.unknown += u64::from(load),
                None => {}
            }
        }
        (!held.services.is_empty() || held.unknown > 0).then_some(held)
    }

    /// The load of the held services in each domain of a level.
    pub(super) fn by_domain(&self, topology: &Topology, level: Level) -> Vec<u64> {
        let mut loads = vec![0; topology.domains(level).len()];
        for &service in &self.services {
            loads[topology.domain_at(level, service)] += self.loads[service.index()];
        }
        loads
    }
}
