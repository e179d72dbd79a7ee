//! Keeps bases spread: among the flows of minimum cost, finds one with few crowded bases.
//!
//! A base is *crowded* if it has more replicas in a domain than the even cap. Its *former caps* are
//! the even caps, or what it had in a domain before the plan if that is more.
//!
//! # How
//!
//! While the flow is solved, [direct moves](super::direct) keep the even caps and the [`EvenFloors`].
//! They first move bases that are crowded or below a floor. Paths keep both too, until no such path
//! is left. Usually all bases are well spread after this. Otherwise:
//!
//! 1. Each of the others makes changes that have a reduced cost of 0, and lead out of a crowded
//!    domain or up to a floor. Loads are ignored, so services get an excess or a deficit.
//! 2. Paths of tight arcs restore the loads: first those that keep the floors too, then those that
//!    keep the even caps, then the former caps, then any. The flow before step 1 shows that this
//!    succeeds.
//!
//! Only tight arcs are used, so the cost stays the minimum, and the potentials still prove it.
//!
//! # Why bases keep their former caps whenever this is free
//!
//! Let `y` be a flow of minimum cost in which all bases keep them. The potentials are optimal, so
//! `y` differs from our flow only in tight arcs (complementary slackness).
//!
//! Take a base that exceeds a former cap, and the coarsest domain `D` where it does. `y` has fewer
//! replicas in `D`. So the difference has a way through the base from a service in `D` to one
//! outside. This way enters only domains where `y` has more replicas, which have room. It is a
//! change for step 1. So after step 1, all bases keep their former caps.
//!
//! Step 2 then finds a maximum flow in the network of tight arcs with the former caps. The
//! difference to `y` is a flow in this network that leaves no excess. So the maximum flow leaves
//! none either, and no other path is needed.
//!
//! By the same argument, no base is crowded at the end if some flow of minimum cost has none.

use super::bases::Short;
use super::marks;
use super::solver::{CapKind, Crowding, Mixing, Solver};
use super::sorted_services::{Layer, SEEDS};
use crate::planner::caps::{Caps, EvenFloors};
use crate::util::Place;

