//! Finds the result for a base that has no room for all its replicas because of held services.
//!
//! `docs/algorithm.md` says what such a base has to keep, and which rules it may *waive*. In the
//! domains of a waived rule, it can have as many replicas as it had, if this is more than the cap.
//! The sets of services that are then possible form a laminar matroid, too, so a greedy choice finds
//! the cheapest of the largest sets. If this set is too small, some replicas *stay* that should leave.
//!
//! Each set of waived rules is tried, and the one that leaves the fewest broken rules is used. Ties
//! go to the set with the fewest rules, then to the first. Each of these counts as one broken rule:
//! a replica that stays, a rule on domains that is waived or that fixed replicas break, and a wrong
//! number of replicas.
//!
//! # Which services matter
//!
//! Trying every service for every base would take too long, so the greedy choice uses short lists.
//! There is a list for the whole cluster, and one for each domain in which the base exceeded a cap. A
//! list has the services that the greedy choice takes first if only the caps *within* its domain
//! count. A service that is in no list is never needed. It is missing from the list of the cluster for
//! one of two reasons:
//!
//! - The list has as many services as the widest base has replicas. Then cheaper services fill the
//!   base.
//! - Cheaper services fill a domain around the service up to its cap. If the base has to keep this
//!   cap, they leave no room for the service. Otherwise the base exceeded the cap, so the domain has
//!   its own list. The same argument applies to that list.

use std::collections::BTreeMap;

use super::greedy::Priced;
use super::terms::{Replicas, Terms};
use crate::cluster::{Level, RuleSet, Topology};
use crate::placement::RuleCaps;
use crate::util::Place;

/// Finds the results for one base after another.
#[derive(Debug)]
pub(super) struct Waivers<'a> {
    terms: &'a Terms<'a>,
    prices: &'a [i64],
    caps: &'a [RuleCaps],
    /// By level, the domain of each place.
    domains: [Vec<u16>; 4],
    /// The maximum number of replicas of a base.
    width: usize,
    /// The services that matter, for each domain by its level and number. `None` stands for the
    /// whole cluster.
    cheapest: BTreeMap<Option<(Level, u16)>, Vec<Priced>>,
}

/// The result for a base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Waived {
    /// Its minimum term.
    pub(super) cost: i128,
    /// The number of replicas that it places.
    pub(super) placed: usize,
    /// The number of replicas that stay although they should leave.
    pub(super) stay: usize,
    /// The rules that it waives.
    rules: RuleSet,
}

impl<'a> Waivers<'a> {
    pub(super) fn new(terms: &'a Terms<'a>, prices: &'a [i64]) -> Self {
        Self {
            caps: &terms.by_rule,
            domains: Level::ALL.map(|level| domains(terms.topology, level)),
            width: terms.replicas.max(terms.mapping.width()),
            cheapest: BTreeMap::new(),
            terms,
            prices,
        }
    }

    /// The result for a base that should place `want` replicas, if it can.
    pub(super) fn choose(&mut self, before: &Replicas, want: usize) -> Waived {
        let had: Vec<Place> = [&before.fixed[..], &before.own, &before.leaving].concat();
        let (offers, replicas) = (self.offers(before, &had), self.terms.replicas);
        let (may_waive, broken) = (self.broken_by(&had), self.broken_by(&before.fixed));
        let least = before.counts.all.min(replicas).saturating_sub(before.counts.fixed);
        let least_up = before.counts.least_up(replicas).saturating_sub(before.counts.fixed_up);
        let mut leaving = before.leaving.clone();
        leaving.sort_by_key(|&place| !self.terms.is_up(place));
        let outcomes = RuleSet::ALL
            .into_iter()
            .filter(|rules| rules.is_within(may_waive))
            .filter_map(|rules| {
                let (mut taken, mut cost) = (before.fixed.clone(), 0);
                for offer in &offers {
                    if taken.len() - before.fixed.len() < want
                        && self.allows(&taken, offer.place, rules, &had)
                    {
                        taken.push(offer.place);
                        cost += i128::from(offer.cost);
                    }
                }
                let placed = taken.len() - before.fixed.len();
                let mut lacking_up = least_up.saturating_sub(placed);
                let mut lacking = lacking_up.max(least.saturating_sub(placed));
                let stay = lacking;
                for &place in &leaving {
                    if lacking > 0 && self.allows(&taken, place, rules, &had) {
                        taken.push(place);
                        lacking -= 1;
                        lacking_up = lacking_up.saturating_sub(self.terms.is_up(place).into());
                    }
                }
                let is_enough =
                    lacking_up == 0 && lacking <= before.counts.leaving - before.leaving.len();
                let is_miscounted = before.counts.fixed + placed + stay != replicas;
                let wrong = rules.or(broken).len() as usize + stay + usize::from(is_miscounted);
                is_enough.then_some((wrong, Waived { cost, placed, stay, rules }))
            });
        let best = outcomes.min_by_key(|(wrong, _)| *wrong);
        best.expect("a base may stay as it is").1
    }

