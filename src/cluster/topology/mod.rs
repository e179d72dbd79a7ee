//! The topology: the services of a cluster, and the domains that they form.

mod disks;
mod domain;
mod edit;
mod error;
mod hosts;
mod limits;
mod names;
mod planned;
mod sizes;
mod sources;
mod states;
mod stored;
#[cfg(feature = "review")]
mod weigh;

use std::cmp::Ordering;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use self::limits::NamedCaps;
use self::names::NameIndex;
use super::bytes::Bytes;
use super::location::{Level, Location};
use super::service::{Service, ServiceIndex};
use crate::util::{Place, distinct_sorted};

pub use domain::Domain;
pub use error::TopologyError;

#[cfg(feature = "review")]
pub(crate) use disks::Disk;
pub(crate) use disks::Disks;
pub(crate) use error::unknown_names;
pub(crate) use names::ip_of;
pub(crate) use planned::JoiningRules;
pub use planned::service_label;

/// The services of a cluster, by address and by location.
///
/// A topology is a value: each edit returns a new one. A clone takes `O(services)`, and shares all
/// strings and domains.
///
/// With serde, a topology is the list of its services. If it has [caps](Topology::with_at_most), values of a
/// rules file for [planned services](Topology::imagine), [gaps](Topology::with_states_of) or the
/// [size of a base](Topology::with_base_size), the first
/// service has them under the key `topology`. Readers of services ignore this key. Equality compares all this.
///
/// # Examples
///
/// ```
/// use meta0::{Level, Service, Topology};
///
/// let topology = Topology::new([
///     Service::new("10.0.0.2:6001", "paris.rack2.host1.disk1".parse()?),
///     Service::new("10.0.0.1:6001", "paris.rack1.host1.disk1".parse()?),
/// ])?;
/// assert_eq!(topology.services()[0].address(), "10.0.0.1:6001");
/// assert_eq!(topology.domains(Level::Site).len(), 1);
/// assert_eq!(topology.domains(Level::Host)[1].name(), "paris.rack2.host1");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone)]
pub struct Topology {
    // Invariants:
    // 1. `services` are ascending by address. No two have the same address or ID, and no ID is the
    //    address of another service.
    // 2. `by_location` has each service once, ascending by location, then by address.
    // 3. The domains of each level divide `by_location` into ranges, in this order.
    /// Shared with all topologies that differ only in their caps.
    services: Arc<Vec<Service>>,
    /// Shared with all topologies that differ only in the state of services, as after a drain.
    places: Arc<Places>,
    caps: Arc<NamedCaps>,
    /// `None` unless a rules file has made the topology.
    joining: Option<Arc<JoiningRules>>,
    gaps: states::Gaps,
    base_size: Option<Bytes>,
}

/// The order of the services by location, and their domains.
#[derive(Debug)]
struct Places {
    by_location: Vec<ServiceIndex>,
    /// The place of each service in `by_location`.
    place_of: Vec<Place>,
    /// The services that have an ID, ascending by it.
    by_id: Vec<ServiceIndex>,
    /// The domains of each level.
    domains: [Vec<Domain>; 4],
    /// For each level and service, the index of its domain in `domains`.
    domain_of: [Vec<u16>; 4],
    names: NameIndex,
}

impl Places {
    fn new(services: &[Service]) -> Self {
        let mut by_location: Vec<_> = (0..services.len()).map(ServiceIndex::new).collect();
        // The order of indices is that of addresses.
        by_location.sort_by_key(|index| (services[index.index()].location(), *index));

        let mut by_id = by_location.clone();
        by_id.retain(|index| services[index.index()].id().is_some());
        by_id.sort_by_key(|index| services[index.index()].id());

        let mut place_of = vec![Place::NONE; services.len()];
        for (place, service) in Place::all(services.len()).zip(&by_location) {
            place_of[service.index()] = place;
        }

        let mut places = Self {
            by_location,
            place_of,
            by_id,
            domains: [const { Vec::new() }; 4],
            domain_of: [const { Vec::new() }; 4],
            names: NameIndex::new(),
        };
        for level in Level::ALL {
            places.fill_domains(services, level);
        }
        places
    }

