//! Runs that finish although something hangs, fails or stops them, and what they tell others.

use std::assert_matches;
use std::collections::BTreeSet;
use std::time::Duration;

use meta0::proxy::Answer;
use meta0::run::{Call, Hindrance, Next, Retention, Run, RunError, RunMark, RunReport};
use meta0::{Base, PrefixMapping};

use super::examples::{complete, mapping, moving, options, player, run};
use super::moment::Moment;
use super::operator::CALM;
use super::player::{Player, Procedure};
use super::schedule::Incident;
use super::stage::Stage;
use crate::depth;
use crate::namespace::{
    Damage, Faults, Namespace, PROXIES, Release, Request, Set, Settings, Writes,
};

const LONG: Duration = Duration::from_secs(3600);

/// A player whose plan moves all 16 bases from `a` to `d`.
fn draining(release: Release) -> Player {
    let before = mapping(1, "");
    let rows: Vec<_> = (0..16).map(|base| format!("{base:X}: b c d")).collect();
    let plan = before.diff(&mapping(1, &rows.join("|")), None).unwrap();
    player(&before, plan, Settings { release, ..Settings::default() })
}

#[test]
fn a_service_that_hangs_is_drained_almost_as_fast_as_a_live_one() {
    for release in depth::pick(vec![Release::V6, Release::Master], Release::SUPPORTED.to_vec()) {
        let [live, frozen] = [false, true].map(|is_frozen| {
            let mut player = draining(release);
            if is_frozen {
                player.stage.namespace.freeze(0, LONG);
            }
            let start = player.stage.namespace.now();
            assert_eq!(complete(&mut player, options().jobs(1), false).done, 16);
            assert_eq!(player.preview.unwrap().hanging.len(), usize::from(is_frozen));
            player.stage.namespace.now().saturating_sub(start)
        });
        assert!(frozen < live + Duration::from_secs(15), "{release:?}: {frozen:?}, {live:?}");
    }
}

#[test]
fn a_service_that_begins_to_hang_is_awaited_once() {
    for requests in [30, 60, 120] {
        let mut player = draining(Release::Master);
        player.most_down = 1;
        let incidents = [(requests, Incident::Freeze(0, 255))];
        let report = player.play(&options().batch(4), &incidents).unwrap().unwrap().unwrap();
        assert!(report.is_complete(), "{report:?}");
        assert!(player.stage.namespace.now() < Duration::from_secs(250), "after {requests}");
    }
}

#[test]
fn the_old_copies_of_a_service_that_continues_are_removed_in_the_same_run() {
    let mut player = draining(Release::Master);
    player.stage.namespace.freeze(0, Duration::from_secs(25));
    let report = run(&mut player, &options().batch(1)).unwrap();
    assert!(report.is_complete() && report.old_copies.is_empty(), "{report:?}");
}

#[test]
fn a_stop_leaves_a_change_that_has_begun_all_its_patience() {
    let mut player = moving("12: b c d", Settings::default());
    run(&mut player, &options()).unwrap();
    let copy = player.routes.iter().position(|route| route == "admin/copy").unwrap();
    let mut incidents = vec![(copy + 15, Incident::Stop)];
    incidents.extend([(1, Incident::PageInstead(503)); 24]);
    let mut player = moving("12: b c d", Settings::default());
    let report = player.play(&options(), &incidents).unwrap().unwrap().unwrap();
    assert_eq!((report.done, &report.stuck, &report.failure), (1, &Vec::new(), &None));
}

#[test]
fn a_service_whose_orphan_node_blocks_the_election_is_named_or_made_to_join() {
    let mut player = moving("12: b c d", Settings::default());
    player.stage.namespace.settings.faults.orphans = 100;
    player.stage.namespace.freeze(0, LONG);
    let report = run(&mut player, &options()).unwrap();
    let [stuck] = &report.stuck[..] else { panic!("{report:?}") };
    assert_eq!((&stuck.reason, &stuck.restart[..]), (&Hindrance::NoMaster, &["a:1".into()][..]));
    player.stage.namespace.start("a:1");
    assert!(player.stage.namespace.jamming(stuck.base).has(0));
    complete(&mut player, options(), false);
}

#[test]
fn a_slave_that_follows_a_former_master_is_made_to_leave() {
    let mut player = moving("12: b c d", Settings::default());
    let Stage { namespace, subjects, .. } = &mut player.stage;
    namespace.settings.faults.split_slaves = 100;
    namespace.freeze(namespace.master(subjects[0].base).unwrap(), Duration::from_secs(1));
    namespace.pass(Duration::from_secs(2));
    assert!(!namespace.jamming(subjects[0].base).is_empty());
    complete(&mut player, options(), false);
}

