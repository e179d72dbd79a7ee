//! The measure of safety: how many bases the loss of each domain stops or destroys.
//!
//! People often rebalance while a service is down. The cluster may then survive no further loss,
//! before or after the plan, and a plain check would miss that the plan harms other bases. So
//! services that are down count as up here.
//!
//! A base is *intact* if it has services, and all of them are listed. The other bases are
//! *damaged*. They are counted apart, since any loss may harm them, wherever their replicas are.

use std::mem;
use std::sync::Arc;

use itertools::Itertools;

use crate::check::tolerated::withstands;
use crate::cluster::{Level, Topology};
use crate::impact::Harm;
use crate::mapping::{PrefixMapping, distinct};
use crate::util::MappingIndex;

/// The effects of losses on a mapping, at each level.
#[derive(Debug, Clone)]
pub(crate) struct Exposure {
    levels: [LevelExposure; 4],
    has_sites_without_racks: bool,
}

/// The effects of losing domains of one level.
#[derive(Debug, Clone)]
pub(super) struct LevelExposure {
    /// The number of domains that can fail while every intact base keeps its quorum. `None` if no
    /// base is intact.
    pub(super) tolerated: Option<u32>,
    /// The domains that have replicas, in the order of their locations.
    pub(super) domains: Vec<DomainExposure>,
    /// The number of intact bases that the loss of some single domain harms.
    pub(super) exposed: Harmed,
    /// The same for the damaged bases, including those that are harmed without a loss.
    pub(super) damaged: Harmed,
}

/// The effects of losing one domain.
#[derive(Debug, Clone)]
pub(super) struct DomainExposure {
    pub(super) name: Arc<str>,
    pub(super) intact: Harmed,
    /// This includes the damaged bases that are harmed without the loss.
    pub(super) damaged: Harmed,
    /// The number of damaged bases that have no replica at all.
    missing: u32,
}

/// A number of bases for each kind of harm.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Harmed {
    stopped: u32,
    destroyed: u32,
}

impl Harmed {
    /// One base with `replicas` replicas, of which `left` survive.
    fn base(replicas: usize, left: usize) -> Self {
        // This runs for each replica, so the conditions become counts without a branch.
        Self { stopped: (left <= replicas / 2).into(), destroyed: (left == 0).into() }
    }

    const fn add(&mut self, other: Self) {
        self.stopped += other.stopped;
        self.destroyed += other.destroyed;
    }

    const fn without(self, other: Self) -> Self {
        Self { stopped: self.stopped - other.stopped, destroyed: self.destroyed - other.destroyed }
    }

    pub(super) const fn by(self, harm: Harm) -> u32 {
        match harm {
            Harm::WithoutQuorum => self.stopped,
            Harm::Dead => self.destroyed,
        }
    }
}

impl DomainExposure {
    /// Whether locations have this domain. Services that lack a level share a domain without a
    /// name.
    pub(super) fn is_named(&self) -> bool {
        &*self.name != "-"
    }

    /// The number of intact and of damaged bases that the loss harms.
    pub(super) const fn all(&self, harm: Harm) -> u32 {
        self.intact.by(harm) + self.damaged.by(harm)
    }

    /// The same without the missing bases, which have nothing to lose. Reports show this number.
    pub(super) const fn existing(&self, harm: Harm) -> u32 {
        self.all(harm) - self.missing
    }
}

impl LevelExposure {
    /// The first domain whose loss harms the most intact bases. `None` if no loss harms one.
    pub(super) fn worst(&self, harm: Harm) -> Option<&DomainExposure> {
        // `max_by_key` takes the last of equals.
        let worst = self.domains.iter().rev().max_by_key(|domain| domain.intact.by(harm))?;
        (worst.intact.by(harm) > 0).then_some(worst)
    }

    /// The named domains whose loss harms no intact base.
    pub(super) fn harmless(&self, harm: Harm) -> impl Iterator<Item = &str> {
        let named = self.domains.iter().filter(|domain| domain.is_named());
        named.filter(move |domain| domain.intact.by(harm) == 0).map(|domain| &*domain.name)
    }
}

