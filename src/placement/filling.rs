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
//! # Held replicas
//!
//! They are not part of the amount, and take room in their domains. A unit with `h` held replicas
//! gets further ones only above the fill level `h`. So it holds `min(w, h + room) - min(w, h)` of the
//! amount, which is a stop and a negative stop.
//!
//! # Least loads
//!
//! [Preferred caps](super::preferred_caps) can give a domain a least load. Its leaves then begin at the
//! fill level at which they hold this load. The load is a stop at the fill level 0 without a weight, and
//! the beginning is a negative stop. Like a full domain, such a domain holds a whole number.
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

use super::room::{Room, Totals};
use crate::cluster::{Digits, Domain, Level, Ratio, Rules, Topology};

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
    let mut last_load = Fraction::whole(0);
    let mut last_share = Ratio::ZERO;
    let mut set_share = |service: usize, load: Fraction| {
        if load.cmp(last_load).is_ne() {
            last_load = load;
            last_share = load.reduced();
        }
        shares[service] = last_share;
    };

    let total = Fraction::whole(total);
    let sites = 0..topology.domains(Level::Site).len();
    let mut filling = Filling::new(topology, digits, room, Leaves::Services);
    if rules.is_cluster_level() {
        filling.divide(Level::Site, sites, total, &mut set_share);
        return shares;
    }

    // The first run: from the cluster down to the units.
    let unit_level = rules.get_level();
    let units = topology.domains(unit_level);
    let mut unit_loads = vec![Fraction::whole(0); units.len()];
    filling.leaves = Leaves::Domains(unit_level);
    filling.divide(Level::Site, sites, total, &mut |unit, load| unit_loads[unit] = load);

    // The second run: from each unit down to its services.
    filling.leaves = Leaves::Services;
    for (unit, load) in units.iter().zip(unit_loads) {
        filling.divide_unit(unit, load, &mut set_share);
    }
    shares
}

/// A fill level, or a load. It has half the bits of a [`Ratio`], and is never reduced.
#[derive(Debug, Clone, Copy)]
struct Fraction {
    numerator: u64,
    denominator: u64,
}

impl Fraction {
    const fn whole(numerator: u64) -> Self {
        Self { numerator, denominator: 1 }
    }

    fn cmp(self, other: Self) -> Ordering {
        if self.denominator == other.denominator {
            return self.numerator.cmp(&other.numerator);
        }
        let left = u128::from(self.numerator) * u128::from(other.denominator);
        let right = u128::from(other.numerator) * u128::from(self.denominator);
        left.cmp(&right)
    }

    fn min(self, other: Self) -> Self {
        if self.cmp(other).is_le() { self } else { other }
    }

    fn max(self, other: Self) -> Self {
        if self.cmp(other).is_ge() { self } else { other }
    }

    /// The part that is above a whole number.
    const fn above(self, whole: u64) -> Self {
        Self { numerator: self.numerator.saturating_sub(whole * self.denominator), ..self }
    }

    /// The load of a service with this weight at this fill level.
    fn times(self, weight: u16) -> Self {
        Self { numerator: self.numerator * u64::from(weight), ..self }
    }

    /// The same number in lowest terms.
    fn reduced(self) -> Ratio {
        // A division reduces its result.
        Ratio::new(self.numerator, self.denominator).over(1)
    }
}

/// A fill level at which some leaves stop rising, with the sum of their weights and of their loads.
/// Both are negative for leaves that start rising there.
#[derive(Debug, Clone, Copy)]
struct Stop {
    fill_level: Fraction,
    weight: i64,
    load: i64,
}

impl Stop {
    /// The stop of leaves that are full with this load.
    const fn new(fill_level: Fraction, weight: u64, load: u64) -> Self {
        Self { fill_level, weight: weight.cast_signed(), load: load.cast_signed() }
    }

    /// The stop for a load that a domain holds at any fill level.
    const fn constant(load: u64) -> Self {
        Self::new(Fraction::whole(0), 0, load)
    }

    /// The stop at which the same leaves start rising.
    const fn negative(self) -> Self {
        Self { weight: -self.weight, load: -self.load, ..self }
    }
}

