//! The hot path, which `cargo bench` times: 65,536 prefixes with 3 replicas on 1,000 services, with the
//! default rules.
#![expect(clippy::unwrap_used, reason = "a bench that can't go on fails")]

mod fixture;

use std::hint::black_box;
use std::time::Duration;

use criterion::{Criterion, SamplingMode};
use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Digits, PrefixMapping, RebalanceOptions,
    Rules, generate_prefixes,
};

fn main() {
    let criterion = &mut Criterion::default()
        .sample_size(30)
        .warm_up_time(Duration::from_millis(500))
        .measurement_time(Duration::from_secs(2))
        .configure_from_args();
    let (digits, rules) = (Digits::MAX, Rules::default());
    let (cluster, grown) = (fixture::cluster(1000), fixture::cluster(1100));
    let mapping = fixture::mapping(1000);
    let json = mapping.to_json();

    time(criterion, "generate prefixes", || {
        generate_prefixes(black_box(digits)).collect::<Vec<_>>()
    });
    time(criterion, "bootstrap", || {
        PrefixMapping::bootstrap(&cluster, digits, &BootstrapOptions::new(rules)).unwrap()
    });
    time(criterion, "check", || mapping.check(&cluster, &CheckOptions::new(rules)));

    let options = RebalanceOptions::new(rules);
    time(criterion, "rebalance: 100 services join", || {
        mapping.rebalance(&grown, &options).unwrap()
    });
    let options = options.drain(["site0.rack0"]);
    time(criterion, "rebalance: drain a rack", || mapping.rebalance(&cluster, &options).unwrap());

    let options = DecommissionOptions::new(rules);
    let decommission = |name: &str| mapping.decommission(&cluster, [name], &options).unwrap();
    time(criterion, "decommission a service", || decommission("10.0.0.1:6001"));
    time(criterion, "decommission a rack", || decommission("site0.rack0"));

    time(criterion, "read JSON", || PrefixMapping::from_json(&json, digits).unwrap());
    time(criterion, "write JSON", || mapping.to_json());
    criterion.final_summary();
}

fn time<T>(criterion: &mut Criterion, name: &str, operation: impl Fn() -> T) {
    // Samples of growing length would exceed the measurement time.
    criterion
        .benchmark_group("65536")
        .sampling_mode(SamplingMode::Flat)
        .bench_function(name, |bencher| bencher.iter(|| black_box(&operation)()));
}
