//! Applies the changes of a plan, which affect many bases at once.
//!
//! Changes refer to the names of their plan. First, names that are new to the mapping are inserted
//! among its names, which keeps each row in order. Then each change keeps its row in order, too.

use std::borrow::Cow;

use super::{PrefixMapping, by_width};
use crate::cluster::Base;
use crate::util::{LIMIT, Limit, MappingIndex, PlanIndex, renumbered};

impl PrefixMapping {
    /// The mapping after some changes, which refer to `names`. `None` if a change removes a replica
    /// that the base does not have, or if the table has no room for the new ones.
    pub(crate) fn edit(
        &self,
        names: &[Box<str>],
        changes: &[RawChange<PlanIndex>],
    ) -> Option<Self> {
        let mut mapping = self.clone();
        // The cached digest belongs to the old rows.
        mapping.digest.take();
        if mapping.names.len() + names.len() > LIMIT {
            // Rebuilding the mapping drops unused names, which may make enough room.
            let no_rows = std::iter::empty::<(Base, [&str; 0])>();
            mapping.try_extend(no_rows).ok()?;
        }

        let usage = NameUsage::new(names.len(), changes);
        let new_names = mapping.new_receivers(names, &usage);
        if mapping.names.len() + new_names.len() > LIMIT {
            return None;
        }
        mapping.insert_names(&new_names);

        // A name that the mapping lacks is `NONE`, and would wrongly match an empty cell.
        let indices: Vec<_> = mapping.indices_of(names).collect();
        if indices.iter().zip(&usage.loses).any(|(index, &loses)| loses && index.is_none()) {
            return None;
        }
        mapping.apply_changes(changes, &indices)?;

        // Both widening and removals can leave columns that no row uses.
        if mapping.width > self.width || usage.has_removals() {
            mapping.narrow();
        }
        mapping.debug_check();
        Some(mapping)
    }

