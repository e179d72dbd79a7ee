//! The waits that end a hindrance: for silent services, for late requests, and for the directory.

use super::directory::Directory;
use super::replicas::Replicas;
use crate::plan::course::Peers;
use crate::run::engine::{State, WaitFor};
use crate::run::report::Hindrance;
use crate::run::times::POLL;

/// Waits for the end of a hindrance, if an end is expected. Returns whether it has waited.
/// `awaited` are the silent services that the job may wait for.
pub(super) async fn outwait<D: Directory>(
    directory: &D,
    hindrance: &Hindrance,
    awaited: &Peers,
) -> bool {
    let replicas @ Replicas { handle, id } = directory.replicas();
    match hindrance {
        Hindrance::Down { .. } | Hindrance::NoQuorum if !awaited.is_empty() => {
            wait_for_services(replicas, awaited).await;
            true
        }
        // Neither a stop nor a short patience cuts this time.
        Hindrance::Unanswered { .. } => {
            let end = |state: &State<D::Own>, now| {
                if D::is_readable(state) { state.late.last_end(*id, now) } else { None }
            };
            handle.wait(WaitFor::LateRequest, end).await
        }
        Hindrance::Failed { .. } => {
            handle.wait(WaitFor::Success, |state, now| D::is_renewing(state).then_some(now)).await
        }
        Hindrance::Unflushed => {
            handle.with(|state| state.needs_flush = true);
            false
        }
        _ => false,
    }
}

/// Whether another attempt can end a hindrance.
pub(super) const fn may_pass(hindrance: &Hindrance) -> bool {
    use Hindrance::{Behind, Failed, Meta0Hangs, NoMaster, OtherPeers, Unanswered, Unflushed};
    matches!(
        hindrance,
        NoMaster
            | OtherPeers
            | Unflushed
            | Behind { .. }
            | Failed { .. }
            | Unanswered { .. }
            | Meta0Hangs { .. }
    )
}

/// Waits until one of some services answers, or its time is up.
pub(in crate::run) async fn wait_for_services(
    replicas: &Replicas<impl Send + 'static>,
    services: &Peers,
) {
    let handle = &replicas.handle;
    let first_end = || {
        handle.lock(|exchange, state| {
            // `None` is the minimum, so one service that is back ends the wait.
            services.iter().map(|service| state.awaited_until(service, exchange.now)).min()?
        })
    };
    handle.sleep(POLL).await;
    while handle.has_time()
        && let Some(end) = first_end()
    {
        handle.show_wait(WaitFor::Service, end);
        _ = replicas.files(services).await;
        if first_end().is_some() {
            handle.sleep(2 * POLL).await;
        }
    }
    handle.end_wait();
}
