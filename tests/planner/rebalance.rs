//! `rebalance` against the oracle and the worked examples, and its properties.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{
    BootstrapOptions, Plan, PrefixMapping, RebalanceOptions, Rules, Service, Tolerance, Topology,
};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use crate::examples::vectors::vectors;
use crate::instance::{Instance, Size, for_all, for_all_core, instances, satisfiable};
use crate::notation::{digits, mapping, rebalancing, rules, show, topology, with_services};
use crate::oracle::{self, Restrictions};
use crate::restricted::holds::compare_with_oracle;
use crate::{depth, figures, judge};

/// Plans and applies a rebalance. Panics unless the result is valid and balanced, and the plan has
/// a proof. The caller judges the number of moves.
#[track_caller]
fn rebalance(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> (Plan, PrefixMapping) {
    rebalance_within(mapping, topology, rules, Tolerance::default())
}

#[track_caller]
fn rebalance_within(
    mapping: &PrefixMapping,
    topology: &Topology,
    rules: Rules,
    tolerance: Tolerance,
) -> (Plan, PrefixMapping) {
    let options = rebalancing(rules).tolerance(tolerance);
    let plan = mapping.rebalance(topology, &options).expect("satisfiable rules");
    let after = mapping.apply(&plan).expect("a plan for this mapping").resolve(topology);
    judge::assert_valid_and_balanced(&after, topology, rules, tolerance);
    let moves = judge::moves_between(&mapping.resolve(topology), &after);
    assert_eq!(plan.moves(), moves, "the plan counts its moves");
    assert_eq!(plan.lower_bound(), Some(moves), "the certificate proves it");
    assert!(plan.is_minimal());
    (plan, after)
}

#[test]
fn the_vectors_take_their_fewest_moves() {
    for vector in vectors() {
        let Some(expected) = vector.expected else {
            let options = rebalancing(vector.rules);
            let refused = vector.mapping.rebalance(&vector.topology, &options);
            assert!(refused.is_err(), "{}", vector.name);
            continue;
        };
        let (plan, _) = rebalance(&vector.mapping, &vector.topology, vector.rules);
        assert_eq!(plan.moves() as u64, expected.min_moves, "{}", vector.name);
    }
}

#[test]
fn moves_are_as_few_as_the_oracles() {
    let test = |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = instance;
        let (plan, _) = rebalance_within(&mapping, &topology, rules, tolerance);
        let least = oracle::least_moves(&mapping, &topology, rules, tolerance);
        assert_eq!(plan.moves() as u64, least);
    };
    for_all_core(2_000, satisfiable(Size::TINY).mostly_default(), test);
    for_all_core(3_000, satisfiable(Size::SMALL).mostly_default(), test);
    for_all(100, satisfiable(Size::MIDDLE).mostly_default(), test);
}

#[test]
fn loads_and_moves_with_put_locks_are_as_good_as_the_oracles() {
    let has_plan = |instance: &Instance, _| {
        let Instance { topology, mapping, rules, .. } = instance.clone().with_put_locked();
        topology != instance.topology && mapping.rebalance(&topology, &rebalancing(rules)).is_ok()
    };
    let mut compared = 0;
    for_all_core(1_000, satisfiable(Size::SMALL).only(has_plan), |instance, _| {
        let instance = instance.with_put_locked();
        let locked = instance.topology.services().iter().filter(|service| service.is_put_locked());
        let held = &locked.map(Service::address).collect_vec();
        let restrictions = Restrictions { held, drained: &[], held_bases: &[] };
        compared += u32::from(compare_with_oracle(&instance, restrictions));
    });
    figures::coverage("compared", compared);
}

#[test]
fn rules_that_cannot_be_satisfied_are_refused() {
    for_all_core(2_000, instances(Size::SMALL).mostly_default(), |instance, _| {
        let plan = instance.mapping.rebalance(&instance.topology, &rebalancing(instance.rules));
        let is_repair = plan.as_ref().is_ok_and(judge::lacks_room);
        assert_eq!(plan.is_ok() && !is_repair, instance.is_satisfiable());
        let is_short = |(_, row): (_, meta0::parts::ServicesOf<'_>)| {
            row.unique().count() < instance.rules.replicas().into()
        };
        let lacks_replicas = instance.mapping.resolve(&instance.topology).iter().any(is_short);
        assert!(
            !is_repair
                || lacks_replicas
                || judge::has_down(&instance.mapping, &instance.topology, |_| true)
        );
    });
}

