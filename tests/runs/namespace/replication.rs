//! How changes and whole files get from one service to another.

use std::sync::Arc;

use super::damage::Check;
use super::database::File;
use super::history::{Fact, Means};
use super::message::Reply;
use super::set::{Id, Set};
use super::settings::Release;
use super::writes::Writes;
use super::{Namespace, Work};

/// A transaction.
#[derive(Debug, Clone)]
pub(super) enum Change {
    Write(Writes),
    /// An empty value deletes its key.
    Properties {
        peers: Option<Set>,
        spelling: Option<Arc<str>>,
        keys: Vec<(String, String)>,
    },
}

impl Change {
    fn apply(&self, file: &mut File) {
        match self {
            Self::Write(write) => file.writes |= write,
            Self::Properties { peers, spelling, keys } => {
                if let Some(peers) = peers {
                    (file.peers, file.spelling) = (*peers, spelling.clone());
                }
                file.keys.retain(|(old, _)| keys.iter().all(|(key, _)| key != old));
                file.keys.extend(keys.iter().filter(|(_, value)| !value.is_empty()).cloned());
                file.keys.sort_unstable();
            }
        }
    }

    fn apply_and_count(&self, file: &mut File) {
        self.apply(file);
        file.admin += 1;
        file.users += u32::from(matches!(self, Self::Write(_)));
    }

    /// By how much a file is ahead of another: the least and the most of the changed tables.
    fn lead(&self, file: &File, other: &File) -> (i64, i64) {
        let admin = i64::from(file.admin) - i64::from(other.admin);
        let users = i64::from(file.users) - i64::from(other.users);
        match self {
            Self::Write(_) => (admin.min(users), admin.max(users)),
            Self::Properties { .. } => (admin, admin),
        }
    }
}

/// A file on its way, as it was when the copy began.
#[derive(Debug, Clone)]
pub(super) struct Transfer {
    base: usize,
    from: Id,
    to: Id,
    file: Option<File>,
}

/// The peers of a master, by their answer to a change.
#[derive(Debug, Default)]
struct Answers {
    applied: Set,
    behind: Set,
    ahead_by_one: Set,
    /// All that have answered and have not applied it.
    refused: Set,
    /// Those that apply it after the master has stopped waiting.
    late: Set,
}

impl Namespace {
    /// Makes a change on a master, or on a service without peers. Returns whether it succeeded.
    pub(super) fn commit(&mut self, base: usize, master: Id, change: &Change) -> bool {
        let peers = self.databases[base].cached_peers(master);
        let before = self.databases[base].open(master).clone();
        let mut after = before.clone();
        change.apply(&mut after);
        // Properties that have these values already make an empty transaction.
        if after == before && matches!(change, Change::Properties { .. }) {
            return true;
        }
        // Versions are counted only where there is replication.
        let is_committed = if peers.is_empty() {
            change.apply(self.databases[base].open(master));
            if let Change::Write(write) = change {
                self.record_write(base, master, write);
            }
            true
        } else {
            self.replicate(base, master, change, &before)
        };
        if is_committed && after.peers != before.peers {
            let old = peers | Set::of(master);
            let lists = [old, if before.peers.is_empty() { old } else { before.peers }];
            self.databases[base].agreed = after.peers;
            self.record(base, Fact::Peers { lists, new: after.peers });
        }
        is_committed
    }

    /// Slaves keep a change that they have applied, even if the master rolls it back.
    fn replicate(&mut self, base: usize, master: Id, change: &Change, before: &File) -> bool {
        let peers = self.databases[base].cached_peers(master);
        let mut answers = Answers { applied: Set::of(master), ..Answers::default() };
        for peer in ((peers & self.up) - Set::of(master)).iter() {
            let is_managed = self.join(base, peer, None).is_some();
            let database = &mut self.databases[base];
            let file = database.file(peer).filter(|_| is_managed);
            let is_stalled = self.defects.stalled.has(peer);
            match file.map(|file| change.lead(file, before)) {
                Some((0, 0)) => {
                    change.apply_and_count(database.open(peer));
                    if is_stalled { &mut answers.late } else { &mut answers.applied }.insert(peer);
                    self.record_twin(base, peer, before);
                    continue;
                }
                _ if is_stalled => continue,
                Some((0.., 1)) => answers.ahead_by_one.insert(peer),
                // A service that doesn't manage the base counts as behind, and so gets the file.
                None | Some((_, ..=0)) => answers.behind.insert(peer),
                Some(_) => {}
            }
            answers.refused.insert(peer);
        }
        let is_committed = answers.applied.is_majority_of(peers);
        if is_committed {
            self.databases[base].is_outrun_at_rest = false;
            change.apply_and_count(self.databases[base].open(master));
            if let Change::Write(write) = change {
                self.record_write(base, master, write);
            }
        } else if (answers.applied | answers.late).len() > 1 {
            note!(self, "  the master of {} rolls back what a slave keeps", self.base(base));
            if answers.ahead_by_one.is_empty() {
                let database = &mut self.databases[base];
                database.is_outrun_at_rest = database.reference.properties.is_empty();
            }
            if let Change::Write(write) = change {
                self.databases[base].rolled_back |= write;
            }
        }
        let all_agree = [answers.behind, answers.ahead_by_one]
            .iter()
            .any(|others| answers.applied | *others == peers);
        if is_committed || all_agree || self.settings.release < Release::Master {
            for peer in answers.refused.iter() {
                self.overwrite(base, master, peer, Check::Quick);
            }
        }
        self.settle(base);
        is_committed
    }

