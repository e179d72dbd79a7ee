//! The directory of a container: its reference in a meta1 base. It has the row, and the claims of moves.
//!
//! Any replica of the base may answer a read, even a replica that is behind. So a row counts only if it
//! was read after all replicas that answer had the same writes, as the mapping does.

use std::collections::BTreeMap;

use super::container::Container;
use super::event::{ContainerOutcome, LINK_BYTES};
use super::state::{Comparison, Containers, Handle, Known};
use crate::plan::{Peers, has_quorum};
use crate::proxy::status::NO_CONTAINER;
use crate::proxy::{
    Answer, ContainerId, DatabaseId, DirectoryRequest, LinkedService, MARK_PREFIX, Reference,
    Request, mark_in,
};
use crate::run::database::only;
use crate::run::database::permit::{Link, Permitted};
use crate::run::engine::{Retry, hanging};
use crate::run::job::{Files, Properties, Replicas};
use crate::run::report::Hindrance;
use crate::run::times::{COMPARISON_AGE, ROW_AGE};

/// The mark that names kept copies, until the container names them itself.
pub(super) const KEPT: &str = "kept";

/// The mark that records damaged files.
pub(super) const DAMAGE: &str = "damage";

/// Sends a request about a reference. Returns `None` if the reference doesn't exist.
async fn ask<T>(
    handle: &Handle,
    request: DirectoryRequest,
    read: impl FnOnce(&Answer) -> Option<T>,
) -> Result<Option<T>, Hindrance> {
    let request = Request::from(request);
    read_answer(&request, handle.send(request.clone()).await, read)
}

fn read_answer<T>(
    request: &Request,
    answer: Answer,
    read: impl FnOnce(&Answer) -> Option<T>,
) -> Result<Option<T>, Hindrance> {
    match answer {
        answer if answer.error() == Some(NO_CONTAINER) && answer.is_from_proxy() => Ok(None),
        answer => read(&answer).map(Some).ok_or_else(|| Hindrance::failed(request, answer)),
    }
}

/// Reads the ID of a reference, and its links to services of a type, from any replica of its base.
pub(super) async fn show(
    handle: &Handle,
    reference: Reference,
    service_type: &str,
) -> Result<Option<(ContainerId, Known)>, Hindrance> {
    // With a type in the request, a proxy would answer from its cache, and without the name.
    ask(handle, DirectoryRequest::List { reference, service_type: None }, |answer| {
        let Answer::Reference { cid, account, name, directory, linked } = answer else {
            return None;
        };
        let meta1 = directory.iter().filter(|it| it.service_type == "meta1");
        let known = Known {
            name: account
                .as_ref()
                .zip(name.as_ref())
                .map(|(account, it)| format!("{account}/{it}")),
            links: linked.iter().filter(|it| it.service_type == service_type).cloned().collect(),
            meta1: meta1.map(|it| it.host.clone()).collect(),
            ..Known::default()
        };
        Some((ContainerId::parse(cid.as_ref()?)?, known))
    })
    .await
}

/// Reads the reference of a container that a caller or an index has named.
pub(super) async fn find(
    handle: &Handle,
    container: &Container,
) -> Result<Option<(ContainerId, Known)>, Hindrance> {
    let asked = handle.now();
    let mut found = show(handle, container.reference.clone(), "meta2").await?;
    let shorter = handle.with(|state| container.without_namespace(&state.options.namespace));
    if let Some(reference) = shorter.filter(|_| found.is_none()) {
        found = show(handle, reference, "meta2").await?;
    }
    if let Some((id, known)) = &mut found {
        known.read = handle.with(|state| {
            let Comparison { services, began, ended } =
                state.own.compared.get(&state.own.base_of(*id))?;
            let is_recent = *ended < asked && asked < began.saturating_add(COMPARISON_AGE);
            (is_recent && *services == known.meta1).then_some(*began)
        });
    }
    Ok(found)
}

/// Reads the links of a container. A deleted container has none.
pub(super) async fn show_links(handle: &Handle, id: ContainerId) -> Result<Known, Hindrance> {
    Ok(show(handle, id.reference(), "meta2").await?.map(|(_, it)| it).unwrap_or_default())
}

