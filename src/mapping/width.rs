//! Changes the width of a table.
//!
//! One base with many services makes all rows wide. This takes memory, and makes each pass over the
//! table slower. So a plan that removes replicas makes the table narrow again.

use std::borrow::Cow;

use super::PrefixMapping;
use crate::util::Name;

impl PrefixMapping {
    /// Drops the cells that no row uses.
    pub(super) fn narrow(&mut self) {
        let old = self.width;
        if self.rows().any(|row| row.len() == old) {
            return;
        }
        let new = self.rows().map(<[Name]>::len).max().unwrap_or_default();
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
    pub(crate) fn widened(&self, width: usize) -> Cow<'_, [Name]> {
        if width <= self.width {
            return Cow::Borrowed(&self.table);
        }
        let mut table = vec![Name::NONE; width * self.num_bases()];
        let old = self.table.chunks_exact(self.width.max(1));
        for (row, old) in table.chunks_exact_mut(width).zip(old) {
            row[..old.len()].copy_from_slice(old);
        }
        Cow::Owned(table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Digits;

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
