//! Repairs invalid bases within the limits on moves, such that no load gets worse: tactics 2 to 7.
//!
//! The plan should restore the most quorums, and then make the most bases valid. The number of moves
//! that a base needs doesn't depend on other bases. So the cheapest bases come first. The hard part is
//! to find services whose loads have room for the new replicas.

use std::collections::VecDeque;
use std::ops::RangeInclusive;

use super::draft::{BaseState, Draft, Repair};
use super::invalid::InvalidBase;
use super::{
    BULK_SIZE, FAILURE_COST, FRUITLESS_TRIES, MANY_INVALID, POSTPONED_TRIES, ROOM_ATTEMPTS,
};
use crate::planner::flow::CapKind;

/// Repairs bases as far as there are moves and room. Without `allows_partial`, a base is partly
/// repaired only for its quorum. Returns whether valid bases moved to make room.
pub(super) fn repair(draft: &mut Draft<'_>, allows_partial: bool) -> bool {
    let most_needed = draft.invalid.last().map_or(0, |it| it.needed);
    let most = u16::try_from(draft.solver.max_moves_per_base).unwrap_or(u16::MAX).min(most_needed);
    let most_for_quorum = draft.invalid.iter().filter_map(|it| it.for_quorum).max();
    let mut repairer = Repairer::new(draft);

    // Quorums. A base for which others have to make room takes more moves, so it comes later.
    for may_move_others in [false, true] {
        for moves in most_for_quorum.into_iter().flat_map(|it| 0..=it.min(most)) {
            let select = |it: &InvalidBase| it.for_quorum.filter(|&it| it == moves);
            repairer.repair_group(repairer.group(moves..=u16::MAX, select), may_move_others);
        }
    }

    // Complete repairs. Beside held services, some bases stay invalid even then. They come last.
    for (can_be_valid, may_move_others) in
        [(true, false), (true, true), (false, false), (false, true)]
    {
        for price in 0..=most {
            if usize::from(price) > repairer.draft.moves_left {
                break;
            }
            let select = |it: &InvalidBase| {
                let is_next =
                    it.can_be_valid == can_be_valid && it.needed - it.moves.unwrap_or(0) == price;
                is_next.then_some(it.needed)
            };
            let needed = price..=if price == 0 { 0 } else { most };
            repairer.repair_group(repairer.group(needed, select), may_move_others);
        }
    }

    // Partial repairs. A dead base is left out, since it has to start on all its services at once.
    for moves in (1..=most).rev().filter(|&moves| allows_partial && moves < most_needed) {
        let select = |it: &InvalidBase| (!it.is_dead()).then_some(moves);
        repairer.repair_partly(repairer.group(moves + 1..=u16::MAX, select));
    }
    repairer.has_moved_others
}

/// Repairs all bases, and restores the loads with the fewest further moves. Returns whether valid
/// bases moved for this. `None` if the moves or the bounds aren't enough: the draft is then unusable.
pub(super) fn repair_all(draft: &mut Draft<'_>) -> Option<bool> {
    let preferred =
        if draft.solver.differs(CapKind::Even) { CapKind::Even } else { CapKind::Rules };
    let mut repairer = Repairer { preferred, ..Repairer::new(draft) };
    let mut all = repairer.group(0..=u16::MAX, |it| Some(it.needed));
    repairer.draft.repair_directly(&all);
    repairer.draft.aim_at_bands();
    repairer.draft.find_candidates();
    for kind in [preferred, CapKind::Rules] {
        let draft = &mut *repairer.draft;
        draft.solver.cap_kind = kind;
        all.retain(|&repair| draft.is_pending(repair) && draft.repair(repair).is_none());
    }
    all.is_empty().then_some(())?;
    let moves = repairer.make_room(repairer.draft.moves_left);
    draft.moves_left -= moves;
    draft.loads.are_within_bounds().then_some(moves > 0)
}

