//! Spreads moves over more bases: a base with several moves gives one to a base without a move. That saves a
//! wave in about one of twenty small plans.
//!
//! The pass doesn't guarantee the fewest bases with several moves, since that isn't a flow problem.

use crate::planner::flow::bases::Changed;
use crate::planner::flow::solver::Solver;
use crate::util::Place;

/// The maximum number of givers that are tried for one replica.
const GIVERS_TRIED: usize = 16;

/// The bases with several moves.
#[derive(Default)]
struct Givers {
    /// For each service, the givers that left it. Empty if there are none.
    by_service: Vec<Vec<u32>>,
    /// For each base, its moves beyond the first. Each taker asks for these of many givers.
    spare_moves: Vec<usize>,
}

impl Solver<'_> {
    /// Transfers second moves to bases that have no move.
    pub(crate) fn spread_second_moves(&mut self) {
        if !self.bases.is_any_changed {
            return;
        }
        // If all bases have a move, the givers don't have to be listed.
        let bases = self.bases.changed.len();
        let Some(first_taker) = (0..bases).find(|&base| self.is_without_move(base)) else { return };
        let mut givers = self.givers();
        if givers.by_service.is_empty() {
            return;
        }

        for base in first_taker..bases {
            if self.is_without_move(base) {
                self.take_over_from_any(base, &mut givers);
            }
        }
    }

    /// Whether a base has no move. A base with one changed cell counts as moved, even if a path has
    /// undone the change.
    #[inline]
    fn is_without_move(&self, base: usize) -> bool {
        match self.bases.changed[base] {
            Changed::Nowhere => true,
            Changed::Cell(_) => false,
            Changed::Anywhere => self.bases.moves(base) == 0,
        }
    }

    fn givers(&self) -> Givers {
        let mut givers = Givers::default();
        // A giver has to return to an own service.
        if self.bases.are_all_fixed() {
            return givers;
        }
        for (base_number, &changed) in (0_u32..).zip(&self.bases.changed) {
            let base = base_number as usize;
            let moves = if changed == Changed::Anywhere { self.bases.moves(base) } else { 0 };
            if moves < 2 {
                continue;
            }
            // The lists are created for the first giver.
            givers.by_service.resize(self.caps.places(), Vec::new());
            givers.spare_moves.resize(self.bases.changed.len(), 0);
            givers.spare_moves[base] = moves - 1;
            for from in self.bases.own(base).filter(|&service| !self.bases.holds(base, service)) {
                givers.by_service[from.index()].push(base_number);
            }
        }
        givers
    }

    /// Transfers one move of any giver to `base`, if possible.
    fn take_over_from_any(&mut self, base: usize, givers: &mut Givers) {
        let Givers { by_service, spare_moves } = givers;
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            let Some(givers) = by_service.get_mut(from.index()) else { continue };
            // From the end, so that `swap_remove` moves only entries that have been tried.
            let first_tried = givers.len().saturating_sub(GIVERS_TRIED);
            for index in (first_tried..givers.len()).rev() {
                let giver = givers[index] as usize;
                // A giver is in several lists, so an earlier transfer may have outdated this entry.
                let is_outdated = spare_moves[giver] == 0 || self.bases.holds(giver, from);
                if is_outdated {
                    givers.swap_remove(index);
                } else if self.take_over(base, giver, from) {
                    spare_moves[giver] -= 1;
                    givers.swap_remove(index);
                    return;
                }
            }
        }
    }

    /// Transfers a move that leaves `from` from `giver` to `base`, if both bases keep their spread.
    /// Returns whether it could.
    ///
    /// The target is new to `base` too. Otherwise the transfer would save a move, but the flow
    /// already has the minimum cost.
    fn take_over(&mut self, base: usize, giver: usize, from: Place) -> bool {
        let cells = self.bases.row(giver).iter().copied().enumerate();
        let moves = cells.filter(|&(cell, to)| {
            self.bases.before.is_new(giver, cell, to) && self.can_take_over(base, giver, from, to)
        });
        let added_copies = |&(_, to): &(usize, Place)| {
            self.added_copies(base, from, to) + self.added_copies(giver, to, from)
        };
        let Some((cell, to)) = moves.min_by_key(added_copies) else { return false };
        self.bases.set(giver, cell, from);
        self.bases.replace(base, from, to);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Rules;
    use crate::planner::flow::{Bases, Before, LoadTree, NodeSpec, Random, TieBreakers};
    use crate::planner::tests::{caps_in, cluster};
    use crate::util::MappingIndex;

    /// The services of each base after the pass. Each base has two services before the plan, and
    /// two after the flow. Services are on the given hosts, which ascend.
    fn spread(hosts: &[&str], bases: &[([usize; 2], [usize; 2])]) -> Vec<[usize; 2]> {
        let topology = cluster(hosts.iter().enumerate().map(|(n, host)| format!("{host}.v{n}")));
        let rules = Rules::new(2).unwrap().min_dist("2".parse().unwrap());
        let caps = caps_in(&topology, rules);

        let table: Vec<_> =
            bases.iter().flat_map(|(old_row, _)| old_row.map(MappingIndex::new)).collect();
        let places: Vec<_> = Place::all(hosts.len()).collect();
        let ids: Vec<_> = places.iter().map(|&place| place.into()).collect();
        let before = Before { table: &table, width: 2, ids: &ids, own: &places, fixed: &[] };
        let mut after_flow = Bases::new(2, before, bases.len());
        for (base, (old_row, new_row)) in bases.iter().enumerate() {
            after_flow.row_mut(base).copy_from_slice(&old_row.map(Place::new));
            for cell in (0..2).filter(|&cell| old_row[cell] != new_row[cell]) {
                after_flow.set(base, cell, Place::new(new_row[cell]));
            }
        }

        let tree = LoadTree::new(vec![NodeSpec::ROOT; hosts.len() + 1], &vec![0; hosts.len()], 0);
        let random = Random::new(0..0);
        let ties = TieBreakers {
            even: None,
            floors: &[],
            hosts: &[],
            fair: vec![],
            has_urgent_copies: false,
            waiting: &[],
            random,
        };
        let mut solver = Solver::new(&caps, ties, after_flow, tree, Vec::new());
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
    fn no_move_is_taken_over_against_the_rules() {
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
