//! Schedules that are too rare for the random ones of a normal test run.

use super::assert_holds;

#[track_caller]
fn assert_all_hold(schedules: &[&str]) {
    for schedule in schedules {
        assert_holds(&serde_json::from_str(schedule).unwrap());
    }
}

#[test]
fn a_peer_that_missed_a_whole_move_brings_no_old_copy_back() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "past": "Written"}, {"first": 3, "past": "Written"}], "batch":
            200, "digits": 2, "faults": {"writes_between_peers": 10}, "jobs": 1, "legs":
            [{"incidents": [[1, {"Down": 6}], [65, "Kill"]], "pause": 1, "scope": "Whole"},
            {"scope": "Whole"}, {"incidents": [[3, {"Down": 6}], [0, {"Stall": 1}], [0, {"Down":
            0}], [0, {"Down": 5}]], "scope": "Whole"}], "release": "V7", "replicas": 3, "seed":
            894163, "state": "Healthy", "writes": 60}"#,
    ]);
}

#[test]
fn a_peer_that_missed_two_moves_leaves_only_copies_that_are_named_as_kept() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "Written"}], "batch": 200, "digits": 2, "jobs":
            1, "legs": [{"incidents": [[2, {"Down": 3}], [21, "Up"], [0, {"Down": 8}]], "scope":
            "Whole"}, {"incidents": [[35, "RequestLost"], [19, "ReplyLost"], [5, {"Down": 7}], [7,
            "ReplyLost"]], "scope": "Whole"}], "release": "Master", "replicas": 3, "seed": 224182,
            "state": "Healthy", "writes": 5}"#,
        r#"{"bases": [{"more_moves": 2, "past": "Written"}], "batch": 200, "digits": 2, "jobs":
            1, "legs": [{"incidents": [[24, "Up"], [25, "Up"], [7, "Up"], [5, "Up"], [21, {"Down":
            3}]], "scope": "Whole"}, {"incidents": [[1, {"Down": 0}], [3, "Up"], [2, {"Down": 7}],
            [13, {"Down": 3}], [0, {"Down": 4}]], "scope": "Whole"}], "release": "V7", "replicas":
            3, "seed": 261489, "state": "Healthy"}"#,
        r#"{"bases": [{"past": "Written"}, {"more_moves": 1, "past": "Written"}], "batch": 200,
            "digits": 2, "faults": {"lag": 5}, "jobs": 1, "legs": [{"incidents": [[0, {"Down":
            6}], [6, {"Down": 1}]], "scope": "Whole"}, {"incidents": [[0, {"Down": 3}], [2,
            {"Down": 4}], [9, "Up"], [0, {"Down": 3}], [0, {"Down": 1}], [2, "Up"]], "scope":
            "Whole"}], "release": "V7", "replicas": 3, "seed": 745122, "state": {"Missing": 1}}"#,
    ]);
}

#[test]
fn a_lost_request_on_the_way_back_spares_the_data_of_a_dead_base() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written", "surplus": -1}, {"past": "Written"}],
            "batch": 200, "digits": 2, "faults": {"lag": 5}, "jobs": 1, "legs": [{"scope":
            "Whole"}, {"scope": "Whole"}, {"incidents": [[35, "RequestLost"]], "is_back": true,
            "scope": {"Wave": 0}}], "release": "V7", "replicas": 3, "seed": 966809, "state":
            {"Dead": {"legs": 2, "services": [2, 1]}}}"#,
        r#"{"bases": [{"first": 1, "past": "Written"}, {"first": 1, "past": "Written"}, {"past":
            "Written", "surplus": -1}], "batch": 200, "digits": 2, "ends_back": true, "jobs": 1,
            "legs": [{"incidents": [[10, {"Stall": 9}]], "scope": "Whole"}, {"scope": "Whole"},
            {"incidents": [[2, "RequestLost"], [26, "RequestLost"]], "is_back": true, "scope":
            "Whole"}], "release": "V7", "replicas": 2, "seed": 280367, "state": {"Dead": {"legs":
            2, "services": [1, 2]}}}"#,
        r#"{"bases": [{"past": "Written"}], "batch": 200, "digits": 2, "jobs": 1, "legs":
            [{"scope": "Whole"}, {"incidents": [[18, "RequestLost"]], "is_back": true, "scope":
            "Whole"}], "release": "Master", "replicas": 3, "seed": 33345, "state": {"Dead":
            {"legs": 1, "services": [0, 1, 2]}}}"#,
    ]);
}

#[test]
fn the_late_link_of_a_killed_run_is_awaited_before_a_removal() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "past": "Written"}, {"first": 2, "past": "Written"}, {"first":
            3, "past": "Unused"}], "batch": 1, "digits": 2, "jobs": 2, "legs": [{"incidents": [[2,
            "Up"], [18, "Kill"]], "scope": "Whole"}, {"incidents": [[5, {"Down": 2}], [36, "Up"],
            [4, {"Down": 3}], [1, {"Down": 1}], [19, {"Down": 2}]], "scope": "Whole"}], "release":
            "V4_8", "replicas": 1, "seed": 175570, "state": "Healthy", "writes": 20}"#,
        r#"{"bases": [{"first": 2, "past": "Written", "surplus": -1}, {"more_moves": 1, "past":
            "Written"}], "batch": 200, "digits": 2, "faults": {"lag": 5}, "jobs": 8, "legs":
            [{"incidents": [[2, {"Down": 6}], [3, {"Down": 1}], [2, "Up"], [2, "Up"], [0, {"Down":
            6}], [26, {"Down": 8}], [6, "Kill"]], "scope": "Whole"}, {"scope": "Whole"}],
            "release": "V4_8", "replicas": 3, "seed": 850189, "state": "Healthy", "wave": 1,
            "writes": 5}"#,
    ]);
}

