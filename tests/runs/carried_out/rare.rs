//! Schedules that are too rare for the random ones of a normal test run.
//!
//! Each fault is placed at a [named request](Moment::At), so it stays there if other requests change.

mod containers;
mod former_masters;
mod kept_writes;
mod removals;

use super::assert_holds;
use super::moment::Moment;
use super::operator::Operator;
use super::schedule::Schedule;
use super::watch::Excuse;
use crate::namespace::{Flaw, ForkKind};

/// Plays a schedule, and asserts that each of its faults has struck at a named request. Returns the
/// excuses that it has needed.
#[track_caller]
fn play(schedule: &Schedule) -> Vec<Excuse> {
    let later_legs = schedule.sequel.iter().flat_map(|sequel| &sequel.legs);
    let incidents: Vec<_> =
        schedule.legs.iter().chain(later_legs).flat_map(|leg| &leg.incidents).collect();
    assert!(incidents.iter().all(|(moment, _)| matches!(moment, Moment::At(_))));

    let mut operator = Operator::new(schedule, false);
    operator.play().unwrap();
    assert_eq!(operator.player.struck, incidents.len(), "a fault has not struck");
    operator.player.watch.excused().into_keys().collect()
}

fn parse(json: &str) -> Schedule {
    serde_json::from_str(json).unwrap()
}

#[track_caller]
pub(super) fn assert_all_hold(schedules: &[&str]) {
    for json in schedules {
        let schedule = parse(json);
        assert_holds(&schedule);
        play(&schedule);
    }
}

/// The schedules hold, and reach the limit of the manual that `excuse` stands for.
#[track_caller]
fn assert_all_need(excuse: Excuse, schedules: &[&str]) {
    for json in schedules {
        let schedule = parse(json);
        assert_holds(&schedule);
        assert!(play(&schedule).contains(&excuse), "the limit is not reached");
    }
}

#[test]
fn a_peer_that_missed_a_whole_move_brings_no_old_copy_back() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "jobs": 1, "legs":
            [{"incidents": [["link", {"Down": 1}]], "scope": "Whole"}], "release": "V7",
            "replicas": 3, "seed": 316, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_peer_that_missed_two_moves_leaves_only_copies_that_are_named_as_kept() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "Written"}], "batch": 200, "digits": 1, "jobs":
            1, "legs": [{"incidents": [["leave", {"Down": 4}], ["link", {"Down": 6}]], "scope":
            "Whole"}], "release": "Master", "replicas": 3, "seed": 823, "state": "Healthy",
            "writes": 60}"#,
    ]);
}

#[test]
fn a_lost_request_on_the_way_back_spares_the_data_of_a_dead_base() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written"}], "batch": 200, "digits": 2, "ends_back":
            true, "jobs": 1, "legs": [{"scope": "Whole"}], "release": "V7", "replicas": 2,
            "seed": 280367, "state": {"Dead": {"legs": 1, "services": [1, 2]}}}"#,
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 2, "jobs": 1, "legs":
            [{"scope": "Whole"}, {"is_back": true, "scope": "Whole"}], "release": "Master",
            "replicas": 3, "seed": 33345, "state": {"Dead": {"legs": 1, "services": [0, 1,
            2]}}}"#,
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "jobs": 1, "legs":
            [{"scope": "Whole"}, {"incidents": [["leave", "RequestLost"]], "is_back": true,
            "scope": "Whole"}], "release": "Master", "replicas": 3, "seed": 616, "state":
            {"Dead": {"legs": 1, "services": [0, 1, 2]}}}"#,
    ]);
}

