//! The bases that hold a service, and the services that each of them could hold instead.
//!
//! For one base, all services that aren't its own have the same cost. So the search asks for *one*
//! price: the potential of such a service at the end of a tight arc. An own service is free, so its
//! potential is lower by 1. No domain around the service may be full after the old service has
//! left.

use super::holders::Holders;
use super::layer::Layer;
use super::path::{Cursor, Stage};
use super::solve::Solver;
use crate::util::Place;

/// A question: which services could this base get?
#[derive(Debug, Clone, Copy)]
pub(super) struct Asked {
    pub(super) base: usize,
    /// The service that leaves; none if the base lacks a replica.
    pub(super) leaving: Place,
    /// The potential of a new service at the end of a tight arc.
    pub(super) price: i64,
}

impl Solver<'_> {
    /// Finds the bases by service, if they are not known.
    pub(super) fn find_holders(&mut self) {
        if self.holders.is_none() {
            let updated = self.outdated.take().map(|holders| holders.updated(&self.bases));
            let new = || Holders::new(&self.bases, self.caps.places(), self.random.split());
            self.holders = Some(updated.unwrap_or_else(new));
        }
    }

    /// Must be called if bases change outside of a path.
    pub(super) fn outdate_holders(&mut self) {
        if self.holders.is_some() {
            self.outdated = self.holders.take();
        }
    }

    /// Returns the next base that holds a service and may find another one in a layer to replace
    /// it. Only [`Solver::look_at`] decides whether it does. The cursor stays at this base, and
    /// leaves the arcs of the load tree.
    ///
    /// Unchanged bases come before changed ones, so that few bases move twice. An unchanged base is
    /// returned only while the layer has a service left at its price, and a changed base only while
    /// the layer has one near this price.
    pub(super) fn next_holder(
        &mut self,
        place: Place,
        cursor: &mut Cursor,
        layer: Layer,
    ) -> Option<Asked> {
        let holders = self.holders.as_ref().expect("a path that leaves a service finds them first");
        let price = self.tree.potential[place.index()] + 1;
        if cursor.stage == Stage::Tree {
            *cursor = Cursor { stage: Stage::Unchanged, index: 0 };
        }
        if cursor.stage == Stage::Unchanged {
            let has_service = self.unreached.has((layer, price));
            let bases = if has_service { holders.unchanged(place, &self.bases) } else { &[] };
            while let Some(&base) = bases.get(cursor.index as usize) {
                let base = base as usize;
                if !self.bases.is_changed(base) && self.bases.holds(base, place) {
                    return Some(Asked { base, leaving: place, price });
                }
                cursor.index += 1;
            }
            *cursor = Cursor { stage: Stage::Changed, index: 0 };
        }
        let changed = &holders.changed[place.index()];
        while let Some(&base) = changed.get(cursor.index as usize) {
            if self.bases.holds(base as usize, place) {
                return Some(self.asked_to_replace(base, place));
            }
            cursor.index += 1;
        }
        None
    }

    /// The question for a base that holds the service `leaving`.
    pub(super) fn asked_to_replace(&self, base: u32, leaving: Place) -> Asked {
        let base = base as usize;
        let price = self.potential(leaving) + 1 - self.bases.cost(base, leaving);
        Asked { base, leaving, price }
    }

    /// Finds the full domains of a base, and stores them in `blocked`. Returns false without doing
    /// so if the layer has nothing for this base.
    pub(super) fn look_at(&mut self, asked: Asked, layer: Layer) -> bool {
        let Asked { base, leaving, price } = asked;
        let has_other = self.unreached.has((layer, price)) && self.may_move(base, leaving);
        if !has_other && self.find_given_up(base, |own| self.is_at(own, layer, price - 1)).is_none()
        {
            return false;
        }
        self.find_blocked(base, leaving, self.keeping);
        true
    }

    /// The next service of a layer that the base can get. `look_at` must have been called for it.
    pub(super) fn next_offer(
        &mut self,
        asked: Asked,
        layer: Layer,
        spread: usize,
    ) -> Option<Place> {
        let is_there = |own| self.is_at(own, layer, asked.price - 1);
        let own = self.find_returnable(asked.base, is_there);
        if own.is_some() || !self.may_move(asked.base, asked.leaving) {
            return own;
        }
        self.unreached.pick((layer, asked.price), &self.blocked, spread)
    }

    fn is_at(&self, place: Place, layer: Layer, potential: i64) -> bool {
        self.layer[place.index()] == layer && self.potential(place) == potential
    }

    /// The first own service that the base has lost and that is wanted.
    fn find_given_up(&self, base: usize, is_wanted: impl Fn(Place) -> bool) -> Option<Place> {
        if !self.bases.is_changed(base) {
            return None;
        }
        self.bases.own(base).find(|&own| is_wanted(own) && !self.bases.holds(base, own))
    }

    /// The same, if the base can have it again. `blocked` must have its full domains.
    pub(super) fn find_returnable(
        &self,
        base: usize,
        is_wanted: impl Fn(Place) -> bool,
    ) -> Option<Place> {
        self.find_given_up(base, |own| is_wanted(own) && self.blocked.lets(own))
    }
}
