//! Compares the reader with a simple one, which parses the whole list first.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use meta0::parts::{ServiceList, ServiceListError};
use meta0::{Location, MissingLocation, Service, read_services};
use proptest::prelude::*;
use serde_json::{Map, Value};

use crate::depth;

/// All that a list says.
#[derive(Debug, Default, PartialEq)]
struct Naive {
    services: Vec<Service>,
    passed_over: usize,
    other_types: BTreeMap<String, usize>,
    without_score: usize,
}

impl From<ServiceList> for Naive {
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

/// Reads a list in a simple way.
fn naive(text: &str, without_location: MissingLocation) -> Result<Naive, String> {
    let entries: Value = serde_json::from_str(text).map_err(|error| error.to_string())?;
    let mut list = Naive::default();
    for (place, entry) in entries.as_array().ok_or("no array")?.iter().enumerate() {
        let refused = ServiceListError::NotAnObject { place };
        let fields = entry.as_object().ok_or_else(|| refused.to_string())?;
        if let Some(other) = naive_type(fields).filter(|name| name != "meta1") {
            list.passed_over += 1;
            *list.other_types.entry(other).or_default() += 1;
            continue;
        }
        let service = naive_service(place, fields, without_location);
        list.services.push(service.map_err(|error| error.to_string())?);
        let is_own = first(fields, &["addr", "Addr", "Id"]).is_none();
        let score = first(fields, &["score", "Score"]);
        let put = of_two(fields, ["scores", "score.put"], ["Scores", "put"]);
        let has_none = is_absent(score) && is_absent(put.as_ref());
        list.without_score += usize::from(!is_own && has_none);
    }
    match list.services.len() {
        0 => Ok(list),
        all if all == list.without_score => Err(ServiceListError::NoScores.to_string()),
        _ => Ok(list),
    }
}

fn within<'a>(fields: &'a Map<String, Value>, object: &str, name: &str) -> Option<&'a Value> {
    fields.get(object).and_then(|object| object.get(name))
}

/// A value within an object, or else after its name in a text.
fn of_two(fields: &Map<String, Value>, own: [&str; 2], listed: [&str; 2]) -> Option<Value> {
    let text = || text_of(fields.get(listed[0]));
    let part =
        || text()?.split(' ').find_map(|part| part.strip_prefix(listed[1])?.strip_prefix('='));
    within(fields, own[0], own[1]).cloned().or_else(|| part().map(Value::from))
}

fn naive_type(fields: &Map<String, Value>) -> Option<String> {
    if let Some(name) = text_of(first(fields, &["type", "Type"])) {
        return Some(name.to_owned());
    }
    let slots = within(fields, "tags", "tag.slots").or_else(|| fields.get("Slots"));
    let slots = text_of(slots)?;
    let is_of =
        |name: &&str| slots.split(',').any(|slot| slot == *name || slot == format!("{name}-a"));
    ["meta1", "rawx", "meta2"].into_iter().find(is_of).map(str::to_owned)
}

fn naive_service(
    place: usize,
    fields: &Map<String, Value>,
    without_location: MissingLocation,
) -> Result<Service, ServiceListError> {
    let tag = |name| within(fields, "tags", name);
    let address = text_of(first(fields, &["addr", "Addr", "Id"]).or_else(|| fields.get("address")))
        .ok_or(ServiceListError::NoAddress { place })?;
    let address = || address.to_owned();
    let location = text_of(tag("tag.loc").or_else(|| first(fields, &["Location", "location"])));
    let location = match (location, without_location) {
        (Some(text), _) => text
            .parse()
            .map_err(|source| ServiceListError::Location { address: address(), source })?,
        (None, MissingLocation::UseHost) => Location::of_host(&address()),
        (None, _) => return Err(ServiceListError::NoLocation { address: address() }),
    };
    let (score, is_put_locked) = naive_score(fields, &address())?;
    let up = is_true(tag("tag.up").or_else(|| first(fields, &["Up", "up"])))
        .map_err(|text| ServiceListError::Up { address: address(), text })?;
    let service = Service::new(address(), location)
        .with_score(score)
        .with_put_locked(is_put_locked)
        .with_up(up.unwrap_or(true))
        .with_weight(naive_weight(fields.get("weight"), &address())?);
    let id = text_of(tag("tag.service_id").or_else(|| first(fields, &["Service Id", "id"])));
    Ok(id.map_or(service.clone(), |id| service.with_id(id)))
}

fn naive_weight(value: Option<&Value>, address: &str) -> Result<NonZeroU16, ServiceListError> {
    let Some(value) = value.filter(|value| !is_absent(Some(value))) else {
        return Ok(NonZeroU16::MIN);
    };
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let refused =
        |_| ServiceListError::Weight { address: address.to_owned(), text: value.to_string() };
    text.parse().map_err(refused)
}

