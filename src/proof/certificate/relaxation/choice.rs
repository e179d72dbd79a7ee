//! The best choice of one base at given prices.
//!
//! A valid base has to stay valid. An invalid one can become valid, or take any other set of services
//! that makes it no worse:
//!
//! - It keeps as many replicas as it had, up to the wanted number, and as many that are up.
//! - It gets no more replicas than it had or than are wanted.
//! - No domain gets more of them than its cap or than it had.
//!
//! In both cases the sets form a laminar matroid, so a greedy choice finds the cheapest set of each
//! size. Replicas that have to leave are in no load, so an invalid base keeps them for free. They
//! don't count against its caps here. This only adds choices, so the bound stays true.

use super::limits::Amounts;
use crate::proof::certificate::greedy::Priced;
use crate::proof::certificate::terms::{Replicas, Terms};
use crate::util::Place;

/// The value 1 in the unit of prices. Small denominators divide it, since the best prices often have
/// them.
pub(super) const ONE: i64 = 2_520 << 12;

/// The result that a bound counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::proof::certificate) enum Aim {
    Quorums,
    Repairs,
}

/// A base before the plan.
#[derive(Debug, Default)]
pub(super) struct Row {
    replicas: Replicas,
    /// The places of all its replicas.
    had: Vec<Place>,
    pub(super) is_valid: bool,
    /// Whether its fixed replicas break no rule.
    can_be_valid: bool,
    /// The number of replicas that it has to place to restore its quorum; `None` if no quorum is to
    /// be restored.
    for_quorum: Option<usize>,
}

impl Row {
    /// Reads a base that is not frozen.
    pub(super) fn read(&mut self, terms: &Terms<'_>, base: usize) {
        let names = terms.mapping.row(base);
        terms.names.split(names, false, &mut self.replicas);
        let Replicas { own, fixed, leaving, counts } = &self.replicas;
        self.had.clear();
        self.had.extend(fixed.iter().chain(own).chain(leaving));
        self.can_be_valid = terms.are_fixed_valid(&self.replicas);
        let keeps_caps = |at: usize| terms.caps.allows(&self.had[..at], self.had[at]);
        self.is_valid = self.can_be_valid
            && names.len() == terms.replicas
            && fixed.len() + own.len() == terms.replicas
            && (1..terms.replicas).all(keeps_caps);
        let quorum = counts.all.min(terms.replicas) / 2 + 1;
        let is_to_restore = !self.is_valid && terms.is_restorable(base, *counts);
        self.for_quorum = is_to_restore.then(|| quorum.saturating_sub(self.others_up()));
    }

    /// The number of fixed and leaving replicas that are up.
    fn others_up(&self) -> usize {
        self.replicas.counts.up - self.replicas.own.len()
    }

    /// The minimum number of replicas that the base places if `wanted` are wanted.
    fn least_placed(&self, wanted: usize) -> usize {
        let counts = self.replicas.counts;
        let lacking = counts.all.min(wanted).saturating_sub(counts.fixed + counts.leaving);
        lacking.max(counts.up.min(wanted).saturating_sub(self.others_up()))
    }

    /// The choice that changes nothing.
    pub(super) fn unchanged(&self) -> Choice {
        Choice { places: self.replicas.own.clone(), has_quorum: false }
    }

    /// Adds the amounts that a choice uses, for `count` such bases.
    pub(super) fn add_use(&self, choice: &Choice, count: i64, amounts: &mut Amounts) {
        let own = &self.replicas.own;
        for place in own {
            amounts.loads[place.index()] -= count;
        }
        for place in &choice.places {
            amounts.loads[place.index()] += count;
            amounts.moves += count * i64::from(!own.contains(place));
        }
        amounts.quorums += count * i64::from(choice.has_quorum);
    }
}

/// A base after the plan.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Choice {
    /// Its services, without those of fixed and leaving replicas.
    places: Vec<Place>,
    /// Whether its quorum is restored.
    has_quorum: bool,
}

/// Finds the best choices of one base after another.
#[derive(Debug)]
pub(super) struct Chooser<'a> {
    terms: &'a Terms<'a>,
    aim: Aim,
    prices: Amounts,
    /// The open services, ascending by their cost as a new replica.
    offers: Vec<Priced>,
    /// The offers that an empty base takes. A valid base needs no others, as
    /// [`greedy`](crate::proof::certificate::greedy) proves.
    first: Vec<Priced>,
    own: Vec<Priced>,
    /// The fixed replicas of the base, and then the services of the last greedy choice.
    taken: Vec<Place>,
    /// The cost of the first 0, 1, 2 and more services of this choice.
    costs: Vec<i64>,
    /// The work so far.
    pub(super) steps: usize,
}

