//! Tests `Plan::progress`: it has to find the completed changes in a mapping, and to notice changes
//! that are not part of the plan. The tests make the changes themselves, so they know the answer.

use meta0::plans::{Omission, Progress};
use meta0::{Base, Plan, PrefixMapping};

use super::half_done::{HalfDone, for_all_half_done, names_a_service_twice};
use super::plans;
use crate::figures;
use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{mapping, show};

#[test]
fn progress_counts_the_completed_changes_and_waves() {
    for_all_half_done(1_000, |case| {
        let progress = case.plan.progress(case.now);
        assert_counts_changes(&progress, case);
        assert_counts_waves(&progress, case);

        assert!(progress.foreign().is_empty(), "{}", case.name);
        assert!(progress.is_on_the_way(), "{}", case.name);
        assert_eq!(progress.is_elsewhere_changed(), Some(false), "{}", case.name);
    });
}

fn assert_counts_changes(progress: &Progress, case: &HalfDone<'_>) {
    let name = case.name;
    let done = case.done_changes().count();
    let open = case.open_changes().count();
    assert_eq!(progress.done(), done, "{name}");
    assert_eq!(progress.open(), open, "{name}");
    assert_eq!(progress.changes(), done + open, "{name}");
    assert_eq!(progress.is_started(), done > 0, "{name}");
    assert_eq!(progress.is_done(), open == 0, "{name}");
}

fn assert_counts_waves(progress: &Progress, case: &HalfDone<'_>) {
    let HalfDone { name, plan, mut is_done, .. } = *case;
    let mut waves = Vec::new();
    for wave in plan.waves() {
        waves.push(is_done.split_off(..wave.len()).unwrap());
    }
    let complete_waves = waves.iter().take_while(|wave| !wave.contains(&false)).count();
    assert_eq!(progress.waves(), plan.waves().len(), "{name}");
    assert_eq!(progress.waves_done(), complete_waves, "{name}");

    let next_wave = waves.get(complete_waves).copied().unwrap_or_default();
    let next_done = next_wave.iter().filter(|&&is_done| is_done).count();
    assert_eq!(progress.next_done(), next_done, "{name}");
    assert_eq!(progress.next_open(), next_wave.len() - next_done, "{name}");
}

#[test]
fn a_change_outside_the_plan_is_reported_and_leaves_the_rest_without_a_goal() {
    let mut foreign_bases = 0;
    for_all_half_done(1_000, |case| {
        let HalfDone { name, plan, now, .. } = *case;
        for base in now.digits().bases().step_by(3) {
            let mut edited = now.clone();
            edited.assign_services(base, ["stranger"]).unwrap();
            let progress = plan.progress(&edited);
            assert!(!progress.is_on_the_way(), "{name}");

            let (rest, left_out) = plan.rest_on(&edited, None).unwrap();
            assert_eq!(rest.goal(), None, "{name}");
            if progress.foreign().is_empty() {
                assert_eq!(progress.is_elsewhere_changed(), Some(true), "{name}");
            } else {
                assert_only_foreign_base(base, &progress, case);
                assert!(left_out.reasons().contains(&(base, Omission::Foreign)), "{name}");
                foreign_bases += 1;
            }
        }
    });
    figures::coverage("foreign bases", foreign_bases);
}

fn assert_only_foreign_base(base: Base, progress: &Progress, case: &HalfDone<'_>) {
    assert_eq!(progress.foreign(), [base]);
    assert_eq!(progress.is_elsewhere_changed(), None);

    // The changes of a foreign base are neither done nor open.
    assert_eq!(progress.done(), case.done_changes().filter(|change| change.base != base).count());
    assert_eq!(progress.open(), case.open_changes().filter(|change| change.base != base).count());
}

#[test]
fn each_completed_wave_is_found_although_a_base_names_a_service_twice() {
    let mut states = 0;
    for_all(1_500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let plans = plans(&instance, seed);
        let before = instance.mapping.resolve(&instance.topology);
        if !names_a_service_twice(&before) {
            return;
        }

        for plan in plans.into_iter().flat_map(|plan| {
            [plan.inverse(), plan.max_per_live_service(1, &before, &instance.topology)]
        }) {
            // Only an inverse has no goal. It starts where the original plan ends.
            let start = match plan.goal() {
                Some(_) => before.clone(),
                None => before.apply(&plan.inverse()).unwrap(),
            };
            for waves in 0..=plan.waves().len() {
                assert_resumes_after(waves, &plan, &start);
                states += 1;
            }
        }
    });
    figures::coverage("states", states);
}

