//! The step for each situation.

use super::change::{change, link_pair};
use super::damaged::{readdress, restore, return_to_data, start_empty};
use super::ending::{end_unused, finish};
use super::facts::{Depth, Facts, Lead, only, single};
use super::goal::{Goal, Kind};
use super::memory::Succession;
use super::permit::{self, FetchFile, Link, StorePeers};
use super::restarts::RISKY_PEERS;
use super::situation::{Situation, kept_strangers, situation};
use super::step::{Action, Decision, Inspection, Step, Then};
use super::view::View;
use crate::plan::course::{Peers, has_quorum};
use crate::proxy::Fetch;
use crate::run::report::Hindrance;

/// Returns the next step for a database.
pub(in crate::run) fn decide(facts: &Facts, goal: &Goal<'_>) -> Step {
    let step = permit::row(facts).and_then(|row| {
        let view = View { facts, goal, row };
        guard_single(&view, respond(&view)?)
    });
    step.unwrap_or_else(|hindrance| Step::against(hindrance, Vec::new()))
}

/// Lets the only service of a row leave its election last. That service then takes writes by
/// itself, and a remaining master would overwrite them.
fn guard_single(view: &View<'_>, step: Step) -> Decision {
    let View { facts, row, .. } = *view;
    let Some(single) = single(row) else { return Ok(step) };
    let mut others = facts.all_members();
    others.extend(facts.cached(single).into_iter().flatten().cloned());
    others.remove(single);
    // A service that hangs can't be made to leave, and may continue as the master.
    let mut hanging = others.intersection(&facts.hanging);
    let hanging = hanging.find(|service| !facts.is_dead(service)).cloned();
    let mut actions = Vec::new();
    for action in step.actions {
        match action {
            Action::Leave(services) if services.contains(single) => {
                if let Some(service) = hanging {
                    return Err(Hindrance::Down { service });
                }
                actions.push(Action::Leave(&(&others | &services) - row));
                actions.push(Action::Leave(row.clone()));
            }
            Action::Leave(ref services) => {
                others = &others - services;
                actions.push(action);
            }
            action => actions.push(action),
        }
    }
    Ok(Step { actions, ..step })
}

fn respond(view: &View<'_>) -> Decision {
    let View { facts, goal, row } = *view;
    let lead = || facts.lead().ok_or(Hindrance::NoMaster);
    match situation(facts, goal, row) {
        Situation::Blocked(hindrance) => Err(hindrance),
        Situation::Returning => return_to_data(view),
        Situation::Dead => start_empty(view),
        Situation::WithoutQuorum(next) => restore(view, &next),
        Situation::Readdressed => readdress(view),
        Situation::Untouched => Ok(Step::end(Vec::new(), Vec::new())),
        Situation::Unused(Some(next)) => {
            view.wait_for(&(row | &next))?;
            if let Some(step) = view.load(&next) {
                return Ok(step);
            }
            Ok(Step::of(vec![Action::Link(Link::unused(facts, goal, &next)?)]))
        }
        Situation::Unused(None) => end_unused(view),
        Situation::Stranded => Err(Hindrance::Stranded),
        Situation::Uncreated(single) => Ok(Step::of(vec![Action::Create(single)])),
        Situation::Unexamined(services) => Ok(examine(view, services)),
        Situation::Mixed(old) => Ok(Step::against(Hindrance::NoMaster, vec![Action::Leave(old)])),
        Situation::Leaderless => find_master(view),
        Situation::Overtaken(service) => {
            Ok(Step::against(Hindrance::NoMaster, view.favour(&service)))
        }
        Situation::SameVersionOtherPeers(service) => outdate(view, &lead()?, service),
        Situation::Unrefreshed(service) if facts.history(&service).fetch == Fetch::Running => {
            Err(Hindrance::Behind { service })
        }
        Situation::Unrefreshed(slave) => {
            Ok(Step::of(vec![Action::Fetch(FetchFile::check(facts, &slave)?)]))
        }
        Situation::Changing(next) | Situation::Replaced(next) | Situation::Ready(next) => {
            change(view, &lead()?, &next)
        }
        Situation::FellBack => follow_master(view, &lead()?),
        Situation::MasterHasWrongPeers(next) => depose(view, &lead()?, &next),
        Situation::Relinked => store_row(view, &lead()?),
        Situation::SlaveHasWrongPeers => Ok(Step::of(view.elect(&lead()?, row))),
        Situation::Uninherited(succession) => inherit(view, &lead()?, succession),
        Situation::Arrived => finish(view, &lead()?),
    }
}

fn examine(view: &View<'_>, services: Peers) -> Step {
    let View { facts, goal, .. } = *view;
    let may_be_mixed = goal.has_two_histories() || !kept_strangers(facts, goal).is_empty();
    if may_be_mixed && facts.depth < Depth::Elections {
        return Step::inspect(Inspection::Elections(Peers::new()));
    }
    Step::inspect(Inspection::Master(services))
}

fn find_master(view: &View<'_>) -> Decision {
    if let Some(step) = link_pair(view)? {
        return Ok(step);
    }
    Ok(Step::against(Hindrance::NoMaster, view.favour_receiver(view.row)))
}

