//! The main task of a run: it starts the jobs in batches, and sends one link for all that wait.
//!
//! A move needs two links, one to add a service and one to drop another. The next batch begins
//! while a link is under way. So each link adds the services of one batch, and drops those of the
//! batch before.

use std::collections::BTreeSet;
use std::time::Duration;

use super::agenda::{Agenda, PendingJob};
use super::disks;
use super::order::Order;
use super::queue::Queue;
use crate::cluster::Base;
use crate::plan::course::Peers;
use crate::run::bases::outcomes::with_outcomes;
use crate::run::bases::state::{Handle, State, WaitingLink};
use crate::run::bases::{link, meta0, running};
use crate::run::engine::{MAIN, WaitFor, hanging};
use crate::run::job::Outcome;
use crate::run::report::{Hindrance, RunReport};
use crate::run::times::{BATCH_LULL, BATCH_WAIT, LINK_TIME};

/// The number of times that a run returns to unfinished bases. A return renews no deadline.
const RETURNS: usize = 2;

/// Carries out an agenda on a namespace that has passed the checks.
pub(super) async fn carry_out(handle: &Handle, agenda: &Agenda) -> RunReport {
    let changes = handle.with(|state| agenda.changes(&state.own.mapping));
    handle.with(|state| {
        state.progress.changes = changes.len();
        state.own.may_link = true;
    });
    if prepare(handle, agenda).await.is_ok() {
        work_in_passes(handle, agenda).await;
    }
    if handle.with(|state| state.needs_flush || !state.report.unflushed.is_empty()) {
        link::flush(handle).await;
    }
    delete_obsolete_properties(handle).await;
    handle.with(|state| report(state, agenda, &changes))
}

/// Ends a run that has no mapping from meta0 services that are up to date, and so begins nothing.
pub(super) async fn give_up(handle: &Handle, agenda: &Agenda) -> RunReport {
    if handle.with(|state| state.needs_flush) {
        link::flush(handle).await;
    }
    handle.with(|state| RunReport { stopped: true, ..report(state, agenda, &[]) })
}

/// Completes a link that an earlier run may have left unfinished, and links the missing bases.
async fn prepare(handle: &Handle, agenda: &Agenda) -> Result<(), Hindrance> {
    if agenda.is_resumed || handle.with(|state| state.stop.is_none()) {
        // Each job asks a proxy to confirm its row.
        link::flush(handle).await;
    }
    if agenda.is_resumed {
        complete_earlier_link(handle, agenda).await?;
    }
    if handle.with(|state| state.stop.is_some()) {
        return Ok(());
    }
    record_receivers(handle, agenda).await?;
    link_missing(handle, agenda).await
}

async fn complete_earlier_link(handle: &Handle, agenda: &Agenda) -> Result<(), Hindrance> {
    // The last link of the earlier run would overlap with ours.
    if handle.with(|state| state.own.meta0.listed < LINK_TIME) {
        handle.sleep(LINK_TIME.saturating_sub(handle.now())).await;
        meta0::list(handle).await?;
    }
    let [by_danger, by_number] = handle
        .with(|state| Order::ALL.map(|order| agenda.earlier_links(&state.own.mapping, order)));
    link::announce(handle, &by_danger).await;
    // A service loads its prefixes only if it is asked for a base that it doesn't know.
    if by_number.iter().zip(&by_danger).any(|(one, other)| one.base != other.base) {
        link::announce(handle, &by_number).await;
    }
    // These loads may all have named such a known base. That is no evidence for dropping a service.
    handle.with(|state| {
        for job in agenda.changes(&state.own.mapping) {
            state.own.loaded.remove(&job.base);
        }
    });
    Ok(())
}

/// Makes meta0 name the services that can receive a copy of a base without a quorum.
async fn record_receivers(handle: &Handle, agenda: &Agenda) -> Result<(), Hindrance> {
    let property = handle.with(|state| {
        let receivers = agenda.restoring_receivers(state);
        state.own.masterless.add_receivers(&receivers)
    });
    let Some(property) = property else { return Ok(()) };
    meta0::record(handle, [property].into()).await
}

