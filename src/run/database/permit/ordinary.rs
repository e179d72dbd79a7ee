//! The conditions for storing peers and for linking.

use super::request::{Link, StorePeers};
use crate::plan::course::{Peers, has_quorum};
use crate::run::database::facts::{Effect, Facts, Lead, is_adjacent};
use crate::run::database::goal::Goal;
use crate::run::database::kept::KeptCopies;
use crate::run::database::memory::Raise;
use crate::run::database::notice::Notice;
use crate::run::database::restarts::RISKY_PEERS;
use crate::run::database::succession;
use crate::run::report::Hindrance;

pub(in crate::run::database) type Check<T> = Result<T, Hindrance>;

impl StorePeers {
    pub(in crate::run::database) fn check(
        facts: &Facts,
        goal: &Goal<'_>,
        next: &Peers,
    ) -> Check<Self> {
        let lead = lead(facts)?;
        check_change(facts, goal, next)?;
        // Writes to a single replica raise no version. A second peer that lacks some of them could
        // be elected, unless it is behind for another reason.
        let is_ahead = facts.memory.raise == Raise::Done || goal.clients_stopped;
        require(!lead.gets_first_peer(next) || is_ahead, Hindrance::SingleReplica)?;
        let mut kept = facts.kept(lead.content);
        // No check sees all damage, and a single replica has no peer to replace its file.
        if next.len() == 1 && goal.has_change(&lead.stored, next) {
            kept.extend(&lead.stored - next);
        }
        if facts.is_unsure() {
            kept.extend(lead.to_keep(&lead.stored - next, goal.is_advancing, goal.course.last()));
        }
        let is_drop = !lead.stored.is_subset(next) && kept == lead.content.kept;
        let receiver = match lead.content.receiver.as_ref().filter(|_| is_drop) {
            // The old election lasts through the link, so a later run has to know its master.
            Some(receiver) if lead.stored.len() >= RISKY_PEERS => {
                let witness = facts.memory.trails.witness.clone();
                Some(Notice { witness, ..facts.notice(&lead.stored, 0) }.text(receiver))
            }
            // The receiver has inherited, and the file of the dropped service shows a later run the change.
            // After a rename, only the name tells the database from a new one.
            Some(receiver) if next.contains(receiver) && facts.memory.renamed.is_empty() => {
                Some(String::new())
            }
            _ => None,
        };
        Ok(Self { receiver, ..Self::new(facts, &lead, next, &kept) })
    }

    /// Stores the peers that the master has stored already.
    pub(in crate::run::database) fn again(facts: &Facts) -> Check<Self> {
        let lead = lead(facts)?;
        Ok(Self::new(facts, &lead, &lead.stored, &facts.kept(lead.content)))
    }

    /// The same peers in another order. Storing them is a write that reaches the slaves.
    pub(in crate::run::database) fn reversed(mut self) -> Self {
        self.peers.reverse();
        self
    }

    pub(super) fn new(facts: &Facts, lead: &Lead<'_>, peers: &Peers, kept: &Peers) -> Self {
        let mut after_restarts =
            &lead.content.kept_after_restarts | &facts.memory.kept_after_restarts;
        if facts.is_unsure() {
            after_restarts.extend(&lead.stored - peers);
        }
        let entries = KeptCopies::entries(kept, &after_restarts);
        Self {
            peers: peers.iter().cloned().collect(),
            kept: if *kept == lead.content.kept { None } else { Some(entries) },
            changes_peers: *peers != lead.stored,
            receiver: None,
        }
    }
}

impl Link {
    pub(in crate::run::database) fn check(
        facts: &Facts,
        goal: &Goal<'_>,
        next: &Peers,
    ) -> Check<Self> {
        check_change(facts, goal, next)?;
        Self::new(facts, next)
    }

    /// Links the peers of the master, however far the row is from them. They are in use already,
    /// so this only ends the use of the row.
    pub(in crate::run::database) fn to_master(facts: &Facts) -> Check<Self> {
        let Lead { stored, cached, .. } = lead(facts)?;
        require(is_adjacent(&stored, &cached), Hindrance::OtherPeers)?;
        check_late(facts, &cached)?;
        require(has_quorum(&cached, |peer| facts.is_current(peer)), Hindrance::NoQuorum)?;
        Self::new(facts, &cached)
    }

    pub(super) fn new(facts: &Facts, new: &Peers) -> Check<Self> {
        Ok(Self {
            old: row(facts)?.clone(),
            new: new.clone(),
            old_master: None,
            kept: Peers::new(),
        })
    }
}

/// The condition for storing and for linking other peers.
fn check_change(facts: &Facts, goal: &Goal<'_>, next: &Peers) -> Check<()> {
    check_lists(facts, goal, next)?;
    if let Some(pending) = succession::pending(facts, goal)? {
        return Err(Hindrance::Behind { service: pending.heir });
    }
    // A copy that arrived later would overwrite a voter.
    let mut receivers = next.difference(row(facts)?).filter(|service| !facts.is_listed(service));
    require(receivers.all(|receiver| facts.is_copied(receiver)), Hindrance::OtherPeers)
}

