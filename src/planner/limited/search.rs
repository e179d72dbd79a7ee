//! A limited plan that chooses its own moves: steps 3 to 6 of the [method](super).

use std::iter;

use super::draft::{Draft, ExtraMoves, Target};
use super::repair::{self, PartialRepairs};
use super::{Attempt, Fallback, LoadBound, MoveLimits, Problem, harmless};

impl<'a> Problem<'a> {
    /// Like [`Self::best_attempt`]. The complete plan has `complete_moves` moves.
    pub(super) fn search(
        &self,
        limits: MoveLimits,
        complete_moves: usize,
        fallback: Fallback,
    ) -> Option<Attempt<'a>> {
        let mut attempt = self.attempt(limits.at_most(complete_moves), fallback)?;
        // An incomplete plan with as many moves as the complete one would count as minimal.
        if !attempt.is_complete() && attempt.moves >= complete_moves && complete_moves > 0 {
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

            // Any move of a repair beats an empty plan, which the next run would only repeat.
            let is_empty = best.moves == 0 && self.task.changes(&best.bases).is_empty();
            let partial_repairs = if bound == LoadBound::UpToMaximum && !is_empty {
                PartialRepairs::OnlyAgainstDanger
            } else {
                PartialRepairs::Allowed
            };
            let wider = self.repair_within(limits, bound, partial_repairs);
            let helps = if is_empty && wider.moves > 0 {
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

    /// Spends the moves that are left after the repairs.
    fn finish(&self, mut draft: Draft<'a>) -> Attempt<'a> {
        draft.relieve(self.fullest());
        draft.take_cheapest_paths(Target::Bands, ExtraMoves::Allowed);
        if draft.unrepaired().incomplete == 0 {
            draft.solver.spread_second_moves();
            draft.solver.separate_pairs();
        }

        // A path or a transfer can undo a move that has made room.
        draft.moves_left = draft.max_moves - draft.solver.bases.total_moves();
        harmless::make_harmless_moves(&mut draft, &self.load_nodes.nodes);
        Attempt::new(draft)
    }
}
