//! Large clusters: those that the benches time, and as many services as fit.

use meta0::parts::ServiceIndex;
use meta0::{
    BootstrapOptions, CheckOptions, DecommissionOptions, Plan, PrefixMapping, RebalanceOptions,
    Rules, Service, Topology,
};

use crate::depth;
use crate::notation;

#[expect(dead_code, reason = "the benches have more clusters")]
#[path = "../../../benches/case/cluster.rs"]
mod cluster;

fn rules(replicas: u16, min_dist: &str) -> Rules {
    Rules::new(replicas).unwrap().min_dist(min_dist.parse().unwrap())
}

/// The plan, which is minimal and leads to a clean mapping.
#[track_caller]
fn plan(mapping: &PrefixMapping, topology: &Topology, options: &RebalanceOptions) -> Plan {
    let plan = mapping.rebalance(topology, options).unwrap();
    assert!(plan.is_minimal());
    assert_eq!(plan.shortfall(), None);
    plan
}

#[test]
fn slices_of_uneven_sites_held_to_one_replica_a_site() {
    for (step, moves) in [(1, 109_228), (3, 109_226)] {
        let topology = cluster::uneven_sites();
        let mapping = cluster::slices(&topology, 3, step);
        let rules = rules(3, "4");
        let plan = plan(&mapping, &topology, &RebalanceOptions::new(rules));
        assert_eq!(plan.moves(), moves);
        let after = mapping.apply(&plan).unwrap();
        assert!(after.check(&topology, &CheckOptions::new(rules)).is_clean());
    }
}

#[test]
fn thousands_of_short_chains() {
    let (topology, mapping) = cluster::short_chains();
    let plan = plan(&mapping, &topology, &RebalanceOptions::new(rules(2, "2")));
    assert_eq!(plan.moves(), 2 * 10_922);
}

#[test]
fn a_line_of_hosts_moves_each_base_once() {
    let (topology, mapping, old) = cluster::line(6);
    let plan = plan(&mapping, &topology, &RebalanceOptions::new(rules(5, "2")).drain(old));
    assert_eq!((plan.moves(), plan.moved_bases()), (65_536, 65_536));
}

/// The maximum number of services, of which `rack1` has 8,192.
fn full() -> Topology {
    let location = |at: usize| format!("rack{}.host{}.disk{at}", at % 8, at / 16);
    let service = |at| Service::new(format!("{at:05}"), location(at).parse().unwrap());
    Topology::new((0..ServiceIndex::LIMIT).map(service)).unwrap()
}

#[test]
fn as_many_services_as_fit_are_planned_for() {
    let (topology, rules) = (full(), rules(3, "1"));
    let drained = topology.drained_named(["rack1"]).unwrap();
    let is_clean = |mapping: &PrefixMapping, topology: &Topology| {
        mapping.check(topology, &CheckOptions::new(rules)).is_clean()
    };
    for digits in depth::pick(vec![1], vec![0, 1, 4]).into_iter().map(notation::digits) {
        let options = BootstrapOptions::new(rules);
        let mapping = PrefixMapping::bootstrap(&topology, digits, &options).unwrap();
        assert!(is_clean(&mapping, &topology));
        let options = RebalanceOptions::new(rules).drain(["rack1"]);
        let plan = mapping.rebalance(&topology, &options).unwrap();
        let after = mapping.apply(&plan).unwrap();
        assert!(plan.is_minimal() && is_clean(&after, &drained));
        assert_eq!(mapping.diff(&after).unwrap().moves(), plan.moves());
        let options = DecommissionOptions::new(rules);
        let plan = mapping.decommission(&topology, &["rack1"], &options).unwrap();
        assert!(is_clean(&mapping.apply(&plan).unwrap(), &drained));
    }
}

#[test]
fn a_base_may_be_on_as_many_services_as_fit() {
    let topology = full();
    let names: Vec<_> = topology.services().iter().map(Service::address).collect();
    let mut all = PrefixMapping::new(notation::digits(1));
    let base = all.digits().base(7).unwrap();
    all.assign_services(base, names.iter().copied()).unwrap();
    assert_eq!(all.resolve(&topology), all);
    let mut last = all.clone();
    last.assign_services(base, names.last().copied()).unwrap();
    let plan = all.diff(&last).unwrap();
    assert_eq!((plan.moves(), plan.removals()), (0, 65_534));
    assert_eq!(all.apply(&plan).unwrap(), last);
    assert_eq!(last.apply(&plan.inverse()).unwrap(), all);
}
