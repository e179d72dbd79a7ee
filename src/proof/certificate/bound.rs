//! Computes the sums of the bound from the inputs.

use super::greed::{Greed, Least};
use super::numbers::Numbers;
use super::parts::{Counts, Part, Split};
use super::savings::Savings;
use super::terms::Terms;
use super::waiver::Waivers;
use crate::mapping::{Tally, distinct};
use crate::placement::Band;
use crate::util::Name;

/// The number of values that a cell of a table can have.
const ALL_NAMES: usize = 1 << 16;

impl Terms<'_> {
    /// The lower bound on the cost of every plan to the goal, which is exact. If a weaker bound
    /// that takes less work is at least `enough`, returns that one.
    pub(crate) fn bound(&self, numbers: &Numbers, enough: Option<i128>) -> i128 {
        let mut greed = Greed::new(&self.caps, &self.parts.open, &numbers.services);
        if self.is_soft {
            let bases = if self.parts.refills_only {
                self.refilled_bases(&mut greed)
            } else {
                self.bases(&mut greed, &numbers.services)
            };
            let placed = i64::try_from(bases.placed).expect("a table has room for 2^28 replicas");
            let nodes = self.soft_nodes(numbers, &bases.fixed_loads, placed);
            return bases.least + nodes + i128::from(placed) * i128::from(numbers.root);
        }
        let total = (self.mapping.num_bases() * self.replicas) as i128;
        let rest = self.hard_nodes(numbers, total) + total * i128::from(numbers.root);
        let quick = enough.and_then(|enough| {
            let bound = self.least_without_caps(&greed, numbers)? + rest;
            (bound >= enough).then_some(bound)
        });
        quick.unwrap_or_else(|| self.bases(&mut greed, &numbers.services).least + rest)
    }

    /// The number of replicas that a decommission has to place. Each of them is a move.
    pub(crate) fn freed(&self) -> usize {
        let prices = vec![0; self.parts.open.len()];
        self.refilled_bases(&mut Greed::new(&self.caps, &self.parts.open, &prices)).placed
    }

    /// A lower bound on the sum of the terms of the bases, computed from loads alone.
    ///
    /// If the own services of a base cost no more than the bar, the base takes all of them, and
    /// fills up at the bar. This is its minimum without caps. `None` if an own service costs more
    /// than the bar, or if a base has more replicas than wanted, or had more earlier.
    fn least_without_caps(&self, greed: &Greed<'_>, numbers: &Numbers) -> Option<i128> {
        if self.mapping.width() > self.replicas {
            return None;
        }
        let bar = i128::from(greed.bar());
        let loads = self.loads();
        let total = (self.mapping.num_bases() * self.replicas) as i128;
        let (mut sum, mut kept) = (0, 0);
        for ((part, place), &load) in self.names.part.iter().zip(&self.names.place).zip(&loads) {
            if *part == Part::Own && load > 0 {
                let price = -i128::from(numbers.services[place.index()]);
                if price > bar {
                    return None;
                }
                kept += i128::from(load);
                sum += price * i128::from(load);
            }
        }
        Some(sum + (total - kept) * bar)
    }

    /// For each name, the number of cells that have it. The list can have one more element.
    fn loads(&self) -> Vec<u32> {
        let (table, names) = (self.mapping.table(), self.mapping.boxed_names().len());
        if table.len() < ALL_NAMES {
            let mut loads = vec![0; names + 1];
            for name in table {
                loads[name.index().min(names)] += 1;
            }
            return loads;
        }
        // With room for every value of a cell, no cell has to be checked for a name.
        let loads = vec![0; ALL_NAMES];
        let mut loads: Box<[u32; ALL_NAMES]> = loads.try_into().expect("as long as that");
        for name in table {
            loads[name.index()] += 1;
        }
        loads[..names].to_vec()
    }

    /// The totals of all bases. The minimum of most follows from what their own services save. For
    /// the others, it is found by greed.
    pub(super) fn bases(&self, greed: &mut Greed<'_>, prices: &[i64]) -> Bases {
        let mut bases = self.no_bases();
        let others = match Savings::new(greed, &self.names, self.replicas) {
            Some(mut savings) => {
                savings.add_all(self.mapping, |base| self.parts.is_still(base));
                (bases.least, bases.placed) = (savings.least, savings.placed);
                bases.fixed_loads = self.by_place(&self.names, savings.fixed);
                savings.others
            }
            None => (0..self.mapping.num_bases()).collect(),
        };
        self.add_by_greed(&mut bases, greed, prices, others);
        bases.fixed_loads = self.of_available(bases.fixed_loads);
        bases
    }

    /// Adds some bases to the totals, each by greed.
    pub(super) fn add_by_greed(
        &self,
        bases: &mut Bases,
        greed: &mut Greed<'_>,
        prices: &[i64],
        others: impl IntoIterator<Item = usize>,
    ) {
        let mut waivers = Waivers::new(self, prices);
        let mut split = Split::default();
        for base in others {
            let is_still = self.parts.is_still(base);
            self.names.split(self.mapping.row(base), is_still, &mut split);
            let want = split.counts.wanted(self.replicas, is_still, self.parts.refills_only);
            let mut least = greed.least(&split.own, &split.fixed, want);
            if least.placed < want {
                let settled = waivers.settle(&split, want);
                least = Least { cost: settled.cost, placed: settled.placed };
            }
            bases.least += least.cost;
            bases.placed += least.placed;
            for place in &split.fixed {
                bases.fixed_loads[place.index()] += 1;
            }
        }
    }

    pub(super) fn no_bases(&self) -> Bases {
        Bases { least: 0, placed: 0, fixed_loads: vec![0; self.parts.open.len()] }
    }

    /// The totals if each base gets no more replicas than leave it. Of bases that none leave, only
    /// the loads count.
    fn refilled_bases(&self, greed: &mut Greed<'_>) -> Bases {
        let is_leaving = |part: &Part| *part == Part::Leaving;
        let Tally { mut loads, marked } =
            self.mapping.tally(self.names.part.iter().map(is_leaving));
        let mut bases = self.no_bases();
        let mut split = Split::default();
        for base in marked.into_iter().filter(|&base| !self.parts.is_still(base)) {
            let row = self.mapping.row(base);
            let mut counts = Counts::default();
            for name in distinct(row).map(Name::index) {
                counts.add(self.names.part[name], self.names.up[name]);
                loads[name] -= u32::from(is_leaving(&self.names.part[name]));
            }
            let want = counts.wanted(self.replicas, false, true);
            let Least { cost, placed } =
                greed.least_at_bar(counts.kept + want, want).unwrap_or_else(|| {
                    self.names.split(row, false, &mut split);
                    greed.least(&split.own, &split.fixed, want)
                });
            bases.least += cost;
            bases.placed += placed;
        }
        bases.fixed_loads = self.of_available(self.by_place(&self.names, loads));
        bases
    }

    /// The sum of the minimum terms of services and domains, if every load is in its band. With a
    /// tolerance, a band can end above the `total` number of replicas.
    fn hard_nodes(&self, numbers: &Numbers, total: i128) -> i128 {
        let mut sum = 0;
        self.for_each_node(numbers, |node| {
            let ends = [node.band.floor, node.band.ceil];
            let terms = ends.map(|load| i128::from(node.slope) * i128::from(load).min(total));
            sum += terms[0].min(terms[1]);
        });
        sum
    }

    /// The sum of the minimum terms of services and domains, if a replica outside a band costs the
    /// weight of its node. Each node can have up to `placed` replicas beside the fixed ones.
    fn soft_nodes(&self, numbers: &Numbers, fixed: &[u64], placed: i64) -> i128 {
        let (fixed, open) = (sums(fixed.iter().copied()), self.parts.open.iter());
        let open = sums(open.map(|&open| u64::from(open)));
        let mut sum = 0;
        self.for_each_node(numbers, |node| {
            let below = |sums: &[u64]| sums[node.end] - sums[node.start];
            let most = if below(&open) > 0 { placed } else { 0 };
            sum += least_of_node(node.band, below(&fixed), node.slope, node.weight, most);
        });
        sum
    }

    /// The cost of the distances of these loads from their bands. The loads are by place.
    pub(crate) fn misses(&self, loads: &[u64]) -> i128 {
        let loads = sums(loads.iter().copied());
        let mut cost = 0;
        self.for_each_node(&Numbers::zeros(self.topology), |node| {
            let miss = node.band.distance(loads[node.end] - loads[node.start]);
            cost += i128::from(miss) * i128::from(node.weight);
        });
        cost
    }
}

