//! Polls the tasks of a run, and passes them the time and the answers.

use std::collections::BTreeMap;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::exchange::{Call, Exchange, Task};
use super::options::RunOptions;
use super::report::{RunError, RunReport};
use super::state::{Handle, State};
use crate::cluster::Digits;
use crate::proxy::Answer;

pub(super) type Ending = Result<RunReport, RunError>;

pub(super) struct Machine {
    pub(super) handle: Handle,
    main: Task<Ending>,
    jobs: BTreeMap<usize, Task<()>>,
    /// The result of the main task.
    pub(super) ending: Option<Ending>,
}

impl Machine {
    pub(super) fn new(
        options: &RunOptions,
        digits: Digits,
        main: impl FnOnce(Handle) -> Task<Ending>,
    ) -> Self {
        let exchange = Exchange::new(&options.namespace, options.proxies, options.jobs);
        let handle = Handle::new(exchange, State::new(options.clone(), digits));
        Self { main: main(handle.copy()), handle, jobs: BTreeMap::new(), ending: None }
    }

    /// Lets time pass, and every task work until it waits.
    pub(super) fn poll(&mut self, now: Duration) {
        self.handle.lock(|exchange, _| {
            exchange.advance(now);
            exchange.close_dropped();
        });
        let context = &mut Context::from_waker(Waker::noop());
        while self.ending.is_none() {
            while let Some(task) = self.handle.lock(|exchange, _| {
                self.jobs.extend(exchange.started.drain(..));
                exchange.woken.pop_first()
            }) {
                if self.jobs.get_mut(&task).is_some_and(|job| job.as_mut().poll(context).is_ready())
                {
                    self.jobs.remove(&task);
                }
            }
            if let Poll::Ready(ending) = self.main.as_mut().poll(context) {
                self.ending = Some(ending);
            }
            if self.handle.lock(|exchange, _| exchange.woken.is_empty()) {
                return;
            }
        }
    }

    /// The next request, or else the time to wait.
    pub(super) fn next_call(&self) -> Result<Call, Duration> {
        self.handle.lock(|exchange, _| {
            let second = Duration::from_secs(1);
            exchange.next_call().ok_or_else(|| exchange.next_alarm().unwrap_or(second).min(second))
        })
    }

    pub(super) fn answer(&self, call: &Call, answer: Answer) {
        self.handle.lock(|exchange, state| {
            if !exchange.awaits(call) {
                return;
            }
            if answer.is_from_proxy() && call.rdir().is_none() {
                state.late.heard_proxy(call.proxy(), exchange.now);
            }
            exchange.answer(call, answer);
        });
    }

    pub(super) fn stop(&self) {
        self.handle.lock(|exchange, state| _ = state.stop.get_or_insert(exchange.now));
    }
}