async fn link_missing(handle: &Handle, agenda: &Agenda) -> Result<(), Hindrance> {
    let missing = handle.with(|state| agenda.missing(state));
    if missing.is_empty() {
        return Ok(());
    }
    // No base shows that an earlier run has sent this link.
    handle.with(|state| state.late.add_earlier_link());
    link::link(handle, missing).await
}

/// Does the jobs of all bases, and then returns to the unfinished bases.
async fn work_in_passes(handle: &Handle, agenda: &Agenda) {
    let mut only = None;
    for _ in 0..=RETURNS {
        let queue = handle.with(|state| Queue::new(agenda, state, only.as_ref()));
        work(handle, agenda, queue).await;
        let bases = unfinished(handle, agenda).await;
        if bases.is_empty() {
            return;
        }
        only = Some(bases);
    }
}

/// Does the jobs of a queue.
async fn work(handle: &Handle, agenda: &Agenda, mut queue: Queue) {
    loop {
        do_upkeep(handle).await;
        if !queue.is_empty() {
            disks::look(handle, &agenda.courses.plan).await;
        }
        let links = handle.with(|state| std::mem::take(&mut state.own.jobs.links));
        if links.is_empty() {
            _ = meta0::refresh(handle).await;
            queue.start_batch(handle, agenda);
        } else {
            // The next batch works while the link is under way.
            queue.start_batch(handle, agenda);
            link_for_jobs(handle, links).await;
        }

        if handle.with(|state| state.own.jobs.active.is_empty()) {
            if queue.is_empty() {
                return;
            }
            if handle.with(|state| state.stop.is_some()) {
                handle.with(|state| state.report.stopped = true);
                return;
            }
        }
        wait_for_jobs(handle).await;
    }
}

/// Renews the mark and the list of meta0, and repeats a failed flush, if these are due.
async fn do_upkeep(handle: &Handle) {
    running::renew(handle).await;
    if handle.with(|state| state.is_renewal_due()) {
        link::renew(handle).await;
    }
    if handle.with(|state| state.needs_flush && !state.report.unflushed.is_empty()) {
        link::flush(handle).await;
    }
}

/// Sends one link for the jobs that wait, and wakes them with its result.
async fn link_for_jobs(handle: &Handle, waiting: Vec<WaitingLink>) {
    let tasks: Vec<_> = waiting.iter().map(|link| link.task).collect();
    let links = waiting.into_iter().map(|link| (link.base, link.permit)).collect();
    let result = link::link(handle, links).await;
    handle.lock(|exchange, state| {
        for task in tasks {
            state.own.jobs.linked.insert(task, result.clone());
            exchange.woken.insert(task);
        }
        state.own.jobs.last_event = exchange.now;
    });
}

/// Waits until all jobs wait for a link, or until the others are late.
async fn wait_for_jobs(handle: &Handle) {
    let start = handle.now();
    let mut alarm = Duration::ZERO;
    let wait = handle.until_true(|exchange, state| {
        let now = exchange.now;
        // A lull has no event that would wake this task.
        if now >= alarm {
            alarm = now.saturating_add(BATCH_LULL / 4);
            exchange.set_alarm(alarm, MAIN);
        }
        let quiet_since = state.own.jobs.last_event.max(start);
        let is_lull = !exchange.has_unsent() && now >= quiet_since.saturating_add(BATCH_LULL);
        is_lull || needs_main_task(state, now)
    });
    wait.await;
}

/// Whether a link, a renewal or a reading of the mapping is due.
fn needs_main_task(state: &State, now: Duration) -> bool {
    let jobs = &state.own.jobs;
    let all_wait_for_link = jobs.links.len() == jobs.active.len();
    if all_wait_for_link || state.is_renewal_due() {
        return true;
    }
    if jobs.links.is_empty() {
        return state.is_list_due(now);
    }
    now >= jobs.first_link.saturating_add(BATCH_WAIT)
}

/// The bases for which another attempt makes sense: a service that they lacked is back, or an
/// overlapping link has undone their change.
async fn unfinished(handle: &Handle, agenda: &Agenda) -> BTreeSet<Base> {
    if handle.with(|state| state.stop.is_some()) {
        return BTreeSet::new();
    }
    if !handle.with(|state| state.own.jobs.outcomes.is_empty()) {
        let silent = handle.with(|state| &state.silent() - &state.services.hanging);
        hanging::probe(handle, &Vec::from_iter(silent)).await;
    }
    if meta0::list(handle).await.is_err() {
        return BTreeSet::new();
    }
    handle.with(|state| &undone_bases(state, agenda) | &unblocked_bases(state))
}

