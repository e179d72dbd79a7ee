//! Tables with aligned columns, and bars.

use std::{fmt, iter};

use anstyle::Style;
use meta0::reports::Band;
use unicode_width::UnicodeWidthStr;

use crate::system::terminal::{BAD, PLAIN, STRONG};
use crate::text::words::{escaped, if_any};

/// The minimum and maximum length of a bar, in characters.
const MIN_BAR_LENGTH: usize = 8;
const MAX_BAR_LENGTH: usize = 24;

/// The width of a narrow terminal. Bars are shortened to fit into it.
const LINE_WIDTH: usize = 80;

/// The number of spaces between two columns.
const COLUMN_GAP: usize = 2;

/// A text in a table. Control characters are escaped.
#[derive(Debug, Clone, Default)]
pub(crate) struct Cell {
    text: String,
    style: Style,
}

impl Cell {
    pub(crate) fn new(text: impl fmt::Display) -> Self {
        Self::styled(text, PLAIN)
    }

    /// An empty cell for `None`.
    pub(crate) fn optional(text: Option<impl fmt::Display>) -> Self {
        text.map_or_else(Self::default, Self::new)
    }

    /// An empty cell for 0.
    pub(crate) fn positive<N: fmt::Display + Copy + Default + PartialEq>(count: N) -> Self {
        Self::new(if_any(count, |count| count.to_string()))
    }

    /// The same text in the style of a problem.
    pub(crate) fn bad(self) -> Self {
        let style = if self.text.is_empty() { PLAIN } else { BAD };
        Self { style, ..self }
    }

    pub(crate) fn styled(text: impl fmt::Display, style: Style) -> Self {
        Self { text: escaped(&text.to_string()), style }
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Whether the text is about a problem.
    pub(crate) fn is_bad(&self) -> bool {
        self.style == BAD
    }
}

/// A cell with the alignment of its column.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AlignedCell<'a> {
    pub(crate) cell: &'a Cell,
    pub(crate) is_right: bool,
}

/// A table with a row of titles. Prints without columns whose cells are all empty, and without
/// spaces at the end of a line.
#[derive(Debug)]
pub(crate) struct Table {
    /// Whether each column is aligned to the right.
    is_right: Vec<bool>,
    /// The first row has the titles.
    rows: Vec<Vec<Cell>>,
}

impl Table {
    /// A `>` before a title aligns its column to the right.
    pub(crate) fn new<'a>(titles: impl IntoIterator<Item = &'a str>) -> Self {
        let mut table = Self { is_right: Vec::new(), rows: vec![Vec::new()] };
        for title in titles {
            table.push_column(title, []);
        }
        table
    }

    /// Adds rows below the others.
    pub(crate) fn rows(mut self, rows: impl IntoIterator<Item: Into<Vec<Cell>>>) -> Self {
        self.rows.extend(rows.into_iter().map(Into::into));
        self
    }

    pub(crate) const fn has_rows(&self) -> bool {
        self.rows.len() > 1
    }

    /// Adds a column with a cell for each row.
    pub(crate) fn push_column(&mut self, title: &str, cells: impl IntoIterator<Item = Cell>) {
        self.is_right.push(title.starts_with('>'));
        let title = Cell::styled(title.trim_start_matches('>'), STRONG);
        let cells = iter::once(title).chain(cells);
        for (row, cell) in self.rows.iter_mut().zip(cells) {
            row.push(cell);
        }
    }

    /// The rows, beginning with the titles, without empty columns.
    pub(crate) fn visible_rows(&self) -> impl Iterator<Item = Vec<AlignedCell<'_>>> {
        let widths = self.widths();
        self.rows.iter().map(move |row| {
            let mut cells = Vec::new();
            for (cell, (width, &is_right)) in row.iter().zip(widths.iter().zip(&self.is_right)) {
                if width.is_some() {
                    cells.push(AlignedCell { cell, is_right });
                }
            }
            cells
        })
    }

    /// Adds a column of bars. `bar` gets the index of a row below the titles, and the maximum
    /// length that fits on a line.
    pub(crate) fn push_bars(&mut self, bar: impl Fn(usize, usize) -> Cell) {
        let visible_widths = self.widths().into_iter().flatten();
        let table_width = visible_widths.map(|width| width + COLUMN_GAP).sum();
        let room = LINE_WIDTH.saturating_sub(table_width);
        let length = room.clamp(MIN_BAR_LENGTH, MAX_BAR_LENGTH);

        let body_rows = self.rows.len() - 1;
        self.push_column("", (0..body_rows).map(|row| bar(row, length)));
    }

    fn widths(&self) -> Vec<Option<usize>> {
        (0..self.is_right.len()).map(|column| self.column_width(column)).collect()
    }

    /// The width of a column. `None` if all cells below its title are empty.
    fn column_width(&self, column: usize) -> Option<usize> {
        let cell_widths = self.rows.iter().map(|row| row[column].text.width());
        let is_empty = cell_widths.clone().skip(1).all(|width| width == 0);
        if is_empty { None } else { cell_widths.max() }
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let widths = self.widths();
        for row in &self.rows {
            // Spaces are written only before a text, so that no line ends with spaces.
            let mut pending_spaces = 0;
            for ((cell, &width), &is_right) in row.iter().zip(&widths).zip(&self.is_right) {
                let Some(width) = width else { continue };
                let Cell { text, style } = cell;
                let padding = width - text.width();
                if is_right {
                    pending_spaces += padding;
                }
                if !text.is_empty() {
                    // Not `{:width$}`: such a width has a maximum, and a name can be longer.
                    write!(f, "{}{style}{text}{style:#}", " ".repeat(pending_spaces))?;
                    pending_spaces = 0;
                }
                if !is_right {
                    pending_spaces += padding;
                }
                pending_spaces += COLUMN_GAP;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}

/// A load as a bar, in which `length` characters stand for the load `longest`. Full blocks are
/// replicas in the band, light ones are missing, and dark ones are too many.
pub(crate) fn bar(load: u64, band: Band, longest: u64, length: usize) -> String {
    let longest = u128::from(longest.max(1));
    let characters = |load: u64| {
        let rounded = (u128::from(load) * length as u128 + longest / 2) / longest;
        usize::try_from(rounded).unwrap_or_default()
    };
    let full_length = characters(load.min(band.ceil));
    let total_length = characters(load.max(band.floor));
    let tail_block = if load > band.ceil { "▓" } else { "░" };
    "█".repeat(full_length) + &tail_block.repeat(total_length - full_length)
}
