//! Builds mappings from random rows, and reads the rows back.
//!
//! A mapping that is built at once has to equal one that gets its rows one by one.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::parts::{AssignError, ServicesOf};
use meta0::{Base, PrefixMapping};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;

use super::{ONE_DIGIT, base, matching, written_digits};
use crate::{depth, notation};

/// A base and the names of its services.
#[derive(Debug, Clone, PartialEq)]
struct Row {
    base: Base,
    names: Vec<String>,
}

/// Names of many lengths. Some need escapes in JSON, and a few are empty.
fn name() -> impl Strategy<Value = String> {
    prop_oneof![
        20 => matching("10\\.0\\.0\\.[0-9]{1,3}:6001"),
        10 => matching("[a-c\0\\\\\"é]{1,9}"),
        10 => matching("[ab]{7,9}|[ab]{15,17}|[ab]{23,25}"),
        10 => matching("(\0|a){23,49}"),
        1 => matching(""),
    ]
}

/// Rows in any order. A few lists repeat a base, and a few rows repeat a name.
fn rows() -> impl Strategy<Value = Vec<Row>> {
    let distinct_rows = btree_map(0..16_usize, vec(name(), 0..6), 0..16);
    let extra_row = prop::option::weighted(0.1, (0..16_usize, vec(name(), 0..3)));
    let rows = (distinct_rows, extra_row).prop_map(|(distinct_rows, extra_row)| {
        let rows = distinct_rows.into_iter().chain(extra_row);
        rows.map(|(index, names)| Row { base: base(index), names }).collect_vec()
    });
    rows.prop_shuffle()
}

/// The error for the first invalid row.
fn first_error(rows: &[Row]) -> Option<AssignError> {
    let mut names_by_base = BTreeMap::new();
    for row in rows {
        let base = row.base;
        let mut seen_names = BTreeSet::new();
        for name in &row.names {
            if name.is_empty() {
                return Some(AssignError::EmptyName { base });
            }
            if !seen_names.insert(name) {
                return Some(AssignError::Repeated { base, name: name.clone() });
            }
        }
        if names_by_base.insert(base, seen_names.clone()).is_some_and(|old| old != seen_names) {
            return Some(AssignError::RepeatedBase { base });
        }
    }
    None
}

/// The rows in the form that the library takes.
fn pairs(rows: &[Row]) -> impl Iterator<Item = (Base, &[String])> {
    rows.iter().map(|row| (row.base, row.names.as_slice()))
}

fn from_rows(rows: &[Row]) -> Result<PrefixMapping, AssignError> {
    PrefixMapping::from_rows(ONE_DIGIT, pairs(rows))
}

fn assign_one_by_one(mut mapping: PrefixMapping, rows: &[Row]) -> PrefixMapping {
    for row in rows {
        mapping.assign_services(row.base, &row.names).unwrap();
    }
    mapping
}

