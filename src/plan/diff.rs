//! The plan from one mapping to another.
//!
//! The names of a mapping ascend, and so does each row. The names of both mappings are merged in
//! one pass. Rows still ascend in the merged names, so one pass also compares them.

use std::borrow::Cow;
use std::cmp::{Ordering, Reverse};
use std::ops::Range;

use thiserror::Error;

use super::schedule::layers;
use super::{Origin, Plan};
use crate::cluster::{Digits, Topology};
use crate::mapping::{PrefixMapping, RawChange};
use crate::util::{LIMIT, Limit, MappingIndex, PlanIndex, renumbered};

impl PrefixMapping {
    /// Returns the plan that changes this mapping into another.
    ///
    /// Common replicas stay. The services that lose a base are paired by name with those that get
    /// it, and the rest are removed or added. No plan between the mappings has fewer moves.
    ///
    /// For a plan that is to be carried out, pass the `cluster`. The services that are down then leave each
    /// base first, since a run can't replace another service of the base while they stay. The plan also
    /// knows which bases [start empty](Plan::starting_on). With `None`, all services count as up.
    ///
    /// A diff has no rules. So it has no [goal](Plan::goal) and no proof, and between its waves a
    /// base may break a rule that it keeps before and after the plan.
    ///
    /// Names are compared as text. If a mapping may name services by ID, call
    /// [`PrefixMapping::resolve`] on both first.
    ///
    /// # Errors
    ///
    /// [`DiffError`] when the two mappings have different digits, or together more names than a
    /// mapping can have.
    ///
    /// # Examples
    ///
    /// One base has a move, and another has a removal:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let digits = Digits::try_from(1)?;
    /// let old = PrefixMapping::from_json(r#"{"0000": ["a", "b"], "1000": ["a", "b", "c"]}"#, digits)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["b", "d"], "1000": ["a", "b"]}"#, digits)?;
    /// let changes: Vec<_> = old.diff(&new, None)?.changes().map(|change| change.to_string()).collect();
    /// assert_eq!(changes, ["0000: a -> d", "1000: c -> -"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    ///
    /// Both replicas of a base move. The service `s2` is down, so it leaves first:
    ///
    /// ```
    #[doc = crate::util::example!(hosts)]
    ///
    /// let old = PrefixMapping::from_json(r#"{"0000": ["s1", "s2"]}"#, Digits::try_from(0)?)?;
    /// let new = PrefixMapping::from_json(r#"{"0000": ["s3", "s4"]}"#, Digits::try_from(0)?)?;
    /// let plan = old.diff(&new, &cluster.with_down_named(["s2"])?)?;
    /// let leavers: Vec<_> = plan.changes().filter_map(|change| change.from).collect();
    /// assert_eq!(leavers, ["s2", "s1"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn diff<'a>(
        &self,
        other: &Self,
        cluster: impl Into<Option<&'a Topology>>,
    ) -> Result<Plan, DiffError> {
        let cluster = cluster.into();
        if self.digits() != other.digits() {
            return Err(DiffError::OtherDigits { old: self.digits(), new: other.digits() });
        }
        let names = merge_names(self.boxed_names(), other.boxed_names());
        if names.len() > LIMIT {
            return Err(DiffError::TooManyNames { count: names.len() });
        }

        let width = self.width().max(other.width());
        let old = Side::new(self, width, &names);
        let new = Side::new(other, width, &names);
        let mut changes = compare(&old, &new, width);

        let names: Vec<_> = names.into_iter().map(Box::from).collect();
        if let Some(cluster) = cluster {
            let is_up = cluster.are_up(&cluster.locate(&names));
            if is_up.contains(&false) {
                for changes_of_base in changes.chunk_by_mut(|a, b| a.base == b.base) {
                    down_first(changes_of_base, &is_up);
                }
            }
        }
        let plan = Plan::new(self, names, &changes, &layers(&changes), Origin::Diff)
            .with_aliases(self.replaced_in_either(other));
        Ok(match cluster {
            Some(cluster) => plan.starting_on(self, cluster),
            None => plan,
        })
    }
}

/// One of the two mappings: its table, and the index of each of its names among the merged names.
struct Side<'a> {
    cells: Cow<'a, [MappingIndex]>,
    places: Vec<PlanIndex>,
}

