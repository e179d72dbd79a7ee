//! Helpers for serde: objects with distinct keys, objects of computed values, and the offset of an
//! error.

use super::Limit;
use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, Visitor};

/// Reads an object. A repeated key is an error.
pub(crate) fn distinct<'de, D: Deserializer<'de>, K, V>(
    deserializer: D,
) -> Result<BTreeMap<K, V>, D::Error>
where
    K: Deserialize<'de> + Ord + Display,
    V: Deserialize<'de>,
{
    deserializer.deserialize_map(DistinctEntries(PhantomData))
}

/// The visitor of [`distinct`]. Serde's own visitor for maps silently keeps the last of two equal
/// keys.
struct DistinctEntries<K, V>(PhantomData<(K, V)>);

impl<'de, K, V> Visitor<'de> for DistinctEntries<K, V>
where
    K: Deserialize<'de> + Ord + Display,
    V: Deserialize<'de>,
{
    type Value = BTreeMap<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = BTreeMap::new();
        while let Some((key, value)) = map.next_entry()? {
            if entries.contains_key(&key) {
                return Err(A::Error::custom(format_args!("{key} stands twice: expected it once")));
            }
            entries.insert(key, value);
            Limit::Names.check(entries.len()).map_err(A::Error::custom)?;
        }
        Ok(entries)
    }
}

/// Serializes an object with these keys and values.
macro_rules! serialize_object {
    ($serializer:expr, { $($key:ident: $value:expr,)* }) => {{
        use serde::ser::SerializeStruct;
        let mut object = $serializer.serialize_struct("", [$(stringify!($key)),*].len())?;
        $(object.serialize_field(stringify!($key), &$value)?;)*
        object.end()
    }};
}
pub(crate) use serialize_object;

/// The byte offset at which `serde_json` stopped in a text.
pub(crate) fn byte_offset(text: &str, error: &serde_json::Error) -> usize {
    if error.is_eof() {
        return text.len();
    }
    // `serde_json` counts lines and columns from 1, and columns in bytes.
    let earlier_lines = text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let line_start: usize = earlier_lines.map(str::len).sum();
    let mut offset = line_start + error.column().saturating_sub(1);

    // It stops before a control character, but after any other wrong byte.
    if error.to_string().starts_with("control character") {
        offset += 1;
    }
    offset.min(text.len())
}
