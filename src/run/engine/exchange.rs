//! Runs procedures that wait for answers and for time, without I/O.
//!
//! Each procedure is an `async` function, so it reads as its requests in their order. Nothing else
//! of asynchronous Rust is used: the [machine](super::machine) polls a task when the exchange has woken it.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::task::Poll;
use std::time::Duration;

use crate::proxy::{Answer, Request};

pub(in crate::run) type Task<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// The number of the task that starts all others.
pub(in crate::run) const MAIN: usize = 0;

/// The answer to a request after the deadline of its task.
const TIME_IS_UP: &str = "not sent, since earlier requests and waits have used up the time";

/// A request that a [`Run`](crate::Run) wants to have sent.
///
/// Keep it until you have its answer. If you drop it and all its clones before, the run treats the
/// request as unanswered, so it may still take effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    id: u64,
    /// The wave of the change that it is for.
    pub(in crate::run) wave: usize,
    proxy: usize,
    namespace: Arc<str>,
    request: Request,
    /// The address of this token identifies the call among all runs. Its reference count shows
    /// whether the call still exists.
    token: Arc<()>,
}

impl Call {
    /// The proxy that has to get the request, counted from 0.
    #[must_use]
    pub const fn proxy(&self) -> usize {
        self.proxy
    }

    /// The address of the rdir service that has to get the request, in place of a proxy. Only a
    /// [`Maintenance`](crate::meta2::Maintenance) has such calls.
    #[must_use]
    pub fn rdir(&self) -> Option<&str> {
        self.request.rdir()
    }

    /// The request. [`Request::answer`] reads its answer.
    #[must_use]
    pub const fn request(&self) -> &Request {
        &self.request
    }

    /// The HTTP method.
    #[must_use]
    pub const fn method(&self) -> &'static str {
        self.request.method()
    }

    /// The path and the query, percent-encoded. They follow `http://PROXY`.
    #[must_use]
    pub fn path(&self) -> String {
        self.request.path(&self.namespace)
    }

    /// The body, as JSON on one line.
    #[must_use]
    pub fn body(&self) -> Option<String> {
        self.request.body()
    }
}

/// Requests are sent in this order, and then by task: a base that has begun comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// A link takes seconds, and doesn't count as a job.
    Link,
    /// The request waits for a service that hangs, and doesn't count as a job either.
    Aside,
    /// All bases of a batch wait for the request.
    Batch,
    /// Between a flush and a leave, clients can read from a replica that gets no writes.
    Leave,
    Other,
}

struct Unsent {
    posted: Duration,
    request: Request,
    wave: usize,
    /// `None` if any proxy will do.
    proxy: Option<usize>,
}

/// The time of one task. It stands still while the requests of the task wait for their turn.
#[derive(Default)]
pub(super) struct Clock {
    /// The total of these waits, and the end of the latest.
    queued: Duration,
    dequeued: Duration,
    /// Measured by this clock. Only the task of a database has a deadline.
    deadline: Option<Duration>,
    /// The time that the task may use after `deadline`.
    pub(super) reserve: Duration,
}

/// A request that is under way.
struct Open {
    urgency: Urgency,
    task: usize,
    proxy: usize,
    /// Whether the next proxy takes over if this one doesn't answer.
    tests_proxy: bool,
    /// The token of its [`Call`].
    token: Weak<()>,
}

pub(in crate::run) struct Exchange {
    pub(in crate::run) now: Duration,
    namespace: Arc<str>,
    jobs: usize,
    proxies: usize,
    /// The proxy that gets the requests, until it fails to answer one.
    proxy: usize,
    next_id: u64,
    unsent: BTreeMap<(Urgency, usize, u64), Unsent>,
    sent: BTreeMap<u64, Open>,
    /// Each with the proxy that got its request.
    answers: BTreeMap<u64, (usize, Answer)>,
    alarms: BTreeSet<(Duration, usize)>,
    pub(super) clocks: BTreeMap<usize, Clock>,
    pub(in crate::run) woken: BTreeSet<usize>,
    /// New tasks with their numbers, until the run takes them.
    pub(in crate::run) started: Vec<(usize, Task<()>)>,
    tasks: usize,
}

impl Exchange {
    pub(in crate::run) fn new(namespace: &str, proxies: usize, jobs: usize) -> Self {
        Self {
            now: Duration::ZERO,
            namespace: namespace.into(),
            jobs,
            proxies,
            proxy: 0,
            next_id: 0,
            unsent: BTreeMap::new(),
            sent: BTreeMap::new(),
            answers: BTreeMap::new(),
            alarms: BTreeSet::new(),
            clocks: BTreeMap::new(),
            woken: BTreeSet::new(),
            started: Vec::new(),
            tasks: MAIN,
        }
    }

