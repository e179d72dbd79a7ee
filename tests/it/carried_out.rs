//! Plans that are carried out on the model of a namespace, while clients write and things go wrong.
//!
//! `META0_SCHEDULES` sets the number of schedules of each property, and `META0_SEED` selects other
//! ones. A failure prints its smallest schedule, its trace, and the command that replays it.

mod audit;
mod examples;
mod judge;
mod player;
mod rare;
mod schedule;
mod stage;

use std::time::Duration;
use std::{env, panic};

use meta0::RunOptions;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestError, TestRunner};

use self::judge::{Breach, Verdict, Way, fail};
use self::player::Player;
use self::schedule::{Schedule, Scope, State, dead, schedules};
use self::stage::{ADDRESSES, Kind, Stage};
use crate::namespace::{Faults, PROXIES};

/// Long enough for copies and links to end, and for all services to load their prefixes.
const CALM: Duration = Duration::from_secs(62);

fn options(schedule: &Schedule, is_back: bool) -> RunOptions {
    RunOptions::new("NS").proxies(PROXIES).jobs(schedule.jobs).batch(schedule.batch).back(is_back)
}

/// Plays the disturbed runs of a schedule, then undisturbed ones, and judges the result.
fn play(player: &mut Player, schedule: &Schedule) -> Verdict<()> {
    // The old addresses of renumbered services don't return.
    let can_go_back = !matches!(schedule.state, State::Renumbered(_));
    let dead_legs = if let State::Dead { legs, .. } = schedule.state { legs } else { 0 };
    let is_dead_throughout = dead_legs > schedule.legs.len();
    let way = Way {
        ends_back: schedule.ends_back && can_go_back,
        is_straight: is_dead_throughout && schedule.legs.iter().all(|leg| !leg.is_back),
        removes_kept: false,
    };
    player.writes = schedule.writes;
    player.most_down = most_down(schedule, &player.stage);
    player.stage.namespace.settings.faults = schedule.faults;
    for (number, leg) in schedule.legs.iter().enumerate() {
        if number == dead_legs {
            start_the_dead(player);
        }
        let is_back = leg.is_back && can_go_back;
        player.note(|| format!("=== disturbed run, back: {is_back}"));
        player.spares_dead_bases |= is_back;
        let options = options(schedule, is_back);
        let options = match leg.scope {
            Scope::Whole => options,
            Scope::Wave(wave) => options.wave(wave % player.stage.plan.waves().len().max(1)),
            Scope::Settle => options.settle(true),
        };
        player.play(&options, &leg.incidents)?;
        player.pass(Duration::from_secs(leg.pause.into()))?;
    }
    player.stage.namespace.settings.faults =
        Faults { races: schedule.faults.races, ..Faults::default() };
    player.start_all();
    if is_dead_throughout {
        finish(player, schedule, Way { ends_back: false, ..way })?;
    }
    start_the_dead(player);
    finish(player, schedule, way)?;
    if schedule.removes_kept {
        player.watch.may_remove_kept = true;
        finish(player, schedule, Way { removes_kept: true, is_straight: false, ..way })?;
    }
    Ok(())
}

/// The number of services that may be down at once, beside the dead ones.
fn most_down(schedule: &Schedule, stage: &Stage) -> usize {
    let sizes = stage.subjects.iter().flat_map(|subject| [subject.old.len(), subject.new.len()]);
    let spare = (sizes.filter(|size| *size > 0).min().unwrap_or(1) - 1) / 2;
    match schedule.state {
        // In that state, restarts lose writes before any run can prevent it.
        State::Halfway(_) => 0,
        State::Dead { .. } => spare.saturating_sub(stage.dead.len()),
        // A base with one or two replicas has no majority meanwhile, but loses nothing.
        _ => spare.max(1),
    }
}

fn start_the_dead(player: &mut Player) {
    for service in player.stage.dead.iter() {
        player.stage.namespace.start(ADDRESSES[service]);
    }
}

/// An undisturbed run completes the plan.
fn finish(player: &mut Player, schedule: &Schedule, way: Way) -> Verdict<()> {
    player.pass(CALM)?;
    player.note(|| format!("=== undisturbed run, back: {}", way.ends_back));
    player.spares_dead_bases |= way.ends_back;
    let options = options(schedule, way.ends_back).remove_kept(way.removes_kept);
    let report = match player.play(&options, &[])?.unwrap() {
        Ok(report) => report,
        Err(error) => return fail("an undisturbed run fails", error),
    };
    if report.stuck.is_empty() && !report.is_complete() {
        return fail("an undisturbed run is not complete", format!("{report:?}"));
    }
    let Stage { namespace, subjects, .. } = &mut player.stage;
    // Services load missing bases by themselves.
    if subjects.iter().any(|subject| subject.kind == Kind::Missing) {
        namespace.pass(CALM);
    }
    subjects.iter().try_for_each(|subject| {
        match report.stuck.iter().find(|stuck| stuck.base == subject.base) {
            Some(stuck) => judge::stuck(namespace, subject, &stuck.reason, way),
            None => judge::finished(namespace, subject, way),
        }
    })
}

