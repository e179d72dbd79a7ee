//! `meta0 check` as a cron job runs it.

use itertools::Itertools;
use serde_json::{Value, json};

use crate::notation::{mapping, short_json};
use crate::program::{answer, circle, cluster_files, folder_with, list, meta0};

/// Checks a mapping of one digit that two services of four, or of five, hold.
fn check(services: &str, options: &str, status: i32) -> String {
    let (folder, _) = folder_with("m.json", &short_json(&circle(1, "a b c d", 2)));
    let arguments = "check --services - --mapping m.json --digits 1 --replicas 2";
    let mut command = meta0(&format!("{arguments} {options}"));
    answer(command.current_dir(&folder).write_stdin(list(services)), status)
}

#[test]
fn cron_hears_of_what_is_wrong_alone() {
    assert_eq!(check("a b c d", "--cron", 0), "");
    assert_eq!(check("a b c d", "--cron --format json", 0), "");
    let summary = check("a!down b!down c d e", "--cron", 1);
    assert!(summary.starts_with("host ha, host hb are down: 4 bases "), "{summary}");
    assert!(summary.contains(", 8 bases "), "{summary}");
    assert!(summary.lines().count() < 8, "{summary}");
    let report: Value =
        serde_json::from_str(&check("a!down b c d", "--cron --format json", 1)).unwrap();
    assert_eq!(report["ok"], false);
}

#[test]
fn chosen_findings_set_the_status() {
    // What is wrong, and the findings that it counts for.
    for (services, found) in [
        ("a b c d", &[][..]),
        ("a b c d e", &["loads"]),
        ("a!down b c d", &["without_quorum", "rules", "loads"]),
        ("a!down b!down c d", &["dead", "without_quorum", "rules", "loads"]),
    ] {
        for finding in ["dead", "without_quorum", "rules", "loads"] {
            let is_found = found.contains(&finding);
            let options = format!("--fail-on {finding} --format json");
            let report: Value =
                serde_json::from_str(&check(services, &options, is_found.into())).unwrap();
            assert_eq!(report["ok"], !is_found, "{services}: {finding}");
            let summary = check(services, &format!("--fail-on {finding} --cron"), is_found.into());
            assert_eq!(summary.is_empty(), !is_found, "{summary}");
        }
        check(services, "", (!found.is_empty()).into());
        check(services, "--fail-on dead,loads", found.contains(&"loads").into());
    }
}

#[test]
fn the_hint_for_a_stored_hold_leads_to_even_loads() {
    let (folder, files) = cluster_files("a:1=a.d b:1=b.d c:1=c.d d:1=d.d", &circle(1, "a b c", 2));
    let run = |arguments: &str, status| answer(meta0(arguments).current_dir(&folder), status);
    run("rules --digits 1 --replicas 2 --hold d:1 -o rules.json", 0);
    let report = run(&format!("check {files} --rules rules.json --cron"), 1);
    let command = report.split('`').nth(1).unwrap();
    run(command.strip_prefix("meta0 ").unwrap(), 0);
    let plan = run(&format!("rebalance {files} --rules rules.json --strict"), 0);
    assert!(plan.contains("8 moves") && report.contains("8 moves"), "{report}{plan}");
}

#[test]
fn the_hint_for_a_stored_hold_drops_no_other_rule() {
    let (folder, files) = cluster_files("a:1=a.d b:1=b.d c:1=c.d d:1=d.d", &circle(1, "a b c", 2));
    let run = |arguments: &str, status| answer(meta0(arguments).current_dir(&folder), status);
    for (file, rule) in [("weight.json", "--weight d:1=2"), ("load.json", "--max-load d:1=5")] {
        run(&format!("rules --replicas 2 --hold d:1 {rule} -o {file}"), 0);
        let report = run(&format!("check {files} --rules {file}"), 1);
        assert!(report.contains("delete d:1 from the") && !report.contains("--remove"), "{report}");
    }
}

#[test]
fn the_hint_for_a_hold_keeps_a_stored_hold_that_does_no_harm() {
    // In their own rack, e:1 and f:1 have their shares.
    let services = "a:1=r.a.d d:1=r.d.d e:1=s.e.d f:1=s.f.d";
    let rows = (0..16).map(|base| format!("{base:X}: a:1 {}", ["e:1", "f:1"][base % 2])).join("|");
    let (folder, files) = cluster_files(services, &mapping(1, &rows));
    let run = |arguments: &str, status| answer(meta0(arguments).current_dir(&folder), status);
    let check = format!("check {files} --rules rules.json");

    run("rules --digits 1 --replicas 2 --hold e:1 -o rules.json", 0);
    let report = run(&format!("{check} --hold d:1"), 1);
    assert!(report.contains("leave out --hold") && !report.contains("--remove"), "{report}");

    run("rules --rules rules.json --hold d:1 -o rules.json", 0);
    let report = run(&check, 1);
    // No plan with the remaining hold was tried, so the hint can't promise its moves.
    let hint = report.lines().find(|line| line.contains("--remove")).unwrap();
    assert!(!hint.contains(" moves"), "{hint}");
    let command = report.split('`').nth(1).unwrap();
    run(command.strip_prefix("meta0 ").unwrap(), 0);
    let rules: Value = serde_json::from_str(&run("rules --rules rules.json", 0)).unwrap();
    assert_eq!(rules["held"], json!(["e:1"]));
    run(&format!("rebalance {files} --rules rules.json --strict"), 0);
}

#[test]
fn a_lock_on_an_overloaded_service_reaches_a_monitor_that_watches_loads() {
    let services = "a:1=a.d!locked b:1=b.d!locked c:1=c.d!locked d:1=d.d";
    let (folder, files) = cluster_files(services, &circle(1, "a b c", 2));
    let run = |command: &str, status| {
        answer(meta0(&format!("{command} {files} --replicas 2")).current_dir(&folder), status)
    };
    assert!(run("check", 1).starts_with("NOT OK: loads are uneven"));
    assert!(run("check --format nagios", 1).starts_with("META0 WARNING - "));
    run("check --format nagios --fail-on rules", 0);
    assert!(run("check --format prometheus", 0).contains("\nmeta0_ok 0\n"));
    assert!(run("check --format prometheus --fail-on rules", 0).contains("\nmeta0_ok 1\n"));
    assert!(run("rebalance --strict", 0).contains("8 moves"));
}

#[test]
fn a_lost_quorum_reaches_both_monitors_whatever_they_watch() {
    check("a!down b c d", "--fail-on dead --format nagios", 2);
    let gauges = check("a!down b c d", "--fail-on dead --format prometheus", 0);
    assert!(gauges.contains("\nmeta0_ok 0\n"), "{gauges}");
}

#[test]
fn no_loss_harms_a_missing_base() {
    let services = "a=r1.h1.d b=r1.h2.d c=r1.h3.d d=r2.h4.d e=r3.h5.d";
    let mapping = mapping(1, "0: a b c | 1: a b c | 2: a b d | 3: a d e");
    let (folder, files) = cluster_files(services, &mapping);
    let report = answer(meta0(&format!("check {files} --all")).current_dir(&folder), 1);
    for fact in ["12 bases are missing", "r1 would destroy 2 bases", "r1 would stop 3 bases"] {
        assert!(report.contains(fact), "{report}");
    }
}
