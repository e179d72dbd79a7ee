//! Fast loops over the rows of a table: to sort them, and to count their names.
//!
//! A table has a row of `width` cells for each base, and nearly every operation visits all 65,536
//! rows. If the width is a constant, the compiler unrolls the loop over the cells of a row, and
//! rows are sorted without branches. The width is mostly the number of replicas, so it is small.
//! [`by_width`] turns the usual widths into constants, and is the only list of them.

use super::PrefixMapping;
use crate::util::MappingIndex;

/// Evaluates the first expression with the width as a constant if it is from 1 to 8. Otherwise
/// evaluates the second expression.
///
/// ```ignore
/// by_width!(width, WIDTH => visit_rows::<WIDTH>(table), else visit_any_rows(table))
/// ```
macro_rules! by_width {
    ($width:expr, $WIDTH:ident => $usual:expr, else $other:expr) => {
        $crate::mapping::by_width!(@usual [1 2 3 4 5 6 7 8] $width, $WIDTH => $usual, $other)
    };
    (@usual [$($each:literal)*] $width:expr, $WIDTH:ident => $usual:expr, $other:expr) => {
        match $width {
            $($each => {
                const $WIDTH: usize = $each;
                $usual
            })*
            _ => $other,
        }
    };
}

/// Evaluates an expression with the rows of a mapping, including their empty cells. A function that
/// is generic over these rows is compiled for each usual width.
macro_rules! with_rows {
    ($mapping:expr, $rows:ident => $body:expr) => {
        $crate::mapping::by_width!($mapping.width(), WIDTH => {
            let $rows = $mapping.table().as_chunks::<WIDTH>().0.iter().map(<[_; WIDTH]>::as_slice);
            $body
        }, else {
            let $rows = (0..$mapping.num_bases()).map(|base| $mapping.cells(base));
            $body
        })
    };
}

pub(crate) use {by_width, with_rows};

/// The names of a row, without the empty cells after them.
#[inline]
pub(super) fn without_empty_cells(row: &[MappingIndex]) -> &[MappingIndex] {
    match row.last() {
        Some(last) if last.is_none() => &row[..row.partition_point(|cell| cell.is_some())],
        _ => row,
    }
}

/// The names of a row, each once. A row has a name twice if the mapping named a service by address
/// and by ID.
#[inline]
pub(crate) fn distinct(row: &[MappingIndex]) -> impl Iterator<Item = MappingIndex> + Clone {
    // The row is sorted, so equal names are neighbours.
    let mut previous = MappingIndex::NONE;
    row.iter().copied().filter(move |&name| {
        let is_new = name != previous;
        previous = name;
        is_new
    })
}

/// Returns `row.map(convert)`. It is a loop, since the compiler does not inline `map` without
/// link-time optimization. The loop replaces all values of `initial`.
#[inline]
pub(crate) fn map_row<const WIDTH: usize, T: Copy, U: Copy>(
    row: &[T; WIDTH],
    initial: U,
    convert: impl Fn(T) -> U,
) -> [U; WIDTH] {
    let mut mapped = [initial; WIDTH];
    for (column, &cell) in row.iter().enumerate() {
        mapped[column] = convert(cell);
    }
    mapped
}

/// Renames the cells of each row, then sorts the row.
pub(super) fn sort_rows(
    table: &mut [MappingIndex],
    width: usize,
    rename: impl Fn(MappingIndex) -> MappingIndex,
) {
    by_width!(width, WIDTH => sort_narrow_rows::<WIDTH>(table, rename), else {
        for row in table.chunks_exact_mut(width.max(1)) {
            for cell in &mut *row {
                *cell = rename(*cell);
            }
            row.sort_unstable();
        }
    });
}

/// A bubble sort of each row, without a branch on the cells. Which of two cells is smaller can't be
/// predicted, and one wrong prediction takes longer than sorting the whole row.
fn sort_narrow_rows<const WIDTH: usize>(
    table: &mut [MappingIndex],
    rename: impl Fn(MappingIndex) -> MappingIndex,
) {
    for row in table.as_chunks_mut::<WIDTH>().0 {
        let mut sorted = map_row(row, MappingIndex::NONE, &rename);
        for last in (1..WIDTH).rev() {
            for column in 0..last {
                let smaller = sorted[column].min(sorted[column + 1]);
                let greater = sorted[column].max(sorted[column + 1]);
                sorted[column] = smaller;
                sorted[column + 1] = greater;
            }
        }
        *row = sorted;
    }
}

