//! Notices that a client has deleted a container during its move, and takes back a link that followed.
//!
//! OpenIO freezes the container, removes its row, and then removes its files. If the last step
//! fails, it restores the row. The claim of the move is deleted with the row, and no link brings it
//! back. So a missing claim shows that a deletion has begun, and the files show how the deletion
//! has ended.

use std::collections::BTreeMap;

use super::reference::{self, KEPT};
use super::state::{Containers, Handle, Known, StoredClaim};
use super::system::is_initialized;
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::{Answer, ContainerId, DatabaseId, mark_in};
use crate::run::database::only;
use crate::run::database::permit::{Link, Remains, Unlink};
use crate::run::engine::{Retry, WaitFor, persist};
use crate::run::job::{Properties, Replicas};
use crate::run::report::Hindrance;
use crate::run::times::CLIENT_TIME;

pub(super) struct Deletion<'a> {
    pub(super) handle: &'a Handle,
    pub(super) id: ContainerId,
}

impl Deletion<'_> {
    fn replicas(&self) -> Replicas<Containers> {
        Replicas { handle: self.handle.copy(), id: DatabaseId::Container(self.id) }
    }

    fn known<T>(&self, access: impl FnOnce(&mut Known) -> T) -> T {
        self.handle.with(|state| access(state.own.reference(self.id)))
    }

    fn row(&self) -> Peers {
        self.known(|known| known.row())
    }

    /// Looks for the claim. If it is gone, returns the reason why the move can't go on.
    pub(super) async fn detect(&self) -> Result<Option<Hindrance>, Hindrance> {
        let Self { handle, id } = *self;
        let Some(claim) = self.known(|known| known.claim.clone()) else { return Ok(None) };
        if self.known(|known| known.is_released) {
            return self.claim_again(&claim).await;
        }
        let marks = self.read_marks(&claim).await?;
        if marks.contains_key(&claim.key) {
            // No deletion has preceded the links so far, but a late link can still follow a deletion.
            if !reference::has_late_request(handle, id) {
                self.known(|known| known.unchecked_links.clear());
            }
            return Ok(None);
        }
        if marks.keys().any(|key| mark_in(key) != Some(KEPT)) {
            // Another run has claimed the container.
            return Ok(Some(Hindrance::Foreign));
        }
        self.known(|known| known.was_deleted = true);
        self.take_link_back().await?;
        if self.row().is_empty() {
            return Ok(Some(Hindrance::Foreign));
        }
        // The container still has a row, so it gets back the marks that the deletion has removed.
        reference::keep(handle, id, &Peers::new()).await?;
        reference::store(handle, id, &claim.key, &claim.value).await?;
        Ok(Some(Hindrance::Undeleted))
    }

    /// Reads the marks. If they lack the claim, reads them again from a base that is up to date.
    async fn read_marks(&self, claim: &StoredClaim) -> Result<BTreeMap<String, String>, Hindrance> {
        let Self { handle, id } = *self;
        let marks = reference::marks(handle, id).await?;
        if marks.contains_key(&claim.key) {
            return Ok(marks);
        }
        // The answer may have come from a replica of the base that is behind.
        reference::read_again(handle, id).await?;
        reference::marks(handle, id).await
    }

    /// Stores the claim of a move whose last request has failed. Meanwhile, another run may have begun,
    /// or a client may have created the container anew.
    async fn claim_again(&self, claim: &StoredClaim) -> Result<Option<Hindrance>, Hindrance> {
        let Self { handle, id } = *self;
        let old_row = self.row();
        reference::store(handle, id, &claim.key, &claim.value).await?;
        reference::read_again(handle, id).await?;
        let marks = reference::marks(handle, id).await?;
        self.known(|known| known.is_released = false);
        let has_foreign_mark = marks.keys().any(|key| {
            let mark = mark_in(key);
            mark != Some(KEPT) && mark != mark_in(&claim.key)
        });
        if has_foreign_mark || self.row() != old_row {
            return Ok(Some(Hindrance::Foreign));
        }
        Ok(None)
    }

    /// If the row comes from a link that may have followed the deletion: the row before that link.
    fn replaced_row(&self) -> Option<Peers> {
        self.known(|known| known.unchecked_links.get(&known.row()).cloned())
    }

    /// Removes such a row, or restores the row of a new container. Fails if the files prove nothing.
    async fn take_link_back(&self) -> Result<(), Hindrance> {
        let Some(replaced) = self.replaced_row() else { return Ok(()) };
        // A new container can be on any service.
        let services = self.handle.with(|state| &state.own.services.names() | &replaced);
        let involved = &self.row() | &replaced;
        let files = self.replicas().all_files(&services).await?;
        let remains = Remains { dead: &files.up - &files.held, ..Remains::default() };
        if let Some(permit) = Unlink::check(&replaced, &remains)
            && files.held.is_subset(&involved)
        {
            return self.unlink(permit).await;
        }
        self.take_link_back_after_reading(&services).await
    }

    /// Like [`Self::take_link_back`], but reads the files of `services` to see which take writes.
    async fn take_link_back_after_reading(&self, services: &Peers) -> Result<(), Hindrance> {
        // Up to OpenIO 7, reading a copy starts an election, which spreads the receiver's file. So the
        // deletion first gets time to remove its files, and the receiver isn't read.
        self.handle.sleep(CLIENT_TIME).await;
        reference::read_again(self.handle, self.id).await?;
        let Some(replaced) = self.replaced_row() else { return Ok(()) };
        let row = self.row();
        let receivers = &row - &replaced;
        let remains = self.remains(&(services - &receivers)).await?;
        if let Some(permit) = Link::to_recreated(&row, &remains) {
            return reference::link(self.handle, self.id, permit).await;
        }
        match Unlink::check(&replaced, &remains) {
            Some(permit) => self.unlink(permit).await,
            None if remains.live.is_empty() => Err(Hindrance::Undeleted),
            None => Ok(()),
        }
    }

    async fn remains(&self, services: &Peers) -> Result<Remains, Hindrance> {
        let files = self.replicas().all_files(services).await?;
        let mut remains = Remains { dead: &files.up - &files.held, ..Remains::default() };
        for service in files.held {
            let system = self.replicas().system(&service).await?;
            // A proxy answers without properties if the service has failed.
            let Some(Properties { peers, is_frozen, .. }) = Properties::new(&system) else {
                continue;
            };
            if is_initialized(&system) && !is_frozen {
                remains.live.insert(service.clone(), peers.unwrap_or_else(|| only(&service)));
            } else {
                remains.dead.insert(service);
            }
        }
        Ok(remains)
    }

    pub(super) async fn unlink(&self, permit: Unlink) -> Result<(), Hindrance> {
        let (request, answer) = self.handle.change(permit.request(self.id)).await;
        self.handle.with(|state| state.needs_flush = true);
        if answer != Answer::Done {
            return Err(Hindrance::failed(&request, answer));
        }
        reference::read_again(self.handle, self.id).await
    }

    /// Detects a deletion after a move that has failed, and waits for its end. `peers` is the row
    /// before the move.
    pub(super) async fn conclude(&self, peers: &Peers) -> Result<Option<Hindrance>, Hindrance> {
        let Self { handle, id } = *self;
        let look = || async {
            reference::read_again(handle, id).await?;
            self.detect().await
        };
        let mut found = persist(handle, look).await?;
        // A late link can still arrive, and a deletion that fails restores the row.
        let mut retry = Retry::new(handle);
        while self.row().is_empty() {
            if self.is_final(peers).await {
                found = persist(handle, look).await?;
                break;
            }
            handle.sleep(CLIENT_TIME).await;
            let keeps_waiting = self.keeps_waiting(peers, &mut retry).await;
            found = persist(handle, look).await?;
            if !keeps_waiting {
                break;
            }
        }
        handle.end_wait();
        Ok(found)
    }

    /// Whether neither OpenIO nor a late request can restore the row.
    async fn is_final(&self, peers: &Peers) -> bool {
        // OpenIO restores the row only if it has removed no file.
        let files = self.replicas().files(peers).await.unwrap_or_default();
        let without_file = &files.up - &files.held;
        !self.may_return() && has_quorum(peers, |peer| without_file.contains(peer))
    }

    /// Whether to keep waiting for a late request, or for a deletion that is under way.
    async fn keeps_waiting(&self, peers: &Peers, retry: &mut Retry) -> bool {
        let Self { handle, id } = *self;
        let database = DatabaseId::Container(id);
        let late_end = handle.lock(|exchange, state| state.late.last_end(database, exchange.now));
        if let Some(end) = late_end
            && self.may_return()
        {
            handle.show_wait(WaitFor::LateRequest, end);
            return true;
        }
        self.is_under_way(peers).await && retry.again(handle).await
    }

    /// Whether a late request can give the container a row, a file or a claim. Stored peers can't.
    pub(super) fn may_return(&self) -> bool {
        let requests = self.handle.with(|state| state.late.of(DatabaseId::Container(self.id)));
        requests.iter().any(|late| late.request != "admin/set_properties")
    }

    /// Whether the container is frozen, and no file was removed yet.
    async fn is_under_way(&self, peers: &Peers) -> bool {
        let Ok(files) = self.replicas().files(peers).await else { return false };
        if files.held != files.up {
            return false;
        }
        self.remains(peers).await.is_ok_and(|remains| remains.live.is_empty())
    }
}
