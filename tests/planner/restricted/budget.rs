//! The [`Budget`] of a plan with `max_moves`: the work that the plan leaves, and the proven bounds
//! on the work that any plan with as many moves leaves.
//!
//! This file compares the budgets of random plans with an exhaustive search and with
//! `rebalance_curve`. In the names of [`Budget`], a base *to revive* has no quorum, and a base *to
//! mend* is invalid.

mod examples;
mod within_loads;

use meta0::proof::{Budget, Goal};
use meta0::{Plan, RebalanceOptions};

use super::{distances, is_any_further, unrestricted};
use crate::bands::Bands;
use crate::exhaustive::{self, Repairs};
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::assert_valid_and_balanced;
use crate::verify::forged::{FORGERIES, Forger};

/// Counts cases, and the hits among them.
#[derive(Default)]
struct Tally {
    hits: usize,
    cases: usize,
}

impl Tally {
    fn record(&mut self, is_hit: bool) {
        self.hits += usize::from(is_hit);
        self.cases += 1;
    }

    /// Records both counts as figures.
    fn publish(&self, name: &str) {
        figures::quality(name, self.hits);
        figures::coverage(&format!("{name}, out of"), self.cases);
    }
}

/// The repairs that the plan leaves.
pub(super) fn repairs_left(budget: &Budget) -> Repairs {
    Repairs { to_revive: budget.to_revive, to_mend: budget.to_mend }
}

/// The proven minimum of [`repairs_left`].
pub(super) fn least_repairs_left(budget: &Budget) -> Repairs {
    Repairs { to_revive: budget.least_to_revive, to_mend: budget.least_to_mend }
}

/// Whether these loads are no further from their bands than the loads of the instance.
fn is_harmless(instance: &Instance, bands: &Bands, loads: &[u64]) -> bool {
    let before = distances(&instance.mapping, &instance.topology, bands);
    !is_any_further(&bands.distances(loads), &before)
}

fn limited_plan(instance: &Instance, max_moves: usize) -> Plan {
    let options = unrestricted(instance).max_moves(max_moves);
    instance.mapping.rebalance(&instance.topology, &options).unwrap()
}

/// The budget that `verify` finds for a limited plan. Panics if the plan reports another budget, or
/// if it does better than its own bounds.
#[track_caller]
fn verified_budget(instance: &Instance, max_moves: usize) -> Budget {
    let plan = limited_plan(instance, max_moves);
    let verified = plan.verify(&instance.mapping, &instance.topology).unwrap();
    let budget = *verified.budget().expect("moves are limited, and nothing is held");
    if let Some(shortfall) = plan.shortfall() {
        assert_eq!(shortfall.budget, Some(budget));
    }

    assert!(repairs_left(&budget) >= least_repairs_left(&budget), "{budget:?}");
    if budget.to_mend == 0 {
        assert!(budget.misplaced >= budget.least_misplaced, "{budget:?}");
    }
    budget
}

/// If the bound allows the plan to restore a quorum, records whether the plan reaches this bound.
fn record_quorums(quorums: &mut Tally, budget: &Budget) {
    if budget.to_revive_before > budget.least_to_revive {
        quorums.record(budget.to_revive == budget.least_to_revive);
    }
}

/// Whether the loads are the reason why the bound on invalid bases is above that of the curve.
///
/// The bound can be higher for two reasons: quorums come first, and loads must not get worse.
/// `within_loads` judges such bounds by trying every plan.
fn is_raised_by_loads(budget: &Budget, curve_to_mend: usize) -> bool {
    budget.least_to_mend > curve_to_mend && budget.to_revive_before == 0
}

/// Panics if the bound on invalid bases is below that of the curve, or if the loads raise it and
/// the text of the budget doesn't mention them.
#[track_caller]
fn assert_repair_bound_fits_curve(budget: &Budget, curve_to_mend: usize) {
    assert!(budget.least_to_mend >= curve_to_mend, "{curve_to_mend}: {budget:?}");
    if is_raised_by_loads(budget, curve_to_mend) {
        assert!(budget.to_string().contains("a load worse"), "{curve_to_mend}: {budget:?}");
    }
}

/// Compares the bound on repairs with the best result of all plans.
///
/// The bound may be higher, since it is only for plans that make no load worse. `within_loads`
/// judges such a bound.
#[track_caller]
fn assert_repair_bound_fits_search(budget: &Budget, best: Repairs) {
    if repairs_left(budget) == best {
        assert_eq!(least_repairs_left(budget), best, "{budget:?}");
    } else {
        assert!(least_repairs_left(budget) >= best, "{best:?}, {budget:?}");
    }
}

#[test]
fn bounds_agree_with_an_exhaustive_search() {
    let mut optimal = Tally::default();
    let mut quorums = Tally::default();
    for_all(600, satisfiable(Size::TINY).mostly_default(), |instance, _| {
        let Some(curve) = exhaustive::curve(&instance, |_| true) else { return };
        let bands = instance.bands_beside(&instance.kept(&[]));
        let harmless_curve =
            exhaustive::curve(&instance, |loads| is_harmless(&instance, &bands, loads));
        let harmless_curve = harmless_curve.expect("the balanced mapping is harmless");

        for (max_moves, best) in curve.into_iter().enumerate() {
            let budget = verified_budget(&instance, max_moves);
            assert_repair_bound_fits_search(&budget, best.repairs);
            record_quorums(&mut quorums, &budget);

            let Some(fewest_of_all) = best.misplaced else { continue };
            assert!(budget.least_misplaced <= fewest_of_all, "{budget:?}");

            let best_harmless = &harmless_curve[max_moves.min(harmless_curve.len() - 1)];
            let Some(fewest_of_harmless) = best_harmless.misplaced else { continue };
            if budget.to_mend == 0 {
                assert!(budget.misplaced >= fewest_of_harmless, "{budget:?}");
            }
            optimal.record(budget.to_mend == 0 && budget.misplaced == fewest_of_harmless);
        }
    });
    optimal.publish("optimal");
    // On few services, every place for a new copy may make a load worse.
    quorums.publish("quorums at their bound");
}

