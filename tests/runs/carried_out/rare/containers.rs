//! Rare schedules that drain a meta2 service.

use super::{assert_all_hold, parse};
use crate::carried_out::tally;
use crate::namespace::FaultAtRest;

/// The schedule holds once the operator has applied the remedy of the manual to this fault.
#[track_caller]
fn assert_needs_remedy(fault: FaultAtRest, json: &str) {
    assert_all_hold(&[json]);
    assert_eq!(tally::play(&parse(json)).mended, [fault]);
}

#[test]
fn a_meta1_that_thaws_between_a_comparison_and_a_read_gives_no_old_row() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Stale"}], "batch": 2, "digits": 1, "drain": {"is_named": true,
            "other": 3}, "jobs": 1, "legs": [{"incidents": [["store peers", {"FreezeMeta0": 2}],
            ["read", {"Stall": 55}], ["status", "Up"]], "scope": "Whole"}], "release": "Master",
            "replicas": 1, "seed": 121, "state": "Healthy"}"#,
        r#"{"bases": [{"past": "Written", "surplus": 1}, {"past": "Stale"}], "batch": 2,
            "digits": 1, "drain": {"is_named": true, "other": 3}, "faults": {"failed_fetches":
            10, "late_links": 25, "writes_between_peers": 10}, "jobs": 1, "legs": [{"incidents":
            [["show, show, show, show, show", {"FreezeMeta0": 2}],
            ["show, show, show, show, show, show, show, show, show, show, show, show, show, show, show, show",
            {"Stall": 55}], ["read", {"Down": 7}], ["has, has, show, show", "Up"]], "scope":
            "Whole"}], "release": "Master", "replicas": 1, "seed": 8, "state": "Healthy"}"#,
    ]);
}

#[test]
fn the_page_of_a_load_balancer_does_not_show_that_its_proxy_runs() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 1, "digits": 1, "drain": {"has_receiver":
            true, "other": 1}, "jobs": 8, "legs": [{"incidents": [["store peers", {"FreezeProxy":
            102}], ["same", {"PageAfter": 502}]], "scope": "Whole"}], "release": "V7",
            "replicas": 2, "seed": 697707, "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_receiver_that_was_down_when_a_killed_run_took_its_move_back_is_emptied_by_name() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 1, "digits": 1, "drain": {"has_receiver":
            true, "is_named": true, "other": 3}, "jobs": 1, "legs": [{"incidents": [["link",
            {"Down": 6}], ["link, has", "Kill"]], "scope": "Whole"}], "release": "V7",
            "replicas": 3, "seed": 14819, "state": "Healthy", "writes": 5}"#,
    ]);
}

/// `a` thaws after its move, and is the master during the next move. That move keeps its copy.
#[test]
fn the_kept_copy_of_a_container_leaves_its_service_and_its_index_on_request() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}], "batch": 200, "digits": 1,
            "drain": {"is_named": true, "other": 1}, "faults": {"races": 40}, "jobs": 8, "legs":
            [{"incidents": [["link, leave, leave, status", {"Freeze": [0, 61]}], ["read claims",
            "Stop"]], "scope": "Whole"}, {"incidents": [["copy", {"Down": 2}]], "is_back": true,
            "scope": "Whole"}], "release": "Master", "replicas": 3, "seed": 18, "state":
            "Healthy", "writes": 5}"#,
    ]);
}

/// A client writes while one peer is frozen, so the other two wait behind its orphan node.
#[test]
fn a_container_moves_after_the_thaw_of_a_peer_with_an_orphan_node() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written", "surplus": -1}, {"past": "Written"}], "batch": 1,
            "digits": 1, "drain": {"has_receiver": true, "other": 3}, "faults": {"late_links": 25,
            "orphans": 40, "writes_between_peers": 40}, "jobs": 1, "legs": [{"incidents":
            [["settings", {"Down": 7}]], "is_back": true, "scope": "Whole"}, {"incidents":
            [["settings", {"Down": 0}], ["settings", {"Freeze": [1, 7]}]], "scope": "Whole"}],
            "release": "V7", "replicas": 3, "seed": 964074, "state": "Healthy"}"#,
    ]);
}

/// The run is killed after the removal. Instead of the same command, the operator starts a move that
/// brings the container back.
#[test]
fn a_container_that_returns_before_its_killed_move_is_repeated_is_indexed() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 1, "drain": {"other": 1},
            "jobs": 1, "legs": [{"incidents": [["remove, has", "Kill"]], "scope": "Whole"},
            {"is_back": true, "scope": "Whole"}], "release": "Master", "replicas": 3, "seed": 2,
            "state": "Healthy"}"#,
    ]);
}

