//! Changes the rows of some bases in meta0, and makes proxies and services use them.

use std::collections::BTreeMap;

use super::meta0::{list, record, refresh};
use super::running;
use super::state::Handle;
use crate::cluster::Base;
use crate::plan::Peers;
use crate::proxy::status::NO_CONTAINER;
use crate::proxy::{Answer, DatabaseId, Request};
use crate::run::database::permit::Link;
use crate::run::engine::{Retry, flush};
use crate::run::report::Hindrance;
use crate::run::times::LINK_TIME;

/// The number of load requests for each service of a base, if the proxy chooses which service gets
/// a request. All requests miss a given service about once in a thousand times. That service then
/// loads its bases at the first read.
const BLIND_LOADS: usize = 6;

/// A row that has changed, for the services and proxies that have to learn it.
pub(super) struct NewRow {
    pub(super) base: Base,
    pub(super) old: Peers,
    pub(super) new: Peers,
    /// See [`Link::old_master`].
    pub(super) old_master: Option<String>,
}

/// Links bases, unless their rows have changed meanwhile. The run gives up if that fails.
pub(super) async fn link(handle: &Handle, mut links: Vec<(Base, Link)>) -> Result<(), Hindrance> {
    refresh(handle).await?;
    if let Some(message) = handle.with(|state| state.report.failure.clone()) {
        return Err(Hindrance::Failed { message });
    }
    if handle.lock(|exchange, state| {
        state.late.has_link(exchange.now) || state.own.meta0.hanging.is_some()
    }) {
        // Either can have begun since these permits were made. Their jobs look again.
        links.retain(|(_, link)| !link.starts_empty());
    }
    let leaps = links.iter().filter(|(_, link)| !link.kept().is_empty());
    let kept = handle.with(|state| {
        leaps.map(|(base, it)| state.own.masterless.add_kept(*base, it.kept())).collect()
    });
    record(handle, kept).await?;
    let result = force(handle, &mut links).await;
    handle.end_wait();
    result.inspect_err(|it| {
        handle.lock(|exchange, state| state.give_up(it.to_string(), exchange.now));
    })
}

/// Sends a link without rows, and reads the mapping. Each meta0 drops its cached list for a link.
pub(super) async fn renew(handle: &Handle) {
    let is_done = send(handle, &[]).await.is_ok_and(|(_, answer)| answer == Answer::Done);
    if !is_done {
        handle.sleep(LINK_TIME).await;
    }
    _ = list(handle).await;
    // A meta0 that had to be updated may have missed the link.
    handle.with(|state| state.own.meta0.is_renewed = is_done && !state.needs_flush);
    flush(handle).await;
    handle.with(|state| state.own.meta0.is_doubted = false);
}

/// Sends a link until the mapping shows it, and announces it.
async fn force(handle: &Handle, links: &mut Vec<(Base, Link)>) -> Result<(), Hindrance> {
    let mut sending = Retry::new(handle);
    loop {
        running::renew(handle).await;
        // A permit holds only for the row that it was made for.
        handle.with(|state| {
            links.retain(|(base, it)| [it.old_row(), it.new_row()].contains(&&state.row(*base)));
        });
        if links.is_empty() {
            return Ok(());
        }
        let rows: Vec<_> = links.iter().map(NewRow::of).collect();
        let (request, answer) = send(handle, links).await?;
        if answer == Answer::Done {
            // Until a receiver has loaded its bases, it refuses the clients that reach it.
            announce(handle, &rows).await;
        } else {
            handle.sleep(LINK_TIME).await;
        }
        let mut reading = Retry::brief();
        loop {
            list(handle).await?;
            if handle.with(|state| rows.iter().all(|row| state.row(row.base) == row.new)) {
                let was_stale = handle.with(|state| state.needs_flush);
                if answer != Answer::Done || reading.has_failed() || was_stale {
                    announce(handle, &rows).await;
                }
                return Ok(());
            }
            if !reading.again(handle).await {
                break;
            }
        }
        if !sending.again(handle).await {
            return Err(match answer {
                Answer::Done => Hindrance::failed(&request, "meta0 doesn't list the new services"),
                answer => Hindrance::failed(&request, answer),
            });
        }
    }
}

