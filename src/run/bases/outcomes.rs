//! Collects the results of jobs for the report.

use std::collections::BTreeMap;

use super::state::{Handle, State};
use crate::cluster::Base;
use crate::run::job::Outcome;
use crate::run::report::{Hindrance, OldCopies, Retention, RunReport, StuckBase};

/// Records the end of a job. It has no outcome if the run stopped before it began.
pub(super) fn record(handle: &Handle, base: Base, outcome: Option<Outcome>) {
    handle.lock(|exchange, state| {
        state.own.jobs.active.remove(&base);
        state.own.jobs.last_event = exchange.now;
        let Some(mut outcome) = outcome else { return state.report.stopped = true };
        // A job that has had only the rest of an earlier job's time shows no cause of its own.
        if outcome.time_left.is_zero()
            && matches!(outcome.hindrance, Some(Hindrance::Failed { .. }))
            && let Some(Outcome { hindrance: hindrance @ Some(_), restart, .. }) =
                state.own.jobs.outcomes.remove(&base)
        {
            (outcome.hindrance, outcome.restart) = (hindrance, restart);
        }
        state.count_failure(outcome.hindrance.as_ref(), "bases", exchange.now);
        for service in &outcome.renamed {
            let bases = state.report.renamed.entry(service.clone()).or_default();
            bases.binary_search(&base).map_or_else(|place| bases.insert(place, base), drop);
        }
        if outcome.hindrance.is_none() {
            state.own.jobs.made.entry(base).and_modify(|made| *made = outcome.done);
        }
        if outcome.hindrance.is_some() || !outcome.old_copies.is_empty() {
            state.own.jobs.outcomes.insert(base, outcome);
        } else {
            state.own.jobs.outcomes.remove(&base);
        }
    });
}

/// Adds the bases that are stuck or have old copies to a report.
pub(super) fn with_outcomes(mut report: RunReport, state: &mut State) -> RunReport {
    let mut old_copies = BTreeMap::<(String, Retention), Vec<Base>>::new();
    for (base, outcome) in std::mem::take(&mut state.own.jobs.outcomes) {
        let (half_changed, restart) = (outcome.is_half_changed, Vec::from_iter(outcome.restart));
        report.stuck.extend(outcome.hindrance.map(|reason| StuckBase {
            base,
            reason,
            half_changed,
            restart,
        }));
        for key in outcome.old_copies {
            old_copies.entry(key).or_default().push(base);
        }
    }
    let old_copies = old_copies.into_iter();
    report.old_copies =
        old_copies.map(|((service, reason), bases)| OldCopies { service, reason, bases }).collect();
    report
}
