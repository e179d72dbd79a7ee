//! The solver: the state of an unfinished flow, and the order of its phases.

use super::Node;
use super::bases::Bases;
use super::gate::Gate;
use super::holders::Holders;
use super::layer::Layer;
use super::load_tree::LoadTree;
use super::path::{Cursor, Hop};
use super::unreached::SortedServices;
use crate::planner::blocked::Blocked;
use crate::planner::caps::Caps;
use crate::util::Place;

/// An unfinished flow. The text of the module `flow` describes the algorithm.
#[derive(Debug)]
pub(crate) struct Solver<'a> {
    pub(super) caps: &'a Caps,
    pub(super) bases: Bases<'a>,
    pub(super) tree: LoadTree,
    /// The bases that lack replicas, each with the number that it lacks.
    pub(super) short: Vec<(u32, u16)>,
    pub(super) holders: Option<Holders>,
    /// The former `holders`, after bases have changed outside of a path. Most of it can be reused.
    pub(super) outdated: Option<Holders>,
    /// The layer of each node; none if no tight path leads to it.
    pub(super) layer: Vec<Layer>,
    /// The arcs that each node still has to try.
    pub(super) cursor: Vec<Cursor>,
    pub(super) queue: Vec<Node>,
    pub(super) path: Vec<(Node, Hop)>,
    pub(super) unreached: SortedServices,
    /// The full domains of the base that was looked at last.
    pub(super) blocked: Blocked,
    /// Decides about each path if moves are limited.
    pub(super) gate: Option<Box<Gate>>,
}

impl<'a> Solver<'a> {
    /// Starts with bases that keep as many own services as the rules allow. `short` has the bases
    /// that then lack replicas, each with the number.
    pub(crate) fn new(
        caps: &'a Caps,
        bases: Bases<'a>,
        tree: LoadTree,
        short: Vec<(u32, u16)>,
    ) -> Self {
        Self {
            caps,
            bases,
            short,
            holders: None,
            outdated: None,
            layer: vec![Layer::NONE; tree.nodes.len()],
            cursor: vec![Cursor::START; tree.nodes.len()],
            tree,
            queue: Vec::new(),
            path: Vec::new(),
            unreached: SortedServices::default(),
            blocked: Blocked::default(),
            gate: None,
        }
    }

    /// Moves replicas until no source is left. Returns the bases, and the potentials of the nodes,
    /// which prove that no flow is cheaper.
    pub(crate) fn run(mut self) -> (Bases<'a>, Vec<i64>) {
        while self.has_source() && self.find_layers() {
            self.take_paths();
        }
        if self.has_source() {
            // No tight arc leads to an unreached node, and reduced costs are integers. So the raise
            // is at least 1.
            self.raise_by(1);
            self.move_directly();
        }
        while self.has_source() {
            if self.find_layers() {
                self.take_paths();
            } else {
                let step = self.least_step();
                self.raise_by(step.expect("penalty arcs lead from every source to a deficit"));
            }
        }
        self.spread_second_moves();
        (self.bases, self.tree.potential)
    }

    pub(super) fn has_source(&self) -> bool {
        !self.short.is_empty() || self.tree.excess.iter().any(|&excess| excess > 0)
    }

    /// The service of a node, if it is one.
    pub(super) fn as_place(&self, node: Node) -> Option<Place> {
        (node.index() < self.caps.places()).then(|| Place::new(node.index()))
    }

    pub(super) fn potential(&self, place: Place) -> i64 {
        self.tree.potential[place.index()]
    }

    /// Whether the solver may take another path.
    pub(super) fn is_free(&self) -> bool {
        self.gate.as_ref().is_none_or(|gate| gate.paths_left > 0)
    }

    /// Whether a base that loses the service `leaving` may get one that it did not hold before.
    pub(super) fn may_move(&self, base: usize, leaving: Place) -> bool {
        let Some(gate) = &self.gate else { return true };
        gate.moves_per_base >= self.bases.width
            || self.bases.moves(base) < gate.moves_per_base
            || leaving.is_some() && self.bases.cost(base, leaving) == 1
    }
}
