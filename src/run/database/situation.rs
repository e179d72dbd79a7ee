//! Names the situation of a database. The documentation of the parent module has their table.

use super::facts::{Depth, Effect, Fact, Facts, Lead, Version, is_adjacent, only, single};
use super::goal::{Goal, Kind};
use super::memory::Succession;
use super::succession;
use crate::plan::course::{Method, Peers, has_quorum};
use crate::run::report::Hindrance;

/// The peers in a variant are the list to reach next, unless its comment says otherwise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Situation {
    Blocked(Hindrance),
    Returning,
    Dead,
    WithoutQuorum(Peers),
    Readdressed,
    Untouched,
    Unused(Option<Peers>),
    Stranded,
    Uncreated(String),
    /// With the services to ask for the master.
    Unexamined(Peers),
    /// With the services that have to leave.
    Mixed(Peers),
    Leaderless,
    Overtaken(String),
    SameVersionOtherPeers(String),
    /// With the slave that has to fetch.
    Unrefreshed(String),
    Changing(Peers),
    Replaced(Peers),
    FellBack,
    MasterHasWrongPeers(Peers),
    Relinked,
    SlaveHasWrongPeers,
    Uninherited(Succession),
    Ready(Peers),
    Arrived,
}

pub(super) fn situation(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> Situation {
    let before_election = by_services(facts, goal, row)
        .or_else(|| by_files(facts, goal, row))
        .or_else(|| by_election(facts, goal, row));
    if let Some(situation) = before_election {
        return situation;
    }
    match facts.lead() {
        Some(lead) => by_lists(facts, goal, row, &lead),
        None if facts.holders().is_disjoint(row) && !must_be_created(facts, goal, row) => {
            Situation::Stranded
        }
        None => Situation::Leaderless,
    }
}

/// The situations in which the services that are up allow no ordinary change.
fn by_services(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> Option<Situation> {
    let Some(point) = goal.course.point(row) else {
        return Some(Situation::Blocked(Hindrance::Foreign));
    };
    let is_up = |service: &str| facts.is_up(service);
    if goal.is_advancing && goal.target != *row {
        match (goal.kind, goal.course.method(row, point.done, is_up)) {
            (Kind::Return, _) => return Some(Situation::Returning),
            (Kind::StartEmpty, _) if row.iter().any(|peer| is_up(peer)) => {
                return Some(Situation::Blocked(Hindrance::Returned));
            }
            (_, Err(reason)) => return Some(Situation::Blocked(reason.into())),
            (_, Ok(Method::StartEmpty)) => return Some(Situation::Dead),
            (_, Ok(Method::Restore(later))) => {
                return Some(Situation::WithoutQuorum(goal.course.rows[later].clone()));
            }
            (_, Ok(Method::Link)) => return Some(Situation::Readdressed),
            (_, Ok(Method::Move)) => {}
        }
    }
    // An empty file counts for a majority, so a candidate has to hear from the newest copy.
    if goal.kind == Kind::Repair
        && let Some(service) = row.iter().find(|peer| !is_up(peer))
    {
        return Some(Situation::Blocked(Hindrance::Down { service: service.clone() }));
    }
    if has_quorum(row, is_up) {
        return None;
    }
    if row == goal.original && facts.holders().is_subset(row) {
        return Some(Situation::Untouched);
    }
    Some(Situation::Blocked(Hindrance::NoQuorum))
}

/// Whether a database without a file has to be created: only a file can name the kept copies.
fn must_be_created(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> bool {
    goal.is_lazy
        && goal.target == *row
        && (goal.has_two_histories() || !facts.memory.kept.is_empty())
}

/// The situations in which no service of the row has a file.
fn by_files(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> Option<Situation> {
    let holders = facts.holders();
    if !holders.is_disjoint(row) {
        return None;
    }
    if must_be_created(facts, goal, row) {
        // With several replicas, the election creates the files.
        return single(row).cloned().map(Situation::Uncreated);
    }
    if holders.is_empty() || goal.kind == Kind::Readdress {
        return Some(without_files(goal, row));
    }
    // The row may be old, and these may be the live copies.
    let is_held =
        |peers: &&Peers| goal.passes(peers) && has_quorum(peers, |peer| holders.contains(peer));
    match goal.course.rows.iter().rfind(is_held) {
        Some(_) if facts.depth == Depth::Master => None,
        Some(peers) => Some(Situation::Unexamined(peers & &holders)),
        None => Some(Situation::Stranded),
    }
}

/// The situation of a database that has no file at all.
fn without_files(goal: &Goal<'_>, row: &Peers) -> Situation {
    if !goal.is_lazy {
        return Situation::Blocked(Hindrance::NoFile);
    }
    match single(row) {
        // If a client created a single replica during its move, no version would show its writes.
        Some(service) if goal.target != *row => Situation::Uncreated(service.clone()),
        _ => Situation::Unused(one_nearer(row, &goal.target)),
    }
}

/// The services with kept copies that the database doesn't name yet, except its peers before this plan.
/// They have another history if an earlier plan was killed in an empty start, or in its rollback.
pub(super) fn kept_strangers(facts: &Facts, goal: &Goal<'_>) -> Peers {
    &facts.memory.kept - goal.original
}

/// The situations before the election is started.
fn by_election(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> Option<Situation> {
    let outsiders = if goal.has_two_histories() {
        &facts.all_members() - row
    } else {
        // An election that shares a peer with the row has the same history, and may take writes.
        &facts.members(|peers| peers.is_disjoint(row)) & &kept_strangers(facts, goal)
    };
    if !outsiders.is_empty() {
        return Some(Situation::Mixed(outsiders));
    }
    if facts.depth == Depth::Master {
        return None;
    }
    // Services without a file must not elect each other. Services with a file invite their peers.
    let holders = row & &facts.holders();
    let is_outnumbered = !holders.is_empty() && has_quorum(row, |peer| facts.lacks_file(peer));
    Some(Situation::Unexamined(if is_outnumbered { holders } else { row.clone() }))
}

/// The situations of a database with a master.
fn by_lists(facts: &Facts, goal: &Goal<'_>, row: &Peers, lead: &Lead<'_>) -> Situation {
    let is_settled = lead.has_only(row);
    if goal.kind == Kind::Repair && !is_settled && !lead.lacks_one_of(row) {
        return Situation::Blocked(Hindrance::OtherPeers);
    }
    if let Some(situation) = by_versions(facts, row, lead) {
        return situation;
    }
    let in_any_list = &(row | &lead.stored) | &lead.cached;
    let in_all_lists = &(row & &lead.stored) & &lead.cached;
    if !is_adjacent(&in_any_list, &in_all_lists) {
        return by_distant_lists(facts, goal, row, lead);
    }
    if !is_settled {
        if let Some(slave) = succession::before_last_election(facts, goal, row, lead) {
            return Situation::Unrefreshed(slave);
        }
        let is_adding = (&in_any_list - &in_all_lists).is_subset(&goal.target);
        let next = if is_adding { in_any_list } else { in_all_lists };
        // If only the election is left, it comes first: a dropped service refuses the master's writes.
        let is_open = lead.stored != *row && goal.passes(&next);
        return Situation::Changing(if is_open { next } else { row.clone() });
    }
    if !facts.members(|peers| peers != row).is_empty() {
        return Situation::SlaveHasWrongPeers;
    }
    if let Some(slave) = succession::before_release(facts, goal, lead) {
        // The file that the operator has completed is gone, and a further check could rename the last one.
        return match facts.memory.renamed.first().cloned() {
            Some(service) => Situation::Blocked(Hindrance::MayBeDamaged { service }),
            None => Situation::Unrefreshed(slave),
        };
    }
    match succession::pending(facts, goal) {
        Err(hindrance) => Situation::Blocked(hindrance),
        Ok(Some(succession)) => Situation::Uninherited(succession),
        Ok(None) => one_nearer(row, &goal.target).map_or(Situation::Arrived, Situation::Ready),
    }
}

/// The situations in which a copy differs from that of the master, and is not simply behind.
fn by_versions(facts: &Facts, row: &Peers, lead: &Lead<'_>) -> Option<Situation> {
    // The next write would overwrite the newer copy.
    if let Some(service) = row.iter().find(|peer| facts.has_version(peer, Version::Ahead)) {
        return Some(Situation::Overtaken(service.clone()));
    }
    let has_other_peers = |slave: &&String| {
        facts.has_file(slave) && facts.has_version(slave, Version::Same) && !facts.is_current(slave)
    };
    let slave = lead.cached.iter().find(has_other_peers)?.clone();
    // A master that isn't among its own peers has a copy from before it was added.
    let names_master = facts.stored(&slave).is_some_and(|peers| peers.contains(lead.master));
    if names_master && !lead.stored.contains(lead.master) {
        return Some(Situation::Overtaken(slave));
    }
    Some(Situation::SameVersionOtherPeers(slave))
}

/// The situations in which the lists differ by more than one service.
fn by_distant_lists(facts: &Facts, goal: &Goal<'_>, row: &Peers, lead: &Lead<'_>) -> Situation {
    let Lead { stored, cached, .. } = lead;
    // A restored database gets its row before its peers. Its old services must not join again.
    let is_restored = cached == row && (stored - row).is_subset(goal.original);
    if !is_restored {
        if let Some(joint) = joint_list(facts, goal, row, lead) {
            return Situation::Replaced(joint);
        }
        if is_adjacent(stored, cached) && goal.passes(cached) {
            return Situation::FellBack;
        }
        let are_stored_usable = goal.passes(stored)
            && has_quorum(stored, |peer| !facts.lacks_file(peer))
            && are_expected(facts, &(stored - cached));
        if stored == row || are_stored_usable {
            return Situation::MasterHasWrongPeers(stored.clone());
        }
    }
    // Old peers of a restored database can return, and elect a master before the row is stored.
    let are_others_down = cached.difference(row).all(|service| !facts.is_up(service));
    let votes_within_row = are_others_down && has_quorum(row, |peer| cached.contains(peer));
    if votes_within_row || goal.kind == Kind::Readdress {
        Situation::Relinked
    } else {
        Situation::MasterHasWrongPeers(row.clone())
    }
}

/// The list with the services of all lists, if the database can change to it in one safe step.
fn joint_list(facts: &Facts, goal: &Goal<'_>, row: &Peers, lead: &Lead<'_>) -> Option<Peers> {
    let Lead { stored, cached, content, .. } = lead;
    let joint = &(row | stored) | cached;
    let is_one_step = |list: &Peers| list.len() > 1 && is_adjacent(list, &joint);
    if ![row, stored, cached].into_iter().all(is_one_step) || !goal.passes(&joint) {
        return None;
    }
    // The master of a pair can store nothing if its dropped peer refuses the database. It needs
    // only an election, since the peer that stays is in each majority of both lists.
    let can_join = |peer: &str| facts.cached(peer).is_some() || facts.stored(peer).is_some();
    let takes_writes =
        |peer: &str| row.contains(peer) || (facts.content(peer).is_some() && can_join(peer));
    if stored == row && !has_quorum(cached, takes_writes) {
        return None;
    }
    // A service that joins again fetches the database, and so loses a kept copy.
    let returning = &joint - row;
    if !returning.is_disjoint(&facts.kept(content)) || !are_expected(facts, &returning) {
        return None;
    }
    Some(joint)
}

/// Whether each of these services is up, or the run still waits for it.
fn are_expected(facts: &Facts, services: &Peers) -> bool {
    services.iter().all(|service| facts.is_up(service) || facts.is_awaited(service))
}

/// The next peers: adds one service of the target, or else drops one other service. `None` if the
/// peers are the target.
fn one_nearer(peers: &Peers, target: &Peers) -> Option<Peers> {
    let service = target.difference(peers).chain(peers.difference(target)).next()?;
    Some(peers ^ &only(service))
}

/// Whether the next step is the link of an empty start.
pub(in crate::run) fn is_starting_empty(facts: &Facts, goal: &Goal<'_>) -> bool {
    goal.kind == Kind::StartEmpty
        && facts.row.known().is_some_and(|row| situation(facts, goal, row) == Situation::Dead)
}

/// What the requests of an earlier run may still do, if it was stopped in a change of the database.
/// Each request that needs a permit is sent while one of these signs shows. `announced` are the
/// receivers that the directory names, since some databases can't.
pub(in crate::run) fn earlier_effects(
    facts: &Facts,
    goal: &Goal<'_>,
    announced: &Peers,
) -> Vec<Effect> {
    let Some(row) = facts.row.known() else { return Vec::new() };
    if goal.kind == Kind::Repair {
        // A stray file can be the old copy of such a change. A late link would name it again.
        let has_stray = goal.former.difference(row).any(|service| facts.has_file(service));
        let is_interrupted = has_stray || facts.is_changing() == Fact::Known(true);
        return if is_interrupted { vec![Effect::Unknown] } else { Vec::new() };
    }
    let outsiders = &goal.course.services() - row;
    let named = facts.lead().and_then(|lead| lead.content.receiver.as_ref());
    let mut receivers = match situation(facts, goal, row) {
        // Without a master, the database can't show the receiver that it names.
        Situation::WithoutQuorum(_) => outsiders.clone(),
        _ => &outsiders & announced,
    };
    receivers.extend(named.filter(|receiver| !row.contains(*receiver)).cloned());
    let has_old_copy = outsiders.iter().any(|service| facts.has_file(service));
    let is_interrupted = !receivers.is_empty()
        || named.is_some_and(|receiver| goal.adds(row, receiver))
        || !facts.memory.kept.is_empty()
        || goal.course.point(row).is_some_and(|point| point.is_joined)
        || facts.is_changing() == Fact::Known(true)
        || (goal.course.has_copies && has_old_copy);
    let mut effects: Vec<_> = receivers.into_iter().map(Effect::File).collect();
    if is_interrupted {
        effects.push(Effect::Unknown);
    }
    effects
}
