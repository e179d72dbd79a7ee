//! The conditions for storing peers and for linking where no master can change the peers one by one.

use super::ordinary::{
    Check, check_late, check_loaded, check_remaining, check_silent_directory, lead, refuse_late,
    require, row,
};
use super::request::{Link, StorePeers};
use crate::plan::course::{Peers, has_quorum};
use crate::run::database::facts::{Effect, Fact, Facts, is_adjacent};
use crate::run::database::goal::{Goal, Kind};
use crate::run::report::Hindrance;

impl Link {
    /// Gives a database its first row. There is nothing to cut off: the rows of an empty list are known
    /// only if the namespace is new.
    pub(in crate::run) fn first(old: &Fact<Peers>, new: &Peers) -> Option<Self> {
        let old = old.known().filter(|old| old.is_empty())?.clone();
        Some(Self { old, new: new.clone(), old_master: None, kept: Peers::new() })
    }

    /// Changes the row of a database that was never used. If a client creates it meanwhile, its
    /// peers are adjacent to the new row.
    pub(in crate::run::database) fn unused(
        facts: &Facts,
        goal: &Goal<'_>,
        next: &Peers,
    ) -> Check<Self> {
        let row = row(facts)?;
        require(goal.is_lazy, Hindrance::NoFile)?;
        check_late(facts, next)?;
        check_silent_directory(facts, goal, next)?;
        check_remaining(facts, goal, next)?;
        check_loaded(facts, next)?;
        require(is_adjacent(row, next), Hindrance::OtherPeers)?;
        // An acknowledged write is on a majority, so this database has no acknowledged write.
        require(has_quorum(row, |peer| facts.lacks_file(peer)), Hindrance::NoQuorum)?;
        // A file on a new service would become the database.
        let is_silent_peer = |service: &String| row.contains(service) && !facts.is_up(service);
        let is_empty = |service: &String| facts.lacks_file(service) || is_silent_peer(service);
        require((row | next).iter().all(is_empty), Hindrance::Stranded)?;
        Self::new(facts, next)
    }

    /// Links a database that has lost its quorum to a row that has a quorum. Writes that the
    /// survivors lack are cut off.
    pub(in crate::run::database) fn restore(
        facts: &Facts,
        goal: &Goal<'_>,
        next: &Peers,
    ) -> Check<Self> {
        let row = row(facts)?;
        check_restore(facts, goal)?;
        let survivors: Peers = row.iter().filter(|peer| facts.is_up(peer)).cloned().collect();
        // A survivor outside the new row could elect a second master with a peer that returns.
        require(!survivors.is_disjoint(next), Hindrance::NoQuorum)?;
        let is_unused = survivors.iter().all(|peer| facts.lacks_file(peer));
        for receiver in next - row {
            // Any other file of a receiver could win the election.
            let is_ready = facts.is_copied(&receiver)
                || facts.is_peer_of(&receiver, &survivors)
                || (is_unused && facts.lacks_file(&receiver));
            require(is_ready, Hindrance::Stranded)?;
        }
        check_leap(facts, next)?;
        Ok(Self { kept: row - &survivors, ..Self::new(facts, next)? })
    }

    /// Gives a dead database other services. All its writes are cut off.
    pub(in crate::run::database) fn start_empty(facts: &Facts, goal: &Goal<'_>) -> Check<Self> {
        require(!row(facts)?.iter().any(|peer| facts.is_up(peer)), Hindrance::Returned)?;
        check_dead(facts, goal)?;
        require(goal.kind == Kind::StartEmpty, Hindrance::Dead)?;
        // If the old services returned with it, as after a split of the network, they would get clients.
        if let Some(service) = facts.hanging_meta0.clone() {
            return Err(Hindrance::Meta0Hangs { service });
        }
        let next = goal.course.last();
        // A file on a new service would become the database. That file is the database already if
        // this link was made before, and a late link has undone it.
        let is_repeated = row(facts)?.is_subset(&facts.memory.kept);
        require(is_repeated || !next.iter().any(|peer| facts.has_file(peer)), Hindrance::Stranded)?;
        check_leap(facts, next)?;
        Ok(Self { kept: row(facts)?.clone(), ..Self::new(facts, next)? })
    }

