//! Tests the rest and the undo of a plan that is half done: where they lead, what they prove, and
//! how they adapt to services that have gone down.

use itertools::Itertools;
use meta0::plans::Omission;
use meta0::proof::Goal;
use meta0::{Base, BootstrapOptions, Plan, PrefixMapping, Topology};

use super::half_done::{HalfDone, apply_changes, for_all_half_done};
use super::plans;
use crate::figures;
use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{self, digits, filled, rebalancing, rules, topology};

#[test]
fn the_rest_leads_to_the_end_and_the_undo_to_the_start() {
    for_all_half_done(1_000, |case| {
        let HalfDone { name, plan, now, .. } = *case;
        let rest = plan.rest_on(now, None).unwrap().0;
        assert_leads_to_the_end(&rest, case);

        let undo = plan.undo_on(now, None).unwrap().0;
        assert_leads_to_the_start(&undo, case);

        // An undo has a rest too, and an inverse has an undo.
        assert_eq!(undo.rest_on(now, None).unwrap().0, undo, "{name}");
        let undo_of_inverse = plan.inverse().undo_on(now, None).unwrap().0;
        assert_eq!(undo_of_inverse.changes().len(), rest.changes().len());
    });
}

fn assert_leads_to_the_end(rest: &Plan, case: &HalfDone<'_>) {
    let HalfDone { name, topology, before, plan, now, .. } = *case;
    let end = before.apply(plan).unwrap().resolve(topology);
    assert_eq!(now.apply(rest).unwrap().resolve(topology), end, "{name}");
    assert_eq!(rest.digest_afterwards(), plan.digest_afterwards(), "{name}");
    assert!(rest.changes().eq(case.open_changes()), "{name}");
    assert_eq!(rest.progress(now).done(), 0, "{name}");
}

/// An undo leaves out the bases that started empty: it would copy them over their old copies.
fn assert_leads_to_the_start(undo: &Plan, case: &HalfDone<'_>) {
    let HalfDone { name, topology, before, plan, now, .. } = *case;
    let started_empty = |base: Base| plan.starting_empty().contains(&base);
    let undone = now.apply(undo).unwrap().resolve(topology);
    let start = before.resolve(topology);
    let current = now.resolve(topology);
    for base in now.digits().bases() {
        let expected = if started_empty(base) { &current } else { &start };
        assert!(undone.services_of(base).eq(expected.services_of(base)), "{name}");
    }
    assert_eq!(undo.digest_afterwards(), undone.digest(), "{name}");
    assert_eq!(undo.goal(), None);

    let changes_to_undo = case.done_changes().filter(|change| !started_empty(change.base));
    assert_eq!(undo.changes().len(), changes_to_undo.count(), "{name}");
}

#[test]
fn a_rest_verifies_with_the_certificate_of_the_whole_plan() {
    let mut minimal = 0;
    let mut with_bound = 0;
    let mut without_goal = 0;
    for_all_half_done(1_500, |case| {
        let HalfDone { name, topology, before, plan, now, .. } = *case;
        let rest = plan.rest_on(now, None).unwrap().0;
        let verified_plan = plan.verify(before, topology).unwrap();
        let verified_rest = rest.verify(now, topology).unwrap();
        if rest.goal().is_none() {
            assert!(may_have_passed_a_better_state(plan, &rest, now), "{name}");
            without_goal += 1;
            return;
        }
        assert_eq!(verified_rest.is_minimal(), verified_plan.is_minimal(), "{name}");
        assert_eq!(verified_rest.lower_bound(), rest.lower_bound(), "{name}");

        let moves_done = plan.moves() - rest.moves();
        let remaining_bound = plan.lower_bound().map(|bound| bound - moves_done);
        assert_eq!(rest.lower_bound(), remaining_bound, "{name}");
        assert_eq!(rest.certificate(), plan.certificate());

        minimal += u32::from(verified_plan.is_minimal());
        with_bound += u32::from(verified_plan.lower_bound().is_some());
    });
    figures::coverage("minimal", minimal);
    figures::coverage("not minimal, with a bound", with_bound - minimal);
    figures::quality("without a goal", without_goal);
}

