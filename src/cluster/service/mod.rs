//! Services: the meta1 servers that hold the bases.

mod closed;
mod free_space;
mod sizes;

use std::fmt;
use std::num::{NonZeroU16, NonZeroU32, NonZeroU64};
use std::sync::Arc;

use serde::de::{Deserializer, Error, IgnoredAny, Unexpected, Visitor};
use serde::{Deserialize, Serialize};

use crate::cluster::decimal_weight::DecimalWeight;
use crate::cluster::location::Location;
use crate::cluster::size::{Size, Unit};
use crate::util::{Shown, padded};

pub(crate) use free_space::FreeSpace;
pub(crate) use sizes::{WeightOrigin, has_unweighed, scale_weights, weigh_by_sizes};

/// A meta1 server: its address, location, score and state.
///
/// An *available* service is up and has a score above 0. Only available services should hold bases.
/// If a service is *down*, nothing can be copied from it either. If it is put-locked or nearly full, it is
/// [closed](Service::is_closed): it gets no bases, and may give some away.
///
/// [`Service::with_size`] or [`Service::with_weight`] gives larger services more bases, and
/// [`Service::with_max_load`] limits their number.
///
/// With serde, a service is an object: `{"address": …, "id": …, "location":
/// "site.rack.host.volume", "score": …, "up": …, "put_locked": …, "size": "4 TB", "weight": …, "max_load": …,
/// "free_space": …}`.
/// Only `address` and `location` are required. Absent keys have the defaults of [`Service::new`],
/// and keys with default values are not written, except `score`. An unknown key is an error, and so is an
/// empty address. Lists, sizes and drains add keys that say where a weight or a score is from.
///
/// To read a list of the conscience or of OpenIO's command line, or one with other keys, use
/// [`read_services`](crate::read_services).
///
/// Clones share their strings, so cloning is cheap.
///
/// # Examples
///
/// ```
/// use meta0::Service;
///
/// let service = Service::new("10.0.0.1:6001", "paris.rack1.host1.disk1".parse()?);
/// assert!(service.is_available() && service.is_up());
/// assert!(!service.clone().with_score(0).is_available());
///
/// let down = service.with_id("meta1-a").with_up(false);
/// assert!(!down.is_available());
/// let json = serde_json::to_string(&down)?;
/// assert_eq!(
///     json,
///     r#"{"address":"10.0.0.1:6001","id":"meta1-a","location":"paris.rack1.host1.disk1","score":100,"up":false}"#
/// );
/// assert_eq!(serde_json::from_str::<Service>(&json)?, down);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[doc(alias = "node")]
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Service {
    #[serde(deserialize_with = "read_address")]
    address: Arc<str>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    id: Option<Arc<str>>,
    location: Location,
    #[serde(default = "default_score")]
    score: i64,
    #[serde(default = "default_up", skip_serializing_if = "is_true")]
    up: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    put_locked: bool,
    #[serde(default = "default_weight", deserialize_with = "weight")]
    #[serde(skip_serializing_if = "is_one")]
    weight: NonZeroU16,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    max_load: Option<NonZeroU32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    free_space: Option<FreeSpace>,
    /// The load at the time of `free_space`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    measured_load: Option<u32>,
    /// The load at which its disk is full. With 0, no base fits, and the service is closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    disk_limit: Option<u32>,
    /// Whether `max_load` is that of a rack, a site or all services. This matters only with a statistic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    common_max_load: bool,
    /// In the topology of a plan or a check: the load of a closed service, if it is below its plain band.
    #[serde(skip)]
    closed_at: Option<u32>,
    /// The number of services that share the size of this one, since they have the same volume.
    #[serde(default = "default_weight", skip_serializing_if = "is_one")]
    shared_by: NonZeroU16,
    /// A size that no topology has turned into a weight yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    size: Option<Box<Size>>,
    /// The score before the service was drained.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    listed_score: Option<u32>,
    /// The slots in the list of services, separated by commas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    slots: Option<Arc<str>>,
    /// Whether the list or the rules state the weight. `None` if the weight shows it: in a list, 1
    /// means that the service has no weight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    own_weight: Option<bool>,
    /// The number that `weight` was scaled from, if they differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    unscaled_weight: Option<DecimalWeight>,
    /// The unit of that number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    weight_unit: Option<Unit>,
    #[serde(default, skip_serializing_if = "WeightOrigin::is_plain")]
    weight_origin: WeightOrigin,
    /// The first service of a stored topology carries the rules of this topology.
    #[serde(default, skip_serializing, deserialize_with = "skip_value")]
    topology: (),
}

