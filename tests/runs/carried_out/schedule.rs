//! A schedule: a cluster, a plan for it, and all that goes wrong while it is carried out.
//!
//! Each value shrinks toward its default, which is the harmless one.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::defect::Defect;
use super::moment::{Moment, counted};
use crate::namespace::{Absence, Faults, Release};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "each varies by itself")]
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
    /// The patience of the disturbed runs in seconds, if it is not the default.
    pub(super) patience: Option<u8>,
    pub(super) allows_changed: bool,
    /// Whether the library writes the links and reads the lists, which takes much longer.
    pub(super) has_whole_links: bool,
    pub(super) faults: Faults,
    /// The chance in percent that a client writes before a request.
    pub(super) writes: u8,
    /// The runs that are disturbed. An undisturbed one follows.
    pub(super) legs: Vec<Leg>,
    /// Whether the last run goes back.
    pub(super) ends_back: bool,
    /// Whether the operator follows the hint to remove kept copies.
    pub(super) removes_kept: bool,
    /// Whether the operator adds `--restore` only when a hint asks for it. Others always do.
    pub(super) has_defaults: bool,
    /// Whether the dead services return one at a time, and the operator repeats the command.
    pub(super) returns_singly: bool,
    pub(super) sequel: Option<Sequel>,
    /// If it is set, the databases are containers, and this takes the place of the plan.
    pub(super) drain: Option<Drain>,
    /// Whether the operator names only the first proxy. Clients use both.
    pub(super) has_unnamed_proxy: bool,
    /// Whether the faults of the first leg last until a report names them.
    pub(super) is_lasting: bool,
}

/// A move of all containers off a service. Services are given by their number.
///
/// A leg that goes back drains the `other` service instead, and one that settles drains both at
/// once. An audit is a rebuild.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Drain {
    pub(super) from: usize,
    pub(super) other: usize,
    /// Whether the last service is the receiver. If not, the namespace chooses.
    pub(super) has_receiver: bool,
    /// Whether the operator names the containers. If not, the index lists them.
    pub(super) is_named: bool,
}

