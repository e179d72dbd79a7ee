//! The directory of a container: its reference in a meta1 base. It has the row, and the claims of moves.
//!
//! Any replica of the base may answer a read, even a replica that is behind. So a row counts only if it
//! was read after all replicas that answer had the same writes, as the mapping does.

use std::collections::BTreeMap;
use std::time::Duration;

use super::container::Container;
use super::event::{ContainerOutcome, LINK_BYTES};
use super::state::{Comparison, Containers, Handle, Known};
use crate::plan::course::{Peers, has_quorum};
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

/// A reference that exists.
pub(super) struct Found {
    pub(super) id: ContainerId,
    pub(super) known: Known,
}

/// Sends a request about a reference. Returns `None` if the reference doesn't exist.
async fn ask<T>(
    handle: &Handle,
    request: DirectoryRequest,
    read: impl FnOnce(&Answer) -> Option<T>,
) -> Result<Option<T>, Hindrance> {
    let request = Request::from(request);
    let answer = handle.send(request.clone()).await;
    read_answer(&request, answer, read)
}

/// Returns `None` if the reference doesn't exist. Fails if `read` doesn't accept the answer.
fn read_answer<T>(
    request: &Request,
    answer: Answer,
    read: impl FnOnce(&Answer) -> Option<T>,
) -> Result<Option<T>, Hindrance> {
    if answer.error() == Some(NO_CONTAINER) && answer.is_from_proxy() {
        return Ok(None);
    }
    match read(&answer) {
        Some(value) => Ok(Some(value)),
        None => Err(Hindrance::failed(request, answer)),
    }
}

/// Reads the ID of a reference, and its links to services of a type, from any replica of its base.
pub(super) async fn show(
    handle: &Handle,
    reference: Reference,
    service_type: &str,
) -> Result<Option<Found>, Hindrance> {
    // With a type in the request, a proxy would answer from its cache, and without the name.
    let request = DirectoryRequest::List { reference, service_type: None };
    ask(handle, request, |answer| read_reference(answer, service_type)).await
}

fn read_reference(answer: &Answer, service_type: &str) -> Option<Found> {
    let Answer::Reference { cid, account, name, directory, linked } = answer else {
        return None;
    };
    let id = ContainerId::parse(cid.as_ref()?)?;
    let name = match (account, name) {
        (Some(account), Some(name)) => Some(format!("{account}/{name}")),
        _ => None,
    };
    let links = linked.iter().filter(|link| link.service_type == service_type).cloned().collect();
    let meta1 = directory
        .iter()
        .filter(|link| link.service_type == "meta1")
        .map(|link| link.host.clone())
        .collect();
    Some(Found { id, known: Known { name, links, meta1, ..Known::default() } })
}

/// Reads the reference of a container that a caller or an index has named.
pub(super) async fn find(
    handle: &Handle,
    container: &Container,
) -> Result<Option<Found>, Hindrance> {
    let asked = handle.now();
    let mut found = show(handle, container.reference.clone(), "meta2").await?;
    let shorter = handle.with(|state| container.without_namespace(&state.options.namespace));
    if found.is_none()
        && let Some(reference) = shorter
    {
        found = show(handle, reference, "meta2").await?;
    }
    let Some(mut found) = found else { return Ok(None) };
    found.known.read = handle.with(|state| recent_comparison(&state.own, &found, asked));
    Ok(Some(found))
}

/// The start of a comparison that had found the base of a reference up to date, shortly before the
/// reference was `asked` for.
fn recent_comparison(own: &Containers, found: &Found, asked: Duration) -> Option<Duration> {
    let comparison = own.compared.get(&own.base_of(found.id))?;
    let has_ended = comparison.ended < asked;
    let is_recent = asked < comparison.began.saturating_add(COMPARISON_AGE);
    let has_same_services = comparison.services == found.known.meta1;
    if has_ended && is_recent && has_same_services { Some(comparison.began) } else { None }
}

/// Reads the links of a container. A deleted container has none.
pub(super) async fn show_links(handle: &Handle, id: ContainerId) -> Result<Known, Hindrance> {
    let found = show(handle, id.reference(), "meta2").await?;
    Ok(found.map_or_default(|found| found.known))
}

/// Whether a request about a container may still take effect.
pub(super) fn has_late_request(handle: &Handle, id: ContainerId) -> bool {
    handle.with(|state| !state.late.of(DatabaseId::Container(id)).is_empty())
}

