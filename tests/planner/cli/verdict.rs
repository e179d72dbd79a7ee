//! The verdict: text, JSON and exit status say the same, whatever the cluster.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use meta0::{Level, Rules};
use serde_json::{Value, json};

use crate::instance::{Instance, Size, for_all, instances};
use crate::notation::short_json;
use crate::program::meta0;

/// The arguments that stand for rules.
fn flags(rules: Rules) -> String {
    let caps = Level::ALL.into_iter();
    let caps = caps.filter_map(|level| Some(format!("{level}={}", rules.get_at_most(level)?)));
    let caps = caps.collect::<Vec<_>>().join(",");
    let at_most = if caps.is_empty() { caps } else { format!("--at-most {caps}") };
    format!(
        "--replicas {} --min-dist {} --level {} --degradation {} {at_most}",
        rules.replicas(),
        rules.get_min_dist(),
        rules.get_level(),
        rules.get_degradation(),
    )
}

/// Runs a command, and holds what it says in one way against what it says in the others.
/// `None` where it refuses.
fn run(folder: &Path, arguments: &str) -> Option<Value> {
    let output = meta0(&format!("{arguments} --format json")).current_dir(folder).output().unwrap();
    let status = output.status.code().unwrap();
    let text = meta0(arguments).current_dir(folder).output().unwrap();
    assert_eq!(text.status.code(), Some(status), "{arguments}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    if report["error"].is_object() {
        assert_ne!(status, 0, "{arguments}");
        return None;
    }
    assert_eq!(report["ok"], status == 0, "{arguments}: {report}");
    let word = report["verdict"].as_str().unwrap().to_uppercase().replace("OK_B", "OK, B");
    let word = word.replace('_', " ");
    let text = String::from_utf8(text.stdout).unwrap();
    let is_answer = |command: &&str| arguments.starts_with(command);
    let is_judged = !["diff", "explain"].iter().any(is_answer) && !arguments.ends_with("--curve");
    let is_note = |line: &&str| line.starts_with("note: ") || line.starts_with("hint: ");
    let first = text.lines().find(|line| !is_note(line)).unwrap_or_default();
    assert!(!is_judged || first.starts_with(&word), "{arguments}: {text}");
    Some(report)
}

/// Whether the mapping is as it should be, by the numbers that a report has of it.
fn is_clean(state: &Value) -> bool {
    let is_fair = |load: &Value| {
        let [load, floor, ceil] = ["load", "floor", "ceil"].map(|key| load[key].as_u64());
        load >= floor && load <= ceil && floor.is_some()
    };
    let services = state["services"].as_array().unwrap().iter();
    let domains = state["domains"].as_object().unwrap().values();
    state["breaches"].as_object().unwrap().values().all(|count| count == 0)
        && services.chain(domains.flat_map(|domains| domains.as_array().unwrap())).all(is_fair)
}

#[test]
fn text_and_json_and_status_agree() {
    let folder = tempfile::tempdir().unwrap();
    let mut verdicts = BTreeSet::new();
    for_all(20, instances(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let write = |name: &str, text: String| fs::write(folder.path().join(name), text).unwrap();
        write("s.json", json!(topology.services()).to_string());
        write("m.json", short_json(&mapping));
        let digits = mapping.digits();
        let cluster = format!("--services s.json --digits {digits} {}", flags(rules));
        let meant = "--missing place --dead recreate --unknown evacuate --coarser split";
        let leaver = topology.services()[0].address();
        let rebalance = format!("rebalance --mapping m.json {cluster} {meant}");
        let decommission = format!("decommission {leaver} --mapping m.json {cluster} {meant}");
        let held = format!("{rebalance} --hold {leaver}");
        for command in [
            format!("check --mapping m.json {cluster}"),
            format!("bootstrap {cluster} -o new.json"),
            format!("check --mapping new.json {cluster}"),
            format!("{rebalance} --plan plan.json"),
            "plan status plan.json --mapping m.json".to_owned(),
            "plan status plan.json --mapping new.json".to_owned(),
            format!("{rebalance} --max-moves 1"),
            held.clone(),
            format!("{held} --strict"),
            decommission.clone(),
            format!("{decommission} --strict"),
            format!("diff m.json new.json --digits {digits}"),
            format!("{rebalance} --curve"),
            format!("lose {leaver} --mapping m.json {cluster}"),
            format!("lose {leaver} --temporary --mapping m.json {cluster}"),
            format!("lose --temporary --mapping m.json {cluster}"),
            format!("explain 0000 --mapping m.json {cluster}"),
            format!("lose --any 1 --mapping m.json {cluster}"),
        ] {
            let Some(report) = run(folder.path(), &command) else { return };
            verdicts.insert(report["verdict"].to_string());
            if command.starts_with("check") {
                assert_eq!(report["ok"], is_clean(&report["before"]), "{command}: {report}");
            }
        }
    });
    assert_if_deep!(verdicts.len() > 5, "{verdicts:?}");
}
