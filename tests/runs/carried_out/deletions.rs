//! Containers that a client deletes during their move, and the properties that moves leave.

use std::assert_matches;
use std::time::Duration;

use itertools::{Itertools, iproduct};
use meta0::meta2::{ContainerOutcome as Outcome, Handled, Operation};
use meta0::run::Hindrance;

use super::containers::{base, maintenance, moved, moving, of, outcomes, player, requests_before};
use super::draining::Runs;
use super::player::Player;
use super::schedule::Incident;
use crate::depth;
use crate::namespace::{Deletion, Release, Sequel, Set};

/// The numbers of requests after which a deletion begins. A quick run takes those around the links.
fn moments() -> Vec<usize> {
    let mut player = player(1);
    outcomes(&mut player, moving("a:1", Some("d:1")));
    let links = player.routes.iter().positions(|route| route == "reference/force");
    let near = links.flat_map(|link| link - 2..=link + 1).collect();
    depth::pick(near, (0..requests_before("admin/remove")).collect())
}

/// Moves the first container while a client deletes it.
fn disturbed(
    deletion: Deletion,
    release: Release,
    incidents: &[(usize, Incident)],
) -> (Player, Handled) {
    let mut player = player(1);
    let namespace = &mut player.stage.namespace;
    (namespace.settings.release, namespace.trace) = (release, Some(String::new()));
    namespace.reference(base(0)).deletion = Some(deletion);
    let mut runs = Runs::of([moving("a:1", Some("d:1"))]);
    player.drive(&mut runs, incidents).unwrap();
    player.pass(Duration::from_mins(2)).unwrap();
    // A move on an older release has fewer requests, and can end before the deletion begins.
    while player.stage.namespace.reference(base(0)).deletion.is_some() {
        player.stage.namespace.advance_deletions();
        player.pass(Duration::from_secs(1)).unwrap();
    }
    (player, runs.handled.remove(0))
}

#[track_caller]
fn assert_stays_deleted((mut player, handled): (Player, Handled)) {
    let namespace = &mut player.stage.namespace;
    let story = format!("{}{handled:?}", namespace.trace.take().unwrap());
    assert_eq!(namespace.row(base(0)), Set::EMPTY, "{story}");
    assert!(namespace.reference(base(0)).properties.is_empty() && !handled.is_problem(), "{story}");
    assert!(handled.old_copies.is_empty() && namespace.holders(base(0)).is_empty(), "{story}");
}

#[test]
fn a_deleted_container_stays_deleted_and_leaves_no_file() {
    for (requests, time, release) in iproduct!(moments(), [0, 400], [Release::Master, Release::V6])
    {
        let takes = Duration::from_millis(time);
        let deletion = Deletion::Planned { requests, takes, sequel: Sequel::Deleted };
        assert_stays_deleted(disturbed(deletion, release, &[]));
    }
}

#[test]
fn a_link_that_arrives_late_or_has_no_answer_is_taken_back() {
    let link = requests_before("reference/force");
    for incident in [Incident::LateLink, Incident::ReplyLost, Incident::RequestLost] {
        let deletion =
            Deletion::Planned { requests: link, takes: Duration::ZERO, sequel: Sequel::Deleted };
        assert_stays_deleted(disturbed(deletion, Release::Master, &[(link, incident)]));
    }
}

/// A container that is in use after its deletion, when a second move has ended.
#[derive(Debug, PartialEq, Eq)]
enum InUse {
    /// It has three services with its writes, and no others.
    Clean,
    /// It also has the writes of the deleted container. The first move has named it.
    WithDeletedData,
    Otherwise(String),
}

