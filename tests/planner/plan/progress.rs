//! A plan half done: how far it is, its rest, and the way back.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::plans::{RestError, VerifyError};
use meta0::proof::Goal;
use meta0::{
    Base, BootstrapOptions, Level, Plan, PrefixMapping, RebalanceOptions, Rules, Topology,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{digits, filled, mapping, show, topology};
use crate::plan::plans;

/// How many changes of each base are done, of those that it has.
type Done = BTreeMap<Base, usize>;

/// Some waves, and some changes of the next; or some of the changes of each base.
fn some_done(plan: &Plan, seed: u64) -> Done {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut done = Done::new();
    if seed.is_multiple_of(3) {
        let counts = plan.changes().map(|change| change.base).counts();
        for (base, count) in counts.into_iter().sorted_unstable() {
            done.insert(base, rng.random_range(0..=count));
        }
        return done;
    }
    let waves = rng.random_range(0..=plan.waves().len());
    let mut make = |base| *done.entry(base).or_default() += 1;
    plan.waves().take(waves).flat_map(|wave| wave.changes()).for_each(|it| make(it.base));
    let next = plan.wave(waves).into_iter().flat_map(|wave| wave.changes());
    next.filter(|_| rng.random_bool(0.5)).for_each(|it| make(it.base));
    done
}

/// Whether each change of a plan is done.
fn flags(plan: &Plan, mut done: Done) -> Vec<bool> {
    let take = |left: &mut usize| left.checked_sub(1).map(|less| *left = less).is_some();
    plan.changes().map(|change| done.get_mut(&change.base).is_some_and(take)).collect()
}

/// The mapping after some changes of a plan, made by hand: rows that change are named by
/// address, the others as they were.
fn made(before: &PrefixMapping, topology: &Topology, plan: &Plan, done: &[bool]) -> PrefixMapping {
    let resolved = before.resolve(topology);
    let mut rows = BTreeMap::new();
    for (change, _) in plan.changes().zip(done).filter(|(_, done)| **done) {
        let row = || resolved.services_of(change.base).collect::<Vec<_>>();
        let row: &mut Vec<_> = rows.entry(change.base).or_insert_with(row);
        if let Some(from) = change.from {
            row.swap_remove(row.iter().position(|name| *name == from).unwrap());
        }
        row.extend(change.to);
    }
    // Names that no base has any more are not there, as in what meta0 lists.
    let mut now = PrefixMapping::new(before.digits());
    for base in before.digits().bases() {
        let row = rows.remove(&base).unwrap_or_else(|| before.services_of(base).collect());
        now.assign_services(base, row).unwrap();
    }
    now
}

/// Whether some base names a service twice.
fn has_twins(mapping: &PrefixMapping) -> bool {
    mapping.digits().bases().any(|base| !mapping.services_of(base).all_unique())
}

/// Plans half done: by what changes, and what the mapping is then.
fn halves(
    cases: u32,
    mut show: impl FnMut(&str, &Topology, &PrefixMapping, &Plan, &[bool], &PrefixMapping),
) {
    let mut seen = 0;
    for_all(cases, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let (topology, before) = (&instance.topology, &instance.mapping);
        if has_twins(&before.resolve(topology)) {
            return;
        }
        for (number, plan) in plans.into_iter().enumerate() {
            let plan = if seed % 2 == 0 { plan } else { plan.max_per_service(1 + number % 2) };
            for plan in [plan.clone(), plan] {
                seen += 1;
                let done = flags(&plan, some_done(&plan, seen));
                let now = made(before, topology, &plan, &done);
                show(&format!("plan {number}"), topology, before, &plan, &done, &now);
            }
        }
    });
    assert_if_deep!(seen > cases.into(), "{seen}");
}

#[test]
fn it_is_told_how_far_a_plan_is() {
    halves(1_000, |context, _, _, plan, done, now| {
        let progress = plan.progress(now);
        let count = |flags: &[bool], what| flags.iter().filter(|flag| **flag == what).count();
        assert_eq!(progress.done(), count(done, true), "{context}");
        assert_eq!(progress.open(), count(done, false), "{context}");
        assert_eq!((progress.changes(), progress.waves()), (done.len(), plan.waves().len()));
        assert!(progress.foreign().is_empty() && progress.is_on_the_way(), "{context}");
        assert_eq!(progress.is_elsewhere_changed(), Some(false), "{context}");
        assert_eq!(progress.is_started(), done.contains(&true));
        assert_eq!(progress.is_done(), !done.contains(&false));
        let mut left = done;
        let waves = plan.waves().map(|wave| left.split_off(..wave.len()).unwrap()).collect_vec();
        let whole = waves.iter().take_while(|wave| !wave.contains(&false)).count();
        assert_eq!(progress.waves_done(), whole, "{context}");
        let next = waves.get(whole).copied().unwrap_or_default();
        let found = (progress.next_done(), progress.next_open());
        assert_eq!(found, (count(next, true), count(next, false)), "{context}");
    });
}

