//! The tokens of a document, for the quick reader.
//!
//! Each method returns `None` for an unexpected token, and if the text ends too early. The compact
//! form of meta0 is tried first, without looking for white space.

use crate::cluster::Prefix;
use crate::mapping::PackedName;

const BYTE_ORDER_MARK: &[u8] = "\u{FEFF}".as_bytes();

/// The text that is left to read.
#[derive(Clone, Copy)]
pub(super) struct TextCursor<'a> {
    rest: &'a [u8],
}

impl<'a> TextCursor<'a> {
    pub(super) fn new(text: &'a [u8]) -> Self {
        Self { rest: text.trim_prefix(BYTE_ORDER_MARK) }
    }

    /// Whether only white space is left.
    pub(super) fn is_at_end(self) -> bool {
        skip_space(self.rest).is_empty()
    }

    #[inline]
    fn next_byte(&mut self) -> Option<u8> {
        let (&byte, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(byte)
    }

    /// Reads the next byte that is not white space.
    #[inline]
    fn next_token(&mut self) -> Option<u8> {
        if is_space(*self.rest.first()?) {
            self.rest = skip_space(self.rest);
        }
        self.next_byte()
    }

    /// Reads this byte, after any white space.
    #[inline]
    pub(super) fn expect(&mut self, wanted: u8) -> Option<()> {
        let token = self.next_token()?;
        if token == wanted { Some(()) } else { None }
    }

    /// Reads the comma or the brace after an entry. Returns whether another key follows.
    #[inline]
    pub(super) fn another_key(&mut self) -> Option<bool> {
        // The quote stays, since it belongs to the next entry.
        if let [b',', rest @ ..] = self.rest
            && let [b'"', ..] = rest
        {
            self.rest = rest;
            return Some(true);
        }
        match self.next_token()? {
            b',' => Some(true),
            b'}' => Some(false),
            _ => None,
        }
    }

    /// Reads the comma and the next quote after a string, or else the closing bracket. Returns
    /// whether another string has begun.
    #[inline]
    pub(super) fn another_string(&mut self) -> Option<bool> {
        if let [b',', b'"', rest @ ..] = self.rest {
            self.rest = rest;
            return Some(true);
        }
        match self.next_token()? {
            b',' => {
                self.expect(b'"')?;
                Some(true)
            }
            b']' => Some(false),
            _ => None,
        }
    }

    /// Reads a key and the start of its array, including the first quote in it.
    #[inline]
    pub(super) fn key(&mut self) -> Option<Prefix> {
        self.expect(b'"')?;
        let (&[digits @ .., b'"'], rest) = self.rest.split_first_chunk::<5>()? else { return None };
        self.rest = rest;
        self.expect_array_start()?;

        upper_case_prefix(digits).or_else(|| lower_case_prefix(digits))
    }

    /// Reads the colon, the bracket and the quote between a key and its first string.
    #[inline]
    fn expect_array_start(&mut self) -> Option<()> {
        if let [b':', b'[', b'"', rest @ ..] = self.rest {
            self.rest = rest;
            return Some(());
        }
        self.expect(b':')?;
        self.expect(b'[')?;
        self.expect(b'"')
    }

    /// Reads the rest of a string, whose first quote is read. Returns its words and its bytes.
    ///
    /// An escaped quote also ends the string. Its bytes then end with a backslash, so the caller
    /// declines them.
    #[inline]
    pub(super) fn string(&mut self) -> Option<(PackedName, &'a [u8])> {
        let (packed, length) = PackedName::until_quote(self.rest)?;
        let (name, from_quote) = self.rest.split_at_checked(length)?;
        self.rest = from_quote.get(1..)?;
        Some((packed, name))
    }
}

/// The text after its leading white space. Not inlined, to keep its callers short.
#[inline(never)]
fn skip_space(text: &[u8]) -> &[u8] {
    let length = text.iter().take_while(|&&byte| is_space(byte)).count();
    &text[length..]
}

#[inline]
const fn is_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\n' | b'\r' | b'\t')
}

/// Parses four hex digits in upper case, as meta0 writes them.
#[inline]
fn upper_case_prefix(digits: [u8; 4]) -> Option<Prefix> {
    let value_of = |digit: u8| u32::from(HEX_VALUES[usize::from(digit)]);
    let first = value_of(digits[0]);
    let second = value_of(digits[1]);
    let third = value_of(digits[2]);
    let fourth = value_of(digits[3]);
    // `NOT_HEX` is a bit above those of all digits, so one comparison checks all four.
    if (first | second | third | fourth) >= u32::from(NOT_HEX) {
        return None;
    }
    #[expect(clippy::cast_possible_truncation, reason = "each is below 16")]
    let value = (first << 12 | second << 8 | third << 4 | fourth) as u16;
    Some(Prefix::new(value))
}

/// Parses four hex digits in any case.
#[cold]
#[inline(never)]
fn lower_case_prefix(digits: [u8; 4]) -> Option<Prefix> {
    str::from_utf8(&digits).ok()?.parse().ok()
}

const NOT_HEX: u8 = 16;

/// The value of each upper-case hex digit, and [`NOT_HEX`] for other bytes.
const HEX_VALUES: [u8; 256] = {
    let mut values = [NOT_HEX; 256];
    let mut value = 0;
    while value < 16_u8 {
        let digit = b"0123456789ABCDEF"[value as usize];
        values[digit as usize] = value;
        value += 1;
    }
    values
};
