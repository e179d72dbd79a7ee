//! Services that hang, or whose host is off.
//!
//! A proxy waits up to a minute for such a service, and asks no other meanwhile. So the requests of
//! jobs leave it out, and it counts as silent. One task of its own keeps asking it.

use std::time::Duration;

use super::state::Handle;
use crate::plan::Peers;
use crate::proxy::status::{OK, is_silence};
use crate::proxy::{Answer, Request};

/// The pause between two requests to a service that hangs.
const PAUSE: Duration = Duration::from_millis(500);

/// The time after which a request that failed has probably waited for a service.
const LONG: Duration = Duration::from_secs(10);

/// Returns the services that a job may ask, and watches the others.
pub(super) fn askable(handle: &Handle, services: &Peers) -> Vec<String> {
    let hanging = handle.with(|state| &state.hanging & services);
    for service in hanging.iter().cloned() {
        if handle.with(|state| state.watched.insert(service.clone())) {
            handle.start(0, |handle| Box::pin(watch(handle, service)));
        }
    }
    services.difference(&hanging).cloned().collect()
}

/// Asks a service until it hangs no more. A proxy gives this request up after 5 s.
async fn watch(handle: Handle, service: String) {
    while handle.with(|state| state.hanging.contains(&service)) {
        note(&handle, &service, &handle.send_aside(info(&service)).await);
        handle.sleep(PAUSE).await;
    }
    handle.with(|state| state.watched.remove(&service));
}

fn info(service: &str) -> Request {
    Request::Info { service: service.to_owned() }
}

/// Records what the answer to [`info`] shows of a service.
fn note(handle: &Handle, service: &str, answer: &Answer) {
    let status = match *answer {
        Answer::Info { .. } => OK,
        Answer::Error { status, .. } if is_silence(status) => status,
        _ => return,
    };
    handle.lock(|exchange, state| state.heard(service, status, exchange.now));
}

/// Asks some services whether they are up.
pub(super) async fn probe(handle: &Handle, services: &[String]) {
    let answers = handle.send_all(services.iter().map(|it| (None, info(it))).collect()).await;
    services.iter().zip(answers).for_each(|(service, answer)| note(handle, service, &answer));
}

/// Finds the services that made a request fail, if it took long since `start`. The error of a proxy
/// doesn't name them.
pub(super) async fn find(handle: &Handle, services: &[String], start: Duration) {
    let is_found = handle.with(|state| services.iter().any(|it| state.hanging.contains(it)));
    if !is_found && handle.now() >= start.saturating_add(LONG) {
        probe(handle, services).await;
    }
}
