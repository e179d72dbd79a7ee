//! The rules file, and how it is applied to a list of services and a mapping.

mod limits;
mod locations;
mod names;
mod sizes;
mod values;
mod weights;

pub use limits::Caps;
pub(crate) use values::{level_named, names, read_by_name, texts, truth, unquoted, whole};

use std::collections::BTreeMap;
use std::fmt::Display;
use std::num::NonZeroU32;
use std::str::FromStr;
use std::{fmt, iter, mem};

use itertools::Itertools;
use serde::de::Deserializer;
use serde::{Deserialize, Serialize, Serializer};
use thiserror::Error;

use self::limits::{read_max_loads, write_max_loads};
use self::values::{
    read_digits, read_load_level, read_locations, read_min_dist, read_parsed, read_proxies,
    read_replicas, read_some_parsed, read_weights,
};
use crate::cluster::{
    Base, Bytes, Digits, InputError, Level, ListOptions, LoadLevel, Location, MinDist,
    MissingLocation, RuleKey, Rules, RulesError, RulesObject, Size, Tolerance, Topology,
    read_services,
};
use crate::mapping::{Naming, PrefixMapping};
use crate::options::RebalanceOptions;
use crate::util::{Shown, read_whole};

/// A rules file of the command line: what `meta0 rules` prints and `--rules` reads.
///
/// Reads and writes with serde. Every key is optional, and unknown keys are rejected. Without a
/// key, the default of the command line applies. `docs/formats.md` describes the keys.
///
/// # Examples
///
/// ```
/// use meta0::files::{Degradation, RulesFile};
/// use meta0::review::Wish;
///
/// let text = r#"{"min_dist": 2, "degradation": "auto", "drained": ["host3"]}"#;
/// let file: RulesFile = serde_json::from_str(text)?;
/// assert_eq!(file.degradation, Some(Degradation::Auto));
///
/// let services = r#"[{"address": "a", "location": "host1.d"}, {"address": "b", "location": "host2.d"},
///     {"address": "c", "location": "host3.d"}]"#;
/// let setup = file.apply(services, r#"{"0000": ["a", "b", "c"]}"#)?;
/// let refusal = setup.review(&Wish::rebalance()).unwrap_err();
/// assert!(refusal.to_string().contains("a base can have at most 2 replicas, not 3"), "{refusal}");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = "an object with rules")]
#[non_exhaustive]
pub struct RulesFile {
    /// The maximum number of replicas of a base in a domain. In a [merge](RulesFile::merge), empty caps
    /// take all stated caps back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_most: Option<Caps>,
    /// The [size of a base](Topology::with_base_size).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base_size: Option<Bytes>,
    /// How many domains of the level can fail while every base keeps its quorum.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_some_parsed")]
    pub degradation: Option<Degradation>,
    /// The number of hex digits that name a base. Defaults to the
    /// [fewest that the mapping fits](PrefixMapping::with_fewest_digits).
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_digits")]
    pub digits: Option<Digits>,
    /// Services that get no replicas and lose those that they have.
    #[serde(alias = "drain", skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    pub drained: Vec<String>,
    /// Services that keep their replicas and get no new ones.
    #[serde(alias = "hold", skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    pub held: Vec<String>,
    /// Bases that keep their services.
    #[serde(alias = "hold_base", skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "names")]
    pub held_bases: Vec<String>,
    /// The domains that get equal loads.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_load_level")]
    pub level: Option<LoadLevel>,
    /// The locations of the services by address or ID. One counts if the listed one lacks levels.
    /// [`RulesFile::store_locations`] takes them from a list.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "read_locations")]
    pub location: BTreeMap<String, Location>,
    /// Whether a service without a location is on the [host of its address](MissingLocation::UseHost),
    /// and [bare host names](Topology::with_host_locations) are hosts.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    pub location_from_address: Option<bool>,
    /// The [maximum load](crate::Service::with_max_load) of each service that a name stands for.
    /// The name `*` stands for all.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[serde(deserialize_with = "read_max_loads", serialize_with = "write_max_loads")]
    pub max_load: BTreeMap<String, NonZeroU32>,
    /// The smallest distance between two replicas of a base.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_min_dist")]
    pub min_dist: Option<MinDist>,
    /// The name of the namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The proxies of the namespace, as `HOST:PORT` or URLs.
    #[serde(alias = "proxy", skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "read_proxies")]
    pub proxies: Vec<String>,
    /// The number of replicas of each base. Defaults to 3, or the larger number that all bases have.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_replicas")]
    pub replicas: Option<u16>,
    /// The sizes of the services by address or ID, for a list that has no size or weight for them.
    /// [`RulesFile::store_sizes`] takes them from a list that has some.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "read_weights")]
    pub size: BTreeMap<String, Size>,
    /// Whether crowded bases are invalid.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    pub spread: Option<bool>,
    /// How far a load may be outside its fair share.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_some_parsed")]
    pub tolerance: Option<Tolerance>,
    /// The weights of services and locations. They override sizes, and without a unit they count in theirs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "read_weights")]
    pub weight: BTreeMap<String, Size>,
    /// The number in a list of services that is their weight, such as `tag.capacity`. Defaults to
    /// the size. It counts when the list is [read](RulesFile::list_options).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weight_from: Option<String>,
}

