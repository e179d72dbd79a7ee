//! In every operation, put-locked services keep their replicas and get no new ones.
//!
//! The random tests compare a plan with the plan that holds the same services by name.

use itertools::Itertools;
use meta0::plans::VerifyError;
use meta0::{BootstrapOptions, CheckOptions, PrefixMapping, Service, Topology};

use super::STRATEGIES;
use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{digits, filled, mapping, rebalancing, rules, show, topology};

/// The addresses of the put-locked services, without the `excluded` ones.
fn locked_except<'a>(topology: &'a Topology, excluded: &[&str]) -> Vec<&'a str> {
    let locked = topology.services().iter().filter(|service| service.is_put_locked());
    locked.map(Service::address).filter(|address| !excluded.contains(address)).collect()
}

#[test]
fn a_rebalance_gives_locked_services_nothing() {
    let mut relieved = 0;
    for_all(4_000, satisfiable(Size::SMALL), |unlocked, seed| {
        let instance = unlocked.with_put_locked();
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let options = rebalancing(*rules).tolerance(*tolerance).drain(instance.other_services());
        let options = if seed % 4 == 0 { options.max_moves(5) } else { options };
        let Ok(plan) = mapping.rebalance(topology, &options) else { return };

        let locked = locked_except(topology, &[]);
        assert!(plan.changes().filter_map(|change| change.to).all(|name| !locked.contains(&name)));
        plan.verify(mapping, topology).unwrap();
        relieved += u32::from(
            plan.changes().filter_map(|change| change.from).any(|name| locked.contains(&name)),
        );
    });
    figures::coverage("relieved", relieved);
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
            assert!(strategy != STRATEGIES[0] || plan.is_ok() == held_by_name.is_ok());
            let Ok(plan) = plan else { continue };
            plan.verify(mapping, &unlocked.topology).unwrap();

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

#[test]
fn a_growth_relieves_a_locked_service() {
    let topology = topology("a=h1.v b=h2.v c=h3.v!locked d=h4.v");
    let before = filled(1, &["a", "b", "c"], "");
    let plan = before.rebalance(&topology, &rebalancing(rules(3, 2))).unwrap();
    let after = before.apply(&plan).unwrap();
    assert!(after.count_bases_by_service().eq([("a", 12), ("b", 12), ("c", 12), ("d", 12)]));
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
        "service c is put-locked, but open in the plan: make a new plan"
    );
}

#[test]
fn an_empty_service_with_a_lock_has_no_share() {
    // Five services share four replicas, so each band is 0 to 1. A closed one can't have its fraction.
    let cluster = crate::notation::topology("a=h1.d b=h2.d c=h3.d d=h4.d e=h5.d");
    let rules = meta0::Rules::new(4).unwrap();
    let mapping = crate::notation::filled(0, &["a", "b", "c", "d"], "");
    let locked = cluster.with_put_locked("e", true).unwrap();
    let check = mapping.check(&locked, &meta0::CheckOptions::new(rules));
    let bands: Vec<_> = check.loads().iter().map(|load| load.band.unwrap().to_string()).collect();
    assert_eq!(bands, ["1", "1", "1", "1", "0"]);
    assert!(check.is_clean());
    assert!(mapping.rebalance(&locked, &meta0::RebalanceOptions::new(rules)).unwrap().is_empty());
}
