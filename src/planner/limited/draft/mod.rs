//! A limited plan under construction: its bases, its loads, and the moves that it has left.
//!
//! Until its repair starts, an invalid base has an empty row. So no path passes through it.
//!
//! This file has the state of a draft, and the ways back to an earlier state. [`repairs`] gives
//! invalid bases their new services, which it takes from the [`candidates`]. [`paths`] then
//! correct the loads.

mod candidates;
mod paths;
mod repairs;

pub(super) use self::paths::{End, ExtraMoves, Target};

use std::cmp::Reverse;
use std::rc::Rc;

use self::candidates::Candidates;
use super::MoveLimits;
use super::invalid::{InvalidBase, UP_RANKS};
use super::loads::Loads;
use crate::cluster::Level;
use crate::mapping::Danger;
use crate::planner::flow::{Bases, CapKind, Changed, Solver, Swap};
use crate::planner::room::{Waiver, Waivers};
use crate::planner::task::Task;
use crate::util::Place;

/// A limited plan under construction.
#[derive(Debug)]
pub(super) struct Draft<'a> {
    task: &'a Task<'a>,
    pub(super) solver: Solver<'a>,
    pub(super) loads: Loads,
    pub(super) max_moves: usize,
    pub(super) moves_left: usize,
    /// The bases that break rules before the plan, ascending by the moves that they need.
    pub(super) invalid: Vec<InvalidBase>,
    /// The services that each base keeps within the rules, as a table of all bases.
    kept: Vec<Place>,
    /// The rules that bases waive even in the complete plan.
    pub(super) waivers: Waivers,
    candidates: Candidates,
}

/// A complete or partial repair of an invalid base.
#[derive(Debug, Clone, Copy)]
pub(super) struct Repair {
    /// The index of the base in [`Draft::invalid`].
    index: u16,
    /// The number of moves that the base should have afterwards.
    pub(super) moves: u16,
}

/// The repairs that a plan leaves undone. Less is better, and an earlier field outweighs all later
/// fields.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unrepaired {
    /// The number of bases whose quorum is not restored.
    pub(super) without_quorum: usize,
    /// The number of other bases with replicas that are down, by their number of replicas up.
    pub(super) endangered: [usize; UP_RANKS],
    /// The number of other bases that one loss destroys, by its level, the finest first.
    pub(super) confined: [usize; Level::ALL.len()],
    /// The number of invalid bases that the complete plan makes valid.
    pub(super) invalid: usize,
    /// The number of bases that are not completely repaired.
    pub(super) incomplete: usize,
    /// The number of moves that these bases still need.
    pub(super) moves: usize,
}

/// The state of a whole draft, to which it can return.
#[derive(Debug)]
pub(super) struct Snapshot {
    rows: Vec<Place>,
    waivers: Waivers,
    loads: Loads,
    /// [`InvalidBase::moves`] of each invalid base.
    moves: Vec<Option<u16>>,
    moves_left: usize,
}

/// The state of one invalid base. The default is its state before the plan.
#[derive(Debug, Default)]
pub(super) struct BaseState {
    /// `None` until its repair starts. The row is then ignored.
    moves: Option<u16>,
    row: Vec<Place>,
    waiver: Option<Rc<Waiver>>,
}

