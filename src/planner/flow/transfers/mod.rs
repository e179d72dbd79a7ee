//! Transfers moves from one base to another.
//!
//! Suppose that a base, the *giver*, moves from `s` to `t`. Then a base that holds `s` and has no
//! move can make this move instead. Loads and cost stay the same, so the flow stays optimal. Two
//! passes use this:
//!
//! - [`second_moves`] spreads the moves over more bases.
//! - [`pairs`] keeps two hosts from sharing too many bases.

mod pairs;
mod second_moves;

use super::copies::Copies;
use super::solver::Solver;
use crate::util::Place;

impl Solver<'_> {
    /// Whether a run can change `base`, and both bases keep their spread if `base` makes the move and
    /// `giver` undoes it.
    fn can_take_over(&self, base: usize, giver: usize, from: Place, to: Place) -> bool {
        !self.is_waiting(base)
            // Most givers have left a service because they had to, so this fails most often.
            && self.keeps_spread(giver, to, from)
            && self.keeps_spread(base, from, to)
    }

    /// The number of copies between sites that a change of a base adds: -1, 0 or 1.
    fn added_copies(&self, base: usize, from: Place, to: Place) -> isize {
        let sites = &self.caps.sites;
        if !self.saves_traffic || sites.domain(from) == sites.domain(to) {
            return 0;
        }
        Copies::new(&self.bases, base, self.caps).added_by(from, to)
    }
}
