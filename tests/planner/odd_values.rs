//! No file makes the library panic: one value of a valid file is replaced by an odd one, and the
//! library reads and uses the result.

use std::fmt::Display;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::{io, mem};

use itertools::{Itertools, iproduct};
use meta0::files::{RulesFile, Setup};
use meta0::questions::{FilePart, ScenarioFile};
use meta0::review::Wish;
use meta0::{AnyError, DecommissionOptions, Digits, Plan, PrefixMapping, RebalanceOptions};
use meta0::{MissingLocation, Topology, read_services};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};

use crate::notation::{base, digits, mapping, rules, short_json, topology};
use crate::{depth, figures};

const CLUSTER: &str = "a#ida=r1.h1.d b=r1.h2.d*2 c=r2.h3.d<14 d=r2.h4.d e=r3.h5.d!down @r1=2";

/// Base 2 has no quorum, base 3 has an unknown service, and the bases from 5 on are missing.
const ROWS: &str = "0: ida b c | 1: ida b d | 2: c e | 3: b d gone | 4: ida b c d";

/// The limits of the number types, those of a certificate and of a tolerance, and other JSON types.
const ODD_VALUES: &str = r#"0 1 -1 0.5 1e-18 1e308 255 65535 65536 4294967295 4294967296
    1152921504606846976 -1152921504606846976 9223372036854775807 9223372036854775808
    -9223372036854775808 18446744073709551615 18446744073709551616 "4294967294/4294967295"
    "" "\u0000" "é€" "*" "." "{1..3}" "imagined:h.d" null true false [] {} [[]] [null] {"":0}"#;

/// A valid file, and a function that reads such a file and uses it.
struct Format {
    name: &'static str,
    file: Value,
    read_and_use: Box<ReadAndUse>,
}

/// Returns an error if the file is refused.
type ReadAndUse = dyn Fn(&str) -> Result<(), AnyError>;

struct Case {
    pointer: String,
    value: String,
}

#[test]
fn a_file_with_an_odd_value_is_used_or_refused_without_a_panic() {
    let mut panics = Vec::new();
    for format in input_formats().into_iter().chain(plan_formats()) {
        let Format { name, file, read_and_use } = &format;
        read_and_use(&file.to_string()).unwrap_or_else(|error| panic!("{name}: {error}"));

        let mut used = 0;
        let mut refused = 0;
        for Case { pointer, value } in cases(file) {
            let text = replaced(file, &pointer, &value);
            match catch_unwind(AssertUnwindSafe(|| attempt(read_and_use(&text)))) {
                Ok(Some(())) => used += 1,
                Ok(None) => refused += 1,
                Err(_) => panics.push(format!("{name}: {pointer:?} = {value}")),
            }
        }
        figures::coverage(&format!("{name}, used"), used);
        figures::coverage(&format!("{name}, refused"), refused);
    }
    assert!(panics.is_empty(), "these cases panic:\n{}", panics.join("\n"));
}

