//! A `Scenario` takes a cluster through rounds of events. The first test plays random rounds, and
//! judges the mapping after each. The other tests each show one rule on a small cluster.

use meta0::questions::{Outcome, Round, Scenario, ScenarioError};
use meta0::reports::BreachKind;
use meta0::{
    Base, BootstrapOptions, CheckOptions, Level, MissingBases, PrefixMapping, Service, Tolerance,
};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{self, digits, filled, mapping, topology};
use crate::{domains, figures, judge};

#[test]
fn hundreds_of_random_rounds_keep_every_guarantee() {
    let mut played = 0;
    let mut refused = 0;
    for_all(60, satisfiable(Size::SMALL), |instance, seed| {
        let mapping = instance.mapping.resolve(&instance.topology);
        let mut scenario = Scenario::new(instance.topology.clone(), mapping, instance.rules)
            .missing(MissingBases::Place);
        let mut rng = StdRng::seed_from_u64(seed);
        for _ in 0..20 {
            let before = scenario.mapping().clone();
            let round = draw_round(&scenario, &mut rng);
            match scenario.play(&round) {
                Ok(outcome) => {
                    assert_keeps_guarantees(&scenario, &outcome);
                    played += 1;
                }
                Err(ScenarioError::Rebalance(_)) => {
                    assert_eq!(scenario.mapping(), &before);
                    refused += 1;
                }
                Err(other) => panic!("{other}"),
            }
        }
    });
    figures::coverage("played", played);
    figures::coverage("refused", refused);
}

/// A round in which a few services fail, are drained or return, and one may join. It ends with a
/// rebalance.
fn draw_round(scenario: &Scenario, rng: &mut StdRng) -> Round {
    let services = scenario.topology().services();
    let lost = draw_addresses(services, rng);
    let drained = draw_addresses(services, rng);
    let returning = draw_addresses(services, rng);
    let round = Round::new().lose(lost).drain(drained).bring_back(returning).rebalance();

    let location = services.choose(rng).expect("a cluster has services").location().clone();
    let new_service = Service::new(format!("new{}", rng.random::<u32>()), location);
    if rng.random_bool(0.5) { round.add([new_service]) } else { round }
}

/// The addresses of up to two services.
fn draw_addresses<'a>(services: &'a [Service], rng: &mut StdRng) -> Vec<&'a str> {
    let count = rng.random_range(0..=2);
    services.sample(rng, count).map(Service::address).collect()
}

/// The plans of a round are minimal. The mapping is valid and balanced, or only bases that no plan
/// can repair are invalid.
#[track_caller]
fn assert_keeps_guarantees(scenario: &Scenario, outcome: &Outcome) {
    assert!(outcome.is_minimal(), "{} of {:?}", outcome.moves(), outcome.lower_bound());
    let mapping = scenario.mapping();
    let dead = mapping.dead_bases(scenario.topology());
    assert_eq!(outcome.report().dead(), dead.len() as u64);

    if outcome.plans().iter().any(judge::lacks_room) {
        return;
    }

    // A base without a quorum has no master, so it can't only lose its extra replicas. Nor can it
    // be restored if one more replica makes no quorum.
    let mut excused = mapping.bases_without_quorum(scenario.topology());
    excused.retain(|&base| {
        let row = mapping.services_of(base);
        let replicas = row.len();
        let known = row.filter_map(|name| domains::find(scenario.topology(), name));
        let up = known.filter(|service| service.is_up()).count();
        up >= scenario.rules().replicas().into() || up < replicas / 2
    });
    // A dead base keeps its services.
    excused.extend(dead);

    if excused.is_empty() {
        assert_valid_and_balanced(scenario, outcome);
    } else {
        assert_breaches_only_in(&excused, scenario, outcome);
    }
}

#[track_caller]
fn assert_valid_and_balanced(scenario: &Scenario, outcome: &Outcome) {
    assert!(outcome.report().is_clean(), "{}", outcome.report());
    let cluster = domains::drained(scenario.topology(), outcome.plans()[0].drained());
    let rules = scenario.rules();
    judge::assert_valid_and_balanced(scenario.mapping(), &cluster, rules, Tolerance::ZERO);
}

#[track_caller]
fn assert_breaches_only_in(excused: &[Base], scenario: &Scenario, outcome: &Outcome) {
    let cluster = outcome.plans()[0].target(scenario.topology());
    let options = CheckOptions::new(scenario.rules()).examples(usize::MAX);
    let report = scenario.mapping().check(&cluster, &options);
    for kind in BreachKind::ALL {
        for breach in report.examples(kind) {
            assert!(excused.contains(&breach.base()), "{report}");
        }
    }
}

