//! Polls the tasks of a run, and passes them the time and the answers.

use std::collections::BTreeMap;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use super::exchange::{Call, Exchange, Pending, Task};
use super::state::{Handle, State, WaitFor};
use crate::proxy::Answer;
use crate::run::options::RunOptions;
use crate::run::report::{Hindrance, RunError, RunProgress, RunReport};
use crate::run::times::{CALLER_WAIT, SLOW_FAILURE};
use crate::util::first_few;

pub(in crate::run) type Ending = Result<RunReport, RunError>;

pub(in crate::run) struct Machine<O> {
    pub(in crate::run) handle: Handle<O>,
    main: Task<Ending>,
    jobs: BTreeMap<usize, Task<()>>,
    /// The result of the main task.
    pub(in crate::run) ending: Option<Ending>,
}

impl<O: Send> Machine<O> {
    pub(in crate::run) fn new(
        options: &RunOptions,
        own: O,
        main: impl FnOnce(Handle<O>) -> Task<Ending>,
    ) -> Self {
        let exchange = Exchange::new(&options.namespace, options.proxies, options.jobs);
        let handle = Handle::new(exchange, State::new(options.clone(), own));
        Self { main: main(handle.copy()), handle, jobs: BTreeMap::new(), ending: None }
    }

    /// Lets time pass, and every task work until it waits.
    pub(in crate::run) fn poll(&mut self, now: Duration) {
        self.handle.lock(|exchange, _| {
            exchange.advance(now);
            exchange.close_dropped();
        });
        let mut context = Context::from_waker(Waker::noop());
        while self.ending.is_none() {
            while let Some(task) = self.next_woken() {
                self.poll_job(task, &mut context);
            }
            if let Poll::Ready(ending) = self.main.as_mut().poll(&mut context) {
                self.ending = Some(ending);
            }
            if self.handle.lock(|exchange, _| exchange.woken.is_empty()) {
                return;
            }
        }
    }

    /// Takes over the tasks that were started, and returns the number of the next woken task.
    fn next_woken(&mut self) -> Option<usize> {
        self.handle.lock(|exchange, _| {
            self.jobs.extend(exchange.started.drain(..));
            exchange.woken.pop_first()
        })
    }

    /// Lets a task work until it waits, and forgets the task if it has ended.
    fn poll_job(&mut self, task: usize, context: &mut Context<'_>) {
        let Some(job) = self.jobs.get_mut(&task) else { return };
        if job.as_mut().poll(context).is_pending() {
            return;
        }
        self.jobs.remove(&task);
        self.handle.lock(|exchange, state| {
            exchange.clocks.remove(&task);
            state.waits.remove(&task);
        });
    }

    /// The next request, or else the time to wait.
    pub(in crate::run) fn next_call(&self) -> Result<Call, Duration> {
        self.handle.lock(|exchange, _| {
            if let Some(call) = exchange.next_call() {
                return Ok(call);
            }
            let until_alarm = exchange.next_alarm().unwrap_or(CALLER_WAIT);
            Err(until_alarm.min(CALLER_WAIT))
        })
    }

    pub(in crate::run) fn answer(&self, call: &Call, answer: Answer) {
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

    pub(in crate::run) fn progress(&self) -> RunProgress {
        self.handle.lock(|exchange, state| {
            let count = |reason| state.waits.values().filter(|wait| wait.reason == reason).count();
            let end = state.waits.values().max().map_or(Duration::ZERO, |wait| wait.end);
            RunProgress {
                waiting: count(WaitFor::LateRequest),
                waiting_for_services: count(WaitFor::Service),
                retrying: count(WaitFor::Success),
                wait_seconds: end.saturating_sub(exchange.now).as_secs(),
                ..state.progress
            }
        })
    }

    /// The cause of the wait that [`Self::progress`] counts, or else of a long wait for an answer.
    pub(in crate::run) fn obstacle(&self) -> Option<Hindrance> {
        self.handle.lock(|exchange, state| {
            match state.waits.values().max().map(|wait| wait.reason) {
                Some(WaitFor::LateRequest) => {
                    let request = state.late.any_open()?.to_owned();
                    Some(Hindrance::Unanswered { request })
                }
                Some(WaitFor::Service) => {
                    let mut silent = state.silent().into_iter();
                    let service = silent.find(|service| state.is_awaited(service, exchange.now))?;
                    Some(Hindrance::Down { service })
                }
                Some(WaitFor::Success) => state.latest_failure.clone(),
                None => slow_request(exchange),
            }
        })
    }

    pub(in crate::run) fn stop(&self) {
        self.handle.lock(|exchange, state| {
            state.stop.get_or_insert(exchange.now);
        });
    }
}

/// The oldest request that is under way, if it takes unusually long.
fn slow_request(exchange: &Exchange) -> Option<Hindrance> {
    let Pending { since, action, services } = exchange.oldest_pending()?;
    let time = exchange.now.saturating_sub(*since);
    if time < SLOW_FAILURE {
        return None;
    }
    let on = if services.is_empty() { "" } else { " on " };
    let names = first_few(services.iter(), 3);
    let message = format!("{action}{on}{names} has had no answer for {} s", time.as_secs());
    Some(Hindrance::Failed { message })
}
