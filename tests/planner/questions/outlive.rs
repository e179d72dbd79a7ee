//! `ways_to_outlive` lists changes with which every base survives a loss, the cheapest first. The
//! tests compare the ways that need no new services with plain rebalances, and try every loss on
//! their mappings.

use itertools::Itertools;
use meta0::questions::Way;
use meta0::{CheckOptions, Level, PrefixMapping, Topology};

use crate::default_caps;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{self, filled, rebalancing, rules, topology};
use crate::{figures, judge};

fn new_services(way: &Way) -> usize {
    way.additions().iter().map(|addition| addition.services).sum()
}

fn moves(way: &Way) -> usize {
    way.outlook().plan.moves()
}

fn replicas(way: &Way) -> u16 {
    way.outlook().rules.replicas()
}

/// The cost of a way. The first field counts most.
#[derive(PartialEq, PartialOrd)]
struct Cost {
    new_services: usize,
    moves: usize,
}

fn cost(way: &Way) -> Cost {
    Cost { new_services: new_services(way), moves: moves(way) }
}

/// Whether a way raises a cap, and then survives fewer losses than the bases that have only known
/// services do now.
fn is_weaker(way: &Way, instance: &Instance) -> bool {
    let Instance { topology, mapping, rules, .. } = instance;
    let new_rules = way.outlook().rules;
    let is_raised =
        |level| rules.stated_cap(level) < rules.replicas().min(new_rules.stated_cap(level));
    let mapping = mapping.resolve(topology);
    let survives_less = |level| {
        let of_bases = mapping.iter().filter_map(|(_, row)| {
            let domains = row.unique().map(|name| topology.domain_of(level, topology.find(name)?));
            tolerated_by(&domains.collect::<Option<Vec<_>>>()?)
        });
        way.outlook().report.tolerated(level) < of_bases.min()
    };
    Level::ALL.into_iter().any(is_raised) && Level::ALL.into_iter().any(survives_less)
}

/// The number of domains that a base with replicas in these can lose.
fn tolerated_by(domains: &[usize]) -> Option<u32> {
    let mut left = domains.len();
    for (losses, size) in (0..).zip(domains.iter().counts().into_values().sorted().rev()) {
        left -= size;
        if left <= domains.len() / 2 {
            return Some(losses);
        }
    }
    None
}

#[test]
fn each_way_outlives_the_loss_and_the_cheapest_comes_first() {
    let mut found = 0;
    let mut grown = 0;
    let mut stuck = 0;
    let questions = Level::ALL.into_iter().cartesian_product([1, 2]).collect_vec();
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let (level, losses) = questions[usize::try_from(seed).unwrap() % questions.len()];
        let Instance { topology, mapping, rules, .. } = &instance;
        let options = rebalancing(*rules);
        let ways = mapping.ways_to_outlive(topology, level, losses, &options).unwrap();

        // New services are always a way, unless more domains fail than services are available.
        let is_impossible = topology.available() < usize::from(losses);
        assert_eq!(ways.is_empty(), is_impossible);
        assert!(ways.is_sorted_by_key(|way| (is_weaker(way, &instance), cost(way))));
        for way in &ways {
            assert!(way.outlook().plan.rules().unwrap().tolerated(level) >= losses, "{way}");
            if keeps_stuck_base(way, &instance) {
                stuck += 1;
                continue;
            }
            assert_way_outlives(way, &instance, level, losses);
            found += 1;
            grown += usize::from(!way.additions().is_empty());
        }
    });
    figures::coverage("found", found);
    figures::coverage("grown", grown);
    figures::quality("excused by a stuck base", stuck);
}

/// A base whose quorum no plan can restore stays as it is, and survives no loss.
fn keeps_stuck_base(way: &Way, Instance { topology, mapping, .. }: &Instance) -> bool {
    let after = mapping.apply(&way.outlook().plan).unwrap();
    // The result of a plan has addresses in place of IDs.
    let mapping = mapping.resolve(topology);
    let stuck = mapping.stuck_bases(topology);
    stuck.iter().any(|&base| after.services_of(base).eq(mapping.services_of(base)))
}

