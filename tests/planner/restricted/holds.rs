//! Held and drained services, and held bases. Random plans are compared with the [`oracle`], and
//! fixed clusters show what a hold may not cost.

use meta0::operations::ReplaceOptions;
use meta0::reports::BreachKind;
use meta0::{Level, Plan, PrefixMapping, RebalanceError, RebalanceOptions, Rules};

use super::{lettered, rebalanced, services_to_drain, unrestricted};
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge::{self, Standing};
use crate::judges::excess;
use crate::notation::{self, decommissioning, filled, mapping, rebalancing, rules, show, topology};
use crate::oracle::{self, Least, Restrictions};
use crate::{domains, figures};

fn restricted_options(instance: &Instance, restrictions: Restrictions<'_>) -> RebalanceOptions {
    let Restrictions { held, drained, held_bases } = restrictions;
    unrestricted(instance).hold(held).drain(drained).hold_bases(held_bases.iter().copied())
}

/// Plans a rebalance, and panics unless it keeps the restrictions and is as good as the oracle's
/// result. Returns whether the loads and the moves could be compared.
#[track_caller]
pub(crate) fn compare_with_oracle(instance: &Instance, restrictions: Restrictions<'_>) -> bool {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let drained = restrictions.drained;
    let options = restricted_options(instance, restrictions);
    let plan = mapping.rebalance(topology, &options);
    let least = oracle::least(mapping, topology, *rules, *tolerance, restrictions);
    if let Ok(plan) = &plan
        && only_repairs(plan, instance, restrictions, least.as_ref())
    {
        return false;
    }
    let Some(least) = least else {
        assert!(plan.is_err(), "the rules can't be satisfied");
        return false;
    };
    let plan = match plan {
        Ok(plan) => plan,
        Err(RebalanceError::Unsatisfiable(error)) if error.max_load.is_some() => {
            assert!(least.overloads || least.lacks_replacement, "{restrictions:?}");
            return false;
        }
        Err(error) => panic!("{error}, by {restrictions:?}"),
    };

    let after = mapping.apply(&plan).unwrap().resolve(topology);
    let before = mapping.resolve(topology);
    assert_holds_kept(&plan, &before, &after, restrictions);
    assert_no_replica_lost(instance, &before, &after);
    judge::assert_max_loads_kept(&before, &after, topology);
    assert!(plan.is_minimal(), "{:?} by {restrictions:?}", plan.lower_bound());
    assert!(after.rebalance(topology, &options).unwrap().is_empty(), "{restrictions:?}");

    // The oracle drops a replica that a plan has to keep. `fewest_broken` judges such cases on
    // tiny clusters.
    if least.lacks_replacement {
        return false;
    }
    assert!(!least.overloads, "{restrictions:?}");
    let remaining = domains::drained(topology, drained.iter().copied());
    assert_eq!(excess::of_mapping(&after, topology, &least.bare), least.excess, "{restrictions:?}");
    let distance = judge::distance_keeping(&after, &remaining, *rules, *tolerance, &least.kept);
    assert_eq!(distance, least.distance, "the loads, by {restrictions:?}");
    assert_eq!(plan.moves() as u64, least.moves, "{restrictions:?}");
    true
}

/// Whether a plan only adds missing replicas. Panics unless the oracle has found no room for the rest either.
#[track_caller]
pub(crate) fn only_repairs(
    plan: &Plan,
    instance: &Instance,
    restrictions: Restrictions<'_>,
    least: Option<&Least>,
) -> bool {
    let Instance { topology, mapping, .. } = instance;
    if !judge::lacks_room(plan) {
        return false;
    }
    assert!(
        least.is_none_or(|least| least.overloads || least.lacks_replacement),
        "{restrictions:?}"
    );

    let before = mapping.resolve(topology);
    let after = mapping.apply(plan).unwrap().resolve(topology);
    assert_holds_kept(plan, &before, &after, restrictions);
    // A base that changes loses all its dead peers, so only those that are up count.
    let caps = instance.caps();
    for base in before.digits().bases() {
        let [old, new] =
            [&before, &after].map(|mapping| Standing::of(mapping.services_of(base), &caps));
        assert!(
            new.up >= old.up.min(instance.rules.replicas().into()),
            "base {base}: {old:?}, then {new:?}"
        );
        assert!(new.up > 0 || new.replicas == old.replicas, "base {base}: {old:?}, then {new:?}");
    }
    judge::assert_max_loads_kept(&before, &after, topology);
    assert!(plan.verify(mapping, topology).unwrap().is_minimal());
    true
}

