//! Tests single checks of `Plan::verify`. Each example edits the file of a valid plan, so that it
//! is consistent and has exactly one fault.

use std::assert_matches;

use meta0::plans::{Verified, VerifyError};
use meta0::{Plan, PrefixMapping, Strategy, Topology};
use serde_json::{Value, json};

use crate::notation::{self, decommissioning, digits, mapping, rebalancing, rules, topology};

/// A valid plan, and the input that it was made for.
struct Example {
    topology: Topology,
    before: PrefixMapping,
    plan: Plan,
}

impl Example {
    /// The rebalance that drains `a` and `b`, for one base with two replicas on different hosts.
    fn draining_a_and_b(cluster: &str, row: &str) -> Self {
        let topology = topology(cluster);
        let before = mapping(0, &format!(": {row}"));
        let options = rebalancing(rules(2, 2)).drain(["a", "b"]);
        let plan = before.rebalance(&topology, &options).unwrap();
        assert!(plan.verify(&before, &topology).unwrap().is_minimal());
        Self { topology, before, plan }
    }

    /// Verifies the plan with other changes, one in each wave. Its counts and its final digest are
    /// updated to match them.
    fn verify_with(&self, changes: &[&str]) -> Result<Verified, VerifyError> {
        let changes: Vec<_> = changes.iter().copied().map(parse_change).collect();
        let removals = changes.iter().filter(|change| change["to"].is_null()).count();

        let mut file: Value = serde_json::from_str(&self.plan.to_json()).unwrap();
        file["waves"] = changes.iter().map(|change| json!([change])).collect();
        file["moves"] = json!(changes.len() - removals);
        file["removals"] = json!(removals);
        file["minimal"] = json!(file["lower_bound"] == file["moves"]);

        let with_old_digest = Plan::from_json(file.to_string()).unwrap();
        let digest = self.before.apply(&with_old_digest).unwrap().digest();
        file["digest_after"] = json!(format!("{digest:016x}"));
        Plan::from_json(file.to_string()).unwrap().verify(&self.before, &self.topology)
    }

    #[track_caller]
    fn assert_accepts(&self, changes: &[&str]) {
        self.verify_with(changes).unwrap();
    }

    #[track_caller]
    fn assert_unsafe(&self, changes: &[&str]) {
        let result = self.verify_with(changes);
        assert_matches!(result, Err(VerifyError::Unsafe { .. }));
    }
}

/// Turns `0000: a -> b` into the JSON of a change. `-` stands for no service.
fn parse_change(text: &str) -> Value {
    let (base, services) = text.split_once(": ").unwrap();
    let (from, to) = services.split_once(" -> ").unwrap();
    let service = |name: &str| if name == "-" { Value::Null } else { json!(name) };
    json!({"base": base, "from": service(from), "to": service(to)})
}

#[test]
fn a_base_may_not_have_fewer_replicas_between_two_waves() {
    let example = Example::draining_a_and_b("a=h1.v b=h2.v c=h3.v d=h4.v", "a b");
    example.assert_accepts(&["0000: a -> c", "0000: b -> d"]);
    example.assert_unsafe(&["0000: a -> -", "0000: - -> c", "0000: b -> d"]);
}

#[test]
fn a_base_may_not_have_fewer_replicas_that_are_up_between_two_waves() {
    let cluster = "a=h1.v b=h2.v c=h3.v!down d=h4.v!down x=h5.v y=h6.v";
    let example = Example::draining_a_and_b(cluster, "a b c d");
    example.assert_accepts(&["0000: c -> x", "0000: d -> y", "0000: a -> -", "0000: b -> -"]);
    example.assert_unsafe(&["0000: a -> -", "0000: b -> -", "0000: c -> x", "0000: d -> y"]);
}

/// `x` is on the host of `b`.
#[test]
fn a_base_may_not_break_a_rule_between_two_waves() {
    let example = Example::draining_a_and_b("a=h1.v1 b=h2.v1 x=h2.v2 d=h3.v1", "a b");
    example.assert_accepts(&["0000: b -> x", "0000: a -> d"]);
    example.assert_unsafe(&["0000: a -> x", "0000: b -> d"]);
}

#[test]
fn a_base_may_not_get_a_service_that_it_already_has() {
    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let before = mapping(1, "0: a b | 1: b c");
    let options = decommissioning(notation::rules(2, 1)).strategy(Strategy::FewestBases);
    let plan = before.decommission(&topology, ["a"], &options).unwrap();
    let receiver = plan.changes().next().unwrap().to.unwrap();
    let planned_change = format!("0000: a -> {receiver}");

    let example = Example { topology, before, plan };
    example.assert_accepts(&[&planned_change]);
    let result = example.verify_with(&[&planned_change, "1000: - -> b"]);
    assert_matches!(result, Err(VerifyError::Changed { .. }));
}

#[test]
fn a_held_base_may_not_move_and_come_back() {
    let topology = topology("a=h1 b=h2 c=h3");
    let before = mapping(1, "0: a b | 1: a b | 2: a b");
    let held = before.digits().base(1).unwrap();
    let options = rebalancing(notation::rules(2, 1)).hold_bases([held]).max_moves(9);
    let plan = before.rebalance(&topology, &options).unwrap();

    let example = Example { topology, before, plan };
    example.assert_accepts(&["2000: b -> c"]);
    let result = example.verify_with(&["2000: b -> c", "1000: b -> c", "1000: c -> b"]);
    assert_eq!(result, Err(VerifyError::Changed { base: held }));
}

/// The holds keep some loads outside their bands. The bound of the certificate includes a penalty
/// for these loads, which a plan with a limit on moves must not claim as moves.
#[test]
fn the_penalty_for_missed_bands_may_not_be_claimed_as_moves() {
    /// The penalty for each replica outside the band of a domain.
    const PENALTY: i128 = 1 << 20;

    let topology = topology("a=h1 b=h2 c=h3 d=h4");
    let before = mapping(1, "0: a b | 1: a b | 2: a b | 3: a b | 4: a b");
    let options = rebalancing(notation::rules(2, 1)).hold(["a", "c"]).max_moves(1);
    let options = options.hold_bases(digits(1).bases().skip(10));
    let plan = before.rebalance(&topology, &options).unwrap();
    assert!(plan.verify(&before, &topology).is_ok());

    let certificate = plan.certificate().unwrap();
    let bound = certificate.lower_bound(&before, &topology, plan.goal().unwrap()).unwrap();
    assert!(bound > PENALTY, "some loads miss their bands");

    for claimed in [bound, bound - PENALTY, bound % PENALTY + PENALTY] {
        let mut file: Value = serde_json::from_str(&plan.to_json()).unwrap();
        file["lower_bound"] = json!(u64::try_from(claimed).unwrap());
        file["minimal"] = json!(false);
        let result = Plan::from_json(file.to_string()).unwrap().verify(&before, &topology);
        assert_matches!(result, Err(VerifyError::LowerBound { .. }), "{claimed}: {result:?}");
    }
}
