//! Divides the lines of a text among its headers. Lists that were joined have several.

use meta0::parts::ServiceIndex;

use super::address::{ANY_PORTS, has_address, has_row, may_be_service};
use super::frame::{INCOMPLETE_HINT, check_frame, is_of, is_wrapped_header, top_border};
use super::header::{has_header, is_header, missing_header};
use super::lines::{Line, Lines, Row, RowsError, is_comment};
use super::names::{Meaning, meanings};
use super::sections::{Page, Section};
use super::syntax::{MAX_ROW_BYTES, Splitter, Syntax, start_of};
use crate::input::not_json::START;
use crate::text::words::grouped;

/// About what a line takes in memory, besides its cells.
const LINE_BYTES: usize = 256;

/// `None` if a text is neither a table nor CSV. Its lines can take about `max_bytes` of memory.
pub(super) fn divide(text: &str, max_bytes: usize) -> Result<Option<Page<'_>>, RowsError> {
    if !has_header(text) {
        return missing_header(start_of(text, START)).map_or(Ok(None), Err);
    }
    let mut divider = Divider {
        page: Page::default(),
        lines: Lines::new(text),
        splitter: Splitter::new(),
        current: None,
        border_above: None,
        unclosed: None,
        is_interrupted: false,
        services: 0,
        bytes: 0,
    };
    while let Some(line) = divider.lines.next() {
        let below = divider.lines.clone();
        divider.add(line)?;
        divider.skip_quoted_rows(below);
        divider.check_limits(line, max_bytes)?;
    }
    divider.end_section()?;
    if divider.page.sections.is_empty() {
        return missing_header(start_of(text, START)).map_or(Ok(None), Err);
    }
    Ok(Some(divider.page.without_empty_sections()))
}

struct Divider<'a> {
    page: Page<'a>,
    lines: Lines<'a>,
    splitter: Splitter<'a>,
    /// `None` above the first header, and in a table of other things.
    current: Option<Section<'a>>,
    /// The last line, if it is a border.
    border_above: Option<Line<'a>>,
    /// The top border of a table that has no border below its last row so far.
    unclosed: Option<Line<'a>>,
    /// Whether text or a second border has followed the last row, so that another table can begin.
    is_interrupted: bool,
    services: usize,
    /// The memory of the lines so far.
    bytes: usize,
}

impl<'a> Divider<'a> {
    fn add(&mut self, line: Line<'a>) -> Result<(), RowsError> {
        if line.text.len() > MAX_ROW_BYTES {
            let error = line.error(format!("has more than {} bytes", grouped(MAX_ROW_BYTES)));
            return Err(error.hint("put each service on a line of its own, or remove the line"));
        }
        if line.border().is_some() && !self.has_cells_of_row(line) {
            self.add_border(line);
            return Ok(());
        }
        if line.is_empty() {
            return Ok(());
        }

        self.bytes += LINE_BYTES;
        let border_above = self.border_above.take();
        if let Some((syntax, width)) = self.header_syntax(line) {
            let header = self.splitter.whole_row(line, &mut self.lines, &syntax, width)?;
            return self.begin_section(header, syntax, border_above);
        }
        if self.begins_other_table(line) {
            self.end_section()?;
        }
        self.add_row(line)
    }

