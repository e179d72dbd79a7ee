//! Services sorted by layer and potential, from which a search takes those that a base has room for.

use std::ops::RangeInclusive;

use crate::planner::caps::Caps;
use crate::planner::room::FullDomains;
use crate::util::Place;

/// The distance of a node from the sources of a search: a number of steps, and of hops since the
/// last step.
///
/// A *step* is a change of a base from one service to another. A *hop* is an arc of the load tree. So
/// a path can go up and down the tree within one step, and needs no extra round for this. Each arc
/// leads to a later layer, so arcs along the layers never form a cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Layer(u32);

impl Layer {
    /// The layer of the sources.
    pub(super) const FIRST: Self = Self(0);
    /// The layer of unreached nodes. It is after all others.
    pub(crate) const NONE: Self = Self(u32::MAX);
    /// More hops than a path can have within a step, up to the root and down again.
    const STEP: u32 = 1 << 8;

    /// The layer after an arc of the load tree.
    pub(super) const fn next_hop(self) -> Self {
        Self(self.0 + 1)
    }

    /// The layer after a change of a base.
    pub(super) const fn next_step(self) -> Self {
        Self((self.0 | (Self::STEP - 1)) + 1)
    }

    /// Whether a change of a base can lead to this layer.
    pub(super) const fn is_after_a_step(self) -> bool {
        self.0 >= Self::STEP && self.0 != Self::NONE.0
    }
}

/// The sort key of services: the layer in which they have to be found, and their potential.
pub(crate) type Key = (Layer, i64);

/// The number of positions at which [`SortedServices::pick_evenly`] starts.
const TRIES: usize = 8;

/// Services sorted by key, then by location.
///
/// Path-compressed jumps skip removed services, so a search over all takes `O(n * log*(n))` beside
/// the services that it finds. Within a key, a full domain is a run of services. Skipping it takes
/// a time logarithmic in its length.
#[derive(Debug, Default)]
pub(crate) struct SortedServices {
    order: Vec<Place>,
    /// The position of each place in `order`.
    position: Vec<u32>,
    /// Links that skip removed services. The position of a remaining service links to itself, and
    /// that of a removed service to a later position.
    next: Vec<u32>,
    /// The range of each key in `order`, ascending by key.
    ranges: Vec<(Key, u32, u32)>,
    /// A buffer for `fill`.
    sorting: Vec<(Key, Place)>,
    /// A cache of the last range for an even potential, and for an odd one. Two entries are enough,
    /// since the prices for the bases of one service differ by 1.
    last: [Option<(Key, (u32, u32))>; 2],
    /// The number of services removed since the last `fill`.
    removed: u32,
}

impl SortedServices {
    /// Sorts the services that have a key and may receive replicas.
    pub(crate) fn fill(&mut self, caps: &Caps, key: impl Fn(Place) -> Option<Key>) {
        self.sorting.clear();
        self.sorting.extend(caps.open().filter_map(|place| Some((key(place)?, place))));
        self.sorting.sort_unstable();
        self.order.clear();
        self.order.extend(self.sorting.iter().map(|&(_, place)| place));
        self.position.resize(caps.places(), u32::MAX);
        self.ranges.clear();
        self.last = [None; 2];
        self.removed = 0;
        let count = u32::try_from(self.sorting.len()).expect("at most 65,535 places");
        self.next.clear();
        // The extra position is never removed, so `find` always ends.
        self.next.extend(0..=count);
        for (index, &(key, place)) in (0..).zip(&self.sorting) {
            self.position[place.index()] = index;
            match self.ranges.last_mut() {
                Some(range) if range.0 == key => range.2 = index + 1,
                _ => self.ranges.push((key, index, index + 1)),
            }
        }
    }

    /// Removes a service. Does nothing if the last `fill` left it out.
    pub(crate) fn remove(&mut self, place: Place) {
        let at = self.position[place.index()];
        // `fill` doesn't clear `position`, so a service without a key has a stale entry.
        if self.order.get(at as usize) == Some(&place) {
            self.next[at as usize] = at + 1;
            self.removed += 1;
        }
    }

    /// The number of services removed since the last `fill`.
    pub(super) const fn removed(&self) -> u32 {
        self.removed
    }

    /// The position of the first remaining service at or after `at`.
    fn find(&mut self, mut at: u32) -> u32 {
        while self.next[at as usize] != at {
            // Path halving, as in union-find: the next call needs half as many jumps.
            let next = self.next[self.next[at as usize] as usize];
            self.next[at as usize] = next;
            at = next;
        }
        at
    }

    /// The range of a key in `order`; empty if no service has the key.
    #[inline]
    fn range(&mut self, key: Key) -> (u32, u32) {
        match self.last[slot(key)] {
            Some((last, range)) if last == key => range,
            _ => self.find_range(key),
        }
    }

    fn find_range(&mut self, key: Key) -> (u32, u32) {
        let found = self.ranges.binary_search_by(|range| range.0.cmp(&key));
        let range = found.map_or((0, 0), |index| (self.ranges[index].1, self.ranges[index].2));
        self.last[slot(key)] = Some((key, range));
        range
    }

    /// Whether a service with this key is left.
    #[inline]
    pub(super) fn has(&mut self, key: Key) -> bool {
        let (start, end) = self.range(key);
        self.find(start) < end
    }

    /// Whether a layer has a service left whose potential differs by at most 1 from this one. A
    /// change of a base costs -1, 0 or 1, so no tight arc leads further.
    pub(super) fn has_near(&mut self, layer: Layer, potential: i64) -> bool {
        (potential - 1..=potential + 1).any(|potential| self.has((layer, potential)))
    }

