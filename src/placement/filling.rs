//! Water filling: computes the fair share of each service.
//!
//! # The problem
//!
//! Each of `B` bases needs `R` replicas. A *unit* is a domain of the rules' level with an available
//! service. The rules limit the replicas of one base in each domain, and so the load of every set
//! of services. Among all loads within these limits, the shares are the max-min fair ones: first
//! between units, then between the services of a unit in proportion to their weights.
//!
//! # Algorithm
//!
//! Water filling in a tree. At the fill level `w`, a leaf holds `w` times its weight, up to its
//! capacity. A domain `X` above it holds the sum of its parts, up to `B * cap(X)`:
//!
//! ```text
//! f_leaf(w) = min(w * weight, capacity)   f_X(w) = min(B * cap(X), sum of f_part(w))
//! ```
//!
//! 1. [`Filling::rise`] finds the fill level at which each domain is full, finest domains first.
//!    Above this level, none of its leaves rises. Each domain passes a list of [`Stop`]s to the
//!    domain above it, in ascending order. A stop is a fill level at which some leaves stop rising,
//!    with their total weight and their total load.
//! 2. The root must hold a given amount. This determines its fill level.
//! 3. [`Filling::settle`] goes down again. The fill level of a leaf is the lowest one on its path,
//!    since the leaves of a full domain stay at the level at which it filled up.
//!
//! This runs twice:
//!
//! - from the whole cluster down to the units. Each has the weight 1, and its [room](super::room)
//!   for all bases as capacity. The amount is `B * R`;
//! - from each unit down to its services. Each has its own weight. Its capacity is `B`, or its
//!   maximum load if that is less. The amount is the load of the unit.
//!
//! With the level `cluster`, the whole cluster is the only unit, so only the second run is left.
//!
//! # Why this is the fair share
//!
//! The caps are those of a laminar family. So the maximum load of a set of leaves is the rank
//! function of a polymatroid. Divide each load by the weight of its leaf, and sort the results in
//! ascending order. On the base polytope of a polymatroid, exactly one vector of loads is
//! lexicographically largest in this order. It is found by raising all coordinates together, each
//! in proportion to its weight, and freezing those in a tight set (Megiddo 1974; Fujishige 1980).
//! Since the sets are nested, the tight sets are the full domains, which step 1 finds.
//!
//! A cap on services of different units is a cap on the loads of these units, which the first run
//! keeps. So the second run is a separate problem of the same kind for each unit.
//!
//! # Why nothing overflows
//!
//! There are fewer than `2^16` services, at most `2^16` bases, and fewer than `2^16` replicas of
//! each. So all amounts are whole numbers below `2^32`. Weights are below `2^16`, and their sums
//! below `2^32`. The fill level at which a domain is full is an amount divided by a sum of weights,
//! since the leaves and full domains that stopped below it hold whole numbers.
//!
//! | | numerator | denominator |
//! |---|---|---|
//! | fill level of the first run, where weights are 1, and the load of a unit | `2^32` | `2^16` |
//! | fill level at which a service, or a domain within a unit, is full | `2^32` | `2^32` |
//! | fill level of a unit: its load divided by a sum of weights | `2^32` | `2^48` |
//! | share of a service: this fill level times a weight | `2^48` | `2^48` |
//!
//! All numbers are below these limits, so 64 bits hold them. The same is true of an amount times a
//! denominator of the first run. Products of two of these terms, and of three factors, are computed
//! in 128 bits: the largest are below `2^96`.

use std::cmp::Ordering;
use std::ops::Range;

use crate::cluster::{Digits, Domain, Level, Ratio, Rules, Topology};
use crate::placement::room::{Room, Totals};

/// Divides `total` replicas among the services. `room` is that for all bases.
pub(crate) fn fair_shares(
    topology: &Topology,
    digits: Digits,
    rules: Rules,
    room: &Room,
    total: u64,
) -> Vec<Ratio> {
    let mut shares = vec![Ratio::ZERO; topology.services().len()];
    // Most services have the share of their predecessor, which saves reducing the fraction.
    let mut last = (Water::whole(0), Ratio::ZERO);
    let mut set_share = |service: usize, holds: Water| {
        if last.0.cmp(holds).is_ne() {
            last = (holds, holds.ratio());
        }
        shares[service] = last.1;
    };
    let total = Water::whole(total);
    let sites = 0..topology.domains(Level::Site).len();
    let mut filling = Filling::new(topology, digits, room, Leaves::Services);
    if rules.is_cluster_level() {
        filling.pour(Level::Site, sites, total, &mut set_share);
        return shares;
    }
    let level = rules.get_level();
    let mut unit_holds = vec![Water::whole(0); topology.domains(level).len()];
    filling.leaves = Leaves::Domains(level);
    filling.pour(Level::Site, sites, total, &mut |unit, holds| unit_holds[unit] = holds);
    filling.leaves = Leaves::Services;
    for (unit, holds) in topology.domains(level).iter().zip(unit_holds) {
        filling.divide(unit, holds, &mut set_share);
    }
    shares
}