/// Whether each row ascends. Empty cells are the greatest, so they have to be last.
pub(super) fn are_rows_sorted(table: &[MappingIndex], width: usize) -> bool {
    by_width!(width, WIDTH => {
        let rows = table.as_chunks::<WIDTH>().0;
        rows.iter().all(|row| (1..row.len()).all(|column| row[column - 1] <= row[column]))
    }, else table.chunks_exact(width.max(1)).all(<[_]>::is_sorted))
}

/// The result of one pass over a table.
pub(crate) struct NameLoads {
    /// The number of bases of each name. If a base has a name twice, it counts once.
    pub(crate) loads: Vec<u32>,
    /// The bases that have a marked name, ascending.
    pub(crate) marked: Vec<usize>,
}

impl PrefixMapping {
    /// Counts the bases of each name, and finds the bases of the marked names, in one pass. `marks`
    /// tells for each name whether it is marked.
    pub(crate) fn name_loads(&self, marks: impl Iterator<Item = bool>) -> NameLoads {
        // During the pass, each load is a counter that starts with its mark in the lowest bit. An
        // extra counter at the end takes the empty cells.
        let counters = marks.map(u32::from).chain([0]).collect();
        let mut counted = NameLoads { loads: counters, marked: Vec::new() };
        with_rows!(self, rows => counted.count_rows(rows));

        // Dropping the extra counter and the marks leaves the loads.
        counted.loads.pop();
        for load in &mut counted.loads {
            *load /= NameLoads::ONE_BASE;
        }
        counted
    }
}

impl NameLoads {
    /// The bit of a counter that says whether its name is marked. So one lookup gives both the load
    /// and the mark.
    const MARK: u32 = 1;

    /// The amount that one base adds to a counter. It doesn't change [`Self::MARK`].
    const ONE_BASE: u32 = 2;

    #[inline]
    fn count_rows<'a>(&mut self, rows: impl Iterator<Item = &'a [MappingIndex]>) {
        let Some((empty_cells, counters)) = self.loads.split_last_mut() else { return };
        for (base, row) in rows.enumerate() {
            let mut previous = MappingIndex::NONE;
            let mut seen_bits = 0;
            for &name in row {
                let counter = counters.get_mut(name.index()).unwrap_or(empty_cells);
                seen_bits |= *counter;
                // A repeated name adds 0. This is a hot loop, so a product replaces the branch.
                *counter += u32::from(name != previous) * Self::ONE_BASE;
                previous = name;
            }
            if seen_bits & Self::MARK != 0 {
                self.marked.push(base);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::Digits;

    fn names(numbers: impl Iterator<Item = usize>) -> Vec<MappingIndex> {
        numbers.map(MappingIndex::new).collect()
    }

    #[test]
    fn rows_of_every_width_are_renamed_and_sorted() {
        for width in 0..12 {
            let cells = 5 * width;
            let reversed = |cell: MappingIndex| MappingIndex::new(500 - cell.index());
            let mut table = names((0..cells).map(|cell| cell * 7 % cells));
            let mut wanted = table.clone();
            for row in wanted.chunks_exact_mut(width.max(1)) {
                for cell in &mut *row {
                    *cell = reversed(*cell);
                }
                row.sort_unstable();
            }
            sort_rows(&mut table, width, reversed);
            assert_eq!(table, wanted, "{width}");
        }
    }

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn each_base_counts_once_for_each_of_its_names(
            rows in prop::collection::vec(prop::collection::vec(0..12_usize, 0..11), 16),
            marks in prop::collection::vec(prop::bool::weighted(0.2), 12),
        ) {
            // Rows can have a name twice, as after `resolve`.
            let width = rows.iter().map(Vec::len).max().unwrap();
            let cells = |row: &Vec<usize>| {
                let names = row.iter().map(|&name| MappingIndex::new(name));
                names.chain(std::iter::repeat(MappingIndex::NONE)).take(width).collect::<Vec<_>>()
            };
            let names = (b'a'..=b'l').map(|name| char::from(name).to_string().into()).collect();
            let table = rows.iter().flat_map(cells).collect();
            let mapping = PrefixMapping::from_table(Digits::new(1).unwrap(), names, width, table);
            let counted = mapping.name_loads(marks.iter().copied());
            let load_of = |name: usize| rows.iter().filter(|row| row.contains(&name)).count();
            let loads = counted.loads.iter().map(|&load| load as usize);
            prop_assert!(loads.eq((0..12).map(load_of)));
            let is_marked = |base: &usize| rows[*base].iter().any(|&name| marks[name]);
            prop_assert_eq!(counted.marked, (0..16).filter(is_marked).collect::<Vec<_>>());
        }
    }
}
