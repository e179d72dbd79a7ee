//! In every operation, put-locked services keep their replicas and get no new ones.
//!
//! The random tests compare a plan with the plan that holds the same services by name.

use itertools::Itertools;
use meta0::plans::VerifyError;
use meta0::{BootstrapOptions, CheckOptions, PrefixMapping, Service, Topology};

use super::STRATEGIES;
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::judge;
use crate::notation::{digits, filled, mapping, rebalancing, rules, show, topology};

/// The addresses of the put-locked services, without the `excluded` ones.
fn locked_except<'a>(topology: &'a Topology, excluded: &[&str]) -> Vec<&'a str> {
    let locked = topology.services().iter().filter(|service| service.is_put_locked());
    locked.map(Service::address).filter(|address| !excluded.contains(address)).collect()
}

#[test]
fn a_rebalance_holds_locked_services_unless_they_are_drained_by_name() {
    let mut with_holds = 0;
    for_all(2_000, satisfiable(Size::SMALL), |unlocked, seed| {
        let instance = unlocked.clone().with_put_locked();
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let drained = instance.other_services();
        let options = rebalancing(*rules).tolerance(*tolerance).drain(&drained);
        let options = if seed % 4 == 0 { options.max_moves(5) } else { options };

        let held = locked_except(topology, &drained);
        let plan = mapping.rebalance(topology, &options);
        let held_by_name = mapping.rebalance(&unlocked.topology, &options.hold(&held));
        assert_eq!(plan, held_by_name);

        let Ok(plan) = plan else { return };
        assert!(plan.held().eq(held.iter().copied()) || judge::lacks_room(&plan));
        plan.verify(mapping, topology).unwrap();
        with_holds += u32::from(!held.is_empty());
    });
    figures::coverage("with holds", with_holds);
}

#[test]
fn a_decommission_gives_locked_services_nothing() {
    let mut planned = 0;
    for_all(1_000, satisfiable(Size::SMALL), |unlocked, seed| {
        let instance = unlocked.clone().with_put_locked();
        let Instance { topology, mapping, rules, .. } = &instance;
        let leavers = instance.leavers(seed);
        let names = leavers.services.iter().map(String::as_str).collect_vec();
        let before = mapping.resolve(topology);

        for strategy in STRATEGIES {
            let options = leavers.options(*rules).strategy(strategy);
            let plan = mapping.decommission(topology, &names, &options);
            let holding = options.hold(locked_except(topology, &[]));
            let held_by_name = mapping.decommission(&unlocked.topology, &names, &holding);
            let Ok(plan) = plan else {
                assert_eq!(plan, held_by_name);
                continue;
            };
            let held_by_name = held_by_name.unwrap();
            assert!(plan.changes().eq(held_by_name.changes()));
            held_by_name.verify(mapping, &unlocked.topology).unwrap();

            let after = mapping.apply(&plan).unwrap();
            for name in locked_except(topology, &names) {
                assert!(before.managed_bases(name).eq(after.managed_bases(name)), "{name}");
            }
            plan.verify(mapping, topology).unwrap();
            planned += 1;
        }
    });
    figures::coverage("planned", planned);
}

#[test]
fn a_bootstrap_treats_locked_services_as_unavailable() {
    let options = BootstrapOptions::new(rules(2, 1));
    let bootstrap = |cluster| PrefixMapping::bootstrap(&topology(cluster), digits(1), &options);
    assert_eq!(
        bootstrap("a=h1.v b=h2.v c=h3.v!locked d=h4.v"),
        bootstrap("a=h1.v b=h2.v c=h3.v!0 d=h4.v")
    );
    assert!(bootstrap("a=h1.v b=h2.v!locked").is_err());
}

#[test]
fn a_check_accepts_replicas_on_locked_services() {
    let topology = topology("a=h1.v b=h2.v!locked c=h3.v");
    let options = CheckOptions::new(rules(3, 2));
    assert!(filled(1, &["a", "b", "c"], "").check(&topology, &options).is_clean());
}

/// `c` keeps 16 of the 48 replicas, and the others share the rest.
#[test]
fn loads_are_balanced_around_locked_services() {
    let topology = topology("a=h1.v b=h2.v c=h3.v!locked d=h4.v");
    let before = filled(1, &["a", "b", "c"], "");
    let plan = before.rebalance(&topology, &rebalancing(rules(3, 2))).unwrap();
    let after = before.apply(&plan).unwrap();
    assert!(after.count_bases_by_service().eq([("a", 11), ("b", 11), ("c", 16), ("d", 10)]));
}

#[test]
fn a_plan_from_before_the_lock_is_not_verified() {
    let free = topology("a=h1.v b=h2.v c=h3.v");
    let mapping = mapping(0, ": a");
    let plan = mapping.rebalance(&free, &rebalancing(rules(2, 1))).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), ": a b");

    let locked = free.with_put_locked("c", true).unwrap();
    let refused = plan.verify(&mapping, &locked).unwrap_err();
    assert_eq!(refused, VerifyError::NotHeld { service: "c".to_owned() });
    assert_eq!(
        refused.to_string(),
        "service c is put-locked, but not held by the plan: make a new plan"
    );
}
