//! Builds a mapping in memory, base by base.
//!
//! Names are identified in the same way as in the JSON reader, and rows are collected in any order.
//! So this takes less time than reading the same mapping as JSON. Calls of `assign_services` for
//! one base after another would renumber the table for each new name.

use std::ops::Range;
use std::sync::OnceLock;

use super::{AssignError, Declined, KnownNames, PackedName, PrefixMapping};
use crate::cluster::{Base, Digits};
use crate::util::{Limit, Lookup, MappingIndex, distinct_sorted};

/// # Build and edit
impl PrefixMapping {
    /// Creates a mapping in which all bases are missing. It allocates nothing.
    ///
    /// # Examples
    ///
    /// One digit names 16 bases, and none has a service yet:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let mapping = PrefixMapping::new(Digits::try_from(1)?);
    /// assert_eq!(mapping.missing_bases().count(), 16);
    /// assert_eq!(mapping.to_json(), "{}");
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub const fn new(digits: Digits) -> Self {
        Self {
            digits,
            names: Vec::new(),
            width: 0,
            table: Vec::new(),
            digest: OnceLock::new(),
            ips: Lookup::new(),
            replaced: Vec::new(),
        }
    }

    /// Creates a mapping from bases, each with the names of its services.
    ///
    /// The bases can be in any order. Those that are absent or have no names are missing. A
    /// base can be repeated with the same services, as `meta0_list` does for each of its prefixes.
    ///
    /// See also the guide (`guide::in_memory`).
    ///
    /// # Errors
    ///
    /// [`AssignError`] for the first invalid row: its base has another number of digits or is
    /// repeated with other services, a name is empty or repeated within the row, or there are too
    /// many names or replicas.
    ///
    /// # Examples
    ///
    /// Two rows of your own table become a mapping:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let rows = [
    ///     (Base::parse("00AF", Digits::MAX)?, ["c", "a"]),
    ///     (Base::parse("0001", Digits::MAX)?, ["a", "b"]),
    /// ];
    /// let mapping = PrefixMapping::from_rows(Digits::MAX, rows)?;
    /// assert_eq!(mapping.to_json(), r#"{"0001":["a","b"],"00AF":["a","c"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn from_rows<N>(
        digits: Digits,
        rows: impl IntoIterator<Item = (Base, N)>,
    ) -> Result<Self, AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let mut builder = MappingBuilder::new(digits);
        builder.add_rows(rows)?;
        Ok(builder.into_mapping())
    }

    /// Replaces the services of some bases. The other bases keep theirs.
    ///
    /// **A row without services erases those of its base.** [`iter`](Self::iter) has such a row for
    /// each missing base.
    ///
    /// For a few bases, [`assign_services`](Self::assign_services) is faster.
    ///
    /// # Errors
    ///
    /// The errors of [`PrefixMapping::from_rows`]. The mapping is then unchanged.
    ///
    /// # Examples
    ///
    /// To merge a part of a mapping, as `load_json` of OpenIO does, skip its missing bases:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let mut mapping = PrefixMapping::from_json(r#"{"0000": ["a"], "0001": ["b"]}"#, Digits::MAX)?;
    /// let part = PrefixMapping::from_json(r#"{"0001": ["c"]}"#, Digits::MAX)?;
    /// mapping.try_extend(part.iter().filter(|(_, services)| services.len() > 0))?;
    /// assert_eq!(mapping.to_json(), r#"{"0000":["a"],"0001":["c"]}"#);
    ///
    /// // Without the filter, all other bases lose their services.
    /// mapping.try_extend(part.iter())?;
    /// assert_eq!(mapping.to_json(), r#"{"0001":["c"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn try_extend<N>(
        &mut self,
        rows: impl IntoIterator<Item = (Base, N)>,
    ) -> Result<(), AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        let mut builder = MappingBuilder::new(self.digits);
        builder.add_rows(rows)?;
        builder.copy_other_rows(self)?;
        let replaced = std::mem::take(&mut self.replaced);
        *self = builder.into_mapping().with_replaced(replaced);
        Ok(())
    }

    /// Drops the names that neither a base nor the topology has, as a mapping does that is read again.
    #[cfg(feature = "review")]
    pub(crate) fn forget_unused_names(&mut self, topology: &crate::cluster::Topology) {
        let places = topology.locate(&self.names);
        let unlisted = self.names().zip(places).filter(|(_, place)| !place.is_some());
        if !unlisted.map(|(name, _)| name).all(self.uses()) {
            self.try_extend::<[&str; 0]>([]).expect("the rows of a mapping are valid");
        }
    }
}

