//! The excess of whole domains. It tells which moves between domains the loads need.

use crate::planner::caps::{CappedDomain, Caps, Tier};
use crate::planner::flow::bases::{Bases, Short};
use crate::util::Place;

/// The domains of a level, and the total excess of each.
pub(super) struct DomainExcess<'s> {
    domains: &'s Tier,
    /// By the first place of the domain.
    excess: Vec<i64>,
}

impl<'s> DomainExcess<'s> {
    pub(super) fn new(domains: &'s Tier, service_excess: &[i64]) -> Self {
        let services = service_excess.len();
        let mut level = Self { domains, excess: vec![0; services] };
        for (place, &excess) in Place::all(services).zip(service_excess) {
            level.add(place, excess);
        }
        level
    }

    /// The domain around a place; all places if there is no service at the place.
    #[inline]
    pub(super) fn around(&self, place: Place) -> CappedDomain {
        self.domains.around(place).unwrap_or(CappedDomain::ALL)
    }

    /// The excess of the domain of this level that has the same first place; 0 if there is none.
    #[inline]
    pub(super) fn excess_of(&self, domain: CappedDomain) -> i64 {
        self.excess[domain.first.index()]
    }

    /// Adds replicas to the domain around a place. Does nothing for [`Place::NONE`].
    #[inline]
    pub(super) fn add(&mut self, place: Place, replicas: i64) {
        if let Some(domain) = self.domains.domain(place) {
            self.excess[domain.index()] += replicas;
        }
    }

    /// Whether a move stays in its domain, or goes from an overloaded domain to an underloaded one.
    /// Any other move needs a further move between domains to make up for it. A replica from
    /// [`Place::NONE`] may go to any underloaded domain.
    #[inline]
    pub(super) fn allows(&self, from: Place, to: Place) -> bool {
        let (new_domain, _) = self.domains.interval(to);
        let is_needed = || self.excess[new_domain.index()] < 0;
        match self.domains.domain(from) {
            Some(old) => old == new_domain || (self.excess[old.index()] > 0 && is_needed()),
            None => is_needed(),
        }
    }

    /// Like [`Self::allows`], but the base must also keep the floor of the domain that it leaves.
    /// The caps of the domains have to be their floors.
    #[inline]
    pub(super) fn allows_in_row(&self, row: &[Place], from: Place, to: Place) -> bool {
        let old_domain = self.around(from);
        if old_domain.has(to) {
            return true;
        }
        let floor = usize::from(old_domain.cap);
        self.allows(from, to) && old_domain.count_in(row) > floor
    }
}

/// The excess of the sites. A service that has left a short base sends one of its new replicas, so
/// this replica counts as an excess of that site.
pub(super) struct Sites<'s> {
    pub(super) excess: DomainExcess<'s>,
    /// A row for each short base: the sender of each replica that it lacks, or [`Place::NONE`] if
    /// any peer can send it.
    senders: Vec<Place>,
    width: usize,
}

/// The replicas that a short base still lacks.
#[derive(Clone, Copy)]
pub(super) struct Gap {
    /// The index of the base among the short bases.
    pub(super) index: usize,
    pub(super) base: usize,
    pub(super) lacking: usize,
}

impl<'s> Sites<'s> {
    pub(super) fn new(
        caps: &'s Caps,
        bases: &Bases<'_>,
        short: &[Short],
        service_excess: &[i64],
    ) -> Self {
        let width = bases.width;
        let mut excess = DomainExcess::new(&caps.sites, service_excess);
        let mut senders = vec![Place::NONE; short.len() * width];
        for (&Short { base, lacking }, senders) in short.iter().zip(senders.chunks_exact_mut(width))
        {
            let base = base as usize;
            let former = bases.before.places(base);
            let leavers =
                former.filter(|&old| !bases.holds(base, old) && caps.sending_site(old).is_some());
            for (sender, leaver) in senders[..lacking.into()].iter_mut().zip(leavers) {
                *sender = leaver;
                excess.add(leaver, 1);
            }
        }
        Self { excess, senders, width }
    }

    #[inline]
    pub(super) fn senders(&self, gap: Gap) -> &[Place] {
        &self.senders[gap.index * self.width..][..gap.lacking]
    }

    /// Whether the loads may need a copy from a sender of a gap to another site.
    #[inline]
    pub(super) fn may_send_out(&self, gap: Gap) -> bool {
        let has_excess = |from| self.excess.excess_of(self.excess.around(from)) > 0;
        self.senders(gap).iter().any(|&from| from.is_none() || has_excess(from))
    }

    /// Whether a replica of a gap can go to a service without a needless copy between sites.
    #[inline]
    pub(super) fn allows_filling(&self, gap: Gap, to: Place) -> bool {
        self.senders(gap).iter().any(|&from| self.excess.allows(from, to))
    }

    /// Assigns the best sender to a new replica of a gap. The gap then has to shrink by one.
    #[inline]
    pub(super) fn assign_sender(&mut self, gap: Gap, to: Place) {
        let senders = &mut self.senders[gap.index * self.width..][..gap.lacking];
        let last = gap.lacking - 1;
        let site = self.excess.domains.domain(to);
        let is_local = |from: Place| self.excess.domains.domain(from) == site;
        let rank = |&index: &usize| {
            let from = senders[index];
            (!is_local(from), !self.excess.allows(from, to))
        };
        if last > 0 {
            let best = (0..=last).min_by_key(rank).unwrap_or(last);
            senders.swap(best, last);
        }
        self.excess.add(senders[last], -1);
    }
}