#[test]
fn a_second_rebalance_moves_nothing() {
    for_all_core(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let (_, after) = rebalance(&mapping, &topology, rules);
        let (again, same) = rebalance(&after, &topology, rules);
        assert!(again.is_empty());
        assert_eq!(again.waves().len(), 0);
        assert_eq!(same, after);
    });
}

#[test]
fn shuffled_input_gives_the_same_plan() {
    for_all_core(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, rules, .. } = instance;
        let (plan, after) = rebalance(&mapping, &topology, rules);
        let (topology, mapping) = shuffled(&topology, &mapping, seed);
        let (same, same_after) = rebalance(&mapping, &topology, rules);
        assert!(plan.changes().eq(same.changes()));
        assert_eq!(show(&after), show(&same_after));
    });
}

/// The same services and the same rows, given in another order.
fn shuffled(topology: &Topology, mapping: &PrefixMapping, seed: u64) -> (Topology, PrefixMapping) {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut services = topology.services().to_vec();
    services.shuffle(&mut rng);
    let mut bases: Vec<_> = mapping.digits().bases().collect();
    bases.shuffle(&mut rng);
    let mut other = PrefixMapping::new(mapping.digits());
    for base in bases {
        let mut row: Vec<_> = mapping.services_of(base).collect();
        row.shuffle(&mut rng);
        other.assign_services(base, row).expect("a row of a mapping");
    }
    (with_services(topology, services), other)
}

#[test]
fn no_base_leaves_a_service_to_come_back() {
    for_all_core(1_000, satisfiable(Size::SMALL).mostly_default(), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let (plan, _) = rebalance(&mapping, &topology, rules);
        let left: BTreeSet<_> =
            plan.changes().filter_map(|change| Some((change.base, change.from?))).collect();
        let taken: Vec<_> =
            plan.changes().filter_map(|change| Some((change.base, change.to?))).collect();
        assert!(taken.iter().all_unique(), "a service takes a base twice");
        assert!(!taken.iter().any(|replica| left.contains(replica)), "a base returns");
    });
}

#[test]
fn a_valid_replica_moves_to_make_room() {
    let (topology, mapping) = oracle::crossed_hosts();
    let (plan, _) = rebalance(&mapping, &topology, rules(2, 2));
    assert_eq!(plan.moves(), 4);
}

#[test]
fn ids_and_addresses_are_one_service() {
    let topology = topology("a#x=h1.v1 b#y=h2.v1 c#z=h3.v1");
    for row in ["a b c", "x y z", "x b z"] {
        let mapping = mapping(0, &format!(": {row}"));
        let (plan, after) = rebalance(&mapping, &topology, rules(3, 2));
        assert_eq!((plan.moves(), show(&after)), (0, ": a b c".to_owned()), "{row}");
    }
}

#[test]
fn a_service_under_two_names_is_a_duplicate() {
    let topology = topology("a#x=h1.v1 b#y=h2.v1 c#z=h3.v1");
    let (plan, after) = rebalance(&mapping(0, ": a x b"), &topology, rules(3, 2));
    assert_eq!((plan.moves(), show(&after)), (1, ": a b c".to_owned()));
}

#[test]
fn unknown_services_are_evacuated() {
    let topology = topology("a=h1 b=h2 c=h3");
    let (plan, after) = rebalance(&mapping(0, ": a dead1 dead2"), &topology, rules(3, 1));
    assert_eq!((plan.moves(), show(&after)), (2, ": a b c".to_owned()));
}

#[test]
fn an_excess_replica_is_no_move() {
    let topology = topology("a=h1 b=h2 c=h3");
    let (plan, after) = rebalance(&mapping(0, ": a b c dead"), &topology, rules(3, 1));
    assert_eq!((plan.moves(), plan.removals(), plan.is_empty()), (0, 1, false));
    assert_eq!(show(&after), ": a b c");
}

#[test]
fn replicas_are_raised_and_lowered_on_a_live_mapping() {
    let service = |index| format!("s{index:02}=h{}.v{}", index / 3, index % 3);
    let topology = topology(&(0..12).map(service).join(" "));
    let empty = PrefixMapping::new(digits(2));
    let (_, three) = rebalance(&empty, &topology, rules(3, 2));
    let (plan, _) = rebalance(&three, &topology, rules(4, 2));
    assert_eq!((plan.moves(), plan.removals()), (256, 0));
    let (plan, _) = rebalance(&three, &topology, rules(2, 2));
    assert_eq!((plan.moves(), plan.removals()), (0, 256));
}