impl<'a> Solver<'a> {
    /// The even caps, which may be those of the rules.
    pub(crate) fn even_caps(&self) -> &'a Caps {
        self.even.unwrap_or(self.caps)
    }

    /// Finds the domains that are full for a base after it has lost the service `leaving`, and
    /// stores them in `full_domains`.
    #[inline]
    pub(crate) fn find_full_domains(&mut self, base: usize, leaving: Place, cap_kind: CapKind) {
        self.find_full_domains_at(base, (leaving, 0), cap_kind);
    }

    /// The same for the offers with a [surcharge](super::prices).
    #[inline]
    pub(super) fn find_full_domains_at(
        &mut self,
        base: usize,
        (leaving, surcharge): (Place, isize),
        cap_kind: CapKind,
    ) {
        let Self { bases, full_domains, copies, caps, .. } = self;
        let held = || bases.without(base, leaving);

        // The even caps are at least as strict as all rules, so they replace the rules and waivers.
        match (self.even, cap_kind) {
            (Some(even), CapKind::Local | CapKind::Floors | CapKind::Even) => {
                full_domains.fill(held(), even, None);
            }
            _ => bases.find_full_domains(base, leaving, caps, full_domains),
        }
        bases.close_dearer_domains(base, (leaving, surcharge), caps, full_domains);

        // The floors, the sites and the former caps close further domains.
        match (self.even, cap_kind) {
            (_, CapKind::Local | CapKind::Floors) => {
                let confining = EvenFloors::confining(self.floors, bases.row(base), leaving);
                // A short base may have no room in the domain that it lacks. It would then stay
                // short until a path happens to move one of its replicas, a few in each round.
                if leaving.is_some() || !full_domains.covers(confining) {
                    full_domains.confine(confining);
                }
                if cap_kind == CapKind::Local && leaving.is_some() {
                    if bases.is_changed(base) {
                        copies.count(bases, base, caps);
                        copies.close_far_sites(leaving, full_domains);
                    } else if let Some(site) = caps.sites.around(leaving) {
                        full_domains.confine(site);
                    }
                }
            }
            (Some(even), CapKind::Former) => {
                full_domains.add_former_caps(held(), &bases.before.places(base), even);
            }
            _ => {}
        }
    }

    /// Whether a base keeps the even caps and the floors if one service replaces another.
    #[inline]
    pub(crate) fn keeps_spread(&self, base: usize, from: Place, to: Place) -> bool {
        if !self.keeps_even_caps(base, from, to) {
            return false;
        }
        self.floors.is_empty()
            || EvenFloors::confining(self.floors, self.bases.row(base), from).has(to)
    }

    /// Whether a base keeps the even caps around a service that replaces another.
    #[inline]
    pub(crate) fn keeps_even_caps(&self, base: usize, from: Place, to: Place) -> bool {
        let Some(even) = self.even else { return self.bases.allows(base, from, to, self.caps) };
        even.allows_replacing(self.bases.row(base), from, to)
    }

    /// The crowded bases, in a random order.
    pub(crate) fn crowded_bases(&mut self) -> Vec<u32> {
        let Some(even) = self.even else { return Vec::new() };
        let is_crowded = marks::crowded(&self.bases, even);
        self.marked_bases(&is_crowded)
    }

    /// The bases that have all their replicas, but too few in a domain, in a random order.
    pub(crate) fn bases_below_floors(&mut self) -> Vec<u32> {
        if self.floors.is_empty() {
            return Vec::new();
        }
        let mut is_below = marks::below_floors(&self.bases, self.floors, self.caps.places());
        // A short base may still reach its floors with the replicas that it lacks.
        for &Short { base, .. } in &self.short {
            is_below[base as usize] = false;
        }
        self.marked_bases(&is_below)
    }

    /// The bases with a mark, in a random order.
    fn marked_bases(&mut self, marks: &[bool]) -> Vec<u32> {
        // Usually no base is marked. Unlike `any`, a fold can be vectorized.
        let has_mark = marks.iter().fold(false, |has_mark, mark| has_mark | mark);
        if !has_mark {
            return Vec::new();
        }
        let marked = (0..).zip(marks).filter(|(_, mark)| **mark);
        let bases: Vec<_> = marked.map(|(base, _)| base).collect();
        // The length of an order is a power of two, so some of its indices are skipped.
        let order = self.random.order(bases.len().next_power_of_two());
        order.filter_map(|index| bases.get(index).copied()).collect()
    }

    /// Reduces crowding at no cost, by steps 1 and 2 at the top of this file. Without this, three times as
    /// many bases can stay crowded after hosts have joined one at a time.
    pub(super) fn uncrowd(&mut self, mixing: Mixing) {
        let Crowding { crowded_at_first, below_floors_at_first, may_have_grown } = self.crowding;
        // If all services have the same potential, only replicas that have already moved can move
        // at no cost.
        let potentials_differ = !self.are_potentials_equal();
        let may_uncrowd = may_have_grown || (potentials_differ && crowded_at_first != Some(0));
        let crowded = if may_uncrowd { self.crowded_bases() } else { Vec::new() };
        let may_rise = mixing == Mixing::Free && potentials_differ && below_floors_at_first > 0;
        let below_floors = if may_rise { self.bases_below_floors() } else { Vec::new() };
        if crowded.is_empty() && below_floors.is_empty() {
            return;
        }

        // Step 1.
        let moves = if mixing == Mixing::Free { self.bases.total_moves() } else { 0 };
        let spare_for_caps = spare_moves(moves, crowded_at_first.unwrap_or(0), crowded.len());
        let spare_for_floors = spare_moves(moves, below_floors_at_first, below_floors.len());
        self.prepare_free_changes();
        self.leave_crowded_domains(&crowded, spare_for_caps);
        for &base in below_floors.iter().take(spare_for_floors) {
            while self.rise_to_floor(base as usize) {}
        }

        // Step 2 restores the loads.
        self.take_all_paths(&[CapKind::Floors, CapKind::Even, CapKind::Former, CapKind::Rules]);
    }

    /// Whether all open services have the same potential.
    fn are_potentials_equal(&self) -> bool {
        let mut potentials = self.caps.open().map(|place| self.potential(place));
        let Some(first) = potentials.next() else { return true };
        potentials.all(|potential| potential == first)
    }

    /// Prepares [`Solver::change_for_free`]. It ignores loads, so each open service is a candidate.
    pub(super) fn prepare_free_changes(&mut self) {
        self.outdate_index();
        self.layers.fill(Layer::NONE);
        let potentials = &self.tree.potential;
        self.candidates.fill(self.caps, |place| Some((Layer::NONE, potentials[place.index()])));
    }

    /// Step 1 for the crowded bases. The first `spare` bases aim at the even caps, and all bases at
    /// their former caps.
    fn leave_crowded_domains(&mut self, crowded: &[u32], spare: usize) {
        for (index, &base) in crowded.iter().enumerate() {
            let base = base as usize;
            if index < spare {
                while self.leave_crowded_domain(base, CapKind::Even) {}
            }
            // The former caps are a guarantee, so `spare` doesn't limit these changes. A base
            // without a move can't exceed them.
            while self.bases.moves(base) > 0 && self.leave_crowded_domain(base, CapKind::Former) {}
        }
    }

    /// Moves a replica out of a domain in which a base exceeds some caps, at a reduced cost of 0.
    /// Returns whether there is such a change.
    fn leave_crowded_domain(&mut self, base: usize, cap_kind: CapKind) -> bool {
        self.change_for_free(base, |solver, from| {
            if !solver.even_caps().is_crowded(solver.bases.row(base), from) {
                return false;
            }
            solver.find_full_domains(base, from, cap_kind);
            // A domain that is full without this replica is over its cap with it.
            !solver.full_domains.allows(from)
        })
    }

    /// Moves a replica into a domain in which a base is below the floor, at a reduced cost of 0.
    /// Returns whether there is such a change.
    fn rise_to_floor(&mut self, base: usize) -> bool {
        let Some(goal) = EvenFloors::lacking(self.floors, self.bases.row(base)) else {
            return false;
        };
        self.change_for_free(base, |solver, from| {
            solver.find_full_domains(base, from, CapKind::Floors);
            solver.full_domains.confine(goal);
            !goal.has(from)
        })
    }

    /// Replaces one replica of a base at a reduced cost of 0, and returns whether it could.
    /// `prepare` tells whether a replica should move, and finds the full domains for this.
    pub(super) fn change_for_free(
        &mut self,
        base: usize,
        prepare: impl Fn(&mut Self, Place) -> bool,
    ) -> bool {
        for cell in 0..self.bases.width {
            let from = self.bases.row(base)[cell];
            let is_movable = from.is_some() && !self.bases.before.is_fixed(base, cell, from);
            if !is_movable || !prepare(self, from) {
                continue;
            }
            let vacancy = self.vacancy(base, from);
            let seed = self.random.below(SEEDS);
            if let Some(to) = self.next_offer(vacancy, Layer::NONE, seed) {
                self.bases.set(base, cell, to);
                self.tree.excess[from.index()] -= 1;
                self.tree.excess[to.index()] += 1;
                return true;
            }
        }
        false
    }
}

/// The number of badly spread bases that can still improve, from their number before the direct
/// moves and their current number.
///
/// Each improved base needs a move, and the number of moves is fixed. Step 2 would undo any further
/// changes.
const fn spare_moves(moves: usize, bases_at_first: usize, bases_left: usize) -> usize {
    let improved = bases_at_first.saturating_sub(bases_left);
    moves.saturating_sub(improved)
}
