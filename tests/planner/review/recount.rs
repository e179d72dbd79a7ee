//! Counts the bases that a loss harms, from nothing but the rows of a mapping and the locations.

use std::collections::BTreeSet;

use itertools::{Itertools, iproduct};
use meta0::questions::Harm;
use meta0::review::Review;
use meta0::{Base, Level, PrefixMapping, Service, Topology};

/// The levels, from the coarsest to the finest.
pub(super) const LEVELS: [Level; 4] = [Level::Site, Level::Rack, Level::Host, Level::Volume];

/// A kind of loss: any domain of a level fails, and stops or destroys bases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Loss {
    pub(super) level: Level,
    pub(super) harm: Harm,
}

impl Loss {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        iproduct!(LEVELS, [Harm::WithoutQuorum, Harm::Dead])
            .map(|(level, harm)| Self { level, harm })
    }
}

/// The number of tokens in the name of a domain of a level.
pub(super) fn depth_of(level: Level) -> usize {
    1 + LEVELS.iter().position(|&other| other == level).unwrap()
}

/// The location of each replica of each base. Services that are down count as up.
pub(super) struct Replicas(Vec<Vec<Vec<String>>>);

impl Replicas {
    pub(super) fn new(mapping: &PrefixMapping, topology: &Topology) -> Self {
        let location =
            |name| service(topology, name).location().tokens().map(String::from).collect();
        let rows = mapping.iter().map(|(_, row)| row.map(location).collect_vec());
        Self(rows.filter(|row| !row.is_empty()).collect())
    }

    pub(super) fn after(review: &Review) -> Self {
        Self::new(&review.after, &review.topology)
    }

    /// The domains of a level that have replicas.
    fn domains(&self, level: Level) -> BTreeSet<&[String]> {
        self.0.iter().flatten().map(|location| &location[..depth_of(level)]).collect()
    }

    pub(super) fn domain_count(&self, level: Level) -> usize {
        self.domains(level).len()
    }

    fn harmed(&self, harm: Harm, lost: &[&[String]]) -> u64 {
        let is_left =
            |location: &&Vec<String>| !lost.iter().any(|domain| location.starts_with(domain));
        let is_harmed = |row: &&Vec<Vec<String>>| {
            let left = row.iter().filter(is_left).count();
            if harm == Harm::Dead { left == 0 } else { left <= row.len() / 2 }
        };
        self.0.iter().filter(is_harmed).count() as u64
    }

    /// The number of bases that the loss of a named domain harms.
    pub(super) fn harmed_by(&self, harm: Harm, domain: &str) -> u64 {
        self.harmed(harm, &[&domain.split('.').map(String::from).collect_vec()])
    }

    /// The number of bases that the worst loss of `count` domains harms.
    pub(super) fn worst_of(&self, loss: Loss, count: usize) -> u64 {
        let domains = self.domains(loss.level);
        let losses = domains.iter().copied().combinations(count.min(domains.len()));
        losses.map(|lost| self.harmed(loss.harm, &lost)).max().unwrap_or(0)
    }

    pub(super) fn worst(&self, loss: Loss) -> u64 {
        self.worst_of(loss, 1)
    }

    /// The number of bases that have all their replicas in one domain of a level.
    pub(super) fn confined(&self, level: Level) -> u64 {
        self.domains(level).into_iter().map(|domain| self.harmed(Harm::Dead, &[domain])).sum()
    }

    /// The kinds of loss whose worst case harms more bases than in another state.
    pub(super) fn grown_since(&self, other: &Self) -> Vec<Loss> {
        Loss::all().filter(|&loss| self.worst(loss) > other.worst(loss)).collect()
    }
}

fn service<'a>(topology: &'a Topology, address: &str) -> &'a Service {
    topology.services().iter().find(|service| service.address() == address).unwrap()
}

pub(super) fn is_up(topology: &Topology, address: &str) -> bool {
    service(topology, address).is_up()
}

/// The bases that a plan gives new replicas, although they have no quorum to copy from.
#[derive(Debug, Default)]
pub(super) struct Restores {
    /// No replica is up, so these bases start empty.
    pub(super) from_nothing: BTreeSet<Base>,
    /// The replicas that are up may lack the latest writes.
    pub(super) from_minority: BTreeSet<Base>,
}

impl Restores {
    pub(super) fn new(before: &PrefixMapping, after: &PrefixMapping, topology: &Topology) -> Self {
        let mut restores = Self::default();
        for (base, row) in before {
            let row = row.collect_vec();
            let has_new_replica = after.services_of(base).any(|name| !row.contains(&name));
            if row.is_empty() || !has_new_replica {
                continue;
            }
            let up = row.iter().filter(|name| is_up(topology, name)).count();
            if up == 0 {
                restores.from_nothing.insert(base);
            } else if up <= row.len() / 2 {
                restores.from_minority.insert(base);
            }
        }
        restores
    }
}
