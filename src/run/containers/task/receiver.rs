//! Chooses the receiver of a container, and checks a receiver that the caller has named.

use super::subject::Attempt;
use crate::plan::Peers;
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
    let (services, staying) = (&state.own.services, row - &only(from));
    let neighbors = &services.on_host_of(to) & &staying;
    let is_worse = neighbors.len() > (&services.on_host_of(from) & &staying).len();
    let Some(peer) = neighbors.first().filter(|_| is_worse).cloned() else { return Ok(()) };
    // Without a free host, a refusal would keep the container on its service forever.
    let taken = staying.iter().flat_map(|peer| services.on_host_of(peer)).collect();
    let is_usable = |it: &String| it != from && services.is_open(it) && !state.is_silent(it);
    let has_choice = services.names().difference(&taken).any(is_usable);
    if has_choice { Err(Outcome::SharedHost { peer }) } else { Ok(()) }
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
    let doubtful = handle.with(|state| &(&state.own.refusing - row) | failed);
    match poll(handle, row, from, &doubtful).await {
        Err(Outcome::NoReceiver { .. }) if doubtful != *failed => {
            poll(handle, row, from, failed).await
        }
        result => result,
    }
}

/// Asks the load balancer for a receiver.
async fn poll(handle: &Handle, row: &Peers, from: &str, avoided: &Peers) -> Attempt<String> {
    let known = row - &only(from);
    let poll = || async {
        // The conscience takes some time to notice that a service is down.
        let (namespace, silent) = handle.with(|state| {
            let mut silent = &state.silent() - row;
            silent.retain(|it| state.own.services.get(it).is_some());
            (state.options.namespace.clone(), silent)
        });
        let request = Meta2Request::poll(&namespace, &known, &(&(&silent | avoided) | &only(from)));
        let request = Request::Meta2(request);
        let message = match handle.send(request.clone()).await {
            Answer::Addresses(all) => {
                match all.into_iter().find(|it| !row.contains(it) && !avoided.contains(it)) {
                    Some(receiver) => return Ok(Ok(receiver)),
                    None => "the pool meta2 has fewer replicas than the container".to_owned(),
                }
            }
            Answer::Error { status: 400 | NO_SERVICE, message } => message,
            answer => return Err(Hindrance::failed(&request, answer)),
        };
        // The only service that fits may be restarting.
        hanging::probe(handle, &Vec::from_iter(silent.clone())).await;
        let may_pass = handle.lock(|exchange, state| {
            silent.iter().any(|it| !state.is_silent(it) || state.is_awaited(it, exchange.now))
        });
        if may_pass {
            Err(Hindrance::failed(&request, message))
        } else {
            Ok(Err(Outcome::NoReceiver { message }))
        }
    };
    persist(handle, poll).await?
}
