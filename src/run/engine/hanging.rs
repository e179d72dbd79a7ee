//! Services that hang, or whose host is off.
//!
//! A proxy waits up to a minute for such a service, and asks no other meanwhile. So the requests of
//! jobs leave it out, and it counts as silent. Tasks of its own keep asking it.

use std::time::Duration;

use super::state::Handle;
use crate::plan::Peers;
use crate::proxy::status::{OK, is_silence};
use crate::proxy::{Answer, DatabaseId, Request};

/// The pause between two requests to a service that hangs.
const PAUSE: Duration = Duration::from_millis(500);

/// The time after which a request that failed has probably waited for a service.
const LONG: Duration = Duration::from_secs(10);

/// Returns the services that a job may ask about a database, and watches the others.
pub(in crate::run) fn askable<O: Send + 'static>(
    handle: &Handle<O>,
    id: DatabaseId,
    services: &Peers,
) -> Vec<String> {
    let hanging = handle.with(|state| &state.services.hanging & services);
    for service in
        hanging.iter().filter(|it| !handle.with(|state| state.services.watched.contains_key(*it)))
    {
        // A proxy gives the first up after 5 s. Only the second reaches a service that it takes for down.
        let has = Request::about(id, |base| Request::Has { base, services: vec![service.clone()] });
        let requests = [info(service), has];
        let since = handle.now();
        handle.with(|state| state.services.watched.insert(service.clone(), since));
        for request in requests {
            handle.start(0, |handle| Box::pin(watch(handle, service.clone(), request, since)));
        }
    }
    services.difference(&hanging).cloned().collect()
}

/// Repeats a request until its service hangs no more. `since` is the time at which this watch began.
async fn watch<O: Send + 'static>(
    handle: Handle<O>,
    service: String,
    request: Request,
    since: Duration,
) {
    let is_due = || handle.with(|state| state.services.watched.get(&service) == Some(&since));
    while is_due() {
        let answer = handle.send_aside(request.clone()).await;
        // The other request may have had a later answer.
        if is_due() {
            note(&handle, &service, &answer);
        }
        handle.sleep(PAUSE).await;
    }
}

fn info(service: &str) -> Request {
    Request::Info { service: service.to_owned() }
}

/// Records what an answer shows of the only service that was asked.
fn note<O: Send + 'static>(handle: &Handle<O>, service: &str, answer: &Answer) {
    let status = match *answer {
        Answer::Info { .. } => OK,
        Answer::Peers(ref peers) if let Some(peer) = peers.get(service) => peer.status,
        Answer::Error { status, .. } if is_silence(status) => status,
        _ => return,
    };
    handle.lock(|exchange, state| state.heard(service, status, exchange.now));
}

/// Asks some services whether they are up.
pub(in crate::run) async fn probe<O: Send + 'static>(handle: &Handle<O>, services: &[String]) {
    let answers = handle.send_all(services.iter().map(|it| (None, info(it))).collect()).await;
    services.iter().zip(answers).for_each(|(service, answer)| note(handle, service, &answer));
}

/// Finds the services that made a request fail, if it took long since `start`. The error of a proxy
/// doesn't name them.
pub(in crate::run) async fn find<O: Send + 'static>(
    handle: &Handle<O>,
    services: &[String],
    start: Duration,
) {
    let is_found =
        handle.with(|state| services.iter().any(|it| state.services.hanging.contains(it)));
    if !is_found && handle.now() >= start.saturating_add(LONG) {
        probe(handle, services).await;
    }
}
