//! Applies the changes of a plan, which affect many bases at once.
//!
//! Changes refer to the names of their plan. First, names that are new to the mapping are inserted
//! among its names, which keeps each row in order. Then each change keeps its row in order, too.

use std::borrow::Cow;

use super::{PrefixMapping, TABLE_LIMIT, by_width};
use crate::cluster::Base;
use crate::util::{LIMIT, MappingIndex, PlanIndex, renumbered};

impl PrefixMapping {
    /// The mapping after some changes, which refer to `names`. `None` if a change removes a replica
    /// that the base does not have, or if the table has no room for the new ones.
    pub(crate) fn edit(
        &self,
        names: &[Box<str>],
        changes: &[RawChange<PlanIndex>],
    ) -> Option<Self> {
        let mut mapping = self.clone();
        mapping.digest.take();
        if mapping.names.len() + names.len() > LIMIT {
            // Rebuilding the mapping drops unused names, which may make enough room.
            mapping.try_extend(std::iter::empty::<(Base, [&str; 0])>()).ok()?;
        }
        // The extra flag is for `PlanIndex::NONE`. In `is_added`, it means that a replica is
        // removed without a replacement.
        let [mut is_added, mut is_removed] =
            [vec![false; names.len() + 1], vec![false; names.len() + 1]];
        for change in changes {
            is_added[change.to.index().min(names.len())] = true;
            is_removed[change.from.index().min(names.len())] = true;
        }
        let all = names.iter().zip(&is_added).zip(mapping.numbers_of(names));
        let new = all.filter(|((_, is_added), number)| **is_added && number.is_none());
        let new: Vec<&str> = new.map(|((name, _), _)| &**name).collect();
        if mapping.names.len() + new.len() > LIMIT {
            return None;
        }
        mapping.insert_names(&new);
        let numbers: Vec<_> = mapping.numbers_of(names).collect();
        // A name that the mapping lacks is `NONE`, and would wrongly match an empty cell.
        if numbers.iter().zip(is_removed).any(|(it, is_removed)| is_removed && it.is_none()) {
            return None;
        }
        mapping.replace_all(changes, &numbers)?;
        if mapping.width > self.width || is_added[names.len()] {
            mapping.narrow();
        }
        mapping.debug_check();
        Some(mapping)
    }

    /// The index of each name, or none if the mapping lacks the name. Both lists ascend, so the
    /// next index is tried before a binary search.
    fn numbers_of(&self, names: &[Box<str>]) -> impl Iterator<Item = MappingIndex> {
        let mut next = 0;
        names.iter().map(move |name| {
            let is_next = self.names.get(next) == Some(name);
            let number = if is_next { Some(MappingIndex::new(next)) } else { self.name_of(name) };
            number.inspect(|number| next = number.index() + 1).unwrap_or(MappingIndex::NONE)
        })
    }

    /// Applies changes. `numbers` has, for each name of the plan, its number in the mapping. `None`
    /// if one of them fails.
    fn replace_all(
        &mut self,
        changes: &[RawChange<PlanIndex>],
        numbers: &[MappingIndex],
    ) -> Option<()> {
        let number = |name: PlanIndex| renumbered(name.index(), numbers, MappingIndex::NONE);
        let mut changes = changes.iter();
        loop {
            // The width is constant until a row has no room. `set_cell` then widens the table.
            let table = &mut self.table;
            let left = by_width!(self.width, WIDTH => {
                let rows = table.as_chunks_mut::<WIDTH>().0;
                changes.find(|change| {
                    let row = &mut rows[usize::from(change.base)];
                    !exchange_in(row, number(change.from), number(change.to))
                })
            }, else changes.next());
            let Some(change) = left else { return Some(()) };
            self.set_cell(change.base.into(), number(change.from), number(change.to))?;
        }
    }

    /// Replaces a name or an empty cell of a base. `None` if the base does not have it, or if the
    /// table has no room.
    fn set_cell(&mut self, base: usize, from: MappingIndex, to: MappingIndex) -> Option<()> {
        let row = &mut self.table[base * self.width..][..self.width];
        if exchange(row, from, to) {
            return Some(());
        }
        if from.is_some() || self.width >= TABLE_LIMIT / self.num_bases() {
            return None;
        }
        let most = TABLE_LIMIT / self.num_bases();
        // Doubling avoids a copy of the table for each added replica. `narrow` trims the rest.
        self.widen(usize::clamp(2 * self.width, 1, most));
        self.set_cell(base, from, to)
    }

