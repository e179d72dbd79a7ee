//! The bare caps of single domains, and their floors.

use std::collections::BTreeMap;

use meta0::{Digits, Level, Rules, Service, Topology};

use crate::bands::{self, Exact, Kept};
use crate::domains;

/// By level, and by the index of a domain in the topology. Both are empty unless a limit has loosened a cap.
#[derive(Debug, Default)]
pub(crate) struct Floors {
    pub(crate) caps: BTreeMap<(Level, usize), usize>,
    pub(crate) floors: BTreeMap<(Level, usize), usize>,
}

impl Floors {
    /// Drained services must be unavailable.
    pub(crate) fn new(topology: &Topology, digits: Digits, rules: Rules, kept: &Kept) -> Self {
        let mut found = Self::default();
        let bare = kept.bare_caps(topology, digits.count(), rules);
        if bare.is_empty() || kept.drops_floors {
            return found;
        }
        let Some(shares) = bands::shares_keeping(topology, digits, rules, kept) else {
            return found;
        };
        for (level, cap) in bare {
            let full = Exact::whole(cap * digits.count());
            let services =
                |domain| topology.members(domain).iter().map(|&at| topology.service(at).unwrap());
            let share = |domain| -> Exact {
                services(domain).filter_map(|service| shares.get(service.address())).copied().sum()
            };
            let is_free =
                |service: &Service| domains::is_available(service) && !kept.holds(service);
            let has_excess = topology.domains(level).iter().any(|domain| share(domain) > full);
            for (index, domain) in topology.domains(level).iter().enumerate() {
                if share(domain) <= full {
                    found.caps.insert((level, index), cap);
                }
                if has_excess && share(domain) >= full && services(domain).any(is_free) {
                    found.floors.insert((level, index), cap);
                }
            }
        }
        found
    }

    /// Whether a base on these services has too many replicas in a domain that keeps its bare cap.
    pub(crate) fn is_exceeded(&self, services: &[&Service], topology: &Topology) -> bool {
        self.caps.iter().any(|(&domain, &cap)| count(services, domain, topology) > cap)
    }

    /// Whether it has too few in a domain with a floor.
    pub(crate) fn is_missed(&self, services: &[&Service], topology: &Topology) -> bool {
        self.floors.iter().any(|(&domain, &floor)| count(services, domain, topology) < floor)
    }
}

fn count(services: &[&Service], (level, index): (Level, usize), topology: &Topology) -> usize {
    let member = topology.members(&topology.domains(level)[index])[0];
    domains::count_near(services, topology.service(member).unwrap(), level)
}
