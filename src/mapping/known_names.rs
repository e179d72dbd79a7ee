//! The distinct names of a mapping that is being read.
//!
//! A mapping repeats a few services some 200,000 times, so looking up names takes most of the time
//! of reading. A name of up to 23 bytes is packed into three words. This is enough for any IPv4
//! address with its port. Two such names are compared word by word, without touching a string or
//! hashing single bytes. For a longer name, the third word has a hash of the rest, and the name is
//! also compared in full.
//!
//! The lookup uses open addressing with a load of at most 1/8, so a name is nearly always in the
//! first slot that it can have. If the slots near this one are full, the name goes to a `HashMap`
//! of the standard library. Real addresses don't fill them, but a crafted document can. It can't
//! foresee the hashes of the `HashMap`, so every lookup takes constant time.

use std::collections::HashMap;

use crate::util::{LIMIT, MappingIndex};

/// The number of slots that a name can have.
const PROBES: usize = 32;

/// The names so far, each with the last row that had it.
pub(crate) struct KnownNames {
    slots: Vec<MappingIndex>,
    /// The number of low bits of a hash that are dropped.
    shift: u32,
    known: Vec<KnownName>,
    list: Vec<Box<str>>,
    /// The names without a slot.
    crowded: HashMap<Box<str>, MappingIndex>,
}

struct KnownName {
    packed: PackedName,
    row: u32,
}

/// Why a name gets no index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Declined {
    /// The row already has this name.
    Again,
    /// The caller's function `text` rejected the bytes of the name.
    NoText,
    /// The list already has the maximum number of names.
    NoRoom,
}

