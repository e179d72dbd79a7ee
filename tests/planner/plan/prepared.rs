//! Plans from a prepared mapping are those that a rebalance makes.

use meta0::{BootstrapOptions, Level, PrefixMapping, RebalanceOptions, Rules, Topology};

use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{digits, topology};

/// What a topology could come to: each domain drained, or down.
fn what_ifs(topology: &Topology) -> impl Iterator<Item = Topology> {
    let domains = Level::ALL.into_iter().flat_map(|level| topology.domains(level));
    let sets = domains.map(|domain| topology.members(domain)).chain([&[][..]]);
    sets.flat_map(|set| [topology.drained(set), topology.with_down(set)])
}

#[test]
fn plans_from_a_prepared_mapping_are_the_same() {
    let mut planned = 0;
    for_all(300, satisfiable(Size::SMALL).every(10, Size::MIDDLE), |instance, seed| {
        let Instance { topology, rules, tolerance, .. } = &instance;
        // Half of them name some services by their ids.
        let mapping = &instance.mapping;
        let mapping = if seed % 2 == 0 { mapping.resolve(topology) } else { mapping.clone() };
        let prepared = mapping.prepare(topology, *rules);
        let options = RebalanceOptions::new(*rules).tolerance(*tolerance);
        let held = options.clone().hold(instance.some_services());
        let others = RebalanceOptions::new(Rules::new(2).unwrap());
        for topology in what_ifs(topology) {
            for options in [&options, &held, &others] {
                let plan = mapping.rebalance(&topology, options);
                assert_eq!(prepared.rebalance(&topology, options), plan);
                planned += usize::from(plan.is_ok_and(|plan| !plan.is_empty()));
            }
        }
    });
    assert_if_deep!(planned > 10_000, "{planned}");
}

/// A prepared mapping looks only at the bases of the services that have changed.
#[test]
fn a_prepared_mapping_finds_all_bases_of_a_changed_service() {
    let cluster = topology("a=h1.d b=h2.d c=h3.d d=h4.d e=h5.d");
    let rules = Rules::new(3).unwrap();
    let bootstrap = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&cluster, digits(2), &bootstrap).unwrap();
    let prepared = mapping.prepare(&cluster, rules);
    let options = RebalanceOptions::new(rules);
    for changed in what_ifs(&cluster) {
        assert_eq!(prepared.rebalance(&changed, &options), mapping.rebalance(&changed, &options));
    }
}
