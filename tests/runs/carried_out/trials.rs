//! The trials that lost writes on real namespaces. Each varies the moment of its faults, so that it
//! doesn't depend on the number of requests of a run.

use itertools::{Itertools, iproduct};

use super::moment::counted;
use super::schedule::{Incident, Leg, Past, Schedule, Scope, Sequel, Shape, State};
use super::tally::Tally;
use crate::depth;
use crate::namespace::Release;

/// One base with three replicas moves, while a client writes before each request.
fn one_move(seed: u32, release: Release) -> Schedule {
    let bases = vec![Shape::default()];
    let (digits, replicas, writes) = (1, 3, 100);
    Schedule { seed, release, digits, replicas, bases, writes, ..Schedule::default() }
}

/// The last peer is behind, the two others die, and the plan replaces both.
fn restoration(seed: u32, release: Release) -> Schedule {
    let bases = vec![Shape { more_moves: 1, past: Past::Stale, ..Shape::default() }];
    let state = State::Dead { services: vec![0, 1], legs: 1 };
    Schedule { bases, state, ..one_move(seed, release) }
}

/// A plan replaces all services of a base, and the operator follows each hint.
fn replacement(seed: u32, legs: Vec<Leg>) -> Schedule {
    let bases = vec![Shape { more_moves: 2, ..Shape::default() }];
    Schedule { bases, legs, removes_kept: true, writes: 0, ..one_move(seed, Release::Master) }
}

fn leg(incidents: &[(usize, Incident)]) -> Leg {
    Leg { incidents: counted(incidents), ..Leg::default() }
}

/// A quick run plays about four schedules, at equal distances.
#[track_caller]
fn assert_all_hold(schedules: impl Iterator<Item = Schedule>) {
    let schedules = schedules.collect_vec();
    // An odd step doesn't always meet the same one of two alternating values.
    let step = depth::pick((schedules.len() / 4) | 1, 1);
    let schedules = schedules.iter().step_by(step).collect_vec();
    let tally = Tally::of_parts(schedules.len(), |part, play| drop(play(schedules[part])));
    // Each restoration needs its excuse.
    tally.assert_only(|excuse| !excuse.is_flaw());
}

#[test]
fn a_stale_meta0_makes_no_live_copy_an_old_one() {
    assert_all_hold(iproduct!(0..8, [0, 10, 20]).map(|(seed, gap)| {
        replacement(seed, vec![leg(&[(gap, Incident::FreezeMeta0(1))]), leg(&[]), leg(&[])])
    }));
}

#[test]
fn a_replayed_list_makes_no_live_copy_an_old_one() {
    let replayed = |links| Leg { replayed_links: links, ..Leg::default() };
    assert_all_hold((1..=6).map(|links| replacement(0, vec![leg(&[]), replayed(links)])));
}

#[test]
fn a_restored_base_keeps_the_copy_of_each_dead_peer() {
    assert_all_hold(
        iproduct!(0..2, [Release::Master, Release::V6])
            .map(|(seed, release)| Schedule { returns_singly: true, ..restoration(seed, release) }),
    );
}

#[test]
fn a_second_restoration_spares_a_kept_copy() {
    let pairs = (0..3).combinations(2);
    assert_all_hold(iproduct!(pairs, [Release::V6, Release::V7]).map(|(dying, release)| {
        Schedule { sequel: Some(Sequel { dying, legs: Vec::new() }), ..restoration(0, release) }
    }));
}

#[test]
fn a_slow_copy_overwrites_no_master() {
    assert_all_hold(iproduct!(0..10, 1..=4).map(|(seed, restarts)| {
        let incidents = [(0, Incident::LateCopyAndRestarts(restarts))];
        Schedule { legs: vec![leg(&incidents)], ..one_move(seed, Release::V6) }
    }));
}

#[test]
fn a_short_patience_does_not_shorten_the_wait_for_a_late_copy() {
    let faults = [Incident::ReplyLost, Incident::Kill];
    assert_all_hold(iproduct!(5..45, faults).map(|(gap, fault)| {
        let legs = vec![leg(&[(0, Incident::LateCopy), (gap, fault)]), leg(&[])];
        Schedule { replicas: 1, patience: Some(5), legs, ..one_move(0, Release::Master) }
    }));
}

#[test]
fn the_late_copy_of_a_killed_restoration_is_awaited_although_the_quorum_is_back() {
    assert_all_hold((20..70).map(|gap| {
        let legs = vec![leg(&[(0, Incident::LateCopy), (gap, Incident::Kill)]), leg(&[])];
        Schedule { legs, ..restoration(0, Release::V6) }
    }));
}

#[test]
fn an_audit_spares_the_old_copies_of_a_base_whose_empty_start_was_killed() {
    assert_all_hold((20..70).map(|gap| {
        let killed = Leg { pause: 70, ..leg(&[(gap, Incident::Kill)]) };
        let legs = vec![killed, Leg { scope: Scope::Audit, ..Leg::default() }];
        let state = State::Dead { services: vec![0, 1, 2], legs: 1 };
        Schedule { state, legs, ..one_move(0, Release::Master) }
    }));
}
