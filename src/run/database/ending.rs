//! The last steps of a database that has its planned row: check it, and remove what is left over.

use super::facts::{Depth, Effect, Facts, Lead};
use super::goal::Kind;
use super::permit::{self, Check, RemoveFile, StorePeers};
use super::step::{Action, Decision, Inspection, Step};
use super::view::View;
use crate::plan::course::Peers;
use crate::run::report::{Hindrance, Retention};

/// Ends the work on a database that has no file.
pub(super) fn end_unused(view: &View<'_>) -> Decision {
    if view.facts.depth < Depth::Elections {
        return Ok(Step::inspect(Inspection::Elections(Peers::new())));
    }
    // A candidate without a majority creates no file, but keeps others from being elected.
    let stale = view.facts.members(|peers| peers != view.row);
    if !stale.is_empty() {
        return Ok(Step::of(vec![Action::Leave(stale)]));
    }
    if let Some(step) = view.load(view.row) {
        return Ok(step);
    }
    wait_for_late_peers(view.facts)?;
    Ok(Step::end(Vec::new(), Vec::new()))
}

/// A database has not arrived while a late request can give it other peers or a property.
fn wait_for_late_peers(facts: &Facts) -> Check<()> {
    permit::refuse_late(facts, |effect| !matches!(effect, Effect::File(_)))
}

/// Checks the copies of a database that has its peers, and removes those of other services.
pub(super) fn finish(view: &View<'_>, lead: &Lead<'_>) -> Decision {
    let View { facts, goal, row } = *view;
    let mut outsiders = &goal.former - row;
    outsiders.extend(needless_receiver(view, lead).cloned());
    // This comes before any wait, since each write of a client can hide that a file is newer.
    if let Some(step) = view.read_strays(lead, outsiders.clone()) {
        return Ok(step);
    }
    let kept = facts.kept(lead.content);
    if kept != lead.content.kept {
        // The master takes no write without a majority that has its version. Clients can write as soon
        // as it has one, so the directory names the files first.
        if let Some(mut step) = view.catch_up(lead, &Peers::new()) {
            step.actions.insert(0, Action::Keep(&kept - &lead.content.kept));
            return Ok(step);
        }
        return Ok(Step::of(vec![Action::StorePeers(StorePeers::again(facts)?)]));
    }
    outsiders.extend(&kept - row);
    view.wait_for(&(row | &outsiders))?;
    if let Some(step) = view.load(row).or_else(|| view.catch_up(lead, row)) {
        return Ok(step);
    }
    wait_for_late_peers(facts)?;
    let mut actions = Vec::new();
    let mut old_copies = Vec::new();
    for service in outsiders.into_iter().filter(|service| !facts.lacks_file(service)) {
        match retention(view, lead, &service) {
            Some(reason) => old_copies.push((service, reason)),
            None => match RemoveFile::check(facts, goal, &service) {
                // This is the last condition, so the settings are read just before the removal.
                Err(Hindrance::ResolverCache { .. }) if !facts.caches.contains_key(&service) => {
                    return Ok(Step::inspect(Inspection::Settings(service)));
                }
                permit => actions.push(Action::Remove(permit?)),
            },
        }
    }
    if may_forget_receiver(view, lead, &old_copies)? {
        // Until its removal, the file of a dropped service shows a later run the change. After a rename,
        // only the name tells the database from a new one.
        let has_joined = lead.content.receiver.as_ref().is_some_and(|it| row.contains(it));
        let place = if has_joined && facts.memory.renamed.is_empty() { 0 } else { actions.len() };
        actions.insert(place, Action::ForgetReceiver);
    }
    // The database has to forget the kept copies that are removed.
    let is_last = actions.is_empty() || kept.is_empty();
    Ok(if is_last { Step::end(actions, old_copies) } else { Step::of(actions) })
}

/// The receiver of an interrupted copy that no change of this plan needs.
fn needless_receiver<'a>(view: &View<'_>, lead: &Lead<'a>) -> Option<&'a String> {
    let View { facts, goal, row } = *view;
    let receiver = lead.content.receiver.as_ref()?;
    let is_needed = row.contains(receiver) || goal.course.services().contains(receiver);
    if goal.kind != Kind::Move || is_needed || !facts.has_file(receiver) {
        return None;
    }
    Some(receiver)
}

/// The reason why the file of a service outside the row has to stay, if there is one.
fn retention(view: &View<'_>, lead: &Lead<'_>, service: &str) -> Option<Retention> {
    let View { facts, goal, row } = *view;
    let is_peer_down = !row.iter().all(|peer| facts.is_up(peer));
    // A peer that returns with its old list would invite this service, so the report has to ask for a repeat.
    let needs_repeat = is_peer_down && facts.memory.kept_after_restarts.contains(service);
    if permit::is_kept(facts, goal, lead, service) && !needs_repeat {
        Some(Retention::Kept)
    } else if is_peer_down {
        Some(Retention::PeerDown)
    } else if !facts.is_up(service) {
        Some(Retention::Down)
    } else {
        None
    }
}

/// Whether to delete the stored name of the receiver. While it stays, each later run waits for a copy
/// to that receiver.
fn may_forget_receiver(
    view: &View<'_>,
    lead: &Lead<'_>,
    old_copies: &[(String, Retention)],
) -> Check<bool> {
    let View { facts, goal, row } = *view;
    let Some(receiver) = &lead.content.receiver else { return Ok(false) };
    // A repair can run during a move, and must not delete the name of that move's receiver.
    if goal.kind == Kind::Repair {
        return Ok(false);
    }
    // Up to OpenIO 7, only the name tells the repeat of a stuck change that this file is its own copy.
    let has_old_copy = old_copies.iter().any(|(service, _)| service == receiver);
    if has_old_copy && !goal.is_advancing && !goal.has_local_reads {
        return Ok(false);
    }
    // A silent receiver may hold its copy in a socket, or have a file that a later run has to find.
    let is_silent_outsider = !facts.is_up(receiver) && !row.contains(receiver);
    if is_silent_outsider && (row.len() == 1 || !facts.late.is_empty()) {
        return Ok(false);
    }
    permit::refuse_late(facts, |effect| matches!(effect, Effect::File(to) if to == receiver))?;
    Ok(true)
}
