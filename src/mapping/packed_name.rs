//! Names that are packed into three words, so that they are fast to compare and to hash.
//!
//! A *short* name has up to 23 bytes, which is enough for any IPv4 address with its port. It fits
//! into the words, so two short names are compared without touching a string or hashing single
//! bytes. The words of a *long* name have only a hash of its end, so its text has to be compared
//! too.
//!
//! | name | first word | second word | third word |
//! |---|---|---|---|
//! | short | bytes 0 to 7 | bytes 8 to 15 | bytes 16 to 22, and the length in the top byte |
//! | long | bytes 0 to 7 | bytes 8 to 15 | a hash of the rest, with the top and lowest bit set |
//!
//! The words are little-endian. A short name is padded with 0, and its length tells padding from a
//! NUL byte.

/// The number of bytes of the three words. A short name has fewer, since its length takes one byte.
const PACKED_BYTES: usize = 24;

/// The bit of the third word that marks a long name.
const LONG: u64 = 1 << 63;

/// Two odd factors with well mixed bits, for multiplicative hashing.
const HASH_FACTOR: u64 = 0x9E37_79B9_7F4A_7C15;
const OTHER_HASH_FACTOR: u64 = 0xD6E8_FEB8_6659_FD93;

/// A name as three words.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PackedName {
    first: u64,
    second: u64,
    third: u64,
}

impl PackedName {
    /// Stands for a name whose words are not computed yet. No name has these words, since every
    /// long name has the lowest bit of the third word set.
    const UNPACKED: Self = Self { first: 0, second: 0, third: LONG };

    /// Packs a name of any length. The other constructors are faster.
    pub(crate) fn of(name: &[u8]) -> Self {
        let mut words = name.chunks(8).map(padded_word);
        let first = words.next().unwrap_or_default();
        let second = words.next().unwrap_or_default();
        let third = words.next().unwrap_or_default();
        if name.len() < PACKED_BYTES {
            return Self { first, second, third }.with_length(name.len());
        }
        let hash =
            words.fold(third, |hash, word| (hash.rotate_left(29) ^ word).wrapping_mul(HASH_FACTOR));
        // The lowest bit distinguishes the name from `UNPACKED`.
        Self { first, second, third: hash | LONG | 1 }
    }

    /// Packs a short name. For a long one, returns [`Self::UNPACKED`].
    #[inline]
    pub(crate) fn from_short(name: &str) -> Self {
        let name = name.as_bytes();
        let length = name.len();
        match length {
            8..16 => {
                let first = word_at(name, 0);
                let second = last_word(name, 16);
                Self { first, second, third: 0 }.with_length(length)
            }
            16..24 => {
                let first = word_at(name, 0);
                let second = word_at(name, 8);
                let third = last_word(name, 24);
                Self { first, second, third }.with_length(length)
            }
            0..8 => {
                Self { first: word_of_few_bytes(name), second: 0, third: 0 }.with_length(length)
            }
            _ => Self::UNPACKED,
        }
    }

    /// Packs the bytes of `text` before its first quote, and returns their number too. `None` if
    /// there is no quote.
    ///
    /// The same three words serve to find the quote and to pack the name. A long name, or a name
    /// near the end of the text, is [`Self::UNPACKED`].
    #[inline]
    pub(crate) fn until_quote(text: &[u8]) -> Option<(Self, usize)> {
        let Some(window) = text.first_chunk::<PACKED_BYTES>() else {
            return Some((Self::UNPACKED, find_quote(text)?));
        };
        let (words, _) = window.as_chunks();
        let first = u64::from_le_bytes(words[0]);
        let second = u64::from_le_bytes(words[1]);
        let third = u64::from_le_bytes(words[2]);

        // Unrolled by hand: in a loop, the words would go through memory, which is slow.
        let (packed, length) = if let Some(end) = cut_at_quote(first) {
            (Self { first: end.word, second: 0, third: 0 }, end.length)
        } else if let Some(end) = cut_at_quote(second) {
            (Self { first, second: end.word, third: 0 }, 8 + end.length)
        } else if let Some(end) = cut_at_quote(third) {
            (Self { first, second, third: end.word }, 16 + end.length)
        } else {
            return Some((Self::UNPACKED, find_quote(text)?));
        };
        Some((packed.with_length(length), length))
    }

    /// Packs `name`, unless these words are already those of a short name.
    pub(super) fn or_pack(self, name: &[u8]) -> Self {
        if self.is_short() { self } else { Self::of(name) }
    }

    /// Whether the words contain the whole name.
    #[inline]
    pub(super) const fn is_short(self) -> bool {
        self.third < LONG
    }

