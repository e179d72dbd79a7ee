//! Keeps bases spread: among the flows of minimum cost, finds one with few crowded bases.
//!
//! A base is *crowded* if it has more replicas in a domain than the even cap. Its *former caps* are
//! the even caps, or what it had in a domain before the plan if that is more.
//!
//! # How
//!
//! While the flow is solved, [direct moves](super::direct) keep the even caps, and take replicas
//! from crowded domains first. Paths keep them too, until no such path is left. Usually no base is
//! crowded after this. Otherwise:
//!
//! 1. Each crowded base makes changes that have a reduced cost of 0 and lead out of a crowded domain.
//!    Loads are ignored, so services get an excess or a deficit.
//! 2. Paths of tight arcs restore the loads: first those that keep the even caps, then those that
//!    keep the former caps, then any. The flow before step 1 shows that this succeeds.
//!
//! Only tight arcs are used, so the cost stays the minimum, and the potentials still prove it.
//!
//! # Why bases keep their former caps whenever this is free
//!
//! Let `y` be a flow of minimum cost in which all bases keep them. The potentials are optimal, so `y`
//! differs from our flow only in tight arcs (complementary slackness).
//!
//! Take a base that exceeds a former cap, and the coarsest domain `D` where it does. `y` has fewer
//! replicas in `D`. So the difference has a way through the base from a service in `D` to one
//! outside. This way enters only domains where `y` has more replicas, which have room. It is a change
//! for step 1. So after step 1, all bases keep their former caps.
//!
//! Step 2 then finds a maximum flow in the network of tight arcs with the former caps. The
//! difference to `y` is a flow in this network that leaves no excess. So the maximum flow leaves none
//! either, and no other path is needed.
//!
//! By the same argument, no base is crowded at the end if some flow of minimum cost has none.

use super::layer::Layer;
use super::solve::{Crowding, Keeping, Mixing, Solver};
use crate::mapping::{by_width, map_row};
use crate::planner::caps::{Caps, Tier};
use crate::util::Place;

