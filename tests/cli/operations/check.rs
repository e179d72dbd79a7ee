//! `meta0 check` as a cron job runs it.

use serde_json::Value;

use crate::notation::short_json;
use crate::program::{answer, circle, folder_with, list, meta0};

/// Checks a mapping of one digit that two services of four, or of five, hold.
fn check(services: &str, options: &str, status: i32) -> String {
    let (folder, _) = folder_with("m.json", &short_json(&circle(1, "a b c d", 2)));
    let arguments = "check --services - --mapping m.json --digits 1 --replicas 2";
    let mut command = meta0(&format!("{arguments} {options}"));
    answer(command.current_dir(&folder).write_stdin(list(services)), status)
}

#[test]
fn cron_hears_of_what_is_wrong_alone() {
    assert_eq!(check("a b c d", "--cron", 0), "");
    assert_eq!(check("a b c d", "--cron --format json", 0), "");
    let summary = check("a!down b!down c d e", "--cron", 1);
    assert!(summary.starts_with("host ha, host hb are down: 4 bases "), "{summary}");
    assert!(summary.contains(", 8 bases "), "{summary}");
    assert!(summary.lines().count() < 8, "{summary}");
    let report: Value =
        serde_json::from_str(&check("a!down b c d", "--cron --format json", 1)).unwrap();
    assert_eq!(report["ok"], false);
}

#[test]
fn chosen_findings_set_the_status() {
    // What is wrong, and the findings that it counts for.
    for (services, found) in [
        ("a b c d", &[][..]),
        ("a b c d e", &["loads"]),
        ("a!down b c d", &["without_quorum", "rules", "loads"]),
        ("a!down b!down c d", &["dead", "without_quorum", "rules", "loads"]),
    ] {
        for finding in ["dead", "without_quorum", "rules", "loads"] {
            let is_found = found.contains(&finding);
            let options = format!("--fail-on {finding} --format json");
            let report: Value =
                serde_json::from_str(&check(services, &options, is_found.into())).unwrap();
            assert_eq!(report["ok"], !is_found, "{services}: {finding}");
            let summary = check(services, &format!("--fail-on {finding} --cron"), is_found.into());
            assert_eq!(summary.is_empty(), !is_found, "{summary}");
        }
        check(services, "", (!found.is_empty()).into());
        check(services, "--fail-on dead,loads", found.contains(&"loads").into());
    }
}
