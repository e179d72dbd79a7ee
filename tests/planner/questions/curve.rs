//! The curve of a rebalance is compared with its proofs, with the complete plan, and with a search
//! of all mappings. The last tests print curves, and read them from JSON.

use itertools::{Itertools, iproduct};
use meta0::proof::{Certificate, Goal};
use meta0::questions::{Curve, CurvePoint};
use meta0::{RebalanceOptions, Topology};
use serde_json::json;

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{self, filled, rebalancing, topology};
use crate::{exhaustive, figures};

/// The work that is left after a number of moves.
#[derive(Debug, PartialEq, Eq)]
struct Point {
    moves: usize,
    invalid: usize,
    misplaced: usize,
}

fn points(curve: &Curve) -> Vec<Point> {
    let point = |point: &CurvePoint| Point {
        moves: point.moves,
        invalid: point.to_mend,
        misplaced: point.misplaced,
    };
    curve.points.iter().map(point).collect()
}

fn options(instance: &Instance) -> RebalanceOptions {
    rebalancing(instance.rules).tolerance(instance.tolerance)
}

fn curve_of(instance: &Instance) -> Curve {
    instance.mapping.rebalance_curve(&instance.topology, &options(instance)).unwrap()
}

#[test]
fn a_curve_is_proven_and_ends_with_the_complete_plan() {
    let mut proven = 0;
    for_all(3_000, satisfiable(Size::SMALL).every(10, Size::MIDDLE), |instance, _| {
        let curve = curve_of(&instance);
        let plan = instance.mapping.rebalance(&instance.topology, &options(&instance)).unwrap();
        assert_is_complete_after(&curve, plan.moves());
        assert_each_point_improves(&curve);

        for point in curve.points {
            assert_eq!(point.certificate.is_some(), point.to_mend == 0);
            if let Some(certificate) = &point.certificate {
                assert_proves(certificate, &point, &instance);
                proven += 1;
            }
        }
    });
    figures::coverage("proven", proven);
}

/// The last point has this number of moves, and leaves no work.
#[track_caller]
fn assert_is_complete_after(curve: &Curve, moves: usize) {
    let points = points(curve);
    assert_eq!(points.last(), Some(&Point { moves, invalid: 0, misplaced: 0 }), "{points:?}");
}

/// Each point has more moves than the previous one. It has fewer invalid bases, or as many and
/// fewer misplaced replicas.
fn assert_each_point_improves(curve: &Curve) {
    let points = points(curve);
    for (point, next) in points.iter().tuple_windows() {
        assert!(point.moves < next.moves, "{points:?}");
        if next.invalid == point.invalid {
            assert!(next.misplaced < point.misplaced, "{points:?}");
        } else {
            assert!(next.invalid < point.invalid, "{points:?}");
        }
    }
}

/// The bound of a certificate is `moves + price * misplaced` of its point. No two services have
/// numbers that differ by more than the price.
fn assert_proves(certificate: &Certificate, point: &CurvePoint, instance: &Instance) {
    let Instance { topology, mapping, .. } = instance;
    let goal = Goal::Rebalance(options(instance));
    let bound = certificate.lower_bound(mapping, topology, &goal).unwrap();
    let cost = point.moves + point.price * point.misplaced;
    assert_eq!(bound, cost as i128, "{point:?}");

    let difference = largest_difference(certificate, topology);
    let price = i64::try_from(point.price).unwrap();
    // Only the last point has the price 0.
    assert!(price == 0 || difference <= price, "{difference}, not {price}");
}

/// The largest difference between the numbers that a certificate has for two available services. A
/// service that it doesn't list has the number 0.
fn largest_difference(certificate: &Certificate, topology: &Topology) -> i64 {
    let mut numbers = Vec::new();
    for service in topology.services().iter().filter(|service| service.is_available()) {
        let entry = certificate.services().find(|(name, _)| *name == service.address());
        numbers.push(entry.map_or(0, |(_, number)| number));
    }
    numbers.iter().max().unwrap() - numbers.iter().min().unwrap()
}

#[test]
fn a_curve_has_the_best_result_for_each_number_of_moves() {
    let mut tried = 0;
    for_all(500, satisfiable(Size::TINY), |instance, _| {
        let Some(best_results) = exhaustive::curve(&instance, |_| true) else { return };
        let curve = curve_of(&instance);
        for (moves, best) in best_results.into_iter().enumerate() {
            let point = curve.after(moves);
            assert_eq!(point.to_mend, best.to_mend, "after {moves} moves");
            if let Some(misplaced) = best.misplaced {
                assert_eq!(point.misplaced, misplaced, "after {moves} moves");
            }
        }
        tried += 1;
    });
    figures::coverage("tried", tried);
}

