//! The permits, and their requests.

use crate::cluster::{Base, Digits};
use crate::mapping::{AssignError, PrefixMapping};
use crate::plan::course::Peers;
use crate::proxy::{ContainerId, DatabaseId, DirectoryRequest, LinkedService, Request};
use crate::run::database::facts::Effect;

/// Makes the master store its peers, and the services with kept copies.
#[derive(Debug)]
pub(in crate::run) struct StorePeers {
    pub(super) peers: Vec<String>,
    /// The entries that name them. `None` if they stay as they are.
    pub(super) kept: Option<Peers>,
    pub(super) changes_peers: bool,
    /// The text that replaces the name of the receiver, if any does. An empty one deletes it.
    pub(super) receiver: Option<String>,
}

/// Replaces a row.
#[derive(Debug)]
pub(in crate::run) struct Link {
    pub(super) old: Peers,
    pub(super) new: Peers,
    /// The master of the old services, if they have to leave the election before clients reach the
    /// new ones.
    pub(super) old_master: Option<String>,
    /// The services whose files are kept from this link on. The directory has to record them first:
    /// the database can't until it has a master.
    pub(super) kept: Peers,
}

/// Gives a service the file of another one.
#[derive(Debug)]
pub(in crate::run) struct CopyFile {
    pub(super) sender: String,
    pub(super) receiver: String,
    pub(super) overwrites: bool,
    /// Whether no other service has the file of the sender.
    pub(super) is_only_file: bool,
    /// Whether the sender is a single replica.
    pub(super) is_single: bool,
}

/// Makes a slave replace its file by that of the master, which OpenIO checks first.
#[derive(Debug)]
pub(in crate::run) struct FetchFile {
    pub(super) source: String,
    pub(super) heir: String,
    pub(super) peers: Peers,
    pub(super) full_check: bool,
    /// Whether the election still has a peer that the source has dropped.
    pub(in crate::run) is_source_ending: bool,
}

/// Deletes the file of a service.
#[derive(Debug)]
pub(in crate::run) struct RemoveFile {
    pub(super) service: String,
}

/// A request that changes something. If it can destroy data, only its permit can make it.
#[derive(Debug)]
pub(in crate::run) struct Permitted {
    request: Request,
    /// What it does to each database, also if it arrives late.
    effects: Vec<(DatabaseId, Effect)>,
}

impl Permitted {
    pub(super) fn new(id: DatabaseId, effect: Effect, request: impl Into<Request>) -> Self {
        Self { request: request.into(), effects: vec![(id, effect)] }
    }

    /// A request that stores a property of the run itself. It needs no permit.
    pub(in crate::run) fn property(id: DatabaseId, request: Request) -> Self {
        assert!(!request.can_destroy(), "{} needs a permit", request.action());
        Self::new(id, Effect::Property, request)
    }

    pub(in crate::run) fn into_parts(self) -> (Request, Vec<(DatabaseId, Effect)>) {
        (self.request, self.effects)
    }
}

impl StorePeers {
    pub(in crate::run) fn peers(&self) -> Peers {
        self.peers.iter().cloned().collect()
    }

    pub(in crate::run) fn forgets_receiver(&self) -> bool {
        self.receiver.as_deref() == Some("")
    }

    pub(in crate::run) const fn changes_peers(&self) -> bool {
        self.changes_peers
    }

    pub(in crate::run) fn request(self, id: DatabaseId) -> Permitted {
        // Even the present peers would undo a later change, if they arrived late.
        let effect = Effect::Peers(self.peers());
        let peers = self.peers;
        let kept = self.kept.map(Vec::from_iter);
        let request = Request::about(id, |base| match self.receiver {
            Some(receiver) => Request::SetFinalPeers { base, peers, receiver },
            None => Request::SetPeers { base, peers, kept },
        });
        Permitted::new(id, effect, request)
    }
}

impl Link {
    pub(in crate::run) const fn old_row(&self) -> &Peers {
        &self.old
    }

    pub(in crate::run) const fn new_row(&self) -> &Peers {
        &self.new
    }

    pub(in crate::run) const fn old_master(&self) -> Option<&String> {
        self.old_master.as_ref()
    }

    pub(in crate::run) const fn kept(&self) -> &Peers {
        &self.kept
    }

    /// Whether it gives up all files of a dead database.
    pub(in crate::run) fn starts_empty(&self) -> bool {
        !self.old.is_empty() && self.kept == self.old && self.old_master.is_none()
    }

    /// One request for several links. It can be sent again while their rows are the old ones.
    pub(in crate::run) fn request(
        digits: Digits,
        links: &[(Base, Self)],
    ) -> Result<Permitted, AssignError> {
        let rows =
            PrefixMapping::from_rows(digits, links.iter().map(|(base, link)| (*base, &link.new)));
        // A missing base has only this one row.
        let changed = links.iter().filter(|(_, link)| !link.old.is_empty());
        let effects =
            changed.map(|(base, link)| (DatabaseId::Base(*base), Effect::Peers(link.new.clone())));
        Ok(Permitted { request: Request::Link { rows: rows? }, effects: effects.collect() })
    }

    /// The request for a container. `old` is one of its present links, whose other fields stay.
    pub(in crate::run) fn container_request(
        self,
        id: ContainerId,
        old: LinkedService,
    ) -> Permitted {
        let services = LinkedService { host: Vec::from_iter(self.new.clone()).join(","), ..old };
        let reference = id.reference();
        let request =
            DirectoryRequest::Force { reference, services, replace: true, autocreate: false };
        Permitted::new(DatabaseId::Container(id), Effect::Peers(self.new), request)
    }
}

impl CopyFile {
    pub(in crate::run) const fn sender(&self) -> &String {
        &self.sender
    }

    pub(in crate::run) const fn is_only_file(&self) -> bool {
        self.is_only_file
    }

    pub(in crate::run) const fn is_single(&self) -> bool {
        self.is_single
    }

    pub(in crate::run) const fn receiver(&self) -> &String {
        &self.receiver
    }

    pub(in crate::run) const fn overwrites(&self) -> bool {
        self.overwrites
    }

    pub(in crate::run) fn request(self, id: DatabaseId) -> Permitted {
        let Self { sender: from, receiver: to, .. } = self;
        Permitted::new(
            id,
            Effect::File(to.clone()),
            Request::about(id, |base| Request::Copy { base, from, to }),
        )
    }
}

impl FetchFile {
    pub(in crate::run) const fn source(&self) -> &String {
        &self.source
    }

    pub(in crate::run) const fn heir(&self) -> &String {
        &self.heir
    }

    pub(in crate::run) fn request(self, id: DatabaseId) -> Permitted {
        let Self { heir: service, peers, full_check, .. } = self;
        let request = Request::about(id, |base| Request::Fetch { base, service, full_check });
        // A late fetch is harmless only while the heir and its master are peers.
        Permitted::new(id, Effect::Peers(peers), request)
    }
}

impl RemoveFile {
    pub(in crate::run) const fn service(&self) -> &String {
        &self.service
    }

    pub(in crate::run) fn request(self, id: DatabaseId) -> Permitted {
        let Self { service } = self;
        let effect = Effect::File(service.clone());
        Permitted::new(id, effect, Request::about(id, |base| Request::Remove { base, service }))
    }
}