#[test]
fn a_new_address_is_stored_although_the_only_old_slave_is_behind() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written", "surplus": -1}, {"past": "Written"}],
            "batch": 200, "digits": 2, "faults": {"failed_fetches": 10, "races": 10,
            "writes_between_peers": 10}, "jobs": 1, "legs": [{"incidents": [[3, {"Down": 0}], [17,
            {"Down": 1}], [0, "Kill"]], "scope": "Whole"}], "release": "Master", "replicas": 3,
            "seed": 777650, "state": {"Renumbered": [0]}}"#,
    ]);
}

#[test]
fn the_late_copy_of_a_killed_run_is_awaited_before_a_replica_is_left_alone() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written"}, {"past": "Written"}, {"past": "Stale", "surplus": 1}],
            "batch": 200, "digits": 2, "faults": {"late_copies": 50, "slow_copies": 25}, "jobs":
            8, "legs": [{"incidents": [[1, {"Stall": 0}], [3, {"Down": 0}], [5, {"Down": 0}], [18,
            "Kill"]], "scope": "Whole"}, {"incidents": [[18, {"Down": 0}]], "scope": "Whole"}],
            "release": "Master", "replicas": 1, "seed": 658289, "state": {"Dead": {"legs": 1,
            "services": [2, 3]}}, "writes": 60}"#,
    ]);
}

#[test]
fn a_returned_peer_that_a_client_wakes_loses_only_what_the_manual_says() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "FileLost", "surplus": 1}, {"is_only_resized": true, "past":
            "Stale"}], "batch": 200, "digits": 1, "faults": {"orphans": 40, "races": 10,
            "writes_between_peers": 40}, "jobs": 2, "legs": [{"incidents": [[1, {"PageInstead":
            504}], [5, {"FreezeProxy": 51}], [2, {"Down": 2}], [0, "Up"], [5,
            {"LateCopyAndRestarts": 2}], [0, "Up"], [27, {"Freeze": [5, 4]}]], "pause": 32,
            "scope": "Whole"}, {"incidents": [[5, {"Down": 6}], [43, "Kill"]], "is_back": true,
            "pause": 102, "scope": "Whole"}, {"incidents": [[3, {"PageAfter": 503}], [4, "Up"],
            [11, {"PageInstead": 502}], [0, {"Down": 2}], [84, "Kill"]], "scope": "Settle"}],
            "release": "Master", "replicas": 3, "returns_singly": true, "seed": 160787, "state":
            {"Dead": {"legs": 2, "services": [1, 0]}}}"#,
    ]);
}

#[test]
fn an_unused_base_gets_a_peer_while_it_is_created_and_a_service_freezes() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "Unused"}, {"first": 2,
            "past": "Written"}, {"first": 2, "is_only_resized": true, "past": "Unused"}], "batch":
            1, "digits": 1, "faults": {"lag": 5, "races": 10, "writes_between_peers": 40}, "jobs":
            1, "legs": [{"incidents": [[1, {"Stall": 17}], [21, {"LateCopyAndRestarts": 2}], [25,
            {"Freeze": [4, 66]}]], "replayed_links": 3, "scope": "Whole"}, {"incidents": [[0,
            {"Down": 3}], [4, {"FreezeProxy": 25}], [0, {"Down": 3}], [12, {"Down": 0}], [1,
            "ReplyLost"], [5, {"Stall": 0}], [63, "Kill"]], "pause": 41, "scope": "Whole"}],
            "release": "V5_2_3", "replicas": 2, "returns_singly": true, "seed": 514258, "state":
            "Healthy", "wave": 2}"#,
    ]);
}

#[test]
fn a_base_stays_near_the_row_of_a_frozen_meta0() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "more_moves": 2, "past": "Stale"}],
            "batch": 200, "digits": 1, "faults": {"lag": 5}, "jobs": 1, "legs": [{"incidents":
            [[1, "Kill"]], "scope": {"Wave": 0}}, {"incidents": [[9, "Kill"]], "is_back": true,
            "scope": "Whole"}, {"incidents": [[12, {"PageInstead": 502}], [5, {"FreezeMeta0":
            1}]], "pause": 69, "replayed_links": 1, "scope": "Whole"}], "release": "Master",
            "removes_kept": true, "replicas": 3, "seed": 636710, "state": "Healthy", "writes":
            20}"#,
    ]);
}

#[test]
fn a_meta0_that_thaws_beside_a_peer_that_is_behind_loses_only_what_the_manual_says() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "Unused"}, {"past": "Stale"}],
            "batch": 2, "digits": 1, "faults": {"lag": 5, "late_copies": 50, "slow_copies": 25,
            "split_slaves": 40, "writes_between_peers": 10}, "jobs": 2, "legs": [{"is_back": true,
            "scope": {"Wave": 1}}, {"incidents": [[0, {"FreezeMeta0": 1}], [23, "LateLink"], [5,
            {"Down": 5}], [4, {"Stall": 19}], [17, {"Down": 0}], [4, {"Down": 4}], [28, {"Down":
            1}], [31, "Kill"]], "pause": 100, "removes_kept": true, "scope": "Whole"},
            {"incidents": [[5, {"Freeze": [6, 108]}], [3, {"PushLost": 2}], [38, {"Freeze": [4,
            49]}], [27, {"Stall": 55}], [27, "Up"], [0, "Up"], [6, {"FreezeProxy": 66}], [56,
            "Kill"]], "is_back": true, "removes_kept": true, "scope": "Whole"}], "patience": 0,
            "release": "Master", "removes_kept": true, "replicas": 3, "seed": 102315, "state":
            "Healthy", "writes": 60}"#,
    ]);
}

