//! The curve of a rebalance: held against its proofs, the plan, and all there is.

use meta0::proof::Goal;
use meta0::questions::{Curve, CurvePoint};
use meta0::{RebalanceOptions, Rules};

use crate::exhaustive::{self, Left};
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{filled, topology};

fn options(instance: &Instance) -> RebalanceOptions {
    RebalanceOptions::new(instance.rules).tolerance(instance.tolerance)
}

/// What is left at each point, by moves.
fn left(curve: &Curve) -> Vec<(usize, usize, usize)> {
    let left = |point: &CurvePoint| (point.moves(), point.to_mend(), point.misplaced());
    curve.points().iter().map(left).collect()
}

#[test]
fn a_curve_is_proven_and_ends_where_the_whole_plan_does() {
    let mut proven = 0;
    for_all(3_000, satisfiable(Size::SMALL).every(10, Size::MIDDLE), |instance, _| {
        let Instance { topology, mapping, .. } = &instance;
        let options = options(&instance);
        let curve = mapping.rebalance_curve(topology, &options).unwrap();
        let plan = mapping.rebalance(topology, &options).unwrap();
        let points = left(&curve);
        assert_eq!(points.last().copied(), Some((plan.moves(), 0, 0)), "{points:?}");
        assert!(points.windows(2).all(|pair| {
            pair[0].0 < pair[1].0 && (pair[0].1, pair[0].2) > (pair[1].1, pair[1].2)
        }));
        let goal = Goal::Rebalance(options);
        for point in curve.points() {
            assert_eq!(point.certificate().is_some(), point.to_mend() == 0);
            let Some(certificate) = point.certificate() else { continue };
            let bound = certificate.lower_bound(mapping, topology, &goal).unwrap();
            let cost = point.moves() + point.price() * point.misplaced();
            assert_eq!(bound, cost as i128, "{point:?}");
            let available = topology.services().iter().filter(|service| service.is_available());
            let number = |address: &str| {
                certificate.services().find(|(name, _)| *name == address).map_or(0, |(_, n)| n)
            };
            let numbers: Vec<_> = available.map(|service| number(service.address())).collect();
            let spread = numbers.iter().max().unwrap() - numbers.iter().min().unwrap();
            let price = i64::try_from(point.price()).unwrap();
            assert!(price == 0 || spread <= price, "{spread}, not {price}");
            proven += 1;
        }
    });
    assert_if_deep!(proven > 4_000, "{proven}");
}

#[test]
fn no_mapping_beats_a_curve() {
    let mut tried = 0;
    for_all(500, satisfiable(Size::TINY), |instance, _| {
        let Some(best) = exhaustive::curve(&instance, |_| true) else { return };
        let Instance { topology, mapping, .. } = &instance;
        let curve = mapping.rebalance_curve(topology, &options(&instance)).unwrap();
        for (moves, Left { to_mend, misplaced, .. }) in best.into_iter().enumerate() {
            let after = curve.after(moves);
            let found = misplaced.map(|_| after.misplaced());
            assert_eq!((after.to_mend(), found), (to_mend, misplaced), "{moves}");
        }
        tried += 1;
    });
    assert_if_deep!(tried > 300, "{tried}");
}

#[test]
fn before_any_move_as_many_are_misplaced_as_the_loads_say() {
    let (mut tried, mut broken) = (0, 0);
    for_all(1_200, satisfiable(Size::TINY), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        // What is too many goes without a move.
        let most = mapping.iter().map(|(_, names)| names.len()).max().unwrap_or(0);
        let Some(misplaced) = exhaustive::misplaced(&instance) else { return };
        if most > rules.replicas().into() {
            return;
        }
        let curve = mapping.rebalance_curve(topology, &options(&instance)).unwrap();
        assert_eq!(curve.points()[0].misplaced(), misplaced);
        (tried, broken) = (tried + 1, broken + usize::from(curve.points()[0].to_mend() > 0));
    });
    assert_if_deep!(tried > 200 && broken > 80, "{tried}, {broken}");
}

