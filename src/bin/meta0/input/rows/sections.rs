//! Divides the lines of a text among its headers. Lists that were joined have several.

use std::cmp::Reverse;

use meta0::parts::ServiceIndex;

use super::address::{self, has_address, is_address, is_digits, may_be_service};
use super::lines::{BARS, Line, Lines, Row, RowsError, is_box_drawing, is_comment, is_one_of};
use super::names::{Meaning, address_column, meanings, normalized};
use super::syntax::{MAX_ROW_BYTES, Splitter, Syntax, start_of};
use crate::input::not_json::{self, START, shortened};
use crate::text::words::grouped;

/// About what a line takes in memory, besides its cells.
const LINE_BYTES: usize = 256;

/// The columns of `openio` that always have a text. It prints `n/a` for an absent value.
const NEVER_BLANK: [&str; 10] =
    ["Type", "Addr", "Id", "Service Id", "Volume", "Location", "Slots", "Up", "Score", "Locked"];

const INCOMPLETE_HINT: &str = "copy the whole table, from its top border to its bottom border";

/// All lines of a text, except empty rows and borders.
#[derive(Default)]
pub(super) struct Page<'a> {
    pub(super) sections: Vec<Section<'a>>,
    /// Titles, other tables, and the text around tables.
    pub(super) outside: Vec<Line<'a>>,
}

impl Page<'_> {
    /// Takes headers without rows for text, unless all are such. A sentence can name columns too.
    fn without_empty_sections(mut self) -> Self {
        if self.sections.iter().any(Section::has_rows) {
            for Section { header, rows, .. } in
                self.sections.extract_if(.., |section| !section.has_rows())
            {
                self.outside.extend(rows.iter().chain([&header]).map(|row| row.line));
            }
        }
        self
    }
}

/// A header, and the lines below it.
pub(super) struct Section<'a> {
    pub(super) header: Row<'a>,
    pub(super) rows: Vec<Row<'a>>,
    pub(super) syntax: Syntax,
    /// The first border of a table that has borders all around, as that of `openio` has.
    pub(super) top: Option<Line<'a>>,
}

impl Section<'_> {
    /// Whether all rows begin with a number such as `#1`, which is no comment then.
    pub(super) fn is_numbered(&self) -> bool {
        let mut services = self.rows.iter().filter(|row| may_be_service(row.line.text)).peekable();
        services.peek().is_some()
            && services.all(|row| row.cell(0).strip_prefix('#').is_some_and(is_digits))
    }

    /// Whether a line that is no service is a heading or a sentence, rather than a damaged row.
    pub(super) fn is_remark(&self, row: &Row<'_>) -> bool {
        // Between borders, a single cell may be the rest of a wrapped value.
        if self.top.is_some() || row.filled().any(is_address) {
            return false;
        }
        let has_phrase = row.filled().any(|cell| cell.contains(' '));
        let has_pause = row.line.text.contains(", ") && !self.header.line.text.contains(", ");
        let is_full = row.cells.len() == self.header.cells.len();
        let has_number = row.line.text.contains(|letter: char| letter.is_ascii_digit());
        row.width() == 1 || (has_phrase && !is_full) || (has_pause && !(is_full && has_number))
    }

    fn has_rows(&self) -> bool {
        let width = self.header.width();
        self.rows.iter().any(|row| row.width() >= width || may_be_service(row.line.text))
    }

    /// Fails if the text ends within a port, as in `10.0.0.2:61` below `10.0.0.1:6110`.
    fn check_end(&self) -> Result<(), RowsError> {
        let [.., above, last] = &self.rows[..] else { return Ok(()) };
        let ends_with_port =
            self.header.cells.iter().next_back().and_then(Meaning::of_any).is_some_and(|meaning| {
                matches!(meaning, Meaning::Address | Meaning::Ip | Meaning::Port)
            });
        let port_of = |row: &Row<'_>| {
            address::port(row.cell(self.header.cells.len() - 1).rsplit(':').next()?)
        };
        if ends_with_port
            && last.line.text == last.line.onward
            && !last.is_total()
            && port_of(last).is_some_and(|port| port < 1000)
            && port_of(above) >= Some(1000)
        {
            let error = last.line.error("looks truncated: its port is shorter than the one above");
            return Err(error
                .hint("copy the whole list, or end the line with a line break if it is complete"));
        }
        Ok(())
    }

    fn has_column(&self, names: &[&str]) -> bool {
        self.header.cells.iter().any(|name| is_one_of(name, names))
    }

    fn has_names_of(&self, header: &Row<'_>) -> bool {
        self.header.cells.iter().map(normalized).eq(header.cells.iter().map(normalized))
    }

    /// Rejects a line of a table whose cells are in doubt. `next` is the line below it.
    fn check_frame(&self, row: &Row<'_>, next: Option<Line<'_>>) -> Result<(), RowsError> {
        let Row { line, cells } = row;
        let width = self.header.cells.len();
        if cells.len() != width {
            let error = line.error(format!("doesn't have the table's {width} cells"));
            let is_joined = cells.len() > 2 * width
                || ["+|", "|+", "┤│", "│└"].iter().any(|seam| line.text.contains(seam));
            return Err(match next {
                _ if is_joined => error.hint("put each row and each border on a line of its own"),
                Some(next) if is_continued(*line, next) => next.wrapped(),
                _ => error.hint("give the line the bars of the header, and no text outside them"),
            });
        }

        // The first line of a wrapped row looks valid, but has only the start of its values.
        let mut named_cells = self.header.cells.iter().zip(cells);
        if self.top.is_some()
            && self.has_column(&["Addr", "Score"])
            && named_cells.any(|(name, cell)| cell.is_empty() && is_one_of(name, &NEVER_BLANK))
            && !row.is_total()
            && !row.filled().any(is_address)
        {
            return Err(line.wrapped());
        }
        Ok(())
    }
}