/// The check of a way says that every base survives the loss. If the way needs no new services, its
/// plan is a plain rebalance, and its mapping does survive.
fn assert_way_outlives(way: &Way, instance: &Instance, level: Level, losses: u16) {
    let Instance { topology, mapping, .. } = instance;
    let rules = way.outlook().rules;
    let plan = way.outlook().plan.clone();
    let after = mapping.apply(&plan).unwrap();
    let target = plan.target(topology);
    assert!(way.outlook().report.tolerated(level) >= Some(losses.into()), "{rules}");
    if !way.additions().is_empty() {
        return;
    }

    // The caps of named domains can grow with the replicas.
    let topology = &topology.with_at_most(plan.at_most()).unwrap();
    let plain_plan = mapping.rebalance(topology, &rebalancing(rules)).unwrap();
    assert_eq!(plan, plain_plan);
    assert!(outlives(&after, &target, level, losses), "{rules}");
    let report = after.check(topology, &CheckOptions::new(rules));
    assert!(report.is_clean(), "{report}");
}

/// One of four replicas is up, so no run can change the base.
#[test]
fn a_way_leaves_a_stuck_base_as_it_is() {
    let cluster = topology("a=r0.h1.v0");
    let mapping = filled(0, &["a", "x", "y", "z"], "");
    assert_eq!(mapping.stuck_bases(&cluster).len(), 1);
    let options = rebalancing(notation::rules(1, 1));
    let ways = mapping.ways_to_outlive(&cluster, Level::Volume, 1, &options).unwrap();
    let outlook = ways[0].outlook();
    assert!(outlook.plan.is_empty());
    assert_eq!(outlook.report.tolerated(Level::Volume), None);
}

/// Whether each base keeps its quorum after each loss of so many domains.
fn outlives(mapping: &PrefixMapping, topology: &Topology, level: Level, losses: u16) -> bool {
    let domain_of = |name: &str| topology.domain_of(level, topology.find(name).unwrap()).unwrap();
    let domain_count = topology.domains(level).len();
    let lost_count = usize::from(losses).min(domain_count);
    let all_losses = (0..domain_count).combinations(lost_count).collect_vec();

    for (_, row) in mapping {
        let domains = row.map(domain_of).collect_vec();
        let quorum = domains.len() / 2 + 1;
        for lost in &all_losses {
            let left = domains.iter().filter(|domain| !lost.contains(domain)).count();
            if left < quorum {
                return false;
            }
        }
    }
    true
}

#[test]
fn a_way_is_found_if_more_replicas_exceed_the_maximum_loads() {
    let topology = topology("a=h1.v<16 b=h2.v<8 c=h3.v<8");
    let options = rebalancing(notation::rules(1, 1));
    let ways = filled(1, &["a"], "").ways_to_outlive(&topology, Level::Host, 1, &options).unwrap();
    assert!(!ways.is_empty());
}

const FIVE_HOSTS: &str = "a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v";

/// The printed ways to outlive a loss of hosts, if every base is on `a`, `b` and `c`.
fn printed_ways(cluster: &str, lost_hosts: u16) -> Vec<String> {
    let mapping = filled(1, &["a", "b", "c"], "");
    let options = meta0::RebalanceOptions::default();
    let ways = mapping.ways_to_outlive(&topology(cluster), Level::Host, lost_hosts, &options);
    ways.unwrap().iter().map(Way::to_string).collect()
}

#[test]
fn bases_that_survive_the_loss_already_only_need_their_rebalance() {
    let way = "18 moves of 13 bases in 2 waves for 3 replicas, min_dist 1, level cluster";
    assert_eq!(printed_ways(FIVE_HOSTS, 1), [way]);
}

#[test]
fn the_loss_of_two_hosts_needs_five_replicas() {
    let way = "32 moves of 16 bases in 2 waves for 5 replicas, min_dist 1, level cluster";
    assert_eq!(printed_ways(FIVE_HOSTS, 2), [way]);
}

#[test]
fn a_cluster_of_two_hosts_needs_a_third_host() {
    let way = "16 moves of 16 bases in 1 wave for 3 replicas, min_dist 1, level cluster, \
        with 1 more host";
    assert_eq!(printed_ways("a=h1.v b=h1.w c=h2.v", 1), [way]);
}

