//! Recognizes a header, and says why a text has none.

use std::cmp::Reverse;

use super::address::may_be_service;
use super::frame::{INCOMPLETE_HINT, is_wrapped_header};
use super::lines::{BARS, Line, Lines, Row, RowsError, is_comment};
use super::names::{address_column, meanings};
use super::syntax::{Splitter, Syntax, start_of};
use crate::input::not_json::{self, START, shortened};

/// Whether a row names the columns of services.
pub(super) fn is_header(row: &Row<'_>) -> bool {
    address_column(&meanings(row)).is_some() && !row.filled().any(may_be_service)
}

/// Whether a row is the header of a list without rows. Only remarks follow it, up to the next header.
pub(super) fn is_header_of_empty_list(row: &Row<'_>, syntax: &Syntax) -> bool {
    if !is_header(row) {
        return false;
    }
    let mut splitter = Splitter::new();
    for line in Lines::new(row.line.onward).skip(1) {
        if is_header(&splitter.header(line).1) {
            break;
        }
        let below = splitter.row(line, syntax);
        if below.width() > 1 && !(line.is_empty() || is_comment(line.text) || below.is_total()) {
            return false;
        }
    }
    true
}

/// Whether a text that begins like this has a header.
pub(crate) fn has_header(text: &str) -> bool {
    let mut splitter = Splitter::new();
    Lines::new(start_of(text, START)).any(|line| is_header(&splitter.header(line).1))
}

/// The error for a text that has rows but no header. `None` if it has no rows either.
pub(super) fn missing_header(text: &str) -> Option<RowsError> {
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
                "servers that don't exist yet need no list: --add \"dc.r1.h{1..3}.d1\" plans them",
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