/// Whether the rest of a plan with limits or holds fills a service beyond its maximum load, or takes a
/// replica from a base that has got one.
fn may_have_passed_a_better_state(plan: &Plan, rest: &Plan, now: &PrefixMapping) -> bool {
    let Some(Goal::Rebalance(options)) = plan.goal() else { return false };
    let is_limited = options.get_max_moves().or(options.get_max_moves_per_base()).is_some();

    let end = now.apply(rest).unwrap();
    let refills = plan.max_loads().any(|(service, max_load)| {
        rest.changes().any(|change| change.to == Some(service))
            && end.managed_bases(service).count() > max_load.get() as usize
    });
    let moves = |plan: &Plan, base| {
        plan.changes().filter(|change| change.base == base && change.is_move()).count()
    };
    let mut removals = rest.changes().filter(|change| !change.is_move());
    let takes_a_replica =
        removals.any(|change| moves(rest, change.base) < moves(plan, change.base));
    (is_limited || !options.get_hold().is_empty()) && (refills || takes_a_replica)
}

/// A rest doesn't know that the service had an even higher load before the whole plan.
#[test]
fn a_rest_that_refills_an_overloaded_service_has_no_goal() {
    // Only `a` can replace `x`, since `b` is held. It has 13 bases, and should have 4.
    let cluster = topology("a=h1.v<4 b=h2.v c=h3.v");
    let before = filled(1, &["a", "b"], "0: c x | 1: b c | 2: b c");
    let options = rebalancing(notation::rules(2, 2)).hold(["b"]);
    let plan = before.rebalance(&cluster, &options.max_moves(2)).unwrap();
    plan.verify(&before, &cluster).unwrap();

    let is_done = plan.changes().map(|change| change.from == Some("a")).collect_vec();
    let now = apply_changes(&before, &cluster, &plan, &is_done);
    let verified = plan.rest_on(&now, None).unwrap().0.verify(&now, &cluster).unwrap();
    assert_eq!(verified.lower_bound(), None);
}

/// The base needs `e` for a quorum before it can drop `c` or `d`, which share a site. The held `a`
/// leaves it no third site. A rest doesn't know that only two replicas were up before the plan.
#[test]
fn a_rest_that_gives_up_a_gained_replica_has_no_goal() {
    let cluster = topology("a=s0.r.h.v c=s1.r.h1.v d=s1.r.h2.v e=s2.r.h.v");
    let before = filled(0, &["c", "d", "x", "y"], "");
    let options = rebalancing(rules(3, 4)).hold(["a"]);
    let plan = before.rebalance(&cluster, &options).unwrap();
    plan.verify(&before, &cluster).unwrap();

    let now = before.apply_waves(&plan, 1).unwrap();
    for rest in [plan.rest_on(&now, None).unwrap().0, plan.split_at(&before, 1).unwrap().1] {
        assert_eq!(rest.verify(&now, &cluster).unwrap().lower_bound(), None);
    }
}

