//! Follows the election logs of the peers, for the rule about [restarts](super::restarts).

use std::collections::BTreeMap;

use itertools::Itertools;

use crate::plan::course::Peers;
use crate::proxy::{Fetch, History};

/// For each service that was silent in this run: the number of times that it has answered again.
pub(in crate::run) type Returns = BTreeMap<String, u32>;

/// The logs of one reading, by service. `None` if the service is silent, or isn't in the election.
pub(in crate::run) type Logs = BTreeMap<String, Option<History>>;

/// The moment since which a file may hold other data than its version says. A misled slave returns
/// after two of its peers, so an earlier doubt weighs less.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::run) struct Doubt {
    /// The number of the reading that has raised it.
    reading: u32,
    /// The start of the new log. It is 0 for all doubts of a reading if one of them has no time.
    time: u64,
}

impl Doubt {
    /// The doubt about a peer whose log is unknown.
    const GREATEST: Self = Self { reading: u32::MAX, time: u64::MAX };
}

/// What a job knows of the logs of all peers.
#[derive(Debug, Clone, Default)]
pub(in crate::run) struct Trails {
    peers: BTreeMap<String, Trail>,
    readings: u32,
    /// The peers whose doubts a fetch has lowered.
    pub(in crate::run) refreshed: Peers,
}

#[derive(Debug, Clone, Copy, Default)]
struct Trail {
    /// The time of the latest entry that was read.
    read_to: u64,
    /// Its [`Returns`] at that time.
    returns: u32,
    /// Whether the latest reading has had its log.
    is_seen: bool,
    /// Whether the job has made it leave since, which can end its log.
    has_left: bool,
    doubt: Option<Doubt>,
}

/// What a peer has been through since the previous reading.
#[derive(PartialEq, Eq)]
enum Absence {
    /// Its log begins anew at this time.
    Restart(u64),
    /// It was silent, and its log shows nothing. It has hung, or was cut off.
    Silence,
}

impl Trail {
    fn absence(&self, log: &History, returns: u32) -> Option<Absence> {
        let was_silent = returns > self.returns;
        let is_new = log.unbroken_since > self.read_to;
        if is_new && (was_silent || !self.has_left) {
            return Some(Absence::Restart(log.unbroken_since));
        }
        // Without a log, no fetch could end the doubt.
        (was_silent && log.fetch != Fetch::Unlogged).then_some(Absence::Silence)
    }
}

impl Trails {
    /// `None` if the peer is steady.
    pub(super) fn doubt(&self, service: &str) -> Option<Doubt> {
        match self.peers.get(service) {
            Some(trail) if trail.is_seen => trail.doubt,
            _ => Some(Doubt::GREATEST),
        }
    }

    pub(super) fn has(&self, service: &str) -> bool {
        self.peers.contains_key(service)
    }

    /// Takes a peer as steady up to a time of its log, and a number of its returns.
    pub(super) fn begin(&mut self, service: &str, read_to: u64, returns: u32) {
        self.peers.insert(service.to_owned(), Trail { read_to, returns, ..Trail::default() });
    }

    /// Called before the job makes services leave the election, if that can end their logs.
    pub(in crate::run) fn expect_new_logs(&mut self, services: &Peers) {
        for (service, trail) in &mut self.peers {
            trail.has_left |= trail.is_seen && services.contains(service);
        }
    }

    /// Adds a reading.
    pub(in crate::run) fn follow(
        &mut self,
        logs: &Logs,
        returns: &Returns,
        master: Option<&String>,
    ) {
        self.readings += 1;
        let before = self.peers.clone();
        let mut absences = BTreeMap::new();
        let mut fetchers = Vec::new();
        for (service, log) in logs {
            let Some(trail) = self.peers.get_mut(service) else { continue };
            trail.is_seen = log.is_some();
            let Some(log) = log else { continue };
            let returns = returns.get(service).copied().unwrap_or(0);
            let absence = trail.absence(log, returns);
            // A fetch can have come before the silence.
            if let Some(time) = log.fetched_at.filter(|&time| time > trail.read_to)
                && absence != Some(Absence::Silence)
            {
                fetchers.push((time, service, log.fetch == Fetch::FromMaster));
            }
            absences.extend(absence.map(|absence| (service, absence)));
            *trail = Trail { read_to: log.latest, returns, has_left: false, ..*trail };
        }
        self.raise_doubts(&absences);
        // The earliest fetch comes first, since its heir can be the source of a later one.
        for (time, heir, is_from_master) in fetchers.into_iter().sorted() {
            let doubt = match master.filter(|master| is_from_master && *master != heir) {
                Some(master) => self.peers.get(master).and_then(|trail| trail.doubt),
                None => self.greatest_doubt_at(time, heir, &before),
            };
            if doubt < before[heir].doubt {
                self.refreshed.insert(heir.clone());
            }
            self.set_doubt(heir, doubt);
        }
    }

    fn raise_doubts(&mut self, absences: &BTreeMap<&String, Absence>) {
        let are_ordered = !absences.values().contains(&Absence::Silence);
        for (service, absence) in absences {
            let time = match absence {
                Absence::Restart(time) if are_ordered => *time,
                _ => 0,
            };
            self.set_doubt(service, Some(Doubt { reading: self.readings, time }));
        }
    }

    /// The doubt about a file that `heir` has fetched at this time from any of the other peers. Their
    /// trails were `before` at the previous reading.
    fn greatest_doubt_at(
        &self,
        time: u64,
        heir: &str,
        before: &BTreeMap<String, Trail>,
    ) -> Option<Doubt> {
        let moment = Doubt { reading: self.readings, time };
        let others = before.iter().chain(&self.peers).filter(|(service, _)| *service != heir);
        others.filter_map(|(_, trail)| trail.doubt).filter(|doubt| *doubt <= moment).max()
    }

    fn set_doubt(&mut self, service: &str, doubt: Option<Doubt>) {
        if let Some(trail) = self.peers.get_mut(service) {
            trail.doubt = doubt;
        }
    }
}