#[test]
fn the_rest_leads_to_the_end_and_the_way_back_to_the_start() {
    halves(1_000, |context, topology, before, plan, done, now| {
        let rest = plan.rest_from(now).unwrap();
        let end = before.apply(plan).unwrap().resolve(topology);
        assert_eq!(now.apply(&rest).unwrap().resolve(topology), end, "{context}");
        assert_eq!(rest.digest_afterwards(), plan.digest_afterwards(), "{context}");
        let open = plan.changes().zip(done).filter(|(_, done)| !**done).map(|(change, _)| change);
        assert!(rest.changes().eq(open), "{context}");
        assert_eq!(rest.progress(now).done(), 0, "{context}");

        let undo = plan.undo_from(now).unwrap();
        let back = now.apply(&undo).unwrap().resolve(topology);
        let (start, stays) = (before.resolve(topology), now.resolve(topology));
        let is_fresh = |base: &Base| plan.starting_empty().any(|other| other == *base);
        for base in now.digits().bases() {
            let wanted = if is_fresh(&base) { &stays } else { &start };
            assert!(back.services_of(base).eq(wanted.services_of(base)), "{context}");
        }
        assert_eq!(undo.digest_afterwards(), back.digest(), "{context}");
        assert_eq!(undo.goal(), None);
        let undone =
            plan.changes().zip(done).filter(|(change, done)| **done && !is_fresh(&change.base));
        assert_eq!(undo.changes().len(), undone.count(), "{context}");

        // The way back can be left half done as well.
        let back = undo.rest_from(now).unwrap();
        assert_eq!(back, undo, "{context}");
        assert_eq!(plan.inverse().undo_from(now).unwrap().changes().len(), rest.changes().len());
    });
}

#[test]
fn the_rest_is_what_it_says() {
    let (mut minimal, mut bounded, mut refills) = (0, 0, 0);
    halves(1_500, |context, topology, before, plan, _, now| {
        let rest = plan.rest_from(now).unwrap();
        let whole = plan.verify(before, topology).unwrap();
        let found = match rest.verify(now, topology) {
            // The known gap below: the load falls, and then rises again.
            Err(VerifyError::Overloaded { service }) if !whole.is_minimal() => {
                let load =
                    |it: &PrefixMapping| it.resolve(topology).managed_bases(&service).count();
                let end = load(&before.apply(plan).unwrap());
                assert!(load(now) < end && end <= load(before), "{context}");
                refills += 1;
                return;
            }
            result => result.unwrap_or_else(|error| panic!("{context}: {error}")),
        };
        assert_eq!(found.is_minimal(), whole.is_minimal(), "{context}");
        assert_eq!(found.lower_bound(), rest.lower_bound(), "{context}");
        let done = plan.moves() - rest.moves();
        let bound = plan.lower_bound().map(|bound| bound - done);
        assert_eq!(rest.lower_bound(), bound, "{context}");
        assert_eq!(rest.certificate(), plan.certificate());
        minimal += u32::from(whole.is_minimal());
        bounded += u32::from(whole.lower_bound().is_some());
    });
    assert_if_deep!(minimal > 5_000 && bounded > minimal, "{minimal}, {bounded}");
    assert!(refills <= 1, "{refills}");
}

/// A rest doesn't know that the service had an even higher load before the whole plan.
#[test]
fn known_gap_a_rest_that_refills_an_overloaded_service_does_not_verify() {
    let cluster = topology("a=s0.r0.h0.v0<5 c=s0.r0.h2.v0 d=r0.h1.v0 e=h0.v0");
    let rows = "0: d | 1: a | 3: d | 4: a d | 5: c | 7: a | 8: a | 9: a b | A: a c | B: c | C: c | \
                D: c | F: a c";
    let before = mapping(1, rows);
    let rules = Rules::new(2).unwrap().spread(true).at_most(Level::Host, 1).unwrap();
    let held = digits(1).bases().filter(|base| [1, 3, 6, 8, 14].contains(&base.index()));
    let options = RebalanceOptions::new(rules).hold_bases(held).max_moves_per_base(1);
    let plan = before.rebalance(&cluster, &options).unwrap();
    let done = plan.changes().map(|it| it.from == Some("a")).collect_vec();
    let now = made(&before, &cluster, &plan, &done);
    plan.verify(&before, &cluster).unwrap();
    let of_rest = plan.rest_from(&now).unwrap().verify(&now, &cluster);
    assert!(matches!(of_rest, Err(VerifyError::Overloaded { service }) if service == "a"));
}

