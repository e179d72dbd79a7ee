//! The locations of planned services: `--add`, the steps of `grow`, and the rounds of a scenario.

use std::path::Path;

use serde_json::Value;

use crate::program::{complaint, meta0};

fn report(folder: impl AsRef<Path>, command: &str) -> Value {
    let output = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn a_bootstrap_of_planned_services_needs_no_list() {
    let add = "--add dc.r1.h{1..3}.d1 --digits 1";
    assert_eq!(report(".", &format!("bootstrap {add} --min-dist 2"))["verdict"], "ok");
    complaint(&mut meta0(&format!("check {add} --mapping @mapping-12-slices.digits2.json")), 2);
}
