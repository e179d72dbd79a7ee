//! Sizes reach the list of a namespace through the rules file, and no size blinds a check.

use std::fs;

use itertools::Itertools;
use meta0::PrefixMapping;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::notation::{base, digits, short_json};
use crate::program::{answer, circle, complaint, folder_with, meta0};

/// A list with a column, and a host for each of its cells.
fn sheet(column: &str, cells: &[&str]) -> String {
    let rows = cells.iter().zip('a'..).map(|(cell, host)| format!("{host}:1,{host},{cell}"));
    format!("address,host,{column}\n{}\n", rows.format("\n"))
}

/// A folder with the list `s`, and the mapping `m` of its services.
struct Folder(TempDir);

impl Folder {
    fn new(list: &str) -> Self {
        let folder = Self(folder_with("s", list).0);
        folder.answer("bootstrap --services s --digits 1 -o m", 0);
        folder
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    #[track_caller]
    fn answer(&self, command: &str, status: i32) -> String {
        answer(meta0(command).current_dir(&self.0), status)
    }

    #[track_caller]
    fn refusal(&self, command: &str) -> String {
        complaint(meta0(command).current_dir(&self.0), 2)
    }

    #[track_caller]
    fn store(&self, options: &str) {
        let notes = complaint(meta0(&format!("rules {options}")).current_dir(&self.0), 0);
        assert!(!notes.contains("warning"), "{notes}");
    }

    fn stored_sizes(&self) -> Value {
        let rules = fs::read(self.0.path().join("r")).unwrap();
        serde_json::from_slice::<Value>(&rules).unwrap()["size"].take()
    }
}

const FILES: &str = "--services s --mapping m";

#[test]
fn the_hint_of_a_written_mapping_stores_its_sizes() {
    let folder = Folder::new(&sheet("size_tb", &["4", "4", "8", "8"]));
    let bootstrap = "bootstrap --services s --digits 1 -o m";
    let report = folder.answer(bootstrap, 0);
    let (_, hint) = report.split_once("`meta0 rules ").unwrap();
    let (options, _) = hint.split_once('`').unwrap();
    folder.store(options);
    assert!(!folder.answer(&format!("{bootstrap} --rules rules.json"), 0).contains("meta0 rules"));

    folder.write("s", &sheet("note", &[""; 4]));
    folder.answer(&format!("check {FILES}"), 1);
    assert!(folder.answer(&format!("check {FILES} --rules rules.json"), 0).starts_with("OK: "));
}

#[test]
fn stored_sizes_are_brought_up_to_date() {
    let folder = Folder::new(&sheet("size", &["960 GB", "4 TB", "4 TB"]));
    folder.store("--services s -o r");
    assert_eq!(folder.stored_sizes(), json!({"a:1": "0.96 TB", "b:1": "4 TB", "c:1": "4 TB"}));
    folder.write("s", &sheet("size_tb", &["8", "4", "4", "2"]));
    folder.store("--rules r --services s -o r");
    assert_eq!(
        folder.stored_sizes(),
        json!({"a:1": "8 TB", "b:1": "4 TB", "c:1": "4 TB", "d:1": "2 TB"})
    );
}

#[test]
fn a_new_service_with_stored_sizes_is_a_warning() {
    let folder = Folder::new(&sheet("size_tb", &["16"; 3]));
    folder.store("--services s --digits 1 -o r");
    folder.write("s", &sheet("note", &[""; 4]));
    let report = folder.answer(&format!("rebalance {FILES} --rules r --strict"), 1);
    assert!(report.contains("no size for 1 service") && report.contains("12 moves"), "{report}");
    folder.answer(&format!("rebalance {FILES} --rules r --strict --weight d=16TB"), 0);
}

#[test]
fn a_missing_size_stops_plans_unless_its_service_gets_no_replica() {
    for cell in ["", "n/a", "0", "broken", "1.920"] {
        let folder = Folder::new(&sheet("size_tb", &["4"; 4]));
        folder.write("s", &sheet("size_tb", &["4", "4", "4", cell]));
        assert!(folder.answer(&format!("check {FILES}"), 0).starts_with("OK, BUT "), "{cell}");
        let error = folder.refusal(&format!("rebalance {FILES}"));
        assert!(error.contains("line 5") && error.contains("--weight"), "{cell}: {error}");
        for option in ["--down d", "--drain d", "--hold d", "--weight d=4"] {
            folder.answer(&format!("rebalance {FILES} {option}"), 0);
        }
    }
}

#[test]
fn a_column_without_any_size_is_ignored_and_named() {
    let folder = Folder::new(&sheet("note", &[""; 4]));
    for (column, cells) in [
        ("Size", ["1U", "2U", "2U", "4U"]),
        ("Size", ["m5.large", "m5.large", "m5.xlarge", "m5.xlarge"]),
        ("Capacity", ["45%", "12%", "80%", "3%"]),
        ("Capacity %", ["45", "12", "80", "3"]),
        ("Used capacity", ["1", "2", "3", "4"]),
        ("Free size (TB)", ["1", "2", "3", "4"]),
    ] {
        folder.write("s", &sheet(column, &cells));
        let report = folder.answer(&format!("check {FILES} --all"), 0);
        assert!(report.contains(column), "{report}");
    }
    for column in ["TotalCapacity", "Disk size"] {
        folder.write("s", &sheet(column, &["1", "2", "3", "4"]));
        folder.answer(&format!("check {FILES}"), 1);
    }
}

#[test]
fn bare_sizes_that_differ_by_a_factor_of_100_are_a_warning() {
    for (large, start) in [("396", "OK: "), ("400", "OK, BUT ")] {
        let (folder, _) = folder_with("s", &sheet("size", &["4", large, large]));
        let report = answer(meta0("bootstrap --services s --digits 1").current_dir(&folder), 0);
        assert!(report.starts_with(start), "{report}");
    }
}

const HOSTS: &str = "a b c d e f g";

/// A folder with seven equal services, and a mapping of them.
fn with_mapping(json: &str) -> Folder {
    let folder = Folder::new(&sheet("note", &[""; 7]));
    folder.write("m", json);
    folder
}

/// Five replicas for the first bases, and another number for the rest.
fn mixed(first: usize, others: usize) -> String {
    let (five, other) = (circle(1, HOSTS, 5), circle(1, HOSTS, others));
    let rows = five.iter().take(first).chain(other.iter().skip(first));
    short_json(&PrefixMapping::from_rows(digits(1), rows).unwrap())
}

#[test]
fn a_check_takes_the_replicas_of_most_bases_and_reports_the_others() {
    let report = with_mapping(&mixed(15, 4)).answer(&format!("check {FILES}"), 1);
    assert!(report.contains("5 replicas (as in") && report.contains("NOT OK: 1 base "), "{report}");
}

#[test]
fn no_plan_cuts_bases_to_a_default_that_most_of_them_exceed() {
    let folder = with_mapping(&mixed(8, 4));
    assert!(folder.refusal(&format!("rebalance {FILES}")).contains("--replicas 5"));
    folder.answer(&format!("rebalance {FILES} --replicas 3"), 0);
}

#[test]
fn a_stray_prefix_fails_a_check_and_stops_plans() {
    let mut mapping = PrefixMapping::from_json(circle(1, HOSTS, 3).to_json(), digits(4)).unwrap();
    mapping.assign_services(base(digits(4), "0ABC"), ["e:1", "f:1", "g:1"]).unwrap();
    let folder = with_mapping(&mapping.to_json());
    let report = folder.answer(&format!("check {FILES}"), 1);
    assert!(report.contains("16 bases (1 digit") && report.contains("0ABC"), "{report}");
    assert!(folder.refusal(&format!("rebalance {FILES}")).contains("0ABC"));
}
