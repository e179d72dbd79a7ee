//! The rows of a list that are services, with only the cells that can matter.

use csv::StringRecord;
use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::Service;
use meta0::input::{Limit, ListOptions, ServiceList, ServiceListError, Size, Unit};

use super::cells::{host_and_port, is_address};
use super::columns::{Columns, HOST, Meaning, normalized};
use super::grammar::Reader;
use super::ignored::{self, Topic};
use super::service::Row;
use super::skipped::MAX_NAMES;
use super::{Facts, RowsError};
use crate::input::shortened;
use crate::text::note::Note;
use crate::text::words::{escaped, first_n, grouped};

pub(super) struct Sheet {
    names: Vec<String>,
    header_line: usize,
    columns: Columns,
    /// The key and the index of each column whose cells are kept.
    kept: Vec<(String, usize)>,
    /// The columns that have a name or a value, and no meaning.
    ignored: BTreeSet<usize>,
    /// Up to two different cells with bytes, for each ignored column.
    bytes: BTreeMap<usize, BTreeSet<String>>,
    entries: Vec<Entry>,
    /// The type of each service that is not meta1.
    other_types: Vec<String>,
}

struct Entry {
    line: usize,
    address: String,
    location: String,
    /// The cell of each kept column.
    cells: StringRecord,
}

impl Sheet {
    pub(super) fn read(
        reader: &mut Reader<'_>,
        blank: &[usize],
        options: ListOptions<'_>,
    ) -> Result<Self, RowsError> {
        let names = reader.header.clone();
        let columns = Columns::new(&names, blank, reader.header_line, options.without_location)?;
        let mut kept = Vec::new();
        let mut ignored = BTreeSet::new();
        for (index, name) in names.iter().enumerate().filter(|(_, name)| !name.is_empty()) {
            let key = normalized(name);
            let is_of_openio = columns.is_from_openio && ["volume", "locked"].contains(&&*key);
            let is_named = options.weight_from.is_some_and(|name| normalized(name) == key);
            match columns.used.iter().find(|(_, used)| **used == index) {
                Some((Meaning::Field(key), _)) => kept.push(((*key).to_owned(), index)),
                None if !is_of_openio => {
                    ignored.insert(index);
                    if is_named || ServiceList::is_size(&key) || Topic::of(name).is_some() {
                        kept.push((key, index));
                    }
                }
                _ => {}
            }
        }

        // The first cell of a table with bars at its ends is outside of its columns.
        let is_margin = reader.has_bars && names[0].is_empty();
        reader.ignores_first_column = !is_margin && !columns.used.values().contains(&0);
        reader.address_column = columns.used.get(&Meaning::Address).copied();

        let (header_line, entries, other_types) = (reader.header_line, Vec::new(), Vec::new());
        let mut sheet = Self {
            names,
            header_line,
            columns,
            kept,
            ignored,
            bytes: BTreeMap::new(),
            entries,
            other_types,
        };
        while reader.next_row()? {
            if !sheet.add(reader)? {
                let is_located = Row(reader, &sheet.columns).is_located();
                reader.skipped.add(reader.line, is_located);
                reader.skipped.has_rows = true;
            }
            let size = Limit::Services.check(sheet.entries.len());
            size.map_err(|limit| {
                RowsError::Service(reader.line.number, None, Box::new(limit.into()))
            })?;
        }
        sheet.check_addresses().map(|()| sheet)
    }

    /// Adds the current row. Returns whether it has an address.
    fn add(&mut self, reader: &Reader<'_>) -> Result<bool, RowsError> {
        let row = Row(reader, &self.columns);
        row.check_cells()?;
        let Some(stated) = row.cell(Meaning::Address) else { return Ok(false) };
        let type_name = row.cell(Meaning::Field("type"));
        if let Some(name) = type_name.filter(|name| !name.eq_ignore_ascii_case("meta1")) {
            self.other_types.push(shortened(name));
            return Ok(true);
        }

        for (index, (name, cell)) in self.names.iter().zip(reader.cells()).enumerate() {
            if name.is_empty() && !cell.is_empty() {
                self.ignored.insert(index);
            }
            if self.ignored.contains(&index)
                && self.bytes.get(&index).is_none_or(|seen| seen.len() < 2)
                && Unit::is_in(cell)
            {
                self.bytes.entry(index).or_default().insert(shortened(cell));
            }
            // The name of a host is its address only if no ignored column has a better one.
            let is_rival = self.columns.address_from == HOST && self.ignored.contains(&index);
            if is_rival && is_address(cell) {
                let what = format!("has an address in the ignored column {}", self.label(index));
                return Err(reader.error(what, "rename this column to address, or remove it"));
            }
        }
        let last = self.names.len() - 1;
        if reader.is_double() && self.ignored.contains(&last) && !reader.cell(last).is_empty() {
            let hint = "put each service on a line of its own, with the separators of the header";
            return Err(reader.error("has the separators of two rows", hint));
        }
        let address = row.address(stated)?;
        let location = row.location(&address)?;
        let cells = self.kept.iter().map(|&(_, index)| reader.cell(index)).collect();
        self.entries.push(Entry { line: reader.line.number, address, location, cells });
        Ok(true)
    }

    fn check_addresses(&self) -> Result<(), RowsError> {
        let has_port = |address: &str| host_and_port(address).1.is_some();
        let needs_ports = self.entries.iter().any(|entry| has_port(&entry.address));
        let mut lines = BTreeMap::new();
        for Entry { line, address, .. } in &self.entries {
            if needs_ports && !has_port(address) {
                let what = format!("has no port in {address:?}, unlike other lines");
                return Err(RowsError::new(*line, what, "add the port, or remove the line"));
            }
            if let Some(earlier) = lines.insert(address, *line) {
                let what = format!("repeats the address {address:?} of line {}", grouped(earlier));
                let hint = "remove one of the lines, or give each service its own port";
                return Err(RowsError::new(*line, what, hint));
            }
        }
        Ok(())
    }

