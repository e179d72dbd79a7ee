//! A small model of replication, searched in full: which file is right after restarts?
//!
//! It shares nothing with the simulated namespace, and allows more. A slave with another version can get
//! the file of its master at any time or never, and any newest peer can become the master at any time.

use std::collections::{BTreeSet, HashSet};

use crate::depth;

/// What can happen to a database.
#[derive(Debug, Clone, Copy)]
struct Faults {
    peers: usize,
    /// The maximum number of absences of each peer. A hang is an absence too.
    rounds: u8,
    /// The maximum number of peers that are down at the same time.
    down: usize,
    writes: u8,
    /// The maximum number of these writes that fail.
    failures: u8,
}

impl Faults {
    fn rolling_restarts(peers: usize, rounds: u8, writes: u8) -> Self {
        Self { peers, rounds, down: 1, writes, failures: writes }
    }

    fn overlapping_restarts(peers: usize, failures: u8, writes: u8) -> Self {
        Self { peers, rounds: 1, down: peers, writes, failures }
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
struct Peer {
    is_master: bool,
    is_down: bool,
    absences: u8,
    /// The number of returns of any peer before its own latest one.
    returned_after: Option<u8>,
    version: u8,
    lacks_a_write: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    /// Sorted, since the peers are alike.
    peers: Vec<Peer>,
    returns: u8,
    writes: u8,
    failures: u8,
}

impl State {
    fn master(&self) -> Option<Peer> {
        self.peers.iter().copied().find(|peer| peer.is_master)
    }

    fn up(&self) -> impl Iterator<Item = &Peer> {
        self.peers.iter().filter(|peer| !peer.is_down)
    }

    fn is_majority(&self, count: usize) -> bool {
        2 * count > self.peers.len()
    }

    fn with(&self, place: usize, peer: Peer) -> Self {
        let mut next = self.clone();
        next.peers[place] = peer;
        next
    }

    /// The states after each thing that one peer can do.
    fn after_peer(&self, place: usize, faults: Faults) -> Vec<Self> {
        let peer = self.peers[place];
        if peer.is_down {
            let back = Peer { is_down: false, returned_after: Some(self.returns), ..peer };
            return vec![Self { returns: self.returns + 1, ..self.with(place, back) }];
        }
        let mut states = Vec::new();
        if peer.absences < faults.rounds && self.up().count() + faults.down > faults.peers {
            let absences = peer.absences + 1;
            let gone =
                Peer { is_master: false, is_down: true, absences, returned_after: None, ..peer };
            states.push(self.with(place, gone));
        }
        let is_newest = self.up().all(|other| other.version <= peer.version);
        if is_newest && self.is_majority(self.up().count()) {
            let mut elected = self.clone();
            for (index, other) in elected.peers.iter_mut().enumerate() {
                other.is_master = index == place;
            }
            states.push(elected);
        }
        if let Some(Peer { version, lacks_a_write, .. }) = self.master()
            && version != peer.version
        {
            states.push(self.with(place, Peer { version, lacks_a_write, ..peer }));
        }
        states
    }

    /// Slaves with the version of the master apply a write, and keep it even if it fails. If it succeeds,
    /// the master sends its file to the other slaves that are up.
    fn after_write(&self, master: Peer) -> Self {
        let applies = |peer: &Peer| !peer.is_down && peer.version == master.version;
        let is_acknowledged =
            self.is_majority(self.peers.iter().filter(|peer| applies(peer)).count());
        let mut next = Self { writes: self.writes + 1, ..self.clone() };
        next.failures += u8::from(!is_acknowledged);
        for peer in &mut next.peers {
            if peer.is_down {
                peer.lacks_a_write |= is_acknowledged;
            } else if applies(peer) {
                peer.version += u8::from(is_acknowledged || !peer.is_master);
            } else if is_acknowledged {
                (peer.version, peer.lacks_a_write) = (master.version + 1, master.lacks_a_write);
            }
        }
        next
    }

    fn successors(&self, faults: Faults) -> Vec<Self> {
        let places = 0..self.peers.len();
        let mut states: Vec<_> = places.flat_map(|place| self.after_peer(place, faults)).collect();
        if let Some(master) = self.master().filter(|_| self.writes < faults.writes) {
            states.push(self.after_write(master));
        }
        states.retain(|state| state.failures <= faults.failures);
        for state in &mut states {
            state.peers.sort_unstable();
        }
        states
    }

    /// The peers that lack a write under the version of the master, once all peers have this version.
    fn misled(&self) -> impl Iterator<Item = &Peer> {
        let version = self.master().map(|master| master.version);
        let is_settled =
            self.peers.iter().all(|peer| !peer.is_down && Some(peer.version) == version);
        self.peers.iter().filter(move |peer| is_settled && peer.lacks_a_write)
    }

    /// The peer whose present log begins first, among those that have restarted.
    fn first_back(&self) -> Option<&Peer> {
        self.up().filter(|peer| peer.absences > 0).min_by_key(|peer| peer.returned_after)
    }
}

/// Calls `visit` with each state that these faults can lead to.
fn search(faults: Faults, mut visit: impl FnMut(&State)) {
    let first =
        State { peers: vec![Peer::default(); faults.peers], returns: 0, writes: 0, failures: 0 };
    let mut seen = HashSet::from([first.clone()]);
    let mut open = vec![first];
    while let Some(state) = open.pop() {
        visit(&state);
        open.extend(state.successors(faults).into_iter().filter(|next| seen.insert(next.clone())));
    }
}

/// For each misled peer that has been absent: the number of returns before its own.
fn places_of_misled(faults: Faults) -> BTreeSet<u8> {
    let mut places = BTreeSet::new();
    search(faults, |state| places.extend(state.misled().filter_map(|peer| peer.returned_after)));
    places
}

#[test]
fn one_rolling_restart_misleads_only_peers_that_return_after_two_others() {
    let writes = depth::pick(3, 8);
    assert_eq!(places_of_misled(Faults::rolling_restarts(4, 1, writes)), [2, 3].into());
    for peers in [3, 5, 6] {
        assert_eq!(places_of_misled(Faults::rolling_restarts(peers, 1, writes)), [].into());
    }
}

#[test]
fn overlapping_restarts_with_few_failed_writes_mislead_only_peers_that_return_after_two_others() {
    let cases = [(4, 2), (5, 1), (6, 1)];
    for (peers, failures) in cases.into_iter().take(depth::pick(1, 3)) {
        let faults = Faults::overlapping_restarts(peers, failures, depth::pick(2, 5));
        assert_eq!(places_of_misled(faults).first(), Some(&2), "{faults:?}");
    }
}

/// After a whole first round, four returns precede that of the first peer. So a count of the returns shows it.
#[test]
fn a_second_rolling_restart_can_mislead_the_first_peer_only_after_two_earlier_returns() {
    let mut places = BTreeSet::new();
    search(Faults::rolling_restarts(4, 2, depth::pick(3, 4)), |state| {
        let first = state.first_back().filter(|first| state.misled().any(|peer| peer == *first));
        places.extend(first.and_then(|peer| peer.returned_after));
    });
    assert_eq!(places, [2, 3, 4].into());
}

/// The manual has this limit. Further failures leave the first peer behind, and a misled master replaces its file.
#[test]
fn overlapping_restarts_with_three_failed_writes_can_mislead_the_first_peer() {
    assert!(places_of_misled(Faults::overlapping_restarts(4, 3, 4)).contains(&0));
}
