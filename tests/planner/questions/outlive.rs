//! `ways_to_outlive`: each way does it, for the moves that it says.

use itertools::Itertools;
use meta0::questions::Way;
use meta0::{CheckOptions, Level, PrefixMapping, RebalanceOptions, Rules};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{filled, topology};

fn services(way: &Way) -> usize {
    way.additions().iter().map(|addition| addition.services).sum()
}

#[test]
fn each_way_outlives_the_loss_and_the_cheapest_comes_first() {
    let (mut found, mut grown) = (0, 0);
    let questions = Level::ALL.into_iter().cartesian_product([1, 2]).collect_vec();
    for_all(1_000, satisfiable(Size::SMALL), |instance, seed| {
        let (level, losses) = questions[usize::try_from(seed % 8).unwrap()];
        let Instance { topology, mapping, rules, .. } = &instance;
        let options = RebalanceOptions::new(*rules);
        let ways = mapping.ways_to_outlive(topology, level, losses, &options).unwrap();
        // Enough new services always do, where those are not too many.
        let is_impossible = topology.available() < usize::from(losses);
        assert_eq!(ways.is_empty(), is_impossible);
        let cost = |way: &Way| (services(way), way.outlook().plan().moves());
        assert!(ways.iter().map(cost).is_sorted());
        for way in &ways {
            let (rules, plan) = (way.outlook().rules(), way.outlook().plan());
            let after = mapping.apply(plan).unwrap();
            // Every base stands up to every loss of so many domains.
            let lost = plan.target(topology);
            assert!(rules.tolerated(level) >= losses, "{rules}");
            if way.additions().is_empty() {
                let again = mapping.rebalance(topology, &RebalanceOptions::new(rules)).unwrap();
                assert_eq!(plan, &again);
                assert!(outlives(&after, &lost, level, losses), "{rules}");
                let report = after.check(topology, &CheckOptions::new(rules));
                assert!(report.is_clean(), "{report}");
            } else {
                grown += 1;
            }
            found += 1;
        }
    });
    assert_if_deep!(found > 1_000 && grown > 200, "{found} ways, {grown} with more services");
}

#[test]
fn a_way_is_found_if_more_replicas_exceed_the_maximum_loads() {
    let topology = topology("a=h1.v<16 b=h2.v<8 c=h3.v<8");
    let options = RebalanceOptions::new(Rules::new(1).unwrap());
    let ways = filled(1, &["a"], "").ways_to_outlive(&topology, Level::Host, 1, &options).unwrap();
    assert!(!ways.is_empty());
}

/// Whether each base keeps its quorum when any so many domains are lost, by trying all.
fn outlives(
    mapping: &PrefixMapping,
    topology: &meta0::Topology,
    level: Level,
    losses: u16,
) -> bool {
    let domains = 0..topology.domains(level).len();
    let place = |name: &str| topology.domain_of(level, topology.find(name).unwrap()).unwrap();
    let losses = usize::from(losses).min(domains.len());
    let combinations = domains.combinations(losses).collect_vec();
    mapping.iter().all(|(_, names)| {
        let places = names.map(place).collect_vec();
        let needed = places.len() / 2 + 1;
        let left = |lost: &Vec<usize>| places.iter().filter(|place| !lost.contains(place)).count();
        combinations.iter().all(|lost| left(lost) >= needed)
    })
}

#[test]
fn what_it_takes_depends_on_what_is_there() {
    let ways = |cluster: &str, replicas: u16, losses: u16| {
        let mapping = filled(1, &["a", "b", "c", "d", "e"][..replicas.into()], "");
        let options = RebalanceOptions::new(Rules::new(replicas).unwrap());
        let ways = mapping.ways_to_outlive(&topology(cluster), Level::Host, losses, &options);
        ways.unwrap().iter().map(Way::to_string).collect_vec()
    };
    let five = "a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v";
    // One host may be lost already: what moves is due in any case.
    let kept =
        "18 moves of 13 bases in 2 waves for 3 replicas, min_dist 1, level volume, at_most host=1";
    assert_eq!(ways(five, 3, 1), [kept]);
    let more =
        "32 moves of 16 bases in 2 waves for 5 replicas, min_dist 1, level volume, at_most host=1";
    assert_eq!(ways(five, 3, 2), [more]);
    let grown = "16 moves of 16 bases in 1 wave for 3 replicas, min_dist 1, level volume, at_most host=1, with 1 more host";
    assert_eq!(ways("a=h1.v b=h1.w c=h2.v", 3, 1), [grown]);
}

