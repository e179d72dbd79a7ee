//! A report says where to buy, and its figures are true.

use std::fs;

use serde_json::Value;

use super::assumptions::Cluster;
use crate::program::{answer, complaint, folder_with, meta0, shorten};

const SIZES: &str = "address,site,host,size
a:1,big,a,3.84 TB
b:1,big,b,3.84 TB
c:1,mid,c,3.84 TB
d:1,small,d,960 GB
";

const BY_SIZE: &str = "--level cluster --min-dist 2 --at-most site=1 --weight-from size";

#[test]
fn the_site_that_fills_up_first_is_named_with_the_rule_and_in_the_picture() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    cluster.assert_says(
        "check",
        0,
        " site small fills up first, so 77% of the disk space can't be used",
    );
    cluster.assert_says(
        "check",
        0,
        "site big already has every base (the cap site=1), so it can take no more\n",
    );
    let picture = cluster.text("check --svg -", 0);
    assert!(picture.contains("Limited by site small"), "{picture}");
    assert_eq!(picture.matches(r#"<g class="first"><title>"#).count(), 1, "{picture}");
    assert!(picture.contains(r#"<g class="first"><title>d:1 "#), "{picture}");

    // A purchase elsewhere gains nothing.
    let elsewhere = cluster.text("rebalance --add mid.all.e.d --weight e=960GB", 0);
    assert!(elsewhere.contains(" site small fills up first"), "{elsewhere}");
    assert!(elsewhere.contains("960 GB of data, as before; 79% of the disk"), "{elsewhere}");
}

#[test]
fn the_figures_before_a_plan_depend_only_on_the_old_mapping() {
    let cluster = Cluster::new(SIZES, BY_SIZE).with_options("--at-most site=2,rack=2");
    for change in ["", "--down small", "--add small.all.e.d", "--weight small=8TB"] {
        let report = cluster.text(&format!("rebalance {change}"), 0);
        let forms = [" of data (before: 960 GB)", "960 GB of data, as before"];
        assert!(forms.iter().any(|form| report.contains(form)), "{report}");
    }
}

#[test]
fn the_first_lines_rank_purchases() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    for (purchase, room, unusable) in [
        ("--add big.all.e.d --weight e=2.88", "960 GB of data, as before", 81),
        ("--add small.all.e.d --weight e=2.88", "3.84 TB of data (before: 960 GB)", 25),
        ("--weight small=1.92", "1.92 TB of data (before: 960 GB)", 57),
    ] {
        let report = cluster.text(&format!("rebalance {purchase}"), 0);
        let line = format!("room for {room}; {unusable}% of the disk space can't be used");
        assert!(report.lines().take(3).any(|text| text == line), "{report}");
    }
    let json = cluster.text("rebalance --weight small=1.92 --format json", 0);
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!([&json["space_before"]["usable"], &json["space_after"]["usable"]], [2.88, 5.76]);
    assert!(
        !Cluster::new("address,host\na:1,a\nb:1,b\nc:1,c\n", "")
            .text("rebalance", 0)
            .contains("room for")
    );
}

#[test]
fn a_growth_and_a_comparison_have_the_room_of_a_rebalance() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    fs::write(cluster.folder.path().join("unweighted"), "{}").unwrap();
    let compare = "compare --from-rules unweighted --weight small=3.84";
    let grow = "grow small.all.e.d small.all.f.d --weight e=0.96 --weight f=1.92";
    for command in [compare, grow] {
        let report = cluster.text(command, 0);
        let room = "room for 3.84 TB of data (before: 960 GB); 25% of the disk space can't be used";
        assert!(report.lines().take(3).any(|line| line == room), "{report}");
    }
    let json = cluster.text(&format!("{grow} --format json"), 0);
    let json: Value = serde_json::from_str(&json).unwrap();
    let rooms = [0, 1, 2].map(|round| &json["rounds"][round]["space_after"]["room"]);
    assert_eq!(rooms, [0.96, 1.92, 3.84]);
}

#[test]
fn a_comparison_has_the_room_if_only_the_old_rules_have_sizes() {
    let (folder, _) = folder_with("s", "address,host,tb\na:1,a,6\nb:1,b,6\nc:1,c,2\nd:1,d,2\n");
    let run = |arguments: &str| answer(meta0(arguments).current_dir(&folder), 0);
    let rules = "--digits 1 --replicas 1 --level cluster";
    run(&format!("rules {rules} --weight-from tb -o sized"));
    run("bootstrap --services s --rules sized -o m");
    shorten(&folder, "m", 1);
    let report = run(&format!("compare --from-rules sized --services s --mapping m {rules}"));
    let room = "room for 8 TB of data (before: 16 TB); ";
    assert!(report.lines().take(3).any(|line| line.starts_with(room)), "{report}");
}

/// Five hosts with 6 TB each. With three replicas, the fullest has 10 of 16 bases.
const EQUAL: &str = "address,host,tb\na:1,a,6\nb:1,b,6\nc:1,c,6\nd:1,d,6\ne:1,e,6\n";

#[test]
fn more_replicas_leave_less_room() {
    for (column, unit) in [("tb", "TB"), ("size", "weight units")] {
        let rules = format!("--level cluster --weight-from {column}");
        let cluster = Cluster::new(&EQUAL.replace("tb", column), &rules);
        let room = format!("room for 6 {unit} of data (before: 9.6");
        let report = cluster.text("rebalance --replicas 5", 0);
        assert!(report.lines().take(3).any(|line| line.starts_with(&room)), "{report}");
        cluster.assert_says("outlive 2 hosts", 0, &room);

        let json = cluster.text("rebalance --replicas 5 --format json", 0);
        let json: Value = serde_json::from_str(&json).unwrap();
        assert_eq!([&json["space_before"]["room"], &json["space_after"]["room"]], [9.6, 6.0]);
    }
}

#[test]
fn a_figure_without_weights_names_its_assumption() {
    let cluster = Cluster::new(&SIZES.replace("size", "remark"), "");
    for command in ["check --all", "check --svg -"] {
        cluster.assert_says(command, 0, " be used if all disks are equal");
    }
}

#[test]
fn a_rules_file_keeps_the_unit_of_a_size() {
    let file = answer(&mut meta0("rules --weight-from size_tb --weight h=3840GB"), 0);
    assert_eq!(serde_json::from_str::<Value>(&file).unwrap()["weight"]["h"], "3840 GB");
}

#[test]
fn a_stored_weight_in_tb_for_a_list_in_gb_gets_a_warning() {
    let list = "address,host,size\na:1,a,960\nb:1,b,960\nc:1,c,960\nd:1,d,960\n";
    let (folder, _) = folder_with("s", list);
    let store = "rules --digits 2 --level cluster --weight-from size --weight a=4 -o r";
    meta0(store).current_dir(&folder).assert().code(0);
    let report = answer(meta0("bootstrap --services s --rules r").current_dir(&folder), 0);
    assert!(report.starts_with("OK, BUT the sizes seem to have different units"), "{report}");
}

#[test]
fn a_named_cap_above_that_of_its_level_gets_a_note() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    let loose = cluster.with_options("--at-most site=1,big=2");
    loose.assert_says("check", 0, "--at-most big=2 limits nothing");
    let tight = loose.with_options("--at-most site=2,big=1");
    assert!(!tight.text("rebalance", 0).contains("limits nothing"));
}