#[test]
fn the_late_link_of_a_killed_run_is_awaited_before_a_removal() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "past": "Written"}, {"more_moves": 1, "past": "Written"}],
            "batch": 200, "digits": 2, "jobs": 8, "legs": [{"incidents": [["compare meta0",
            {"Down": 6}], ["info, info", "Up"], ["ask election", {"Down": 6}], ["read", {"Down":
            8}], ["link, has", "Kill"]], "scope": "Whole"}, {"scope": "Whole"}], "release":
            "V4_8", "replicas": 3, "seed": 65, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_new_address_is_stored_although_the_only_old_slave_is_behind() {
    assert_all_hold(&[r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 2, "faults":
            {"failed_fetches": 10, "races": 10, "writes_between_peers": 10}, "jobs": 1, "legs":
            [{"incidents": [["info", {"Down": 0}], ["flush, ask election", {"Down": 1}]],
            "scope": "Whole"}], "release": "Master", "replicas": 3, "seed": 590366, "state":
            {"Renumbered": [0]}}"#]);
}

#[test]
fn the_late_copy_of_a_killed_run_is_awaited_before_a_replica_is_left_alone() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Stale"}], "batch": 200, "digits": 1, "faults": {"late_copies":
            50, "slow_copies": 25}, "jobs": 8, "legs": [{"incidents": [["link", "Kill"]],
            "scope": "Whole"}], "release": "Master", "replicas": 1, "seed": 5, "state": {"Dead":
            {"legs": 1, "services": [2, 3]}}}"#,
    ]);
}

#[test]
fn known_gap_a_returned_peer_that_a_client_wakes_loses_a_write() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "jobs": 1, "legs":
            [{"incidents": [["link", {"PushLost": 0}], ["flush", "Kill"]], "pause": 100, "scope":
            "Whole"}], "release": "Master", "replicas": 3, "returns_singly": true, "seed": 1,
            "state": {"Dead": {"legs": 1, "services": [0, 1]}}, "writes": 60}"#,
    ]);
}

#[test]
fn an_unused_base_gets_a_peer_while_it_is_created_and_a_service_freezes() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Unused"}], "batch": 1, "digits": 1, "jobs": 1, "legs":
            [{"incidents": [["store peers", {"Freeze": [5, 66]}]], "scope": "Whole"}], "release":
            "V5_2_3", "replicas": 2, "seed": 526, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_base_stays_near_the_row_of_a_frozen_meta0() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "Stale"}], "batch": 200, "digits": 1, "jobs": 1,
            "legs": [{"incidents": [["settings, settings", "Kill"]], "scope": {"Wave": 0}},
            {"incidents": [["list, info, info", "Kill"]], "scope": "Whole"}, {"incidents":
            [["copy", {"FreezeMeta0": 1}]], "scope": "Whole"}], "release": "Master", "replicas":
            3, "seed": 82, "state": "Healthy", "writes": 20}"#,
    ]);
}

#[test]
fn known_gap_a_meta0_that_thaws_while_a_peer_is_behind_loses_a_write() {
    assert_all_need(
        Excuse::Flaw(Flaw::StaleRow),
        &[r#"{"bases": [{"first": 1, "past": "Unused"}, {"past": "Stale"}], "batch": 2,
                "digits": 1, "jobs": 2, "legs": [{"is_back": true, "scope": {"Wave": 1}},
                {"incidents": [["compare meta0", {"FreezeMeta0": 1}], ["read, read, read",
                "LateLink"], ["store peers", {"Down": 5}], ["has, read", {"Down": 0}],
                ["leave, leave", {"Down": 4}], ["store peers", {"Down": 1}], ["info, info",
                "Kill"]], "pause": 100, "scope": "Whole"}, {"incidents": [["compare meta0",
                {"Freeze": [6, 108]}]], "scope": "Whole"}], "patience": 0, "release": "Master",
                "replicas": 3, "seed": 505, "state": "Healthy", "writes": 60}"#],
    );
}

#[test]
fn a_peer_that_missed_a_whole_move_elects_no_master_with_the_dropped_service() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "jobs": 8, "legs":
            [{"incidents": [["link", {"Down": 1}]], "scope": "Whole"}], "release": "V6",
            "replicas": 3, "seed": 130, "state": "Healthy"}"#,
    ]);
}

#[test]
fn dead_peers_that_return_before_a_second_restoration_cost_no_other_write() {
    assert_all_need(
        Excuse::Fork(ForkKind::Restored),
        &[
            r#"{"bases": [{"first": 3, "past": "Written"}], "batch": 200, "digits": 1, "jobs": 8,
                "release": "V7", "replicas": 3, "seed": 166645, "sequel": {"dying": [2, 2, 1],
                "legs": [{"scope": "Whole"}]}, "state": {"Dead": {"legs": 3, "services": [4, 0,
                0, 3]}}}"#,
            r#"{"bases": [{"first": 2, "past": "Written"}], "batch": 200, "digits": 1, "jobs": 1,
                "release": "Master", "replicas": 3, "seed": 126727, "sequel": {"dying": [2, 0,
                2]}, "state": {"Dead": {"legs": 1, "services": [3, 4, 1, 3]}}}"#,
        ],
    );
}