/// Collects the rows of a new mapping.
struct MappingBuilder {
    digits: Digits,
    names: KnownNames,
    rows: GatheredRows,
    /// For each base, whether the caller has given a row for it, even an empty one.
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

    fn add_rows<N>(&mut self, rows: impl IntoIterator<Item = (Base, N)>) -> Result<(), AssignError>
    where
        N: IntoIterator<Item: AsRef<str>>,
    {
        for (row_number, (base, names)) in (0_u32..).zip(rows) {
            if base.digits() != self.digits {
                return Err(AssignError::OtherDigits { base, digits: self.digits });
            }
            for name in names {
                let name = name.as_ref();
                let packed = PackedName::from_short(name);
                let index = match self.names.find(packed, row_number) {
                    Some(index) => index,
                    None => self.search_name(packed, base, row_number, name)?,
                };
                self.rows.push(index);
            }

            Limit::Replicas.check(self.rows.open_len())?;
            let is_repeated = std::mem::replace(&mut self.has_row[base.index()], true);
            if !is_repeated {
                // This fails only for a row without names. Its base is then rightly missing.
                self.rows.close(base.index());
            } else if !self.rows.discard_repeat(base.index()) {
                return Err(AssignError::RepeatedBase { base });
            }
        }
        Ok(())
    }

    /// The slow path for a name: finds or adds any name, and reports an invalid one. Not inlined,
    /// to keep the loop over the names short.
    #[inline(never)]
    fn search_name(
        &mut self,
        packed: PackedName,
        base: Base,
        row_number: u32,
        name: &str,
    ) -> Result<MappingIndex, AssignError> {
        if name.is_empty() {
            return Err(AssignError::EmptyName { base });
        }
        let index = self.names.search(packed, name.as_bytes(), row_number, |_| Some(name));
        index.map_err(|declined| match declined {
            Declined::NoRoom => Limit::Services.into(),
            // The closure accepts every text, so only a repeat is possible here.
            Declined::Repeated | Declined::InvalidText => {
                AssignError::Repeated { base, name: name.to_owned() }
            }
        })
    }

