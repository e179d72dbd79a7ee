//! The heap that each operation takes beyond its input and its output stays
//! within the limit that its documentation gives.
#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

#[path = "../benches/case/mod.rs"]
mod case;
#[expect(dead_code, reason = "the cases choose their sizes themselves")]
#[path = "../benches/fixture/mod.rs"]
mod fixture;

use std::thread;

use case::Case;
use meta0::{Digits, Plan};

/// Bytes: for each 16 replicas of the table, each service (those that join or
/// are gone included), each change of the plan, and besides.
#[derive(Clone, Copy)]
struct Limit {
    replicas_16: usize,
    service: usize,
    change: usize,
    besides: usize,
}

/// The number of cases that run at the same time.
const THREADS: usize = 2;

const NOTHING: Limit = Limit { replicas_16: 0, service: 0, change: 0, besides: 4 << 10 };

/// The limit of the operations whose names begin so; the first that fits.
const LIMITS: [(&str, Limit); 31] = [
    ("bootstrap", Limit { replicas_16: 1, service: 100, ..NOTHING }),
    ("check", Limit { service: 200, ..NOTHING }),
    ("compare", Limit { replicas_16: 16 * 40, service: 1600, ..NOTHING }),
    ("outlive", Limit { replicas_16: 16 * 24, service: 1600, ..NOTHING }),
    // Their clusters grow tenfold, and are counted once.
    ("rebalance-limited", Limit { replicas_16: 16 * 72, service: 8000, ..NOTHING }),
    (
        "rebalance-join-tenfold",
        Limit { replicas_16: 16 * 11, service: 8000, change: 24, ..NOTHING },
    ),
    ("rebalance-curve", Limit { replicas_16: 16 * 16, service: 1600, ..NOTHING }),
    ("rebalance", Limit { replicas_16: 16 * 11, service: 800, change: 24, ..NOTHING }),
    ("decommission", Limit { replicas_16: 16 * 6, service: 1000, change: 24, ..NOTHING }),
    ("explain-base", Limit { service: 400, ..NOTHING }),
    ("explain", Limit { replicas_16: 16 * 2, service: 400, ..NOTHING }),
    ("lose-any", Limit { replicas_16: 16 * 56, service: 200, ..NOTHING }),
    ("lose-restart", Limit { replicas_16: 16 * 16, service: 1000, ..NOTHING }),
    ("lose", Limit { replicas_16: 16 * 16, service: 1600, ..NOTHING }),
    ("scenario", Limit { replicas_16: 16 * 16, service: 1600, ..NOTHING }),
    ("apply-inverse", Limit { service: 64, change: 8, ..NOTHING }),
    ("apply-diff", Limit { service: 100, change: 40, ..NOTHING }),
    ("apply-partial", Limit { replicas_16: 16 * 4, service: 100, ..NOTHING }),
    ("apply-wave-partials", Limit { replicas_16: 16 * 18, service: 200, ..NOTHING }),
    ("apply-progress", Limit { replicas_16: 16 * 24, service: 200, ..NOTHING }),
    ("plan-read", Limit { replicas_16: 16 * 18, service: 400, besides: 16 << 10, ..NOTHING }),
    ("plan-write-streamed", Limit { service: 200, besides: 132 << 10, ..NOTHING }),
    // The text grows while it is written, so a part of it exists twice.
    ("plan-write", Limit { replicas_16: 16 * 12, service: 200, ..NOTHING }),
    ("plan-verify", Limit { replicas_16: 16 * 18, service: 800, besides: 512 << 10, ..NOTHING }),
    ("apply-capped-waves", Limit { service: 100, change: 64, ..NOTHING }),
    ("apply", Limit { service: 64, ..NOTHING }),
    ("from-rows", Limit { replicas_16: 16 * 4, service: 100, besides: 580 << 10, ..NOTHING }),
    (
        "read-json-streamed",
        Limit { replicas_16: 16 * 4, service: 100, besides: 836 << 10, ..NOTHING },
    ),
    ("read-json", Limit { replicas_16: 16 * 4, service: 100, besides: 516 << 10, ..NOTHING }),
    ("write-json-streamed", Limit { service: 132, besides: 132 << 10, ..NOTHING }),
    ("write-json", Limit { service: 132, ..NOTHING }),
];

#[test]
fn every_operation_stays_within_its_limit() {
    let judge_some = |first| {
        for case in case::all().into_iter().skip(first).step_by(THREADS) {
            let name = |(name, _): &&(&str, Limit)| case.name.starts_with(name);
            let (_, limit) = LIMITS.iter().find(name).expect("every operation has a limit");
            judge(case, *limit);
        }
    };
    // Each thread counts its own allocations.
    thread::scope(|scope| {
        for first in 0..THREADS {
            scope.spawn(move || judge_some(first));
        }
    });
}

/// Runs an operation at all its sizes and holds its peak against its limit.
#[track_caller]
fn judge(case: Case, limit: Limit) {
    for (name, size) in case.inputs() {
        let run = (case.make)(size);
        let mut output = None;
        let heap = allocation_counter::measure(|| output = Some(run()));
        let changes = output.as_ref().and_then(|output| output.downcast_ref::<Plan>());
        let changes = changes.map_or(0, |plan| plan.changes().len());
        let replicas = Digits::MAX.count() * usize::from(size.replicas);
        let services = size.services * 5 / 4;
        let allowed = limit.replicas_16 * replicas / 16
            + limit.service * services
            + limit.change * changes
            + limit.besides;
        let left = usize::try_from(heap.bytes_current).unwrap_or(0);
        let beyond = usize::try_from(heap.bytes_max).map_or(usize::MAX, |peak| peak - left);
        assert!(beyond <= allowed, "{name}: {beyond} bytes beyond its output, {allowed} allowed");
    }
}
