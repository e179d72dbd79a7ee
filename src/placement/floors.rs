//! Floors: the number of replicas that every base has to have in a domain.
//!
//! If limits leave too little room under the [bare caps](super::RulesInForce::bare_cap), a domain whose
//! share is within its bare cap keeps this cap. A domain whose share is above it gets this cap as its floor.
//!
//! # Why the excess is then the least
//!
//! Take a domain with the bare cap `c` and the load `L`, and `B` bases. At least `L - c * B` of its
//! replicas exceed the cap. If `L >= c * B`, exactly so many do if and only if each base has at least `c`
//! replicas there. If `L <= c * B`, none does if and only if each base has at most `c`. This holds for any
//! number of replicas, and for each level by itself. So the floors and the caps describe the mappings whose
//! excess is the least for their loads. The [shares](super::preferred_caps) are the loads with the least
//! such bound, sites first. A bootstrap gives each base its share of each domain, rounded down or up, so a
//! mapping with these floors, caps and loads exists.
//!
//! # Bases that aren't complete
//!
//! The replicas that a base lacks for a floor are *reserved*: they count in this domain, and in all around
//! it, as if the base had them. A new replica takes a reserved place, or else needs room despite all of
//! them. So a set of services is allowed exactly if a valid base can contain it. These sets form a matroid,
//! since they are the sets that one flow can reach, in which each floor is a further source. So a greedy
//! choice still finds the cheapest set, and shortest paths still find the fewest moves.
//!
//! Replicas that can't move may leave a base fewer free replicas than it has reserved places. It then fills
//! as many of them as it can.

use std::ops::Range;

use super::tile::Tile;
use crate::cluster::Level;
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
pub(crate) struct Floor {
    pub(crate) level: Level,
    /// The index of the domain in its level.
    pub(crate) domain: usize,
    pub(crate) places: Range<usize>,
    pub(crate) least: u16,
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

    /// The floors, the finest levels first.
    pub(crate) fn all(&self) -> &[Floor] {
        &self.floors
    }

    /// The places that the floors reserve in a base with these services.
    pub(crate) fn reserved(&self, row: &(impl Iterator<Item = Place> + Clone)) -> Reserved<'_> {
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
pub(crate) struct Reserved<'a> {
    floors: &'a Floors,
    /// By floor. Those that the base lacks in finer domains don't count again.
    lacking: [u16; MAX_FLOORS],
}

impl Reserved<'_> {
    /// The places of the domains that lack a replica, the finest first.
    pub(crate) fn domains(&self) -> impl Iterator<Item = &Range<usize>> + Clone {
        let floors = self.floors.floors.iter().zip(&self.lacking);
        floors.filter(|(_, lacking)| **lacking > 0).map(|(floor, _)| &floor.places)
    }

    /// The number of reserved replicas in a domain.
    pub(crate) fn within(&self, domain: &Range<usize>) -> usize {
        let floors = self.floors.floors.iter().zip(&self.lacking);
        let inside = floors.filter(|(floor, _)| is_within(&floor.places, domain));
        inside.map(|(_, &lacking)| usize::from(lacking)).sum()
    }

    /// Whether a base with so many `replicas` needs one that isn't reserved.
    pub(crate) fn leaves_a_replica(&self, replicas: usize) -> bool {
        replicas + self.within(&(0..usize::MAX)) < self.floors.replicas
    }
}

pub(crate) const fn is_within(inner: &Range<usize>, outer: &Range<usize>) -> bool {
    outer.start <= inner.start && inner.end <= outer.end
}

fn count_in(row: &(impl Iterator<Item = Place> + Clone), domain: &Range<usize>) -> usize {
    row.clone().filter(|place| domain.contains(&place.index())).count()
}