impl<'a> Side<'a> {
    fn new(mapping: &'a PrefixMapping, width: usize, merged_names: &[&str]) -> Self {
        Self { cells: mapping.widened(width), places: places(mapping.boxed_names(), merged_names) }
    }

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

/// The place of each of the `names` among the `merged_names`. Both ascend.
fn places(names: &[Box<str>], merged_names: &[&str]) -> Vec<PlanIndex> {
    // Each search continues where the last one has ended.
    let mut remaining = merged_names.iter().enumerate();
    let mut place_of = |name: &str| {
        let found = remaining.find(|(_, other)| **other == name);
        let (place, _) = found.expect("the merged names have those of both mappings, in order");
        PlanIndex::new(place)
    };
    names.iter().map(|name| place_of(name)).collect()
}

/// Reorders the services that leave one base: those that are down come first. The sort is stable,
/// so a change in which no service leaves stays at the end.
fn down_first(changes: &mut [RawChange<PlanIndex>], is_up: &[bool]) {
    let is_down = |name: PlanIndex| is_up.get(name.index()) == Some(&false);
    let mut leavers: Vec<_> = changes.iter().map(|change| change.from).collect();
    leavers.sort_by_key(|&name| Reverse(is_down(name)));
    for (change, leaver) in changes.iter_mut().zip(leavers) {
        change.from = leaver;
    }
}

/// The changes from one table to another; rows of both have `width` cells.
fn compare(old: &Side<'_>, new: &Side<'_>, width: usize) -> Vec<RawChange<PlanIndex>> {
    let mut changes = Vec::new();
    let mut start = 0;
    while let Some(offset) = first_difference(old, new, start) {
        let index = (start + offset) / width;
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
    mut old_row: impl Iterator<Item = PlanIndex>,
    mut new_row: impl Iterator<Item = PlanIndex>,
    changes: &mut Vec<RawChange<PlanIndex>>,
) {
    // The indices of the next changes that lack a leaver, and that lack a receiver.
    let mut next_removal = changes.len();
    let mut next_addition = changes.len();
    // `PlanIndex::NONE` is greater than all names, so a row that has ended waits for the other.
    let mut next_old = || old_row.next().unwrap_or(PlanIndex::NONE);
    let mut next_new = || new_row.next().unwrap_or(PlanIndex::NONE);

    let mut old = next_old();
    let mut new = next_new();
    while old.is_some() || new.is_some() {
        match old.cmp(&new) {
            Ordering::Equal => {
                old = next_old();
                new = next_new();
            }
            Ordering::Less => {
                change_at(next_removal, base, changes).from = old;
                next_removal += 1;
                old = next_old();
            }
            Ordering::Greater => {
                change_at(next_addition, base, changes).to = new;
                next_addition += 1;
                new = next_new();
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
    #[error("{}: the two mappings name {count}", Limit::Services)]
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
        for first in 0..4 {
            rows.push(vec![first]);
            for second in first..4 {
                rows.push(vec![first, second]);
                rows.extend((second..4).map(|third| vec![first, second, third]));
            }
        }
        rows
    }

    /// The names of `row` that remain when each name of `other` is removed once.
    fn unmatched(row: &[usize], other: &[usize]) -> Vec<usize> {
        let mut remaining = row.to_vec();
        for name in other {
            if let Some(cell) = remaining.iter().position(|candidate| candidate == name) {
                remaining.remove(cell);
            }
        }
        remaining
    }

    #[test]
    fn changes_pair_the_unmatched_names_of_both_rows() {
        let rows = rows();
        assert_eq!(rows.len(), 35);
        let name = |&name: &usize| PlanIndex::new(name);
        let nth = |names: &[usize], index: usize| names.get(index).map_or(PlanIndex::NONE, name);
        for from in &rows {
            for to in &rows {
                let mut changes = Vec::new();
                compare_rows(0, from.iter().map(name), to.iter().map(name), &mut changes);

                let removed = unmatched(from, to);
                let added = unmatched(to, from);
                let change = |index| RawChange {
                    base: 0,
                    from: nth(&removed, index),
                    to: nth(&added, index),
                };
                let wanted: Vec<_> = (0..removed.len().max(added.len())).map(change).collect();
                assert_eq!(changes, wanted, "{from:?} {to:?}");
            }
        }
    }

    #[test]
    fn names_merge_in_order() {
        let old = ["a", "c"].map(Box::from);
        let new = ["b", "c"].map(Box::from);
        let names = merge_names(&old, &new);
        assert_eq!(names, ["a", "b", "c"]);
        assert_eq!(places(&old, &names), [0, 2].map(PlanIndex::new));
        assert_eq!(places(&new, &names), [1, 2].map(PlanIndex::new));
    }
}
