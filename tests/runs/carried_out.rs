//! Plans that are carried out on the model of a namespace, while clients write and things go wrong.
//!
//! `META0_SCHEDULES` sets the number of schedules of each property, and `META0_SEED` selects other
//! ones. A failure prints its smallest schedule, its trace, and the command that replays it. The
//! million and the enumerations print each failure, and use `META0_THREADS` threads or all cores.

mod audit;
mod containers;
mod damaged;
mod defect;
mod deletions;
mod destroyed;
mod disks;
mod draining;
mod empty_starts;
mod every_fault;
mod examples;
mod finishing;
mod indexes;
mod judge;
mod lasting;
mod loads;
mod misuse;
mod moment;
mod operator;
mod order;
mod player;
mod progress;
mod rare;
mod releases;
mod request_log;
mod restart_model;
mod restarts;
mod restores;
mod schedule;
mod sources;
mod stage;
mod stops;
mod strays;
mod tally;
mod text;
mod trials;
mod two_plans;
mod watch;

use std::cell::RefCell;
use std::{env, panic};

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngSeed, TestError, TestRunner};

use self::judge::Breach;
use self::operator::Operator;
use self::schedule::{Schedule, State, dead, drains, schedules};
use self::tally::Tally;
use self::watch::Excuse;
use crate::depth;
use crate::namespace::{Flaw, ForkKind};

/// Panics with the trace if a schedule breaks a guarantee.
#[track_caller]
fn assert_holds(schedule: &Schedule) {
    let mut operator = Operator::new(schedule, true);
    if let Err(Breach { rule, details }) = operator.play() {
        let (trace, json) = (operator.player.stage.namespace.trace.unwrap(), schedule.to_json());
        panic!(
            "{trace}\n{rule}: {details}\n\n\
             META0_REPLAY='{json}' cargo test --test runs carried_out::replay -- --ignored"
        );
    }
}

fn number_in(variable: &str) -> Option<u32> {
    env::var(variable).ok().map(|text| text.parse().expect("a number"))
}

/// How many of a million schedules need each excuse, as
/// `a_million_schedules_lose_only_excused_writes_at_known_rates` measures it.
fn measured(excuse: Excuse) -> u32 {
    match excuse {
        Excuse::Fork(ForkKind::Restored) => 3_044,
        Excuse::Fork(ForkKind::StartedEmpty) => 28_311,
        Excuse::Fork(ForkKind::WayBack) => 6_896,
        // The mean of four measurements: a change of the requests draws this count anew.
        Excuse::Flaw(Flaw::RolledBack) => 703,
        Excuse::Flaw(Flaw::ReturnedPeer) => 35,
        // The million has none, but `rare.rs` has such a schedule.
        Excuse::Flaw(Flaw::StaleRow) => 1,
    }
}

/// The excuses that a schedule may need if services only restart. A base with few replicas can lack its
/// quorum when a run begins, and some operators always allow a restore.
fn with_restarts(excuse: Excuse) -> bool {
    excuse.is_flaw() || excuse == Excuse::Fork(ForkKind::Restored)
}

/// If services are dead, a base can also start empty, and return to its old data.
const fn with_deaths(_: Excuse) -> bool {
    true
}

/// `part` tells apart the runners of one seed.
fn runner(cases: u32, part: usize) -> TestRunner {
    let seed = u64::from(depth::seed()) | (part as u64) << 32;
    TestRunner::new(ProptestConfig {
        cases,
        rng_seed: RngSeed::Fixed(seed),
        failure_persistence: None,
        max_shrink_iters: 2000,
        ..ProptestConfig::default()
    })
}

