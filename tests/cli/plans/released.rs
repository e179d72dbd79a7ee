//! The files of released versions open, whole. Version 0.5.1 has written the rules and the plan in
//! `tests/released/`, 0.8.0 the limited plan, 0.9.0 `held.json`, 0.10.0 `capped.json` and the
//! decommission, and the release after 0.11.0 `bare.json`. With the services and the mapping, the rules are also a dump.

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use crate::program::{answer, complaint, meta0, names_in};

const CLUSTER: &str = "--services services.json --mapping mapping.json";

/// A copy of the files, so that no test changes them.
fn released() -> TempDir {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
    let folder = tempfile::tempdir().unwrap();
    for name in names_in(&source) {
        fs::copy(source.join(&name), folder.path().join(&name)).unwrap();
    }
    folder
}

#[track_caller]
fn json_of(command: &str) -> Value {
    let folder = released();
    serde_json::from_str(&answer(meta0(command).current_dir(&folder), 0)).unwrap()
}

#[test]
fn a_rules_file_keeps_every_key() {
    let stored: Value = serde_json::from_str(include_str!("../../released/rules.json")).unwrap();
    assert_eq!(json_of("rules --rules rules.json"), stored);
}

#[test]
fn a_dump_has_the_same_fewest_moves() {
    let report = json_of(&format!("rebalance {CLUSTER} --rules rules.json --format json"));
    assert_eq!(report["moves"], 9);
}

#[test]
fn a_plan_is_still_proven() {
    let report = json_of(&format!("plan verify plan.json {CLUSTER} --format json"));
    assert_eq!([&report["moves"], &report["lower_bound"]], [9, 9]);
}

/// Its shares don't count the held service with its load, as those of a new plan do.
#[test]
fn a_limited_plan_with_a_hold_still_verifies() {
    let report = json_of(&format!("plan verify limited.json {CLUSTER} --down h1 --format json"));
    assert_eq!(report["moves"], 5);
}

/// Its shares give the site of the held service more than its even cap, unlike those of a new plan.
#[test]
fn a_plan_that_counts_held_loads_is_still_proven() {
    let cluster = "--services sites.csv --mapping sites-mapping.json --format json";
    let report = json_of(&format!("plan verify held.json {cluster}"));
    assert_eq!([&report["moves"], &report["lower_bound"]], [18, 18]);
    assert_eq!(json_of(&format!("rebalance {cluster} --digits 1 --hold h11"))["moves"], 16);
}

#[test]
fn a_plan_with_capped_shares_is_still_proven() {
    let cluster = "--services sites.csv --mapping sites-mapping.json --format json";
    let report = json_of(&format!("plan verify capped.json {cluster}"));
    assert_eq!([&report["moves"], &report["lower_bound"]], [16, 16]);
}

#[test]
fn a_decommission_without_domain_bands_is_still_proven() {
    let cluster = "--services racks.csv --mapping racks-mapping.json --format json";
    let report = json_of(&format!("plan verify decommission.json {cluster}"));
    assert_eq!([&report["moves"], &report["lower_bound"]], [8, 8]);
}

#[test]
fn a_plan_with_bare_caps_is_still_proven() {
    let cluster = "--services racks.csv --mapping racks-mapping.json --format json";
    let report = json_of(&format!("plan verify bare.json {cluster}"));
    assert_eq!([&report["moves"], &report["lower_bound"]], [9, 9]);
}

#[test]
fn a_scenario_meets_its_expectations() {
    let report = json_of("scenario scenario.json --format json");
    assert_eq!(report["rounds"].as_array().unwrap().len(), 5);
}

#[test]
fn a_journal_protects_its_interrupted_plan() {
    let mut command = meta0(&format!("rebalance {CLUSTER} --rules rules.json --plan plan.json"));
    let folder = released();
    let text = complaint(command.current_dir(&folder), 2);
    assert!(text.contains("interrupted"), "{text}");
}