/// Whether a mail or a terminal has broken a line of a table in two.
fn is_continued(line: Line<'_>, next: Line<'_>) -> bool {
    let is_cut_border = line.text.starts_with("+-") && line.text.ends_with('-');
    let is_end_of_row = next.text.trim_end().ends_with(BARS) && !next.text.trim().starts_with(BARS);
    (is_cut_border && next.text.starts_with(['-', '+']))
        || (line.text.starts_with(BARS) && is_end_of_row && !is_comment(next.text))
}

/// Whether a row names the columns of services.
fn is_header(row: &Row<'_>) -> bool {
    address_column(&meanings(row)).is_some() && !row.filled().any(may_be_service)
}

/// Whether a text that begins like this has a header.
pub(crate) fn has_header(text: &str) -> bool {
    let mut splitter = Splitter::new();
    Lines::new(start_of(text, START)).any(|line| is_header(&splitter.header(line).1))
}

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
        divider.add(line)?;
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
        if line.border().is_some() {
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

    fn add_border(&mut self, line: Line<'a>) {
        // What stands before the border is usually a time stamp, but can be a row.
        if !line.is_empty() && may_be_service(line.text) {
            self.bytes += LINE_BYTES;
            self.page.outside.push(line);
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
        for line in below.filter(|line| line.border().is_none() && !is_comment(line.text)) {
            let row = self.splitter.row(line, syntax);
            if is_header(&row) || has_address(line.text) {
                return column.is_some_and(|column| has_address(row.cell(column)));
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

        let is_corner = |letter| letter == '+' || is_box_drawing(letter);
        let has_corner =
            |line: &Line<'_>| line.border().is_some_and(|text| text.starts_with(is_corner));
        let top = match (&syntax, next.filter(has_corner)) {
            (Syntax::Framed { .. }, Some(below)) => border_above.or(Some(below)),
            (Syntax::Framed { .. }, None) if next.and_then(Line::border).is_none() => {
                border_above.filter(has_corner)
            }
            _ => None,
        };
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
            section.check_frame(&row, next)?;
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

fn is_wrapped_header(header: Line<'_>, next: Line<'_>) -> bool {
    is_continued(header, next) && !next.text.starts_with("+-") && !may_be_service(next.text)
}

/// Whether a line can be a row of a section. A prompt below a table can have the bars of pipes.
fn is_of(line: Line<'_>, section: &Section<'_>) -> bool {
    let Syntax::Framed { .. } = section.syntax else { return true };
    let text = line.text.trim();
    (text.starts_with(BARS) || text.ends_with(BARS)) && !is_comment(text)
}

/// A short row counts as a full one, since it takes as much time.
fn memory_of(row: &Row<'_>, header: &Row<'_>) -> usize {
    row.cells.as_slice().len() + row.cells.len().max(header.cells.len()) * size_of::<usize>()
}

/// The error for a text that has rows but no header. `None` if it has no rows either.
fn missing_header(text: &str) -> Option<RowsError> {
    const WRITE: &str =
        "write a header above the rows, such as address,location or ip,port,site,rack,host,disk";

    let lines: Vec<_> = Lines::new(text).collect();
    if let Some(pair) = lines.windows(2).find(|pair| is_wrapped_header(pair[0], pair[1])) {
        return Some(pair[1].wrapped());
    }
    let mut splitter = Splitter::new();
    let filled = lines.iter().filter(|line| !line.is_empty());
    let rows = filled.map(|&line| splitter.header(line).1);
    let best = rows.min_by_key(|row| (Reverse(meanings(row).len()), !row.line.has_bars()))?;
    let known = meanings(&best);
    let service = lines.iter().find(|line| may_be_service(line.text));

    if known.is_empty() && !best.line.text.starts_with(BARS) {
        if let Some(line) = lines.iter().find(|&&line| is_header_with_spaces(line)) {
            let error = line.error("has only spaces between its columns");
            return Some(
                error.hint("put commas, semicolons or tabs between the cells of each line"),
            );
        }
        if !not_json::is_separated(text) {
            return None;
        }
    }
    let line = best.line;
    Some(if !may_be_service(line.text) {
        let error = line.error(format!("names no column address: {}", shortened(line.text)));
        match service {
            Some(_) => error
                .hint("rename the column that has the addresses to address")
                .hint(format!("or {WRITE}")),
            None => error.hint("add the column address, or the columns ip and port").hint(
                "servers that don't exist yet need no list: --add 'dc.r1.h{1..3}.d1' plans them",
            ),
        }
    } else if !known.is_empty() {
        line.error("has both names of columns and an address")
            .hint("put the header on a line of its own")
    } else if line.has_bars() {
        line.error("begins a table without its top border and header")
            .hint(INCOMPLETE_HINT)
            .hint("or name its columns in a line above it, such as | address | location |")
    } else {
        line.error("has an address, but no header is above it").hint(WRITE)
    })
}

fn is_header_with_spaces(line: Line<'_>) -> bool {
    let row = Row { line, cells: line.text.split_whitespace().collect() };
    is_header(&row) && meanings(&row).len() * 2 > row.cells.len()
}