/// The case that [`assert_keeps_guarantees`] excuses.
#[test]
fn a_round_leaves_the_extra_replicas_of_a_base_without_a_quorum() {
    let cluster = topology("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v");
    let row = r#"{"0000": ["a", "b", "c", "d", "e"]}"#;
    let mapping = PrefixMapping::from_json(row, digits(0)).unwrap();
    let mut scenario = Scenario::new(cluster, mapping, notation::rules(2, 1));

    let outcome = scenario.play(&Round::new().lose(["a", "b", "c"]).rebalance()).unwrap();
    assert_eq!(outcome.moves(), 0);
    let report = outcome.report();
    assert_eq!(report.count(BreachKind::Excess), 1, "{report}");
}

/// Plays a round with a rebalance, and returns its number of moves.
fn moves_in(scenario: &mut Scenario, round: Round) -> usize {
    scenario.play(&round.rebalance()).unwrap().moves()
}

#[test]
fn a_held_service_keeps_its_replicas_until_a_round_empties_it() {
    let cluster = topology("a=h1.v b=h2.v c=h3.v d=h4.v");
    let options = BootstrapOptions::new(notation::rules(3, 1));
    let before = PrefixMapping::bootstrap(&cluster, digits(1), &options).unwrap();
    let mut scenario =
        Scenario::new(cluster, before.clone(), notation::rules(3, 1)).hold(["a", "joins-later"]);

    // The hold lasts through a downtime.
    assert_eq!(moves_in(&mut scenario, Round::new().lose(["a"])), 0);
    assert_eq!(moves_in(&mut scenario, Round::new().bring_back(["a"])), 0);
    assert_eq!(scenario.mapping(), &before);

    // It also applies to a service that joins later.
    let new_service = Service::new("joins-later", "h5.v".parse().unwrap());
    assert_eq!(moves_in(&mut scenario, Round::new().add([new_service])), 0);

    // A decommission, a drain and a replacement each end the hold.
    let load_of_a = 12;
    assert_eq!(moves_in(&mut scenario.clone(), Round::new().decommission(["a"])), load_of_a);
    assert!(moves_in(&mut scenario.clone(), Round::new().drain(["a"])) >= load_of_a);
    assert!(moves_in(&mut scenario, Round::new().replace("a", "d")) >= load_of_a);
}

/// Six hosts in two racks. Each base is on three hosts, and each host has 8 bases.
fn two_racks() -> Scenario {
    let cluster = topology("a=r1.h1.v b=r1.h2.v c=r1.h3.v d=r2.h4.v e=r2.h5.v f=r2.h6.v");
    let rules = notation::rules(3, 2);
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&cluster, digits(1), &options).unwrap();
    Scenario::new(cluster, mapping, rules)
}

#[test]
fn a_rack_that_fails_and_returns_leaves_the_mapping_as_it_was() {
    let mut scenario = two_racks();
    let digest = scenario.mapping().digest();

    let outage = scenario.play(&Round::new().lose(["r1"])).unwrap();
    assert_eq!(outage.plans(), []);
    assert!(outage.report().without_quorum() > 0);

    let recovery = scenario.play(&Round::new().bring_back(["r1"])).unwrap();
    assert!(recovery.report().is_clean());
    assert_eq!(scenario.mapping().digest(), digest);
}

#[test]
fn a_service_that_is_listed_as_down_gets_replicas_after_its_return() {
    // In lists, services that are down have score 0.
    let cluster = topology("a=h1 b=h2 c=h3 d=h4").with_up("d", false).unwrap();
    let cluster = cluster.with_score("d", 0).unwrap();
    let mapping = filled(1, &["a", "b", "c"], "");
    let mut scenario = Scenario::new(cluster, mapping, notation::rules(3, 1));

    let outcome = scenario.play(&Round::new().bring_back(["d"]).rebalance()).unwrap();
    assert_eq!(outcome.moves(), 12);
    assert!(outcome.report().is_clean());
}

#[test]
fn a_dead_base_waits_for_its_services() {
    let cluster = topology("a=h1.v1 a2=h1.v2 b=h2.v c=h3.v");
    let mapping = filled(1, &["b", "c"], "0: a a2");
    let mut scenario = Scenario::new(cluster, mapping, notation::rules(2, 1));

    let outcome = scenario.play(&Round::new().lose(["h1"]).rebalance()).unwrap();
    assert_eq!(outcome.moves(), 0);
    assert_eq!(outcome.report().dead(), 1);
    let dead_base = digits(1).base(0).unwrap();
    assert!(scenario.mapping().services_of(dead_base).eq(["a", "a2"]));
}

#[test]
fn a_dead_base_starts_empty_on_other_services_on_request() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b"], "0: c d");
    let mut scenario = Scenario::new(cluster, mapping, notation::rules(2, 1));
    scenario = scenario.dead(meta0::DeadBases::Recreate);

    let outcome = scenario.play(&Round::new().lose(["c", "d"]).rebalance()).unwrap();
    assert_eq!(outcome.moves(), 2);
    assert!(outcome.report().is_clean());
    assert_eq!(outcome.plans()[0].starting_empty().count(), 1);
}