#[test]
fn a_weight_can_have_the_units_of_its_column() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    let with =
        |weight: &str, status| cluster.text(&format!("rebalance --weight a={weight}"), status);
    assert_eq!(with("1920GB", 0), with("1.92", 0));
    assert_eq!(with("1TiB", 0), with("1.099511627776", 0));
    let without_sizes = Cluster::new("address,host\na:1,a\nb:1,b\nc:1,c\n", "");
    without_sizes.assert_says("check --weight a:1=960GB", 0, "have no size for 2 services");
    without_sizes.assert_says("check --weight {a,b,c}=960GB", 0, "room for 960 GB of data");
    let with_weights = Cluster::new("address,host,weight\na:1,a,1\nb:1,b,2\nc:1,c,2\n", "");
    with_weights.assert_says("check --weight a:1=960GB", 2, "have none");
}

#[test]
fn a_bootstrap_takes_a_column_of_sizes_or_names_the_option_for_it() {
    let bootstrap = |list: &str, options: &str| {
        let command = format!("bootstrap --services - --digits 1 {options}");
        answer(meta0(&command).write_stdin(list), 0)
    };
    let plain = "address,host,COLUMN\na:1,a,2\nb:1,b,2\nc:1,c,4\nd:1,d,4\n";
    for column in ["Size TB", "size_tb", "SizeTB", "Capacity (TB)"] {
        let report = bootstrap(&plain.replace("COLUMN", column), "");
        assert!(report.contains("room for 4 TB of data\n"), "{report}");
        assert!(!report.contains("--weight-from"), "{report}");
    }

    // A unit alone may also be that of the used space.
    let list = plain.replace("COLUMN", "TB");
    let report = bootstrap(&list, "");
    let (_, hint) = report.split_once("hint: ").unwrap();
    let (options, _) = hint.split_once(" gives ").unwrap();
    assert!(bootstrap(&list, options).contains("room for 4 TB of data\n"));
    assert!(bootstrap(&list, &options.replace("tb", "Tb")).contains("room for 4 TB of data\n"));
}

#[test]
fn a_weight_for_some_services_does_not_hide_an_ignored_column_of_sizes() {
    let list = "address,host,tb,slots\na:1,a,8,2\nb:1,b,4,1\nc:1,c,4,1\nd:1,d,2,1\n";
    let is_offered = |list: &str, options: &str| {
        let cluster = Cluster::new(list, &format!("--level cluster {options}"));
        cluster.text("check --all", 0).contains("--weight-from tb ")
    };
    assert!(is_offered(list, "--weight a=2"));
    assert!(!is_offered(list, "--weight a=8 --weight b=4 --weight c=4 --weight d=2"));
    assert!(!is_offered(list, "--weight-from slots"));
    assert!(!is_offered(&list.replace("slots", "weight"), ""));
}

