//! The shape of a base: everything that matters to the rules, in one integer.
//!
//! The [`Shape`] of a base determines which rules it breaks, how often, and how many domains it can
//! lose. Its services don't matter. A mapping has few shapes. So the shape of nearly every base has
//! been examined before, and the base is only counted.

use super::breach::{BaseBreaches, Breaches};
use crate::cluster::{Level, Service, ServiceIndex, Topology};
use crate::util::Name;

/// The maximum number of replicas of a base with a shape.
pub(super) const SHAPE_WIDTH: usize = 8;

/// The location of a service, and its [`state`] in the last two bits.
///
/// Site, rack and host have 16 bits each, and the volume within its host has 14. So the leading
/// bits that two spots share tell how close their services are. If a host has more volumes than 14
/// bits can number, its last ones share a number. They then look like one volume, and a base on two
/// of them has no shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Spot(u64);

impl Spot {
    /// The spot of a name that no service has. It comes after all others.
    const UNKNOWN: Self = Self(u64::MAX);

    pub(super) fn new(topology: &Topology, service: Option<ServiceIndex>) -> Self {
        let Some(service) = service else { return Self::UNKNOWN };
        let domain = |level, service| topology.domain_at(level, service);
        let [site, rack, host, volume] = Level::ALL.map(|level| domain(level, service));
        let neighbours = topology.members(&topology.domains(Level::Host)[host]);
        let volume = volume - domain(Level::Volume, neighbours[0]);
        let path =
            [site, rack, host].into_iter().fold(0, |path, domain| path << 16 | domain as u64);
        Self(path << 16 | (volume.min(0x3FFF) as u64) << 2 | state(topology.at(service)))
    }
}

/// The state of a service, as far as it matters to the rules and to a quorum: 0 if it is available,
/// 1 if it is only up, 2 if it is down.
fn state(service: &Service) -> u64 {
    u64::from(!service.is_available()) + u64::from(!service.is_up())
}

/// The shape of a base.
///
/// The highest set bit marks the start. Below it, each replica has four bits, in the order of
/// location. Two of them are the state of its service. The other two are the number of levels at
/// which it is in the same domain as the previous replica. Unknown names come last, and have all
/// four bits set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Shape(u64);

impl Shape {
    /// The shape of a base with `REPLICAS` replicas. `spots` has the spots of all names.
    ///
    /// `None` if a cell is empty, or if two replicas could be on one service, because they are in
    /// one volume or have the same unknown name.
    #[inline]
    pub(super) fn of<const REPLICAS: usize>(
        row: &[Name; REPLICAS],
        spots: &[Spot],
    ) -> Option<Self> {
        let mut known = [Spot::UNKNOWN; REPLICAS];
        for (spot, &name) in known.iter_mut().zip(row) {
            *spot = *spots.get(name.index())?;
        }
        Self::of_spots(&mut known).filter(|shape| !shape.has_unknown() || !has_repeat(row))
    }

    /// Like [`Self::of`], for any number of replicas. Also `None` for more than [`SHAPE_WIDTH`].
    pub(super) fn of_any(row: &[Name], spots: &[Spot]) -> Option<Self> {
        let mut known = [Spot::UNKNOWN; SHAPE_WIDTH];
        let known = known.get_mut(..row.len())?;
        for (spot, &name) in known.iter_mut().zip(row) {
            *spot = spots[name.index()];
        }
        Self::of_spots(known).filter(|_| !has_repeat(row))
    }

    #[inline]
    fn of_spots(spots: &mut [Spot]) -> Option<Self> {
        // Sorts at most eight spots, without a branch on their values.
        for last in (1..spots.len()).rev() {
            for at in 0..last {
                let (a, b) = (spots[at], spots[at + 1]);
                (spots[at], spots[at + 1]) = (a.min(b), a.max(b));
            }
        }
        let mut shape = 1;
        // The first replica shares no level with this value.
        let mut last = spots.first().map_or(Spot::UNKNOWN, |first| Spot(!first.0));
        for &spot in &*spots {
            let apart = spot.0 ^ last.0;
            let replica = if spot == Spot::UNKNOWN {
                0b1111
            } else if apart < 4 {
                return None;
            } else {
                (spot.0 & 0b11) << 2 | u64::from(apart.leading_zeros() / 16)
            };
            shape = shape << 4 | replica;
            last = spot;
        }
        Some(Self(shape))
    }

    #[inline]
    const fn has_unknown(self) -> bool {
        self.0 & 0b1111 == 0b1111
    }

    /// Multiplicative hashing: the top bits of a product depend on all bits below.
    #[inline]
    const fn slot(self) -> usize {
        let hash = self.0.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        #[expect(clippy::cast_possible_truncation, reason = "less than there are slots")]
        let slot = (hash >> (64 - SLOTS.trailing_zeros())) as usize;
        slot
    }
}

/// Whether ascending names have one of them twice.
#[inline]
fn has_repeat(row: &[Name]) -> bool {
    row.windows(2).any(|pair| pair[0] == pair[1])
}

/// The number of shapes that are remembered. Most mappings have fewer.
const SLOTS: usize = 128;

/// A shape that has been examined.
#[derive(Debug, Clone, Copy, Default)]
struct Examined {
    shape: Shape,
    counts: BaseBreaches,
    /// The number of further bases with this shape.
    bases: u32,
}

/// The shapes that have been examined. Of those with the same hash, only the last one is kept.
pub(super) struct Shapes([Examined; SLOTS]);

impl Shapes {
    pub(super) fn new() -> Self {
        Self([Examined::default(); SLOTS])
    }

    /// Counts a base if its shape is remembered. Returns whether it is.
    #[inline]
    pub(super) fn count(&mut self, shape: Shape) -> bool {
        let examined = &mut self.0[shape.slot()];
        let is_known = examined.shape == shape;
        examined.bases += u32::from(is_known);
        is_known
    }

    /// Remembers a shape. Before it replaces another one, the breaches of the other's bases are
    /// added up.
    pub(super) fn insert(&mut self, shape: Shape, counts: BaseBreaches, breaches: &mut Breaches) {
        let examined = &mut self.0[shape.slot()];
        breaches.add_counts(examined.counts, examined.bases);
        *examined = Examined { shape, counts, bases: 0 };
    }

    /// Adds up the breaches of the counted bases.
    pub(super) fn finish(&self, breaches: &mut Breaches) {
        for examined in &self.0 {
            breaches.add_counts(examined.counts, examined.bases);
        }
    }
}
