//! Turns the rows of a solved flow into the ordered changes of each base.

use itertools::Itertools;

use crate::mapping::{PrefixMapping, RawChange};
use crate::planner::flow::{Bases, Changed};
use crate::planner::sequence::Sequencer;
use crate::planner::task::Task;
use crate::proof::Role;
use crate::util::{MappingIndex, TaskIndex};

impl Task<'_> {
    /// The changes of all bases, in an order that breaks no rule that a base keeps.
    pub(crate) fn changes(&self, bases: &Bases<'_>) -> Vec<RawChange<TaskIndex>> {
        let mut sequencer = Sequencer::new(self.free_caps(), &self.topology);
        let mut changes = Vec::new();
        let mut has = Vec::new();
        let mut wants = Vec::new();
        for (index, changed) in bases.all_changed() {
            let base = u16::try_from(index).expect("at most 65,536 bases");
            match changed {
                Changed::Nowhere => {}
                Changed::Cell(cell) => {
                    let cell = usize::from(cell);
                    let old_name = self.mapping.cells(index).get(cell).copied();
                    let from = self.ids.id(old_name.unwrap_or(MappingIndex::NONE));
                    let to = TaskIndex::from(bases.row(index)[cell]);
                    // A path may have returned the cell to its old service.
                    if from != to {
                        changes.push(RawChange { base, from, to });
                    }
                }
                Changed::Anywhere if self.keeps_dead_peers(bases, index) => {}
                Changed::Anywhere => {
                    has.clear();
                    has.extend(self.mapping.row(index).iter().map(|&name| self.ids.id(name)));
                    self.find_wanted(bases, index, &has, &mut wants);
                    sequencer.add(base, &has, &wants, |id| self.roles.stays(id), &mut changes);
                }
            }
        }
        changes
    }

    /// Whether a base is short, and keeps its services. It then keeps those that are down too.
    #[inline]
    fn keeps_dead_peers(&self, bases: &Bases<'_>, base: usize) -> bool {
        self.bounds.short.replicas(base).is_some()
            && bases.moves(base) == 0
            && bases.lost(base).next().is_none()
    }

    /// The changes that lead to the mapping `after`, which names services by address. They are in
    /// an order that breaks no rule that a base keeps.
    pub(crate) fn changes_to(&self, after: &PrefixMapping) -> Vec<RawChange<TaskIndex>> {
        let after_ids: Vec<TaskIndex> = after.names().map(|name| self.id(name)).collect();
        let mut sequencer = Sequencer::new(self.free_caps(), &self.topology);
        let mut changes = Vec::new();
        let mut has = Vec::new();
        let mut wants = Vec::new();
        let rows = self.mapping.rows().zip(after.rows());
        for (base, (row_before, row_after)) in (0..=u16::MAX).zip(rows) {
            has.clear();
            has.extend(row_before.iter().map(|&name| self.ids.id(name)));
            wants.clear();
            wants.extend(row_after.iter().map(|name| after_ids[name.index()]));
            let differs = has.len() != wants.len() || wants.iter().any(|id| !has.contains(id));
            if differs {
                sequencer.add(base, &has, &wants, |id| self.roles.stays(id), &mut changes);
            }
        }
        changes
    }

    /// The same changes for the preceding bases, if all bases are alike and the result would look like
    /// a mapping with fewer digits. Other mappings have too little order for this to happen by chance.
    pub(super) fn with_evident_digits(
        &self,
        mut changes: Vec<RawChange<TaskIndex>>,
    ) -> Vec<RawChange<TaskIndex>> {
        if changes.is_empty()
            || !self.mapping.rows().all_equal()
            || self.roles.frozen().next().is_some()
        {
            return changes;
        }
        let (names, numbered) = self.number_names(changes.clone());
        if self.mapping.edit(&names, &numbered).is_some_and(|after| after.seems_coarser()) {
            let last = u16::try_from(self.mapping.num_bases() - 1).expect("at most 65,536 bases");
            for change in &mut changes {
                change.base = change.base.checked_sub(1).unwrap_or(last);
            }
            changes.sort_by_key(|change| change.base);
        }
        changes
    }

    /// Sets `wants` to the services of a base after the plan, possibly with repeats. `has` lists
    /// its services before the plan.
    #[inline]
    fn find_wanted(
        &self,
        bases: &Bases<'_>,
        base: usize,
        has: &[TaskIndex],
        wants: &mut Vec<TaskIndex>,
    ) {
        wants.clear();
        let placed = bases.row(base).iter().filter(|place| place.is_some());
        wants.extend(placed.map(|&place| TaskIndex::from(place)));
        // Fixed replicas on unknown services have no place, so the row lacks them.
        wants.extend(has.iter().filter(|&&id| self.roles.role(id) == Role::Fixed));

        // If the bands are within reach, every base has room for all its replicas.
        if self.may_miss_bands
            && !self.roles.is_decommission
            && self.bounds.short.replicas(base).is_none()
        {
            self.keep_leaving(bases, base, wants);
        }
    }

    /// Adds leaving replicas to the wanted services of a base that would otherwise have fewer than
    /// before. This happens if it has no room for new ones.
    ///
    /// Any copy is better than none: a service with score 0 still works, and one that is down may
    /// return. The possible sets of services form a matroid, so this greedy choice keeps as many as
    /// any other.
    fn keep_leaving(&self, bases: &Bases<'_>, base: usize, wants: &mut Vec<TaskIndex>) {
        let counts = self.counts(base);
        let least = counts.all.min(self.replicas.into());
        let least_up = counts.least_up(self.replicas.into());
        wants.sort_unstable();
        wants.dedup();

        let mut leaving: Vec<_> = self.ids_with(base, Role::Leaving).collect();
        // Only a replica that is up counts for the quorum. Known services come before unknown names.
        leaving.sort_by_key(|&id| (!self.caps.is_up(id), id));
        for id in leaving {
            let up = wants.iter().filter(|&&other| self.caps.is_up(other)).count();
            let is_needed_up = up < least_up && self.caps.is_up(id);
            let is_needed = wants.len() < least || is_needed_up;
            if is_needed && self.fits_with(bases, base, wants, id) {
                wants.push(id);
            }
        }
    }

    /// Whether a base with replicas on `others` may also have one on the service `id`.
    fn fits_with(
        &self,
        bases: &Bases<'_>,
        base: usize,
        others: &[TaskIndex],
        id: TaskIndex,
    ) -> bool {
        let place = self.ids.place(id);
        // An unknown service is in no domain.
        if place.is_none() {
            return true;
        }
        let places = others.iter().map(|&other| self.ids.place(other));
        bases.allows_with(base, &places.filter(|place| place.is_some()), place, &self.caps)
    }
}
