//! The rule against damaged files: **a change completes only when its *heir* has fetched the file of
//! a *source* that has passed OpenIO's check.**
//!
//! | change | heir | source |
//! |---|---|---|
//! | move | the receiver | the service that leaves, if it is up to date; otherwise another peer |
//! | addition | the receiver | any peer |
//! | reduction | the service that leaves, so the fetch only serves as a check | a peer that stays longest |
//!
//! The check misses some damage. But the file of the service that leaves only replaces itself, so a
//! move keeps the number of whole files. A receiver always fetches from the master when it joins, so
//! the source has to be the master, whoever has sent the copy.
//!
//! A failed check renames the file. Its service then fetches from the next master, which can fail
//! its check in turn, until no file is left. One file that passes ends this chain. So does a fetch
//! without a check: with [check types](Goal::has_check_types), that is the first fetch of each service.

use std::cmp::Reverse;

use super::facts::{Facts, Lead, Version, only};
use super::goal::{Goal, Kind};
use crate::plan::{Peers, has_quorum};
use crate::proxy::Fetch;
use crate::run::report::Hindrance;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Succession {
    pub(super) source: String,
    pub(super) heir: String,
}

/// The fetch that a database still needs before its change goes on.
pub(super) fn pending(facts: &Facts, goal: &Goal<'_>) -> Result<Option<Succession>, Hindrance> {
    let (Some(row), Some(lead)) = (facts.row.known(), facts.lead()) else { return Ok(None) };
    if goal.kind != Kind::Move || !goal.is_advancing || lead.stored != *row || lead.cached != *row {
        return Ok(None);
    }
    // A peer that is restarting may have the only whole file.
    let is_awaited =
        |it: &&String| facts.is_awaited(it) && !facts.is_given_up(it, goal.course.last());
    if let Some(service) = row.iter().find(is_awaited).cloned() {
        return Err(Hindrance::Down { service });
    }
    let is_done = |Succession { source, heir }: &Succession| {
        source == lead.master
            && facts.memory.checked.as_ref() == Some(source)
            && facts.cached(heir).is_some()
            && matches!(facts.history(heir).fetch, Fetch::FromMaster | Fetch::Unlogged)
    };
    Ok(required(facts, goal, row, &lead)?.filter(|it| !is_done(it)))
}

fn required(
    facts: &Facts,
    goal: &Goal<'_>,
    row: &Peers,
    lead: &Lead<'_>,
) -> Result<Option<Succession>, Hindrance> {
    if let Some(leaver) = goal.surplus(row) {
        // After a rename, both files of a pair are the same. A further check could rename both.
        if let Some(service) = facts.memory.renamed.first().filter(|_| row.len() == 2).cloned() {
            return Err(Hindrance::MayBeDamaged { service });
        }
        // The last service to leave keeps its file. Only a fully checked file may replace that, and
        // only if no service that left before could serve as the heir.
        let is_first = !goal.course.rows[0].difference(row).any(|it| facts.is_up(it));
        if !is_fit(facts, leaver) || row.len() == 2 && !(goal.has_check_types && is_first) {
            return Ok(None);
        }
        let source = source(facts, goal, row)?;
        let stay = |service: &String| goal.changes_until_gone(row, service);
        // If another peer has to stand in as the source, the survivor needs its file.
        let survivor = row.iter().filter(|it| stay(it) > stay(&source)).max_by_key(|it| stay(it));
        return Ok(Some(Succession { heir: survivor.unwrap_or(leaver).clone(), source }));
    }
    // Only the database knows its receiver: a run that goes back sees the two services swapped.
    let heir =
        lead.content.receiver.clone().filter(|it| goal.adds(row, it) && goal.target.contains(it));
    // Beside a single replica, a receiver can't have got another file.
    let Some(heir) = heir.filter(|_| row.len() > 2) else { return Ok(None) };
    Ok(Some(Succession { source: source(facts, goal, &(row - &only(&heir)))?, heir }))
}

/// Whether a service may have all writes. A failed read must not rule out the only whole file.
fn is_fit(facts: &Facts, service: &str) -> bool {
    facts.has_file(service) && !facts.has_version(service, Version::Behind)
}

/// Chooses the source of the change that begins with the row `peers`.
pub(super) fn source(facts: &Facts, goal: &Goal<'_>, peers: &Peers) -> Result<String, Hindrance> {
    let memory = &facts.memory;
    // If this file failed, the fetch that replaces it would check the next file.
    let is_risky = |it: &String| {
        goal.has_check_types
            && memory.passed.is_subset(&memory.renamed)
            && memory.fetchers.contains(it)
    };
    let mut candidates = peers - &memory.renamed;
    candidates.retain(|it| facts.is_up(it) && (memory.renamed.is_empty() || !is_risky(it)));
    // The remaining files may be the last ones, and may have the same damage.
    if let Some(service) = memory.renamed.first().cloned()
        && (candidates.is_empty() || has_quorum(peers, |it| memory.renamed.contains(it)))
    {
        return Err(Hindrance::MayBeDamaged { service });
    }
    let is_reduction = goal.surplus(peers).is_some();
    let source = candidates.into_iter().min_by_key(|it| {
        let stay = goal.changes_until_gone(peers, it);
        let role = if is_reduction { stay } else { usize::from(stay == 0) };
        let habits = [memory.checked.as_ref(), goal.sender(peers), facts.master.known()];
        let flaws = [!is_fit(facts, it), memory.refused.contains(it), is_risky(it)];
        (flaws, Reverse(role), habits.map(|service| service != Some(it)))
    });
    match source.ok_or(Hindrance::NoQuorum)? {
        source if facts.is_current(&source) => Ok(source),
        service => Err(Hindrance::Behind { service }),
    }
}
