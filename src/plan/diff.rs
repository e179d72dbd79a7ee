//! The plan from one mapping to another.
//!
//! The names of a mapping ascend, and so does each row. The names of both mappings are merged in
//! one pass. Rows still ascend in the merged names, so one pass also compares them.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Range;

use thiserror::Error;

use super::Plan;
use crate::cluster::{Digits, Topology};
use crate::mapping::{PrefixMapping, RawChange};
use crate::util::{LIMIT, MappingIndex, PlanIndex, renumbered};

impl PrefixMapping {
    /// Returns the plan that changes this mapping into another.
    ///
    /// Common replicas stay. The services that lose a base are paired by name with those that get
    /// it, and the rest are removed or added. No plan between the mappings has fewer moves.
    ///
    /// A diff has no rules. So it has no [goal](Plan::goal) and no proof, and between its waves a
    /// base may break a rule that it keeps before and after the plan.
    ///
    /// Names are compared as text. If a mapping may name services by ID, call
    /// [`PrefixMapping::resolve`] on both first.
    ///
    /// The guide has an [example](crate::guide::recipes#compare-two-mappings).
    ///
    /// # Errors
    ///
    /// [`DiffError`] when the two mappings have different digits, or together more names than a
    /// mapping can have.
    pub fn diff(&self, other: &Self) -> Result<Plan, DiffError> {
        self.diff_in_order(other, |_, _| {})
    }

    /// Like [`diff`](Self::diff), for a cluster in which services may be down.
    ///
    /// The services that are down leave each base first, since a run can't replace another service of
    /// the base while they stay. The plan also knows which bases [start empty](Plan::starting_on).
    ///
    /// # Errors
    ///
    /// Those of [`diff`](Self::diff).
    pub fn diff_on(&self, other: &Self, topology: &Topology) -> Result<Plan, DiffError> {
        let plan = self.diff_in_order(other, |names, changes| {
            let is_up = topology.are_up(&topology.locate(names));
            if is_up.contains(&false) {
                changes
                    .chunk_by_mut(|a, b| a.base == b.base)
                    .for_each(|base| down_first(base, &is_up));
            }
        })?;
        Ok(plan.starting_on(self, topology))
    }

    /// `order` gets the names of the plan, and may reorder the changes of each base.
    fn diff_in_order(
        &self,
        other: &Self,
        order: impl FnOnce(&[Box<str>], &mut [RawChange<PlanIndex>]),
    ) -> Result<Plan, DiffError> {
        if self.digits() != other.digits() {
            return Err(DiffError::OtherDigits { old: self.digits(), new: other.digits() });
        }
        let names = merge_names(self.boxed_names(), other.boxed_names());
        if names.len() > LIMIT {
            return Err(DiffError::TooManyNames { count: names.len() });
        }
        let width = self.width().max(other.width());
        let [old, new] = [self, other].map(|mapping| Side {
            cells: mapping.widened(width),
            places: places(mapping.boxed_names(), &names),
        });
        let mut changes = compare(&old, &new, width);
        let names: Vec<_> = names.into_iter().map(Box::from).collect();
        order(&names, &mut changes);
        let plan = Plan::new(self, names, changes, super::Origin::Diff);
        Ok(plan.with_aliases(self.replaced_in_either(other)))
    }
}

/// One of the two mappings: its table, and the index of each of its names among the merged names.
struct Side<'a> {
    cells: Cow<'a, [MappingIndex]>,
    places: Vec<PlanIndex>,
}

impl Side<'_> {
    /// The merged name of a cell. An empty cell has `PlanIndex::NONE`.
    #[inline]
    fn name(&self, cell: MappingIndex) -> PlanIndex {
        renumbered(cell.index(), &self.places, PlanIndex::NONE)
    }

    fn names(&self, row: Range<usize>) -> impl Iterator<Item = PlanIndex> {
        self.cells[row].iter().map(|&cell| self.name(cell))
    }
}

/// The names of both mappings, ascending, without repeats.
#[expect(clippy::stable_sort_primitive, reason = "it merges two runs in one pass")]
fn merge_names<'a>(old: &'a [Box<str>], new: &'a [Box<str>]) -> Vec<&'a str> {
    let mut names: Vec<&str> = old.iter().chain(new).map(AsRef::as_ref).collect();
    names.sort();
    names.dedup();
    names
}

/// The place of each name of `some` in `all`; both ascend.
fn places(some: &[Box<str>], all: &[&str]) -> Vec<PlanIndex> {
    let mut rest = all.iter().enumerate();
    let mut place = |name: &str| {
        let found = rest.find(|(_, other)| **other == name);
        found.expect("all has the names of both, in their order").0
    };
    some.iter().map(|name| PlanIndex::new(place(name))).collect()
}

/// Reorders the services that leave one base. A change without such a service stays at the end.
fn down_first(changes: &mut [RawChange<PlanIndex>], is_up: &[bool]) {
    let mut leaving: Vec<_> = changes.iter().map(|change| change.from).collect();
    leaving.sort_by_key(|name| is_up.get(name.index()) != Some(&false));
    for (change, from) in changes.iter_mut().zip(leaving) {
        change.from = from;
    }
}

