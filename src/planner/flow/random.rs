//! The numbers that break ties between equally good moves. The same input gives the same numbers.

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

#[derive(Debug, Clone)]
pub(crate) struct Random(SplitMix64);

impl Random {
    /// Creates a generator whose seed depends on all of `facts`.
    pub(crate) fn new(facts: impl Iterator<Item = u64>) -> Self {
        let seed = facts.fold(0, |seed, fact| SplitMix64::seed_from_u64(seed ^ fact).next_u64());
        Self(SplitMix64::seed_from_u64(seed))
    }

    /// Creates a second generator. Its use doesn't change the later numbers of this one.
    pub(super) fn split(&mut self) -> Self {
        Self(SplitMix64::seed_from_u64(self.0.next_u64()))
    }

    /// A number below `bound`, which is at most 2^32. 0 if `bound` is 0.
    #[inline]
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(((self.0.next_u64() >> 32) * bound as u64) >> 32).unwrap_or_default()
    }

    /// A random permutation of `0..count`, computed lazily and without allocation. `count` must be
    /// a power of two.
    pub(crate) fn order(&mut self, count: usize) -> impl Iterator<Item = usize> + Clone + use<> {
        let (mask, half) = (count - 1, count.ilog2().div_ceil(2));
        let [first, second, offset] = [1, 1, 0].map(|odd| self.below(count) | odd);
        // Each step is a bijection modulo `count`: a product with an odd number, a sum with a
        // constant, or an exclusive or with the upper bits.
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
