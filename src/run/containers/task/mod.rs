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
use super::operation::Operation;
use super::reference;
use super::state::Handle;
use super::state::Known;
use crate::plan::Peers;
use crate::proxy::{ContainerId, DatabaseId};
use crate::run::engine::{diagnose, persist};
use crate::run::times::POLL;

/// Returns `None` if the run stops before the operation has begun.
pub(super) async fn visit(
    handle: &Handle,
    operation: &Operation,
    container: &Container,
) -> Option<Handled> {
    let sequence = container.sequence.filter(|sequence| *sequence != 1);
    let unseen = |outcome| Handled {
        container: container.id().map_or_else(|| container.to_string(), |id| id.to_string()),
        sequence,
        name: None,
        outcome,
        old_copies: BTreeMap::new(),
        index_failure: None,
        restart: Vec::new(),
        renamed: Vec::new(),
    };
    let id = match occupy(handle, container).await {
        Ok(id) => id,
        Err(outcome) => return Some(unseen(outcome)),
    };
    handle.renew_deadline();
    let mut subject = Subject {
        handle,
        container,
        id,
        old_copies: BTreeMap::new(),
        renamed: Peers::new(),
        index_failure: None,
    };
    let outcome = match operation {
        Operation::Move { from, to } => move_away(&mut subject, from, to.as_ref()).await,
        Operation::Rebuild { service } => rebuild(&mut subject, service.as_ref()).await,
        Operation::Index { service, remove_stray } => {
            index(&mut subject, service, *remove_stray).await.map(Some)
        }
    };
    let mut outcome = outcome.unwrap_or_else(Some);
    let restart = explain(&subject, operation, outcome.as_mut()).await;
    let known = handle.with(|state| {
        state.late.forget_row(DatabaseId::Container(id));
        state.own.references.remove(&id)
    });
    Some(Handled {
        container: id.to_string(),
        sequence,
        name: known.and_then(|known| known.name),
        outcome: outcome?,
        restart,
        renamed: Vec::from_iter(subject.renamed),
        old_copies: subject.old_copies,
        index_failure: subject.index_failure.map(|failure| failure.to_string()),
    })
}

/// Replaces the hindrance of a stuck container by its root cause. Returns the services to restart.
async fn explain(
    subject: &Subject<'_>,
    operation: &Operation,
    outcome: Option<&mut Outcome>,
) -> Vec<String> {
    let Some(Outcome::Stuck { reason, .. }) = outcome else { return Vec::new() };
    let row = subject.known().row();
    let mut members = row.clone();
    if let Operation::Move { from, .. } = operation {
        members.insert(from.clone());
    }
    let dropped = &members - &row;
    let restart;
    (*reason, restart) = diagnose(
        subject.handle,
        DatabaseId::Container(subject.id),
        reason.clone(),
        &members,
        &dropped,
    )
    .await;
    Vec::from_iter(restart)
}

/// Reads the reference of a container. A list can name it twice, and then one task waits for the other.
async fn occupy(handle: &Handle, container: &Container) -> Attempt<ContainerId> {
    loop {
        let show = || reference::find(handle, container);
        let deleted = container.id().map(|id| (id, Known::default()));
        let (id, known) = persist(handle, show).await?.or(deleted).ok_or(Outcome::Unknown)?;
        if !handle.with(|state| state.own.references.contains_key(&id)) {
            handle.with(|state| state.own.references.insert(id, known));
            return Ok(id);
        }
        handle.sleep(POLL).await;
    }
}

/// Adds a container to the index of a service that has a file of it, if it belongs there.
async fn index(subject: &mut Subject<'_>, service: &str, remove_stray: bool) -> Attempt<Outcome> {
    let sequence = subject.container.sequence.map(i64::from);
    let is_held = |subject: &Subject<'_>| {
        let mut links = subject.known().links.into_iter();
        links.any(|link| link.host == service && sequence.is_none_or(|it| it == link.seq))
    };
    if !is_held(subject) {
        subject.refresh().await?;
    }
    if is_held(subject) {
        subject.index(service, true).await;
        return Ok(subject.index_failure.as_ref().map_or(Outcome::Indexed, |_| Outcome::Unindexed));
    }
    // The files of all sequence numbers share one entry.
    if remove_stray && !subject.is_dry() && !subject.known().row().contains(service) {
        if subject.entry().is_none() {
            subject.handle.with(|state| state.own.nameless.insert(subject.id));
        }
        subject.index(service, false).await;
    }
    Ok(if subject.known().links.is_empty() { Outcome::Orphan } else { Outcome::Stray })
}
