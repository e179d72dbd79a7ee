//! A container, as its job finds it in meta1.

use std::time::Duration;

use super::deletion::Deletion;
use super::index::{self, Change};
use super::reference::{self, DAMAGE};
use super::state::{Arrival, Containers, Handle, Known, SeenFiles};
use super::system::{creation_time, is_initialized};
use crate::plan::course::Peers;
use crate::proxy::{ContainerId, DatabaseId};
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

    const fn handle(&self) -> &Handle {
        &self.replicas.handle
    }

    fn known<T>(&self, access: impl FnOnce(&mut Known) -> T) -> T {
        self.handle().with(|state| access(state.own.reference(self.id)))
    }

    const fn deletion(&self) -> Deletion<'_> {
        Deletion { handle: self.handle(), id: self.id }
    }

    /// Waits for a flush of the proxies if the row is new and has one service. Returns whether it did.
    /// A single peer takes writes without an election, so clients must reach no other.
    async fn flush_single(&self) -> bool {
        let row = self.row();
        let is_new = self.known(|known| known.flushed_row != row);
        let run_flushes = self.handle().with(|state| state.own.flushed.is_some());
        let must_wait = is_new && row.len() == 1 && run_flushes;
        if must_wait {
            self.wait_for_flush().await;
        }
        self.known(|known| known.flushed_row = row);
        must_wait
    }

    /// Asks for a flush, and waits for its end. A flush that is under way doesn't count.
    async fn wait_for_flush(&self) {
        let handle = self.handle();
        let asked = handle.now();
        while handle.with(|state| state.own.flushed.is_none_or(|began| began <= asked)) {
            handle.with(|state| state.needs_flush = true);
            handle.sleep(POLL).await;
        }
    }

    /// Fails if a deletion explains why files are missing: the files of a deleted container vanish too.
    async fn rule_out_deletion(&self) -> Result<(), Hindrance> {
        let old_row = self.row();
        if let Some(hindrance) = self.deletion().conclude(&old_row).await? {
            return Err(hindrance);
        }
        // Only the row shows a deletion that came before the claim.
        if old_row.is_empty() || self.row() != old_row {
            return Err(Hindrance::Foreign);
        }
        // A rebuild has no claim that a deletion would remove.
        if self.known(|known| known.claim.is_none()) && self.is_created_again().await {
            return Err(Hindrance::Undeleted);
        }
        Ok(())
    }

    /// Whether a file of the row belongs to a newer container than the one that was admitted.
    async fn is_created_again(&self) -> bool {
        let Some(admitted) = self.known(|known| known.created.clone()) else { return false };
        // The creation may be under way.
        self.handle().sleep(CLIENT_TIME).await;
        for service in self.row() {
            if let Ok(system) = self.replicas.system(&service).await
                && is_initialized(&system)
            {
                return creation_time(&system).is_some_and(|created| created != admitted);
            }
        }
        false
    }
}

impl Directory for InMeta1 {
    type Own = Containers;

    const IS_LAZY: bool = false;

    fn replicas(&self) -> &Replicas<Containers> {
        &self.replicas
    }

    fn row(&self) -> Peers {
        self.known(|known| known.row())
    }

    async fn first_files(&self, _: &mut Memory) -> Result<Files, Hindrance> {
        if let Some(SeenFiles { files, time }) = self.known(|known| known.files.take()) {
            let is_recent = self.handle().own_time() < time.saturating_add(CLIENT_TIME);
            if is_recent && files.held == files.up {
                return Ok(files);
            }
        }
        self.replicas.files(&self.row()).await
    }

    async fn look(&self, memory: &mut Memory) -> Result<Entry, Hindrance> {
        reference::refresh(self.handle(), self.id).await?;
        while self.flush_single().await {
            reference::refresh(self.handle(), self.id).await?;
        }
        let has_unchecked_link = self.known(|known| !known.unchecked_links.is_empty());
        // A deletion is a common reason for a failure.
        if memory.attempts > 0 || has_unchecked_link {
            self.refuse_deleted().await?;
        }
        let silent = self.known(|known| known.silent_meta1.clone());
        Ok(Entry { row: Fact::Known(self.row()), silent, hanging_meta0: None })
    }

