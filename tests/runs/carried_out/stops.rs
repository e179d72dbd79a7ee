//! A run ends soon, although each request to meta0 waits 20 s for an election.

use std::time::Duration;

use meta0::run::{RunMark, RunOptions};

use super::examples::{moving, options};
use super::moment::Moment;
use super::schedule::Incident;
use crate::namespace::Settings;

/// The number of time-outs for which a run waits. Two of them belong to its checks.
fn waits(options: RunOptions, incidents: &[(Moment, Incident)]) -> u64 {
    let mut player = moving("A0: b c d", Settings::default());
    player.stage.namespace.defects.is_meta0_masterless = true;
    let options = options.mark(RunMark::new("plan", "here", 0));
    let mut run = meta0::run::Run::new(&player.stage.plan, &options);
    let report = player.drive_through(&mut run, incidents).unwrap().unwrap().unwrap();
    assert_eq!((report.done, report.left), (0, 1));
    assert_eq!(player.struck, incidents.len());
    let namespace = &player.stage.namespace;
    namespace.now().as_secs() / namespace.settings.election_timeout.as_secs()
}

#[test]
fn a_stopped_run_waits_only_for_the_request_that_is_under_way() {
    let stop = (Moment::At("list, compare meta0".to_owned()), Incident::Stop);
    assert_eq!(waits(options(), &[stop]), 3);
}

#[test]
fn a_run_that_has_given_up_on_meta0_stores_no_mark() {
    assert_eq!(waits(options().patience(Duration::from_secs(5)), &[]), 4);
}
