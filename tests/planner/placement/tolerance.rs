//! With a tolerance, loads are as near to their shares as the same number of moves allows.
//!
//! The test changes the hosts and weights of a cluster, and plans a rebalance. It then looks for a
//! replica that could go to a host with less surplus over its share, without a further move.

use itertools::Itertools;
use meta0::reports::Band;
use meta0::{Base, BootstrapOptions, PrefixMapping, Tolerance, Topology};
use proptest::prelude::*;

use crate::bands::Bands;
use crate::notation::{self, digits, rebalancing, topology};
use crate::{depth, judge};

/// Three replicas of 256 bases.
const REPLICAS: u64 = 3 * 256;

/// Hosts with these weights. They are in one rack, so that no band of a domain binds. Their names
/// ascend, so the topology has the order of the weights.
fn cluster(weights: &[u64]) -> Topology {
    let host = |(index, weight)| format!("s{index:02}=h{index:02}.v*{weight}");
    topology(&weights.iter().enumerate().map(host).join(" "))
}

/// A host after the plan.
struct Host<'a> {
    address: &'a str,
    load: u64,
    band: Band,
    /// How far the load is above the middle of the rounded share, in half replicas.
    surplus: i64,
}

impl Host<'_> {
    fn holds(&self, mapping: &PrefixMapping, base: Base) -> bool {
        mapping.services_of(base).contains(&self.address)
    }
}

fn hosts<'a>(
    after: &PrefixMapping,
    topology: &'a Topology,
    weights: &[u64],
    bands: &Bands,
) -> Vec<Host<'a>> {
    let loads = judge::loads(after, topology);
    let services = topology.services();
    let total_weight: u64 = weights.iter().sum();

    let mut hosts = Vec::new();
    for (index, service) in services.iter().enumerate() {
        let load = loads[index];
        let share_floor = REPLICAS * weights[index] / total_weight;
        let share_ceil = (REPLICAS * weights[index]).div_ceil(total_weight);
        let surplus = (2 * load).cast_signed() - (share_floor + share_ceil).cast_signed();
        hosts.push(Host { address: service.address(), load, band: bands.services[index], surplus });
    }
    hosts
}

/// Whether the transfer of one replica makes two loads more even, and leaves both in their bands.
fn transfer_helps(from: &Host<'_>, to: &Host<'_>) -> bool {
    let differ_by_more_than_one_replica = from.surplus - to.surplus > 2;
    differ_by_more_than_one_replica
        && from.band.distance(from.load - 1) == 0
        && to.band.distance(to.load + 1) == 0
}

proptest! {
    #![proptest_config(depth::config(300))]

    #[test]
    fn no_change_without_a_further_move_makes_loads_more_even(
        old_weights in prop::collection::vec(1..4_u64, 10..16),
        new_weights in prop::collection::vec(1..4_u64, 10..16),
        per_cent in 2..40_u8,
    ) {
        let rules = notation::rules(3, 1).cluster_level();
        let bootstrap = BootstrapOptions::new(rules);
        let old_cluster = cluster(&old_weights);
        let before = PrefixMapping::bootstrap(&old_cluster, digits(2), &bootstrap).unwrap();

        let new_cluster = cluster(&new_weights);
        let tolerance: Tolerance = format!("{per_cent}%").parse().unwrap();
        let options = rebalancing(rules).tolerance(tolerance);
        let after = before.apply(&before.rebalance(&new_cluster, &options).unwrap()).unwrap();

        let bands = Bands::new(&new_cluster, digits(2), rules, tolerance).unwrap();
        let hosts = hosts(&after, &new_cluster, &new_weights, &bands);
        for (from, to) in hosts.iter().cartesian_product(&hosts) {
            if !transfer_helps(from, to) {
                continue;
            }
            for base in after.digits().bases() {
                if from.holds(&after, base) && !to.holds(&after, base) {
                    let takes_a_move = from.holds(&before, base) && !to.holds(&before, base);
                    prop_assert!(takes_a_move, "base {base}: {} to {}", from.address, to.address);
                }
            }
        }
    }
}
