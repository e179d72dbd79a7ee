//! Writes a document from prepared pieces, on one line, since meta0 rejects any newline.
//!
//! The *fragment* of each name is made once: its text with quotes, escapes and a comma after it. It
//! is then copied some 200,000 times. Copying as many bytes as the fragment has is a function call,
//! but copying always 32 bytes is two instructions. So 32 bytes are copied, and the excess is
//! dropped.

use std::io;

use serde::ser::{Serialize, SerializeMap, Serializer};

use crate::cluster::{Base, Prefix};
use crate::mapping::PrefixMapping;
use crate::util::MappingIndex;

/// A fragment that is padded to a fixed size. The last byte is its length, or [`TOO_LONG`].
type PaddedFragment = [u8; 32];

/// The position of the length in a [`PaddedFragment`], which is also the maximum length.
const LENGTH_BYTE: usize = 31;

/// Replaces the length of a fragment that doesn't fit into a [`PaddedFragment`].
const TOO_LONG: u8 = u8::MAX;

/// A mapping, and the fragment of each of its names in both forms.
pub(super) struct Writer<'a> {
    mapping: &'a PrefixMapping,
    padded_fragments: Vec<PaddedFragment>,
    fragments: Vec<Vec<u8>>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(mapping: &'a PrefixMapping) -> Self {
        let fragments: Vec<_> = mapping.names().map(fragment_of).collect();
        let padded_fragments = fragments.iter().map(|fragment| pad(fragment)).collect();
        Self { mapping, padded_fragments, fragments }
    }

    /// Writes the entries of some bases, and calls `flush` after each base.
    pub(super) fn write(
        &self,
        bases: impl Iterator<Item = Base>,
        out: &mut Vec<u8>,
        mut flush: impl FnMut(&mut Vec<u8>) -> io::Result<()>,
    ) -> io::Result<()> {
        // The opening brace is written as the separator before the first key.
        let mut separator = b'{';
        for base in bases {
            let row = self.mapping.row(base.index());
            if row.is_empty() {
                continue;
            }
            let mut prefixes = base.prefixes();
            let Some(first) = prefixes.next() else { continue };
            out.extend_from_slice(&entry_start(separator, first));
            let start = out.len();
            self.push_row(row, out);
            separator = b',';

            // The other prefixes of the base have the same services.
            let end = out.len();
            for prefix in prefixes {
                out.extend_from_slice(&entry_start(separator, prefix));
                out.extend_from_within(start..end);
            }
            flush(out)?;
        }

        let is_empty = separator == b'{';
        out.extend_from_slice(if is_empty { b"{}" } else { b"}" });
        flush(out)
    }

    /// The capacity with which [`Writer::write`] never has to grow its vector for these bases.
    pub(super) fn capacity_for(&self, bases: impl Iterator<Item = Base>) -> usize {
        let lengths: Vec<_> = self.fragments.iter().map(Vec::len).collect();
        let entry_length = |base: Base| {
            let row = self.mapping.row(base.index());
            let names_length: usize = row.iter().map(|name| lengths[name.index()]).sum();
            ENTRY_START_LENGTH + names_length
        };
        let prefixes_per_base = self.mapping.digits().siblings();
        let entries_length: usize = bases.map(|base| entry_length(base) * prefixes_per_base).sum();
        // The padding of the last fragment needs room too, before it is dropped.
        entries_length + size_of::<PaddedFragment>()
    }

    /// Writes the services of a prefix, and the bracket after them.
    #[inline]
    fn push_row(&self, row: &[MappingIndex], out: &mut Vec<u8>) {
        let mut previous = None;
        for &name in row {
            // A row has a service twice if the mapping named it by address and by ID.
            if previous != Some(name) {
                self.push_fragment(name.index(), out);
            }
            previous = Some(name);
        }
        *out.last_mut().expect("a comma after the last service") = b']';
    }

    #[inline]
    fn push_fragment(&self, name: usize, out: &mut Vec<u8>) {
        let padded = &self.padded_fragments[name];
        if padded[LENGTH_BYTE] == TOO_LONG {
            out.extend_from_slice(&self.fragments[name]);
        } else {
            let end = out.len() + usize::from(padded[LENGTH_BYTE]);
            out.extend_from_slice(padded);
            out.truncate(end);
        }
    }
}

