//! CSV: cells between commas, semicolons or tabs.

use std::cmp::Reverse;

use csv::{Reader, ReaderBuilder, StringRecord};

use super::columns::count_known;
use super::{ABOVE, Row, Rows, RowsError};

const SEPARATORS: [u8; 3] = [b',', b';', b'\t'];

/// A longer line is no header.
const MAX_HEADER_BYTES: usize = 1 << 16;

/// Where a header is, and how it is written.
#[derive(Clone, Copy)]
pub(super) struct Header {
    /// The number of its line, from 1.
    line: usize,
    /// The offset of its line.
    start: usize,
    separator: u8,
}

/// Finds the header: the first of the lines at the top that names the most known columns.
pub(super) fn find(text: &str) -> Option<Header> {
    let mut candidates = Vec::new();
    let mut start = 0;
    for (line, content) in (1..=ABOVE).zip(text.split_inclusive('\n')) {
        let line_start = start;
        start += content.len();
        if content.len() > MAX_HEADER_BYTES {
            continue;
        }
        for separator in SEPARATORS {
            let first_record = reader(content, separator).into_records().flatten().next();
            let known = count_known(&cells_of(&first_record.unwrap_or_default()));
            if known > 0 {
                candidates.push((known, Header { line, start: line_start, separator }));
            }
        }
    }
    let (_, header) = candidates.into_iter().min_by_key(|&(known, _)| Reverse(known))?;
    Some(header)
}

/// The rows from the header on.
pub(super) fn rows(text: &str, header: Header) -> Rows<'_> {
    let text = &text[header.start..];
    let mut line = header.line;
    let mut counted_to = 0;
    let mut width = None;
    let has_unpaired_quote = text.matches('"').count() % 2 == 1;
    // The text is UTF-8 and rows may differ in length, so the reader has no errors.
    let records = reader(text, header.separator).into_records().flatten();
    Box::new(records.map(move |record| {
        // The position of a record is before the empty lines above it.
        let offset = record.position().map_or(0, csv::Position::byte);
        let rest = &text[usize::try_from(offset).unwrap_or(0)..];
        let start = text.len() - rest.trim_start_matches('\n').len();
        line += text[counted_to..start].matches('\n').count();
        counted_to = start;

        let row = Row { line, cells: cells_of(&record) };
        let width = *width.get_or_insert(row.cells.len());
        // With an unpaired quote, each further line of a cell may be a row, however short.
        let min_cells = if has_unpaired_quote { 1 } else { width };
        check_quotes(&row, header.separator, min_cells)?;
        Ok(row)
    }))
}

fn reader(text: &str, separator: u8) -> Reader<&[u8]> {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes())
}

fn cells_of(record: &StringRecord) -> Vec<String> {
    let clean = |cell: &str| {
        let cell = cell.trim();
        // The reader keeps the quotes of a cell that has a space before them.
        let unquoted = cell.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
        unquoted.unwrap_or(cell).trim().to_owned()
    };
    record.iter().map(clean).collect()
}

/// Rejects a cell that has swallowed other rows. A note can have several lines too, so only a line
/// with at least `min_cells` cells counts as a row.
fn check_quotes(row: &Row, separator: u8, min_cells: usize) -> Result<(), RowsError> {
    let is_row = |line: &str| line.split(char::from(separator)).count() >= min_cells;
    if row.cells.iter().any(|cell| cell.lines().skip(1).any(is_row)) {
        return Err(
            row.error("opens a quote that it doesn't close", &["remove or close the quote"])
        );
    }
    Ok(())
}
