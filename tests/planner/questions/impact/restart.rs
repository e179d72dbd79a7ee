//! `rolling_restart` keeps every quorum, in few rounds. The recount checks each round, and a search
//! finds the fewest rounds for small clusters.

use itertools::Itertools;
use meta0::questions::{DomainsLost, Harm, RollingRestart};
use meta0::{Level, Service};

use super::hurt_bases;
use crate::figures;
use crate::instance::{Instance, Size, for_all, instances};

/// The maximum number of domains for which [`fewest_rounds`] is run.
const MAX_SEARCHED_DOMAINS: usize = 7;

#[test]
fn every_round_of_a_restart_keeps_every_quorum() {
    // A schedule needn't be the shortest. This is the sum of the excess over all cases.
    let mut extra_rounds = 0;
    for_all(400, instances(Size::SMALL), |instance, seed| {
        let Instance { topology, mapping, .. } = &instance;
        let level = [Level::Host, Level::Volume, Level::Rack][usize::try_from(seed % 3).unwrap()];
        let services = if seed % 4 == 0 {
            instance.some_services()
        } else {
            topology.services().iter().map(Service::address).collect()
        };
        let indices = services.iter().map(|name| topology.find(name).unwrap()).collect_vec();
        let restart = mapping.rolling_restart(topology, &indices, level);

        let recount = Recount::new(&instance, level, services);
        assert_no_round_stops_a_base(&restart, &recount);
        assert_each_unscheduled_domain_stops_bases(&restart, &recount);
        assert_each_domain_is_listed_once(&restart, &recount);

        let rounds = restart.rounds().len();
        assert!(restart.at_least <= rounds);
        let scheduled = restart.rounds().flatten().collect_vec();
        if scheduled.len() <= MAX_SEARCHED_DOMAINS {
            let fewest = fewest_rounds(&scheduled, &recount);
            assert!((restart.at_least..=rounds).contains(&fewest), "{fewest}: {restart}");
            extra_rounds += rounds - fewest;
        }
    });
    figures::quality("extra rounds", extra_rounds);
}

fn assert_no_round_stops_a_base(restart: &RollingRestart, recount: &Recount<'_>) {
    for round in restart.rounds() {
        let domains = round.collect_vec();
        assert!(!domains.is_empty());
        assert_eq!(recount.stopped_by(&domains), 0, "{restart}");
    }
}

fn assert_each_unscheduled_domain_stops_bases(restart: &RollingRestart, recount: &Recount<'_>) {
    for unscheduled in &restart.never {
        let stopped = recount.stopped_by(&unscheduled.domains().collect_vec());
        assert_eq!(u32::try_from(stopped).unwrap(), unscheduled.hurt());
        assert!(stopped > 0);
    }
}

/// Each domain with a service to restart is in one round, or is listed as impossible to restart.
fn assert_each_domain_is_listed_once(restart: &RollingRestart, recount: &Recount<'_>) {
    let scheduled = restart.rounds().flatten();
    let unscheduled = restart.never.iter().flat_map(DomainsLost::domains);
    let listed = scheduled.chain(unscheduled).sorted().collect_vec();
    let domains = recount.services.iter().map(|service| recount.domain_of(service));
    assert_eq!(listed, domains.sorted().dedup().collect_vec());
}

/// Counts the bases that lose their quorum while domains restart.
struct Recount<'a> {
    instance: &'a Instance,
    level: Level,
    /// The services to restart. The other services of their domains stay up.
    services: Vec<&'a str>,
    /// The number of bases that have no quorum before the restart.
    stopped_already: usize,
}

impl<'a> Recount<'a> {
    fn new(instance: &'a Instance, level: Level, services: Vec<&'a str>) -> Self {
        let Instance { topology, mapping, .. } = instance;
        let stopped_already = hurt_bases(mapping, topology, &[], Harm::WithoutQuorum).len();
        Self { instance, level, services, stopped_already }
    }

    fn domain_of(&self, service: &str) -> &'a str {
        let topology = &self.instance.topology;
        let index = topology.domain_of(self.level, topology.find(service).unwrap()).unwrap();
        topology.domains(self.level)[index].name()
    }

    /// The number of bases that lose their quorum if these domains restart together.
    fn stopped_by(&self, domains: &[&str]) -> usize {
        let Instance { topology, mapping, .. } = self.instance;
        let mut down = self.services.clone();
        down.retain(|service| domains.contains(&self.domain_of(service)));
        hurt_bases(mapping, topology, &down, Harm::WithoutQuorum).len() - self.stopped_already
    }
}

/// The fewest rounds in which some domains can restart. Every set of domains is tried as a round.
fn fewest_rounds(domains: &[&str], recount: &Recount<'_>) -> usize {
    // A set is a number whose bit `index` stands for `domains[index]`.
    let set_count = 1_usize << domains.len();
    let mut is_safe = Vec::new();
    for set in 0..set_count {
        let indices = (0..domains.len()).filter(|index| set & (1 << index) != 0);
        let members = indices.map(|index| domains[index]).collect_vec();
        is_safe.push(recount.stopped_by(&members) == 0);
    }

    // A set needs one round for a safe subset, and the fewest rounds for the rest.
    let mut fewest = vec![0; set_count];
    for set in 1..set_count {
        let subsets = (1..=set).filter(|subset| subset & !set == 0);
        let safe_subsets = subsets.filter(|&subset| is_safe[subset]);
        fewest[set] = safe_subsets.map(|subset| 1 + fewest[set & !subset]).min().unwrap();
    }
    fewest[set_count - 1]
}
