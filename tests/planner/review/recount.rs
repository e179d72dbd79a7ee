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

/// A location or a domain, as its tokens from the site down.
type Tokens = Vec<String>;

fn tokens(location: &str) -> Tokens {
    location.split('.').map(String::from).collect()
}

/// The locations of all replicas of a mapping. Services that are down count as up.
pub(super) struct Replicas {
    /// For each base that has replicas, the location of each replica.
    rows: Vec<Vec<Tokens>>,
}

impl Replicas {
    pub(super) fn new(mapping: &PrefixMapping, topology: &Topology) -> Self {
        let location =
            |name| service(topology, name).location().tokens().map(String::from).collect();
        let rows = mapping.iter().map(|(_, row)| row.map(location).collect_vec());
        Self { rows: rows.filter(|row| !row.is_empty()).collect() }
    }

    /// The replicas after the plan of a review.
    pub(super) fn after(review: &Review) -> Self {
        Self::new(&review.after, &review.topology)
    }

    /// The domains of a level that have replicas.
    fn domains(&self, level: Level) -> BTreeSet<&[String]> {
        self.rows.iter().flatten().map(|location| &location[..depth_of(level)]).collect()
    }

    pub(super) fn domain_count(&self, level: Level) -> usize {
        self.domains(level).len()
    }

    /// The number of bases that the loss of all these domains harms.
    fn harmed(&self, harm: Harm, lost: &[&[String]]) -> u64 {
        let is_lost = |location: &Tokens| lost.iter().any(|domain| location.starts_with(domain));
        let mut harmed = 0;
        for row in &self.rows {
            let left = row.iter().filter(|location| !is_lost(location)).count();
            let is_harmed = match harm {
                Harm::Dead => left == 0,
                Harm::WithoutQuorum => left <= row.len() / 2,
            };
            harmed += u64::from(is_harmed);
        }
        harmed
    }

    /// The number of bases that the loss of a named domain harms.
    pub(super) fn harmed_by(&self, harm: Harm, domain: &str) -> u64 {
        self.harmed(harm, &[&tokens(domain)])
    }

    /// The number of bases that the worst loss of `count` domains harms.
    pub(super) fn worst_of(&self, loss: Loss, count: usize) -> u64 {
        let domains = self.domains(loss.level);
        let losses = domains.iter().copied().combinations(count.min(domains.len()));
        losses.map(|lost| self.harmed(loss.harm, &lost)).max().unwrap_or(0)
    }

    /// The number of bases that the worst loss of one domain harms.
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

/// The number of replicas that a mapping has on a service.
pub(super) fn load(mapping: &PrefixMapping, address: &str) -> usize {
    mapping.iter().flat_map(|(_, row)| row).filter(|&name| name == address).count()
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