/// A fill level, or a load: a fraction.
#[derive(Debug, Clone, Copy)]
struct Water {
    numerator: u64,
    denominator: u64,
}

impl Water {
    const fn whole(numerator: u64) -> Self {
        Self { numerator, denominator: 1 }
    }

    fn cmp(self, other: Self) -> Ordering {
        if self.denominator == other.denominator {
            return self.numerator.cmp(&other.numerator);
        }
        let product = |a: u64, b: u64| u128::from(a) * u128::from(b);
        product(self.numerator, other.denominator).cmp(&product(other.numerator, self.denominator))
    }

    fn min(self, other: Self) -> Self {
        if self.cmp(other).is_le() { self } else { other }
    }

    /// The load of a service with this weight at this fill level.
    fn times(self, weight: u16) -> Self {
        Self { numerator: self.numerator * u64::from(weight), ..self }
    }

    fn ratio(self) -> Ratio {
        Ratio::new(self.numerator, self.denominator).over(1)
    }
}

/// A fill level at which some leaves stop rising, with the sum of their weights and of their loads.
#[derive(Debug, Clone, Copy)]
struct Stop {
    at: Water,
    weight: u64,
    amount: u64,
}

/// The leaves of a filling.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Leaves {
    /// The domains of this level. The capacity of each is its room.
    Domains(Level),
    /// The services, by weight.
    Services,
}

/// A filling of a tree of domains, first from the cluster down to the units, then from each unit
/// down to its services. The two runs have no level above the leaves in common.
struct Filling<'a> {
    topology: &'a Topology,
    bases: u64,
    room: &'a Room,
    leaves: Leaves,
    /// The fill level at which each domain above the leaves is full; `None` if it never is. Empty
    /// for a level without full domains.
    full_at: [Vec<Option<Water>>; 4],
    /// The stops of the current domain, after those of the domains before it.
    stops: Vec<Stop>,
}

impl<'a> Filling<'a> {
    fn new(topology: &'a Topology, digits: Digits, room: &'a Room, leaves: Leaves) -> Self {
        let full_at = [const { Vec::new() }; 4];
        let bases = digits.count() as u64;
        Self { topology, bases, room, leaves, full_at, stops: Vec::new() }
    }

    /// Divides an amount among the leaves in some domains of a level.
    fn pour(
        &mut self,
        level: Level,
        domains: Range<usize>,
        amount: Water,
        set_share: &mut impl FnMut(usize, Water),
    ) {
        self.stops.clear();
        self.rise_all(level, domains.clone());
        let water = self.fill(0, amount).map(|filled| filled.0);
        self.settle(level, domains, water, set_share);
    }

    /// Adds the stops of some domains of a level.
    fn rise_all(&mut self, level: Level, domains: Range<usize>) {
        let start = self.stops.len();
        for domain in domains {
            self.rise(level, domain, start);
        }
        let by_water = |a: &Stop, b: &Stop| a.at.cmp(b.at);
        if !self.stops[start..].is_sorted_by(|a, b| by_water(a, b).is_le()) {
            self.stops[start..].sort_by(by_water);
        }
    }

    /// Adds the stops of a domain. Those of its siblings begin at `start`.
    fn rise(&mut self, level: Level, domain: usize, start: usize) {
        let room = self.room.of(level, domain);
        if room == 0 {
            return;
        }
        if self.leaves == Leaves::Domains(level) {
            return self.stop(Water::whole(room), 1, room, start);
        }
        let here = self.stops.len();
        let domain_at = &self.topology.domains(level)[domain];
        if let Some(finer) = level.finer() {
            self.rise_all(finer, self.topology.parts(domain_at));
        } else {
            self.rise_services(domain_at.members());
        }
        // If the parts can hold more than the domain, the domain is full first. All later stops
        // then merge into one, at its fill level.
        let binds = self.stops[here..].iter().map(|stop| stop.amount).sum::<u64>() > room;
        if binds && let Some((water, kept, last)) = self.fill(here, Water::whole(room)) {
            let full_at = &mut self.full_at[level.index()];
            full_at.resize(self.topology.domains(level).len(), None);
            full_at[domain] = Some(water);
            self.stops.truncate(kept);
            self.stop(water, last.weight, last.amount, here);
        }
        // Equal siblings are the usual case. Merging their stops keeps the list short.
        if here > start && self.stops.len() == here + 1 {
            let Stop { at, weight, amount } = self.stops[here];
            self.stops.truncate(here);
            self.stop(at, weight, amount, start);
        }
    }

    /// Whether some services are all full at the same fill level, `B`.
    fn are_alike(&self, all: Totals) -> bool {
        all.weight == all.count && u64::from(all.room) == self.bases * u64::from(all.count)
    }

