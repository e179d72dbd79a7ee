//! The ways to forge a plan. Each one edits one thing at random, and the values that depend on it.

use itertools::Itertools;
use meta0::{Base, Service};
use rand::RngExt;
use rand::seq::{IndexedRandom, SliceRandom};
use serde_json::{Value, json};

use super::forger::{Bound, Forger};
use crate::domains;

/// One way to edit a plan.
#[derive(Clone, Copy)]
pub(crate) struct Forgery {
    pub(super) name: &'static str,
    pub(crate) edit: fn(&mut Forger),
    /// Whether the edit can happen to give another valid plan.
    pub(super) may_be_valid: bool,
}

impl Forgery {
    const fn always_invalid(name: &'static str, edit: fn(&mut Forger)) -> Self {
        Self { name, edit, may_be_valid: false }
    }

    const fn sometimes_valid(name: &'static str, edit: fn(&mut Forger)) -> Self {
        Self { name, edit, may_be_valid: true }
    }
}

/// The first two forgeries need a plan with a certificate. [`reorder_changes`] and
/// [`append_exchange`] have tests of their own.
pub(crate) const FORGERIES: [Forgery; 15] = [
    Forgery::sometimes_valid("edit_certificate", edit_certificate),
    Forgery::always_invalid("edit_lower_bound", edit_lower_bound),
    Forgery::always_invalid("append_move", append_move),
    Forgery::sometimes_valid("remove_change", remove_change),
    Forgery::sometimes_valid("edit_receiver", edit_receiver),
    Forgery::always_invalid("turn_move_into_removal", turn_move_into_removal),
    Forgery::sometimes_valid("edit_source", edit_source),
    Forgery::sometimes_valid("edit_base", edit_base),
    Forgery::always_invalid("edit_count", edit_count),
    Forgery::always_invalid("flip_bit_of_digest", flip_bit_of_digest),
    Forgery::sometimes_valid("edit_rules", edit_rules),
    Forgery::sometimes_valid("edit_list", edit_list),
    Forgery::sometimes_valid("add_limit", add_limit),
    Forgery::always_invalid("remove_proof_and_change", remove_proof_and_change),
    Forgery::sometimes_valid("clear_certificate", clear_certificate),
];

/// A base as a file names it.
fn base_to_json(base: Base) -> Value {
    json!(base.first_prefix().to_string())
}

fn edit_certificate(forger: &mut Forger) {
    let level = forger.choose(&["site", "rack", "host", "volume", "service"]);
    let names =
        forger.plan["certificate"][level].as_object().unwrap().keys().cloned().collect_vec();
    let name = match names.choose(&mut forger.rng) {
        Some(name) => name.clone(),
        None => forger.random_address(),
    };

    // 2^20 and 2^40 are the penalties for missed bands, and 2^60 is the largest valid number.
    let numbers = [-(1_i64 << 60), -(1 << 40), -(1 << 20), -1, 0, 1, 2, 1 << 20, 1 << 40, 1 << 60];
    let number = forger.choose(&numbers);
    match forger.rng.random_range(0..8) {
        0 => forger.plan["certificate"]["root"] = json!(number),
        _ => forger.plan["certificate"][level][name] = json!(number),
    }
}

fn edit_lower_bound(forger: &mut Forger) {
    let old = forger.plan["lower_bound"].as_u64().unwrap();
    let step = forger.choose(&[1, 2, 100, 1 << 20, 1 << 40]);
    let new = if forger.rng.random() { old + step } else { old.saturating_sub(step) };
    forger.plan["lower_bound"] = json!(new);
    forger.update_minimal();
}

fn append_move(forger: &mut Forger) {
    let base = forger.random_base();
    let to = forger.random_address();
    let after = forger.mapping_after().unwrap();
    let row = after.services_of(base).collect_vec();
    let from = if forger.rng.random() { row.choose(&mut forger.rng) } else { None };
    forger.append_wave(vec![json!({"base": base_to_json(base), "from": from, "to": to})]);

    let bound = forger.random_bound();
    forger.make_consistent(bound);
}

fn remove_change(forger: &mut Forger) {
    forger.remove_random_change();
    let bound = forger.random_bound();
    forger.make_consistent(bound);
}

fn edit_receiver(forger: &mut Forger) {
    let to = forger.random_address();
    forger.random_change()["to"] = json!(to);
    let bound = forger.random_bound();
    forger.make_consistent(bound);
}

fn turn_move_into_removal(forger: &mut Forger) {
    forger.random_change()["to"] = Value::Null;
    forger.make_consistent(Bound::EqualToMoves);
}

fn edit_source(forger: &mut Forger) {
    let from = forger.random_address();
    forger.random_change()["from"] = json!(from);
    forger.make_consistent(Bound::EqualToMoves);
}

/// The change gets a wave of its own, since the bases of a wave have to ascend.
fn edit_base(forger: &mut Forger) {
    let base = forger.random_base();
    let mut change = forger.remove_random_change();
    change["base"] = base_to_json(base);
    forger.append_wave(vec![change]);
    forger.make_consistent(Bound::EqualToMoves);
}

