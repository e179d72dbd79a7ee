//! Which column of a section has which meaning, and the address of a row.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{Level, MissingLocation};

use super::address::{self, ANY_PORTS, has_address, has_row, is_address, is_host};
use super::lines::{Row, RowsError, is_one_of};
use super::names::{Meaning, address_column, normalized};
use super::sections::Section;
use super::syntax::{DITTO_HINT, start_of};
use crate::input::not_json::shortened;
use crate::text::words::plural;

const INCOMPLETE_HINT: &str = "complete the line, or remove it if it is no service";

const DITTO_MARKS: [&str; 14] = [
    "\"", "”", "“", "„", "〃", "''", "-\"-", "^", "↑", "ditto", "dito", "idem", "same", "as above",
];

/// Among IP addresses, these words stand for a service that has none.
const VACANCIES: [&str; 8] =
    ["spare", "reserved", "free", "new", "unused", "offline", "removed", "retired"];

/// More than a message shows of a name.
const MAX_LABEL_BYTES: usize = 256;

const HOST: Meaning = Meaning::Part(Level::Host);

/// The index of each column in a row.
pub(super) struct Columns<'s> {
    header: &'s Row<'s>,
    known: BTreeMap<Meaning, usize>,
    /// The columns that only `--weight-from` reads, by their names as written and as normalized.
    others: BTreeMap<String, usize>,
    /// Whether the list is from `openio`, in which a missing score doesn't mean available.
    pub(super) is_from_openio: bool,
    /// The number of columns up to the last one with a name.
    pub(super) width: usize,
    /// Whether some address has a port in its cell. All need a port then.
    has_ports: bool,
    /// Whether most hosts are IP addresses or have a domain. A plain word needs a port then.
    has_full_hosts: bool,
}

impl<'s> Columns<'s> {
    pub(super) fn new(
        section: &'s Section<'s>,
        without_location: MissingLocation,
    ) -> Result<Self, RowsError> {
        let Section { header, rows, .. } = section;
        let mut columns = Self {
            header,
            known: BTreeMap::new(),
            others: BTreeMap::new(),
            is_from_openio: header.cells.iter().any(|name| name.eq_ignore_ascii_case("addr")),
            width: header.width(),
            has_ports: false,
            has_full_hosts: false,
        };
        columns.add_standard_names()?;
        // An export has columns that nobody has filled in.
        let is_filled =
            |index| rows.is_empty() || rows.iter().any(|row| !row.cell(index).is_empty());
        columns.known.retain(|&meaning, index| meaning != Meaning::Location || is_filled(*index));
        columns.add_synonyms(is_filled);
        columns.choose_address(rows)?;
        columns.choose_parts(without_location, is_filled);

        let full_rows = rows.iter().filter(|row| row.cells.len() >= columns.width);
        let mut addresses: Vec<_> =
            full_rows.filter_map(|row| columns.stated_address(row)).map(address::split).collect();
        addresses.retain(|(host, _)| is_host(host));
        columns.has_ports = addresses.iter().any(|(_, port)| port.is_some_and(address::is_digits));
        let full_hosts = addresses.iter().filter(|(host, _)| host.contains(['.', ':'])).count();
        columns.has_full_hosts = full_hosts > 0 && full_hosts * 2 >= addresses.len();
        Ok(columns)
    }

    fn add_standard_names(&mut self) -> Result<(), RowsError> {
        let header = self.header;
        for (index, name) in header.cells.iter().enumerate().filter(|(_, name)| !name.is_empty()) {
            let earlier = if let Some(meaning) = Meaning::of(name) {
                self.known.insert(meaning, index)
            } else {
                let earlier = self.others.insert(normalized(name), index);
                self.others.insert(name.to_owned(), index);
                earlier
            };
            if let Some(earlier) = earlier {
                let what = format!(
                    "has a column twice: {} and {}",
                    self.label(earlier),
                    self.label(index)
                );
                return Err(header.line.error(what).hint("remove or rename one of them"));
            }
        }
        Ok(())
    }

