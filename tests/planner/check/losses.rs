//! What may be lost, against losing it: every choice of domains, base by base.

use std::collections::BTreeSet;

use itertools::Itertools;
use meta0::{Base, BootstrapOptions, CheckOptions, Level, PrefixMapping, Topology};

use crate::instance::{Instance, Size, for_all, instances, satisfiable};

/// The bases that have no quorum where the services of some domains are gone, for the worst
/// choice of them for each base.
fn left_without_quorum(
    mapping: &PrefixMapping,
    topology: &Topology,
    level: Level,
    losses: usize,
) -> Vec<Base> {
    let domains: BTreeSet<_> = (0..topology.domains(level).len()).collect();
    let choices = domains.iter().combinations(losses.min(domains.len())).collect_vec();
    let has_quorum = |base: Base, lost: &[&usize]| {
        let peer = |name| topology.find(name).ok_or(name);
        let peers: BTreeSet<_> = mapping.services_of(base).map(peer).collect();
        let stays = |peer: &&Result<_, _>| {
            peer.is_ok_and(|service: meta0::parts::ServiceIndex| {
                topology.services()[service.index()].is_up()
                    && !lost.contains(&&topology.domain_of(level, service).unwrap())
            })
        };
        peers.iter().filter(stays).count() > peers.len() / 2
    };
    let bases = mapping.digits().bases();
    bases.filter(|&base| choices.iter().any(|lost| !has_quorum(base, lost))).collect()
}

#[test]
fn bases_at_risk_are_those_that_some_loss_stops() {
    for_all(300, satisfiable(Size::SMALL), |instance, _| {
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
fn rules_that_tolerate_losses_make_mappings_that_do() {
    let mut made = 0;
    for_all(1_000, instances(Size::SMALL), |instance, _| {
        let Instance { topology, mapping, rules, .. } = instance;
        for (level, losses) in Level::ALL.into_iter().cartesian_product(1..=2) {
            let Ok(rules) = rules.tolerating(level, losses) else {
                assert!(losses > rules.replicas() - rules.quorum());
                continue;
            };
            let options = BootstrapOptions::new(rules);
            let Ok(mapping) = PrefixMapping::bootstrap(&topology, mapping.digits(), &options)
            else {
                continue;
            };
            let left = mapping.bases_at_risk(&topology, level, losses.into()).count();
            assert_eq!(left, 0, "{losses} of {level}, by {rules}");
            made += 1;
        }
    });
    assert_if_deep!(made > 200, "{made}");
}

/// No larger cap will do for one loss: a base with one replica more in a domain stops with it.
#[test]
fn rules_that_tolerate_one_loss_ask_for_no_more() {
    for replicas in 3..=9 {
        let rules = meta0::Rules::new(replicas).unwrap().tolerating(Level::Rack, 1).unwrap();
        let stay = replicas - (rules.cap(Level::Rack) + 1);
        assert!(stay < rules.quorum(), "{rules}");
    }
}
