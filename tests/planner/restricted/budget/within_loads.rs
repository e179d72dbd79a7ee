//! The bound on quorums and repairs, beside the best plan that makes no base and no load worse.
//!
//! The judge lists every row that a base may have. Base by base, it then finds every change of the
//! loads that some moves can reach, with the most restored quorums and repairs.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::proof::Budget;
use meta0::{Base, Level, RebalanceOptions, Service};

use super::{is_harmless, options};
use crate::domains;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Standing};
use crate::notation::{mapping, rules, topology};

/// The maximum number of moves that the judge tries.
const MOST: u8 = 4;

/// The number of moves, and the change of the load of each service of a tiny cluster.
type Effect = (u8, [i8; 8]);

/// The number of restored quorums, and of repaired bases.
type Done = (usize, usize);

/// The effect and result of each row that makes a base no worse, and keeps its held replicas.
fn rows_of(instance: &Instance, base: Base, held: &[&str]) -> BTreeSet<(Effect, Done)> {
    let (Instance { topology, mapping, rules, .. }, caps) = (instance, instance.caps());
    let old = mapping.services_of(base).unique().collect_vec();
    let standing = |row: &[&str]| Standing::of(row.iter().copied(), &caps);
    let known =
        |row: &[&str]| row.iter().filter_map(|it| domains::find(topology, it)).collect_vec();
    let (was, wanted) = (standing(&old), usize::from(rules.replicas()));
    let was_valid = judge::judge_base(mapping, &caps, base).is_ok();
    let held_down = old.iter().filter(|it| held.contains(it) && standing(&[it]).up == 0).count();
    let is_to_restore = !was.has_quorum() && was.up > 0 && 2 * held_down < wanted;
    let available = topology.services().iter().filter(|it| it.is_available()).map(Service::address);
    let rows = old.iter().copied().chain(available).unique().powerset().filter_map(|row| {
        let moves = u8::try_from(row.iter().filter(|it| !old.contains(it)).count()).unwrap();
        let is = standing(&row);
        let is_valid = is.breaches.is_empty();
        let is_allowed = (old.len().min(wanted)..=old.len().max(wanted)).contains(&row.len())
            && held.iter().all(|it| old.contains(it) == row.contains(it))
            && is.worse_than(&was, *rules).is_none()
            && judge::crowded_by(&known(&old), &known(&row), &caps).is_empty();
        let change = |at: usize| {
            let service = topology.services().get(at).filter(|it| it.is_available());
            let has = |row: &[&str]| service.is_some_and(|it| row.contains(&it.address()));
            i8::from(has(&row)) - i8::from(has(&old))
        };
        // Without a master, only a new copy lets services leave.
        let is_restored = is_to_restore && is.has_quorum() && (moves > 0 || is_valid);
        let done = (usize::from(is_restored), usize::from(is_valid && !was_valid));
        is_allowed.then(|| ((moves, std::array::from_fn(change)), done))
    });
    rows.collect()
}

/// The best result for each number of moves up to [`MOST`].
fn best(instance: &Instance, held: &[&str], held_bases: &[Base]) -> Vec<Done> {
    let mapping = instance.mapping.resolve(&instance.topology);
    let instance = &Instance { mapping, ..instance.clone() };
    let mut reached = BTreeMap::from([(Effect::default(), Done::default())]);
    for base in instance.mapping.digits().bases().filter(|it| !held_bases.contains(it)) {
        let rows = rows_of(instance, base, held);
        for ((moves, loads), done) in std::mem::take(&mut reached) {
            for ((more, change), gain) in rows.iter().filter(|(it, _)| moves + it.0 <= MOST) {
                let effect = (moves + more, std::array::from_fn(|at| loads[at] + change[at]));
                let best = reached.entry(effect).or_default();
                *best = (done.0 + gain.0, done.1 + gain.1).max(*best);
            }
        }
    }
    let before = judge::loads(&instance.mapping, &instance.topology);
    let keeps_loads = |change: &[i8]| {
        let loads = before.iter().zip(change).map(|(it, &by)| it.strict_add_signed(by.into()));
        is_harmless(instance, &loads.collect_vec())
    };
    let best_first = reached.into_iter().sorted_by_key(|(_, done)| *done).rev().collect_vec();
    let best = |most| best_first.iter().find(|(it, _)| it.0 <= most && keeps_loads(&it.1));
    (0..=MOST).map(|most| best(most).expect("the empty plan is harmless").1).collect()
}

fn budget(instance: &Instance, options: &RebalanceOptions) -> Option<Budget> {
    let Instance { topology, mapping, .. } = instance;
    let plan = instance.rebalance(options)?;
    let budget = plan.verify(mapping, topology).unwrap().budget().copied();
    assert!(plan.shortfall().is_none_or(|left| left.budget() == budget.as_ref()));
    budget
}

