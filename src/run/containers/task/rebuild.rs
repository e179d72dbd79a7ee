//! Brings the missing and the stale copies of one container up to date, as the repair of an audit does.

use std::collections::BTreeMap;

use super::claim;
use super::subject::{Attempt, Subject, refuse_down};
use crate::plan::course::Peers;
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::job::{Files, Job, Properties};

/// Returns `None` if the run stops before the repair.
pub(super) async fn rebuild(
    subject: &mut Subject<'_>,
    service: Option<&String>,
) -> Attempt<Option<Outcome>> {
    let claimed = claim::unfinished(subject).await?;
    let row = subject.row()?;
    let is_suspect = claimed.is_some() || subject.known().damage.is_some();
    if !is_suspect && is_selected(&row, service) && is_intact(subject, &row).await? {
        return Ok(Some(Outcome::Intact));
    }
    // Any other result needs a row from a base that is up to date.
    subject.refresh().await?;
    let row = subject.row()?;
    if row.is_empty() {
        claim::sweep(subject).await?;
        return Ok(Some(subject.gone()));
    }
    if let Some(from) = claimed {
        let leaves_service = service == Some(&from);
        if leaves_service || is_selected(&row, service) {
            return Err(Outcome::Busy { from });
        }
    }
    if !is_selected(&row, service) {
        return Ok(Some(Outcome::Elsewhere));
    }
    let files = subject.files(&row).await?;
    match repair(subject, &row, &files).await {
        Err(outcome) if subject.is_deleted(&outcome).await => Ok(Some(Outcome::Deleted)),
        result => result,
    }
}

/// Whether the rebuild of a service, or of all services, applies to a container with this row.
fn is_selected(row: &Peers, service: Option<&String>) -> bool {
    match service {
        Some(service) => row.contains(service),
        None => !row.is_empty(),
    }
}

/// Whether each service of the row has a file that is up to date.
async fn is_intact(subject: &Subject<'_>, row: &Peers) -> Attempt<bool> {
    let files = subject.files(row).await?;
    Ok(files.held == *row && stale(subject, row).await?.is_empty())
}

async fn repair(subject: &mut Subject<'_>, row: &Peers, files: &Files) -> Attempt<Option<Outcome>> {
    refuse_down(row, files)?;
    // Up to OpenIO 7, reading a copy creates the missing files.
    let lacking = if files.held == *row { stale(subject, row).await? } else { row - &files.held };
    if lacking.is_empty() && subject.known().damage.is_none() {
        return Ok(Some(Outcome::Intact));
    }
    subject.admit(row, files).await?;
    if !subject.is_dry() {
        let Some(result) = Box::pin(Job::repair(subject.directory(), Peers::new())).await else {
            return Ok(None);
        };
        subject.old_copies.extend(result.old_copies);
        subject.renamed.extend(result.renamed);
        if let Some(hindrance) = result.hindrance {
            return Err(hindrance.into());
        }
    }
    Ok(Some(Outcome::Rebuilt { services: Vec::from_iter(lacking) }))
}

/// The services whose files are empty, lack a write of another file, or have other peers than the row.
async fn stale(subject: &Subject<'_>, row: &Peers) -> Attempt<Peers> {
    let mut copies = BTreeMap::new();
    for service in row {
        if let Some(copy) = read(subject, service).await? {
            copies.insert(service, copy);
        }
    }
    let is_current = |copy: &Properties| {
        let has_right_peers = copy.peers.as_ref().is_none_or(|peers| peers == row);
        has_right_peers && copies.values().all(|other| copy.has_all_of(other))
    };
    let mut stale = Peers::new();
    for service in row {
        if copies.get(service).is_some_and(is_current) {
            continue;
        }
        // Clients write meanwhile, so a copy that was read before the others is read again.
        let latest = read(subject, service).await?;
        if !latest.as_ref().is_some_and(is_current) {
            stale.insert(service.clone());
        }
    }
    Ok(stale)
}

async fn read(subject: &Subject<'_>, service: &str) -> Attempt<Option<Properties>> {
    Ok(subject.content(service).await?.and_then(|system| Properties::new(&system)))
}