#[test]
fn a_receiver_that_was_taken_back_is_named_for_its_orphan_node() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "past": "Written", "surplus": 1}], "batch": 1,
            "digits": 1, "drain": {"has_receiver": true, "other": 1}, "faults": {"orphans": 40,
            "races": 10}, "jobs": 2, "legs": [{"incidents": [["read, read, read", "ReplyLost"],
            ["fetch", {"Freeze": [1, 85]}], ["has, has, has, has", {"Freeze": [5, 18]}]],
            "is_back": true, "pause": 37, "scope": "Whole"}], "patience": 20, "release":
            "Master", "replicas": 3, "seed": 411990, "state": "Healthy", "writes": 60}"#,
    ]);
}

#[test]
fn a_move_from_another_service_indexes_no_receiver_that_can_be_taken_back() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written"}, {"is_only_resized": true, "past":
            "FileLost"}, {"first": 1, "is_only_resized": true, "past": "Written"}], "batch":
            200, "digits": 1, "drain": {"from": 1, "is_named": true, "other": 3}, "faults":
            {"failed_fetches": 10, "races": 40}, "jobs": 1, "legs": [{"incidents":
            [["link, show, show", "Stop"]], "removes_kept": true, "scope": "Whole"},
            {"incidents": [["read, show, show", "ReplyLost"], ["show", {"Stall": 49}],
            ["status", {"LateCopyAndRestarts": 1}], ["copy", {"PageAfter": 503}],
            ["fetch, show, show", "Kill"]], "pause": 19, "scope": "Whole"}, {"incidents":
            [["settings", {"Down": 0}], ["show, show, show", {"Stall": 27}]], "is_back": true,
            "pause": 80, "removes_kept": true, "scope": "Settle"}], "patience": 5, "release":
            "V5_2_3", "replicas": 2, "seed": 1, "state": "Healthy", "writes": 60}"#,
    ]);
}

#[test]
fn two_lost_requests_do_not_make_a_disk_seem_to_hang() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "past": "Written", "surplus": -1}], "batch":
            200, "digits": 1, "drain": {"from": 1, "other": 4}, "faults": {}, "jobs": 8, "legs":
            [{"incidents": [["settings", {"Down": 7}], ["info", {"Freeze": [6, 66]}],
            ["index, info", {"Down": 7}], ["has", {"PageAfter": 503}], ["has", "RequestLost"]],
            "replayed_links": 255, "scope": "Whole"}], "release": "V6", "replicas": 3, "seed":
            753599, "state": "Healthy", "writes": 20}"#,
    ]);
}

#[test]
fn a_master_that_its_slaves_outrun_after_a_move_needs_an_election() {
    assert_needs_remedy(
        FaultAtRest::OutrunMaster,
        r#"{"bases": [{"past": "Stale", "surplus": 1}], "batch": 1, "digits": 1, "drain":
            {"is_named": true, "other": 3}, "faults": {"failed_fetches": 40, "races": 10},
            "jobs": 1, "legs": [{"scope": "Whole"}, {"incidents": [["info, info", {"Down": 3}],
            ["read", {"Down": 4}]], "scope": "Audit"}], "release": "Master", "replicas": 3,
            "seed": 5, "state": "Healthy", "writes": 20}"#,
    );
}

#[test]
fn a_source_that_freezes_twice_and_leaves_orphan_nodes_is_drained() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "Written", "surplus": -1}, {"past": "Stale"},
            {"past": "Written"}], "batch": 1, "digits": 1, "drain": {"is_named": true, "other":
            3}, "faults": {"failed_fetches": 10, "late_links": 25, "orphans": 10, "races": 10,
            "split_slaves": 10}, "jobs": 2, "legs": [{"incidents": [["has", {"PageAfter": 503}],
            ["link, show, show, show, show, show, show, show, show, show", {"PageAfter": 502}],
            ["show, show, show, show, show, show, show, show, show, show, show, show", {"Down":
            7}], ["has, has", {"Freeze": [0, 119]}]], "scope": "Whole"}, {"incidents": [["show",
            {"Down": 8}], ["status, show, show, show, show, show", {"Freeze": [0, 104]}]],
            "scope": "Whole"}, {"incidents":
            [["read claims, read claims, read claims, read claims, read claims, read claims",
            {"Freeze": [8, 4]}]], "pause": 9, "scope": "Audit"}], "release": "V6", "replicas":
            3, "seed": 272, "state": "Healthy", "writes": 5}"#,
    ]);
}
