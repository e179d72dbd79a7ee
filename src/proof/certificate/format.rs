//! Reads the named numbers of a certificate from a JSON object.

use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, Visitor};

use super::{Named, within};

/// Reads the number of the root.
pub(super) fn root<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
    within(i64::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// Reads an object with a number for each name. Each name may occur once.
pub(super) fn named<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Named, D::Error> {
    deserializer.deserialize_map(NamedVisitor)
}

struct NamedVisitor;

impl<'de> Visitor<'de> for NamedVisitor {
    type Value = Named;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of names and whole numbers")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Named, A::Error> {
        let mut numbers = Vec::new();
        while let Some((name, number)) = map.next_entry::<Box<str>, i64>()? {
            numbers.push((name, within(number).map_err(A::Error::custom)?));
        }
        numbers.sort_unstable();
        if let Some(pair) = numbers.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(A::Error::custom(format_args!("{:?} has two numbers", pair[0].0)));
        }
        Ok(numbers.into_iter().filter(|(_, number)| *number != 0).collect())
    }
}
