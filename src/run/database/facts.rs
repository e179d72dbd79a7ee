//! What is known of a database after one look.

use std::collections::{BTreeMap, BTreeSet};

use super::memory::{Copied, Memory};
use super::notice::Notice;
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::History;
use crate::run::report::{Hindrance, NewerTable};

/// The result of a question. An error, a time-out or a question that was not asked is `Unknown`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::run) enum Fact<T> {
    Known(T),
    #[default]
    Unknown,
}

impl<T> Fact<T> {
    pub(in crate::run) const fn known(&self) -> Option<&T> {
        match self {
            Self::Known(value) => Some(value),
            Self::Unknown => None,
        }
    }
}

#[derive(Debug, Clone)]
pub(in crate::run) struct Facts {
    /// Known only from a directory that is up to date, and has confirmed it for this database.
    pub(in crate::run) row: Fact<Peers>,
    /// A service of the directory that doesn't answer. It may return with an old row.
    pub(in crate::run) silent_directory: Option<String>,
    /// A silent meta0 that may still run. Unlike one that starts anew, it keeps its old row.
    pub(in crate::run) hanging_meta0: Option<String>,
    /// Whether each proxy has confirmed its latest flush.
    pub(in crate::run) is_flushed: bool,
    /// The silent services that may still run, and so may still be in the election.
    pub(in crate::run) hanging: Peers,
    /// The receivers in the row that were not seen to load the base. They may refuse its clients.
    pub(in crate::run) unloaded: Peers,
    /// The services that can't join the election, since their own proxies don't answer.
    pub(in crate::run) without_proxy: Peers,
    /// The services that were asked. Nothing is known of the others.
    pub(in crate::run) replicas: BTreeMap<String, Replica>,
    /// The services outside the row whose files this look has compared with those of the row.
    pub(in crate::run) strays: BTreeMap<String, Stray>,
    /// The services whose settings this look has read, each with whether it has a resolver cache.
    pub(in crate::run) caches: BTreeMap<String, bool>,
    pub(in crate::run) depth: Depth,
    /// The master on which the services agree.
    pub(in crate::run) master: Fact<String>,
    /// The requests that may still take effect.
    pub(in crate::run) late: Vec<Late>,
    pub(in crate::run) memory: Memory,
}

/// How far a look has gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::run) enum Depth {
    /// Which services have a file.
    Files,
    /// Also which services are in the election. This starts no election.
    Elections,
    /// Also the master and the copies. This starts the election, which creates missing files.
    Master,
}

/// What is known of one service.
#[derive(Debug, Clone)]
pub(in crate::run) struct Replica {
    pub(in crate::run) presence: Presence,
    /// Its cached peers, or `None` if it isn't in the election.
    pub(in crate::run) election: Fact<Option<Peers>>,
    pub(in crate::run) history: History,
    pub(in crate::run) content: Fact<Content>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Presence {
    WithFile,
    WithoutFile,
    /// It doesn't answer, so it may have a file.
    Silent {
        /// Whether the run still waits for it.
        is_awaited: bool,
        /// Whether it has not answered since the start of the run.
        is_dead: bool,
    },
}

/// What one copy stores about itself.
#[derive(Debug, Clone)]
pub(in crate::run) struct Content {
    /// `None` if the database has never had more than one replica.
    pub(in crate::run) peers: Option<Peers>,
    /// The services whose old copies may have writes that the master lacks.
    pub(in crate::run) kept: Peers,
    /// Those of them that are kept after [restarts](super::restarts).
    pub(in crate::run) kept_after_restarts: Peers,
    /// The receiver of the latest copy.
    pub(in crate::run) receiver: Option<String>,
    pub(in crate::run) notice: Notice,
    pub(in crate::run) version: Fact<Version>,
    /// The sum of the versions of its tables.
    pub(in crate::run) writes: u64,
    /// Whether it takes no writes of clients.
    pub(in crate::run) is_frozen: bool,
}

/// The version of a copy, compared with that of the master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::run) enum Version {
    /// It lacks a write of the master.
    Behind,
    Same,
    /// It has all writes of the master, and more.
    Ahead,
}

