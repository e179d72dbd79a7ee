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

/// A request that a [`Run`](crate::run::Run) wants to have sent.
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

/// Requests are sent in this order.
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

impl Urgency {
    /// Whether the request counts towards the maximum number of requests at the same time.
    const fn counts_as_job(self) -> bool {
        !matches!(self, Self::Link | Self::Aside)
    }
}

/// The place of a request in the queue. The lowest is sent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    urgency: Urgency,
    /// Older tasks have lower numbers, so a base that has begun comes first.
    task: usize,
    id: u64,
}

/// A request that waits for its turn.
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
    /// The total of these waits.
    queued: Duration,
    /// The end of the latest wait.
    dequeued: Duration,
    /// Measured by this clock. Only the task of a database has a deadline.
    deadline: Option<Duration>,
    /// The time that the task may use after `deadline`.
    pub(super) reserve: Duration,
}

impl Clock {
    /// Adds the wait of a request. If several requests wait at the same time, that time counts once.
    fn add_wait(&mut self, posted: Duration, now: Duration) {
        let start = posted.max(self.dequeued);
        self.queued += now.saturating_sub(start);
        self.dequeued = now;
    }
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
    pending: Pending,
}

/// What a report of the progress can say about a request that is under way.
pub(super) struct Pending {
    pub(super) since: Duration,
    pub(super) action: &'static str,
    pub(super) services: Vec<String>,
}

/// An answer, and the proxy that got its request.
pub(super) struct Reply {
    pub(super) proxy: usize,
    pub(super) answer: Answer,
}

/// The time at which a task wakes. The earliest alarm is the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Alarm {
    time: Duration,
    task: usize,
}

pub(in crate::run) struct Exchange {
    pub(in crate::run) now: Duration,
    namespace: Arc<str>,
    jobs: usize,
    proxies: usize,
    /// The proxy that gets the requests, until it fails to answer one.
    proxy: usize,
    next_id: u64,
    unsent: BTreeMap<Turn, Unsent>,
    sent: BTreeMap<u64, Open>,
    replies: BTreeMap<u64, Reply>,
    alarms: BTreeSet<Alarm>,
    pub(super) clocks: BTreeMap<usize, Clock>,
    pub(in crate::run) woken: BTreeSet<usize>,
    /// New tasks with their numbers, until the run takes them.
    pub(in crate::run) started: Vec<(usize, Task<()>)>,
    /// The number of the newest task.
    last_task: usize,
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
            replies: BTreeMap::new(),
            alarms: BTreeSet::new(),
            clocks: BTreeMap::new(),
            woken: BTreeSet::new(),
            started: Vec::new(),
            last_task: MAIN,
        }
    }

    /// Lets time pass, and wakes the tasks that waited for it.
    pub(in crate::run) fn advance(&mut self, now: Duration) {
        self.now = self.now.max(now);
        while let Some(&alarm) = self.alarms.first()
            && alarm.time <= self.now
        {
            self.alarms.pop_first();
            self.woken.insert(alarm.task);
        }
    }

    pub(super) fn clock(&mut self, task: usize) -> &mut Clock {
        self.clocks.entry(task).or_default()
    }

    pub(in crate::run) fn set_alarm(&mut self, time: Duration, task: usize) {
        self.alarms.insert(Alarm { time, task });
    }

    /// The time until a task wakes by itself.
    pub(in crate::run) fn next_alarm(&self) -> Option<Duration> {
        self.alarms.first().map(|alarm| alarm.time.saturating_sub(self.now))
    }

    /// Whether a request waits for its turn among the jobs.
    pub(in crate::run) fn has_unsent(&self) -> bool {
        self.unsent.last_key_value().is_some_and(|(turn, _)| turn.urgency.counts_as_job())
    }

    /// Takes the next request, if it may be sent now.
    pub(in crate::run) fn next_call(&mut self) -> Option<Call> {
        let (next, _) = self.unsent.first_key_value()?;
        if next.urgency.counts_as_job() && self.is_full() {
            return None;
        }
        let (turn, unsent) = self.unsent.pop_first()?;
        Some(self.open(turn, unsent))
    }

    /// Whether the maximum number of jobs is under way.
    fn is_full(&self) -> bool {
        let jobs = self.sent.values().filter(|open| open.urgency.counts_as_job());
        jobs.count() >= self.jobs
    }

    /// Records that a request is under way, and returns its call.
    fn open(&mut self, turn: Turn, unsent: Unsent) -> Call {
        let Turn { urgency, task, id } = turn;
        let Unsent { posted, request, wave, proxy } = unsent;
        let now = self.now;
        self.clock(task).add_wait(posted, now);

        let proxy = proxy.unwrap_or(self.proxy);
        let tests_proxy = urgency != Urgency::Aside && request.rdir().is_none();
        let token = Arc::new(());
        let pending =
            Pending { since: now, action: request.action(), services: request.services().to_vec() };
        let open =
            Open { urgency, task, proxy, tests_proxy, token: Arc::downgrade(&token), pending };
        self.sent.insert(id, open);
        Call { id, wave, proxy, namespace: Arc::clone(&self.namespace), request, token }
    }

    /// The request that has been under way for the longest time, except those that poll a service.
    pub(super) fn oldest_pending(&self) -> Option<&Pending> {
        let awaited = self.sent.values().filter(|open| open.urgency != Urgency::Aside);
        awaited.map(|open| &open.pending).min_by_key(|pending| pending.since)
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
        let ids: Vec<u64> = dropped.map(|(&id, _)| id).collect();
        for id in ids {
            self.close(id, Answer::none("the call was dropped"));
        }
    }

    fn close(&mut self, id: u64, answer: Answer) {
        let Some(Open { task, proxy, tests_proxy, .. }) = self.sent.remove(&id) else { return };
        let has_proxy_failed = tests_proxy && !answer.is_from_proxy();
        if has_proxy_failed && proxy == self.proxy {
            self.proxy = (self.proxy + 1) % self.proxies;
        }
        self.replies.insert(id, Reply { proxy, answer });
        self.woken.insert(task);
    }
}

