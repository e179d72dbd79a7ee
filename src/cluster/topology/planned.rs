//! Planned services that don't exist yet.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;

use super::{Topology, TopologyError};
use crate::cluster::location::Location;
use crate::cluster::service::Service;

/// The prefix of the address of a planned service.
const PLANNED_PREFIX: &str = "imagined:";

/// What the rules of a cluster give to services that join it.
#[derive(Debug, Clone, Default)]
pub(crate) struct JoiningRules {
    /// The maximum load outside the domains of `max_loads`.
    pub(crate) max_load: Option<NonZeroU32>,
    /// By the name of a domain.
    pub(crate) max_loads: BTreeMap<String, NonZeroU32>,
    /// By the name of a domain, a service with the weight of this domain.
    pub(crate) weights: BTreeMap<String, Service>,
}

impl JoiningRules {
    /// The same rules, in which all maximum loads below `least` rise to it.
    pub(super) fn with_max_loads_raised(mut self, least: NonZeroU32) -> Self {
        for max_load in self.max_load.iter_mut().chain(self.max_loads.values_mut()) {
            *max_load = least.max(*max_load);
        }
        self
    }

    /// The maximum load of a service that joins in a domain, or at a location.
    pub(crate) fn max_load_in(&self, name: &str) -> Option<NonZeroU32> {
        finest(&self.max_loads, name).copied().or(self.max_load)
    }
}

/// The value of the finest domain that contains a domain or a location.
fn finest<'a, T>(by_domain: &'a BTreeMap<String, T>, name: &str) -> Option<&'a T> {
    let enclosing = name.rmatch_indices('.').map(|(dot, _)| &name[..dot]);
    [name].into_iter().chain(enclosing).find_map(|domain| by_domain.get(domain))
}

impl Topology {
    pub(crate) fn with_joining_rules(self, rules: JoiningRules) -> Self {
        let says_more = !rules.max_loads.is_empty()
            || !rules.weights.is_empty()
            || rules.max_load != self.usual_max_load();
        Self { joining: says_more.then(|| Arc::new(rules)), ..self }
    }

    /// Without rules, a service that joins gets the maximum load of most services.
    pub(crate) fn joining_rules(&self) -> JoiningRules {
        match &self.joining {
            Some(rules) => JoiningRules::clone(rules),
            None => JoiningRules { max_load: self.usual_max_load(), ..JoiningRules::default() },
        }
    }

    pub(crate) fn usual_max_load(&self) -> Option<NonZeroU32> {
        self.usual(Service::max_load).flatten()
    }

    /// Adds a planned service at each location, to see a cluster after it has grown. The locations
    /// can be new.
    ///
    /// The address of a planned service is made from its location, since its real address is not
    /// known yet: `imagined:paris.rack1.host9.disk0`. The second one at the same location ends with
    /// `/2`. Planned services are available, and have the [weight](Service::with_weight) and the
    /// [maximum load](Service::with_max_load) that most services have. If a rules file has made the
    /// topology, its values for their domains count instead. Plans treat planned services like all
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
    /// # Ok::<(), meta0::AnyError>(())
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
        let rules = self.joining_rules();
        let mut services = self.services().to_vec();
        for location in locations {
            let count = counts.entry(location.clone()).or_default();
            *count += 1;
            let name = location.to_string();
            let mut service = Service::planned(location, *count);
            if let Some(model) = finest(&rules.weights, &name).or(usual_service) {
                service = service.with_weight_of(model);
            }
            services.push(service.with_max_load(rules.max_load_in(&name)));
        }
        self.with_services(services)
    }
}

impl Service {
    /// The planned service with this number at a location. The first has the number 1.
    pub(crate) fn planned(location: Location, number: usize) -> Self {
        let suffix = if number == 1 { String::new() } else { format!("/{number}") };
        Self::new(format!("{PLANNED_PREFIX}{location}{suffix}"), location)
    }

    /// Whether this is a planned service of [`Topology::imagine`], without a real address.
    #[must_use]
    pub fn is_imagined(&self) -> bool {
        self.address().starts_with(PLANNED_PREFIX)
    }
}

/// The name of a service in a sentence: its address, or the location of a planned service.
#[must_use]
pub fn service_label(address: &str) -> &str {
    address.trim_prefix(PLANNED_PREFIX)
}
