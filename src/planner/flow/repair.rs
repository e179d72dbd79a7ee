//! Repairs bases under a limit on moves, such that no load gets worse.
//!
//! # The problem
//!
//! A *newcomer* of a base is a service that did not hold it before. To be valid, a base needs a
//! fixed number of newcomers, whatever other bases do: the number of replicas that it lacks beside
//! the own ones that the rules let it keep. With fewer newcomers, it is partly repaired: it keeps
//! as many of its other replicas as it has room for, even if they are too close together. This is
//! enough to restore a quorum.
//!
//! We want the most quorums first, then the most valid bases. The cost of each base is independent
//! of the others, so the cheapest come first.
//!
//! # How
//!
//! Bases that need the same number of newcomers are repaired together:
//!
//! 1. One base after the other is repaired, if this takes no load beyond its bounds. Newcomers are
//!    services that lack replicas, or else others with room. The services that a base loses have
//!    room for others, so some bases that were refused before are tried again.
//! 2. For the remaining bases, the services with room are not enough. They are repaired
//!    anyway, together with earlier ones that were refused, and with bases that only have extra
//!    replicas. Then the shortest paths bring the loads back within their bounds. Paths that exchange
//!    one newcomer for another cost nothing and come first. Then, while moves are left, replicas of
//!    other bases move to make room.
//! 3. If this isn't enough, some repairs are undone, and others are tried with their moves.

use std::collections::{BTreeMap, VecDeque};

use super::bounds::Bounds;
use super::mixed::mixed;
use super::newcomers::State;
use super::repairs::{Choices, Repair, Repairs, Replicas, Wanted};
use super::solve::Solver;
use crate::planner::waiver::Waiver;
use crate::util::Place;

/// The number of refused bases that are tried again after a base was repaired.
const ASKED_AGAIN: usize = 16;

/// Refused bases are tried again if more than one in this many was repaired.
const ENOUGH: usize = 64;

/// The maximum number of attempts to make room for bases that need the same number of newcomers.
const MOST_TRIES: usize = 32;

/// The state to return to if repairs fail.
#[derive(Debug)]
struct Snapshot {
    rows: Vec<Place>,
    waivers: BTreeMap<usize, Waiver>,
    bounds: Bounds,
    newcomers: Vec<Option<u16>>,
    moves_left: usize,
}

