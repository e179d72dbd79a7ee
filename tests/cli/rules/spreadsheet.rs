//! The rules file remembers the whole spreadsheet, and says what a new one changes.

use std::fs;

use itertools::Itertools;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::depth;
use crate::program::{answer, complaint, meta0};

/// A row of the spreadsheet. Its host has the name `h` and its number.
#[derive(Debug, Clone, Copy)]
struct Disk {
    host: usize,
    rack: usize,
    size: &'static str,
}

impl Disk {
    fn address(self) -> String {
        format!("10.0.0.{}:6111", self.host)
    }

    fn location(self) -> String {
        format!("s{}.r{}.h{}.d", self.rack / 2, self.rack, self.host)
    }

    /// Its entry in the list of a namespace, which knows neither racks nor sizes.
    fn listed(self) -> Value {
        json!({"addr": self.address(), "score": 90, "tags": {"tag.loc": format!("h{}.d", self.host)}})
    }
}

/// A folder with the spreadsheet `s`, the list `live`, the mapping `m`, and the rules `r`.
struct Office {
    folder: TempDir,
    disks: Vec<Disk>,
}

const LIVE: &str = "--services live --mapping m --rules r";

impl Office {
    /// Two sites have two racks with two hosts each.
    fn new() -> Self {
        let disks = (0..8).map(|host| Disk { host, rack: host / 2, size: "4 TB" }).collect();
        let office = Self { folder: tempfile::tempdir().unwrap(), disks };
        office.store();
        office.answer("bootstrap --services s --digits 2 -o m", 0);
        office
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.folder.path().join(name), text).unwrap();
    }

    fn read(&self, name: &str) -> Value {
        serde_json::from_slice(&fs::read(self.folder.path().join(name)).unwrap()).unwrap()
    }

    fn write_live(&self, edit: impl FnOnce(&mut Vec<Value>)) {
        let mut list = self.disks.iter().map(|disk| disk.listed()).collect();
        edit(&mut list);
        self.write("live", &json!(list).to_string());
    }

    /// Writes both lists, and stores the spreadsheet. Returns the notes.
    fn store(&self) -> String {
        let row = |disk: &Disk| format!("{},{},{}\n", disk.address(), disk.location(), disk.size);
        self.write("s", &format!("address,location,size\n{}", self.disks.iter().map(row).join("")));
        self.write_live(|_| ());
        self.rules("--services s")
    }

    fn rules(&self, options: &str) -> String {
        self.complaint(&format!("rules --rules r {options} -o r"), 0)
    }

    #[track_caller]
    fn answer(&self, command: &str, status: i32) -> String {
        answer(meta0(command).current_dir(&self.folder), status)
    }

    #[track_caller]
    fn complaint(&self, command: &str, status: i32) -> String {
        complaint(meta0(command).current_dir(&self.folder), status)
    }

    /// The number of bases of a host in a mapping.
    fn load(&self, mapping: &str, host: usize) -> usize {
        self.read(mapping).to_string().matches(&self.disks[host].address()).count() / 256
    }
}

#[test]
fn the_list_of_a_namespace_with_the_rules_gives_the_plan_of_the_spreadsheet() {
    let sizes = ["960 GB", "4 TB", "7.68 TB"];
    for seed in 0..depth::pick(2, 30) {
        let rng = &mut StdRng::seed_from_u64(seed);
        let mut office = Office::new();
        for new_host in 8..14 {
            let (place, rack) = (rng.random_range(0..office.disks.len()), rng.random_range(0..5));
            let size = sizes.choose(rng).unwrap();
            match rng.random_range(0..4) {
                0 => office.disks.push(Disk { host: new_host, rack, size }),
                1 => office.disks[place].rack = rack,
                2 if office.disks.len() > 5 => _ = office.disks.remove(place),
                _ => {
                    // A weight for the old disk must not outlive it.
                    let disk = &mut office.disks[place];
                    let (host, is_swapped) = (disk.host, disk.size != *size);
                    disk.size = size;
                    if is_swapped {
                        office.rules(&format!("--weight h{host}=3"));
                    }
                }
            }
            office.store();
            let plan = |input: &str, file: &str| {
                office.answer(&format!("rebalance {input} --unknown evacuate -o {file}"), 0);
                office.read(file)
            };
            let of_sheet = plan("--services s --mapping m", "next");
            assert!(plan(LIVE, "next") == of_sheet, "seed {seed}: {:?}", office.disks);
            office.write("m", &of_sheet.to_string());
        }
    }
}

