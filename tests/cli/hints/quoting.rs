//! The commands and options of hints, as a shell reads them.

use std::process::Command;

use serde_json::json;

use crate::notation::filled;
use crate::program::{answer, cluster_files, meta0};

/// The words that a shell makes of a text.
fn words(text: &str) -> Vec<String> {
    let output = Command::new("sh").arg("-c").arg(format!("printf '%s\\n' {text}")).output();
    String::from_utf8(output.unwrap().stdout).unwrap().lines().map(str::to_owned).collect()
}

/// The part of a report between two texts.
fn between<'a>(report: &'a str, start: &str, end: &str) -> &'a str {
    report.split_once(start).expect(report).1.split_once(end).expect(report).0
}

#[test]
fn names_and_files_in_hints_are_one_word_each() {
    let (folder, cluster) = cluster_files("a=h1.v", &filled(1, &["a", "b", "c"], ""));
    let (host, file) = ("Bob's $HOME", "plan *1.json");
    let service = |(name, host)| json!({"address": name, "location": format!("{host}.v")});
    let services = json!([("a", host), ("b", "h2"), ("c", "h3"), ("d", "h4")].map(service));
    std::fs::write(folder.path().join("s.json"), services.to_string()).unwrap();
    let mut command = meta0(&format!("decommission {cluster}"));
    let report = answer(command.args([host, "--plan", file]).current_dir(&folder), 0);
    assert_eq!(words(between(&report, "next: `meta0 plan run ", " --namespace")), [file]);
    assert_eq!(words(between(&report, "(--drain ", " prevents this)")), [host]);
}

#[test]
fn a_check_names_the_dead_host_and_a_command_that_repairs_it() {
    let services = "a=r.h1.v b=r.h2.v c=r.h3.v d=r.h4.v e=r.h1.w";
    let (folder, cluster) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let check = format!("check --fail-on rules {cluster} --down=h1 --all --min-dist 2");
    let report = answer(meta0(&check).current_dir(&folder), 1);
    assert!(report.starts_with("NOT OK: host r.h1 is down: "), "{report}");
    let repair = words(between(&report, "`meta0 ", "`")).join(" ");
    let report = answer(meta0(&repair).current_dir(&folder), 0);
    assert!(report.starts_with("OK: after 16 moves"), "{report}");
    assert!(folder.path().join("repair.json").exists());
}
