//! Plays many schedules on all cores, and counts their failures and their excuses.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fmt, panic, thread};

use super::judge::{Verdict, fail};
use super::number_in;
use super::operator::Operator;
use super::schedule::Schedule;
use super::watch::Excuse;
use crate::figures;
use crate::namespace::FaultAtRest;

/// The number of schedules between two lines of progress.
const PROGRESS: u32 = 20_000;

#[derive(Debug, Default)]
pub(super) struct Tally {
    pub(super) schedules: u32,
    /// For each rule, the number of schedules that broke it.
    pub(super) failures: BTreeMap<&'static str, u32>,
    pub(super) excuses: BTreeMap<Excuse, Excused>,
    mended: BTreeMap<FaultAtRest, u32>,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Excused {
    pub(super) schedules: u32,
    writes: u32,
}

/// The result of one schedule.
pub(super) struct Played {
    pub(super) verdict: Verdict<()>,
    pub(super) excused: BTreeMap<Excuse, u32>,
    pub(super) mended: Vec<FaultAtRest>,
    /// The requests of its last leg.
    pub(super) routes: Vec<String>,
}

/// Prints at once, although the test harness captures the output of `print!`.
pub(super) fn print(text: &str) {
    io::stdout().write_all(text.as_bytes()).unwrap();
}

/// Plays a schedule. A panic is a breach.
pub(super) fn play(schedule: &Schedule) -> Played {
    let played = panic::catch_unwind(|| {
        let mut operator = Operator::new(schedule, false);
        let verdict = operator.play();
        Played {
            verdict,
            excused: operator.player.watch.excused(),
            mended: operator.mended,
            routes: operator.routes,
        }
    });
    played.unwrap_or_else(|_| Played {
        verdict: fail("the schedule panics", ""),
        excused: BTreeMap::new(),
        mended: Vec::new(),
        routes: Vec::new(),
    })
}

impl Tally {
    pub(super) fn add(&mut self, played: &Played) {
        self.schedules += 1;
        if let Err(breach) = &played.verdict {
            *self.failures.entry(breach.rule).or_default() += 1;
        }
        for fault in &played.mended {
            *self.mended.entry(*fault).or_default() += 1;
        }
        for (excuse, writes) in &played.excused {
            let excused = self.excuses.entry(*excuse).or_default();
            excused.schedules += 1;
            excused.writes += writes;
        }
    }

    /// Calls `work` for each number below `parts`, on `META0_THREADS` threads or on all cores. It
    /// gets a function that plays and counts a schedule, and prints it if it fails.
    pub(super) fn of_parts(
        parts: usize,
        work: impl Fn(usize, &dyn Fn(&Schedule) -> Played) + Sync,
    ) -> Self {
        let cores = || thread::available_parallelism().map_or(1, usize::from);
        let threads = number_in("META0_THREADS").map_or_else(cores, |count| count as usize);
        let lists_flaws = number_in("META0_FLAWS") == Some(1);
        let (tally, next) = (Mutex::new(Self::default()), AtomicUsize::new(0));
        let count = |schedule: &Schedule| {
            let played = play(schedule);
            let mut tally = tally.lock().unwrap();
            tally.add(&played);
            if tally.schedules.is_multiple_of(PROGRESS) {
                print(&format!("played {}\n", tally.schedules));
            }
            if let Err(breach) = &played.verdict {
                print(&format!("{}: {}\n", breach.rule, schedule.to_json()));
            }
            if lists_flaws {
                for flaw in played.excused.keys().filter(|excuse| excuse.is_flaw()) {
                    print(&format!("{flaw:?}: {}\n", schedule.to_json()));
                }
            }
            played
        };
        let take = || Some(next.fetch_add(1, Ordering::Relaxed)).filter(|part| *part < parts);
        thread::scope(|scope| {
            for _ in 0..threads.max(1) {
                scope.spawn(|| std::iter::from_fn(take).for_each(|part| work(part, &count)));
            }
        });
        tally.into_inner().unwrap()
    }

    /// Records how many schedules have needed each excuse.
    pub(super) fn publish(&self) {
        let needed = self.excuses.iter().map(|(excuse, excused)| (excuse, excused.schedules));
        figures::quality("excused", needed.collect::<BTreeMap<_, _>>());
        figures::coverage("schedules", self.schedules);
    }

    /// No schedule has failed, or has needed another excuse than those that it `may_need`.
    #[track_caller]
    pub(super) fn assert_only(&self, may_need: fn(Excuse) -> bool) {
        self.assert_at_most(|excuse| if may_need(excuse) { u64::MAX } else { 0 });
    }

    /// No schedule has failed. Each excuse is at most three standard deviations above its `rate`,
    /// which is in schedules of a million. One schedule may need any excuse whose rate is not 0.
    #[track_caller]
    pub(super) fn assert_near(&self, rate: impl Fn(Excuse) -> u32) {
        const MILLION: u64 = 1_000_000;
        self.assert_at_most(|excuse| {
            // Both are in millionths. The variance of a count of rare events equals its mean.
            let mean = u64::from(rate(excuse)) * u64::from(self.schedules);
            let deviation = mean.isqrt() * MILLION.isqrt();
            ((mean + 3 * deviation + MILLION / 2) / MILLION).max(mean.min(1))
        });
    }

    #[track_caller]
    fn assert_at_most(&self, allowed: impl Fn(Excuse) -> u64) {
        assert!(self.failures.is_empty(), "{self}");
        for (excuse, excused) in &self.excuses {
            assert!(
                u64::from(excused.schedules) <= allowed(*excuse),
                "too many {excuse:?}: {self}"
            );
        }
    }

    pub(super) fn print(&self) {
        print(&self.to_string());
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} schedules", self.schedules)?;
        for (rule, count) in &self.failures {
            writeln!(f, "{count:8} fail: {rule}")?;
        }
        for (excuse, Excused { schedules, writes }) in &self.excuses {
            writeln!(f, "{schedules:8} excuse {writes} writes: {excuse:?}")?;
        }
        for (fault, count) in &self.mended {
            writeln!(f, "{count:8} outside of a move: {fault:?}")?;
        }
        Ok(())
    }
}