/// The replicas of the base that has the reference of a container.
fn base_of(handle: &Handle, id: ContainerId) -> Replicas<Containers> {
    let base = handle.with(|state| state.own.base_of(id));
    Replicas { handle: handle.copy(), id: DatabaseId::Base(base) }
}

/// Reads the row from a base that is up to date, unless it is known and nothing can have changed it.
pub(super) async fn refresh(handle: &Handle, id: ContainerId) -> Result<(), Hindrance> {
    let known = handle.with(|state| state.own.reference(id).clone());
    if has_late_request(handle, id) {
        // The wait for the requests that a silent proxy may hold begins only when this proxy answers.
        if let Some(proxy) = handle.with(|state| state.late.silent_proxy()) {
            handle.send_to(proxy, Request::Config).await;
        }
    } else if known.read.is_some_and(|read| handle.now() < read.saturating_add(ROW_AGE)) {
        return Ok(());
    }
    read_row(handle, id, known).await
}

/// Compares the replicas of the base, and then reads and records the row.
async fn read_row(handle: &Handle, id: ContainerId, mut known: Known) -> Result<(), Hindrance> {
    let base = base_of(handle, id);
    let asked = handle.now();
    if known.meta1.is_empty() {
        // The answer for a missing reference names no meta1 services, and may be out of date too.
        let (services, _) = base.row(&Peers::new()).await?;
        known.meta1 = services;
    }
    // If the comparison fails, the reference can still show that the base has other services.
    let compared = compare(&base, &known.meta1).await;
    let shown = show_links(handle, id).await?;
    if !shown.meta1.is_empty() && shown.meta1 != known.meta1 {
        handle.with(|state| state.own.reference(id).meta1 = shown.meta1);
        return Err(failure("the base of the container has got other services"));
    }
    let Files { up, held } = compared?;
    refuse_returned(handle, &known.meta1 - &up).await?;

    let ended = handle.now();
    known.links = shown.links;
    known.silent_meta1 = known.meta1.difference(&held).next().cloned();
    known.read = Some(asked);
    handle.with(|state| {
        state
            .own
            .compared
            .retain(|_, earlier| ended < earlier.began.saturating_add(COMPARISON_AGE));
        if held == known.meta1 {
            let comparison = Comparison { services: held, began: asked, ended };
            state.own.compared.insert(state.own.base_of(id), comparison);
        }
        state.late.note_row(DatabaseId::Container(id), asked);
        *state.own.reference(id) = known;
    });
    Ok(())
}

/// Fails if a meta1 service that was silent during a comparison has returned. Such a service may have
/// answered the read of the row, even if it still counts as hanging.
async fn refuse_returned(handle: &Handle, silent: Peers) -> Result<(), Hindrance> {
    let silent = Vec::from_iter(silent);
    let running = hanging::probe(handle, &silent).await;
    for service in &silent {
        if running.contains(service) || !handle.with(|state| state.is_silent(service)) {
            let message =
                format!("the meta1 service {service} keeps restarting, or its disk hangs");
            return Err(failure(message));
        }
    }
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
    let Copies { files, properties } = read_copies(base, services).await?;
    for (service, copy) in files.held.iter().zip(&properties) {
        // Clients write meanwhile, so a copy that was read earlier is read again.
        if !has_all_writes(copy, &properties) {
            wait_for_writes(base, service, &properties).await?;
        }
    }
    Ok(files)
}

fn has_all_writes(copy: &Properties, others: &[Properties]) -> bool {
    others.iter().all(|other| copy.has_all_of(other))
}

/// Reads the copy of a service until it has all writes of the `others`. Fails if it stays behind.
async fn wait_for_writes(
    base: &Replicas<Containers>,
    service: &str,
    others: &[Properties],
) -> Result<(), Hindrance> {
    let mut retry = Retry::brief();
    loop {
        let copy = base.properties(service).await?;
        if has_all_writes(&copy, others) {
            return Ok(());
        }
        if !retry.again(&base.handle).await {
            break;
        }
    }
    // The service fetches the base when it joins the election again.
    base.leave(&only(service), &Peers::new()).await?;
    base.roles(&only(service)).await?;
    Err(failure(format!("the meta1 service {service} stays out of date")))
}

/// The copies of a base.
struct Copies {
    files: Files,
    /// In the order of the services that hold a file.
    properties: Vec<Properties>,
}