/// Two bases are on one host each, and all loads are in their bands.
#[test]
fn a_base_to_mend_has_its_replicas_until_then() {
    let topology = topology("a=h1.v b=h1.w c=h2.v d=h2.w");
    let mapping = filled(
        1,
        &["a", "c"],
        "0: a b | 1: c d | 2: b d | 3: b d | 4: b d | 5: b d | 6: b d | 7: b d | 8: b d",
    );
    let rules = Rules::new(2).unwrap().min_dist("2".parse().unwrap());
    let curve = mapping.rebalance_curve(&topology, &RebalanceOptions::new(rules)).unwrap();
    assert_eq!(left(&curve), [(0, 2, 0), (2, 0, 0)]);
}

#[test]
fn a_curve_ends_where_the_plan_does_under_a_hold() {
    for_all(1_000, satisfiable(Size::SMALL), |instance, _| {
        let held = instance.some_services();
        let options = options(&instance).hold(held).hold_bases(instance.some_bases());
        let curve = instance.mapping.rebalance_curve(&instance.topology, &options);
        let Some(plan) = instance.rebalance(&options) else { return assert!(curve.is_err()) };
        let curve = curve.unwrap();
        assert_eq!(left(&curve).last().copied(), Some((plan.moves(), 0, 0)));
        let is_restricted = plan.goal().is_some_and(Goal::may_miss_bands);
        let is_proven = |point: &CurvePoint| point.certificate().is_some();
        assert!(!is_restricted || !curve.points().iter().any(is_proven));
    });
}

#[test]
fn a_curve_is_printed_as_rows_of_budgets() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "");
    let rules = Rules::new(3).unwrap();
    let curve = mapping.rebalance_curve(&topology, &RebalanceOptions::new(rules)).unwrap();
    assert_eq!(left(&curve), [(0, 16, 24), (16, 0, 8), (24, 0, 0)]);
    let rows = curve.to_string();
    let rows: Vec<_> = rows.lines().collect();
    assert_eq!(rows.len(), 12);
    assert_eq!(rows[0], "    moves  invalid bases  misplaced");
    assert_eq!(rows[5], "        9              7         15  █████████████████████████");
    assert_eq!(rows[9], "       19              0          5  █████████");
    assert_eq!(rows[11], "       24              0          0");
}

#[test]
fn a_curve_is_read_only_if_it_is_one() {
    for_all(100, satisfiable(Size::SMALL), |instance, _| {
        let curve =
            instance.mapping.rebalance_curve(&instance.topology, &options(&instance)).unwrap();
        let text = serde_json::to_string(&curve).unwrap();
        assert_eq!(serde_json::from_str::<Curve>(&text).unwrap(), curve);
    });
    let point = |moves: u32, price: u32| {
        format!(
            r#"{{"moves":{moves},"to_mend":0,"misplaced":0,"price":{price},"certificate":null}}"#
        )
    };
    for points in [String::new(), point(1, 1), [point(0, 0), point(5, 1)].join(",")] {
        let text = format!(r#"{{"to_revive":0,"moves_to_revive":0,"points":[{points}]}}"#);
        assert!(serde_json::from_str::<Curve>(&text).is_err(), "{text}");
    }
}

#[test]
fn a_curve_with_large_numbers_is_printed_or_refused() {
    const MOST_REPLICAS: u64 = 1 << 28;
    let numbers = [2, MOST_REPLICAS, u64::MAX];
    for (moves, misplaced, price) in itertools::iproduct!(numbers, numbers, numbers) {
        let curve = serde_json::json!({"to_revive": 0, "moves_to_revive": 0, "points": [
            {"moves": 0, "to_mend": 1, "misplaced": misplaced, "price": price},
            {"moves": moves, "to_mend": 0, "misplaced": 0, "price": 0},
        ]});
        let printed = serde_json::from_value::<Curve>(curve).map(|curve| curve.to_string());
        assert_eq!(printed.is_ok(), moves.max(misplaced).max(price) <= MOST_REPLICAS);
    }
}
