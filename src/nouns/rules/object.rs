//! The serde form of rules. Every reader and writer of rules goes through it.

use serde::{Deserialize, Serialize};

use super::{Rules, RulesError};
use crate::nouns::location::{Level, MinDist};

/// The object that serde reads and writes.
#[derive(Debug, Serialize, Deserialize)]
#[serde(default = "RulesObject::unsaid", deny_unknown_fields)]
pub(crate) struct RulesObject {
    pub(crate) replicas: u16,
    pub(crate) min_dist: MinDist,
    pub(crate) level: Option<Level>,
    pub(crate) degradation: u16,
    pub(crate) at_most: AtMost,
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

impl From<[Option<u16>; 4]> for AtMost {
    fn from([site, rack, host, volume]: [Option<u16>; 4]) -> Self {
        Self { site, rack, host, volume }
    }
}

impl RulesObject {
    /// The defaults of absent keys.
    fn unsaid() -> Self {
        Self { level: None, ..Rules::DEFAULT.into() }
    }
}

impl From<Rules> for RulesObject {
    fn from(rules: Rules) -> Self {
        let Rules { replicas, min_dist, level: _, degradation, at_most } = rules;
        Self {
            replicas: replicas.get(),
            min_dist,
            level: Some(rules.get_level()),
            degradation,
            at_most: at_most.into(),
        }
    }
}

impl TryFrom<RulesObject> for Rules {
    type Error = RulesError;

    fn try_from(object: RulesObject) -> Result<Self, RulesError> {
        let RulesObject { replicas, min_dist, level, degradation, at_most } = object;
        let AtMost { site, rack, host, volume } = at_most;
        let rules = Self { min_dist, level, ..Self::new(replicas)? }.degradation(degradation)?;
        let caps = Level::ALL.into_iter().zip([site, rack, host, volume]);
        let mut caps = caps.filter_map(|(level, cap)| Some((level, cap?)));
        caps.try_fold(rules, |rules, (level, cap)| rules.at_most(level, cap))
    }
}
