//! Among the minimal plans, those with few copies between sites are preferred.
//!
//! Each case bootstraps a cluster of several sites, changes some of these sites, and plans the
//! change. [`fewest_copies`] gives the minimum for comparison.

use std::cell::Cell;

use meta0::operations::ReplaceOptions;
use meta0::{
    BootstrapOptions, Digits, Level, Plan, PrefixMapping, Rules, Service, Tolerance, Topology,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::TestRunner;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::instance::seeds;
use crate::judges::sites::fewest_copies;
use crate::notation::{self, decommissioning, digits, rebalancing};
use crate::{bands, depth, domains, figures};

/// A site whose racks are alike.
#[derive(Debug, Clone, Copy)]
struct Site {
    racks: usize,
    hosts_per_rack: usize,
    /// Whether the change affects this site.
    changes: bool,
}

/// What happens in each site that changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Change {
    RackJoins,
    HostJoins,
    RackIsDrained,
    HostIsDecommissioned,
    HostIsReplaced,
    /// The first host is down, and another one joins.
    HostDies,
}

#[derive(Debug, Clone)]
struct Case {
    sites: Vec<Site>,
    change: Change,
    rules: Rules,
    tolerance: Tolerance,
    digits: Digits,
}

/// A plan of a case, with its input.
struct Planned {
    before: PrefixMapping,
    /// The cluster in which the services that the plan empties are unavailable.
    cluster: Topology,
    plan: Plan,
}

impl Planned {
    fn copies_between_sites(&self) -> u64 {
        self.plan.crossing_copies(&self.before, &self.cluster) as u64
    }
}

/// A service whose address is its location.
fn host(site: usize, rack: usize, host: usize) -> Service {
    let location = format!("s{site}.r{rack}.h{host}.v");
    Service::new(location.as_str(), location.parse().unwrap())
}

impl Case {
    fn old_services(&self) -> Vec<Service> {
        let mut services = Vec::new();
        for (number, site) in self.sites.iter().enumerate() {
            for rack in 0..site.racks {
                services.extend((0..site.hosts_per_rack).map(|index| host(number, rack, index)));
            }
        }
        services
    }

    fn changed_sites(&self) -> impl Iterator<Item = (usize, &Site)> {
        self.sites.iter().enumerate().filter(|(_, site)| site.changes)
    }

    fn new_services(&self) -> Vec<Service> {
        let mut services = Vec::new();
        for (number, site) in self.changed_sites() {
            match self.change {
                Change::RackJoins => {
                    let new_rack = site.racks;
                    let hosts = 0..site.hosts_per_rack;
                    services.extend(hosts.map(|index| host(number, new_rack, index)));
                }
                Change::HostJoins | Change::HostIsReplaced | Change::HostDies => {
                    services.push(host(number, 1, site.hosts_per_rack));
                }
                Change::RackIsDrained | Change::HostIsDecommissioned => {}
            }
        }
        services
    }

    /// The addresses of the services that lose all their replicas.
    fn leavers(&self) -> Vec<String> {
        let mut leavers = Vec::new();
        for (number, site) in self.changed_sites() {
            let hosts = match self.change {
                Change::RackJoins | Change::HostJoins => 0,
                Change::RackIsDrained => site.hosts_per_rack,
                Change::HostIsDecommissioned | Change::HostIsReplaced | Change::HostDies => 1,
            };
            leavers.extend((0..hosts).map(|index| host(number, 0, index).address().to_owned()));
        }
        leavers
    }

    /// `None` if the rules can't be satisfied before or after the change.
    fn plan(&self) -> Option<Planned> {
        let old = Topology::new(self.old_services()).unwrap();
        let bootstrap = BootstrapOptions::new(self.rules);
        let before = PrefixMapping::bootstrap(&old, self.digits, &bootstrap).ok()?;

        let leavers = self.leavers();
        let mut topology =
            Topology::new([self.old_services(), self.new_services()].concat()).ok()?;
        if self.change == Change::HostDies {
            topology = topology.with_up(&leavers[0], false).unwrap();
        }
        let cluster = domains::drained(&topology, leavers.iter().map(String::as_str));
        if !bands::is_satisfiable(cluster.services(), self.rules) {
            return None;
        }

        let options = rebalancing(self.rules).tolerance(self.tolerance);
        let plan = match self.change {
            Change::HostIsDecommissioned => {
                let options = decommissioning(self.rules).tolerance(self.tolerance);
                before.decommission(&topology, &leavers, &options).unwrap()
            }
            Change::HostIsReplaced => {
                let new = self.new_services();
                let pairs = leavers.iter().zip(new.iter().map(Service::address));
                let options = ReplaceOptions::new(options);
                before.replace(&topology, pairs, &options).unwrap()
            }
            _ => before.rebalance(&topology, &options.drain(&leavers)).unwrap(),
        };
        Some(Planned { before, cluster, plan })
    }
}

fn sites() -> impl Strategy<Value = Vec<Site>> {
    let site = || {
        (2..5_usize, 1..4_usize, prop::bool::weighted(0.7))
            .prop_map(|(racks, hosts_per_rack, changes)| Site { racks, hosts_per_rack, changes })
    };
    let equal = (site(), 2..6_usize).prop_map(|(site, count)| vec![site; count]);
    let sites = prop_oneof![1 => equal, 2 => vec(site(), 2..6)];
    sites.prop_filter("no change", |sites| sites.iter().any(|site| site.changes))
}