/// The point at which some leaves hold a given amount together.
struct Filled {
    /// The index of the first stop that is not below the fill level.
    first_rising: usize,
    /// The fill level, with all leaves that still rise there. Their load is multiplied by the
    /// denominator of the amount.
    rising: Stop,
}

/// The leaves of a filling.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Leaves {
    /// The domains of this level. The capacity of each is its room.
    Domains(Level),
    /// The services, by weight.
    Services,
}

/// The properties of a service that determine its load at a fill level.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Size {
    weight: u16,
    capacity: u64,
}

impl Size {
    /// The load at a fill level. Without a fill level, the service is full.
    fn load_at(self, fill_level: Option<Fraction>) -> Fraction {
        let capacity = Fraction::whole(self.capacity);
        fill_level.map_or(capacity, |fill_level| fill_level.times(self.weight).min(capacity))
    }
}

/// A filling of a tree of domains, first from the cluster down to the units, then from each unit
/// down to its services. The two runs have no level above the leaves in common, so they can share
/// `full_at` and `begins_at`.
struct Filling<'a> {
    topology: &'a Topology,
    bases: u64,
    room: &'a Room,
    leaves: Leaves,
    /// The fill level at which each domain above the leaves is full; `None` if it never is. Empty
    /// for a level without full domains.
    full_at: [Vec<Option<Fraction>>; 4],
    /// The fill level at which each domain holds its least load, in the same form.
    begins_at: [Vec<Option<Fraction>>; 4],
    /// A stack of lists: the stops of the current domain, after those of the domains before it. A
    /// list is given by the index at which it starts.
    stops: Vec<Stop>,
}

impl<'a> Filling<'a> {
    fn new(topology: &'a Topology, digits: Digits, room: &'a Room, leaves: Leaves) -> Self {
        let full_at = [const { Vec::new() }; 4];
        let begins_at = [const { Vec::new() }; 4];
        let bases = digits.count() as u64;
        Self { topology, bases, room, leaves, full_at, begins_at, stops: Vec::new() }
    }

    /// Divides an amount among the leaves in some domains of a level, by the three steps at the top
    /// of this file. Calls `set_load` with the index and the load of each leaf.
    fn divide(
        &mut self,
        level: Level,
        domains: Range<usize>,
        amount: Fraction,
        set_load: &mut impl FnMut(usize, Fraction),
    ) {
        self.stops.clear();
        self.rise_all(level, domains.clone());
        let fill_level = self.fill_level_for(amount);
        self.settle(level, domains, fill_level, set_load);
    }

    /// Divides the load of a unit among its available services.
    fn divide_unit(
        &mut self,
        unit: &Domain,
        load: Fraction,
        set_load: &mut impl FnMut(usize, Fraction),
    ) {
        let places = unit.members();
        let services = self.room.available(places.clone());
        let has_no_limits = self.are_alike(services)
            && !self.room.has_least_loads()
            && self.room.sum_of_parts(self.topology, unit) == u64::from(services.room);

        if has_no_limits {
            // Nothing within the unit limits anything, so all services have the same fill level.
            let denominator = load.denominator * u64::from(services.weight.max(1));
            let fill_level = Fraction { numerator: load.numerator, denominator };
            self.settle_services(places, Some(fill_level), set_load);
        } else if let Some(finer) = unit.level().finer() {
            self.divide(finer, self.topology.parts(unit), load, set_load);
        } else {
            // The unit is a volume, so its parts are services.
            self.stops.clear();
            self.rise_services(places.clone());
            self.settle_services(places, self.fill_level_for(load), set_load);
        }
    }

    /// Adds the stops of some domains of a level, in ascending order.
    fn rise_all(&mut self, level: Level, domains: Range<usize>) {
        let start = self.stops.len();
        for domain in domains {
            self.rise(level, domain, start);
        }
        let stops = &mut self.stops[start..];
        let by_fill_level = |a: &Stop, b: &Stop| a.fill_level.cmp(b.fill_level);
        if !stops.is_sorted_by(|a, b| by_fill_level(a, b).is_le()) {
            stops.sort_by(by_fill_level);
        }
    }