#[test]
fn an_odd_number_of_replicas_needs_fewer_new_sites() {
    let cluster =
        topology("a=s0.r.h1.v b=s0.r.h2.v c=s1.r.h1.v d=s1.r.h2.v e=s0.r.h3.v f=s1.r.h3.v");
    let mapping = filled(1, &["a", "b", "c", "d"], "");
    let options = rebalancing(notation::rules(4, 1));
    let mut ways = mapping.ways_to_outlive(&cluster, Level::Site, 1, &options).unwrap();

    ways.sort_by_key(replicas);
    assert_eq!(ways.iter().map(replicas).collect_vec(), [3, 4, 5]);
    // A new site has three services, like the others.
    assert_eq!(ways.iter().map(new_services).collect_vec(), [3, 6, 3]);
}

/// A rack may hold two of five replicas, but only one of four.
#[test]
fn one_replica_more_may_save_half_the_moves() {
    let racks = "a=r0.h1.v b=r0.h2.v c=r1.h1.v d=r1.h2.v e=r2.h1.v f=r2.h2.v g=r3.h1.v h=r3.h2.v";
    let rows = (0..8).map(|base| format!("{base}: a b c d")).join(" | ");
    let mapping = filled(1, &["e", "f", "g", "h"], &rows);
    let options = rebalancing(notation::rules(4, 1));
    let ways = mapping.ways_to_outlive(&topology(racks), Level::Rack, 1, &options).unwrap();

    let rack_cap = |way: &Way| way.outlook().report.rules().cap(Level::Rack);
    assert_eq!(ways.iter().map(replicas).collect_vec(), [5, 4]);
    assert_eq!(ways.iter().map(rack_cap).collect_vec(), [2, 1]);
    assert_eq!(ways.iter().map(moves).collect_vec(), [16, 32]);
}

/// A fourth replica allows no higher cap, so it is not tried. But it changes the shares, and here the
/// loads then need fewer moves.
#[test]
fn a_number_of_replicas_that_only_suits_the_loads_is_no_way() {
    let cluster = topology("a=r2.h1.v*500 b=r1.h0.v*7 c=r2.h0.v d=r0.h0.v*2 e=r0.h1.v");
    let mapping = filled(1, &["c", "e"], "0: c | 8: e | A: e");
    let with = |replicas| {
        let rules = notation::rules(replicas, 1).level(Level::Rack);
        rebalancing(rules).tolerance("100%".parse().unwrap())
    };
    let ways = mapping.ways_to_outlive(&cluster, Level::Host, 1, &with(1)).unwrap();
    assert_eq!((replicas(&ways[0]), moves(&ways[0])), (3, 36));
    assert_eq!(mapping.rebalance(&cluster, &with(4)).unwrap().moves(), 35);
}

/// The maximum load leaves the default cap of hosts no room, so the stated cap is cheaper.
#[test]
fn a_way_states_its_cap_if_a_default_cap_with_excess_needs_more_moves() {
    let cluster = topology(
        "a=s1.r0.h0.v0 b=s1.r0.h0.v1 c=s1.r0.h1.v d=s0.r0.h0.v e=s0.r0.h1.v<13 f=s0.r1.h0.v g=s0.r1.h1.v",
    );
    let mapping = filled(1, &["a", "b"], "");
    let rules = notation::rules(6, 1).level(Level::Volume);
    let ways = mapping.ways_to_outlive(&cluster, Level::Host, 1, &rebalancing(rules)).unwrap();

    let stated = rebalancing(rules.at_most(Level::Host, 2).unwrap());
    assert_eq!(moves(&ways[0]), mapping.rebalance(&cluster, &stated).unwrap().moves());
}

