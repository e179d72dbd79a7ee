//! The losses that a mapping tolerates, against a simulation of every loss.

use itertools::Itertools;
use meta0::{Base, BootstrapOptions, CheckOptions, Level, PrefixMapping, Topology};

use crate::default_caps;
use crate::figures;
use crate::instance::{Instance, Size, for_all_core, instances, satisfiable};

/// The bases that have no quorum after the loss of some domains, for any choice of these domains.
fn left_without_quorum(
    mapping: &PrefixMapping,
    topology: &Topology,
    level: Level,
    losses: usize,
) -> Vec<Base> {
    let domains = topology.domains(level).len();
    let choices = (0..domains).combinations(losses.min(domains)).collect_vec();
    let survives = |name: &str, lost: &[usize]| {
        let Some(index) = topology.find(name) else { return false };
        let domain = topology.domain_of(level, index).unwrap();
        topology.services()[index.index()].is_up() && !lost.contains(&domain)
    };

    let mut stopped = Vec::new();
    for (base, row) in &mapping.resolve(topology) {
        let peers = row.unique().collect_vec();
        let has_quorum = |lost: &Vec<usize>| {
            peers.iter().filter(|name| survives(name, lost)).count() > peers.len() / 2
        };
        if !choices.iter().all(has_quorum) {
            stopped.push(base);
        }
    }
    stopped
}

#[test]
fn bases_at_risk_are_those_that_some_loss_stops() {
    for_all_core(300, satisfiable(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        let report = mapping.check(&topology, &CheckOptions::new(rules));
        for (level, losses) in Level::ALL.into_iter().cartesian_product(0..=3) {
            let at_risk = mapping.bases_at_risk(&topology, level, losses).collect_vec();
            let wanted = left_without_quorum(&mapping, &topology, level, losses as usize);
            assert_eq!(at_risk, wanted, "{losses} of {level}");
            let is_tolerated = report.tolerated(level).is_some_and(|most| losses <= most);
            assert_eq!(at_risk.is_empty(), is_tolerated, "{losses} of {level}");
        }
    });
}

#[test]
fn a_bootstrap_survives_the_losses_that_its_rules_tolerate() {
    let mut bootstrapped = 0;
    for_all_core(1_000, instances(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        for (level, losses) in Level::ALL.into_iter().cartesian_product(1..=2) {
            let Some(rules) = default_caps::tolerating(rules, level, losses) else {
                assert!(losses > rules.replicas() - rules.quorum());
                continue;
            };
            let options = BootstrapOptions::new(rules);
            let Ok(mapping) = PrefixMapping::bootstrap(&topology, mapping.digits(), &options)
            else {
                continue;
            };
            let at_risk = mapping.bases_at_risk(&topology, level, losses.into()).count();
            assert_eq!(at_risk, 0, "{losses} of {level}, by {rules}");
            bootstrapped += 1;
        }
    });
    figures::coverage("bootstrapped", bootstrapped);
}