#[test]
fn a_peer_that_missed_a_whole_move_elects_no_master_with_the_dropped_service() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "Written"}], "batch": 200,
            "digits": 1, "faults": {"lag": 5, "orphans": 40, "races": 40, "writes_between_peers":
            40}, "jobs": 8, "legs": [{"incidents": [[25, "RequestLost"], [5, {"Down": 2}], [18,
            "ReplyLost"]], "pause": 28, "scope": "Whole"}, {"incidents": [[1, {"Down": 6}], [30,
            {"Down": 8}], [3, {"Down": 3}], [36, {"Down": 0}], [78, "Kill"]], "scope": "Whole"},
            {"incidents": [[10, {"Freeze": [7, 89]}], [24, "Stop"]], "scope": "Audit"}],
            "release": "V6", "replicas": 3, "seed": 548569, "state": "Healthy", "writes": 60}"#,
    ]);
}

#[test]
fn dead_peers_that_return_before_a_second_restoration_cost_no_other_write() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "Written"}], "batch": 200, "digits": 1, "ends_back":
            true, "faults": {"failed_fetches": 10, "writes_between_peers": 10}, "jobs": 8, "legs":
            [{"incidents": [[0, "Up"], [15, "Kill"]], "scope": "Whole"}], "patience": 5,
            "release": "V7", "replicas": 3, "seed": 336581, "sequel": {"dying": [2, 2, 1], "legs":
            [{"incidents": [[39, {"PageInstead": 503}], [39, {"FreezeProxy": 44}], [4,
            "RequestLost"], [11, "Kill"]], "is_back": true, "scope": "Whole"}]}, "state": {"Dead":
            {"legs": 4, "services": [4, 0, 0, 3]}}, "wave": 1, "writes": 60}"#,
        r#"{"bases": [{"first": 2, "past": "FileLost"}], "batch": 200, "digits": 1, "faults":
            {"lag": 5, "late_links": 25, "writes_between_peers": 40}, "jobs": 1, "legs":
            [{"incidents": [[36, {"FreezeProxy": 82}], [0, {"Down": 5}], [0, {"Stall": 36}], [12,
            {"Down": 7}], [1, "Up"]], "pause": 115, "scope": "Audit"}, {"incidents": [[3,
            "ReplyLost"], [2, {"Freeze": [4, 44]}], [0, "ReplyLost"], [39, {"PageInstead": 503}],
            [14, {"Freeze": [5, 87]}], [6, "Up"], [68, "Kill"]], "scope": "Whole"}, {"incidents":
            [[1, {"PageInstead": 502}], [41, "Kill"]], "scope": "Whole"}], "release": "Master",
            "replicas": 3, "returns_singly": true, "seed": 818269, "sequel": {"dying": [2, 0, 2]},
            "state": {"Dead": {"legs": 4, "services": [3, 4, 1, 3]}}, "wave": 2, "writes": 60}"#,
    ]);
}

#[test]
fn a_second_plan_spares_the_copies_of_a_write_that_was_cut_off() {
    assert_all_hold(&[
        r#"{"allows_changed": true, "bases": [{"first": 3, "more_moves": 1, "past": "Stale"},
            {"past": "FileLost"}, {"is_only_resized": true, "past": "Unused", "surplus": -1}],
            "batch": 2, "digits": 1, "ends_back": true, "faults": {"failed_fetches": 40,
            "late_links": 25, "races": 10}, "jobs": 8, "legs": [{"incidents": [[11, "Up"], [33,
            {"PageAfter": 502}], [37, "LateLink"], [88, "Kill"]], "pause": 60, "scope": "Whole"},
            {"incidents": [[5, {"LateCopyAndRestarts": 1}], [3, {"PageInstead": 502}], [16,
            {"Freeze": [1, 99]}], [29, "Kill"]], "scope": "Settle"}, {"incidents": [[2,
            {"FreezeProxy": 3}], [4, "LateCopy"], [4, {"Down": 1}], [2, {"Down": 3}], [18,
            {"LateCopyAndRestarts": 1}], [24, "LateCopy"], [0, {"PageAfter": 504}], [3, "Kill"]],
            "is_back": true, "pause": 91, "scope": "Whole"}], "release": "V7", "removes_kept":
            true, "replicas": 3, "returns_singly": true, "seed": 846759, "sequel": {"legs":
            [{"incidents": [[11, {"Down": 4}], [20, {"PageInstead": 502}], [3, {"Down": 2}], [24,
            "RequestLost"], [3, {"Down": 4}], [3, "Up"]], "scope": "Settle"}]}, "state": {"Dead":
            {"legs": 2, "services": [3, 4, 0]}}, "writes": 5}"#,
    ]);
}

#[test]
fn five_replicas_are_restored_although_a_dead_peer_has_returned() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "more_moves": 1, "past": "Stale"}], "batch": 1,
            "digits": 1, "faults": {"failed_fetches": 40, "lag": 5, "orphans": 10, "races": 40,
            "split_slaves": 40, "writes_between_peers": 10}, "jobs": 8, "patience": 1, "release":
            "V4_8", "removes_kept": true, "replicas": 5, "returns_singly": true, "seed": 521933,
            "sequel": {"dying": [1, 0, 2], "legs": [{"incidents": [[4, {"Freeze": [8, 110]}], [80,
            "Stop"]], "scope": "Audit"}]}, "state": {"Dead": {"legs": 2, "services": [4, 2, 1]}},
            "writes": 60}"#,
    ]);
}

