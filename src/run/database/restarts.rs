//! The rule against a slave that has other data under the version of its master: **a peer that may
//! have been absent since the database got its fourth peer fetches the file of a master that is known to be
//! right. If there is none, no file is overwritten, and that of the dropped peer is kept.**
//!
//! With four peers, a write can reach a slave and still fail, if two peers miss it. That slave keeps the write.
//! If it then misses exactly one write, no version shows the difference. With three peers, this takes a
//! slave that commits after its time-out, and no request shows that.
//!
//! A restart empties the election log of a service. So a peer is *steady* if its log reaches back to the
//! previous look, and the run has not found it silent. No log shows a hang, so two absent peers raise a doubt about
//! all slaves.
//!
//! A master that has never left its election has every acknowledged write. It is the *witness*, and a peer that has
//! fetched its file is steady again. The old election lasts through the link that drops a peer. So a job reads the
//! logs again after that link, and the slaves fetch before the witness leaves.
//!
//! If two peers were absent and there is no witness, the job is *unsure*. It could take the file of the peer that has run
//! the longest, which is right after one rolling restart. But after two, that destroys the last files with a write.
//!
//! For a later run, the database stores a [`Notice`] with the name of the receiver. Up to OpenIO 7, a log
//! often ends where its service has left the election. So there a job reads the logs before each election, and
//! trusts these until its next look.

use super::facts::{Content, Fact, Facts, Lead, Replica};
use super::memory::Memory;
use super::notice::Notice;
use super::trail::{Logs, Returns, Trails};
use crate::plan::course::Peers;

/// The number of peers from which a write can fail although a slave has it.
pub(super) const RISKY_PEERS: usize = 4;

impl Facts {
    /// Whether a peer can have other data than its version says.
    pub(super) fn is_doubted(&self, service: &str) -> bool {
        self.memory.had_fourth_peer && !self.memory.trails.is_steady(service)
    }

    /// Whether a peer may be misled, and no file is known to be right.
    pub(super) const fn is_unsure(&self) -> bool {
        self.memory.trails.is_unsure
    }

    /// Whether the master is the witness, and has stored peers that will end its election.
    pub(super) fn is_witness_ending(&self, lead: &Lead<'_>) -> bool {
        let Lead { master, stored, cached, .. } = lead;
        self.memory.trails.is_witness(master) && stored.is_subset(cached) && stored != cached
    }

    /// What a later run has to know of a database with this row.
    pub(super) fn notice(&self, row: &Peers) -> Notice {
        let steady = row.iter().filter(|peer| !self.is_doubted(peer));
        let times = steady.map(|peer| (peer.clone(), self.history(peer).latest));
        let times = times.filter(|&(_, time)| time > 0 && row.len() + 1 >= RISKY_PEERS);
        Notice { log_times: times.collect(), witness: None }
    }

    /// The services outside the stored peers that have a file, except a receiver that has yet to join.
    fn dropped(&self, lead: &Lead<'_>) -> Peers {
        let mut dropped = &self.holders() - &lead.stored;
        let receiver = lead.content.receiver.as_ref();
        dropped.retain(|service| Some(service) != receiver || lead.cached.contains(service));
        dropped
    }

    /// Whether the database is in a change with at least four peers, or has just dropped one of them.
    fn has_fourth_peer(&self, lead: &Lead<'_>, has_lasting_logs: bool) -> bool {
        let has_receiver = lead.content.receiver.is_some();
        if (&lead.stored | &lead.cached).len() >= RISKY_PEERS {
            return has_receiver
                || (lead.cached.len() >= RISKY_PEERS && !lead.cached.is_subset(&lead.stored));
        }
        // After the old election, short-lived logs only show which peers an earlier run has made leave.
        let is_open = |service: &String| has_lasting_logs || self.cached(service).is_some();
        let dropped = &self.dropped(lead) - &self.kept(lead.content);
        has_receiver && lead.stored.len() + 1 >= RISKY_PEERS && dropped.iter().any(is_open)
    }

    /// Whether the election with the receiver shows any change, and no witness was stored for it. Short-lived logs
    /// then can't tell this election from one after several restarts.
    fn may_have_lost_first_master(&self, lead: &Lead<'_>) -> bool {
        let Content { receiver, notice, .. } = lead.content;
        let has_joined = receiver.as_ref().is_some_and(|receiver| lead.cached.contains(receiver));
        let is_late = |peer: &String| {
            self.history(peer).unbroken_since > self.steady_until(lead, peer, false)
        };
        let has_changed =
            !self.history(lead.master).has_won_at_once || lead.cached.iter().any(is_late);
        has_joined && notice.witness.is_none() && has_changed
    }

