//! Small random values, for topologies and for mappings.

use meta0::Location;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

/// One of these values. A value that is listed twice is twice as likely.
pub(super) fn pick<T: Copy>(rng: &mut StdRng, values: &[T]) -> T {
    *values.choose(rng).expect("at least one value")
}

/// The number of different tokens at each level of a location.
#[derive(Clone, Copy)]
pub(super) struct Widths {
    pub(super) sites: usize,
    pub(super) racks: usize,
    pub(super) hosts: usize,
    pub(super) volumes: usize,
}

impl Widths {
    /// The tokens are few, so that many services share a domain.
    pub(super) const MAX: Self = Self { sites: 3, racks: 3, hosts: 3, volumes: 4 };

    pub(super) fn draw(rng: &mut StdRng) -> Self {
        Self {
            sites: rng.random_range(1..=Self::MAX.sites),
            racks: rng.random_range(1..=Self::MAX.racks),
            hosts: rng.random_range(1..=Self::MAX.hosts),
            volumes: rng.random_range(1..=Self::MAX.volumes),
        }
    }
}

/// A location with the last `depth` levels, such as `h0.v2` for a depth of 2.
pub(super) fn location(rng: &mut StdRng, widths: Widths, depth: usize) -> Location {
    let Widths { sites, racks, hosts, volumes } = widths;
    let levels = [('s', sites), ('r', racks), ('h', hosts), ('v', volumes)];
    let mut tokens = Vec::new();
    for &(letter, width) in &levels[4 - depth..] {
        // Low numbers are more likely, so that domains differ in size.
        let number = rng.random_range(0..width).min(rng.random_range(0..width));
        tokens.push(format!("{letter}{number}"));
    }
    tokens.join(".").parse().expect("one to four tokens")
}