    /// A multiplicative hash. Use its top bits: only those depend on all bits of the name.
    #[inline]
    pub(super) const fn hash(self) -> u64 {
        // Digits differ only in the low half of a byte. With the second word rotated by half a
        // byte, the digits of both words affect different bits, so one product covers both words.
        let first_two = self.first ^ self.second.rotate_left(4);
        first_two.wrapping_mul(HASH_FACTOR).wrapping_add(self.third.wrapping_mul(OTHER_HASH_FACTOR))
    }

    /// Puts the length of a short name into the top byte of the third word.
    #[inline]
    const fn with_length(self, length: usize) -> Self {
        Self { third: self.third | (length as u64) << 56, ..self }
    }
}

impl PartialEq for PackedName {
    /// Not derived, since the derived code has three branches that are hard to predict.
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        let different_bits =
            (self.first ^ other.first) | (self.second ^ other.second) | (self.third ^ other.third);
        different_bits == 0
    }
}

/// Up to 8 bytes as a word.
#[inline]
fn padded_word(bytes: &[u8]) -> u64 {
    let mut word = [0; 8];
    word[..bytes.len()].copy_from_slice(bytes);
    u64::from_le_bytes(word)
}

/// Like [`padded_word`] for fewer than 8 bytes, but without a call to copy them.
#[inline]
fn word_of_few_bytes(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |word, &byte| word << 8 | u64::from(byte))
}

/// The 8 bytes of a name that begin at `start`.
#[inline]
fn word_at(name: &[u8], start: usize) -> u64 {
    match name.get(start..).and_then(<[u8]>::first_chunk) {
        Some(&word) => u64::from_le_bytes(word),
        None => 0,
    }
}

/// The last word of a name that is padded to `padded_length`. The name has at least 8 bytes, and
/// needs 1 to 8 bytes of padding.
#[inline]
fn last_word(name: &[u8], padded_length: usize) -> u64 {
    let Some(&last_bytes) = name.last_chunk() else { return 0 };
    // The last 8 bytes overlap the previous word, and shifting drops the overlap. It takes two
    // shifts, since one shift by 64 bits would overflow.
    let overlap = padded_length - name.len();
    u64::from_le_bytes(last_bytes) >> (8 * (overlap - 1)) >> 8
}

/// The position of the first quote. Not inlined, to keep the usual case short.
#[inline(never)]
fn find_quote(text: &[u8]) -> Option<usize> {
    text.iter().position(|&byte| byte == b'"')
}

/// The bytes of a word before its first quote.
struct BeforeQuote {
    /// These bytes, padded with 0.
    word: u64,
    /// Their number, from 0 to 7.
    length: usize,
}

/// Searches all 8 bytes of a word for a quote at once. `None` if there is no quote.
#[inline]
const fn cut_at_quote(word: u64) -> Option<BeforeQuote> {
    const QUOTES: u64 = u64::from_le_bytes([b'"'; 8]);
    const LOW_BITS: u64 = 0x0101_0101_0101_0101;
    const TOP_BITS: u64 = 0x8080_8080_8080_8080;

    // Each quote becomes a zero byte. Subtracting 1 from such a byte sets its top bit, which was
    // clear before. The borrow can mark later bytes too, but only the first mark is used.
    let zeroed = word ^ QUOTES;
    let marks = zeroed.wrapping_sub(LOW_BITS) & !zeroed & TOP_BITS;
    if marks == 0 {
        return None;
    }

    // All bits up to the first mark are the bytes up to the quote. The shift drops the quote.
    let through_quote = marks ^ (marks - 1);
    let before_quote = through_quote >> 8;
    Some(BeforeQuote { word: word & before_quote, length: marks.trailing_zeros() as usize / 8 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_of_a_short_name() {
        for length in 0..30 {
            let name: String = "abcdefg\0\u{e9}\\\"".chars().cycle().take(length).collect();
            let short = PackedName::from_short(&name);
            let wanted = PackedName::of(name.as_bytes());
            assert!(short == wanted || (name.len() >= 24 && short.third == LONG), "{name:?}");
        }
    }

    #[test]
    fn padding_is_no_nul() {
        assert_ne!(PackedName::of(b"a"), PackedName::of(b"a\0"));
        assert_ne!(PackedName::of(&[b'a'; 16]), PackedName::of(b"aaaaaaaaaaaaaaaa\0\0"));
    }

    #[test]
    fn the_end_of_a_string_and_its_words() {
        for length in 0..60 {
            for following in ["", "\"", "\",\"10.0.0.1:6001\",\"10.0.0.2:6001\""] {
                let name: String = "\u{1}#!\u{ff}\u{a2}xy".chars().cycle().take(length).collect();
                let text = format!("{name}\"{following}");
                let (words, end) = PackedName::until_quote(text.as_bytes()).unwrap();
                assert_eq!(end, name.len());
                assert!(words == PackedName::of(name.as_bytes()) || words.third == LONG);
                assert!(name.len() < 24 || words.third == LONG);
            }
        }
        assert!(PackedName::until_quote(b"10.0.0.1").is_none());
    }
}