    fn peek(&self) -> Option<Line<'a>> {
        self.lines.clone().next()
    }

    /// Whether a line has text, and the cells of the current header. A drawing is then one of its values.
    fn has_cells_of_row(&mut self, line: Line<'a>) -> bool {
        let Some(section) = self.current.as_ref().filter(|_| !line.is_empty()) else {
            return false;
        };
        let width = section.header.cells.len();
        width > 1 && self.splitter.row(line, &section.syntax).cells.len() == width
    }

    /// Skips the text before a border or a header. It is usually a time stamp, but can be a row.
    fn skip_margin(&mut self, line: Line<'a>) {
        self.bytes += LINE_BYTES;
        let Page { outside, stamped, .. } = &mut self.page;
        if may_be_service(line.text) { outside } else { stamped }.push(line);
    }

    /// Names the rows that a quote has swallowed. `below` begins after the line with the quote.
    fn skip_quoted_rows(&mut self, below: Lines<'a>) {
        let end = self.peek().map_or(usize::MAX, |next| next.number);
        let quoted = below.take_while(|line| line.number < end);
        for line in quoted.filter(|line| has_row(line.text, &ANY_PORTS)) {
            self.skip_margin(line);
        }
    }

    fn add_border(&mut self, line: Line<'a>) {
        if !line.is_empty() {
            self.skip_margin(line);
        }
        self.is_interrupted |= self.border_above.is_some();
        self.border_above = Some(line);
        self.unclosed = None;
    }

    /// The syntax and the number of cells of a line, if it is a header.
    fn header_syntax(&mut self, line: Line<'a>) -> Option<(Syntax, usize)> {
        if let Some(section) = &self.current {
            let row = self.splitter.row(line, &section.syntax);
            if row.filled().any(may_be_service) {
                return None;
            }
            if section.has_names_of(&row) {
                return Some((section.syntax.clone(), row.cells.len()));
            }
            let is_remark = line.text.starts_with("# ") && !is_comment(section.header.line.text);
            if is_remark {
                return None;
            }
        }
        let (syntax, header) = self.splitter.header(line);
        // One known word can also be in a title, or be a value in another table.
        let is_clear = meanings(&header).len() > 1 || line.number == 1;
        if !is_header(&header) || !(is_clear || self.has_addresses_below(&header, &syntax)) {
            return None;
        }
        Some((syntax, header.cells.len()))
    }

    /// Whether the next lines have addresses in the first known column of a header.
    fn has_addresses_below(&mut self, header: &Row<'_>, syntax: &Syntax) -> bool {
        let column = header.cells.iter().position(|name| Meaning::of_any(name).is_some());
        let below = self.lines.clone().take(100);
        for line in below.filter(|line| !is_comment(line.text)) {
            let row = self.splitter.row(line, syntax);
            if column.is_some_and(|column| has_address(row.cell(column))) {
                return true;
            }
            if line.border().is_none() && (is_header(&row) || has_address(line.text)) {
                return false;
            }
        }
        // All addresses can be plain names.
        self.current.is_none() && self.page.sections.is_empty()
    }

    /// Whether a line is the header of a table without services.
    fn begins_other_table(&self, line: Line<'_>) -> bool {
        if !line.has_bars() || may_be_service(line.text) {
            return false;
        }
        // In Markdown, only a header has a border below it.
        let border_below = self.peek().and_then(Line::border);
        border_below.is_some_and(|border| self.is_interrupted || border.starts_with('|'))
    }

    fn begin_section(
        &mut self,
        header: Row<'a>,
        syntax: Syntax,
        border_above: Option<Line<'a>>,
    ) -> Result<(), RowsError> {
        let next = self.peek();
        if let Some(next) = next.filter(|&next| is_wrapped_header(header.line, next)) {
            return Err(next.wrapped());
        }
        if let (Syntax::MediaWiki, 1) = (&syntax, header.cells.len()) {
            let error = header.line.error("is in a table with one cell on each line");
            return Err(error.hint("copy the table from the page of the wiki, not from its source"));
        }
        self.end_section()?;

        // With the space of a name such as `IP Address`, the whole cell looks like a sentence.
        let words = header.filled().flat_map(str::split_whitespace);
        let has_joined_row = header.filled().chain(words).any(|text| has_row(text, &ANY_PORTS));
        if has_joined_row || matches!(syntax, Syntax::Framed { has_margin: true, .. }) {
            self.skip_margin(header.line);
        }

        let top = top_border(&syntax, border_above, next);
        // A repeated header continues its section, so that a column is judged as a whole.
        let repeated = self.page.sections.pop_if(|last| last.has_names_of(&header));
        self.bytes += memory_of(&header, &header);
        self.current = Some(match repeated {
            Some(section) => Section { syntax, top, ..section },
            None => Section { header, rows: Vec::new(), syntax, top },
        });
        self.is_interrupted = false;
        Ok(())
    }

    fn end_section(&mut self) -> Result<(), RowsError> {
        if let Some(top) = self.unclosed {
            return Err(top
                .error("begins a table without its bottom border")
                .hint(INCOMPLETE_HINT));
        }
        if let Some(section) = self.current.take() {
            section.check_end()?;
            self.page.sections.push(section);
        }
        Ok(())
    }

    fn add_row(&mut self, line: Line<'a>) -> Result<(), RowsError> {
        let next = self.peek();
        let Some(section) = self.current.as_mut().filter(|section| is_of(line, section)) else {
            self.is_interrupted = true;
            self.page.outside.push(line);
            return Ok(());
        };
        let width = section.header.width();
        let row = self.splitter.whole_row(line, &mut self.lines, &section.syntax, width)?;
        if let Syntax::Framed { .. } = section.syntax {
            check_frame(section, &row, next)?;
            self.unclosed = section.top;
        }

        let is_meta1 = line.text.contains("meta1") || !section.has_column(&["type", "slots"]);
        if is_meta1 && !is_comment(row.cell(0)) && row.filled().any(may_be_service) {
            self.services += 1;
        }
        self.is_interrupted = row.cells.len() < width;
        self.bytes += memory_of(&row, &section.header);
        section.rows.push(row);
        Ok(())
    }

    fn check_limits(&self, line: Line<'_>, max_bytes: usize) -> Result<(), RowsError> {
        if self.services > ServiceIndex::LIMIT {
            let what = format!("exceeds the limit of {} services", grouped(ServiceIndex::LIMIT));
            return Err(line.error(what).hint("list only the meta1 services of one namespace"));
        }
        if self.bytes > max_bytes { Err(line.too_large(max_bytes)) } else { Ok(()) }
    }
}

/// A short row counts as a full one, since it takes as much time.
fn memory_of(row: &Row<'_>, header: &Row<'_>) -> usize {
    row.cells.as_slice().len() + row.cells.len().max(header.cells.len()) * size_of::<usize>()
}
