//! The locations of planned services: `--add`, the steps of `grow`, and the rounds of a scenario.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::notation::filled;
use crate::program::{assert_refused, cluster_files, meta0};

fn report(folder: impl AsRef<Path>, command: &str) -> Value {
    let output = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn a_bootstrap_of_planned_services_needs_no_list() {
    let add = "--add dc.r1.h{1..3}.d1 --digits 1";
    assert_eq!(report(".", &format!("bootstrap {add} --min-dist 2"))["finding"], "ok");
    assert_refused(
        &mut meta0(&format!("check {add} --mapping @mapping-12-slices.digits2.json")),
        2,
        "--services <FILE> is missing",
    );
}

#[test]
fn the_first_note_of_every_report_offers_the_full_location() {
    let services = "a:1=dc.r1.h1.d1 b:1=dc.r1.h2.d1 c:1=dc.r1.h3.d1";
    let (folder, input) = cluster_files(services, &filled(1, &["a:1", "b:1", "c:1"], ""));
    fs::write(folder.path().join("r.json"), "{}").unwrap();
    let location_hints = |pattern: &str| {
        let story = format!(
            r#"{{"services": "s.json", "rules": {{"digits": 1}}, "rounds": [{{"add": ["{pattern}"]}}]}}"#
        );
        fs::write(folder.path().join("story.json"), story).unwrap();
        let with_add =
            ["check", "rebalance", "rebalance --curve", "lose a:1", "compare --rules r.json"];
        let mut commands = with_add.map(|name| format!("{name} {input} --add {pattern}")).to_vec();
        commands.push(format!("bootstrap --services s.json --digits 1 --add {pattern}"));
        commands.push(format!("grow {pattern} {input}"));
        commands.push("scenario story.json".to_owned());
        let reports = commands.iter().map(|command| report(&folder, command));
        reports.map(|report| report["notes"][0]["hint"].to_string()).collect::<Vec<_>>()
    };
    let full = "dc.r1.h{4,5}.d1";
    for hint in location_hints("dc.r1.h{4,5}") {
        assert!(hint.contains(full), "{hint}");
    }
    for hint in location_hints(full) {
        assert!(!hint.contains(full), "{hint}");
    }
}

#[test]
fn a_refusal_offers_the_full_location() {
    let refusal = report(".", "bootstrap --add dc.r1.h{1..3} --digits 1 --min-dist 2");
    assert_eq!(refusal["error"]["kind"], "impossible");
    assert!(refusal["error"]["hint"].to_string().contains("dc.r1.h1.d1"), "{refusal}");
}
