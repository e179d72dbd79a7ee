//! Lists of services as rows below a header: tables and CSV.
//!
//! Each line and each column is used, named as skipped, or rejected with its number. Only pure drawings
//! and the columns of `openio` need no word. Guesses decide only how urgently a line is named.
//!
//! [`divider`] divides the lines among their headers. Each row with an address then becomes the
//! JSON object that means the same, and the library reads these.

mod address;
mod columns;
mod divider;
mod findings;
mod frame;
mod header;
mod ignored;
mod lines;
mod location;
mod names;
mod numbers;
mod sections;
mod syntax;
mod units;

use std::collections::BTreeMap;

use meta0::MissingLocation;
use serde_json::{Map, Value};

use self::address::{USUAL_PORTS, has_address, has_port, has_row, may_be_service};
use self::columns::Columns;
use self::findings::Findings;
pub(super) use self::header::has_header;
use self::header::is_header_of_empty_list;
pub(super) use self::lines::RowsError;
use self::lines::{Line, Row, is_comment};
use self::names::Meaning;
pub(super) use self::numbers::BareSize;
use self::numbers::Numbers;
use self::sections::Section;
use self::syntax::Splitter;
pub(crate) use self::units::Unit;
use crate::text::note::Note;
use crate::text::words::grouped;

/// The options that decide which columns are used.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ListOptions<'a> {
    pub(crate) without_location: MissingLocation,
    pub(crate) weight_from: Option<&'a str>,
    /// Whether the sizes of the list are the weights, unless `weight_from` names others.
    pub(crate) uses_sizes: bool,
}

/// A list of services as JSON, and what is known of the rows that it was made from.
#[derive(Default)]
pub(super) struct List {
    pub(super) json: String,
    /// The line of each address.
    pub(super) lines: BTreeMap<String, usize>,
    /// The findings about lines and columns.
    pub(super) notes: Vec<Note>,
    /// The columns that have different sizes with units.
    pub(super) size_columns: Vec<String>,
    /// The unit of the column of `--weight-from`, if it has sizes with units.
    pub(super) unit: Option<Unit>,
    /// A number that lacks the unit which the others in this column have.
    pub(super) bare_weight: Option<BareSize>,
}

/// Reads the rows of a text. `None` if it is neither a table nor CSV. The JSON can have
/// `max_bytes`.
pub(super) fn read(
    text: &str,
    options: ListOptions<'_>,
    max_bytes: usize,
) -> Result<Option<List>, RowsError> {
    let Some(page) = divider::divide(text, max_bytes)? else { return Ok(None) };
    let mut findings = Findings::default();
    let mut tables = Vec::new();
    for section in &page.sections {
        let columns = Columns::new(section, options.without_location)?;
        if tables.is_empty() {
            skip_outside(&page.outside, section, &columns, &mut findings)?;
            page.stamped.iter().for_each(|&line| findings.add_title(line));
        }
        let rows = service_rows(section, &columns, &mut findings)?;
        tables.push((columns, rows));
    }

    let numbers = Numbers::new(&tables, options.weight_from);
    let mut list = List { json: "[".to_owned(), ..List::default() };
    for (columns, rows) in &tables {
        for row in rows {
            let object = list.object(row, columns, &numbers, &mut findings)?;
            list.push(object, row.line, max_bytes)?;
        }
    }
    list.json.push(']');
    list.notes = findings.into_notes(options.weight_from);
    list.unit = numbers.unit_of_weights();
    let unit_text = list.unit.map(|unit| format!("the unit of --weight is {}", unit.name()));
    list.notes.extend(unit_text.map(|text| Note::fact("weights", text)));
    list.bare_weight = numbers.bare_weight();
    list.size_columns = numbers.size_columns();
    Ok(Some(list))
}

