//! Limited plans: rebalances with a maximum number of moves, in total or for each base.
//!
//! A limited plan ends the [`Danger`](crate::mapping::Danger) of bases first, then makes them valid,
//! then balances the loads, the [`fullest`] services first. The cluster may stay in the resulting
//! state, so each load has to stay between its band and its value before the plan ([`loads`]).
//!
//! The result is not always the best one, and a larger limit can give a worse one.
//! [`Budget`](crate::proof::Budget) tells how far it can be from the best.
//!
//! # The method
//!
//! 1. Use the complete plan if it keeps the limits and makes no load worse
//!    ([`Task::solve_within`]).
//! 2. Take a [`portion`] of the complete plan. Usually no plan does more. Otherwise, the next steps
//!    [`search`] for other moves, which are used if they are [better](Problem::is_better).
//! 3. Choose a set of repairs, and let a flow make room for it ([`repair`]). The set has all
//!    repairs or the cheapest ones, if they fit. Otherwise, further moves make room.
//!    If bases stay in danger, prices for loads and moves [`select`] the set.
//! 4. Spend the remaining moves on the loads ([`Draft::take_cheapest_paths`]).
//! 5. If moves are still left, make the single moves that are [`harmless`] and help.
//! 6. If something is held and bases stay invalid, repeat steps 3 to 5 with wider bounds for the
//!    loads ([`Problem::repair_most`]). [`held`] bases that need no move don't count as a hold.
//!
//! [`draft`] has the plan under construction. [`curve`] uses the same repairs to find the best
//! result for each number of moves, which also gives the bound on the loads.

pub(crate) mod curve;
mod draft;
mod fullest;
mod harmless;
mod held;
mod invalid;
mod loads;
#[cfg(feature = "review")]
mod milestones;
mod portion;
mod repair;
mod search;
mod select;

use draft::{Draft, Unrepaired};
use fullest::Fullest;
use loads::{Loads, is_any_worse, widened};

use super::flow::{Bases, Mixing, NodeSpec};
use super::load_nodes::LoadNodes;
use super::solve::{CompletePlan, InitialFlow, Solution};
use super::survey::Survey;
use super::task::Task;
use crate::options::RebalanceOptions;

/// The maximum number of moves, in total and for each base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MoveLimits {
    pub(crate) all: usize,
    pub(crate) per_base: usize,
}

impl MoveLimits {
    const NONE: Self = Self { all: usize::MAX, per_base: usize::MAX };

    /// The limits of a rebalance. `None` if no plan for these bases can exceed them.
    pub(crate) fn of(options: &RebalanceOptions, survey: &Survey<'_>) -> Option<Self> {
        let limits = Self {
            all: options.get_max_moves().unwrap_or(usize::MAX),
            per_base: options.get_max_moves_per_base().unwrap_or(usize::MAX),
        };
        let num_bases = survey.bases.changed.len();
        (limits.total(num_bases) < survey.bases.width * num_bases).then_some(limits)
    }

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
        // For replicas that are down, the operator decides this: a decommission ignores the bounds.
        let (endangered, confined) = Default::default();
        let unrepaired = Unrepaired { endangered, confined, ..unrepaired };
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
        let max_moves = limits.total(self.mapping.num_bases());
        let mut problem = Problem::new(self, survey);
        let optimum = problem.optimum(limits);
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
        let Some(attempt) = problem.best_attempt(limits, &optimum, fallback) else {
            return harmful_solution.expect("without a complete plan, each attempt counts");
        };

        let potentials = problem.sharpest_potentials(limits, &attempt, &optimum);
        let potentials = potentials.unwrap_or(optimum.potentials);
        let potentials = problem.load_nodes.potentials(&self.topology, &self.caps, &potentials);
        let bands = problem.load_nodes.bands;
        let complete = CompletePlan { moves: optimum.moves, loads, potentials, bands };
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

/// A complete flow.
#[derive(Debug)]
struct Optimum<'a> {
    bases: Bases<'a>,
    mixing: Mixing,
    moves: usize,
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
    moves: usize,
    /// The number of replicas that services lack until all loads are in their reachable bands.
    misplaced: usize,
    /// Whether each base that stays invalid has the wanted number of replicas up.
    can_wait: bool,
    /// Whether it is known that no plan within the limits repairs or balances more.
    is_best: bool,
    /// Whether wider bounds for the loads could allow more repairs.
    lacks_room: bool,
    unrepaired: Unrepaired,
}

