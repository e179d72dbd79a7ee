//! The numbers in a list of services that `weight_from` can name, such as `tag.capacity`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::DeserializeSeed;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::values::unquoted;
use crate::cluster::DecimalWeight;
use crate::util::{Excerpt, Shown, USUAL_ROOM};

/// A service as it is in the list.
type Entry = Map<String, Value>;

/// A number for each service, by address. A value that isn't a number above 0 is an `Err` with its
/// JSON.
pub(super) type ListedNumbers = BTreeMap<String, Result<DecimalWeight, String>>;

const ADDRESS_KEYS: [&str; 4] = ["addr", "Addr", "Id", "address"];

/// A column that `openio cluster list` prints on request, with pairs such as `tag.capacity=4`.
struct Column {
    name: &'static str,
    /// The start of the keys in the column.
    key_prefix: &'static str,
    /// The option that adds the column.
    option: &'static str,
    /// The end of the hint, if old versions lack the option.
    otherwise: &'static str,
}

const COLUMNS: [Column; 2] = [
    Column {
        name: "Tags",
        key_prefix: "tag.",
        option: "--tags",
        otherwise: ". Before OpenIO 7, save the list with \
                    `curl 'http://PROXY/v3.0/NS/conscience/list?type=meta1'`",
    },
    Column { name: "Stats", key_prefix: "stat.", option: "--stats", otherwise: "" },
];

/// Reads the numbers of all services that have a value for a tag.
pub(super) fn read_numbers(list: &str, tag: &str) -> ListedNumbers {
    let mut numbers = BTreeMap::new();
    for entry in read_entries(list, tag) {
        let Some(address) = address_of(&entry) else { continue };
        let Some(value) = value_of(&entry, tag) else { continue };
        let number = read_number(&value).ok_or_else(|| value.to_string());
        numbers.insert(address.to_owned(), number);
    }
    numbers
}

/// Reads a number above 0. A text can have an exponent too, as in the statistics of `openio`.
fn read_number(value: &Value) -> Option<DecimalWeight> {
    match value.as_str() {
        Some(text) if text.contains(['e', 'E']) => serde_json::from_str(text).ok(),
        _ => DecimalWeight::deserialize(value).ok(),
    }
}

/// The hint for a tag that no service has: the option that lists it, or else the numbers that the
/// first service has.
pub(super) fn unlisted_tag_hint(list: &str, tag: &str) -> Option<String> {
    let first = &read_entries(list, tag).next()?;

    let is_from_command = first.contains_key("Addr") || first.contains_key("Id");
    for Column { name, key_prefix, option, otherwise } in COLUMNS {
        if is_from_command && tag.starts_with(key_prefix) && !first.contains_key(name) {
            let command = format!("openio cluster list meta1 {option} -f json");
            return Some(format!(
                "the list lacks the column {name}: `{command}` prints it{otherwise}"
            ));
        }
    }

    let candidates = numeric_tags(first).join(", ");
    if candidates.is_empty() {
        return None;
    }
    Some(format!("the list has these numbers: {}", Shown(&candidates)))
}

/// The entries of a list, one at a time. A very large one has only the keys that lead to a tag.
fn read_entries(list: &str, tag: &str) -> impl Iterator<Item = Entry> {
    // `read_services` reports the errors of a list.
    let texts: Vec<&RawValue> =
        serde_json::from_str(list.trim_start_matches('\u{FEFF}')).unwrap_or_default();
    let room_of = move |key: &str| {
        let holds_tags = key == "tags" || COLUMNS.iter().any(|column| column.name == key);
        let is_needed = holds_tags || ADDRESS_KEYS.contains(&key) || folded(key).eq(folded(tag));
        is_needed.then_some(USUAL_ROOM)
    };
    let read = move |text| Excerpt { room: USUAL_ROOM, room_of }.deserialize(text);
    texts.into_iter().filter_map(move |text| match read(text) {
        Ok(Value::Object(entry)) => Some(entry),
        _ => None,
    })
}

fn address_of(entry: &Entry) -> Option<&str> {
    let address = ADDRESS_KEYS.into_iter().find_map(|key| entry.get(key))?;
    address.as_str().map(str::trim)
}

/// The tags of an entry that could be weights.
fn numeric_tags(entry: &Entry) -> Vec<&str> {
    let mut tags = Vec::new();
    if let Some(conscience_tags) = conscience_tags(entry) {
        tags.extend(conscience_tags.keys().map(String::as_str));
    }
    tags.extend(entry.keys().map(String::as_str));
    tags.extend(column_pairs(entry).map(|(key, _)| key).take(USUAL_ROOM));

    tags.retain(|tag| !tag.eq_ignore_ascii_case("score") && has_number(entry, tag));
    tags
}

fn has_number(entry: &Entry, tag: &str) -> bool {
    value_of(entry, tag).is_some_and(|value| read_number(&value).is_some())
}

/// The value of an entry for a tag. `None` also if the value stands for an absent one.
fn value_of(entry: &Entry, tag: &str) -> Option<Value> {
    let value = find_value(entry, |key| key == tag)
        .or_else(|| find_value(entry, |key| folded(key).eq(folded(tag))))?;
    let is_absent = matches!(unquoted(&value).as_str(), "" | "n/a" | "null");
    if is_absent { None } else { Some(value) }
}

/// Looks for a tag in the tags of the conscience, then in the entry itself, then in its columns.
fn find_value(entry: &Entry, is_tag: impl Fn(&str) -> bool) -> Option<Value> {
    let mut values = conscience_tags(entry).into_iter().flatten().chain(entry);
    if let Some((_, value)) = values.find(|(key, _)| is_tag(key)) {
        return Some(value.clone());
    }
    let (_, text) = column_pairs(entry).find(|(key, _)| is_tag(key))?;
    Some(Value::from(text))
}

fn folded(name: &str) -> impl Iterator<Item = char> {
    name.chars().flat_map(char::to_lowercase)
}

fn conscience_tags(entry: &Entry) -> Option<&Map<String, Value>> {
    entry.get("tags")?.as_object()
}

/// The `key=value` pairs in the columns `Tags` and `Stats`.
fn column_pairs(entry: &Entry) -> impl Iterator<Item = (&str, &str)> {
    let texts = COLUMNS.into_iter().filter_map(|column| entry.get(column.name)?.as_str());
    texts.flat_map(str::split_ascii_whitespace).filter_map(|pair| pair.split_once('='))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_lists_of_openio_have_the_same_numbers() {
        let conscience = r#"[
            {"addr": "a:1", "tags": {"tag.size": 4}}, {"addr": "b:1", "tags": {"tag.size": "8"}},
            {"addr": "c:1", "tags": {}}, {"addr": "d:1", "tags": {"tag.size": 1.5}}]"#;
        let listed = r#"[
            {"Addr": "a:1", "Tags": "tag.x=1 tag.size=4"}, {"Addr": "b:1", "Tags": "tag.size=0.8e+01"},
            {"Addr": "c:1", "Tags": ""}, {"Addr": "d:1", "Tags": "tag.size=1.5"}]"#;
        for list in [conscience, listed] {
            let found = read_numbers(list, "tag.size");
            let number_of = |address: &str| found.get(address).map(|number| number.clone().ok());
            assert_eq!(number_of("a:1"), Some("4".parse().ok()));
            assert_eq!(number_of("b:1"), Some("8".parse().ok()));
            assert_eq!((number_of("c:1"), number_of("d:1")), (None, Some("1.5".parse().ok())));
        }
    }
}
