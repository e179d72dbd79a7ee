//! Recognizes plain bases with more replicas than the counters of a [`PlainCounts`](super::plain::PlainCounts)
//! hold.
//!
//! The replicas are counted by domain, from the coarsest level to the first one that keeps all of
//! them apart.

use super::tolerated::Tolerated;
use crate::cluster::{Level, Rules, ServiceIndex, Topology};
use crate::util::MappingIndex;

/// Tests one base after another.
pub(super) struct WideBases {
    replicas: usize,
    /// The number of replicas beyond the quorum.
    spare: u32,
    /// By level.
    caps: [u32; 4],
    /// For each name with an available service, its domain at each level.
    domains: Vec<Option<[usize; 4]>>,
    /// The number of replicas in each domain of a level. All are 0 between two bases.
    sizes: Vec<u32>,
}

/// How close together the replicas of a base are at one level.
#[derive(Debug, Clone, Copy)]
struct Crowding {
    /// The number of replicas in the fullest domain.
    fullest: u32,
    /// The number of replicas that are not the first of their domain.
    repeats: u32,
}

impl Crowding {
    /// An upper bound on the replicas in any `domains` domains. No domain has more than the
    /// fullest, and each has only one replica that is no repeat.
    fn max_replicas_in(self, domains: u32) -> u32 {
        (domains * self.fullest).min(domains + self.repeats)
    }
}

impl WideBases {
    /// `services` has the service of each name.
    pub(super) fn new(
        topology: &Topology,
        rules: Rules,
        services: &[Option<ServiceIndex>],
    ) -> Self {
        let domains_if_available = |service: &Option<ServiceIndex>| {
            let service = service.filter(|&service| topology.at(service).is_available())?;
            Some(Level::ALL.map(|level| topology.domain_at(level, service)))
        };
        Self {
            replicas: rules.replicas().into(),
            spare: (rules.replicas() - rules.quorum()).into(),
            caps: Level::ALL.map(|level| rules.stated_cap(level).into()),
            domains: services.iter().map(domains_if_available).collect(),
            sizes: vec![0; topology.services().len()],
        }
    }

    /// Whether a base certainly is valid, and can lose as many domains as the bases before it.
    pub(super) fn is_plain(&mut self, row: &[MappingIndex], tolerated: Tolerated) -> bool {
        let is_unavailable = |name: &MappingIndex| self.domains[name.index()].is_none();
        if row.len() != self.replicas || row.iter().any(is_unavailable) {
            return false;
        }

        let mut crowding = Crowding { fullest: u32::MAX, repeats: 0 };
        for level in 0..Level::ALL.len() {
            // Replicas that are apart at one level are apart at all finer levels.
            if crowding.fullest > 1 {
                crowding = self.crowding(row, level);
            }
            // No base can lose more domains than it has spare replicas.
            let losses = tolerated.0[level].map_or(0, |losses| losses.min(self.spare));
            if crowding.fullest > self.caps[level] || crowding.max_replicas_in(losses) > self.spare
            {
                return false;
            }
        }
        true
    }

    /// Counts the replicas of a base in the domains of the level with this index.
    fn crowding(&mut self, row: &[MappingIndex], level: usize) -> Crowding {
        let domain_of = |name: &MappingIndex| Some(self.domains[name.index()].as_ref()?[level]);
        let domains = row.iter().filter_map(domain_of);

        let mut crowding = Crowding { fullest: 0, repeats: 0 };
        for domain in domains.clone() {
            let size = &mut self.sizes[domain];
            // This runs for each replica, so it has no branch.
            crowding.repeats += u32::from(*size > 0);
            *size += 1;
            crowding.fullest = crowding.fullest.max(*size);
        }

        for domain in domains {
            self.sizes[domain] = 0;
        }
        crowding
    }
}
