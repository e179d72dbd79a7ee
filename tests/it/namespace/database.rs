//! The state of one base: its files, its election, and who knows its services.

use std::time::Duration;

use super::PROXIES;
use super::set::{Id, Set};

/// Writes of clients to one base, one bit for each.
pub(crate) type Writes = u128;

/// A copy of a base.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct File {
    pub(crate) writes: Writes,
    /// The version of the table `admin`. It rises with each replicated change.
    pub(crate) admin: u32,
    /// The version of the table `users`. It rises with each replicated write of a client.
    pub(crate) users: u32,
    /// `sys.peers`. A base that was never replicated has none.
    pub(crate) peers: Set,
    /// The other keys that start with `sys.` or `user.`, and their values.
    pub(crate) keys: Vec<(String, String)>,
}

impl File {
    pub(super) const EMPTY: Self =
        Self { writes: 0, admin: 1, users: 1, peers: Set::EMPTY, keys: Vec::new() };

    /// Whether a table has a higher version in the other file. This can hold both ways.
    pub(super) fn is_behind(&self, other: &Self) -> bool {
        self.admin < other.admin || self.users < other.users
    }
}

/// What one service has of a base.
#[derive(Debug, Clone, Default)]
pub(super) struct Replica {
    service: Id,
    pub(super) file: Option<File>,
    pub(super) member: Member,
}

/// What a service has in memory of the election of a base.
#[derive(Debug, Clone, Default)]
pub(super) struct Member {
    /// Whether the service has dealt with this election since its start.
    pub(super) exists: bool,
    /// The cached peers, with the service itself. Empty unless it is in the queue.
    pub(super) peers: Set,
    /// Whether it has compared its version with that of the first in the queue.
    pub(super) is_slave: bool,
    /// Whether a peer has answered that it doesn't manage the base.
    pub(super) doubts_peers: bool,
    /// Until then, a request waits for the result, and makes the service join again if it leaves.
    pub(super) awaited_until: Duration,
}

/// The peers that a proxy remembers for a prefix.
#[derive(Debug, Clone, Copy)]
pub(super) struct Remembered {
    /// The entry is valid as long as the proxy has this number of flushes.
    pub(super) flushes: u32,
    pub(super) peers: Set,
}

#[derive(Debug, Clone)]
pub(super) struct Database {
    /// The services that meta0 names.
    pub(super) row: Set,
    /// The services that have loaded the prefixes of the base.
    pub(super) loaded: Set,
    /// For each proxy: of the first prefix, and of the prefix that the clients use.
    pub(super) remembered: [[Remembered; 2]; PROXIES],
    replicas: Vec<Replica>,
    /// The members of the election, oldest first. The first one is the candidate.
    pub(super) queue: Vec<Id>,
    /// The candidate, once it has won.
    pub(super) master: Option<Id>,
    pub(super) acknowledged: Writes,
    /// The writes that have reached any file.
    pub(super) used: Writes,
    pub(super) has_leftover_change: bool,
    pub(super) has_twins: bool,
    pub(super) is_overwritten_late: bool,
}

impl Database {
    pub(super) fn new(row: Set) -> Self {
        Self {
            row,
            loaded: row,
            remembered: [[Remembered { flushes: 0, peers: row }; 2]; PROXIES],
            replicas: Vec::new(),
            queue: Vec::new(),
            master: None,
            acknowledged: 0,
            used: 0,
            has_leftover_change: false,
            has_twins: false,
            is_overwritten_late: false,
        }
    }

    fn place(&self, service: Id) -> Option<usize> {
        self.replicas.iter().position(|replica| replica.service == service)
    }

    pub(super) fn replica(&mut self, service: Id) -> &mut Replica {
        let place = self.place(service).unwrap_or_else(|| {
            self.replicas.push(Replica { service, ..Replica::default() });
            self.replicas.len() - 1
        });
        &mut self.replicas[place]
    }

    pub(super) fn member(&mut self, service: Id) -> &mut Member {
        &mut self.replica(service).member
    }

    pub(super) fn cached_peers(&self, service: Id) -> Set {
        self.place(service).map_or(Set::EMPTY, |place| self.replicas[place].member.peers)
    }

    pub(super) fn file(&self, service: Id) -> Option<&File> {
        self.replicas[self.place(service)?].file.as_ref()
    }

    pub(super) fn take_file(&mut self, service: Id) -> Option<File> {
        let place = self.place(service)?;
        self.replicas[place].file.take()
    }

    /// Opens the file of a service, and creates it if necessary. A file without peers gets the
    /// cached ones.
    pub(super) fn open(&mut self, service: Id) -> &mut File {
        let replica = self.replica(service);
        let file = replica.file.get_or_insert(File::EMPTY);
        if file.peers.is_empty() {
            file.peers = replica.member.peers;
        }
        file
    }

    /// Whether the file of `service` is behind that of `other`. Both are created if necessary.
    pub(super) fn is_behind(&mut self, service: Id, other: Id) -> bool {
        self.open(service);
        self.open(other);
        self.file(service).unwrap().is_behind(self.file(other).unwrap())
    }

    /// Takes a service out of the queue. Returns whether it was in it.
    pub(super) fn dequeue(&mut self, service: Id) -> bool {
        let Some(place) = self.queue.iter().position(|other| *other == service) else {
            return false;
        };
        self.queue.remove(place);
        let member = self.member(service);
        (member.peers, member.is_slave) = (Set::EMPTY, false);
        if place == 0 {
            self.master = None;
            self.replicas.iter_mut().for_each(|replica| replica.member.is_slave = false);
        }
        true
    }

    /// A service loses what it has in memory. Returns whether it was in the queue.
    pub(super) fn forget(&mut self, service: Id) -> bool {
        let Some(place) = self.place(service) else { return false };
        let was_queued = self.dequeue(service);
        self.replicas[place].member = Member::default();
        was_queued
    }
}
