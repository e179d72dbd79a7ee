//! The quick reader, for documents without anything unusual. Nearly all documents are like this.
//!
//! It makes one pass over the bytes. It accepts keys of four hex digits and non-empty arrays of
//! plain strings, with any white space between them. It declines everything else, whether it is
//! wrong or only rare, and [`thorough`] finds out which it is. The end of a string is searched for
//! eight bytes at a time. The same bytes then identify the name in the
//! [known names](crate::mapping::KnownNames).
//!
//! It reads whole entries, so a document can come in pieces. If a piece ends within an entry, this
//! entry changes nothing, and is read again with the next piece.
//!
//! [`thorough`]: super::thorough

use super::Document;
use super::cursor::{Key, TextCursor};
use super::seen_keys::SeenKeys;

/// The quick reader, and what it has read so far. Another reader can continue from there.
pub(super) struct QuickReader {
    pub(super) document: Document,
    pub(super) seen_keys: SeenKeys,
    /// The number of the current entry. An entry that is read again gets a new number, so that its
    /// names don't count as repeats.
    entry_number: u32,
    pub(super) next_section: Section,
    /// The number of bytes of the document that were read.
    pub(super) offset: usize,
}

/// A part of a document that the reader takes as a whole or not at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Section {
    /// The byte order mark, if there is one, and the opening brace.
    Opening,
    /// A key, its array, and the comma or closing brace after it.
    Entry,
    /// One byte of white space after the object.
    TrailingSpace,
}

impl QuickReader {
    pub(super) fn new(seen_keys: SeenKeys) -> Self {
        Self {
            document: Document::new(),
            seen_keys,
            entry_number: 0,
            next_section: Section::Opening,
            offset: 0,
        }
    }

    /// Reads the next piece of the document, as far as its entries are whole. Returns the number of
    /// bytes that were read. The next piece must start after them.
    // Not inlined, since the loop would have too few registers.
    #[inline(never)]
    pub(super) fn feed(&mut self, piece: &[u8]) -> usize {
        let piece_end = self.offset + piece.len();
        if self.seen_keys.is_too_long(piece_end) {
            return 0;
        }

        let mut cursor = TextCursor::new(piece);
        let mut bytes_read = 0;
        // A section that fails leaves the cursor within it, so only whole sections are counted.
        while self.read_section(&mut cursor, piece_end).is_some() {
            bytes_read = piece.len() - cursor.bytes_left();
        }

        // An incomplete entry is read again, so its names must not stay in the open row.
        self.document.rows.clear_open_row();
        self.offset += bytes_read;
        bytes_read
    }

    /// Whether the object has ended.
    pub(super) fn is_done(&self) -> bool {
        self.next_section == Section::TrailingSpace
    }

    /// Reads the next section. Returns `None` if the section is incomplete or unusual. `piece_end`
    /// is the offset in the document at which the text of the cursor ends.
    #[inline]
    fn read_section(&mut self, cursor: &mut TextCursor<'_>, piece_end: usize) -> Option<()> {
        self.next_section = match self.next_section {
            Section::Opening => {
                cursor.skip_byte_order_mark();
                cursor.expect(b'{')?;
                Section::Entry
            }
            Section::Entry => self.read_entry(cursor, piece_end)?,
            Section::TrailingSpace => {
                cursor.expect_space()?;
                Section::TrailingSpace
            }
        };
        Some(())
    }

    /// Reads an entry, and the comma or brace after it. Returns the section that follows.
    #[inline]
    fn read_entry(&mut self, cursor: &mut TextCursor<'_>, piece_end: usize) -> Option<Section> {
        self.entry_number += 1;
        let Key { prefix, unusual_spelling, bytes_after_quote } = cursor.key()?;
        if let Some(digits) = unusual_spelling {
            self.seen_keys.record_spelling(prefix, digits);
        }
        self.read_array(cursor)?;
        let next_section =
            if cursor.another_key()? { Section::Entry } else { Section::TrailingSpace };

        // The entry is whole, so it can be stored. This fails if its prefix is repeated.
        self.document.rows.close(prefix.get().into())?;
        let key_offset = piece_end - bytes_after_quote - 1;
        self.seen_keys.record(prefix, key_offset);
        Some(next_section)
    }

    /// Reads the strings of an array into the open row. The cursor is after the first quote.
    #[inline]
    fn read_array(&mut self, cursor: &mut TextCursor<'_>) -> Option<()> {
        let Document { names, rows } = &mut self.document;
        loop {
            let (packed, name) = cursor.string()?;
            // A known name has passed `plain_text` before, so the fast path checks no bytes.
            if let Some(index) = names.find(packed, self.entry_number) {
                rows.push(index);
            } else {
                let index = names.search(packed, name, self.entry_number, plain_text).ok()?;
                rows.push(index);
            }
            if !cursor.another_string()? {
                return Some(());
            }
        }
    }
}

/// The name as text. `None` if it is empty or not UTF-8, or has a control character or an escape.
fn plain_text(name: &[u8]) -> Option<&str> {
    let is_plain = |&byte: &u8| byte >= b' ' && byte != b'\\';
    if name.is_empty() || !name.iter().all(is_plain) {
        return None;
    }
    str::from_utf8(name).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_no_plain_text_is_declined() {
        for name in [&b""[..], b"a\\", b"\xFF", b"a\n"] {
            assert_eq!(plain_text(name), None);
        }
        assert_eq!(plain_text("\u{e9} 1".as_bytes()), Some("\u{e9} 1"));
    }
}
