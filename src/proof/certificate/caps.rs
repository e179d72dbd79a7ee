//! The caps of the rules by place, and the sets of services that they allow a base.

use crate::nouns::{Level, Rules, Topology};
use crate::util::Place;

/// The caps that bind, starting with the finest level. Each has its value, and the domain of each
/// place.
#[derive(Debug)]
pub(super) struct Caps(Vec<(usize, Vec<u16>)>);

impl Caps {
    pub(super) fn new(topology: &Topology, rules: Rules) -> Self {
        let caps = rules.binding_caps().into_iter();
        Self(caps.map(|(level, cap)| (cap.into(), domains(topology, level))).collect())
    }

    /// The domain around a place that can have at most one replica of a base. Such a domain is
    /// *exclusive*.
    pub(super) fn exclusive_domain(&self, place: Place) -> u16 {
        self.0[0].1[place.index()]
    }

    pub(super) fn exclusive_domains(&self) -> usize {
        self.0[0].1.last().map_or(0, |last| usize::from(*last) + 1)
    }

    /// Whether other caps bind than that of exclusive domains.
    pub(super) fn has_wider(&self) -> bool {
        self.0.len() > 1
    }

    /// Whether the services of a base keep the other caps. [`Place::NONE`] is in no domain.
    pub(super) fn keep_wider(&self, held: &[Place]) -> bool {
        self.0[1..].iter().all(|(cap, domains)| {
            let domain = |place: &Place| domains.get(place.index());
            let count = |at: usize| {
                let here = domain(&held[at]);
                held[..at].iter().filter(|other| domain(other) == here).count()
            };
            (*cap..held.len()).all(|at| held[at].is_none() || count(at) < *cap)
        })
    }

    /// Whether a base with these services can have one more.
    #[inline]
    pub(super) fn let_in(&self, held: &[Place], place: Place) -> bool {
        self.0.iter().all(|(cap, domain)| {
            let here = domain[place.index()];
            held.iter().filter(|other| domain[other.index()] == here).count() < *cap
        })
    }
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
        Self { caps, counts: vec![vec![(0, 0); caps.exclusive_domains()]; caps.0.len()] }
    }

    /// Counts a replica if the caps allow it. Returns whether they do.
    #[inline]
    pub(super) fn take(&mut self, base: usize, place: Place) -> bool {
        let mut fits = true;
        for ((cap, domains), counts) in self.caps.0.iter().zip(&mut self.counts) {
            let (last, count) = &mut counts[usize::from(domains[place.index()])];
            *count *= usize::from(std::mem::replace(last, base) == base);
            fits &= *count < *cap;
        }
        for ((_, domains), counts) in self.caps.0.iter().zip(&mut self.counts) {
            counts[usize::from(domains[place.index()])].1 += usize::from(fits);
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
