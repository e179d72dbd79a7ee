//! What a user gets who states no rule: the safest mapping, with loads that follow the sizes.

use std::fs;

use itertools::Itertools;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::notation::short_json;
use crate::program::{answer, circle, complaint, folder_with, meta0, services, shorten};

/// A folder with a list of services, and with its first mapping of 256 bases.
struct Cluster(TempDir);

impl Cluster {
    fn new(list: &str, options: &str) -> Self {
        let (folder, _) = folder_with("s", list);
        let bootstrap = format!("bootstrap --services s --digits 2 -o m.json {options}");
        answer(meta0(&bootstrap).current_dir(&folder), 0);
        shorten(&folder, "m.json", 2);
        Self(folder)
    }

    fn command(&self, arguments: &str) -> assert_cmd::Command {
        let mapping =
            if arguments.starts_with("bootstrap") { "--digits 2" } else { "--mapping m.json" };
        let mut command = meta0(&format!("{arguments} --services s {mapping}"));
        command.current_dir(&self.0);
        command
    }

    #[track_caller]
    fn text(&self, arguments: &str, status: i32) -> String {
        answer(&mut self.command(arguments), status)
    }

    #[track_caller]
    fn json(&self, arguments: &str, status: i32) -> Value {
        serde_json::from_str(&self.text(&format!("{arguments} --format json"), status)).unwrap()
    }

    /// The loads of a check, by address.
    fn loads(&self) -> Vec<u64> {
        let report = self.json("check", 0);
        services(&report["before"])
            .values()
            .map(|service| service["load"].as_u64().unwrap())
            .collect()
    }
}

/// A list with these numbers of hosts in the racks `r0`, `r1` and so on. Each host has a disk of 16 TB.
fn racks(sizes: &[usize]) -> String {
    let hosts = sizes.iter().enumerate().flat_map(|(rack, &size)| (0..size).map(move |_| rack));
    let rows =
        hosts.enumerate().map(|(host, rack)| format!("10.0.0.{host}:1,r{rack}.h{host}.d,16"));
    format!("address,location,size_tb\n{}\n", rows.format("\n"))
}

fn finding<'a>(report: &'a Value, about: &str) -> Option<&'a Value> {
    report["notes"].as_array()?.iter().find(|note| note["about"] == about)
}

/// The options at the start of the hint of a finding.
fn hinted_options(finding: &Value) -> String {
    finding["hint"].as_str().unwrap().split(' ').take(2).join(" ")
}

#[test]
fn the_only_column_of_sizes_gives_the_weights() {
    let csv = |columns: &str, cells: [&str; 2]| {
        let rows = (0..6).map(|host| format!("h{host}:1,h{host},{}", cells[host / 4]));
        format!("address,host,{columns}\n{}\n", rows.format("\n"))
    };
    let json = |key: &str| {
        let service = |host: usize| json!({"address": format!("h{host}:1"), "location": format!("h{host}.d"), key: host / 4 + 1});
        (0..6).map(service).collect::<Value>().to_string()
    };

    let weighted = [
        csv("size", ["1", "2"]),
        csv("Size", ["500 GB", "1 TB"]),
        csv("SIZE_GB", ["480", "960"]),
        csv("Capacity (TiB)", ["0.5", "1"]),
        csv("size_tb,used_tb", ["1,0.9", "2,0.1"]),
        csv("weight,size", ["1,8", "2,1"]),
        json("capacity"),
        json("size_tb"),
    ];
    for list in weighted {
        assert_eq!(Cluster::new(&list, "").loads(), [96, 96, 96, 96, 192, 192], "{list}");
    }
    for list in
        [csv("size,capacity", ["1,1", "2,2"]), csv("size_used", ["1", "2"]), json("page_size")]
    {
        assert_eq!(Cluster::new(&list, "").loads(), [128; 6], "{list}");
    }
}

#[test]
fn a_size_that_is_no_number_is_refused_with_its_line() {
    let list = racks(&[2, 2, 2]).replace("h3.d,16", "h3.d,large");
    let error = complaint(meta0("bootstrap --services - --digits 1").write_stdin(list), 2);
    assert!(error.contains("size_tb") && error.contains("large"), "{error}");
}

#[test]
fn digits_and_replicas_come_from_the_mapping() {
    let cluster = Cluster::new(&racks(&[2; 5]), "--replicas 5");
    for command in ["check", "rebalance", "lose h1", "decommission h1", "explain 00", "grow r5.h.d"]
    {
        let stated = cluster.json(&format!("{command} --digits 2 --replicas 5"), 0);
        assert_eq!(cluster.json(command, 0), stated, "{command}");
    }
    let report = cluster.text("check", 0);
    assert!(report.contains("256 bases (2 digits, as in the mapping)"), "{report}");
    assert!(report.contains("5 replicas (as in the mapping)"), "{report}");
}