#[test]
fn a_second_plan_spares_the_copies_of_a_write_that_was_cut_off() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Stale"}], "batch": 2, "digits": 1, "ends_back": true,
            "jobs": 8, "release": "V7", "replicas": 3, "returns_singly": true, "seed": 628215,
            "state": {"Dead": {"legs": 0, "services": [3, 4, 0]}}, "writes": 5}"#,
    ]);
}

#[test]
fn five_replicas_are_restored_although_a_dead_peer_has_returned() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "more_moves": 1, "past": "Stale"}], "batch": 1,
            "digits": 1, "faults": {"failed_fetches": 40, "lag": 5, "orphans": 10, "races": 40,
            "split_slaves": 40, "writes_between_peers": 10}, "jobs": 8, "patience": 1, "release":
            "V4_8", "removes_kept": true, "replicas": 5, "returns_singly": true, "seed": 521933,
            "sequel": {"dying": [1, 0, 2], "legs": [{"scope": "Audit"}]}, "state": {"Dead":
            {"legs": 2, "services": [4, 2, 1]}}, "writes": 60}"#,
    ]);
}

#[test]
fn a_survivor_with_an_old_list_leaves_before_a_base_is_restored() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written", "surplus": -1}], "batch": 2, "digits": 1, "jobs": 8,
            "legs": [{"incidents": [["link, has, leave", "Kill"]], "pause": 75, "scope":
            "Whole"}, {"incidents": [["list", {"Down": 6}]], "scope": "Whole"}], "release":
            "Master", "replicas": 3, "seed": 278, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_returned_peer_that_has_fetched_the_empty_base_costs_only_its_own_writes() {
    assert_all_need(
        Excuse::Flaw(Flaw::ReturnedPeer),
        &[r#"{"bases": [{"past": "Written"}], "batch": 1, "digits": 1, "jobs": 2, "legs":
                [{"incidents": [["link", {"PageInstead": 503}], ["list", {"PushLost": 1}],
                ["flush", "Kill"]], "scope": "Whole"}], "release": "V6", "replicas": 2, "seed":
                259327, "state": {"Dead": {"legs": 1, "services": [1, 2, 0, 4]}}, "writes": 60}"#],
    );
}

#[test]
fn a_master_whose_second_peer_is_not_in_the_row_gets_it_linked() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Stale", "surplus": -1}], "batch": 200,
            "digits": 1, "faults": {"failed_fetches": 10}, "jobs": 1, "legs": [{"is_back": true,
            "scope": "Whole"}, {"incidents": [["copy, copy, store peers", "Kill"]], "scope":
            "Whole"}, {"scope": "Whole"}], "release": "Master", "replicas": 2, "seed": 17,
            "state": {"Dead": {"legs": 2, "services": [2]}}}"#,
    ]);
}

#[test]
fn a_base_is_restored_from_the_survivor_that_leaves() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "more_moves": 1, "past": "Stale", "surplus": 1}, {"first": 1,
            "is_only_resized": true, "past": "Written"}, {"first": 1, "past": "Written"}],
            "batch": 200, "digits": 1, "ends_back": true, "faults": {"lag": 5, "orphans": 10,
            "races": 40}, "jobs": 1, "patience": 1, "release": "V7", "replicas": 3, "seed":
            322492, "state": {"Dead": {"legs": 2, "services": [3, 0, 4]}}, "wave": 1}"#,
    ]);
}

#[test]
fn the_late_link_of_a_killed_run_is_awaited_although_it_left_no_old_copy() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}, {"past": "Written"}], "batch": 1,
            "digits": 1, "jobs": 8, "legs": [{"incidents": [["compare meta0", "LateLink"],
            ["ask election", {"Down": 5}], ["link", "ReplyLost"], ["compare meta0", "Kill"]],
            "scope": "Whole"}, {"incidents": [["has", "Up"]], "scope": "Whole"}], "release":
            "V5_2_3", "replicas": 1, "seed": 33, "state": {"Missing": 2}}"#,
    ]);
}

