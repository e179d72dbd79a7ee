//! Limited plans: rebalances with a maximum number of moves, in total or for each base.
//!
//! A limited plan is not a part of the complete plan. It starts from the same bases, and then chooses
//! its own moves with the heuristics below. It restores quorums first, then makes bases valid, then
//! balances the loads. The cluster may stay in the resulting state, so each load has to stay between
//! its band and its value before the plan ([`loads`]).
//!
//! The result is not always the best one, and a larger limit can give a worse one.
//! [`Budget`](crate::Budget) tells how far it can be from the best.
//!
//! # The tactics, in order
//!
//! 1. Use the complete plan if it keeps the limits and makes no load worse ([`Task::solve_within`]).
//! 2. If the limits allow all of many repairs, make them at once and restore the loads by a flow
//!    ([`Problem::repair_all`]). Otherwise repair bases in groups, the most urgent and cheapest group
//!    first ([`repair::repair`]). Each group passes tactics 3 to 6.
//! 3. Repair a large group at once. Undo this if a load gets worse (`repair_in_bulk`).
//! 4. Repair each base alone, or paired with a postponed one, if no load gets worse
//!    (`repair_alone`, `repair_in_pair`).
//! 5. Repair the rest together, and restore the loads by other moves. If this fails, try each half
//!    (`repair_and_make_room`).
//! 6. While valid bases may not move, first undo only the repairs that make a load worse
//!    (`undo_until_within_bounds`). Among many invalid bases, this usually replaces the halves.
//! 7. Partly repair the bases that need more moves than they can get ([`repair::repair`]).
//! 8. Move replicas to nearby services that lack some (`move_nearby`).
//! 9. Take shortest paths, the cheapest first. Those that make a load worse come last (`take_paths`).
//! 10. If a load is still worse, undo the last paths, and spend their moves as in tactic 8
//!     ([`balance::balance`]).
//! 11. If something is held and bases stay invalid, start again at tactic 2 with wider bounds for the
//!     loads ([`Problem::search`]). [`held`] bases that need no move don't count as a hold.
//!
//! Tactics 2 to 7 are in [`repair`], and 8 to 10 in [`balance`]. Their tuning constants are below.
//! [`draft`] has the plan under construction. [`curve`] uses the same repairs to find the best
//! result for each number of moves.

mod balance;
mod curve;
mod draft;
mod held;
mod invalid;
mod loads;
mod repair;

pub(crate) use curve::Milestone;

use draft::{Draft, Unrepaired};
use loads::{Loads, is_any_worse, widened};

use super::flow::{Bases, Mixing, NodeSpec};
use super::load_nodes::LoadNodes;
use super::solve::{CompletePlan, InitialFlow, Solution};
use super::survey::Survey;
use super::task::Task;

/// Tactic 3 applies to groups of more bases than this. It takes much less time than tactic 4. Small
/// groups take little time anyway, and tactic 4 leaves slightly better loads.
const BULK_SIZE: usize = 256;

/// The maximum number of postponed repairs that tactic 4 tries with each base. The limit keeps the
/// time linear in the number of bases. The queue rotates, so the next base tries others.
const POSTPONED_TRIES: usize = 16;

/// With more invalid bases than this, the tactics give up some repairs for speed. So mappings of up
/// to three digits always get the thorough search.
const MANY_INVALID: usize = 4096;

/// Among many invalid bases, each has only one such try after this many in a row have failed.
const FRUITLESS_TRIES: usize = BULK_SIZE * POSTPONED_TRIES;

/// The maximum number of attempts of tactic 5 for one group. Each attempt copies the table and runs a
/// search. This number is enough to halve the largest group down to one base twice.
const ROOM_ATTEMPTS: usize = 32;

/// Among many invalid bases, an attempt that repairs none divides the remaining attempts by this.
const FAILURE_COST: usize = 4;

/// The maximum number of services that tactic 8 tries in each domain around a replica. The limit
/// keeps a pass linear in the number of bases. Tactic 9 finds the moves that it misses.
const NEARBY_TRIES: usize = 4;

/// Tactic 8 ends after a pass that makes fewer than one in this many of the remaining moves. Few bases
/// can then move, and a search finds them faster than another pass.
const NEARBY_YIELD: usize = 8;

/// Tactic 9 stops looking for paths that make no load worse after a search that finds at most one in
/// this many of the remaining paths.
const HARMLESS_YIELD: usize = 1024;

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
        drop(bases);

        let complete = (needed <= limits.total(count)).then(|| problem.complete(limits.per_base));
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
            let is_affordable = problem.affords_many_repairs(limits);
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
    fn complete(&self, per_base: usize) -> Option<(Solution, bool)> {
        let mixings = [Mixing::Free, Mixing::FewMovesPerBase, Mixing::None];
        let mut flows = mixings.into_iter().map(|mixing| self.solve(mixing));
        let (bases, potentials) = flows.find(|(bases, _)| bases.max_moves() <= per_base)?;
        let Self { task, load_nodes, before, .. } = self;
        let is_harmful = task.may_miss_bands
            && is_any_worse(&load_nodes.nodes, before, &task.final_loads(&bases));
        Some((task.solution(&bases, &potentials, load_nodes), is_harmful))
    }

    /// Whether many bases lack replicas, and the limits allow all these moves.
    fn affords_many_repairs(&self, limits: MoveLimits) -> bool {
        let mut lacking = self.start.lacking();
        lacking.len() > BULK_SIZE
            && lacking.clone().sum::<usize>() <= limits.all
            && lacking.all(|it| it <= limits.per_base)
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
            let has_moved_others = repair::repair_all(&mut draft)?;
            Some(Self::finish(draft, has_moved_others))
        })
    }

    /// Makes a limited plan. If `may_widen` is set, loads get wider bounds where this helps to repair
    /// bases: held services can't take their part, so other loads may have to rise.
    fn search(&self, limits: MoveLimits, may_widen: bool) -> Attempt<'a> {
        let mut best = self.attempt(limits, LoadBound::AsBefore, true);
        for bound in [LoadBound::AsComplete, LoadBound::UpToMaximum] {
            if !may_widen || best.unrepaired.incomplete == 0 {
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

    /// Applies tactics 2 to 10.
    fn attempt(&self, limits: MoveLimits, bound: LoadBound, allows_partial: bool) -> Attempt<'a> {
        let mut draft = self.draft(limits, self.loads(bound));
        let has_moved_others = repair::repair(&mut draft, allows_partial);
        Self::finish(draft, has_moved_others)
    }

    fn draft(&self, limits: MoveLimits, loads: Loads) -> Draft<'a> {
        Draft::new(self.task, self.start.clone().solver(&self.reachable), loads, limits)
    }

    /// Spends the moves that are left after the repairs.
    fn finish(mut draft: Draft<'a>, has_moved_others: bool) -> Attempt<'a> {
        let potentials = balance::balance(&mut draft);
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
            && !has_moved_others;
        Attempt {
            moves: draft.max_moves - draft.moves_left,
            potentials: is_proven.then_some(potentials),
            is_complete: is_repaired && !draft.solver.has_source(),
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
