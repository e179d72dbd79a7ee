//! Finds a file that is right after [restarts](super::restarts), when no master is a witness.
//!
//! A slave is misled if it keeps a write that two peers have missed, and is absent when these two have
//! returned. So **a peer is right if it has restarted, and has had its file since before two others returned.**
//! `tests/runs/carried_out/restart_model.rs` proves this for one restart of each peer, and has the exception.
//!
//! A log shows only the latest restart, and an idle election loses its logs. So two signs rule out all peers:
//! most logs begin together, or the IDs in `ZooKeeper` show more nodes than the logs account for.

use sha2::{Digest, Sha256};

use super::facts::{Facts, Lead};
use super::memory::Memory;
use super::trail::Source;
use crate::cluster::Base;
use crate::plan::course::Peers;
use crate::proxy::{DatabaseId, History};

/// The number of nodes without a log that shows a second round of restarts. One round leaves none, or one of a
/// candidate that gave way. A whole first round leaves one for each peer that has joined the election.
const SECOND_ROUND: i64 = 3;

/// A peer that may have been absent.
struct Absentee<'a> {
    service: &'a String,
    log: History,
    /// The times of its returns, the latest last. An unknown time is 0.
    returns: Vec<u64>,
    /// Whether its latest return is a restart.
    has_restarted: bool,
}

impl Absentee<'_> {
    fn shows_beginning(&self) -> bool {
        self.log.latest > 0 && !self.log.is_truncated
    }

    /// Whether at most one other return can precede its present file. A later fetch can have had a misled source.
    /// `unlogged` is the number of earlier returns that no log may show.
    fn is_right(&self, all: &[Self], unlogged: usize) -> bool {
        let has_file_since = self.log.unbroken_since.max(self.log.fetched_at.unwrap_or(0));
        let returns = all.iter().flat_map(|peer| &peer.returns);
        let with_own = returns.filter(|time| **time <= has_file_since).count();
        self.has_restarted && with_own + unlogged <= 2
    }

    /// The highest ID that the first node of any of these logs can have, by the latest node of this peer.
    fn bound_on_first_id(&self, all: &[Self]) -> Option<i64> {
        let id = self.log.id?;
        let mut with_own = 0;
        for Self { log, .. } in all {
            let joins = i64::from(log.joins.unwrap_or(0));
            if log.id.is_some_and(|other| other <= id) {
                with_own += joins;
            } else if log.unbroken_since < self.log.unbroken_since {
                with_own += joins.min(1);
            }
        }
        Some(id.saturating_sub(with_own).saturating_add(1))
    }
}

impl Memory {
    /// Chooses the source, once a look has shown that no master is a witness. `restarted_twice` has the services
    /// for which any database of the run has shown a second round.
    pub(in crate::run) fn choose_source(
        &mut self,
        facts: &Facts,
        id: DatabaseId,
        has_lasting_logs: bool,
        restarted_twice: &mut Peers,
    ) {
        if self.trails.source == Source::Undecided
            && let Some(lead) = facts.lead()
        {
            let source = self.first_back(facts, &lead, id, has_lasting_logs, restarted_twice);
            self.trails.trust(source);
        }
        if let Source::FirstBack { service, is_one_round: false } = &self.trails.source
            && restarted_twice.contains(service)
        {
            self.trails.trust(Source::Nobody);
        }
    }