impl KnownNames {
    pub(crate) fn new() -> Self {
        Self {
            slots: vec![MappingIndex::NONE; 256],
            shift: 64 - 8,
            known: Vec::new(),
            list: Vec::new(),
            crowded: HashMap::new(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.list.len()
    }

    pub(crate) fn into_vec(self) -> Vec<Box<str>> {
        self.list
    }

    /// The index of a name in the list, if its first slot has it and `row` has not had it before.
    ///
    /// `packed` comes from [`PackedName::until_quote`] or [`PackedName::from_short`]. These don't
    /// pack long names, so only [`Self::search`] finds a long name.
    #[inline]
    pub(crate) fn find(&mut self, packed: PackedName, row: u32) -> Option<MappingIndex> {
        let number = self.slots[self.slot_of(packed)];
        let name = self.known.get_mut(number.index())?;
        if name.packed != packed || name.row == row {
            return None;
        }
        name.row = row;
        Some(number)
    }

    /// The index of any name in the list. A new name is appended if `text` accepts it. This is not
    /// part of [`KnownNames::find`], to keep that short.
    #[inline(never)]
    pub(crate) fn search<'a>(
        &mut self,
        packed: PackedName,
        name: &'a [u8],
        row: u32,
        text: impl FnOnce(&'a [u8]) -> Option<&'a str>,
    ) -> Result<MappingIndex, Declined> {
        let packed = packed.or_from(name);
        let short = packed.third < LONG;
        let first = self.slot_of(packed);
        for slot in first..first + PROBES {
            let number = self.slots[slot & (self.slots.len() - 1)];
            // Names are never removed, so an empty slot ends the search.
            if number.is_none() {
                return self.insert(packed, text(name).ok_or(Declined::NoText)?, row);
            }
            let other = &self.known[number.index()];
            if other.packed == packed && (short || *name == *self.list[number.index()].as_bytes()) {
                return self.named(number, row);
            }
        }
        let text = text(name).ok_or(Declined::NoText)?;
        match self.crowded.get(text) {
            Some(&number) => self.named(number, row),
            None => self.insert(packed, text, row),
        }
    }

    /// The index of a known name, unless `row` has had it before.
    fn named(&mut self, number: MappingIndex, row: u32) -> Result<MappingIndex, Declined> {
        let before = std::mem::replace(&mut self.known[number.index()].row, row);
        if before == row { Err(Declined::Again) } else { Ok(number) }
    }

    #[cold]
    fn insert(
        &mut self,
        packed: PackedName,
        name: &str,
        row: u32,
    ) -> Result<MappingIndex, Declined> {
        if self.list.len() == LIMIT {
            return Err(Declined::NoRoom);
        }
        self.list.push(name.into());
        self.known.push(KnownName { packed, row });
        if self.slots.len() < 8 * self.list.len() {
            self.slots = vec![MappingIndex::NONE; 2 * self.slots.len()];
            self.shift -= 1;
            self.crowded.clear();
            (0..self.list.len()).for_each(|number| self.add_to_slots(number));
        } else {
            self.add_to_slots(self.list.len() - 1);
        }
        Ok(MappingIndex::new(self.list.len() - 1))
    }

    /// Puts a name into its first free slot. If there is none, it goes to `crowded`.
    fn add_to_slots(&mut self, number: usize) {
        let first = self.slot_of(self.known[number].packed);
        let mask = self.slots.len() - 1;
        match (first..first + PROBES).find(|slot| self.slots[slot & mask].is_none()) {
            Some(free) => self.slots[free & mask] = MappingIndex::new(number),
            None => drop(self.crowded.insert(self.list[number].clone(), MappingIndex::new(number))),
        }
    }

    /// Multiplicative hashing: the top bits of a product depend on all bits below.
    ///
    /// Digits differ only in the low half of a byte. So the second word is rotated by half a byte,
    /// and the digits of both words affect different bits of one factor.
    #[inline]
    fn slot_of(&self, PackedName { first, second, third }: PackedName) -> usize {
        let hash = (first ^ second.rotate_left(4))
            .wrapping_mul(0x9E37_79B9_7F4A_7C15)
            .wrapping_add(third.wrapping_mul(0xD6E8_FEB8_6659_FD93));
        #[expect(clippy::cast_possible_truncation, reason = "less than there are slots")]
        let slot = (hash >> self.shift) as usize;
        slot
    }
}

/// The bit of the third word that marks a name of more than 23 bytes.
const LONG: u64 = 1 << 63;

/// A name as three little-endian words.
///
/// The first two have the first 16 bytes. The third has the next 7 bytes, and the length above
/// them. For a longer name, the third has [`LONG`] and a hash of everything after the first 16
/// bytes. Short names are padded with 0, and their length tells padding from a NUL byte.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PackedName {
    first: u64,
    second: u64,
    third: u64,
}

impl PackedName {
    /// Marks a name whose words are not computed yet. No name has these words, since the last bit
    /// of the third word is set for every long name.
    const UNKNOWN: Self = Self { first: 0, second: 0, third: LONG };

    /// The words of a name of up to 23 bytes. For a longer one, [`Self::UNKNOWN`].
    #[inline]
    pub(crate) fn from_short(name: &str) -> Self {
        let (name, length) = (name.as_bytes(), name.len());
        // The last 8 bytes of the name, without those of the previous word. It takes two shifts,
        // since one shift by 64 bits would overflow.
        let last = |until: usize| match name.last_chunk() {
            Some(&word) => u64::from_le_bytes(word) >> (8 * (until - 1 - length)) >> 8,
            None => 0,
        };
        let word = |at: usize| match name.get(at..).and_then(<[u8]>::first_chunk) {
            Some(&word) => u64::from_le_bytes(word),
            None => 0,
        };
        match length {
            8..16 => Self { first: word(0), second: last(16), third: 0 }.with_length(length),
            16..24 => Self { first: word(0), second: word(8), third: last(24) }.with_length(length),
            0..8 => Self { first: few_bytes(name), second: 0, third: 0 }.with_length(length),
            _ => Self::UNKNOWN,
        }
    }

    /// The words of a name.
    pub(crate) fn of(name: &[u8]) -> Self {
        let mut words = name.chunks(8).map(|chunk| {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            u64::from_le_bytes(word)
        });
        let mut next = || words.next().unwrap_or_default();
        let (first, second, third) = (next(), next(), next());
        if name.len() < 24 {
            return Self { first, second, third }.with_length(name.len());
        }
        let hash = words.fold(third, |hash, word| {
            (hash.rotate_left(29) ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15)
        });
        Self { first, second, third: hash | LONG | 1 }
    }

