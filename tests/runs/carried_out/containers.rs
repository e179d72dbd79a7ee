//! Single runs on containers: what is left alone, indexes, and half-changed containers.

use std::assert_matches;
use std::num::NonZeroU32;
use std::time::Duration;

use itertools::Itertools;
use meta0::Base;
use meta0::meta2::{Container, ContainerOutcome as Outcome, Handled, Maintenance, Operation};
use meta0::proxy::Answer;
use meta0::run::{Call, Hindrance, Next, RunError, RunReport};
use serde_json::json;

use super::draining::Runs;
use super::examples::options;
use super::player::{Player, Procedure};
use super::schedule::{Drain, Incident, Schedule, Shape};
use super::stage::{Stage, Subject};
use crate::depth;
use crate::namespace::{Namespace, Request, Set};
use crate::notation::digits;

/// All 16 containers are on `a`, `b` and `c`, and the first `used` have a write and are indexed.
pub(super) fn player(used: usize) -> Player {
    let (bases, drain) = (vec![Shape::default()], Some(Drain::default()));
    let schedule = Schedule { digits: 1, replicas: 3, bases, drain, ..Schedule::default() };
    let mut stage = Stage::new(&schedule, false);
    let bases = (0..used).map(base).collect_vec();
    stage.subjects = (0..16).map(|it| Subject { base: base(it), ..stage.subjects[0] }).collect();
    for base in &bases {
        stage.namespace.write(0, *base).unwrap();
    }
    stage.namespace.fill_indexes(&bases);
    Player::new(stage, 0)
}

pub(super) fn base(index: usize) -> Base {
    digits(1).base(index).unwrap()
}

pub(super) fn send(namespace: &mut Namespace, route: &str, base: Base, body: &str) {
    let path = &format!("/v3.0/NS/admin/{route}?type=meta2&cid={}", base.cid());
    assert!(namespace.request(Request { proxy: 0, method: "POST", path, body }).http < 300);
}

pub(super) fn maintenance(operation: Operation) -> Maintenance {
    Maintenance::new(operation, &options(), 0)
}

pub(super) fn moving(from: &str, to: Option<&str>) -> Maintenance {
    maintenance(Operation::Move { from: from.to_owned(), to: to.map(str::to_owned) })
}

pub(super) fn of(run: Maintenance, indexes: impl IntoIterator<Item = usize>) -> Maintenance {
    run.of(indexes.into_iter().map(|it| base(it).cid().parse().unwrap()).collect_vec())
}

/// The result of a run, and the containers in the order of their IDs.
pub(super) fn play(
    player: &mut Player,
    run: Maintenance,
) -> (Result<RunReport, RunError>, Vec<Handled>) {
    let mut runs = Runs::of([run]);
    let result = player.drive(&mut runs, &[]).unwrap().unwrap();
    assert!(player.watch.risk.is_none(), "{:?}", player.watch.risk);
    (result, runs.handled.into_iter().sorted_by_key(|it| it.container.clone()).collect())
}

pub(super) fn outcomes(player: &mut Player, run: Maintenance) -> Vec<Outcome> {
    play(player, run).1.into_iter().map(|handled| handled.outcome).collect()
}

pub(super) fn moved(to: &str) -> Outcome {
    Outcome::Moved { to: Some(to.to_owned()) }
}

/// The number of requests of an undisturbed move of one container, before its first one to a route.
pub(super) fn requests_before(route: &str) -> usize {
    let mut player = player(1);
    outcomes(&mut player, moving("a:1", Some("d:1")));
    player.routes.iter().position(|it| it == route).unwrap()
}

