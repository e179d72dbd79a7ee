//! An unfinished path: how it reached each node, and which arcs it can still try.

use super::Node;
use crate::util::Place;

/// How a path reached a node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Hop {
    /// The path starts at the node.
    Source,
    /// A base takes this service in place of another, or as an additional one.
    Swap { base: u32, from: Place },
    /// The path goes from a child to its parent.
    Up { child: Node },
    /// The path goes from a parent to its child.
    Down,
}

/// The arcs that a node tries next. The stages follow in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Tree,
    Unchanged,
    Changed,
}

/// The next arc that a node tries.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cursor {
    pub(super) stage: Stage,
    pub(super) index: u32,
}

impl Cursor {
    pub(super) const START: Self = Self { stage: Stage::Tree, index: 0 };
}
