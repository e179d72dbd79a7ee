//! The decisions of a review, on clusters that are small enough to judge by eye.

use super::guards::Mistake;
use super::{Concern, Objection, Review, Setting, Verdict, Wish};
use crate::cluster::{Digits, Level, Rules, Service, Topology};
use crate::files::Setup;
use crate::mapping::PrefixMapping;
use crate::operations::bootstrap::BootstrapOptions;
use crate::options::{DeadBases, RebalanceOptions};

/// Three racks with two hosts each. Each of the 16 bases has one replica in each rack.
fn three_racks() -> Setup {
    let service = |host: usize| {
        let location = format!("r{}.h{host}.v", host.div_ceil(2));
        Service::new(format!("s{host}"), location.parse().unwrap())
    };
    let topology = Topology::new((1..=6).map(service)).unwrap();
    let rules = Rules::new(3).unwrap();
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&topology, Digits::new(1).unwrap(), &options).unwrap();
    Setup::new(topology, mapping, RebalanceOptions::new(rules))
}

/// The same, with a stated cap that lets a rack hold two replicas of a base.
fn three_racks_with_loose_cap() -> Setup {
    let mut setup = three_racks();
    setup.options = setup.options.rules(Rules::default().at_most(Level::Rack, 2).unwrap());
    setup
}

/// Takes the services of the first base down.
fn with_dead_base(mut setup: Setup) -> Setup {
    let first = setup.mapping.digits().base(0).unwrap();
    setup.topology = setup.topology.with_down_named(setup.mapping.services_of(first)).unwrap();
    setup
}

fn concerns(review: &Review) -> Vec<Concern> {
    review.drawbacks.iter().map(|drawback| drawback.concern).collect()
}

#[test]
fn a_plan_without_a_warning_is_approved() {
    let review = three_racks().review(&Wish::rebalance()).unwrap();
    assert_eq!((review.verdict, concerns(&review)), (Verdict::Ok, Vec::new()));
    assert!(review.approved_plan().unwrap().is_empty());
}

#[test]
fn a_new_loss_is_a_warning_and_its_advice_removes_it() {
    let mut setup = three_racks_with_loose_cap();
    setup.options = setup.options.drain(["s1"]);
    let review = setup.review(&Wish::rebalance()).unwrap();
    let worst = &review.drawbacks[0];
    assert_eq!((review.verdict, worst.concern), (Verdict::OkBut, Concern::QuorumLoss));
    assert_eq!(review.approved_plan(), Err(Objection::Drawback(Box::new(worst.clone()))));

    let advice = &review.advice[0];
    assert_eq!(advice.drawback.as_ref(), review.find(Concern::LooseCap));
    assert!(matches!(advice.proposal.settings[..], [Setting::AtMost(..)]));
    assert_eq!(advice.risks, []);
    assert!(advice.review.approved_plan().is_ok());
}

#[test]
fn the_worst_drawback_comes_first() {
    let mut setup = with_dead_base(three_racks());
    setup.options = setup.options.dead(DeadBases::Recreate);
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!((review.verdict, concerns(&review)[0]), (Verdict::OkBut, Concern::EmptyStart));
    assert!(concerns(&review).is_sorted());
}

#[test]
fn bases_are_held_only_while_they_are_dead() {
    let healthy = three_racks();
    let mut setup = with_dead_base(three_racks());
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!(review.plan.starting_empty().len(), 0);
    assert!(matches!(review.approved_plan(), Err(Objection::Mistake(_))));

    setup = Setup::new(setup.topology, setup.mapping, setup.options);
    setup.topology = healthy.topology;
    assert_eq!(setup.review(&Wish::rebalance()).unwrap().options.get_hold_bases(), []);
}

#[test]
fn advice_has_the_mistakes_of_its_input() {
    let mut setup = three_racks_with_loose_cap();
    setup.topology = Topology::new(setup.topology.services()[1..].to_vec()).unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_ne!(review.mistakes, []);
    assert!(!review.advice.is_empty());
    for advice in &review.advice {
        assert_eq!(advice.review.mistakes, review.mistakes);
        assert!(advice.review.approved_plan().is_err());
    }
}

#[test]
fn an_ignored_setting_is_a_mistake() {
    let mut setup = three_racks();
    let is_ignored =
        |mistakes: Vec<Mistake>| matches!(mistakes[..], [Mistake::IgnoredSetting { .. }]);
    assert!(is_ignored(setup.review(&Wish::rebalance().bases([])).unwrap().mistakes));
    setup.options = setup.options.max_moves(1);
    assert!(is_ignored(setup.review(&Wish::decommission(["s1"])).unwrap().mistakes));
    assert_eq!(setup.review(&Wish::rebalance()).unwrap().mistakes, []);
}

#[test]
fn a_plan_for_planned_services_is_not_approved() {
    let mut setup = three_racks();
    setup.topology = setup.topology.imagine(["r4.h7.v".parse().unwrap()]).unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!(
        (review.verdict, review.approved_plan()),
        (Verdict::Ok, Err(Objection::OtherCluster))
    );
}
