//! A move is killed with four peers, and services restart before its repeat. Whose file do the others get?

use std::time::Duration;

use itertools::{Itertools, iproduct};
use meta0::Base;

use super::examples::{mapping, options, player};
use super::player::Player;
use super::restarts::{lacking, last_store, misled_peers, moving, run};
use super::schedule::Incident;
use crate::namespace::{Absence, ELECTION_LIFE, Id, LOG_LIFE, Namespace, Release, Settings};
use crate::{depth, figures};

/// The service that the move drops.
pub(super) const LEAVER: Id = 0;

/// A move that is killed with four peers.
#[derive(Debug, Clone, Copy)]
pub(super) struct Kill {
    pub(super) release: Release,
    pub(super) has_containers: bool,
    /// Whether it has stored its last peers, and so the ID of its master.
    pub(super) is_in_last_link: bool,
}

impl Kill {
    pub(super) fn all(release: Release) -> impl Iterator<Item = Self> + Clone {
        iproduct!([false, true], [false, true]).map(move |(has_containers, is_in_last_link)| Self {
            release,
            has_containers,
            is_in_last_link,
        })
    }

    pub(super) fn play(self) -> Player {
        let store = last_store(self.release, self.has_containers);
        let request = if self.is_in_last_link { store + 1 } else { store - 1 };
        let mut player = moving(self.release, self.has_containers);
        assert!(!run(&mut player, &options(), &[(request, Incident::Kill)]));
        player
    }
}

pub(super) fn subject(player: &mut Player) -> (Base, &mut Namespace) {
    (player.stage.subjects[0].base, &mut player.stage.namespace)
}

pub(super) fn orders() -> Vec<Vec<Id>> {
    (0..4).permutations(4).collect()
}

/// Each service stops in turn, and a client writes while it is down.
pub(super) fn restart_in_turn(namespace: &mut Namespace, base: Base, order: &[Id]) {
    for &service in order {
        let address = namespace.address(service).to_owned();
        namespace.stop(&address);
        namespace.write(0, base).ok();
        namespace.start(&address);
    }
}

/// Kills a move, and restarts its services in each of these orders.
pub(super) fn after_rounds(kill: Kill, rounds: &[&[Id]]) -> Player {
    let mut player = kill.play();
    player.pass(Duration::from_secs(100)).unwrap();
    let (base, namespace) = subject(&mut player);
    for order in rounds {
        restart_in_turn(namespace, base, order);
    }
    player
}

/// What the repeat of a move has made of a database.
#[derive(Debug)]
struct Repeat {
    /// The peers that lack a write under the version of the master, before and after it.
    misled_before: usize,
    misled: usize,
    /// The acknowledged writes that were in some file before it, and are in none after it.
    destroyed: u32,
    is_kept: bool,
}

fn repeat(player: &mut Player) -> Repeat {
    let mut touched = player.stage.namespace.clone();
    let base = player.stage.subjects[0].base;
    touched.touch(base);
    let is_misled = |peer: &Id| lacking(&touched, base, [*peer].into_iter().collect()) > 0;
    let misled_before = (1..4).filter(is_misled).count();
    let lost_before = lacking(&touched, base, touched.holders(base));

    assert!(run(player, &options(), &[]));

    let misled = misled_peers(player);
    let namespace = &player.stage.namespace;
    let destroyed = lacking(namespace, base, namespace.holders(base)).saturating_sub(lost_before);
    Repeat { misled_before, misled, destroyed, is_kept: namespace.file(base, LEAVER).is_some() }
}

#[test]
fn after_one_rolling_restart_each_peer_ends_with_all_writes() {
    let mut cured = 0;
    for (kill, order) in iproduct!(Kill::all(Release::Master), orders()) {
        let mut player = after_rounds(kill, &[&order]);

        let result = repeat(&mut player);

        assert!(result.misled == 0 && result.is_kept, "{kill:?} {order:?} {result:?}");
        cured += usize::from(result.misled_before > 0);
        let (base, namespace) = subject(&mut player);
        restart_in_turn(namespace, base, &order);
        assert_eq!(lacking(namespace, base, namespace.row(base)), 0, "{kill:?} {order:?}");
    }
    assert!(cured > 0);
}

