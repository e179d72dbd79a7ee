//! The meta2 or rdir services of the conscience: their names, their hosts and their scores.

use std::collections::BTreeMap;

use crate::cluster::{Level, Service, Topology};
use crate::mapping::Naming;
use crate::plan::Peers;
use crate::util::{first_few, plural};

/// The services of one type, by their addresses.
#[derive(Default)]
pub(super) struct Listed(BTreeMap<String, Service>);

/// The name by which the directory knows a service.
fn name_of(service: &Service) -> &str {
    service.id().unwrap_or_else(|| service.address())
}

impl Listed {
    pub(super) fn extend(&mut self, services: impl IntoIterator<Item = Service>) {
        self.0.extend(services.into_iter().map(|it| (it.address().to_owned(), it)));
    }

    /// The service with this address or ID.
    pub(super) fn get(&self, name: &str) -> Option<&Service> {
        self.0.get(name).or_else(|| self.0.values().find(|it| it.id() == Some(name)))
    }

    /// The names that the directory uses.
    pub(super) fn names(&self) -> Peers {
        self.0.values().map(|it| name_of(it).to_owned()).collect()
    }

    /// Converts a name that [`Naming`] accepts to the name in the directory. Fails with the reason if
    /// the name stands for several services.
    pub(super) fn resolve(&self, name: &str) -> Result<Option<String>, String> {
        if let Some(service) = self.get(name) {
            return Ok(Some(name_of(service).to_owned()));
        }
        let Ok(cluster) = &Topology::new(self.0.values().cloned()) else { return Ok(None) };
        let exact = Naming { cluster, mapping: None }.find(name).map_err(|error| error.reason)?;
        let found = exact.iter().flat_map(|name| cluster.select(name));
        let mut found: Peers = found.map(|it| name_of(cluster.at(it)).to_owned()).collect();
        if found.len() > 1 {
            let services = plural(found.len() as u64, "meta2 service");
            return Err(format!("{name} stands for {services}: {}", first_few(found.iter(), 4)));
        }
        Ok(found.pop_first())
    }

    /// Whether the score of a service allows new containers.
    pub(super) fn is_open(&self, name: &str) -> bool {
        self.get(name).is_some_and(|it| it.is_available() && !it.is_put_locked())
    }

    /// The services on the host of a service, including the service itself.
    pub(super) fn on_host_of(&self, name: &str) -> Peers {
        let Some(own) = self.get(name).map(Service::location) else {
            return [name.to_owned()].into();
        };
        // A location with a single part names no host.
        let level = if own.token(Level::Host).is_some() { Level::Host } else { Level::Volume };
        let near = self.0.values().filter(|it| it.location().shares(own, level));
        near.map(|it| name_of(it).to_owned()).collect()
    }
}
