use std::collections::BTreeSet;

use proptest::collection::btree_set;
use proptest::prelude::*;

use super::*;
use crate::cluster::{Level, Rules, Service, Topology};
use crate::planner::caps::RuleTier;
use crate::planner::tests::{caps_in, cluster, rules};
use crate::util::depth;

/// The steps on services at these locations, which ascend. Higher numbers are unknown names.
#[track_caller]
fn steps(
    has: &[usize],
    wants: &[usize],
    locations: &[&str],
    rules: Rules,
    leaving: &[usize],
) -> Vec<(Option<usize>, Option<usize>)> {
    assert!(locations.is_sorted(), "so that ids are places in this list");
    let topology = cluster(locations);
    let caps = caps_in(&topology, rules);
    let ids =
        |list: &[usize]| -> Vec<TaskIndex> { list.iter().map(|&id| TaskIndex::new(id)).collect() };
    let may_stay = |id: TaskIndex| !leaving.contains(&id.index()) && id.index() < locations.len();
    let mut changes = Vec::new();
    let mut sequencer = Sequencer::new(&caps, &topology);
    sequencer.add(0, &ids(has), &ids(wants), may_stay, &mut changes);
    let shown = |id: TaskIndex| id.is_some().then_some(id.index());
    changes.iter().map(|change| (shown(change.from), shown(change.to))).collect()
}

const APART: [&str; 5] = ["h0.v", "h1.v", "h2.v", "h3.v", "h4.v"];

fn three_replicas() -> Rules {
    Rules::new(3).unwrap()
}

#[test]
fn a_repeated_service_loses_its_second_entry_first() {
    let wanted = [(Some(0), None), (None, Some(3)), (Some(1), Some(2))];
    assert_eq!(steps(&[0, 1, 0], &[0, 2, 3], &APART, three_replicas(), &[]), wanted);
}

#[test]
fn a_base_that_lacks_replicas_is_filled_before_it_loses_one_that_may_stay() {
    let wanted = [(None, Some(4)), (Some(0), Some(3)), (Some(1), Some(2))];
    assert_eq!(steps(&[0, 1], &[2, 3, 4], &APART, three_replicas(), &[0]), wanted);
}

#[test]
fn a_full_domain_gives_up_one_of_its_own() {
    let rules = Rules::new(3).unwrap().at_most(Level::Site, 2).unwrap();
    let locations: &[&str] = &["s0.r.h.a", "s0.r.h.b", "s0.r.h.c", "s1.r.h.a", "s1.r.h.b"];
    let wanted = [(Some(0), Some(2)), (Some(1), Some(4))];
    assert_eq!(steps(&[0, 1, 3], &[2, 3, 4], locations, rules, &[]), wanted);
}

#[test]
fn no_step_makes_any_rule_worse() {
    // The base has 3 replicas on one rack, where 2 are allowed. It keeps the rule for hosts.
    let rules =
        Rules::new(4).unwrap().at_most(Level::Rack, 2).unwrap().min_dist("2".parse().unwrap());
    let locations: &[&str] =
        &["s.r0.h0.v", "s.r0.h1.v", "s.r0.h2.v", "s.r0.h2.w", "s.r1.h0.v", "s.r1.h1.v"];
    // 3 is on the host of 2, so it replaces 2, whatever else is removed.
    let wanted = [(Some(2), Some(3)), (Some(0), Some(5))];
    assert_eq!(steps(&[0, 1, 2, 4], &[1, 3, 4, 5], locations, rules, &[]), wanted);
}

/// 2 sites with 2 racks of 2 hosts each, with 2 volumes per host. Higher numbers are unknown
/// names.
const SERVICES: usize = 16;
/// The services from this one on are down.
const DOWN: usize = 13;

fn sixteen() -> Topology {
    let service = |n: usize| {
        let location = format!("s{}.r{}.h{}.v{}", n / 8, n / 4 % 2, n / 2 % 2, n % 2);
        Service::new(format!("a{n:02}"), location.parse().unwrap()).with_up(n < DOWN)
    };
    Topology::new((0..SERVICES).map(service)).unwrap()
}

fn is_known(id: TaskIndex) -> bool {
    id.index() < SERVICES
}

fn is_up(id: TaskIndex) -> bool {
    id.index() < DOWN
}

/// The services of a base.
type Row = BTreeSet<TaskIndex>;

fn known_places(row: &Row) -> Vec<Place> {
    row.iter().copied().filter(|&id| is_known(id)).map(as_place).collect()
}

fn count_up(row: &Row) -> usize {
    row.iter().filter(|&&id| is_up(id)).count()
}

