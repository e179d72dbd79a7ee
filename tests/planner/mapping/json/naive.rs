//! A slow and plain reader of the wire format, built on `serde_json`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use meta0::{Base, Digits, Prefix, PrefixMapping};
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::Value;

/// The mapping of a document. `None` if the document is invalid.
pub(super) fn read(text: &str, digits: Digits) -> Option<PrefixMapping> {
    let text = text.trim_prefix('\u{FEFF}');
    let Entries(entries) = serde_json::from_str(text).ok()?;

    let mut seen_prefixes = BTreeSet::new();
    let mut rows = BTreeMap::new();
    for (key, value) in &entries {
        let prefix: Prefix = key.parse().ok()?;
        if !seen_prefixes.insert(prefix) {
            return None;
        }
        let row = read_row(value)?;
        // An empty array counts as an absent prefix.
        if row.is_empty() {
            continue;
        }
        let row_of_siblings = rows.entry(Base::of(prefix, digits)).or_insert_with(|| row.clone());
        if *row_of_siblings != row {
            return None;
        }
    }

    let mut mapping = PrefixMapping::new(digits);
    for (base, row) in rows {
        mapping.assign_services(base, row).unwrap();
    }
    Some(mapping)
}

/// `None` unless the value is an array of different strings, none of which is empty.
fn read_row(value: &Value) -> Option<BTreeSet<&str>> {
    let mut row = BTreeSet::new();
    for element in value.as_array()? {
        let address = element.as_str()?;
        if address.is_empty() || !row.insert(address) {
            return None;
        }
    }
    Some(row)
}

/// The entries of a JSON object. Unlike a map, this keeps repeated keys.
struct Entries(Vec<(String, Value)>);

impl<'de> Deserialize<'de> for Entries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(EntriesVisitor)
    }
}

struct EntriesVisitor;

impl<'de> Visitor<'de> for EntriesVisitor {
    type Value = Entries;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Entries, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            entries.push(entry);
        }
        Ok(Entries(entries))
    }
}
