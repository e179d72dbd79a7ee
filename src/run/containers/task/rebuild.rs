//! Brings the missing and the stale copies of one container up to date, as the repair of an audit does.

use std::collections::BTreeMap;

use super::claim;
use super::subject::{Attempt, Subject};
use crate::plan::Peers;
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::job::{Files, Job, Properties};
use crate::run::report::Hindrance;

/// Returns `None` if the run stops before the repair.
pub(super) async fn rebuild(
    subject: &mut Subject<'_>,
    service: Option<&String>,
) -> Attempt<Option<Outcome>> {
    let is_meant = |row: &Peers| !row.is_empty() && service.is_none_or(|it| row.contains(it));
    let claimed = claim::unfinished(subject).await?;
    let row = subject.row()?;
    if claimed.is_none() && subject.known().damage.is_none() && is_meant(&row) {
        let files = subject.files(&row).await?;
        if files.held == row && stale(subject, &row).await?.is_empty() {
            return Ok(Some(Outcome::Intact));
        }
    }
    // Any other result needs a row from a base that is up to date.
    subject.refresh().await?;
    let row = subject.row()?;
    if row.is_empty() {
        return claim::sweep(subject).await.map(|()| Some(subject.gone()));
    }
    if let Some(from) = claimed.filter(|from| is_meant(&row) || Some(from) == service) {
        return Err(Outcome::Busy { from });
    }
    if !is_meant(&row) {
        return Ok(Some(Outcome::Elsewhere));
    }
    let files = subject.files(&row).await?;
    match repair(subject, &row, &files).await {
        Err(outcome) if subject.is_deleted(&outcome).await => Ok(Some(Outcome::Deleted)),
        result => result,
    }
}

async fn repair(subject: &mut Subject<'_>, row: &Peers, files: &Files) -> Attempt<Option<Outcome>> {
    if let Some(service) = row.difference(&files.up).next() {
        return Err(Hindrance::Down { service: service.clone() }.into());
    }
    // Up to OpenIO 7, reading a copy creates the missing files.
    let lacking = if files.held == *row { stale(subject, row).await? } else { row - &files.held };
    if lacking.is_empty() && subject.known().damage.is_none() {
        return Ok(Some(Outcome::Intact));
    }
    subject.admit(row, files).await?;
    if !subject.is_dry() {
        let Some(result) = Job::repair(subject.directory(), Peers::new()).await else {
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
        copies.extend(read(subject, service).await?.map(|copy| (service, copy)));
    }
    let is_current = |own: &Properties| {
        own.peers.as_ref().is_none_or(|peers| peers == row)
            && copies.values().all(|other| own.has_all_of(other))
    };
    let mut stale = Peers::new();
    for service in row {
        // Clients write meanwhile, so a copy that was read before the others is read again.
        if !copies.get(service).is_some_and(is_current)
            && !read(subject, service).await?.as_ref().is_some_and(is_current)
        {
            stale.insert(service.clone());
        }
    }
    Ok(stale)
}

async fn read(subject: &Subject<'_>, service: &str) -> Attempt<Option<Properties>> {
    Ok(subject.content(service).await?.and_then(|system| Properties::new(&system)))
}
