//! The order of the bases within a wave.

use itertools::Itertools;
use meta0::proxy::StepKind;
use meta0::run::Run;
use meta0::{Base, PrefixMapping};

use super::examples::{complete, mapping, moving, options, player};
use super::moment::Moment;
use super::player::{Outcome, Player};
use super::schedule::Incident;
use super::stage::topology;
use crate::namespace::{Set, Settings};
use crate::notation::filled;

/// The service `e` holds the last six bases.
fn before() -> PrefixMapping {
    mapping(1, "A: a b e | B: a b e | C: a b e | D: a b e | E: a b e | F: a b e")
}

/// All bases move to `d`, in one wave.
fn all_moving() -> Player {
    let plan = before().diff(&filled(1, &["a:1", "b:1", "d:1"], ""), None).unwrap();
    player(&before(), plan, Settings { has_short_links: true, ..Settings::default() })
}

/// Runs the plan one base at a time, with an incident at the link with this number.
fn run_until(player: &mut Player, link: usize, incident: Incident) -> Option<Outcome> {
    let moment = Moment::At(vec!["link"; link].join(", "));
    let mut run = Run::new(&player.stage.plan, &options().batch(1));
    player.drive_through(&mut run, &[(moment, incident)]).unwrap()
}

#[test]
fn a_stopped_run_has_moved_only_endangered_bases_and_names_the_others() {
    let mut player = all_moving();
    player.stage.namespace.stop("e:1");
    let report = run_until(&mut player, 2, Incident::Stop).unwrap().unwrap();
    let endangered = player.stage.namespace.mapping().managed_bases("e:1").collect_vec();
    assert!((1..6).contains(&report.done), "{report}");
    assert_eq!(endangered.len(), 6 - report.done);
    assert_eq!(report.under_replicated, endangered);
    assert!(report.down_in_mapping.iter().eq(["e:1"]));

    let report = complete(&mut player, options(), false);
    assert!(report.under_replicated.is_empty() && report.down_in_mapping.is_empty());
}

#[test]
fn the_last_base_of_a_killed_run_is_checked_before_new_copies_in_either_order() {
    for (was_down, links) in [(true, 11), (false, 14)] {
        let mut player = all_moving();
        if was_down {
            player.stage.namespace.stop("e:1");
        }
        assert_eq!(run_until(&mut player, links, Incident::Kill), None);
        player.stage.namespace.stop("e:1");

        let now = player.stage.namespace.mapping();
        let is_done = |base: &Base| now.services_of(*base).eq(["a:1", "b:1", "d:1"]);
        let candidates = now.digits().bases().take(if was_down { 10 } else { 16 });
        let last = candidates.filter(is_done).max().unwrap().cid();
        player.sent = Some(Vec::new());
        complete(&mut player, options().batch(1), false);

        let paths = player.sent.unwrap().into_iter().map(|[_, path, _]| path);
        let mut early = paths.take_while(|path| !path.contains("admin/copy"));
        assert!(early.any(|path| path.contains("admin/has") && path.contains(&last)), "{was_down}");
    }
}

#[test]
fn the_steps_of_a_plan_begin_with_the_endangered_bases() {
    let plan = all_moving().stage.plan;
    let (before, cluster) = (before(), topology(6, Set::of(4)));
    let steps = plan.steps(&before, &cluster, "NS").unwrap();
    let copied = steps.filter(|step| step.kind() == StepKind::Copy).map(|step| step.base().index());
    assert_eq!(copied.collect_vec(), (10..16).chain(0..10).collect_vec());
}

/// A base at the start of a run first waits for its dead peers, and then for late requests.
#[test]
fn a_restoration_lets_its_receiver_join_first_whatever_it_has_waited_for() {
    let mut player = moving("12: c d e", Settings::default());
    player.stage.namespace.stop("a:1");
    player.stage.namespace.stop("b:1");
    player.sent = Some(Vec::new());
    player.watch.may_restore = true;
    complete(&mut player, options().restore(true), false);

    let mut paths = player.sent.unwrap().into_iter().map(|[_, path, _]| path);
    let first_join = paths.find(|path| path.contains("admin/status?type=meta1")).unwrap();
    assert!(first_join.contains("service_id=d"), "{first_join}");
}
