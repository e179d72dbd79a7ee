//! Growth: the cost of each operation as services or replicas multiply. What is
//! linear in the table keeps its replicas a second.

use std::cell::LazyCell;

use criterion::{BenchmarkId, Criterion, SamplingMode, Throughput};
use meta0::Digits;

use crate::case::{self, Size};

const OPERATIONS: [&str; 10] = [
    "bootstrap",
    "check-sound",
    "rebalance-join",
    "rebalance-drain-service",
    "rebalance-hold-site",
    "decommission-service",
    "decommission-in-capped-sites",
    "decommission-fewest-bases",
    "read-json",
    "write-json",
];

pub(super) fn growth(criterion: &mut Criterion) {
    let services = [10, 100, 1000, 10_000, 20_000].map(|services| Size::new(services, 3));
    let replicas = [1, 2, 4, 8].map(|replicas| Size::new(1000, replicas));
    let cases = case::all().into_iter().filter(|case| OPERATIONS.contains(&case.name));
    for case in cases {
        let mut group = criterion.benchmark_group(format!("growth/{}", case.name));
        group.sampling_mode(SamplingMode::Flat);
        for size in services.iter().chain(&replicas) {
            let run = LazyCell::new(|| (case.make)(*size));
            let table = Digits::MAX.count() as u64 * u64::from(size.replicas);
            let id = BenchmarkId::new(format!("{} services", size.services), size.replicas);
            group.throughput(Throughput::Elements(table));
            group.bench_function(id, |bencher| bencher.iter(&*run));
        }
        group.finish();
    }
}