#[test]
fn a_stale_meta0_that_missed_the_first_link_is_updated() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 2, "jobs": 8, "legs": [{"incidents":
            [["list", {"FreezeMeta0": 0}]], "scope": "Whole"}], "release": "V6", "replicas": 3,
            "seed": 27, "state": {"Missing": 1}}"#,
    ]);
}

#[test]
fn the_way_back_waits_for_the_clients_to_stop() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written"}], "batch": 200, "digits": 1, "jobs": 1,
            "legs": [{"scope": "Whole"}, {"is_back": true, "scope": "Whole"}], "release":
            "V5_2_3", "replicas": 3, "seed": 333, "state": {"Dead": {"legs": 1, "services": [2,
            1, 3]}}}"#,
    ]);
}

#[test]
fn an_audit_awaits_the_late_link_of_a_killed_run_before_a_removal() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "past": "Stale", "surplus": 1}, {"first": 1,
            "more_moves": 1, "past": "Written"}, {"first": 2, "more_moves": 2, "past":
            "Written"}], "batch": 2, "digits": 1, "faults": {"failed_fetches": 40, "races": 10,
            "writes_between_peers": 40}, "jobs": 2, "legs": [{"incidents":
            [["leave, ask election", {"FreezeProxy": 81}], ["info", "LateLink"]], "scope":
            "Settle"}, {"incidents": [["store peers, store peers", "RequestLost"],
            ["link, status", {"PageInstead": 502}], ["link, read", "Kill"]], "scope": "Whole"},
            {"scope": "Audit"}], "release": "V7", "replicas": 3, "seed": 581663, "state":
            {"Dead": {"legs": 3, "services": [0]}}}"#,
    ]);
}

#[test]
fn a_dropped_master_leaves_before_a_base_is_restored() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Stale", "surplus": -1}], "batch": 200, "digits": 1, "jobs": 8,
            "legs": [{"incidents": [["leave", {"Down": 0}], ["store peers", {"Down": 1}]],
            "scope": "Whole"}, {"scope": "Whole"}], "release": "Master", "replicas": 3, "seed":
            539, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_former_peer_with_an_orphan_node_is_named_on_the_way_back() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Unused", "surplus": 1}, {"past": "Written"}],
            "batch": 1, "digits": 1, "ends_back": true, "faults": {"orphans": 40}, "jobs": 8,
            "legs": [{"incidents": [["leave, show", {"Down": 3}], ["has", {"Freeze": [6, 50]}],
            ["info", "Kill"]], "scope": "Whole"}, {"incidents": [["status", {"Freeze": [7,
            105]}]], "scope": "Audit"}], "release": "V6", "replicas": 2, "seed": 75, "state":
            "Healthy"}"#,
    ]);
}

#[test]
fn a_master_with_a_new_address_does_not_overtake_peers_that_lack_this_address() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Unused"}, {"past": "Unused"}, {"past": "Unused",
            "surplus": 1}], "batch": 200, "digits": 1, "faults": {"failed_fetches": 10,
            "writes_between_peers": 10}, "jobs": 2, "legs": [{"incidents": [["info", {"Down":
            6}], ["compare meta0", {"FreezeMeta0": 0}], ["list, info", "ReplyLost"],
            ["leave, list", "Kill"]], "scope": "Whole"}], "release": "Master", "replicas": 3,
            "seed": 42, "state": {"Renumbered": [3, 3, 2]}, "writes": 5}"#,
    ]);
}

#[test]
fn a_kept_copy_is_spared_while_the_election_still_names_its_service() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "more_moves": 2, "past": "Stale"}], "batch": 1, "digits": 1,
            "jobs": 8, "legs": [{"incidents": [["fetch, list", "Kill"]], "scope": "Whole"}],
            "release": "Master", "replicas": 3, "seed": 924013, "state": {"Dead": {"legs": 1,
            "services": [4, 3, 1]}}}"#,
    ]);
}

