//! Builds a mapping in memory, base by base.
//!
//! Names are identified in the same way as in the JSON reader, and rows are collected in any order.
//! So this takes less time than reading the same mapping as JSON. Calls of `assign_services` for
//! one base after another would renumber the table for each new name.

use std::ops::Range;
use std::sync::OnceLock;

use super::{AssignError, Declined, KnownNames, PackedName, PrefixMapping, TABLE_LIMIT};
use crate::cluster::{Base, Digits};
use crate::util::{LIMIT, MappingIndex};

/// # Build and edit
impl PrefixMapping {
    /// Creates a mapping in which all bases are missing. It allocates nothing.
    pub const fn new(digits: Digits) -> Self {
        Self {
            digits,
            names: Vec::new(),
            width: 0,
            table: Vec::new(),
            digest: OnceLock::new(),
            replaced: Vec::new(),
        }
    }

    /// Creates a mapping from bases, each with the names of its services.
    ///
    /// The bases can be in any order. Those that are absent or have no names are missing.
    ///
    /// See also the [guide](crate::guide::in_memory).
    ///
    /// # Errors
    ///
    /// [`AssignError`] for the first invalid row: its base has another number of digits or is
    /// repeated, a name is empty or repeated within the row, or there are too many names or
    /// replicas.
    pub fn from_rows<N>(
        digits: Digits,
        rows: impl IntoIterator<Item = (Base, N)>,
    ) -> Result<Self, AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let mut builder = MappingBuilder::new(digits);
        builder.take_all(rows)?;
        Ok(builder.into_mapping())
    }

    /// Replaces the services of some bases. The other bases keep theirs.
    ///
    /// For a few bases, [`assign_services`](Self::assign_services) is faster.
    ///
    /// # Errors
    ///
    /// The errors of [`PrefixMapping::from_rows`]. The mapping is then unchanged.
    pub fn try_extend<N>(
        &mut self,
        rows: impl IntoIterator<Item = (Base, N)>,
    ) -> Result<(), AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let mut builder = MappingBuilder::new(self.digits);
        builder.take_all(rows)?;
        builder.keep_rest_of(self)?;
        let replaced = std::mem::take(&mut self.replaced);
        *self = builder.into_mapping().with_replaced(replaced);
        Ok(())
    }
}

/// Collects the rows of a new mapping.
struct MappingBuilder {
    digits: Digits,
    names: KnownNames,
    rows: GatheredRows,
    /// For each base, whether it has had a row.
    has_row: Vec<bool>,
}

impl MappingBuilder {
    fn new(digits: Digits) -> Self {
        Self {
            digits,
            names: KnownNames::new(),
            rows: GatheredRows::new(digits.count()),
            has_row: vec![false; digits.count()],
        }
    }

    fn take_all<N>(&mut self, rows: impl IntoIterator<Item = (Base, N)>) -> Result<(), AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let most = TABLE_LIMIT / self.digits.count();
        for (row, (base, names)) in (0_u32..).zip(rows) {
            if base.digits() != self.digits {
                return Err(AssignError::OtherDigits { base, digits: self.digits });
            }
            if std::mem::replace(&mut self.has_row[base.index()], true) {
                return Err(AssignError::RepeatedBase { base });
            }
            for name in names {
                let name = name.as_ref();
                let packed = PackedName::from_short(name);
                let index = match self.names.find(packed, row) {
                    Some(index) => index,
                    None => self.search(packed, base, row, name)?,
                };
                self.rows.push(index);
            }
            let replicas = self.rows.open_len();
            if replicas > most {
                return Err(AssignError::TooLarge { names: self.names.len(), replicas });
            }
            // A row without names is ignored, and its base is missing.
            self.rows.close(base.index());
        }
        Ok(())
    }

    #[inline(never)]
    fn search(
        &mut self,
        packed: PackedName,
        base: Base,
        row: u32,
        name: &str,
    ) -> Result<MappingIndex, AssignError> {
        if name.is_empty() {
            return Err(AssignError::EmptyName { base });
        }
        let index = self.names.search(packed, name.as_bytes(), row, |_| Some(name));
        index.map_err(|declined| match declined {
            Declined::NoRoom => {
                AssignError::TooLarge { names: LIMIT + 1, replicas: self.rows.open_len() + 1 }
            }
            _ => AssignError::Repeated { base, name: name.to_owned() },
        })
    }

    /// Copies the rows of another mapping for the bases that have had no row. Each name is looked up
    /// once.
    fn keep_rest_of(&mut self, mapping: &PrefixMapping) -> Result<(), AssignError> {
        let mut indices = vec![MappingIndex::NONE; mapping.names.len()];
        for base in mapping.digits.bases() {
            if self.has_row[base.index()] {
                continue;
            }
            for &number in mapping.row(base.index()) {
                let index = &mut indices[number.index()];
                if index.is_none() {
                    let name = mapping.name(number);
                    // No given row has the number `u32::MAX`, so the name is not taken for a
                    // repeat.
                    *index = self.search(PackedName::from_short(name), base, u32::MAX, name)?;
                }
                self.rows.push(*index);
            }
            self.rows.close(base.index());
        }
        Ok(())
    }

    fn into_mapping(self) -> PrefixMapping {
        let width = self.rows.width();
        let table = self.rows.into_table();
        PrefixMapping::from_table(self.digits, self.names.into_vec(), width, table)
    }
}

