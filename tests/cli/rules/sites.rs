//! Rules for named sites, maximum loads, and the loss of each site.

use std::fs;

use itertools::Itertools;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{answer, complaint, meta0, shorten};

/// A folder for the files of a cluster whose services are named by their hosts, such as `main0`.
struct Cluster(TempDir);

impl Cluster {
    /// With a first mapping in `old.json`.
    fn new(sites: &[(&str, usize)], rules: &str) -> Self {
        let cluster = Self(tempfile::tempdir().unwrap());
        cluster.list(sites);
        answer(&mut cluster.meta0(&format!("bootstrap {rules} -o old.json")), 0);
        shorten(&cluster.0, "old.json", 2);
        cluster
    }

    /// Lists these numbers of hosts.
    fn list(&self, sites: &[(&str, usize)]) {
        let hosts = sites.iter().flat_map(|&(site, hosts)| (0..hosts).map(move |it| (site, it)));
        let service = |(site, host)| {
            let location = format!("{site}.r.{site}{host}.v");
            json!({"address": format!("{site}{host}:1"), "location": location, "score": 9})
        };
        let services: Value = hosts.map(service).collect();
        fs::write(self.0.path().join("services.json"), services.to_string()).unwrap();
    }

    fn meta0(&self, arguments: &str) -> assert_cmd::Command {
        let mut command =
            meta0(&format!("{arguments} --services services.json --digits 2 --min-dist 2"));
        command.current_dir(&self.0);
        command
    }

    fn rebalance(&self, more: &str) -> assert_cmd::Command {
        self.meta0(&format!("rebalance --mapping old.json -o new.json {more}"))
    }

    /// For each base of `new.json`, the number of its services whose names begin so.
    fn counts(&self, start: &str) -> Vec<usize> {
        fs::copy(self.0.path().join("new.json"), self.0.path().join("short.json")).unwrap();
        shorten(&self.0, "short.json", 2);
        let text = fs::read(self.0.path().join("short.json")).unwrap();
        let mapping: Value = serde_json::from_slice(&text).unwrap();
        let rows = mapping.as_object().unwrap().values();
        let is_counted = |name: &&Value| name.as_str().unwrap().starts_with(start);
        rows.map(|row| row.as_array().unwrap().iter().filter(is_counted).count()).collect()
    }

    fn load(&self, start: &str) -> usize {
        self.counts(start).iter().sum()
    }
}

#[test]
fn a_named_site_keeps_its_number_of_replicas_when_hosts_join_and_fail() {
    let caps = "--at-most main=2,backup=1";
    let cluster = Cluster::new(&[("main", 4), ("backup", 4)], caps);
    cluster.list(&[("main", 4), ("backup", 5)]);
    answer(&mut cluster.rebalance(&format!("{caps} --down main0 --plan plan.json")), 0);
    assert_eq!((cluster.counts("main"), cluster.counts("backup")), (vec![2; 256], vec![1; 256]));
    answer(&mut cluster.meta0("plan verify plan.json --mapping old.json --down main0"), 0);
}

#[test]
fn a_cap_for_an_unknown_name_is_an_error_even_in_a_file() {
    let cluster = Cluster::new(&[("main", 4)], "");
    fs::write(cluster.0.path().join("rules.json"), r#"{"at_most": {"rak": 1}}"#).unwrap();
    for option in ["--at-most rak=1", "--rules rules.json"] {
        assert!(complaint(&mut cluster.rebalance(option), 2).contains("rak"));
    }
}

#[test]
fn a_backup_site_that_becomes_vital_gets_a_note_with_its_cap() {
    let cluster = Cluster::new(&[("main", 6), ("backup", 3)], "--at-most site=2");
    cluster.list(&[("main", 6), ("backup", 4)]);
    let report = answer(&mut cluster.rebalance("--at-most site=2"), 0);
    let stopped = cluster.counts("backup").into_iter().filter(|&count| count > 1).count();
    let note = format!("note: the loss of rack backup.r would stop {stopped} bases (none before)");
    assert!(report.contains(&format!("{note}\n  hint: --at-most backup=1 ")), "{report}");
    answer(&mut cluster.rebalance("--at-most site=2 --strict"), 0);
    answer(&mut cluster.rebalance("--at-most site=2,backup=1 --strict"), 0);
    assert_eq!(cluster.counts("backup"), [1; 256]);
}

#[test]
fn the_error_names_the_smallest_maximum_load_that_fits() {
    let cluster = Cluster::new(&[("h", 6)], "");
    for command in ["rebalance --drain h0", "decommission h0"] {
        let plan = |most: usize| {
            cluster.meta0(&format!("{command} --mapping old.json -o new.json --max-load {most}"))
        };
        let smallest = 768_usize.div_ceil(5);
        let error = complaint(&mut plan(smallest - 1), 1);
        assert!(error.contains(&format!("--max-load {smallest}")), "{error}");
        answer(&mut plan(smallest), 0);
        assert_eq!((0..6).map(|host| cluster.load(&format!("h{host}"))).max(), Some(smallest));
    }
}

#[test]
fn a_dead_host_is_repaired_as_far_as_the_maximum_load_allows() {
    let cluster = Cluster::new(&[("h", 6)], "");
    let plan = |options: &str| {
        cluster.meta0(&format!("rebalance --down h0 --mapping old.json -o new.json {options}"))
    };
    let report = answer(&mut plan("--max-load 153"), 0);
    assert!(report.starts_with("PARTLY") && report.contains("hint: --max-load 154 "), "{report}");
    assert_eq!(cluster.load("h0"), 768 - 5 * 153);
    answer(&mut plan("--max-load 153 --strict"), 1);
    answer(&mut plan("--max-load 154 --strict"), 0);
    assert_eq!(cluster.load("h0"), 0);

    let check = answer(&mut cluster.meta0("check --down h0 --mapping old.json --max-load 153"), 1);
    assert!(check.contains("` plans as much of the repair as fits, with 125 moves"), "{check}");
}

#[test]
fn a_service_at_its_maximum_load_leaves_its_share_to_the_others() {
    let cluster = Cluster::new(&[("h", 6)], "");
    let report = answer(&mut cluster.rebalance("--max-load h0=28"), 0);
    let loads = (0..6).map(|host| cluster.load(&format!("h{host}"))).collect_vec();
    assert_eq!(loads, [28, 148, 148, 148, 148, 148]);
    assert!(!report.contains("times the load"), "{report}");
}
