//! A controller that follows the guide gets through ordinary events without a person.

use meta0::files::Setup;
use meta0::review::{Concern, Objection, Review, Verdict, Wish};
use meta0::{BootstrapOptions, Level, Plan, PrefixMapping, RebalanceOptions};
use rand::RngExt;
use rand::seq::{IndexedRandom, index};

use super::cases;
use crate::domains::put_locked;
use crate::instance::{Cluster, Policy};
use crate::notation::digits;

/// The function of the guide.
fn next_step(review: &Review) -> Result<&Plan, Objection> {
    let is_progress =
        matches!(review.verdict, Verdict::Partly | Verdict::Done) && !review.plan.is_empty();
    match review.approved_plan() {
        Err(Objection::Drawback(left)) if left.concern == Concern::Unfinished && is_progress => {
            Ok(&review.plan)
        }
        result => result,
    }
}

/// Carries out the next step, which has to move replicas.
fn advance(setup: &mut Setup, case: &str) {
    let review = setup.review(&Wish::rebalance()).unwrap();
    let plan = next_step(&review).unwrap_or_else(|objection| panic!("{objection}: {case}"));
    assert!(plan.moves() > 0, "{case}");
    assert_eq!(plan.warnings(&setup.mapping, &setup.topology).unwrap(), [], "{case}");
    setup.mapping = setup.mapping.apply(plan).unwrap();
}

#[test]
fn a_controller_gets_through_a_growth_and_a_dead_host() {
    for (seed, mut rng) in cases(1_000) {
        let shapes: [&[usize]; 7] = [&[3], &[4], &[5], &[2, 1], &[4, 2], &[1, 1, 1], &[2, 2, 2]];
        let racks = shapes.choose(&mut rng).unwrap();
        let hosts_per_rack = rng.random_range(2..=4);
        let mut cluster = Cluster::regular(racks, hosts_per_rack, rng.random_range(1..=3));
        cluster.policy = Policy::Recommended;
        // The manual recommends this cap for two sites too, if their racks suffice.
        let rules = cluster.rules().at_most(Level::Rack, 1).unwrap();
        let first = BootstrapOptions::new(rules).seed(seed);
        let mapping = PrefixMapping::bootstrap(&cluster.topology(), digits(2), &first).unwrap();
        let old_hosts = index::sample(&mut rng, racks.iter().sum::<usize>() * hosts_per_rack, 2);
        let closed = cluster.host(old_hosts.index(0));
        let dead = cluster.host(old_hosts.index(1));
        cluster.grow_evenly();

        let free = RebalanceOptions::new(rules);
        for (state, topology, options) in [
            ("free", cluster.topology(), free.clone()),
            ("locked", put_locked(cluster.topology(), &closed), free.clone()),
            ("held", cluster.topology(), free.hold(&closed)),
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
