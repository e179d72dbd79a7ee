//! `compare` and `outlive`: what they say is what a rebalance comes to.

use std::fs;

use meta0::{BootstrapOptions, PrefixMapping, Rules};
use serde_json::{Value, json};

use crate::NO_CAPS;
use crate::notation::{digits, filled, short_json, topology};
use crate::program::{answer, assert_refused, cluster_files, folder_with, meta0};

const CLUSTER: &str = "--services @services-1000-some-ids.conscience.json \
                       --mapping @mapping-1000-too-close.digits3.json";

/// The report of a run, as JSON.
fn report_of(arguments: &str) -> Value {
    let text = answer(&mut meta0(&format!("{arguments} {CLUSTER} --format json")), 0);
    serde_json::from_str(&text).unwrap()
}

#[test]
fn a_change_of_rules_costs_what_its_rebalance_does() {
    let rules = "--rules @rules-1000.json";
    let more = "--replicas 5 --min-dist 3";
    let compared = report_of(&format!("compare --from-rules @rules-1000.json {rules} {more}"));
    for (side, options) in [("from", ""), ("to", more)] {
        let plan = report_of(&format!("rebalance {rules} {options}"));
        assert_eq!(compared[side]["moves"], plan["moves"]);
        assert_eq!(compared[side]["report"]["tolerated"], plan["after"]["tolerated"]);
    }
}

/// With 5 replicas on three sites, of which one has most hosts, this site has a majority.
#[test]
fn a_comparison_says_what_the_mapping_survives_only_now() {
    let hosts = (0..12).map(|at| format!("{at}:1=s{}.r.h{at}.v", at.min(2))).collect::<Vec<_>>();
    let cluster = topology(&hosts.join(" "));
    let apart = BootstrapOptions::new(Rules::new(3).unwrap().min_dist("4".parse().unwrap()));
    let mapping = PrefixMapping::bootstrap(&cluster, digits(1), &apart).unwrap();
    let (folder, path) = folder_with("m.json", &short_json(&mapping));
    fs::write(path.with_file_name("s.json"), json!(cluster.services()).to_string()).unwrap();
    fs::write(path.with_file_name("r.json"), r#"{"at_most": {"site": 3, "rack": 3, "host": 3}}"#)
        .unwrap();
    let compare = "compare --from-rules r.json --services s.json --mapping m.json";
    let survives = |options: &str| {
        let report =
            answer(meta0(&format!("{compare} {NO_CAPS} {options}")).current_dir(&folder), 0);
        report.lines().find(|line| line.starts_with("survives")).unwrap().to_owned()
    };
    assert_eq!(survives("--replicas 5"), "survives  no loss of a site (1 now)");
    assert_eq!(survives("--level site"), "survives  the same losses as with the old rules");
}

#[test]
fn a_namespace_keeps_its_digits() {
    let (folder, _) = folder_with("old.json", r#"{"digits": 2}"#);
    fs::write(folder.path().join("new.json"), r#"{"digits": 3}"#).unwrap();
    let compare = "compare --from-rules old.json --rules new.json --services s --mapping m";
    assert_refused(
        meta0(compare).current_dir(&folder),
        2,
        "has 2 digits, but the new rules have 3",
    );
}

#[test]
fn a_way_to_outlive_a_loss_takes_what_a_rebalance_by_it_does() {
    let outlive = "outlive 2 racks --rules @rules-1000.json";
    let text = answer(&mut meta0(&format!("{outlive} {CLUSTER}")), 0);
    let worst = answer(&mut meta0(&format!("lose --any 2 --level rack --digits 3 {CLUSTER}")), 1);
    assert!(worst.contains(" 411 bases"), "{worst}");
    let hint = text.lines().find_map(|line| line.strip_prefix("  hint: ")).unwrap();
    let (change, _) = hint.split_once(" moves: room for ").unwrap();
    let (options, moves) = change.split_once(", with ").unwrap();
    let plan = report_of(&format!("rebalance --rules @rules-1000.json {options}"));
    assert_eq!(plan["moves"].to_string(), moves.replace(',', ""));
    assert_eq!(plan["after"]["tolerated"]["rack"], 2);

    let ways = report_of(outlive);
    assert_eq!(ways["ways"][0]["moves"], plan["moves"]);
    // No cluster has so many services.
    answer(&mut meta0(&format!("outlive 65535 sites --digits 3 {CLUSTER}")), 1);
}

#[test]
fn the_old_rules_are_those_in_force_unless_a_file_is_named() {
    let (folder, _) = folder_with("old.json", r#"{"digits": 2, "min_dist": 2}"#);
    fs::write(folder.path().join("new.json"), r#"{"min_dist": 2, "replicas": 4}"#).unwrap();
    let input = "--services @services-12.conscience.json --mapping @mapping-12-slices.digits2.json";
    let command = |options: &str| meta0(&format!("compare {input} --format json {options}"));
    let compare = |variable: &str, options: &str| {
        answer(command(options).env("META0_RULES", variable).current_dir(&folder), 0)
    };
    let named = compare("", "--from-rules old.json --rules new.json");
    assert_eq!(compare("old.json", "--replicas 4"), named);
    assert_eq!(compare("old.json", "--rules new.json"), named);
    assert_eq!(compare("", "--rules old.json --replicas 4"), named);
    assert_eq!(compare("new.json", "--from-rules old.json"), named);
    fs::write(folder.path().join("none.json"), "{}").unwrap();
    assert_eq!(compare("", "--replicas 4"), compare("none.json", "--replicas 4"));
}

#[test]
fn questions_leave_out_nothing_with_all() {
    let services = "a=r1.h1.v b=r2.h2.v c=r3.h3.v d=r1.h4.v e=r1.h5.v";
    let (folder, files) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    fs::write(folder.path().join("r.json"), r#"{"digits": 1}"#).unwrap();
    for command in ["outlive 2 hosts", "grow r1.h6.v", "compare --rules r.json --replicas 5"] {
        let text = answer(meta0(&format!("{command} {files} --all")).current_dir(&folder), 0);
        assert!(!text.contains("\nmore: "), "{text}");
    }
}
