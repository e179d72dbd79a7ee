//! The weights of services: how much each holds in proportion to others.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use super::{Topology, TopologyError};

impl Topology {
    /// Whether services differ in [weight](crate::Service::with_weight). If not, weights have no
    /// effect. `O(services)`.
    #[must_use]
    pub fn has_weights(&self) -> bool {
        self.services.windows(2).any(|pair| pair[0].weight() != pair[1].weight())
    }

    /// The [weight](crate::Service::with_weight) that most services have.
    ///
    /// If several weights are equally frequent, this is the largest of them. Without services, it
    /// is 1. Services that [`Topology::imagine`] adds have this weight.
    #[must_use]
    pub fn usual_weight(&self) -> NonZeroU16 {
        let mut counts = BTreeMap::<_, usize>::new();
        for service in &self.services {
            *counts.entry(service.weight()).or_default() += 1;
        }
        let most = counts.into_iter().max_by_key(|(_, count)| *count);
        most.map_or(NonZeroU16::MIN, |(weight, _)| weight)
    }

    /// The same topology with another [weight](crate::Service::with_weight) for some services,
    /// given by address, ID or location.
    ///
    /// Takes `O(services)`, since the domains are shared.
    ///
    /// # Errors
    ///
    /// [`TopologyError::NotFound`] with all names that stand for no service.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, Level, Rules, Service, Shares, Topology};
    ///
    /// let service = |n: u8| Service::new(format!("s{n}"), format!("h{n}.d0").parse().unwrap());
    /// let topology = Topology::new((0..3).map(service))?.with_weight_named(["h0"], "2".parse()?)?;
    /// assert!(topology.services().iter().map(|it| it.weight().get()).eq([2, 1, 1]));
    /// let shares = Shares::new(&topology, Digits::try_from(2)?, Rules::new(1)?.level(Level::Site))?;
    /// assert!(shares.services().iter().map(|share| share.floor()).eq([128, 64, 64]));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn with_weight_named(
        &self,
        names: impl IntoIterator<Item: AsRef<str>>,
        weight: NonZeroU16,
    ) -> Result<Self, TopologyError> {
        Ok(self.with_each(&self.select_all(names)?, |service| service.with_weight(weight)))
    }

    /// The same topology with another [weight](crate::Service::with_weight) for one service, given
    /// by address or ID.
    ///
    /// [`Topology::with_weight_named`] has an example. Takes `O(services)`, since the domains are
    /// shared.
    ///
    /// # Errors
    ///
    /// [`TopologyError::UnknownService`] if no service has this name.
    pub fn with_weight(&self, name: &str, weight: NonZeroU16) -> Result<Self, TopologyError> {
        self.edited(name, |service| service.with_weight(weight))
    }
}