fn assert_resumes_after(waves: usize, plan: &Plan, start: &PrefixMapping) {
    let now = start.apply_waves(plan, waves).unwrap();
    let progress = plan.progress(&now);
    assert_eq!(progress.waves_done(), waves);
    assert!(progress.is_on_the_way());

    let rest = plan.rest_on(&now, None).unwrap().0;
    assert_eq!(now.apply(&rest).unwrap(), start.apply(plan).unwrap());
}

/// The progress in a mapping of a plan with three changes. Base 0 moves from `a` to `d`, and then
/// from `b` to `e`. Base 2 moves from `c` to `d`.
fn progress_in(rows: &str) -> Progress {
    let before = mapping(1, "0: a b c | 1: a b c | 2: a b c");
    let after = mapping(1, "0: d e c | 1: a b c | 2: a b d");
    before.diff(&after, None).unwrap().progress(&mapping(1, rows))
}

#[track_caller]
fn assert_on_the_way(rows: &str, done: usize) {
    let progress = progress_in(rows);
    assert_eq!(progress.done(), done);
    assert_eq!(progress.foreign(), []);
    assert_eq!(progress.is_elsewhere_changed(), Some(false));
}

#[test]
fn a_change_is_done_if_its_base_has_the_new_service_in_place_of_the_old_one() {
    assert_on_the_way("0: a b c | 1: a b c | 2: a b c", 0);
    assert_on_the_way("0: d b c | 1: a b c | 2: a b c", 1);
    assert_on_the_way("0: d e c | 1: a b c | 2: a b d", 3);
}

#[test]
fn a_change_is_not_done_while_its_base_has_both_services() {
    // Only the change of base 2 is done.
    assert_on_the_way("0: a b d c | 1: a b c | 2: a b d", 1);
}

#[test]
fn a_base_in_no_state_of_the_plan_is_foreign() {
    // The second change before the first one, and each old service lost without a new one.
    for row in ["a e c", "b c", "a c"] {
        let progress = progress_in(&format!("0: {row} | 1: a b c | 2: a b d"));
        assert_eq!(progress.done(), 1, "{row}");
        assert_eq!(progress.foreign().len(), 1, "{row}");
        assert_eq!(progress.is_elsewhere_changed(), None, "{row}");
    }
}

#[test]
fn a_replica_that_the_plan_does_not_move_counts_as_changed_elsewhere() {
    for rows in [
        "0: d b x | 1: a b c | 2: a b c",
        "0: d b c | 1: a b x | 2: a b c",
        "0: d b c | 1: a b c | 2: a b c | 3: a",
    ] {
        let progress = progress_in(rows);
        assert_eq!(progress.done(), 1, "{rows}");
        assert!(progress.foreign().is_empty(), "{rows}");
        assert_eq!(progress.is_elsewhere_changed(), Some(true), "{rows}");
    }
}

#[test]
fn progress_prints_and_serializes() {
    let before = mapping(1, "0: a b | 1: a b | 2: a b");
    let after = mapping(1, "0: c d | 1: a c | 2: a c");
    let plan = before.diff(&after, None).unwrap();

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
}

#[test]
fn an_empty_plan_is_done_and_not_started() {
    let before = mapping(1, "0: a b | 1: a b | 2: a b");
    let progress = before.diff(&before, None).unwrap().progress(&before);
    assert!(progress.is_done());
    assert!(!progress.is_started());
    assert_eq!(progress.to_string(), "0 of 0 changes done");
}

#[test]
fn a_mapping_with_other_digits_is_no_state_of_a_plan() {
    let two_digits = mapping(2, "00: a b");
    let plan = mapping(1, "0: a b").diff(&mapping(1, "0: b c"), None).unwrap();
    let error = plan.rest_on(&two_digits, None).unwrap_err();
    assert_eq!(error.to_string(), "the plan has 1 digit and the mapping 2");
    assert_eq!(plan.progress(&two_digits).foreign().len(), 1);

    let empty_plan = mapping(1, "").diff(&mapping(1, ""), None).unwrap();
    assert_eq!(empty_plan.progress(&two_digits).is_elsewhere_changed(), Some(true));
}
