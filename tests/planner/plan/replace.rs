//! `replace`: services take the place of others, like for like.

use itertools::Itertools;
use meta0::operations::{ReaddressError, ReplaceError, ReplaceOptions};
use meta0::{
    DecommissionError, DecommissionOptions, Level, Plan, RebalanceOptions, Rules, Service, Topology,
};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{filled, mapping, topology};
use crate::plan::assert_waves_are_safe;

/// An instance with one service more, where an old one is or anywhere else.
fn grown(seed: u64, instance: &Instance) -> Option<(Topology, String)> {
    let services = instance.topology.services();
    let at = usize::try_from(seed).unwrap();
    let old = services[at % services.len()].address().to_owned();
    let beside = &services[if seed.is_multiple_of(3) { at / 3 } else { at } % services.len()];
    let new = Service::new("new", beside.location().clone()).with_max_load(beside.max_load());
    Some((instance.topology.with(new).ok()?, old))
}

#[test]
fn the_outcome_is_valid_and_balanced_and_no_base_is_worse_between() {
    let (mut planned, mut minimal) = (0, 0);
    for_all(4_000, satisfiable(Size::SMALL), |instance, seed| {
        let Some((topology, old)) = grown(seed, &instance) else { return };
        let options = RebalanceOptions::new(instance.rules).tolerance(instance.tolerance);
        let before = instance.mapping.resolve(&topology);
        let Ok(plan) = before.replace(&topology, &old, "new", &options) else { return };
        let drained = topology.drained(&topology.select(&old));
        let after = before.apply(&plan).unwrap();
        judge::assert_valid_and_balanced(&after, &drained, instance.rules, instance.tolerance);
        let fewest = before.rebalance(&topology, &options.drain([&old])).unwrap().moves();
        assert!(plan.moves() >= fewest);
        assert_eq!(plan.is_minimal(), plan.moves() == fewest);
        assert!(!plan.is_minimal() || plan.verify(&before, &topology).is_ok());
        assert_waves_are_safe(&Instance { topology: drained, mapping: before, ..instance }, &plan);
        planned += 1;
        minimal += u32::from(plan.is_minimal());
    });
    assert_if_deep!(planned > 2_000 && minimal > planned / 2, "{minimal} of {planned}");
}

/// In base 0, `b` shares a host with `c`, which is down. So `b` takes the place of `c` there, not of `a`.
#[test]
fn a_service_is_not_replaced_where_this_breaks_a_rule_for_good() {
    let topology = topology("a=h1.d1 b=h2.d1 c=h2.d2!down locked=h1.d2!locked");
    let mapping = filled(1, &["a", "locked"], "0: a c");
    let options = RebalanceOptions::new(Rules::new(2).unwrap().min_dist("2".parse().unwrap()));
    let plan = mapping.replace(&topology, "a", "b", &options).unwrap();
    plan.verify(&mapping, &topology).unwrap();
    let after = mapping.apply(&plan).unwrap();
    assert!(after.bases_without_quorum(&topology).is_empty());
    assert_eq!(after.count_bases_by_service().find(|(name, _)| *name == "b"), Some(("b", 16)));
}

/// The base `B` breaks a rule before. The exchange would lead to another broken rule than a rebalance.
#[test]
fn a_replacement_breaks_the_same_rules_as_a_rebalance() {
    let topology = topology(
        "a0=s0.r1.h0.v0 a1=s0.r0.h2.v1!locked a2=s0.r0.h1.v0 a3=s0.r0.h1.v0!down a4=s0.r1.h0.v4 \
         a5=s0.r0.h0.v5 a6=s0.r0.h0.v0 a7=s0.r1.h1.v7!locked",
    );
    let rows = "0347|0267|2456|0236|1247|0127|0123|0146|0347|0467|0347|0124|3|0235|2457|46";
    let row = |row: &str| row.chars().map(|it| format!("a{it}")).join(" ");
    let rows = rows.split('|').map(row).enumerate();
    let mapping = mapping(1, &rows.map(|(base, row)| format!("{base:X}: {row}")).join(" | "));
    let rules = Rules::new(4).unwrap().min_dist("2".parse().unwrap()).level(Level::Rack);
    let plan = mapping.replace(&topology, "a2", "a6", &RebalanceOptions::new(rules)).unwrap();
    plan.verify(&mapping, &topology).unwrap();
}

#[test]
fn a_replacement_beside_held_services_is_what_it_says() {
    let mut planned = 0;
    for_all(3_000, satisfiable(Size::SMALL), |instance, seed| {
        let Some((topology, old)) = grown(seed, &instance) else { return };
        let held = instance.some_services().into_iter().filter(|name| *name != old);
        let options =
            RebalanceOptions::new(instance.rules).tolerance(instance.tolerance).hold(held);
        let Ok(plan) = instance.mapping.replace(&topology, &old, "new", &options) else { return };
        plan.verify(&instance.mapping, &topology).unwrap();
        let after = instance.mapping.apply(&plan).unwrap();
        judge::assert_max_loads_kept(&instance.mapping, &after, &topology);
        planned += 1;
    });
    assert_if_deep!(planned > 1_000, "{planned}");
}

