//! The points of a curve, its text and its JSON. `restricted::order` compares curves with limited plans.

use itertools::iproduct;
use meta0::questions::Curve;
use serde_json::json;

use crate::figures;
use crate::instance::{Size, for_all, satisfiable};
use crate::notation::{self, filled, rebalancing, topology};

#[test]
fn a_curve_ends_with_the_complete_plan_and_reads_back_from_its_json() {
    for_all(3_000, satisfiable(Size::SMALL).every(10, Size::MIDDLE), |instance, _| {
        let options = rebalancing(instance.rules).tolerance(instance.tolerance);
        let curve = instance.mapping.rebalance_curve(&instance.topology, &options).unwrap();
        let plan = instance.rebalance(&options).unwrap();
        let last = curve.after(usize::MAX);
        assert_eq!((last.moves, last.invalid, last.misplaced), (plan.moves(), 0, 0));

        let text = serde_json::to_string(&curve).unwrap();
        assert_eq!(serde_json::from_str::<Curve>(&text).unwrap(), curve);
    });
}

#[test]
fn a_curve_with_holds_has_the_moves_of_each_limited_plan() {
    let mut judged = 0;
    for_all(1_000, satisfiable(Size::SMALL), |instance, _| {
        let options = rebalancing(instance.rules).hold(instance.some_services());
        let options = options.hold_bases(instance.some_bases());
        let curve = instance.mapping.rebalance_curve(&instance.topology, &options);
        let limit = instance.picks.max_moves;
        let Some(plan) = instance.rebalance(&options.max_moves(limit)) else {
            assert!(curve.is_err());
            return;
        };
        assert_eq!(curve.unwrap().after(limit).moves, plan.moves());
        judged += 1;
    });
    figures::coverage("judged", judged);
}

#[test]
fn the_replicas_of_an_invalid_base_count_for_the_loads() {
    // Bases 0 and 1 are on one host each, and all loads are in their bands.
    let topology = topology("a=h1.v b=h1.w c=h2.v d=h2.w");
    let rows = "0: a b | 1: c d | 2: b d | 3: b d | 4: b d | 5: b d | 6: b d | 7: b d | 8: b d";
    let mapping = filled(1, &["a", "c"], rows);
    let curve = mapping.rebalance_curve(&topology, &rebalancing(notation::rules(2, 2))).unwrap();
    let points = curve.points.iter().map(|point| (point.moves, point.invalid, point.misplaced));
    assert!(points.eq([(0, 2, 0), (1, 1, 1), (2, 0, 0)]), "{curve}");
}

#[test]
fn a_curve_prints_as_a_table_with_bars() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let mapping = filled(1, &["a", "b", "x"], "");
    let curve = mapping.rebalance_curve(&topology, &rebalancing(notation::rules(3, 1))).unwrap();
    let table = curve.to_string();
    let rows: Vec<_> = table.lines().collect();
    assert_eq!(rows.len(), 12);
    assert_eq!(rows[0], "    moves  invalid bases  misplaced");
    assert_eq!(rows[5], "        9              7         15  █████████████████████████");
    assert_eq!(rows[9], "       19              0          5  █████████");
    assert_eq!(rows[11], "       24              0          0");
}

#[test]
fn json_with_invalid_points_is_rejected() {
    let point = |moves: u32| json!({"moves": moves, "invalid": 0, "misplaced": 0});
    for points in [json!([]), json!([point(1)]), json!([point(0), point(5), point(5)])] {
        let text = json!({"points": points}).to_string();
        assert!(serde_json::from_str::<Curve>(&text).is_err(), "{text}");
    }
}

#[test]
fn a_curve_with_large_numbers_is_printed_or_refused() {
    /// No mapping has more replicas.
    const MAX_REPLICAS: u64 = 65_536 * 32;

    let numbers = [2, MAX_REPLICAS, u64::MAX];
    for (moves, misplaced) in iproduct!(numbers, numbers) {
        let curve = json!({"points": [
            {"moves": 0, "invalid": 1, "misplaced": misplaced},
            {"moves": moves, "invalid": 0, "misplaced": 0},
        ]});
        let printed = serde_json::from_value::<Curve>(curve).map(|curve| curve.to_string());
        assert_eq!(printed.is_ok(), moves.max(misplaced) <= MAX_REPLICAS);
    }
}
