//! Reads the lists of services that the conscience and the command line of `OpenIO` return.
//!
//! Each has its own form, which is recognized by the fields of each service. [`read_services`]
//! describes the forms.

mod fields;

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};
use std::str::Utf8Error;

use serde::de::{Deserializer, IgnoredAny, SeqAccess, Visitor};
use serde_json::Value;

use self::fields::{Fields, other_type};
use super::location::{Location, LocationError};
use super::service::Service;
use crate::util::{Shown, byte_offset};

/// What to do with a service that has no location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub enum MissingLocation {
    /// Reject the list, with an error that names the service.
    #[default]
    Refuse,
    /// Use the host in its address: [`Location::of_host`].
    UseHost,
}

/// Reads a list of services from a JSON array in UTF-8, as text or as bytes.
///
/// Three forms are recognized by their fields, separately for each service: those of the conscience,
/// of `openio cluster list meta1 -f json`, and of [`Service`] with serde. `docs/formats.md` describes
/// them. Services of other types than meta1 are skipped and counted.
///
/// Takes linear time in the length of the text. The heap has the result, and the fields of one
/// service.
///
/// # Errors
///
/// [`ServiceListError`], with the place in the list (from 0), the address, or the byte offset.
/// Invalid JSON is reported first, wherever it is. [`Topology::new`](crate::Topology::new) reports
/// two services with the same address.
///
/// # Examples
///
/// ```
/// use meta0::{MissingLocation, read_services};
///
/// let text = r#"[
///     {"addr": "10.0.0.1:6001", "score": 80, "tags": {"tag.loc": "r1.h1.d1", "tag.up": true}},
///     {"Addr": "10.0.0.2:6001", "Score": "n/a", "Location": "r1.h2.d1", "Up": false},
///     {"Type": "rawx", "Addr": "10.0.0.2:6004", "Score": 80}
/// ]"#;
/// let list = read_services(text, MissingLocation::Refuse)?;
/// assert_eq!(list.services()[0].location().to_string(), "r1.h1.d1");
/// assert!(list.services()[0].is_available() && !list.services()[1].is_up());
/// assert_eq!((list.passed_over(), list.without_score()), (1, 1));
/// assert!(list.other_types().eq([("rawx", 1)]));
///
/// let nowhere = br#"[{"addr": "10.0.0.1:6001", "score": 80}]"#;
/// let refused = read_services(nowhere, MissingLocation::Refuse).unwrap_err();
/// assert!(refused.to_string().starts_with("service 10.0.0.1:6001 has no location"));
/// let list = read_services(nowhere, MissingLocation::UseHost)?;
/// assert_eq!(list.services()[0].location().to_string(), "10-0-0-1.6001");
/// # Ok::<(), meta0::parts::ServiceListError>(())
/// ```
pub fn read_services(
    json: impl AsRef<[u8]>,
    without_location: MissingLocation,
) -> Result<ServiceList, ServiceListError> {
    let text = std::str::from_utf8(json.as_ref())
        .map_err(|source| ServiceListError::NotUtf8 { offset: source.valid_up_to(), source })?;
    let json = text.strip_prefix('\u{FEFF}').unwrap_or(text);
    let (mut place, mut services) = (0, Ok(ServiceList::default()));
    let entries = Entries(|entry: &Value| {
        // After an error, the rest is still read: invalid JSON in it is reported instead.
        if let Ok(list) = &mut services
            && let Err(error) = list.add(place, entry, without_location)
        {
            services = Err(error);
        }
        place += 1;
    });
    let mut reader = serde_json::Deserializer::from_str(json);
    let refused = match reader.deserialize_any(entries).and_then(|()| reader.end()) {
        Ok(()) => return services.and_then(ServiceList::with_scores),
        // The text is valid so far, but not an array. If the rest is not valid JSON, that is the
        // error.
        Err(error) if error.is_data() => serde_json::from_str::<IgnoredAny>(json).err(),
        Err(error) => Some(error),
    };
    Err(refused.map_or(ServiceListError::NotAnArray, |source| ServiceListError::Syntax {
        offset: text.len() - json.len() + byte_offset(json, &source),
        source,
    }))
}

/// Passes the entries of an array to a function, so that only one of them is in memory.
struct Entries<F>(F);

impl<'de, F: FnMut(&Value)> Visitor<'de> for Entries<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of services")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut entries: A) -> Result<(), A::Error> {
        while let Some(entry) = entries.next_element()? {
            (self.0)(&entry);
        }
        Ok(())
    }
}

/// The services of a list, in its order, with the numbers of skipped services and of missing
/// scores.
///
/// [`Topology::new`](crate::Topology::new) takes a list as it is.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ServiceList {
    services: Vec<Service>,
    passed_over: usize,
    /// The number of skipped services of each type.
    other_types: BTreeMap<String, usize>,
    without_score: usize,
}

