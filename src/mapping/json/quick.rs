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
use crate::cluster::{PREFIXES, Prefix};
use crate::mapping::PackedName;

/// The quick reader, and what it has read so far. Another reader can continue from there.
pub(super) struct QuickReader {
    pub(super) document: Document,
    pub(super) keys: SeenKeys,
    /// The number of the current entry. An entry that is read again gets a new number, so that its
    /// names don't count as repeats.
    entry: u32,
    /// The next section.
    pub(super) next: Section,
    /// The number of bytes of the document that were read.
    pub(super) read: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Section {
    Opening,
    Entry,
    Rest,
}

impl QuickReader {
    /// Pass [`SeenKeys::none`] if the thorough reader can start again from the beginning.
    pub(super) fn new(keys: SeenKeys) -> Self {
        Self { document: Document::new(), keys, entry: 0, next: Section::Opening, read: 0 }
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
        // An incomplete entry is read again, so its names must not stay in the open row.
        self.document.rows.clear();
        self.read += read;
        read
    }

    /// Whether the object has ended.
    pub(super) fn is_done(&self) -> bool {
        self.next == Section::Rest
    }

    /// Reads the next section. Returns `None` if the section is incomplete or unusual. `end` is the
    /// offset in the document at which the text of the cursor ends.
    #[inline]
    fn step(&mut self, cursor: &mut TextCursor<'_>, end: usize) -> Option<()> {
        self.next = match self.next {
            Section::Opening => {
                cursor.skip_mark();
                cursor.expect(b'{')?;
                Section::Entry
            }
            Section::Entry => self.entry(cursor, end)?,
            Section::Rest => {
                cursor.space()?;
                Section::Rest
            }
        };
        Some(())
    }

