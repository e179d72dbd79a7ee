//! Helpers for serde: objects with distinct keys, objects of computed values, and the offset of an
//! error.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::marker::PhantomData;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, Visitor};

/// Reads an object. A key that stands twice is an error.
pub(crate) fn distinct<'de, D: Deserializer<'de>, K, V>(
    deserializer: D,
) -> Result<BTreeMap<K, V>, D::Error>
where
    K: Deserialize<'de> + Ord + Display,
    V: Deserialize<'de>,
{
    struct Entries<K, V>(PhantomData<(K, V)>);

    impl<'de, K, V> Visitor<'de> for Entries<K, V>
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
                    return Err(A::Error::custom(format_args!(
                        "{key} stands twice: expected it once"
                    )));
                }
                entries.insert(key, value);
            }
            Ok(entries)
        }
    }

    deserializer.deserialize_map(Entries(PhantomData))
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
///
/// It counts lines from 1 and columns in bytes. It stops ahead of a control
/// character, and past anything else.
pub(crate) fn byte_offset(text: &str, error: &serde_json::Error) -> usize {
    if error.is_eof() {
        return text.len();
    }
    let lines = text.split_inclusive('\n').take(error.line().saturating_sub(1));
    let before: usize = lines.map(str::len).sum();
    let is_behind = error.to_string().starts_with("control character");
    let within = error.column().saturating_sub(1) + usize::from(is_behind);
    usize::min(before + within, text.len())
}