#[test]
fn what_is_not_supported_is_left_alone_and_named() {
    let mut player = player(6);
    let namespace = &mut player.stage.namespace;
    let sharded = [1, 2, 129];
    for (index, state) in sharded.into_iter().enumerate() {
        let body = format!(r#"{{"system":{{"sys.m2.sharding.state":"{state}"}}}}"#);
        send(namespace, "set_properties", base(index), &body);
    }
    namespace.reference(base(3)).has_second_sequence = true;
    namespace.reference(base(4)).is_deleted = true;
    // The election creates empty files.
    send(namespace, "status", base(6), "");
    let state = |namespace: &Namespace| (0..8).map(|it| namespace.describe(base(it))).collect_vec();
    let before = state(namespace);
    assert_eq!(
        outcomes(&mut player, of(moving("a:1", Some("d:1")), [0, 1, 2, 3, 4, 6, 7])),
        [
            Outcome::Sharded,
            Outcome::Sharded,
            Outcome::Sharded,
            Outcome::OtherSequence,
            Outcome::Orphan,
            Outcome::Uninitialized,
            Outcome::Lost,
        ]
    );
    assert_eq!(outcomes(&mut player, of(moving("a:1", Some("b:1")), [5])), [Outcome::OnReceiver]);
    assert_eq!(state(&player.stage.namespace), before);
}

#[test]
fn shards_and_roots_at_rest_are_rebuilt_and_moved() {
    let mut player = player(4);
    for (index, state) in [0, 3, 4, 130].into_iter().enumerate() {
        let kind = if index < 2 { "sys.m2.shards" } else { "sys.m2.sharding.root" };
        let body = format!(r#"{{"system":{{"{kind}":"2","sys.m2.sharding.state":"{state}"}}}}"#);
        send(&mut player.stage.namespace, "set_properties", base(index), &body);
        player.stage.namespace.delete_file(base(index), "c:1");
    }
    let run = maintenance(Operation::Rebuild { service: Some("c:1".to_owned()) });
    assert!(play(&mut player, run).0.unwrap().is_complete());
    assert!((0..4).all(|it| player.stage.namespace.holders(base(it)).len() == 3));
    assert_eq!(outcomes(&mut player, moving("a:1", Some("d:1"))), vec![moved("d:1"); 4]);
}

#[test]
fn a_container_without_a_quorum_or_a_receiver_stays_as_it_is() {
    for (down, outcome) in
        [(&["a:1", "b:1"][..], "stuck"), (&["d:1", "e:1", "f:1", "g:1"], "no_receiver")]
    {
        let mut player = player(1);
        for address in down {
            player.stage.namespace.stop(address);
        }
        let before = player.stage.namespace.describe(base(0));
        let (_, handled) = play(&mut player, moving("a:1", None));
        assert_eq!(serde_json::to_value(&handled[0]).unwrap()["outcome"], outcome);
        assert_eq!(player.stage.namespace.describe(base(0)), before);
        assert!(player.stage.namespace.indexed(0, base(0)).has(0));
    }
}

#[test]
fn a_killed_move_keeps_its_receiver_and_keeps_other_moves_away() {
    let mut player = player(1);
    let kill = [(requests_before("reference/force") + 1, Incident::Kill)];
    assert_eq!(player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), &kill).unwrap(), None);
    assert_eq!(
        outcomes(&mut player, moving("b:1", None)),
        [Outcome::Busy { from: "a:1".to_owned() }]
    );
    let start = player.stage.namespace.now();
    assert_eq!(outcomes(&mut player, moving("a:1", Some("e:1"))), [moved("d:1")]);
    assert!(player.stage.namespace.now() >= start + Duration::from_secs(65));
    assert_eq!(outcomes(&mut player, moving("b:1", Some("e:1"))), [moved("e:1")]);
}

