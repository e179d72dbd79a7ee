//! The jobs that have not begun, and their start in batches.

use std::collections::{BTreeSet, VecDeque};

use super::agenda::{Agenda, PendingJob};
use crate::cluster::Base;
use crate::plan::course::Course;
use crate::run::bases::directory::InMeta0;
use crate::run::bases::outcomes::record;
use crate::run::bases::state::{Handle, State};
use crate::run::job::{Job, Outcome, PARTS};

/// The number of batches that can be under way: adding, dropping, and removing.
const OPEN_BATCHES: usize = 3;

/// The jobs that have not begun.
pub(super) struct Queue {
    jobs: VecDeque<PendingJob>,
    /// The bases of which a change has begun.
    begun: BTreeSet<Base>,
}

impl Queue {
    /// Queues the jobs of all bases, or of `only` some, and adds them to the progress.
    pub(super) fn new(agenda: &Agenda, state: &mut State, only: Option<&BTreeSet<Base>>) -> Self {
        let mut jobs = agenda.jobs(&state.own.mapping, max_active(state));
        if let Some(bases) = only {
            jobs.retain(|job| bases.contains(&job.base));
        } else {
            // The link of the missing bases, or a link of an earlier run, has made the other
            // changes.
            let open = jobs.iter().filter(|job| job.is_change()).count();
            let made = state.progress.changes.saturating_sub(open);
            state.progress.begun = made;
            state.progress.done = made;
        }
        state.progress.parts += jobs.iter().map(parts).sum::<usize>();
        Self { jobs, begun: BTreeSet::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Starts the next jobs of one wave. A job waits while its base is still changing.
    pub(super) fn start_batch(&mut self, handle: &Handle, agenda: &Agenda) {
        let Some(&PendingJob { wave, .. }) = self.jobs.front() else { return };
        let mut room = self.room(handle);
        let mut waiting = Vec::new();
        while room > 0
            && self.jobs.front().is_some_and(|job| job.wave == wave)
            && let Some(job) = self.jobs.pop_front()
        {
            if handle.with(|state| state.own.jobs.active.contains(&job.base)) {
                waiting.push(job);
                continue;
            }
            let course = agenda.courses.get(job.base);
            if handle.with(|state| self.is_needless(state, &job, &course)) {
                handle.with(|state| count_skipped(state, &job, &course));
            } else {
                self.start(handle, agenda, job, course);
                room -= 1;
            }
        }
        for job in waiting.into_iter().rev() {
            self.jobs.push_front(job);
        }
    }

    /// The number of jobs that may start now.
    fn room(&self, handle: &Handle) -> usize {
        handle.lock(|exchange, state| {
            let is_busy = exchange.has_unsent() || state.own.jobs.active.len() > max_active(state);
            if is_busy || state.stop.is_some() {
                return 0;
            }
            self.batch_size(state.options.batch)
        })
    }

    /// The size of the next batch. A small remainder of the wave joins the batch, which saves a
    /// link.
    fn batch_size(&self, usual: usize) -> usize {
        let largest = usual.saturating_add(usual / 2);
        let wave_at = |place| self.jobs.get(place).map(|job| job.wave);
        let wave_fits = wave_at(largest) != wave_at(0);
        if wave_fits { largest } else { usual }
    }

    /// Whether the base is damaged, or an earlier job has done the work of this job or is stuck.
    fn is_needless(&self, state: &State, job: &PendingJob, course: &Course) -> bool {
        let jobs = &state.own.jobs;
        if jobs.outcomes.get(&job.base).is_some_and(Outcome::is_damaged) {
            return true;
        }
        if !self.begun.contains(&job.base) {
            return false;
        }
        jobs.stuck(job.base).is_some() || is_done(state, job, course)
    }

    fn start(&mut self, handle: &Handle, agenda: &Agenda, pending: PendingJob, course: Course) {
        let PendingJob { base, goal, wave } = pending;
        handle.lock(|exchange, state| {
            state.own.jobs.last_event = exchange.now;
            state.own.jobs.active.insert(base);
        });
        if pending.is_change() {
            self.begun.insert(base);
        }
        let needed = handle.with(|state| agenda.needed_services(&state.row(base)));
        handle.start(wave.unwrap_or(0), |handle| {
            set_deadline(&handle, base);
            let directory = InMeta0::new(&handle, base);
            let job = Job::new(directory, course, agenda.kind(base), goal, parts(&pending))
                .keeping(needed);
            Box::pin(async move { record(&handle, base, job.carry_out().await) })
        });
    }
}

/// The number of bases in all batches that can be under way.
const fn max_active(state: &State) -> usize {
    state.options.batch.saturating_mul(OPEN_BATCHES)
}

/// The number of parts that a job has in the progress.
const fn parts(job: &PendingJob) -> usize {
    if job.is_change() { PARTS } else { 1 }
}

/// Whether the mapping shows the goal of a job.
fn is_done(state: &State, job: &PendingJob, course: &Course) -> bool {
    let row = state.row(job.base);
    course.point(&row).is_some_and(|point| point.done >= job.goal)
}

/// Counts a job that doesn't start in the progress.
fn count_skipped(state: &mut State, job: &PendingJob, course: &Course) {
    state.progress.parts_done += parts(job);
    if job.is_change() {
        state.progress.begun += 1;
        if is_done(state, job, course) {
            state.progress.done += 1;
        }
    }
}

/// Sets the deadline of a new task. A base that is stuck gets only the time that its last job has left.
fn set_deadline(handle: &Handle, base: Base) {
    let time_left = handle.with(|state| state.own.jobs.stuck(base).map(|stuck| stuck.time_left));
    match time_left {
        Some(time) => handle.set_time_left(time),
        None => handle.renew_deadline(),
    }
}
