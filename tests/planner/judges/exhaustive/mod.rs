//! Tries every mapping of a tiny cluster.
//!
//! The tests of this file use the search to check the [`oracle`].

mod choices;

use itertools::Itertools;
use meta0::{Base, PrefixMapping, Service};

use self::choices::{Choices, Rating};
use crate::bands::{self, Bands, Distance};
use crate::instance::{Instance, Leavers, Size, for_all, instances, satisfiable};
use crate::judge::{Caps, Standing};
use crate::oracle::{self, DecommissionCost, Restrictions};
use crate::{domains, figures, notation};

/// The best result of a rebalance. `None` if there is too much to try, or if the rules can't be
/// satisfied.
fn best_rebalance(instance: &Instance, restrictions: Restrictions<'_>) -> Option<Rating> {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let Restrictions { held, drained, held_bases } = restrictions;
    let topology = &domains::drained(topology, drained.iter().copied());
    let before = &mapping.resolve(topology);
    Bands::new(topology, before.digits(), *rules, *tolerance)?;
    let kept = oracle::least(mapping, topology, *rules, *tolerance, restrictions)?.kept;
    if has_prices(&kept, topology, instance) {
        return None;
    }
    let caps = Caps::keeping(topology, before.digits(), *rules, [], &kept);
    let bands = Bands::keeping(topology, before.digits(), *rules, *tolerance, &kept)?;

    let is_open = |service: &Service| !held.contains(&service.address());
    let keeps = |base: Base, name: &str| held.contains(&name) || held_bases.contains(&base);
    let choices = Choices::new(before, &caps, is_open, keeps)?;
    let wanted = |base: Base| {
        if held_bases.contains(&base) {
            return 0;
        }
        let old = Standing::of(before.services_of(base).unique(), &caps);
        let kept = Standing::of(choices.kept.services_of(base), &caps);
        let lacking = usize::from(rules.replicas()).saturating_sub(kept.replicas);
        // A held replica that is down doesn't replace one that is up.
        let least_up = old.least_up(kept.replicas - kept.up, *rules);
        lacking.max(least_up.saturating_sub(kept.up))
    };
    let by_base = before.digits().bases().map(|base| choices.of(base, wanted(base))).collect_vec();
    Some(choices.best(&bands, &by_base))
}

/// The search knows no prices.
fn has_prices(kept: &bands::Kept, topology: &meta0::Topology, instance: &Instance) -> bool {
    !kept.bare_caps(topology, instance.mapping.num_bases(), instance.rules).is_empty()
}

/// What the search finds out about a decommission.
enum Decommission {
    TooMuchToTry,
    Impossible,
    Costs(DecommissionCost),
}

fn best_decommission(
    instance: &Instance,
    leaving: &[&str],
    bases: Option<&[Base]>,
) -> Decommission {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let before = &mapping.resolve(topology);
    let remaining = match bases {
        Some(_) => topology.clone(),
        None => domains::drained(topology, leaving.iter().copied()),
    };
    let kept = bands::Kept::decommission(before, topology, (*rules, *tolerance), leaving, bases);
    if has_prices(&kept, &remaining, instance) {
        return Decommission::TooMuchToTry;
    }
    let caps = Caps::keeping(&remaining, before.digits(), *rules, [], &kept);

    let is_open = |service: &Service| !leaving.contains(&service.address());
    let is_selected = |base: Base| bases.is_none_or(|bases| bases.contains(&base));
    let keeps = |base: Base, name: &str| !leaving.contains(&name) || !is_selected(base);
    let Some(choices) = Choices::new(before, &caps, is_open, keeps) else {
        return Decommission::TooMuchToTry;
    };
    let Some(bands) = Bands::keeping(&remaining, before.digits(), *rules, *tolerance, &kept) else {
        return Decommission::Impossible;
    };

    let mut moves = 0;
    let mut by_base = Vec::new();
    for (base, row) in before {
        let freed = row.unique().count() - choices.kept.services_of(base).len();
        let of_base = choices.of(base, freed);
        if of_base.iter().any(|choice| choice.positions.len() < freed) {
            return Decommission::Impossible;
        }
        moves += freed as u64;
        by_base.push(of_base);
    }
    let best = choices.best(&bands, &by_base);
    if best.overload > 0 {
        return Decommission::Impossible;
    }
    Decommission::Costs(DecommissionCost { moves, service_distance: best.distance.services })
}

