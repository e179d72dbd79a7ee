//! The best choice of one base at given prices.
//!
//! A valid base has to stay valid. An invalid one can become valid, or take any other set of
//! services that makes it no worse:
//!
//! - It keeps as many replicas as it had, up to the wanted number, and as many that are up.
//! - It gets no more replicas than it had or than are wanted.
//! - No domain gets more of them than its cap or than it had.
//!
//! In both cases the sets form a laminar matroid, so a greedy choice finds the cheapest set of each
//! size. Replicas that have to leave are in no load, so an invalid base keeps them for free. They
//! don't count against its caps here. This only adds choices, so the bound stays true.

use super::limits::{Amounts, Prices};
use crate::proof::certificate::greedy::Priced;
use crate::proof::certificate::terms::{Replicas, Terms};
use crate::util::Place;

/// The value 1 in the unit of prices. Small denominators divide it, since the best prices often
/// have them.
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
    places: Vec<Place>,
    pub(super) is_valid: bool,
    /// Whether its fixed replicas break no rule.
    can_be_valid: bool,
    /// The number of replicas that it has to place to restore its quorum; `None` if no quorum is to
    /// be restored.
    placed_for_quorum: Option<usize>,
}

impl Row {
    /// Reads a base that is not frozen.
    pub(super) fn read(&mut self, terms: &Terms<'_>, base: usize) {
        let names = terms.mapping.row(base);
        terms.names.split(names, false, &mut self.replicas);
        let Replicas { own, fixed, leaving, counts } = &self.replicas;
        self.places.clear();
        self.places.extend(fixed.iter().chain(own).chain(leaving));

        self.can_be_valid = terms.are_fixed_valid(&self.replicas);
        // The second condition excludes repeated names, and replicas that have to leave.
        let has_wanted_replicas =
            names.len() == terms.replicas && fixed.len() + own.len() == terms.replicas;
        let keeps_caps = |index| terms.caps.allows(&self.places[..index], self.places[index]);
        self.is_valid =
            self.can_be_valid && has_wanted_replicas && (1..terms.replicas).all(keeps_caps);

        self.placed_for_quorum = if !self.is_valid && terms.is_restorable(base, *counts) {
            let quorum = counts.all.min(terms.replicas) / 2 + 1;
            Some(quorum.saturating_sub(self.others_up()))
        } else {
            None
        };
    }

    /// The number of fixed and leaving replicas that are up.
    fn others_up(&self) -> usize {
        // Own replicas are on available services, so all of them are up.
        self.replicas.counts.up - self.replicas.own.len()
    }

    /// The minimum number of replicas that the base places, so that it keeps as many replicas as it
    /// had, and as many that are up. Neither number has to exceed `wanted`.
    fn min_placed(&self, wanted: usize) -> usize {
        let counts = self.replicas.counts;
        let lacking = counts.all.min(wanted).saturating_sub(counts.fixed + counts.leaving);
        let lacking_up = counts.up.min(wanted).saturating_sub(self.others_up());
        lacking.max(lacking_up)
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
            if !own.contains(place) {
                amounts.moves += count;
            }
        }
        if choice.has_quorum {
            amounts.quorums += count;
        }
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

/// Which sets of services a base chooses from.
#[derive(Debug, Clone, Copy)]
enum Target {
    /// Those that keep the caps.
    Valid,
    /// Those that make it no worse.
    NoWorse,
}

/// A choice that consists of the first services that the greedy choice has taken.
#[derive(Debug, Clone, Copy)]
struct Candidate {
    /// The number of these services.
    placed: usize,
    is_repair: bool,
    has_quorum: bool,
}

/// The best choice for a base so far.
struct Best<'a> {
    gain: i64,
    choice: &'a mut Choice,
}

