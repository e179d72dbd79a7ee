//! The JSON format of meta0, which its request `meta0_list` returns and `meta0_force` accepts.
//!
//! A document is one JSON object. Each key is a prefix of 4 hex digits, and its value is the array
//! of services of this prefix. A document can have only some prefixes.
//!
//! meta0 itself reads this format loosely: a wrong key changes prefix `0000`, keys that differ only
//! in case are added up, and a repeated address makes the whole upload fail. So reading rejects
//! everything that meta0 would misunderstand, with the key and the byte offset. Writing is strict:
//! 4 upper-case digits, ascending, without empty arrays or repeated addresses.
//!
//! There are two readers:
//!
//! 1. `quick` reads documents without escapes, empty arrays or errors. Those of meta0, its proxy,
//!    Python and this library have none.
//! 2. `thorough` reads what `quick` declines, with `serde_json`. It finds errors and their
//!    positions, and accepts what is only unusual, such as an escape in a name.
//!
//! `quick` reads a document in pieces, which `stream` takes from an input. `thorough` continues
//! where `quick` stopped.
//!
//! Both fill the same entries, one for each prefix. Then the entries of each base are compared as
//! sets. If a topology is given, names of the same service are equal. Everything takes linear time
//! in the length of the text, and the order of the keys does not matter.

mod error;
mod quick;
mod stream;
mod thorough;
mod write;

use std::io;

use self::quick::{QuickReader, SeenKeys};
use super::{Alias, GatheredRows, KnownNames, PrefixMapping, TABLE_LIMIT, merge};
use crate::cluster::{Base, Digits, PREFIXES, Topology};
use crate::util::{MappingIndex, distinct_sorted};

pub use error::{JsonError, SyntaxError};

/// The number of bytes that are read or written at once.
const PIECE: usize = 64 << 10;

/// # Read and write JSON
impl PrefixMapping {
    /// Reads a mapping from the JSON object of meta0 or its proxy, as text or as bytes.
    ///
    /// Keys can be in any order, with digits in upper or lower case. White space and a byte order
    /// mark are accepted. Prefixes that are absent or have an empty array are ignored: a base has
    /// the services of its other prefixes, and is missing if none has any.
    ///
    /// The guide has an [example](crate::guide::recipes#locate-an-error-in-json).
    ///
    /// # Errors
    ///
    /// [`JsonError`] for the first error in the text. Prefixes of one base that disagree are an
    /// error. This also happens if the text was made for more digits.
    #[doc(alias = "load_json")]
    pub fn from_json(text: impl AsRef<[u8]>, digits: Digits) -> Result<Self, JsonError> {
        read(text.as_ref())?.into_mapping(digits, None)
    }

    /// The mapping as the JSON object that the request `meta0_force` takes, with ascending prefixes.
    ///
    /// It has no newline, not even at the end, since meta0 rejects a body with any control
    /// character. Missing bases are left out, so meta0 keeps their services.
    ///
    /// # Examples
    ///
    /// ```
    /// # use meta0::*;
    /// let mapping = PrefixMapping::from_json(r#"{"00af": ["s2", "s1"]}"#, Digits::MAX)?;
    /// assert_eq!(mapping.to_json(), r#"{"00AF":["s1","s2"]}"#);
    /// # Ok::<(), AnyError>(())
    /// ```
    #[must_use]
    pub fn to_json(&self) -> String {
        self.text(self.digits().bases())
    }

    /// Like [`PrefixMapping::from_json`], with [resolved](Self::resolve) names.
    ///
    /// Names are resolved first, so prefixes agree even if one has the address of a service and
    /// another has its ID.
    ///
    /// The guide has an [example](crate::guide::recipes#read-service-ids).
    ///
    /// # Errors
    ///
    /// The errors of `from_json`.
    pub fn from_json_resolved(
        text: impl AsRef<[u8]>,
        digits: Digits,
        topology: &Topology,
    ) -> Result<Self, JsonError> {
        read(text.as_ref())?.into_mapping(digits, Some(topology))
    }

    /// Like [`PrefixMapping::from_json`], but reads a file, a pipe or a socket until its end.
    ///
    /// `input` needs no buffer. [`io::Read::take`] limits an input of unknown length.
    ///
    /// The guide has an [example](crate::guide::recipes#read-and-write-files).
    ///
    /// # Errors
    ///
    /// The errors of `from_json`, with the same offsets, and [`JsonError::Io`] for the errors of
    /// `input`.
    pub fn read_json(input: impl io::Read, digits: Digits) -> Result<Self, JsonError> {
        stream::read(input, PIECE)?.into_mapping(digits, None)
    }

    /// Like [`PrefixMapping::read_json`], with [resolved](Self::resolve) names.
    ///
    /// # Errors
    ///
    /// The errors of `read_json`.
    pub fn read_json_resolved(
        input: impl io::Read,
        digits: Digits,
        topology: &Topology,
    ) -> Result<Self, JsonError> {
        stream::read(input, PIECE)?.into_mapping(digits, Some(topology))
    }

    /// Like [`PrefixMapping::to_json`], for some bases only.
    ///
    /// meta0 merges such a partial object into its table. Bases that are missing or have another
    /// number of digits are left out, and repeated bases are written once.
    #[must_use]
    pub fn to_json_of(&self, bases: impl IntoIterator<Item = Base>) -> String {
        self.text(self.valid_bases(bases).into_iter())
    }

    /// Writes the text of [`PrefixMapping::to_json`], in pieces of about 64 KiB.
    ///
    /// # Errors
    ///
    /// The errors of `out`.
    pub fn write_json(&self, out: impl io::Write) -> io::Result<()> {
        self.stream(self.digits().bases(), out)
    }

