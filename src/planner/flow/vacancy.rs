//! The arcs that lead through a base.
//!
//! An arc through a base replaces one of its services. The service that leaves opens a *vacancy*,
//! and each service at the end of a tight arc is an *offer* for it.
//!
//! For one base, all services that aren't its own have the same cost. So an offer is a service with
//! one potential, the *price*, or an own service whose potential is lower by 1. No domain around
//! the offer may be full after the old service has left.

use super::solver::{Cursor, Solver, Stage};
use super::sorted_services::Layer;
use super::{Cost, cost_of};
use crate::util::Place;

/// A cell of a base that needs a new service.
#[derive(Debug, Clone, Copy)]
pub(super) struct Vacancy {
    pub(super) base: usize,
    /// The service that leaves; none if the base lacks a replica.
    pub(super) leaving: Place,
    /// The potential of a new service at the end of a tight arc.
    pub(super) price: Cost,
    /// The [surcharge](super::prices) of its offers, which `price` includes.
    pub(super) surcharge: isize,
}

impl Vacancy {
    /// The vacancy of a base that lacks a replica.
    pub(super) const fn of_short_base(base: u32) -> Self {
        // The base is a source, so its potential is 0. A new service costs one move.
        Self { base: base as usize, leaving: Place::NONE, price: 1, surcharge: 0 }
    }

    /// The same vacancy with other offers. It must have no surcharge yet.
    pub(super) const fn at(self, surcharge: isize) -> Self {
        Self { price: self.price + cost_of(surcharge), surcharge, ..self }
    }

    /// The potential of an own service at the end of a tight arc. Returning there is no move, so it
    /// costs 1 less than a new service.
    pub(super) const fn return_price(self) -> Cost {
        self.price - 1
    }
}

impl Solver<'_> {
    /// Returns the next base in which a service of `layer` might replace the service at `place`.
    /// [`Solver::prepare_offers`] decides whether one can. The cursor stays at the returned base.
    ///
    /// Unchanged bases come before changed ones, so that few bases move twice.
    pub(super) fn next_vacancy(
        &mut self,
        place: Place,
        cursor: &mut Cursor,
        layer: Layer,
    ) -> Option<Vacancy> {
        let by_service =
            self.by_service.as_ref().expect("the search has found the bases by service");
        let price = self.potential(place) + 1;
        if cursor.stage == Stage::Tree {
            *cursor = Cursor { stage: Stage::Unchanged, index: 0 };
        }

        if cursor.stage == Stage::Unchanged {
            // An unchanged base has lost no service, so its only offers are new services. It pays
            // no price, so no surcharge is negative.
            let has_offer = (0..=self.max_surcharge)
                .any(|extra| self.candidates.has((layer, price + cost_of(extra))));
            let unchanged = if has_offer { by_service.unchanged(place, &self.bases) } else { &[] };
            while let Some(&base) = unchanged.get(cursor.index as usize) {
                let base = base as usize;
                if !self.bases.is_changed(base) && self.bases.holds(base, place) {
                    return Some(Vacancy { base, leaving: place, price, surcharge: 0 });
                }
                cursor.index += 1;
            }
            *cursor = Cursor { stage: Stage::Changed, index: 0 };
        }

        let changed = by_service.changed(place);
        while let Some(&base) = changed.get(cursor.index as usize) {
            let base = base as usize;
            if self.bases.holds(base, place) {
                return Some(self.vacancy(base, place));
            }
            cursor.index += 1;
        }
        None
    }

    /// The vacancy that a base has if it loses the service `leaving`.
    pub(super) fn vacancy(&self, base: usize, leaving: Place) -> Vacancy {
        // The new service costs a move. If `leaving` is new too, its move is saved.
        let price = self.potential(leaving) + 1 - self.bases.cost(base, leaving);
        Vacancy { base, leaving, price, surcharge: 0 }
    }

    /// Prepares [`Solver::next_offer`]: finds the full domains of a base. Returns false without
    /// doing so if the layer has no service for this base.
    pub(super) fn prepare_offers(&mut self, vacancy: Vacancy, layer: Layer) -> bool {
        let Vacancy { base, leaving, price, surcharge } = vacancy;
        let has_new_service = self.candidates.has((layer, price)) && self.may_move(base, leaving);
        let is_tight = |service| self.has_key(service, layer, vacancy.return_price());
        if !has_new_service && self.find_lost(base, is_tight).is_none() {
            return false;
        }
        self.find_full_domains_at(base, (leaving, surcharge), self.cap_kind);
        true
    }

    /// The next service of a layer that can fill a vacancy. Own services come first. `seed` selects
    /// the first new service to try.
    pub(super) fn next_offer(
        &mut self,
        vacancy: Vacancy,
        layer: Layer,
        seed: usize,
    ) -> Option<Place> {
        let is_tight = |service| self.has_key(service, layer, vacancy.return_price());
        if let Some(service) = self.find_returnable(vacancy.base, is_tight) {
            return Some(service);
        }
        if !self.may_move(vacancy.base, vacancy.leaving) {
            return None;
        }
        self.candidates.pick((layer, vacancy.price), &self.full_domains, seed)
    }

    /// Whether a service has this layer and this potential.
    fn has_key(&self, place: Place, layer: Layer, potential: Cost) -> bool {
        self.layers[place.index()] == layer && self.potential(place) == potential
    }

    /// The first own service that the base has lost and that passes a test.
    fn find_lost(&self, base: usize, is_wanted: impl Fn(Place) -> bool) -> Option<Place> {
        if !self.bases.is_changed(base) {
            return None;
        }
        // `Bases::lost` would search the row before the cheaper test.
        let mut displaced = self.bases.displaced(base);
        displaced.find(|&service| is_wanted(service) && !self.bases.holds(base, service))
    }

    /// Like [`Self::find_lost`], but skips services in `full_domains`, which must be those of
    /// `base`.
    pub(super) fn find_returnable(
        &self,
        base: usize,
        is_wanted: impl Fn(Place) -> bool,
    ) -> Option<Place> {
        self.find_lost(base, |service| is_wanted(service) && self.full_domains.allows(service))
    }
}
