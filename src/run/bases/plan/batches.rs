//! The main task of a run: it starts the jobs in batches, and sends one link for all that wait.
//!
//! A move needs two links, one to add a service and one to drop another. The next batch begins
//! while a link is under way. So each link adds the services of one batch, and drops those of the
//! batch before.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::agenda::{Agenda, PendingJob};
use crate::cluster::Base;
use crate::run::bases::directory::InMeta0;
use crate::run::bases::outcomes::{record, with_outcomes};
use crate::run::bases::state::{Handle, State};
use crate::run::bases::{link, meta0, running};
use crate::run::engine::{MAIN, WaitFor, hanging};
use crate::run::job::{Job, Outcome, PARTS};
use crate::run::report::{Hindrance, RunReport};
use crate::run::times::{BATCH_LULL, BATCH_WAIT, LINK_TIME};

/// The number of batches that can be under way: adding, dropping, and removing.
const OPEN_BATCHES: usize = 3;

/// The number of times that a run returns to unfinished bases. A return renews no deadline.
const RETURNS: usize = 2;

/// Carries out an agenda on a namespace that has passed the checks.
pub(super) async fn carry_out(handle: &Handle, agenda: &Agenda) -> RunReport {
    let changes = handle.with(|state| agenda.changes(&state.own.mapping));
    handle.with(|state| (state.progress.changes, state.own.may_link) = (changes.len(), true));
    if prepare(handle, agenda).await.is_ok() {
        let mut only = None;
        for _ in 0..=RETURNS {
            work(handle, agenda, only.as_ref()).await;
            only = unfinished(handle, agenda).await;
            if only.is_none() {
                break;
            }
        }
    }
    if handle.with(|state| state.needs_flush || !state.report.unflushed.is_empty()) {
        link::flush(handle).await;
    }
    // The receivers of a killed run stay in meta0 until its copies can't arrive.
    let earlier = handle.with(|state| state.own.masterless.earlier_receivers());
    let end = |state: &State| {
        earlier
            .iter()
            .try_fold(Duration::ZERO, |end, it| Some(end.max(state.late.earlier_copy_end(it)?)))
    };
    handle
        .wait(WaitFor::LateRequest, |state, now| {
            end(state).filter(|&end| now < end && state.stop.is_none())
        })
        .await;
    let obsolete = handle.lock(|exchange, state| {
        let has_ended = end(state).is_some_and(|end| end <= exchange.now);
        state.own.masterless.obsolete(|service| has_ended && !state.late.has_copy(service))
    });
    if !handle.with(|state| state.report.failure.is_some()) {
        // If the properties can't be deleted, the report has the failure, and the next run deletes
        // them.
        _ = meta0::record(handle, obsolete).await;
    }
    report(handle, agenda, &changes)
}

/// Completes a link that an earlier run may have left unfinished, and links the missing bases.
async fn prepare(handle: &Handle, agenda: &Agenda) -> Result<(), Hindrance> {
    if agenda.is_resumed || handle.with(|state| state.stop.is_none()) {
        // Each job asks a proxy to confirm its row.
        link::flush(handle).await;
    }
    if agenda.is_resumed {
        // The last link of the earlier run would overlap with ours.
        if handle.with(|state| state.own.meta0.listed < LINK_TIME) {
            handle.sleep(LINK_TIME.saturating_sub(handle.now())).await;
            meta0::list(handle).await?;
        }
        link::announce(handle, &handle.with(|state| agenda.last_links(&state.own.mapping))).await;
    }
    if handle.with(|state| state.stop.is_some()) {
        return Ok(());
    }
    let receivers = handle.with(|state| {
        let receivers = agenda.restoring_receivers(state);
        state.own.masterless.add_receivers(&receivers)
    });
    meta0::record(handle, receivers.into_iter().collect()).await?;
    let missing = handle.with(|state| agenda.missing(state));
    if missing.is_empty() {
        return Ok(());
    }
    // No base shows that an earlier run has sent this link.
    handle.with(|state| state.late.add_earlier_link());
    link::link(handle, missing).await
}

