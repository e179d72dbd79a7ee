//! Reads values that people write in several forms, such as `3`, `3.0` and `"3"`. A [`Value`] would
//! keep all that is nested in a wrong value, in up to 90 times the bytes of its text.

use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use super::Limit;

/// If another crate turns on `arbitrary_precision`, a decimal arrives as an object with this key.
const NUMBER_KEY: &str = "$serde_json::private::Number";

/// A value in which an array or an object has lost its content.
pub(crate) struct Scalar(pub(crate) Value);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Reader { keeps_entries: false }).map(Self)
    }
}

/// Reads a [`Scalar`], or an object of scalars. Keys are trimmed, and a repeated one is an error.
#[cfg(feature = "review")]
pub(crate) fn flat<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Value, D::Error> {
    deserializer.deserialize_any(Reader { keeps_entries: true })
}

struct Reader {
    keeps_entries: bool,
}

macro_rules! visit_scalars {
    ($($method:ident($kind:ty)),*) => {$(
        fn $method<E: Error>(self, scalar: $kind) -> Result<Value, E> {
            Ok(scalar.into())
        }
    )*};
}

impl<'de> Visitor<'de> for Reader {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number or a text")
    }

    visit_scalars!(
        visit_bool(bool),
        visit_i64(i64),
        visit_u64(u64),
        visit_f64(f64),
        visit_str(&str)
    );

    fn visit_unit<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_none<E: Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, elements: A) -> Result<Value, A::Error> {
        IgnoredAny.visit_seq(elements).map(|_| Value::Array(Vec::new()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut entries = Map::new();
        while let Some((key, Scalar(value))) = map.next_entry::<String, _>()? {
            if key == NUMBER_KEY
                && let Some(digits) = value.as_str()
            {
                return digits.parse().map(Value::Number).map_err(Error::custom);
            }
            let key = key.trim();
            if self.keeps_entries && entries.insert(key.to_owned(), value).is_some() {
                return Err(Error::custom(format_args!("{key} stands twice: expected it once")));
            }
            Limit::Names.check(entries.len()).map_err(Error::custom)?;
        }
        Ok(entries.into())
    }
}
