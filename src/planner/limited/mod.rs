//! Limited plans: rebalances with a maximum number of moves, in total or for each base.
//!
//! A limited plan is not a part of the complete plan. It starts from the same bases, and then chooses
//! its own moves. It restores quorums first, then makes bases valid, then
//! balances the loads. The cluster may stay in the resulting state, so each load has to stay between
//! its band and its value before the plan ([`loads`]).
//!
//! The result is not always the best one, and a larger limit can give a worse one.
//! [`Budget`](crate::proof::Budget) tells how far it can be from the best.
//!
//! # The method
//!
//! 1. Use the complete plan if it keeps the limits and makes no load worse ([`Task::solve_within`]).
//! 2. Choose a set of repairs, and let a flow make room for it ([`repair`]). The set has all repairs or
//!    the cheapest ones, if they fit. Otherwise, [`prices`] for loads and moves [`select`] it.
//! 3. Spend the remaining moves on the loads, the cheapest paths first ([`balance`]).
//! 4. If moves are still left, make the single moves that are [`harmless`] and help.
//! 5. If something is held and bases stay invalid, repeat steps 2 to 4 with wider bounds for the
//!    loads ([`Problem::search`]). [`held`] bases that need no move don't count as a hold.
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
mod prices;
mod repair;
mod select;

pub(crate) use curve::Milestone;

use draft::{Draft, Unrepaired};
use loads::{Loads, is_any_worse, widened};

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

impl Task<'_> {
    /// Plans a rebalance within limits on moves.
    pub(crate) fn solve_within(&self, survey: Survey<'_>, limits: MoveLimits) -> Solution {
        let (count, width) = (self.mapping.num_bases(), survey.bases.width);
        // No plan can exceed such limits.
        if limits.total(count) >= width * count {
            return self.solve(survey);
        }
        let mut problem = Problem::new(self, survey);
        let (bases, potentials) = problem.solve(Mixing::None);
        let (needed, after) = (bases.total_moves(), self.final_loads(&bases));
        let keeps_base_limit = bases.max_moves() <= limits.per_base;
        drop(bases);

        let complete = (needed <= limits.total(count))
            .then(|| problem.complete(limits.per_base, keeps_base_limit));
        let complete = match complete.flatten() {
            Some((solution, false)) => return solution,
            harmful => harmful.map(|(solution, _)| solution),
        };
        let loads = problem.load_nodes.with_fixed(&after);
        if let Some(unheld) = self.without_held_bases() {
            let solution = unheld.solve_within(unheld.survey(), limits);
            if let Some(solution) = self.adopt(solution, needed, &loads) {
                return solution;
            }
        }
        problem.reachable = widened(&problem.load_nodes.nodes, &after);
        let may_widen = complete.is_none() && self.is_hindered(&loads);
        let within = |all: usize| {
            let limits = MoveLimits { all: all.min(limits.all), ..limits };
            let is_affordable = problem.affords_all_repairs(limits);
            let found = is_affordable.then(|| problem.repair_all(limits, may_widen)).flatten();
            // If not all repairs have room, the complete plan is better than any other attempt.
            let is_futile = is_affordable && complete.is_some();
            found.or_else(|| (!is_futile).then(|| problem.search(limits, may_widen)))
        };
        // An incomplete plan with as many moves as the complete one would count as minimal.
        let found = match within(needed) {
            Some(it) if !it.is_complete && it.moves >= needed && needed > 0 => within(needed - 1),
            found => found,
        };
        // The complete plan may make a load worse if bases would stay invalid otherwise.
        let Some(found) = found.filter(|it| complete.is_none() || it.unrepaired.incomplete == 0)
        else {
            return complete.expect("without a complete plan, each attempt counts");
        };
        let potentials = found.potentials.filter(|_| !self.may_miss_bands).unwrap_or(potentials);
        let numbers = problem.load_nodes.numbers(&self.topology, &self.caps, &potentials);
        let complete = CompletePlan { moves: needed, loads, numbers };
        Solution { changes: self.changes(&found.bases), complete: Some(complete) }
    }
}