#[test]
fn the_master_of_a_pair_resigns_if_its_dropped_peer_refuses_the_base() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Written"}, {"more_moves": 1, "past": "Written"},
            {"first": 1, "past": "Written"}], "batch": 1, "digits": 1, "faults": {"late_links":
            25, "writes_between_peers": 40}, "jobs": 8, "legs": [{"incidents": [["info",
            {"Freeze": [4, 60]}], ["compare meta0", "Up"],
            ["has, has, has, has, has, has, has, has, has", {"Freeze": [0, 13]}],
            ["has, has, has, has", "ReplyLost"], ["info, info, info", "Kill"]], "pause": 102,
            "scope": "Audit"}, {"incidents": [["info", {"FreezeProxy": 21}],
            ["flush, info, info", {"FreezeMeta0": 0}], ["settings, compare meta0", {"Stall":
            71}], ["info", {"LateCopyAndRestarts": 3}], ["show", "Stop"]], "scope": "Whole"},
            {"incidents": [["settings", {"Down": 7}], ["info", {"Down": 7}]], "scope": "Whole"}],
            "release": "V5_2_3", "replicas": 2, "seed": 274916, "state": "Healthy", "writes":
            20}"#,
    ]);
}

#[test]
fn dead_peers_that_return_with_a_meta0_that_hung_take_no_writes() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Written"}, {"past": "Unused"}], "batch": 2, "digits":
            1, "faults": {"late_links": 25}, "jobs": 1, "legs": [{"incidents": [["status",
            {"FreezeMeta0": 0}], ["list, list", "Kill"]], "scope": "Whole"}], "release": "V7",
            "replicas": 1, "seed": 93, "state": {"Dead": {"legs": 1, "services": [1, 0, 4]}},
            "writes": 60}"#,
    ]);
}

#[test]
fn a_restoration_spares_the_newer_file_of_a_dropped_service() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "is_only_resized": true, "past": "Written", "surplus": 1},
            {"first": 3, "past": "Written"}], "batch": 200, "digits": 1, "jobs": 8, "legs":
            [{"incidents": [["compare meta0", {"Freeze": [6, 64]}]], "scope": "Whole"},
            {"incidents": [["list", {"Freeze": [8, 38]}], ["list", {"Down": 2}]], "scope":
            "Whole"}, {"incidents": [["compare meta0", {"Freeze": [3, 58]}], ["list", {"Down":
            0}]], "is_back": true, "scope": "Whole"}], "release": "Master", "replicas": 2,
            "seed": 80, "state": "Healthy", "writes": 60}"#,
    ]);
}

#[test]
fn the_late_link_of_a_killed_run_is_awaited_before_an_empty_start() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Unused"}, {"first": 3, "past": "Unused"}], "batch": 2, "digits":
            1, "jobs": 8, "legs": [{"incidents": [["list", "LateLink"], ["show", "Kill"]],
            "scope": "Whole"}, {"scope": "Whole"}], "release": "V7", "replicas": 3, "seed": 26,
            "state": {"Dead": {"legs": 2, "services": [1, 0, 2]}}, "writes": 20}"#,
    ]);
}

/// The first link loses its answer after the second base has got its permit.
#[test]
fn an_empty_start_that_waits_for_its_link_yields_to_a_link_without_an_answer() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Unused"}, {"first": 3, "past": "Unused"}], "batch": 2, "digits":
            1, "jobs": 8, "legs": [{"incidents": [["read", {"FreezeProxy": 1}], ["store peers",
            "LateLink"]], "scope": "Whole"}], "release": "V7", "replicas": 3, "seed": 753,
            "state": {"Dead": {"legs": 1, "services": [1, 0, 2]}}, "writes": 60}"#,
    ]);
}

#[test]
fn the_peers_in_the_old_file_of_a_receiver_do_not_block_a_restoration() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written"}], "batch": 2, "digits": 1, "jobs": 1,
            "release": "Master", "replicas": 2, "seed": 719425, "sequel": {"dying": [0, 2, 0],
            "legs": [{"scope": "Audit"}]}, "state": {"Dead": {"legs": 2, "services": [2, 2]}}}"#,
    ]);
}

#[test]
fn a_failed_read_with_a_dropped_master_leaves_no_kept_copy() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 1, "digits": 1, "jobs": 1, "legs":
            [{"incidents": [["link, link, list", "Kill"]], "scope": "Whole"}, {"incidents":
            [["status, read, read", "RequestLost"]], "scope": "Whole"}], "release": "Master",
            "replicas": 2, "seed": 0, "state": "Healthy"}"#,
    ]);
}

