//! Counts the bases that need not be examined: plain ones, and those whose shape has been examined.
//!
//! Most bases are plain, so a check spends most of its time in this loop, which takes a few
//! instructions for each replica.
//!
//! For levels with a cap, the replicas in each domain are counted in one integer with 16 counters
//! of four bits. Several such levels share the counters in equal parts. Several domains can share a
//! counter. A base can then look more crowded than it is, and its shape is looked up.

use super::pass_limits::PassLimits;
use super::shape::{SHAPE_WIDTH, Shape, Shapes, Spot};
use crate::cluster::Level;
use crate::mapping::{PrefixMapping, by_width};
use crate::util::Name;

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
    pub(super) fn add(&mut self, name: Name) {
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
        spots: &[Spot],
    ) -> usize {
        let is_crowded = self.is_crowded;
        by_width!(usize::from(replicas), REPLICAS => {
            if is_crowded {
                pass::<REPLICAS, true>(mapping, first, self, shapes, spots)
            } else {
                pass::<REPLICAS, false>(mapping, first, self, shapes, spots)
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
    spots: &[Spot],
) -> usize {
    const { assert!(REPLICAS <= SHAPE_WIDTH, "a base that is passed has a shape") };
    let width = mapping.width();
    if width < REPLICAS {
        return first;
    }
    let (lines, slack) = (&mut tally.lines[..], tally.slack);
    let mut rows = mapping.table()[first * width..].chunks_exact(width);
    let is_other = |row: &[Name]| {
        let Some((row, rest)) = row.split_first_chunk::<REPLICAS>() else { return true };
        if rest.first().is_some_and(|cell| cell.is_some()) {
            return true;
        }
        if !is_plain::<REPLICAS, IS_CROWDED>(row, lines, slack) && !is_known(row, spots, shapes) {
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
    row: &[Name; REPLICAS],
    spots: &[Spot],
    shapes: &mut Shapes,
) -> bool {
    Shape::of(row, spots).is_some_and(|shape| shapes.count(shape))
}

/// Whether a base has no empty cell, and all its replicas are on available services and within the
/// limits.
#[inline]
fn is_plain<const REPLICAS: usize, const IS_CROWDED: bool>(
    row: &[Name; REPLICAS],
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
