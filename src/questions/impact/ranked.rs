//! Ranks all losses of one or two units by the number of bases that they hurt.
//!
//! The number of bases that a pair hurts is the sum of what its units hurt alone, and a *joint
//! term*: plus 1 for each base that only both together hurt, minus 1 for each base that both hurt
//! alone. The joint terms of a unit are found by visiting its bases once. So each pair takes a few
//! instructions, whatever the number of bases.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::exposure::Exposure;
use crate::util::Unit;

/// Losses of units, each with the number of bases that it hurts.
pub(super) type Ranking = Vec<(u32, Vec<Unit>)>;

/// The losses that hurt the most and the fewest bases, and the distribution of all losses.
#[derive(Debug, Default)]
pub(super) struct Ranked {
    pub(super) worst: Ranking,
    pub(super) best: Ranking,
    /// For each number of bases, how many losses hurt so many; ascending.
    pub(super) distribution: Vec<(u32, u64)>,
    /// No loss hurts more bases.
    pub(super) at_most: u32,
}

impl Ranked {
    /// `alone` has the number of bases that each unit hurts.
    pub(super) fn singles(alone: &[u32], examples: usize) -> Self {
        let most = alone.iter().max().copied().unwrap_or_default();
        let mut losses = Losses::new(examples, most as usize);
        for (unit, &hurt) in Unit::all(alone.len()).zip(alone) {
            losses.add(hurt, [unit]);
        }
        losses.ranked()
    }

    pub(super) fn pairs(exposure: &Exposure, examples: usize) -> Self {
        let alone = exposure.hurt_alone();
        let joint = |base, [ours, theirs]: [u32; 2]| {
            let hurts = |replicas| i32::from(replicas > u32::from(exposure.spare(base)));
            hurts(ours + theirs) - hurts(ours) - hurts(theirs)
        };
        let mut losses = Losses::new(examples, exposure.bases());
        for (place, unit) in Unit::all(exposure.units).enumerate() {
            let others = Unit::all(exposure.units).zip(&alone).zip(exposure.shared(unit, joint));
            for ((other, &theirs), joint) in others.skip(place + 1) {
                let hurt = (alone[place] + theirs).checked_add_signed(joint);
                losses.add(hurt.expect("a loss hurts no less than none"), [unit, other]);
            }
        }
        losses.ranked()
    }
}

/// The first losses from both ends, and the number of all. Losses that hurt equally many bases are
/// in the order of their units.
struct Losses<const UNITS: usize> {
    worst: BinaryHeap<(Reverse<u32>, [Unit; UNITS])>,
    best: BinaryHeap<(u32, [Unit; UNITS])>,
    /// The maximum number of losses in each of these.
    examples: usize,
    /// For each number of bases, how many losses hurt so many.
    counts: Vec<u64>,
}

impl<const UNITS: usize> Losses<UNITS> {
    /// No loss hurts more than `most` bases.
    fn new(examples: usize, most: usize) -> Self {
        let counts = vec![0; most + 1];
        Self { worst: BinaryHeap::new(), best: BinaryHeap::new(), examples, counts }
    }

    fn add(&mut self, hurt: u32, units: [Unit; UNITS]) {
        add_if_first(&mut self.worst, (Reverse(hurt), units), self.examples);
        add_if_first(&mut self.best, (hurt, units), self.examples);
        self.counts[hurt as usize] += 1;
    }

    fn ranked(self) -> Ranked {
        let worst = self.worst.into_sorted_vec().into_iter();
        let best = self.best.into_sorted_vec().into_iter();
        let distribution = (0..).zip(self.counts).filter(|&(_, losses)| losses > 0);
        let distribution: Vec<_> = distribution.collect();
        Ranked {
            worst: worst.map(|(Reverse(hurt), units)| (hurt, units.to_vec())).collect(),
            best: best.map(|(hurt, units)| (hurt, units.to_vec())).collect(),
            at_most: distribution.last().map_or(0, |&(hurt, _)| hurt),
            distribution,
        }
    }
}

/// Adds an item if it is among the first `most`.
fn add_if_first<T: Ord>(first: &mut BinaryHeap<T>, item: T, most: usize) {
    if first.len() < most {
        first.push(item);
    } else if let Some(mut last) = first.peek_mut()
        && item < *last
    {
        *last = item;
    }
}