/// Reads the row from a base that is up to date, unless it is known and nothing can have changed it.
pub(super) async fn refresh(handle: &Handle, id: ContainerId) -> Result<(), Hindrance> {
    let (database, before) = (DatabaseId::Container(id), handle.now());
    let (mut known, has_late) =
        handle.with(|state| (state.own.reference(id).clone(), !state.late.of(database).is_empty()));
    if !has_late && known.read.is_some_and(|read| before < read.saturating_add(ROW_AGE)) {
        return Ok(());
    }
    if let Some(proxy) = handle.with(|state| state.late.silent_proxy()).filter(|_| has_late) {
        handle.send_to(proxy, Request::Config).await;
    }
    let base = DatabaseId::Base(handle.with(|state| state.own.base_of(id)));
    let (base, asked) = (Replicas { handle: handle.copy(), id: base }, handle.now());
    if known.meta1.is_empty() {
        // The answer for a missing reference names no meta1 services, and may be out of date too.
        known.meta1 = base.row(&Peers::new()).await?.0;
    }
    let compared = compare(&base, &known.meta1).await;
    let Known { links, meta1, .. } = show_links(handle, id).await?;
    if !meta1.is_empty() && meta1 != known.meta1 {
        handle.with(|state| state.own.reference(id).meta1 = meta1);
        return Err(failure("the base of the container has got other services"));
    }
    let Files { up, held } = compared?;
    // A service that has returned meanwhile may have answered, even if it still counts as hanging.
    let silent = Vec::from_iter(&known.meta1 - &up);
    let running = hanging::probe(handle, &silent).await;
    let has_returned =
        |it: &&String| running.contains(*it) || !handle.with(|state| state.is_silent(it));
    if let Some(service) = silent.iter().find(has_returned) {
        return Err(failure(format!(
            "the meta1 service {service} keeps restarting, or its disk hangs"
        )));
    }
    let ended = handle.now();
    handle.with(|state| {
        state.own.compared.retain(|_, it| ended < it.began.saturating_add(COMPARISON_AGE));
        if held == known.meta1 {
            let comparison = Comparison { services: held.clone(), began: asked, ended };
            state.own.compared.insert(state.own.base_of(id), comparison);
        }
        state.late.note_row(database, asked);
        let silent_meta1 = known.meta1.difference(&held).next().cloned();
        *state.own.reference(id) = Known { links, silent_meta1, read: Some(asked), ..known };
    });
    Ok(())
}

/// Reads the row from a base that is up to date, even if the row was read a moment ago.
pub(super) async fn read_again(handle: &Handle, id: ContainerId) -> Result<(), Hindrance> {
    handle.with(|state| state.own.reference(id).read = None);
    refresh(handle, id).await
}

fn failure(message: impl Into<String>) -> Hindrance {
    Hindrance::Failed { message: message.into() }
}

/// Fails unless a majority of the services of a base has a file, and each of these files has all
/// writes that were acknowledged before.
async fn compare(base: &Replicas<Containers>, services: &Peers) -> Result<Files, Hindrance> {
    if services.len() == 1 {
        return Ok(Files { up: services.clone(), held: services.clone() });
    }
    let (files, copies) = read_copies(base, services).await?;
    for (service, mut own) in files.held.iter().zip(copies.clone()) {
        // Clients write meanwhile, so a copy that was read earlier is read again.
        let (mut retry, mut is_reread) = (Retry::brief(), false);
        while !copies.iter().all(|other| own.has_all_of(other)) {
            if is_reread && !retry.again(&base.handle).await {
                // The service fetches the base when it joins the election again.
                base.leave(&only(service), &Peers::new()).await?;
                base.masters(&only(service)).await?;
                return Err(failure(format!("the meta1 service {service} stays out of date")));
            }
            (own, is_reread) = (base.properties(service).await?, true);
        }
    }
    Ok(files)
}

/// The files of a base, and their properties in the same order. Fails without a majority.
async fn read_copies(
    base: &Replicas<Containers>,
    services: &Peers,
) -> Result<(Files, Vec<Properties>), Hindrance> {
    let handle = &base.handle;
    // Usually all services have the base, and its properties show that too.
    if !handle.with(|state| services.iter().any(|service| state.is_silent(service)))
        && !services.is_empty()
        && let Ok(copies) = read_each(base, services).await
    {
        return Ok((Files { up: services.clone(), held: services.clone() }, copies));
    }
    let files = base.files(services).await?;
    if !has_quorum(services, |service| files.held.contains(service)) {
        return Err(failure("too few meta1 services of the container answer"));
    }
    read_each(base, &files.held).await.map(|copies| (files, copies))
}

async fn read_each(
    base: &Replicas<Containers>,
    services: &Peers,
) -> Result<Vec<Properties>, Hindrance> {
    let mut copies = Vec::new();
    for service in services {
        copies.push(base.properties(service).await?);
    }
    Ok(copies)
}

