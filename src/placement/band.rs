//! The band of a share: the loads that count as balanced.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::util::padded;

/// The range of balanced loads: `floor..=ceil`, in replicas.
///
/// A share can be a fraction, so its band is the share rounded down and up. A [tolerance](crate::Tolerance) of `t`
/// widens the band to `floor(share * (1 - t))` and `ceil(share * (1 + t))`, but not past a
/// [maximum load](crate::Service::with_max_load). If a topology can satisfy the rules, there is
/// always a valid mapping with the loads of all services and domains in their bands.
///
/// Prints as `floor..ceil`, or as one number if both are the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Band {
    /// The lowest load in the band.
    pub floor: u64,
    /// The highest load in the band.
    pub ceil: u64,
}

impl Band {
    /// The number of replicas by which a load is above or below the band; 0 inside it.
    #[must_use]
    pub const fn distance(self, load: u64) -> u64 {
        if load < self.floor { self.floor - load } else { load.saturating_sub(self.ceil) }
    }
}

impl fmt::Display for Band {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self { floor, ceil } if floor == ceil => padded(f, format_args!("{floor}")),
            Self { floor, ceil } => padded(f, format_args!("{floor}..{ceil}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_distance_is_from_the_nearer_end_of_a_band() {
        let band = Band { floor: 2, ceil: 4 };
        assert_eq!([0, 1, 2, 3, 4, 5, 7].map(|load| band.distance(load)), [2, 1, 0, 0, 0, 1, 3]);
    }
}
