//! The main task of a run on containers: it starts a task for each, a few at a time.

use std::time::Duration;

use super::container::Container;
use super::event::{ContainerOutcome as Outcome, Event, Handled, Workload};
use super::index::{self, Change};
use super::listing::{Listing, Opened};
use super::operation::Operation;
use super::start::{Checked, Source, start};
use super::state::{Handle, State};
use super::task::visit;
use crate::proxy::{AdminRequest, IndexEntry};
use crate::run::engine::{Ending, flush};
use crate::run::report::{Hindrance, RunReport};
use crate::run::times::{FLUSH_PAUSE, RATE_SLACK};

/// When this many nameless containers have accumulated, their index entries are removed without
/// waiting for the end of the run.
const NAMELESS: usize = 100_000;

pub(super) async fn crawl(handle: &Handle, mut operation: Operation) -> Ending {
    let Checked { source, workload } = start(handle, &mut operation).await?;
    confirm(handle, workload).await;
    let is_dry = handle.with(|state| state.own.is_dry);
    let flushes = operation.is_move() && !is_dry;
    if flushes {
        // An earlier run may have been killed before its flush.
        flush(handle).await;
        handle.start(0, |handle| Box::pin(keep_flushing(handle)));
    }
    let started = start_all(handle, &operation, source).await;
    wait_until(handle, |state| state.own.active == 0).await;
    let removed = remove_nameless(handle, &operation).await;
    if flushes {
        flush(handle).await;
    }
    let failure = started.and(removed).err();
    Ok(handle.with(|state| take_report(state, failure)))
}

async fn wait_until(handle: &Handle, is_reached: impl Fn(&State) -> bool) {
    handle.until(|_, state| is_reached(state).then_some(())).await;
}

/// Shows the workload to the caller, and waits until the caller has taken that event.
async fn confirm(handle: &Handle, workload: Workload) {
    handle.with(|state| {
        state.progress.changes = workload.total;
        state.progress.parts = workload.total;
        state.own.events.push_back(Event::Confirm(workload));
    });
    wait_until(handle, |state| state.own.events.is_empty()).await;
}

/// Completes the report. If the run has ended early, the containers that it has not handled are left.
fn take_report(state: &mut State, failure: Option<Hindrance>) -> RunReport {
    let mut report = std::mem::take(&mut state.report);
    if let Some(failure) = failure {
        report.failure.get_or_insert_with(|| failure.to_string());
    }
    if report.stopped || report.failure.is_some() {
        report.left += state.progress.changes.saturating_sub(state.progress.done);
    }
    report
}

async fn flush(handle: &Handle) {
    let start = handle.now();
    flush::flush(handle, AdminRequest::ProxyFlushLowCache.into()).await;
    handle.with(|state| state.own.flushed = Some(start));
}

/// Only the job of a single replica waits for a flush. Other jobs need no flush, since a dropped
/// service has no majority for the clients that reach it.
async fn keep_flushing(handle: Handle) {
    loop {
        handle.sleep(FLUSH_PAUSE).await;
        if handle.with(|state| state.needs_flush) {
            flush(&handle).await;
        }
    }
}

/// Starts a task whenever no request waits for its turn, until the containers end or the run stops.
async fn start_all(
    handle: &Handle,
    operation: &Operation,
    mut source: Source,
) -> Result<(), Hindrance> {
    let rate = handle.with(|state| state.own.rate);
    let mut due = handle.now();
    while let Some(container) = source.next(handle).await? {
        if let Some(rate) = rate {
            handle.sleep(due.saturating_sub(handle.now())).await;
            due = due.max(handle.now().saturating_sub(RATE_SLACK));
            due = due.saturating_add(Duration::from_secs(1) / rate.get());
        }
        wait_for_room(handle).await;
        if handle.with(|state| state.stop.is_some()) {
            handle.with(|state| state.report.stopped = true);
            break;
        }
        start_one(handle, operation.clone(), container);
        if handle.with(|state| state.own.nameless.len() >= NAMELESS) {
            remove_nameless(handle, operation).await?;
        }
    }
    Ok(())
}

/// Waits until there is room for another task, or the run stops.
async fn wait_for_room(handle: &Handle) {
    let wait = handle.until(|exchange, state| {
        let is_busy = exchange.has_unsent() || !exchange.started.is_empty();
        let maximum = state.options.batch.max(state.options.jobs);
        let has_room = !is_busy && state.own.active < maximum;
        if has_room || state.stop.is_some() { Some(()) } else { None }
    });
    wait.await;
}

fn start_one(handle: &Handle, operation: Operation, container: Container) {
    handle.with(|state| {
        state.own.active += 1;
        state.progress.begun += 1;
    });
    handle.start(0, |handle| {
        Box::pin(async move {
            let handled = visit(&handle, &operation, &container).await;
            handle.lock(|exchange, state| record(state, handled, exchange.now));
        })
    });
}

/// Records the end of a task. `handled` is `None` if the run has stopped before the task could begin.
fn record(state: &mut State, handled: Option<Handled>, now: Duration) {
    state.own.active -= 1;
    let Some(handled) = handled else {
        state.report.stopped = true;
        return;
    };
    match &handled.outcome {
        Outcome::Stuck { reason, .. } => state.count_failure(Some(reason), "containers", now),
        outcome if !outcome.is_problem() => state.count_failure(None, "containers", now),
        _ => {}
    }
    state.report.has_failed_database |= handled.is_problem() || !handled.newer_copies.is_empty();
    if handled.is_problem() {
        state.report.left += 1;
    } else {
        state.report.done += 1;
    }
    state.progress.done += 1;
    state.progress.parts_done += 1;
    state.own.events.push_back(Event::Handled(handled));
}

/// Finds the entries of deleted containers in the index, and removes them.
async fn remove_nameless(handle: &Handle, operation: &Operation) -> Result<(), Hindrance> {
    let nameless = handle.with(|state| std::mem::take(&mut state.own.nameless));
    let Operation::Index { service, .. } = operation else { return Ok(()) };
    if nameless.is_empty() {
        return Ok(());
    }
    let replicas = index::find(handle, service).await?;
    let Opened { mut listing, failure, .. } = Listing::open(handle, &replicas).await;
    while let Some(container) = listing.next(handle).await? {
        if let Some(id) = container.id()
            && nameless.contains(&id)
            && let Some(url) = container.url
        {
            index::update(handle, service, &IndexEntry { url, id }, Change::Delete).await?;
        }
    }
    match failure {
        Some(message) => Err(Hindrance::Failed { message }),
        None => Ok(()),
    }
}
