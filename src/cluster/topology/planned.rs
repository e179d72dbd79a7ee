//! Planned services that don't exist yet.

use std::collections::BTreeMap;

use super::{Topology, TopologyError};
use crate::cluster::location::Location;
use crate::cluster::service::Service;

/// The prefix of the address of a planned service.
const PLANNED_PREFIX: &str = "imagined:";

impl Topology {
    /// Adds a planned service at each location, to see a cluster after it has grown. The locations
    /// can be new.
    ///
    /// The address of a planned service is made from its location, since its real address is not
    /// known yet: `imagined:paris.rack1.host9.disk0`. The second one at the same location ends with
    /// `/2`. Planned services are available, and have the [weight](Service::with_weight) and the
    /// [maximum load](Service::with_max_load) that most services have. Plans treat them like all
    /// others. Use [`Service::is_imagined`] to find them, since a mapping with such addresses must
    /// not be uploaded.
    ///
    /// This takes `O(services * log(services))`.
    ///
    /// # Errors
    ///
    /// [`TopologyError`] if there are too many services, or if an existing service has the address
    /// of a planned one.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Location, Service, Topology};
    ///
    /// let topology = Topology::new([Service::new("10.0.0.1:6001", "rack1.host1.disk0".parse()?)])?;
    /// let locations = ["rack1.host2.disk0", "rack1.host2.disk0"].map(str::parse::<Location>);
    /// let larger = topology.imagine(locations.into_iter().collect::<Result<Vec<_>, _>>()?)?;
    /// let names = larger.services()[1..].iter().map(Service::address);
    /// assert!(names.eq(["imagined:rack1.host2.disk0", "imagined:rack1.host2.disk0/2"]));
    /// assert!(larger.services()[1].is_imagined() && !larger.services()[0].is_imagined());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn imagine(
        &self,
        locations: impl IntoIterator<Item = Location>,
    ) -> Result<Self, TopologyError> {
        // Earlier planned services count too, so that new addresses go on from their numbers.
        let mut counts: BTreeMap<Location, usize> = BTreeMap::new();
        for service in self.services().iter().filter(|service| service.is_imagined()) {
            *counts.entry(service.location().clone()).or_default() += 1;
        }

        let usual_service = self.usual_service();
        let max_load = self.usual(Service::max_load).flatten();
        let mut services = self.services().to_vec();
        for location in locations {
            let count = counts.entry(location.clone()).or_default();
            *count += 1;
            let suffix = if *count == 1 { String::new() } else { format!("/{count}") };
            let mut service = Service::new(format!("{PLANNED_PREFIX}{location}{suffix}"), location);
            if let Some(usual_service) = usual_service {
                service = service.with_weight_of(usual_service);
            }
            services.push(service.with_max_load(max_load));
        }
        self.with_services(services)
    }
}

impl Service {
    /// Whether this is a planned service of [`Topology::imagine`], without a real address.
    #[must_use]
    pub fn is_imagined(&self) -> bool {
        self.address().starts_with(PLANNED_PREFIX)
    }
}

/// The name of a service in a sentence: its address, or the location of a planned service.
pub(crate) fn service_label(address: &str) -> &str {
    address.strip_prefix(PLANNED_PREFIX).unwrap_or(address)
}
