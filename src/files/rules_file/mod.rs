//! The rules file, and how it is applied to a list of services and a mapping.

mod gone;
mod limits;
mod tags;
mod values;
mod weights;

pub(crate) use values::{level_named, names, texts, truth, unquoted, whole};

use std::collections::BTreeMap;
use std::fmt;
use std::fmt::Display;
use std::num::{NonZeroU16, NonZeroU32, NonZeroU64};
use std::str::FromStr;

use serde::de::Deserializer;
use serde::{Deserialize, Serialize, Serializer};
use thiserror::Error;

use self::limits::{Caps, read_max_loads, write_max_loads};
use self::values::{
    read_digits, read_load_level, read_min_dist, read_parsed, read_proxies, read_replicas,
    read_some_parsed, read_weights,
};
use crate::cluster::{
    Base, DecimalWeight, Digits, InputError, Level, LoadLevel, MinDist, MissingLocation,
    PrefixError, Rules, RulesError, RulesObject, Tolerance, Topology, TopologyError, read_services,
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
/// use meta0::{PrefixMapping, Service, Topology};
///
/// let text = r#"{"digits": 1, "min_dist": 2, "degradation": "auto", "drained": ["rack1.host3"], "weight": {"a": 2}}"#;
/// let file: RulesFile = serde_json::from_str(text)?;
/// assert_eq!(file.degradation, Some(Degradation::Auto));
///
/// let service = |(name, location): (&str, &str)| Ok(Service::new(name, location.parse()?));
/// let services = [("a", "rack1.host1.d"), ("b", "rack1.host2.d"), ("c", "rack1.host3.d")];
/// let services: Result<Vec<_>, meta0::parts::LocationError> = services.into_iter().map(service).collect();
/// let topology = file.weigh(&Topology::new(services?)?)?;
/// let mapping = PrefixMapping::from_json(r#"{"0000": ["a", "b", "c"]}"#, file.digits())?;
/// let error = mapping.rebalance(&topology, &file.options()?).unwrap_err();
/// assert!(error.to_string().contains("a base can have at most 2 replicas, not 3"), "{error}");
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Keys", into = "Keys")]
#[non_exhaustive]
pub struct RulesFile {
    /// The maximum number of replicas of a base in a domain, by level. The cap `None`, which a file has
    /// as `auto`, is the [default](Rules::in_force). In a round of a scenario, an empty map takes all
    /// stated caps back.
    pub at_most: Option<BTreeMap<Level, Option<u16>>>,
    /// The [caps of single domains](Topology::with_at_most), by name. In a file, they are under
    /// `at_most` too.
    pub at_most_in: BTreeMap<String, NonZeroU16>,
    /// Whether the level is [`cluster`](Rules::cluster_level). This counts only without `level`.
    pub cluster_level: bool,
    /// The weights that aren't whole numbers. In a file, they are under `weight` too.
    pub decimal_weight: BTreeMap<String, DecimalWeight>,
    /// How many domains of the level can fail while every base keeps its quorum.
    pub degradation: Option<Degradation>,
    /// The number of hex digits that name a base. Defaults to the
    /// [fewest that the mapping fits](PrefixMapping::with_fewest_digits).
    pub digits: Option<Digits>,
    /// Services that get no replicas and lose those that they have.
    pub drained: Vec<String>,
    /// Services that keep their replicas and get no new ones.
    pub held: Vec<String>,
    /// Bases that keep their services.
    pub held_bases: Vec<String>,
    /// The level whose domains get equal loads.
    pub level: Option<Level>,
    /// Whether a service without a location is on the [host of its address](MissingLocation::UseHost),
    /// and [bare host names](Topology::with_host_locations) are hosts.
    pub location_from_address: bool,
    /// The [maximum load](crate::Service::with_max_load) of each service that a name stands for.
    /// The name `*` stands for all.
    pub max_load: BTreeMap<String, NonZeroU32>,
    /// The smallest distance between two replicas of a base.
    pub min_dist: Option<MinDist>,
    /// The name of the namespace.
    pub namespace: Option<String>,
    /// The proxies of the namespace, as `HOST:PORT` or URLs.
    pub proxies: Vec<String>,
    /// The number of replicas of each base. [`RulesFile::rules_for`] has the default.
    pub replicas: Option<u16>,
    /// Whether crowded bases are invalid.
    pub spread: Option<bool>,
    /// How far a load may be outside its fair share.
    pub tolerance: Option<Tolerance>,
    /// The weights of services and locations that are whole numbers.
    pub weight: BTreeMap<String, NonZeroU64>,
    /// The number in a list of services that is their weight, such as `tag.capacity`. Defaults to
    /// the [size](crate::parts::ServiceList::size_key).
    pub weight_from: Option<String>,
}

/// A [`RulesFile`] as it is in JSON, where `at_most`, `level` and `weight` each stand for two fields.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename = "RulesFile", expecting = "an object with rules")]
struct Keys {
    #[serde(skip_serializing_if = "Option::is_none")]
    at_most: Option<Caps>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_some_parsed")]
    degradation: Option<Degradation>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_digits")]
    digits: Option<Digits>,
    #[serde(alias = "drain", skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    drained: Vec<String>,
    #[serde(alias = "hold", skip_serializing_if = "Vec::is_empty", deserialize_with = "names")]
    held: Vec<String>,
    #[serde(
        alias = "hold_base",
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "names"
    )]
    held_bases: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_load_level")]
    level: Option<LoadLevel>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    location_from_address: Option<bool>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[serde(deserialize_with = "read_max_loads", serialize_with = "write_max_loads")]
    max_load: BTreeMap<String, NonZeroU32>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_min_dist")]
    min_dist: Option<MinDist>,
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<String>,
    #[serde(alias = "proxy", skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "read_proxies")]
    proxies: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_replicas")]
    replicas: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    spread: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "read_some_parsed")]
    tolerance: Option<Tolerance>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "read_weights")]
    weight: BTreeMap<String, DecimalWeight>,
    #[serde(skip_serializing_if = "Option::is_none")]
    weight_from: Option<String>,
}