#[test]
fn a_survivor_with_an_old_list_leaves_before_a_base_is_restored() {
    assert_all_hold(&[
        r#"{"bases": [{"past": "Written", "surplus": -1}], "batch": 2, "digits": 1, "faults":
            {"failed_fetches": 10, "orphans": 10}, "jobs": 8, "legs": [{"incidents": [[32,
            {"PushLost": 1}], [13, {"LateCopyAndRestarts": 3}], [3, {"Down": 0}], [1, {"Down":
            4}], [1, {"PushLost": 2}], [27, "Up"], [1, {"PageInstead": 503}], [7, "Kill"]],
            "pause": 75, "scope": "Whole"}, {"incidents": [[1, {"Down": 2}], [26, {"PageAfter":
            504}], [2, "RequestLost"]], "pause": 90, "scope": "Whole"}], "patience": 1,
            "release": "Master", "replicas": 3, "seed": 26853, "state": "Healthy", "wave": 1,
            "writes": 5}"#,
        r#"{"allows_changed": true, "bases": [{"first": 2, "past": "Written", "surplus": -1}],
            "batch": 200, "digits": 1, "faults": {"lag": 5, "races": 40, "split_slaves": 40,
            "writes_between_peers": 10}, "jobs": 1, "legs": [{"incidents": [[3, {"Stall": 62}],
            [32, {"PushLost": 2}], [33, "ReplyLost"], [5, {"PageAfter": 503}], [98, "Kill"]],
            "pause": 60, "scope": "Whole"}, {"incidents": [[5, {"Down": 6}], [71, "Kill"]],
            "scope": "Whole"}, {"incidents": [[0, {"Down": 7}], [2, {"Down": 3}], [46, "Stop"]],
            "pause": 1, "scope": "Whole"}], "release": "V4_8", "removes_kept": true, "replicas":
            3, "returns_singly": true, "seed": 786819, "state": "Healthy", "wave": 2, "writes":
            60}"#,
    ]);
}

#[test]
fn a_returned_peer_that_has_fetched_the_empty_base_costs_only_its_own_writes() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "Written"}, {"first": 1,
            "is_only_resized": true, "past": "Written"}], "batch": 1, "digits": 1, "ends_back":
            true, "faults": {"failed_fetches": 40, "races": 40, "split_slaves": 10,
            "writes_between_peers": 40}, "jobs": 2, "legs": [{"incidents": [[1, "Up"], [2,
            {"PageInstead": 503}], [3, {"FreezeProxy": 49}], [31, {"PushLost": 1}], [0, {"Down":
            6}], [77, "Kill"]], "scope": "Whole"}, {"incidents": [[98, "Kill"]], "pause": 108,
            "scope": "Settle"}], "patience": 0, "release": "V6", "replicas": 2, "seed": 728555,
            "sequel": {"dying": [2, 1, 0], "legs": [{"incidents": [[25, "Up"], [4, {"PageAfter":
            502}], [35, "ReplyLost"], [0, "Up"], [2, "LateLink"], [4, {"Down": 2}], [4, "Up"],
            [14, "Kill"]], "scope": {"Wave": 1}}]}, "state": {"Dead": {"legs": 1, "services": [1,
            2, 0, 4]}}, "wave": 2, "writes": 60}"#,
    ]);
}

#[test]
fn a_master_whose_second_peer_is_not_in_the_row_gets_it_linked() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "FileLost"}, {"past": "Stale", "surplus": -1},
            {"past": "Stale", "surplus": 1}], "batch": 200, "digits": 1, "faults":
            {"failed_fetches": 10, "late_links": 25, "split_slaves": 10}, "jobs": 1, "legs":
            [{"incidents": [[5, {"LateCopyAndRestarts": 2}], [32, {"Down": 0}], [14,
            {"FreezeProxy": 80}], [2, {"Freeze": [0, 65]}], [27, "ReplyLost"], [3, "Kill"]],
            "is_back": true, "pause": 58, "scope": "Whole"}, {"incidents": [[22, {"Down": 8}],
            [17, "Up"], [33, {"Freeze": [3, 58]}], [18, {"PageInstead": 502}], [30, "Up"], [23,
            "Kill"]], "removes_kept": true, "replayed_links": 255, "scope": "Whole"},
            {"incidents": [[11, {"Freeze": [4, 119]}], [6, "Up"], [2, "ReplyLost"], [16, {"Down":
            6}]], "is_back": true, "pause": 18, "scope": "Whole"}], "release": "Master",
            "removes_kept": true, "replicas": 2, "returns_singly": true, "seed": 443056, "state":
            {"Dead": {"legs": 2, "services": [2]}}, "wave": 1}"#,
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
        r#"{"allows_changed": true, "bases": [{"first": 1, "past": "Written"}, {"first": 1,
            "past": "Written"}, {"first": 3, "is_only_resized": true, "more_moves": 2, "past":
            "Written"}], "batch": 1, "digits": 1, "ends_back": true, "faults": {"split_slaves":
            10, "writes_between_peers": 40}, "jobs": 8, "legs": [{"incidents": [[8, "LateLink"],
            [5, {"Down": 5}], [4, "ReplyLost"], [2, {"Freeze": [8, 51]}], [5, "ReplyLost"], [21,
            "Kill"]], "replayed_links": 3, "scope": "Whole"}, {"incidents": [[26, {"Down": 5}],
            [17, "Up"], [33, {"LateCopyAndRestarts": 2}], [25, {"Freeze": [4, 8]}], [32,
            "ReplyLost"], [24, "Kill"]], "scope": "Whole"}, {"incidents": [[34, {"Down": 1}], [0,
            {"Stall": 83}], [30, {"Down": 6}]], "pause": 90, "scope": "Settle"}], "release":
            "V5_2_3", "removes_kept": true, "replicas": 1, "returns_singly": true, "seed":
            207129, "state": {"Missing": 2}, "writes": 60}"#,
        r#"{"allows_changed": true, "bases": [{"first": 3, "is_only_resized": true, "past":
            "Stale", "surplus": -1}, {"first": 3, "more_moves": 1, "past": "Written"}], "batch":
            2, "digits": 1, "faults": {"failed_fetches": 40, "orphans": 40, "races": 10,
            "split_slaves": 40}, "jobs": 1, "legs": [{"incidents": [[33, "LateLink"], [27,
            "Kill"]], "scope": "Whole"}, {"incidents": [[3, {"Freeze": [3, 4]}]], "is_back":
            true, "pause": 21, "scope": "Whole"}, {"incidents": [[3, {"PageInstead": 504}], [1,
            {"Down": 0}], [1, {"Freeze": [8, 119]}], [23, "Kill"]], "is_back": true,
            "removes_kept": true, "scope": "Audit"}], "patience": 0, "release": "V7",
            "removes_kept": true, "replicas": 2, "returns_singly": true, "seed": 331368, "state":
            "Healthy", "writes": 5}"#,
    ]);
}