#[test]
fn an_odd_number_of_replicas_needs_fewer_new_sites() {
    let cluster =
        topology("a=s0.r.h1.v b=s0.r.h2.v c=s1.r.h1.v d=s1.r.h2.v e=s0.r.h3.v f=s1.r.h3.v");
    let mapping = filled(1, &["a", "b", "c", "d"], "");
    let options = RebalanceOptions::new(Rules::new(4).unwrap());
    let ways = mapping.ways_to_outlive(&cluster, Level::Site, 1, &options).unwrap();
    let sites = ways.iter().map(|way| (services(way), way.outlook().rules().replicas()));
    assert_eq!(sites.sorted().collect_vec(), [(1, 3), (1, 5), (2, 4)]);
}

/// Five replicas may have two on a rack, where four may have one.
#[test]
fn one_replica_more_may_save_half_the_moves() {
    let racks = "a=r0.h1.v b=r0.h2.v c=r1.h1.v d=r1.h2.v e=r2.h1.v f=r2.h2.v g=r3.h1.v h=r3.h2.v";
    let rows = (0..8).map(|base| format!("{base}: a b c d")).join(" | ");
    let mapping = filled(1, &["e", "f", "g", "h"], &rows);
    let options = RebalanceOptions::new(Rules::new(4).unwrap());
    let ways = mapping.ways_to_outlive(&topology(racks), Level::Rack, 1, &options).unwrap();
    let rows = ways.iter().map(|way| {
        let (rules, plan) = (way.outlook().rules(), way.outlook().plan());
        (plan.moves(), rules.replicas(), rules.get_at_most(Level::Rack))
    });
    assert_eq!(rows.collect_vec(), [(16, 5, Some(2)), (32, 4, Some(1))]);
}

#[test]
fn no_number_of_replicas_is_cheaper_than_the_first_way() {
    let (mut tried, mut raised) = (0, 0);
    for_all(600, satisfiable(Size::SMALL), |instance, seed| {
        let losses = if seed % 3 == 2 { 2 } else { 1 };
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let ways = mapping.ways_to_outlive(topology, Level::Host, losses, &options).unwrap();
        let first = ways.iter().find(|way| way.additions().is_empty());
        raised += usize::from(first.is_some_and(|way| way.outlook().rules().replicas() % 2 == 1));
        for more in 0..6 {
            let rules = rules.with_replicas(rules.replicas() + more).unwrap();
            let Ok(rules) = rules.tolerating(Level::Host, losses) else { continue };
            let Ok(plan) = mapping.rebalance(topology, &options.clone().rules(rules)) else {
                continue;
            };
            let moves = first.expect("a way without services").outlook().plan().moves();
            assert!(moves <= plan.moves(), "{moves}, and {} by {rules}", plan.moves());
            tried += 1;
        }
    });
    assert_if_deep!(tried > 500 && raised > 100, "{tried}, {raised}");
}

#[test]
fn a_dead_base_that_is_held_does_not_count() {
    let cluster = topology("a=r1.h1.d b=r1.h2.d c=r1.h3.d d=r2.h1.d e=r3.h1.d x=r4.h1.d");
    let cluster = cluster.with_up("x", false).unwrap();
    let mapping = filled(1, &["a", "b", "c"], "0: x");
    let options = RebalanceOptions::new(Rules::new(3).unwrap());
    let options = options.hold_bases(mapping.dead_bases(&cluster));
    let ways = mapping.ways_to_outlive(&cluster, Level::Rack, 1, &options).unwrap();
    let least = ways.first().expect("a base in each rack survives the loss of one");
    assert!(least.additions().is_empty() && least.outlook().plan().moves() >= 30);
    let after = mapping.apply(least.outlook().plan()).unwrap();
    let at_risk: Vec<_> = after.bases_at_risk(&cluster, Level::Rack, 1).collect();
    assert_eq!(at_risk, mapping.dead_bases(&cluster));
    // Base 1 works, but has to stay on one rack. So no change prevents its loss.
    let options = options.hold_bases(mapping.digits().base(1));
    assert_eq!(mapping.ways_to_outlive(&cluster, Level::Rack, 1, &options).unwrap(), []);
}