/// Does the jobs of all bases, or of `only` some.
async fn work(handle: &Handle, agenda: &Agenda, only: Option<&BTreeSet<Base>>) {
    let items = handle.with(|state| {
        let mut items =
            agenda.items(&state.own.mapping, state.options.batch.saturating_mul(OPEN_BATCHES));
        items.retain(|item| only.is_none_or(|bases| bases.contains(&item.base)));
        state.progress.parts += items.iter().map(parts).sum::<usize>();
        if only.is_none() {
            // The link of the missing bases, or a link of an earlier run, has made the other
            // changes.
            let open = items.iter().filter(|item| item.wave.is_some()).count();
            let made = state.progress.changes.saturating_sub(open);
            (state.progress.begun, state.progress.done) = (made, made);
        }
        items
    });
    let mut queue = Queue { items, begun: BTreeSet::new() };
    loop {
        running::renew(handle).await;
        if handle.with(|state| state.is_renewal_due()) {
            link::renew(handle).await;
        }
        if handle.with(|state| state.needs_flush && !state.report.unflushed.is_empty()) {
            link::flush(handle).await;
        }
        let links = handle.with(|state| std::mem::take(&mut state.own.jobs.links));
        if links.is_empty() {
            _ = meta0::refresh(handle).await;
        }
        queue.start_batch(handle, agenda);
        if !links.is_empty() {
            let tasks: Vec<_> = links.iter().map(|link| link.task).collect();
            let links = links.into_iter().map(|link| (link.base, link.permit)).collect();
            let result = link::link(handle, links).await;
            handle.lock(|exchange, state| {
                state.own.jobs.linked.extend(tasks.iter().map(|&task| (task, result.clone())));
                exchange.woken.extend(tasks);
                state.own.jobs.last_event = exchange.now;
            });
        }
        if handle.with(|state| {
            state.own.jobs.active.is_empty() && (queue.items.is_empty() || state.stop.is_some())
        }) {
            return handle.with(|state| state.report.stopped |= !queue.items.is_empty());
        }
        wait_for_jobs(handle).await;
    }
}

const fn parts(item: &PendingJob) -> usize {
    if item.wave.is_some() { PARTS } else { 1 }
}

/// Waits until all jobs wait for a link, or until the others are late.
async fn wait_for_jobs(handle: &Handle) {
    let (start, mut alarm) = (handle.now(), Duration::ZERO);
    handle
        .until(|exchange, state| {
            let now = exchange.now;
            let is_lull = !exchange.has_unsent()
                && now >= state.own.jobs.last_event.max(start).saturating_add(BATCH_LULL);
            let is_overdue = !state.own.jobs.links.is_empty()
                && now >= state.own.jobs.first_link.saturating_add(BATCH_WAIT);
            if now >= alarm {
                alarm = now.saturating_add(BATCH_LULL / 4);
                exchange.set_alarm(alarm, MAIN);
            }
            let is_ready =
                state.own.jobs.links.len() == state.own.jobs.active.len() || state.is_renewal_due();
            (is_ready
                || is_lull
                || is_overdue
                || state.own.jobs.links.is_empty() && state.is_list_due(now))
            .then_some(())
        })
        .await;
}

/// The jobs that have not begun.
struct Queue {
    items: VecDeque<PendingJob>,
    /// The bases of which a change has begun.
    begun: BTreeSet<Base>,
}

impl Queue {
    /// The size of the next batch. A small remainder of the wave joins the batch, which saves a
    /// link.
    fn size(&self, batch: usize) -> usize {
        let most = batch.saturating_add(batch / 2);
        let wave_at = |at| self.items.get(at).map(|item| item.wave);
        if wave_at(most) == wave_at(0) { batch } else { most }
    }

    /// Starts the next jobs of one wave. A job waits while its base is still changing.
    fn start_batch(&mut self, handle: &Handle, agenda: &Agenda) {
        let mut room = handle.lock(|exchange, state| {
            let batch = state.options.batch;
            let is_full = exchange.has_unsent()
                || state.own.jobs.active.len() > batch.saturating_mul(OPEN_BATCHES);
            if is_full || state.stop.is_some() { 0 } else { self.size(batch) }
        });
        let (wave, mut waiting) = (self.items.front().map(|item| item.wave), Vec::new());
        while room > 0
            && let Some(item) = self.items.pop_front_if(|item| Some(item.wave) == wave)
        {
            if handle.with(|state| state.own.jobs.active.contains(&item.base)) {
                waiting.push(item);
            } else if self.start(handle, agenda, item) {
                room -= 1;
            }
        }
        waiting.into_iter().rev().for_each(|item| self.items.push_front(item));
    }

