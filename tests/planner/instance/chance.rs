//! The sample of random cases that `META0_SEED` selects.
//!
//! A limit on a measured figure is close to its value in the default sample, so that a small
//! regression shows. Other samples need room for chance: counts of rare cases vary by a factor of
//! two. A guarantee has no such limit, and holds in every sample.

use crate::depth;

/// The seed of the first case; 0 in the default sample.
pub(crate) fn first_seed() -> u64 {
    u64::from(depth::seed()) << 32
}

/// The limit on a measured figure, for the sample of this run.
pub(crate) fn limit(in_default: usize, in_others: usize) -> usize {
    if first_seed() == 0 { in_default } else { in_others }
}
