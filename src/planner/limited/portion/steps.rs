//! Divides the complete plan into steps, of which a limited plan can take any.
//!
//! The swaps of a base are its [pairs](crate::planner::pairing), so it is safe after any of them.
//!
//! If the complete plan has to crowd bases, these come first among equally urgent ones. A later
//! plan would choose anew, and could crowd bases in other domains too. And the operator gets the
//! warning at the start of a series, not at its end.

use std::iter;
use std::ops::Range;

use crate::planner::flow::{Bases, Changed};
use crate::planner::limited::draft::{Draft, Repair};
use crate::planner::limited::invalid::{are_valid_together, narrow};
use crate::planner::pairing::{Exchange, Pairing};
use crate::planner::task::Task;
use crate::proof::Role;
use crate::util::{Place, TaskIndex};

/// A base gets one service in place of another. There can be a swap and a step for each replica of
/// the mapping, so both are small.
#[derive(Debug, Clone, Copy)]
pub(super) struct Swap {
    base: u16,
    pub(super) from: Place,
    pub(super) to: Place,
}

/// Swaps of one base that are made together: those that repair it, or a single other swap.
#[derive(Debug, Clone)]
pub(super) struct Step {
    base: u16,
    /// A range of [`Steps::swaps`].
    swaps: Range<u32>,
    moves: u16,
    pub(super) repair: Option<Repair>,
    /// Steps of one rank are equally urgent.
    pub(super) rank: u32,
}

impl Step {
    pub(super) fn base(&self) -> usize {
        self.base.into()
    }

    pub(super) fn moves(&self) -> usize {
        self.moves.into()
    }
}

/// An index of a step or a swap, or a rank, in half the space.
pub(super) fn compact(number: usize) -> u32 {
    u32::try_from(number).expect("a mapping has fewer than 2^32 replicas")
}

/// The steps of the complete plan.
#[derive(Debug, Default)]
pub(super) struct Steps {
    /// The repairs by danger and by rank, and then the other steps by [`Turn`].
    pub(super) list: Vec<Step>,
    /// A service whose load doesn't count, such as a drained one, is [`Place::NONE`] here.
    pub(super) swaps: Vec<Swap>,
}

/// When a step that only balances the loads is taken. Within a turn, the order is random.
#[derive(Clone, Copy)]
enum Turn {
    Crowding,
    Uncrowding,
    /// One swap of each base, since a second swap needs a second wave.
    First,
    Further,
}

impl Steps {
    /// The steps from a new draft to the `complete` flow.
    pub(super) fn new(task: &Task<'_>, draft: &mut Draft<'_>, complete: &Bases<'_>) -> Self {
        let mut steps = Self::default();
        let mut turns = [const { Vec::new() }; 4];
        let mut finder = SwapFinder::new(task, complete);

        let is_crowding = complete.crowding(task.even());
        let urgency = |repair: &Repair| {
            let invalid = draft.base_of(*repair);
            (invalid.danger(), invalid.rank(), !is_crowding[usize::from(invalid.base)])
        };
        let mut repairs = draft.pending(|base| Some(base.needed));
        repairs.sort_by_key(urgency);
        let ranks = repairs.chunk_by(|a, b| urgency(a) == urgency(b)).enumerate();
        for (rank, &repair) in ranks.flat_map(|(rank, equals)| iter::repeat(rank).zip(equals)) {
            let base = usize::from(draft.base_of(repair).base);
            let start = steps.swaps.len();
            finder.add_swaps(base, &mut steps.swaps);
            let end = start + finder.sort_repair_first(&mut steps.swaps[start..], repair);
            steps.push(base, start..end, Some(repair), rank);
            turns[Turn::Further as usize].extend(end..steps.swaps.len());
        }

        let solver = &mut draft.solver;
        for base in solver.random.order(complete.changed.len()) {
            // An invalid base has an empty row.
            let row = solver.bases.row(base);
            if !complete.is_changed(base) || row.iter().all(|place| place.is_none()) {
                continue;
            }
            let start = steps.swaps.len();
            finder.add_swaps(base, &mut steps.swaps);
            let first = start + solver.random.below(steps.swaps.len() - start);
            for (index, &Swap { from, to, .. }) in steps.swaps.iter().enumerate().skip(start) {
                let is_crowded = solver.even.is_some_and(|even| even.is_crowded(row, from));
                let turn = if is_crowding[base] {
                    Turn::Crowding
                } else if is_crowded && solver.keeps_even_caps(base, from, to) {
                    Turn::Uncrowding
                } else if index == first {
                    Turn::First
                } else {
                    Turn::Further
                };
                turns[turn as usize].push(index);
            }
        }

        steps.swaps.shrink_to_fit();
        steps.list.reserve_exact(turns.iter().map(Vec::len).sum());
        for (rank, turn) in turns.into_iter().enumerate() {
            for index in turn {
                steps.push(steps.swaps[index].base.into(), index..index + 1, None, rank);
            }
        }
        steps
    }

