//! Reads the lists of services that the conscience and the command line of `OpenIO` return.
//!
//! Each has its own form, which is recognized by the fields of each service. [`read_services`]
//! describes the forms.

#[cfg(feature = "run")]
mod any_type;
mod error;
mod fields;
mod keys;
mod numbers;
mod sizes;

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};

use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use self::fields::{Field, Fields, other_type};
use self::keys::SizeKey;
use self::numbers::Marks;
use self::sizes::{Candidates, Place};
use super::location::Location;
use super::service::{FreeSpace, Service, WeightOrigin};
use super::size::Size;
use super::topology::ip_of;
use crate::util::{Brief, Limit, Scalar, byte_offset, debug_struct};

pub use error::ServiceListError;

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

/// How to read a list of services. A [`MissingLocation`] converts into such options, and a
/// rules file (`files::RulesFile::list_options`) has its own.
#[derive(Debug, Clone, Copy, Default)]
pub struct ListOptions<'a> {
    /// What to do with a service that has no location.
    pub without_location: MissingLocation,
    /// The key or tag with the sizes, in place of the default.
    pub weight_from: Option<&'a str>,
    /// Whether rules are applied next. They can give a service the size that it lacks, or drain it. So
    /// a missing size is then no error of the list, but a mistake (`review::Mistake::NoSize`).
    pub awaits_rules: bool,
}

impl From<MissingLocation> for ListOptions<'_> {
    fn from(without_location: MissingLocation) -> Self {
        Self { without_location, ..Self::default() }
    }
}

/// Reads a list of services from a JSON array in UTF-8, as text or as bytes.
///
/// Three forms are recognized by their fields, separately for each service: those of the conscience,
/// of `openio cluster list meta1 -f json`, and of [`Service`] with serde. `docs/formats.md` describes
/// them. Services of other types than meta1 are skipped and counted. Only the program reads CSV and
/// tables: give their cells to [`ServiceList::from_rows`].
///
/// Each service gets its [weight](Service::weight): that under `weight`, or else its size under the
/// only key named `size` or `capacity`, such as `"size_tb": 4` or `"size": "960 GB"`. A service that can
/// get no replica needs no size, and counts with that of most others.
///
/// Takes linear time in the length of the text. The heap has the result, the sizes, and the fields of
/// one service.
///
/// # Errors
///
/// [`ServiceListError`], with the place in the list (from 0), the address, or the byte offset.
/// Invalid JSON is reported first, wherever it is. [`Topology::new`](crate::Topology::new) reports
/// two services with the same address. A list can have at most 65,535 meta1 services.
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
/// # Ok::<(), meta0::input::ServiceListError>(())
/// ```
pub fn read_services<'a>(
    json: impl AsRef<[u8]>,
    options: impl Into<ListOptions<'a>>,
) -> Result<ServiceList, ServiceListError> {
    let text = std::str::from_utf8(json.as_ref())
        .map_err(|source| ServiceListError::NotUtf8 { offset: source.valid_up_to(), source })?;
    let json = text.trim_prefix('\u{FEFF}');

    let source = match read_entries(json) {
        Ok(entries) => {
            let entries = entries.into_iter().map(|entry| (None, Fields::of_json(entry)));
            return ServiceList::read(entries, options.into());
        }
        // The text is valid so far, but not an array. Invalid JSON in the rest is reported first.
        Err(error) if error.is_data() => match serde_json::from_str::<IgnoredAny>(json) {
            Ok(_) => return Err(ServiceListError::NotAnArray),
            Err(syntax_error) => syntax_error,
        },
        Err(syntax_error) => syntax_error,
    };
    let byte_order_mark_len = text.len() - json.len();
    let offset = byte_order_mark_len + byte_offset(json, &source);
    let is_other_format = !source.is_eof() && !json.trim_start().starts_with(['[', '{']);
    let source = if is_other_format { serde::de::Error::custom(source) } else { source };
    Err(ServiceListError::Syntax { offset, source })
}

fn read_entries(json: &str) -> serde_json::Result<Vec<&RawValue>> {
    // A raw value is not decoded, so an escape that stands for no character would pass.
    if json.contains("\\u") {
        serde_json::from_str::<Vec<Scalar>>(json)?;
    }
    serde_json::from_str(json)
}