fn load(scenario: &Scenario, service: &str) -> usize {
    let mut loads = scenario.mapping().count_bases_by_service();
    loads.find(|(name, _)| *name == service).map_or(0, |(_, load)| load)
}

#[test]
fn a_decommissioned_service_stays_empty_until_it_returns() {
    let mut scenario = two_racks();
    scenario.play(&Round::new().decommission(["a"])).unwrap();
    scenario.play(&Round::new().rebalance()).unwrap();
    assert_eq!(load(&scenario, "a"), 0);

    let outcome = scenario.play(&Round::new().bring_back(["a"]).rebalance()).unwrap();
    assert!(outcome.report().is_clean());
    assert_eq!(load(&scenario, "a"), 8);

    // A replacement then moves all these bases to the new service.
    let new_service = Service::new("n", "r1.h9.v".parse().unwrap());
    let outcome = scenario.play(&Round::new().add([new_service]).replace("a", "n")).unwrap();
    assert_eq!(outcome.moves(), 8);
    assert_eq!(load(&scenario, "a"), 0);
    assert_eq!(load(&scenario, "n"), 8);
}

#[test]
fn the_next_rebalance_empties_the_service_of_a_failed_decommission() {
    let rules = notation::rules(3, 2);
    let mapping = filled(1, &["a", "b", "c"], "");
    let mut scenario = Scenario::new(topology("a=h1.v b=h2.v c=h3.v"), mapping, rules);
    let round = Round::new().decommission(["a"]);
    assert!(scenario.play(&round).is_err());
    scenario.play(&round.without_plans()).unwrap();

    let new_service = Service::new("d", "h4.v".parse().unwrap());
    let outcome = scenario.play(&Round::new().add([new_service]).rebalance()).unwrap();
    assert_eq!(outcome.moves(), 16);
    assert!(outcome.report().is_clean());
    assert_eq!(scenario.mapping().managed_bases("a").count(), 0);
}

#[test]
fn the_rules_of_a_round_stay_for_later_rounds() {
    let mut scenario = two_racks();
    let rules = scenario.rules().at_most(Level::Rack, 2).unwrap();
    let outcome = scenario.play(&Round::new().rules(rules).rebalance_by(0)).unwrap();
    assert_eq!(outcome.moves(), 0);
    assert_eq!(scenario.rules(), rules);

    let outcome = scenario.play(&Round::new().rebalance()).unwrap();
    assert!(outcome.report().is_clean());
}

#[test]
fn an_unknown_name_is_refused() {
    let mut scenario = Scenario::new(topology("a=h1"), mapping(0, ": a"), notation::rules(1, 1));
    let error = scenario.play(&Round::new().lose(["x"])).unwrap_err();
    assert!(error.to_string().starts_with("no service or location is named \"x\": "), "{error}");
}

/// Bases 1 and 2 are on `a`, and base 0 is only on `x`.
fn with_a_base_only_on_x() -> Scenario {
    let mapping = filled(1, &["b", "c"], "0: x | 1: a b | 2: a c");
    Scenario::new(topology("a=h1 b=h2 c=h3 x=h4"), mapping, notation::rules(2, 1))
}

#[test]
fn a_dead_base_does_not_prevent_a_decommission() {
    let mut scenario = with_a_base_only_on_x();
    let outcome = scenario.play(&Round::new().lose(["x"]).decommission(["a"])).unwrap();
    assert_eq!(outcome.moves(), 2);
    assert_eq!(outcome.report().dead(), 1);
}

#[test]
fn a_held_base_does_not_prevent_a_decommission() {
    let held = digits(1).base(0).unwrap();
    let mut scenario = with_a_base_only_on_x().hold_bases([held]);
    let outcome = scenario.play(&Round::new().decommission(["a"])).unwrap();
    assert_eq!(outcome.moves(), 2);
}

#[test]
fn a_round_that_cannot_be_planned_is_not_minimal() {
    let mapping = filled(1, &["a", "b", "c"], "");
    let mut scenario = Scenario::new(topology("a=h1 b=h2 c=h3"), mapping, notation::rules(3, 1));
    // A round that asks for no plan is minimal.
    let (outcome, _) = scenario.play_or_skip_plans(&Round::new()).unwrap();
    assert!(outcome.is_minimal());
    assert_eq!(outcome.lower_bound(), Some(0));

    let round = Round::new().lose(["a"]).rebalance();
    let (outcome, reason) = scenario.play_or_skip_plans(&round).unwrap();
    assert!(reason.is_some());
    assert!(!outcome.is_minimal());
    assert_eq!(outcome.lower_bound(), None);

    let json = serde_json::to_value(&outcome).unwrap();
    assert_eq!(json["minimal"], false);
    assert!(json["lower_bound"].is_null());
}
