//! Verdicts and hints that an operator takes at their word.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::NO_CAPS;
use crate::notation::filled;
use crate::program::{cluster_files, meta0, shorten};

/// Four sites. Site `d` has two racks.
const FOUR_SITES: &str = "a1=a.r0.h0.v a2=a.r1.h0.v b1=b.r0.h0.v b2=b.r0.h1.v b3=b.r0.h2.v \
                          c1=c.r0.h0.v c2=c.r0.h1.v c3=c.r0.h2.v d1=d.r0.h0.v d2=d.r1.h0.v";

/// A folder with services, and with their first mapping for some rules.
struct Cluster {
    folder: TempDir,
    rules: String,
}

impl Cluster {
    fn new(services: &str, rules: &str) -> Self {
        let (folder, _) = cluster_files(services, &filled(1, &["a"], ""));
        let cluster = Self { folder, rules: format!("--services s.json --digits 2 {rules}") };
        cluster.run("bootstrap -o m.json");
        shorten(&cluster.folder, "m.json", 2);
        cluster
    }

    fn run(&self, command: &str) -> Value {
        let (name, options) = command.split_once(' ').unwrap_or((command, ""));
        let mapping = if name == "bootstrap" { "" } else { "--mapping m.json" };
        json_of(&self.folder, &format!("{name} {} {mapping} {options}", self.rules))
    }
}

fn json_of(folder: &TempDir, command: &str) -> Value {
    let output = meta0(&format!("{command} --format json")).current_dir(folder).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap()
}

#[track_caller]
fn advice<'a>(report: &'a Value, concern: &str) -> &'a Value {
    let mut all = report["advice"].as_array().unwrap().iter();
    all.find(|advice| advice["concern"] == concern).unwrap_or_else(|| panic!("{report}"))
}

/// The first line of the first hint of a refusal.
fn first_remedy(services: &str, command: &str) -> String {
    let (folder, input) = cluster_files(services, &filled(1, &["a", "b", "c"], ""));
    let report = json_of(&folder, &format!("{command} {input}"));
    report["error"]["hint"].as_str().unwrap().lines().next().unwrap().to_owned()
}

#[test]
fn a_plan_that_starts_bases_empty_is_not_ok() {
    let services = "a=h1.v!down b=h2.v!down c=h3.v!down d=h4.v e=h5.v f=h6.v";
    let (folder, input) = cluster_files(services, &filled(1, &["d", "e", "f"], "0: a b c"));
    let report = json_of(&folder, &format!("rebalance {input} --dead recreate --strict"));
    assert_eq!([&report["finding"], &report["ok"]], [&json!("ok_but"), &json!(false)]);
    assert_eq!(report["drawbacks"][0]["concern"], "dead");
}

#[test]
fn even_loads_that_make_a_site_vital_are_less_safe() {
    let services = "a1=a.r.h1.v a2=a.r.h2.v a3=a.r.h3.v a4=a.r.h4.v a5=a.r.h5.v a6=a.r.h6.v \
                    a7=a.r.h7.v b1=b.r.h8.v b2=b.r.h9.v b3=b.r.h10.v b4=b.r.h11.v c1=c.r.h12.v";
    let report = Cluster::new(services, "").run("bootstrap");
    assert_eq!(advice(&report, "room")["risks"][0]["concern"], "quorum_loss");
}

#[test]
fn the_first_remedy_for_a_dead_host_is_a_host() {
    assert_eq!(first_remedy("a=h1.v b=h2.v c=h3.v!down", "rebalance"), "add 1 host with 1 volume");
}

#[test]
fn the_first_remedy_unlocks_a_service_with_the_score_0() {
    let services = "a=h1.v b=h2.v c=h3.v!down d=h4.v!0";
    for command in ["rebalance", "replace c d", "decommission c"] {
        let remedy = first_remedy(services, command);
        assert!(remedy.ends_with("`openio cluster unlock meta1 d`"), "{command}: {remedy}");
    }
}

#[test]
fn a_limited_plan_names_the_cap_that_prevents_its_loss() {
    let cluster = Cluster::new(FOUR_SITES, NO_CAPS);
    let drain = "rebalance --drain d.r1 --max-moves 70";
    let report = cluster.run(drain);
    assert_eq!(report["after"]["tolerated"]["site"], 0);
    assert_eq!(
        advice(&report, "loose_cap")["settings"][0]["at_most"][0],
        json!({"site": null, "rack": null, "host": null})
    );
    assert_eq!(
        cluster.run(&format!("{drain} --at-most site=auto"))["after"]["tolerated"]["site"],
        1
    );
}

#[test]
fn each_piece_of_advice_names_its_drawback() {
    let report = Cluster::new(FOUR_SITES, NO_CAPS).run("rebalance --drain d.r1");
    let mut drawbacks = report["drawbacks"].as_array().unwrap().iter();
    let drawback = drawbacks.find(|drawback| drawback["concern"] == "loose_cap").unwrap();
    assert_eq!(advice(&report, "loose_cap")["drawback"], drawback["text"]);
}

/// With five replicas, the smaller site stops bases for the first time, but the larger one stops more.
#[test]
fn the_worst_loss_is_named_together_with_a_new_one() {
    let services = "a=x.r.h1.v b=x.r.h2.v c=x.r.h3.v d=x.r.h4.v e=y.r.h5.v f=y.r.h6.v g=y.r.h7.v";
    let cluster = Cluster::new(services, "--at-most y=1");
    let report = cluster.run("rebalance --replicas 5 --at-most y=auto");
    let drawbacks = report["drawbacks"].as_array().unwrap();
    let stopped = |site: &str| {
        let named = drawbacks.iter().find(|drawback| drawback["names"] == json!([site]));
        named.unwrap_or_else(|| panic!("{report}"))["bases"].as_u64().unwrap()
    };
    assert!(stopped("x") > stopped("y") && stopped("x") + stopped("y") == 256, "{report}");
}

#[test]
fn more_replicas_get_a_higher_cap_first_unless_the_rules_ask_for_more_losses() {
    let services = "a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.q.h4.v e=y.q.h5.v f=z.q.h6.v";
    let first = |rules| first_remedy(services, &format!("rebalance --replicas 5 {rules}"));
    assert_eq!(first("--at-most site=1"), "--at-most site=2 gives a plan");
    assert!(first("--level site --degradation 2").starts_with("add 2 sites"));
}

#[test]
fn a_hint_unlocks_only_the_services_that_it_needs() {
    let open = "a=h1.v b=h2.v c=h3.v";
    let few = format!("{open} d=h4.v!locked e=h5.v!locked f=h6.v!locked");
    let remedy = first_remedy(&few, "decommission c --drain h5 --hold h6");
    assert!(remedy.ends_with("`openio cluster unlock meta1 d`"), "{remedy}");

    let remedy = first_remedy(&format!("{few} g=h7.v!locked h=h8.v!locked"), "decommission c");
    assert!(remedy.contains("`openio cluster unlockall meta1` (it also unlocks"), "{remedy}");
}