    /// Whether a layer has a service left that has one of these potentials, and is in no full domain.
    pub(super) fn has_outside(
        &mut self,
        layer: Layer,
        potentials: RangeInclusive<i64>,
        full_domains: &FullDomains,
    ) -> bool {
        let first = self.ranges.partition_point(|range| range.0 < (layer, *potentials.start()));
        let end = self.ranges.partition_point(|range| range.0 <= (layer, *potentials.end()));
        (first..end).any(|at| {
            self.pick_within(self.ranges[at].1, self.ranges[at].2, full_domains).is_some()
        })
    }

    /// The highest potential of a remaining service of a layer, strictly between `low` and `high`.
    pub(super) fn highest_between(&mut self, layer: Layer, low: i64, high: i64) -> Option<i64> {
        for at in (0..self.ranges.partition_point(|&(key, ..)| key < (layer, high))).rev() {
            let (key, start, end) = self.ranges[at];
            if key <= (layer, low) {
                break;
            }
            if self.find(start) < end {
                return Some(key.1);
            }
        }
        None
    }

    /// A service with this key that is left and in no full domain. `seed` determines where the
    /// search starts, so that different bases find different services.
    pub(super) fn pick(
        &mut self,
        key: Key,
        full_domains: &FullDomains,
        seed: usize,
    ) -> Option<Place> {
        let (start, end) = self.range(key);
        let first = scatter(start, end, seed);
        self.pick_within(first, end, full_domains)
            .or_else(|| self.pick_within(start, first, full_domains))
    }

    /// Like [`SortedServices::pick`], but gives all services about equally many bases. `pick`
    /// favours the first service after a full domain, so this method first tries other positions.
    /// Each try increments `seed`.
    pub(crate) fn pick_evenly(
        &mut self,
        key: Key,
        full_domains: &FullDomains,
        seed: &mut usize,
    ) -> Option<Place> {
        let (start, end) = self.range(key);
        if self.find(start) >= end {
            *seed += TRIES;
            return None;
        }
        for _ in 0..TRIES {
            *seed += 1;
            let at = self.find(scatter(start, end, *seed));
            if at < end && full_domains.allows(self.order[at as usize]) {
                return Some(self.order[at as usize]);
            }
        }
        self.pick(key, full_domains, *seed)
    }

    fn pick_within(&mut self, start: u32, end: u32, full_domains: &FullDomains) -> Option<Place> {
        let mut at = self.find(start);
        while at < end {
            let place = self.order[at as usize];
            let Some(domain_end) = full_domains.around(place) else { return Some(place) };
            let next = self.skip_to(at, end, domain_end);
            at = self.find(next);
        }
        None
    }

    /// The first position from `at` to `end` whose service isn't before `place`. This is an
    /// exponential search.
    fn skip_to(&self, at: u32, end: u32, place: u16) -> u32 {
        let order = &self.order[at as usize..end as usize];
        let is_before = |&other: &Place| other.index() < usize::from(place);
        let mut step = 1;
        while order.get(step).is_some_and(is_before) {
            step *= 2;
        }
        let (low, high) = (step / 2, order.len().min(step));
        let found = low + order[low..high].partition_point(is_before);
        at + u32::try_from(found).expect("at most 65,535 places")
    }
}

/// A position from `start` to `end`. Consecutive numbers lead to positions that are far apart.
fn scatter(start: u32, end: u32, seed: usize) -> u32 {
    // Fibonacci hashing: the factor is 2^64 divided by the golden ratio.
    let hash = (seed as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
    start + ((hash * u64::from(end - start)) >> 32) as u32
}

/// The index in `last` for a key: whether its potential is odd.
#[inline]
fn slot((_, potential): Key) -> usize {
    usize::from(potential & 1 == 1)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::planner::tests::{capped, caps_in, cluster};

    const PLACES: usize = 24;

    fn caps() -> Caps {
        let location = |n: usize| format!("s{}.r{}.h{}.v{}", n / 12, n / 6 % 2, n / 2 % 3, n % 2);
        let topology = cluster((0..PLACES).map(location));
        caps_in(&topology, capped(5, [5, 2, 1]))
    }

    proptest! {
        #[test]
        fn a_service_is_picked_whenever_one_is_left_and_has_room(
            potentials in prop::collection::vec(0..3_i64, PLACES),
            removed in prop::collection::vec(0..PLACES, 0..PLACES),
            held in prop::collection::btree_set(0..PLACES, 0..5),
            seed in any::<usize>(),
        ) {
            let caps = caps();
            let mut candidates = SortedServices::default();
            candidates.fill(&caps, |place| Some((Layer::NONE, potentials[place.index()])));
            for &place in &removed {
                candidates.remove(Place::new(place));
            }
            let mut full_domains = FullDomains::default();
            full_domains.fill(held.iter().map(|&place| Place::new(place)), &caps, None);
            for potential in 0..3 {
                let fits = |place: Place| {
                    potentials[place.index()] == potential
                        && !removed.contains(&place.index())
                        && full_domains.allows(place)
                };
                let picked = candidates.pick((Layer::NONE, potential), &full_domains, seed);
                prop_assert_eq!(picked.is_some(), Place::all(PLACES).any(fits));
                prop_assert!(picked.is_none_or(fits));
            }
        }
    }

    #[test]
    fn a_step_is_beyond_all_hops_of_the_one_before() {
        let hops = std::iter::successors(Some(Layer::FIRST), |layer| Some(layer.next_hop()));
        let step = Layer::FIRST.next_step();
        assert!(hops.take(20).all(|layer| layer < step && layer.next_step() == step));
        assert!(step.is_after_a_step() && !Layer::FIRST.is_after_a_step());
        assert!(step.next_step() > step.next_hop() && step.next_step() < Layer::NONE);
        assert!(!Layer::NONE.is_after_a_step());
    }
}