/// Repairs one group of bases after the other.
#[derive(Debug)]
pub(super) struct Repairer<'d, 'a> {
    pub(super) draft: &'d mut Draft<'a>,
    /// The repairs of earlier groups for which the loads had no room.
    postponed: VecDeque<Repair>,
    /// Whether valid bases moved to make room.
    has_moved_others: bool,
    /// The caps that paths try first when they make room.
    preferred: CapKind,
    /// The number of postponed repairs that may still fail before each base tries only one.
    tries_left: usize,
}

impl<'d, 'a> Repairer<'d, 'a> {
    pub(super) const fn new(draft: &'d mut Draft<'a>) -> Self {
        Self {
            draft,
            postponed: VecDeque::new(),
            has_moved_others: false,
            preferred: CapKind::Rules,
            tries_left: 0,
        }
    }

    /// Lists pending repairs. `select` returns the number of moves that a base should have. It is only
    /// called for bases whose complete repair takes a number of moves in the range `needed`.
    pub(super) fn group(
        &self,
        needed: RangeInclusive<u16>,
        select: impl Fn(&InvalidBase) -> Option<u16>,
    ) -> Vec<Repair> {
        let invalid = &self.draft.invalid;
        let start = invalid.partition_point(|it| it.needed < *needed.start());
        let end = invalid.partition_point(|it| it.needed <= *needed.end());
        let repair =
            |at: usize| Some(Repair { index: at.try_into().ok()?, moves: select(&invalid[at])? });
        (start..end).filter_map(repair).filter(|&it| self.draft.is_pending(it)).collect()
    }

    /// Makes the repairs of a group, as far as there are moves and room: tactics 3 to 6.
    pub(super) fn repair_group(&mut self, group: Vec<Repair>, may_move_others: bool) {
        if let Some(rest) = self.repair_with_room(group) {
            self.repair_without_room(rest, may_move_others);
        }
    }

    /// Like [`Self::repair_group`], for repairs that make no base valid. If most of a large group have
    /// room, the others are worth a search only if they lack replicas.
    fn repair_partly(&mut self, group: Vec<Repair>) {
        let all = group.len();
        let Some(rest) = self.repair_with_room(group) else { return };
        let is_urgent = rest.iter().any(|&it| self.draft.lacks_replicas(it));
        if is_urgent || !self.are_many() || all <= BULK_SIZE || 2 * rest.len() > all {
            return self.repair_without_room(rest, true);
        }
        let draft = &mut *self.draft;
        self.postponed.retain(|&it| draft.is_pending(it) && !draft.repair_within_bounds(it));
    }

    /// Tactics 3 and 4. Returns the repairs that are left; `None` if there were no moves for tactic 4.
    fn repair_with_room(&mut self, mut group: Vec<Repair>) -> Option<Vec<Repair>> {
        let can_afford_any =
            |draft: &Draft<'_>, group: &[Repair]| group.iter().any(|&it| draft.can_afford(it));
        // Postponed repairs are more urgent, so a bulk repair must not use up their moves.
        if group.len() > BULK_SIZE
            && self.postponed.is_empty()
            && can_afford_any(self.draft, &group)
        {
            self.repair_in_bulk(&mut group);
        }
        if !can_afford_any(self.draft, &group) {
            return None;
        }
        self.tries_left = FRUITLESS_TRIES;
        self.draft.aim_at_bands();
        self.draft.find_candidates();
        // Most postponed repairs take no moves. So a pair with one of them is better than one repair.
        group.retain(|&repair| !self.repair_in_pair(repair));
        group.retain(|&repair| !self.repair_alone(repair) && !self.repair_in_pair(repair));

        Some(group)
    }

    /// Tactics 5 and 6.
    fn repair_without_room(&mut self, group: Vec<Repair>, may_move_others: bool) {
        let (rest, mut attempts) = (self.with_postponed(group), ROOM_ATTEMPTS);
        self.repair_and_make_room(&rest, may_move_others, &mut attempts);
    }

    /// Makes as many repairs as possible at once, and removes them from the group. Does nothing if
    /// valid bases would have to move to keep the loads within their bounds.
    fn repair_in_bulk(&mut self, group: &mut Vec<Repair>) {
        let before = self.draft.snapshot();
        self.draft.repair_directly(group);
        if !self.draft.loads.are_within_bounds() {
            self.make_room(0);
        }
        if self.draft.loads.are_within_bounds() {
            group.retain(|&repair| self.draft.is_pending(repair));
        } else {
            self.draft.restore(before);
        }
    }

