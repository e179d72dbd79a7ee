//! Lists whose locations are bare host names, with `--location-from-address` in a rules file.

use std::fs;

use meta0::files::RulesFile;
use meta0::questions::ScenarioFile;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{answer, folder_with, meta0};

const SERVICES: &str = r#"[
  {"Addr": "10.0.0.1:6110", "Location": "node1", "Score": 9},
  {"Addr": "10.0.0.2:6110", "Location": "node2", "Score": 9},
  {"Addr": "10.0.0.3:6110", "Location": "node3", "Score": 9}
]"#;

const INPUT: &str = "--services s.json --mapping m.json --rules r.json";

/// A folder with the services, their rules and a first mapping.
fn namespace() -> TempDir {
    let (folder, _) = folder_with("s.json", SERVICES);
    for command in [
        "rules --digits 1 --min-dist 2 --location-from-address -o r.json",
        "bootstrap --services s.json --rules r.json -o m.json",
    ] {
        answer(meta0(command).current_dir(&folder), 0);
    }
    folder
}

fn report(folder: &TempDir, command: &str, status: i32) -> Value {
    let mut command = meta0(&format!("{command} --format json"));
    serde_json::from_str(&answer(command.current_dir(folder), status)).unwrap()
}

#[test]
fn the_rules_file_makes_hosts_of_bare_names() {
    let folder = namespace();
    report(&folder, &format!("check {INPUT}"), 0);
    report(&folder, &format!("check {INPUT} --location-from-address=false"), 1);
    report(
        &folder,
        "compare --services s.json --mapping m.json --from-rules r.json --min-dist 2",
        0,
    );

    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    let rules: RulesFile = serde_json::from_str(&read("r.json")).unwrap();
    let setup = rules.apply(SERVICES, &read("m.json")).unwrap();
    assert_eq!(setup.review(&meta0::review::Wish::rebalance()).unwrap().plan.moves(), 0);
}

#[test]
fn the_key_is_written_only_if_it_is_set() {
    let folder = namespace();
    let mut command = meta0("rules --rules r.json --location-from-address=false");
    let file = answer(command.current_dir(&folder), 0);
    assert_eq!(serde_json::from_str::<Value>(&file).unwrap(), json!({"digits": 1, "min_dist": 2}));
}

#[test]
fn planned_services_with_bare_names_are_on_hosts_too() {
    let folder = namespace();
    // Of 48 replicas on 6 hosts, the new hosts get half.
    assert_eq!(report(&folder, &format!("rebalance {INPUT} --add node{{4..6}}"), 0)["moves"], 24);
    let grown = report(&folder, &format!("grow node{{4..6}} {INPUT}"), 0);
    assert_eq!(grown["rounds"][1]["moves"], 24);

    let story = r#"{"services": "s.json", "rules": "r.json",
        "rounds": [{"add": ["node{4..6}"], "rebalance": true}]}"#;
    fs::write(folder.path().join("story.json"), story).unwrap();
    assert_eq!(report(&folder, "scenario story.json", 0)["rounds"][0]["moves"], 24);
    let file: ScenarioFile = serde_json::from_str(story).unwrap();
    let outcomes = file.play(|path| fs::read_to_string(folder.path().join(path))).unwrap();
    assert_eq!(outcomes[0].moves(), 24);
}
