//! Plain counts of the states of a plan. The address of each service is its location.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::review::Review;
use meta0::{Base, Change, Plan, PrefixMapping, RebalanceOptions, Service, Tolerance, Topology};

use crate::bands::Bands;
use crate::judge::{self, Caps};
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

/// The number of healthy moves that make room for bases with several lost replicas. These bases
/// come before those that have lost one.
pub(super) fn room_for_greater_danger(before: &PrefixMapping, review: &Review) -> usize {
    let Review { plan, options, .. } = review;
    let target = plan.target(&review.topology);
    let (mut healthy, copies): (Vec<_>, Vec<_>) =
        plan.changes().partition(|change| change.from.is_some_and(|from| is_up(&target, from)));
    let urgent = copies.iter().filter(|copy| lost(before, copy.base, &target, options) > 1);
    let mut receivers = urgent.filter_map(|copy| copy.to).collect_vec();

    // Each replica that a service receives explains one that it passes on.
    let mut moves = 0;
    while let Some(receiver) = receivers.pop() {
        let passes_on = |change: &Change<'_>| change.from == Some(receiver) && change.to.is_some();
        if let Some(index) = healthy.iter().position(passes_on) {
            receivers.extend(healthy.swap_remove(index).to);
            moves += 1;
        }
    }
    moves
}

/// Finds a base that a plan leaves alone, and a service that could replace its lost replica. The
/// service has room even if none of the plan's moves has made any.
pub(super) fn harmless_replacement(before: &PrefixMapping, review: &Review) -> Option<String> {
    let Review { plan, after, options, .. } = review;
    let target = plan.target(&review.topology);
    let rules = options.get_rules();
    let caps = Caps::new(&review.topology, before.digits(), rules);
    let bands = Bands::new(&target, before.digits(), rules, Tolerance::ZERO)?;
    let index = |name: &str| target.find(name).unwrap().index();

    let mut loads = judge::loads(before, &target);
    for receiver in plan.changes().filter_map(|change| change.to) {
        loads[index(receiver)] += 1;
    }
    let has_room = |name: &&str| {
        let mut raised = loads.clone();
        raised[index(name)] += 1;
        bands.distances(&raised).iter().zip(bands.distances(&loads)).all(|(&new, old)| new <= old)
    };
    let open = target.services().iter().filter(|service| service.is_available());
    let receivers = open.map(Service::address).filter(has_room).collect_vec();

    let waits = |&base: &Base| {
        lost(after, base, &target, options) == 1 && !plan.changed_bases().contains(&base)
    };
    let mut pairs = before.digits().bases().filter(waits).cartesian_product(receivers);
    let (base, receiver) = pairs.find(|&(base, receiver)| {
        let row = after.services_of(base).filter(|name| is_up(&target, name)).chain([receiver]);
        row.clone().all_unique() && judge::judge_row(row, &caps).is_ok()
    })?;
    Some(format!("base {base} to {receiver}"))
}

/// The final numbers of replicas of the bases that get more.
pub(super) fn grown_sizes(before: &PrefixMapping, after: &PrefixMapping) -> BTreeSet<usize> {
    let sizes = before.iter().zip(after).map(|((_, old), (_, new))| (old.len(), new.len()));
    sizes.filter(|(old, new)| new > old).map(|(_, new)| new).collect()
}
