//! For one base or container of each kind: every fault at every request, then every further fault at every later
//! request. A client writes before each request.
//!
//! A run can't be cloned, so each combination is a schedule that is played from its start.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::moment::Moment;
use super::schedule::{Drain, Incident, Leg, Past, Schedule, Scope, Shape, State};
use super::tally::{Played, Tally};
use crate::depth;
use crate::namespace::Release;

/// The routes that change a database or its directory.
const CHANGES: [&str; 9] = [
    "admin/set_properties",
    "admin/copy",
    "admin/sync",
    "admin/vacuum",
    "admin/meta0_force",
    "admin/remove",
    "reference/force",
    "reference/set_properties",
    "reference/del_properties",
];

/// Of a series of requests with one route, such as those of a wait, only the first ones get faults.
const SERIES: usize = 4;

/// The faults to try at a request with this route.
type Faults = fn(&str) -> Vec<Incident>;

fn all_faults(route: &str) -> Vec<Incident> {
    let mut faults = vec![
        Incident::RequestLost,
        Incident::ReplyLost,
        Incident::PageInstead(502),
        Incident::PageAfter(504),
        Incident::Stall(65),
        Incident::Stop,
        Incident::Kill,
        Incident::Up,
        Incident::FreezeProxy(100),
        Incident::FreezeMeta0(1),
    ];
    faults.extend((0..4).flat_map(|place| [Incident::Down(place), Incident::Freeze(place, 45)]));
    faults.extend(delays(route));
    faults
}

/// The faults that only a copy or a link has.
fn delays(route: &str) -> Vec<Incident> {
    match route {
        "admin/copy" => vec![Incident::LateCopy, Incident::LateCopyAndRestarts(3)],
        "admin/meta0_force" | "reference/force" => vec![Incident::LateLink, Incident::PushLost(1)],
        _ => Vec::new(),
    }
}

/// One fault of each family, and only at the requests that change something.
fn main_faults(route: &str) -> Vec<Incident> {
    if !CHANGES.contains(&route) {
        return Vec::new();
    }
    let faults = [Incident::PageInstead(502), Incident::ReplyLost, Incident::Kill];
    let services = [Incident::Down(0), Incident::Down(1), Incident::Freeze(3, 45)];
    faults.into_iter().chain(services).chain(delays(route)).collect()
}

/// All faults, at the requests that change a database, its directory, its election or a cache.
fn faults_at_changes(route: &str) -> Vec<Incident> {
    let is_change =
        CHANGES.contains(&route) || route == "admin/leave" || route.starts_with("cache/");
    if is_change { all_faults(route) } else { Vec::new() }
}

/// One base or container of each kind, without faults.
fn kinds(release: Release) -> [Schedule; 13] {
    let moved = Schedule {
        release,
        digits: 1,
        replicas: 3,
        bases: vec![Shape::default()],
        jobs: 1,
        batch: 200,
        writes: 100,
        removes_kept: true,
        legs: vec![Leg::default()],
        ..Schedule::default()
    };
    let shaped = |shape| Schedule { bases: vec![shape], ..moved.clone() };
    let dead = |count| State::Dead { services: (0..count).collect(), legs: usize::MAX };
    let back = Leg { is_back: true, ..Leg::default() };
    let container = Schedule { drain: Some(Drain::default()), ..moved.clone() };
    [
        Schedule { replicas: 1, ..container.clone() },
        Schedule { state: dead(1), ..container.clone() },
        Schedule {
            bases: vec![Shape { past: Past::FileLost, ..Shape::default() }],
            legs: vec![Leg { scope: Scope::Audit, ..Leg::default() }],
            ..container.clone()
        },
        container,
        shaped(Shape { past: Past::Unused, ..Shape::default() }),
        Schedule { replicas: 1, ..moved.clone() },
        shaped(Shape { surplus: 1, is_only_resized: true, ..Shape::default() }),
        Schedule { state: dead(1), ..moved.clone() },
        Schedule { state: dead(2), ..shaped(Shape { past: Past::Stale, ..Shape::default() }) },
        Schedule { state: dead(3), ..moved.clone() },
        Schedule { state: State::Renumbered(vec![0, 1]), ..moved.clone() },
        Schedule {
            state: State::Dead { services: vec![0, 1, 2], legs: 1 },
            legs: vec![Leg::default(), back],
            ends_back: true,
            ..moved.clone()
        },
        moved,
    ]
}

