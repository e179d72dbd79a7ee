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
use crate::util::{Lists, Unit, distinct_sorted};

/// The maximum number of sets of domains that are looked at, for all bases together.
const MAX_SETS: u64 = 1 << 23;

impl PrefixMapping {
    /// Counts the losses that hurt at least one base, among those that
    /// [`PrefixMapping::worst_losses`] compares.
    ///
    /// `None` for more than three domains, and if the bases have so many replicas that counting
    /// would take more than seconds.
    ///
    /// The guide has an [example](crate::guide::recipes#count-harmful-losses).
    #[must_use]
    pub fn count_harmful_losses(&self, topology: &Topology, options: &WorstOptions) -> Option<u64> {
        let (level, count) =
            (options.get_level(), Some(options.get_count()).filter(|&it| it <= 3)?);
        let domain_of = |service| Unit::new(topology.domain_at(level, service));
        let units = Units { count: topology.domains(level).len(), of: &domain_of };
        let exposure = Exposure::new(self, topology, options.get_harm(), units);
        let sets = (0..exposure.bases()).map(|base| choices(exposure.units_of(base).len(), count));
        (sets.sum::<u64>() <= MAX_SETS)
            .then(|| choices(units.count, count) - harmless(&exposure, count))
    }
}

/// The number of ways to choose `count` of `all` units, for a `count` of at most 3.
fn choices(all: usize, count: usize) -> u64 {
    (0..count).fold(1, |ways, at| ways * all.saturating_sub(at) as u64 / (at as u64 + 1))
}

/// The number of losses of `count` units that hurt no base.
fn harmless(exposure: &Exposure, count: usize) -> u64 {
    let is_safe: Vec<_> = exposure.hurt_alone().into_iter().map(|bases| bases == 0).collect();
    let safe = is_safe.iter().filter(|&&is_safe| is_safe).count();
    if count < 2 {
        return choices(safe, count);
    }
    let pairs = harmful_sets::<2>(exposure, &is_safe);
    if count == 2 {
        return choices(safe, 2) - pairs.len() as u64;
    }
    let is_edge = |pair: &[Unit; 2]| pairs.binary_search(pair).is_ok();
    let triples = harmful_sets::<3>(exposure, &is_safe).into_iter();
    let minimal = triples.filter(|&[a, b, c]| ![[a, b], [a, c], [b, c]].iter().any(is_edge));
    choices(safe, 3) - triples_with_edge(&pairs, exposure.units, safe) - minimal.count() as u64
}

/// The sets of `N` safe units that share a base and hurt it. The sets and their units ascend.
fn harmful_sets<const N: usize>(exposure: &Exposure, is_safe: &[bool]) -> Vec<[Unit; N]> {
    let (mut sets, mut safe) = (Vec::new(), Vec::new());
    for base in 0..exposure.bases() {
        safe.clear();
        safe.extend(exposure.units_of(base).iter().filter(|it| is_safe[it.unit.index()]));
        add_sets(&safe, [Unit::NONE; N], 0, exposure.spare(base).into(), &mut sets);
    }
    distinct_sorted(sets)
}

/// Completes a set that has `filled` units in each way, and adds those to `sets` whose further units
/// hold more than `spare` replicas.
fn add_sets<const N: usize>(
    holdings: &[UnitReplicas],
    mut set: [Unit; N],
    filled: usize,
    spare: i32,
    sets: &mut Vec<[Unit; N]>,
) {
    if filled == N {
        return sets.extend((spare < 0).then_some(set));
    }
    for (at, holding) in holdings.iter().enumerate() {
        set[filled] = holding.unit;
        add_sets(&holdings[at + 1..], set, filled + 1, spare - i32::from(holding.replicas), sets);
    }
}

/// The number of triples of `safe` units that contain an edge. `units` is the number of all units.
fn triples_with_edge(edges: &[[Unit; 2]], units: usize, safe: usize) -> u64 {
    let mut degrees = vec![0; units];
    edges.iter().flatten().for_each(|unit| degrees[unit.index()] += 1);
    let with_one = edges.len() as u64 * safe.saturating_sub(2) as u64;
    let with_two: u64 = degrees.into_iter().map(|degree| choices(degree, 2)).sum();
    with_one + triangles(edges, units) - with_two
}

/// The number of triples with three edges. The lower unit of each edge comes first.
fn triangles(edges: &[[Unit; 2]], units: usize) -> u64 {
    let higher =
        Lists::sorted(units, edges.iter().map(|[low, high]| (low.index(), *high)), Unit::NONE);
    let (mut marks, mut triangles) = (vec![usize::MAX; units], 0);
    for lowest in 0..units {
        let neighbours = higher.get(lowest);
        for neighbour in neighbours {
            marks[neighbour.index()] = lowest;
        }
        let highest = neighbours.iter().flat_map(|middle| higher.get(middle.index()));
        triangles += highest.filter(|unit| marks[unit.index()] == lowest).count() as u64;
    }
    triangles
}