    /// Whether a base with this result can have these services beside its fixed ones.
    pub(super) fn allows_all(&self, before: &Replicas, waived: Waived, places: &[Place]) -> bool {
        let had: Vec<Place> = [&before.fixed[..], &before.own, &before.leaving].concat();
        let mut taken = before.fixed.clone();
        places.iter().all(|&place| {
            let fits = self.allows(&taken, place, waived.rules, &had);
            taken.push(place);
            fits
        })
    }

    fn allows(&self, taken: &[Place], place: Place, waived: RuleSet, had: &[Place]) -> bool {
        !taken.contains(&place)
            && self.caps.iter().all(|cap| {
                let raised =
                    if waived.has(cap.rule) { self.count(had, place, cap.level) } else { 0 };
                self.count(taken, place, cap.level) < self.cap_at(cap, place).max(raised)
            })
    }

    /// The cap of the domain around a place.
    fn cap_at(&self, caps: &RuleCaps, around: Place) -> usize {
        caps.most[usize::from(self.domains[caps.level.index()][around.index()])].into()
    }

    /// The number of these services in the domain around a place.
    fn count(&self, places: &[Place], around: Place, level: Level) -> usize {
        let domain = &self.domains[level.index()];
        places.iter().filter(|place| domain[place.index()] == domain[around.index()]).count()
    }

    /// The rules that these services break.
    fn broken_by(&self, places: &[Place]) -> RuleSet {
        let is_over = |cap: &&RuleCaps| {
            places
                .iter()
                .any(|&place| self.count(places, place, cap.level) > self.cap_at(cap, place))
        };
        self.caps.iter().filter(is_over).map(|cap| cap.rule).collect()
    }

    /// The services that the base can place, the cheapest first: its own, and those in the lists.
    fn offers(&mut self, before: &Replicas, had: &[Place]) -> Vec<Priced> {
        let mut offers: Vec<Priced> = before
            .own
            .iter()
            .map(|&place| Priced { cost: -self.prices[place.index()], place })
            .collect();
        let mut lists = vec![None];
        for cap in self.caps {
            for &place in had {
                if self.count(had, place, cap.level) > self.cap_at(cap, place) {
                    lists.push(Some((cap.level, self.domains[cap.level.index()][place.index()])));
                }
            }
        }
        lists.sort_unstable();
        lists.dedup();
        for list in lists {
            if !self.cheapest.contains_key(&list) {
                let cheapest = self.find_cheapest(list);
                self.cheapest.insert(list, cheapest);
            }
            offers.extend(&self.cheapest[&list]);
        }
        offers.sort_unstable();
        offers
    }

    /// The services in a domain that the greedy choice takes first, with only the caps within the
    /// domain.
    fn find_cheapest(&self, domain: Option<(Level, u16)>) -> Vec<Priced> {
        let open = &self.terms.roles.open;
        let places = match domain {
            None => 0..open.len(),
            Some((level, number)) => {
                self.terms.topology.domains(level)[usize::from(number)].members()
            }
        };
        let mut all: Vec<Priced> = places
            .filter(|&place| open[place])
            .map(|place| Priced { cost: 1 - self.prices[place], place: Place::new(place) })
            .collect();
        all.sort_unstable();
        let is_within = |cap: &&RuleCaps| domain.is_none_or(|(level, _)| cap.level > level);
        let mut taken: Vec<Place> = Vec::new();
        all.retain(|offer| {
            let fits = taken.len() < self.width
                && self.caps.iter().filter(is_within).all(|cap| {
                    self.count(&taken, offer.place, cap.level) < self.cap_at(cap, offer.place)
                });
            taken.extend(fits.then_some(offer.place));
            fits
        });
        all
    }
}

/// The number of the domain of each place.
fn domains(topology: &Topology, level: Level) -> Vec<u16> {
    let mut domains = Vec::with_capacity(topology.services().len());
    for (number, domain) in (0..=u16::MAX).zip(topology.domains(level)) {
        domains.resize(domain.members().end, number);
    }
    domains
}
