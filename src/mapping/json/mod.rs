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
//! Both fill a `Document`, which has a row for each prefix. Then the rows of each base are compared
//! as sets. Everything takes linear time in the length of the text, and the order of the keys does
//! not matter.

mod cursor;
mod error;
mod quick;
mod thorough;
mod write;

use std::io;

use self::write::Writer;

use super::{GatheredRows, KnownNames, PrefixMapping};
use crate::cluster::{Base, Digits, PREFIXES};
use crate::util::{MappingIndex, distinct_sorted};

pub use error::{JsonError, SyntaxError};

/// The number of bytes that are written at once.
const PIECE_SIZE: usize = 64 << 10;

/// # Read and write JSON
impl PrefixMapping {
    /// Reads a mapping from the JSON object of meta0 or its proxy, as text or as bytes.
    ///
    /// Keys can be in any order, with digits in upper or lower case. White space and a byte order
    /// mark are accepted. Prefixes that are absent or have an empty array are ignored: a base has
    /// the services of its other prefixes, and is missing if none has any.
    ///
    /// # Errors
    ///
    /// [`JsonError`] for the first error in the text. Prefixes of one base that disagree are an
    /// error. This also happens if the text was made for more digits, or if one prefix has the ID of a
    /// service and another its address. [`PrefixMapping::with_digits`] reads such a text.
    ///
    /// # Examples
    ///
    /// With 2 digits, both prefixes belong to the base `AF`:
    ///
    /// ```
    /// use meta0::{Base, Digits, PrefixMapping};
    ///
    /// let digits = Digits::try_from(2)?;
    /// let mapping = PrefixMapping::from_json(r#"{"AF00": ["a", "b"], "AF01": ["b", "a"]}"#, digits)?;
    /// let services: Vec<_> = mapping.services_of(Base::parse("AF", digits)?).collect();
    /// assert_eq!(services, ["a", "b"]);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    ///
    /// An error has its place in the text:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let error = PrefixMapping::from_json(r#"{"0000": ["a"], "0001": 7}"#, Digits::MAX).unwrap_err();
    /// assert_eq!(error.key(), Some("0001"));
    /// assert_eq!(error.offset(), Some(24));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[doc(alias = "load_json")]
    pub fn from_json(text: impl AsRef<[u8]>, digits: Digits) -> Result<Self, JsonError> {
        read(text.as_ref())?.into_mapping(digits)
    }

    /// The mapping as the JSON object that the request `meta0_force` takes, with ascending
    /// prefixes.
    ///
    /// It has no newline, not even at the end, since meta0 rejects a body with any control
    /// character. Missing bases are left out, so meta0 keeps their services.
    ///
    /// **Upload only a first mapping**, since an upload copies no data. To change a namespace that is
    /// in use, carry a plan out with the module `run`.
    ///
    /// # Examples
    ///
    /// Prefixes are written in upper case, and services in ascending order:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"00af": ["b", "a"]}"#, Digits::MAX)?;
    /// assert_eq!(mapping.to_json(), r#"{"00AF":["a","b"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn to_json(&self) -> String {
        self.json_of_sorted(self.digits().bases())
    }

    /// Like [`PrefixMapping::from_json`], but reads a file, a pipe or a socket until its end.
    ///
    /// `input` needs no buffer. [`io::Read::take`] limits an input of unknown length.
    ///
    /// # Errors
    ///
    /// The errors of `from_json`, with the same offsets, and [`JsonError::Io`] for the errors of
    /// `input`.
    ///
    /// # Examples
    ///
    /// Any reader works. For a file, pass `File::open("mapping.json")?`:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let input = std::io::Cursor::new(r#"{"0000": ["a", "b"], "1000": ["a", "c"]}"#);
    /// let mapping = PrefixMapping::read_json(input, Digits::try_from(1)?)?;
    /// assert_eq!(mapping.managed_bases("a").count(), 2);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn read_json(mut input: impl io::Read, digits: Digits) -> Result<Self, JsonError> {
        let mut text = Vec::new();
        input.read_to_end(&mut text)?;
        Self::from_json(text, digits)
    }

    /// Like [`PrefixMapping::to_json`], for some bases only.
    ///
    /// meta0 merges such a partial object into its table. Bases that are missing or have another
    /// number of digits are left out, and repeated bases are written once.
    ///
    /// # Examples
    ///
    /// Only the bases of the service `c` are written:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let text = r#"{"0000": ["a", "b"], "0001": ["a", "c"]}"#;
    /// let mapping = PrefixMapping::from_json(text, Digits::MAX)?;
    /// assert_eq!(mapping.to_json_of(mapping.managed_bases("c")), r#"{"0001":["a","c"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn to_json_of(&self, bases: impl IntoIterator<Item = Base>) -> String {
        self.json_of_sorted(self.valid_bases(bases).into_iter())
    }

    /// Writes the text of [`PrefixMapping::to_json`], in pieces of about 64 KiB.
    ///
    /// # Errors
    ///
    /// The errors of `out`.
    ///
    /// # Examples
    ///
    /// Any writer works. For a file, pass `File::create("mapping.json")?`:
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping};
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["a", "b"]}"#, Digits::MAX)?;
    /// let mut bytes = Vec::new();
    /// mapping.write_json(&mut bytes)?;
    /// assert_eq!(bytes, br#"{"0000":["a","b"]}"#);
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn write_json(&self, out: impl io::Write) -> io::Result<()> {
        self.write_json_of_sorted(self.digits().bases(), out)
    }

    /// The bases with as many digits as the mapping, ascending, each once.
    fn valid_bases(&self, bases: impl IntoIterator<Item = Base>) -> Vec<Base> {
        distinct_sorted(bases.into_iter().filter(|base| base.digits() == self.digits()))
    }

    /// The document with these bases, which are valid and ascending.
    fn json_of_sorted(&self, bases: impl Iterator<Item = Base> + Clone) -> String {
        let writer = Writer::new(self);
        let mut text = Vec::with_capacity(writer.capacity_for(bases.clone()));
        let never_flush = |_: &mut Vec<u8>| Ok(());
        writer.write(bases, &mut text, never_flush).expect("a vector takes whatever is written");
        String::from_utf8(text).expect("keys are digits, and names were strings")
    }

    /// Writes the document with these bases, which are valid and ascending.
    fn write_json_of_sorted(
        &self,
        bases: impl Iterator<Item = Base>,
        mut out: impl io::Write,
    ) -> io::Result<()> {
        // A piece is flushed only between bases, so it needs room beyond its nominal size.
        let mut piece = Vec::with_capacity(2 * PIECE_SIZE);
        let flush_if_full = |piece: &mut Vec<u8>| {
            if piece.len() < PIECE_SIZE {
                return Ok(());
            }
            out.write_all(piece)?;
            piece.clear();
            Ok(())
        };
        Writer::new(self).write(bases, &mut piece, flush_if_full)?;
        out.write_all(&piece)
    }
}

