//! Counts the bases that need not be examined: plain ones, and those whose shape has been examined.
//!
//! Most bases are plain, so a check spends most of its time in this loop, which takes a few
//! instructions for each replica.
//!
//! For levels with a cap, the replicas in each domain are counted in one integer with 16 counters
//! of four bits. Several such levels share the counters in equal parts. Several domains can share a
//! counter. A base can then look more crowded than it is, and its shape is looked up.

use super::shape::{SHAPE_WIDTH, ServiceCode, Shape, Shapes};
use crate::cluster::{Level, Rules};
use crate::mapping::{PrefixMapping, by_width};
use crate::util::MappingIndex;

/// All that the pass reads and writes for one name. It lies together, so that a replica touches
/// only one place in memory.
#[derive(Debug, Clone, Copy)]
struct NameLine {
    /// The domain that can have only one replica of a base, or `NOT_PLAIN`.
    domain: u32,
    /// The number of bases that have been counted for the name.
    load: u32,
    /// What a replica adds to the counters of its base: 1 for each of its domains with a cap.
    increments: u64,
}

/// The domain of a name without an available service: a bit that no domain has.
const NOT_PLAIN: u32 = 1 << 16;

/// The number of counters in an integer.
const COUNTERS: usize = 16;

/// The number of bits of a counter.
const COUNTER_BITS: usize = 4;

/// The highest value of a counter whose domain keeps its cap. One more sets its highest bit.
const AT_CAP: u16 = 7;

/// The highest bit of each counter.
const OVER_CAP: u64 = 0x8888_8888_8888_8888;

/// For each name of a mapping, the number of its bases, and the data that tells whether a base is
/// plain.
pub(super) struct PlainCounts {
    /// By name.
    lines: Vec<NameLine>,
    /// Whether any level has counters.
    has_counters: bool,
    /// The counters before the first replica of a base. Each starts as far below [`AT_CAP`] as its
    /// cap allows replicas.
    initial_counters: u64,
}

impl PlainCounts {
    /// Creates the counts of `names` names without services.
    pub(super) fn new(names: usize) -> Self {
        let line = NameLine { domain: NOT_PLAIN, load: 0, increments: 0 };
        Self { lines: vec![line; names], has_counters: false, initial_counters: 0 }
    }

    /// Sets other limits. `domain_of` returns the domain of a name at a level if its service is
    /// available.
    pub(super) fn set_limits(
        &mut self,
        limits: &PassLimits,
        domain_of: impl Fn(Level, usize) -> Option<usize>,
    ) {
        self.has_counters = !limits.caps.is_empty();
        let per_level = COUNTERS / limits.caps.len().max(1);

        // Counters that belong to no level stay 0.
        self.initial_counters = 0;
        for (position, level_cap) in limits.caps.iter().enumerate() {
            let initial = u64::from(AT_CAP.saturating_sub(level_cap.cap));
            let first_counter = position * per_level;
            for counter in first_counter..first_counter + per_level {
                self.initial_counters |= initial << (COUNTER_BITS * counter);
            }
        }

        for (name, line) in self.lines.iter_mut().enumerate() {
            let exclusive = domain_of(limits.apart, name);
            line.domain = exclusive.and_then(|domain| domain.try_into().ok()).unwrap_or(NOT_PLAIN);
            line.increments = 0;
            for (position, level_cap) in limits.caps.iter().enumerate() {
                if let Some(domain) = domain_of(level_cap.level, name) {
                    let counter = position * per_level + domain % per_level;
                    line.increments |= 1 << (COUNTER_BITS * counter);
                }
            }
        }
    }

    /// Counts a base for a name.
    #[inline]
    pub(super) fn add(&mut self, name: MappingIndex) {
        self.lines[name.index()].load += 1;
    }

    /// The number of bases of each name.
    pub(super) fn loads(&self) -> impl Iterator<Item = u32> {
        self.lines.iter().map(|line| line.load)
    }

