//! Schedules with faults that last, for the judge of progress in `progress.rs`.

use itertools::Itertools;
use meta0::run::Hindrance;
use proptest::prelude::*;
use proptest::sample::select;

use super::defect::Defect;
use super::examples::{self, complete, options, run};
use super::moment::Moment;
use super::rare::assert_all_hold;
use super::schedule::{Drain, Incident, Leg, Schedule, Scope, Shape};
use super::{assert_holds, holds, tally};
use crate::depth;
use crate::namespace::{Faults, Release, Settings};

/// The first service of two bases leaves, and the next free one joins. Each defect begins after its
/// number of requests.
fn moving(replicas: usize, defects: &[(usize, Defect)]) -> Schedule {
    let incident = |&(gap, defect)| (Moment::After(gap), Incident::Defect(defect));
    let incidents = defects.iter().map(incident).collect();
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

/// One base moves its only replica, while clients write.
fn moving_single_replica(defects: &[(usize, Defect)]) -> Schedule {
    Schedule { bases: vec![Shape::default()], writes: 100, ..moving(1, defects) }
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
    for variant in variants(schedule) {
        // `assert_holds` writes a trace, which takes longer than the schedule itself.
        if tally::play(&variant).verdict.is_err() {
            assert_holds(&variant);
        }
    }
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

/// The job ends a moment before the deadline, so the request that ends the claim is not sent.
#[test]
fn a_container_whose_time_ends_after_its_job_has_the_cause_of_that_job() {
    assert_holds(&Schedule {
        seed: 2255,
        release: Release::V7,
        drain: Some(Drain::default()),
        patience: Some(1),
        writes: 100,
        faults: Faults { races: 20, ..Faults::default() },
        ..moving(3, &[(79, Defect::OrphanNode(0))])
    });
}

#[test]
fn a_receiver_with_a_full_volume_is_named() {
    assert_variants_hold(&moving(3, &[(0, Defect::FullVolume(3))]));
}

#[test]
fn the_dead_proxy_of_a_receiver_is_named() {
    assert_variants_hold(&moving(3, &[(0, Defect::DeadProxy(3))]));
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
fn a_single_replica_survives_a_lost_leave_despite_a_proxy_without_a_flush() {
    for calm in variants(&moving_single_replica(&[])) {
        let routes = tally::play(&calm).routes;
        let leaves = routes.iter().positions(|route| route == "admin/leave");
        for (request, seed) in leaves.tail(2).cartesian_product(0..depth::pick(1, 10)) {
            let with_defects = |defects: &[_]| Schedule {
                seed,
                release: calm.release,
                drain: calm.drain,
                ..moving_single_replica(defects)
            };
            let lost_leave = (request, Defect::LostLeaves(0));
            assert_holds(&Schedule { has_unnamed_proxy: true, ..with_defects(&[lost_leave]) });
            assert_holds(&with_defects(&[(0, Defect::NoFlush), lost_leave]));
        }
    }
}

/// After its restart, the service can't open a file that stores no peers.
#[test]
fn a_single_replica_behind_a_dead_proxy_is_not_taken_for_an_unfinished_creation() {
    let defects = [(0, Defect::HungDisk(0)), (30, Defect::DeadProxy(0))];
    assert_variants_hold(&moving_single_replica(&defects));
}

#[test]
fn each_pair_of_lasting_faults_spares_a_single_replica() {
    let all = KINDS.into_iter().cartesian_product(0..2).map(|(kind, service)| kind(service));
    let all = all.chain([Defect::OrphanNode(0), Defect::NoFlush]).collect_vec();
    let pairs = all.iter().cartesian_product(&all).cartesian_product([(0, 30), (40, 20), (60, 5)]);
    for ((first, second), (start, gap)) in pairs.step_by(depth::pick(211, 1)) {
        assert_variants_hold(&moving_single_replica(&[(start, *first), (gap, *second)]));
    }
}

/// The faults of one service.
const KINDS: [fn(usize) -> Defect; 7] = [
    Defect::Stopped,
    Defect::Frozen,
    Defect::HungDisk,
    Defect::ReadOnlyVolume,
    Defect::FullVolume,
    Defect::LostLeaves,
    Defect::DeadProxy,
];

/// The faults that can begin at any request of a move with this number of replicas.
fn defects(replicas: usize) -> impl Strategy<Value = Defect> {
    prop_oneof![
        5 => (select(KINDS.to_vec()), 0..=replicas).prop_map(|(kind, service)| kind(service)),
        2 => select(vec![Defect::OrphanNode(0), Defect::NoFlush]),
    ]
}

/// A move that begins with damaged files, or that meets one or two faults on its way.
fn faulty_moves() -> impl Strategy<Value = Schedule> {
    select(&[3, 3, 5, 2, 1][..]).prop_flat_map(|replicas| {
        let mut at_start = Vec::new();
        // Without a second copy, a damaged file is a loss that no run causes.
        if replicas > 1 {
            at_start.push(vec![(0, Defect::WipedSlaves)]);
            at_start.push(vec![(0, Defect::ZeroedPages(0))]);
        }
        at_start.push(Vec::new());
        let later = proptest::collection::vec((0..100_usize, defects(replicas)), 1..=2);
        let all = prop_oneof![1 => select(at_start), 4 => later];
        all.prop_map(move |defects| moving(replicas, &defects))
    })
}

prop_compose! {
    fn schedules()(
        schedule in faulty_moves(),
        release in select(&Release::SUPPORTED[..]),
        has_containers in any::<bool>(),
        has_unnamed_proxy in prop::bool::weighted(0.2),
        patience in select(&[60, 15, 1][..]),
        writes in select(&[0, 20, 100][..]),
        races in select(&[0, 20][..]),
        has_defaults in any::<bool>(),
        seed in (0..1_000_000_u32).no_shrink(),
    ) -> Schedule {
        Schedule {
            seed,
            release,
            drain: has_containers.then(Drain::default),
            has_unnamed_proxy,
            has_defaults,
            patience: Some(patience),
            writes,
            faults: Faults { races, ..Faults::default() },
            ..schedule
        }
    }
}

#[test]
fn lasting_faults_are_named_in_time_and_the_hints_end_in_health() {
    holds(1000, super::without_forks, schedules());
}

#[test]
#[ignore = "takes many minutes"]
fn many_schedules_with_lasting_faults_end_in_health() {
    super::play_many(100_000, schedules).assert_only(super::without_forks);
}

/// In turn: a stopped service has no orphan node; the wait for a frozen service leaves a copy behind;
/// and the election of a single replica still names its stopped peer.
#[test]
fn a_report_names_the_fault_behind_an_effect_or_the_service_to_restart() {
    let schedules = [
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {"races": 20}, "is_lasting": true, "jobs": 8, "legs": [{"incidents": [[6,
            {"Defect": {"Stopped": 0}}], [6, {"Defect": {"OrphanNode": 0}}]], "scope":
            "Whole"}], "patience": 15, "release": "V7", "replicas": 3, "seed": 996530, "state":
            "Healthy", "writes": 20}"#,
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {"races": 20}, "is_lasting": true, "jobs": 8, "legs": [{"incidents": [[98,
            {"Defect": {"Frozen": 0}}]], "scope": "Whole"}], "patience": 15, "release":
            "V5_2_3", "replicas": 2, "seed": 535403, "state": "Healthy"}"#,
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {}, "has_unnamed_proxy": true, "is_lasting": true, "jobs": 8, "legs":
            [{"incidents": [[99, {"Defect": {"Stopped": 0}}], [0, {"Defect": {"ReadOnlyVolume":
            1}}]], "scope": "Whole"}], "patience": 60, "release": "V7", "replicas": 1, "seed":
            749467, "state": "Healthy"}"#,
    ];
    for json in schedules {
        assert_holds(&serde_json::from_str(json).unwrap());
    }
}