    /// Starts a job, unless an earlier one has done its work or is stuck.
    fn start(&mut self, handle: &Handle, agenda: &Agenda, item: PendingJob) -> bool {
        let PendingJob { base, goal, wave } = item;
        let course = agenda.courses.get(base);
        let is_needed = handle.lock(|exchange, state| {
            let outcome = state.own.jobs.outcomes.get(&base);
            let is_stuck = outcome.is_some_and(|it| it.hindrance.is_some());
            let is_done = course.point(&state.row(base)).is_some_and(|it| it.done >= goal);
            if self.begun.contains(&base) && (is_stuck || is_done)
                || outcome.is_some_and(Outcome::is_damaged)
            {
                state.progress.parts_done += parts(&item);
                state.progress.begun += usize::from(wave.is_some());
                state.progress.done += usize::from(wave.is_some() && is_done);
                return false;
            }
            state.own.jobs.last_event = exchange.now;
            state.own.jobs.active.insert(base)
        });
        if is_needed {
            self.begun.extend(wave.map(|_| base));
            let kind = agenda.kind(base);
            handle.start(wave.unwrap_or(0), |handle| {
                let left = handle.with(|state| {
                    let stuck =
                        state.own.jobs.outcomes.get(&base).filter(|it| it.hindrance.is_some());
                    stuck.map(|it| it.time_left)
                });
                match left {
                    Some(left) => handle.set_time_left(left),
                    None => handle.renew_deadline(),
                }
                let job = Job::new(InMeta0::new(&handle, base), course, kind, goal, parts(&item));
                Box::pin(async move { record(&handle, base, job.carry_out().await) })
            });
        }
        is_needed
    }
}

/// The bases for which another attempt makes sense: a service that they lacked is back, or an
/// overlapping link has undone their change. `None` if there are none.
async fn unfinished(handle: &Handle, agenda: &Agenda) -> Option<BTreeSet<Base>> {
    if handle.with(|state| state.stop.is_some()) {
        return None;
    }
    if !handle.with(|state| state.own.jobs.outcomes.is_empty()) {
        let silent = handle.with(|state| &state.silent() - &state.services.hanging);
        hanging::probe(handle, &Vec::from_iter(silent)).await;
    }
    meta0::list(handle).await.ok()?;
    let bases = handle.with(|state| {
        let silent = state.silent();
        let is_possible = |it: &Outcome| {
            !it.lacked.is_subset(&silent) && !it.time_left.is_zero() && !it.is_damaged()
        };
        let open = agenda.changes(&state.own.mapping).into_iter().map(|item| item.base);
        let mut bases: BTreeSet<_> = open
            .filter(|base| {
                state.own.jobs.outcomes.get(base).is_none_or(|it| it.hindrance.is_none())
            })
            .collect();
        bases.extend(
            state.own.jobs.outcomes.iter().filter(|(_, it)| is_possible(it)).map(|(base, _)| base),
        );
        bases
    });
    (!bases.is_empty()).then_some(bases)
}

/// `changes` are the planned changes of this run. A change counts as made when the replicas were
/// seen with it. A row that only somebody else has linked counts as neither made nor left.
fn report(handle: &Handle, agenda: &Agenda, changes: &[PendingJob]) -> RunReport {
    handle.with(|state| {
        for base in agenda.foreign(state) {
            state.own.jobs.outcomes.insert(
                base,
                Outcome { hindrance: Some(Hindrance::Foreign), ..Outcome::default() },
            );
        }
        let mut report = std::mem::take(&mut state.report);
        report.left = agenda.changes(&state.own.mapping).len();
        for &PendingJob { base, goal, .. } in changes {
            match (agenda.courses.get(base).point(&state.row(base)), state.own.jobs.made.get(&base))
            {
                (Some(point), _) if point.done < goal => {}
                (Some(_), Some(&made)) if made >= goal => report.done += 1,
                (Some(_), None) => {}
                _ => report.left += 1,
            }
        }
        with_outcomes(report, state)
    })
}
