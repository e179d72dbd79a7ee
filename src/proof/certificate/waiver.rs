//! Finds the result for a base that may pay a price, or that held services leave no room for all its replicas.
//!
//! `docs/algorithm.md` says what a base without room has to keep, and which rules it may *waive*. In the
//! domains of a waived rule, it can have as many replicas as it had, if this is more than the cap.
//! The sets of services that are then possible form a laminar matroid, too, so a greedy choice
//! finds the cheapest of the largest sets. If this set is too small, some replicas *stay* that
//! should leave.
//!
//! Such a base has no floors. In a decommission, it waives no rule.
//!
//! Each set of waived rules is tried, and the one that leaves the fewest broken rules is used. Ties
//! go to the set with the fewest rules, then to the first. Each of these counts as one broken rule:
//! a replica that stays, a rule on domains that is waived or that fixed replicas break, and a wrong
//! number of replicas.
//!
//! # Which services matter
//!
//! Trying every service for every base would take too long, so the greedy choice uses short lists.
//! There is a list for the whole cluster, and one for each domain in which the base exceeded a cap.
//! A list has the services that the greedy choice takes first if only the caps *within* its domain
//! count. A service that is in no list is never needed. It is missing from the list of the cluster
//! for one of two reasons:
//!
//! - The list has as many services as the widest base has replicas. Then cheaper services fill the
//!   base.
//! - Cheaper services fill a domain around the service up to its cap. If the base has to keep this
//!   cap, they leave no room for the service. Otherwise the base exceeded the cap, so the domain
//!   has its own list. The same argument applies to that list.
//!
//! # Prices
//!
//! The k-th replica above a default cap costs k times [`EXCESS_WEIGHT`]. These costs are convex, and the domains
//! are nested, so the cost of a set is M♮-convex (Murota 2003). The cheapest set of each size is then that of the
//! size before, plus the service that adds the least. The lists stay complete, since services are substitutes: an own
//! or fixed replica makes a base take no service that it would leave otherwise.

use std::collections::BTreeMap;

use super::greedy::MinTerm;
use super::terms::{Replicas, Terms};
use super::{EXCESS_WEIGHT, Potentials};
use crate::cluster::{Level, RuleSet, Topology};
use crate::placement::RuleCaps;
use crate::util::Place;

/// A service, and its cost for a base without the price of any excess.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Offer {
    cost: i128,
    place: Place,
}

/// Finds the results for one base after another.
#[derive(Debug)]
pub(super) struct Waivers<'a> {
    terms: &'a Terms<'a>,
    potentials: &'a Potentials,
    caps: &'a [RuleCaps],
    /// By level, the domain of each place.
    domains: [Vec<u16>; 4],
    /// The maximum number of replicas of a base.
    width: usize,
    /// The lists of the services that matter. Each is made when a base first needs it.
    lists: BTreeMap<Scope, Vec<Offer>>,
}

/// The part of the cluster that a list of services is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    Cluster,
    Domain { level: Level, index: u16 },
}

impl Scope {
    /// Whether the domains of a level lie within this scope, and are finer than it.
    fn encloses(self, inner: Level) -> bool {
        match self {
            Self::Cluster => true,
            Self::Domain { level, .. } => inner > level,
        }
    }
}

/// A base without room, with all that is the same for each set of waived rules.
struct Case<'a> {
    before: &'a Replicas,
    /// The places of all its replicas.
    old_places: Vec<Place>,
    /// The services that it can place, the cheapest first.
    offers: Vec<Offer>,
    /// The known services that it should leave. Those that are up come first.
    leaving: Vec<Place>,
}

/// The result for a base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Waived {
    pub(super) term: MinTerm,
    /// The number of replicas that stay although they should leave.
    pub(super) stay: usize,
    /// The rules that it waives.
    pub(super) rules: RuleSet,
}

impl<'a> Waivers<'a> {
    pub(super) fn new(terms: &'a Terms<'a>, potentials: &'a Potentials) -> Self {
        Self {
            caps: terms.by_rule,
            domains: Level::ALL.map(|level| domains(terms.topology, level)),
            width: terms.replicas.max(terms.mapping.width()),
            lists: BTreeMap::new(),
            terms,
            potentials,
        }
    }

