//! Lies that one look alone sees: each plan is right but for that.

use meta0::plans::VerifyError;
use meta0::{
    DecommissionOptions, Plan, PrefixMapping, RebalanceOptions, Rules, Strategy, Topology,
};
use serde_json::{Value, json};

use crate::notation::{mapping, topology};

/// A change of a base from one service to another; `-` is nobody.
type Told<'a> = (&'a str, &'a str, &'a str);

/// The plan with other waves, of a change each, and with all that follows from them.
fn tell(plan: &Plan, before: &PrefixMapping, changes: &[Told<'_>]) -> Plan {
    let mut file: Value = serde_json::from_str(&plan.to_json()).unwrap();
    let nobody = |name: &str| if name == "-" { Value::Null } else { json!(name) };
    let wave = |&(base, from, to): &Told<'_>| json!([{"base": base, "from": nobody(from), "to": nobody(to)}]);
    file["waves"] = changes.iter().map(wave).collect();
    let moves = changes.iter().filter(|(_, _, to)| *to != "-").count();
    (file["moves"], file["removals"]) = (json!(moves), json!(changes.len() - moves));
    file["minimal"] = json!(file["lower_bound"] == file["moves"]);
    let told = Plan::from_json(file.to_string()).unwrap();
    let digest = before.apply(&told).unwrap().digest();
    file["digest_after"] = json!(format!("{digest:016x}"));
    Plan::from_json(file.to_string()).unwrap()
}

/// A base on services that are all drained, and the plan that moves it.
fn moved(cluster: &str, row: &str, drained: &[&str]) -> (PrefixMapping, Topology, Plan) {
    let (before, topology) = (mapping(0, &format!(": {row}")), topology(cluster));
    let rules = Rules::new(2).unwrap().min_dist("2".parse().unwrap());
    let options = RebalanceOptions::new(rules).drain(drained.iter().copied());
    let plan = before.rebalance(&topology, &options).unwrap();
    assert!(plan.verify(&before, &topology).unwrap().is_minimal());
    (before, topology, plan)
}

#[track_caller]
fn assert_unsafe((before, topology, plan): &(PrefixMapping, Topology, Plan), changes: &[Told<'_>]) {
    let found = tell(plan, before, changes).verify(before, topology);
    assert!(matches!(found, Err(VerifyError::Unsafe { .. })), "{found:?}");
}

#[test]
fn a_base_may_not_have_fewer_replicas_between_two_waves() {
    let all = moved("a=h1.v b=h2.v c=h3.v d=h4.v", "a b", &["a", "b"]);
    let sound = [("0000", "a", "c"), ("0000", "b", "d")];
    assert!(tell(&all.2, &all.0, &sound).verify(&all.0, &all.1).is_ok());
    assert_unsafe(&all, &[("0000", "a", "-"), ("0000", "-", "c"), ("0000", "b", "d")]);
}

#[test]
fn a_base_may_not_have_fewer_replicas_that_are_up_between_two_waves() {
    let all = moved("a=h1.v b=h2.v c=h3.v!down d=h4.v!down x=h5.v y=h6.v", "a b c d", &["a", "b"]);
    let down_first =
        [("0000", "c", "x"), ("0000", "d", "y"), ("0000", "a", "-"), ("0000", "b", "-")];
    assert!(tell(&all.2, &all.0, &down_first).verify(&all.0, &all.1).is_ok());
    let up_first = [("0000", "a", "-"), ("0000", "b", "-"), ("0000", "c", "x"), ("0000", "d", "y")];
    assert_unsafe(&all, &up_first);
}

#[test]
fn a_base_may_not_break_a_rule_between_two_waves() {
    let all = moved("a=h1.v1 b=h2.v1 x=h2.v2 d=h3.v1", "a b", &["a", "b"]);
    let sound = [("0000", "b", "x"), ("0000", "a", "d")];
    assert!(tell(&all.2, &all.0, &sound).verify(&all.0, &all.1).is_ok());
    assert_unsafe(&all, &[("0000", "a", "x"), ("0000", "b", "d")]);
}

#[test]
fn a_base_may_not_get_what_it_has() {
    let (before, topology) = (mapping(1, "0: a b | 1: b c"), topology("a=h1 b=h2 c=h3 d=h4"));
    let options = DecommissionOptions::new(Rules::new(2).unwrap());
    let options = options.strategy(Strategy::FewestBases);
    let plan = before.decommission(&topology, ["a"], &options).unwrap();
    let taker = plan.changes().next().and_then(|change| change.to).unwrap();
    let honest = [("0000", "a", taker)];
    assert!(tell(&plan, &before, &honest).verify(&before, &topology).is_ok());
    let told = tell(&plan, &before, &[honest[0], ("1000", "-", "b")]);
    assert!(matches!(told.verify(&before, &topology), Err(VerifyError::Changed { .. })));
}

#[test]
fn a_held_base_may_not_move_and_come_back() {
    let (before, topology) = (mapping(1, "0: a b | 1: a b | 2: a b"), topology("a=h1 b=h2 c=h3"));
    let held = before.digits().base(1).unwrap();
    let options = RebalanceOptions::new(Rules::new(2).unwrap()).hold_bases([held]).max_moves(9);
    let plan = before.rebalance(&topology, &options).unwrap();
    let told = |changes: &[Told<'_>]| tell(&plan, &before, changes).verify(&before, &topology);
    let other = [("2000", "b", "c")];
    assert!(told(&other).is_ok());
    let refused = told(&[other[0], ("1000", "b", "c"), ("1000", "c", "b")]);
    assert_eq!(refused, Err(VerifyError::Changed { base: held }));
}

/// Under a limit on moves, where a hold keeps loads off their bands.
#[test]
fn what_misses_cost_may_not_pass_for_moves() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let before = mapping(1, "0: a b | 1: a b | 2: a b | 3: a b | 4: a b");
    let options = RebalanceOptions::new(Rules::new(2).unwrap()).hold(["a", "c"]).max_moves(1);
    let plan = before.rebalance(&topology, &options).unwrap();
    assert!(plan.verify(&before, &topology).is_ok());
    let bound = plan.certificate().unwrap();
    let bound = bound.lower_bound(&before, &topology, plan.goal().unwrap()).unwrap();
    assert!(bound > 1 << 20, "some loads miss their bands");
    for claimed in [bound, bound - (1 << 20), bound % (1 << 20) + (1 << 20)] {
        let mut file: Value = serde_json::from_str(&plan.to_json()).unwrap();
        file["lower_bound"] = json!(u64::try_from(claimed).unwrap());
        file["minimal"] = json!(false);
        let told = Plan::from_json(file.to_string()).unwrap();
        let found = told.verify(&before, &topology);
        assert!(matches!(found, Err(VerifyError::LowerBound { .. })), "{claimed}: {found:?}");
    }
}