fn read(bytes: &[u8]) -> Result<Document, JsonError> {
    if let Some(document) = quick::read(bytes) {
        return Ok(document);
    }
    let text = str::from_utf8(bytes)
        .map_err(|error| JsonError::Encoding { offset: error.valid_up_to() })?;
    thorough::read(text)
}

/// A document after reading, with a row for each prefix.
struct Document {
    names: KnownNames,
    /// The services of each prefix.
    rows: GatheredRows,
}

impl Document {
    fn new() -> Self {
        Self { names: KnownNames::new(), rows: GatheredRows::new(PREFIXES) }
    }

    fn into_mapping(self, digits: Digits) -> Result<PrefixMapping, JsonError> {
        let Self { names, rows } = self;
        let width = rows.width();

        // With 4 digits, each prefix is a base, so no prefixes have to agree.
        let table = if digits == Digits::MAX {
            rows.into_table()
        } else {
            table_of_bases(&rows, width, digits)?
        };
        Ok(PrefixMapping::from_table(digits, names.into_vec(), width, table))
    }
}

/// The table of bases with several prefixes each.
fn table_of_bases(
    rows: &GatheredRows,
    width: usize,
    digits: Digits,
) -> Result<Vec<MappingIndex>, JsonError> {
    let mut table = vec![MappingIndex::NONE; digits.count() * width];
    // A short document lists only the first prefix of each base, and has nothing to compare.
    let is_short = rows.has_only_multiples_of(digits.siblings());
    for (base, row) in digits.bases().zip(table.chunks_exact_mut(width.max(1))) {
        let first = base.first_prefix().get().into();
        let names = if is_short { rows.row(first) } else { common_row(rows, base)? };
        for (cell, &name) in row.iter_mut().zip(names) {
            *cell = name;
        }
    }
    Ok(table)
}

/// The row on which all prefixes of a base agree, in whatever order each of them has it. Prefixes
/// without services don't count. Empty if no prefix has services.
#[inline]
fn common_row(rows: &GatheredRows, base: Base) -> Result<&[MappingIndex], JsonError> {
    let siblings = base.prefixes().map(|prefix| (prefix, rows.row(prefix.get().into())));
    let mut with_services = siblings.filter(|(_, row)| !row.is_empty());
    let Some((first, first_row)) = with_services.next() else { return Ok(&[]) };
    match with_services.find(|(_, row)| !have_same_names(first_row, row)) {
        None => Ok(first_row),
        Some((second, _)) => Err(JsonError::Siblings { base, first, second }),
    }
}

/// Whether two rows have the same names, each equally often.
fn have_same_names(left: &[MappingIndex], right: &[MappingIndex]) -> bool {
    // Rows in the same order need no copies.
    left == right || (left.len() == right.len() && sorted_copy(left) == sorted_copy(right))
}

fn sorted_copy(row: &[MappingIndex]) -> Vec<MappingIndex> {
    let mut copy = row.to_vec();
    copy.sort_unstable();
    copy
}
