//! Hints with hardware: an operator could order it, and the options of the hint plan it.

use std::collections::BTreeMap;
use std::fs;

use itertools::{Itertools, iproduct};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::follow::{first_line, split_hints};
use super::run::{notes, report};
use crate::instance::seeds;
use crate::program::shorten;
use crate::{depth, figures};

/// A bootstrapped cluster in the files of a folder.
struct Cluster {
    folder: TempDir,
    input: String,
}

/// A hint with hardware, and the services after the plan that its options give.
struct Followed {
    hint: String,
    /// A service that is down has its former load, which its successor takes over.
    old: Vec<Value>,
    new: Vec<Value>,
}

impl Cluster {
    /// `None` if the rules don't fit the hosts.
    fn new(hosts: &[String], volumes: usize, rules: &str) -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let services = iproduct!(hosts.iter().enumerate(), 0..volumes).map(|((ip, host), disk)| {
            json!({"address": format!("10.0.0.{ip}:600{disk}"), "location": format!("{host}.d{disk}")})
        });
        fs::write(folder.path().join("s.json"), json!(services.collect_vec()).to_string()).unwrap();
        let input = format!("--services s.json --digits 2 {rules}");
        let bootstrap = report(folder.path(), &format!("bootstrap {input} -o m.json"));
        if !bootstrap["error"].is_null() {
            return None;
        }
        shorten(&folder, "m.json", 2);
        Some(Self { folder, input: input + " --mapping m.json" })
    }

    /// Follows each hint with hardware. The plan for a hint of `outlive` is that of a rebalance.
    fn follow(&self, command: &str) -> Vec<Followed> {
        let run = |command: &str, options: &str| {
            report(self.folder.path(), &format!("{command} {} {options}", self.input))
        };
        let first = run(command, "");
        let findings = notes(&first).iter().chain([&first["error"]]);
        let hints = findings.filter_map(|note| note["hint"].as_str()).flat_map(split_hints);
        let mut followed = Vec::new();
        for hint in hints.filter(|hint| bought_services(hint) > 0) {
            let (_, line) = hint.split_once("to try it first: ").unwrap();
            let options = first_line(line).to_owned();
            let is_question = command.starts_with("outlive");
            let plan = run(if is_question { "rebalance" } else { command }, &options);
            assert!(plan["error"].is_null(), "{command} {}: {hint}\n{plan}", self.input);
            if is_question {
                let moves = format!("with {} move", plan["moves"]);
                assert!(hint.replace(',', "").contains(&moves), "{hint}: {moves}");
            }
            let [before, after] =
                ["before", "after"].map(|key| plan[key]["services"].as_array().unwrap());
            let services = before.iter().zip_eq(after).map(|(before, after)| {
                if after["up"] == false { before.clone() } else { after.clone() }
            });
            let (new, old) = services
                .partition(|service| service["addr"].as_str().unwrap().starts_with("imagined:"));
            followed.push(Followed { hint, old, new });
        }
        followed
    }
}

/// The number of services that the words of a hint add up to.
fn bought_services(hint: &str) -> usize {
    let Some(purchase) = first_line(hint).strip_prefix("add ") else { return 0 };
    let mut services = 0;
    let mut hosts = 0;
    for (before, number, noun) in ["add"].into_iter().chain(purchase.split(' ')).tuple_windows() {
        let Ok(number) = number.parse::<usize>() else { continue };
        match (before, noun.trim_end_matches([',', 's'])) {
            (_, "volume") => services += hosts * number,
            ("with", "host") => hosts *= number,
            ("add" | "and", "host" | "rack" | "site") => hosts = number,
            _ => {}
        }
    }
    services
}

/// The highest load for a weight, in fixed point.
fn highest_load(services: &[Value]) -> u64 {
    let for_weight = |service: &Value| {
        (service["load"].as_u64().unwrap() << 32) / service["weight"].as_u64().unwrap_or(1)
    };
    services.iter().map(for_weight).max().unwrap()
}

