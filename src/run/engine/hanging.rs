//! Services that hang, whose disk hangs, or whose host is off.
//!
//! A proxy waits up to a minute for such a service, and asks no other meanwhile. So the requests of
//! jobs skip the service, and it counts as silent. Separate tasks keep polling the service.

use std::time::Duration;

use super::deadline::POLL;
use super::state::Handle;
use crate::plan::Peers;
use crate::proxy::status::{AVOIDED, OK, READ_TIMEOUT, is_silence};
use crate::proxy::{Answer, DatabaseId, Request};

/// The time in which a service that works answers for one file. `Info` times out after 5 s.
const SHORT: Duration = Duration::from_secs(6);

/// If a service answers only `Info` for this long, its disk counts as the cause.
const CERTAIN: Duration = Duration::from_secs(2);

/// The time after which a request that failed has probably waited for a service.
const LONG: Duration = Duration::from_secs(10);

/// Returns the services that a job may ask about a database, and watches the others.
pub(in crate::run) fn askable<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &Peers,
) -> Vec<String> {
    let hanging = handle.with(|state| &state.services.hanging & services);
    for service in &hanging {
        watch(handle, id, service);
    }
    services.difference(&hanging).cloned().collect()
}

/// Starts the tasks that ask a service for a file until it answers, unless they are running.
fn watch<O: Send + 'static>(handle: &Handle<O>, id: DatabaseId, service: &str) {
    let since = handle.now();
    if handle.with(|state| state.is_watched(service)) {
        return;
    }
    handle.with(|state| state.services.watched.insert(service.to_owned(), since));
    // `Info` times out soon, so it notices a return first. But only `Has` reaches a service that the
    // proxy takes for down.
    for asks_info in [true, false] {
        handle.start(0, |handle| {
            Box::pin(keep_asking(handle, id, service.to_owned(), since, asks_info))
        });
    }
}

/// `since` is the time at which this watch began. With `asks_info`, the service is asked for the file
/// only after it has answered `Info`.
async fn keep_asking<O: Send + 'static>(
    handle: Handle<O>,
    id: DatabaseId,
    service: String,
    since: Duration,
    asks_info: bool,
) {
    let is_due = || handle.with(|state| state.services.watched.get(&service) == Some(&since));
    let has = Request::about(id, |base| Request::Has { base, services: vec![service.clone()] });
    let mut is_running = false;
    while is_due() {
        let request = if asks_info && !is_running { info(&service) } else { has.clone() };
        let answer = handle.send_aside(request).await;
        // The other task may have had a later answer.
        if is_due() {
            note(&handle, &service, &answer);
        }
        is_running = matches!(answer, Answer::Info { .. });
        if !is_running {
            handle.sleep(POLL).await;
        }
    }
}

fn info(service: &str) -> Request {
    Request::Info { service: service.to_owned() }
}

/// Records what an answer shows of the only service that was asked.
fn note<O: Send + 'static>(handle: &Handle<O>, service: &str, answer: &Answer) {
    handle.lock(|exchange, state| match *answer {
        Answer::Info { .. } if state.is_watched(service) => {
            state.services.diskless.entry(service.to_owned()).or_insert(exchange.now);
        }
        Answer::Info { .. } => state.heard(service, OK, exchange.now),
        Answer::Peers(ref peers) if let Some(peer) = peers.get(service) => {
            state.heard(service, peer.status, exchange.now);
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
    let answers = handle.send_all(services.iter().map(|it| (None, info(it))).collect()).await;
    services.iter().zip(&answers).for_each(|(service, answer)| note(handle, service, answer));
    let up = services.iter().zip(answers).filter(|(_, it)| matches!(it, Answer::Info { .. }));
    up.map(|(service, _)| service.clone()).collect()
}

/// Finds the services that made a request fail, if it took long since `start`. The error of a proxy
/// doesn't name them, so each is asked by itself.
pub(in crate::run) async fn find<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &[String],
    start: Duration,
) {
    if handle.own_time() < start.saturating_add(LONG) {
        return;
    }
    let mut open: Peers = services.iter().cloned().collect();
    for service in services {
        watch(handle, id, service);
    }
    let end = handle.now().saturating_add(SHORT);
    while !open.is_empty() && handle.now() < end {
        handle.sleep(POLL).await;
        handle.with(|state| open.retain(|it| state.is_watched(it) && !state.is_silent(it)));
    }
    handle.lock(|exchange, state| {
        // If a service has not even answered `Info`, the proxy hangs.
        open.retain(|service| state.services.diskless.contains_key(service));
        for service in open {
            state.heard(&service, READ_TIMEOUT, exchange.now);
        }
    });
}

/// The given services that hang because of their disks. Waits until a new watch can show this.
pub(super) async fn hung_disks<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &Peers,
) -> Peers {
    let mut hanging = handle.with(|state| &state.services.hanging & services);
    for service in &hanging {
        watch(handle, id, service);
    }
    let latest = handle.with(|state| {
        hanging.iter().filter_map(|it| state.services.watched.get(it).copied()).max()
    });
    if let Some(since) = latest {
        handle.sleep(since.saturating_add(2 * CERTAIN).saturating_sub(handle.now())).await;
    }
    handle.lock(|exchange, state| {
        let is_certain = |since: &Duration| since.saturating_add(CERTAIN) <= exchange.now;
        hanging.retain(|service| state.services.diskless.get(service).is_some_and(is_certain));
    });
    hanging
}