fn use_after(requests: usize, takes: Duration, sequel: Sequel) -> InUse {
    let (mut player, handled) =
        disturbed(Deletion::Planned { requests, takes, sequel }, Release::Master, &[]);
    let mut runs = Runs::of([of(moving("a:1", Some("d:1")), [0])]);
    player.drive(&mut runs, &[]).unwrap();
    let namespace = &mut player.stage.namespace;
    let row = namespace.row(base(0));
    let first = if let Sequel::Recreated(services) = sequel { services } else { (0..3).collect() };
    let expected = if first.has(0) { (first | Set::of(3)) - Set::of(0) } else { first };
    let is_in_place = row == expected && namespace.reference(base(0)).properties.is_empty();
    let stored = namespace.on_disks(base(0), row);
    let acknowledged = namespace.acknowledged(base(0));
    let is_named = matches!(handled.outcome, Outcome::Stuck { reason: Hindrance::Undeleted, .. });
    if is_in_place && stored == acknowledged {
        InUse::Clean
    } else if is_in_place && is_named && (acknowledged - &stored).is_empty() {
        InUse::WithDeletedData
    } else {
        let trace = namespace.trace.take().unwrap();
        InUse::Otherwise(format!("{trace}{requests}: {handled:?} {:?}", runs.handled))
    }
}

#[track_caller]
fn assert_stays_in_use(requests: usize, takes: Duration, sequel: Sequel) {
    assert_eq!(use_after(requests, takes, sequel), InUse::Clean, "after {requests} requests");
}

#[test]
fn a_container_whose_deletion_fails_keeps_its_services() {
    for (requests, time) in iproduct!(moments(), [0, 400, 20_000]) {
        assert_stays_in_use(requests, Duration::from_millis(time), Sequel::RolledBack);
    }
}

/// The place of the last link among the requests of an undisturbed move.
fn last_link() -> usize {
    let mut player = player(1);
    outcomes(&mut player, moving("a:1", Some("d:1")));
    player.routes.iter().rposition(|route| route == "reference/force").unwrap()
}

fn recreated_on(services: [usize; 3]) -> Sequel {
    Sequel::Recreated(services.into_iter().collect())
}

#[test]
fn a_container_that_is_created_again_does_not_get_its_old_data() {
    // Later moments are a limit of OpenIO, see below.
    let last_link = last_link();
    let in_time = moments().into_iter().filter(|requests| *requests <= last_link);
    for (requests, services) in iproduct!(in_time, [[0, 1, 2], [0, 4, 5]]) {
        assert_stays_in_use(requests, Duration::ZERO, recreated_on(services));
    }
}

#[test]
fn a_container_that_is_created_on_other_services_during_an_election_is_left_alone() {
    let link = requests_before("reference/force");
    for (requests, services) in iproduct!(link + 1..link + 8, [[1, 2, 4], [1, 3, 4], [3, 4, 5]]) {
        let sequel = Sequel::Recreated(services.into_iter().collect());
        assert_stays_in_use(requests, Duration::ZERO, sequel);
    }
}

/// The move then stores its claim in the new container, so the claim doesn't show the deletion.
#[test]
fn a_container_that_is_created_again_before_its_claim_does_not_count_as_damaged() {
    let claim = requests_before("reference/set_properties");
    let moments = depth::pick(claim - 1, 0)..=claim;
    for (requests, services) in iproduct!(moments, [[0, 4, 5], [1, 2, 4], [3, 4, 5], [4, 5, 6]]) {
        let sequel = Sequel::Recreated(services.into_iter().collect());
        assert_stays_in_use(requests, Duration::ZERO, sequel);
    }
}

#[test]
fn a_container_that_is_created_again_after_its_claim_does_not_count_as_damaged() {
    let sequel = Sequel::Recreated((0..3).collect());
    assert_stays_in_use(requests_before("admin/remove") + 1, Duration::ZERO, sequel);
}

#[test]
fn a_container_that_is_created_again_during_a_rebuild_does_not_count_as_damaged() {
    let rebuild = || of(maintenance(Operation::Rebuild { service: None }), [0]);
    let lacking_a_file = || {
        let mut player = player(1);
        player.stage.namespace.write(0, base(0)).unwrap();
        player.stage.namespace.delete_file(base(0), "c:1");
        player
    };
    let mut player = lacking_a_file();
    outcomes(&mut player, rebuild());
    let mut noticed = 0;
    for (requests, time) in iproduct!(0..player.routes.len(), [0, 400]) {
        let mut player = lacking_a_file();
        let takes = Duration::from_millis(time);
        let sequel = Sequel::Recreated((0..3).collect());
        player.stage.namespace.reference(base(0)).deletion =
            Some(Deletion::Planned { requests, takes, sequel });
        let first = outcomes(&mut player, rebuild());
        noticed += usize::from(matches!(first[0], Outcome::Stuck { .. }));
        let properties = &player.stage.namespace.reference(base(0)).properties;
        assert!(properties.is_empty(), "{requests}, {time}: {first:?} {properties:?}");
    }
    assert!(noticed > 0);
}

