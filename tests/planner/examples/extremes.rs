//! Fixed cases with unusual or extreme input, which random clusters seldom or never have.

use itertools::Itertools;
use meta0::reports::BreachKind;
use meta0::{CheckOptions, Digits, PrefixMapping, Service, Topology};

use crate::depth;
use crate::notation::{self, decommissioning, digits, filled, rebalancing};

/// `s1`, `s2`, … on hosts of their own, with the ids `id1`, `id2`, ….
fn hosts(count: usize) -> Topology {
    let service = |number| {
        let location = format!("h{number}.d").parse().unwrap();
        Service::new(format!("s{number}"), location).with_id(format!("id{number}"))
    };
    Topology::new((1..=count).map(service)).unwrap()
}

#[test]
fn a_service_that_another_base_names_twice_does_not_affect_the_proof_of_a_decommission() {
    // `s1` and `id1` are the same service. The other 15 bases have to leave `s2`.
    let mapping = filled(1, &["s2", "s3"], "0: s1 id1");
    let options = decommissioning(notation::rules(2, 1));
    let plan = mapping.decommission(&hosts(5), &["s2"], &options).unwrap();
    assert_eq!(plan.moves(), 15);
    assert_eq!(plan.lower_bound(), Some(15));
}

#[test]
fn replicas_on_unknown_services_stay_if_all_other_services_are_held() {
    let mapping = filled(1, &["u1", "u2"], "");
    let options = rebalancing(notation::rules(2, 1));
    let plan = mapping.rebalance(&hosts(5), &options.hold(["s1", "s2", "s3", "s4", "s5"])).unwrap();
    assert!(plan.is_empty());

    let report = &plan.shortfall().unwrap().report;
    assert_eq!(report.count(BreachKind::Missing), 0);
    assert_eq!(report.count(BreachKind::Unknown), 32);
}

#[test]
fn bases_on_drained_services_keep_two_replicas_if_all_other_services_are_held() {
    let mapping = filled(1, &["s1", "s2"], "");
    let options = rebalancing(notation::rules(2, 1));
    let options = options.drain(["s1", "s2"]).hold(["s3", "s4", "s5"]);
    let plan = mapping.rebalance(&hosts(5), &options).unwrap();

    let after = mapping.apply(&plan).unwrap();
    assert!(after.missing_bases().next().is_none());
    assert!(after.digits().bases().all(|base| after.services_of(base).len() == 2));
}

#[test]
fn a_base_may_gain_the_maximum_number_of_replicas() {
    let names = (0..32).map(|number| format!("s{number:03}")).collect_vec();
    let old = PrefixMapping::new(depth::pick(digits(1), Digits::MAX));
    let mut new = old.clone();
    let base = new.digits().base(7).unwrap();
    new.assign_services(base, names.iter().map(String::as_str)).unwrap();

    let plan = old.diff(&new, None).unwrap();
    assert_eq!(old.apply(&plan).unwrap(), new);
    assert_eq!(new.apply(&plan.inverse()).unwrap(), old);
}

#[test]
fn one_move_at_a_time_takes_under_twice_as_many_waves_as_the_busiest_service_has_moves() {
    let topology = hosts(500);
    let mapping = filled(depth::pick(3, 4), &["s1", "s2", "s3"], "");
    let rules = notation::rules(3, 1);
    let plan = mapping.rebalance(&topology, &rebalancing(rules)).unwrap();
    let moves = plan.moves();
    let moves_by_source = plan.changes().filter_map(|change| change.from).counts();
    let moves_of_busiest = moves_by_source.into_values().max().unwrap();

    let slow_plan = plan.max_per_live_service(1, &mapping, &topology);
    let waves = slow_plan.waves().len();
    assert!((moves_of_busiest..2 * moves_of_busiest).contains(&waves), "{waves}");
    assert_eq!(slow_plan.moves(), moves);
    let after = mapping.apply(&slow_plan).unwrap();
    assert!(after.check(&topology, &CheckOptions::new(rules)).is_clean());
}

#[test]
fn a_decommission_finds_thousands_of_names() {
    // 4,000 bases have five unknown services each.
    let names = (0..20_000).map(|number| format!("u{number:05}")).collect_vec();
    let mut entries = Vec::new();
    for (base, row) in digits(3).bases().zip(names.chunks(5)) {
        let row = serde_json::to_string(row).unwrap();
        entries.push(format!("\"{}\": {row}", base.first_prefix()));
    }
    let json = format!("{{{}}}", entries.join(","));
    let mapping = PrefixMapping::from_json(&json, digits(3)).unwrap();

    let options = decommissioning(notation::rules(5, 1));
    let plan = mapping.decommission(&hosts(10), &names, &options).unwrap();
    assert_eq!(plan.moves(), 20_000);
}
