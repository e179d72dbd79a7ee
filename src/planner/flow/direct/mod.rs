//! Direct moves: most of the moves for a cluster that grew or lost services.
//!
//! After the first raise, most paths are a single change of one base. They lead from a service with
//! too many replicas, or from a base that lacks one, to a service with too few. A [`Mover`]
//! makes such changes in passes over the table, without the bases by service. The search does the
//! rest.
//!
//! All these changes keep the even caps and the [floors](crate::planner::caps::EvenFloors). Bases that
//! are crowded or below a floor move first. Other bases, except [waiting](super::waiting) ones, and
//! all new services are drawn at random.
//! A replica leaves its site only if the spread needs this, or if its site has too many replicas
//! and the other site too few.
//!
//! # The number of passes
//!
//! A pass moves at most one replica of each base. One pass makes one wave, but mixes badly: new
//! services have no bases in common, so each has too many in common with each old service. If a
//! part `f` of all replicas moves in `k` independent passes, such a pair has
//!
//! ```text
//! (1 - f * R * (k - 1) / (k * (R - 1))) / (1 - f)
//! ```
//!
//! times the common bases of a random placement, for `R` replicas. We take the fewest passes for
//! which this is at most 8/7. That is one pass if up to an eighth of the replicas move.
//!
//! # Why it is exact
//!
//! Each change is a path of one tight arc. It starts at a service with excess, or at a base that
//! lacks a replica. These are sources, at potential 0. It ends at a service with potential 1. So it
//! is tight if it costs 1. This is the case if the service that leaves was the base's own before
//! the plan, and the new one wasn't:
//!
//! - *The service that leaves is an own one.* A service that a base got in the flow has a potential
//!   of at least 1, so it isn't a source. To see this, suppose that `t` replaced `r` along a tight
//!   arc. Then `p(t) - new(t)` equals `p(r) - new(r)`, which isn't negative if `r` is an own
//!   service. Potentials never fall, so this stays true. The same holds for a service that a base
//!   got because it lacked a replica.
//! - *The new service isn't an own one.* Otherwise the base could take it back at cost 0 or less.
//!   This arc would have a negative reduced cost, and there is no such arc.
//!
//! The even caps are at least as strict as all rules. So these changes are also allowed for a base
//! that waives some rules.
//!
//! Fixed replicas never leave. A service that has fixed replicas in bases that take part has no
//! movable ones. So it has no excess.

mod domains;
mod mover;
mod receivers;

use domains::Sites;
use mover::{Mover, OptionalMoves};
use receivers::Receivers;

use super::solver::{Mixing, Solver};
use crate::mapping::by_width;
use crate::util::Place;

