//! The meaning of each column, by its name.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{Level, MissingLocation};

use super::RowsError;
use super::cells::{SEPARATORS, is_address};
use crate::input::shortened;

pub(super) const HOST: Meaning = Meaning::Part(Level::Host);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Meaning {
    Address,
    Ip,
    Port,
    Location,
    Part(Level),
    /// A field that the JSON forms have under this key.
    Field(&'static str),
}

impl Meaning {
    /// The meaning of a standard name.
    fn of(name: &str) -> Option<Self> {
        const KEYS: &str =
            "id type Slots up score Scores Locks put_locked weight max_load Tags Stats";
        Some(match normalized(name).as_str() {
            "address" | "addr" => Self::Address,
            "ip" => Self::Ip,
            "port" => Self::Port,
            "location" => Self::Location,
            "site" => Self::Part(Level::Site),
            "rack" => Self::Part(Level::Rack),
            "host" => HOST,
            "volume" | "disk" => Self::Part(Level::Volume),
            "service_id" => Self::Field("id"),
            name => Self::Field(KEYS.split(' ').find(|key| key.eq_ignore_ascii_case(name))?),
        })
    }

    /// The meaning of any usual name. Names with several meanings, such as `zone`, have none.
    pub(super) fn of_any(name: &str) -> Option<Self> {
        Self::with_rank(name).map(|(meaning, _)| meaning)
    }

    fn with_rank(name: &str) -> Option<(Self, Rank)> {
        if let Some(meaning) = Self::of(name) {
            return Some((meaning, Rank::Standard));
        }
        // Such a text is a whole line, or a share.
        if name.contains(SEPARATORS.map(char::from)) || name.contains('%') {
            return None;
        }
        if ["ip:port", "host:port"].contains(&&*normalized(name).replace('_', "")) {
            return Some((Self::Ip, Rank::Synonym));
        }
        let words = words(name);
        if let Some(meaning) = Self::of_letters(&words.concat()) {
            return Some((meaning, Rank::Synonym));
        }

        let letters: String =
            words.iter().filter(|word| !is_filler(word)).map(String::as_str).collect();
        let stems = FILLERS.into_iter().filter_map(|filler| letters.strip_suffix(filler));
        let meaning = stems.chain([&*letters]).find_map(Self::of_letters)?;
        let rank = if words.concat().ends_with("name") { Rank::Synonym } else { Rank::Numbered };
        // `Location ID` and `Type name` are no location and no type of a service.
        matches!(meaning, Self::Ip | Self::Port | Self::Part(_)).then_some((meaning, rank))
    }

    /// The meaning of a name in lower case, without punctuation and fillers.
    pub(super) fn of_letters(letters: &str) -> Option<Self> {
        Some(match letters {
            "ipaddress" | "ipaddr" | "ipv4" | "ipv4address" | "ipv6" | "ipv6address"
            | "primaryip" | "hostip" | "serverip" | "serviceip" | "ipadresse" | "adresseip"
            | "endpoint" | "serviceaddress" => Self::Ip,
            "tcpport" | "serviceport" | "meta1port" => Self::Port,
            "datacenter" | "datacentre" | "dc" => Self::Part(Level::Site),
            "cabinet" => Self::Part(Level::Rack),
            "fqdn" | "server" | "node" | "machine" => HOST,
            "serviceid" => Self::Field("id"),
            "putlocked" => Self::Field("put_locked"),
            "maxload" => Self::Field("max_load"),
            _ => return Self::of(letters),
        })
    }
}

/// Of several columns with one meaning, the only one with the first rank counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Standard,
    Synonym,
    /// As `Server No.`, which can also count the rows.
    Numbered,
}

/// The words that change nothing in the name of a column.
pub(super) const FILLERS: [&str; 9] =
    ["name", "id", "no", "nr", "num", "number", "code", "label", "of"];

pub(super) fn is_filler(word: &str) -> bool {
    FILLERS.contains(&word)
}

/// The words of a name in lower case. `RackNo` has two.
pub(super) fn words(name: &str) -> Vec<String> {
    let mut words = Vec::new();
    for part in name.split(|letter: char| !letter.is_alphanumeric()) {
        let letters = part.chars().collect_vec();
        let pieces = letters.chunk_by(|left, right| !(left.is_lowercase() && right.is_uppercase()));
        words.extend(pieces.map(|piece| String::from_iter(piece).to_lowercase()));
    }
    words
}

/// A name in lower case, with `_` between its words. A header can be written as a comment.
pub(super) fn normalized(name: &str) -> String {
    let name = name.trim_start_matches(['#', ' ', '\u{FEFF}']);
    name.to_lowercase().replace([' ', '\u{A0}', '-'], "_")
}

/// Whether a name is that of a location, or of one of its parts.
pub(super) fn is_place(name: &str) -> bool {
    matches!(Meaning::of_any(name), Some(Meaning::Location | Meaning::Part(_)))
}

