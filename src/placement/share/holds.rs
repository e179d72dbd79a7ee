//! What [held services](crate::placement::held) change in the shares.

use super::{Shares, sum_by_domain};
use crate::cluster::{Level, Ratio, ServiceIndex, Topology};

/// How held services count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ShareKind {
    /// Like all other services.
    Plain,
    /// With their loads. The other services share the rest.
    Held,
    /// The same within the even caps of the plain shares.
    HeldAndCapped,
}

/// The part of the shares that only holds need.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::placement) struct HeldShares {
    pub(in crate::placement) kind: ShareKind,
    /// Ascending.
    pub(in crate::placement) services: Vec<ServiceIndex>,
    /// See [`Shares::domains_with_absent`].
    pub(in crate::placement) domains: [Vec<Ratio>; 4],
}

impl Shares {
    /// These shares with other ones for the services, which count held loads.
    pub(in crate::placement) fn with_held(
        &self,
        topology: &Topology,
        services: Vec<Ratio>,
        held: HeldShares,
    ) -> Self {
        Self {
            domains: sum_by_domain(topology, &services),
            services,
            max_loads: self.max_loads.clone(),
            closed: self.closed.clone(),
            held: Some(Box::new(held)),
            ..*self
        }
    }

    /// The shares of a mapping that no plan improves: the loads of its available services.
    #[cfg(feature = "review")]
    pub(crate) fn of_loads(self, topology: &Topology, loads: &[u64]) -> Self {
        let share = |(service, &load): (&crate::cluster::Service, _)| {
            Ratio::whole(if service.is_available() { load } else { 0 })
        };
        let services: Vec<_> = topology.services().iter().zip(loads).map(share).collect();
        Self { domains: sum_by_domain(topology, &services), services, ..self }
    }

    pub(crate) fn kind(&self) -> ShareKind {
        self.held.as_ref().map_or(ShareKind::Plain, |held| held.kind)
    }

    /// Whether a service has its load as its share.
    #[cfg(feature = "review")]
    pub(crate) fn is_held(&self, service: ServiceIndex) -> bool {
        self.held.as_ref().is_some_and(|held| held.services.binary_search(&service).is_ok())
    }

    /// The share of every domain of a level, with its held replicas that are down. These are in no
    /// band, but count for the spread of their bases.
    pub(crate) fn domains_with_absent(&self, level: Level) -> &[Ratio] {
        self.held.as_ref().map_or(self.domains(level), |held| &held.domains[level.index()])
    }
}
