//! The sizes of the services of a topology.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Topology;
use crate::cluster::decimal_weight::DecimalWeight;
use crate::cluster::service::{Service, WeightOrigin, has_unweighed, weigh_by_sizes};
use crate::cluster::size::{Size, Unit};

impl Topology {
    /// The topology in which all weights follow from the sizes, after a service has joined or got a weight.
    pub(crate) fn weighed_by_sizes(mut self) -> Self {
        if has_unweighed(&self.services) {
            weigh_by_sizes(Arc::make_mut(&mut self.services).as_mut_slice());
            // The weights for planned services need the new scale too.
            let models =
                self.joining.iter_mut().flat_map(|rules| Arc::make_mut(rules).weights.values_mut());
            for model in models {
                let is_like =
                    |service: &&Service| service.unscaled_weight() == model.unscaled_weight();
                if let Some(rescaled) = self.services.iter().find(is_like) {
                    model.clone_from(rescaled);
                }
            }
        }
        self
    }

    /// The sizes of the services by address, or else their weights if these differ. Planned services,
    /// and those without a size, are left out.
    #[must_use]
    pub fn sizes(&self) -> BTreeMap<String, Size> {
        let has_plain_weights = !self.services.iter().any(Service::has_size) && self.has_weights();
        let mut sizes = BTreeMap::new();
        for service in self.services().iter().filter(|service| !service.is_imagined()) {
            if has_plain_weights || service.has_size() {
                let size = Size { number: service.unscaled_weight(), unit: service.weight_unit() };
                sizes.insert(service.address().to_owned(), size);
            }
        }
        sizes
    }

    /// The same topology, as if its list had no sizes. A stored plan then counts with its own weights.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{MissingLocation, Topology, read_services};
    ///
    /// let list = r#"[{"address": "a", "location": "h1.d1", "size": "960 GB"},
    ///     {"address": "b", "location": "h2.d1", "size": "1.92 TB"}]"#;
    /// let cluster = Topology::new(read_services(list, MissingLocation::Refuse)?)?;
    /// assert_eq!(cluster.sizes()["a"].to_string(), "0.96 TB");
    /// assert!(cluster.has_weights() && !cluster.without_sizes().has_weights());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn without_sizes(&self) -> Self {
        self.with_each(self.by_location(), |mut service| {
            if service.has_size() || service.lacks_size() {
                service.unset_number(WeightOrigin::Plain);
                service.set_weight_unit(None);
            }
            service
        })
    }

    /// Whether the weights tell the sizes of the disks, even equal ones: they have a unit, or some
    /// weight isn't 1.
    pub(crate) fn has_sizes(&self) -> bool {
        self.services.iter().any(|service| {
            service.weight_unit().is_some() || service.unscaled_weight() != DecimalWeight::ONE
        })
    }

    /// The unit of the [unscaled weights](Service::unscaled_weight), if it is known.
    #[must_use]
    pub fn weight_unit(&self) -> Option<Unit> {
        self.services.iter().find_map(Service::weight_unit)
    }
}
