//! Compares the bound on quorums and repairs with the best plan that makes no base and no load
//! worse.
//!
//! The search lists every row that a base may have. Base by base, it then finds every change of the
//! loads that a few moves can reach, with the most restored quorums and repairs.

use std::array;
use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::proof::Budget;
use meta0::{Base, RebalanceOptions, Service};

use super::{Tally, is_harmless, least_repairs_left, repairs_left};
use crate::bands::Kept;
use crate::exhaustive::Repairs;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps, Standing};
use crate::restricted::unrestricted;
use crate::{domains, figures};

/// The maximum number of moves that the search tries.
const MAX_MOVES: usize = 4;

/// The search handles up to this number of services.
const MAX_SERVICES: usize = 8;

/// What a change of some bases costs.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Cost {
    moves: usize,
    /// The change of the load of each service, in the order of the topology.
    load_changes: [i8; MAX_SERVICES],
}

impl Cost {
    fn plus(self, other: Self) -> Self {
        Self {
            moves: self.moves + other.moves,
            load_changes: array::from_fn(|i| self.load_changes[i] + other.load_changes[i]),
        }
    }
}

/// What a change of some bases achieves. The first field counts most.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Gain {
    quorums: usize,
    repairs: usize,
}

impl Gain {
    fn plus(self, other: Self) -> Self {
        Self { quorums: self.quorums + other.quorums, repairs: self.repairs + other.repairs }
    }
}

/// The cost and the gain of one new row of a base.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Choice {
    cost: Cost,
    gain: Gain,
}

/// Tries every plan for an instance whose mapping names services by address.
struct Search<'a> {
    instance: &'a Instance,
    caps: Caps<'a>,
    held: &'a [&'a str],
}

impl Search<'_> {
    /// The best gain for each cost of up to [`MAX_MOVES`] moves.
    fn gains_by_cost(&self, held_bases: &[Base]) -> BTreeMap<Cost, Gain> {
        let mut reached = BTreeMap::from([(Cost::default(), Gain::default())]);
        let bases = self.instance.mapping.digits().bases();
        for base in bases.filter(|base| !held_bases.contains(base)) {
            let choices = self.choices(base);
            let mut next: BTreeMap<Cost, Gain> = BTreeMap::new();
            for (cost, gain) in reached {
                for choice in &choices {
                    if cost.moves + choice.cost.moves <= MAX_MOVES {
                        let best = next.entry(cost.plus(choice.cost)).or_default();
                        *best = gain.plus(choice.gain).max(*best);
                    }
                }
            }
            reached = next;
        }
        reached
    }

    fn choices(&self, base: Base) -> BTreeSet<Choice> {
        let Instance { topology, mapping, .. } = self.instance;
        let old = mapping.services_of(base).unique().collect_vec();
        let was_valid = judge::judge_base(mapping, &self.caps, base).is_ok();
        let needs_quorum = self.has_quorum_to_restore(&old);
        let available = topology.services().iter().filter(|service| service.is_available());
        let candidates = old.iter().copied().chain(available.map(Service::address)).unique();

        let mut choices = BTreeSet::new();
        for new in candidates.powerset().filter(|new| self.is_allowed(&old, new)) {
            let cost = self.cost(&old, &new);
            let standing = self.standing(&new);
            let is_valid = standing.breaches.is_empty();
            // Without a master, only a new copy lets services leave.
            let is_restored = needs_quorum && standing.has_quorum() && (cost.moves > 0 || is_valid);
            let is_repaired = is_valid && !was_valid;
            let gain = Gain { quorums: is_restored.into(), repairs: is_repaired.into() };
            choices.insert(Choice { cost, gain });
        }
        choices
    }

    /// Whether a base has no quorum and can get one. It needs a replica to copy, and its held
    /// replicas that are down have to be a minority.
    fn has_quorum_to_restore(&self, row: &[&str]) -> bool {
        let standing = self.standing(row);
        let held = row.iter().filter(|name| self.held.contains(name));
        let held_down = held.filter(|name| self.standing(&[name]).up == 0).count();
        let wanted = usize::from(self.instance.rules.replicas());
        !standing.has_quorum() && standing.up > 0 && 2 * held_down < wanted
    }

    /// Whether a new row makes a base no worse, and changes no held service.
    fn is_allowed(&self, old: &[&str], new: &[&str]) -> bool {
        let rules = self.instance.rules;
        let wanted = usize::from(rules.replicas());
        let lengths = old.len().min(wanted)..=old.len().max(wanted);
        lengths.contains(&new.len())
            && self.held.iter().all(|name| old.contains(name) == new.contains(name))
            && self.standing(new).worse_than(&self.standing(old), rules).is_none()
            && judge::crowded_by(&self.known(old), &self.known(new), &self.caps).is_empty()
    }

    fn cost(&self, old: &[&str], new: &[&str]) -> Cost {
        let mut load_changes = [0; MAX_SERVICES];
        for (change, service) in load_changes.iter_mut().zip(self.instance.topology.services()) {
            if service.is_available() {
                let name = service.address();
                *change = i8::from(new.contains(&name)) - i8::from(old.contains(&name));
            }
        }
        let moves = new.iter().filter(|name| !old.contains(name)).count();
        Cost { moves, load_changes }
    }

    fn standing(&self, row: &[&str]) -> Standing {
        Standing::of(row.iter().copied(), &self.caps)
    }

    fn known(&self, row: &[&str]) -> Vec<&Service> {
        row.iter().filter_map(|name| domains::find(&self.instance.topology, name)).collect()
    }
}

