//! Finds the minimum term of a base whose replicas may exceed the default caps at a price.
//!
//! The k-th replica above the cap of a domain costs k times [`EXCESS_WEIGHT`]. These costs are convex, and the
//! domains are nested. So the cheapest set of each size is that of the size before, plus the service that adds the
//! least (Murota 2003: the cost is M♮-convex).
//!
//! The replicas of a base *touch* few domains. Within an untouched part of a touched domain, all services have the
//! same price and the same room. So only the cheapest untouched part of each touched domain matters, and the
//! cheapest open service in it.

use std::collections::HashMap;

use super::bound::Totals;
use super::greedy::MinTerm;
use super::terms::{Replicas, Terms};
use super::waiver::Waivers;
use super::{EXCESS_WEIGHT, Potentials};
use crate::cluster::{Level, RuleSet};
use crate::util::Place;

/// An open service, and its cost for a base to which it is new.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Offer {
    cost: i128,
    place: Place,
}

/// The cheapest offer of each part of a domain, ascending by cost.
struct Offers {
    of_sites: Vec<Offer>,
    /// By level and domain. The parts of a volume are its services, of which a base can have only one.
    of_parts: [Vec<Vec<Offer>>; 4],
}

impl Offers {
    fn new(terms: &Terms<'_>, numbers: &[i128]) -> Self {
        let offer = |place: usize| Offer { cost: 1 - numbers[place], place: Place::new(place) };
        let cheapest =
            |parts: &[Vec<Offer>]| parts.iter().filter_map(|part| part.first().copied()).collect();
        let mut of_parts = [const { Vec::<Vec<Offer>>::new() }; 4];
        for level in Level::ALL.into_iter().rev() {
            for domain in terms.topology.domains(level) {
                let mut offers: Vec<_> = match level.finer() {
                    Some(finer) => cheapest(&of_parts[finer.index()][terms.topology.parts(domain)]),
                    None => domain
                        .members()
                        .filter(|&place| terms.roles.open[place])
                        .map(offer)
                        .collect(),
                };
                offers.sort_unstable();
                of_parts[level.index()].push(offers);
            }
        }
        let mut of_sites: Vec<_> = cheapest(&of_parts[Level::Site.index()]);
        of_sites.sort_unstable();
        Self { of_sites, of_parts }
    }
}

/// Chooses the cheapest services for one base after another.
struct Chooser<'a> {
    terms: &'a Terms<'a>,
    waivers: Waivers<'a>,
    /// The number `p(s)` of each service, by place.
    numbers: Vec<i128>,
    offers: Offers,
    /// The fixed replicas of the current base, and the services that it has taken so far.
    taken: Vec<Place>,
}

impl Chooser<'_> {
    /// The minimum term of a base that waives some rules. It places as many replicas as they allow.
    fn min_term(&mut self, base: &Replicas, waived: RuleSet) -> MinTerm {
        let old_places = if waived.is_empty() { Vec::new() } else { base.all_places() };
        self.taken.clone_from(&base.fixed);
        let mut term = MinTerm { cost: 0, placed: 0 };
        while term.placed < base.to_place
            && let Some(next) = self.cheapest(base, (waived, &old_places))
        {
            self.taken.push(next.place);
            term.cost += next.cost;
            term.placed += 1;
        }
        term
    }

    /// The service that adds the least to those that a base has taken.
    fn cheapest(&self, base: &Replicas, waiver: (RuleSet, &[Place])) -> Option<Offer> {
        let Self { waivers, taken, offers, .. } = self;
        let first_untouched = |offers: &[Offer], parts: Option<Level>| {
            let is_touched = |offer: &&Offer| match parts {
                Some(level) => {
                    let part = waivers.domain(level, offer.place);
                    taken.iter().any(|&place| waivers.domain(level, place) == part)
                }
                None => taken.contains(&offer.place),
            };
            offers.iter().find(|offer| !is_touched(offer)).copied()
        };
        let around = |&place: &Place| {
            Level::ALL.map(|level| {
                first_untouched(
                    &offers.of_parts[level.index()][waivers.domain(level, place)],
                    level.finer(),
                )
            })
        };
        let new = taken
            .iter()
            .flat_map(around)
            .chain([first_untouched(&offers.of_sites, Some(Level::Site))]);
        let own = base.own.iter().filter(|place| !taken.contains(place));
        let own = own.map(|&place| Offer { cost: -self.numbers[place.index()], place });

        let mut best: Option<Offer> = None;
        for Offer { cost, place } in own.chain(new.flatten()) {
            if best.is_some_and(|best| best.cost <= cost) {
                continue;
            }
            let cost = cost + EXCESS_WEIGHT * waivers.price(taken, place) as i128;
            let has_room = || {
                self.terms.by_rule.iter().all(|caps| waivers.has_room(caps, taken, place, waiver))
            };
            if best.is_none_or(|best| cost < best.cost) && has_room() {
                best = Some(Offer { cost, place });
            }
        }
        best
    }
}

impl Terms<'_> {
    /// The totals of all bases, whatever the terms are.
    pub(super) fn priced_totals(&self, potentials: &Potentials) -> Totals {
        let number = |place| potentials.wide(|numbers| numbers.services[place]);
        let numbers: Vec<_> = (0..potentials.services.len()).map(number).collect();
        // A waiver depends only on the sizes of sets.
        let zeros = vec![0; numbers.len()];
        let mut chooser = Chooser {
            terms: self,
            waivers: Waivers::new(self, &zeros),
            offers: Offers::new(self, &numbers),
            numbers,
            taken: Vec::new(),
        };

        let mut totals = self.zero_totals();
        let mut replicas = Replicas::default();
        // Small clusters have few different rows.
        let mut terms = HashMap::new();
        for base in 0..self.mapping.num_bases() {
            self.split(base, &mut replicas);
            for place in &replicas.fixed {
                totals.fixed_loads[place.index()] += 1;
            }
            if replicas.to_place == 0 {
                continue;
            }
            let key = (self.mapping.row(base), replicas.wanted, self.is_short(base));
            totals.add(*terms.entry(key).or_insert_with(|| {
                let term = chooser.min_term(&replicas, RuleSet::default());
                if term.placed == replicas.to_place || self.roles.is_decommission {
                    return term;
                }
                let waived = chooser.waivers.choose(&replicas).rules;
                chooser.min_term(&replicas, waived)
            }));
        }
        totals.fixed_loads = self.without_unavailable(totals.fixed_loads);
        totals
    }
}
