//! The container that a task works on, and the questions that several operations ask about it.

use std::collections::BTreeMap;

use crate::plan::Peers;
use crate::proxy::{ContainerId, DatabaseId, IndexEntry};
use crate::run::containers::container::Container;
use crate::run::containers::directory::InMeta1;
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::index;
use crate::run::containers::reference;
use crate::run::containers::state::{Containers, Handle, Known};
use crate::run::containers::system::{System, is_initialized, sharding};
use crate::run::engine::persist;
use crate::run::job::{Files, Replicas, wait_for_services};
use crate::run::report::{Damage, Hindrance, Retention};
use crate::run::times::CLIENT_TIME;

/// An operation that ends early returns its outcome as `Err`.
pub(super) type Attempt<T> = Result<T, Outcome>;

pub(super) struct Subject<'a> {
    pub(super) handle: &'a Handle,
    pub(super) container: &'a Container,
    pub(super) id: ContainerId,
    pub(super) old_copies: BTreeMap<String, Retention>,
    pub(super) renamed: Peers,
    pub(super) index_failure: Option<Hindrance>,
}

impl Subject<'_> {
    pub(super) fn directory(&self) -> InMeta1 {
        InMeta1::new(self.handle, self.id)
    }

    pub(super) fn replicas(&self) -> Replicas<Containers> {
        Replicas { handle: self.handle.copy(), id: DatabaseId::Container(self.id) }
    }

    pub(super) fn known(&self) -> Known {
        self.handle.with(|state| state.own.reference(self.id).clone())
    }

    pub(super) fn is_dry(&self) -> bool {
        self.handle.with(|state| state.own.is_dry)
    }

    /// The outcome if the directory has no services for the container. A deletion leaves its reference.
    pub(super) fn gone(&self) -> Outcome {
        let has_existed = self.container.url.is_some() || self.known().name.is_some();
        if has_existed { Outcome::Deleted } else { Outcome::Unknown }
    }

    /// Whether a deletion is the cause behind an outcome.
    pub(super) async fn is_deleted(&self, outcome: &Outcome) -> bool {
        if let Outcome::Stuck { .. } = outcome {
            // Only a row that seems gone needs a base that is up to date.
            let shown = reference::show_links(self.handle, self.id).await;
            if !shown.is_ok_and(|it| it.links.is_empty()) || self.read_again().await.is_err() {
                return false;
            }
        }
        self.known().links.is_empty()
    }

    /// Reads the links from a base that is up to date. A dry run skips this, since it can start an
    /// election of the base.
    pub(super) async fn refresh(&self) -> Attempt<()> {
        if !self.is_dry() {
            persist(self.handle, || reference::refresh(self.handle, self.id)).await?;
        }
        Ok(())
    }

    /// Like [`Self::refresh`], even if the links were read a moment ago.
    pub(super) async fn read_again(&self) -> Attempt<()> {
        self.handle.with(|state| state.own.reference(self.id).read = None);
        self.refresh().await
    }

    /// The row. The routes of a proxy reach only the database with the sequence number 1.
    pub(super) fn row(&self) -> Attempt<Peers> {
        let known = self.known();
        let is_other = known.links.iter().any(|link| link.seq != 1);
        if is_other || self.container.sequence.is_some_and(|sequence| sequence != 1) {
            return Err(Outcome::OtherSequence);
        }
        Ok(known.row())
    }

    /// Asks services for their files. Waits for those that may be restarting.
    pub(super) async fn files(&self, services: &Peers) -> Attempt<Files> {
        let replicas = self.replicas();
        loop {
            let files = persist(self.handle, || replicas.files(services)).await?;
            let mut awaited = services - &files.up;
            self.handle
                .lock(|exchange, state| awaited.retain(|it| state.is_awaited(it, exchange.now)));
            if awaited.is_empty() {
                return Ok(files);
            }
            wait_for_services(&replicas, &awaited).await;
            if !self.handle.has_time() {
                return Ok(files);
            }
        }
    }

    /// The system properties of the file of a service, if the file is initialized.
    pub(super) async fn content(&self, service: &str) -> Attempt<Option<System>> {
        let replicas = self.replicas();
        let system = persist(self.handle, || replicas.system(service)).await?;
        Ok(Some(system).filter(is_initialized))
    }

    /// Fails unless a service of the row has an initialized file, no sharding is in progress, and no
    /// damage is on record.
    pub(super) async fn admit(&mut self, row: &Peers, files: &Files) -> Attempt<()> {
        let damage = self.known().damage.and_then(Damage::hindrance);
        if let Some(hindrance) = damage.filter(|_| !self.handle.with(|it| it.options.repaired)) {
            return Err(hindrance.into());
        }
        let seen = Some((files.clone(), self.handle.own_time()));
        self.handle.with(|state| state.own.reference(self.id).files = seen);
        let holders = row & &files.held;
        // Up to OpenIO 7, reading a copy starts the election, which creates the missing files.
        if self.is_dry() && !holders.is_empty() && holders != row & &files.up {
            return Ok(());
        }
        for service in &holders {
            if let Some(system) = self.content(service).await? {
                let time = self.handle.with(|state| state.own.time);
                return sharding(&system, time).map_or(Ok(()), Err);
            }
        }
        Err(match row.difference(&files.up).next() {
            Some(service) => Hindrance::Down { service: service.clone() }.into(),
            None => self.search(row).await?,
        })
    }

    /// Searches all services, after the services of the row have shown no initialized file.
    async fn search(&mut self, row: &Peers) -> Attempt<Outcome> {
        // A client may be creating or deleting it.
        self.handle.sleep(CLIENT_TIME).await;
        self.read_again().await?;
        let (replicas, all) =
            (self.replicas(), self.handle.with(|it| &it.own.services.names() | row));
        let Files { up, held: holders } = persist(self.handle, || replicas.all_files(&all)).await?;
        if let Some(service) = row.difference(&up).next() {
            return Ok(Hindrance::Down { service: service.clone() }.into());
        }
        Ok(match self.row()? {
            now if now.is_empty() => self.gone(),
            now if now != *row => Hindrance::Foreign.into(),
            _ if holders.is_empty() => Outcome::Lost,
            _ if holders.is_disjoint(row) => {
                self.old_copies.extend(holders.into_iter().map(|it| (it, Retention::Kept)));
                Hindrance::Stranded.into()
            }
            _ => Outcome::Uninitialized,
        })
    }

    /// Records the files that some services outside the row have, or may have.
    pub(super) async fn name_files(&mut self, services: &Peers) -> Attempt<()> {
        let outside = services - &self.known().row();
        let files = self.files(&outside).await?;
        self.old_copies.extend((&outside - &files.up).into_iter().map(|it| (it, Retention::Down)));
        self.old_copies.extend(files.held.into_iter().map(|it| (it, Retention::Kept)));
        Ok(())
    }

    /// Fails if a request about the container may still take effect.
    pub(super) fn refuse_late(&self) -> Attempt<()> {
        let late = self.handle.with(|state| state.late.of(DatabaseId::Container(self.id)).pop());
        late.map_or(Ok(()), |late| {
            Err(Hindrance::Unanswered { request: late.request.to_owned() }.into())
        })
    }

    /// The entry of the container in an index. `None` if its name is unknown.
    pub(super) fn entry(&self) -> Option<IndexEntry> {
        let namespace = self.handle.with(|state| state.options.namespace.clone());
        let url = self.known().name.map(|name| format!("{namespace}/{name}"));
        Some(IndexEntry { url: self.container.url.clone().or(url)?, id: self.id })
    }

    /// Adds the container to the index of a service, or deletes it there. Records a failure.
    pub(super) async fn index(&mut self, service: &str, is_held: bool) {
        let result = match self.entry() {
            _ if self.is_dry() => Ok(()),
            Some(entry) => index::update(self.handle, service, &entry, is_held).await,
            None if is_held => {
                Err(Hindrance::Failed { message: "the proxy doesn't show its name".to_owned() })
            }
            None => Ok(()),
        };
        self.index_failure = self.index_failure.take().or(result.err());
    }
}
