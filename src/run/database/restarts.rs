//! The rule against a slave that has other data under the version of its master: **a peer that may
//! have been absent since the database got its fourth peer fetches a file that is known to be right.**
//!
//! With four peers, a write can reach a slave and still fail, if two peers miss it. That slave keeps the write.
//! If it then misses exactly one write, no version shows the difference. With three peers, this takes a
//! slave that commits after its time-out, and no request shows that.
//!
//! A restart empties the election log of a service. So a peer is *steady* if its log reaches back to the
//! previous look, and the run has not found it silent. No log shows a hang, so two absent peers raise a doubt about
//! all slaves.
//!
//! A master that has never left its election has every acknowledged write. It is the *witness* if the run has read its
//! ID before the absences. A peer that has fetched its file is steady again.
//! The old election lasts through the link that drops a peer. So a job reads the
//! logs again after that link, and the slaves fetch before the witness leaves.
//!
//! If two peers were absent and there is no witness, the job is *unsure*, and keeps the file of the dropped peer. All
//! peers that stay then fetch from the peer that [returned first](super::first_back). If the logs don't show that peer,
//! no file is overwritten. The peer that has run the longest is no source: it can be a slave that has hung.
//!
//! For a later run, the database stores a [`Notice`] with the name of the receiver. Up to OpenIO 7, a log
//! often ends where its service has left the election. So there a job reads the logs before each election, and
//! trusts these until its next look.

use super::facts::{Content, Fact, Facts, Lead, Replica};
use super::memory::Memory;
use super::notice::Notice;
use super::trail::{Logs, Returns, Source, Trails, with_nodes};
use crate::plan::course::Peers;

/// The number of peers from which a write can fail although a slave has it.
pub(super) const RISKY_PEERS: usize = 4;

/// The milliseconds after which the idle election of a slave expires.
const ELECTION_LIFE: u64 = 210 * 60 * 1000;

impl Facts {
    /// Whether a peer can have other data than its version says.
    pub(super) fn is_doubted(&self, service: &str) -> bool {
        self.memory.had_fourth_peer && !self.memory.trails.is_steady(service)
    }

    /// Whether a peer may be misled, and no master is a witness.
    pub(super) fn is_unsure(&self) -> bool {
        self.memory.trails.source != Source::Steady
    }

    /// Whether a peer may be misled, and no file is known to be right.
    pub(super) const fn lacks_source(&self) -> bool {
        self.memory.trails.lacks_source()
    }

    /// Whether the master is the witness, and has stored peers that will end its election.
    pub(super) fn is_witness_ending(&self, lead: &Lead<'_>) -> bool {
        let Lead { master, stored, cached, .. } = lead;
        self.memory.trails.is_witness(master) && stored.is_subset(cached) && stored != cached
    }

    /// What a later run has to know of a database with this row. The job is about to cause `new_nodes` in its election.
    pub(super) fn notice(&self, row: &Peers, new_nodes: usize) -> Notice {
        if row.len() + 1 < RISKY_PEERS {
            return Notice::default();
        }
        let steady = row.iter().filter(|peer| !self.is_doubted(peer));
        let times = steady.map(|peer| (peer.clone(), self.history(peer).latest));
        let times = times.filter(|&(_, time)| time > 0);
        let last_id = with_nodes(self.memory.trails.last_id, new_nodes);
        Notice { log_times: times.collect(), witness: None, last_id }
    }