/// A second plan. The dead services of the first one return, and others die.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Sequel {
    /// The services that die, by their place in the row of the first base.
    pub(super) dying: Vec<usize>,
    pub(super) legs: Vec<Leg>,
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
    /// Whether it is told to remove kept copies without a hint.
    pub(super) removes_kept: bool,
    /// Until its first link, `meta0_list` lacks this number of the last links.
    pub(super) replayed_links: u8,
    pub(super) incidents: Vec<(Moment, Incident)>,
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
    /// An audit with its repair, instead of the plan.
    Audit,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) enum Incident {
    /// A service stops. If too many would be down, the one that stopped first starts.
    Down(usize),
    /// The services that have stopped start, and all that is frozen thaws.
    Up,
    /// A service freezes for some seconds. It counts as down.
    Freeze(usize, u8),
    /// The proxy of this request freezes for some seconds.
    FreezeProxy(u8),
    /// A meta0 freezes until the run ends.
    FreezeMeta0(usize),
    /// A meta0 doesn't get the next link.
    PushLost(usize),
    RestartMeta0,
    /// The next link arrives late, and maybe several times.
    LateLink,
    /// The next copy arrives after the time-out of the proxy.
    LateCopy,
    /// The same, and meanwhile the master of its base restarts this number of times.
    LateCopyAndRestarts(u8),
    /// This service stops, and starts at once.
    Restart(usize),
    /// If the first base has four peers, the slave at this place keeps a write that is rolled back, and
    /// misses the next one.
    Mislead(usize, Absence),
    /// A load balancer answers with this HTTP status, and doesn't pass the request on.
    PageInstead(u16),
    /// It passes the request on, and answers with this status without waiting.
    PageAfter(u16),
    RequestLost,
    /// The connection breaks while the proxy works on the request.
    ReplyLost,
    /// The run stalls for some seconds.
    Stall(u8),
    /// The run is asked to stop at a clean point.
    Stop,
    Kill,
    /// A fault begins that lasts.
    Defect(Defect),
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
                    key.starts_with(char::is_uppercase)
                        || key == "patience" && !value.is_null()
                        || {
                            prune(value);
                            !["0", "false", "[]", "null"].contains(&&*value.to_string())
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
    // With more digits, each list of the mapping takes longer.
    let digits = prop_oneof![200 => Just(1), 1 => Just(2), 2 => Just(0)];
    let cluster = (select(&Release::SUPPORTED[..]), digits, select(replicas));
    let plan = (vec(shapes(), 1..=3), states, 0..3_usize);
    let trouble = (faults(), select(&[0, 5, 20, 60][..]), vec(legs(), 0..=3));
    let seed = (0..1_000_000_u32).no_shrink();
    (habits(), seed, cluster, plan, trouble).prop_map(|(habits, seed, cluster, plan, trouble)| {
        let ((release, digits, replicas), (bases, state, wave)) = (cluster, plan);
        let (faults, writes, legs) = trouble;
        let sequel = habits.sequel.filter(|_| matches!(state, State::Dead { .. }));
        let has_whole_links = digits == 2;
        Schedule {
            seed,
            release,
            digits,
            replicas,
            bases,
            state,
            wave,
            has_whole_links,
            faults,
            writes,
            legs,
            sequel,
            ..habits
        }
    })
}

/// The same for containers. A container has a file from its start.
pub(super) fn drains(
    replicas: &'static [usize],
    states: impl Strategy<Value = State>,
) -> impl Strategy<Value = Schedule> {
    let drain = (0..3_usize, 1..4_usize, any::<bool>(), any::<bool>());
    (schedules(replicas, states), drain).prop_map(
        |(mut schedule, (from, gap, has_receiver, is_named))| {
            for shape in schedule.bases.iter_mut().filter(|shape| shape.past == Past::Unused) {
                shape.past = Past::Written;
            }
            // Otherwise few containers would be on the service.
            schedule.bases.iter_mut().for_each(|shape| shape.first = shape.first.min(from));
            let drain = Some(Drain { from, other: from + gap, has_receiver, is_named });
            Schedule { digits: 1, has_whole_links: false, sequel: None, drain, ..schedule }
        },
    )
}

/// Schedules that have only the options of the runs, and what the operator does.
fn habits() -> impl Strategy<Value = Schedule> {
    let patience = prop::option::weighted(0.4, select(&[20, 5, 1, 0][..]));
    let pace = (select(&[1, 2, 8][..]), select(&[200, 2, 1][..]), patience);
    let sequel = (vec(0..3_usize, 0..=3), vec(legs(), 0..=1));
    let sequel = sequel.prop_map(|(dying, legs)| Sequel { dying, legs });
    let choices = [0.2, 0.3, 0.6, 0.5, 0.6].map(prop::bool::weighted);
    (pace, choices, prop::option::weighted(0.3, sequel)).prop_map(|(pace, choices, sequel)| {
        let (jobs, batch, patience) = pace;
        let [allows_changed, ends_back, removes_kept, returns_singly, has_defaults] = choices;
        Schedule {
            jobs,
            batch,
            patience,
            allows_changed,
            ends_back,
            removes_kept,
            has_defaults,
            returns_singly,
            sequel,
            ..Schedule::default()
        }
    })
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
    let rare = || select(&[0, 0, 0, 25][..]);
    (
        [percent(), percent(), percent(), percent(), percent()],
        rare(),
        rare(),
        select(&[0, 0, 5][..]),
    )
        .prop_map(
            |(
                [races, failed_fetches, writes_between_peers, orphans, split_slaves],
                slow_copies,
                late_links,
                lag,
            )| Faults {
                races,
                failed_fetches,
                slow_copies,
                late_copies: 2 * slow_copies,
                late_links,
                orphans,
                split_slaves,
                writes_between_peers,
                lag,
            },
        )
}

fn incidents() -> impl Strategy<Value = Incident> {
    let (status, seconds) = (|| 502..=504_u16, || 1..120_u8);
    let balancer = prop_oneof![
        status().prop_map(Incident::PageInstead),
        status().prop_map(Incident::PageAfter),
    ];
    let meta0 = prop_oneof![
        3 => (0..3_usize).prop_map(Incident::FreezeMeta0),
        3 => (0..3_usize).prop_map(Incident::PushLost),
        1 => Just(Incident::RestartMeta0),
    ];
    let frozen = prop_oneof![
        2 => (0..9_usize, seconds()).prop_map(|(service, time)| Incident::Freeze(service, time)),
        1 => seconds().prop_map(Incident::FreezeProxy),
    ];
    prop_oneof![
        2 => Just(Incident::Up),
        1 => Just(Incident::RequestLost),
        2 => Just(Incident::ReplyLost),
        1 => (0..90_u8).prop_map(Incident::Stall),
        6 => (0..9_usize).prop_map(Incident::Down),
        2 => balancer,
        1 => meta0,
        3 => frozen,
        1 => select(&[Incident::LateLink, Incident::LateCopy][..]),
        1 => (1..=3_u8).prop_map(Incident::LateCopyAndRestarts),
    ]
}

pub(super) fn legs() -> impl Strategy<Value = Leg> {
    let end = prop_oneof![3 => Just(Incident::Kill), 1 => Just(Incident::Stop)];
    let gap = || prop_oneof![0..6_usize, 0..40_usize];
    let end = prop::option::weighted(0.7, (0..100_usize, end));
    let pause = prop_oneof![Just(0), 0..120_u8];
    let scope = prop_oneof![
        6 => Just(Scope::Whole),
        1 => (0..3_usize).prop_map(Scope::Wave),
        1 => Just(Scope::Settle),
        1 => Just(Scope::Audit),
    ];
    let replayed = prop_oneof![12 => Just(0), 1 => 1..4_u8, 1 => Just(u8::MAX)];
    let choices = [0.25, 0.1].map(prop::bool::weighted);
    (choices, scope, replayed, vec((gap(), incidents()), 0..8), end, pause).prop_map(
        |([is_back, removes_kept], scope, replayed_links, mut incidents, end, pause)| {
            incidents.extend(end);
            let incidents = counted(&incidents);
            Leg { is_back, scope, removes_kept, replayed_links, incidents, pause }
        },
    )
}
