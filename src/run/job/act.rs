//! Sends the requests of an action, and remembers what no look shows.

use super::directory::Directory;
use super::replicas::Replicas;
use crate::plan::Peers;
use crate::proxy::status::{self, is_silence};
use crate::proxy::{Answer, Request};
use crate::run::database::permit::{CopyFile, Link, Permitted, RemoveFile, StorePeers};
use crate::run::database::{Action, Copied, Effect, Fact, Late, Memory, only};
use crate::run::engine::Sent;
use crate::run::report::Hindrance;

/// `up` are the services that answered in the look behind the action.
pub(super) async fn act(
    directory: &impl Directory,
    memory: &mut Memory,
    action: Action,
    up: &Peers,
) -> Result<(), Hindrance> {
    let replicas @ Replicas { handle, .. } = directory.replicas();
    match action {
        Action::StorePeers(permit) => store_peers(replicas, memory, permit).await?,
        Action::Link(permit) => link(directory, memory, permit).await?,
        Action::Copy(permit) => {
            copy(replicas, memory, permit).await?;
            // A copy takes long, and the next peers must not reach a new database with the same name.
            directory.refuse_deleted().await?;
        }
        Action::Remove(permit) => remove(replicas, permit).await?,
        Action::Announce(receiver) => {
            memory.failed_copy = None;
            let request = replicas.request(|base| Request::Announce { base, receiver });
            expect_done(&request, handle.send(request.clone()).await)?;
        }
        Action::Raise(master) => {
            raise(replicas, master).await?;
            memory.is_raised = Fact::Known(true);
        }
        Action::Keep(services) if services.is_subset(&memory.kept) => {}
        Action::Keep(services) => {
            directory.keep(&services).await?;
            memory.kept.extend(services);
        }
        Action::Leave(services) => replicas.leave(&services, up).await?,
        Action::Resign(master) => {
            replicas.leave(&only(&master), up).await?;
            memory.has_resigned = true;
        }
        Action::Join(service) => _ = replicas.masters(&only(&service)).await?,
        // Any client that reads does this.
        Action::Create(service) => {
            handle.send(replicas.request(|base| Request::Load { base, service })).await;
        }
    }
    Ok(())
}

fn expect_done(request: &Request, answer: Answer) -> Result<(), Hindrance> {
    if answer == Answer::Done { Ok(()) } else { Err(Hindrance::failed(request, answer)) }
}

/// Sends a request that has a permit. Without a clear answer, its effect may still come. `has_ended`
/// knows the errors that end this kind of request.
async fn send(
    replicas: &Replicas<impl Send + 'static>,
    request: Permitted,
    effect: Effect,
    has_ended: fn(&Answer) -> bool,
) -> (Request, Answer) {
    let Sent { request, answer, wait } = replicas.handle.send_permitted(request).await;
    if let Some(wait) = wait.filter(|_| !has_ended(&answer)) {
        let late = Late { request: request.action(), effect };
        replicas.handle.with(|state| state.late.add(replicas.id, late, wait));
    }
    (request, answer)
}

async fn store_peers(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    permit: StorePeers,
) -> Result<(), Hindrance> {
    forget_raise(memory);
    if permit.changes_peers() {
        memory.lists.values_mut().for_each(|lists| _ = lists.insert(permit.peers()));
    }
    // Even the present peers would undo a later change, if they arrived late.
    let effect = Effect::Peers(permit.peers());
    let (request, answer) = send(replicas, permit.request(replicas.id), effect, |_| false).await;
    expect_done(&request, answer).inspect(|()| memory.kept.clear())
}

fn forget_raise(memory: &mut Memory) {
    if memory.is_raised == Fact::Known(true) {
        memory.is_raised = Fact::Unknown;
    }
}

async fn link(
    directory: &impl Directory,
    memory: &mut Memory,
    permit: Link,
) -> Result<(), Hindrance> {
    let (row, kept) = (permit.new_row().clone(), permit.kept().clone());
    directory.link(permit).await?;
    if directory.row() != row {
        return Err(Hindrance::OtherPeers);
    }
    memory.confirmed = Some(row);
    memory.kept.extend(kept);
    Ok(())
}

