//! Limited plans: rebalances with a maximum number of moves, in total or for each base.
//!
//! A limited plan is not a part of the complete plan. It starts from the same bases, and then
//! chooses its own moves. It restores quorums first, then makes bases valid, then balances the
//! loads. The cluster may stay in the resulting state, so each load has to stay between its band
//! and its value before the plan ([`loads`]).
//!
//! The result is not always the best one, and a larger limit can give a worse one.
//! [`Budget`](crate::proof::Budget) tells how far it can be from the best.
//!
//! # The method
//!
//! 1. Use the complete plan if it keeps the limits and makes no load worse
//!    ([`Task::solve_within`]).
//! 2. Choose a set of repairs, and let a flow make room for it ([`repair`]). The set has all
//!    repairs or the cheapest ones, if they fit. Otherwise, prices for loads and moves [`select`]
//!    it.
//! 3. Spend the remaining moves on the loads, the cheapest paths first ([`balance`]).
//! 4. If moves are still left, make the single moves that are [`harmless`] and help.
//! 5. If something is held and bases stay invalid, repeat steps 2 to 4 with wider bounds for the
//!    loads ([`Problem::repair_most`]). [`held`] bases that need no move don't count as a hold.
//!
//! [`draft`] has the plan under construction. [`curve`] uses the same repairs to find the best
//! result for each number of moves.

mod balance;
mod curve;
mod draft;
mod harmless;
mod held;
mod invalid;
mod loads;
mod repair;
mod select;

pub(crate) use curve::Milestone;

use std::iter;

use draft::{Draft, Unrepaired};
use loads::{Loads, is_any_worse, widened};
use repair::PartialRepairs;

use super::flow::{Bases, Mixing, NodeSpec};
use super::load_nodes::LoadNodes;
use super::solve::{CompletePlan, InitialFlow, Solution};
use super::survey::Survey;
use super::task::Task;

/// The maximum number of moves, in total and for each base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MoveLimits {
    pub(crate) all: usize,
    pub(crate) per_base: usize,
}

impl MoveLimits {
    const NONE: Self = Self { all: usize::MAX, per_base: usize::MAX };

    /// The maximum number of moves that both limits allow this many bases.
    fn total(self, bases: usize) -> usize {
        self.all.min(self.per_base.saturating_mul(bases))
    }

    /// These limits, with at most `max_moves` moves in total.
    fn at_most(self, max_moves: usize) -> Self {
        Self { all: self.all.min(max_moves), ..self }
    }
}

/// How far each load may be from its band after a limited plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LoadBound {
    /// No further than before the plan.
    AsBefore,
    /// No further than before, or than after the complete plan.
    AsComplete,
    /// Up to the maximum load of a service, or its load before.
    UpToMaximum,
    /// Only for the curve.
    Unbounded,
}

impl LoadBound {
    /// The undone repairs that are a reason to accept this bound. The other counts become 0.
    fn reasons(self, unrepaired: Unrepaired) -> Unrepaired {
        if self == Self::AsComplete {
            return Unrepaired { moves: 0, ..unrepaired };
        }
        // Only quorums and valid bases are worth the widest bounds.
        Unrepaired { incomplete: 0, moves: 0, ..unrepaired }
    }
}

/// What the planner does if the repairs have no room within [`LoadBound::AsBefore`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fallback {
    /// Bases stay invalid.
    None,
    /// It tries wider bounds. Held services can't take their part, so other loads may have to rise.
    WiderBounds,
    /// It uses the complete plan, which keeps the limits but makes a load worse.
    CompletePlan,
}

impl Fallback {
    /// The bounds to try after [`LoadBound::AsBefore`], the narrowest first.
    const fn wider_bounds(self) -> &'static [LoadBound] {
        match self {
            Self::WiderBounds => &[LoadBound::AsComplete, LoadBound::UpToMaximum],
            Self::None | Self::CompletePlan => &[],
        }
    }
}

