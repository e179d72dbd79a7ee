//! Weights: what a heavier service gets, and that only their proportions count.

use std::num::NonZeroU16;

use meta0::plans::VerifyError;
use meta0::reports::{ServiceLoad, Shares};
use meta0::{
    BootstrapOptions, CheckOptions, Digits, Level, Plan, PrefixMapping, RebalanceOptions, Rules,
    Service, Topology,
};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{digits, mapping, topology, with_services};

fn weight(weight: u16) -> NonZeroU16 {
    weight.try_into().unwrap()
}

/// The same services with other weights.
fn with_weights(topology: &Topology, of: impl Fn(&Service) -> u16) -> Topology {
    let services = topology.services().iter().cloned();
    with_services(
        topology,
        services.map(|it| {
            let weight = weight(of(&it));
            it.with_weight(weight)
        }),
    )
}

#[test]
fn equal_weights_give_the_same_as_none() {
    for_all(600, satisfiable(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let written = |weight: u16| {
            let topology = with_weights(topology, |_| weight);
            let options = BootstrapOptions::new(*rules).seed(seed);
            let new = PrefixMapping::bootstrap(&topology, mapping.digits(), &options).unwrap();
            let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
            let plan = mapping.rebalance(&topology, &options).unwrap();
            let report = mapping.check(&topology, &CheckOptions::new(*rules));
            let report = serde_json::to_string(&report).unwrap() + &report.to_string();
            (new, plan.to_json(), report)
        };
        assert_eq!(written(7), written(1));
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
        judge::assert_valid_and_balanced(&new, &topology, rules, "0".parse().unwrap());
    });
}

#[test]
fn a_heavier_service_takes_more_beside_others_only() {
    let topology = topology("a=s.r.h1.v1*3 b=s.r.h1.v2 c=s.r.h2.v1 d=s.r.h3.v1*9");
    let loads = |level| {
        let rules = Rules::new(1).unwrap().level(level);
        let options = BootstrapOptions::new(rules);
        let mapping = PrefixMapping::bootstrap(&topology, digits(2), &options).unwrap();
        let report = mapping.check(&topology, &CheckOptions::new(rules));
        report.loads().iter().map(ServiceLoad::load).collect::<Vec<_>>()
    };
    assert_eq!(loads(Level::Volume), [64; 4]);
    assert_eq!(loads(Level::Host)[2..], [85, 86]);
    assert_eq!(loads(Level::Site), [54, 19, 18, 165]);
}

#[test]
fn a_plan_keeps_its_weights_for_lists_without_any() {
    for_all(300, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        let options = RebalanceOptions::new(rules).tolerance(tolerance);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let plan = Plan::from_json(plan.to_json()).unwrap();
        assert_eq!(plan.weights().len() > 0, topology.has_weights());
        let listed = with_weights(&topology, |_| 1);
        let verified = plan.verify(&mapping, &listed).unwrap();
        assert_eq!(verified, plan.verify(&mapping, &topology).unwrap());
        let after = mapping.apply(&plan).unwrap();
        let check = CheckOptions::new(rules).tolerance(tolerance);
        assert!(after.check(&plan.target(&listed), &check).is_clean());
        if topology.has_weights() {
            let other = with_weights(&topology, |service| service.weight().get() + 1);
            let refused = plan.verify(&mapping, &other).unwrap_err();
            assert!(matches!(refused, VerifyError::Weight { .. }), "{refused}");
        }
    });
}

#[test]
fn a_plan_file_names_weights_where_services_differ() {
    let cluster = topology("a=h1.v*2 b=h2.v c=h3.v*9");
    let rules = Rules::new(1).unwrap().level(Level::Site);
    let plan = mapping(1, "").rebalance(&cluster, &RebalanceOptions::new(rules)).unwrap();
    let text = plan.to_json();
    assert!(text.contains(r#""tolerance":"0","weight":{"a":2,"c":9},"drained":[]"#), "{text}");
    for wrong in ["0", "65536", "\"2\"", "2,\"a\":2"] {
        assert!(Plan::from_json(text.replace("\"a\":2", &format!("\"a\":{wrong}"))).is_err());
    }
    let equal = with_weights(&cluster, |_| 2);
    let plan = mapping(1, "").rebalance(&equal, &RebalanceOptions::new(rules)).unwrap();
    assert!(!plan.to_json().contains("weight"));
}

/// Sums of such weights are large and have no common divisor, on each of the nested levels.
#[test]
fn the_largest_weights_are_exact() {
    let service = |n: u32| {
        let depth = n % 5;
        let token = |level: u32| if depth > level { 0 } else { n };
        let location = format!("s0.r{}.h{}.v{}", token(1), token(2), token(3));
        let weight = weight(65_535 - u16::try_from(n % 1_009).unwrap());
        Service::new(format!("{n:05}"), location.parse().unwrap()).with_weight(weight)
    };
    let topology = Topology::new((0..65_535).map(service)).unwrap();
    let rules = Rules::new(5).unwrap().level(Level::Site);
    let caps = [(Level::Rack, 3), (Level::Host, 2), (Level::Volume, 1)];
    let rules = caps.into_iter().fold(rules, |it, (level, cap)| it.at_most(level, cap).unwrap());
    let options = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&topology, Digits::MAX, &options).unwrap();
    assert!(mapping.check(&topology, &CheckOptions::new(rules)).is_clean());
}
