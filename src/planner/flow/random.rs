//! The numbers that break ties between equally good moves. The same input gives the same numbers.

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

#[derive(Debug, Clone)]
pub(crate) struct Random(SplitMix64);

impl Random {
    /// Numbers that depend on each of these facts.
    pub(crate) fn new(facts: impl Iterator<Item = u64>) -> Self {
        let seed = facts.fold(0, |seed, fact| SplitMix64::seed_from_u64(seed ^ fact).next_u64());
        Self(SplitMix64::seed_from_u64(seed))
    }

    /// Other numbers, independent of those that follow here.
    pub(super) fn split(&mut self) -> Self {
        Self(SplitMix64::seed_from_u64(self.0.next_u64()))
    }

    /// A number below `bound`, which is at most 2^32. 0 if `bound` is 0.
    #[inline]
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(((self.0.next_u64() >> 32) * bound as u64) >> 32).unwrap_or_default()
    }

    /// The numbers below `count`, which is a power of two, in a new order. This needs no memory, and
    /// no time for the numbers that aren't used.
    pub(crate) fn order(&mut self, count: usize) -> impl Iterator<Item = usize> + Clone + use<> {
        let (mask, half) = (count - 1, count.ilog2().div_ceil(2));
        let [first, second, offset] = [1, 1, 0].map(|odd| self.below(count) | odd);
        // Each step is a permutation: a product with an odd number, and a sum with the upper bits.
        (0..count).map(move |number: usize| {
            let number = number.wrapping_mul(first).wrapping_add(offset) & mask;
            let number = (number ^ number >> half).wrapping_mul(second) & mask;
            number ^ number >> half
        })
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn an_order_has_each_number_once(seed in any::<u64>(), bits in 0..13_u32) {
            let order = Random::new([seed].into_iter()).order(1 << bits);
            prop_assert!(order.sorted().eq(0..1 << bits));
        }
    }
}
