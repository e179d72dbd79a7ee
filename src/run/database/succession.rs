//! The rule against damaged files: **a change completes only when its *heir* has fetched the file of
//! a *source* that has passed OpenIO's check.**
//!
//! | change | heir | source |
//! |---|---|---|
//! | move | the receiver | the service that leaves, if it is up to date; otherwise another peer |
//! | addition | the receiver | any peer |
//! | reduction | the service that leaves, so the fetch only serves as a check | a peer that stays longest |
//! | reduction to one replica | none, since the file of the service that leaves is kept | |
//!
//! The check misses some damage. But the file of the service that leaves only replaces itself, so a
//! move keeps the number of whole files. A receiver always fetches from the master when it joins, so
//! the source has to be the master, whoever has sent the copy.
//!
//! A failed check renames the file. Its service then fetches from the next master, which can fail
//! its check in turn, until no file is left. One file that passes ends this chain. So does a fetch
//! without a check: with [check types](Goal::has_check_types), that is the first fetch of each service.

use std::cmp::Reverse;

use super::facts::{Facts, Lead, Version, only};
use super::goal::{Goal, Kind};
use super::memory::Succession;
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::Fetch;
use crate::run::report::Hindrance;

impl Succession {
    /// Whether the source has passed its check, and the heir has followed it since its fetch.
    fn is_done(&self, facts: &Facts, lead: &Lead<'_>) -> bool {
        let has_passed = facts.memory.checked.as_ref() == Some(&self.source);
        let is_in_election = facts.cached(&self.heir).is_some();
        let fetch = facts.history(&self.heir).fetch;
        let has_fetched = matches!(fetch, Fetch::FromMaster | Fetch::Unlogged);
        self.source == *lead.master && has_passed && is_in_election && has_fetched
    }
}

/// The fetch that a database still needs before its change goes on.
pub(super) fn pending(facts: &Facts, goal: &Goal<'_>) -> Result<Option<Succession>, Hindrance> {
    let Some(row) = facts.row.known() else { return Ok(None) };
    let Some(lead) = facts.lead() else { return Ok(None) };
    // If any file can be the last one with a write, none is overwritten. That of the dropped service is kept.
    if goal.kind != Kind::Move || !lead.has_only(row) || facts.lacks_source() {
        return Ok(None);
    }
    if !goal.is_advancing {
        return for_restarted(facts, goal, row, &lead);
    }
    // A peer that is restarting may have the only whole file.
    if let Some(service) = facts.first_awaited(row, goal.course.last()) {
        return Err(Hindrance::Down { service: service.clone() });
    }
    if let Some(refresh) = for_restarted(facts, goal, row, &lead)? {
        return Ok(Some(refresh));
    }
    let required = match goal.surplus(row) {
        Some(leaver) => for_reduction(facts, goal, row, leaver)?,
        None => for_receiver(facts, goal, row, &lead)?,
    };
    Ok(required.filter(|succession| !succession.is_done(facts, &lead)))
}

/// The fetch of a peer that stays, and may have [other data](super::restarts) than its version says.
fn for_restarted(
    facts: &Facts,
    goal: &Goal<'_>,
    row: &Peers,
    lead: &Lead<'_>,
) -> Result<Option<Succession>, Hindrance> {
    let is_heir = |peer: &&String| facts.is_current(peer) && facts.is_doubted(peer);
    let Some(heir) = row.intersection(&goal.target).find(is_heir).cloned() else { return Ok(None) };
    // A fetch overwrites a file, so its source has to be steady.
    if !row.iter().any(|peer| facts.is_current(peer) && !facts.is_doubted(peer)) {
        return Ok(None);
    }
    let is_master_fit = !facts.is_doubted(lead.master) && facts.memory.renamed.is_empty();
    let source = if is_master_fit { lead.master.clone() } else { source(facts, goal, row)? };
    Ok((!facts.is_doubted(&source)).then_some(Succession { source, heir }))
}

/// A slave that should fetch from the [witness](super::restarts), before the last election ends its term. Each
/// has one attempt, since a dropped master refuses clients.
pub(super) fn before_last_election(
    facts: &Facts,
    goal: &Goal<'_>,
    row: &Peers,
    lead: &Lead<'_>,
) -> Option<String> {
    if goal.kind != Kind::Move || !facts.is_witness_ending(lead) {
        return None;
    }
    let is_due = |slave: &&String| {
        // A slave that has restarted with the new peers follows no dropped master.
        let follows = facts.cached(slave).is_some_and(|peers| peers.contains(lead.master));
        let is_running = goal.is_advancing && facts.history(slave).fetch == Fetch::Running;
        let is_open = is_running || !facts.memory.heirs.contains(*slave);
        facts.is_doubted(slave) && facts.is_current(slave) && follows && is_open
    };
    row.intersection(&lead.stored).filter(|peer| *peer != lead.master).find(is_due).cloned()
}

/// A slave that has to fetch, before the job gives up a file that an earlier run has kept after
/// [restarts](super::restarts). The operator has completed only the file of the master.
pub(super) fn before_release(facts: &Facts, goal: &Goal<'_>, lead: &Lead<'_>) -> Option<String> {
    let row = facts.row.known()?;
    let mut kept = lead.content.kept_after_restarts.difference(row);
    let is_releasing = kept.any(|service| facts.has_file(service) && goal.gives_up_kept(service));
    // After new restarts, nobody has compared the files.
    if !is_releasing || facts.is_unsure() || facts.is_doubted(lead.master) {
        return None;
    }
    let has_fetched = |slave: &String| {
        let is_done = matches!(facts.history(slave).fetch, Fetch::FromMaster | Fetch::Unlogged);
        is_done && facts.memory.sources.get(slave) == Some(lead.master)
    };
    let mut slaves = row.iter().filter(|peer| *peer != lead.master && facts.is_current(peer));
    slaves.find(|slave| !has_fetched(slave)).cloned()
}

