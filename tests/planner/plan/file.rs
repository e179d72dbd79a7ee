//! Tests the file of a plan: random plans of every kind are written and read back, and one example
//! is checked key by key. `invalid.rs` has the files that the reader refuses.

mod invalid;

use std::collections::BTreeSet;
use std::fmt;
use std::num::NonZeroU32;

use itertools::Itertools;
use meta0::operations::Freed;
use meta0::{Level, Plan, Service, Strategy};
use serde::Deserializer as _;
use serde::de::{MapAccess, Visitor};
use serde_json::{Map, Value, json};

use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{digits, filled, mapping, rebalancing, rules, topology};

/// Rebalances, decommissions and diffs, their inverses, and all of these in smaller waves.
fn plans_of_every_kind(instance: &Instance, seed: u64) -> Vec<Plan> {
    let services = instance.some_services();
    let held_count = usize::try_from(seed).unwrap() % (services.len() + 1);
    let (held, drained) = services.split_at(held_count);
    let mut plans = rebalances(instance, held, drained);
    plans.extend(decommissions(instance, held, seed));

    let resolved = instance.mapping.resolve(&instance.topology);
    let diff = |plan: &Plan| resolved.diff(&instance.mapping.apply(plan).unwrap(), None).unwrap();
    let diffs = plans.iter().map(diff).collect_vec();
    plans.extend(diffs);

    let inverses = plans.iter().map(Plan::inverse).collect_vec();
    plans.extend(inverses);

    let in_smaller_waves = plans
        .iter()
        .map(|plan| plan.clone().max_per_live_service(1, &instance.mapping, &instance.topology))
        .collect_vec();
    plans.extend(in_smaller_waves);
    plans
}

fn rebalances(instance: &Instance, held: &[&str], drained: &[&str]) -> Vec<Plan> {
    let Instance { topology, mapping, rules, tolerance, picks } = instance;
    let draining = rebalancing(*rules).tolerance(*tolerance).drain(drained);
    let limited = draining.clone().max_moves(3).max_moves_per_base(1);
    let holding = draining.clone().hold(held).hold_bases(instance.some_bases());
    let limited_holding = holding.clone().max_moves(picks.max_moves);

    let mut plans = Vec::new();
    for options in [draining, limited, holding, limited_holding] {
        plans.extend(mapping.rebalance(topology, &options).ok());
    }
    plans
}

fn decommissions(instance: &Instance, held: &[&str], seed: u64) -> Vec<Plan> {
    let Instance { topology, mapping, tolerance, .. } = instance;
    let leavers = instance.leavers(seed);
    let options = leavers.options(instance.rules).tolerance(*tolerance).hold(held);

    let mut plans = Vec::new();
    for strategy in [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability] {
        let options = options.clone().strategy(strategy);
        plans.extend(mapping.decommission(topology, &leavers.services, &options).ok());
    }
    let choose_first = |_: Freed<'_>| Some(0);
    let custom = mapping.decommission_with(topology, &leavers.services, &options, choose_first);
    plans.extend(custom.ok());
    plans
}

#[test]
fn a_written_plan_is_read_back_unchanged() {
    let mut compared = 0;
    for_all(
        800,
        satisfiable(Size::SMALL).mostly_default().every(2, Size::TINY),
        |instance, seed| {
            for plan in plans_of_every_kind(&instance, seed) {
                let text = plan.to_json();
                let read = Plan::from_json(&text).unwrap();
                assert_eq!(read, plan, "{text}");
                assert_eq!(read.to_json(), text);

                // A `Value` has its keys in another order, and is read by another reader.
                let value = serde_json::to_value(&plan).unwrap();
                assert_eq!(serde_json::from_value::<Plan>(value.clone()).unwrap(), plan);
                assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), value);
                assert_eq!(Plan::read_json(value.to_string().as_bytes()).unwrap(), plan);
                compared += 1;
            }
        },
    );
    figures::coverage("compared", compared);
}

#[test]
fn a_plan_from_a_file_verifies_and_applies_like_the_original() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, .. } = &instance;
        for plan in plans_of_every_kind(&instance, seed) {
            if plan.goal().is_none() {
                continue;
            }
            let text = plan.to_json();
            let read = Plan::from_json(&text).unwrap();

            let verified = read.verify(mapping, topology);
            assert_eq!(verified, plan.verify(mapping, topology), "{text}");
            assert!(verified.is_ok(), "{verified:?}: {text}");
            assert_eq!(mapping.apply(&read).unwrap(), mapping.apply(&plan).unwrap());
            judged += 1;
        }
    });
    figures::coverage("judged", judged);
}