#[test]
fn a_new_container_that_inherits_the_copy_is_named_and_keeps_its_writes() {
    let (copy, link) = (requests_before("admin/copy"), requests_before("reference/force"));
    let others = depth::pick(
        vec![[1, 2], [4, 5]],
        [0, 1, 2, 4, 5].into_iter().array_combinations().collect(),
    );
    for (requests, others) in iproduct!(copy + 1..=link, others) {
        let sequel = Sequel::Recreated(others.into_iter().chain([3]).collect());
        let deletion = Deletion::Planned { requests, takes: Duration::ZERO, sequel };
        let (mut player, handled) = disturbed(deletion, Release::Master, &[]);
        let namespace = &mut player.stage.namespace;
        let story = format!("{}{handled:?}", namespace.trace.take().unwrap());
        assert_matches!(handled.outcome, Outcome::Stuck { reason: Hindrance::Undeleted, .. });
        let kept = namespace.on_disks(base(0), namespace.row(base(0)));
        assert!((namespace.acknowledged(base(0)) - &kept).is_empty(), "{story}");
    }
}

#[test]
fn a_frozen_container_is_copied_only_if_no_deletion_follows() {
    let requests = requests_before("admin/copy");
    let deletion = Deletion::Planned { requests, takes: Duration::ZERO, sequel: Sequel::Deleted };
    for (deletion, outcome) in [(Some(deletion), Outcome::Deleted), (None, moved("d:1"))] {
        let (mut player, mut runs) = (player(1), Runs::of([moving("a:1", Some("d:1"))]));
        player.stage.namespace.freeze_files(base(0).index());
        player.stage.namespace.reference(base(0)).deletion = deletion;
        player.drive(&mut runs, &[]).unwrap();
        assert_eq!(runs.handled[0].outcome, outcome);
        assert_eq!(player.routes.iter().any(|route| route == "admin/copy"), deletion.is_none());
    }
}

/// No request is conditional, and the deletion doesn't reach the file of a dropped source.
#[test]
fn a_container_that_is_created_again_after_the_last_link_gets_the_old_file() {
    let after_last_link = use_after(last_link() + 1, Duration::ZERO, recreated_on([0, 1, 2]));
    assert_eq!(after_last_link, InUse::WithDeletedData);
}

/// A deletion reaches only the services of the row, and the copy has to precede the link.
#[test]
fn a_container_that_is_created_again_on_the_receiver_inherits_the_copy() {
    let after_copy =
        use_after(requests_before("admin/copy") + 1, Duration::ZERO, recreated_on([3, 4, 5]));
    assert_eq!(after_copy, InUse::WithDeletedData);
}

/// A move that was killed after its first link, with its claim under a key.
fn killed(key: &str) -> Player {
    let mut player = player(1);
    let kill = [(requests_before("reference/force") + 1, Incident::Kill)];
    player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), &kill).unwrap();
    let properties = &mut player.stage.namespace.reference(base(0)).properties;
    properties.remove(CLAIM).unwrap();
    let claim = r#"{"peers":["a:1","b:1","c:1"],"to":"d:1","has_ended":false}"#;
    properties.extend([(key, claim), ("color", "red")].map(|(key, it)| (key.into(), it.into())));
    player
}

/// The key of a claim, and the key that the first release with containers has used.
const CLAIM: &str = "meta2.meta0.move.a:1";
const OLD_CLAIM: &str = "meta0.move.a:1";

#[test]
fn a_rebuild_names_a_half_done_move_and_a_move_finishes_it() {
    for key in [CLAIM, OLD_CLAIM] {
        let mut player = killed(key);
        let rebuild = || of(maintenance(Operation::Rebuild { service: None }), [0]);
        for run in [rebuild(), moving("b:1", None)] {
            assert_eq!(outcomes(&mut player, run), [Outcome::Busy { from: "a:1".to_owned() }]);
        }
        assert_eq!(outcomes(&mut player, moving("a:1", Some("e:1"))), [moved("d:1")]);
        assert_eq!(outcomes(&mut player, rebuild()), [Outcome::Intact]);
        assert!(player.stage.namespace.reference(base(0)).properties.keys().eq(["color"]));
    }
}