/// The guarantees hold for random schedules, with no excuses but those that they `may_need`. A deep
/// run plays `cases` schedules.
#[track_caller]
fn holds(cases: u32, may_need: fn(Excuse) -> bool, schedules: impl Strategy<Value = Schedule>) {
    let tally = RefCell::new(Tally::default());
    let test = |schedule| {
        let played = tally::play(&schedule);
        tally.borrow_mut().add(&played);
        prop_assert!(played.excused.keys().copied().all(may_need), "it needs {:?}", played.excused);
        played.verdict.map_err(|breach| TestCaseError::fail(breach.rule))
    };
    let cases = number_in("META0_SCHEDULES").unwrap_or_else(|| depth::cases(cases));
    match runner(cases, 0).run(&schedules, test) {
        Ok(()) => tally.borrow().publish(),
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
fn bases_with_three_replicas_lose_only_excused_writes() {
    holds(1500, with_restarts, healthy(&[3]));
}

#[test]
fn bases_with_five_replicas_lose_only_excused_writes() {
    holds(400, with_restarts, healthy(&[5]));
}

#[test]
fn bases_with_two_replicas_lose_only_excused_writes() {
    holds(400, with_restarts, healthy(&[2]));
}

#[test]
fn bases_with_one_replica_lose_only_excused_writes() {
    holds(400, with_restarts, healthy(&[1]));
}

#[test]
fn bases_with_dead_services_lose_only_what_their_old_copies_keep() {
    holds(1000, with_deaths, with_dead_services());
}

#[test]
fn bases_with_new_addresses_lose_only_excused_writes() {
    holds(400, with_restarts, renumbered());
}

#[test]
fn missing_bases_are_placed() {
    holds(200, with_restarts, with_missing_bases());
}

#[test]
fn moves_that_began_in_one_step_are_finished_or_taken_back() {
    holds(400, with_restarts, halfway());
}

fn healthy_containers() -> impl Strategy<Value = Schedule> {
    drains(&[3, 3, 3, 5, 2, 1], Just(State::Healthy))
}

fn containers_with_dead_services() -> impl Strategy<Value = Schedule> {
    drains(&[3, 3, 5, 2], dead(2))
}

/// No container continues without a majority of its peers.
fn without_forks(excuse: Excuse) -> bool {
    excuse.is_flaw()
}

#[test]
fn containers_lose_only_excused_writes() {
    holds(1000, without_forks, healthy_containers());
}

#[test]
fn containers_with_dead_services_lose_only_excused_writes() {
    holds(400, without_forks, containers_with_dead_services());
}

/// Plays schedules on all cores, and doesn't end at a failure.
fn play_many<S: Strategy<Value = Schedule>>(count: u32, schedules: impl Fn() -> S + Sync) -> Tally {
    const PART: usize = 500;
    let count = number_in("META0_SCHEDULES").unwrap_or(count) as usize;
    let tally = Tally::of_parts(count.div_ceil(PART), |part, play| {
        let (all, mut runner) = (schedules(), runner(0, part));
        for _ in 0..PART.min(count - part * PART) {
            let schedule = all.new_tree(&mut runner).unwrap().current();
            play(&schedule);
        }
    });
    tally.print();
    tally
}

#[test]
#[ignore = "takes many minutes"]
fn a_million_schedules_lose_only_excused_writes_at_known_rates() {
    play_many(1_000_000, all_of_bases).assert_near(measured);
}

#[test]
#[ignore = "takes many minutes"]
fn many_schedules_of_bases_lose_only_excused_writes_at_known_rates() {
    play_many(100_000, all_of_bases).assert_near(measured);
}

fn all_of_bases() -> impl Strategy<Value = Schedule> {
    prop_oneof![
        12 => healthy(&[3, 3, 3, 5, 2, 1]),
        4 => with_dead_services(),
        2 => renumbered(),
        1 => with_missing_bases(),
        1 => halfway(),
    ]
}

#[test]
#[ignore = "takes many minutes"]
fn many_schedules_of_containers_lose_only_excused_writes() {
    let all = || prop_oneof![3 => healthy_containers(), 1 => containers_with_dead_services()];
    play_many(100_000, all).assert_only(without_forks);
}

#[test]
#[ignore = "needs a schedule in META0_REPLAY"]
fn replay() {
    let json = env::var("META0_REPLAY").expect("a schedule in META0_REPLAY");
    assert_holds(&serde_json::from_str(&json).unwrap());
}
