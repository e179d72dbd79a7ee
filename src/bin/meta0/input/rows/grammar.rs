//! Sorts the lines of a text below its header into its rows, and the lines that are skipped.

use csv::{ReaderBuilder, StringRecord};
use itertools::Itertools;

use super::RowsError;
use super::cells::{
    Line, SEPARATORS, cleaned, has_corner, host_and_port, is_address, is_blank, is_comment,
    is_drawing, is_host, is_nothing, may_be_service, split, uncommented,
};
use super::columns::{is_place, normalized};
use super::header::{Header, MAX_HEADER_END, separator_of};
use super::skipped::Skipped;
use crate::input::shortened;
use crate::text::words::{grouped, plural};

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
    /// Whether the first column is ignored. A mark of a comment can then be a part of its text.
    pub(super) ignores_first_column: bool,
    /// The index of the column with the addresses, once it is known.
    pub(super) address_column: Option<usize>,
    /// How the last line leaves a table that has borders.
    frame: Frame,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Frame {
    /// The table has had no border.
    None,
    BelowBorder,
    BelowRow,
    Closed,
}

impl<'a> Reader<'a> {
    /// Reads up to the header. `None` if there is none. All lines have to end with LF.
    pub(super) fn new(text: &'a str) -> Result<Option<Self>, RowsError> {
        let mut skipped = Skipped::default();
        let Some(header) = Header::find(text, &mut skipped)? else { return Ok(None) };
        let Header { line, rest: text, separator, is_framed } = header;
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
            ignores_first_column: false,
            address_column: None,
            frame: if has_bars && is_framed { Frame::BelowRow } else { Frame::None },
        };
        reader.read_line()?;
        reader.header = reader.cells().map(str::to_owned).collect();
        Ok(Some(reader))
    }

    /// The cells of the current line.
    pub(super) fn cells(&self) -> impl Iterator<Item = &str> + Clone {
        self.record.iter().map(cleaned)
    }

    /// Whether the line has as many cells as two rows without a line break between them.
    pub(super) fn is_double(&self) -> bool {
        self.record.len() > self.header.len() && self.record.len() + 1 >= 2 * self.header.len()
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
            blank.retain(|&index| is_nothing(self.cell(index)));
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
        if self.has_stray_quote() {
            let hint = "remove or close the quote";
            return Err(self.error("opens a quote that it doesn't close", hint));
        }
        if text.contains('\n') {
            self.skip_quoted_rows();
        }
        Ok(true)
    }

    /// Whether a quote has made other cells or rows a part of its cell.
    fn has_stray_quote(&self) -> bool {
        let text = self.line.text;
        let is_open = text.matches('"').count() % 2 == 1;
        let Some((_, further_lines)) = text.split_once('\n') else {
            let last_cell = self.record.iter().next_back().unwrap_or_default();
            return is_open
                && !text.ends_with('"')
                && last_cell.contains(char::from(self.separator));
        };
        let hides_service = is_comment(self.cell(0)) && further_lines.lines().any(may_be_service);
        is_open || hides_service || self.joins_rows()
    }

    /// Names the lines within cells that look like rows: two stray quotes can have made them a part of a cell.
    fn skip_quoted_rows(&mut self) {
        let lines = (self.line.number..).zip(self.line.text.split('\n')).skip(1);
        let quoted = self.record.iter().flat_map(|cell| cell.split('\n').skip(1));
        for (quoted, (number, text)) in quoted.zip(lines) {
            // A row of a joined list can have another separator.
            let has_cells = quoted.contains(SEPARATORS.map(char::from));
            let is_whole = split(quoted, self.separator).count() >= self.record.len();
            if has_cells && (is_whole || may_be_service(quoted)) {
                self.skipped.add(Line { number, text }, false);
            }
        }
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
            self.pass_row();
        } else if is_comment(self.cell(0)) {
            let is_row = self.is_whole_row();
            if is_row && self.ignores_first_column {
                let what = format!(
                    "may be a comment, or a service with {:?} in an ignored column",
                    shortened(self.cell(0))
                );
                return Err(self.error(what, "remove the mark from this cell, or remove the line"));
            }
            self.skipped.has_rows |= is_row;
            self.skipped.add_comment(self.line);
        } else if text.len() <= MAX_HEADER_END && separator_of(text).is_some() {
            let what = format!(
                "is a header that differs from the one in line {}",
                grouped(self.header_line)
            );
            return Err(self.error(what, "give all rows the same columns, below one header"));
        } else if self.is_outside_of_table(text) {
            self.check_end()?;
            self.skipped.add(self.line, false);
            self.frame = if self.frame == Frame::None { Frame::None } else { Frame::Closed };
        } else {
            self.pass_row();
            return Ok(false);
        }
        Ok(true)
    }

    /// Whether a line that begins like a comment has the cells of a service.
    fn is_whole_row(&self) -> bool {
        let address = self.address_column.map(|index| uncommented(self.cell(index)));
        let has_address = address.is_some_and(|address| is_host(host_and_port(address).0));
        self.check_width().is_ok() && (has_address || may_be_service(self.line.text))
    }

    fn pass_row(&mut self) {
        if self.frame != Frame::None {
            self.frame = Frame::BelowRow;
        }
    }

    /// A second border in a row begins another table.
    fn pass_drawing(&mut self, text: &str) {
        let is_border = has_corner(text) || (self.frame != Frame::None && text.starts_with("|-"));
        if self.has_bars && is_border {
            let is_open = matches!(self.frame, Frame::None | Frame::BelowRow);
            self.frame = if is_open { Frame::BelowBorder } else { Frame::Closed };
        } else if self.frame == Frame::BelowBorder && text.starts_with('|') {
            self.pass_row();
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
