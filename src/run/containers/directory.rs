//! A container, as its job finds it in meta1.

use std::time::Duration;

use super::deletion::Deletion;
use super::reference::{self, DAMAGE};
use super::state::{Containers, Handle};
use crate::plan::Peers;
use crate::proxy::{ContainerId, DatabaseId, MARK_PREFIX};
use crate::run::database::permit::Link;
use crate::run::database::{Effect, Fact, Facts, Memory};
use crate::run::engine::persist;
use crate::run::job::{Directory, Entry, Files, Replicas};
use crate::run::report::{Damage, Hindrance};
use crate::run::times::{CLIENT_TIME, POLL};

pub(super) struct InMeta1 {
    replicas: Replicas<Containers>,
    id: ContainerId,
    /// The start of the job, which follows its claim.
    start: Duration,
}

impl InMeta1 {
    pub(super) fn new(handle: &Handle, id: ContainerId) -> Self {
        let replicas = Replicas { handle: handle.copy(), id: DatabaseId::Container(id) };
        Self { replicas, id, start: handle.now() }
    }

    /// Waits for a flush of the proxies if the row is new and has one service. Returns whether it did.
    /// A single peer takes writes without an election, so clients must reach no other.
    async fn flush_single(&self) -> bool {
        let (handle, id, row) = (&self.replicas.handle, self.id, self.row());
        let must_wait = handle.with(|state| {
            let is_new = state.own.reference(id).flushed_row != row;
            is_new && row.len() == 1 && state.own.flushed.is_some()
        });
        if must_wait {
            let seen = Some(handle.now());
            while handle.with(|state| state.own.flushed <= seen) {
                handle.with(|state| state.needs_flush = true);
                handle.sleep(POLL).await;
            }
        }
        handle.with(|state| state.own.reference(id).flushed_row = row);
        must_wait
    }
}

impl Directory for InMeta1 {
    type Own = Containers;

    const IS_LAZY: bool = false;

    fn replicas(&self) -> &Replicas<Containers> {
        &self.replicas
    }

    fn row(&self) -> Peers {
        self.replicas.handle.with(|state| state.own.reference(self.id).row())
    }

    async fn first_files(&self, _: &mut Memory) -> Result<Files, Hindrance> {
        let (handle, row) = (&self.replicas.handle, self.row());
        match handle.with(|state| state.own.reference(self.id).files.take()) {
            Some((files, time))
                if files.held == files.up
                    && handle.own_time() < time.saturating_add(CLIENT_TIME) =>
            {
                Ok(files)
            }
            _ => self.replicas.files(&row).await,
        }
    }

    async fn look(&self, memory: &mut Memory) -> Result<Entry, Hindrance> {
        let (handle, id) = (&self.replicas.handle, self.id);
        reference::refresh(handle, id).await?;
        while self.flush_single().await {
            reference::refresh(handle, id).await?;
        }
        // A deletion is a common reason for a failure.
        if memory.attempts > 0
            || handle.with(|state| !state.own.reference(id).unchecked_links.is_empty())
        {
            self.refuse_deleted().await?;
        }
        let silent = handle.with(|state| state.own.reference(id).silent_meta1.clone());
        Ok(Entry { row: Fact::Known(self.row()), silent, hanging_meta0: None })
    }

    async fn confirm(&self, facts: &Facts) -> Result<(), Hindrance> {
        let (handle, id) = (&self.replicas.handle, self.id);
        // A deletion that has begun would miss a copy. A container that stays frozen moves at the next look.
        if facts.is_frozen() && facts.memory.attempts == 0 {
            handle.sleep(CLIENT_TIME).await;
            reference::read_again(handle, id).await?;
            return Err(Hindrance::Failed { message: "the container is frozen".to_owned() });
        }
        // Other peers may be those of a new container with this name, or the work of another tool.
        if facts.is_changing() == Fact::Known(true) {
            reference::expect_row(handle, id, &self.row()).await?;
        }
        Ok(())
    }

    async fn link(&self, permit: Link) -> Result<(), Hindrance> {
        // A client may have created the container anew, with the same row. The receiver's copy of the
        // old container would then win the election.
        if !permit.new_row().is_subset(permit.old_row()) {
            self.refuse_deleted().await?;
        }
        reference::link(&self.replicas.handle, self.id, permit).await?;
        // The next election would give a deleted container its files again.
        self.refuse_deleted().await
    }

    async fn refuse_deleted(&self) -> Result<(), Hindrance> {
        Deletion { handle: &self.replicas.handle, id: self.id }.detect().await?.map_or(Ok(()), Err)
    }

    /// OpenIO deletes the index entry with the file. After that, no later run would find the claim.
    async fn release(&self) -> Result<(), Hindrance> {
        let (handle, id) = (&self.replicas.handle, self.id);
        let key = handle.with(|state| {
            let has_late = !state.late.of(self.replicas.id).is_empty();
            let known = state.own.reference(id);
            let key = known.claim.clone().filter(|_| !has_late).map(|(key, _)| key);
            known.is_released = key.is_some();
            key
        });
        persist(handle, || reference::delete(handle, id, Vec::from_iter(key.clone()))).await
    }

    /// A move from such a service may have released its claim, and be about to remove the file.
    fn see_strays(&self, receivers: &Peers) {
        for effect in receivers.iter().cloned().map(Effect::File) {
            self.replicas
                .handle
                .with(|it| it.late.add_foreign(self.replicas.id, effect, self.start));
        }
    }

    fn damage(&self) -> Option<Damage> {
        self.replicas.handle.with(|state| state.own.reference(self.id).damage.clone())
    }

    async fn record(&self, damage: Option<Damage>) -> Result<(), Hindrance> {
        let (handle, id, key) = (&self.replicas.handle, self.id, format!("{MARK_PREFIX}{DAMAGE}"));
        let text = match damage {
            None if self.damage().is_some() => {
                return persist(handle, || reference::delete(handle, id, vec![key.clone()])).await;
            }
            // The new file of a container isn't initialized, so no later run takes it for the old one.
            None | Some(Damage::Checking(_)) => return Ok(()),
            Some(damage) => serde_json::to_string(&damage).unwrap_or_default(),
        };
        // The files of a deleted container vanish too. If that was before the claim, only the row shows it.
        let row = self.row();
        let deletion = Deletion { handle, id }.conclude(&row).await?;
        let is_gone = row.is_empty() || self.row() != row;
        if let Some(deleted) = deletion.or(is_gone.then_some(Hindrance::Foreign)) {
            return Err(deleted);
        }
        persist(handle, || reference::store(handle, id, &key, &text)).await
    }

    fn kept(&self) -> Peers {
        self.replicas.handle.with(|state| state.own.reference(self.id).kept.clone())
    }

    async fn keep(&self, services: &Peers) -> Result<(), Hindrance> {
        reference::keep(&self.replicas.handle, self.id, services).await
    }
}
