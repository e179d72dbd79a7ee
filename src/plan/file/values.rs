//! The types of the values in a plan file. Each checks its own format and range while it is read.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::num::NonZeroU16;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};

use crate::cluster::{Digits, LoadLevel, Prefix, Tolerance, weight};
use crate::util::{Limit, Shown, distinct};

/// A value that must be a JSON object. Derived code would accept an array, too.
#[derive(Serialize, Deserialize)]
#[serde(transparent, bound(deserialize = "T: Deserialize<'de>"))]
pub(super) struct Object<T>(#[serde(deserialize_with = "object")] pub(super) T);

fn object<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<T, D::Error> {
    deserializer.deserialize_map(ObjectVisitor::new("an object"))
}

/// A step, which can be any object. Its content is skipped.
#[derive(Deserialize)]
pub(super) struct SkippedStep(#[serde(deserialize_with = "step")] IgnoredAny);

fn step<'de, D: Deserializer<'de>>(deserializer: D) -> Result<IgnoredAny, D::Error> {
    deserializer.deserialize_map(ObjectVisitor::new("a step, which is an object"))
}

/// Reads a `T` from an object.
struct ObjectVisitor<T> {
    /// What an error says was expected.
    expected: &'static str,
    value: PhantomData<T>,
}

impl<T> ObjectVisitor<T> {
    const fn new(expected: &'static str) -> Self {
        Self { expected, value: PhantomData }
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<T, A::Error> {
        T::deserialize(MapAccessDeserializer::new(map))
    }
}

/// Reads a string and converts it. Unlike `#[serde(try_from)]`, this reports an error at the string
/// itself, even if it is the last value of an object or array.
fn from_text<'de, T, E, D>(
    deserializer: D,
    read: impl FnOnce(&str) -> Result<T, E>,
) -> Result<T, D::Error>
where
    E: fmt::Display,
    D: Deserializer<'de>,
{
    deserializer.deserialize_str(TextVisitor { expected: "a string", read })
}

/// Reads a string. `read` checks and converts it.
struct TextVisitor<F> {
    expected: &'static str,
    read: F,
}

impl<T, E: fmt::Display, F: FnOnce(&str) -> Result<T, E>> Visitor<'_> for TextVisitor<F> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<R: Error>(self, text: &str) -> Result<T, R> {
        (self.read)(text).map_err(R::custom)
    }
}

/// The digest of a mapping: 16 lower-case hex digits.
#[derive(Debug, Clone, Copy)]
pub(super) struct Digest(pub(super) u64);

impl Serialize for Digest {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("{:016x}", self.0))
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // The parser alone would accept a sign, upper case, and fewer digits.
        let is_digit = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        from_text(deserializer, |text| match u64::from_str_radix(text, 16) {
            Ok(digest) if text.len() == 16 && text.bytes().all(is_digit) => Ok(Self(digest)),
            _ => Err(format!("{text:?} is no digest: expected 16 lower-case hex digits")),
        })
    }
}

/// A name that is not empty.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Name(pub(super) Box<str>);

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        from_text(deserializer, |name| match name {
            "" => Err("the name is empty: expected that of a service".to_owned()),
            _ if name.len() > Limit::Name.max() => Err(Limit::Name.to_string()),
            name => Ok(Self(name.into())),
        })
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Shown(&self.0).fmt(f)
    }
}

/// An array of distinct values, in any order.
#[derive(Debug, Serialize)]
pub(super) struct Set<T>(pub(super) BTreeSet<T>);

impl<'de, T: Deserialize<'de> + Ord + fmt::Display> Deserialize<'de> for Set<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(SetVisitor(PhantomData))
    }
}

struct SetVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de> + Ord + fmt::Display> Visitor<'de> for SetVisitor<T> {
    type Value = Set<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Set<T>, A::Error> {
        let mut set = BTreeSet::new();
        while let Some(element) = elements.next_element()? {
            if let Some(repeated) = set.replace(element) {
                return Err(A::Error::custom(format_args!(
                    "{repeated} stands twice: expected it once"
                )));
            }
            Limit::Names.check(set.len()).map_err(A::Error::custom)?;
        }
        Ok(Set(set))
    }
}