/// The file of a service outside the row, compared with the files of the row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::run) enum Stray {
    /// Its versions show no write that the row lacks. Later writes to the row can hide such a write.
    Superseded,
    Newer(NewerTable),
    /// It belongs to an earlier container with this name, which was deleted or has lost all its files.
    Earlier,
    /// It was not read. Up to OpenIO 7, its service would join the election, or show nothing.
    Hidden,
    /// Its service has found it damaged, and has renamed it.
    Renamed,
    /// A request has failed.
    Unknown(Hindrance),
}

/// A request that has had no clear answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::run) struct Late {
    /// Its name in a report.
    pub(in crate::run) request: &'static str,
    pub(in crate::run) effect: Effect,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::run) enum Effect {
    /// It links or stores these peers.
    Peers(Peers),
    /// It overwrites or removes the file of this service.
    File(String),
    /// It stores a property of the run, which would outlive the run.
    Property,
    /// The request comes from an earlier run, and can have any effect.
    Unknown,
}

impl Content {
    /// Whether the file has no trace of a move. A single replica that has lost its file creates such a one.
    pub(super) const fn is_new(&self) -> bool {
        self.peers.is_none() && self.receiver.is_none()
    }
}

/// A master that can write, with its lists of peers.
#[derive(Debug, Clone)]
pub(super) struct Lead<'a> {
    pub(super) master: &'a String,
    pub(super) content: &'a Content,
    pub(super) stored: Peers,
    pub(super) cached: Peers,
}

impl Lead<'_> {
    /// Whether both lists of the master are these peers.
    pub(super) fn has_only(&self, peers: &Peers) -> bool {
        self.stored == *peers && self.cached == *peers
    }

    /// Whether both lists of the master are these peers, or lack the same one of them. A move leaves this
    /// if it is killed before its second link.
    pub(super) fn lacks_one_of(&self, peers: &Peers) -> bool {
        let in_both = &self.stored & &self.cached;
        self.stored.is_subset(peers) && self.cached.is_subset(peers) && is_adjacent(&in_both, peers)
    }

    /// Whether the master is a single replica, and `next` gives it a peer.
    pub(super) fn gets_first_peer(&self, next: &Peers) -> bool {
        self.cached.len() == 1 && next.len() > 1
    }
}

pub(in crate::run) fn only(service: &str) -> Peers {
    Peers::from([service.to_owned()])
}

/// The service of a list that has exactly one.
pub(in crate::run) fn single(peers: &Peers) -> Option<&String> {
    if peers.len() == 1 { peers.first() } else { None }
}

/// Whether two lists differ by at most one service, so that their majorities overlap.
pub(super) fn is_adjacent(one: &Peers, other: &Peers) -> bool {
    one.symmetric_difference(other).count() <= 1
}

impl Replica {
    pub(in crate::run) fn new(presence: Presence) -> Self {
        Self {
            presence,
            election: Fact::Unknown,
            history: History::default(),
            content: Fact::Unknown,
        }
    }

    pub(in crate::run) const fn is_up(&self) -> bool {
        !matches!(self.presence, Presence::Silent { .. })
    }

    fn cached(&self) -> Option<&Peers> {
        self.election.known()?.as_ref()
    }
}

impl Facts {
    fn presence(&self, service: &str) -> Option<Presence> {
        self.replicas.get(service).map(|replica| replica.presence)
    }

    pub(in crate::run) fn services(&self, test: impl Fn(&Replica) -> bool) -> Peers {
        let passing = self.replicas.iter().filter(|(_, replica)| test(replica));
        passing.map(|(name, _)| name.clone()).collect()
    }