    /// Writes the text of [`PrefixMapping::to_json_of`], in pieces of about 64 KiB.
    ///
    /// # Errors
    ///
    /// The errors of `out`.
    pub fn write_json_of(
        &self,
        bases: impl IntoIterator<Item = Base>,
        out: impl io::Write,
    ) -> io::Result<()> {
        self.stream(self.valid_bases(bases).into_iter(), out)
    }

    /// The bases with as many digits as the mapping, ascending, each once.
    fn valid_bases(&self, bases: impl IntoIterator<Item = Base>) -> Vec<Base> {
        distinct_sorted(bases.into_iter().filter(|base| base.digits() == self.digits()))
    }

    fn text(&self, bases: impl Iterator<Item = Base> + Clone) -> String {
        let writer = write::Writer::new(self);
        let mut out = Vec::with_capacity(writer.length(bases.clone()));
        writer.write(bases, &mut out, |_| Ok(())).expect("a vector takes whatever is written");
        String::from_utf8(out).expect("keys are digits, and names were strings")
    }

    fn stream(&self, bases: impl Iterator<Item = Base>, mut out: impl io::Write) -> io::Result<()> {
        let mut piece = Vec::with_capacity(2 * PIECE);
        let flush = |piece: &mut Vec<u8>| {
            if piece.len() < PIECE {
                return Ok(());
            }
            out.write_all(piece)?;
            piece.clear();
            Ok(())
        };
        write::Writer::new(self).write(bases, &mut piece, flush)?;
        out.write_all(&piece)
    }
}

/// Reads a document.
fn read(text: &[u8]) -> Result<Document, JsonError> {
    let mut reader = QuickReader::new(SeenKeys::none());
    let is_whole = reader.feed(text) == text.len();
    if is_whole && reader.is_done() {
        return Ok(reader.document);
    }
    let refused = |error: std::str::Utf8Error| JsonError::Encoding { offset: error.valid_up_to() };
    thorough::read(str::from_utf8(text).map_err(refused)?)
}

/// A document after reading, with a row for each prefix.
///
/// The prefixes of a base have to name the same services, in any order. One can name a service by
/// its address, and another by its ID. So names are resolved before the rows are compared.
struct Document {
    names: KnownNames,
    /// The services of each prefix.
    rows: GatheredRows,
}

impl Document {
    fn new() -> Self {
        Self { names: KnownNames::new(), rows: GatheredRows::new(PREFIXES) }
    }

    /// Makes the mapping. If a topology is given, the services that it knows are named by their
    /// addresses.
    fn into_mapping(
        self,
        digits: Digits,
        topology: Option<&Topology>,
    ) -> Result<PrefixMapping, JsonError> {
        let (mut names, mut rows) = (self.names.into_vec(), self.rows);
        let replaced = topology.map(|topology| resolve(&mut names, &mut rows, topology));
        let width = rows.width();
        if width > TABLE_LIMIT / digits.count() {
            return Err(JsonError::TooManyReplicas { replicas: width, digits });
        }
        // With 4 digits, each prefix is a base, so no prefixes have to agree.
        let table = if digits == Digits::MAX {
            rows.into_table()
        } else {
            table_of_bases(&rows, width, digits)?
        };
        let mapping = PrefixMapping::from_table(digits, names, width, table);
        Ok(mapping.with_replaced(replaced.unwrap_or_default()))
    }
}

/// Names every service that a topology knows by its address. Returns the names that this replaced,
/// ascending.
fn resolve(names: &mut Vec<Box<str>>, rows: &mut GatheredRows, topology: &Topology) -> Vec<Alias> {
    let mut replaced = Vec::new();
    for name in &mut *names {
        let Some(service) = topology.find(name) else { continue };
        let address = topology.services()[service.index()].address();
        if **name != *address {
            let address = Box::<str>::from(address);
            replaced.push((std::mem::replace(name, address.clone()), address));
        }
    }
    replaced.sort_unstable();
    if !replaced.is_empty() {
        let (merged, numbers) = merge(names.iter());
        *names = merged;
        rows.renumber(&numbers);
    }
    replaced
}

/// The table of bases with several prefixes each.
fn table_of_bases(
    rows: &GatheredRows,
    width: usize,
    digits: Digits,
) -> Result<Vec<MappingIndex>, JsonError> {
    let mut table = vec![MappingIndex::NONE; digits.count() * width];
    for (base, row) in digits.bases().zip(table.chunks_exact_mut(width.max(1))) {
        for (cell, &name) in row.iter_mut().zip(agreed(rows, base)?) {
            *cell = name;
        }
    }
    Ok(table)
}

/// The row on which all prefixes of a base agree, in whatever order each of them has it. Empty if
/// none has services.
#[inline]
fn agreed(rows: &GatheredRows, base: Base) -> Result<&[MappingIndex], JsonError> {
    let rows = base.prefixes().map(|prefix| (prefix, rows.row(prefix.get().into())));
    let mut given = rows.filter(|(_, row)| !row.is_empty());
    let Some((first, row)) = given.next() else { return Ok(&[]) };
    match given.find(|(_, other)| !same_set(row, other)) {
        None => Ok(row),
        Some((second, _)) => Err(JsonError::Siblings { base, first, second }),
    }
}

/// Whether two rows have the same names, each equally often.
fn same_set(one: &[MappingIndex], other: &[MappingIndex]) -> bool {
    let sorted = |row: &[MappingIndex]| {
        let mut row = row.to_vec();
        row.sort_unstable();
        row
    };
    one == other || (one.len() == other.len() && sorted(one) == sorted(other))
}