/// The number of digits, as a JSON number.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct DigitCount(#[serde(deserialize_with = "digits")] pub(super) Digits);

fn digits<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Digits, D::Error> {
    Digits::try_from(u8::deserialize(deserializer)?).map_err(Error::custom)
}

/// The level whose domains get equal loads.
#[derive(Serialize)]
pub(super) struct LevelName(pub(super) LoadLevel);

impl<'de> Deserialize<'de> for LevelName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        from_text(deserializer, |text| text.parse().map(Self))
    }
}

/// A tolerance as it is printed: a fraction in lowest terms.
#[derive(Serialize)]
pub(super) struct Fraction(pub(super) Tolerance);

impl<'de> Deserialize<'de> for Fraction {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        from_text(deserializer, |text| match text.parse::<Tolerance>() {
            Ok(tolerance) if tolerance.to_string() == text => Ok(Self(tolerance)),
            Ok(tolerance) => {
                Err(format!("{text:?} is not in lowest terms: expected \"{tolerance}\""))
            }
            Err(error) => Err(error.to_string()),
        })
    }
}

/// Numbers by the names of services or domains.
#[derive(Serialize, Deserialize)]
#[serde(transparent, bound(deserialize = "T: Deserialize<'de>"))]
pub(super) struct ByName<T>(#[serde(deserialize_with = "distinct")] BTreeMap<Name, T>);

impl<T> ByName<T> {
    /// `None` if there are no numbers: the key is then absent.
    pub(super) fn unless_empty<'a>(numbers: impl Iterator<Item = (&'a str, T)>) -> Option<Self> {
        let by_name: BTreeMap<_, _> =
            numbers.map(|(name, number)| (Name(name.into()), number)).collect();
        if by_name.is_empty() { None } else { Some(Self(by_name)) }
    }

    /// Takes the numbers of a key, which may be absent.
    pub(super) fn take(key: &mut Option<Self>) -> impl Iterator<Item = (Box<str>, T)> {
        let by_name = key.take().map_or_default(|Self(by_name)| by_name);
        by_name.into_iter().map(|(Name(name), number)| (name, number))
    }
}

/// The weight of a service.
#[derive(Serialize, Deserialize)]
pub(super) struct Weight(#[serde(deserialize_with = "weight")] pub(super) NonZeroU16);

/// Service IDs of the mapping, each with the address that replaces it.
#[derive(Serialize)]
pub(super) struct AliasMap(pub(super) BTreeMap<Name, Name>);

impl<'de> Deserialize<'de> for AliasMap {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let aliases: BTreeMap<Name, Name> = distinct(deserializer)?;
        match aliases.iter().find(|(name, address)| name == address) {
            Some((Name(name), _)) => Err(D::Error::custom(format_args!(
                "{name:?} stands for itself: expected an address that is another"
            ))),
            None => Ok(Self(aliases)),
        }
    }
}

/// The first prefix of a base: 4 upper-case hex digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct BaseName(pub(super) Prefix);

impl fmt::Display for BaseName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl BaseName {
    const EXPECTED: &str = "a base, as 4 upper-case hex digits";

    fn read(text: &str) -> Result<Self, String> {
        // The parser of prefixes accepts lower case, but a base has one spelling in a plan.
        let has_lower_case = text.bytes().any(|byte| byte.is_ascii_lowercase());
        match text.parse() {
            Ok(prefix) if !has_lower_case => Ok(Self(prefix)),
            _ => Err(format!("invalid value: string {text:?}, expected {}", Self::EXPECTED)),
        }
    }
}

impl<'de> Deserialize<'de> for BaseName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(TextVisitor { expected: Self::EXPECTED, read: Self::read })
    }
}