    /// A synonym counts only if no other column has its meaning.
    fn add_synonyms(&mut self, is_filled: impl Fn(usize) -> bool) {
        let mut candidates: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (index, name) in self.header.cells.iter().enumerate() {
            if let Some(meaning) = Meaning::of_synonym(name).filter(|_| is_filled(index)) {
                candidates.entry(meaning).or_default().push(index);
            }
        }
        for (meaning, indices) in candidates {
            let is_needless =
                matches!(meaning, Meaning::Ip | Meaning::Port) && self.has(Meaning::Address);
            if let ([index], false) = (&indices[..], is_needless) {
                self.known.entry(meaning).or_insert(*index);
            }
        }
    }

    fn choose_address(&mut self, rows: &[Row<'_>]) -> Result<(), RowsError> {
        // The name of a host is its address only if no ignored column has a better one.
        let has_addresses = |&index: &usize| rows.iter().any(|row| is_address(row.cell(index)));
        let candidates = || self.ignored().filter(has_addresses).map(|index| self.label(index));
        match address_column(&self.known.keys().copied().collect_vec()) {
            Some(Meaning::Address | Meaning::Ip) => {}
            Some(HOST) if candidates().next().is_none() => {
                self.known.insert(Meaning::Ip, self.known[&HOST]);
            }
            Some(id @ Meaning::Field(_)) => {
                self.known.insert(Meaning::Address, self.known[&id]);
                self.known.remove(&id);
                self.is_from_openio = true;
            }
            _ => {
                let names = candidates().take(4).join(" or ");
                let hint = if names.is_empty() {
                    "add the column address, and fill it in".to_owned()
                } else {
                    format!("rename the column {names} to address")
                };
                return Err(self.header.line.error("names no column address").hint(hint));
            }
        }
        Ok(())
    }

    /// Keeps the columns that are parts of a location.
    fn choose_parts(
        &mut self,
        without_location: MissingLocation,
        is_filled: impl Fn(usize) -> bool,
    ) {
        let header = self.header;
        self.known
            .retain(|meaning, index| !matches!(meaning, Meaning::Part(_)) || is_filled(*index));
        // Synonyms don't count beside a location, and replace the address only if they say more.
        let has_domains = self.levels().any(|level| level < Level::Host);
        let has_volumes = self.has(Meaning::Part(Level::Volume)) && !self.is_from_openio;
        let uses_address = without_location == MissingLocation::UseHost;
        let is_domain = |&index: &usize| {
            matches!(
                Meaning::of(header.cell(index)),
                Some(Meaning::Part(Level::Site | Level::Rack))
            )
        };
        let has_parts =
            self.known.values().any(is_domain) || (self.has(HOST) && (has_domains || has_volumes));
        if self.has(Meaning::Location) || (uses_address && !has_parts) {
            self.known.retain(|meaning, index| {
                !matches!(meaning, Meaning::Part(_)) || Meaning::of(header.cell(*index)).is_some()
            });
        }
        // The `Volume` of `openio` is a path.
        if self.is_from_openio && !self.has(HOST) {
            self.known.remove(&Meaning::Part(Level::Volume));
        }
    }

    pub(super) fn has(&self, meaning: Meaning) -> bool {
        self.known.contains_key(&meaning)
    }

    pub(super) fn is_used(&self, index: usize) -> bool {
        self.known.values().contains(&index)
    }

    /// The columns without a meaning, except those that `openio` always prints.
    pub(super) fn ignored(&self) -> impl Iterator<Item = usize> {
        let is_own =
            |index| self.is_from_openio && is_one_of(self.name(index), &["Volume", "Locked"]);
        (0..self.header.cells.len()).filter(move |&index| !self.is_used(index) && !is_own(index))
    }

    pub(super) fn name(&self, index: usize) -> &str {
        self.header.cell(index)
    }

    /// A column in a message: its name in quotes, or its number.
    pub(super) fn label(&self, index: usize) -> String {
        match self.name(index) {
            "" => format!("number {}", index + 1),
            name => format!("{:?}", shortened(start_of(name, MAX_LABEL_BYTES))),
        }
    }

    pub(super) fn label_of(&self, meaning: Meaning) -> Option<String> {
        Some(self.label(*self.known.get(&meaning)?))
    }

    /// The levels that have a column, the coarsest first.
    pub(super) fn levels(&self) -> impl Iterator<Item = Level> {
        Level::ALL.into_iter().filter(|&level| self.has(Meaning::Part(level)))
    }

    /// The cell of a row in a column, unless it stands for an absent value.
    pub(super) fn cell<'r>(&self, row: &'r Row<'_>, meaning: Meaning) -> Option<&'r str> {
        let cell = row.cell(*self.known.get(&meaning)?);
        if matches!(cell, "" | "n/a") { None } else { Some(cell) }
    }

    /// The cells that go into the JSON of a row, with their keys.
    pub(super) fn fields<'r>(&self, row: &'r Row<'_>) -> impl Iterator<Item = (&str, &'r str)> {
        let fields = self.known.iter().filter_map(|(meaning, index)| match meaning {
            Meaning::Field(key) => Some((*key, index)),
            _ => None,
        });
        let others = self.others.iter().map(|(name, index)| (name.as_str(), index));
        let cells = fields.chain(others).map(move |(key, &index)| (key, row.cell(index)));
        cells.filter(|(_, cell)| !cell.is_empty())
    }

