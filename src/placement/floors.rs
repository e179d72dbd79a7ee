//! Floors: the number of replicas that every base has to have in a domain. Only stored plans have them, and
//! only their proofs need them.
//!
//! A domain whose share is within its [bare cap](super::RulesInForce::bare_cap) keeps this cap. A domain whose
//! share is above it gets this cap as its floor.
//!
//! # Bases that aren't complete
//!
//! The replicas that a base lacks for a floor are *reserved*: they count in this domain, and in all around
//! it, as if the base had them. A new replica takes a reserved place, or else needs room despite all of
//! them. So a set of services is allowed exactly if a valid base can contain it. These sets form a matroid,
//! since they are the sets that one flow can reach, in which each floor is a further source. So a greedy
//! choice still finds the cheapest set.
//!
//! Replicas that can't move may leave a base fewer free replicas than it has reserved places. It then fills
//! as many of them as it can.

use std::ops::Range;

use super::tile::Tile;
use crate::util::{Limit, Place};

/// The floors of one level add up to at most the replicas of a base, and three levels can have some.
const MAX_FLOORS: usize = 3 * Limit::Replicas.max();

/// The domains that have a floor.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Floors {
    /// The finest levels first.
    floors: Vec<Floor>,
    replicas: usize,
}

/// The floor of one domain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Floor {
    pub(super) places: Range<usize>,
    pub(super) least: u16,
}

impl Floors {
    /// `floors` must begin with the finest level.
    pub(super) fn new(mut floors: Vec<Floor>, replicas: u16) -> Self {
        // Only held bases with too many replicas can give more domains such a share.
        floors.truncate(MAX_FLOORS);
        Self { floors, replicas: replicas.into() }
    }

    #[inline]
    pub(crate) const fn is_empty(&self) -> bool {
        self.floors.is_empty()
    }

    /// The places that the floors reserve in a base with these services.
    fn reserved(&self, row: &(impl Iterator<Item = Place> + Clone)) -> Reserved<'_> {
        let mut reserved = Reserved { floors: self, lacking: [0; MAX_FLOORS] };
        for (index, floor) in self.floors.iter().enumerate() {
            let taken = count_in(row, &floor.places) + reserved.within(&floor.places);
            let taken = u16::try_from(taken).unwrap_or(u16::MAX);
            reserved.lacking[index] = floor.least.saturating_sub(taken);
        }
        reserved
    }

    /// Whether a base with replicas at `others` can have one more at `place`, and still reach its floors.
    /// `around` are the domains around this place, with their caps.
    #[inline(never)]
    pub(crate) fn allow(
        &self,
        others: &(impl Iterator<Item = Place> + Clone),
        place: Place,
        mut around: impl Iterator<Item = Tile>,
    ) -> bool {
        let reserved = self.reserved(others);
        let filled = reserved.domains().find(|domain| domain.contains(&place.index()));
        let has_room = |Tile { places, most }| {
            let added = usize::from(filled.is_none_or(|filled| !is_within(filled, &places)));
            count_in(others, &places) + reserved.within(&places) + added <= most.into()
        };
        (filled.is_some() || reserved.leaves_a_replica(others.clone().count()))
            && around.all(has_room)
    }
}

/// The replicas that one base lacks for the floors.
struct Reserved<'a> {
    floors: &'a Floors,
    /// By floor. Those that the base lacks in finer domains don't count again.
    lacking: [u16; MAX_FLOORS],
}

impl Reserved<'_> {
    /// The places of the domains that lack a replica, the finest first.
    fn domains(&self) -> impl Iterator<Item = &Range<usize>> + Clone {
        let floors = self.floors.floors.iter().zip(&self.lacking);
        floors.filter(|(_, lacking)| **lacking > 0).map(|(floor, _)| &floor.places)
    }

    /// The number of reserved replicas in a domain.
    fn within(&self, domain: &Range<usize>) -> usize {
        let floors = self.floors.floors.iter().zip(&self.lacking);
        let inside = floors.filter(|(floor, _)| is_within(&floor.places, domain));
        inside.map(|(_, &lacking)| usize::from(lacking)).sum()
    }

    /// Whether a base with so many `replicas` needs one that isn't reserved.
    fn leaves_a_replica(&self, replicas: usize) -> bool {
        replicas + self.within(&(0..usize::MAX)) < self.floors.replicas
    }
}

const fn is_within(inner: &Range<usize>, outer: &Range<usize>) -> bool {
    outer.start <= inner.start && inner.end <= outer.end
}

fn count_in(row: &(impl Iterator<Item = Place> + Clone), domain: &Range<usize>) -> usize {
    row.clone().filter(|place| domain.contains(&place.index())).count()
}
