//! A header with its rows, and the lines outside all such sections.

use std::collections::BTreeSet;

use super::address::{self, ANY_PORTS, is_address, is_digits, may_be_service};
use super::lines::{Line, Row, RowsError, is_one_of};
use super::names::{Meaning, normalized};
use super::syntax::Syntax;

/// All lines of a text, except pure drawings.
#[derive(Default)]
pub(super) struct Page<'a> {
    pub(super) sections: Vec<Section<'a>>,
    /// Titles, other tables, and the text around tables.
    pub(super) outside: Vec<Line<'a>>,
    /// The borders and headers after a text that looks like the stamp of a log.
    pub(super) stamped: Vec<Line<'a>>,
}

impl Page<'_> {
    /// Takes headers without rows for text, unless all are such. A sentence can name columns too.
    pub(super) fn without_empty_sections(mut self) -> Self {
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
    /// Whether all rows begin with a number such as `#1`, which is no comment then. An unknown column
    /// can also have several tags such as `#A1`.
    pub(super) fn is_numbered(&self) -> bool {
        const MIN_TAGS: usize = 3;
        let meaning = Meaning::of_any(self.header.cell(0));
        if meaning == Some(Meaning::Port) {
            return false;
        }
        let services = self.rows.iter().filter(|row| may_be_service(row.line.text));
        let tags: Option<BTreeSet<_>> = services.map(|row| row.cell(0).strip_prefix('#')).collect();
        let tags = tags.unwrap_or_default();
        let has_tags = tags.len() >= MIN_TAGS && meaning.is_none();
        let is_tag =
            |tag: &&str| is_digits(tag) || (has_tags && tag.starts_with(char::is_alphanumeric));
        !tags.is_empty() && tags.iter().all(is_tag)
    }

    /// Whether a line that is no service is a heading or a sentence, rather than a damaged row.
    pub(super) fn is_remark(&self, row: &Row<'_>) -> bool {
        // Between borders, a single cell may be the rest of a wrapped value.
        if (self.top.is_some() && row.line.has_bars()) || row.filled().any(is_address) {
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
        let is_port = |name| Meaning::of_any(name) == Some(Meaning::Port);
        let port_column = self.header.cells.iter().position(is_port);
        // A small number is rather a count, or the port of a switch.
        let has_service_port = |row: &Row<'_>| {
            let port = port_column.and_then(|column| address::port(row.cell(column)));
            port.is_some_and(|port| port >= ANY_PORTS.start) && !row.is_total()
        };
        self.rows.iter().any(|row| {
            let fills_last_column = row.width() >= width;
            let has_all_cells = row.cells.len() >= width;
            fills_last_column
                || (has_all_cells && has_service_port(row))
                || may_be_service(row.line.text)
        })
    }

    /// Fails if the text ends within a port, as in `10.0.0.2:61` below `10.0.0.1:6110`.
    pub(super) fn check_end(&self) -> Result<(), RowsError> {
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

    pub(super) fn has_column(&self, names: &[&str]) -> bool {
        self.header.cells.iter().any(|name| is_one_of(name, names))
    }

    pub(super) fn has_names_of(&self, header: &Row<'_>) -> bool {
        self.header.cells.iter().map(normalized).eq(header.cells.iter().map(normalized))
    }
}
