//! Sets of services, without allocations.

use std::ops::{BitAnd, BitOr, Sub};

/// A service, by its place among the addresses of the namespace.
pub(crate) type Id = usize;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Set(u64);

impl Set {
    pub(crate) const EMPTY: Self = Self(0);
    pub(super) const CAPACITY: usize = 64;

    pub(crate) const fn of(service: Id) -> Self {
        Self(1 << service)
    }

    pub(crate) fn has(self, service: Id) -> bool {
        self.0 >> service & 1 == 1
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(crate) fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Whether these services are more than half of `all`.
    pub(crate) fn is_majority_of(self, all: Self) -> bool {
        2 * (self & all).len() > all.len()
    }

    /// The number of services that are in only one of two sets.
    pub(crate) fn distance(self, other: Self) -> usize {
        Self(self.0 ^ other.0).len()
    }

    pub(crate) fn insert(&mut self, service: Id) {
        *self = *self | Self::of(service);
    }

    pub(crate) fn remove(&mut self, service: Id) {
        *self = *self - Self::of(service);
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = Id> + Clone {
        let mut rest = self;
        std::iter::from_fn(move || {
            let first = (!rest.is_empty()).then(|| rest.0.trailing_zeros() as usize)?;
            rest.remove(first);
            Some(first)
        })
    }
}

impl FromIterator<Id> for Set {
    fn from_iter<I: IntoIterator<Item = Id>>(services: I) -> Self {
        services.into_iter().fold(Self::EMPTY, |set, service| set | Self::of(service))
    }
}

impl BitOr for Set {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitAnd for Set {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}

impl Sub for Set {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}
