//! The steps of an ordinary change: a master adds or drops one peer.

use super::facts::{Lead, is_adjacent, only, single};
use super::memory::Raise;
use super::permit::{self, Check, Link, StorePeers};
use super::restarts::RISKY_PEERS;
use super::step::{Action, Decision, Step, Then};
use super::view::View;
use crate::plan::course::{Peers, has_quorum};
use crate::run::report::Hindrance;

/// Changes the peers to `next`, which is adjacent to the row and to the lists of the master.
pub(super) fn change(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Decision {
    let View { facts, row, .. } = *view;
    if let Some(step) = link_witness(view, lead) {
        return Ok(step);
    }
    if let Some(step) = prepare(view, lead, next)? {
        return Ok(step);
    }
    let receivers = receivers(row, lead, next);
    if let Some(receiver) = receivers.iter().find(|receiver| !facts.is_copied(receiver)) {
        return copy(view, lead, next, receiver);
    }
    if lead.gets_first_peer(next) && facts.memory.raise == Raise::Due {
        return Ok(Step::of(vec![Action::Raise(lead.master.clone())]));
    }
    if let Some(survivor) = single(next) {
        if next != row {
            return link_single(view, lead, survivor);
        }
        if survivor != lead.master && !facts.is_flushed {
            // A master outside the row refuses clients, and this change may have to wait for long.
            return Ok(Step::against(Hindrance::Unflushed, vec![Action::Leave(only(lead.master))]));
        }
    }
    store_link_and_elect(view, lead, next)
}

/// The step that puts a dropped [witness](super::restarts) back into the row, if several slaves have to fetch from
/// it. A slave that has restarted with the new peers follows no master outside the row. A job does this once.
fn link_witness(view: &View<'_>, lead: &Lead<'_>) -> Option<Step> {
    let View { facts, goal, row } = *view;
    let doubted: Peers = row.iter().filter(|peer| facts.is_doubted(peer)).cloned().collect();
    // After the election, the others can refresh a single slave.
    let is_disturbed =
        !doubted.is_empty() && (&doubted | &facts.memory.trails.refreshed).len() >= 2;
    let is_needed = facts.is_witness_ending(lead) && !row.contains(lead.master) && is_disturbed;
    let is_allowed =
        goal.is_advancing && goal.passes(&lead.cached) && !facts.memory.has_linked_witness;
    if !is_needed || !is_allowed {
        return None;
    }
    let link = Link::check(facts, goal, &lead.cached).ok()?;
    Some(Step::of(vec![
        Action::Link(link),
        Action::Leave(&doubted & &facts.members(|peers| *peers != lead.cached)),
    ]))
}

/// The services of `next` that neither the row nor the master names.
fn receivers(row: &Peers, lead: &Lead<'_>, next: &Peers) -> Peers {
    &(&(next - row) - &lead.stored) - &lead.cached
}

/// The step that has to come before the peers change to `next`, if there is one.
fn prepare(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Check<Option<Step>> {
    let View { facts, goal, row } = *view;
    let receivers = receivers(row, lead, next);
    if let Some(step) = end_distant_lists(view, next, &receivers) {
        return Ok(Some(step));
    }
    view.wait_for(&(row | next))?;
    if let Some(service) = next.difference(row).find(|service| !facts.is_up(service)) {
        return Err(Hindrance::Down { service: service.clone() });
    }
    if lead.gets_first_peer(next) && !facts.memory.can_raise() && !goal.clients_stopped {
        return Err(Hindrance::SingleReplica);
    }
    if let Some(step) = link_pair(view)? {
        return Ok(Some(step));
    }
    // A receiver follows no master outside the row, and so can't answer until that master is back in it.
    let adds_master = !row.contains(lead.master) && next.contains(lead.master);
    if next != row
        && !adds_master
        && let Some(step) = view.load(next)
    {
        return Ok(Some(step));
    }
    // If only the election is left, it doesn't wait for a minority. The dropped service refuses
    // writes, so the present master may have no majority without the peer that is behind.
    if next == row && lead.stored == *next && has_quorum(next, |peer| facts.is_current(peer)) {
        return Ok(None);
    }
    let drops = [row, &lead.stored, &lead.cached].iter().any(|peers| !peers.is_subset(next));
    let needed = if drops {
        next.clone()
    } else if receivers.is_empty() {
        Peers::new()
    } else {
        // A peer that is behind would fetch from the source too, and so double any unseen damage.
        row & &goal.target
    };
    Ok(view.catch_up(lead, &needed))
}

/// The step that ends the use of lists that are far from `next`, if there are any.
fn end_distant_lists(view: &View<'_>, next: &Peers, receivers: &Peers) -> Option<Step> {
    let facts = view.facts;
    // An old list can also name the receiver, which then is a voter during its copy.
    let is_distant = |peers: &Peers| !is_adjacent(peers, next) || !peers.is_disjoint(receivers);
    // A copy with such peers is behind, and gets the right ones when it joins.
    let mut outdated = facts.asked();
    outdated.retain(|service| facts.stored(service).is_some_and(is_distant));
    let leaving = &facts.members(is_distant) | &outdated;
    if leaving.is_empty() {
        return None;
    }
    let mut actions = vec![Action::Leave(leaving)];
    actions.extend(outdated.iter().cloned().map(Action::Join));
    Some(match outdated.pop_first() {
        Some(service) => Step::against(Hindrance::Behind { service }, actions),
        None => Step::of(actions),
    })
}

/// The step for a single replica whose election names a second peer that has not joined. Before
/// OpenIO 5.2.2, that peer votes only if the row names it.
pub(super) fn link_pair(view: &View<'_>) -> Check<Option<Step>> {
    let View { facts, goal, row } = *view;
    let Some(pair) = single(row).and_then(|service| facts.cached(service)) else { return Ok(None) };
    let is_absent = |service: &String| facts.is_idle(service) && !facts.is_current(service);
    if pair == row || !goal.passes(pair) || !pair.difference(row).all(is_absent) {
        return Ok(None);
    }
    let link = Link::check(facts, goal, pair)?;
    Ok(Some(Step::of(vec![Action::Link(link)])))
}

/// Gives a receiver the database, before any list names the receiver.
fn copy(view: &View<'_>, lead: &Lead<'_>, next: &Peers, receiver: &String) -> Decision {
    let View { facts, goal, row } = *view;
    if let Some(step) = view.read_strays(lead, only(receiver)) {
        return Ok(step);
    }
    // All services of `next` join the next election anew.
    let mut actions = vec![Action::Announce(facts.notice(row, next.len()).text(receiver))];
    if row.len() == 1 && lead.content.peers.is_none() {
        // The peers tell this file from the one that replaces it if it fails its check.
        actions.push(Action::StorePeers(StorePeers::again(facts)?));
    }
    actions.push(view.copy_to(receiver)?);
    // A copy is useless if the peers can't change afterwards.
    permit::check_lists(facts, goal, next)?;
    if !lead.gets_first_peer(next) {
        return Ok(Step { actions, then: Then::Copied(receiver.clone()) });
    }
    // The master has to be ahead of the copy. The next look has the evidence.
    if facts.memory.can_raise() {
        actions.push(Action::Raise(lead.master.clone()));
    }
    Ok(Step::of(actions))
}

/// Links the last peer before it is stored. A single peer takes writes without an election, so
/// clients must reach no other.
fn link_single(view: &View<'_>, lead: &Lead<'_>, survivor: &String) -> Decision {
    let View { facts, goal, row } = *view;
    let link = Link::check(facts, goal, &only(survivor))?;
    let mut actions = Vec::new();
    // A master sends its file to a dropped peer, so the survivor would overwrite the kept file.
    if goal.surplus(row).is_some() && survivor == lead.master {
        actions.push(Action::Leave(only(survivor)));
    }
    actions.push(Action::Link(link));
    Ok(Step::of(actions))
}

/// Gives the stored peers, the row and the election the list `next`, in this order.
fn store_link_and_elect(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Decision {
    let View { facts, goal, row } = *view;
    // The election changes the peers too, so it needs this check even if they are stored.
    let store = StorePeers::check(facts, goal, next)?;
    let mut actions = Vec::new();
    if lead.stored != *next {
        actions.push(Action::StorePeers(store));
    }
    if next != row {
        actions.push(Action::Link(Link::check(facts, goal, next)?));
        // A link takes seconds, in which peers can restart.
        if (next.is_subset(row) || !goal.has_local_reads) && (row | next).len() >= RISKY_PEERS {
            actions.push(Action::ReadLogs(row | next));
        }
    }
    actions.extend(view.elect(lead, next));
    // The old copy must never win an election, and the writes of a single replica raise no version.
    if let Some(survivor) = single(next)
        && facts.memory.can_raise()
    {
        actions.push(Action::Raise(survivor.clone()));
    }
    let is_elected = matches!(actions.last(), Some(Action::Join(_)));
    Ok(Step { actions, then: if is_elected { Then::Elected } else { Then::LookAgain } })
}
