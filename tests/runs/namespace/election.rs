//! How the peers of a base find their master.
//!
//! Services join a queue in `ZooKeeper`, each with the peers that it knows at that moment. The first
//! one is the candidate, and asks its peers for their versions. All others are its slaves, whether
//! or not they are among its peers, and even while it has no majority.
//!
//! A service that doesn't know the first in the queue takes the row as its peers, if the row has both.
//! A real service follows no master that is neither among its own peers nor in the row. Here, only a
//! service without a file refuses such a master. A service with a file follows it, and so risks that file.

use std::time::Duration;

use meta0::Base;

use super::Namespace;
use super::damage::Check;
use super::database::Fetch;
use super::set::{Id, Set};
use super::settings::Release;

/// The number of candidates after which an election counts as undecided for now.
const ROUNDS: usize = 20;

/// Many containers share a folder in `ZooKeeper`, and so the counter of its nodes.
const SHARED_COUNTER_STEP: u64 = 5;

/// What a service says about its part in an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// Neither its file nor meta0 names it, or it can't ask meta0.
    Unmanaged,
    /// It has no peers, and needs no election.
    Alone,
    Master,
    SlaveOf(Id),
    /// It is a candidate that has not won.
    Undecided,
}

impl Namespace {
    /// Makes a service join the election, and waits for the result.
    pub(super) fn role(&mut self, base: usize, service: Id) -> Role {
        match self.join(base, service, None) {
            None => return Role::Unmanaged,
            Some(peers) if peers.len() == 1 => {
                self.record_preference(base, service, None);
                return Role::Alone;
            }
            Some(_) => {}
        }
        let deadline = self.now + self.settings.election_timeout;
        self.databases[base].member(service).awaited_until = deadline;
        self.invite_blocking_peer(base, service);
        self.settle(base);
        let database = &mut self.databases[base];
        let role = match database.queue.first().copied() {
            _ if database.master == Some(service) => Role::Master,
            Some(first) if database.member(service).is_slave => {
                Role::SlaveOf(database.follows(service).unwrap_or(first))
            }
            _ => return Role::Undecided,
        };
        database.member(service).awaited_until = Duration::ZERO;
        role
    }

    /// A request reaches only this service.
    pub(crate) fn summon(&mut self, base: Base, service: Id) {
        self.role(base.index(), service);
    }

    /// An election fails behind an orphan node, and the next request starts it again. If the service
    /// of that node is a peer and has returned, it is invited then, and deletes its node.
    fn invite_blocking_peer(&mut self, base: usize, service: Id) {
        let database = &self.databases[base];
        let peers = database.cached_peers(service);
        if let Some(orphan) = database.orphan
            && orphan.ahead.is_empty()
            && (peers & self.up).has(orphan.service)
        {
            self.join(base, orphan.service, Some(peers));
        }
    }

    /// Makes a service join the queue and invite its peers, unless it is alone. Returns its peers,
    /// or nothing if it doesn't manage the base.
    ///
    /// `offered` are the peers of the service that invites it. They count only for the first
    /// election of the base since the start of the service.
    pub(super) fn join(&mut self, base: usize, service: Id, offered: Option<Set>) -> Option<Set> {
        if !self.settings.has_replication {
            return Some(Set::of(service));
        }
        self.databases[base].used_at = self.now;
        self.fails(base, service, Check::Opening);
        let member = self.databases[base].member(service);
        if !member.peers.is_empty() {
            return Some(member.peers);
        }
        let peers = match offered {
            _ if let Some(peers) = member.resumes_with.take() => peers,
            Some(peers) if !member.exists && self.settings.release.passes_peers() => peers,
            _ => self.look_up_peers(base, service)?,
        };
        let time = self.next_log_time();
        let database = &mut self.databases[base];
        if !std::mem::replace(&mut database.member(service).exists, true) {
            database.member(service).created_at = time;
        }
        if !self.defects.orphaned.has(service) {
            database.delete_orphan(service);
        }
        if peers.len() == 1 {
            return Some(peers);
        }
        database.last_id += if self.settings.has_containers { SHARED_COUNTER_STEP } else { 1 };
        let id = database.last_id;
        let member = database.member(service);
        member.peers = peers;
        if !std::mem::take(&mut member.keeps_id) {
            (member.id, member.joined_at) = (id, time);
            member.joins += 1;
        }
        let place = database.queue.len();
        database.queue.push(service);
        for peer in ((peers & self.up) - Set::of(service)).iter() {
            if !self.dice.chance(self.settings.faults.races) {
                self.join(base, peer, Some(peers));
            }
        }
        // The invitations leave before the service has its place.
        let queue = &mut self.databases[base].queue;
        if place + 1 < queue.len() && self.dice.chance(self.settings.faults.races) {
            queue.swap(place, place + 1);
        }
        Some(peers)
    }

    /// The peers in the file of a service if it is one of them, or else those in meta0.
    fn look_up_peers(&mut self, base: usize, service: Id) -> Option<Set> {
        let stored = self.databases[base].file(service).map(|file| file.peers);
        let row = self.told_row(base);
        let member = self.databases[base].member(service);
        match stored {
            Some(stored) if stored.has(service) => return Some(stored),
            None | Some(Set::EMPTY) if member.resolved.has(service) => {
                return Some(member.resolved);
            }
            _ if self.defects.without_proxy.has(service) => return None,
            _ if self.settings.has_containers => member.resolved = row,
            None | Some(Set::EMPTY) if row.has(service) => {}
            _ => self.reload_soon(service),
        }
        row.has(service).then_some(row)
    }