/// Names the lines outside all sections. Those above the `first` section can be titles.
fn skip_outside<'a>(
    outside: &[Line<'a>],
    first: &Section<'_>,
    columns: &Columns<'_>,
    findings: &mut Findings<'a>,
) -> Result<(), RowsError> {
    let Section { header, syntax, top, .. } = first;
    let mut splitter = Splitter::new();
    for &line in outside {
        // The prompt of a shell can name a host. Outside of borders, that is no row.
        let is_prompt = line.text.split_whitespace().count() > 2
            && (line.text.contains("openio ") || !(has_port(line.text) || line.has_bars()));
        if top.is_some() && is_prompt && has_address(line.text) {
            findings.skip_as(line, false);
            continue;
        }
        if line.number >= header.line.number {
            findings.skip(line);
            continue;
        }
        let row = &splitter.row(line, syntax);
        let text = line.text;
        let has_cells = row.cells.len() >= columns.width && row.filled().count() > 1;
        // The row may have had another header, so the order of its columns is unknown. Above a
        // top border, it belongs to another table.
        if has_cells && top.is_none() && !is_comment(text) && columns.address(row).is_ok() {
            let number = grouped(header.line.number);
            let error = row.line.error(format!("is a service above the header in line {number}"));
            return Err(error.hint("put the header above the first row"));
        }
        // A spreadsheet adds empty cells to a title.
        let has_other_row = has_row(text.trim_end_matches([',', ';', '\t']), &USUAL_PORTS);
        if has_cells || has_other_row || row.line.has_bars() || may_be_service(text) {
            findings.skip(row.line);
        } else {
            findings.add_title(line);
        }
    }
    Ok(())
}

/// The rows of a section that are services. The others are named as skipped, or rejected.
fn service_rows<'s, 'a>(
    section: &'s Section<'a>,
    columns: &Columns<'_>,
    findings: &mut Findings<'a>,
) -> Result<Vec<&'s Row<'a>>, RowsError> {
    let is_numbered = section.is_numbered();
    let mut rows = Vec::new();
    for row in &section.rows {
        // A semicolon is in the first cell only if it is no separator.
        if (is_comment(row.cell(0)) || row.cell(0).starts_with(';')) && !is_numbered {
            // In a column of free text, `#12` can also be a value.
            let is_clear = columns.is_used(0) || row.cell(0).starts_with("# ");
            findings.skip_as(row.line, !is_clear && may_be_service(row.line.text));
            continue;
        }
        match columns.check(row) {
            Ok(()) => rows.push(row),
            Err(_) if row.is_total() => findings.skip_as(row.line, has_address(row.line.text)),
            Err(_) if section.is_remark(row) || is_header_of_empty_list(row, &section.syntax) => {
                findings.skip(row.line);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(rows)
}

impl List {
    /// The JSON object of a row.
    fn object(
        &mut self,
        row: &Row<'_>,
        columns: &Columns<'_>,
        numbers: &Numbers,
        findings: &mut Findings<'_>,
    ) -> Result<Map<String, Value>, RowsError> {
        let mut object = Map::new();
        // The library counts the services of other types, and needs no more of them.
        if let Some(name) = columns.other_type(row) {
            object.insert("type".to_owned(), name.into());
            return Ok(object);
        }
        for (key, cell) in columns.fields(row) {
            // A web page has no-break spaces in `put=80 get=80`.
            let text = numbers.plain(key, &cell.replace('\u{A0}', " "), row.line)?;
            object.insert(key.to_owned(), text.into());
        }
        // An empty cell is a gap in its column, unlike an absent key of JSON.
        if numbers.has_weights() {
            object.entry("weight").or_insert(Value::Null);
        }
        if columns.cell(row, Meaning::Type).is_some() {
            object.insert("type".to_owned(), "meta1".into());
        }

        let address = columns.address(row)?;
        if let Some(earlier) = self.lines.insert(address.clone(), row.line.number) {
            let what = format!("repeats the address {address:?} of line {}", grouped(earlier));
            let hint = if address::split(&address).1.is_some() {
                "remove one of the lines, or correct its address"
            } else {
                "if these are two services of one host, give their ports in a column named port"
            };
            return Err(row.line.error(what).hint(hint));
        }
        let location = location::of_row(columns, row, &address)?;
        findings.add_service(columns, row, &address, location.as_deref());
        object.insert("location".to_owned(), location.into());
        let key = if columns.is_from_openio { "Addr" } else { "address" };
        object.insert(key.to_owned(), address.into());
        Ok(object)
    }

    fn push(
        &mut self,
        object: Map<String, Value>,
        line: Line<'_>,
        max_bytes: usize,
    ) -> Result<(), RowsError> {
        if self.json.len() > 1 {
            self.json.push(',');
        }
        self.json += &Value::from(object).to_string();
        // Each object repeats the header, so a small file can give a large list.
        if self.json.len() > max_bytes { Err(line.too_large(max_bytes)) } else { Ok(()) }
    }
}