    /// Adds the stops of a domain. Those of its siblings begin at `siblings_start`.
    fn rise(&mut self, level: Level, index: usize, siblings_start: usize) {
        let room = self.room.of(level, index);
        if room == 0 {
            return;
        }
        let least = self.room.least(level, index);
        if self.leaves == Leaves::Domains(level) {
            let held = self.room.held(level, index);
            if least > 0 {
                self.add_stop(Stop::constant(least), siblings_start);
            }
            if held + least > 0 {
                let start = Stop::new(Fraction::whole(held + least), 1, held + least).negative();
                self.add_stop(start, siblings_start);
            }
            self.add_stop(Stop::new(Fraction::whole(held + room), 1, held + room), siblings_start);
            return;
        }

        let start = self.stops.len();
        let domain = &self.topology.domains(level)[index];
        match level.finer() {
            Some(finer) => self.rise_all(finer, self.topology.parts(domain)),
            None => self.rise_services(domain.members()),
        }

        // If the parts can hold more than the domain, the domain is full first. All later stops
        // then merge into one, at its fill level.
        let room_of_parts: i64 = self.stops[start..].iter().map(|stop| stop.load).sum();
        if room_of_parts > room.cast_signed()
            && let Some(filled) = self.fill(start, Fraction::whole(room))
        {
            self.set_full_at(level, index, filled.rising.fill_level);
            self.stops.truncate(filled.first_rising);
            self.add_stop(filled.rising, start);
        }

        if least > 0 {
            self.begin_with(least, level, index, start);
        }

        // Equal siblings are the usual case. Merging their stops keeps the list short.
        if start > siblings_start && self.stops.len() == start + 1 {
            let only_stop = self.stops[start];
            self.stops.truncate(start);
            self.add_stop(only_stop, siblings_start);
        }
    }

    /// Lets a domain hold its least load from the fill level 0 on. Its stops begin at `start`.
    fn begin_with(&mut self, least: u64, level: Level, domain: usize, start: usize) {
        // Without a leaf that rises, the parts hold this load by their own least loads.
        let Some(filled) = self.fill(start, Fraction::whole(least)) else { return };
        let begins_at = &mut self.begins_at[level.index()];
        begins_at.resize(self.topology.domains(level).len(), None);
        begins_at[domain] = Some(filled.rising.fill_level);
        let beginning = [Stop::constant(least), filled.rising.negative()];
        self.stops.splice(start..filled.first_rising, beginning);
    }

    fn set_full_at(&mut self, level: Level, domain: usize, fill_level: Fraction) {
        let full_at = &mut self.full_at[level.index()];
        full_at.resize(self.topology.domains(level).len(), None);
        full_at[domain] = Some(fill_level);
    }

    /// Whether some services all have the weight 1 and room for all bases. They are then all full
    /// at the same fill level, `B`.
    fn are_alike(&self, services: Totals) -> bool {
        services.weight == services.count
            && u64::from(services.room) == self.bases * u64::from(services.count)
    }

    /// Adds the stops of the available services of a volume, in ascending order.
    fn rise_services(&mut self, places: Range<usize>) {
        let start = self.stops.len();
        let totals = self.room.available(places.clone());
        if self.are_alike(totals) {
            let fill_level = Fraction::whole(self.bases);
            self.add_stop(Stop::new(fill_level, totals.count.into(), totals.room.into()), start);
            return;
        }

        // A service is full at its capacity divided by its weight.
        let mut fill_levels = Vec::new();
        for &index in &self.topology.by_location()[places] {
            let service = self.topology.at(index);
            if service.is_available() {
                let capacity = service.limit(self.bases);
                let weight = service.weight().get().into();
                fill_levels.push(Fraction { numerator: capacity, denominator: weight });
            }
        }
        fill_levels.sort_by(|a, b| a.cmp(*b));
        for fill_level in fill_levels {
            // The fraction is not reduced, so it still has both numbers.
            let Fraction { numerator: capacity, denominator: weight } = fill_level;
            self.add_stop(Stop::new(fill_level, weight, capacity), start);
        }
    }

    /// Adds a stop to the list at `start`. If the last stop of this list has the same fill level,
    /// the two are merged.
    fn add_stop(&mut self, stop: Stop, start: usize) {
        match self.stops[start..].last_mut() {
            Some(last) if last.fill_level.cmp(stop.fill_level).is_eq() => {
                last.weight += stop.weight;
                last.load += stop.load;
            }
            _ => self.stops.push(stop),
        }
    }

