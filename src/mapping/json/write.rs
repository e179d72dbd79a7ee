//! Writes a document from prepared pieces, on one line, since meta0 rejects any newline.
//!
//! The text of each name is made once, with its quotes, its escapes and the comma after it. It is
//! then copied some 200,000 times. Copying as many bytes as the name has is a function call, but
//! copying always 32 bytes is two instructions. So 32 bytes are copied, and the excess is dropped.

use std::io;

use serde::ser::{Serialize, SerializeMap, Serializer};

use crate::cluster::{Base, Prefix};
use crate::mapping::PrefixMapping;
use crate::util::MappingIndex;

/// The text of a name, padded to 31 bytes. The last byte is its length, or [`TOO_LONG`].
type Head = [u8; 32];

const TOO_LONG: u8 = u8::MAX;

/// A mapping, and the text of each of its names in the document.
pub(super) struct Writer<'a> {
    mapping: &'a PrefixMapping,
    heads: Vec<Head>,
    fragments: Vec<Vec<u8>>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(mapping: &'a PrefixMapping) -> Self {
        let quoted = |name: &str| {
            let mut text = Vec::with_capacity(name.len() + 3);
            serde_json::to_writer(&mut text, name).expect("a vector takes any string");
            text.push(b',');
            text
        };
        let fragments: Vec<_> = mapping.names().map(quoted).collect();
        Self { mapping, heads: fragments.iter().map(|text| head(text)).collect(), fragments }
    }

    /// Writes the entries of some bases, and calls `flush` after each base.
    pub(super) fn write(
        &self,
        bases: impl Iterator<Item = Base>,
        out: &mut Vec<u8>,
        mut flush: impl FnMut(&mut Vec<u8>) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut separator = b'{';
        for base in bases {
            let row = self.mapping.row(base.index());
            if row.is_empty() {
                continue;
            }
            for prefix in base.prefixes() {
                out.extend_from_slice(&key(separator, prefix));
                self.push_row(row, out);
                separator = b',';
            }
            flush(out)?;
        }
        out.extend_from_slice(if separator == b'{' { b"{}" } else { b"}" });
        flush(out)
    }

    /// The maximum number of bytes that [`Writer::write`] writes for some bases, and the excess of
    /// the last copy.
    pub(super) fn length(&self, bases: impl Iterator<Item = Base>) -> usize {
        let lengths: Vec<_> = self.fragments.iter().map(Vec::len).collect();
        let length = |name: &MappingIndex| lengths[name.index()];
        let row = |base: Base| self.mapping.row(base.index()).iter().map(length).sum::<usize>();
        let siblings = self.mapping.digits().siblings();
        bases.map(|base| (row(base) + KEY) * siblings).sum::<usize>() + size_of::<Head>()
    }

    /// Writes the services of a prefix, and the bracket after them.
    #[inline]
    fn push_row(&self, row: &[MappingIndex], out: &mut Vec<u8>) {
        let mut previous = None;
        for &name in row {
            // A row has a service twice if the mapping named it by address and by ID.
            if previous != Some(name) {
                self.push(name.index(), out);
            }
            previous = Some(name);
        }
        *out.last_mut().expect("a comma after the last service") = b']';
    }

    #[inline]
    fn push(&self, name: usize, out: &mut Vec<u8>) {
        let head = &self.heads[name];
        if head[31] == TOO_LONG {
            out.extend_from_slice(&self.fragments[name]);
        } else {
            let end = out.len() + usize::from(head[31]);
            out.extend_from_slice(head);
            out.truncate(end);
        }
    }
}

fn head(fragment: &[u8]) -> Head {
    let mut head = [b' '; 32];
    head[31] = match head[..31].get_mut(..fragment.len()) {
        Some(part) => {
            part.copy_from_slice(fragment);
            #[expect(clippy::cast_possible_truncation, reason = "at most 31")]
            let length = fragment.len() as u8;
            length
        }
        None => TOO_LONG,
    };
    head
}

/// The length of a [`key`].
const KEY: usize = 9;

/// The text before the services of a prefix: the end of the previous entry, and the key. It is made
/// as one integer, since bytes that are stored one by one are slow to load as a whole.
#[inline]
fn key(separator: u8, prefix: Prefix) -> [u8; KEY] {
    let [high, low] = prefix.get().to_be_bytes();
    let digits = |byte: u8| u64::from(HEX[usize::from(byte)]);
    let around = u64::from_le_bytes([separator, b'"', 0, 0, 0, 0, b'"', b':']);
    let start = around | digits(high) << 16 | digits(low) << 32;
    let mut key = *b"........[";
    key[..8].copy_from_slice(&start.to_le_bytes());
    key
}

/// The two digits of each byte, little-endian.
const HEX: [u16; 256] = {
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
/// wrong guess would move databases. [`with_digits`](crate::files::with_digits) writes the digits, too. If
/// they are known, [`PrefixMapping::from_rows`] makes a mapping from a map in a larger document.
///
/// The guide has an [example](crate::guide::recipes#use-serde).
impl Serialize for PrefixMapping {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let held = self.digits().bases().filter(|&base| self.services_of(base).len() > 0);
        let prefixes = held.clone().count() * self.digits().siblings();
        let mut map = serializer.serialize_map(Some(prefixes))?;
        for base in held {
            let services = self.distinct_services_of(base);
            for prefix in base.prefixes() {
                map.serialize_entry(&prefix, &services)?;
            }
        }
        map.end()
    }
}
