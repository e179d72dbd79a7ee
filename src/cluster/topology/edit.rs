//! Edits of a topology, and the weights of its services. Each edit returns a new topology.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::sync::Arc;

use super::{Topology, TopologyError};
use crate::cluster::location::{Level, Location};
use crate::cluster::service::{Service, ServiceIndex};

impl Topology {
    /// The same topology with some services drained.
    ///
    /// Their score becomes 0, so no plan gives them replicas. Services that are up stay up, so
    /// bases can be copied from them.
    ///
    /// # Examples
    ///
    /// The two services of a drained rack are unavailable, but still up:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let drained = cluster.drained(&cluster.select("rack1"));
    /// assert_eq!(drained.available(), 4);
    /// assert!(drained.services().iter().all(Service::is_up));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "evacuate")]
    #[must_use]
    pub fn drained(&self, services: &[ServiceIndex]) -> Self {
        self.with_each(services, Service::drained)
    }

    /// The same topology with some services down.
    ///
    /// They get no replicas, and nothing can be copied from them.
    #[must_use]
    pub fn with_down(&self, services: &[ServiceIndex]) -> Self {
        self.with_each(services, |service| service.with_up(false))
    }

    /// Like [`Topology::drained`], for services given by address, ID or location.
    ///
    /// # Errors
    ///
    /// [`TopologyError::NotFound`] with all names that stand for no service.
    pub fn drained_named(
        &self,
        names: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<Self, TopologyError> {
        Ok(self.drained(&self.select_all(names)?))
    }

    /// Like [`Topology::with_down`], for services given by address, ID or location.
    ///
    /// # Errors
    ///
    /// [`TopologyError::NotFound`] with all names that stand for no service.
    ///
    /// # Examples
    ///
    /// The services of a rack fail:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let cluster = cluster.with_down_named(["rack2"])?;
    /// let down = cluster.services().iter().filter(|service| !service.is_up());
    /// assert_eq!(down.map(Service::address).collect::<Vec<_>>(), ["s3", "s4"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_down_named(
        &self,
        names: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<Self, TopologyError> {
        Ok(self.with_down(&self.select_all(names)?))
    }

    /// Like [`Topology::without`], for services given by address, ID or location.
    ///
    /// # Errors
    ///
    /// [`TopologyError::NotFound`] with all names that stand for no service.
    ///
    /// # Examples
    ///
    /// A rack and a service leave the list:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let cluster = cluster.without_named(["rack1", "s6"])?;
    /// let addresses: Vec<_> = cluster.services().iter().map(Service::address).collect();
    /// assert_eq!(addresses, ["s3", "s4", "s5"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn without_named(
        &self,
        names: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<Self, TopologyError> {
        Ok(self.without(&self.select_all(names)?))
    }

    /// The topology with some services edited. `edit` must keep their names and locations, since
    /// the order of the services and their domains are not computed again.
    pub(crate) fn with_each(
        &self,
        services: &[ServiceIndex],
        edit: impl Fn(Service) -> Service,
    ) -> Self {
        let mut edited = self.clone();
        // `make_mut` would copy all services.
        if services.is_empty() {
            return edited;
        }

        let all_services = Arc::make_mut(&mut edited.services);
        for index in services {
            if let Some(service) = all_services.get_mut(index.index()) {
                *service = edit(service.clone());
            }
        }
        edited
    }

    /// The topology with edited services. `edit` must keep their order, names and locations.
    pub(crate) fn with_edited(mut self, edit: impl FnOnce(&mut [Service])) -> Self {
        edit(Arc::make_mut(&mut self.services).as_mut_slice());
        self
    }

    /// The same topology with one more service.
    ///
    /// Takes `O(services * log(services))`, since the domains are computed again.
    ///
    /// # Errors
    ///
    /// The errors of [`Topology::new`], for example if another service has the same address or ID.
    ///
    /// # Examples
    ///
    /// A fifth host joins. The first topology stays as it is:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let larger = cluster.with(host(5))?;
    /// assert_eq!((cluster.available(), larger.available()), (4, 5));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with(&self, service: Service) -> Result<Self, TopologyError> {
        Ok(self.with_services(self.services.iter().cloned().chain([service]))?.weighed_by_sizes())
    }

    /// A topology of other services, with the same rules for domains.
    pub(crate) fn with_services(
        &self,
        services: impl IntoIterator<Item = Service>,
    ) -> Result<Self, TopologyError> {
        Ok(Self::from_vec(services.into_iter().collect())?.with_rules_of(self))
    }

    fn with_rules_of(self, other: &Self) -> Self {
        let Self { joining, gaps, base_size, .. } = other.clone();
        Self { joining, gaps, base_size, ..self }.with_named_caps(other.named_caps().clone())
    }

    /// The same topology without some services, as if they had never been listed.
    ///
    /// To keep services in the list, [drain](Topology::drained) them instead.
    ///
    /// Takes `O(services * log(services))`.
    #[must_use]
    pub fn without(&self, services: &[ServiceIndex]) -> Self {
        let mut is_gone = vec![false; self.services.len()];
        for index in services {
            // An index of another topology can be out of range.
            if let Some(flag) = is_gone.get_mut(index.index()) {
                *flag = true;
            }
        }

        let kept = self.services.iter().zip(is_gone).filter(|(_, is_gone)| !is_gone);
        let kept_services = kept.map(|(service, _)| service.clone()).collect();
        Self::from_distinct(kept_services).with_rules_of(self)
    }

