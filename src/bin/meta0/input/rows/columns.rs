//! The meaning of the columns of a header, and the JSON object of a row.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroU16;

use meta0::{Level, Location};
use serde_json::{Map, Value};

use super::{HEADER_HINTS, Row, RowsError};
use crate::input::not_json::shortened;
use crate::text::words::plural;

const INCOMPLETE_HINTS: &[&str] = &["complete the line, or remove it if it is no service"];

const CONTRADICTION_HINTS: &[&str] = &["correct the line, or remove one of these columns"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Meaning {
    Address,
    Ip,
    Port,
    Location,
    Part(Level),
    /// A field that the JSON forms have under this key.
    Field(&'static str),
}

impl Meaning {
    /// The meaning of a name in the form of [`normalized`].
    fn of(name: &str) -> Option<Self> {
        const KEYS: [&str; 11] = [
            "id",
            "type",
            "Slots",
            "up",
            "score",
            "Scores",
            "Locks",
            "put_locked",
            "weight",
            "max_load",
            "Tags",
        ];
        Some(match name {
            "address" | "addr" => Self::Address,
            "ip" => Self::Ip,
            "port" => Self::Port,
            "location" => Self::Location,
            "site" => Self::Part(Level::Site),
            "rack" => Self::Part(Level::Rack),
            "host" => Self::Part(Level::Host),
            "volume" | "disk" => Self::Part(Level::Volume),
            "service_id" => Self::Field("id"),
            "stats" => Self::Field("Stats"),
            _ => Self::Field(KEYS.into_iter().find(|key| key.eq_ignore_ascii_case(name))?),
        })
    }
}

/// A name in lower case, with `_` between its words.
fn normalized(name: &str) -> String {
    name.to_lowercase().replace([' ', '-'], "_")
}

/// The number of cells that name a column with a meaning.
pub(super) fn count_known(cells: &[String]) -> usize {
    cells.iter().filter_map(|cell| Meaning::of(&normalized(cell))).count()
}

/// The index of each column in a row.
pub(super) struct Columns {
    known: BTreeMap<Meaning, usize>,
    /// The columns that only `--weight-from` reads, by their names as written and as normalized.
    others: BTreeMap<String, usize>,
    /// Whether the list is from `openio`, in which a missing score doesn't mean available.
    is_from_openio: bool,
    /// The number of columns up to the last one with a name.
    width: usize,
    /// The number of cells of the header, which can end with empty ones.
    max_width: usize,
}

impl Columns {
    pub(super) fn new(header: &Row) -> Result<Self, RowsError> {
        let mut columns = Self {
            known: BTreeMap::new(),
            others: BTreeMap::new(),
            is_from_openio: false,
            width: 0,
            max_width: header.cells.len(),
        };
        for (index, name) in header.cells.iter().enumerate().filter(|(_, name)| !name.is_empty()) {
            if let Some(earlier) = columns.add(name, index) {
                let first = shortened(&header.cells[earlier]);
                let second = shortened(name);
                let what = format!("has a column twice: {first:?} and {second:?}");
                return Err(header.error(what, &["remove or rename one of them"]));
            }
        }
        columns.adapt_to_openio();

        if !columns.has(Meaning::Address) && !columns.has(Meaning::Ip) {
            return Err(header.error("names no column address", HEADER_HINTS));
        }
        if let Some(level) = columns.missing_part() {
            let what = format!("has parts of a location, but no column {level}");
            return Err(header.error(what, &["add this column: one name can stand in all rows"]));
        }
        Ok(columns)
    }

    /// Adds a column. Returns the index of an earlier one with the same meaning.
    fn add(&mut self, name: &str, index: usize) -> Option<usize> {
        self.width = index + 1;
        let plain_name = normalized(name);
        if plain_name == "addr" {
            self.is_from_openio = true;
        }
        if let Some(meaning) = Meaning::of(&plain_name) {
            return self.known.insert(meaning, index);
        }
        let earlier = self.others.insert(plain_name, index);
        self.others.insert(name.to_owned(), index);
        earlier
    }

    /// Two columns of `openio` don't mean what they mean in an inventory.
    fn adapt_to_openio(&mut self) {
        // Before 2018, `Id` is the address.
        let has_address = self.has(Meaning::Address) || self.has(Meaning::Ip);
        if !has_address
            && self.has(Meaning::Field("score"))
            && let Some(index) = self.known.remove(&Meaning::Field("id"))
        {
            self.known.insert(Meaning::Address, index);
            self.is_from_openio = true;
        }
        // `Volume` is a path, and no part of the location.
        if self.is_from_openio && !self.has(Meaning::Part(Level::Host)) {
            self.known.remove(&Meaning::Part(Level::Volume));
        }
    }

    fn has(&self, meaning: Meaning) -> bool {
        self.known.contains_key(&meaning)
    }

    /// The levels of the location that the parts form: from the coarsest one with a column on.
    fn levels(&self) -> impl Iterator<Item = Level> {
        Level::ALL.into_iter().skip_while(|&level| !self.has(Meaning::Part(level)))
    }

    /// A level that a location needs and that has no column. Without it, the parts above it would
    /// stand for finer levels.
    fn missing_part(&self) -> Option<Level> {
        if self.has(Meaning::Location) || self.levels().next().is_none() {
            return None;
        }
        let mut needed = self.levels().filter(|&level| level != Level::Volume).chain([Level::Host]);
        needed.find(|&level| !self.has(Meaning::Part(level)))
    }

    /// The cell of a row in a column, unless it stands for an absent value.
    fn cell<'r>(&self, row: &'r Row, meaning: Meaning) -> Option<&'r str> {
        let cell = row.cells[*self.known.get(&meaning)?].as_str();
        if matches!(cell, "" | "n/a") { None } else { Some(cell) }
    }

    pub(super) fn object(&self, row: &Row) -> Result<Value, RowsError> {
        self.check_width(row)?;
        // A name with a line break would look like another one, and be a domain of its own.
        let mut known_cells = self.known.values().map(|&index| &row.cells[index]);
        if let Some(cell) = known_cells.find(|cell| cell.contains(char::is_control)) {
            let what = format!("has a line break or a control character in {:?}", shortened(cell));
            return Err(row.error(what, &["remove this character"]));
        }

        let mut object = Map::new();
        let fields = self.known.iter().filter_map(|(meaning, index)| match meaning {
            Meaning::Field(key) => Some((*key, index)),
            _ => None,
        });
        let others = self.others.iter().map(|(name, index)| (name.as_str(), index));
        for (key, &index) in fields.chain(others) {
            let cell = &row.cells[index];
            if !cell.is_empty() {
                let text = if key == "id" { cell.clone() } else { with_decimal_point(cell) };
                object.insert(key.to_owned(), text.into());
            }
        }

        let address = self.address(row)?;
        if let Some(location) = self.location(row, &address)? {
            object.insert("location".to_owned(), location.into());
        }
        let key = if self.is_from_openio { "Addr" } else { "address" };
        object.insert(key.to_owned(), address.into());
        Ok(object.into())
    }

    fn check_width(&self, row: &Row) -> Result<(), RowsError> {
        let cells = row.cells.len();
        let what = || format!("has {}, but the header has {}", plural(cells, "cell"), self.width);
        if cells < self.width {
            return Err(row.error(what(), INCOMPLETE_HINTS));
        }
        if row.cells.iter().skip(self.max_width).any(|cell| !cell.is_empty()) {
            return Err(row.error(what(), &["put a value with a comma in quotes, such as \"3,5\""]));
        }
        Ok(())
    }

    fn address(&self, row: &Row) -> Result<String, RowsError> {
        let whole = self.cell(row, Meaning::Address);
        let ip = self.cell(row, Meaning::Ip);
        let Some(stated) = whole.or(ip) else {
            return Err(row.error("has no address", INCOMPLETE_HINTS));
        };
        if stated.starts_with('#') {
            return Err(row.error("looks like a comment", &["remove the line"]));
        }

        let (host, stated_port) = split_address(stated);
        let port = self.cell(row, Meaning::Port);
        let contradicts = ip.is_some_and(|ip| split_address(ip).0 != host)
            || port.zip(stated_port).is_some_and(|(port, stated)| port != stated);
        if contradicts {
            let what = format!(
                "has the address {:?}, which contradicts its ip or port",
                shortened(stated)
            );
            return Err(row.error(what, CONTRADICTION_HINTS));
        }

        match (stated_port, port) {
            (None, Some(port)) => join_address(host, port).ok_or_else(|| {
                row.error(format!("has the port {:?}: expected 1 to 65535", shortened(port)), &[])
            }),
            (None, None) if whole.is_none() || self.has(Meaning::Port) => {
                Err(row.error("has no port", &["give each service its port, in a column port"]))
            }
            _ => Ok(stated.to_owned()),
        }
    }

    /// `None` if the row has no location.
    fn location(&self, row: &Row, address: &str) -> Result<Option<String>, RowsError> {
        if let Some(location) = self.cell(row, Meaning::Location) {
            self.check_parts(row, location)?;
            return Ok(Some(location.to_owned()));
        }
        if self.levels().all(|level| self.cell(row, Meaning::Part(level)).is_none()) {
            return Ok(None);
        }

        // Without its column, each service has a volume of its own, as with --location-from-address.
        let of_address = Location::of_host(address);
        let has_volumes = self.has(Meaning::Part(Level::Volume));
        let own_volume = if has_volumes { None } else { of_address.token(Level::Volume) };
        let mut parts = Vec::new();
        let coarsest = self.levels().chain([Level::Host]).min();
        for level in Level::ALL.into_iter().filter(|&level| Some(level) >= coarsest) {
            let default = if level == Level::Volume { own_volume } else { None };
            let Some(part) = self.part(row, level)?.or(default) else {
                let hints = &["fill in every row: a merged cell has its text only in the first"];
                return Err(row.error(format!("has no {level}"), hints));
            };
            parts.push(part);
        }
        Ok(Some(parts.join(".")))
    }

    fn part<'r>(&self, row: &'r Row, level: Level) -> Result<Option<&'r str>, RowsError> {
        match self.cell(row, Meaning::Part(level)) {
            Some(part) if part.contains('.') => {
                let what = format!("has a dot in the {level} {:?}", shortened(part));
                let hints = &[
                    "dots separate the parts of a location",
                    "leave out the domain, or replace each dot with a dash",
                ];
                Err(row.error(what, hints))
            }
            part => Ok(part),
        }
    }

    /// Fails if the location of a row differs from its parts. The library rejects an invalid one.
    fn check_parts(&self, row: &Row, text: &str) -> Result<(), RowsError> {
        let Ok(location) = text.parse::<Location>() else { return Ok(()) };
        for level in self.levels() {
            // A volume can also be given as its path.
            let is_path =
                self.cell(row, Meaning::Part(level)).is_some_and(|part| part.starts_with('/'));
            if !is_path
                && let Some(part) = self.part(row, level)?
                && location.token(level) != Some(part)
            {
                let text = shortened(text);
                let part = shortened(part);
                let what =
                    format!("has the location {text:?}, which contradicts its {level} {part:?}");
                return Err(row.error(what, CONTRADICTION_HINTS));
            }
        }
        Ok(())
    }
}

/// The host of an address, and its port if it has one.
fn split_address(address: &str) -> (&str, Option<&str>) {
    let is_bare = address.ends_with(']') || address.parse::<IpAddr>().is_ok();
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if !is_bare => (host, Some(port)),
        _ => (address, None),
    };
    (host.trim_matches(['[', ']']), port)
}

/// `None` if the port is invalid. A spreadsheet can write it as `6110.0`.
fn join_address(host: &str, port: &str) -> Option<String> {
    let port: NonZeroU16 = port.strip_suffix(".0").unwrap_or(port).parse().ok()?;
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

/// Replaces a decimal comma. A comma before three digits stays, since it may separate thousands.
fn with_decimal_point(cell: &str) -> String {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    match cell.split_once(',') {
        Some((whole, decimals))
            if is_number(whole) && is_number(decimals) && decimals.len() != 3 =>
        {
            format!("{whole}.{decimals}")
        }
        _ => cell.to_owned(),
    }
}
