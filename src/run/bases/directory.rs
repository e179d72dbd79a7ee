//! A base, as its job finds it in meta0.

use super::destroyed::refuse_destroyed;
use super::load::{Receipt, load};
use super::meta0;
use super::state::{Bases, Handle, State, WaitingLink};
use crate::cluster::Base;
use crate::plan::course::Peers;
use crate::proxy::DatabaseId;
use crate::run::database::permit::Link;
use crate::run::database::{Fact, Memory};
use crate::run::job::{Directory, Entry, Files, Replicas};
use crate::run::report::{Damage, Hindrance};

pub(super) struct InMeta0 {
    replicas: Replicas<Bases>,
    base: Base,
}

impl InMeta0 {
    pub(super) fn new(handle: &Handle, base: Base) -> Self {
        Self { replicas: Replicas { handle: handle.copy(), id: DatabaseId::Base(base) }, base }
    }
}

impl Directory for InMeta0 {
    type Own = Bases;

    const IS_LAZY: bool = true;

    fn replicas(&self) -> &Replicas<Bases> {
        &self.replicas
    }

    fn row(&self) -> Peers {
        self.replicas.handle.with(|state| state.row(self.base))
    }

    /// The request that confirms the row also shows its files.
    async fn first_files(&self, memory: &mut Memory) -> Result<Files, Hindrance> {
        let row = self.replicas.handle.with(|state| state.known_row(self.base));
        confirm(&self.replicas, &row, memory).await
    }

    async fn look(&self, memory: &mut Memory) -> Result<Entry, Hindrance> {
        let handle = &self.replicas.handle;
        let row = handle.with(|state| state.known_row(self.base));
        confirm(&self.replicas, &row, memory).await?;
        Ok(handle.with(|state| {
            let meta0 = &state.own.meta0;
            Entry { row, silent: meta0.silent.clone(), hanging_meta0: meta0.hanging.clone() }
        }))
    }

    /// Waits for the next link, which the main task sends for all bases that wait.
    async fn link(&self, permit: Link) -> Result<(), Hindrance> {
        let handle = &self.replicas.handle;
        handle.lock(|exchange, state| {
            let jobs = &mut state.own.jobs;
            if jobs.links.is_empty() {
                jobs.first_link = exchange.now;
            }
            jobs.links.push(WaitingLink { task: handle.task, base: self.base, permit });
            jobs.last_event = exchange.now;
        });
        handle.until(|_, state| state.own.jobs.linked.remove(&handle.task)).await
    }

    fn has_loaded(&self, receiver: &str) -> bool {
        self.replicas.handle.with(|state| {
            state.own.loaded.get(&self.base).is_some_and(|loaded| loaded.contains(receiver))
        })
    }

    async fn load(&self, receiver: &str) -> Result<(), Hindrance> {
        let receipt = Receipt { base: self.base, service: receiver, row: &self.row() };
        load(&self.replicas.handle, &receipt).await
    }

    async fn refuse_destroyed(&self) -> Result<(), Hindrance> {
        refuse_destroyed(&self.replicas.handle).await
    }

    fn kept(&self) -> Peers {
        self.replicas.handle.with(|state| state.own.masterless.kept(self.base))
    }

    async fn keep(&self, services: &Peers) -> Result<(), Hindrance> {
        let handle = &self.replicas.handle;
        let property = handle.with(|state| state.own.masterless.add_kept(self.base, services));
        meta0::record(handle, [property].into()).await
    }

    fn settle(&self) {
        self.replicas.handle.with(|state| state.own.masterless.settle(self.base));
    }

    fn announced(&self) -> Peers {
        self.replicas.handle.with(|state| state.own.masterless.earlier_receivers())
    }

    fn damage(&self) -> Option<Damage> {
        self.replicas.handle.with(|state| state.own.meta0.damage.get(&self.base).cloned())
    }

    async fn record(&self, damage: Option<Damage>) -> Result<(), Hindrance> {
        let key = format!("{}{}", meta0::DAMAGE_PREFIX, self.base.first_prefix());
        let text =
            damage.and_then(|damage| serde_json::to_string(&damage).ok()).unwrap_or_default();
        self.replicas.handle.with(|state| state.own.meta0.damage.remove(&self.base));
        meta0::record(&self.replicas.handle, [(key, text)].into()).await
    }

    fn may_abandon(&self) -> bool {
        self.replicas.handle.with(|state| state.may_abandon(self.base))
    }

    fn is_readable(state: &State) -> bool {
        state.own.meta0.is_known
    }

    fn is_renewing(state: &State) -> bool {
        state.is_renewal_due()
    }
}

/// Fails unless the proxy has the same row. A meta0 caches its list apart from the single rows, and
/// can serve an old one although its file is up to date.
async fn confirm(
    replicas: &Replicas<Bases>,
    row: &Fact<Peers>,
    memory: &mut Memory,
) -> Result<Files, Hindrance> {
    let handle = &replicas.handle;
    let Some(row) = row.known() else { return Ok(Files::default()) };
    let is_confirmed = memory.confirmed.as_ref() == Some(row);
    if row.is_empty() || is_confirmed {
        return Ok(Files::default());
    }
    // The proxy asks each service of the row, so while a service hangs, only a link can confirm the
    // row.
    let needs_link =
        handle.with(|state| state.own.may_link && !state.services.hanging.is_disjoint(row));
    let files = if needs_link {
        let is_renewed =
            handle.with(|state| state.own.meta0.is_renewed && !state.own.meta0.is_doubted);
        if !is_renewed {
            return Err(doubt_mapping(handle));
        }
        Files::default()
    } else {
        let (shown, files) = replicas.row(row).await?;
        if shown != *row {
            return Err(doubt_mapping(handle));
        }
        files
    };
    memory.confirmed = Some(row.clone());
    Ok(files)
}

/// Records that the mapping may be out of date, and returns the failure of the job.
fn doubt_mapping(handle: &Handle) -> Hindrance {
    handle.with(|state| state.own.meta0.is_doubted = true);
    let message = "the proxy doesn't confirm the services that meta0 lists for the base";
    Hindrance::Failed { message: message.to_owned() }
}
