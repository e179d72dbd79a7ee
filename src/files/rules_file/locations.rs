//! The key `location` of a rules file. The list of a namespace often has only hosts and disks, so the file
//! keeps the racks and sites of another list.

use std::collections::BTreeMap;

use super::RulesFile;
use crate::cluster::{Location, Service, Topology, scale_weights};
use crate::mapping::Naming;

impl RulesFile {
    /// Replaces the stored locations by those of a cluster, if it has any. A service whose location only
    /// repeats its address keeps the stored one. So does a drained or held one that the cluster lacks,
    /// since its name may need this location until the service has left.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::files::RulesFile;
    /// use meta0::{Service, Topology};
    ///
    /// let at = |location: &str| Topology::new([Service::new("a:1", location.parse().unwrap())]);
    /// let mut rules = RulesFile::default();
    /// rules.store_locations(&at("paris.r1.h1.d1")?);
    /// assert_eq!(rules.located(&at("h1.d1")?), at("paris.r1.h1.d1")?);
    /// assert_eq!(rules.located(&at("rome.r1.h1.d1")?), at("rome.r1.h1.d1")?);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn store_locations(&mut self, cluster: &Topology) {
        let real = cluster.services().iter().filter(|service| !service.is_imagined());
        let (bare, located): (Vec<_>, Vec<_>) =
            real.partition(|service| service.is_implied(service.location()));
        if located.is_empty() {
            return;
        }
        let entry = |service: &Service, location: &Location| {
            (service.address().to_owned(), location.clone())
        };
        let mut locations = BTreeMap::new();

        let old = self.location.iter().map(|(name, location)| Service::new(name, location.clone()));
        if let Ok(old) = &Topology::new(old) {
            let naming = Naming { cluster: old, mapping: None };
            let names = self.drained.iter().chain(&self.held).flat_map(|name| naming.expand(name));
            let closed = names.flat_map(|name| naming.services_named(&name).unwrap_or_default());
            locations.extend(
                closed.map(|index| old.at(index)).map(|service| entry(service, service.location())),
            );
        }
        locations.extend(
            bare.iter()
                .filter_map(|service| Some(entry(service, stored(&self.location, service)?))),
        );
        locations.extend(located.iter().map(|service| entry(service, service.location())));
        self.location = locations;
    }

    /// The cluster with the stored locations in place of those that lack levels. Bare names are hosts, if the
    /// file says so. [`RulesFile::setup`] does this too.
    ///
    /// If the two sources have a level, and group the services differently, a review of this cluster warns.
    #[expect(clippy::missing_panics_doc, reason = "the names stay")]
    #[must_use]
    pub fn located(&self, cluster: &Topology) -> Topology {
        let on_hosts = self.location_from_address.filter(|&is_set| is_set);
        let cluster =
            on_hosts.and_then(|_| cluster.with_host_locations()).unwrap_or_else(|| cluster.clone());
        if self.location.is_empty() {
            return cluster;
        }
        let cluster = cluster.compared_with(|service| stored(&self.location, service), true);
        let longer = |service: &Service| {
            let listed = service.location();
            let is_longer = |stored: &&Location| {
                stored.tokens().count() > listed.tokens().count()
                    || (*stored != listed && service.is_implied(listed))
            };
            stored(&self.location, service).filter(is_longer).cloned()
        };
        if cluster.services().iter().all(|service| longer(service).is_none()) {
            return cluster;
        }

        let mut services = cluster.services().to_vec();
        for service in &mut services {
            if let Some(location) = longer(service) {
                *service = service.clone().with_location(location);
            }
        }
        // Other services can share a volume now.
        if services.iter().any(Service::has_size) {
            scale_weights(&mut services);
        }
        cluster.with_services(services).expect("the names are those of a topology")
    }

    /// Whether a service of a [located](Self::located) cluster has fewer levels than all stored locations.
    pub(crate) fn lacks_location(&self) -> impl Fn(&Service) -> bool + use<> {
        let levels = self.location.values().map(|location| location.tokens().count()).min();
        move |service| Some(service.location().tokens().count()) < levels && !service.is_imagined()
    }
}

/// The value for the address of a service, or else for its ID.
pub(super) fn stored<'a, T>(values: &'a BTreeMap<String, T>, service: &Service) -> Option<&'a T> {
    values.get(service.address()).or_else(|| values.get(service.id()?))
}