    #[inline]
    fn push(&mut self, base: usize, swaps: Range<usize>, repair: Option<Repair>, rank: usize) {
        let moves = self.swaps[swaps.clone()].iter().filter(|swap| swap.to.is_some()).count();
        self.list.push(Step {
            base: narrow(base),
            swaps: compact(swaps.start)..compact(swaps.end),
            moves: narrow(moves),
            repair,
            rank: compact(rank),
        });
    }

    pub(super) fn swaps_of(&self, step: &Step) -> &[Swap] {
        &self.swaps[step.swaps.start as usize..step.swaps.end as usize]
    }

    pub(super) fn receivers(&self, step: &Step) -> impl Iterator<Item = Place> {
        self.swaps_of(step).iter().map(|swap| swap.to).filter(|to| to.is_some())
    }

    /// The row of a base after its repair, and before its other steps.
    pub(super) fn repaired_row(&self, repair: &Step, complete: &Bases<'_>) -> Vec<Place> {
        let later = self.swaps[repair.swaps.end as usize..].iter();
        without(complete.row(repair.base()), later.take_while(|swap| swap.base == repair.base))
    }
}

/// Finds the swaps of one base after the other.
struct SwapFinder<'a> {
    task: &'a Task<'a>,
    complete: &'a Bases<'a>,
    pairing: Pairing<'a>,
    /// The services of the current base that have no partner yet.
    lost: Vec<TaskIndex>,
    gained: Vec<TaskIndex>,
    pairs: Vec<Exchange>,
}

impl<'a> SwapFinder<'a> {
    fn new(task: &'a Task<'a>, complete: &'a Bases<'a>) -> Self {
        let pairing = Pairing::new(&task.topology);
        Self { task, complete, pairing, lost: Vec::new(), gained: Vec::new(), pairs: Vec::new() }
    }

    fn add_swaps(&mut self, base: usize, swaps: &mut Vec<Swap>) {
        let Self { task, complete, pairing, lost, gained, pairs } = self;
        let row = complete.row(base);
        let mut add = |from, to| swaps.push(swap_of(task, base, from, to));
        if let Changed::Cell(cell) = complete.changed[base] {
            let cell = usize::from(cell);
            if complete.before.differs(base, cell, row[cell]) {
                add(complete.before.place(base, cell), row[cell]);
            }
            return;
        }

        let known = complete.before.places(base).filter(|old| old.index() < task.caps.places());
        lost.extend(known.filter(|old| !row.contains(old)).map(TaskIndex::from));
        let new = row.iter().filter(|&&new| new.is_some() && complete.cost(base, new) == 1);
        gained.extend(new.copied().map(TaskIndex::from));
        pairing.pair_all(lost, gained, pairs);
        for Exchange { old, new } in pairs.drain(..) {
            add(task.ids.place(old), task.ids.place(new));
        }
    }

    /// Puts the swaps that repair a base before its other swaps, and returns their number. If the
    /// replacement of its lacking replicas doesn't make the base valid, it needs all its swaps.
    fn sort_repair_first(&self, swaps: &mut [Swap], repair: Repair) -> usize {
        let is_optional = |swap: &Swap| swap.from.is_some() && swap.to.is_some();
        swaps.sort_by_key(is_optional);
        let (forced, optional) = swaps.split_at(swaps.partition_point(|swap| !is_optional(swap)));
        let moves = forced.iter().filter(|swap| swap.to.is_some()).count();
        if optional.is_empty() || moves != usize::from(repair.moves) {
            return swaps.len();
        }
        let mut row = without(self.complete.row(optional[0].base.into()), optional.iter());
        row.retain(|place| place.is_some());
        if are_valid_together(self.task, &row) { forced.len() } else { swaps.len() }
    }
}

/// The swap for a move of the complete flow. It has a source only if that replica could stay.
#[inline]
fn swap_of(task: &Task<'_>, base: usize, from: Place, to: Place) -> Swap {
    let is_own = from.is_some() && task.roles.role(from.into()) == Role::Own;
    Swap { base: narrow(base), from: if is_own { from } else { Place::NONE }, to }
}

/// A row of the complete flow, in which some swaps are undone.
fn without<'s>(row: &[Place], swaps: impl Iterator<Item = &'s Swap>) -> Vec<Place> {
    let mut row = row.to_vec();
    for swap in swaps {
        if let Some(cell) = row.iter_mut().find(|cell| **cell == swap.to) {
            *cell = swap.from;
        }
    }
    row
}
