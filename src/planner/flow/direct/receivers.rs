//! The services that direct moves lead to.

use crate::planner::caps::Caps;
use crate::planner::flow::random::Random;
use crate::util::Place;

/// The services with too few replicas, each once for each replica that it lacks. So a draw prefers
/// the services with a large deficit, and no service gets more replicas than it lacks.
#[derive(Debug)]
pub(super) struct Receivers {
    places: Vec<Place>,
    /// Whether all receivers are in one exclusive domain. A base can then have any of them or none,
    /// so one draw is enough.
    is_one_domain: bool,
    random: Random,
}

/// A receiver, and the cell of a base that it gets.
#[derive(Clone, Copy)]
pub(super) struct Move {
    pub(super) cell: usize,
    pub(super) to: Place,
}

impl Receivers {
    /// Creates the receivers from ascending places.
    pub(super) fn new(places: Vec<Place>, even: &Caps, random: Random) -> Self {
        // The places ascend and domains are intervals, so the two ends decide.
        let first_domain = places.first().and_then(|&place| even.exclusive().domain(place));
        let last_domain = places.last().and_then(|&place| even.exclusive().domain(place));
        Self { places, is_one_domain: first_domain == last_domain, random }
    }

    #[inline]
    pub(super) const fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Draws up to `tries` services, until `cell_for` has a cell for one. This service leaves the
    /// list, so the caller has to make the move.
    #[inline]
    pub(super) fn draw(
        &mut self,
        tries: usize,
        cell_for: impl Fn(Place) -> Option<usize>,
    ) -> Option<Move> {
        let tries = if self.is_one_domain { 1 } else { tries };
        for _ in 0..tries {
            let index = self.random.below(self.places.len());
            let to = *self.places.get(index)?;
            if let Some(cell) = cell_for(to) {
                self.places.swap_remove(index);
                return Some(Move { cell, to });
            }
        }
        None
    }
}
