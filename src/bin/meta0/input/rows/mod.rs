//! Lists of services as rows below a header: tables and CSV. `docs/formats.md` has their grammar.
//!
//! Each line is a service, is skipped by a rule, or is rejected with its number. Each column is used,
//! or named as ignored. Only drawings, repeats of the header and the columns of `openio` need no word.

mod cells;
mod columns;
mod grammar;
mod ignored;
mod numbers;
mod service;
mod sheet;
mod skipped;
mod units;

use std::borrow::Cow;
use std::collections::BTreeMap;

use meta0::MissingLocation;
use meta0::parts::{ServiceList, ServiceListError};

use self::grammar::Reader;
use self::sheet::Sheet;
pub(crate) use self::units::Unit;
use crate::text::note::Note;

/// The options that decide which columns are used.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ListOptions<'a> {
    pub(crate) without_location: MissingLocation,
    pub(crate) weight_from: Option<&'a str>,
    /// Whether the sizes of the list are the weights, unless `weight_from` names others.
    pub(crate) uses_sizes: bool,
}

impl ListOptions<'_> {
    /// The key of the sizes of a list, if they are its weights by default.
    pub(super) fn size_key(self, services: &ServiceList) -> Option<&str> {
        services.size_key().filter(|_| self.uses_sizes && self.weight_from.is_none())
    }
}

/// What is known of a list of rows besides its services.
#[derive(Default)]
pub(crate) struct Facts {
    /// The findings about lines and columns.
    pub(crate) notes: Vec<Note>,
    /// The plain numbers in the column of the weights, by address.
    pub(super) numbers: BTreeMap<String, String>,
    /// The unit of these numbers, if their cells have units.
    pub(crate) unit: Option<Unit>,
    /// The other columns that have different sizes.
    pub(crate) size_columns: Vec<String>,
}

/// Why rows can't be read.
#[derive(Debug)]
pub(super) enum RowsError {
    /// `what` follows the words `line 3`.
    Line { number: usize, what: String, hint: String },
    /// The library rejects the service in a line.
    Service(usize, ServiceListError),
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
    let services = sheet.services(options.without_location)?;

    let mut facts = Facts { notes: reader.skipped.into_notes(), ..Facts::default() };
    let weight_key = options.weight_from.or(options.size_key(&services));
    if let Some(key) = weight_key {
        sheet.add_weights(key, &mut facts)?;
    }
    sheet.describe(services.services(), weight_key, &mut facts);
    Ok(Some((services, facts)))
}
