//! The indexes of meta2 services. Each has replicas on rdir services, which don't know of each other.
//!
//! OpenIO writes to the replicas that answer, and reads the first replica that answers. So one replica
//! is enough for a change, and a lost replica must not be created: it would hide the complete replicas.

use super::event::IndexFault;
use super::reference;
use super::state::{Assignment, Handle};
use crate::proxy::{Answer, Index, IndexEntry, Meta2Request, Reference, Request};
use crate::run::engine::{Retry, persist};
use crate::run::report::Hindrance;
use crate::run::times::{ASSIGNMENT_AGE, RDIR_REST};

/// The status for a replica that is lost, or was never created.
const NO_INDEX: u16 = 404;

/// The replicas of the index of a service. There are none if the service has no index.
pub(super) async fn find(handle: &Handle, service: &str) -> Result<Vec<Index>, Hindrance> {
    match handle.with(|state| state.own.indexes.get(service).cloned()) {
        Some(known) if handle.now() < known.read.saturating_add(ASSIGNMENT_AGE) => known.replicas,
        _ => find_again(handle, service).await,
    }
}

/// Reads the assignment. If that fails, the last assignment stays.
async fn find_again(handle: &Handle, service: &str) -> Result<Vec<Index>, Hindrance> {
    let replicas = match handle.with(|state| state.own.indexes.get(service).cloned()) {
        Some(known) => read_assignment(handle, service).await.or(known.replicas),
        None => persist(handle, || read_assignment(handle, service)).await,
    };
    if handle.has_time() {
        let assignment = Assignment { replicas: replicas.clone(), read: handle.now() };
        handle.with(|state| state.own.indexes.insert(service.to_owned(), assignment));
    }
    replicas
}

async fn read_assignment(handle: &Handle, service: &str) -> Result<Vec<Index>, Hindrance> {
    let shown = reference::show(handle, Reference::named("_RDIR", service), "rdir").await?;
    let names = shown.map(|(_, known)| known.row()).unwrap_or_default();
    let address =
        |name: &str| handle.with(|state| Some(state.own.rdirs.get(name)?.address().to_owned()));
    if names.iter().any(|name| address(name).is_none())
        && let Answer::Services(all) =
            handle.send(Request::Meta2(Meta2Request::services("rdir"))).await
    {
        handle.with(|state| state.own.rdirs.extend(all));
    }
    let index =
        |name: String| Index { service: service.to_owned(), rdir: address(&name).unwrap_or(name) };
    Ok(names.into_iter().map(index).collect())
}

/// Sends a request to a replica. Returns `None` if the replica is lost.
pub(super) async fn ask(
    handle: &Handle,
    index: &Index,
    request: Meta2Request,
) -> Result<Option<Answer>, Hindrance> {
    let failed = handle.with(|state| state.own.failed_rdirs.get(&index.rdir).cloned());
    if let Some((_, failure)) = failed.filter(|(end, _)| handle.now() < *end) {
        return Err(failure);
    }
    let request = Request::Meta2(request);
    let attempt = || async {
        match handle.send(request.clone()).await {
            answer @ (Answer::Done | Answer::Records { .. }) => Ok(Some(answer)),
            answer if answer.error() == Some(NO_INDEX) && answer.is_from_proxy() => Ok(None),
            answer => Err(answer),
        }
    };
    let start = handle.own_time();
    Retry::brief().run(handle, attempt).await.map_err(|answer| {
        record(handle, IndexFault::Failing);
        let failure = Hindrance::failed(&request, format!("{}: {answer}", index.rdir));
        if !answer.is_from_proxy() && handle.has_time() {
            // A service that hangs takes at most a tenth of the time of the run.
            let rest = RDIR_REST.max(handle.own_time().saturating_sub(start).saturating_mul(9));
            let rest = (handle.now().saturating_add(rest), failure.clone());
            handle.with(|state| state.own.failed_rdirs.insert(index.rdir.clone(), rest));
        }
        failure
    })
}

fn record(handle: &Handle, fault: IndexFault) {
    handle.with(|state| state.own.index_faults.insert(fault));
}

/// Records that the run needs a replica which is lost, and returns the failure.
pub(super) fn lost(handle: &Handle, Index { service, rdir }: &Index) -> Hindrance {
    record(handle, IndexFault::Lost);
    Hindrance::Failed { message: format!("{rdir} has lost its replica of the index of {service}") }
}

/// Records that the run needs the index of a service which has none, and returns the failure.
pub(super) fn unassigned(handle: &Handle, service: &str) -> Hindrance {
    record(handle, IndexFault::Unassigned);
    Hindrance::Failed { message: format!("no rdir service is assigned to {service}") }
}

/// Whether each replica answers that it is lost.
pub(super) async fn is_lost(handle: &Handle, replicas: &[Index]) -> bool {
    for index in replicas {
        if ask(handle, index, index.fetch(None)).await != Ok(None) {
            return false;
        }
    }
    true
}

/// Records for the report that the run has gone on without a replica of the index of a service.
pub(super) fn skip(handle: &Handle, service: &str, failure: &Hindrance) {
    handle.with(|state| {
        state
            .report
            .skipped_indexes
            .entry(service.to_owned())
            .or_insert_with(|| failure.to_string());
    });
}

/// Adds an entry to the index of a service, or deletes the entry. Fails if no replica takes the change.
pub(super) async fn update(
    handle: &Handle,
    service: &str,
    entry: &IndexEntry,
    is_held: bool,
) -> Result<(), Hindrance> {
    let mut replicas = find(handle, service).await?;
    let mut failures = write(handle, &replicas, entry, is_held).await;
    if !failures.is_empty() || is_held && replicas.is_empty() {
        // The index may have got a new replica, which must not miss this change.
        let old = std::mem::replace(&mut replicas, find_again(handle, service).await?);
        if old != replicas {
            failures = write(handle, &replicas, entry, is_held).await;
        }
    }
    match failures.first() {
        Some(failure) if failures.len() == replicas.len() => return Err(failure.clone()),
        Some(failure) => skip(handle, service, failure),
        None if is_held && replicas.is_empty() => return Err(unassigned(handle, service)),
        None => {}
    }
    Ok(())
}

/// Sends a change to each replica. Returns the failures.
async fn write(
    handle: &Handle,
    replicas: &[Index],
    entry: &IndexEntry,
    is_held: bool,
) -> Vec<Hindrance> {
    let (start, creates) = handle.with(|state| (state.own.time, state.own.creates_index));
    let (time, mut failures) = (start.saturating_add(handle.now().as_secs()), Vec::new());
    for index in replicas {
        let request = if is_held { index.push(entry, time, creates) } else { index.delete(entry) };
        match ask(handle, index, request).await {
            Ok(None) if is_held => failures.push(lost(handle, index)),
            result => failures.extend(result.err()),
        }
    }
    failures
}
