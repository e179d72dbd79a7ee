//! Reports begin with the decision, and a fact has one value in text, JSON and page.

use std::fs;

use itertools::Itertools;
use meta0::{BootstrapOptions, PrefixMapping, Rules};
use serde_json::Value;
use tempfile::TempDir;

use crate::notation::{digits, filled, topology};
use crate::program::{answer, cluster_files, meta0, services};

const TWO_SITES: &str = "a=x.r.h1.v b=x.r.h2.v c=y.r.h9.v d=y.r.h10.v";

/// A folder with a balanced mapping of 16 bases with 3 replicas.
fn balanced(services: &str) -> TempDir {
    let options = BootstrapOptions::new(Rules::default());
    cluster_files(
        services,
        &PrefixMapping::bootstrap(&topology(services), digits(1), &options).unwrap(),
    )
    .0
}

fn text(folder: &TempDir, arguments: &str, status: i32) -> String {
    let arguments = format!("{arguments} --services s.json --mapping m.json --digits 1");
    answer(meta0(&arguments).current_dir(folder), status)
}

fn json(folder: &TempDir, arguments: &str, status: i32) -> Value {
    serde_json::from_str(&text(folder, &format!("{arguments} --format json"), status)).unwrap()
}

#[test]
fn removals_are_a_warning_that_names_a_forgotten_option() {
    let mut mapping = filled(1, &["a", "b", "c"], "");
    for base in digits(1).bases().take(5) {
        mapping.assign_services(base, ["a", "b", "c", "d"]).unwrap();
    }
    let (folder, _) = cluster_files(TWO_SITES, &mapping);
    let report = text(&folder, "rebalance", 0);
    assert!(report.contains("\nwarning: this plan removes 5 replicas"), "{report}");
    assert!(report.contains("--replicas 4"), "{report}");
    let report = text(&folder, "rebalance --replicas 3", 0);
    assert!(report.contains("removes 5 replicas") && !report.contains("--replicas"), "{report}");
    assert!(!text(&folder, "rebalance --replicas 4", 0).contains("removes"));
}

#[test]
fn the_limit_of_a_wave_counts_removals() {
    let (folder, _) = cluster_files(TWO_SITES, &filled(1, &["a", "b", "c", "d"], ""));
    let report = json(&folder, "rebalance --replicas 3 --max-per-wave 5", 0);
    assert_eq!([&report["removals"], &report["waves"]], [16, 4]);
    let unlimited = json(&folder, "rebalance --replicas 3", 0);
    assert_eq!(json(&folder, "rebalance --replicas 3 --max-per-wave 16", 0), unlimited);
}

#[test]
fn each_set_of_rules_has_its_own_weights() {
    let folder = balanced("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v f=h6.v");
    let write = |name: &str, rules: &str| fs::write(folder.path().join(name), rules).unwrap();
    write("equal.json", r#"{"level": "cluster"}"#);
    write("two.json", r#"{"level": "cluster", "weight": {"h1": 2}}"#);
    write("three.json", r#"{"level": "cluster", "weight": {"h2": 3, "h3": 2}}"#);
    let files = ["equal.json", "two.json", "three.json"];
    let moves = |file| json(&folder, &format!("rebalance --rules {file}"), 0)["moves"].clone();
    assert!(files.map(moves).iter().all_unique());
    for (old, new) in files.into_iter().cartesian_product(files) {
        let report = json(&folder, &format!("compare --from-rules {old} --rules {new}"), 0);
        assert_eq!([&report["from"]["moves"], &report["to"]["moves"]], [&moves(old), &moves(new)]);
    }
}

#[test]
fn a_comparison_names_the_rules_that_are_not_repeated() {
    let folder = balanced("a=h1.v b=h1.w c=h2.v d=h2.w e=h3.v f=h3.w");
    fs::write(folder.path().join("r.json"), r#"{"min_dist": 2}"#).unwrap();
    let report = json(&folder, "compare --from-rules r.json", 0);
    assert!(report["notes"][0]["text"].as_str().unwrap().contains("min_dist is 1 instead of 2"));
    let report = text(&folder, "compare --from-rules r.json", 0);
    assert!(report.contains("\nold rules 3 replicas on different hosts"), "{report}");
    assert!(report.contains("\nnew rules 3 replicas, at most 1 in a host (default)"), "{report}");
    let report = json(&folder, "compare --from-rules r.json --rules r.json", 0);
    assert!(report["finding"] == "ok" && report["notes"] == serde_json::json!([]), "{report}");
}

#[test]
fn pages_of_questions_begin_with_the_risk() {
    let folder = balanced(TWO_SITES);
    fs::write(folder.path().join("r.json"), "{}").unwrap();
    for command in ["outlive 1 site", "compare --from-rules r.json"] {
        text(&folder, &format!("{command} --html p.html"), 0);
        let page = fs::read_to_string(folder.path().join("p.html")).unwrap();
        let (_, risk) =
            page.split_once("class=\"verdict").unwrap().0.split_once("risk stopped").unwrap();
        assert!(risk.contains("losing one site stops 50% of the containers"), "{risk}");
    }
    assert_eq!(json(&folder, "outlive 1 site", 0)["finding"], "at_risk");
    assert_eq!(json(&folder, "outlive 1 host", 0)["finding"], "ok");
}

#[test]
fn the_load_of_a_domain_is_the_same_in_text_and_json() {
    let folder = balanced(TWO_SITES);
    let site = &json(&folder, "check --down a", 1)["before"]["domains"]["site"][0];
    let report = text(&folder, "check --down a --all", 1);
    let row = report.lines().find_map(|line| line.strip_prefix("x ")).unwrap();
    assert_eq!(row.split_whitespace().next().unwrap(), site["load"].to_string());
}

#[test]
fn a_drained_service_has_the_score_of_the_list() {
    let folder = balanced(TWO_SITES);
    let (plain, drained) = (json(&folder, "check", 0), json(&folder, "check --drain a", 1));
    let [plain, drained] = [&plain, &drained].map(|report| services(&report["before"])["a"]);
    assert_eq!(drained["score"], plain["score"]);
    assert!(drained["drained"] == true && plain["drained"].is_null());
}

#[test]
fn a_loss_that_has_happened_is_not_ok() {
    let folder = balanced(TWO_SITES);
    assert_eq!(json(&folder, "lose a", 0)["finding"], "ok");
    assert_eq!(json(&folder, "lose a --down a", 0)["finding"], "at_risk");
}

#[test]
fn hosts_sort_by_their_numbers() {
    let folder = balanced(TWO_SITES);
    let report = text(&folder, "check --all --html p.html", 0);
    for text in [report, fs::read_to_string(folder.path().join("p.html")).unwrap()] {
        assert!(text.find("y.r.h9").unwrap() < text.find("y.r.h10").unwrap());
        assert!(text.rfind("y.r.h9") < text.rfind("y.r.h10"));
    }
}

#[test]
fn equal_services_are_one_line() {
    let folder = balanced("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v f=h6.v");
    let bars = |report: String| report.lines().filter(|line| line.contains("██")).count();
    assert_eq!(bars(text(&folder, "check", 0)), 0);
    assert_eq!(bars(text(&folder, "check --all", 0)), 6);
    assert_eq!(bars(text(&folder, "check --down a", 1)), 1);
}