fn rules() -> impl Strategy<Value = Rules> {
    let replicas = select(&[3, 3, 3, 2, 5][..]);
    let level = select(&[Level::Host, Level::Host, Level::Rack, Level::Site][..]);
    (replicas, level, prop::bool::weighted(0.25)).prop_map(|(replicas, level, has_cap)| {
        let rules = notation::rules(replicas, 2).level(level);
        if has_cap { rules.at_most(Level::Site, replicas.div_ceil(2)).unwrap() } else { rules }
    })
}

fn cases() -> impl Strategy<Value = Case> {
    let change = select(vec![
        Change::RackJoins,
        Change::HostJoins,
        Change::RackIsDrained,
        Change::HostIsDecommissioned,
        Change::HostIsReplaced,
        Change::HostDies,
    ]);
    let tolerance = select(&["0", "0", "0", "10%"][..]);
    (sites(), change, rules(), tolerance).prop_map(|(sites, change, rules, tolerance)| Case {
        sites,
        change,
        rules,
        tolerance: tolerance.parse().unwrap(),
        digits: digits(2),
    })
}

#[test]
#[ignore = "only records figures, which `.ci/deep` compares"]
fn the_copies_between_sites_are_compared_with_those_of_the_best_flow() {
    let all_needless = Cell::new(0);
    let all_moves = Cell::new(0);
    let worst_percent = Cell::new(0);
    let config = depth::config(1_000);
    let result = TestRunner::new(config).run(&cases(), |case| {
        let Some(planned) = case.plan() else { return Err(TestCaseError::reject("no plan")) };
        let Planned { before, cluster, plan } = &planned;
        let fewest = fewest_copies(before, &before.apply(plan).unwrap(), cluster, case.rules);
        let needless = planned.copies_between_sites().saturating_sub(fewest);
        let moves = plan.moves() as u64;

        worst_percent.update(|worst| (100 * needless / moves.max(1)).max(worst));
        all_needless.update(|sum| sum + needless);
        all_moves.update(|sum| sum + moves);
        Ok(())
    });
    result.unwrap();

    figures::coverage("moves", all_moves.get());
    figures::quality("needless copies", all_needless.get());
    figures::quality("per cent in the worst plan", worst_percent.get());
}

/// Plans the same change in every site. The sites are equal, and the mapping has 4,096 bases.
fn in_equal_sites(sites: usize, racks: usize, change: Change) -> Planned {
    let case = Case {
        sites: vec![Site { racks, hosts_per_rack: 3, changes: true }; sites],
        change,
        rules: notation::rules(3, 2),
        tolerance: Tolerance::ZERO,
        digits: digits(3),
    };
    case.plan().unwrap()
}

/// At most 1 % of the moves cross sites.
#[test]
fn hardly_any_copy_crosses_if_no_site_gains_load() {
    for (sites, change) in
        [(2, Change::RackJoins), (5, Change::HostJoins), (4, Change::RackIsDrained)]
    {
        let planned = in_equal_sites(sites, 3, change);
        let copies = planned.copies_between_sites();
        assert!(100 * copies <= planned.plan.moves() as u64, "{change:?}: {copies}");
    }
}

/// The copies that cross racks in a cluster with one site. The flow judges the same mappings on a
/// cluster in which each rack is a site.
#[test]
fn copies_between_the_racks_of_one_site_count_like_those_between_sites() {
    let cluster = |racks: &[usize], pattern: &str| {
        let services = racks.iter().enumerate().map(|(host, rack)| {
            let location = format!("{}.h{host}.v", pattern.replace('#', &rack.to_string()));
            Service::new(format!("h{host}"), location.parse().unwrap())
        });
        Topology::new(services).unwrap()
    };
    let rules = notation::rules(3, 2);
    let mut needless = 0;
    let mut moves = 0;
    for seed in seeds(depth::pick(4, 200)) {
        let mut rng = StdRng::seed_from_u64(seed);
        let count = rng.random_range(2..=8);
        let mut racks: Vec<_> = (0..3 * count).map(|host| host % count).collect();
        let options = BootstrapOptions::new(rules);
        let before = PrefixMapping::bootstrap(&cluster(&racks, "r#"), digits(2), &options).unwrap();

        racks.extend((0..rng.random_range(2..=8)).map(|_| rng.random_range(0..count)));
        let drained = ["h0", "h1"].into_iter().take(rng.random_range(0..=2));
        let one_site = domains::drained(&cluster(&racks, "r#"), drained.clone());
        let as_sites = domains::drained(&cluster(&racks, "s#.r"), drained);
        let plan = before.rebalance(&one_site, &rebalancing(rules)).unwrap();

        let copies = plan.crossing_copies(&before, &one_site);
        assert_eq!(copies, plan.crossing_copies(&before, &as_sites), "seed {seed}");

        let fewest = fewest_copies(&before, &before.apply(&plan).unwrap(), &as_sites, rules);
        needless += (copies as u64).saturating_sub(fewest);
        moves += plan.moves() as u64;
    }
    figures::coverage("moves", moves);
    figures::quality("needless copies", needless);
}
