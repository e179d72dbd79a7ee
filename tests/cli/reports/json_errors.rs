//! With `--format json`, an error is one JSON object on standard output too.

use std::path::Path;
use std::{env, fs};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{THREE, answer, fixture, folder_with, isolated, meta0};

const INPUT: &str = "--services s.json --mapping m.json --digits 1";

/// Three services, and a mapping that lacks 15 of its 16 bases.
fn folder() -> TempDir {
    let (folder, path) = folder_with("s.json", THREE);
    fs::write(path.with_file_name("m.json"), r#"{"0000": ["a:1", "b:1", "c:1"]}"#).unwrap();
    folder
}

/// The object of a command that fails. Its status and standard error are those without JSON.
#[track_caller]
fn error(folder: &TempDir, arguments: &str, status: i32) -> Value {
    let [text, json] = ["text", "json"].map(|format| {
        let mut command = meta0(&format!("{arguments} --format {format}"));
        command.current_dir(folder).assert().code(status).get_output().clone()
    });
    assert_eq!((text.stdout, text.stderr), (Vec::new(), json.stderr), "{arguments}");
    let object: Value = serde_json::from_slice(&json.stdout).unwrap();
    assert_eq!(object["ok"], false);
    object["error"].clone()
}

#[test]
fn each_error_has_a_kind_a_message_and_a_hint() {
    let folder = folder();
    for (arguments, status, kind, message, hint) in [
        ("check --min-dist rack", 2, "usage", "'rack'", Some("--min-dist 3")),
        ("check --replica 3", 2, "usage", "'--replica'", Some("--replicas")),
        ("decommission", 2, "usage", "<SERVICE>", None),
        ("drain", 2, "usage", "'drain'", Some("--drain")),
        ("check", 2, "usage", "--services", Some("--namespace")),
        ("bootstrap --services x.json", 2, "input", "x.json", Some("openio cluster list")),
        ("plan show m.json --quiet", 2, "input", "is a mapping", Some("--mapping")),
        ("bootstrap --services s.json --digits 1 -o no/m.json", 2, "output", "no/m.json", None),
        (&format!("rebalance {INPUT}"), 2, "mistake", "15", Some("--missing place")),
        (&format!("lose 0000 {INPUT}"), 2, "rejected", "0000", Some("meta0 explain")),
        (
            "bootstrap --services s.json --digits 1 --min-dist 3",
            1,
            "impossible",
            "rules",
            Some("--min-dist"),
        ),
    ] {
        let error = error(&folder, arguments, status);
        assert_eq!(error["kind"], kind, "{arguments}: {error}");
        assert!(error["message"].as_str().unwrap().contains(message), "{arguments}: {error}");
        match hint {
            Some(hint) => assert!(error["hint"].as_str().unwrap().contains(hint), "{error}"),
            None => assert_eq!(error.get("hint"), Some(&json!(null)), "{arguments}"),
        }
    }
}

#[test]
fn the_format_is_found_in_each_spelling() {
    for arguments in ["check --format=json --x", "check --x --format JSON", "--format json"] {
        let output = meta0(arguments).assert().code(2).get_output().clone();
        let object: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(object["error"]["kind"], "usage", "{arguments}");
    }
    meta0("lose -- --format json").assert().code(2).stdout("");
    assert!(!answer(&mut meta0("check --format json -h"), 0).contains("\"error\""));
}

#[test]
fn no_error_takes_the_place_of_a_mapping() {
    for output in ["-o -", "-o-", "-qo -", "--output=-", "--output /dev/stdout"] {
        meta0(&format!("bootstrap --format json {output}")).assert().code(2).stdout("");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn no_error_follows_other_output() {
    let folder = folder();
    let rebalance = format!("rebalance {INPUT} --missing place --format json");
    let mut command = meta0(&format!("{rebalance} --plan - --html /dev/full"));
    let output = command.current_dir(&folder).assert().code(2).get_output().clone();
    let plan: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(plan["format"], "meta0-plan/1");
}

#[test]
#[ignore = "needs python3"]
fn the_script_of_the_manual_gets_a_report_or_an_error() {
    let page = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/formats.md")).unwrap();
    let (script, _) = page.split_once("```python\n").unwrap().1.split_once("```").unwrap();
    assert!(script.lines().filter(|line| !line.is_empty()).count() <= 10);
    let (folder, path) = folder_with("call.py", script);
    let program = Path::new(env!("CARGO_BIN_EXE_meta0")).parent().unwrap().to_owned();
    let paths = env::var_os("PATH").unwrap();
    let paths = env::join_paths([program].into_iter().chain(env::split_paths(&paths))).unwrap();
    let mut python = assert_cmd::Command::from_std(isolated("python3"));
    python.arg("call.py").current_dir(&folder).env("PATH", paths);

    let errors = python.assert().code(1).get_output().stderr.clone();
    let errors = String::from_utf8(errors).unwrap();
    assert!(errors.contains("RuntimeError: ('input', "), "{errors}");

    let services = path.with_file_name("services.json");
    fs::copy(fixture("services-12.conscience.json"), services).unwrap();
    answer(meta0("bootstrap --services services.json -o mapping.json").current_dir(&folder), 0);
    assert_eq!(answer(&mut python, 0), "0\n");
}