#[test]
fn a_stale_meta0_that_missed_the_first_link_is_updated() {
    assert_all_hold(&[r#"{"bases": [{"first": 1, "past": "FileLost", "surplus": -1}], "batch": 2,
            "ends_back": true, "faults": {"late_links": 25, "orphans": 10, "races": 10,
            "writes_between_peers": 10}, "jobs": 8, "legs": [{"incidents": [[77, "Kill"]],
            "pause": 17, "scope": "Audit"}, {"incidents": [[2, {"FreezeMeta0": 0}], [2, {"Down":
            2}], [23, "Kill"]], "replayed_links": 3, "scope": "Whole"}, {"incidents": [[2,
            {"Down": 7}], [31, {"FreezeMeta0": 1}]], "removes_kept": true, "scope": "Whole"}],
            "patience": 5, "release": "V6", "removes_kept": true, "replicas": 3,
            "returns_singly": true, "seed": 41011, "state": {"Missing": 1}, "wave": 1}"#]);
}

#[test]
fn the_way_back_waits_for_the_clients_to_stop() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "Written"}, {"first": 1,
            "is_only_resized": true, "more_moves": 1, "past": "Written"}], "batch": 200,
            "digits": 1, "faults": {"failed_fetches": 40, "late_links": 25, "races": 10,
            "split_slaves": 40, "writes_between_peers": 40}, "jobs": 1, "legs": [{"incidents":
            [[0, {"Down": 4}], [56, "Kill"]], "pause": 86, "scope": "Whole"}, {"incidents":
            [[39, {"PageInstead": 502}], [23, {"PageInstead": 503}], [18, "RequestLost"], [93,
            "Kill"]], "is_back": true, "scope": "Whole"}, {"incidents": [[5, {"Stall": 27}],
            [30, {"Down": 3}], [2, {"Down": 4}], [4, "LateLink"], [5, {"PageAfter": 503}], [1,
            {"Stall": 62}]], "pause": 22, "replayed_links": 255, "scope": "Whole"}], "patience":
            0, "release": "V5_2_3", "removes_kept": true, "replicas": 3, "returns_singly": true,
            "seed": 450693, "sequel": {"dying": [0, 2], "legs": [{"incidents": [[2, "Up"], [5,
            {"FreezeProxy": 18}], [2, "Up"]], "is_back": true, "scope": "Settle"}]}, "state":
            {"Dead": {"legs": 1, "services": [2, 1, 3]}}, "wave": 2, "writes": 60}"#,
    ]);
}

#[test]
fn an_audit_awaits_the_late_link_of_a_killed_run_before_a_removal() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "more_moves": 1, "past": "Stale", "surplus":
            1}, {"first": 1, "is_only_resized": true, "more_moves": 1, "past": "Written"},
            {"first": 2, "more_moves": 2, "past": "Written"}], "batch": 2, "digits": 1,
            "faults": {"failed_fetches": 40, "orphans": 40, "races": 10, "split_slaves": 10,
            "writes_between_peers": 40}, "jobs": 2, "legs": [{"incidents": [[3, {"Down": 2}],
            [39, {"Down": 6}], [5, {"FreezeProxy": 81}], [4, {"Down": 6}], [0, {"Down": 8}], [1,
            "LateLink"], [35, "RequestLost"], [68, "Stop"]], "pause": 63, "replayed_links": 255,
            "scope": "Settle"}, {"incidents": [[39, "RequestLost"], [2, "Up"], [36, {"Down":
            5}], [4, {"Freeze": [0, 106]}], [14, {"Down": 3}], [4, {"PageInstead": 502}], [77,
            "Kill"]], "scope": "Whole"}, {"incidents": [[27, {"PageAfter": 502}], [74, "Kill"]],
            "pause": 94, "scope": "Audit"}], "patience": 0, "release": "V7", "removes_kept":
            true, "replicas": 3, "seed": 525675, "state": {"Dead": {"legs": 3, "services":
            [0]}}}"#,
    ]);
}

