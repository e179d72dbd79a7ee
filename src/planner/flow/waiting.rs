//! Among the flows of minimum cost, finds one that changes few waiting bases.
//!
//! A base is *waiting* if it keeps a replica on a service that is down. A run can't change it.
//!
//! [Direct moves](super::direct) skip these bases, except to spread them. Under each kind of caps,
//! paths use them only when no other path is left. But such a path can be needless, if longer ones
//! at a later price do the same. So, when the flow is complete:
//!
//! 1. Waiting bases take their moves back, where this has a reduced cost of 0 and keeps their spread.
//! 2. Paths of tight arcs restore the loads, those through other bases first.
//!
//! If a flow of minimum cost is as well spread and changes no waiting base, it differs from ours only
//! in tight arcs. Then step 1 takes all moves back, and step 2 needs no waiting base.

use super::solver::{CapKind, Solver};

impl Solver<'_> {
    /// Whether a run can't change a base.
    #[inline]
    pub(crate) fn is_waiting(&self, base: usize) -> bool {
        self.waiting.get(base) == Some(&true)
    }

    /// The values of `spares_waiting` that paths try in turn.
    pub(crate) const fn sparing_turns(&self) -> &'static [bool] {
        if self.waiting.is_empty() { &[false] } else { &[true, false] }
    }

    /// Runs the steps at the top of this file.
    pub(super) fn spare_waiting_bases(&mut self) {
        let mut is_any_taken_back = false;
        for base in 0..self.waiting.len() {
            while self.waiting[base] && self.take_move_back(base) {
                is_any_taken_back = true;
            }
        }
        if is_any_taken_back {
            self.outdate_index();
            self.take_all_paths(&[CapKind::Floors, CapKind::Even, CapKind::Former, CapKind::Rules]);
        }
    }

    /// Step 1 for one move of a base. Returns whether there is such a move.
    fn take_move_back(&mut self, base: usize) -> bool {
        if !self.bases.is_changed(base) {
            return false;
        }
        for cell in 0..self.bases.width {
            let new = self.bases.row(base)[cell];
            if !self.bases.before.is_new(base, cell, new) {
                continue;
            }
            let price = self.vacancy(base, new).return_price();
            let is_free =
                |&own: &_| self.potential(own) == price && self.keeps_spread(base, new, own);
            let Some(own) = self.bases.lost(base).find(is_free) else { continue };
            self.bases.set(base, cell, own);
            self.tree.excess[new.index()] -= 1;
            self.tree.excess[own.index()] += 1;
            return true;
        }
        false
    }
}