/// Whether a base has more replicas in a domain than a rule allows, and than before.
fn is_worse(caps: &Caps, before: &Row, after: &Row) -> bool {
    let before = known_places(before);
    let after = known_places(after);
    caps.by_rule.iter().any(|RuleTier { tier, .. }| {
        let count = |places: &[Place], around| tier.count(places.iter().copied(), around);
        after.iter().any(|&place| count(&after, place) > tier.cap(place).max(count(&before, place)))
    })
}

/// Whether a base has more replicas on a host, in a rack or in a site than at both ends.
fn has_fuller_domain(row: &Row, ends: [&Row; 2]) -> bool {
    itertools::iproduct!([2, 4, 8], known_places(row)).any(|(size, around)| {
        let count =
            |row: &Row| row.iter().filter(|id| id.index() / size == around.index() / size).count();
        ends.iter().all(|end| count(row) > count(end))
    })
}

/// Whether a wanted service can replace a removed one that is down, such that all caps are kept.
fn can_replace_down_service(caps: &Caps, row: &Row, wants: &Row) -> bool {
    let mut down = row.difference(wants).filter(|&&old| !is_up(old));
    down.any(|old| {
        wants.difference(row).any(|&new| {
            let mut after = row.clone();
            after.remove(old);
            after.insert(new);
            !is_worse(caps, &Row::new(), &after)
        })
    })
}

/// The services of `had` that `stay`, and as many that `come` as the rules allow.
fn wanted_row(caps: &Caps, replicas: usize, had: &Row, stay: &Row, come: &[usize]) -> Row {
    let mut wants: Row = had.intersection(stay).copied().collect();
    for id in come.iter().copied().map(TaskIndex::new) {
        let fits = caps.allows(&known_places(&wants).into_iter(), as_place(id));
        if !had.contains(&id) && wants.len() < replicas && fits {
            wants.insert(id);
        }
    }
    wants
}

proptest! {
    #![proptest_config(depth::config(100_000))]
    #[test]
    fn no_step_undoes_the_gain_of_an_earlier_one(
        rules in rules(),
        had in btree_set(0..SERVICES + 3, 0..6),
        stay in btree_set(0..SERVICES + 3, 0..8),
        come in prop::sample::subsequence((0..DOWN).collect::<Vec<_>>(), 0..6).prop_shuffle(),
        leaving in btree_set(0..SERVICES, 0..8),
    ) {
        let topology = sixteen();
        let caps = caps_in(&topology, rules);
        let replicas = usize::from(rules.replicas());
        let had: Row = had.into_iter().map(TaskIndex::new).collect();
        let stay: Row = stay.into_iter().map(TaskIndex::new).collect();
        let wants = wanted_row(&caps, replicas, &had, &stay, &come);
        let may_stay =
            |id: TaskIndex| wants.contains(&id) || (is_up(id) && !leaving.contains(&id.index()));

        let descending = |row: &Row| row.iter().rev().copied().collect::<Vec<_>>();
        let mut changes = Vec::new();
        let mut sequencer = Sequencer::new(&caps, &topology);
        sequencer.add(7, &descending(&had), &descending(&wants), may_stay, &mut changes);

        let mut held = had.clone();
        let mut up_counts = vec![count_up(&had)];
        for change in &changes {
            // No running service leaves while an exchange could replace one that is down.
            let must_wait = can_replace_down_service(&caps, &held, &wants);
            prop_assert!(!(must_wait && is_up(change.from)), "{:?}", changes);

            let before = held.clone();
            prop_assert_eq!(change.base, 7);
            prop_assert!(change.from.is_none() || held.remove(&change.from));
            prop_assert!(change.to.is_none() || held.insert(change.to));
            prop_assert!(!is_worse(&caps, &before, &held), "{:?}", changes);
            prop_assert!(held.len() >= had.len().min(wants.len()));
            if had.len() <= wants.len() {
                prop_assert!(!has_fuller_domain(&held, [&had, &wants]), "{:?}", changes);
            }
            up_counts.push(count_up(&held));
        }
        prop_assert_eq!(&held, &wants);
        let moves = changes.iter().filter(|change| change.to.is_some()).count();
        prop_assert_eq!(moves, wants.difference(&had).count());

        // The first step restores the quorum if any exchange can.
        let lacks_quorum = up_counts[0] > 0 && up_counts[0] <= had.len() / 2;
        if lacks_quorum && can_replace_down_service(&caps, &had, &wants) {
            prop_assert!(up_counts[1] > up_counts[0], "{:?}: {:?}", changes, up_counts);
        }
        // After that step, the number of replicas that are up only rises or only falls.
        let later = if lacks_quorum { &up_counts[1..] } else { &up_counts[..] };
        let is_monotonic = later.is_sorted() || later.is_sorted_by(|a, b| a >= b);
        prop_assert!(is_monotonic, "{:?}: {:?}", changes, up_counts);
    }
}