#[test]
fn storing_names_what_is_new_changed_or_gone() {
    let mut office = Office::new();
    assert_eq!(office.store(), "");
    office.rules("--weight r0=5 --drain s1.r3.h7");
    office.disks[0].size = "8 TB";
    office.disks[2].rack = 0;
    office.disks.truncate(6);
    office.disks.extend((10..60).map(|host| Disk { host, rack: 2, size: "4 TB" }));
    let notes = office.store();
    for part in [
        "50 services are new: 10.0.0.10:6111, ",
        "10.0.0.0:6111 (4 TB to 8 TB), 10.0.0.2:6111 (s0.r1.h2.d to s0.r0.h2.d)",
        "1 service is gone: 10.0.0.6:6111",
        "1 stored weight ends for the services with a new size: r0=5",
    ] {
        assert!(notes.contains(part), "{part}: {notes}");
    }
    assert!(notes.lines().count() < 10, "{notes}");
    let rules = office.read("r");
    assert_eq!(rules["weight"], json!({"10.0.0.1:6111": 5, "10.0.0.2:6111": 5}));
    assert_eq!(rules["location"]["10.0.0.7:6111"], "s1.r3.h7.d");
    assert!(office.rules("--services live").contains("warning: 56 services have changed"));
}

#[test]
fn a_new_service_without_a_rack_stops_plans_until_it_is_held() {
    let office = Office::new();
    office.write_live(|list| list.push(Disk { host: 9, rack: 0, size: "" }.listed()));
    let refusal = office.complaint(&format!("rebalance {LIVE}"), 2);
    assert!(refusal.contains("no location for 1 service (10.0.0.9:6111)"), "{refusal}");
    assert!(refusal.contains("--hold 10.0.0.9:6111"), "{refusal}");
    office.answer(&format!("decommission h0 {LIVE} --hold 10.0.0.9:6111 -o after"), 0);
    assert!(!office.read("after").to_string().contains("10.0.0.9"));
}

#[test]
fn sources_that_group_the_services_differently_get_a_warning() {
    let office = Office::new();
    let check = |location: &dyn Fn(Disk) -> String| {
        office.write_live(|list| {
            for (entry, &disk) in list.iter_mut().zip(&office.disks) {
                entry["tags"]["tag.loc"] = json!(location(disk));
            }
        });
        meta0(&format!("check {LIVE}")).current_dir(&office.folder).output().unwrap().stdout
    };
    let report = |location| String::from_utf8(check(location)).unwrap();
    let moved = report(&|disk| {
        Disk { rack: if disk.host == 1 { 1 } else { disk.rack }, ..disk }.location()
    });
    assert!(moved.contains("disagree about the rack of 10.0.0.1:6111"), "{moved}");

    let renamed = report(&|disk| format!("cab{}.meta-{}.sda", disk.rack, disk.host));
    let bare = report(&|disk| format!("stor{}", disk.host));
    assert!(renamed.starts_with("OK: ") && bare.starts_with("OK: "), "{renamed}{bare}");
}

#[test]
fn a_report_credits_each_source_of_weights_and_names_rules_without_effect() {
    let office = Office::new();
    office.rules("--weight h0=8 --weight r1=2 --weight h2=3 --weight h3=3");
    let report = office.answer(&format!("rebalance {LIVE} --all --weight h1=6"), 0);
    assert!(
        report.contains("from the stored sizes and the stored weights and --weight"),
        "{report}"
    );
    assert!(report.contains("no effect: the weight of r1"), "{report}");

    office.write_live(|list| list[7]["weight"] = json!(2));
    let report = office.answer(&format!("rebalance {LIVE} --strict"), 1);
    assert!(report.contains("warning: these rules have no effect: the size of"), "{report}");
}