#[test]
fn a_host_is_exchanged_disk_by_disk() {
    let cluster = "a1=h1.v1 a2=h1.v2 b=h2.v1 c=h3.v1 n1=h9.v1 n2=h9.v2";
    let (topology, rules) = (topology(cluster), rules().level(Level::Volume));
    let before = filled(1, &["a1", "b"], "0: a2 c | 1: a2 b | 2: a2 c");
    let options = RebalanceOptions::new(rules).tolerance("100%".parse().unwrap());
    let plan = before.replace(&topology, "h1", "h9", &options).unwrap();
    let pairs = plan.count_changes_between(|name| name);
    assert_eq!(pairs, [(Some("a1"), Some("n1"), 13), (Some("a2"), Some("n2"), 3)]);
    assert!(plan.is_minimal());
}

/// Of a base that has enough replicas without the old service, nothing is copied.
#[test]
fn a_replica_too_many_is_taken_away() {
    let cluster = "a1=h1.v1 a2=h1.v2 b=h2.v1 c=h3.v1 d=h3.v2 off=h4.v1!0 n1=h9.v1 n2=h9.v2";
    let topology = topology(cluster);
    let options = RebalanceOptions::new(rules()).tolerance("100%".parse().unwrap());
    let outcome = |row: &str, options: &RebalanceOptions| {
        let plan = mapping(0, row).replace(&topology, "a1", "n1", options).unwrap();
        (plan.moves(), plan.removals(), plan.is_minimal())
    };
    assert_eq!(outcome(": a1 b c", &options), (0, 1, true));
    // Those that can't stay, as they are unavailable or too close, are not enough.
    assert_eq!(outcome(": a1 b off", &options), (1, 1, true));
    assert_eq!(outcome(": a1 c d", &options), (1, 1, true));
    assert_eq!(outcome(": a1 b off", &options.clone().hold(["off"])).0, 0);
    let host = mapping(0, ": a1 a2 b").replace(&topology, "h1", "h9", &options).unwrap();
    assert_eq!((host.moves(), host.removals()), (1, 1));
}

#[test]
fn a_dead_service_that_only_the_mapping_knows_is_replaced() {
    let topology = topology("b=h2.v1 n=h9.v1");
    let before = filled(1, &["b", "dead"], "");
    let plan = before.replace(&topology, "dead", "n", &RebalanceOptions::new(rules())).unwrap();
    assert_eq!(plan.count_changes_between(|name| name), [(Some("dead"), Some("n"), 16)]);
}

#[test]
fn what_does_not_pair_up_is_refused() {
    let topology = topology("a1=h1.v1 a2=h1.v2 b=h2.v1 c=h3.v1 n=h9.v1 off=h8.v1!0");
    let before = mapping(0, ": a1 b");
    let options = RebalanceOptions::new(rules());
    let refused = |old, new| before.replace(&topology, old, new, &options).unwrap_err();
    assert_eq!(refused("h1", "n"), ReplaceError::Unpaired { old: 2, new: 1 });
    assert_eq!(refused("a1", "a1"), ReplaceError::Same { service: "a1".to_owned() });
    assert_eq!(refused("a1", "off"), ReplaceError::Closed { service: "off".to_owned() });
    assert_eq!(refused("a1", "x").to_string(), "no service or location is named \"x\"");
    let limited = before.replace(&topology, "a1", "n", &options.clone().max_moves(3));
    assert_eq!(limited, Err(ReplaceError::Limited));
}

#[test]
fn only_the_replicas_of_old_services_move_on_request() {
    let mut planned = 0;
    for_all(2_000, satisfiable(Size::SMALL), |instance, seed| {
        let Some((topology, old)) = grown(seed, &instance) else { return };
        let before = instance.mapping.resolve(&topology);
        let held = before.digits().bases().filter(|it| seed % 4 == 0 && it.index() % 3 == 0);
        let held = held.collect_vec();
        let options = RebalanceOptions::new(instance.rules).hold_bases(held.clone());
        let options = ReplaceOptions::new(options).only(true);
        let plan = before.replace_pairs(&topology, [(&old, "new")], &options);
        if held.is_empty() {
            let emptied =
                before.decommission(&topology, [&old], &DecommissionOptions::new(instance.rules));
            assert_eq!(plan.as_ref().map(Plan::moves).ok(), emptied.as_ref().map(Plan::moves).ok());
        }
        let Ok(plan) = plan else { return };
        let after = before.apply(&plan).unwrap();
        judge::assert_max_loads_kept(&before, &after, &topology);
        for ((base, was), (_, is)) in before.iter().zip(after.iter()) {
            let (was, is) = (was.dedup().collect_vec(), is.dedup().collect_vec());
            if held.contains(&base) || !was.contains(&&*old) {
                assert!(plan.changes().all(|change| change.base != base));
            } else {
                assert!(was.iter().all(|name| is.contains(name) == (*name != old)));
                assert!(is.len() <= was.len());
            }
        }
        let read = Plan::from_json(plan.to_json()).unwrap();
        assert!(read.verify(&before, &topology).unwrap().is_minimal());
        planned += 1;
    });
    assert_if_deep!(planned > 1_000, "{planned}");
}

