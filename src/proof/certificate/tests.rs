//! Compares the parts of the bound with exhaustive searches, over all sets of a base and all loads
//! of a node.

use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

use super::bound::min_node_term;
use super::greedy::{Caps, Greedy};
use super::*;
use crate::placement::Band;
use crate::planner::tests::{Instance, capped, cluster, instance};
use crate::util::Place;
use crate::util::depth;

const PLACES: usize = 9;

fn caps(caps: [u16; 3]) -> Caps {
    let location = |n: usize| format!("s{}.r{}.h{}.v{}", n / 5, n / 3, n / 2, n);
    let topology = cluster((0..PLACES).map(location));
    Caps::new(&topology, &crate::placement::DomainCaps::new(&topology, capped(9, caps), None))
}

/// A base: its own services, its fixed ones, and the maximum number of replicas that it places.
type Held = (Vec<Place>, Vec<Place>, usize);

/// Bases with random own and fixed services.
fn held() -> impl Strategy<Value = Held> {
    (btree_set(0..PLACES, 0..4), btree_set(0..PLACES, 0..4), 0..5_usize).prop_map(
        |(own, fixed, want)| {
            let places = |set: &mut dyn Iterator<Item = usize>| set.map(Place::new).collect();
            (places(&mut own.difference(&fixed).copied()), places(&mut fixed.into_iter()), want)
        },
    )
}

/// The minimum cost of a set of `count` open and own services that the rules let a base add. `None`
/// if there is no such set.
fn least(
    caps: &Caps,
    open: &[bool],
    prices: &[i64],
    (own, fixed, _): &Held,
    count: usize,
) -> Option<i128> {
    let sets = (0..1_u32 << PLACES).filter(|set| set.count_ones() as usize == count);
    let cost = |set: u32| {
        let mut taken = fixed.clone();
        let mut places = Place::all(PLACES).filter(|place| set >> place.index() & 1 == 1);
        places.try_fold(0, |sum, place| {
            let is_own = own.contains(&place);
            let fits = (is_own || open[place.index()]) && caps.allows(&taken, place);
            taken.push(place);
            fits.then(|| sum + i128::from(!is_own) - i128::from(prices[place.index()]))
        })
    };
    sets.filter_map(cost).min()
}

proptest! {
    #[test]
    fn the_minimum_of_a_base_is_the_cost_of_its_cheapest_largest_set(
        open in vec(prop::bool::weighted(0.8), PLACES),
        prices in vec(-1..3_i64, PLACES),
        rules in [1..5_u16, 1..4_u16, 1..3_u16],
        bases in vec(held(), 1..5),
    ) {
        let caps = caps(rules);
        let mut greedy = Greedy::new(&caps, &open, &prices);
        for held in bases {
            let found = greedy.least(&held.0, &held.1, held.2);
            let mut sets = (0..=held.2).rev().map(|count| (count, least(&caps, &open, &prices, &held, count)));
            let (placed, cost) = sets.find(|(_, least)| least.is_some()).unwrap();
            prop_assert_eq!((Some(found.cost), found.placed), (cost, placed));
        }
    }

    #[test]
    fn a_base_fills_at_the_minimum_cost_if_enough_services_have_it(
        open in vec(prop::bool::weighted(0.8), PLACES),
        prices in vec(0..2_i64, PLACES),
        rules in [1..5_u16, 1..4_u16, 1..3_u16],
        asked in vec(0..6_usize, 1..5),
    ) {
        let caps = caps(rules);
        let mut greedy = Greedy::new(&caps, &open, &prices);
        for full in asked {
            let all = least(&caps, &open, &prices, &(Vec::new(), Vec::new(), full), full);
            let open = prices.iter().zip(&open).filter(|(_, open)| **open);
            let cheapest = open.map(|(price, _)| i128::from(1 - price)).min().unwrap_or(0);
            let all_cheapest = cheapest * i128::try_from(full).unwrap();
            prop_assert_eq!(greedy.can_fill_at_min_cost(full), all == Some(all_cheapest));
        }
    }

    #[test]
    fn the_minimum_of_a_node_is_the_lowest_cost_of_any_load(
        (floor, width) in (0..6_u64, 0..4_u64),
        (fixed, slope, most) in (0..8_u64, -4..5_i64, 0..12_i64),
    ) {
        let band = Band { floor, ceil: floor + width };
        let cost = |load: i64| {
            let miss = band.distance(fixed + u64::try_from(load).unwrap());
            i128::from(miss) * 3 + i128::from(slope * load)
        };
        let least = (0..=most).map(cost).min();
        prop_assert_eq!(Some(min_node_term(band, fixed, slope, 3, most)), least);
    }
}

/// Prices of up to 8 services. In a good certificate, most services have the highest price.
fn prices() -> impl Strategy<Value = Vec<i64>> {
    let price = |alike| prop_oneof![alike => Just(1_i64), 1 => -2..3_i64];
    prop_oneof![vec(price(0), 8), vec(price(9), 8), vec(price(99), 8)]
}

proptest! {
    #![proptest_config(depth::config(2048))]
    #[test]
    fn savings_give_the_same_minimum_as_the_greedy_choice(
        instance in instance(),
        mut prices in prices(),
    ) {
        let Instance { topology, mapping, .. } = &instance;
        let (goal, (mapping, places)) = (Goal::Rebalance(instance.options()), mapping.located(topology));
        let Ok(shares) = Shares::new(topology, mapping.digits(), goal.rules()) else { return Ok(()) };
        let terms = Terms::new((&mapping, places), topology, &shares, &goal).unwrap();
        prices.truncate(topology.services().len());
        let mut greedy = Greedy::new(&terms.caps, &terms.roles.open, &prices);
        let found = terms.bases(&mut greedy, &prices);
        let mut wanted = terms.no_totals();
        terms.add_greedily(&mut wanted, &mut greedy, &prices, 0..mapping.num_bases());
        wanted.fixed_loads = terms.without_unavailable(wanted.fixed_loads);
        prop_assert_eq!(found, wanted);
    }

    #[test]
    fn numbers_are_the_same_by_name(instance in instance(), numbers in vec(-2..3_i64, 1..30)) {
        let topology = &instance.topology;
        let mut numbers = numbers.into_iter().cycle();
        let mut next = || numbers.next().unwrap();
        let all = Numbers {
            services: topology.services().iter().map(|_| next()).collect(),
            domains: Level::ALL.map(|level| topology.domains(level).iter().map(|_| next()).collect()),
            root: next(),
        };
        prop_assert_eq!(all.by_name(topology).numbers(topology).unwrap(), all);
    }
}