#[test]
fn a_source_that_stops_before_its_container_is_read_is_named_as_down() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "drain": {}, "faults": {}, "is_lasting": true, "jobs": 8, "legs": [{"incidents":
            [["has, read", {"Defect": {"Stopped": 0}}]], "scope": "Whole"}], "patience": 15,
            "release": "Master", "replicas": 3, "seed": 559758, "state": "Healthy", "writes":
            100}"#,
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "drain": {}, "faults": {}, "is_lasting": true, "jobs": 8, "legs": [{"incidents":
            [["has, read", {"Defect": {"Stopped": 0}}]],
            "scope": "Whole"}], "patience": 1, "release": "Master", "replicas": 1, "seed":
            505323, "state": "Healthy", "writes": 20}"#,
    ]);
}

/// Up to OpenIO 7, a read needs an election. In turn: one of two peers stops before the first read; and
/// it stops later, so that an orphan node blocks the first read of the next command.
#[test]
fn a_container_that_cannot_be_read_without_a_master_names_the_fault_behind_that() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "drain": {}, "is_lasting":
            true, "jobs": 8, "legs": [{"incidents": [["has, read", {"Defect": {"Stopped": 1}}]],
            "scope": "Whole"}], "patience": 15, "release": "V6", "replicas": 2, "seed": 241558,
            "state": "Healthy"}"#,
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "drain": {}, "is_lasting":
            true, "jobs": 8, "legs": [{"incidents": [["read", {"Defect": {"OrphanNode": 0}}],
            ["ask election, read, read", {"Defect": {"Stopped": 1}}]], "scope": "Whole"}],
            "patience": 15, "release": "V4_8", "replicas": 2, "seed": 241558, "state": "Healthy"}"#,
    ]);
}

