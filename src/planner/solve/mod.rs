//! Solves a task completely.
//!
//! 1. Each base keeps as many of its services as the rules allow ([`start`]).
//! 2. A [minimum-cost flow](super::flow) places the other replicas, and takes the loads to their
//!    bands. A replica on a new service costs one move.
//! 3. The old and the new services of each base give its ordered [`changes`].
//! 4. The potentials of the flow [prove](Task::prove) that no plan has fewer moves.
//!
//! A [`decommission`] can need a second flow, and so can [`closed`] services.

mod changes;
mod closed;
mod decommission;
mod room;
mod start;

pub(crate) use self::closed::Solved;
use self::start::InitialFlow;
use super::flow::{Bases, Cost, Mixing};
use super::load_nodes::LoadNodes;
use super::survey::Survey;
use super::task::Task;
use crate::mapping::RawChange;
use crate::plan::Proof;
use crate::proof::{CountedBands, EXCESS_WEIGHT, Potentials};
use crate::util::TaskIndex;

impl Task<'_> {
    /// The changes with the fewest moves, and what their proof needs.
    pub(crate) fn solve(&self, survey: Survey<'_>) -> Solution {
        let (start, load_nodes) = self.start(survey);
        self.solve_from(start, &load_nodes)
    }

    /// Like [`Task::solve`]. If that gives a base more than `max_moves`, all bases get as few as possible.
    fn solve_per_base(&self, survey: Survey<'_>, max_moves: usize) -> Solution {
        if max_moves >= survey.bases.width {
            return self.solve(survey);
        }
        let (start, load_nodes) = self.start(survey);
        if start.may_keep_limit(max_moves, &load_nodes.nodes) {
            let (bases, potentials) = start.clone().solver(&load_nodes.nodes).run(Mixing::Free);
            if bases.max_moves() <= max_moves {
                return self.solution(&bases, &potentials, &load_nodes);
            }
        }
        let (bases, potentials) = start.solver(&load_nodes.nodes).run(Mixing::FewMovesPerBase);
        self.solution(&bases, &potentials, &load_nodes)
    }

    fn solve_from(&self, start: InitialFlow<'_>, load_nodes: &LoadNodes) -> Solution {
        let (bases, potentials) = start.solver(&load_nodes.nodes).run(Mixing::Free);
        self.solution(&bases, &potentials, load_nodes)
    }

    /// The changes and the proof of a complete flow.
    fn solution(&self, bases: &Bases<'_>, potentials: &[Cost], load_nodes: &LoadNodes) -> Solution {
        let changes = if bases.is_any_changed { self.changes(bases) } else { Vec::new() };
        let changes = self.with_evident_digits(changes);
        let moves = count_moves(&changes);
        // Zero moves need no proof, unless it has to show that no plan has better loads.
        if !self.may_miss_bands && moves == 0 {
            return changes.into();
        }
        let potentials = load_nodes.potentials(&self.topology, &self.caps, potentials);
        let loads = load_nodes.with_fixed(&self.final_loads(bases));
        let complete = CompletePlan {
            moves,
            excess: bases.excess(&self.caps),
            loads,
            potentials,
            bands: load_nodes.bands,
        };
        Solution { changes, complete: Some(complete) }
    }

    /// The number of movable replicas of each service, by place. Empty if all loads have to be in
    /// their bands.
    fn final_loads(&self, bases: &Bases<'_>) -> Vec<i64> {
        if self.may_miss_bands { bases.movable_loads(self.caps.places()) } else { Vec::new() }
    }

    /// Proves the number of moves of a solution. The lower bound is recomputed from the input by
    /// code that is independent of the solver.
    pub(crate) fn prove(&self, solution: &Solution) -> Proof {
        let Some(CompletePlan { moves, excess, loads, potentials, bands }) = &solution.complete
        else {
            return Proof::default();
        };
        let terms = self.terms().counting(*bands);
        let penalty = if loads.is_empty() {
            0
        } else {
            terms.penalty(loads) + *excess as i128 * EXCESS_WEIGHT
        };
        // The bound covers moves and penalties together, and can't exceed their sum in this
        // solution. Without the penalty, it is a bound on the moves.
        let bound = terms.bound(potentials, Some(*moves as i128 + penalty)) - penalty;
        let lower_bound = usize::try_from(bound.max(0)).unwrap_or(usize::MAX);
        let certificate = potentials.by_name(&self.topology);
        Proof { certificate, lower_bound, bands: *bands }
    }
}

/// The solution of a flow.
#[derive(Debug)]
pub(crate) struct Solution {
    /// The changes of a base are adjacent and in order.
    pub(crate) changes: Vec<RawChange<TaskIndex>>,
    /// `None` if no moves are needed, or if there is no proof.
    pub(crate) complete: Option<CompletePlan>,
}

/// The facts about a complete plan that its proof needs.
#[derive(Debug)]
pub(crate) struct CompletePlan {
    pub(crate) moves: usize,
    /// The prices that its movable replicas pay.
    excess: usize,
    /// The load of each service, by place. Empty unless loads may have to be outside their bands.
    pub(super) loads: Vec<u64>,
    /// The potentials of the certificate.
    pub(crate) potentials: Potentials,
    pub(super) bands: CountedBands,
}

impl From<Vec<RawChange<TaskIndex>>> for Solution {
    /// A solution without a proof that it has the fewest moves.
    fn from(changes: Vec<RawChange<TaskIndex>>) -> Self {
        Self { changes, complete: None }
    }
}

/// The number of moves among these changes.
pub(crate) fn count_moves(changes: &[RawChange<TaskIndex>]) -> usize {
    changes.iter().filter(|change| change.to.is_some()).count()
}