    /// The words and the length of the string at the start of `rest`, which ends before the first
    /// quote. For a long string, or one near the end of the text, only the length is known. `None`
    /// if there is no quote.
    #[inline]
    pub(crate) fn until_quote(rest: &[u8]) -> Option<(Self, usize)> {
        let Some(window) = rest.first_chunk::<24>() else {
            return Some((Self::UNKNOWN, quote_in(rest)?));
        };
        let (chunks, _) = window.as_chunks();
        let word = |at: usize| u64::from_le_bytes(chunks[at]);
        let (first, second, third) = (word(0), word(1), word(2));
        // Unrolled by hand: in a loop, the words would go through memory, which is slow.
        let (words, length) = if let Some((first, length)) = until_quote(first) {
            (Self { first, second: 0, third: 0 }, length)
        } else if let Some((second, length)) = until_quote(second) {
            (Self { first, second, third: 0 }, 8 + length)
        } else if let Some((third, length)) = until_quote(third) {
            (Self { first, second, third }, 16 + length)
        } else {
            return Some((Self::UNKNOWN, quote_in(rest)?));
        };
        Some((words.with_length(length), length))
    }

    /// Packs `name`, unless it is a short name that is packed already.
    pub(crate) fn or_from(self, name: &[u8]) -> Self {
        if self.third < LONG { self } else { Self::of(name) }
    }

    #[inline]
    const fn with_length(self, length: usize) -> Self {
        Self { third: self.third | (length as u64) << 56, ..self }
    }
}

impl PartialEq for PackedName {
    /// Not derived, since the derived code has three branches that are hard to predict.
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        let differs =
            (self.first ^ other.first) | (self.second ^ other.second) | (self.third ^ other.third);
        differs == 0
    }
}

/// Fewer than 8 bytes as a word.
#[inline]
fn few_bytes(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |word, &byte| word << 8 | u64::from(byte))
}

#[inline(never)]
fn quote_in(rest: &[u8]) -> Option<usize> {
    rest.iter().position(|&byte| byte == b'"')
}

