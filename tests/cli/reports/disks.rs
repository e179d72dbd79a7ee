//! Reports and monitors show bytes, and how full the disks are.

use std::fs;

use itertools::Itertools;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{answer, assert_refused, meta0};

/// Three racks of two hosts with a disk of 1000 GB each, and 128 bases on each disk.
struct Cluster(TempDir);

impl Cluster {
    /// `free` gives the free per cent of each host, from 0.
    fn new(free: fn(usize) -> u8) -> Self {
        let cluster = Self(tempfile::tempdir().unwrap());
        cluster.list(|_| 99);
        answer(meta0("bootstrap --services s --digits 2 -o m").current_dir(&cluster.0), 0);
        cluster.list(free);
        cluster
    }

    fn list(&self, free: fn(usize) -> u8) {
        let service = |host: usize| {
            let tags =
                json!({"tag.loc": format!("r{}.h{host}.d", host / 2), "stat.space": free(host)});
            json!({"addr": format!("10.0.0.{host}:1"), "score": 80, "size": "1000 GB", "tags": tags})
        };
        fs::write(self.0.path().join("s"), json!((0..6).map(service).collect_vec()).to_string())
            .unwrap();
    }

    #[track_caller]
    fn text(&self, command: &str, status: i32) -> String {
        answer(meta0(&format!("{command} --services s --mapping m")).current_dir(&self.0), status)
    }

    #[track_caller]
    fn assert_says(&self, command: &str, status: i32, words: &[&str]) {
        let text = self.text(command, status);
        assert!(words.iter().all(|words| text.contains(words)), "{command}: {text}");
    }
}

#[test]
fn a_plan_has_its_bytes_and_its_fullest_disk() {
    let cluster = Cluster::new(|_| 60);
    let drain = "rebalance --drain h0 --base-size 3GB --strict --plan p";
    let lines = [
        "768 GB of data; room for 1 TB",
        "384 GB; host r0.h1",
        "40% before, 79% at worst (10.0.0.1:1), 79% after",
    ];
    cluster.assert_says(drain, 0, &lines);
    let report: Value =
        serde_json::from_str(&cluster.text(&format!("{drain} --format json"), 0)).unwrap();
    assert_eq!(report["transfer"]["bytes"], 384_000_000_000_u64);
    assert_eq!(report["fullest_disk"]["after"]["percent"], 79);
    assert!(
        answer(meta0("plan show p").current_dir(&cluster.0), 0).contains("384 GB; host 10.0.0.1")
    );
}

#[test]
fn the_warning_of_a_possible_overflow_ends_with_the_size_of_a_base() {
    let cluster = Cluster::new(|_| 40);
    cluster.assert_says(
        "rebalance --drain h0 --strict",
        1,
        &["10.0.0.1:1 could get up to 120% full", "--base-size"],
    );
    cluster.text("rebalance --drain h0 --strict --base-size 10MB", 0);
    cluster.text("decommission h0 --down h0 --strict", 0);
}

#[test]
fn a_loss_says_whether_its_repair_fits() {
    let cluster = Cluster::new(|_| 40);
    cluster.assert_says("lose h0", 0, &["the repair may not fit on the disks"]);
    cluster.assert_says(
        "lose h0 --base-size 1GB",
        0,
        &["the repair fits on the disks: the fullest gets 73% full"],
    );
    cluster.list(|_| 6);
    cluster.assert_says("lose h0 --base-size 5GB", 0, &["the whole repair doesn't fit"]);
}

#[test]
fn each_monitor_shows_a_nearly_full_disk_and_its_hint_relieves_it() {
    let cluster = Cluster::new(|host| if host == 3 { 1 } else { 60 });
    cluster.assert_says("check --format nagios", 1, &["WARNING", "10.0.0.3:1 has 1% free"]);
    cluster.assert_says("check --cron", 0, &["10.0.0.3:1 has 1% free"]);
    cluster.assert_says(
        "check --format prometheus",
        0,
        &["meta0_nearly_full_services 1", r#"location="r1.h3.d"} 99"#],
    );
    cluster.assert_says("check", 0, &[r#"--max-load "10.0.0.3:1=99"` relieves"#]);
    cluster.text("rebalance --strict", 0);

    cluster.list(|_| 1);
    let hints = cluster.text("check --all", 0);
    assert!(
        hints.lines().filter(|line| line.contains("hint:")).all(|line| line.len() < 100),
        "{hints}"
    );
}

#[test]
fn the_rest_and_the_undo_of_a_plan_warn_of_their_receivers() {
    let cluster = Cluster::new(|_| 60);
    cluster.text("rebalance --drain h0 --plan p -o after", 0);
    cluster.assert_says("plan rest p --max-load h1=200", 0, &["above its maximum of 200"]);
    cluster.list(|_| 2);
    cluster.assert_says("plan rest p", 0, &["nearly full disks (10.0.0.1:1)"]);
    fs::rename(cluster.0.path().join("after"), cluster.0.path().join("m")).unwrap();
    cluster.assert_says("plan undo p", 0, &["nearly full disks (10.0.0.0:1)"]);
}

#[test]
fn the_size_of_a_base_needs_a_unit_and_can_be_stored() {
    assert_refused(&mut meta0("rules --base-size 50"), 2, "with its unit");
    assert!(answer(&mut meta0("rules --base-size 50mb"), 0).contains(r#""base_size": "50 MB""#));
}
