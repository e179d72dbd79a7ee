//! The keys of a plan file, each with a value of its type and range.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::num::NonZeroU16;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserialize, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, Serializer};

use super::waves::{BaseName, TextVisitor, Waves};
use crate::cluster::{AtMost, Digits, LoadLevel, MinDist, Tolerance, weight};
use crate::proof::Certificate;
use crate::util::{Shown, distinct};

/// The keys in their order, for reading and writing. The command decides which of them a plan has.
///
/// The last three are written apart, so that the changes and steps need no copy in memory.
#[derive(Default, serde::Serialize, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Object {
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) format: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) command: Option<Command>,
    /// Absent unless it was given: earlier releases reject the key.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) namespace: Option<Name>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "digits")]
    pub(super) digits: Option<Digits>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) replicas: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) min_dist: Option<MinDist>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "level")]
    pub(super) level: Option<LoadLevel>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) degradation: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) at_most: Option<OfObject<AtMost>>,
    /// Absent unless the rule is set: earlier releases reject the key.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) spread: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "tolerance")]
    pub(super) tolerance: Option<Tolerance>,
    /// Absent if all services have the same weight: release 0.1.0 rejects the key.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "weights")]
    pub(super) weight: Option<ByName<NonZeroU16>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) drained: Option<List<Name>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) held: Option<List<Name>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) held_bases: Option<List<BaseName>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) leaving: Option<List<Name>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) bases: Option<List<BaseName>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) strategy: Option<StrategyName>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) max_moves: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) max_moves_per_base: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "aliases")]
    pub(super) renamed: Option<ByName<Box<str>>>,
    /// Absent if bases are copied: release 0.1.0 rejects the key.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) copies: Option<bool>,
    /// Absent if there are none: release 0.1.0 rejects the key.
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) starting_empty: Option<List<BaseName>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) digest: Option<Digest>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) digest_after: Option<Digest>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) moves: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) removals: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) lower_bound: Option<Nullable<usize>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "some")]
    pub(super) minimal: Option<bool>,
    #[serde(skip_serializing, deserialize_with = "some")]
    pub(super) certificate: Option<Nullable<OfObject<Certificate>>>,
    #[serde(skip_serializing, deserialize_with = "some")]
    pub(super) waves: Option<Waves>,
    #[serde(skip_serializing, deserialize_with = "some")]
    pub(super) steps: Option<Vec<Step>>,
}

/// Reads a value only from an object. Derived code accepts an array, too.
#[derive(Debug, serde::Serialize)]
pub(super) struct OfObject<T>(pub(super) T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for OfObject<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ObjectVisitor(PhantomData))
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = OfObject<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<OfObject<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(map)).map(OfObject)
    }
}

/// A value or null. An absent key is an error instead.
#[derive(serde::Serialize, serde::Deserialize)]
pub(super) struct Nullable<T>(pub(super) Option<T>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Command {
    Rebalance,
    Decommission,
    Diff,
    Undo,
    Part,
}

/// The strategy of a decommission, if it is not the optimal one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) enum StrategyName {
    #[serde(rename = "fewest bases")]
    FewestBases,
    #[serde(rename = "most availability")]
    MostAvailability,
    #[serde(rename = "custom")]
    Custom,
}

/// Reads a value that is present. It can be null only if its type allows this.
fn some<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

fn digits<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Digits>, D::Error> {
    Digits::try_from(u8::deserialize(deserializer)?).map(Some).map_err(Error::custom)
}

/// Reads a value from a text. An error has the position of the text.
fn text_as<'de, T, E, D>(
    deserializer: D,
    read: impl FnOnce(&str) -> Result<T, E>,
) -> Result<T, D::Error>
where
    E: fmt::Display,
    D: Deserializer<'de>,
{
    deserializer.deserialize_str(TextVisitor { expected: "a string", read })
}

fn level<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<LoadLevel>, D::Error> {
    text_as(deserializer, |text| text.parse().map(Some))
}

/// Reads a tolerance in lowest terms, as it is printed.
fn tolerance<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Tolerance>, D::Error> {
    text_as(deserializer, |text| {
        let tolerance: Tolerance = text.parse().map_err(|error| format!("{error}"))?;
        if tolerance.to_string() == text {
            return Ok(Some(tolerance));
        }
        Err(format!("{text:?} is not in lowest terms: expected \"{tolerance}\""))
    })
}

/// 16 lower-case hex digits.
#[derive(Debug, Clone, Copy)]
pub(super) struct Digest(pub(super) u64);

impl Serialize for Digest {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:016x}", self.0))
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let is_digit = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        text_as(deserializer, |text| match u64::from_str_radix(text, 16) {
            Ok(digest) if text.len() == 16 && text.bytes().all(is_digit) => Ok(Self(digest)),
            _ => Err(format!("{text:?} is no digest: expected 16 lower-case hex digits")),
        })
    }
}

/// A name that is not empty.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub(super) struct Name(pub(super) String);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        text_as(deserializer, |name| match name {
            "" => Err("the name is empty: expected that of a service"),
            name => Ok(Self(name.to_owned())),
        })
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Shown(&self.0).fmt(f)
    }
}

/// Values in any order, each once.
#[derive(Debug, serde::Serialize)]
pub(super) struct List<T>(pub(super) BTreeSet<T>);

impl<'de, T: Deserialize<'de> + Ord + fmt::Display> Deserialize<'de> for List<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(ListVisitor(PhantomData))
    }
}

struct ListVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de> + Ord + fmt::Display> Visitor<'de> for ListVisitor<T> {
    type Value = List<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<List<T>, A::Error> {
        let mut set = BTreeSet::new();
        while let Some(element) = elements.next_element()? {
            if let Some(twice) = set.replace(element) {
                return Err(A::Error::custom(format_args!(
                    "{twice} stands twice: expected it once"
                )));
            }
        }
        Ok(List(set))
    }
}

/// Values by the name or address of a service, ascending.
pub(super) struct ByName<T>(pub(super) Vec<(Box<str>, T)>);

impl<T: Serialize> Serialize for ByName<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

fn weights<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<ByName<NonZeroU16>>, D::Error> {
    #[derive(serde::Deserialize)]
    struct Weight(#[serde(deserialize_with = "weight")] NonZeroU16);

    let weights = distinct::<_, Name, Weight>(deserializer)?.into_iter();
    Ok(Some(ByName(weights.map(|(name, weight)| (name.0.into(), weight.0)).collect())))
}

/// Names of the mapping, each with the address that replaces it.
fn aliases<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<ByName<Box<str>>>, D::Error> {
    let aliases: BTreeMap<Name, Name> = distinct(deserializer)?;
    if let Some((name, _)) = aliases.iter().find(|(name, address)| name == address) {
        let name = &name.0;
        return Err(D::Error::custom(format_args!(
            "{name:?} stands for itself: expected an address that is another"
        )));
    }
    let aliases = aliases.into_iter().map(|(name, address)| (name.0.into(), address.0.into()));
    Ok(Some(ByName(aliases.collect())))
}

/// A step, which is any object. It is skipped.
pub(super) struct Step;

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self)
    }
}

impl<'de> Visitor<'de> for Step {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a step, which is an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Self, A::Error> {
        while fields.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
        Ok(self)
    }
}
