//! The services that direct moves lead to.

use crate::planner::caps::{Caps, Tier};
use crate::planner::flow::random::Random;
use crate::util::Place;

/// The services with too few replicas, each once for each replica that it lacks. So a draw prefers
/// the services with a large deficit, and no service gets more replicas than it lacks.
#[derive(Debug)]
pub(super) struct Receivers {
    places: Vec<Place>,
    /// The same entries by the first place of their site, since few draws from all would hit one of
    /// many sites. Empty until the first such draw. An entry of either list is void once its
    /// service lacks nothing.
    by_site: Vec<Vec<Place>>,
    /// The maximum number of draws for a base.
    max_tries: usize,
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
        // A base can have any service of one exclusive domain, or none. Prices close most receivers to most bases.
        let max_tries = match (first_domain == last_domain, even.prices.is_empty()) {
            (true, _) => 1,
            (false, false) => 2,
            (false, true) => usize::MAX,
        };
        Self { places, by_site: Vec::new(), max_tries, random }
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
        excess: &[i64],
        cell_for: impl Fn(Place) -> Option<usize>,
    ) -> Option<Move> {
        draw_from(&mut self.places, &mut self.random, tries.min(self.max_tries), excess, cell_for)
    }

    /// Like [`Self::draw`], among the services in the site of `sender`.
    #[inline]
    pub(super) fn draw_near(
        &mut self,
        sender: Place,
        sites: &Tier,
        tries: usize,
        excess: &[i64],
        cell_for: impl Fn(Place) -> Option<usize>,
    ) -> Option<Move> {
        if self.by_site.is_empty() {
            self.by_site.resize(excess.len(), Vec::new());
            for &place in &self.places {
                let (site, _) = sites.interval(place);
                self.by_site[site.index()].push(place);
            }
        }
        let near = &mut self.by_site[sites.domain(sender)?.index()];
        draw_from(near, &mut self.random, tries, excess, cell_for)
    }
}

#[inline]
fn draw_from(
    places: &mut Vec<Place>,
    random: &mut Random,
    mut tries: usize,
    excess: &[i64],
    cell_for: impl Fn(Place) -> Option<usize>,
) -> Option<Move> {
    while tries > 0 {
        let index = random.below(places.len());
        let to = *places.get(index)?;
        if excess[to.index()] >= 0 {
            places.swap_remove(index);
        } else if let Some(cell) = cell_for(to) {
            places.swap_remove(index);
            return Some(Move { cell, to });
        } else {
            tries -= 1;
        }
    }
    None
}
