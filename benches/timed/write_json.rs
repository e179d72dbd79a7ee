//! Writing the wire format, compared with a copy of its bytes and the plain route.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::hint::black_box;
use std::io;

use criterion::Criterion;
use meta0::Digits;

use crate::{SIZES, fixture};

pub(super) fn write(criterion: &mut Criterion) {
    for services in SIZES {
        let mapping = LazyCell::new(|| fixture::mapping(services));
        let mut group = criterion.benchmark_group(format!("write_json/{services}"));
        group.bench_function("whole", |bencher| {
            let mapping = &*mapping;
            bencher.iter(|| black_box(mapping).to_json());
        });
        group.bench_function("streamed", |bencher| {
            let mapping = &*mapping;
            bencher.iter(|| black_box(mapping).write_json(io::sink()).unwrap());
        });
        group.bench_function("partial", |bencher| {
            let mapping = &*mapping;
            bencher.iter(|| black_box(mapping).to_json_of(Digits::MAX.bases().step_by(16)));
        });
        group.bench_function("floor: memcpy", |bencher| {
            let text = mapping.to_json();
            bencher.iter(|| black_box(&text).clone());
        });
        group.bench_function("floor: serde_json", |bencher| {
            let plain: BTreeMap<String, Vec<String>> =
                serde_json::from_str(&mapping.to_json()).unwrap();
            bencher.iter(|| serde_json::to_string(black_box(&plain)).unwrap());
        });
    }
}
