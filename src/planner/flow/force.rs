//! Repairs bases even if this takes loads beyond their bounds, and makes room afterwards.
//!
//! The shortest paths bring the loads back. Paths that exchange one newcomer for another cost nothing
//! and come first. Then, while moves are left, replicas of other bases move to make room. If this
//! isn't enough, some repairs are undone, and others are tried with their moves.

use std::collections::BTreeMap;

use super::bounds::Bounds;
use super::newcomers::State;
use super::repairs::{Repairs, Wanted};
use super::solve::Solver;
use crate::planner::waiver::Waiver;
use crate::util::Place;

/// Loads count as near their bounds if at most 1 in this many new replicas is beyond them.
const NEARLY: usize = 64;

/// The state to return to if repairs fail.
#[derive(Debug)]
struct Snapshot {
    rows: Vec<Place>,
    waivers: BTreeMap<usize, Waiver>,
    bounds: Bounds,
    newcomers: Vec<Option<u16>>,
    moves_left: usize,
}

impl Solver<'_> {
    /// Repairs the first bases for which there are moves, and removes them from `wanted`.
    ///
    /// Does nothing if other bases would have to move for this. It also does nothing if loads get far
    /// beyond their bounds and some bases are left, since these may be a better choice.
    pub(super) fn force_all(&mut self, repairs: &mut Repairs<'_>, wanted: &mut Vec<Wanted>) {
        let before = self.snapshot(repairs);
        self.repair_directly(repairs, wanted);
        let open = |repairs: &Repairs<'_>| -> Vec<_> {
            wanted.iter().copied().filter(|&it| repairs.is_open(it)).collect()
        };
        let mut rest = open(repairs);
        if repairs.can_afford_any(&rest) {
            self.aim_at_bands();
            self.force(repairs, &rest);
            rest = open(repairs);
        }
        let beyond = usize::try_from(self.gate().bounds.beyond).unwrap_or(usize::MAX);
        let is_near = beyond <= before.moves_left.saturating_sub(repairs.moves_left) / NEARLY;
        if beyond > 0 && (is_near || rest.is_empty()) {
            self.make_room(0);
        }
        if self.gate().bounds.are_kept() {
            *wanted = rest;
        } else {
            self.return_to(repairs, before);
        }
    }

    /// Repairs bases even if this takes loads beyond their bounds, and then makes room. If this
    /// fails for all together, tries each half.
    pub(super) fn force_some(
        &mut self,
        repairs: &mut Repairs<'_>,
        wanted: &[Wanted],
        may_move_others: bool,
        tries: &mut usize,
    ) {
        let is_affordable = |it: &&Wanted| repairs.price(**it) <= repairs.moves_left;
        let Some(first) = wanted.iter().position(|it| is_affordable(&it)) else { return };
        let wanted = &wanted[first..];
        if *tries == 0 {
            return repairs.refused.extend(wanted);
        }
        *tries -= 1;
        let before = self.snapshot(repairs);
        let (mut forced, mut others) = self.force(repairs, wanted);
        let count = forced.len();
        let made = self.make_room(if may_move_others { repairs.moves_left } else { 0 });
        repairs.moves_left -= made;
        if !may_move_others {
            others.extend(self.undo_beyond(repairs, &mut forced));
        }
        let is_kept = self.gate().bounds.are_kept() && !forced.is_empty();
        if is_kept {
            repairs.has_moved_others |= made > 0;
        } else {
            self.return_to(repairs, before);
        }
        self.aim_at_bands();
        if is_kept {
            self.force_some(repairs, &others, may_move_others, tries);
        } else if count <= 1 {
            repairs.refused.push_back(wanted[0]);
            self.force_some(repairs, &wanted[1..], may_move_others, tries);
        } else {
            let (some, others) = wanted.split_at(count / 2);
            self.force_some(repairs, some, may_move_others, tries);
            self.force_some(repairs, others, may_move_others, tries);
        }
    }

    /// Repairs bases as far as there are moves, even if loads get worse. Returns the former state
    /// of each repaired base, and the bases for which there are not enough moves.
    fn force(
        &mut self,
        repairs: &mut Repairs<'_>,
        wanted: &[Wanted],
    ) -> (Vec<(Wanted, State)>, Vec<Wanted>) {
        let (mut forced, mut others) = (Vec::new(), Vec::new());
        repairs.choices = self.choices();
        for &wanted in wanted {
            if repairs.price(wanted) > repairs.moves_left {
                others.push(wanted);
                continue;
            }
            let before = self.change(repairs, wanted);
            if self.has(repairs, wanted) {
                forced.push((wanted, before));
            } else {
                self.put(repairs, wanted.0, before);
            }
        }
        (forced, others)
    }

    /// Undoes repairs until all loads are within their bounds. Returns the undone ones.
    fn undo_beyond(
        &mut self,
        repairs: &mut Repairs<'_>,
        forced: &mut Vec<(Wanted, State)>,
    ) -> Vec<Wanted> {
        let (mut undone, mut undo_count) = (Vec::new(), 1);
        while !self.gate().bounds.are_kept() && !forced.is_empty() {
            let before = undone.len();
            self.undo_some(repairs, forced, &mut undone);
            if undone.len() == before {
                // No single one helps, so undo the last ones.
                for (wanted, state) in forced.drain(forced.len().saturating_sub(undo_count)..) {
                    self.put(repairs, wanted.0, state);
                    undone.push(wanted);
                }
                undo_count *= 2;
            }
            self.make_room(0);
        }
        undone
    }

    /// Undoes repairs that took loads beyond their bounds, the last first. Stops after as many as
    /// there are replicas beyond the bounds.
    fn undo_some(
        &mut self,
        repairs: &mut Repairs<'_>,
        forced: &mut Vec<(Wanted, State)>,
        undone: &mut Vec<Wanted>,
    ) {
        let (mut left, mut kept) = (self.tree.beyond(), Vec::new());
        while left > 0
            && let Some((wanted, state)) = forced.pop()
        {
            let beyond = self.gate().bounds.beyond;
            let now = self.put(repairs, wanted.0, state);
            if self.gate().bounds.beyond < beyond {
                undone.push(wanted);
                left -= 1;
            } else {
                kept.push((wanted, self.put(repairs, wanted.0, now)));
            }
        }
        forced.extend(kept.into_iter().rev());
    }

    fn snapshot(&self, repairs: &Repairs<'_>) -> Snapshot {
        Snapshot {
            rows: self.bases.rows.clone(),
            waivers: self.bases.waivers.clone(),
            bounds: self.gate().bounds.clone(),
            newcomers: repairs.list.iter().map(|repair| repair.newcomers).collect(),
            moves_left: repairs.moves_left,
        }
    }

    fn return_to(&mut self, repairs: &mut Repairs<'_>, before: Snapshot) {
        self.bases.rows = before.rows;
        self.bases.waivers = before.waivers;
        self.gate_mut().bounds = before.bounds;
        for (repair, newcomers) in repairs.list.iter_mut().zip(before.newcomers) {
            repair.newcomers = newcomers;
        }
        repairs.moves_left = before.moves_left;
    }

    /// Brings loads back within their bounds along the shortest paths, by at most `moves` moves.
    /// Returns the number of moves.
    fn make_room(&mut self, moves: usize) -> usize {
        self.aim_at_bounds();
        let (mut left, mut price) = (moves, 0);
        while self.has_source() {
            if self.find_layers() {
                self.gate_mut().paths_left = left.checked_div(price).unwrap_or(usize::MAX);
                let before = self.tree.beyond();
                self.take_paths();
                let taken = before - self.tree.beyond();
                if taken == 0 {
                    break;
                }
                left -= taken * price;
                continue;
            }
            let Some(step) = (price < left).then(|| self.least_step()).flatten() else { break };
            price = price.saturating_add(usize::try_from(step).expect("above 0"));
            if price > left {
                break;
            }
            self.raise_by(step);
        }
        // The repairs can't be undone path by path.
        self.gate_mut().since.clear();
        moves - left
    }
}
