//! Changes the rows of some bases in meta0, and makes proxies and services use them.

use std::collections::BTreeMap;

use super::load::{Receipt, load_all};
use super::meta0::{list, record, refresh};
use super::running;
use super::state::Handle;
use crate::cluster::Base;
use crate::plan::course::Peers;
use crate::proxy::{Answer, DatabaseId, Request};
use crate::run::database::permit::Link;
use crate::run::engine::{Retry, flush};
use crate::run::report::Hindrance;
use crate::run::times::LINK_TIME;

/// A row that has changed, for the services and proxies that have to learn it.
pub(super) struct NewRow {
    pub(super) base: Base,
    pub(super) old: Peers,
    pub(super) new: Peers,
    /// See [`Link::old_master`].
    pub(super) old_master: Option<String>,
}

impl NewRow {
    fn of(base: Base, link: &Link) -> Self {
        Self {
            base,
            old: link.old_row().clone(),
            new: link.new_row().clone(),
            old_master: link.old_master().cloned(),
        }
    }

    fn receipts(&self) -> impl Iterator<Item = Receipt<'_>> {
        let receivers = self.new.difference(&self.old);
        receivers.map(|service| Receipt { base: self.base, service, row: &self.new })
    }
}

/// When the mapping has shown the rows of a link.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Listed {
    AtOnce,
    Later,
    Never,
}

/// Links bases, unless their rows have changed meanwhile. The run gives up if that fails.
pub(super) async fn link(handle: &Handle, mut links: Vec<(Base, Link)>) -> Result<(), Hindrance> {
    refresh(handle).await?;
    if let Some(message) = handle.with(|state| state.report.failure.clone()) {
        return Err(Hindrance::Failed { message });
    }
    let is_empty_start_unsafe = handle.lock(|exchange, state| {
        state.late.has_link(exchange.now) || state.own.meta0.hanging.is_some()
    });
    if is_empty_start_unsafe {
        // The late link or the hang can have begun since these permits were made. Their jobs look again.
        links.retain(|(_, link)| !link.starts_empty());
    }
    record_kept(handle, &links).await?;
    let result = force(handle, &mut links).await;
    handle.end_wait();
    if let Err(failure) = &result {
        handle.lock(|exchange, state| state.give_up(failure.to_string(), exchange.now));
    }
    result
}

/// Makes meta0 name the copies that are kept from these links on.
async fn record_kept(handle: &Handle, links: &[(Base, Link)]) -> Result<(), Hindrance> {
    let mut properties = BTreeMap::new();
    for (base, link) in links {
        if !link.kept().is_empty() {
            let (key, names) =
                handle.with(|state| state.own.masterless.add_kept(*base, link.kept()));
            properties.insert(key, names);
        }
    }
    record(handle, properties).await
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
        drop_outdated(handle, links);
        if links.is_empty() {
            return Ok(());
        }
        let rows: Vec<_> = links.iter().map(|(base, link)| NewRow::of(*base, link)).collect();
        let (request, answer) = send(handle, links).await?;
        let is_done = answer == Answer::Done;
        // Until the flush, clients reach the old services, and could make them elect a master again.
        let is_flush_urgent = rows.iter().any(|row| row.old_master.is_some());
        if !is_done {
            handle.sleep(LINK_TIME).await;
        } else if is_flush_urgent {
            announce(handle, &rows).await;
        } else {
            // Until a receiver has loaded its bases, it refuses the clients that reach it.
            begin_announcement(handle, &rows).await;
        }
        let listed = list_until_shown(handle, &rows).await;
        // An announcement counts only if meta0 already served the new rows.
        let was_served = listed == Ok(Listed::AtOnce) && !handle.with(|state| state.needs_flush);
        if is_done && !is_flush_urgent {
            // Between the flush and its election, a read makes a receiver fetch a file that is soon out
            // of date again. The listing takes seconds, so it must not come in between.
            end_announcement(handle).await;
        }
        if listed? != Listed::Never {
            if !(is_done && was_served) {
                announce(handle, &rows).await;
            }
            return Ok(());
        }
        let failure = match answer {
            Answer::Done => Hindrance::failed(&request, "meta0 doesn't list the new services"),
            answer => Hindrance::failed(&request, answer),
        };
        handle.note_failure(&failure);
        if !sending.again(handle).await {
            return Err(failure);
        }
    }
}

/// Drops the links of bases that have neither their old nor their new row. A permit holds only for the
/// row that it was made for.
fn drop_outdated(handle: &Handle, links: &mut Vec<(Base, Link)>) {
    links.retain(|(base, link)| {
        let row = handle.with(|state| state.row(*base));
        row == *link.old_row() || row == *link.new_row()
    });
}