    /// The services that were asked.
    pub(in crate::run) fn asked(&self) -> Peers {
        self.replicas.keys().cloned().collect()
    }

    pub(in crate::run) fn is_up(&self, service: &str) -> bool {
        self.replicas.get(service).is_some_and(Replica::is_up)
    }

    /// Whether a service was seen with a file.
    pub(in crate::run) fn has_file(&self, service: &str) -> bool {
        self.presence(service) == Some(Presence::WithFile)
    }

    /// Whether a service was seen without a file.
    pub(in crate::run) fn lacks_file(&self, service: &str) -> bool {
        self.presence(service) == Some(Presence::WithoutFile)
    }

    pub(in crate::run) fn is_awaited(&self, service: &str) -> bool {
        matches!(self.presence(service), Some(Presence::Silent { is_awaited: true, .. }))
    }

    /// Whether a service has not answered since the start of the run.
    pub(super) fn is_dead(&self, service: &str) -> bool {
        matches!(self.presence(service), Some(Presence::Silent { is_dead: true, .. }))
    }

    /// The services that were seen with a file.
    pub(in crate::run) fn holders(&self) -> Peers {
        self.services(|replica| replica.presence == Presence::WithFile)
    }

    /// The services in the election whose cached peers pass a test.
    pub(super) fn members(&self, test: impl Fn(&Peers) -> bool) -> Peers {
        self.services(|replica| replica.cached().is_some_and(&test))
    }

    /// The services in the election.
    pub(super) fn all_members(&self) -> Peers {
        self.services(|replica| replica.cached().is_some())
    }

    pub(in crate::run) fn cached(&self, service: &str) -> Option<&Peers> {
        self.replicas.get(service)?.cached()
    }

    /// Whether a service was seen outside the election.
    pub(in crate::run) fn is_idle(&self, service: &str) -> bool {
        self.replicas.get(service).is_some_and(|replica| replica.election == Fact::Known(None))
    }

    pub(super) fn history(&self, service: &str) -> History {
        self.replicas.get(service).map_or_default(|replica| replica.history)
    }

    pub(in crate::run) fn content(&self, service: &str) -> Option<&Content> {
        self.replicas.get(service)?.content.known()
    }

    pub(in crate::run) fn is_frozen(&self) -> bool {
        let mut contents = self.replicas.values().filter_map(|replica| replica.content.known());
        contents.any(|content| content.is_frozen)
    }

    pub(super) fn has_version(&self, service: &str, version: Version) -> bool {
        self.content(service).is_some_and(|content| content.version == Fact::Known(version))
    }

    /// The stored peers with which a service joins the election. A service that isn't among its
    /// stored peers uses the row.
    pub(super) fn stored(&self, service: &str) -> Option<&Peers> {
        self.content(service)?.peers.as_ref().filter(|peers| peers.contains(service))
    }

    /// Whether one of some services was seen with `service` among its peers.
    pub(super) fn is_peer_of(&self, service: &str, services: &Peers) -> bool {
        let lists = services.iter().flat_map(|other| [self.cached(other), self.stored(other)]);
        lists.flatten().any(|peers| peers.contains(service))
    }

