//! The numbers that break ties between equally good moves. The same input gives the same numbers.

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

/// A generator of random numbers.
#[derive(Debug, Clone)]
pub(crate) struct Random(SplitMix64);

impl Random {
    /// Creates a generator whose seed depends on all of `facts`.
    pub(crate) fn new(facts: impl Iterator<Item = u64>) -> Self {
        let mix = |seed: u64, fact: u64| SplitMix64::seed_from_u64(seed ^ fact).next_u64();
        let seed = facts.fold(0, mix);
        Self(SplitMix64::seed_from_u64(seed))
    }

    /// Creates a second generator. Its use doesn't change the later numbers of this one.
    pub(super) fn split(&mut self) -> Self {
        Self(SplitMix64::seed_from_u64(self.0.next_u64()))
    }

    /// A number below `bound`, which is at most 2^32. 0 if `bound` is 0.
    #[inline]
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        // 32 random bits are a fraction of 2^32. Scaling it to the bound needs no division.
        let fraction = self.0.next_u64() >> 32;
        let scaled = (fraction * bound as u64) >> 32;
        usize::try_from(scaled).unwrap_or_default()
    }

    /// A random permutation of `0..count`, computed lazily and without allocation. `count` must be
    /// a power of two.
    pub(crate) fn order(&mut self, count: usize) -> impl Iterator<Item = usize> + Clone + use<> {
        let mask = count - 1;
        let half_bits = count.ilog2().div_ceil(2);
        let first_factor = self.below(count) | 1;
        let mut second_factor = self.below(count) | 1;
        // With this factor, the two shifts cancel each other. Every second base of the order would then make
        // whole groups of 16, as in a mapping with fewer digits.
        if half_bits >= 4 && second_factor % (2 << half_bits) == (1 << half_bits) + 1 {
            second_factor += 2;
        }
        let offset = self.below(count);
        // Each step is a bijection modulo `count`: a product with an odd number, a sum with a
        // constant, or an exclusive or with the upper bits.
        (0..count).map(move |mut number: usize| {
            number = number.wrapping_mul(first_factor).wrapping_add(offset) & mask;
            number ^= number >> half_bits;
            number = number.wrapping_mul(second_factor) & mask;
            number ^ (number >> half_bits)
        })
    }
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn an_order_has_each_number_once(seed in any::<u64>(), bits in 0..13_u32) {
            let order = Random::new([seed].into_iter()).order(1 << bits);
            prop_assert!(order.sorted().eq(0..1 << bits));
        }
    }

    #[test]
    fn every_second_number_of_an_order_makes_no_whole_groups() {
        for seed in 0..500 {
            let half = Random::new([seed].into_iter()).order(256).step_by(2);
            assert!(half.map(|number| number / 16).unique().count() > 8, "seed {seed}");
        }
    }
}
