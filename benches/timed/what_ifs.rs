//! A loop of what-ifs: a plan for each of 1,000 services, as if it were drained.

use std::cell::LazyCell;

use criterion::{Criterion, SamplingMode, Throughput};
use meta0::{Plan, RebalanceOptions, Rules, Service, Topology};

use crate::fixture;

pub(super) fn what_ifs(criterion: &mut Criterion) {
    let input = LazyCell::new(|| (fixture::cluster(1000), fixture::mapping(1000)));
    let rules = Rules::default();
    let moves = |topology: &Topology, plan: &dyn Fn(&RebalanceOptions) -> Plan| -> usize {
        let addresses = topology.services().iter().map(Service::address);
        addresses.map(|it| plan(&RebalanceOptions::new(rules).drain([it])).moves()).sum()
    };
    let mut group = criterion.benchmark_group("what_ifs/1000");
    group.sampling_mode(SamplingMode::Flat);
    group.throughput(Throughput::Elements(1000));
    group.bench_function("prepared", |bencher| {
        let (topology, mapping) = &*input;
        bencher.iter(|| {
            let prepared = mapping.prepare(topology, rules);
            moves(topology, &|options| prepared.rebalance(topology, options).unwrap())
        });
    });
    group.bench_function("plain", |bencher| {
        let (topology, mapping) = &*input;
        bencher.iter(|| moves(topology, &|options| mapping.rebalance(topology, options).unwrap()));
    });
    group.finish();
}
