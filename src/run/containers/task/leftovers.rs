//! Removes the files that a deletion has missed because of a move. If the name of the container is used
//! again on such a service, its deleted objects return.

use super::subject::{Attempt, Subject};
use crate::plan::course::Peers;
use crate::run::containers::system::{System, is_initialized};
use crate::run::database::only;
use crate::run::database::permit::{Leftovers, Remains, RemoveFile, Unlink};
use crate::run::engine::Retry;
use crate::run::job::{Files, Properties};

/// Removes the files that have a permit, and records those that stay.
pub(super) async fn remove(subject: &mut Subject<'_>, left: &Leftovers) -> Attempt<()> {
    let services = &left.peers | &left.movers;
    let mut retry = Retry::brief();
    loop {
        let outside_row = &services - &subject.known().row();
        let files = subject.files(&outside_row).await?;
        let gone = without_data(subject, left, &files).await;
        for service in &files.held {
            // A client can create the container again at any time.
            subject.read_again().await?;
            let row = subject.known().row();
            if let Some(permit) = RemoveFile::of_deleted(service, left, &row, &gone) {
                subject.handle.change(permit.request(subject.database())).await;
            }
        }
        // The deletion may not have reached all peers yet.
        if files.held.is_empty() || !retry.again(subject.handle).await {
            return subject.name_files(&services).await;
        }
    }
}

/// The services without a file, or with an empty file. The files of the movers are not read.
async fn without_data(subject: &Subject<'_>, left: &Leftovers, files: &Files) -> Peers {
    let mut services = &files.up - &files.held;
    // An election after the deletion creates empty files.
    for service in &files.held - &left.movers {
        if read(subject, &service).await.is_some_and(|system| !is_initialized(&system)) {
            services.insert(service);
        }
    }
    services
}

/// The leftovers of an earlier move, if the file of a service shows that this service is no peer.
pub(super) async fn behind(subject: &Subject<'_>, service: &str) -> Option<Leftovers> {
    let system = read(subject, service).await?;
    let properties = Properties::new(&system)?;
    let peers = properties.peers?;
    if peers.contains(service) {
        return None;
    }
    let was_receiver = properties.receiver.as_deref() == Some(service);
    let copied = if was_receiver { only(service) } else { Peers::new() };
    Some(Leftovers { peers, movers: only(service), copied })
}

/// Takes back the link of a killed run, if the container was deleted just before. Such a row has no
/// claim, and its only file is a copy that was never in an election.
pub(super) async fn unlink(subject: &mut Subject<'_>, row: &Peers, files: &Files) -> Attempt<()> {
    let Some(holder) = files.held.first() else { return Ok(()) };
    if files.held.len() > 1 || row.len() <= 1 {
        return Ok(());
    }
    let Some(left) = behind(subject, holder).await else { return Ok(()) };
    let linked_row = &left.peers | &left.copied;
    if !left.copied.contains(holder) || linked_row != *row {
        return Ok(());
    }
    let remains = Remains { dead: &files.up - &files.held, ..Remains::default() };
    let Some(permit) = Unlink::check(&left.peers, &remains) else { return Ok(()) };
    subject.deletion().unlink(permit).await?;
    remove(subject, &left).await?;
    Err(subject.gone())
}

/// Reads a file, unless that would start an election, which gives the file to other services.
async fn read(subject: &Subject<'_>, service: &str) -> Option<System> {
    if subject.is_dry() || !subject.replicas().has_local_reads() {
        return None;
    }
    let system = subject.replicas().system(service).await.ok()?;
    // A proxy answers without properties if the service has failed.
    let has_properties = Properties::new(&system).is_some();
    if has_properties { Some(system) } else { None }
}
