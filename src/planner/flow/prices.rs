//! Prices: the cost of the replicas above the default caps.
//!
//! The k-th replica of a base above the cap of a domain has the price k. In the network, the inner vertex of
//! this domain has a further arc for each k. These arcs get dearer, so a flow of minimum cost uses them in
//! order, and [the argument](super) for its optimality holds as it is.
//!
//! A change of a base, "`t` for `s`", saves the price of `s` and pays that of `t`, both next to the other
//! replicas. The difference is its *surcharge*. The search tries each surcharge in turn, as if the domains that
//! are dearer were full. This admits services that are cheaper than the surcharge says. But no such service has
//! the potential that the search asks for, since its arc would have a negative reduced cost.
//!
//! A tight arc can't have a larger surcharge than the potentials differ. So until a path needs a price, the search
//! tries only the surcharge 0. The passes that break ties use no other.

use std::ops::Range;

use super::solver::Solver;
use super::sorted_services::CLOSED;
use super::vacancy::Vacancy;
use super::{Cost, cost_of};
use crate::proof::EXCESS_WEIGHT;

/// A cost as its units of price, and the rest.
pub(crate) fn split(cost: Cost) -> (i64, i64) {
    let units = (cost + EXCESS_WEIGHT / 2).div_euclid(EXCESS_WEIGHT);
    let narrow = |part| i64::try_from(part).expect("a path has fewer than 2^24 units of price");
    (narrow(units), narrow(cost - units * EXCESS_WEIGHT))
}

impl Solver<'_> {
    /// The highest price of one replica.
    pub(super) fn highest_price(&self) -> isize {
        (self.caps.prices.len() * self.bases.width).cast_signed()
    }

    /// Sets `max_surcharge` for the current potentials. Short bases have the potential 0.
    pub(super) fn find_max_surcharge(&mut self) {
        if self.caps.prices.is_empty() {
            return;
        }
        let potentials = self.tree.potential[..self.caps.places()].iter().copied();
        let (units, _) =
            split(potentials.clone().fold(0, Cost::max) - potentials.fold(0, Cost::min));
        self.max_surcharge = self.highest_price().min(units.try_into().unwrap_or(isize::MAX));
    }

    /// The surcharges that a tight arc for a vacancy can have.
    #[inline]
    pub(super) fn surcharges(&self, vacancy: Vacancy) -> Range<isize> {
        if self.max_surcharge == 0 {
            return 0..1;
        }
        self.lowest_surcharge(vacancy)..self.max_surcharge + 1
    }

    /// No arc for a vacancy has a lower surcharge.
    pub(super) fn lowest_surcharge(&self, Vacancy { base, leaving, .. }: Vacancy) -> isize {
        -self.bases.price(base, leaving, self.caps).cast_signed().min(self.max_surcharge)
    }

    /// What the keys of candidates can add to the potential of a service and the cost of a move, on an arc with
    /// a surcharge up to `most`.
    #[inline]
    pub(super) fn offsets(&self, most: isize) -> impl Iterator<Item = Cost> + use<> {
        let kinds = if self.caps.closed.is_empty() { &[0][..] } else { &[0, CLOSED] };
        let surcharges = -self.max_surcharge..most + 1;
        kinds.iter().flat_map(move |kind| {
            surcharges.clone().map(move |surcharge| kind + cost_of(surcharge))
        })
    }
}
