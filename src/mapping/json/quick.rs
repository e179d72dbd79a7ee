//! The quick reader, for documents without anything unusual. Nearly all documents are like this.
//!
//! It makes one pass over the bytes. It accepts keys of four hex digits and non-empty arrays of
//! plain strings, with any white space between them. It declines everything else, whether it is
//! wrong or only rare, and [`thorough`] finds out which it is. The end of a string is searched for
//! eight bytes at a time. The same bytes then identify the name in the
//! [known names](crate::mapping::KnownNames).
//!
//! [`thorough`]: super::thorough

use super::Document;
use super::cursor::TextCursor;
use crate::util::Limit;

/// Reads a document. `None` if it has anything unusual.
// Not inlined, since the loop would have too few registers.
#[inline(never)]
pub(super) fn read(text: &[u8]) -> Option<Document> {
    let mut document = Document::new();
    let mut cursor = TextCursor::new(text);
    cursor.expect(b'{')?;
    for entry_number in 1.. {
        let prefix = cursor.key()?;
        read_array(&mut cursor, &mut document, entry_number)?;
        // This fails if the prefix is repeated.
        document.rows.close(prefix.get().into())?;
        if !cursor.another_key()? {
            break;
        }
    }
    cursor.is_at_end().then_some(document)
}

/// Reads the strings of an array into the open row. The cursor is after the first quote.
#[inline]
fn read_array(
    cursor: &mut TextCursor<'_>,
    document: &mut Document,
    entry_number: u32,
) -> Option<()> {
    let Document { names, rows } = document;
    for _ in 0..Limit::Replicas.max() {
        let (packed, name) = cursor.string()?;
        // A known name has passed `plain_text` before, so the fast path checks no bytes.
        if let Some(index) = names.find(packed, entry_number) {
            rows.push(index);
        } else {
            let index = names.search(packed, name, entry_number, plain_text).ok()?;
            rows.push(index);
        }
        if !cursor.another_string()? {
            return Some(());
        }
    }
    None
}

/// The name as text. `None` if it is empty, too long or not UTF-8, or has a control character or an escape.
fn plain_text(name: &[u8]) -> Option<&str> {
    let is_plain = |&byte: &u8| byte >= b' ' && byte != b'\\';
    if name.is_empty() || name.len() > Limit::Name.max() || !name.iter().all(is_plain) {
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
