//! Applies a plan to a mapping, and derives its inverse and its subsets.
//!
//! A plan is for one mapping. Applied to another, it could remove replicas that a base doesn't
//! have, or undo changes that were made since. So a plan has the digest of its mapping, and rejects
//! any other before anything changes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use thiserror::Error;

use super::{Change, Origin, Plan};
use crate::cluster::{Base, Digits};
use crate::mapping::{PrefixMapping, RawChange};
use crate::util::{PlanIndex, distinct_sorted, renumbered};

/// # Apply, diff, replace
impl PrefixMapping {
    /// Returns the mapping after a plan.
    ///
    /// The guide has an [example](crate::guide::recipes#apply-and-undo-a-plan).
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping, or its changes were edited.
    pub fn apply(&self, plan: &Plan) -> Result<Self, ApplyError> {
        self.apply_waves(plan, plan.ends.len())
    }

    /// Returns the mapping after the first `waves` waves of a plan. If there are fewer, all are
    /// applied.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping, or its changes were edited.
    pub fn apply_waves(&self, plan: &Plan, waves: usize) -> Result<Self, ApplyError> {
        let mapping = plan.accept(self)?;
        let changes = &plan.changes[..plan.end_of(waves)];
        mapping.edit(&plan.names, changes).ok_or_else(|| plan.explain_failed_edit(&mapping))
    }
}

impl Plan {
    /// Checks that the plan was made for a mapping. Returns the mapping with the names of the plan:
    /// addresses in place of service IDs.
    pub(crate) fn accept<'a>(
        &self,
        mapping: &'a PrefixMapping,
    ) -> Result<Cow<'a, PrefixMapping>, ApplyError> {
        let mapping = mapping.renamed(&self.aliases);
        let (wanted, found) = (self.before, mapping.digest());
        if wanted != found {
            return Err(ApplyError(Mismatch::OtherMapping { wanted, found }));
        }
        if self.digits != mapping.digits() {
            return Err(ApplyError(Mismatch::Digits {
                plan: self.digits,
                mapping: mapping.digits(),
            }));
        }
        Ok(mapping)
    }

    /// Finds out why the changes can't be applied to a mapping that has the right digest.
    fn explain_failed_edit(&self, mapping: &PrefixMapping) -> ApplyError {
        let mut rows = BTreeMap::<_, Vec<_>>::new();
        for Change { base, from, to } in self.changes() {
            let row = rows.entry(base).or_insert_with(|| mapping.services_of(base).collect());
            match row.iter().position(|&name| Some(name) == from) {
                Some(at) => _ = row.swap_remove(at),
                None if from.is_some() => return ApplyError(Mismatch::AbsentReplica { base }),
                None => {}
            }
            row.extend(to);
        }
        ApplyError(Mismatch::TooLarge)
    }

    /// Returns the plan that undoes this one, the last wave first.
    ///
    /// To undo a partly completed plan, use [`Plan::undo_from`].
    ///
    /// The inverse has no [goal](Plan::goal) and no proof. Takes `O(changes + names)`. Besides the
    /// new plan, allocates at most 8 bytes per change, 64 per service, and 4 KiB.
    pub fn inverse(&self) -> Self {
        let mut changes = Vec::with_capacity(self.changes.len());
        let mut ends = Vec::with_capacity(self.ends.len());
        for (wave, &end) in self.ends.iter().enumerate().rev() {
            let start = self.end_of(wave);
            let back = |change: &RawChange<PlanIndex>| RawChange {
                from: change.to,
                to: change.from,
                ..*change
            };
            changes.extend(self.changes[start..end].iter().map(back));
            ends.push(changes.len());
        }
        let (names, digests) = (self.names.clone(), (self.after, self.before));
        Self {
            aliases: self.aliases.clone(),
            has_copies: self.has_copies,
            ..Self::from_waves(self.digits, names, changes, ends, digests, Origin::Undo)
        }
    }

    /// Returns the plan without the changes of some bases. `mapping` is the one before the plan.
    ///
    /// The result has no goal and no proof, unless no base is left out.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping.
    pub fn without_bases(
        &self,
        mapping: &PrefixMapping,
        bases: &[Base],
    ) -> Result<Self, ApplyError> {
        let mapping = self.accept(mapping)?;
        let subset = self.without(bases, &mapping);
        Ok(if subset.changes.len() < self.changes.len() { subset } else { self.clone() })
    }

    /// Like [`Plan::without_bases`], for a mapping that already has the names of the plan.
    pub(super) fn without(&self, bases: &[Base], mapping: &PrefixMapping) -> Self {
        let mut is_kept = vec![true; self.digits.count()];
        for base in bases.iter().filter(|base| base.digits() == self.digits) {
            is_kept[base.index()] = false;
        }
        let kept = |at: usize| Some(self.changes[at]).filter(|it| is_kept[usize::from(it.base)]);
        let origin = if self.origin == Origin::Undo { Origin::Undo } else { Origin::Part };
        self.subset(kept, (self.before, self.before), origin).rebased_on(mapping)
    }

    /// Recomputes both digests, so that the plan applies to `now`. This mapping must already have
    /// the names of the plan.
    pub(super) fn rebased_on(mut self, now: &PrefixMapping) -> Self {
        self.before = now.digest();
        let after = now.edit(&self.names, &self.changes);
        self.after = after.map_or(self.before, |after| after.digest());
        self
    }

    /// A plan with some changes of this one, in the same waves. `kept` gets the index of each
    /// change, and returns the part of it to keep, if any. `digests` are those of the mappings
    /// before and after the new plan.
    pub(super) fn subset(
        &self,
        kept: impl Fn(usize) -> Option<RawChange<PlanIndex>>,
        digests: (u64, u64),
        origin: Origin,
    ) -> Self {
        let (mut changes, mut ends) = (Vec::new(), Vec::new());
        for wave in 0..self.ends.len() {
            let start = changes.len();
            let wave = self.end_of(wave)..self.end_of(wave + 1);
            changes.extend(wave.filter_map(&kept));
            if changes.len() > start {
                ends.push(changes.len());
            }
        }
        let names = used_names(&self.names, &mut changes);
        let bases = changes.iter().map(|change| change.base);
        let starting_empty = bases.filter(|&base| self.starts_empty(base));
        Self {
            starting_empty: distinct_sorted(starting_empty),
            aliases: self.aliases.clone(),
            has_copies: self.has_copies,
            ..Self::from_waves(self.digits, names, changes, ends, digests, origin)
        }
    }
}

