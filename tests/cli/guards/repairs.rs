//! Which repairs on two racks `--strict` lets pass, if the loss of a rack becomes larger.

use itertools::Itertools;

use crate::program::{folder_with, meta0};

const INPUT: &str = "--services s.csv --digits 2 --level cluster --min-dist 2";

/// Repairs a dead host with `--strict`. The first letter of a host is its rack.
#[track_caller]
fn assert_repair_says(hosts: &[&str], dead: &str, status: i32, finding: &str) {
    let rows = hosts.iter().map(|host| format!("{host}:1,{},{host}\n", &host[..1]));
    let list = format!("address,rack,host\n{}", rows.format(""));
    let (folder, _) = folder_with("s.csv", &list);
    meta0(&format!("bootstrap {INPUT} -o m.json")).current_dir(&folder).assert().success();

    let repair = format!("rebalance {INPUT} --mapping m.json --down {dead} --strict");
    let output = meta0(&repair).current_dir(&folder).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(status), "{text}");
    assert!(text.lines().any(|line| line == finding), "{text}");
}

#[test]
fn a_repair_passes_if_a_loss_stops_as_many_bases_as_now() {
    let note = "note: the loss of rack y would stop 256 bases (256 now, 128 before the outage)";
    assert_repair_says(&["x1", "x2", "y1", "y2"], "x1", 0, note);
}

#[test]
fn a_repair_is_refused_if_a_loss_destroys_more_bases_than_before_the_outage() {
    let warning =
        "warning: the loss of rack x would destroy 256 bases (256 now, 102 before the outage)";
    assert_repair_says(&["x1", "x2", "x3", "x4", "y1"], "y1", 1, warning);
}

#[test]
fn a_repair_is_refused_if_a_loss_stopped_no_base_before_the_outage() {
    let warning =
        "warning: the loss of rack y would stop 51 bases (128 now, none before the outage)";
    assert_repair_says(&["x1", "x2", "x3", "x4", "y1", "y2"], "x1", 1, warning);
}