const fn default_score() -> i64 {
    Service::DEFAULT_SCORE
}

const fn default_up() -> bool {
    true
}

const fn default_weight() -> NonZeroU16 {
    NonZeroU16::MIN
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands out references")]
const fn is_true(value: &bool) -> bool {
    *value
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands out references")]
const fn is_one(weight: &NonZeroU16) -> bool {
    weight.get() == 1
}

/// Reads a weight. If it is invalid, the error says what is expected.
pub(crate) fn weight<'de, D: Deserializer<'de>>(reader: D) -> Result<NonZeroU16, D::Error> {
    reader.deserialize_u64(WeightVisitor)
}

struct WeightVisitor;

impl Visitor<'_> for WeightVisitor {
    type Value = NonZeroU16;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the weight of a service, a whole number from 1 to 65535")
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<NonZeroU16, E> {
        let weight = u16::try_from(number).ok().and_then(NonZeroU16::new);
        weight.ok_or_else(|| E::invalid_value(Unexpected::Unsigned(number), &self))
    }
}

fn skip_value<'de, D: Deserializer<'de>>(reader: D) -> Result<(), D::Error> {
    IgnoredAny::deserialize(reader).map(drop)
}

fn read_address<'de, D: Deserializer<'de>>(reader: D) -> Result<Arc<str>, D::Error> {
    let address = Arc::<str>::deserialize(reader)?;
    if address.is_empty() {
        return Err(D::Error::invalid_value(Unexpected::Str(""), &"the address of a service"));
    }
    Ok(address)
}

impl Service {
    /// The score of a service if none is given: 100, the maximum.
    pub const DEFAULT_SCORE: i64 = 100;

    /// A volume is nearly full if fewer per cent of it are free.
    pub const LOW_SPACE: u8 = 5;

    /// Creates a service that is up, with the score [`Service::DEFAULT_SCORE`], the weight 1 and no
    /// ID.
    ///
    /// The address can be any text. To carry out plans, it must be `ip:port`. An empty address is
    /// accepted here, but [`Topology::new`] rejects it.
    ///
    /// [`Topology::new`]: crate::Topology::new
    #[must_use]
    pub fn new(address: impl Into<String>, location: Location) -> Self {
        Self {
            address: Arc::from(address.into()),
            id: None,
            location,
            score: Self::DEFAULT_SCORE,
            up: true,
            put_locked: false,
            weight: default_weight(),
            max_load: None,
            free_space: None,
            measured_load: None,
            disk_limit: None,
            common_max_load: false,
            closed_at: None,
            shared_by: NonZeroU16::MIN,
            size: None,
            listed_score: None,
            slots: None,
            own_weight: None,
            unscaled_weight: None,
            weight_unit: None,
            weight_origin: WeightOrigin::Plain,
            topology: (),
        }
    }

    /// Sets the service ID.
    #[must_use]
    pub fn with_id(mut self, id: impl Into<String>) -> Self {
        self.id = Some(Arc::from(id.into()));
        self
    }

    /// Sets the score. A service with a score of 0 or less is unavailable.
    #[must_use]
    pub fn with_score(mut self, score: i64) -> Self {
        self.score = score;
        self.listed_score = None;
        self
    }

    /// The same service with score 0. It remembers its score.
    pub(crate) fn drained(self) -> Self {
        let current_score = u32::try_from(self.score).unwrap_or(0);
        // A second drain must not forget the score from before the first.
        let listed_score = self.listed_score.or(Some(current_score));
        Self { score: 0, listed_score, ..self }
    }

    pub(crate) fn with_location(self, location: Location) -> Self {
        Self { location, ..self }
    }

    pub(crate) fn with_slots(self, slots: Option<&str>) -> Self {
        Self { slots: slots.map(Arc::from), ..self }
    }

    /// The slots that the list of services has for it.
    pub(crate) fn slots(&self) -> impl Iterator<Item = &str> {
        self.slots.iter().flat_map(|slots| slots.split(',')).map(str::trim)
    }

    /// The score of a drained service before it was drained, if that was above 0.
    pub(crate) fn listed_score(&self) -> Option<i64> {
        self.listed_score.filter(|&score| score > 0).map(i64::from)
    }

    /// Whether the service is down or has the score 0, although nobody has drained it.
    pub(crate) const fn is_unready(&self) -> bool {
        !self.is_available() && self.listed_score.is_none()
    }

    /// The same service if it is up, and has a score.
    pub(crate) fn ready(self) -> Self {
        self.with_up(true).with_score(Self::DEFAULT_SCORE)
    }

    /// Sets whether the service is up.
    #[must_use]
    pub fn with_up(mut self, up: bool) -> Self {
        self.up = up;
        self
    }

    /// Sets whether the service is put-locked: see [`Service::is_put_locked`].
    #[must_use]
    pub fn with_put_locked(mut self, put_locked: bool) -> Self {
        self.put_locked = put_locked;
        self
    }

    /// Sets the weight: how much the service holds, compared with others. Defaults to 1.
    ///
    /// Within a domain of the rules' [level](crate::Rules::level), loads are proportional to
    /// weights, as far as the rules allow ([`Shares`](crate::reports::Shares)). Only proportions count: 7
    /// for all services is the same as 1 for all. The domains of the level get equal loads,
    /// whatever the weights of their services. If other services have sizes, a weight counts in their unit.
    #[must_use]
    pub fn with_weight(mut self, weight: NonZeroU16) -> Self {
        self.weight = weight;
        self.size = None;
        self.shared_by = NonZeroU16::MIN;
        self.own_weight = None;
        self.unscaled_weight = None;
        self.weight_origin = WeightOrigin::Plain;
        self
    }

    /// The same service with a weight that is stated for it, or that it has only by default.
    pub(crate) fn with_weight_as(self, weight: NonZeroU16, is_stated: bool) -> Self {
        // Without the flag, a weight counts as stated unless it is 1.
        let flag = (is_stated == (weight.get() == 1)).then_some(is_stated);
        Self { own_weight: flag, ..self.with_weight(weight) }
    }

    /// Records the number that the weight was scaled from.
    pub(crate) fn with_unscaled_weight(self, number: DecimalWeight) -> Self {
        let is_scaled = number.whole() != Some(self.weight.into());
        Self { unscaled_weight: is_scaled.then_some(number), ..self }
    }

    /// Sets the weight of another service as the default weight of this one. In place of a size, it is a guess.
    pub(crate) fn with_weight_of(self, other: &Self) -> Self {
        let weight_origin =
            if self.lacks_size() { WeightOrigin::NoSize } else { WeightOrigin::Plain };
        let heir =
            self.with_weight_as(other.weight, false).with_unscaled_weight(other.unscaled_weight());
        // An inherited size of 1 must not look like a missing one.
        let unscaled_weight = other.size().map(|size| size.number).or(heir.unscaled_weight);
        Self { unscaled_weight, weight_origin, shared_by: other.shared_by, ..heir }
    }

    /// Whether the list or the rules state the weight. If not, the service inherits the weight of a
    /// service that it replaces.
    pub(crate) const fn has_own_weight(&self) -> bool {
        match self.own_weight {
            Some(is_own) => is_own,
            None => self.weight.get() > 1,
        }
    }

    /// Sets the maximum number of bases on the service. Defaults to `None`, for no maximum.
    ///
    /// Its [share](crate::reports::Shares) and its band end there, and other services get the rest. No plan
    /// ends with more bases on the service, unless it had them before. If the replicas don't fit,
    /// the error has the smallest maximum that works. A maximum opens a nearly [full](Service::with_free_space) disk,
    /// and replaces the [limit of its free space](crate::Topology::with_base_size).
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::reports::Shares;
    /// use meta0::{Digits, Rules, Service, Topology};
    ///
    /// let service = |(name, most): (&str, u32)| {
    ///     Service::new(name, format!("{name}.d0").parse().unwrap()).with_max_load(most.try_into().ok())
    /// };
    /// let topology = Topology::new([("a", 50), ("b", 110), ("c", 110)].map(service))?;
    /// let digits = Digits::try_from(2)?;
    /// let rules = Rules::new(1)?;
    /// let shares = Shares::new(&topology, digits, rules)?;
    /// assert!(shares.service_bands().map(|band| band.ceil).eq([50, 103, 103]));
    ///
    /// let refused = Shares::new(&topology.without_named(["a"])?, digits, rules).unwrap_err();
    /// assert_eq!(refused.max_load, Some(128));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "capacity")]
    #[must_use]
    pub const fn with_max_load(mut self, bases: Option<NonZeroU32>) -> Self {
        self.max_load = bases;
        self.common_max_load = false;
        self
    }

    /// The address, usually `ip:port`.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn shared_address(&self) -> Arc<str> {
        Arc::clone(&self.address)
    }

    /// The service ID, if the service has one.
    #[must_use]
    pub fn id(&self) -> Option<&str> {
        self.id.as_deref()
    }

    /// The location.
    #[doc(alias = "get_loc")]
    #[must_use]
    pub const fn location(&self) -> &Location {
        &self.location
    }

    /// The score. 0 or less means [unavailable](Service::is_available).
    #[doc(alias = "get_score")]
    #[must_use]
    pub const fn score(&self) -> i64 {
        self.score
    }

    /// The weight: see [`Service::with_weight`].
    #[must_use]
    pub const fn weight(&self) -> NonZeroU16 {
        self.weight
    }

    /// The weight in the unit of the rules or the list, such as 3.64. [`Service::weight`] is this
    /// number after [scaling](crate::input::DecimalWeight::scale).
    #[must_use]
    pub fn unscaled_weight(&self) -> DecimalWeight {
        self.unscaled_weight.unwrap_or_else(|| NonZeroU64::from(self.weight).into())
    }

    /// The maximum number of bases: see [`Service::with_max_load`].
    #[must_use]
    pub const fn max_load(&self) -> Option<NonZeroU32> {
        self.max_load
    }

    /// The smaller of a load and the highest one that a plan may leave.
    #[inline]
    pub(crate) fn limit(&self, load: u64) -> u64 {
        let load = self.closed_at.map_or(load, |closed_at| load.min(closed_at.into()));
        self.maximum().map_or(load, |maximum| load.min(maximum.get().into()))
    }

    /// Whether the service is up. Bases can be copied only from services that are up.
    #[must_use]
    pub const fn is_up(&self) -> bool {
        self.up
    }

    /// Whether the service may hold bases: it is up and its score is above 0. OpenIO gives a nearly
    /// [full](Service::with_free_space) disk the score 0, so such a service is available unless it is drained.
    #[must_use]
    pub const fn is_available(&self) -> bool {
        self.up && (self.score > 0 || (self.is_nearly_full() && self.listed_score.is_none()))
    }
}

