//! Lists of services as rows below a header: tables and CSV. `docs/formats.md` has their grammar.
//!
//! Each line is a service, is skipped by a rule, or is rejected with its number. Each column is used,
//! or named as ignored. Only drawings, repeats of the header and the columns of `openio` need no word.

mod cells;
mod columns;
mod grammar;
mod header;
mod ignored;
mod service;
mod sheet;
mod skipped;

use std::borrow::Cow;

use meta0::input::{InputError, ListOptions, ServiceList, ServiceListError};

use self::grammar::Reader;
use self::sheet::Sheet;
use crate::text::note::Note;

/// What is known of a list of rows apart from its services.
#[derive(Default)]
pub(crate) struct Facts {
    /// The findings about lines and columns.
    pub(crate) notes: Vec<Note>,
    /// The other columns that have different sizes.
    pub(crate) size_columns: Vec<String>,
    /// Whether a line below the header is skipped that may have been a service.
    pub(crate) has_skipped_rows: bool,
}

/// The hint of each error about a cell.
pub(super) const RENAME: &str =
    "if this column means something else, rename it: it is then ignored";

/// Why rows can't be read.
#[derive(Debug)]
pub(super) enum RowsError {
    /// `what` follows the words `line 3`.
    Line { number: usize, what: String, hint: String },
    /// The library rejects the service in a line, perhaps for its cell in a column.
    Service(usize, Option<String>, Box<ServiceListError>),
    /// The library rejects a number. The error names its line.
    Number(InputError),
}

impl RowsError {
    fn new(number: usize, what: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::Line { number, what: what.into(), hint: hint.into() }
    }
}

/// Reads the rows of a text. `None` if it has no header.
pub(super) fn read(
    text: &str,
    options: ListOptions<'_>,
) -> Result<Option<(ServiceList, Facts)>, RowsError> {
    let mut text = Cow::Borrowed(text);
    for (unusual, plain) in [("\r\n", "\n"), ("\r", "\n"), ("│", "|"), ("┃", "|"), ("║", "|")]
    {
        if text.contains(unusual) {
            text = text.replace(unusual, plain).into();
        }
    }
    let Some((ahead, mut reader)) = Reader::new(&text)?.zip(Reader::new(&text)?) else {
        return Ok(None);
    };
    let sheet = Sheet::read(&mut reader, &ahead.into_blank_places()?, options)?;
    let services = sheet.services(options)?;

    let has_skipped_rows = reader.skipped.has_rows;
    let mut facts =
        Facts { notes: reader.skipped.into_notes(), has_skipped_rows, ..Facts::default() };
    sheet.describe(&services, &mut facts);
    Ok(Some((services, facts)))
}
