//! The documented promises of `Setup` and `Review`, tested as a program that embeds the library
//! would use them.

use std::assert_matches;

use itertools::Itertools;
use meta0::files::{RulesFile, Setup};
use meta0::questions::{Round, Scenario};
use meta0::review::Mistake;
use meta0::review::{Concern, Objection, Review, Verdict, Wish};
use meta0::{BootstrapOptions, PrefixMapping, RebalanceOptions, Rules, Topology};
use serde_json::{Value, json};

use super::recount::load;
use super::sample::{advice_of, for_all_outcomes};
use super::scene::{Operation, Outcome};
use crate::depth;
use crate::figures;
use crate::notation::{self, digits, filled, topology};

const THREE_SITES: &str = "a1=a.r.h1.v a2=a.r.h2.v b1=b.r.h3.v b2=b.r.h4.v c1=c.r.h5.v c2=c.r.h6.v";

fn options() -> RebalanceOptions {
    RebalanceOptions::new(Rules::new(3).unwrap())
}

/// A setup with the first mapping of a cluster.
fn balanced(cluster: &str) -> Setup {
    let cluster = topology(cluster);
    let bootstrap = BootstrapOptions::new(options().get_rules());
    let mapping = PrefixMapping::bootstrap(&cluster, digits(2), &bootstrap).unwrap();
    Setup::new(cluster, mapping, options())
}

/// The JSON of the services of a cluster.
fn service_list(cluster: &str) -> String {
    serde_json::to_string(topology(cluster).services()).unwrap()
}

fn rules_file(file: Value) -> RulesFile {
    serde_json::from_value(file).unwrap()
}

fn to_json(outcome: &Outcome) -> Value {
    match outcome {
        Ok(review) => serde_json::to_value(review).unwrap(),
        Err(refusal) => serde_json::to_value(refusal).unwrap(),
    }
}

/// The sorted keys of an object, separated by blanks.
fn keys(object: &Value) -> String {
    object.as_object().unwrap().keys().sorted().join(" ")
}

/// The same cluster, in which every service has the opposite state.
fn inverted(cluster: &Topology) -> Topology {
    let services =
        cluster.services().iter().map(|service| service.clone().with_up(!service.is_up()));
    notation::with_services(cluster, services)
}

#[test]
fn an_edited_setup_has_the_review_of_a_fresh_one() {
    let mut with_dead_bases = 0;
    for_all_outcomes(|scene, _| {
        // Only some scenes are tested, since each one takes three more reviews.
        if scene.operation == Operation::Bootstrap || scene.seed % depth::pick(8, 4) > 0 {
            return;
        }
        let Setup { topology: cluster, options, .. } = scene.setup();
        let fresh = Setup::new(cluster.clone(), scene.mapping.clone(), options.clone());
        let expected = to_json(&fresh.review(&scene.wish));

        let mut edited = Setup::new(inverted(&cluster), scene.mapping.clone(), options.clone());
        edited.topology = cluster.clone();
        assert_eq!(to_json(&edited.review(&scene.wish)), expected, "after a new topology");

        let mut edited = fresh;
        edited.options = options;
        assert_eq!(to_json(&edited.review(&scene.wish)), expected, "after new options");
        with_dead_bases += usize::from(!scene.mapping.dead_bases(&cluster).is_empty());
    });
    figures::coverage("with dead bases", with_dead_bases);
}

#[test]
fn dead_bases_keep_their_services_after_an_edit() {
    let mut setup = balanced(THREE_SITES);
    setup.topology = setup.topology.with_down_named(["a1", "b1", "c1"]).unwrap();
    setup.options = options();
    let is_dead = |base: &_| setup.mapping.services_of(*base).all(|name| name.ends_with('1'));
    let dead = digits(2).bases().filter(is_dead).collect_vec();
    assert!(!dead.is_empty());

    let review = setup.review(&Wish::rebalance()).unwrap();
    assert!(review.plan.changed_bases().all(|base| !dead.contains(&base)));
    assert!(review.approved_plan().is_err());

    let mut setup = setup;
    setup.options = setup.options.dead(meta0::DeadBases::Recreate);
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!(review.plan.starting_empty().collect_vec(), dead);
    assert_eq!(
        (review.verdict, review.drawbacks[0].concern),
        (Verdict::OkBut, Concern::EmptyStart)
    );
    assert!(review.drawbacks.is_sorted_by_key(|drawback| drawback.concern));
}

#[test]
fn a_plan_for_planned_services_is_not_approved() {
    let mut setup = balanced(THREE_SITES);
    setup.topology = setup.topology.imagine(["a.r.h7.v".parse().unwrap()]).unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!(
        (review.verdict, review.approved_plan()),
        (Verdict::Ok, Err(Objection::OtherCluster))
    );
}

#[test]
fn bases_move_again_after_their_hosts_have_returned() {
    let healthy = balanced(THREE_SITES);
    let outage = healthy.topology.with_down_named(["a1", "b1", "c1"]).unwrap();
    let mut setup = Setup::new(outage, healthy.mapping, options());
    setup.topology = healthy.topology;
    setup.options = setup.options.drain(["a1"]);
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert_eq!(load(&review.after, "a1"), 0);
    assert_eq!(review.mistakes, []);
}

