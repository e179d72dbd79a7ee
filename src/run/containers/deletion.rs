//! Notices that a client has deleted a container during its move, and takes back a link that followed.
//!
//! OpenIO freezes the container, removes its row, and then removes its files. If the last step
//! fails, it restores the row. The claim of the move is deleted with the row, and no link brings it
//! back. So a missing claim shows that a deletion has begun, and the files show how the deletion
//! has ended.

use super::reference::{self, KEPT};
use super::state::{Containers, Handle, Known};
use super::system::is_initialized;
use crate::plan::{Peers, has_quorum};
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

    /// Looks for the claim. If it is gone, returns the reason why the move can't go on.
    pub(super) async fn detect(&self) -> Result<Option<Hindrance>, Hindrance> {
        let Self { handle, id } = *self;
        let Some((key, claim)) = self.known(|it| it.claim.clone()) else { return Ok(None) };
        if self.known(|it| it.is_released) {
            return self.claim_again(&key, &claim).await;
        }
        let mut marks = reference::marks(handle, id).await?;
        if !marks.contains_key(&key) {
            // The answer may have come from a replica of the base that is behind.
            reference::read_again(handle, id).await?;
            marks = reference::marks(handle, id).await?;
        }
        if marks.contains_key(&key) {
            if handle.with(|state| state.late.of(DatabaseId::Container(id)).is_empty()) {
                self.known(|it| it.unchecked_links.clear());
            }
            return Ok(None);
        }
        if marks.keys().any(|key| mark_in(key) != Some(KEPT)) {
            // Another run has claimed the container.
            return Ok(Some(Hindrance::Foreign));
        }
        self.known(|it| it.was_deleted = true);
        self.take_link_back().await?;
        if self.known(|it| it.links.is_empty()) {
            return Ok(Some(Hindrance::Foreign));
        }
        reference::keep(handle, id, &Peers::new()).await?;
        reference::store(handle, id, &key, &claim).await?;
        Ok(Some(Hindrance::Undeleted))
    }

    /// Stores the claim of a move whose last request has failed. Meanwhile, another run may have begun,
    /// or a client may have created the container anew.
    async fn claim_again(&self, key: &str, claim: &str) -> Result<Option<Hindrance>, Hindrance> {
        let Self { handle, id } = *self;
        let row = self.known(|it| it.row());
        reference::store(handle, id, key, claim).await?;
        reference::read_again(handle, id).await?;
        let marks = reference::marks(handle, id).await?;
        self.known(|it| it.is_released = false);
        let is_foreign = |other: &String| ![Some(KEPT), mark_in(key)].contains(&mark_in(other));
        let has_changed = marks.keys().any(is_foreign) || self.known(|it| it.row()) != row;
        Ok(has_changed.then_some(Hindrance::Foreign))
    }

    /// If the row comes from a link that may have followed the deletion: the row before that link.
    fn replaced_row(&self) -> Option<Peers> {
        self.known(|it| it.unchecked_links.get(&it.row()).cloned())
    }

    /// Removes such a row, or restores the row of a new container. Fails if the files prove nothing.
    async fn take_link_back(&self) -> Result<(), Hindrance> {
        let Some(replaced) = self.replaced_row() else { return Ok(()) };
        // A new container can be on any service.
        let all = self.handle.with(|state| &state.own.services.names() | &replaced);
        let (row, files) = (self.known(|it| it.row()), self.replicas().all_files(&all).await?);
        let remains = Remains { dead: &files.up - &files.held, ..Remains::default() };
        if let Some(permit) = Unlink::check(&replaced, &remains)
            && files.held.is_subset(&(&row | &replaced))
        {
            return self.unlink(permit).await;
        }
        // Up to OpenIO 7, reading a copy starts an election, which spreads the receiver's file. So the
        // deletion first gets time to remove its files, and the receiver isn't read.
        self.handle.sleep(CLIENT_TIME).await;
        reference::read_again(self.handle, self.id).await?;
        let Some(replaced) = self.replaced_row() else { return Ok(()) };
        let row = self.known(|it| it.row());
        let remains = self.remains(&(&all - &(&row - &replaced))).await?;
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
        while self.known(|it| it.links.is_empty()) {
            // OpenIO restores the row only if it has removed no file.
            let files = self.replicas().files(peers).await.unwrap_or_default();
            if !self.may_return()
                && has_quorum(peers, |it| files.up.contains(it) && !files.held.contains(it))
            {
                return persist(handle, look).await.inspect(|_| handle.end_wait());
            }
            handle.sleep(CLIENT_TIME).await;
            let late = handle.lock(|exchange, state| {
                state.late.last_end(DatabaseId::Container(id), exchange.now)
            });
            let late = late.filter(|_| self.may_return());
            if let Some(end) = late {
                handle.show_wait(WaitFor::LateRequest, end);
            }
            let is_open =
                late.is_some() || self.is_under_way(peers).await && retry.again(handle).await;
            found = persist(handle, look).await?;
            if !is_open {
                break;
            }
        }
        handle.end_wait();
        Ok(found)
    }

    /// Whether a late request can give the container a row, a file or a claim. Stored peers can't.
    pub(super) fn may_return(&self) -> bool {
        let late = self.handle.with(|state| state.late.of(DatabaseId::Container(self.id)));
        late.iter().any(|it| it.request != "admin/set_properties")
    }

    /// Whether the container is frozen, and no file was removed yet.
    async fn is_under_way(&self, peers: &Peers) -> bool {
        let files = self.replicas().files(peers).await;
        files.is_ok_and(|it| it.held == it.up)
            && self.remains(peers).await.is_ok_and(|it| it.live.is_empty())
    }
}
