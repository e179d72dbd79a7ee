//! What `meta0 lose` answers.

use std::fs;

use meta0::{BootstrapOptions, PrefixMapping, Rules};
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::notation::{digits, short_json, topology};
use crate::program::{answer, circle, cluster_files, complaint, folder_with, list, meta0};

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
                       --mapping @mapping-1000-too-close.digits3.json --digits 3";

#[track_caller]
fn lose(arguments: &str, status: i32) -> String {
    answer(&mut meta0(&format!("lose {arguments} {CLUSTER}")), status)
}

#[test]
fn a_rack_that_is_lost_is_taken_over_as_a_rebalance_plans() {
    let report = lose("gra1.r03 --min-dist 4", 1);
    assert!(report.starts_with("NOT OK: without gra1.r03, 13 bases "), "{report}");
    assert!(report.contains("\nrepair: 1,097 moves"), "{report}");
    let object: Value =
        serde_json::from_str(&lose("gra1.r03 --min-dist 4 --format json", 1)).unwrap();
    assert_eq!((&object["moves"], &object["without_quorum"]), (&1097.into(), &13.into()));
    let bases = object["bases"].as_array().unwrap().len();
    let listed = lose("gra1.r03 --min-dist 4 --list", 1);
    assert_eq!(listed.lines().filter(|line| line.ends_with(" left")).count(), bases);
}

#[test]
fn the_worst_hosts_are_found() {
    let object: Value = serde_json::from_str(&lose("--any 2 --format json", 1)).unwrap();
    let worst = &object["worst"][0];
    assert_eq!(worst["hurt"], object["at_most"]);
    let domains = worst["domains"].as_array().unwrap();
    let names = domains.iter().map(|name| name.as_str().unwrap()).collect::<Vec<_>>().join(" ");
    // To lose just these does what was said.
    let object: Value = serde_json::from_str(&lose(&format!("{names} --format json"), 1)).unwrap();
    assert_eq!(object["without_quorum"], worst["hurt"]);
}

/// All of them have bases in common with the rack that is down.
#[test]
fn a_long_list_of_hosts_that_can_not_restart_is_cut() {
    let restart = |options| lose(&format!("--temporary --down gra1.r03 {options}"), 1);
    let (some, all) = (restart(""), restart("--all"));
    assert!(some.contains(" more (--all shows them)\n") && some.lines().count() < 40, "{some}");
    assert!(all.lines().count() > 60, "{all}");
}

#[test]
fn a_loss_that_has_happened_has_the_same_effects() {
    let [before, after] = ["", "--down gra1.r03"].map(|down| {
        let report = lose(&format!("gra1.r03 --min-dist 4 --format json {down}"), 1);
        serde_json::from_str::<Value>(&report).unwrap()
    });
    for key in ["without_quorum", "bases", "moves"] {
        assert_eq!(before[key], after[key]);
    }
    let report = lose("gra1.r03 --min-dist 4 --down gra1.r03", 1);
    assert!(report.contains(" with replicas of 603 bases, already down\n"), "{report}");
}

#[test]
fn a_repair_that_lowers_the_tolerance_has_the_warning_of_a_rebalance() {
    let hosts = (0..9).map(|at| format!("{at}:1=s{}.r.h{at}.v", at / 3)).collect::<Vec<_>>();
    let cluster = topology(&hosts.join(" "));
    let apart = BootstrapOptions::new(Rules::new(3).unwrap().min_dist("4".parse().unwrap()));
    let mapping = PrefixMapping::bootstrap(&cluster, digits(1), &apart).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    fs::write(path.with_file_name("s.json"), json!(cluster.services()).to_string()).unwrap();
    let run = |command: &str| {
        let files = "--services s.json --mapping m.json --digits 1";
        answer(meta0(&format!("{command} {files} {NO_CAPS}")).current_dir(&folder), 0)
    };
    let (repair, plan) = (run("lose 1:1"), run("rebalance --down 1:1"));
    let warning = plan.lines().next().unwrap().strip_prefix("OK, BUT ").expect(&plan);
    assert!(repair.contains(&format!("\nwarning: with the repair, {warning}\n")), "{repair}");
    let [repair, plan] = ["lose 1:1 --format json", "rebalance --down 1:1 --format json"]
        .map(|command| serde_json::from_str::<Value>(&run(command)).unwrap());
    assert_eq!(repair["losses"], plan["losses"]);
}