impl Exposure {
    /// Takes one pass over the table.
    pub(crate) fn new(mapping: &PrefixMapping, topology: &Topology) -> Self {
        let (mapping, places) = mapping.located(topology);
        let domains_of = |&place| {
            let service = topology.index_at(place)?;
            Some(Level::ALL.map(|level| topology.domain_at(level, service)))
        };
        let domains_of_names: Vec<_> = places.iter().map(domains_of).collect();

        let mut is_used = vec![false; places.len()];
        let mut by_level = Level::ALL.map(|level| LevelCounts::new(topology.domains(level).len()));
        let bits: Vec<_> = domains_of_names.iter().copied().map(domain_bits).collect();
        // For each level, the fewest replicas of a base that has them apart from this level on.
        let mut fewest_apart = [usize::MAX; 5];
        let mut listed = Vec::new();
        for row in mapping.rows() {
            for name in row {
                is_used[name.index()] = true;
            }
            let shared_levels = count_shared_levels(row, &bits);
            fewest_apart[shared_levels] = fewest_apart[shared_levels].min(row.len());
            if shared_levels > 0 {
                listed.clear();
                listed.extend(distinct(row).filter_map(|name| domains_of_names[name.index()]));
                add_base(&mut by_level[..shared_levels], distinct(row).count(), &listed);
            }
        }

        // No single loss harms a base whose replicas are apart, so it only limits the tolerance.
        let mut replicas = usize::MAX;
        for (level_counts, fewest) in by_level.iter_mut().zip(fewest_apart) {
            replicas = replicas.min(fewest);
            if replicas != usize::MAX {
                level_counts.lower_tolerated(u32::try_from((replicas - 1) / 2).unwrap_or(u32::MAX));
            }
        }

        // A mapping can have names that no base uses.
        let mut used = Vec::new();
        for (domains, is_used) in domains_of_names.iter().zip(is_used) {
            if is_used && let Some(domains) = domains {
                used.push(*domains);
            }
        }
        Self {
            levels: Level::ALL.map(|level| by_level[level.index()].finish(topology, level, &used)),
            has_sites_without_racks: topology.has_sites_without_racks(),
        }
    }

    /// Whether a level is that of the racks in a cluster without any: each site is one rack then.
    pub(super) fn repeats_sites(&self, level: Level) -> bool {
        level == Level::Rack && self.has_sites_without_racks
    }

    pub(super) const fn at(&self, level: Level) -> &LevelExposure {
        &self.levels[level.index()]
    }

    /// The number of domains of a level that can fail while every intact base keeps its quorum.
    /// `None` if no base is intact.
    pub(crate) const fn tolerated(&self, level: Level) -> Option<u32> {
        self.at(level).tolerated
    }

    /// The number of intact bases that the loss of some single domain of a level harms.
    pub(crate) const fn exposed(&self, level: Level, harm: Harm) -> u32 {
        self.at(level).exposed.by(harm)
    }
}

/// The domain of a service at each level.
type Domains = [usize; 4];

/// A bit for the domain of a service at each level. Domains can share a bit. A service that isn't
/// listed has all bits.
fn domain_bits(domains: Option<Domains>) -> [u64; 4] {
    domains.map_or([u64::MAX; 4], |domains| domains.map(|domain| 1 << (domain % 64)))
}

/// The number of levels, from the coarsest on, at which the loss of one domain may harm a base.
/// At the other levels, its replicas are listed and in different domains, and it can spare one.
#[inline]
fn count_shared_levels(row: &[MappingIndex], bits: &[[u64; 4]]) -> usize {
    if row.len() < 3 {
        return Level::ALL.len();
    }
    let is_shared = |&level: &usize| {
        let mut seen = 0;
        let mut repeated = 0;
        for name in row {
            let bit = bits[name.index()][level];
            repeated |= seen & bit;
            seen |= bit;
        }
        repeated != 0
    };
    // Replicas in different domains are in different finer domains too.
    (0..Level::ALL.len()).take_while(is_shared).count()
}

/// Counts a base with `replicas` replicas at the coarsest levels. `listed` has those on listed
/// services.
fn add_base(by_level: &mut [LevelCounts], replicas: usize, listed: &[Domains]) {
    let is_damaged = replicas == 0 || listed.len() < replicas;
    for (level, level_counts) in by_level.iter_mut().enumerate() {
        let domains = listed.iter().map(|domains| domains[level]);
        if is_damaged {
            level_counts.add_damaged(replicas, domains);
        } else {
            level_counts.add_intact(domains);
        }
    }
}

