//! Computes the lower bound from the inputs.
//!
//! The bound has a term for each base, a term for each *node* (a service or a domain), and a term
//! for the root. If loads may miss their bands, it is a bound on the moves plus a penalty for these
//! loads. Without the [penalty of a plan](Terms::penalty_after), it is a bound on the moves alone.

use std::collections::HashMap;
use std::iter;

use super::Potentials;
use super::greedy::{Greedy, MinTerm};
use super::roles::Role;
use super::savings::Savings;
use super::terms::{Counts, Node, Replicas, Terms};
use super::waiver::Waivers;
use crate::mapping::{NameLoads, distinct};
use crate::placement::Band;
use crate::util::MappingIndex;

/// The number of values that a cell of a table can have.
const CELL_VALUES: usize = 1 << 16;

/// The maximum number of rows whose terms are remembered. Only those of small clusters repeat.
const MAX_ROWS: usize = 1 << 13;

/// Totals over bases.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Totals {
    /// The sum of their minimum terms.
    pub(super) cost: i128,
    /// The number of replicas that they place.
    pub(super) placed: usize,
    /// The number of fixed replicas on each service, by place. 0 if it is unavailable.
    pub(super) fixed_loads: Vec<u64>,
}

impl Totals {
    pub(super) fn add(&mut self, term: MinTerm) {
        self.cost += term.cost;
        self.placed += term.placed;
    }
}

