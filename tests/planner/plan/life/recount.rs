//! Plain counts of the states of a plan. The address of each service is its location.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Base, Change, Plan, PrefixMapping, RebalanceOptions, Topology};

use crate::plan::is_up;

/// The domains that have at least half of these services.
fn fatal_for<'a>(row: &[&'a str]) -> BTreeSet<&'a str> {
    let domains = row.iter().flat_map(|name| name.match_indices('.').map(|(end, _)| &name[..end]));
    let counts = domains.sorted().dedup_with_count();
    counts.filter(|(lost, _)| 2 * lost >= row.len()).map(|(_, domain)| domain).collect()
}

pub(super) fn fatal_domains(mapping: &PrefixMapping) -> BTreeSet<&str> {
    mapping.iter().flat_map(|(_, row)| fatal_for(&row.collect_vec())).collect()
}

fn apply<'a>(change: Change<'a>, row: &mut Vec<&'a str>) {
    row.retain(|&name| Some(name) != change.from);
    row.extend(change.to);
}

/// For each base with several changes, its rows from the first to the last.
fn ways<'a>(before: &'a PrefixMapping, plan: &'a Plan) -> Vec<Vec<Vec<&'a str>>> {
    let mut ways = before.iter().map(|(_, row)| vec![row.collect_vec()]).collect_vec();
    for change in plan.changes() {
        let way = &mut ways[change.base.index()];
        let mut row = way.last().unwrap().clone();
        apply(change, &mut row);
        way.push(row);
    }
    ways.retain(|way| way.len() > 2);
    ways
}

/// A base that keeps its number of replicas survives each loss that it survives at both ends.
pub(super) fn assert_exchanges_are_safe(before: &PrefixMapping, plan: &Plan) {
    for way in ways(before, plan).iter().filter(|way| way.iter().map(Vec::len).all_equal()) {
        let at_ends = &fatal_for(&way[0]) | &fatal_for(way.last().unwrap());
        assert!(way.iter().all(|row| fatal_for(row).is_subset(&at_ends)), "{way:?}");
    }
}

/// Whether a loss stops a base on the way, and no base before or after the plan.
pub(super) fn has_weaker_state(before: &PrefixMapping, plan: &Plan) -> bool {
    let after = before.apply(plan).unwrap();
    let at_ends = &fatal_domains(before) | &fatal_domains(&after);
    ways(before, plan).iter().flatten().any(|row| !fatal_for(row).is_subset(&at_ends))
}

/// No base whose replicas are all up changes in an earlier wave than the replacement of a dead service.
/// And no base with a quorum changes before one without.
pub(super) fn assert_danger_goes_first(before: &PrefixMapping, plan: &Plan, topology: &Topology) {
    let mut rows = before.iter().map(|(_, row)| row.collect_vec()).collect_vec();
    let mut safest_earlier = (false, false);
    for wave in plan.waves() {
        let mut safest = safest_earlier;
        for change in wave.changes() {
            let row = &mut rows[change.base.index()];
            let up = row.iter().filter(|name| is_up(topology, name)).count();
            let health = (2 * up > row.len(), up == row.len());
            if change.from.is_some_and(|name| !is_up(topology, name)) {
                assert!(health >= safest_earlier, "{change} comes late");
            }
            safest = safest.max(health);
            apply(change, row);
        }
        safest_earlier = safest;
    }
}

/// The number of replicas of a base that are down, and that a plan with these options has to copy.
fn lost(
    mapping: &PrefixMapping,
    base: Base,
    topology: &Topology,
    options: &RebalanceOptions,
) -> usize {
    let row = mapping.services_of(base);
    let needed = row.len().min(options.get_rules().replicas().into());
    let up = row.filter(|name| is_up(topology, name)).count();
    if up == 0 || options.get_hold_bases().contains(&base) { 0 } else { needed.saturating_sub(up) }
}

pub(super) fn lost_replicas(
    mapping: &PrefixMapping,
    topology: &Topology,
    options: &RebalanceOptions,
) -> usize {
    mapping.digits().bases().map(|base| lost(mapping, base, topology, options)).sum()
}

/// The final numbers of replicas of the bases that get more.
pub(super) fn grown_sizes(before: &PrefixMapping, after: &PrefixMapping) -> Vec<usize> {
    let sizes = before.iter().zip(after).map(|((_, old), (_, new))| (old.len(), new.len()));
    sizes.filter(|(old, new)| new > old).map(|(_, new)| new).collect()
}
