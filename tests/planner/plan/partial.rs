//! Tests the partial mappings that a plan writes to meta0, by merging them as meta0 does.

use std::collections::BTreeMap;

use meta0::plans::{ApplyError, Partial};
use meta0::{Base, Plan, PrefixMapping};

use crate::notation::{mapping, topology};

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
    let plan = before.diff(&after, None).unwrap();

    let mut stored = table(&before.to_json());
    stored.extend(table(&plan.partial(&before).unwrap().into_json().unwrap()));
    assert_eq!(stored, table(&after.to_json()));

    stored.extend(table(&rollback_of(&plan, &before).unwrap().into_json().unwrap()));
    assert_eq!(without_base_ff(stored), table(&before.to_json()));
}

#[test]
fn only_the_prefixes_of_changed_bases_are_written() {
    let before = mapping(3, "000: a b | A7F: a c | B00: a d");
    let after = mapping(3, "000: a b | A7F: b c | B00: a d");
    let plan = before.diff(&after, None).unwrap();

    let json = plan.partial(&before).unwrap().into_json().unwrap();
    assert!(json.starts_with(r#"{"A7F0":["b","c"],"A7F1""#), "{json}");
    assert!(json.ends_with(r#""A7FF":["b","c"]}"#), "{json}");
    assert_eq!(json.matches(':').count(), 16);

    let rollback = rollback_of(&plan, &before).unwrap().into_json();
    assert_eq!(rollback, plan.inverse().partial(&after).unwrap().into_json());
}

#[test]
fn an_empty_plan_writes_nothing() {
    let before = mapping(1, "0: a b");
    let plan = before.diff(&before, None).unwrap();
    assert_eq!(plan.partial(&before).unwrap().into_json(), None);
    assert_eq!(rollback_of(&plan, &before).unwrap().into_json(), None);
}

#[test]
fn a_base_without_replicas_is_not_written() {
    let before = mapping(1, "0: a b");
    let after = mapping(1, "");
    let plan = before.diff(&after, None).unwrap();
    assert_eq!(plan.partial(&before).unwrap().into_json(), None);

    assert_eq!(rollback_of(&plan.inverse(), &after).unwrap().into_json(), None);
    assert_eq!(rollback_of(&plan, &before).unwrap().into_json(), Some(before.to_json()));
}

fn unsaid_bases(partial: &Partial) -> Vec<String> {
    partial.unsaid().iter().map(Base::to_string).collect()
}

#[test]
fn a_base_without_replicas_is_reported_as_unsaid() {
    // Bases 1 and 3 lose all their replicas, and base 4 gets its first ones.
    let before = mapping(1, "0: a b | 1: a b | 2: a | 3: \"é\"");
    let after = mapping(1, "0: a c | 2: b | 4: a b");
    let plan = before.diff(&after, None).unwrap();

    let partial = plan.partial(&before).unwrap();
    assert_eq!(unsaid_bases(&partial), ["1", "3"]);
    assert_eq!(partial.into_json(), Some(after.to_json()));
    let rollback = rollback_of(&plan, &before).unwrap();
    assert_eq!(unsaid_bases(&rollback), ["4"]);
    assert_eq!(rollback.into_json(), Some(before.to_json()));

    let undo = plan.undo_on(&after, None).unwrap().0;
    assert_eq!(unsaid_bases(&undo.partial(&after).unwrap()), ["4"]);
    assert_eq!(unsaid_bases(&rollback_of(&undo, &after).unwrap()), ["1", "3"]);
}

#[test]
fn another_mapping_is_refused() {
    let after = new_mapping();
    let plan = old_mapping().diff(&after, None).unwrap();
    let error = after.apply(&plan).unwrap_err();
    assert_eq!(plan.partial(&after), Err(error));
    assert_eq!(rollback_of(&plan, &after), Err(error));
    assert!(plan.partial(&mapping(1, "")).is_err());
}

#[test]
fn a_service_that_a_base_names_twice_is_written_once() {
    let topology = topology("a#x=h1 b=h2 c=h3 d=h4");
    let before = mapping(0, ": a x b").resolve(&topology);
    let plan = before.diff(&mapping(0, ": a c d"), None).unwrap();
    let rollback = rollback_of(&plan, &before).unwrap().into_json();
    let text = rollback.unwrap().replace('\n', "");
    assert!(text.starts_with(r#"{"0000":["a","b"],"0001":"#), "{text}");
}

/// The object that takes the plan for the mapping `before` back.
fn rollback_of(plan: &Plan, before: &PrefixMapping) -> Result<Partial, ApplyError> {
    plan.inverse().partial(&before.apply(plan)?)
}