    /// The names of a plan that receive a replica and that the mapping lacks, ascending.
    fn new_receivers<'a>(&self, names: &'a [Box<str>], usage: &NameUsage) -> Vec<&'a str> {
        let mut new_names = Vec::new();
        for (plan_index, mapping_index) in self.indices_of(names).enumerate() {
            if usage.receives[plan_index] && mapping_index.is_none() {
                new_names.push(&*names[plan_index]);
            }
        }
        new_names
    }

    /// The index of each name, or `NONE` if the mapping lacks the name.
    fn indices_of(&self, names: &[Box<str>]) -> impl Iterator<Item = MappingIndex> {
        // Both lists ascend, so the index after the last match is tried before a binary search.
        let mut next = 0;
        names.iter().map(move |name| {
            let is_next = self.names.get(next) == Some(name);
            let found = if is_next { Some(MappingIndex::new(next)) } else { self.index_of(name) };
            let Some(index) = found else { return MappingIndex::NONE };
            next = index.index() + 1;
            index
        })
    }

    /// Applies changes. `indices` has, for each name of the plan, its index in the mapping. `None`
    /// if a change fails.
    fn apply_changes(
        &mut self,
        changes: &[RawChange<PlanIndex>],
        indices: &[MappingIndex],
    ) -> Option<()> {
        let index_of = |name: PlanIndex| renumbered(name.index(), indices, MappingIndex::NONE);
        let mut changes = changes.iter();
        loop {
            // The fast path has a constant width. It applies changes until one doesn't fit its row.
            let table = &mut self.table;
            let unapplied = by_width!(self.width, WIDTH => {
                let rows = table.as_chunks_mut::<WIDTH>().0;
                changes.find(|change| {
                    let row = &mut rows[usize::from(change.base)];
                    !replace_in_narrow_row(row, index_of(change.from), index_of(change.to))
                })
            }, else changes.next());

            // The slow path can widen the table, so the fast path has to start anew after it.
            let Some(change) = unapplied else { return Some(()) };
            self.replace_cell(change.base.into(), index_of(change.from), index_of(change.to))?;
        }
    }

    /// Replaces a name or an empty cell of a base. `None` if the base does not have the name, or if
    /// the table has no room.
    fn replace_cell(&mut self, base: usize, from: MappingIndex, to: MappingIndex) -> Option<()> {
        let row = &mut self.table[base * self.width..][..self.width];
        if replace_in_row(row, from, to) {
            return Some(());
        }
        if from.is_some() {
            return None;
        }

        // The change adds a replica to a full row.
        let max_width = Limit::Replicas.max();
        if self.width >= max_width {
            return None;
        }
        // Doubling avoids a copy of the table for each added replica. `narrow` trims the rest.
        self.widen(usize::clamp(2 * self.width, 1, max_width));
        self.replace_cell(base, from, to)
    }

    /// Drops the cells that no row uses. Wide rows take memory, and make each pass slower.
    fn narrow(&mut self) {
        let old_width = self.width;
        if self.rows().any(|row| row.len() == old_width) {
            return;
        }
        let new_width = self.rows().map(<[MappingIndex]>::len).max().unwrap_or_default();

        // Cells only move towards the front, so none is overwritten before it is read.
        for base in 0..self.num_bases() {
            for column in 0..new_width {
                self.table[base * new_width + column] = self.table[base * old_width + column];
            }
        }
        self.table.truncate(self.num_bases() * new_width);
        self.table.shrink_to_fit();
        self.width = new_width;
    }

    /// Makes room for rows of `width` names.
    pub(super) fn widen(&mut self, width: usize) {
        if width > self.width {
            self.table = self.widened(width).into_owned();
            self.width = width;
        }
    }

    /// The table with rows of at least `width` cells.
    pub(crate) fn widened(&self, width: usize) -> Cow<'_, [MappingIndex]> {
        if width <= self.width {
            return Cow::Borrowed(&self.table);
        }
        let mut table = vec![MappingIndex::NONE; width * self.num_bases()];
        let old_rows = self.table.chunks_exact(self.width.max(1));
        for (row, old_row) in table.chunks_exact_mut(width).zip(old_rows) {
            row[..old_row.len()].copy_from_slice(old_row);
        }
        Cow::Owned(table)
    }
}

/// For each name of a plan, whether its service receives a replica, and whether it loses one.
///
/// Each list has an extra flag at its end for `PlanIndex::NONE`, so setting a flag needs no branch.
struct NameUsage {
    receives: Vec<bool>,
    loses: Vec<bool>,
}

impl NameUsage {
    fn new(num_names: usize, changes: &[RawChange<PlanIndex>]) -> Self {
        let mut receives = vec![false; num_names + 1];
        let mut loses = vec![false; num_names + 1];
        for change in changes {
            receives[change.to.index().min(num_names)] = true;
            loses[change.from.index().min(num_names)] = true;
        }
        Self { receives, loses }
    }

    /// Whether a replica is removed without a replacement: its receiver is `NONE`.
    fn has_removals(&self) -> bool {
        self.receives.last() == Some(&true)
    }
}

/// Replaces `from` by `to` in a row, and keeps the row ascending with the empty cells last. Returns
/// whether the row had `from`.
fn replace_in_row(row: &mut [MappingIndex], from: MappingIndex, to: MappingIndex) -> bool {
    let freed = row.partition_point(|&cell| cell < from);
    if row.get(freed) != Some(&from) {
        return false;
    }
    // `to` belongs before the cell `successor`. The cells in between move towards the freed cell.
    let successor = row.partition_point(|&cell| cell < to);
    if freed < successor {
        row.copy_within(freed + 1..successor, freed);
        row[successor - 1] = to;
    } else {
        row.copy_within(successor..freed, successor + 1);
        row[successor] = to;
    }
    true
}

