//! Readers for the values of a rules file, in the forms that people write.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;

use serde::Deserialize;
use serde::de::{Deserializer, Error as _};
use serde_json::Value;

use crate::cluster::{DecimalWeight, Digits, MinDist};
use crate::util::{Shown, distinct};

/// Reads a value that people write as a number or as text.
pub(super) fn parsed<'de, D: Deserializer<'de>, T: FromStr<Err: Display>>(
    deserializer: D,
) -> Result<T, D::Error> {
    let text = match Value::deserialize(deserializer)? {
        Value::String(text) => text,
        value => value.to_string(),
    };
    text.parse().map_err(D::Error::custom)
}

pub(super) fn some_parsed<'de, D: Deserializer<'de>, T: FromStr<Err: Display>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    parsed(deserializer).map(Some)
}

/// Reads a whole number, which may be in quotes. `key` and `range` are for the error message.
pub(crate) fn whole<'de, D: Deserializer<'de>, T: FromStr>(
    deserializer: D,
    key: &str,
    range: &str,
) -> Result<Option<T>, D::Error> {
    let text = match Value::deserialize(deserializer)? {
        Value::Null => return Ok(None),
        Value::String(text) => text,
        value => value.to_string(),
    };
    text.trim().parse().map(Some).map_err(|_| {
        D::Error::custom(format_args!("{key} is {}: expected a whole number{range}", Shown(&text)))
    })
}

pub(super) fn digits<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Digits>, D::Error> {
    whole(deserializer, "digits", ", 0 to 4")
}

pub(super) fn min_dist<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<MinDist>, D::Error> {
    whole(deserializer, "min_dist", ", 1 to 4")
}

pub(super) fn replicas<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<u16>, D::Error> {
    whole(deserializer, "replicas", ", 1 to 65535")
}

/// Reads a list of names, and trims each.
pub(crate) fn names<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let names = Vec::<String>::deserialize(deserializer)?;
    Ok(names.iter().map(|name| name.trim().to_owned()).collect())
}

/// Reads a list of proxies, or one string with commas as on the command line.
pub(super) fn proxies<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::String(text) => Ok(text.split(',').map(|proxy| proxy.trim().to_owned()).collect()),
        list => names(list).map_err(|_| D::Error::custom("proxies: expected a list of HOST:PORT")),
    }
}

pub(super) fn weights<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<String, DecimalWeight>, D::Error> {
    let weights: BTreeMap<String, Value> = distinct(deserializer)?;
    let weight = |(name, value): (String, Value)| {
        let weight = DecimalWeight::deserialize(&value).map_err(|_| {
            let (name, value) = (Shown(&name), value.to_string());
            D::Error::custom(format_args!(
                "{name} has weight {}: expected a number above 0",
                Shown(&value)
            ))
        });
        Ok((name.trim().to_owned(), weight?))
    };
    weights.into_iter().map(weight).collect()
}
