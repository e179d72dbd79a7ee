//! Follows the election logs of the peers, for the rule about [restarts](super::restarts).

use std::collections::BTreeMap;

use super::notice::Term;
use crate::plan::course::Peers;
use crate::proxy::{Fetch, History};

/// For each service that was silent in this run: the number of times that it has answered again.
pub(in crate::run) type Returns = BTreeMap<String, u32>;

/// The logs of one reading, by service. `None` if the service is silent, or isn't in the election.
pub(in crate::run) type Logs = BTreeMap<String, Option<History>>;

/// What a job knows of the logs of all peers.
#[derive(Debug, Clone, Default)]
pub(in crate::run) struct Trails {
    peers: BTreeMap<String, Trail>,
    /// The master that has every acknowledged write, for as long as its term lasts.
    pub(super) witness: Option<Term>,
    /// The witness whose term has ended, although the job has not made it leave.
    lost_witness: Option<String>,
    /// The peers whose files may hold other data than their versions say.
    doubted: Peers,
    /// Whether a peer may be misled, and no file is known to be right.
    pub(super) is_unsure: bool,
    /// Whether the latest reading has shown an absence.
    pub(in crate::run) has_news: bool,
    /// The peers whose doubts a fetch has ended.
    pub(in crate::run) refreshed: Peers,
}

#[derive(Debug, Clone, Copy, Default)]
struct Trail {
    /// The time of the latest entry that was read. `None` if the service has yet to join the election.
    read_to: Option<u64>,
    /// Its [`Returns`] at that time.
    returns: u32,
    /// Whether the latest reading has had its log.
    is_seen: bool,
    /// Whether the job has made it leave since, which can end its log.
    has_left: bool,
}

/// What a peer has been through since the previous reading.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Absence {
    /// Its log begins anew.
    Restart,
    /// It was silent, and its log shows nothing. It has hung, or was cut off.
    Silence,
}

impl Trail {
    fn absence(&self, log: &History, returns: u32) -> Option<Absence> {
        let was_silent = returns > self.returns;
        if log.unbroken_since > self.read_to? && (was_silent || !self.has_left) {
            return Some(Absence::Restart);
        }
        // Without a log, no fetch could end the doubt.
        (was_silent && log.fetch != Fetch::Unlogged).then_some(Absence::Silence)
    }
}

impl Trails {
    /// Whether the latest reading has had the log of a peer, and there is no doubt about its file.
    pub(super) fn is_steady(&self, service: &str) -> bool {
        self.peers.get(service).is_some_and(|trail| trail.is_seen)
            && !self.doubted.contains(service)
    }

    pub(super) fn has(&self, service: &str) -> bool {
        self.peers.contains_key(service)
    }

    /// Takes a peer as steady up to a time of its log, and a number of its returns.
    pub(super) fn begin(&mut self, service: &str, read_to: Option<u64>, returns: u32) {
        self.peers.insert(service.to_owned(), Trail { read_to, returns, ..Trail::default() });
        self.doubted.remove(service);
    }

    pub(in crate::run) fn is_witness(&self, service: &str) -> bool {
        self.witness.as_ref().is_some_and(|term| term.master == service)
    }

    /// Called before the job makes services leave the election. `has_lasting_logs` says whether a log
    /// outlasts a leave.
    pub(in crate::run) fn expect_leave(&mut self, services: &Peers, has_lasting_logs: bool) {
        self.witness.take_if(|term| services.contains(&term.master));
        for (service, trail) in &mut self.peers {
            trail.has_left |= !has_lasting_logs && trail.is_seen && services.contains(service);
        }
    }

    /// Adds a reading. `master` is `None` if the reading doesn't show it.
    pub(in crate::run) fn follow(
        &mut self,
        logs: &Logs,
        returns: &Returns,
        master: Option<&String>,
    ) {
        self.check_witness(logs, master);
        self.has_news = false;
        let mut fetchers = BTreeMap::new();
        for (service, log) in logs {
            let is_witness = self.is_witness(service);
            let Some(trail) = self.peers.get_mut(service) else { continue };
            trail.is_seen = log.is_some();
            let Some(log) = log else { continue };
            let returns = returns.get(service).copied().unwrap_or(0);
            let absence = trail.absence(log, returns).filter(|_| !is_witness);
            if absence.is_some() {
                self.doubted.insert(service.clone());
                self.has_news = true;
            }
            // A fetch can have come before the silence.
            let has_fetched = log.fetch == Fetch::FromMaster && log.fetched_at > trail.read_to;
            if has_fetched && absence != Some(Absence::Silence) {
                fetchers.insert(service, absence);
            }
            *trail = Trail { read_to: Some(log.latest), returns, has_left: false, ..*trail };
        }

        // A write fails only if two peers miss it.
        let lost = self.lost_witness.iter().filter(|lost| !self.doubted.contains(*lost));
        let is_disturbed = self.doubted.len() + lost.count() >= 2;
        if let Some(master) = master {
            self.choose_witness(master, logs, is_disturbed);
            self.is_unsure |= is_disturbed && self.witness.is_none();
        }
        let source = master.or(self.witness.as_ref().map(|term| &term.master)).cloned();
        if is_disturbed && self.has_news {
            // No log shows a short hang or a stalled disk, so any slave can be the misled one.
            let members = self.peers.iter().filter(|(_, trail)| trail.is_seen);
            let slaves = members.filter(|(peer, _)| source.as_ref() != Some(peer));
            self.doubted.extend(slaves.map(|(peer, _)| peer.clone()));
            fetchers.retain(|_, absence| absence.is_some());
        }
        if source.is_some_and(|source| self.is_steady(&source)) && !self.is_unsure {
            let refreshed = fetchers.into_keys().filter(|heir| self.doubted.remove(*heir));
            self.refreshed.extend(refreshed.cloned());
        }
    }

    /// Gives up a witness whose term has ended, or that is silent.
    fn check_witness(&mut self, logs: &Logs, master: Option<&String>) {
        let has_ended = |term: &mut Term| {
            let is_own = |log: &Option<History>| log.is_some_and(|log| log.id == Some(term.id));
            !logs.get(&term.master).is_none_or(is_own)
                || master.is_some_and(|it| *it != term.master)
        };
        if let Some(term) = self.witness.take_if(has_ended) {
            self.lost_witness = Some(term.master);
        }
    }

    /// Makes a steady master the witness, unless the absences may have misled it while it was a slave.
    fn choose_witness(&mut self, master: &String, logs: &Logs, is_disturbed: bool) {
        let Some(&Some(History { id: Some(id), has_won_at_once, .. })) = logs.get(master) else {
            return;
        };
        let is_first = has_won_at_once && self.lost_witness.is_none();
        let is_right = self.is_steady(master) && (!is_disturbed || is_first);
        if is_right && self.witness.is_none() && !self.is_unsure {
            (self.witness, self.lost_witness) = (Some(Term { master: master.clone(), id }), None);
        }
    }
}
