//! Applies a plan to a mapping, and derives its inverse and its subsets.
//!
//! A plan is for one mapping. Applied to another, it could remove replicas that a base doesn't
//! have, or undo changes that were made since. So a plan has the digest of its mapping, and rejects
//! any other before anything changes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use thiserror::Error;

use super::schedule::Schedule;
use super::{Change, Digests, Origin, Plan};
use crate::cluster::{Base, Digits};
use crate::mapping::{PrefixMapping, RawChange};
use crate::util::{PlanIndex, distinct_sorted, renumbered};

/// # Apply and diff
impl PrefixMapping {
    /// Returns the mapping after a plan.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping, or its changes were edited.
    ///
    /// # Examples
    ///
    /// The result is a new mapping, which the plan doesn't fit:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.decommission(&cluster, ["s4"], &DecommissionOptions::new(rules))?;
    /// let after = mapping.apply(&plan)?;
    /// assert_eq!(mapping.managed_bases("s4").count(), 12);
    /// assert_eq!(after.managed_bases("s4").count(), 0);
    /// assert!(after.apply(&plan).is_err());
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    ///
    /// So the compiler warns if you drop the result:
    ///
    /// ```compile_fail
    /// #![deny(unused_must_use)]
    /// let mapping = meta0::PrefixMapping::new(meta0::Digits::MAX);
    /// mapping.apply(&mapping.diff(&mapping, None)?)?;
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn apply(&self, plan: &Plan) -> Result<Self, ApplyError> {
        self.apply_waves(plan, plan.ends.len())
    }

