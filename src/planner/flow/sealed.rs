//! Sealed domains: those in which every base has reached the cap.
//!
//! A change of a base can lead into such a domain only from within. With caps such as 2+2+1 for
//! five replicas, all sites are sealed. A search would look at every replica to find that it can't
//! leave its site. Instead, it skips a service if all remaining candidates are in sealed domains
//! that the service is not in.
//!
//! A path can unseal a domain. The rest of its round may then miss paths, which the next one finds.

use std::ops::RangeInclusive;

use super::solver::{CapKind, Solver};
use super::sorted_services::Layer;
use crate::planner::caps::CappedDomain;
use crate::util::Place;

/// Finding the sealed domains takes a pass over the table. So a search does this only after it has
/// visited `1 / PATIENCE` of the bases.
const PATIENCE: usize = 32;

impl Solver<'_> {
    /// Counts a visited base, and finds the sealed domains once the search turns out to be long.
    #[inline]
    pub(super) fn count_visit(&mut self) {
        self.visits += 1;
        if self.visits == self.bases.changed.len().div_ceil(PATIENCE) {
            self.sealed = self.find_sealed();
        }
    }

    fn find_sealed(&self) -> Vec<CappedDomain> {
        // A waiver raises the caps of single bases, so the caps of the rules then prove nothing.
        let caps = match self.even.filter(|_| self.cap_kind <= CapKind::Even) {
            Some(even) => even,
            None if self.bases.waivers.is_empty() => self.caps,
            None => return Vec::new(),
        };
        // A base with an empty row has no arc from a service.
        let rows = self.bases.rows.chunks_exact(self.bases.width);
        let rows = rows.filter(|row| row.iter().any(|place| place.is_some()));
        // Every base has a replica in a sealed domain, so one row lists all candidates.
        let first = rows.clone().next().unwrap_or_default();
        // A domain that the current path has entered has room again if the path is undone.
        let is_entered = |domain: CappedDomain| {
            self.path.swaps().any(|it| domain.has(it.to) && !domain.has(it.from))
        };
        let mut sealed = Vec::<CappedDomain>::new();
        for tier in caps.tiers.iter().rev() {
            for domain in first.iter().filter_map(|&place| tier.around(place)) {
                if sealed.iter().all(|outer| !outer.has(domain.first))
                    && !is_entered(domain)
                    && rows.clone().all(|row| domain.count_in(row) >= domain.cap.into())
                {
                    sealed.push(domain);
                }
            }
        }
        sealed
    }

    /// Whether all candidates with this layer and one of these potentials are in sealed domains
    /// that don't contain `place`. Overwrites `full_domains`.
    #[inline]
    pub(super) fn is_cut_off(
        &mut self,
        place: Place,
        layer: Layer,
        potentials: RangeInclusive<i64>,
    ) -> bool {
        if self.sealed.is_empty() {
            return false;
        }
        self.full_domains.set(self.sealed.iter().copied().filter(|domain| !domain.has(place)));
        !self.candidates.has_outside(layer, potentials, &self.full_domains)
    }
}
