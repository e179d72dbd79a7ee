//! Values in files and options: each unambiguous form is read, and an error names the key.

use std::fs;

use meta0::files::RulesFile;
use meta0::questions::ScenarioFile;
use meta0::{MissingLocation, read_services};
use serde_json::{Value, json};

use crate::program::{THREE, answer, assert_refused, complaint, folder_with, meta0, shorten};

fn rules() -> Value {
    json!({
        "at_most": {"host": 2, "r1": 2}, "degradation": 1, "digits": 1, "drained": ["a:1"],
        "held": ["b:1"], "held_bases": ["F"], "level": "cluster", "max_load": {"r1": 90},
        "min_dist": 1, "namespace": "NS", "replicas": 3, "spread": true, "tolerance": "1/20",
        "weight": {"r2": 2}, "weight_from": "size",
    })
}

fn scenario() -> Value {
    json!({"services": "s.json", "rounds": [{
        "name": "x", "rules": {"replicas": 2}, "add": ["r3.h1.d1"], "lose": ["a:1"],
        "replace": [["b:1", "c:1"]], "rebalance": true,
        "expect": {"moves": {"at_most": 90}, "dead": 0, "tolerated": {"rack": 1}, "clean": false},
    }]})
}

/// The pointer and the last key of each value in a document. Only the first of an array counts.
fn places(value: &Value, pointer: &str, key: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (key, inner) in value.as_object().into_iter().flatten() {
        found.extend(places(inner, &format!("{pointer}/{key}"), key));
    }
    if let Some(first) = value.get(0) {
        found.extend(places(first, &format!("{pointer}/0"), key));
    }
    found.extend((!key.is_empty()).then(|| (pointer.to_owned(), key.to_owned())));
    found
}

/// Replaces each value of a document by invalid ones, and gives it to a command as `f.json`.
fn assert_errors_name_keys(command: &str, document: &Value) {
    const TYPES: [&str; 8] = ["u8", "u16", "u32", "u64", "i64", "usize", "struct", "enum"];
    let (folder, path) = folder_with("f.json", "");
    for (pointer, key) in places(document, "", "") {
        for invalid in [json!(-1.5), json!([[[]]])] {
            let mut document = document.clone();
            *document.pointer_mut(&pointer).unwrap() = invalid;
            fs::write(&path, document.to_string()).unwrap();
            let error = complaint(meta0(command).current_dir(&folder), 2);
            let error = error.lines().next().unwrap();
            assert!(error.contains(&key), "{pointer}: {error}");
            assert!(!error.split(' ').any(|word| TYPES.contains(&word)), "{pointer}: {error}");
        }
    }
}

#[test]
fn errors_in_rules_name_the_key() {
    assert_errors_name_keys("rules --rules f.json", &rules());
}

#[test]
fn errors_in_scenarios_name_the_key() {
    let mut scenario = scenario();
    scenario["services"] = serde_json::from_str(THREE).unwrap();
    assert_errors_name_keys("scenario f.json", &scenario);
}

#[test]
fn errors_in_services_name_the_key() {
    let service = json!({
        "address": "a:1", "location": "h1.d1", "score": 9, "up": true, "put_locked": false,
        "weight": 2, "max_load": 90,
    });
    assert_errors_name_keys("bootstrap --services f.json", &json!([service]));
}

#[test]
fn errors_in_plans_name_the_key() {
    let (folder, path) = folder_with("s.json", THREE);
    let input = "--services s.json --digits 1 --replicas 2";
    answer(meta0(&format!("bootstrap {input} -o m.json")).current_dir(&folder), 0);
    shorten(&folder, "m.json", 1);
    let rules = "--weight c:1=2 --max-load 16 --at-most host=2,r1=1 --max-moves 9";
    let rebalance = format!("rebalance {input} --mapping m.json {rules} --plan p.json");
    answer(meta0(&rebalance).current_dir(&folder), 0);
    let plan = fs::read_to_string(path.with_file_name("p.json")).unwrap();
    assert_errors_name_keys("plan show f.json", &serde_json::from_str(&plan).unwrap());
}

