//! The shares of closed services.
//!
//! A closed service has its plain share, unless its load is below that band. It can't get there, so its load
//! then limits its share. This raises the other shares, and further closed services can fall below theirs.
//!
//! A plan that keeps the bands leaves the same services below their plain bands, with the same loads. So
//! its result has the same shares.

use std::borrow::Cow;

use super::share::Shares;
use crate::cluster::{Service, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;

impl Shares {
    /// Whether a closed service with this load can't have its share. An empty one can't have a fraction either.
    pub(crate) fn is_out_of_reach(&self, service: ServiceIndex, load: u64) -> bool {
        let band = self.service_band(service);
        load < band.floor.max(band.ceil.min(1))
    }
}

impl PrefixMapping {
    /// The topology in which the loads of closed services limit their shares. `shares_of` returns the shares
    /// on a topology.
    pub(crate) fn closing<'a>(
        &self,
        topology: Cow<'a, Topology>,
        shares_of: impl Fn(&Topology) -> Option<Shares>,
    ) -> Cow<'a, Topology> {
        if !topology.has_closed() {
            return topology;
        }
        Cow::Owned(topology.closed_at(&self.loads_on(&topology), shares_of))
    }
}

impl Topology {
    /// Like [`PrefixMapping::closing`], with the load of each service.
    pub(crate) fn closed_at(
        &self,
        loads: &[u32],
        shares_of: impl Fn(&Self) -> Option<Shares>,
    ) -> Self {
        let mut plain: Vec<_> = self.closed().collect();
        let mut topology =
            self.with_each(self.by_location(), |service| service.with_closed_at(None));
        while let Some(shares) = shares_of(&topology) {
            let is_below = |service: &mut ServiceIndex| {
                shares.is_out_of_reach(*service, loads[service.index()].into())
            };
            let below: Vec<_> = plain.extract_if(.., is_below).collect();
            if below.is_empty() {
                break;
            }
            let at_load = |service: Service| {
                let load = self.find(service.address()).map(|index| loads[index.index()]);
                service.with_closed_at(load)
            };
            topology = topology.with_each(&below, at_load);
        }
        topology
    }
}
