//! Held and drained services, and held bases, without limits on moves.

use meta0::reports::BreachKind;
use meta0::{
    DecommissionOptions, PrefixMapping, RebalanceError, RebalanceOptions, Rules, Topology,
};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Caps, Standing};
use crate::notation::{filled, mapping, rules, show, topology};
use crate::oracle::{self, Restrictions};

#[test]
fn held_and_drained_services_cost_what_the_oracle_says() {
    let mut compared = 0;
    for_all(3_000, satisfiable(Size::SMALL), |instance, _| {
        let held = instance.some_services();
        let mut drained = instance.other_services();
        drained.retain(|name| !held.contains(name));
        let options = RebalanceOptions::new(instance.rules)
            .tolerance(instance.tolerance)
            .hold(held.iter().copied())
            .drain(drained.iter().copied());
        let restrictions = Restrictions { held: &held, drained: &drained, held_bases: &[] };
        compared += u32::from(costs_what_the_oracle_says(&instance, &options, restrictions));
    });
    assert_if_deep!(compared > 1_500, "{compared}");
}

#[test]
fn held_bases_cost_what_the_oracle_says() {
    let mut compared = 0;
    for_all(3_000, satisfiable(Size::SMALL), |instance, _| {
        let held_bases = instance.some_bases();
        let services = instance.some_services();
        let (held, drained) = services.split_at(services.len() / 2);
        let options = RebalanceOptions::new(instance.rules)
            .tolerance(instance.tolerance)
            .hold(held.iter().copied())
            .drain(drained.iter().copied())
            .hold_bases(held_bases.iter().copied());
        let restrictions = Restrictions { held, drained, held_bases: &held_bases };
        compared += u32::from(costs_what_the_oracle_says(&instance, &options, restrictions));
    });
    assert_if_deep!(compared > 1_500, "{compared}");
}

#[test]
fn a_held_base_keeps_what_it_has() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = mapping(1, "0: a a2 | 1: a b c d | 2: | 3: a b c");
    let held = mapping.digits().bases().take(3);
    let options = RebalanceOptions::new(Rules::default()).hold_bases(held.clone());
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.changed_bases().all(|base| base.index() > 2));
    let left = plan.shortfall().unwrap().report();
    let kinds = [BreachKind::Missing, BreachKind::Short, BreachKind::Excess, BreachKind::Unknown];
    assert_eq!(kinds.map(|kind| left.count(kind)), [1, 1, 1, 1]);
    let all = RebalanceOptions::new(Rules::default()).hold_bases(mapping.digits().bases());
    assert!(mapping.rebalance(&topology, &all).unwrap().is_empty());
}

/// Panics unless the plan leaves what is held as it is, takes nothing away for
/// nothing, and is the oracle's equal. Says whether the two could be compared.
#[track_caller]
fn costs_what_the_oracle_says(
    instance: &Instance,
    options: &RebalanceOptions,
    restrictions: Restrictions<'_>,
) -> bool {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let Restrictions { held, drained, held_bases } = restrictions;
    let plan = mapping.rebalance(topology, options);
    let Some(least) = oracle::least(mapping, topology, *rules, *tolerance, restrictions) else {
        assert!(plan.is_err(), "the rules can't be satisfied");
        return false;
    };
    if matches!(&plan, Err(RebalanceError::Unsatisfiable(error)) if error.max_load.is_some()) {
        assert!(least.overloads || least.takes_too_much, "{restrictions:?}");
        return false;
    }
    let plan = plan.unwrap_or_else(|error| panic!("{error}, by {restrictions:?}"));
    let after = mapping.apply(&plan).unwrap().resolve(topology);
    let before = mapping.resolve(topology);
    for name in held {
        assert!(before.managed_bases(name).eq(after.managed_bases(name)), "{name} is held");
    }
    assert!(plan.changed_bases().all(|base| !held_bases.contains(&base)), "{held_bases:?}");
    assert_none_taken(&before, &after, topology, *rules);
    judge::assert_max_loads_kept(&before, &after, topology);
    assert!(plan.is_minimal(), "{:?} by {restrictions:?}", plan.lower_bound());
    assert!(after.rebalance(topology, options).unwrap().is_empty(), "{restrictions:?}");
    if least.takes_too_much {
        return false;
    }
    assert!(!least.overloads, "{restrictions:?}");
    let drained: Vec<_> = drained.iter().filter_map(|name| topology.find(name)).collect();
    let absent = crate::bands::absent(&before, topology, |name| held.contains(&name));
    let found =
        judge::distance_beside(&after, &topology.drained(&drained), *rules, *tolerance, absent);
    let wanted = least.distance;
    assert_eq!(found, wanted, "the loads, by {restrictions:?}");
    assert_eq!(plan.moves() as u64, least.moves, "{restrictions:?}");
    true
}

/// Panics when a base has fewer replicas than before, in all or up, and than
/// the rules want.
#[track_caller]
fn assert_none_taken(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
) {
    let caps = Caps::new(topology, before.digits(), rules);
    for base in before.digits().bases() {
        let [had, has] =
            [before, after].map(|mapping| Standing::of(mapping.services_of(base), &caps));
        assert!(!oracle::takes_too_much(&had, &has, rules), "base {base}: {had:?}, {has:?}");
    }
}