impl Terms<'_> {
    /// The lower bound that these numbers prove on the cost of every plan. A weaker bound is faster
    /// to compute. It is returned if it is at least `enough`.
    pub(crate) fn bound(&self, potentials: &Potentials, enough: Option<i128>) -> i128 {
        // Any numbers prove a bound, so those without a use can be left out.
        if self.priced_caps.is_empty() && potentials.excess.is_some() {
            return self.bound(&Potentials { excess: None, ..potentials.clone() }, enough);
        }
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &potentials.services);
        if self.may_miss_bands {
            return self.bound_with_penalty(&mut greedy, potentials);
        }

        let node_terms = self.node_terms_in_bands(potentials);
        if let Some(enough) = enough
            && let Some(base_terms) = self.base_terms_without_caps(&greedy, potentials)
            && base_terms + node_terms >= enough
        {
            return base_terms + node_terms;
        }
        self.base_totals(&mut greedy, potentials).cost + node_terms
    }

    /// The lower bound on the moves plus the penalty for loads outside their bands.
    fn bound_with_penalty(&self, greedy: &mut Greedy<'_>, potentials: &Potentials) -> i128 {
        let bases = if !self.is_plain() {
            self.priced_totals(potentials)
        } else if self.roles.is_decommission {
            self.decommission_totals(greedy, potentials)
        } else {
            self.base_totals(greedy, potentials)
        };
        let placed = i64::try_from(bases.placed).expect("a table has room for 2^28 replicas");
        let node_terms = self.node_terms_with_penalty(potentials, &bases.fixed_loads, placed);
        let root_term = i128::from(placed) * potentials.wide(|numbers| numbers.root);
        bases.cost + node_terms + root_term
    }

    /// The number of replicas that a decommission has to place. Each of them is a move.
    pub(crate) fn freed(&self) -> usize {
        let zeros = Potentials::zeros(self.topology);
        if !self.is_plain() {
            return self.priced_totals(&zeros).placed;
        }
        let mut greedy = Greedy::new(&self.caps, &self.roles.open, &zeros.services);
        self.decommission_totals(&mut greedy, &zeros).placed
    }

    /// A lower bound on the sum of the terms of the bases, computed from loads alone.
    ///
    /// Without caps, a base takes all its own services and fills up at the minimum cost. Returns
    /// `None` if an own service costs more than that, or if the table is wider than the wanted
    /// number of replicas. A base would not take all its own services then.
    fn base_terms_without_caps(
        &self,
        greedy: &Greedy<'_>,
        potentials: &Potentials,
    ) -> Option<i128> {
        if self.mapping.width() > self.replicas {
            return None;
        }
        let min_cost = i128::from(greedy.min_cost());
        let loads = self.cells_by_name();

        let mut kept = 0;
        let mut cost_of_kept = 0;
        for ((role, place), &load) in self.names.role.iter().zip(&self.names.place).zip(&loads) {
            if *role != Role::Own || load == 0 {
                continue;
            }
            let cost = -i128::from(potentials.services[place.index()]);
            if cost > min_cost {
                return None;
            }
            kept += i128::from(load);
            cost_of_kept += cost * i128::from(load);
        }
        let moved = self.total_replicas() as i128 - kept;
        Some(cost_of_kept + moved * min_cost)
    }

    /// For each name, the number of cells that have it. One more element may follow, for the empty
    /// cells.
    fn cells_by_name(&self) -> Vec<u32> {
        let table = self.mapping.table();
        let names = self.mapping.boxed_names().len();
        if table.len() < CELL_VALUES {
            let mut counts = vec![0; names + 1];
            for name in table {
                counts[name.index().min(names)] += 1;
            }
            return counts;
        }

        // With room for every value of a cell, no cell has to be checked for a name. Only a large
        // table repays the time to clear this room.
        let zeros = vec![0; CELL_VALUES];
        let mut counts: Box<[u32; CELL_VALUES]> = zeros.try_into().expect("as long as that");
        for name in table {
            counts[name.index()] += 1;
        }
        counts[..names].to_vec()
    }

    /// The totals of all bases. [`Savings`] finds the minimum of most bases, and the greedy choice
    /// that of the others.
    pub(super) fn base_totals(&self, greedy: &mut Greedy<'_>, potentials: &Potentials) -> Totals {
        let mut totals = self.zero_totals();
        let remaining = match Savings::new(greedy, &self.names, self.replicas) {
            Some(mut savings) => {
                savings.add_all(self.mapping, |base| self.roles.is_frozen(base));
                totals.cost = savings.cost;
                totals.placed = savings.placed;
                totals.fixed_loads = self.by_place(&self.names, savings.fixed_loads);
                savings.skipped
            }
            None => (0..self.mapping.num_bases()).collect(),
        };
        self.add_greedily(&mut totals, greedy, potentials, remaining);
        totals.fixed_loads = self.without_unavailable(totals.fixed_loads);
        totals
    }

    /// Adds some bases to the totals, with a greedy choice for each.
    pub(super) fn add_greedily(
        &self,
        totals: &mut Totals,
        greedy: &mut Greedy<'_>,
        potentials: &Potentials,
        bases: impl IntoIterator<Item = usize>,
    ) {
        let mut waivers = Waivers::new(self, potentials);
        // The choice of a waiver is slow, and small clusters have few different rows.
        let mut waived_by_row = HashMap::new();
        let mut replicas = Replicas::default();
        for base in bases {
            let row = self.mapping.row(base);
            self.split(base, &mut replicas);

            let to_place = replicas.to_place;
            let mut term = greedy.min_term(&replicas.own, &replicas.fixed, to_place);
            if term.placed < to_place {
                // The caps leave the base no room.
                let choose = || waivers.choose(&replicas);
                term = waived_by_row.entry(row).or_insert_with(choose).term;
            }

            totals.add(term);
            for place in &replicas.fixed {
                totals.fixed_loads[place.index()] += 1;
            }
        }
    }

    /// The totals of all bases, also with prices, short bases and closed services.
    fn priced_totals(&self, potentials: &Potentials) -> Totals {
        let mut waivers = Waivers::new(self, potentials);
        let mut totals = self.zero_totals();
        let mut replicas = Replicas::default();
        let mut terms = HashMap::new();
        for base in 0..self.mapping.num_bases() {
            self.split(base, &mut replicas);
            for place in &replicas.fixed {
                totals.fixed_loads[place.index()] += 1;
            }
            if replicas.to_place == 0 {
                continue;
            }
            let key = (self.mapping.row(base), replicas.wanted, self.is_short(base));
            let term = terms.get(&key).copied().unwrap_or_else(|| {
                let mut term = waivers.without_floors(&replicas, replicas.to_place);
                if term.placed < replicas.to_place && !self.roles.is_decommission {
                    term = waivers.choose(&replicas).term;
                }
                if terms.len() < MAX_ROWS {
                    terms.insert(key, term);
                }
                term
            });
            totals.add(term);
        }
        totals.fixed_loads = self.without_unavailable(totals.fixed_loads);
        totals
    }

    /// The totals of no base.
    pub(super) fn zero_totals(&self) -> Totals {
        Totals { cost: 0, placed: 0, fixed_loads: vec![0; self.roles.open.len()] }
    }

    /// The totals of a decommission. Bases that lose no replica add only their loads.
    fn decommission_totals(&self, greedy: &mut Greedy<'_>, potentials: &Potentials) -> Totals {
        let is_leaving = self.names.role.iter().map(|&role| role == Role::Leaving);
        let NameLoads { mut loads, marked: affected } = self.mapping.name_loads(is_leaving);

        let mut totals = self.zero_totals();
        let mut replicas = Replicas::default();
        let mut waivers = None;
        for base in affected.into_iter().filter(|&base| !self.roles.is_frozen(base)) {
            let row = self.mapping.row(base);
            let mut counts = Counts::default();
            for name in distinct(row).map(MappingIndex::index) {
                let role = self.names.role[name];
                counts.add(role, self.names.up[name]);
                // Only fixed replicas remain in the loads. This hot loop has no branch.
                loads[name] -= u32::from(role == Role::Leaving);
            }

            // Most bases fill up at the minimum cost, for which their places don't matter.
            let to_place = counts.to_replace(self.replicas);
            let quick_term = greedy.term_at_min_cost(counts.fixed + to_place, to_place);
            totals.add(quick_term.unwrap_or_else(|| {
                self.split(base, &mut replicas);
                let term = greedy.min_term(&replicas.own, &replicas.fixed, to_place);
                if term.placed == to_place {
                    return term;
                }
                let waivers = waivers.get_or_insert_with(|| Waivers::new(self, potentials));
                waivers.without_floors(&replicas, to_place)
            }));
        }
        totals.fixed_loads = self.without_unavailable(self.by_place(&self.names, loads));
        totals
    }

    /// The sum of the minimum terms of all nodes and of the root, if every load is in its band.
    fn node_terms_in_bands(&self, potentials: &Potentials) -> i128 {
        let total = self.total_replicas() as i128;
        let mut sum = total * potentials.wide(|numbers| numbers.root);
        self.for_each_node(potentials, |node| {
            // With a tolerance, a band can end above the total number of replicas.
            let term = |load: u64| node.slope * i128::from(load).min(total);
            // The term is linear in the load, so its minimum is at an end of the band.
            sum += term(node.band.floor).min(term(node.band.ceil));
        });
        sum
    }

    /// The sum of the minimum terms of all nodes, if a replica outside a band costs the weight of
    /// its node. Each node can have up to `placed` replicas in addition to the fixed ones, unless they
    /// would exceed its maximum load.
    fn node_terms_with_penalty(
        &self,
        potentials: &Potentials,
        fixed_loads: &[u64],
        placed: i64,
    ) -> i128 {
        let fixed_loads = PrefixSums::new(fixed_loads.iter().copied());
        let open_services = PrefixSums::new(self.roles.takes_part.iter().copied().map(u64::from));
        let mut sum = 0;
        self.for_each_node(potentials, |node| {
            let fixed = fixed_loads.within(&node);
            let room = i64::try_from(node.max_load.saturating_sub(fixed)).unwrap_or(placed);
            let is_open = open_services.within(&node) > 0;
            let max_placed = if is_open { placed.min(room) } else { 0 };
            sum += min_node_term(node.band, fixed, node.slope, node.weight, max_placed);
        });
        sum
    }

    /// The penalty for loads outside their bands. The loads are by place.
    pub(crate) fn penalty(&self, loads: &[u64]) -> i128 {
        let loads = PrefixSums::new(loads.iter().copied());
        let mut penalty = 0;
        // The numbers only set the slopes, which a penalty doesn't use.
        self.for_each_node(&Potentials::zeros(self.topology), |node| {
            let miss = node.band.distance(loads.within(&node));
            penalty += i128::from(miss) * i128::from(node.weight);
        });
        penalty
    }
}