/// JSON that serde can skip, but can't read as a `Value`.
fn unreadable_values() -> Vec<String> {
    let arrays = "[".repeat(128) + &"]".repeat(128);
    let objects = r#"{"a":"#.repeat(128) + "0" + &"}".repeat(128);
    vec!["1e999".to_owned(), "-1e999".to_owned(), r#""\ud800""#.to_owned(), arrays, objects]
}

fn cases(file: &Value) -> Vec<Case> {
    let nodes = nodes(file, String::new());
    let mut odd_values = unreadable_values();
    odd_values.extend(ODD_VALUES.split_whitespace().map(str::to_owned));
    let case = |pointer: &str, value: &dyn Display| Case {
        pointer: pointer.to_owned(),
        value: value.to_string(),
    };

    let mut cases = Vec::new();
    if depth::is_deep() {
        cases.extend(iproduct!(&nodes, &odd_values).map(|((pointer, _), odd)| case(pointer, odd)));
    } else if file.pointer("/steps/0").is_some() {
        // `from_json` skips the content of a step, so `verify_steps` is the first to read it.
        for pointer in ["/steps/0", "/steps/0/wave"] {
            cases.extend(unreadable_values().iter().map(|odd| case(pointer, odd)));
        }
    }
    // The cases of the first seed are the same in every run, and give each count a case.
    for seed in [0, u64::from(depth::seed()) + 1] {
        let mut rng = StdRng::seed_from_u64(seed);
        for _ in 0..depth::pick(3, 2 * nodes.len()) {
            let (pointer, old) = nodes.choose(&mut rng).unwrap();
            cases.push(case(pointer, odd_values.choose(&mut rng).unwrap()));

            // A value of the same type is more often accepted.
            let is_alike = |other: &&Value| mem::discriminant(*other) == mem::discriminant(*old);
            let alike = nodes.iter().map(|(_, other)| *other).filter(is_alike).collect_vec();
            cases.push(case(pointer, alike.choose(&mut rng).unwrap()));
        }
    }
    cases
}

/// A value and all values in it, each with its JSON pointer.
fn nodes(value: &Value, pointer: String) -> Vec<(String, &Value)> {
    let mut all = Vec::new();
    for (index, element) in value.as_array().into_iter().flatten().enumerate() {
        all.extend(nodes(element, format!("{pointer}/{index}")));
    }
    for (key, field) in value.as_object().into_iter().flatten() {
        all.extend(nodes(field, format!("{pointer}/{key}")));
    }
    all.push((pointer, value));
    all
}

fn replaced(file: &Value, pointer: &str, value: &str) -> String {
    let mut file = file.clone();
    *file.pointer_mut(pointer).unwrap() = json!("ODD");
    file.to_string().replace(r#""ODD""#, value)
}

/// Words the error, since that can panic too.
fn attempt<T>(result: Result<T, impl Display>) -> Option<T> {
    result.map_err(|error| error.to_string()).ok()
}

fn input_formats() -> Vec<Format> {
    let conscience = json!([
        {"addr": "a", "type": "meta1", "score": 9, "weight": 2, "max_load": 14, "tags":
            {"tag.loc": "r1.h1.d", "tag.service_id": "ida", "tag.up": true, "tag.size": 1.5}},
        {"addr": "b", "scores": {"score.put": 0, "score.get": 9}, "tags":
            {"tag.loc": "r1.h2.d", "tag.putlock": true, "tag.getlock": false, "tag.size": "4"}},
        {"addr": "c", "score": 9, "tags": {"tag.loc": "r2.h3.d", "tag.size": 2}},
        {"addr": "d", "score": 9, "tags": {"tag.loc": "r2.h4.d", "tag.size": 2}},
        {"addr": "e", "score": 9, "tags": {"tag.loc": "r3.h5.d", "tag.size": 2}},
    ]);
    let openio = json!([
        {"Addr": "a", "Type": "meta1", "Service Id": "ida", "Location": "r1.h1.d", "Score": 9,
            "Up": true, "Slots": "meta1", "Weight": 2},
        {"Id": "b", "Location": "r1.h2.d", "Scores": "put=0 get=9", "Locks": "put=True get=False"},
        {"Addr": "c", "Location": "r2.h3.d", "Score": 9},
        {"Addr": "d", "Location": "r2.h4.d", "Score": 9},
    ]);
    let rules = json!({
        "digits": 1, "replicas": 3, "min_dist": 1, "level": "host", "degradation": "auto",
        "at_most": {"host": 1, "r1": 2}, "spread": true, "tolerance": "1/20", "drained": ["h5"],
        "held": ["d"], "held_bases": ["1"], "max_load": {"*": 16, "r2": 15},
        "weight": {"r1": 3.64, "c": 2}, "weight_from": "tag.size", "namespace": "NS",
        "proxies": ["p:1"], "location_from_address": false,
    });
    let rows: Value = serde_json::from_str(&short_json(&mapping(1, ROWS))).unwrap();
    let scenario = json!({"services": conscience, "mapping": {"0000": ["ida", "b", "c"]},
        "rules": {"digits": 0, "weight": {"r2": 1.5}, "max_load": 9}, "rounds": [
        {"name": "growth", "add": ["r4.h{6,7}.d"], "lose": ["c"], "rebalance": {"max_moves": 1},
            "rules": {"min_dist": 2, "at_most": {"r1": 2}}, "expect": {"clean": true, "dead": 0,
            "moves": {"at_least": 1, "at_most": 9}, "without_quorum": 0, "tolerated": {"rack": 1}}},
        {"return": ["c"], "drain": ["e"], "replace": [["a", "h6"]], "decommission": ["b"],
            "rebalance": true},
    ]});

    let services = conscience.to_string();
    let stored: RulesFile = serde_json::from_value(rules.clone()).unwrap();
    let stored = stored.apply(&services, "{}").unwrap().topology;
    let format = |name, file, read_and_use: Box<ReadAndUse>| Format { name, file, read_and_use };
    vec![
        format("list of the conscience", conscience, Box::new(use_list)),
        format("list of openio", openio, Box::new(use_list)),
        format("list of the library", json!(topology(CLUSTER).services()), Box::new(use_list)),
        format("stored topology", json!(stored), Box::new(use_topology)),
        format("mapping", rows, Box::new(use_mapping)),
        format("rules", rules, Box::new(move |text| use_rules(text, &services))),
        format("scenario", scenario, Box::new(use_scenario)),
    ]
}

fn plan_formats() -> Vec<Format> {
    let cluster = topology(CLUSTER);
    let old = mapping(1, ROWS);
    let options = RebalanceOptions::new(rules(3, 2));
    let rebalance = |options: RebalanceOptions| old.rebalance(&cluster, &options).unwrap();
    let limited = rebalance(options.clone().max_moves(3).max_moves_per_base(2));
    let held = rebalance(options.clone().hold(["b"]).hold_bases(digits(1).bases().skip(4)));
    let partial = DecommissionOptions::new(rules(3, 2)).bases([base(digits(1), "0")]);
    let partial = old.decommission(&cluster, ["b"], &partial).unwrap();

    let narrow = mapping(2, "00: b c gone");
    let diff = narrow.readdress([("gone", "d")]).unwrap();
    let mut with_steps = json!(diff);
    with_steps["steps"] =
        json!([{"wave": 0, "kind": "link", "route": "/v3.0/NS/admin/meta0_force"}]);
    let small = mapping(0, ": ida b e");
    let complete = small.rebalance(&cluster, &options.drain(["a"])).unwrap().with_namespace("NS");

    let format = |name, file, mapping: &PrefixMapping| {
        let mapping = mapping.clone();
        Format { name, file, read_and_use: Box::new(move |text| use_plan(text, &mapping)) }
    };
    vec![
        format("complete plan", json!(complete), &small),
        format("limited plan", json!(limited), &old),
        format("plan with holds", json!(held), &old),
        format("partial decommission", json!(partial), &old),
        format("plan with steps", with_steps, &narrow),
    ]
}

fn use_list(text: &str) -> Result<(), AnyError> {
    let cluster = Topology::new(read_services(text, MissingLocation::UseHost)?)?;
    review(cluster, mapping(1, ROWS));
    Ok(())
}

fn use_topology(text: &str) -> Result<(), AnyError> {
    let cluster: Topology = serde_json::from_str(text)?;
    review(cluster.imagine(["r1.h9.d".parse()?])?, mapping(1, ROWS));
    Ok(())
}

fn use_mapping(text: &str) -> Result<(), AnyError> {
    attempt(PrefixMapping::read_json(text.as_bytes(), digits(1)));
    review(topology(CLUSTER), PrefixMapping::from_json(text, digits(1))?);
    Ok(())
}

fn review(cluster: Topology, mapping: PrefixMapping) {
    let setup = Setup::new(cluster, mapping, RebalanceOptions::new(rules(3, 2)));
    attempt(setup.review(&Wish::rebalance()).map(|review| json!(review)));
}

/// An odd value can bring back the default of 4 digits, whose plans take too long for a quick run.
fn is_too_large(rules: &RulesFile) -> bool {
    rules.digits() > depth::pick(digits(1), Digits::MAX)
}

fn use_rules(text: &str, services: &str) -> Result<(), AnyError> {
    let rules: RulesFile = serde_json::from_str(text)?;
    if !is_too_large(&rules) {
        let setup = rules.apply(services, &short_json(&mapping(1, ROWS)))?;
        attempt(setup.review(&Wish::rebalance()).map(|review| json!(review)));
    }
    Ok(())
}

fn use_scenario(text: &str) -> Result<(), AnyError> {
    let scenario: ScenarioFile = serde_json::from_str(text)?;
    let rules = match &scenario.rules {
        Some(FilePart::Json(rules)) => serde_json::from_str(rules)?,
        _ => RulesFile::default(),
    };
    if !is_too_large(&rules) {
        let outcomes = scenario.play(|_| Err(io::ErrorKind::NotFound.into()))?;
        for (round, outcome) in scenario.rounds.iter().zip(&outcomes) {
            drop(round.expect.differences(outcome));
        }
    }
    Ok(())
}

fn use_plan(text: &str, before: &PrefixMapping) -> Result<(), AnyError> {
    let plan = Plan::from_json(text)?;
    let cluster = topology(CLUSTER);
    attempt(plan.verify(before, &cluster).map(|verified| verified.to_string()));

    attempt(plan.warnings(before, &cluster));
    #[cfg(feature = "run")]
    attempt(
        plan.steps(before, &cluster, "NS")
            .map(|steps| steps.take(depth::pick(10, usize::MAX)).count()),
    );
    if let Some(after) = attempt(before.apply(&plan)) {
        attempt(after.apply(&plan.inverse()));
    }
    let now = attempt(before.apply_waves(&plan, 1)).unwrap_or_else(|| before.clone());
    drop(plan.progress(&now).to_string());
    attempt(plan.rest_on(&now, &cluster).map(|(rest, _)| rest.to_json()));
    attempt(plan.undo_on(&now, &cluster).map(|(undo, _)| undo.to_json()));
    Ok(())
}

#[test]
fn a_row_that_is_longer_than_the_rules_want_has_a_repair_under_a_maximum_load() {
    let cluster = crate::notation::topology(
        "a=n.r2.h4.v b=n.r1.h3.v!down c=n.r0.h1.v!down d=n.r0.h4.v<5 e=n.r2.h5.v!down f=q.r0.h0.v",
    );
    let mapping = crate::notation::filled(1, &["a", "b", "c", "e", "f"], "");
    let options = meta0::RebalanceOptions::new(meta0::Rules::new(3).unwrap().spread(true));
    let plan = mapping.rebalance(&cluster, &options).unwrap();
    assert_eq!(plan.moves(), 5);
    plan.verify(&mapping, &cluster).unwrap();
}

#[test]
fn waves_are_divided_for_another_mapping_on_a_topology_that_lacks_a_service() {
    use crate::notation::{digits, filled, topology};

    let cluster = topology("a=r1.h1.v b=r1.h2.v c=r2.h3.v d=r2.h4.v e=r3.h5.v");
    let options = meta0::RebalanceOptions::default().drain(["a", "c"]);
    let plan = filled(1, &["a", "c", "e"], "").rebalance(&cluster, &options).unwrap();
    let (other, fewer) =
        (meta0::PrefixMapping::new(digits(2)), cluster.without_named(["b", "d"]).unwrap());
    assert_eq!(plan.clone().max_per_wave(3, &other, &fewer).moves(), 32);
    assert_eq!(plan.max_per_live_service(3, &other, &fewer).moves(), 32);
}
