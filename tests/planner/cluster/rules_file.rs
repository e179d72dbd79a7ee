//! Tests rules files, and the changes of rules in scenario files, on examples.

use std::assert_matches;

use serde_json::json;

use meta0::files::{Degradation, RulesFile};
use meta0::input::{Naming, RuleKey};
use meta0::questions::ScenarioFile;
use meta0::review::Wish;
use meta0::{Base, Level, PrefixMapping, RebalanceOptions, Rules, Service, Tolerance};

use crate::notation::{mapping, rules, topology};

#[track_caller]
fn read(text: &str) -> RulesFile {
    serde_json::from_str(text).unwrap()
}

#[test]
fn a_rules_file_gives_the_options_of_its_keys() {
    let text = r#"{
        "at_most": {"site": 3, "host": 1}, "degradation": "auto", "digits": 2, "drained": [" a "],
        "held": ["h2"], "held_bases": ["0F"], "level": "rack", "min_dist": 2, "replicas": 5,
        "tolerance": 0.05, "weight": {"h1": 3}
    }"#;
    let file = read(text);

    let rules = rules(5, 2).level(Level::Rack).default_cap(Level::Rack);
    let rules = rules.at_most(Level::Site, 3).unwrap().at_most(Level::Host, 1).unwrap();
    let expected = RebalanceOptions::new(rules.degradation(2).unwrap())
        .drain(["a"])
        .hold(["h2"])
        .tolerance(Tolerance::new(1, 20).unwrap())
        .hold_bases(Base::parse("0F", file.digits()));
    let cluster = &topology("a=h1.d b=h2.d");
    assert_eq!(file.setup(cluster, PrefixMapping::new(file.digits())).unwrap().options, expected);

    let written = serde_json::to_string(&file).unwrap();
    assert_eq!(read(&written), file);
}

/// The weights that a rules file gives to `a` and `b` on the host `h1`, and to `c` on `h2`.
fn weights(text: &str) -> Result<Vec<u16>, Option<RuleKey>> {
    let weighted = crate::notation::weighed(&read(text), &topology("a=h1.d1 b=h1.d2 c=h2.d1"))
        .map_err(|error| error.rule)?;
    Ok(weighted.services().iter().map(|service| service.weight().get()).collect())
}

