//! The numbers of a certificate, by place and domain, and by name.

use std::collections::BTreeMap;

use super::{Certificate, CertificateError};
use crate::cluster::{Domain, Level, Topology};

/// A number for each service, each domain and the root of a topology.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Numbers {
    /// By place.
    pub(crate) services: Vec<i64>,
    /// By level, in the order of [`Topology::domains`].
    pub(crate) domains: [Vec<i64>; 4],
    pub(crate) root: i64,
}

impl Numbers {
    pub(super) fn zeros(topology: &Topology) -> Self {
        let zeros = |level| vec![0; topology.domains(level).len()];
        let services = vec![0; topology.services().len()];
        Self { services, domains: Level::ALL.map(zeros), root: 0 }
    }

    /// The same numbers by name.
    pub(crate) fn by_name(&self, topology: &Topology) -> Certificate {
        let [site, rack, host, volume] = Level::ALL.map(|level| {
            let here = topology.domains(level).iter().zip(&self.domains[level.index()]);
            let named = here.filter(|(_, number)| **number != 0);
            named.map(|(domain, number)| (padded_name(topology, domain), *number)).collect()
        });
        let services = topology.by_place().zip(&self.services).filter(|(_, number)| **number != 0);
        let service = services.map(|(it, number)| (it.address().into(), *number)).collect();
        Certificate { root: self.root, site, rack, host, volume, service }
    }
}

impl Certificate {
    /// The numbers by place and domain.
    ///
    /// # Errors
    ///
    /// [`CertificateError`] for a name that the topology lacks.
    pub(crate) fn numbers(&self, topology: &Topology) -> Result<Numbers, CertificateError> {
        let mut numbers = Numbers::zeros(topology);
        numbers.root = self.root;
        for level in Level::ALL.into_iter().filter(|level| self.domains(*level).len() > 0) {
            let here = topology.domains(level).iter().zip(&mut numbers.domains[level.index()]);
            let here = here.map(|(domain, number)| (padded_name(topology, domain), number));
            let mut here: BTreeMap<_, _> = here.collect();
            for (name, number) in self.domains(level) {
                let unknown = || CertificateError::UnknownDomain { level, name: name.to_owned() };
                **here.get_mut(name).ok_or_else(unknown)? = number;
            }
        }
        for (address, number) in self.services() {
            let service = topology.find(address);
            let service = service.filter(|&service| topology.at(service).address() == address);
            let unknown = || CertificateError::UnknownService { service: address.to_owned() };
            let place = topology.place(service.ok_or_else(unknown)?);
            numbers.services[place.index()] = number;
        }
        Ok(numbers)
    }
}

/// The tokens of a domain down to its level, separated by dots. Missing tokens are empty:
/// `site.rack`, or `..host1` without site and rack.
pub(crate) fn padded_name(topology: &Topology, domain: &Domain) -> Box<str> {
    let first = topology.members(domain)[0];
    let location = topology.at(first).location();
    let levels = &Level::ALL[..=domain.level().index()];
    let tokens: Vec<_> = levels.iter().map(|&level| location.token(level).unwrap_or("")).collect();
    tokens.join(".").into()
}
