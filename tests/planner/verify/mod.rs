//! Tests `Plan::verify`. It has to accept every plan of the planner, which this file checks on
//! random instances, and to refuse every plan with a false claim, which the submodules check.

mod certificate;
mod edited;
pub(crate) mod forged;

pub(crate) use certificate::Cases;

use meta0::plans::Verified;
use meta0::{Level, Plan, PrefixMapping, Strategy};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{self, digits, rebalancing, topology};
use crate::{figures, judge};

/// Verifies a plan, and panics unless the result has the moves and the bound of the plan.
#[track_caller]
fn assert_verifies(instance: &Instance, plan: &Plan) -> Verified {
    let verified = plan.verify(&instance.mapping, &instance.topology).unwrap();
    assert_eq!(verified.moves(), plan.moves());
    // A decommission without a certificate makes only the moves that it has to make in any case.
    let lower_bound = plan.lower_bound().unwrap_or(plan.moves());
    assert_eq!(verified.lower_bound(), Some(lower_bound));
    verified
}

#[test]
fn a_rebalance_verifies_as_minimal_and_clean() {
    for size in [Size::TINY, Size::SMALL, Size::MIDDLE] {
        for_all(1_400, satisfiable(size).mostly_default(), |instance, _| {
            let options = rebalancing(instance.rules).tolerance(instance.tolerance);
            let plan = instance.mapping.rebalance(&instance.topology, &options).unwrap();
            let verified = assert_verifies(&instance, &plan);
            assert!(verified.is_minimal());
            assert!(verified.report().unwrap().is_clean());
        });
    }
}

#[test]
fn a_rebalance_with_holds_drains_or_limits_verifies() {
    let mut planned = 0;
    for_all(6_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        let services = instance.some_services();
        let (held, drained) = services.split_at(services.len() / 2);
        let mut options = rebalancing(*rules).tolerance(*tolerance).hold(held).drain(drained);
        if seed % 2 == 0 {
            options = options.hold_bases(instance.some_bases());
        }

        let Ok(plan) = mapping.rebalance(topology, &options) else { return };
        assert!(assert_verifies(&instance, &plan).is_minimal());
        planned += 1;

        let limited = options.max_moves(plan.moves() / 2).max_moves_per_base(1);
        let plan = mapping.rebalance(topology, &limited).unwrap();
        assert_verifies(&instance, &plan);
    });
    figures::coverage("planned", planned);
}

#[test]
fn a_decommission_verifies_as_minimal_with_every_strategy() {
    let mut planned = 0;
    for_all(6_000, satisfiable(Size::SMALL).mostly_default(), |instance, seed| {
        let Instance { topology, mapping, tolerance, .. } = &instance;
        let leavers = instance.leavers(seed);
        let options = leavers.options(instance.rules).tolerance(*tolerance);
        for strategy in [Strategy::Optimal, Strategy::FewestBases, Strategy::MostAvailability] {
            let options = options.clone().strategy(strategy);
            let Ok(plan) = mapping.decommission(topology, &leavers.services, &options) else {
                continue;
            };
            assert!(assert_verifies(&instance, &plan).is_minimal());
            let is_flow = strategy == Strategy::Optimal || judge::lacks_room(&plan);
            assert_eq!(plan.certificate().is_some(), is_flow);
            planned += 1;
        }
    });
    figures::coverage("planned", planned);
}

/// Every base has two replicas in one rack. A planner that took a cap of 2 for a cap of 1 would
/// move all bases.
#[test]
fn the_planner_uses_the_whole_cap_of_a_rack() {
    let services = "a=s.r1.h1.v b=s.r1.h2.v c=s.r2.h3.v d=s.r2.h4.v e=s.r3.h5.v f=s.r3.h6.v";
    let cluster = topology(services);
    let before = two_replicas_in_a_rack();
    let with_rack_cap = |cap| rebalancing(notation::rules(3, 1).at_most(Level::Rack, cap).unwrap());
    assert!(before.rebalance(&cluster, &with_rack_cap(2)).unwrap().is_empty());
    assert!(before.rebalance(&cluster, &with_rack_cap(1)).unwrap().moves() > 100);

    let grown = topology(&format!("{services} g=s.r3.h7.v"));
    let plan = before.rebalance(&grown, &with_rack_cap(2)).unwrap();
    // The share of the new service, 256 * 3 / 7, is 109 and a fraction.
    assert_eq!(plan.moves(), 109);
    assert!(plan.is_minimal());
}

/// 256 bases, each with two replicas in one of the racks `a b`, `c d` and `e f`. All loads are 128.
fn two_replicas_in_a_rack() -> PrefixMapping {
    let rows = [["a", "b", "c"], ["d", "e", "f"], ["c", "d", "e"], ["a", "b", "f"]];
    let mut mapping = PrefixMapping::new(digits(2));
    for base in mapping.digits().bases() {
        mapping.assign_services(base, rows[base.index() % rows.len()]).unwrap();
    }
    mapping
}