    /// The type of a service if it is not meta1.
    pub(super) fn other_type<'r>(&self, row: &'r Row<'_>) -> Option<&'r str> {
        self.cell(row, Meaning::Type).filter(|name| !name.eq_ignore_ascii_case("meta1"))
    }

    /// Fails unless a row is one service.
    pub(super) fn check(&self, row: &Row<'_>) -> Result<(), RowsError> {
        self.check_width(row)?;
        for &index in self.known.values() {
            let cell = row.cell(index);
            // A name with a line break would look like another one, and be a domain of its own.
            if cell.contains(char::is_control) {
                let what =
                    format!("has a line break or a control character in {:?}", shortened(cell));
                return Err(row.line.error(what).hint("remove this character"));
            }
            if cell.split_once(" # ").is_some_and(|(_, rest)| !address::is_digits(rest)) {
                let error = row.line.error(format!("has a comment in {:?}", shortened(cell)));
                return Err(error.hint("put the comment on a line of its own"));
            }
            if is_one_of(cell, &DITTO_MARKS) {
                let what = format!("has the mark {cell} in the column {}", self.label(index));
                return Err(row.line.error(what).hint(DITTO_HINT));
            }
        }
        if self.other_type(row).is_none() || self.stated_address(row).is_none() {
            self.address(row)?;
        }
        Ok(())
    }

    fn check_width(&self, row: &Row<'_>) -> Result<(), RowsError> {
        let cells = row.cells.len();
        let max_width = self.header.cells.len();
        let error = || {
            let what = format!("has {}, but the header has {}", plural(cells, "cell"), self.width);
            row.line.error(what)
        };
        if cells < self.width {
            // Two marks in a row put the separator between them in quotes.
            let has_marks = row.cells.iter().any(|cell| matches!(cell, "," | ";"));
            let hint = match cells {
                _ if has_marks => DITTO_HINT,
                1 => "separate the cells as in the header, or remove the line if it is no service",
                _ => INCOMPLETE_HINT,
            };
            return Err(error().hint(hint));
        }

        // After a lost line break, the next row begins in the last cell. The rest can be empty.
        let last_cell = row.cell(max_width - 1);
        let is_next_row = has_address(last_cell) && self.stated_address(row) != Some(last_cell);
        let may_be_two = cells > max_width && cells + 1 >= 2 * self.width;
        if row.width() <= max_width && !(may_be_two && is_next_row) {
            return Ok(());
        }
        let mut error = error();
        if may_be_two {
            error = error.hint("if these are two rows, put each on a line of its own");
        }
        Err(error.hint("name each column in the header, and put a value like \"3,5\" in quotes"))
    }

