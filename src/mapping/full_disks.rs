//! Nearly full disks get no further bases. Each entrance applies this first, so all other code sees only
//! maximum loads and drains.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use super::PrefixMapping;
use crate::cluster::{Service, ServiceIndex, Topology};

impl PrefixMapping {
    /// The topology in which nearly full services without a maximum load have their present load as one.
    pub(crate) fn limiting<'a>(&self, topology: &'a Topology) -> Cow<'a, Topology> {
        let full = topology.without_limit();
        if full.is_empty() {
            return Cow::Borrowed(topology);
        }
        let mapping = self.resolved(topology);
        let loads: BTreeMap<_, _> = mapping.count_bases_by_service().collect();
        let limit = |service: Service| {
            let load = loads.get(service.address()).and_then(|&load| load.try_into().ok());
            service.with_max_load(load.and_then(NonZeroU32::new))
        };
        // Planned services don't get these maximums.
        Cow::Owned(topology.with_each(&full, limit).with_joining_rules(topology.joining_rules()))
    }

    /// The same, and those without a load are drained: no maximum load is 0.
    pub(crate) fn closing(&self, topology: &Topology) -> Topology {
        let limited = self.limiting(topology);
        limited.drained(&limited.without_limit())
    }
}

impl Topology {
    /// The nearly full services without a maximum load. After [`PrefixMapping::limiting`], they are empty.
    pub(crate) fn without_limit(&self) -> Vec<ServiceIndex> {
        self.numbered()
            .filter(|(_, service)| service.lacks_limit())
            .map(|(index, _)| index)
            .collect()
    }

    /// Their addresses, unless they are held. A plan drains them, so that it verifies with other statistics too.
    pub(crate) fn to_close(&self, held: &[String]) -> Vec<String> {
        let mut empty = self.without_limit();
        if !empty.is_empty() {
            let held: BTreeSet<_> = held.iter().flat_map(|name| self.select(name)).collect();
            empty.retain(|service| !held.contains(service));
        }
        empty.into_iter().map(|service| self.at(service).address().to_owned()).collect()
    }
}
