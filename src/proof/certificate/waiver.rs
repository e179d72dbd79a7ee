//! Finds the result for a base that has no room for all its replicas because of held services.
//!
//! `docs/algorithm.md` says what such a base has to keep, and which rules it may *waive*. In the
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

use std::collections::BTreeMap;

use super::greedy::{MinTerm, Priced};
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
    /// The lists of the services that matter. Each is made when a base first needs it.
    lists: BTreeMap<Scope, Vec<Priced>>,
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
    offers: Vec<Priced>,
    /// The known services that it should leave. Those that are up come first.
    leaving: Vec<Place>,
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
    pub(super) rules: RuleSet,
}

impl<'a> Waivers<'a> {
    pub(super) fn new(terms: &'a Terms<'a>, prices: &'a [i64]) -> Self {
        Self {
            caps: terms.by_rule,
            domains: Level::ALL.map(|level| domains(terms.topology, level)),
            width: terms.replicas.max(terms.mapping.width()),
            lists: BTreeMap::new(),
            terms,
            prices,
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
            let replicas = before.counts.fixed + waived.placed + waived.stay;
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

    /// The minimum term of a base that keeps all rules, but no floors or bare caps.
    pub(super) fn without_floors(&mut self, before: &Replicas, to_place: usize) -> MinTerm {
        let offers = self.offers(before, &[]);
        self.take_offers(&mut before.fixed.clone(), &offers, to_place, (RuleSet::default(), &[]))
    }

    /// Adds up to `to_place` offers to the services `taken`, under a waiver and for these old places.
    fn take_offers(
        &self,
        taken: &mut Vec<Place>,
        offers: &[Priced],
        to_place: usize,
        (rules, old_places): (RuleSet, &[Place]),
    ) -> MinTerm {
        let mut term = MinTerm { cost: 0, placed: 0 };
        for offer in offers {
            if term.placed < to_place && self.allows(taken, offer.place, rules, old_places) {
                taken.push(offer.place);
                term.placed += 1;
                term.cost += i128::from(offer.cost);
            }
        }
        term
    }

    /// The result for a base that waives these rules. `None` if it can't keep enough replicas.
    fn try_waiving(&self, case: &Case<'_>, rules: RuleSet) -> Option<Waived> {
        let before = case.before;
        let mut taken = before.fixed.clone();
        let MinTerm { cost, placed } =
            self.take_offers(&mut taken, &case.offers, before.to_place, (rules, &case.old_places));

        // The base must not fall below these numbers. Placed replicas count for both, since they
        // are up.
        let counts = before.counts;
        let min_replicas = counts.all.min(before.wanted);
        let min_up = counts.least_up(before.wanted);
        let mut lacking_up = min_up.saturating_sub(counts.fixed_up + placed);
        let stay = min_replicas.saturating_sub(counts.fixed + placed).max(lacking_up);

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
        Some(Waived { cost, placed, stay, rules })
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
        if taken.contains(&place) {
            return false;
        }
        self.caps.iter().all(|caps| self.has_room(caps, taken, place, (waived, old_places)))
    }

    /// The same for the caps of one rule at one level.
    pub(super) fn has_room(
        &self,
        caps: &RuleCaps,
        taken: &[Place],
        place: Place,
        (waived, old_places): (RuleSet, &[Place]),
    ) -> bool {
        let mut cap = self.cap_around(caps, place);
        if waived.has(caps.rule) {
            cap = cap.max(self.count_around(old_places, place, caps.level));
        }
        self.count_around(taken, place, caps.level) < cap
    }

    /// The index of the domain around a place.
    pub(super) fn domain(&self, level: Level, place: Place) -> usize {
        self.domains[level.index()][place.index()].into()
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
    fn offers(&mut self, before: &Replicas, old_places: &[Place]) -> Vec<Priced> {
        let priced = |&place: &Place| Priced { cost: -self.prices[place.index()], place };
        let mut offers: Vec<Priced> = before.own.iter().map(priced).collect();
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
    fn make_list(&self, scope: Scope) -> Vec<Priced> {
        let open = &self.terms.roles.open;
        let places = match scope {
            Scope::Cluster => 0..open.len(),
            Scope::Domain { level, index } => {
                self.terms.topology.domains(level)[usize::from(index)].members()
            }
        };
        let priced = |place| Priced { cost: 1 - self.prices[place], place: Place::new(place) };
        let mut offers: Vec<Priced> = places.filter(|&place| open[place]).map(priced).collect();
        offers.sort_unstable();

        let mut list = Vec::new();
        let mut taken = Vec::new();
        for offer in offers {
            if taken.len() == self.width {
                break;
            }
            let has_room = |caps: &RuleCaps| {
                let replicas = self.count_around(&taken, offer.place, caps.level);
                replicas < self.cap_around(caps, offer.place)
            };
            if self.caps.iter().filter(|caps| scope.encloses(caps.level)).all(has_room) {
                taken.push(offer.place);
                list.push(offer);
            }
        }
        list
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
