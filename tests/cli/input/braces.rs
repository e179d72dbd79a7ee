//! A pattern with braces means the same as each of its names.

use std::fs;

use serde_json::Value;

use crate::notation::filled;
use crate::program::{answer, cluster_files, complaint, meta0};

const HOSTS: &str = "a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r2.h4.v e=r3.h5.v f=r3.h6.v";

fn report(services: &str, command: &str) -> Value {
    let (folder, files) = cluster_files(services, &filled(1, &["a", "c", "e"], ""));
    let mut command = meta0(&format!("{command} {files} --format json"));
    let mut report: Value =
        serde_json::from_slice(&command.current_dir(&folder).output().unwrap().stdout).unwrap();
    assert!(report["error"].is_null(), "{report}");
    // These keys have the names as they were typed.
    for key in ["drained", "held", "notes"] {
        report[key].take();
    }
    report
}

#[test]
fn a_pattern_gives_the_report_of_its_names() {
    for (pattern, names) in [
        ("rebalance --drain h{1..2}", "rebalance --drain h1 --drain h2"),
        ("rebalance --hold {a,b}", "rebalance --hold a --hold b"),
        ("rebalance --down *.h{1,4}", "rebalance --down h1 --down h4"),
        ("rebalance --at-most r{1,2}=1", "rebalance --at-most r1=1,r2=1"),
        ("rebalance --max-load h{1,3}=2", "rebalance --max-load h1=2 --max-load h3=2"),
        (
            "check --weight r1=5 --weight h{2..4}=2",
            "check --weight h1=5 --weight h2=2 --weight r2=2",
        ),
        ("check --weight h1=5 --weight h{1,2}=2", "check --weight r1=2"),
        ("decommission h{1,3}", "decommission h1 h3"),
        ("lose h{1,4}", "lose h1 h4"),
        ("replace h{1,3} h{2,4}", "replace h1 h2 h3 h4"),
        ("replace {a,c} {b,d} --no-copy", "replace a b c d --no-copy"),
    ] {
        assert_eq!(report(HOSTS, pattern), report(HOSTS, names), "{pattern}");
    }
}

#[test]
fn a_name_that_matches_as_it_is_typed_is_no_pattern() {
    let services = format!("{HOSTS} g=r3.h{{1,3}}.v");
    assert_eq!(report(&services, "decommission h{1,3}")["moves"], 0);
}

#[test]
fn a_pattern_with_an_unknown_name_is_refused() {
    let (folder, files) = cluster_files(HOSTS, &filled(1, &["a", "c", "e"], ""));
    for (pattern, unknown) in [("h{6..7}", "h7"), ("h{1..9999}", "h7"), ("h{1", "h{1")] {
        let text = complaint(meta0(&format!("lose {pattern} {files}")).current_dir(&folder), 2);
        assert!(text.contains(&format!("{unknown:?}")), "{text}");
    }
}

#[test]
fn a_stored_pattern_keeps_working_after_one_of_its_hosts_has_left() {
    let (folder, files) = cluster_files(HOSTS, &filled(1, &["a", "c", "e"], ""));
    fs::write(folder.path().join("r.json"), r#"{"drained": ["h{0,1}"]}"#).unwrap();
    let run = |command: &str| answer(meta0(command).current_dir(&folder), 0);

    let text = run(&format!("rebalance {files} --rules r.json -o new.json"));
    assert!(text.contains("--remove h0 "), "{text}");
    assert!(!fs::read_to_string(folder.path().join("new.json")).unwrap().contains(r#""a""#));
    let rules: Value = serde_json::from_str(&run("rules --rules r.json --remove h0")).unwrap();
    assert_eq!(rules["drained"].to_string(), r#"["h1"]"#);
}

#[test]
fn a_replacement_by_fewer_services_has_the_hint_to_drain() {
    let (folder, files) = cluster_files(HOSTS, &filled(1, &["a", "c", "e"], ""));
    for old in ["h{1,3}", "r1"] {
        let text = complaint(meta0(&format!("replace {old} h6 {files}")).current_dir(&folder), 2);
        let command = text.split('`').nth(1).unwrap().strip_prefix("meta0 ").unwrap();
        assert_eq!(report(HOSTS, command)["after"]["services"][0]["load"], 0, "{text}");
    }
}