/// The caps that repairs and their paths try in turn.
const fn cap_kinds(solver: &Solver<'_>) -> &'static [CapKind] {
    if solver.even.is_some() { &[CapKind::Even, CapKind::Rules] } else { &[CapKind::Rules] }
}

impl<'a> Draft<'a> {
    /// Finds the invalid bases. None of them is repaired yet.
    pub(super) fn new(
        task: &'a Task<'a>,
        mut solver: Solver<'a>,
        loads: Loads,
        limits: MoveLimits,
    ) -> Self {
        solver.max_moves_per_base = limits.per_base;
        let max_moves = limits.total(task.mapping.num_bases());

        let invalid = InvalidBase::list(task, &mut solver);
        // Without invalid bases, nothing reads this table.
        let kept = if invalid.is_empty() { Vec::new() } else { solver.bases.rows.clone() };
        for invalid_base in &invalid {
            solver.bases.row_mut(invalid_base.base.into()).fill(Place::NONE);
        }
        Self {
            task,
            waivers: solver.bases.waivers.clone(),
            solver,
            loads,
            max_moves,
            moves_left: max_moves,
            invalid,
            kept,
            candidates: Candidates::default(),
        }
    }

    /// The bases of the plan. Those whose repair has not started count as unchanged.
    pub(super) fn into_bases(self) -> Bases<'a> {
        let mut bases = self.solver.bases;
        for invalid in &self.invalid {
            if invalid.moves.is_none() {
                bases.changed[usize::from(invalid.base)] = Changed::Nowhere;
            }
        }
        bases
    }

    pub(super) fn unrepaired(&self) -> Unrepaired {
        let mut unrepaired = Unrepaired::default();
        for base in &self.invalid {
            if base.moves == Some(base.needed) {
                continue;
            }
            match base.danger() {
                Danger::NoQuorum { .. } => unrepaired.without_quorum += 1,
                Danger::ReplicasDown { up } => unrepaired.endangered[up.min(UP_RANKS - 1)] += 1,
                Danger::Confined(Reverse(level)) => {
                    unrepaired.confined[Level::Volume as usize - level as usize] += 1;
                }
                Danger::NoReplicaUp | Danger::None => {}
            }
            if base.can_be_valid {
                unrepaired.invalid += 1;
            }
            unrepaired.incomplete += 1;
            unrepaired.moves += usize::from(base.needed - base.moves.unwrap_or(0));
        }
        unrepaired
    }

    /// The bases that further moves would make safer.
    pub(super) fn endangered(&self) -> impl Iterator<Item = &InvalidBase> + Clone {
        self.invalid.iter().filter(|base| base.danger() != Danger::None)
    }

    /// Whether a base is still in danger, although not all moves went to bases in as much danger.
    pub(super) fn has_passed_over_danger(&self) -> bool {
        let Some(worst) = self.endangered().map(InvalidBase::danger).min() else { return false };
        let urgent_moves = self.invalid.iter().map(|base| self.urgent_moves(base, worst));
        urgent_moves.sum::<usize>() < self.max_moves
    }

    /// The number of moves that a base has got while it was in at least this danger.
    fn urgent_moves(&self, base: &InvalidBase, danger: Danger) -> usize {
        let moves = 0..base.moves.unwrap_or(0);
        moves.filter(|&earlier| self.danger_of_move(base, earlier) <= danger).count()
    }

    /// The danger of a base at its move after `earlier` ones. Moves that are made together are all
    /// as urgent as their first.
    fn danger_of_move(&self, base: &InvalidBase, earlier: u16) -> Danger {
        let is_together = earlier < base.down && self.replaces_together(base);
        let moves = if is_together { earlier.min(base.for_quorum.unwrap_or(0)) } else { earlier };
        InvalidBase { moves: Some(moves), ..*base }.danger()
    }

    /// Whether the limits allow a base this many moves in one plan.
    fn fits_a_plan(&self, moves: u16) -> bool {
        usize::from(moves) <= self.max_moves.min(self.solver.max_moves_per_base)
    }

    /// Whether the replicas of a base that are down are replaced all at once, beyond those for its
    /// quorum. A run can't change a base that keeps one of them.
    pub(super) fn replaces_together(&self, base: &InvalidBase) -> bool {
        self.fits_a_plan(base.down)
    }

    /// Whether a base should get its moves together in the next plan, and not the last `moves` of this
    /// one. It would keep a replica that is down, or it needs more replicas: with 4, it can survive
    /// fewer losses than with 3 or 5.
    pub(super) fn comes_later(&self, base: &InvalidBase, moves: u16) -> bool {
        let grows = base.replicas < self.task.replicas && self.fits_a_plan(base.needed);
        let keeps_dead_peer = moves < base.down && self.replaces_together(base);
        (grows || keeps_dead_peer) && self.moves_left < self.max_moves
    }

    /// Whether each base that is still invalid has the wanted number of replicas up.
    pub(super) fn can_repairs_wait(&self) -> bool {
        self.invalid.iter().all(|base| base.has_moves(base.needed) || base.up >= self.task.replicas)
    }

    /// The services that a base keeps within the rules.
    pub(super) fn kept(&self, base: usize) -> &[Place] {
        let width = self.solver.bases.width;
        &self.kept[base * width..][..width]
    }

    /// Makes the solver look for paths that bring the loads into their bands.
    fn aim_at_bands(&mut self) {
        self.solver.set_tree(self.loads.tree_to_bands());
    }

    /// Moves a replica of a valid base from an own service to a new one.
    pub(super) fn make_move(&mut self, Swap { base, from, to }: Swap) {
        self.solver.bases.replace(base, from, to);
        self.loads.shift(from, to);
        self.moves_left -= 1;
    }

    #[inline]
    pub(super) fn base_of(&self, repair: Repair) -> InvalidBase {
        self.invalid[usize::from(repair.index)]
    }

    /// Whether a repair is still to be done.
    pub(super) fn is_pending(&self, repair: Repair) -> bool {
        !self.base_of(repair).has_moves(repair.moves)
    }

    /// The number of additional moves that a repair takes.
    pub(super) fn price(&self, repair: Repair) -> usize {
        let InvalidBase { base, moves, .. } = self.base_of(repair);
        // A path can give a partly repaired base an own service back, which frees a move.
        let still_spent = |moves: u16| self.solver.bases.moves(base.into()).min(moves.into());
        usize::from(repair.moves).saturating_sub(moves.map_or(0, still_spent))
    }

    pub(super) fn can_afford(&self, repair: Repair) -> bool {
        self.price(repair) <= self.moves_left
    }

    /// The number of repairs at the start of a list for which there are moves.
    pub(super) fn count_affordable(&self, repairs: &[Repair]) -> usize {
        let mut moves_left = self.moves_left;
        for (count, &repair) in repairs.iter().enumerate() {
            let price = self.price(repair);
            if price > moves_left {
                return count;
            }
            moves_left -= price;
        }
        repairs.len()
    }

    /// The pending repairs that the limits allow, the cheapest first. `wanted_moves` returns the
    /// number of moves that a base should have, or `None` to leave the base out.
    pub(super) fn pending(
        &self,
        wanted_moves: impl Fn(&InvalidBase) -> Option<u16>,
    ) -> Vec<Repair> {
        let mut repairs = Vec::new();
        for (index, base) in self.invalid.iter().enumerate() {
            let Some(moves) = wanted_moves(base) else { continue };
            if base.has_moves(moves) || usize::from(moves) > self.solver.max_moves_per_base {
                continue;
            }
            let index = u16::try_from(index).expect("bases have 16 bits");
            let repair = Repair { index, moves };
            if self.can_afford(repair) {
                repairs.push(repair);
            }
        }
        // The sort is stable, so repairs with the same price stay in the order of their ranks.
        repairs.sort_by_key(|&repair| self.price(repair));
        repairs
    }

    /// Whether the base of a repair has too few replicas on services where they may stay.
    pub(super) fn lacks_replicas(&self, repair: Repair) -> bool {
        let counts = self.task.counts(self.base_of(repair).base.into());
        counts.all - counts.leaving < self.task.replicas.into()
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        Snapshot {
            rows: self.solver.bases.rows.clone(),
            waivers: self.solver.bases.waivers.clone(),
            loads: self.loads.clone(),
            moves: self.invalid.iter().map(|base| base.moves).collect(),
            moves_left: self.moves_left,
        }
    }

    pub(super) fn restore(&mut self, snapshot: Snapshot) {
        self.solver.bases.rows = snapshot.rows;
        self.solver.bases.waivers = snapshot.waivers;
        self.loads = snapshot.loads;
        self.moves_left = snapshot.moves_left;
        for (base, moves) in self.invalid.iter_mut().zip(snapshot.moves) {
            base.moves = moves;
        }
    }

    /// Returns a base to its state in a snapshot, if there are moves for that state. Returns the
    /// state that the base had.
    pub(super) fn undo(&mut self, repair: Repair, snapshot: &Snapshot) -> Option<BaseState> {
        let bases = &self.solver.bases;
        let base = usize::from(self.base_of(repair).base);
        let row = &snapshot.rows[base * bases.width..][..bases.width];
        let is_new = |place: Place| place.is_some() && bases.cost(base, place) == 1;
        let moves_in_snapshot = row.iter().filter(|&&place| is_new(place)).count();
        if moves_in_snapshot > self.moves_left + bases.moves(base) {
            return None;
        }

        let state = BaseState {
            moves: snapshot.moves[usize::from(repair.index)],
            row: row.to_vec(),
            waiver: snapshot.waivers.get(base).cloned(),
        };
        Some(self.swap_state(repair, state))
    }

    /// Sets the state of a base, and returns the state that it had.
    pub(super) fn swap_state(&mut self, repair: Repair, state: BaseState) -> BaseState {
        let former = self.take_state(repair);

        let invalid = &mut self.invalid[usize::from(repair.index)];
        let base = usize::from(invalid.base);
        invalid.moves = state.moves;
        if let Some(waiver) = state.waiver {
            self.solver.bases.waivers.insert(base, waiver);
        }
        if state.moves.is_some() {
            self.solver.bases.row_mut(base).copy_from_slice(&state.row);
            self.moves_left -= self.count_changes(base, 1);
        }
        former
    }

    /// Returns a base to its state before the plan, without a waiver. Returns the state that it
    /// had.
    fn take_state(&mut self, repair: Repair) -> BaseState {
        let invalid = &mut self.invalid[usize::from(repair.index)];
        let base = usize::from(invalid.base);
        let moves = invalid.moves.take();

        let mut row = Vec::new();
        if moves.is_some() {
            row.extend(self.solver.bases.row(base));
            self.moves_left += self.count_changes(base, -1);
            self.solver.bases.row_mut(base).fill(Place::NONE);
        }
        let waiver = self.solver.bases.waivers.remove(base);
        BaseState { moves, row, waiver }
    }

    /// Adds the changes of a base to the loads, or subtracts them if `sign` is -1. Returns the
    /// number of its moves.
    fn count_changes(&mut self, base: usize, sign: i64) -> usize {
        let Solver { bases, tree, .. } = &mut self.solver;
        if !bases.is_changed(base) {
            return 0;
        }
        let mut add_load = |place: Place, change: i64| {
            self.loads.add(place, change);
            tree.excess[place.index()] += change;
        };

        bases.lost(base).for_each(|place| add_load(place, -sign));
        let mut moves = 0;
        for (cell, &place) in bases.row(base).iter().enumerate() {
            if bases.before.is_new(base, cell, place) {
                add_load(place, sign);
                moves += 1;
            }
        }
        moves
    }
}
