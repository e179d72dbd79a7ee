//! The locations of old installations, which are bare host names.

use std::collections::{HashMap, HashSet};

use super::Topology;
use crate::cluster::location::{Level, Location};
use crate::cluster::service::Service;

impl Topology {
    /// The same topology with each location as a host, and the port of its service as the volume.
    ///
    /// Returns `None` unless every location is a bare host name: it has one part, and the same
    /// services as the host in their addresses. Planned services don't count for this. They come
    /// last, at their [locations among the others](Topology::planned_on_hosts).
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Service, Topology};
    ///
    /// let listed = Topology::new([Service::new("10.0.0.1:6110", "node1".parse()?)])?;
    /// let hosts = listed.with_host_locations().expect("node1 is a bare host name");
    /// assert_eq!(hosts.services()[0].location().to_string(), "node1.6110");
    /// assert!(hosts.with_host_locations().is_none());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn with_host_locations(&self) -> Option<Self> {
        let (planned, listed): (Vec<_>, Vec<_>) =
            self.services().iter().partition(|service| service.is_imagined());
        let mut services = with_ports_as_volumes(&listed)?;

        // Planned services get the ports that the listed ones leave free.
        let hosts = self.with_services(services.iter().cloned()).ok()?;
        let locations = hosts.planned_on_hosts(planned.iter().map(|service| service.location()));
        for (service, location) in planned.into_iter().zip(locations) {
            services.push(service.clone().with_location(location));
        }
        self.with_services(services).ok()
    }

    /// The locations of planned services, as `location_from_address` reads them. If every listed
    /// service is at `HOST.PORT`, a bare name is a host too, and gets a free port as its volume.
    /// All other locations stay as they are.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Location, Service, Topology};
    ///
    /// let hosts = Topology::new([Service::new("10.0.0.1:6110", "node1.6110".parse()?)])?;
    /// let planned = hosts.planned_on_hosts(&Location::expand("node{1,2}")?);
    /// assert!(planned.iter().map(Location::to_string).eq(["node1.6111", "node2.6110"]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn planned_on_hosts<'a>(
        &self,
        locations: impl IntoIterator<Item = &'a Location>,
    ) -> Vec<Location> {
        let listed = self.services().iter().filter(|service| !service.is_imagined());
        let volumes: Option<HashSet<_>> = listed.map(host_and_port).collect();
        let Some(taken) = volumes else { return locations.into_iter().cloned().collect() };
        let first_port = taken.iter().map(|&(_, port)| port).min().unwrap_or_default();

        let mut untried_ports = HashMap::new();
        let mut on_host = |location| {
            let host = bare_name(location)?;
            let ports = untried_ports.entry(host).or_insert(first_port..=u16::MAX);
            let port = ports.find(|&port| !taken.contains(&(host, port)))?;
            Location::new([host, &port.to_string()]).ok()
        };
        locations
            .into_iter()
            .map(|location| on_host(location).unwrap_or_else(|| location.clone()))
            .collect()
    }
}

/// The services, each at `NAME.PORT` in place of its bare name. `None` unless all locations are
/// bare names of hosts.
fn with_ports_as_volumes(services: &[&Service]) -> Option<Vec<Service>> {
    let mut machine_by_name = HashMap::new();
    let mut name_by_machine = HashMap::new();
    let mut relocated = Vec::new();
    for &service in services {
        let name = bare_name(service.location())?;
        let (machine, port) = service.address().rsplit_once(':')?;

        // A name with two machines, or a machine with two names, shows that names aren't hosts.
        let first_machine = *machine_by_name.entry(name).or_insert(machine);
        let first_name = *name_by_machine.entry(machine).or_insert(name);
        if first_machine != machine || first_name != name {
            return None;
        }

        let location = Location::new([name, port]).ok()?;
        relocated.push(service.clone().with_location(location));
    }
    Some(relocated)
}

/// The parts of a location `HOST.PORT`. `None` if the service has another kind of location.
fn host_and_port(service: &Service) -> Option<(&str, u16)> {
    let (_, port) = service.address().rsplit_once(':')?;
    let tokens: Vec<_> = service.location().tokens().collect();
    match tokens[..] {
        [host, volume] if volume == port => Some((host, port.parse().ok()?)),
        _ => None,
    }
}

/// The only part of a location. `None` if it has several.
fn bare_name(location: &Location) -> Option<&str> {
    if location.token(Level::Host).is_some() {
        return None;
    }
    location.token(Level::Volume)
}
