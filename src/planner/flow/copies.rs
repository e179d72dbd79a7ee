//! Counts the copies between sites that one base needs, from the [`Gains`] of its sites.

use super::bases::Bases;
use crate::placement::Gains;
use crate::planner::caps::{CappedDomain, Caps};
use crate::planner::room::FullDomains;
use crate::util::Place;

/// The replicas of one base by site, before the plan and at the moment. Only those that are up
/// count.
#[derive(Debug, Default)]
pub(super) struct Copies {
    /// The sites that have or had a replica, in any order.
    sites: Vec<InSite>,
    gains: Gains,
}

/// The replicas of a base in one site.
#[derive(Debug, Clone, Copy)]
pub(super) struct InSite {
    pub(super) site: CappedDomain,
    before: usize,
    now: usize,
}

impl InSite {
    const fn empty(site: CappedDomain) -> Self {
        Self { site, before: 0, now: 0 }
    }

    pub(super) const fn gained(self) -> usize {
        self.now.saturating_sub(self.before)
    }

    pub(super) const fn lost(self) -> usize {
        self.before.saturating_sub(self.now)
    }
}

/// The gains after a replica has moved from one site to another.
fn after_move(mut gains: Gains, old: InSite, new: InSite) -> Gains {
    gains.all = gains.all - usize::from(old.gained() > 0) + usize::from(new.lost() == 0);
    gains.far = gains.far - usize::from(old.before == 0) + usize::from(new.before == 0);
    gains
}

impl Copies {
    pub(super) fn new(bases: &Bases<'_>, base: usize, caps: &Caps) -> Self {
        let mut copies = Self::default();
        copies.count(bases, base, caps);
        copies
    }

    /// Counts the replicas of a base, in place of those of the last base.
    pub(super) fn count(&mut self, bases: &Bases<'_>, base: usize, caps: &Caps) {
        self.sites.clear();
        let site_if_up = |place: Place| caps.sending_site(place);
        for site in bases.before.places(base).filter_map(site_if_up) {
            self.entry(site).before += 1;
        }
        for site in bases.row(base).iter().copied().filter_map(site_if_up) {
            self.entry(site).now += 1;
        }

        let mut gains = Gains::default();
        let mut lost = 0;
        for site in &self.sites {
            gains.all += site.gained();
            gains.far += if site.before == 0 { site.now } else { 0 };
            lost += site.lost();
        }
        gains.from_peers = gains.all.saturating_sub(lost);
        self.gains = gains;
    }

    #[inline]
    fn entry(&mut self, site: CappedDomain) -> &mut InSite {
        let known = self.sites.iter().position(|other| other.site.first == site.first);
        let index = known.unwrap_or_else(|| {
            self.sites.push(InSite::empty(site));
            self.sites.len() - 1
        });
        &mut self.sites[index]
    }

    /// The number of copies between sites.
    pub(super) fn total(&self) -> usize {
        self.gains.crossing_copies()
    }

    pub(super) fn sites(&self) -> &[InSite] {
        &self.sites
    }

    /// The replicas in the site of a service.
    fn near(&self, place: Place) -> InSite {
        let known = self.sites.iter().find(|other| other.site.has(place));
        known.copied().unwrap_or(InSite::empty(CappedDomain::ALL))
    }

    /// The number of copies between sites that a change adds: -1, 0 or 1. The base has to have a
    /// replica at `from` that is up. [`Place::NONE`] stands for a site that it has never had.
    pub(super) fn added_by(&self, from: Place, to: Place) -> isize {
        let old = self.near(from);
        if old.site.has(to) {
            return 0;
        }
        let copies = after_move(self.gains, old, self.near(to)).crossing_copies();
        copies.cast_signed() - self.total().cast_signed()
    }

    /// Closes the sites in which a successor of `leaving` would add a copy between sites.
    pub(super) fn close_far_sites(&mut self, leaving: Place, full_domains: &mut FullDomains) {
        // No site costs more than one that the base has never had.
        if self.added_by(leaving, Place::NONE) > 0 {
            self.sites.sort_unstable_by_key(|in_site| in_site.site.first);
            let sites = self.sites.iter().map(|in_site| in_site.site);
            full_domains
                .confine_to_any(sites.filter(|site| self.added_by(leaving, site.first) <= 0));
        }
    }
}