    /// Copies the rows of a mapping for the bases that have got no row.
    fn copy_other_rows(&mut self, mapping: &PrefixMapping) -> Result<(), AssignError> {
        // No given row has this number, and each name is looked up only once. So no name is taken
        // for a repeat.
        const ROW_NUMBER: u32 = u32::MAX;

        let mut new_indices = vec![MappingIndex::NONE; mapping.names.len()];
        for base in mapping.digits.bases() {
            if self.has_row[base.index()] {
                continue;
            }
            for &old_index in mapping.row(base.index()) {
                let new_index = &mut new_indices[old_index.index()];
                if new_index.is_none() {
                    let name = mapping.name(old_index);
                    let packed = PackedName::from_short(name);
                    *new_index = self.search_name(packed, base, ROW_NUMBER, name)?;
                }
                self.rows.push(*new_index);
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
/// Their cells are stored one after another, and each row has its *span* of them. So a row of
/// thousands of services takes only its own memory. While rows ascend without gaps and have the
/// same length, the cells are a table already, and need no spans.
///
/// Names are pushed to the *open* row, which gets its index when it is closed.
pub(crate) struct GatheredRows {
    cells: Vec<MappingIndex>,
    /// The number of rows of the finished table.
    num_rows: usize,
    /// The span of each row, which is `0..0` until the row is added. The list is empty while the
    /// cells are a table.
    spans: Vec<Range<u32>>,
    /// The bits that are set in the index of any span.
    index_bits: usize,
    /// The length of the longest row.
    width: usize,
    /// The first cell of the open row.
    open_start: u32,
}

impl GatheredRows {
    pub(crate) fn new(num_rows: usize) -> Self {
        const USUAL_REPLICAS: usize = 3;

        let cells = Vec::with_capacity(USUAL_REPLICAS * num_rows);
        Self { cells, num_rows, spans: Vec::new(), index_bits: 0, width: 0, open_start: 0 }
    }

    /// Adds a name to the open row.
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
        if length == 0 || index >= self.num_rows {
            return None;
        }

        // The cells remain a table if this row follows the last one and is as long. The first row
        // sets the length.
        let continues_table =
            index * length == self.open_start as usize && (length == self.width || index == 0);
        if !continues_table || !self.is_table() {
            if self.is_table() {
                self.switch_to_spans();
            }
            let span = self.spans.get_mut(index)?;
            let is_taken = span.end != 0;
            if is_taken {
                return None;
            }
            *span = self.open_start..end;
            self.index_bits |= index;
        }

        self.open_start = end;
        self.width = self.width.max(length);
        Some(())
    }

    /// Whether the closed rows are the start of the table as they are.
    #[inline]
    const fn is_table(&self) -> bool {
        self.spans.is_empty()
    }

    /// Gives the closed rows their spans, when the cells stop being a table.
    #[cold]
    fn switch_to_spans(&mut self) {
        self.spans = vec![0..0; self.num_rows];
        let width = u32::try_from(self.width).expect("at most all cells");
        let starts = (0..self.open_start).step_by(self.width.max(1));
        for (index, start) in starts.enumerate() {
            self.spans[index] = start..start + width;
            self.index_bits |= index;
        }
    }

    /// The number of names in the open row.
    #[inline]
    pub(crate) fn open_len(&self) -> usize {
        self.cells.len() - self.open_start as usize
    }

    /// Clears the open row. Returns whether it had the names of the row at an index, in any order.
    fn discard_repeat(&mut self, index: usize) -> bool {
        let repeat = distinct_sorted(self.cells.drain(self.open_start as usize..));
        repeat == distinct_sorted(self.row(index).iter().copied())
    }

    /// The row at an index, with its names in the order in which they were added. Empty if there is
    /// none.
    #[inline]
    pub(crate) fn row(&self, index: usize) -> &[MappingIndex] {
        if let Some(span) = self.spans.get(index) {
            return &self.cells[span.start as usize..span.end as usize];
        }
        // The cells are a table, which may end before this row.
        self.cells.get(index * self.width..(index + 1) * self.width).unwrap_or_default()
    }

    /// Whether the index of each row is a multiple of `step`, which is a power of two.
    pub(crate) const fn has_only_multiples_of(&self, step: usize) -> bool {
        if self.is_table() {
            step == 1 || self.cells.len() <= self.width
        } else {
            self.index_bits.is_multiple_of(step)
        }
    }

    /// The length of the longest row.
    pub(crate) const fn width(&self) -> usize {
        self.width
    }

    /// Converts the rows into a table. Short rows end with empty cells.
    pub(crate) fn into_table(mut self) -> Vec<MappingIndex> {
        let width = self.width;
        let num_cells = self.num_rows * width;

        if self.is_table() {
            // Only rows at the end can be absent.
            self.cells.resize(num_cells, MappingIndex::NONE);
            self.cells.shrink_to_fit();
            return self.cells;
        }

        let mut table = vec![MappingIndex::NONE; num_cells];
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
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn each_index_keeps_its_first_row(
            num_regular in 0..7_usize,
            regular_length in 1..4_usize,
            other_rows in prop::collection::vec((0..6_usize, 0..4_usize), 0..4),
        ) {
            let mut rows = GatheredRows::new(6);
            let mut wanted = vec![Vec::new(); 6];
            let mut names = MappingIndex::all(99);
            let regular_rows = (0..num_regular).map(|index| (index, regular_length));
            for (index, length) in regular_rows.chain(other_rows) {
                let row: Vec<_> = names.by_ref().take(length).collect();
                rows.cells.extend(&row);
                let is_new = length > 0 && wanted[index].is_empty();
                prop_assert_eq!(rows.close(index).is_some(), is_new);
                rows.cells.truncate(rows.open_start as usize);
                if is_new {
                    wanted[index] = row;
                }
            }

            for step in [1, 2, 4] {
                let is_right = |index: usize| wanted[index].is_empty() || index.is_multiple_of(step);
                prop_assert_eq!(rows.has_only_multiples_of(step), (0..6).all(is_right));
            }

            let width = wanted.iter().map(Vec::len).max().unwrap();
            for (index, row) in wanted.iter_mut().enumerate() {
                prop_assert_eq!(rows.row(index), &row[..]);
                row.resize(width, MappingIndex::NONE);
            }
            prop_assert_eq!(rows.into_table(), wanted.concat());
        }
    }
}
