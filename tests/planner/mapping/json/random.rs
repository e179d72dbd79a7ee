//! Reads random documents: as the library writes them, in other spellings, and after random edits.
//! The [`naive`] reader decides what an edited document means.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::ops::Range;

use itertools::Itertools;
use meta0::{Base, Prefix, PrefixMapping};
use proptest::collection::{btree_map, btree_set, vec};
use proptest::prelude::*;
use proptest::sample::Index;
use serde_json::Value;

use super::naive;
use crate::depth;
use crate::mapping::{matching, read_digits, written_digits};
use crate::notation::digits;

/// One key of a document, with its array.
#[derive(Debug, Clone)]
struct Entry {
    prefix: u16,
    addresses: BTreeSet<String>,
}

/// Addresses of many lengths. Some need escapes.
fn address() -> impl Strategy<Value = String> {
    prop_oneof![
        4 => matching("10\\.0\\.[0-3]\\.[0-9]{1,3}:6001"),
        2 => matching("[a-c]{1,40}"),
        1 => matching("[ab\"\\\\\n\u{7f}é\u{10FFFF}]{1,5}"),
    ]
}

/// Entries with ascending prefixes. Half of the prefixes are small, so that some share a base.
fn entries() -> impl Strategy<Value = Vec<Entry>> {
    let prefix = prop_oneof![0_u16..40, any::<u16>()];
    btree_map(prefix, btree_set(address(), 1..5), 0..12).prop_map(|entries| {
        entries.into_iter().map(|(prefix, addresses)| Entry { prefix, addresses }).collect()
    })
}

/// The same entries in ascending and in random order.
fn sorted_and_shuffled() -> impl Strategy<Value = (Vec<Entry>, Vec<Entry>)> {
    entries().prop_flat_map(|entries| (Just(entries.clone()), Just(entries).prop_shuffle()))
}

/// Writes a document with `space` between its tokens. Each bit of `case_bits` puts one key in upper
/// case.
fn document(entries: &[Entry], case_bits: u32, space: &str) -> String {
    let mut members = Vec::new();
    for (index, Entry { prefix, addresses }) in entries.iter().enumerate() {
        let is_upper_case = (case_bits >> (index % 32)) & 1 == 1;
        let key = if is_upper_case { format!("{prefix:04X}") } else { format!("{prefix:04x}") };
        let mut strings = addresses.iter().map(|address| Value::from(address.as_str()));
        let array = strings.join(&format!("{space},{space}"));
        members.push(format!("{space}\"{key}\"{space}:[{space}{array}]"));
    }
    format!("{{{}{space}}}{space}", members.join(","))
}

/// A change of some characters of a document.
#[derive(Debug, Clone)]
enum Edit {
    Replace { at: Index, character: String },
    Delete { at: Index, length: usize },
    Duplicate { from: Index, to: Index, length: usize },
}

fn edit() -> impl Strategy<Value = Edit> {
    let index = any::<Index>;
    let character = matching("[\"\\\\\\[\\]{}:, \n\t\u{0}\u{1}0aAfFg1é/un]");
    prop_oneof![
        (index(), character).prop_map(|(at, character)| Edit::Replace { at, character }),
        (index(), 1..20_usize).prop_map(|(at, length)| Edit::Delete { at, length }),
        (index(), index(), 1..40_usize).prop_map(|(from, to, length)| Edit::Duplicate {
            from,
            to,
            length
        }),
    ]
}

fn edited(text: &str, edits: &[Edit]) -> String {
    let mut chars = text.chars().collect_vec();
    for edit in edits {
        // An index refers to the original text, so the range is cut at the current end.
        let end = chars.len();
        let range = |index: &Index, length: usize| -> Range<usize> {
            let start = index.index(text.len()).min(end);
            start..end.min(start + length)
        };
        match edit {
            Edit::Replace { at, character } => {
                chars.splice(range(at, 1), character.chars());
            }
            Edit::Delete { at, length } => {
                chars.drain(range(at, *length));
            }
            Edit::Duplicate { from, to, length } => {
                let copy = chars[range(from, *length)].to_vec();
                chars.splice(range(to, 0), copy);
            }
        }
    }
    chars.into_iter().collect()
}

proptest! {
    #![proptest_config(depth::core_config(256))]

    #[test]
    fn a_written_mapping_is_read_back(entries in entries(), digit_count in written_digits()) {
        let digits = digits(digit_count);
        let mut mapping = PrefixMapping::new(digits);
        for entry in &entries {
            let base = Base::of(Prefix::new(entry.prefix), digits);
            mapping.assign_services(base, &entry.addresses).unwrap();
        }

        let read = PrefixMapping::from_json(mapping.to_json(), digits).unwrap();
        prop_assert_eq!(read.to_json(), mapping.to_json());
        prop_assert_eq!(read, mapping);
    }
}

proptest! {
    #![proptest_config(depth::core_config(2000))]

    #[test]
    fn key_order_and_case_make_no_difference(
        (sorted, shuffled) in sorted_and_shuffled(),
        case_bits: u32,
        space in "[ \n\r\t]{0,3}",
        byte_order_mark in "\u{FEFF}?",
        digit_count in read_digits(),
    ) {
        let read = |text: String| {
            PrefixMapping::from_json(text, digits(digit_count)).map_err(|error| error.to_string())
        };
        let plain = document(&sorted, 0, "");
        let respelled = byte_order_mark + &document(&shuffled, case_bits, &space);
        prop_assert_eq!(read(plain), read(respelled));
    }

    #[test]
    fn all_readers_agree_on_an_edited_document(
        entries in entries(),
        case_bits: u32,
        space in "[ \n]?",
        edits in vec(edit(), 0..4),
        digit_count in read_digits(),
    ) {
        let digits = digits(digit_count);
        let text = edited(&document(&entries, case_bits, &space), &edits);
        let read = PrefixMapping::from_json(&text, digits).map_err(|error| error.to_string());
        let expected = naive::read(&text, digits);
        prop_assert_eq!(read.as_ref().ok(), expected.as_ref(), "{:?}: {:?}", text, read);

        let streamed = PrefixMapping::read_json(Cursor::new(&text), digits);
        prop_assert_eq!(streamed.map_err(|error| error.to_string()), read);
    }
}
