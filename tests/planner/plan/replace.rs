//! Tests `replace`, in which new services take the replicas of old ones. Random replacements are
//! compared with a rebalance or a decommission, and examples cover the special cases.

use std::assert_matches;

use itertools::Itertools;
use meta0::operations::{ReaddressError, ReplaceError, ReplaceOptions};
use meta0::{
    Base, DecommissionError, Level, Plan, PrefixMapping, RebalanceOptions, Service, Topology,
};

use super::assert_waves_are_safe;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{decommissioning, filled, mapping, rebalancing, rules, topology};
use crate::{figures, judge};

/// A topology with a further service named `new`, and the address of the service that it replaces.
struct Replacement {
    topology: Topology,
    old: String,
}

impl Replacement {
    /// For two seeds of three, `new` has the location and the maximum load of the old service.
    /// For the third, it has those of any service.
    fn choose(instance: &Instance, seed: u64) -> Option<Self> {
        let services = instance.topology.services();
        let old_index = usize::try_from(seed).unwrap();
        let model_index = if seed.is_multiple_of(3) { old_index / 3 } else { old_index };
        let old = &services[old_index % services.len()];
        let model = &services[model_index % services.len()];

        let new = Service::new("new", model.location().clone()).with_max_load(model.max_load());
        let topology = instance.topology.with(new).ok()?;
        Some(Self { topology, old: old.address().to_owned() })
    }
}

/// Options for two replicas on different hosts.
fn two_hosts() -> RebalanceOptions {
    rebalancing(rules(2, 2))
}

#[test]
fn a_replacement_ends_valid_and_balanced_after_safe_waves() {
    let mut planned = 0;
    let mut minimal = 0;
    for_all(4_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Some(Replacement { topology, old }) = Replacement::choose(&instance, seed) else {
            return;
        };
        let options = rebalancing(instance.rules).tolerance(instance.tolerance);
        let before = instance.mapping.resolve(&topology);
        let Ok(plan) =
            before.replace(&topology, [(&old, "new")], &ReplaceOptions::new(options.clone()))
        else {
            return;
        };

        if judge::lacks_room(&plan) {
            return assert_eq!(Ok(plan), before.rebalance(&topology, &options.drain([&old])));
        }

        let drained = topology.drained(&topology.select(&old));
        let after = before.apply(&plan).unwrap();
        judge::assert_valid_and_balanced(&after, &drained, instance.rules, instance.tolerance);

        let fewest_moves = before.rebalance(&topology, &options.drain([&old])).unwrap().moves();
        assert!(plan.moves() >= fewest_moves);
        assert_eq!(plan.is_minimal(), plan.moves() == fewest_moves);
        if plan.is_minimal() {
            plan.verify(&before, &topology).unwrap();
            minimal += 1;
        }

        assert_waves_are_safe(&Instance { topology: drained, mapping: before, ..instance }, &plan);
        planned += 1;
    });
    figures::coverage("planned", planned);
    figures::quality("minimal", minimal);
}

#[test]
fn a_replacement_with_held_services_verifies_and_keeps_the_maximum_loads() {
    let mut planned = 0;
    for_all(3_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Some(Replacement { topology, old }) = Replacement::choose(&instance, seed) else {
            return;
        };
        let Instance { mapping, rules, tolerance, .. } = &instance;
        let held = instance.some_services().into_iter().filter(|name| *name != old);
        let options = rebalancing(*rules).tolerance(*tolerance).hold(held);
        let Ok(plan) =
            mapping.replace(&topology, [(&old, "new")], &ReplaceOptions::new(options.clone()))
        else {
            return;
        };

        plan.verify(mapping, &topology).unwrap();
        let after = mapping.apply(&plan).unwrap();
        judge::assert_max_loads_kept(mapping, &after, &topology);
        planned += 1;
    });
    figures::coverage("planned", planned);
}

