//! The serde form of rules. Every reader and writer of rules goes through it.

use std::fmt;
use std::str::FromStr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Rules, RulesError};
use crate::cluster::location::{Level, LocationError, MinDist};

/// The object that serde reads and writes.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct RulesObject {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) replicas: Option<u16>,
    /// The number of a mapping, if none is stated. `None` for the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) assumed_replicas: Option<u16>,
    pub(crate) min_dist: MinDist,
    pub(crate) level: Option<LoadLevel>,
    pub(crate) degradation: u16,
    pub(crate) at_most: AtMost,
    /// Only rules in force have them. Such a level had its default cap, which it gets again.
    #[serde(skip_serializing_if = "AtMost::is_empty")]
    pub(crate) bare_caps: AtMost,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) spread: bool,
}

/// The value of the key `level`: the domains that get equal loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LoadLevel {
    /// No domains get equal loads: the weights of services count in the whole cluster.
    Cluster,
    /// The domains of this level.
    Domains(Level),
}

const CLUSTER: &str = "cluster";

impl fmt::Display for LoadLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster => f.write_str(CLUSTER),
            Self::Domains(level) => level.fmt(f),
        }
    }
}

impl FromStr for LoadLevel {
    type Err = LocationError;

    fn from_str(text: &str) -> Result<Self, LocationError> {
        if text == CLUSTER { Ok(Self::Cluster) } else { text.parse().map(Self::Domains) }
    }
}

impl Serialize for LoadLevel {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for LoadLevel {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        const NAMES: &[&str] = &[CLUSTER, "site", "rack", "host", "volume"];
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(|_| D::Error::unknown_variant(&text, NAMES))
    }
}

/// The caps that are set.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AtMost {
    #[serde(skip_serializing_if = "Option::is_none")]
    site: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rack: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    host: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    volume: Option<u16>,
}

impl AtMost {
    pub(crate) const fn by_level(&self) -> [Option<u16>; 4] {
        [self.site, self.rack, self.host, self.volume]
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_level() == [None; 4]
    }
}

/// Prints as `site=2,rack=1`.
impl fmt::Display for AtMost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = |level: Level| Some(format!("{level}={}", self.by_level()[level.index()]?));
        let words: Vec<_> = Level::ALL.into_iter().filter_map(word).collect();
        f.write_str(&words.join(","))
    }
}

impl From<[Option<u16>; 4]> for AtMost {
    fn from([site, rack, host, volume]: [Option<u16>; 4]) -> Self {
        Self { site, rack, host, volume }
    }
}

impl From<Rules> for RulesObject {
    fn from(rules: Rules) -> Self {
        let Rules { replicas, min_dist, level, degradation, at_most, spread } = rules;
        let is_found = rules.get_replicas().is_none() && replicas != Rules::DEFAULT.replicas;
        Self {
            replicas: rules.get_replicas(),
            assumed_replicas: is_found.then(|| rules.replicas()),
            min_dist,
            level: Some(level),
            degradation,
            at_most: at_most.into(),
            bare_caps: AtMost::default(),
            spread,
        }
    }
}

impl TryFrom<RulesObject> for Rules {
    type Error = RulesError;

    fn try_from(object: RulesObject) -> Result<Self, RulesError> {
        let RulesObject { min_dist, degradation, at_most, bare_caps, spread, .. } = &object;
        let level = object.level.unwrap_or(Self::DEFAULT.level);
        // The setters reject the values that no base could satisfy.
        let counted = match object.replicas {
            Some(replicas) => Self::new(replicas)?,
            None => Self::DEFAULT
                .assuming(object.assumed_replicas.unwrap_or(Self::DEFAULT.replicas()))?,
        };
        let mut rules = Self { min_dist: *min_dist, level, spread: *spread, ..counted };
        rules = rules.degradation(*degradation)?;

        for (capped_level, cap) in Level::ALL.into_iter().zip(at_most.by_level()) {
            if let Some(cap) = cap {
                rules = rules.at_most(capped_level, cap)?;
            }
        }

        for (level, cap) in Level::ALL.into_iter().zip(bare_caps.by_level()) {
            if let Some(cap) = cap {
                rules = rules.at_most(level, cap)?.default_cap(level);
            }
        }
        Ok(rules)
    }
}
