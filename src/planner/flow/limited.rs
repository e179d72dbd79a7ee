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
//!    corrected are undone at the end. If this isn't possible, all later paths are undone too.
//! 4. The moves that this frees are spent on repairs that were refused, then on single moves that
//!    make nothing worse.

use super::bases::Bases;
use super::bounds::Bounds;
use super::changed::Changed;
use super::gate::{Gate, take_back};
use super::load_tree::LoadTree;
use super::move_limits::MoveLimits;
use super::repairs::Replicas;
use super::solve::{Keeping, Solver};

/// The state in which a flow stopped.
#[derive(Debug)]
pub(crate) struct Limited<'a> {
    pub(crate) bases: Bases<'a>,
    /// The number of moves that were counted. The plan can have slightly fewer.
    pub(crate) moves: usize,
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
        let most = limits.of(self.bases.changed.len());
        let mut repairs = self.repair(most, replicas);
        if !self.gate().bounds.are_kept() {
            return None;
        }
        self.balance(&mut repairs.moves_left);
        let potentials = self.tree.potential.clone();
        let goes_back = !self.gate().bounds.are_kept();
        if goes_back {
            self.go_back();
            repairs.moves_left = most - self.bases.needed().all;
        }
        self.repair_refused(&mut repairs);
        if goes_back {
            self.aim_at_bands();
            repairs.moves_left -= self.move_nearby(repairs.moves_left);
        }
        let broken = repairs.broken();
        let is_complete = broken[2] == 0;
        if is_complete {
            self.spread_second_moves();
        }
        // The potentials prove nothing if some bases may not move, or if bases moved to make room.
        // To undo such a move would have a negative cost.
        let is_free = limits.per_base >= self.bases.width && !repairs.has_moved_others;
        let potentials = (is_complete && is_free).then_some(potentials);
        let is_whole = is_complete && {
            self.aim_at_bands();
            !self.has_source()
        };
        // Bases that were not repaired stay as they are.
        for repair in repairs.list.iter().filter(|repair| repair.newcomers.is_none()) {
            self.bases.changed[repair.base()] = Changed::Nowhere;
        }
        Some(Limited {
            bases: self.bases,
            moves: most - repairs.moves_left,
            potentials,
            is_whole,
            broken,
        })
    }

    /// Moves misplaced replicas, the cheapest first, as long as there are moves `left`.
    fn balance(&mut self, left: &mut usize) {
        self.aim_at_bands();
        let mut price = 0;
        // Paths of cost 0 exchange the new services of repaired bases.
        let mut may_raise = self.follow_paths_within(usize::MAX);
        while may_raise && self.has_source() && price <= *left {
            let step = if price == 0 { Some(1) } else { self.least_step() };
            // If some bases may not move, there may be no further path.
            let Some(step) = step else { return };
            self.raise_by(step);
            price += usize::try_from(step).expect("potentials never fall");
            if price == 1 {
                *left -= self.move_nearby(*left);
            }
            let before = self.tree.beyond();
            may_raise = self.follow_paths_within(*left / price);
            *left -= price * (before - self.tree.beyond());
        }
    }

    /// Takes at most `most` paths of tight arcs. Those that make no load worse come first, and
    /// among them those that keep the even caps.
    ///
    /// Returns whether the last search reached no deficit. Only then may potentials be raised. A
    /// search can also find a path that can't be taken: one that moves a base twice, although the
    /// base has only one move left.
    fn follow_paths_within(&mut self, most: usize) -> bool {
        self.gate_mut().paths_left = most;
        let even = self.even.map(|_| (true, Keeping::EvenCaps));
        for (is_strict, keeping) in
            even.into_iter().chain([true, false].map(|it| (it, Keeping::Rules)))
        {
            (self.gate_mut().is_strict, self.keeping) = (is_strict, keeping);
            let mut beyond = usize::MAX;
            while self.tree.beyond() < beyond && self.has_source() && self.is_free() {
                beyond = self.tree.beyond();
                if self.find_layers() {
                    self.take_paths();
                } else if keeping == Keeping::Rules {
                    return true;
                }
            }
        }
        false
    }

    /// Undoes paths that took loads beyond their bounds, the last first. If this isn't enough,
    /// undoes all paths since all loads were within their bounds.
    fn go_back(&mut self) {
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
        self.outdate_holders();
    }

    pub(super) fn gate(&self) -> &Gate {
        self.gate.as_ref().expect("a limited plan has one")
    }

    pub(super) fn gate_mut(&mut self) -> &mut Gate {
        self.gate.as_mut().expect("a limited plan has one")
    }
}