#[test]
fn a_hold_deletes_no_live_copy() {
    let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1");
    let mapping = filled(1, &["a", "b"], "");
    let options = RebalanceOptions::new(rules(2, 2)).hold(["c"]);
    for options in [options.clone(), options.max_moves(0)] {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        assert!(plan.is_empty(), "{plan}");
        let left = plan.shortfall().unwrap().report();
        assert_eq!(left.count(BreachKind::TooClose), 16);
        assert_eq!(left.count(BreachKind::Short), 0);
    }
}

/// A base has more replicas than wanted, and needs them, since one that stays is down.
#[test]
fn no_base_loses_its_quorum_for_a_rule() {
    let [three, four] = ["", " d=h4"].map(|more| topology(&format!("a=h1!down b=h2 c=h3{more}")));
    let mapping = filled(1, &["a", "b", "c"], "");
    let options = RebalanceOptions::new(rules(1, 1)).hold(["a"]);
    let kept = mapping.rebalance(&three, &options).unwrap();
    assert!(kept.is_empty(), "{kept}");
    kept.verify(&mapping, &three).unwrap();
    let options = DecommissionOptions::new(rules(1, 1));
    let plan = mapping.decommission(&four, ["c"], &options).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), show(&filled(1, &["a", "b", "d"], "")));
    plan.verify(&mapping, &four).unwrap();
}

/// No rule of the base can be kept, since `s1` is held: it stays as it is, and this is proven.
#[test]
fn a_base_that_needs_all_its_replicas_stays_and_verifies() {
    let topology = topology("s0=a.d0 s1=a.d1!down s2=b.d2");
    let mapping = filled(1, &["s0", "s1", "s2"], "");
    let options = RebalanceOptions::new(rules(1, 2)).hold(["s1"]);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.is_empty(), "{plan}");
    plan.verify(&mapping, &topology).unwrap();
}

#[test]
fn of_two_dead_replicas_the_one_that_breaks_no_further_rule_stays() {
    for (near, far) in [("b", "c"), ("c", "b")] {
        let topology = topology(&format!("a=h1.v1 {near}=h1.v2!0 {far}=h2.v1!0 d=h3 e=h4"));
        let mapping = filled(1, &["a", "b", "c"], "");
        let options = RebalanceOptions::new(rules(2, 2)).hold(["d", "e"]);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let after = mapping.apply(&plan).unwrap();
        assert_eq!(show(&after), show(&filled(1, &["a", far], "")));
    }
}

#[test]
fn a_plan_beside_held_services_that_are_down_costs_what_the_oracle_says() {
    let mut compared = 0;
    for_all(1_500, satisfiable(Size::SMALL), |instance, seed| {
        let held = if seed % 2 == 0 { instance.some_services() } else { instance.far_services() };
        let topology = instance.topology.with_down_named(&held).unwrap();
        let away = Instance { topology, ..instance.clone() };
        if away.is_satisfiable() {
            return;
        }
        let options = RebalanceOptions::new(away.rules).tolerance(away.tolerance).hold(&held);
        let restrictions = Restrictions { held: &held, ..Restrictions::default() };
        compared += u32::from(costs_what_the_oracle_says(&away, &options, restrictions));
        for options in [options.clone().max_moves(away.picks.max_moves), options] {
            if let Ok(plan) = away.mapping.rebalance(&away.topology, &options) {
                plan.verify(&away.mapping, &away.topology).unwrap();
            }
        }
    });
    assert_if_deep!(compared > 50, "{compared}");
}

#[test]
fn a_host_is_repaired_while_another_site_is_down_or_unlisted() {
    let others = "a1=a.r.h1.v!down a2=a.r.h2.v a3=a.r.h3.v b1=b.r.h1.v b2=b.r.h2.v";
    let layouts = [(&["a1", "b1", "c"][..], 1), (&["a1", "a2", "b1", "b2", "c"], 2)];
    for ((row, cap), away) in layouts.into_iter().flat_map(|it| [(it, "c=c.r.h.v!down"), (it, "")])
    {
        let (cluster, mapping) = (topology(&format!("{others} {away}")), filled(1, row, ""));
        let rules = Rules::new(2 * cap + 1).unwrap().at_most(meta0::Level::Site, cap).unwrap();
        let options = RebalanceOptions::new(rules).tolerance("100%".parse().unwrap());
        assert!(mapping.rebalance(&cluster, &options).is_err());
        let only = meta0::operations::ReplaceOptions::new(options.clone()).only(true);
        for plan in [
            mapping
                .decommission(&cluster, ["a1"], &meta0::DecommissionOptions::new(rules))
                .unwrap(),
            mapping.replace_pairs(&cluster, [("a1", "a3")], &only).unwrap(),
            mapping.rebalance(&cluster, &options.hold(["c"])).unwrap(),
        ] {
            assert_eq!(plan.count_changes_between(|name| &name[..1]), [(Some("a"), Some("a"), 16)]);
            assert!(plan.verify(&mapping, &cluster).unwrap().is_minimal());
        }
    }
}
