//! Counts the losses of up to three domains that hurt at least one base.
//!
//! There are too many losses of three domains to try each. But a loss hurts a base only if it
//! contains a *minimal set*: domains of the base that hurt it, while fewer of them don't. So a loss
//! is harmless if it has no domain that hurts a base alone, no such pair, and is no such triple.
//! The pairs are the edges of a graph. Inclusion and exclusion counts the triples without an edge.

use super::exposure::{Exposure, UnitReplicas, Units};
use super::worst::WorstOptions;
use crate::cluster::Topology;
use crate::mapping::PrefixMapping;
use crate::util::index::Unit;
use crate::util::{Lists, distinct_sorted};

/// The maximum number of domains in the losses that can be counted.
const MAX_DOMAINS: usize = 3;

/// The maximum number of sets of domains that are looked at, for all bases together.
const MAX_SETS: u64 = 1 << 23;

/// # What-ifs
///
/// The guide has [examples](crate::guide::questions).
impl PrefixMapping {
    /// Counts the losses that hurt at least one base, among those that
    /// [`PrefixMapping::worst_losses`] compares.
    ///
    /// `None` for more than three domains, and if the bases have so many replicas that counting
    /// would take more than seconds.
    ///
    /// # Examples
    ///
    /// Four hosts make six pairs. The three pairs without `s4` have a quorum of the only base:
    ///
    /// ```
    /// use meta0::questions::WorstOptions;
    #[doc = crate::util::example!(hosts)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let two_hosts = WorstOptions::new(Level::Host, 2);
    /// assert_eq!(mapping.count_harmful_losses(&cluster, &two_hosts), Some(3));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    #[must_use]
    pub fn count_harmful_losses(&self, topology: &Topology, options: &WorstOptions) -> Option<u64> {
        let count = options.count;
        if count > MAX_DOMAINS {
            return None;
        }

        let level = options.level;
        let domain_of = |service| Unit::new(topology.domain_at(level, service));
        let units = Units { count: topology.domains(level).len(), unit_of: &domain_of };
        let exposure = Exposure::new(self, topology, options.harm, units);

        let sets_of_base = |base| choices(exposure.units_of(base).len(), count);
        let sets: u64 = (0..exposure.bases()).map(sets_of_base).sum();
        if sets > MAX_SETS {
            return None;
        }
        Some(choices(units.count, count) - harmless_losses(&exposure, count))
    }
}

/// The number of ways to choose `count` of `total` units, for a `count` of at most 3.
fn choices(total: usize, count: usize) -> u64 {
    let mut ways = 1;
    for chosen in 0..count {
        let remaining = total.saturating_sub(chosen) as u64;
        ways = ways * remaining / (chosen as u64 + 1);
    }
    ways
}

/// The number of losses of `count` units that hurt no base.
fn harmless_losses(exposure: &Exposure, count: usize) -> u64 {
    // A unit is *safe* if it hurts no base alone. A harmless loss has only safe units.
    let is_safe: Vec<_> = exposure.hurt_alone().into_iter().map(|bases| bases == 0).collect();
    let safe_units = is_safe.iter().filter(|&&is_safe| is_safe).count();
    let safe_losses = choices(safe_units, count);
    if count < 2 {
        return safe_losses;
    }

    let edges = harmful_sets::<2>(exposure, &is_safe);
    if count == 2 {
        return safe_losses - edges.len() as u64;
    }

    // A harmful triple with an edge must not be subtracted twice.
    let triples = harmful_sets::<3>(exposure, &is_safe);
    let minimal_triples = triples.into_iter().filter(|&triple| !has_edge(triple, &edges)).count();
    safe_losses - triples_with_edge(&edges, exposure.units, safe_units) - minimal_triples as u64
}

/// Whether two units of a triple are an edge. The edges and all units ascend.
fn has_edge([low, middle, high]: [Unit; 3], edges: &[[Unit; 2]]) -> bool {
    let is_edge = |pair| edges.binary_search(&pair).is_ok();
    is_edge([low, middle]) || is_edge([low, high]) || is_edge([middle, high])
}

/// The sets of `N` safe units that share a base and hurt it. The sets and their units ascend.
fn harmful_sets<const N: usize>(exposure: &Exposure, is_safe: &[bool]) -> Vec<[Unit; N]> {
    let mut sets = Vec::new();
    let mut safe_holdings = Vec::new();
    for base in 0..exposure.bases() {
        let holdings = exposure.units_of(base).iter();
        safe_holdings.clear();
        safe_holdings.extend(holdings.filter(|holding| is_safe[holding.unit.index()]));
        let spare = i32::from(exposure.spare(base));
        add_harmful_sets(&safe_holdings, [Unit::NONE; N], 0, spare, &mut sets);
    }
    distinct_sorted(sets)
}

/// Completes `set` from `holdings` in each possible way, and adds the harmful results to `sets`.
/// The first `filled` units of `set` are chosen, and the base can spare `spare` replicas after
/// their loss.
fn add_harmful_sets<const N: usize>(
    holdings: &[UnitReplicas],
    mut set: [Unit; N],
    filled: usize,
    spare: i32,
    sets: &mut Vec<[Unit; N]>,
) {
    if filled == N {
        if spare < 0 {
            sets.push(set);
        }
        return;
    }
    for (index, holding) in holdings.iter().enumerate() {
        set[filled] = holding.unit;
        let spare_after = spare - i32::from(holding.replicas);
        add_harmful_sets(&holdings[index + 1..], set, filled + 1, spare_after, sets);
    }
}

/// The number of triples of safe units that contain an edge. `units` is the number of all units.
fn triples_with_edge(edges: &[[Unit; 2]], units: usize, safe_units: usize) -> u64 {
    let mut degrees = vec![0; units];
    for unit in edges.as_flattened() {
        degrees[unit.index()] += 1;
    }

    // This counts a triple once for each of its edges.
    let by_edges = edges.len() as u64 * safe_units.saturating_sub(2) as u64;
    // Two edges with a common unit make a triple. This counts a triangle three times.
    let by_pairs_of_edges: u64 = degrees.into_iter().map(|degree| choices(degree, 2)).sum();
    by_edges + triangles(edges, units) - by_pairs_of_edges
}

/// The number of triples with three edges. The lower unit of each edge comes first.
fn triangles(edges: &[[Unit; 2]], units: usize) -> u64 {
    let by_lower_unit = edges.iter().map(|[low, high]| (low.index(), *high));
    let higher_neighbours = Lists::sorted(units, by_lower_unit, Unit::NONE);

    // Each round of the loop has its own mark, so the marks need no reset.
    let mut marks = vec![usize::MAX; units];
    let mut triangles = 0;
    for lowest in 0..units {
        let neighbours = higher_neighbours.get(lowest);
        for neighbour in neighbours {
            marks[neighbour.index()] = lowest;
        }
        let is_neighbour = |unit: &&Unit| marks[unit.index()] == lowest;
        for middle in neighbours {
            let highest = higher_neighbours.get(middle.index());
            triangles += highest.iter().filter(is_neighbour).count() as u64;
        }
    }
    triangles
}