#[test]
fn a_meta1_that_thaws_between_a_comparison_and_a_read_gives_no_old_row() {
    assert_all_hold(&[r#"{"bases": [{"past": "Written", "surplus": 1}, {"is_only_resized": true,
            "more_moves": 1, "past": "FileLost", "surplus": 1}, {"is_only_resized": true,
            "past": "Stale", "surplus": 1}], "batch": 2, "digits": 1, "drain": {"is_named":
            true, "other": 3}, "faults": {"failed_fetches": 10, "lag": 5, "late_links": 25,
            "orphans": 40, "split_slaves": 40, "writes_between_peers": 10}, "jobs": 1, "legs":
            [{"incidents": [[5, "ReplyLost"], [38, "Kill"]], "scope": "Whole"}, {"incidents":
            [[28, "RequestLost"], [28, {"FreezeMeta0": 2}], [11, {"Stall": 55}], [14, {"Down":
            7}], [19, {"LateCopyAndRestarts": 1}], [5, "Up"]], "pause": 109, "scope": "Whole"},
            {"incidents": [[19, {"Down": 3}], [18, {"Down": 1}], [37, "LateLink"], [2,
            "LateLink"]], "pause": 72, "replayed_links": 255, "scope": "Whole"}], "release":
            "Master", "removes_kept": true, "replicas": 1, "returns_singly": true, "seed":
            219284, "state": "Healthy", "wave": 1}"#]);
}

#[test]
fn the_page_of_a_load_balancer_does_not_show_that_its_proxy_runs() {
    assert_all_hold(&[
        r#"{"allows_changed": true, "bases": [{"more_moves": 2, "past": "Written", "surplus":
            -1}], "batch": 1, "digits": 1, "drain": {"has_receiver": true, "other": 1},
            "faults": {"lag": 5, "orphans": 40, "races": 10, "split_slaves": 40,
            "writes_between_peers": 10}, "jobs": 8, "legs": [{"incidents": [[37, {"Down": 8}],
            [0, {"FreezeProxy": 102}], [0, {"PageAfter": 502}], [35, "RequestLost"], [1,
            {"Down": 6}], [0, {"Freeze": [1, 22]}], [87, "Stop"]], "pause": 14, "removes_kept":
            true, "scope": "Whole"}, {"incidents": [[2, {"PageAfter": 504}], [38, {"Freeze": [7,
            31]}], [3, {"FreezeProxy": 62}], [5, {"Freeze": [7, 27]}], [38, {"Down": 2}], [5,
            {"PageAfter": 502}], [93, "Kill"]], "pause": 112, "scope": "Whole"}, {"incidents":
            [[17, "ReplyLost"], [3, {"Freeze": [6, 56]}], [2, {"Down": 5}]], "pause": 13,
            "scope": "Whole"}], "release": "V7", "removes_kept": true, "replicas": 2,
            "returns_singly": true, "seed": 40727, "state": "Healthy", "wave": 2}"#,
    ]);
}

#[test]
fn a_dropped_master_leaves_before_a_base_is_restored() {
    assert_all_hold(&[
        r#"{"allows_changed": true, "bases": [{"first": 2, "past": "Stale", "surplus": -1},
            {"first": 2, "past": "Written"}], "batch": 200, "digits": 1, "faults":
            {"split_slaves": 10, "writes_between_peers": 10}, "jobs": 8, "legs": [{"incidents":
            [[5, "RequestLost"], [91, "Kill"]], "pause": 106, "scope": "Whole"}, {"incidents":
            [[1, {"Down": 0}], [2, "Up"], [5, {"Down": 1}], [1, "ReplyLost"], [39,
            {"FreezeProxy": 27}], [0, "RequestLost"], [5, "ReplyLost"]], "pause": 1,
            "replayed_links": 2, "scope": "Whole"}, {"scope": "Whole"}], "release": "Master",
            "replicas": 3, "returns_singly": true, "seed": 336409, "state": "Healthy", "wave":
            1, "writes": 60}"#,
    ]);
}

#[test]
fn a_receiver_that_was_down_when_a_killed_run_took_its_move_back_is_emptied_by_name() {
    assert_all_hold(&[
        r#"{"bases": [{"is_only_resized": true, "past": "Stale"}, {"is_only_resized": true, "past":
            "FileLost"}], "batch": 1, "digits": 1, "drain": {"other": 3}, "faults":
            {"failed_fetches": 10, "lag": 5, "late_links": 25, "orphans": 40}, "jobs": 1, "legs":
            [{"incidents": [[19, {"Down": 5}]], "pause": 85, "scope": "Whole"}, {"incidents": [[2,
            {"Down": 4}], [28, {"FreezeProxy": 7}], [1, {"PageAfter": 502}], [3, {"PageAfter":
            504}], [27, "ReplyLost"], [1, {"LateCopyAndRestarts": 1}], [26, {"Down": 0}], [91,
            "Kill"]], "is_back": true, "pause": 104, "scope": "Settle"}], "release": "V7",
            "removes_kept": true, "replicas": 3, "returns_singly": true, "seed": 14819, "state":
            "Healthy", "wave": 2, "writes": 5}"#,
    ]);
}

#[test]
fn a_former_peer_with_an_orphan_node_is_named_on_the_way_back() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "FileLost"}, {"first": 3,
            "past": "Unused", "surplus": 1}, {"past": "Written", "surplus": -1}], "batch": 1,
            "digits": 1, "ends_back": true, "faults": {"failed_fetches": 10, "late_copies": 50,
            "late_links": 25, "orphans": 40, "races": 40, "slow_copies": 25, "split_slaves": 40,
            "writes_between_peers": 40}, "jobs": 8, "legs": [{"incidents": [[38, "ReplyLost"], [9,
            {"Down": 8}], [4, "LateCopy"], [0, {"FreezeProxy": 1}], [1, {"Down": 8}], [39, {"Down":
            3}], [24, {"Freeze": [6, 50]}], [17, "Kill"]], "pause": 15, "scope": "Whole"},
            {"incidents": [[30, "RequestLost"], [36, {"FreezeProxy": 20}], [0, {"Freeze": [7,
            105]}], [11, {"FreezeProxy": 46}], [0, {"Down": 6}], [5, "LateCopy"]], "pause": 11,
            "scope": "Audit"}], "release": "V6", "replicas": 2, "returns_singly": true, "seed":
            180155, "state": "Healthy", "wave": 2}"#,
    ]);
}