/// Clients create an unused base just before its second link, while `c` is down. Then `a` is the master
/// of a base that it has lost, and `c` returns without a file.
fn with_a_master_outside_the_row(release: Release) -> Player {
    let before = mapping(1, "");
    let [joined, after] = ["A: a b c d", "A: b c d"].map(|rows| mapping(1, rows));
    let settings = Settings { release, ..Settings::default() };
    let mut player = player(&before, before.diff(&after, None).unwrap(), settings);
    let base = player.stage.subjects[0].base;
    let namespace = &mut player.stage.namespace;
    for service in ["a:1", "b:1", "c:1"] {
        namespace.delete_file(base, service);
    }
    namespace.stop("c:1");
    link(namespace, &joined);
    namespace.write(0, base).unwrap();
    assert!(namespace.crown(base, 0));
    link(namespace, &after);
    namespace.load_prefixes(0);
    namespace.start("c:1");
    assert!(namespace.write(0, base).is_err());
    player
}

#[test]
fn a_leaver_that_is_master_outside_the_row_is_made_to_leave() {
    for release in Release::SUPPORTED {
        let mut player = with_a_master_outside_the_row(release);
        let base = player.stage.subjects[0].base;

        let report = run(&mut player, &options()).unwrap();
        assert!(report.is_complete(), "{release:?}: {report}");
        player.stage.namespace.write(0, base).unwrap();
        assert_eq!(player.stage.namespace.file(base, 2).unwrap().writes.len(), 2);
    }
}

/// `a` and `b` are dead. The survivor and the receiver each create an empty file, with other peers. The
/// run makes the master newer, and no write succeeds until its only slave has caught up.
#[test]
fn an_unused_base_without_a_quorum_is_repaired_although_clients_ask_for_it() {
    for release in Release::SUPPORTED {
        let before = mapping(1, "");
        let plan = before.diff(&mapping(1, "A: c d e"), None).unwrap();
        let mut player = player(&before, plan, Settings { release, ..Settings::default() });
        let base = player.stage.subjects[0].base;
        let namespace = &mut player.stage.namespace;
        for service in ["a:1", "b:1", "c:1"] {
            namespace.delete_file(base, service);
        }
        namespace.stop("a:1");
        namespace.stop("b:1");
        player.writes = 100;
        player.watch.may_restore = true;

        let report = run(&mut player, &options().restore(true)).unwrap();
        assert_eq!((report.done, report.stuck.len()), (2, 0), "{release:?}: {report}");
        player.stage.namespace.write(0, base).unwrap();
    }
}

/// Plays a run in which only `a` and `d` have the file, and `d` stops when `a` leaves. A client then makes
/// `b` and `c` elect a master without write 1.
fn after_an_election_without_files() -> (Player, RunReport) {
    let mut player = with_a_master_outside_the_row(Release::Master);
    let base = player.stage.subjects[0].base;
    player.stage.namespace.delete_file(base, "b:1");
    player.writes = 60;
    player.most_down = 1;
    let stop = (Moment::At("leave, leave".to_owned()), Incident::Down(3));
    let outcome = player.drive_through(&mut Run::new(&player.stage.plan, &options()), &[stop]);
    assert_eq!(player.struck, 1);
    assert!(!has_write_1(&player, 1) && !has_write_1(&player, 2));
    (player, outcome.unwrap().unwrap().unwrap())
}

fn has_write_1(player: &Player, service: usize) -> bool {
    let Stage { namespace, subjects, .. } = &player.stage;
    namespace
        .file(subjects[0].base, service)
        .is_some_and(|file| (Writes::of(1) - &file.writes).is_empty())
}

#[test]
fn a_master_outside_the_row_keeps_its_file_if_most_of_the_row_lacks_the_writes() {
    let (player, report) = after_an_election_without_files();
    let copies = &report.old_copies[0];
    assert_eq!((&*copies.service, copies.reason), ("a:1", Retention::Kept));
    assert!(has_write_1(&player, 0));
}

/// The file of `d` still has `a` among its peers, so `d` draws `a` into the election. Both then get the
/// file of the new master. The manual says to save the kept copy first.
#[test]
fn a_returning_peer_gets_the_kept_copy_of_a_dropped_master_overwritten() {
    let (mut player, _) = after_an_election_without_files();
    player.calm_down(Faults::default()).unwrap();
    player.pass(CALM).unwrap();
    assert!(!(0..4).any(|service| has_write_1(&player, service)));
}

/// Links a whole mapping, as another run would, and announces it to `d` and to the proxies.
fn link(namespace: &mut Namespace, mapping: &PrefixMapping) {
    let mut post = |proxy, path, body: &str| {
        assert_eq!(namespace.request(Request { proxy, method: "POST", path, body }).http, 204);
    };
    post(0, "/v3.0/NS/admin/meta0_force", &mapping.to_json());
    for proxy in 0..PROXIES {
        post(proxy, "/v3.0/cache/flush/high", "");
    }
    namespace.load_prefixes(3);
}