    /// Counts the bases from `first` on, as long as they are plain or their shape has been
    /// examined. Returns the first other base, or the number of bases.
    ///
    /// With more than [`SHAPE_WIDTH`] replicas, this counts no base.
    pub(super) fn pass(
        &mut self,
        mapping: &PrefixMapping,
        first: usize,
        replicas: u16,
        shapes: &mut Shapes,
        codes: &[ServiceCode],
    ) -> usize {
        let has_counters = self.has_counters;
        by_width!(usize::from(replicas), REPLICAS => {
            if has_counters {
                pass::<REPLICAS, true>(mapping, first, self, shapes, codes)
            } else {
                pass::<REPLICAS, false>(mapping, first, self, shapes, codes)
            }
        }, else first)
    }
}

/// The loop of [`PlainCounts::pass`]. Not inlined: in the caller, all variants would share the registers.
#[inline(never)]
fn pass<const REPLICAS: usize, const HAS_COUNTERS: bool>(
    mapping: &PrefixMapping,
    first: usize,
    counts: &mut PlainCounts,
    shapes: &mut Shapes,
    codes: &[ServiceCode],
) -> usize {
    const { assert!(REPLICAS <= SHAPE_WIDTH, "a base that is passed has a shape") };
    let width = mapping.width();
    if width < REPLICAS {
        // Every base has too few replicas.
        return first;
    }

    let lines = &mut counts.lines[..];
    let initial_counters = counts.initial_counters;
    let mut rows = mapping.table()[first * width..].chunks_exact(width);
    // Returns whether it has counted the base.
    let mut try_count = |cells: &[MappingIndex]| {
        let Some((row, extra_cells)) = cells.split_first_chunk::<REPLICAS>() else { return false };
        // Empty cells come last, so the first extra cell tells whether there are extra replicas.
        if extra_cells.first().is_some_and(|cell| cell.is_some()) {
            return false;
        }
        if !is_plain::<REPLICAS, HAS_COUNTERS>(row, lines, initial_counters)
            && !count_by_shape(row, codes, shapes)
        {
            return false;
        }
        for &name in row {
            lines[name.index()].load += 1;
        }
        true
    };
    match rows.position(|cells| !try_count(cells)) {
        Some(counted) => first + counted,
        None => mapping.num_bases(),
    }
}

/// Counts a base for its shape, if this shape has been examined. Returns whether it has. Not
/// inlined, since the loop would have fewer registers.
#[inline(never)]
fn count_by_shape<const REPLICAS: usize>(
    row: &[MappingIndex; REPLICAS],
    codes: &[ServiceCode],
    shapes: &mut Shapes,
) -> bool {
    Shape::of(row, codes).is_some_and(|shape| shapes.count(shape))
}

/// Whether a base has no empty cell, and all its replicas are on available services and within the
/// limits.
#[inline]
fn is_plain<const REPLICAS: usize, const HAS_COUNTERS: bool>(
    row: &[MappingIndex; REPLICAS],
    lines: &[NameLine],
    initial_counters: u64,
) -> bool {
    let mut domains = [NOT_PLAIN; REPLICAS];
    // The bits of all domains together, so that one test finds any `NOT_PLAIN`.
    let mut domain_bits = 0;
    let mut counters = initial_counters;
    for (cell, &name) in row.iter().enumerate() {
        // An empty cell has no line.
        let Some(line) = lines.get(name.index()) else { return false };
        domains[cell] = line.domain;
        domain_bits |= line.domain;
        if HAS_COUNTERS {
            // A counter starts at 7 or less and gets at most 8 replicas, so it never carries over.
            counters += line.increments;
        }
    }

    let has_unavailable = domain_bits & NOT_PLAIN != 0;
    let is_over_cap = HAS_COUNTERS && counters & OVER_CAP != 0;
    if has_unavailable || is_over_cap {
        return false;
    }
    (1..REPLICAS).all(|cell| domains[..cell].iter().all(|earlier| *earlier != domains[cell]))
}

/// Limits for the replicas of a base. Within them, it keeps every cap, and can lose as many domains
/// as the bases before it.
///
/// Invariants:
/// 1. `caps` has levels coarser than `apart`, coarsest first, with strictly decreasing caps. A cap
///    that follows from that of a coarser level is left out.
/// 2. A cap of 0 at any level is a cap of 0 for sites.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PassLimits {
    /// Each domain of this level has at most one of the replicas.
    apart: Level,
    caps: Vec<LevelCap>,
}

