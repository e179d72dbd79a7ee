//! Compares the plans of a prepared mapping with those of a plain rebalance, after each domain
//! of the cluster is drained or goes down.

use meta0::{BootstrapOptions, Level, PrefixMapping, Topology};

use crate::figures;
use crate::instance::{Instance, Size, for_all, satisfiable};
use crate::notation::{self, digits, rebalancing, topology};

/// The topology with each domain drained, with each domain down, and without a change.
fn variants(topology: &Topology) -> Vec<Topology> {
    let mut variants = Vec::new();
    for level in Level::ALL {
        for domain in topology.domains(level) {
            let members = topology.members(domain);
            variants.push(topology.drained(members));
            variants.push(topology.with_down(members));
        }
    }
    variants.push(topology.drained(&[]));
    variants.push(topology.with_down(&[]));
    variants
}

#[test]
fn a_prepared_mapping_gives_the_same_plans_as_a_rebalance() {
    let mut plans_with_changes = 0;
    for_all(300, satisfiable(Size::SMALL).every(10, Size::MIDDLE), |instance, seed| {
        let Instance { topology, mapping, rules, tolerance, .. } = &instance;
        // Half of the mappings keep their service IDs.
        let mapping = if seed % 2 == 0 { mapping.resolve(topology) } else { mapping.clone() };
        let prepared = mapping.prepare(topology, *rules);

        let whole = rebalancing(*rules).tolerance(*tolerance);
        let held = whole.clone().hold(instance.some_services());
        let other_rules = rebalancing(notation::rules(2, 1));
        for variant in variants(topology) {
            for options in [&whole, &held, &other_rules] {
                let plan = mapping.rebalance(&variant, options);
                assert_eq!(prepared.rebalance(&variant, options), plan);
                if plan.is_ok_and(|plan| !plan.is_empty()) {
                    plans_with_changes += 1;
                }
            }
        }
    });
    figures::coverage("plans with changes", plans_with_changes);
}

/// A prepared mapping looks only at the bases of the services that have changed.
#[test]
fn a_prepared_mapping_finds_all_bases_of_a_changed_service() {
    let cluster = topology("a=h1.d b=h2.d c=h3.d d=h4.d e=h5.d");
    let rules = notation::rules(3, 1);
    let bootstrap = BootstrapOptions::new(rules);
    let mapping = PrefixMapping::bootstrap(&cluster, digits(2), &bootstrap).unwrap();
    let prepared = mapping.prepare(&cluster, rules);

    let options = rebalancing(rules);
    for variant in variants(&cluster) {
        assert_eq!(prepared.rebalance(&variant, &options), mapping.rebalance(&variant, &options));
    }
}
