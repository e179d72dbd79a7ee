//! Collects rows, and then makes a table of them.
//!
//! Rows come in any order and with any length. Their cells are stored one after another, and each
//! row has its range of them. So one row of thousands of services takes only its own memory, not
//! 65,536 times as much. As long as rows ascend without gaps and have the same length, the cells are a
//! table already, and need no ranges.

use std::ops::Range;

use super::TABLE_LIMIT;
use crate::util::Name;

/// The rows of a new table by their place. The cells are numbers of names.
pub(crate) struct GatheredRows {
    cells: Vec<Name>,
    /// The number of places.
    rows: usize,
    /// The range of the cells of each row, which is empty until the row is added. There are none while the
    /// cells are a table.
    spans: Vec<Range<u32>>,
    /// The length of the longest row.
    width: usize,
    open: u32,
}

impl GatheredRows {
    /// Creates a collection for this number of rows.
    pub(crate) fn new(rows: usize) -> Self {
        let cells = Vec::with_capacity(3 * rows);
        Self { cells, rows, spans: Vec::new(), width: 0, open: 0 }
    }

    #[inline]
    pub(crate) fn push(&mut self, name: Name) {
        self.cells.push(name);
    }

    /// Stores the open row at a place, and opens the next one. `None` if the place already has a
    /// row, or if the open row is empty.
    #[inline]
    pub(crate) fn close(&mut self, place: usize) -> Option<()> {
        let end = u32::try_from(self.cells.len()).ok()?;
        let length = self.open_len();
        if length == 0 || place >= self.rows {
            return None;
        }
        let is_next = place * length == self.open as usize && (length == self.width || place == 0);
        if !is_next || !self.spans.is_empty() {
            if self.spans.is_empty() {
                self.list_spans();
            }
            *self.spans.get_mut(place).filter(|known| known.end == 0)? = self.open..end;
        }
        (self.open, self.width) = (end, self.width.max(length));
        Some(())
    }

    #[cold]
    fn list_spans(&mut self) {
        self.spans = vec![0..0; self.rows];
        let width = u32::try_from(self.width).expect("at most all cells");
        for (span, start) in self.spans.iter_mut().zip((0..self.open).step_by(self.width.max(1))) {
            *span = start..start + width;
        }
    }

    /// The number of names in the open row.
    #[inline]
    pub(crate) fn open_len(&self) -> usize {
        self.cells.len() - self.open as usize
    }

    /// Empties the open row.
    pub(crate) fn clear(&mut self) {
        self.cells.truncate(self.open as usize);
    }

    /// The row at a place, with its names in the order in which they were added. Empty if there is
    /// none.
    #[inline]
    pub(crate) fn row(&self, place: usize) -> &[Name] {
        match self.spans.get(place) {
            Some(span) => &self.cells[span.start as usize..span.end as usize],
            None => {
                self.cells.get(place * self.width..(place + 1) * self.width).unwrap_or_default()
            }
        }
    }

    /// The length of the longest row.
    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn renumber(&mut self, numbers: &[Name]) {
        for cell in &mut self.cells {
            *cell = numbers[cell.index()];
        }
    }

    /// Converts the rows into a table. Short rows end with empty cells.
    pub(crate) fn into_table(mut self) -> Vec<Name> {
        let width = self.width;
        assert!(self.rows * width <= TABLE_LIMIT);
        if self.spans.is_empty() {
            self.cells.resize(self.rows * width, Name::NONE);
            self.cells.shrink_to_fit();
            return self.cells;
        }
        let mut table = vec![Name::NONE; self.rows * width];
        for (place, row) in table.chunks_exact_mut(width.max(1)).enumerate() {
            for (cell, &name) in row.iter_mut().zip(self.row(place)) {
                *cell = name;
            }
        }
        table
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
            #[test]
            fn each_place_keeps_its_first_row(
                (regular, width) in (0..7_usize, 1..4_usize),
                others in prop::collection::vec((0..6_usize, 0..4_usize), 0..4),
            ) {
                let (mut rows, mut wanted) = (GatheredRows::new(6), vec![Vec::new(); 6]);
                let mut names = Name::all(99);
                for (place, length) in (0..regular).map(|place| (place, width)).chain(others) {
                    let row: Vec<_> = names.by_ref().take(length).collect();
                    rows.cells.extend(&row);
                    let is_new = length > 0 && wanted[place].is_empty();
                    prop_assert_eq!(rows.close(place).is_some(), is_new);
                    rows.clear();
                    wanted[place].extend(row.into_iter().filter(|_| is_new));
                }
                let width = wanted.iter().map(Vec::len).max().unwrap();
                for (place, row) in wanted.iter_mut().enumerate() {
                    prop_assert_eq!(rows.row(place), &row[..]);
                    row.resize(width, Name::NONE);
                }
                prop_assert_eq!(rows.into_table(), wanted.concat());
            }
    }
}