    /// The fill level at which all leaves hold `amount`; `None` if they never hold so much.
    fn fill_level_for(&self, amount: Fraction) -> Option<Fraction> {
        self.fill(0, amount).map(|filled| filled.rising.fill_level)
    }

    /// Raises the leaves of the list at `start` until they hold `amount`; `None` if they never hold
    /// so much.
    fn fill(&self, start: usize, amount: Fraction) -> Option<Filled> {
        // Each leaf starts before it stops, so neither this weight nor the rest is ever negative.
        let weights = self.stops[start..].iter().map(|stop| stop.weight);
        let mut rising_weight = weights.sum::<i64>().cast_unsigned();
        // The part of the amount that the stopped leaves don't hold is `rest / denominator`.
        let Fraction { numerator: mut rest, denominator } = amount;
        for (index, stop) in self.stops.iter().enumerate().skip(start) {
            // The rising leaves hold the rest before this stop if `fill_level * rising_weight >=
            // rest / denominator`. Both sides are multiplied by the denominators.
            let scaled_load = u128::from(stop.fill_level.numerator)
                * u128::from(rising_weight)
                * u128::from(denominator);
            let scaled_rest = u128::from(rest) * u128::from(stop.fill_level.denominator);
            if scaled_load >= scaled_rest {
                let fill_level =
                    Fraction { numerator: rest, denominator: denominator * rising_weight.max(1) };
                let rising = Stop::new(fill_level, rising_weight, rest);
                return Some(Filled { first_rising: index, rising });
            }
            rising_weight = rising_weight.saturating_add_signed(-stop.weight);
            rest = rest.saturating_add_signed(-stop.load * denominator.cast_signed());
        }
        None
    }

    /// Calls `set_load` with the load of each leaf in some domains of a level. `outer_fill_level`
    /// is that of the domain around them; `None` if nothing limits them.
    fn settle(
        &self,
        level: Level,
        domains: Range<usize>,
        outer_fill_level: Option<Fraction>,
        set_load: &mut impl FnMut(usize, Fraction),
    ) {
        let limited = |full: Fraction| outer_fill_level.map_or(full, |outer| outer.min(full));
        for index in domains {
            let room = self.room.of(level, index);
            if room == 0 {
                continue;
            }
            if self.leaves == Leaves::Domains(level) {
                // A unit has the weight 1, so its load is its fill level.
                let held = self.room.held(level, index);
                let least = Fraction::whole(held + self.room.least(level, index));
                set_load(index, limited(Fraction::whole(held + room)).max(least).above(held));
                continue;
            }

            let mut fill_level = match self.full_at[level.index()].get(index) {
                Some(&Some(full_at)) => Some(limited(full_at)),
                _ => outer_fill_level,
            };
            if let Some(&Some(begins_at)) = self.begins_at[level.index()].get(index) {
                fill_level = fill_level.map(|fill_level| fill_level.max(begins_at));
            }
            let domain = &self.topology.domains(level)[index];
            match level.finer() {
                Some(finer) => {
                    let parts = self.topology.parts(domain);
                    self.settle(finer, parts, fill_level, set_load);
                }
                None => self.settle_services(domain.members(), fill_level, set_load),
            }
        }
    }

    /// Calls `set_load` with the load of each available service at a fill level.
    fn settle_services(
        &self,
        places: Range<usize>,
        fill_level: Option<Fraction>,
        set_load: &mut impl FnMut(usize, Fraction),
    ) {
        // Most services have the size of their predecessor, and so its load.
        let mut last_size = Size { weight: 1, capacity: self.bases };
        let mut last_load = last_size.load_at(fill_level);
        for &index in &self.topology.by_location()[places] {
            let service = &self.topology.services()[index.index()];
            if !service.is_available() {
                continue;
            }
            let size = Size { weight: service.weight().get(), capacity: service.limit(self.bases) };
            if size != last_size {
                last_size = size;
                last_load = size.load_at(fill_level);
            }
            set_load(index.index(), last_load);
        }
    }
}
