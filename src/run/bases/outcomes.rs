//! Collects the results of jobs for the report.

use std::collections::BTreeMap;

use super::state::{Handle, Jobs, State};
use crate::cluster::Base;
use crate::run::job::Outcome;
use crate::run::report::{Hindrance, OldCopies, Retention, RunReport, StuckBase};

/// Records the end of a job. It has no outcome if the run stopped before it began.
pub(super) fn record(handle: &Handle, base: Base, outcome: Option<Outcome>) {
    handle.lock(|exchange, state| {
        state.own.jobs.active.remove(&base);
        state.own.jobs.last_event = exchange.now;
        let Some(mut outcome) = outcome else {
            state.report.stopped = true;
            return;
        };
        inherit_cause(&mut state.own.jobs, base, &mut outcome);
        state.count_failure(outcome.hindrance.as_ref(), "bases", exchange.now);
        for service in &outcome.renamed {
            add_base(&mut state.report.renamed, service, base);
        }
        for service in &outcome.kept_after_restarts {
            add_base(&mut state.report.kept_after_restarts, service, base);
        }
        for (service, table) in std::mem::take(&mut outcome.newer) {
            state.report.newer_copies.entry(service).or_default().insert(base, table);
            state.report.has_failed_database = true;
        }
        store(&mut state.own.jobs, base, outcome);
    });
}

/// A job that has had only the rest of an earlier job's time shows no cause of its own. So it takes
/// the cause of the earlier job.
fn inherit_cause(jobs: &mut Jobs, base: Base, outcome: &mut Outcome) {
    let has_failed = matches!(outcome.hindrance, Some(Hindrance::Failed { .. }));
    let ran_out_of_time = has_failed && outcome.time_left.is_zero();
    if ran_out_of_time
        && let Some(earlier) = jobs.outcomes.remove(&base)
        && earlier.hindrance.is_some()
    {
        outcome.hindrance = earlier.hindrance;
        outcome.restart = earlier.restart;
    }
}

/// Adds a base to the ascending bases of a service.
fn add_base(by_service: &mut BTreeMap<String, Vec<Base>>, service: &str, base: Base) {
    let bases = by_service.entry(service.to_owned()).or_default();
    if let Err(place) = bases.binary_search(&base) {
        bases.insert(place, base);
    }
}

/// Records the changes that a job has made, and keeps its outcome if the report has to name the base.
fn store(jobs: &mut Jobs, base: Base, outcome: Outcome) {
    let is_stuck = outcome.hindrance.is_some();
    if !is_stuck && let Some(made) = jobs.made.get_mut(&base) {
        *made = outcome.done;
    }
    if is_stuck || !outcome.old_copies.is_empty() {
        jobs.outcomes.insert(base, outcome);
    } else {
        jobs.outcomes.remove(&base);
    }
}

/// Adds the bases that are stuck or have old copies to a report.
pub(super) fn with_outcomes(mut report: RunReport, state: &mut State) -> RunReport {
    let mut old_copies = BTreeMap::<(String, Retention), Vec<Base>>::new();
    for (base, outcome) in std::mem::take(&mut state.own.jobs.outcomes) {
        if let Some(reason) = outcome.hindrance {
            report.stuck.push(StuckBase {
                base,
                reason,
                half_changed: outcome.is_half_changed,
                restart: Vec::from_iter(outcome.restart),
            });
        }
        for (service, reason) in outcome.old_copies {
            old_copies.entry((service, reason)).or_default().push(base);
        }
    }
    report.old_copies = old_copies
        .into_iter()
        .map(|((service, reason), bases)| OldCopies { service, reason, bases })
        .collect();
    report
}
