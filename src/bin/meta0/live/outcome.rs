//! Notes about what a run has left: stuck bases and old copies.

use std::collections::BTreeMap;

use meta0::{Hindrance, OldCopies, Retention, RunReport};

use crate::note::Note;
use crate::words::{agree, first_bases, first_names, plural};

const SLOW_COPY: &str = "raise proxy.outgoing.timeout.common on the proxies (30 s by default, at \
                         most 60), or lower --jobs";

/// A note for each reason why bases are stuck.
pub(crate) fn of_stuck(report: &RunReport) -> Vec<Note> {
    let mut notes = Vec::new();
    let mut by_reason = BTreeMap::<_, Vec<_>>::new();
    for stuck in &report.stuck {
        by_reason.entry(&stuck.reason).or_default().push(stuck.base);
    }
    // The messages of failed requests can differ for each base.
    let mut by_reason: Vec<_> = by_reason.into_iter().collect();
    by_reason.sort_by_key(|(_, bases)| usize::MAX - bases.len());
    let more: usize =
        by_reason.drain(by_reason.len().min(10)..).map(|(_, bases)| bases.len()).sum();
    notes.extend(by_reason.into_iter().map(|(reason, bases)| {
        let text = format!("{} ({}): {reason}", plural(bases.len(), "base"), first_bases(&bases));
        Note::with_hint("stuck", text, advice(reason))
    }));
    if more > 0 {
        let text = format!(
            "{} for other reasons",
            agree(more, "more base is stuck", "more bases are stuck")
        );
        notes.push(Note::with_hint("stuck", text, "--format json lists all"));
    }
    notes
}

fn advice(reason: &Hindrance) -> &'static str {
    match reason {
        Hindrance::Down { .. } | Hindrance::NoQuorum => {
            "repeat the command when the services are up, or make a new plan without them"
        }
        Hindrance::SlowCopy { .. } => SLOW_COPY,
        Hindrance::Kept { .. } => "save that copy if you need it. Then --remove-kept overwrites it",
        Hindrance::Dead => "start one of the services, or make a new plan with --dead recreate",
        Hindrance::Returned => {
            "`meta0 plan rest` with the present services makes a plan that copies the data"
        }
        Hindrance::OldAddress { .. } => "give the service its new address first",
        Hindrance::NoOldCopy | Hindrance::LastReplica | Hindrance::Foreign => {
            "a new plan from the present mapping can move these bases"
        }
        Hindrance::OtherPeers => "finish the plan that changes these bases, or take it back",
        _ => "see the logs of their services, and repeat the command",
    }
}

/// Notes about what is left over, although the bases are as planned.
pub(crate) fn remarks(report: &RunReport) -> Vec<Note> {
    let mut by_reason = BTreeMap::<_, (Vec<_>, usize)>::new();
    for OldCopies { service, reason, bases, .. } in &report.old_copies {
        let (services, count) = by_reason.entry(reason).or_default();
        services.push(service);
        *count += bases.len();
    }
    let notes = by_reason.into_iter().map(|(reason, (services, count))| {
        let (why, hint) = match reason {
            Retention::Kept => ("Such a copy may have data that its base lacks", "--remove-kept removes such copies"),
            Retention::PeerDown => (
                "A service that keeps the base is down",
                "repeat the command as soon as it is up: it then gets the new peers, and the old copies are removed",
            ),
            _ => ("Nothing can be removed from a service that is down", "if it returns, the same command removes its old copies"),
        };
        let copies = agree(count, "old copy stays", "old copies stay");
        Note::with_hint("old_copies", format!("{copies} on {}. {why}", first_names(services)), hint)
    });
    let slow = agree(report.slow_copies, "copy", "copies") + " ran into the time-out of the proxy";
    let is_named = report.stuck.iter().any(|it| matches!(it.reason, Hindrance::SlowCopy { .. }));
    let slow = (report.slow_copies > 0 && !is_named)
        .then(|| Note::with_hint("slow_copies", slow, SLOW_COPY));
    notes.chain(slow).collect()
}