/// In base 0, `b` shares a host with `c`, which is down. So `b` replaces `c` there, and not `a`.
#[test]
fn a_service_is_not_replaced_in_a_base_that_would_then_break_a_rule() {
    let topology = topology("a=h1.d1 b=h2.d1 c=h2.d2!down locked=h1.d2!locked");
    let before = filled(1, &["a", "locked"], "0: a c");
    let plan = before.replace(&topology, [("a", "b")], &ReplaceOptions::new(two_hosts())).unwrap();
    plan.verify(&before, &topology).unwrap();

    let after = before.apply(&plan).unwrap();
    assert!(after.bases_without_quorum(&topology).is_empty());
    assert_eq!(after.count_bases_by_service().find(|(name, _)| *name == "b"), Some(("b", 16)));
}

/// Base `B` breaks a rule before the plan. With `a6` in place of `a2`, it would end with another
/// broken rule than after a rebalance.
#[test]
fn a_replacement_breaks_the_same_rules_as_a_rebalance() {
    let topology = topology(
        "a0=s0.r1.h0.v0 a1=s0.r0.h2.v1!locked a2=s0.r0.h1.v0 a3=s0.r0.h1.v0!down a4=s0.r1.h0.v4 \
         a5=s0.r0.h0.v5 a6=s0.r0.h0.v0 a7=s0.r1.h1.v7!locked",
    );
    let before = mapping(
        1,
        "0: a0 a3 a4 a7 | 1: a0 a2 a6 a7 | 2: a2 a4 a5 a6 | 3: a0 a2 a3 a6 | \
         4: a1 a2 a4 a7 | 5: a0 a1 a2 a7 | 6: a0 a1 a2 a3 | 7: a0 a1 a4 a6 | \
         8: a0 a3 a4 a7 | 9: a0 a4 a6 a7 | A: a0 a3 a4 a7 | B: a0 a1 a2 a4 | \
         C: a3          | D: a0 a2 a3 a5 | E: a2 a4 a5 a7 | F: a4 a6",
    );
    let options = rebalancing(rules(4, 2).level(Level::Rack));
    let plan =
        before.replace(&topology, [("a2", "a6")], &ReplaceOptions::new(options.clone())).unwrap();
    plan.verify(&before, &topology).unwrap();
}

#[test]
fn a_host_is_replaced_disk_by_disk() {
    let topology = topology("a1=h1.v1 a2=h1.v2 b=h2.v1 c=h3.v1 n1=h9.v1 n2=h9.v2");
    let before = filled(1, &["a1", "b"], "0: a2 c | 1: a2 b | 2: a2 c");
    let options = rebalancing(rules(2, 2).level(Level::Volume));
    let options = options.tolerance("100%".parse().unwrap());
    for options in [options.clone(), options.hold(["c"])] {
        let plan = before
            .replace(&topology, [("h1", "h9")], &ReplaceOptions::new(options.clone()))
            .unwrap();
        let moves = plan.count_changes_between(|name| name);
        assert_eq!(moves, [(Some("a1"), Some("n1"), 13), (Some("a2"), Some("n2"), 3)]);
        assert!(plan.is_minimal());
    }
}

#[test]
fn an_old_replica_is_removed_without_a_copy_if_enough_others_can_stay() {
    let topology =
        topology("a1=h1.v1 a2=h1.v2 b=h2.v1 c=h3.v1 d=h3.v2 off=h4.v1!0 n1=h9.v1 n2=h9.v2");
    let options = two_hosts().tolerance("100%".parse().unwrap());
    let replace_a1 = |row: &str, options: &RebalanceOptions| {
        mapping(0, row)
            .replace(&topology, [("a1", "n1")], &ReplaceOptions::new(options.clone()))
            .unwrap()
    };

    let plan = replace_a1(": a1 b c", &options);
    assert_eq!(plan.moves(), 0);
    assert_eq!(plan.removals(), 1);
    assert!(plan.is_minimal());

    // `off` is unavailable, and `d` is on the host of `c`. So these replicas can't stay.
    for row in [": a1 b off", ": a1 c d"] {
        let plan = replace_a1(row, &options);
        assert_eq!(plan.moves(), 1, "{row}");
        assert_eq!(plan.removals(), 1, "{row}");
        assert!(plan.is_minimal(), "{row}");
    }

    let holding_off = replace_a1(": a1 b off", &options.clone().hold(["off"]));
    assert_eq!(holding_off.moves(), 0);

    let whole_host = mapping(0, ": a1 a2 b")
        .replace(&topology, [("h1", "h9")], &ReplaceOptions::new(options.clone()))
        .unwrap();
    assert_eq!(whole_host.moves(), 1);
    assert_eq!(whole_host.removals(), 1);
}