/// Sends a link once. Without a quick and clear answer, it may still arrive.
async fn send(handle: &Handle, links: &[(Base, Link)]) -> Result<(Request, Answer), Hindrance> {
    let request = Link::request(handle.with(|state| state.own.mapping.digits()), links);
    let request = request.map_err(|error| Hindrance::Failed { message: error.to_string() })?;
    let may_overlap = handle.lock(|exchange, state| state.late.has_link(exchange.now));
    let (request, answer) = handle.change(request).await;
    handle.lock(|exchange, state| {
        for (base, link) in links {
            let old = link.old_row();
            // A missing base has no replicas to look at.
            state.own.jobs.made.entry(*base).or_insert(if old.is_empty() { usize::MAX } else { 0 });
            if may_overlap && !old.is_empty() {
                state.late.add_overlap(DatabaseId::Base(*base), old.clone(), exchange.now);
            }
        }
    });
    Ok((request, answer))
}

impl NewRow {
    fn of((base, link): &(Base, Link)) -> Self {
        let (old, new) = (link.old_row().clone(), link.new_row().clone());
        Self { base: *base, old, new, old_master: link.old_master().cloned() }
    }
}

/// Makes the receivers load their new bases, and the proxies send clients to them. A load can fail:
/// a service also loads its bases when it starts, when a client reads one, and every minute.
pub(super) async fn announce(handle: &Handle, links: &[NewRow]) {
    // The master leaves last. Otherwise a candidate follows it, and the new services get its file.
    for is_master in [false, true] {
        let leave = |link: &NewRow| {
            let master = link.old_master.as_ref()?;
            let services = link.old.iter().filter(|service| (*service == master) == is_master);
            let services: Vec<_> = services.cloned().collect();
            (!services.is_empty()).then_some((None, Request::Leave { base: link.base, services }))
        };
        let mut leaves: Vec<_> = links.iter().filter_map(leave).collect();
        let mut retry = Retry::brief();
        loop {
            let mut answers = handle.send_all(leaves.clone()).await.into_iter();
            leaves.retain(|_| !matches!(answers.next(), Some(Answer::Peers(_))));
            if leaves.is_empty() || !retry.again(handle).await {
                break;
            }
        }
    }
    // One load is enough for all bases of a service.
    let mut receivers = BTreeMap::<&str, (Base, usize)>::new();
    let silent = handle.with(|state| state.silent());
    for link in links {
        let new = link.new.difference(&link.old).filter(|service| !silent.contains(*service));
        receivers.extend(new.map(|service| (&**service, (link.base, link.new.len()))));
    }
    let is_direct = handle.with(|state| !state.services.lack_direct_requests);
    let loads = receivers.into_iter().map(|(service, (base, peers))| {
        let load = Request::Load { base, service: service.to_owned() };
        (load, if is_direct { 1 } else { BLIND_LOADS * peers })
    });
    let loads = loads.collect();
    if is_direct {
        load(handle, loads).await;
        flush(handle).await;
    } else {
        flush(handle).await;
        load(handle, loads).await;
    }
}

/// Repeats each load request the given number of times. A base without a master delays each
/// request, so a request that was slow and failed is not repeated.
async fn load(handle: &Handle, mut loads: Vec<(Request, usize)>) {
    while !loads.is_empty() {
        let start = handle.now();
        let requests = loads.iter().map(|(load, _)| (None, load.clone())).collect();
        let mut answers = handle.send_all(requests).await.into_iter();
        let is_slow = handle.now() >= start.saturating_add(LINK_TIME);
        loads.retain_mut(|(_, count)| {
            let is_loaded = answers.next().is_some_and(|it| it.error() == Some(NO_CONTAINER));
            *count -= 1;
            *count > 0 && (is_loaded || !is_slow)
        });
    }
}

/// Makes all proxies forget the rows of bases.
pub(super) async fn flush(handle: &Handle) {
    flush::flush(handle, Request::Flush).await;
}