/// The best gain that makes no load worse, for each limit from 0 to [`MAX_MOVES`].
fn best_gains(instance: &Instance, held: &[&str], held_bases: &[Base]) -> Vec<Gain> {
    let mapping = instance.mapping.resolve(&instance.topology);
    let instance = &Instance { mapping, ..instance.clone() };
    let kept = instance.kept(held);
    let bands = instance.bands_beside(&kept);
    let search = Search { instance, caps: instance.caps_beside(&kept), held };
    let reached = search.gains_by_cost(held_bases);
    let best_first = reached.into_iter().sorted_by_key(|(_, gain)| *gain).rev().collect_vec();

    let loads_before = judge::loads(&instance.mapping, &instance.topology);
    let keeps_loads = |cost: &Cost| {
        let mut loads = Vec::new();
        for (load, change) in loads_before.iter().zip(cost.load_changes) {
            loads.push(load.checked_add_signed(change.into()).unwrap());
        }
        is_harmless(instance, &bands, &loads)
    };

    let mut gains = Vec::new();
    for max_moves in 0..=MAX_MOVES {
        let best = best_first.iter().find(|(cost, _)| cost.moves <= max_moves && keeps_loads(cost));
        let (_, gain) = best.expect("the empty plan is harmless");
        gains.push(*gain);
    }
    gains
}

/// The budget that `verify` finds for a plan, if there is a plan with a budget. Panics if the plan
/// reports another budget.
fn verified_budget(instance: &Instance, options: &RebalanceOptions) -> Option<Budget> {
    let plan = instance.rebalance(options)?;
    let budget = plan.verify(&instance.mapping, &instance.topology).unwrap().budget().copied();
    if let Some(shortfall) = plan.shortfall() {
        assert_eq!(shortfall.budget, budget);
    }
    budget
}

#[test]
fn no_plan_that_keeps_the_loads_beats_the_bound() {
    let mut exact = Tally::default();

    for_all(600, satisfiable(Size::TINY).mostly_default().with_rare(&[9]), |instance, seed| {
        let held = if seed % 4 == 0 { instance.some_services() } else { Vec::new() };
        let held_bases = if seed % 6 == 0 { instance.some_bases() } else { Vec::new() };
        let options = unrestricted(&instance).hold(&held).hold_bases(held_bases.clone());

        let gains = best_gains(&instance, &held, &held_bases);
        for (max_moves, best) in gains.into_iter().enumerate() {
            let limited = options.clone().max_moves(max_moves);
            let Some(budget) = verified_budget(&instance, &limited) else { continue };
            let bound = Gain {
                quorums: budget.to_revive_before - budget.least_to_revive,
                repairs: budget.to_mend_before - budget.least_to_mend,
            };
            assert!(best <= bound, "{max_moves} moves reach {best:?}: {budget:?}");

            exact.record(best == bound);
        }
    });
    exact.publish("exact");
}

/// The numbers that a limited plan reports.
#[derive(Debug, PartialEq)]
struct Counts {
    moves: usize,
    removals: usize,
    budget: Option<BudgetCounts>,
}

#[derive(Debug, PartialEq)]
struct BudgetCounts {
    repairs_before: Repairs,
    repairs_left: Repairs,
    least_repairs_left: Repairs,
    misplaced_before: usize,
    misplaced: usize,
    least_misplaced: usize,
}

fn counts(instance: &Instance, options: &RebalanceOptions) -> Counts {
    let plan = instance.mapping.rebalance(&instance.topology, options).unwrap();
    let budget = plan.shortfall().and_then(|shortfall| shortfall.budget);
    let budget = budget.map(|budget| BudgetCounts {
        repairs_before: Repairs {
            to_revive: budget.to_revive_before,
            to_mend: budget.to_mend_before,
        },
        repairs_left: repairs_left(&budget),
        least_repairs_left: least_repairs_left(&budget),
        misplaced_before: budget.misplaced_before,
        misplaced: budget.misplaced,
        least_misplaced: budget.least_misplaced,
    });
    Counts { moves: plan.moves(), removals: plan.removals(), budget }
}

#[test]
fn holding_a_base_that_needs_no_move_changes_no_count() {
    let mut compared = 0;
    for_all(
        1_000,
        satisfiable(Size::SMALL).mostly_default().every(8, Size::MIDDLE),
        |instance, seed| {
            let Instance { topology, mapping, picks, .. } = &instance;
            let held = if seed % 4 == 1 { instance.some_services() } else { Vec::new() };
            let unlimited = unrestricted(&instance).hold(held);
            let Some(complete) = instance.rebalance(&unlimited) else { return };
            let sevenths = picks.max_moves % 7;
            let limited = unlimited.max_moves(complete.moves() * sevenths / 7);
            let partial = mapping.rebalance(topology, &limited).unwrap();

            let caps =
                instance.caps_beside(&Kept::of(&complete, mapping, topology, instance.rules));
            let needs_no_move = |base: &Base| {
                judge::judge_base(&mapping.resolve(topology), &caps, *base).is_ok()
                    && !complete.changed_bases().contains(base)
                    && !partial.changed_bases().contains(base)
            };
            let Some(base) = mapping.digits().bases().find(needs_no_move) else { return };

            let holding = limited.clone().hold_bases([base]);
            assert_eq!(counts(&instance, &holding), counts(&instance, &limited));
            verified_budget(&instance, &holding);
            compared += 1;
        },
    );
    figures::coverage("compared", compared);
}
