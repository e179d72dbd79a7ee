//! With a tolerance, loads are as near to their shares as the same number of moves allows.

use itertools::Itertools;
use meta0::{BootstrapOptions, PrefixMapping, RebalanceOptions, Rules, Tolerance, Topology};
use proptest::prelude::*;

use crate::bands::Bands;
use crate::notation::{digits, topology};
use crate::{depth, judge};

/// Hosts in one rack with these weights, so that no band of a domain binds. Their names ascend.
fn hosts(weights: &[u64]) -> Topology {
    let host = |(at, weight)| format!("s{at:02}=h{at:02}.v*{weight}");
    topology(&weights.iter().enumerate().map(host).join(" "))
}

proptest! {
    #![proptest_config(depth::config(300))]

    #[test]
    fn no_change_without_a_further_move_makes_loads_more_even(
        old in prop::collection::vec(1..4_u64, 10..16),
        new in prop::collection::vec(1..4_u64, 10..16),
        per_cent in 2..40_u8,
    ) {
        let rules = Rules::default().cluster_level();
        let first = BootstrapOptions::new(rules);
        let before = PrefixMapping::bootstrap(&hosts(&old), digits(2), &first).unwrap();
        let cluster = hosts(&new);
        let tolerance: Tolerance = format!("{per_cent}%").parse().unwrap();
        let options = RebalanceOptions::new(rules).tolerance(tolerance);
        let after = before.apply(&before.rebalance(&cluster, &options).unwrap()).unwrap();

        let loads = judge::loads(&after, &cluster);
        let bands = Bands::new(&cluster, digits(2), rules, tolerance).unwrap().services;
        let weight: u64 = new.iter().sum();
        // In half replicas, from the middle of the rounded share.
        let above_share = |at: usize| {
            let replicas = 3 * 256 * new[at];
            (2 * loads[at]).cast_signed() - (replicas / weight + replicas.div_ceil(weight)).cast_signed()
        };
        for (from, to) in (0..new.len()).cartesian_product(0..new.len()) {
            if above_share(from) - above_share(to) <= 2
                || bands[from].distance(loads[from] - 1) + bands[to].distance(loads[to] + 1) > 0
            {
                continue;
            }
            for base in after.digits().bases() {
                let holds = |mapping: &PrefixMapping, at: usize| {
                    mapping.services_of(base).contains(&cluster.services()[at].address())
                };
                let is_possible = holds(&after, from) && !holds(&after, to);
                let takes_a_move = holds(&before, from) && !holds(&before, to);
                prop_assert!(!is_possible || takes_a_move, "base {base}: {from} to {to}");
            }
        }
    }
}