/// The last four bases can only go to `n`, since `c` is on the host of `d`.
#[test]
fn a_new_service_gets_as_many_replicas_as_fit() {
    let topology = topology("a=h1.v b=h2.v<12 c=h3.v d=h3.w n=h9.v<15");
    let before = filled(1, &["a", "b"], "C: a d | D: a d | E: a d | F: a d");
    let options = ReplaceOptions::new(RebalanceOptions::new(rules())).only(true);
    let plan = before.replace_pairs(&topology, [("a", "n")], &options).unwrap();
    assert_eq!(before.apply(&plan).unwrap().managed_bases("n").count(), 15);
    assert!(plan.verify(&before, &topology).unwrap().is_minimal());
}

#[test]
fn several_pairs_are_replaced_in_one_plan() {
    let topology = topology("a=h1.v b=h2.v c=h3.v m=h7.v n=h8.v idle=h9.v");
    let before = filled(1, &["a", "c"], "0: b c | 1: b c");
    let options = ReplaceOptions::new(RebalanceOptions::new(rules()));
    let pairs = [("a", "n"), ("h2", "h7")];
    let only = before.replace_pairs(&topology, pairs, &options.clone().only(true)).unwrap();
    let moves = only.count_changes_between(|name| name);
    assert_eq!(moves, [(Some("a"), Some("n"), 14), (Some("b"), Some("m"), 2)]);
    let balanced = before.replace_pairs(&topology, pairs, &options).unwrap();
    let after = before.apply(&balanced).unwrap();
    let loads = after.count_bases_by_service().filter(|(_, load)| *load > 0).collect_vec();
    assert_eq!(loads, [("c", 8), ("idle", 8), ("m", 8), ("n", 8)]);
    for (second, service) in [(("b", "n"), "n"), (("a", "m"), "a"), (("n", "m"), "n")] {
        let refused = before.replace_pairs(&topology, [("a", "n"), second], &options);
        assert_eq!(refused, Err(ReplaceError::Repeated { service: service.to_owned() }));
    }
}

#[test]
fn a_replica_that_does_not_fit_its_new_service_goes_elsewhere_or_is_refused() {
    let topology = topology("dead=h1.v!down b=h2.v n=h2.w c=h3.v d=h4.v");
    let before = filled(1, &["dead", "c"], "0: dead b");
    let replace = |held: &[&str]| {
        let options = ReplaceOptions::new(RebalanceOptions::new(rules()).hold(held)).only(true);
        before.replace_pairs(&topology, [("dead", "n")], &options)
    };
    let plan = replace(&[]).unwrap();
    let moves = plan.count_changes_between(|name| name);
    assert_eq!(moves, [(Some("dead"), Some("d"), 1), (Some("dead"), Some("n"), 15)]);
    let refused = replace(&["c", "d"]).unwrap_err();
    assert!(matches!(refused, ReplaceError::Decommission(DecommissionError::NowhereToGo { .. })));
}

#[test]
fn a_service_that_only_the_mapping_knows_is_replaced_alone() {
    let topology = topology("b=h2.v1 n=h9.v1 idle=h8.v1");
    let before = filled(1, &["b", "dead"], "");
    let options = ReplaceOptions::new(RebalanceOptions::new(rules())).only(true);
    let plan = before.replace_pairs(&topology, [("dead", "n")], &options).unwrap();
    assert_eq!(plan.count_changes_between(|name| name), [(Some("dead"), Some("n"), 16)]);
}

#[test]
fn a_refused_change_of_address_names_its_cause() {
    let before = mapping(0, ": a b");
    let refused = |old, new| before.readdress([(old, new)]).unwrap_err();
    assert_eq!(refused("x", "y"), ReaddressError::Unknown { address: "x".to_owned() });
    assert_eq!(refused("a", "b"), ReaddressError::Taken { base: "0000".to_owned() });
    assert_eq!(refused("a", ""), ReaddressError::EmptyAddress { old: "a".to_owned() });
    assert_eq!(refused("a", "").to_string(), "the new address of a is empty");
}

/// Two replicas on different hosts.
fn rules() -> Rules {
    Rules::new(2).unwrap().min_dist("2".parse().unwrap())
}

#[test]
fn a_diff_keeps_each_service_id_that_stood_for_one_address() {
    let with_ids = |pairs: [(&str, &str); 3]| {
        let service = |(id, address)| Service::new(address, "h.v".parse().unwrap()).with_id(id);
        mapping(0, ": x y z").resolve(&Topology::new(pairs.map(service)).unwrap())
    };
    let old = with_ids([("x", "a"), ("y", "b"), ("z", "c")]);
    let new = with_ids([("x", "a"), ("y", "b"), ("z", "d")]);
    assert_eq!(old.diff(&new).unwrap().replaced_names().collect_vec(), [("x", "a"), ("y", "b")]);
}
