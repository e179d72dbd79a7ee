//! Ages clusters by series of rebalances, and counts what a loss does to them, compared with a bootstrap
//! of the same services: `cargo bench --bench aged`. Nothing here depends on the machine.
//!
//! With `-- COUNT`, each figure is the mean of so many bootstraps with different seeds.
#![expect(clippy::unwrap_used, reason = "a bench that can't go on fails")]
#![expect(clippy::print_stdout, reason = "the table is what it is asked for")]

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::{array, env};

use itertools::Itertools;
use meta0::{BootstrapOptions, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};

/// A cluster whose hosts are numbered.
struct Series {
    name: &'static str,
    digits: u8,
    has_sites: bool,
    /// The domain of a host: its site, or its rack if there is one site.
    domain: fn(usize) -> usize,
    weight: fn(usize) -> u16,
    /// The maximum number of moves of a plan.
    nightly: usize,
    /// The first host and the one after the last, at the start and after each rebalance.
    hosts: &'static [(usize, usize)],
}

/// Three sites, without weights or a limit on moves.
const SITES: Series = Series {
    name: "",
    has_sites: true,
    digits: 3,
    domain: |host| host % 3,
    weight: |_| 1,
    nightly: usize::MAX,
    hosts: &[],
};

const ONE_FOR_EACH: &[(usize, usize)] = &[(0, 12), (0, 13), (0, 14), (0, 15)];

const SERIES: [Series; 12] = [
    Series {
        name: "2 sites, 6 → 12 hosts",
        digits: 2,
        domain: |host| host % 2,
        hosts: &[(0, 6), (0, 8), (0, 10), (0, 12)],
        ..SITES
    },
    Series {
        name: "3 sites, 12 → 30 hosts",
        hosts: &[(0, 12), (0, 15), (0, 18), (0, 21), (0, 24), (0, 27), (0, 30)],
        ..SITES
    },
    Series { name: "3 sites, 12 → 15 hosts, one at a time", hosts: ONE_FOR_EACH, ..SITES },
    Series { name: "the same, 200 moves a night", nightly: 200, hosts: ONE_FOR_EACH, ..SITES },
    Series {
        name: "3 sites, 12 → 20 hosts, one at a time",
        hosts: &[(0, 12), (0, 13), (0, 14), (0, 15), (0, 16), (0, 17), (0, 18), (0, 19), (0, 20)],
        ..SITES
    },
    Series {
        name: "3 sites, 12 hosts and 6 of weight 3, one at a time",
        weight: |host| if host < 12 { 1 } else { 3 },
        hosts: &[(0, 12), (0, 13), (0, 14), (0, 15), (0, 16), (0, 17), (0, 18)],
        ..SITES
    },
    Series {
        name: "2 → 3 sites of 6 hosts",
        domain: |host| host / 6,
        hosts: &[(0, 12), (0, 18)],
        ..SITES
    },
    Series {
        name: "5 sites, 20 → 30 → 60 hosts",
        domain: |host| host % 5,
        hosts: &[(0, 20), (0, 30), (0, 60)],
        ..SITES
    },
    Series {
        name: "2 unequal sites, 12 hosts renewed, 3 at a time",
        domain: |host| usize::from(host % 3 == 0),
        hosts: &[(0, 12), (0, 15), (3, 15), (3, 18), (6, 18), (6, 21), (9, 21), (9, 24), (12, 24)],
        ..SITES
    },
    Series {
        name: "4 → 7 racks of 6 hosts",
        has_sites: false,
        digits: 4,
        domain: |host| host / 6,
        hosts: &[(0, 24), (0, 30), (0, 36), (0, 42)],
        ..SITES
    },
    Series {
        name: "5 racks, 20 → 30 → 60 hosts",
        has_sites: false,
        digits: 4,
        domain: |host| host % 5,
        hosts: &[(0, 20), (0, 30), (0, 60)],
        ..SITES
    },
    Series {
        name: "4 racks, 16 hosts renewed, 4 at a time",
        has_sites: false,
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
        ..SITES
    },
];

impl Series {
    fn topology(&self, (first, end): (usize, usize)) -> Topology {
        let service = |host: usize| {
            let rack = if self.has_sites { ".rack" } else { "" };
            let location = format!("domain{}{rack}.host{host}.disk", (self.domain)(host));
            Service::new(host.to_string(), location.parse().unwrap())
                .with_weight((self.weight)(host).try_into().unwrap())
        };
        Topology::new((first..end).map(service)).unwrap()
    }

    /// Rebalances until no move is left.
    fn balance(
        &self,
        mut mapping: PrefixMapping,
        (first, end): (usize, usize),
        rules: Rules,
    ) -> PrefixMapping {
        let topology = self.topology((0, end));
        let retired = (0..first).map(|host| host.to_string());
        let options = RebalanceOptions::new(rules).drain(retired).max_moves(self.nightly);
        loop {
            let plan = mapping.rebalance(&topology, &options).unwrap();
            mapping = mapping.apply(&plan).unwrap();
            if plan.shortfall().is_none() {
                return mapping;
            }
        }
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

    /// The mean of each count over some mappings, with at most one decimal.
    fn means(&self, mappings: &[PrefixMapping]) -> [f64; 3] {
        let counts = mappings.iter().map(|mapping| self.count(mapping)).collect_vec();
        array::from_fn(|column| {
            let sum: usize = counts.iter().map(|counts| counts[column]).sum();
            let tenths = (10 * sum + counts.len() / 2) / counts.len();
            f64::from(u32::try_from(tenths).unwrap()) / 10.0
        })
    }
}

fn main() {
    let count = env::args().skip(1).find(|argument| !argument.starts_with('-'));
    let seeds = 0..count.map_or(1, |count| count.parse::<NonZeroU64>().unwrap().get());
    println!(
        "| cluster | bases | all in one site or rack | stopped by its loss | stopped by the worst two hosts |"
    );
    println!("|---|--:|--:|--:|--:|");
    let rules = Rules::default();
    for series in SERIES {
        let digits = Digits::try_from(series.digits).unwrap();
        let bootstrap = |hosts, seed| {
            let options = BootstrapOptions::new(rules).seed(seed);
            PrefixMapping::bootstrap(&series.topology(hosts), digits, &options).unwrap()
        };
        let age = |seed| {
            let first = bootstrap(series.hosts[0], seed);
            let later = series.hosts[1..].iter();
            later.fold(first, |mapping, &hosts| series.balance(mapping, hosts, rules))
        };
        let last = *series.hosts.last().unwrap();
        let aged = series.means(&seeds.clone().map(age).collect_vec());
        let fresh = series.means(&seeds.clone().map(|seed| bootstrap(last, seed)).collect_vec());
        let counts = aged.into_iter().zip(fresh);
        let counts = counts.map(|(aged, fresh)| format!("{aged} ({fresh})")).join(" | ");
        println!("| {} | {} | {counts} |", series.name, digits.count());
    }
}
