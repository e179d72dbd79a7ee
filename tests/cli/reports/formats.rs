//! Reports for programs, key by key; the size and the colours of those for people.

use std::collections::BTreeSet;
use std::fs;

use itertools::Itertools;
use meta0::{
    CheckOptions, Level, MinDist, MissingBases, MissingLocation, PrefixMapping, RebalanceOptions,
    Rules, Topology, read_services,
};
use serde_json::{Value, json};

use crate::program::{THREE, answer, fixture, folder_with, meta0, services};

const DAMAGED: &str = "check --digits 2 --min-dist 2 \
    --services @services-12-one-down.conscience.json \
    --mapping @mapping-12-dead-and-unknown.digits2.json";

/// Two bases of one digit: one is too close and on a service nobody knows.
const MAPPING: &str = r#"{"0000": ["a:1", "b:1", "old:1"], "1000": ["a:1", "c:1"]}"#;

fn check_three(options: &str) -> String {
    let (folder, _) = folder_with("m.json", MAPPING);
    let rules = "--digits 1 --replicas 2 --min-dist 2 --missing place --unknown evacuate";
    let mut command = meta0(&format!("check --services - --mapping m.json {rules} {options}"));
    answer(command.write_stdin(THREE).current_dir(&folder), 1)
}

#[test]
fn the_json_of_a_small_check() {
    let json = check_three("--format json");
    let (counts, findings) = json.split_once(r#""drawbacks":"#).unwrap();
    let notes = concat!(
        r#"{"severity":"note","about":"load","text":"with fair loads, rack r2 fills up first, so 33% of the "#,
        r#"disk space can't be used if all disks are equal: rack r1 already has every base (the cap rack=1), "#,
        r#"so it can take no more"}]}"#,
        "\n"
    );
    assert!(findings.ends_with(notes), "{findings}");
    assert_eq!(
        counts,
        concat!(
            r#"{"command":"check","ok":false,"finding":"not_ok","digits":1,"#,
            r#""replicas":2,"min_dist":2,"level":"cluster","degradation":0,"#,
            r#""at_most":{"site":2,"rack":1,"host":1},"stated_caps":[],"bases":16,"#,
            r#""before":{"breaches":{"dead":0,"without_quorum":0,"missing":14,"short":0,"excess":1,"duplicate":0,"unknown":1,"#,
            r#""unavailable":0,"too_close":1,"degradation":0,"crowded":1},"examples":{"#,
            r#""missing":[{"base":"2000","kind":"missing","services":[]},"#,
            r#"{"base":"3000","kind":"missing","services":[]},"#,
            r#"{"base":"4000","kind":"missing","services":[]}],"#,
            r#""excess":[{"base":"0000","kind":"excess","wanted":2,"#,
            r#""services":["a:1","b:1","old:1"]}],"#,
            r#""unknown":[{"base":"0000","kind":"unknown","services":["old:1"]}],"#,
            r#""too_close":[{"base":"0000","kind":"too_close","distance":1,"min_dist":2,"#,
            r#""services":["a:1","b:1"]}],"crowded":[{"base":"0000","kind":"crowded","level":"rack","#,
            r#""domain":"r1","cap":1,"services":["a:1","b:1"]}]},"unsatisfiable":null,"outside_band":28,"domains_outside_band":112,"#,
            r#""tolerated":{"site":null,"rack":null,"host":null,"volume":null},"services":["#,
            r#"{"addr":"a:1","location":"r1.h1.d1","score":9,"up":true,"load":2,"floor":8,"ceil":8},"#,
            r#"{"addr":"b:1","location":"r1.h1.d2","score":9,"up":true,"load":1,"floor":8,"ceil":8},"#,
            r#"{"addr":"c:1","location":"r2.h1.d1","score":9,"up":true,"load":1,"#,
            r#""floor":16,"ceil":16},"#,
            r#"{"addr":"old:1","location":null,"score":0,"up":false,"load":1,"floor":0,"ceil":0}],"#,
            r#""domains":{"site":[{"name":"-","load":4,"unavailable":0,"floor":32,"ceil":32}],"#,
            r#""rack":[{"name":"r1","load":3,"unavailable":0,"floor":16,"ceil":16},"#,
            r#"{"name":"r2","load":1,"unavailable":0,"floor":16,"ceil":16}],"#,
            r#""host":[{"name":"r1.h1","load":3,"unavailable":0,"floor":16,"ceil":16},"#,
            r#"{"name":"r2.h1","load":1,"unavailable":0,"floor":16,"ceil":16}],"#,
            r#""volume":[{"name":"r1.h1.d1","load":2,"unavailable":0,"floor":8,"ceil":8},"#,
            r#"{"name":"r1.h1.d2","load":1,"unavailable":0,"floor":8,"ceil":8},"#,
            r#"{"name":"r2.h1.d1","load":1,"unavailable":0,"floor":16,"ceil":16}]}},"after":null,"#,
            r#""spread_before":{"crowded":1,"confined":{"site":2,"rack":1,"host":1,"volume":0}},"#,
            r#""space_before":{"usable":2.0,"total":3.0,"percent":66.66666666666667,"unit":null,"room":1.0},"#,
        )
    );
}

/// The usable space after its way through text, which can change the last digit of a number.
fn space(mapping: &PrefixMapping, topology: &Topology) -> Value {
    let check = mapping.check(topology, &CheckOptions::new(Rules::default()));
    json!(check.usable_space(topology)).to_string().parse().unwrap()
}

fn read_damaged() -> (Topology, PrefixMapping) {
    let read = |name| fs::read(fixture(name)).unwrap();
    let services = read("services-12-one-down.conscience.json");
    let topology = Topology::new(read_services(services, MissingLocation::Refuse).unwrap());
    let mapping = read("mapping-12-dead-and-unknown.digits2.json");
    (topology.unwrap(), PrefixMapping::from_json(mapping, "2".parse().unwrap()).unwrap())
}

/// The report of a run on the damaged mapping. Of its notes, only their subjects are kept.
fn report_of(command: &str, status: i32) -> Value {
    let options = DAMAGED.strip_prefix("check").unwrap();
    let mut command = meta0(&format!("{command} {options} --format json"));
    let mut report: Value = serde_json::from_str(&answer(&mut command, status)).unwrap();
    for note in report["notes"].as_array_mut().into_iter().flatten() {
        *note = note["about"].take();
    }
    report["notes"].as_array_mut().unwrap().dedup();
    for key in ["drawbacks", "advice"] {
        assert!(report.as_object_mut().unwrap().remove(key).unwrap().is_array());
    }
    report
}

#[test]
fn the_json_of_a_check_is_what_the_library_serializes() {
    let (topology, mapping) = read_damaged();
    let options = "--at-most rack=2 --tolerance 5%";
    let rules = Rules::new(3).unwrap().min_dist(MinDist::HOST).at_most(Level::Rack, 2).unwrap();
    let judge = CheckOptions::new(rules).tolerance("5%".parse().unwrap()).examples(3);
    let mut wanted = serde_json::to_value(rules).unwrap();
    wanted["at_most"] = json!({"site": 3, "rack": 2, "host": 1});
    wanted["stated_caps"] = json!(["rack"]);
    wanted["tolerance"] = json!("1/20");
    wanted["command"] = json!("check");
    (wanted["ok"], wanted["finding"]) = (json!(false), json!("not_ok"));
    wanted["finding"] = json!("not_ok");
    wanted["digits"] = serde_json::to_value(mapping.digits()).unwrap();
    wanted["bases"] = json!(256);
    wanted["before"] = serde_json::to_value(mapping.check(&topology, &judge)).unwrap();
    wanted["after"] = Value::Null;
    wanted["space_before"] = space(&mapping, &topology);
    wanted["spread_before"] = json!(mapping.spread(&topology, rules));
    wanted["fullest_disk"] =
        json!(mapping.diff(&mapping, None).unwrap().disk_use(&mapping, &topology));
    wanted["notes"] =
        json!(["outage", "mapping", "loose_cap", "data_at_risk", "worst_loss", "down"]);
    let meant = "--missing place --unknown evacuate";
    assert_eq!(report_of(&format!("check {options} {meant}"), 1), wanted);
}

#[test]
fn the_json_of_a_plan_has_both_checks_of_the_library() {
    let (topology, mapping) = read_damaged();
    let rules = Rules::new(3).unwrap().min_dist(MinDist::HOST);
    let judge = CheckOptions::new(rules).examples(3);
    // A setup records the loads that the statistics belong to.
    let topology =
        meta0::files::Setup::new(topology, mapping.clone(), RebalanceOptions::new(rules)).topology;
    let held = mapping.digits().base(3).unwrap();
    let options = RebalanceOptions::new(rules).drain(["10.0.3.1:6111"]).hold_bases([held]);
    let plan = mapping.rebalance(&topology, &options.missing(MissingBases::Place)).unwrap();
    let drained = topology.drained(&topology.select("10.0.3.1:6111"));
    let mut wanted = serde_json::to_value(rules).unwrap();
    wanted["at_most"] = json!({"site": 3, "rack": 1, "host": 1});
    wanted["stated_caps"] = json!([]);
    wanted["command"] = json!("rebalance");
    (wanted["ok"], wanted["finding"]) = (json!(true), json!("partly"));
    wanted["finding"] = json!("partly");
    wanted["digits"] = json!(2);
    wanted["drained"] = json!(["10.0.3.1:6111"]);
    wanted["held_bases"] = json!([held]);
    wanted["bases"] = json!(256);
    let check = |mapping: &PrefixMapping, topology| {
        serde_json::to_value(mapping.check(topology, &judge)).unwrap()
    };
    wanted["before"] = check(&mapping, &topology);
    wanted["after"] = check(&mapping.apply(&plan).unwrap(), &drained);
    wanted["space_before"] = space(&mapping, &topology);
    wanted["spread_before"] = json!(mapping.spread(&topology, rules));
    wanted["space_after"] = space(&mapping.apply(&plan).unwrap(), &drained);
    wanted["spread_after"] = json!(mapping.apply(&plan).unwrap().spread(&drained, rules));
    wanted["fullest_disk"] = json!(plan.disk_use(&mapping, &topology));
    wanted["moves"] = json!(plan.moves());
    wanted["removals"] = json!(plan.removals());
    wanted["moved_bases"] = json!(plan.moved_bases());
    wanted["multi_move_bases"] = json!(plan.multi_move_bases());
    wanted["lower_bound"] = json!(plan.lower_bound());
    wanted["minimal"] = json!(plan.is_minimal());
    wanted["waves"] = json!(plan.waves().len());
    wanted["notes"] = json!(["new_bases", "last_copies", "mapping", "held", "down"]);
    let answers = "--missing place --unknown evacuate";
    let command = format!("rebalance {answers} --drain 10.0.3.1:6111 --hold-base 03");
    assert_eq!(report_of(&command, 0), wanted);
}

/// Every service is in its band and every base keeps the rules; one rack has a
/// replica too many, the other one too few.
#[test]
fn the_json_says_which_domains_are_outside_their_bands() {
    let names: Vec<_> = (0..6).map(|host| format!("r{}.h{host}.v", host / 3)).collect();
    let service = |name| json!({"address": name, "location": name, "score": 1});
    let services = names.iter().map(service).collect::<Value>().to_string();
    let holders = [0, 0, 0, 1, 1, 1, 2, 2, 2, 3, 3, 3, 4, 4, 5, 5].into_iter().enumerate();
    let mapping: Value =
        holders.map(|(base, at)| (format!("{base:X}000"), json!([names[at]]))).collect();
    let (folder, _) = folder_with("m.json", &mapping.to_string());
    let rules = "--digits 1 --replicas 1 --min-dist 3 --format json";
    let mut command = meta0(&format!("check --services - --mapping m.json {rules}"));
    let text = answer(command.write_stdin(services).current_dir(&folder), 1);
    let report: Value = serde_json::from_str(&text).unwrap();
    let state = &report["before"];
    assert!(state["breaches"].as_object().unwrap().values().all(|count| count == 0), "{text}");
    assert_eq!((&state["outside_band"], &state["domains_outside_band"]), (&json!(0), &json!(2)));
    assert_eq!(
        state["domains"]["rack"],
        json!([
            {"name": "r0", "load": 9, "unavailable": 0, "floor": 8, "ceil": 8},
            {"name": "r1", "load": 7, "unavailable": 0, "floor": 8, "ceil": 8},
        ])
    );
    let levels: Vec<_> = state["domains"].as_object().unwrap().keys().collect();
    assert_eq!(levels.len(), 4, "{levels:?}");
    assert_eq!(state["domains"]["volume"].as_array().unwrap().len(), 6);
}

#[test]
fn the_json_of_a_damaged_mapping() {
    let state = &report_of("check", 1)["before"];
    assert_eq!(
        state["breaches"],
        json!({
            "dead": 0, "without_quorum": 2, "missing": 4, "short": 5, "excess": 0, "duplicate": 0, "unknown": 128,
            "unavailable": 60, "too_close": 124, "degradation": 0, "crowded": 188,
        })
    );
    assert_eq!(
        (&state["outside_band"], &state["domains_outside_band"]),
        (&json!(204), &json!(818))
    );
    let nothing = json!({"site": null, "rack": null, "host": null, "volume": null});
    assert_eq!(state["tolerated"], nothing);
    let services = services(state);
    assert_eq!(services.len(), 14);
    assert_eq!(
        *services["10.0.2.1:6111"],
        json!({
            "addr": "10.0.2.1:6111", "location": "par1.r02.h01.d1", "score": 0, "up": false,
            "load": 60, "floor": 0, "ceil": 0,
        })
    );
}

#[test]
fn the_json_of_a_bootstrap() {
    let rules = "--digits 3 --min-dist 4 --acceptable-degradation auto";
    let cluster = "--services @services-18-uneven.openio.json";
    let mut command = meta0(&format!("bootstrap {cluster} {rules} --format json"));
    let report: Value = serde_json::from_str(&answer(&mut command, 0)).unwrap();
    assert_eq!(report["command"], "bootstrap");
    assert_eq!((&report["level"], &report["degradation"]), (&json!("cluster"), &json!(1)));
    assert_eq!((&report["bases"], &report["before"]), (&json!(4096), &Value::Null));
    assert_eq!(report["after"]["tolerated"], json!({"site": 1, "rack": 1, "host": 1, "volume": 1}));
    assert_eq!(report["after"]["outside_band"], 0);
    for service in services(&report["after"]).values() {
        let [load, floor, ceil] =
            ["load", "floor", "ceil"].map(|key| service[key].as_u64().unwrap());
        assert!((floor..=ceil).contains(&load), "{service}");
    }
}

#[test]
fn a_wide_cluster_is_summed_up() {
    let check = "check --services @services-1000-some-ids.conscience.json \
        --mapping @mapping-1000-too-close.digits3.json --digits 3 --min-dist 2";
    let report = answer(&mut meta0(check), 1);
    assert!(report.lines().count() < 50, "{report}");
    let rows = report.lines().filter(|line| line.contains('█'));
    assert!(rows.clone().count() >= 5 && rows.into_iter().all(|row| row.chars().count() <= 80));
    assert!(report.contains("\nthe worst 5 of 1,000 services "), "{report}");
    let report = answer(&mut meta0(&format!("{check} --all")), 1);
    assert!(report.lines().count() > 1200);
    assert!(!report.contains("the worst"));
}

#[test]
fn colours_only_where_they_are_seen() {
    let coloured = |setting: Option<&str>| {
        let mut command = meta0(DAMAGED);
        if let Some(name) = setting {
            command.env(name, "1");
        }
        answer(&mut command, 1).contains('\u{1B}')
    };
    assert!(!coloured(None), "a pipe is no terminal");
    assert!(!coloured(Some("NO_COLOR")));
    assert!(coloured(Some("CLICOLOR_FORCE")));
    let mut both = meta0(DAMAGED);
    let both = answer(both.env("CLICOLOR_FORCE", "1").env("NO_COLOR", "1"), 1);
    assert!(!both.contains('\u{1B}'), "NO_COLOR is obeyed");
}

/// Of the colours of a terminal, red is read on white and on black. Green is for bars alone.
#[test]
fn no_colour_is_hard_to_read() {
    let slices = "--services @services-12-one-down.conscience.json --digits 2 --min-dist 2 \
        --mapping @mapping-12-dead-and-unknown.digits2.json --missing place --unknown evacuate";
    let mut seen = BTreeSet::new();
    for command in [
        &*format!("rebalance {slices}"),
        &format!("decommission par1.r01 --dead {slices}"),
        &format!("explain 00 {}", slices.split(" --missing").next().unwrap()),
        "bootstrap --servces x --level room",
        "rebalance --help",
        "scenario @scenarios/the-night-a-rack-died.json",
        "plan show nowhere.json",
    ] {
        let output = meta0(command).env("CLICOLOR_FORCE", "1").output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        for styled in text.split("\u{1b}[").skip(1) {
            let (code, text) = styled.split_once('m').unwrap();
            let is_bar = text.starts_with(['█', '░', '▓']);
            seen.insert(if is_bar { "bar" } else { code }.to_owned());
        }
    }
    assert_eq!(seen.iter().join(" "), "0 1 31 4 bar");
}