/// Totals over bases.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Bases {
    /// The sum of their minimum terms.
    pub(super) least: i128,
    /// The number of replicas that they place.
    pub(super) placed: usize,
    /// The number of fixed replicas on each service, by place. 0 if it is unavailable.
    pub(super) fixed_loads: Vec<u64>,
}

/// The sums of the first 0, 1, 2 and more counts.
fn sums(counts: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut sum = 0;
    let rest = counts.map(|count| {
        sum += count;
        sum
    });
    std::iter::once(0).chain(rest.collect::<Vec<_>>()).collect()
}

/// The minimum of `weight * miss + slope * load` over loads of 0 to `most` beside a fixed one. The
/// function is convex and piecewise linear, so it has its minimum at an end of a piece.
pub(super) fn least_of_node(band: Band, fixed: u64, slope: i64, weight: i64, most: i64) -> i128 {
    let end = |end: u64| i64::try_from(end.saturating_sub(fixed)).unwrap_or(i64::MAX);
    let loads = [0, end(band.floor), end(band.ceil), most].map(|load| load.clamp(0, most));
    let cost = |load: i64| {
        let miss = band.distance(fixed + u64::try_from(load).expect("clamped to 0 or more"));
        i128::from(weight) * i128::from(miss) + i128::from(slope) * i128::from(load)
    };
    loads.into_iter().map(cost).min().expect("four loads")
}
