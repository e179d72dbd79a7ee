//! The rule against a slave that has other data under the version of its master: **a peer that may
//! have restarted since the database got its fourth peer fetches the file of one that has not.**
//!
//! With four peers, a write can reach a slave and still fail. That slave keeps the write. If it then
//! misses exactly one write, no version shows the difference. With three peers, any write that reaches
//! a slave has its majority.
//!
//! A peer is *steady* if its election log reaches back to the time before the copy, or has a fetch.
//! The database stores that time with the name of the receiver, so a later run can tell too. A log has
//! only 32 entries, so a job also follows it from look to look.
//!
//! The old election lasts through the link that drops a peer, so the rule also holds after that link.
//! If no peer is steady then, the source is the one that has returned first.

use itertools::Itertools;

use super::facts::Facts;
use super::memory::Memory;
use crate::plan::Peers;

/// The number of peers from which a write can fail although a slave has it.
const RISKY_PEERS: usize = 4;

impl Facts {
    fn is_steady(&self, service: &str) -> bool {
        let of_master = self.master.known().and_then(|master| self.content(master));
        let stored = of_master.and_then(|content| content.log_times.get(service));
        let known = stored.max(self.memory.log_times.get(service)).copied().unwrap_or(0);
        self.cached(service).is_some() && self.history(service).unbroken_since <= known
    }

    /// Whether a peer can have other data than its version says.
    pub(super) fn may_differ(&self, service: &str) -> bool {
        self.memory.had_fourth_peer && !self.is_steady(service)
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
        let Some(lead) = facts.lead() else { return };
        self.had_fourth_peer |= lead.content.receiver.is_some() && lead.cached.len() >= RISKY_PEERS;
        for service in lead.cached.iter().filter(|peer| facts.is_steady(peer)) {
            self.log_times.insert(service.clone(), facts.history(service).latest);
        }
    }
}
