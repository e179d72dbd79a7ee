//! Single moves of a limited plan, to services near those that they leave.
//!
//! They are the paths of one change at cost 1. A move within a domain doesn't change the load of
//! this domain or of those around it. So it is the least likely to make a load worse. The
//! moves keep the even caps, and crowded bases come first.

use std::ops::Range;

use super::direct::fullest;
use super::solve::Solver;
use crate::util::Place;

/// The maximum number of services that are tried in a domain for one replica.
const TRIES: usize = 4;

/// The services that lack replicas.
#[derive(Debug)]
struct Lacking {
    /// Ascending.
    places: Vec<Place>,
    /// For each place and for the end, the number of these services before it.
    before: Vec<u16>,
}

impl Lacking {
    fn new(places: Vec<Place>, all: usize) -> Self {
        let mut before = Vec::with_capacity(all + 1);
        for (count, end) in (0..=u16::MAX).zip(places.iter().map(|it| it.index()).chain([all])) {
            before.resize(end + 1, count);
        }
        Self { places, before }
    }

    #[inline]
    fn within(&self, places: Range<usize>) -> &[Place] {
        &self.places[self.before[places.start].into()..self.before[places.end].into()]
    }

    fn remove(&mut self, place: Place) {
        self.places.remove(self.before[place.index()].into());
        // No count is 0 here. A check for overflow would keep the loop from being vectorized.
        self.before[place.index() + 1..].iter_mut().for_each(|it| *it = it.wrapping_sub(1));
    }
}

impl Solver<'_> {
    /// Takes at most `most` paths that are a single change of one base and make nothing worse. Returns
    /// their number.
    pub(super) fn move_nearby(&mut self, most: usize) -> usize {
        let mut lacking = Lacking::new(self.lacking_services().collect(), self.caps.places());
        self.outdate_holders();
        let mut moves = 0;
        if lacking.places.is_empty() || self.tree.beyond() == 0 {
            return moves;
        }
        for base in self.crowded_bases().into_iter().map(|base| base as usize) {
            if moves == most || lacking.places.is_empty() {
                return moves;
            }
            let row = self.bases.row(base);
            let cell = fullest(row, &self.tree.excess, |it| self.even_caps().is_crowded(row, it));
            moves += usize::from(cell.is_some_and(|cell| self.move_one(base, cell, &mut lacking)));
        }
        for pass in 0.. {
            let before = moves;
            for base in self.random.order(self.bases.changed.len()) {
                if moves == most || lacking.places.is_empty() {
                    return moves;
                }
                // The first pass skips bases that already have a move.
                if (pass > 0 || !self.bases.is_changed(base))
                    && let Some(cell) = fullest(self.bases.row(base), &self.tree.excess, |_| true)
                {
                    moves += usize::from(self.move_one(base, cell, &mut lacking));
                }
            }
            // The search is faster for a rest that few bases can move.
            if pass > 0 && moves - before <= self.tree.beyond().min(most - moves) / 8 {
                break;
            }
        }
        moves
    }

    /// Moves the replica in a cell to a service that lacks replicas.
    #[inline]
    fn move_one(&mut self, base: usize, cell: usize, lacking: &mut Lacking) -> bool {
        let from = self.bases.row(base)[cell];
        if self.bases.is_changed(base) && self.bases.before.is_new(base, cell, from)
            || !self.may_move(base, from)
        {
            return false;
        }
        let start = self.random.below(1 << 16);
        let Some(to) = self.find_near(base, from, lacking, start) else { return false };
        let number = u32::try_from(base).expect("at most 65,536 bases");
        self.gate_mut().count(&[(number, from, to)]);
        self.bases.set(base, cell, to);
        self.tree.excess[from.index()] -= 1;
        self.tree.excess[to.index()] += 1;
        if self.tree.excess[to.index()] == 0 {
            lacking.remove(to);
        }
        true
    }

    /// Finds a service that lacks replicas, and that the base can hold in place of `from` without
    /// making anything worse. Finer domains around `from` come first. `start` selects the first
    /// service to try in each.
    #[inline]
    fn find_near(
        &self,
        base: usize,
        from: Place,
        lacking: &Lacking,
        start: usize,
    ) -> Option<Place> {
        let bounds = &self.gate().bounds;
        let fits = |&to: &Place| bounds.lets(from, to) && self.keeps_even_caps(base, from, to);
        // A replica has to leave a crowded domain, so the finer ones are of no use.
        let finer = if self.keeps_even_caps(base, from, from) {
            0
        } else {
            bounds.around(from).count().saturating_sub(1)
        };
        bounds.around(from).skip(finer).find_map(|places| {
            let near = lacking.within(places);
            let (last, first) = near.split_at(start.checked_rem(near.len())?);
            first.iter().chain(last).copied().take(TRIES).find(fits)
        })
    }
}
