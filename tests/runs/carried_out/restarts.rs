//! With a fourth peer, restarts can leave a slave with other data under the version of its master.

use itertools::iproduct;
use meta0::meta2::{Container, Maintenance, Operation};
use meta0::run::{Run, RunOptions};

use super::draining::Runs;
use super::examples::{mapping, options, player};
use super::player::Player;
use super::schedule::Incident;
use crate::namespace::{FaultAtRest, Release, Settings};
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

#[test]
fn each_file_ends_with_all_writes_wherever_a_slave_is_misled() {
    let cases = iproduct!(moments(), 0..3, [false, true]);
    let mut misled = 0;
    for case @ ((release, has_containers, request), place, is_killed) in
        cases.step_by(depth::pick(7, 1))
    {
        let mut player = moving(release, has_containers);
        let mut incidents = vec![(request, Incident::Mislead(place))];
        incidents.extend(is_killed.then_some((0, Incident::Kill)));

        let is_complete = run(&mut player, &options(), &incidents);
        // The limit of the manual: the run is killed after it has stored the last peers.
        let (base, namespace) = (player.stage.subjects[0].base, &player.stage.namespace);
        if is_killed && namespace.file(base, 3).is_some_and(|file| !file.peers.has(0)) {
            continue;
        }
        misled += usize::from(player.struck == incidents.len());
        assert!(is_complete || run(&mut player, &options(), &[]), "{case:?}");

        let namespace = &player.stage.namespace;
        for service in namespace.row(base).iter() {
            let lacks =
                namespace.acknowledged(base) - &namespace.file(base, service).unwrap().writes;
            assert!(lacks.is_empty(), "{case:?}: {}", namespace.describe(base));
        }
    }
    figures::coverage("misled slaves", misled);
}

/// A fetch could replace a whole file by a damaged one.
#[test]
fn no_peer_that_stays_fetches_without_a_restart_even_after_a_kill() {
    for (release, has_containers, request) in moments().step_by(depth::pick(5, 1)) {
        let mut player = moving(release, has_containers);
        player.sent = Some(Vec::new());
        let is_complete = run(&mut player, &options(), &[(request, Incident::Kill)]);
        // Up to OpenIO 7, the stored times are of no use once the peers have left the election.
        let has_left = player.routes.iter().any(|route| route == "admin/leave");
        if !is_complete && (release == Release::Master || !has_left) {
            assert!(run(&mut player, &options(), &[]));
        }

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
