//! A controller that takes each next step gets through ordinary events without a person.

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::review::{Concern, Objection, Relevance, Review, Wish};
use meta0::{BootstrapOptions, PrefixMapping, RebalanceOptions};
use rand::RngExt;
use rand::seq::index;
use serde_json::json;

use super::cases;
use crate::domains::put_locked;
use crate::instance::Cluster;
use crate::notation::digits;

/// Carries out the next step, which has to move replicas. The night after it has nothing to do.
fn advance(setup: &mut Setup, case: &str) {
    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = review.next_step().unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.moves() > 0, "{case}");
    assert_eq!(plan.warnings(&setup.mapping, &setup.topology).unwrap(), [], "{case}");
    setup.mapping = setup.mapping.apply(plan).unwrap();

    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = review.next_step().unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.is_empty(), "{case}");
}

/// The racks by site of some clusters.
const SHAPES: [&[usize]; 11] =
    [&[1], &[2], &[3], &[4], &[5], &[1, 1], &[2, 1], &[2, 2], &[4, 2], &[1, 1, 1], &[2, 2, 2]];

#[test]
fn a_controller_gets_through_a_growth_and_a_dead_host() {
    for ((seed, mut rng), &racks) in cases(1_400).zip(SHAPES.iter().cycle()) {
        // A rack has to hold its replicas on different hosts, without the closed and the dead one.
        let least_hosts = match racks {
            [1] => 4,
            [2] | [1, 1] => 3,
            _ => 2,
        };
        let hosts_per_rack = rng.random_range(least_hosts..=least_hosts + 2);
        let mut cluster = Cluster::regular(racks, hosts_per_rack, rng.random_range(1..=3));
        // The smaller of two sites is a backup: without its cap, a person has to decide when its loss
        // first stops a base. So is one site in half of the clusters with two equal ones.
        let has_backup = matches!(racks, [main, other] if rng.random() || main > other);
        let file: RulesFile = serde_json::from_value(if has_backup {
            json!({"at_most": {"s1": 1}})
        } else {
            json!({})
        })
        .unwrap();
        let rules = file.rules().unwrap();
        let first = BootstrapOptions::new(rules).seed(seed);
        let capped =
            |cluster: &Cluster| crate::notation::weighed(&file, &cluster.topology()).unwrap();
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

/// The review of a rebalance after the first of two racks has got more hosts. Each rack had two.
fn two_racks_with_new_hosts(count: usize) -> Review {
    let mut cluster = Cluster::regular(&[2], 2, 1);
    cluster.add_host(1);
    let mapping = cluster.bootstrap(digits(2), 0);
    (0..count).for_each(|_| cluster.add_host(0));
    let setup = Setup::new(cluster.topology(), mapping, RebalanceOptions::default());
    setup.review(&Wish::rebalance()).unwrap()
}

#[test]
fn a_loss_that_stops_more_than_twice_as_many_bases_needs_a_person() {
    let review = two_racks_with_new_hosts(3);
    let loss = review.find(Concern::LargerLoss).unwrap();
    assert_eq!((loss.bases, review.safety.grown[0].before), (224, 51));
    assert_eq!(review.next_step(), Err(Objection::Drawback(Box::new(loss.clone()))));
}

#[test]
fn a_loss_that_follows_the_loads_is_a_note_of_the_short_report() {
    for (hosts_per_rack, is_dead) in [3, 4, 10].into_iter().cartesian_product([false, true]) {
        let cluster = Cluster::regular(&[2], hosts_per_rack, 1);
        let mapping = cluster.bootstrap(digits(2), 0);
        let mut setup = Setup::new(cluster.topology(), mapping, RebalanceOptions::default());
        if is_dead {
            setup.topology = setup.topology.with_down_named(cluster.host(0)).unwrap();
        } else {
            setup.options = setup.options.drain(cluster.host(0));
        }
        let review = setup.review(&Wish::rebalance()).unwrap();
        assert!(review.approved_plan().is_ok(), "{review:?}");
        let loss = review.find(Concern::LargerLoss).unwrap();
        assert!(loss.bases > 128 && loss.relevance == Relevance::Normal, "{review:?}");
    }
}

#[test]
fn an_empty_plan_needs_a_person_if_a_hold_keeps_replicas_down() {
    let cluster = Cluster::regular(&[1], 4, 1);
    let topology = cluster.topology().with_down_named(cluster.host(0)).unwrap();
    let options = RebalanceOptions::new(cluster.rules()).hold(cluster.host(0));
    let setup = Setup::new(topology, cluster.bootstrap(digits(1), 0), options);
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert!(review.plan.is_empty() && review.next_step().is_err());
}
