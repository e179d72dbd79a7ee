//! Computes the lower bound from the inputs, and checks that the result of a plan meets its goal.
//!
//! If loads may miss their bands, the bound is on the moves plus a penalty for these loads. The check
//! returns the penalty of the plan. The difference is a bound on the moves alone.

use std::collections::HashMap;

use super::Numbers;
use super::greedy::{Greedy, MinTerm};
use super::savings::Savings;
use super::terms::{Counts, NameRoles, Replicas, Role, Terms};
use super::waiver::Waivers;
use crate::cluster::Base;
use crate::mapping::{PrefixMapping, Tally, distinct};
use crate::placement::Band;
use crate::util::MappingIndex;

/// The number of values that a cell of a table can have.
const ALL_NAMES: usize = 1 << 16;

impl Terms<'_> {
    /// The lower bound that these numbers prove on the cost of every plan. A weaker bound is faster
    /// to compute. It is returned if it is at least `enough`.
    pub(crate) fn bound(&self, numbers: &Numbers, enough: Option<i128>) -> i128 {
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &numbers.services);
        if self.may_miss_bands {
            let bases = if self.roles.is_decommission {
                self.decommission_bases(&mut greedy)
            } else {
                self.bases(&mut greedy, &numbers.services)
            };
            let placed = i64::try_from(bases.placed).expect("a table has room for 2^28 replicas");
            let nodes = self.nodes_with_penalty(numbers, &bases.fixed_loads, placed);
            return bases.least + nodes + i128::from(placed) * i128::from(numbers.root);
        }
        let total = (self.mapping.num_bases() * self.replicas) as i128;
        let rest = self.nodes_in_bands(numbers, total) + total * i128::from(numbers.root);
        let quick = enough.and_then(|enough| {
            let bound = self.least_without_caps(&greedy, numbers)? + rest;
            (bound >= enough).then_some(bound)
        });
        quick.unwrap_or_else(|| self.bases(&mut greedy, &numbers.services).least + rest)
    }

    /// The lower bound on moves for loads in their bands, even if they may have to be outside. It
    /// applies if every base can become valid.
    pub(super) fn bound_in_bands(&self, numbers: &Numbers) -> i128 {
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &numbers.services);
        let bases = self.bases(&mut greedy, &numbers.services);
        let fixed = bases.fixed_loads.iter().zip(&numbers.services);
        let fixed: i128 = fixed.map(|(&load, &number)| i128::from(load) * i128::from(number)).sum();
        let total = (self.mapping.num_bases() * self.replicas) as i128;
        bases.least - fixed + self.nodes_in_bands(numbers, total) + total * i128::from(numbers.root)
    }

    /// The number of replicas that a decommission has to place. Each of them is a move.
    pub(crate) fn freed(&self) -> usize {
        let prices = vec![0; self.roles.open.len()];
        self.decommission_bases(&mut Greedy::new(&self.caps, &self.roles.open, &prices)).placed
    }

    /// A lower bound on the sum of the terms of the bases, computed from loads alone.
    ///
    /// Without caps, a base takes all its own services and fills up at the minimum cost. Returns
    /// `None` if an own service costs more than that, or if the table is wider than the wanted
    /// number of replicas.
    fn least_without_caps(&self, greedy: &Greedy<'_>, numbers: &Numbers) -> Option<i128> {
        if self.mapping.width() > self.replicas {
            return None;
        }
        let min_cost = i128::from(greedy.min_cost());
        let loads = self.loads();
        let total = (self.mapping.num_bases() * self.replicas) as i128;
        let (mut sum, mut kept) = (0, 0);
        for ((role, place), &load) in self.names.role.iter().zip(&self.names.place).zip(&loads) {
            if *role == Role::Own && load > 0 {
                let price = -i128::from(numbers.services[place.index()]);
                if price > min_cost {
                    return None;
                }
                kept += i128::from(load);
                sum += price * i128::from(load);
            }
        }
        Some(sum + (total - kept) * min_cost)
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

    /// The totals of all bases. [`Savings`] finds the minimum of most bases, and the greedy choice
    /// that of the others.
    pub(super) fn bases(&self, greedy: &mut Greedy<'_>, prices: &[i64]) -> Totals {
        let mut bases = self.no_totals();
        let others = match Savings::new(greedy, &self.names, self.replicas) {
            Some(mut savings) => {
                savings.add_all(self.mapping, |base| self.roles.is_frozen(base));
                (bases.least, bases.placed) = (savings.least, savings.placed);
                bases.fixed_loads = self.by_place(&self.names, savings.fixed);
                savings.others
            }
            None => (0..self.mapping.num_bases()).collect(),
        };
        self.add_greedily(&mut bases, greedy, prices, others);
        bases.fixed_loads = self.without_unavailable(bases.fixed_loads);
        bases
    }

    /// Adds some bases to the totals, with a greedy choice for each.
    pub(super) fn add_greedily(
        &self,
        bases: &mut Totals,
        greedy: &mut Greedy<'_>,
        prices: &[i64],
        others: impl IntoIterator<Item = usize>,
    ) {
        let mut waivers = Waivers::new(self, prices);
        // The choice of a waiver is slow, and small clusters have few different rows.
        let mut waived_by_row = HashMap::new();
        let mut split = Replicas::default();
        for base in others {
            let is_frozen = self.roles.is_frozen(base);
            self.names.split(self.mapping.row(base), is_frozen, &mut split);
            let want = split.counts.wanted(self.replicas, is_frozen, self.roles.is_decommission);
            let mut least = greedy.least(&split.own, &split.fixed, want);
            if least.placed < want {
                let known = waived_by_row.entry(self.mapping.row(base));
                let waived = known.or_insert_with(|| waivers.choose(&split, want));
                least = MinTerm { cost: waived.cost, placed: waived.placed };
            }
            bases.least += least.cost;
            bases.placed += least.placed;
            for place in &split.fixed {
                bases.fixed_loads[place.index()] += 1;
            }
        }
    }

    pub(super) fn no_totals(&self) -> Totals {
        Totals { least: 0, placed: 0, fixed_loads: vec![0; self.roles.open.len()] }
    }

    /// The totals of a decommission. Bases that lose no replica add only their loads.
    fn decommission_bases(&self, greedy: &mut Greedy<'_>) -> Totals {
        let is_leaving = |role: &Role| *role == Role::Leaving;
        let Tally { mut loads, marked } =
            self.mapping.tally(self.names.role.iter().map(is_leaving));
        let mut bases = self.no_totals();
        let mut split = Replicas::default();
        for base in marked.into_iter().filter(|&base| !self.roles.is_frozen(base)) {
            let row = self.mapping.row(base);
            let mut counts = Counts::default();
            for name in distinct(row).map(MappingIndex::index) {
                counts.add(self.names.role[name], self.names.up[name]);
                loads[name] -= u32::from(is_leaving(&self.names.role[name]));
            }
            let want = counts.wanted(self.replicas, false, true);
            let MinTerm { cost, placed } =
                greedy.least_at_min_cost(counts.fixed + want, want).unwrap_or_else(|| {
                    self.names.split(row, false, &mut split);
                    greedy.least(&split.own, &split.fixed, want)
                });
            bases.least += cost;
            bases.placed += placed;
        }
        bases.fixed_loads = self.without_unavailable(self.by_place(&self.names, loads));
        bases
    }

    /// The sum of the minimum terms of services and domains, if every load is in its band. With a
    /// tolerance, a band can end above the `total` number of replicas.
    fn nodes_in_bands(&self, numbers: &Numbers, total: i128) -> i128 {
        let mut sum = 0;
        self.for_each_node(numbers, |node| {
            let ends = [node.band.floor, node.band.ceil];
            let terms = ends.map(|load| i128::from(node.slope) * i128::from(load).min(total));
            sum += terms[0].min(terms[1]);
        });
        sum
    }

    /// The sum of the minimum terms of services and domains, if a replica outside a band costs the
    /// weight of its node. Each node can have up to `placed` replicas beside the fixed ones, unless
    /// they would exceed its maximum load.
    fn nodes_with_penalty(&self, numbers: &Numbers, fixed: &[u64], placed: i64) -> i128 {
        let (fixed, open) = (sums(fixed.iter().copied()), self.roles.open.iter());
        let open = sums(open.map(|&open| u64::from(open)));
        let mut sum = 0;
        self.for_each_node(numbers, |node| {
            let below = |sums: &[u64]| sums[node.end] - sums[node.start];
            let room = i64::try_from(node.max_load.saturating_sub(below(&fixed))).unwrap_or(placed);
            let most = if below(&open) > 0 { placed.min(room) } else { 0 };
            sum += min_node_term(node.band, below(&fixed), node.slope, node.weight, most);
        });
        sum
    }

    /// The penalty for loads outside their bands. The loads are by place.
    pub(crate) fn penalty(&self, loads: &[u64]) -> i128 {
        let loads = sums(loads.iter().copied());
        let mut cost = 0;
        self.for_each_node(&Numbers::zeros(self.topology), |node| {
            let miss = node.band.distance(loads[node.end] - loads[node.start]);
            cost += i128::from(miss) * i128::from(node.weight);
        });
        cost
    }

    /// Checks the result of a plan, and returns its penalty for loads outside their bands. Fixed
    /// replicas have to stay, and each base needs as many replicas as the rules allow. Returns 0
    /// without a check if the goal keeps all loads in their bands.
    ///
    /// # Errors
    ///
    /// [`WrongResult`] for the first base that fails the check.
    pub(crate) fn penalty_after(&self, after: &PrefixMapping) -> Result<i128, WrongResult> {
        if !self.may_miss_bands {
            return Ok(0);
        }
        let prices = vec![0; self.roles.open.len()];
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &prices);
        let mut loads = vec![0; self.roles.open.len()];
        let mut alone = Greedy::new(&self.caps, &[], &prices);
        let mut waivers = Waivers::new(self, &prices);
        self.for_each_base_after(after, |base, is_frozen, before, after| {
            let want = before.counts.wanted(self.replicas, is_frozen, self.roles.is_decommission);
            let most = greedy.least(&before.own, &before.fixed, want).placed;
            if most < want && !self.roles.is_decommission {
                self.check_waived(&mut waivers, base, before, after)?;
            } else {
                let placed = alone.least(&after.own, &before.fixed, after.own.len()).placed;
                if placed < after.own.len() || placed > want {
                    return Err(WrongResult::Crowded { base });
                }
                if placed < most {
                    return Err(WrongResult::Lacking { base, lacking: most - placed });
                }
                if after.counts.leaving > 0 {
                    return Err(WrongResult::Remains { base });
                }
            }
            for place in after.own.iter().chain(&before.fixed) {
                loads[place.index()] += 1;
            }
            Ok(())
        })?;
        Ok(self.penalty(&self.without_unavailable(loads)))
    }

    /// Checks a base that has no room for all its replicas because of held services.
    fn check_waived(
        &self,
        waivers: &mut Waivers<'_>,
        base: Base,
        before: &Replicas,
        after: &Replicas,
    ) -> Result<(), WrongResult> {
        let want = before.counts.wanted(self.replicas, false, false);
        let waived = waivers.choose(before, want);
        let all = [&after.own[..], &after.leaving].concat();
        if after.own.len() > waived.placed || !waivers.allows_all(before, waived, &all) {
            return Err(WrongResult::Crowded { base });
        }
        if after.counts.leaving > waived.stay {
            return Err(WrongResult::Remains { base });
        }
        let up = before.counts.fixed_up + all.iter().filter(|&&place| self.is_up(place)).count();
        let lacking = (waived.placed + waived.stay - after.own.len() - after.counts.leaving)
            .max(before.counts.up.min(self.replicas).saturating_sub(up));
        if lacking > 0 { Err(WrongResult::Lacking { base, lacking }) } else { Ok(()) }
    }

    /// Rejects a plan that changes replicas which the goal leaves where they are.
    pub(crate) fn refuse_other_changes(&self, after: &PrefixMapping) -> Result<(), WrongResult> {
        self.for_each_base_after(after, |_, _, _, _| Ok(()))
    }

    /// Passes each base before and after a plan to `show`.
    ///
    /// # Errors
    ///
    /// The errors of `show`, and [`WrongResult::Changed`] if a fixed replica is gone, or if a service
    /// that gets no replicas has a new one.
    fn for_each_base_after(
        &self,
        result: &PrefixMapping,
        mut show: impl FnMut(Base, bool, &Replicas, &Replicas) -> Result<(), WrongResult>,
    ) -> Result<(), WrongResult> {
        let names = self.name_roles(result);
        let (mut before, mut after) = (Replicas::default(), Replicas::default());
        let rows = self.mapping.rows().zip(result.rows());
        for ((index, base), (old, new)) in self.mapping.digits().bases().enumerate().zip(rows) {
            let is_frozen = self.roles.is_frozen(index);
            self.names.split(old, is_frozen, &mut before);
            self.split_after(new, &names, is_frozen, &before, &mut after);
            if after.counts.fixed != before.counts.fixed
                || !before.fixed.iter().all(|place| after.fixed.contains(place))
            {
                return Err(WrongResult::Changed { base });
            }
            show(base, is_frozen, &before, &after)?;
        }
        Ok(())
    }

    /// Groups the replicas of a base after a plan: fixed ones, those on services that can get
    /// replicas, and those that should have left. A new replica on a held service counts as fixed.
    fn split_after(
        &self,
        row: &[MappingIndex],
        names: &NameRoles,
        is_frozen: bool,
        before: &Replicas,
        after: &mut Replicas,
    ) {
        after.clear();
        for name in distinct(row).map(MappingIndex::index) {
            let place = names.place[name];
            let is_fixed = is_frozen || names.role[name] == Role::Fixed;
            let is_old = is_fixed && (place.is_none() || before.fixed.contains(&place));
            let is_open = place.is_some() && self.roles.open[place.index()];
            let role = match (is_fixed, is_open) {
                (_, true) if !is_old => Role::Own,
                (true, _) => Role::Fixed,
                (false, _) => Role::Leaving,
            };
            after.add(role, place, names.up[name]);
        }
    }
}