/// The part of this condition that can hold before the copy.
pub(in crate::run::database) fn check_lists(
    facts: &Facts,
    goal: &Goal<'_>,
    next: &Peers,
) -> Check<()> {
    let mut lists = facts.lists();
    lists.push(row(facts)?.clone());
    check_late(facts, next)?;
    // Two lists that are further apart have majorities without a common service.
    require(lists.iter().all(|list| is_adjacent(list, next)), Hindrance::OtherPeers)?;
    if !lists.contains(next) {
        check_unseen_peers(facts, goal, next)?;
    }
    check_remaining(facts, goal, next)?;
    check_loaded(facts, next)?;
    check_silent_directory(facts, goal, next)?;
    check_flush(facts, next)?;
    if row(facts)?.len() == 1 {
        // The second half of this move would be refused.
        check_flush(facts, &goal.target)?;
    }
    // Without the service that is dropped, a majority must still have every write.
    let drops = lists.iter().any(|list| !list.is_subset(next));
    require(!drops || has_quorum(next, |peer| facts.is_current(peer)), Hindrance::NoQuorum)
}

/// Fails if a live peer is dropped, and too few services remain. The course of a row that another
/// plan has changed can lead there.
pub(super) fn check_remaining(facts: &Facts, goal: &Goal<'_>, next: &Peers) -> Check<()> {
    let drops_live = row(facts)?.difference(next).any(|service| facts.is_up(service));
    require(!drops_live || next.len() >= goal.needed, Hindrance::Foreign)
}

/// Fails if a service is dropped, while a receiver that stays may refuse the clients.
pub(super) fn check_loaded(facts: &Facts, next: &Peers) -> Check<()> {
    match facts.first_unloaded(next) {
        Some(service) if !row(facts)?.is_subset(next) => {
            Err(Hindrance::OwnProxy { service: service.clone() })
        }
        _ => Ok(()),
    }
}

/// Fails if a peer that this change keeps may return with a list far from `next`. It would invite the
/// dropped services with that list, and they could elect a second master.
fn check_unseen_peers(facts: &Facts, goal: &Goal<'_>, next: &Peers) -> Check<()> {
    let row = row(facts)?;
    let after = goal.course.point(row).and_then(|point| goal.course.rows.get(point.done + 1));
    let staying = after.map_or_else(|| row.clone(), |after| row & after);
    // Of two dead peers, one has to be replaced first.
    let drops_live = (row - &staying).iter().any(|service| facts.is_up(service));
    for service in &staying & next {
        let is_seen = facts.lists_of(&service).is_some();
        let earlier_lists = facts.memory.lists.get(&service);
        let was_near =
            earlier_lists.is_some_and(|lists| lists.iter().all(|list| is_adjacent(list, next)));
        let is_replaced_later = !drops_live && facts.is_given_up(&service, goal.course.last());
        if is_seen || was_near || is_replaced_later {
            continue;
        }
        if facts.is_up(&service) {
            return Err(Hindrance::Behind { service });
        }
        return Err(Hindrance::Down { service });
    }
    Ok(())
}

/// Fails if a service of the directory may return with an old row that can take writes by itself.
pub(super) fn check_silent_directory(facts: &Facts, goal: &Goal<'_>, next: &Peers) -> Check<()> {
    let Some(service) = facts.silent_directory.clone() else { return Ok(()) };
    let row = row(facts)?;
    // A single peer takes writes without an election.
    let has_single = facts.lists().iter().chain([row, next]).any(|list| list.len() == 1);
    // If a majority of the first row leaves, it can create a second database for the clients.
    let leaves = |peer: &str| !goal.target.contains(peer) && !facts.is_dead(peer);
    let begins = goal.target != *row && goal.course.rows.contains(row);
    let goes_far = begins && has_quorum(&goal.course.rows[0], leaves);
    require(!has_single && !goes_far, Hindrance::Down { service })
}

/// Fails if a proxy may send clients to another service than this single peer, which takes writes
/// without an election.
pub(super) fn check_flush(facts: &Facts, peers: &Peers) -> Check<()> {
    require(facts.is_flushed || peers.len() > 1, Hindrance::Unflushed)
}

/// Fails if a late request can overwrite one of these peers, or bring back a list far from them.
pub(super) fn check_late(facts: &Facts, next: &Peers) -> Check<()> {
    refuse_late(facts, |effect| match effect {
        // A single peer takes writes without an election, so no other list may be in use at the same time.
        Effect::Peers(peers) if peers.len() == 1 || next.len() == 1 => peers != next,
        Effect::Peers(peers) => !is_adjacent(peers, next),
        Effect::File(service) => next.contains(service),
        Effect::Property => false,
        Effect::Unknown => true,
    })
}

pub(super) fn require(condition: bool, otherwise: Hindrance) -> Check<()> {
    if condition { Ok(()) } else { Err(otherwise) }
}

pub(in crate::run::database) fn row(facts: &Facts) -> Check<&Peers> {
    let message = "the present services of the base are unknown";
    facts.row.known().ok_or_else(|| Hindrance::Failed { message: message.to_owned() })
}

pub(super) fn lead(facts: &Facts) -> Check<Lead<'_>> {
    facts.lead().ok_or(Hindrance::NoMaster)
}

/// Fails if a request that may still arrive has a conflicting effect.
pub(in crate::run::database) fn refuse_late(
    facts: &Facts,
    is_in_the_way: impl Fn(&Effect) -> bool,
) -> Check<()> {
    let late = facts.late.iter().find(|late| is_in_the_way(&late.effect));
    late.map_or(Ok(()), |late| Err(Hindrance::Unanswered { request: late.request.to_owned() }))
}