#[test]
fn a_change_is_counted_only_when_the_replicas_have_it() {
    let mut player = moving("12: b c d", Settings::default());
    run(&mut player, &options()).unwrap();
    let last_link = player.routes.iter().rposition(|it| it == "admin/meta0_force").unwrap();
    let mut incidents = vec![(last_link + 12, Incident::PageInstead(503))];
    incidents.extend([(1, Incident::PageInstead(503)); 200]);
    let mut player = moving("12: b c d", Settings::default());
    let report = player.play(&options(), &incidents).unwrap().unwrap().unwrap();
    assert!(!player.stage.namespace.row(player.stage.subjects[0].base).has(0));
    assert_eq!((report.done, report.left), (0, 1), "{report:?}");
}

#[test]
fn a_read_only_volume_is_drained_or_its_bases_stay_writable() {
    for release in [Release::Master, Release::V6] {
        let mut player = draining(release);
        player.stage.namespace.fail_disk(0);
        let report = run(&mut player, &options()).unwrap();
        assert!(player.preview.take().unwrap().failing.keys().eq(["a:1"]));
        assert_eq!(report.done, if release == Release::Master { 16 } else { 0 }, "{report}");
        for stuck in report.stuck {
            assert_matches!(stuck.reason, Hindrance::DiskFails { .. });
            player.stage.namespace.write(0, stuck.base).unwrap();
        }
        player.stage.namespace.stop("a:1");
        complete(&mut player, options(), false);
    }
}

#[test]
fn a_single_replica_that_its_copy_has_emptied_is_stuck_until_it_is_repaired() {
    let before = mapping(1, "A: a");
    let settings = Settings { release: Release::V6, ..Settings::default() };
    let fresh = || player(&before, before.diff(&mapping(1, "A: d"), None).unwrap(), settings);
    let options = || options().restore(true);
    let mut player = fresh();
    run(&mut player, &options()).unwrap();
    let copy = player.routes.iter().position(|route| route == "admin/copy").unwrap();
    for incidents in [&[][..], &[(copy, Incident::ReplyLost)], &[(copy + 1, Incident::Kill)]] {
        let (mut player, damaged) = (fresh(), Hindrance::Damaged { service: "a:1".into() });
        let base = player.stage.subjects[0].base;
        player.stage.namespace.damage_file(base, 0, Damage::Visible);
        let report = player.play(&options(), incidents).unwrap();
        assert!(report.is_none_or(|it| it.unwrap().stuck[0].reason == damaged));
        player.stage.namespace.touch(base);
        assert_eq!(run(&mut player, &options()).unwrap().stuck[0].reason, damaged);
        player.drive(&mut Run::audit(before.digits(), ["a:1"], &options()), &[]).unwrap();
        assert_eq!(player.preview.take().unwrap().audit.unwrap().damaged[0].reason, damaged);
        let namespace = &mut player.stage.namespace;
        let file = namespace.renamed(base, 0).unwrap().clone();
        namespace.restore_files(base, namespace.row(base), &file);
        complete(&mut player, options().repaired(true), false);
        assert!(player.stage.namespace.leftovers(base).is_empty());
    }
}

#[test]
fn a_damaged_old_file_of_the_receiver_is_not_blamed_on_the_sender() {
    for (old, new) in [("A: a", "A: d"), ("A: a b c", "A: b c d")] {
        let before = mapping(1, &format!("0: b c e|{old}"));
        let plan = before.diff(&mapping(1, &format!("0: b c e|{new}")), None).unwrap();
        let mut player = player(&before, plan, Settings::default());
        let base = player.stage.subjects[0].base;
        let namespace = &mut player.stage.namespace;
        let file = namespace.file(base, 0).unwrap().clone();
        namespace.restore_files(base, Set::of(3), &file);
        namespace.damage_file(base, 3, Damage::Header);
        let report = complete(&mut player, options().remove_kept(true).restore(true), false);
        assert_eq!(report.renamed.keys().collect::<Vec<_>>(), ["d:1"], "{old}");
    }
}

#[test]
fn a_single_replica_moves_although_no_copy_ends_in_time() {
    for row in ["A: a", "A: a d"] {
        let before = mapping(1, &format!("0: b c e|{row}"));
        let plan = before.diff(&mapping(1, "0: b c e|A: d"), None).unwrap();
        let faults = Faults { slow_copies: 100, late_copies: 100, ..Faults::default() };
        let mut player = player(&before, plan, Settings { faults, ..Settings::default() });
        assert_eq!(
            complete(&mut player, options().remove_kept(true).restore(true), false).old_copies,
            [],
            "{row}"
        );
    }
}

