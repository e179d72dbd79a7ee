use std::collections::BTreeSet;

use proptest::collection::btree_set;
use proptest::prelude::*;

use super::*;
use crate::cluster::{Level, Rules, Service, Topology};
use crate::planner::tests::{caps_in, cluster, rules};
use crate::util::depth;

/// The steps on services at these locations, which ascend. Higher numbers are unknown names.
#[track_caller]
fn steps(
    has: &[usize],
    wants: &[usize],
    (locations, rules): (&[&str], Rules),
    leaving: &[usize],
) -> Vec<(Option<usize>, Option<usize>)> {
    assert!(locations.is_sorted(), "so that ids are places in this list");
    let caps = caps_in(&cluster(locations), rules);
    let ids =
        |list: &[usize]| -> Vec<TaskIndex> { list.iter().map(|&id| TaskIndex::new(id)).collect() };
    let may_stay = |id: TaskIndex| !leaving.contains(&id.index()) && id.index() < locations.len();
    let mut changes = Vec::new();
    Sequencer::new(&caps, &caps, rules.replicas().into()).add(
        0,
        &ids(has),
        &ids(wants),
        may_stay,
        &mut changes,
    );
    let shown = |id: TaskIndex| id.is_some().then_some(id.index());
    changes.iter().map(|change| (shown(change.from), shown(change.to))).collect()
}

const APART: [&str; 5] = ["h0.v", "h1.v", "h2.v", "h3.v", "h4.v"];

fn three() -> (&'static [&'static str], Rules) {
    (&APART, Rules::new(3).unwrap())
}

#[test]
fn a_repeated_service_loses_its_second_entry_first() {
    let wanted = [(Some(0), None), (None, Some(2)), (Some(1), Some(3))];
    assert_eq!(steps(&[0, 1, 0], &[0, 2, 3], three(), &[]), wanted);
}

#[test]
fn a_base_that_lacks_replicas_is_filled_before_it_loses_one_that_may_stay() {
    let wanted = [(Some(0), Some(2)), (None, Some(3)), (Some(1), Some(4))];
    assert_eq!(steps(&[0, 1], &[2, 3, 4], three(), &[0]), wanted);
}

#[test]
fn a_full_domain_gives_up_one_of_its_own() {
    let rules = Rules::new(3).unwrap().at_most(Level::Site, 2).unwrap();
    let locations: &[&str] = &["s0.r.h.a", "s0.r.h.b", "s0.r.h.c", "s1.r.h.a", "s1.r.h.b"];
    let wanted = [(Some(0), Some(2)), (Some(1), Some(4))];
    assert_eq!(steps(&[0, 1, 3], &[2, 3, 4], (locations, rules), &[]), wanted);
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
    assert_eq!(steps(&[0, 1, 2, 4], &[1, 3, 4, 5], (locations, rules), &[]), wanted);
}

/// 2 sites with 2 racks of 2 hosts each, with 2 volumes per host. Higher numbers are unknown
/// names.
const SERVICES: usize = 16;
/// The services from this one on are down.
const DOWN: usize = 13;

fn sixteen(rules: Rules) -> Caps {
    let service = |n: usize| {
        let [site, rack, host, volume] = [3, 2, 1, 0].map(|bit| n >> bit & 1);
        let location = format!("s{site}.r{rack}.h{host}.v{volume}");
        Service::new(format!("a{n:02}"), location.parse().unwrap()).with_up(n < DOWN)
    };
    let topology = Topology::new((0..SERVICES).map(service)).unwrap();
    caps_in(&topology, rules)
}

fn is_known(id: TaskIndex) -> bool {
    id.index() < SERVICES
}

fn is_up(id: TaskIndex) -> bool {
    id.index() < DOWN
}

/// Whether a base has more replicas in a domain than a rule allows, and than before.
fn is_worse(caps: &Caps, before: &BTreeSet<TaskIndex>, after: &BTreeSet<TaskIndex>) -> bool {
    let places = |ids: &BTreeSet<TaskIndex>| -> Vec<Place> {
        ids.iter().filter(|id| is_known(**id)).map(|id| Place::new(id.index())).collect()
    };
    let (before, after) = (places(before), places(after));
    caps.by_rule.iter().any(|(_, tier)| {
        let count = |ids: &[Place], around| tier.count(ids.iter().copied(), around);
        after.iter().any(|&place| count(&after, place) > tier.cap(place).max(count(&before, place)))
    })
}