#[test]
fn a_plan_splits_at_each_wave() {
    for_all(500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let before = instance.mapping.resolve(&instance.topology);
        for plan in plans.into_iter().map(|plan| plan.max_per_service(1)) {
            let waves = plan.waves().len();
            for wave in [0, 1, waves / 2, waves, usize::MAX] {
                let (first, rest) = plan.split_at(&before, wave).unwrap();
                let middle = before.apply(&first).unwrap();
                assert_eq!(middle, before.apply_waves(&plan, wave).unwrap());
                assert_eq!(rest.digest(), first.digest_afterwards());
                assert_eq!(middle.apply(&rest).unwrap(), before.apply(&plan).unwrap());
                assert!(first.changes().chain(rest.changes()).eq(plan.changes()));
                assert_eq!(first.waves().len(), wave.min(waves));
                assert_eq!((first.goal(), first.lower_bound()), (None, None));
                assert_eq!(middle.apply(&first.inverse()).unwrap(), before);
                plan.verify(&before, &instance.topology).unwrap();
                rest.verify(&middle, &instance.topology).unwrap();
            }
        }
    });
}

#[test]
fn the_goal_of_a_rest_is_what_is_left_of_it() {
    halves(1_000, |context, _, _, plan, _, now| {
        let rest = plan.rest_from(now).unwrap();
        match (plan.goal().unwrap(), rest.goal().unwrap()) {
            (Goal::Rebalance(whole), Goal::Rebalance(left)) => {
                let done = plan.moves() - rest.moves();
                let most = whole.get_max_moves().map(|most| most - done);
                assert_eq!(left.get_max_moves(), most, "{context}");
            }
            (Goal::Decommission { options, .. }, Goal::Decommission { options: left, .. }) => {
                assert_eq!(left.get_bases().is_some(), options.get_bases().is_some());
                let named = left.get_bases().unwrap_or_default().iter().copied();
                assert!(left.get_bases().is_none() || named.eq(rest.changed_bases()), "{context}");
            }
            _ => panic!("{context}: another goal"),
        }
    });
}

#[test]
fn what_somebody_else_changed_is_told() {
    let mut foreign = 0;
    halves(1_000, |context, _, _, plan, done, now| {
        for base in now.digits().bases().step_by(3) {
            let mut other = now.clone();
            other.assign_services(base, ["stranger"]).unwrap();
            let progress = plan.progress(&other);
            assert!(!progress.is_on_the_way(), "{context}");
            let (rest, undo) = (plan.rest_from(&other), plan.undo_from(&other));
            assert_eq!(rest.clone().unwrap_err(), undo.unwrap_err());
            if progress.foreign().is_empty() {
                assert_eq!(progress.is_elsewhere_changed(), Some(true), "{context}");
                assert_eq!(rest, Err(RestError::ChangedElsewhere));
                continue;
            }
            foreign += 1;
            assert_eq!((progress.foreign(), progress.is_elsewhere_changed()), (&[base][..], None));
            assert_eq!(rest, Err(RestError::Foreign { bases: vec![base] }));
            let flags = plan.changes().zip(done).filter(|(change, _)| change.base != base);
            let counts = flags.map(|(_, done)| *done).counts();
            let count = |what| counts.get(&what).copied().unwrap_or_default();
            assert_eq!((progress.done(), progress.open()), (count(true), count(false)));
        }
    });
    assert_if_deep!(foreign > 500, "{foreign}");
}

#[test]
fn a_base_that_named_a_service_twice_is_told_after_each_wave() {
    let mut seen = 0;
    for_all(1_500, satisfiable(Size::SMALL), |instance, seed| {
        let plans = plans(&instance, seed);
        let before = instance.mapping.resolve(&instance.topology);
        if !has_twins(&before) {
            return;
        }
        for plan in plans.into_iter().flat_map(|plan| [plan.inverse(), plan.max_per_service(1)]) {
            let start = if plan.goal().is_some() {
                before.clone()
            } else {
                before.apply(&plan.inverse()).unwrap()
            };
            for wave in 0..=plan.waves().len() {
                let now = start.apply_waves(&plan, wave).unwrap();
                let progress = plan.progress(&now);
                assert_eq!(progress.waves_done(), wave);
                assert!(progress.is_on_the_way());
                let rest = plan.rest_from(&now).unwrap();
                assert_eq!(now.apply(&rest).unwrap(), start.apply(&plan).unwrap());
                seen += 1;
            }
        }
    });
    assert_if_deep!(seen > 1_000, "{seen}");
}

