//! The rule against a slave that has other data under the version of its master: **a peer that may
//! have restarted since the database got its fourth peer fetches the file of one that has not.**
//!
//! With four peers, a write can reach a slave and still fail. That slave keeps the write. If it then
//! misses exactly one write, no version shows the difference. With three peers, any write that reaches
//! a slave has its majority.
//!
//! A restart empties the election log of a service. So a peer is *steady* if its log reaches back to the
//! previous look, or has a fetch. For a later run, the database stores the times of the logs with the
//! name of the receiver. Up to OpenIO 7, a log often ends where its service has left the election. So
//! there a job reads the logs just before it makes peers leave, and trusts these until its next look.
//!
//! The old election lasts through the link that drops a peer, so the rule also holds after that link.
//! If no peer is steady then, the source is the one that has returned first.

use itertools::Itertools;

use super::facts::{Fact, Facts};
use super::memory::Memory;
use super::trail::Trail;
use crate::plan::course::Peers;
use crate::proxy::History;

/// The number of peers from which a write can fail although a slave has it.
pub(super) const RISKY_PEERS: usize = 4;

impl Facts {
    /// The time at which a peer has returned, if it can have other data than its version says.
    pub(super) fn returned_at(&self, service: &str) -> Option<u64> {
        match self.memory.trails.get(service) {
            _ if !self.memory.had_fourth_peer => None,
            Some(Trail::Steady(_)) => None,
            Some(Trail::Broken(time)) => Some(*time),
            _ => Some(u64::MAX),
        }
    }

    pub(super) fn may_differ(&self, service: &str) -> bool {
        self.returned_at(service).is_some()
    }

    /// The value that names a receiver in a database with this row.
    pub(super) fn announcement(&self, row: &Peers, receiver: &str) -> String {
        let times = row.iter().map(|peer| (peer, self.history(peer).latest));
        let times = times.filter(|&(_, time)| time > 0 && row.len() + 1 >= RISKY_PEERS);
        let entries = times.map(|(peer, time)| format!("{peer}={time}"));
        std::iter::once(receiver.to_owned()).chain(entries).join(",")
    }
}

impl Memory {
    /// Adds the election logs of a look.
    pub(in crate::run) fn watch_logs(&mut self, facts: &Facts) {
        if let Some(lead) = facts.lead() {
            let peers = &lead.stored | &lead.cached;
            self.had_fourth_peer |= lead.content.receiver.is_some() && peers.len() >= RISKY_PEERS;
            for service in facts.replicas.keys() {
                if self.had_fourth_peer {
                    let stored = lead.content.log_times.get(service).copied().unwrap_or(0);
                    self.trails.entry(service.clone()).or_insert(Trail::Unseen(stored));
                } else {
                    self.trails
                        .insert(service.clone(), Trail::Unseen(facts.history(service).latest));
                }
            }
        }
        for (service, replica) in &facts.replicas {
            match &replica.election {
                Fact::Known(peers) => {
                    self.follow_log(service, peers.as_ref().map(|_| replica.history));
                }
                Fact::Unknown if replica.is_up() => {}
                Fact::Unknown => self.miss_log(service),
            }
        }
    }

    /// Adds the log of a service that answers. It is `None` if the service isn't in the election.
    pub(in crate::run) fn follow_log(&mut self, service: &str, log: Option<History>) {
        let Some(trail) = self.trails.get_mut(service) else { return };
        let followed = trail.followed(log);
        if let (Trail::Broken(_), Trail::Steady(_)) = (*trail, followed) {
            self.refreshed.insert(service.to_owned());
        }
        *trail = followed;
    }

    /// Records that a service doesn't answer.
    pub(in crate::run) fn miss_log(&mut self, service: &str) {
        if let Some(trail) = self.trails.get_mut(service) {
            *trail = if *trail == Trail::Left { Trail::Unseen(0) } else { trail.followed(None) };
        }
    }

    /// Called before the job makes services leave the election.
    pub(in crate::run) fn expect_new_logs(&mut self, services: &Peers) {
        for (service, trail) in &mut self.trails {
            if services.contains(service) && matches!(trail, Trail::Steady(_)) {
                *trail = Trail::Left;
            }
        }
    }
}