/// Adds each fault at each request after the last fault of a schedule, and does so again for each
/// further entry of `levels`. A schedule that fails gets no more faults.
fn extend(
    schedule: &Schedule,
    levels: &[Faults],
    is_tried: &mut dyn FnMut() -> bool,
    play: &dyn Fn(&Schedule) -> Played,
) {
    let played = play(schedule);
    let (Some((faults, deeper)), Ok(())) = (levels.split_first(), played.verdict) else { return };
    let last = schedule.legs.last().unwrap();
    let gaps = last.incidents.iter().map(|(moment, _)| match moment {
        Moment::After(gap) => *gap,
        Moment::At(_) => unreachable!("these schedules count their requests"),
    });
    let passed: usize = gaps.sum();
    let first = usize::from(!last.incidents.is_empty());
    for (gap, route) in played.routes.iter().skip(passed).enumerate().skip(first) {
        let before = played.routes[..passed + gap].iter().rev();
        if before.take_while(|other| *other == route).count() >= SERIES {
            continue;
        }
        for fault in faults(route) {
            if !is_tried() {
                continue;
            }
            let mut next = schedule.clone();
            next.legs.last_mut().unwrap().incidents.push((Moment::After(gap), fault));
            // Further faults hit the run that continues.
            if matches!(fault, Incident::Kill) {
                next.legs.push(Leg { is_back: last.is_back, scope: last.scope, ..Leg::default() });
            }
            extend(&next, deeper, is_tried, play);
        }
    }
}

fn starts() -> Vec<Schedule> {
    [Release::Master, Release::V6].into_iter().flat_map(kinds).collect()
}

/// Tries one in `one_in` of the faults at each level. The seed selects them.
#[track_caller]
fn assert_hold(starts: &[Schedule], levels: &[Faults], one_in: u32) {
    let seed = u64::from(depth::seed()) << 32;
    let tally = Tally::of_parts(starts.len(), |part, play| {
        let mut rng = StdRng::seed_from_u64(seed + part as u64);
        extend(&starts[part], levels, &mut || rng.random_ratio(1, one_in), play);
    });
    tally.print();
    // Some kinds of bases are damaged from the start, and fork. The manual says that each other loss
    // takes at least three faults.
    if levels.len() < 3 {
        tally.assert_only(|excuse| !excuse.is_flaw());
    } else {
        tally.assert_only(super::with_deaths);
    }
    tally.publish();
}

#[test]
#[ignore = "takes minutes; `.ci/deep` runs it"]
fn no_fault_at_any_request_loses_a_write() {
    assert_hold(&starts(), &[all_faults], 1);
}

#[test]
#[ignore = "takes minutes; `.ci/search` runs it"]
fn no_pair_of_the_main_faults_at_changes_loses_a_write() {
    assert_hold(&starts(), &[main_faults, main_faults], 1);
}

#[test]
#[ignore = "takes minutes; `.ci/search` runs it"]
fn no_pair_of_faults_loses_a_write() {
    assert_hold(&starts(), &[all_faults, all_faults], 30);
}

#[test]
#[ignore = "takes minutes; `.ci/search` runs it"]
fn no_triple_of_the_main_faults_at_changes_loses_a_write() {
    assert_hold(&starts(), &[main_faults, main_faults, main_faults], 4);
}

#[test]
#[ignore = "takes minutes; `.ci/search` runs it"]
fn no_pair_of_faults_loses_a_write_of_a_single_replica() {
    let mut starts = starts();
    starts.retain(|start| start.replicas == 1);
    assert_hold(&starts, &[faults_at_changes, faults_at_changes], 4);
}
