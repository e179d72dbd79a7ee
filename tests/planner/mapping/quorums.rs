//! Which bases of a mapping are dead or have no quorum, and whether the mapping was made for fewer
//! digits. The tests compare the library's answers for random mappings with a plain recount.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Base, CheckOptions, Digits, PrefixMapping, Service, Topology};
use proptest::prelude::*;

use crate::instance::{Instance, Size, for_all_core, instances};
use crate::notation::digits;
use crate::{depth, domains, figures};

/// The numbers of different services of a base.
struct Replicas {
    all: usize,
    up: usize,
}

fn count_replicas(mapping: &PrefixMapping, topology: &Topology, base: Base) -> Replicas {
    let mut all = BTreeSet::new();
    let mut up = BTreeSet::new();
    for name in mapping.services_of(base) {
        let service = domains::find(topology, name);
        let address = service.map_or(name, Service::address);
        all.insert(address);
        if service.is_some_and(Service::is_up) {
            up.insert(address);
        }
    }
    Replicas { all: all.len(), up: up.len() }
}

#[test]
fn dead_bases_and_bases_without_quorum_match_a_recount() {
    let mut total_dead = 0;
    let mut total_without_quorum = 0;
    for_all_core(2_000, instances(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let mut dead = Vec::new();
        let mut without_quorum = Vec::new();
        for base in mapping.digits().bases() {
            let replicas = count_replicas(mapping, topology, base);
            // A missing base is in neither list.
            if replicas.all == 0 {
                continue;
            }
            if replicas.up == 0 {
                dead.push(base);
            }
            let quorum = replicas.all / 2 + 1;
            if replicas.up < quorum {
                without_quorum.push(base);
            }
        }

        let report = mapping.check(topology, &CheckOptions::new(*rules));
        assert_eq!(report.dead(), dead.len() as u64);
        assert_eq!(report.without_quorum(), without_quorum.len() as u64);
        assert_eq!(mapping.dead_bases(topology), dead);
        assert_eq!(mapping.bases_without_quorum(topology), without_quorum);
        total_dead += dead.len();
        total_without_quorum += without_quorum.len();
    });
    figures::coverage("total dead", total_dead);
    figures::coverage("alive without a quorum", total_without_quorum - total_dead);
}

/// Whether all bases that share their first `digits` have the same services.
fn siblings_agree(mapping: &PrefixMapping, digits: Digits) -> bool {
    let coarse = |base: Base| Base::of(base.first_prefix(), digits);
    let mut neighbours = mapping.digits().bases().tuple_windows();
    neighbours
        .all(|(a, b)| coarse(a) != coarse(b) || mapping.services_of(a).eq(mapping.services_of(b)))
}

proptest! {
    #![proptest_config(depth::core_config(200))]

    #[test]
    fn coarser_digits_are_the_fewest_at_which_siblings_agree(
        made_for in 0..3_u8,
        services in prop::collection::vec(0..3_u8, 256),
        odd_base in prop::option::of(0..256_usize),
    ) {
        // The mapping is made for 0 to 2 digits, and read with 2. One base may get a service of its
        // own. The service 0 stands for a missing base.
        let rows = digits(2).bases().map(|base| {
            let coarse = Base::of(base.first_prefix(), digits(made_for));
            let service = if Some(base.index()) == odd_base { 9 } else { services[coarse.index()] };
            (base, (service > 0).then(|| service.to_string()))
        });
        let mapping = PrefixMapping::from_rows(digits(2), rows).unwrap();

        let expected = (0..2).map(digits).find(|&fewer| siblings_agree(&mapping, fewer));
        prop_assert_eq!(mapping.coarser_digits(), expected);
    }
}