#[test]
fn no_plan_that_keeps_the_loads_beats_the_bound_and_nearly_always_one_reaches_it() {
    let (mut all, mut exact, mut by_loads) = (0, 0, 0);
    for_all(600, satisfiable(Size::TINY), |instance, seed| {
        let held = if seed % 4 == 0 { instance.some_services() } else { Vec::new() };
        let held_bases = if seed % 6 == 0 { instance.some_bases() } else { Vec::new() };
        let options = options(&instance).hold(&held).hold_bases(held_bases.clone());
        for (most, best) in best(&instance, &held, &held_bases).into_iter().enumerate() {
            let Some(it) = budget(&instance, &options.clone().max_moves(most)) else { continue };
            let bound = (
                it.to_revive_before() - it.least_to_revive(),
                it.to_mend_before() - it.least_to_mend(),
            );
            assert!(best <= bound, "{most} moves reach {best:?}: {it:?}");
            (all, exact) = (all + 1, exact + usize::from(best == bound));
            by_loads += usize::from(it.to_string().contains("without making a load worse"));
        }
    });
    assert_if_deep!(all > 2_000 && exact * 100 >= all * 99, "{exact} of {all}");
    assert_if_deep!(by_loads > 10, "{by_loads}");
}

/// Four bases have two replicas on one host. The loads are in their bands, so each repair takes a
/// second move.
fn full_host() -> Instance {
    let topology = topology("a=s0.r.h.v0 b=s0.r.h.v1 c=s1.r.h.v d=s2.r.h.v e=s3.r.h.v");
    let rows = "acd abe ade bce abd cde bce bcd abd cde ade cde cde abe acd bce".split(' ');
    let mut rows = rows.enumerate().map(|(at, row)| format!("{at:X}: {}", row.chars().join(" ")));
    let mapping = mapping(1, &rows.join(" | "));
    let rules = rules(3, 2).level(Level::Volume);
    Instance::new(topology, mapping, rules)
}

#[test]
fn a_plan_is_best_if_only_worse_loads_allow_more_repairs() {
    let instance = full_host();
    let limited = options(&instance).max_moves(4);
    let holding =
        |base| limited.clone().hold_bases([instance.mapping.digits().base(base).unwrap()]);
    for options in [0, 2, 3, 7].map(holding).iter().chain([&limited]) {
        let budget = budget(&instance, options).unwrap();
        assert_eq!((budget.to_mend_before(), budget.to_mend(), budget.least_to_mend()), (4, 2, 2));
        assert!(budget.to_string().ends_with("no plan does more without making a load worse"));
    }
}

/// The counts of a limited plan, if it leaves something undone.
fn counts(instance: &Instance, options: &RebalanceOptions) -> Vec<usize> {
    let plan = instance.mapping.rebalance(&instance.topology, options).unwrap();
    let budget = plan.shortfall().and_then(|left| left.budget()).map(|it| {
        let before = [it.to_revive_before(), it.to_mend_before(), it.misplaced_before()];
        let least = [it.least_to_revive(), it.least_to_mend(), it.least_misplaced()];
        [before, [it.to_revive(), it.to_mend(), it.misplaced()], least].concat()
    });
    [vec![plan.moves(), plan.removals()], budget.unwrap_or_default()].concat()
}

#[test]
fn holding_a_base_that_needs_no_move_changes_no_count() {
    let mut compared = 0;
    for_all(1_000, satisfiable(Size::SMALL).every(8, Size::MIDDLE), |instance, seed| {
        let (Instance { topology, mapping, .. }, caps) = (&instance, instance.caps());
        let held = if seed % 4 == 1 { instance.some_services() } else { Vec::new() };
        let free = options(&instance).hold(held);
        let Some(whole) = instance.rebalance(&free) else { return };
        let limited = free.max_moves(whole.moves() * (instance.picks.max_moves % 7) / 7);
        let part = mapping.rebalance(topology, &limited).unwrap();
        let needs_no_move = |base: &Base| {
            judge::judge_base(&mapping.resolve(topology), &caps, *base).is_ok()
                && !whole.changed_bases().chain(part.changed_bases()).contains(base)
        };
        let Some(base) = mapping.digits().bases().find(needs_no_move) else { return };
        let holding = limited.clone().hold_bases([base]);
        assert_eq!(counts(&instance, &holding), counts(&instance, &limited));
        budget(&instance, &holding);
        compared += 1;
    });
    assert_if_deep!(compared > 200, "{compared}");
}
