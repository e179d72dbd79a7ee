//! Put-locked services keep what they have and get nothing new, in every operation.

use meta0::plans::VerifyError;
use meta0::{
    BootstrapOptions, DecommissionOptions, PrefixMapping, RebalanceOptions, Service, Strategy,
};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{filled, mapping, rules, show, topology};

/// The addresses of the services that are put-locked, but for some.
fn locked_but<'a>(instance: &'a Instance, others: &[&str]) -> Vec<&'a str> {
    let services = instance.topology.services().iter();
    let locked = services.filter(|service| service.is_put_locked()).map(Service::address);
    locked.filter(|address| !others.contains(address)).collect()
}

#[test]
fn a_rebalance_holds_them_unless_they_are_drained_by_name() {
    let mut holding = 0;
    for_all(2_000, satisfiable(Size::SMALL), |free, seed| {
        let instance = free.clone().with_put_locked();
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let drained = instance.other_services();
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance).drain(&drained);
        let options = if seed % 4 == 0 { options.max_moves(5) } else { options };
        let held = locked_but(&instance, &drained);
        let plan = mapping.rebalance(topology, &options);
        let by_name = mapping.rebalance(&free.topology, &options.hold(&held));
        assert_eq!(plan, by_name);
        let Ok(plan) = plan else { return };
        assert!(plan.held().eq(held.iter().copied()));
        if let Err(error) = plan.verify(mapping, topology) {
            panic!("{error}");
        }
        holding += u32::from(!held.is_empty());
    });
    assert_if_deep!(holding > 500, "{holding}");
}

#[test]
fn a_decommission_gives_them_nothing() {
    let mut planned = 0;
    for_all(1_000, satisfiable(Size::SMALL), |free, seed| {
        let instance = free.clone().with_put_locked();
        let Instance { topology, mapping, rules, .. } = &instance;
        let leavers = instance.leavers(seed);
        let names: Vec<_> = leavers.services.iter().map(String::as_str).collect();
        let before = mapping.resolve(topology);
        for strategy in [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability] {
            let options = DecommissionOptions::new(*rules).strategy(strategy);
            let options = leavers.bases.iter().cloned().fold(options, DecommissionOptions::bases);
            let plan = mapping.decommission(topology, &names, &options);
            let held = locked_but(&instance, &[]);
            let by_name = mapping.decommission(&free.topology, &names, &options.hold(held));
            let Ok(plan) = plan else {
                assert_eq!(plan, by_name);
                continue;
            };
            let by_name = by_name.unwrap();
            assert!(plan.changes().eq(by_name.changes()));
            by_name.verify(mapping, &free.topology).unwrap();
            let after = mapping.apply(&plan).unwrap();
            for name in locked_but(&instance, &names) {
                assert!(before.managed_bases(name).eq(after.managed_bases(name)), "{name}");
            }
            plan.verify(mapping, topology).unwrap();
            planned += 1;
        }
    });
    assert_if_deep!(planned > 500, "{planned}");
}

#[test]
fn a_bootstrap_gives_them_nothing() {
    let options = BootstrapOptions::new(rules(2, 1));
    let bootstrap =
        |text| PrefixMapping::bootstrap(&topology(text), 1.try_into().unwrap(), &options);
    assert_eq!(
        bootstrap("a=h1.v b=h2.v c=h3.v!locked d=h4.v"),
        bootstrap("a=h1.v b=h2.v c=h3.v!0 d=h4.v")
    );
    assert!(bootstrap("a=h1.v b=h2.v!locked").is_err());
}

#[test]
fn a_check_takes_them_for_sound() {
    let topology = topology("a=h1.v b=h2.v!locked c=h3.v");
    let options = meta0::CheckOptions::new(rules(3, 2));
    assert!(filled(1, &["a", "b", "c"], "").check(&topology, &options).is_clean());
}

#[test]
fn loads_are_balanced_around_them() {
    // Each is to have 12 of the 48 replicas. c keeps its 16, and d gets what a and b have
    // beyond their 12.
    let topology = topology("a=h1.v b=h2.v c=h3.v!locked d=h4.v");
    let before = filled(1, &["a", "b", "c"], "");
    let plan = before.rebalance(&topology, &RebalanceOptions::new(rules(3, 2))).unwrap();
    let after = before.apply(&plan).unwrap();
    assert!(after.count_bases_by_service().eq([("a", 12), ("b", 12), ("c", 16), ("d", 8)]));
}

#[test]
fn a_plan_from_before_the_lock_is_not_verified() {
    let free = topology("a=h1.v b=h2.v c=h3.v");
    let mapping = mapping(0, ": a");
    let plan = mapping.rebalance(&free, &RebalanceOptions::new(rules(2, 1))).unwrap();
    assert_eq!(show(&mapping.apply(&plan).unwrap()), ": a b");
    let locked = free.with_put_locked("c", true).unwrap();
    let refused = plan.verify(&mapping, &locked).unwrap_err();
    assert_eq!(refused, VerifyError::NotHeld { service: "c".to_owned() });
    assert_eq!(
        refused.to_string(),
        "service c is put-locked, but not held by the plan: make a new plan"
    );
}
