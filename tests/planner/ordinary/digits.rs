//! A dump doesn't state its digits. So the result of a bootstrap or a plan has to show them, and no
//! guard may suspect it.

use itertools::Itertools;
use meta0::files::RulesFile;
use meta0::review::Wish;
use meta0::{BootstrapOptions, PrefixMapping, RebalanceOptions, Rules, Topology};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::cases;
use crate::figures;
use crate::notation::{digits, topology};

/// So many hosts with one service each, in turn in so many racks.
fn hosts(count: usize, racks: usize, weights: &[u16]) -> Topology {
    let host = |n: usize| format!("h{n}=r{}.h{n}.v*{}", n % racks, weights[n % weights.len()]);
    topology(&(0..count).map(host).join(" "))
}

/// Reads the dump of a mapping without its digits, as each command does. Panics if it gets other digits, or
/// if a guard suspects it. Returns false if all bases are alike, which shows no digits.
#[track_caller]
fn assert_is_accepted(mapping: &PrefixMapping, cluster: &Topology, case: &str) -> bool {
    if mapping.iter().map(|(_, row)| row.collect_vec()).all_equal() {
        return false;
    }
    let services = serde_json::to_string(cluster.services()).unwrap();
    let setup = RulesFile::default().apply(&services, &mapping.to_json()).unwrap();
    assert_eq!(setup.mapping.digits(), mapping.digits(), "{case}");
    assert_eq!(setup.review(&Wish::check()).unwrap().mistakes, [], "{case}");
    true
}

/// Bootstraps a cluster, and then changes its size twice. Returns the number of mappings that show digits.
fn judge_life(seed: u64, rng: &mut StdRng) -> usize {
    let racks = *[1, 2, 4, 8].choose(rng).unwrap();
    let weights: &[u16] = [&[1][..], &[1], &[1, 2], &[100, 101, 99]].choose(rng).unwrap();
    let first = rng.random_range(3..=8);
    let rules = Rules::new(if first >= 5 && rng.random() { 5 } else { 3 }).unwrap();
    let digits = digits(*[1, 2, 2, 3, 3, 4].choose(rng).unwrap());
    let mut cluster = hosts(first, racks, weights);
    let mut mapping =
        PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules)).unwrap();

    let mut judged = usize::from(assert_is_accepted(&mapping, &cluster, &format!("seed {seed}")));
    for step in 1..=2 {
        let size = rng.random_range(rules.replicas().into()..=8);
        let old_size = cluster.services().len();
        let leaves_one_service_in_each_rack = size == racks && size < old_size;
        if leaves_one_service_in_each_rack {
            // See the known gap below.
            break;
        }
        cluster = hosts(size.max(old_size), racks, weights);
        let mut options =
            RebalanceOptions::new(rules).drain((size..old_size).map(|n| format!("h{n}")));
        if rng.random_ratio(1, 3) {
            options = options.max_moves(*[1, 16, 100, 256].choose(rng).unwrap());
        }
        mapping = mapping.apply(&mapping.rebalance(&cluster, &options).unwrap()).unwrap();
        judged += usize::from(assert_is_accepted(
            &mapping,
            &cluster,
            &format!("seed {seed}, step {step}"),
        ));
    }
    judged
}

#[test]
fn no_guard_suspects_the_result_of_a_bootstrap_or_a_plan() {
    let judged: usize = cases(600).map(|(seed, mut rng)| judge_life(seed, &mut rng)).sum();
    figures::coverage("mappings that show their digits", judged);
}

/// A bootstrap gives blocks of 16 bases the same racks. The drain leaves nothing else that tells them apart.
#[test]
fn known_gap_a_drain_to_one_service_in_each_rack_can_hide_a_digit() {
    let cluster = hosts(8, 4, &[1]);
    let first =
        PrefixMapping::bootstrap(&cluster, digits(3), &BootstrapOptions::default()).unwrap();
    let options = RebalanceOptions::default().drain(["h4", "h5", "h6", "h7"]);
    let after = first.apply(&first.rebalance(&cluster, &options).unwrap()).unwrap();
    assert_eq!(after.with_fewest_digits().digits(), digits(2));
}

/// These bootstraps have ranges of 256 or 128 equal bases.
#[test]
fn ranges_of_equal_bases_are_not_taken_for_stray_prefixes() {
    for (count, racks, replicas) in [(4, 1, 3), (4, 2, 3), (8, 1, 5)] {
        let cluster = hosts(count, racks, &[1]);
        let options = BootstrapOptions::new(Rules::new(replicas).unwrap());
        let mapping = PrefixMapping::bootstrap(&cluster, digits(4), &options).unwrap();
        assert!(assert_is_accepted(&mapping, &cluster, &format!("{count} hosts in {racks} racks")));
    }
}