/// The changes from one table to another; rows of both have `width` cells.
fn compare(old: &Side<'_>, new: &Side<'_>, width: usize) -> Vec<RawChange<PlanIndex>> {
    let mut changes = Vec::new();
    let mut start = 0;
    while let Some(same) = first_difference(old, new, start) {
        let index = (start + same) / width;
        let row = index * width..(index + 1) * width;
        start = row.end;
        let base = u16::try_from(index).expect("a table has up to 65,536 rows");
        compare_rows(base, old.names(row.clone()), new.names(row), &mut changes);
    }
    changes
}

/// The offset from `start` of the first cell that differs; `None` if all are equal. This loop takes
/// most of the time of a diff, so it runs over cells, not rows.
fn first_difference(old: &Side<'_>, new: &Side<'_>, start: usize) -> Option<usize> {
    let mut cells = old.cells[start..].iter().zip(&new.cells[start..]);
    cells.position(|(&from, &to)| old.name(from) != new.name(to))
}

/// Adds the changes from one row to another. Both ascend, so the first service that loses the base
/// is paired with the first one that gets it. If one row has a name twice and the other once, the
/// second occurrence counts as a difference.
fn compare_rows(
    base: u16,
    mut from: impl Iterator<Item = PlanIndex>,
    mut to: impl Iterator<Item = PlanIndex>,
    changes: &mut Vec<RawChange<PlanIndex>>,
) {
    let (mut removed, mut added) = (changes.len(), changes.len());
    // `PlanIndex::NONE` is greater than all names.
    let mut next_old = || from.next().unwrap_or(PlanIndex::NONE);
    let mut next_new = || to.next().unwrap_or(PlanIndex::NONE);
    let (mut old, mut new) = (next_old(), next_new());
    while (old, new) != (PlanIndex::NONE, PlanIndex::NONE) {
        match old.cmp(&new) {
            Ordering::Equal => (old, new) = (next_old(), next_new()),
            Ordering::Less => {
                change_at(removed, base, changes).from = old;
                (removed, old) = (removed + 1, next_old());
            }
            Ordering::Greater => {
                change_at(added, base, changes).to = new;
                (added, new) = (added + 1, next_new());
            }
        }
    }
}

/// The change at `place`. If this is the end of the list, a blank change is appended first.
fn change_at(
    place: usize,
    base: u16,
    changes: &mut Vec<RawChange<PlanIndex>>,
) -> &mut RawChange<PlanIndex> {
    if place == changes.len() {
        changes.push(RawChange { base, from: PlanIndex::NONE, to: PlanIndex::NONE });
    }
    &mut changes[place]
}

/// The reason why there is no plan between two mappings.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DiffError {
    /// The mappings have different digits.
    #[error("the old mapping has {old} digits, the new one {new}: read both with the same")]
    OtherDigits {
        /// The digits of the old mapping.
        old: Digits,
        /// The digits of the new one.
        new: Digits,
    },
    /// Together, the mappings have more names than one mapping can have.
    #[error("the two mappings name {count} services: at most {LIMIT} fit")]
    TooManyNames {
        /// The number of names.
        count: usize,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All rows of up to 3 out of 4 names, ascending, with repeats.
    fn rows() -> Vec<Vec<usize>> {
        let mut rows = vec![Vec::new()];
        for shorter in 0.. {
            let Some(row) = rows.get(shorter).filter(|row: &&Vec<usize>| row.len() < 3) else {
                return rows;
            };
            let longer = (row.last().copied().unwrap_or(0)..4)
                .map(|name| row.iter().copied().chain([name]).collect());
            rows.extend(longer.collect::<Vec<_>>());
        }
        rows
    }

    fn unmatched(row: &[usize], other: &[usize]) -> Vec<usize> {
        let mut other = other.to_vec();
        let mut left = row.to_vec();
        left.retain(|name| {
            let kept = other.iter().position(|kept| kept == name);
            kept.map(|place| other.swap_remove(place)).is_none()
        });
        left
    }

    #[test]
    fn changes_pair_the_unmatched_names_of_both_rows() {
        let rows = rows();
        assert_eq!(rows.len(), 35);
        for (from, to) in rows.iter().flat_map(|from| rows.iter().map(move |to| (from, to))) {
            let mut changes = Vec::new();
            let name = |&name: &usize| PlanIndex::new(name);
            compare_rows(0, from.iter().map(name), to.iter().map(name), &mut changes);
            let (removed, added) = (unmatched(from, to), unmatched(to, from));
            let at = |left: &[usize], index: usize| left.get(index).map_or(PlanIndex::NONE, name);
            let change =
                |index| RawChange { base: 0, from: at(&removed, index), to: at(&added, index) };
            let wanted: Vec<_> = (0..removed.len().max(added.len())).map(change).collect();
            assert_eq!(changes, wanted, "{from:?} {to:?}");
        }
    }

    #[test]
    fn names_merge_in_order() {
        let [old, new] = [["a", "c"], ["b", "c"]].map(|names| names.map(Box::from));
        let names = merge_names(&old, &new);
        assert_eq!(names, ["a", "b", "c"]);
        let places = [&old, &new].map(|some| places(some, &names));
        assert_eq!(places, [[0, 2], [1, 2]].map(|places| places.map(PlanIndex::new)));
    }
}
