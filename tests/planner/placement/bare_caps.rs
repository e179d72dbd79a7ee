//! Examples in which a maximum load costs only the safety that it has to.

use itertools::Itertools;
use meta0::reports::BreachKind;
use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Digits, Level, Plan, PrefixMapping,
    RebalanceOptions, Rules, Strategy, Topology,
};

use crate::judges::excess;
use crate::notation::{self, digits, topology};

fn bootstrap(topology: &Topology, digits: Digits, rules: Rules) -> PrefixMapping {
    PrefixMapping::bootstrap(topology, digits, &BootstrapOptions::new(rules)).unwrap()
}

/// Racks of 4, 2 and 2 hosts. The last one has room for 14 of 16 bases.
const TIGHT: &str =
    "a=r1.h1.v b=r1.h2.v c=r1.h3.v d=r1.h4.v e=r2.h5.v f=r2.h6.v g=r3.h7.v<7 h=r3.h8.v<7";

fn exposed(mapping: &PrefixMapping, topology: &Topology) -> usize {
    excess::of_mapping(mapping, topology, &[(Level::Rack, 1)].into())
}

#[test]
fn check_fails_for_a_mapping_that_spends_the_looser_cap_on_equal_loads() {
    let cluster = topology(TIGHT);
    let even = bootstrap(&cluster, digits(1), Rules::default().at_most(Level::Rack, 2).unwrap());
    assert_eq!(exposed(&even, &cluster), 8);
    assert!(!even.check(&cluster, &CheckOptions::default()).is_clean());

    let plan = even.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert_eq!((plan.moves(), exposed(&even.apply(&plan).unwrap(), &cluster)), (6, 2));
}

/// The loads are right, but 14 bases have one replica in `r3` and two in one other rack.
#[test]
fn needless_excess_is_invalid_and_a_rebalance_repairs_it() {
    let cluster = topology(&TIGHT.replace("e=r2.h5.v", "e=r2.h5.v i=r2.h9.v j=r2.h10.v"));
    let rows =
        ["a b g", "e f h", "c d h", "i j g"].into_iter().cycle().take(14).chain(["c d i", "j e a"]);
    let rows = rows.enumerate().map(|(base, row)| format!("{base:X}: {row}"));
    let poor = notation::mapping(1, &rows.collect_vec().join("|"));
    let options = CheckOptions::default().tolerance("30%".parse().unwrap());
    let report = poor.check(&cluster, &options);
    assert_eq!((report.count(BreachKind::Crowded), report.breaches()), (16, 16));
    assert_eq!(report.above_bare_caps(), 16);

    let plan = poor.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    let report = poor.apply(&plan).unwrap().check(&cluster, &options);
    assert_eq!((report.is_clean(), report.above_bare_caps()), (true, 2));
    assert!(plan.verify(&poor, &cluster).unwrap().is_minimal());
}

#[test]
fn a_plan_file_has_the_bare_caps_that_its_proof_needs() {
    let cluster = topology(TIGHT);
    let first = bootstrap(&topology(&TIGHT.replace("<7", "")), digits(1), Rules::default());
    let plan = first.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    assert!(
        Plan::from_json(plan.to_json()).unwrap().verify(&first, &cluster).unwrap().is_minimal()
    );

    let mut json: serde_json::Value = serde_json::from_str(&plan.to_json()).unwrap();
    assert_eq!(json["bare_caps"], serde_json::json!({"rack": 1, "host": 1}));
    json["bare_caps"]["rack"] = 3.into();
    assert!(Plan::from_json(json.to_string()).is_err());
    json.as_object_mut().unwrap().remove("bare_caps");
    assert!(Plan::from_json(json.to_string()).is_err());
    json.as_object_mut().unwrap().remove("prices");
    assert!(Plan::from_json(json.to_string()).unwrap().verify(&first, &cluster).is_err());
}

#[test]
fn the_rules_of_a_goal_give_the_same_shares_until_a_cap_is_set() {
    let cluster = topology(TIGHT);
    let first = bootstrap(&topology(&TIGHT.replace("<7", "")), digits(1), Rules::default());
    let plan = first.rebalance(&cluster, &RebalanceOptions::default()).unwrap();
    let after = first.apply(&plan).unwrap();
    let is_clean = |rules| after.check(&cluster, &CheckOptions::new(rules)).is_clean();

    let rules = plan.goal().unwrap().rules();
    assert!(is_clean(rules));
    // Stored rules in force have their bare caps, and so a default cap for this level.
    let in_force = serde_json::to_value(plan.rules().unwrap()).unwrap();
    assert_eq!(in_force["bare_caps"], serde_json::json!({"rack": 1, "host": 1}));
    assert_eq!(serde_json::from_value::<Rules>(in_force).unwrap(), rules);
    assert!(!is_clean(rules.at_most(Level::Rack, 2).unwrap()));
}

#[test]
fn each_strategy_fills_the_small_rack_first() {
    let unlimited = topology(&TIGHT.replace("<7", ""));
    let first = bootstrap(&unlimited, digits(1), Rules::default());
    let cluster = topology(&TIGHT.replace("<7", "<13"));
    for strategy in [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability] {
        let plan =
            first.decommission(&cluster, ["h"], &DecommissionOptions::default().strategy(strategy));
        assert_eq!(exposed(&first.apply(&plan.unwrap()).unwrap(), &cluster), 3, "{strategy:?}");
    }
    let plan =
        first.decommission_with(&cluster, ["h"], &DecommissionOptions::default(), |_| Some(0));
    assert_eq!(exposed(&first.apply(&plan.unwrap()).unwrap(), &cluster), 3);
}

/// The even cap of the site `s1` is 1, and so below its bare cap.
#[test]
fn each_strategy_keeps_an_even_cap_below_the_bare_cap() {
    let cluster = topology(
        "a=s2.r0.h0.v b=s2.r0.h1.v c=s2.r2.h2.v d=s1.r1.h3.v<4 e=s1.r2.h4.v<8 f=s1.r0.h5.v<2 g=s2.r0.h6.v<4",
    );
    let rows =
        (0..16).map(|base| format!("{base:X}: a g {}", if base % 2 == 0 { "f" } else { "d" }));
    let first = notation::mapping(1, &rows.collect_vec().join("|"));
    let options = DecommissionOptions::new(Rules::default().spread(true));
    let greedy = options.clone().strategy(Strategy::FewestBases);
    for plan in [
        first.decommission(&cluster, ["a"], &greedy).unwrap(),
        first.decommission_with(&cluster, ["a"], &options, |_| Some(0)).unwrap(),
    ] {
        assert_eq!(plan.verify(&first, &cluster).unwrap().moves(), 16);
    }
}