    fn are_many(&self) -> bool {
        self.draft.invalid.len() > MANY_INVALID
    }

    /// The number of postponed repairs to try with the next base.
    fn tries(&self) -> usize {
        let least = if self.are_many() { 1 } else { POSTPONED_TRIES };
        self.tries_left.clamp(least, POSTPONED_TRIES).min(self.postponed.len())
    }

    /// Makes a postponed repair if all loads are within their bounds afterwards.
    fn retry(&mut self, repair: Repair) -> bool {
        let is_done = self.draft.repair_within_bounds(repair);
        self.tries_left = if is_done { FRUITLESS_TRIES } else { self.tries_left.saturating_sub(1) };
        is_done
    }

    /// Makes a repair if no load gets worse. It may make room for postponed repairs, so some of these
    /// are tried again.
    fn repair_alone(&mut self, repair: Repair) -> bool {
        if !self.draft.repair_within_bounds(repair) {
            return false;
        }
        for _ in 0..self.tries() {
            let Some(other) = self.postponed.pop_front() else { break };
            if self.draft.is_pending(other) && !self.retry(other) {
                self.postponed.push_back(other);
            }
        }
        true
    }

    /// Makes a repair together with a postponed one, if their effects on the loads cancel out.
    fn repair_in_pair(&mut self, repair: Repair) -> bool {
        if self.postponed.is_empty() {
            return false;
        }
        let Some(before) = self.draft.repair(repair) else { return false };
        for _ in 0..self.tries() {
            let Some(other) = self.postponed.pop_front() else { break };
            if other.index != repair.index && self.draft.is_pending(other) && self.retry(other) {
                return true;
            }
            self.postponed.push_back(other);
        }
        self.draft.swap_state(repair, before);
        false
    }

    /// Adds the postponed repairs to a group, and those that only remove replicas. Together they may
    /// keep the loads within their bounds: one base leaves a service, and another one takes its place.
    fn with_postponed(&mut self, group: Vec<Repair>) -> Vec<Repair> {
        let removals = if group.is_empty() { Vec::new() } else { self.group(0..=0, |_| Some(0)) };
        let mut all: Vec<_> = self.postponed.drain(..).collect();
        let mut is_listed = vec![false; self.draft.invalid.len()];
        let mut is_new =
            |it: &Repair| !std::mem::replace(&mut is_listed[usize::from(it.index)], true);
        let group: Vec<_> = group.into_iter().filter(&mut is_new).collect();
        all.retain(|it| self.draft.can_afford(*it) && self.draft.is_pending(*it) && is_new(it));
        all.extend(group.into_iter().chain(removals.into_iter().filter(is_new)));
        all
    }

