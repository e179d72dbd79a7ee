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

/// The number of bits for the domain of each level, in a [`ServiceCode`] and in a [`Path`].
const LEVEL_BITS: u32 = 16;

/// The number of bits for the [`state`] of a service.
const STATE_BITS: u32 = 2;
const STATE_MASK: u64 = (1 << STATE_BITS) - 1;

/// The highest number of a volume within its host that fits into one number with the state.
const MAX_VOLUME: usize = (1 << (LEVEL_BITS - STATE_BITS)) - 1;

/// The number of bits for each replica in a [`Shape`].
const REPLICA_BITS: u32 = 4;

/// The bits of a replica with an unknown name. No known service has them, since no state is 3.
const UNKNOWN_REPLICA: u64 = (1 << REPLICA_BITS) - 1;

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
        let site = topology.domain_at(Level::Site, service);
        let rack = topology.domain_at(Level::Rack, service);
        let host = topology.domain_at(Level::Host, service);

        // Domains are numbered in the order of location, so the volumes of a host are consecutive.
        let first_on_host = topology.members(&topology.domains(Level::Host)[host])[0];
        let first_volume = topology.domain_at(Level::Volume, first_on_host);
        let volume = (topology.domain_at(Level::Volume, service) - first_volume).min(MAX_VOLUME);

        let mut code = site as u64;
        code = code << LEVEL_BITS | rack as u64;
        code = code << LEVEL_BITS | host as u64;
        code = code << LEVEL_BITS | (volume as u64) << STATE_BITS;
        Self(code | state(topology.at(service)))
    }
}

/// The state of a service, as far as it matters to the rules and to a quorum: 0 if it is available,
/// 1 if it is only up, 2 if it is down.
fn state(service: &Service) -> u64 {
    if service.is_available() {
        0
    } else if service.is_up() {
        1
    } else {
        2
    }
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
        let mut row_codes = [ServiceCode::UNKNOWN; REPLICAS];
        for (code, &name) in row_codes.iter_mut().zip(row) {
            // An empty cell has no code.
            *code = *codes.get(name.index())?;
        }
        let shape = Self::from_codes(&mut row_codes)?;
        // The codes reveal a repeated service, but all unknown names have the same code.
        if shape.has_unknown() && has_repeat(row) {
            return None;
        }
        Some(shape)
    }

    /// Like [`Self::of`], for any number of replicas. Also `None` for more than [`SHAPE_WIDTH`].
    pub(super) fn from_any_row(row: &[MappingIndex], codes: &[ServiceCode]) -> Option<Self> {
        let mut buffer = [ServiceCode::UNKNOWN; SHAPE_WIDTH];
        let row_codes = buffer.get_mut(..row.len())?;
        for (code, &name) in row_codes.iter_mut().zip(row) {
            *code = codes[name.index()];
        }
        let shape = Self::from_codes(row_codes)?;
        if has_repeat(row) {
            return None;
        }
        Some(shape)
    }

    /// The shape of a base with these codes, which it sorts. `None` if two are in one volume.
    #[inline]
    fn from_codes(codes: &mut [ServiceCode]) -> Option<Self> {
        // A bubble sort of at most eight codes, which needs no branch on their values.
        for last in (1..codes.len()).rev() {
            for index in 0..last {
                let left = codes[index];
                let right = codes[index + 1];
                codes[index] = left.min(right);
                codes[index + 1] = left.max(right);
            }
        }

        // This bit marks the start.
        let mut shape = 1;
        // The first replica has no previous one. It shares no level with its own complement.
        let complement = |first: &ServiceCode| ServiceCode(!first.0);
        let mut previous = codes.first().map_or(ServiceCode::UNKNOWN, complement);
        for &code in &*codes {
            let differing_bits = code.0 ^ previous.0;
            let replica = if code == ServiceCode::UNKNOWN {
                UNKNOWN_REPLICA
            } else if differing_bits <= STATE_MASK {
                // At most the states differ, so both replicas are in one volume.
                return None;
            } else {
                let shared_levels = differing_bits.leading_zeros() / LEVEL_BITS;
                (code.0 & STATE_MASK) << (REPLICA_BITS - STATE_BITS) | u64::from(shared_levels)
            };
            shape = shape << REPLICA_BITS | replica;
            previous = code;
        }
        Some(Self(shape))
    }

    /// Whether a replica has an unknown name. Such replicas come last.
    #[inline]
    const fn has_unknown(self) -> bool {
        self.0 & UNKNOWN_REPLICA == UNKNOWN_REPLICA
    }

    /// The slot of the shape in [`Shapes`].
    #[inline]
    const fn slot(self) -> usize {
        // Multiplicative hashing: the top bits of a product depend on all bits below.
        let hash = self.0.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        #[expect(clippy::cast_possible_truncation, reason = "less than there are slots")]
        let slot = (hash >> (u64::BITS - SLOTS.trailing_zeros())) as usize;
        slot
    }
}

/// Whether ascending names have one of them twice.
#[inline]
fn has_repeat(row: &[MappingIndex]) -> bool {
    row.array_windows().any(|[a, b]| a == b)
}

/// The number of shapes that are remembered, a power of two. Most mappings have fewer.
const SLOTS: usize = 128;

/// A shape that has been examined.
#[derive(Debug, Clone, Copy, Default)]
struct Examined {
    shape: Shape,
    /// The breaches of each base with this shape.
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
        // This is part of the pass over the table, so it has no branch.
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
        let mut path = 0;
        for level in Level::ALL {
            path = path << LEVEL_BITS | topology.domain_at(level, service) as u64;
        }
        Self(path)
    }

    /// The number of levels at which both are in the same domain: 4 minus their distance.
    #[inline]
    pub(super) const fn depth(self, other: Self) -> usize {
        ((self.0 ^ other.0).leading_zeros() / LEVEL_BITS) as usize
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