#[test]
fn a_master_with_a_new_address_does_not_overtake_peers_that_lack_this_address() {
    assert_all_hold(&[
        r#"{"allows_changed": true, "bases": [{"first": 3, "is_only_resized": true, "more_moves": 2,
            "past": "Unused"}, {"past": "Unused"}, {"past": "Unused", "surplus": 1}], "batch": 200,
            "digits": 1, "faults": {"failed_fetches": 10, "late_copies": 50, "slow_copies": 25,
            "writes_between_peers": 10}, "jobs": 2, "legs": [{"incidents": [[2, {"Down": 6}], [0,
            "ReplyLost"], [2, {"FreezeMeta0": 0}], [6, "ReplyLost"], [80, "Kill"]], "pause": 25,
            "replayed_links": 255, "scope": "Whole"}], "patience": 0, "release": "Master",
            "removes_kept": true, "replicas": 3, "returns_singly": true, "seed": 776202, "state":
            {"Renumbered": [3, 3, 2]}, "wave": 2, "writes": 5}"#,
    ]);
}

#[test]
fn a_kept_copy_is_spared_while_the_election_still_names_its_service() {
    assert_all_hold(&[
        r#"{"allows_changed": true, "bases": [{"first": 3, "is_only_resized": true, "more_moves": 2,
            "past": "Stale"}], "batch": 1, "digits": 1, "faults": {"split_slaves": 10}, "jobs": 8,
            "legs": [{"incidents": [[36, {"FreezeProxy": 38}], [0, "RequestLost"], [1, "ReplyLost"],
            [97, "Kill"]], "pause": 117, "scope": "Whole"}, {"incidents": [[3, {"Freeze": [1, 80]}],
            [0, {"PushLost": 1}], [35, "Kill"]], "scope": "Whole"}], "release": "Master",
            "removes_kept": true, "replicas": 3, "returns_singly": true, "seed": 924013, "state":
            {"Dead": {"legs": 1, "services": [4, 3, 1]}}, "wave": 1}"#,
    ]);
}

#[test]
fn the_master_of_a_pair_resigns_if_its_dropped_peer_refuses_the_base() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 3, "past": "FileLost"}, {"more_moves": 1, "past": "Written"},
            {"first": 1, "past": "Written"}], "batch": 1, "digits": 1, "faults": {"late_links": 25,
            "writes_between_peers": 40}, "jobs": 8, "legs": [{"incidents": [[5, {"Freeze": [4,
            60]}], [1, "Up"], [18, {"Freeze": [0, 13]}], [4, "ReplyLost"], [8, "Kill"]], "is_back":
            true, "pause": 102, "removes_kept": true, "scope": "Audit"}, {"incidents": [[3,
            {"FreezeProxy": 21}], [30, {"FreezeMeta0": 0}], [10, {"Stall": 71}], [5,
            {"LateCopyAndRestarts": 3}], [55, "Stop"]], "pause": 12, "scope": "Whole"},
            {"incidents": [[2, {"Down": 7}], [2, {"Down": 7}], [8, "ReplyLost"], [97, "Kill"]],
            "scope": "Whole"}], "patience": 20, "release": "V5_2_3", "removes_kept": true,
            "replicas": 2, "seed": 274916, "state": "Healthy", "writes": 20}"#,
    ]);
}

#[test]
fn dead_peers_that_return_with_a_meta0_that_hung_take_no_writes() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "is_only_resized": true, "past": "Written"}, {"first": 1, "past":
            "Stale", "surplus": 1}], "batch": 2, "digits": 1, "faults": {"failed_fetches": 40,
            "lag": 5, "late_copies": 50, "races": 10, "slow_copies": 25, "writes_between_peers":
            10}, "jobs": 8, "legs": [{"incidents": [[8, {"FreezeProxy": 2}], [3, {"PageAfter":
            504}], [34, {"FreezeProxy": 92}], [0, {"PushLost": 1}], [39, {"PageAfter": 504}], [40,
            "Kill"]], "is_back": true, "pause": 8, "scope": "Whole"}, {"incidents": [[3, {"Down":
            1}], [2, {"Down": 5}], [4, {"FreezeProxy": 31}], [19, {"Freeze": [6, 69]}]], "is_back":
            true, "pause": 81, "scope": "Whole"}, {"incidents": [[0, {"Down": 4}], [1, {"Freeze":
            [7, 105]}], [75, "Kill"]], "pause": 79, "scope": "Whole"}], "release": "V7",
            "removes_kept": true, "replicas": 2, "seed": 509965, "state": {"Dead": {"legs": 3,
            "services": [1, 1, 2]}}, "wave": 1, "writes": 60}"#,
        r#"{"bases": [{"first": 3, "more_moves": 2, "past": "Written"}, {"is_only_resized": true,
            "past": "Unused", "surplus": -1}], "batch": 2, "digits": 1, "faults": {"late_links": 25,
            "orphans": 10}, "jobs": 1, "legs": [{"incidents": [[22, {"FreezeMeta0": 0}], [33,
            "Kill"]], "scope": "Whole"}, {"incidents": [[3, {"PageAfter": 503}], [2, "RequestLost"],
            [2, "RequestLost"], [3, {"FreezeProxy": 41}], [32, "Kill"]], "scope": {"Wave": 0}},
            {"incidents": [[89, "Stop"]], "replayed_links": 255, "scope": "Whole"}], "release":
            "V7", "removes_kept": true, "replicas": 1, "seed": 381661, "state": {"Dead": {"legs": 1,
            "services": [1, 0, 4]}}, "wave": 1, "writes": 60}"#,
    ]);
}

