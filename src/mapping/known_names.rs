//! The distinct names of a mapping that is being read.
//!
//! A mapping repeats a few services some 200,000 times, so looking up names takes most of the time
//! of reading. The names are therefore [packed](PackedName) into words, and kept in a hash table of
//! their own.
//!
//! The table uses open addressing with a load of at most 1/8, so a name is nearly always in the
//! first slot that it can have. If the slots near this one are full, the name goes to a `HashMap`
//! of the standard library. Real addresses don't fill them, but a crafted document can. It can't
//! foresee the hashes of the `HashMap`, so every lookup takes constant time.

use std::collections::HashMap;

use super::packed_name::PackedName;
use crate::util::{LIMIT, MappingIndex};

/// The number of slots that a name can have.
const PROBES: usize = 32;

/// The minimum number of slots for each name.
const SLOTS_PER_NAME: usize = 8;

/// The binary logarithm of the number of slots of a new table.
const INITIAL_SLOT_BITS: u32 = 8;

/// The names so far, each with the last row that had it.
///
/// Callers give each row a number of its own. So a lookup also detects a name that a row has twice.
pub(crate) struct KnownNames {
    /// The hash table, with the index of a name or `NONE` in each slot. Its length is a power of 2.
    slots: Vec<MappingIndex>,
    /// The number of low bits of a hash that are dropped. The other bits are the first slot.
    shift: u32,
    /// For each name, all that the fast path reads.
    entries: Vec<Entry>,
    /// The text of each name.
    texts: Vec<Box<str>>,
    /// The names that have found no free slot.
    overflow: HashMap<Box<str>, MappingIndex>,
}

struct Entry {
    packed: PackedName,
    last_row: u32,
}

/// Why a name gets no index.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Declined {
    /// The row already has this name.
    Repeated,
    /// The caller's function `to_text` rejected the bytes of the name.
    InvalidText,
    /// The list already has the maximum number of names.
    NoRoom,
}

impl KnownNames {
    pub(crate) fn new() -> Self {
        Self {
            slots: vec![MappingIndex::NONE; 1 << INITIAL_SLOT_BITS],
            shift: u64::BITS - INITIAL_SLOT_BITS,
            entries: Vec::new(),
            texts: Vec::new(),
            overflow: HashMap::new(),
        }
    }

    /// The names, in the order of their first occurrence.
    pub(crate) fn into_vec(self) -> Vec<Box<str>> {
        self.texts
    }

    /// The fast path: the index of a name, if its first slot has it and `row` has not had it
    /// before. After `None`, the caller has to call [`Self::search`].
    ///
    /// `packed` comes from [`PackedName::until_quote`] or [`PackedName::from_short`]. These don't
    /// pack long names, so only [`Self::search`] finds a long name.
    #[inline]
    pub(crate) fn find(&mut self, packed: PackedName, row: u32) -> Option<MappingIndex> {
        let index = self.slots[self.first_slot(packed)];
        // An empty slot has `NONE`, which is beyond the entries.
        let entry = self.entries.get_mut(index.index())?;
        if entry.packed != packed || entry.last_row == row {
            return None;
        }
        entry.last_row = row;
        Some(index)
    }

    /// The slow path: the index of any name. A new name is appended if `to_text` accepts it. Not
    /// inlined, to keep the loops around [`Self::find`] short.
    #[inline(never)]
    pub(crate) fn search<'a>(
        &mut self,
        packed: PackedName,
        name: &'a [u8],
        row: u32,
        to_text: impl FnOnce(&'a [u8]) -> Option<&'a str>,
    ) -> Result<MappingIndex, Declined> {
        let packed = packed.or_pack(name);
        let is_short = packed.is_short();
        let first_slot = self.first_slot(packed);
        for slot in first_slot..first_slot + PROBES {
            let index = self.slots[self.wrap(slot)];
            // Names are never removed, so an empty slot ends the search.
            if index.is_none() {
                let text = to_text(name).ok_or(Declined::InvalidText)?;
                return self.insert(packed, text, row);
            }
            // Different long names can have the same words, so their texts are compared too.
            let has_same_words = self.entries[index.index()].packed == packed;
            if has_same_words && (is_short || *name == *self.texts[index.index()].as_bytes()) {
                return self.add_to_row(index, row);
            }
        }

        // Other names fill all slots that this name can have.
        let text = to_text(name).ok_or(Declined::InvalidText)?;
        match self.overflow.get(text) {
            Some(&index) => self.add_to_row(index, row),
            None => self.insert(packed, text, row),
        }
    }

    /// Records that `row` has a known name, and returns the index. Fails if the row had it before.
    fn add_to_row(&mut self, index: MappingIndex, row: u32) -> Result<MappingIndex, Declined> {
        let entry = &mut self.entries[index.index()];
        if entry.last_row == row {
            return Err(Declined::Repeated);
        }
        entry.last_row = row;
        Ok(index)
    }