#[test]
fn a_curve_starts_with_the_misplaced_replicas_of_the_current_loads() {
    let mut tried = 0;
    let mut with_invalid_bases = 0;
    for_all(1_200, satisfiable(Size::TINY), |instance, _| {
        let Some(misplaced) = exhaustive::misplaced(&instance) else { return };
        // Removing an extra replica is no move, so it changes the loads before the first point.
        let replicas = usize::from(instance.rules.replicas());
        if instance.mapping.iter().any(|(_, row)| row.len() > replicas) {
            return;
        }

        let curve = curve_of(&instance);
        let start = &curve.points[0];
        assert_eq!(start.misplaced, misplaced);
        tried += 1;
        with_invalid_bases += usize::from(start.to_mend > 0);
    });
    figures::coverage("tried", tried);
    figures::coverage("with invalid bases", with_invalid_bases);
}

#[test]
fn the_replicas_of_an_invalid_base_count_for_the_loads() {
    // Bases 0 and 1 are on one host each, and all loads are in their bands.
    let topology = topology("a=h1.v b=h1.w c=h2.v d=h2.w");
    let rows = "0: a b | 1: c d | 2: b d | 3: b d | 4: b d | 5: b d | 6: b d | 7: b d | 8: b d";
    let mapping = filled(1, &["a", "c"], rows);
    let rules = notation::rules(2, 2);
    let curve = mapping.rebalance_curve(&topology, &rebalancing(rules)).unwrap();
    let expected = [
        Point { moves: 0, invalid: 2, misplaced: 0 },
        Point { moves: 2, invalid: 0, misplaced: 0 },
    ];
    assert_eq!(points(&curve), expected);
}

#[test]
fn a_curve_with_holds_ends_with_the_complete_plan() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL), |instance, _| {
        let held = instance.some_services();
        let options = options(&instance).hold(held).hold_bases(instance.some_bases());
        let curve = instance.mapping.rebalance_curve(&instance.topology, &options);
        let Some(plan) = instance.rebalance(&options) else {
            assert!(curve.is_err());
            return;
        };

        let curve = curve.unwrap();
        assert_is_complete_after(&curve, plan.moves());
        judged += 1;
        if plan.goal().is_some_and(Goal::may_miss_bands) {
            assert!(curve.points.iter().all(|point| point.certificate.is_none()));
        }
    });
    figures::coverage("judged", judged);
}

#[test]
fn a_curve_prints_as_a_table_with_bars() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "");
    let rules = notation::rules(3, 1);
    let curve = mapping.rebalance_curve(&topology, &rebalancing(rules)).unwrap();
    let expected = [
        Point { moves: 0, invalid: 16, misplaced: 24 },
        Point { moves: 16, invalid: 0, misplaced: 8 },
        Point { moves: 24, invalid: 0, misplaced: 0 },
    ];
    assert_eq!(points(&curve), expected);

    let table = curve.to_string();
    let rows: Vec<_> = table.lines().collect();
    assert_eq!(rows.len(), 12);
    assert_eq!(rows[0], "    moves  invalid bases  misplaced");
    assert_eq!(rows[5], "        9              7         15  █████████████████████████");
    assert_eq!(rows[9], "       19              0          5  █████████");
    assert_eq!(rows[11], "       24              0          0");
}

#[test]
fn a_curve_reads_back_from_its_json() {
    for_all(100, satisfiable(Size::SMALL), |instance, _| {
        let curve = curve_of(&instance);
        let text = serde_json::to_string(&curve).unwrap();
        assert_eq!(serde_json::from_str::<Curve>(&text).unwrap(), curve);
    });
}

#[test]
fn json_with_invalid_points_is_rejected() {
    let point = |moves: u32, price: u32| {
        json!({
            "moves": moves, "to_mend": 0, "misplaced": 0, "price": price, "certificate": null,
        })
    };
    let no_points = json!([]);
    let late_start = json!([point(1, 1)]);
    let price_0_before_the_end = json!([point(0, 0), point(5, 1)]);
    for points in [no_points, late_start, price_0_before_the_end] {
        let text = json!({"to_revive": 0, "moves_to_revive": 0, "points": points}).to_string();
        assert!(serde_json::from_str::<Curve>(&text).is_err(), "{text}");
    }
}

#[test]
fn a_curve_with_large_numbers_is_printed_or_refused() {
    /// No mapping has more replicas.
    const MAX_REPLICAS: u64 = 65_536 * 32;

    let numbers = [2, MAX_REPLICAS, u64::MAX];
    for (moves, misplaced, price) in iproduct!(numbers, numbers, numbers) {
        let curve = json!({"to_revive": 0, "moves_to_revive": 0, "points": [
            {"moves": 0, "to_mend": 1, "misplaced": misplaced, "price": price},
            {"moves": moves, "to_mend": 0, "misplaced": 0, "price": 0},
        ]});
        let printed = serde_json::from_value::<Curve>(curve).map(|curve| curve.to_string());
        assert_eq!(printed.is_ok(), moves.max(misplaced).max(price) <= MAX_REPLICAS);
    }
}
