//! Finds the minimum term of a base with a greedy choice.
//!
//! The sets of services that the rules allow one base are the independent sets of a laminar
//! matroid, with a cap for every domain and for the number of replicas. So a greedy choice finds
//! the cheapest basis. An own service costs `-p(s)`. Any other service is an *offer*, and costs
//! `1 - p(s)`.
//!
//! An *exclusive* domain can have at most one replica of a base, so only its cheapest offer is
//! needed. An own service is also among the offers, where it costs one more. The two entries
//! exclude each other, so the greedy choice never takes the more expensive one.
//!
//! # Only the first offers matter
//!
//! If elements are added to a matroid, its cheapest basis lies within the old basis and the added
//! elements. So a base that should have `n` replicas needs only the first `n` offers that the
//! greedy choice takes for an empty base. These offers are the same for every base.
//!
//! Fixed replicas count in `n`. They don't change this argument, even if they break caps:
//!
//! - The sets that are possible with `k` fixed replicas form a laminar matroid too. A cap of `c`
//!   around `f` fixed replicas becomes `c - f`, or 0.
//! - This matroid is a contraction. To see this, add a dummy for each fixed replica, in the finest
//!   domain around it that is not yet full of dummies. Add none if all are full. Contracting the
//!   dummies lowers the caps by exactly these numbers.
//! - If a set spans an element in a matroid, it also spans it in each contraction. So an offer that
//!   is rejected for an empty base is rejected here too.
//! - Contracting `k` elements lowers a rank by at most `k`. So the first `n` offers still include
//!   as many as the base has to place.
//!
//! # Often only the minimum cost matters
//!
//! The *minimum cost* is the cost of the cheapest offer. Suppose that an empty base can take `n`
//! offers at this cost. Then any base first takes its own services that cost no more, and fills up
//! at the minimum cost. The reason is that a smaller independent set can always be extended from a
//! larger one. By the argument above, this is also true with fixed replicas.
//!
//! # Floors
//!
//! With [floors](crate::placement::Floors), the allowed sets are still those of a matroid, and fixed replicas
//! still contract it. But a fixed replica can take the room of several others, and the services of an
//! exclusive domain differ. So every open service is an offer, and a base needs all first offers.

use crate::cluster::Topology;
use crate::placement::{DomainCaps, Floors, Tile};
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
        // The places of a domain are consecutive, so only the last offer can be in this domain.
        match offers.last_mut() {
            Some(last)
                if !caps.has_floors()
                    && caps.exclusive_domain(last.place) == caps.exclusive_domain(place) =>
            {
                *last = offer.min(*last);
            }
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
    /// The number `p(s)` of each service, by place.
    pub(super) prices: &'a [i64],
    /// The offers, ascending by cost.
    pub(super) offers: Vec<Priced>,
    /// The number of offers that have been tried for `first_offers`.
    tried_offers: usize,
    /// The cheapest set for an empty base. It is extended on demand.
    first_offers: Vec<Priced>,
    /// The places of `first_offers`.
    first_places: Vec<Place>,
    /// The own services of the current base, ascending by cost.
    own: Vec<Priced>,
    /// The fixed replicas of the current base, and the services that it has taken so far.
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
        Self {
            caps,
            prices,
            offers: offers(caps, open, prices),
            tried_offers: 0,
            first_offers: Vec::new(),
            first_places: Vec::new(),
            own: Vec::new(),
            taken: Vec::new(),
        }
    }

    /// The cost of the cheapest offer.
    pub(super) fn min_cost(&self) -> i64 {
        self.offers.first().map_or(i64::MAX, |offer| offer.cost)
    }

    /// The cheapest set of `size` services for a base without replicas, ascending by cost. It is
    /// smaller if the caps allow no such set.
    pub(super) fn first_offers(&mut self, size: usize) -> &[Priced] {
        while self.first_offers.len() < size
            && let Some(&offer) = self.offers.get(self.tried_offers)
        {
            self.tried_offers += 1;
            if self.caps.allows(&self.first_places, offer.place) {
                self.first_places.push(offer.place);
                self.first_offers.push(offer);
            }
        }
        &self.first_offers[..size.min(self.first_offers.len())]
    }

    /// Whether every base that should have `size` replicas can fill up at the minimum cost.
    pub(super) fn can_fill_at_min_cost(&mut self, size: usize) -> bool {
        let min_cost = self.min_cost();
        if size == 0 {
            return true;
        }
        // The last offer of the set is the most expensive one.
        !self.caps.has_floors()
            && self.first_offers(size).get(size - 1).is_some_and(|offer| offer.cost == min_cost)
    }

    /// The minimum term of a base without own services that places `to_place` of its `size`
    /// replicas. `None` if some of them may cost more than the minimum.
    pub(super) fn term_at_min_cost(&mut self, size: usize, to_place: usize) -> Option<MinTerm> {
        if to_place > 0 && !self.can_fill_at_min_cost(size) {
            return None;
        }
        let cost = to_place as i128 * i128::from(self.min_cost());
        Some(MinTerm { cost, placed: to_place })
    }

    /// The minimum term of a base that places as many replicas in addition to its fixed ones as the rules
    /// allow, but at most `to_place`.
    pub(super) fn min_term(&mut self, own: &[Place], fixed: &[Place], to_place: usize) -> MinTerm {
        let min_cost = self.min_cost();
        let size = fixed.len() + to_place;
        let takes_no_own = to_place == 0 || own.is_empty();
        if takes_no_own && let Some(term) = self.term_at_min_cost(size, to_place) {
            return term;
        }

        let priced = |&place: &Place| Priced { cost: -self.prices[place.index()], place };
        self.own.clear();
        self.own.extend(own.iter().map(priced));
        self.own.sort_unstable();
        self.taken.clear();
        self.taken.extend(fixed);

        // No offer is cheaper than these own services, so they come first.
        let cheap_own = self.own.partition_point(|service| service.cost <= min_cost);
        let mut cost = take_cheapest(self.caps, &mut self.taken, size, &self.own[..cheap_own], &[]);
        let lacking = size - self.taken.len();
        if lacking == 0 {
            return MinTerm { cost, placed: to_place };
        }
        if self.can_fill_at_min_cost(size) {
            cost += lacking as i128 * i128::from(min_cost);
            return MinTerm { cost, placed: to_place };
        }

        // The other own services compete with the first offers.
        let needed = if self.caps.has_floors() { usize::MAX } else { size };
        let offers = self.first_offers(needed).len();
        let offers = &self.first_offers[..offers];
        cost += take_cheapest(self.caps, &mut self.taken, size, &self.own[cheap_own..], offers);
        MinTerm { cost, placed: self.taken.len() - fixed.len() }
    }
}

