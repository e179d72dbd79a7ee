//! A controller that follows the guide gets through ordinary events without a person.

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::review::{Concern, Objection, Review, Verdict, Wish};
use meta0::{BootstrapOptions, Plan, PrefixMapping, RebalanceOptions};
use rand::RngExt;
use rand::seq::{IndexedRandom, index};
use serde_json::json;

use super::cases;
use crate::domains::put_locked;
use crate::instance::{Cluster, Policy};
use crate::notation::digits;

/// The function of the guide.
fn next_step(review: &Review) -> Result<&Plan, Objection> {
    let is_progress =
        matches!(review.verdict, Verdict::Partly | Verdict::Done) && !review.plan.is_empty();
    let is_idle = review.plan.is_empty() && review.safety.check_after.is_clean();
    match review.approved_plan() {
        Err(Objection::Drawback(drawback)) => match drawback.concern {
            Concern::Unfinished if is_progress || is_idle => Ok(&review.plan),
            Concern::Lock if is_idle => Ok(&review.plan),
            _ => Err(Objection::Drawback(drawback)),
        },
        result => result,
    }
}

#[test]
fn the_guide_has_the_function_that_is_tested() {
    let function = |text: &'static str| {
        let start = text.find("fn next_step").unwrap();
        text[start..].split_once("\n}\n").unwrap().0
    };
    let guide = include_str!("../../../src/guide/guards.md");
    assert_eq!(function(guide), function(include_str!("controller.rs")));
}

/// Carries out the next step, which has to move replicas. The night after it has nothing to do.
fn advance(setup: &mut Setup, case: &str) {
    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = next_step(&review).unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.moves() > 0, "{case}");
    assert_eq!(plan.warnings(&setup.mapping, &setup.topology).unwrap(), [], "{case}");
    setup.mapping = setup.mapping.apply(plan).unwrap();

    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = next_step(&review).unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.is_empty(), "{case}");
}

/// The rules of each row of the manual's table, and the racks by site of clusters that it is for.
const RECOMMENDED: [(&str, &[&[usize]]); 5] = [
    ("--level cluster --min-dist 2", &[&[1]]),
    ("--level rack --min-dist 2 --at-most rack=2", &[&[2]]),
    ("--level cluster --min-dist 3", &[&[3], &[4], &[5]]),
    (
        "--level cluster --min-dist 2 --at-most main=2,backup=1,rack=1",
        &[&[1, 1], &[2, 1], &[2, 2], &[4, 2]],
    ),
    ("--level cluster --min-dist 2 --at-most site=1", &[&[1, 1, 1], &[2, 2, 2]]),
];

#[test]
fn the_manual_recommends_the_rules_that_are_tested() {
    let manual = include_str!("../../../docs/usage.md");
    let (_, section) = manual.split_once("### Recommended rules").unwrap();
    let table = section.split("\n\n").find(|paragraph| paragraph.starts_with('|')).unwrap();
    let rules: Vec<_> = table.lines().filter_map(|row| row.split('`').nth(1)).collect();
    assert_eq!(rules, RECOMMENDED.map(|(rules, _)| rules));
}

/// The rules of a row as it stands, with the sites of a generated cluster.
fn rules_of_row(options: &str) -> RulesFile {
    let mut file = json!({"digits": 2});
    let options = options.replace("main", "s0").replace("backup", "s1");
    for (option, value) in options.split(' ').tuples() {
        let key = option.trim_start_matches("--").replace('-', "_");
        let caps = value.split(',').filter_map(|cap| cap.split_once('='));
        file[key] = if value.contains('=') { caps.collect() } else { json!(value) };
    }
    serde_json::from_value(file).unwrap()
}

