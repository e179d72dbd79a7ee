//! With a fourth peer, restarts can leave a slave with other data under the version of its master.

use std::time::Duration;

use itertools::iproduct;
use meta0::Base;
use meta0::meta2::{Container, Maintenance, Operation};
use meta0::run::{Retention, Run, RunOptions};

use super::draining::Runs;
use super::examples::{mapping, options, player};
use super::player::Player;
use super::schedule::Incident;
use crate::namespace::{Absence, FaultAtRest, Namespace, Release, Set, Settings};
use crate::{depth, figures};

pub(super) fn moving(release: Release, has_containers: bool) -> Player {
    let before = mapping(1, "");
    let settings =
        Settings { release, has_containers, has_short_links: true, ..Settings::default() };
    player(&before, before.diff(&mapping(1, "A: b c d"), None).unwrap(), settings)
}

/// Returns whether the run is complete.
pub(super) fn run(
    player: &mut Player,
    options: &RunOptions,
    incidents: &[(usize, Incident)],
) -> bool {
    let outcome = if player.stage.namespace.settings.has_containers {
        let container: Container = player.stage.subjects[0].base.cid().parse().unwrap();
        let operation = Operation::Move { from: "a:1".into(), to: Some("d:1".into()) };
        player.drive(
            &mut Runs::of([Maintenance::new(operation, options, 0).of([container])]),
            incidents,
        )
    } else {
        player.drive(&mut Run::new(&player.stage.plan, options), incidents)
    };
    outcome.unwrap().is_some_and(|report| report.unwrap().is_complete())
}

/// Each request of a move, for each of the releases and kinds of databases. Up to OpenIO 7, the logs show
/// nothing between the leave of a peer and the next look, so these requests are left out.
fn moments() -> impl Iterator<Item = (Release, bool, usize)> + Clone {
    iproduct!([Release::Master, Release::V6], [false, true]).flat_map(
        |(release, has_containers)| {
            let mut calm = moving(release, has_containers);
            assert!(run(&mut calm, &options(), &[]));
            let mut has_left = false;
            let mut moments = Vec::new();
            for (request, route) in calm.routes.iter().enumerate() {
                has_left |= route == "admin/leave" && release < Release::Master;
                moments.extend((!has_left).then_some((release, has_containers, request)));
                has_left &= route != "admin/debug";
            }
            moments
        },
    )
}

/// A move during which the slave at `place` is misled. The run is killed `kill` requests later, and repeated.
#[derive(Debug, Clone, Copy)]
struct Case {
    release: Release,
    has_containers: bool,
    request: usize,
    place: usize,
    kill: Option<usize>,
}

impl Case {
    /// Returns whether all incidents have struck.
    fn assert_cure(self, absence: Absence) -> bool {
        let mut player = moving(self.release, self.has_containers);
        let mut incidents = vec![(self.request, Incident::Mislead(self.place, absence))];
        incidents.extend(self.kill.map(|gap| (gap, Incident::Kill)));
        // The run outlasts a hang.
        let options = options().patience(Duration::from_secs(120));
        let is_complete = run(&mut player, &options, &incidents);
        let has_struck = player.struck == incidents.len();
        // The limit of the manual: up to OpenIO 7, a repeat comes too late once peers have left the old election.
        let (base, namespace) = (player.stage.subjects[0].base, &player.stage.namespace);
        let is_dropped = namespace.file(base, 3).is_some_and(|file| !file.peers.has(0));
        let (_, sent) = player.routes[self.request..].split_last().unwrap();
        let has_left = sent.iter().any(|route| route == "admin/leave");
        let is_after_last_reading = is_dropped && player.routes[self.request] == "admin/leave";
        let has_ended = is_dropped && (has_left || namespace.master(base) != Some(0));
        let is_too_late = self.release < Release::Master && !is_complete && has_ended;
        assert!(is_complete || run(&mut player, &options, &[]), "{self:?}");

        // If the master has left, as a dropped one does while a repeat waits, the run only keeps the old file.
        let namespace = &player.stage.namespace;
        let is_crowned = absence == Absence::RestartAsMaster;
        let may_have_left = is_crowned || self.kill.is_some() || is_after_last_reading;
        let is_kept = namespace.file(base, 0).is_some() && may_have_left;
        // It passes the other data on only if the master changes between a look and its fetch.
        let allowed = usize::from(is_too_late || is_kept) + usize::from(is_crowned && is_kept);
        assert!(misled_peers(&player) <= allowed, "{self:?}");
        assert_eq!(lacking(namespace, base, namespace.holders(base)), 0, "{self:?}");
        has_struck
    }
}

