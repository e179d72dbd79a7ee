//! Recounts loads and moves from the rows of mappings.

use std::collections::{BTreeSet, HashMap};

use meta0::{Plan, PrefixMapping, Rules, Tolerance, Topology};

use crate::bands::{Bands, Distance, Kept};
use crate::domains;

/// The number of bases on each service, in the order of the topology.
pub(crate) fn loads(mapping: &PrefixMapping, topology: &Topology) -> Vec<u64> {
    let with_index = |name| Some((name, topology.find(name)?.index()));
    let indices: HashMap<&str, usize> = mapping.names().filter_map(with_index).collect();
    let mut loads = vec![0; topology.services().len()];
    // A base that names a service twice counts once.
    let mut last_base = vec![None; loads.len()];
    for (base, row) in mapping {
        for &index in row.filter_map(|name| indices.get(name)) {
            if last_base[index] != Some(base) {
                last_base[index] = Some(base);
                loads[index] += 1;
            }
        }
    }
    loads
}

/// The number of replicas that `after` has on other services than `before`.
///
/// Both mappings have to name services by address: see [`PrefixMapping::resolve`].
pub(crate) fn moves_between(before: &PrefixMapping, after: &PrefixMapping) -> usize {
    let mut moves = 0;
    for base in after.digits().bases() {
        let old: BTreeSet<_> = before.services_of(base).collect();
        let new: BTreeSet<_> = after.services_of(base).collect();
        moves += new.difference(&old).count();
    }
    moves
}

/// How far the loads of a mapping are from balance.
#[track_caller]
pub(crate) fn distance_from_bands(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) -> Distance {
    distance_keeping(mapping, topology, rules, tolerance, &Kept::default())
}

/// The distance after a plan that leaves some replicas in place.
#[track_caller]
pub(crate) fn distance_keeping(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
    kept: &Kept,
) -> Distance {
    let bands = Bands::keeping(topology, mapping.digits(), rules, tolerance, kept);
    bands.expect("satisfiable rules").distance(&loads(mapping, topology))
}

/// Panics if a service ends above its maximum load, with more bases than it had.
#[track_caller]
pub(crate) fn assert_max_loads_kept(
    before: &PrefixMapping,
    after: &PrefixMapping,
    topology: &Topology,
) {
    if has_max_loads(topology) {
        assert_eq!(overload(&loads(before, topology), &loads(after, topology), topology), 0);
    }
}

pub(crate) fn has_max_loads(topology: &Topology) -> bool {
    topology.services().iter().any(|service| service.max_load().is_some())
}

/// The number of replicas above the maximum loads. A service may always have its `allowed` load.
pub(crate) fn overload(allowed: &[u64], loads: &[u64], topology: &Topology) -> u64 {
    let mut overload = 0;
    for (index, service) in topology.services().iter().enumerate() {
        if let Some(max_load) = service.max_load() {
            let limit = allowed[index].max(max_load.get().into());
            overload += loads[index].saturating_sub(limit);
        }
    }
    overload
}

/// Whether a plan says that there is room only for a repair. `placement::prices` judges such plans.
pub(crate) fn lacks_room(plan: &Plan) -> bool {
    plan.shortfall()
        .is_some_and(|left| left.unsatisfiable.is_some() || !left.without_room.is_empty())
}

/// Whether a mapping has replicas on a service that is down or unknown, and passes a test.
pub(crate) fn has_down(
    mapping: &PrefixMapping,
    topology: &Topology,
    is_counted: impl Fn(&str) -> bool,
) -> bool {
    let is_down = |name: &str| !domains::find(topology, name).is_some_and(meta0::Service::is_up);
    let mapping = mapping.resolve(topology);
    mapping.iter().flat_map(|(_, row)| row).any(|name| is_down(name) && is_counted(name))
}

#[cfg(test)]
mod tests {
    use meta0::Level;

    use super::*;
    use crate::notation::{self, mapping, topology};

    #[test]
    fn loads_are_measured_against_their_bands() {
        let topology = topology("a=h1.v1 b=h1.v2 c=h2.v1");
        let rules = notation::rules(1, 1).level(Level::Volume);
        let two_bases = mapping(1, "0: a | 1: b");
        let distance = distance_from_bands(&two_bases, &topology, rules, Tolerance::default());
        // The bands are 5 to 6 for each service and for h2, 10 to 11 for h1, and 16 for the site
        // and for the rack.
        assert_eq!(distance.services, 4 + 4 + 5);
        assert_eq!(distance.domains, (14 + 14) + (8 + 5) + (4 + 4 + 5));
    }

    #[test]
    fn only_a_new_service_of_a_base_is_a_move() {
        let before = mapping(1, "0: a b c | 1: a");
        assert_eq!(moves_between(&before, &mapping(1, "0: a b | 1: b c | 2: a")), 3);
    }
}