/// The different kinds of hosts, each as the weights of its volumes.
fn kinds_of_hosts(services: &[Value]) -> Vec<Vec<Option<u64>>> {
    let mut hosts = BTreeMap::<_, Vec<_>>::new();
    for service in services {
        let (host, _) = service["location"].as_str().unwrap().rsplit_once('.').unwrap();
        hosts.entry(host).or_default().push(service["weight"].as_u64());
    }
    hosts.into_values().map(|weights| weights.into_iter().sorted().collect()).unique().collect()
}

/// Whether the new hosts in old racks have the largest disks of their sites.
fn are_like_the_largest(new: &[Value], old: &[Value]) -> bool {
    let largest = |services: &[Value], start: &str| {
        let within = services
            .iter()
            .filter(|service| service["location"].as_str().unwrap().starts_with(start));
        within.map(|service| service["weight"].as_u64()).max()
    };
    ["s0.r", "s1.r", "s2.r"]
        .into_iter()
        .all(|start| largest(new, start).is_none() || largest(new, start) == largest(old, start))
}

/// Hosts in sites and racks of unequal sizes.
fn draw_hosts(rng: &mut StdRng) -> Vec<String> {
    let mut hosts = Vec::new();
    for site in 0..rng.random_range(1..=3) {
        for rack in 0..rng.random_range(1..=3) {
            hosts.extend(
                (0..rng.random_range(1..=4)).map(|host| format!("s{site}.r{rack}.h{host}")),
            );
        }
    }
    hosts
}

const RULES: [&str; 11] = [
    "",
    "--min-dist 2",
    "--min-dist 3",
    "--min-dist 4",
    "--at-most site=1",
    "--at-most site=2,rack=1",
    "--at-most s0=1,site=2",
    "--at-most site=2 --level cluster --weight *.d0=3.64",
    "--min-dist 2 --level cluster --at-most s0=2,s1=1",
    "--min-dist 2 --level cluster --at-most s0=2,s1=1 --weight s0.r0=4",
    "--min-dist 2 --level cluster --at-most site=1 --weight *.h0=8",
];

#[test]
fn advised_hosts_are_like_the_old_hosts() {
    let mut followed = 0;
    let mut overloaded = 0;
    for seed in seeds(depth::pick(2, 200)) {
        let mut rng = StdRng::seed_from_u64(seed);
        let hosts = draw_hosts(&mut rng);
        let volumes = rng.random_range(1..=3);
        let rules = RULES.choose(&mut rng).unwrap();
        let Some(cluster) = Cluster::new(&hosts, volumes, rules) else { continue };
        let low_maximum = format!("rebalance --max-load {}", 600 / (hosts.len() * volumes));
        for command in [
            "outlive 1 site",
            "outlive 2 racks",
            "outlive 2 hosts",
            "rebalance --replicas 5",
            "rebalance --down s1",
            "decommission s0.r1",
            &low_maximum,
        ] {
            for Followed { hint, old, new } in cluster.follow(command) {
                let case = format!("seed {seed}: {command} {rules}: {hint}\n{hosts:?}");
                assert_eq!(new.len(), bought_services(&hint), "{case}");
                let old_kinds = kinds_of_hosts(&old);
                assert!(kinds_of_hosts(&new).iter().all(|kind| old_kinds.contains(kind)), "{case}");
                assert!(are_like_the_largest(&new, &old), "{case}");
                overloaded += u32::from(2 * highest_load(&new) > 3 * highest_load(&old));
                followed += 1;
            }
        }
    }
    figures::coverage("followed", followed);
    figures::quality("new hosts with over 3/2 of the highest old load", overloaded);
}

/// Three sites, each with two racks of two hosts of three volumes.
fn three_sites(options: &str) -> Cluster {
    let hosts = iproduct!(["a", "b", "c"], 1..=2, 1..=2);
    let hosts = hosts.map(|(site, rack, host)| format!("{site}.r{rack}.h{host}")).collect_vec();
    Cluster::new(&hosts, 3, &format!("--at-most site=1 {options}")).unwrap()
}