/// Returns the names that the changes use, and renumbers the changes to refer to these.
fn used_names(names: &[Box<str>], changes: &mut [RawChange<PlanIndex>]) -> Vec<Box<str>> {
    let mut is_used = vec![false; names.len()];
    for name in changes.iter().flat_map(|change| [change.from, change.to]) {
        if let Some(is_used) = is_used.get_mut(name.index()) {
            *is_used = true;
        }
    }
    let (mut used, mut numbers) = (Vec::new(), vec![PlanIndex::NONE; names.len()]);
    for (at, name) in names.iter().enumerate().filter(|(at, _)| is_used[*at]) {
        numbers[at] = PlanIndex::new(used.len());
        used.push(name.clone());
    }
    for name in changes.iter_mut().flat_map(|change| [&mut change.from, &mut change.to]) {
        *name = renumbered(name.index(), &numbers, PlanIndex::NONE);
    }
    used
}

/// The error for a plan that doesn't fit a mapping.
///
/// Either the plan was made for another mapping, or its file was edited so that its changes are
/// impossible. The message says which.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error(transparent)]
pub struct ApplyError(Mismatch);

const EDITED: &str = "the plan was edited or damaged: use the original file, or make a new plan";

/// In all cases but the first, the mapping has the digest that the plan asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
enum Mismatch {
    #[error(
        "the plan is for another mapping ({wanted:016x}, not {found:016x}): use the mapping that \
         it was made for, or make a new plan"
    )]
    OtherMapping { wanted: u64, found: u64 },
    #[error("\"digits\" is {plan} in the plan, but {mapping} in its mapping, so {EDITED}")]
    Digits { plan: Digits, mapping: Digits },
    #[error(
        "a change removes a replica that base {} doesn't have, so {EDITED}",
        base.first_prefix()
    )]
    AbsentReplica { base: Base },
    #[error("the plan adds more services or replicas than a mapping can have: make a new plan")]
    TooLarge,
}
