//! The step for each situation.

use super::damaged::{readdress, restore, return_to_data, start_empty};
use super::facts::{Depth, Effect, Fact, Facts, Lead, is_adjacent, only};
use super::goal::{Goal, Kind};
use super::permit::{self, Check, FetchFile, Link, RemoveFile, StorePeers};
use super::situation::{Situation, situation};
use super::step::{Action, Decision, Inspection, Step, Then};
use super::succession::Succession;
use super::view::View;
use crate::plan::{Peers, has_quorum};
use crate::proxy::Fetch;
use crate::run::report::{Hindrance, Retention};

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
    let Some(single) = row.first().filter(|_| row.len() == 1) else { return Ok(step) };
    let mut others = &(&facts.members(|_| true) | facts.cached(single).unwrap_or(row)) - row;
    let hanging = others.intersection(&facts.hanging).find(|it| !facts.is_dead(it)).cloned();
    let mut actions = Vec::new();
    for action in step.actions {
        match action {
            Action::Leave(services) if services.contains(single) => {
                if let Some(service) = hanging {
                    return Err(Hindrance::Down { service });
                }
                actions.extend([&(&others | &services) - row, row.clone()].map(Action::Leave));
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
    if view.goal.has_two_histories() && view.facts.depth < Depth::Elections {
        return Step::inspect(Inspection::Elections(Peers::new()));
    }
    Step::inspect(Inspection::Master(services))
}

fn end_unused(view: &View<'_>) -> Decision {
    if view.facts.depth < Depth::Elections {
        return Ok(Step::inspect(Inspection::Elections(Peers::new())));
    }
    // A candidate without a majority creates no file, but keeps others from being elected.
    let stale = view.facts.members(|peers| peers != view.row);
    if !stale.is_empty() {
        return Ok(Step::of(vec![Action::Leave(stale)]));
    }
    wait_for_late_peers(view.facts)?;
    Ok(Step::end(Vec::new(), Vec::new()))
}

/// A database has not arrived while a late request can give it other peers or a property.
fn wait_for_late_peers(facts: &Facts) -> Check<()> {
    permit::refuse_late(facts, |effect| !matches!(effect, Effect::File(_)))
}

fn find_master(view: &View<'_>) -> Decision {
    let step = || Step::against(Hindrance::NoMaster, view.favour_receiver(view.row));
    Ok(link_pair(view)?.unwrap_or_else(step))
}

/// The step for a single replica whose election names a second peer that has not joined. Before
/// OpenIO 5.2.2, that peer votes only if the row names it.
fn link_pair(view: &View<'_>) -> Check<Option<Step>> {
    let View { facts, goal, row } = *view;
    let pair = row.first().filter(|_| row.len() == 1).and_then(|single| facts.cached(single));
    let is_absent = |service: &String| facts.is_idle(service) && !facts.is_current(service);
    let pair = pair.filter(|pair| *pair != row && goal.passes(pair));
    let pair = pair.filter(|pair| pair.difference(row).all(is_absent));
    pair.map(|pair| Ok(Step::of(vec![Action::Link(Link::check(facts, goal, pair)?)]))).transpose()
}

/// Gives a slave the peers of the master, although their versions are the same.
fn outdate(view: &View<'_>, lead: &Lead<'_>, slave: String) -> Decision {
    // A raise makes the slave fetch, but reaches no other copy. Slaves that lack the new address of the
    // master could go on without it, and its higher version would later overwrite their writes.
    let is_readdressed = view.goal.kind == Kind::Readdress;
    let action = if is_readdressed || view.facts.memory.is_raised == Fact::Known(false) {
        Action::StorePeers(StorePeers::again(
            view.facts,
            view.facts.memory.attempts.is_multiple_of(2),
        )?)
    } else {
        Action::Raise(lead.master.clone())
    };
    Ok(Step::against(Hindrance::Behind { service: slave }, vec![action]))
}

/// Changes the peers to `next`, which is adjacent to the row and to the lists of the master.
fn change(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Decision {
    let View { facts, goal, row } = *view;
    if let Some(step) = prepare(view, lead, next)? {
        return Ok(step);
    }
    let raise = |service: &String| {
        (facts.memory.is_raised != Fact::Known(false)).then(|| Action::Raise(service.clone()))
    };
    // The master has to be ahead of the copy. The next look has the evidence.
    let must_raise = lead.cached.len() == 1 && next.len() > 1;
    let named = &(row | &lead.stored) | &lead.cached;
    if let Some(receiver) = next.difference(&named).find(|receiver| !facts.is_copied(receiver)) {
        let mut actions = vec![Action::Announce(receiver.clone())];
        if row.len() == 1 && lead.content.peers.is_none() {
            // The peers tell this file from the one that replaces it if it fails its check.
            actions.push(Action::StorePeers(StorePeers::again(facts, false)?));
        }
        actions.push(view.copy_to(receiver)?);
        // A copy is useless if the peers can't change afterwards.
        permit::check_lists(facts, goal, next)?;
        actions.extend(raise(lead.master).filter(|_| must_raise));
        let then = if must_raise { Then::LookAgain } else { Then::Copied(receiver.clone()) };
        return Ok(Step { actions, then });
    }
    if must_raise && facts.memory.is_raised == Fact::Unknown {
        return Ok(Step::of(Vec::from_iter(raise(lead.master))));
    }
    let single = next.first().filter(|_| next.len() == 1);
    if single.is_some() && next != row {
        // A master sends its file to a dropped peer, so an unchecked survivor would spoil the kept file.
        let is_unchecked = goal.surplus(row).is_some() && facts.memory.checked.as_ref() != single;
        let resign =
            (is_unchecked && single == Some(lead.master)).then(|| Action::Leave(next.clone()));
        // A single peer takes writes without an election, so clients must reach no other.
        let link = Action::Link(Link::check(facts, goal, next)?);
        return Ok(Step::of(resign.into_iter().chain([link]).collect()));
    }
    if single.is_some_and(|single| single != lead.master) && !facts.is_flushed {
        // A master outside the row refuses clients, and this change may have to wait for long.
        return Ok(Step::against(Hindrance::Unflushed, vec![Action::Leave(only(lead.master))]));
    }
    // The election changes the peers too, so it needs this check even if they are stored.
    let store = StorePeers::check(facts, goal, next)?;
    let mut actions = Vec::from_iter((lead.stored != *next).then_some(Action::StorePeers(store)));
    if next != row {
        actions.push(Action::Link(Link::check(facts, goal, next)?));
    }
    actions.extend(view.elect(lead, next));
    // The old copy must never win an election, and the writes of a single replica raise no version.
    actions.extend(single.and_then(raise));
    let is_elected = matches!(actions.last(), Some(Action::Join(_)));
    Ok(Step { actions, then: if is_elected { Then::Elected } else { Then::LookAgain } })
}

/// The step that has to come before the peers change to `next`, if there is one.
fn prepare(view: &View<'_>, lead: &Lead<'_>, next: &Peers) -> Check<Option<Step>> {
    let View { facts, goal, row } = *view;
    // An old list can also name the receiver, which then is a voter during its copy.
    let receivers = &(&(next - row) - &lead.stored) - &lead.cached;
    let is_distant = |peers: &Peers| !is_adjacent(peers, next) || !peers.is_disjoint(&receivers);
    // A copy with such peers is behind, and gets the right ones when it joins.
    let mut outdated = facts.services(|_| true);
    outdated.retain(|service| facts.stored(service).is_some_and(is_distant));
    let distant = &facts.members(is_distant) | &outdated;
    if !distant.is_empty() {
        let behind = outdated.first().cloned().map(|service| Hindrance::Behind { service });
        let actions = [Action::Leave(distant)]
            .into_iter()
            .chain(outdated.into_iter().map(Action::Join))
            .collect();
        return Ok(Some(Step { actions, then: behind.map_or(Then::LookAgain, Then::Hindered) }));
    }
    view.wait_for(&(row | next))?;
    if let Some(service) = next.difference(row).find(|service| !facts.is_up(service)) {
        return Err(Hindrance::Down { service: service.clone() });
    }
    let is_single = lead.cached.len() == 1 && next.len() > 1;
    if is_single && facts.memory.is_raised == Fact::Known(false) && !goal.clients_stopped {
        return Err(Hindrance::SingleReplica);
    }
    let drops = [row, &lead.stored, &lead.cached].iter().any(|peers| !peers.is_subset(next));
    // A peer that is behind would fetch from the source too, and so double any unseen damage.
    let staying = Some(row & &goal.target).filter(|_| !receivers.is_empty());
    Ok(link_pair(view)?.or_else(|| view.catch_up(lead, drops.then_some(next).or(staying.as_ref()))))
}

/// Makes the source the master, and then makes the heir fetch its file.
fn inherit(view: &View<'_>, lead: &Lead<'_>, Succession { source, heir }: Succession) -> Decision {
    let View { facts, goal, row } = *view;
    let behind = Hindrance::Behind { service: heir.clone() };
    if facts.history(&heir).fetch == Fetch::Running {
        return Err(behind);
    }
    permit::check_lists(facts, goal, row)?;
    if let Some(step) = view.catch_up(lead, Some(&(row & &goal.target))) {
        return Ok(step);
    }
    if source != *lead.master {
        // The source stays in the election, so no client can make another service overtake it.
        let slaves = &(&facts.members(|_| true) - &only(&source)) - &only(lead.master);
        return Ok(Step::of(vec![Action::Leave(slaves), Action::Leave(only(lead.master))]));
    }
    let fetch = Action::Fetch(FetchFile::check(facts, &heir)?);
    let announce = lead.content.receiver.is_none().then_some(Action::Announce(heir));
    Ok(Step::against(behind, announce.into_iter().chain([fetch]).collect()))
}

/// Takes a row forward to the peers that the database uses.
fn follow_master(view: &View<'_>, lead: &Lead<'_>) -> Decision {
    let View { facts, row, .. } = *view;
    if let Some(step) = view.catch_up(lead, None) {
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
    if let Some(step) = view.catch_up(lead, Some(&(next & cached))) {
        return Ok(step);
    }
    let mut actions = Vec::new();
    if !has_quorum(next, |service| facts.is_current(service)) && goal.kind != Kind::Readdress {
        // The services that the master doesn't write to are behind, so it may have the only copy.
        actions.push(Action::Keep(cached - next));
    }
    if next == stored {
        actions.extend(view.elect(lead, next));
        actions.extend(next.iter().find(|it| facts.is_current(it)).cloned().map(Action::Join));
    } else {
        actions.extend(view.favour_receiver(next));
    }
    Ok(Step::against(Hindrance::NoMaster, actions))
}

fn store_row(view: &View<'_>, lead: &Lead<'_>) -> Decision {
    let View { facts, goal, row } = *view;
    if let Some(step) = view.catch_up(lead, Some(&(row & &lead.cached))) {
        return Ok(step);
    }
    let mut actions = vec![Action::StorePeers(StorePeers::after_link(facts, goal)?)];
    actions.extend(view.elect(lead, row));
    Ok(Step::of(actions))
}

/// Checks the copies of a database that has its peers, and removes those of other services.
fn finish(view: &View<'_>, lead: &Lead<'_>) -> Decision {
    let View { facts, goal, row } = *view;
    let kept = facts.kept(lead.content);
    if kept != lead.content.kept {
        return Ok(Step::of(vec![Action::StorePeers(StorePeers::again(facts, false)?)]));
    }
    let mut others = &(&goal.former | &kept) - row;
    // The receiver of an interrupted copy that no change of this plan needs.
    let is_needless = |it: &String| {
        goal.kind == Kind::Move
            && facts.has_file(it)
            && !row.contains(it)
            && !goal.course.services().contains(it)
    };
    others.extend(lead.content.receiver.clone().filter(is_needless));
    view.wait_for(&(row | &others))?;
    if let Some(step) = view.catch_up(lead, Some(row)) {
        return Ok(step);
    }
    wait_for_late_peers(facts)?;
    let (mut removable, mut old_copies) = (Peers::new(), Vec::new());
    for service in others.into_iter().filter(|service| !facts.lacks_file(service)) {
        if permit::is_kept(facts, goal, lead, &service) {
            old_copies.push((service, Retention::Kept));
        } else if !row.iter().all(|peer| facts.is_up(peer)) {
            old_copies.push((service, Retention::PeerDown));
        } else if !facts.is_up(&service) {
            old_copies.push((service, Retention::Down));
        } else {
            removable.insert(service);
        }
    }
    let remove = |service| RemoveFile::check(facts, goal, service).map(Action::Remove);
    let mut actions = removable.iter().map(remove).collect::<Check<Vec<_>>>()?;
    actions.extend(forget_receiver(view, lead)?);
    // The database has to forget the kept copies that are removed.
    let is_last = actions.is_empty() || kept.is_empty();
    Ok(if is_last { Step::end(actions, old_copies) } else { Step::of(actions) })
}

/// The action that deletes the stored name of the receiver. Otherwise each later run would wait for
/// a copy to that receiver.
fn forget_receiver(view: &View<'_>, lead: &Lead<'_>) -> Check<Option<Action>> {
    let View { facts, goal, row } = *view;
    // A repair can run beside a move, and must not delete the name of that move's receiver.
    let is_own = goal.kind != Kind::Repair;
    let Some(receiver) = lead.content.receiver.as_ref().filter(|_| is_own) else { return Ok(None) };
    // A silent receiver may hold its copy in a socket, or have a file that a later run has to find.
    if !facts.is_up(receiver)
        && !row.contains(receiver)
        && (row.len() == 1 || !facts.late.is_empty())
    {
        return Ok(None);
    }
    permit::refuse_late(facts, |effect| matches!(effect, Effect::File(it) if it == receiver))?;
    Ok(Some(Action::Announce(String::new())))
}
