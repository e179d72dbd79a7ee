//! A dead base starts empty, and returns to its data.

use std::assert_matches;
use std::time::Duration;

use itertools::iproduct;
use meta0::run::{Hindrance, Run};

use super::examples::{complete, options, run};
use super::player::Player;
use super::schedule::{Incident, Schedule, Shape, State};
use super::stage::{ADDRESSES, Stage};
use crate::depth;
use crate::namespace::{Namespace, PROXIES, Release};

fn with_a_dead_base() -> Player {
    with_a_dead_base_on(Release::Master)
}

fn with_a_dead_base_on(release: Release) -> Player {
    let state = State::Dead { services: vec![0, 1, 2], legs: 1 };
    let bases = vec![Shape::default()];
    let schedule =
        Schedule { release, digits: 1, replicas: 3, bases, state, ..Schedule::default() };
    Player::new(Stage::new(&schedule, false), 0)
}

#[test]
fn a_base_starts_empty_only_when_a_meta0_that_hangs_is_restarted_or_deregistered() {
    let cures: [fn(&mut Namespace); 2] = [Namespace::restart_meta0, |it| it.deregister_meta0(1)];
    for cure in cures {
        let mut player = with_a_dead_base();
        let subject = player.stage.subjects[0];
        player.stage.namespace.freeze_meta0(1);
        let report = run(&mut player, &options()).unwrap();
        assert_eq!(report.stuck[0].reason, Hindrance::Meta0Hangs { service: "m1:1".to_owned() });
        assert_eq!(player.stage.namespace.row(subject.base), subject.old);

        cure(&mut player.stage.namespace);
        complete(&mut player, options(), false);
    }
}

/// The routes of an empty start without faults, up to and including its link.
fn routes_until_the_empty_start() -> Vec<String> {
    let mut player = with_a_dead_base();
    complete(&mut player, options(), false);
    let link = player.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
    player.routes[..=link].to_vec()
}

#[test]
fn a_base_starts_empty_only_when_no_link_of_an_earlier_run_can_arrive() {
    let kill = (routes_until_the_empty_start().len(), Incident::Kill);
    let mut player = with_a_dead_base();
    let (subject, start) = (player.stage.subjects[0], player.stage.namespace.now());
    player.play(&options(), &[kill]).unwrap();
    assert_ne!(player.stage.namespace.row(subject.base), subject.old);
    assert!(player.stage.namespace.now() >= start + Duration::from_secs(65));
}

#[test]
fn a_meta0_that_begins_to_hang_during_the_run_stops_an_empty_start() {
    let routes = routes_until_the_empty_start();
    let last_probe = routes.iter().rposition(|route| route.ends_with("forward/info")).unwrap();
    let comparison = routes[..last_probe].iter().rposition(|it| it == "conscience/list").unwrap();
    let mut player = with_a_dead_base();
    let subject = player.stage.subjects[0];
    let outcome = player.play(&options(), &[(comparison, Incident::FreezeMeta0(1))]).unwrap();
    assert_eq!(player.stage.namespace.row(subject.base), subject.old, "{routes:?}");
    assert_matches!(outcome.unwrap().unwrap().stuck[0].reason, Hindrance::Meta0Hangs { .. });
}

#[test]
fn a_way_back_that_is_stuck_keeps_the_old_data_even_with_remove_kept() {
    let mut player = with_a_dead_base();
    assert!(run(&mut player, &options()).unwrap().is_complete());
    ADDRESSES[..3].iter().for_each(|address| player.stage.namespace.start(address));
    player.watch.may_remove_kept = true;
    let (subject, back) = (player.stage.subjects[0], options().back(true).remove_kept(true));

    let report = run(&mut player, &back).unwrap();
    assert_eq!(report.stuck[0].reason, Hindrance::ClientsRunning);
    assert_eq!(player.stage.namespace.holders(subject.base), subject.old | subject.new);

    assert!(run(&mut player, &back.clients_stopped(true)).unwrap().is_complete());
    assert_eq!(player.stage.namespace.holders(subject.base), subject.old);
    assert_eq!(player.stage.namespace.lost(subject.base), 0);
}

/// Until the flush, a client could make the services of the empty start elect a master again.
#[test]
fn a_way_back_flushes_the_proxies_before_it_reads_its_link_back() {
    let mut player = with_a_dead_base();
    assert!(run(&mut player, &options()).unwrap().is_complete());
    ADDRESSES[..3].iter().for_each(|address| player.stage.namespace.start(address));
    let back = options().back(true).clients_stopped(true);
    assert!(run(&mut player, &back).unwrap().is_complete());

    let link = player.routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
    let until_list = player.routes[link..].iter().take_while(|route| *route != "admin/meta0_list");
    let flushes = until_list.filter(|route| route.ends_with("cache/flush/high"));
    assert_eq!(flushes.count(), PROXIES, "{:?}", player.routes);
}

/// A namespace after the way back, which is killed after a number of requests.
fn after_the_way_back(release: Release, kill: usize) -> Player {
    let mut player = with_a_dead_base_on(release);
    assert!(run(&mut player, &options()).unwrap().is_complete());
    ADDRESSES[..3].iter().for_each(|address| player.stage.namespace.start(address));
    player.play(&options().back(true).clients_stopped(true), &[(kill, Incident::Kill)]).unwrap();
    player
}

/// Kills the way back at each request around its link, and plays another run at once.
fn assert_spares_the_old_data(other_run: impl Fn(&Stage) -> Run) {
    for (release, is_flushed) in iproduct!([Release::V6, Release::Master], [false, true]) {
        let routes = after_the_way_back(release, usize::MAX).routes;
        let link = routes.iter().rposition(|route| route == "admin/meta0_force").unwrap();
        for kill in depth::pick(link..link + 3, 0..routes.len()) {
            let mut player = after_the_way_back(release, kill);
            if is_flushed {
                (0..PROXIES).for_each(|proxy| player.stage.namespace.restart_proxy(proxy));
            }
            let outcome = player.drive(&mut other_run(&player.stage), &[]).unwrap();
            let report = outcome.unwrap().unwrap();

            let (namespace, subject) = (&player.stage.namespace, player.stage.subjects[0]);
            let story = format!("{release:?}, killed after {kill} requests: {report:?}");
            let on_disks = namespace.on_disks(subject.base, namespace.up());
            assert_eq!(on_disks, namespace.acknowledged(subject.base), "{story}");
            if kill > link {
                assert!(report.stuck.is_empty() && report.failure.is_none(), "{story}");
                assert_eq!(namespace.lost(subject.base), 0, "{story}");
            }
        }
    }
}

#[test]
fn a_repair_after_a_killed_way_back_spares_the_old_data() {
    assert_spares_the_old_data(|Stage { plan, namespace, .. }| {
        Run::audit(plan.digits(), namespace.listed(), &options())
    });
}

#[test]
fn another_plan_after_a_killed_way_back_spares_the_old_data() {
    assert_spares_the_old_data(|stage| {
        let (base, before) = (stage.subjects[0].base, stage.namespace.mapping());
        let mut after = before.clone();
        let row = before.services_of(base).skip(1).chain([ADDRESSES[6]]);
        after.assign_services(base, row).unwrap();
        Run::new(&before.diff(&after, None).unwrap(), &options())
    });
}
