//! Pairs the services that a base gains with the nearest ones that it loses.
//!
//! The pairs of one base then never both enter and leave a domain, however the remaining services are
//! paired. So after any of these exchanges, the number of replicas in each domain lies between the
//! numbers before and after all of them. The base keeps each cap that it keeps at both ends. If its
//! number of replicas stays the same, it also survives the loss of the same domains.

use std::cell::OnceCell;

use crate::cluster::{Level, Topology};
use crate::util::TaskIndex;

/// A new service of a base in place of an old one. An addition has no old one, a removal no new one.
#[derive(Debug, Clone, Copy)]
pub(super) struct Exchange {
    pub(super) old: TaskIndex,
    pub(super) new: TaskIndex,
}

/// The distances between services.
#[derive(Debug)]
pub(super) struct Pairing<'a> {
    topology: &'a Topology,
    /// The domains of each place, in 16 bits for each level, the site first. Most plans never ask.
    domains: OnceCell<Vec<u64>>,
    /// The [`Self::shared_levels`] of two services in one domain of the [`Topology::traffic_level`].
    local: u32,
}

impl<'a> Pairing<'a> {
    pub(super) fn new(topology: &'a Topology) -> Self {
        let levels = Level::ALL.into_iter().filter(|&level| level <= topology.traffic_level());
        Self { topology, domains: OnceCell::new(), local: levels.map(|_| 1).sum() }
    }

    /// Takes the pairs that share a site from both lists, the nearest first, and appends them to `pairs`.
    pub(super) fn pair_nearest(
        &self,
        lost: &mut Vec<TaskIndex>,
        gained: &mut Vec<TaskIndex>,
        pairs: &mut Vec<Exchange>,
    ) {
        while !lost.is_empty() && !gained.is_empty() {
            let mut nearest = 0;
            for &new in &*gained {
                for &old in &*lost {
                    nearest = nearest.max(self.shared_levels(old, new));
                }
            }
            if nearest < self.local {
                return;
            }
            gained.retain(|&new| {
                let partner = lost.iter().position(|&old| self.shared_levels(old, new) == nearest);
                if let Some(partner) = partner {
                    pairs.push(Exchange { old: lost.swap_remove(partner), new });
                }
                partner.is_none()
            });
        }
    }

    /// Like [`Self::pair_nearest`], and then empties both lists: into pairs between sites, and into
    /// additions or removals.
    pub(super) fn pair_all(
        &self,
        lost: &mut Vec<TaskIndex>,
        gained: &mut Vec<TaskIndex>,
        pairs: &mut Vec<Exchange>,
    ) {
        self.pair_nearest(lost, gained, pairs);
        while !lost.is_empty() || !gained.is_empty() {
            let old = lost.pop().unwrap_or(TaskIndex::NONE);
            pairs.push(Exchange { old, new: gained.pop().unwrap_or(TaskIndex::NONE) });
        }
    }

    /// Whether a copy between two services stays in its site.
    pub(super) fn is_local(&self, a: TaskIndex, b: TaskIndex) -> bool {
        self.shared_levels(a, b) >= self.local
    }

    /// The number of domains around a service whose loss leaves a `row` without a quorum. All its
    /// services count as up.
    pub(super) fn fatal_domains(&self, row: &[TaskIndex], around: TaskIndex) -> usize {
        let mut sharing = [0; Level::ALL.len() + 1];
        for &id in row {
            sharing[self.shared_levels(id, around) as usize] += 1;
        }
        let mut lost = 0;
        let finest = sharing.iter().rposition(|replicas| {
            lost += replicas;
            2 * lost >= row.len()
        });
        finest.unwrap_or(0)
    }

    /// The number of domains that have both services. An unknown service is in no domain.
    #[inline]
    fn shared_levels(&self, a: TaskIndex, b: TaskIndex) -> u32 {
        let domains = self.domains.get_or_init(|| self.topology.packed_domains());
        match (domains.get(a.index()), domains.get(b.index())) {
            (Some(a), Some(b)) => (a ^ b).leading_zeros() / u16::BITS,
            _ => 0,
        }
    }
}
