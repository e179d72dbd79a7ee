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
    pub(super) source: Source,
    /// The peers that the latest reading has shown to have fetched, without showing their master.
    open_fetches: Peers,
    /// The highest ID in the election before any absence, with the nodes that the job has caused since.
    pub(super) last_id: Option<i64>,
    /// Whether the latest reading has shown an absence.
    pub(in crate::run) has_news: bool,
    /// The peers whose doubts a fetch has ended.
    pub(in crate::run) refreshed: Peers,
}

/// Whose file the doubted peers get.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Source {
    /// Any steady peer. There is a witness, or no peer can be misled.
    #[default]
    Steady,
    /// A peer may be misled, and there is no witness. The next look with a master decides.
    Undecided,
    /// The peer that [returned first](super::first_back), and those that have fetched from it.
    FirstBack {
        service: String,
        /// Whether the IDs show that there was no second round of restarts.
        is_one_round: bool,
    },
    Nobody,
}

#[derive(Debug, Clone, Default)]
struct Trail {
    /// The time of the latest entry that was read. `None` if the service has yet to join the election.
    read_to: Option<u64>,
    /// Its [`Returns`] at that time.
    returns: u32,
    /// Whether the latest reading has had its log.
    is_seen: bool,
    /// Whether the job has made it leave since, which can end its log.
    has_left: bool,
    /// The times at which it has returned, or may have. An unknown time is 0.
    returned_at: Vec<u64>,
    /// Whether the latest of these is that of a restart.
    has_restarted: bool,
}