    fn first_back(
        &self,
        facts: &Facts,
        lead: &Lead<'_>,
        id: DatabaseId,
        has_lasting_logs: bool,
        restarted_twice: &mut Peers,
    ) -> Source {
        let peers = &(&lead.stored | &lead.cached) | &facts.dropped(lead);
        let mut absentees: Vec<_> =
            peers.iter().filter_map(|peer| self.absentee(facts, peer)).collect();
        absentees.sort_by_key(|peer| peer.log.unbroken_since);
        if 2 * most_together(&absentees) > peers.len() {
            return Source::Nobody;
        }

        let lost_nodes = self.trails.last_id.and_then(|last_id| lost_nodes(&absentees, last_id));
        let is_one_round = lost_nodes.is_some_and(|nodes| nodes < SECOND_ROUND);
        if lost_nodes.is_some() && !is_one_round && has_own_counter(id) {
            let restarted = absentees.iter().filter(|peer| peer.has_restarted);
            restarted_twice.extend(restarted.map(|peer| peer.service.clone()));
            return Source::Nobody;
        }

        // Up to OpenIO 7, a peer that has left the election since its return seems to have returned later.
        let shows_all_returns = has_lasting_logs || lost_nodes.is_some_and(|nodes| nodes <= 0);
        let unlogged = usize::from(!shows_all_returns);
        // A dropped peer can't become the master.
        let stays = |peer: &Absentee<'_>| {
            lead.stored.contains(peer.service) && facts.cached(peer.service).is_some()
        };
        match absentees.iter().find(|peer| stays(peer) && peer.is_right(&absentees, unlogged)) {
            Some(first) => Source::FirstBack { service: first.service.clone(), is_one_round },
            None => Source::Nobody,
        }
    }

    fn absentee<'a>(&self, facts: &Facts, service: &'a String) -> Option<Absentee<'a>> {
        let log = facts.history(service);
        // A dropped master fills its log while it leaves. Outside the row, it would join no election after a restart.
        if log.is_truncated && facts.row.known().is_some_and(|row| !row.contains(service)) {
            return None;
        }
        let (mut returns, has_restarted) = self.trails.returns_of(service, &log);
        if !facts.is_up(service) {
            // It can have returned, and stopped again.
            returns.push(0);
        }
        if returns.is_empty() {
            return None;
        }
        Some(Absentee { service, log, returns, has_restarted })
    }
}

/// The largest number of logs that begin with one election, before its result. `absentees` are in the order of
/// their logs.
fn most_together(absentees: &[Absentee<'_>]) -> usize {
    let mut most = 0;
    let mut together = 0;
    let mut result_at = 0;
    for Absentee { log, .. } in absentees.iter().filter(|peer| peer.shows_beginning()) {
        together = if log.unbroken_since <= result_at { together + 1 } else { 1 };
        result_at = result_at.max(log.settled_at.unwrap_or(log.latest));
        most = most.max(together);
    }
    most
}

/// The maximum number of nodes after `last_id` that precede all logs. Unknown if a full log can have lost them.
fn lost_nodes(absentees: &[Absentee<'_>], last_id: i64) -> Option<i64> {
    if absentees.iter().any(|peer| peer.log.latest > 0 && peer.log.joins.is_none()) {
        return None;
    }
    let restarted = absentees.iter().filter(|peer| peer.has_restarted);
    let first_id = restarted.filter_map(|peer| peer.bound_on_first_id(absentees)).min()?;
    Some(first_id.saturating_sub(last_id).saturating_sub(1))
}

/// Whether the IDs of an election count only its own nodes. All elections in a folder of `ZooKeeper` share a
/// counter, and nothing shows how many containers do.
fn has_own_counter(id: DatabaseId) -> bool {
    let DatabaseId::Base(base) = id else { return false };
    let own = folder(base);
    base.digits().bases().all(|other| other == base || folder(other) != own)
}

/// The folder of an election: the first three hex digits of the hash of its name.
fn folder(base: Base) -> u16 {
    let hash = Sha256::digest(format!("{}@meta1", base.first_prefix()));
    u16::from_be_bytes([hash[0], hash[1]]) >> 4
}

#[test]
fn with_more_digits_fewer_bases_have_their_own_counter() {
    use crate::cluster::Digits;

    let digits = Digits::new(2).unwrap();
    let alone = digits.bases().filter(|base| has_own_counter(DatabaseId::Base(*base)));
    assert_eq!(folder(digits.base(1).unwrap()), 0xB9C);
    assert_eq!(alone.count(), 230);
    assert!(!has_own_counter(DatabaseId::Base(Digits::MAX.base(0).unwrap())));
}
