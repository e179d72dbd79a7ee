//! Typed indices: the type tells what an index counts, and in which list.
//!
//! Most indices have 16 bits, so that a table of 65,536 bases stays small. The last value means
//! "none", such as a cell without a replica, or a change without a source.

use std::fmt;

/// The maximum number of things of a kind: 65,535.
pub(crate) const LIMIT: usize = u16::MAX as usize;

macro_rules! indices {
    ($($(#[$doc:meta])* $name:ident($number:ty);)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub(crate) struct $name($number);

        #[allow(dead_code, clippy::allow_attributes, reason = "not every kind needs all")]
        impl $name {
            /// No index. It is greater than all others.
            pub(crate) const NONE: Self = Self(<$number>::MAX);

            /// Creates an index, from 0.
            ///
            /// # Panics
            ///
            /// If the index is as large as [`Self::NONE`].
            #[inline]
            pub(crate) const fn new(index: usize) -> Self {
                assert!(index < Self::NONE.index(), "too many of a kind");
                #[expect(clippy::cast_possible_truncation, reason = "below the limit")]
                Self(index as $number)
            }

            /// The index as a number. [`Self::NONE`] is beyond the end of every list.
            #[inline]
            pub(crate) const fn index(self) -> usize {
                self.0 as usize
            }

            #[inline]
            pub(crate) const fn is_none(self) -> bool {
                self.0 == <$number>::MAX
            }

            #[inline]
            pub(crate) const fn is_some(self) -> bool {
                self.0 != <$number>::MAX
            }

            /// The first `count` indices, in ascending order.
            pub(crate) fn all(count: usize) -> impl DoubleEndedIterator<Item = Self> + Clone {
                assert!(count <= Self::NONE.index(), "too many of a kind");
                (0..<$number>::MAX).map(Self).take(count)
            }
        }

        impl From<$name> for usize {
            #[inline]
            fn from(index: $name) -> Self {
                index.index()
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                if self.is_none() { f.write_str("none") } else { self.0.fmt(f) }
            }
        }
    )*};
}

indices! {
    /// A name of a mapping: its index among the names. They are in ascending order, except while a
    /// document is read.
    Name(u16);
    /// A name of a plan: its index among the names.
    PlanName(u16);
    /// An ID in a planning task. Services of the topology come first, in the order of their
    /// locations, then the names that only the mapping has.
    Id(u16);
    /// A service of the topology: its index in the order of locations.
    Place(u16);
    /// Services that are lost together, such as those of a host: their index in a list.
    Unit(u16);
    /// A node of the load tree of a plan: a service by its place, then a domain, or the root. Five
    /// for each service and the root always fit.
    Node(u32);
}

impl Place {
    /// Reads a place from the low 16 bits of a word.
    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "what is above is cut off")]
    pub(crate) const fn from_low_bits(bits: u32) -> Self {
        Self(bits as u16)
    }

    /// The place as a number of 16 bits, for loops that compare many at once.
    #[inline]
    pub(crate) const fn bits(self) -> u16 {
        self.0
    }
}

impl From<Place> for Id {
    /// The ID of a service is its place. `NONE` stays `NONE`.
    #[inline]
    fn from(place: Place) -> Self {
        Self(place.0)
    }
}

impl From<Place> for Node {
    fn from(place: Place) -> Self {
        Self::new(place.index())
    }
}

impl Name {
    /// The index of this name after a new name is inserted at `new`: names from there on move up by
    /// one. `NONE` stays `NONE`.
    #[inline]
    pub(crate) const fn beside_new(self, new: Self) -> Self {
        // This can't wrap. A check would keep the compiler from vectorizing loops over names.
        Self(self.0.wrapping_add((self.0 >= new.0 && self.is_some()) as u16))
    }
}

/// Looks up an index in a list of numbers. `NONE` is beyond the end of every list, and gives
/// `none`.
#[inline]
pub(crate) fn renumbered<T: Copy>(index: usize, numbers: &[T], none: T) -> T {
    numbers.get(index).copied().unwrap_or(none)
}
