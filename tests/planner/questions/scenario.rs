//! A `Scenario` as a soak test: random rounds, and every guarantee judged after each.

use meta0::questions::{Outcome, Round, Scenario, ScenarioError};
use meta0::{BootstrapOptions, Level, MinDist, PrefixMapping, Rules, Service};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::instance::{Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{digits, filled, mapping, topology};

/// What happens next: a few things at most, and a rebalance.
fn round(story: &Scenario, rng: &mut StdRng) -> Round {
    let services = story.topology().services();
    let mut some = || {
        let count = rng.random_range(0..=2);
        let some = services.sample(rng, count).map(|service| service.address().to_owned());
        some.collect::<Vec<_>>()
    };
    let (lost, drained, back) = (some(), some(), some());
    let location = services.choose(rng).expect("a cluster has services").location().clone();
    let joins = Service::new(format!("new{}", rng.random::<u32>()), location);
    let round = Round::new().lose(lost).drain(drained).bring_back(back).rebalance();
    if rng.random_bool(0.5) { round.add([joins]) } else { round }
}

/// The outcome keeps all that a plan promises.
#[track_caller]
fn assert_sound(story: &Scenario, outcome: &Outcome) {
    let dead = story.mapping().dead_bases(story.topology());
    assert!(outcome.is_minimal(), "{} of {:?}", outcome.moves(), outcome.lower_bound());
    assert_eq!(outcome.report().dead(), dead.len() as u64);
    // Without a master, a base can't lose its extra replicas.
    let (mapping, rules) = (story.mapping(), story.rules());
    let mut excused = mapping.bases_without_quorum(story.topology());
    excused.retain(|&base| mapping.services_of(base).len() > rules.replicas().into());
    if dead.is_empty() && !excused.is_empty() {
        let options = meta0::CheckOptions::new(rules).examples(usize::MAX);
        let check = mapping.check(&outcome.plans()[0].target(story.topology()), &options);
        let mut breaches =
            meta0::reports::BreachKind::ALL.into_iter().flat_map(|it| check.examples(it));
        assert!(breaches.all(|it| excused.contains(&it.base())), "{check}");
    } else if dead.is_empty() {
        assert!(outcome.report().is_clean(), "{}", outcome.report());
        let drained = outcome.plans()[0].drained().filter_map(|name| story.topology().find(name));
        let cluster = story.topology().drained(&drained.collect::<Vec<_>>());
        let tolerance = "0".parse().unwrap();
        judge::assert_valid_and_balanced(story.mapping(), &cluster, story.rules(), tolerance);
    }
}

/// The case that `assert_sound` excuses. A base without a quorum has no master that could drop its extra
/// replicas.
#[test]
fn known_gap_a_round_leaves_the_extra_replicas_of_a_base_without_a_quorum() {
    let cluster = topology("a=h1.v b=h2.v c=h3.v d=h4.v e=h5.v");
    let row = r#"{"0000": ["a", "b", "c", "d", "e"]}"#;
    let mapping = PrefixMapping::from_json(row, digits(0)).unwrap();
    let mut story = Scenario::new(cluster, mapping, Rules::new(2).unwrap());
    let outcome = story.play(&Round::new().lose(["a", "b", "c"]).rebalance()).unwrap();
    assert_eq!(outcome.moves(), 0);
    assert_eq!(
        outcome.report().count(meta0::reports::BreachKind::Excess),
        1,
        "{}",
        outcome.report()
    );
}

/// A service is held through its planned downtime. A name can join later.
#[test]
fn a_held_service_keeps_its_replicas_while_it_is_down() {
    let cluster = topology("a=h1.v b=h2.v c=h3.v d=h4.v");
    let options = BootstrapOptions::new(Rules::default());
    let before = PrefixMapping::bootstrap(&cluster, digits(1), &options).unwrap();
    let mut story =
        Scenario::new(cluster, before.clone(), Rules::default()).hold(["a", "joins-later"]);
    let moves = |story: &mut Scenario, round| story.play(&round).unwrap().moves();
    assert_eq!(moves(&mut story, Round::new().lose(["a"]).rebalance()), 0);
    assert_eq!(moves(&mut story, Round::new().bring_back(["a"]).rebalance()), 0);
    assert_eq!(story.mapping(), &before);
    let joins = Service::new("joins-later", "h5.v".parse().unwrap());
    assert_eq!(moves(&mut story, Round::new().add([joins]).rebalance()), 0);
    // What a round does to it counts more.
    let held = 12;
    assert_eq!(moves(&mut story.clone(), Round::new().decommission(["a"]).rebalance()), held);
    assert!(moves(&mut story.clone(), Round::new().drain(["a"]).rebalance()) >= held);
    assert!(moves(&mut story, Round::new().replace("a", "d").rebalance()) >= held);
}

#[test]
fn hundreds_of_random_rounds_keep_every_guarantee() {
    let (mut played, mut refused) = (0, 0);
    for_all(60, satisfiable(Size::SMALL), |instance, seed| {
        let mapping = instance.mapping.resolve(&instance.topology);
        let mut story = Scenario::new(instance.topology.clone(), mapping, instance.rules);
        let mut rng = StdRng::seed_from_u64(seed);
        for _ in 0..20 {
            let before = story.mapping().clone();
            match story.play(&round(&story, &mut rng)) {
                Ok(outcome) => {
                    assert_sound(&story, &outcome);
                    played += 1;
                }
                Err(ScenarioError::Rebalance(_)) => {
                    assert_eq!(story.mapping(), &before);
                    refused += 1;
                }
                Err(other) => panic!("{other}"),
            }
        }
    });
    assert_if_deep!(played > 300 && refused > 0, "{played} played, {refused} refused");
}

/// Six hosts in two racks, each base on three of them.
fn two_racks() -> Scenario {
    let cluster = "a=r1.h1.v b=r1.h2.v c=r1.h3.v d=r2.h4.v e=r2.h5.v f=r2.h6.v";
    let rules = Rules::new(3).unwrap().min_dist(MinDist::HOST);
    let options = meta0::BootstrapOptions::new(rules);
    let topology = topology(cluster);
    let digits = crate::notation::digits(1);
    let mapping = PrefixMapping::bootstrap(&topology, digits, &options).unwrap();
    Scenario::new(topology, mapping, rules)
}

#[test]
fn the_night_a_rack_died_ends_when_it_returns() {
    let mut story = two_racks();
    let start = story.mapping().digest();
    let night = story.play(&Round::new().lose(["r1"])).unwrap();
    assert!(night.plans().is_empty() && night.report().without_quorum() > 0);
    let morning = story.play(&Round::new().bring_back(["r1"])).unwrap();
    assert!(morning.report().is_clean());
    assert_eq!(story.mapping().digest(), start);
}

#[test]
fn a_service_that_is_listed_as_down_gets_replicas_after_its_return() {
    // In lists, services that are down have score 0.
    let cluster = topology("a=h1 b=h2 c=h3 d=h4").with_up("d", false).unwrap();
    let cluster = cluster.with_score("d", 0).unwrap();
    let mut scenario =
        Scenario::new(cluster, filled(1, &["a", "b", "c"], ""), Rules::new(3).unwrap());
    let outcome = scenario.play(&Round::new().bring_back(["d"]).rebalance()).unwrap();
    assert_eq!((outcome.moves(), outcome.report().is_clean()), (12, true));
}

#[test]
fn a_dead_base_waits_for_its_services() {
    let rules = Rules::new(2).unwrap();
    let before = filled(1, &["b", "c"], "0: a a2");
    let mut story = Scenario::new(topology("a=h1.v1 a2=h1.v2 b=h2.v c=h3.v"), before, rules);
    let lost = story.play(&Round::new().lose(["h1"]).rebalance()).unwrap();
    assert_eq!((lost.moves(), lost.report().dead()), (0, 1));
    assert!(story.mapping().services_of(story.mapping().digits().base(0).unwrap()).eq(["a", "a2"]));
}

#[test]
fn a_dead_base_starts_empty_on_other_services_on_request() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b"], "0: c d");
    let mut scenario = Scenario::new(topology, mapping, Rules::new(2).unwrap());
    scenario = scenario.recreate_dead_bases();
    let outcome = scenario.play(&Round::new().lose(["c", "d"]).rebalance()).unwrap();
    assert_eq!((outcome.moves(), outcome.report().is_clean()), (2, true));
    assert_eq!(outcome.plans()[0].starting_empty().count(), 1);
}