/// The bases that lack a change, although they are not stuck.
fn undone_bases(state: &State, agenda: &Agenda) -> BTreeSet<Base> {
    let open = agenda.changes(&state.own.mapping).into_iter().map(|job| job.base);
    open.filter(|&base| state.own.jobs.stuck(base).is_none()).collect()
}

/// The bases that lacked a service which is back, and that may have another job.
fn unblocked_bases(state: &State) -> BTreeSet<Base> {
    let silent = state.silent();
    let mut bases = BTreeSet::new();
    for (&base, outcome) in &state.own.jobs.outcomes {
        let is_service_back = !outcome.lacked.is_subset(&silent);
        let has_time = !outcome.time_left.is_zero();
        if is_service_back && has_time && !outcome.is_damaged() {
            bases.insert(base);
        }
    }
    bases
}

/// Deletes what meta0 records for bases without a master, as far as no later run needs it.
async fn delete_obsolete_properties(handle: &Handle) {
    // The receivers of a killed run stay in meta0 until its copies can't arrive.
    let receivers = handle.with(|state| state.own.masterless.earlier_receivers());
    wait_for_earlier_copies(handle, &receivers).await;
    let obsolete = handle.lock(|exchange, state| {
        let have_ended =
            earlier_copies_end(state, &receivers).is_some_and(|end| end <= exchange.now);
        state.own.masterless.obsolete(|service| have_ended && !state.late.has_copy(service))
    });
    if handle.with(|state| state.report.failure.is_none()) {
        // If the properties can't be deleted, the report has the failure, and the next run deletes
        // them.
        _ = meta0::record(handle, obsolete).await;
    }
}

/// Waits until no copy of an earlier run can arrive, unless a receiver is silent or the run stops.
async fn wait_for_earlier_copies(handle: &Handle, receivers: &Peers) {
    let expected_end = |state: &State, now: Duration| {
        let end = earlier_copies_end(state, receivers)?;
        if now < end && state.stop.is_none() { Some(end) } else { None }
    };
    handle.wait(WaitFor::LateRequest, expected_end).await;
}

/// The time from which no copy of an earlier run can reach any receiver. `None` while one is silent.
fn earlier_copies_end(state: &State, receivers: &Peers) -> Option<Duration> {
    let mut last_end = Duration::ZERO;
    for receiver in receivers {
        let end = state.late.earlier_copy_end(receiver)?;
        last_end = last_end.max(end);
    }
    Some(last_end)
}

/// `changes` are the planned changes of this run.
fn report(state: &mut State, agenda: &Agenda, changes: &[PendingJob]) -> RunReport {
    for base in agenda.foreign(state) {
        let outcome = Outcome { hindrance: Some(Hindrance::Foreign), ..Outcome::default() };
        state.own.jobs.outcomes.insert(base, outcome);
    }
    let mut report = std::mem::take(&mut state.report);
    report.left = agenda.changes(&state.own.mapping).len();
    for &PendingJob { base, goal, .. } in changes {
        let Some(point) = agenda.courses.get(base).point(&state.row(base)) else {
            // The base is foreign, so the agenda omits its changes.
            report.left += 1;
            continue;
        };
        if point.done < goal {
            // The agenda still has the change, so it is already counted as left.
            continue;
        }
        // A change counts as made when the replicas were seen with it.
        match state.own.jobs.made.get(&base) {
            Some(&made) if made >= goal => report.done += 1,
            Some(_) => report.left += 1,
            // A row that only somebody else has linked counts as neither made nor left.
            None => {}
        }
    }
    let mapping = &state.own.mapping;
    report.down_in_mapping = state.silent();
    report.down_in_mapping.retain(|service| mapping.managed_bases(service).next().is_some());
    report.under_replicated = agenda.under_replicated(mapping, &report.down_in_mapping);
    with_outcomes(report, state)
}