/// Fails unless a majority of the services has a file.
async fn read_copies(base: &Replicas<Containers>, services: &Peers) -> Result<Copies, Hindrance> {
    let is_any_silent =
        base.handle.with(|state| services.iter().any(|service| state.is_silent(service)));
    // Usually all services have the base, and its properties show that too.
    if !is_any_silent
        && !services.is_empty()
        && let Ok(properties) = read_each(base, services).await
    {
        let files = Files { up: services.clone(), held: services.clone() };
        return Ok(Copies { files, properties });
    }
    let files = base.files(services).await?;
    if !has_quorum(services, |service| files.held.contains(service)) {
        return Err(failure("too few meta1 services of the container answer"));
    }
    let properties = read_each(base, &files.held).await?;
    Ok(Copies { files, properties })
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
    let link = read_link(handle, id, row).await;
    if link.is_err() {
        handle.with(|state| state.own.reference(id).read = None);
    }
    link
}

async fn read_link(
    handle: &Handle,
    id: ContainerId,
    row: &Peers,
) -> Result<LinkedService, Hindrance> {
    let shown = show_links(handle, id).await?;
    match shown.links.first() {
        Some(link) if shown.row() == *row => Ok(link.clone()),
        _ => Err(failure("the services of the container have changed meanwhile")),
    }
}

/// Sends one link. Without a clear answer, the link may still arrive.
pub(super) async fn link(handle: &Handle, id: ContainerId, permit: Link) -> Result<(), Hindrance> {
    if !fits(permit.new_row()) {
        return Err(failure(ContainerOutcome::LinkTooLong.to_string()));
    }
    let old_row = permit.old_row().clone();
    let new_row = permit.new_row().clone();
    let drops_service = !old_row.is_subset(&new_row);
    // A permit holds only for the row that it was made for. A client may have deleted the container.
    let old_link = expect_row(handle, id, &old_row).await?;
    // Unless the link succeeds, the next look has to read the row.
    let read = handle.with(|state| state.own.reference(id).read.take());
    let (request, answer) = handle.change(permit.container_request(id, old_link.clone())).await;
    handle.with(|state| {
        // After a link that only adds a service, the old row in a proxy still works.
        state.needs_flush |= drops_service;
        state.own.reference(id).unchecked_links.insert(new_row.clone(), old_row);
    });
    if answer != Answer::Done {
        return Err(Hindrance::failed(&request, answer));
    }
    let link_to = |host| LinkedService { host, ..old_link.clone() };
    handle.with(|state| {
        let known = state.own.reference(id);
        known.links = new_row.into_iter().map(link_to).collect();
        // A dropped service must not read an old row, so the next look compares the replicas again.
        known.read = if drops_service { None } else { read };
    });
    Ok(())
}

/// Reads the properties that runs have stored in a reference. A deleted reference has none.
pub(super) async fn marks(
    handle: &Handle,
    id: ContainerId,
) -> Result<BTreeMap<String, String>, Hindrance> {
    let request = DirectoryRequest::GetProperties { reference: id.reference(), keys: Vec::new() };
    let properties = ask(handle, request, |answer| answer.properties().cloned()).await?;
    let mut marks = properties.unwrap_or_default();
    marks.retain(|key, value| mark_in(key).is_some() && !value.is_empty());
    let damage = marks.get(&key_of(DAMAGE)).and_then(|text| serde_json::from_str(text).ok());
    handle.with(|state| state.own.reference(id).damage = damage);
    Ok(marks)
}

/// The key of the property that stores a mark.
pub(super) fn key_of(mark: &str) -> String {
    format!("{MARK_PREFIX}{mark}")
}

/// Stores a property of a reference.
pub(super) async fn store(
    handle: &Handle,
    id: ContainerId,
    key: &str,
    value: &str,
) -> Result<(), Hindrance> {
    let request = DirectoryRequest::SetProperties {
        reference: id.reference(),
        properties: BTreeMap::from([(key.to_owned(), value.to_owned())]),
        flush: false,
    };
    let change = Permitted::property(DatabaseId::Container(id), request.into());
    let (request, answer) = handle.change(change).await;
    read_answer(&request, answer, done)?;
    Ok(())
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
    let request = DirectoryRequest::DelProperties { reference: id.reference(), keys };
    ask(handle, request, done).await?;
    Ok(())
}

/// Accepts only [`Answer::Done`].
const fn done(answer: &Answer) -> Option<()> {
    match answer {
        Answer::Done => Some(()),
        _ => None,
    }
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
    store(handle, id, &key_of(KEPT), &all.join(",")).await
}
