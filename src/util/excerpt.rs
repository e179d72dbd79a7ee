//! Reads a JSON value of any size into little memory. A whole [`Value`] takes up to 90 times its text.

use std::fmt;

use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor,
};
use serde_json::{Map, Number, Value};

/// Reads the first values in a value, and skips the others.
#[derive(Clone, Copy)]
pub(crate) struct Excerpt<F> {
    /// The number of values that are kept, at any depth.
    pub(crate) room: usize,
    /// For a key that the caller needs, the room of its value. This applies in an object, and in the
    /// objects directly within it.
    pub(crate) room_of: F,
}

/// The room for a whole service of any real list, or for enough of a wrong value to show it.
pub(crate) const USUAL_ROOM: usize = 200;

impl<'de, F: Fn(&str) -> Option<usize>> DeserializeSeed<'de> for Excerpt<F> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(mut self, deserializer: D) -> Result<Value, D::Error> {
        Part { room: &mut self.room, room_of: &self.room_of, depth: 0 }.deserialize(deserializer)
    }
}

/// Reads the start of a value, and the `keys` wherever they stand in it.
pub(crate) fn excerpt<'de, D: Deserializer<'de>>(
    deserializer: D,
    keys: &[&str],
) -> Result<Value, D::Error> {
    let room_of = |key: &str| keys.contains(&key).then_some(USUAL_ROOM);
    Excerpt { room: USUAL_ROOM, room_of }.deserialize(deserializer)
}

/// A value that should be no array or object. If it is one, this is its start as a text.
pub(crate) struct Scalar(pub(crate) Value);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = excerpt(deserializer, &[])?;
        Ok(Self(if value.is_array() || value.is_object() {
            value.to_string().into()
        } else {
            value
        }))
    }
}

/// A value within an excerpt.
struct Part<'a, F> {
    room: &'a mut usize,
    room_of: &'a F,
    /// The number of objects around it. An array counts as two, since no needed key is in one.
    depth: usize,
}

impl<'de, F: Fn(&str) -> Option<usize>> DeserializeSeed<'de> for Part<'_, F> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        *self.room = self.room.saturating_sub(1);
        deserializer.deserialize_any(self)
    }
}

macro_rules! visit_scalars {
    ($($method:ident($kind:ty)),*) => {$(
        fn $method<E: Error>(self, scalar: $kind) -> Result<Value, E> {
            Ok(scalar.into())
        }
    )*};
}

impl<'de, F: Fn(&str) -> Option<usize>> Visitor<'de> for Part<'_, F> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any valid JSON value")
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

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        let Self { room, room_of, depth } = self;
        let mut kept = Vec::new();
        while *room > 0 {
            match elements.next_element_seed(Part { room, room_of, depth: depth + 2 })? {
                Some(element) => kept.push(element),
                None => return Ok(kept.into()),
            }
        }
        IgnoredAny.visit_seq(elements)?;
        Ok(kept.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Value, A::Error> {
        let Self { room, room_of, depth } = self;
        let mut kept = Map::new();
        while let Some(key) = entries.next_key::<String>()? {
            let mut own_room = if depth < 2 { room_of(&key) } else { None };
            let room = own_room.as_mut().unwrap_or(room);
            if *room > 0 {
                kept.insert(
                    key,
                    entries.next_value_seed(Part { room, room_of, depth: depth + 1 })?,
                );
            } else {
                entries.next_value::<IgnoredAny>()?;
            }
        }
        // If another crate turns on `arbitrary_precision`, a decimal arrives as an object with one key.
        let may_be_number = kept.len() == 1 && kept.keys().all(|key| key.starts_with('$'));
        let number = if may_be_number { Number::deserialize(&kept).ok() } else { None };
        Ok(number.map_or(Value::Object(kept), Value::Number))
    }
}