impl Solver<'_> {
    /// Repairs bases by at most `moves` moves.
    pub(super) fn repair<'r>(&mut self, moves: usize, replicas: &'r dyn Replicas) -> Repairs<'r> {
        let mut repairs = self.repairs(moves, replicas);
        self.aim_at_bands();
        let most_lacking = repairs.list.last().map_or(0, |repair| repair.lacking);
        let most = u16::try_from(self.gate().moves_per_base)
            .map_or(most_lacking, |it| it.min(most_lacking));
        // Bases for which others have to make room need more moves, so they come last.
        for may_move_others in [false, true] {
            for count in 0..=most {
                let wanted = repairs.wanted(|it| it.quorum.filter(|quorum| *quorum == count));
                self.repair_some(&mut repairs, wanted, may_move_others);
            }
        }
        // Beside held services, some bases stay invalid even if they are complete. They come last.
        for (can_be_valid, may_move_others) in
            [(true, false), (true, true), (false, false), (false, true)]
        {
            for price in 0..=most {
                let is_next = |it: &&Repair| {
                    it.can_be_valid == can_be_valid
                        && it.lacking <= most
                        && it.lacking - it.newcomers.unwrap_or(0) == price
                };
                let wanted = repairs.wanted(|it| Some(it).filter(is_next).map(|it| it.lacking));
                self.repair_some(&mut repairs, wanted, may_move_others);
            }
        }
        // Moves that are left partly repair bases that need more. A dead base can only start empty on
        // all its services at once.
        for count in (1..=most).rev() {
            let is_dead = |it: &Repair| it.up == 0 && it.all > 0;
            let wanted = repairs.wanted(|it| (it.lacking > count && !is_dead(it)).then_some(count));
            self.repair_some(&mut repairs, wanted, true);
        }
        repairs
    }

    /// Finds the bases that break rules. None is repaired yet.
    pub(super) fn repairs<'r>(
        &mut self,
        moves_left: usize,
        replicas: &'r dyn Replicas,
    ) -> Repairs<'r> {
        let mut lacking = vec![0; self.bases.changed.len()];
        for &(base, count) in &self.short {
            lacking[base as usize] = count;
        }
        let is_broken =
            |&(base, lacking): &(usize, u16)| lacking > 0 || self.bases.is_changed(base);
        let repair = |(base, lacking)| {
            let counts = replicas.counts(base);
            let quorum = replicas.to_quorum(counts).and_then(|it| u16::try_from(it).ok());
            let quorum = quorum.map(|it| it.min(lacking));
            let placed = self.bases.movable(base).count() + usize::from(lacking);
            let can_be_valid =
                !self.bases.waivers.contains_key(&base) && replicas.can_be_valid(base, placed);
            let short = |number| u16::try_from(number).expect("bases and names have 16 bits");
            let (base, all, up) = (short(base), short(counts.all), short(counts.up));
            Repair { base, lacking, can_be_valid, all, up, quorum, newcomers: None }
        };
        let mut list = Vec::new();
        if !self.short.is_empty() || self.bases.is_any_changed {
            // Adjacent bases may have the same services. If they were repaired in order, these would
            // lose all their replicas.
            let bases = mixed(lacking.len()).map(|base| (base, lacking[base]));
            list.extend(bases.filter(is_broken).map(repair));
        }
        list.sort_by_key(|it| (it.lacking, !it.can_be_valid, it.up));
        self.short = Vec::new();
        let kept = if list.is_empty() { Vec::new() } else { self.bases.rows.clone() };
        for repair in &list {
            self.bases.row_mut(repair.base()).fill(Place::NONE);
        }
        let (waivers, refused) = (self.bases.waivers.clone(), VecDeque::new());
        let (has_moved_others, choices) = (false, Choices::default());
        Repairs { replicas, list, kept, waivers, refused, has_moved_others, moves_left, choices }
    }

    /// Repairs some bases, as far as there are moves and room for them.
    pub(super) fn repair_some(
        &mut self,
        repairs: &mut Repairs<'_>,
        mut wanted: Vec<Wanted>,
        may_move_others: bool,
    ) {
        if wanted.iter().all(|&wanted| repairs.price(wanted) > repairs.moves_left) {
            return;
        }
        self.aim_at_bands();
        repairs.choices = self.choices();
        // Most refused repairs take no moves. So a pair with one of them is better than one repair.
        wanted.retain(|&wanted| !self.try_pair(repairs, wanted));
        // Each repair can make room for bases that were refused.
        let (mut refused, mut asked) = (wanted, usize::MAX);
        while refused.len() < asked - asked / ENOUGH {
            asked = refused.len();
            refused.retain(|&wanted| !self.try_repair(repairs, wanted));
        }
        let (all, mut tries) = (repairs.with_earlier(refused), MOST_TRIES);
        self.force_some(repairs, &all, may_move_others, &mut tries);
    }

    /// Repairs bases even if this takes loads beyond their bounds, and then makes room. If this
    /// fails for all together, tries each half.
    fn force_some(
        &mut self,
        repairs: &mut Repairs<'_>,
        wanted: &[Wanted],
        may_move_others: bool,
        tries: &mut usize,
    ) {
        let is_affordable = |it: &&Wanted| repairs.price(**it) <= repairs.moves_left;
        let Some(first) = wanted.iter().position(|it| is_affordable(&it)) else { return };
        let wanted = &wanted[first..];
        if *tries == 0 {
            return repairs.refused.extend(wanted);
        }
        *tries -= 1;
        let before = self.snapshot(repairs);
        let (mut forced, mut others) = self.force(repairs, wanted);
        let count = forced.len();
        let made = self.make_room(if may_move_others { repairs.moves_left } else { 0 });
        repairs.moves_left -= made;
        if !may_move_others {
            others.extend(self.undo_beyond(repairs, &mut forced));
        }
        let is_kept = self.gate().bounds.are_kept() && !forced.is_empty();
        if is_kept {
            repairs.has_moved_others |= made > 0;
        } else {
            self.return_to(repairs, before);
        }
        self.aim_at_bands();
        if is_kept {
            self.force_some(repairs, &others, may_move_others, tries);
        } else if count <= 1 {
            repairs.refused.push_back(wanted[0]);
            self.force_some(repairs, &wanted[1..], may_move_others, tries);
        } else {
            let (some, others) = wanted.split_at(count / 2);
            self.force_some(repairs, some, may_move_others, tries);
            self.force_some(repairs, others, may_move_others, tries);
        }
    }

    /// Repairs bases as far as there are moves, even if loads get worse. Returns the former state
    /// of each repaired base, and the bases for which there are not enough moves.
    fn force(
        &mut self,
        repairs: &mut Repairs<'_>,
        wanted: &[Wanted],
    ) -> (Vec<(Wanted, State)>, Vec<Wanted>) {
        let (mut forced, mut others) = (Vec::new(), Vec::new());
        repairs.choices = self.choices();
        for &wanted in wanted {
            if repairs.price(wanted) > repairs.moves_left {
                others.push(wanted);
                continue;
            }
            let before = self.change(repairs, wanted);
            if self.has(repairs, wanted) {
                forced.push((wanted, before));
            } else {
                self.put(repairs, wanted.0, before);
            }
        }
        (forced, others)
    }

    /// Undoes repairs until all loads are within their bounds. Returns the undone ones.
    fn undo_beyond(
        &mut self,
        repairs: &mut Repairs<'_>,
        forced: &mut Vec<(Wanted, State)>,
    ) -> Vec<Wanted> {
        let (mut undone, mut undo_count) = (Vec::new(), 1);
        while !self.gate().bounds.are_kept() && !forced.is_empty() {
            let before = undone.len();
            self.undo_some(repairs, forced, &mut undone);
            if undone.len() == before {
                // No single one helps, so undo the last ones.
                for (wanted, state) in forced.drain(forced.len().saturating_sub(undo_count)..) {
                    self.put(repairs, wanted.0, state);
                    undone.push(wanted);
                }
                undo_count *= 2;
            }
            self.make_room(0);
        }
        undone
    }

    /// Undoes repairs that took loads beyond their bounds, the last first. Stops after as many as
    /// there are replicas beyond the bounds.
    fn undo_some(
        &mut self,
        repairs: &mut Repairs<'_>,
        forced: &mut Vec<(Wanted, State)>,
        undone: &mut Vec<Wanted>,
    ) {
        let (mut left, mut kept) = (self.tree.beyond(), Vec::new());
        while left > 0
            && let Some((wanted, state)) = forced.pop()
        {
            let beyond = self.gate().bounds.beyond;
            let now = self.put(repairs, wanted.0, state);
            if self.gate().bounds.beyond < beyond {
                undone.push(wanted);
                left -= 1;
            } else {
                kept.push((wanted, self.put(repairs, wanted.0, now)));
            }
        }
        forced.extend(kept.into_iter().rev());
    }

    fn snapshot(&self, repairs: &Repairs<'_>) -> Snapshot {
        Snapshot {
            rows: self.bases.rows.clone(),
            waivers: self.bases.waivers.clone(),
            bounds: self.gate().bounds.clone(),
            newcomers: repairs.list.iter().map(|repair| repair.newcomers).collect(),
            moves_left: repairs.moves_left,
        }
    }

    fn return_to(&mut self, repairs: &mut Repairs<'_>, before: Snapshot) {
        self.bases.rows = before.rows;
        self.bases.waivers = before.waivers;
        self.gate_mut().bounds = before.bounds;
        for (repair, newcomers) in repairs.list.iter_mut().zip(before.newcomers) {
            repair.newcomers = newcomers;
        }
        repairs.moves_left = before.moves_left;
    }

    /// Tries the refused bases again.
    pub(super) fn repair_refused(&mut self, repairs: &mut Repairs<'_>) {
        repairs.choices = self.choices();
        for _ in 0..repairs.refused.len() {
            self.ask_again(repairs);
        }
    }

    fn ask_again(&mut self, repairs: &mut Repairs<'_>) {
        let Some((at, newcomers)) = repairs.refused.pop_front() else { return };
        let has_more = repairs.list[at].newcomers.is_some_and(|has| has >= newcomers);
        if !has_more && !self.try_change(repairs, (at, newcomers)) {
            repairs.refused.push_back((at, newcomers));
        }
    }

    /// Repairs a base, if enough moves are left and no load gets further beyond its bounds.
    fn try_repair(&mut self, repairs: &mut Repairs<'_>, wanted: Wanted) -> bool {
        if self.try_change(repairs, wanted) {
            for _ in 0..ASKED_AGAIN.min(repairs.refused.len()) {
                self.ask_again(repairs);
            }
            return true;
        }
        self.try_pair(repairs, wanted)
    }

    /// Repairs a base together with one that was refused, if their effects on loads cancel out.
    fn try_pair(&mut self, repairs: &mut Repairs<'_>, wanted: Wanted) -> bool {
        if repairs.refused.is_empty() || repairs.price(wanted) > repairs.moves_left {
            return false;
        }
        let beyond = self.gate().bounds.beyond;
        let before = self.change(repairs, wanted);
        for _ in 0..ASKED_AGAIN.min(repairs.refused.len()) {
            let Some(other) = repairs.refused.pop_front() else { break };
            if other.0 != wanted.0 && repairs.price(other) <= repairs.moves_left {
                let other_before = self.change(repairs, other);
                let are_done = self.has(repairs, wanted) && self.has(repairs, other);
                if are_done && self.gate().bounds.beyond <= beyond {
                    return true;
                }
                self.put(repairs, other.0, other_before);
            }
            repairs.refused.push_back(other);
        }
        self.put(repairs, wanted.0, before);
        false
    }

    fn try_change(&mut self, repairs: &mut Repairs<'_>, wanted: Wanted) -> bool {
        if repairs.price(wanted) > repairs.moves_left {
            return false;
        }
        let beyond = self.gate().bounds.beyond;
        let before = self.change(repairs, wanted);
        let is_done = self.has(repairs, wanted) && self.gate().bounds.beyond <= beyond;
        if !is_done {
            self.put(repairs, wanted.0, before);
        }
        is_done
    }

    /// Brings loads back within their bounds along the shortest paths, by at most `moves` moves.
    /// Returns the number of moves.
    fn make_room(&mut self, moves: usize) -> usize {
        self.aim_at_bounds();
        let (mut left, mut price) = (moves, 0);
        while self.has_source() {
            if self.find_layers() {
                self.gate_mut().paths_left = left.checked_div(price).unwrap_or(usize::MAX);
                let before = self.tree.beyond();
                self.take_paths();
                let taken = before - self.tree.beyond();
                if taken == 0 {
                    break;
                }
                left -= taken * price;
                continue;
            }
            let Some(step) = (price < left).then(|| self.least_step()).flatten() else { break };
            price = price.saturating_add(usize::try_from(step).expect("above 0"));
            if price > left {
                break;
            }
            self.raise_by(step);
        }
        // The repairs can't be undone path by path.
        self.gate_mut().since.clear();
        moves - left
    }
}
