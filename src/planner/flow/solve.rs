//! The solver: the state of an unfinished flow, and the order of its phases.

use super::Node;
use super::bases::Bases;
use super::gate::Gate;
use super::holders::Holders;
use super::layer::Layer;
use super::load_tree::LoadTree;
use super::path::{Cursor, Hop};
use super::random::Random;
use super::unreached::SortedServices;
use crate::planner::blocked::Blocked;
use crate::planner::caps::Caps;
use crate::planner::floors::Floors;
use crate::util::Place;

/// What decides between equally good moves.
#[derive(Debug, Clone)]
pub(crate) struct Ties<'a> {
    /// The even caps; `None` if they are those of the rules.
    pub(crate) even: Option<&'a Caps>,
    pub(crate) floors: &'a [Floors],
    pub(crate) random: Random,
}

/// How much a complete flow does to spread and mix the bases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mixing {
    /// A base may get more moves than necessary, to mix services or because it is crowded.
    Free,
    FewMovesPerBase,
    /// Nothing, which is fastest.
    None,
}

/// The caps that a change of a base has to keep.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keeping {
    EvenCaps,
    FormerCaps,
    Rules,
}

/// What the solver knows about crowded bases.
#[derive(Debug, Default)]
pub(super) struct Crowding {
    /// Their number before the direct moves, if they were counted.
    pub(super) at_first: Option<usize>,
    /// Whether a path may have crowded a base.
    pub(super) may_have_grown: bool,
}

/// An unfinished flow. The text of the module `flow` describes the algorithm.
#[derive(Debug)]
pub(crate) struct Solver<'a> {
    pub(super) caps: &'a Caps,
    /// The even caps; `None` if they are those of the rules.
    pub(super) even: Option<&'a Caps>,
    pub(super) floors: &'a [Floors],
    /// The caps that searches and paths keep at the moment.
    pub(super) keeping: Keeping,
    pub(super) crowding: Crowding,
    pub(super) random: Random,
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
        Ties { even, floors, random }: Ties<'a>,
        bases: Bases<'a>,
        tree: LoadTree,
        short: Vec<(u32, u16)>,
    ) -> Self {
        Self {
            caps,
            even,
            floors,
            keeping: Keeping::Rules,
            crowding: Crowding::default(),
            random,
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
    pub(crate) fn run(mut self, mixing: Mixing) -> (Bases<'a>, Vec<i64>) {
        if mixing == Mixing::None {
            (self.even, self.floors) = (None, &[]);
        }
        let keepings = [Keeping::EvenCaps, Keeping::Rules];
        self.take_all_paths(&keepings);
        let mut passes = 1;
        if self.has_source() {
            // No tight arc leads to an unreached node, and reduced costs are integers. So the raise
            // is at least 1.
            self.raise_by(1);
            passes = self.move_directly(mixing);
            self.take_all_paths(&keepings);
        }
        while self.has_source() {
            let step = self.least_step();
            self.raise_by(step.expect("penalty arcs lead from every source to a deficit"));
            self.take_all_paths(&keepings);
        }
        self.uncrowd(mixing);
        if passes == 1 {
            self.spread_second_moves();
        }
        (self.bases, self.tree.potential)
    }

    /// Takes paths of tight arcs until none is left, under each kind of caps in turn. The last one
    /// has to be the rules. If sources are left, the layers show what they reach.
    pub(super) fn take_all_paths(&mut self, keepings: &[Keeping]) {
        for &keeping in keepings {
            if self.even.is_none() && keeping != Keeping::Rules {
                continue;
            }
            self.keeping = keeping;
            // Only a base that exceeds the caps can block a path that the layers show.
            while self.has_source() && self.find_layers() && self.take_paths() {
                self.crowding.may_have_grown |= keeping != Keeping::EvenCaps;
            }
        }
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
