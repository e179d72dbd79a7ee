//! Weights of services: how they change the shares, and how a plan stores them.
//!
//! Most tests give the services of a random cluster other weights, and compare the results.

use std::assert_matches;

use itertools::Itertools;
use meta0::input::DecimalWeight;
use meta0::plans::VerifyError;
use meta0::reports::Shares;
use meta0::{
    BootstrapOptions, CheckOptions, Digits, Level, Plan, PrefixMapping, Service, Tolerance,
    Topology,
};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{self, digits, mapping, rebalancing, topology, with_services};

/// The same services with other weights.
fn with_weights(topology: &Topology, weight_of: impl Fn(&Service) -> u16) -> Topology {
    let reweigh =
        |service: &Service| service.clone().with_weight(weight_of(service).try_into().unwrap());
    with_services(topology, topology.services().iter().map(reweigh))
}

/// The results of a bootstrap, a rebalance and a check.
#[derive(Debug, PartialEq)]
struct Results {
    bootstrap: PrefixMapping,
    plan_json: String,
    report_json: String,
    report_text: String,
}

/// The results if all services have the same weight.
fn results_with_weight(instance: &Instance, weight: u16, seed: u64) -> Results {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let topology = with_weights(topology, |_| weight);

    let options = BootstrapOptions::new(*rules).seed(seed);
    let bootstrap = PrefixMapping::bootstrap(&topology, mapping.digits(), &options).unwrap();
    let options = rebalancing(*rules).tolerance(*tolerance);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    let report = mapping.check(&topology, &CheckOptions::new(*rules));
    Results {
        bootstrap,
        plan_json: plan.to_json(),
        report_json: serde_json::to_string(&report).unwrap(),
        report_text: report.to_string(),
    }
}

#[test]
fn equal_weights_give_the_same_results_as_no_weights() {
    for_all(600, satisfiable(Size::SMALL), |instance, seed| {
        assert_eq!(
            results_with_weight(&instance, 7, seed),
            results_with_weight(&instance, 1, seed)
        );
    });
}

#[test]
fn only_the_proportions_of_weights_count() {
    for_all(600, satisfiable(Size::MIDDLE), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let shares = |topology: &Topology| Shares::new(topology, mapping.digits(), rules).unwrap();
        let larger = with_weights(&topology, |service| service.weight().get() * 131);
        assert_eq!(shares(&larger), shares(&topology));
    });
}

#[test]
fn a_bootstrap_follows_weights() {
    for_all(600, satisfiable(Size::MIDDLE), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let options = BootstrapOptions::new(rules);
        let new = PrefixMapping::bootstrap(&topology, mapping.digits(), &options).unwrap();
        judge::assert_valid_and_balanced(&new, &topology, rules, Tolerance::ZERO);
    });
}

/// The domains of the level get equal parts. Weights only divide the part of one domain.
#[test]
fn a_weight_counts_only_within_a_domain_of_the_level() {
    let topology = topology("a=s.r.h1.v1*3 b=s.r.h1.v2 c=s.r.h2.v1 d=s.r.h3.v1*9");
    let loads = |level| {
        let rules = notation::rules(1, 1).level(level);
        let options = BootstrapOptions::new(rules);
        let mapping = PrefixMapping::bootstrap(&topology, digits(2), &options).unwrap();
        let report = mapping.check(&topology, &CheckOptions::new(rules));
        report.loads().iter().map(|load| load.load).collect_vec()
    };
    assert_eq!(loads(Level::Volume), [64; 4]);
    assert_eq!(loads(Level::Host)[2..], [85, 86]);
    assert_eq!(loads(Level::Site), [54, 19, 18, 165]);
}

#[test]
fn a_plan_supplies_its_weights_to_a_topology_without_weights() {
    for_all(300, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        let options = rebalancing(rules).tolerance(tolerance);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let plan = Plan::from_json(plan.to_json()).unwrap();
        assert_eq!(plan.weights().len() > 0, topology.has_weights());

        let unweighted = with_weights(&topology, |_| 1);
        let verified = plan.verify(&mapping, &unweighted).unwrap();
        assert_eq!(verified, plan.verify(&mapping, &topology).unwrap());

        let after = mapping.apply(&plan).unwrap();
        let check = CheckOptions::new(rules).tolerance(tolerance);
        assert!(after.check(&plan.target(&unweighted), &check).is_clean());

        if topology.has_weights() {
            let other_weights = with_weights(&topology, |service| service.weight().get() + 1);
            let refused = plan.verify(&mapping, &other_weights).unwrap_err();
            assert_matches!(refused, VerifyError::Weight { .. });
        }
    });
}

#[test]
fn a_plan_file_names_weights_where_services_differ() {
    let cluster = topology("a=h1.v*2 b=h2.v c=h3.v*9");
    let rules = notation::rules(1, 1).level(Level::Site);
    let plan = mapping(1, "").rebalance(&cluster, &rebalancing(rules)).unwrap();
    let text = plan.to_json();
    assert!(text.contains(r#""tolerance":"0","weight":{"a":2,"c":9},"drained":[]"#), "{text}");

    // Too small, too large, no number, and a repeated key.
    for invalid in [r#""a":0"#, r#""a":65536"#, r#""a":"2""#, r#""a":2,"a":2"#] {
        assert!(Plan::from_json(text.replace(r#""a":2"#, invalid)).is_err(), "{invalid}");
    }

    let equal = with_weights(&cluster, |_| 2);
    let plan = mapping(1, "").rebalance(&equal, &rebalancing(rules)).unwrap();
    assert!(!plan.to_json().contains("weight"));
}

/// Sums of such weights are large and have no common divisor, on each of the nested levels.
#[test]
fn the_largest_weights_are_exact() {
    let service = |index: u32| {
        // The levels above `depth` have the shared token 0. The other levels have unique tokens.
        let depth = index % 5;
        let token = |level: u32| if level < depth { 0 } else { index };
        let location = format!("s0.r{}.h{}.v{}", token(1), token(2), token(3));
        let weight = u16::MAX - u16::try_from(index % 1_009).unwrap();
        Service::new(format!("{index:05}"), location.parse().unwrap())
            .with_weight(weight.try_into().unwrap())
    };
    let topology = Topology::new((0..65_535).map(service)).unwrap();
    let mut rules = notation::rules(5, 1).level(Level::Site);
    for (level, cap) in [(Level::Rack, 3), (Level::Host, 2), (Level::Volume, 1)] {
        rules = rules.at_most(level, cap).unwrap();
    }

    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&topology, Digits::MAX, &options).unwrap();
    assert!(mapping.check(&topology, &CheckOptions::new(rules)).is_clean());
}

#[test]
fn decimal_and_large_weights_keep_their_proportions() {
    let scaled = |text: &str| {
        let weights = text.split(' ').map(|weight| weight.parse().unwrap()).collect_vec();
        DecimalWeight::scale(&weights).iter().join(" ")
    };
    assert_eq!(scaled("2 4 65535"), "2 4 65535");
    assert_eq!(scaled("1 1.5"), "2 3");
    assert_eq!(scaled("100000 300000"), "1 3");
    assert_eq!(scaled("1 500001 1000000"), "1 500 1000");
    assert_eq!(scaled("1 4.000001"), "16384 65535");
}