    /// Adds the stops of the available services of a volume.
    fn rise_services(&mut self, places: Range<usize>) {
        let (start, all) = (self.stops.len(), self.room.available(places.clone()));
        if self.are_alike(all) {
            return self.stop(Water::whole(self.bases), all.count.into(), all.room.into(), start);
        }
        let services = self.topology.by_location()[places].iter().map(|&it| self.topology.at(it));
        let full = services.filter(|service| service.is_available()).map(|service| Water {
            numerator: service.limit(self.bases),
            denominator: service.weight().get().into(),
        });
        let mut full: Vec<_> = full.collect();
        full.sort_by(|a, b| a.cmp(*b));
        for at in full {
            self.stop(at, at.denominator, at.numerator, start);
        }
    }

    /// Adds a stop. If the last one from `start` on is at the same fill level, they are merged.
    fn stop(&mut self, at: Water, weight: u64, amount: u64, start: usize) {
        match self.stops[start..].last_mut() {
            Some(last) if last.at.cmp(at).is_eq() => {
                last.weight += weight;
                last.amount += amount;
            }
            _ => self.stops.push(Stop { at, weight, amount }),
        }
    }

    /// The fill level at which the stops from `start` on hold `amount`; `None` if they never hold
    /// so much.
    ///
    /// Also returns the index of the first stop that is not below this level, and one stop for all
    /// leaves that still rise there.
    fn fill(&self, start: usize, amount: Water) -> Option<(Water, usize, Stop)> {
        let mut rising: u64 = self.stops[start..].iter().map(|stop| stop.weight).sum();
        let Water { numerator, denominator } = amount;
        let mut left = numerator;
        for (place, stop) in self.stops.iter().enumerate().skip(start) {
            // The rising leaves hold the rest before this stop if `stop.at * rising >= left /
            // denominator`. Both sides are multiplied by the denominators.
            let held = u128::from(stop.at.numerator) * u128::from(rising) * u128::from(denominator);
            if held >= u128::from(left) * u128::from(stop.at.denominator) {
                let at = Water { numerator: left, denominator: denominator * rising };
                return Some((at, place, Stop { at, weight: rising, amount: left }));
            }
            rising -= stop.weight;
            left -= stop.amount * denominator;
        }
        None
    }

    /// Calls `set_share` with the load of each leaf in some domains of a level. `above` is the fill level
    /// above the domains; `None` if nothing limits them.
    fn settle(
        &self,
        level: Level,
        domains: Range<usize>,
        above: Option<Water>,
        set_share: &mut impl FnMut(usize, Water),
    ) {
        for domain in domains {
            let room = self.room.of(level, domain);
            if room == 0 {
                continue;
            }
            let lowest = |own: Water| above.map_or(own, |above| above.min(own));
            if self.leaves == Leaves::Domains(level) {
                set_share(domain, lowest(Water::whole(room)));
                continue;
            }
            let full_at = self.full_at[level.index()].get(domain).copied().flatten();
            let water = full_at.map(lowest).or(above);
            let here = &self.topology.domains(level)[domain];
            match level.finer() {
                Some(finer) => self.settle(finer, self.topology.parts(here), water, set_share),
                None => self.settle_services(here.members(), water, set_share),
            }
        }
    }

    /// Divides the load of a unit among its available services.
    fn divide(&mut self, unit: &Domain, holds: Water, set_share: &mut impl FnMut(usize, Water)) {
        let all = self.room.available(unit.members());
        let (level, places) = (unit.level().finer(), unit.members());
        if self.are_alike(all) && self.room.sum_of_parts(self.topology, unit) == u64::from(all.room)
        {
            // Nothing within the unit limits anything, so all services have the same fill level.
            let denominator = holds.denominator * u64::from(all.weight.max(1));
            self.settle_services(places, Some(Water { denominator, ..holds }), set_share);
        } else if let Some(finer) = level {
            self.pour(finer, self.topology.parts(unit), holds, set_share);
        } else {
            self.stops.clear();
            self.rise_services(places.clone());
            self.settle_services(places, self.fill(0, holds).map(|filled| filled.0), set_share);
        }
    }

    fn settle_services(
        &self,
        places: Range<usize>,
        above: Option<Water>,
        set_share: &mut impl FnMut(usize, Water),
    ) {
        let holds = |(weight, most): (u16, u64)| {
            let most = Water::whole(most);
            above.map_or(most, |above| above.times(weight).min(most))
        };
        // Most services have the same size as the one before them.
        let mut last = ((1, self.bases), holds((1, self.bases)));
        for &index in &self.topology.by_location()[places] {
            let service = &self.topology.services()[index.index()];
            if service.is_available() {
                let size = (service.weight().get(), service.limit(self.bases));
                if last.0 != size {
                    last = (size, holds(size));
                }
                set_share(index.index(), last.1);
            }
        }
    }
}