#[test]
fn the_oracle_finds_the_fewest_moves() {
    let mut tried = 0;
    for_all(800, satisfiable(Size::TINY), |instance, _| {
        let Some(best) = best_rebalance(&instance, Restrictions::default()) else { return };
        assert_eq!(best.overload, 0);
        assert_eq!(best.distance, Distance::ZERO, "a balanced mapping exists");
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        assert_eq!(oracle::least_moves(&mapping, &topology, rules, tolerance), best.moves);
        tried += 1;
    });
    figures::coverage("tried", tried);
}

#[test]
fn the_oracle_finds_the_best_rebalance_under_restrictions() {
    let mut tried = 0;
    for_all(1_000, satisfiable(Size::TINY), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let held_bases = if seed % 2 == 0 { instance.some_bases() } else { Vec::new() };
        let restrictions = Restrictions {
            held: &instance.some_services(),
            drained: &instance.other_services(),
            held_bases: &held_bases,
        };
        let least = oracle::least(mapping, topology, *rules, *tolerance, restrictions);
        let Some(least) = least else { return };
        let Some(best) = best_rebalance(&instance, restrictions) else { return };
        assert_eq!(least.overloads, best.overload > 0, "{restrictions:?}");
        if !least.overloads {
            assert_eq!(least.distance, best.distance, "{restrictions:?}");
            assert_eq!(least.moves, best.moves, "{restrictions:?}");
        }
        tried += 1;
    });
    figures::coverage("tried", tried);
}

#[test]
fn the_search_and_the_oracle_allow_an_extra_replica_with_one_that_is_held_and_down() {
    let topology = notation::topology("a=s.r0.h.v*2!down b=s.r1.h.v*3");
    let instance = Instance::new(topology, notation::mapping(0, ": a b"), notation::rules(1, 1));
    let Instance { topology, mapping, rules, tolerance, .. } = &instance;
    let restrictions = Restrictions { held: &["a"], ..Restrictions::default() };
    let least = oracle::least(mapping, topology, *rules, *tolerance, restrictions).unwrap();
    assert_eq!(best_rebalance(&instance, restrictions).unwrap().distance, least.distance);
}

#[test]
fn the_oracle_finds_the_best_decommission() {
    let mut tried = 0;
    for_all(1_000, satisfiable(Size::TINY), |instance, seed| {
        let Leavers { services, bases } = instance.leavers(seed);
        let services = services.iter().map(String::as_str).collect_vec();
        let bases = bases.as_deref();
        let best = match best_decommission(&instance, &services, bases) {
            Decommission::TooMuchToTry => return,
            Decommission::Impossible => None,
            Decommission::Costs(cost) => Some(cost),
        };
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        let before = mapping.resolve(&topology);
        let least =
            oracle::least_decommission(&before, &topology, rules, tolerance, &services, bases);
        assert_eq!(least, best);
        tried += 1;
    });
    figures::coverage("tried", tried);
}

#[test]
fn a_base_has_room_exactly_if_some_row_is_valid() {
    let mut unsatisfiable = 0;
    for_all(3_000, instances(Size::TINY), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        assert!(mapping.num_bases() <= 16);
        let one_base = PrefixMapping::new(notation::digits(0));
        let caps = Caps::new(topology, one_base.digits(), *rules);
        let choices = Choices::unrestricted(&one_base, &caps).unwrap();
        let replicas = usize::from(rules.replicas());
        let rows = choices.of(one_base.digits().base(0).unwrap(), replicas);
        let has_valid_row = rows.iter().any(|row| row.positions.len() == replicas);
        assert_eq!(has_valid_row, bands::has_room(topology, *rules, 1));
        unsatisfiable += u32::from(!instance.is_satisfiable());
    });
    figures::coverage("unsatisfiable", unsatisfiable);
}