/// The maximum number of replicas of a base in each domain of a level.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct LevelCap {
    level: Level,
    cap: u16,
}

impl PassLimits {
    /// The limits that follow from the rules, if every base so far can lose `tolerated` domains of
    /// each level.
    pub(super) fn new(rules: Rules, tolerated: [Option<u32>; 4]) -> Self {
        let by_level = Level::ALL.map(|level| {
            let losses = tolerated[level.index()].unwrap_or(0);
            rules.stated_cap(level).min(cap_for_losses(rules, losses))
        });
        if by_level.contains(&0) {
            // No base is plain.
            let no_replica = LevelCap { level: Level::Site, cap: 0 };
            return Self { apart: Level::Volume, caps: vec![no_replica] };
        }

        let coarsest_apart = Level::ALL.into_iter().find(|level| by_level[level.index()] == 1);
        let apart = coarsest_apart.unwrap_or(Level::Volume);

        let mut caps = Vec::new();
        let mut implied_cap = rules.replicas();
        for &level in &Level::ALL[..apart.index()] {
            let cap = by_level[level.index()];
            if cap < implied_cap {
                caps.push(LevelCap { level, cap });
                implied_cap = cap;
            }
        }
        Self { apart, caps }
    }
}

/// A cap with which a base can lose `losses` domains.
///
/// A base with `spare` replicas beyond its quorum can lose `k` domains if none of them has more
/// than `spare / k` of its replicas. No base can lose more than `spare` domains, so more losses set
/// no stricter cap.
fn cap_for_losses(rules: Rules, losses: u32) -> u16 {
    let spare = u32::from(rules.replicas() - rules.quorum());
    let losses = losses.min(spare);
    if losses == 0 {
        return u16::MAX;
    }
    u16::try_from(spare / losses).unwrap_or(u16::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Level::{Host, Rack, Site, Volume};

    fn limits(rules: Rules, tolerated: [u32; 4]) -> PassLimits {
        PassLimits::new(rules, tolerated.map(Some))
    }

    fn expected(apart: Level, caps: &[(Level, u16)]) -> PassLimits {
        let caps = caps.iter().map(|&(level, cap)| LevelCap { level, cap }).collect();
        PassLimits { apart, caps }
    }

    #[test]
    fn the_first_bases_must_be_as_far_apart_as_possible() {
        let rules = |replicas| Rules::new(replicas).unwrap();
        assert_eq!(limits(rules(3), [u32::MAX; 4]), expected(Site, &[]));
        assert_eq!(limits(rules(2), [u32::MAX; 4]), expected(Volume, &[]));
    }

    #[test]
    fn tolerated_losses_set_caps() {
        let rules = Rules::new(7).unwrap();
        assert_eq!(limits(rules, [0, 1, 2, 3]), expected(Host, &[(Rack, 3)]));
        assert_eq!(limits(rules, [1, 1, 1, 9]), expected(Volume, &[(Site, 3)]));
        assert_eq!(PassLimits::new(rules, [None; 4]).apart, Volume);
    }

    #[test]
    fn a_cap_that_a_coarser_level_implies_is_left_out() {
        let with_caps = |site, rack, host| {
            let rules = Rules::new(5).unwrap();
            let rules = rules.at_most(Site, site).unwrap();
            let rules = rules.at_most(Rack, rack).unwrap();
            let rules = rules.at_most(Host, host).unwrap();
            limits(rules, [0; 4])
        };
        assert_eq!(with_caps(4, 3, 2), expected(Volume, &[(Site, 4), (Rack, 3), (Host, 2)]));
        assert_eq!(with_caps(2, 3, 1), expected(Host, &[(Site, 2)]));
        assert_eq!(with_caps(3, 3, 3), expected(Volume, &[(Site, 3)]));
        assert_eq!(with_caps(9, 2, 5), expected(Volume, &[(Rack, 2)]));
    }
}
