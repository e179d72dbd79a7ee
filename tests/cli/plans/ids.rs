//! Plans for a mapping that names services by their ids: they fit that very file.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::depth;
use crate::program::{answer, folder_with, meta0, shorten};

/// Four hosts, of which two have an id.
const SERVICES: &str = r#"[
  {"address": "a:1", "id": "id-a", "location": "h1.d", "score": 9},
  {"address": "b:1", "id": "id-b", "location": "h2.d", "score": 9},
  {"address": "c:1", "location": "h3.d", "score": 9},
  {"address": "d:1", "location": "h4.d", "score": 9}
]"#;

const MAPPING: &str = r#"{"0000": ["id-a", "id-b"], "8000": ["id-b", "c:1"]}"#;

fn run(folder: &TempDir, arguments: &str, status: i32) -> String {
    answer(meta0(arguments).current_dir(folder), status)
}

fn read(folder: &TempDir, name: &str) -> Value {
    serde_json::from_slice(&fs::read(folder.path().join(name)).unwrap()).unwrap()
}

#[test]
fn a_plan_fits_the_file_that_it_was_made_from() {
    let given = "--services s.json --mapping m.json --digits 0 --replicas 2";
    // The base names one of them in two ways.
    let mapping = r#"{"0000": ["id-a", "id-b"], "7000": ["id-b", "a:1"]}"#;
    let commands = [
        format!("rebalance --drain id-a {given}"),
        format!("decommission id-a {given}"),
        format!("replace id-a c:1 {given}"),
        "diff m.json new.json --digits 0 --services s.json".to_owned(),
    ];
    for command in commands.iter().take(depth::pick(1, commands.len())) {
        let (folder, _) = folder_with("m.json", mapping);
        fs::write(folder.path().join("s.json"), SERVICES).unwrap();
        fs::write(folder.path().join("new.json"), r#"{"0000": ["id-b", "c:1"]}"#).unwrap();
        run(&folder, &format!("{command} --plan p.json"), 0);
        assert_eq!(read(&folder, "p.json")["renamed"]["id-a"], "a:1", "{command}");
        let status = run(&folder, "plan status p.json --mapping m.json", 1);
        assert!(status.starts_with("OPEN: 0 of "), "{command}: {status}");
        run(&folder, "plan apply p.json --mapping m.json -o after.json", 0);
        shorten(&folder, "after.json", 0);
        assert_eq!(read(&folder, "after.json")["0000"][0], "b:1", "{command}");
        run(&folder, "plan rest p.json --mapping m.json -o end.json", 0);
        shorten(&folder, "end.json", 0);
        assert_eq!(read(&folder, "end.json"), read(&folder, "after.json"));
        run(&folder, "plan undo p.json --mapping after.json -o start.json", 0);
        shorten(&folder, "start.json", 0);
        assert_eq!(read(&folder, "start.json")["0000"], json!(["a:1", "b:1"]));

        run(&folder, "plan verify p.json --services s.json --mapping m.json", 0);
        run(&folder, "plan status p.json --mapping after.json", 0);
    }
}

#[test]
fn a_plan_without_ids_renames_nothing() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "b:1"]}"#);
    fs::write(folder.path().join("s.json"), SERVICES).unwrap();
    let given = "--services s.json --mapping m.json --digits 0 --replicas 2";
    run(&folder, &format!("rebalance --drain a:1 {given} --plan p.json"), 0);
    assert_eq!(read(&folder, "p.json").get("renamed"), None);
}

#[test]
fn what_others_changed_is_to_be_found_by_a_diff() {
    let (folder, _) = folder_with("m.json", MAPPING);
    fs::write(folder.path().join("s.json"), SERVICES).unwrap();
    let diff = "diff m.json new.json --digits 1 --services s.json --plan p.json";
    fs::write(folder.path().join("new.json"), MAPPING.replacen("id-a", "d:1", 1)).unwrap();
    run(&folder, diff, 0);
    fs::write(folder.path().join("now.json"), MAPPING.replace("c:1", "d:1")).unwrap();
    let hint = "`meta0 diff OLD now.json --digits 1 --plan -`";
    let status = run(&folder, "plan status p.json --mapping now.json", 2);
    assert!(status.starts_with("FOREIGN: ") && status.contains(hint), "{status}");
    let rest = run(&folder, "plan rest p.json --mapping now.json", 0);
    assert!(rest.contains(hint), "{rest}");
}