    /// The first or the last cell, if it may have a row of another list after a lost line break.
    pub(super) fn hidden_row<'r>(&self, row: &'r Row<'_>) -> Option<&'r str> {
        let ends = [row.cell(0), row.cell(self.header.cells.len() - 1)];
        ends.into_iter()
            .find(|cell| has_row(cell, &ANY_PORTS) && self.stated_address(row) != Some(cell))
    }

    fn stated_address<'r>(&self, row: &'r Row<'_>) -> Option<&'r str> {
        self.cell(row, Meaning::Address).or_else(|| self.cell(row, Meaning::Ip))
    }

    /// Fails if a row has a name as its address, and its address elsewhere. It has lost its header.
    fn check_order(&self, row: &Row<'_>, stated: &str) -> Result<(), RowsError> {
        if is_address(stated) {
            return Ok(());
        }
        let has_port = |cell: &&str| is_address(cell) && address::split(cell).1.is_some();
        let whole = if self.has(Meaning::Port) { None } else { row.filled().find(has_port) };
        let Some(other) = whole.or(self.cell(row, HOST).filter(|host| is_address(host))) else {
            return Ok(());
        };
        let what = format!("has the address {:?} in another column", shortened(other));
        Err(row.line.error(what).hint("write a header above it, in the order of its cells"))
    }

    /// The error for a row that has another text in place of its address.
    fn no_address(&self, row: &Row<'_>, text: &str) -> RowsError {
        let mut error = row.line.error(format!("has {:?} in place of an address", shortened(text)));
        if let Some(index) = self.ignored().find(|&index| is_address(row.cell(index))) {
            let label = self.label(index);
            error = error
                .hint(format!("if {label} has the addresses, remove the column with this text"));
        }
        error
            .hint("write an address like 10.0.0.1:6111 or node1:6111")
            .hint("or remove the line if it is no service")
    }

    pub(super) fn address(&self, row: &Row<'_>) -> Result<String, RowsError> {
        let Some(stated) = self.stated_address(row) else {
            return Err(row.line.error("has no address").hint(INCOMPLETE_HINT));
        };
        let (host, stated_port) = address::split(stated);
        let is_word =
            !stated.contains(|letter: char| letter.is_ascii_digit() || ".:".contains(letter));
        let port = self.cell(row, Meaning::Port);
        let is_name = port.and_then(address::port).is_some() && !is_one_of(host, &VACANCIES);
        if !is_host(host)
            || stated_port.is_some_and(|port| port.parse::<u16>().is_err())
            || (is_word && row.filled().any(|cell| Meaning::of(cell) == Some(Meaning::Address)))
            || (is_word && self.has_full_hosts && !is_name && host != "localhost")
        {
            return Err(self.no_address(row, stated));
        }

        self.check_order(row, stated)?;

        let contradicts =
            self.cell(row, Meaning::Ip).is_some_and(|ip| address::split(ip).0 != host)
                || port.zip(stated_port).is_some_and(|(port, stated)| port != stated);
        if contradicts {
            let what = format!(
                "has the address {:?}, which contradicts its ip or port",
                shortened(stated)
            );
            return Err(row
                .line
                .error(what)
                .hint("correct the line, or remove one of these columns"));
        }

        let needs_port =
            self.has_ports || self.has(Meaning::Port) || self.cell(row, Meaning::Address).is_none();
        match (stated_port, port) {
            (None, Some(port)) => {
                let Some(number @ 1..) = address::port(port) else {
                    let what = format!("has the port {:?}: expected 1 to 65535", shortened(port));
                    let hint = "write one port in plain digits, or remove the line";
                    return Err(row.line.error(what).hint(hint));
                };
                Ok(address::join(host, number))
            }
            (None, None) if needs_port => {
                let error = row.line.error(format!("has no port for {:?}", shortened(stated)));
                Err(error.hint("write the port in a column port, or as in 10.0.0.1:6111"))
            }
            _ => Ok(stated.to_owned()),
        }
    }
}