#[test]
fn no_claim_outlives_its_container() {
    for key in [CLAIM, OLD_CLAIM] {
        let mut player = killed(key);
        let deletion =
            Deletion::Planned { requests: 0, takes: Duration::ZERO, sequel: Sequel::Deleted };
        player.stage.namespace.reference(base(0)).deletion = Some(deletion);
        player.stage.namespace.advance_deletions();
        if key == OLD_CLAIM {
            assert_eq!(outcomes(&mut player, moving("b:1", None)), [Outcome::Deleted]);
        }
        assert!(player.stage.namespace.reference(base(0)).properties.keys().eq(["color"]));
    }
}

#[test]
fn the_next_run_takes_back_the_link_of_a_killed_run() {
    let (mut player, link) = (player(1), requests_before("reference/force"));
    let deletion =
        Deletion::Planned { requests: link, takes: Duration::ZERO, sequel: Sequel::Deleted };
    player.stage.namespace.reference(base(0)).deletion = Some(deletion);
    for incidents in [&[(link + 1, Incident::Kill)][..], &[]] {
        player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), incidents).unwrap();
    }
    let namespace = &player.stage.namespace;
    assert_eq!([namespace.row(base(0)), namespace.holders(base(0))], [Set::EMPTY; 2]);
}

#[test]
fn the_old_file_of_a_killed_run_is_removed_only_if_the_other_files_are_gone() {
    for (seconds, outcome, files) in [(0, Outcome::Deleted, 0), (9999, Outcome::Orphan, 4)] {
        let (mut player, kill) =
            (player(1), [(requests_before("admin/remove") - 2, Incident::Kill)]);
        player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), &kill).unwrap();
        let takes = Duration::from_secs(seconds);
        let deletion = Deletion::Planned { requests: 0, takes, sequel: Sequel::Deleted };
        player.stage.namespace.reference(base(0)).deletion = Some(deletion);
        let mut runs = Runs::of([moving("a:1", None)]);
        player.drive(&mut runs, &[]).unwrap();
        assert_eq!(runs.handled[0].outcome, outcome);
        assert_eq!(player.stage.namespace.holders(base(0)).len(), files);
    }
}

#[test]
fn a_run_that_is_killed_right_after_its_removal_leaves_no_claim() {
    let (mut player, kill) = (player(1), [(requests_before("admin/remove") + 1, Incident::Kill)]);
    player.drive(&mut Runs::of([moving("a:1", Some("d:1"))]), &kill).unwrap();
    for rdir in &mut player.stage.namespace.rdirs {
        rdir.indexes.get_mut("a:1").unwrap().clear();
    }
    outcomes(&mut player, moving("a:1", None));
    assert!(player.stage.namespace.reference(base(0)).properties.is_empty());
}

#[test]
fn a_property_without_a_clear_answer_is_awaited_before_it_is_deleted() {
    for route in ["reference/set_properties", "admin/set_properties"] {
        let (mut player, lost) = (player(1), [(requests_before(route), Incident::RequestLost)]);
        let (mut runs, start) =
            (Runs::of([moving("a:1", Some("d:1"))]), player.stage.namespace.now());
        player.drive(&mut runs, &lost).unwrap();
        assert_eq!(runs.handled[0].outcome, moved("d:1"));
        assert!(player.stage.namespace.now() >= start + Duration::from_secs(65), "{route}");
    }
}

#[test]
fn a_deleted_container_of_a_list_is_no_problem_despite_a_dead_source() {
    for (requests, time) in iproduct!((0..70).step_by(depth::pick(7, 1)), [0, 400]) {
        let (mut player, takes) = (player(1), Duration::from_millis(time));
        let namespace = &mut player.stage.namespace;
        namespace.stop("a:1");
        namespace.reference(base(0)).deletion =
            Some(Deletion::Planned { requests, takes, sequel: Sequel::Deleted });
        let mut runs = Runs::of([of(moving("a:1", Some("d:1")), [0])]);
        player.drive(&mut runs, &[]).unwrap();
        assert!(!runs.handled[0].is_problem(), "{requests}, {time}: {:?}", runs.handled);
    }
}
