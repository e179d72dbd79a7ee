//! What the order of moves promises: the worst danger ends first, and loads stay within their limits.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{Base, Change, Level, Plan, PrefixMapping, Service, Topology};

use crate::bands::Bands;
use crate::{domains, judge};

/// Numbers of bases in danger, in one number that compares by the worst danger first: no quorum, then
/// replicas down by the number of those that are up, then all in one host, rack and site. It counts up to
/// 511 bases.
pub(crate) type Danger = u128;

/// The danger of one base. A level counts if it has several domains, as under the default caps.
fn danger_of_row(row: &[&str], topology: &Topology) -> Danger {
    let known = row.iter().filter_map(|name| domains::find(topology, name));
    let up = known.filter(|service| service.is_up()).collect_vec();
    let mut dangers = vec![2 * up.len() <= row.len()];
    dangers.extend((0..5).map(|count| up.len() == count && count < row.len()));
    for level in [Level::Host, Level::Rack, Level::Site] {
        dangers.push(topology.domains(level).len() > 1 && domains::group(&up, level).len() == 1);
    }
    dangers.into_iter().fold(0, |sum, is_in_danger| sum << 9 | Danger::from(is_in_danger))
}

pub(crate) fn danger(mapping: &PrefixMapping, topology: &Topology) -> Danger {
    mapping.iter().map(|(_, row)| danger_of_row(&row.collect_vec(), topology)).sum()
}

/// For each number of moves, the least danger after any changes of a plan that have at most so many.
/// It tries all subsets of the changes of each base, and solves a knapsack problem over the bases.
pub(crate) fn least_dangers(
    before: &PrefixMapping,
    plan: &Plan,
    topology: &Topology,
) -> Vec<Danger> {
    let changes = plan.changes().into_group_map_by(|change| change.base);
    let mut least = vec![0; plan.moves() + 1];
    for (base, row) in before {
        let mut choices = BTreeMap::new();
        for subset in changes.get(&base).into_iter().flatten().powerset() {
            let mut row = row.clone().collect_vec();
            for change in &subset {
                apply(change, &mut row);
            }
            let danger = danger_of_row(&row, topology);
            let moves = subset.iter().filter(|change| change.is_move()).count();
            choices
                .entry(moves)
                .and_modify(|best: &mut Danger| *best = danger.min(*best))
                .or_insert(danger);
        }
        let best_within = |limit: usize| {
            choices.range(..=limit).map(|(moves, danger)| least[limit - moves] + danger).min()
        };
        least = (0..least.len()).map(|limit| best_within(limit).unwrap()).collect();
    }
    least
}

fn apply<'a>(change: &Change<'a>, row: &mut Vec<&'a str>) {
    if let Some(cell) = row.iter().position(|&name| Some(name) == change.from) {
        row.remove(cell);
    }
    row.extend(change.to);
}

/// Whether a base lacks replicas that are up, or has all of those in one domain of a divided level.
fn is_in_danger(row: &[&str], topology: &Topology) -> bool {
    (!row.is_empty() && danger_of_row(&row.iter().copied().unique().collect_vec(), topology) > 0)
        || row.iter().any(|name| !domains::find(topology, name).is_some_and(Service::is_up))
}

/// Whether the loss of the domain around a service leaves a base without a quorum.
fn is_fatal(row: &[&str], member: &Service, level: Level, topology: &Topology) -> bool {
    let known = row.iter().unique().filter_map(|name| domains::find(topology, name));
    let survivors =
        known.filter(|other| other.is_up() && !other.location().shares(member.location(), level));
    2 * survivors.count() <= row.iter().unique().count()
}

/// Whether a loss stops a base with this row, but not with the rows at both `ends` of a plan.
fn is_weak(row: &[&str], ends: [&[&str]; 2], topology: &Topology) -> bool {
    let members = row.iter().filter_map(|name| domains::find(topology, name));
    members.cartesian_product(Level::ALL).any(|(member, level)| {
        let is_fatal = |row: &[&str]| is_fatal(row, member, level, topology);
        is_fatal(row) && !ends.into_iter().any(is_fatal)
    })
}

/// Replays a plan, and describes the first wave that takes a service above its maximum load and its old
/// load. Moves for bases in no danger must not take it more than one replica above its band and its old
/// load either. The mapping has to name services by address.
pub(crate) fn find_overload(
    before: &PrefixMapping,
    plan: &Plan,
    topology: &Topology,
    bands: &Bands,
) -> Option<String> {
    let old = judge::loads(before, topology);
    let index = |name: &str| Some(topology.find(name)?.index());
    let mut rows: BTreeMap<Base, _> =
        before.iter().map(|(base, row)| (base, row.collect_vec())).collect();
    let after = before.apply(plan).unwrap();
    // A move that makes room under a maximum load can precede urgent moves to its receiver. Waves may swap
    // these, which gives the same load.
    let may_swap = judge::has_max_loads(topology);
    let mut loads = old.clone();
    let mut urgent_so_far = vec![0; loads.len()];
    for (number, wave) in plan.waves().enumerate() {
        let at_start = loads.clone();
        let mut urgent = vec![0; loads.len()];
        for change in wave.changes() {
            let row = rows.get_mut(&change.base).unwrap();
            // A base that was in danger and has to pass a weaker state is finished at once. So is a dead base.
            let [first, last] =
                [before, &after].map(|end| end.services_of(change.base).collect_vec());
            let is_urgent = is_in_danger(row, topology)
                || (is_in_danger(&first, topology) && is_weak(row, [&first, &last], topology))
                || plan.starting_empty().contains(&change.base);
            apply(&change, row);
            if let Some(sender) = change.from.filter(|name| !row.contains(name)).and_then(index) {
                loads[sender] -= 1;
            }
            if let Some(receiver) = change.to.and_then(index) {
                loads[receiver] += 1;
                urgent[receiver] += u64::from(is_urgent);
            }
        }
        for (index, service) in topology.services().iter().enumerate() {
            let usual = bands.services[index].ceil.max(old[index]) + 1;
            urgent_so_far[index] += urgent[index];
            let swapped = if may_swap { urgent_so_far[index] } else { urgent[index] };
            let allowed = (usual + swapped).max(at_start[index] + urgent[index]);
            let hard =
                service.max_load().map_or(u64::MAX, |most| old[index].max(most.get().into()));
            if loads[index] > allowed.min(hard) {
                return Some(format!(
                    "{service} has {} bases after wave {number} of {plan}",
                    loads[index]
                ));
            }
        }
    }
    None
}

/// The most replicas by which a service exceeds its maximum load and its old load, if it gets all copies
/// of a wave before it gives any replica away.
pub(crate) fn peak_overload(before: &PrefixMapping, plan: &Plan, topology: &Topology) -> u64 {
    let old = judge::loads(before, topology);
    let index = |name: Option<&str>| Some(topology.find(name?)?.index());
    let mut loads = old.clone();
    let mut worst = 0;
    for wave in plan.waves() {
        for receiver in wave.changes().filter_map(|change| index(change.to)) {
            loads[receiver] += 1;
            let max_load = topology.services()[receiver].max_load();
            let limit = max_load.map_or(u64::MAX, |most| old[receiver].max(most.get().into()));
            worst = worst.max(loads[receiver].saturating_sub(limit));
        }
        wave.changes()
            .filter_map(|change| index(change.from))
            .for_each(|sender| loads[sender] -= 1);
    }
    worst
}