/// Reads a row from its end, and restores the order. Panics if the iterator reports a wrong length.
fn read_from_the_end((base, services): (Base, ServicesOf<'_>)) -> Row {
    let mut names = services.clone().rev().map(str::to_owned).collect_vec();
    assert_eq!(services.len(), names.len());
    names.reverse();
    Row { base, names }
}

/// Whether an iterator gives the same items from both ends.
fn is_reversible<Items>(items: impl Fn() -> Items) -> bool
where
    Items: DoubleEndedIterator<Item: PartialEq>,
{
    let mut from_the_end = items().rev().collect_vec();
    from_the_end.reverse();
    items().eq(from_the_end)
}

proptest! {
    #![proptest_config(depth::core_config(2000))]

    #[test]
    fn from_rows_equals_single_assignments_or_names_the_first_error(rows in rows()) {
        let built = from_rows(&rows);
        if let Some(error) = first_error(&rows) {
            prop_assert_eq!(built, Err(error));
            return Ok(());
        }

        let built = built.unwrap();
        let assigned = assign_one_by_one(PrefixMapping::new(ONE_DIGIT), &rows);
        prop_assert_eq!(built.digest(), assigned.digest());
        prop_assert!(built.names().eq(assigned.names()));
        prop_assert_eq!(built, assigned);
    }

    #[test]
    fn rows_can_be_repeated_with_their_names_in_another_order(rows in rows()) {
        let mut repeats = rows.clone();
        for row in &mut repeats {
            row.names.reverse();
        }
        let both = rows.iter().cloned().interleave(repeats).collect_vec();
        prop_assert_eq!(from_rows(&both), from_rows(&rows));
    }

    #[test]
    fn try_extend_replaces_all_given_rows_or_none(old_rows in rows(), new_rows in rows()) {
        prop_assume!(first_error(&old_rows).is_none());
        let before = from_rows(&old_rows).unwrap();
        let mut after = before.clone();
        let error = after.try_extend(pairs(&new_rows)).err();

        prop_assert_eq!(&error, &first_error(&new_rows));
        if error.is_some() {
            prop_assert_eq!(after, before);
        } else {
            prop_assert_eq!(after, assign_one_by_one(before, &new_rows));
        }
    }

    #[test]
    fn a_mapping_returns_its_rows_with_sorted_names(rows in rows()) {
        prop_assume!(first_error(&rows).is_none());
        let mapping = from_rows(&rows).unwrap();
        prop_assert_eq!(&PrefixMapping::from_rows(ONE_DIGIT, &mapping).unwrap(), &mapping);

        let names_by_base: BTreeMap<_, _> = pairs(&rows).collect();
        for (base, services) in &mapping {
            let names = names_by_base.get(&base).copied().unwrap_or_default();
            prop_assert!(services.eq(names.iter().sorted()));
        }
    }

    #[test]
    fn iterators_read_the_same_from_both_ends(rows in rows(), index in 0..16_usize) {
        prop_assume!(first_error(&rows).is_none());
        let mapping = from_rows(&rows).unwrap();

        let all = mapping.iter().map(read_from_the_end).collect_vec();
        prop_assert_eq!(mapping.iter().len(), all.len());
        prop_assert_eq!(mapping.iter().nth(index).map(read_from_the_end), all.get(index).cloned());
        let backwards = mapping.iter().rev().map(read_from_the_end).collect_vec();
        prop_assert!(backwards.iter().rev().eq(&all));

        prop_assert!(is_reversible(|| mapping.names()));
        prop_assert!(is_reversible(|| mapping.missing_bases()));
        prop_assert!(is_reversible(|| mapping.count_bases_by_service()));
    }
}

proptest! {
    #![proptest_config(depth::core_config(256))]

    #[test]
    fn serde_writes_the_wire_format(rows in rows(), digit_count in written_digits()) {
        prop_assume!(first_error(&rows).is_none());
        let digits = notation::digits(digit_count);
        let names = rows.into_iter().map(|row| row.names);
        let mapping = PrefixMapping::from_rows(digits, digits.bases().zip(names)).unwrap();

        let json = serde_json::to_string(&mapping).unwrap();
        prop_assert_eq!(&json, &mapping.to_json().replace('\n', ""));
        prop_assert_eq!(PrefixMapping::from_json(&json, digits).unwrap(), mapping);
    }
}

/// A type in which a user of the library stores a mapping.
#[derive(serde::Serialize, serde::Deserialize)]
struct Stored(#[serde(with = "meta0::files::with_digits")] PrefixMapping);

proptest! {
    #![proptest_config(depth::core_config(1000))]

    #[test]
    fn a_mapping_that_is_stored_with_its_digits_is_read_back(rows in rows()) {
        let owned_pairs = rows.into_iter().map(|row| (row.base, row.names));
        let Ok(mapping) = PrefixMapping::from_rows(ONE_DIGIT, owned_pairs) else { return Err(TestCaseError::reject("invalid rows")) };
        let json = serde_json::to_string(&Stored(mapping.clone())).unwrap();
        let Stored(read) = serde_json::from_str(&json).unwrap();
        prop_assert_eq!(read, mapping);
    }
}

#[test]
fn a_base_that_is_repeated_with_other_services_is_rejected() {
    let rows: [&[&str]; 4] = [&[], &["a"], &["b"], &["a", "b"]];
    for pair in rows.into_iter().permutations(2) {
        let listed = [(base(0), &["a"][..]), (base(1), pair[0]), (base(1), pair[1])];
        let built = PrefixMapping::from_rows(ONE_DIGIT, listed);
        assert_eq!(built, Err(AssignError::RepeatedBase { base: base(1) }), "{pair:?}");
    }
}
