//! The services that the search still has to find, by layer and potential. Full domains are skipped
//! in one step.

use super::layer::Layer;
use crate::planner::blocked::Blocked;
use crate::planner::caps::Caps;
use crate::util::Place;

/// The sort key of services: the layer in which they have to be found, and their potential.
pub(super) type Key = (Layer, i64);

/// The number of positions at which [`SortedServices::pick_evenly`] starts.
const TRIES: usize = 8;

/// Services sorted by key, then by location.
///
/// Removed services are skipped by path-compressed jumps, so a search over all takes
/// `O(n * log*(n))` beside the services that it finds. A blocked domain is a run of services within
/// a key. Its end is found in a time logarithmic in its length.
#[derive(Debug, Default)]
pub(super) struct SortedServices {
    order: Vec<Place>,
    position: Vec<u32>,
    next: Vec<u32>,
    /// The range of each key in `order`, ascending by key.
    ranges: Vec<(Key, u32, u32)>,
    sorting: Vec<(Key, Place)>,
    /// The last range that was asked for with an even potential, and with an odd one. Usually these
    /// are asked for again, since the potentials for the bases of one service differ by 1.
    last: [Option<(Key, (u32, u32))>; 2],
    /// The number of services removed since the last `fill`.
    removed: u32,
}

impl SortedServices {
    /// Sorts the services that have a key and may receive replicas.
    pub(super) fn fill(&mut self, caps: &Caps, key: impl Fn(Place) -> Option<Key>) {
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
        self.next.extend(0..=count);
        for (index, &(key, place)) in (0..).zip(&self.sorting) {
            self.position[place.index()] = index;
            match self.ranges.last_mut() {
                Some(range) if range.0 == key => range.2 = index + 1,
                _ => self.ranges.push((key, index, index + 1)),
            }
        }
    }

    /// Removes a service.
    pub(super) fn remove(&mut self, place: Place) {
        let at = self.position[place.index()];
        if self.order.get(at as usize) == Some(&place) {
            self.next[at as usize] = at + 1;
            self.removed += 1;
        }
    }

    /// The number of services removed since the last `fill`.
    pub(super) const fn removed(&self) -> u32 {
        self.removed
    }

    fn find(&mut self, mut at: u32) -> u32 {
        while self.next[at as usize] != at {
            let beyond = self.next[self.next[at as usize] as usize];
            self.next[at as usize] = beyond;
            at = beyond;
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

    /// Whether a layer has a service left whose potential differs by at most 1 from this one. The
    /// bases of a service with this potential can't lead to any other.
    pub(super) fn has_near(&mut self, layer: Layer, potential: i64) -> bool {
        (potential - 1..=potential + 1).any(|potential| self.has((layer, potential)))
    }

    /// The highest potential between two values among the services of a layer that are left.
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

    /// A service with this key that is left and in no blocked domain. `spread` determines where the
    /// search starts, so that different bases find different services.
    pub(super) fn pick(&mut self, key: Key, blocked: &Blocked, spread: usize) -> Option<Place> {
        let (start, end) = self.range(key);
        let middle = middle(start, end, spread);
        self.pick_within(middle, end, blocked).or_else(|| self.pick_within(start, middle, blocked))
    }

    /// The same for calls that together give all services equally many bases. `spread` counts them.
    /// A search that starts in a blocked domain would always end at the first service after it.
    pub(super) fn pick_evenly(
        &mut self,
        key: Key,
        blocked: &Blocked,
        spread: &mut usize,
    ) -> Option<Place> {
        let (start, end) = self.range(key);
        if self.find(start) >= end {
            *spread += TRIES;
            return None;
        }
        for _ in 0..TRIES {
            *spread += 1;
            let at = self.find(middle(start, end, *spread));
            if at < end && blocked.lets(self.order[at as usize]) {
                return Some(self.order[at as usize]);
            }
        }
        self.pick(key, blocked, *spread)
    }

    fn pick_within(&mut self, start: u32, end: u32, blocked: &Blocked) -> Option<Place> {
        let mut at = self.find(start);
        while at < end {
            let place = self.order[at as usize];
            let Some(blocked_end) = blocked.around(place) else { return Some(place) };
            let beyond = self.beyond(at, end, blocked_end);
            at = self.find(beyond);
        }
        None
    }

    /// The first position from `at` to `end` whose service isn't before `place`. The step doubles
    /// first, and then a binary search follows.
    fn beyond(&self, at: u32, end: u32, place: u16) -> u32 {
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
fn middle(start: u32, end: u32, spread: usize) -> u32 {
    let hash = (spread as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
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
        fn a_pick_is_left_and_not_blocked_and_there_is_one_if_there_can_be(
            potentials in prop::collection::vec(0..3_i64, PLACES),
            removed in prop::collection::vec(0..PLACES, 0..PLACES),
            held in prop::collection::btree_set(0..PLACES, 0..5),
            spread in any::<usize>(),
        ) {
            let caps = caps();
            let mut unreached = SortedServices::default();
            unreached.fill(&caps, |place| Some((Layer::NONE, potentials[place.index()])));
            for &place in &removed {
                unreached.remove(Place::new(place));
            }
            let mut blocked = Blocked::default();
            blocked.fill(held.iter().map(|&place| Place::new(place)), &caps, None);
            for potential in 0..3 {
                let fits = |place: Place| {
                    potentials[place.index()] == potential
                        && !removed.contains(&place.index())
                        && blocked.lets(place)
                };
                let picked = unreached.pick((Layer::NONE, potential), &blocked, spread);
                prop_assert_eq!(picked.is_some(), Place::all(PLACES).any(fits));
                prop_assert!(picked.is_none_or(fits));
            }
        }
    }
}
