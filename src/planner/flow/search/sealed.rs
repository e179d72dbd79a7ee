//! Sealed domains: those in which every base has reached the cap.
//!
//! A change of a base can lead into such a domain only from within. With caps such as 2+2+1 for
//! five replicas, all sites are sealed. A search would look at every replica to find that it can't
//! leave its site. Instead, it skips a service if all remaining candidates are in sealed domains
//! that the service is not in.
//!
//! A path can unseal a domain. The rest of its round may then miss paths, which the next one finds.

use std::ops::RangeInclusive;

use crate::planner::caps::{CappedDomain, Caps};
use crate::planner::flow::Cost;
use crate::planner::flow::bases::Bases;
use crate::planner::flow::solver::{CapKind, Solver};
use crate::planner::flow::sorted_services::Layer;
use crate::util::Place;

/// Finding the sealed domains takes a pass over the table. So a search does this only after it has
/// visited `1 / PATIENCE` of the bases.
const PATIENCE: usize = 32;

/// The number of rows that are counted together, which is several times faster than one by one.
const BLOCK_ROWS: usize = 64;

/// A base with an empty row has no arc from a service.
fn is_empty(row: &[Place]) -> bool {
    row.iter().all(|place| place.is_none())
}

impl Solver<'_> {
    /// Counts a visited base, and finds the sealed domains once the search turns out to be long.
    #[inline]
    pub(super) fn count_visit(&mut self) {
        self.visits += 1;
        if self.visits == self.bases.changed.len().div_ceil(PATIENCE) {
            self.sealed = self.find_sealed();
        }
    }

    /// The sealed domains that are not within another sealed domain.
    #[cold]
    fn find_sealed(&self) -> Vec<CappedDomain> {
        let Some(caps) = self.caps_of_all_bases() else { return Vec::new() };
        // Every base has a replica in a sealed domain, so one row shows all domains to test.
        let mut rows = self.bases.rows.chunks_exact(self.bases.width);
        let first_row = rows.find(|row| !is_empty(row)).unwrap_or_default();

        let mut sealed = Vec::<CappedDomain>::new();
        // Coarsest first, so that the domains within a sealed one need no pass over the table.
        for tier in caps.tiers.iter().rev() {
            for domain in first_row.iter().filter_map(|&place| tier.around(place)) {
                let is_covered = sealed.iter().any(|outer| outer.has(domain.first));
                // A domain that the current path has entered has room again if the path is undone.
                if !is_covered && !self.has_path_entered(domain) && self.is_sealed(domain) {
                    sealed.push(domain);
                }
            }
        }
        sealed
    }

    fn is_sealed(&self, domain: CappedDomain) -> bool {
        let Bases { width, rows, before, waivers, .. } = &self.bases;
        let cap = usize::from(domain.cap);
        let is_rule = self.caps.tiers.iter().any(|tier| tier.around(domain.first) == Some(domain));
        let is_never_exceeded = is_rule && before.fixed.is_empty() && waivers.is_empty();

        rows.chunks(BLOCK_ROWS * width).all(|block| {
            let mut rows = block.chunks_exact(*width);
            // If no row is above the cap, the total shows whether all have reached it.
            if is_never_exceeded {
                debug_assert!(rows.clone().all(|row| domain.count_in(row) <= cap));
                let total: u32 = block.iter().map(|&place| u32::from(domain.has(place))).sum();
                if total as usize == rows.len() * cap {
                    return true;
                }
            }
            rows.all(|row| domain.count_in(row) >= cap || is_empty(row))
        })
    }

    /// Caps that the current search applies to every base; `None` if there are no such caps.
    fn caps_of_all_bases(&self) -> Option<&Caps> {
        match self.even {
            Some(even) if self.cap_kind <= CapKind::Even => Some(even),
            // A waiver raises the caps of single bases, so the caps of the rules then prove
            // nothing.
            _ if !self.bases.waivers.is_empty() => None,
            _ => Some(self.caps),
        }
    }

    /// Whether the current path has moved a replica into a domain from outside.
    fn has_path_entered(&self, domain: CappedDomain) -> bool {
        self.path.swaps().any(|swap| domain.has(swap.to) && !domain.has(swap.from))
    }

    /// Whether all candidates with this layer and one of these potentials are in sealed domains
    /// that don't contain `place`. Overwrites `full_domains`.
    #[inline]
    pub(super) fn is_cut_off(
        &mut self,
        place: Place,
        layer: Layer,
        potentials: RangeInclusive<Cost>,
    ) -> bool {
        if self.sealed.is_empty() {
            return false;
        }
        let closed_to_place = self.sealed.iter().copied().filter(|domain| !domain.has(place));
        self.full_domains.set(closed_to_place);
        !self.candidates.has_outside(layer, potentials, &self.full_domains)
    }
}