#[test]
fn a_replacement_without_a_size_gets_a_warning() {
    let office = Office::new();
    let mut rules = office.read("r");
    rules["location"]["10.0.0.9:6111"] = json!("s0.r0.h9.d");
    office.write("r", &rules.to_string());
    office.write_live(|list| list.push(Disk { host: 9, rack: 0, size: "" }.listed()));
    let report = office.answer(&format!("replace h0 h9 {LIVE} --strict"), 1);
    assert!(report.contains("no size for 1 service (10.0.0.9:6111)"), "{report}");
}

#[test]
fn blank_weights_keep_the_sizes() {
    let office = Office::new();
    let sheet = |columns: &str, cells: &dyn Fn(usize) -> &'static str| {
        let row =
            |disk: &Disk| format!("{},{},{}\n", disk.address(), disk.location(), cells(disk.host));
        office.write(
            "s",
            &format!("address,location,{columns}\n{}", office.disks.iter().map(row).join("")),
        );
        let notes = office.rules("--services s");
        (notes, [0, 1].map(|host| office.read("r")["size"][office.disks[host].address()].clone()))
    };
    assert_eq!(
        sheet("size_tb,weight", &|host| if host == 0 { "4,2" } else { "4," }).1,
        ["2 TB", "4 TB"]
    );
    assert_eq!(sheet("weight", &|host| if host == 0 { "3" } else { "" }).1, ["3 TB", "4 TB"]);
    let (notes, _) = sheet("size_tb,weight", &|host| if host == 0 { "4,18" } else { "4,28" });
    assert!(notes.contains("warning: the weights of s are stored in place of sizes"), "{notes}");
}

#[test]
fn a_hold_or_a_maximum_load_without_a_service_is_a_warning_unless_it_is_drained() {
    for rule in ["--hold old-box", "--max-load old-box=99"] {
        let office = Office::new();
        office.rules(rule);
        let report = office.answer(&format!("rebalance {LIVE} --strict"), 1);
        assert!(report.contains("warning: r names old-box"), "{report}");
        office.rules("--drain old-box");
        assert!(office.answer(&format!("rebalance {LIVE}"), 0).contains("note: r names old-box"));
    }
}

#[test]
fn a_second_rules_file_is_an_error() {
    let office = Office::new();
    for command in [format!("check {LIVE}"), "plan run plan.json --rules r".to_owned()] {
        office.answer(&format!("rebalance {LIVE} --plan plan.json"), 0);
        let refusal = office.complaint(&format!("{command} --rules other"), 2);
        assert!(refusal.contains("--rules is given twice, with r and other"), "{refusal}");
    }
    office.answer(&format!("check {LIVE} --rules r"), 0);
}

#[test]
fn a_nearly_full_disk_gets_bases_only_up_to_a_maximum_that_names_it() {
    let office = Office::new();
    let with_space = |percent: f64| {
        office.write_live(|list| list[1]["tags"]["stat.space"] = json!(percent));
    };
    let load = |options: &str| {
        let report = office.answer(&format!("rebalance {LIVE} --down h0 -o after {options}"), 0);
        (office.load("after", 1), report)
    };
    with_space(4.9);
    assert!(office.answer(&format!("check {LIVE}"), 0).contains("10.0.0.1:6111 has 4% free"));
    let (spared, report) = load("--plan plan.json");
    assert!(spared == office.load("m", 1) && report.contains("relieves the disk"), "{report}");
    assert_eq!(load("--max-load 200").0, spared);
    assert!(load("--max-load h1=200").0 > spared);

    let partly = office.answer(&format!("rebalance {LIVE} --replicas 8 -o after"), 0);
    assert!(partly.starts_with("PARTLY") && partly.contains("has 4% free"), "{partly}");
    assert_eq!(office.load("after", 1), spared);

    with_space(5.0);
    assert!(load("").0 > spared);
    let verified = office.answer(&format!("plan verify plan.json {LIVE} --down h0"), 0);
    assert!(verified.contains("proven: no plan has fewer moves"), "{verified}");
}

/// A folder with the list `s`, which has six hosts and further columns.
fn with_columns(names: &str, cells: [&str; 2]) -> Office {
    let office = Office { folder: tempfile::tempdir().unwrap(), disks: Office::new().disks };
    let row = |host: usize| format!("10.0.0.{host}:6111;h{host};{}\n", cells[host % 2]);
    office.write("s", &format!("address;host;{names}\n{}", (0..6).map(row).join("")));
    office
}