    /// Reads an entry, and the comma or brace after it.
    #[inline]
    fn entry(&mut self, cursor: &mut TextCursor<'_>, end: usize) -> Option<Section> {
        self.entry += 1;
        let Key { prefix, in_lower_case, ahead } = cursor.key()?;
        if let Some(digits) = in_lower_case {
            self.keys.spell(prefix, digits);
        }
        self.array(cursor)?;
        let next = if cursor.another_key()? { Section::Entry } else { Section::Rest };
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
            if let Some(number) = names.find(packed, self.entry) {
                rows.push(number);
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

const BYTE_ORDER_MARK: &[u8] = "\u{FEFF}".as_bytes();

/// The text that is left to read.
///
/// Each method returns `None` for any other token, and if the text ends too early. The usual form
/// is tried first, without looking for white space.
#[derive(Clone, Copy)]
struct TextCursor<'a> {
    rest: &'a [u8],
}

struct Key {
    prefix: Prefix,
    /// Its digits, if one of them is in lower case.
    in_lower_case: Option<[u8; 4]>,
    /// The number of bytes after its first quote.
    ahead: usize,
}

impl<'a> TextCursor<'a> {
    const fn new(rest: &'a [u8]) -> Self {
        Self { rest }
    }

    const fn len(self) -> usize {
        self.rest.len()
    }

    fn skip_mark(&mut self) {
        self.rest = self.rest.strip_prefix(BYTE_ORDER_MARK).unwrap_or(self.rest);
    }

    #[inline]
    fn byte(&mut self) -> Option<u8> {
        let (&byte, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(byte)
    }

    /// Reads the next byte that is not white space.
    #[inline]
    fn token(&mut self) -> Option<u8> {
        if is_space(*self.rest.first()?) {
            self.rest = after_space(self.rest);
        }
        self.byte()
    }

    #[inline]
    fn space(&mut self) -> Option<()> {
        is_space(self.byte()?).then_some(())
    }

    #[inline]
    fn expect(&mut self, wanted: u8) -> Option<()> {
        (self.token()? == wanted).then_some(())
    }

    /// Whether another key follows after a comma. False at the end of the object.
    #[inline]
    fn another_key(&mut self) -> Option<bool> {
        if let [b',', rest @ ..] = self.rest
            && let [b'"', ..] = rest
        {
            self.rest = rest;
            return Some(true);
        }
        let byte = self.token()?;
        (byte == b',' || byte == b'}').then_some(byte == b',')
    }

    /// Whether another string begins. False at the end of the array.
    #[inline]
    fn another_string(&mut self) -> Option<bool> {
        if let [b',', b'"', rest @ ..] = self.rest {
            self.rest = rest;
            return Some(true);
        }
        match self.token()? {
            b',' => self.expect(b'"').map(|()| true),
            b']' => Some(false),
            _ => None,
        }
    }

    /// Reads a key and the start of its array, including the first quote in it.
    #[inline]
    fn key(&mut self) -> Option<Key> {
        self.expect(b'"')?;
        let ahead = self.rest.len();
        let (&[a, b, c, d, b'"'], rest) = self.rest.split_first_chunk()? else { return None };
        let digits = [a, b, c, d];
        self.rest = rest;
        if let [b':', b'[', b'"', rest @ ..] = rest {
            self.rest = rest;
        } else {
            self.expect(b':')?;
            self.expect(b'[')?;
            self.expect(b'"')?;
        }
        let value = |byte: u8| u32::from(HEX[usize::from(byte)]);
        let (a, b, c, d) = (value(a), value(b), value(c), value(d));
        if (a | b | c | d) >= 16 {
            return unusual_key(digits, ahead);
        }
        #[expect(clippy::cast_possible_truncation, reason = "each is below 16")]
        let prefix = Prefix::new((a << 12 | b << 8 | c << 4 | d) as u16);
        Some(Key { prefix, in_lower_case: None, ahead })
    }

    /// Reads a string without escapes, after its first quote. Returns its words and its bytes.
    #[inline]
    fn string(&mut self) -> Option<(PackedName, &'a [u8])> {
        let (words, length) = PackedName::until_quote(self.rest)?;
        let (name, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest.get(1..)?;
        Some((words, name))
    }
}

/// Not inlined, to keep its callers short.
#[inline(never)]
fn after_space(text: &[u8]) -> &[u8] {
    let space = text.iter().take_while(|&&byte| is_space(byte)).count();
    &text[space..]
}

/// Parses a key with a lower-case digit. `None` if the bytes are not hex digits.
#[cold]
#[inline(never)]
fn unusual_key(digits: [u8; 4], ahead: usize) -> Option<Key> {
    let prefix = str::from_utf8(&digits).ok()?.parse().ok()?;
    Some(Key { prefix, in_lower_case: Some(digits), ahead })
}

#[inline]
const fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\n' | b'\r' | b'\t')
}

/// The value of each upper-case hex digit, and 16 for other bytes.
const HEX: [u8; 256] = {
    let mut values = [16; 256];
    let mut value = 0;
    while value < 16_u8 {
        values[b"0123456789ABCDEF"[value as usize] as usize] = value;
        value += 1;
    }
    values
};

/// The keys that were read, for the errors of the thorough reader.
///
/// That reader continues without the text before. Its error may have to name the first of two keys
/// for a prefix, or the last key before invalid JSON.
pub(super) struct SeenKeys {
    /// The offset of the key of each prefix, or 0 if there is none.
    offsets: Option<Box<[u32; PREFIXES]>>,
    /// The keys that have a lower-case digit, as they are written.
    in_lower_case: Vec<[u8; 4]>,
}

impl SeenKeys {
    /// Keeps no keys.
    pub(super) const fn none() -> Self {
        Self { offsets: None, in_lower_case: Vec::new() }
    }

    pub(super) fn new() -> Self {
        Self { offsets: vec![0; PREFIXES].try_into().ok(), in_lower_case: Vec::new() }
    }

    /// Whether a document that ends at this offset is too long for its keys to be kept.
    pub(super) fn is_too_long(&self, end: usize) -> bool {
        self.offsets.is_some() && u32::try_from(end).is_err()
    }

    #[inline]
    pub(super) fn see(&mut self, prefix: Prefix, offset: usize) {
        if let Some(offsets) = &mut self.offsets {
            #[expect(clippy::cast_possible_truncation, reason = "the document is not too long")]
            let offset = offset as u32;
            offsets[usize::from(prefix.get())] = offset;
        }
    }

    /// Records the spelling of a key with a lower-case digit. Call this before [`Self::see`].
    #[cold]
    pub(super) fn spell(&mut self, prefix: Prefix, digits: [u8; 4]) {
        if self.offsets.is_some() && self.get(prefix).is_none() {
            self.in_lower_case.push(digits);
        }
    }

    /// The key of a prefix and its offset, if it was seen.
    pub(super) fn get(&self, prefix: Prefix) -> Option<(String, usize)> {
        let offset = self.offsets.as_ref()?[usize::from(prefix.get())];
        (offset > 0).then(|| (self.text(prefix), offset as usize))
    }

    pub(super) fn last(&self) -> Option<String> {
        let offsets = self.offsets.as_ref()?.iter();
        let (&offset, prefix) = offsets.zip((0..=u16::MAX).map(Prefix::new)).max()?;
        (offset > 0).then(|| self.text(prefix))
    }

    /// The key of a prefix, as it is written in the text.
    fn text(&self, prefix: Prefix) -> String {
        let upper = prefix.to_string();
        let is_key = |digits: &&[u8; 4]| digits.eq_ignore_ascii_case(upper.as_bytes());
        match self.in_lower_case.iter().find(is_key) {
            Some(digits) => digits.iter().copied().map(char::from).collect(),
            None => upper,
        }
    }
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
