//! The caps of the rules by place, and the sets of services that they allow a base.

use crate::cluster::{Level, Topology};
use crate::placement::{DomainCaps, Tile};
use crate::util::Place;

/// The number of the domain around a place, and its cap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Around {
    domain: u16,
    most: u16,
}

/// The caps that bind, by place, starting with the finest domains.
#[derive(Debug)]
pub(super) struct Caps(Vec<Vec<Around>>);

impl Caps {
    pub(super) fn new(topology: &Topology, caps: &DomainCaps) -> Self {
        let by_place = |tiles: Vec<Tile>| {
            let mut around = Vec::with_capacity(topology.services().len());
            for (domain, Tile { places, most }) in (0..=u16::MAX).zip(tiles) {
                around.resize(places.end, Around { domain, most });
            }
            around
        };
        Self(caps.tiers(topology).into_iter().map(by_place).collect())
    }

    /// The domain around a place that can have at most one replica of a base. Such a domain is
    /// *exclusive*.
    pub(super) fn exclusive_domain(&self, place: Place) -> u16 {
        self.0[0][place.index()].domain
    }

    pub(super) fn exclusive_domains(&self) -> usize {
        count_domains(&self.0[0])
    }

    /// Whether other caps bind than that of exclusive domains.
    pub(super) fn has_wider(&self) -> bool {
        self.0.len() > 1
    }

    /// Whether the services of a base keep the other caps. [`Place::NONE`] is in no domain.
    pub(super) fn keep_wider(&self, held: &[Place]) -> bool {
        self.0[1..].iter().all(|tier| {
            // These caps are 2 or more.
            (2..held.len()).all(|at| {
                tier.get(held[at].index()).is_none_or(|here| {
                    let near = held[..at].iter().filter(|it| tier.get(it.index()) == Some(here));
                    near.count() < here.most.into()
                })
            })
        })
    }

    /// Whether a base with these services can have one more.
    #[inline]
    pub(super) fn let_in(&self, held: &[Place], place: Place) -> bool {
        self.0.iter().all(|tier| {
            let here = tier[place.index()];
            held.iter().filter(|it| tier[it.index()].domain == here.domain).count()
                < here.most.into()
        })
    }
}

fn count_domains(tier: &[Around]) -> usize {
    tier.last().map_or(0, |last| usize::from(last.domain) + 1)
}

/// Counts the replicas of one base after another in each domain. Unlike [`Caps::let_in`], its time
/// doesn't depend on the number of replicas.
#[derive(Debug)]
pub(super) struct Filling<'a> {
    caps: &'a Caps,
    /// For each cap and domain, the last base with a replica there, and the number of its replicas.
    counts: Vec<Vec<(usize, usize)>>,
}

impl<'a> Filling<'a> {
    pub(super) fn new(caps: &'a Caps) -> Self {
        Self { caps, counts: caps.0.iter().map(|tier| vec![(0, 0); count_domains(tier)]).collect() }
    }

    /// Counts a replica if the caps allow it. Returns whether they do.
    #[inline]
    pub(super) fn take(&mut self, base: usize, place: Place) -> bool {
        let mut fits = true;
        for (tier, counts) in self.caps.0.iter().zip(&mut self.counts) {
            let Around { domain, most } = tier[place.index()];
            let (last, count) = &mut counts[usize::from(domain)];
            *count *= usize::from(std::mem::replace(last, base) == base);
            fits &= *count < most.into();
        }
        for (tier, counts) in self.caps.0.iter().zip(&mut self.counts) {
            counts[usize::from(tier[place.index()].domain)].1 += usize::from(fits);
        }
        fits
    }
}

/// The number of the domain of each place.
pub(super) fn domains(topology: &Topology, level: Level) -> Vec<u16> {
    let mut domains = Vec::with_capacity(topology.services().len());
    for (number, domain) in (0..=u16::MAX).zip(topology.domains(level)) {
        domains.resize(domain.members().end, number);
    }
    domains
}
