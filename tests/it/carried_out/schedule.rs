//! A schedule: a cluster, a plan for it, and all that goes wrong while it is carried out.
//!
//! Each value shrinks toward its default, which is the harmless one.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::namespace::{Faults, Release};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Schedule {
    pub(super) seed: u32,
    pub(super) release: Release,
    pub(super) digits: u8,
    pub(super) replicas: usize,
    /// The bases that the plan is about.
    pub(super) bases: Vec<Shape>,
    pub(super) state: State,
    /// The maximum number of changes in a wave, or 0 for one wave.
    pub(super) wave: usize,
    pub(super) jobs: usize,
    pub(super) batch: usize,
    pub(super) faults: Faults,
    /// The chance in percent that a client writes before a request.
    pub(super) writes: u8,
    /// The runs that are disturbed. An undisturbed one follows.
    pub(super) legs: Vec<Leg>,
    /// Whether the last run goes back.
    pub(super) ends_back: bool,
    /// Whether one more run follows, which removes the kept copies.
    pub(super) removes_kept: bool,
}

/// How a base changes. The services form a ring.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Shape {
    /// The first service of the base. The others follow it, and then come the new ones.
    pub(super) first: usize,
    /// The replicas that it has too many, or too few.
    pub(super) surplus: isize,
    /// The moves beyond the first.
    pub(super) more_moves: usize,
    /// Whether it only gains or loses replicas, if it has a surplus.
    pub(super) is_only_resized: bool,
    pub(super) past: Past,
}

/// What has happened to a base before the plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Past {
    #[default]
    Written,
    Unused,
    /// Its last service has missed writes.
    Stale,
    /// Its last service has lost the file.
    FileLost,
}

/// The state of the namespace when the first run begins. Services are given by their number.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) enum State {
    #[default]
    Healthy,
    /// Services are down. They return after this number of legs, or before the last run.
    Dead {
        services: Vec<usize>,
        legs: usize,
    },
    Renumbered(Vec<usize>),
    /// The mapping lacks this number of the bases.
    Missing(usize),
    /// The order that replaces a peer in one step was stopped after this number of requests.
    Halfway(usize),
}

/// One run of the procedure.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Leg {
    pub(super) is_back: bool,
    pub(super) scope: Scope,
    /// Each incident, after a number of requests since the one before it.
    pub(super) incidents: Vec<(usize, Incident)>,
    /// The seconds until the next run.
    pub(super) pause: u8,
}

/// The part of the plan that a run is about.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) enum Scope {
    #[default]
    Whole,
    /// One wave. The numbers form a ring.
    Wave(usize),
    /// The changes that have begun.
    Settle,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) enum Incident {
    /// A service stops. If too many would be down, the one that stopped first starts.
    Down(usize),
    /// The services that have stopped start.
    Up,
    RequestLost,
    /// The connection breaks while the proxy works on the request.
    ReplyLost,
    /// The run stalls for some seconds.
    Stall(u8),
    /// The run is asked to stop at a clean point.
    Stop,
    Kill,
}

impl Schedule {
    /// The number of services.
    pub(super) fn services(&self) -> usize {
        self.replicas + 4
    }

    /// One line of JSON, without the fields that are zero.
    pub(super) fn to_json(&self) -> String {
        fn prune(value: &mut Value) {
            match value {
                Value::Array(values) => values.iter_mut().for_each(prune),
                Value::Object(fields) => fields.retain(|key, value| {
                    // The variants of enums start with a capital, and have no defaults.
                    key.starts_with(char::is_uppercase) || {
                        prune(value);
                        !["0", "false", "[]", "{}"].contains(&&*value.to_string())
                    }
                }),
                _ => {}
            }
        }
        let mut value = serde_json::to_value(self).unwrap();
        prune(&mut value);
        value.to_string()
    }
}