#[test]
fn an_old_copy_outlasts_a_single_replica_that_was_created_anew() {
    let before = mapping(1, "A: a");
    let fresh =
        || player(&before, before.diff(&mapping(1, "A: d"), None).unwrap(), Settings::default());
    let mut player = fresh();
    let options = || options().restore(true);
    run(&mut player, &options()).unwrap();
    let removal = player.routes.iter().rposition(|route| route == "admin/remove").unwrap();
    let mut player = fresh();
    player.play(&options(), &[(removal, Incident::Kill)]).unwrap();
    let base = player.stage.subjects[0].base;
    player.stage.namespace.damage_file(base, 3, Damage::Hidden);
    player.stage.namespace.query_all_pages(base);
    for is_back in [false, true] {
        let report = run(&mut player, &options().back(is_back)).unwrap();
        assert_eq!(report.stuck[0].reason, Hindrance::Damaged { service: "d:1".into() });
    }
    let report = run(&mut player, &options().repaired(true)).unwrap();
    assert_eq!(report.old_copies[0].reason, Retention::Kept);
    let report = run(&mut player, &options().back(true)).unwrap();
    assert_eq!(report.stuck[0].reason, Hindrance::Kept { service: "a:1".into() });
    assert_eq!(player.stage.namespace.file(base, 0).unwrap().writes.len(), 1);
}

/// A run, and all that it has said to be waiting for.
struct Watched {
    run: Run,
    obstacles: BTreeSet<String>,
}

impl Procedure for Watched {
    fn next(&mut self, now: Duration) -> Next {
        let next = self.run.next(now);
        self.obstacles.extend(self.run.obstacle().map(|obstacle| obstacle.to_string()));
        next
    }

    fn answer(&mut self, call: &Call, answer: Answer) {
        self.run.answer(call, answer);
    }

    fn stop(&mut self) {
        self.run.stop();
    }
}

#[test]
fn a_long_wait_names_its_cause() {
    let obstacles = |fault: fn(&mut Namespace, Base)| {
        let mut player = moving("12: b c d", Settings::default());
        let Stage { namespace, subjects, plan, .. } = &mut player.stage;
        fault(namespace, subjects[0].base);
        let mut watched = Watched { run: Run::new(plan, &options()), obstacles: BTreeSet::new() };
        player.drive(&mut watched, &[]).unwrap();
        Vec::from_iter(watched.obstacles).join("\n")
    };
    let of_earlier_link = "any request from before the start may still take effect, since this run \
        has no answer to it";
    assert_eq!(obstacles(|_, _| {}), of_earlier_link);
    assert_eq!(obstacles(|namespace, _| namespace.stop("d:1")), "d:1 is down");
    let of_late_copy = obstacles(|namespace, _| namespace.delays_a_copy = true);
    assert!(of_late_copy.contains("admin/copy has had no answer for 10 s"), "{of_late_copy}");
    assert!(of_late_copy.contains("admin/copy may still take effect"), "{of_late_copy}");
    let of_orphan = obstacles(|namespace, base| namespace.add_orphan(base, 4));
    assert!(of_orphan.contains(&Hindrance::NoMaster.to_string()), "{of_orphan}");
}

/// The mark that the namespace shows.
fn seen_mark(player: &mut Player) -> Option<RunMark> {
    player.drive(&mut Run::compare_meta0(&options()), &[]).unwrap();
    player.preview.take().unwrap().mark
}

#[test]
fn a_run_is_refused_until_the_mark_of_another_expires() {
    let mark = |plan, time| options().mark(RunMark::new(plan, "here", time));
    let killed = || {
        let mut player = moving("12: b c d", Settings::default());
        assert!(player.play(&mark("first", 1000), &[(60, Incident::Kill)]).unwrap().is_none());
        player
    };
    let mut player = killed();
    assert!(seen_mark(&mut player).is_some_and(|it| it.plan == "first" && it.is_running(1100)));
    assert_matches!(run(&mut player, &mark("second", 1100)), Err(RunError::Running { .. }));
    for options in [mark("first", 1100), mark("second", 1400)] {
        let mut player = killed();
        complete(&mut player, options, false);
        assert_eq!(seen_mark(&mut player), None);
    }
}

#[test]
fn a_mark_is_renewed_during_a_long_run() {
    let mut player = draining(Release::Master);
    let mut incidents = vec![(20, Incident::Stall(20)); 20];
    incidents.push((1, Incident::Kill));
    let options = options().batch(1).mark(RunMark::new("plan", "here", 0));
    assert!(player.play(&options, &incidents).unwrap().is_none());
    let now = player.stage.namespace.now().as_secs();
    assert!(now > 400 && seen_mark(&mut player).unwrap().is_running(now));
}