impl From<Keys> for RulesFile {
    fn from(keys: Keys) -> Self {
        let (at_most, at_most_in) = match keys.at_most {
            Some(caps) => (Some(caps.levels), caps.domains),
            None => (None, BTreeMap::new()),
        };
        let level = match keys.level {
            Some(LoadLevel::Domains(level)) => Some(level),
            Some(LoadLevel::Cluster) | None => None,
        };

        let mut whole_weights = BTreeMap::new();
        let mut decimal_weights = BTreeMap::new();
        for (name, weight) in keys.weight {
            if let Some(whole_weight) = weight.whole() {
                whole_weights.insert(name, whole_weight);
            } else {
                decimal_weights.insert(name, weight);
            }
        }

        Self {
            at_most,
            at_most_in,
            cluster_level: keys.level == Some(LoadLevel::Cluster),
            decimal_weight: decimal_weights,
            degradation: keys.degradation,
            digits: keys.digits,
            drained: keys.drained,
            held: keys.held,
            held_bases: keys.held_bases,
            level,
            location_from_address: keys.location_from_address.unwrap_or(false),
            max_load: keys.max_load,
            min_dist: keys.min_dist,
            namespace: keys.namespace,
            proxies: keys.proxies,
            replicas: keys.replicas,
            spread: keys.spread,
            tolerance: keys.tolerance,
            weight: whole_weights,
            weight_from: keys.weight_from,
        }
    }
}

impl From<RulesFile> for Keys {
    fn from(file: RulesFile) -> Self {
        let level = file.load_level();
        let weight = file.weights();
        let at_most = if file.has_at_most() {
            Some(Caps { levels: file.at_most.unwrap_or_default(), domains: file.at_most_in })
        } else {
            None
        };

        Self {
            at_most,
            degradation: file.degradation,
            digits: file.digits,
            drained: file.drained,
            held: file.held,
            held_bases: file.held_bases,
            level,
            // The key is written only if it is true.
            location_from_address: file.location_from_address.then_some(true),
            max_load: file.max_load,
            min_dist: file.min_dist,
            namespace: file.namespace,
            proxies: file.proxies,
            replicas: file.replicas,
            spread: file.spread,
            tolerance: file.tolerance,
            weight,
            weight_from: file.weight_from,
        }
    }
}

