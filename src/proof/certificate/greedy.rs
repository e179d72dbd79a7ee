//! Finds the minimum term of a base with a greedy choice.
//!
//! The sets of services that the rules allow one base are the independent sets of a laminar matroid,
//! with a cap for every domain and for the number of replicas. So a greedy choice finds the cheapest
//! basis. An own service costs `-p(s)`. Any other service is an *offer*, and costs `1 - p(s)`.
//!
//! An *exclusive* domain can have at most one replica of a base, so only its cheapest offer is
//! needed. An own service is also among the offers, where it costs one more. The two entries exclude
//! each other, so the greedy choice never takes the more expensive one.
//!
//! # Only the first offers matter
//!
//! If elements are added to a matroid, its cheapest basis lies within the old basis and the added
//! elements. So a base that should have `n` replicas needs only the first `n` offers that the greedy
//! choice takes for an empty base. These offers are the same for every base.
//!
//! Fixed replicas count in `n`. They don't change this argument, even if they break caps:
//!
//! - The sets that are possible beside `k` fixed replicas form a laminar matroid too. A cap of `c`
//!   around `f` fixed replicas becomes `c - f`, or 0.
//! - This matroid is a contraction. To see this, add a dummy for each fixed replica, in the finest
//!   domain around it that is not yet full of dummies. Add none if all are full. Contracting the
//!   dummies lowers the caps by exactly these numbers.
//! - If a set spans an element in a matroid, it also spans it in each contraction. So an offer that
//!   is rejected for an empty base is rejected here too.
//! - Contracting `k` elements lowers a rank by at most `k`. So the first `n` offers still include as
//!   many as the base has to place.
//!
//! # Often only the minimum cost matters
//!
//! The *minimum cost* is the cost of the cheapest offer. Suppose that an empty base can take `n`
//! offers at this cost. Then any base first takes its own services that cost no more, and fills up at
//! the minimum cost. The reason is that a smaller independent set can always be extended from a larger
//! one. By the argument above, this is also true beside fixed replicas.

use crate::cluster::Topology;
use crate::placement::{DomainCaps, Tile};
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
pub(super) struct Greedy<'a> {
    pub(super) caps: &'a Caps,
    pub(super) prices: &'a [i64],
    /// The offers, ascending by cost. Those before `next` have been tried for `first`.
    pub(super) offers: Vec<Priced>,
    next: usize,
    /// The cheapest set for an empty base. It is extended on demand.
    first: Vec<Priced>,
    first_taken: Vec<Place>,
    own: Vec<Priced>,
    taken: Vec<Place>,
}

/// The minimum term of a base.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MinTerm {
    pub(super) cost: i128,
    /// The number of replicas that the base places.
    pub(super) placed: usize,
}

impl<'a> Greedy<'a> {
    /// `open` tells for each place whether it can get replicas.
    pub(super) fn new(caps: &'a Caps, open: &[bool], prices: &'a [i64]) -> Self {
        let offers = offers(caps, open, prices);
        let (first, own) = (Vec::new(), Vec::new());
        let (first_taken, taken) = (Vec::new(), Vec::new());
        Self { caps, prices, offers, next: 0, first, first_taken, own, taken }
    }

    /// The cost of the cheapest offer.
    pub(super) fn min_cost(&self) -> i64 {
        self.offers.first().map_or(i64::MAX, |offer| offer.cost)
    }

    /// The cheapest set of `full` services for a base without replicas. It is smaller if there are
    /// too few.
    pub(super) fn first(&mut self, full: usize) -> &[Priced] {
        while self.first.len() < full
            && let Some(&offer) = self.offers.get(self.next)
        {
            self.next += 1;
            if self.caps.allows(&self.first_taken, offer.place) {
                self.first_taken.push(offer.place);
                self.first.push(offer);
            }
        }
        &self.first[..full.min(self.first.len())]
    }

    /// Whether every base that should have `full` replicas can fill up at the minimum cost.
    pub(super) fn can_fill_at_min_cost(&mut self, full: usize) -> bool {
        let min_cost = self.min_cost();
        full == 0 || self.first(full).get(full - 1).is_some_and(|offer| offer.cost == min_cost)
    }

    /// The minimum term of a base without own services that places `want` of its `full` replicas.
    /// `None` if some of them may cost more than the minimum.
    pub(super) fn least_at_min_cost(&mut self, full: usize, want: usize) -> Option<MinTerm> {
        let is_met = want == 0 || self.can_fill_at_min_cost(full);
        is_met.then(|| MinTerm { cost: want as i128 * i128::from(self.min_cost()), placed: want })
    }

