//! Sends the requests of an action, and remembers what no look shows.

use super::directory::Directory;
use super::replicas::Replicas;
use crate::plan::course::Peers;
use crate::proxy::status::{self, is_silence};
use crate::proxy::{Answer, Cause, PeerAnswer, Request};
use crate::run::database::permit::{CopyFile, FetchFile, Link, Permitted, RemoveFile, StorePeers};
use crate::run::database::{Action, Copied, KeptCopies, Logs, Memory, Raise, Succession, only};
use crate::run::engine::Retry;
use crate::run::report::{Damage, Hindrance};

/// `up` are the services that answered in the look behind the action.
pub(super) async fn act(
    directory: &impl Directory,
    memory: &mut Memory,
    action: Action,
    up: &Peers,
) -> Result<(), Hindrance> {
    let replicas = directory.replicas();
    match action {
        Action::StorePeers(permit) => store_peers(replicas, memory, permit).await?,
        Action::Link(permit) => link(directory, memory, permit).await?,
        Action::Copy(permit) => {
            if permit.is_single() {
                record(directory, memory, Some(Damage::Checking(permit.sender().clone()))).await?;
            }
            copy(replicas, memory, permit).await?;
            // A copy takes long, and the next peers must not reach a new database with the same name.
            directory.refuse_deleted().await?;
        }
        Action::Fetch(permit) => fetch(replicas, memory, permit).await?,
        Action::Remove(permit) => remove(replicas, memory, permit).await?,
        Action::Announce(receiver) => {
            announce(replicas, receiver).await?;
            memory.has_announced = true;
        }
        Action::ForgetReceiver => {
            // The request can take effect even if it fails.
            memory.has_announced = false;
            announce(replicas, String::new()).await?;
        }
        Action::Raise(master) => {
            raise(replicas, master).await?;
            memory.raise = Raise::Done;
        }
        Action::Keep(services) if memory.is_recorded(&services) => {}
        Action::Keep(services) => {
            directory.keep(&KeptCopies::entries(&services, &memory.kept_after_restarts)).await?;
            memory.kept.extend(services);
        }
        Action::ReadLogs(services) => read_logs(replicas, memory, services).await?,
        Action::Leave(services) => {
            memory.trails.expect_leave(&services, replicas.has_local_reads());
            replicas.leave(&services, up).await?;
        }
        Action::Join(service) => _ = replicas.roles(&only(&service)).await?,
        Action::Load(receiver) => directory.load(&receiver).await?,
        // Any client that reads does this.
        Action::Create(service) => {
            replicas.handle.send(replicas.request(|base| Request::Load { base, service })).await;
        }
    }
    Ok(())
}

/// Makes the directory record the damage of a database, or that it has none.
pub(super) async fn record(
    directory: &impl Directory,
    memory: &mut Memory,
    damage: Option<Damage>,
) -> Result<(), Hindrance> {
    if memory.damage != damage {
        directory.record(damage.clone()).await?;
        memory.damage = damage;
    }
    Ok(())
}

async fn read_logs(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    services: Peers,
) -> Result<(), Hindrance> {
    let mut logs: Logs = services.iter().map(|service| (service.clone(), None)).collect();
    for (service, election) in replicas.elections(&services).await? {
        logs.insert(service, election.peers.map(|_| election.history));
    }
    memory.trails.follow(&logs, &replicas.returns(), None);
    Ok(())
}

fn expect_done(request: &Request, answer: Answer) -> Result<(), Hindrance> {
    if answer == Answer::Done { Ok(()) } else { Err(Hindrance::failed(request, answer)) }
}

async fn store_peers(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    permit: StorePeers,
) -> Result<(), Hindrance> {
    memory.forget_raise();
    if permit.forgets_receiver() {
        memory.has_announced = false;
    }
    if permit.changes_peers() {
        for lists in memory.lists.values_mut() {
            lists.insert(permit.peers());
        }
    }
    let (request, answer) = replicas.handle.change(permit.request(replicas.id)).await;
    expect_done(&request, answer)?;
    // The database now names its kept copies itself.
    memory.kept.clear();
    Ok(())
}

/// Stores the name of a receiver in the database. An empty name deletes the entry.
async fn announce(
    replicas: &Replicas<impl Send + 'static>,
    receiver: String,
) -> Result<(), Hindrance> {
    let request = replicas.request(|base| Request::Announce { base, receiver });
    let (request, answer) = replicas.handle.change(Permitted::property(replicas.id, request)).await;
    expect_done(&request, answer)
}

async fn link(
    directory: &impl Directory,
    memory: &mut Memory,
    permit: Link,
) -> Result<(), Hindrance> {
    let row = permit.new_row().clone();
    let kept = permit.kept().clone();
    memory.has_linked_witness |=
        row.difference(permit.old_row()).any(|added| memory.trails.is_witness(added));
    directory.link(permit).await?;
    if directory.row() != row {
        return Err(Hindrance::OtherPeers);
    }
    memory.confirmed = Some(row);
    memory.heirs.clear();
    memory.kept.extend(kept);
    Ok(())
}