/// Schedules that start in one of `states`, with one of the numbers of `replicas`.
pub(super) fn schedules(
    replicas: &'static [usize],
    states: impl Strategy<Value = State>,
) -> impl Strategy<Value = Schedule> {
    // With fewer digits, each link has thousands of prefixes for each base.
    let digits = prop_oneof![400 => Just(2), 8 => Just(1), 1 => Just(0)];
    let cluster = (select(&Release::SUPPORTED[..]), digits, select(replicas));
    let plan = (vec(shapes(), 1..=3), states, 0..3_usize);
    let options = (select(&[1, 2, 8][..]), select(&[200, 2, 1][..]));
    let trouble = (faults(), select(&[0, 5, 20, 60][..]), vec(legs(), 0..=3));
    let seed = (0..1_000_000_u32).no_shrink();
    let end = (prop::bool::weighted(0.3), prop::bool::weighted(0.2));
    (seed, cluster, plan, options, trouble, end).prop_map(
        |(
            seed,
            cluster,
            plan,
            (jobs, batch),
            (faults, writes, legs),
            (ends_back, removes_kept),
        )| {
            let ((release, digits, replicas), (bases, state, wave)) = (cluster, plan);
            Schedule {
                seed,
                release,
                digits,
                replicas,
                bases,
                state,
                wave,
                jobs,
                batch,
                faults,
                writes,
                legs,
                ends_back,
                removes_kept,
            }
        },
    )
}

/// From 1 to `most` services are down.
pub(super) fn dead(most: usize) -> impl Strategy<Value = State> {
    (vec(0..5_usize, 1..=most), 0..4_usize)
        .prop_map(|(services, sooner)| State::Dead { services, legs: 4 - sooner })
}

fn shapes() -> impl Strategy<Value = Shape> {
    let surplus = select(&[0, 0, 0, 0, 1, -1][..]);
    let more_moves = select(&[0, 0, 0, 0, 1, 2][..]);
    let written = Past::Written;
    let past = select(vec![written, written, written, Past::Unused, Past::Stale, Past::FileLost]);
    (0..4_usize, surplus, more_moves, any::<bool>(), past).prop_map(
        |(first, surplus, more_moves, is_only_resized, past)| Shape {
            first,
            surplus,
            more_moves,
            is_only_resized,
            past,
        },
    )
}

fn faults() -> impl Strategy<Value = Faults> {
    let percent = || select(&[0, 0, 10, 40][..]);
    (percent(), percent(), select(&[0, 0, 0, 25][..]), percent(), select(&[0, 0, 5][..])).prop_map(
        |(races, failed_fetches, slow_copies, writes_between_peers, lag)| Faults {
            races,
            failed_fetches,
            slow_copies,
            late_copies: 2 * slow_copies,
            writes_between_peers,
            lag,
        },
    )
}

fn legs() -> impl Strategy<Value = Leg> {
    let incident = prop_oneof![
        2 => Just(Incident::Up),
        1 => Just(Incident::RequestLost),
        2 => Just(Incident::ReplyLost),
        1 => (0..90_u8).prop_map(Incident::Stall),
        6 => (0..9_usize).prop_map(Incident::Down),
    ];
    let end = prop_oneof![3 => Just(Incident::Kill), 1 => Just(Incident::Stop)];
    let gap = || prop_oneof![0..6_usize, 0..40_usize];
    let end = prop::option::weighted(0.7, (0..70_usize, end));
    let pause = prop_oneof![Just(0), 0..120_u8];
    let scope = prop_oneof![
        6 => Just(Scope::Whole),
        1 => (0..3_usize).prop_map(Scope::Wave),
        1 => Just(Scope::Settle),
    ];
    (prop::bool::weighted(0.25), scope, vec((gap(), incident), 0..8), end, pause).prop_map(
        |(is_back, scope, mut incidents, end, pause)| {
            incidents.extend(end);
            Leg { is_back, scope, incidents, pause }
        },
    )
}
