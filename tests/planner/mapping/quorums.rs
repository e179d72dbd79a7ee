//! What a mapping says of itself before anything is planned: which bases are dead or lack
//! a quorum, and whether it was made for fewer digits.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Base, CheckOptions, Digits, PrefixMapping, Service, Topology};
use proptest::prelude::*;

use crate::depth;
use crate::instance::{Instance, Size, for_all, instances};

/// How many services a base names, and how many of them are up.
fn count(mapping: &PrefixMapping, topology: &Topology, base: Base) -> (usize, usize) {
    let service = |name: &str| topology.find(name).map(|at| &topology.services()[at.index()]);
    let (mut names, mut up) = (BTreeSet::new(), BTreeSet::new());
    for name in mapping.services_of(base) {
        let known = service(name);
        names.insert(known.map_or(name, Service::address));
        up.extend(known.filter(|service| service.is_up()).map(Service::address));
    }
    (names.len(), up.len())
}

#[test]
fn bases_are_dead_or_without_quorum_by_a_recount() {
    let mut found = [0, 0];
    for_all(2_000, instances(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let bases = |holds: fn(usize, usize) -> bool| -> Vec<_> {
            let counts = |base: &Base| count(mapping, topology, *base);
            let is_so = |base: &Base| counts(base).0 > 0 && holds(counts(base).0, counts(base).1);
            mapping.digits().bases().filter(is_so).collect()
        };
        let (dead, without) = (bases(|_, up| up == 0), bases(|all, up| up < all / 2 + 1));
        found = [found[0] + dead.len(), found[1] + without.len()];
        let report = mapping.check(topology, &CheckOptions::new(*rules));
        let counts = [dead.len(), without.len()].map(|count| count as u64);
        assert_eq!([report.dead(), report.without_quorum()], counts);
        assert_eq!(mapping.dead_bases(topology), dead);
        assert_eq!(mapping.bases_without_quorum(topology), without);
    });
    assert_if_deep!(found[0] > 100 && found[1] > 2 * found[0], "{found:?}");
}

/// The fewest digits at which no base has prefixes that differ, each compared.
fn fewest_digits(mapping: &PrefixMapping) -> Digits {
    let own = mapping.digits();
    let row = |base: Base| mapping.services_of(base).collect::<Vec<_>>();
    let agree = |digits: &Digits| {
        own.bases().cartesian_product(own.bases()).all(|(a, b)| {
            let [of_a, of_b] = [a, b].map(|base| Base::of(base.first_prefix(), *digits));
            of_a != of_b || row(a) == row(b)
        })
    };
    (0..=own.get()).filter_map(Digits::new).find(agree).expect("its own at least")
}

proptest! {
    #![proptest_config(depth::config(200))]

    #[test]
    fn a_mapping_is_coarser_where_siblings_agree(
        made in 0..3_u8,
        names in prop::collection::vec(0..3_u8, 256),
        changed in prop::option::of(0..256_usize),
    ) {
        let (made, read) = (Digits::new(made).unwrap(), Digits::new(2).unwrap());
        let rows = read.bases().map(|base| {
            let name = names[Base::of(base.first_prefix(), made).index()];
            // One base may be on its own, and one name stands for none.
            let name = if Some(base.index()) == changed { 9 } else { name };
            (base, (name > 0).then(|| name.to_string()))
        });
        let mapping = PrefixMapping::from_rows(read, rows).unwrap();
        let fewest = fewest_digits(&mapping);
        prop_assert_eq!(mapping.coarser_digits(), Some(fewest).filter(|&it| it < read));
    }
}
