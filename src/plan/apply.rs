//! Applies plans to mappings, and inverts plans.
//!
//! A plan is for one mapping. Applied to another, it could remove replicas that a base doesn't
//! have, or undo changes that were made since. So a plan has the digest of its mapping, and rejects
//! any other before anything changes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use thiserror::Error;

use crate::cluster::{Base, Digits, Topology};
use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::plan::{Change, Origin, Plan};
use crate::util::PlanName;

impl PrefixMapping {
    /// Returns the mapping after a plan.
    ///
    /// Takes a pass over the table for the digest, and `O(replicas)` for each change. Besides the
    /// new mapping, allocates at most 64 bytes per service and 4 KiB, and 2 more bytes per replica
    /// if it resolves service IDs.
    ///
    /// # Errors
    ///
    /// [`ApplyError`] when the plan was made for another mapping, or its changes were edited.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let digits = Digits::try_from(0)?;
    /// let mapping = |text: &str| PrefixMapping::from_json(text, digits);
    /// let (old, new) = (mapping(r#"{"0000": ["a", "b"]}"#)?, mapping(r#"{"0000": ["c", "d"]}"#)?);
    /// let plan = old.diff(&new)?;
    /// assert_eq!(plan.to_string(), "2 moves of 1 base in 2 waves");
    /// assert_eq!(old.apply(&plan)?, new);
    /// assert_eq!(old.apply_waves(&plan, 1)?, mapping(r#"{"0000": ["b", "c"]}"#)?);
    ///
    /// // A plan applies only to its own mapping.
    /// let refused = new.apply(&plan).unwrap_err();
    /// assert!(refused.to_string().starts_with("the plan is for another mapping "));
    /// assert_eq!(new.apply(&plan.inverse())?, old);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn apply(&self, plan: &Plan) -> Result<Self, ApplyError> {
        self.apply_waves(plan, plan.ends.len())
    }

    /// Returns the mapping after the first `waves` waves of a plan. If there are fewer, all are
    /// applied. [`PrefixMapping::apply`] has an example, and takes as long.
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
    /// Returns the topology on which to check the mapping after the plan.
    ///
    /// The drained services of the plan are unavailable there, and all services have the weights of
    /// the plan ([`Plan::weigh`]). [`Plan::weigh`] has an example.
    #[must_use]
    pub fn target(&self, topology: &Topology) -> Topology {
        let drained = self.drained().filter_map(|name| topology.find(name));
        self.weigh(topology).drained(&drained.collect::<Vec<_>>())
    }

    /// Returns the mapping in the names of the plan, if the plan was made for it.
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
    /// [`PrefixMapping::apply`] has an example. To undo a partly completed plan, use
    /// [`Plan::undo_from`].
    ///
    /// The inverse has no [goal](Plan::goal) and no proof. Takes `O(changes + names)`. Besides the
    /// new plan, allocates at most 8 bytes per change, 64 per service, and 4 KiB.
    pub fn inverse(&self) -> Self {
        let mut changes = Vec::with_capacity(self.changes.len());
        let mut ends = Vec::with_capacity(self.ends.len());
        for (wave, &end) in self.ends.iter().enumerate().rev() {
            let start = self.end_of(wave);
            let back = |change: &RawChange<PlanName>| RawChange {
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
            ..Self::of_waves(self.digits, names, changes, ends, digests, Origin::Undo)
        }
    }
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
    #[error("a change removes a replica that base {} doesn't have, so {EDITED}", base.first_prefix())]
    AbsentReplica { base: Base },
    #[error("the plan adds more services or replicas than a mapping can have: make a new plan")]
    TooLarge,
}
