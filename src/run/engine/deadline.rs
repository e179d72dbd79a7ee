//! How long a run tries. Two times bound all its loops:
//!
//! - A [`Retry`] repeats a failing attempt for the patience of the run.
//! - The task of a database has one *deadline*, which only progress renews. After the deadline, the
//!   task sends nothing and waits for nothing, whatever its loops are.
//!
//! Neither counts the time in which a request waits for its turn. The deadline grants no permit: a
//! database whose time is up during a wait for late requests is stuck, and its files stay.

use std::time::Duration;

use super::state::{Handle, State, TaskWait, WaitFor};
use crate::run::report::Hindrance;
use crate::run::times::{ALLOWANCE, BRIEF_PATIENCE, MIN_PATIENCE, POLL, RESERVE, RETRY_PAUSES};

const FIRST_PAUSE: Duration = RETRY_PAUSES[0];
const LONGEST_PAUSE: Duration = RETRY_PAUSES[1];

/// Repeated attempts at one operation.
pub(in crate::run) struct Retry {
    patience: Duration,
    /// The time of the first failure, by the clock of the task.
    since: Option<Duration>,
    pause: Duration,
}

impl Retry {
    /// With the patience of the run.
    pub(in crate::run) fn new<O: Send>(handle: &Handle<O>) -> Self {
        Self::lasting(handle.with(|state| state.options.patience))
    }

    pub(in crate::run) fn lasting(patience: Duration) -> Self {
        Self { patience: patience.max(MIN_PATIENCE), ..Self::brief() }
    }

    /// Allows three quick attempts, or two slow ones.
    pub(in crate::run) const fn brief() -> Self {
        Self { patience: BRIEF_PATIENCE, since: None, pause: FIRST_PAUSE }
    }

    /// Counts from now on, for attempts that follow a failure.
    pub(in crate::run) fn after_failure<O: Send>(self, handle: &Handle<O>) -> Self {
        Self { since: Some(handle.own_time()), ..self }
    }

    pub(in crate::run) const fn has_failed(&self) -> bool {
        self.since.is_some()
    }

    /// Records a failure. Pauses and returns true if there is time for another attempt.
    pub(in crate::run) async fn again<O: Send>(&mut self, handle: &Handle<O>) -> bool {
        let now = handle.now();
        let own_time = handle.own_time();
        let first_failure = *self.since.get_or_insert(own_time);
        let spent = own_time.saturating_sub(first_failure);
        if spent >= self.patience || !handle.has_time() {
            return false;
        }
        if spent >= MIN_PATIENCE {
            if handle.with(|state| state.has_given_up(now)) {
                return false;
            }
            let left = self.patience.saturating_sub(spent);
            handle.show_wait(WaitFor::Success, now.saturating_add(left));
        }
        handle.sleep(self.pause).await;
        self.pause = LONGEST_PAUSE.min(2 * self.pause);
        true
    }

    /// Repeats an attempt until it succeeds. Returns the last failure if the time is up.
    pub(in crate::run) async fn run<O: Send, T, E, F: Future<Output = Result<T, E>>>(
        mut self,
        handle: &Handle<O>,
        attempt: impl Fn() -> F,
    ) -> Result<T, E> {
        let mut result = attempt().await;
        while result.is_err() && self.again(handle).await {
            result = attempt().await;
        }
        if self.has_failed() {
            handle.end_wait();
        }
        result
    }
}

/// Repeats an attempt for the patience of the run.
pub(in crate::run) async fn persist<O: Send, T, F: Future<Output = Result<T, Hindrance>>>(
    handle: &Handle<O>,
    attempt: impl Fn() -> F,
) -> Result<T, Hindrance> {
    let noted = || {
        let result = attempt();
        async { result.await.inspect_err(|failure| handle.note_failure(failure)) }
    };
    Retry::new(handle).run(handle, noted).await
}

impl<O: Send> Handle<O> {
    /// Renews the deadline of this task. Call it when its database begins, or makes progress.
    pub(in crate::run) fn renew_deadline(&self) {
        let patience = self.with(|state| state.options.patience);
        self.set_time_left(patience.saturating_add(ALLOWANCE));
        self.end_wait();
    }

    /// Gives this task the time that is kept for taking a change back.
    pub(in crate::run) fn use_reserve(&self) {
        self.lock(|exchange, _| exchange.clock(self.task).reserve = RESERVE);
    }

    pub(in crate::run) fn has_time(&self) -> bool {
        !self.time_left().is_zero()
    }

    /// Shows in the progress of the run that this task waits, at most until `end`.
    pub(in crate::run) fn show_wait(&self, reason: WaitFor, end: Duration) {
        let deadline = self.now().saturating_add(self.time_left());
        let wait = TaskWait { reason, end: end.min(deadline) };
        self.with(|state| state.waits.insert(self.task, wait));
    }

    /// Shows in the progress of the run why this task is about to try again.
    pub(in crate::run) fn note_failure(&self, failure: &Hindrance) {
        self.with(|state| state.latest_failure = Some(failure.clone()));
    }

    pub(in crate::run) fn end_wait(&self) {
        self.with(|state| state.waits.remove(&self.task));
    }

    /// Waits while `end` returns the expected end of the wait, and the task has time. Returns whether
    /// it has waited.
    pub(in crate::run) async fn wait(
        &self,
        reason: WaitFor,
        end: impl Fn(&State<O>, Duration) -> Option<Duration>,
    ) -> bool {
        let mut has_waited = false;
        while self.has_time()
            && let Some(end) = self.lock(|exchange, state| end(state, exchange.now))
        {
            self.show_wait(reason, end);
            self.sleep(POLL).await;
            self.end_wait();
            has_waited = true;
        }
        has_waited
    }
}
