//! Previews, progress and reports as text and as JSON.

use meta0::run::{Audit, Preview, RunMark, RunProgress};
use serde_json::json;

use super::examples::{moving, options, run};
use crate::namespace::Settings;
use crate::notation::{base, digits};

#[test]
fn a_healthy_run_has_no_risks_and_prints_one_line() {
    let mut player = moving("00: a b d | 01: a b d", Settings::default());
    let report = run(&mut player, &options()).unwrap();
    let preview = player.preview.unwrap();
    assert!(!preview.has_risks(), "{preview}");
    assert_eq!(preview.to_string(), "2 changes to make");
    assert_eq!(report.to_string(), "2 of 2 changes made");
}

#[test]
fn a_receiver_that_is_down_is_in_the_preview_and_the_report() {
    let mut player = moving("00: a b d | 01: a b e", Settings::default());
    player.stage.namespace.stop("d:1");
    let report = run(&mut player, &options()).unwrap();
    let preview = player.preview.unwrap();
    assert!(preview.has_risks() && preview.to_string().ends_with("\n1 service (d:1): down"));
    assert_eq!(
        report.to_string(),
        "1 of 2 changes made\n1 base (0000): stuck, d:1 is down\n\
         1 service (d:1): old copies may be left"
    );
}

#[test]
fn each_risk_of_a_preview_has_a_line() {
    let changes: [fn(&mut Preview); 13] = [
        |it| it.restored.push(base(digits(1), "A")),
        |it| it.starting_empty.push(base(digits(1), "A")),
        |it| it.returning.push(base(digits(1), "A")),
        |it| it.single.push(base(digits(1), "A")),
        |it| it.blocked.push(base(digits(1), "A")),
        |it| it.foreign.push(base(digits(1), "A")),
        |it| it.down.push("a\nb".into()),
        |it| it.hanging.push("a".into()),
        |it| it.stale_meta0.push("a".into()),
        |it| it.down_meta0.push("a".into()),
        |it| it.meta0_failure = Some("a\nb".into()),
        |it| it.mark = Some(RunMark::new("plan.json", "admin", 0)),
        |it| it.audit.insert(Audit::default()).endangered.push(base(digits(1), "A")),
    ];
    for change in changes {
        let mut preview = Preview::default();
        change(&mut preview);
        assert!(preview.has_risks() && preview.to_string().lines().count() == 2, "{preview:?}");
    }
}

#[test]
fn progress_prints_and_serializes() {
    let mut progress = RunProgress::default();
    (progress.changes, progress.begun, progress.done) = (2_000, 80, 10);
    assert_eq!(progress.to_string(), "10 of 2,000 changes done, 70 more begun");
    (progress.waiting, progress.wait_seconds) = (1, 42);
    assert!(progress.to_string().ends_with("; 1 waiting for late requests, 42 s left"));
    assert_eq!(
        serde_json::to_value(progress).unwrap(),
        json!({"changes": 2000, "begun": 80, "done": 10, "parts": 0, "parts_done": 0, "waiting": 1,
            "waiting_for_services": 0, "retrying": 0, "wait_seconds": 42})
    );
}
