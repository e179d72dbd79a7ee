//! Which plans `--strict` lets pass during an outage, if the loss of a rack becomes larger.

use std::collections::BTreeMap;
use std::fs;

use itertools::Itertools;
use serde_json::json;
use tempfile::TempDir;

use crate::program::{answer, folder_with, meta0, shorten};

/// Racks have no cap, so the harm of their loss follows the loads.
const INPUT: &str = "--services s.csv --digits 2 --at-most rack=3";

/// The worst loss of a rack stops 32 bases.
const THREE_RACKS: &str = "x1 x2 x3 y1 y2 y3 z1 z2";

/// A folder with a list and its first mapping. The first letter of a host is its rack.
fn bootstrapped(hosts: &str) -> TempDir {
    let rows = hosts.split(' ').map(|host| format!("{host}:1,{},{host}\n", &host[..1]));
    let (folder, _) = folder_with("s.csv", &format!("address,rack,host\n{}", rows.format("")));
    meta0(&format!("bootstrap {INPUT} -o m.json")).current_dir(&folder).assert().success();
    shorten(&folder, "m.json", 2);
    fs::write(folder.path().join("old.json"), "{}").unwrap();
    folder
}

#[track_caller]
fn report(hosts: &str, command: &str, status: i32) -> String {
    let command = format!("{command} {INPUT} --mapping m.json");
    let folder = bootstrapped(hosts);
    answer(meta0(&command).current_dir(&folder), status)
}

/// A rebalance with these options fails `--strict`, and warns of the loss of a rack.
#[track_caller]
fn assert_warns(hosts: &str, options: &str, loss: &str) {
    let text = report(hosts, &format!("rebalance --strict {options}"), 1);
    assert!(text.contains(&format!("\nwarning: the loss of rack {loss}\n")), "{text}");
}

#[test]
fn a_repair_is_refused_if_a_loss_stops_more_than_twice_as_many_bases() {
    let first_line = "OK, BUT the loss of rack x would stop 128 bases (224 without this plan, 32 before the outage)";
    for command in ["rebalance --strict", "decommission z --strict"] {
        let text = report(THREE_RACKS, &format!("{command} --down z"), 1);
        assert_eq!(text.lines().next(), Some(first_line), "{command}");
    }
    let text = report(THREE_RACKS, "compare --from-rules old.json --down z", 0);
    assert_eq!(text.lines().next(), Some(first_line));
}

#[test]
fn a_scenario_has_the_larger_loss_of_a_repair_in_its_first_line() {
    let folder = bootstrapped(THREE_RACKS);
    let rules = json!({"digits": 2, "at_most": {"rack": 3}});
    let rounds = json!([{"name": "night", "lose": ["z"], "rebalance": true}]);
    let scenario = json!({"services": "s.csv", "rules": rules, "rounds": rounds});
    fs::write(folder.path().join("story"), scenario.to_string()).unwrap();
    let text = answer(meta0("scenario story").current_dir(&folder), 0);
    let first_line = text.lines().next().unwrap();
    assert!(first_line.starts_with("OK, BUT ") && first_line.contains("stop 128 bases"), "{text}");
}

#[test]
fn a_repair_passes_if_a_loss_stops_twice_as_many_bases() {
    let text = report("x1 x2 y1 y2", "rebalance --strict --down x1", 0);
    assert!(text.contains("new ones join, the loss of rack y would stop 256 bases\n"), "{text}");
}

#[test]
fn a_somewhat_larger_loss_is_a_note_of_the_short_report() {
    let text = report("x1 x2 x3 x4 y1 y2 y3 y4", "rebalance --strict --add x.x{5..7}.d", 0);
    assert!(text.starts_with("OK: "), "{text}");
    assert!(
        text.contains("\nnote: the loss of rack x would stop 232 bases (128 before)"),
        "{text}"
    );
}

#[test]
fn a_repair_is_refused_if_a_loss_destroys_more_bases_than_before_the_outage() {
    let text = report("x1 x2 x3 x4 y1", "rebalance --strict --down y1", 1);
    let warning = "\nwarning: until the failed services are back or new ones join, the loss of rack x \
                   would destroy 256 bases\n";
    assert!(text.contains(warning), "{text}");
}

/// A third rack joins while a host is down.
#[test]
fn each_figure_for_now_counts_the_services_that_are_down() {
    let hosts = "x1 x2 y1 y2";
    let stopped = |rack: &str| {
        let loss = report(hosts, &format!("lose {rack} --down x1 --format json"), 1);
        let loss: serde_json::Value = serde_json::from_str(&loss).unwrap();
        loss["meanwhile"]["breaches"]["without_quorum"].as_u64().unwrap()
    };
    let worst = stopped("x").max(stopped("y"));
    assert!(worst > 128, "{worst}");

    let growth =
        "rebalance --services s.csv --mapping m.json --digits 2 --down x1 --add z.z{1,2}.d";
    let folder = bootstrapped(hosts);
    let plan = answer(meta0(growth).current_dir(&folder), 0);
    assert!(
        plan.contains(&format!("safer: the loss of one rack can stop {worst} bases now")),
        "{plan}"
    );
    let check = report("x1 x2 y1 y2 y3", "check --down x1 --all", 1);
    assert!(check.contains(" bases now (") && check.contains(" before the outage)"), "{check}");
}

#[test]
fn a_repair_that_shifts_bases_between_two_racks_has_a_note() {
    let text = report("x1 x2 x3 x4 y1 y2", "rebalance --strict --down x1", 0);
    let loss = "rack y would stop 51 bases (128 without this plan, none before the outage)";
    assert!(text.contains(&format!("\nnote: the loss of {loss}\n")), "{text}");
}

#[test]
fn a_repair_that_drains_a_running_host_is_refused() {
    let loss = "y would stop 204 bases (224 without this plan, 32 before the outage)";
    assert_warns(THREE_RACKS, "--down z --drain x1", loss);
}

#[test]
fn a_repair_that_begins_to_drain_a_running_host_is_refused() {
    let loss = "y would stop 203 bases (224 without this plan, 32 before the outage)";
    assert_warns(THREE_RACKS, "--down z --drain x1 --max-moves 220", loss);
}

#[test]
fn a_repair_that_names_all_bases_of_a_running_host_is_refused() {
    let dump = fs::read(bootstrapped(THREE_RACKS).path().join("m.json")).unwrap();
    let mut rows: BTreeMap<String, Vec<String>> = serde_json::from_slice(&dump).unwrap();
    rows.retain(|_, row| row.iter().any(|name| name == "x1:1" || name.starts_with('z')));
    let bases = rows.keys().map(|prefix| format!("--base {prefix}")).join(" ");
    let text = report(THREE_RACKS, &format!("decommission z x1 --down z --strict {bases}"), 1);
    assert!(text.contains("\nwarning: the loss of rack y would stop "), "{text}");
}
