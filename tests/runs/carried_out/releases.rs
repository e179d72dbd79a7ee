//! A file that is kept after restarts says why, until the operator releases it.

use itertools::iproduct;
use meta0::run::{Run, RunOptions, RunReport};

use super::audit::survey;
use super::examples::options;
use super::player::Player;
use super::restarts::run;
use super::schedule::Incident;
use super::sources::{Kill, LEAVER, subject};
use super::stage::ADDRESSES;
use crate::depth;
use crate::namespace::{Absence, LOG_LIFE, Release};
use crate::notation::digits;

/// A finished move whose peers differ under one version, and whose old file is kept.
fn with_differing_peers(release: Release, has_containers: bool) -> Player {
    let kill = Kill { release, has_containers, is_in_last_link: false };
    let mut player = kill.play();
    let (base, namespace) = subject(&mut player);
    assert!(namespace.mislead_slave(base, 0, Absence::Restart));
    namespace.pass(LOG_LIFE);
    assert!(run(&mut player, &options(), &[]));
    assert!(!are_peers_alike(&mut player), "{kill:?}");
    player
}

fn are_peers_alike(player: &mut Player) -> bool {
    let (base, namespace) = subject(player);
    let writes = |peer| &namespace.file(base, peer).unwrap().writes;
    writes(1) == writes(2) && writes(2) == writes(3)
}

fn has_old_file(player: &mut Player) -> bool {
    let (base, namespace) = subject(player);
    namespace.file(base, LEAVER).is_some()
}

fn audit(options: &RunOptions) -> Run {
    Run::audit(digits(1), ADDRESSES[..4].iter().copied(), options)
}

fn repair(player: &mut Player, options: &RunOptions) -> RunReport {
    player.drive(&mut audit(options), &[]).unwrap().unwrap().unwrap()
}

#[test]
fn a_repeat_an_audit_and_a_repair_name_the_reason_until_the_file_is_removed() {
    for release in [Release::Master, Release::V6] {
        let mut player = with_differing_peers(release, false);
        let kept = [("a:1".to_owned(), vec![subject(&mut player).0])].into();

        let repeat = player.play(&options(), &[]).unwrap().unwrap().unwrap();
        assert_eq!(repeat.kept_after_restarts, kept, "{release:?}");
        let found = survey(&mut audit(&options()), &mut player.stage.namespace);
        assert_eq!(found.kept_after_restarts, kept, "{release:?}");
        assert_eq!(repair(&mut player, &options()).kept_after_restarts, kept, "{release:?}");
        assert!(!are_peers_alike(&mut player));

        let release_report = repair(&mut player, &options().remove_kept(true));

        assert!(release_report.is_complete() && release_report.kept_after_restarts.is_empty());
        assert!(are_peers_alike(&mut player) && !has_old_file(&mut player), "{release:?}");
        let (base, namespace) = subject(&mut player);
        assert_eq!(namespace.file(base, 1).unwrap().keys, []);
    }
}

#[test]
fn wherever_a_release_is_killed_the_old_file_goes_only_after_all_slaves_have_fetched() {
    let releasing = options().remove_kept(true);
    for (release, has_containers) in iproduct!([Release::Master, Release::V6], [false, true]) {
        for request in (0..).step_by(depth::pick(7, 1)) {
            let mut player = with_differing_peers(release, has_containers);
            let case = format!("{release:?} {has_containers} {request}");

            let is_complete = run(&mut player, &releasing, &[(request, Incident::Kill)]);

            assert!(has_old_file(&mut player) || are_peers_alike(&mut player), "{case}");
            assert!(is_complete || run(&mut player, &releasing, &[]), "{case}");
            assert!(are_peers_alike(&mut player) && !has_old_file(&mut player), "{case}");
            if is_complete {
                break;
            }
        }
    }
}

#[test]
fn a_rollback_that_overwrites_the_kept_file_makes_the_slaves_fetch_too() {
    let mut player = with_differing_peers(Release::Master, false);

    assert!(run(&mut player, &options().back(true).remove_kept(true), &[]));

    let (base, namespace) = subject(&mut player);
    let writes = |peer| &namespace.file(base, peer).unwrap().writes;
    assert!(writes(0) == writes(1) && writes(1) == writes(2));
}

#[test]
fn a_failed_fetch_leaves_the_old_file() {
    let mut player = with_differing_peers(Release::Master, false);
    player.stage.namespace.settings.faults.failed_fetches = 100;

    let report = repair(&mut player, &options().remove_kept(true));

    assert!(!report.is_complete() && has_old_file(&mut player), "{report}");
}