/// Panics if a plan changes a held service or a held base.
#[track_caller]
fn assert_holds_kept(
    plan: &Plan,
    before: &PrefixMapping,
    after: &PrefixMapping,
    restrictions: Restrictions<'_>,
) {
    for name in restrictions.held {
        assert!(before.managed_bases(name).eq(after.managed_bases(name)), "{name} is held");
    }
    for base in plan.changed_bases() {
        assert!(!restrictions.held_bases.contains(&base), "base {base} is held");
    }
}

/// Panics if a base has fewer replicas, or fewer running replicas, than before and than the rules
/// want.
#[track_caller]
fn assert_no_replica_lost(instance: &Instance, before: &PrefixMapping, after: &PrefixMapping) {
    let caps = instance.caps();
    for base in before.digits().bases() {
        let old = Standing::of(before.services_of(base), &caps);
        let new = Standing::of(after.services_of(base), &caps);
        let has_lost = oracle::takes_too_much(&old, &new, instance.rules);
        assert!(!has_lost, "base {base}: {old:?}, then {new:?}");
    }
}

#[test]
fn a_plan_with_held_and_drained_services_matches_the_oracle() {
    let mut compared = 0;
    for_all(3_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let held = instance.some_services();
        let drained = services_to_drain(&instance, &held);
        let restrictions = Restrictions { held: &held, drained: &drained, held_bases: &[] };
        compared += u32::from(compare_with_oracle(&instance, restrictions));
    });
    figures::coverage("compared", compared);
}

#[test]
fn a_plan_with_held_bases_matches_the_oracle() {
    let mut compared = 0;
    for_all(3_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let held_bases = instance.some_bases();
        let services = instance.some_services();
        let (held, drained) = services.split_at(services.len() / 2);
        let restrictions = Restrictions { held, drained, held_bases: &held_bases };
        compared += u32::from(compare_with_oracle(&instance, restrictions));
    });
    figures::coverage("compared", compared);
}

/// The test only takes clusters whose other services have no room for all replicas.
#[test]
fn a_plan_with_held_services_that_are_down_matches_the_oracle() {
    let mut compared = 0;
    for_all(1_500, satisfiable(Size::SMALL).mostly_default(), |drawn, seed| {
        let held = if seed % 2 == 0 { drawn.some_services() } else { drawn.far_services() };
        let topology = drawn.topology.with_down_named(&held).unwrap();
        let instance = Instance { topology, ..drawn.clone() };
        if instance.is_satisfiable() {
            return;
        }

        let restrictions = Restrictions { held: &held, ..Restrictions::default() };
        compared += u32::from(compare_with_oracle(&instance, restrictions));

        let Instance { topology, mapping, picks, .. } = &instance;
        let options = restricted_options(&instance, restrictions);
        for options in [options.clone().max_moves(picks.max_moves), options] {
            if let Ok(plan) = mapping.rebalance(topology, &options) {
                plan.verify(mapping, topology).unwrap();
            }
        }
    });
    figures::coverage("compared", compared);
}

/// The site `s1` has room for 24 replicas, so `s0` needs 24 although its even cap is 1. It gets no more.
#[test]
fn an_even_cap_gives_way_only_as_far_as_the_bare_caps_demand() {
    let topology = topology("a=s0.r1.h1.v b=s0.r1.h2.v c=s1.r2.h3.v<5 d=s1.r2.h4.v e=s1.r3.h5.v");
    let instance =
        Instance::new(topology, mapping(1, "0: e | 5: e | E: e"), Rules::new(3).unwrap());
    let restrictions = Restrictions { held: &["e"], ..Restrictions::default() };
    assert!(compare_with_oracle(&instance, restrictions));
}

