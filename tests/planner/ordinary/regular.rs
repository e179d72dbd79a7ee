//! All regular clusters with up to 16 hosts, with the default of 4 digits. Each step of their lives
//! gets the result of the step before, through the review.

use itertools::{Itertools, iproduct};
use meta0::files::Setup;
use meta0::review::{Mistake, Review, Verdict, Wish};
use meta0::{Digits, PrefixMapping, RebalanceOptions, Strategy};

use crate::instance::{Cluster, Policy};
use crate::notation::digits;
use crate::{bands, depth, figures};

fn all_clusters() -> Vec<Cluster> {
    let policies = [Policy::Default, Policy::Capped, Policy::Degradation, Policy::FiveReplicas];
    let mut clusters = Vec::new();
    for (sites, racks, hosts, disks, policy) in iproduct!(1..=4, 1..=4, 1..=16, [1, 2, 4], policies)
    {
        if sites * racks * hosts > 16 {
            continue;
        }
        let cluster = regular(&vec![racks; sites], hosts, disks, policy);
        if bands::has_room(&cluster.topology(), cluster.rules(), 1) {
            clusters.push(cluster);
        }
    }
    clusters
}

fn regular(racks_by_site: &[usize], hosts: usize, disks: usize, policy: Policy) -> Cluster {
    let mut cluster = Cluster::regular(racks_by_site, hosts, disks);
    cluster.policy = policy;
    cluster
}

/// Panics if a guard suspects the mapping, unless all bases have the same services.
#[track_caller]
fn review(cluster: &Cluster, mapping: &PrefixMapping, wish: &Wish) -> Review {
    let options = RebalanceOptions::new(cluster.rules());
    let review = Setup::new(cluster.topology(), mapping.clone(), options).review(wish).unwrap();
    for mistake in &review.mistakes {
        let has_one_row = mapping.iter().map(|(_, row)| row.collect_vec()).all_equal();
        let is_about_digits = matches!(mistake, Mistake::FewerDigits { .. });
        assert!(has_one_row && is_about_digits, "{mistake}: {cluster:?}");
    }
    review
}

#[test]
fn each_step_accepts_the_result_of_the_step_before() {
    let clusters =
        if depth::is_deep() { all_clusters() } else { vec![regular(&[1], 4, 1, Policy::Default)] };
    figures::coverage("clusters", clusters.len());
    for mut cluster in clusters {
        let first = review(&cluster, &PrefixMapping::new(Digits::MAX), &Wish::bootstrap(0)).after;
        assert_eq!(review(&cluster, &first, &Wish::check()).verdict, Verdict::Ok, "{cluster:?}");

        cluster.add_host(0);
        let grown = review(&cluster, &first, &Wish::rebalance());
        assert!(grown.plan.is_minimal() && grown.safety.check_after.is_clean(), "{cluster:?}");

        let retired = review(&cluster, &grown.after, &Wish::decommission(cluster.host(0))).after;
        assert_eq!(retired.managed_bases("h0d0").count(), 0, "{cluster:?}");
        // The emptied host would count for the default caps, unless it is drained.
        let drained = RebalanceOptions::new(cluster.rules()).drain(cluster.host(0));
        let check =
            Setup::new(cluster.topology(), retired, drained).review(&Wish::check()).unwrap();
        assert!(check.safety.check_after.is_valid(), "{cluster:?}");
    }
}

/// A plan that took the bases in their order would change whole groups of 16.
#[test]
fn no_plan_for_equal_bases_looks_like_fewer_digits() {
    for (new_hosts, policy) in
        iproduct!([1, 2, 4], [Policy::Default, Policy::Hosts]).step_by(depth::pick(3, 1))
    {
        let mut cluster = regular(&[1], 3, 1, policy);
        let mapping = cluster.bootstrap(digits(2), 0);
        (0..new_hosts).for_each(|_| cluster.add_host(0));
        let topology = cluster.topology();
        let damaged = topology.with_down_named(["h0d0"]).unwrap();

        let plain = RebalanceOptions::new(cluster.rules());
        let replicas = |count| RebalanceOptions::new(cluster.rules().with_replicas(count).unwrap());
        let drain = plain.clone().drain(["h0d0"]);
        let changes =
            [drain.clone().hold(["h1d0"]), drain, plain, replicas(4), replicas(2), replicas(1)];
        let mut plans = Vec::new();
        for (topology, options, limit) in iproduct!([&topology, &damaged], changes, [32, 999]) {
            plans.extend(mapping.rebalance(topology, &options.max_moves(limit)));
        }
        for &strategy in Strategy::ALL {
            let options = meta0::DecommissionOptions::new(cluster.rules()).strategy(strategy);
            plans.push(mapping.decommission(&topology, ["h0d0"], &options).unwrap());
        }
        for plan in plans {
            let fits = mapping.apply(&plan).unwrap().coarser_digits();
            assert_ne!(fits, Some(digits(1)), "{new_hosts} new hosts: {:?}", plan.goal());
        }
    }
}