#[test]
fn a_base_that_is_held_by_name_stays_held_after_its_hosts_have_returned() {
    let healthy = balanced(THREE_SITES);
    let outage = healthy.topology.with_down_named(["a1", "b1", "c1"]).unwrap();
    let held = healthy.mapping.dead_bases(&outage)[0];
    let mut setup = Setup::new(outage, healthy.mapping, options());
    setup.topology = healthy.topology;
    setup.options = setup.options.drain(["a1"]).hold_bases([held]);
    let review = setup.review(&Wish::rebalance()).unwrap();
    assert!(!review.plan.changed_bases().contains(&held));
    assert_eq!(load(&review.after, "a1"), 1);
}

#[test]
fn the_reviews_of_advice_have_the_mistakes_of_the_input() {
    let mut seen = 0;
    for_all_outcomes(|_, outcome| {
        let mistakes = match outcome {
            Ok(review) => &review.mistakes,
            Err(refusal) => &refusal.mistakes,
        };
        if mistakes.is_empty() {
            return;
        }
        for advice in advice_of(outcome) {
            assert_eq!(&advice.review.mistakes, mistakes);
            assert!(advice.review.approved_plan().is_err());
            seen += 1;
        }
    });
    figures::coverage("seen", seen);
}

#[test]
fn a_short_list_of_services_is_a_mistake_in_the_advice_too() {
    let mut setup = balanced(THREE_SITES);
    setup.topology = setup.topology.without_named(["a1"]).unwrap();
    let review = setup.review(&Wish::check()).unwrap();
    assert_matches!(review.mistakes[..], [Mistake::UnknownServices { .. }]);
    assert!(!review.advice.is_empty());
    for advice in &review.advice {
        assert_eq!(advice.review.mistakes, review.mistakes);
    }
}

#[test]
fn a_mapping_without_half_of_its_bases_is_not_approved() {
    let mut setup = balanced(THREE_SITES);
    setup.mapping = PrefixMapping::from_rows(digits(2), setup.mapping.iter().take(128)).unwrap();
    for wish in [Wish::rebalance(), Wish::check(), Wish::decommission(["a1"])] {
        let review = setup.review(&wish).unwrap();
        let objection = review.approved_plan().unwrap_err();
        assert_matches!(objection, Objection::Mistake(Mistake::MissingBases { .. }));
        assert_ne!(review.verdict, Verdict::Ok, "{wish:?}");
    }
}

/// Asserts that the review reports the setting with this name as ignored, and approves no plan.
#[track_caller]
fn assert_is_ignored(setup: &Setup, wish: &Wish, name: &str) {
    let review = setup.review(wish).unwrap();
    let is_reported = |mistake: &Mistake| match mistake {
        Mistake::IgnoredSetting { setting, .. } => *setting == name,
        _ => false,
    };
    assert!(review.mistakes.iter().any(is_reported), "{wish:?}: {:?}", review.mistakes);
    assert!(review.approved_plan().is_err(), "{wish:?}");
}

#[test]
fn a_decommission_reports_that_it_ignores_limits() {
    let mut setup = balanced(THREE_SITES);
    let wish = Wish::decommission(["a1"]);
    assert_eq!(setup.review(&wish).unwrap().mistakes, []);
    setup.options = options().max_moves(1);
    assert_is_ignored(&setup, &wish, "max_moves");
    setup.options = options().max_moves_per_base(1);
    assert_is_ignored(&setup, &wish, "max_moves_per_base");
}

#[test]
fn only_a_decommission_takes_bases_and_the_others_report_them() {
    let mut setup = balanced(THREE_SITES);
    setup.topology = topology(&format!("{THREE_SITES} a3=a.r.h7.v"));
    let is_on_a1 = |base: &_| setup.mapping.services_of(*base).contains("a1");
    let bases = [digits(2).bases().find(is_on_a1).unwrap()];
    for wish in [Wish::rebalance(), Wish::check(), Wish::replace([["a1", "a3"]], true)] {
        assert_is_ignored(&setup, &wish.bases(bases), "bases");
    }
    let review = setup.review(&Wish::decommission(["a1"]).bases(bases)).unwrap();
    assert_eq!(review.mistakes, []);

    setup.mapping = PrefixMapping::new(digits(2));
    assert_is_ignored(&setup, &Wish::bootstrap(0).bases(bases), "bases");
}

#[test]
fn a_new_service_inherits_the_weight_of_the_one_that_it_replaces() {
    let cluster = THREE_SITES.replace("h1.v", "h1.v*2");
    let mut setup = balanced(&cluster);
    setup.topology = topology(&format!("{cluster} a3=a.r.h7.v"));
    let old_load = load(&setup.mapping, "a1");
    for only in [false, true] {
        let review = setup.review(&Wish::replace([["a1", "a3"]], only)).unwrap();
        assert_eq!(load(&review.after, "a3"), old_load);
        assert_eq!(review.approved_plan().unwrap().moves(), old_load);
        review.plan.verify(&setup.mapping, &setup.topology).unwrap();
    }
}