#[test]
fn a_peer_that_dies_during_a_move_can_be_replaced() {
    let mut player = player(1);
    let kill = [(requests_before("reference/force") + 1, Incident::Kill)];
    player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), &kill).unwrap();
    player.stage.namespace.stop("b:1");
    let stuck = outcomes(&mut player, moving("a:1", None));
    assert_matches!(stuck[..], [Outcome::Stuck { half_changed: true, .. }]);
    // This run is stopped after it has taken over the mark of the other.
    player.drive(&mut Runs::of([moving("b:1", None)]), &[(45, Incident::Stop)]).unwrap();
    assert!(
        player.stage.namespace.reference(base(0)).properties.keys().eq(["meta2.meta0.move.b:1"])
    );
    assert_eq!(outcomes(&mut player, moving("b:1", None)), [Outcome::Moved { to: None }]);
    assert_eq!(outcomes(&mut player, moving("a:1", Some("e:1"))), [moved("e:1")]);
    let namespace = &player.stage.namespace;
    assert_eq!(namespace.addresses(namespace.row(base(0))), "c:1,d:1,e:1");
    assert_eq!(namespace.indexed(0, base(0)), namespace.row(base(0)));
}

#[test]
fn a_single_replica_gets_its_last_peers_only_after_all_proxies_have_forgotten_the_old_service() {
    let (bases, drain) = (vec![Shape::default()], Some(Drain::default()));
    let schedule = Schedule { digits: 1, replicas: 1, bases, drain, ..Schedule::default() };
    let mut stage = Stage::new(&schedule, false);
    let container = stage.subjects[0].base;
    stage.namespace.write(0, container).unwrap();
    stage.namespace.fill_indexes(&[container]);
    let mut player = Player::new(stage, 0);
    let operation = Operation::Move { from: "a:1".into(), to: Some("b:1".into()) };
    let run = Maintenance::new(operation, &options().restore(true), 0);
    assert_eq!(outcomes(&mut player, run), [moved("b:1")]);
    let link = player.routes.iter().rposition(|it| it == "reference/force").unwrap();
    let between = player.routes[link..].iter().take_while(|it| *it != "admin/set_properties");
    assert_eq!(between.filter(|it| *it == "cache/flush/low").count(), 2);
}

#[test]
fn a_container_that_is_deleted_during_its_move_gets_no_link() {
    let mut player = player(1);
    let incidents = [(requests_before("admin/copy"), Incident::Kill)];
    player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), &incidents).unwrap();
    let namespace = &mut player.stage.namespace;
    namespace.reference(base(0)).is_deleted = true;
    send(namespace, "leave", base(0), "");
    (0..3).for_each(|service| namespace.delete_file_unnoticed(base(0), service));
    assert_eq!(outcomes(&mut player, moving("a:1", None)), [Outcome::Deleted]);
    assert!(!player.routes.iter().any(|route| route == "reference/force"));
    assert!(!player.stage.namespace.indexed(0, base(0)).has(0));
}