impl RulesFile {
    /// The digits of a first mapping.
    #[must_use]
    pub fn digits(&self) -> Digits {
        self.digits.unwrap_or_default()
    }

    /// What to do with services without a location.
    #[must_use]
    pub const fn missing_location(&self) -> MissingLocation {
        match self.location_from_address {
            Some(true) => MissingLocation::UseHost,
            Some(false) | None => MissingLocation::Refuse,
        }
    }

    /// The options with which to [read](crate::read_services) a list for these rules.
    #[must_use]
    pub fn list_options(&self) -> ListOptions<'_> {
        ListOptions {
            without_location: self.missing_location(),
            weight_from: self.weight_from.as_deref(),
            awaits_rules: true,
        }
    }

    /// Whether the key `at_most` is empty.
    pub(crate) fn takes_caps_back(&self) -> bool {
        self.at_most.as_ref().is_some_and(Caps::is_empty)
    }

    /// The rules.
    ///
    /// # Errors
    ///
    /// [`RulesError`] if no base could ever satisfy them.
    pub fn rules(&self) -> Result<Rules, RulesError> {
        self.rules_with(None)
    }

    /// The rules that assume some replicas, unless the file states them.
    fn rules_with(&self, assumed_replicas: Option<u16>) -> Result<Rules, RulesError> {
        let replicas = self.replicas.or(assumed_replicas).unwrap_or(Rules::default().replicas());
        let degradation = match self.degradation {
            None => 0,
            // This is `replicas - quorum`. With 0 replicas, the conversion below fails.
            Some(Degradation::Auto) => replicas.saturating_sub(1) / 2,
            Some(Degradation::Domains(domains)) => domains,
        };
        let caps = Level::ALL.map(|level| *self.at_most.as_ref()?.levels.get(&level)?);

        Rules::try_from(RulesObject {
            replicas: self.replicas,
            assumed_replicas,
            min_dist: self.min_dist.unwrap_or_default(),
            level: self.level,
            degradation,
            at_most: caps.into(),
            bare_caps: [None; 4].into(),
            spread: self.spread.unwrap_or(false),
        })
    }

    /// The options of a rebalance, without the names of services.
    pub(super) fn options(&self, mapping: &PrefixMapping) -> Result<RebalanceOptions, InputError> {
        let rules = self.rules_with(Some(mapping.implied_replicas()));
        let rules = rules.map_err(|error| InputError::of(&error).under(error.key()))?;
        let bases = self.bases(mapping.digits())?;
        Ok(RebalanceOptions::new(rules)
            .tolerance(self.tolerance.unwrap_or_default())
            .hold_bases(bases))
    }

    /// The held bases.
    ///
    /// # Errors
    ///
    /// [`InputError`] with the first name that is no base of these digits.
    pub fn bases(&self, digits: Digits) -> Result<Vec<Base>, InputError> {
        let parse = |name: &String| {
            Base::parse(name, digits).map_err(|error| InputError {
                unknown: Some(name.as_str().into()),
                ..InputError::of(&error).about(RuleKey::HeldBases)
            })
        };
        self.held_bases.iter().filter(|name| !name.is_empty()).map(parse).collect()
    }

    /// Reads the JSON of a list of services.
    pub(crate) fn read_cluster(&self, json: &str) -> Result<Topology, InputError> {
        let list = read_services(json, self.list_options())
            .map_err(|error| InputError::of(&error).under("services"))?;
        Topology::new(list).map_err(|error| InputError::new(error).under("services"))
    }

    /// Takes over all that `later` states, as the command line does with its options. A value
    /// replaces that of the same key, level or name. Drained and held names are added. Another
    /// namespace, or any proxy, replaces all proxies.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::files::RulesFile;
    ///
    /// let mut file: RulesFile = serde_json::from_str(r#"{"at_most": {"site": 2, "rack": 1}, "held": ["a"]}"#)?;
    /// file.merge(&serde_json::from_str(r#"{"at_most": {"rack": "auto"}, "held": ["b"]}"#)?);
    /// assert_eq!(serde_json::to_string(&file)?, r#"{"at_most":{"site":2},"held":["a","b"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn merge(&mut self, later: &Self) {
        // The pattern names every field, so a new key can't be forgotten here.
        #[rustfmt::skip]
        let Self {
            at_most, base_size, degradation, digits, drained, held, held_bases, level, location,
            location_from_address, max_load, min_dist, namespace, proxies, replicas, size, spread,
            tolerance, weight, weight_from,
        } = later.clone();

        if let Some(caps) = at_most {
            self.at_most = self.at_most.take().unwrap_or_default().followed_by(caps);
        }
        let is_other_namespace =
            namespace.is_some() && self.namespace.is_some() && namespace != self.namespace;
        if is_other_namespace || !proxies.is_empty() {
            self.proxies = proxies;
        }
        self.base_size = base_size.or(self.base_size);
        self.degradation = degradation.or(self.degradation);
        self.digits = digits.or(self.digits);
        self.level = level.or(self.level);
        self.location_from_address = location_from_address.or(self.location_from_address);
        self.min_dist = min_dist.or(self.min_dist);
        self.namespace = namespace.or(self.namespace.take());
        self.replicas = replicas.or(self.replicas);
        self.spread = spread.or(self.spread);
        self.tolerance = tolerance.or(self.tolerance);
        self.weight_from = weight_from.or(self.weight_from.take());
        self.max_load.extend(max_load);
        self.location.extend(location);
        self.size.extend(size);
        self.weight.extend(weight);
        add_names(&mut self.drained, drained);
        add_names(&mut self.held, held);
        add_names(&mut self.held_bases, held_bases);
    }
}

