//! The default rules, and the same caps if they are stated. The difference is the price of finding them.

use std::num::NonZeroU16;

use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Digits, PrefixMapping, RebalanceOptions,
    Rules, Topology,
};

use super::cluster::slices;
use super::rebalance::grown;
use super::{Case, Run, Size, run};
use crate::fixture;

const SIZES: &[Size] = &[Size::new(96, 3), Size::new(1000, 3)];

pub(super) const CASES: [Case; 10] = [
    Case::new("bootstrap-default", SIZES, |size| bootstrap(size, Rules::default())),
    Case::new("bootstrap-stated", SIZES, |size| bootstrap(size, stated(size))),
    Case::new("check-default", SIZES, |size| check(size, Rules::default())),
    Case::new("check-stated", SIZES, |size| check(size, stated(size))),
    Case::new("rebalance-join-default", SIZES, |size| join(size, Rules::default())),
    Case::new("rebalance-join-stated", SIZES, |size| join(size, stated(size))),
    Case::new("decommission-default", SIZES, |size| decommission(size, Rules::default())),
    Case::new("decommission-stated", SIZES, |size| decommission(size, stated(size))),
    Case::new("rebalance-neighbours-default", SIZES, |size| {
        repair_neighbours(size, Rules::default())
    }),
    Case::new("rebalance-neighbours-stated", SIZES, |size| repair_neighbours(size, stated(size))),
];

fn stated(size: Size) -> Rules {
    Rules::default().in_force(&fixture::cluster(size.services), Digits::MAX).to_rules()
}

fn bootstrap(size: Size, rules: Rules) -> Run {
    let cluster = fixture::cluster(size.services);
    let options = BootstrapOptions::new(rules);
    run(move || PrefixMapping::bootstrap(&cluster, Digits::MAX, &options).unwrap())
}

fn check(size: Size, rules: Rules) -> Run {
    let cluster = fixture::cluster(size.services);
    let mapping = fixture::mapping(size.services);
    run(move || mapping.check(&cluster, &CheckOptions::new(rules)))
}

fn join(size: Size, rules: Rules) -> Run {
    rebalance(fixture::mapping(size.services), fixture::cluster(grown(size)), rules)
}

fn decommission(size: Size, rules: Rules) -> Run {
    let cluster = fixture::cluster(size.services);
    let mapping = fixture::mapping(size.services);
    let options = DecommissionOptions::new(rules);
    run(move || mapping.decommission(&cluster, ["10.0.0.1:6001"], &options).unwrap())
}

/// Each base is on neighbours in the sorted list, and the disks have three sizes.
fn repair_neighbours(size: Size, rules: Rules) -> Run {
    let weights = [1, 2, 4, 2, 1].map(|weight| NonZeroU16::new(weight).unwrap());
    let equal = fixture::cluster(size.services);
    let services = equal.services().iter().cloned().zip(weights.into_iter().cycle());
    let cluster = Topology::new(services.map(|(service, weight)| service.with_weight(weight)));
    rebalance(slices(&equal, 3, 3), cluster.unwrap(), rules)
}

fn rebalance(mapping: PrefixMapping, cluster: Topology, rules: Rules) -> Run {
    run(move || mapping.rebalance(&cluster, &RebalanceOptions::new(rules)).unwrap())
}