    /// Gives services their new addresses. The same files stay in the row.
    pub(in crate::run::database) fn readdress(facts: &Facts, goal: &Goal<'_>) -> Check<Self> {
        let next = goal.course.last();
        require(goal.kind == Kind::Readdress, Hindrance::OtherPeers)?;
        if let Some(service) = row(facts)?.difference(next).find(|peer| facts.has_file(peer)) {
            return Err(Hindrance::OldAddress { service: service.clone() });
        }
        require(has_quorum(next, |peer| facts.is_up(peer)), Hindrance::NoQuorum)?;
        check_leap(facts, next)?;
        Self::new(facts, next)
    }

    /// Gives a database that started empty its old services. The writes to the new database are cut
    /// off.
    pub(in crate::run::database) fn back_to_data(facts: &Facts, goal: &Goal<'_>) -> Check<Self> {
        check_old_data(facts, goal)?;
        let old_master = facts.master.known().or(row(facts)?.last()).cloned();
        Ok(Self { old_master, kept: row(facts)?.clone(), ..Self::new(facts, goal.course.last())? })
    }
}

impl StorePeers {
    /// Stores a row that was linked without a master. The files of the services that it leaves out,
    /// and of those that were not seen, are kept.
    pub(in crate::run::database) fn after_link(facts: &Facts, goal: &Goal<'_>) -> Check<Self> {
        let row = row(facts)?;
        let lead = lead(facts)?;
        let is_readdressed = goal.kind == Kind::Readdress;
        // No service outside the row can acknowledge a write any more. New addresses have the same
        // files as the old ones.
        let is_inside = lead.cached.difference(row).all(|peer| !facts.is_up(peer));
        require(is_inside || is_readdressed, Hindrance::OtherPeers)?;
        check_leap(facts, row)?;
        require(has_quorum(row, |peer| facts.is_current(peer)), Hindrance::NoQuorum)?;
        let mut kept = facts.kept(lead.content);
        if !is_readdressed {
            let is_current_peer = |peer: &String| row.contains(peer) && facts.is_current(peer);
            let mut former_peers = &lead.stored | &lead.cached;
            former_peers.retain(|peer| !facts.lacks_file(peer) && !is_current_peer(peer));
            kept.extend(former_peers);
        }
        Ok(Self::new(facts, &lead, row, &kept))
    }

    /// Stores the old services in the copies of a database that started empty. With these peers, the
    /// present services can't join an election after the link.
    pub(in crate::run::database) fn back_to_data(facts: &Facts, goal: &Goal<'_>) -> Check<Self> {
        let lead = lead(facts)?;
        check_old_data(facts, goal)?;
        Ok(Self::new(facts, &lead, goal.course.last(), &lead.content.kept))
    }
}

/// Fails unless the silent services of the row may be given up. The operator knows only of the
/// services that were down at the start. A service that stopped later may only be restarting.
fn check_dead(facts: &Facts, goal: &Goal<'_>) -> Check<()> {
    let row = row(facts)?;
    let is_dead = |peer: &String| facts.is_dead(peer) && !facts.is_awaited(peer);
    let is_lost = !has_quorum(row, |peer| facts.is_up(peer));
    let is_sure = row.iter().all(|peer| facts.is_up(peer) || is_dead(peer));
    require(goal.may_abandon && is_lost && is_sure, Hindrance::NoQuorum)
}

/// Fails unless the operator has asked for a restore. The silent services may return with later writes.
pub(in crate::run::database) fn check_restore(facts: &Facts, goal: &Goal<'_>) -> Check<()> {
    check_dead(facts, goal)?;
    require(goal.restore, Hindrance::Unrestored)
}

/// Fails unless the old services of a database that started empty can serve its old data.
pub(in crate::run::database) fn check_old_data(facts: &Facts, goal: &Goal<'_>) -> Check<()> {
    let old = goal.course.last();
    require(goal.kind == Kind::Return, Hindrance::OtherPeers)?;
    require(has_quorum(old, |peer| facts.is_up(peer)), Hindrance::NoQuorum)?;
    require(old.iter().any(|peer| facts.has_file(peer)), Hindrance::NoOldCopy)?;
    // The present master outlasts the link. An old service that a client reaches meanwhile would
    // follow it, and fetch its file.
    require(goal.clients_stopped, Hindrance::ClientsRunning)?;
    check_leap(facts, old)
}

/// Fails if the row is unknown, or a late request can overwrite one of these peers or bring back any
/// other list.
fn check_leap(facts: &Facts, next: &Peers) -> Check<()> {
    row(facts)?;
    refuse_late(facts, |effect| match effect {
        Effect::Peers(peers) => peers != next,
        Effect::File(service) => next.contains(service),
        Effect::Property => false,
        Effect::Unknown => true,
    })
}
