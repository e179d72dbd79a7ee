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
//! 1. If there are many, they are repaired at once, as far as the limit allows. Most get
//!    [direct moves](super::direct), as in the complete plan. If loads then keep their bounds, no plan
//!    repairs more of these bases. Otherwise this is undone.
//! 2. One base after the other is repaired, if this takes no load beyond its bounds. Newcomers are
//!    services that lack replicas, or else others with room. The services that a base loses have
//!    room for others, so some bases that were refused before are tried again.
//! 3. For the remaining bases, the services with room are not enough. They are [forced](super::force),
//!    together with earlier ones that were refused, and with bases that only have extra replicas.

use std::collections::VecDeque;

use super::repairs::{Choices, Repair, Repairs, Replicas, Wanted, in_order};
use super::solve::Solver;
use crate::util::Place;

/// Up to this number, bases are repaired one by one. This is slower, but leaves slightly better loads.
const MANY: usize = 256;

/// The number of refused bases that are tried again after a base was repaired.
const ASKED_AGAIN: usize = 16;

/// Refused bases are tried again if more than one in this many was repaired.
const ENOUGH: usize = 64;

/// The maximum number of attempts to make room for bases that need the same number of newcomers.
const MOST_TRIES: usize = 32;

impl Solver<'_> {
    /// Repairs bases by at most `moves` moves.
    pub(super) fn repair<'r>(&mut self, moves: usize, replicas: &'r dyn Replicas) -> Repairs<'r> {
        let mut repairs = self.repairs(moves, replicas);
        let most_lacking = repairs.list.last().map_or(0, |repair| repair.lacking);
        let most = u16::try_from(self.gate().moves_per_base)
            .map_or(most_lacking, |it| it.min(most_lacking));
        let most_for_quorum = repairs.list.iter().filter_map(|it| it.quorum).max();
        // Bases for which others have to make room need more moves, so they come last.
        for may_move_others in [false, true] {
            for count in most_for_quorum.into_iter().flat_map(|it| 0..=it.min(most)) {
                let wanted =
                    repairs.wanted(count..=u16::MAX, |it| it.quorum.filter(|it| *it == count));
                self.repair_some(&mut repairs, wanted, may_move_others);
            }
        }
        // Beside held services, some bases stay invalid even if they are complete. They come last.
        for (can_be_valid, may_move_others) in
            [(true, false), (true, true), (false, false), (false, true)]
        {
            for price in 0..=most {
                if usize::from(price) > repairs.moves_left {
                    break;
                }
                let is_next = |it: &&Repair| {
                    it.can_be_valid == can_be_valid
                        && it.lacking - it.newcomers.unwrap_or(0) == price
                };
                let lacking = price..=if price == 0 { 0 } else { most };
                let wanted =
                    repairs.wanted(lacking, |it| Some(it).filter(is_next).map(|it| it.lacking));
                self.repair_some(&mut repairs, wanted, may_move_others);
            }
        }
        // Moves that are left partly repair bases that need more. A dead base can only start empty on
        // all its services at once.
        for count in (1..=most).rev().filter(|&count| count < most_lacking) {
            let is_dead = |it: &Repair| it.up == 0 && it.all > 0;
            let wanted = repairs.wanted(count + 1..=u16::MAX, |it| (!is_dead(it)).then_some(count));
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
        let list = in_order(self.broken_bases(replicas));
        self.short = Vec::new();
        let kept = if list.is_empty() { Vec::new() } else { self.bases.rows.clone() };
        for repair in &list {
            self.bases.row_mut(repair.base()).fill(Place::NONE);
        }
        let (waivers, refused) = (self.bases.waivers.clone(), VecDeque::new());
        let (has_moved_others, choices) = (false, Choices::default());
        Repairs { replicas, list, kept, waivers, refused, has_moved_others, moves_left, choices }
    }

    /// The bases that break rules. Adjacent bases may have the same services. If they were repaired in
    /// order, these would lose all their replicas. So the order is random.
    fn broken_bases(&mut self, replicas: &dyn Replicas) -> Vec<Repair> {
        if self.short.is_empty() && !self.bases.is_any_changed {
            return Vec::new();
        }
        let mut lacking = vec![0; self.bases.changed.len()];
        for &(base, count) in &self.short {
            lacking[base as usize] = count;
        }
        let mut list = Vec::with_capacity(self.short.len());
        for base in self.random.order(lacking.len()) {
            if lacking[base] > 0 || self.bases.is_changed(base) {
                list.push(replicas.repair(&self.bases, base, lacking[base]));
            }
        }
        list
    }

    /// Repairs some bases, as far as there are moves and room for them.
    pub(super) fn repair_some(
        &mut self,
        repairs: &mut Repairs<'_>,
        mut wanted: Vec<Wanted>,
        may_move_others: bool,
    ) {
        // Bases that were refused before come first, so they must not lose their moves.
        if wanted.len() > MANY && repairs.refused.is_empty() && repairs.can_afford_any(&wanted) {
            self.force_all(repairs, &mut wanted);
        }
        if !repairs.can_afford_any(&wanted) {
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

    /// Tries the refused bases again.
    pub(super) fn repair_refused(&mut self, repairs: &mut Repairs<'_>) {
        if repairs.refused.is_empty() {
            return;
        }
        repairs.choices = self.choices();
        for _ in 0..repairs.refused.len() {
            self.ask_again(repairs);
        }
    }

    fn ask_again(&mut self, repairs: &mut Repairs<'_>) {
        let Some(wanted) = repairs.refused.pop_front() else { return };
        if repairs.is_open(wanted) && !self.try_change(repairs, wanted) {
            repairs.refused.push_back(wanted);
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
}