/// Totals over bases.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Totals {
    /// The sum of their minimum terms.
    pub(super) least: i128,
    /// The number of replicas that they place.
    pub(super) placed: usize,
    /// The number of fixed replicas on each service, by place. 0 if it is unavailable.
    pub(super) fixed_loads: Vec<u64>,
}

/// The prefix sums of some counts, starting with 0.
fn sums(counts: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut sum = 0;
    let add = |count| {
        sum += count;
        sum
    };
    std::iter::once(0).chain(counts).map(add).collect()
}

/// The minimum of `weight * miss + slope * load` over loads of 0 to `most` beside a fixed one. The
/// function is convex and piecewise linear, so it has its minimum at an end of a piece.
pub(super) fn min_node_term(band: Band, fixed: u64, slope: i64, weight: i64, most: i64) -> i128 {
    let end = |end: u64| i64::try_from(end.saturating_sub(fixed)).unwrap_or(i64::MAX);
    let loads = [0, end(band.floor), end(band.ceil), most].map(|load| load.clamp(0, most));
    let cost = |load: i64| {
        let miss = band.distance(fixed + u64::try_from(load).expect("clamped to 0 or more"));
        i128::from(weight) * i128::from(miss) + i128::from(slope) * i128::from(load)
    };
    loads.into_iter().map(cost).min().expect("four loads")
}

/// How a base differs from the result of a plan to the goal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WrongResult {
    /// A fixed replica is gone, or a service that gets no replicas has a new one.
    Changed { base: Base },
    /// A replica that should be gone is still there.
    Remains { base: Base },
    /// The rules forbid its set of services, or it has too many replicas.
    Crowded { base: Base },
    /// It could have more replicas.
    Lacking { base: Base, lacking: usize },
}