    /// The result for a base that has no room for all the replicas that it should place.
    pub(super) fn choose(&mut self, before: &Replicas) -> Waived {
        let old_places = before.all_places();
        let offers = self.offers(before, &old_places);
        let mut leaving = before.leaving.clone();
        leaving.sort_by_key(|&place| !self.terms.is_up(place));
        let case = Case { before, old_places, offers, leaving };

        let broken_by_fixed = self.broken_by(&before.fixed);
        let broken_rules = |waived: &Waived| {
            let broken_caps = waived.rules.or(broken_by_fixed).len() as usize;
            let replicas = before.counts.fixed + waived.term.placed + waived.stay;
            let wrong_count = usize::from(replicas != before.wanted);
            broken_caps + waived.stay + wrong_count
        };

        // A base may only waive rules that it breaks already. Smaller sets come first, and
        // `min_by_key` takes the first of equals.
        let waivable = self.broken_by(&case.old_places);
        let rule_sets = RuleSet::ALL.into_iter().filter(|rules| rules.is_within(waivable));
        let results = rule_sets.filter_map(|rules| self.try_waiving(&case, rules));
        results.min_by_key(broken_rules).expect("a base may stay as it is")
    }

    /// The minimum term of a base that keeps all rules, but no floors.
    pub(super) fn without_floors(&mut self, before: &Replicas, to_place: usize) -> MinTerm {
        let offers = self.offers(before, &[]);
        let fits = |taken: &[Place], place| self.allows(taken, place, RuleSet::default(), &[]);
        self.take_offers(&mut before.fixed.clone(), &offers, to_place, fits)
    }

    /// Adds up to `to_place` offers to the services `taken`, each time the one that fits and adds the least.
    fn take_offers(
        &self,
        taken: &mut Vec<Place>,
        mut offers: &[Offer],
        to_place: usize,
        fits: impl Fn(&[Place], Place) -> bool,
    ) -> MinTerm {
        let mut term = MinTerm { cost: 0, placed: 0 };
        while term.placed < to_place
            && let Some(first) = offers.iter().position(|offer| fits(taken, offer.place))
        {
            let priced = |&Offer { cost, place }| {
                let cost = cost + EXCESS_WEIGHT * self.price(taken, place) as i128;
                Offer { cost, place }
            };
            offers = &offers[first..];
            let mut best = priced(&offers[0]);
            for offer in &offers[1..] {
                // The offers ascend, and no price is negative.
                if offer.cost >= best.cost {
                    break;
                }
                let rival = priced(offer);
                if rival < best && fits(taken, offer.place) {
                    best = rival;
                }
            }
            taken.push(best.place);
            term.placed += 1;
            term.cost += best.cost;
        }
        term
    }

    /// The result for a base that waives these rules. `None` if it can't keep enough replicas.
    fn try_waiving(&self, case: &Case<'_>, rules: RuleSet) -> Option<Waived> {
        let before = case.before;
        let mut taken = before.fixed.clone();
        let fits = |taken: &[Place], place| self.allows(taken, place, rules, &case.old_places);
        let term = self.take_offers(&mut taken, &case.offers, before.to_place, fits);

        // The base must not fall below these numbers. Placed replicas count for both, since they
        // are up.
        let counts = before.counts;
        let min_replicas = counts.all.min(before.wanted);
        let min_up = counts.least_up(before.wanted);
        let mut lacking_up = min_up.saturating_sub(counts.fixed_up + term.placed);
        let stay = min_replicas.saturating_sub(counts.fixed + term.placed).max(lacking_up);

        // Replicas that should leave make up the difference.
        let mut lacking = stay;
        for &place in &case.leaving {
            if lacking > 0 && self.allows(&taken, place, rules, &case.old_places) {
                taken.push(place);
                lacking -= 1;
                if self.terms.is_up(place) {
                    lacking_up = lacking_up.saturating_sub(1);
                }
            }
        }
        // Replicas on unknown services are in no domain, so they can always stay. They are not up.
        let unknown = counts.leaving - before.leaving.len();
        if lacking_up > 0 || lacking > unknown {
            return None;
        }
        Some(Waived { term, stay, rules })
    }

    /// Whether a base that waives some rules can have these services with its fixed ones.
    pub(super) fn allows_all(&self, before: &Replicas, waived: RuleSet, places: &[Place]) -> bool {
        let old_places = before.all_places();
        let mut taken = before.fixed.clone();
        for &place in places {
            if !self.allows(&taken, place, waived, &old_places) {
                return false;
            }
            taken.push(place);
        }
        true
    }

