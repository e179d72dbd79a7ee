//! Ages clusters by series of rebalances, and counts what a loss does to them beside a bootstrap
//! of the same services: `cargo bench --bench aged`. Nothing here depends on the machine.
#![expect(clippy::unwrap_used, reason = "a bench that can't go on fails")]
#![expect(clippy::print_stdout, reason = "the table is what it is asked for")]

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{
    BootstrapOptions, Digits, MinDist, PrefixMapping, RebalanceOptions, Rules, Service, Topology,
};

/// A cluster whose hosts are numbered.
struct Series {
    name: &'static str,
    digits: u8,
    /// The domain of a host: its site, or its rack if there is one site.
    domain: fn(usize) -> usize,
    /// The first host and the one after the last, at the start and after each rebalance.
    hosts: &'static [(usize, usize)],
}

const SERIES: [Series; 7] = [
    Series {
        name: "2 sites, 6 → 12 hosts",
        digits: 2,
        domain: |host| host % 2,
        hosts: &[(0, 6), (0, 8), (0, 10), (0, 12)],
    },
    Series {
        name: "3 sites, 12 → 30 hosts",
        digits: 3,
        domain: |host| host % 3,
        hosts: &[(0, 12), (0, 15), (0, 18), (0, 21), (0, 24), (0, 27), (0, 30)],
    },
    Series {
        name: "3 sites, 12 → 20 hosts, one at a time",
        digits: 3,
        domain: |host| host % 3,
        hosts: &[(0, 12), (0, 13), (0, 14), (0, 15), (0, 16), (0, 17), (0, 18), (0, 19), (0, 20)],
    },
    Series {
        name: "2 → 3 sites of 6 hosts",
        digits: 3,
        domain: |host| host / 6,
        hosts: &[(0, 12), (0, 18)],
    },
    Series {
        name: "4 → 7 racks of 6 hosts",
        digits: 4,
        domain: |host| host / 6,
        hosts: &[(0, 24), (0, 30), (0, 36), (0, 42)],
    },
    Series {
        name: "5 racks, 20 → 30 → 60 hosts",
        digits: 4,
        domain: |host| host % 5,
        hosts: &[(0, 20), (0, 30), (0, 60)],
    },
    Series {
        name: "4 racks, 16 hosts renewed, 4 at a time",
        digits: 4,
        domain: |host| host % 4,
        hosts: &[
            (0, 16),
            (0, 20),
            (4, 20),
            (4, 24),
            (8, 24),
            (8, 28),
            (12, 28),
            (12, 32),
            (16, 32),
        ],
    },
];

impl Series {
    fn topology(&self, (first, end): (usize, usize)) -> Topology {
        let service = |host: usize| {
            let location = format!("domain{}.host{host}.disk", (self.domain)(host));
            Service::new(host.to_string(), location.parse().unwrap())
        };
        Topology::new((first..end).map(service)).unwrap()
    }

    /// The bases with all replicas in one domain, those with two or more, and the most that two
    /// hosts have in common. The mapping names services by the number of their host.
    fn count(&self, mapping: &PrefixMapping) -> [usize; 3] {
        let (mut destroyed, mut stopped, mut pairs) = (0, 0, BTreeMap::<_, usize>::new());
        for (_, services) in mapping {
            let hosts: Vec<usize> = services.map(|name| name.parse().unwrap()).sorted().collect();
            let domains = hosts.iter().map(|&host| (self.domain)(host)).unique().count();
            destroyed += usize::from(domains == 1);
            stopped += usize::from(domains < 3);
            for pair in hosts.into_iter().array_combinations::<2>() {
                *pairs.entry(pair).or_default() += 1;
            }
        }
        [destroyed, stopped, pairs.into_values().max().unwrap()]
    }
}

fn main() {
    println!(
        "| cluster | bases | all in one site or rack | stopped by its loss | stopped by the worst two hosts |"
    );
    println!("|---|--:|--:|--:|--:|");
    let rules = Rules::new(3).unwrap().min_dist(MinDist::HOST);
    for series in SERIES {
        let digits = Digits::try_from(series.digits).unwrap();
        let bootstrap = |hosts| {
            let options = BootstrapOptions::new(rules);
            PrefixMapping::bootstrap(&series.topology(hosts), digits, &options).unwrap()
        };
        let aged = series.hosts[1..].iter().fold(bootstrap(series.hosts[0]), |mapping, &hosts| {
            let plan = mapping.rebalance(&series.topology(hosts), &RebalanceOptions::new(rules));
            mapping.apply(&plan.unwrap()).unwrap()
        });
        let fresh = series.count(&bootstrap(*series.hosts.last().unwrap()));
        let counts = series.count(&aged).into_iter().zip(fresh);
        let counts = counts.map(|(aged, fresh)| format!("{aged} ({fresh})")).join(" | ");
        println!("| {} | {} | {counts} |", series.name, digits.count());
    }
}