/// Reads the mapping a few times, until it has all new rows.
async fn list_until_shown(handle: &Handle, rows: &[NewRow]) -> Result<Listed, Hindrance> {
    let mut retry = Retry::brief();
    loop {
        list(handle).await?;
        let has_all = handle.with(|state| rows.iter().all(|row| state.row(row.base) == row.new));
        if has_all {
            return Ok(if retry.has_failed() { Listed::Later } else { Listed::AtOnce });
        }
        if !retry.again(handle).await {
            return Ok(Listed::Never);
        }
    }
}

/// Sends a link once. Without a quick and clear answer, it may still arrive.
async fn send(handle: &Handle, links: &[(Base, Link)]) -> Result<(Request, Answer), Hindrance> {
    if let Some(rival) = handle.with(|state| state.own.meta0.rival.clone()) {
        return Err(Hindrance::Failed { message: format!("another run is under way: {rival}") });
    }
    let digits = handle.with(|state| state.own.mapping.digits());
    let permitted = Link::request(digits, links)
        .map_err(|error| Hindrance::Failed { message: error.to_string() })?;
    let may_overlap = handle.lock(|exchange, state| state.late.has_link(exchange.now));
    let start = handle.now();
    let (request, answer) = handle.change(permitted).await;
    let took = handle.now().saturating_sub(start);
    handle.lock(|exchange, state| {
        for (base, link) in links {
            let old = link.old_row();
            let was_missing = old.is_empty();
            // A missing base has no replicas to look at, so all its changes count as made.
            let made = if was_missing { usize::MAX } else { 0 };
            state.own.jobs.made.entry(*base).or_insert(made);
            if let Some(loaded) = state.own.loaded.get_mut(base) {
                // A service that returns to the row has to load the base again.
                loaded.retain(|service| link.new_row().contains(service));
            }
            let id = DatabaseId::Base(*base);
            if may_overlap && !was_missing {
                state.late.add_overlap(id, old.clone(), exchange.now);
            } else if !old.is_subset(link.new_row()) {
                // The old row would name a service whose file is removed next.
                state.late.add_unseen_overlap(id, old.clone(), exchange.now, took);
            }
        }
    });
    Ok((request, answer))
}

/// Makes the receivers load their new bases, and the proxies send clients to them.
pub(super) async fn announce(handle: &Handle, rows: &[NewRow]) {
    begin_announcement(handle, rows).await;
    end_announcement(handle).await;
}

/// The part of an announcement up to the loads.
async fn begin_announcement(handle: &Handle, rows: &[NewRow]) {
    end_old_elections(handle, rows).await;
    if !handle.with(|state| state.services.has_local_reads()) {
        // The proxy chooses among the services of the row, so it needs the new row first.
        flush(handle).await;
    }
    let receipts: Vec<_> = rows.iter().flat_map(NewRow::receipts).collect();
    load_all(handle, &receipts).await;
}

/// Flushes the proxies, unless the loads have needed that before.
async fn end_announcement(handle: &Handle) {
    if handle.with(|state| state.services.has_local_reads()) {
        flush(handle).await;
    }
}

/// Makes the old services leave the election, for each row that names an old master.
async fn end_old_elections(handle: &Handle, rows: &[NewRow]) {
    let mut for_slaves = Vec::new();
    let mut for_masters = Vec::new();
    for row in rows {
        let Some(master) = &row.old_master else { continue };
        let slaves: Vec<_> = row.old.iter().filter(|service| *service != master).cloned().collect();
        if !slaves.is_empty() {
            for_slaves.push(Request::Leave { base: row.base, services: slaves });
        }
        if row.old.contains(master) {
            for_masters.push(Request::Leave { base: row.base, services: vec![master.clone()] });
        }
    }
    // The master leaves last. Otherwise a candidate follows it, and the new services get its file.
    send_leaves(handle, for_slaves).await;
    send_leaves(handle, for_masters).await;
}

/// Sends the requests, and briefly repeats those that fail.
async fn send_leaves(handle: &Handle, mut leaves: Vec<Request>) {
    let mut retry = Retry::brief();
    loop {
        let answers = handle.send_all(leaves.clone()).await;
        let mut failed = Vec::new();
        for (leave, answer) in leaves.into_iter().zip(answers) {
            if !matches!(answer, Answer::Peers(_)) {
                failed.push(leave);
            }
        }
        if failed.is_empty() || !retry.again(handle).await {
            return;
        }
        leaves = failed;
    }
}

/// Makes all proxies forget the rows of bases.
pub(super) async fn flush(handle: &Handle) {
    flush::flush(handle, Request::Flush).await;
}