async fn copy(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    permit: CopyFile,
) -> Result<(), Hindrance> {
    let sender = permit.sender().clone();
    let receiver = permit.receiver().clone();
    let overwrites = permit.overwrites();
    let is_only_file = permit.is_only_file();
    memory.forget_raise();
    let (request, answer) = replicas.handle.change(permit.request(replicas.id)).await;
    let failed = Hindrance::Failed {
        message: format!("admin/copy from {sender} to {receiver} failed: {answer}"),
    };
    // After a copy without a check, the move needs a fetch that asks for one.
    let is_unchecked = replicas.handle.with(|state| state.services.unchecking.contains(&sender));
    let checked = if is_unchecked { None } else { Some(sender.clone()) };
    match answer.cause() {
        None if answer == Answer::Done => {
            memory.copies.insert(receiver, Copied::Done);
            memory.checked = checked;
            memory.passed.extend(memory.checked.clone());
            Ok(())
        }
        Some(Cause::Timeout) => {
            replicas.handle.with(|state| state.report.slow_copies += 1);
            memory.copies.insert(receiver, Copied::Slow { overwrites });
            // The receiver becomes a peer only if a look shows that the file has arrived.
            memory.checked = if overwrites { None } else { checked };
            Err(Hindrance::Unanswered { request: request.action().to_owned() })
        }
        Some(Cause::Corrupt)
            if overwrites && has_lost_old_file(replicas, &sender, &receiver).await =>
        {
            // The next copy finds no file in its way.
            memory.renamed_outside.insert(receiver);
            Err(failed)
        }
        Some(Cause::Corrupt) => {
            memory.renamed.insert(sender.clone());
            if is_only_file {
                return Err(Hindrance::Damaged { service: sender });
            }
            // Otherwise the next write of a client would make the master check and send its file.
            replicas.roles(&only(&sender)).await?;
            Err(failed)
        }
        // Either service can have failed. The next attempt has another sender.
        Some(Cause::Internal) if !is_only_file && !memory.refused.contains(&sender) => {
            memory.refused.insert(sender);
            Err(failed)
        }
        Some(Cause::Internal | Cause::CannotWrite) => {
            Err(Hindrance::Refused { service: receiver, message: format!("admin/copy: {answer}") })
        }
        _ => Err(failed),
    }
}

/// Whether the file that has failed a copy was the old file of the receiver. The receiver opens that
/// file last, and renames it if it can't be read. The answer doesn't tell the two services apart.
async fn has_lost_old_file(
    replicas: &Replicas<impl Send + 'static>,
    sender: &str,
    receiver: &str,
) -> bool {
    let both = &only(sender) | &only(receiver);
    let files = Retry::brief().run(&replicas.handle, || replicas.files(&both)).await;
    files.is_ok_and(|files| files.up == both && files.held == only(sender))
}

async fn fetch(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    permit: FetchFile,
) -> Result<(), Hindrance> {
    let source = permit.source().clone();
    let heir = permit.heir().clone();
    memory.fetching = Some(Succession { source: source.clone(), heir: heir.clone() });
    memory.is_source_ending = permit.is_source_ending;
    memory.heirs.insert(heir.clone());
    memory.checked = None;
    let (request, answer) = replicas.handle.change(permit.request(replicas.id)).await;
    expect_status(&request, &answer, &[status::OK])?;
    memory.sources.insert(heir, source.clone());
    memory.checked = Some(source);
    Ok(())
}

/// The answer of the only service that a request names.
fn only_peer(answer: &Answer) -> Option<(&String, &PeerAnswer)> {
    if let Answer::Peers(peers) = answer { peers.first_key_value() } else { None }
}

fn expect_status(request: &Request, answer: &Answer, statuses: &[u16]) -> Result<(), Hindrance> {
    let asked = only_peer(answer).filter(|(service, _)| request.services().contains(service));
    let reason = match asked {
        Some((_, peer)) if statuses.contains(&peer.status) => return Ok(()),
        Some((service, peer)) if is_silence(peer.status) => format!("{service} did not answer"),
        Some((service, peer)) => format!("{service} answered {}, {}", peer.status, peer.message),
        None => answer.to_string(),
    };
    Err(Hindrance::failed(request, reason))
}

async fn remove(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    permit: RemoveFile,
) -> Result<(), Hindrance> {
    let service = permit.service().clone();
    let (request, answer) = replicas.handle.change(permit.request(replicas.id)).await;
    if answer.is_refusal()
        && let Some((_, peer)) = only_peer(&answer)
    {
        let message = format!("admin/remove: status {}, {}", peer.status, peer.message);
        return Err(Hindrance::Refused { service, message });
    }
    expect_status(&request, &answer, &[status::OK, status::NO_BASE])?;
    // A service confirms even if it can't delete the file.
    if replicas.files(&only(&service)).await?.held.is_empty() {
        return Ok(());
    }
    // A client with an old row can also have created the file again.
    if memory.refused.insert(service.clone()) {
        return Err(Hindrance::failed(&request, "the file is still there"));
    }
    Err(Hindrance::Refused { service, message: "admin/remove: the file is still there".to_owned() })
}

/// Compacts the file of the master. Fails unless its version rises.
async fn raise(replicas: &Replicas<impl Send + 'static>, master: String) -> Result<(), Hindrance> {
    let before = replicas.properties(&master).await?;
    let request = replicas.request(|base| Request::Vacuum { base, service: master.clone() });
    let answer = replicas.handle.send(request.clone()).await;
    if !matches!(answer, Answer::Done | Answer::Peers(_)) {
        return Err(Hindrance::failed(&request, answer));
    }
    if before.has_all_of(&replicas.properties(&master).await?) {
        let message = format!("admin/vacuum did not raise the version on {master}");
        return Err(Hindrance::Failed { message });
    }
    Ok(())
}