    /// Fills `domains` and `domain_of` for one level.
    fn fill_domains(&mut self, services: &[Service], level: Level) {
        let location = |index: &ServiceIndex| services[index.index()].location();
        let share_domain = |service: &ServiceIndex, next: &ServiceIndex| {
            location(service).shares(location(next), level)
        };

        let mut domain_of = vec![0; services.len()];
        let mut domains = Vec::new();
        let mut start = 0;
        // Locations are ordered by their coarsest token first, so the members of a domain are
        // neighbors.
        for members in self.by_location.chunk_by(share_domain) {
            let domain =
                u16::try_from(domains.len()).expect("each domain has a service of its own");
            for member in members {
                domain_of[member.index()] = domain;
            }
            let end = start + members.len();
            domains.push(Domain::new(level, location(&members[0]), start..end));
            start = end;
        }

        self.domains[level.index()] = domains;
        self.domain_of[level.index()] = domain_of;
    }
}

impl Topology {
    /// Creates a topology from services in any order. There can be none. Their [sizes](Service::with_size)
    /// become weights.
    ///
    /// Takes `O(services * log(services))`.
    ///
    /// # Errors
    ///
    /// [`TopologyError`] if an address is empty, if two services have the same address or ID, or if
    /// there are more than [`ServiceIndex::LIMIT`] services.
    ///
    /// # Examples
    ///
    /// The locations of the services give the domains:
    ///
    /// ```
    /// use meta0::{Level, Service, Topology};
    ///
    /// let cluster = Topology::new([
    ///     Service::new("10.0.0.1:6110", "paris.rack1.host1.disk1".parse()?),
    ///     Service::new("10.0.0.1:6111", "paris.rack1.host1.disk2".parse()?),
    ///     Service::new("10.0.0.2:6110", "paris.rack1.host2.disk1".parse()?),
    /// ])?;
    /// assert_eq!(cluster.domains(Level::Host).len(), 2);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn new(services: impl IntoIterator<Item = Service>) -> Result<Self, TopologyError> {
        Ok(Self::from_vec(services.into_iter().collect())?.weighed_by_sizes())
    }

    // Not generic, so it is compiled once.
    fn from_vec(mut services: Vec<Service>) -> Result<Self, TopologyError> {
        if services.len() > ServiceIndex::LIMIT {
            return Err(TopologyError::TooManyServices { count: services.len() });
        }
        // IDs and locations only order services with the same address, which are rejected. So the
        // error doesn't depend on the order of the input.
        services.sort_by(|a, b| {
            (a.address(), a.id(), a.location()).cmp(&(b.address(), b.id(), b.location()))
        });
        check_names(&services)?;
        Ok(Self::from_distinct(services))
    }

    /// Creates a topology from services with distinct names, ascending by address.
    fn from_distinct(services: Vec<Service>) -> Self {
        let places = Places::new(&services);
        Self {
            services: Arc::new(services),
            places: Arc::new(places),
            caps: Arc::default(),
            joining: None,
            gaps: states::Gaps::default(),
            base_size: None,
        }
    }

    /// All services, ascending by address. A [`ServiceIndex`] is an index into this slice.
    ///
    /// # Examples
    ///
    /// The order is that of the addresses, and not that of the input:
    ///
    /// ```
    /// use meta0::{Service, Topology};
    ///
    /// let cluster = Topology::new([
    ///     Service::new("b", "host1.disk".parse()?),
    ///     Service::new("a", "host2.disk".parse()?),
    /// ])?;
    /// let addresses: Vec<_> = cluster.services().iter().map(Service::address).collect();
    /// assert_eq!(addresses, ["a", "b"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn services(&self) -> &[Service] {
        &self.services
    }

    /// The service with this index. `O(1)`.
    ///
    /// `None` if the index belongs to another topology and is out of range here.
    #[must_use]
    pub fn service(&self, index: ServiceIndex) -> Option<&Service> {
        self.services.get(index.index())
    }

    /// The service with this index, which belongs to this topology.
    #[inline]
    pub(crate) fn at(&self, index: ServiceIndex) -> &Service {
        self.service(index).expect("a service of this topology")
    }

    /// All services, ascending by location, then by address. A shorter location comes first.
    #[must_use]
    pub fn by_location(&self) -> &[ServiceIndex] {
        &self.places.by_location
    }

    /// All services in the order of [`Topology::by_location`], which is that of their places.
    pub(crate) fn by_place(&self) -> impl ExactSizeIterator<Item = &Service> + Clone {
        self.places.by_location.iter().map(|&service| self.at(service))
    }

    /// The place of a service of this topology.
    #[inline]
    pub(crate) fn place(&self, service: ServiceIndex) -> Place {
        self.places.place_of[service.index()]
    }

    /// The service at a place. `None` for [`Place::NONE`].
    #[inline]
    pub(crate) fn index_at(&self, place: Place) -> Option<ServiceIndex> {
        self.places.by_location.get(place.index()).copied()
    }

    /// The domains of a level, ascending by location. Each has at least one service, available or
    /// not.
    ///
    /// # Examples
    ///
    /// The name of a domain is the start of its locations:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let racks: Vec<_> = cluster.domains(Level::Rack).iter().map(Domain::name).collect();
    /// assert_eq!(racks, ["rack1", "rack2", "rack3"]);
    /// assert_eq!(cluster.domains(Level::Host)[2].name(), "rack2.host3");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn domains(&self, level: Level) -> &[Domain] {
        &self.places.domains[level.index()]
    }

    /// The coarsest level that has several domains, or else [`Level::Site`]. Plans prefer copies
    /// within these domains, since the links between them are the slowest.
    #[must_use]
    pub fn traffic_level(&self) -> Level {
        let mut levels = [Level::Site, Level::Rack, Level::Host].into_iter();
        levels.find(|&level| self.domains(level).len() > 1).unwrap_or(Level::Site)
    }

    /// The domain of a service, as an index into [`Topology::domains`]. `O(1)`.
    ///
    /// `None` if the service belongs to another topology and is out of range here.
    #[must_use]
    pub fn domain_of(&self, level: Level, service: ServiceIndex) -> Option<usize> {
        self.places.domain_of[level.index()].get(service.index()).map(|&domain| usize::from(domain))
    }

    /// The domain of a service of this topology, as an index into [`Topology::domains`].
    #[inline]
    pub(crate) fn domain_at(&self, level: Level, service: ServiceIndex) -> usize {
        self.domain_of(level, service).expect("a service of this topology has a domain")
    }

    /// For each place, the indices of its four domains in 16 bits each, with the site in the highest.
    pub(crate) fn packed_domains(&self) -> Vec<u64> {
        let pack = |&service| {
            let domains = Level::ALL.map(|level| self.domain_at(level, service) as u64);
            domains.into_iter().fold(0, |packed, domain| packed << u16::BITS | domain)
        };
        self.by_location().iter().map(pack).collect()
    }

    /// The parts of a domain, which are its domains of the next finer level, as a range of
    /// [`Topology::domains`]. Empty for a volume.
    pub(crate) fn parts(&self, domain: &Domain) -> Range<usize> {
        let Some(finer) = domain.level().finer() else { return 0..0 };
        let members = self.members(domain);
        let Some(&first) = members.first() else { return 0..0 };
        let last = members[members.len() - 1];
        self.domain_at(finer, first)..self.domain_at(finer, last) + 1
    }

    /// The services of a domain, ascending by location, then by address.
    ///
    /// # Examples
    ///
    /// The second rack has the services `s3` and `s4`:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let members = cluster.members(&cluster.domains(Level::Rack)[1]);
    /// let services = members.iter().filter_map(|&index| cluster.service(index));
    /// assert_eq!(services.map(Service::address).collect::<Vec<_>>(), ["s3", "s4"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn members(&self, domain: &Domain) -> &[ServiceIndex] {
        self.places.by_location.get(domain.members()).unwrap_or(&[])
    }

    /// Finds a service by its address, or else by its service ID. `O(log(services))`.
    ///
    /// # Examples
    ///
    /// An address leads to its service. A location is no name of a service:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// let service = cluster.find("s3").and_then(|index| cluster.service(index)).unwrap();
    /// assert_eq!(service.location().to_string(), "rack2.host3.disk");
    /// assert_eq!(cluster.find("rack2"), None);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn find(&self, name: &str) -> Option<ServiceIndex> {
        let by_address = self.services.binary_search_by(|service| service.address().cmp(name));
        match by_address {
            Ok(index) => Some(ServiceIndex::new(index)),
            Err(_) => self.find_id(name),
        }
    }

    fn find_id(&self, id: &str) -> Option<ServiceIndex> {
        let id_of = |index: &ServiceIndex| {
            self.services[index.index()].id().expect("by_id has those with an id")
        };
        let position = self.places.by_id.binary_search_by(|index| id_of(index).cmp(id)).ok()?;
        Some(self.places.by_id[position])
    }

    /// For each name, the place of the service with this address, or else with this service ID.
    /// [`Place::NONE`] if there is none. The names must be ascending.
    pub(crate) fn locate(&self, names: &[Box<str>]) -> Vec<Place> {
        // Names and addresses both ascend, so each search goes on where the last one ended.
        let mut next = 0;
        let mut find = |name: &str| loop {
            match self.services.get(next).map(|service| service.address().cmp(name)) {
                Some(Ordering::Less) => next += 1,
                Some(Ordering::Equal) => return Some(ServiceIndex::new(next)),
                Some(Ordering::Greater) | None => return self.find_id(name),
            }
        };
        let services = names.iter().map(|name| find(name));
        services.map(|found| found.map_or(Place::NONE, |service| self.place(service))).collect()
    }

    /// For each place, whether it has a service that is up.
    pub(crate) fn are_up(&self, places: &[Place]) -> Vec<bool> {
        let is_up =
            |&place: &Place| self.index_at(place).is_some_and(|service| self.at(service).is_up());
        places.iter().map(is_up).collect()
    }

    /// The services whose location starts with these tokens, such as `paris.rack1`.
    ///
    /// They are ascending by location, then by address. Takes `O(log(services))`, and a copy of the
    /// result.
    #[must_use]
    pub fn in_location(&self, tokens: &str) -> Vec<ServiceIndex> {
        let wanted: Vec<_> = tokens.split('.').take(Level::ALL.len() + 1).collect();
        let mut found = Vec::new();
        // Shorter locations come first, and those of the same length are ascending by token. So the
        // matches of each length are one range.
        let shortest = self.by_place().next().map_or(0, |first| first.location().tokens().count());
        for length in wanted.len().max(shortest)..=Level::ALL.len() {
            let order = |service: &ServiceIndex| {
                compare_to_range(self.services[service.index()].location(), length, &wanted)
            };
            let start = self.by_location().partition_point(|service| order(service).is_lt());
            let from_start = &self.by_location()[start..];
            let count = from_start.partition_point(|service| order(service).is_eq());
            found.extend_from_slice(&from_start[..count]);
        }
        found
    }

    /// The services that a name stands for.
    ///
    /// This is the service with this address or service ID, or else all services whose location
    /// starts with this name. There can be none: [`Topology::select_all`] returns an error instead.
    ///
    /// Operations that plan also look up names in the mapping, and reject names with two meanings.
    /// [`Plan::drained`] and [`Plan::held`] show the services that they found.
    ///
    /// [`Plan::drained`]: crate::Plan::drained
    /// [`Plan::held`]: crate::Plan::held
    ///
    /// # Examples
    ///
    /// A location needs its whole start. [`Naming`](crate::input::Naming) also finds it by its end:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// assert_eq!(cluster.select("s1").len(), 1);
    /// assert_eq!(cluster.select("rack1").len(), 2);
    /// assert_eq!(cluster.select("rack1.host1").len(), 1);
    /// assert_eq!(cluster.select("host1").len(), 0);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn select(&self, name: &str) -> Vec<ServiceIndex> {
        match self.find(name) {
            Some(service) => vec![service],
            None => self.in_location(name),
        }
    }

    /// The services that some names stand for, ascending by address, each once.
    ///
    /// [`Topology::select`] describes the names.
    ///
    /// # Errors
    ///
    /// [`TopologyError::NotFound`] with all names that stand for no service.
    ///
    /// # Examples
    ///
    /// A service counts once, even if two names stand for it:
    ///
    /// ```
    #[doc = crate::util::example!(racks)]
    ///
    /// assert_eq!(cluster.select_all(["rack1", "s2", "s3"])?.len(), 3);
    /// assert!(cluster.select_all(["rack1", "rack7"]).is_err());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn select_all(
        &self,
        names: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<Vec<ServiceIndex>, TopologyError> {
        let mut found = Vec::new();
        let mut unknown = Vec::new();
        for name in names {
            let services = self.select(name.as_ref());
            if services.is_empty() {
                unknown.push(name.as_ref().to_owned());
            }
            found.extend(services);
        }
        if !unknown.is_empty() {
            return Err(TopologyError::NotFound { names: unknown });
        }
        Ok(distinct_sorted(found))
    }

    /// The [put-locked](Service::is_put_locked) services, ascending by address.
    pub fn put_locked(&self) -> impl Iterator<Item = ServiceIndex> + '_ {
        self.numbered().filter(|(_, service)| service.is_put_locked()).map(|(index, _)| index)
    }

    /// The number of available services: those that are up and have a score above 0. `O(services)`.
    ///
    /// # Examples
    ///
    /// Of four services, one is down, and another has the score 0:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// assert_eq!(cluster.with_up("s1", false)?.with_score("s2", 0)?.available(), 2);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn available(&self) -> usize {
        self.services.iter().filter(|service| service.is_available()).count()
    }
}

