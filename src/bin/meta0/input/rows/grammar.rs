//! Sorts the lines of a text into its header, its rows, and the lines that are skipped.

use std::cmp::Reverse;

use csv::{ReaderBuilder, StringRecord};
use itertools::Itertools;

use super::RowsError;
use super::cells::{Line, SEPARATORS, cleaned, is_address, is_blank, split};
use super::columns::{is_place, known_names, normalized};
use super::skipped::Skipped;
use crate::text::words::{grouped, plural};

/// The header has to end within this number of bytes.
const MAX_HEADER_END: usize = 64 << 10;

/// A spreadsheet can have a million empty rows.
const MAX_LINES: usize = 2_000_000;

/// Reads the rows below a header, one at a time.
pub(super) struct Reader<'a> {
    /// The names of the columns.
    pub(super) header: Vec<String>,
    pub(super) header_line: usize,
    pub(super) skipped: Skipped<'a>,
    /// The current line.
    pub(super) line: Line<'a>,
    record: StringRecord,
    /// The text from the header on.
    text: &'a str,
    csv: csv::Reader<&'a [u8]>,
    separator: u8,
    pub(super) has_bars: bool,
    /// How the last line leaves a table that has borders with corners.
    frame: Frame,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Frame {
    /// No border has followed the header.
    None,
    BelowBorder,
    BelowRow,
    Closed,
}

impl<'a> Reader<'a> {
    /// Reads up to the header. `None` if there is none. All lines have to end with LF.
    pub(super) fn new(text: &'a str) -> Result<Option<Self>, RowsError> {
        let mut skipped = Skipped::default();
        let mut aligned = None;
        let mut start = 0;
        for (number, line) in (1..).zip(text.split('\n')) {
            let line = Line { number, text: line };
            if start + line.text.len() > MAX_HEADER_END {
                break;
            }
            if let Some(separator) = separator_of_header(line.text) {
                return Self::below(line, &text[start..], separator, skipped).map(Some);
            }
            if !is_drawing(line.text) {
                skipped.add_title(line);
            }
            if known_names(line.text.split_whitespace()) > Some(1) {
                aligned.get_or_insert(number);
            }
            start += line.text.len() + 1;
        }

        let Some(number) = aligned else { return Ok(None) };
        Err(RowsError::new(
            number,
            "has only spaces between its columns",
            "put commas, semicolons, tabs or bars between the cells of each line",
        ))
    }

    fn below(
        line: Line<'a>,
        text: &'a str,
        separator: u8,
        skipped: Skipped<'a>,
    ) -> Result<Self, RowsError> {
        let has_bars = separator == b'|';
        let mut builder = ReaderBuilder::new();
        builder.has_headers(false).flexible(true).delimiter(separator).quoting(!has_bars);
        let mut reader = Self {
            header: Vec::new(),
            header_line: line.number,
            skipped,
            line,
            record: StringRecord::new(),
            text,
            csv: builder.from_reader(text.as_bytes()),
            separator,
            has_bars,
            frame: Frame::None,
        };
        reader.read_line()?;
        reader.header = reader.cells().map(str::to_owned).collect();
        Ok(reader)
    }

    /// The cells of the current line.
    pub(super) fn cells(&self) -> impl Iterator<Item = &str> + Clone {
        self.record.iter().map(cleaned)
    }

    /// Empty if the line is too short.
    pub(super) fn cell(&self, index: usize) -> &str {
        cleaned(self.record.get(index).unwrap_or_default())
    }

    /// An error in the current line.
    pub(super) fn error(&self, what: impl Into<String>, hint: &str) -> RowsError {
        RowsError::new(self.line.number, what, hint)
    }

    /// Advances to the next line that has to be a service. Returns whether there is one.
    pub(super) fn next_row(&mut self) -> Result<bool, RowsError> {
        let mut total = None;
        while self.read_line()? {
            if self.is_skipped()? {
                continue;
            }
            if let Some(number) = total {
                return Err(RowsError::new(
                    number,
                    "is a total, but not the last row",
                    "remove this line",
                ));
            }
            if !self.is_total() {
                return self.check_width().map(|()| true);
            }
            total = Some(self.line.number);
            self.skipped.add_remark(self.line);
        }
        self.check_end().map(|()| false)
    }

    /// The columns of locations that nobody has filled in, as in an export.
    pub(super) fn into_blank_places(mut self) -> Result<Vec<usize>, RowsError> {
        let mut blank: Vec<_> = self.header.iter().positions(|name| is_place(name)).collect();
        while !blank.is_empty() && self.next_row()? {
            blank.retain(|&index| self.cell(index).is_empty());
        }
        Ok(blank)
    }

    /// Returns whether there is another line.
    fn read_line(&mut self) -> Result<bool, RowsError> {
        let offset = |csv: &csv::Reader<_>| {
            usize::try_from(csv.position().byte()).expect("the text is in memory")
        };
        let start = offset(&self.csv);
        let first_number = self.header_line
            + usize::try_from(self.csv.position().line() - 1).expect("so are its lines");
        if !self
            .csv
            .read_record(&mut self.record)
            .expect("the text is UTF-8, and rows may differ in length")
        {
            return Ok(false);
        }

        let source = self.text[start..offset(&self.csv)].trim_end_matches('\n');
        let text = source.trim_start_matches('\n');
        self.line = Line { number: first_number + source.len() - text.len(), text };
        if self.line.number + text.matches('\n').count() > MAX_LINES {
            let what = format!("is past the limit of {} lines", grouped(MAX_LINES));
            return Err(self.error(what, "remove the lines that are no services"));
        }
        if text.contains('\n') && (text.matches('"').count() % 2 == 1 || self.joins_rows()) {
            let hint = "remove or close the quote";
            return Err(self.error("opens a quote that it doesn't close", hint));
        }
        // Two stray quotes can have made rows a part of a cell.
        for (number, text) in (self.line.number..).zip(text.split('\n')).skip(1) {
            self.skipped.add(Line { number, text });
        }
        Ok(true)
    }

