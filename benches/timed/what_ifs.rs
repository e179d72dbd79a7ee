//! A loop of what-ifs: a plan for each of 1,000 services, as if it were drained.

use std::cell::LazyCell;

use criterion::{Criterion, SamplingMode, Throughput};
use meta0::{RebalanceOptions, Rules, Service};

use crate::fixture;

pub(super) fn what_ifs(criterion: &mut Criterion) {
    let input = LazyCell::new(|| (fixture::cluster(1000), fixture::mapping(1000)));
    let rules = Rules::default();
    let mut group = criterion.benchmark_group("what_ifs/1000");
    group.sampling_mode(SamplingMode::Flat);
    group.throughput(Throughput::Elements(1000));
    group.bench_function("drain", |bencher| {
        let (topology, mapping) = &*input;
        let moves = |service: &Service| {
            let options = RebalanceOptions::new(rules).drain([service.address()]);
            mapping.rebalance(topology, &options).unwrap().moves()
        };
        bencher.iter(|| topology.services().iter().map(moves).sum::<usize>());
    });
    group.finish();
}