impl Task<'_> {
    /// Plans a rebalance within limits on moves.
    pub(crate) fn solve_within(&self, survey: Survey<'_>, limits: MoveLimits) -> Solution {
        let num_bases = self.mapping.num_bases();
        let max_moves = limits.total(num_bases);
        // No plan can exceed such limits.
        if max_moves >= survey.bases.width * num_bases {
            return self.solve(survey);
        }

        let mut problem = Problem::new(self, survey);
        let optimum = problem.optimum();
        let mut harmful_solution = None;
        if optimum.moves <= max_moves
            && let Some(complete) = problem.complete_solution(limits.per_base, &optimum)
        {
            if !complete.makes_load_worse {
                return complete.solution;
            }
            harmful_solution = Some(complete.solution);
        }

        let loads = problem.load_nodes.with_fixed(&optimum.movable_loads);
        if let Some(solution) = self.solve_without_held_bases(limits, optimum.moves, &loads) {
            return solution;
        }

        problem.reachable = widened(&problem.load_nodes.nodes, &optimum.movable_loads);
        let fallback = match harmful_solution {
            Some(_) => Fallback::CompletePlan,
            None if self.may_force_loads_up(&loads) => Fallback::WiderBounds,
            None => Fallback::None,
        };
        let Some(attempt) = problem.best_attempt(limits, optimum.moves, fallback) else {
            return harmful_solution.expect("without a complete plan, each attempt counts");
        };

        // If loads may miss their bands, an attempt aims at wider bands than the proof is about.
        let potentials = match attempt.potentials {
            Some(potentials) if !self.may_miss_bands => potentials,
            _ => optimum.potentials,
        };
        let numbers = problem.load_nodes.numbers(&self.topology, &self.caps, &potentials);
        let complete = CompletePlan { moves: optimum.moves, loads, numbers };
        Solution { changes: self.changes(&attempt.bases), complete: Some(complete) }
    }
}

/// The input that all attempts at a limited plan share.
#[derive(Debug)]
struct Problem<'a> {
    task: &'a Task<'a>,
    start: InitialFlow<'a>,
    load_nodes: LoadNodes,
    /// The movable replicas of each service before the plan, by place.
    loads_before: Vec<i64>,
    /// The bands that the plan aims at. If something is held, the real bands may be out of reach.
    /// They are then widened to include the loads after the complete plan.
    reachable: Vec<NodeSpec>,
}

/// The facts about the complete flow without mixing, which is the fastest to solve.
#[derive(Debug)]
struct Optimum {
    moves: usize,
    /// The largest number of moves of one base.
    max_moves_of_base: usize,
    /// The result of [`Task::final_loads`].
    movable_loads: Vec<i64>,
    potentials: Vec<i64>,
}

/// A complete plan that keeps the limits.
#[derive(Debug)]
struct CompleteSolution {
    solution: Solution,
    /// This can happen only if something is held.
    makes_load_worse: bool,
}

/// The result of one attempt at a limited plan.
#[derive(Debug)]
struct Attempt<'a> {
    bases: Bases<'a>,
    /// The number of moves that were spent. The plan can have slightly fewer.
    moves: usize,
    /// The potentials that prove how many moves are left, if there are any.
    potentials: Option<Vec<i64>>,
    /// Whether all bases are repaired and all loads are in their reachable bands.
    is_complete: bool,
    /// Whether wider bounds for the loads could allow more repairs.
    lacks_room: bool,
    unrepaired: Unrepaired,
}

impl<'a> Problem<'a> {
    fn new(task: &'a Task<'a>, survey: Survey<'a>) -> Self {
        let loads_before = survey.movable_loads();
        let (start, load_nodes) = task.start(survey);
        let reachable = load_nodes.nodes.clone();
        Self { task, start, load_nodes, loads_before, reachable }
    }

    /// Solves the complete flow. Returns its bases and its potentials.
    fn solve(&self, mixing: Mixing) -> (Bases<'a>, Vec<i64>) {
        self.start.clone().solver(&self.load_nodes.nodes).run(mixing)
    }