/// What a peer has been through since the previous reading.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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

    fn add_return(&mut self, absence: Absence, log: &History, last_id: Option<i64>) {
        let shows_return = absence == Absence::Restart && !log.is_truncated;
        self.returned_at.push(if shows_return { log.unbroken_since } else { 0 });
        // An election that keeps failing fills a log within seconds. A slave that has only hung keeps its ID.
        let has_new_id = last_id.is_some() && log.id > last_id;
        self.has_restarted = shows_return || (absence == Absence::Restart && has_new_id);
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

    /// Records that a peer may have returned at some time, although it counts as steady.
    pub(super) fn suspect_return(&mut self, service: &str, time: u64) {
        if let Some(trail) = self.peers.get_mut(service) {
            trail.returned_at.push(time);
        }
    }

    /// The times at which a peer may have returned, and whether the latest is that of a restart. `log` is its
    /// present log, which no reading has had if the peer isn't in the election.
    pub(super) fn returns_of(&self, service: &str, log: &History) -> (Vec<u64>, bool) {
        let mut trail = self.peers.get(service).cloned().unwrap_or_default();
        if let Some(absence) = trail.absence(log, trail.returns) {
            trail.add_return(absence, log, self.last_id);
        }
        (trail.returned_at, trail.has_restarted)
    }

    /// Decides on a source. No log shows a hang, so all other peers have to fetch from it.
    pub(super) fn trust(&mut self, source: Source) {
        if let Source::FirstBack { service, .. } = &source {
            self.doubted = self.peers.keys().filter(|peer| *peer != service).cloned().collect();
        }
        self.source = source;
    }

    /// Whether no file may replace another.
    pub(super) const fn lacks_source(&self) -> bool {
        matches!(self.source, Source::Undecided | Source::Nobody)
    }

    pub(in crate::run) fn is_witness(&self, service: &str) -> bool {
        self.witness.as_ref().is_some_and(|term| term.master == service)
    }

    /// Called before the job makes services leave the election. `has_lasting_logs` says whether a log
    /// outlasts a leave.
    pub(in crate::run) fn expect_leave(&mut self, services: &Peers, has_lasting_logs: bool) {
        self.witness.take_if(|term| services.contains(&term.master));
        self.last_id = with_nodes(self.last_id, services.len());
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
        self.check_first_back(logs, returns, master);
        self.has_news = false;
        let mut fetchers = BTreeMap::new();
        let open_fetches = std::mem::take(&mut self.open_fetches);
        for (service, log) in logs {
            let is_witness = self.is_witness(service);
            let Some(trail) = self.peers.get_mut(service) else { continue };
            trail.is_seen = log.is_some();
            let Some(log) = log else { continue };
            let returns = returns.get(service).copied().unwrap_or(0);
            let absence = trail.absence(log, returns).filter(|_| !is_witness);
            if let Some(absence) = absence {
                trail.add_return(absence, log, self.last_id);
                self.doubted.insert(service.clone());
                self.has_news = true;
            }
            // A fetch can have come before the silence.
            let is_new = log.fetched_at > trail.read_to || open_fetches.contains(service);
            let has_fetched = log.fetch == Fetch::FromMaster && is_new;
            if has_fetched && absence != Some(Absence::Silence) {
                fetchers.insert(service, absence);
            }
            (trail.read_to, trail.returns, trail.has_left) = (Some(log.latest), returns, false);
        }

        // A write fails only if two peers miss it.
        let lost = self.lost_witness.iter().filter(|lost| !self.doubted.contains(*lost));
        let is_disturbed = self.doubted.len() + lost.count() >= 2;
        if let Some(master) = master.filter(|_| self.source == Source::Steady) {
            if !is_disturbed {
                self.choose_witness(master, logs);
            } else if self.witness.is_none() {
                self.source = Source::Undecided;
            }
        }
        if self.doubted.is_empty() && master.is_some() && self.source == Source::Steady {
            self.last_id = logs.values().flatten().filter_map(|log| log.id).max();
        }
        let master = master.or(self.witness.as_ref().map(|term| &term.master)).cloned();
        if is_disturbed && self.has_news {
            // No log shows a short hang or a stalled disk, so any peer but the source can be the misled one.
            let source = match &self.source {
                Source::FirstBack { service, .. } => Some(service),
                _ => master.as_ref(),
            };
            let members = self.peers.iter().filter(|(_, trail)| trail.is_seen);
            let others = members.filter(|(peer, _)| source != Some(peer));
            self.doubted.extend(others.map(|(peer, _)| peer.clone()));
            fetchers.retain(|_, absence| absence.is_some());
        }
        if master.is_none() && matches!(self.source, Source::FirstBack { .. }) {
            // No witness names the master. A look that begins with such a reading must not use up the fetch.
            self.open_fetches = fetchers.into_keys().cloned().collect();
        } else if master.is_some_and(|master| self.is_steady(&master)) && !self.lacks_source() {
            let refreshed = fetchers.into_keys().filter(|heir| self.doubted.remove(*heir));
            self.refreshed.extend(refreshed.cloned());
        }
    }

    /// Gives up the peer that returned first, if it has been absent again, or has fetched a doubted file.
    fn check_first_back(&mut self, logs: &Logs, returns: &Returns, master: Option<&String>) {
        let Source::FirstBack { service, .. } = &self.source else { return };
        let (Some(trail), Some(log)) = (self.peers.get(service), logs.get(service)) else { return };
        let has_steady_master = master.is_some_and(|master| self.is_steady(master));
        let is_unchanged = match log {
            Some(log) => {
                let returns = returns.get(service).copied().unwrap_or(0);
                let has_fetched = log.fetched_at > trail.read_to;
                trail.absence(log, returns).is_none() && (!has_fetched || has_steady_master)
            }
            // An election that has no master yet can lack any peer.
            None => master.is_none(),
        };
        if !is_unchanged {
            self.source = Source::Nobody;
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

    /// Makes a steady master the witness. No peer can have been misled so far.
    fn choose_witness(&mut self, master: &String, logs: &Logs) {
        let Some(&Some(History { id: Some(id), .. })) = logs.get(master) else { return };
        if self.is_steady(master) && self.witness.is_none() {
            (self.witness, self.lost_witness) = (Some(Term { master: master.clone(), id }), None);
        }
    }
}

/// The highest ID after some services have joined the election anew.
pub(super) fn with_nodes(last_id: Option<i64>, services: usize) -> Option<i64> {
    last_id?.checked_add(i64::try_from(services).ok()?)
}
