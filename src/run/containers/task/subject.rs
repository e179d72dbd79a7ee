//! The container that a task works on, and the questions that several operations ask about it.

use std::collections::BTreeMap;

use crate::plan::course::{Peers, has_quorum};
use crate::proxy::{ContainerId, DatabaseId, IndexEntry, is_failed_election};
use crate::run::containers::container::Container;
use crate::run::containers::deletion::Deletion;
use crate::run::containers::directory::InMeta1;
use crate::run::containers::event::ContainerOutcome as Outcome;
use crate::run::containers::index::{self, Change};
use crate::run::containers::reference;
use crate::run::containers::state::{Containers, Handle, Known, SeenFiles};
use crate::run::containers::system::{System, creation_time, is_initialized, sharding};
use crate::run::engine::persist;
use crate::run::job::{Files, Replicas, wait_for_services};
use crate::run::report::{Damage, Hindrance, NewerTable, Retention};
use crate::run::times::CLIENT_TIME;

/// An operation that ends early returns its outcome as `Err`.
pub(super) type Attempt<T> = Result<T, Outcome>;

pub(super) struct Subject<'a> {
    pub(super) handle: &'a Handle,
    pub(super) container: &'a Container,
    pub(super) id: ContainerId,
    pub(super) old_copies: BTreeMap<String, Retention>,
    pub(super) newer_copies: BTreeMap<String, NewerTable>,
    pub(super) earlier_copies: Peers,
    pub(super) kept_after_restarts: Peers,
    pub(super) renamed: Peers,
    /// The services that the job of a move has found to need a restart.
    pub(super) suspects: Peers,
    pub(super) index_failure: Option<Hindrance>,
}

impl<'a> Subject<'a> {
    pub(super) const fn new(handle: &'a Handle, container: &'a Container, id: ContainerId) -> Self {
        Self {
            handle,
            container,
            id,
            old_copies: BTreeMap::new(),
            newer_copies: BTreeMap::new(),
            earlier_copies: Peers::new(),
            kept_after_restarts: Peers::new(),
            renamed: Peers::new(),
            suspects: Peers::new(),
            index_failure: None,
        }
    }

    pub(super) const fn database(&self) -> DatabaseId {
        DatabaseId::Container(self.id)
    }

