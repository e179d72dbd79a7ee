//! Rare schedules in which an old file has to stay, for a moment or for good.

use super::assert_all_hold;

/// The late link has only an unused base in the first schedule, and no row in the second. It overlaps
/// with a link of the next run, and writes the dropped service back.
#[test]
fn a_removal_waits_for_an_earlier_link_that_has_left_no_sign() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 1, "past": "Written"}, {"first": 1, "is_only_resized": true,
            "past": "Unused", "surplus": 1}, {"past": "Written"}], "batch": 200, "digits": 1,
            "faults": {"slow_copies": 25}, "jobs": 8, "legs": [{"incidents": [["has",
            {"FreezeProxy": 60}], ["read, read", "LateLink"], ["info", {"Down": 2}]], "pause":
            97, "replayed_links": 2, "scope": "Whole"}], "patience": 20, "release": "V4_8",
            "replicas": 1, "seed": 13756, "state": "Healthy"}"#,
        r#"{"bases": [{"past": "Written"}, {"first": 3, "past": "Written", "surplus": -1}],
            "batch": 1, "digits": 1, "faults": {"failed_fetches": 10, "lag": 5, "races": 10,
            "writes_between_peers": 40}, "jobs": 8, "legs": [{"incidents":
            [["has, has, has, has, has, has, has, has, has, has, has, has, has, has, has, has, has, has, has",
            {"Stall": 83}], ["settings", {"Down": 0}], ["same", {"Down": 1}], ["info, info",
            "LateLink"], ["compare meta0", {"Freeze": [4, 97]}], ["has, has", {"Down": 4}]],
            "is_back": true, "pause": 95, "scope": "Audit"}, {"incidents":
            [["settings, settings, settings", {"Down": 4}], ["show, compare meta0", "Kill"]],
            "is_back": true, "scope": "Settle"}, {"pause": 95, "replayed_links": 255, "scope":
            "Whole"}], "release": "V6", "replicas": 3, "seed": 167840, "state": "Healthy",
            "writes": 20}"#,
    ]);
}

#[test]
fn the_file_of_a_dropped_master_is_kept_if_most_peers_lag_and_blocks_the_way_back() {
    assert_all_hold(&[
        r#"{"bases": [{"first": 2, "past": "Written"}], "batch": 200, "digits": 1, "ends_back":
            true, "faults": {"failed_fetches": 10, "late_links": 25, "races": 10}, "jobs": 1,
            "legs": [{"incidents": [["info, info, info", {"PageAfter": 504}],
            ["show, show, show, show", {"Down": 5}], ["show, show, show", {"Down": 8}], ["show",
            "Up"], ["show, show, show, show, show, show, show, show, show, show",
            {"FreezeProxy": 34}], ["fetch, read, read, read, read", {"Down": 8}], ["flush",
            {"Freeze": [5, 2]}]], "scope": {"Wave": 2}}], "patience": 20, "release": "V7",
            "replicas": 3, "seed": 1, "state": "Healthy", "writes": 20}"#,
    ]);
}