#[test]
fn no_question_has_figures_for_replicas_that_the_mapping_contradicts() {
    let cluster = Cluster::new(&racks(&[2; 5]), "--replicas 2");
    assert!(cluster.text("check", 0).contains("2 replicas (as in the mapping)"));
    for command in ["lose h1", "grow r5.h.d", "outlive 1 rack", "rebalance"] {
        let error = complaint(&mut cluster.command(command), 2);
        assert!(error.contains("use --replicas 2 to keep this"), "{command}: {error}");
    }
}

#[test]
fn each_monitor_fails_for_bases_on_neighbours_and_the_repair_is_a_gain() {
    let cluster = Cluster::new(&racks(&[3, 3, 3]), "");
    let hosts = (0..9).map(|host| format!("10.0.0.{host}")).join(" ");
    fs::write(cluster.0.path().join("m.json"), short_json(&circle(2, &hosts, 3))).unwrap();

    assert!(cluster.text("check", 1).starts_with("NOT OK: "));
    assert!(cluster.text("check --format nagios", 1).contains("WARNING"));
    assert!(!cluster.text("check --cron", 1).is_empty());
    let gauges = cluster.command("check --format prometheus").output().unwrap().stdout;
    assert!(String::from_utf8(gauges).unwrap().contains("\nmeta0_ok 0\n"));

    let repair = cluster.text("rebalance --strict", 0);
    assert!(repair.starts_with("OK: "), "{repair}");
    assert!(repair.contains("\nsafer: the loss of one rack can destroy "), "{repair}");
}

#[test]
fn each_monitor_warns_while_maximum_loads_loosen_a_cap_that_is_not_stated() {
    let limit = "--max-load r2=127";
    let cluster = Cluster::new(&racks(&[4, 3, 2]), limit);
    cluster.text(&format!("check {limit}"), 0);
    let is_ok = |options: &str| {
        let gauges = cluster.command(&format!("check --format prometheus {options}")).output();
        String::from_utf8(gauges.unwrap().stdout).unwrap().contains("\nmeta0_ok 1\n")
    };
    let warning = cluster.text(&format!("check --format nagios {limit}"), 1);
    assert!(
        warning.starts_with("META0 WARNING - 2 bases ") && warning.contains("--at-most rack=2"),
        "{warning}"
    );
    assert!(cluster.text(&format!("check --cron --fail-on rules {limit}"), 0).contains("2 bases "));
    assert!(!is_ok(limit));

    let stated = format!("{limit} --at-most rack=2 --fail-on rules");
    cluster.text(&format!("check --format nagios {stated}"), 0);
    assert_eq!(cluster.text(&format!("check --cron {stated}"), 0), "");
    assert!(is_ok(&stated));
}

#[test]
fn a_tiny_third_rack_does_not_take_the_room_unnoticed() {
    let tiny_rack = Cluster::new(&racks(&[10, 10, 1]), "");
    let two_racks = Cluster::new(&racks(&[10, 10]), "");
    for (cluster, command) in [(&tiny_rack, "bootstrap"), (&two_racks, "rebalance --add r2.h20.d")]
    {
        let report = cluster.json(command, 0);
        assert_eq!(
            (&report["finding"], &report["space_after"]["room"]),
            (&json!("ok_but"), &json!(16.0))
        );
        let warning = finding(&report, "room").unwrap();
        assert_eq!(hinted_options(warning), "--at-most rack=2");
        let (_, price) = warning["hint"].as_str().unwrap().split_once('\n').unwrap();
        let [price, accept] = price.lines().collect::<Vec<_>>()[..] else { panic!("{price}") };
        assert!(
            price.contains(" would stop ") && accept.starts_with("--at-most rack=1 "),
            "{warning}"
        );
        assert_eq!(cluster.json(&format!("{command} --at-most rack=1"), 0)["finding"], "ok");

        let looser = cluster.json(&format!("{command} --at-most rack=2"), 0);
        assert!(looser["space_after"]["room"].as_f64() > Some(106.0), "{looser}");
        assert_eq!(finding(&looser, "room"), None);
    }

    // A plan that keeps the room doesn't stall a controller.
    tiny_rack.text("rebalance --strict --drain h0", 0);
    // Half of the room is left.
    assert_eq!(finding(&Cluster::new(&racks(&[5, 5, 2]), "").json("bootstrap", 0), "room"), None);
}