/// A meta0 misses the link, and the run is killed before it can update that meta0. No request can stop
/// the dead service from returning. Its writes stay in a kept copy.
#[test]
fn a_dead_peer_of_an_unused_base_takes_writes_after_a_killed_empty_start() {
    assert_all_need(
        Excuse::Flaw(Flaw::ReturnedPeer),
        &[r#"{"bases": [{"past": "Unused"}], "batch": 200, "digits": 1, "jobs": 1, "legs":
            [{"incidents": [["link", {"PushLost": 0}], ["info", "Kill"]], "scope": "Whole"}],
            "release": "V6", "replicas": 1, "seed": 2, "state": {"Dead": {"legs": 1,
            "services": [0]}}, "writes": 60}"#],
    );
}

/// An unused base without a quorum is linked, and its receiver creates a file with the new row. The late
/// link of another base then writes the old row back. The run starts over, and copies to a receiver whose
/// own file makes it a voter. It can't refuse every such file: see
/// `the_peers_in_the_old_file_of_a_receiver_do_not_block_a_restoration`.
#[test]
fn a_restoration_that_a_late_link_undoes_starts_again_and_loses_nothing() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "more_moves": 2, "past": "Written"}, {"more_moves": 2, "past":
            "Unused", "surplus": -1}], "batch": 1, "digits": 1, "jobs": 8, "legs": [{"incidents":
            [["link, link, link, link", "LateLink"]], "scope": "Whole"}], "release": "Master",
            "replicas": 3, "seed": 48, "state": {"Dead": {"legs": 2, "services": [0, 2]}}, "writes": 5}"#,
    ]);
}

/// The kill leaves the new master in the election, while the row has the old services.
#[test]
fn the_checks_of_a_run_do_not_wake_a_base_that_returns_to_its_data() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "faults": {}, "jobs": 1,
            "legs": [{"scope": "Whole"}, {"incidents": [["record in meta0", "RequestLost"],
            ["leave, leave", "Kill"]], "is_back": true, "scope": "Whole"}, {"is_back": true,
            "scope": "Whole"}], "release": "V6", "replicas": 3, "state": {"Dead": {"legs": 1,
            "services": [0, 1, 2]}}}"#,
    ]);
}

#[test]
fn a_move_goes_on_after_the_late_link_of_another_base_has_put_its_row_back() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "is_only_resized": true, "past": "Unused"}, {"first": 2,
            "past": "Written"}], "batch": 1, "digits": 1, "faults": {"late_links": 25, "races":
            40, "slow_copies": 25}, "jobs": 2, "legs": [{"incidents": [["settings, settings",
            {"Freeze": [4, 24]}], ["compare meta0, info, info", {"Down": 3}], ["info",
            "ReplyLost"]], "scope": "Whole"}, {"replayed_links": 1, "scope": "Whole"},
            {"incidents": [["flush", "Up"], ["info, info, info", {"Stall": 27}], ["same", "Up"],
            ["record in meta0", {"PageAfter": 504}]], "scope": "Whole"}], "release": "V7",
            "replicas": 1, "seed": 172185, "state": "Healthy", "writes": 20}"#,
    ]);
}

#[test]
fn a_receiver_that_a_late_link_has_taken_out_of_its_row_is_not_blamed_for_its_proxy() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Unused"}, {"first": 3, "more_moves": 1, "past":
            "Stale"}, {"is_only_resized": true, "past": "Written"}], "batch": 2, "digits": 1,
            "faults": {"split_slaves": 10, "writes_between_peers": 10}, "has_defaults": true,
            "jobs": 2, "legs": [{"incidents":
            [["settings, elect meta0",
            {"PushLost": 1}], ["same", {"Freeze": [3, 62]}], ["record in meta0",
            "RequestLost"], ["record in meta0", "LateLink"], ["compare meta0", "RequestLost"],
            ["compare meta0, compare meta0, compare meta0, compare meta0, compare meta0, compare meta0, compare meta0, compare meta0",
            "RestartMeta0"],
            ["show, show, show, show, show, show, show, show, show, show, show, show, show, show, show",
            {"Down": 5}], ["has, has, has, has, has, has", "Stop"]], "pause": 85, "scope":
            "Whole"}], "patience": 5, "release": "V7", "removes_kept": true, "replicas": 3,
            "seed": 298744, "state": {"Renumbered": [2, 4, 5, 4, 0]}, "wave": 1}"#,
    ]);
}
