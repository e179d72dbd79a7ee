//! The task for one container: it reads the directory, and applies the operation.

mod claim;
mod leftovers;
mod moving;
mod rebuild;
mod receiver;
mod subject;

use std::collections::BTreeMap;

use self::moving::move_away;
use self::rebuild::rebuild;
use self::subject::{Attempt, Subject};
use super::container::Container;
use super::event::{ContainerOutcome as Outcome, Handled};
use super::index::Change;
use super::operation::Operation;
use super::reference::{self, Found};
use super::state::{Handle, Known};
use crate::proxy::{ContainerId, DatabaseId};
use crate::run::engine::{diagnose, persist};
use crate::run::report::Hindrance;
use crate::run::times::POLL;

/// Returns `None` if the run stops before the operation has begun.
pub(super) async fn visit(
    handle: &Handle,
    operation: &Operation,
    container: &Container,
) -> Option<Handled> {
    let id = match occupy(handle, container).await {
        Ok(id) => id,
        Err(outcome) => return Some(without_details(container, outcome)),
    };
    handle.renew_deadline();
    let mut subject = Subject::new(handle, container, id);
    let mut outcome = match Box::pin(apply(&mut subject, operation)).await {
        Ok(outcome) => outcome,
        Err(early_outcome) => Some(early_outcome),
    };
    let mut restart = Vec::new();
    if let Some(Outcome::Stuck { reason, .. }) = &mut outcome {
        restart = explain(&subject, operation, reason).await;
    }
    if outcome == Some(Outcome::Elsewhere) {
        count_unlisted(&subject);
    }
    let known = vacate(handle, id);
    Some(Handled {
        container: id.to_string(),
        name: known.and_then(|known| known.name),
        restart,
        renamed: Vec::from_iter(subject.renamed),
        old_copies: subject.old_copies,
        newer_copies: subject.newer_copies,
        earlier_copies: Vec::from_iter(subject.earlier_copies),
        kept_after_restarts: Vec::from_iter(subject.kept_after_restarts),
        index_failure: subject.index_failure.map(|failure| failure.to_string()),
        ..without_details(container, outcome?)
    })
}

/// Counts the services of a container that the conscience doesn't list. Only the conscience knows
/// which address an ID has, so any of them can be the service of the operation.
fn count_unlisted(subject: &Subject<'_>) {
    let row = subject.known().row();
    subject.handle.with(|state| {
        for service in row {
            if state.own.services.get(&service).is_none() {
                *state.report.unlisted.entry(service).or_default() += 1;
            }
        }
    });
}

/// The result for a container of which nothing was read.
fn without_details(container: &Container, outcome: Outcome) -> Handled {
    Handled {
        container: container.id().map_or_else(|| container.to_string(), |id| id.to_string()),
        sequence: container.sequence.filter(|sequence| *sequence != 1),
        name: None,
        outcome,
        old_copies: BTreeMap::new(),
        newer_copies: BTreeMap::new(),
        earlier_copies: Vec::new(),
        kept_after_restarts: Vec::new(),
        index_failure: None,
        restart: Vec::new(),
        renamed: Vec::new(),
    }
}

async fn apply(subject: &mut Subject<'_>, operation: &Operation) -> Attempt<Option<Outcome>> {
    match operation {
        Operation::Move { from, to } => Box::pin(move_away(subject, from, to.as_ref())).await,
        Operation::Rebuild { service } => rebuild(subject, service.as_ref()).await,
        Operation::Index { service, remove_stray } => {
            let outcome = index(subject, service).await?;
            if *remove_stray && matches!(outcome, Outcome::Orphan | Outcome::Stray) {
                remove_stray_entry(subject, service).await;
            }
            Ok(Some(outcome))
        }
    }
}

/// Replaces the hindrance of a stuck container by its root cause. Returns the services to restart.
async fn explain(
    subject: &Subject<'_>,
    operation: &Operation,
    reason: &mut Hindrance,
) -> Vec<String> {
    let row = subject.known().row();
    let mut members = row.clone();
    if let Operation::Move { from, .. } = operation {
        members.insert(from.clone());
    }
    let dropped = &members - &row;
    let (cause, mut restart) =
        diagnose(subject.handle, subject.database(), reason.clone(), &members, &dropped).await;
    if matches!(cause, Hindrance::NoMaster | Hindrance::Failed { .. }) {
        // A receiver that was taken back is not in the row, but can have left an orphan node or an empty file.
        restart.extend(subject.suspects.iter().cloned());
    }
    *reason = cause;
    Vec::from_iter(restart)
}

/// Reads the reference of a container. A list can name it twice, and then one task waits for the other.
async fn occupy(handle: &Handle, container: &Container) -> Attempt<ContainerId> {
    loop {
        let Found { id, known } = look_up(handle, container).await?;
        let is_occupied = handle.with(|state| state.own.references.contains_key(&id));
        if !is_occupied {
            handle.with(|state| state.own.references.insert(id, known));
            return Ok(id);
        }
        handle.sleep(POLL).await;
    }
}

/// Forgets a container, so that another task can occupy it. Returns what was known of it.
fn vacate(handle: &Handle, id: ContainerId) -> Option<Known> {
    handle.with(|state| {
        state.late.forget_row(DatabaseId::Container(id));
        state.own.references.remove(&id)
    })
}

/// Reads the reference of a container. An ID without a reference gets an empty one, since a deleted
/// container can still have files and index entries.
async fn look_up(handle: &Handle, container: &Container) -> Attempt<Found> {
    if let Some(found) = persist(handle, || reference::find(handle, container)).await? {
        return Ok(found);
    }
    let id = container.id().ok_or(Outcome::Unknown)?;
    Ok(Found { id, known: Known::default() })
}

/// Adds a container to the index of a service that has a file of it, if it belongs there.
async fn index(subject: &mut Subject<'_>, service: &str) -> Attempt<Outcome> {
    if !is_linked_to(subject, service) {
        // The answer may have come from a replica of the base that is behind.
        subject.refresh().await?;
    }
    if subject.known().links.is_empty() {
        return Ok(Outcome::Orphan);
    }
    if !is_linked_to(subject, service) {
        return Ok(Outcome::Stray);
    }
    subject.update_index(service, Change::Add).await;
    if subject.index_failure.is_some() { Ok(Outcome::Unindexed) } else { Ok(Outcome::Indexed) }
}

/// Whether the directory names a service for the container, and for its sequence number if it has one.
fn is_linked_to(subject: &Subject<'_>, service: &str) -> bool {
    let sequence = subject.container.sequence.map(i64::from);
    subject.known().links.iter().any(|link| {
        let has_sequence = sequence.is_none_or(|sequence| sequence == link.seq);
        link.host == service && has_sequence
    })
}

/// Deletes the entry of a stray file from the index of its service.
async fn remove_stray_entry(subject: &mut Subject<'_>, service: &str) {
    // The files of all sequence numbers share one entry.
    let is_needed = subject.known().row().contains(service);
    if is_needed || subject.is_dry() {
        return;
    }
    if subject.entry().is_none() {
        subject.handle.with(|state| state.own.nameless.insert(subject.id));
    }
    subject.update_index(service, Change::Delete).await;
}