/// Prints the address and the location: `10.0.0.1:6001 (rack1.host1.disk1)`.
impl fmt::Display for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let location = self.location.to_string();
        padded(f, format_args!("{} ({})", Shown(&self.address), Shown(&location)))
    }
}

/// The position of a service in a [`Topology`](crate::Topology): 0 to 65,534.
///
/// Services are sorted by address. [`Topology::find`](crate::Topology::find) and similar methods
/// return an index.
///
/// # Valid for one topology
///
/// Use an index only with the topology that it comes from. A topology with other services numbers
/// them differently, and the same index then means another service, or none. This gives no error.
/// After you add or remove services, look up the name again, or edit by name:
///
/// # Examples
///
/// ```
/// use meta0::{Service, Topology};
///
/// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
/// let topology = Topology::new(["a", "b", "c"].map(service))?;
/// let b = topology.find("b").unwrap();
/// assert_eq!((b.index(), topology.service(b).map(Service::address)), (1, Some("b")));
///
/// let smaller = topology.without_named(["a"])?;
/// assert_eq!(smaller.service(b).map(Service::address), Some("c")); // not "b"
/// assert_eq!(smaller.without_named(["b"])?.services()[0].address(), "c");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ServiceIndex(u16);

impl ServiceIndex {
    /// The maximum number of services in a topology: 65,535. A mapping can name as many.
    pub const LIMIT: usize = crate::util::LIMIT;

    pub(crate) fn new(index: usize) -> Self {
        assert!(index < Self::LIMIT, "a topology has at most 65,535 services");
        #[expect(clippy::cast_possible_truncation, reason = "below the limit")]
        Self(index as u16)
    }

    /// The position as a number, from 0.
    #[must_use]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}