#[test]
fn a_held_base_keeps_its_replicas_and_its_breaches() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = mapping(1, "0: a a2 | 1: a b c d | 2: | 3: a b c");
    let options = rebalancing(notation::rules(3, 1));

    let three_held = options.clone().hold_bases(mapping.digits().bases().take(3));
    let plan = mapping.rebalance(&topology, &three_held).unwrap();
    assert!(plan.changed_bases().all(|base| base.index() > 2));
    let report = &plan.shortfall().unwrap().report;
    for kind in [BreachKind::Missing, BreachKind::Short, BreachKind::Excess, BreachKind::Unknown] {
        assert_eq!(report.count(kind), 1, "{kind:?}");
    }

    let all_held = options.hold_bases(mapping.digits().bases());
    assert!(mapping.rebalance(&topology, &all_held).unwrap().is_empty());
}

/// `a` and `b` are too close, and only the held `c` could replace one of them.
#[test]
fn a_hold_deletes_no_live_copy() {
    let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1");
    let mapping = filled(1, &["a", "b"], "");
    let options = rebalancing(rules(2, 2)).hold(["c"]);
    for options in [options.clone(), options.max_moves(0)] {
        let plan = mapping.rebalance(&topology, &options).unwrap();
        assert!(plan.is_empty(), "{plan}");
        let report = &plan.shortfall().unwrap().report;
        assert_eq!(report.count(BreachKind::TooClose), 16);
        assert_eq!(report.count(BreachKind::Short), 0);
    }
}

/// The rules want one replica. But `a` stays and is down, so a quorum needs two other replicas.
#[test]
fn a_rebalance_keeps_excess_replicas_that_the_quorum_needs() {
    let topology = topology("a=h1!down b=h2 c=h3");
    let mapping = filled(1, &["a", "b", "c"], "");
    let options = rebalancing(rules(1, 1)).hold(["a"]);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.is_empty(), "{plan}");
    plan.verify(&mapping, &topology).unwrap();
}

#[test]
fn a_decommission_replaces_an_excess_replica_that_the_quorum_needs() {
    let topology = topology("a=h1!down b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "c"], "");
    let options = decommissioning(rules(1, 1));
    let plan = mapping.decommission(&topology, ["c"], &options).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), show(&filled(1, &["a", "b", "d"], "")));
    plan.verify(&mapping, &topology).unwrap();
}

/// While `s1` is held, no change can remove a breach. So the empty plan is minimal.
#[test]
fn a_base_that_needs_all_its_replicas_stays_and_verifies() {
    let topology = topology("s0=a.d0 s1=a.d1!down s2=b.d2");
    let mapping = filled(1, &["s0", "s1", "s2"], "");
    let options = rebalancing(rules(1, 2)).hold(["s1"]);
    let plan = mapping.rebalance(&topology, &options).unwrap();
    assert!(plan.is_empty(), "{plan}");
    plan.verify(&mapping, &topology).unwrap();
}

#[test]
fn of_two_unavailable_replicas_the_one_that_breaks_no_further_rule_stays() {
    for (near, far) in [("b", "c"), ("c", "b")] {
        let topology = topology(&format!("a=h1.v1 {near}=h1.v2!0 {far}=h2.v1!0 d=h3 e=h4"));
        let mapping = filled(1, &["a", "b", "c"], "");
        let options = rebalancing(rules(2, 2)).hold(["d", "e"]);
        let after = rebalanced(&mapping, &topology, &options);
        assert_eq!(show(&after), show(&filled(1, &["a", far], "")));
    }
}