    /// The time of its log up to which a later run takes a peer as steady.
    fn steady_until(&self, lead: &Lead<'_>, service: &str, has_lasting_logs: bool) -> u64 {
        let log_times = &lead.content.notice.log_times;
        let logs = || lead.stored.iter().map(|peer| self.history(peer));
        let checked = match log_times.get(service) {
            Some(&time) if has_lasting_logs => return time,
            // A receiver fetches when it joins, and no slave is misled before that.
            _ if log_times.is_empty() => {
                logs().filter(|log| log.fetched_at.is_some()).map(|log| log.unbroken_since).min()
            }
            time => time.copied(),
        };
        // A misled slave returns to an election that has had a result. So logs that begin with the same
        // election raise no doubt.
        let settled = logs().filter_map(|log| log.settled_at).min();
        checked.max(settled).unwrap_or(0)
    }
}

impl Lead<'_> {
    /// Those of some dropped services whose files an unsure job keeps. A rollback leaves all earlier peers as they
    /// are, and its repeat has to overwrite the file of the receiver.
    pub(super) fn to_keep(&self, mut dropped: Peers, is_advancing: bool) -> Peers {
        dropped.retain(|service| is_advancing || self.content.receiver.as_ref() != Some(service));
        dropped
    }
}

impl Memory {
    /// Adds the election logs of a look. `has_lasting_logs` says whether a log outlasts a leave.
    pub(in crate::run) fn watch_logs(
        &mut self,
        facts: &Facts,
        returns: &Returns,
        has_lasting_logs: bool,
    ) {
        if self.was_deleted {
            return;
        }
        let lead = facts.lead();
        if let Some(lead) = &lead {
            self.had_fourth_peer |= facts.has_fourth_peer(lead, has_lasting_logs);
            self.begin_trails(facts, lead, returns, has_lasting_logs);
        }
        if !self.had_fourth_peer {
            return;
        }
        let is_read = |replica: &Replica| replica.election != Fact::Unknown || !replica.is_up();
        let read = facts.replicas.iter().filter(|(_, replica)| is_read(replica));
        let logs: Logs = read
            .map(|(service, replica)| {
                (service.clone(), facts.cached(service).map(|_| replica.history))
            })
            .collect();
        self.trails.follow(&logs, returns, facts.master.known());
    }

    /// Keeps the files of the services that a look shows as dropped, if the job is unsure.
    pub(in crate::run) fn keep_dropped(&mut self, facts: &Facts, is_advancing: bool) {
        if let Some(lead) = facts.lead().filter(|_| self.trails.is_unsure) {
            let dropped =
                &lead.to_keep(facts.dropped(&lead), is_advancing) - &self.kept_after_restarts;
            self.kept.extend(dropped.clone());
            self.kept_after_restarts.extend(dropped);
        }
    }

    /// Says from where on the logs count: from this look, or from what an earlier run has stored.
    fn begin_trails(
        &mut self,
        facts: &Facts,
        lead: &Lead<'_>,
        returns: &Returns,
        has_lasting_logs: bool,
    ) {
        let Content { receiver, notice, .. } = lead.content;
        if self.had_fourth_peer && !self.trails.has(lead.master) {
            self.trails.witness.clone_from(&notice.witness);
            self.trails.is_unsure = !has_lasting_logs && facts.may_have_lost_first_master(lead);
        }
        for (service, replica) in &facts.replicas {
            // The first log of a receiver shows no absence.
            let is_member = lead.cached.contains(service);
            if !self.had_fourth_peer {
                let returns = returns.get(service).copied().unwrap_or(0);
                self.trails.begin(service, is_member.then_some(replica.history.latest), returns);
            } else if !self.trails.has(service) {
                let is_new =
                    receiver.as_ref() == Some(service) && !notice.log_times.contains_key(service);
                let time = facts.steady_until(lead, service, has_lasting_logs);
                self.trails.begin(service, (is_member && !is_new).then_some(time), 0);
            }
        }
    }

    /// Forgets the logs of a container that a client has deleted. Its old files must not be kept.
    pub(super) fn forget_logs(&mut self) {
        (self.had_fourth_peer, self.trails) = (false, Trails::default());
        self.kept = &self.kept - &std::mem::take(&mut self.kept_after_restarts);
    }
}