impl ServiceList {
    /// Reads the services of any type from the entries of the conscience. No plan depends on them, so
    /// a location or a score that can't be read gets its default.
    pub(crate) fn of_any_type(entries: &[Value]) -> Result<Self, ServiceListError> {
        let read = |(place, entry): (usize, &Value)| {
            let fields = Fields(entry.as_object().ok_or(ServiceListError::NotAnObject { place })?);
            let address =
                fields.get(&["addr"]).text().ok_or(ServiceListError::NoAddress { place })?;
            let location = read_location(address, fields, MissingLocation::Refuse);
            let (score, is_put_locked) = read_score(address, fields).unwrap_or_default();
            let service =
                Service::new(address, location.unwrap_or_else(|_| Location::of_host(address)))
                    .with_score(score.unwrap_or(Service::DEFAULT_SCORE))
                    .with_put_locked(is_put_locked)
                    .with_slots(fields.get(&["tag.slots"]).text());
            Ok(fields.get(&["tag.service_id"]).text().into_iter().fold(service, Service::with_id))
        };
        let services = entries.iter().enumerate().map(read).collect::<Result<_, _>>()?;
        Ok(Self { services, ..Self::default() })
    }

    /// Adds an entry if it is a meta1 service, and counts it otherwise.
    fn add(
        &mut self,
        place: usize,
        entry: &Value,
        without_location: MissingLocation,
    ) -> Result<(), ServiceListError> {
        let fields = Fields(entry.as_object().ok_or(ServiceListError::NotAnObject { place })?);
        if let Some(other) = other_type(fields) {
            self.passed_over += 1;
            *self.other_types.entry(other.to_owned()).or_default() += 1;
            return Ok(());
        }
        let listed = fields.first(&["addr", "Addr", "Id"]);
        let address = listed.unwrap_or_else(|| fields.get(&["address"])).text();
        let address = address.ok_or(ServiceListError::NoAddress { place })?;
        let location = read_location(address, fields, without_location)?;
        let (score, is_put_locked) = read_score(address, fields)?;
        self.without_score += usize::from(listed.is_some() && score.is_none());
        let absent = if listed.is_some() { 0 } else { Service::DEFAULT_SCORE };
        let service = Service::new(address, location)
            .with_score(score.unwrap_or(absent))
            .with_put_locked(is_put_locked)
            .with_slots(fields.get(&["tag.slots", "Slots"]).text())
            .with_up(read_up(address, fields)?)
            .with_weight(read_weight(address, fields)?)
            .with_max_load(read_max_load(address, fields)?);
        self.services.push(match fields.get(&["tag.service_id", "Service Id", "id"]).text() {
            Some(id) => service.with_id(id),
            None => service,
        });
        Ok(())
    }

    /// The services, in the order of the list.
    #[must_use]
    pub fn services(&self) -> &[Service] {
        &self.services
    }

    /// The number of skipped services, which have other types than meta1.
    #[must_use]
    pub const fn passed_over(&self) -> usize {
        self.passed_over
    }

    /// The types of the skipped services, ascending by name, with the number of services of each
    /// type.
    #[must_use]
    pub fn other_types(&self) -> impl ExactSizeIterator<Item = (&str, usize)> {
        self.other_types.iter().map(|(name, &count)| (name.as_str(), count))
    }

    /// The number of services without a score in the list. They are unavailable.
    #[must_use]
    pub const fn without_score(&self) -> usize {
        self.without_score
    }

    /// Rejects a list without any score, since every service would be unavailable.
    fn with_scores(self) -> Result<Self, ServiceListError> {
        if !self.services.is_empty() && self.without_score == self.services.len() {
            return Err(ServiceListError::NoScores);
        }
        Ok(self)
    }
}

fn read_location(
    address: &str,
    fields: Fields<'_>,
    without_location: MissingLocation,
) -> Result<Location, ServiceListError> {
    let owned = || address.to_owned();
    match (fields.get(&["tag.loc", "Location", "location"]).text(), without_location) {
        (Some(text), _) => {
            text.parse().map_err(|source| ServiceListError::Location { address: owned(), source })
        }
        (None, MissingLocation::UseHost) => Ok(Location::of_host(address)),
        (None, MissingLocation::Refuse) => Err(ServiceListError::NoLocation { address: owned() }),
    }
}

fn read_up(address: &str, fields: Fields<'_>) -> Result<bool, ServiceListError> {
    let is_up = fields.get(&["tag.up", "Up", "up"]).boolean();
    is_up
        .map(|is_up| is_up.unwrap_or(true))
        .map_err(|text| ServiceListError::Up { address: address.to_owned(), text })
}

fn read_weight(address: &str, fields: Fields<'_>) -> Result<NonZeroU16, ServiceListError> {
    let field = fields.get(&["weight", "Weight"]);
    let weight = match field.integer() {
        Ok(None) => Some(NonZeroU16::MIN),
        Ok(Some(number)) => u16::try_from(number).ok().and_then(NonZeroU16::new),
        Err(_) => None,
    };
    let refused =
        || ServiceListError::Weight { address: address.to_owned(), text: field.to_json() };
    weight.ok_or_else(refused)
}

