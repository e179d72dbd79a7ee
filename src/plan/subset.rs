//! Some changes of a plan as a plan of their own.

use crate::cluster::Base;
use crate::mapping::PrefixMapping;
use crate::mapping::change::RawChange;
use crate::plan::{ApplyError, Origin, Plan};
use crate::util::{PlanName, distinct_sorted, renumbered};

impl Plan {
    /// Returns the plan without the changes of some bases. `mapping` is the one before the plan.
    ///
    /// The result has no goal and no proof, unless no base is left out. [`Plan::rest_on`] has an
    /// example.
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
        let part = self.without(bases, &mapping);
        Ok(if part.changes.len() < self.changes.len() { part } else { self.clone() })
    }

    /// The plan without some bases, for a mapping that has the names of the plan.
    pub(super) fn without(&self, bases: &[Base], mapping: &PrefixMapping) -> Self {
        let mut is_kept = vec![true; self.digits.count()];
        for base in bases.iter().filter(|base| base.digits() == self.digits) {
            is_kept[base.index()] = false;
        }
        let kept =
            |_, change: RawChange<PlanName>| is_kept[usize::from(change.base)].then_some(change);
        let origin = if self.origin == Origin::Undo { Origin::Undo } else { Origin::Part };
        self.part(kept, (self.before, self.before), origin).leading_from(mapping)
    }

    /// The same changes without a goal and a proof.
    pub(super) fn without_claims(&self) -> Self {
        self.part(|_, change| Some(change), (self.before, self.after), Origin::Part)
    }

    /// Sets the digests of the plan for the mapping `now`, which has the names of the plan.
    pub(super) fn leading_from(mut self, now: &PrefixMapping) -> Self {
        self.before = now.digest();
        let after = now.edit(&self.names, &self.changes);
        self.after = after.map_or(self.before, |after| after.digest());
        self
    }

    /// What `kept` keeps of the changes of the plan, in its waves, with the digests of the mappings
    /// before and after.
    pub(super) fn part(
        &self,
        kept: impl Fn(usize, RawChange<PlanName>) -> Option<RawChange<PlanName>>,
        digests: (u64, u64),
        origin: Origin,
    ) -> Self {
        let (mut changes, mut ends) = (Vec::new(), Vec::new());
        for wave in 0..self.ends.len() {
            let start = changes.len();
            let wave = self.end_of(wave)..self.end_of(wave + 1);
            changes.extend(wave.filter_map(|number| kept(number, self.changes[number])));
            if changes.len() > start {
                ends.push(changes.len());
            }
        }
        let names = used_names(&self.names, &mut changes);
        let bases = changes.iter().map(|change| change.base);
        let starting_empty = bases.filter(|base| self.starting_empty.binary_search(base).is_ok());
        Self {
            starting_empty: distinct_sorted(starting_empty),
            aliases: self.aliases.clone(),
            has_copies: self.has_copies,
            ..Self::of_waves(self.digits, names, changes, ends, digests, origin)
        }
    }
}

/// The names that some changes use. The changes are renumbered from `names` to these.
fn used_names(names: &[Box<str>], changes: &mut [RawChange<PlanName>]) -> Vec<Box<str>> {
    let mut is_used = vec![false; names.len()];
    for name in changes.iter().flat_map(|change| [change.from, change.to]) {
        if let Some(is_used) = is_used.get_mut(name.index()) {
            *is_used = true;
        }
    }
    let (mut used, mut numbers) = (Vec::new(), vec![PlanName::NONE; names.len()]);
    for (at, name) in names.iter().enumerate().filter(|(at, _)| is_used[*at]) {
        numbers[at] = PlanName::new(used.len());
        used.push(name.clone());
    }
    for name in changes.iter_mut().flat_map(|change| [&mut change.from, &mut change.to]) {
        *name = renumbered(name.index(), &numbers, PlanName::NONE);
    }
    used
}
