//! Rules that name each service, in each form of a name, and input that is refused or ignored.

use std::cell::LazyCell;
use std::io;

use criterion::Criterion;
use itertools::{Itertools, iproduct};
use meta0::files::RulesFile;
use meta0::questions::ScenarioFile;
use meta0::{MissingLocation, read_services};
use serde_json::{Value, json};

/// The name of the service with this number, or of its host.
type Form = fn(usize) -> String;

const FORMS: [(&str, Form); 6] = [
    ("address", |host| format!("{}:6110", ip(host))),
    ("ip", ip),
    ("end", |host| format!("h{host}-example-net")),
    ("dots", |host| format!("h{host}.example.net")),
    ("slot", |host| format!("meta1-{host}")),
    ("gone", |host| format!("old{host}")),
];

fn ip(host: usize) -> String {
    format!("10.0.{}.{}", host / 256, host % 256)
}

fn list(hosts: usize) -> String {
    let entry = |host| {
        let location = format!("dc.r{}.h{host}-example-net.d", host / 40);
        let tags = json!({"tag.loc": location, "tag.slots": format!("meta1-{host}")});
        json!({"addr": format!("{}:6110", ip(host)), "score": 1, "tags": tags})
    };
    (0..hosts).map(entry).collect::<Value>().to_string()
}

pub(super) fn names(criterion: &mut Criterion) {
    for (key, hosts) in iproduct!(["weight", "max_load", "held"], [400, 4000]) {
        let list = LazyCell::new(|| list(hosts));
        let mut group = criterion.benchmark_group(format!("names/{key}/{hosts}"));
        for (form, name) in FORMS {
            group.bench_function(form, |bencher| {
                let names = (0..hosts).map(name);
                let value: Value = if key == "held" {
                    names.collect()
                } else {
                    names.map(|name| (name, 2)).collect()
                };
                let rules: RulesFile =
                    serde_json::from_value(json!({"digits": 0, key: value})).unwrap();
                bencher.iter(|| rules.apply(&list, "{}").unwrap());
            });
        }
    }
}

pub(super) fn refusals(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("odd_input");
    let patterns = (0..8).map(|rack| format!("r{rack}.h{{1..500000}}")).collect_vec();
    for key in ["add", "lose"] {
        let file = json!({"services": "s", "rules": {"digits": 0}, "rounds": [{key: patterns}]});
        let scenario: ScenarioFile = serde_json::from_str(&file.to_string()).unwrap();
        group.bench_function(format!("{key} millions"), |bencher| {
            bencher.iter(|| scenario.play(|_| io::Result::Ok(list(3))).unwrap_err());
        });
    }
    group.bench_function("ignore 7 MB", |bencher| {
        let notes = format!(r#"[{{"notes": [{}0],"#, r#"{"":0},"#.repeat(1_000_000));
        let list = list(3).replacen("[{", &notes, 1);
        bencher.iter(|| read_services(&list, MissingLocation::Refuse).unwrap());
    });
}