/// The keys of a JSON object in the order of its text. A `Value` would sort them.
fn keys_in_order(text: &str) -> Vec<String> {
    serde_json::Deserializer::from_str(text).deserialize_map(KeyCollector).unwrap()
}

struct KeyCollector;

impl<'de> Visitor<'de> for KeyCollector {
    type Value = Vec<String>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Vec<String>, A::Error> {
        let mut keys = Vec::new();
        while let Some((key, _)) = map.next_entry::<String, Value>()? {
            keys.push(key);
        }
        Ok(keys)
    }
}

/// A plan with a closed service, an opened one, and bases that stay short.
fn repair_without_room() -> Plan {
    let cluster = topology("a=h1.v b=h2.v c=h3.v!down d=h4.v!locked");
    let full = Service::new("e", "h5.v".parse().unwrap()).with_free_space(1);
    let cluster = cluster.with(full.with_max_load(NonZeroU32::new(4))).unwrap();
    filled(1, &["a", "b", "c"], "").rebalance(&cluster, &rebalancing(rules(3, 1))).unwrap()
}

#[test]
fn keys_are_written_in_a_fixed_order() {
    let all_keys = "format command digits replicas min_dist level degradation at_most bare_caps prices \
        spread tolerance weight max_load at_most_in closed closed_at opened short drained held counts_held capped_shares held_bases \
        leaving bases strategy domain_bands max_moves max_moves_per_base renamed starting_empty \
        digest digest_after moves removals lower_bound minimal certificate waves";
    let all_keys = all_keys.split_whitespace().collect_vec();
    let rank = |key: &String| all_keys.iter().position(|known| known == key).unwrap();

    let mut seen_keys = BTreeSet::new();
    let mut assert_order = |plan: Plan| {
        let keys = keys_in_order(&plan.to_json());
        assert!(keys.iter().map(rank).is_sorted_by(|a, b| a < b), "{keys:?}");
        seen_keys.extend(keys);
    };
    assert_order(crate::ordinary::decommission_without_domain_bands());
    assert_order(repair_without_room());
    for_all(
        200,
        satisfiable(Size::SMALL).mostly_default().with_rare(&[11, 23, 62]),
        |instance, seed| {
            plans_of_every_kind(&instance, seed).into_iter().for_each(&mut assert_order);
        },
    );
    for key in all_keys {
        figures::coverage(key, usize::from(seen_keys.contains(key)));
    }
}

/// The file of a rebalance with a service ID, a tolerance, holds and a limit on moves.
fn example_file() -> String {
    let topology = topology("a#id-a=s1.r1.h1 b=s1.r1.h2 c=s1.r2.h3 d=s2.r1.h4 e=s2.r2.h5!0");
    let mapping = mapping(1, "0: id-a b | 1: id-a b | 2: id-a b | 3: a c | F: e b");
    let options = rebalancing(rules(2, 2).at_most(Level::Rack, 2).unwrap())
        .tolerance("5%".parse().unwrap())
        .hold(["c"])
        .hold_bases([digits(1).base(3).unwrap()])
        .max_moves(40);
    mapping.rebalance(&topology, &options).unwrap().to_json()
}

#[test]
fn the_keys_of_a_file_have_the_options_and_the_counts_of_its_plan() {
    let text = example_file();
    let file: Map<String, Value> = serde_json::from_str(&text).unwrap();
    for (key, expected) in [
        ("format", json!("meta0-plan/1")),
        ("command", json!("rebalance")),
        ("digits", json!(1)),
        ("replicas", json!(2)),
        ("min_dist", json!(2)),
        ("level", json!("host")),
        ("degradation", json!(0)),
        ("at_most", json!({"site": u16::MAX, "rack": 2, "host": u16::MAX})),
        ("tolerance", json!("1/20")),
        ("drained", json!([])),
        ("held", json!(["c"])),
        ("held_bases", json!(["3000"])),
        ("max_moves", json!(40)),
        ("renamed", json!({"id-a": "a"})),
    ] {
        assert_eq!(file[key], expected, "{key}");
    }

    let plan = Plan::from_json(&text).unwrap();
    let digest = u64::from_str_radix(file["digest"].as_str().unwrap(), 16).unwrap();
    assert_eq!(plan.digest(), digest);
    assert_eq!(file["moves"], json!(plan.moves()));
    assert!(text.ends_with("\n]\n]}\n"));
}

#[test]
fn the_reader_skips_stored_steps() {
    let plan = mapping(1, "0: a b").diff(&mapping(1, "0: a c"), None).unwrap();
    let mut file = json!(plan);
    file["steps"] = json!([{"wave": 0, "base": "0000", "kind": "copy", "body": null}]);
    assert_eq!(Plan::from_json(file.to_string()).unwrap(), plan);
}