    /// Whether a base with the services `taken` can have one more. Under a waived rule, a domain
    /// can have as many replicas as it has in `old_places`.
    fn allows(&self, taken: &[Place], place: Place, waived: RuleSet, old_places: &[Place]) -> bool {
        let has_room = |caps: &RuleCaps| {
            let mut cap = self.cap_around(caps, place);
            if waived.has(caps.rule) {
                cap = cap.max(self.count_around(old_places, place, caps.level));
            }
            self.count_around(taken, place, caps.level) < cap
        };
        !taken.contains(&place) && self.caps.iter().all(has_room)
    }

    /// The price of one more replica at a place, for a base with the services `taken`.
    pub(super) fn price(&self, taken: &[Place], place: Place) -> usize {
        let in_domain = |&(level, cap): &(Level, u16)| {
            (self.count_around(taken, place, level) + 1).saturating_sub(cap.into())
        };
        self.terms.priced_caps.iter().map(in_domain).sum()
    }

    /// The cap of the domain around a place.
    fn cap_around(&self, caps: &RuleCaps, place: Place) -> usize {
        let domain = self.domains[caps.level.index()][place.index()];
        caps.most[usize::from(domain)].into()
    }

    /// The number of these services in the domain around a place.
    fn count_around(&self, places: &[Place], place: Place, level: Level) -> usize {
        let domains = &self.domains[level.index()];
        places.iter().filter(|other| domains[other.index()] == domains[place.index()]).count()
    }

    /// Whether these services exceed the cap of the domain around a place.
    fn exceed_cap(&self, places: &[Place], place: Place, caps: &RuleCaps) -> bool {
        self.count_around(places, place, caps.level) > self.cap_around(caps, place)
    }

    /// The rules that these services break.
    fn broken_by(&self, places: &[Place]) -> RuleSet {
        let is_exceeded =
            |caps: &&RuleCaps| places.iter().any(|&place| self.exceed_cap(places, place, caps));
        self.caps.iter().filter(is_exceeded).map(|caps| caps.rule).collect()
    }

    /// The services that the base can place, the cheapest first: its own, and those in the lists.
    fn offers(&mut self, before: &Replicas, old_places: &[Place]) -> Vec<Offer> {
        let mut offers = Vec::with_capacity(before.own.len() + self.width);
        offers.extend(before.own.iter().map(|&place| self.offer(place, 0)));
        for scope in self.scopes(old_places) {
            if !self.lists.contains_key(&scope) {
                let list = self.make_list(scope);
                self.lists.insert(scope, list);
            }
            offers.extend(&self.lists[&scope]);
        }
        offers.sort_unstable();
        offers
    }

    /// The scopes whose lists a base needs: the cluster, and each domain whose cap it exceeds.
    fn scopes(&self, old_places: &[Place]) -> Vec<Scope> {
        let mut scopes = vec![Scope::Cluster];
        for caps in self.caps {
            for &place in old_places {
                if self.exceed_cap(old_places, place, caps) {
                    let index = self.domains[caps.level.index()][place.index()];
                    scopes.push(Scope::Domain { level: caps.level, index });
                }
            }
        }
        scopes.sort_unstable();
        scopes.dedup();
        scopes
    }

    /// The services in a scope that the greedy choice takes first, with only the caps within this
    /// scope.
    fn make_list(&self, scope: Scope) -> Vec<Offer> {
        let open = &self.terms.roles.open;
        let places = match scope {
            Scope::Cluster => 0..open.len(),
            Scope::Domain { level, index } => {
                self.terms.topology.domains(level)[usize::from(index)].members()
            }
        };
        let new = |place| self.offer(place, 1);
        let mut offers: Vec<_> =
            places.filter(|&place| open[place]).map(Place::new).map(new).collect();
        offers.sort_unstable();

        let fits = |taken: &[Place], place| {
            let has_room = |caps: &RuleCaps| {
                self.count_around(taken, place, caps.level) < self.cap_around(caps, place)
            };
            let mut within = self.caps.iter().filter(|caps| scope.encloses(caps.level));
            !taken.contains(&place) && within.all(has_room)
        };
        let mut taken = Vec::new();
        self.take_offers(&mut taken, &offers, self.width, fits);
        taken.into_iter().map(new).collect()
    }

    /// The offer of a service that costs a base so many moves.
    fn offer(&self, place: Place, moves: i128) -> Offer {
        let number = self.potentials.wide(|numbers| numbers.services[place.index()]);
        Offer { cost: moves - number, place }
    }
}

/// The index of the domain of each place.
fn domains(topology: &Topology, level: Level) -> Vec<u16> {
    let mut domains = Vec::with_capacity(topology.services().len());
    for (index, domain) in (0..=u16::MAX).zip(topology.domains(level)) {
        domains.resize(domain.members().end, index);
    }
    domains
}
