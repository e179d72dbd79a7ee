//! Compares the streaming reader with a naive one, which parses the whole list first. The lists
//! combine random keys with random values, so that many of them are invalid.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::input::{ServiceList, ServiceListError};
use meta0::{Location, MissingLocation, Service, read_services};
use proptest::prelude::*;
use serde_json::Value;

use crate::depth;

/// The contents of a [`ServiceList`], in a form that the naive reader can build.
#[derive(Debug, Default, PartialEq)]
struct Contents {
    services: Vec<Service>,
    passed_over: usize,
    other_types: BTreeMap<String, usize>,
    without_score: usize,
}

impl From<ServiceList> for Contents {
    fn from(list: ServiceList) -> Self {
        let other_types = list.other_types().map(|(name, count)| (name.to_owned(), count));
        Self {
            passed_over: list.passed_over(),
            other_types: other_types.collect(),
            without_score: list.without_score(),
            services: list.into_iter().collect(),
        }
    }
}

fn read_naively(text: &str, missing_location: MissingLocation) -> Result<Contents, String> {
    let entries: Value = serde_json::from_str(text).map_err(|error| error.to_string())?;
    let entries = entries.as_array().ok_or("no array")?;
    read_entries(entries, missing_location).map_err(|error| error.to_string())
}

fn read_entries(
    entries: &[Value],
    missing_location: MissingLocation,
) -> Result<Contents, ServiceListError> {
    let mut list = Contents::default();
    for (place, object) in entries.iter().enumerate() {
        if !object.is_object() {
            return Err(ServiceListError::NotAnObject { place });
        }
        let entry = Entry { object };
        if let Some(other_type) = entry.service_type().filter(|&name| name != "meta1") {
            list.passed_over += 1;
            *list.other_types.entry(other_type.to_owned()).or_default() += 1;
            continue;
        }

        list.services.push(entry.service(place, missing_location)?);
        if entry.lacks_score() {
            list.without_score += 1;
        }
    }

    if !list.services.is_empty() && list.without_score == list.services.len() {
        return Err(ServiceListError::NoScores);
    }
    Ok(list)
}

/// An object of the list. It may mix the keys of all three formats.
#[derive(Clone, Copy)]
struct Entry<'a> {
    object: &'a Value,
}

struct Score {
    value: i64,
    is_put_locked: bool,
}

