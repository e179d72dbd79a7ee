//! `check` on random mappings. [`naive`] recounts its findings, and this file tests that a report is
//! consistent with its rules, its JSON and its summary.

mod examples;
mod losses;
mod naive;

use itertools::Itertools;
use meta0::reports::{Breach, BreachKind, BrokenRule, CheckSummary};
use meta0::{CheckOptions, CheckReport, Level, Service, Topology};
use serde_json::{Value, json};

use crate::domains;
use crate::instance::{Instance, Size, for_all, instances};
use crate::judge::{Caps, Rule};

/// The report of an instance, with every breach as an example.
fn full_report(instance: &Instance) -> CheckReport {
    let options = CheckOptions::new(instance.rules).examples(usize::MAX);
    instance.mapping.check(&instance.topology, &options)
}

#[test]
fn a_breach_states_the_rule_that_its_services_break() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let report = full_report(&instance);
        let caps = instance.caps();
        for breach in BreachKind::ALL.into_iter().flat_map(|kind| report.examples(kind)) {
            assert_rule_is_broken(breach, &caps);
        }
    });
}

#[track_caller]
fn assert_rule_is_broken(breach: &Breach, caps: &Caps<'_>) {
    let count = breach.services().len();
    let names = breach.services().iter();
    let known = names.filter_map(|name| domains::find(caps.topology, name)).collect_vec();
    match breach.rule() {
        BrokenRule::Short { wanted } => {
            assert_eq!(*wanted, caps.rules.replicas());
            assert!(count < usize::from(*wanted));
        }
        BrokenRule::Excess { wanted } => {
            assert_eq!(*wanted, caps.rules.replicas());
            assert!(count > usize::from(*wanted));
        }
        BrokenRule::TooClose { distance, min_dist } => {
            assert_eq!(*min_dist, caps.rules.get_min_dist());
            assert_eq!(*distance, known[0].location().distance(known[1].location()));
            assert!(*distance < min_dist.get());
        }
        BrokenRule::Degradation(domain) | BrokenRule::Crowded(domain) => {
            let is_crowded = breach.kind() == BreachKind::Crowded;
            let rule = if is_crowded { Rule::AtMost } else { Rule::Degradation };
            assert_eq!(caps.by(rule, domain.level, known[0]), Some(domain.cap.into()));
            assert!(count > domain.cap.into());
            assert_eq!(domains::count_near(&known, known[0], domain.level), count);
        }
        // The other breaches have no numbers.
        _ => {}
    }
}

#[test]
fn the_json_of_a_report_has_its_breaches_loads_and_totals() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let report = full_report(&instance);
        let json = json!(report);
        for kind in BreachKind::ALL {
            assert_has_breaches(&json, &report, kind);
        }
        assert_eq!(json["services"], services_json(&report, &instance.topology));
        for level in Level::ALL {
            let key = level.to_string();
            assert_eq!(json["domains"][&key], domains_json(&report, &instance.topology, level));
            assert_eq!(json["tolerated"][&key], json!(report.tolerated(level)));
        }
        assert_eq!(json["outside_band"], json!(report.outside_band()));
        assert_eq!(json["domains_outside_band"], json!(report.domains_outside_band()));
        assert_eq!(json["unsatisfiable"], json!(report.unsatisfiable()));
    });
}

#[track_caller]
fn assert_has_breaches(json: &Value, report: &CheckReport, kind: BreachKind) {
    let key = kind.to_string();
    assert_eq!(json["breaches"][&key], report.count(kind));
    let entries = json["examples"][&key].as_array().map_or(&[][..], Vec::as_slice);
    assert_eq!(entries.len(), report.examples(kind).len());
    for (entry, breach) in entries.iter().zip(report.examples(kind)) {
        assert_eq!(entry["base"], breach.base().first_prefix().to_string());
        assert_eq!(entry["kind"], json!(kind));
        assert_eq!(entry["services"], json!(breach.services()));
    }
}

/// The expected value of the key `services`.
fn services_json(report: &CheckReport, topology: &Topology) -> Value {
    let mut entries = Vec::new();
    for load in report.loads() {
        let service = domains::find(topology, load.name());
        let mut entry = json!({
            "addr": load.name(),
            "location": service.map(|service| service.location().to_string()),
            "score": service.map_or(0, Service::score),
            "up": service.is_some_and(Service::is_up),
            "load": load.load(),
            "floor": load.band().map(|band| band.floor),
            "ceil": load.band().map(|band| band.ceil),
        });
        if let Some(service) = service
            && topology.has_weights()
        {
            entry["weight"] = json!(service.weight());
        }
        if let Some(max_load) = service.and_then(Service::max_load) {
            entry["max_load"] = json!(max_load);
        }
        entries.push(entry);
    }
    entries.into()
}

/// The expected value of the key `domains`, for one level.
fn domains_json(report: &CheckReport, topology: &Topology, level: Level) -> Value {
    let mut entries = Vec::new();
    for (domain, load) in topology.domains(level).iter().zip(report.domain_loads(level)) {
        assert_eq!(load.name(), domain.name());
        assert_eq!(load.level(), domain.level());
        entries.push(json!({
            "name": domain.name(),
            "load": load.load(),
            "unavailable": load.unavailable(),
            "floor": load.band().map(|band| band.floor),
            "ceil": load.band().map(|band| band.ceil),
        }));
    }
    entries.into()
}

#[test]
fn a_summary_has_the_numbers_of_its_report() {
    for_all(300, instances(Size::SMALL), |instance, _| {
        let report = full_report(&instance);
        let summary = report.summary();
        assert_eq!(summary.clean, report.is_clean());
        let report_json = json!(report);
        let summary_json = json!(summary);
        for key in ["breaches", "outside_band", "domains_outside_band", "tolerated"] {
            assert_eq!(summary_json[key], report_json[key], "{key}");
        }
        assert_eq!(serde_json::from_value::<CheckSummary>(summary_json).unwrap(), summary);
    });
}
