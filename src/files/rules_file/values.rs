//! Readers for the values of rules and scenario files, in the forms that people write.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::str::FromStr;

use serde::Deserialize;
use serde::de::{Deserializer, Error, SeqAccess, Visitor};
use serde_json::{Map, Value};

use crate::cluster::{Digits, Level, LoadLevel, Location, MinDist, Size};
use crate::util::{Limit, Scalar, Shown, flat, read_whole};

/// A value as text, without quotes and without white space around it.
pub(crate) fn unquoted(value: &Value) -> String {
    match value {
        Value::String(text) => text.trim().to_owned(),
        _ => value.to_string(),
    }
}

/// Reads an object with values by name, and trims the names. A name that stands twice is an error.
pub(crate) fn read_by_name<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Map<String, Value>, D::Error> {
    match flat(deserializer)? {
        Value::Object(values) => Ok(values),
        other => Err(D::Error::custom(format_args!(
            "expected an object, not {}",
            Shown(&other.to_string())
        ))),
    }
}

/// Reads a value that people write as a number or as text.
pub(super) fn read_parsed<'de, D: Deserializer<'de>, T: FromStr<Err: Display>>(
    deserializer: D,
) -> Result<T, D::Error> {
    let Scalar(value) = Scalar::deserialize(deserializer)?;
    unquoted(&value).parse().map_err(D::Error::custom)
}

/// Like [`read_parsed`], for a key that may be absent.
pub(super) fn read_some_parsed<'de, D: Deserializer<'de>, T: FromStr<Err: Display>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    read_parsed(deserializer).map(Some)
}

/// Reads a whole number, which may be in quotes. `key` and `range` are for the error message.
pub(crate) fn whole<'de, D: Deserializer<'de>, T: FromStr>(
    deserializer: D,
    key: &str,
    range: &str,
) -> Result<Option<T>, D::Error> {
    let text = match Scalar::deserialize(deserializer)?.0 {
        Value::Null => return Ok(None),
        value => unquoted(&value),
    };
    read_whole(&text).map(Some).ok_or_else(|| {
        D::Error::custom(format_args!("{key} is {}: expected a whole number{range}", Shown(&text)))
    })
}

pub(super) fn read_digits<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Digits>, D::Error> {
    whole(deserializer, "digits", ", 0 to 4")
}

pub(super) fn read_min_dist<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<MinDist>, D::Error> {
    whole(deserializer, "min_dist", ", 1 to 4")
}

pub(super) fn read_replicas<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<u16>, D::Error> {
    whole(deserializer, "replicas", &format!(", 1 to {}", Limit::Replicas.max()))
}

/// Reads true or false, which may be in quotes and in any letter case.
pub(crate) fn truth<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<bool>, D::Error> {
    let Some(Scalar(value)) = Option::deserialize(deserializer)? else { return Ok(None) };
    let text = unquoted(&value);
    match text.to_ascii_lowercase().as_str() {
        "true" => Ok(Some(true)),
        "false" => Ok(Some(false)),
        _ => Err(D::Error::custom(format_args!("expected true or false, not {}", Shown(&text)))),
    }
}

/// Parses a level in singular or plural, in any letter case.
pub(crate) fn level_named(name: &str) -> Option<Level> {
    let lower_case = name.trim().to_lowercase();
    let singular = lower_case.trim_end_matches('s');
    singular.parse().ok()
}

/// Reads a level or `cluster`.
pub(super) fn read_load_level<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<LoadLevel>, D::Error> {
    let Some(name) = Option::<String>::deserialize(deserializer)? else { return Ok(None) };
    if let Some(level) = level_named(&name) {
        return Ok(Some(LoadLevel::Domains(level)));
    }
    // This accepts `cluster`. For any other name, its error lists the valid ones.
    let lower_case = Value::from(name.trim().to_lowercase());
    LoadLevel::deserialize(lower_case).map(Some).map_err(D::Error::custom)
}

/// Reads a list of texts. A single text is read as the texts that `split` makes of it.
struct Texts {
    split: fn(&str) -> Vec<String>,
    expected: &'static str,
}

impl<'de> Visitor<'de> for Texts {
    type Value = Vec<String>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok((self.split)(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Self::Value, A::Error> {
        let mut texts = Vec::new();
        while let Some(Scalar(element)) = elements.next_element()? {
            let Value::String(text) = element else {
                return Err(A::Error::custom(format_args!("expected {}", self.expected)));
            };
            texts.push(text);
            Limit::Names.check(texts.len()).map_err(A::Error::custom)?;
        }
        Ok(texts)
    }
}

/// Reads a list of texts, or a single one.
pub(crate) fn texts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let split = |text: &str| vec![text.to_owned()];
    deserializer.deserialize_any(Texts { split, expected: "a list of names, each in quotes" })
}

/// Like [`texts`], but trims each name.
pub(crate) fn names<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    Ok(texts(deserializer)?.iter().map(|name| name.trim().to_owned()).collect())
}

/// Reads a list of proxies, or one string with commas as on the command line.
pub(super) fn read_proxies<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<String>, D::Error> {
    let split = |text: &str| text.split(',').map(str::to_owned).collect();
    let proxies = deserializer.deserialize_any(Texts { split, expected: "a list of HOST:PORT" })?;
    Ok(proxies.iter().map(|proxy| proxy.trim().to_owned()).collect())
}

pub(super) fn read_weights<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, Size>, D::Error> {
    let mut weights = BTreeMap::new();
    for (name, value) in read_by_name(deserializer)? {
        let Ok(weight) = Size::deserialize(&value) else {
            return Err(D::Error::custom(invalid_weight_message(&name, &value)));
        };
        weights.insert(name, weight);
    }
    Ok(weights)
}

pub(super) fn read_locations<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, Location>, D::Error> {
    let read = |(name, value): (String, Value)| match Location::deserialize(&value) {
        Ok(location) => Ok((name, location)),
        Err(error) => Err(D::Error::custom(format_args!("{}: {error}", Shown(&name)))),
    };
    read_by_name(deserializer)?.into_iter().map(read).collect()
}

fn invalid_weight_message(name: &str, value: &Value) -> String {
    // In Ceph, Swift and Redis, the weight 0 empties a node.
    let is_zero = unquoted(value).parse() == Ok(0.0_f64);
    let advice = if is_zero { " (to empty it, list it under `drained`)" } else { "" };
    let json = value.to_string();
    format!("{} has weight {}: expected a number above 0{advice}", Shown(name), Shown(&json))
}