impl RulesFile {
    /// The digits of a first mapping.
    #[must_use]
    pub fn digits(&self) -> Digits {
        self.digits.unwrap_or_default()
    }

    /// Whether the file has the key `at_most`, even if it is empty.
    fn has_at_most(&self) -> bool {
        self.at_most.is_some() || !self.at_most_in.is_empty()
    }

    /// Whether the key `at_most` is empty.
    pub(crate) fn takes_caps_back(&self) -> bool {
        self.at_most.as_ref().is_some_and(BTreeMap::is_empty) && self.at_most_in.is_empty()
    }

    /// The value of the key `level`.
    fn load_level(&self) -> Option<LoadLevel> {
        match self.level {
            Some(level) => Some(LoadLevel::Domains(level)),
            None if self.cluster_level => Some(LoadLevel::Cluster),
            None => None,
        }
    }

    /// The whole and the decimal weights. If a name has both, the whole weight counts.
    fn weights(&self) -> BTreeMap<String, DecimalWeight> {
        let mut weights = self.decimal_weight.clone();
        for (name, &whole_weight) in &self.weight {
            weights.insert(name.clone(), whole_weight.into());
        }
        weights
    }

    /// The rules.
    ///
    /// # Errors
    ///
    /// [`RulesError`] if no base could ever satisfy them.
    pub fn rules(&self) -> Result<Rules, RulesError> {
        let replicas = self.replicas.unwrap_or(Rules::default().replicas());
        let degradation = match self.degradation {
            None => 0,
            // This is `replicas - quorum`. With 0 replicas, the conversion below fails.
            Some(Degradation::Auto) => replicas.saturating_sub(1) / 2,
            Some(Degradation::Domains(domains)) => domains,
        };
        let caps = Level::ALL.map(|level| *self.at_most.as_ref()?.get(&level)?);

        Rules::try_from(RulesObject {
            replicas,
            min_dist: self.min_dist.unwrap_or_default(),
            level: self.load_level(),
            degradation,
            at_most: caps.into(),
            spread: self.spread.unwrap_or(false),
        })
    }

    /// The rules for a mapping. If the file states no replicas, they are 3, or the larger number that
    /// all bases have.
    ///
    /// # Errors
    ///
    /// Those of [`RulesFile::rules`].
    pub fn rules_for(&self, mapping: &PrefixMapping) -> Result<Rules, RulesError> {
        self.completed_by(mapping).rules()
    }

    /// The file with the digits and the replicas that it leaves to a mapping.
    pub(crate) fn completed_by(&self, mapping: &PrefixMapping) -> Self {
        let replicas = self.replicas.or_else(|| {
            let common = u16::try_from(mapping.common_replicas()?).ok()?;
            Some(common.max(Rules::default().replicas()))
        });
        Self { replicas, digits: Some(mapping.digits()), ..self.clone() }
    }

    /// The options for a rebalance: the rules, the tolerance, and what is drained and held. They
    /// take only exact names, and lack what [`RulesFile::weigh`] gives to a topology.
    /// [`RulesFile::apply`] does all that the command line does.
    ///
    /// # Errors
    ///
    /// [`RulesFileError`] if the rules or the names of bases are wrong.
    pub fn options(&self) -> Result<RebalanceOptions, RulesFileError> {
        let mut held_bases = Vec::new();
        for name in &self.held_bases {
            held_bases.push(Base::parse(name, self.digits()).map_err(RulesFileError::HeldBase)?);
        }
        let rules = self.rules().map_err(RulesFileError::Rules)?;

        Ok(RebalanceOptions::new(rules)
            .tolerance(self.tolerance.unwrap_or_default())
            .drain(&self.drained)
            .hold(&self.held)
            .hold_bases(held_bases))
    }