    /// Appends a new name.
    #[cold]
    fn insert(
        &mut self,
        packed: PackedName,
        name: &str,
        row: u32,
    ) -> Result<MappingIndex, Declined> {
        let index = self.texts.len();
        if index == LIMIT {
            return Err(Declined::NoRoom);
        }
        self.texts.push(name.into());
        self.entries.push(Entry { packed, last_row: row });

        if self.slots.len() < SLOTS_PER_NAME * self.texts.len() {
            self.double_slots();
        } else {
            self.assign_slot(index);
        }
        Ok(MappingIndex::new(index))
    }

    /// Doubles the number of slots, and assigns a slot to every name anew.
    fn double_slots(&mut self) {
        self.slots = vec![MappingIndex::NONE; 2 * self.slots.len()];
        self.shift -= 1;
        self.overflow.clear();
        for index in 0..self.texts.len() {
            self.assign_slot(index);
        }
    }

    /// Puts a name into its first free slot. If there is none, it goes to `overflow`.
    fn assign_slot(&mut self, index: usize) {
        let first_slot = self.first_slot(self.entries[index].packed);
        let mut probes = (first_slot..first_slot + PROBES).map(|slot| self.wrap(slot));
        if let Some(free_slot) = probes.find(|&slot| self.slots[slot].is_none()) {
            self.slots[free_slot] = MappingIndex::new(index);
        } else {
            self.overflow.insert(self.texts[index].clone(), MappingIndex::new(index));
        }
    }

    /// The slot at which the search for a name begins.
    #[inline]
    fn first_slot(&self, packed: PackedName) -> usize {
        #[expect(clippy::cast_possible_truncation, reason = "less than there are slots")]
        let slot = (packed.hash() >> self.shift) as usize;
        slot
    }

    /// A slot modulo the number of slots: a search that passes the end continues at the start.
    #[inline]
    fn wrap(&self, slot: usize) -> usize {
        slot & (self.slots.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn intern(names: &mut KnownNames, name: &str, row: u32) -> Option<MappingIndex> {
        let (packed, _) = PackedName::until_quote(format!("{name}\"").as_bytes()).unwrap();
        let to_text = |_| Some(name);
        names.find(packed, row).or_else(|| names.search(packed, name.as_bytes(), row, to_text).ok())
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
            let filled_runs = names.slots.split(|slot| slot.is_none());
            let longest_run = filled_runs.map(<[MappingIndex]>::len).max();
            assert!(longest_run < Some(PROBES), "{}: {longest_run:?}", all[0]);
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

    /// A short name shares its last word with its length.
    #[test]
    fn names_of_any_length_differ_in_their_last_letter() {
        let mut names = KnownNames::new();
        for length in 1..40 {
            for last_letter in 'a'..='z' {
                let name = format!("{}{last_letter}", "-".repeat(length - 1));
                let next_index = MappingIndex::new(names.texts.len());
                assert_eq!(intern(&mut names, &name, 1), Some(next_index), "{name}");
            }
        }
    }

    #[test]
    fn a_name_is_new_to_each_row_once() {
        let mut names = KnownNames::new();
        assert_eq!(intern(&mut names, "a", 1), Some(MappingIndex::new(0)));
        assert_eq!(intern(&mut names, "b", 1), Some(MappingIndex::new(1)));
        assert_eq!(intern(&mut names, "a", 1), None);
        assert_eq!(intern(&mut names, "a", 2), Some(MappingIndex::new(0)));
        let rejected = names.search(PackedName::of(b"c"), b"c", 2, |_| None);
        assert_eq!(rejected, Err(Declined::InvalidText));
        assert_eq!(names.into_vec(), ["a".into(), "b".into()]);
    }

    #[test]
    fn names_of_one_slot_are_found_again() {
        let mut names = KnownNames::new();
        // The first word of each name is the second one, rotated as in `PackedName::hash`. So both
        // cancel out.
        let name = |number: u32| {
            let digits = (0..8).map(|place| number / 7_u32.pow(place) % 7 + 1);
            let second: Vec<_> = digits.map(|digit| u8::try_from(digit).unwrap()).collect();
            let first = second.iter().map(|digit| digit << 4);
            String::from_utf8(first.chain(second.iter().copied()).collect()).unwrap()
        };
        let colliding: Vec<_> = (0..400).map(name).collect();
        for row in 1..4 {
            let found: Vec<_> =
                colliding.iter().map(|name| intern(&mut names, name, row)).collect();
            let again = colliding.iter().map(|name| intern(&mut names, name, row));
            assert!(again.eq(found.iter().map(|_| None)));
            assert_eq!(names.texts.len(), colliding.len());
        }
        assert!(!names.overflow.is_empty());
    }
}