    /// Lets time pass, and wakes the tasks that waited for it.
    pub(in crate::run) fn advance(&mut self, now: Duration) {
        self.now = self.now.max(now);
        while let Some(&(_, task)) = self.alarms.first().filter(|(time, _)| *time <= self.now) {
            self.alarms.pop_first();
            self.woken.insert(task);
        }
    }

    pub(super) fn clock(&mut self, task: usize) -> &mut Clock {
        self.clocks.entry(task).or_default()
    }

    pub(in crate::run) fn set_alarm(&mut self, time: Duration, task: usize) {
        self.alarms.insert((time, task));
    }

    /// The time until a task wakes by itself.
    pub(in crate::run) fn next_alarm(&self) -> Option<Duration> {
        self.alarms.first().map(|(time, _)| time.saturating_sub(self.now))
    }

    /// Whether a request waits for its turn among the jobs.
    pub(in crate::run) fn has_unsent(&self) -> bool {
        self.unsent.last_key_value().is_some_and(|((urgency, ..), _)| *urgency > Urgency::Aside)
    }

    /// Takes the next request, if it may be sent now.
    pub(in crate::run) fn next_call(&mut self) -> Option<Call> {
        let first = self.unsent.first_entry()?;
        let (urgency, task, id) = *first.key();
        let busy = self.sent.values().filter(|open| open.urgency > Urgency::Aside).count();
        if urgency > Urgency::Aside && busy >= self.jobs {
            return None;
        }
        let Unsent { posted, request, wave, proxy } = first.remove();
        let (now, clock) = (self.now, self.clock(task));
        clock.queued += now.saturating_sub(posted.max(clock.dequeued));
        clock.dequeued = now;
        let (proxy, token) = (proxy.unwrap_or(self.proxy), Arc::new(()));
        let tests_proxy = urgency != Urgency::Aside && request.rdir().is_none();
        let open = Open { urgency, task, proxy, tests_proxy, token: Arc::downgrade(&token) };
        self.sent.insert(id, open);
        Some(Call { id, wave, proxy, namespace: Arc::clone(&self.namespace), request, token })
    }

    /// Whether this is a call of this run that has no answer yet. All runs use the same IDs.
    pub(in crate::run) fn awaits(&self, call: &Call) -> bool {
        self.sent.get(&call.id).is_some_and(|open| open.token.as_ptr() == Arc::as_ptr(&call.token))
    }

    pub(in crate::run) fn answer(&mut self, call: &Call, answer: Answer) {
        debug_assert!(self.awaits(call));
        self.close(call.id, answer);
    }

    /// Ends the requests whose calls were dropped, since no answer to them can arrive. The caller may
    /// have sent them, so they count as unanswered, and not as unsent.
    pub(in crate::run) fn close_dropped(&mut self) {
        let dropped = self.sent.iter().filter(|(_, open)| open.token.strong_count() == 0);
        for id in dropped.map(|(&id, _)| id).collect::<Vec<_>>() {
            self.close(id, Answer::none("the call was dropped"));
        }
    }

    fn close(&mut self, id: u64, answer: Answer) {
        let Some(Open { task, proxy, tests_proxy, .. }) = self.sent.remove(&id) else { return };
        if proxy == self.proxy && tests_proxy && !answer.is_from_proxy() {
            self.proxy = (self.proxy + 1) % self.proxies;
        }
        self.answers.insert(id, (proxy, answer));
        self.woken.insert(task);
    }
}

/// What one task uses to send requests, to wait, and to reach the `S` that all tasks share.
pub(in crate::run) struct Handle<S> {
    shared: Arc<Mutex<(Exchange, S)>>,
    pub(in crate::run) task: usize,
    wave: usize,
}

impl<S: Send> Handle<S> {
    /// The handle of the main task.
    pub(in crate::run) fn new(exchange: Exchange, state: S) -> Self {
        Self { shared: Arc::new(Mutex::new((exchange, state))), task: MAIN, wave: 0 }
    }