/// The prefix sums of counts by place, starting with 0.
struct PrefixSums(Vec<u64>);

impl PrefixSums {
    fn new(counts: impl Iterator<Item = u64>) -> Self {
        let mut sum = 0;
        let add = |count| {
            sum += count;
            sum
        };
        Self(iter::once(0).chain(counts).map(add).collect())
    }

    /// The sum of the counts of the places of a node.
    fn within(&self, node: &Node) -> u64 {
        self.0[node.end] - self.0[node.start]
    }
}

/// The minimum of `weight * miss + slope * placed`, for 0 to `max_placed` replicas added to `fixed`
/// ones.
pub(super) fn min_node_term(
    band: Band,
    fixed: u64,
    slope: i128,
    weight: i64,
    max_placed: i64,
) -> i128 {
    let placed_to_reach = |load: u64| i64::try_from(load.saturating_sub(fixed)).unwrap_or(i64::MAX);
    let term = |placed: i64| {
        let placed = placed.clamp(0, max_placed);
        let load = fixed + u64::try_from(placed).expect("clamped to 0 or more");
        let penalty = i128::from(weight) * i128::from(band.distance(load));
        penalty + slope * i128::from(placed)
    };
    // The term is convex and piecewise linear, so it has its minimum at an end of a piece.
    let piece_ends = [0, placed_to_reach(band.floor), placed_to_reach(band.ceil), max_placed];
    piece_ends.into_iter().map(term).min().expect("four loads")
}
