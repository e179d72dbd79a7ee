//! Spreads moves over more bases. If a base has several moves, a base without one takes one over,
//! if possible.
//!
//! Suppose that a base moves from `s` to `t` and has another move. It gives up the move to `t`.
//! Another base that holds `s` and has no move makes it instead. Loads and cost stay the same, so
//! the flow stays optimal. Finding the fewest bases with several moves isn't a flow problem. This
//! is one pass, without a guarantee.

use super::changed::Changed;
use super::solve::Solver;
use crate::util::Place;

/// The maximum number of bases with several moves that a base without one looks at, for each of its
/// services.
const GIVERS_TRIED: usize = 16;

impl Solver<'_> {
    pub(super) fn spread_second_moves(&mut self) {
        if !self.bases.is_any_changed {
            return;
        }
        let bases = 0..self.bases.changed.len();
        let Some(first) = bases.clone().find(|&base| self.is_without_move(base)) else { return };
        let mut givers = self.givers();
        if givers.is_empty() {
            return;
        }
        for base in bases.skip(first) {
            if self.is_without_move(base) {
                self.take_one(base, &mut givers);
            }
        }
    }

    #[inline]
    fn is_without_move(&self, base: usize) -> bool {
        match self.bases.changed[base] {
            Changed::Nowhere => true,
            Changed::Cell(_) => false,
            Changed::Anywhere => self.bases.moves(base) == 0,
        }
    }

    /// The bases with several moves, by each service that they gave up. Empty if there are none.
    fn givers(&self) -> Vec<Vec<u32>> {
        let mut givers = Vec::new();
        if self.bases.are_all_fixed() {
            return givers;
        }
        for (base, &changed) in (0_u32..).zip(&self.bases.changed) {
            let index = base as usize;
            if changed == Changed::Anywhere && self.has_several(index) {
                for from in self.bases.own(index).filter(|&own| !self.bases.holds(index, own)) {
                    givers.resize(self.caps.places(), Vec::new());
                    givers[from.index()].push(base);
                }
            }
        }
        givers
    }

    fn has_several(&self, base: usize) -> bool {
        self.bases.moves(base) > 1
    }

    /// Lets a base without a move take one over, if possible.
    fn take_one(&mut self, base: usize, givers: &mut [Vec<u32>]) {
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            let Some(givers) = givers.get_mut(from.index()) else { continue };
            for at in (givers.len().saturating_sub(GIVERS_TRIED)..givers.len()).rev() {
                let giver = givers[at] as usize;
                if !self.has_several(giver) || self.bases.holds(giver, from) {
                    givers.swap_remove(at);
                } else if self.take_over(base, giver, from) {
                    givers.swap_remove(at);
                    return;
                }
            }
        }
    }

    /// Lets a base take over a move away from `from`, if both bases then keep the even caps.
    ///
    /// The new service must not have held the base before the plan. Otherwise the giver would save
    /// a move and the base would have none, and the flow would cost less than the minimum.
    fn take_over(&mut self, base: usize, giver: usize, from: Place) -> bool {
        for cell in 0..self.bases.width {
            let to = self.bases.row(giver)[cell];
            let takes = self.bases.before.is_new(giver, cell, to)
                && self.keeps_even_caps(base, from, to)
                && self.keeps_even_caps(giver, to, from);
            if takes {
                self.bases.set(giver, cell, from);
                self.bases.replace(base, from, to);
                return true;
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Bases, Before, LoadTree, Node, NodeSpec, Random, Ties};
    use super::*;
    use crate::cluster::Rules;
    use crate::planner::tests::{caps_in, cluster};
    use crate::util::Name;

    /// The services of each base after the pass. Each base has two services before the plan, and
    /// two after the flow. Services are on the given hosts, which ascend.
    fn spread(hosts: &[&str], bases: &[([usize; 2], [usize; 2])]) -> Vec<[usize; 2]> {
        let topology = cluster(hosts.iter().enumerate().map(|(n, host)| format!("{host}.v{n}")));
        let rules = Rules::new(2).unwrap().min_dist("2".parse().unwrap());
        let caps = caps_in(&topology, rules);
        let table: Vec<_> = bases.iter().flat_map(|(before, _)| before.map(Name::new)).collect();
        let own: Vec<_> = Place::all(hosts.len()).collect();
        let ids: Vec<_> = own.iter().map(|&place| place.into()).collect();
        let before = Before { table: &table, width: 2, ids: &ids, own: &own, fixed: &[] };
        let mut held = Bases::new(2, before, bases.len());
        for (base, (before, now)) in bases.iter().enumerate() {
            held.row_mut(base).copy_from_slice(&before.map(Place::new));
            for cell in (0..2).filter(|&cell| before[cell] != now[cell]) {
                held.set(base, cell, Place::new(now[cell]));
            }
        }
        let root = NodeSpec { parent: Node::NONE, low: 0, high: 0, weight: 0 };
        let tree = LoadTree::new(vec![root; hosts.len() + 1], &vec![0; hosts.len()], 0);
        let mut solver = Solver::new(
            &caps,
            Ties { even: None, floors: &[], random: Random::new(0..0) },
            held,
            tree,
            Vec::new(),
        );
        solver.spread_second_moves();
        let row = |base| <[Place; 2]>::try_from(solver.bases.row(base)).unwrap();
        (0..bases.len()).map(|base| row(base).map(Place::index)).collect()
    }

    const APART: [&str; 6] = ["h0", "h1", "h2", "h3", "h4", "h5"];

    #[test]
    fn a_base_without_a_move_takes_one_over() {
        let bases = [([0, 1], [2, 3]), ([0, 4], [0, 4])];
        assert_eq!(spread(&APART, &bases), [[0, 3], [2, 4]]);
        let bases = [([0, 1], [2, 3]), ([4, 1], [4, 1]), ([0, 5], [0, 5])];
        assert_eq!(spread(&APART, &bases), [[1, 3], [4, 2], [0, 5]], "the giver keeps one");
    }

    #[test]
    fn nobody_takes_over_what_the_rules_forbid() {
        // 3 is on the same host as 2. So the base can get 4, but not 2.
        let bases = [([0, 1], [2, 4]), ([0, 3], [0, 3])];
        assert_eq!(spread(&["h0", "h1", "h2", "h2", "h3"], &bases), [[2, 0], [4, 3]]);
        // If the giver gets 0 back, it can't keep 1 on the same host.
        let bases = [([2, 0], [3, 1]), ([0, 4], [0, 4])];
        assert_eq!(spread(&["h0", "h0", "h1", "h2", "h3"], &bases), [[3, 0], [1, 4]]);
        // A base can't get a service that it already has.
        let bases = [([0, 1], [2, 3]), ([0, 2], [0, 2]), ([1, 3], [1, 3])];
        assert_eq!(spread(&APART, &bases), [[2, 0], [3, 2], [1, 3]]);
    }

    #[test]
    fn only_a_base_with_several_moves_gives_and_only_one_without_takes() {
        let bases = [([0, 1], [2, 1]), ([0, 4], [0, 4])];
        assert_eq!(spread(&APART, &bases), [[2, 1], [0, 4]]);
        let bases = [([0, 1], [2, 3]), ([0, 4], [0, 5])];
        assert_eq!(spread(&APART, &bases), [[2, 3], [0, 5]]);
    }
}
