//! The steps that no master can make: for databases without a quorum, for dead ones, and to new
//! addresses. Here the link comes first. The job then finds a master, and stores the peers.

use super::facts::Depth;
use super::permit::{Link, StorePeers, check_old_data, check_restore};
use super::step::{Action, Decision, Inspection, Step};
use super::view::View;
use crate::plan::course::{Peers, has_quorum};

/// Copies a database without a quorum from a survivor, and links the row `next`.
pub(super) fn restore(view: &View<'_>, next: &Peers) -> Decision {
    let View { facts, goal, row } = *view;
    check_restore(facts, goal)?;
    let survivors = row & &facts.holders();
    let mut receivers = next - row;
    receivers.retain(|receiver| !survivors.is_empty() && !facts.is_copied(receiver));
    if facts.depth < Depth::Elections && !receivers.is_empty() {
        // Up to OpenIO 7, a read makes the service join the election, which can replace a kept copy.
        // Without a master, the read then fails after a long wait.
        let with_old_file = &receivers & &facts.holders();
        let read = if with_old_file.is_empty() {
            Peers::new()
        } else if goal.has_local_reads {
            &survivors | &with_old_file
        } else {
            survivors
        };
        return Ok(Step::inspect(Inspection::Elections(read)));
    }
    // A receiver that is a peer already can have writes that the survivors lack.
    if let Some(receiver) = receivers.iter().find(|service| !facts.is_peer_of(service, &survivors))
    {
        // A service that an earlier plan dropped can be in the election, and name the receiver.
        let naming = facts.members(|peers| peers.contains(receiver));
        if !naming.is_empty() {
            return Ok(Step::of(vec![Action::Leave(naming)]));
        }
        // It can even be the master of an old list with a quorum. The copy would lack its next writes.
        let outdated = facts.members(|peers| peers != row);
        return Ok(Step::of(vec![Action::Leave(outdated), view.copy_to(receiver)?]));
    }
    // A survivor can still be in the election with such a list, and so can the dropped service.
    let leaving = &survivors | &(&facts.holders() - next);
    let link = Link::restore(facts, goal, next)?;
    let mut actions = vec![Action::Leave(leaving), Action::Link(link)];
    // Only a new service can win this election, however often the job has waited before.
    if !survivors.is_empty()
        && let Some(receiver) = next.difference(row).next()
    {
        actions.extend(view.favour(receiver));
    }
    Ok(Step::of(actions))
}

pub(super) fn start_empty(view: &View<'_>) -> Decision {
    Ok(Step::of(vec![Action::Link(Link::start_empty(view.facts, view.goal)?)]))
}

pub(super) fn readdress(view: &View<'_>) -> Decision {
    let View { facts, goal, .. } = *view;
    let next = goal.course.last();
    let link = match Link::first(&facts.row, next) {
        Some(link) => link,
        None => Link::readdress(facts, goal)?,
    };
    let mut actions = vec![Action::Link(link)];
    if !facts.holders().is_empty() {
        actions.extend(view.favour_receiver(next));
    }
    Ok(Step::of(actions))
}

/// Links a database that started empty with its old services. Nothing is copied.
pub(super) fn return_to_data(view: &View<'_>) -> Decision {
    let View { facts, goal, row } = *view;
    view.wait_for(goal.course.last())?;
    check_old_data(facts, goal)?;
    let mut actions = Vec::new();
    if has_quorum(row, |service| facts.has_file(service)) {
        if facts.depth < Depth::Master {
            return Ok(Step::inspect(Inspection::Master(row.clone())));
        }
        actions.push(Action::StorePeers(StorePeers::back_to_data(facts, goal)?));
    }
    actions.push(Action::Link(Link::back_to_data(facts, goal)?));
    Ok(Step::of(actions))
}