impl Solver<'_> {
    /// Makes direct moves. Returns the number of passes that are needed to mix the services.
    pub(crate) fn move_directly(&mut self, mixing: Mixing) -> usize {
        // A move from a source costs 1, so only arcs to potential 1 are tight.
        let receivers = self.receivers(usize::MAX, |solver, place| solver.potential(place) == 1);
        let optional = self.optional_moves(mixing);
        let passes = optional.passes;
        self.move_to(receivers, optional);
        passes
    }

    /// Gives bases the replicas that they lack, and moves no others. Potentials are ignored, since
    /// each of these replicas costs one move anywhere.
    pub(crate) fn fill_directly(&mut self) {
        let needed = self.short.iter().map(|short| usize::from(short.lacking)).sum();
        let receivers = self.receivers(needed, |_, _| true);
        self.move_to(receivers, OptionalMoves::NONE);
    }

    /// The services that lack replicas, ascending.
    fn lacking_services(&self) -> impl Iterator<Item = Place> {
        self.caps.open().filter(|place| self.tree.excess[place.index()] < 0)
    }

    /// The services that may receive replicas. If they lack more than `needed` in total, each is
    /// listed for its part of `needed`.
    fn receivers(
        &mut self,
        needed: usize,
        may_receive: impl Fn(&Self, Place) -> bool,
    ) -> Receivers {
        let total_deficit = self.tree.total_deficit();
        let to_receive = needed.min(total_deficit);
        let mut places = Vec::with_capacity(to_receive + self.caps.places());
        for place in self.lacking_services().filter(|&place| may_receive(self, place)) {
            let deficit = usize::try_from(-self.tree.excess[place.index()]).unwrap_or_default();
            let part = (deficit as u64 * to_receive as u64).div_ceil(total_deficit as u64);
            let entries = usize::try_from(part).unwrap_or(deficit);
            places.resize(places.len() + entries, place);
        }
        Receivers::new(places, self.even_caps(), self.random.split())
    }

    /// Plans the moves that remove the excess of the services. Also counts the bases that are
    /// crowded or below a floor, so that [`Solver::uncrowd`] can tell how many have improved.
    fn optional_moves(&mut self, mixing: Mixing) -> OptionalMoves {
        let service_excess = &self.tree.excess[..self.caps.places()];
        let total_excess: i64 = service_excess.iter().map(|&excess| excess.max(0)).sum();
        let max_moves = usize::try_from(total_excess).unwrap_or(0);

        // Without excess, no base can move, so the passes that find these bases are saved.
        let has_moves = max_moves > 0;
        let crowded = if has_moves { self.crowded_bases() } else { Vec::new() };
        let below_floors = if has_moves { self.bases_below_floors() } else { Vec::new() };
        self.crowding.crowded_at_first = has_moves.then_some(crowded.len());
        self.crowding.below_floors_at_first = below_floors.len();

        let passes = match mixing {
            Mixing::Free => passes_to_mix(max_moves, self.bases.width, self.bases.changed.len()),
            Mixing::FewMovesPerBase => 1,
        };
        let mut badly_spread = [crowded, below_floors].concat();
        if !self.waiting.is_empty() {
            badly_spread.sort_by_key(|&base| self.is_waiting(base as usize));
        }
        OptionalMoves { max_moves, badly_spread, mixing, passes }
    }

    /// Gives the receivers the replicas that bases lack, and those of the optional moves.
    fn move_to(&mut self, receivers: Receivers, optional: OptionalMoves) {
        self.outdate_index();
        by_width!(self.bases.width, WIDTH => self.move_in_rows::<WIDTH>(receivers, optional), else {
            self.move_in_rows::<0>(receivers, optional);
        });
        self.short.retain(|short| short.lacking > 0);
    }

    /// Whether replicas may leave several sites. Otherwise the loads of the receivers decide how
    /// many copies cross sites.
    fn may_several_sites_send(&self) -> bool {
        let may_send =
            |&place: &Place| self.tree.excess[place.index()] > 0 || !self.caps.is_open(place);
        let mut senders = Place::all(self.caps.places()).filter(may_send);
        let site = senders.next().and_then(|first| self.caps.sites.around(first));
        // A changed base may have lost any own service.
        self.bases.is_any_changed || site.is_some_and(|site| senders.any(|other| !site.has(other)))
    }

    /// The part of [`Solver::move_to`] that is compiled for each usual width.
    #[inline(never)]
    fn move_in_rows<const WIDTH: usize>(&mut self, receivers: Receivers, optional: OptionalMoves) {
        let even = self.even_caps();
        let has_sites = self.saves_traffic && self.may_several_sites_send();
        self.bases.is_any_changed = true;
        let excess = &mut self.tree.excess;
        let service_excess = &excess[..self.caps.places()];
        let sites =
            has_sites.then(|| Sites::new(self.caps, &self.bases, &self.short, service_excess));
        let bases = &mut self.bases;
        let mut mover =
            Mover::<WIDTH>::new(bases, excess, even, self.floors, sites, receivers, &optional);

        // Bases with the least choice come first, while most receivers are left.
        mover.fill_all(&mut self.short);
        mover.spread_all(optional.badly_spread, optional.mixing);
        mover.leave_sites_to_floors();
        if optional.max_moves > 0 {
            mover.relieve_domains(self.waiting, &mut self.random);
        }
        mover.move_in_passes(optional.passes, self.waiting, &mut self.random);
    }
}

/// The fewest passes that mix the services well enough.
fn passes_to_mix(moves: usize, replicas: usize, bases: usize) -> usize {
    let moves = moves as u128;
    let width = replicas as u128;
    let all_replicas = width * bases as u128;
    let partners = width.saturating_sub(1);
    for passes in 1..replicas {
        let count = passes as u128;
        // The bound of 8/7 from the top of this file, multiplied by its denominators.
        let bound = count * partners * all_replicas + 7 * moves * width * (count - 1);
        if 8 * count * partners * moves <= bound {
            return passes;
        }
    }
    replicas
}
