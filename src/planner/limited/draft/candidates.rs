//! The services that can get the new replicas of repairs.

use super::cap_kinds;
use crate::planner::flow::{CapKind, Key, Layer, Solver, SortedServices};
use crate::planner::limited::loads::Loads;
use crate::util::Place;

/// The sort key of all candidates, so that any of them can be picked.
const ANY: Key = (Layer::NONE, 0);

/// Four lists of services, the best first.
///
/// The lists `lacking_with_room` and `with_room` start with the same services as the other two. A
/// service is removed from them when its load turns out to have no room.
#[derive(Debug, Default)]
pub(super) struct Candidates {
    lacking_with_room: SortedServices,
    with_room: SortedServices,
    /// The services that lack replicas.
    lacking: SortedServices,
    /// All services that may receive replicas.
    open: SortedServices,
    /// Selects the next service to try.
    seed: usize,
}

impl Candidates {
    /// Lists the services. The solver must aim at the bands.
    pub(super) fn new(solver: &Solver<'_>, loads: &Loads) -> Self {
        let is_lacking = |place: Place| solver.tree.excess[place.index()] < 0;
        // The seed grows with each added replica, so the next plan continues where this one ends.
        let total_load: i64 = loads.services().iter().sum();
        Self {
            lacking_with_room: list(solver, is_lacking),
            with_room: list(solver, |_| true),
            lacking: list(solver, is_lacking),
            open: list(solver, |_| true),
            seed: usize::try_from(total_load).unwrap_or_default(),
        }
    }

    /// Notes that a service has got all replicas that it lacked.
    pub(super) fn mark_filled(&mut self, place: Place) {
        self.lacking_with_room.remove(place);
        self.lacking.remove(place);
    }

    /// Finds a new service for a base. Services whose load has room come first, and among them
    /// those that lack replicas.
    pub(super) fn find(
        &mut self,
        solver: &mut Solver<'_>,
        loads: &Loads,
        base: usize,
    ) -> Option<Place> {
        let seed = &mut self.seed;
        let has_room = |place| loads.has_room(place);
        pick(&mut self.lacking_with_room, solver, base, seed, has_room)
            .or_else(|| pick(&mut self.with_room, solver, base, seed, has_room))
            .or_else(|| pick(&mut self.lacking, solver, base, seed, |_| true))
            .or_else(|| pick(&mut self.open, solver, base, seed, |_| true))
    }
}

/// The services that may receive replicas and pass a test.
fn list(solver: &Solver<'_>, is_listed: impl Fn(Place) -> bool) -> SortedServices {
    let mut services = SortedServices::default();
    services.fill(solver.caps, |place| is_listed(place).then_some(ANY));
    services
}

/// Picks a service from a list for a base. Removes the services that turn out not to fit.
///
/// Services that keep the even caps come first. Others count only if the solver keeps just the
/// rules at the moment.
#[inline]
fn pick(
    services: &mut SortedServices,
    solver: &mut Solver<'_>,
    base: usize,
    seed: &mut usize,
    fits: impl Fn(Place) -> bool,
) -> Option<Place> {
    // Preferring the floors here would use up the room that later repairs need.
    for &kind in cap_kinds(solver) {
        if kind == CapKind::Rules && solver.cap_kind != CapKind::Rules {
            break;
        }
        solver.find_full_domains(base, Place::NONE, kind);
        while let Some(place) = services.pick_evenly(ANY, &solver.full_domains, seed) {
            if fits(place) {
                return Some(place);
            }
            services.remove(place);
        }
    }
    None
}
