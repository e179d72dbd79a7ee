//! Rules and scenario files: what the command line writes and reads, a program writes and reads too.

use std::num::NonZeroU64;

use meta0::files::{Degradation, RulesFile, RulesFileError};
use meta0::parts::Naming;
use meta0::questions::ScenarioFile;
use meta0::{Base, Level, RebalanceOptions, Rules, Tolerance};
use serde_json::json;

use crate::notation::topology;

#[test]
fn a_rules_file_gives_the_options_of_its_keys() {
    let text = r#"{
        "at_most": {"site": 3, "host": 1}, "degradation": "auto", "digits": 2, "drained": [" a "],
        "held": ["h2"], "held_bases": ["0F"], "level": "rack", "min_dist": 2, "replicas": 5,
        "tolerance": 0.05, "weight": {"h1": 3}
    }"#;
    let file: RulesFile = serde_json::from_str(text).unwrap();
    let rules = Rules::new(5).unwrap().min_dist("2".parse().unwrap()).level(Level::Rack);
    let rules = rules.at_most(Level::Site, 3).unwrap().at_most(Level::Host, 1).unwrap();
    let rules = rules.degradation(2).unwrap();
    let options = RebalanceOptions::new(rules).drain(["a"]).hold(["h2"]);
    let options = options.tolerance(Tolerance::new(1, 20).unwrap());
    let options = options.hold_bases(Base::parse("0F", file.digits()));
    assert_eq!(file.options().unwrap(), options);
    let written = serde_json::to_string(&file).unwrap();
    assert_eq!(serde_json::from_str::<RulesFile>(&written).unwrap(), file);
}

#[test]
fn the_weight_for_the_fewest_services_counts() {
    let topology = topology("a=h1.d1 b=h1.d2 c=h2.d1");
    let weights = |text: &str| {
        let file: RulesFile = serde_json::from_str(text).unwrap();
        let weighed = file.weigh(&topology)?;
        Ok(weighed.services().iter().map(|it| it.weight().get()).collect::<Vec<_>>())
    };
    assert_eq!(weights(r#"{"weight": {"a": 2, "h1": 5}}"#), Ok(vec![2, 5, 1]));
    let large = RulesFileError::LargeWeight { name: "a".to_owned(), weight: 65536 };
    assert_eq!(weights(r#"{"weight": {"a": 65536}}"#), Err(large));
    assert!(matches!(weights(r#"{"weight": {"x": 2}}"#), Err(RulesFileError::Weight(_))));
    assert!(matches!(weights(r#"{"weight_from": "t"}"#), Err(RulesFileError::WeightFrom { .. })));
}

#[test]
fn only_rules_change_in_a_round() {
    let read = |rules: &str| {
        let text = format!(r#"{{"services": [], "rounds": [{{"rules": {rules}}}]}}"#);
        serde_json::from_str::<ScenarioFile>(&text)
    };
    let mut file = RulesFile::default();
    file.weight.insert("a".to_owned(), NonZeroU64::MIN);
    file.degradation = Some(Degradation::Domains(1));
    let changed = read(r#"{"replicas": 5, "degradation": 2}"#).unwrap();
    file.change_rules(changed.rounds[0].rules.as_ref().unwrap());
    assert_eq!(file.rules().unwrap(), Rules::new(5).unwrap().degradation(2).unwrap());
    assert_eq!(file.weight.len(), 1);
    for twice in [r#"{"at_most": {"rack": 1, "rack": 2}}"#, r#"{"weight": {"a": 1, "a": 2}}"#] {
        let error = serde_json::from_str::<RulesFile>(twice).unwrap_err().to_string();
        assert!(error.contains(" stands twice: expected it once"), "{error}");
    }
    let error = read(r#"{"digits": 2}"#).unwrap_err().to_string();
    assert!(error.contains("unknown field `digits`"), "{error}");
}

#[test]
fn the_plan_of_a_rules_file_has_its_namespace() {
    let services = r#"[{"addr": "a:1", "score": 9, "tags": {"tag.loc": "h1.d1"}}]"#;
    for name in [Some("PROD"), None] {
        let mut file: RulesFile = serde_json::from_str(r#"{"digits": 0, "replicas": 1}"#).unwrap();
        file.namespace = name.map(str::to_owned);
        let setup = file.apply(services, r#"{"0000": ["a:1"]}"#).unwrap();
        assert_eq!(setup.namespace.as_deref(), name);
        assert_eq!(setup.rebalance().unwrap().namespace(), name);
    }
}

#[test]
fn changed_rules_replace_all_caps_or_none() {
    let read = |text: &str| serde_json::from_str::<RulesFile>(text).unwrap();
    let old = r#"{"at_most": {"site": 2, "main": 1}}"#;
    let changes = [r#"{"at_most": {"rack": 1}}"#, r#"{"at_most": {"b": 1}}"#, r#"{"at_most": {}}"#];
    for change in changes {
        let mut file = read(old);
        file.change_rules(&read(change));
        assert_eq!(file, read(change));
    }

    let mut file = read(old);
    file.change_rules(&read("{}"));
    assert_eq!(file, read(old));
}

#[test]
fn changed_rules_keep_the_level_unless_they_name_one() {
    let read = |text: &str| serde_json::from_str::<RulesFile>(text).unwrap();
    let mut file = read(r#"{"level": "rack"}"#);
    file.change_rules(&read("{}"));
    assert_eq!(file, read(r#"{"level": "rack"}"#));
    file.change_rules(&read(r#"{"level": "host"}"#));
    assert_eq!(file, read(r#"{"level": "host"}"#));
}

#[test]
fn the_largest_weight_is_65_535() {
    let cluster = &topology("a=h1.d b=h2.d");
    let naming = Naming { cluster, mapping: None };
    let file_with = |weight: u32| -> RulesFile {
        serde_json::from_value(json!({"weight": {"a": weight}})).unwrap()
    };

    let largest = file_with(65_535);
    let weighed = largest.weigh(cluster).unwrap();
    assert_eq!(weighed.services()[0].weight().get(), 65_535);
    assert_eq!(naming.weigh_with_pairs(&largest, "[]", &[]).unwrap(), weighed);

    let too_large = file_with(65_536);
    assert!(too_large.weigh(cluster).is_err());
    assert!(naming.weigh_with_pairs(&too_large, "[]", &[]).is_err());
}

#[test]
fn a_misspelled_location_gets_a_suggestion() {
    let cluster = &topology("a=paris.r1.h1.d b=rome.r2.h2.d");
    let error = Naming { cluster, mapping: None }.all("", &["pariss".to_owned()]).unwrap_err();
    assert_eq!(error.similar.join(","), "paris");
}