    /// Whether two stray quotes join the start of one whole row to the end of another.
    fn joins_rows(&self) -> bool {
        let is_whole = |line: &&str| split(line, self.separator).count() >= self.record.len();
        self.record.iter().rev().skip(1).any(|cell| cell.contains('\n'))
            && self.line.text.split('\n').filter(is_whole).count() > 1
    }

    fn is_skipped(&mut self) -> Result<bool, RowsError> {
        let text = self.line.text.trim_matches(is_blank);
        let filled = || self.cells().filter(|cell| !cell.is_empty());
        let names = self.header.iter().filter(|name| !name.is_empty());
        if is_drawing(text) || filled().next().is_none() {
            self.pass_drawing(text);
        } else if filled().map(normalized).eq(names.map(|name| normalized(name))) {
            self.frame = Frame::None;
        } else if is_comment(self.cell(0)) {
            self.skipped.add_comment(self.line);
        } else if text.len() <= MAX_HEADER_END && separator_of_header(text).is_some() {
            let what = format!(
                "is a header that differs from the one in line {}",
                grouped(self.header_line)
            );
            return Err(self.error(what, "give all rows the same columns, below one header"));
        } else if self.is_outside_of_table(text) {
            self.check_end()?;
            self.skipped.add(self.line);
            self.frame = if self.frame == Frame::None { Frame::None } else { Frame::Closed };
        } else {
            self.frame = if self.frame == Frame::None { Frame::None } else { Frame::BelowRow };
            return Ok(false);
        }
        Ok(true)
    }

    /// A second border in a row begins another table.
    fn pass_drawing(&mut self, text: &str) {
        if self.has_bars && text.starts_with(|letter| letter == '+' || is_box_drawing(letter)) {
            let is_open = matches!(self.frame, Frame::None | Frame::BelowRow);
            self.frame = if is_open { Frame::BelowBorder } else { Frame::Closed };
        }
    }

    /// A prompt can have the bars of pipes, but has none at its ends.
    fn is_outside_of_table(&self, text: &str) -> bool {
        let is_row = if self.header[0].is_empty() {
            text.starts_with('|') || text.ends_with('|')
        } else {
            text.contains('|')
        };
        self.has_bars && (!is_row || self.frame == Frame::Closed)
    }

    fn check_end(&self) -> Result<(), RowsError> {
        if self.frame == Frame::BelowRow {
            let hint = "copy the whole table, from its top border to its bottom border";
            return Err(self.error("ends a table without its bottom border", hint));
        }
        Ok(())
    }

    /// Whether the line begins with the word `Total` or `Sum`, and has no address.
    fn is_total(&self) -> bool {
        let first_cell = self.cells().find(|cell| !cell.is_empty()).unwrap_or_default();
        let first_word = first_cell.split([' ', ':']).next().unwrap_or_default().to_lowercase();
        matches!(first_word.as_str(), "total" | "totals" | "sum") && !self.cells().any(is_address)
    }

    /// Fails unless the line has a cell for each name of the header, and no text beyond the header.
    fn check_width(&self) -> Result<(), RowsError> {
        let lacks_cells = self.header.iter().skip(self.record.len()).any(|name| !name.is_empty());
        // The last bar of a table ends its last cell.
        let has_end_bar = self.has_bars && self.header.last().is_some_and(String::is_empty);
        let width = self.header.len() - usize::from(has_end_bar);
        let hint = if lacks_cells || (has_end_bar && self.record.len() <= width) {
            "separate the cells as in the header, or remove the line if it is no service"
        } else if self.cells().skip(width).any(|cell| !cell.is_empty()) {
            "name each column in the header. In CSV, put a value like \"3,5\" in quotes"
        } else {
            return Ok(());
        };
        let found = plural(self.record.len() - 1, "separator");
        Err(self.error(format!("has {found}, but the header has {}", self.header.len() - 1), hint))
    }
}

/// If a line is a header, the separator that gives it the most known names.
fn separator_of_header(line: &str) -> Option<u8> {
    let names = |separator: &u8| known_names(split(line, *separator));
    let best = SEPARATORS.into_iter().min_by_key(|separator| Reverse(names(separator)));
    best.filter(|best| names(best).is_some())
}

/// Whether a line is a border, a code fence, or a row without any text.
fn is_drawing(line: &str) -> bool {
    line.chars()
        .all(|letter| is_blank(letter) || is_box_drawing(letter) || "+-=|:,;_~`".contains(letter))
}

fn is_box_drawing(letter: char) -> bool {
    ('\u{2500}'..='\u{257F}').contains(&letter)
}

/// Whether the first cell of a line makes it a comment. A spreadsheet's `#N/A` or `#REF!` doesn't.
fn is_comment(cell: &str) -> bool {
    let is_failed_formula = ["#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!"].contains(&cell);
    !is_failed_formula && ["#", "//", "-- ", ";"].iter().any(|mark| cell.starts_with(mark))
}
