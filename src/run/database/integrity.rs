//! Keeps a damaged file from spreading, and from becoming the only file of a database.
//!
//! OpenIO checks a file only when its service sends a copy. If the check fails, the service renames
//! the file, and fetches a good one in its next election. The first fetch of a new peer has no check.
//! A failing disk is the usual reason for a drain, so a service that leaves must not be the master then.

use super::facts::{Content, Lead, only};
use super::permit::{Check, CopyFile};
use super::step::{Action, Step};
use super::view::View;
use crate::plan::Peers;
use crate::run::report::Hindrance;

/// Fails if a single replica has lost its file since it was asked for a copy. Its answer may never have arrived.
pub(super) fn refuse_renamed(View { facts, row, .. }: &View<'_>) -> Check<()> {
    let Some((sender, _)) = &facts.memory.failed_copy else { return Ok(()) };
    let is_lost = facts.lacks_file(sender) || facts.content(sender).is_some_and(Content::is_new);
    if is_lost && **row == only(sender) {
        return Err(Hindrance::Damaged { service: sender.clone() });
    }
    Ok(())
}

/// The slaves that stay, and could be elected.
fn heirs(view: &View<'_>, lead: &Lead<'_>) -> Peers {
    let mut heirs = &lead.cached & &view.goal.target;
    heirs.retain(|it| it != lead.master && view.facts.is_current(it));
    heirs
}

/// The step that makes a master resign, if it leaves and a receiver is about to join. A job tries
/// this once. If that master is elected again, the file of the receiver is checked at the end.
pub(super) fn resign(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Option<Step> {
    let is_due = !view.goal.target.contains(lead.master) && !next.is_subset(&lead.cached);
    (is_due && !view.facts.memory.has_resigned && !heirs(view, lead).is_empty())
        .then(|| Step::of(vec![Action::Resign(lead.master.clone())]))
}

/// The election that adds a receiver, in an order that keeps the service that leaves from winning.
/// `None` if there is no such service among the slaves.
///
/// The oldest member becomes the master, and a client can make any service join at any time. So a
/// service that stays joins again before the departing service leaves the election.
pub(super) fn elect_heir(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Option<Vec<Action>> {
    let View { facts, goal, .. } = *view;
    let receiver = next.difference(&lead.cached).next()?;
    let leaver = next.difference(&goal.target).find(|it| *it != lead.master && facts.is_up(it))?;
    let heir = heirs(view, lead).pop_first().unwrap_or_else(|| receiver.clone());
    let mut others = view.outdated_members(next);
    others.retain(|it| it != leaver && it != lead.master);
    let last = [leaver, lead.master].map(|it| Action::Leave(only(it)));
    Some([Action::Leave(others), Action::Join(heir)].into_iter().chain(last).collect())
}

/// The step that checks the survivor while it still has a peer from which it can fetch a good file.
pub(super) fn check_survivor(
    view: &View<'_>,
    lead: &Lead<'_>,
    survivor: &String,
) -> Check<Option<Step>> {
    let View { facts, goal, row } = *view;
    let is_due =
        !facts.memory.checked.contains(survivor) && lead.stored == *row && lead.cached == *row;
    // The file of an interrupted check may be overwritten. Any other file is not of this run.
    let is_free = |spare: &&String| {
        facts.lacks_file(spare)
            || facts.is_up(spare) && lead.content.receiver.as_ref() == Some(spare)
    };
    let Some(spare) = goal.spare.filter(|spare| is_due && is_free(spare)) else {
        return Ok(None);
    };
    view.catch_up(lead, Some(row)).map_or_else(|| check(view, survivor, spare), Ok).map(Some)
}

/// The step that has to come before these old copies are removed: it checks a single replica, or a
/// receiver that may have fetched a damaged file.
pub(super) fn check_before_removal(
    view: &View<'_>,
    lead: &Lead<'_>,
    old: &Peers,
) -> Check<Option<Step>> {
    let View { facts, row, .. } = *view;
    let mut unchecked = row.difference(&facts.memory.checked);
    let peer = unchecked.find(|peer| row.len() == 1 || facts.memory.suspects.contains(*peer));
    // The database names one receiver, and a later run finds a spare only by this name.
    let receiver = lead.content.receiver.as_ref().filter(|it| old.contains(*it)).or(old.first());
    peer.zip(receiver).map(|(peer, receiver)| check(view, peer, receiver)).transpose()
}

fn check(view: &View<'_>, peer: &String, receiver: &String) -> Check<Step> {
    let copy = view.copy(CopyFile::to_check(view.facts, view.goal, peer, receiver)?)?;
    Ok(Step::of(vec![Action::Announce(receiver.clone()), copy]))
}
