//! The indexes of meta2 services. Each has replicas on rdir services, which don't know of each other.
//!
//! OpenIO writes to the replicas that answer, and reads the first replica that answers. So one replica
//! is enough for a change, and a lost replica must not be created: it would hide the complete replicas.

use std::time::Duration;

use super::event::IndexFault;
use super::reference;
use super::state::{Assignment, FailedRdir, Handle};
use crate::proxy::{Answer, Index, IndexEntry, Meta2Request, Reference, Request};
use crate::run::engine::{Retry, persist};
use crate::run::report::Hindrance;
use crate::run::times::{ASSIGNMENT_AGE, RDIR_REST};

/// The status for a replica that is lost, or was never created.
const NO_INDEX: u16 = 404;

/// What to do with an entry of an index.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Add,
    Delete,
}

/// The replicas of the index of a service. There are none if the service has no index.
pub(super) async fn find(handle: &Handle, service: &str) -> Result<Vec<Index>, Hindrance> {
    match handle.with(|state| state.own.indexes.get(service).cloned()) {
        Some(known) if handle.now() < known.read.saturating_add(ASSIGNMENT_AGE) => known.replicas,
        _ => find_again(handle, service).await,
    }
}

/// Whether a container that moves between two services needs an entry. A namespace can do without
/// indexes, but only the directory can show this.
pub(super) async fn is_expected(handle: &Handle, from: &str, to: &str) -> bool {
    for service in [from, to] {
        if !find(handle, service).await.is_ok_and(|replicas| replicas.is_empty()) {
            return true;
        }
    }
    false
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
    let shown = reference::show(handle, Reference::of_index(service), "rdir").await?;
    let Some(shown) = shown else { return Ok(Vec::new()) };
    let rdirs = shown.known.row();
    if rdirs.iter().any(|rdir| address_of(handle, rdir).is_none()) {
        list_rdirs(handle).await;
    }
    let mut replicas = Vec::new();
    for rdir in rdirs {
        let address = address_of(handle, &rdir).unwrap_or(rdir);
        replicas.push(Index { service: service.to_owned(), rdir: address });
    }
    Ok(replicas)
}

/// The address of an rdir service, if the conscience has listed the service.
fn address_of(handle: &Handle, rdir: &str) -> Option<String> {
    handle.with(|state| state.own.rdirs.get(rdir).map(|service| service.address().to_owned()))
}

/// Reads the rdir services of the conscience again. If that fails, the known services stay.
async fn list_rdirs(handle: &Handle) {
    let request = Request::Meta2(Meta2Request::services("rdir"));
    if let Answer::Services(services) = handle.send(request).await {
        handle.with(|state| state.own.rdirs.extend(services));
    }
}

/// Sends a request to a replica. Returns `None` if the replica is lost.
pub(super) async fn ask(
    handle: &Handle,
    index: &Index,
    request: Meta2Request,
) -> Result<Option<Answer>, Hindrance> {
    let failed = handle.with(|state| state.own.failed_rdirs.get(&index.rdir).cloned());
    if let Some(FailedRdir { until, failure }) = failed
        && handle.now() < until
    {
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
    let answer = match Retry::brief().run(handle, attempt).await {
        Ok(success) => return Ok(success),
        Err(answer) => answer,
    };
    record(handle, IndexFault::Failing);
    let failure = Hindrance::failed(&request, format!("{}: {answer}", index.rdir));
    if !answer.is_from_proxy() && handle.has_time() {
        let time_spent = handle.own_time().saturating_sub(start);
        suspend(handle, &index.rdir, time_spent, failure.clone());
    }
    Err(failure)
}

/// Stops asking an rdir service for a while, after the run has spent some time waiting for it.
fn suspend(handle: &Handle, rdir: &str, time_spent: Duration, failure: Hindrance) {
    // A service that hangs takes at most a tenth of the time of the run.
    let pause = RDIR_REST.max(time_spent.saturating_mul(9));
    let failed = FailedRdir { until: handle.now().saturating_add(pause), failure };
    handle.with(|state| state.own.failed_rdirs.insert(rdir.to_owned(), failed));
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
        let skipped = &mut state.report.skipped_indexes;
        skipped.entry(service.to_owned()).or_insert_with(|| failure.to_string());
    });
}

/// Adds an entry to the index of a service, or deletes the entry. Fails if no replica takes the change.
pub(super) async fn update(
    handle: &Handle,
    service: &str,
    entry: &IndexEntry,
    change: Change,
) -> Result<(), Hindrance> {
    let lacks_index = |replicas: &[Index]| change == Change::Add && replicas.is_empty();
    let mut replicas = find(handle, service).await?;
    let mut written = write(handle, &replicas, entry, change).await;
    if written.has_lost_replica || !written.failures.is_empty() || lacks_index(&replicas) {
        // The index may have got a new replica, which must not miss this change.
        let latest = find_again(handle, service).await?;
        if latest != replicas {
            replicas = latest;
            written = write(handle, &replicas, entry, change).await;
        }
    }
    if lacks_index(&replicas) {
        return Err(unassigned(handle, service));
    }
    if let Some(failure) = written.failures.first() {
        if written.failures.len() == replicas.len() {
            return Err(failure.clone());
        }
        skip(handle, service, failure);
    }
    Ok(())
}

/// The result of a change on all replicas of an index.
#[derive(Default)]
struct Written {
    failures: Vec<Hindrance>,
    has_lost_replica: bool,
}

/// Sends a change to each replica.
async fn write(handle: &Handle, replicas: &[Index], entry: &IndexEntry, change: Change) -> Written {
    let start = handle.with(|state| state.own.time);
    let time = start.saturating_add(handle.now().as_secs());
    let creates_index = handle.with(|state| state.own.creates_index);
    let mut written = Written::default();
    for index in replicas {
        let request = match change {
            Change::Add => index.push(entry, time, creates_index),
            Change::Delete => index.delete(entry),
        };
        match ask(handle, index, request).await {
            Ok(Some(_)) => {}
            Ok(None) => {
                written.has_lost_replica = true;
                // A lost replica has no entry to delete.
                if change == Change::Add {
                    written.failures.push(lost(handle, index));
                }
            }
            Err(failure) => written.failures.push(failure),
        }
    }
    written
}
