//! The location of a service in one integer, for fast comparisons.

use crate::cluster::{Level, ServiceIndex, Topology};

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
