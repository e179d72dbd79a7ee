//! The main task of a run on containers: it starts a task for each, a few at a time.

use std::time::Duration;

use super::container::Container;
use super::event::{ContainerOutcome as Outcome, Event, Handled};
use super::index;
use super::listing::Listing;
use super::operation::Operation;
use super::start::{Source, start};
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
    let (source, workload) = start(handle, &mut operation).await?;
    handle.with(|state| {
        (state.progress.changes, state.progress.parts) = (workload.total, workload.total);
        state.own.events.push_back(Event::Confirm(workload));
    });
    handle.until(|_, state| state.own.events.is_empty().then_some(())).await;
    let is_dry = handle.with(|state| state.own.is_dry);
    let flushes = matches!(operation, Operation::Move { .. }) && !is_dry;
    if flushes {
        // An earlier run may have been killed before its flush.
        flush(handle).await;
        handle.start(0, |handle| Box::pin(keep_flushing(handle)));
    }
    let mut result = start_all(handle, &operation, source).await;
    handle.until(|_, state| (state.own.active == 0).then_some(())).await;
    result = result.and(remove_nameless(handle, &operation).await);
    if flushes {
        flush(handle).await;
    }
    Ok(handle.with(|state| {
        let report = std::mem::take(&mut state.report);
        let unseen = state.progress.changes.saturating_sub(state.progress.done);
        let failure = report.failure.or(result.err().map(|failure| failure.to_string()));
        let left = report.left + if report.stopped || failure.is_some() { unseen } else { 0 };
        RunReport { left, failure, ..report }
    }))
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
        let is_stopped = handle.until(|exchange, State { stop, own, options, .. }| {
            let is_busy = exchange.has_unsent() || !exchange.started.is_empty();
            let has_room = !is_busy && own.active < options.batch.max(options.jobs);
            (has_room || stop.is_some()).then_some(stop.is_some())
        });
        if is_stopped.await {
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

fn record(state: &mut State, handled: Option<Handled>, now: Duration) {
    state.own.active -= 1;
    let Some(handled) = handled else { return state.report.stopped = true };
    match &handled.outcome {
        Outcome::Stuck { reason, .. } => state.count_failure(Some(reason), "containers", now),
        outcome if !outcome.is_problem() => state.count_failure(None, "containers", now),
        _ => {}
    }
    *if handled.is_problem() { &mut state.report.left } else { &mut state.report.done } += 1;
    state.report.has_failed_container |= handled.is_problem();
    state.progress.done += 1;
    state.progress.parts_done += 1;
    state.own.events.push_back(Event::Handled(handled));
}

/// Finds the entries of deleted containers in the index, and removes them.
async fn remove_nameless(handle: &Handle, operation: &Operation) -> Result<(), Hindrance> {
    let nameless = handle.with(|state| std::mem::take(&mut state.own.nameless));
    let (Operation::Index { service, .. }, false) = (operation, nameless.is_empty()) else {
        return Ok(());
    };
    let replicas = index::find(handle, service).await?;
    let (mut listing, unread) = Listing::open(handle, &replicas).await;
    while let Some(container) = listing.next(handle).await? {
        if let Some((id, url)) =
            container.id().filter(|id| nameless.contains(id)).zip(container.url)
        {
            index::update(handle, service, &IndexEntry { url, id }, false).await?;
        }
    }
    let is_unread = unread.len() == replicas.len();
    unread
        .into_values()
        .next()
        .filter(|_| is_unread)
        .map_or(Ok(()), |message| Err(Hindrance::Failed { message }))
}
