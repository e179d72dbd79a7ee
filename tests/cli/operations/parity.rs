//! The library and the program give the same answers for the same files.

use std::fs;

use meta0::files::RulesFile;
use meta0::questions::ScenarioFile;
use meta0::{BootstrapOptions, Plan, PrefixMapping, Rules, Topology};
use serde_json::{Value, json};

use crate::notation::{digits, short_json};
use crate::program::{answer, folder_with, meta0};

/// Six hosts in two racks, each with a fast and a slow volume. Hosts from `down` on are down.
fn list(down: usize) -> String {
    let service = |(host, volume): (usize, usize)| {
        let (location, slot) = (format!("r{}.h{host}.d{volume}", host % 2), ["ssd", "hdd"][volume]);
        let tags = json!({
            "tag.loc": location, "tag.slots": format!("meta1,{slot}"), "tag.size": 1 + host,
            "tag.up": host < down,
        });
        json!({"addr": format!("10.0.0.{host}:600{volume}"), "score": 9, "tags": tags})
    };
    (0..12).map(|at| service((at / 2, at % 2))).collect::<Value>().to_string()
}

fn mapping() -> PrefixMapping {
    let services = meta0::read_services(list(6), meta0::MissingLocation::Refuse).unwrap();
    let options = BootstrapOptions::new(Rules::default());
    PrefixMapping::bootstrap(&Topology::new(services).unwrap(), digits(2), &options).unwrap()
}

#[test]
fn a_rules_file_gives_the_same_plan() {
    for (mut rules, down) in [
        (json!({"weight_from": "tag.size", "level": "cluster"}), 6),
        (
            json!({"weight": {"h1": 3, "10.0.0.2": 1.5, "h77": 2}, "held": ["h0"], "level": "rack"}),
            6,
        ),
        (json!({"drained": ["hdd"], "min_dist": 2}), 6),
        (json!({"drained": ["*.d0"], "held_bases": ["0F"]}), 4),
    ] {
        rules["digits"] = 2.into();
        let (folder, path) = folder_with("r.json", &rules.to_string());
        fs::write(path.with_file_name("s.json"), list(down)).unwrap();
        fs::write(path.with_file_name("m.json"), short_json(&mapping())).unwrap();
        let command = "rebalance --services s.json --mapping m.json --rules r.json --dead leave";
        answer(meta0(&format!("{command} --plan p.json")).current_dir(&folder), 0);
        let expected = Plan::from_json(fs::read(path.with_file_name("p.json")).unwrap()).unwrap();

        let file: RulesFile = serde_json::from_value(rules.clone()).unwrap();
        let setup = file.apply(&list(down), &short_json(&mapping())).unwrap();
        let plan = setup.mapping.rebalance(&setup.topology, &setup.options).unwrap();
        assert!(plan.moves() > 0 && plan.changes().eq(expected.changes()), "{rules}");
        if rules["drained"] == json!(["hdd"]) {
            assert!(!setup.mapping.apply(&plan).unwrap().to_json().contains(":6001"));
        }
    }
}

#[test]
fn a_scenario_file_has_the_same_outcomes() {
    let story = json!({
        "services": "s.json",
        "rules": {"digits": 2, "weight_from": "tag.size", "weight": {"r2": 20}, "drained": ["h0"]},
        "rounds": [
            {"add": ["r2.h{6,7}.d0"], "rebalance": {"max_moves": "90"}},
            {"lose": ["h6"], "rebalance": true},
            {"rules": {"min_dist": 4}, "rebalance": true},
        ],
    });
    let (folder, path) = folder_with("story.json", &story.to_string());
    fs::write(path.with_file_name("s.json"), list(6)).unwrap();
    let report = answer(meta0("scenario story.json --format json").current_dir(&folder), 1);
    let report: Value = serde_json::from_str(&report).unwrap();

    let file: ScenarioFile = serde_json::from_str(&story.to_string()).unwrap();
    let outcomes = file.play(|name| fs::read_to_string(path.with_file_name(name))).unwrap();
    assert_eq!((outcomes.len(), outcomes[0].moves(), outcomes[2].moves()), (3, 90, 0));
    for (place, outcome) in outcomes.iter().enumerate() {
        for (key, value) in json!(outcome).as_object().unwrap() {
            assert_eq!(report["rounds"][place][key], *value, "round {place}: {key}");
        }
    }
}
