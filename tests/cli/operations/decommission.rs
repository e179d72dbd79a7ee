//! `meta0 decommission`: services go, nothing else moves.

use meta0::PrefixMapping;
use serde_json::Value;

use crate::notation::{digits, show};
use crate::program::{THREE, answer, complaint, folder_with, meta0, services};

const CLUSTER: &str = "--services @services-96-with-ids.openio.json --digits 2 --min-dist 2";

#[test]
fn a_rack_goes_and_nothing_else_moves() {
    let (folder, _) = folder_with("old.json", "");
    let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
    run(&format!("bootstrap {CLUSTER} -o old.json"));
    let arguments = format!("decommission par1.r01 {CLUSTER} --mapping old.json -o new.json");
    let report: Value = serde_json::from_str(&run(&format!("{arguments} --format json"))).unwrap();
    assert_eq!(report["moves"], 96, "12 of 96 services had an eighth of 768 replicas");
    assert_eq!(report["command"], "decommission");
    let after = services(&report["after"]);
    for (addr, service) in services(&report["before"]) {
        let [before, after] = [service, after[addr]].map(|at| at["load"].as_u64().unwrap());
        let leaves = service["location"].as_str().unwrap().starts_with("par1.r01.");
        assert!(if leaves { after == 0 } else { before <= after }, "{service}");
    }
    let text = run(&format!("{arguments} --strategy fewest-bases"));
    assert!(text.contains("96 moves of "), "{text}");
}

#[test]
fn named_bases_alone_may_go() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1"], "1000": ["a:1"]}"#);
    let run = |options: &str, status: i32| {
        let arguments = "decommission a:1 --services - --mapping m.json --digits 1 --replicas 1";
        let mut command = meta0(&format!("{arguments} --missing place {options}"));
        command.current_dir(&folder).write_stdin(THREE).assert().code(status).get_output().clone()
    };
    let output = run("--base 1 --format json", 0);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(
        (&report["moves"], &services(&report["after"])["a:1"]["load"]),
        (&1.into(), &1.into())
    );
    run("--base 1 --strict", 1);
    let output = run("--base 123", 2);
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.starts_with("error: --base: \"123\" is not a base of 1 digit: "), "{text}");
}

#[test]
fn replicas_with_nowhere_to_go_are_status_1() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "c:1"]}"#);
    let rules = "--services - --mapping m.json --digits 0 --replicas 2 --min-dist 2";
    let refuse = |services: &str| {
        let mut command = meta0(&format!("decommission {services} {rules}"));
        complaint(command.current_dir(&folder).write_stdin(THREE), 1)
    };
    let text = refuse("r2");
    assert!(text.starts_with("error: the rules can't be satisfied: "), "{text}");
    let text = refuse("c:1 --base 0000");
    assert!(text.starts_with("error: no plan: "), "{text}");
    // A rebalance could not satisfy the rules without c:1 either.
    assert!(!text.contains("rebalance") && text.contains("--min-dist 1"), "{text}");
}

#[test]
fn the_next_rebalance_is_to_drain_what_was_emptied() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "b:1"]}"#);
    let run = |command: &str| {
        let rules = "--services - --digits 0 --replicas 1 --format json";
        let mut command = meta0(&format!("{command} {rules}"));
        let report = answer(command.current_dir(&folder).write_stdin(THREE), 0);
        serde_json::from_str::<Value>(&report).unwrap()
    };
    let decommission = "decommission a:1 r1.h1.d2 --mapping m.json -o n.json";
    let notes = run(decommission)["notes"].clone();
    let note = notes.as_array().unwrap().iter().find(|note| note["about"] == "drain").unwrap();
    let store = note["hint"].as_str().unwrap().split('`').nth(1).unwrap();
    assert_eq!(store, "meta0 rules --rules rules.json --drain a:1 --drain r1.h1.d2 -o rules.json");
    meta0(store.strip_prefix("meta0 ").unwrap()).current_dir(&folder).assert().code(0);
    let report = run(&format!("{decommission} --rules rules.json"));
    let notes = report["notes"].as_array().cloned().unwrap_or_default();
    assert!(notes.iter().all(|note| note["about"] != "drain"), "{report}");
}

#[test]
fn a_held_site_gets_nothing_but_can_keep_the_rules_possible() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1", "c:1"]}"#);
    let rules = "--services - --mapping m.json --digits 0 --replicas 2 --min-dist 2";
    let run = |option: &str, status: i32| {
        let mut command = meta0(&format!("decommission a:1 {rules} {option} --format json"));
        command.current_dir(&folder).write_stdin(THREE).assert().code(status).get_output().clone()
    };
    let report: Value = serde_json::from_slice(&run("--hold c:1", 0).stdout).unwrap();
    let load = |addr| services(&report["after"])[addr]["load"].as_u64().unwrap();
    assert_eq!((load("b:1"), load("c:1")), (1, 1));
    run("--drain c:1", 1);
}

/// OpenIO can't elect a master among a new copy and two services that are down.
#[test]
fn a_base_stays_if_it_has_no_quorum_afterwards_either() {
    let mapping = r#"{"0000": ["a:1", "b:1", "c:1"], "8000": ["a:1", "d:1", "e:1"]}"#;
    let (folder, _) = folder_with("m.json", mapping);
    let service = |(name, is_up): (&str, bool)| serde_json::json!({"address": format!("{name}:1"), "location": format!("{name}.d"), "up": is_up});
    let services = [("a", true), ("b", false), ("c", false), ("d", true), ("e", true), ("f", true)];
    let services = Value::from_iter(services.map(service)).to_string();
    let arguments = "decommission a:1 --services - --mapping m.json --digits 1 --missing place";
    let mut command = meta0(&format!("{arguments} -o new.json --format json"));
    let report = answer(command.current_dir(&folder).write_stdin(services), 0);
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!((&report["finding"], &report["moves"]), (&"partly".into(), &1.into()));
    assert_eq!(report["held_bases"], serde_json::json!(["0000"]));
    let new = std::fs::read_to_string(folder.path().join("new.json")).unwrap();
    let new = PrefixMapping::from_json(&new, digits(1)).unwrap();
    assert_eq!(show(&new), "0: a:1 b:1 c:1 | 8: d:1 e:1 f:1");
}

#[test]
fn a_held_service_of_a_rack_is_not_emptied() {
    let (folder, _) = folder_with("m.json", r#"{"0000": ["a:1"]}"#);
    let arguments = "decommission r1 --hold a:1 --services - --mapping m.json --digits 0";
    let mut command = meta0(&format!("{arguments} --replicas 1"));
    let text = complaint(command.current_dir(&folder).write_stdin(THREE), 2);
    assert!(
        text.starts_with("error: no plan: service a:1 can't be both held and drained"),
        "{text}"
    );
}
