//! Maximum loads: no plan exceeds them, and an error names the smallest maximum that fits.
//!
//! To check such an error, a test raises the maximum loads step by step, until a judge finds room.

use std::assert_matches;
use std::num::NonZeroU32;

use itertools::Itertools;
use meta0::operations::{ReplaceError, ReplaceOptions};
use meta0::plans::VerifyError;
use meta0::reports::Shares;
use meta0::{
    DecommissionError, Digits, Level, Plan, RebalanceError, Rules, Service, Strategy, Tolerance,
    Topology,
};
use serde_json::json;

use super::STRATEGIES;
use crate::bands::{self, Kept};
use crate::instance::{Instance, Size, for_all, instances, satisfiable};
use crate::notation::{
    self, decommissioning, filled, mapping, rebalancing, rules, topology, with_services,
};
use crate::oracle::{self, Restrictions};
use crate::{default_caps, domains, figures, judge};

/// The same topology with no maximum load below `floor`.
fn raised(topology: &Topology, floor: u64) -> Topology {
    let floor = NonZeroU32::new(floor.try_into().unwrap()).unwrap();
    let raise = |service: &Service| {
        let max_load = service.max_load().map(|max_load| max_load.max(floor));
        service.clone().with_max_load(max_load)
    };
    with_services(topology, topology.services().iter().map(raise))
}

/// Panics unless `needed` is the smallest maximum with which the replicas fit.
#[track_caller]
fn assert_smallest(topology: &Topology, needed: u64, fits: impl Fn(&Topology) -> bool) {
    let smallest = (1..=needed).find(|&floor| fits(&raised(topology, floor)));
    assert_eq!(smallest, Some(needed));
}

/// The caps of the domains around each service. With `spread`, they depend on the maximum loads.
fn caps(cluster: &Topology, digits: Digits, rules: Rules, kept: &Kept) -> Vec<[usize; 4]> {
    let caps = judge::Caps::keeping(cluster, digits, rules, [], kept);
    cluster
        .services()
        .iter()
        .map(|service| Level::ALL.map(|level| caps.of(level, service)))
        .collect()
}

/// Whether the replicas also fit under a lower maximum than `needed`. Panics unless `needed` is the
/// smallest, or the limit of `Unsatisfiable::max_load` applies: the lower one has other even caps.
#[track_caller]
fn lower_maximum_fits(
    instance: &Instance,
    Restrictions { held, drained, .. }: Restrictions<'_>,
    needed: u64,
    fits: impl Fn(&Topology) -> bool,
) -> bool {
    let Instance { topology, mapping, rules, tolerance, .. } = instance;
    let fits_under = |floor| fits(&raised(topology, floor));
    assert!(fits_under(needed));
    let Some(lower) = (1..needed).find(|&floor| fits_under(floor)) else { return false };
    let caps_under = |floor| {
        let cluster = domains::drained(&raised(topology, floor), drained.iter().copied());
        let kept = Kept::held(mapping, &cluster, (*rules, *tolerance), held);
        caps(&cluster, mapping.digits(), *rules, &kept)
    };
    assert_ne!(caps_under(lower), caps_under(needed - 1), "{lower} fits too");
    assert!(!fits_under(needed - 1));
    true
}

#[test]
fn shares_that_do_not_fit_name_the_smallest_maximum() {
    let mut refused = 0;
    for_all(600, instances(Size::SMALL).with_max_loads().with_rare(&[14, 28]), |instance, _| {
        let Instance { topology, mapping, rules, .. } = &instance;
        let fits = |cluster: &Topology| bands::shares(cluster, mapping.digits(), *rules).is_some();
        let Err(error) = Shares::new(topology, mapping.digits(), *rules) else {
            assert!(fits(topology));
            return;
        };

        // If a single base has room, only the maximum loads can be the cause.
        assert_eq!(error.max_load.is_some(), bands::has_room(topology, *rules, 1));
        if let Some(needed) = error.max_load {
            assert_smallest(topology, needed, fits);
            refused += 1;
        }
    });
    figures::coverage("refused", refused);
}

#[test]
fn a_refused_rebalance_names_the_smallest_maximum() {
    let mut refused = 0;
    let mut excused = 0;
    for_all(400, satisfiable(Size::SMALL).with_max_loads().with_rare(&[19]), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let held = instance.some_services();
        let held_bases = instance.some_bases();
        let mut drained = instance.other_services();
        drained.retain(|name| !held.contains(name));
        let options = rebalancing(*rules).hold(&held).drain(&drained);
        let options = options.hold_bases(held_bases.clone());

        let plan = mapping.rebalance(topology, &options);
        let Err(RebalanceError::Unsatisfiable(error)) = plan else { return };
        let Some(needed) = error.max_load else { return };

        let restrictions = Restrictions { held: &held, drained: &drained, held_bases: &held_bases };
        let fits = |cluster: &Topology| {
            match oracle::least(mapping, cluster, *rules, *tolerance, restrictions) {
                None => false,
                // The oracle can't judge bases without room. `restricted::fewest_broken` does.
                Some(least) if least.lacks_replacement => {
                    mapping.rebalance(cluster, &options).is_ok()
                }
                Some(least) => !least.overloads,
            }
        };
        excused += usize::from(lower_maximum_fits(&instance, restrictions, needed, fits));
        refused += 1;
    });
    figures::quality("a lower maximum works too", excused);
    figures::coverage("refused", refused);
}