    fn optimum(&self) -> Optimum {
        let (bases, potentials) = self.solve(Mixing::None);
        Optimum {
            moves: bases.total_moves(),
            max_moves_of_base: bases.max_moves(),
            movable_loads: self.task.final_loads(&bases),
            potentials,
        }
    }

    /// A complete plan with at most `per_base` moves of each base, if the solver finds one.
    fn complete_solution(&self, per_base: usize, optimum: &Optimum) -> Option<CompleteSolution> {
        // Each replica that a base lacks is a move in every complete plan.
        if self.start.lacking().any(|lacking| lacking > per_base) {
            return None;
        }
        // The best mixing comes first.
        for mixing in [Mixing::Free, Mixing::FewMovesPerBase, Mixing::None] {
            let is_known_to_fail = mixing == Mixing::None && optimum.max_moves_of_base > per_base;
            if is_known_to_fail {
                continue;
            }
            let (bases, potentials) = self.solve(mixing);
            if bases.max_moves() <= per_base {
                let makes_load_worse = self.makes_load_worse(&bases);
                let solution = self.task.solution(&bases, &potentials, &self.load_nodes);
                return Some(CompleteSolution { solution, makes_load_worse });
            }
        }
        None
    }

    /// Whether a complete flow takes a load further from its band.
    fn makes_load_worse(&self, bases: &Bases<'_>) -> bool {
        if !self.task.may_miss_bands {
            return false;
        }
        let loads_after = self.task.final_loads(bases);
        is_any_worse(&self.load_nodes.nodes, &self.loads_before, &loads_after)
    }