/// Takes own services and offers that fit, the cheapest first, until `taken` has `size` services.
/// Both lists ascend by cost. Returns the cost of the added services.
fn take_cheapest(
    caps: &Caps,
    taken: &mut Vec<Place>,
    size: usize,
    mut own: &[Priced],
    mut offers: &[Priced],
) -> i128 {
    let mut cost = 0;
    while taken.len() < size {
        let cheapest = if let [service, rest @ ..] = own
            && offers.first().is_none_or(|offer| service.cost <= offer.cost)
        {
            own = rest;
            service
        } else if let [offer, rest @ ..] = offers {
            offers = rest;
            offer
        } else {
            break;
        };
        if caps.allows(taken, cheapest.place) {
            taken.push(cheapest.place);
            cost += i128::from(cheapest.cost);
        }
    }
    cost
}

/// The index of a domain, and its cap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct DomainCap {
    domain: u16,
    cap: u16,
}

/// The caps that bind.
#[derive(Debug)]
pub(super) struct Caps {
    /// A tier has a domain with its cap for each place. The first tier has the exclusive domains,
    /// and the others have wider domains.
    tiers: Vec<Vec<DomainCap>>,
    floors: Floors,
    /// The domains of each tier. Empty without floors.
    tiles: Vec<Vec<Tile>>,
}

impl Caps {
    pub(super) fn new(topology: &Topology, caps: &DomainCaps) -> Self {
        let by_place = |tiles: Vec<Tile>| {
            let mut tier = Vec::with_capacity(topology.services().len());
            // The tiles cover all places in order.
            for (domain, Tile { places, most: cap }) in (0..=u16::MAX).zip(tiles) {
                tier.resize(places.end, DomainCap { domain, cap });
            }
            tier
        };
        let tiers = caps.tiers(topology);
        let tiles = if caps.floors.is_empty() { Vec::new() } else { tiers.clone() };
        Self {
            tiers: tiers.into_iter().map(by_place).collect(),
            floors: caps.floors.clone(),
            tiles,
        }
    }

    #[inline]
    pub(super) const fn has_floors(&self) -> bool {
        !self.floors.is_empty()
    }

    /// The domain around a place that can have at most one replica of a base. Such a domain is
    /// *exclusive*.
    pub(super) fn exclusive_domain(&self, place: Place) -> u16 {
        self.tiers[0][place.index()].domain
    }

    /// The number of exclusive domains.
    pub(super) fn exclusive_domains(&self) -> usize {
        self.tiers[0].last().map_or(0, |last| usize::from(last.domain) + 1)
    }

    /// Whether any cap binds other than those of exclusive domains.
    pub(super) fn has_wider(&self) -> bool {
        self.tiers.len() > 1
    }

    /// Whether the services of a base keep the caps of the wider domains. [`Place::NONE`] is in no
    /// domain.
    pub(super) fn keep_wider(&self, places: &[Place]) -> bool {
        self.tiers[1..].iter().all(|tier| {
            let domain_of = |place: &Place| tier.get(place.index());
            // These caps are 2 or more, so the first two replicas always fit.
            (2..places.len()).all(|index| {
                let Some(domain) = domain_of(&places[index]) else { return true };
                let earlier = places[..index].iter();
                let in_domain = earlier.filter(|place| domain_of(place) == Some(domain));
                in_domain.count() < domain.cap.into()
            })
        })
    }

    /// Whether a base with the services `taken` can have one more.
    #[inline]
    pub(super) fn allows(&self, taken: &[Place], place: Place) -> bool {
        if self.has_floors() {
            let tiers = self.tiers.iter().zip(&self.tiles);
            let around =
                tiers.map(|(tier, tiles)| tiles[usize::from(tier[place.index()].domain)].clone());
            return self.floors.allow(&taken.iter().copied(), place, around);
        }
        self.tiers.iter().all(|tier| {
            let DomainCap { domain, cap } = tier[place.index()];
            count_in_domain(tier, domain, taken) < cap.into()
        })
    }
}

/// The number of these places that are in a domain of a tier.
#[inline]
fn count_in_domain(tier: &[DomainCap], domain: u16, places: &[Place]) -> usize {
    places.iter().filter(|place| tier[place.index()].domain == domain).count()
}
