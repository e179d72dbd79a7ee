//! The JSON and the summary of a check have the numbers of its report.

use meta0::reports::{BreachKind, CheckSummary};
use meta0::{CheckReport, Level, Service, Topology};
use serde_json::{Value, json};

use super::full_report;
use crate::domains;
use crate::instance::{Size, for_all_core, instances};

#[test]
fn the_json_of_a_report_has_its_breaches_loads_and_totals() {
    for_all_core(300, instances(Size::SMALL), |instance, _| {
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
            "load": load.load,
            "floor": load.band.map(|band| band.floor),
            "ceil": load.band.map(|band| band.ceil),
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
        assert_eq!(load.level, domain.level());
        entries.push(json!({
            "name": domain.name(),
            "load": load.load,
            "unavailable": load.unavailable,
            "floor": load.band.map(|band| band.floor),
            "ceil": load.band.map(|band| band.ceil),
        }));
    }
    entries.into()
}

#[test]
fn a_summary_has_the_numbers_of_its_report() {
    for_all_core(300, instances(Size::SMALL), |instance, _| {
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