#[test]
fn a_dead_service_that_only_the_mapping_knows_is_replaced() {
    let topology = topology("b=h2.v1 n=h9.v1");
    let before = filled(1, &["b", "dead"], "");
    let plan =
        before.replace(&topology, [("dead", "n")], &ReplaceOptions::new(two_hosts())).unwrap();
    assert_eq!(plan.count_changes_between(|name| name), [(Some("dead"), Some("n"), 16)]);
}

#[test]
fn a_refused_replacement_names_its_cause() {
    let topology = topology("a1=h1.v1 a2=h1.v2 b=h2.v1 c=h3.v1 n=h9.v1 off=h8.v1!0");
    let before = mapping(0, ": a1 b");
    let error = |old, new| {
        before.replace(&topology, [(old, new)], &ReplaceOptions::new(two_hosts())).unwrap_err()
    };
    assert_eq!(error("h1", "n"), ReplaceError::Unpaired { old: 2, new: 1 });
    assert_eq!(error("a1", "a1"), ReplaceError::Same { service: "a1".to_owned() });
    assert_eq!(error("a1", "off"), ReplaceError::Closed { service: "off".to_owned() });
    assert_eq!(error("a1", "x:1").to_string(), "no service or location is named \"x:1\"");

    let limited =
        before.replace(&topology, [("a1", "n")], &ReplaceOptions::new(two_hosts().max_moves(3)));
    assert_eq!(limited, Err(ReplaceError::Limited));
}

#[test]
fn the_option_only_moves_just_the_replicas_of_the_old_service() {
    let mut planned = 0;
    for_all(2_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Some(Replacement { topology, old }) = Replacement::choose(&instance, seed) else {
            return;
        };
        let before = instance.mapping.resolve(&topology);
        let held =
            if seed % 4 == 0 { before.digits().bases().step_by(3).collect() } else { vec![] };
        let options = rebalancing(instance.rules).hold_bases(held.clone());
        let options = ReplaceOptions::new(options).only(true);
        let plan = before.replace(&topology, [(&old, "new")], &options).ok();

        // A decommission is refused in the same cases, and has the same number of moves.
        if held.is_empty() {
            let options = decommissioning(instance.rules);
            let decommission = before.decommission(&topology, [&old], &options).ok();
            assert_eq!(plan.as_ref().map(Plan::moves), decommission.as_ref().map(Plan::moves));
        }

        let Some(plan) = plan else { return };
        let after = before.apply(&plan).unwrap();
        judge::assert_max_loads_kept(&before, &after, &topology);
        for base in before.digits().bases() {
            if held.contains(&base) || !before.services_of(base).contains(old.as_str()) {
                assert!(plan.changes().all(|change| change.base != base));
            } else {
                assert_loses_only(&old, base, &before, &after);
            }
        }

        let read = Plan::from_json(plan.to_json()).unwrap();
        assert!(read.verify(&before, &topology).unwrap().is_minimal());
        planned += 1;
    });
    figures::coverage("planned", planned);
}

/// Panics unless a base leaves the old service, keeps its other services, and doesn't grow.
fn assert_loses_only(old: &str, base: Base, before: &PrefixMapping, after: &PrefixMapping) {
    let row_before = before.services_of(base).dedup().collect_vec();
    let row_after = after.services_of(base).dedup().collect_vec();
    for &name in &row_before {
        assert_eq!(row_after.contains(&name), name != old, "{name} in base {base}");
    }
    assert!(row_after.len() <= row_before.len(), "base {base}");
}

/// The last four bases can only go to `n`, since `c` is on the host of `d`.
#[test]
fn a_new_service_gets_as_many_replicas_as_fit() {
    let topology = topology("a=h1.v b=h2.v<12 c=h3.v d=h3.w n=h9.v<15");
    let before = filled(1, &["a", "b"], "C: a d | D: a d | E: a d | F: a d");
    let options = ReplaceOptions::new(two_hosts()).only(true);
    let plan = before.replace(&topology, [("a", "n")], &options).unwrap();
    assert_eq!(before.apply(&plan).unwrap().managed_bases("n").count(), 15);
    assert!(plan.verify(&before, &topology).unwrap().is_minimal());
}