#[test]
fn a_check_offers_only_the_column_of_the_disks() {
    let list = "address,host,SSD GB,RAM GB,Memory,NIC1 Gb,Fabric Gb/s
a:1,a,480,32,32 GB,10,10
b:1,b,480,64,64 GB,25,25
c:1,c,960,64,64 GB,25,25
";
    let report = Cluster::new(list, "").text("check", 0);
    assert!(report.starts_with("OK: ") && report.contains("--weight-from ssd_gb "), "{report}");
    assert_eq!(report.matches("--weight-from").count(), 1, "{report}");
}

#[test]
fn the_name_of_a_column_tells_disk_sizes_from_other_amounts() {
    let is_offered = |column: &str| {
        let list = format!("address,host,{column}\na:1,a,10\nb:1,b,10\nc:1,c,25\n");
        Cluster::new(&list, "").text("check", 0).contains("--weight-from")
    };
    for disk in ["TB", "Disk TB", "SSD (GiB)", "Usable TB", "Total GB"] {
        assert!(is_offered(disk), "{disk}");
    }
    for memory in ["TotalRAM GB", "NVRAM (GiB)", "PhysicalMemory GB", "Hauptspeicher GB"] {
        assert!(!is_offered(memory), "{memory}");
    }
    for part in ["Used GB", "Avail (GiB)", "FreeSpace GB", "In use TB", "Belegt GB", "Libre (Go)"] {
        assert!(!is_offered(part), "{part}");
    }
    for network in
        ["Net Gb", "Net (Gb)", "Network Gb", "Interface Gb", "MgmtNetwork Gb", "NICs Gb", "IB Gb"]
    {
        assert!(!is_offered(network), "{network}");
    }
}

#[test]
fn an_error_names_the_size_that_differs_from_its_column() {
    let refusal = |sizes: [&str; 3]| {
        let [a, b, c] = sizes;
        let list = format!("address,host,size\na:1,a,{a}\nb:1,b,{b}\nc:1,c,{c}\n");
        let command = "bootstrap --services - --digits 1 --weight-from size";
        complaint(meta0(command).write_stdin(list), 2)
    };
    for (sizes, line, cell) in [
        (["3.5 TB", "3.5 TB", "4"], 4, "4"),
        (["3.5 TB", "3.5 TB", "0.000"], 4, "0.000"),
        (["3.5", "4 TB", "3.5"], 3, "4 TB"),
    ] {
        let error = refusal(sizes);
        assert!(error.contains(&format!("line {line} has {cell:?}")), "{error}");
    }
}

#[test]
fn a_blank_weight_is_a_warning() {
    let check = |list: &str, options: &str| {
        let command = format!("bootstrap --services - --digits 1 --replicas 1 {options}");
        answer(meta0(&command).write_stdin(list), 0)
    };
    let warning = "warning: 1 service has a blank weight, which counts as 1: b:1";
    for blank in ["", "n/a"] {
        let list = format!("address,location,weight\na:1,a.d,4000\nb:1,b.d,{blank}\n");
        assert!(check(&list, "").contains(warning));
        assert!(!check(&list, "--weight b:1=4000").contains("blank"));
    }
    let json = r#"[{"address": "a:1", "location": "a.d", "weight": 4}, {"address": "b:1", "location": "b.d"KEY}]"#;
    assert!(check(&json.replace("KEY", r#", "weight": null"#), "").contains(warning));
    assert!(!check(&json.replace("KEY", ""), "").contains("blank"));
}

#[test]
fn a_loss_during_an_outage_is_compared_with_both_states() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    let cause = "1 service is down: all of small. With the others, a base can have at most 2";
    cluster.assert_says("rebalance --down small", 1, cause);
    let looser = cluster.with_options("--at-most site=2");
    looser.assert_says(
        "rebalance --down small",
        0,
        "new ones join, the loss of one site would stop 16 bases\n",
    );
}

#[test]
fn a_replacement_says_if_the_rules_keep_replicas_off_the_new_service() {
    let cluster = Cluster::new(SIZES, BY_SIZE);
    for only in ["", "--only"] {
        let command = format!("replace a:1 mid.all.e.d --add mid.all.e.d {only}");
        cluster.assert_says(
            &command,
            0,
            "other services than the new ones get 8 of the 8 replicas",
        );
    }
}

#[test]
fn the_hint_for_an_id_that_hides_a_rack_can_be_followed() {
    let list = "id,address,rack,host\n1,a:1,1,a\n2,b:1,1,b\n3,c:1,2,c\n4,d:1,3,d\n";
    let (folder, path) = folder_with("s", list);
    let drain = |status| {
        let command = "bootstrap --services s --digits 1 --replicas 1 --drain 1";
        let output = meta0(command).current_dir(&folder).output().unwrap();
        assert_eq!(output.status.code(), Some(status));
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(drain(2).contains("rename the key or column of the IDs"));
    fs::write(path, list.replacen("id", "row", 1)).unwrap();
    drain(0);
}
