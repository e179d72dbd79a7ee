//! Reads a text token by token, for the quick reader.
//!
//! Each method returns `None` for any other token, and if the text ends too early. The usual form
//! is tried first, without looking for white space.

use crate::cluster::Prefix;
use crate::mapping::PackedName;

const BYTE_ORDER_MARK: &[u8] = "\u{FEFF}".as_bytes();

/// The text that is left to read.
#[derive(Clone, Copy)]
pub(super) struct TextCursor<'a> {
    rest: &'a [u8],
}

pub(super) struct Key {
    pub(super) prefix: Prefix,
    /// Its digits, if one of them is in lower case.
    pub(super) in_lower_case: Option<[u8; 4]>,
    /// The number of bytes after its first quote.
    pub(super) ahead: usize,
}

impl<'a> TextCursor<'a> {
    pub(super) const fn new(rest: &'a [u8]) -> Self {
        Self { rest }
    }

    pub(super) const fn len(self) -> usize {
        self.rest.len()
    }

    pub(super) fn skip_mark(&mut self) {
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
            self.rest = behind_space(self.rest);
        }
        self.byte()
    }

    #[inline]
    pub(super) fn space(&mut self) -> Option<()> {
        is_space(self.byte()?).then_some(())
    }

    #[inline]
    pub(super) fn expect(&mut self, wanted: u8) -> Option<()> {
        (self.token()? == wanted).then_some(())
    }

    /// Whether another key follows after a comma. False at the end of the object.
    #[inline]
    pub(super) fn another_key(&mut self) -> Option<bool> {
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
    pub(super) fn another_string(&mut self) -> Option<bool> {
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
    pub(super) fn key(&mut self) -> Option<Key> {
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
    pub(super) fn string(&mut self) -> Option<(PackedName, &'a [u8])> {
        let (words, length) = PackedName::until_quote(self.rest)?;
        let (name, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest.get(1..)?;
        Some((words, name))
    }
}

/// Not inlined, to keep its callers short.
#[inline(never)]
fn behind_space(text: &[u8]) -> &[u8] {
    let space = text.iter().take_while(|&&byte| is_space(byte)).count();
    &text[space..]
}

/// A key with a digit in lower case, if it is one.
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
