//! The fields of a service, whatever the form of its list.

use serde_json::{Map, Value};

use crate::util::{Excerpt, USUAL_ROOM, read_whole};

/// The keys that are read. Those of tags and scores are in objects of their own.
#[rustfmt::skip]
pub(crate) const KEYS: [&str; 31] = [
    "addr", "Addr", "Id", "address", "id", "Service Id", "location", "Location", "type", "Type",
    "up", "Up", "score", "Score", "Scores", "Locks", "Slots", "weight", "Weight", "max_load",
    "put_locked", "scores", "score.put", "score.get", "tags", "tag.loc", "tag.up", "tag.slots",
    "tag.service_id", "tag.putlock", "tag.getlock",
];

/// Reads the keys of an entry that [`Fields`] needs.
pub(super) fn entry_reader() -> Excerpt<impl Fn(&str) -> Option<usize>> {
    let room_of = |key: &str| (KEYS.contains(&key) || is_size(key)).then_some(USUAL_ROOM);
    Excerpt { room: USUAL_ROOM, room_of }
}

/// Whether a key is `size` or `capacity`, alone or with a unit: `size_tb`, `Capacity (GiB)`.
fn is_size(key: &str) -> bool {
    let after = |word: &str| {
        let (start, rest) = key.split_at_checked(word.len())?;
        start.eq_ignore_ascii_case(word).then_some(rest)
    };
    let Some(rest) = after("size").or_else(|| after("capacity")) else { return false };
    let letters = letters(rest);
    let unit = letters.strip_prefix("in").unwrap_or(&letters);
    // French has `Go` and `Gio`.
    match unit.strip_prefix(['k', 'm', 'g', 't', 'p']) {
        Some(bytes) => ["", "b", "o", "i", "ib", "io"].contains(&bytes),
        None => ["", "b", "bytes"].contains(&unit),
    }
}

/// A key without case and punctuation, so that `Size (TB)` equals `size_tb`.
pub(super) fn letters(key: &str) -> String {
    key.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "")
}

/// A service as it is in the list.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fields<'a>(pub(super) &'a Map<String, Value>);

impl<'a> Fields<'a> {
    /// The field with the first of these keys that the service has.
    pub(super) fn first(self, keys: &[&str]) -> Option<Field<'a>> {
        keys.iter().find_map(|key| self.value(key)).map(Field::new)
    }

    /// The keys of sizes under which the service has a value.
    pub(super) fn size_keys(self) -> impl Iterator<Item = &'a String> {
        let sizes = self.0.iter().filter(|(key, _)| is_size(key));
        sizes.filter(|(_, value)| !matches!(Field::new(value), Field::Absent)).map(|(key, _)| key)
    }

    /// The conscience has tags and scores in objects of their own, under their full keys.
    fn value(self, key: &str) -> Option<&'a Value> {
        debug_assert!(KEYS.contains(&key), "{key} is skipped in a large entry");
        if key.starts_with("tag.") {
            self.0.get("tags")?.get(key)
        } else if key.starts_with("score.") {
            self.0.get("scores")?.get(key)
        } else {
            self.0.get(key)
        }
    }

    /// Like [`Self::first`], but a service without any of these keys has no value.
    pub(super) fn get(self, keys: &[&str]) -> Field<'a> {
        self.first(keys).unwrap_or(Field::Absent)
    }

    /// A value that the conscience has under `key`. The command line has it as a part of a column:
    /// the column `Scores` with the text `put=20 get=20` has the parts `put` and `get`.
    pub(super) fn get_or_part(self, key: &str, column: &str, part: &str) -> Field<'a> {
        self.first(&[key]).unwrap_or_else(|| self.get(&[column]).part(part))
    }
}

/// The value of one key of a service.
#[derive(Debug, Clone, Copy)]
pub(super) enum Field<'a> {
    /// `null`, `"n/a"` or an empty text.
    Absent,
    /// A text without the white space around it, since pasted addresses often have some.
    Text(&'a str),
    Other(&'a Value),
}

impl<'a> Field<'a> {
    fn new(value: &'a Value) -> Self {
        match value {
            Value::Null => Self::Absent,
            Value::String(text) => Self::from_text(text),
            _ => Self::Other(value),
        }
    }

    fn from_text(text: &'a str) -> Self {
        match text.trim() {
            "" | "n/a" => Self::Absent,
            text => Self::Text(text),
        }
    }

    pub(super) const fn text(self) -> Option<&'a str> {
        if let Self::Text(text) = self { Some(text) } else { None }
    }

    /// The value of `name` in a text of `name=value` pairs.
    fn part(self, name: &str) -> Self {
        let Self::Text(text) = self else { return Self::Absent };
        for pair in text.split_ascii_whitespace() {
            if let Some((key, value)) = pair.split_once('=')
                && key == name
            {
                return Self::from_text(value);
            }
        }
        Self::Absent
    }

    /// The whole number in the field, if it has a value. The error is the value as JSON.
    pub(super) fn integer(self) -> Result<Option<i64>, String> {
        let number = match self {
            Self::Absent => return Ok(None),
            Self::Text(text) => read_whole(text),
            // A number such as `80.0` is no integer in JSON, but its text is a whole number.
            Self::Other(value) => value.as_i64().or_else(|| read_whole(&value.to_string())),
        };
        number.map(Some).ok_or_else(|| self.to_json())
    }

    /// The truth value in the field, if it has a value. The error is the value as JSON.
    pub(super) fn boolean(self) -> Result<Option<bool>, String> {
        match self {
            Self::Absent => Ok(None),
            Self::Text(text) if text.eq_ignore_ascii_case("true") => Ok(Some(true)),
            Self::Text(text) if text.eq_ignore_ascii_case("false") => Ok(Some(false)),
            Self::Other(Value::Bool(value)) => Ok(Some(*value)),
            _ => Err(self.to_json()),
        }
    }

    pub(super) fn to_json(self) -> String {
        match self {
            Self::Other(value) => value.to_string(),
            _ => Value::from(self.text()).to_string(),
        }
    }
}

const META1: &str = "meta1";

/// The other types that a conscience can list.
const OTHER_TYPES: [&str; 14] = [
    "account",
    "beanstalkd",
    "foundationdb",
    "meta0",
    "meta2",
    "oiofs",
    "oioproxy",
    "oioswift",
    "proxy",
    "rawx",
    "rdir",
    "redis",
    "sqlx",
    "xcute",
];

/// The type of a service if it is not meta1.
///
/// A slot is named after the type of its services, such as `rawx` or `rawx-even`. A slot with any
/// other name may have meta1 services.
pub(super) fn other_type(fields: Fields<'_>) -> Option<&str> {
    if let Some(service_type) = fields.get(&["type", "Type"]).text() {
        return if service_type == META1 { None } else { Some(service_type) };
    }

    let slots = fields.get(&["tag.slots", "Slots"]).text()?;
    // A shortcut: nearly all services have only this slot.
    if slots == META1 {
        return None;
    }
    let mut types = slots.split(',').filter_map(|slot| slot.trim().split('-').next());
    if types.clone().any(|slot_type| slot_type == META1) {
        return None;
    }
    types.find(|slot_type| OTHER_TYPES.contains(slot_type))
}
