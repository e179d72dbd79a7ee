//! Tests `apply`, `inverse`, `diff` and the counts of a plan, on random plans and on examples.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::Plan;
use meta0::parts::ServiceIndex;

use super::plans;
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{self, mapping, rebalancing, topology};

#[test]
fn the_inverse_of_a_plan_restores_the_mapping() {
    let mut judged = 0;
    for_all(1_500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let plans = plans(&instance, seed);
        let Instance { topology, mapping, .. } = instance;
        let uses_service_ids = mapping.resolve(&topology) != mapping;
        if uses_service_ids {
            return;
        }

        for plan in plans {
            let after = mapping.apply(&plan).unwrap();
            assert_eq!(after.apply(&plan.inverse()).unwrap(), mapping);
            assert_eq!(plan.inverse().digest(), after.digest());
            assert_eq!(plan.digest(), mapping.digest());
            judged += 1;
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn a_plan_for_another_mapping_is_refused() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let options = rebalancing(notation::rules(3, 1));
    let plan = mapping(0, ": a b dead").rebalance(&topology, &options).unwrap();
    assert!(mapping(0, ": a b dead").apply(&plan).is_ok());
    assert!(mapping(0, ": a b other").apply(&plan).is_err());
    assert!(mapping(1, "0: a b dead").apply(&plan).is_err());
}

#[test]
fn a_plan_fits_a_mapping_that_has_only_some_of_its_service_ids() {
    let topology = topology("a#x=h1 b#y=h2 c=h3");
    let options = rebalancing(notation::rules(3, 1));
    let plan = mapping(0, ": x y dead").rebalance(&topology, &options).unwrap();
    for row in [": x y dead", ": x b dead", ": a y dead", ": a b dead"] {
        assert_eq!(mapping(0, row).apply(&plan), Ok(mapping(0, ": a b c")), "{row}");
    }
}

#[test]
fn the_counts_of_a_plan_match_its_changes() {
    for_all(1_500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        for plan in plans(&instance, seed) {
            let moves = plan.changes().filter(|change| change.to.is_some());
            let moves_by_base = moves.map(|change| change.base).counts();
            let multi_move_bases = moves_by_base.values().filter(|&&count| count > 1).count();
            assert_eq!(plan.moves(), moves_by_base.values().sum::<usize>());
            assert_eq!(plan.moved_bases(), moves_by_base.len());
            assert_eq!(plan.multi_move_bases(), multi_move_bases);

            let removals = plan.changes().filter(|change| change.to.is_none()).count();
            assert_eq!(plan.removals(), removals);

            let changes_in_waves: usize = plan.waves().map(|wave| wave.changes().count()).sum();
            assert_eq!(changes_in_waves, plan.changes().len());

            let changed_bases: BTreeSet<_> = plan.changes().map(|change| change.base).collect();
            assert_eq!(plan.changed_bases().collect::<BTreeSet<_>>(), changed_bases);
            assert_eq!(plan.is_empty(), changed_bases.is_empty());
        }
    });
}

#[test]
fn a_plan_prints_its_counts() {
    let before = mapping(1, "0: a b | 1: a b | 2: a b c");
    let summary = |after| before.diff(&mapping(1, after), None).unwrap().to_string();
    assert_eq!(summary("0: a b | 1: a b | 2: a b c"), "no changes");
    assert_eq!(summary("0: a c | 1: a b | 2: a b c"), "1 move of 1 base in 1 wave");
    assert_eq!(summary("0: a b | 1: a | 2: a b c"), "1 removal of 1 base in 1 wave");
    assert_eq!(summary("0: a b | 1: a | 2: a"), "3 removals of 2 bases in 2 waves");
    assert_eq!(summary("0: a c | 1: c d | 2: a"), "3 moves of 2 bases, 2 removals in 2 waves");
}

#[test]
fn a_diff_leads_from_one_mapping_to_the_other() {
    for_all(500, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let plans = plans(&instance, seed);
        let Instance { topology, mapping, .. } = instance;
        let before = mapping.resolve(&topology);
        for plan in plans {
            let after = mapping.apply(&plan).unwrap().resolve(&topology);
            let diff = before.diff(&after, None).unwrap();
            assert_eq!(before.apply(&diff).unwrap(), after);
            assert_eq!(diff.moves(), judge::moves_between(&before, &after));
            assert!(after.diff(&after, None).unwrap().is_empty());
        }
    });
}

#[test]
fn a_diff_keeps_the_service_ids_that_have_the_same_address_in_both_mappings() {
    let with_ids = mapping(0, ": x y z");
    let old = with_ids.resolve(&topology("a#x=h.v b#y=h.v c#z=h.v"));
    let new = with_ids.resolve(&topology("a#x=h.v b#y=h.v d#z=h.v"));
    let diff = old.diff(&new, None).unwrap();
    assert_eq!(diff.replaced_names().collect_vec(), [("x", "a"), ("y", "b")]);
}

#[test]
fn a_diff_of_mappings_with_different_digits_is_refused() {
    let error = mapping(0, ": a").diff(&mapping(1, "0: a"), None).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the old mapping has 0 digits, the new one 1: read both with the same"
    );
}

#[test]
fn a_diff_with_more_than_65_535_services_is_refused() {
    let numbered = |numbers| crate::mapping::with_numbers(numbers).unwrap();
    let largest = numbered(1..65_536);
    let without_new_service = largest.diff(&numbered(1..3), None).unwrap();
    assert_eq!(without_new_service.removals(), ServiceIndex::LIMIT - 2);
    let error = largest.diff(&numbered(0..1), None).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the limit of 65,535 services is exceeded: the two mappings name 65536"
    );
}

#[test]
fn errors_tell_an_edited_plan_from_a_plan_for_another_mapping() {
    let old = mapping(1, "0: a b | 1: a b");
    let new = mapping(1, "0: a c | 1: a d");
    let topology = topology("a=h1.d b=h2.d c=h3.d d=h4.d");
    let text = old.diff(&new, None).unwrap().to_json();
    let edited = |from: &str, to: &str| Plan::from_json(text.replace(from, to)).unwrap();
    let advice = "so the plan was edited or damaged: use the original file, or make a new plan";

    let plan = edited(r#""from":"b","to":"d""#, r#""from":"x","to":"d""#);
    let expected = format!("a change removes a replica that base 1000 doesn't have, {advice}");
    assert_eq!(old.apply(&plan).unwrap_err().to_string(), expected);
    assert_eq!(plan.split_at(&old, 1).unwrap_err().to_string(), expected);
    assert_eq!(plan.verify(&old, &topology).unwrap_err().to_string(), expected);
    assert_eq!(plan.progress(&old).to_string(), format!("0 of 2 changes done; {expected}"));
    assert!(new.apply(&plan).unwrap_err().to_string().starts_with("the plan is for another"));

    let plan = edited(r#""digits":1"#, r#""digits":2"#);
    let expected = format!("\"digits\" is 2 in the plan, but 1 in its mapping, {advice}");
    assert_eq!(old.apply(&plan).unwrap_err().to_string(), expected);
}
