//! How long a job tries to get past a hindrance.

use std::time::Duration;

use super::directory::Directory;
use super::replicas::Replicas;
use crate::plan::Peers;
use crate::run::engine::{State, pause};
use crate::run::report::Hindrance;

/// The number of steps without a failure, after which a job that gets nowhere counts as failing.
const STEPS: u32 = 6;

/// The number of failures that even a run without patience allows.
const FAILURES: u32 = 5;

/// The number of times that a job waits for late requests, or for the main task.
const WAITS: u32 = 4;

/// The number of times that a job waits for silent services. One can keep stopping and starting.
const ABSENCES: u32 = 16;

/// The effort that a job has spent on one row.
#[derive(Default)]
pub(super) struct Effort {
    steps: u32,
    failures: u32,
    waits: u32,
    absences: u32,
    /// The time at which the job gives up.
    end: Option<Duration>,
}

impl Effort {
    /// Counts a step. Returns false if there have been too many.
    pub(super) const fn step(&mut self) -> bool {
        self.steps += 1;
        self.steps <= STEPS
    }

    /// Waits until another attempt may succeed. Returns false if none will, or the time is up.
    /// `awaited` are the silent services that the job may wait for.
    pub(super) async fn outwait<D: Directory>(
        &mut self,
        directory: &D,
        hindrance: &Hindrance,
        awaited: &Peers,
        patience: Duration,
    ) -> bool {
        use Hindrance::{Behind, Down, Failed, NoMaster, NoQuorum, OtherPeers, Unanswered};
        let replicas @ Replicas { handle, id } = directory.replicas();
        self.steps = 0;
        let is_ending =
            |state: &State<D::Own>, now| D::is_readable(state) && state.late.is_ending(*id, now);
        match hindrance {
            Down { .. } | NoQuorum if !awaited.is_empty() && self.absences < ABSENCES => {
                self.absences += 1;
                wait_for_services(replicas, awaited).await;
                true
            }
            // Neither a stop nor a short patience cuts this time.
            Unanswered { .. } if self.wait_while(replicas, is_ending).await => true,
            Failed { .. } if self.wait_while(replicas, |it, _| D::is_renewing(it)).await => true,
            NoMaster | OtherPeers | Behind { .. } | Failed { .. } | Unanswered { .. } => {
                let end = *self.end.get_or_insert(handle.now().saturating_add(patience));
                let has_time = handle.lock(|exchange, state| state.is_before(end, exchange.now));
                let may_pass = has_time || self.failures < FAILURES;
                if !may_pass || !handle.with(|state| D::is_readable(state)) {
                    return false;
                }
                handle.sleep(pause(self.failures)).await;
                self.failures += 1;
                true
            }
            _ => false,
        }
    }

    /// Waits while a test holds. Returns whether it did wait.
    async fn wait_while<O: Send>(
        &mut self,
        replicas: &Replicas<O>,
        test: impl Fn(&State<O>, Duration) -> bool,
    ) -> bool {
        let handle = &replicas.handle;
        let holds = || handle.lock(|exchange, state| test(state, exchange.now));
        if self.waits == WAITS || !holds() {
            return false;
        }
        handle.with(|state| state.progress.waiting += 1);
        while holds() {
            handle.sleep(pause(2)).await;
        }
        handle.with(|state| state.progress.waiting -= 1);
        *self = Self { waits: self.waits + 1, ..Self::default() };
        true
    }
}

/// Waits until one of some services answers, or its time is up. This doesn't count as a failure.
pub(in crate::run) async fn wait_for_services(
    replicas: &Replicas<impl Send + 'static>,
    services: &Peers,
) {
    let handle = &replicas.handle;
    let are_awaited = || {
        handle.lock(|exchange, state| services.iter().all(|it| state.is_awaited(it, exchange.now)))
    };
    for turn in 0.. {
        handle.sleep(pause(turn)).await;
        if !are_awaited() {
            return;
        }
        _ = replicas.files(services).await;
        if !are_awaited() {
            return;
        }
    }
}
