//! Sets of writes to one base.

use std::fmt;
use std::ops::{BitAnd, BitOr, BitOrAssign, Sub};

/// Writes of clients, by their number. The first 128 need no allocation.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Writes {
    first: u128,
    /// The last word is never 0.
    more: Vec<u128>,
}

impl Writes {
    pub(crate) const NONE: Self = Self { first: 0, more: Vec::new() };

    pub(crate) fn of(write: usize) -> Self {
        let (word, bit) = (write / 128, 1 << (write % 128));
        let mut more = vec![0; word];
        let Some(last) = more.last_mut() else { return Self { first: bit, more } };
        *last = bit;
        Self { first: 0, more }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.first == 0 && self.more.is_empty()
    }

    pub(crate) fn len(&self) -> u32 {
        self.first.count_ones() + self.more.iter().map(|word| word.count_ones()).sum::<u32>()
    }

    fn combine(mut self, other: &Self, rule: impl Fn(u128, u128) -> u128) -> Self {
        self.first = rule(self.first, other.first);
        self.more.resize(self.more.len().max(other.more.len()), 0);
        for (place, word) in self.more.iter_mut().enumerate() {
            *word = rule(*word, other.more.get(place).copied().unwrap_or(0));
        }
        while self.more.pop_if(|word| *word == 0).is_some() {}
        self
    }
}

impl fmt::Debug for Writes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = 0..128 * (1 + self.more.len());
        f.debug_set().entries(all.filter(|write| !(Self::of(*write) & self).is_empty())).finish()
    }
}

impl BitOr<&Self> for Writes {
    type Output = Self;

    fn bitor(self, other: &Self) -> Self {
        self.combine(other, |own, other| own | other)
    }
}

impl BitOrAssign<&Self> for Writes {
    fn bitor_assign(&mut self, other: &Self) {
        *self = std::mem::take(self) | other;
    }
}

impl BitAnd<&Self> for Writes {
    type Output = Self;

    fn bitand(self, other: &Self) -> Self {
        self.combine(other, |own, other| own & other)
    }
}

impl Sub<&Self> for Writes {
    type Output = Self;

    fn sub(self, other: &Self) -> Self {
        self.combine(other, |own, other| own & !other)
    }
}

#[test]
fn any_number_of_writes_can_be_told_apart() {
    let all = (0..400).fold(Writes::NONE, |all, write| all | &Writes::of(write));
    let others = all.clone() - &Writes::of(300);
    assert_eq!((all.len(), others.len()), (400, 399));
    assert_eq!(all - &others, Writes::of(300));
    assert!((others & &Writes::of(300)).is_empty());
}
