//! The limits that connect the bases of a plan: on its moves, its quorums and each load.

use std::collections::BTreeMap;
use std::iter;
use std::ops::Range;

use crate::proof::certificate::terms::Node;

/// More than a plan can use of any limit: the maximum number of bases times that of services.
const UNLIMITED: i64 = 1 << 32;

// The order of all lists that have an entry for each limit.
const MOVES: usize = 0;
const QUORUMS: usize = 1;
const FIRST_LOAD: usize = 2;

/// The limits of a plan.
#[derive(Debug)]
pub(in crate::proof::certificate) struct Limits {
    /// The limit on the moves, that on the quorums, then those on the change of each load.
    pub(super) all: Vec<Limit>,
    /// The places of each service or domain with a limit on its load.
    load_places: Vec<Range<usize>>,
    /// The number of places of the topology.
    pub(super) places: usize,
}

/// The minimum and maximum of an amount that a plan uses.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limit {
    pub(super) low: i64,
    pub(super) high: i64,
}

/// The amounts that some bases use.
#[derive(Debug, Clone, Default)]
pub(super) struct Amounts {
    pub(super) moves: i64,
    /// Restored quorums.
    pub(super) quorums: i64,
    /// The change of each load, by place.
    pub(super) loads: Vec<i64>,
}

/// The price of one unit of each of the [`Amounts`].
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_field_names, reason = "a price is per something")]
pub(super) struct Prices {
    pub(super) per_move: i64,
    pub(super) per_quorum: i64,
    /// The price of a replica at each place.
    pub(super) per_replica: Vec<i64>,
}

impl Limits {
    /// Each load has to stay between its band and its values in `before` and `after`, which are by
    /// place. So the plan that leads to `after` keeps the limits even if it makes a load worse.
    pub(in crate::proof::certificate) fn new(
        nodes: &[Node],
        before: &[u64],
        after: &[u64],
        moves: usize,
    ) -> Self {
        let mut by_places = BTreeMap::new();
        for &Node { start, end, band, .. } in nodes {
            let load_before: u64 = before[start..end].iter().sum();
            let load_after: u64 = after[start..end].iter().sum();
            let min_load = band.floor.min(load_before).min(load_after);
            let max_load = band.ceil.max(load_before).max(load_after);
            let low = amount(min_load) - amount(load_before);
            let high = amount(max_load) - amount(load_before);

            // A domain and its only part have the same load, so they share the stricter limit.
            let limit = by_places.entry((start, end)).or_insert(Limit { low, high });
            limit.low = limit.low.max(low);
            limit.high = limit.high.min(high);
        }

        let move_limit = Limit { low: 0, high: amount(moves) };
        let quorum_limit = Limit { low: 0, high: UNLIMITED };
        let load_limits = by_places.values().copied();
        Self {
            all: [move_limit, quorum_limit].into_iter().chain(load_limits).collect(),
            load_places: by_places.into_keys().map(|(start, end)| start..end).collect(),
            places: before.len(),
        }
    }

    /// Sets the minimum number of quorums that a plan restores.
    pub(in crate::proof::certificate) fn require_quorums(&mut self, quorums: usize) {
        self.all[QUORUMS].low = amount(quorums);
    }

    /// The amount that is used of each limit.
    pub(super) fn used(&self, amounts: &Amounts) -> impl Iterator<Item = i64> {
        let sums: Vec<_> = iter::once(0).chain(running_sums(&amounts.loads)).collect();
        let sum_within = move |places: &Range<usize>| sums[places.end] - sums[places.start];
        let loads = self.load_places.iter().map(sum_within);
        [amounts.moves, amounts.quorums].into_iter().chain(loads)
    }

    /// The prices for these multipliers. That of a service includes the domains around it.
    /// A move never has a negative price, since a plan needs no minimum of moves.
    pub(super) fn prices(&self, multipliers: &[i64]) -> Prices {
        // The difference between the price of each place and that of the previous place.
        let mut differences = vec![0; self.places + 1];
        for (places, multiplier) in self.load_places.iter().zip(&multipliers[FIRST_LOAD..]) {
            differences[places.start] += multiplier;
            differences[places.end] -= multiplier;
        }
        Prices {
            per_move: multipliers[MOVES].max(0),
            per_quorum: multipliers[QUORUMS],
            per_replica: running_sums(&differences[..self.places]).collect(),
        }
    }

    /// The maximum that a plan within the limits pays at the prices for these multipliers.
    pub(super) fn max_payment(&self, multipliers: &[i64]) -> i128 {
        let mut payment = 0;
        for (limit, &multiplier) in self.all.iter().zip(multipliers) {
            let costliest_use = if multiplier > 0 { limit.high } else { limit.low };
            payment += i128::from(multiplier) * i128::from(costliest_use);
        }
        payment
    }
}

/// A count as an amount, at most [`UNLIMITED`].
fn amount(count: impl TryInto<i64>) -> i64 {
    count.try_into().map_or(UNLIMITED, |count| count.min(UNLIMITED))
}

/// The sums of the first 1, 2, 3 and more numbers.
fn running_sums(potentials: &[i64]) -> impl Iterator<Item = i64> {
    potentials.iter().scan(0, |sum, number| {
        *sum += number;
        Some(*sum)
    })
}