impl<'a> Attempt<'a> {
    fn new(draft: Draft<'a>) -> Self {
        Self {
            moves: draft.max_moves - draft.moves_left,
            misplaced: draft.loads.tree_to_bands().total_deficit(),
            can_wait: draft.can_repairs_wait(),
            is_best: false,
            lacks_room: false,
            unrepaired: draft.unrepaired(),
            bases: draft.into_bases(),
        }
    }

    const fn is_complete(&self) -> bool {
        self.unrepaired.incomplete == 0 && self.misplaced == 0
    }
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

    /// The complete flow. Unless a portion is taken from it, it has no mixing, which is fastest.
    fn optimum(&self, limits: MoveLimits) -> Optimum<'a> {
        let mixing = if !self.suits_a_portion(limits) {
            Mixing::None
        } else if limits.per_base >= self.task.replicas.into() {
            Mixing::Free
        } else {
            Mixing::FewMovesPerBase
        };
        let (bases, potentials) = self.solve(mixing);
        let movable_loads = self.task.final_loads(&bases);
        Optimum { moves: bases.total_moves(), bases, mixing, movable_loads, potentials }
    }

    /// False if the hard part is the choice among the repairs, which only a search makes well.
    fn suits_a_portion(&self, limits: MoveLimits) -> bool {
        let is_broken = self.start.has_broken_bases();
        let has_to_choose = if self.task.may_miss_bands {
            // Beside a hold, the repairs of the complete plan can take loads beyond their bounds.
            is_broken || self.start.lacking().any(|lacking| lacking > 0)
        } else {
            is_broken && !self.affords_all_repairs(limits)
        };
        !has_to_choose && !self.start.has_waivers()
    }

    /// A complete plan with at most `per_base` moves of each base, if the solver finds one.
    fn complete_solution(
        &self,
        per_base: usize,
        optimum: &Optimum<'a>,
    ) -> Option<CompleteSolution> {
        // Each replica that a base lacks is a move in every complete plan.
        if self.start.lacking().any(|lacking| lacking > per_base) {
            return None;
        }
        // The best mixing comes first.
        for mixing in [Mixing::Free, Mixing::FewMovesPerBase, Mixing::None] {
            let (bases, potentials) = if mixing == optimum.mixing {
                (optimum.bases.clone(), optimum.potentials.clone())
            } else {
                self.solve(mixing)
            };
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

    /// The limited plan. `None` if the fallback is the complete plan, and that plan is better.
    fn best_attempt(
        &self,
        limits: MoveLimits,
        optimum: &Optimum<'a>,
        fallback: Fallback,
    ) -> Option<Attempt<'a>> {
        let search = || self.search(limits, optimum.moves, fallback);
        if optimum.moves == 0 || !self.suits_a_portion(limits) || fallback == Fallback::CompletePlan
        {
            return search();
        }
        let portion = self.portion(limits, optimum);
        if portion.is_best || self.outranks_any_search(&portion, limits, optimum) {
            return Some(portion);
        }
        let searched = search()?;
        Some(if self.is_better(&searched, &portion) { searched } else { portion })
    }

    /// The potentials of the [`curve`] at the limit, if they may prove a better bound on the loads
    /// than those of the complete plan.
    fn sharpest_potentials(
        &self,
        limits: MoveLimits,
        attempt: &Attempt<'_>,
        optimum: &Optimum<'_>,
    ) -> Option<Vec<i64>> {
        // The curve knows no limit for each base, and beside a hold it aims at wider bands.
        let is_on_curve = !self.task.may_miss_bands
            && limits.per_base >= self.task.replicas.into()
            && attempt.unrepaired.incomplete == 0;
        let has_long_paths = optimum.potentials.iter().any(|&potential| potential > 1);
        if attempt.is_best || !is_on_curve || !has_long_paths {
            return None;
        }
        let mut at_limit = None;
        self.follow_curve(|milestone, potentials| {
            if milestone.short == 0 && milestone.moves <= limits.all {
                at_limit = Some(potentials.to_vec());
            }
        });
        at_limit
    }

    /// A portion of a complete plan that has moves.
    fn portion(&self, limits: MoveLimits, optimum: &Optimum<'a>) -> Attempt<'a> {
        let complete = &optimum.bases;
        let fewer_moves = limits.at_most(optimum.moves - 1);
        let new_draft = || self.draft(fewer_moves, self.loads(LoadBound::AsBefore));
        let mut draft = new_draft();
        let mut wastes_nothing =
            portion::take_portion(self.task, &mut draft, complete, self.fullest());
        // A portion has only complete repairs, which can move healthy replicas too.
        if draft.has_passed_over_danger() {
            draft = new_draft();
            repair::end_danger_towards(&mut draft, complete);
            wastes_nothing = false;
        }

        let unrepaired = draft.unrepaired();
        let is_spent = draft.max_moves - draft.moves_left == limits.total(complete.changed.len());
        let is_best = wastes_nothing && is_spent && unrepaired.without_quorum == 0;
        if !is_spent && unrepaired.incomplete > 0 {
            repair::repair_partly_towards(&mut draft, complete);
        }
        harmless::make_harmless_moves(&mut draft, &self.load_nodes.nodes);
        Attempt { is_best, ..Attempt::new(draft) }
    }

    /// Whether [`Self::is_better`] is false for each search within the limits. A search can take a
    /// hundred times as long as the portion.
    fn outranks_any_search(
        &self,
        portion: &Attempt<'_>,
        limits: MoveLimits,
        optimum: &Optimum<'_>,
    ) -> bool {
        let max_moves = limits.total(self.task.mapping.num_bases());
        let is_repaired = portion.unrepaired == Unrepaired::default();
        let can_search_complete = optimum.moves <= max_moves;
        is_repaired && !can_search_complete && self.is_on_its_way(portion, max_moves)
    }

    /// Whether a portion gets far enough on the way of the complete plan, compared with a plan of
    /// `other_moves` moves.
    fn is_on_its_way(&self, portion: &Attempt<'_>, other_moves: usize) -> bool {
        !self.start.has_broken_bases() && 2 * portion.moves > other_moves
    }

    /// Whether the result of a search is worth leaving the way of the complete plan.
    fn is_better(&self, searched: &Attempt<'_>, portion: &Attempt<'_>) -> bool {
        let is_on_its_way = self.is_on_its_way(portion, searched.moves);
        if searched.unrepaired != portion.unrepaired {
            // The portion has spent moves on room for its repairs. To drain a running service
            // sooner is not worth a crowded base, since no later plan spreads it again.
            let is_hasty = is_on_its_way
                && portion.can_wait
                && self.count_crowding(searched) > self.count_crowding(portion);
            return searched.unrepaired < portion.unrepaired && !is_hasty;
        }
        // Slightly better loads tonight can cost further moves and crowded bases later.
        searched.misplaced < portion.misplaced && (searched.is_complete() || !is_on_its_way)
    }

    fn count_crowding(&self, attempt: &Attempt<'_>) -> usize {
        attempt
            .bases
            .crowding(self.task.even())
            .into_iter()
            .filter(|&is_crowding| is_crowding)
            .count()
    }

    /// Whether the limits allow a move for each replica that bases lack.
    fn affords_all_repairs(&self, limits: MoveLimits) -> bool {
        let total: usize = self.start.lacking().sum();
        total <= limits.all && self.start.lacking().all(|lacking| lacking <= limits.per_base)
    }

    fn fullest(&self) -> Fullest {
        Fullest::new(self.task, &self.load_nodes)
    }

    fn draft(&self, limits: MoveLimits, loads: Loads) -> Draft<'a> {
        let solver = self.start.clone().solver(&self.reachable);
        Draft::new(self.task, solver, loads, limits)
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
