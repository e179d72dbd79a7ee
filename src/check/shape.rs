//! The location of a service in one integer, and the shape of a base in another.
//!
//! The [`Shape`] of a base determines which rules it breaks, how often, and how many domains it can
//! lose. Its services don't matter. A mapping has few shapes. So the shape of nearly every base has
//! been examined before, and the base is only counted.

use super::breach::{BaseBreaches, Breaches};
use crate::cluster::{Level, Service, ServiceIndex, Topology};
use crate::util::MappingIndex;

/// The maximum number of replicas of a base with a shape.
pub(super) const SHAPE_WIDTH: usize = 8;

/// The location of a service, and its [`state`] in the last two bits.
///
/// Site, rack and host have 16 bits each, and the volume within its host has 14. So the leading
/// bits that two codes share tell how close their services are. If a host has more volumes than 14
/// bits can number, its last ones share a number. They then look like one volume, and a base on two
/// of them has no shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ServiceCode(u64);

impl ServiceCode {
    /// The code of a name that no service has. It comes after all others.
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
    /// The shape of a base with `REPLICAS` replicas. `codes` has the codes of all names.
    ///
    /// `None` if a cell is empty, or if two replicas could be on one service, because they are in
    /// one volume or have the same unknown name.
    #[inline]
    pub(super) fn of<const REPLICAS: usize>(
        row: &[MappingIndex; REPLICAS],
        codes: &[ServiceCode],
    ) -> Option<Self> {
        let mut known = [ServiceCode::UNKNOWN; REPLICAS];
        for (code, &name) in known.iter_mut().zip(row) {
            *code = *codes.get(name.index())?;
        }
        Self::from_codes(&mut known).filter(|shape| !shape.has_unknown() || !has_repeat(row))
    }

    /// Like [`Self::of`], for any number of replicas. Also `None` for more than [`SHAPE_WIDTH`].
    pub(super) fn from_any_row(row: &[MappingIndex], codes: &[ServiceCode]) -> Option<Self> {
        let mut known = [ServiceCode::UNKNOWN; SHAPE_WIDTH];
        let known = known.get_mut(..row.len())?;
        for (code, &name) in known.iter_mut().zip(row) {
            *code = codes[name.index()];
        }
        Self::from_codes(known).filter(|_| !has_repeat(row))
    }

    #[inline]
    fn from_codes(codes: &mut [ServiceCode]) -> Option<Self> {
        // Sorts at most eight codes, without a branch on their values.
        for last in (1..codes.len()).rev() {
            for at in 0..last {
                let (a, b) = (codes[at], codes[at + 1]);
                (codes[at], codes[at + 1]) = (a.min(b), a.max(b));
            }
        }
        let mut shape = 1;
        // The first replica shares no level with this value.
        let mut last = codes.first().map_or(ServiceCode::UNKNOWN, |first| ServiceCode(!first.0));
        for &code in &*codes {
            let apart = code.0 ^ last.0;
            let replica = if code == ServiceCode::UNKNOWN {
                0b1111
            } else if apart < 4 {
                return None;
            } else {
                (code.0 & 0b11) << 2 | u64::from(apart.leading_zeros() / 16)
            };
            shape = shape << 4 | replica;
            last = code;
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
fn has_repeat(row: &[MappingIndex]) -> bool {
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

/// The domains of a service: 16 bits for each level, with the coarsest on top.
///
/// Domains are nested. So two services share their domains from the coarsest level down to some
/// level, and no finer ones. The number of these levels follows from the leading bits that their
/// paths share. Paths are ordered by location.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) struct Path(u64);

impl Path {
    pub(super) fn of(topology: &Topology, service: ServiceIndex) -> Self {
        let domain = |level| topology.domain_at(level, service);
        Self(Level::ALL.into_iter().fold(0, |path, level| path << 16 | domain(level) as u64))
    }

    /// The number of levels at which both are in the same domain: 4 minus their distance.
    #[inline]
    pub(super) const fn depth(self, other: Self) -> usize {
        ((self.0 ^ other.0).leading_zeros() / 16) as usize
    }
}

/// Splits items into those of each domain of a level. The items must be in the order of their
/// paths.
pub(super) fn by_domain<T>(
    items: &[T],
    level: Level,
    path: impl Fn(&T) -> Path,
) -> impl Iterator<Item = &[T]> {
    items.chunk_by(move |a, b| path(a).depth(path(b)) > level.index())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Service;

    #[test]
    fn depth_is_four_less_the_distance() {
        let locations =
            ["s.r.h.v", "s.r.h.w", "s.r.i.v", "s.q.h.v", "t.r.h.v", "h.v", "v", "r.h.v"];
        let services: Vec<_> = (0..)
            .zip(locations)
            .map(|(port, location)| Service::new(format!("a:{port}"), location.parse().unwrap()))
            .collect();
        let topology = Topology::new(services).unwrap();
        let indices = topology.by_location();
        let path = |index: &ServiceIndex| Path::of(&topology, *index);
        let location = |index: &ServiceIndex| topology.services()[index.index()].location();
        assert!(indices.is_sorted_by_key(path));
        for a in indices {
            for b in indices {
                let distance = usize::from(location(a).distance(location(b)));
                assert_eq!(path(a).depth(path(b)), 4 - distance);
            }
        }
    }
}