/// What all tasks share.
struct Shared<S> {
    exchange: Exchange,
    state: S,
}

/// What one task uses to send requests, to wait, and to reach the `S` that all tasks share.
pub(in crate::run) struct Handle<S> {
    shared: Arc<Mutex<Shared<S>>>,
    pub(in crate::run) task: usize,
    wave: usize,
}

impl<S: Send> Handle<S> {
    /// The handle of the main task.
    pub(in crate::run) fn new(exchange: Exchange, state: S) -> Self {
        let shared = Arc::new(Mutex::new(Shared { exchange, state }));
        Self { shared, task: MAIN, wave: 0 }
    }

    /// Another handle of the same task.
    pub(in crate::run) fn copy(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), ..*self }
    }

    /// Gives access to the exchange and the state. The lock only makes a run `Send`: tasks never run
    /// at the same time.
    pub(in crate::run) fn lock<T>(&self, access: impl FnOnce(&mut Exchange, &mut S) -> T) -> T {
        let mut shared = self.shared.lock().unwrap_or_else(PoisonError::into_inner);
        let Shared { exchange, state } = &mut *shared;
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
        match end {
            Some(end) => end.saturating_sub(self.own_time()),
            None => Duration::MAX,
        }
    }

    pub(in crate::run) fn set_time_left(&self, time: Duration) {
        let deadline = self.own_time().saturating_add(time);
        self.lock(|exchange, _| {
            let clock = exchange.clock(self.task);
            clock.deadline = Some(deadline);
            clock.reserve = Duration::ZERO;
        });
    }

    /// Starts a task for a change of a wave.
    pub(in crate::run) fn start(&self, wave: usize, task: impl FnOnce(Self) -> Task<()>) {
        let number = self.lock(|exchange, _| {
            exchange.last_task += 1;
            exchange.last_task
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

    /// Waits until a condition holds. It is tested whenever the task is woken.
    pub(in crate::run) async fn until_true(
        &self,
        mut holds: impl FnMut(&mut Exchange, &mut S) -> bool,
    ) {
        poll_fn(|_| if self.lock(&mut holds) { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    pub(in crate::run) async fn sleep(&self, time: Duration) {
        let end = self.now().saturating_add(time);
        self.lock(|exchange, _| exchange.set_alarm(end, self.task));
        self.until_true(|exchange, _| exchange.now >= end).await;
    }

    /// Sends a request to any proxy.
    pub(in crate::run) async fn send(&self, request: Request) -> Answer {
        let id = self.post_harmless(None, request);
        self.receive(id).await.answer
    }

    pub(in crate::run) async fn send_to(&self, proxy: usize, request: Request) -> Answer {
        let id = self.post_harmless(Some(proxy), request);
        self.receive(id).await.answer
    }

    /// Sends a request that will probably wait for long.
    pub(in crate::run) async fn send_aside(&self, request: Request) -> Answer {
        assert!(!request.can_destroy(), "{} needs a permit", request.action());
        let id = self.post_as(Urgency::Aside, None, request);
        self.receive(id).await.answer
    }

    /// Sends requests at the same time, to any proxy. The answers are in the order of the requests.
    pub(in crate::run) async fn send_all(&self, requests: Vec<Request>) -> Vec<Answer> {
        let ids = requests.into_iter().map(|request| self.post_harmless(None, request)).collect();
        self.receive_all(ids).await
    }

    /// Like [`Self::send_all`], but each request names its proxy.
    pub(super) async fn send_all_to(&self, requests: Vec<(usize, Request)>) -> Vec<Answer> {
        let mut ids = Vec::with_capacity(requests.len());
        for (proxy, request) in requests {
            ids.push(self.post_harmless(Some(proxy), request));
        }
        self.receive_all(ids).await
    }

    /// Sends a request that may destroy data. Only [`Self::change`] may call this.
    pub(super) async fn send_unguarded(&self, request: Request) -> Reply {
        let id = self.post(None, request);
        self.receive(id).await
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

    /// Queues a request, and returns its ID. After the deadline of the task, the request fails at once.
    fn post_as(&self, urgency: Urgency, proxy: Option<usize>, request: Request) -> u64 {
        let is_too_late = self.time_left().is_zero();
        self.lock(|exchange, _| {
            exchange.next_id += 1;
            let id = exchange.next_id;
            if is_too_late {
                let reply = Reply { proxy: exchange.proxy, answer: Answer::none(TIME_IS_UP) };
                exchange.replies.insert(id, reply);
            } else {
                let unsent = Unsent { posted: exchange.now, request, wave: self.wave, proxy };
                exchange.unsent.insert(Turn { urgency, task: self.task, id }, unsent);
            }
            id
        })
    }

    async fn receive(&self, id: u64) -> Reply {
        self.until(|exchange, _| exchange.replies.remove(&id)).await
    }

    async fn receive_all(&self, ids: Vec<u64>) -> Vec<Answer> {
        let mut answers = Vec::with_capacity(ids.len());
        for id in ids {
            answers.push(self.receive(id).await.answer);
        }
        answers
    }
}
