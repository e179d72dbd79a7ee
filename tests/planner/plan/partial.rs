//! Tests the partial mappings that a plan writes to meta0, by merging them as meta0 does.

#![expect(deprecated, reason = "superseded methods stay tested")]

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::plans::Partial;
use meta0::{Base, Plan, PrefixMapping};

use super::plans;
use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{digits, mapping, topology};

/// Prefixes and their services, as meta0 stores them. `extend` merges as meta0 does.
type Table = BTreeMap<String, Vec<String>>;

fn table(json: &str) -> Table {
    serde_json::from_str(json).unwrap()
}

/// The old mapping of an example. Base 00 needs three waves to reach [`new_mapping`].
fn old_mapping() -> PrefixMapping {
    mapping(2, "00: a b c | 01: a b | 02: a b c d | 0A: e f g | 0B: a b c")
}

fn new_mapping() -> PrefixMapping {
    mapping(2, "00: d e f | 01: a b c | 02: a b c | 0A: a f h | 0B: a b c | FF: a b")
}

/// Base FF is missing in the old mapping, and a merge can't remove a base.
fn without_base_ff(mut table: Table) -> Table {
    table.retain(|prefix, _| !prefix.starts_with("FF"));
    table
}

#[test]
fn merged_partial_mappings_lead_to_the_new_mapping_and_back() {
    let before = old_mapping();
    let after = new_mapping();
    for limit in [usize::MAX, 2, 1] {
        let plan = before.diff(&after).unwrap().max_per_service(limit);
        assert!(plan.waves().len() >= 3);
        assert_merges_wave_by_wave(&plan, &before, &after);
        assert_merges_at_once(&plan, &before, &after);
    }
}

fn assert_merges_wave_by_wave(plan: &Plan, before: &PrefixMapping, after: &PrefixMapping) {
    let waves = plan.waves().len();
    let mut stored = table(&before.to_json());
    for wave in 0..waves {
        stored.extend(table(&plan.wave_json(before, wave).unwrap().unwrap()));
        let expected = before.apply_waves(plan, wave + 1).unwrap();
        assert_eq!(stored, table(&expected.to_json()));
    }
    assert_eq!(stored, table(&after.to_json()));

    for wave in (0..waves).rev() {
        if let Some(rollback) = plan.wave_rollback_json(before, wave).unwrap() {
            stored.extend(table(&rollback));
        }
    }
    assert_eq!(without_base_ff(stored), table(&before.to_json()));
}

fn assert_merges_at_once(plan: &Plan, before: &PrefixMapping, after: &PrefixMapping) {
    let mut stored = table(&before.to_json());
    stored.extend(table(&plan.partial_json(before).unwrap().unwrap()));
    assert_eq!(stored, table(&after.to_json()));

    stored.extend(table(&plan.rollback_json(before).unwrap().unwrap()));
    assert_eq!(without_base_ff(stored), table(&before.to_json()));
}