    /// The place of a column among those that are kept.
    fn place_of(&self, key: &str) -> Option<usize> {
        self.kept.iter().position(|(name, _)| normalized(name) == normalized(key))
    }

    fn cells(&self, place: usize) -> impl Iterator<Item = &str> {
        self.entries.iter().map(move |entry| &entry.cells[place])
    }

    /// A column in a message: its name in quotes, or its number.
    fn label(&self, index: usize) -> String {
        match self.names[index].as_str() {
            "" => format!("number {}", index + 1),
            name => format!("{:?}", shortened(name)),
        }
    }

    /// The column with the cell that an error of the library is about.
    fn column_of(&self, error: &ServiceListError) -> Option<String> {
        let meanings: &[_] = match error {
            ServiceListError::Location { .. } => &[Meaning::Location],
            ServiceListError::Score { .. } => &[Meaning::Field("score"), Meaning::Field("Scores")],
            ServiceListError::Up { .. } => &[Meaning::Field("up")],
            ServiceListError::PutLocked { .. } => &[Meaning::Field("put_locked")],
            ServiceListError::Weight { .. } => &[Meaning::Field("weight")],
            ServiceListError::MaxLoad { .. } => &[Meaning::Field("max_load")],
            _ => &[],
        };
        let columns = meanings.iter().filter_map(|meaning| self.columns.used.get(meaning));
        Some(columns.map(|&index| self.label(index)).join(" or ")).filter(|names| !names.is_empty())
    }

    pub(super) fn services(&self, options: ListOptions<'_>) -> Result<ServiceList, RowsError> {
        let address_key = if self.columns.is_from_openio { "Addr" } else { "address" };
        let names = |Entry { line, address, location, .. }: &Entry| {
            (*line, vec![(address_key, address.clone()), ("location", location.clone())])
        };
        let mut rows = self.entries.iter().map(names).collect_vec();
        let stated = options.weight_from.and_then(|key| self.place_of(key));
        for (place, (key, index)) in self.kept.iter().enumerate() {
            let is_field =
                !self.ignored.contains(index) || ServiceList::is_size(key) || stated == Some(place);
            if !is_field || self.cells(place).all(str::is_empty) {
                continue;
            }
            for (cell, (_, row)) in self.cells(place).zip(&mut rows) {
                // A web page has no-break spaces in `put=80 get=80`.
                let cell =
                    if key == "type" { cell.to_lowercase() } else { cell.replace('\u{A0}', " ") };
                row.push((key, cell));
            }
        }

        rows.extend(self.other_types.iter().map(|name| (0, vec![("type", name.clone())])));
        ServiceList::from_rows(rows, options).map_err(|error| match error {
            ServiceListError::Row { line, source } => {
                RowsError::Service(line, self.column_of(&source), source)
            }
            ServiceListError::Number(error) => RowsError::Number(error),
            error => RowsError::Service(self.header_line, None, error.into()),
        })
    }

    /// Says where the locations are from, and what is ignored.
    pub(super) fn describe(&self, list: &ServiceList, facts: &mut Facts) {
        let services = list.services();

        let weights = self.place_of(list.size_key().unwrap_or("weight"));
        let differs = |place| !self.cells(place).all_equal();
        let is_size = |cell: &str| cell.replace(',', ".").parse::<Size>().is_ok();
        let has_sizes = |place| self.cells(place).any(is_size);
        let by_address: BTreeMap<_, _> =
            self.entries.iter().map(|entry| (&*entry.address, &entry.cells)).collect();
        let mut unmentioned = self.ignored.clone();
        for (place, (key, index)) in self.kept.iter().enumerate() {
            let cell_of = |service: &Service| &by_address[service.address()][place];
            if weights == Some(place) || !self.ignored.contains(index) {
                unmentioned.remove(index);
            } else if let Some(warning) = ignored::warning(&self.names[*index], services, cell_of) {
                unmentioned.remove(index);
                facts.notes.push(warning);
            } else if Topic::of(key) == Some(Topic::Size) && differs(place) && has_sizes(place) {
                // Different weights stand for the sizes.
                facts.size_columns.extend((!weights.is_some_and(differs)).then(|| key.clone()));
            }
        }

        let with_bytes =
            self.bytes.iter().filter(|(index, seen)| seen.len() > 1 && unmentioned.contains(index));
        for name in with_bytes.map(|(&index, _)| normalized(&self.names[index])) {
            let is_new = !name.is_empty() && !facts.size_columns.contains(&name);
            if is_new && !weights.is_some_and(differs) && ignored::may_have_sizes(&name) {
                facts.size_columns.push(name);
            }
        }
        if let Some((total, entry)) = list.likely_total().zip(self.entries.last()) {
            let text = format!(
                "line {} counts as the service {}, but looks like a total",
                grouped(entry.line),
                escaped(total.address())
            );
            let hint = "remove this line. If it is a service, move it up";
            facts.notes.push(
                Note::with_hint("lines", text, hint)
                    .because("its size is the sum of the others")
                    .warning(),
            );
        }

        let labels = first_n(MAX_NAMES, unmentioned.iter().map(|&index| self.label(index)));
        let ignored = (!unmentioned.is_empty()).then(|| format!("ignored: {labels}"));
        let texts = self.columns.origin(&self.names).into_iter().chain(ignored);
        facts.notes.extend(texts.map(|text| Note::fact("columns", text)));
    }
}