    /// The master, if it is known and can write.
    pub(super) fn lead(&self) -> Option<Lead<'_>> {
        let master = self.master.known()?;
        let content = self.content(master)?;
        // A single replica has no election.
        let cached = self.replicas.get(master)?.election.known()?.clone();
        let cached = cached.unwrap_or_else(|| only(master));
        let stored = content.peers.clone().unwrap_or_else(|| cached.clone());
        // If a master has peers and is in no election, it has just left the election.
        if cached.len() == 1 {
            let stores_peers = stored.len() > 1 && stored.contains(master);
            if stores_peers || self.row.known()?.len() > 2 {
                return None;
            }
        }
        // A master keeps its role when it loses its majority.
        if !has_quorum(&cached, |service| self.is_up(service)) {
            return None;
        }
        Some(Lead { master, content, stored, cached })
    }

    /// The peers in the file of the master.
    fn peers_of_master(&self) -> Option<&Peers> {
        self.content(self.master.known()?)?.peers.as_ref()
    }

    /// Whether a service was seen with the file of the master: its version and its peers.
    pub(in crate::run) fn is_current(&self, service: &str) -> bool {
        let own_peers = self.content(service).and_then(|content| content.peers.as_ref());
        let has_same_peers = match (own_peers, self.peers_of_master()) {
            (Some(own), Some(of_master)) => own == of_master,
            _ => true,
        };
        self.has_file(service) && self.has_version(service, Version::Same) && has_same_peers
    }

    /// The services whose files may have writes that the master lacks, by what `content` names.
    pub(super) fn kept(&self, content: &Content) -> Peers {
        let mut kept = &content.kept | &self.memory.kept;
        kept.retain(|service| !self.lacks_file(service));
        // A peer that has the file of the master has no old copy to keep.
        if let Some(peers) = self.peers_of_master() {
            kept.retain(|service| !(peers.contains(service) && self.is_current(service)));
        }
        kept
    }

    /// Whether a copy of this job has arrived.
    pub(in crate::run) fn is_copied(&self, receiver: &str) -> bool {
        // No list names a receiver, so nothing else gives it a file.
        let copied = self.memory.copies.get(receiver);
        self.has_file(receiver)
            && matches!(copied, Some(Copied::Done | Copied::Slow { overwrites: false }))
    }

    /// A service of the row that is up, and lacks the version of the master.
    pub(in crate::run) fn lagging(&self) -> Option<&String> {
        self.lead()?;
        self.row.known()?.iter().find(|peer| self.is_up(peer) && !self.is_current(peer))
    }

    /// One of these services that is up, and may refuse the clients of the base.
    pub(super) fn first_unloaded(&self, services: &Peers) -> Option<&String> {
        self.unloaded.iter().find(|service| services.contains(*service) && self.is_up(service))
    }

    /// Whether the lists of the master differ from the row. Unknown without a master.
    pub(in crate::run) fn is_changing(&self) -> Fact<bool> {
        match (self.row.known(), self.lead()) {
            (Some(row), Some(lead)) => Fact::Known(!lead.has_only(row)),
            _ => Fact::Unknown,
        }
    }

    /// The lists of peers that a service uses or will use. `None` unless the look has shown them all.
    pub(in crate::run) fn lists_of(&self, service: &str) -> Option<BTreeSet<Peers>> {
        if !self.lacks_file(service) && self.content(service).is_none() {
            return None;
        }
        let lists = [self.cached(service), self.stored(service).or(self.row.known())];
        Some(lists.into_iter().flatten().cloned().collect())
    }

    /// Whether a service has not answered since the start, and the plan takes it out of the row.
    pub(super) fn is_given_up(&self, service: &str, last: &Peers) -> bool {
        self.is_dead(service) && !last.contains(service)
    }

    /// The first of some services that the run waits for, unless the plan replaces it as dead.
    /// `last` is the row after the plan.
    pub(super) fn first_awaited<'a>(
        &self,
        services: &'a Peers,
        last: &Peers,
    ) -> Option<&'a String> {
        services.iter().find(|service| self.is_awaited(service) && !self.is_given_up(service, last))
    }

    /// Whether any of the [lists](Self::lists) names a service.
    pub(super) fn is_listed(&self, service: &str) -> bool {
        self.lists().iter().any(|list| list.contains(service))
    }

    /// All lists of peers that a service was seen to use, or to store for its next election.
    pub(super) fn lists(&self) -> Vec<Peers> {
        let seen =
            self.replicas.keys().flat_map(|service| [self.cached(service), self.stored(service)]);
        let of_master = self.lead().into_iter().flat_map(|lead| [lead.stored, lead.cached]);
        seen.flatten().cloned().chain(of_master).collect()
    }
}