#[test]
fn a_decommission_keeps_the_maximum_loads_or_names_the_smallest_that_fits() {
    let mut planned = 0;
    let mut refused = 0;
    let mut excused = 0;
    for_all(
        500,
        satisfiable(Size::SMALL).with_max_loads().with_rare(&[19, 45]),
        |instance, seed| {
            let Instance { topology, mapping, rules, tolerance, .. } = &instance;
            let leavers = instance.leavers(seed);
            let names = leavers.services.iter().map(String::as_str).collect_vec();
            let bases = leavers.bases.as_deref();
            let drained = if bases.is_none() { &names[..] } else { &[] };
            let restrictions = Restrictions { drained, ..Restrictions::default() };
            let options = leavers.options(*rules).tolerance(*tolerance);
            let fits = |cluster: &Topology| {
                let fits = |rules| {
                    oracle::least_decommission(mapping, cluster, rules, *tolerance, &names, bases)
                        .is_some()
                };
                // A replica that is down exceeds the default caps if it has to.
                let is_repair = judge::has_down(mapping, topology, |name| names.contains(&name));
                fits(*rules) || (is_repair && fits(default_caps::without(topology, *rules)))
            };

            for strategy in STRATEGIES {
                match mapping.decommission(topology, &names, &options.clone().strategy(strategy)) {
                    Ok(plan) => {
                        judge::assert_max_loads_kept(
                            mapping,
                            &mapping.apply(&plan).unwrap(),
                            topology,
                        );
                        planned += usize::from(!plan.is_empty());
                    }
                    // Only the other strategies may fail although there is room.
                    Err(DecommissionError::Stranded { .. }) => {
                        assert_ne!(strategy, Strategy::Optimal);
                        assert!(fits(topology));
                    }
                    Err(DecommissionError::Unsatisfiable(error))
                        if strategy == Strategy::Optimal =>
                    {
                        let Some(needed) = error.max_load else { continue };
                        excused +=
                            usize::from(lower_maximum_fits(&instance, restrictions, needed, fits));
                        refused += 1;
                    }
                    Err(_) => assert!(!fits(topology)),
                }
            }
        },
    );
    figures::quality("a lower maximum works too", excused);
    figures::coverage("planned", planned);
    figures::coverage("refused", refused);
}

/// Up to a maximum of 10, `h0` has an even cap of 3, so each of the six bases needs `b` or `c`.
/// From 11 on, this cap is 2, and each needs both.
#[test]
fn with_spread_a_decommission_names_the_smallest_maximum_although_higher_ones_fail() {
    let topology = topology("a=h1.v0<7 b=h1.v1<7 c=h2.v0<7 d=h0.v0 e=h0.v1 f=h0.v2");
    let row = |base| format!("{base:X}: d e {}", if base < 6 { "a gone" } else { "b c" });
    let mapping = mapping(1, &(0..13).map(row).join(" | "));
    let rules = notation::rules(4, 1).level(Level::Host).spread(true);
    let options = decommissioning(rules).bases(mapping.digits().bases().take(6));
    let plan = |floor| mapping.decommission(&raised(&topology, floor), ["a", "gone"], &options);

    assert_eq!(plan(7).unwrap().shortfall().unwrap().max_load, Some(10));
    let is_complete = |floor: &u64| plan(*floor).is_ok_and(|plan| !judge::lacks_room(&plan));
    assert_eq!((7..=13).filter(is_complete).collect_vec(), [10, 13]);
}

/// Seven bases are missing, and only `c` may receive replicas. Up to a maximum of 7, the only site has
/// a share of at most 16 and an even cap of 1, so the bases of `a` can't get a second replica.
/// From 8 on, this cap is 2, and all 16 bases need `c`.
#[test]
fn with_spread_and_holds_a_rebalance_names_the_smallest_maximum_although_higher_ones_fail() {
    let topology = topology("a=r1.h2.v0 b=r0.h0.v0 c=r0.h1.v0<1");
    let mapping = mapping(1, &(0..9).map(|base| format!("{base:X}: a")).join(" | "));
    let rules = notation::rules(2, 1).spread(true).at_most(Level::Rack, 1).unwrap();
    let options = rebalancing(rules).hold(["a", "b"]);
    let plan = |floor| mapping.rebalance(&raised(&topology, floor), &options);

    let Err(RebalanceError::Unsatisfiable(error)) = plan(1) else { panic!("{:?}", plan(1)) };
    assert_eq!(error.max_load, Some(7));
    assert_eq!((1..=16).filter(|&floor| plan(floor).is_ok()).collect_vec(), [7, 16]);
    assert_eq!([7, 16].map(|floor| plan(floor).unwrap().moves()), [7, 16]);

    let cap_of_site = |floor| {
        let cluster = raised(&topology, floor);
        let kept = Kept::held(&mapping, &cluster, (rules, Tolerance::default()), ["a", "b"]);
        caps(&cluster, mapping.digits(), rules, &kept)[0][Level::Site.index()]
    };
    assert_eq!([7, 8, 16].map(cap_of_site), [1, 2, 2]);
}

