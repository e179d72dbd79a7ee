//! Follows a plan wave by wave, and returns the change of each base.
//!
//! In a plan, a wave changes one replica of a base. On a running namespace, this isn't always
//! possible:
//!
//! - If no replica of a base is up, there is nothing to copy. If other bases are missing, meta0
//!   accepts no link. So dead and missing bases get all their services in the first wave.
//! - If a change leaves too few replicas up to elect a master, it waits for the next change of its
//!   base.
//! - If services only get new addresses, nothing is copied. So all changes are made in the first
//!   wave, also those of services that are down.
//! - Some bases can't change at all: see [`WithoutSteps`].

use std::collections::BTreeSet;

use super::WithoutSteps;
use super::base_change::{BaseChange, Way, without};
use super::requests::Requests;
use crate::mapping::PrefixMapping;
use crate::nouns::Base;
use crate::plan::Plan;
use crate::plan::rows::Rows;

/// The state of a base in the cluster.
#[derive(Debug, Clone)]
enum Held {
    By(Vec<usize>),
    /// All changes of the base are made.
    Settled,
    Blocked(WithoutSteps),
}

/// The state of a plan and of the cluster between two waves.
pub(super) struct WaveState<'a> {
    plan: &'a Plan,
    /// The rows in the plan.
    rows: Rows,
    /// The state of each base in the cluster, by position in `rows`.
    held: Vec<Held>,
}

impl<'a> WaveState<'a> {
    /// Starts with a mapping that has the names of the plan.
    pub(super) fn new(plan: &'a Plan, mapping: &PrefixMapping) -> Self {
        let rows = Rows::new(plan, mapping);
        let held = (0..rows.bases().len()).map(|at| Held::By(distinct(rows.row(at)))).collect();
        Self { plan, rows, held }
    }

    pub(super) fn names(&self) -> &[String] {
        &self.rows.names
    }

    /// Returns the changes of the next wave, ascending by base, in two rounds. The first round has
    /// to be finished before the second, which may be empty.
    pub(super) fn wave(&mut self, number: usize, requests: &Requests) -> [Vec<BaseChange>; 2] {
        let mut base_changes = if number == 0 { self.starts(requests) } else { Vec::new() };
        let changes = self.plan.end_of(number)..self.plan.end_of(number + 1);
        for &change in &self.plan.changes[changes] {
            let at = self.rows.position(change.base);
            self.rows.change(at, change);
            base_changes.extend(self.base_change(at, self.plan.base(change.base), requests));
        }
        base_changes.sort_unstable_by_key(|base_change| base_change.base);
        let second = base_changes.iter_mut().filter_map(BaseChange::split_off).collect();
        [base_changes, second]
    }

    /// Returns the bases that have not reached their state in the plan, after all waves.
    pub(super) fn without_steps(self) -> Vec<(Base, WithoutSteps)> {
        let bases = self.rows.bases().zip(self.held).enumerate();
        let reason = |(at, (base, held))| {
            let reason = match held {
                Held::Settled => return None,
                Held::By(row) if row == distinct(self.rows.row(at)) => return None,
                Held::By(_) => WithoutSteps::NoElection,
                Held::Blocked(reason) => reason,
            };
            Some((self.plan.base(base), reason))
        };
        bases.filter_map(reason).collect()
    }

    /// Finds the bases that can't change. Returns the changes of bases that have nothing to copy,
    /// with all their services after the plan.
    fn starts(&mut self, requests: &Requests) -> Vec<BaseChange> {
        let has_copies = self.plan.has_copies();
        let is_start =
            |held: &Held| matches!(held, Held::By(row) if !has_copies || requests.live(row) == 0);
        let (starts, others): (Vec<_>, Vec<_>) =
            (0..self.held.len()).partition(|&at| is_start(&self.held[at]));
        let mut last = self.rows.clone();
        for &change in &self.plan.changes {
            last.change(last.position(change.base), change);
        }
        // A base that can't reach its last row doesn't begin to change.
        for at in others {
            let row = distinct(last.row(at));
            if let Held::By(old) = &self.held[at]
                && let Some(reason) = blocked(old, &row, requests)
            {
                self.held[at] = Held::Blocked(reason);
            }
        }
        let bases: Vec<_> = self.rows.bases().collect();
        let mut asked = BTreeSet::new();
        let mut base_changes = Vec::new();
        for at in starts {
            let Held::By(old) = std::mem::replace(&mut self.held[at], Held::Settled) else {
                continue;
            };
            let mut new = distinct(last.row(at));
            let is_missing = old.is_empty();
            if is_missing && requests.live(&new) > 0 {
                new.retain(|&name| requests.is_up(name));
            }
            let reason = if has_copies {
                blocked(&old, &new, requests)
            } else {
                (!requests.has_quorum(&new)).then_some(WithoutSteps::NoElection)
            };
            if let Some(reason) = reason {
                self.held[at] = Held::Blocked(reason);
                continue;
            }
            // A service loads all its bases at once, so missing bases need one request per service.
            // A base that starts empty needs a request on each service, since that also creates it.
            let is_asked =
                |name: &usize| requests.is_up(*name) && (!is_missing || asked.insert(*name));
            let loaders = new.iter().copied().filter(is_asked).collect();
            let way = match requests.live(&old) {
                _ if is_missing => Way::Missing,
                0 => Way::Emptied,
                _ if requests.has_quorum(&old) => Way::Elected,
                live if live >= old.len() / 2 => Way::Restored,
                _ => Way::Emptied,
            };
            let base = self.plan.base(bases[at]);
            base_changes.push(BaseChange { base, way, old, new, loaders, has_copies });
        }
        base_changes
    }

    /// The change that brings a base from its state in the cluster to its state in the plan. `None`
    /// if it has to wait, or isn't possible.
    fn base_change(&mut self, at: usize, base: Base, requests: &Requests) -> Option<BaseChange> {
        let Held::By(old) = &mut self.held[at] else { return None };
        let new = distinct(self.rows.row(at));
        let loaders = without(&new, old);
        if let Some(reason) = blocked(old, &new, requests) {
            self.held[at] = Held::Blocked(reason);
            return None;
        }
        let is_elected = requests.has_quorum(old);
        if !requests.has_quorum(&new) || (loaders.is_empty() && !is_elected) {
            return None;
        }
        let way = if is_elected { Way::Elected } else { Way::Restored };
        let old = std::mem::replace(old, new.clone());
        Some(BaseChange { base, way, old, new, loaders, has_copies: true })
    }
}

/// The reason why a base can't change from `old` to `new` services; `None` if it can.
fn blocked(old: &[usize], new: &[usize], requests: &Requests) -> Option<WithoutSteps> {
    let added = without(new, old);
    if let Some(&down) = added.iter().find(|newcomer| !requests.is_up(**newcomer)) {
        return Some(WithoutSteps::down(requests.name(down)));
    }
    if new.is_empty() {
        return Some(WithoutSteps::LastReplica);
    }
    let is_stuck = match requests.live(old) {
        // The replicas that stay are down. They may have the data, so the base waits for them.
        0 => added.len() < new.len(),
        // One more copy is one more voter.
        live => live < old.len() / 2,
    };
    is_stuck.then_some(WithoutSteps::NoElection)
}

/// The services of a row, without repeats.
fn distinct(row: &[usize]) -> Vec<usize> {
    let mut row = row.to_vec();
    row.dedup();
    row
}