fn read_max_load(
    address: &str,
    fields: Fields<'_>,
) -> Result<Option<NonZeroU32>, ServiceListError> {
    let field = fields.get(&["max_load"]);
    let refused =
        || ServiceListError::MaxLoad { address: address.to_owned(), text: field.to_json() };
    let bases = |number| u32::try_from(number).ok().and_then(NonZeroU32::new).ok_or_else(refused);
    field.integer().map_err(|_| refused())?.map(bases).transpose()
}

/// The score of a service, if it has one, and whether it is put-locked.
/// `docs/formats.md` describes the rule.
fn read_score(address: &str, fields: Fields<'_>) -> Result<(Option<i64>, bool), ServiceListError> {
    let owned = || address.to_owned();
    let [score, put, get] =
        scores(fields).map_err(|text| ServiceListError::Score { address: owned(), text })?;
    if put == Some(0) && get > Some(0) {
        return Ok((get, true));
    }
    let score = score.or(put);
    if score == Some(0) && get.is_none() && is_locked_for_put_alone(fields) {
        return Ok((Some(Service::DEFAULT_SCORE), true));
    }
    let is_put_locked = fields.get(&["put_locked"]).boolean();
    let is_put_locked = is_put_locked
        .map_err(|text| ServiceListError::PutLocked { address: owned(), text })?
        .unwrap_or(false);
    Ok((score, is_put_locked))
}

/// The score, `score.put` and `score.get`.
fn scores(fields: Fields<'_>) -> Result<[Option<i64>; 3], String> {
    Ok([
        fields.get(&["score", "Score"]).integer()?,
        fields.get_or_part("score.put", ("Scores", "put")).integer()?,
        fields.get_or_part("score.get", ("Scores", "get")).integer()?,
    ])
}

fn is_locked_for_put_alone(fields: Fields<'_>) -> bool {
    let lock = |key, part| fields.get_or_part(key, ("Locks", part)).boolean();
    // The scores decide, so a lock that can't be read is not an error.
    lock("tag.putlock", "put") == Ok(Some(true)) && lock("tag.getlock", "get") == Ok(Some(false))
}

impl IntoIterator for ServiceList {
    type Item = Service;
    type IntoIter = std::vec::IntoIter<Service>;

    fn into_iter(self) -> Self::IntoIter {
        self.services.into_iter()
    }
}

/// Why a list of services can't be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServiceListError {
    /// The text is not UTF-8.
    #[error("the list of services is not UTF-8 at byte {offset}")]
    NotUtf8 {
        /// The offset of the first invalid byte.
        offset: usize,
        /// The error of the decoder.
        source: Utf8Error,
    },
    /// The text is not JSON.
    #[error("the list of services is not JSON at byte {offset}")]
    Syntax {
        /// The offset of the error, in bytes from the start of the text.
        offset: usize,
        /// The error of the JSON reader.
        source: serde_json::Error,
    },
    /// The text is JSON, but not an array.
    #[error("the list of services is not an array: expected the output of the conscience")]
    NotAnArray,
    /// An entry is not an object.
    #[error("entry {place} of the list is not an object")]
    NotAnObject {
        /// The place of the entry in the list, from 0.
        place: usize,
    },
    /// An entry has no address.
    #[error(
        "entry {place} of the list has no address: expected \"addr\", \"Addr\", \"Id\" or \
         \"address\""
    )]
    NoAddress {
        /// The place of the entry in the list, from 0.
        place: usize,
    },
    /// A service has no location.
    #[error("service {} has no location", Shown(.address))]
    NoLocation {
        /// The address of the service.
        address: String,
    },
    /// The location of a service is invalid.
    #[error("service {} has an invalid location", Shown(.address))]
    Location {
        /// The address of the service.
        address: String,
        /// The error of the location.
        source: LocationError,
    },
    /// The score of a service is not a whole number.
    #[error("service {} has the score {}: expected a whole number", Shown(.address), Shown(.text))]
    Score {
        /// The address of the service.
        address: String,
        /// The score in the list.
        text: String,
    },
    /// No service in the list has a score.
    #[error("no service in the list has a score: expected \"score\", \"Score\" or \"Scores\"")]
    NoScores,
    /// The value of `up` is neither true nor false.
    #[error(
        "the state \"up\" of service {} is {}: expected true or false",
        Shown(.address),
        Shown(.text)
    )]
    Up {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
    /// The value of `put_locked` is neither true nor false.
    #[error(
        "\"put_locked\" of service {} is {}: expected true or false",
        Shown(.address),
        Shown(.text)
    )]
    PutLocked {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
    /// The weight of a service is not a whole number from 1 to 65,535.
    #[error(
        "service {} has the weight {}: expected a whole number, 1 to 65535",
        Shown(.address),
        Shown(.text)
    )]
    Weight {
        /// The address of the service.
        address: String,
        /// The weight in the list.
        text: String,
    },
    /// The maximum load of a service is not a whole number above 0.
    #[error(
        "service {} has the max_load {}: expected a number of bases, 1 or more",
        Shown(.address),
        Shown(.text)
    )]
    MaxLoad {
        /// The address of the service.
        address: String,
        /// The value in the list.
        text: String,
    },
}
