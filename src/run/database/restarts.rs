//! The rule against a slave that has other data under the version of its master: **a peer that may
//! have been absent since the database got its fourth peer fetches the file of a better known one.**
//!
//! With four peers, a write can reach a slave and still fail. That slave keeps the write. If it then
//! misses exactly one write, no version shows the difference. With three peers, any write that reaches
//! a slave has its majority.
//!
//! A restart empties the election log of a service. So a peer is *steady* if its log reaches back to the
//! previous look, and the run has not found it silent. Otherwise there is a [`Doubt`] about its file. A
//! fetched file has the doubt of its source, and the source of a refresh is the peer with the least doubt.
//!
//! For a later run, the database stores the times of the logs with the name of the receiver. Up to
//! OpenIO 7, a log often ends where its service has left the election. So there a job reads the logs just
//! before it makes peers leave, and trusts these until its next look.
//!
//! The old election lasts through the link that drops a peer, so the rule also holds after that link. The
//! name of the receiver is gone by then, and the file of the dropped peer tells a later run of the fourth.

use itertools::Itertools;

use super::facts::{Fact, Facts, Lead, Replica};
use super::memory::Memory;
use super::trail::{Doubt, Logs, Returns};
use crate::plan::course::Peers;

/// The number of peers from which a write can fail although a slave has it.
pub(super) const RISKY_PEERS: usize = 4;

impl Facts {
    /// `None` unless a peer can have other data than its version says.
    pub(super) fn doubt(&self, service: &str) -> Option<Doubt> {
        if self.memory.had_fourth_peer { self.memory.trails.doubt(service) } else { None }
    }

    /// The value that names a receiver in a database with this row.
    pub(super) fn announcement(&self, row: &Peers, receiver: &str) -> String {
        let steady = row.iter().filter(|peer| self.doubt(peer).is_none());
        let times = steady.map(|peer| (peer, self.history(peer).latest));
        let times = times.filter(|&(_, time)| time > 0 && row.len() + 1 >= RISKY_PEERS);
        let entries = times.map(|(peer, time)| format!("{peer}={time}"));
        std::iter::once(receiver.to_owned()).chain(entries).join(",")
    }

    /// Whether the database is in a change with at least four peers, or has just dropped one of them.
    fn has_fourth_peer(&self, lead: &Lead<'_>, has_lasting_logs: bool) -> bool {
        let receiver = lead.content.receiver.as_ref();
        if receiver.is_some() && (&lead.stored | &lead.cached).len() >= RISKY_PEERS {
            return true;
        }
        let mut dropped = &(&self.holders() - &lead.stored) - &self.kept(lead.content);
        dropped.retain(|service| Some(service) != receiver);
        // After the old election, short-lived logs only show which peers an earlier run has made leave.
        dropped.retain(|service| has_lasting_logs || self.cached(service).is_some());
        !dropped.is_empty() && lead.stored.len() + 1 >= RISKY_PEERS
    }

    /// The time of its log up to which a later run takes a peer as steady.
    fn steady_until(&self, lead: &Lead<'_>, service: &str) -> u64 {
        let logs = || lead.stored.iter().map(|peer| self.history(peer));
        let checked = if lead.content.log_times.is_empty() {
            // A receiver fetches when it joins, and no slave is misled before that.
            logs().filter(|log| log.fetched_at.is_some()).map(|log| log.unbroken_since).min()
        } else {
            lead.content.log_times.get(service).copied()
        };
        // A misled slave returns to an election that has had a result. So logs that begin with the same
        // election raise no doubt.
        let settled = logs().filter_map(|log| log.settled_at).min();
        checked.max(settled).unwrap_or(0)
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
        if let Some(lead) = facts.lead() {
            self.had_fourth_peer =
                self.had_fourth_peer || facts.has_fourth_peer(&lead, has_lasting_logs);
            if !self.had_fourth_peer {
                for (service, replica) in &facts.replicas {
                    let returns = returns.get(service).copied().unwrap_or(0);
                    self.trails.begin(service, replica.history.latest, returns);
                }
                return;
            }
            for service in facts.replicas.keys() {
                if !self.trails.has(service) {
                    self.trails.begin(service, facts.steady_until(&lead, service), 0);
                }
            }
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
}