/// The number of cells with a meaning. `None` unless they are a header.
pub(super) fn known_names<'a>(mut cells: impl Iterator<Item = &'a str> + Clone) -> Option<usize> {
    let meanings = cells.clone().filter_map(Meaning::of_any).collect_vec();
    (address_column(&meanings).is_some() && !cells.any(is_address)).then_some(meanings.len())
}

/// The column that has the addresses, among columns with these meanings.
fn address_column(meanings: &[Meaning]) -> Option<Meaning> {
    // Each column, and the one that it needs. Before 2018, `openio` has the address in `Id`.
    let candidates = [
        (Meaning::Address, Meaning::Address),
        (Meaning::Ip, Meaning::Ip),
        (Meaning::Field("id"), Meaning::Field("score")),
        (HOST, Meaning::Port),
    ];
    let is_present = |(column, needed): &(Meaning, Meaning)| {
        meanings.contains(column) && meanings.contains(needed)
    };
    candidates.into_iter().find(is_present).map(|(column, _)| column)
}

pub(super) struct Columns {
    /// The index of each column that is used. The addresses are under [`Meaning::Address`].
    pub(super) used: BTreeMap<Meaning, usize>,
    /// The meaning by which the column of the addresses was chosen.
    pub(super) address_from: Meaning,
    /// Whether the list is from `openio`, in which a missing score doesn't mean available.
    pub(super) is_from_openio: bool,
}

impl Columns {
    /// The `blank` columns get no meaning.
    pub(super) fn new(
        names: &[String],
        blank: &[usize],
        line: usize,
        without_location: MissingLocation,
    ) -> Result<Self, RowsError> {
        let identity = |name: &str| Meaning::of(name).ok_or_else(|| normalized(name));
        if let Some(name) =
            names.iter().filter(|name| !name.is_empty()).duplicates_by(|name| identity(name)).next()
        {
            return Err(RowsError::new(
                line,
                format!("has the column {:?} twice", shortened(name)),
                "remove or rename one of them",
            ));
        }
        let mut used = BTreeMap::new();
        let filled = (0..names.len()).filter(|index| !blank.contains(index));
        let ranked = filled.filter_map(|index| {
            Meaning::with_rank(&names[index]).map(|(meaning, rank)| (meaning, (rank, index)))
        });
        for (meaning, columns) in ranked.into_group_map().into_iter().sorted() {
            if let [(_, index)] = columns.into_iter().min_set_by_key(|&(rank, _)| rank)[..] {
                used.insert(meaning, index);
            }
        }

        let Some(address_from) = address_column(&used.keys().copied().collect_vec()) else {
            return Err(RowsError::new(
                line,
                "has no single column with the addresses",
                "give the name address to the column with the addresses of the services",
            ));
        };
        used.insert(Meaning::Address, used[&address_from]);
        used.retain(|&meaning, _| {
            meaning != Meaning::Ip
                && (meaning != address_from || !matches!(meaning, Meaning::Field(_)))
        });
        let is_from_openio = matches!(
            normalized(&names[used[&Meaning::Address]]).as_str(),
            "addr" | "id" | "service_id"
        );
        let mut columns = Self { used, address_from, is_from_openio };
        columns.choose_parts(names, without_location);
        Ok(columns)
    }

    /// Keeps the columns that are parts of a location. With `--location-from-address`, a synonym
    /// counts only with another part.
    fn choose_parts(&mut self, names: &[String], without_location: MissingLocation) {
        // The `Volume` of `openio` is a path.
        if self.is_from_openio && !self.used.contains_key(&HOST) {
            self.used.remove(&Meaning::Part(Level::Volume));
        }
        let has_one_synonym = self
            .levels()
            .exactly_one()
            .is_ok_and(|level| Meaning::of(&names[self.used[&Meaning::Part(level)]]).is_none());
        if self.used.contains_key(&Meaning::Location)
            || (without_location == MissingLocation::UseHost && has_one_synonym)
        {
            self.used.retain(|meaning, _| !matches!(meaning, Meaning::Part(_)));
        }
    }

    /// The levels that have a column, the coarsest first.
    pub(super) fn levels(&self) -> impl Iterator<Item = Level> {
        Level::ALL.into_iter().filter(|&level| self.used.contains_key(&Meaning::Part(level)))
    }

    /// Says which columns make the locations. `None` for the column `location`.
    pub(super) fn origin(&self, names: &[String]) -> Option<String> {
        let coarsest = self.levels().next()?.min(Level::Host);
        let origin =
            |level: Level| match self.used.get(&Meaning::Part(level)).map(|&index| &names[index]) {
                Some(name) if level == Level::Host && self.address_from == HOST => {
                    format!("{name:?} as host and address")
                }
                Some(name) if name.eq_ignore_ascii_case(&level.to_string()) => format!("{name:?}"),
                Some(name) => format!("{name:?} as {level}"),
                None if level == Level::Volume => "and the port as volume".to_owned(),
                None if level == Level::Host => "the IP as host".to_owned(),
                None => "with one rack each".to_owned(),
            };
        let levels = Level::ALL.into_iter().filter(|&level| level >= coarsest);
        Some(format!("locations from {}", levels.map(origin).join(", ")))
    }
}
