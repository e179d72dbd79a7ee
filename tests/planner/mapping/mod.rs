//! A mapping in memory. This file has fixed examples of its size limits, its errors and its digest.

mod json;
mod prefixes;
mod quorums;
mod rows;

use meta0::input::Limit;
use meta0::parts::AssignError;
use meta0::{Base, Digits, PrefixMapping};
use proptest::prelude::{Strategy, prop_oneof};
use proptest::string::{RegexGeneratorStrategy, string_regex};
use std::ops::Range;

use crate::depth;
use crate::notation::mapping;

const ONE_DIGIT: Digits = Digits::new(1).unwrap();

/// The maximum number of different names in a mapping.
const MAX_NAMES: usize = 65_535;

/// A base of one digit.
fn base(index: usize) -> Base {
    ONE_DIGIT.base(index).unwrap()
}

/// Texts that match a regular expression. This parses the expression once, whereas a string as a
/// strategy parses it for each text.
pub(crate) fn matching(regex: &str) -> RegexGeneratorStrategy<String> {
    string_regex(regex).unwrap()
}

/// The digits of a mapping to write. With few digits, each base fills thousands of keys, and with
/// four the table is large. A quick run has few such cases.
fn written_digits() -> impl Strategy<Value = u8> {
    prop_oneof![depth::pick(100, 1) => 3..=3_u8, 1 => 4..=4_u8, 1 => 0..=2_u8]
}

/// The digits with which a short document is read. A quick run has few large tables.
fn read_digits() -> impl Strategy<Value = u8> {
    prop_oneof![depth::pick(30, 3) => 0..=2_u8, 2 => 3..=4_u8]
}

/// Consecutive numbers as names.
fn numbered_names(first: usize, count: usize) -> impl Iterator<Item = String> {
    (first..first + count).map(|number| format!("{number:05}"))
}

/// A mapping whose first bases have 32 consecutive numbers each.
pub(crate) fn with_numbers(numbers: Range<usize>) -> Result<PrefixMapping, AssignError> {
    let names: Vec<_> = numbered_names(numbers.start, numbers.len()).collect();
    PrefixMapping::from_rows(Digits::MAX, Digits::MAX.bases().zip(names.chunks(32)))
}

#[test]
fn the_names_in_use_are_limited() {
    let mut full = with_numbers(0..MAX_NAMES).unwrap();
    assert_eq!(full.names().len(), MAX_NAMES);
    assert_eq!(with_numbers(0..MAX_NAMES + 1), Err(AssignError::Limit(Limit::Services)));

    // The old names of a replaced row make room.
    full.try_extend([(Digits::MAX.base(1).unwrap(), numbered_names(MAX_NAMES, 7))]).unwrap();
    assert_eq!(full.names().len(), MAX_NAMES - 32 + 7);
}

#[test]
fn a_row_has_at_most_32_names() {
    let with_names =
        |count| PrefixMapping::from_rows(ONE_DIGIT, [(base(7), numbered_names(0, count))]);
    assert_eq!(with_names(32).unwrap().services_of(base(7)).len(), 32);
    assert_eq!(with_names(33), Err(AssignError::Limit(Limit::Replicas)));
}

#[test]
fn the_error_for_an_invalid_row_names_its_base_and_its_fault() {
    let error = |rows: &[(Base, &[&str])]| {
        PrefixMapping::from_rows(ONE_DIGIT, rows.iter().copied()).unwrap_err().to_string()
    };
    let too_long = Digits::MAX.base(0xAF).unwrap();
    assert_eq!(error(&[(too_long, &["a"])]), "base \"00AF\" has 4 digits, and the mapping has 1");

    let base = base(0xA);
    assert_eq!(
        error(&[(base, &[]), (base, &["a"])]),
        "base \"A\" is listed twice, with different services: check the number of digits"
    );
    assert_eq!(error(&[(base, &[""])]), "base \"A\" has a service without a name");
    assert_eq!(error(&[(base, &["a", "b", "a"])]), "base \"A\" has service a twice");
}

#[test]
fn applying_a_plan_drops_unused_names_to_make_room() {
    let after = with_numbers(70_000..70_001).unwrap();
    let plan = with_numbers(0..32).unwrap().diff(&after, None).unwrap();

    // This mapping has only the first row, and no room for the name that the plan adds.
    let mut full = with_numbers(0..MAX_NAMES).unwrap();
    for base in Digits::MAX.bases().take(2_048).skip(1) {
        full.assign_services(base, [""; 0]).unwrap();
    }
    assert_eq!(full.names().len(), MAX_NAMES);
    assert_eq!(full.apply(&plan).unwrap(), after);
}

#[test]
fn a_digest_depends_only_on_the_current_rows() {
    let mut original = mapping(1, "");
    let empty_digest = original.digest();
    original.assign_services(base(0), ["a", "b"]).unwrap();
    let original_digest = original.digest();
    assert_ne!(original_digest, empty_digest);

    let mut changed = original.clone();
    assert_eq!(changed.digest(), original_digest);
    changed.assign_services(base(1), ["c"]).unwrap();

    let plan = original.diff(&changed, None).unwrap();
    assert_eq!(plan.digest(), original_digest);
    assert_eq!(plan.digest_afterwards(), changed.digest());
    assert_eq!(original.apply(&plan).unwrap().digest(), changed.digest());
    assert_eq!(original.digest(), original_digest);

    changed.assign_services(base(1), [""; 0]).unwrap();
    assert_eq!(changed.digest(), original_digest, "the unused name c doesn't count");
}
