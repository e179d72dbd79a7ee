//! The strategies that place one replica at a time, and a caller's own choice in their place.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::operations::{Candidate, Freed};
use meta0::{Base, DecommissionError, PrefixMapping, Strategy};

use super::{Request, has_changes};
use crate::figures;
use crate::instance::{Size, for_all_core, satisfiable};
use crate::notation::{self, base, decommissioning, digits, mapping, topology};

/// A strategy chooses the first candidate with the lowest key.
fn key(strategy: Strategy, candidate: &Candidate<'_>) -> i64 {
    let load = candidate.bases().cast_signed();
    match strategy {
        Strategy::FewestBases => load,
        _ => load - candidate.band().ceil.cast_signed(),
    }
}

#[test]
fn a_strategy_chooses_the_same_services_as_a_scan_of_all_candidates() {
    let mut planned = 0;
    for_all_core(3_000, satisfiable(Size::SMALL).only(has_changes), |instance, seed| {
        let leavers = instance.leavers(seed);
        let request = Request::drawn(&instance, &leavers);
        let Request { mapping, topology, services, .. } = &request;
        for strategy in [Strategy::FewestBases, Strategy::MostAvailability] {
            let options = request.options().strategy(strategy);
            let scan = |freed: Freed<'_>| {
                freed.candidates().iter().position_min_by_key(|candidate| key(strategy, candidate))
            };
            let plan = mapping.decommission(topology, services, &options);
            let by_scan = mapping.decommission_with(topology, services, &options, scan);
            assert_eq!(plan, by_scan, "{strategy:?}");
            planned += usize::from(plan.is_ok_and(|plan| !plan.is_empty()));
        }
    });
    figures::coverage("planned", planned);
}

#[test]
fn every_strategy_empties_the_services_whatever_the_number_of_replicas() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5");
    let mapping = mapping(1, "0: a | 1: a b | 2: a b c | 3: a b c d | 4: a b c d e | 5: b c d e");
    for strategy in [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability] {
        let options = decommissioning(notation::rules(3, 1)).strategy(strategy);
        let plan = mapping.decommission(&topology, &["a", "b"], &options).unwrap();
        let after = mapping.apply(&plan).unwrap();
        assert_eq!(after.managed_bases("a").count(), 0, "{strategy:?}");
        assert_eq!(after.managed_bases("b").count(), 0, "{strategy:?}");
        let replicas = after.iter().take(6).map(|(_, row)| row.len()).collect_vec();
        assert_eq!(replicas, [1, 2, 3, 3, 3, 3], "{strategy:?}");
    }
}

#[test]
fn availability_is_the_room_below_the_band_and_not_the_score() {
    // The bands are 5 to 6. The service c has the higher score and 5 bases, and d has no base.
    let topology = topology("a=h1 b=h2 c=h3!100 d=h4!1");
    let holders = "a a a a a b b b b b b c c c c c".split(' ');
    let rows = holders.enumerate().map(|(base, holder)| format!("{base:X}: {holder}")).join(" | ");
    let rules = notation::rules(1, 1);
    let options = decommissioning(rules).strategy(Strategy::MostAvailability);
    let plan = mapping(1, &rows).decommission(&topology, &["a"], &options).unwrap();
    assert!(plan.changes().all(|change| change.to == Some("d")));
}

#[test]
fn a_callers_choice_sees_the_current_row_and_is_obeyed() {
    let mut asked = 0;
    for_all_core(1_000, satisfiable(Size::SMALL).only(has_changes), |instance, seed| {
        let leavers = instance.leavers(seed);
        let request = Request::drawn(&instance, &leavers);
        let Request { mapping, topology, services, .. } = &request;
        let before = mapping.resolve(topology);

        let mut chosen: BTreeMap<Base, Vec<String>> = BTreeMap::new();
        let choose_last = |freed: Freed<'_>| {
            let chosen = chosen.entry(freed.base()).or_default();
            assert_is_current(&freed, &before, services, chosen);
            let last = freed.candidates().len() - 1;
            chosen.push(freed.candidates()[last].service().address().to_owned());
            asked += 1;
            Some(last)
        };
        let plan = mapping.decommission_with(topology, services, &request.options(), choose_last);
        let Ok(plan) = plan else { return };

        let after = mapping.apply(&plan).unwrap().resolve(topology);
        for (base, names) in chosen {
            assert!(names.iter().all(|name| after.services_of(base).contains(&**name)), "{base}");
        }
    });
    figures::coverage("asked", asked);
}

/// Panics unless the caller sees the old row of the base, with the services `chosen` for it so far.
#[track_caller]
fn assert_is_current(
    freed: &Freed<'_>,
    before: &PrefixMapping,
    leavers: &[&str],
    chosen: &[String],
) {
    let base = freed.base();
    let row = before.services_of(base).sorted().dedup();
    let (leaving, mut staying): (Vec<_>, Vec<_>) = row.partition(|name| leavers.contains(name));
    staying.extend(chosen.iter().map(String::as_str));
    assert_eq!(freed.leaving(), leaving, "{base}");
    assert_eq!(freed.staying(), staying, "{base}");

    let candidates = freed.candidates().iter().map(|candidate| candidate.service().address());
    let candidates = candidates.collect_vec();
    assert!(candidates.is_sorted());
    assert!(candidates.iter().all(|candidate| !staying.contains(candidate)));
}

#[test]
fn a_choice_of_no_candidate_is_an_error() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4 e=h5");
    let mapping = mapping(1, "0: b c d | 1: a b c | 2: a c d");
    let options = decommissioning(notation::rules(3, 1));
    let declined = base(digits(1), "2");
    for answer in [None, Some(2), Some(usize::MAX)] {
        let choose = |freed: Freed<'_>| if freed.base() == declined { answer } else { Some(0) };
        let error = mapping.decommission_with(&topology, ["a"], &options, choose).unwrap_err();
        assert_eq!(error, DecommissionError::Declined { base: declined, candidates: 2 });
        assert_eq!(error.to_string(), "the strategy chose none of 2 services for base 2000");
    }
}
