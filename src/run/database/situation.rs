//! Names the situation of a database. The documentation of the parent module has their table.

use super::facts::{Depth, Effect, Fact, Facts, Lead, Version, is_adjacent, only};
use super::goal::{Goal, Kind};
use super::succession::{self, Succession};
use crate::plan::{Method, Peers, has_quorum};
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
    by_services(facts, goal, row)
        .or_else(|| by_files(facts, goal, row))
        .or_else(|| by_election(facts, goal, row))
        .unwrap_or_else(|| match facts.lead() {
            Some(lead) => by_lists(facts, goal, row, &lead),
            None if facts.holders().is_disjoint(row) && !is_created(facts, goal, row) => {
                Situation::Stranded
            }
            None => Situation::Leaderless,
        })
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
            (Kind::StartEmpty, _) if row.iter().any(|it| is_up(it)) => {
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
    if let Some(service) = row.iter().find(|it| goal.kind == Kind::Repair && !is_up(it)) {
        return Some(Situation::Blocked(Hindrance::Down { service: service.clone() }));
    }
    let is_untouched = row == goal.original && facts.holders().is_subset(row);
    match (has_quorum(row, is_up), is_untouched) {
        (true, _) => None,
        (false, true) => Some(Situation::Untouched),
        (false, false) => Some(Situation::Blocked(Hindrance::NoQuorum)),
    }
}