impl<'a> Entry<'a> {
    /// The value of the first of these keys that the entry has.
    fn first(self, keys: &[&str]) -> Option<&'a Value> {
        keys.iter().find_map(|key| self.object.get(key))
    }

    /// A tag of the conscience, or else the value of the first of these keys.
    fn tag_or(self, tag: &str, keys: &[&str]) -> Option<&'a Value> {
        self.object["tags"].get(tag).or_else(|| self.first(keys))
    }

    /// The score for an operation, which is `put` or `get`.
    fn score_for(self, operation: &str) -> Option<Value> {
        let of_conscience = self.object["scores"].get(format!("score.{operation}"));
        of_conscience.cloned().or_else(|| self.part_of("Scores", operation))
    }

    /// Whether an operation is locked. `None` if the lock is absent or invalid.
    fn is_locked_for(self, operation: &str) -> Option<bool> {
        let of_conscience = self.object["tags"].get(format!("tag.{operation}lock"));
        let lock = of_conscience.cloned().or_else(|| self.part_of("Locks", operation));
        boolean(lock.as_ref()).ok()?
    }

    /// The value for an operation in a text of the command line, like `put=0 get=5`.
    fn part_of(self, key: &str, operation: &str) -> Option<Value> {
        let prefix = format!("{operation}=");
        let mut parts = text(self.object.get(key))?.split(' ');
        parts.find_map(|part| part.strip_prefix(&prefix)).map(Value::from)
    }

    /// Whether the entry has the crate's own format, in which the score is optional.
    fn has_own_format(self) -> bool {
        self.first(&["addr", "Addr", "Id"]).is_none()
    }

    fn lacks_score(self) -> bool {
        let has_score = present(self.first(&["score", "Score"])).is_some();
        let has_put_score = present(self.score_for("put").as_ref()).is_some();
        !self.has_own_format() && !has_score && !has_put_score
    }

    /// The type that the entry or its slots name. Only the slots of [`VALUES`] are recognized.
    fn service_type(self) -> Option<&'a str> {
        if let Some(name) = text(self.first(&["type", "Type"])) {
            return Some(name);
        }
        let slots = text(self.tag_or("tag.slots", &["Slots"]))?;
        let has_slot =
            |name: &str| slots.split(',').any(|slot| slot == name || slot == format!("{name}-a"));
        ["meta1", "rawx", "meta2"].into_iter().find(|name| has_slot(name))
    }

    /// The order of the steps decides which error an entry with several faults gets.
    fn service(
        self,
        place: usize,
        missing_location: MissingLocation,
    ) -> Result<Service, ServiceListError> {
        let address = text(self.first(&["addr", "Addr", "Id", "address"]))
            .ok_or(ServiceListError::NoAddress { place })?;
        let location = self.location(address, missing_location)?;
        let score = self.score(address)?;
        let is_up = boolean(self.tag_or("tag.up", &["Up", "up"]))
            .map_err(|text| ServiceListError::Up { address: address.to_owned(), text })?;
        let weight = self.weight(address)?;

        let service = Service::new(address, location)
            .with_score(score.value)
            .with_put_locked(score.is_put_locked)
            .with_up(is_up.unwrap_or(true))
            .with_weight(weight);
        // Only serde can give a service its slots, and a blank weight.
        let mut keys = serde_json::json!(service);
        keys["slots"] = text(self.tag_or("tag.slots", &["Slots"])).into();
        if self.object.get("weight").is_some_and(|cell| present(Some(cell)).is_none()) {
            keys["weight_origin"] = "blank".into();
        }
        let service: Service = serde_json::from_value(keys).unwrap();
        match text(self.tag_or("tag.service_id", &["Service Id", "id"])) {
            Some(id) => Ok(service.with_id(id)),
            None => Ok(service),
        }
    }

    fn location(
        self,
        address: &str,
        missing_location: MissingLocation,
    ) -> Result<Location, ServiceListError> {
        let address = address.to_owned();
        match (text(self.tag_or("tag.loc", &["Location", "location"])), missing_location) {
            (Some(text), _) => {
                text.parse().map_err(|source| ServiceListError::Location { address, source })
            }
            (None, MissingLocation::UseHost) => Ok(Location::of_host(&address)),
            (None, _) => Err(ServiceListError::NoLocation { address }),
        }
    }

    fn score(self, address: &str) -> Result<Score, ServiceListError> {
        let invalid = |text| ServiceListError::Score { address: address.to_owned(), text };
        let general_score = integer(self.first(&["score", "Score"])).map_err(invalid)?;
        let put_score = integer(self.score_for("put").as_ref()).map_err(invalid)?;
        let get_score = integer(self.score_for("get").as_ref()).map_err(invalid)?;
        let score = general_score.or(put_score);

        // The scores show a put lock. The locks count only without a get score.
        let is_only_put_locked =
            self.is_locked_for("put") == Some(true) && self.is_locked_for("get") == Some(false);
        match get_score {
            Some(value) if value > 0 && put_score == Some(0) => {
                return Ok(Score { value, is_put_locked: true });
            }
            None if score == Some(0) && is_only_put_locked => {
                return Ok(Score { value: 100, is_put_locked: true });
            }
            _ => {}
        }

        let is_put_locked = boolean(self.object.get("put_locked"))
            .map_err(|text| ServiceListError::PutLocked { address: address.to_owned(), text })?;
        let default = if self.has_own_format() { 100 } else { 0 };
        Ok(Score { value: score.unwrap_or(default), is_put_locked: is_put_locked.unwrap_or(false) })
    }

    fn weight(self, address: &str) -> Result<NonZeroU16, ServiceListError> {
        let Some(value) = present(self.object.get("weight")) else { return Ok(NonZeroU16::MIN) };
        let weight = match value {
            Value::String(text) => text.parse(),
            _ => value.to_string().parse(),
        };
        let text = value.to_string();
        weight.map_err(|_| ServiceListError::Weight { address: address.to_owned(), text })
    }
}

/// `None` for the values that stand for no value: `null`, `""` and `"n/a"`.
fn present(value: Option<&Value>) -> Option<&Value> {
    value.filter(|&value| !value.is_null() && value != "" && value != "n/a")
}

fn text(value: Option<&Value>) -> Option<&str> {
    present(value)?.as_str()
}

