//! The indexes of meta2 services: their pages, their replicas and their assignment.

use std::num::NonZeroU32;
use std::time::Duration;

use meta0::meta2::{ContainerOutcome as Outcome, Maintenance, Operation};

use super::containers::{base, maintenance, moving, of, outcomes, play, player};
use super::draining::Runs;
use super::examples::options;
use super::schedule::Incident;
use crate::depth;
use crate::namespace::{RDIRS, Rdir, container_url};
use crate::notation::digits;

fn indexing(service: &str) -> Maintenance {
    maintenance(Operation::Index { service: service.to_owned(), remove_stray: false })
}

#[test]
fn all_pages_of_all_replicas_of_an_index_are_moved_while_their_entries_go() {
    for jobs in [1, 8] {
        let mut player = player(16);
        for (rdir, base) in [(0, base(0)), (0, base(7)), (1, base(8)), (1, base(15))] {
            let index = player.stage.namespace.rdirs[rdir].indexes.get_mut("a:1").unwrap();
            index.remove(&container_url(base));
        }
        let operation = Operation::Move { from: "a:1".to_owned(), to: None };
        let run = Maintenance::new(operation, &options().jobs(jobs).batch(1), 0);
        let report = play(&mut player, run).0.unwrap();
        assert!(report.is_complete() && report.done == 16, "{report:?}");
        let namespace = &mut player.stage.namespace;
        for base in digits(1).bases() {
            let row = namespace.row(base);
            assert!(!row.has(0) && row.len() == 3 && namespace.holders(base) == row);
            assert!((0..RDIRS).all(|rdir| namespace.indexed(rdir, base) == row));
            assert!(namespace.reference(base).properties.is_empty());
        }
    }
}

#[test]
fn an_index_gets_what_belongs_there_and_loses_entries_only_on_request() {
    let mut player = player(3);
    outcomes(&mut player, of(moving("a:1", Some("d:1")), [1]));
    let namespace = &mut player.stage.namespace;
    namespace.reference(base(2)).is_deleted = true;
    namespace.rdirs[0].indexes.get_mut("a:1").unwrap().clear();
    namespace.rdirs[1]
        .indexes
        .get_mut("a:1")
        .unwrap()
        .insert(container_url(base(1)), base(1).cid());
    for remove_stray in [false, true] {
        let run =
            of(maintenance(Operation::Index { service: "a:1".to_owned(), remove_stray }), 0..3);
        assert_eq!(outcomes(&mut player, run), [Outcome::Indexed, Outcome::Stray, Outcome::Orphan]);
        let has = |rdir, index| player.stage.namespace.indexed(rdir, base(index)).has(0);
        assert_eq!([has(0, 0), has(1, 1), has(1, 2)], [true, !remove_stray, !remove_stray]);
    }
}

#[test]
fn no_request_follows_the_last_page() {
    let mut player = player(3);
    assert_eq!(outcomes(&mut player, moving("a:1", None)).len(), 3);
    // The run lists each replica twice: for the count, and for the work.
    assert_eq!(player.routes.iter().filter(|it| it.ends_with("fetch")).count(), 2 * RDIRS);
}

#[test]
fn a_replica_that_is_lost_or_down_is_named_and_left_alone() {
    for is_down in [false, true] {
        let mut player = player(3);
        player.stage.namespace.rdirs[0].indexes.clear();
        player.stage.namespace.rdirs[0].is_down = is_down;
        for run in [moving("a:1", Some("d:1")), of(indexing("d:1"), 0..3)] {
            let report = play(&mut player, run).0.unwrap();
            assert!(
                report.is_complete() && report.skipped_indexes["d:1"].contains("r0:1"),
                "{report:?}"
            );
        }
        let namespace = &player.stage.namespace;
        assert!(namespace.rdirs[0].indexes.is_empty());
        assert!((0..3).all(|it| namespace.indexed(1, base(it)) == namespace.row(base(it))));
    }
}

#[test]
fn a_long_run_follows_a_new_assignment() {
    let mut player = player(2);
    let rdir = &mut player.stage.namespace.rdirs[1];
    rdir.indexes.get_mut("a:1").unwrap().clear();
    rdir.assigned_at = Duration::from_secs(5);
    outcomes(
        &mut player,
        of(indexing("a:1"), [0; 65].into_iter().chain([1])).rate(NonZeroU32::MIN),
    );
    assert!(player.stage.namespace.indexed(1, base(1)).has(0));
}

#[test]
fn the_successor_of_a_failed_replica_gets_the_next_entry() {
    let mut player = player(2);
    let rdirs = &mut player.stage.namespace.rdirs;
    let mut successor = rdirs[0].clone();
    (successor.address, successor.assigned_at) = ("r2:1".to_owned(), Duration::from_secs(5));
    successor.indexes.get_mut("a:1").unwrap().clear();
    rdirs.push(successor);
    rdirs[0].is_down = true;
    let containers = [0; 8].into_iter().chain([1]);
    outcomes(&mut player, of(indexing("a:1"), containers).rate(NonZeroU32::MIN));
    assert!(player.stage.namespace.indexed(2, base(1)).has(0));
}

#[test]
fn the_successor_of_a_lost_replica_gets_the_next_deletion() {
    let mut player = player(2);
    outcomes(&mut player, of(moving("a:1", Some("d:1")), 0..2));
    let assigned_at = player.stage.namespace.now() + Duration::from_secs(5);
    let rdirs = &mut player.stage.namespace.rdirs;
    let mut successor = Rdir { address: "r2:1".to_owned(), assigned_at, ..rdirs[0].clone() };
    successor.indexes.get_mut("a:1").unwrap().insert(container_url(base(1)), base(1).cid());
    rdirs.push(successor);
    rdirs[0].indexes.remove("a:1");
    let cleaning = maintenance(Operation::Index { service: "a:1".to_owned(), remove_stray: true });
    let containers = [0; 8].into_iter().chain([1]);
    outcomes(&mut player, of(cleaning, containers).rate(NonZeroU32::MIN));
    assert!(!player.stage.namespace.indexed(2, base(1)).has(0));
}

#[test]
fn a_dead_service_is_emptied_from_a_list_without_its_index_or_the_conscience() {
    for is_listed in [true, false] {
        let mut player = player(2);
        let namespace = &mut player.stage.namespace;
        namespace.stop("a:1");
        namespace.rdirs.iter_mut().for_each(|rdir| _ = rdir.indexes.remove("a:1"));
        if !is_listed {
            namespace.deregister(0);
        }
        assert!(play(&mut player, moving("a:1", None)).0.is_err());
        assert!(play(&mut player, of(moving("a:1", None), 0..2)).0.unwrap().is_complete());
        assert!((0..2).all(|it| !player.stage.namespace.row(base(it)).has(0)));
    }
}

#[test]
fn a_move_that_follows_a_killed_one_leaves_each_peer_indexed() {
    let mut moved = 0;
    for requests in (0..100).step_by(depth::pick(4, 1)) {
        let mut player = player(1);
        let mut first = Runs::of([moving("a:1", Some("d:1"))]);
        player.drive(&mut first, &[(requests, Incident::Kill)]).unwrap();
        // A container that is busy needs a repeat of the first move.
        if let [Outcome::Moved { .. }] = outcomes(&mut player, moving("b:1", Some("e:1")))[..] {
            let namespace = &player.stage.namespace;
            let row = namespace.row(base(0));
            assert!(
                (0..RDIRS).all(|rdir| (row - namespace.indexed(rdir, base(0))).is_empty()),
                "{requests}"
            );
            moved += usize::from(!row.has(0));
        }
    }
    assert!(moved > 0);
}
