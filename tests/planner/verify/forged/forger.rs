//! Holds the JSON of a plan while a test edits it, and updates the values that depend on the edit.

use meta0::plans::Verified;
use meta0::{Base, Plan, PrefixMapping};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::instance::Instance;
use crate::notation::rebalancing;

/// A plan as JSON, and the instance that it was made for.
pub(crate) struct Forger {
    pub(crate) instance: Instance,
    pub(crate) plan: Value,
    pub(super) rng: StdRng,
}

/// The lower bound that a plan states after its moves were edited.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Bound {
    Unchanged,
    /// The plan claims to be minimal, if it has a bound at all.
    EqualToMoves,
}

/// The position of a change in a plan.
struct Position {
    wave: usize,
    index: usize,
}

impl Forger {
    /// Starts from a plan of the planner, whose kind depends on the seed. `None` if this plan is
    /// empty or refused.
    pub(crate) fn new(instance: Instance, seed: u64) -> Option<Self> {
        let plan = honest_plan(&instance, seed)?;
        if plan.is_empty() {
            return None;
        }
        Some(Self::of(instance, &plan, seed))
    }

    /// Starts from this plan.
    pub(crate) fn of(instance: Instance, plan: &Plan, seed: u64) -> Self {
        let plan = serde_json::to_value(plan).unwrap();
        Self { instance, plan, rng: StdRng::seed_from_u64(seed) }
    }

    pub(super) fn choose<T: Copy>(&mut self, values: &[T]) -> T {
        *values.choose(&mut self.rng).unwrap()
    }

    pub(super) fn random_address(&mut self) -> String {
        let services = self.instance.topology.services();
        services.choose(&mut self.rng).unwrap().address().to_owned()
    }

    pub(super) fn random_base(&mut self) -> Base {
        let bases: Vec<_> = self.instance.mapping.digits().bases().collect();
        self.choose(&bases)
    }

    pub(super) fn random_bound(&mut self) -> Bound {
        if self.rng.random() { Bound::EqualToMoves } else { Bound::Unchanged }
    }

    fn random_position(&mut self) -> Position {
        let waves = self.plan["waves"].as_array().unwrap();
        let wave = self.rng.random_range(0..waves.len());
        let index = self.rng.random_range(0..waves[wave].as_array().unwrap().len());
        Position { wave, index }
    }

    pub(super) fn random_change(&mut self) -> &mut Value {
        let Position { wave, index } = self.random_position();
        &mut self.plan["waves"][wave][index]
    }

    /// Removes a change, and its wave if this is empty then.
    pub(super) fn remove_random_change(&mut self) -> Value {
        let Position { wave, index } = self.random_position();
        let change = self.plan["waves"][wave].as_array_mut().unwrap().remove(index);
        self.plan["waves"].as_array_mut().unwrap().retain(|wave| *wave != json!([]));
        change
    }

    pub(super) fn append_wave(&mut self, changes: Vec<Value>) {
        self.plan["waves"].as_array_mut().unwrap().push(Value::Array(changes));
    }

    /// The changes of all waves, in their order.
    pub(super) fn changes(&self) -> Vec<Value> {
        let waves = self.plan["waves"].as_array().unwrap();
        waves.iter().flat_map(|wave| wave.as_array().unwrap().clone()).collect()
    }

    /// The mapping after the plan. `None` if the plan can't be read or applied.
    pub(super) fn mapping_after(&self) -> Option<PrefixMapping> {
        let plan = serde_json::from_value::<Plan>(self.plan.clone()).ok()?;
        self.instance.mapping.apply(&plan).ok()
    }

    /// Makes the key `minimal` agree with the bound and the moves.
    pub(super) fn update_minimal(&mut self) {
        self.plan["minimal"] = json!(self.plan["lower_bound"] == self.plan["moves"]);
    }

    /// Makes the counts and the final digest agree with the waves.
    pub(super) fn make_consistent(&mut self, bound: Bound) {
        let changes = self.changes();
        let removals = changes.iter().filter(|change| change["to"].is_null()).count();
        self.plan["moves"] = json!(changes.len() - removals);
        self.plan["removals"] = json!(removals);

        if bound == Bound::EqualToMoves && !self.plan["lower_bound"].is_null() {
            self.plan["lower_bound"] = self.plan["moves"].clone();
        }
        self.update_minimal();

        if let Some(after) = self.mapping_after() {
            self.plan["digest_after"] = json!(format!("{:016x}", after.digest()));
        }
    }

    /// Reads and verifies the plan. `None` if either step refuses it.
    pub(super) fn verify(&self) -> Option<(Plan, Verified)> {
        let plan = Plan::from_json(self.plan.to_string()).ok()?;
        let verified = plan.verify(&self.instance.mapping, &self.instance.topology).ok()?;
        Some((plan, verified))
    }
}

/// A whole rebalance, one that drains, one with holds, or a decommission.
fn honest_plan(instance: &Instance, seed: u64) -> Option<Plan> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let services = instance.some_services();
    let whole = rebalancing(*rules).tolerance(*tolerance);
    // The callers use the lowest bit of the seed for the size of the instance.
    match seed / 2 % 4 {
        0 => mapping.rebalance(topology, &whole).ok(),
        1 => mapping.rebalance(topology, &whole.drain(services)).ok(),
        2 => {
            let holding = whole.hold(services).hold_bases(instance.some_bases());
            mapping.rebalance(topology, &holding).ok()
        }
        _ => {
            let leavers = instance.leavers(seed);
            let options = leavers.options(instance.rules).tolerance(*tolerance);
            mapping.decommission(topology, &leavers.services, &options).ok()
        }
    }
}