#[test]
fn what_was_drained_stays_so_until_it_returns() {
    let mut story = two_racks();
    let load = |story: &Scenario, name: &str| {
        story
            .mapping()
            .count_bases_by_service()
            .find(|(other, _)| *other == name)
            .map_or(0, |it| it.1)
    };
    story.play(&Round::new().decommission(["a"])).unwrap();
    story.play(&Round::new().rebalance()).unwrap();
    assert_eq!(load(&story, "a"), 0);
    let back = story.play(&Round::new().bring_back(["a"]).rebalance()).unwrap();
    assert!(back.report().is_clean() && load(&story, "a") == 8);
    // What takes the place of another one has all that it had, and the other one nothing.
    let new = Service::new("n", "r1.h9.v".parse().unwrap());
    let moved = story.play(&Round::new().add([new]).replace("a", "n")).unwrap();
    assert_eq!((moved.moves(), load(&story, "a"), load(&story, "n")), (8, 0, 8));
}

#[test]
fn the_next_rebalance_empties_what_a_failed_decommission_did_not() {
    let rules = Rules::new(3).unwrap().min_dist(MinDist::HOST);
    let before = filled(1, &["a", "b", "c"], "");
    let mut scenario = Scenario::new(topology("a=h1.v b=h2.v c=h3.v"), before, rules);
    let round = Round::new().decommission(["a"]);
    assert!(scenario.play(&round).is_err());
    scenario.play(&round.without_plans()).unwrap();
    let joins = Service::new("d", "h4.v".parse().unwrap());
    let outcome = scenario.play(&Round::new().add([joins]).rebalance()).unwrap();
    assert_eq!((outcome.moves(), outcome.report().is_clean()), (16, true));
    assert_eq!(scenario.mapping().managed_bases("a").count(), 0);
}