fn edit_count(forger: &mut Forger) {
    let key = forger.choose(&["moves", "removals"]);
    let old = forger.plan[key].as_u64().unwrap();
    let new = if forger.rng.random() { old + 1 } else { old.saturating_sub(1) };
    forger.plan[key] = json!(new);
    forger.update_minimal();
}

fn flip_bit_of_digest(forger: &mut Forger) {
    let key = forger.choose(&["digest", "digest_after"]);
    let digest = u64::from_str_radix(forger.plan[key].as_str().unwrap(), 16).unwrap();
    let bit = forger.rng.random_range(0..64);
    forger.plan[key] = json!(format!("{:016x}", digest ^ (1 << bit)));
}

fn edit_rules(forger: &mut Forger) {
    let level = forger.choose(&["site", "rack", "host", "volume"]);
    let number: usize = forger.rng.random_range(1..5);
    let tolerances = ["0", "1/20", "1/2", "1"];
    match forger.rng.random_range(0..6) {
        0 => forger.plan["replicas"] = json!(number),
        1 => forger.plan["min_dist"] = json!(number),
        2 => forger.plan["level"] = json!(level),
        3 => forger.plan["degradation"] = json!(number - 1),
        4 => forger.plan["at_most"][level] = json!(number),
        _ => forger.plan["tolerance"] = json!(tolerances[number - 1]),
    }
}

/// Adds an element to a list of services or bases, or removes one.
fn edit_list(forger: &mut Forger) {
    let drawn_key = forger.choose(&["drained", "held", "held_bases", "leaving", "bases"]);
    let keys_of_command: &[&str] = if forger.plan["command"] == "rebalance" {
        &["held", "held_bases"]
    } else {
        &["held", "leaving", "bases"]
    };
    let key = if keys_of_command.contains(&drawn_key) { drawn_key } else { "drained" };

    let element = match key {
        "bases" | "held_bases" => base_to_json(forger.random_base()),
        _ => json!(forger.random_address()),
    };
    let mut list = match &forger.plan[key] {
        Value::Array(list) => list.clone(),
        _ if key == "leaving" => forger.plan["drained"].as_array().unwrap().clone(),
        _ => Vec::new(),
    };

    if let Some(position) = list.iter().position(|other| *other == element) {
        list.remove(position);
    } else if list.is_empty() || forger.rng.random() {
        list.push(element);
    } else {
        list.remove(forger.rng.random_range(0..list.len()));
    }
    forger.plan[key] = json!(list);
}

fn add_limit(forger: &mut Forger) {
    let key = forger.choose(&["max_moves", "max_moves_per_base"]);
    let limit = forger.rng.random_range(0..4);
    forger.plan[key] = json!(limit);
    if forger.rng.random() {
        remove_change(forger);
    }
}

fn remove_proof_and_change(forger: &mut Forger) {
    forger.plan["lower_bound"] = Value::Null;
    forger.plan["certificate"] = Value::Null;
    forger.plan["minimal"] = json!(false);
    if forger.plan["command"] == "decommission" {
        forger.plan["strategy"] = json!("custom");
    }
    remove_change(forger);
}

/// Sets all numbers of the certificate to zero. Half of the plans also claim to need no move.
fn clear_certificate(forger: &mut Forger) {
    forger.plan["certificate"] = json!({});
    if forger.rng.random() {
        forger.plan["waves"] = json!([]);
        forger.make_consistent(Bound::EqualToMoves);
    }
}

/// Gives each change a wave of its own. In half of the plans, the changes of each base are also
/// shuffled, and exchange their old services.
pub(crate) fn reorder_changes(forger: &mut Forger) {
    let mut changes = forger.changes();
    if forger.rng.random() {
        changes.shuffle(&mut forger.rng);
        changes.sort_by_key(|change| change["base"].to_string());
        for index in 1..changes.len() {
            if changes[index - 1]["base"] == changes[index]["base"] {
                let previous_from = changes[index - 1]["from"].take();
                changes[index - 1]["from"] = changes[index]["from"].take();
                changes[index]["from"] = previous_from;
            }
        }
    }
    forger.plan["waves"] = changes.iter().map(|change| json!([change])).collect();
}

/// Appends a wave in which two random bases exchange a service, so that the loads stay the same.
/// `None` if these bases have no services to exchange.
pub(super) fn append_exchange(forger: &mut Forger) -> Option<()> {
    let after = forger.mapping_after()?;
    let base_a = forger.random_base();
    let base_b = forger.random_base();

    let topology = &forger.instance.topology;
    let is_available = |name| domains::find(topology, name).is_some_and(Service::is_available);
    let service_to_give = |giver: Base, taker: Base| {
        let mut names = after.services_of(giver);
        names.find(|&name| is_available(name) && !after.services_of(taker).contains(name))
    };
    let service_a = service_to_give(base_a, base_b)?;
    let service_b = service_to_give(base_b, base_a)?;

    let mut wave = vec![
        json!({"base": base_to_json(base_a), "from": service_a, "to": service_b}),
        json!({"base": base_to_json(base_b), "from": service_b, "to": service_a}),
    ];
    wave.sort_by_key(|change| change["base"].to_string());
    forger.append_wave(wave);

    let bound = forger.random_bound();
    forger.make_consistent(bound);
    Some(())
}