    /// The same topology with another score for one service, given by address or ID.
    ///
    /// # Errors
    ///
    /// [`TopologyError::UnknownService`] if no service has this name.
    ///
    /// # Examples
    ///
    /// A rebalance moves the 12 replicas off a service with the score 0:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let cluster = cluster.with_score("s4", 0)?;
    /// assert_eq!(mapping.rebalance(&cluster, &RebalanceOptions::new(rules))?.moves(), 12);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_score(&self, name: &str, score: i64) -> Result<Self, TopologyError> {
        self.edited(name, |service| service.with_score(score))
    }

    /// The same topology with one service up or down, given by address or ID.
    ///
    /// # Errors
    ///
    /// [`TopologyError::UnknownService`] if no service has this name.
    pub fn with_up(&self, name: &str, up: bool) -> Result<Self, TopologyError> {
        self.edited(name, |service| service.with_up(up))
    }

    /// The same topology with one service put-locked or not, given by address or ID.
    ///
    /// A [put-locked](Service::is_put_locked) service keeps its replicas and gets no new ones.
    ///
    /// # Errors
    ///
    /// [`TopologyError::UnknownService`] if no service has this name.
    ///
    /// # Examples
    ///
    /// A new host would get 9 replicas, unless it is put-locked:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let open = cluster.with(host(5))?;
    /// let locked = open.with_put_locked("s5", true)?;
    /// assert_eq!(mapping.rebalance(&open, &RebalanceOptions::new(rules))?.moves(), 9);
    /// assert_eq!(mapping.rebalance(&locked, &RebalanceOptions::new(rules))?.moves(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_put_locked(&self, name: &str, put_locked: bool) -> Result<Self, TopologyError> {
        self.edited(name, |service| service.with_put_locked(put_locked))
    }

    /// Like [`Topology::with_each`], for one service that is given by address or ID.
    fn edited(&self, name: &str, edit: impl Fn(Service) -> Service) -> Result<Self, TopologyError> {
        let unknown = || TopologyError::UnknownService { name: name.to_owned() };
        let index = self.find(name).ok_or_else(unknown)?;
        Ok(self.with_each(&[index], edit))
    }

    /// Whether services differ in [weight](crate::Service::with_weight). If not, weights have no
    /// effect. `O(services)`.
    #[must_use]
    pub fn has_weights(&self) -> bool {
        self.services.array_windows().any(|[a, b]| a.weight() != b.weight())
    }

    /// Whether the racks say nothing more than the sites: each site is one rack, and at least one of
    /// them is [`Location::ONLY_RACK`]. Reports then name no rack. `O(services)`.
    #[must_use]
    pub fn has_sites_without_racks(&self) -> bool {
        let is_filler =
            |service: &Service| service.location().token(Level::Rack) == Some(Location::ONLY_RACK);
        self.domains(Level::Rack).len() == self.domains(Level::Site).len()
            && self.services.iter().any(is_filler)
    }

    /// The [weight](crate::Service::with_weight) that most services have.
    ///
    /// If several weights are equally frequent, this is the largest of them. Without services, it
    /// is 1. Services that [`Topology::imagine`] adds have this weight.
    #[must_use]
    pub(crate) fn usual_weight(&self) -> NonZeroU16 {
        self.usual(Service::weight).unwrap_or(NonZeroU16::MIN)
    }

    /// The first service with the [usual weight](Self::usual_weight).
    pub(crate) fn usual_service(&self) -> Option<&Service> {
        let weight = self.usual_weight();
        self.services.iter().find(|service| service.weight() == weight)
    }

    /// The value that most services have; the largest of equally frequent ones.
    pub(crate) fn usual<T: Ord>(&self, value: impl Fn(&Service) -> T) -> Option<T> {
        let mut counts = BTreeMap::<_, usize>::new();
        for service in self.services() {
            *counts.entry(value(service)).or_default() += 1;
        }
        // The values ascend, and `max_by_key` takes the last of equal counts.
        let (usual_value, _) = counts.into_iter().max_by_key(|(_, count)| *count)?;
        Some(usual_value)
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
    /// use meta0::reports::Shares;
    /// use meta0::{Digits, Level, Rules, Service, Topology};
    ///
    /// let service = |n: u8| Service::new(format!("s{n}"), format!("h{n}.d0").parse().unwrap());
    /// let topology = Topology::new((0..3).map(service))?.with_weight_named(["h0"], 2.try_into().unwrap())?;
    /// assert!(topology.services().iter().map(|service| service.weight().get()).eq([2, 1, 1]));
    /// let shares = Shares::new(&topology, Digits::try_from(2)?, Rules::new(1)?.level(Level::Site))?;
    /// assert!(shares.services().iter().map(|share| share.floor()).eq([128, 64, 64]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn with_weight_named(
        &self,
        names: impl IntoIterator<Item: AsRef<str>>,
        weight: NonZeroU16,
    ) -> Result<Self, TopologyError> {
        let services = self.select_all(names)?;
        Ok(self.with_each(&services, |service| service.with_weight(weight)).weighed_by_sizes())
    }

    /// The same topology with another [weight](crate::Service::with_weight) for one service, given
    /// by address or ID.
    ///
    /// Takes `O(services)`, since the domains are shared.
    ///
    /// # Errors
    ///
    /// [`TopologyError::UnknownService`] if no service has this name.
    pub fn with_weight(&self, name: &str, weight: NonZeroU16) -> Result<Self, TopologyError> {
        Ok(self.edited(name, |service| service.with_weight(weight))?.weighed_by_sizes())
    }
}
