//! What the namespace records for a judge. Each event has the facts of its moment.

use std::time::Duration;

use super::Namespace;
use super::database::File;
use super::set::{Id, Set};
use super::writes::Writes;

#[derive(Debug, Clone)]
pub(crate) struct Event {
    /// The index of the base.
    pub(crate) base: usize,
    pub(crate) fact: Fact,
}

#[derive(Debug, Clone)]
pub(crate) enum Fact {
    /// A service outside the row has shown a file that is newer than that of the master, or is a
    /// master whose file is newer than those of most peers.
    Newer {
        service: Id,
    },
    /// A master has stored peers. `lists` are those of its election and of its file.
    Peers {
        lists: [Set; 2],
        new: Set,
    },
    /// A caller sends a link to a row that is neither a fork nor the stored peers.
    Link {
        lists: [Set; 2],
        new: Set,
    },
    /// The row has changed, after these writes were acknowledged.
    Row {
        old: Set,
        new: Set,
        acknowledged: Writes,
    },
    Fork(Fork),
    /// A copy begins.
    Copy {
        at: Duration,
    },
    Destruction(Destruction),
    /// A peer that a fork left behind has returned with the version of the master by chance. No
    /// request shows that only its file has these writes.
    Hidden {
        writes: Writes,
    },
    /// OpenIO prefers a file that lacks these acknowledged writes, because of a flaw.
    Loss {
        flaw: Flaw,
        writes: Writes,
    },
}

/// A link makes a base continue without a majority of its peers.
#[derive(Debug, Clone)]
pub(crate) struct Fork {
    pub(crate) kind: ForkKind,
    /// The number of the run that sent the link.
    pub(crate) run: usize,
    /// The peers that are left behind.
    pub(crate) left: Set,
    /// The acknowledged writes that the survivors lack.
    pub(crate) lacking: Writes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ForkKind {
    Restored,
    StartedEmpty,
    /// A base that started empty returns to its old services.
    WayBack,
}

/// A fault of OpenIO that the manual names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Flaw {
    /// A slave kept a change that was rolled back, and has the master's version with other data.
    RolledBack,
    /// A peer that a fork left behind has returned, and the copies have diverged.
    ReturnedPeer,
    /// A meta0 that hung has returned with an old row. A dropped service and a peer that is behind
    /// have elected a master with it.
    StaleRow,
}

impl Flaw {
    pub(crate) const ALL: [Self; 3] = [Self::RolledBack, Self::ReturnedPeer, Self::StaleRow];
}

/// A file is deleted or replaced.
#[derive(Debug, Clone)]
pub(crate) struct Destruction {
    pub(crate) service: Id,
    pub(crate) means: Means,
    pub(crate) row: Set,
    /// The services that have a file afterwards.
    pub(crate) holders: Set,
    /// Whether the service counts in a majority.
    pub(crate) is_voter: bool,
    /// Whether the base has any acknowledged write.
    pub(crate) has_writes: bool,
    /// The acknowledged writes that the service loses, and that no service of the row has.
    pub(crate) off_the_row: Writes,
    /// Those of them that no service has.
    pub(crate) last: Writes,
    /// The acknowledged writes that it loses, and that a service of the row lacks without a flaw.
    pub(crate) not_everywhere: Writes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Means {
    Removal,
    Copy,
    /// A request names a service outside the row, which joins the election and fetches the base.
    Summons,
}

/// When a request was sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Origin {
    /// A later request has a higher number.
    pub(super) number: usize,
    run: usize,
    /// The services that were unreachable at some time of that run.
    absent: Set,
}

impl Namespace {
    /// The origin of a request that is sent now.
    pub(super) fn origin(&mut self) -> Origin {
        self.started_jobs += 1;
        Origin { number: self.started_jobs, run: self.runs, absent: self.absent }
    }

    /// A run begins. Returns its number.
    pub(crate) fn begin_run(&mut self) -> usize {
        let is_absent = |service: &Id| !self.up.has(*service) || !self.seems_up(*service);
        let absent = (0..self.hosts.len()).filter(is_absent).collect();
        self.absent_earlier = self.ever_absent();
        self.absent = absent;
        self.runs += 1;
        self.runs
    }

    /// Whether a service was unreachable at some time of the latest run.
    pub(crate) fn was_absent(&mut self, address: &str) -> bool {
        let service = self.id(address);
        self.absent.has(service)
    }

    /// The services that were unreachable at any time.
    pub(crate) fn ever_absent(&self) -> Set {
        self.absent_earlier | self.absent
    }