/// Gives a slave the peers of the master, although their versions are the same.
fn outdate(view: &View<'_>, lead: &Lead<'_>, slave: String) -> Decision {
    let View { facts, goal, .. } = *view;
    // A raise makes the slave fetch, but reaches no other copy. Slaves that lack the new address of the
    // master could go on without it, and its higher version would later overwrite their writes.
    let action = if goal.kind != Kind::Readdress && facts.memory.can_raise() {
        Action::Raise(lead.master.clone())
    } else {
        // The same text again would be no write, so each attempt takes the other order.
        let permit = StorePeers::again(facts)?;
        let is_reversed = facts.memory.attempts.is_multiple_of(2);
        Action::StorePeers(if is_reversed { permit.reversed() } else { permit })
    };
    Ok(Step::against(Hindrance::Behind { service: slave }, vec![action]))
}

/// Makes the source the master, and then makes the heir fetch its file.
fn inherit(view: &View<'_>, lead: &Lead<'_>, Succession { source, heir }: Succession) -> Decision {
    let View { facts, goal, row } = *view;
    if let Some(step) = view.load(&goal.target) {
        return Ok(step);
    }
    let behind = Hindrance::Behind { service: heir.clone() };
    if facts.history(&heir).fetch == Fetch::Running {
        return Err(behind);
    }
    permit::check_lists(facts, goal, row)?;
    if let Some(step) = view.catch_up(lead, &(row & &goal.target)) {
        return Ok(step);
    }
    if source != *lead.master {
        return Ok(elect_source(view, lead, &source));
    }
    let fetch = Action::Fetch(FetchFile::check(facts, &heir)?);
    let mut actions = Vec::new();
    if lead.content.receiver.is_none() {
        // The name tells this database from a new one, if the check renames its files.
        actions.push(Action::Announce(facts.notice(row, 0).text(&heir)));
    }
    actions.push(fetch);
    Ok(Step::against(behind, actions))
}

/// The source stays in the election, so no client can make another service overtake it.
fn elect_source(view: &View<'_>, lead: &Lead<'_>, source: &str) -> Step {
    let View { facts, row, .. } = *view;
    let others = &facts.all_members() - &only(source);
    let slaves = &others - &only(lead.master);
    let mut actions = vec![Action::Leave(slaves), Action::Leave(only(lead.master))];
    let is_calm = !facts.is_unsure() && !row.iter().any(|peer| facts.is_doubted(peer));
    let Some(receiver) =
        lead.content.receiver.as_ref().filter(|_| is_calm && row.len() >= RISKY_PEERS)
    else {
        return Step::of(actions);
    };
    // A later run would take the nodes of this election for a round of restarts.
    actions.insert(0, Action::Announce(facts.notice(row, others.len()).text(receiver)));
    Step { actions, then: Then::Elected }
}

/// Takes a row forward to the peers that the database uses.
fn follow_master(view: &View<'_>, lead: &Lead<'_>) -> Decision {
    let View { facts, row, .. } = *view;
    if let Some(step) = view.catch_up(lead, &Peers::new()) {
        return Ok(step);
    }
    let mut actions = Vec::new();
    if has_quorum(row, |service| !facts.lacks_file(service) && !lead.cached.contains(service)) {
        // The row may have had a master of its own.
        let silent = row.difference(&lead.cached).filter(|service| !facts.is_up(service));
        actions.push(Action::Keep(silent.cloned().collect()));
    }
    actions.push(Action::Link(Link::to_master(facts)?));
    actions.push(Action::Leave(facts.members(|peers| *peers != lead.cached)));
    Ok(Step::of(actions))
}

/// Ends an election whose peers are far from `next`. This follows when a peer returns that has missed
/// a whole move, or when a dropped service reads an old row.
fn depose(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Decision {
    let View { facts, goal, .. } = *view;
    let Lead { stored, cached, .. } = lead;
    view.wait_for(next)?;
    if let Some(step) = view.catch_up(lead, &(next & cached)) {
        return Ok(step);
    }
    let mut actions = Vec::new();
    if !has_quorum(next, |service| facts.is_current(service)) && goal.kind != Kind::Readdress {
        // The services that the master doesn't write to are behind, so it may have the only copy.
        actions.push(Action::Keep(cached - next));
    }
    if next == stored {
        actions.extend(view.elect(lead, next));
        let candidate = next.iter().find(|peer| facts.is_current(peer));
        actions.extend(candidate.cloned().map(Action::Join));
    } else {
        actions.extend(view.favour_receiver(next));
    }
    Ok(Step::against(Hindrance::NoMaster, actions))
}

/// Stores a row that was linked without a master.
fn store_row(view: &View<'_>, lead: &Lead<'_>) -> Decision {
    let View { facts, goal, row } = *view;
    if let Some(step) = view.catch_up(lead, &(row & &lead.cached)) {
        return Ok(step);
    }
    let mut actions = vec![Action::StorePeers(StorePeers::after_link(facts, goal)?)];
    actions.extend(view.elect(lead, row));
    Ok(Step::of(actions))
}
