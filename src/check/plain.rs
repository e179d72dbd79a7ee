//! Counts the bases that need not be examined: plain ones, and those whose shape has been examined.
//!
//! Most bases are plain, so a check spends most of its time in this loop, which takes a few
//! instructions for each replica.
//!
//! For levels with a cap, the replicas in each domain are counted in one integer with 16 counters
//! of four bits. Several such levels share the counters in equal parts. Several domains can share a
//! counter. A base can then look more crowded than it is, and its shape is looked up.

use super::shape::{SHAPE_WIDTH, ServiceCode, Shape, Shapes};
use super::tolerated::Tolerated;
use crate::cluster::{Level, Rules, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, by_width};
use crate::util::MappingIndex;

/// The data of a name. One load reads it, and one store counts a base.
#[derive(Debug, Clone, Copy)]
struct TallyLine {
    /// The domain that can have only one replica of a base, or `NOT_PLAIN`.
    domain: u32,
    load: u32,
    /// A 1 in the counter of each domain with a cap.
    crowd: u64,
}

/// The domain of a name without an available service: a bit that no domain has.
const NOT_PLAIN: u32 = 1 << 16;

/// The number of four-bit counters in an integer.
const COUNTERS: usize = 16;

/// The highest bit of each counter.
const FULL: u64 = 0x8888_8888_8888_8888;

/// For each name of a mapping, the number of its bases, and the data that tells whether a base is
/// plain.
pub(super) struct Tally {
    lines: Vec<TallyLine>,
    is_crowded: bool,
    /// Added to the counters of a base, this sets the highest bit of each counter that is over its
    /// cap.
    slack: u64,
}

impl Tally {
    /// Creates a tally of `names` names without services.
    pub(super) fn new(names: usize) -> Self {
        let line = TallyLine { domain: NOT_PLAIN, load: 0, crowd: 0 };
        Self { lines: vec![line; names], is_crowded: false, slack: 0 }
    }

    /// Sets other limits. `domain` returns the domain of a name at a level if its service is
    /// available.
    pub(super) fn set_limits(
        &mut self,
        limits: &PassLimits,
        domain: impl Fn(Level, usize) -> Option<usize>,
    ) {
        let part = COUNTERS / limits.crowded.len().max(1);
        // Counters that belong to no level have no cap.
        self.slack = 0;
        for (place, &(_, cap)) in limits.crowded.iter().enumerate() {
            let slack = 7 - u64::from(cap.min(7));
            self.slack |= (0..part).fold(0, |all, at| all | slack << (4 * (place * part + at)));
        }
        self.is_crowded = !limits.crowded.is_empty();
        for (name, line) in self.lines.iter_mut().enumerate() {
            let apart = domain(limits.apart, name).and_then(|domain| domain.try_into().ok());
            line.domain = apart.unwrap_or(NOT_PLAIN);
            line.crowd = 0;
            for (place, &(level, _)) in limits.crowded.iter().enumerate() {
                let counter = domain(level, name).map(|domain| place * part + domain % part);
                line.crowd |= counter.map_or(0, |counter| 1 << (4 * counter));
            }
        }
    }

    #[inline]
    pub(super) fn add(&mut self, name: MappingIndex) {
        self.lines[name.index()].load += 1;
    }

    pub(super) fn loads(&self) -> impl Iterator<Item = u32> {
        self.lines.iter().map(|line| line.load)
    }

    /// Counts the bases from `first` on, as long as they are plain or their shape has been
    /// examined. Returns the first other base, or the number of bases.
    ///
    /// If the number of replicas is not a usual one, this counts no base.
    pub(super) fn pass(
        &mut self,
        mapping: &PrefixMapping,
        first: usize,
        replicas: u16,
        shapes: &mut Shapes,
        codes: &[ServiceCode],
    ) -> usize {
        let is_crowded = self.is_crowded;
        by_width!(usize::from(replicas), REPLICAS => {
            if is_crowded {
                pass::<REPLICAS, true>(mapping, first, self, shapes, codes)
            } else {
                pass::<REPLICAS, false>(mapping, first, self, shapes, codes)
            }
        }, else first)
    }
}

