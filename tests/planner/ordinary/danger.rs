//! A base that one loss destroys comes before other invalid bases, in limited plans and in waves.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{Level, Plan, PrefixMapping, RebalanceOptions, Service, Topology};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use super::cases;
use crate::instance::Cluster;
use crate::notation::digits;
use crate::restricted::order::sliced;
use crate::{domains, figures};

/// The levels with a default cap, the likeliest loss first.
const LEVELS: [Level; 3] = [Level::Host, Level::Rack, Level::Site];

/// The shapes of equal racks in equal sites. No default cap leaves their loads uneven.
const SHAPES: [&[usize]; 6] = [&[1], &[2], &[3], &[5], &[2, 2], &[1, 1, 1]];

/// For each level with several domains, the number of bases that have all replicas in one of them.
fn confined(mapping: &PrefixMapping, topology: &Topology) -> [usize; 3] {
    LEVELS.map(|level| {
        let is_divided = topology.domains(level).len() > 1;
        let bases = mapping.digits().bases();
        bases
            .filter(|&base| is_divided && domains::is_confined(mapping, topology, base, level))
            .count()
    })
}

/// A cluster without rules, and a mapping that ignores its locations.
fn poor(rng: &mut StdRng) -> (Cluster, PrefixMapping) {
    let shape = SHAPES.choose(rng).unwrap();
    let mut cluster = Cluster::regular(shape, rng.random_range(4..=5), rng.random_range(1..=4));
    let topology = cluster.topology();
    let mapping = if rng.random() {
        sliced(&topology, 3)
    } else {
        let names = topology.services().iter().map(Service::address).collect_vec();
        let rows =
            digits(2).bases().map(|base| (base, names.sample(rng, 3).copied().collect_vec()));
        PrefixMapping::from_rows(digits(2), rows).unwrap()
    };
    if rng.random_ratio(1, 3) {
        cluster.add_any_host(rng);
    }
    (cluster, mapping)
}

fn limited(mapping: &PrefixMapping, topology: &Topology, moves: usize) -> PrefixMapping {
    let plan = mapping.rebalance(topology, &RebalanceOptions::default().max_moves(moves)).unwrap();
    mapping.apply(&plan).unwrap()
}

#[test]
fn one_move_for_each_base_takes_all_out_of_their_only_rack() {
    let topology = Cluster::regular(&[3], 4, 1).topology();
    let mapping = sliced(&topology, 3);
    let [_, in_one_rack, _] = confined(&mapping, &topology);
    assert!(in_one_rack > 100);
    assert_eq!(confined(&limited(&mapping, &topology, in_one_rack), &topology), [0; 3]);
}

#[test]
fn a_second_host_comes_before_a_second_rack_and_a_second_site() {
    let topology = Cluster::regular(&[2, 2], 2, 4).topology();
    let mapping = sliced(&topology, 3);
    let [hosts, racks, sites] = confined(&mapping, &topology);
    assert!(0 < hosts && hosts < racks && racks < sites);
    let after = |moves| confined(&limited(&mapping, &topology, moves), &topology);
    assert_eq!(after(hosts), [0, racks - hosts, sites - hosts]);
    assert_eq!(after(racks), [0, 0, sites - racks]);
}

/// The rank of each change, by wave: 0 if it replaces a service that is down, then the level at which
/// it frees its base. A change that has to precede another has at least its rank.
fn ranks(plan: &Plan, mapping: &PrefixMapping, topology: &Topology) -> Vec<Vec<usize>> {
    let mut ranks = Vec::new();
    let mut state = mapping.clone();
    for wave in plan.waves() {
        let mut of_wave = Vec::new();
        for change in wave.changes() {
            let is_in_one =
                |state: &_, level| domains::is_confined(state, topology, change.base, level);
            let was_in_one = LEVELS.map(|level| is_in_one(&state, level));
            let kept = state.services_of(change.base).filter(|&name| Some(name) != change.from);
            let row = kept.chain(change.to).map(str::to_owned).collect_vec();
            state.assign_services(change.base, row).unwrap();

            let is_repair = !domains::find(topology, change.from.unwrap()).unwrap().is_up();
            let freed = (0..3).find(|&at| was_in_one[at] && !is_in_one(&state, LEVELS[at]));
            of_wave.push((change.base, if is_repair { 0 } else { 1 + freed.unwrap_or(3) }));
        }
        ranks.push(of_wave);
    }
    let mut later = BTreeMap::new();
    for (base, rank) in ranks.iter_mut().rev().flatten() {
        *rank = later.get(base).map_or(*rank, |&later: &usize| later.min(*rank));
        later.insert(*base, *rank);
    }
    ranks.into_iter().map(|wave| wave.into_iter().map(|(_, rank)| rank).collect()).collect()
}

/// A run finishes each wave before the next, so it has this order too.
#[test]
fn no_base_in_danger_waits_for_a_less_urgent_change() {
    let mut urgent = 0;
    for (seed, mut rng) in cases(1_000) {
        let (cluster, mapping) = poor(&mut rng);
        let down =
            if rng.random() { vec![cluster.any_host(&mut rng).remove(0)] } else { Vec::new() };
        let topology = cluster.topology().with_down_named(down).unwrap();
        if confined(&mapping, &topology) == [0; 3] {
            continue;
        }
        let plan = mapping.rebalance(&topology, &RebalanceOptions::default()).unwrap();
        let divided = plan.clone().max_per_wave(rng.random_range(1..60), &mapping, &topology);
        for plan in [plan, divided] {
            let ranks = ranks(&plan, &mapping, &topology);
            urgent += ranks.iter().flatten().filter(|&&rank| (1..4).contains(&rank)).count();
            let in_order = ranks.iter().flat_map(|wave| wave.iter().sorted());
            assert!(in_order.is_sorted(), "seed {seed}: {ranks:?}");
        }
    }
    figures::coverage("changes that free a base", urgent);
}

#[test]
fn the_changes_that_free_bases_have_waves_of_their_own() {
    let topology = Cluster::regular(&[3], 4, 1).topology();
    let mapping = sliced(&topology, 3);
    let plan = mapping.rebalance(&topology, &RebalanceOptions::default()).unwrap();
    let [_, in_one_rack, _] = confined(&mapping, &topology);
    assert_eq!(ranks(&plan, &mapping, &topology)[0], vec![2; in_one_rack]);

    // With one copy at a time, such a change waits only for those of its sender and of its receiver.
    let first = plan.waves().next().unwrap();
    let most = |names: Vec<_>| names.into_iter().counts().into_values().max().unwrap();
    let sent = most(first.changes().map(|change| change.from).collect());
    let received = most(first.changes().map(|change| change.to).collect());
    let gentle = ranks(&plan.max_per_live_service(1, &mapping, &topology), &mapping, &topology);
    let last = gentle.iter().rposition(|wave| wave.contains(&2)).unwrap();
    assert!(last < sent + received && sent + received < gentle.len(), "{gentle:?}");
}