/// The services of a list, in its order, with the numbers of skipped services and of missing
/// scores.
///
/// [`Topology::new`](crate::Topology::new) takes a list as it is.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct ServiceList {
    services: Vec<Service>,
    passed_over: usize,
    /// The number of skipped services of each type.
    other_types: BTreeMap<String, usize>,
    without_score: usize,
    weights_among_sizes: usize,
    reading: Option<Box<(String, Size)>>,
    size_key: Option<Box<str>>,
    ignored_size_keys: Vec<String>,
}

impl fmt::Debug for ServiceList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => ServiceList {
            services: Brief(services), passed_over, other_types, without_score,
            weights_among_sizes, reading, size_key, ignored_size_keys: Brief(ignored_size_keys),
        }}
    }
}

impl ServiceList {
    /// Reads services from rows, each with the number of its line, and its keys and cells. A row means
    /// what the JSON object with the same keys means to [`read_services`]. Its numbers can be written as
    /// spreadsheets do: `1 920` or `3,5`.
    ///
    /// # Errors
    ///
    /// [`ServiceListError`] for the first invalid row.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{MissingLocation, input::ServiceList};
    ///
    /// let row = vec![("address", "a:1".to_owned()), ("up", "False".to_owned())];
    /// let list = ServiceList::from_rows(vec![(2, row)], MissingLocation::UseHost.into())?;
    /// assert!(!list.services()[0].is_up());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn from_rows(
        mut rows: Vec<(usize, Vec<(&str, String)>)>,
        options: ListOptions<'_>,
    ) -> Result<Self, ServiceListError> {
        for key in ["score", "weight", "max_load"] {
            let cells = rows.iter().flat_map(|(_, row)| row).filter(|(name, _)| *name == key);
            let marks = Marks::of(cells.map(|(_, cell)| cell.as_str()));
            for (line, row) in &mut rows {
                let Some((_, cell)) = row.iter_mut().find(|(name, _)| *name == key) else {
                    continue;
                };
                let place = Place { line: Some(*line), address: "", key };
                let plain = marks.plain(cell).map_err(|error| place.error(Some(cell), error));
                *cell = plain.map_err(ServiceListError::Number)?;
            }
        }
        let entries = rows.into_iter().map(|(line, row)| (Some(line), Some(Fields::of_cells(row))));
        Self::read(entries, options)
    }

    /// Whether a key or a column is named like a size: `size` or `capacity`, alone or with a unit, and
    /// with words such as `total` or `disk`.
    #[must_use]
    pub fn is_size(key: &str) -> bool {
        SizeKey::of(key).is_some()
    }

    /// Each entry has its line if it is a row, and is `None` if it is not an object.
    fn read<'a>(
        entries: impl Iterator<Item = (Option<usize>, Option<Fields<'a>>)>,
        options: ListOptions<'_>,
    ) -> Result<Self, ServiceListError> {
        let mut list = Self::default();
        let mut sizes = Candidates::new(options.weight_from);
        for (place, (line, entry)) in entries.enumerate() {
            let fields = entry.ok_or(ServiceListError::NotAnObject { place })?;
            if let Some(service_type) = other_type(&fields) {
                list.passed_over += 1;
                *list.other_types.entry(service_type.to_owned()).or_default() += 1;
                continue;
            }
            list.add(place, &fields, options.without_location).map_err(|error| match line {
                Some(line) => ServiceListError::Row { line, source: error.into() },
                None => error,
            })?;
            Limit::Services.check(list.services.len())?;
            sizes.add(&fields, line, fields.get(&WEIGHT_KEYS) != Field::Absent);
        }

        if let Some(column) = sizes.chosen() {
            list.weights_among_sizes = sizes.weights();
            list.reading = column.chosen_reading().map(Box::new);
            sizes.weigh(column, &mut list.services);
            list.size_key = Some(column.key.as_str().into());
        }
        let ignored =
            sizes.named_keys().filter(|&key| Some(key.as_str()) != list.size_key.as_deref());
        list.ignored_size_keys = ignored.cloned().collect();
        if !options.awaits_rules
            && let Some(error) = list.services.iter().find_map(Service::size_error)
        {
            return Err(ServiceListError::Number(error.about_size()));
        }
        list.require_scores()
    }

    fn add(
        &mut self,
        place: usize,
        fields: &Fields<'_>,
        without_location: MissingLocation,
    ) -> Result<(), ServiceListError> {
        // The key of the address tells the forms of OpenIO from the serde form of `Service`.
        let openio_address = fields.first(&["addr", "Addr", "Id"]);
        let is_from_openio = openio_address.is_some();
        let address_field = openio_address.unwrap_or_else(|| fields.get(&["address"]));
        let address = address_field.text().ok_or(ServiceListError::NoAddress { place })?;
        let id = fields.get(&["tag.service_id", "Service Id", "id"]).text();
        for name in [Some(address), id, fields.get(&LOCATION_KEYS).text()].into_iter().flatten() {
            Limit::Name.check(name.len())?;
        }
        let location = read_location(address, fields, without_location)?;

        let state = read_score_state(address, fields)?;
        let score = match state.score {
            Some(score) => score,
            None if is_from_openio => {
                self.without_score += 1;
                0
            }
            None => Service::DEFAULT_SCORE,
        };

        let mut service = Service::new(address, location)
            .with_score(score)
            .with_put_locked(state.is_put_locked)
            .with_slots(fields.get(&["tag.slots", "Slots", "slots"]).text())
            .with_up(read_up(address, fields)?)
            .with_weight(read_weight(address, fields)?)
            .with_statistic(read_free_space(fields))
            .with_max_load(read_max_load(address, fields)?);
        // An operator has chosen this score, so it isn't that of a full disk.
        if score <= 0 && is_locked(fields) && service.is_nearly_full() {
            service = service.with_statistic(None);
        }
        if fields.first(&WEIGHT_KEYS) == Some(Field::Absent) {
            service.unset_number(WeightOrigin::Blank);
        }
        if let Some(id) = id {
            service = service.with_id(id);
        }
        self.services.push(service);
        Ok(())
    }

    /// The key from which the services have their sizes, if they have any.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{MissingLocation, read_services};
    ///
    /// let json = r#"[{"address": "a", "location": "h1.d1", "size_tb": 3.64}]"#;
    /// assert_eq!(read_services(json, MissingLocation::Refuse)?.size_key(), Some("size_tb"));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn size_key(&self) -> Option<&str> {
        self.size_key.as_deref()
    }

    /// The number of services whose weight counts in place of their size, in the unit of the other sizes.
    #[must_use]
    pub const fn weights_among_sizes(&self) -> usize {
        self.weights_among_sizes
    }

    /// If each size has two readings, as `1.819` does, and both give the same proportions: the first size as it is
    /// written, and as it counts. Sizes in TB have decimals, and those in GB have thousands.
    #[must_use]
    pub fn reading(&self) -> Option<(&str, Size)> {
        self.reading.as_deref().map(|(text, size)| (text.as_str(), *size))
    }

    /// The last service, if it has no IP address, and its size is the sum of the others, as in a row of totals.
    #[must_use]
    pub fn likely_total(&self) -> Option<&Service> {
        let (last, others) = self.services.split_last()?;
        let size = |service: &Service| service.unscaled_weight().parts().0;
        let sum: u128 = others
            .iter()
            .filter(|service| !service.lacks_size())
            .map(size)
            .fold(0, u128::saturating_add);
        // A spreadsheet shows rounded numbers.
        let is_sum =
            others.len() > 1 && last.has_own_weight() && sum.abs_diff(size(last)) <= sum / 1000;
        (is_sum && ip_of(last.address()).is_none()).then_some(last)
    }

    /// The other keys that are named like sizes. Their values are no sizes, such as `2U`, or another key
    /// is as good or better.
    #[must_use]
    pub fn ignored_size_keys(&self) -> &[String] {
        &self.ignored_size_keys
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
    pub fn other_types(&self) -> impl ExactSizeIterator<Item = (&str, usize)> {
        self.other_types.iter().map(|(name, &count)| (name.as_str(), count))
    }

    /// The number of services without a score in the list. They are unavailable.
    #[must_use]
    pub const fn without_score(&self) -> usize {
        self.without_score
    }

    /// Rejects a list without any score, since every service would be unavailable.
    fn require_scores(self) -> Result<Self, ServiceListError> {
        if !self.services.is_empty() && self.without_score == self.services.len() {
            return Err(ServiceListError::NoScores);
        }
        Ok(self)
    }
}

