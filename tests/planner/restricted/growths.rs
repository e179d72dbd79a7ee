//! What an operator notices when a cluster grows with holds, or within a limit: the fullest
//! service, and changes that a run can't make. No test here knows of shares or bands.

use std::collections::BTreeSet;
use std::fmt::Write;

use itertools::Itertools;
use meta0::{
    Base, BootstrapOptions, CheckOptions, Plan, PrefixMapping, RebalanceOptions, Rules, Service,
    Topology,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::instance::{Instance, Size, for_all, satisfiable, seeds};
use crate::judge::Caps;
use crate::judges::fullest::Freedom;
use crate::notation::{digits, rebalancing, rules, topology};
use crate::{depth, figures, judge};

/// A cluster of hosts in racks that has got new hosts. Each base has three racks.
#[derive(Debug)]
struct Growth {
    cluster: Topology,
    mapping: PrefixMapping,
    /// One or two old or new hosts. The first is an old one.
    held: Vec<String>,
}

fn growths(cases: u32) -> impl Iterator<Item = Growth> {
    seeds(depth::cases(cases)).map(|seed| Growth::new(&mut StdRng::seed_from_u64(seed)))
}

fn by_weight() -> Rules {
    rules(3, 3).cluster_level()
}

impl Growth {
    fn new(rng: &mut StdRng) -> Self {
        let racks = rng.random_range(4..=6);
        let max_weight = *[1, 3].choose(rng).unwrap();
        let mut hosts = |prefix: &str, sizes: std::ops::RangeInclusive<usize>| {
            let mut text = String::new();
            for rack in 0..racks {
                for host in 0..rng.random_range(sizes.clone()) {
                    let name = format!("{prefix}{rack}{host}");
                    let weight = rng.random_range(1..=max_weight);
                    write!(text, "{name}=r{rack}.{name}.v*{weight} ").unwrap();
                }
            }
            text
        };
        let (old, new) = (hosts("old", 2..=4), hosts("new", 0..=2));
        let (cluster, old) = (topology(&format!("{old}{new}")), topology(&old));
        let mapping =
            PrefixMapping::bootstrap(&old, digits(2), &BootstrapOptions::new(by_weight()));

        let mut pick =
            |among: &Topology| among.services().choose(rng).unwrap().address().to_owned();
        let held = [pick(&old), pick(&cluster)].into_iter().unique().collect();
        Self { cluster, mapping: mapping.unwrap(), held }
    }

    fn plan(&self, options: &RebalanceOptions) -> (Plan, PrefixMapping) {
        let plan = self.mapping.rebalance(&self.cluster, options).unwrap();
        plan.verify(&self.mapping, &self.cluster).unwrap();
        let after = self.mapping.apply(&plan).unwrap();
        (plan, after)
    }

    /// Whether the free services can end 2 % and one replica below their highest load for a weight in
    /// `after`, with at most `max_moves` moves.
    fn can_be_clearly_lower(&self, after: &PrefixMapping, held: &[String], max_moves: u64) -> bool {
        let is_held = |service: &&Service| held.iter().any(|name| name == service.address());
        let (fixed, open) = self.cluster.services().iter().partition(is_held);
        let caps = &Caps::new(&self.cluster, after.digits(), by_weight());
        let freedom = Freedom { mapping: &self.mapping, caps, open, fixed, max_moves };
        freedom.can_be_lower(&judge::loads(after, &self.cluster), 2)
    }
}

#[test]
fn a_bootstrap_is_balanced_despite_any_locks_and_holds() {
    let mut judged = 0;
    for_all(3_000, satisfiable(Size::SMALL).mostly_default(), |unlocked, _| {
        let Instance { topology, mapping, rules, .. } = &unlocked.clone().with_put_locked();
        let options = BootstrapOptions::new(*rules);
        // The locks come before the bootstrap, or after it.
        for at_first in [topology, &unlocked.topology] {
            let Ok(new) = PrefixMapping::bootstrap(at_first, mapping.digits(), &options) else {
                continue;
            };
            // An empty service loses its fraction of a base once it is closed.
            let locked = topology.services().iter().filter(|service| service.is_put_locked());
            let is_empty =
                |service: &Service| new.managed_bases(service.address()).next().is_none();
            if at_first != topology && locked.clone().any(is_empty) {
                continue;
            }
            let check = new.check(topology, &CheckOptions::new(*rules));
            assert!(check.is_clean());
            let free = rebalancing(*rules);
            let plan = new.rebalance(topology, &free).unwrap();
            assert!(plan.is_empty() && plan.shortfall().is_none());

            let holding = free.hold(locked.map(Service::address));
            // An empty service counts for the default caps if it is closed, but not if it is held.
            let has_other_caps = check.above_bare_caps() > 0;
            assert!(
                has_other_caps || new.rebalance(&unlocked.topology, &holding).unwrap().is_empty()
            );
            judged += 1;
        }
    });
    figures::coverage("judged", judged);
}

#[test]
#[ignore = "only records figures, which `.ci/deep` compares"]
fn the_fullest_service_with_a_hold_is_compared_with_a_flow() {
    let mut too_full = 0;
    for growth in growths(400) {
        let (_, after) = growth.plan(&rebalancing(by_weight()).hold(&growth.held));
        too_full += u32::from(growth.can_be_clearly_lower(&after, &growth.held, u64::MAX));
    }
    figures::quality("more than 2 % and one replica above the optimum", too_full);
}

#[test]
#[ignore = "only records figures, which `.ci/deep` compares"]
fn the_fullest_service_after_a_limited_plan_is_compared_with_a_flow() {
    let mut too_full = 0;
    for (index, growth) in growths(400).enumerate() {
        let options = rebalancing(by_weight());
        let max_moves = growth.plan(&options).0.moves() * (1 + index % 3) / 4;
        let (_, after) = growth.plan(&options.max_moves(max_moves));
        too_full += u32::from(growth.can_be_clearly_lower(&after, &[], max_moves as u64));
    }
    figures::quality("more than 2 % and one replica above the optimum", too_full);
}

#[test]
fn a_limited_plan_relieves_a_service_above_its_maximum_and_then_the_fullest() {
    let hosts = |range: std::ops::Range<u32>| range.map(|n| format!("h{n}=r{n}.h.v")).join(" ");
    let old = topology(&format!("big=r.big.v*3 {}", hosts(0..5)));
    let mapping = PrefixMapping::bootstrap(&old, digits(2), &BootstrapOptions::new(by_weight()));
    let mapping = mapping.unwrap();
    let load_after = |changed: &str, name: &str| {
        let cluster = topology(&format!("{changed} {}", hosts(1..11)));
        let plan = mapping.rebalance(&cluster, &rebalancing(by_weight()).max_moves(30));
        mapping.apply(&plan.unwrap()).unwrap().managed_bases(name).count()
    };
    assert_eq!(load_after("big=r.big.v h0=r0.h.v", "big"), 256 - 30);
    assert!(load_after("big=r.big.v h0=r0.h.v<90", "h0") <= 90);
}

#[test]
fn no_change_keeps_a_dead_peer_if_as_short_a_plan_avoids_it() {
    let (mut avoidable, mut waiting) = (0, 0);
    for mut growth in growths(1_000) {
        let away = &growth.held[..1].to_vec();
        growth.cluster = growth.cluster.with_down_named(away).unwrap();
        let options = rebalancing(by_weight()).hold(away);
        let (plan, after) = growth.plan(&options);
        let blocked = plan.bases_without_steps(&growth.mapping, &growth.cluster).unwrap().len();
        waiting += blocked;

        let of_host: Vec<Base> = growth.mapping.managed_bases(&away[0]).collect();
        let (sparing, _) = growth.plan(&options.clone().hold_bases(of_host));
        let is_as_good =
            |other: &PrefixMapping| other.rebalance(&growth.cluster, &options).unwrap().is_empty();
        assert!(is_as_good(&after));
        if sparing.moves() == plan.moves() && is_as_good(&growth.mapping.apply(&sparing).unwrap()) {
            avoidable += 1;
            assert_eq!(blocked, 0, "{growth:?}");
        }
    }
    figures::coverage("avoidable", avoidable);
    figures::quality("bases that wait", waiting);
}

#[test]
fn a_limited_repair_replaces_the_dead_replicas_of_a_base_together() {
    let cluster = topology(&(0..10).map(|n| format!("h{n}=h{n}.v")).join(" "));
    let rules = rules(5, 2).cluster_level();
    let mapping = PrefixMapping::bootstrap(&cluster, digits(2), &BootstrapOptions::new(rules));
    let mapping = mapping.unwrap();
    let damaged = cluster.with_down_named(["h0", "h1"]).unwrap();
    let on_both = |mapping: &PrefixMapping| {
        let first: BTreeSet<_> = mapping.managed_bases("h0").collect();
        mapping.managed_bases("h1").filter(|base| first.contains(base)).count()
    };
    for max_moves in depth::pick(vec![3, 61], vec![2, 3, 10, 61, 70, 200]) {
        let options = rebalancing(rules).max_moves(max_moves);
        let plan = mapping.rebalance(&damaged, &options).unwrap();
        let is_within_a_base = max_moves < 2 * on_both(&mapping) && max_moves % 2 == 1;
        assert_eq!(plan.moves(), max_moves - usize::from(is_within_a_base));
        assert_eq!(plan.bases_without_steps(&mapping, &damaged), Ok(vec![]), "{max_moves}");
        let left = on_both(&mapping.apply(&plan).unwrap());
        assert_eq!(left, on_both(&mapping).saturating_sub(max_moves / 2), "{max_moves}");
    }
}

/// The mapping ignores the two sites, and the only site that the rules allow is overloaded.
#[test]
fn a_quorum_is_restored_within_a_domain_if_the_others_lack_room() {
    let hosts = |site: fn(u32) -> &'static str| {
        (0..12).map(|n| format!("h{n}={}.r.h{n}.v", site(n))).join(" ")
    };
    let flat = topology(&hosts(|_| "one"));
    let mapping = PrefixMapping::bootstrap(&flat, digits(3), &BootstrapOptions::new(rules(3, 2)));
    let mapping = mapping.unwrap();
    let sites = hosts(|n| if n < 6 { "main" } else { "backup" });
    let cluster = topology(&format!("{sites} @main=2 @backup=1"));
    let cluster = cluster.with_down_named(["h0", "h1"]).unwrap();

    let stopped = mapping.bases_without_quorum(&cluster).len();
    let options = rebalancing(rules(3, 2).cluster_level()).max_moves(stopped);
    let after = mapping.apply(&mapping.rebalance(&cluster, &options).unwrap()).unwrap();
    assert!(stopped > 100);
    assert_eq!(after.bases_without_quorum(&cluster), []);
}

#[test]
fn no_dead_replica_waits_for_a_wave_with_healthy_moves() {
    let mut with_second_copies = 0;
    for mut growth in growths(1_000) {
        growth.cluster = growth.cluster.with_down_named(&growth.held).unwrap();
        let Ok(plan) = growth.mapping.rebalance(&growth.cluster, &rebalancing(by_weight())) else {
            continue;
        };
        let is_repair =
            |change: meta0::Change<'_>| growth.held.iter().any(|dead| change.from == Some(dead));
        let last = plan.waves().rposition(|wave| wave.changes().any(is_repair)).unwrap();
        with_second_copies += u32::from(last > 0);
        let repaired_later = |change: meta0::Change<'_>| {
            let mut changes = plan.wave(last).unwrap().changes();
            changes.any(|later| later.base == change.base && is_repair(later))
        };
        let mut earlier = plan.waves().take(last).flat_map(|wave| wave.changes());
        assert!(earlier.all(|change| is_repair(change) || repaired_later(change)), "{growth:?}");
    }
    figures::coverage("with second copies", with_second_copies);
}