    /// Makes a service leave the queue. The others react in [`Self::settle`].
    pub(super) fn leave(&mut self, base: usize, service: Id) {
        // On older releases, a log often ends where its service has left the election.
        if self.settings.release < Release::Master {
            let time = self.next_log_time();
            let member = self.databases[base].member(service);
            (member.created_at, member.settled_at, member.followed_at) = (time, None, None);
            (member.won_at, member.joins) = (None, 0);
        }
        let database = &mut self.databases[base];
        let member = database.member(service);
        (member.keeps_id, member.resumes_with) = (false, None);
        if database.dequeue(service) && database.member(service).awaited_until > self.now {
            self.join(base, service, None);
        }
    }

    /// Runs the election until it has a master or a candidate that can only wait.
    pub(super) fn settle(&mut self, base: usize) {
        for round in 0..ROUNDS {
            let database = &self.databases[base];
            let Some(&candidate) = database.queue.first() else { return };
            if database.orphan.is_some_and(|orphan| orphan.ahead.is_empty()) {
                return;
            }
            if database.master.is_some() || self.campaign(base, candidate, round) {
                break;
            }
        }
        self.follow(base);
    }

    /// The candidate asks its peers for their versions. Returns whether it stays as it is.
    fn campaign(&mut self, base: usize, candidate: Id, round: usize) -> bool {
        let peers = self.databases[base].cached_peers(candidate);
        let mut voters = Set::of(candidate);
        let (mut is_behind, mut has_diverged) = (false, false);
        for peer in ((peers & self.up) - voters).iter() {
            let is_managed = self.join(base, peer, Some(peers)).is_some();
            let database = &mut self.databases[base];
            if !is_managed {
                database.member(candidate).doubts_peers = true;
                continue;
            }
            voters.insert(peer);
            if database.is_behind(candidate, peer) {
                is_behind = true;
                has_diverged |= database.is_behind(peer, candidate);
            }
        }
        if is_behind {
            // Diverged copies give way to each other, until a slave is quick enough to fetch.
            if has_diverged && round > 0 && self.dice.chance(50) {
                self.follow(base);
            }
            self.leave(base, candidate);
            return false;
        }
        if voters.is_majority_of(peers) {
            self.databases[base].master = Some(candidate);
            let time = self.next_log_time();
            let member = self.databases[base].member(candidate);
            member.awaited_until = Duration::ZERO;
            member.won_at = Some([member.won_at.map_or(time, |[first, _]| first), time]);
            self.record_preference(base, candidate, None);
            return true;
        }
        self.keeps_waiting(base, candidate)
    }

    /// A candidate without a majority tries again without end, and blocks the queue. But if a peer
    /// has refused the base, it takes the peers of meta0. Returns whether it stays as it is.
    fn keeps_waiting(&mut self, base: usize, candidate: Id) -> bool {
        let row = self.told_row(base);
        let member = self.databases[base].member(candidate);
        if !std::mem::take(&mut member.doubts_peers) || member.peers == row {
            return true;
        }
        if row.has(candidate) && row.len() > 1 {
            member.peers = row;
        } else {
            self.leave(base, candidate);
        }
        self.reload_soon(candidate);
        false
    }

    /// New slaves fetch the file of the first in the queue if they are behind. They are slaves
    /// even if the fetch fails.
    fn follow(&mut self, base: usize) {
        for slave in self.databases[base].queue.clone() {
            // A fetch that renames a file changes the queue.
            let queue = &self.databases[base].queue;
            let Some(&first) = queue.first() else { return };
            if slave == first || !queue.contains(&slave) || !self.accepts(base, slave, first) {
                continue;
            }
            self.learn_master(base, slave, first);
            let time = self.next_log_time();
            let database = &mut self.databases[base];
            let member = database.member(slave);
            member.awaited_until = Duration::ZERO;
            if !std::mem::replace(&mut member.is_slave, true) {
                member.settled_at.get_or_insert(time);
                member.followed_at = Some(time);
                member.fetch = member.fetch.map(|it| Fetch { is_past: true, ..it });
                if database.is_behind(slave, first) {
                    self.fetch(base, slave, None);
                }
            }
        }
    }

    /// A new slave whose peers lack the first in the queue asks meta0 again. Its file keeps the old
    /// peers, so only this file shows that it differs from that of the master.
    fn learn_master(&mut self, base: usize, slave: Id, first: Id) {
        let member = self.databases[base].member(slave);
        if member.is_slave || member.peers.has(first) || self.defects.without_proxy.has(slave) {
            return;
        }
        let row = self.told_row(base);
        if row.has(first) && row.has(slave) {
            self.databases[base].member(slave).peers = row;
        }
    }

    /// A service without a file has the row as its peers. If these lack the first in the queue, it logs
    /// `unknown master`, and drops out of the election.
    fn accepts(&mut self, base: usize, slave: Id, first: Id) -> bool {
        let database = &mut self.databases[base];
        let has_only_row =
            database.file(slave).is_none() && database.cached_peers(slave) == database.row;
        if !has_only_row || database.row.has(first) {
            return true;
        }
        database.dequeue(slave);
        note!(self, "  {} doesn't know the master {}", self.address(slave), self.address(first));
        false
    }

    /// A slave fetches the file of the first in the queue, whatever their versions.
    pub(super) fn fetch(&mut self, base: usize, slave: Id, wanted: Option<Check>) {
        let first = self.databases[base].queue[0];
        let check = match (wanted, self.databases[base].member(slave).fetch) {
            _ if !self.settings.release.has_check_types() => Check::Quick,
            (Some(check), _) => check,
            (None, None) => Check::Opening,
            (None, Some(_)) => Check::Quick,
        };
        let is_done = self.overwrite(base, first, slave, check);
        let at = self.next_log_time();
        self.databases[base].member(slave).fetch = Some(Fetch { at, is_done, is_past: false });
        if self.databases[base].queue.first() != Some(&first) {
            self.settle(base);
        }
    }
}
