//! The locations of old installations, which are bare host names.

use std::collections::BTreeMap;

use crate::cluster::{Level, Location, Topology};

impl Topology {
    /// The same topology with each location as a host, and the port of its service as the volume.
    ///
    /// Returns `None` unless every location is a bare host name: it has one part, and the same
    /// services as the host in their addresses.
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
        let mut machines = BTreeMap::new();
        let mut names = BTreeMap::new();
        let mut services = Vec::new();
        for service in self.services() {
            let name = bare_name(service.location())?;
            let (machine, port) = service.address().rsplit_once(':')?;
            let is_machine = *machines.entry(name).or_insert(machine) == machine
                && *names.entry(machine).or_insert(name) == name;
            if !is_machine {
                return None;
            }
            services.push(service.clone().with_location(Location::new([name, port]).ok()?));
        }
        self.with_services(services).ok()
    }
}

/// The only part of a location. `None` if it has several.
fn bare_name(location: &Location) -> Option<&str> {
    location.token(Level::Volume).filter(|_| location.token(Level::Host).is_none())
}
