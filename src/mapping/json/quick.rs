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

use super::cursor::{Key, TextCursor};
use super::entries::Document;
use super::seen_keys::SeenKeys;

/// The quick reader, and what it has read so far. Another reader can continue from there.
pub(super) struct QuickReader {
    pub(super) document: Document,
    pub(super) keys: SeenKeys,
    /// The number of the current entry. An entry that is read again gets another number.
    entry: u32,
    /// The next part.
    pub(super) next: Part,
    /// The number of bytes of the document that were read.
    pub(super) read: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Opening,
    Entry,
    Rest,
}

impl QuickReader {
    /// `keys` can keep none if no other reader has to continue.
    pub(super) fn new(keys: SeenKeys) -> Self {
        Self { document: Document::new(), keys, entry: 0, next: Part::Opening, read: 0 }
    }

    /// Reads the next piece of the document, as far as its entries are whole. Returns the number of
    /// bytes that were read. The next piece must start after them.
    // Not inlined, since the loop would have too few registers.
    #[inline(never)]
    pub(super) fn feed(&mut self, piece: &[u8]) -> usize {
        let mut cursor = TextCursor::new(piece);
        let mut read = 0;
        let end = self.read + piece.len();
        if self.keys.is_too_long(end) {
            return 0;
        }
        while self.step(&mut cursor, end).is_some() {
            read = piece.len() - cursor.len();
        }
        self.document.rows.clear();
        self.read += read;
        read
    }

    /// Whether the object has ended.
    pub(super) fn is_done(&self) -> bool {
        self.next == Part::Rest
    }

    /// Reads the next part. If it is not whole, it does not count. `end` is the offset in the
    /// document at which the text of the cursor ends.
    #[inline]
    fn step(&mut self, cursor: &mut TextCursor<'_>, end: usize) -> Option<()> {
        self.next = match self.next {
            Part::Opening => {
                cursor.skip_mark();
                cursor.expect(b'{')?;
                Part::Entry
            }
            Part::Entry => self.entry(cursor, end)?,
            Part::Rest => {
                cursor.space()?;
                Part::Rest
            }
        };
        Some(())
    }

    /// Reads an entry, and the comma or brace after it.
    #[inline]
    fn entry(&mut self, cursor: &mut TextCursor<'_>, end: usize) -> Option<Part> {
        self.entry += 1;
        let Key { prefix, in_lower_case, ahead } = cursor.key()?;
        if let Some(digits) = in_lower_case {
            self.keys.spell(prefix, digits);
        }
        self.array(cursor)?;
        let next = if cursor.another_key()? { Part::Entry } else { Part::Rest };
        self.document.rows.close(prefix.get().into())?;
        self.keys.see(prefix, end - ahead - 1);
        Some(next)
    }

    /// Reads the strings of an array into the open entry.
    #[inline]
    fn array(&mut self, cursor: &mut TextCursor<'_>) -> Option<()> {
        let Document { names, rows } = &mut self.document;
        loop {
            let (packed, name) = cursor.string()?;
            if let Some(place) = names.find(packed, self.entry) {
                rows.push(place);
            } else {
                rows.push(names.search(packed, name, self.entry, plain_text).ok()?);
            }
            if !cursor.another_string()? {
                return Some(());
            }
        }
    }
}

/// The name as text, if it is one without escapes.
fn plain_text(name: &[u8]) -> Option<&str> {
    let plain = |&byte: &u8| byte >= b' ' && byte != b'\\';
    let is_plain = !name.is_empty() && name.iter().all(plain);
    str::from_utf8(name).ok().filter(|_| is_plain)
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
