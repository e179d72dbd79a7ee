//! Reading the wire format, compared with the same as rows in memory, a copy of its bytes
//! and the plain route.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::hint::black_box;

use criterion::Criterion;
use meta0::{Digits, PrefixMapping};

use crate::{SIZES, fixture};

/// Rewrites the text of `to_json`.
type Layout = fn(&str) -> String;

const LAYOUTS: [(&str, Layout); 4] = [
    ("compact", str::to_owned),
    ("lines", |text| text.replace("],", "],\n")),
    ("spaced", |text| text.replace("\":", "\": ").replace(',', ", ")),
    ("byte swapped", byte_swapped),
];

pub(super) fn read(criterion: &mut Criterion) {
    for services in SIZES {
        let mapping = LazyCell::new(|| fixture::mapping(services));
        let text = LazyCell::new(|| mapping.to_json());
        let mut group = criterion.benchmark_group(format!("read_json/{services}"));
        for (name, layout) in LAYOUTS {
            let text = LazyCell::new(|| layout(&text));
            group.bench_function(name, |bencher| {
                let text = text.as_str();
                bencher.iter(|| PrefixMapping::from_json(black_box(text), Digits::MAX).unwrap());
            });
        }
        group.bench_function("rows in memory", |bencher| {
            let rows = mapping.iter().map(|(base, names)| (base, names.map(str::to_owned)));
            let rows: Vec<(_, Vec<_>)> =
                rows.map(|(base, names)| (base, names.collect())).collect();
            bencher.iter(|| {
                let rows = rows.iter().map(|(base, names)| (*base, names));
                PrefixMapping::from_rows(Digits::MAX, black_box(rows)).unwrap()
            });
        });
        group.bench_function("floor: memcpy", |bencher| {
            let text = text.as_str();
            bencher.iter(|| black_box(text).to_owned());
        });
        group.bench_function("floor: serde_json", |bencher| {
            let text = text.as_str();
            bencher.iter(|| {
                serde_json::from_str::<BTreeMap<String, Vec<String>>>(black_box(text)).unwrap()
            });
        });
    }
}

/// The same document with its keys as the proxy lists them.
fn byte_swapped(text: &str) -> String {
    let mut entries: Vec<_> = text.trim_matches(['{', ']', '}']).split("],").collect();
    entries.sort_by_key(|&entry| (&entry[3..5], &entry[1..3]));
    format!("{{{}]}}", entries.join("],"))
}
