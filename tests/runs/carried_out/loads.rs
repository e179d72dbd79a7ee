//! Receivers that can't load their new bases, since the proxies of their own hosts are dead.

use itertools::Itertools;
use meta0::run::{Hindrance, Run, RunReport};

use super::examples::{complete, mapping, moving, options, player, run};
use super::moment::Moment;
use super::player::Player;
use super::schedule::Incident;
use crate::namespace::{PROXIES, Release, Set, Settings};

/// The service `d`.
const RECEIVER: Set = Set::of(3);

fn on(release: Release) -> Settings {
    Settings { release, ..Settings::default() }
}

#[track_caller]
fn assert_names_the_proxy(report: &RunReport, bases: usize) {
    let reasons = report.stuck.iter().map(|stuck| stuck.reason.clone()).collect_vec();
    assert_eq!(reasons, vec![Hindrance::OwnProxy { service: "d:1".to_owned() }; bases]);
}

/// Each base has its old services, and none of them refuses a client.
#[track_caller]
fn assert_unmoved(player: &mut Player) {
    let namespace = &mut player.stage.namespace;
    for subject in &player.stage.subjects {
        assert_eq!(namespace.row(subject.base), subject.old);
        for proxy in (0..PROXIES).cycle().take(20) {
            assert_eq!(namespace.write(proxy, subject.base), Ok(()));
        }
    }
}

#[test]
fn the_old_service_stays_until_the_receiver_has_loaded_the_base() {
    for release in Release::SUPPORTED {
        let mut player = moving("12: b c d | 34: a c d", on(release));
        player.stage.namespace.defects.without_proxy = RECEIVER;
        assert_names_the_proxy(&run(&mut player, &options()).unwrap(), 2);
        assert_unmoved(&mut player);

        player.stage.namespace.defects.without_proxy = Set::EMPTY;
        complete(&mut player, options(), false);
    }
}

#[test]
fn a_repeat_drops_no_service_for_a_receiver_that_the_killed_run_has_linked() {
    for release in [Release::Master, Release::V6] {
        let mut player = moving("12: b c d", on(release));
        player.stage.namespace.defects.without_proxy = RECEIVER;
        let kill = (Moment::At("link, flush".to_owned()), Incident::Kill);
        let mut killed = Run::new(&player.stage.plan, &options());
        assert_eq!(player.drive_through(&mut killed, &[kill]).unwrap(), None);

        assert_names_the_proxy(&run(&mut player, &options()).unwrap(), 1);
        assert_unmoved(&mut player);
    }
}

#[test]
fn an_added_replica_is_not_done_until_its_service_has_loaded_the_base() {
    for release in [Release::Master, Release::V6] {
        let mut player = moving("12: a b c d", on(release));
        player.stage.namespace.defects.without_proxy = RECEIVER;
        for _ in 0..2 {
            assert_names_the_proxy(&run(&mut player, &options()).unwrap(), 1);
        }
        player.stage.namespace.defects.without_proxy = Set::EMPTY;
        complete(&mut player, options(), false);
    }
}

#[test]
fn later_batches_send_no_copy_to_a_receiver_without_its_proxy() {
    let before = mapping(1, "");
    let rows = (0..16).map(|base| format!("{base:X}: b c d")).join("|");
    let mut player =
        player(&before, before.diff(&mapping(1, &rows), None).unwrap(), on(Release::Master));
    player.stage.namespace.defects.without_proxy = RECEIVER;
    assert_names_the_proxy(&run(&mut player, &options().batch(1)).unwrap(), 16);
    assert!(player.watch.copies.len() < 16);
    assert_unmoved(&mut player);
}