/// Replaces pairs in a cluster whose bases are on `a`, `b` and `c`.
fn replace_in_six_hosts(
    pairs: &[(&str, &str)],
    options: &ReplaceOptions,
) -> Result<Plan, ReplaceError> {
    let topology = topology("a=h1.v b=h2.v c=h3.v m=h7.v n=h8.v idle=h9.v");
    bases_on_three_hosts().replace(&topology, pairs.iter().copied(), options)
}

fn bases_on_three_hosts() -> PrefixMapping {
    filled(1, &["a", "c"], "0: b c | 1: b c")
}

#[test]
fn several_pairs_are_replaced_in_one_plan() {
    let pairs = [("a", "n"), ("h2", "h7")];
    let options = ReplaceOptions::new(two_hosts());

    let only = replace_in_six_hosts(&pairs, &options.clone().only(true)).unwrap();
    let moves = only.count_changes_between(|name| name);
    assert_eq!(moves, [(Some("a"), Some("n"), 14), (Some("b"), Some("m"), 2)]);

    let balanced = replace_in_six_hosts(&pairs, &options).unwrap();
    let after = bases_on_three_hosts().apply(&balanced).unwrap();
    let loads = after.count_bases_by_service().filter(|(_, load)| *load > 0).collect_vec();
    assert_eq!(loads, [("c", 8), ("idle", 8), ("m", 8), ("n", 8)]);
}

#[test]
fn a_service_in_two_pairs_is_refused() {
    let options = ReplaceOptions::new(two_hosts());
    let with_second_pair = |old, new| replace_in_six_hosts(&[("a", "n"), (old, new)], &options);
    let repeated = |service: &str| Err(ReplaceError::Repeated { service: service.to_owned() });
    assert_eq!(with_second_pair("b", "n"), repeated("n"));
    assert_eq!(with_second_pair("a", "m"), repeated("a"));
    assert_eq!(with_second_pair("n", "m"), repeated("n"));
}

/// Base 0 has a replica on `b`, which is on the host of `n`.
#[test]
fn a_replica_that_does_not_fit_its_new_service_goes_elsewhere_or_is_refused() {
    let topology = topology("dead=h1.v!down b=h2.v n=h2.w c=h3.v d=h4.v");
    let before = filled(1, &["dead", "c"], "0: dead b");
    let replace_holding = |held: &[&str]| {
        let options = ReplaceOptions::new(two_hosts().hold(held)).only(true);
        before.replace(&topology, [("dead", "n")], &options)
    };

    let plan = replace_holding(&[]).unwrap();
    let moves = plan.count_changes_between(|name| name);
    assert_eq!(moves, [(Some("dead"), Some("d"), 1), (Some("dead"), Some("n"), 15)]);

    let error = replace_holding(&["c", "d"]).unwrap_err();
    assert_matches!(error, ReplaceError::Decommission(DecommissionError::NowhereToGo { .. }));
}

#[test]
fn the_option_only_replaces_a_service_that_the_topology_lacks() {
    let topology = topology("b=h2.v1 n=h9.v1 idle=h8.v1");
    let before = filled(1, &["b", "dead"], "");
    let options = ReplaceOptions::new(two_hosts()).only(true);
    let plan = before.replace(&topology, [("dead", "n")], &options).unwrap();
    assert_eq!(plan.count_changes_between(|name| name), [(Some("dead"), Some("n"), 16)]);
}

#[test]
fn a_refused_change_of_address_names_its_cause() {
    let before = mapping(0, ": a b");
    let error = |old, new| before.readdress([(old, new)]).unwrap_err();
    assert_eq!(error("x", "y"), ReaddressError::Unknown { address: "x".to_owned() });
    assert_eq!(error("a", "b"), ReaddressError::Taken { base: "0000".to_owned() });
    assert_eq!(error("a", ""), ReaddressError::EmptyAddress { old: "a".to_owned() });
    assert_eq!(error("a", "").to_string(), "the new address of a is empty");
}