/// The counts for one level, while the bases are added.
struct LevelCounts {
    /// See [`LevelExposure::tolerated`].
    tolerated: Option<u32>,
    /// See [`LevelExposure::exposed`].
    exposed: Harmed,
    /// See [`LevelExposure::damaged`].
    exposed_damaged: Harmed,
    /// For each domain, the intact bases that its loss harms.
    intact: Vec<Harmed>,
    /// The same for the damaged bases, without those of `harmed_already`.
    damaged: Vec<Harmed>,
    /// The damaged bases that are harmed without any loss.
    harmed_already: Harmed,
    /// Those of them that have no replica at all.
    missing: u32,
    /// The replicas of the current base, by domain. All are 0 between two bases.
    replicas: Vec<usize>,
    /// The numbers of `replicas` that are above 0.
    sizes: Vec<usize>,
}

impl LevelCounts {
    fn new(domains: usize) -> Self {
        Self {
            tolerated: None,
            exposed: Harmed::default(),
            exposed_damaged: Harmed::default(),
            intact: vec![Harmed::default(); domains],
            damaged: vec![Harmed::default(); domains],
            harmed_already: Harmed::default(),
            missing: 0,
            replicas: vec![0; domains],
            sizes: Vec::new(),
        }
    }

    fn lower_tolerated(&mut self, losses: u32) {
        self.tolerated = Some(self.tolerated.map_or(losses, |fewest| fewest.min(losses)));
    }

    /// Adds a base with a replica in each of these domains.
    fn add_intact(&mut self, domains: impl ExactSizeIterator<Item = usize> + Clone) {
        let replicas = domains.len();
        for domain in domains.clone() {
            self.replicas[domain] += 1;
        }

        self.sizes.clear();
        let mut largest = 0;
        for domain in domains {
            // Taking the count resets it for the next base, and counts a shared domain only once.
            let size = mem::take(&mut self.replicas[domain]);
            if size > 0 {
                self.intact[domain].add(Harmed::base(replicas, replicas - size));
                self.sizes.push(size);
                largest = largest.max(size);
            }
        }
        self.exposed.add(Harmed::base(replicas, replicas - largest));

        // No base can lower a tolerance of 0, so the sort in `withstands` is skipped then.
        if self.tolerated != Some(0) {
            let losses = withstands(&mut self.sizes, replicas / 2 + 1);
            self.lower_tolerated(losses.expect("an intact base has its quorum"));
        }
    }

    /// Adds a base with `replicas` replicas, of which only those in `domains` are listed.
    fn add_damaged(
        &mut self,
        replicas: usize,
        domains: impl ExactSizeIterator<Item = usize> + Clone,
    ) {
        let listed = domains.len();
        let already = Harmed::base(replicas, listed);
        self.harmed_already.add(already);
        self.missing += u32::from(replicas == 0);
        for domain in domains.clone() {
            self.replicas[domain] += 1;
        }

        let mut largest = 0;
        for domain in domains {
            // A domain that comes again has the size 0, and adds nothing.
            let size = mem::take(&mut self.replicas[domain]);
            self.damaged[domain].add(Harmed::base(replicas, listed - size).without(already));
            largest = largest.max(size);
        }
        self.exposed_damaged.add(Harmed::base(replicas, listed - largest));
    }

    /// `used` has the domains of each service that holds a replica.
    fn finish(&self, topology: &Topology, level: Level, used: &[Domains]) -> LevelExposure {
        let used_domains = used.iter().map(|domains| domains[level.index()]).sorted_unstable();

        let exposure = |domain: usize| {
            let mut damaged = self.damaged[domain];
            damaged.add(self.harmed_already);
            let name = topology.domains(level)[domain].shared_name();
            DomainExposure { name, intact: self.intact[domain], damaged, missing: self.missing }
        };
        let domains = used_domains.dedup().map(exposure).collect();
        LevelExposure {
            tolerated: self.tolerated,
            domains,
            exposed: self.exposed,
            damaged: self.exposed_damaged,
        }
    }
}