/// A name as a JSON string, and a comma.
fn fragment_of(name: &str) -> Vec<u8> {
    // Without escapes, only two quotes and the comma are added.
    let mut fragment = Vec::with_capacity(name.len() + 3);
    serde_json::to_writer(&mut fragment, name).expect("a vector takes any string");
    fragment.push(b',');
    fragment
}

fn pad(fragment: &[u8]) -> PaddedFragment {
    let mut padded = [b' '; 32];
    if fragment.len() > LENGTH_BYTE {
        padded[LENGTH_BYTE] = TOO_LONG;
        return padded;
    }
    padded[..fragment.len()].copy_from_slice(fragment);
    padded[LENGTH_BYTE] = u8::try_from(fragment.len()).expect("at most 31");
    padded
}

/// The length of an [`entry_start`].
const ENTRY_START_LENGTH: usize = 9;

/// The text before the services of a prefix, such as `,"00AF":[`.
#[inline]
fn entry_start(separator: u8, prefix: Prefix) -> [u8; ENTRY_START_LENGTH] {
    // The first 8 bytes are made as one integer, since bytes that are stored one by one are slow to
    // load as a whole. The digits replace the four zeros.
    let punctuation = u64::from_le_bytes([separator, b'"', 0, 0, 0, 0, b'"', b':']);
    let [high_byte, low_byte] = prefix.get().to_be_bytes();
    let digits_of = |byte: u8| u64::from(HEX_PAIRS[usize::from(byte)]);
    let first_bytes = punctuation | digits_of(high_byte) << 16 | digits_of(low_byte) << 32;

    let mut text = *b"........[";
    text[..8].copy_from_slice(&first_bytes.to_le_bytes());
    text
}

/// The two hex digits of each byte, little-endian.
const HEX_PAIRS: [u16; 256] = {
    let digits = b"0123456789ABCDEF";
    let mut pairs = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        pairs[byte] = u16::from_le_bytes([digits[byte >> 4], digits[byte & 0xF]]);
        byte += 1;
    }
    pairs
};

/// Serializes the mapping as meta0 accepts it, like [`PrefixMapping::write_json`]: a map from each
/// prefix, ascending, to the services of its base. Missing bases are left out.
///
/// There is no `Deserialize`, since the format does not have the number of digits. The prefixes
/// don't tell it either: if those of each base agree, they also agree for any larger number. A
/// wrong guess would move databases. `files::with_digits` writes the digits,
/// too. If they are known, [`PrefixMapping::from_rows`] makes a mapping from a map in a larger
/// document.
///
/// # Examples
///
/// A mapping is read back as a map of prefixes, and the digits make bases of them:
///
/// ```
/// use std::collections::BTreeMap;
///
/// use meta0::{Base, Digits, Prefix, PrefixMapping};
///
/// let digits = Digits::try_from(3)?;
/// let mapping = PrefixMapping::from_json(r#"{"BEE0": ["a", "b"]}"#, digits)?;
/// let json = serde_json::to_string(&mapping)?;
///
/// let by_prefix: BTreeMap<Prefix, Vec<String>> = serde_json::from_str(&json)?;
/// let rows = by_prefix.into_iter().map(|(prefix, row)| (Base::of(prefix, digits), row));
/// assert_eq!(PrefixMapping::from_rows(digits, rows)?, mapping);
/// # Ok::<(), meta0::AnyError>(())
/// ```
impl Serialize for PrefixMapping {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let bases = self.digits().bases().filter(|&base| self.services_of(base).len() > 0);
        let num_prefixes = bases.clone().count() * self.digits().siblings();
        let mut map = serializer.serialize_map(Some(num_prefixes))?;
        for base in bases {
            let services = self.distinct_services_of(base);
            for prefix in base.prefixes() {
                map.serialize_entry(&prefix, &services)?;
            }
        }
        map.end()
    }
}