#[test]
fn the_weight_0_leads_to_drained() {
    let (folder, path) = folder_with("f.json", "");
    for (command, text, is_zero) in [
        ("rules --rules", r#"{"weight": {"n4": 0}}"#, true),
        ("rules --rules", r#"{"weight": {"n4": "0.0"}}"#, true),
        ("rules --rules", r#"{"weight": {"n4": -1}}"#, false),
        ("bootstrap --services", r#"[{"address": "a:1", "location": "h", "weight": 0}]"#, true),
    ] {
        fs::write(&path, text).unwrap();
        let error = complaint(meta0(&format!("{command} f.json")).current_dir(&folder), 2);
        assert_eq!(error.contains("`drained`"), is_zero, "{error}");
    }
}

#[test]
fn unambiguous_values_are_read_in_rules() {
    let read = |file: Value| serde_json::from_value::<RulesFile>(file).ok();
    for (key, plain, other) in [
        ("level", json!("cluster"), json!("CLUSTER")),
        ("level", json!("rack"), json!(" Racks")),
        ("replicas", json!(3), json!(3.0)),
        ("digits", json!(2), json!("2.0")),
        ("degradation", json!(1), json!(1.0)),
        ("degradation", json!("auto"), json!("AUTO")),
        ("max_load", json!(90), json!(90.0)),
        ("at_most", json!({"host": 1}), json!({"HOSTS": "1"})),
        ("spread", json!(true), json!("True")),
        ("drained", json!(["r1"]), json!("r1")),
    ] {
        assert_eq!(read(json!({key: other})), Some(read(json!({key: plain})).unwrap()), "{key}");
    }
    for unclear in [
        json!({"replicas": 2.5}),
        json!({"held_bases": [10]}),
        json!({"at_most": {"host": 1, "Host": 2}}),
    ] {
        assert_eq!(read(unclear), None);
    }
}

#[test]
fn unambiguous_values_are_read_in_scenarios_and_services() {
    let mut other = scenario();
    let round = &mut other["rounds"][0];
    (round["add"], round["lose"]) = (json!("r3.h1.d1"), json!("a:1"));
    round["rebalance"] = json!("true");
    round["expect"] = json!({
        "moves": {"at_most": 90.0}, "dead": "0", "tolerated": {"RACK": "1"}, "clean": "False",
    });
    let read = |file: Value| serde_json::from_str::<ScenarioFile>(&file.to_string()).unwrap();
    assert_eq!(read(other), read(scenario()));

    let read = |number: &str| {
        let list = THREE.replace('9', &format!(r#"{number}, "weight": {number}"#));
        read_services(list, MissingLocation::Refuse).ok().map(|it| it.services().to_vec())
    };
    assert!(read("90").is_some() && read("90.5").is_none());
    assert_eq!([read("90.0"), read("\"90.0\"")], [read("90"), read("90")]);
}

#[test]
fn unambiguous_values_are_read_in_options() {
    let rules = |options: &str| answer(&mut meta0(&format!("rules {options}")), 0);
    for [plain, other] in [
        ["--level cluster --degradation auto", "--level CLUSTER --degradation Auto"],
        ["--level rack --spread", "--level RACKS --spread=True"],
        ["--replicas 5 --digits 2 --min-dist 2", "--replicas 5.0 --digits 2.0 --min-dist 2.0"],
        ["--max-load 90 --at-most host=1", "--max-load 90.0 --at-most Host=1.0"],
    ] {
        assert_eq!(rules(other), rules(plain));
    }
    assert_refused(&mut meta0("rules --replicas 2.5"), 2, "expected a whole number");
    let list = |kind: &str| {
        let input = "--services @services-12.conscience.json --digits 2 --min-dist 2 \
                     --mapping @mapping-12-slices.digits2.json";
        meta0(&format!("check {input} --list {kind}")).assert().code(1).get_output().stdout.clone()
    };
    assert_eq!([list("TOO_CLOSE"), list("DEAD")], [list("too_close"), Vec::new()]);
}
