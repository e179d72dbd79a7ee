//! Lists of services as rows below a header: the table that `openio` prints, and CSV.
//!
//! Each row becomes the JSON object that means the same, and the library reads these. So this
//! module decides nothing about a service. It only rejects rows whose cells are in doubt.

mod columns;
mod separated;
mod table;

use self::columns::Columns;
use super::not_json;

/// The maximum number of lines above a header.
const ABOVE: usize = 50;

/// The hints for a list without addresses.
const HEADER_HINTS: &[&str] = &[
    "write a header above the rows, such as address,location or ip,port,site,rack,host,disk",
    "servers that don't exist yet need no list: --add 'dc.r1.h{1..3}.d1' plans them",
];

/// Why rows can't be read.
#[derive(Debug)]
pub(super) struct RowsError {
    /// The number of the line, from 1.
    pub(super) line: usize,
    /// The words after `line 3`.
    pub(super) what: String,
    pub(super) hints: &'static [&'static str],
}

/// A line of cells, without the white space around each.
struct Row {
    line: usize,
    cells: Vec<String>,
}

impl Row {
    fn error(&self, what: impl Into<String>, hints: &'static [&'static str]) -> RowsError {
        RowsError { line: self.line, what: what.into(), hints }
    }
}

/// The rows of a text, beginning with the header.
type Rows<'a> = Box<dyn Iterator<Item = Result<Row, RowsError>> + 'a>;

/// Whether a text that begins like this has a table, or a header with a known column.
pub(super) fn has_header(start: &str) -> bool {
    let start = with_line_feeds(start);
    table::find(&start).is_some() || separated::find(&start).is_some()
}

/// The JSON of the rows of a text. `None` if it has no rows. The JSON can have `max_bytes`.
pub(super) fn to_json(text: &str, max_bytes: usize) -> Option<Result<String, RowsError>> {
    let text = with_line_feeds(text);
    if let Some(first_line) = table::find(&text) {
        return Some(table::rows(&text, first_line).and_then(|rows| convert(rows, max_bytes)));
    }
    if let Some(header) = separated::find(&text) {
        return Some(convert(separated::rows(&text, header), max_bytes));
    }
    if !not_json::is_separated(&text) {
        return None;
    }
    let line = 1 + text.lines().take_while(|line| line.trim().is_empty()).count();
    Some(Err(RowsError { line, what: "names no column address".into(), hints: HEADER_HINTS }))
}

/// The text with LF at the end of each line.
fn with_line_feeds(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}

fn convert(mut rows: Rows<'_>, max_bytes: usize) -> Result<String, RowsError> {
    let Some(header) = rows.next().transpose()? else { return Ok("[]".to_owned()) };
    let columns = Columns::new(&header)?;

    let mut json = String::from("[");
    for row in rows {
        let row = row?;
        // A ticket has a code fence below the rows. Lists that were joined repeat their header.
        if row.cells.iter().all(String::is_empty)
            || row.cells == ["```"]
            || row.cells == header.cells
        {
            continue;
        }
        if json.len() > 1 {
            json.push(',');
        }
        json += &columns.object(&row)?.to_string();
        // Each object repeats the header, so a small file can give a large list.
        if json.len() > max_bytes {
            let what =
                format!("makes the list larger than the limit of {} MB", max_bytes / 1_000_000);
            return Err(row.error(what, &["remove the rows and columns that are not needed"]));
        }
    }
    Ok(json + "]")
}
