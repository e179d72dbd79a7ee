//! Recognizes plain bases with more replicas than the counters of the [tally](super::tally) hold.
//!
//! The replicas are counted by domain, from the coarsest level to the first one that keeps all of them
//! apart. Let the fullest domain of a level have `most`, and let `repeats` replicas not be the first of
//! their domain. Then `k` domains have at most `k * most` replicas, and at most `k + repeats`.

use super::lost::Tolerated;
use crate::cluster::{Level, Rules, ServiceIndex, Topology};
use crate::util::Name;

pub(super) struct WideBases {
    replicas: usize,
    /// The number of replicas beyond the quorum.
    spare: u32,
    caps: [u32; 4],
    /// For each name with an available service, its domain at each level.
    domains: Vec<Option<[usize; 4]>>,
    /// The number of replicas in each domain of a level. All are 0 between two bases.
    sizes: Vec<u32>,
}

impl WideBases {
    /// `services` has the service of each name.
    pub(super) fn new(
        topology: &Topology,
        rules: Rules,
        services: &[Option<ServiceIndex>],
    ) -> Self {
        let domains = |service: &Option<ServiceIndex>| {
            let service = service.filter(|&it| topology.at(it).is_available())?;
            Some(Level::ALL.map(|level| topology.domain_at(level, service)))
        };
        Self {
            replicas: rules.replicas().into(),
            spare: (rules.replicas() - rules.quorum()).into(),
            caps: Level::ALL.map(|level| rules.cap(level).into()),
            domains: services.iter().map(domains).collect(),
            sizes: vec![0; topology.services().len()],
        }
    }

    /// Whether a base certainly is valid, and can lose as many domains as the bases before it.
    pub(super) fn is_plain(&mut self, row: &[Name], tolerated: Tolerated) -> bool {
        if row.len() != self.replicas || row.iter().any(|name| self.domains[name.index()].is_none())
        {
            return false;
        }
        let (mut most, mut repeats) = (u32::MAX, 0);
        (0..Level::ALL.len()).all(|level| {
            if most > 1 {
                (most, repeats) = self.count(row, level);
            }
            let losses = tolerated.0[level].map_or(0, |losses| losses.min(self.spare));
            most <= self.caps[level] && (losses * most).min(losses + repeats) <= self.spare
        })
    }

    /// Returns `most` and `repeats` for a level.
    fn count(&mut self, row: &[Name], level: usize) -> (u32, u32) {
        let domains =
            row.iter().filter_map(|name| Some(self.domains[name.index()].as_ref()?[level]));
        let (mut most, mut repeats) = (0, 0);
        for domain in domains.clone() {
            let size = &mut self.sizes[domain];
            repeats += u32::from(*size > 0);
            *size += 1;
            most = most.max(*size);
        }
        domains.for_each(|domain| self.sizes[domain] = 0);
        (most, repeats)
    }
}