/// Finds the best choices of one base after another.
#[derive(Debug)]
pub(super) struct Chooser<'a> {
    terms: &'a Terms<'a>,
    aim: Aim,
    prices: Prices,
    /// The value of a restored quorum minus its price, but at least 0.
    quorum_gain: i64,
    /// The open services, ascending by their cost as a new replica.
    offers: Vec<Priced>,
    /// The offers that an empty base takes. A valid base needs no others, as
    /// [`greedy`](crate::proof::certificate::greedy) proves.
    first_offers: Vec<Priced>,
    /// The own services of the current base, ascending by cost.
    own: Vec<Priced>,
    /// The cost of all these services. Each choice gets it back, since only changes have a price.
    refund: i64,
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
        Self {
            terms,
            aim,
            prices: Prices::default(),
            quorum_gain: 0,
            offers: places.map(|place| Priced { cost: 0, place }).collect(),
            first_offers: Vec::new(),
            own: Vec::new(),
            refund: 0,
            taken: Vec::new(),
            costs: Vec::new(),
            steps: 0,
        }
    }

    pub(super) fn set_prices(&mut self, prices: Prices) {
        for offer in &mut self.offers {
            offer.cost = prices.per_move + prices.per_replica[offer.place.index()];
        }
        self.offers.sort_unstable();

        self.first_offers.clear();
        self.taken.clear();
        for &offer in &self.offers {
            if self.taken.len() == self.terms.replicas {
                break;
            }
            if self.terms.caps.allows(&self.taken, offer.place) {
                self.taken.push(offer.place);
                self.first_offers.push(offer);
            }
        }
        // An estimate of the work above, and of the work for the prices.
        self.steps += (4 + self.first_offers.len()) * prices.per_replica.len();

        // A restored quorum never counts as a loss. So a choice gains nothing by hiding one.
        self.quorum_gain = (self.value(Aim::Quorums) - prices.per_quorum).max(0);
        self.prices = prices;
    }

    /// The value of a restored quorum or of a repair.
    fn value(&self, result: Aim) -> i64 {
        if result == self.aim { ONE } else { 0 }
    }

    /// Finds the choice with the highest *gain*, its value minus its price. Returns this gain.
    pub(super) fn choose(&mut self, row: &Row, choice: &mut Choice) -> i64 {
        let Replicas { own, fixed, counts, .. } = &row.replicas;
        let priced =
            |&place: &Place| Priced { cost: self.prices.per_replica[place.index()], place };
        self.own.clear();
        self.own.extend(own.iter().map(priced));
        self.own.sort_unstable();
        self.refund = self.own.iter().map(|service| service.cost).sum();

        let wanted = self.terms.replicas;
        let mut best = Best { gain: i64::MIN, choice };
        // Only a base that is invalid may stay invalid.
        if !row.is_valid {
            let min_placed = row.min_placed(wanted);
            let max_placed = counts.all.max(wanted) - counts.fixed;
            let needed = min_placed.max(row.placed_for_quorum.unwrap_or(0));
            self.take_cheapest(row, Target::NoWorse, needed, max_placed);
            for placed in min_placed..=max_placed {
                let has_quorum = row.placed_for_quorum.is_some_and(|minimum| placed >= minimum);
                self.consider(row, Candidate { placed, is_repair: false, has_quorum }, &mut best);
            }
        }

        if row.can_be_valid && fixed.len() <= wanted {
            let placed = wanted - fixed.len();
            self.take_cheapest(row, Target::Valid, placed, placed);
            // A repair also restores the quorum.
            let has_quorum = row.placed_for_quorum.is_some();
            let candidate = Candidate { placed, is_repair: !row.is_valid, has_quorum };
            self.consider(row, candidate, &mut best);
        }
        best.gain
    }

    /// Makes a candidate the best choice if it gains more.
    #[inline]
    fn consider(&self, row: &Row, candidate: Candidate, best: &mut Best<'_>) {
        // The greedy choice may have ended with fewer services.
        let Some(cost) = self.costs.get(candidate.placed) else { return };
        let mut gain = self.refund - cost;
        if candidate.is_repair {
            gain += self.value(Aim::Repairs);
        }
        if candidate.has_quorum {
            gain += self.quorum_gain;
        }

        if gain > best.gain {
            let beside_fixed = &self.taken[row.replicas.fixed.len()..];
            best.gain = gain;
            best.choice.has_quorum = candidate.has_quorum;
            best.choice.places.clear();
            best.choice.places.extend(&beside_fixed[..candidate.placed]);
        }
    }

    /// The greedy choice. Takes services, the cheapest first: `needed` ones if they fit, and up to
    /// `max_placed` while their cost is negative.
    fn take_cheapest(&mut self, row: &Row, target: Target, needed: usize, max_placed: usize) {
        let Self { terms, taken, costs, steps, .. } = self;
        let replicas = &row.replicas;
        taken.clone_from(&replicas.fixed);
        costs.clear();
        costs.push(0);

        let offers = match target {
            Target::Valid => &self.first_offers,
            Target::NoWorse => &self.offers,
        };
        // A domain may have as many replicas as it has of these places, even above its cap.
        let tolerated: &[Place] = match target {
            Target::Valid => &[],
            Target::NoWorse => &row.places,
        };
        let is_new = |offer: &&Priced| !replicas.own.contains(&offer.place);
        let mut offers = offers.iter().filter(is_new).peekable();
        let mut own = self.own.iter().peekable();

        // `costs` has one element more than the base has placed services.
        while costs.len() <= max_placed {
            let cheaper_own =
                own.next_if(|service| offers.peek().is_none_or(|offer| service.cost <= offer.cost));
            let Some(cheapest) = cheaper_own.or_else(|| offers.next()) else { break };
            let has_needed = costs.len() > needed;
            if has_needed && cheapest.cost >= 0 {
                break;
            }
            *steps += taken.len() + 1;
            if terms.caps.allows_as_before(taken, tolerated, cheapest.place) {
                let cost_so_far = costs[costs.len() - 1];
                taken.push(cheapest.place);
                costs.push(cost_so_far + cheapest.cost);
            }
        }
    }
}
