//! Services that hang, whose disk hangs or fails, or whose host is off.
//!
//! A proxy waits up to a minute for such a service, or ends the whole request with its error. So the
//! requests of jobs skip the service, and it counts as silent. Separate tasks keep polling the service.

use std::time::Duration;

use super::state::Handle;
use crate::plan::course::Peers;
use crate::proxy::status::{AVOIDED, OK, READ_TIMEOUT, is_silence};
use crate::proxy::{Answer, Cause, DatabaseId, Request};
use crate::run::times::{POLL, PROBE_TIME, SLOW_FAILURE};

/// If a service answers `Info` this often in a row and no `Has`, its disk counts as the cause.
const CERTAIN: u32 = 10;

/// Returns the services that a job may ask about a database, and watches the others.
pub(in crate::run) fn askable<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &Peers,
) -> Vec<String> {
    let hanging = watch_hanging(handle, id, services);
    services.difference(&hanging).cloned().collect()
}

/// Watches the given services that hang, and returns them.
fn watch_hanging<O: Send + 'static>(handle: &Handle<O>, id: DatabaseId, services: &Peers) -> Peers {
    let hanging = handle.with(|state| &state.services.hanging & services);
    for service in &hanging {
        watch(handle, id, service);
    }
    hanging
}

/// Starts the tasks that ask a service for a file until it answers, unless they are running.
fn watch<O: Send + 'static>(handle: &Handle<O>, id: DatabaseId, service: &str) {
    let since = handle.now();
    if handle.with(|state| state.is_watched(service)) {
        return;
    }
    handle.with(|state| state.services.watched.insert(service.to_owned(), since));
    let watch = |handle| Watch { handle, id, service: service.to_owned(), since };
    handle.start(0, |handle| Box::pin(watch(handle).poll_info()));
    handle.start(0, |handle| Box::pin(watch(handle).poll_file()));
}

struct Watch<O> {
    handle: Handle<O>,
    id: DatabaseId,
    service: String,
    /// The time at which this watch began.
    since: Duration,
}

impl<O: Send + 'static> Watch<O> {
    /// Whether this watch goes on. A later watch of the same service has another start.
    fn is_current(&self) -> bool {
        self.handle.with(|state| state.services.watched.get(&self.service) == Some(&self.since))
    }

    async fn ask(&self, request: Request) -> Answer {
        let answer = self.handle.send_aside(request).await;
        // Another task may have had a later answer.
        if self.is_current() {
            note(&self.handle, &self.service, &answer);
        }
        answer
    }

    async fn ask_for_file(&self) -> Answer {
        let services = vec![self.service.clone()];
        self.ask(Request::about(self.id, |base| Request::Has { base, services })).await
    }

    /// Only `Has` reaches a service that the proxy takes for down.
    async fn poll_file(self) {
        while self.is_current() {
            self.ask_for_file().await;
            self.handle.sleep(POLL).await;
        }
    }

    /// `Info` times out soon, so it notices a return first. Its answers also show that the proxy works.
    async fn poll_info(self) {
        let mut answers_in_a_row = 0_u32;
        while self.is_current() {
            let answer = self.ask(info(&self.service)).await;
            let is_running = matches!(answer, Answer::Info { .. });
            if is_running && self.is_current() {
                answers_in_a_row = answers_in_a_row.saturating_add(1);
            } else {
                answers_in_a_row = 0;
            }
            // Earlier requests for the file may be lost in a proxy that has hung.
            if answers_in_a_row == 1 || answers_in_a_row == CERTAIN / 2 {
                self.start_asking_for_file();
            }
            if answers_in_a_row == CERTAIN {
                self.blame_disk();
            }
            self.handle.sleep(POLL).await;
        }
    }

    /// Starts a task that asks for the file.
    fn start_asking_for_file(&self) {
        self.handle.start(0, |handle| {
            let watch = Self { handle, service: self.service.clone(), ..*self };
            Box::pin(watch.try_file())
        });
    }

    /// Asks for the file. A request that fails at once says nothing about the disk, so it is repeated.
    async fn try_file(self) {
        let start = self.handle.now();
        let has_answer = matches!(self.ask_for_file().await, Answer::Peers(_));
        if !has_answer && self.handle.now() < start.saturating_add(POLL) && self.is_current() {
            self.ask_for_file().await;
        }
    }

    /// Records that the service hangs because of its disk.
    fn blame_disk(&self) {
        self.handle.lock(|exchange, state| {
            state.heard(&self.service, READ_TIMEOUT, exchange.now);
            state.services.diskless.insert(self.service.clone());
        });
    }
}