/// The source keeps its old file, since its disk hangs. Then one of the two peers stops.
#[test]
fn a_source_that_has_left_a_container_does_not_count_for_its_quorum() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "drain": {}, "is_lasting": true, "jobs": 8, "legs": [{"incidents": [["link, link",
            {"Defect": {"HungDisk": 0}}], ["release, claim", {"Defect": {"Stopped": 1}}]],
            "scope": "Whole"}], "patience": 15, "release": "V7", "replicas": 2, "seed": 450493,
            "state": "Healthy", "writes": 100}"#,
    ]);
}

/// In turn: lost requests to leave, and the wait for a stopped master.
#[test]
fn a_fault_that_uses_up_the_patience_is_the_cause() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {"races": 20}, "is_lasting": true, "jobs": 8, "legs": [{"incidents":
            [["ask election", {"Defect": {"LostLeaves": 1}}]], "scope": "Whole"}], "patience":
            1, "release": "V4_8", "replicas": 1, "seed": 204254, "state": "Healthy", "writes":
            100}"#,
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "drain": {}, "faults": {}, "is_lasting": true, "jobs": 8, "legs": [{"incidents":
            [["link, read claims, read claims", {"Defect": {"LostLeaves": 2}}], ["read, read",
            {"Defect": {"Stopped": 1}}]], "scope": "Whole"}], "patience": 1, "release":
            "V5_2_3", "replicas": 2, "seed": 684669, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_peer_that_returns_to_a_restored_base_gets_its_peers_by_a_repeat() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {"races": 20}, "has_unnamed_proxy": true, "is_lasting": true, "jobs": 8,
            "legs": [{"incidents": [["info", {"Defect": {"ReadOnlyVolume": 2}}], ["list",
            {"Defect": {"Stopped": 0}}]], "scope": "Whole"}], "patience": 15, "release":
            "Master", "replicas": 3, "seed": 521270, "state": "Healthy", "writes": 100}"#,
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {}, "is_lasting": true, "jobs": 8, "legs": [{"incidents":
            [["compare meta0, compare meta0", {"Defect": {"Frozen": 0}}], ["info", {"Defect":
            {"Stopped": 2}}]], "scope": "Whole"}], "patience": 60, "release": "V4_8",
            "replicas": 3, "seed": 268680, "state": "Healthy", "writes": 100}"#,
    ]);
}

/// The first run ends when the full volume becomes read-only. That can leave the election of a move
/// undone.
#[test]
fn a_full_volume_is_named_by_the_repeat_of_an_unfinished_move() {
    let moments = (52..72).cartesian_product(66..90).step_by(depth::pick(240, 1));
    for (seed, (start, gap)) in (0..).zip(moments) {
        let defects = [(start, Defect::FullVolume(1)), (gap, Defect::ReadOnlyVolume(1))];
        let faults = Faults { races: 20, ..Faults::default() };
        let (patience, writes) = (Some(1), 100);
        assert_variants_hold(&Schedule { seed, patience, faults, writes, ..moving(3, &defects) });
    }
    let json = r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
        "faults": {"races": 20}, "is_lasting": true, "jobs": 8, "legs": [{"incidents": [[62,
        {"Defect": {"FullVolume": 1}}], [78, {"Defect": {"ReadOnlyVolume": 1}}]], "scope":
        "Whole"}], "patience": 1, "release": "V4_8", "replicas": 3, "seed": 676341, "state":
        "Healthy", "writes": 20}"#;
    assert_holds(&serde_json::from_str(json).unwrap());
}

/// A master whose election still names the dropped service has no majority without the full peer.
#[test]
fn a_base_takes_writes_after_a_repeat_although_one_peer_cannot_catch_up() {
    let new_player = || examples::moving("A0: b c d", Settings::default());
    let mut calm = new_player();
    complete(&mut calm, options(), false);
    let last_link = calm.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
    let removal = calm.routes.iter().position(|route| route == "admin/remove").unwrap();

    for request in (last_link + 1..removal).step_by(depth::pick(3, 1)) {
        let mut player = new_player();
        let base = player.stage.subjects[0].base;
        player.play(&options(), &[(request, Incident::Kill)]).unwrap();
        player.stage.namespace.defects.full.insert(1);
        player.stage.namespace.stop("b:1");
        player.stage.namespace.write(0, base).ok();
        player.stage.namespace.start("b:1");

        let report = run(&mut player, &options()).unwrap();
        let reasons = report.stuck.iter().map(|stuck| &stuck.reason).collect_vec();
        assert_eq!(reasons, [&Hindrance::Behind { service: "b:1".to_owned() }], "{request}");
        assert_eq!(player.stage.namespace.write(0, base), Ok(()), "{request}");
        assert!(player.stage.namespace.file(base, 0).is_some(), "{request}");
    }
}

/// The first run ends with six peers that may all have restarted.
#[test]
fn the_fetches_of_many_peers_do_not_use_up_the_patience() {
    let schedule = moving(5, &[(13, Defect::OrphanNode(0))]);
    assert_variants_hold(&Schedule { seed: 496_396, patience: Some(1), writes: 100, ..schedule });
}
