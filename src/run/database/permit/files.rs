//! The conditions for copying, fetching and removing a file.

use super::ordinary::{Check, check_flush, check_late, lead, refuse_late, require, row};
use super::request::{CopyFile, FetchFile, RemoveFile};
use crate::run::database::facts::{Effect, Facts, Lead, Stray};
use crate::run::database::goal::{Goal, Kind};
use crate::run::database::succession;
use crate::run::report::Hindrance;

impl CopyFile {
    pub(in crate::run::database) fn check(
        facts: &Facts,
        goal: &Goal<'_>,
        receiver: &String,
    ) -> Check<Self> {
        let row = row(facts)?;
        check_no_voter(facts, receiver)?;
        // The sender must have the version of the master. Without a master, any survivor may send.
        let has_master = facts.lead().is_some();
        let can_send = |peer: &&String| {
            if has_master { facts.is_current(peer) } else { facts.has_file(peer) }
        };
        let senders: Vec<_> = row.iter().filter(can_send).collect();
        let sender = if has_master {
            succession::source(facts, goal, row)?
        } else {
            survivor(facts, goal, senders.clone())?
        };
        if has_master && row.len() > 1 {
            check_twin(facts, &sender)?;
        }
        let overwrites = !facts.lacks_file(receiver);
        if overwrites && !goal.gives_up_kept(receiver) {
            check_old_file(facts, goal, receiver, &senders)?;
        }
        if overwrites && let Some(lead) = facts.lead() {
            check_released(facts, goal, &lead)?;
        }
        // The check of a copy renames a damaged file, and no other check is harmless. A write can meet
        // the damage too. A local copy that fails leaves the database locked until its service restarts.
        require(row.len() > 1 || goal.restore, Hindrance::OnlyFile { service: sender.clone() })?;
        Ok(Self {
            sender,
            receiver: receiver.clone(),
            overwrites,
            is_only_file: senders.len() == 1,
            is_single: row.len() == 1,
        })
    }
}

/// Fails if a receiver can become a voter before its copy has ended: a list names it, or a late
/// request can. `check_late` keeps it out of new lists.
fn check_no_voter(facts: &Facts, receiver: &String) -> Check<()> {
    refuse_late(facts, |effect| match effect {
        Effect::Peers(peers) => peers.contains(receiver),
        Effect::File(service) => service == receiver,
        Effect::Property => false,
        Effect::Unknown => true,
    })?;
    let is_named = row(facts)?.contains(receiver) || facts.is_listed(receiver);
    require(!is_named && facts.is_idle(receiver), Hindrance::OtherPeers)
}

/// Fails if the old file of a receiver may have writes that the `senders` lack.
fn check_old_file(
    facts: &Facts,
    goal: &Goal<'_>,
    receiver: &String,
    senders: &[&String],
) -> Check<()> {
    // Each survivor may be the only one to name the file as kept.
    let releases_file = |sender: &&String| {
        facts.content(sender).is_some_and(|content| !facts.kept(content).contains(receiver))
    };
    let is_superseded = match facts.lead() {
        // In a rollback, the old copy may be all that is left of a single replica.
        Some(lead) => !(goal.original.contains(receiver) && is_kept(facts, goal, &lead, receiver)),
        // A master writes to a dropped peer until the next election, and a survivor can be behind.
        None => facts.strays.get(receiver) == Some(&Stray::Superseded),
    };
    require(
        is_superseded && senders.iter().all(releases_file),
        Hindrance::Kept { service: receiver.clone() },
    )?;
    check_not_newer(facts, goal, receiver)
}

/// Fails while a slave may lack what the operator has taken from a kept file.
fn check_released(facts: &Facts, goal: &Goal<'_>, lead: &Lead<'_>) -> Check<()> {
    match succession::before_release(facts, goal, lead) {
        Some(service) => Err(Hindrance::Behind { service }),
        None => Ok(()),
    }
}

/// Whether the file of a service outside the row has to be read before a request destroys it.
pub(in crate::run::database) fn needs_reading(
    facts: &Facts,
    goal: &Goal<'_>,
    service: &str,
) -> bool {
    // The file of a deleted container is ahead of a new one with its name, and must not return.
    let is_given_up = facts.memory.was_deleted || goal.gives_up_kept(service);
    !facts.memory.current.contains(service) && !is_given_up
}

/// Fails if such a file is newer than that of the master, or if this is unknown.
fn check_not_newer(facts: &Facts, goal: &Goal<'_>, service: &str) -> Check<()> {
    if !needs_reading(facts, goal, service) {
        return Ok(());
    }
    match facts.strays.get(service) {
        Some(Stray::Superseded) => Ok(()),
        Some(Stray::Hidden) if is_own_copy(facts, service) => Ok(()),
        Some(Stray::Unknown(cause)) => Err(Hindrance::Failed {
            message: format!(
                "the old file on {service} can't be compared with the master: {cause}"
            ),
        }),
        Some(Stray::Newer(_) | Stray::Earlier | Stray::Hidden | Stray::Renamed) | None => {
            Err(Hindrance::Kept { service: service.to_owned() })
        }
    }
}

