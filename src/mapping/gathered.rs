//! Collects rows, and then makes a table of them.
//!
//! Rows come in any order and with any length. Their cells are stored one after another, and each
//! row has its range of them. So one row of thousands of services takes only its own memory, not
//! 65,536 times as much.

use std::ops::Range;

use super::TABLE_LIMIT;
use crate::util::Name;

/// The rows of a new table by their place. The cells are numbers of names.
pub(crate) struct GatheredRows {
    cells: Vec<Name>,
    /// The range of the cells of each row. It is empty until the row is added.
    spans: Vec<Range<u32>>,
    open: u32,
}

impl GatheredRows {
    /// Creates a collection for this number of rows.
    pub(crate) fn new(rows: usize) -> Self {
        let cells = Vec::with_capacity(3 * rows);
        Self { cells, spans: vec![0..0; rows], open: 0 }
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
        let known = self.spans.get_mut(place)?;
        if end == self.open || known.end > 0 {
            return None;
        }
        *known = self.open..end;
        self.open = end;
        Some(())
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
        let span = &self.spans[place];
        &self.cells[span.start as usize..span.end as usize]
    }

    /// The length of the longest row.
    pub(crate) fn width(&self) -> usize {
        self.spans.iter().map(ExactSizeIterator::len).max().unwrap_or_default()
    }

    pub(crate) fn renumber(&mut self, numbers: &[Name]) {
        for cell in &mut self.cells {
            *cell = numbers[cell.index()];
        }
    }

    /// Converts the rows into a table. `width` is the length of the longest row. Shorter rows end
    /// with empty cells.
    pub(crate) fn into_table(mut self, width: usize) -> Vec<Name> {
        assert!(self.spans.len() * width <= TABLE_LIMIT);
        if self.is_table(width) {
            self.cells.shrink_to_fit();
            return self.cells;
        }
        let mut table = vec![Name::NONE; self.spans.len() * width];
        for (place, row) in table.chunks_exact_mut(width.max(1)).enumerate() {
            for (cell, &name) in row.iter_mut().zip(self.row(place)) {
                *cell = name;
            }
        }
        table
    }

    /// Whether the cells already are this table: one row of `width` names for each place, ascending
    /// by place.
    fn is_table(&self, width: usize) -> bool {
        let mut spans = self.spans.iter().enumerate();
        self.cells.len() == self.spans.len() * width
            && spans.all(|(place, span)| span.start as usize == place * width)
    }
}