fn verdict(schedule: &Schedule) -> Verdict<()> {
    play(&mut Player::new(Stage::new(schedule, false), schedule.seed), schedule)
}

/// Panics with the trace if a schedule breaks a guarantee.
#[track_caller]
fn assert_holds(schedule: &Schedule) {
    let mut player = Player::new(Stage::new(schedule, true), schedule.seed);
    if let Err(Breach { rule, details }) = play(&mut player, schedule) {
        let (trace, json) = (player.stage.namespace.trace.unwrap(), schedule.to_json());
        panic!(
            "{trace}\n{rule}: {details}\n\n\
             META0_REPLAY='{json}' cargo test --test it carried_out::replay -- --ignored"
        );
    }
}

fn number_in(variable: &str) -> Option<u32> {
    env::var(variable).ok().map(|text| text.parse().expect("a number"))
}

/// The guarantees hold for random schedules.
#[track_caller]
fn holds(cases: u32, schedules: impl Strategy<Value = Schedule>) {
    let mut runner = TestRunner::new(ProptestConfig {
        cases: number_in("META0_SCHEDULES").unwrap_or(cases),
        rng_seed: RngSeed::Fixed(number_in("META0_SEED").unwrap_or(0).into()),
        failure_persistence: None,
        max_shrink_iters: 2000,
        ..ProptestConfig::default()
    });
    let test = |schedule| verdict(&schedule).map_err(|breach| TestCaseError::fail(breach.rule));
    match runner.run(&schedules, test) {
        Ok(()) => {}
        Err(TestError::Fail(reason, schedule)) => {
            // If the run panics again, the message below still names the schedule.
            drop(panic::catch_unwind(|| assert_holds(&schedule)));
            panic!("{reason}: {}", schedule.to_json());
        }
        Err(TestError::Abort(reason)) => panic!("{reason}"),
    }
}

fn healthy(replicas: &'static [usize]) -> impl Strategy<Value = Schedule> {
    schedules(replicas, Just(State::Healthy))
}

fn with_dead_services() -> impl Strategy<Value = Schedule> {
    schedules(&[3, 3, 3, 5, 2, 1], dead(4))
}

fn renumbered() -> impl Strategy<Value = Schedule> {
    schedules(&[3, 3, 5, 2, 1], vec(0..6_usize, 1..=5).prop_map(State::Renumbered))
}

fn with_missing_bases() -> impl Strategy<Value = Schedule> {
    schedules(&[3, 1], (1..=3_usize).prop_map(State::Missing))
}

fn halfway() -> impl Strategy<Value = Schedule> {
    schedules(&[3, 3, 5], (1..22_usize).prop_map(State::Halfway))
}

#[test]
fn bases_with_three_replicas_lose_nothing() {
    holds(1500, healthy(&[3]));
}

#[test]
fn bases_with_five_replicas_lose_nothing() {
    holds(400, healthy(&[5]));
}

#[test]
fn bases_with_two_replicas_lose_nothing() {
    holds(400, healthy(&[2]));
}

#[test]
fn bases_with_one_replica_lose_nothing() {
    holds(400, healthy(&[1]));
}

#[test]
fn bases_with_dead_services_lose_only_what_their_old_copies_keep() {
    holds(1000, with_dead_services());
}

#[test]
fn bases_with_new_addresses_lose_nothing() {
    holds(400, renumbered());
}

#[test]
fn missing_bases_are_placed() {
    holds(200, with_missing_bases());
}

#[test]
fn moves_that_began_in_one_step_are_finished_or_taken_back() {
    holds(400, halfway());
}

#[test]
#[ignore = "takes many minutes"]
fn a_million_schedules_lose_nothing() {
    let all = prop_oneof![
        12 => healthy(&[3, 3, 3, 5, 2, 1]),
        4 => with_dead_services(),
        2 => renumbered(),
        1 => with_missing_bases(),
        1 => halfway(),
    ];
    holds(1_000_000, all);
}

#[test]
#[ignore = "needs a schedule in META0_REPLAY"]
fn replay() {
    let json = env::var("META0_REPLAY").expect("a schedule in META0_REPLAY");
    assert_holds(&serde_json::from_str(&json).unwrap());
}
