//! Decides about each path if moves are limited.
//!
//! A gate counts the moves that are left, in all and for each base, and keeps loads within their
//! [`Bounds`]. A path may take a load beyond them if a later path can correct this. If none does,
//! the path is undone.

use super::bases::Bases;
use super::bounds::Bounds;
use super::load_tree::LoadTree;
use super::path::Hop;
use super::{Node, NodeSpec};
use crate::planner::caps::Caps;
use crate::util::Place;

/// A change of a base, from one service to another.
pub(super) type Swap = (u32, Place, Place);

/// The paths that a solver may still take, and their effect on loads.
#[derive(Debug)]
pub(super) struct Gate {
    pub(super) bounds: Bounds,
    /// The bands of loads, and the total number of replicas.
    pub(super) bands: Vec<NodeSpec>,
    pub(super) total: i64,
    pub(super) paths_left: usize,
    /// The maximum number of services that a base may hold and did not hold before.
    pub(super) moves_per_base: usize,
    /// Whether to reject paths that take loads further beyond their bounds.
    pub(super) is_strict: bool,
    /// The paths since all loads were last within their bounds.
    pub(super) since: Vec<Vec<Swap>>,
}

impl Gate {
    /// A gate for the loads of a tree.
    pub(super) fn new(bounds: Bounds, moves_per_base: usize, tree: &LoadTree) -> Self {
        Self {
            bounds,
            bands: tree.nodes.clone(),
            total: tree.total,
            paths_left: usize::MAX,
            moves_per_base,
            is_strict: false,
            since: Vec::new(),
        }
    }

    /// Accepts or rejects a path. Counts it if accepted.
    pub(super) fn take(&mut self, path: &[(Node, Hop)]) -> bool {
        let swaps = path.iter().filter_map(|&(node, hop)| match hop {
            Hop::Swap { base, from } => Some((base, from, Place::new(node.index()))),
            _ => None,
        });
        let swaps: Vec<_> = swaps.collect();
        let beyond = self.bounds.beyond;
        self.shift(&swaps);
        if self.is_strict && self.bounds.beyond > beyond {
            self.shift_back(&swaps);
            return false;
        }
        self.paths_left -= 1;
        self.remember(&swaps);
        true
    }

    /// Counts the loads of a path that makes nothing worse.
    #[inline]
    pub(super) fn count(&mut self, swaps: &[Swap]) {
        self.shift(swaps);
        self.remember(swaps);
    }

    #[inline]
    fn remember(&mut self, swaps: &[Swap]) {
        if self.bounds.are_kept() {
            self.since.clear();
        } else {
            self.since.push(swaps.to_vec());
        }
    }

    #[inline]
    pub(super) fn shift(&mut self, swaps: &[Swap]) {
        for &(_, from, to) in swaps {
            self.bounds.shift(from, to);
        }
    }

    pub(super) fn shift_back(&mut self, swaps: &[Swap]) {
        for &(_, from, to) in swaps {
            self.bounds.shift(to, from);
        }
    }
}

/// Undoes a path, if the rules still allow its bases to have their former services.
pub(super) fn take_back(path: &[Swap], bases: &mut Bases<'_>, caps: &Caps) -> bool {
    for (at, &(base, from, to)) in path.iter().enumerate().rev() {
        let index = base as usize;
        if !bases.holds(index, to) || !bases.lets(index, to, from, caps) {
            for &(base, from, to) in &path[at + 1..] {
                bases.replace(base as usize, from, to);
            }
            return false;
        }
        bases.replace(index, to, from);
    }
    true
}