/// The number of peers whose files lack an acknowledged write.
pub(super) fn misled_peers(player: &Player) -> usize {
    let (base, namespace) = (player.stage.subjects[0].base, &player.stage.namespace);
    let files = namespace.row(base).iter().map(|service| namespace.file(base, service).unwrap());
    files.filter(|file| !(namespace.acknowledged(base) - &file.writes).is_empty()).count()
}

/// Misleads each slave at each moment.
fn assert_cures(absence: Absence, kills: &[Option<usize>]) {
    let mut struck = 0;
    let cases = iproduct!(moments(), 0..3, kills).step_by(depth::pick(18 * kills.len() + 1, 1));
    for ((release, has_containers, request), place, &kill) in cases {
        let case = Case { release, has_containers, request, place, kill };
        struck += usize::from(case.assert_cure(absence));
    }
    figures::coverage("misled slaves", struck);
}

#[test]
fn each_file_ends_with_all_writes_wherever_a_slave_is_misled() {
    assert_cures(Absence::Restart, &[None]);
}

#[test]
fn a_repeat_refreshes_a_misled_slave_or_keeps_the_old_file() {
    assert_cures(Absence::Restart, &[0, 1, 2, 3, 5, 8, 13, 21].map(Some));
}

#[test]
fn a_misled_master_makes_the_run_destroy_no_last_file_of_a_write() {
    assert_cures(Absence::RestartAsMaster, &[None, Some(0), Some(8), Some(21)]);
}

/// The first run is killed while it elects its source, and has ended the log of a peer that returned early.
#[test]
fn a_misled_peer_is_no_source_after_a_leave_has_hidden_an_earlier_return() {
    let mut calm = moving(Release::V6, false);
    assert!(run(&mut calm, &options(), &[]));
    let request = calm.routes.iter().position(|route| route == "admin/sync").unwrap() + 1;
    let case =
        Case { release: Release::V6, has_containers: false, request, place: 0, kill: Some(8) };
    assert!(case.assert_cure(Absence::RestartAsMaster));
}

#[test]
fn a_slave_that_was_silent_fetches() {
    assert_cures(Absence::Hang, &[None]);
}

#[test]
fn a_slave_that_has_committed_late_fetches() {
    for (release, has_containers, request) in moments_at_four_peers() {
        for place in 0..3 {
            let case = Case { release, has_containers, request, place, kill: None };
            assert!(case.assert_cure(Absence::Stall), "{case:?}");
        }
    }
}

/// The first two requests after a move has stored its last peers.
fn moments_at_four_peers() -> impl Iterator<Item = (Release, bool, usize)> {
    iproduct!([Release::Master, Release::V6], [false, true]).flat_map(
        |(release, has_containers)| {
            let store = last_store(release, has_containers);
            [store + 1, store + 2].map(|request| (release, has_containers, request))
        },
    )
}

/// The number of the request that stores the last peers of a move.
pub(super) fn last_store(release: Release, has_containers: bool) -> usize {
    let mut calm = moving(release, has_containers);
    calm.sent = Some(Vec::new());
    assert!(run(&mut calm, &options(), &[]));
    let later = calm.sent.unwrap().iter().rev().position(|[_, _, body]| body.contains("sys.peers"));
    calm.routes.len() - 1 - later.unwrap()
}

/// The slave hangs between two runs, so it seems to be the only steady one.
#[test]
fn a_repeat_takes_the_file_of_the_master_that_has_never_left() {
    for ((release, has_containers, request), place) in iproduct!(moments_at_four_peers(), 0..3) {
        let mut player = moving(release, has_containers);
        let incidents = [(request, Incident::Mislead(place, Absence::Hang)), (0, Incident::Kill)];
        assert!(!run(&mut player, &options(), &incidents));
        for slave in ["b:1", "c:1", "d:1"] {
            player.stage.namespace.start(slave);
        }

        assert!(run(&mut player, &options(), &[]));

        assert_eq!(misled_peers(&player), 0, "{release:?} {has_containers} {request} {place}");
    }
}

/// The number of acknowledged writes that none of some services has.
pub(super) fn lacking(namespace: &Namespace, base: Base, services: Set) -> u32 {
    (namespace.acknowledged(base) - &namespace.on_disks(base, services)).len()
}

