//! What rules mean, when they are equal, and that equal rules mean the same to every operation.

use std::hash::{DefaultHasher, Hash, Hasher};

use itertools::Itertools;
use meta0::parts::RulesError;
use meta0::reports::Shares;
use meta0::{
    BootstrapOptions, CheckOptions, Level, MinDist, PrefixMapping, RebalanceOptions, Rules,
};
use proptest::prelude::*;

use crate::domains;
use crate::instance::{Instance, Size, for_all, satisfiable};

/// The same in more words: the level is said, the caps that can't bind are, and of the
/// degradations with one cap the largest is.
fn in_more_words(rules: Rules) -> Rules {
    let mut wordy = rules.level(rules.get_level());
    for level in Level::ALL.into_iter().filter(|&level| rules.get_at_most(level).is_none()) {
        let cap = rules.replicas() + u16::from(level == Level::Rack);
        wordy = wordy.at_most(level, cap).unwrap();
    }
    let mut degradations = (1..=rules.replicas()).filter_map(|n| wordy.degradation(n).ok());
    let is_alike = |other: &Rules| other.degradation_cap() == rules.degradation_cap();
    degradations.rfind(is_alike).unwrap_or(wordy)
}

#[test]
fn equal_rules_are_planned_and_judged_alike() {
    for_all(600, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let wordy = in_more_words(rules);
        assert_eq!(rules, wordy);
        let digits = mapping.digits();
        let both = [rules, wordy];
        let [one, other] = both.map(|rules| Shares::new(&topology, digits, rules).unwrap());
        assert_eq!(one, other);
        let [one, other] = both.map(|rules| {
            let report = mapping.check(&topology, &CheckOptions::new(rules));
            (report.to_string(), report)
        });
        assert_eq!(one, other);
        let [one, other] = both.map(|rules| {
            PrefixMapping::bootstrap(&topology, digits, &BootstrapOptions::new(rules)).unwrap()
        });
        assert_eq!(one, other);
        let [one, other] =
            both.map(|rules| mapping.rebalance(&topology, &RebalanceOptions::new(rules)).unwrap());
        assert_eq!(one, other);
    });
}

#[test]
fn fewer_replicas_remove_caps_without_effect() {
    let rules = Rules::new(3).unwrap().at_most(Level::Site, 2).unwrap();
    assert_eq!(rules.with_replicas(2), Rules::new(2));
    let rules = rules.with_replicas(5).unwrap();
    assert_eq!(rules.get_at_most(Level::Site), Some(2));
}

/// Random rules, valid or not.
fn said() -> impl Strategy<Value = Result<Rules, RulesError>> {
    let caps = prop::array::uniform4(prop::option::weighted(0.3, 0..6_u16));
    (0..6_u16, 1..5_u8, 0..5_usize, 0..3_u16, caps).prop_map(
        |(replicas, min_dist, level, degradation, caps)| {
            let rules = Rules::new(replicas)?.min_dist(MinDist::new(min_dist).unwrap());
            let rules = Level::ALL.get(level).map_or(rules, |&level| rules.level(level));
            let caps = Level::ALL.into_iter().zip(caps);
            caps.filter_map(|(level, cap)| Some((level, cap?)))
                .try_fold(rules.degradation(degradation)?, |rules, (level, cap)| {
                    rules.at_most(level, cap)
                })
        },
    )
}

fn hash(rules: Rules) -> u64 {
    let mut hasher = DefaultHasher::new();
    rules.hash(&mut hasher);
    hasher.finish()
}

proptest! {
    #[test]
    fn a_cap_is_the_smallest_of_all_rules_and_lets_a_base_have_a_replica(rules in said()) {
        let Ok(rules) = rules else { return Ok(()) };
        let caps = Level::ALL.map(|level| rules.cap(level));
        prop_assert_eq!(caps.map(usize::from), Level::ALL.map(|level| domains::cap(rules, level)));
        prop_assert!(caps.iter().all(|cap| (1..=rules.replicas()).contains(cap)));
        prop_assert_eq!(caps[3], 1);
        prop_assert!(rules.degradation_cap().is_none_or(|cap| cap > 0));
    }

    #[test]
    fn rules_go_through_json(rules in said()) {
        let Ok(rules) = rules else { return Ok(()) };
        let json = serde_json::to_string(&rules).unwrap();
        let read: Rules = serde_json::from_str(&json).unwrap();
        prop_assert_eq!(read, rules);
        prop_assert_eq!(read.to_string(), rules.to_string());
        prop_assert_eq!(serde_json::to_string(&read).unwrap(), json);
    }

    #[test]
    fn rules_are_equal_when_they_ask_for_the_same(a in said(), b in said()) {
        let (Ok(a), Ok(b)) = (a, b) else { return Ok(()) };
        let asks = |rules: Rules| {
            let caps = Level::ALL.map(|level| {
                rules.get_at_most(level).filter(|cap| *cap < rules.replicas())
            });
            let spread = rules.replicas() - rules.quorum();
            let spread = spread.checked_div(rules.get_degradation());
            (rules.replicas(), rules.get_min_dist(), rules.get_level(), spread, caps)
        };
        prop_assert_eq!(a == b, asks(a) == asks(b));
        prop_assert!(a != b || hash(a) == hash(b));
        // The same rules with all defaults set explicitly are equal.
        let mut wordy = a.level(a.get_level());
        for level in Level::ALL.into_iter().filter(|&level| a.get_at_most(level).is_none()) {
            wordy = wordy.at_most(level, a.replicas() + 1).unwrap();
        }
        prop_assert_eq!(wordy, a);
        prop_assert_eq!(hash(wordy), hash(a));
    }
}

#[test]
fn different_rules_tell_apart_what_the_check_does() {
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
    let seven = |degradation| Rules::new(7).unwrap().degradation(degradation).unwrap();
    assert_eq!(seven(2), seven(3));
    assert_ne!(seven(1), seven(2));
}

#[test]
fn what_no_base_can_keep_is_refused_when_it_is_said() {
    let message = |refused: Result<Rules, RulesError>| refused.unwrap_err().to_string();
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

#[test]
fn objects_that_are_no_rules_are_refused() {
    let read = |json: &str| serde_json::from_str::<Rules>(json).map_err(|e| e.to_string());
    assert_eq!(read("{}").unwrap(), Rules::default());
    assert_eq!(read("{}").unwrap().min_dist(MinDist::SITE).get_level(), Level::Site);
    let full = r#"{"replicas":4,"min_dist":2,"level":null,"at_most":{"site":2}}"#;
    let rules = Rules::new(4).unwrap().min_dist(MinDist::HOST);
    assert_eq!(read(full).unwrap(), rules.at_most(Level::Site, 2).unwrap());
    for (json, wanted) in [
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
        assert!(message.starts_with(wanted), "{json}: {message}");
    }
}

#[test]
fn a_name_that_stands_twice_is_rejected_under_every_key() {
    for key in ["at_most", "max_load", "weight"] {
        let read = |second| {
            let text = format!(r#"{{"{key}": {{"h1": 1, "{second}": 2}}}}"#);
            serde_json::from_str::<meta0::files::RulesFile>(&text).is_ok()
        };
        assert_eq!(["h2", "h1", " h1"].map(read), [true, false, false], "{key}");
    }
}