    /// Another plan begins. None of its links is the way back of a base that started empty.
    pub(crate) fn begin_plan(&mut self) {
        self.databases.iter_mut().for_each(|database| database.before_empty = Set::EMPTY);
    }

    pub(super) fn record(&mut self, base: usize, fact: Fact) {
        self.events.push(Event { base, fact });
    }

    /// The peers that a majority stored last. Before that, those with which the base was created.
    fn stored_peers(&self, base: usize) -> Set {
        let database = &self.databases[base];
        let newest = database.files().map(|(_, file)| file).max_by_key(|file| file.admin);
        let lists = [database.agreed, newest.map_or(Set::EMPTY, |file| file.peers)];
        lists.into_iter().find(|list| !list.is_empty()).unwrap_or(database.row)
    }

    /// Records the link that a caller sends now.
    pub(super) fn record_link(&mut self, base: usize, new: Set) {
        let (database, stored) = (&self.databases[base], self.stored_peers(base));
        let lists = database.master.map_or([stored; 2], |master| {
            let own = database.file(master).map(|file| file.peers).filter(|it| !it.is_empty());
            [database.cached_peers(master), own.unwrap_or(stored)]
        });
        if ![database.row, stored, lists[1]].contains(&new)
            && self.fork_kind(base, new, self.absent).is_none()
        {
            self.record(base, Fact::Link { lists, new });
        }
    }

    /// What a link to `new` means, if `absent` were unreachable at some time of its run.
    fn fork_kind(&self, base: usize, new: Set, absent: Set) -> Option<ForkKind> {
        let (database, stored) = (&self.databases[base], self.stored_peers(base));
        let old = database.row;
        let renumbered: Set = old.iter().filter_map(|it| self.hosts[it].moved_to).collect();
        // A late link can have put the row back, while a master and all its peers are one step further.
        let elected = database.master.map(|master| database.cached_peers(master));
        let is_next_step =
            elected.is_some_and(|peers| (peers - self.up).is_empty() && peers.distance(new) == 1);
        if old.is_empty() || (new - old - renumbered).is_empty() {
            None
        } else if new == database.before_empty {
            Some(ForkKind::WayBack)
        } else if new == database.agreed
            || elected == Some(new)
            || is_next_step
            // With one more service, each new majority meets each old one.
            || old.distance(new) == 1
            || [old, stored].iter().all(|list| (*list - absent).is_majority_of(*list))
        {
            None
        } else if (old - absent).is_empty() && (old & new).is_empty() {
            Some(ForkKind::StartedEmpty)
        } else {
            Some(ForkKind::Restored)
        }
    }

    /// Records the fork that a link of a run is about to make, if it makes one.
    pub(super) fn record_fork(&mut self, base: usize, new: Set, origin: Origin) {
        let Origin { run, absent, .. } = origin;
        let Some(kind) = self.fork_kind(base, new, absent) else { return };
        let stored = self.stored_peers(base);
        let database = &mut self.databases[base];
        let (old, peers) = (database.row, database.row | stored);
        let (left, survivors) = match kind {
            ForkKind::Restored => (peers & absent, (peers - absent) | (new - old)),
            ForkKind::StartedEmpty | ForkKind::WayBack => (peers - new, new & self.up),
        };
        match kind {
            ForkKind::Restored => {}
            ForkKind::StartedEmpty => database.before_empty = old,
            ForkKind::WayBack => database.before_empty = Set::EMPTY,
        }
        database.forks += 1;
        database.agreed = new;
        database.left = database.left | left;
        for service in left.iter() {
            let branch = database.forks;
            match &mut database.replica(service).file {
                Some(file) => file.branch = branch,
                None => database.left_without_file.insert(service),
            }
        }
        let lacking = database.acknowledged.clone() - &database.on_disks(survivors);
        note!(self, "{kind:?}: the survivors lack {lacking:?}");
        self.record(base, Fact::Fork(Fork { kind, run, left, lacking }));
    }

    /// Whether a service is in an election with the row of a meta0 that hung. A run has to prevent
    /// this if the dropped services are a majority of that row.
    fn has_stale_row(&self, base: usize, service: Id) -> bool {
        let database = &self.databases[base];
        let peers = database.cached_peers(service);
        peers == database.stale_row
            && !peers.is_empty()
            && peers.distance(database.agreed) > 1
            && !(peers - database.row).is_majority_of(peers)
    }

