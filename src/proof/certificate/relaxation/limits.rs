//! The limits that connect the bases of a plan: on its moves, its quorums and each load.

use std::collections::BTreeMap;
use std::iter;
use std::ops::Range;

use crate::proof::certificate::terms::Node;

/// More than a plan can use of any limit: the maximum number of bases times that of services.
const UNLIMITED: i64 = 1 << 32;

/// The limits of a plan. Lists with an entry for each limit have the moves, then the quorums, then
/// the loads.
#[derive(Debug)]
pub(in crate::proof::certificate) struct Limits {
    pub(super) all: Vec<Limit>,
    /// The places of each service or domain with a limit on its load.
    loads: Vec<Range<usize>>,
    pub(super) places: usize,
}

/// The minimum and maximum of an amount that a plan uses.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limit {
    pub(super) low: i64,
    pub(super) high: i64,
}

/// The amounts that some bases use, or the price of one unit of each.
#[derive(Debug, Clone, Default)]
pub(super) struct Amounts {
    pub(super) moves: i64,
    /// Restored quorums.
    pub(super) quorums: i64,
    /// The change of each load, by place.
    pub(super) loads: Vec<i64>,
}

impl Limits {
    /// Each load has to stay between its band and its values in `before` and `after`, which are by
    /// place. So the plan that leads to `after` keeps the limits even if it makes a load worse.
    pub(in crate::proof::certificate) fn new(
        nodes: &[Node],
        [before, after]: [&[u64]; 2],
        moves: usize,
    ) -> Self {
        // A domain and its only part share a limit.
        let mut loads = BTreeMap::new();
        for &Node { start, end, band, .. } in nodes {
            let [before, after] =
                [before, after].map(|loads| loads[start..end].iter().sum::<u64>());
            let low = amount(band.floor.min(before).min(after)) - amount(before);
            let high = amount(band.ceil.max(before).max(after)) - amount(before);
            let old = loads.entry((start, end)).or_insert(Limit { low, high });
            *old = Limit { low: old.low.max(low), high: old.high.min(high) };
        }
        let first = [Limit { low: 0, high: amount(moves) }, Limit { low: 0, high: UNLIMITED }];
        Self {
            all: first.into_iter().chain(loads.values().copied()).collect(),
            loads: loads.into_keys().map(|(start, end)| start..end).collect(),
            places: before.len(),
        }
    }

    /// Sets the minimum number of quorums that a plan restores.
    pub(in crate::proof::certificate) fn require_quorums(&mut self, quorums: usize) {
        self.all[1].low = amount(quorums);
    }

    /// The amount that is used of each limit.
    pub(super) fn used(&self, amounts: &Amounts) -> impl Iterator<Item = i64> {
        let sums: Vec<_> = iter::once(0).chain(running_sums(&amounts.loads)).collect();
        let loads = self.loads.iter().map(move |places| sums[places.end] - sums[places.start]);
        [amounts.moves, amounts.quorums].into_iter().chain(loads)
    }

    /// The prices for these multipliers. That of a service includes the domains around it.
    /// A move never has a negative price, since a plan needs no minimum of moves.
    pub(super) fn prices(&self, multipliers: &[i64]) -> Amounts {
        let mut steps = vec![0; self.places + 1];
        for (places, multiplier) in self.loads.iter().zip(&multipliers[2..]) {
            steps[places.start] += multiplier;
            steps[places.end] -= multiplier;
        }
        let loads = running_sums(&steps[..self.places]).collect();
        Amounts { moves: multipliers[0].max(0), quorums: multipliers[1], loads }
    }

    /// The maximum that a plan within the limits pays at the prices for these multipliers.
    pub(super) fn worth(&self, multipliers: &[i64]) -> i128 {
        let worth = |(limit, &multiplier): (&Limit, &i64)| {
            i128::from(multiplier) * i128::from(if multiplier > 0 { limit.high } else { limit.low })
        };
        self.all.iter().zip(multipliers).map(worth).sum()
    }
}

fn amount(count: impl TryInto<i64>) -> i64 {
    count.try_into().map_or(UNLIMITED, |count| count.min(UNLIMITED))
}

fn running_sums(numbers: &[i64]) -> impl Iterator<Item = i64> {
    numbers.iter().scan(0, |sum, number| {
        *sum += number;
        Some(*sum)
    })
}
