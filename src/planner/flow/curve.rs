//! The best result for each number of moves, from no moves to all.
//!
//! # The problem
//!
//! Among all mappings that a number of moves can reach, we want one with the most valid bases.
//! Among these, we want one with the fewest *misplaced* replicas: those that still have to change
//! their service for all loads to be in their bands, if each could go anywhere.
//!
//! # How
//!
//! 1. A base that lacks `n` replicas needs `n` moves, whatever other bases do. So bases that lack
//!    the fewest come first. Their new replicas go to services with too few, or else to any that
//!    the rules allow.
//! 2. Paths of cost 0 are taken. They exchange one new replica for another. The misplaced replicas
//!    are then those that services lack. Bases that are not yet repaired still count with all their
//!    replicas.
//! 3. The solver continues as usual, with paths of cost 1, 2 and so on. A path of cost `c` has `c`
//!    moves, and leaves one misplaced replica fewer.
//!
//! # Why it is optimal
//!
//! *Valid bases:* by exchange, since the cost of each base is independent of the others.
//!
//! *Misplaced replicas*, once all bases are valid: Add arcs to the network, on which a misplaced
//! replica can leave any service, at cost `c`, and arrive at any other. Then a flow of minimum cost
//! is a mapping with the minimum of `moves + c * misplaced`. Suppose that the solver has used all
//! paths that cost less than `c`. Together with its remaining excess on the new arcs, from services
//! with too many replicas to those with too few, its flow has this minimum. For the potential of a
//! service is 0 where there are too many, `c` where there are too few, and between these elsewhere,
//! since all unreached nodes rise by the same amount. So no new arc has a negative reduced cost,
//! and those in use have 0. A path of cost `c` preserves this.
//!
//! So for each number of paths, the number of moves is the minimum, not only when the cost changes.
//! And since costs ascend, a plan can't use the moves that are left if they are too few for the
//! next path.
//!
//! `src/proof/certificate/budget.rs` proves the same with the numbers of a certificate.
//!
//! # Why the start is optimal
//!
//! Each base keeps as many own services as the rules allow, and no choice of its other services
//! leaves room for more. So in a matroid, none of its new services can be exchanged for an own one.
//! So no exchange has a negative cost, and potentials of 0 prove it.
//!
//! # Complexity
//!
//! As for the solver, and one search for each number of lacking replicas, up to [`MOST_GROUPS`].

use super::bounds::Bounds;
use super::gate::Gate;
use super::repairs::Replicas;
use super::solve::{Keeping, Mixing, Solver};

/// The maximum number of groups of bases to repair, by the number of replicas that they lack.
const MOST_GROUPS: usize = 8;

/// A point after which each further move achieves less.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Milestone {
    pub(crate) moves: usize,
    /// The number of bases that still lack replicas.
    pub(crate) short: usize,
    pub(crate) misplaced: usize,
    /// The number of moves for the next improvement: to repair a base, or to place a misplaced
    /// replica if all bases are valid. 0 if nothing is left.
    pub(crate) price: usize,
}

impl Solver<'_> {
    /// Solves the whole flow, with bounds that let loads get worse on the way. Shows each milestone
    /// with its potentials. If all bases are valid, these prove the part after it.
    pub(crate) fn find_milestones(
        mut self,
        loads: Bounds,
        replicas: &dyn Replicas,
        mut show: impl FnMut(Milestone, &[i64]),
    ) {
        // Only numbers of moves are asked for, which don't depend on the spread.
        (self.even, self.floors) = (None, &[]);
        self.gate = Some(Box::new(Gate::new(loads, usize::MAX, &self.tree)));
        let mut now = self.repair_all(replicas, &mut show);
        self.gate = None;
        let mut price = 0;
        while self.has_source() {
            // After the first search, no tight arc leads to an unreached node. So the raise is at
            // least 1.
            let step = if price == 0 { Some(1) } else { self.least_step() };
            let step = step.expect("loads in their bands can be reached");
            self.raise_by(step);
            price += usize::try_from(step).expect("potentials never fall");
            let paths = self.follow_paths(price == 1);
            if paths > 0 {
                show(Milestone { price, ..now }, &self.tree.potential);
                now.moves += paths * price;
                now.misplaced -= paths;
            }
        }
        show(now, &self.tree.potential);
    }

    /// Repairs all bases. Those that lack the fewest replicas come first.
    fn repair_all(
        &mut self,
        replicas: &dyn Replicas,
        show: &mut impl FnMut(Milestone, &[i64]),
    ) -> Milestone {
        let mut repairs = self.repairs(usize::MAX, replicas);
        let mut lacking: Vec<_> = repairs.list.iter().map(|repair| repair.lacking).collect();
        let mut last = 0;
        loop {
            let wanted = repairs.wanted(0..=last, |it| Some(it.lacking));
            self.repair_some(&mut repairs, wanted, false);
            lacking.drain(..lacking.partition_point(|lacking| *lacking <= last));
            self.aim_at_bands();
            self.follow_paths(false);
            let (moves, misplaced) = (self.bases.needed().all, self.tree.lacking());
            let price = lacking.first().copied().map_or(0, usize::from);
            let now = Milestone { moves, short: lacking.len(), misplaced, price };
            let Some(&dearest) = lacking.last() else { return now };
            show(now, &self.tree.potential);
            let kinds = lacking.chunk_by(|a, b| a == b).count();
            last = if kinds > MOST_GROUPS { dearest } else { lacking[0] };
        }
    }

    /// Takes all paths of tight arcs. Returns their number.
    fn follow_paths(&mut self, is_after_first_raise: bool) -> usize {
        let before = self.tree.beyond();
        if is_after_first_raise {
            self.move_directly(Mixing::None);
        }
        self.take_all_paths(&[Keeping::Rules]);
        before - self.tree.beyond()
    }
}
