//! The keys under which a list can have sizes: those that are named so, and any that is stated, such as
//! `tag.capacity`.

use super::fields::{Field, Fields};
use crate::cluster::size::Size;
use crate::util::{Shown, first_few};

/// The words of a name that say what a size is, and which mean the same.
const SIZE_WORDS: [&str; 2] = ["size", "capacity"];

/// The other words in a name that change nothing. Used and free space have others.
const FILLERS: [&str; 5] = ["total", "disk", "drive", "volume", "storage"];

/// A key that is named like a size.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SizeKey {
    /// Such a key counts only if no plain one has sizes.
    pub(super) has_fillers: bool,
    /// The key without case and punctuation, so that `Size (TB)` equals `size_tb`.
    letters: String,
}

impl SizeKey {
    /// Accepts `size` and `capacity`, alone or with fillers and a unit: `Total Capacity (GiB)`.
    pub(super) fn of(key: &str) -> Option<Self> {
        let has_word = |word: &str| {
            key.as_bytes()
                .windows(word.len())
                .any(|part| part.eq_ignore_ascii_case(word.as_bytes()))
        };
        // A percentage says how full a disk is.
        if !SIZE_WORDS.into_iter().any(has_word) || key.contains('%') {
            return None;
        }
        let letters = key.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "");
        let word = without_fillers(&letters);
        let after_word = SIZE_WORDS.into_iter().find_map(|known| word.strip_prefix(known))?;
        let rest = without_fillers(after_word);
        let has_fillers = word != letters || rest != after_word;

        let unit = rest.trim_prefix("in");
        // French has `Go` and `Gio`.
        let is_unit = match unit.strip_prefix(['k', 'm', 'g', 't', 'p']) {
            Some(bytes) => ["", "b", "o", "i", "ib", "io"].contains(&bytes),
            None => ["", "b", "bytes"].contains(&unit),
        };
        is_unit.then_some(Self { has_fillers, letters })
    }
}

fn without_fillers(mut letters: &str) -> &str {
    while let Some(rest) = FILLERS.into_iter().find_map(|filler| letters.strip_prefix(filler)) {
        letters = rest;
    }
    letters
}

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

/// The hint for a stated key that an entry lacks: the option that lists it, or else the numbers that the
/// entry has.
pub(super) fn absent_key_hint(entry: &Fields<'_>, key: &str) -> String {
    let is_from_command = entry.first(&["Addr", "Id"]).is_some();
    for Column { name, key_prefix, option, otherwise } in COLUMNS {
        if is_from_command && key.starts_with(key_prefix) && entry.first(&[name]).is_none() {
            let command = format!("openio cluster list meta1 {option} -f json");
            return format!("the list lacks the column {name}: `{command}` prints it{otherwise}");
        }
    }

    let is_number = |value: &Value<'_>| value.field.as_written().parse::<Size>().is_ok();
    let keys = values(entry).filter(is_number).map(|value| value.key);
    let keys = keys.filter(|key| !key.eq_ignore_ascii_case("score"));
    match first_few(keys.map(Shown), MAX_OFFERED).as_str() {
        "" => "name a column or a key of the list".to_owned(),
        offered => format!("the list has these numbers: {offered}"),
    }
}

/// A value of an entry.
pub(super) struct Value<'f> {
    pub(super) key: &'f str,
    pub(super) field: Field<'f>,
    /// Whether it is a tag or a statistic, whose point is always a decimal point.
    pub(super) is_tag: bool,
}

/// The value of an entry for a stated key. Its exact spelling comes before another letter case.
pub(super) fn value_of<'f>(entry: &'f Fields<'_>, key: &str) -> Option<Value<'f>> {
    values(entry)
        .find(|value| value.key == key)
        .or_else(|| values(entry).find(|value| folded(value.key).eq(folded(key))))
}

/// The tags of an entry, its own values, and the `key=value` pairs in the columns `Tags` and `Stats`.
fn values<'f>(entry: &'f Fields<'_>) -> impl Iterator<Item = Value<'f>> {
    let texts = COLUMNS.into_iter().filter_map(|column| entry.get(&[column.name]).text());
    let pairs = texts.flat_map(str::split_ascii_whitespace).filter_map(|pair| pair.split_once('='));
    let tag = |(key, field)| Value { key, field, is_tag: true };
    let pairs = pairs.map(move |(key, text)| tag((key, Field::from_text(text))));
    entry.tags().map(tag).chain(own_values(entry)).chain(pairs)
}

pub(super) fn own_values<'f>(entry: &'f Fields<'_>) -> impl Iterator<Item = Value<'f>> {
    entry.own().map(|(key, field)| Value { key, field, is_tag: false })
}

/// A key in lower case, with `_` between its words.
fn folded(key: &str) -> impl Iterator<Item = char> {
    let letters = key.chars().flat_map(char::to_lowercase);
    letters.map(|letter| if [' ', '\u{A0}', '-'].contains(&letter) { '_' } else { letter })
}