#[test]
fn a_row_has_just_the_names_of_its_state() {
    let before = mapping(1, "0: a b c | 1: a b c | 2: a b c");
    let after = mapping(1, "0: d e c | 1: a b c | 2: a b d");
    let plan = before.diff(&after).unwrap();
    let found = |rows: &str| {
        let progress = plan.progress(&mapping(1, rows));
        (progress.done(), progress.foreign().len(), progress.is_elsewhere_changed())
    };
    assert_eq!(found("0: a b c | 1: a b c | 2: a b c"), (0, 0, Some(false)));
    assert_eq!(found("0: d b c | 1: a b c | 2: a b c"), (1, 0, Some(false)));
    assert_eq!(found("0: d e c | 1: a b c | 2: a b d"), (3, 0, Some(false)));
    // The second change before the first; a service lost and none gained; neither name.
    for row in ["a e c", "b c", "a c"] {
        assert_eq!(found(&format!("0: {row} | 1: a b c | 2: a b d")), (1, 1, None), "{row}");
    }
    // With both names, a change is half done.
    assert_eq!(found("0: a b d c | 1: a b c | 2: a b d"), (1, 0, Some(false)));
    // Another replica of a base that changes, and a base that does not.
    assert_eq!(found("0: d b x | 1: a b c | 2: a b c"), (1, 0, Some(true)));
    assert_eq!(found("0: d b c | 1: a b x | 2: a b c"), (1, 0, Some(true)));
    assert_eq!(found("0: d b c | 1: a b c | 2: a b c | 3: a"), (1, 0, Some(true)));
}

#[test]
fn progress_prints_and_serializes() {
    let before = mapping(1, "0: a b | 1: a b | 2: a b");
    let after = mapping(1, "0: c d | 1: a c | 2: a c");
    let plan = before.diff(&after).unwrap();
    let line = |rows: &str| plan.progress(&mapping(1, rows)).to_string();
    assert_eq!(line(&show(&after)), "4 of 4 changes done");
    assert_eq!(
        line("0: b c | 1: a c | 2: a b"),
        "2 of 4 changes done: wave 1 of 2 has made 2 of 3 changes"
    );
    assert_eq!(
        line("0: x y | 1: z b | 2: a c"),
        "1 of 4 changes done; at least 1 base was changed by somebody else: 0000"
    );
    assert_eq!(
        line("0: c d | 1: a c | 2: a c | 3: a"),
        "4 of 4 changes done; replicas outside the plan have changed, and the plan can't tell which"
    );
    let progress = plan.progress(&mapping(1, "0: x | 1: a c | 2: a b"));
    assert_eq!(
        serde_json::to_string(&progress).unwrap(),
        r#"{"waves":2,"waves_done":0,"next_done":1,"next_open":1,"changes":4,"done":1,"open":1,"foreign":["0000"],"elsewhere_changed":null}"#
    );
    let nothing = before.diff(&before).unwrap().progress(&before);
    assert!(nothing.is_done() && !nothing.is_started());
    assert_eq!(nothing.to_string(), "0 of 0 changes done");
}

#[test]
fn refusals_say_what_is_foreign() {
    let plan = mapping(1, "0: a b").diff(&mapping(1, "0: b c")).unwrap();
    let refusal = |now: PrefixMapping| plan.rest_from(&now).unwrap_err().to_string();
    let advice = ": make a new plan from the current mapping";
    assert_eq!(
        refusal(mapping(1, "0: b")),
        format!("at least 1 base was changed by somebody else: 0000{advice}")
    );
    assert_eq!(
        refusal(mapping(1, "0: b c | A: x")),
        format!("replicas outside the plan have changed, and the plan can't tell which{advice}")
    );
    let other = mapping(2, "00: a b");
    assert_eq!(refusal(other.clone()), "the plan has 1 digit and the mapping 2");
    assert_eq!(plan.progress(&other).foreign().len(), 1);
    let empty = mapping(1, "").diff(&mapping(1, "")).unwrap();
    assert_eq!(empty.progress(&other).is_elsewhere_changed(), Some(true));
}