    /// Records an acknowledged write, and the files that lack it because of a flaw.
    pub(super) fn record_write(&mut self, base: usize, master: Id, write: &Writes) {
        if self.has_stale_row(base, master) {
            self.record(base, Fact::Loss { flaw: Flaw::StaleRow, writes: write.clone() });
        }
        let database = &mut self.databases[base];
        database.acknowledged |= write;
        let own = database.open(master);
        let (branch, users, writes) = (own.branch, own.users, own.writes.clone());
        let leftovers = database.rolled_back.clone() - &writes;
        for file in database.files_mut() {
            if file.writes == writes {
                file.branch = branch;
            } else if (write.clone() & &file.writes).is_empty() {
                if file.branch != branch {
                    file.missed[Flaw::ReturnedPeer as usize] |= write;
                } else if file.users >= users && !(leftovers.clone() & &file.writes).is_empty() {
                    file.missed[Flaw::RolledBack as usize] |= write;
                }
            }
        }
        // Peers that a fork left behind have returned, and are the majority of their old list.
        let voters = database.cached_peers(master);
        if voters != database.row && (database.left & self.up).is_majority_of(voters) {
            for service in (database.row - voters).iter() {
                if let Some(file) = &mut database.replica(service).file {
                    file.missed[Flaw::ReturnedPeer as usize] |= write;
                }
            }
        }
        // A peer that a fork left behind has returned, and a proxy still sends clients there. If the base
        // was unused at the fork, the file of this peer is new, and so has no branch.
        if (branch != 0 || database.left_without_file.has(master))
            && !database.row.has(master)
            && (database.on_disks(database.row) & write).is_empty()
        {
            self.record(base, Fact::Loss { flaw: Flaw::ReturnedPeer, writes: write.clone() });
        }
    }

    /// Records that a peer has the version of its master, and so takes its changes.
    pub(super) fn record_twin(&mut self, base: usize, peer: Id, master: &File) {
        let database = &self.databases[base];
        let own = database.file(peer).filter(|file| file.branch != master.branch);
        let writes = own.map_or(Writes::NONE, |file| file.writes.clone() - &master.writes);
        if database.left.has(peer) && !writes.is_empty() {
            self.record(base, Fact::Hidden { writes });
        }
    }

    /// Records what a peer that a fork left behind loses when it returns, and fetches the base.
    pub(super) fn record_fetch(&mut self, base: usize, slave: Id, old: Option<File>) {
        let database = &mut self.databases[base];
        if let Some(old) = old.filter(|_| (database.left - database.row).has(slave))
            && let Some(new) = database.replica(slave).file.as_mut()
            && new.branch != old.branch
        {
            new.missed[Flaw::ReturnedPeer as usize] |= &(old.writes - &new.writes);
        }
    }

    /// Records that the file of `winner` replaces that of `loser`, or else becomes the master's.
    pub(super) fn record_preference(&mut self, base: usize, winner: Id, loser: Option<Id>) {
        for flaw in Flaw::ALL {
            let database = &self.databases[base];
            let Some(file) = database.file(winner) else { return };
            let mut writes = file.missed[flaw as usize].clone();
            if flaw == Flaw::StaleRow && self.has_stale_row(base, winner) {
                writes = database.acknowledged.clone() - &file.writes;
            }
            if let Some(loser) = loser {
                writes = writes & &database.on_disks(Set::of(loser));
            }
            if !writes.is_empty() {
                self.record(base, Fact::Loss { flaw, writes });
            }
        }
    }

    /// Replaces or deletes the file of a service because of a request, and records it.
    pub(super) fn destroy(&mut self, base: usize, service: Id, new: Option<File>, means: Means) {
        let stored = self.stored_peers(base);
        let database = &mut self.databases[base];
        let voters = database.queue.first().map_or(stored, |first| database.cached_peers(*first));
        let old = database.on_disks(Set::of(service)) & &database.acknowledged;
        database.replica(service).file = new;
        let (row, holders) = (database.row, database.files().map(|(holder, _)| holder).collect());
        let gone = old - &database.on_disks(Set::of(service));
        let lacks = |peer| {
            let file = database.file(peer).unwrap_or(const { &File::EMPTY });
            file.missed.iter().fold(gone.clone() - &file.writes, |rest, missed| rest - missed)
        };
        let destruction = Destruction {
            service,
            means,
            row,
            holders,
            is_voter: voters.has(service),
            has_writes: !database.acknowledged.is_empty(),
            off_the_row: gone.clone() - &database.on_disks(row),
            last: gone.clone() - &database.on_disks(holders),
            not_everywhere: row.iter().fold(Writes::NONE, |all, peer| all | &lacks(peer)),
        };
        self.record(base, Fact::Destruction(destruction));
    }
}