#[test]
fn the_old_file_is_kept_only_if_the_master_and_a_slave_were_away() {
    let assert_end = |player: &mut Player, incidents: &[_], is_kept: bool| {
        let report = player.play(&options(), incidents).unwrap().unwrap().unwrap();
        let has_file = player.stage.namespace.file(player.stage.subjects[0].base, 0).is_some();
        assert!(report.is_complete() && has_file == is_kept, "{incidents:?} {report}");
        assert_eq!(report.to_string().contains("to have been away"), is_kept, "{report}");
    };
    let store = last_store(Release::Master, false);
    for (restarted, is_kept) in [(&[][..], false), (&[0], false), (&[0, 1], true)] {
        let mut player = moving(Release::Master, false);
        assert!(!run(&mut player, &options(), &[(store + 1, Incident::Kill)]));
        for &service in restarted {
            player.stage.namespace.restart(service);
        }
        assert_end(&mut player, &[], is_kept);
    }
    for (absence, is_kept) in [(Absence::Restart, false), (Absence::RestartAsMaster, true)] {
        // These are the faults of the last look before the store.
        let incident = (store - 6, Incident::Mislead(0, absence));
        assert_end(&mut moving(Release::Master, false), &[incident], is_kept);
    }
}

#[test]
fn a_report_asks_for_a_repeat_if_a_file_is_kept_while_a_peer_is_down() {
    let mut calm = moving(Release::Master, false);
    assert!(run(&mut calm, &options(), &[]));
    let last_leave = calm.routes.iter().rposition(|route| route == "admin/leave").unwrap();
    let mut player = moving(Release::Master, false);
    assert!(!run(&mut player, &options(), &[(last_leave + 1, Incident::Kill)]));
    player.stage.namespace.restart(0);
    player.stage.namespace.restart(1);
    player.stage.namespace.stop("d:1");

    let reasons = [(); 2].map(|()| {
        let report = player.play(&options(), &[]).unwrap().unwrap().unwrap();
        player.stage.namespace.start("d:1");
        (report.old_copies[0].reason, report.kept_after_restarts.len())
    });

    assert_eq!(reasons, [(Retention::PeerDown, 1), (Retention::Kept, 1)]);
}

/// The manual has this limit. No request shows the fault, so the move neither cures nor spreads it.
#[test]
fn known_gap_a_stalled_disk_misleads_one_of_three_peers_without_a_plan() {
    let mut player = moving(Release::Master, false);
    let (base, namespace) = (player.stage.subjects[0].base, &mut player.stage.namespace);
    namespace.write(0, base).unwrap();

    assert!(namespace.mislead_slave(base, 1, Absence::Stall));

    assert_eq!(misled_peers(&player), 1);
    assert!(run(&mut player, &options(), &[]));
    assert_eq!(misled_peers(&player), 1);
}

/// A fetch could replace a whole file by a damaged one.
#[test]
fn no_peer_that_stays_fetches_without_a_restart_even_after_a_kill() {
    for (release, has_containers, request) in moments().step_by(depth::pick(5, 1)) {
        let mut player = moving(release, has_containers);
        player.sent = Some(Vec::new());
        let is_complete = run(&mut player, &options(), &[(request, Incident::Kill)]);
        assert!(is_complete || run(&mut player, &options(), &[]));

        let mut fetches =
            player.sent.iter().flatten().filter(|[_, path, _]| path.contains("admin/sync"));
        assert!(fetches.all(|[_, path, _]| path.contains("service_id=d")), "{release:?} {request}");
    }
}

#[test]
fn a_receiver_with_the_empty_file_of_a_full_disk_is_named_for_a_restart() {
    let mut player = moving(Release::Master, false);
    let defects = &mut player.stage.namespace.defects;
    (defects.full, defects.leaving_empty_files) = (Set::of(3), Set::of(3));
    assert!(!run(&mut player, &options(), &[]));
    player.stage.namespace.defects.full = Set::EMPTY;

    let report = player.play(&options(), &[]).unwrap().unwrap().unwrap();

    assert_eq!(report.stuck[0].restart, ["d:1"], "{report}");
    player.stage.namespace.restart(3);
    assert!(run(&mut player, &options(), &[]));
}

/// The manual has this limit and its remedy.
#[test]
fn the_orphan_node_of_a_source_can_block_an_election_after_its_move() {
    let mut player = moving(Release::Master, true);
    assert!(run(&mut player, &options(), &[]));
    let (base, namespace) = (player.stage.subjects[0].base, &mut player.stage.namespace);

    namespace.add_orphan(base, 0);
    (1..4).for_each(|peer| namespace.restart(peer));

    assert_eq!(namespace.write(0, base), Err(503));
    assert_eq!(namespace.mend_faults_at_rest(base), [FaultAtRest::OrphanNode]);
    assert_eq!(namespace.write(0, base), Ok(()));
}