#[test]
fn bases_that_a_loss_kills_stay_if_they_are_to_be_left() {
    let (folder, path) = folder_with("m.json", &short_json(&circle(1, "a b c d", 1)));
    fs::write(path.with_file_name("s.json"), list("a b c d")).unwrap();
    for (dead, moves) in [("", 4), ("--dead leave", 0), ("--dead recreate", 4)] {
        let files = "--services s.json --mapping m.json --digits 1 --replicas 1 --format json";
        let mut command = meta0(&format!("lose a:1 {files} {dead}"));
        let report: Value = serde_json::from_str(&answer(command.current_dir(&folder), 1)).unwrap();
        assert_eq!((&report["dead"], &report["moves"]), (&4.into(), &moves.into()), "{dead}");
    }
}

#[test]
fn hosts_restart_in_rounds() {
    let report = lose("gra1.r01 --temporary", 1);
    assert!(report.starts_with("NOT OK: "), "{report}");
    assert!(report.contains(" if all restart at once, 13 bases "), "{report}");
    let object: Value =
        serde_json::from_str(&lose("--temporary --level rack --format json", 1)).unwrap();
    let rounds = object["restart"]["rounds"].as_array().unwrap();
    assert!(rounds.len() as u64 >= object["restart"]["at_least"].as_u64().unwrap());
}

#[test]
fn what_nobody_is_called_can_t_be_lost() {
    let refused = complaint(&mut meta0(&format!("lose nobody {CLUSTER}")), 2);
    assert!(
        refused.starts_with("error: no service or location is named \"nobody\"\n"),
        "{refused}"
    );
    let refused = complaint(&mut meta0(&format!("lose --any 9 --level site {CLUSTER}")), 2);
    assert!(refused.contains("4 sites"), "{refused}");
}

/// What a file of rules keeps is the level for loads.
#[test]
fn hosts_are_lost_unless_an_argument_says_another_level() {
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.json");
    std::fs::write(&rules, r#"{"level": "rack"}"#).unwrap();
    for (question, path) in [("--temporary", "/restart/level"), ("--any 1", "/level")] {
        for (level, wanted) in [("", "host"), ("--level site", "site")] {
            let mut run =
                meta0(&format!("lose {question} {level} {CLUSTER} --format json --rules"));
            let output = run.arg(&rules).output().unwrap();
            let report: Value = serde_json::from_slice(&output.stdout).unwrap();
            assert_eq!(report.pointer(path), Some(&wanted.into()), "{question} {level}");
        }
    }
}

/// Each base is on three neighbours in a ring of seven hosts.
#[test]
fn the_losses_that_stop_or_destroy_a_base_are_counted() {
    let (folder, path) = folder_with("m.json", &short_json(&circle(1, "a b c d e f g", 3)));
    fs::write(path.with_file_name("s.json"), list("a b c d e f g")).unwrap();
    for (any, counts, share) in [(2, [21, 14, 0], "14 (66.7%)"), (3, [35, 35, 7], "7 (20%)")] {
        let command = format!("lose --any {any} --services s.json --mapping m.json --digits 1");
        let run = |more| answer(meta0(&format!("{command} {more}")).current_dir(&folder), 1);
        let report: Value = serde_json::from_str(&run("--format json")).unwrap();
        let keys = ["possible_losses", "stopping_losses", "destroying_losses"];
        assert_eq!(keys.map(|key| report[key].as_u64().unwrap()), counts);
        assert!(run("").contains(share), "{}", run(""));
    }
}

#[test]
fn no_loss_is_listed_twice_or_without_need() {
    let services = "a:1=r1.h1.v b:1=r1.h2.v c:1=r2.h3.v d:1=r3.h4.v";
    let (folder, files) = cluster_files(services, &circle(1, "a b c d", 3));
    let run = |options: &str, status| {
        answer(meta0(&format!("lose --any {options} {files}")).current_dir(&folder), status)
    };
    assert_eq!(run("1", 0).lines().count(), 1);
    let racks = run("1 --level rack", 1);
    assert_eq!(["r1", "r2", "at most"].map(|word| racks.matches(word).count()), [1, 0, 0]);
    assert_eq!(run("2", 1).matches("r1.h1 r1.h2").count(), 1);
}
