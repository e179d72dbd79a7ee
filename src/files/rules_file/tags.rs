//! The numbers in a list of services that `weight_from` can name, such as `tag.capacity`.

use std::collections::BTreeMap;

use serde_json::value::RawValue;

use crate::cluster::{DecimalWeight, Field, Fields};
use crate::util::{Shown, first_few};

/// Where the numbers for [`weight_from`](super::RulesFile::weight_from) are.
#[derive(Debug, Clone, Copy)]
pub enum Sizes<'a> {
    /// In the JSON of a list of services.
    Json(&'a str),
    /// In the cells of one column, by the addresses of their services.
    Column(&'a BTreeMap<String, String>),
}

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

/// The maximum number of tags that a hint offers.
const MAX_OFFERED: usize = 20;

impl Sizes<'_> {
    /// Reads the numbers of all services that have a value for a tag.
    pub(super) fn numbers(self, tag: &str) -> ListedNumbers {
        let of_entry = |entry: Fields<'_>| {
            let address = entry.get(&ADDRESS_KEYS).text()?.to_owned();
            Some((address, read_number(value_of(&entry, tag)?)))
        };
        match self {
            Self::Json(list) => read_entries(list).filter_map(of_entry).collect(),
            Self::Column(cells) => cells
                .iter()
                .map(|(address, cell)| (address.clone(), read_number(Field::Text(cell))))
                .collect(),
        }
    }

    /// The hint for a tag that no service has: the option that lists it, or else the numbers that the
    /// first service has.
    pub(super) fn unlisted_tag_hint(self, tag: &str) -> Option<String> {
        let Self::Json(list) = self else { return None };
        let first = read_entries(list).next()?;
        let is_from_command = first.first(&["Addr", "Id"]).is_some();
        for Column { name, key_prefix, option, otherwise } in COLUMNS {
            if is_from_command && tag.starts_with(key_prefix) && first.first(&[name]).is_none() {
                let command = format!("openio cluster list meta1 {option} -f json");
                return Some(format!(
                    "the list lacks the column {name}: `{command}` prints it{otherwise}"
                ));
            }
        }

        let numbers = values(&first).filter(|&(_, value)| read_number(value).is_ok());
        let keys = numbers.map(|(key, _)| key).filter(|key| !key.eq_ignore_ascii_case("score"));
        let offered = first_few(keys.map(Shown), MAX_OFFERED);
        (!offered.is_empty()).then(|| format!("the list has these numbers: {offered}"))
    }
}

/// Reads a number above 0. A text can have an exponent too, as in the statistics of `openio`.
fn read_number(field: Field<'_>) -> Result<DecimalWeight, String> {
    let number = match field {
        Field::Text(text) if !text.contains(['e', 'E']) => text.parse().ok(),
        Field::Text(json) | Field::Other(json) => serde_json::from_str(json).ok(),
        Field::Absent => None,
    };
    number.ok_or_else(|| field.to_json())
}

/// The entries of a list, one at a time.
fn read_entries(list: &str) -> impl Iterator<Item = Fields<'_>> {
    // `read_services` reports the errors of a list.
    let entries: Vec<&RawValue> =
        serde_json::from_str(list.trim_start_matches('\u{FEFF}')).unwrap_or_default();
    entries.into_iter().filter_map(Fields::of_json)
}

/// The value of an entry for a tag. Its exact spelling comes before another letter case.
fn value_of<'f>(entry: &'f Fields<'_>, tag: &str) -> Option<Field<'f>> {
    let (_, value) = values(entry)
        .find(|(key, _)| *key == tag)
        .or_else(|| values(entry).find(|(key, _)| folded(key).eq(folded(tag))))?;
    let is_absent = matches!(value, Field::Absent | Field::Text("" | "n/a" | "null"));
    if is_absent { None } else { Some(value) }
}

/// The fields of an entry, and then the `key=value` pairs in the columns `Tags` and `Stats`.
fn values<'f>(entry: &'f Fields<'_>) -> impl Iterator<Item = (&'f str, Field<'f>)> {
    let texts = COLUMNS.into_iter().filter_map(|column| entry.get(&[column.name]).text());
    let pairs = texts.flat_map(str::split_ascii_whitespace).filter_map(|pair| pair.split_once('='));
    entry.all().chain(pairs.map(|(key, text)| (key, Field::Text(text))))
}

fn folded(name: &str) -> impl Iterator<Item = char> {
    name.chars().flat_map(char::to_lowercase)
}