#[test]
fn a_host_is_repaired_while_another_site_is_down_or_unlisted() {
    assert_site_a_is_repaired_without_site_c(&["a1", "b1", "c"], 1);
    assert_site_a_is_repaired_without_site_c(&["a1", "a2", "b1", "b2", "c"], 2);
}

/// Every base has this row. The host `a1` is down, and the rules can't be satisfied without `c`.
#[track_caller]
fn assert_site_a_is_repaired_without_site_c(row: &[&str], site_cap: u16) {
    let sites_a_and_b = "a1=a.r.h1.v!down a2=a.r.h2.v a3=a.r.h3.v b1=b.r.h1.v b2=b.r.h2.v";
    let rules = notation::rules(2 * site_cap + 1, 1).at_most(Level::Site, site_cap).unwrap();
    for site_c in ["c=c.r.h.v!down", ""] {
        let cluster = topology(&format!("{sites_a_and_b} {site_c}"));
        let mapping = filled(1, row, "");
        let options = rebalancing(rules).tolerance("100%".parse().unwrap());
        assert!(mapping.rebalance(&cluster, &options).is_err());

        let replace_only = ReplaceOptions::new(options.clone()).only(true);
        for plan in [
            mapping.decommission(&cluster, ["a1"], &decommissioning(rules)).unwrap(),
            mapping.replace(&cluster, [("a1", "a3")], &replace_only).unwrap(),
            mapping.rebalance(&cluster, &options.hold(["c"])).unwrap(),
        ] {
            // The first letter of a name is its site.
            let between_sites = plan.count_changes_between(|name| &name[..1]);
            assert_eq!(between_sites, [(Some("a"), Some("a"), 16)]);
            assert!(plan.verify(&mapping, &cluster).unwrap().is_minimal());
        }
    }
}

#[test]
fn a_surplus_replica_stays_if_the_held_ones_have_no_quorum() {
    let topology = topology("a=h.v b=h.v!down c=h.v");
    let options = rebalancing(notation::rules(1, 1)).hold(["b", "c"]);
    assert!(mapping(0, ": a b c").rebalance(&topology, &options).unwrap().is_empty());
}

/// The loads begin in the bands that they have without a hold, but the repairs leave these bands.
#[test]
fn a_second_plan_is_empty_if_a_repair_with_a_hold_has_changed_balanced_loads() {
    let topology = topology("a=s1.r0.h0.v0 b=h0.v0 c=r0.h0.v0 d=v0!down");
    let short = "0: c d | 1: b c | 2: a b d | 4: a c d | 7: a b d | 9: a c d | D: a c d";
    let before = filled(1, &["a", "b", "c", "d"], short);
    let rules = rules(4, 2).level(Level::Volume).degradation(1).unwrap().spread(true);
    let options = rebalancing(rules).tolerance("20%".parse().unwrap()).hold(["d"]);
    let after = rebalanced(&before, &topology, &options);
    assert_ne!(after, before);
    assert!(after.rebalance(&topology, &options).unwrap().is_empty());
}

/// The holds loosen the bare caps, and the even caps without the holds don't fit at every level.
#[test]
fn six_replicas_reach_their_bands_if_held_services_loosen_the_caps() {
    let common =
        "a=r0.h0.v0 b=r0.h2.v0 c=r2.h0.v0 d=r0.h0.v1 e=r0.h0.v0 f=r1.h1.v0 g=r2.h0.v2 i=r0.h2.v1";
    let judge = |services: &str, rows: &str, held: &[&str]| {
        let instance = Instance::new(topology(services), lettered(rows), Rules::new(6).unwrap());
        assert!(compare_with_oracle(&instance, Restrictions { held, ..Restrictions::default() }));
    };
    judge(&format!("{common} h=r0.h0.v1"), "c - - c c - c c c c c - c c c c", &["c", "h"]);

    let down =
        common.replace(" d=", "!down d=").replace(" g=", "!down g=").replace(" i=", "!down i=");
    judge(&format!("{down} h=r0.h1.v1"), "cf f f c c f c c cf c c f c c cg c", &["c", "f", "g"]);
}
