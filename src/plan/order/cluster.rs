//! What the order knows of the services, and of the rows of bases.

use crate::cluster::{Level, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{DomainCaps, Shares};
use crate::util::Holder;

/// The mapping before a plan, and its services.
#[derive(Debug)]
pub(crate) struct Cluster<'a> {
    pub(super) mapping: &'a PrefixMapping,
    /// The holder of each name of the mapping.
    pub(super) by_name: Vec<Holder>,
    /// Drained services are unavailable.
    pub(super) topology: &'a Topology,
    /// `None` for a plan without a goal.
    caps: Option<&'a DomainCaps>,
    pub(super) shares: Option<&'a Shares>,
    pub(super) known: Known,
    /// By holder.
    facts: Vec<Facts>,
}

/// What the planner knows of its changes, which saves looking at each base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Known {
    Nothing,
    /// No domain is entered by one exchange of a base, and left by another.
    Paired,
    /// The same, and each base is valid but for its drained replicas. These are up, and its first changes
    /// exchange them.
    OnlyDrains,
}

#[derive(Debug, Clone, Copy)]
struct Facts {
    /// See [`Topology::packed_domains`].
    domains: u64,
    is_up: bool,
    is_available: bool,
}

impl Facts {
    const UNKNOWN: Self = Self { domains: u64::MAX, is_up: false, is_available: false };
}

impl<'a> Cluster<'a> {
    /// A cluster without rules. `holders` is the number of its services and unknown names.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        by_name: Vec<Holder>,
        topology: &'a Topology,
        holders: usize,
    ) -> Self {
        let mut facts = Vec::with_capacity(holders);
        for (service, domains) in topology.by_place().zip(topology.packed_domains()) {
            facts.push(Facts {
                domains,
                is_up: service.is_up(),
                is_available: service.is_available(),
            });
        }
        facts.resize(holders, Facts::UNKNOWN);
        Self { mapping, by_name, topology, caps: None, shares: None, known: Known::Nothing, facts }
    }

    pub(crate) const fn with_goal(
        mut self,
        caps: &'a DomainCaps,
        shares: Option<&'a Shares>,
    ) -> Self {
        self.caps = Some(caps);
        self.shares = shares;
        self
    }

    pub(crate) const fn knowing(mut self, known: Known) -> Self {
        self.known = known;
        self
    }

    /// The services of a base before the plan.
    #[inline]
    pub(super) fn row(&self, base: u16) -> impl Iterator<Item = Holder> {
        self.mapping.row(base.into()).iter().map(|name| self.by_name[name.index()])
    }

    pub(super) const fn holders(&self) -> usize {
        self.facts.len()
    }

    #[inline]
    pub(super) fn is_up(&self, holder: Holder) -> bool {
        self.facts[holder.index()].is_up
    }

    #[inline]
    pub(super) fn is_available(&self, holder: Holder) -> bool {
        self.facts[holder.index()].is_available
    }

    #[inline]
    fn domains(&self, holder: Holder) -> u64 {
        self.facts[holder.index()].domains
    }

    /// The number of levels at which two services share their domain.
    #[inline]
    pub(super) fn shared_levels(&self, a: Holder, b: Holder) -> usize {
        levels_before(self.domains(a) ^ self.domains(b))
    }

    /// The number of levels at which one domain has all these services: 3 for a host, 2 for a rack,
    /// and 1 for a site. 0 if there is no service.
    #[inline]
    pub(super) fn confinement(&self, mut row: impl Iterator<Item = Holder>) -> usize {
        let Some(first) = row.next().map(|holder| self.domains(holder)) else { return 0 };
        let differences = row.fold(0, |bits, holder| bits | (first ^ self.domains(holder)));
        levels_before(differences).min(Level::Volume.index())
    }

    /// The cap of the domain around a known service, if it binds.
    #[inline]
    fn cap(&self, level: Level, holder: Holder) -> Option<u16> {
        let finer_levels = Level::Volume.index() - level.index();
        let domain = (self.domains(holder) >> (16 * finer_levels)) & 0xFFFF;
        self.caps?.binding(level, usize::try_from(domain).ok()?)
    }

    /// Whether the caps forbid a base to stay in the domain of this [confinement](Self::confinement)
    /// around a service that is up. Without caps, each second domain counts.
    #[inline]
    pub(super) fn demands_second_domain(&self, confinement: usize, around: Holder) -> bool {
        let mut levels = Level::ALL[..confinement].iter();
        self.caps.is_none() || levels.any(|&level| self.cap(level, around).is_some())
    }

    /// The number of domains above their caps that a move from an available service leaves.
    #[inline]
    pub(super) fn relieved_domains(&self, row: &[Holder], from: Holder, to: Holder) -> u8 {
        let mut relieved = 0;
        for &level in &Level::ALL[self.shared_levels(from, to)..] {
            let near = row.iter().filter(|&&other| self.shared_levels(other, from) > level.index());
            let count = near.count();
            // A replica that is alone in a domain is also alone in the smaller ones.
            if count == 1 {
                break;
            }
            relieved += u8::from(self.cap(level, from).is_some_and(|cap| count > cap.into()));
        }
        relieved
    }

    /// The number of domains around a service whose loss leaves a row without a quorum.
    pub(super) fn fatal_domains(&self, row: &[Holder], around: Holder) -> usize {
        let mut up_by_shared_levels = [0; Level::ALL.len() + 1];
        for &holder in row.iter().filter(|&&holder| self.is_up(holder)) {
            up_by_shared_levels[self.shared_levels(holder, around)] += 1;
        }
        let mut survivors = 0;
        let is_fatal = |up: &&usize| {
            survivors += **up;
            2 * survivors <= row.len()
        };
        up_by_shared_levels[..Level::ALL.len()].iter().take_while(is_fatal).count()
    }
}

/// The number of levels before the first one at which packed domains have these differences.
#[inline]
const fn levels_before(differences: u64) -> usize {
    (differences.leading_zeros() / u16::BITS) as usize
}