/// Appends the names that a list lacks.
pub(crate) fn add_names(names: &mut Vec<String>, more: Vec<String>) {
    if !more.is_empty() {
        *names = mem::take(names).into_iter().chain(more).unique().collect();
    }
}

/// How many domains of a level can fail while every base keeps its quorum, as a [`RulesFile`] says
/// it.
///
/// Reads and prints as a number or `auto`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Degradation {
    /// The maximum that the number of replicas allows.
    Auto,
    /// This number.
    Domains(u16),
}

impl Display for Degradation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Auto => f.write_str("auto"),
            Self::Domains(domains) => domains.fmt(f),
        }
    }
}

impl FromStr for Degradation {
    type Err = DegradationError;

    fn from_str(text: &str) -> Result<Self, DegradationError> {
        match read_whole(text) {
            Some(domains) => Ok(Self::Domains(domains)),
            None if text.eq_ignore_ascii_case("auto") => Ok(Self::Auto),
            None => Err(DegradationError { text: text.to_owned() }),
        }
    }
}

impl Serialize for Degradation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match *self {
            Self::Auto => serializer.serialize_str("auto"),
            Self::Domains(domains) => serializer.serialize_u16(domains),
        }
    }
}

impl<'de> Deserialize<'de> for Degradation {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        read_parsed(deserializer)
    }
}

/// Text that is no [`Degradation`].
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{} is not a degradation: expected a whole number, 0 to 65535, or auto", Shown(text))]
pub struct DegradationError {
    text: String,
}

impl InputError {
    /// The message of another error, followed by those of its sources.
    pub(crate) fn of(error: &dyn std::error::Error) -> Self {
        let mut message = error.to_string();
        for cause in iter::successors(error.source(), |&cause| cause.source()) {
            message = format!("{message}: {cause}");
        }
        Self::new(message)
    }

    pub(crate) fn about(self, rule: RuleKey) -> Self {
        Self { key: rule.to_string(), rule: Some(rule), ..self }
    }
}