#[test]
fn growing_from_3_services_is_no_mistake_if_the_rules_state_the_digits() {
    let services = service_list("a=h1.v b=h2.v c=h3.v d=h4.v");
    let dump = notation::short_json(&filled(1, &["a", "b", "c"], ""));
    let setup = rules_file(json!({"digits": 1})).apply(&services, &dump).unwrap();
    let review = setup.review(&Wish::rebalance()).unwrap();
    // `d` gets a quarter of the 48 replicas.
    assert_eq!(review.approved_plan().unwrap().moves(), 12);

    let dump = filled(1, &["a", "b", "c"], "").to_json();
    let setup = RulesFile::default().apply(&services, &dump).unwrap();
    let mistakes = setup.review(&Wish::rebalance()).unwrap().mistakes;
    assert_matches!(mistakes[..], [Mistake::FewerDigits { .. }]);
}

#[test]
fn a_first_mapping_has_no_bases_on_a_drained_host() {
    let file = rules_file(json!({"digits": 1, "drained": ["a.r.h1"]}));
    let review = file.bootstrap(&service_list(THREE_SITES)).unwrap();
    assert_eq!(load(&review.after, "a1"), 0);
    assert!(digits(1).bases().all(|base| review.after.services_of(base).len() == 3));
}

#[test]
fn reviews_advice_and_refusals_serialize_with_their_documented_keys() {
    for_all_outcomes(|_, outcome| {
        let object = to_json(outcome);
        let expected = match outcome {
            Ok(_) => "advice drawbacks mistakes plan safety verdict",
            Err(_) => "advice cluster_changes error mistakes",
        };
        assert_eq!(keys(&object), expected);
        for advice in object["advice"].as_array().unwrap() {
            let expected =
                "concern drawback effect is_advised moves risks settings side_effect verdict";
            assert_eq!(keys(advice), expected);
        }
    });
}

#[test]
fn stored_options_hold_a_dead_base_only_while_it_is_dead() {
    let Setup { topology: all_up, mapping, .. } = balanced(THREE_SITES);
    let outage = all_up.with_down_named(["a1", "b1", "c1"]).unwrap();
    let during = Setup::new(outage, mapping.clone(), options()).options;
    let dead = during.get_hold_bases().to_vec();
    assert!(dead.len() > 1);

    let stored = serde_json::to_string(&during.hold_bases([dead[0]])).unwrap();
    let afterwards = Setup::new(all_up, mapping, serde_json::from_str(&stored).unwrap());
    assert_eq!(afterwards.options.get_hold_bases(), [dead[0]]);
}

/// The review of a rebalance of three racks, after a host has joined at this location.
fn after_a_host_joins(location: &str, drained: &[&str]) -> Review {
    let cluster = topology("a=dc.r1.h1.d b=dc.r2.h2.d c=dc.r3.h3.d");
    let grown = cluster.imagine([location.parse().unwrap()]).unwrap();
    let options = RebalanceOptions::default().drain(drained);
    Setup::new(grown, filled(1, &["a", "b", "c"], ""), options).review(&Wish::rebalance()).unwrap()
}

#[test]
fn a_review_warns_of_slips_in_locations() {
    let names = |location, drained: &[&str]| {
        let review = after_a_host_joins(location, drained);
        let warning = review.find(Concern::Location).filter(|drawback| drawback.is_warning)?;
        assert_eq!(review.verdict, Verdict::OkBut);
        Some(warning.names.join(" "))
    };
    assert_eq!(names("dc.r4.h4.d", &[]), None);
    assert_eq!(names("dc.R1.h4.d", &[]).unwrap(), "dc.R1 dc.r1");
    assert_eq!(names("dc.r4.h4", &[]).unwrap(), "imagined:dc.r4.h4");
    assert_eq!(names("dc.r4.h4.d", &["dc.r4"]).unwrap(), "");
}

#[test]
fn a_stored_plan_and_a_scenario_warn_of_two_spellings() {
    let cluster = topology("a=dc.r1.h1.d b=dc.r2.h2.d c=dc.R1.h3.d");
    let mapping = filled(1, &["a", "b", "c"], "");
    let plan = mapping.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert_eq!(plan.warnings(&mapping, &cluster).unwrap()[0].concern, Concern::Location);

    let mut scenario = Scenario::new(cluster, mapping, Rules::default());
    assert_eq!(scenario.play(&Round::new().rebalance()).unwrap().verdict(), Verdict::OkBut);
}

#[test]
fn only_a_concern_that_can_stop_a_step_does() {
    let mut stopped = 0;
    for_all_outcomes(|_, outcome| {
        if let Ok(Err(Objection::Drawback(cause))) = outcome.as_ref().map(Review::next_step) {
            assert!(cause.concern.can_stop_step(), "{cause}");
            stopped += 1;
        }
    });
    figures::coverage("stopped", stopped);
}