/// The bytes of a word before its first quote, and their number.
#[inline]
const fn until_quote(word: u64) -> Option<(u64, usize)> {
    // 0x22 is the quote, so each quote becomes a zero byte.
    let zeros = word ^ 0x2222_2222_2222_2222;
    // The top bit is set in the byte of every quote, and in some bytes after the first quote.
    let quotes = zeros.wrapping_sub(0x0101_0101_0101_0101) & !zeros & 0x8080_8080_8080_8080;
    if quotes == 0 {
        return None;
    }
    Some((word & ((quotes ^ (quotes - 1)) >> 8), quotes.trailing_zeros() as usize / 8))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn intern(names: &mut KnownNames, name: &str, row: u32) -> Option<MappingIndex> {
        let (packed, _) = PackedName::until_quote(format!("{name}\"").as_bytes()).unwrap();
        let text = |_| Some(name);
        names.find(packed, row).or_else(|| names.search(packed, name.as_bytes(), row, text).ok())
    }

    #[test]
    fn many_names_are_found_again() {
        let families: [fn(u16) -> String; 4] = [
            |name| format!("10.0.{}.{name}:60", name / 99),
            |name| format!("192.168.{}.{}:{}", 100 + name / 800, 100 + name / 8 % 100, name % 8),
            |name| format!("172.16.100.{}:{}", 100 + name % 100, 6000 + name / 100),
            |name| format!("meta1-{name:05}"),
        ];
        for family in families {
            let mut names = KnownNames::new();
            let all: Vec<_> = (0..20_000).map(family).collect();
            for row in 1..3 {
                let found = all.iter().map(|name| intern(&mut names, name, row));
                assert!(found.eq(MappingIndex::all(20_000).map(Some)));
            }
            let crowd = names.slots.split(|slot| slot.is_none()).map(<[MappingIndex]>::len).max();
            assert!(crowd < Some(PROBES), "{}: {crowd:?}", all[0]);
        }
    }

    #[test]
    fn long_names_differ_anywhere() {
        let mut names = KnownNames::new();
        let plain = "a".repeat(50);
        assert_eq!(intern(&mut names, &plain, 1), Some(MappingIndex::new(0)));
        for place in 0..50 {
            let mut name = plain.clone();
            name.replace_range(place..=place, "b");
            assert_eq!(intern(&mut names, &name, 1), Some(MappingIndex::new(place + 1)));
        }
        assert_eq!(intern(&mut names, &plain[..24], 1), Some(MappingIndex::new(51)));
        assert_eq!(intern(&mut names, &plain[..23], 1), Some(MappingIndex::new(52)));
        assert_eq!(intern(&mut names, &plain, 2), Some(MappingIndex::new(0)));
    }

    #[test]
    fn a_name_is_new_to_each_row_once() {
        let mut names = KnownNames::new();
        assert_eq!(intern(&mut names, "a", 1), Some(MappingIndex::new(0)));
        assert_eq!(intern(&mut names, "b", 1), Some(MappingIndex::new(1)));
        assert_eq!(intern(&mut names, "a", 1), None);
        assert_eq!(intern(&mut names, "a", 2), Some(MappingIndex::new(0)));
        let untaken = names.search(PackedName::of(b"c"), b"c", 2, |_| None);
        assert_eq!(untaken, Err(Declined::NoText));
        assert_eq!(names.into_vec(), ["a".into(), "b".into()]);
    }

    #[test]
    fn names_of_one_slot_are_found_again() {
        let mut names = KnownNames::new();
        // The first word of each name is the second one, rotated as in `slot_of`. So both cancel
        // out.
        let name = |number: u32| {
            let digits = (0..8).map(|place| number / 7_u32.pow(place) % 7 + 1);
            let second: Vec<_> = digits.map(|digit| u8::try_from(digit).unwrap()).collect();
            let first = second.iter().map(|digit| digit << 4);
            String::from_utf8(first.chain(second.iter().copied()).collect()).unwrap()
        };
        let crowd: Vec<_> = (0..400).map(name).collect();
        for row in 1..4 {
            let found: Vec<_> = crowd.iter().map(|name| intern(&mut names, name, row)).collect();
            let again = crowd.iter().map(|name| intern(&mut names, name, row));
            assert!(again.eq(found.iter().map(|_| None)));
            assert_eq!(names.len(), crowd.len());
        }
        assert!(!names.crowded.is_empty());
    }

    #[test]
    fn the_words_of_a_short_name() {
        for length in 0..30 {
            let name: String = "abcdefg\0\u{e9}\\\"".chars().cycle().take(length).collect();
            let (short, all) = (PackedName::from_short(&name), PackedName::of(name.as_bytes()));
            assert!(short == all || (name.len() >= 24 && short.third == LONG), "{name:?}");
        }
    }

    #[test]
    fn padding_is_no_nul() {
        assert!(PackedName::of(b"a") != PackedName::of(b"a\0"));
        assert!(PackedName::of(&[b'a'; 16]) != PackedName::of(b"aaaaaaaaaaaaaaaa\0\0"));
    }

    #[test]
    fn the_end_of_a_string_and_its_words() {
        for length in 0..60 {
            for more in ["", "\"", "\",\"10.0.0.1:6001\",\"10.0.0.2:6001\""] {
                let name: String = "\u{1}#!\u{ff}\u{a2}xy".chars().cycle().take(length).collect();
                let text = format!("{name}\"{more}");
                let (words, end) = PackedName::until_quote(text.as_bytes()).unwrap();
                assert_eq!(end, name.len());
                assert!(words == PackedName::of(name.as_bytes()) || words.third == LONG);
                assert!(name.len() < 24 || words.third == LONG);
            }
        }
        assert!(PackedName::until_quote(b"10.0.0.1").is_none());
    }
}