#[test]
fn the_weight_of_a_service_overrides_that_of_its_host() {
    assert_eq!(weights(r#"{"weight": {"a": 2, "h1": 5}}"#), Ok(vec![2, 5, 1]));
}

#[test]
fn invalid_weights_are_refused() {
    assert_eq!(weights(r#"{"weight": {"a": 65535}}"#), Ok(vec![65_535, 1, 1]));
    assert_eq!(weights(r#"{"weight": {"a": 65536}}"#), Err(Some(RuleKey::Weight)));
    let misspelled = read(r#"{"weight": {"sotre": 2}}"#);
    let error = crate::notation::weighed(&misspelled, &topology("a=store.d")).unwrap_err();
    assert_eq!(error.rule, Some(RuleKey::Weight));
    assert_eq!(weights(r#"{"weight_from": "t"}"#), Err(Some(RuleKey::WeightFrom)));
}

#[test]
fn a_duplicate_name_is_refused_with_a_message() {
    for text in [r#"{"at_most": {"rack": 1, "rack": 2}}"#, r#"{"weight": {"a": 1, "a": 2}}"#] {
        let error = serde_json::from_str::<RulesFile>(text).unwrap_err().to_string();
        assert!(error.contains(" stands twice: expected it once"), "{error}");
    }
}

#[test]
fn a_duplicate_name_is_refused_under_every_key_even_with_white_space() {
    for key in ["at_most", "max_load", "weight"] {
        let is_accepted_with_h1 = |name| {
            let text = format!(r#"{{"{key}": {{"h1": 1, "{name}": 2}}}}"#);
            serde_json::from_str::<RulesFile>(&text).is_ok()
        };
        assert!(is_accepted_with_h1("h2"), "{key}");
        assert!(!is_accepted_with_h1("h1"), "{key}");
        assert!(!is_accepted_with_h1(" h1"), "{key}");
    }
}

/// Reads a scenario with one round, which has these rules.
fn read_scenario(rules: &str) -> serde_json::Result<ScenarioFile> {
    serde_json::from_str(&format!(r#"{{"services": [], "rounds": [{{"rules": {rules}}}]}}"#))
}

#[test]
fn a_round_changes_the_rules_and_keeps_the_weights() {
    let mut file = RulesFile::default();
    file.weight.insert("a".to_owned(), "1".parse().unwrap());
    file.degradation = Some(Degradation::Domains(1));

    let scenario = read_scenario(r#"{"replicas": 5, "degradation": 2}"#).unwrap();
    file.merge(scenario.rounds[0].rules.as_ref().unwrap());
    assert_eq!(file.rules().unwrap(), Rules::new(5).unwrap().degradation(2).unwrap());
    assert_eq!(file.weight.len(), 1);
}

#[test]
fn a_round_may_state_that_locations_are_not_from_addresses() {
    assert!(read_scenario(r#"{"location_from_address": false}"#).is_ok());
    assert!(read_scenario(r#"{"location_from_address": true}"#).is_err());
}

#[test]
fn a_round_that_changes_the_digits_is_refused() {
    let error = read_scenario(r#"{"digits": 2}"#).unwrap_err().to_string();
    assert!(error.contains("unknown field `digits`"), "{error}");
}

#[test]
fn the_plan_of_a_rules_file_has_its_namespace() {
    let services = r#"[{"addr": "a:1", "score": 9, "tags": {"tag.loc": "h1.d1"}}]"#;
    for name in [Some("PROD"), None] {
        let mut file = read(r#"{"digits": 0, "replicas": 1}"#);
        file.namespace = name.map(str::to_owned);
        let setup = file.apply(services, r#"{"0000": ["a:1"]}"#).unwrap();
        assert_eq!(setup.namespace.as_deref(), name);
        assert_eq!(setup.review(&meta0::review::Wish::rebalance()).unwrap().plan.namespace(), name);
    }
}

#[test]
fn changed_rules_replace_only_the_caps_that_they_name() {
    let old = r#"{"at_most": {"site": 2, "main": 1}}"#;
    for (change, result) in [
        (r#"{"rack": 1}"#, r#"{"site": 2, "rack": 1, "main": 1}"#),
        (r#"{"main": 2, "b": 1}"#, r#"{"site": 2, "main": 2, "b": 1}"#),
        (r#"{"Sites": "Auto"}"#, r#"{"main": 1}"#),
        ("{}", "null"),
    ] {
        let [change, result] =
            [change, result].map(|caps| read(&format!(r#"{{"at_most": {caps}}}"#)));
        let mut file = read(old);
        file.merge(&change);
        assert_eq!(file, result);
    }

    let mut file = read(old);
    file.merge(&read("{}"));
    assert_eq!(file, read(old));
}

#[test]
fn changed_rules_keep_the_level_unless_they_name_one() {
    let mut file = read(r#"{"level": "rack"}"#);
    file.merge(&read("{}"));
    assert_eq!(file, read(r#"{"level": "rack"}"#));
    file.merge(&read(r#"{"level": "host"}"#));
    assert_eq!(file, read(r#"{"level": "host"}"#));
}

#[test]
fn a_misspelled_location_gets_a_suggestion() {
    let cluster = &topology("a=paris.r1.h1.d b=rome.r2.h2.d");
    let error = Naming { cluster, mapping: None }.all(&["pariss".to_owned()]).unwrap_err();
    assert_eq!(error.similar.join(","), "paris");
}

#[test]
fn a_file_without_replicas_gives_an_old_plan_the_caps_for_its_replicas() {
    let cluster = topology("a=r1.a.v b=r1.b.v c=r1.c.v d=r2.d.v e=r2.e.v");
    let options = RebalanceOptions::new(rules(5, 1));
    let plan = mapping(0, ": a b d").rebalance(&cluster, &options).unwrap();
    let cap_of_r1 = |json| {
        let capped = read(json).cap(&plan, &cluster).unwrap();
        capped.at_most().find(|(name, _)| *name == "r1").map(|(_, cap)| cap.get())
    };
    assert_eq!(cap_of_r1(r#"{"at_most": {"rack": 3}}"#), Some(3));
    assert_eq!(cap_of_r1(r#"{"level": "rack", "degradation": 1}"#), Some(2));
    assert_eq!(cap_of_r1(r#"{"level": "rack", "degradation": 1, "replicas": 3}"#), Some(1));
}

#[test]
fn a_merge_of_exact_names_replaces_a_number_under_any_spelling() {
    let cluster = &topology("a=s1.r1.h1.d b=s2.r2.h2.d");
    let exact = |text| read(text).with_exact_names(Naming { cluster, mapping: None });
    let mut file = exact(r#"{"at_most": {"s1.r1": 1}, "max_load": {"{a,b}": 5}}"#);
    file.merge(&exact(r#"{"at_most": {"r1": 2}, "max_load": {"b": 9}}"#));
    assert_eq!(file, read(r#"{"at_most": {"s1.r1": 2}, "max_load": {"a": 5, "b": 9}}"#));
}

#[test]
fn an_assigned_topology_is_refused_if_it_lacks_the_tag_with_the_weights() {
    let services = r#"[{"address": "a", "location": "h1.d", "tags": {"tag.size": 3}},
        {"address": "b", "location": "h2.d", "tags": {"tag.size": 1}}]"#;
    let file = read(r#"{"digits": 1, "replicas": 1, "weight_from": "tag.size"}"#);
    let mapping = file.bootstrap(services).unwrap().after.to_json();
    let mut setup = file.apply(services, &mapping).unwrap();
    setup.topology = setup.topology.with(Service::new("c", "h3.d".parse().unwrap())).unwrap();
    let mistakes = setup.review(&Wish::rebalance()).unwrap().mistakes;
    assert_matches!(mistakes[..], [meta0::review::Mistake::NoSize { .. }]);
    setup.topology = topology("a=h1.d b=h2.d");
    assert!(setup.review(&Wish::rebalance()).is_err());
}

#[test]
fn a_scenario_has_at_most_1000_rounds() {
    let with_rounds = |count| json!({"services": [], "rounds": vec![json!({}); count]});
    let mut file: ScenarioFile = serde_json::from_value(with_rounds(1000)).unwrap();
    let error = serde_json::from_value::<ScenarioFile>(with_rounds(1001)).unwrap_err();
    assert!(error.to_string().contains("limit of 1,000 rounds"), "{error}");

    file.rounds.push(file.rounds[0].clone());
    let error = file.play(|_| unreachable!("it names no file")).unwrap_err();
    assert!(error.to_string().contains("limit of 1,000 rounds"), "{error}");
}
