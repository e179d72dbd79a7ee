//! `plan rest` and `plan undo` after the cluster or the mapping has changed.

use std::fs;

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use crate::depth;
use crate::notation::{filled, mapping, short_json, topology};
use crate::program::{answer, complaint, meta0, with_steps};

const RULES: &str = "--digits 1 --replicas 2 --at-most site=2,rack=2";

/// A folder with `m.json`, `s.json` and a plan that drains a service as `p.json`.
fn folder_with_drain(services: &str, rows: &[&str], special: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    write_mapping(&folder, "m.json", rows, special);
    write_services(&folder, "s.json", services);
    let drain =
        "rebalance --mapping m.json --services s.json --drain a:1 --plan p.json -o new.json";
    run(&folder, &format!("{drain} {RULES}"));
    folder
}

fn write_mapping(folder: &TempDir, name: &str, rows: &[&str], special: &str) {
    let mapping = if rows.is_empty() { mapping(1, special) } else { filled(1, rows, special) };
    fs::write(folder.path().join(name), short_json(&mapping)).unwrap();
}

fn write_services(folder: &TempDir, name: &str, services: &str) {
    let list = json!(topology(services).services()).to_string();
    fs::write(folder.path().join(name), list).unwrap();
}

fn run(folder: &TempDir, command: &str) -> Value {
    let text = answer(meta0(&format!("{command} --format json")).current_dir(folder), 0);
    serde_json::from_str(&text).unwrap()
}

/// The texts of all notes.
fn notes(report: &Value) -> String {
    let notes = report["notes"].as_array().into_iter().flatten();
    let lines = notes.flat_map(|note| [&note["text"], &note["hint"]]);
    lines.filter_map(Value::as_str).collect::<Vec<_>>().join("\n")
}

#[test]
fn replicas_that_go_to_a_locked_service_are_noted() {
    let services = "a:1=h1.v b:1=h2.v c:1=h3.v";
    let folder = folder_with_drain(services, &["a:1", "b:1"], "");
    for state in ["0", "locked"] {
        write_services(&folder, "now.json", &format!("{services}!{state}"));
        let rest = run(&folder, "plan rest p.json --mapping m.json --services now.json");
        assert_eq!(rest["moves"], 16);
        assert!(
            notes(&rest)
                .starts_with("16 replicas go to services that are drained, held or locked "),
            "{rest}"
        );
    }
    let rest = run(&folder, "plan rest p.json --mapping m.json --services s.json");
    assert_eq!(notes(&rest), "");
}

/// The mapping doesn't say that the peers of some bases are half set.
#[test]
fn a_wave_that_was_interrupted_comes_first() {
    let rows = depth::pick(["b:1", "c:1"], ["a:1", "b:1"]);
    let folder = folder_with_drain("a:1=h1.v b:1=h2.v c:1=h3.v", &rows, "0: a:1 b:1");
    let plan = fs::read_to_string(folder.path().join("p.json")).unwrap();
    let plan = with_steps(&plan, &json!([{"wave": 0}, {"wave": 0}]));
    fs::write(folder.path().join("steps.json"), &plan).unwrap();
    let digest = Sha256::digest(&plan).0.map(|byte| format!("{byte:02x}")).concat();
    let status = "plan status steps.json --mapping m.json";
    for (lines, is_interrupted) in [("", false), ("begun 0\ndone 0\n", true)] {
        let journal = format!("meta0-journal/1 {digest}\n{lines}");
        fs::write(folder.path().join("steps.json.journal"), journal).unwrap();
        let report = answer(meta0(status).current_dir(&folder), 1);
        assert_eq!(report.contains("interrupted in wave 1, and some"), is_interrupted, "{report}");
        for command in ["rest", "undo"] {
            let command = format!("plan {command} steps.json --mapping m.json");
            let notes = notes(&run(&folder, &command));
            let is_noted = notes.contains("`meta0 plan run steps.json --settle`");
            assert_eq!(is_noted, is_interrupted, "{notes}");
        }
    }
}

#[test]
fn the_highest_number_of_an_interrupted_wave_does_not_overflow() {
    let folder = folder_with_drain("a:1=h1.v b:1=h2.v c:1=h3.v", &["a:1", "b:1"], "");
    let path = folder.path().join("p.json");
    let plan = with_steps(&fs::read_to_string(&path).unwrap(), &json!([{"wave": usize::MAX}]));
    fs::write(&path, &plan).unwrap();
    let digest = Sha256::digest(&plan).0.map(|byte| format!("{byte:02x}")).concat();
    fs::write(path.with_extension("json.journal"), format!("meta0-journal/1 {digest}\nbegun 0\n"))
        .unwrap();
    let report = answer(meta0("plan status p.json --mapping m.json").current_dir(&folder), 1);
    assert!(report.contains(&format!("interrupted in wave {}", usize::MAX)), "{report}");
}

/// The base is still on the drained service when somebody else moves its other replica near the
/// service that the plan gives it.
#[test]
fn a_rest_breaks_no_rule_that_a_drained_base_keeps() {
    let services = "a:1=h1.v b:1=h2.v c:1=h3.v1 d:1=h3.v2";
    let folder = folder_with_drain(services, &["a:1", "b:1"], "");
    let planned: Value =
        serde_json::from_str(&fs::read_to_string(folder.path().join("new.json")).unwrap()).unwrap();
    let to_c = planned["0000"].as_array().unwrap().contains(&json!("c:1"));
    let near = if to_c { "a:1 d:1" } else { "a:1 c:1" };
    write_mapping(&folder, "now.json", &["a:1", "b:1"], &format!("0: {near}"));
    let rest = run(&folder, "plan rest p.json --mapping now.json --services s.json -o rest.json");
    assert_eq!(rest["moves"], 15);
    assert_eq!(rest["foreign"], json!(["0000"]));
}

