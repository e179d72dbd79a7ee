//! The meta2 or rdir services of the conscience: their names, their hosts and their scores.

use std::collections::BTreeMap;

use crate::cluster::{Level, Service, Topology};
use crate::mapping::Naming;
use crate::plan::course::Peers;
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
        for service in services {
            self.0.insert(service.address().to_owned(), service);
        }
    }

    /// The service with this address or ID.
    pub(super) fn get(&self, name: &str) -> Option<&Service> {
        self.0.get(name).or_else(|| self.0.values().find(|service| service.id() == Some(name)))
    }

    /// The names that the directory uses.
    pub(super) fn names(&self) -> Peers {
        self.0.values().map(|service| name_of(service).to_owned()).collect()
    }

    /// Converts a name that [`Naming`] accepts to the name in the directory. Fails with the reason if
    /// the name stands for several services.
    pub(super) fn resolve(&self, name: &str) -> Result<Option<String>, String> {
        if let Some(service) = self.get(name) {
            return Ok(Some(name_of(service).to_owned()));
        }
        let Ok(cluster) = &Topology::new(self.0.values().cloned()) else { return Ok(None) };
        let naming = Naming { cluster, mapping: None };
        let exact_names = naming.find(name).map_err(|error| error.reason)?;
        let mut found: Peers = exact_names
            .iter()
            .flat_map(|exact_name| cluster.select(exact_name))
            .map(|index| name_of(cluster.at(index)).to_owned())
            .collect();
        if found.len() > 1 {
            let services = plural(found.len(), "meta2 service");
            return Err(format!("{name} stands for {services}: {}", first_few(found.iter(), 4)));
        }
        Ok(found.pop_first())
    }

    /// Whether the score of a service allows new containers.
    pub(super) fn is_open(&self, name: &str) -> bool {
        self.get(name).is_some_and(|service| service.is_available() && !service.is_put_locked())
    }

    /// The services on the host of a service, including the service itself.
    pub(super) fn on_host_of(&self, name: &str) -> Peers {
        let Some(location) = self.get(name).map(Service::location) else {
            return [name.to_owned()].into();
        };
        // A location with a single part names no host.
        let level = if location.token(Level::Host).is_some() { Level::Host } else { Level::Volume };
        let on_host = self.0.values().filter(|service| service.location().shares(location, level));
        on_host.map(|service| name_of(service).to_owned()).collect()
    }
}