    /// The limited plan. The complete plan has `complete_moves` moves. `None` if the fallback is
    /// the complete plan, and that plan is better.
    fn best_attempt(
        &self,
        limits: MoveLimits,
        complete_moves: usize,
        fallback: Fallback,
    ) -> Option<Attempt<'a>> {
        let mut attempt = self.attempt(limits.at_most(complete_moves), fallback)?;
        // An incomplete plan with as many moves as the complete one would count as minimal.
        if !attempt.is_complete && attempt.moves >= complete_moves && complete_moves > 0 {
            attempt = self.attempt(limits.at_most(complete_moves - 1), fallback)?;
        }
        // The complete plan may make a load worse if bases would stay invalid otherwise.
        if fallback == Fallback::CompletePlan && attempt.unrepaired.incomplete > 0 {
            return None;
        }
        Some(attempt)
    }

    /// A plan within the limits, which repairs all bases if possible.
    fn attempt(&self, limits: MoveLimits, fallback: Fallback) -> Option<Attempt<'a>> {
        if self.affords_all_repairs(limits) {
            let wider_bounds = fallback.wider_bounds().iter().copied();
            for bound in iter::once(LoadBound::AsBefore).chain(wider_bounds) {
                if let Some(attempt) = self.repair_all(limits, bound) {
                    return Some(attempt);
                }
            }
            // If not all repairs have room, the complete plan is better than any other attempt.
            if fallback == Fallback::CompletePlan {
                return None;
            }
        }
        Some(self.repair_most(limits, fallback))
    }

    /// Whether the limits allow a move for each replica that bases lack.
    fn affords_all_repairs(&self, limits: MoveLimits) -> bool {
        let total: usize = self.start.lacking().sum();
        total <= limits.all && self.start.lacking().all(|lacking| lacking <= limits.per_base)
    }

    /// A plan that repairs all bases at once, if they have room within a bound.
    fn repair_all(&self, limits: MoveLimits, bound: LoadBound) -> Option<Attempt<'a>> {
        let loads = self.loads(bound);
        if !loads.can_hold_all() {
            return None;
        }
        let mut draft = self.draft(limits, loads);
        // Only valid bases are worth the widest bounds.
        if bound == LoadBound::UpToMaximum && draft.invalid.iter().any(|base| !base.can_be_valid) {
            return None;
        }
        if !repair::repair_all(&mut draft) {
            return None;
        }
        Some(self.finish(draft))
    }

    /// A plan that repairs as many bases as possible. The loads get the wider bounds of the
    /// fallback only if this helps to repair bases.
    fn repair_most(&self, limits: MoveLimits, fallback: Fallback) -> Attempt<'a> {
        let mut best = self.repair_within(limits, LoadBound::AsBefore, PartialRepairs::Allowed);
        for &bound in fallback.wider_bounds() {
            let is_repaired = best.unrepaired.incomplete == 0;
            let lacks_only_moves = best.moves > 0 && !best.lacks_room;
            if is_repaired || lacks_only_moves {
                break;
            }

            // Any progress is better than an empty plan, which the next run would only repeat.
            let is_empty = best.moves == 0 && self.task.changes(&best.bases).is_empty();
            let partial_repairs = if bound == LoadBound::UpToMaximum && !is_empty {
                PartialRepairs::OnlyForQuorum
            } else {
                PartialRepairs::Allowed
            };
            let wider = self.repair_within(limits, bound, partial_repairs);
            let helps = if is_empty {
                wider.unrepaired < best.unrepaired
            } else {
                bound.reasons(wider.unrepaired) < bound.reasons(best.unrepaired)
            };
            if helps {
                best = wider;
            }
        }
        best
    }

    /// Repairs bases and balances the loads, within one kind of bounds.
    fn repair_within(
        &self,
        limits: MoveLimits,
        bound: LoadBound,
        partial_repairs: PartialRepairs,
    ) -> Attempt<'a> {
        let mut draft = self.draft(limits, self.loads(bound));
        let lacks_room = repair::repair(&mut draft, partial_repairs);
        Attempt { lacks_room, ..self.finish(draft) }
    }

    fn draft(&self, limits: MoveLimits, loads: Loads) -> Draft<'a> {
        let solver = self.start.clone().solver(&self.reachable);
        Draft::new(self.task, solver, loads, limits)
    }

    /// Spends the moves that are left after the repairs.
    fn finish(&self, mut draft: Draft<'a>) -> Attempt<'a> {
        let potentials = balance::balance(&mut draft);
        harmless::make_harmless_moves(&mut draft, &self.load_nodes.nodes);

        let unrepaired = draft.unrepaired();
        let is_repaired = unrepaired.incomplete == 0;
        if is_repaired {
            draft.solver.spread_second_moves();
            draft.solver.separate_pairs();
            draft.aim_at_bands();
        }

        // The potentials prove nothing if some bases may not move. Nor do they if bases moved to
        // make room, since undoing such a move has a negative cost.
        let may_all_move = draft.solver.max_moves_per_base >= draft.solver.bases.width;
        let is_proven = is_repaired && may_all_move && !draft.has_moved_others;
        Attempt {
            moves: draft.max_moves - draft.moves_left,
            potentials: is_proven.then_some(potentials),
            is_complete: is_repaired && !draft.solver.has_source(),
            lacks_room: false,
            unrepaired,
            bases: draft.into_bases(),
        }
    }

    /// The loads before the plan, with their bounds.
    fn loads(&self, bound: LoadBound) -> Loads {
        let before = &self.loads_before;
        let bounds = match bound {
            LoadBound::AsBefore => widened(&self.load_nodes.nodes, before),
            LoadBound::AsComplete => widened(&self.reachable, before),
            LoadBound::UpToMaximum => {
                let up_to_limit = |node: NodeSpec| NodeSpec { low: 0, high: node.limit, ..node };
                widened(&self.reachable, before).into_iter().map(up_to_limit).collect()
            }
            LoadBound::Unbounded => {
                let unbound = |&node| NodeSpec { low: 0, high: i64::MAX, limit: i64::MAX, ..node };
                self.reachable.iter().map(unbound).collect()
            }
        };
        Loads::new(before, bounds, self.reachable.clone(), self.start.total)
    }
}
