//! The rules file, and how it is applied to a list of services and a mapping.

mod gone;
mod limits;
mod naming;
mod values;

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
use self::values::{digits, load_level, min_dist, parsed, proxies, replicas, some_parsed, weights};
use crate::cluster::{
    Base, Digits, InputError, Level, LoadLevel, MinDist, MissingLocation, PrefixError, Rules,
    RulesError, RulesObject, Tolerance, Topology, TopologyError, read_services,
};
use crate::files::decimal_weight::DecimalWeight;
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
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Keys", into = "Keys")]
#[non_exhaustive]
pub struct RulesFile {
    /// The maximum number of replicas of a base in a domain, by level. In a round of a scenario, an
    /// empty map removes all of them.
    pub at_most: Option<BTreeMap<Level, u16>>,
    /// The [caps of single domains](Topology::with_at_most), by name. In a file, they are under
    /// `at_most` too.
    pub at_most_in: BTreeMap<String, NonZeroU16>,
    /// Whether the level is [`cluster`](Rules::cluster_level). This counts only without `level`.
    pub cluster_level: bool,
    /// The weights that aren't whole numbers. In a file, they are under `weight` too.
    pub decimal_weight: BTreeMap<String, DecimalWeight>,
    /// How many domains of the level can fail while every base keeps its quorum.
    pub degradation: Option<Degradation>,
    /// The number of hex digits that name a base. Use [`RulesFile::digits`] for the default.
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
    /// The number of replicas of each base.
    pub replicas: Option<u16>,
    /// Whether crowded bases are invalid.
    pub spread: Option<bool>,
    /// How far a load may be outside its fair share.
    pub tolerance: Option<Tolerance>,
    /// The weights of services and locations that are whole numbers.
    pub weight: BTreeMap<String, NonZeroU64>,
    /// The number in a list of services that is their weight, such as `tag.capacity`.
    pub weight_from: Option<String>,
}

/// A [`RulesFile`] as it is in JSON, where `at_most`, `level` and `weight` each stand for two fields.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename = "RulesFile", expecting = "an object with rules")]
struct Keys {
    #[serde(skip_serializing_if = "Option::is_none")]
    at_most: Option<Caps>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some_parsed")]
    degradation: Option<Degradation>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "digits")]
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
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "load_level")]
    level: Option<LoadLevel>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    location_from_address: Option<bool>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[serde(deserialize_with = "read_max_loads", serialize_with = "write_max_loads")]
    max_load: BTreeMap<String, NonZeroU32>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "min_dist")]
    min_dist: Option<MinDist>,
    #[serde(skip_serializing_if = "Option::is_none")]
    namespace: Option<String>,
    #[serde(alias = "proxy", skip_serializing_if = "Vec::is_empty", deserialize_with = "proxies")]
    proxies: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "replicas")]
    replicas: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "truth")]
    spread: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some_parsed")]
    tolerance: Option<Tolerance>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "weights")]
    weight: BTreeMap<String, DecimalWeight>,
    #[serde(skip_serializing_if = "Option::is_none")]
    weight_from: Option<String>,
}

impl From<Keys> for RulesFile {
    #[rustfmt::skip]
    fn from(keys: Keys) -> Self {
        let Keys {
            at_most, degradation, digits, drained, held, held_bases, min_dist, replicas, spread,
            tolerance, weight_from, namespace, proxies, level, weight: mut decimal_weight, max_load,
            location_from_address,
        } = keys;
        let location_from_address = location_from_address.unwrap_or_default();
        let (at_most, at_most_in) = at_most.map(|caps| (caps.levels, caps.domains)).unzip();
        let at_most_in = at_most_in.unwrap_or_default();
        let whole = decimal_weight.iter().filter_map(|(name, it)| Some((name.clone(), it.whole()?)));
        let weight = whole.collect();
        decimal_weight.retain(|_, weight| weight.whole().is_none());
        let (level, cluster_level) = match level {
            Some(LoadLevel::Domains(level)) => (Some(level), false),
            level => (None, level.is_some()),
        };
        Self {
            at_most, at_most_in, cluster_level, decimal_weight, degradation, digits, drained, held,
            held_bases, level, location_from_address, max_load, min_dist, namespace, proxies,
            replicas, spread, tolerance, weight, weight_from,
        }
    }
}

impl From<RulesFile> for Keys {
    #[rustfmt::skip]
    fn from(file: RulesFile) -> Self {
        let (level, weight) = (file.load_level(), file.weights());
        let location_from_address = file.location_from_address.then_some(true);
        let RulesFile {
            at_most, degradation, digits, drained, held, held_bases, min_dist, replicas, spread,
            tolerance, weight_from, namespace, proxies, max_load, at_most_in: domains, ..
        } = file;
        let levels = at_most.or_else(|| (!domains.is_empty()).then(BTreeMap::new));
        let at_most = levels.map(|levels| Caps { levels, domains });
        Self {
            at_most, degradation, digits, drained, held, held_bases, level, location_from_address,
            max_load, min_dist, namespace, proxies, replicas, spread, tolerance, weight, weight_from,
        }
    }
}

