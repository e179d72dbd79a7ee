//! Reads a number of each service from a list, such as a capacity.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

use crate::cluster::DecimalWeight;

/// The numbers by the address of the service. A value that isn't a number above 0 is an error with
/// its JSON.
pub(super) type Numbers = BTreeMap<String, Result<DecimalWeight, String>>;

/// Reads the numbers of all services for a tag, such as `tag.capacity`. If there are none, also
/// returns the names of the numbers that the first service has.
///
/// The conscience has them in `tags`. `openio cluster list` has them in its columns `Tags`
/// (`--tags`) and `Stats` (`--stats`), as `tag.capacity=4`.
pub(super) fn numbers(list: &str, name: &str) -> (Numbers, Vec<String>) {
    // `read_services` reports the errors of a list.
    let entries: Vec<Map<String, Value>> =
        serde_json::from_str(list.trim_start_matches('\u{FEFF}')).unwrap_or_default();
    let number = |entry: &Map<String, Value>| {
        let keys = ["addr", "Addr", "Id", "address"];
        let address = keys.iter().find_map(|key| entry.get(*key))?.as_str()?.trim().to_owned();
        let value = find(entry, name)?;
        Some((address, DecimalWeight::deserialize(&value).map_err(|_| value.to_string())))
    };
    let numbers: Numbers = entries.iter().filter_map(number).collect();
    let first = entries.first().filter(|_| numbers.is_empty());
    let names = first.map(names).unwrap_or_default();
    (numbers, names)
}

fn names(entry: &Map<String, Value>) -> Vec<String> {
    let tags = entry.get("tags").and_then(Value::as_object).into_iter().flat_map(Map::keys);
    let listed = parts(entry).map(|(name, _)| name);
    let names = tags.chain(entry.keys()).map(String::as_str).chain(listed);
    let is_number = |name: &&str| {
        find(entry, name).is_some_and(|value| DecimalWeight::deserialize(value).is_ok())
    };
    let names = names.filter(|name| !name.eq_ignore_ascii_case("score"));
    names.filter(is_number).map(str::to_owned).collect()
}

/// The parts of the columns `Tags` and `Stats`.
fn parts(entry: &Map<String, Value>) -> impl Iterator<Item = (&str, &str)> {
    let columns = ["Tags", "Stats"].into_iter().filter_map(|column| entry.get(column)?.as_str());
    columns.flat_map(str::split_ascii_whitespace).filter_map(|part| part.split_once('='))
}

/// The value of an entry for a tag.
fn find(entry: &Map<String, Value>, name: &str) -> Option<Value> {
    let tags = entry.get("tags").and_then(Value::as_object);
    let value = tags.and_then(|tags| tags.get(name)).or_else(|| entry.get(name));
    let listed = || {
        let (_, value) = parts(entry).find(|(key, _)| *key == name)?;
        Some(Value::from(value))
    };
    let value = value.cloned().or_else(listed)?;
    let text = value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_owned());
    (!["", "n/a", "null"].contains(&&*text)).then_some(value)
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
            {"Addr": "a:1", "Tags": "tag.x=1 tag.size=4"}, {"Addr": "b:1", "Tags": "tag.size=8"},
            {"Addr": "c:1", "Tags": ""}, {"Addr": "d:1", "Tags": "tag.size=1.5"}]"#;
        for list in [conscience, listed] {
            let (found, _) = numbers(list, "tag.size");
            let number = |address: &str| found.get(address).map(|it| it.clone().ok());
            assert_eq!(number("a:1"), Some("4".parse().ok()));
            assert_eq!(number("b:1"), Some("8".parse().ok()));
            assert_eq!((number("c:1"), number("d:1")), (None, Some("1.5".parse().ok())));
        }
    }
}