    /// Makes repairs even if this takes loads beyond their bounds, and then brings the loads back.
    /// If that fails, undoes all repairs and tries each half of them. Repairs that fail alone are
    /// postponed.
    ///
    /// Among many invalid bases, halves would take too many searches. A move is then reserved to make
    /// room for each repair, and only the repairs without room are undone.
    fn repair_and_make_room(
        &mut self,
        repairs: &[Repair],
        may_move_others: bool,
        attempts: &mut usize,
    ) {
        let Some(first) = repairs.iter().position(|&it| self.draft.can_afford(it)) else { return };
        let repairs = &repairs[first..];
        if *attempts == 0 {
            return self.postponed.extend(repairs);
        }
        *attempts -= 1;
        let before = self.draft.snapshot();
        self.draft.find_candidates();
        let (mut done, mut rest) = (Vec::new(), Vec::new());
        let are_many = self.are_many();
        for &repair in repairs {
            let reserved = if are_many && may_move_others { done.len() } else { 0 };
            if self.draft.price(repair) + reserved <= self.draft.moves_left {
                done.extend(self.draft.repair(repair).map(|before| (repair, before)));
            } else {
                rest.push(repair);
            }
        }
        let (count, untried) = (done.len(), rest.len());
        let moves = self.make_room(if may_move_others { self.draft.moves_left } else { 0 });
        self.draft.moves_left -= moves;
        // With a limit for each base, the first paths can use up the bases that later ones need.
        // Halves take turns, so they may all find room.
        let solver = &self.draft.solver;
        let tries_halves = !are_many || moves > 0 && solver.max_moves_per_base < solver.bases.width;
        if !tries_halves || !may_move_others {
            rest.extend(self.undo_until_within_bounds(&mut done));
        }
        if !done.is_empty() && self.draft.loads.are_within_bounds() {
            self.has_moved_others |= moves > 0;
            self.draft.aim_at_bands();
            return self.repair_and_make_room(&rest, may_move_others, attempts);
        }
        self.draft.restore(before);
        self.draft.aim_at_bands();
        if !tries_halves {
            *attempts /= FAILURE_COST;
            self.postponed.extend(rest.drain(untried..));
            return self.repair_and_make_room(&rest, may_move_others, attempts);
        }
        let (some, others) = repairs.split_at((count / 2).max(1));
        if count > 1 {
            self.repair_and_make_room(some, may_move_others, attempts);
        } else {
            self.postponed.extend(some);
        }
        self.repair_and_make_room(others, may_move_others, attempts);
    }

    /// Undoes repairs until all loads are within their bounds, and returns them. `done` has the
    /// repairs that were made, each with the former state of its base.
    fn undo_until_within_bounds(&mut self, done: &mut Vec<(Repair, BaseState)>) -> Vec<Repair> {
        let (mut undone, mut batch) = (Vec::new(), 1);
        while !self.draft.loads.are_within_bounds() && !done.is_empty() {
            let mut some = self.undo_harmful(done);
            if some.is_empty() {
                // No single repair causes the overload. So undo the last ones, in growing batches.
                for (repair, state) in done.drain(done.len().saturating_sub(batch)..) {
                    self.draft.swap_state(repair, state);
                    some.push(repair);
                }
                batch *= 2;
            }
            undone.extend(some);
            self.make_room(0);
        }
        undone
    }

    /// Undoes repairs that increase the overload, the last first, and returns them. Stops after as
    /// many as there are replicas beyond the bounds.
    fn undo_harmful(&mut self, done: &mut Vec<(Repair, BaseState)>) -> Vec<Repair> {
        let (mut undone, mut kept) = (Vec::new(), Vec::new());
        let max = self.draft.solver.tree.total_excess();
        while undone.len() < max
            && let Some((repair, before)) = done.pop()
        {
            let overload = self.draft.loads.overload();
            let repaired = self.draft.swap_state(repair, before);
            if self.draft.loads.overload() < overload {
                undone.push(repair);
            } else {
                kept.push((repair, self.draft.swap_state(repair, repaired)));
            }
        }
        done.extend(kept.into_iter().rev());
        undone
    }

    /// Brings loads back within their bounds along shortest paths, with at most `max` moves. Returns
    /// the number of moves. Paths that only exchange one new replica for another take none.
    fn make_room(&mut self, max: usize) -> usize {
        let draft = &mut *self.draft;
        draft.solver.set_tree(draft.loads.tree_to_bounds());
        let (mut left, mut price) = (max, 0);
        draft.solver.cap_kind = self.preferred;
        while draft.solver.has_source() && price <= left {
            if draft.solver.find_layers() {
                let taken = draft.take_paths(left.checked_div(price).unwrap_or(usize::MAX));
                left -= taken * price;
                if taken > 0 {
                    continue;
                }
                if draft.solver.cap_kind == CapKind::Rules {
                    break;
                }
            }
            if draft.solver.cap_kind != CapKind::Rules {
                draft.solver.cap_kind = CapKind::Rules;
            } else if price < left
                && let Some(raise) = draft.solver.lowest_raise()
                && let Some(step) = usize::try_from(raise).ok().filter(|&it| it <= left - price)
            {
                price += step;
                draft.solver.raise_by(raise);
                draft.solver.cap_kind = self.preferred;
            } else {
                break;
            }
        }
        max - left
    }
}