/// Reads a whole number, with or without quotes. The error is the JSON of an invalid value.
fn integer(value: Option<&Value>) -> Result<Option<i64>, String> {
    let Some(value) = present(value) else { return Ok(None) };
    let number = match value {
        Value::String(text) => text.parse().ok(),
        _ => value.as_i64(),
    };
    number.map(Some).ok_or_else(|| value.to_string())
}

/// Reads a boolean, or `"True"` or `"False"`. The error is the JSON of an invalid value.
fn boolean(value: Option<&Value>) -> Result<Option<bool>, String> {
    match present(value) {
        None => Ok(None),
        Some(Value::Bool(value)) => Ok(Some(*value)),
        Some(value) if value == "True" => Ok(Some(true)),
        Some(value) if value == "False" => Ok(Some(false)),
        Some(value) => Err(value.to_string()),
    }
}

/// The keys of all formats, a key with an escape, a tag outside `tags`, and an invalid escape.
const KEYS: [&str; 24] = [
    "weight",
    "addr",
    "Addr",
    "Id",
    "address",
    "put_locked",
    "type",
    "Type",
    "tags",
    "Location",
    "location",
    "score",
    "Score",
    "Up",
    "up",
    "Service Id",
    "id",
    "scores",
    "Scores",
    "Locks",
    "Slots",
    "\\u0061ddr",
    "tag.loc",
    "ad\\ud800",
];

/// JSON texts of all types. Some are valid for some keys, and some are no valid JSON.
const VALUES: [&str; 39] = [
    r#""a""#,
    r#""b:1""#,
    r#""meta1""#,
    r#""rawx""#,
    r#""r.h.v""#,
    r#""1.2.3.4.5""#,
    r#""""#,
    r#""n/a""#,
    "null",
    "true",
    "false",
    r#""False""#,
    "7",
    "-7",
    "1.5",
    "1e99",
    "18446744073709551615",
    r#""\u0061""#,
    r#""\udead""#,
    r#"{"tag.loc":"h.v","x":[{}]}"#,
    r#"{"tag.service_id":"i"}"#,
    r#"{"tag.up":false,"tag.loc":"v"}"#,
    r#"{"score.put":0,"score.get":5}"#,
    r#"{"score.put":3,"score.get":"n/a"}"#,
    r#"{"score.put":0,"score.get":0.5}"#,
    r#"[1, {"addr":"z"}]"#,
    "0",
    r#""50""#,
    r#""put=0 get=5""#,
    r#""put=x get=n/a""#,
    r#""put=True get=False""#,
    r#""get=False""#,
    r#""fast,rawx-a""#,
    r#""rawx,meta1-a""#,
    r#""fast""#,
    r#"{"tag.slots":"meta2"}"#,
    r#"{"tag.loc":"h.v","tag.putlock":"True","tag.getlock":false}"#,
    "[}",
    r#"{"tag.loc":null,"tag.loc":["x"]}"#,
];

/// An object with random fields, or sometimes any value.
fn entry() -> impl Strategy<Value = String> {
    let field = (0..KEYS.len(), 0..VALUES.len())
        .prop_map(|(key, value)| format!("\"{}\": {}", KEYS[key], VALUES[value]));
    let valid_fields = Just(r#""addr":"c:1","Location":"h.v""#.to_owned());
    let fields = prop::collection::vec(prop_oneof![1 => valid_fields, 4 => field], 0..6);
    prop_oneof![
        12 => fields.prop_map(|fields| format!("{{{}}}", fields.join(","))),
        1 => (0..VALUES.len()).prop_map(|value| VALUES[value].to_owned()),
    ]
}

proptest! {
    #![proptest_config(depth::config(20_000))]

    #[test]
    fn the_reader_agrees_with_the_naive_reader(
        mut entries in prop::collection::vec(entry(), 0..3),
        has_score in prop::bool::weighted(0.8),
        uses_host in any::<bool>(),
    ) {
        if has_score {
            entries.push(r#"{"Addr":"d:1","Location":"h.w","Score":7}"#.to_owned());
        }
        let text = format!("[{}]", entries.join(","));
        let missing_location =
            if uses_host { MissingLocation::UseHost } else { MissingLocation::Refuse };

        let result = match read_services(&text, missing_location) {
            Ok(list) => Ok(Contents::from(list)),
            Err(ServiceListError::Syntax { source, .. }) => Err(source.to_string()),
            Err(error) => Err(error.to_string()),
        };
        prop_assert_eq!(result, read_naively(&text, missing_location), "{}", text);
    }
}