/// Not inlined: in the caller, all variants would share the registers.
#[inline(never)]
fn pass<const REPLICAS: usize, const IS_CROWDED: bool>(
    mapping: &PrefixMapping,
    first: usize,
    tally: &mut Tally,
    shapes: &mut Shapes,
    codes: &[ServiceCode],
) -> usize {
    const { assert!(REPLICAS <= SHAPE_WIDTH, "a base that is passed has a shape") };
    let width = mapping.width();
    if width < REPLICAS {
        return first;
    }
    let (lines, slack) = (&mut tally.lines[..], tally.slack);
    let mut rows = mapping.table()[first * width..].chunks_exact(width);
    let is_other = |row: &[MappingIndex]| {
        let Some((row, rest)) = row.split_first_chunk::<REPLICAS>() else { return true };
        if rest.first().is_some_and(|cell| cell.is_some()) {
            return true;
        }
        if !is_plain::<REPLICAS, IS_CROWDED>(row, lines, slack) && !is_known(row, codes, shapes) {
            return true;
        }
        for &name in row {
            lines[name.index()].load += 1;
        }
        false
    };
    rows.position(is_other).map_or(mapping.num_bases(), |passed| first + passed)
}

/// Whether the shape of a base has been examined. If so, counts the base. Not inlined, since the
/// loop would have fewer registers.
#[inline(never)]
fn is_known<const REPLICAS: usize>(
    row: &[MappingIndex; REPLICAS],
    codes: &[ServiceCode],
    shapes: &mut Shapes,
) -> bool {
    Shape::of(row, codes).is_some_and(|shape| shapes.count(shape))
}

/// Whether a base has no empty cell, and all its replicas are on available services and within the
/// limits.
#[inline]
fn is_plain<const REPLICAS: usize, const IS_CROWDED: bool>(
    row: &[MappingIndex; REPLICAS],
    lines: &[TallyLine],
    slack: u64,
) -> bool {
    let mut domains = [NOT_PLAIN; REPLICAS];
    let (mut all, mut crowds) = (0, slack);
    for (place, &name) in row.iter().enumerate() {
        let Some(line) = lines.get(name.index()) else { return false };
        domains[place] = line.domain;
        all |= line.domain;
        if IS_CROWDED {
            crowds += line.crowd;
        }
    }
    if all & NOT_PLAIN != 0 || IS_CROWDED && crowds & FULL != 0 {
        return false;
    }
    (1..REPLICAS).all(|place| domains[..place].iter().all(|other| *other != domains[place]))
}

/// Limits for the replicas of a base. Within them, it keeps every cap, and can lose as many domains
/// as the bases before it.
///
/// Invariants:
/// 1. `crowded` has levels coarser than `apart`, coarsest first, with strictly decreasing caps. A
///    cap that follows from that of a coarser level is left out.
/// 2. A cap of 0 at any level is a cap of 0 for sites.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PassLimits {
    /// Each domain of this level has at most one of the replicas.
    apart: Level,
    /// Each domain of these levels has at most this many of the replicas.
    crowded: Vec<(Level, u16)>,
}

impl PassLimits {
    /// The limits that follow from the rules, if every base so far can lose `tolerated` domains of
    /// each level.
    ///
    /// A base with `spare` replicas beyond its quorum can lose `k` domains if none of them has more
    /// than `spare / k` of its replicas. No base can lose more than `spare` domains, so a larger
    /// `tolerated` sets no stricter limit.
    pub(super) fn new(rules: Rules, tolerated: [Option<u32>; 4]) -> Self {
        let spare = u32::from(rules.replicas() - rules.quorum());
        let caps = Level::ALL.map(|level| {
            let losses = tolerated[level.index()].map_or(0, |losses| losses.min(spare));
            let withstands = spare.checked_div(losses).and_then(|cap| cap.try_into().ok());
            rules.cap(level).min(withstands.unwrap_or(u16::MAX))
        });
        if caps.contains(&0) {
            return Self { apart: Level::Volume, crowded: vec![(Level::Site, 0)] };
        }
        let apart = Level::ALL.into_iter().find(|level| caps[level.index()] == 1);
        let apart = apart.unwrap_or(Level::Volume);
        let mut least = rules.replicas();
        let coarser = Level::ALL.into_iter().zip(caps).take_while(|&(level, _)| level < apart);
        let is_tighter = |&(_, cap): &(Level, u16)| {
            let is_tighter = cap < least;
            least = least.min(cap);
            is_tighter
        };
        Self { apart, crowded: coarser.filter(is_tighter).collect() }
    }
}