proptest! {
    #![proptest_config(depth::config(2048))]
    #[test]
    fn no_step_undoes_the_gain_of_an_earlier_one(
        rules in rules(),
        had in btree_set(0..SERVICES + 3, 0..6),
        stay in btree_set(0..SERVICES + 3, 0..8),
        come in prop::sample::subsequence((0..DOWN).collect::<Vec<_>>(), 0..6).prop_shuffle(),
        leaving in btree_set(0..SERVICES, 0..8),
    ) {
        let (caps, replicas) = (sixteen(rules), usize::from(rules.replicas()));
        let had: BTreeSet<_> = had.into_iter().map(TaskIndex::new).collect();
        let stay: BTreeSet<_> = stay.into_iter().map(TaskIndex::new).collect();
        let mut wants: BTreeSet<_> = had.intersection(&stay).copied().collect();
        for id in come.into_iter().map(TaskIndex::new).filter(|id| !had.contains(id)) {
            let places: Vec<_> = wants.iter().filter(|id| is_known(**id)).map(|id| Place::new(id.index())).collect();
            if wants.len() < replicas && caps.allows(&places.into_iter(), Place::new(id.index())) {
                wants.insert(id);
            }
        }
        let may_stay = |id: TaskIndex| wants.contains(&id) || is_up(id) && !leaving.contains(&id.index());
        let list = |ids: &BTreeSet<TaskIndex>| ids.iter().rev().copied().collect::<Vec<_>>();
        let mut changes = Vec::new();
        let mut sequencer = Sequencer::new(&caps, &caps, replicas);
        sequencer.add(7, &list(&had), &list(&wants), may_stay, &mut changes);
        let up = |ids: &BTreeSet<TaskIndex>| ids.iter().filter(|id| is_up(**id)).count();
        let (mut held, mut ups) = (had.clone(), vec![up(&had)]);
        for change in &changes {
            let last = held.clone();
            prop_assert!(change.base == 7 && (change.from.is_none() || held.remove(&change.from)));
            prop_assert!(change.to.is_none() || held.insert(change.to));
            prop_assert!(!is_worse(&caps, &last, &held), "{:?}", changes);
            prop_assert!(held.len() >= had.len().min(wants.len()));
            ups.push(up(&held));
        }
        let lacks_quorum = ups[0] > 0 && ups[0] <= had.len() / 2;
        let rest = &ups[usize::from(lacks_quorum && ups.len() > 1)..];
        prop_assert!(rest.is_sorted() || rest.is_sorted_by(|a, b| a >= b), "{:?}: {:?}", changes, ups);
        // The first step restores the quorum if any exchange can.
        let exchanges = || had.difference(&wants).flat_map(|old| wants.difference(&had).map(move |new| (old, new)));
        let restores = |(old, new): (&TaskIndex, &TaskIndex)| {
            let mut after = had.clone();
            !is_up(*old) && after.remove(old) && after.insert(*new) && !is_worse(&caps, &BTreeSet::new(), &after)
        };
        if lacks_quorum && exchanges().any(restores) {
            prop_assert!(ups[1] > ups[0], "{:?}: {:?}", changes, ups);
        }
        // No running service leaves while a removed one is down, if an exchange could replace that.
        let mut row = had.clone();
        for change in &changes {
            let can_replace = |old: &TaskIndex| wants.difference(&row).any(|new| {
                let mut after = row.clone();
                after.remove(old) && after.insert(*new) && !is_worse(&caps, &BTreeSet::new(), &after)
            });
            let waits = row.difference(&wants).any(|old| !is_up(*old) && can_replace(old));
            prop_assert!(!(waits && is_up(change.from)), "{:?}", changes);
            row.remove(&change.from);
            row.extend(change.to.is_some().then_some(change.to));
        }
        prop_assert_eq!(&held, &wants);
        let moves = changes.iter().filter(|change| change.to.is_some()).count();
        prop_assert_eq!(moves, wants.difference(&had).count());
    }
}
