//! Reports on random clusters with a main site and a smaller second one.

use std::fs;
use std::path::Path;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use super::hints::{report, text};
use super::shape::finding_lines;
use crate::depth;

const FILES: &str = "--services s.json --digits 2";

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
        for (site, sizes, racks) in [("main", 4..=10, 3), ("far", 1..=4, 2)] {
            for _ in 0..rng.random_range(sizes) {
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
        let first = report(folder, &format!("bootstrap {FILES} {rules} -o m.json"));
        first["error"].is_null().then_some(Self { hosts, rules })
    }

    /// The commands that an operator of this cluster is likely to type.
    fn commands(&self) -> Vec<String> {
        let [main_host, far_host] = [&self.hosts[0], self.hosts.last().unwrap()];
        let [main_rack, far_rack] =
            [main_host, far_host].map(|host| host.rsplit_once('.').unwrap().0);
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
    for seed in 0..depth::pick(4, 100) {
        let mut rng = StdRng::seed_from_u64(seed);
        if let Some(cluster) = Cluster::draw(&mut rng, folder.path()) {
            test(folder.path(), &cluster, &mut rng);
        }
    }
}

#[test]
fn nine_of_ten_reports_have_at_most_8_lines_of_findings_and_none_more_than_12() {
    let mut lengths = Vec::new();
    for_some_clusters(|folder, cluster, _| {
        for command in cluster.commands() {
            let printed = text(folder, &command);
            let lines = finding_lines(&printed).len();
            assert!(lines <= 12, "{command}\n{printed}");
            assert!(!printed.contains("not advised"), "{command}\n{printed}");
            lengths.push(lines);
        }
    });
    let long = lengths.iter().filter(|&&lines| lines > 8).count();
    assert!(!lengths.is_empty() && 10 * long <= lengths.len(), "{lengths:?}");
}

#[test]
fn a_short_report_says_of_each_hint_whether_it_is_less_safe() {
    let mut seen = 0;
    for_some_clusters(|folder, cluster, _| {
        for command in cluster.commands() {
            let printed = text(folder, &command);
            let json = report(folder, &command);
            let notes = json["notes"].as_array().into_iter().flatten().chain([&json["error"]]);
            for hints in notes.filter_map(|note| note["hint"].as_str()) {
                // Each hint gets one line, with the lines below it at its end.
                for hint in hints.replace("\n  ", "; ").lines() {
                    let shown = format!("  hint: {}\n", hint.split("; ").next().unwrap());
                    if let Some((_, below)) = printed.split_once(&shown)
                        && hint.contains("; less safe: ")
                    {
                        assert!(below.starts_with("    less safe: "), "{command}\n{printed}");
                        seen += 1;
                    }
                }
            }
        }
    });
    assert_if_deep!(seen > 0);
}

/// Asserts that a column of `compare` has the plan and the result of a rebalance.
#[track_caller]
fn assert_column(column: &Value, rebalance: &Value, story: &str) {
    if rebalance["error"].is_object() {
        return assert!(column.is_null(), "{story}");
    }
    assert_eq!(column["moves"], rebalance["moves"], "{story}");
    for key in ["services", "domains", "tolerated", "breaches"] {
        assert_eq!(column["report"][key], rebalance["after"][key], "{key} of {story}");
    }
}

#[test]
fn each_column_of_a_comparison_is_the_rebalance_with_its_rules() {
    for_some_clusters(|folder, cluster, rng| {
        let old = cluster.rules;
        text(folder, &format!("rules --digits 2 {old} -o old.json"));
        for new in RULES.sample(rng, 3) {
            let input = format!("{FILES} --mapping m.json --replicas 3");
            let compared = report(folder, &format!("compare {input} --from-rules old.json {new}"));
            let [from, to] =
                [old, new].map(|rules| report(folder, &format!("rebalance {input} {rules}")));
            let story = format!("from {old:?} to {new:?}");
            assert_column(&compared["to"], &to, &story);
            if to["error"].is_null() {
                assert_column(&compared["from"], &from, &story);
                assert_eq!(compared["now"]["services"], from["before"]["services"], "{story}");
            }
        }
    });
}