    /// Another handle of the same task.
    pub(in crate::run) fn copy(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), ..*self }
    }

    /// Gives access to the exchange and the state. The lock only makes a run `Send`: tasks never run
    /// at the same time.
    pub(in crate::run) fn lock<T>(&self, access: impl FnOnce(&mut Exchange, &mut S) -> T) -> T {
        let (exchange, state) = &mut *self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        access(exchange, state)
    }

    pub(in crate::run) fn with<T>(&self, access: impl FnOnce(&mut S) -> T) -> T {
        self.lock(|_, state| access(state))
    }

    pub(in crate::run) fn now(&self) -> Duration {
        self.lock(|exchange, _| exchange.now)
    }

    /// The time by the [`Clock`] of this task.
    pub(in crate::run) fn own_time(&self) -> Duration {
        self.lock(|exchange, _| exchange.now.saturating_sub(exchange.clock(self.task).queued))
    }

    /// The time until this task may send nothing more.
    pub(in crate::run) fn time_left(&self) -> Duration {
        let end = self.lock(|exchange, _| {
            let clock = exchange.clock(self.task);
            Some(clock.deadline?.saturating_add(clock.reserve))
        });
        end.map_or(Duration::MAX, |end| end.saturating_sub(self.own_time()))
    }

    pub(in crate::run) fn set_time_left(&self, time: Duration) {
        let deadline = Some(self.own_time().saturating_add(time));
        self.lock(|exchange, _| {
            let clock = exchange.clock(self.task);
            (clock.deadline, clock.reserve) = (deadline, Duration::ZERO);
        });
    }

    /// Starts a task for a change of a wave.
    pub(in crate::run) fn start(&self, wave: usize, task: impl FnOnce(Self) -> Task<()>) {
        let number = self.lock(|exchange, _| {
            exchange.tasks += 1;
            exchange.tasks
        });
        let task = task(Self { shared: Arc::clone(&self.shared), task: number, wave });
        self.lock(|exchange, _| {
            exchange.started.push((number, task));
            exchange.woken.insert(number);
        });
    }

    /// Waits until `find` returns a value. It is called whenever the task is woken. The main task
    /// is woken after every event.
    pub(in crate::run) async fn until<T>(
        &self,
        mut find: impl FnMut(&mut Exchange, &mut S) -> Option<T>,
    ) -> T {
        poll_fn(|_| self.lock(&mut find).map_or(Poll::Pending, Poll::Ready)).await
    }

    pub(in crate::run) async fn sleep(&self, time: Duration) {
        let end = self.now().saturating_add(time);
        self.lock(|exchange, _| exchange.set_alarm(end, self.task));
        self.until(|exchange, _| (exchange.now >= end).then_some(())).await;
    }

    /// Sends a request to any proxy.
    pub(in crate::run) async fn send(&self, request: Request) -> Answer {
        self.receive(self.post_harmless(None, request)).await.1
    }

    pub(in crate::run) async fn send_to(&self, proxy: usize, request: Request) -> Answer {
        self.receive(self.post_harmless(Some(proxy), request)).await.1
    }

    /// Sends a request that will probably wait for long.
    pub(in crate::run) async fn send_aside(&self, request: Request) -> Answer {
        assert!(!request.can_destroy(), "{} needs a permit", request.action());
        self.receive(self.post_as(Urgency::Aside, None, request)).await.1
    }

    /// Sends requests at the same time, each to one proxy or to any.
    pub(in crate::run) async fn send_all(
        &self,
        requests: Vec<(Option<usize>, Request)>,
    ) -> Vec<Answer> {
        let ids: Vec<_> = requests.into_iter().map(|(to, it)| self.post_harmless(to, it)).collect();
        let mut answers = Vec::with_capacity(ids.len());
        for id in ids {
            answers.push(self.receive(id).await.1);
        }
        answers
    }

    /// Also returns the proxy that got the request. Only [`Self::change`] may call this.
    pub(super) async fn send_unguarded(&self, request: Request) -> (usize, Answer) {
        self.receive(self.post(None, request)).await
    }

    fn post_harmless(&self, proxy: Option<usize>, request: Request) -> u64 {
        assert!(!request.can_destroy(), "{} needs a permit", request.action());
        self.post(proxy, request)
    }

    fn post(&self, proxy: Option<usize>, request: Request) -> u64 {
        let urgency = match request {
            Request::Link { .. } => Urgency::Link,
            _ if self.task == MAIN => Urgency::Batch,
            _ if request.action() == "admin/leave" => Urgency::Leave,
            _ => Urgency::Other,
        };
        self.post_as(urgency, proxy, request)
    }

    fn post_as(&self, urgency: Urgency, proxy: Option<usize>, request: Request) -> u64 {
        let is_too_late = self.time_left().is_zero();
        self.lock(|exchange, _| {
            exchange.next_id += 1;
            if is_too_late {
                exchange
                    .answers
                    .insert(exchange.next_id, (exchange.proxy, Answer::none(TIME_IS_UP)));
            } else {
                let unsent = Unsent { posted: exchange.now, request, wave: self.wave, proxy };
                exchange.unsent.insert((urgency, self.task, exchange.next_id), unsent);
            }
            exchange.next_id
        })
    }

    async fn receive(&self, id: u64) -> (usize, Answer) {
        self.until(|exchange, _| exchange.answers.remove(&id)).await
    }
}
