//! Removes the files that a deletion has missed because of a move. If the name of the container is used
//! again on such a service, its deleted objects return.

use super::subject::{Attempt, Subject};
use crate::plan::Peers;
use crate::proxy::DatabaseId;
use crate::run::containers::deletion::Deletion;
use crate::run::containers::system::{System, is_initialized};
use crate::run::database::only;
use crate::run::database::permit::{Leftovers, Remains, RemoveFile, Unlink};
use crate::run::engine::Retry;
use crate::run::job::{Files, Properties, Replicas};

/// Removes the files that have a permit, and records those that stay.
pub(super) async fn remove(subject: &mut Subject<'_>, left: &Leftovers) -> Attempt<()> {
    let (handle, services) = (subject.handle, &left.peers | &left.movers);
    let mut retry = Retry::brief();
    loop {
        let Files { up, held } = subject.files(&(&services - &subject.known().row())).await?;
        let mut gone = &up - &held;
        // An election after the deletion creates empty files.
        for service in &held - &left.movers {
            if read(subject, &service).await.is_some_and(|it| !is_initialized(&it)) {
                gone.insert(service);
            }
        }
        for service in &held {
            // A client can create the container again at any time.
            subject.read_again().await?;
            if let Some(permit) =
                RemoveFile::of_deleted(service, left, &subject.known().row(), &gone)
            {
                handle.change(permit.request(DatabaseId::Container(subject.id))).await;
            }
        }
        // The deletion may not have reached all peers yet.
        if held.is_empty() || !retry.again(handle).await {
            return subject.name_files(&services).await;
        }
    }
}

/// The leftovers of an earlier move, if the file of a service shows that this service is no peer.
pub(super) async fn behind(subject: &Subject<'_>, service: &str) -> Option<Leftovers> {
    let Properties { peers, receiver, .. } = Properties::new(&read(subject, service).await?)?;
    Some(Leftovers {
        peers: peers.filter(|peers| !peers.contains(service))?,
        movers: only(service),
        copied: receiver.into_iter().filter(|it| it == service).collect(),
    })
}

/// Takes back the link of a killed run, if the container was deleted just before. Such a row has no
/// claim, and its only file is a copy that was never in an election.
pub(super) async fn unlink(subject: &mut Subject<'_>, row: &Peers, files: &Files) -> Attempt<()> {
    let Some(holder) = files.held.first().filter(|_| files.held.len() == 1 && row.len() > 1) else {
        return Ok(());
    };
    let remains = Remains { dead: &files.up - &files.held, ..Remains::default() };
    if let Some(left) = behind(subject, holder).await
        && left.copied.contains(holder)
        && &left.peers | &left.copied == *row
        && let Some(permit) = Unlink::check(&left.peers, &remains)
    {
        Deletion { handle: subject.handle, id: subject.id }.unlink(permit).await?;
        remove(subject, &left).await?;
        return Err(subject.gone());
    }
    Ok(())
}

/// Reads a file, unless that would start an election, which gives the file to other services.
async fn read(subject: &Subject<'_>, service: &str) -> Option<System> {
    let id = DatabaseId::Base(subject.handle.with(|state| state.own.base_of(subject.id)));
    let base = Replicas { handle: subject.handle.copy(), id };
    if subject.is_dry() || !base.has_local_reads(subject.known().meta1.first()?).await {
        return None;
    }
    // A proxy answers without properties if the service has failed.
    subject.replicas().system(service).await.ok().filter(|it| Properties::new(it).is_some())
}