/// The plan emptied `a`. Then somebody moves a replica of base 0 to another service on the same host.
#[test]
fn an_undo_leaves_out_only_the_bases_that_would_break_a_rule() {
    let services = "a:1=h1.v1 b:1=h2.v c:1=h3.v e:1=h1.v2!0";
    let folder = folder_with_drain(services, &["a:1", "b:1"], "");
    write_mapping(&folder, "now.json", &["b:1", "c:1"], "0: c:1 e:1");
    let undo = run(&folder, "plan undo p.json --mapping now.json --services s.json");
    assert_eq!(undo["moves"], 15);
    assert_eq!(undo["foreign"], json!(["0000"]));
}

#[test]
fn no_base_returns_to_an_address_that_is_gone() {
    let folder = tempfile::tempdir().unwrap();
    write_mapping(&folder, "m.json", &["a:1", "b:1", "c:1"], "");
    write_services(&folder, "s.json", "x:1=h1.v b:1=h2.v c:1=h3.v");
    let new = "replace a:1 x:1 --no-copy --digits 1 --mapping m.json --services s.json";
    run(&folder, &format!("{new} --plan p.json -o now.json"));
    let undo = run(&folder, "plan undo p.json --mapping now.json --services s.json");
    assert_eq!(undo["moves"], 0);
    assert!(notes(&undo).starts_with("16 bases stay as they are ("), "{undo}");
}

/// Two of three servers have a new address. With one at a time, no base would have a master.
#[test]
fn servers_with_new_addresses_are_named_together() {
    let folder = tempfile::tempdir().unwrap();
    write_mapping(&folder, "m.json", &["a:1", "b:1", "c:1"], "");
    write_services(&folder, "s.json", "x:1=h1.v y:1=h2.v c:1=h3.v!down");
    let files = "--digits 1 --mapping m.json --services s.json --plan p.json";
    let one = run(&folder, &format!("replace a:1 x:1 --no-copy {files}"));
    assert!(notes(&one).ends_with("name all of them in one command"), "{one}");
    let both = run(&folder, &format!("replace a:1 x:1 b:1 y:1 --no-copy {files}"));
    assert_eq!(notes(&both), "");
}

#[test]
fn a_truncated_dump_is_not_taken_for_changes_by_others() {
    let folder = folder_with_drain("a:1=h1.v b:1=h2.v c:1=h3.v", &["a:1", "b:1"], "");
    write_mapping(&folder, "half.json", &[], "0: a:1 b:1 | 1: a:1 b:1");
    for command in ["status", "rest", "undo"] {
        let command = format!("plan {command} p.json --mapping half.json");
        let text = complaint(meta0(&command).current_dir(&folder), 2);
        assert!(
            text.starts_with("error: 14 bases of the plan are missing from half.json"),
            "{text}"
        );
    }
}

#[test]
fn a_plan_is_done_whatever_happens_elsewhere_later() {
    let folder = folder_with_drain("a:1=h1.v b:1=h2.v c:1=h3.v", &["b:1", "c:1"], "0: a:1 b:1");
    write_mapping(&folder, "later.json", &["b:1", "c:1"], "1: b:1 x:1");
    let status = run(&folder, "plan status p.json --mapping later.json");
    assert_eq!((&status["finding"], &status["elsewhere_changed"]), (&json!("done"), &json!(true)));
}

#[test]
fn a_plan_whose_journal_is_unreadable_is_not_replaced() {
    let folder = folder_with_drain("a:1=h1.v b:1=h2.v c:1=h3.v", &["a:1", "b:1"], "");
    let plan = fs::read(folder.path().join("p.json")).unwrap();
    // Not even root can read a folder as a file.
    fs::create_dir(folder.path().join("p.json.journal")).unwrap();
    let command = format!("rebalance --mapping m.json --services s.json --plan p.json {RULES}");
    let text = complaint(meta0(&command).current_dir(&folder), 2);
    assert!(text.contains("p.json.journal"), "{text}");
    assert_eq!(fs::read(folder.path().join("p.json")).unwrap(), plan);
}

#[test]
fn an_undo_in_a_changed_mapping_keeps_the_caps_of_the_given_rules() {
    let services = "a:1=far.r.h1.v b:1=far.r.h2.v c:1=main.r.h3.v";
    let folder = folder_with_drain(services, &["a:1", "b:1"], "");
    // One base still breaks the cap, so the mapping doesn't show it.
    write_services(&folder, "now.json", &format!("{services} d:1=far.r.h4.v"));
    write_mapping(&folder, "changed.json", &["b:1", "c:1"], "0: b:1 d:1");
    let undo = "plan undo p.json --mapping changed.json --services now.json";
    assert_eq!(run(&folder, undo)["moves"], 15);
    for caps in [json!({"far": 1}), json!({"site": 1})] {
        let rules = json!({"replicas": 2, "at_most": caps}).to_string();
        fs::write(folder.path().join("rules.json"), rules).unwrap();
        assert_eq!(run(&folder, &format!("{undo} --rules rules.json"))["moves"], 0);
    }
}