#[test]
fn rules_change_from_a_round_on() {
    let mut story = two_racks();
    let rules = story.rules().at_most(Level::Rack, 2).unwrap();
    let round = Round::new().rules(rules).rebalance_by(0);
    let asked = story.play(&round).unwrap();
    assert_eq!((asked.moves(), story.rules()), (0, rules));
    assert!(story.play(&Round::new().rebalance()).unwrap().report().is_clean());
}

#[test]
fn a_name_that_nobody_has_is_refused() {
    let mut story = Scenario::new(topology("a=h1"), mapping(0, ": a"), Rules::new(1).unwrap());
    let refused = story.play(&Round::new().lose(["x"])).unwrap_err();
    assert_eq!(refused.to_string(), "no service or location is named \"x\"");
}

/// Base 0 is dead and stays. The others leave `a` as in a decommission without it.
#[test]
fn a_dead_base_does_not_prevent_a_decommission() {
    let cluster = topology("a=h1 b=h2 c=h3 x=h4");
    let mapping = filled(1, &["b", "c"], "0: x | 1: a b | 2: a c");
    let story = || Scenario::new(cluster.clone(), mapping.clone(), Rules::new(2).unwrap());
    let round = Round::new().lose(["x"]).decommission(["a"]);
    let outcome = story().play(&round).unwrap();
    assert_eq!((outcome.moves(), outcome.report().dead()), (2, 1));
    let held = mapping.digits().base(0).unwrap();
    let outcome = story().hold_bases([held]).play(&Round::new().decommission(["a"])).unwrap();
    assert_eq!(outcome.moves(), 2);
}

#[test]
fn a_round_that_cannot_be_planned_is_not_minimal() {
    let before = filled(1, &["a", "b", "c"], "");
    let mut story = Scenario::new(topology("a=h1 b=h2 c=h3"), before, Rules::default());
    let (idle, _) = story.play_or_skip_plans(&Round::new()).unwrap();
    assert_eq!((idle.is_minimal(), idle.lower_bound()), (true, Some(0)));
    let (outcome, reason) =
        story.play_or_skip_plans(&Round::new().lose(["a"]).rebalance()).unwrap();
    assert_eq!(
        (reason.is_some(), outcome.is_minimal(), outcome.lower_bound()),
        (true, false, None)
    );
    let json = serde_json::to_value(&outcome).unwrap();
    assert!(json["minimal"] == false && json["lower_bound"].is_null());
}
