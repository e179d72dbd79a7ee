//! The location of a row: from one column, or from a column for each of its parts.

use itertools::Itertools;
use meta0::{Level, Location};

use super::columns::Columns;
use super::lines::{Row, RowsError};
use super::names::Meaning;
use crate::input::not_json::shortened;

/// `None` if the row has no location.
pub(super) fn of_row(
    columns: &Columns<'_>,
    row: &Row<'_>,
    address: &str,
) -> Result<Option<String>, RowsError> {
    if let Some(location) = columns.cell(row, Meaning::Location) {
        check_parts(columns, row, location)?;
        return Ok(Some(location.to_owned()));
    }
    if columns.levels().all(|level| columns.cell(row, Meaning::Part(level)).is_none()) {
        return Ok(None);
    }

    let coarsest = columns.levels().chain([Level::Host]).min();
    let levels = Level::ALL.into_iter().filter(|&level| Some(level) >= coarsest);
    let parts: Vec<_> = levels.map(|level| part(columns, row, level, address)).try_collect()?;
    Ok(Some(parts.join(".")))
}

/// Says which columns have made the location of a row. `None` for the column `location`.
pub(super) fn origin(columns: &Columns<'_>, row: &Row<'_>) -> Option<String> {
    if columns.cell(row, Meaning::Location).is_some() {
        return None;
    }
    let mut parts = Vec::new();
    for level in Level::ALL {
        match columns.label_of(Meaning::Part(level)) {
            Some(label) if columns.label_of(Meaning::Ip).as_ref() == Some(&label) => {
                parts.push(format!("{label} as host and address"));
            }
            Some(label) if label.eq_ignore_ascii_case(&format!("\"{level}\"")) => parts.push(label),
            Some(label) => parts.push(format!("{label} as {level}")),
            None if level == Level::Volume => parts.push("and the port as volume".to_owned()),
            None if level == Level::Host => parts.push("the IP as host".to_owned()),
            None if parts.is_empty() => {}
            None => parts.push("with one rack each".to_owned()),
        }
    }
    Some(parts.join(", "))
}

fn part(
    columns: &Columns<'_>,
    row: &Row<'_>,
    level: Level,
    address: &str,
) -> Result<String, RowsError> {
    let has_column = columns.has(Meaning::Part(level));
    match (columns.cell(row, Meaning::Part(level)), level) {
        // Hosts of two domains can have the same first label, so the whole name stays.
        (Some(host), Level::Host) => Ok(host.replace('.', "-")),
        (Some(part), _) if part.contains('.') => {
            let error = row.line.error(format!("has a dot in the {level} {:?}", shortened(part)));
            Err(error.hint("replace each dot with a dash: dots separate the parts of a location"))
        }
        (Some(part), _) => Ok(part.to_owned()),
        (None, _) if has_column => {
            let error = row.line.error(format!("has no {level}"));
            Err(error.hint("fill in every row: a merged cell has its text only in the first"))
        }
        (None, Level::Rack) => Ok(Location::ONLY_RACK.to_owned()),
        (None, Level::Site | Level::Host) if columns.has(Meaning::Location) => {
            Err(row.line.error("has no location").hint("fill in the location").hint(RENAME_HINT))
        }
        // The address names the host and the volume, as with --location-from-address.
        (None, _) => Ok(Location::of_host(address).token(level).unwrap_or_default().to_owned()),
    }
}

const RENAME_HINT: &str = "if the column location doesn't mean site.rack.host.volume, remove it";

/// Fails if the location of a row differs from its parts. The library rejects an invalid one.
fn check_parts(columns: &Columns<'_>, row: &Row<'_>, text: &str) -> Result<(), RowsError> {
    let Ok(location) = text.parse::<Location>() else { return Ok(()) };
    for level in columns.levels() {
        let Some(part) = columns.cell(row, Meaning::Part(level)) else { continue };
        // A volume can also be given as its path, and a host with its domain.
        let is_same =
            |token| part.split('.').next() == Some(token) || part.replace('.', "-") == token;
        if !part.starts_with('/') && !location.token(level).is_some_and(is_same) {
            let text = shortened(text);
            let part = shortened(part);
            let what = format!("has the location {text:?}, which contradicts its {level} {part:?}");
            return Err(row.line.error(what).hint("correct the line").hint(RENAME_HINT));
        }
    }
    Ok(())
}
