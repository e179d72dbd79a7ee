//! Rare schedules in which a slave may keep a write that its master has rolled back.

use super::{assert_all_need, parse};
use crate::carried_out::assert_holds;
use crate::carried_out::watch::Excuse;
use crate::namespace::Flaw;

/// Services restart in quick succession while the second run makes its first checks.
#[test]
fn known_gap_a_slave_that_keeps_a_rolled_back_write_loses_a_write() {
    assert_all_need(
        Excuse::Flaw(Flaw::RolledBack),
        &[r#"{"bases": [{"past": "Written", "surplus": -1}, {"first": 3, "is_only_resized": true,
            "past": "Written"}, {"first": 3, "past": "Written"}], "batch": 1, "digits": 1,
            "ends_back": true, "faults": {"failed_fetches": 40, "lag": 5, "late_links": 25,
            "races": 40}, "jobs": 8, "legs": [{"incidents": [["info", {"FreezeProxy": 26}],
            ["compare meta0, compare meta0, compare meta0", "LateLink"],
            ["show, show, show, show, show, show, show", {"Down": 7}],
            ["show, show, show, show, show", "Up"], ["show, show, show, show", "Kill"]],
            "scope": "Whole"}, {"incidents": [["info, info", {"Down": 7}],
            ["compare meta0, compare meta0, compare meta0", {"FreezeMeta0": 0}],
            ["info, info, info, info, info", {"Down": 5}],
            ["info, info, info, info, info, info, info, info, info", {"Down": 4}],
            ["same", {"Down": 0}], ["compare meta0", "Up"]], "scope": {"Wave": 2}}],
            "patience": 0, "release": "V5_2_3", "removes_kept": true, "replicas": 5,
            "seed": 19, "state": {"Renumbered": [4, 1, 0, 5]}, "writes": 60}"#],
    );
}

/// The master leaves the election by itself, just after a slave has fetched from it.
#[test]
fn a_dropped_master_that_leaves_has_renamed_no_file() {
    assert_holds(&parse(
        r#"{"bases": [{"first": 3, "is_only_resized": true, "past": "Stale"}, {"first": 1,
            "is_only_resized": true, "past": "FileLost"}, {"first": 3, "is_only_resized": true,
            "past": "FileLost", "surplus": 1}], "batch": 1, "digits": 1, "faults": {"orphans":
            40, "writes_between_peers": 10}, "jobs": 8, "legs": [{"incidents": [[15,
            "RequestLost"], [2, "ReplyLost"], [76, "Stop"]], "pause": 119, "removes_kept": true,
            "replayed_links": 255, "scope": "Whole"}], "patience": 20, "release": "Master",
            "removes_kept": true, "replicas": 3, "returns_singly": true, "seed": 516032,
            "state": {"Halfway": 14}}"#,
    ));
}

/// A run back has dropped a service that the plan adds. Since its file is kept, each look reads the elections before
/// it asks for the master.
#[test]
fn a_fetch_from_the_peer_that_returned_first_counts_although_a_new_service_is_kept() {
    for json in [
        r#"{"allows_changed": true, "bases": [{"first": 3, "is_only_resized": true, "past":
            "Written"}], "batch": 200, "digits": 1, "faults": {"orphans": 10}, "jobs": 2, "legs":
            [{"incidents": [[71, "Stop"]], "pause": 33, "replayed_links": 255, "scope": "Whole"},
            {"incidents": [[4, "Up"], [89, "Kill"]], "is_back": true, "pause": 72, "scope":
            "Whole"}, {"incidents": [[22, {"FreezeProxy": 62}], [5, {"Down": 1}], [1, {"Down": 6}],
            [14, "RequestLost"]], "pause": 24, "scope": "Audit"}], "release": "Master", "replicas":
            3, "seed": 516436, "state": "Healthy", "writes": 5}"#,
        r#"{"bases": [{"first": 1, "past": "Written"}], "batch": 200, "digits": 1, "faults":
            {"failed_fetches": 40}, "has_defaults": true, "jobs": 1, "legs": [{"incidents": [[4,
            {"Down": 2}], [2, {"Down": 3}], [6, {"Stall": 51}], [7, {"PageAfter": 503}], [60,
            "Kill"]], "scope": "Whole"}, {"incidents": [[0, {"PageAfter": 504}], [2, {"Down": 8}],
            [18, {"Stall": 82}], [7, {"PageInstead": 504}], [64, "Kill"]], "is_back": true, "pause":
            96, "scope": "Whole"}, {"incidents": [[3, {"Down": 0}], [2, {"Down": 6}], [9,
            {"LateCopyAndRestarts": 2}], [2, {"PageInstead": 502}], [37, {"Down": 6}]], "pause": 34,
            "scope": "Whole"}], "release": "Master", "removes_kept": true, "replicas": 3, "seed":
            232256, "state": "Healthy", "writes": 20}"#,
    ] {
        assert_holds(&parse(json));
    }
}
