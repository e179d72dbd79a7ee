//! With a fourth peer, restarts can leave a slave with other data under the version of its master.

use std::time::Duration;

use itertools::iproduct;
use meta0::meta2::{Container, Maintenance, Operation};
use meta0::run::{Run, RunOptions};

use super::draining::Runs;
use super::examples::{mapping, options, player};
use super::player::Player;
use super::schedule::Incident;
use crate::namespace::{Absence, FaultAtRest, Release, Settings};
use crate::{depth, figures};

fn moving(release: Release, has_containers: bool) -> Player {
    let before = mapping(1, "");
    let settings =
        Settings { release, has_containers, has_short_links: true, ..Settings::default() };
    player(&before, before.diff(&mapping(1, "A: b c d"), None).unwrap(), settings)
}

/// Returns whether the run is complete.
fn run(player: &mut Player, options: &RunOptions, incidents: &[(usize, Incident)]) -> bool {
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
        let has_ended = is_dropped && (has_left || namespace.master(base) != Some(0));
        let is_too_late = self.release < Release::Master && !is_complete && has_ended;
        assert!(is_complete || run(&mut player, &options, &[]), "{self:?}");

        // Even then, the run passes the other data on to no peer.
        assert!(misled_peers(&player) <= usize::from(is_too_late), "{self:?}");
        has_struck
    }
}

/// The number of peers whose files lack an acknowledged write.
fn misled_peers(player: &Player) -> usize {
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
fn a_repeat_refreshes_a_slave_that_was_misled_before_the_kill() {
    assert_cures(Absence::Restart, &[0, 1, 2, 3, 5, 8, 13, 21].map(Some));
}

#[test]
fn a_fetch_from_a_misled_master_does_not_count() {
    assert_cures(Absence::RestartAsMaster, &[None, Some(0), Some(8), Some(21)]);
}

#[test]
fn a_slave_that_was_silent_fetches() {
    assert_cures(Absence::Hang, &[None]);
}

/// The manual has this limit. The slave hangs between two runs, so it seems to be the only steady peer.
#[test]
fn a_slave_whose_hang_no_run_sees_passes_its_other_data_on() {
    let mut calm = moving(Release::Master, false);
    assert!(run(&mut calm, &options(), &[]));
    let last_link = calm.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
    let mut player = moving(Release::Master, false);
    let incidents = [(last_link, Incident::Mislead(0, Absence::Hang)), (0, Incident::Kill)];
    assert!(!run(&mut player, &options(), &incidents));
    player.stage.namespace.start("b:1");

    assert!(run(&mut player, &options(), &[]));

    assert_eq!(misled_peers(&player), 3);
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