#[test]
fn the_goal_of_a_rest_has_only_the_remaining_moves_and_bases() {
    let mut judged = 0;
    for_all_half_done(1_000, |case| {
        let HalfDone { name, plan, now, .. } = *case;
        let rest = plan.rest_on(now, None).unwrap().0;
        let Some(goal_of_rest) = rest.goal() else { return };
        judged += 1;
        match (plan.goal().unwrap(), goal_of_rest) {
            (Goal::Rebalance(of_plan), Goal::Rebalance(of_rest)) => {
                let moves_done = plan.moves() - rest.moves();
                let remaining_moves = of_plan.get_max_moves().map(|limit| limit - moves_done);
                assert_eq!(of_rest.get_max_moves(), remaining_moves, "{name}");
            }
            (
                Goal::Decommission { options: of_plan, .. },
                Goal::Decommission { options: of_rest, .. },
            ) => {
                assert_eq!(of_rest.get_bases().is_some(), of_plan.get_bases().is_some());
                if let Some(bases) = of_rest.get_bases() {
                    assert!(bases.iter().copied().eq(rest.changed_bases()), "{name}");
                }
            }
            _ => panic!("{name}: the rest has another kind of goal"),
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn the_two_parts_of_a_split_plan_add_up_to_the_plan() {
    for_all(500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let plans = plans(&instance, seed);
        let before = instance.mapping.resolve(&instance.topology);
        for plan in plans {
            let plan = plan.max_per_live_service(1, &before, &instance.topology);
            let waves = plan.waves().len();
            for wave in [0, 1, waves / 2, waves, usize::MAX] {
                assert_parts_add_up(wave, &plan, &before, &instance.topology);
            }
        }
    });
}

fn assert_parts_add_up(wave: usize, plan: &Plan, before: &PrefixMapping, topology: &Topology) {
    let (first, rest) = plan.split_at(before, wave).unwrap();
    assert!(first.changes().chain(rest.changes()).eq(plan.changes()));
    assert_eq!(first.waves().len(), wave.min(plan.waves().len()));

    let middle = before.apply(&first).unwrap();
    assert_eq!(middle, before.apply_waves(plan, wave).unwrap());
    assert_eq!(rest.digest(), first.digest_afterwards());
    assert_eq!(middle.apply(&rest).unwrap(), before.apply(plan).unwrap());
    assert_eq!(middle.apply(&first.inverse()).unwrap(), *before);

    // Only the second part keeps the goal and the proof.
    assert_eq!(first.goal(), None);
    assert_eq!(first.lower_bound(), None);
    plan.verify(before, topology).unwrap();
    rest.verify(&middle, topology).unwrap();
    assert!(rest.goal().is_some() || may_have_passed_a_better_state(plan, &rest, &middle));
}

/// A rest that misses its goal with the current services has to drop this goal.
#[test]
fn a_rest_verifies_after_services_have_failed_or_returned() {
    let mut kept_goals = 0;
    let mut dropped_goals = 0;
    for_all_half_done(300, |case| {
        let HalfDone { name, topology, plan, is_done, now, .. } = *case;
        // Every fifth service gets a random state, which is taken from `is_done`.
        let mut today = topology.clone();
        let random_states = is_done.iter().cycle();
        for (index, (service, &state)) in topology.services().iter().zip(random_states).enumerate()
        {
            let is_up = if index % 5 == 1 { state } else { service.is_up() };
            today = today.with_up(service.address(), is_up).unwrap();
        }

        let (rest, _) = plan.rest_on(now, &today).unwrap();
        let result = rest.verify(now, &today);
        assert!(result.is_ok(), "{name}: {result:?}");

        match (plan.goal(), rest.goal()) {
            (Some(_), Some(_)) => kept_goals += 1,
            (Some(_), None) => dropped_goals += 1,
            (None, _) => {}
        }
    });
    figures::coverage("kept goals", kept_goals);
    figures::coverage("dropped goals", dropped_goals);
}

/// Only the services that went down have the data, so no other one may start empty.
#[test]
fn no_base_starts_empty_unless_it_was_planned() {
    let all_up = topology("a=h1 b=h2 c=h3 d=h4");
    let old_down = all_up.with_up("a", false).unwrap().with_up("b", false).unwrap();
    let new_down = all_up.with_up("c", false).unwrap().with_up("d", false).unwrap();
    let old = filled(1, &["a", "b"], "");
    let new = filled(1, &["c", "d"], "");
    let plan = old.diff(&new, None).unwrap();
    let all_bases = old.digits().bases().collect_vec();

    let (rest, left_out) = plan.rest_on(&old, &old_down).unwrap();
    assert!(rest.is_empty());
    assert_eq!(*left_out, all_bases);
    assert!(left_out.reasons().iter().all(|(_, reason)| *reason == Omission::Dead));
    let (undo, left_out) = plan.undo_on(&new, &new_down).unwrap();
    assert!(undo.is_empty());
    assert_eq!(*left_out, all_bases);
    assert!(left_out.reasons().iter().all(|(_, reason)| *reason == Omission::Dead));

    // A plan that was made for dead bases continues.
    let for_dead_bases = plan.starting_on(&old, &old_down);
    let (rest, left_out) = for_dead_bases.rest_on(&old, &old_down).unwrap();
    assert_eq!(rest, for_dead_bases);
    assert!(left_out.is_empty());

    // If their services have returned, the bases are copied, and the copies can be undone.
    let (rest, _) = for_dead_bases.rest_on(&old, &all_up).unwrap();
    assert_eq!(rest.moves(), for_dead_bases.moves());
    assert_eq!(rest.starting_empty().len(), 0);
    let (undo, _) = rest.undo_on(&new, &all_up).unwrap();
    assert_eq!(new.apply(&undo).unwrap(), old);
}

/// A cluster that grows from the services `a` to `d` by `e` and `f`, after two waves of its plan.
struct Growth {
    cluster: Topology,
    before: PrefixMapping,
    plan: Plan,
    now: PrefixMapping,
}

impl Growth {
    fn new() -> Self {
        let rules = notation::rules(3, 1);
        let old_cluster = topology("a=h1 b=h2 c=h3 d=h4");
        let options = BootstrapOptions::new(rules);
        let before = PrefixMapping::bootstrap(&old_cluster, digits(2), &options).unwrap();

        let cluster = topology("a=h1 b=h2 c=h3 d=h4 e=h5 f=h6");
        let plan = before.rebalance(&cluster, &rebalancing(rules)).unwrap();
        let plan = plan.max_per_live_service(20, &before, &cluster);
        let now = before.apply_waves(&plan, 2).unwrap();
        Self { cluster, before, plan, now }
    }
}

#[test]
fn no_base_is_left_out_while_all_services_are_up() {
    let Growth { cluster, plan, now, .. } = Growth::new();
    assert_eq!(plan.rest_on(&now, &cluster), plan.rest_on(&now, None));
    assert_eq!(plan.undo_on(&now, &cluster), plan.undo_on(&now, None));
    assert!(plan.rest_on(&now, &cluster).unwrap().1.is_empty());
    assert!(plan.undo_on(&now, &cluster).unwrap().1.is_empty());
}

#[test]
fn a_rest_copies_nothing_to_a_service_that_is_down_or_unknown() {
    let Growth { cluster, before, plan, now } = Growth::new();
    let f_is_down = cluster.with_up("f", false).unwrap();
    let f_is_unknown = topology("a=h1 b=h2 c=h3 d=h4 e=h5");
    for today in [f_is_down, f_is_unknown] {
        let (rest, left_out) = plan.rest_on(&now, &today).unwrap();
        assert!(rest.moves() > 0);
        assert!(rest.changes().all(|change| change.to != Some("f")));
        assert_eq!(rest.bases_without_steps(&now, &today), Ok(vec![]));
        assert_eq!(Plan::from_json(rest.to_json()).unwrap(), rest);

        let after = now.apply(&rest).unwrap();
        assert_eq!(after.digest(), rest.digest_afterwards());
        let planned_end = before.apply(&plan).unwrap();
        for base in now.digits().bases() {
            let expected = if left_out.contains(&base) { &now } else { &planned_end };
            assert!(after.services_of(base).eq(expected.services_of(base)));
        }
    }
}

#[test]
fn an_undo_copies_nothing_to_a_service_that_is_down() {
    let Growth { cluster, plan, now, .. } = Growth::new();
    let today = cluster.with_up("a", false).unwrap();
    let (undo, left_out) = plan.undo_on(&now, &today).unwrap();
    assert!(!left_out.is_empty());
    assert!(undo.changes().all(|change| change.to != Some("a")));
    assert!(now.apply(&undo).is_ok());
    assert_eq!(Plan::from_json(undo.to_json()).unwrap(), undo);
}