#[test]
fn the_first_way_is_compared_with_other_numbers_of_replicas() {
    let mut tried = 0;
    let mut cheaper = 0;
    let mut with_odd_replicas = 0;
    for_all(600, satisfiable(Size::SMALL), |instance, seed| {
        let losses = if seed % 3 == 2 { 2 } else { 1 };
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = rebalancing(*rules).tolerance(*tolerance);
        let ways = mapping.ways_to_outlive(topology, Level::Host, losses, &options).unwrap();
        let first_way = ways.iter().find(|way| way.additions().is_empty());
        with_odd_replicas += usize::from(first_way.is_some_and(|way| replicas(way) % 2 == 1));

        for extra_replicas in 0..6 {
            let rules = rules.with_replicas(rules.replicas() + extra_replicas).unwrap();
            let Some(rules) = default_caps::tolerating(rules, Level::Host, losses) else {
                continue;
            };
            let plan = mapping.rebalance(topology, &options.clone().rules(rules)).ok();
            let Some(plan) = plan.filter(|plan| !judge::lacks_room(plan)) else { continue };
            let fewest = moves(first_way.expect("a way without new services"));
            // The requested number is always a candidate.
            assert!(extra_replicas > 0 || fewest <= plan.moves(), "{fewest}, and {}", plan.moves());
            cheaper += u32::from(plan.moves() < fewest);
            tried += 1;
        }
    });
    figures::coverage("tried", tried);
    figures::coverage("with odd replicas", with_odd_replicas);
    figures::quality("other numbers with fewer moves", cheaper);
}

#[test]
fn a_held_base_in_one_rack_prevents_all_ways_unless_it_is_dead() {
    let cluster = topology("a=r1.h1.d b=r1.h2.d c=r1.h3.d d=r2.h1.d e=r3.h1.d x=r4.h1.d");
    let cluster = cluster.with_up("x", false).unwrap();
    let mapping = filled(1, &["a", "b", "c"], "0: x");
    let options = rebalancing(notation::rules(3, 1));
    let options = options.hold_bases(mapping.dead_bases(&cluster));

    let ways = mapping.ways_to_outlive(&cluster, Level::Rack, 1, &options).unwrap();
    let cheapest = ways.first().expect("a base in each rack survives the loss of one");
    assert_eq!(cheapest.additions(), []);
    // Each of the other 15 bases has to move two replicas out of `r1`.
    assert!(moves(cheapest) >= 30);
    let after = mapping.apply(&cheapest.outlook().plan).unwrap();
    let at_risk: Vec<_> = after.bases_at_risk(&cluster, Level::Rack, 1).collect();
    assert_eq!(at_risk, mapping.dead_bases(&cluster));

    // Base 1 works, but has to stay on one rack. So no change prevents its loss.
    let options = options.hold_bases(mapping.digits().base(1));
    assert_eq!(mapping.ways_to_outlive(&cluster, Level::Rack, 1, &options).unwrap(), []);
}

#[test]
fn caps_that_grow_with_the_replicas_come_before_hardware() {
    let cluster = topology("a=x.r.h1.v b=y.r.h2.v c=z.r.h3.v d=x.r.h4.v e=y.r.h5.v f=z.r.h6.v");
    let mapping = filled(1, &["a", "b", "c"], "");
    let per_site = notation::rules(3, 1).at_most(Level::Site, 1).unwrap();
    for old in [per_site, per_site.at_most(Level::Rack, 1).unwrap(), rules(3, 3), rules(3, 4)] {
        let options = rebalancing(old);
        let ways = mapping.ways_to_outlive(&cluster, Level::Host, 2, &options).unwrap();
        assert_eq!(new_services(&ways[0]), 0, "{old}");
        let after = mapping.apply(&ways[0].outlook().plan).unwrap();
        assert!(outlives(&after, &cluster, Level::Host, 2), "{old}");
        assert!(outlives(&after, &cluster, Level::Site, 1), "{old}");
    }
}

#[test]
fn a_higher_cap_that_is_less_safe_comes_after_hardware() {
    let cluster = topology("a=r1.h1.v b=r2.h2.v c=r3.h3.v d=r1.h4.v e=r1.h5.v");
    let options = rebalancing(rules(3, 3));
    let ways = filled(1, &["a", "b", "c"], "").ways_to_outlive(&cluster, Level::Host, 2, &options);
    assert_eq!(ways.unwrap().iter().map(new_services).collect_vec(), [2, 0]);
}