/// Recognizes plain bases with more replicas than the counters of a [`Tally`] hold.
///
/// The replicas are counted by domain, from the coarsest level to the first one that keeps all of
/// them apart. Let the fullest domain of a level have `most`, and let `repeats` replicas not be the
/// first of their domain. Then `k` domains have at most `k * most` replicas, and at most
/// `k + repeats`.
pub(super) struct WideBases {
    replicas: usize,
    /// The number of replicas beyond the quorum.
    spare: u32,
    caps: [u32; 4],
    /// For each name with an available service, its domain at each level.
    domains: Vec<Option<[usize; 4]>>,
    /// The number of replicas in each domain of a level. All are 0 between two bases.
    sizes: Vec<u32>,
}

impl WideBases {
    /// `services` has the service of each name.
    pub(super) fn new(
        topology: &Topology,
        rules: Rules,
        services: &[Option<ServiceIndex>],
    ) -> Self {
        let domains = |service: &Option<ServiceIndex>| {
            let service = service.filter(|&it| topology.at(it).is_available())?;
            Some(Level::ALL.map(|level| topology.domain_at(level, service)))
        };
        Self {
            replicas: rules.replicas().into(),
            spare: (rules.replicas() - rules.quorum()).into(),
            caps: Level::ALL.map(|level| rules.cap(level).into()),
            domains: services.iter().map(domains).collect(),
            sizes: vec![0; topology.services().len()],
        }
    }

    /// Whether a base certainly is valid, and can lose as many domains as the bases before it.
    pub(super) fn is_plain(&mut self, row: &[MappingIndex], tolerated: Tolerated) -> bool {
        if row.len() != self.replicas || row.iter().any(|name| self.domains[name.index()].is_none())
        {
            return false;
        }
        let (mut most, mut repeats) = (u32::MAX, 0);
        (0..Level::ALL.len()).all(|level| {
            if most > 1 {
                (most, repeats) = self.count(row, level);
            }
            let losses = tolerated.0[level].map_or(0, |losses| losses.min(self.spare));
            most <= self.caps[level] && (losses * most).min(losses + repeats) <= self.spare
        })
    }

    /// Returns `most` and `repeats` for a level.
    fn count(&mut self, row: &[MappingIndex], level: usize) -> (u32, u32) {
        let domains =
            row.iter().filter_map(|name| Some(self.domains[name.index()].as_ref()?[level]));
        let (mut most, mut repeats) = (0, 0);
        for domain in domains.clone() {
            let size = &mut self.sizes[domain];
            repeats += u32::from(*size > 0);
            *size += 1;
            most = most.max(*size);
        }
        domains.for_each(|domain| self.sizes[domain] = 0);
        (most, repeats)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(rules: Rules, tolerated: [u32; 4]) -> (Level, Vec<(Level, u16)>) {
        let limits = PassLimits::new(rules, tolerated.map(Some));
        (limits.apart, limits.crowded)
    }

    #[test]
    fn the_first_bases_are_to_be_as_far_apart_as_can_be() {
        let rules = |replicas| Rules::new(replicas).unwrap();
        assert_eq!(limits(rules(3), [u32::MAX; 4]), (Level::Site, vec![]));
        assert_eq!(limits(rules(2), [u32::MAX; 4]), (Level::Volume, vec![]));
    }

    #[test]
    fn what_may_be_lost_is_a_cap() {
        let rules = Rules::new(7).unwrap();
        assert_eq!(limits(rules, [0, 1, 2, 3]), (Level::Host, vec![(Level::Rack, 3)]));
        assert_eq!(limits(rules, [1, 1, 1, 9]), (Level::Volume, vec![(Level::Site, 3)]));
        assert_eq!(PassLimits::new(rules, [None; 4]).apart, Level::Volume);
    }

    #[test]
    fn a_cap_that_a_coarser_level_implies_is_left_out() {
        let rules = Rules::new(5).unwrap();
        let caps = |site, rack, host| {
            let rules =
                rules.at_most(Level::Site, site).unwrap().at_most(Level::Rack, rack).unwrap();
            limits(rules.at_most(Level::Host, host).unwrap(), [0; 4])
        };
        let (site, rack, host) = (Level::Site, Level::Rack, Level::Host);
        assert_eq!(caps(4, 3, 2), (Level::Volume, vec![(site, 4), (rack, 3), (host, 2)]));
        assert_eq!(caps(2, 3, 1), (host, vec![(site, 2)]));
        assert_eq!(caps(3, 3, 3), (Level::Volume, vec![(site, 3)]));
        assert_eq!(caps(9, 2, 5), (Level::Volume, vec![(rack, 2)]));
    }
}