    /// The services outside the stored peers that have a file, except a receiver that has yet to join.
    pub(super) fn dropped(&self, lead: &Lead<'_>) -> Peers {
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

    /// Whether a log begins so long after the stored time that an earlier election can have expired.
    fn may_have_expired(&self, lead: &Lead<'_>) -> bool {
        let mut times = lead.content.notice.log_times.iter();
        times.any(|(peer, time)| {
            self.history(peer).unbroken_since > time.saturating_add(ELECTION_LIFE)
        })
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

    /// The time up to which the log of a peer can begin without any restart, by what an earlier run has stored.
    fn unbroken_until(&self, lead: &Lead<'_>, service: &str) -> Option<u64> {
        let log_times = &lead.content.notice.log_times;
        if let Some(&time) = log_times.get(service) {
            return Some(time);
        }
        // The receiver has joined with the others, before that election had a result.
        let logs = log_times.iter().map(|(peer, time)| (self.history(peer), time));
        let unbroken = logs.filter(|(log, time)| log.unbroken_since <= **time);
        let results = unbroken.filter_map(|(log, time)| log.resettled_at.filter(|at| at > time));
        results.min().filter(|_| lead.content.receiver.as_deref() == Some(service))
    }
}

impl Lead<'_> {
    /// Those of some dropped services whose files an unsure job keeps. A rollback leaves all earlier peers as they
    /// are, and its repeat has to overwrite the file of the receiver.
    /// `last` is the row after the plan.
    pub(super) fn to_keep(&self, mut dropped: Peers, is_advancing: bool, last: &Peers) -> Peers {
        if let Some(receiver) = &self.content.receiver
            && (!is_advancing || last.contains(receiver))
        {
            dropped.remove(receiver);
        }
        dropped
    }
}

impl Memory {
    /// Completes the logs of a look. The attempts to find a master can fill them before any trail has begun.
    pub(in crate::run) fn complete_logs(&mut self, facts: &mut Facts) {
        let has_master = facts.lead().is_some();
        for (service, replica) in &mut facts.replicas {
            if let Some(earlier) = self.masterless_logs.get(service) {
                replica.history = replica.history.continuing(earlier);
            }
            if !has_master && replica.history.latest > 0 {
                self.masterless_logs.insert(service.clone(), replica.history);
            }
        }
    }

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
            self.trails.last_id = facts.replicas.values().filter_map(|peer| peer.history.id).max();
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
    pub(in crate::run) fn keep_dropped(&mut self, facts: &Facts, is_advancing: bool, last: &Peers) {
        let Some(lead) = facts.lead() else { return };
        self.kept_after_restarts.extend(lead.content.kept_after_restarts.clone());
        if self.trails.source != Source::Steady {
            let dropped =
                &lead.to_keep(facts.dropped(&lead), is_advancing, last) - &self.kept_after_restarts;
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
        if self.had_fourth_peer && !self.trails.has(lead.master) {
            let notice = &lead.content.notice;
            self.trails.witness.clone_from(&notice.witness);
            self.trails.last_id = notice.last_id;
            let is_other_election =
                facts.may_have_lost_first_master(lead) || facts.may_have_expired(lead);
            if !has_lasting_logs && is_other_election {
                self.trails.source = Source::Undecided;
            }
        }
        for (service, replica) in &facts.replicas {
            if !self.had_fourth_peer {
                // The first log of a receiver shows no absence.
                let read_to = lead.cached.contains(service).then_some(replica.history.latest);
                self.trails.begin(service, read_to, returns.get(service).copied().unwrap_or(0));
            } else if !self.trails.has(service) {
                self.resume_trail(facts, lead, service, has_lasting_logs);
            }
        }
    }

    /// Begins the trail of a service where an earlier run has left it.
    fn resume_trail(
        &mut self,
        facts: &Facts,
        lead: &Lead<'_>,
        service: &String,
        has_lasting_logs: bool,
    ) {
        let Content { receiver, notice, .. } = lead.content;
        let log = facts.history(service);
        let unbroken_until = facts.unbroken_until(lead, service);
        let read_to =
            if receiver.as_ref() == Some(service) && !notice.log_times.contains_key(service) {
                unbroken_until.filter(|_| has_lasting_logs && lead.cached.contains(service))
            } else if lead.cached.contains(service) {
                Some(facts.steady_until(lead, service, has_lasting_logs))
            } else {
                None
            };
        self.trails.begin(service, read_to, 0);

        let may_have_restarted = log.unbroken_since > unbroken_until.unwrap_or(0);
        let counts_as_steady = read_to.is_none_or(|time| log.unbroken_since <= time);
        if may_have_restarted && counts_as_steady {
            let time = if log.is_truncated { 0 } else { log.unbroken_since };
            self.trails.suspect_return(service, time);
        }
    }

    /// Forgets the logs of a container that a client has deleted. Its old files must not be kept.
    pub(super) fn forget_logs(&mut self) {
        (self.had_fourth_peer, self.trails) = (false, Trails::default());
        self.kept = &self.kept - &std::mem::take(&mut self.kept_after_restarts);
    }
}
