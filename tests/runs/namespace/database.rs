//! The state of one base: its files, its election, and who knows its services.

use std::sync::Arc;
use std::time::Duration;

use super::PROXIES;
use super::containers::Reference;
use super::damage::Damage;
use super::set::{Id, Set};
use super::writes::Writes;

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
    /// The text of `sys.peers`, if its addresses are not sorted.
    pub(super) spelling: Option<Arc<str>>,
    /// The other keys that start with `sys.` or `user.`, and their values.
    pub(crate) keys: Vec<(String, String)>,
    /// The number of the fork that left this file, or its source, behind. No request shows it.
    pub(super) branch: u32,
    /// For each [flaw](super::Flaw), the acknowledged writes that it lacks because of it. No request
    /// shows them.
    pub(crate) missed: [Writes; 3],
    pub(crate) damage: Option<Damage>,
}

impl File {
    pub(super) const EMPTY: Self = Self {
        writes: Writes::NONE,
        admin: 1,
        users: 1,
        peers: Set::EMPTY,
        spelling: None,
        keys: Vec::new(),
        branch: 0,
        missed: [Writes::NONE; 3],
        damage: None,
    };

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
    /// The file `*.corrupted`.
    pub(super) renamed: Option<File>,
    pub(super) member: Member,
}

/// What a service has in memory of the election of a base.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each varies by itself")]
pub(super) struct Member {
    /// Whether the service has dealt with this election since its start.
    pub(super) exists: bool,
    /// The sequence number of its latest node in `ZooKeeper`.
    pub(super) id: u64,
    /// The time of its latest node, and the number of nodes that its log shows.
    pub(super) joined_at: u64,
    pub(super) joins: usize,
    /// Whether it has lost its session as a slave, and so goes on showing that number.
    pub(super) keeps_id: bool,
    /// The cached peers with which it goes on after a hang that has not ended its session.
    pub(super) resumes_with: Option<Set>,
    /// The times of the first entry that its log shows, and of the latest time that it lost, as the master, its
    /// session with `ZooKeeper`.
    pub(super) created_at: u64,
    pub(super) disconnected_at: Option<u64>,
    /// The time at which it first became a slave since `created_at`.
    pub(super) settled_at: Option<u64>,
    /// The time at which it last became a slave since then.
    pub(super) followed_at: Option<u64>,
    /// The times at which it first and last became the master since then.
    pub(super) won_at: Option<[u64; 2]>,
    /// Whether it has opened its file without the tables, and so shows no versions.
    pub(super) is_unreadable: bool,
    /// The time at which failing attempts have filled its log.
    pub(super) filled_at: Option<u64>,
    /// The cached peers, with the service itself. Empty unless it is in the queue.
    pub(super) peers: Set,
    /// Whether it has compared its version with that of the first in the queue.
    pub(super) is_slave: bool,
    /// Whether a peer has answered that it doesn't manage the base.
    pub(super) doubts_peers: bool,
    /// Until then, a request waits for the result, and makes the service join again if it leaves.
    pub(super) awaited_until: Duration,
    /// A former master that it follows until it leaves.
    pub(super) follows: Option<Id>,
    /// Whether that began while no move had claimed the container.
    pub(super) has_split_at_rest: bool,
    /// The row of a container, as the service has read it last.
    pub(super) resolved: Set,
    /// The latest time that it asked a master for its file.
    pub(super) fetch: Option<Fetch>,
    /// Whether its latest time as the master ended because it left.
    pub(super) has_resigned: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Fetch {
    pub(super) at: u64,
    pub(super) is_done: bool,
    /// Whether the service has looked for a master since.
    pub(super) is_past: bool,
}

/// A node of an expired session. Only its service deletes it, when it joins again or restarts.
#[derive(Debug, Clone, Copy)]
pub(super) struct Orphan {
    pub(super) service: Id,
    /// The members before it. When they have left, the election has no result.
    pub(super) ahead: Set,
    /// Whether the last of these members has left outside of any move.
    pub(super) is_first_at_rest: bool,
}

impl Orphan {
    pub(super) fn behind(queue: &[Id], service: Id) -> Self {
        Self { service, ahead: queue.iter().copied().collect(), is_first_at_rest: false }
    }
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
    /// The services that the master of meta0 names.
    pub(super) row: Set,
    /// The number of the newest link that has set the row.
    pub(super) linked_by: usize,
    /// The peers that a majority stored last, or that a fork has set.
    pub(super) agreed: Set,
    /// The row before the base started empty, until it returns there.
    pub(super) before_empty: Set,
    pub(super) forks: u32,
    /// The services that a fork has left behind.
    pub(super) left: Set,
    /// Those of them that had no file then, and that no link has added again.
    pub(super) left_without_file: Set,
    /// The last row far from the real one that a meta0 has told after it hung.
    pub(super) stale_row: Set,
    /// The services that have loaded the prefixes of the base.
    pub(super) loaded: Set,
    /// For each proxy: of the first prefix, and of the prefix that the clients use.
    pub(super) remembered: [[Remembered; 2]; PROXIES],
    replicas: Vec<Replica>,
    /// The members of the election, oldest first. The first one is the candidate.
    pub(super) queue: Vec<Id>,
    /// The sequence number of the latest node in the folder of the election.
    pub(super) last_id: u64,
    /// The time of the latest request that needed the election.
    pub(super) used_at: Duration,
    /// The candidate, once it has won.
    pub(super) master: Option<Id>,
    pub(super) acknowledged: Writes,
    /// The number of writes that have reached a master.
    pub(super) attempts: usize,
    /// The writes that a slave has kept, although their master rolled them back.
    pub(super) rolled_back: Writes,
    /// Whether a slave got ahead of its master outside of any move, and no write has succeeded since.
    pub(super) is_outrun_at_rest: bool,
    pub(super) orphan: Option<Orphan>,
    pub(super) reference: Reference,
}

impl Database {
    pub(super) fn new(row: Set) -> Self {
        Self {
            row,
            loaded: row,
            remembered: [[Remembered { flushes: 0, peers: row }; 2]; PROXIES],
            replicas: Vec::new(),
            queue: Vec::new(),
            last_id: 0,
            used_at: Duration::ZERO,
            master: None,
            acknowledged: Writes::NONE,
            attempts: 0,
            rolled_back: Writes::NONE,
            is_outrun_at_rest: false,
            orphan: None,
            reference: Reference::default(),
            linked_by: 0,
            agreed: Set::EMPTY,
            before_empty: Set::EMPTY,
            forks: 0,
            left: Set::EMPTY,
            left_without_file: Set::EMPTY,
            stale_row: Set::EMPTY,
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

    pub(super) fn members_mut(&mut self) -> impl Iterator<Item = &mut Member> {
        self.replicas.iter_mut().map(|replica| &mut replica.member)
    }

    pub(super) fn cached_peers(&self, service: Id) -> Set {
        self.place(service).map_or(Set::EMPTY, |place| self.replicas[place].member.peers)
    }

    pub(super) fn file(&self, service: Id) -> Option<&File> {
        self.replicas[self.place(service)?].file.as_ref()
    }

    pub(super) fn follows(&self, service: Id) -> Option<Id> {
        self.replicas[self.place(service)?].member.follows
    }

    pub(super) fn files(&self) -> impl Iterator<Item = (Id, &File)> {
        self.replicas.iter().filter_map(|replica| Some((replica.service, replica.file.as_ref()?)))
    }

    pub(super) fn files_mut(&mut self) -> impl Iterator<Item = &mut File> {
        self.replicas.iter_mut().filter_map(|replica| replica.file.as_mut())
    }

    /// The writes that any of some services has.
    pub(super) fn on_disks(&self, services: Set) -> Writes {
        let files = self.files().filter(|(service, _)| services.has(*service));
        files.fold(Writes::NONE, |all, (_, file)| all | &file.writes)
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
        let was_master = self.master == Some(service);
        let member = self.member(service);
        member.has_resigned |= was_master;
        (member.peers, member.is_slave, member.follows) = (Set::EMPTY, false, None);
        if let Some(orphan) = &mut self.orphan {
            let is_last = orphan.ahead == Set::of(service);
            orphan.is_first_at_rest |= is_last && self.reference.properties.is_empty();
            orphan.ahead.remove(service);
        }
        if place == 0 {
            self.master = None;
            self.members_mut().for_each(|member| member.is_slave = false);
        }
        true
    }

    /// Returns whether the service had an orphan node.
    pub(super) fn delete_orphan(&mut self, service: Id) -> bool {
        self.orphan.take_if(|orphan| orphan.service == service).is_some()
    }

    /// A service loses what it has in memory. Returns whether it was in the queue.
    pub(super) fn forget(&mut self, service: Id) -> bool {
        let Some(place) = self.place(service) else { return false };
        let was_queued = self.dequeue(service) | self.delete_orphan(service);
        self.replicas[place].member = Member::default();
        was_queued
    }
}
