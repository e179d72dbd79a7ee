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
//! *Valid bases:* The cost of each base is independent of the others, so taking the cheapest first
//! repairs the most.
//!
//! *Misplaced replicas*, once all bases are valid: Add arcs to the network, on which a misplaced
//! replica can leave any service and arrive at any other, at cost `c`. Then a flow of minimum cost
//! is a mapping with the minimum of `moves + c * misplaced`.
//!
//! Suppose that the solver has used all paths that cost less than `c`, and send its remaining
//! excess over the new arcs. All unreached nodes rise by the same amount. So the potential of a
//! service is 0 if it has too many replicas, `c` if it has too few, and between these values
//! otherwise. So no new arc has a negative reduced cost, and those in use have 0. This flow is
//! therefore optimal, and a path of cost `c` keeps it so.
//!
//! So the number of moves is the minimum after each path, not only when the cost changes. And since
//! costs ascend, moves that are too few for the next path are of no use.
//!
//! `src/proof/certificate/budget.rs` proves the same with the numbers of a certificate.
//!
//! # Why the start is optimal
//!
//! Each base keeps as many own services as the rules allow. The possible sets of services form a
//! matroid, so no other choice leaves room for more. So no new service can be exchanged for an own
//! one. No exchange has a negative cost, and potentials of 0 prove it.
//!
//! # Complexity
//!
//! As for the solver, and one search for each number of lacking replicas, up to [`MAX_GROUPS`].

use super::draft::{Draft, ExtraMoves, Target};
use super::{LoadBound, MoveLimits, Problem};
use crate::planner::flow::{CapKind, Mixing, Solver};

/// The maximum number of groups of bases to repair, by the number of replicas that they lack. Each
/// group takes a search. If there are more, all bases are repaired as one group.
const MAX_GROUPS: usize = 8;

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

impl Problem<'_> {
    /// Passes each milestone to `record`, with the potentials that prove the part after it.
    pub(super) fn follow_curve(&self, mut record: impl FnMut(Milestone, &[i64])) {
        let mut draft = self.draft(MoveLimits::NONE, self.loads(LoadBound::Unbounded));
        draft.solver.ignore_spread();
        let repaired = repair_all(&mut draft, &mut record);
        balance_all(&mut draft.solver, repaired, &mut record);
    }
}

/// Repairs all bases, those that lack the fewest replicas first. Passes the milestone before each
/// group to `record`, and returns the milestone after the last group.
fn repair_all(draft: &mut Draft<'_>, record: &mut impl FnMut(Milestone, &[i64])) -> Milestone {
    // The number of moves that each unrepaired base needs, ascending.
    let mut needs: Vec<u16> = draft.invalid.iter().map(|base| base.needed).collect();
    // The first group only drops replicas.
    let mut max_needed = 0;
    loop {
        let group = draft.pending(|base| (base.needed <= max_needed).then_some(base.needed));
        draft.repair_many(&group);
        let repaired = needs.partition_point(|&needed| needed <= max_needed);
        needs.drain(..repaired);
        draft.take_cheapest_paths(Target::Bands, ExtraMoves::Forbidden);

        let milestone = Milestone {
            moves: draft.solver.bases.total_moves(),
            short: needs.len(),
            misplaced: draft.solver.tree.total_deficit(),
            price: needs.first().copied().map_or(0, usize::from),
        };
        let Some(&largest_need) = needs.last() else { return milestone };
        record(milestone, &draft.solver.tree.potential);

        let groups_left = needs.chunk_by(|a, b| a == b).count();
        max_needed = if groups_left > MAX_GROUPS { largest_need } else { needs[0] };
    }
}

/// Brings all loads into their bands, starting from the milestone after the repairs. Passes the
/// milestone before each cost of paths to `record`, and then the last milestone.
fn balance_all(
    solver: &mut Solver<'_>,
    mut milestone: Milestone,
    record: &mut impl FnMut(Milestone, &[i64]),
) {
    let mut price = 0;
    while solver.has_source() {
        // After the first search, no tight arc leads to an unreached node. So the raise is at
        // least 1.
        let raise = if price == 0 { Some(1) } else { solver.lowest_raise() };
        let raise = raise.expect("loads in their bands can be reached");
        solver.raise_by(raise);
        price += usize::try_from(raise).expect("potentials never fall");

        let excess_before = solver.tree.total_excess();
        if price == 1 {
            solver.move_directly(Mixing::None);
        }
        solver.take_all_paths(&[CapKind::Rules]);
        let paths = excess_before - solver.tree.total_excess();
        if paths > 0 {
            record(Milestone { price, ..milestone }, &solver.tree.potential);
            milestone.moves += paths * price;
            milestone.misplaced -= paths;
        }
    }
    record(milestone, &solver.tree.potential);
}