impl RulesFile {
    /// The digits of the namespace.
    #[must_use]
    pub fn digits(&self) -> Digits {
        self.digits.unwrap_or_default()
    }

    fn load_level(&self) -> Option<LoadLevel> {
        self.level.map(LoadLevel::Domains).or(self.cluster_level.then_some(LoadLevel::Cluster))
    }

    /// The whole and the decimal weights.
    fn weights(&self) -> BTreeMap<String, DecimalWeight> {
        let whole = self.weight.iter().map(|(name, &weight)| (name.clone(), weight.into()));
        self.decimal_weight.clone().into_iter().chain(whole).collect()
    }

    /// The rules.
    ///
    /// # Errors
    ///
    /// [`RulesError`] if no base could ever satisfy them.
    pub fn rules(&self) -> Result<Rules, RulesError> {
        let replicas = self.replicas.unwrap_or(Rules::default().replicas());
        let at_most = Level::ALL.map(|level| self.at_most.as_ref()?.get(&level).copied());
        let rules = RulesObject {
            replicas,
            min_dist: self.min_dist.unwrap_or_default(),
            level: self.load_level(),
            degradation: match self.degradation {
                None => 0,
                Some(Degradation::Auto) => replicas.saturating_sub(1) / 2,
                Some(Degradation::Domains(domains)) => domains,
            },
            at_most: at_most.into(),
            spread: self.spread.unwrap_or_default(),
        };
        rules.try_into()
    }

    /// The options for a rebalance: the rules, the tolerance, and what is drained and held. They
    /// take only exact names, and lack what [`RulesFile::weigh`] gives to a topology.
    /// [`RulesFile::apply`] does all that the command line does.
    ///
    /// # Errors
    ///
    /// [`RulesFileError`] if the rules or the names of bases are wrong.
    pub fn options(&self) -> Result<RebalanceOptions, RulesFileError> {
        let bases = self.held_bases.iter().map(|base| Base::parse(base, self.digits()));
        let bases: Vec<_> = bases.collect::<Result<_, _>>().map_err(RulesFileError::HeldBase)?;
        let options = RebalanceOptions::new(self.rules().map_err(RulesFileError::Rules)?);
        let options = options.tolerance(self.tolerance.unwrap_or_default());
        Ok(options.drain(&self.drained).hold(&self.held).hold_bases(bases))
    }

    pub(crate) fn read_cluster(&self, json: &str) -> Result<Topology, InputError> {
        let uses_hosts = self.location_from_address;
        let missing = if uses_hosts { MissingLocation::UseHost } else { MissingLocation::Refuse };
        let services = read_services(json, missing).map_err(|error| InputError::of(&error));
        let cluster = services.and_then(|list| Topology::new(list).map_err(InputError::new));
        let cluster = cluster.map_err(|error| error.under("services"))?;
        let hosts = uses_hosts.then(|| cluster.with_host_locations()).flatten();
        Ok(hosts.unwrap_or(cluster))
    }

    pub(crate) fn read_mapping(
        &self,
        json: &str,
        cluster: &Topology,
    ) -> Result<PrefixMapping, InputError> {
        PrefixMapping::from_json_resolved(json, self.digits(), cluster)
            .map_err(|error| InputError::of(&error).under("mapping"))
    }

    /// Takes over the rules that another file has: `replicas`, `min_dist`, `level`, `degradation`,
    /// `at_most`, `spread`.
    pub fn change_rules(&mut self, other: &Self) {
        #[rustfmt::skip]
        let Self {
            replicas, min_dist, level, cluster_level, degradation, at_most, at_most_in, spread,
            max_load: _, digits: _, tolerance: _, drained: _, held: _, held_bases: _,
            weight: _, decimal_weight: _, weight_from: _, namespace: _, proxies: _,
            location_from_address: _,
        } = other;
        self.replicas = replicas.or(self.replicas);
        self.min_dist = min_dist.or(self.min_dist);
        if other.load_level().is_some() {
            (self.level, self.cluster_level) = (*level, *cluster_level);
        }
        self.spread = spread.or(self.spread);
        self.degradation = degradation.or(self.degradation);
        if at_most.is_some() || !at_most_in.is_empty() {
            self.at_most.clone_from(at_most);
            self.at_most_in.clone_from(at_most_in);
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
        parsed(deserializer)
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
