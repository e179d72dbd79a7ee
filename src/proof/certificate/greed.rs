//! Finds the minimum term of a base with a greedy choice.
//!
//! The sets of services that the rules let one base have are the independent sets of a laminar
//! matroid, with a cap for every domain and for the number of replicas. So a greedy choice finds
//! the cheapest basis. Own services cost `-p(s)`. The *others* cost `1 - p(s)`. An *exclusive*
//! domain can have at most one replica of a base, so only its cheapest service is needed. An own
//! service is also among the others, where it costs one more. The two exclude each other, so the
//! greedy choice never takes the more expensive one. Few of the others can matter:
//!
//! - If elements are added to a matroid, its cheapest basis lies within the old one and the added
//!   elements. So for a base that should have `n` replicas, the only others that matter are the
//!   first `n` that the greedy choice takes for a base without replicas. They are the same for
//!   every base.
//!
//!   Fixed replicas count in `n`, and change nothing about this, even if they break caps
//!   themselves. The sets that `k` fixed replicas leave possible form a laminar matroid, too: a cap
//!   of `c` around `f` of them becomes `c - f`, or 0. This matroid is a contraction. To see this,
//!   add a dummy for each fixed replica, in the finest domain around it that is not yet full of
//!   dummies, or no dummy if all are full. Contracting the dummies lowers the caps by exactly these
//!   numbers. If a set spans an element in a matroid, it also spans it in each contraction. So what
//!   the greedy choice rejects for a base without replicas, it rejects here as well. And
//!   contracting `k` elements lowers a rank by at most `k`. So the first `n` others still include
//!   as many as the base has to place.
//! - Let the *bar* be the cost of the cheapest other. Suppose that a base can have `n` others at
//!   this cost together. Then any base first takes those of its own services that cost no more than
//!   the bar, and finds the replicas that it still lacks at the bar. The reason is that a smaller
//!   independent set can always be extended from a larger one. By the previous point, this is also
//!   true beside fixed replicas.

use super::caps::Caps;
use crate::util::Place;

/// A service, and its cost for a base.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Priced {
    pub(super) cost: i64,
    pub(super) place: Place,
}

/// The cheapest open service of each exclusive domain, ascending by cost.
fn offers(caps: &Caps, open: &[bool], prices: &[i64]) -> Vec<Priced> {
    let mut offers: Vec<Priced> = Vec::new();
    for place in Place::all(open.len()).filter(|place| open[place.index()]) {
        let offer = Priced { cost: 1 - prices[place.index()], place };
        let domain = |offer: &Priced| caps.exclusive_domain(offer.place);
        match offers.last_mut() {
            Some(best) if domain(best) == domain(&offer) => *best = offer.min(*best),
            _ => offers.push(offer),
        }
    }
    offers.sort_unstable();
    offers
}

/// Finds the cheapest sets for one base after another.
#[derive(Debug)]
pub(super) struct Greed<'a> {
    pub(super) caps: &'a Caps,
    pub(super) prices: &'a [i64],
    /// The others. Those before `next` have been tried for `first`.
    pub(super) offers: Vec<Priced>,
    next: usize,
    /// The cheapest set for a base without replicas, as far as it was needed.
    first: Vec<Priced>,
    first_taken: Vec<Place>,
    own: Vec<Priced>,
    taken: Vec<Place>,
}

/// The minimum term of a base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Least {
    pub(super) cost: i128,
    /// The number of replicas that the base places.
    pub(super) placed: usize,
}

impl<'a> Greed<'a> {
    /// `open` tells for each place whether it can get replicas.
    pub(super) fn new(caps: &'a Caps, open: &[bool], prices: &'a [i64]) -> Self {
        let offers = offers(caps, open, prices);
        let (first, own) = (Vec::new(), Vec::new());
        let (first_taken, taken) = (Vec::new(), Vec::new());
        Self { caps, prices, offers, next: 0, first, first_taken, own, taken }
    }

    /// The cost of the cheapest offer.
    pub(super) fn bar(&self) -> i64 {
        self.offers.first().map_or(i64::MAX, |offer| offer.cost)
    }

    /// The cheapest set of `full` services for a base without replicas. It is smaller if there are
    /// too few.
    pub(super) fn first(&mut self, full: usize) -> &[Priced] {
        while self.first.len() < full
            && let Some(&offer) = self.offers.get(self.next)
        {
            self.next += 1;
            if self.caps.let_in(&self.first_taken, offer.place) {
                self.first_taken.push(offer.place);
                self.first.push(offer);
            }
        }
        &self.first[..full.min(self.first.len())]
    }

    /// Whether every base that should have `full` replicas finds those that it lacks at the bar.
    pub(super) fn is_bar_met(&mut self, full: usize) -> bool {
        let bar = self.bar();
        full == 0 || self.first(full).get(full - 1).is_some_and(|offer| offer.cost == bar)
    }

    /// The minimum term of a base without own services that places `want` of its `full` replicas.
    /// `None` if some of them may cost more than the bar.
    pub(super) fn least_at_bar(&mut self, full: usize, want: usize) -> Option<Least> {
        let is_met = want == 0 || self.is_bar_met(full);
        is_met.then(|| Least { cost: want as i128 * i128::from(self.bar()), placed: want })
    }

    /// The minimum term of a base that places as many replicas beside its fixed ones as the rules
    /// allow, but at most `want`.
    pub(super) fn least(&mut self, own: &[Place], fixed: &[Place], want: usize) -> Least {
        let (bar, full) = (self.bar(), fixed.len() + want);
        if (want == 0 || own.is_empty())
            && let Some(least) = self.least_at_bar(full, want)
        {
            return least;
        }
        self.own.clear();
        let priced = |&place: &Place| Priced { cost: -self.prices[place.index()], place };
        self.own.extend(own.iter().map(priced));
        self.own.sort_unstable();
        self.taken.clear();
        self.taken.extend(fixed);
        let cheap = self.own.partition_point(|own| own.cost <= bar);
        let sum = take(self.caps, &mut self.taken, full, &self.own[..cheap], &[]);
        let lacking = full - self.taken.len();
        if lacking == 0 {
            return Least { cost: sum, placed: want };
        }
        if self.is_bar_met(full) {
            return Least { cost: sum + lacking as i128 * i128::from(bar), placed: want };
        }
        let first = &self.first[..full.min(self.first.len())];
        let rest = take(self.caps, &mut self.taken, full, &self.own[cheap..], first);
        Least { cost: sum + rest, placed: self.taken.len() - fixed.len() }
    }
}

/// Takes own services and others that fit, the cheapest first, until there are `full` services in
/// total. Both lists are ascending by cost. Returns the cost of the new ones.
fn take(
    caps: &Caps,
    taken: &mut Vec<Place>,
    full: usize,
    mut own: &[Priced],
    mut others: &[Priced],
) -> i128 {
    let mut sum = 0;
    while taken.len() < full {
        let next = match (own, others) {
            ([first, rest @ ..], []) => (own = rest, first).1,
            ([first, rest @ ..], [other, ..]) if first.cost <= other.cost => (own = rest, first).1,
            (_, [first, rest @ ..]) => (others = rest, first).1,
            ([], []) => break,
        };
        if caps.let_in(taken, next.place) {
            taken.push(next.place);
            sum += i128::from(next.cost);
        }
    }
    sum
}
