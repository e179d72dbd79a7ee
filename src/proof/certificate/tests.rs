//! Compares the parts of the bound with exhaustive searches, over all sets of a base and all loads
//! of a node.

use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

use super::bound::min_node_term;
use super::greedy::{Caps, Greedy, MinTerm};
use super::*;
use crate::placement::{Band, DomainCaps, ShortBases};
use crate::planner::tests::{Instance, capped, cluster, instance};
use crate::util::{Place, depth};

const PLACES: usize = 9;

fn caps(by_level: [u16; 3]) -> Caps {
    let location = |n: usize| format!("s{}.r{}.h{}.v{}", n / 5, n / 3, n / 2, n);
    let topology = cluster((0..PLACES).map(location));
    Caps::new(&topology, &DomainCaps::new(&topology, capped(9, by_level), None))
}

#[derive(Debug, Default)]
struct TestBase {
    own: Vec<Place>,
    fixed: Vec<Place>,
    /// The maximum number of replicas that it places.
    to_place: usize,
}

/// Bases with random own and fixed services.
fn test_base() -> impl Strategy<Value = TestBase> {
    let places = || btree_set(0..PLACES, 0..4);
    (places(), places(), 0..5_usize).prop_map(|(own, fixed, to_place)| TestBase {
        own: own.difference(&fixed).copied().map(Place::new).collect(),
        fixed: fixed.into_iter().map(Place::new).collect(),
        to_place,
    })
}

/// The minimum cost of a set of `size` open and own services that the rules let a base add. `None`
/// if there is no such set.
fn min_cost_of_any_set(
    caps: &Caps,
    open: &[bool],
    prices: &[i64],
    base: &TestBase,
    size: usize,
) -> Option<i128> {
    // A set has a bit for each place.
    let cost_of = |set: u32| {
        let mut taken = base.fixed.clone();
        let mut cost = 0;
        for place in Place::all(PLACES).filter(|place| set >> place.index() & 1 == 1) {
            let is_own = base.own.contains(&place);
            let is_offered = is_own || open[place.index()];
            if !is_offered || !caps.allows(&taken, place) {
                return None;
            }
            taken.push(place);
            let moves = i128::from(!is_own);
            cost += moves - i128::from(prices[place.index()]);
        }
        Some(cost)
    };
    let sets = (0..1_u32 << PLACES).filter(|set| set.count_ones() as usize == size);
    sets.filter_map(cost_of).min()
}

proptest! {
    #![proptest_config(crate::util::depth::seeded())]

    #[test]
    fn the_minimum_of_a_base_is_the_cost_of_its_cheapest_largest_set(
        open in vec(prop::bool::weighted(0.8), PLACES),
        prices in vec(-1..3_i64, PLACES),
        rules in [1..5_u16, 1..4_u16, 1..3_u16],
        bases in vec(test_base(), 1..5),
    ) {
        let caps = caps(rules);
        let mut greedy = Greedy::new(&caps, &open, &prices);
        for base in bases {
            let found = greedy.min_term(&base.own, &base.fixed, base.to_place);
            let cheapest_set = |placed| {
                let cost = min_cost_of_any_set(&caps, &open, &prices, &base, placed)?;
                Some(MinTerm { cost, placed })
            };
            let largest = (0..=base.to_place).rev().find_map(cheapest_set).unwrap();
            prop_assert_eq!(found, largest);
        }
    }

    #[test]
    fn a_base_fills_at_the_minimum_cost_if_enough_services_have_it(
        open in vec(prop::bool::weighted(0.8), PLACES),
        prices in vec(0..2_i64, PLACES),
        rules in [1..5_u16, 1..4_u16, 1..3_u16],
        sizes in vec(0..6_usize, 1..5),
    ) {
        let caps = caps(rules);
        let mut greedy = Greedy::new(&caps, &open, &prices);
        let offers = prices.iter().zip(&open).filter(|(_, is_open)| **is_open);
        let min_cost = offers.map(|(price, _)| i128::from(1 - price)).min().unwrap_or(0);
        for size in sizes {
            let cost = min_cost_of_any_set(&caps, &open, &prices, &TestBase::default(), size);
            let cost_at_minimum = min_cost * i128::try_from(size).unwrap();
            prop_assert_eq!(greedy.can_fill_at_min_cost(size), cost == Some(cost_at_minimum));
        }
    }

    #[test]
    fn the_minimum_of_a_node_is_the_lowest_cost_of_any_load(
        (floor, width) in (0..6_u64, 0..4_u64),
        (fixed, slope, max_placed) in (0..8_u64, -4..5_i64, 0..12_i64),
    ) {
        let band = Band { floor, ceil: floor + width };
        let cost = |placed: i64| {
            let miss = band.distance(fixed + u64::try_from(placed).unwrap());
            i128::from(miss) * 3 + i128::from(slope * placed)
        };
        let min_cost = (0..=max_placed).map(cost).min();
        prop_assert_eq!(Some(min_node_term(band, fixed, slope.into(), 3, max_placed)), min_cost);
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
        let goal = Goal::Rebalance(instance.options());
        let (mapping, places) = mapping.located(topology);
        let rules = goal.rules().in_force(topology, mapping.digits());
        let Ok(bounds) = goal.bounds(&mapping, topology, (rules, &ShortBases::NONE), None) else {
            return Err(TestCaseError::reject("no shares"));
        };
        let terms = Terms::new((&mapping, places), topology, &bounds, &goal).unwrap();
        prices.truncate(topology.services().len());
        let potentials = Potentials { services: prices, ..Potentials::zeros(topology) };
        let mut greedy = Greedy::new(&terms.caps, &terms.roles.open, &potentials.services);
        let found = terms.base_totals(&mut greedy, &potentials);
        let mut expected = terms.zero_totals();
        terms.add_greedily(&mut expected, &mut greedy, &potentials, 0..mapping.num_bases());
        expected.fixed_loads = terms.without_unavailable(expected.fixed_loads);
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn numbers_are_the_same_by_name(instance in instance(), values in vec(-2..3_i64, 1..30)) {
        let topology = &instance.topology;
        let mut values = values.into_iter().cycle();
        let mut draw = |count: usize| values.by_ref().take(count).collect::<Vec<_>>();
        let potentials = Potentials {
            services: draw(topology.services().len()),
            domains: Level::ALL.map(|level| draw(topology.domains(level).len())),
            root: draw(1)[0],
            excess: None,
        };
        prop_assert_eq!(potentials.by_name(topology).potentials(topology).unwrap(), potentials);
    }
}