/// The rows of a new table, which come in any order and with any length.
///
/// Their cells are stored one after another, and each row has its range of them. So a row of
/// thousands of services takes only its own memory. While rows ascend without gaps and have the
/// same length, the cells are a table already, and need no ranges.
pub(crate) struct GatheredRows {
    cells: Vec<MappingIndex>,
    /// The number of rows of the finished table.
    rows: usize,
    /// The range of the cells of each row, which is empty until the row is added. There are none while the
    /// cells are a table.
    spans: Vec<Range<u32>>,
    /// The length of the longest row.
    width: usize,
    /// The first cell of the *open* row, to which `push` adds.
    open: u32,
}

impl GatheredRows {
    /// Creates a collection for this number of rows.
    pub(crate) fn new(rows: usize) -> Self {
        let cells = Vec::with_capacity(3 * rows);
        Self { cells, rows, spans: Vec::new(), width: 0, open: 0 }
    }

    #[inline]
    pub(crate) fn push(&mut self, name: MappingIndex) {
        self.cells.push(name);
    }

    /// Stores the open row at an index, and opens the next one. `None` if the index already has a
    /// row, or if the open row is empty.
    #[inline]
    pub(crate) fn close(&mut self, index: usize) -> Option<()> {
        let end = u32::try_from(self.cells.len()).ok()?;
        let length = self.open_len();
        if length == 0 || index >= self.rows {
            return None;
        }
        // The cells remain a table if this row follows the last one and is as long.
        let is_next = index * length == self.open as usize && (length == self.width || index == 0);
        if !is_next || !self.spans.is_empty() {
            if self.spans.is_empty() {
                self.list_spans();
            }
            *self.spans.get_mut(index).filter(|known| known.end == 0)? = self.open..end;
        }
        (self.open, self.width) = (end, self.width.max(length));
        Some(())
    }

    /// Gives the rows so far their ranges, when the cells stop being a table.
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

    /// The row at an index, with its names in the order in which they were added. Empty if there is
    /// none.
    #[inline]
    pub(crate) fn row(&self, index: usize) -> &[MappingIndex] {
        match self.spans.get(index) {
            Some(span) => &self.cells[span.start as usize..span.end as usize],
            None => {
                self.cells.get(index * self.width..(index + 1) * self.width).unwrap_or_default()
            }
        }
    }

    /// The length of the longest row.
    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn renumber(&mut self, numbers: &[MappingIndex]) {
        for cell in &mut self.cells {
            *cell = numbers[cell.index()];
        }
    }

    /// Converts the rows into a table. Short rows end with empty cells.
    pub(crate) fn into_table(mut self) -> Vec<MappingIndex> {
        let width = self.width;
        assert!(self.rows * width <= TABLE_LIMIT);
        if self.spans.is_empty() {
            self.cells.resize(self.rows * width, MappingIndex::NONE);
            self.cells.shrink_to_fit();
            return self.cells;
        }
        let mut table = vec![MappingIndex::NONE; self.rows * width];
        for (index, row) in table.chunks_exact_mut(width.max(1)).enumerate() {
            for (cell, &name) in row.iter_mut().zip(self.row(index)) {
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
                let mut names = MappingIndex::all(99);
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
                    row.resize(width, MappingIndex::NONE);
                }
                prop_assert_eq!(rows.into_table(), wanted.concat());
            }
    }
}