/// Whether the file of a service is the copy of an unfinished change, by this run or an earlier one.
fn is_own_copy(facts: &Facts, service: &str) -> bool {
    let is_named = |lead: Lead<'_>| lead.content.receiver.as_deref() == Some(service);
    facts.memory.copies.contains_key(service) || facts.lead().is_some_and(is_named)
}

/// Chooses the sender for a database without a master.
fn survivor(facts: &Facts, goal: &Goal<'_>, mut survivors: Vec<&String>) -> Check<String> {
    let row = row(facts)?;
    // No version shows whether the other survivors have the writes of a renamed file.
    if let Some(service) = facts.memory.renamed.first().cloned() {
        return Err(Hindrance::MayBeDamaged { service });
    }
    // A survivor that leaves has no vote in the next election, and may have the newest copy.
    let stay = |service: &String| goal.changes_until_gone(row, service);
    let shortest =
        survivors.iter().map(|service| stay(service)).min().ok_or(Hindrance::NoQuorum)?;
    survivors.retain(|service| stay(service) == shortest);
    // The planned sender comes first, and each further attempt takes the next survivor.
    survivors.sort_by_key(|service| Some(*service) != goal.sender(row));
    Ok(survivors[facts.memory.attempts % survivors.len()].clone())
}

/// Fails unless another peer has the version of a source, whose check can cost it its file.
fn check_twin(facts: &Facts, source: &String) -> Check<()> {
    let has_twin = row(facts)?.iter().any(|peer| peer != source && facts.is_current(peer));
    require(has_twin, Hindrance::NoQuorum)
}

impl FetchFile {
    pub(in crate::run::database) fn check(facts: &Facts, heir: &String) -> Check<Self> {
        let row = row(facts)?;
        let lead = lead(facts)?;
        let is_slave = row.contains(heir) && heir != lead.master;
        require(
            is_slave && (lead.has_only(row) || facts.is_witness_ending(&lead)),
            Hindrance::OtherPeers,
        )?;
        // A dropped master leaves within a minute, so it can't wait. No late request makes its file older.
        if lead.has_only(row) {
            check_late(facts, row)?;
        }
        require(facts.is_up(heir), Hindrance::Down { service: heir.clone() })?;
        // A fetch compares no versions, and equal versions can hide other data.
        require(facts.is_current(heir), Hindrance::Behind { service: heir.clone() })?;
        let source = lead.master.clone();
        require(
            !facts.is_doubted(&source) && !facts.lacks_source(),
            Hindrance::Behind { service: source.clone() },
        )?;
        check_twin(facts, &source)?;
        // A file that has passed ends any chain of renames, so no stricter check may remove it. But a peer
        // that has restarted gives up a file of its own, which may be whole.
        let full_check = !facts.memory.passed.contains(&source)
            || (facts.is_doubted(heir) && lead.content.receiver.as_ref() != Some(heir));
        Ok(Self {
            source,
            heir: heir.clone(),
            peers: row.clone(),
            full_check,
            is_source_ending: !lead.has_only(row),
        })
    }
}

impl RemoveFile {
    /// Fails unless each service of the row has the version of the master, and this service is not
    /// ahead of them, and survives the removal.
    pub(in crate::run::database) fn check(
        facts: &Facts,
        goal: &Goal<'_>,
        service: &String,
    ) -> Check<Self> {
        let row = row(facts)?;
        let lead = lead(facts)?;
        require(lead.has_only(row) && !row.contains(service), Hindrance::OtherPeers)?;
        check_flush(facts, row)?;
        // A late list can name the service again. And the file tells a later run to wait for it.
        refuse_late(facts, |effect| !matches!(effect, Effect::File(other) if other != service))?;
        if let Some(peer) = row.iter().find(|peer| !facts.is_current(peer)) {
            return Err(Hindrance::Behind { service: peer.clone() });
        }
        require(
            !is_kept(facts, goal, &lead, service),
            Hindrance::Kept { service: service.clone() },
        )?;
        check_not_newer(facts, goal, service)?;
        check_released(facts, goal, &lead)?;
        require(
            !goal.fears_caches || facts.caches.get(service) == Some(&false),
            Hindrance::ResolverCache { service: service.clone() },
        )?;
        Ok(Self { service: service.clone() })
    }
}

/// Whether the file of a service outside the row may have writes that the master lacks, and the
/// operator has not given it up.
pub(in crate::run::database) fn is_kept(
    facts: &Facts,
    goal: &Goal<'_>,
    lead: &Lead<'_>,
    service: &str,
) -> bool {
    let Lead { content, cached, .. } = lead;
    if goal.gives_up_kept(service) {
        return false;
    }
    let is_hidden = facts.strays.get(service) == Some(&Stray::Hidden);
    if facts.kept(content).contains(service) || (is_hidden && !is_own_copy(facts, service)) {
        return true;
    }
    // A single replica that has lost its file starts anew, and the old copy is then all that is left.
    let is_new = cached.len() == 1 && content.is_new();
    // An acknowledged write is on a majority. So stray files can be a whole database, whose row was
    // replaced without a copy, only if they are as many as a majority.
    let strays = &(&facts.holders() & &goal.former) - cached;
    let is_replaced = goal.kind == Kind::Repair && 2 * strays.len() > cached.len();
    facts.has_file(service) && (is_new || is_replaced)
}
