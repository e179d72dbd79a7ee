//! What a job needs of the directory of its database: meta0 for a base, and meta1 for a container.

use crate::cluster::Base;
use crate::plan::Peers;
use crate::proxy::{ContainerId, DatabaseId};
use crate::run::database::permit::Link;
use crate::run::database::{Fact, Memory};
use crate::run::meta0::mark;
use crate::run::reference;
use crate::run::replicas::Replicas;
use crate::run::report::Hindrance;
use crate::run::state::{WaitingLink, pause};

/// What a look shows of the directory. See [`Facts`](crate::run::database::Facts).
pub(super) struct Entry {
    pub(super) row: Fact<Peers>,
    pub(super) silent: Option<String>,
}

/// The row that the run has seen or linked last.
pub(super) fn row(Replicas { handle, id }: &Replicas) -> Peers {
    handle.with(|state| match *id {
        DatabaseId::Base(base) => state.row(base),
        DatabaseId::Container(id) => state.containers.reference(id).row(),
    })
}

/// The row, if the directory is up to date.
pub(super) async fn look(replicas: &Replicas, memory: &mut Memory) -> Result<Entry, Hindrance> {
    let Replicas { handle, id } = replicas;
    match *id {
        DatabaseId::Base(base) => {
            let row = handle.with(|state| state.known_row(base));
            let is_new = |row: &&Peers| !row.is_empty() && memory.confirmed.as_ref() != Some(row);
            if let Some(row) = row.known().filter(is_new) {
                confirm(replicas, row).await?;
                memory.confirmed = Some(row.clone());
            }
            Ok(Entry { row, silent: handle.with(|state| state.silent_meta0.clone()) })
        }
        DatabaseId::Container(id) => {
            reference::refresh(handle, id).await?;
            while flush_single(replicas, id).await {
                reference::refresh(handle, id).await?;
            }
            let silent = handle.with(|state| state.containers.reference(id).silent_meta1.clone());
            Ok(Entry { row: Fact::Known(row(replicas)), silent })
        }
    }
}

/// Waits for a flush of the proxies if the row is new and has one service. Returns whether it did.
/// A single peer takes writes without an election, so clients must reach no other.
async fn flush_single(replicas: &Replicas, id: ContainerId) -> bool {
    let (handle, row) = (&replicas.handle, row(replicas));
    let must_wait = handle.with(|state| {
        let is_new = state.containers.reference(id).flushed_row != row;
        is_new && row.len() == 1 && state.containers.flushed.is_some()
    });
    if must_wait {
        let seen = Some(handle.now());
        while handle.with(|state| state.containers.flushed <= seen) {
            handle.with(|state| state.needs_flush = true);
            handle.sleep(pause(2)).await;
        }
    }
    handle.with(|state| state.containers.reference(id).flushed_row = row);
    must_wait
}

/// Fails unless the proxy has the same row. A meta0 caches its list apart from the single rows, and
/// can serve an old one although its file is up to date.
async fn confirm(replicas: &Replicas, row: &Peers) -> Result<(), Hindrance> {
    // The proxy asks each service of the row, so only a link can stand in while one hangs.
    let is_renewed = replicas.handle.with(|state| {
        let is_renewed = state.is_list_renewed && !state.is_list_doubted;
        (state.may_link && !state.hanging.is_disjoint(row)).then_some(is_renewed)
    });
    let is_confirmed = match is_renewed {
        Some(is_renewed) => is_renewed,
        None => replicas.row().await? == *row,
    };
    if is_confirmed {
        return Ok(());
    }
    replicas.handle.with(|state| state.is_list_doubted = true);
    let message = "the proxy doesn't confirm the services that meta0 lists for the base";
    Err(Hindrance::Failed { message: message.to_owned() })
}

/// Changes the row.
pub(super) async fn link(replicas: &Replicas, permit: Link) -> Result<(), Hindrance> {
    match replicas.id {
        DatabaseId::Base(base) => join_next_link(replicas, base, permit).await,
        DatabaseId::Container(id) => reference::link(&replicas.handle, id, permit).await,
    }
}

/// Waits for the next link, which the main task sends for all bases that wait.
async fn join_next_link(replicas: &Replicas, base: Base, permit: Link) -> Result<(), Hindrance> {
    let handle = &replicas.handle;
    handle.lock(|exchange, state| {
        if state.links.is_empty() {
            state.first_link = exchange.now;
        }
        state.links.push(WaitingLink { task: handle.task, base, permit });
        state.last_event = exchange.now;
    });
    handle.until(|_, state| state.linked.remove(&handle.task)).await
}

/// The services whose copies the directory names as kept.
pub(super) fn kept(Replicas { handle, id }: &Replicas) -> Peers {
    handle.with(|state| match *id {
        DatabaseId::Base(base) => state.marks.kept(base),
        DatabaseId::Container(id) => state.containers.reference(id).kept.clone(),
    })
}

/// Makes the directory name the copies of more services as kept.
pub(super) async fn keep(replicas: &Replicas, services: &Peers) -> Result<(), Hindrance> {
    let Replicas { handle, id } = replicas;
    match *id {
        DatabaseId::Base(base) => {
            mark(handle, [handle.with(|state| state.marks.add_kept(base, services))].into()).await
        }
        DatabaseId::Container(id) => reference::keep(handle, id, services).await,
    }
}