#[test]
fn only_the_prefixes_of_changed_bases_are_written() {
    let before = mapping(3, "000: a b | A7F: a c | B00: a d");
    let after = mapping(3, "000: a b | A7F: b c | B00: a d");
    let plan = before.diff(&after).unwrap();

    let json = plan.partial_json(&before).unwrap().unwrap();
    assert!(json.starts_with(r#"{"A7F0":["b","c"],"A7F1""#), "{json}");
    assert!(json.ends_with(r#""A7FF":["b","c"]}"#), "{json}");
    assert_eq!(json.matches(':').count(), 16);
    assert_eq!(plan.wave_json(&before, 0).unwrap(), Some(json));

    let rollback = plan.rollback_json(&before).unwrap();
    assert_eq!(rollback, plan.inverse().partial_json(&after).unwrap());
    assert_eq!(plan.wave_rollback_json(&before, 0).unwrap(), rollback);
}

#[test]
fn an_empty_plan_writes_nothing() {
    let before = mapping(1, "0: a b");
    let plan = before.diff(&before).unwrap();
    assert_eq!(plan.partial_json(&before).unwrap(), None);
    assert_eq!(plan.rollback_json(&before).unwrap(), None);
    for wave in [0, usize::MAX] {
        assert_eq!(plan.wave_json(&before, wave).unwrap(), None);
        assert_eq!(plan.wave_rollback_json(&before, wave).unwrap(), None);
    }
}

#[test]
fn a_base_without_replicas_is_not_written() {
    let before = mapping(1, "0: a b");
    let after = mapping(1, "");
    let plan = before.diff(&after).unwrap();
    assert_eq!(plan.partial_json(&before).unwrap(), None);

    // The base has one replica after the first wave.
    assert_eq!(plan.waves().len(), 2);
    assert!(plan.wave_json(&before, 0).unwrap().is_some());
    assert_eq!(plan.wave_json(&before, 1).unwrap(), None);

    assert_eq!(plan.inverse().rollback_json(&after).unwrap(), None);
    assert_eq!(plan.rollback_json(&before).unwrap(), Some(before.to_json()));
}

fn unsaid_bases(partial: &Partial) -> Vec<String> {
    partial.unsaid().iter().map(Base::to_string).collect()
}

#[test]
fn a_base_without_replicas_is_reported_as_unsaid() {
    // Bases 1 and 3 lose all their replicas, and base 4 gets its first ones.
    let before = mapping(1, "0: a b | 1: a b | 2: a | 3: \"é\"");
    let after = mapping(1, "0: a c | 2: b | 4: a b");
    let plan = before.diff(&after).unwrap();

    let partial = plan.partial(&before).unwrap();
    assert_eq!(unsaid_bases(&partial), ["1", "3"]);
    assert_eq!(partial.into_json(), Some(after.to_json()));
    let rollback = plan.rollback(&before).unwrap();
    assert_eq!(unsaid_bases(&rollback), ["4"]);
    assert_eq!(rollback.into_json(), Some(before.to_json()));

    // Base 1 loses its first replica in the first wave, and base 4 gets one.
    let waves = plan.wave_partials(&before).unwrap().collect_vec();
    assert_eq!(waves.len(), 2);
    assert_eq!(unsaid_bases(&waves[0].forward), ["3"]);
    assert_eq!(unsaid_bases(&waves[0].rollback), ["4"]);
    assert_eq!(unsaid_bases(&waves[1].forward), ["1"]);
    assert!(unsaid_bases(&waves[1].rollback).is_empty());

    let undo = plan.undo_from(&after).unwrap();
    assert_eq!(unsaid_bases(&undo.partial(&after).unwrap()), ["4"]);
    assert_eq!(unsaid_bases(&undo.rollback(&after).unwrap()), ["1", "3"]);
}

#[test]
fn another_mapping_is_refused() {
    let after = new_mapping();
    let plan = old_mapping().diff(&after).unwrap();
    let error = after.apply(&plan).unwrap_err();
    assert_eq!(plan.partial_json(&after), Err(error));
    assert_eq!(plan.rollback_json(&after), Err(error));
    assert_eq!(plan.wave_json(&after, 0), Err(error));
    assert_eq!(plan.wave_rollback_json(&after, 0), Err(error));
    assert_eq!(plan.wave_partials(&after).err(), Some(error));
    assert!(plan.partial_json(&mapping(1, "")).is_err());
}

/// The same rows on the first bases of three digits. Such a base has 16 prefixes, not thousands.
fn with_three_digits(mapping: &PrefixMapping) -> PrefixMapping {
    let rows = mapping.iter().map(|(base, names)| {
        let short_base = digits(3).base(base.index()).unwrap();
        (short_base, names.unique())
    });
    PrefixMapping::from_rows(digits(3), rows).unwrap()
}

#[test]
fn wave_partials_equal_the_objects_of_the_single_waves() {
    for_all(150, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let mapping = &instance.mapping;
        let keeps_digits = seed % 8 == 0;
        let before = if keeps_digits { mapping } else { &with_three_digits(mapping) };

        for (number, mut plan) in plans.into_iter().enumerate() {
            if !keeps_digits {
                let after = with_three_digits(&mapping.apply(&plan).unwrap());
                plan = before.diff(&after).unwrap();
            }
            if number % 2 == 1 {
                plan = plan.max_per_service(1);
            }

            let partials = plan.wave_partials(before).unwrap().collect_vec();
            assert_eq!(partials.len(), plan.waves().len());
            for (wave, partial) in partials.into_iter().enumerate() {
                let forward = plan.wave_json(before, wave).unwrap();
                assert_eq!(partial.forward.into_json(), forward);
                let rollback = plan.wave_rollback_json(before, wave).unwrap();
                assert_eq!(partial.rollback.into_json(), rollback);
            }
        }
    });
}

#[test]
fn a_service_that_a_base_names_twice_is_written_once() {
    let topology = topology("a#x=h1 b=h2 c=h3 d=h4");
    let before = mapping(0, ": a x b").resolve(&topology);
    let plan = before.diff(&mapping(0, ": a c d")).unwrap();
    let partials = plan.wave_partials(&before).unwrap().collect_vec();

    let rollback = partials[0].rollback.json();
    let text = rollback.unwrap().replace('\n', "");
    assert!(text.starts_with(r#"{"0000":["a","b"],"0001":"#), "{text}");
    assert_eq!(rollback, plan.wave_rollback_json(&before, 0).unwrap().as_deref());
}