const LOCATION_KEYS: [&str; 3] = ["tag.loc", "Location", "location"];

fn read_location(
    address: &str,
    fields: &Fields<'_>,
    without_location: MissingLocation,
) -> Result<Location, ServiceListError> {
    let Some(text) = fields.get(&LOCATION_KEYS).text() else {
        return match without_location {
            MissingLocation::UseHost => Ok(Location::of_host(address)),
            MissingLocation::Refuse => {
                Err(ServiceListError::NoLocation { address: address.to_owned() })
            }
        };
    };
    text.parse()
        .map_err(|source| ServiceListError::Location { address: address.to_owned(), source })
}

fn read_up(address: &str, fields: &Fields<'_>) -> Result<bool, ServiceListError> {
    match fields.get(&["tag.up", "Up", "up"]).boolean() {
        Ok(is_up) => Ok(is_up.unwrap_or(true)),
        Err(text) => Err(ServiceListError::Up { address: address.to_owned(), text }),
    }
}

fn read_free_space(fields: &Fields<'_>) -> Option<FreeSpace> {
    let tag = fields.tags().find(|(key, _)| *key == "stat.space").map(|(_, field)| field);
    let (Field::Text(text) | Field::Other(text)) =
        tag.unwrap_or_else(|| fields.get_or_part("free_space", "Stats", "stat.space"))
    else {
        return None;
    };
    FreeSpace::new(text.parse().ok()?)
}