async fn copy(
    replicas: &Replicas<impl Send + 'static>,
    memory: &mut Memory,
    permit: CopyFile,
) -> Result<(), Hindrance> {
    let (sender, receiver) = (permit.sender().clone(), permit.receiver().clone());
    let (overwrites, is_check, is_only_file) =
        (permit.overwrites(), permit.is_check(), permit.is_only_file());
    forget_raise(memory);
    let effect = Effect::File(receiver.clone());
    let (request, answer) = send(replicas, permit.request(replicas.id), effect, is_refusal).await;
    let refused =
        Hindrance::Refused { service: receiver.clone(), message: format!("admin/copy: {answer}") };
    let failed = Hindrance::Failed {
        message: format!("admin/copy from {sender} to {receiver} failed: {answer}"),
    };
    memory.failed_copy = (answer != Answer::Done).then(|| (sender.clone(), receiver.clone()));
    match &answer {
        Answer::Done => {
            memory.copies.insert(receiver, Copied::Done);
            memory.checked.insert(sender);
            Ok(())
        }
        Answer::Error { status, message } if is_timeout(*status, message) => {
            replicas.handle.with(|state| state.report.slow_copies += 1);
            memory.copies.insert(receiver, Copied::Slow { overwrites });
            // No copy of this large file ends in time. If its check fails, the next look misses the file.
            if is_check && matches!(memory.copies.get(&sender), Some(Copied::Slow { .. })) {
                memory.checked.insert(sender);
            }
            Err(Hindrance::Unanswered { request: request.action().to_owned() })
        }
        _ if !is_refusal(&answer) => Err(failed),
        // The sender has checked its file and begun to send it, and the receiver can't write.
        Answer::Error { message, .. } if message == "Handler error" => {
            memory.checked.insert(sender);
            if is_check { Ok(()) } else { Err(refused) }
        }
        // The next attempt has another sender, or this sender has fetched a good file by then.
        _ if !is_only_file && memory.refused.insert(sender.clone()) => Err(failed),
        Answer::Error { status: status::CORRUPT, .. } => {
            Err(Hindrance::Damaged { service: sender })
        }
        _ => Err(refused),
    }
}

/// Whether a service has ended its work on a file with an error. It answers only after that work.
fn is_refusal(answer: &Answer) -> bool {
    let is_error = |status, message| {
        [status::INTERNAL_ERROR, status::CORRUPT].contains(&status) && !is_timeout(status, message)
    };
    match answer {
        Answer::Error { status, message } => is_error(*status, message) && answer.is_from_proxy(),
        Answer::Peers(peers) => peers.values().any(|it| is_error(it.status, &it.message)),
        _ => false,
    }
}

/// Whether a copy began and ran out of time. The receiver has the same deadline as the proxy. If it
/// notices first, only its message tells this from other errors of the source.
fn is_timeout(status: u16, message: &str) -> bool {
    status == status::READ_TIMEOUT
        || ["Timeout (", "Deadline reached"].iter().any(|words| message.contains(words))
}

async fn remove(
    replicas: &Replicas<impl Send + 'static>,
    permit: RemoveFile,
) -> Result<(), Hindrance> {
    let service = permit.service().clone();
    let effect = Effect::File(service.clone());
    let (request, answer) = send(replicas, permit.request(replicas.id), effect, |it| {
        it.error().is_none() && is_refusal(it)
    })
    .await;
    let Answer::Peers(peers) = &answer else { return Err(Hindrance::failed(&request, answer)) };
    match peers.get(&service) {
        Some(peer) if [status::OK, status::NO_BASE].contains(&peer.status) => Ok(()),
        Some(peer) if is_refusal(&answer) => {
            let message = format!("admin/remove: status {}, {}", peer.status, peer.message);
            Err(Hindrance::Refused { service, message })
        }
        Some(peer) if !is_silence(peer.status) => {
            let answer = format!("{service} answered {}, {}", peer.status, peer.message);
            Err(Hindrance::failed(&request, answer))
        }
        _ => Err(Hindrance::failed(&request, format!("{service} did not answer"))),
    }
}

/// Fails unless the version of the master rises.
async fn raise(replicas: &Replicas<impl Send + 'static>, master: String) -> Result<(), Hindrance> {
    let before = replicas.properties(&master).await?;
    let request = replicas.request(|base| Request::Vacuum { base, service: master.clone() });
    match replicas.handle.send(request.clone()).await {
        Answer::Done | Answer::Peers(_) => {}
        answer => return Err(Hindrance::failed(&request, answer)),
    }
    if before.has_all_of(&replicas.properties(&master).await?) {
        return Err(Hindrance::failed(&request, format!("the version on {master} did not rise")));
    }
    Ok(())
}
