//! Ranks all losses of one or two units.
//!
//! A pair hurts as many bases as its two units do alone, plus a *joint term*: 1 for each base that
//! only both together hurt, and -1 for each base that each hurts alone. One pass over the bases of
//! a unit finds all its joint terms. So each pair takes a few instructions, whatever the number of
//! bases.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::exposure::{Exposure, SharedBase};
use crate::util::index::Unit;

/// Units that are lost at once, and the number of bases that this hurts.
#[derive(Debug)]
pub(super) struct UnitsLost {
    /// Ascending.
    pub(super) units: Vec<Unit>,
    pub(super) hurt: u32,
}

/// The losses that hurt the most and the fewest bases, and the distribution of all losses.
#[derive(Debug, Default)]
pub(super) struct Ranking {
    pub(super) worst: Vec<UnitsLost>,
    pub(super) best: Vec<UnitsLost>,
    /// For each number of bases, how many losses hurt so many; ascending.
    pub(super) distribution: Vec<(u32, u64)>,
    /// No loss hurts more bases.
    pub(super) at_most: u32,
}

impl Ranking {
    /// A ranking with a single loss that is proven to be the worst.
    pub(super) fn of_worst(loss: UnitsLost) -> Self {
        Self { at_most: loss.hurt, worst: vec![loss], ..Self::default() }
    }

    /// Ranks the losses of one unit. `hurt_alone` has the number of bases that each unit hurts.
    pub(super) fn of_singles(hurt_alone: &[u32], examples: usize) -> Self {
        let max_hurt = hurt_alone.iter().max().copied().unwrap_or_default();
        let mut extremes = Extremes::new(examples, max_hurt as usize);
        for (unit, &hurt) in Unit::all(hurt_alone.len()).zip(hurt_alone) {
            extremes.add(hurt, [unit]);
        }
        extremes.into_ranking()
    }

    /// Ranks the losses of two units.
    pub(super) fn of_pairs(exposure: &Exposure, examples: usize) -> Self {
        let hurt_alone = exposure.hurt_alone();
        let mut extremes = Extremes::new(examples, exposure.bases());
        for (index, unit) in Unit::all(exposure.units).enumerate() {
            let joint_terms = exposure.sum_over_shared(unit, |shared| joint_term(exposure, shared));
            let others = Unit::all(exposure.units).zip(&hurt_alone).zip(joint_terms);
            // Each pair is added once, at its lower unit.
            for ((other, &hurt_by_other), joint) in others.skip(index + 1) {
                let hurt_apart = hurt_alone[index] + hurt_by_other;
                let hurt = hurt_apart.checked_add_signed(joint);
                extremes.add(hurt.expect("a number of bases is not negative"), [unit, other]);
            }
        }
        extremes.into_ranking()
    }
}

/// The part of one base in the joint term of two units: 1, 0 or -1.
#[inline]
fn joint_term(exposure: &Exposure, SharedBase { base, ours, theirs }: SharedBase) -> i32 {
    let spare = u32::from(exposure.spare(base));
    let hurt_by = |replicas| i32::from(replicas > spare);
    hurt_by(ours + theirs) - hurt_by(ours) - hurt_by(theirs)
}

/// A loss in a list of examples. The lowest example comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Example<Hurt, const UNITS: usize> {
    /// The number of hurt bases. It is reversed in the list of the worst losses.
    hurt: Hurt,
    /// Losses that hurt equally many bases are in the order of their units.
    units: [Unit; UNITS],
}

/// Collects the worst and the best losses, and counts all.
struct Extremes<const UNITS: usize> {
    worst: BinaryHeap<Example<Reverse<u32>, UNITS>>,
    best: BinaryHeap<Example<u32, UNITS>>,
    /// The maximum number of losses in each heap.
    examples: usize,
    /// For each number of bases, how many losses hurt so many.
    counts: Vec<u64>,
}

impl<const UNITS: usize> Extremes<UNITS> {
    /// No loss may hurt more than `max_hurt` bases.
    fn new(examples: usize, max_hurt: usize) -> Self {
        let counts = vec![0; max_hurt + 1];
        Self { worst: BinaryHeap::new(), best: BinaryHeap::new(), examples, counts }
    }

    fn add(&mut self, hurt: u32, units: [Unit; UNITS]) {
        keep_smallest(&mut self.worst, Example { hurt: Reverse(hurt), units }, self.examples);
        keep_smallest(&mut self.best, Example { hurt, units }, self.examples);
        self.counts[hurt as usize] += 1;
    }

    fn into_ranking(self) -> Ranking {
        let mut ranking = Ranking::default();
        for Example { hurt: Reverse(hurt), units } in self.worst.into_sorted_vec() {
            ranking.worst.push(UnitsLost { units: units.to_vec(), hurt });
        }
        for Example { hurt, units } in self.best.into_sorted_vec() {
            ranking.best.push(UnitsLost { units: units.to_vec(), hurt });
        }
        ranking.distribution = (0..).zip(self.counts).filter(|&(_, losses)| losses > 0).collect();
        ranking.at_most = ranking.distribution.last().map_or(0, |&(hurt, _)| hurt);
        ranking
    }
}

/// Adds an item to a heap that keeps the `limit` smallest items.
fn keep_smallest<T: Ord>(heap: &mut BinaryHeap<T>, item: T, limit: usize) {
    if heap.len() < limit {
        heap.push(item);
    } else if let Some(mut largest) = heap.peek_mut()
        && item < *largest
    {
        *largest = item;
    }
}