impl<'a> Chooser<'a> {
    /// Prices have to be set before the first choice.
    pub(super) fn new(terms: &'a Terms<'a>, aim: Aim) -> Self {
        let open = &terms.roles.open;
        let places = Place::all(open.len()).filter(|place| open[place.index()]);
        let offers = places.map(|place| Priced { cost: 0, place }).collect();
        let (first, own, taken, costs) = Default::default();
        Self { terms, aim, prices: Amounts::default(), offers, first, own, taken, costs, steps: 0 }
    }

    pub(super) fn set_prices(&mut self, prices: Amounts) {
        for offer in &mut self.offers {
            offer.cost = prices.moves + prices.loads[offer.place.index()];
        }
        self.offers.sort_unstable();
        self.first.clear();
        self.taken.clear();
        for &offer in &self.offers {
            if self.taken.len() < self.terms.replicas
                && self.terms.caps.allows(&self.taken, offer.place)
            {
                self.taken.push(offer.place);
                self.first.push(offer);
            }
        }
        self.steps += (4 + self.first.len()) * prices.loads.len();
        self.prices = prices;
    }

    /// Finds the choice with the highest *gain*, its value minus its price. Returns this gain.
    pub(super) fn choose(&mut self, row: &Row, choice: &mut Choice) -> i64 {
        let Replicas { own, fixed, counts, .. } = &row.replicas;
        let (wanted, prices) = (self.terms.replicas, &self.prices);
        self.own.clear();
        self.own
            .extend(own.iter().map(|&place| Priced { cost: prices.loads[place.index()], place }));
        self.own.sort_unstable();
        let freed: i64 = self.own.iter().map(|own| own.cost).sum();
        let value = |aim: Aim| if aim == self.aim { ONE } else { 0 };
        // A restored quorum never counts as a loss. So a choice gains nothing by hiding one.
        let for_quorum = (value(Aim::Quorums) - prices.quorums).max(0);
        let for_repair = if row.is_valid { 0 } else { value(Aim::Repairs) };

        let mut best = i64::MIN;
        let mut consider = |chooser: &Self, placed: usize, value: i64, has_quorum: bool| {
            let Some(cost) = chooser.costs.get(placed) else { return };
            let gain = value + if has_quorum { for_quorum } else { 0 } + freed - cost;
            if gain > best {
                (best, choice.has_quorum) = (gain, has_quorum);
                choice.places.clear();
                choice.places.extend(&chooser.taken[fixed.len()..][..placed]);
            }
        };
        if !row.is_valid {
            let most = counts.all.max(wanted) - counts.fixed;
            let least = row.least_placed(wanted);
            self.take_cheapest(row, false, least.max(row.for_quorum.unwrap_or(0)), most);
            for placed in least..=most {
                consider(self, placed, 0, row.for_quorum.is_some_and(|least| placed >= least));
            }
        }
        if let Some(placed) = wanted.checked_sub(fixed.len()).filter(|_| row.can_be_valid) {
            self.take_cheapest(row, true, placed, placed);
            consider(self, placed, for_repair, row.for_quorum.is_some());
        }
        best
    }

    /// Takes services for a valid or an invalid result, the cheapest first: `needed` ones if they fit,
    /// and up to `most` while their cost is negative.
    fn take_cheapest(&mut self, row: &Row, as_valid: bool, needed: usize, most: usize) {
        let Self { terms, taken, costs, steps, .. } = self;
        let replicas = &row.replicas;
        let (offers, had) =
            if as_valid { (&self.first, &[][..]) } else { (&self.offers, &row.had[..]) };
        taken.clone_from(&replicas.fixed);
        costs.clear();
        costs.push(0);
        let mut own = self.own.iter().peekable();
        let mut offers = offers.iter().filter(|it| !replicas.own.contains(&it.place)).peekable();
        while costs.len() <= most {
            let next = own.next_if(|own| offers.peek().is_none_or(|offer| own.cost <= offer.cost));
            let is_useful = |next: &&Priced| costs.len() <= needed || next.cost < 0;
            let Some(next) = next.or_else(|| offers.next()).filter(is_useful) else { break };
            *steps += taken.len() + 1;
            if terms.caps.allows_as_before(taken, had, next.place) {
                taken.push(next.place);
                costs.push(costs[costs.len() - 1] + next.cost);
            }
        }
    }
}
