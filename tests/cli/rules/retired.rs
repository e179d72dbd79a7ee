//! A host that was drained, stays in the rules file, and has left the namespace.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::notation::{filled, short_json, topology};
use crate::program::{answer, assert_refused, complaint, folder_with, meta0, shorten};

const INPUT: &str = "--services s.json --mapping m.json --rules r.json";

/// A cluster without `r1.stor-a`, and a rules file with these keys.
fn cluster(mut rules: Value) -> TempDir {
    rules["digits"] = 0.into();
    let (folder, path) = folder_with("r.json", &rules.to_string());
    let services = topology("b=r1.stor-b.d c=r1.stor-c.d d=r1.stor-d.d e=r1.stor-e.d");
    let story =
        json!({"services": "s.json", "mapping": "m.json", "rules": "r.json", "rounds": [{}]});
    for (name, text) in [
        ("s.json", json!(services.services()).to_string()),
        ("m.json", short_json(&filled(0, &["b", "c", "d"], ""))),
        ("story.json", story.to_string()),
    ] {
        fs::write(path.with_file_name(name), text).unwrap();
    }
    folder
}

#[test]
fn a_retired_host_is_one_note_in_every_command() {
    let rules = json!({"drained": ["r1.stor-a"], "held": ["r1.stor-a"], "weight": {"r1.stor-a.d": 2}, "level": "host"});
    let folder = cluster(rules);
    let commands = [
        "check",
        "rebalance --plan p.json",
        "rebalance --curve",
        "plan verify p.json",
        "decommission b",
        "replace b e",
        "replace b e --no-copy",
        "lose b",
        "lose b --temporary",
        "lose --any 1",
        "explain b",
        "outlive 1 host",
        "compare --from-rules r.json",
        "grow r1.new.d",
    ];
    let others = ["bootstrap --services s.json --rules r.json", "scenario story.json"];
    let commands = commands.map(|it| format!("{it} {INPUT}"));
    for command in commands.into_iter().chain(others.map(str::to_owned)) {
        let run =
            |format| answer(meta0(&format!("{command} --format {format}")).current_dir(&folder), 0);
        assert_eq!(run("text").matches(": r.json names r1.stor-a").count(), 1, "{command}");
        let report: Value = serde_json::from_str(&run("json")).unwrap();
        let notes = report["notes"].as_array().unwrap().iter();
        assert_eq!(notes.filter(|note| note["about"] == "gone").count(), 1, "{command}");
    }
    answer(meta0(&format!("check {INPUT} --format nagios")).current_dir(&folder), 0);
}

#[test]
fn the_library_ignores_a_retired_host_too() {
    let folder = cluster(json!({"drained": ["r1.stor-a"]}));
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    let file: meta0::files::RulesFile = serde_json::from_str(&read("r.json")).unwrap();
    assert_eq!(file.apply(&read("s.json"), &read("m.json")).unwrap().gone, ["r1.stor-a"]);
}

#[test]
fn other_misspelled_names_are_errors() {
    for (rules, option) in [
        (json!({}), "--drain r1.stor-x"),
        (json!({"held": ["r1.stor-x"], "drained": ["r1.stor-a"]}), ""),
        (json!({"weight": {"r1.stor-x": 2}}), ""),
    ] {
        let folder = cluster(rules);
        let error =
            complaint(meta0(&format!("rebalance {INPUT} {option}")).current_dir(&folder), 2);
        assert!(error.contains("r1.stor-x"), "{error}");
    }
}

#[test]
fn the_note_names_a_location_that_may_be_meant() {
    let folder = cluster(json!({"drained": ["r1.sotr-b"]}));
    let report = answer(meta0(&format!("check {INPUT}")).current_dir(&folder), 0);
    assert!(report.contains("r1.sotr-b resembles r1.stor-b"), "{report}");
}

#[test]
fn a_name_is_removed_from_all_keys_before_options_are_added() {
    let folder = cluster(json!({
        "drained": ["a", "b", "a"], "held": ["c"], "weight": {"a": 2, "c": 1.5, "d": 3},
        "held_bases": ["0000"],
    }));
    let rules = |options: &str| {
        let mut command = meta0(&format!("rules {options}"));
        command.current_dir(&folder);
        command
    };
    let read = || fs::read_to_string(folder.path().join("r.json")).unwrap();
    answer(&mut rules("--rules r.json --remove a --remove c --remove 0000 --drain c -o r.json"), 0);
    let mut left: Value = serde_json::from_str(&read()).unwrap();
    left["drained"].as_array_mut().unwrap().sort_by_key(Value::to_string);
    assert_eq!(left, json!({"digits": 0, "drained": ["b", "c"], "weight": {"d": 3}}));

    let before = read();
    assert_refused(
        &mut rules("--rules r.json --remove b --remove a -o r.json"),
        2,
        "r.json doesn't name \"a\"",
    );
    assert_refused(&mut rules("--remove b -o r.json"), 2, "--remove needs a rules file");
    assert_eq!(read(), before);
}

#[test]
fn a_name_is_removed_as_it_was_given_to_a_decommission() {
    let list = "address,rack,host\n10.0.0.1:1,r1,a.example.org\n10.0.0.1:2,r1,a.example.org\n\
                10.0.0.2:1,r2,h2\n10.0.0.3:1,r2,h3\n10.0.0.4:1,r3,h4\n";
    let (folder, _) = folder_with("s", list);
    let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
    let rules = run("rules --digits 1 --replicas 1");
    fs::write(folder.path().join("r"), &rules).unwrap();
    run("bootstrap --services s --rules r -o m");
    shorten(&folder, "m", 1);
    for name in ["h2", "h{2,3}", "10.0.0.1", "a.example.org", "*.2"] {
        let report = run(&format!("decommission {name} --services s --rules r --mapping m"));
        let hint = report.lines().find(|line| line.contains("stores the drain")).unwrap();
        run(hint.split('`').nth(1).unwrap().strip_prefix("meta0 ").unwrap());
        assert_ne!(run("rules --rules r"), rules);
        let drained: Value = serde_json::from_str(&run("rules --rules r")).unwrap();
        let mut remove = meta0(&format!("rules --rules r --remove {name} -o r"));
        let note = complaint(remove.current_dir(&folder), 0);
        assert!(note.contains(drained["drained"][0].as_str().unwrap()), "{name}: {note}");
        assert_eq!(run("rules --rules r"), rules, "{name}");
    }
}

#[test]
fn a_name_with_several_meanings_or_none_is_not_removed() {
    let folder = cluster(json!({"drained": ["r1.h1", "r2.h1", "10.0.0.11:1"]}));
    for name in ["h1", "1", "11:1", "10.0.0.1"] {
        let mut remove = meta0(&format!("rules --rules r.json --remove {name}"));
        let error = complaint(remove.current_dir(&folder), 2);
        assert!(error.contains("r1.h1") && error.contains("r2.h1"), "{error}");
    }
}

#[test]
fn a_longer_name_that_stays_is_named() {
    let folder = cluster(json!({"drained": ["r1.h1"], "weight": {"h1": 2}}));
    let mut remove = meta0("rules --rules r.json --remove h1 -o r.json");
    assert!(complaint(remove.current_dir(&folder), 0).contains("hint: --remove r1.h1 "));
}
