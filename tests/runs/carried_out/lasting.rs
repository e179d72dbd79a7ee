//! Schedules with faults that last, for the judge of progress in `lasting.rs`.

use itertools::Itertools;
use proptest::prelude::*;
use proptest::sample::select;

use super::defect::Defect;
use super::moment::Moment;
use super::schedule::{Drain, Incident, Leg, Schedule, Scope, Shape};
use super::{assert_holds, holds, tally};
use crate::depth;
use crate::namespace::{Faults, Release};

/// The first service of two bases leaves, and the next free one joins. `defects` begin after their
/// numbers of requests.
fn moving(replicas: usize, defects: &[(usize, Defect)]) -> Schedule {
    let incidents =
        defects.iter().map(|&(gap, it)| (Moment::After(gap), Incident::Defect(it))).collect();
    Schedule {
        digits: 1,
        replicas,
        bases: vec![Shape::default(); 2],
        jobs: 8,
        batch: 200,
        patience: Some(15),
        legs: vec![Leg { incidents, ..Leg::default() }],
        is_lasting: true,
        ..Schedule::default()
    }
}

fn repairing(mut schedule: Schedule) -> Schedule {
    schedule.legs[0].scope = Scope::Audit;
    schedule
}

/// The bases go from more replicas to their last one.
fn shrinking(surplus: isize, defects: &[(usize, Defect)]) -> Schedule {
    let bases = [0, 3]
        .map(|first| Shape { first, surplus, is_only_resized: true, ..Shape::default() })
        .to_vec();
    Schedule { bases, ..moving(1, defects) }
}

/// The schedule for bases and for containers, on master and on 6.0.
fn variants(schedule: &Schedule) -> impl Iterator<Item = Schedule> {
    let all = [Release::Master, Release::V6]
        .into_iter()
        .cartesian_product([None, Some(Drain::default())]);
    all.map(|(release, drain)| Schedule { release, drain, ..schedule.clone() })
}

#[track_caller]
fn assert_variants_hold(schedule: &Schedule) {
    // A trace takes longer than the schedule.
    variants(schedule)
        .filter(|it| tally::play(it).verdict.is_err())
        .for_each(|it| assert_holds(&it));
}

#[test]
fn a_move_leaves_no_property_behind() {
    assert_variants_hold(&moving(3, &[]));
}

#[test]
fn two_wiped_disks_of_three_get_their_files() {
    let schedule = moving(3, &[(0, Defect::WipedSlaves)]);
    assert_variants_hold(&repairing(schedule.clone()));
    assert_variants_hold(&schedule);
}

#[test]
fn a_service_with_an_orphan_node_is_named_in_time() {
    for requests in [0, 60, 80] {
        assert_variants_hold(&moving(3, &[(requests, Defect::OrphanNode(0))]));
    }
}

#[test]
fn a_receiver_with_a_full_volume_is_named() {
    assert_variants_hold(&moving(3, &[(0, Defect::FullVolume(3))]));
}

#[test]
fn a_service_whose_disk_hangs_is_named_in_time() {
    let schedule = moving(3, &[(0, Defect::HungDisk(1))]);
    assert_variants_hold(&schedule);
    assert_variants_hold(&repairing(schedule));
}

#[test]
fn a_read_only_volume_is_named() {
    for service in 0..5 {
        assert_variants_hold(&moving(3, &[(0, Defect::ReadOnlyVolume(service))]));
    }
    assert_variants_hold(&repairing(moving(3, &[(0, Defect::ReadOnlyVolume(1))])));
}

#[test]
fn a_file_that_its_removal_leaves_in_place_is_named() {
    assert_variants_hold(&moving(3, &[(0, Defect::Immutable(0))]));
}

#[test]
fn the_damage_of_a_service_that_leaves_stays_on_no_receiver() {
    for (replicas, writes) in [(3, 0), (3, 100), (2, 100)] {
        assert_variants_hold(&Schedule {
            writes,
            ..moving(replicas, &[(0, Defect::ZeroedPages(0))])
        });
    }
}