    /// Replaces the file of a slave by that of its master. Returns whether this has worked.
    pub(super) fn overwrite(&mut self, base: usize, master: Id, slave: Id, check: Check) -> bool {
        if self.fails(base, master, check) || self.databases[base].file(master).is_none() {
            return false;
        }
        if self.dice.chance(self.settings.faults.failed_fetches) || self.defects.full.has(slave) {
            note!(
                self,
                "  {} fails to get the file of {}",
                self.address(slave),
                self.address(master)
            );
            return false;
        }
        self.record_preference(base, master, Some(slave));
        let database = &mut self.databases[base];
        let file = database.file(master).cloned();
        if (self.serving.summoned - database.row).has(slave) {
            self.destroy(base, slave, file, Means::Summons);
        } else {
            let old = std::mem::replace(&mut database.replica(slave).file, file);
            self.record_fetch(base, slave, old);
        }
        true
    }

    /// `to` fetches the file of `from`, whatever their versions.
    pub(super) fn start_transfer(&mut self, base: usize, from: Id, to: Id) -> Reply {
        if !self.up.has(from) {
            return Reply::error(500, 502, "[errno=111] Connection refused");
        }
        let file = self.databases[base].file(from).cloned();
        if file.is_none() {
            return Reply::error(404, 431, "sqlite3_open error");
        }
        if let Some(refusal) = self.refuse_copy(base, from, to) {
            return refusal;
        }
        self.record(base, Fact::Copy { at: self.now });
        let work = Work::Transfer(Transfer { base, from, to, file });
        let (faults, timeout) = (self.settings.faults, self.settings.copy_timeout);
        let is_late = self.serving.late.is_none() && std::mem::take(&mut self.delays_a_copy);
        if !is_late && (self.serving.late.is_some() || !self.dice.chance(faults.slow_copies)) {
            let takes = self.dice.time_up_to(self.settings.copy_time);
            return Reply::no_content().after_job(takes, self.start_job(takes, work));
        }
        if is_late || self.dice.chance(faults.late_copies) {
            let takes = timeout + self.dice.time_up_to(timeout);
            self.start_job(takes, work);
        } else {
            // The receiver has the same deadline as the proxy, and can notice it first.
            let is_master = self.settings.release == Release::Master;
            let message = if is_master { "Timeout (30.0000s) to the source" } else { "Timeout" };
            return Reply::error(500, 502, message).after(timeout);
        }
        self.network_error(7, "Read timeout").after(timeout)
    }

    /// Ends the copies to a service that stops.
    pub(super) fn abort_transfers(&mut self, service: Id) {
        for job in &mut self.jobs {
            match &mut job.work {
                Work::Transfer(transfer) if transfer.to == service => transfer.file = None,
                _ => {}
            }
        }
    }

    pub(super) fn end_transfer(&mut self, transfer: Transfer) -> Result<(), Reply> {
        let Transfer { base, from, to, file } = transfer;
        let file = file.ok_or_else(|| self.network_error(3, "Connection reset by peer"))?;
        let queue = &self.databases[base].queue;
        // Older releases overwrite even the file of a master.
        if self.settings.release == Release::Master && queue.contains(&to) {
            if queue[0] == to {
                return Err(Reply::error(500, 473, "not allowed on the master service"));
            } else if queue[0] != from {
                return Err(Reply::error(500, 472, "only accepted from the master"));
            }
        }
        self.destroy(base, to, Some(file), Means::Copy);
        note!(self, "copy arrives at {}: {}", self.address(to), self.describe(self.base(base)));
        self.settle(base);
        Ok(())
    }

    /// Deletes the file of a service, which then leaves the election. Returns whether it had one.
    pub(super) fn remove_file(&mut self, base: usize, service: Id) -> bool {
        if self.databases[base].file(service).is_none() {
            return false;
        }
        if !self.defects.immutable.has(service) {
            self.destroy(base, service, None, Means::Removal);
        }
        self.databases[base].member(service).resolved = Set::EMPTY;
        self.leave(base, service);
        true
    }
}