/// Whether a database without a file has to be created: only a file can name the kept copies.
fn is_created(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> bool {
    goal.is_lazy
        && goal.target == *row
        && (goal.has_two_histories() || !facts.memory.kept.is_empty())
}

/// The situations in which no service of the row has a file.
fn by_files(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> Option<Situation> {
    let mut holders = facts.holders();
    if !holders.is_disjoint(row) {
        return None;
    }
    let single = row.first().filter(|_| row.len() == 1).cloned();
    if is_created(facts, goal, row) {
        return single.map(Situation::Uncreated);
    }
    holders.retain(|_| goal.kind != Kind::Readdress);
    if holders.is_empty() && !goal.is_lazy {
        return Some(Situation::Blocked(Hindrance::NoFile));
    }
    if holders.is_empty() {
        // If a client created a single replica during its move, no version would show its writes.
        let single = single.filter(|_| goal.target != *row).map(Situation::Uncreated);
        return single.or_else(|| Some(Situation::Unused(one_nearer(row, &goal.target))));
    }
    // The row may be old, and these may be the live copies.
    let is_held =
        |peers: &&Peers| goal.passes(peers) && has_quorum(peers, |it| holders.contains(it));
    match goal.course.rows.iter().rfind(is_held) {
        Some(_) if facts.depth == Depth::Master => None,
        Some(peers) => Some(Situation::Unexamined(peers & &holders)),
        None => Some(Situation::Stranded),
    }
}

/// The situations before the election is started.
fn by_election(facts: &Facts, goal: &Goal<'_>, row: &Peers) -> Option<Situation> {
    let outsiders = &facts.members(|_| true) - row;
    if goal.has_two_histories() && !outsiders.is_empty() {
        return Some(Situation::Mixed(outsiders));
    }
    // Services without a file must not elect each other. Services with a file invite their peers.
    let holders = row & &facts.holders();
    let is_outnumbered = !holders.is_empty() && has_quorum(row, |it| facts.lacks_file(it));
    let asked = if is_outnumbered { holders } else { row.clone() };
    (facts.depth < Depth::Master).then_some(Situation::Unexamined(asked))
}

/// The situations of a database with a master.
fn by_lists(facts: &Facts, goal: &Goal<'_>, row: &Peers, lead: &Lead<'_>) -> Situation {
    let Lead { stored, cached, .. } = lead;
    let is_settled = stored == row && cached == row;
    if goal.kind == Kind::Repair && !is_settled {
        return Situation::Blocked(Hindrance::OtherPeers);
    }
    // The next write would overwrite the newer copy.
    if let Some(service) = row.iter().find(|it| facts.has_version(it, Version::Ahead)) {
        return Situation::Overtaken(service.clone());
    }
    let has_other_peers = |it: &&String| {
        facts.has_file(it) && facts.has_version(it, Version::Same) && !facts.is_current(it)
    };
    if let Some(service) = cached.iter().find(has_other_peers) {
        // A master that isn't among its own peers has a copy from before it was added.
        let names_master = facts.stored(service).is_some_and(|it| it.contains(lead.master));
        let is_newer = names_master && !stored.contains(lead.master);
        return if is_newer {
            Situation::Overtaken(service.clone())
        } else {
            Situation::SameVersionOtherPeers(service.clone())
        };
    }
    let (all, common) = (&(row | stored) | cached, &(row & stored) & cached);
    if !is_adjacent(&all, &common) {
        return by_distant_lists(facts, goal, row, lead);
    }
    if !is_settled {
        let next = if (&all - &common).is_subset(&goal.target) { all } else { common };
        // If only the election is left, it comes first: a dropped service refuses the master's writes.
        let is_open = stored != row && goal.passes(&next);
        return Situation::Changing(if is_open { next } else { row.clone() });
    }
    if !facts.members(|peers| peers != row).is_empty() {
        return Situation::SlaveHasWrongPeers;
    }
    match succession::pending(facts, goal) {
        Err(hindrance) => Situation::Blocked(hindrance),
        Ok(Some(succession)) => Situation::Uninherited(succession),
        Ok(None) => one_nearer(row, &goal.target).map_or(Situation::Arrived, Situation::Ready),
    }
}

/// The situations in which the lists differ by more than one service.
fn by_distant_lists(facts: &Facts, goal: &Goal<'_>, row: &Peers, lead: &Lead<'_>) -> Situation {
    let Lead { stored, cached, content, .. } = lead;
    let all = &(row | stored) | cached;
    // A restored database gets its row before its peers. Its old services must not join again.
    let is_restored = cached == row && (stored - row).is_subset(goal.original);
    let are_up =
        |services: &Peers| services.iter().all(|it| facts.is_up(it) || facts.is_awaited(it));
    if !is_restored {
        let is_between =
            [row, stored, cached].iter().all(|it| it.len() > 1 && is_adjacent(it, &all));
        let extra = &all - row;
        // The master of a pair can store nothing if its dropped peer refuses the database. It needs
        // only an election, since the peer that stays is in each majority of both lists.
        let is_refused = stored == row
            && !has_quorum(cached, |it| row.contains(it) || facts.content(it).is_some());
        if is_between
            && !is_refused
            && goal.passes(&all)
            && extra.is_disjoint(&facts.kept(content))
            && are_up(&extra)
        {
            return Situation::Replaced(all);
        }
        if is_adjacent(stored, cached) && goal.passes(cached) {
            return Situation::FellBack;
        }
        let is_held = has_quorum(stored, |it| !facts.lacks_file(it));
        if stored == row || goal.passes(stored) && is_held && are_up(&(stored - cached)) {
            return Situation::MasterHasWrongPeers(stored.clone());
        }
    }
    // Old peers of a restored database can return, and elect a master before the row is stored.
    if (cached - row).iter().all(|it| !facts.is_up(it)) && has_quorum(row, |it| cached.contains(it))
        || goal.kind == Kind::Readdress
    {
        Situation::Relinked
    } else {
        Situation::MasterHasWrongPeers(row.clone())
    }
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
        return Vec::from_iter(has_stray.then_some(Effect::Unknown));
    }
    let others = &goal.course.services() - row;
    // Without a master, the database can't show the receiver that it names.
    let is_hidden = matches!(situation(facts, goal, row), Situation::WithoutQuorum(_));
    let mut receivers = if is_hidden { others.clone() } else { &others & announced };
    let named = facts.lead().and_then(|it| it.content.receiver.as_ref());
    receivers.extend(named.filter(|it| !row.contains(*it)).cloned());
    let is_interrupted = !receivers.is_empty()
        || named.is_some_and(|receiver| goal.adds(row, receiver))
        || !facts.memory.kept.is_empty()
        || goal.course.point(row).is_some_and(|point| point.is_joined)
        || facts.is_changing() == Fact::Known(true)
        || goal.course.has_copies && others.iter().any(|service| facts.has_file(service));
    receivers
        .into_iter()
        .map(Effect::File)
        .chain(is_interrupted.then_some(Effect::Unknown))
        .collect()
}