/// Like [`replace_in_row`], for a row of few cells, where visiting each is faster than a binary
/// search.
#[inline]
fn replace_in_narrow_row<const WIDTH: usize>(
    row: &mut [MappingIndex; WIDTH],
    from: MappingIndex,
    to: MappingIndex,
) -> bool {
    let Some(mut gap) = row.iter().position(|&cell| cell == from) else { return false };
    // The gap moves right past smaller names, or left past greater ones, until `to` fits into it.
    while gap + 1 < WIDTH && row[gap + 1] < to {
        row[gap] = row[gap + 1];
        gap += 1;
    }
    while gap > 0 && row[gap - 1] > to {
        row[gap] = row[gap - 1];
        gap -= 1;
    }
    row[gap] = to;
    true
}

/// A replica that is added, removed or moved to another service.
///
/// `N` is the index of a service: `TaskIndex` in the planner, and [`PlanIndex`] in a plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RawChange<N> {
    /// The index of the base.
    pub(crate) base: u16,
    /// The service that loses the replica, or none.
    pub(crate) from: N,
    /// The service that gets the replica, or none.
    pub(crate) to: N,
}

impl<N> RawChange<N> {
    /// The same change with other indices for its services.
    #[inline]
    pub(crate) fn map<M>(self, index: impl Fn(N) -> M) -> RawChange<M> {
        RawChange { base: self.base, from: index(self.from), to: index(self.to) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::Digits;

    #[test]
    fn what_a_base_does_not_have_is_not_taken_from_a_hole() {
        let digits = Digits::try_from(1).unwrap();
        let rows = digits.bases().zip([&["a", "b"][..], &["b"]]);
        let mapping = PrefixMapping::from_rows(digits, rows).unwrap();
        let names = ["a", "c", "x"].map(Box::from);
        let edit = |base, from| {
            let change = RawChange { base, from: PlanIndex::new(from), to: PlanIndex::new(1) };
            mapping.edit(&names, &[change]).is_some()
        };
        assert_eq!([edit(0, 0), edit(1, 0), edit(1, 2)], [true, false, false]);
    }

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn a_row_stays_in_order_whatever_its_width(
            numbers in prop::collection::btree_set(0..40_usize, 1..20),
            holes in 0..3_usize,
            column in 0..20_usize,
            to in prop::option::of(0..40_usize),
        ) {
            let mut row: Vec<_> = numbers.iter().map(|&n| MappingIndex::new(n)).collect();
            row.extend(vec![MappingIndex::NONE; holes]);
            let column = column % row.len();
            let from = row[column];
            let to = to.map_or(MappingIndex::NONE, MappingIndex::new);
            let mut wanted = row.clone();
            wanted[column] = to;
            wanted.sort_unstable();
            by_width!(row.len(), WIDTH => {
                let mut row = *row.first_chunk::<WIDTH>().unwrap();
                prop_assert!(!replace_in_narrow_row(&mut row, MappingIndex::new(50), to));
                prop_assert!(replace_in_narrow_row(&mut row, from, to));
                prop_assert_eq!(&row[..], &wanted[..]);
            }, else {});
            prop_assert!(replace_in_row(&mut row, from, to));
            prop_assert_eq!(&row, &wanted);
            prop_assert!(!replace_in_row(&mut row, MappingIndex::new(50), to));
            prop_assert_eq!(row, wanted);
        }
    }

    #[test]
    fn a_table_is_narrow_again_after_an_undone_plan() {
        let digits = Digits::new(1).unwrap();
        let mapping = |row: &'static [&str]| {
            PrefixMapping::from_rows(digits, digits.bases().zip([row, &["a", "b"]])).unwrap()
        };
        let narrow = mapping(&["a"]);
        let wide = mapping(&["a", "b", "c", "d"]);
        let plan = narrow.diff(&wide, None).unwrap();
        assert_eq!(narrow.apply(&plan).unwrap().width(), 4);
        assert_eq!(wide.apply(&plan.inverse()).unwrap().width(), 2);
    }
}
