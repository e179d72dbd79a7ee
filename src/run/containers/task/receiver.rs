//! Chooses the receiver of a container, and checks a receiver that the caller has named.

use super::subject::Attempt;
use crate::plan::course::Peers;
use crate::proxy::{Answer, Meta2Request, Request};
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::state::{Handle, State};
use crate::run::database::only;
use crate::run::engine::{hanging, persist};
use crate::run::report::Hindrance;

/// The status with which the load balancer says that no service fits.
const NO_SERVICE: u16 = 481;

/// Fails if the receiver has a replica, or if the move would crowd its host without need.
pub(super) fn check(state: &State, row: &Peers, from: &str, to: &str) -> Attempt<()> {
    if row.contains(to) {
        return Err(Outcome::OnReceiver);
    }
    let staying = row - &only(from);
    let old_neighbors = &state.own.services.on_host_of(from) & &staying;
    let new_neighbors = &state.own.services.on_host_of(to) & &staying;
    let is_worse = new_neighbors.len() > old_neighbors.len();
    // Without a free host, a refusal would keep the container on its service forever.
    if is_worse
        && has_free_host(state, &staying, from)
        && let Some(peer) = new_neighbors.first()
    {
        return Err(Outcome::SharedHost { peer: peer.clone() });
    }
    Ok(())
}

/// Whether a service could receive the container on a host that has none of the `staying` peers.
fn has_free_host(state: &State, staying: &Peers, from: &str) -> bool {
    let services = &state.own.services;
    let on_used_hosts = staying.iter().flat_map(|peer| services.on_host_of(peer)).collect();
    services
        .names()
        .difference(&on_used_hosts)
        .any(|service| service != from && services.is_open(service) && !state.is_silent(service))
}

/// The service that has caused a hindrance which another receiver would not have.
pub(super) const fn culprit(hindrance: &Hindrance) -> Option<&String> {
    match hindrance {
        Hindrance::Down { service }
        | Hindrance::DiskHangs { service }
        | Hindrance::DiskFails { service, .. }
        | Hindrance::Kept { service }
        | Hindrance::Refused { service, .. } => Some(service),
        _ => None,
    }
}

/// Chooses a receiver that has not `failed` for this container. A service that has refused another
/// container comes last, since its volume is probably full.
pub(super) async fn choose(
    handle: &Handle,
    row: &Peers,
    from: &str,
    failed: &Peers,
) -> Attempt<String> {
    let refusing = handle.with(|state| &state.own.refusing - row);
    let doubtful = &refusing | failed;
    match poll(handle, row, from, &doubtful).await {
        Err(Outcome::NoReceiver { .. }) if doubtful != *failed => {
            poll(handle, row, from, failed).await
        }
        result => result,
    }
}

/// An answer of the load balancer.
enum Choice {
    Receiver(String),
    NoReceiver { message: String },
}

/// Asks the load balancer for a receiver.
async fn poll(handle: &Handle, row: &Peers, from: &str, avoided: &Peers) -> Attempt<String> {
    match persist(handle, || poll_once(handle, row, from, avoided)).await? {
        Choice::Receiver(receiver) => Ok(receiver),
        Choice::NoReceiver { message } => Err(Outcome::NoReceiver { message }),
    }
}

/// Fails if another attempt may find a receiver.
async fn poll_once(
    handle: &Handle,
    row: &Peers,
    from: &str,
    avoided: &Peers,
) -> Result<Choice, Hindrance> {
    // The conscience takes some time to notice that a service is down.
    let silent = handle.with(|state| silent_candidates(state, row));
    let mut excluded = &silent | avoided;
    excluded.insert(from.to_owned());
    let staying = row - &only(from);
    let namespace = handle.with(|state| state.options.namespace.clone());
    let request = Request::Meta2(Meta2Request::poll(&namespace, &staying, &excluded));
    let message = match handle.send(request.clone()).await {
        Answer::Addresses(services) => {
            let is_new = |service: &String| !row.contains(service) && !avoided.contains(service);
            if let Some(receiver) = services.into_iter().find(is_new) {
                return Ok(Choice::Receiver(receiver));
            }
            "the pool meta2 has fewer replicas than the container".to_owned()
        }
        Answer::Error { status: 400 | NO_SERVICE, message } => message,
        answer => return Err(Hindrance::failed(&request, answer)),
    };
    // The only service that fits may be restarting.
    if may_any_return(handle, silent).await {
        return Err(Hindrance::failed(&request, message));
    }
    Ok(Choice::NoReceiver { message })
}

/// The meta2 services outside the row that don't answer.
fn silent_candidates(state: &State, row: &Peers) -> Peers {
    let mut silent = &state.silent() - row;
    silent.retain(|service| state.own.services.get(service).is_some());
    silent
}

/// Whether any of these silent services answers again, or the run still waits for it.
async fn may_any_return(handle: &Handle, silent: Peers) -> bool {
    let silent = Vec::from_iter(silent);
    hanging::probe(handle, &silent).await;
    handle.lock(|exchange, state| {
        silent
            .iter()
            .any(|service| !state.is_silent(service) || state.is_awaited(service, exchange.now))
    })
}