/// Whether a plan reaches its bound on repairs and, if all bases are valid, its bound on loads.
fn reaches_its_bounds(budget: &Budget) -> bool {
    let reaches_load_bound = budget.to_mend > 0 || budget.misplaced == budget.least_misplaced;
    repairs_left(budget) == least_repairs_left(budget) && reaches_load_bound
}

#[test]
fn bounds_agree_with_the_curve() {
    let mut reached = Tally::default();
    let mut quorums = Tally::default();
    let mut raised_by_loads = Tally::default();
    for_all(
        600,
        satisfiable(Size::SMALL).mostly_default().every(4, Size::MIDDLE).with_rare(&[8, 13]),
        |instance, _| {
            let Instance { topology, mapping, .. } = &instance;
            let curve = mapping.rebalance_curve(topology, &unrestricted(&instance)).unwrap();

            // Up to seven limits, at equal distances.
            for max_moves in (0..curve.moves()).step_by(1 + curve.moves() / 7) {
                let budget = verified_budget(&instance, max_moves);
                let best = curve.after(max_moves);
                assert_repair_bound_fits_curve(&budget, best.to_mend);
                if budget.to_mend == 0 {
                    assert_eq!(budget.least_misplaced, best.misplaced, "{budget:?}");
                } else if budget.to_mend == best.to_mend {
                    assert!(budget.misplaced >= best.misplaced, "{budget:?}");
                }

                raised_by_loads.record(is_raised_by_loads(&budget, best.to_mend));
                reached.record(reaches_its_bounds(&budget));
                record_quorums(&mut quorums, &budget);
            }
        },
    );
    raised_by_loads.publish("raised by loads");
    reached.publish("at their bounds");
    quorums.publish("quorums at their bound");
}

/// The cost of several series of limited plans.
#[derive(Debug, Default)]
struct Effort {
    moves: usize,
    /// The number of plans that have a move.
    plans: usize,
}

#[test]
fn a_series_of_limited_plans_ends() {
    let mut minimum = Effort::default();
    let mut actual = Effort::default();
    let mut stalled = 0;
    for_all(
        400,
        satisfiable(Size::SMALL).mostly_default().every(4, Size::MIDDLE),
        |mut instance, _| {
            let options = unrestricted(&instance);
            let complete = instance.mapping.rebalance(&instance.topology, &options).unwrap();
            let max_moves = 1 + complete.moves() / 5;
            minimum.moves += complete.moves();
            minimum.plans += complete.moves().div_ceil(max_moves);

            // Five plans should be enough. A planner that goes in circles must fail, and not hang.
            let mut rounds = 0;
            loop {
                rounds += 1;
                assert!(rounds <= 100, "the series doesn't end");
                let plan = limited_plan(&instance, max_moves);
                instance.mapping = instance.mapping.apply(&plan).unwrap();
                actual.moves += plan.moves();
                actual.plans += usize::from(plan.moves() > 0);
                if plan.is_empty() {
                    break;
                }
            }

            let Instance { topology, mapping, rules, tolerance, .. } = &instance;
            if mapping.rebalance(topology, &options).unwrap().is_empty() {
                assert_valid_and_balanced(mapping, topology, *rules, *tolerance);
            } else {
                // A few bases can need all their moves at once, and a move that makes room for each.
                let largest_group = 3 * (usize::from(rules.replicas()) + 1);
                assert!(max_moves < largest_group, "the series stalls with {max_moves} moves");
                assert!(limited_plan(&instance, max_moves).shortfall().is_some());
                stalled += 1;
            }
        },
    );
    figures::quality("stalled", stalled);
    figures::quality("series", actual);
    figures::quality("complete plans", minimum);
}

fn has_holds(options: &RebalanceOptions) -> bool {
    !options.get_hold().is_empty() || !options.get_hold_bases().is_empty()
}

/// A forgery may change any part of a plan, including its limit.
#[test]
fn the_bounds_of_a_forged_plan_are_true_if_it_is_verified() {
    let mut raised_by_loads = Tally::default();
    let mut refused = 0;
    for_all(400, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, .. } = &instance;
        let honest = limited_plan(&instance, 1 + instance.picks.max_moves % 9);
        if honest.is_empty() {
            return;
        }

        for forgery in FORGERIES {
            let mut forger = Forger::of(instance.clone(), &honest, seed);
            (forgery.edit)(&mut forger);
            let Ok(plan) = Plan::from_json(forger.plan.to_string()) else {
                refused += 1;
                continue;
            };
            let Ok(verified) = plan.verify(mapping, topology) else {
                refused += 1;
                continue;
            };
            let Some(Goal::Rebalance(options)) = plan.goal() else { continue };
            let Some(budget) = verified.budget() else { continue };
            // With a hold, the curve counts fewer replicas as misplaced than a budget does.
            if has_holds(options) {
                continue;
            }

            let best = mapping.rebalance_curve(topology, options).unwrap().after(budget.moves);
            assert!(plan.moves() <= budget.moves);
            assert_repair_bound_fits_curve(budget, best.to_mend);
            if best.to_mend == 0 {
                assert!(budget.least_misplaced <= best.misplaced, "{budget:?}, {best:?}");
            }
            raised_by_loads.record(is_raised_by_loads(budget, best.to_mend));
        }
    });
    raised_by_loads.publish("raised by loads");
    figures::coverage("refused", refused);
}
