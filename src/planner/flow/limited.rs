//! Plans with limits on moves: the complete plan, stopped early, such that no load gets worse.
//!
//! # The problem
//!
//! [`curve`](super::curve) shows how a flow goes from no moves to all moves, and that each of its
//! states is the best for its number of moves. Here, it stops when no moves are left. A cluster may
//! stay in this state for good. So no load may be further from its band than before.
//!
//! # The best result can make a load worse
//!
//! A path starts at a service with too many replicas, ends at one with too few, and keeps all
//! others in their bands. But the load of a domain can get worse. Suppose that two domains are in
//! their bands. Each has a service with one replica too many and a service with one too few, and
//! the rules allow no exchange within a domain. So a replica has to move from each domain to the
//! other. After one of these two moves, one replica fewer is misplaced, but both domains are
//! outside their bands. So if only one move is allowed, the best plan makes something worse, and a
//! plan that makes nothing worse has no moves.
//!
//! # How
//!
//! A [gate](super::gate) counts the moves, in all and for each base, and the loads.
//!
//! 1. Bases are [repaired](super::repair): first those without a quorum, then those that need the
//!    fewest moves.
//! 2. Misplaced replicas are moved at ascending cost, as in `curve`. Among paths of the same cost,
//!    those that make nothing worse come first. Among these, paths of one move first try to end
//!    near their start, since this doesn't change the domains around both ends.
//! 3. Other paths may make something worse, which a later path can correct. Paths that are not
//!    corrected are undone at the end.

use super::bases::Bases;
use super::bounds::Bounds;
use super::changed::Changed;
use super::direct::fullest;
use super::gate::{Gate, take_back};
use super::load_tree::LoadTree;
use super::repairs::Replicas;
use super::solve::Solver;
use crate::util::Place;

/// The maximum number of services that are tried in a domain for one replica.
const TRIES: usize = 4;

/// A prime below 2^15, so that a product with the number of a base is below 2^31.
const MIXING: usize = 20_011;

/// The maximum number of moves, in all and for each base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MoveLimits {
    pub(crate) all: usize,
    pub(crate) per_base: usize,
}

/// The state in which a flow stopped.
#[derive(Debug)]
pub(crate) struct Limited<'a> {
    pub(crate) bases: Bases<'a>,
    /// The potentials that prove the rest of the plan, if there are any.
    pub(crate) potentials: Option<Vec<i64>>,
    /// Whether all bases are valid and all loads in their bands.
    pub(crate) is_whole: bool,
    /// The number of bases whose quorum is not restored, of those that could still become valid,
    /// and of all that are not complete.
    pub(crate) broken: [usize; 3],
}