#[test]
fn ten_services_grow_to_twenty() {
    let service = |index| format!("10.0.0.{index}:6001=h{index}.v0");
    let ten = topology(&(0..10).map(service).join(" "));
    let twenty = topology(&(0..20).map(service).join(" "));
    let (_, before) = rebalance(&PrefixMapping::new(digits(2)), &ten, rules(3, 2));
    let (plan, after) = rebalance(&before, &twenty, rules(3, 2));
    // The 768 replicas give bands of 38 to 39. Each new service gets the minimum.
    assert_eq!(plan.moves(), 10 * 38);
    assert!(judge::loads(&after, &twenty).iter().all(|load| (38..=39).contains(load)));

    // No move depends on another one, so a limited plan uses all its moves.
    let moves = |options: RebalanceOptions| before.rebalance(&twenty, &options).unwrap().moves();
    for most in [1, 100, 379] {
        assert_eq!(moves(rebalancing(rules(3, 2)).max_moves(most)), most);
    }
    let one_per_base = rebalancing(rules(3, 2)).max_moves_per_base(1);
    assert_eq!(moves(one_per_base), 256);
}

#[test]
fn locations_of_mixed_depths_are_planned() {
    let topology = topology("a=v1 b=h1.v1 c=r1.h1.v1 d=s1.r1.h1.v1 e=s1.r1.h1.v2 f=h1.v2");
    for min_dist in 1..=3 {
        _ = rebalance(&mapping(1, "0: a b c | 1: d e f"), &topology, rules(3, min_dist));
    }
}

#[test]
fn a_plan_that_moves_nothing_is_empty() {
    let topology = topology("a=h1 b=h2 c=h3");
    let (plan, after) = rebalance(&mapping(0, ": c a b"), &topology, rules(3, 1));
    assert!(plan.is_empty());
    assert_eq!((plan.changes().len(), plan.waves().len(), plan.moves()), (0, 0, 0));
    assert_eq!(after.to_json_of(plan.changed_bases()), PrefixMapping::new(digits(0)).to_json());
}

/// The table of a mapping stays wide after a base had more replicas.
#[test]
fn plans_do_not_depend_on_how_a_mapping_was_made() {
    for_all_core(300, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let base = mapping.digits().base(0).unwrap();
        let mut wide = mapping.clone();
        wide.assign_services(base, mapping.names()).unwrap();
        wide.assign_services(base, mapping.services_of(base)).unwrap();
        assert_eq!(&wide, mapping);
        assert_eq!(wide.digest(), mapping.digest());
        // The text has all 65,536 prefixes, and takes far longer than the plans.
        if seed.is_multiple_of(depth::pick(64, 1)) {
            assert_eq!(wide.to_json(), mapping.to_json());
        }

        let options = rebalancing(*rules).tolerance(*tolerance);
        for options in [options.clone(), options.clone().max_moves(3), options.hold_bases([base])] {
            let of_wide = wide.rebalance(topology, &options).map(|plan| plan.to_json());
            let plan = mapping.rebalance(topology, &options).map(|plan| plan.to_json());
            assert_eq!(of_wide, plan);
            // A held base can leave no room under the maximum loads.
            assert!(plan.is_ok() || !options.get_hold_bases().is_empty());
        }
    });
}

#[test]
fn a_tolerance_spreads_the_moves_over_all_services() {
    let service = |index| format!("s{index}=h{index}.v");
    let hosts = |count| topology(&(0..count).map(service).join(" "));
    for (seed, count) in (0..depth::pick(3, 60)).zip((6..12).cycle()) {
        let options = BootstrapOptions::new(rules(3, 2)).seed(seed);
        let before = PrefixMapping::bootstrap(&hosts(count), digits(2), &options).unwrap();
        let options = rebalancing(rules(3, 2)).tolerance("20%".parse().unwrap());
        for cluster in [hosts(count - 1), hosts(count + 1)] {
            let plan = before.rebalance(&cluster, &options).unwrap();
            let after = before.apply(&plan).unwrap();
            // These services are in the cluster both before and after the change.
            let load = |index| after.managed_bases(&format!("s{index}")).count();
            let loads = (0..count - 1).map(load).collect_vec();
            assert!(loads.iter().max().unwrap() - loads.iter().min().unwrap() <= 1, "{loads:?}");
            assert!(plan.verify(&before, &cluster).unwrap().is_minimal());
        }
    }
}