#[test]
fn a_stated_cap_that_costs_safety_has_the_moves_of_its_default() {
    let cluster = Cluster::new(&racks(&[5, 2, 2]), "--at-most rack=2");
    let report = cluster.json("check --at-most rack=2", 0);
    let hint = finding(&report, "loose_cap").unwrap()["hint"].as_str().unwrap();
    let moves = &cluster.json("rebalance", 0)["moves"];
    assert!(hint.starts_with("`meta0 rebalance --at-most rack=auto` "), "{hint}");
    assert!(hint.contains(&format!(", with {moves} moves")), "{hint}");

    // With equal racks, the same cap costs nothing.
    let equal = Cluster::new(&racks(&[3, 3, 3]), "--at-most rack=2");
    assert_eq!(finding(&equal.json("check --at-most rack=2", 0), "loose_cap"), None);
}

#[test]
fn a_second_decommission_names_the_host_of_the_first() {
    let cluster = Cluster::new(&racks(&[6]), "");
    cluster.text("decommission h0 -o emptied.json", 0);
    fs::rename(cluster.0.path().join("emptied.json"), cluster.0.path().join("m.json")).unwrap();

    let text = cluster.text("decommission h1", 0);
    assert!(text.contains(" to the empty host r0.h0\n"), "{text}");
    let drain = hinted_options(finding(&cluster.json("decommission h1", 0), "empty_host").unwrap());
    let drained = cluster.json(&format!("decommission h1 {drain}"), 0);
    assert_eq!(services(&drained["after"])["10.0.0.0:1"]["load"], 0);
}

#[test]
fn one_address_in_two_hosts_is_a_warning_unless_it_is_a_loopback_address() {
    for (network, status) in [("10.0.0", 1), ("127.0.0", 0)] {
        let list = racks(&[4]).replace("10.0.0.1:1", "10.0.0.0:2").replace("10.0.0", network);
        let report = Cluster::new(&list, "").json("rebalance --strict", status);
        let severity = finding(&report, "location").map(|finding| &finding["severity"]);
        assert_eq!(severity, (status == 1).then_some(&json!("warning")), "{network}");
    }
}

#[test]
fn a_plan_file_has_all_caps_in_force() {
    let cluster = Cluster::new(&racks(&[2, 2, 2]), "");
    cluster.text("rebalance --drain r2 --at-most host=7 --plan p.json", 0);
    let plan: Value =
        serde_json::from_slice(&fs::read(cluster.0.path().join("p.json")).unwrap()).unwrap();
    assert_eq!(plan["at_most"], json!({"site": 3, "rack": 2, "host": 7}));
    cluster.text("plan verify p.json", 0);
}

#[test]
fn a_report_names_the_limit_that_costs_safety_and_its_hint_lifts_it() {
    let cluster = Cluster::new(&racks(&[4, 3, 2]), "");
    for (limits, cause, stopped) in
        [("--max-load 127", "the maximum loads", 2), ("--drain h8 --hold h7", "the holds", 110)]
    {
        let report = cluster.json(&format!("rebalance {limits}"), 0);
        assert_eq!(report["losses"]["levels"][0]["bases"], stopped, "{report}");
        let warning = finding(&report, "quorum_loss").unwrap()["text"].as_str().unwrap();
        assert!(warning.contains(cause) && warning.ends_with(" rack=1"), "{warning}");
    }
    let report = cluster.json("rebalance --max-load 127", 0);
    assert_eq!(hinted_options(finding(&report, "quorum_loss").unwrap()), "--max-load 128");
}