fn naive_score(
    fields: &Map<String, Value>,
    address: &str,
) -> Result<(i64, bool), ServiceListError> {
    let score = |value: Option<&Value>| match value {
        value if is_absent(value) => Ok(None),
        Some(value) if value.is_i64() => Ok(value.as_i64()),
        Some(value) => {
            let number = value.as_str().and_then(|text| text.parse().ok());
            let (address, text) = (address.to_owned(), value.to_string());
            number.map(Some).ok_or(ServiceListError::Score { address, text })
        }
        None => unreachable!("absent"),
    };
    let said = score(first(fields, &["score", "Score"]))?;
    let put = score(of_two(fields, ["scores", "score.put"], ["Scores", "put"]).as_ref())?;
    let get = score(of_two(fields, ["scores", "score.get"], ["Scores", "get"]).as_ref())?;
    let locks = [("tag.putlock", "put"), ("tag.getlock", "get")]
        .map(|(tag, part)| is_true(of_two(fields, ["tags", tag], ["Locks", part]).as_ref()));
    let is_own = first(fields, &["addr", "Addr", "Id"]).is_none();
    let locked = |text| ServiceListError::PutLocked { address: address.to_owned(), text };
    match (said.or(put), put, get) {
        (_, Some(0), Some(get)) if get > 0 => Ok((get, true)),
        (Some(0), _, None) if locks == [Ok(Some(true)), Ok(Some(false))] => Ok((100, true)),
        (score, ..) => {
            let is_locked = is_true(fields.get("put_locked")).map_err(locked)?;
            Ok((score.unwrap_or(if is_own { 100 } else { 0 }), is_locked == Some(true)))
        }
    }
}

fn is_true(value: Option<&Value>) -> Result<Option<bool>, String> {
    match value {
        value if is_absent(value) => Ok(None),
        Some(Value::Bool(value)) => Ok(Some(*value)),
        Some(Value::String(text)) if text == "True" => Ok(Some(true)),
        Some(Value::String(text)) if text == "False" => Ok(Some(false)),
        value => Err(value.map(Value::to_string).unwrap_or_default()),
    }
}

fn first<'a>(fields: &'a Map<String, Value>, names: &[&str]) -> Option<&'a Value> {
    names.iter().find_map(|name| fields.get(*name))
}

fn is_absent(value: Option<&Value>) -> bool {
    value.is_none_or(|value| value.is_null() || value == "" || value == "n/a")
}

fn text_of(value: Option<&Value>) -> Option<&str> {
    if is_absent(value) { None } else { value?.as_str() }
}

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

const VALUES: [&str; 39] = [
    "\"a\"",
    "\"b:1\"",
    "\"meta1\"",
    "\"rawx\"",
    "\"r.h.v\"",
    "\"1.2.3.4.5\"",
    "\"\"",
    "\"n/a\"",
    "null",
    "true",
    "false",
    "\"False\"",
    "7",
    "-7",
    "1.5",
    "1e999",
    "18446744073709551615",
    "\"\\u0061\"",
    "\"\\udead\"",
    "{\"tag.loc\":\"h.v\",\"x\":[{}]}",
    "{\"tag.service_id\":\"i\"}",
    "{\"tag.up\":false,\"tag.loc\":\"v\"}",
    "{\"score.put\":0,\"score.get\":5}",
    "{\"score.put\":3,\"score.get\":\"n/a\"}",
    "{\"score.put\":0,\"score.get\":0.5}",
    "[1, {\"addr\":\"z\"}]",
    "0",
    "\"50\"",
    "\"put=0 get=5\"",
    "\"put=x get=n/a\"",
    "\"put=True get=False\"",
    "\"get=False\"",
    "\"fast,rawx-a\"",
    "\"rawx,meta1-a\"",
    "\"fast\"",
    "{\"tag.slots\":\"meta2\"}",
    "{\"tag.loc\":\"h.v\",\"tag.putlock\":\"True\",\"tag.getlock\":false}",
    "[}",
    "{\"tag.loc\":null,\"tag.loc\":[\"x\"]}",
];

fn entry() -> impl Strategy<Value = String> {
    let field = (0..KEYS.len(), 0..VALUES.len())
        .prop_map(|(key, value)| format!("\"{}\": {}", KEYS[key], VALUES[value]));
    let sound = Just("\"addr\":\"c:1\",\"Location\":\"h.v\"".to_owned());
    let fields = prop::collection::vec(prop_oneof![1 => sound, 4 => field], 0..6);
    prop_oneof![
        12 => fields.prop_map(|fields| format!("{{{}}}", fields.join(","))),
        1 => (0..VALUES.len()).prop_map(|value| VALUES[value].to_owned()),
    ]
}

proptest! {
    #![proptest_config(depth::config(20_000))]

    #[test]
    fn fields_are_read_as_they_pass(
        mut entries in prop::collection::vec(entry(), 0..3),
        has_score in prop::bool::weighted(0.8),
        uses_host in any::<bool>(),
    ) {
        if has_score {
            entries.push(r#"{"Addr":"d:1","Location":"h.w","Score":7}"#.to_owned());
        }
        let text = format!("[{}]", entries.join(","));
        let without = [MissingLocation::Refuse, MissingLocation::UseHost][usize::from(uses_host)];
        let read = read_services(&text, without).map_err(|error| match error {
            ServiceListError::Syntax { source, .. } => source.to_string(),
            error => error.to_string(),
        });
        prop_assert_eq!(read.map(Naive::from), naive(&text, without), "{}", text);
    }
}