const WEIGHT_KEYS: [&str; 2] = ["weight", "Weight"];

fn read_weight(address: &str, fields: &Fields<'_>) -> Result<NonZeroU16, ServiceListError> {
    let field = fields.get(&WEIGHT_KEYS);
    let refused =
        || ServiceListError::Weight { address: address.to_owned(), text: field.to_json() };
    let Some(number) = field.integer().map_err(|_| refused())? else {
        return Ok(NonZeroU16::MIN);
    };
    u16::try_from(number).ok().and_then(NonZeroU16::new).ok_or_else(refused)
}

fn read_max_load(
    address: &str,
    fields: &Fields<'_>,
) -> Result<Option<NonZeroU32>, ServiceListError> {
    let field = fields.get(&["max_load"]);
    let refused =
        || ServiceListError::MaxLoad { address: address.to_owned(), text: field.to_json() };
    let Some(number) = field.integer().map_err(|_| refused())? else { return Ok(None) };
    let max_load = u32::try_from(number).ok().and_then(NonZeroU32::new).ok_or_else(refused)?;
    Ok(Some(max_load))
}

/// What follows from the scores and locks of a service.
#[derive(Default)]
struct ScoreState {
    /// `None` if the list has no score for the service.
    score: Option<i64>,
    is_put_locked: bool,
}

/// `docs/formats.md` describes the rule.
fn read_score_state(address: &str, fields: &Fields<'_>) -> Result<ScoreState, ServiceListError> {
    let read_score = |field: Field<'_>| {
        field
            .integer()
            .map_err(|text| ServiceListError::Score { address: address.to_owned(), text })
    };
    let single_score = read_score(fields.get(&["score", "Score"]))?;
    let put_score = read_score(fields.get_or_part("score.put", "Scores", "put"))?;
    let get_score = read_score(fields.get_or_part("score.get", "Scores", "get"))?;

    // A put-locked service keeps its bases. The score 0 would drain it, so it gets another.
    if put_score == Some(0) && get_score.is_some_and(|score| score > 0) {
        return Ok(ScoreState { score: get_score, is_put_locked: true });
    }
    // Without a score for reads, only the locks tell a put-locked service from a drained one.
    let score = single_score.or(put_score);
    if score == Some(0) && get_score.is_none() && is_locked_for_put_alone(fields) {
        return Ok(ScoreState { score: Some(Service::DEFAULT_SCORE), is_put_locked: true });
    }

    match fields.get(&["put_locked"]).boolean() {
        Ok(flag) => Ok(ScoreState { score, is_put_locked: flag.unwrap_or(false) }),
        Err(text) => Err(ServiceListError::PutLocked { address: address.to_owned(), text }),
    }
}

fn is_locked_for_put_alone(fields: &Fields<'_>) -> bool {
    let lock = |key, part| fields.get_or_part(key, "Locks", part).boolean();
    // The scores decide, so a lock that can't be read is not an error.
    lock("tag.putlock", "put") == Ok(Some(true)) && lock("tag.getlock", "get") == Ok(Some(false))
}

/// A lock at the score 0 is a person's wish to empty the service, however full its disk is.
fn is_locked(fields: &Fields<'_>) -> bool {
    let locks =
        [fields.get(&["tag.lock", "Locked"]), fields.get_or_part("tag.putlock", "Locks", "put")];
    locks.into_iter().any(|lock| lock.boolean() == Ok(Some(true)))
}

impl IntoIterator for ServiceList {
    type Item = Service;
    type IntoIter = std::vec::IntoIter<Service>;

    fn into_iter(self) -> Self::IntoIter {
        self.services.into_iter()
    }
}
