//! Tables with aligned columns, and bars.

use std::{fmt, iter};

use anstyle::Style;
use meta0::reports::Band;
use unicode_width::UnicodeWidthStr;

use crate::system::terminal::{BAD, PLAIN, STRONG};
use crate::text::words::{escaped, if_any};

/// The minimum and maximum length of a bar, in characters.
const BAR: std::ops::RangeInclusive<usize> = 8..=24;

/// The width of a narrow terminal. Bars are shortened to fit into it.
const LINE: usize = 80;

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
        Self { style: if self.text.is_empty() { PLAIN } else { BAD }, ..self }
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

/// A table with a row of titles. Prints without columns whose cells are all empty, and without
/// spaces at the end of a line.
#[derive(Debug)]
pub(crate) struct Table {
    /// Whether each column is aligned to the right.
    is_right: Vec<bool>,
    rows: Vec<Vec<Cell>>,
}

impl Table {
    /// A `>` before a title aligns its column to the right.
    pub(crate) fn new<'a>(titles: impl IntoIterator<Item = &'a str>) -> Self {
        let mut table = Self { is_right: Vec::new(), rows: vec![Vec::new()] };
        titles.into_iter().for_each(|title| table.push_column(title, []));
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
        self.rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }

    /// The rows, beginning with the titles, without empty columns. Also returns whether a cell is
    /// aligned to the right.
    pub(crate) fn visible_rows(&self) -> impl Iterator<Item = Vec<(&Cell, bool)>> {
        let is_used: Vec<_> = self.widths().iter().map(Option::is_some).collect();
        self.rows.iter().map(move |row| {
            let cells = row.iter().zip(self.is_right.iter().copied()).zip(&is_used);
            cells.filter(|(_, is_used)| **is_used).map(|(cell, _)| cell).collect()
        })
    }

    /// Adds a column of bars. `bar` makes the bar of a row, with the maximum length that fits on a
    /// line.
    pub(crate) fn push_bars(&mut self, bar: impl Fn(usize, usize) -> Cell) {
        let columns = self.widths().into_iter().flatten();
        let room = LINE.saturating_sub(columns.map(|width| width + 2).sum());
        let length = room.clamp(*BAR.start(), *BAR.end());
        self.push_column("", (0..self.rows.len() - 1).map(|place| bar(place, length)));
    }

    /// The width of each column. `None` if all cells below the title are empty.
    fn widths(&self) -> Vec<Option<usize>> {
        let width = |column: usize| {
            let width = |row: &Vec<Cell>| row[column].text.width();
            let is_used = self.rows.iter().skip(1).any(|row| width(row) > 0);
            self.rows.iter().map(width).max().filter(|_| is_used)
        };
        (0..self.is_right.len()).map(width).collect()
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let widths = self.widths();
        for row in &self.rows {
            let mut gap = 0;
            for ((cell, &width), &is_right) in row.iter().zip(&widths).zip(&self.is_right) {
                let Some(width) = width else { continue };
                let Cell { text, style } = cell;
                let padding = width - text.width();
                let (before, after) = if is_right { (padding, 0) } else { (0, padding) };
                gap += before;
                if !text.is_empty() {
                    // Not `{:gap$}`: such a width has a maximum, and a name can be longer.
                    write!(f, "{}{style}{text}{style:#}", " ".repeat(gap))?;
                    gap = 0;
                }
                gap += after + 2;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}

/// A load as a bar, in which `length` characters stand for the load `longest`. Full blocks are
/// replicas in the band, light ones are missing, and dark ones are too many.
pub(crate) fn bar(load: u64, band: Band, longest: u64, length: usize) -> String {
    let cells = |load: u64| {
        let longest = u128::from(longest.max(1));
        let cells = (u128::from(load) * length as u128 + longest / 2) / longest;
        usize::try_from(cells).unwrap_or_default()
    };
    let (full, end) = (cells(load.min(band.ceil)), cells(load.max(band.floor)));
    let rest = if load > band.ceil { "▓" } else { "░" };
    "█".repeat(full) + &rest.repeat(end - full)
}