/// The manual has this limit: a short log doesn't always show which peer returned first.
#[test]
fn up_to_openio_7_one_rolling_restart_destroys_no_write_and_misleads_no_more_peers() {
    let (mut cured, mut uncured) = (0, 0);
    for (kill, order) in iproduct!(Kill::all(Release::V6), orders()) {
        let result = repeat(&mut after_rounds(kill, &[&order]));

        let is_harmless = result.destroyed == 0 && result.misled <= result.misled_before;
        assert!(is_harmless && result.is_kept, "{kill:?} {order:?} {result:?}");
        cured += result.misled_before - result.misled;
        uncured += result.misled;
    }
    figures::coverage("peers cured with short logs", cured);
    figures::quality("peers left misled with short logs", uncured);
}

/// Two peers die, a write fails, and the third slave is absent while they return. No master is a witness.
#[test]
fn a_slave_that_restarted_last_or_has_hung_is_no_source() {
    let absences = [Absence::Restart, Absence::Hang];
    for (kill, absence, place) in iproduct!(Kill::all(Release::Master), absences, 0..3) {
        let mut player = kill.play();
        let (base, namespace) = subject(&mut player);
        assert!(namespace.mislead_slave(base, place, absence));
        for slave in ["b:1", "c:1", "d:1"] {
            namespace.start(slave);
        }
        if kill.is_in_last_link {
            namespace.restart(LEAVER);
        }

        let result = repeat(&mut player);

        let is_cured = result.misled_before == 1 && result.misled == 0;
        assert!(is_cured && result.is_kept, "{kill:?} {absence:?} {place} {result:?}");
    }
}

#[test]
fn a_slave_with_a_full_log_and_a_new_id_has_restarted() {
    let mut calm = moving(Release::Master, false);
    assert!(run(&mut calm, &options(), &[]));
    let last_link = calm.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
    for (absence, place) in iproduct!([Absence::Restart, Absence::Hang], 0..3) {
        let mut player = moving(Release::Master, false);
        assert!(!run(&mut player, &options(), &[(last_link + 1, Incident::Kill)]));
        let (base, namespace) = subject(&mut player);
        assert!(!namespace.row(base).has(LEAVER));
        assert!(namespace.mislead_slave(base, place, absence));
        namespace.fill_logs(base, (0..4).filter(|peer| *peer != place + 1).collect());
        for slave in ["b:1", "c:1", "d:1"] {
            namespace.start(slave);
        }

        let result = repeat(&mut player);

        assert!(result.misled_before == 1 && result.misled == 0, "{absence:?} {place} {result:?}");
    }
}

/// The first peer of the second round can be a misled one.
#[test]
fn after_two_rolling_restarts_of_a_base_no_peer_is_overwritten() {
    let kills = Kill::all(Release::Master).filter(|kill| !kill.has_containers);
    let mut misled = 0;
    for (kill, first, second) in iproduct!(kills, orders(), orders()).step_by(depth::pick(23, 1)) {
        let result = repeat(&mut after_rounds(kill, &[&first, &second]));

        let is_harmless = result.destroyed == 0 && result.misled <= result.misled_before;
        assert!(is_harmless && result.is_kept, "{kill:?} {first:?} {second:?} {result:?}");
        misled += result.misled;
    }
    assert!(misled > 0);
}

#[test]
fn a_second_round_without_writes_makes_the_repeat_destroy_no_last_file_of_a_write() {
    let kills = Kill::all(Release::Master).chain(Kill::all(Release::V6));
    let cases = iproduct!(kills.filter(|kill| !kill.has_containers), orders(), orders());
    for (kill, first, second) in cases.step_by(depth::pick(23, 1)) {
        let mut player = after_rounds(kill, &[&first]);
        let (base, namespace) = subject(&mut player);
        for &service in &second {
            let address = namespace.address(service).to_owned();
            namespace.stop(&address);
            namespace.read(0, base).ok();
            namespace.start(&address);
        }

        let result = repeat(&mut player);

        assert_eq!(result.destroyed, 0, "{kill:?} {first:?} {second:?} {result:?}");
    }
}

