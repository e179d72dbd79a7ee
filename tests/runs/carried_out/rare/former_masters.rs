//! Rare schedules in which the peers of the master differ from the row.

use super::parse;
use crate::carried_out::assert_holds;

/// An old list of meta0 gives the master of a pair its former peer, which later refuses its writes. The file of that
/// peer is still readable.
#[test]
fn a_master_whose_former_peer_refuses_its_writes_is_elected_again() {
    assert_holds(&parse(
        r#"{"allows_changed": true, "bases": [{"past": "Stale", "surplus": -1}, {"first": 2,
            "is_only_resized": true, "more_moves": 1, "past": "Written", "surplus": 1}, {"past":
            "FileLost"}], "batch": 200, "digits": 1, "faults": {"failed_fetches": 40,
            "late_links": 25, "races": 10, "writes_between_peers": 40}, "has_defaults": true,
            "jobs": 1, "legs": [{"incidents": [[4, {"FreezeMeta0": 2}], [10,
            {"LateCopyAndRestarts": 2}], [2, {"Down": 5}], [0, "LateCopy"], [4, {"Down": 4}],
            [38, "Stop"]], "scope": "Whole"}, {"incidents": [[15, "Kill"]], "pause": 119,
            "scope": "Whole"}, {"incidents": [[0, {"PageInstead": 502}], [1, {"Down": 1}], [24,
            "ReplyLost"], [4, {"FreezeProxy": 53}], [5, {"Down": 4}]], "replayed_links": 255,
            "scope": "Audit"}], "release": "Master", "replicas": 3, "returns_singly": true,
            "seed": 183908, "state": "Healthy", "wave": 2}"#,
    ));
}

/// An unused pair was linked, and its old peers have then elected each other.
#[test]
fn a_receiver_is_not_loaded_while_it_can_follow_no_master() {
    assert_holds(&parse(
        r#"{"allows_changed": true, "bases": [{"first": 3, "past": "Unused"}, {"first": 2,
            "past": "Written", "surplus": -1}, {"first": 2, "is_only_resized": true,
            "more_moves": 2, "past": "Unused"}], "batch": 1, "digits": 1, "faults":
            {"failed_fetches": 10, "split_slaves": 40, "writes_between_peers": 40}, "jobs": 2,
            "legs": [{"incidents": [[1, {"Down": 0}], [2, {"LateCopyAndRestarts": 2}], [4,
            "ReplyLost"], [4, "RequestLost"], [3, {"Down": 3}], [70, "Kill"]], "pause": 26,
            "replayed_links": 2, "scope": "Whole"}, {"incidents": [[7, {"Down": 4}], [5,
            {"Down": 0}], [3, {"Stall": 28}], [78, "Kill"]], "scope": "Whole"}, {"incidents":
            [[3, {"FreezeProxy": 110}], [8, "ReplyLost"], [3, {"PageInstead": 502}], [0, "Up"],
            [85, "Kill"]], "pause": 2, "removes_kept": true, "scope": "Settle"}], "patience":
            20, "release": "V5_2_3", "removes_kept": true, "replicas": 2, "returns_singly":
            true, "seed": 572487, "state": "Healthy", "wave": 2}"#,
    ));
}