#[test]
fn a_restoration_spares_the_newer_file_of_a_dropped_service() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "is_only_resized": true, "past": "FileLost", "surplus": 1},
            {"first": 3, "past": "Written", "surplus": -1}, {"first": 2, "past": "Unused"}],
            "batch": 200, "digits": 1, "faults": {"failed_fetches": 10, "orphans": 40,
            "split_slaves": 10}, "jobs": 8, "legs": [{"incidents": [[5, {"Freeze": [6, 64]}], [3,
            {"Down": 0}], [2, "RequestLost"], [33, "LateCopy"], [19, "RequestLost"], [4,
            "ReplyLost"], [4, {"Down": 4}], [97, "Stop"]], "removes_kept": true, "replayed_links":
            255, "scope": "Whole"}, {"incidents": [[23, {"Freeze": [8, 38]}], [34, {"Down": 2}],
            [25, {"Freeze": [5, 27]}], [0, "Up"], [5, {"Down": 2}], [54, "Stop"]], "pause": 103,
            "scope": "Whole"}, {"incidents": [[4, {"Freeze": [3, 58]}], [2, {"Down": 0}], [16,
            "ReplyLost"], [31, "ReplyLost"], [28, "LateCopy"], [19, {"PageInstead": 504}], [86,
            "Kill"]], "is_back": true, "pause": 47, "scope": "Whole"}], "release": "Master",
            "replicas": 2, "returns_singly": true, "seed": 810148, "state": "Healthy", "writes":
            60}"#,
    ]);
}

#[test]
fn the_late_link_of_a_killed_run_is_awaited_before_an_empty_start() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "Unused", "surplus": -1}, {"first": 3,
            "is_only_resized": true, "more_moves": 2, "past": "Unused"}], "batch": 2, "digits": 1,
            "ends_back": true, "faults": {"lag": 5, "races": 40}, "jobs": 8, "legs": [{"incidents":
            [[9, "LateLink"], [60, "Kill"]], "scope": "Whole"}, {"incidents": [[38, "Up"], [15,
            {"Down": 4}], [2, "RequestLost"], [27, "Up"], [2, {"PageInstead": 504}], [22, "Up"],
            [91, "Kill"]], "scope": "Whole"}, {"incidents": [[1, {"FreezeProxy": 1}], [22, "Up"],
            [1, {"Down": 6}], [3, {"PageAfter": 503}], [14, "LateCopy"], [30, "ReplyLost"], [18,
            {"Down": 4}]], "is_back": true, "pause": 33, "scope": "Whole"}], "release": "V7",
            "removes_kept": true, "replicas": 3, "seed": 207554, "state": {"Dead": {"legs": 2,
            "services": [1, 0, 2]}}, "wave": 1, "writes": 20}"#,
    ]);
}

#[test]
fn the_peers_in_the_old_file_of_a_receiver_do_not_block_a_restoration() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written"}], "batch": 2, "digits": 1, "ends_back": true,
            "faults": {"failed_fetches": 40, "lag": 5, "orphans": 40, "races": 40,
            "writes_between_peers": 40}, "jobs": 1, "release": "Master", "replicas": 2,
            "returns_singly": true, "seed": 719425, "sequel": {"dying": [0, 2, 0], "legs":
            [{"incidents": [[1, {"Down": 4}], [62, "Kill"]], "scope": "Audit"}]}, "state": {"Dead":
            {"legs": 2, "services": [2, 2]}}, "wave": 2}"#,
    ]);
}

/// A meta0 misses the link, and the run is killed before it can update that meta0. The manual has this
/// limit. The judge excuses it only if the dead peer had a file.
#[test]
#[ignore = "no request can stop a dead service from returning; its writes stay in a kept copy"]
fn known_gap_a_dead_peer_of_an_unused_base_takes_writes_after_a_killed_empty_start() {
    assert_all_hold(&[
        r#"{"bases": [{"more_moves": 2, "past": "Unused"}, {"is_only_resized": true, "past":
            "Written"}, {"first": 1, "is_only_resized": true, "past": "FileLost", "surplus": 1}],
            "batch": 1, "digits": 1, "faults": {"failed_fetches": 40, "lag": 5, "late_copies": 50,
            "orphans": 10, "slow_copies": 25, "split_slaves": 40, "writes_between_peers": 10},
            "jobs": 1, "legs": [{"incidents": [[0, {"PageAfter": 504}]], "scope": "Settle"},
            {"incidents": [[1, "ReplyLost"], [0, {"Down": 1}], [2, "ReplyLost"], [3, {"PushLost":
            0}], [0, {"PageInstead": 502}], [18, "Up"], [97, "Kill"]], "pause": 29, "removes_kept":
            true, "scope": "Whole"}, {"incidents": [[5, "ReplyLost"], [1, {"FreezeProxy": 19}], [40,
            "Kill"]], "pause": 99, "scope": "Audit"}], "release": "V6", "replicas": 1,
            "returns_singly": true, "seed": 743609, "state": {"Dead": {"legs": 2, "services": [1, 3,
            1, 0]}}, "wave": 2, "writes": 5}"#,
    ]);
}