    /// Returns the mapping after the first `waves` waves of a plan. If there are fewer, all are
    /// applied.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping, or its changes were edited.
    ///
    /// # Examples
    ///
    /// Two moves of one base take two waves. This is the mapping between them:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["a", "b"]}"#, Digits::MAX)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["c", "d"]}"#, Digits::MAX)?;
    /// let plan = old.diff(&new, None)?;
    /// assert_eq!(old.apply_waves(&plan, 1)?.to_json(), r#"{"0000":["b","c"]}"#);
    /// assert_eq!(old.apply_waves(&plan, 2)?, new);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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
        let found = mapping.digest();
        if found != self.before {
            return Err(ApplyError(Mismatch::OtherMapping { wanted: self.before, found }));
        }
        if self.digits != mapping.digits() {
            let mismatch = Mismatch::Digits { plan: self.digits, mapping: mapping.digits() };
            return Err(ApplyError(mismatch));
        }
        Ok(mapping)
    }

    /// Finds out why the changes can't be applied to a mapping that has the right digest.
    fn explain_failed_edit(&self, mapping: &PrefixMapping) -> ApplyError {
        let mut rows = BTreeMap::<_, Vec<_>>::new();
        for Change { base, from, to } in self.changes() {
            let row = rows.entry(base).or_insert_with(|| mapping.services_of(base).collect());
            if let Some(leaver) = from {
                let Some(cell) = row.iter().position(|&name| name == leaver) else {
                    return ApplyError(Mismatch::AbsentReplica { base });
                };
                row.swap_remove(cell);
            }
            if let Some(receiver) = to {
                row.push(receiver);
            }
        }
        // Each change fits its row, so the mapping has no room for the result.
        ApplyError(Mismatch::TooLarge)
    }

    /// Returns the plan that undoes this one, the last wave first.
    ///
    /// To undo a partly completed plan, use [`Plan::undo_on`].
    ///
    /// The inverse has no [goal](Plan::goal) and no proof. Takes `O(changes + names)`. In addition to the
    /// new plan, allocates at most 8 bytes per change, 64 per service, and 4 KiB.
    ///
    /// # Examples
    ///
    /// The inverse leads back to the first mapping:
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let plan = mapping.decommission(&cluster, ["s4"], &DecommissionOptions::new(rules))?;
    /// let after = mapping.apply(&plan)?;
    /// assert_eq!(after.apply(&plan.inverse())?, mapping);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn inverse(&self) -> Self {
        let reversed = |change: &RawChange<PlanIndex>| RawChange {
            base: change.base,
            from: change.to,
            to: change.from,
        };
        let mut changes = Vec::with_capacity(self.changes.len());
        let mut ends = Vec::with_capacity(self.ends.len());
        for wave in (0..self.ends.len()).rev() {
            changes.extend(self.changes[self.wave_range(wave)].iter().map(reversed));
            ends.push(changes.len());
        }

        let schedule = Schedule { changes, ends };
        let digests = Digests { before: self.after, after: self.before };
        Self {
            aliases: self.aliases.clone(),
            has_copies: self.has_copies,
            base_size: self.base_size,
            ..Self::from_waves(self.digits, self.names.clone(), schedule, digests, Origin::Undo)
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
        if subset.changes.len() == self.changes.len() {
            // Unlike the subset, the plan itself has its goal and its proof.
            return Ok(self.clone());
        }
        Ok(subset)
    }

    /// Like [`Plan::without_bases`], for a mapping that already has the names of the plan.
    pub(super) fn without(&self, bases: &[Base], mapping: &PrefixMapping) -> Self {
        let mut is_kept = vec![true; self.digits.count()];
        for base in bases.iter().filter(|base| base.digits() == self.digits) {
            is_kept[base.index()] = false;
        }
        let kept = |index: usize| {
            let change = self.changes[index];
            is_kept[usize::from(change.base)].then_some(change)
        };
        let origin = if self.origin == Origin::Undo { Origin::Undo } else { Origin::Part };
        self.subset(kept, Digests::UNKNOWN, origin).rebased_on(mapping)
    }

    /// Recomputes both digests, so that the plan applies to `mapping`. This mapping must already
    /// have the names of the plan.
    pub(super) fn rebased_on(mut self, mapping: &PrefixMapping) -> Self {
        self.before = mapping.digest();
        self.after = match mapping.edit(&self.names, &self.changes) {
            Some(after) => after.digest(),
            // The changes don't fit, so the plan can't be applied and leads to no other mapping.
            None => self.before,
        };
        self
    }

    /// A plan with some changes of this one, in the same waves. `kept` gets the index of each
    /// change, and returns the part of the change to keep, if any.
    pub(super) fn subset(
        &self,
        kept: impl Fn(usize) -> Option<RawChange<PlanIndex>>,
        digests: Digests,
        origin: Origin,
    ) -> Self {
        let mut changes = Vec::new();
        let mut ends = Vec::new();
        for wave in 0..self.ends.len() {
            let start = changes.len();
            changes.extend(self.wave_range(wave).filter_map(&kept));
            // A plan has no empty waves.
            if changes.len() > start {
                ends.push(changes.len());
            }
        }

        let names = used_names(&self.names, &mut changes);
        let bases = changes.iter().map(|change| change.base);
        let starting_empty = distinct_sorted(bases.filter(|&base| self.starts_empty(base)));
        Self {
            starting_empty,
            aliases: self.aliases.clone(),
            has_copies: self.has_copies,
            base_size: self.base_size,
            ..Self::from_waves(self.digits, names, Schedule { changes, ends }, digests, origin)
        }
    }
}

/// Returns the names that the changes use, and renumbers the changes to refer to these.
fn used_names(names: &[Box<str>], changes: &mut [RawChange<PlanIndex>]) -> Vec<Box<str>> {
    let mut is_used = vec![false; names.len()];
    for name in changes.iter().flat_map(|change| [change.from, change.to]) {
        // `PlanIndex::NONE` is out of range.
        if let Some(flag) = is_used.get_mut(name.index()) {
            *flag = true;
        }
    }

    let mut used = Vec::new();
    let mut new_indices = vec![PlanIndex::NONE; names.len()];
    for (old_index, name) in names.iter().enumerate() {
        if is_used[old_index] {
            new_indices[old_index] = PlanIndex::new(used.len());
            used.push(name.clone());
        }
    }

    for change in changes {
        change.from = renumbered(change.from.index(), &new_indices, PlanIndex::NONE);
        change.to = renumbered(change.to.index(), &new_indices, PlanIndex::NONE);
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