#[test]
fn a_damaged_file_never_becomes_the_only_one_of_three() {
    assert_holds(&shrinking(2, &[(0, Defect::ZeroedPages(2))]));
}

#[test]
fn a_single_replica_survives_a_lost_leave_beside_a_proxy_without_a_flush() {
    let one = |defects: &[_]| Schedule {
        bases: vec![Shape::default()],
        writes: 100,
        ..moving(1, defects)
    };
    for calm in variants(&one(&[])) {
        let routes = tally::play(&calm).routes;
        let leaves = routes.iter().positions(|route| route == "admin/leave");
        for (at, seed) in leaves.tail(2).cartesian_product(0..depth::pick(1, 10)) {
            let (release, drain, lost) = (calm.release, calm.drain, (at, Defect::LostLeaves(0)));
            assert_holds(&Schedule {
                seed,
                release,
                drain,
                has_unnamed_proxy: true,
                ..one(&[lost])
            });
            assert_holds(&Schedule { seed, release, drain, ..one(&[(0, Defect::NoFlush), lost]) });
        }
    }
}

#[test]
fn each_pair_of_lasting_faults_spares_a_single_replica() {
    let all = KINDS.into_iter().cartesian_product(0..2).map(|(kind, service)| kind(service));
    let all = all.chain([Defect::OrphanNode(0), Defect::NoFlush]).collect_vec();
    let pairs = all.iter().cartesian_product(&all).cartesian_product([(0, 30), (40, 20), (60, 5)]);
    for ((first, second), (start, gap)) in pairs.step_by(depth::pick(211, 1)) {
        let schedule = moving(1, &[(start, *first), (gap, *second)]);
        assert_variants_hold(&Schedule { bases: vec![Shape::default()], writes: 100, ..schedule });
    }
}

/// The faults of one service.
const KINDS: [fn(usize) -> Defect; 6] = [
    Defect::Stopped,
    Defect::Frozen,
    Defect::HungDisk,
    Defect::ReadOnlyVolume,
    Defect::FullVolume,
    Defect::LostLeaves,
];

/// The faults that can begin at any request of a move with this number of replicas.
fn defects(replicas: usize) -> impl Strategy<Value = Defect> {
    prop_oneof![
        5 => (select(KINDS.to_vec()), 0..=replicas).prop_map(|(kind, service)| kind(service)),
        2 => select(vec![Defect::OrphanNode(0), Defect::NoFlush]),
    ]
}

fn schedules() -> impl Strategy<Value = Schedule> {
    let faults = select(&[3, 3, 5, 2, 1][..]).prop_flat_map(|replicas| {
        // Without a second copy, a damaged file is a loss that no run causes.
        let files =
            [Defect::WipedSlaves, Defect::ZeroedPages(0)].into_iter().filter(|_| replicas > 1);
        let files = files.map(|it| vec![(0, it)]).chain([Vec::new()]).collect_vec();
        let later = proptest::collection::vec((0..100_usize, defects(replicas)), 1..=2);
        prop_oneof![1 => select(files), 4 => later].prop_map(move |it| moving(replicas, &it))
    });
    let cluster = (select(&Release::SUPPORTED[..]), any::<bool>(), prop::bool::weighted(0.2));
    let habits = (select(&[60, 15, 1][..]), select(&[0, 20, 100][..]), select(&[0, 20][..]));
    (faults, cluster, habits, (0..1_000_000_u32).no_shrink()).prop_map(
        |(
            schedule,
            (release, has_containers, has_unnamed_proxy),
            (patience, writes, races),
            seed,
        )| Schedule {
            seed,
            release,
            drain: has_containers.then(Drain::default),
            has_unnamed_proxy,
            patience: Some(patience),
            writes,
            faults: Faults { races, ..Faults::default() },
            ..schedule
        },
    )
}

#[test]
fn lasting_faults_are_named_in_time_and_the_hints_end_in_health() {
    holds(1000, super::without_forks, schedules());
}

#[test]
#[ignore = "takes many minutes"]
fn many_schedules_with_lasting_faults_end_in_health() {
    super::without_forks(&super::play_many(100_000, schedules));
}