/// Services fail and return while a plan is carried out. Its rest still claims only what is true.
#[test]
fn a_rest_is_true_on_the_services_of_today() {
    let (mut kept, mut dropped) = (0, 0);
    halves(300, |context, topology, _, plan, done, now| {
        let services = topology.services().iter().zip(done.iter().cycle());
        let today = services.enumerate().fold(topology.clone(), |today, (at, (service, done))| {
            let is_up = if at % 5 == 1 { *done } else { service.is_up() };
            today.with_up(service.address(), is_up).unwrap()
        });
        let (rest, _) = plan.rest_on(now, &today).unwrap();
        let found = rest.verify(now, &today);
        assert!(found.is_ok(), "{context}: {found:?}");
        if plan.goal().is_some() {
            *if rest.goal().is_some() { &mut kept } else { &mut dropped } += 1;
        }
    });
    assert_if_deep!(kept > 20 && dropped > 20, "{kept} {dropped}");
}

/// Only the services that went down have the data, so no other one may start empty.
#[test]
fn no_base_starts_empty_unless_it_was_planned() {
    let cluster = topology("a=h1 b=h2 c=h3 d=h4");
    let (old, new) = (filled(1, &["a", "b"], ""), filled(1, &["c", "d"], ""));
    let plan = old.diff(&new).unwrap();
    let down = |names: [&str; 2]| {
        names.iter().fold(cluster.clone(), |all, name| all.with_up(name, false).unwrap())
    };
    let all: Vec<_> = old.digits().bases().collect();
    let nothing = |(part, left_out): (Plan, Vec<Base>)| part.is_empty() && left_out == all;
    assert!(nothing(plan.rest_on(&old, &down(["a", "b"])).unwrap()));
    assert!(nothing(plan.undo_on(&new, &down(["c", "d"])).unwrap()));

    // If the plan is for dead bases, it goes on. If their services are back, they are copied.
    let planned = plan.starting_on(&old, &down(["a", "b"]));
    let (rest, left_out) = planned.rest_on(&old, &down(["a", "b"])).unwrap();
    assert!(rest == planned && left_out.is_empty());
    let (rest, _) = planned.rest_on(&old, &cluster).unwrap();
    assert_eq!((rest.moves(), rest.starting_empty().len()), (planned.moves(), 0));
    assert_eq!(new.apply(&rest.undo_on(&new, &cluster).unwrap().0).unwrap(), old);
}

#[test]
fn a_rest_copies_nothing_to_services_that_are_down() {
    let rules = Rules::new(3).unwrap();
    let hosts =
        ["a=h1 b=h2 c=h3 d=h4", "a=h1 b=h2 c=h3 d=h4 e=h5", "a=h1 b=h2 c=h3 d=h4 e=h5 f=h6"];
    let [four, five, six] = hosts.map(topology);
    let options = BootstrapOptions::new(rules);
    let before = PrefixMapping::bootstrap(&four, digits(2), &options).unwrap();
    let plan = before.rebalance(&six, &RebalanceOptions::new(rules)).unwrap().max_per_service(20);
    let now = before.apply_waves(&plan, 2).unwrap();
    assert_eq!(plan.rest_on(&now, &six), Ok((plan.rest_from(&now).unwrap(), vec![])));
    assert_eq!(plan.undo_on(&now, &six), Ok((plan.undo_from(&now).unwrap(), vec![])));

    for today in [six.with_up("f", false).unwrap(), five] {
        let (rest, left_out) = plan.rest_on(&now, &today).unwrap();
        assert!(rest.moves() > 0 && rest.changes().all(|change| change.to != Some("f")));
        assert_eq!(rest.bases_without_steps(&now, &today), Ok(vec![]));
        let after = now.apply(&rest).unwrap();
        assert_eq!(after.digest(), rest.digest_afterwards());
        let end = before.apply(&plan).unwrap();
        for base in now.digits().bases() {
            let wanted = if left_out.contains(&base) { &now } else { &end };
            assert!(after.services_of(base).eq(wanted.services_of(base)));
        }
        assert_eq!(Plan::from_json(rest.to_json()).unwrap(), rest);
    }
    // To undo moves to a new service, replicas return to the old ones, and one of these is down.
    let today = six.with_up("a", false).unwrap();
    let (undo, left_out) = plan.undo_on(&now, &today).unwrap();
    assert!(!left_out.is_empty() && undo.changes().all(|change| change.to != Some("a")));
    assert!(now.apply(&undo).is_ok());
    assert_eq!(Plan::from_json(undo.to_json()).unwrap(), undo);
}