const FIRST: &str = "bootstrap --services s --digits 2 -o m";

#[test]
fn a_cell_with_bytes_is_never_ignored_in_silence() {
    for cell in ["4TB SSD", "2 x 4 TB", "4 TByte", "4 ТБ", "1920383410176 B"] {
        let refusal = with_columns("size", [cell; 2]).complaint(FIRST, 2);
        assert!(
            refusal.contains(&format!("line 2 has {cell:?} in the column \"size\"")),
            "{refusal}"
        );
    }
    for cells in [
        ["5000c500b1234567", "5000c500b7654321"],
        ["2 to 3", "6 mo"],
        ["2B", "3B"],
        ["S3gb41", "S4gb42"],
    ] {
        let report = with_columns("Remark", cells).answer(FIRST, 0);
        assert!(!report.contains("the loads ignore them"), "{report}");
    }
    for (name, is_noted) in [("Drives", true), ("RAM", false), ("Free space", false)] {
        let report = with_columns(name, ["480GB SSD", "4 TB"]).answer(FIRST, 0);
        assert_eq!(report.contains("the loads ignore them"), is_noted, "{report}");
    }
}

#[test]
fn sizes_with_two_readings_are_accepted_only_if_both_give_the_same_loads() {
    for (name, cells, reading) in [
        ("size", ["1.819 TiB", "3.638 TiB"], "1.819 TiB"),
        ("Size (TiB)", ["1,819", "3,638"], "1.819"),
        ("Size (GB)", ["4,000", "8,000"], "4000"),
    ] {
        let office = with_columns(name, cells);
        let report = office.answer(FIRST, 0);
        assert!(report.contains(&format!("{:?} is read as {reading}", cells[0])), "{report}");
        assert!(office.load("m", 1).abs_diff(2 * office.load("m", 0)) <= 2);
    }
    for cells in [["960", "1.920"], ["1,920", "3.840"]] {
        assert!(with_columns("size", cells).complaint(FIRST, 2).contains("can mean"));
    }
}

#[test]
fn an_error_about_a_cell_names_its_column() {
    for (name, cells) in [
        ("Port name", ["eth0"; 2]),
        ("Disk ID", ["naa.5000"; 2]),
        ("Disk label", ["a", ""]),
        ("Score", ["A+"; 2]),
        ("Weight", ["18 kg"; 2]),
        ("Rack", ["#REF!"; 2]),
    ] {
        let refusal = with_columns(name, cells).complaint(FIRST, 2);
        assert!(
            refusal.contains(&format!("column {name:?}")) && refusal.contains("rename it"),
            "{refusal}"
        );
    }
}

#[test]
fn broken_json_gets_the_error_of_json() {
    let office = with_columns("", [""; 2]);
    office.write("s", r#"[{"address": "a:1", "location": "h1.d"},]"#);
    assert!(office.complaint(FIRST, 2).contains("not JSON at byte"));
}

#[test]
fn a_last_row_with_the_sum_of_the_sizes_gets_a_warning() {
    let office = with_columns("", [""; 2]);
    for (last, is_total) in [("Gesamt;3;12", true), ("d;3;11", false), ("10.0.0.4;3;12", false)] {
        office.write("s", &format!("host;port;size_tb\na;1;4\nb;1;4\nc;1;4\n{last}\n"));
        let report = office.answer(FIRST, 0);
        assert_eq!(report.contains("warning: line 5 counts as the service"), is_total, "{report}");
    }
}

#[test]
fn the_size_of_a_volume_counts_once() {
    let office = with_columns("", [""; 2]);
    let singles = (1..6).map(|host| format!("10.0.0.{host}:6111,h{host}.d,4 TB\n")).join("");
    let raid = (1..=4).map(|port| format!("10.0.0.0:6111{port},h0.raid,4 TB\n")).join("");
    office.write("s", &format!("address,location,size\n{singles}{raid}"));
    let report = office.answer(FIRST, 0);
    assert!(office.load("m", 0) == 128 && report.contains("room for 8 TB"), "{report}");
    office.rules("--services s");
    assert_eq!(office.read("r")["size"]["10.0.0.0:61111"], "4 TB");
}
