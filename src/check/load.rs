//! The loads of services and domains, with their bands.

use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};
use std::sync::Arc;

use serde::{Serialize, Serializer};

use crate::cluster::{
    DecimalWeight, Disks, Domain, Level, Location, Service, ServiceIndex, Topology,
};
use crate::placement::Band;
use crate::util::{Shown, padded, serialize_object};

/// The load of a service and its band, in bases.
///
/// This has everything that a table shows of a service. Prints as `10.0.0.1:6001: 12, expected
/// 10..11`. The index of the service and its unscaled weight are left out.
///
/// Serializes as an object with `addr`, `location`, `score`, `up`, `load`, `floor` and `ceil`. It
/// also has `weight` if services differ in [weight](Service::with_weight), `max_load` if the
/// service has one, and `percent_full` if that is known. Without a band, `floor` and `ceil` are null. For a service that only the
/// mapping names, `location` is null, `score` is 0, and `up` is false. A
/// [drained](crate::Topology::drained) service has the `score` that it had before, and
/// `"drained": true`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ServiceLoad {
    /// The address of the service, or its name in the mapping if the topology lacks it.
    #[serde(rename = "addr")]
    pub(super) name: Arc<str>,
    /// The location of the service. `None` if the topology lacks it.
    pub location: Option<Location>,
    score: i64,
    /// Whether the service is [drained](crate::Topology::drained), and had a score above 0.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub drained: bool,
    /// Whether the service is up. False if the topology lacks it.
    pub up: bool,
    /// The [weight](Service::with_weight) of the service.
    ///
    /// `None` if the topology lacks it, or if all services have the same weight, which then has no
    /// effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weight: Option<NonZeroU16>,
    #[serde(skip)]
    unscaled_weight: Option<DecimalWeight>,
    /// The [maximum load](Service::with_max_load) of the service, or the
    /// [limit of its disk](crate::Topology::with_base_size) if that counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_load: Option<NonZeroU32>,
    /// How full its disk is at this load, in per cent, rounded up. It takes a [statistic](Service::with_free_space),
    /// and after a plan also the [size of a base](crate::Topology::with_base_size).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub percent_full: Option<u32>,
    /// The service in the topology of the check. `None` if the topology lacks it.
    #[serde(skip)]
    pub service: Option<ServiceIndex>,
    /// The number of bases that the service holds.
    pub load: u64,
    /// The number of bases that the service should hold. It is 0 if the service is unavailable or
    /// unknown.
    ///
    /// `None` if the rules [can't be satisfied](crate::CheckReport::unsatisfiable), since there are
    /// no fair shares then.
    #[serde(flatten, serialize_with = "serialize_band")]
    pub band: Option<Band>,
}

impl ServiceLoad {
    /// The address of the service, or its name in the mapping if it is unknown.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The load of a service of the topology.
    pub(super) fn known(
        index: ServiceIndex,
        service: &Service,
        load: u64,
        band: Option<Band>,
    ) -> Self {
        Self {
            name: service.shared_address(),
            location: Some(service.location().clone()),
            // Only a drained service has a listed score: the one that it had before.
            score: service.listed_score().unwrap_or(service.score()),
            drained: service.listed_score().is_some(),
            up: service.is_up(),
            weight: None,
            unscaled_weight: None,
            max_load: service.maximum(),
            percent_full: None,
            service: Some(index),
            load,
            band,
        }
    }

    /// The load of a name that no service has.
    pub(super) fn unknown(name: String, load: u64, band: Option<Band>) -> Self {
        Self {
            name: name.into(),
            location: None,
            score: 0,
            drained: false,
            up: false,
            weight: None,
            unscaled_weight: None,
            max_load: None,
            percent_full: None,
            service: None,
            load,
            band,
        }
    }

    pub(super) fn with_weight_of(self, service: &Service) -> Self {
        let unscaled_weight = Some(service.unscaled_weight());
        Self { weight: Some(service.weight()), unscaled_weight, ..self }
    }