    /// Reads a list of services. Of the keys of the file, only `location_from_address` applies. The
    /// file gets the `weight_from` that it leaves to the list.
    pub(crate) fn read_cluster(&mut self, json: &str) -> Result<Topology, InputError> {
        let without_location = if self.location_from_address {
            MissingLocation::UseHost
        } else {
            MissingLocation::Refuse
        };
        let list = read_services(json, without_location)
            .map_err(|error| InputError::of(&error).under("services"))?;
        if self.weight_from.is_none() {
            self.weight_from = list.size_key().map(str::to_owned);
        }
        let cluster =
            Topology::new(list).map_err(|error| InputError::new(error).under("services"))?;

        if self.location_from_address
            && let Some(on_hosts) = cluster.with_host_locations()
        {
            return Ok(on_hosts);
        }
        Ok(cluster)
    }

    pub(crate) fn read_mapping(
        &self,
        json: &str,
        cluster: &Topology,
    ) -> Result<PrefixMapping, InputError> {
        let mapping = PrefixMapping::from_json(json, Digits::MAX)
            .and_then(|dump| dump.resolve(cluster).with_digits(self.digits()))
            .map_err(|error| InputError::of(&error).under("mapping"))?;
        Ok(if self.digits.is_some() { mapping } else { mapping.with_fewest_digits() })
    }

    /// Takes over the rules that another file has: `replicas`, `min_dist`, `level`, `degradation`,
    /// `at_most`, `spread`. A cap replaces only that of the same level or name.
    pub fn change_rules(&mut self, other: &Self) {
        // The pattern names every field, so a new key can't be forgotten here.
        #[rustfmt::skip]
        let Self {
            replicas, min_dist, level, cluster_level, degradation, at_most, at_most_in, spread,
            max_load: _, digits: _, tolerance: _, drained: _, held: _, held_bases: _,
            weight: _, decimal_weight: _, weight_from: _, namespace: _, proxies: _,
            location_from_address: _,
        } = other;

        self.replicas = replicas.or(self.replicas);
        self.min_dist = min_dist.or(self.min_dist);
        self.spread = spread.or(self.spread);
        self.degradation = degradation.or(self.degradation);

        // `level` is one key, so its two fields change together.
        if other.load_level().is_some() {
            self.level = *level;
            self.cluster_level = *cluster_level;
        }
        if other.takes_caps_back() {
            self.at_most = Some(BTreeMap::new());
            self.at_most_in.clear();
        } else if other.has_at_most() {
            self.at_most.get_or_insert_default().extend(at_most.iter().flatten());
            self.at_most_in.extend(at_most_in.clone());
        }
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
    type Err = RulesFileError;

    fn from_str(text: &str) -> Result<Self, RulesFileError> {
        match read_whole(text) {
            Some(domains) => Ok(Self::Domains(domains)),
            None if text.eq_ignore_ascii_case("auto") => Ok(Self::Auto),
            None => Err(RulesFileError::Degradation { text: text.to_owned() }),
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

/// Why a [`RulesFile`] gives no rules or weights.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RulesFileError {
    /// No base could ever satisfy the rules.
    #[error(transparent)]
    Rules(RulesError),
    /// A held base has a wrong name.
    #[error("held_bases: {0}")]
    HeldBase(#[source] PrefixError),
    /// Text that is no [`Degradation`].
    #[error("{} is not a degradation: expected a whole number, 0 to 65535, or auto", Shown(text))]
    Degradation {
        /// The text.
        text: String,
    },
    /// A weight is for an unknown service or location.
    #[error("weight: {0}")]
    Weight(#[source] TopologyError),
    /// A weight is above 65,535.
    #[error("weight: {} has weight {weight}: expected 1 to 65535", Shown(name))]
    LargeWeight {
        /// Whose weight it is.
        name: String,
        /// The weight.
        weight: u64,
    },
    /// The weights are in the list of services.
    #[error(
        "weight_from: the weights are in the list of services, under {}: give them to the \
         topology with Topology::with_weight, and clear this key",
        Shown(key)
    )]
    WeightFrom {
        /// The key of the weights in the list.
        key: String,
    },
    /// A cap or a maximum load is for an unknown service or location.
    #[error("at_most or max_load: {0}")]
    Limit(#[source] TopologyError),
}