    async fn confirm(&self, facts: &Facts) -> Result<(), Hindrance> {
        // A deletion that has begun would miss a copy. A container that stays frozen moves at the next look.
        if facts.is_frozen() && facts.memory.attempts == 0 {
            self.handle().sleep(CLIENT_TIME).await;
            reference::read_again(self.handle(), self.id).await?;
            return Err(Hindrance::Failed { message: "the container is frozen".to_owned() });
        }
        // Other peers may be those of a new container with this name, or the work of another tool.
        if facts.is_changing() == Fact::Known(true) {
            reference::expect_row(self.handle(), self.id, &self.row()).await?;
        }
        Ok(())
    }

    async fn link(&self, permit: Link) -> Result<(), Hindrance> {
        // A client may have created the container anew, with the same row. The receiver's copy of the
        // old container would then win the election.
        let adds_service = !permit.new_row().is_subset(permit.old_row());
        if adds_service {
            self.refuse_deleted().await?;
        }
        reference::link(self.handle(), self.id, permit).await?;
        // The next election would give a deleted container its files again.
        self.refuse_deleted().await
    }

    async fn refuse_deleted(&self) -> Result<(), Hindrance> {
        match self.deletion().detect().await? {
            Some(hindrance) => Err(hindrance),
            None => Ok(()),
        }
    }

    /// After the removal, nothing would tell a later run that an entry is missing. The end of the move
    /// repeats a request that fails here, and reports it.
    async fn register(&self) {
        let handle = self.handle();
        let row = self.row();
        let arrival =
            self.known(|known| known.arrival.take_if(|arrival| !row.contains(&arrival.from)));
        let Some(Arrival { from, services, entry }) = arrival else { return };
        for service in services {
            if index::is_expected(handle, &from, &service).await
                && index::update(handle, &service, &entry, Change::Add).await.is_ok()
            {
                self.known(|known| known.indexed.insert(service));
            }
        }
    }

    /// OpenIO deletes the index entry with the file. After that, no later run would find the claim.
    async fn release(&self) -> Result<(), Hindrance> {
        let handle = self.handle();
        let mut keys = Vec::new();
        // The claim has to tell other runs of a request that may still arrive.
        if !reference::has_late_request(handle, self.id)
            && let Some(claim) = self.known(|known| known.claim.clone())
        {
            keys.push(claim.key);
        }
        self.known(|known| known.is_released = !keys.is_empty());
        persist(handle, || reference::delete(handle, self.id, keys.clone())).await
    }

    /// A move from such a service may have released its claim, and be about to remove the file.
    fn see_strays(&self, receivers: &Peers) {
        for receiver in receivers {
            let effect = Effect::File(receiver.clone());
            self.handle()
                .with(|state| state.late.add_foreign(self.replicas.id, effect, self.start));
        }
    }

    fn damage(&self) -> Option<Damage> {
        self.known(|known| known.damage.clone())
    }

    async fn record(&self, damage: Option<Damage>) -> Result<(), Hindrance> {
        let handle = self.handle();
        let key = reference::key_of(DAMAGE);
        match damage {
            None if self.damage().is_some() => {
                persist(handle, || reference::delete(handle, self.id, vec![key.clone()])).await
            }
            // The new file of a container isn't initialized, so no later run takes it for the old one.
            None | Some(Damage::Checking(_)) => Ok(()),
            Some(damage) => {
                self.rule_out_deletion().await?;
                let text = serde_json::to_string(&damage).unwrap_or_default();
                persist(handle, || reference::store(handle, self.id, &key, &text)).await
            }
        }
    }

    fn kept(&self) -> Peers {
        self.known(|known| known.kept.clone())
    }

    async fn keep(&self, services: &Peers) -> Result<(), Hindrance> {
        reference::keep(self.handle(), self.id, services).await
    }
}