#[test]
fn new_hosts_are_spread_over_the_racks() {
    let Followed { hint, new, .. } = three_sites("").follow("rebalance --max-load 15").remove(0);
    assert_eq!(first_line(&hint), "add 6 hosts with 3 volumes each, one in each rack");
    let racks = new.iter().map(|service| &service["location"].as_str().unwrap()[.."a.r1".len()]);
    assert_eq!(racks.counts().into_values().collect_vec(), [3; 6]);
}

#[test]
fn a_lost_site_gets_a_successor_with_its_weights_and_maximum_loads() {
    let cluster = three_sites("--level cluster --weight a=4 --max-load *.d0=10");
    let Followed { new, .. } = cluster.follow("rebalance --down a").remove(0);
    assert_eq!(kinds_of_hosts(&new), [[Some(4); 3]]);
    let loads = new.iter().map(|service| service["load"].as_u64().unwrap()).sorted();
    assert_eq!(loads.dedup_with_count().collect_vec(), [(4, 10), (8, 27)]);
}

#[test]
fn a_successor_has_the_size_of_the_lost_site() {
    let sizes = [("a", 1), ("b", 3), ("c", 6)].into_iter();
    let hosts =
        sizes.flat_map(|(site, size)| (0..size).map(move |host| format!("{site}.r.h{host}")));
    let cluster = Cluster::new(&hosts.collect_vec(), 1, "--at-most site=1").unwrap();
    let size_without = |site| cluster.follow(&format!("decommission {site}"))[0].new.len();
    assert_eq!(["a", "b", "c"].map(size_without), [1, 3, 6]);
}

/// Each site needs its three hosts for the 256 bases, and one of its racks has two of them.
#[test]
fn a_successor_with_uneven_racks_has_no_spare_host() {
    let hosts = iproduct!(["a", "b", "c"], ["r1.h1", "r1.h2", "r2.h3"]);
    let hosts = hosts.map(|(site, host)| format!("{site}.{host}")).collect_vec();
    let cluster = Cluster::new(&hosts, 1, "--at-most site=1 --max-load 86").unwrap();
    let Followed { new, hint, .. } = cluster.follow("rebalance --down a").remove(0);
    assert_eq!(new.len(), 3, "{hint}");
}

/// The lost site has three of the five racks, and the host that is alone in its rack has twice the usual load.
#[test]
fn the_successor_of_a_busy_site_is_as_busy() {
    let racks = [("s0.r0", 3), ("s0.r1", 2), ("s1.r0", 2), ("s1.r1", 1), ("s1.r2", 2)].into_iter();
    let hosts = racks.flat_map(|(rack, size)| (0..size).map(move |host| format!("{rack}.h{host}")));
    let cluster = Cluster::new(&hosts.collect_vec(), 3, "--min-dist 3 --level rack").unwrap();
    let Followed { old, new, hint } = cluster.follow("rebalance --down s1").remove(0);
    let (lost, remaining): (Vec<_>, Vec<_>) = old
        .into_iter()
        .partition(|service| service["location"].as_str().unwrap().starts_with("s1"));
    assert_eq!(
        [remaining, lost, new].map(|services| highest_load(&services) >> 32),
        [26, 52, 52],
        "{hint}"
    );
}

#[test]
fn a_successor_has_the_largest_hosts_of_the_cluster() {
    let cluster = three_sites("--level cluster --weight b.r1.h1=8 --weight a.r2=6");
    let Followed { new, .. } = cluster.follow("rebalance --down a").remove(0);
    assert_eq!(kinds_of_hosts(&new), [[Some(8); 3]]);
    // The site had the weight 42.
    assert_eq!(new.len(), 6);
}

/// The new hosts make room in the other sites. In `a`, the host without the low maximum takes the rest.
#[test]
fn a_purchase_that_lowers_the_room_says_so() {
    let cluster = three_sites("--level cluster --weight b=2 --max-load a.r1.h1=200");
    let Followed { hint, old, new } = cluster.follow("rebalance --max-load 15").remove(0);
    let replicas: u64 = old.iter().chain(&new).filter_map(|service| service["load"].as_u64()).sum();
    let room = replicas / 3 / (highest_load(&old) >> 32);
    assert!(hint.contains(&format!("but this leaves room for {room}.")), "{hint}");
}