impl<'a> Solver<'a> {
    /// The even caps.
    pub(super) fn even_caps(&self) -> &'a Caps {
        self.even.unwrap_or(self.caps)
    }

    /// Finds the domains that are full for a base after it has lost the service `leaving`, and stores
    /// them in `blocked`.
    #[inline]
    pub(super) fn find_blocked(&mut self, base: usize, leaving: Place, keeping: Keeping) {
        let Self { bases, blocked, caps, .. } = self;
        let Some(even) = self.even.filter(|_| keeping != Keeping::Rules) else {
            return bases.find_full_domains(base, leaving, caps, blocked);
        };
        let held = bases.without(base, leaving).chain(bases.stays(base).iter().copied());
        if keeping == Keeping::EvenCaps {
            return blocked.fill(held, even, None);
        }
        bases.find_full_domains(base, leaving, caps, blocked);
        blocked.add_as_full_as(held, &bases.before.places(base), even);
    }

    /// Whether a base keeps the even caps around a service that replaces another.
    #[inline]
    pub(super) fn keeps_even_caps(&self, base: usize, from: Place, to: Place) -> bool {
        match self.even {
            None => self.bases.lets(base, from, to, self.caps),
            Some(even) if self.bases.stays(base).is_empty() => {
                even.lets_replace(self.bases.row(base), from, to)
            }
            Some(even) => {
                let stays = self.bases.stays(base).iter().copied();
                even.lets(&self.bases.without(base, from).chain(stays), to)
            }
        }
    }

    /// The crowded bases, in a random order.
    pub(super) fn crowded_bases(&mut self) -> Vec<u32> {
        let Some(even) = self.even else { return Vec::new() };
        let (rows, width) = (&self.bases.rows[..], self.bases.width);
        let mut is_crowded = vec![false; self.bases.changed.len()];
        let is_marked = by_width!(width, WIDTH => mark(rows.as_chunks::<WIDTH>().0, even, &mut is_crowded), else false);
        if !is_marked {
            for (row, mark) in rows.chunks_exact(width).zip(&mut is_crowded) {
                *mark = row.iter().any(|&place| even.is_crowded(row, place));
            }
        }
        if !is_crowded.iter().fold(false, |any, is_crowded| any | is_crowded) {
            return Vec::new();
        }
        let order = self.random.order(is_crowded.len());
        order.filter(|&base| is_crowded[base]).filter_map(|base| base.try_into().ok()).collect()
    }

    /// Makes a flow of minimum cost less crowded.
    pub(super) fn uncrowd(&mut self, mixing: Mixing) {
        let Crowding { at_first, may_have_grown } = self.crowding;
        // If all services have the same potential, no replica that has stayed can move for free.
        let mut potentials = self.caps.open().map(|place| self.potential(place));
        let is_level = potentials.next().is_none_or(|first| potentials.all(|it| it == first));
        if !may_have_grown && (is_level || at_first == Some(0)) {
            return;
        }
        let crowded = self.crowded_bases();
        if crowded.is_empty() {
            return;
        }
        // Each base that was crowded needs a move of its own. For more bases, the paths would only
        // take the changes back.
        let healed = at_first.map_or(0, |at_first| at_first.saturating_sub(crowded.len()));
        let moves = match mixing {
            Mixing::Free => self.bases.needed().all.saturating_sub(healed),
            Mixing::FewMovesPerBase | Mixing::None => 0,
        };
        self.outdate_holders();
        self.layer.fill(Layer::NONE);
        let potentials = &self.tree.potential;
        self.unreached.fill(self.caps, |place| Some((Layer::NONE, potentials[place.index()])));
        for (at, &base) in crowded.iter().enumerate() {
            while at < moves && self.leave_crowd(base, Keeping::EvenCaps) {}
            while self.bases.moves(base as usize) > 0 && self.leave_crowd(base, Keeping::FormerCaps)
            {
            }
        }
        self.take_all_paths(&[Keeping::EvenCaps, Keeping::FormerCaps, Keeping::Rules]);
    }

    /// Moves a replica out of a domain in which a base exceeds some caps, at a reduced cost of 0.
    /// Returns whether there is such a change.
    fn leave_crowd(&mut self, number: u32, keeping: Keeping) -> bool {
        let base = number as usize;
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            if from.is_none()
                || self.bases.before.is_fixed(base, cell, from)
                || !self.even_caps().is_crowded(self.bases.row(base), from)
            {
                continue;
            }
            self.find_blocked(base, from, keeping);
            if self.blocked.lets(from) {
                continue;
            }
            let (asked, start) = (self.asked_to_replace(number, from), self.random.below(1 << 16));
            if let Some(to) = self.next_offer(asked, Layer::NONE, start) {
                self.bases.set(base, cell, to);
                self.tree.excess[from.index()] -= 1;
                self.tree.excess[to.index()] += 1;
                return true;
            }
        }
        false
    }
}

/// Marks the short rows that exceed the even caps. Returns false if there are too many wider domains.
///
/// These are few, since each has a share of more than one replica of each base. So each gets a counter
/// of 4 bits in one integer, whose highest bit is set above the cap. The lowest 16 bits of this integer
/// are the exclusive domain.
#[inline(never)]
#[expect(clippy::needless_bitwise_bool, reason = "a loop without branches is faster")]
fn mark<const WIDTH: usize>(rows: &[[Place; WIDTH]], even: &Caps, marks: &mut [bool]) -> bool {
    const FULL: u64 = 0x8888_8888_8888_0000;
    let wider = even.wider().iter().flat_map(Tier::all).filter(|it| usize::from(it.cap) < WIDTH);
    let wider: Vec<_> = wider.zip((16..).step_by(4)).collect();
    if wider.len() > 12 || WIDTH > 8 {
        return false;
    }
    let slack: u64 = wider.iter().map(|(domain, shift)| (7 - u64::from(domain.cap)) << shift).sum();
    let seat = |place| {
        let ones = wider.iter().map(|(domain, shift)| u64::from(domain.has(place)) << shift);
        ones.sum::<u64>() | u64::from(even.exclusive().interval(place).0.bits())
    };
    let seats: Vec<u64> = Place::all(even.places()).map(seat).collect();
    for (row, mark) in rows.iter().zip(marks) {
        let seats = map_row(row, 0, |place| seats.get(place.index()).copied().unwrap_or(0xFFFF));
        let mut counters = slack;
        for (at, seat) in seats.iter().enumerate() {
            counters += seat & !0xFFFF;
            // Empty cells are alike, so such a row is looked at again.
            *mark |= seats[..at].iter().fold(false, |is_near, other| is_near | (other == seat));
        }
        *mark = counters & FULL != 0 || *mark && row.iter().any(|&it| even.is_crowded(row, it));
    }
    true
}
