//! The keys `at_most` and `max_load` of a rules file: their JSON, and their effect on a topology.

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU16, NonZeroU32};
use std::slice;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

use super::naming::set_by_name;
use super::values::{by_name, level_named, unquoted};
use super::{Naming, RulesFile};
use crate::cluster::{InputError, Level, ServiceIndex, Topology, TopologyError};
use crate::util::{Shown, read_whole};

/// The name in `max_load` that stands for all services.
pub(super) const ALL: &str = "*";

/// The value of `at_most`: one object with the caps of levels, and then those of domains.
#[derive(Default)]
pub(super) struct Caps {
    pub(super) levels: BTreeMap<Level, u16>,
    pub(super) domains: BTreeMap<String, NonZeroU16>,
}

impl Serialize for Caps {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let levels = self.levels.iter().map(|(level, &cap)| (level.to_string(), cap));
        let domains = self.domains.iter().map(|(name, cap)| (name.clone(), cap.get()));
        serializer.collect_map(levels.chain(domains))
    }
}

impl<'de> Deserialize<'de> for Caps {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut caps = Self::default();
        for (name, value) in &by_name(deserializer)? {
            if let Some(level) = level_named(name) {
                if caps.levels.insert(level, number(name, value, "1 to 65535")?).is_some() {
                    let text = format_args!("{level} stands twice: expected it once");
                    return Err(D::Error::custom(text));
                }
            } else {
                caps.domains.insert(name.to_owned(), number(name, value, "1 to 65535")?);
            }
        }
        Ok(caps)
    }
}

/// Reads a whole number, which may be in quotes. `name` and `range` are for the error.
fn number<T: std::str::FromStr, E: Error>(
    name: &str,
    value: &Value,
    range: impl fmt::Display,
) -> Result<T, E> {
    let text = unquoted(value);
    read_whole(&text).ok_or_else(|| {
        let (name, text) = (Shown(name), Shown(&text));
        E::custom(format_args!("{name} has the maximum {text}: expected a whole number, {range}"))
    })
}

/// Reads `max_load`: a number for all services, or an object with numbers by name.
pub(super) fn read_max_loads<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, NonZeroU32>, D::Error> {
    deserializer.deserialize_any(MaxLoads)
}

/// Reads `max_load` directly, since a [`Value`] would hide a name that stands twice.
struct MaxLoads;

impl<'de> Visitor<'de> for MaxLoads {
    type Value = BTreeMap<String, NonZeroU32>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a whole number, 1 or more, or an object with such numbers")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Self::Value, A::Error> {
        let named = by_name(MapAccessDeserializer::new(map))?.into_iter();
        named.map(|(name, it)| number(&name, &it, "1 or more").map(|most| (name, most))).collect()
    }

    fn visit_str<E: Error>(self, all: &str) -> Result<Self::Value, E> {
        Ok([(ALL.to_owned(), number("max_load", &all.into(), "1 or more")?)].into())
    }

    fn visit_u64<E: Error>(self, all: u64) -> Result<Self::Value, E> {
        self.visit_str(&all.to_string())
    }

    fn visit_i64<E: Error>(self, all: i64) -> Result<Self::Value, E> {
        self.visit_str(&all.to_string())
    }

    fn visit_f64<E: Error>(self, all: f64) -> Result<Self::Value, E> {
        self.visit_str(&all.to_string())
    }

    fn visit_unit<E: Error>(self) -> Result<Self::Value, E> {
        Ok(BTreeMap::new())
    }
}

pub(super) fn write_max_loads<S: Serializer>(
    named: &BTreeMap<String, NonZeroU32>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match named.get(ALL) {
        Some(all) if named.len() == 1 => all.serialize(serializer),
        _ => named.serialize(serializer),
    }
}

impl RulesFile {
    /// The topology with the maximum loads of the file. `select` finds the services of a name.
    fn with_max_loads<E>(
        &self,
        topology: Topology,
        select: impl Fn(&String) -> Result<Vec<ServiceIndex>, E>,
    ) -> Result<Topology, E> {
        if self.max_load.is_empty() {
            return Ok(topology);
        }
        let all = self.max_load.get(ALL).copied();
        let mut loads: Vec<_> =
            topology.services().iter().map(|it| all.or(it.max_load())).collect();
        let named = self.max_load.iter().filter(|(name, _)| *name != ALL);
        let named = named.map(|(name, &most)| (name.clone(), most));
        set_by_name(&topology, named, &mut loads, |name, _| select(name))?;
        Ok(topology.with_values(&loads, |service, &most| service.with_max_load(most)))
    }

    /// The topology with the maximum loads and the caps of the file, whose names must be exact.
    pub(super) fn limit(&self, topology: &Topology) -> Result<Topology, TopologyError> {
        let capped = match self.at_most_in.len() {
            0 => topology.clone(),
            _ => topology.with_at_most(self.at_most_in.iter().map(|(name, &cap)| (name, cap)))?,
        };
        self.with_max_loads(capped, |name| topology.select_all([name]))
    }
}

impl Naming<'_> {
    /// Gives the maximum loads and the caps of a file to a topology with the same services.
    pub(super) fn limit(
        self,
        file: &RulesFile,
        topology: Topology,
    ) -> Result<Topology, InputError> {
        let topology = match file.at_most_in.len() {
            0 => topology,
            _ => topology.with_named_caps(self.caps(file)?),
        };
        file.with_max_loads(topology, |name| self.services("max_load", slice::from_ref(name)))
    }

    /// The caps of a file, by the exact names of their domains.
    pub(crate) fn caps(
        self,
        file: &RulesFile,
    ) -> Result<BTreeMap<Box<str>, NonZeroU16>, InputError> {
        let mut caps = BTreeMap::<_, NonZeroU16>::new();
        for (name, &cap) in &file.at_most_in {
            for found in self.all("at_most", slice::from_ref(name))? {
                if self.cluster.in_location(&found).is_empty() {
                    let error = InputError::new(format!("{name:?} is not a location"));
                    return Err(error.with_hint("name a site, a rack or a host").under("at_most"));
                }
                caps.entry(found.into()).and_modify(|it| *it = cap.min(*it)).or_insert(cap);
            }
        }
        Ok(caps)
    }
}
