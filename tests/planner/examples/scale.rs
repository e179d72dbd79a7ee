//! Plans stay minimal and valid on large clusters: those of the benches, and one with the maximum
//! number of services.

use meta0::parts::ServiceIndex;
use meta0::{
    BootstrapOptions, CheckOptions, Plan, PrefixMapping, RebalanceError, RebalanceOptions, Rules,
    Service, Topology,
};

use crate::depth;
use crate::notation::{decommissioning, digits, filled, rebalancing, rules};

#[expect(dead_code, reason = "the benches have more clusters")]
#[path = "../../../benches/case/cluster.rs"]
mod cluster;

/// Plans a rebalance, and asserts that the plan is minimal and leaves no work undone.
#[track_caller]
fn minimal_plan(mapping: &PrefixMapping, topology: &Topology, options: &RebalanceOptions) -> Plan {
    let plan = mapping.rebalance(topology, options).unwrap();
    assert!(plan.is_minimal());
    assert_eq!(plan.shortfall(), None);
    plan
}

fn is_clean(mapping: &PrefixMapping, topology: &Topology, rules: Rules) -> bool {
    mapping.check(topology, &CheckOptions::new(rules)).is_clean()
}

#[test]
fn a_mapping_that_ignores_uneven_sites_gets_one_replica_in_each_site() {
    for (step, moves) in [(1, 109_228), (3, 109_226)].into_iter().take(depth::pick(1, 2)) {
        let topology = cluster::uneven_sites();
        let mapping = cluster::slices(&topology, 3, step);
        let rules = rules(3, 4);
        let plan = minimal_plan(&mapping, &topology, &rebalancing(rules));
        assert_eq!(plan.moves(), moves);
        assert!(is_clean(&mapping.apply(&plan).unwrap(), &topology, rules));
    }
}

#[test]
fn thousands_of_short_chains_take_two_moves_each() {
    let (topology, mapping) = cluster::short_chains();
    let plan = minimal_plan(&mapping, &topology, &rebalancing(rules(2, 2)));
    assert_eq!(plan.moves(), 2 * 10_922);
}

#[test]
fn a_line_of_hosts_moves_each_base_once() {
    let (topology, mapping, old_volumes) = cluster::line(6);
    let options = rebalancing(rules(5, 2)).drain(old_volumes);
    let plan = minimal_plan(&mapping, &topology, &options);
    assert_eq!(plan.moves(), 65_536);
    assert_eq!(plan.moved_bases(), 65_536);
}

/// A cluster with the maximum number of services, of which `rack1` has 8,192.
fn largest_cluster() -> Topology {
    let service = |index: usize| {
        let location = format!("rack{}.host{}.disk{index}", index % 8, index / 16);
        Service::new(format!("{index:05}"), location.parse().unwrap())
    };
    Topology::new((0..ServiceIndex::LIMIT).map(service)).unwrap()
}

#[test]
fn all_operations_work_with_the_maximum_number_of_services() {
    let topology = largest_cluster();
    let drained = topology.drained_named(["rack1"]).unwrap();
    let rules = rules(3, 1);
    for digits in depth::pick(vec![1], vec![0, 1, 4]).into_iter().map(digits) {
        let options = BootstrapOptions::new(rules);
        let mapping = PrefixMapping::bootstrap(&topology, digits, &options).unwrap();
        assert!(is_clean(&mapping, &topology, rules));

        let options = rebalancing(rules).drain(["rack1"]);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let after = mapping.apply(&plan).unwrap();
        assert!(plan.is_minimal());
        assert!(is_clean(&after, &drained, rules));
        assert_eq!(mapping.diff(&after, None).unwrap().moves(), plan.moves());

        let options = decommissioning(rules);
        let plan = mapping.decommission(&topology, &["rack1"], &options).unwrap();
        assert!(is_clean(&mapping.apply(&plan).unwrap(), &drained, rules));
    }
}

#[test]
fn a_mapping_may_have_the_maximum_number_of_services() {
    let topology = largest_cluster();
    let names: Vec<_> = topology.services().iter().map(Service::address).collect();
    let on_all =
        PrefixMapping::from_rows(digits(3), digits(3).bases().zip(names.chunks(32))).unwrap();
    assert_eq!(on_all.resolve(&topology), on_all);

    let last_names = names.chunks(32).map(|row| row.last());
    let on_last = PrefixMapping::from_rows(digits(3), digits(3).bases().zip(last_names)).unwrap();
    let plan = on_all.diff(&on_last, None).unwrap();
    assert_eq!(plan.moves(), 0);
    assert_eq!(plan.removals(), 65_535 - 2_048);
    assert_eq!(on_all.apply(&plan).unwrap(), on_last);
    assert_eq!(on_last.apply(&plan.inverse()).unwrap(), on_all);
}

#[test]
fn one_name_more_than_the_maximum_is_refused() {
    let on_unknown = filled(0, &["unknown"], "");
    let result = on_unknown.rebalance(&largest_cluster(), &rebalancing(rules(3, 1)));
    assert_eq!(result.err(), Some(RebalanceError::TooManyNames { count: ServiceIndex::LIMIT + 1 }));
}
