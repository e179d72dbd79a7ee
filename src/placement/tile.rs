//! A domain as the solver and the certificate see it.

use std::ops::Range;

/// The places of a domain, and its cap. A list of tiles covers all places in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Tile {
    pub(crate) places: Range<usize>,
    pub(crate) most: u16,
}
