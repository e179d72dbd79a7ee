//! The text, the JSON and the exit status of a command have the same verdict, on random clusters.

use std::collections::BTreeSet;
use std::path::Path;

use meta0::{Level, Rules};
use serde_json::Value;

use super::run::{deserves_ok, write_cluster};
use crate::figures;
use crate::instance::{Instance, Size, for_all, instances};
use crate::notation::{mapping, rules, topology};
use crate::program::meta0;

/// The options with which the program accepts a damaged mapping.
const CONFIRMATIONS: &str = "--missing place --dead recreate --unknown evacuate --coarser split";

#[test]
fn a_harmless_loss_is_no_plain_ok_if_no_repair_is_possible() {
    let folder = tempfile::tempdir().unwrap();
    let instance = Instance::new(topology("a=v1 b=v0"), mapping(0, ": b"), rules(2, 1));
    write_cluster(folder.path(), &instance);
    let command = "lose a --mapping m.json --services s.json --digits 0 --replicas 2";
    assert_eq!(run_in_both_formats(folder.path(), command).unwrap()["finding"], "ok_but");
}

#[test]
fn text_and_json_and_status_agree() {
    let folder = tempfile::tempdir().unwrap();
    let mut verdicts = BTreeSet::new();
    for_all(20, instances(Size::SMALL), |instance, _| {
        write_cluster(folder.path(), &instance);
        for command in commands(&instance) {
            let Some(report) = run_in_both_formats(folder.path(), &command) else { continue };
            verdicts.insert(report["finding"].to_string());
            if command.starts_with("check") {
                assert_eq!(report["ok"], is_clean(&report["before"]), "{command}: {report}");
            }
        }
    });
    figures::coverage("kinds of verdicts", verdicts.len());
}

/// The commands to run, in this order: later ones read `new.json` and `plan.json` of earlier ones.
fn commands(instance: &Instance) -> Vec<String> {
    let digits = instance.mapping.digits();
    let cluster = format!("--services s.json --digits {digits} {}", options_for(instance.rules));
    let service = instance.topology.services()[0].address();
    let rebalance = format!("rebalance --mapping m.json {cluster} {CONFIRMATIONS}");
    let decommission = format!("decommission {service} --mapping m.json {cluster} {CONFIRMATIONS}");
    vec![
        format!("check --mapping m.json {cluster}"),
        format!("bootstrap {cluster} -o new.json"),
        format!("check --mapping new.json {cluster}"),
        format!("{rebalance} --plan plan.json"),
        "plan status plan.json --mapping m.json".to_owned(),
        "plan status plan.json --mapping new.json".to_owned(),
        format!("{rebalance} --max-moves 1"),
        format!("{rebalance} --hold {service}"),
        format!("{rebalance} --hold {service} --strict"),
        decommission.clone(),
        format!("{decommission} --strict"),
        format!("diff m.json new.json --digits {digits}"),
        format!("{rebalance} --curve"),
        format!("lose {service} --mapping m.json {cluster}"),
        format!("lose {service} --temporary --mapping m.json {cluster}"),
        format!("lose --temporary --mapping m.json {cluster}"),
        format!("explain 0000 --mapping m.json {cluster}"),
        format!("lose --any 1 --mapping m.json {cluster}"),
    ]
}

/// The options of the command line that state some rules.
fn options_for(rules: Rules) -> String {
    let mut caps = Vec::new();
    for level in Level::ALL {
        if let Some(cap) = rules.get_at_most(level) {
            caps.push(format!("{level}={cap}"));
        }
    }
    let at_most =
        if caps.is_empty() { String::new() } else { format!("--at-most {}", caps.join(",")) };
    format!(
        "--replicas {} --min-dist {} --level {} --degradation {} {at_most}",
        rules.replicas(),
        rules.get_min_dist(),
        rules.get_level(),
        rules.get_degradation(),
    )
}

/// Runs a command with JSON and with text, and asserts that both agree with the exit status.
/// Returns the JSON report, or `None` after an error.
fn run_in_both_formats(folder: &Path, command: &str) -> Option<Value> {
    let json_run = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    let text_run = meta0(command).current_dir(folder).output().unwrap();
    let status = json_run.status.code().unwrap();
    assert_eq!(text_run.status.code(), Some(status), "{command}");

    let report: Value = serde_json::from_slice(&json_run.stdout).unwrap();
    if report["error"].is_object() {
        assert_ne!(status, 0, "{command}");
        return None;
    }
    assert_eq!(report["ok"], status == 0, "{command}: {report}");

    let verdict = printed_verdict(report["finding"].as_str().unwrap());
    let text = String::from_utf8(text_run.stdout).unwrap();
    if prints_verdict(command) {
        assert!(headline(&text).starts_with(&verdict), "{command}: {text}");
    }
    if report["finding"] == "ok" {
        assert!(deserves_ok(&report), "{command}: {text}");
    }

    Some(report)
}

/// The words of the text for a verdict of the JSON: `NOT OK` for `not_ok`, `OK, BUT` for `ok_but`.
fn printed_verdict(verdict: &str) -> String {
    verdict.to_uppercase().replace("OK_B", "OK, B").replace('_', " ")
}

/// Whether the text of a command has to begin with its verdict.
fn prints_verdict(command: &str) -> bool {
    !command.starts_with("diff") && !command.starts_with("explain") && !command.ends_with("--curve")
}

/// The first line that is neither a note nor a hint.
fn headline(text: &str) -> &str {
    let is_remark = |line: &str| line.starts_with("note: ") || line.starts_with("hint: ");
    text.lines().find(|line| !is_remark(line)).unwrap_or_default()
}

/// Whether the JSON of a check has no breaches, and all services and domains in their bands.
fn is_clean(check: &Value) -> bool {
    let breaches = check["breaches"].as_object().unwrap();
    let services = check["services"].as_array().unwrap();
    let levels = check["domains"].as_object().unwrap();
    let mut domains = levels.values().flat_map(|domains| domains.as_array().unwrap());
    breaches.values().all(|count| count == 0)
        && services.iter().all(is_in_band)
        && domains.all(is_in_band)
}

fn is_in_band(entry: &Value) -> bool {
    let load = entry["load"].as_u64();
    let floor = entry["floor"].as_u64();
    let ceil = entry["ceil"].as_u64();
    floor.is_some() && floor <= load && load <= ceil
}