    /// The minimum term of a base that places as many replicas beside its fixed ones as the rules
    /// allow, but at most `want`.
    pub(super) fn least(&mut self, own: &[Place], fixed: &[Place], want: usize) -> MinTerm {
        let (min_cost, full) = (self.min_cost(), fixed.len() + want);
        if (want == 0 || own.is_empty())
            && let Some(least) = self.least_at_min_cost(full, want)
        {
            return least;
        }
        self.own.clear();
        let priced = |&place: &Place| Priced { cost: -self.prices[place.index()], place };
        self.own.extend(own.iter().map(priced));
        self.own.sort_unstable();
        self.taken.clear();
        self.taken.extend(fixed);
        let cheap = self.own.partition_point(|own| own.cost <= min_cost);
        let sum = take(self.caps, &mut self.taken, full, &self.own[..cheap], &[]);
        let lacking = full - self.taken.len();
        if lacking == 0 {
            return MinTerm { cost: sum, placed: want };
        }
        if self.can_fill_at_min_cost(full) {
            return MinTerm { cost: sum + lacking as i128 * i128::from(min_cost), placed: want };
        }
        let first = &self.first[..full.min(self.first.len())];
        let rest = take(self.caps, &mut self.taken, full, &self.own[cheap..], first);
        MinTerm { cost: sum + rest, placed: self.taken.len() - fixed.len() }
    }
}

/// Takes own services and offers that fit, the cheapest first, until `taken` has `full` services.
/// Both lists ascend by cost. Returns the cost of the added services.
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
        if caps.allows(taken, next.place) {
            taken.push(next.place);
            sum += i128::from(next.cost);
        }
    }
    sum
}

/// The index of a domain, and its cap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct DomainCap {
    domain: u16,
    cap: u16,
}

/// The caps that bind, by place, starting with the finest domains.
#[derive(Debug)]
pub(super) struct Caps(Vec<Vec<DomainCap>>);

impl Caps {
    pub(super) fn new(topology: &Topology, caps: &DomainCaps) -> Self {
        let by_place = |tiles: Vec<Tile>| {
            let mut around = Vec::with_capacity(topology.services().len());
            for (domain, Tile { places, most: cap }) in (0..=u16::MAX).zip(tiles) {
                around.resize(places.end, DomainCap { domain, cap });
            }
            around
        };
        Self(caps.tiers(topology).into_iter().map(by_place).collect())
    }

    /// The domain around a place that can have at most one replica of a base. Such a domain is
    /// *exclusive*.
    pub(super) fn exclusive_domain(&self, place: Place) -> u16 {
        self.0[0][place.index()].domain
    }

    pub(super) fn exclusive_domains(&self) -> usize {
        count_domains(&self.0[0])
    }

    /// Whether any cap binds beside those of exclusive domains.
    pub(super) fn has_wider(&self) -> bool {
        self.0.len() > 1
    }

    /// Whether the services of a base keep the caps of the wider domains. [`Place::NONE`] is in no
    /// domain.
    pub(super) fn keep_wider(&self, held: &[Place]) -> bool {
        self.0[1..].iter().all(|tier| {
            // These caps are 2 or more.
            (2..held.len()).all(|at| {
                tier.get(held[at].index()).is_none_or(|here| {
                    let near = held[..at].iter().filter(|it| tier.get(it.index()) == Some(here));
                    near.count() < here.cap.into()
                })
            })
        })
    }

    /// Whether a base with these services can have one more.
    #[inline]
    pub(super) fn allows(&self, held: &[Place], place: Place) -> bool {
        self.0.iter().all(|tier| {
            let here = tier[place.index()];
            held.iter().filter(|it| tier[it.index()].domain == here.domain).count()
                < here.cap.into()
        })
    }

    /// The same, if each domain may also have as many replicas as it has in `had`.
    #[inline]
    pub(super) fn allows_as_before(&self, held: &[Place], had: &[Place], place: Place) -> bool {
        self.0.iter().all(|tier| {
            let here = tier[place.index()];
            let count = |places: &[Place]| {
                places.iter().filter(|it| tier[it.index()].domain == here.domain).count()
            };
            let now = count(held);
            now < here.cap.into() || now < count(had)
        })
    }
}

fn count_domains(tier: &[DomainCap]) -> usize {
    tier.last().map_or(0, |last| usize::from(last.domain) + 1)
}

/// Counts the replicas of one base after another in each domain. Unlike [`Caps::allows`], its time
/// doesn't depend on the number of replicas.
#[derive(Debug)]
pub(super) struct DomainCounts<'a> {
    caps: &'a Caps,
    /// For each cap and domain, the last base with a replica there, and the number of its replicas.
    counts: Vec<Vec<(usize, usize)>>,
}

impl<'a> DomainCounts<'a> {
    pub(super) fn new(caps: &'a Caps) -> Self {
        Self { caps, counts: caps.0.iter().map(|tier| vec![(0, 0); count_domains(tier)]).collect() }
    }

    /// Counts a replica if the caps allow it. Returns whether they do.
    #[inline]
    pub(super) fn take(&mut self, base: usize, place: Place) -> bool {
        let mut fits = true;
        for (tier, counts) in self.caps.0.iter().zip(&mut self.counts) {
            let DomainCap { domain, cap } = tier[place.index()];
            let (last, count) = &mut counts[usize::from(domain)];
            *count *= usize::from(std::mem::replace(last, base) == base);
            fits &= *count < cap.into();
        }
        for (tier, counts) in self.caps.0.iter().zip(&mut self.counts) {
            counts[usize::from(tier[place.index()].domain)].1 += usize::from(fits);
        }
        fits
    }
}
