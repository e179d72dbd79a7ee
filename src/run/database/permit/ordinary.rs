//! The conditions for storing peers, linking, copying, fetching and removing.

use super::request::{CopyFile, FetchFile, Link, RemoveFile, StorePeers};
use crate::plan::{Peers, has_quorum};
use crate::run::database::facts::{Effect, Fact, Facts, Lead, is_adjacent};
use crate::run::database::goal::{Goal, Kind};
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
        let is_ahead = facts.memory.is_raised == Fact::Known(true) || goal.clients_stopped;
        require(lead.cached.len() > 1 || next.len() == 1 || is_ahead, Hindrance::SingleReplica)?;
        let mut kept = facts.kept(lead.content);
        // No check sees all damage, and a single replica has no peer to replace its file.
        if next.len() == 1
            && goal.course.rows.windows(2).any(|it| it[0] == lead.stored && it[1] == *next)
        {
            kept.extend(&lead.stored - next);
        }
        // The receiver has inherited, and the file of the dropped service shows a later run the change.
        // After a rename, only the name tells the database from a new one.
        let is_final = !lead.stored.is_subset(next)
            && lead.content.receiver.as_ref().is_some_and(|it| next.contains(it))
            && kept == lead.content.kept
            && facts.memory.renamed.is_empty();
        Ok(Self { is_final, ..Self::new(&lead, next, kept) })
    }

    /// Stores the peers that the master has stored already. Storing them in another order is still
    /// a write that reaches the slaves.
    pub(in crate::run::database) fn again(facts: &Facts, is_reversed: bool) -> Check<Self> {
        let lead = lead(facts)?;
        let mut permit = Self::new(&lead, &lead.stored, facts.kept(lead.content));
        if is_reversed {
            permit.peers.reverse();
        }
        Ok(permit)
    }

    pub(super) fn new(lead: &Lead<'_>, peers: &Peers, kept: Peers) -> Self {
        Self {
            peers: peers.iter().cloned().collect(),
            kept: Some(kept).filter(|kept| *kept != lead.content.kept),
            changes_peers: *peers != lead.stored,
            is_final: false,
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
        require(has_quorum(&cached, |it| facts.is_current(it)), Hindrance::NoQuorum)?;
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
    let (row, lists) = (row(facts)?, facts.lists());
    let mut receivers =
        next.difference(row).filter(|it| !lists.iter().any(|list| list.contains(*it)));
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
    check_silent_directory(facts, goal, next)?;
    check_flush(facts, next)?;
    if row(facts)?.len() == 1 {
        // The second half of this move would be refused.
        check_flush(facts, &goal.target)?;
    }
    // Without the service that is dropped, a majority must still have every write.
    let drops = lists.iter().any(|list| !list.is_subset(next));
    require(!drops || has_quorum(next, |it| facts.is_current(it)), Hindrance::NoQuorum)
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
        let lists = facts.memory.lists.get(&service);
        let is_near = facts.lists_of(&service).is_some()
            || lists.is_some_and(|lists| lists.iter().all(|list| is_adjacent(list, next)));
        if !is_near && (drops_live || !facts.is_given_up(&service, goal.course.last())) {
            let is_up = facts.is_up(&service);
            return Err(if is_up {
                Hindrance::Behind { service }
            } else {
                Hindrance::Down { service }
            });
        }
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
    let leaves = |it: &str| !goal.target.contains(it) && !facts.is_dead(it);
    let begins = goal.target != *row && goal.course.rows.contains(row);
    let goes_far = begins && has_quorum(&goal.course.rows[0], leaves);
    require(!has_single && !goes_far, Hindrance::Down { service })
}

/// Fails if a proxy may send clients to another service than this single peer, which takes writes
/// without an election.
fn check_flush(facts: &Facts, peers: &Peers) -> Check<()> {
    require(facts.is_flushed || peers.len() > 1, Hindrance::Unflushed)
}

/// Fails if a late request can overwrite one of these peers, or bring back a list far from them.
pub(super) fn check_late(facts: &Facts, next: &Peers) -> Check<()> {
    refuse_late(facts, |effect| match effect {
        // A single peer takes writes without an election, so no other list may be in use beside it.
        Effect::Peers(peers) if peers.len() == 1 || next.len() == 1 => peers != next,
        Effect::Peers(peers) => !is_adjacent(peers, next),
        Effect::File(service) => next.contains(service),
        Effect::Property => false,
        Effect::Unknown => true,
    })
}

impl CopyFile {
    pub(in crate::run::database) fn check(
        facts: &Facts,
        goal: &Goal<'_>,
        receiver: &String,
    ) -> Check<Self> {
        let row = row(facts)?;
        // The receiver can't become a voter: no list names it, and none will before the copy has
        // ended. See `check_late`.
        refuse_late(facts, |effect| match effect {
            Effect::Peers(peers) => peers.contains(receiver),
            Effect::File(service) => service == receiver,
            Effect::Property => false,
            Effect::Unknown => true,
        })?;
        let is_named =
            row.contains(receiver) || facts.lists().iter().any(|it| it.contains(receiver));
        require(!is_named && facts.is_idle(receiver), Hindrance::OtherPeers)?;
        // The sender must have the version of the master. Without a master, any survivor may send.
        let lead = facts.lead();
        let can_send =
            |it: &&String| if lead.is_some() { facts.is_current(it) } else { facts.has_file(it) };
        let senders: Vec<_> = row.iter().filter(can_send).collect();
        let sender = match lead {
            Some(_) if row.len() == 1 => succession::source(facts, goal, row)?,
            Some(_) => check_twin(facts, succession::source(facts, goal, row)?)?,
            None => survivor(facts, goal, senders.clone())?,
        };
        let overwrites = !facts.lacks_file(receiver);
        if overwrites && !goal.gives_up_kept(receiver) {
            // Each survivor may be the only one to name the file as kept.
            let is_free = |it: &&String| {
                facts.content(it).is_some_and(|it| !facts.kept(it).contains(receiver))
            };
            // On the way back, the old copy may be all that is left of a single replica.
            let is_last = goal.original.contains(receiver)
                && lead.as_ref().is_some_and(|lead| is_kept(facts, goal, lead, receiver));
            // A master writes to a dropped peer until the next election, and a survivor can be behind.
            let is_superseded = lead.is_some() || facts.superseded.contains(receiver);
            require(
                is_superseded && !is_last && senders.iter().all(is_free),
                Hindrance::Kept { service: receiver.clone() },
            )?;
        }
        let (is_only_file, is_single) = (senders.len() == 1, row.len() == 1);
        Ok(Self { sender, receiver: receiver.clone(), overwrites, is_only_file, is_single })
    }
}

/// Chooses the sender for a database without a master.
fn survivor(facts: &Facts, goal: &Goal<'_>, mut survivors: Vec<&String>) -> Check<String> {
    let row = row(facts)?;
    // No version shows whether the other survivors have the writes of a renamed file.
    if let Some(service) = facts.memory.renamed.first().cloned() {
        return Err(Hindrance::MayBeDamaged { service });
    }
    survivors.sort_by_key(|it| Some(*it) != goal.sender(row));
    // A survivor that leaves has no vote in the next election, and may have the newest copy.
    let stay = |it: &&String| goal.changes_until_gone(row, it);
    let first = survivors.iter().map(stay).min();
    let mut turns = survivors.into_iter().filter(|it| Some(stay(it)) == first).cycle();
    turns.nth(facts.memory.attempts).cloned().ok_or(Hindrance::NoQuorum)
}

/// Fails unless another peer has the version of a source, whose check can cost it its file.
fn check_twin(facts: &Facts, source: String) -> Check<String> {
    let has_twin = row(facts)?.iter().any(|it| *it != source && facts.is_current(it));
    require(has_twin, Hindrance::NoQuorum).map(|()| source)
}

impl FetchFile {
    pub(in crate::run::database) fn check(facts: &Facts, heir: &String) -> Check<Self> {
        let (row, lead) = (row(facts)?, lead(facts)?);
        let is_settled = lead.stored == *row && lead.cached == *row;
        require(is_settled && row.contains(heir) && heir != lead.master, Hindrance::OtherPeers)?;
        check_late(facts, row)?;
        let service = heir.clone();
        require(facts.is_up(heir), Hindrance::Down { service: service.clone() })?;
        // A fetch compares no versions.
        require(facts.is_current(heir), Hindrance::Behind { service })?;
        let source = check_twin(facts, lead.master.clone())?;
        // A file that has passed ends any chain of renames, so no stricter check may remove it.
        let full_check = !facts.memory.passed.contains(&source);
        Ok(Self { source, heir: heir.clone(), peers: row.clone(), full_check })
    }
}

impl RemoveFile {
    /// Fails unless each service of the row has all writes that this service may have.
    pub(in crate::run::database) fn check(
        facts: &Facts,
        goal: &Goal<'_>,
        service: &String,
    ) -> Check<Self> {
        let (row, lead) = (row(facts)?, lead(facts)?);
        let is_settled = lead.stored == *row && lead.cached == *row;
        require(is_settled && !row.contains(service), Hindrance::OtherPeers)?;
        check_flush(facts, row)?;
        // A late list can name the service again. And the file tells a later run to wait for it.
        refuse_late(facts, |effect| !matches!(effect, Effect::File(other) if other != service))?;
        if let Some(peer) = row.iter().find(|peer| !facts.is_current(peer)) {
            return Err(Hindrance::Behind { service: peer.clone() });
        }
        require(
            !is_kept(facts, goal, &lead, service),
            Hindrance::Kept { service: service.clone() },
        )?;
        Ok(Self { service: service.clone() })
    }
}

/// Whether the file of a service outside the row may have writes that the master lacks, and the
/// operator has not given it up.
pub(in crate::run::database) fn is_kept(
    facts: &Facts,
    goal: &Goal<'_>,
    lead: &Lead<'_>,
    service: &str,
) -> bool {
    let Lead { content, cached, .. } = lead;
    let is_new = cached.len() == 1 && content.is_new();
    // An acknowledged write is on a majority. So stray files can be a whole database, whose row was
    // replaced without a copy, only if they are as many as a majority.
    let strays = &(&facts.holders() & &goal.former) - cached;
    let is_replaced = goal.kind == Kind::Repair && 2 * strays.len() > cached.len();
    (facts.kept(content).contains(service) || facts.has_file(service) && (is_new || is_replaced))
        && !goal.gives_up_kept(service)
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