    pub(super) const fn deletion(&self) -> Deletion<'a> {
        Deletion { handle: self.handle, id: self.id }
    }

    pub(super) fn directory(&self) -> InMeta1 {
        InMeta1::new(self.handle, self.id)
    }

    pub(super) fn replicas(&self) -> Replicas<Containers> {
        Replicas { handle: self.handle.copy(), id: self.database() }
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
            let seems_gone = shown.is_ok_and(|shown| shown.links.is_empty());
            if !seems_gone || self.read_again().await.is_err() {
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
        let has_other_link = known.links.iter().any(|link| link.seq != 1);
        let names_other = self.container.sequence.is_some_and(|sequence| sequence != 1);
        if has_other_link || names_other {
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
            self.handle.lock(|exchange, state| {
                awaited.retain(|service| state.is_awaited(service, exchange.now));
            });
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
        match persist(self.handle, || replicas.system(service)).await {
            Ok(system) if is_initialized(&system) => Ok(Some(system)),
            Ok(_) => Ok(None),
            Err(failure) => Err(self.cause_of_failed_read(failure).await.into()),
        }
    }

    /// Up to OpenIO 7, a read needs an election, so any service of the row can make it fail.
    async fn cause_of_failed_read(&self, failure: Hindrance) -> Hindrance {
        let row = self.known().row();
        // The failure doesn't show which services have stopped, and the report has to know.
        _ = self.replicas().files(&row).await;
        if !matches!(&failure, Hindrance::Failed { message } if is_failed_election(message)) {
            return failure;
        }
        let silent = self.handle.with(|state| &row & &state.silent());
        let lacks_quorum = !has_quorum(&row, |service| !silent.contains(service));
        match silent.first() {
            Some(service) if lacks_quorum => Hindrance::Down { service: service.clone() },
            _ => Hindrance::NoMaster,
        }
    }

    /// Fails unless a service of the row has an initialized file, no sharding is in progress, and no
    /// damage is on record.
    pub(super) async fn admit(&mut self, row: &Peers, files: &Files) -> Attempt<()> {
        self.refuse_damaged()?;
        let seen = SeenFiles { files: files.clone(), time: self.handle.own_time() };
        self.handle.with(|state| state.own.reference(self.id).files = Some(seen));
        let holders = row & &files.held;
        let answering = row & &files.up;
        // Up to OpenIO 7, reading a copy starts the election, which creates the missing files.
        if self.is_dry() && !holders.is_empty() && holders != answering {
            return Ok(());
        }
        for service in &holders {
            if let Some(system) = self.content(service).await? {
                self.handle
                    .with(|state| state.own.reference(self.id).created = creation_time(&system));
                return self.refuse_sharding(&system);
            }
        }
        refuse_down(row, files)?;
        let outcome = self.search(row).await?;
        Err(outcome)
    }

    /// Fails if damage is on record, unless the caller says that it is repaired.
    fn refuse_damaged(&self) -> Attempt<()> {
        if self.handle.with(|state| state.options.repaired) {
            return Ok(());
        }
        match self.known().damage.and_then(Damage::hindrance) {
            Some(hindrance) => Err(hindrance.into()),
            None => Ok(()),
        }
    }

    fn refuse_sharding(&self, system: &System) -> Attempt<()> {
        let time = self.handle.with(|state| state.own.time);
        match sharding(system, time) {
            Some(outcome) => Err(outcome),
            None => Ok(()),
        }
    }

    /// Searches all services, after the services of the row have shown no initialized file.
    async fn search(&mut self, row: &Peers) -> Attempt<Outcome> {
        // A client may be creating or deleting the container.
        self.handle.sleep(CLIENT_TIME).await;
        self.read_again().await?;
        let replicas = self.replicas();
        let services = self.handle.with(|state| &state.own.services.names() | row);
        let files = persist(self.handle, || replicas.all_files(&services)).await?;
        refuse_down(row, &files)?;
        let latest_row = self.row()?;
        if latest_row.is_empty() {
            return Ok(self.gone());
        }
        if latest_row != *row {
            return Ok(Hindrance::Foreign.into());
        }
        if files.held.is_empty() {
            return Ok(Outcome::Lost);
        }
        if files.held.is_disjoint(row) {
            for service in files.held {
                self.old_copies.insert(service, Retention::Kept);
            }
            return Ok(Hindrance::Stranded.into());
        }
        // A service that can't find its peers shows an empty file too. The question starts an election,
        // which would create the files that are missing.
        if !self.is_dry()
            && row.is_subset(&files.held)
            && let Ok(roles) = replicas.roles(row).await
            && let Some(service) = roles.without_proxy.into_iter().next()
        {
            return Ok(Hindrance::OwnProxy { service }.into());
        }
        Ok(Outcome::Uninitialized)
    }

    /// Records the files that some services outside the row have, or may have.
    pub(super) async fn name_files(&mut self, services: &Peers) -> Attempt<()> {
        let outside = services - &self.known().row();
        let files = self.files(&outside).await?;
        for service in &outside - &files.up {
            self.old_copies.insert(service, Retention::Down);
        }
        for service in files.held {
            self.old_copies.insert(service, Retention::Kept);
        }
        Ok(())
    }

    /// Fails if a request about the container may still take effect.
    pub(super) fn refuse_late(&self) -> Attempt<()> {
        let requests = self.handle.with(|state| state.late.of(self.database()));
        match requests.last() {
            Some(late) => Err(Hindrance::Unanswered { request: late.request.to_owned() }.into()),
            None => Ok(()),
        }
    }

    /// The entry of the container in an index. `None` if its name is unknown.
    pub(super) fn entry(&self) -> Option<IndexEntry> {
        if let Some(url) = &self.container.url {
            return Some(IndexEntry { url: url.clone(), id: self.id });
        }
        let name = self.known().name?;
        let namespace = self.handle.with(|state| state.options.namespace.clone());
        Some(IndexEntry { url: format!("{namespace}/{name}"), id: self.id })
    }

    /// Adds the container to the index of a service, or deletes it there. Records the first failure.
    pub(super) async fn update_index(&mut self, service: &str, change: Change) {
        if self.is_dry() {
            return;
        }
        let result = match self.entry() {
            Some(entry) => index::update(self.handle, service, &entry, change).await,
            None if change == Change::Add => {
                Err(Hindrance::Failed { message: "the proxy doesn't show its name".to_owned() })
            }
            None => Ok(()),
        };
        if let Err(failure) = result {
            self.index_failure.get_or_insert(failure);
        }
    }
}

/// Fails if a service of the row has not answered.
pub(super) fn refuse_down(row: &Peers, files: &Files) -> Attempt<()> {
    match row.difference(&files.up).next() {
        Some(service) => Err(Hindrance::Down { service: service.clone() }.into()),
        None => Ok(()),
    }
}
