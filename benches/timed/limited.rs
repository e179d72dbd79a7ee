//! Limited plans and their complete plans, as bases and services multiply. Three sites get caps
//! that the mapping ignores, and the limit ends among repairs that need room.

use std::cell::LazyCell;

use criterion::{BenchmarkId, Criterion, SamplingMode, Throughput};
use meta0::{
    BootstrapOptions, Digits, Level, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
};

pub(super) fn limited(criterion: &mut Criterion) {
    // Only the named caps of `input` bind.
    let rules = Rules::default().at_most(Level::Site, 3).unwrap().at_most(Level::Rack, 3).unwrap();
    for services in [7, 100, 1000] {
        let mut group = criterion.benchmark_group(format!("limited/{services} services"));
        group.sampling_mode(SamplingMode::Flat);
        for digits in [3, 4].map(|it| Digits::try_from(it).unwrap()) {
            let (input, bases) = (LazyCell::new(|| input(services, digits, rules)), digits.count());
            let complete = RebalanceOptions::new(rules);
            let limited = complete.clone().max_moves(bases * 3 / 8);
            group.throughput(Throughput::Elements(bases as u64));
            for (name, options) in [("complete", complete), ("limited", limited)] {
                group.bench_function(BenchmarkId::new(name, bases), |bencher| {
                    let (mapping, topology) = &*input;
                    bencher.iter(|| mapping.rebalance(topology, &options).unwrap());
                });
            }
        }
        group.finish();
    }
}

/// A mapping for hosts in one site, and the same hosts in three sites.
fn input(services: usize, digits: Digits, rules: Rules) -> (PrefixMapping, Topology) {
    let cluster = |sites: usize| {
        let location = |host: usize| format!("s{}.r.h{host}.v", host % sites).parse().unwrap();
        Topology::new((0..services).map(|it| Service::new(it.to_string(), location(it)))).unwrap()
    };
    let caps = [("s0", 2), ("s1", 1), ("s2", 1)].map(|(site, cap)| (site, cap.try_into().unwrap()));
    let mapping = PrefixMapping::bootstrap(&cluster(1), digits, &BootstrapOptions::new(rules));
    (mapping.unwrap(), cluster(3).with_at_most(caps).unwrap())
}
