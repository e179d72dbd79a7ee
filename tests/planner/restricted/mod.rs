//! `rebalance` under restrictions: held and drained services, held bases, and limits on moves.
//!
//! A *limited* plan has a limit on its moves. The *complete* plan has the same input and no limit.
//! This file has the helpers that the tests share.

mod fewest_broken;
mod growths;
pub(crate) mod holds;
mod limits;
mod names;
pub(crate) mod order;
mod repairs;
mod series;

use std::collections::HashMap;

use itertools::Itertools;
use meta0::{Base, Level, Plan, PrefixMapping, RebalanceError, RebalanceOptions, Rules, Topology};

use crate::bands::{Bands, Distance, Kept};
use crate::instance::Instance;
use crate::judges::order::find_overload;
use crate::notation::{filled, mapping, rebalancing, rules, topology};
use crate::plan::assert_waves_are_safe;
use crate::{domains, judge};

/// Every base has `a` and `b`, which share a rack but no host. The service `d`, on the host of `b`,
/// has to replace `a` in some bases.
pub(crate) fn crowded_rack() -> (Topology, PrefixMapping, Rules) {
    let topology = topology("a=r1.h1.v1 b=r1.h2.v1 d=r1.h2.v2 c=r2.h3.v1 e=r3.h4.v1");
    let rules = rules(3, 3).level(Level::Host).degradation(1).unwrap();
    (topology, filled(1, &["a", "b", "c"], ""), rules)
}

/// Each word is a base, and each letter a service. `-` is a missing base.
fn lettered(words: &str) -> PrefixMapping {
    let digits = words.split_whitespace().count().ilog(16) as usize;
    let mut rows = Vec::new();
    for (base, word) in words.split_whitespace().enumerate() {
        if word != "-" {
            rows.push(format!("{base:0digits$X}: {}", word.chars().join(" ")));
        }
    }
    mapping(digits.try_into().unwrap(), &rows.join(" | "))
}

/// Options with the rules and the tolerance of an instance, and no restrictions.
fn unrestricted(instance: &Instance) -> RebalanceOptions {
    rebalancing(instance.rules).tolerance(instance.tolerance)
}

/// The rebalance of a `mapping` on the way to the result of a `first` plan. `None` if this plan has only
/// repaired what fits, and no replica is down now, or the caps allow no further one. Too little room is an error then.
#[track_caller]
pub(crate) fn next_plan(
    first: &Plan,
    mapping: &PrefixMapping,
    topology: &Topology,
    options: &RebalanceOptions,
) -> Option<Plan> {
    let is_to_replace = |name: &str| !first.held().contains(&name);
    let mut free = mapping.clone();
    for &base in options.get_hold_bases() {
        free.assign_services(base, [""; 0]).unwrap();
    }
    match mapping.rebalance(topology, options) {
        Err(RebalanceError::Unsatisfiable(error))
            if judge::lacks_room(first)
                && (error.max_load.is_none()
                    || !judge::has_down(&free, topology, is_to_replace)) =>
        {
            None
        }
        plan => Some(plan.unwrap()),
    }
}

/// Some services of an instance, none of which is held.
fn services_to_drain<'a>(instance: &'a Instance, held: &[&str]) -> Vec<&'a str> {
    let mut services = instance.other_services();
    services.retain(|name| !held.contains(name));
    services
}

/// Plans a rebalance, and returns its result.
#[track_caller]
fn rebalanced(
    mapping: &PrefixMapping,
    topology: &Topology,
    options: &RebalanceOptions,
) -> PrefixMapping {
    let plan = mapping.rebalance(topology, options).unwrap();
    mapping.apply(&plan).unwrap()
}

/// The number of moves of each base that has any. A removal is no move.
fn moves_by_base(plan: &Plan) -> HashMap<Base, usize> {
    let moves = plan.changes().filter(|change| change.to.is_some());
    moves.counts_by(|change| change.base)
}

/// Panics if a wave of a plan makes a base worse, or takes a load beyond its limits. Returns whether the
/// loads could be judged: holds can keep the complete plan from reaching the bands.
#[track_caller]
fn assert_harmless(instance: &Instance, options: &RebalanceOptions, plan: &Plan) -> bool {
    let Instance { topology, mapping, rules, .. } = instance;
    assert_waves_are_safe(instance, plan);
    let before = mapping.resolve(topology);
    let remaining = domains::drained(topology, plan.drained());
    let kept = Kept::of(plan, mapping, topology, *rules);
    let bands = Bands::keeping(&remaining, before.digits(), *rules, options.get_tolerance(), &kept);
    let Some(bands) = bands else {
        assert!(judge::lacks_room(plan));
        return false;
    };

    let unlimited = options.clone().max_moves(usize::MAX).max_moves_per_base(usize::MAX);
    let end = rebalanced(&before, topology, &unlimited);
    let can_balance = bands.distance(&judge::loads(&end, topology)) == Distance::ZERO;
    if can_balance {
        assert_eq!(find_overload(&before, plan, topology, &bands), None);
    }
    can_balance
}
