//! A hold or a put lock passes. So it must do no lasting harm, and must not hide uneven loads.

use meta0::files::Setup;
use meta0::review::{Concern, Review, Setting, Verdict, Wish};
use meta0::{CheckOptions, Level, Plan, PrefixMapping, RebalanceOptions};
use rand::RngExt;
use rand::seq::IndexedRandom;

use super::cases;
use crate::domains::put_locked;
use crate::instance::{Cluster, Policy};
use crate::notation::digits;

#[test]
fn an_equal_growth_with_a_hold_makes_no_loss_fatal() {
    for (seed, mut rng) in cases(1_000) {
        let shapes: [(&[usize], _); 3] =
            [(&[3], Level::Rack), (&[1, 1, 1], Level::Site), (&[2, 2, 2], Level::Site)];
        let &(racks, level) = shapes.choose(&mut rng).unwrap();
        let mut cluster = Cluster::regular(racks, rng.random_range(2..=4), rng.random_range(1..=3));
        cluster.policy =
            *[Policy::Default, Policy::Hosts, Policy::Spread].choose(&mut rng).unwrap();
        let mapping = cluster.bootstrap(digits(2), seed);
        cluster.grow_evenly();
        let host = cluster.any_host(&mut rng);

        let healthy = cluster.topology();
        let free = RebalanceOptions::new(cluster.rules());
        let mut variants = vec![
            (healthy.clone(), free.clone().hold(&host)),
            (put_locked(healthy.clone(), &host), RebalanceOptions::default()),
        ];
        // An empty host that is down counts as absent.
        if mapping.managed_bases(&host[0]).count() > 0 {
            variants.push((healthy.with_down_named(&host).unwrap(), free.hold(&host)));
        }
        for (topology, options) in variants {
            let plan = mapping.rebalance(&topology, &options).unwrap();
            let stored = Plan::from_json(plan.to_json()).unwrap();
            assert!(stored.verify(&mapping, &topology).unwrap().is_minimal());
            let after = mapping.apply(&plan).unwrap();
            let check = after.check(&healthy, &CheckOptions::new(cluster.rules()));
            assert_eq!(check.tolerated(level), Some(1), "{host:?} in {cluster:?}");
        }
    }
}

/// The even caps of the remaining services alone would leave the last host of the site no replica.
#[test]
fn held_hosts_that_are_down_keep_the_even_cap_of_their_site() {
    let cluster = Cluster::regular(&[4, 2], 1, 1);
    let mapping = cluster.bootstrap(digits(2), 0);
    let away = ["h0d0", "h1d0", "h2d0"];
    let topology = cluster.topology().with_down_named(away).unwrap();
    let options = RebalanceOptions::new(cluster.rules()).hold(away);
    assert!(mapping.rebalance(&topology, &options).unwrap().is_empty());
}

/// Three racks have a host with all 256 bases, and an empty one: `h3` to `h5`.
fn doubled() -> Setup {
    let mut cluster = Cluster::regular(&[3], 1, 1);
    cluster.policy = Policy::Capped;
    let mapping = cluster.bootstrap(digits(2), 0);
    cluster.grow_evenly();
    Setup::new(cluster.topology(), mapping, RebalanceOptions::new(cluster.rules()))
}

fn advised(review: &Review, concern: Concern) -> (&[Setting], usize) {
    let advice = review.advice_against(review.find(concern).unwrap()).unwrap();
    (&advice.proposal.settings, advice.review.plan.moves())
}

#[test]
fn a_check_ignores_a_hold_and_names_it() {
    let mut setup = doubled();
    setup.options = setup.options.hold(["h0d0"]);
    setup.mapping = setup.review(&Wish::rebalance()).unwrap().after;

    let check = setup.review(&Wish::check()).unwrap();
    assert_eq!(check.verdict, Verdict::NotOk);
    assert_eq!(check.find(Concern::Hold).unwrap().names, ["h0d0"]);
    // A rebalance with the hold would move nothing.
    assert!(check.advice.iter().all(|advice| advice.review.plan.moves() > 0));
    let (settings, moves) = advised(&check, Concern::Hold);
    assert!(settings.contains(&Setting::NoHold));
    assert_eq!(moves, 128);
}

#[test]
fn a_growth_relieves_locked_services_without_a_question() {
    let mut setup = doubled();
    setup.topology = put_locked(setup.topology, &["h0d0", "h1d0", "h2d0"].map(String::from));
    assert!(!setup.review(&Wish::check()).unwrap().safety.check_after.is_clean());
    assert_eq!(setup.review(&Wish::rebalance()).unwrap().approved_plan().unwrap().moves(), 384);
}

#[test]
fn a_bootstrap_with_a_lock_passes_the_review() {
    for (seed, mut rng) in cases(1_000) {
        let cluster = Cluster::draw(&mut rng, 3, 2).mostly_default(&mut rng);
        let topology = put_locked(cluster.topology(), &cluster.any_host(&mut rng));
        let options = RebalanceOptions::new(cluster.rules());
        let mut setup = Setup::new(topology, PrefixMapping::new(digits(2)), options);
        setup.mapping = setup.review(&Wish::bootstrap(seed)).unwrap().after;
        assert_eq!(setup.review(&Wish::check()).unwrap().verdict, Verdict::Ok, "{cluster:?}");
    }
}