/// The input that all attempts at a limited plan share.
#[derive(Debug)]
struct Problem<'a> {
    task: &'a Task<'a>,
    start: InitialFlow<'a>,
    load_nodes: LoadNodes,
    /// The movable replicas of each service before the plan, by place.
    before: Vec<i64>,
    /// The bands that the plan aims at. If something is held, the real bands may be out of reach. They
    /// are then widened to include the loads after the complete plan.
    reachable: Vec<NodeSpec>,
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
        let before = survey.movable_loads();
        let (start, load_nodes) = task.start(survey);
        Self { task, start, reachable: load_nodes.nodes.clone(), load_nodes, before }
    }

    /// Solves the complete flow.
    fn solve(&self, mixing: Mixing) -> (Bases<'a>, Vec<i64>) {
        self.start.clone().solver(&self.load_nodes.nodes).run(mixing)
    }

    /// A complete plan with at most `per_base` moves of each base, if the solver finds one. Also
    /// returns whether it makes a load worse, which can happen only if something is held.
    /// `is_unmixed_enough` tells whether the flow without mixing keeps this limit.
    fn complete(&self, per_base: usize, is_unmixed_enough: bool) -> Option<(Solution, bool)> {
        // Each replica that a base lacks is a move in every complete plan.
        if self.start.lacking().any(|lacking| lacking > per_base) {
            return None;
        }
        let unmixed = is_unmixed_enough.then_some(Mixing::None);
        let mixings = [Mixing::Free, Mixing::FewMovesPerBase].into_iter().chain(unmixed);
        let mut flows = mixings.map(|mixing| self.solve(mixing));
        let (bases, potentials) = flows.find(|(bases, _)| bases.max_moves() <= per_base)?;
        let Self { task, load_nodes, before, .. } = self;
        let is_harmful = task.may_miss_bands
            && is_any_worse(&load_nodes.nodes, before, &task.final_loads(&bases));
        Some((task.solution(&bases, &potentials, load_nodes), is_harmful))
    }

    /// Whether the limits allow a move for each replica that bases lack.
    fn affords_all_repairs(&self, limits: MoveLimits) -> bool {
        let mut lacking = self.start.lacking();
        lacking.clone().sum::<usize>() <= limits.all && lacking.all(|it| it <= limits.per_base)
    }

    /// A plan that repairs all bases at once, within the narrowest bounds that allow this.
    fn repair_all(&self, limits: MoveLimits, may_widen: bool) -> Option<Attempt<'a>> {
        let bounds = [LoadBound::AsBefore, LoadBound::AsComplete, LoadBound::UpToMaximum];
        bounds[..if may_widen { bounds.len() } else { 1 }].iter().find_map(|&bound| {
            let mut draft =
                self.draft(limits, Some(self.loads(bound)).filter(Loads::can_hold_all)?);
            // Only valid bases are worth the widest bounds.
            if bound == LoadBound::UpToMaximum && !draft.invalid.iter().all(|it| it.can_be_valid) {
                return None;
            }
            repair::repair_all(&mut draft).then(|| self.finish(draft))
        })
    }

    /// Makes a limited plan. If `may_widen` is set, loads get wider bounds where this helps to repair
    /// bases: held services can't take their part, so other loads may have to rise.
    fn search(&self, limits: MoveLimits, may_widen: bool) -> Attempt<'a> {
        let mut best = self.attempt(limits, LoadBound::AsBefore, true);
        for bound in [LoadBound::AsComplete, LoadBound::UpToMaximum] {
            if !may_widen || best.unrepaired.incomplete == 0 || best.moves > 0 && !best.lacks_room {
                break;
            }
            // Any progress is better than an empty plan, which the next run would only repeat. Otherwise,
            // only quorums and valid bases are worth the widest bounds.
            let is_empty = best.moves == 0 && self.task.changes(&best.bases).is_empty();
            let other = self.attempt(limits, bound, is_empty || bound != LoadBound::UpToMaximum);
            let (old, new) = (best.unrepaired, other.unrepaired);
            let helps = if is_empty {
                new < old
            } else if bound == LoadBound::AsComplete {
                (new.without_quorum, new.invalid, new.incomplete)
                    < (old.without_quorum, old.invalid, old.incomplete)
            } else {
                (new.without_quorum, new.invalid) < (old.without_quorum, old.invalid)
            };
            if helps {
                best = other;
            }
        }
        best
    }

    /// Repairs bases and balances the loads, within one kind of bounds.
    fn attempt(&self, limits: MoveLimits, bound: LoadBound, allows_partial: bool) -> Attempt<'a> {
        let mut draft = self.draft(limits, self.loads(bound));
        let lacks_room = repair::repair(&mut draft, allows_partial);
        Attempt { lacks_room, ..self.finish(draft) }
    }

    fn draft(&self, limits: MoveLimits, loads: Loads) -> Draft<'a> {
        Draft::new(self.task, self.start.clone().solver(&self.reachable), loads, limits)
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
        // The potentials prove nothing if some bases may not move. Nor do they if bases moved to make
        // room, since undoing such a move has a negative cost.
        let is_proven = is_repaired
            && draft.solver.max_moves_per_base >= draft.solver.bases.width
            && !draft.has_moved_others;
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
        let bounds = match bound {
            LoadBound::AsBefore => widened(&self.load_nodes.nodes, &self.before),
            LoadBound::AsComplete => widened(&self.reachable, &self.before),
            LoadBound::UpToMaximum => {
                let open = |node: NodeSpec| NodeSpec { low: 0, high: node.limit, ..node };
                widened(&self.reachable, &self.before).into_iter().map(open).collect()
            }
            LoadBound::Unbounded => {
                let open = |&node| NodeSpec { low: 0, high: i64::MAX, limit: i64::MAX, ..node };
                self.reachable.iter().map(open).collect()
            }
        };
        Loads::new(&self.before, bounds, self.reachable.clone(), self.start.total)
    }
}