#[test]
fn check_advises_no_repair_that_a_hold_prevents() {
    let cluster = Cluster::new(&racks(&[2, 2, 1]), "--at-most rack=2");
    fs::write(cluster.0.path().join("r.json"), r#"{"held": ["h4"]}"#).unwrap();
    let report = cluster.json("check --rules r.json", 1);
    let [advice] = report["advice"].as_array().unwrap().as_slice() else { panic!("{report}") };
    assert_eq!((&advice["concern"], &advice["moves"]), (&json!("hold"), &json!(102)));
    // The hold is in the file, so no option can be left out.
    let text = cluster.text("rebalance --rules r.json", 0);
    assert!(text.contains("hint: `meta0 rules --rules r.json --remove h4 -o r.json` "), "{text}");
}

#[test]
fn a_bootstrap_waits_for_the_racks_that_are_still_locked() {
    let rows =
        (0..6).map(|host| format!("10.0.0.{host}:1,r{}.h{host}.d,{}", host / 2, 4 - host.min(4)));
    let (folder, _) = folder_with("s", &format!("address,location,score\n{}\n", rows.format("\n")));
    let bootstrap = |options| {
        let mut command = meta0(&format!("bootstrap --services s --digits 1 -o m.json {options}"));
        command.current_dir(&folder);
        command
    };
    let error = complaint(&mut bootstrap(""), 1);
    assert!(error.contains("`openio cluster unlock meta1 10.0.0.4:1 10.0.0.5:1`"), "{error}");
    assert!(
        error.contains("hint: --drain r2 ") && !folder.path().join("m.json").exists(),
        "{error}"
    );
    answer(&mut bootstrap("--drain r2"), 0);
}

#[test]
fn strict_names_the_repair_and_the_cap_that_accepts_its_price() {
    let cluster = Cluster::new(&racks(&[4, 4, 2]), "");
    let report = cluster.json("rebalance --down h8 --strict", 1);
    assert_eq!(hinted_options(finding(&report, "room").unwrap()), "--at-most rack=1");
    cluster.text("rebalance --down h8 --strict --at-most rack=1", 0);
    let hint = finding(&report, "strict").unwrap()["hint"].as_str().unwrap();
    assert!(hint.starts_with("`meta0 decommission 10.0.0.8:1` "), "{hint}");
    cluster.text("decommission 10.0.0.8:1 --down h8 --strict", 0);
    // A host that is up can wait for a person.
    cluster.text("decommission 10.0.0.8:1 --strict", 1);
}

#[test]
fn monitors_name_the_domain_that_has_tightened_a_cap() {
    let without_sizes = |sizes| racks(sizes).replace(",size_tb", "").replace(",16\n", "\n");
    let cluster = Cluster::new(&without_sizes(&[4, 4]), "");
    fs::write(cluster.0.path().join("s"), without_sizes(&[4, 4, 1])).unwrap();
    for command in ["check", "check --cron", "check --format nagios"] {
        let text = cluster.text(command, 1);
        assert!(text.lines().next().unwrap().contains("with rack r2, "), "{text}");
    }
    let text = cluster.text("check", 1);
    assert!(
        text.contains(" with 256 moves") && text.contains("but this leaves room for "),
        "{text}"
    );
    assert!(text.contains("hint: --drain r2 "), "{text}");
    cluster.text("check --drain r2", 0);

    // Racks that have their shares are no cause of a poor mapping.
    let poor = Cluster::new(&racks(&[5, 2, 2]), "--at-most rack=2");
    assert!(!poor.text("check", 1).contains("with rack"));
}

#[test]
fn a_limited_plan_has_the_place_and_the_trade_off_of_the_complete_one() {
    let cluster = Cluster::new(&racks(&[4, 4]), "");
    let report = cluster.json("rebalance --add r2.h9.d --max-moves 10", 0);
    let warning = finding(&report, "room").unwrap();
    assert!(warning["text"].as_str().unwrap().ends_with(" rack r2"), "{warning}");
    assert!(
        warning["hint"].as_str().unwrap().contains("after all plans, the loss of "),
        "{warning}"
    );
}

#[test]
fn a_loss_whose_repair_has_a_warning_is_no_plain_ok() {
    let cluster = Cluster::new(&racks(&[4, 4, 4]), "");
    assert_eq!(cluster.json("lose h9 h10 h11", 0)["finding"], "ok_but");
    assert_eq!(cluster.json("lose h9", 0)["finding"], "ok");
}

#[test]
fn a_guessed_typo_is_a_note_once_the_site_holds_bases() {
    let sites = ["gra", "gra", "gra", "rbx", "rbx", "rbx", "sbg", "sbg", "sbg", "fra"];
    let list = |hosts: usize| {
        let rows = sites[..hosts]
            .iter()
            .enumerate()
            .map(|(host, site)| format!("10.0.0.{host}:1,{site}.r.h{host}.d"));
        format!("address,location\n{}\n", rows.format("\n"))
    };
    let severity = |cluster: &Cluster, status| {
        finding(&cluster.json("rebalance --strict", status), "location").unwrap()["severity"]
            .clone()
    };
    assert_eq!(severity(&Cluster::new(&list(10), ""), 0), "note");
    let joining = Cluster::new(&list(9), "");
    fs::write(joining.0.path().join("s"), list(10)).unwrap();
    assert_eq!(severity(&joining, 1), "warning");
}