#[test]
fn a_controller_gets_through_a_growth_and_a_dead_host() {
    for ((seed, mut rng), (row, shapes)) in cases(1_400).zip(RECOMMENDED.iter().cycle()) {
        let racks = shapes.choose(&mut rng).unwrap();
        // A rack has to hold its replicas on different hosts, without the closed and the dead one.
        let least_hosts = match racks {
            [1] => 4,
            [2] | [1, 1] => 3,
            _ => 2,
        };
        let hosts_per_rack = rng.random_range(least_hosts..=least_hosts + 2);
        let mut cluster = Cluster::regular(racks, hosts_per_rack, rng.random_range(1..=3));
        // The manual leaves this cap out if the main site has one rack.
        let file = rules_of_row(if racks[0] == 1 { row.trim_end_matches(",rack=1") } else { row });
        let rules = file.rules().unwrap();
        let first = BootstrapOptions::new(rules).seed(seed);
        let capped = |cluster: &Cluster| file.weigh(&cluster.topology()).unwrap();
        let mapping = PrefixMapping::bootstrap(&capped(&cluster), digits(2), &first).unwrap();
        let old_hosts = index::sample(&mut rng, racks.iter().sum::<usize>() * hosts_per_rack, 2);
        let closed = cluster.host(old_hosts.index(0));
        let dead = cluster.host(old_hosts.index(1));
        cluster.grow_evenly();

        let free = RebalanceOptions::new(rules);
        for (state, topology, options) in [
            ("free", capped(&cluster), free.clone()),
            ("locked", put_locked(capped(&cluster), &closed), free.clone()),
            ("held", capped(&cluster), free.hold(&closed)),
        ] {
            let case = format!("seed {seed}, {racks:?}, {closed:?} {state}");
            let mut setup = Setup::new(topology, mapping.clone(), options);
            advance(&mut setup, &case);

            setup.topology = setup.topology.with_down_named(&dead).unwrap();
            advance(&mut setup, &format!("{case}, {dead:?} dead"));
            let left = dead.iter().flat_map(|service| setup.mapping.managed_bases(service));
            assert_eq!(left.count(), 0, "{case}");
        }
    }
}

#[test]
fn a_host_returns_to_one_of_two_racks_without_a_warning_if_they_have_three_hosts() {
    let rules = rules_of_row(RECOMMENDED[1].0).rules().unwrap();
    let is_approved = |hosts_per_rack| {
        let cluster = Cluster::regular(&[2], hosts_per_rack, 1);
        let without_host = cluster.topology().without_named(cluster.host(0)).unwrap();
        let first = BootstrapOptions::new(rules);
        let mapping = PrefixMapping::bootstrap(&without_host, digits(2), &first).unwrap();
        let setup = Setup::new(cluster.topology(), mapping, RebalanceOptions::new(rules));
        setup.review(&Wish::rebalance()).unwrap().approved_plan().is_ok()
    };
    assert_eq!([2, 3].map(is_approved), [false, true]);
}

/// The review of a rebalance without the first host of two equal racks, which have no cap.
fn two_racks_without_a_host(hosts_per_rack: usize, is_dead: bool) -> Review {
    let mut cluster = Cluster::regular(&[2], hosts_per_rack, 1);
    cluster.policy = Policy::Hosts;
    let options = RebalanceOptions::new(cluster.rules());
    let mut setup = Setup::new(cluster.topology(), cluster.bootstrap(digits(2), 0), options);
    if is_dead {
        setup.topology = setup.topology.with_down_named(cluster.host(0)).unwrap();
    } else {
        setup.options = setup.options.drain(cluster.host(0));
    }
    setup.review(&Wish::rebalance()).unwrap()
}

#[test]
fn a_repair_that_improves_on_the_present_is_approved() {
    for hosts_per_rack in [3, 4, 10] {
        let repair = two_racks_without_a_host(hosts_per_rack, true);
        assert!(next_step(&repair).is_ok(), "{repair:?}");
        assert!(repair.find(Concern::LargerLoss).unwrap().bases > 128);

        // Without an outage, the same result is worse than the present.
        let drain = two_racks_without_a_host(hosts_per_rack, false);
        assert!(drain.find(Concern::LargerLoss).unwrap().is_warning);
    }
}

#[test]
fn an_empty_plan_needs_a_person_if_a_hold_keeps_replicas_down() {
    let cluster = Cluster::regular(&[1], 4, 1);
    let topology = cluster.topology().with_down_named(cluster.host(0)).unwrap();
    let options = RebalanceOptions::new(cluster.rules()).hold(cluster.host(0));
    let setup = Setup::new(topology, cluster.bootstrap(digits(1), 0), options);
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert!(review.plan.is_empty() && next_step(&review).is_err());
}