/// The fetch that checks a remaining file before `leaver` is dropped without a replacement.
fn for_reduction(
    facts: &Facts,
    goal: &Goal<'_>,
    row: &Peers,
    leaver: &String,
) -> Result<Option<Succession>, Hindrance> {
    if row.len() == 2 {
        // After a rename, both files of a pair are the same. A further check could rename both.
        if let Some(service) = facts.memory.renamed.first().cloned() {
            return Err(Hindrance::MayBeDamaged { service });
        }
        // The last service to leave keeps its file. Even the full check misses pages that have lost
        // writes, so a fetch could replace the only whole file.
        return Ok(None);
    }
    if !is_fit(facts, leaver) {
        return Ok(None);
    }
    let source = source(facts, goal, row)?;
    // If another peer has to stand in as the source, the survivor needs its file.
    let stay = |service: &String| goal.changes_until_gone(row, service);
    let outlasting = row.iter().filter(|service| stay(service) > stay(&source));
    let survivor = outlasting.max_by_key(|service| stay(service));
    let heir = survivor.unwrap_or(leaver).clone();
    Ok(Some(Succession { source, heir }))
}

/// The fetch that gives its file to a receiver that has just become a peer.
fn for_receiver(
    facts: &Facts,
    goal: &Goal<'_>,
    row: &Peers,
    lead: &Lead<'_>,
) -> Result<Option<Succession>, Hindrance> {
    // Only the database knows its receiver: a run that goes back sees the two services swapped.
    let Some(heir) = lead.content.receiver.clone() else { return Ok(None) };
    if !goal.adds(row, &heir) || !goal.target.contains(&heir) {
        return Ok(None);
    }
    // The receiver of an earlier plan can have died. This plan drops it, and must not wait for it.
    if facts.is_given_up(&heir, goal.course.last()) {
        return Ok(None);
    }
    // With a single replica, a receiver can't have got another file.
    if row.len() <= 2 {
        return Ok(None);
    }
    let earlier_row = row - &only(&heir);
    let source = source(facts, goal, &earlier_row)?;
    Ok(Some(Succession { source, heir }))
}

/// Whether a service may have all writes. A failed read must not rule out the only whole file.
fn is_fit(facts: &Facts, service: &str) -> bool {
    facts.has_file(service) && !facts.has_version(service, Version::Behind)
}

/// Whether a failed check of this service would begin a chain of renames. The service has used up
/// its fetch without a check, and no file is known to end the chain.
fn may_begin_chain(facts: &Facts, goal: &Goal<'_>, service: &str) -> bool {
    let memory = &facts.memory;
    let has_good_file = !memory.passed.is_subset(&memory.renamed);
    goal.has_check_types && !has_good_file && memory.fetchers.contains(service)
}

/// Chooses the source of the change that begins with the row `peers`.
pub(super) fn source(facts: &Facts, goal: &Goal<'_>, peers: &Peers) -> Result<String, Hindrance> {
    let renamed = &facts.memory.renamed;
    let mut candidates = peers - renamed;
    candidates.retain(|service| facts.is_up(service));
    if let Some(service) = renamed.first().cloned() {
        // The remaining files may be the last ones, and may have the same damage.
        candidates.retain(|candidate| !may_begin_chain(facts, goal, candidate));
        if candidates.is_empty() || has_quorum(peers, |peer| renamed.contains(peer)) {
            return Err(Hindrance::MayBeDamaged { service });
        }
    }
    let best = candidates.into_iter().min_by_key(|service| Rank::of(facts, goal, peers, service));
    let service = best.ok_or(Hindrance::NoQuorum)?;
    if !facts.is_current(&service) {
        return Err(Hindrance::Behind { service });
    }
    Ok(service)
}

/// What speaks against a service as the source. The lowest rank wins, and an earlier field outweighs
/// all later fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "each is a reason of its own")]
struct Rank {
    /// It would have to fetch first, which replaces its file by that of a peer.
    is_behind: bool,
    /// It may have other data.
    is_doubted: bool,
    /// It has failed to send a copy, and would probably fail again.
    has_refused: bool,
    may_begin_chain: bool,
    /// The rule of this module.
    role: Role,
    /// Another source than the last one would repeat the check and the transfer.
    is_unchecked: bool,
    /// The planned sender spreads the load, and is in the site of the receiver if possible.
    is_unplanned: bool,
    /// A slave needs an election before the heir can fetch from it.
    is_slave: bool,
}

/// The part of a service in a change, the best source first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// In a reduction, it stays for this number of changes. Its file is the one that has to be whole.
    Survivor(Reverse<usize>),
    /// In a move, it leaves. Its file only replaces itself, so unseen damage doesn't spread.
    Leaver,
    /// In a move or an addition, it stays.
    Bystander,
}

impl Rank {
    fn of(facts: &Facts, goal: &Goal<'_>, peers: &Peers, service: &String) -> Self {
        let role = match goal.changes_until_gone(peers, service) {
            changes if goal.surplus(peers).is_some() => Role::Survivor(Reverse(changes)),
            0 => Role::Leaver,
            _ => Role::Bystander,
        };
        Self {
            is_behind: !is_fit(facts, service),
            is_doubted: facts.is_doubted(service),
            has_refused: facts.memory.refused.contains(service),
            may_begin_chain: may_begin_chain(facts, goal, service),
            role,
            is_unchecked: facts.memory.checked.as_ref() != Some(service),
            is_unplanned: goal.sender(peers) != Some(service),
            is_slave: facts.master.known() != Some(service),
        }
    }
}
