//! Tests the caps that rules set, and that settings which limit nothing change
//! no result. Random rules are compared with the definitions, and examples test the errors.

use itertools::Itertools;
use meta0::reports::Shares;
use meta0::rules::RulesError;
use meta0::{BootstrapOptions, CheckOptions, Level, MinDist, PrefixMapping, Rules};
use proptest::prelude::*;

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::{domains, notation};

/// The same demands in other words: other caps that can't bind, and the largest degradation that gives the
/// same cap.
fn with_redundant_settings(rules: Rules) -> Rules {
    let mut redundant = rules;
    for level in Level::ALL {
        if notation::limiting_cap(rules, level).is_none() {
            let cap = if level == Level::Rack { rules.replicas() + 1 } else { rules.replicas() };
            redundant = redundant.at_most(level, cap).unwrap();
        }
    }

    for degradation in (1..=rules.replicas()).rev() {
        let Ok(degraded) = redundant.degradation(degradation) else { continue };
        if degraded.degradation_cap() == rules.degradation_cap() {
            return degraded;
        }
    }
    redundant
}

#[test]
fn settings_that_limit_nothing_change_no_result() {
    for_all(600, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let digits = mapping.digits();
        let redundant = with_redundant_settings(rules);

        let shares = |rules| Shares::new(&topology, digits, rules).unwrap();
        assert_eq!(shares(rules).services(), shares(redundant).services());

        let report = mapping.check(&topology, &CheckOptions::new(rules));
        let redundant_report = mapping.check(&topology, &CheckOptions::new(redundant));
        assert_eq!(report.loads(), redundant_report.loads());
        assert_eq!(report.to_string(), redundant_report.to_string());

        let bootstrap = |rules| {
            PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules)).unwrap()
        };
        assert_eq!(bootstrap(rules), bootstrap(redundant));

        let rebalance =
            |rules| mapping.rebalance(&topology, &notation::rebalancing(rules)).unwrap();
        assert!(rebalance(rules).changes().eq(rebalance(redundant).changes()));
    });
}

#[test]
fn a_stated_cap_stays_with_any_number_of_replicas() {
    let rules = Rules::new(3).unwrap().at_most(Level::Site, 2).unwrap().with_replicas(2).unwrap();
    assert_ne!(Ok(rules), Rules::new(2));
    assert_eq!(rules.with_replicas(5).unwrap().get_at_most(Level::Site), Some(2));
}

/// Random rules, or the error of their first invalid setting.
fn any_rules() -> impl Strategy<Value = Result<Rules, RulesError>> {
    let caps = prop::array::uniform4(prop::option::weighted(0.3, 0..6_u16));
    (0..6_u16, 1..5_u8, 0..5_usize, 0..3_u16, caps).prop_map(
        |(replicas, min_dist, level_index, degradation, caps)| {
            let mut rules = Rules::new(replicas)?.min_dist(MinDist::new(min_dist).unwrap());
            // The index 4 leaves the default level.
            if let Some(&level) = Level::ALL.get(level_index) {
                rules = rules.level(level);
            }
            rules = rules.degradation(degradation)?;
            for (level, cap) in Level::ALL.into_iter().zip(caps) {
                if let Some(cap) = cap {
                    rules = rules.at_most(level, cap)?;
                }
            }
            Ok(rules)
        },
    )
}

proptest! {
    #![proptest_config(crate::depth::seeded())]

    #[test]
    fn a_cap_is_the_smallest_of_all_rules_and_at_least_one(rules in any_rules()) {
        let Ok(rules) = rules else { return Err(TestCaseError::reject("invalid rules")) };
        for level in Level::ALL {
            let cap = rules.stated_cap(level);
            prop_assert_eq!(usize::from(cap), domains::cap(rules, level), "{}", level);
            prop_assert!((1..=rules.replicas()).contains(&cap), "{}", level);
        }
        prop_assert_eq!(rules.stated_cap(Level::Volume), 1);
        prop_assert!(rules.degradation_cap().is_none_or(|cap| cap > 0));
    }

    #[test]
    fn written_rules_are_read_back_unchanged(rules in any_rules()) {
        let Ok(rules) = rules else { return Err(TestCaseError::reject("invalid rules")) };
        let json = serde_json::to_string(&rules).unwrap();
        let read: Rules = serde_json::from_str(&json).unwrap();
        prop_assert_eq!(read, rules);
        prop_assert_eq!(read.to_string(), rules.to_string());
        prop_assert_eq!(serde_json::to_string(&read).unwrap(), json);
    }
}

#[test]
fn rules_that_a_check_reports_differently_are_not_equal() {
    // Two replicas on a host break the minimum distance in one case, and a cap in another.
    let rules = Rules::new(5).unwrap();
    let all = [
        rules,
        rules.level(Level::Host),
        rules.min_dist(MinDist::HOST),
        rules.min_dist(MinDist::HOST).level(Level::Volume),
        rules.at_most(Level::Host, 1).unwrap(),
        rules.at_most(Level::Host, 2).unwrap(),
        rules.level(Level::Host).degradation(1).unwrap(),
        rules.level(Level::Host).degradation(2).unwrap(),
    ];
    assert!(all.iter().array_combinations().all(|[a, b]| a != b));
}

#[test]
fn a_setter_refuses_a_rule_that_no_base_can_keep() {
    let message = |result: Result<Rules, RulesError>| result.unwrap_err().to_string();
    assert_eq!(message(Rules::new(0)), "a base can't have 0 replicas: expected 1 or more");
    let rules = |replicas| Rules::new(replicas).unwrap();
    assert_eq!(
        message(rules(5).degradation(3)),
        "a base with 5 replicas can't survive degradation 3: expected 2 or less"
    );
    assert_eq!(
        message(rules(1).degradation(1)),
        "a base with 1 replica can't survive degradation 1: expected 0"
    );
    assert_eq!(
        message(rules(3).at_most(Level::Rack, 0)),
        "a rack can't be limited to 0 replicas: expected 1 or more"
    );
}

fn read(json: &str) -> Result<Rules, String> {
    serde_json::from_str(json).map_err(|error| error.to_string())
}

#[test]
fn absent_keys_and_a_null_level_get_the_defaults() {
    let defaults = read("{}").unwrap();
    assert_eq!(defaults, Rules::default());
    // The default level follows the minimum distance.
    assert_eq!(defaults.min_dist(MinDist::SITE).get_level(), Level::Site);

    let json = r#"{"replicas":4,"min_dist":2,"level":null,"at_most":{"site":2}}"#;
    let rules = Rules::new(4).unwrap().min_dist(MinDist::HOST);
    assert_eq!(read(json).unwrap(), rules.at_most(Level::Site, 2).unwrap());
}

#[test]
fn json_with_invalid_rules_is_refused() {
    for (json, expected) in [
        (r#"{"replicas": 0}"#, "a base can't have 0 replicas"),
        (
            r#"{"replicas": 3, "degradation": 2}"#,
            "a base with 3 replicas can't survive degradation 2",
        ),
        (r#"{"at_most": {"host": 0}}"#, "a host can't be limited to 0 replicas"),
        (r#"{"min_dist": 5}"#, "\"5\" is not a minimum distance"),
        (r#"{"level": "room"}"#, "unknown variant `room`"),
        (r#"{"replica": 3}"#, "unknown field `replica`"),
        (r#"{"at_most": {"hosts": 1}}"#, "unknown field `hosts`"),
    ] {
        let message = read(json).unwrap_err();
        assert!(message.starts_with(expected), "{json}: {message}");
    }
}
