//! The address and the location of a row.

use itertools::Itertools;
use meta0::{Level, Location};

use super::cells::{host_and_port, is_failed_formula, is_host, is_nothing};
use super::columns::{Columns, Meaning};
use super::grammar::Reader;
use super::{RENAME, RowsError};
use crate::input::{DAMAGED, SAVE_AS_UTF8, shortened};

/// The current row of a reader.
pub(super) struct Row<'r>(pub(super) &'r Reader<'r>, pub(super) &'r Columns);

impl Row<'_> {
    /// The cell in a column, unless it stands for an absent value.
    pub(super) fn cell(&self, meaning: Meaning) -> Option<&str> {
        Some(self.0.cell(*self.1.used.get(&meaning)?)).filter(|cell| !is_nothing(cell))
    }

    /// An error about the cell in a column. No list can do without its addresses.
    fn error(&self, meaning: Meaning, what: &str, hint: &str) -> RowsError {
        let Self(reader, columns) = self;
        let index = columns.used[&meaning];
        let what = format!("{what} in the column {:?}", shortened(&reader.header[index]));
        if index == columns.used[&Meaning::Address] {
            return reader.error(what, hint);
        }
        reader.error(what, &format!("{hint}\n{RENAME}"))
    }

    /// Whether the row has a whole location, or two of its parts. A title has fewer.
    pub(super) fn is_located(&self) -> bool {
        let parts = self.1.levels().filter_map(|level| self.cell(Meaning::Part(level)));
        parts.count() > 1 || self.cell(Meaning::Location).is_some_and(|cell| cell.contains('.'))
    }

    /// Fails if a cell that is used may differ from what its author has written.
    pub(super) fn check_cells(&self) -> Result<(), RowsError> {
        let Self(reader, columns) = self;
        for (meaning, cell) in
            columns.used.iter().map(|(meaning, &index)| (meaning, reader.cell(index)))
        {
            // The first line of a wrapped row looks valid, but has only the start of its values.
            let is_never_blank = matches!(meaning, Meaning::Address | Meaning::Field("score"));
            let (what, hint) = if cell.contains(DAMAGED) {
                ("bytes that are not UTF-8", SAVE_AS_UTF8)
            } else if cell.contains(char::is_control) {
                ("a line break or a control character", "remove this character")
            } else if is_failed_formula(cell) {
                ("the error of a formula", "write the value into this cell")
            } else if cell.contains(" # ") {
                ("a comment", "put the comment on a line of its own")
            } else if cell.is_empty() && is_never_blank && columns.is_from_openio && reader.has_bars
            {
                let hint = "`openio cluster list meta1 -f csv > services.csv` saves a list that is never wrapped";
                return Err(reader.error("continues the line above: the table is wrapped", hint));
            } else {
                continue;
            };
            return Err(self.error(
                *meaning,
                &format!("has {what} in {:?}", shortened(cell)),
                hint,
            ));
        }
        Ok(())
    }

    /// `stated` is the cell in the column of the addresses.
    pub(super) fn address(&self, stated: &str) -> Result<String, RowsError> {
        let error = |meaning, what: &str, hint: &str| {
            let column =
                if self.1.used.contains_key(&meaning) { meaning } else { Meaning::Address };
            self.error(column, &format!("has {:?} {what}", shortened(stated)), hint)
        };
        let (host, stated_port) = host_and_port(stated);
        if !is_host(host) || stated_port.is_some_and(|port| port.parse::<u16>().is_err()) {
            let hint = "write an address like 10.0.0.1:6111 or node1:6111, or remove the line";
            return Err(error(Meaning::Address, "in place of an address", hint));
        }
        // A spreadsheet can write a port as `6110.0`.
        let port = self.cell(Meaning::Port).map(|cell| cell.trim_suffix(".0"));
        let needs_port =
            self.1.address_from == Meaning::Ip || self.1.used.contains_key(&Meaning::Port);
        match (stated_port, port, port.and_then(|port| port.parse::<u16>().ok())) {
            (Some(stated_port), Some(port), _) if stated_port != port => Err(error(
                Meaning::Port,
                "as its address, which contradicts its port",
                "correct the line",
            )),
            (Some(_), ..) => Ok(stated.to_owned()),
            (None, ..) if !needs_port => Ok(stated.to_owned()),
            (None, _, Some(port @ 1..)) if host.contains(':') => Ok(format!("[{host}]:{port}")),
            (None, _, Some(port @ 1..)) => Ok(format!("{host}:{port}")),
            (None, ..) => Err(error(
                Meaning::Port,
                "without a port from 1 to 65535",
                "write the port in a column port, or as in 10.0.0.1:6111",
            )),
        }
    }

    /// Empty if the row has no location.
    pub(super) fn location(&self, address: &str) -> Result<String, RowsError> {
        if self.1.levels().all(|level| self.cell(Meaning::Part(level)).is_none()) {
            return Ok(self.cell(Meaning::Location).unwrap_or_default().to_owned());
        }
        let coarsest = self.1.levels().chain([Level::Host]).min();
        let levels = Level::ALL.into_iter().filter(|&level| Some(level) >= coarsest);
        levels.map(|level| self.part(level, address)).process_results(|mut parts| parts.join("."))
    }

    fn part(&self, level: Level, address: &str) -> Result<String, RowsError> {
        match (self.cell(Meaning::Part(level)), level) {
            // Hosts of two domains can have the same first label, so the whole name stays.
            (Some(host), Level::Host) => Ok(host.replace('.', "-")),
            (Some(part), _) if part.contains('.') => Err(self.error(
                Meaning::Part(level),
                &format!("has a dot in the {level} {:?}", shortened(part)),
                "replace each dot with a dash: dots separate the parts of a location",
            )),
            (Some(part), _) => Ok(part.to_owned()),
            (None, _) if self.1.levels().contains(&level) => {
                let hint = "fill in every row: a merged cell has its text only in the first";
                Err(self.error(Meaning::Part(level), &format!("has no {level}"), hint))
            }
            (None, Level::Rack) => Ok(Location::ONLY_RACK.to_owned()),
            // The address names the host and the volume, as with --location-from-address.
            (None, _) => Ok(Location::of_host(address).token(level).unwrap_or_default().to_owned()),
        }
    }
}