#[test]
fn a_rebuild_fetches_missing_files_and_creates_none_for_a_lost_container() {
    let mut player = player(5);
    let namespace = &mut player.stage.namespace;
    send(namespace, "copy", base(4), r#"{"from":"a:1","to":"g:1"}"#);
    for (index, lost) in [1, 2, 3, 3].into_iter().enumerate() {
        send(namespace, "leave", base(index + 1), "");
        ["a:1", "b:1", "c:1"][..lost]
            .iter()
            .for_each(|it| namespace.delete_file(base(index + 1), it));
    }
    let rebuilt = |services: &[&str]| Outcome::Rebuilt {
        services: services.iter().map(|&it| it.into()).collect(),
    };
    let expected = [
        Outcome::Intact,
        rebuilt(&["a:1"]),
        rebuilt(&["a:1", "b:1"]),
        Outcome::Lost,
        Hindrance::Stranded.into(),
    ];
    for (is_dry, holders) in [(true, [3, 2, 1, 0, 1]), (false, [3, 3, 3, 0, 1])] {
        let run = maintenance(Operation::Rebuild { service: Some("a:1".to_owned()) });
        assert_eq!(outcomes(&mut player, run.dry_run(is_dry)), expected);
        assert_eq!(
            [0, 1, 2, 3, 4].map(|it| player.stage.namespace.holders(base(it)).len()),
            holders
        );
    }
    assert!((0..3).all(|it| player.stage.namespace.lost(base(it)) == 0));
}

#[test]
fn a_rate_spreads_the_containers_over_time() {
    let mut player = player(16);
    let run = maintenance(Operation::Index { service: "a:1".to_owned(), remove_stray: false });
    assert_eq!(outcomes(&mut player, run.rate(NonZeroU32::new(2).unwrap())).len(), 16);
    assert_eq!(player.stage.namespace.now().as_secs(), 7);
}

#[test]
fn a_dry_run_only_reads() {
    let mut player = player(3);
    assert_eq!(
        outcomes(&mut player, moving("a:1", Some("d:1")).dry_run(true)),
        vec![moved("d:1"); 3]
    );
    let reads = ["config", "list", "show", "info", "fetch", "has", "get_properties"];
    assert!(
        player.routes.iter().all(|it| reads.iter().any(|end| it.ends_with(end))),
        "{:?}",
        player.routes
    );
}

#[test]
fn an_unknown_service_and_a_missing_index_are_refused() {
    let mut player = player(1);
    for run in [moving("x:1", None), moving("a:1", Some("x:1"))] {
        assert_matches!(play(&mut player, run).0, Err(RunError::NoSuchService { .. }));
    }
    player.stage.namespace.rdirs.iter_mut().for_each(|rdir| rdir.indexes.clear());
    assert_matches!(play(&mut player, moving("a:1", None)).0, Err(RunError::NoIndex { .. }));
    assert_eq!(player.stage.namespace.holders(base(0)), (0..3).collect::<Set>());
}

#[test]
fn a_master_whose_file_is_deleted_gives_way_and_fetches_it() {
    let mut player = player(1);
    let namespace = &mut player.stage.namespace;
    namespace.delete_file_unnoticed(base(0), namespace.master(base(0)).unwrap());
    let run = maintenance(Operation::Rebuild { service: Some("a:1".to_owned()) });
    assert_matches!(outcomes(&mut player, run)[..], [Outcome::Rebuilt { .. }]);
    let namespace = &player.stage.namespace;
    assert!(
        (0..3).all(
            |it| namespace.file(base(0), it).unwrap().writes == namespace.acknowledged(base(0))
        )
    );
}

#[test]
fn an_empty_file_that_a_failed_fetch_has_left_is_not_intact() {
    let mut player = player(1);
    let namespace = &mut player.stage.namespace;
    namespace.settings.faults.failed_fetches = 100;
    namespace.delete_file(base(0), "c:1");
    send(namespace, "status", base(0), "");
    namespace.settings.faults.failed_fetches = 0;
    assert!(namespace.file(base(0), 2).unwrap().writes.is_empty());
    let run = maintenance(Operation::Rebuild { service: Some("a:1".to_owned()) });
    assert_eq!(outcomes(&mut player, run), [Outcome::Rebuilt { services: vec!["c:1".to_owned()] }]);
    assert_eq!(player.stage.namespace.on_disks(base(0), Set::of(2)).len(), 1);
}

#[test]
fn a_service_whose_old_file_is_being_removed_receives_no_copy() {
    let mut player = player(1);
    send(&mut player.stage.namespace, "copy", base(0), r#"{"from":"a:1","to":"d:1"}"#);
    // The removal waits for late requests, so the move begins meanwhile.
    let runs = [
        of(moving("d:1", None), [0]),
        of(moving("a:1", Some("d:1")), [1, 1, 0]).rate(NonZeroU32::MIN),
    ];
    let mut runs = Runs::of(runs);
    player.drive(&mut runs, &[]).unwrap();
    let own = runs.handled.into_iter().filter(|it| it.container == base(0).cid());
    let busy = Outcome::Busy { from: "d:1".to_owned() };
    assert_eq!(own.map(|it| it.outcome).collect_vec(), [busy, Outcome::Cleared]);
}

#[test]
fn a_stale_replica_of_the_base_hides_no_service_of_a_container() {
    for seed in 0..depth::pick(4, 20) {
        let mut player = player(1);
        player.stage.namespace.drop_a_push(1);
        let path = &format!("/v3.0/NS/reference/force?cid={}&type=meta2&replace=1", base(0).cid());
        let namespace = &mut player.stage.namespace;
        send(namespace, "set_properties", base(0), r#"{"system":{"sys.peers":"a:1,b:1,c:1,d:1"}}"#);
        let body = r#"{"seq":1,"host":"a:1,b:1,c:1,d:1"}"#;
        namespace.request(Request { proxy: 0, method: "POST", path, body });
        assert!(namespace.is_stale(base(0)));
        // Each read draws another replica.
        (0..seed).for_each(|_| _ = namespace.read(0, base(0)));
        let operation = Operation::Index { service: "d:1".to_owned(), remove_stray: true };
        assert_eq!(outcomes(&mut player, of(maintenance(operation), [0])), [Outcome::Indexed]);
    }
}

#[test]
fn a_stop_at_any_request_reports_no_repair_that_was_not_made() {
    for requests in (0..60).step_by(depth::pick(7, 1)) {
        let mut player = player(2);
        let namespace = &mut player.stage.namespace;
        send(namespace, "copy", base(0), r#"{"from":"a:1","to":"d:1"}"#);
        namespace.delete_file_unnoticed(base(1), namespace.master(base(1)).unwrap());
        let rebuild = maintenance(Operation::Rebuild { service: None });
        let mut runs = Runs::of([of(moving("d:1", None), [0]), of(rebuild, [1])]);
        player.drive(&mut runs, &[(requests, Incident::Stop)]).unwrap();
        for handled in runs.handled {
            let base = base(usize::from(handled.container != base(0).cid()));
            assert_eq!(player.stage.namespace.holders(base).len(), 3, "{requests}: {handled:?}");
        }
    }
}

#[test]
fn a_rebuild_brings_a_stale_copy_up_to_date() {
    let mut player = player(1);
    let namespace = &mut player.stage.namespace;
    namespace.stop("c:1");
    namespace.write(0, base(0)).unwrap();
    namespace.start("c:1");
    for (is_dry, writes) in [(true, 1), (false, 2)] {
        let run =
            maintenance(Operation::Rebuild { service: Some("a:1".to_owned()) }).dry_run(is_dry);
        assert_eq!(
            outcomes(&mut player, run),
            [Outcome::Rebuilt { services: vec!["c:1".to_owned()] }]
        );
        assert_eq!(player.stage.namespace.on_disks(base(0), Set::of(2)).len(), writes);
    }
}

#[test]
fn an_operation_without_a_meaning_is_refused() {
    let mut player = player(1);
    let operation = Operation::Move { from: "a:1".to_owned(), to: None };
    for run in [
        maintenance(Operation::Rebuild { service: None }),
        moving("a:1", Some("rack.a")),
        moving("rack", None),
        Maintenance::new(operation, &options().back(true), 0),
    ] {
        assert_matches!(play(&mut player, run).0, Err(RunError::InvalidOperation { .. }));
    }
    assert_eq!(outcomes(&mut player, moving("a.d1", Some("d"))), [moved("d:1")]);
}

#[test]
fn a_receiver_shares_a_host_only_if_no_host_is_free() {
    let mut player = player(2);
    let namespace = &mut player.stage.namespace;
    namespace.start("a:2");
    namespace.start("b:2");
    let (report, handled) = play(&mut player, of(moving("a:1", Some("b:2")), [0]));
    assert_eq!(handled[0].outcome, Outcome::SharedHost { peer: "b:1".to_owned() });
    assert!(report.unwrap().has_problems() && player.stage.namespace.row(base(0)).has(0));
    assert_eq!(outcomes(&mut player, of(moving("a:1", Some("a:2")), [1])), [moved("a:2")]);
    for address in ["a:2", "d:1", "e:1", "f:1", "g:1"] {
        player.stage.namespace.stop(address);
    }
    assert_eq!(outcomes(&mut player, of(moving("a:1", Some("b:2")), [0])), [moved("b:2")]);
}

#[test]
fn a_full_receiver_is_tried_once_while_another_has_room() {
    let mut player = player(5);
    player.stage.namespace.defects.full = (3..6).collect();
    let operation = Operation::Move { from: "a:1".to_owned(), to: None };
    let run = Maintenance::new(operation, &options().jobs(1).batch(1), 0);
    assert_eq!(outcomes(&mut player, of(run, 0..4)), vec![moved("g:1"); 4]);
    assert!(player.routes.iter().filter(|it| *it == "admin/copy").count() <= 4 + 3);
    player.stage.namespace.defects.full.insert(6);
    let stuck = outcomes(&mut player, moving("a:1", None));
    assert_matches!(stuck[..], [Outcome::Stuck { reason: Hindrance::Refused { .. }, .. }]);
}

#[test]
fn a_link_has_at_most_255_bytes() {
    let mut player = player(1);
    for bytes in [256, 255] {
        let to = "x".repeat(bytes - "a:1,b:1,c:1,:1".len()) + ":1";
        player.stage.namespace.start(&to);
        let expected = if bytes > 255 { Outcome::LinkTooLong } else { moved(&to) };
        assert_eq!(outcomes(&mut player, moving("a:1", Some(&to))), [expected]);
    }
}

#[test]
fn containers_can_be_kept_in_sets_and_in_json() {
    let texts = ["shop/a".to_owned(), "ab".repeat(32), "AB".repeat(32)];
    let all: Vec<Container> = serde_json::from_value(json!(texts)).unwrap();
    assert_eq!(json!(all.iter().unique().sorted().collect_vec()), json!([texts[2], texts[0]]));
    assert!(serde_json::from_value::<Container>(json!("a")).is_err());
}

#[test]
fn a_sharding_counts_as_stalled_after_an_hour() {
    let mut player = player(1);
    let body =
        r#"{"system":{"sys.m2.sharding.state":"2","sys.m2.sharding.timestamp":"1000000000"}}"#;
    send(&mut player.stage.namespace, "set_properties", base(0), body);
    for (time, outcome) in [(4600, Outcome::Sharded), (4601, Outcome::ShardingStalled)] {
        let operation = Operation::Move { from: "a:1".to_owned(), to: None };
        assert_eq!(outcomes(&mut player, Maintenance::new(operation, &options(), time)), [outcome]);
    }
}

/// A run to which each missing file looks like an I/O error.
struct WithIoErrors(Runs);

impl Procedure for WithIoErrors {
    fn next(&mut self, now: Duration) -> Next {
        self.0.next(now)
    }

    fn answer(&mut self, call: &Call, mut answer: Answer) {
        if let Answer::Peers(peers) = &mut answer {
            for peer in peers.values_mut() {
                peer.message =
                    peer.message.replace("(2) No such file or directory", "(5) Input/output error");
            }
        }
        self.0.answer(call, answer);
    }

    fn stop(&mut self) {
        self.0.stop();
    }
}

#[test]
fn an_io_error_is_no_missing_file() {
    let mut runs = WithIoErrors(Runs::of([of(moving("d:1", None), [0])]));
    player(1).drive(&mut runs, &[]).unwrap();
    let outcome = &runs.0.handled[0].outcome;
    assert_matches!(outcome, Outcome::Stuck { reason: Hindrance::DiskFails { .. }, .. });
}

/// A rebuild only reads files, and a move doesn't visit the containers that have left.
#[test]
fn a_slave_that_follows_a_former_master_is_not_found() {
    let mut player = player(1);
    let namespace = &mut player.stage.namespace;
    namespace.settings.faults.split_slaves = 100;
    namespace.freeze(namespace.master(base(0)).unwrap(), Duration::from_secs(1));
    namespace.pass(Duration::from_secs(2));
    let rebuild = of(maintenance(Operation::Rebuild { service: None }), [0]);
    assert_eq!(outcomes(&mut player, rebuild), [Outcome::Intact]);
    assert_eq!(player.stage.namespace.mend_faults_at_rest(base(0)).len(), 1);
}