/// The manual has this limit. The other containers in its folder raise the IDs as a second round does.
#[test]
fn known_gap_two_rolling_restarts_of_a_container_can_pass_for_one() {
    let kill = Kill { release: Release::Master, has_containers: true, is_in_last_link: false };
    let rounds = iproduct!(orders(), orders());
    let mut results =
        rounds.map(|(first, second)| repeat(&mut after_rounds(kill, &[&first, &second])));
    assert!(results.any(|result| result.destroyed > 0));
}

/// The base `03` shares its folder, so its own IDs show nothing. Those of `A0` show that the services have restarted twice.
#[test]
fn a_second_round_that_one_base_shows_protects_the_others() {
    let fetches_after_two_rounds = |rows: &str| {
        let before = mapping(2, "");
        let plan = before.diff(&mapping(2, rows), None).unwrap();
        let settings = Settings { has_short_links: true, ..Settings::default() };
        let mut calm = player(&before, plan.clone(), settings);
        assert!(run(&mut calm, &options(), &[]));
        let last_link = calm.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
        let mut player = player(&before, plan.clone(), settings);
        assert!(!run(&mut player, &options(), &[(last_link, Incident::Kill)]));
        for service in [1, 2, 3, 0, 1, 2, 3, 0] {
            player.stage.namespace.restart(service);
            plan.changed_bases().for_each(|base| player.stage.namespace.touch(base));
        }

        assert!(run(&mut player, &options(), &[]));

        player.routes.iter().filter(|route| *route == "admin/sync").count()
    };
    assert!(fetches_after_two_rounds("03: b c d") > 0);
    assert_eq!(fetches_after_two_rounds("03: b c d | A0: b c d"), 0);
}

#[test]
fn a_move_that_follows_an_interrupted_rollback_keeps_no_file_of_its_receiver() {
    let kill = Kill { release: Release::Master, has_containers: false, is_in_last_link: false };
    let back = options().back(true);
    let mut calm = kill.play();
    assert!(run(&mut calm, &back, &[]));
    let link = calm.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
    let mut player = kill.play();
    assert!(!run(&mut player, &back, &[(link + 1, Incident::Kill)]));
    let (base, namespace) = subject(&mut player);
    assert!(!namespace.row(base).has(3) && namespace.holders(base).has(3));
    namespace.restart(0);
    namespace.restart(1);

    assert!(run(&mut player, &options(), &[]));
}

/// The first joiner of a new election can be any peer.
#[test]
fn after_the_logs_have_expired_no_peer_is_overwritten() {
    let mut misled = 0;
    let kills = Kill::all(Release::Master).chain(Kill::all(Release::V6));
    let cases = iproduct!(kills, orders(), 0..4);
    for (kill, order, joiner) in cases.step_by(depth::pick(11, 1)) {
        let mut player = after_rounds(kill, &[&order]);
        player.stage.namespace.pass(LOG_LIFE);
        let (base, namespace) = subject(&mut player);
        namespace.summon(base, joiner);

        let result = repeat(&mut player);

        let is_harmless = result.destroyed == 0 && result.misled <= result.misled_before;
        assert!(is_harmless && result.is_kept, "{kill:?} {order:?} {joiner} {result:?}");
        misled += result.misled;
    }
    assert!(misled > 0);
}

#[test]
fn the_logs_of_an_expired_election_still_show_the_first_peer() {
    for (kill, order) in iproduct!(Kill::all(Release::Master), orders()).step_by(depth::pick(5, 1))
    {
        let mut player = after_rounds(kill, &[&order]);
        player.stage.namespace.pass(ELECTION_LIFE);

        let result = repeat(&mut player);

        assert_eq!(result.misled, 0, "{kill:?} {order:?} {result:?}");
    }
}