/// Whether a location is before, among or after the locations that have `length` tokens and start
/// with the tokens `wanted`.
fn compare_to_range(location: &Location, length: usize, wanted: &[&str]) -> Ordering {
    let by_length = location.tokens().count().cmp(&length);
    let first_tokens = location.tokens().take(wanted.len());
    by_length.then_with(|| first_tokens.cmp(wanted.iter().copied()))
}

/// Rejects services without an address, and names that stand for two services.
///
/// Addresses and IDs are compared as one set. A mapping can name a service by either, so an ID that
/// is the address of another service would stand for both.
fn check_names(services: &[Service]) -> Result<(), TopologyError> {
    let mut owner: HashMap<&str, usize> = HashMap::with_capacity(services.len());
    for (index, service) in services.iter().enumerate() {
        if service.address().is_empty() {
            return Err(TopologyError::EmptyAddress { location: service.location().to_string() });
        }
        if owner.insert(service.address(), index).is_some() {
            return Err(TopologyError::RepeatedAddress { address: service.address().to_owned() });
        }
    }

    for (index, service) in services.iter().enumerate() {
        let Some(id) = service.id() else { continue };
        // The ID of a service may be its own address.
        if let Some(other) = owner.insert(id, index)
            && other != index
        {
            let first = services[other.min(index)].address();
            let second = services[other.max(index)].address();
            let addresses = [first.to_owned(), second.to_owned()];
            return Err(TopologyError::RepeatedId { id: id.to_owned(), addresses });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_is_found_whatever_the_length_of_those_in_it() {
        let locations =
            ["a", "ab", "b", "a.a", "a.ab", "ab.a", "b.a.a", "a.a.a", "a.a.a.a", "a.b.a.a"];
        let services = locations
            .iter()
            .enumerate()
            .map(|(index, text)| Service::new(index.to_string(), text.parse().unwrap()));
        let topology = Topology::new(services).unwrap();
        for wanted in ["a", "a.a", "a.a.a", "ab", "b", "c", "a.", "", ".", "a.a.a.a.a"] {
            let is_in = |service: &&ServiceIndex| {
                let location = topology.services()[service.index()].location().to_string();
                location == *wanted || location.starts_with(&format!("{wanted}."))
            };
            let scanned: Vec<_> = topology.by_location().iter().filter(is_in).copied().collect();
            assert_eq!(topology.in_location(wanted), scanned, "{wanted:?}");
        }
    }

    #[test]
    fn names_that_stand_for_nothing_are_an_error() {
        let service =
            |n: u8| Service::new(format!("s{n}"), format!("h{}.d{n}", n / 2).parse().unwrap());
        let topology = Topology::new((0..6).map(service)).unwrap();
        let indices = |names: &[&str]| {
            let found = topology.select_all(names)?;
            Ok(found.into_iter().map(ServiceIndex::index).collect::<Vec<_>>())
        };
        assert_eq!(indices(&["h2", "s1", "h0", "s4"]), Ok(vec![0, 1, 4, 5]));
        assert_eq!(indices(&[]), Ok(vec![]));
        let names = vec!["h9".to_owned(), String::new()];
        let error = TopologyError::NotFound { names };
        assert!(error.to_string().starts_with("no service or location is named \"h9\" or \"\": "));
        assert_eq!(indices(&["h9", "h0", ""]), Err(error.clone()));
        assert_eq!(topology.drained_named(["h9", ""]), Err(error.clone()));
        assert_eq!(topology.with_down_named(["h9", ""]), Err(error.clone()));
        assert_eq!(topology.without_named(["h9", ""]), Err(error));
    }
}