    /// Drops the cells that no row uses. Wide rows take memory, and make each pass slower.
    fn narrow(&mut self) {
        let old = self.width;
        if self.rows().any(|row| row.len() == old) {
            return;
        }
        let new = self.rows().map(<[MappingIndex]>::len).max().unwrap_or_default();
        // Cells only move towards the front, so none is overwritten before it is read.
        for base in 0..self.num_bases() {
            for cell in 0..new {
                self.table[base * new + cell] = self.table[base * old + cell];
            }
        }
        self.table.truncate(self.num_bases() * new);
        self.table.shrink_to_fit();
        self.width = new;
    }

    /// Makes room for rows of `width` names.
    pub(super) fn widen(&mut self, width: usize) {
        if width > self.width {
            (self.table, self.width) = (self.widened(width).into_owned(), width);
        }
    }

    /// The table with rows of at least `width` cells.
    pub(crate) fn widened(&self, width: usize) -> Cow<'_, [MappingIndex]> {
        if width <= self.width {
            return Cow::Borrowed(&self.table);
        }
        let mut table = vec![MappingIndex::NONE; width * self.num_bases()];
        let old = self.table.chunks_exact(self.width.max(1));
        for (row, old) in table.chunks_exact_mut(width).zip(old) {
            row[..old.len()].copy_from_slice(old);
        }
        Cow::Owned(table)
    }
}

/// Replaces `from` by `to` in a row, and keeps the row ascending with the empty cells last. Returns
/// whether the row had `from`.
fn exchange(row: &mut [MappingIndex], from: MappingIndex, to: MappingIndex) -> bool {
    let cell_of =
        |row: &[MappingIndex], name: MappingIndex| row.partition_point(|&cell| cell < name);
    let old = cell_of(row, from);
    if row.get(old) != Some(&from) {
        return false;
    }
    let new = cell_of(row, to);
    if old < new {
        row.copy_within(old + 1..new, old);
        row[new - 1] = to;
    } else {
        row.copy_within(new..old, new + 1);
        row[new] = to;
    }
    true
}

/// Like [`exchange`], for a row of few cells, where visiting each is faster than a binary search.
#[inline]
fn exchange_in<const WIDTH: usize>(
    row: &mut [MappingIndex; WIDTH],
    from: MappingIndex,
    to: MappingIndex,
) -> bool {
    let Some(mut at) = row.iter().position(|&cell| cell == from) else { return false };
    while at + 1 < WIDTH && row[at + 1] < to {
        row[at] = row[at + 1];
        at += 1;
    }
    while at > 0 && row[at - 1] > to {
        row[at] = row[at - 1];
        at -= 1;
    }
    row[at] = to;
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
            let (from, to) = (PlanIndex::new(from), PlanIndex::new(1));
            mapping.edit(&names, &[RawChange { base, from, to }]).is_some()
        };
        assert_eq!([edit(0, 0), edit(1, 0), edit(1, 2)], [true, false, false]);
    }

    proptest! {
        #[test]
        fn a_row_stays_in_order_whatever_its_width(
            numbers in prop::collection::btree_set(0..40_usize, 1..20),
            holes in 0..3_usize,
            at in 0..20_usize,
            to in prop::option::of(0..40_usize),
        ) {
            let mut row: Vec<_> = numbers.iter().map(|&n| MappingIndex::new(n)).collect();
            row.extend(vec![MappingIndex::NONE; holes]);
            let (from, to) = (row[at % row.len()], to.map_or(MappingIndex::NONE, MappingIndex::new));
            let mut wanted = row.clone();
            wanted[at % row.len()] = to;
            wanted.sort_unstable();
            by_width!(row.len(), WIDTH => {
                let mut row = *row.first_chunk::<WIDTH>().unwrap();
                prop_assert!(!exchange_in(&mut row, MappingIndex::new(50), to));
                prop_assert!(exchange_in(&mut row, from, to));
                prop_assert_eq!(&row[..], &wanted[..]);
            }, else {});
            prop_assert!(exchange(&mut row, from, to));
            prop_assert_eq!(&row, &wanted);
            prop_assert!(!exchange(&mut row, MappingIndex::new(50), to));
            prop_assert_eq!(row, wanted);
        }
    }

    #[test]
    fn a_table_is_narrow_again_after_an_undone_plan() {
        let digits = Digits::new(1).unwrap();
        let mapping = |row: &'static [&str]| {
            PrefixMapping::from_rows(digits, digits.bases().zip([row, &["a", "b"]])).unwrap()
        };
        let (narrow, wide) = (mapping(&["a"]), mapping(&["a", "b", "c", "d"]));
        let plan = narrow.diff(&wide).unwrap();
        assert_eq!(narrow.apply(&plan).unwrap().width(), 4);
        assert_eq!(wide.apply(&plan.inverse()).unwrap().width(), 2);
    }
}
