//! The fields of a service, whatever the form of its list.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::cluster::placeholder::Placeholder;
use crate::util::{Limit, read_whole};

/// A JSON string. It is copied only if it has an escape.
#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize)]
struct Text<'a>(#[serde(borrow)] Cow<'a, str>);

/// A value of a list. An array or an object stays text, so that a large one takes no memory.
enum Stored<'a> {
    Text(Cow<'a, str>),
    Json(&'a str),
}

impl<'a> Stored<'a> {
    fn of_json(json: &'a RawValue) -> Self {
        match json.get().strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
            Some(text) if !text.as_bytes().contains(&b'\\') => Self::Text(text.into()),
            Some(_) => Text::deserialize(json)
                .map_or(Self::Json(json.get()), |Text(text)| Self::Text(text)),
            None => Self::Json(json.get()),
        }
    }

    fn field(&self) -> Field<'_> {
        match self {
            Self::Text(text) => Field::from_text(text),
            Self::Json("null") => Field::Absent,
            Self::Json(json) => Field::Other(json),
        }
    }
}

/// The keys of an object, each with its value.
type Object<'a> = Vec<(Cow<'a, str>, Stored<'a>)>;

/// `None` if the text is not an object.
fn read_object(json: &str) -> Option<Object<'_>> {
    let values: BTreeMap<Text<'_>, &RawValue> = serde_json::from_str(json).ok()?;
    Some(values.into_iter().map(|(Text(key), json)| (key, Stored::of_json(json))).collect())
}

/// A service as it is in the list.
#[derive(Default)]
pub(super) struct Fields<'a> {
    own: Object<'a>,
    /// The conscience has tags and scores in objects of their own, under their full keys.
    tags: Object<'a>,
    scores: Object<'a>,
}

impl<'a> Fields<'a> {
    /// `None` if the entry is not an object.
    pub(super) fn of_json(entry: &'a RawValue) -> Option<Self> {
        let own = read_object(entry.get())?;
        let nested = |name| match own.iter().find(|(key, _)| key == name) {
            Some((_, Stored::Json(json))) => read_object(json).unwrap_or_default(),
            _ => Object::new(),
        };
        Some(Self { tags: nested("tags"), scores: nested("scores"), own })
    }

    pub(super) fn of_cells(cells: impl IntoIterator<Item = (&'a str, String)>) -> Self {
        let own = cells.into_iter().map(|(key, cell)| (key.into(), Stored::Text(cell.into())));
        Self { own: own.collect(), ..Self::default() }
    }

    pub(super) fn tags(&self) -> impl Iterator<Item = (&str, Field<'_>)> {
        self.tags.iter().map(|(key, value)| (&**key, value.field()))
    }

    pub(super) fn own(&self) -> impl Iterator<Item = (&str, Field<'_>)> {
        self.own.iter().map(|(key, value)| (&**key, value.field()))
    }

    /// The field with the first of these keys that the service has.
    pub(super) fn first(&self, keys: &[&str]) -> Option<Field<'_>> {
        keys.iter().find_map(|key| self.field(key))
    }

    fn field(&self, wanted: &str) -> Option<Field<'_>> {
        let object = if wanted.starts_with("tag.") {
            &self.tags
        } else if wanted.starts_with("score.") {
            &self.scores
        } else {
            &self.own
        };
        object.iter().find(|(key, _)| key == wanted).map(|(_, value)| value.field())
    }

    /// Like [`Self::first`], but a service without any of these keys has no value.
    pub(super) fn get(&self, keys: &[&str]) -> Field<'_> {
        self.first(keys).unwrap_or(Field::Absent)
    }

    /// A value that the conscience has under `key`. The command line has it as a part of a column:
    /// the column `Scores` with the text `put=20 get=20` has the parts `put` and `get`.
    pub(super) fn get_or_part(&self, key: &str, column: &str, part: &str) -> Field<'_> {
        self.first(&[key]).unwrap_or_else(|| self.get(&[column]).part(part))
    }
}

/// The value of one key of a service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Field<'a> {
    /// `null`, or a text that stands for [nothing](Placeholder::Nothing).
    Absent,
    /// A text without the white space around it, since pasted addresses often have some.
    Text(&'a str),
    /// The JSON of any other value.
    Other(&'a str),
}

impl<'a> Field<'a> {
    pub(super) fn from_text(text: &'a str) -> Self {
        match text.trim() {
            text if Placeholder::is_nothing(text) => Self::Absent,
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
            // A number such as `8e1` is a whole number too.
            Self::Other(json) => {
                read_whole(json).or_else(|| read_whole(&json.parse::<f64>().ok()?.to_string()))
            }
        };
        number.map(Some).ok_or_else(|| self.to_json())
    }

    /// The truth value in the field, if it has a value. The error is the value as JSON.
    pub(super) fn boolean(self) -> Result<Option<bool>, String> {
        match self {
            Self::Absent => Ok(None),
            Self::Text(text) | Self::Other(text) if text.eq_ignore_ascii_case("true") => {
                Ok(Some(true))
            }
            Self::Text(text) | Self::Other(text) if text.eq_ignore_ascii_case("false") => {
                Ok(Some(false))
            }
            _ => Err(self.to_json()),
        }
    }

    /// A text without its quotes, or the JSON of any other value.
    pub(super) fn as_written(self) -> String {
        self.text().map_or_else(|| self.to_json(), str::to_owned)
    }

    pub(super) fn to_json(self) -> String {
        match self {
            // A wrong value can be a large array.
            Self::Other(json) => {
                let start: String = json.chars().take(Limit::Name.max()).collect();
                start.parse::<Value>().map_or(start, |value| value.to_string())
            }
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
pub(super) fn other_type<'f>(fields: &'f Fields<'_>) -> Option<&'f str> {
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
