//! Typed indices: the type tells what an index counts, and in which list.
//!
//! Most indices have 16 bits, so that a table of 65,536 bases stays small. The last value means
//! "none", such as a cell without a replica, or a change without a source.
//!
//! # The indices of a service
//!
//! A mapping, a topology and a plan are independent values, so each has its own list of services.
//! For example, a topology has `b` and `d` in rack 2, and `c` in rack 1. The mapping names `b`, `c`
//! and the unknown service `a`. The plan moves replicas from `a` to `d`.
//!
//! | type             | list                          | order    | a | b | c | d | variable  |
//! |------------------|-------------------------------|----------|---|---|---|---|-----------|
//! | [`MappingIndex`] | names in the mapping          | name     | 0 | 1 | 2 | - | `name`    |
//! | `ServiceIndex`   | services of the topology      | address  | - | 0 | 1 | 2 | `service` |
//! | [`Place`]        | services of the topology      | location | - | 1 | 0 | 2 | `place`   |
//! | [`TaskIndex`]    | places, then unknown services | as above | 3 | 1 | 0 | 2 | `id`      |
//! | [`PlanIndex`]    | names in the plan             | name     | 0 | - | - | 1 | `name`    |
//!
//! The planner reads mapping indices, solves the flow on places, lists the changes with task
//! indices, and stores them with plan indices. Only `ServiceIndex` is public.

use std::fmt;

/// The maximum number of things of a kind: 65,535.
pub(crate) const LIMIT: usize = u16::MAX as usize;

macro_rules! indices {
    ($($(#[$doc:meta])* $name:ident($number:ty);)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub(crate) struct $name($number);

        #[allow(dead_code, clippy::allow_attributes, reason = "not every type needs all")]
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

            /// The index as it is stored, for loops that compare many at once.
            #[inline]
            pub(crate) const fn bits(self) -> $number {
                self.0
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
    /// The index of a name in a mapping. The cells of its table have this type. Names ascend,
    /// except while a document is read.
    MappingIndex(u16);
    /// The index of a name in a plan. A plan has its own names, so it can be read without a
    /// mapping.
    PlanIndex(u16);
    /// The index of a service in a planning task. A known service has the number of its [`Place`].
    /// Unknown services follow: they have no place, but a plan has to remove their replicas.
    TaskIndex(u16);
    /// A service in the order of a plan. As for a [`TaskIndex`], unknown names follow the places. A plan
    /// and a mapping can have more of them than 16 bits count.
    Holder(u32);
    /// The position of a service when the topology is sorted by location. In this order, each
    /// domain is an interval of places.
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
    #[expect(clippy::cast_possible_truncation, reason = "the high bits are dropped")]
    pub(crate) const fn from_low_bits(bits: u32) -> Self {
        Self(bits as u16)
    }
}

impl From<Place> for TaskIndex {
    /// The task index of a known service is its place. `NONE` stays `NONE`.
    #[inline]
    fn from(place: Place) -> Self {
        Self(place.0)
    }
}

impl From<TaskIndex> for Holder {
    /// `NONE` stays `NONE`.
    #[inline]
    fn from(id: TaskIndex) -> Self {
        if id.is_none() { Self::NONE } else { Self(id.0.into()) }
    }
}

impl From<Place> for Node {
    fn from(place: Place) -> Self {
        Self::new(place.index())
    }
}

impl MappingIndex {
    /// Whether each cell is empty or has an index below `count`.
    pub(crate) fn are_below(cells: &[Self], count: usize) -> bool {
        // `NONE` wraps to 0, so the loop needs no branch and is vectorized.
        let needed_names = cells.iter().fold(0, |needed, cell| cell.0.wrapping_add(1).max(needed));
        usize::from(needed_names) <= count
    }

    /// The index of this name after another name is inserted at `inserted`: names from there on
    /// move up by one. `NONE` stays `NONE`.
    #[inline]
    pub(crate) const fn after_insertion(self, inserted: Self) -> Self {
        let moves_up = self.0 >= inserted.0 && self.is_some();
        // This runs for each cell of a table. The sum can't wrap, and a check or a branch would
        // keep the compiler from vectorizing the loop.
        Self(self.0.wrapping_add(moves_up as u16))
    }
}

/// Looks up an index in a list of numbers. `NONE` is beyond the end of every list, and gives
/// `none`.
#[inline]
pub(crate) fn renumbered<T: Copy>(index: usize, numbers: &[T], none: T) -> T {
    numbers.get(index).copied().unwrap_or(none)
}