    /// The score of the service. 0 if it is drained, or if the topology lacks it.
    #[must_use]
    pub const fn score(&self) -> i64 {
        if self.drained { 0 } else { self.score }
    }

    /// Whether the service is available: it is up, and its score is above 0.
    #[must_use]
    pub const fn is_available(&self) -> bool {
        self.up && self.score() > 0
    }

    /// The [weight](Self::weight) in the unit of the rules or the list.
    #[must_use]
    pub const fn unscaled_weight(&self) -> Option<DecimalWeight> {
        self.unscaled_weight
    }

    /// The number of replicas by which the load is outside its band. `None` without a band.
    pub(super) fn outside_band(&self) -> Option<u64> {
        Some(self.band?.distance(self.load))
    }
}

impl fmt::Display for ServiceLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt_load(&self.name, self.load, self.band, f)
    }
}

/// Sets [`ServiceLoad::percent_full`]. `by_service` has the same loads.
pub(super) fn add_disk_use(loads: &mut [ServiceLoad], topology: &Topology, by_service: &[u64]) {
    if !topology.has_statistics() {
        return;
    }
    let disks = Disks::new(topology, by_service);
    let mut percents = vec![None; by_service.len()];
    for disk in disks.all.iter().filter(|disk| disk.has_statistic) {
        // Figures for only the disks whose loads stay would make the others look empty.
        let Some(percent) = disks.known_percent(disk, disk.load_in(by_service)) else { return };
        for service in &disk.services {
            percents[service.index()] = Some(percent);
        }
    }
    for load in loads {
        load.percent_full = load.service.and_then(|service| percents[service.index()]);
    }
}

/// The load of a domain and its band, in replicas.
///
/// Prints as `paris.rack1: 12, expected 10..11`.
///
/// Serializes as an object with `name`, `load`, `unavailable`, `floor` and `ceil`. Without a band,
/// `floor` and `ceil` are null. The level is the key of the list that has the object in a
/// [`CheckReport`](crate::CheckReport).
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct DomainLoad {
    /// The level of the domain.
    #[serde(skip)]
    pub level: Level,
    /// The name of the domain, as in [`Domain::name`].
    pub(super) name: Arc<str>,
    /// The number of replicas on available services. The band is for this number.
    pub load: u64,
    /// The number of replicas on unavailable services, which are not part of the load.
    pub unavailable: u64,
    /// The number of replicas that the available services should hold.
    ///
    /// `None` if the rules [can't be satisfied](crate::CheckReport::unsatisfiable).
    #[serde(flatten, serialize_with = "serialize_band")]
    pub band: Option<Band>,
}

impl DomainLoad {
    /// The name of the domain.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn new(domain: &Domain, band: Option<Band>) -> Self {
        Self { level: domain.level(), name: domain.shared_name(), load: 0, unavailable: 0, band }
    }

    /// Adds the load of one of its services.
    pub(super) const fn add(&mut self, service: &Service, load: u64) {
        if service.is_available() {
            self.load += load;
        } else {
            self.unavailable += load;
        }
    }

    /// The number of replicas by which the load is outside its band. `None` without a band.
    pub(super) fn outside_band(&self) -> Option<u64> {
        Some(self.band?.distance(self.load))
    }
}

impl fmt::Display for DomainLoad {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt_load(&self.name, self.load, self.band, f)
    }
}

fn fmt_load(name: &str, load: u64, band: Option<Band>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let name = Shown(name);
    match band {
        Some(band) => padded(f, format_args!("{name}: {load}, expected {band}")),
        None => padded(f, format_args!("{name}: {load}")),
    }
}

/// Writes the same keys with and without a band.
#[expect(clippy::ref_option, reason = "serde hands out references")]
fn serialize_band<S: Serializer>(band: &Option<Band>, serializer: S) -> Result<S::Ok, S::Error> {
    serialize_object!(serializer, {
        floor: band.map(|band| band.floor),
        ceil: band.map(|band| band.ceil),
    })
}