/// Whether meta1 can store a row. It truncates a longer row without an error.
pub(super) fn fits(row: &Peers) -> bool {
    Vec::from_iter(row.clone()).join(",").len() <= LINK_BYTES
}

/// Returns a link of a container that still has this row. Otherwise the next look reads the row again.
pub(super) async fn expect_row(
    handle: &Handle,
    id: ContainerId,
    row: &Peers,
) -> Result<LinkedService, Hindrance> {
    let link = show_links(handle, id).await.and_then(|shown| {
        let link = shown.links.first().filter(|_| shown.row() == *row).cloned();
        link.ok_or_else(|| failure("the services of the container have changed meanwhile"))
    });
    link.inspect_err(|_| handle.with(|state| state.own.reference(id).read = None))
}

/// Sends one link. Without a clear answer, the link may still arrive.
pub(super) async fn link(handle: &Handle, id: ContainerId, permit: Link) -> Result<(), Hindrance> {
    if !fits(permit.new_row()) {
        return Err(failure(ContainerOutcome::LinkTooLong.to_string()));
    }
    // A permit holds only for the row that it was made for. A client may have deleted the container.
    let (row, new) = (permit.old_row().clone(), permit.new_row().clone());
    let old = expect_row(handle, id, &row).await?;
    let (read, drops) =
        (handle.with(|state| state.own.reference(id).read.take()), !row.is_subset(&new));
    let (request, answer) = handle.change(permit.container_request(id, old.clone())).await;
    handle.with(|state| {
        // After a link that only adds a service, the old row in a proxy still works.
        state.needs_flush |= drops;
        state.own.reference(id).unchecked_links.insert(new.clone(), row);
        if answer != Answer::Done {
            return Err(Hindrance::failed(&request, answer));
        }
        let known = state.own.reference(id);
        known.links = new.into_iter().map(|host| LinkedService { host, ..old.clone() }).collect();
        // A dropped service must not read an old row, so the next look compares the replicas again.
        known.read = read.filter(|_| !drops);
        Ok(())
    })
}

/// Reads the properties that runs have stored in a reference. A deleted reference has none.
pub(super) async fn marks(
    handle: &Handle,
    id: ContainerId,
) -> Result<BTreeMap<String, String>, Hindrance> {
    let request = DirectoryRequest::GetProperties { reference: id.reference(), keys: Vec::new() };
    let mut all = ask(handle, request, |it| it.properties().cloned()).await?.unwrap_or_default();
    all.retain(|key, value| mark_in(key).is_some() && !value.is_empty());
    let damage =
        all.get(&format!("{MARK_PREFIX}{DAMAGE}")).and_then(|it| serde_json::from_str(it).ok());
    handle.with(|state| state.own.reference(id).damage = damage);
    Ok(all)
}

/// Stores a property of a reference.
pub(super) async fn store(
    handle: &Handle,
    id: ContainerId,
    key: &str,
    value: &str,
) -> Result<(), Hindrance> {
    let (reference, properties) = (id.reference(), [(key.to_owned(), value.to_owned())].into());
    let request = DirectoryRequest::SetProperties { reference, properties, flush: false }.into();
    let (request, answer) =
        handle.change(Permitted::property(DatabaseId::Container(id), request)).await;
    read_answer(&request, answer, done).map(drop)
}

/// Deletes properties of a reference. If this arrives late, it can only stop a later move.
pub(super) async fn delete(
    handle: &Handle,
    id: ContainerId,
    keys: Vec<String>,
) -> Result<(), Hindrance> {
    // Without keys, the request would delete all properties.
    if keys.is_empty() {
        return Ok(());
    }
    ask(handle, DirectoryRequest::DelProperties { reference: id.reference(), keys }, done)
        .await
        .map(drop)
}

fn done(answer: &Answer) -> Option<()> {
    (*answer == Answer::Done).then_some(())
}

/// Names the copies of more services as kept.
pub(super) async fn keep(
    handle: &Handle,
    id: ContainerId,
    services: &Peers,
) -> Result<(), Hindrance> {
    let all = handle.with(|state| {
        let kept = &mut state.own.reference(id).kept;
        kept.extend(services.iter().cloned());
        Vec::from_iter(kept.clone())
    });
    if all.is_empty() {
        return Ok(());
    }
    store(handle, id, &format!("{MARK_PREFIX}{KEPT}"), &all.join(",")).await
}