#[test]
fn a_limited_plan_keeps_the_maximum_loads_with_and_without_holds() {
    let mut planned = 0;
    for_all(600, satisfiable(Size::SMALL).with_max_loads(), |instance, _| {
        let Instance { topology, mapping, rules, tolerance, picks } = &instance;
        let no_holds = rebalancing(*rules).tolerance(*tolerance);
        let held_services = no_holds.clone().hold(instance.some_services());
        let held_services_and_bases = held_services.clone().hold_bases(instance.some_bases());

        for options in [held_services_and_bases, held_services, no_holds] {
            let total_limit = options.clone().max_moves(picks.max_moves);
            let limit_per_base = options.max_moves_per_base(picks.max_moves_per_base);
            for limited in [total_limit, limit_per_base] {
                let Some(plan) = instance.rebalance(&limited) else { continue };
                judge::assert_max_loads_kept(mapping, &mapping.apply(&plan).unwrap(), topology);
                plan.verify(mapping, topology).unwrap();
                planned += usize::from(!plan.is_empty());
            }
        }
    });
    figures::coverage("planned", planned);
}

/// Without `a`, the shares fit under 6. But `b` is held and empty, so `c` and `d` need 8.
#[test]
fn the_smallest_maximum_counts_held_services_if_the_shares_do_not_fit_either() {
    let topology = topology("a=h1<4 b=h2<4 c=h3<4 d=h4<4");
    let options = rebalancing(notation::rules(1, 1)).drain(["a"]).hold(["b"]);
    let refused = filled(1, &["a"], "").rebalance(&topology, &options);
    let Err(RebalanceError::Unsatisfiable(error)) = refused else { panic!("{refused:?}") };
    assert_eq!(error.max_load, Some(8));
}

/// `d` is held, so no maximum gives the freed replica of base 0 a place.
#[test]
fn a_decommission_names_no_maximum_if_a_replica_has_no_place_anyway() {
    let topology = topology("a=h1 b=h2<1 c=h3 d=h4");
    let before = mapping(1, "0: a b c | 1: a b c | 2: a c d");
    let options = decommissioning(notation::rules(3, 1)).hold(["d"]);
    let refused = before.decommission(&topology, ["a"], &options);
    assert_matches!(refused, Err(DecommissionError::NowhereToGo { .. }));
}

/// `new` has room for one base. Base 1 can go nowhere else, since `c` is on the host of `b`,
/// and `d` is full.
#[test]
fn a_replacement_leaves_room_for_the_replica_that_has_no_other_place() {
    let topology = topology("old=h1.v new=h2.v<1 b=h3.v c=h3.w d=h4.v<15");
    let before = filled(1, &["b", "d"], "0: old d | 1: old b");
    let options = ReplaceOptions::new(rebalancing(rules(2, 2))).only(true);
    let plan = before.replace(&topology, [("old", "new")], &options).unwrap();

    let to_new = plan.changes().filter(|change| change.to == Some("new"));
    assert_eq!(to_new.map(|change| change.base.index()).collect_vec(), [1], "{plan}");
    plan.verify(&before, &topology).unwrap();
}

/// A rebalance would have to place the missing bases, and has no room for them while `idle` is
/// held.
#[test]
fn replacing_only_one_service_needs_room_only_for_its_replicas() {
    let topology = topology("old=h1 new=h2<2 idle=h3");
    let before = mapping(1, "0: old | 1: old");
    let options = ReplaceOptions::new(rebalancing(notation::rules(1, 1)).hold(["idle"]));
    let pairs = [("old", "new")];

    let plan = before.replace(&topology, pairs, &options.clone().only(true)).unwrap();
    assert_eq!(plan.moves(), 2);

    let refused = before.replace(&topology, pairs, &options.only(false));
    assert_matches!(refused, Err(ReplaceError::Rebalance(RebalanceError::Unsatisfiable(_))));
}

#[test]
fn a_plan_that_exceeds_its_maximum_loads_is_not_verified() {
    let topology = topology("a=h1 b=h2<8 c=h3");
    let before = filled(1, &["a"], "");
    let options = decommissioning(notation::rules(1, 1)).strategy(Strategy::FewestBases);
    let plan = before.decommission(&topology, ["a"], &options).unwrap();

    let mut forged = serde_json::to_value(plan).unwrap();
    forged["max_load"]["b"] = json!(7);
    let refused = Plan::from_json(forged.to_string()).unwrap().verify(&before, &topology);
    assert_eq!(refused, Err(VerifyError::Overloaded { service: "b".to_owned() }));
}