impl<'a> Solver<'a> {
    /// Solves the flow within `limits`. `bounds` has the loads before the plan. Returns `None` if
    /// loads can't be kept within their bounds.
    pub(crate) fn run_limited(
        mut self,
        limits: MoveLimits,
        bounds: Bounds,
        replicas: &dyn Replicas,
    ) -> Option<Limited<'a>> {
        let gate = Gate::new(bounds, limits.per_base, &self.tree);
        self.gate = Some(Box::new(gate));
        let mut repairs = self.repair(limits.all, replicas);
        if !self.gate().bounds.are_kept() {
            return None;
        }
        self.balance(repairs.moves_left);
        self.go_back();
        repairs.moves_left = limits.all - self.count_moves();
        self.repair_refused(&mut repairs);
        let broken = repairs.broken();
        let is_complete = broken[2] == 0;
        if is_complete {
            self.spread_second_moves();
        }
        // The potentials prove nothing if some bases may not move, or if bases moved to make room.
        // To undo such a move would have a negative cost.
        let is_free = limits.per_base >= self.bases.width && !repairs.has_moved_others;
        let potentials = is_complete && is_free;
        let potentials = potentials.then(|| self.tree.potential.clone());
        self.aim_at_bands();
        let is_whole = is_complete && !self.has_source();
        // Bases that were not repaired stay as they are.
        for repair in repairs.list.iter().filter(|repair| repair.newcomers.is_none()) {
            self.bases.changed[repair.base()] = Changed::Nowhere;
        }
        Some(Limited { bases: self.bases, potentials, is_whole, broken })
    }

    /// The number of services that bases hold and did not hold before.
    pub(super) fn count_moves(&self) -> usize {
        self.bases.all_changed().map(|(base, _)| self.moves_of(base)).sum()
    }

    // The loop over all bases is faster if this isn't inlined.
    #[inline(never)]
    fn moves_of(&self, base: usize) -> usize {
        self.bases.newcomers(base).count()
    }

    /// Moves misplaced replicas by at most `left` moves, the cheapest first.
    fn balance(&mut self, mut left: usize) {
        self.aim_at_bands();
        let mut price = 0;
        // Paths of cost 0 exchange the new services of repaired bases.
        let mut may_raise = self.follow_paths_within(usize::MAX);
        while may_raise && self.has_source() && price <= left {
            let step = if price == 0 { Some(1) } else { self.least_step() };
            // If some bases may not move, there may be no further path.
            let Some(step) = step else { return };
            self.raise_by(step);
            price += usize::try_from(step).expect("potentials never fall");
            if price == 1 {
                left -= self.move_nearby(left);
            }
            let before = self.tree.beyond();
            may_raise = self.follow_paths_within(left / price);
            left -= price * (before - self.tree.beyond());
        }
    }

    /// Takes at most `most` paths of tight arcs. Those that make nothing worse come first.
    ///
    /// Returns whether the last search reached no deficit. Only then may potentials be raised. A
    /// search can also find a path that can't be taken: one that moves a base twice, although the
    /// base has only one move left.
    fn follow_paths_within(&mut self, most: usize) -> bool {
        self.gate_mut().paths_left = most;
        for is_strict in [true, false] {
            self.gate_mut().is_strict = is_strict;
            let mut beyond = usize::MAX;
            while self.tree.beyond() < beyond && self.has_source() && self.is_free() {
                beyond = self.tree.beyond();
                if !self.find_layers() {
                    return true;
                }
                self.take_paths();
            }
        }
        false
    }

    /// Takes paths that are a single change of one base and make nothing worse, to nearby services
    /// if possible. Returns their number.
    fn move_nearby(&mut self, most: usize) -> usize {
        let mut lacking = self.lacking_services();
        // These moves don't update the bases by service.
        self.holders = None;
        let mut moves = 0;
        for pass in 0.. {
            let before = moves;
            for base in 0..self.bases.changed.len() {
                if moves == most || lacking.is_empty() {
                    return moves;
                }
                // The first pass skips bases that already have a move.
                if pass > 0 || !self.bases.is_changed(base) {
                    moves += usize::from(self.move_one(base, &mut lacking));
                }
            }
            if pass > 0 && moves == before {
                break;
            }
        }
        moves
    }

    /// Moves a replica of a base from its service with the most excess to one of the services in
    /// `lacking`, which ascend.
    fn move_one(&mut self, base: usize, lacking: &mut Vec<Place>) -> bool {
        let row = self.bases.row(base);
        let Some(from) = fullest(row, &self.tree.excess).map(|cell| row[cell]) else {
            return false;
        };
        if self.bases.cost(base, from) == 1 || !self.may_move(base, from) {
            return false;
        }
        let Some(at) = self.find_near(base, from, lacking) else { return false };
        let to = lacking[at];
        let number = u32::try_from(base).expect("at most 65,536 bases");
        self.gate_mut().take_swaps(&[(number, from, to)]);
        self.bases.replace(base, from, to);
        self.tree.excess[from.index()] -= 1;
        self.tree.excess[to.index()] += 1;
        if self.tree.excess[to.index()] == 0 {
            lacking.remove(at);
        }
        true
    }

    /// Finds a service in `lacking` that the base can hold in place of `from` without making
    /// anything worse. Finer domains around `from` come first.
    fn find_near(&self, base: usize, from: Place, lacking: &[Place]) -> Option<usize> {
        let bounds = &self.gate().bounds;
        let fits = |&at: &usize| {
            bounds.lets(from, lacking[at]) && self.bases.lets(base, from, lacking[at], self.caps)
        };
        bounds.around(from).find_map(|places| {
            let bound = |end: usize| lacking.partition_point(|place| place.index() < end);
            let (start, end) = (bound(places.start), bound(places.end));
            let count = end - start;
            // Consecutive bases start at services that are far apart.
            let first = base * MIXING;
            (0..count.min(TRIES)).map(|at| start + (first + at) % count).find(fits)
        })
    }

    /// Undoes paths that took loads beyond their bounds, the last first. If this isn't enough,
    /// undoes all paths since all loads were within their bounds.
    pub(super) fn go_back(&mut self) {
        let gate = self.gate.as_mut().expect("a limited plan has one");
        let mut since = std::mem::take(&mut gate.since);
        for path in since.iter_mut().rev() {
            if gate.bounds.are_kept() {
                return;
            }
            let beyond = gate.bounds.beyond;
            gate.shift_back(path);
            if gate.bounds.beyond < beyond && take_back(path, &mut self.bases, self.caps) {
                path.clear();
            } else {
                gate.shift(path);
            }
        }
        if !gate.bounds.are_kept() {
            for &(base, from, to) in since.iter().flatten().rev() {
                self.bases.replace(base as usize, to, from);
                gate.bounds.shift(to, from);
            }
        }
    }

    /// Makes the flow lead from the current loads to their bands.
    pub(super) fn aim_at_bands(&mut self) {
        let Gate { bounds, bands, total, .. } = self.gate();
        let tree = LoadTree::new(bands.clone(), bounds.loads(self.caps.places()), *total);
        self.aim_at(tree);
    }

    /// Makes the flow lead from the current loads to their bounds.
    pub(super) fn aim_at_bounds(&mut self) {
        self.aim_at(self.gate().bounds.tree(self.caps.places()));
    }

    fn aim_at(&mut self, tree: LoadTree) {
        self.tree = tree;
        // Repairs don't update the bases by service.
        self.holders = None;
    }

    pub(super) fn gate(&self) -> &Gate {
        self.gate.as_ref().expect("a limited plan has one")
    }

    pub(super) fn gate_mut(&mut self) -> &mut Gate {
        self.gate.as_mut().expect("a limited plan has one")
    }
}