pub(super) fn info(service: &str) -> Request {
    Request::Info { service: service.to_owned() }
}

/// Records what an answer shows of the only service that was asked.
pub(super) fn note<O: Send + 'static>(handle: &Handle<O>, service: &str, answer: &Answer) {
    handle.lock(|exchange, state| match *answer {
        // `Info` needs no disk, so its answer doesn't end a watch.
        Answer::Info { .. } if state.is_watched(service) => {}
        Answer::Info { .. } => state.heard(service, OK, exchange.now),
        Answer::Peers(ref peers) if peers.contains_key(service) => {
            state.heard(service, peers[service].status, exchange.now);
        }
        Answer::Error { ref message, .. } if answer.cause() == Some(Cause::DiskFails) => {
            state.heard(service, AVOIDED, exchange.now);
            state.services.failing.entry(service.to_owned()).or_insert_with(|| message.clone());
        }
        Answer::Error { status, .. } if is_silence(status) => {
            if status != AVOIDED {
                state.services.diskless.remove(service);
            }
            state.heard(service, status, exchange.now);
        }
        _ => {}
    });
}

/// Asks some services whether they are up. Returns those that answer.
pub(in crate::run) async fn probe<O: Send + 'static>(
    handle: &Handle<O>,
    services: &[String],
) -> Peers {
    let requests = services.iter().map(|service| info(service)).collect();
    let answers = handle.send_all(requests).await;
    let mut up = Peers::new();
    for (service, answer) in services.iter().zip(answers) {
        note(handle, service, &answer);
        if let Answer::Info { .. } = answer {
            up.insert(service.clone());
        }
    }
    up
}

/// Finds the services that made a request fail, if it took long since `start` or a disk has failed.
/// The error of a proxy doesn't name them, so each is asked by itself.
pub(in crate::run) async fn find<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &[String],
    start: Duration,
    answer: &Answer,
) {
    if answer.cause() == Some(Cause::DiskFails) {
        probe(handle, services).await;
    }
    let was_slow = handle.own_time() >= start.saturating_add(SLOW_FAILURE);
    if was_slow {
        watch_briefly(handle, id, services).await;
    }
}

/// Watches services, and waits until each has answered or is silent, at most for [`PROBE_TIME`].
async fn watch_briefly<O: Send + 'static>(handle: &Handle<O>, id: DatabaseId, services: &[String]) {
    for service in services {
        watch(handle, id, service);
    }
    let mut undecided: Peers = services.iter().cloned().collect();
    let end = handle.now().saturating_add(PROBE_TIME);
    while !undecided.is_empty() && handle.now() < end {
        handle.sleep(POLL).await;
        handle.with(|state| {
            undecided.retain(|service| state.is_watched(service) && !state.is_silent(service));
        });
    }
}

/// The given services that hang because of their disks. Waits until a new watch can show this.
pub(super) async fn hung_disks<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &Peers,
) -> Peers {
    let hanging = watch_hanging(handle, id, services);
    let latest_start = handle.with(|state| {
        let starts = hanging.iter().filter_map(|service| state.services.watched.get(service));
        starts.max().copied()
    });
    if let Some(start) = latest_start {
        let end = start.saturating_add(PROBE_TIME);
        handle.sleep(end.saturating_sub(handle.now())).await;
    }
    handle.with(|state| &hanging & &state.services.diskless)
}
