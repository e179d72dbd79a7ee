//! `--at-most`: how it is said, what is refused, what reports say of it.

use std::fs;

use serde_json::{Value, json};

use crate::program::{answer, complaint, folder_with, meta0};

/// Two sites; `s1` has a rack of two hosts, one of them with two volumes.
const CLUSTER: &str = r#"[
  {"address": "a", "location": "s1.r1.h1.v1", "score": 9},
  {"address": "b", "location": "s1.r1.h1.v2", "score": 9},
  {"address": "c", "location": "s1.r1.h2.v1", "score": 9},
  {"address": "d", "location": "s2.r2.h3.v1", "score": 9},
  {"address": "e", "location": "s2.r2.h4.v1", "score": 9}
]"#;

/// A check of the one base of no digits, on `names`, under `--at-most`.
fn check(names: &str, options: &str, status: i32) -> String {
    let (folder, _) = folder_with("m.json", &format!("{{\"0000\": {names}}}"));
    let arguments = "check --services - --mapping m.json --digits 0 --tolerance 100% --all";
    let mut command = meta0(&format!("{arguments} {options}"));
    answer(command.write_stdin(CLUSTER).current_dir(&folder), status)
}

#[test]
fn a_base_over_a_cap_is_crowded() {
    let sites = check(r#"["a", "b", "c"]"#, "--at-most site=2,rack=3,host=3", 1);
    assert!(
        sites.contains("\ncrowded: 1 base\n  base 0000 has 3 replicas in site s1, "),
        "{sites}"
    );
}

#[test]
fn both_spellings_mean_the_same() {
    let named = check(r#"["a", "c", "d"]"#, "--at-most host=1,site=2,rack=2,volume=1", 0);
    assert_eq!(named, check(r#"["a", "c", "d"]"#, "--at-most 2.2.1.1", 0));
    // The host is twice as full as its cap lets, the site is one and a half times.
    let hosts = check(r#"["a", "b", "c"]"#, "--at-most 2.2.1.1", 1);
    assert!(
        hosts.contains("\ncrowded: 1 base\n  base 0000 has 2 replicas in host s1.r1.h1, "),
        "{hosts}"
    );
}

#[test]
fn a_cap_that_cant_bind_is_no_error() {
    for caps in ["volume=3", "site=3", "9.9.9.9", "site=65535"] {
        let report = check(r#"["a", "c", "d"]"#, &format!("--at-most {caps}"), 0);
        assert!(report.starts_with("OK: "), "{caps}: {report}");
    }
}

#[test]
fn the_json_has_the_caps_in_force_and_names_the_stated_ones() {
    let json = |options: &str, status| -> Value {
        let options = format!("{options} --format json");
        serde_json::from_str(&check(r#"["a", "b", "c"]"#, &options, status)).unwrap()
    };
    let report = json("", 1);
    assert_eq!(report["at_most"], json!({"site": 2, "rack": 2, "host": 1}));
    assert_eq!(report["stated_caps"], json!([]));
    assert_eq!(report["before"]["breaches"]["crowded"], 1);

    let report = json("--at-most site=3,rack=3,host=2", 0);
    assert_eq!(report["at_most"], json!({"site": 3, "rack": 3, "host": 2}));
    assert_eq!(report["stated_caps"], json!(["site", "rack", "host"]));
    assert_eq!(report["before"]["breaches"]["crowded"], 0);
}

#[test]
fn a_later_option_replaces_only_the_caps_that_it_names() {
    let (folder, _) = folder_with("r.json", r#"{"at_most": {"site": 3, "rack": 3, "s2": 1}}"#);
    let stored = |options: &str| {
        let mut command = meta0(&format!("rules --rules r.json {options} -o new.json"));
        command.current_dir(&folder).assert().success();
        let file = fs::read(folder.path().join("new.json")).unwrap();
        serde_json::from_slice::<Value>(&file).unwrap()["at_most"].take()
    };
    for (options, caps) in [
        ("", json!({"site": 3, "rack": 3, "s2": 1})),
        ("--at-most host=2", json!({"site": 3, "rack": 3, "host": 2, "s2": 1})),
        ("--at-most rack=2 --at-most site=2", json!({"site": 2, "rack": 2, "s2": 1})),
        ("--at-most rack=1 --at-most rack=9", json!({"site": 3, "rack": 9, "s2": 1})),
        ("--at-most rack=auto,s2=auto", json!({"site": 3})),
    ] {
        assert_eq!(stored(options), caps, "{options}");
    }
}

/// The report of a command on the one base of no digits, on `names`, that writes
/// `new.json`; and its entry there.
fn plan(command: &str, names: &str) -> (Value, String) {
    let (folder, _) = folder_with("m.json", &format!("{{\"0000\": {names}}}"));
    let arguments = "--services - --digits 0 --tolerance 100% --at-most site=2 -o new.json";
    let mut command = meta0(&format!("{command} --mapping m.json {arguments} --format json"));
    let report = answer(command.write_stdin(CLUSTER).current_dir(&folder), 0);
    let mapping = std::fs::read_to_string(folder.path().join("new.json")).unwrap();
    let entry = mapping.split_inclusive(']').next().unwrap()[1..].to_owned();
    (serde_json::from_str(&report).unwrap(), entry)
}

#[test]
fn plans_keep_within_the_caps() {
    let (report, _) = plan("rebalance", r#"["a", "b", "c"]"#);
    assert_eq!((&report["moves"], &report["minimal"]), (&json!(1), &json!(true)));
    assert_eq!(report["before"]["breaches"]["crowded"], 1);
    assert_eq!(report["after"]["breaches"]["crowded"], 0);
    assert_eq!(report["at_most"], json!({"site": 2, "rack": 2, "host": 1}));
    // One more on the first site would be one too many.
    for strategy in ["optimal", "fewest-bases", "most-availability"] {
        let decommission = format!("decommission d --strategy {strategy}");
        let (report, entry) = plan(&decommission, r#"["a", "b", "d"]"#);
        assert_eq!((&report["moves"], &*entry), (&json!(1), r#""0000":["a","b","e"]"#));
    }
}

#[test]
fn a_bootstrap_keeps_within_the_caps() {
    let folder = tempfile::tempdir().unwrap();
    let run = |command: &str, options: &str, status: i32| {
        let mut command = meta0(&format!("{command} --services - --digits 2 {options}"));
        command.current_dir(&folder).write_stdin(CLUSTER).assert().code(status).get_output().clone()
    };
    run("bootstrap", "--at-most site=2,host=1 -o m.json", 0);
    run("check --mapping m.json", "--at-most site=2,host=1", 0);
    let output = run("bootstrap", "--at-most site=1 -o none.json", 1);
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.starts_with("error: "), "{text}");
    let (safe, looser) = text.split_once("hint: --at-most site=2 gives a plan\n").expect(&text);
    assert!(
        safe.contains("hint: add 1 site with 2 hosts, 2 volumes per host\n")
            && looser.starts_with("    less safe: "),
        "{text}"
    );
}

#[test]
fn what_is_no_cap_is_refused() {
    for caps in [
        "site=2,site=1",
        "site=2,host=0",
        "2.2.0.1",
        "site=65536",
        "rack=-1",
        "site=",
        "2.two.1.1",
        "room=0",
        "site=2,host",
        "site=2,",
        "2.2.1",
        "2.2.1.1.1",
        "-2",
    ] {
        let text = complaint(&mut meta0(&format!("bootstrap --services - --at-most {caps}")), 2);
        let line = format!("error: invalid value '{caps}' for '--at-most <CAPS>': ");
        assert!(text.starts_with(&line), "{text}");
    }
}
