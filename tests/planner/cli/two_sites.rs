//! Reports on random clusters with a main site and a smaller second one: their length, their
//! hints, and the columns of `compare`.

use std::fs;
use std::path::Path;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::follow::split_hints;
use super::run::{notes, report, text};
use super::shape::finding_lines;
use crate::instance::seeds;
use crate::program::shorten;
use crate::{depth, figures};

const FILES: &str = "--services s.json --digits 2";

/// The options for the rules, of which each cluster draws one.
const RULES: [&str; 8] = [
    "",
    "--min-dist 2",
    "--min-dist 2 --at-most site=2",
    "--at-most main=2,far=1",
    "--min-dist 2 --replicas 5",
    "--max-load 200 --max-load far=90",
    "--level cluster --weight h1=1.82 --weight far=3.64",
    "--level site --tolerance 10%",
];

/// A cluster with its first mapping, in the files of a folder.
struct Cluster {
    /// The first host is in `main`, and the last one in `far`.
    hosts: Vec<String>,
    rules: &'static str,
}

impl Cluster {
    /// `None` if the drawn rules don't fit the cluster.
    fn draw(rng: &mut StdRng, folder: &Path) -> Option<Self> {
        let mut hosts = Vec::new();
        let mut services = Vec::new();
        for (site, host_counts, racks) in [("main", 4..=10, 3), ("far", 1..=4, 2)] {
            for _ in 0..rng.random_range(host_counts) {
                let number = hosts.len() + 1;
                let host = format!("{site}.r{}.h{number}", rng.random_range(1..=racks));
                for disk in 1..=rng.random_range(1..=2) {
                    let address = format!("10.0.0.{number}:611{disk}");
                    let location = format!("{host}.d{disk}");
                    services.push(json!({"address": address, "location": location}));
                }
                hosts.push(host);
            }
        }
        fs::write(folder.join("s.json"), json!(services).to_string()).unwrap();

        let rules = *RULES.choose(rng).unwrap();
        let bootstrap = report(folder, &format!("bootstrap {FILES} {rules} -o m.json"));
        if !bootstrap["error"].is_null() {
            return None;
        }
        shorten(folder, "m.json", 2);
        Some(Self { hosts, rules })
    }

    /// The commands that an operator of this cluster is likely to type.
    fn commands(&self) -> Vec<String> {
        let main_host = &self.hosts[0];
        let far_host = self.hosts.last().unwrap();
        let (main_rack, _) = main_host.rsplit_once('.').unwrap();
        let (far_rack, _) = far_host.rsplit_once('.').unwrap();
        let questions = [
            "check".to_owned(),
            "check --down main".to_owned(),
            "lose main".to_owned(),
            "lose far".to_owned(),
            format!("lose {main_rack}"),
            format!("decommission {main_host}"),
            format!("decommission {far_host}"),
            format!("rebalance --drain {main_rack}"),
            "rebalance --down far".to_owned(),
            "rebalance --down main --dead recreate".to_owned(),
            format!("rebalance --add {main_rack}.h{{90..92}}.d1"),
            format!("rebalance --add {far_rack}.h90.d1"),
            format!("grow {main_rack}.h{{90..92}}.d1 {far_rack}.h93.d1"),
            "outlive 1 site".to_owned(),
        ];

        let input = format!("{FILES} {}", self.rules);
        let with_input = |question| format!("{question} {input} --mapping m.json");
        let mut commands = Vec::from(questions.map(with_input));
        commands.push(format!("bootstrap {input}"));
        commands
    }
}

fn for_some_clusters(mut test: impl FnMut(&Path, &Cluster, &mut StdRng)) {
    let folder = tempfile::tempdir().unwrap();
    for seed in seeds(depth::pick(1, 100)) {
        let mut rng = StdRng::seed_from_u64(seed);
        if let Some(cluster) = Cluster::draw(&mut rng, folder.path()) {
            test(folder.path(), &cluster, &mut rng);
        }
    }
}

/// The hints of all notes of a JSON report, and those of its error.
fn all_hints(report: &Value) -> Vec<String> {
    let findings = notes(report).iter().chain([&report["error"]]);
    findings.filter_map(|finding| finding["hint"].as_str()).flat_map(split_hints).collect()
}

#[test]
fn a_short_report_marks_each_hint_that_is_less_safe() {
    let mut seen = 0;
    let mut lengths = Vec::new();
    for_some_clusters(|folder, cluster, _| {
        for command in cluster.commands() {
            let printed = text(folder, &command);
            assert!(!printed.contains("not advised"), "{command}\n{printed}");
            lengths.push(finding_lines(&printed).len());
            let hints = all_hints(&report(folder, &command));
            for hint in hints.iter().filter(|hint| hint.contains("; less safe: ")) {
                let begins_hint = |text| hint.starts_with(&format!("{text}; "));
                let mut lines = printed.lines();
                // A short report may leave the whole hint out.
                if lines.any(|line| line.strip_prefix("  hint: ").is_some_and(begins_hint)) {
                    let below = lines.next().unwrap_or_default();
                    assert!(below.starts_with("    less safe: "), "{command}\n{printed}");
                    seen += 1;
                }
            }
        }
    });
    figures::coverage("seen", seen);
    figures::coverage("reports", lengths.len());
    for limit in [8, 12] {
        let longer = lengths.iter().filter(|&&lines| lines > limit).count();
        figures::quality(&format!("over {limit} lines of findings"), longer);
    }
}

/// Asserts that a column of `compare` has the plan and the result of a rebalance.
#[track_caller]
fn assert_column(column: &Value, rebalance: &Value, case: &str) {
    if rebalance["error"].is_object() {
        assert!(column.is_null(), "{case}");
        return;
    }
    assert_eq!(column["moves"], rebalance["moves"], "{case}");
    for key in ["services", "domains", "tolerated", "breaches"] {
        assert_eq!(column["report"][key], rebalance["after"][key], "{key} of {case}");
    }
}

#[test]
fn each_column_of_a_comparison_is_the_rebalance_with_its_rules() {
    for_some_clusters(|folder, cluster, rng| {
        let old_rules = cluster.rules;
        text(folder, &format!("rules --digits 2 {old_rules} -o old.json"));
        let input = format!("{FILES} --mapping m.json --replicas 3");
        for new_rules in RULES.sample(rng, 3) {
            let command = format!("compare {input} --from-rules old.json {new_rules}");
            let comparison = report(folder, &command);
            let with_old = report(folder, &format!("rebalance {input} {old_rules}"));
            let with_new = report(folder, &format!("rebalance {input} {new_rules}"));

            let case = format!("from {old_rules:?} to {new_rules:?}");
            assert_column(&comparison["to"], &with_new, &case);
            if with_new["error"].is_null() {
                assert_column(&comparison["from"], &with_old, &case);
                assert_eq!(comparison["now"]["services"], with_old["before"]["services"], "{case}");
            }
        }
    });
}
