//! Services sorted by layer and potential. A search picks those that a base has room for.

use std::ops::RangeInclusive;

use super::{BLOCKED, Cost};
use crate::planner::caps::Caps;
use crate::planner::room::FullDomains;
use crate::util::Place;

/// The distance of a node from the sources of a search: a number of steps, and of hops since the
/// last step.
///
/// A *step* is a change of a base from one service to another. A *hop* is an arc of the load tree.
/// So a path can go up and down the tree within one step, and needs no extra round for this. Each
/// arc leads to a later layer, so arcs along the layers never form a cycle.
///
/// The lowest 8 bits count the hops, and the other bits count the steps.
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
        let last_of_this_step = self.0 | (Self::STEP - 1);
        Self(last_of_this_step + 1)
    }

    /// Whether a change of a base can lead to this layer.
    pub(super) const fn is_after_a_step(self) -> bool {
        self.0 >= Self::STEP && self.0 != Self::NONE.0
    }
}

/// The sort key of services: the layer in which they have to be found, and their potential.
pub(crate) type Key = (Layer, Cost);

/// The key of a closed service has this much more than its potential, so no base gets it as a new service.
pub(super) const CLOSED: Cost = BLOCKED << 10;

/// The number of seeds from which the solver draws one for [`SortedServices::pick`].
pub(super) const SEEDS: usize = 1 << 16;

/// The positions `start..end` in the order of the services.
#[derive(Debug, Clone, Copy)]
struct Span {
    start: u32,
    end: u32,
}

impl Span {
    const EMPTY: Self = Self { start: 0, end: 0 };

    /// A position in the span. Consecutive seeds lead to positions that are far apart.
    fn scatter(self, seed: usize) -> u32 {
        // Fibonacci hashing: the factor is 2^64 divided by the golden ratio.
        let hash = (seed as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
        let length = u64::from(self.end - self.start);
        self.start + ((hash * length) >> 32) as u32
    }
}

/// The services that have the same key.
#[derive(Debug, Clone, Copy)]
struct Group {
    key: Key,
    span: Span,
}

/// Services sorted by key, then by location.
///
/// Path-compressed jumps skip removed services, so a search over all takes `O(n * log*(n))` in addition to
/// the services that it finds. Within a key, a full domain is a run of services. Skipping it takes
/// a time logarithmic in its length.
#[derive(Debug, Default)]
pub(crate) struct SortedServices {
    order: Vec<Place>,
    /// The position of each place in `order`.
    positions: Vec<u32>,
    /// Links that skip removed services. The position of a remaining service links to itself, and
    /// that of a removed service to a later position.
    next: Vec<u32>,
    /// The group of each key, ascending by key.
    groups: Vec<Group>,
    /// A buffer for `fill`.
    sorting: Vec<(Key, Place)>,
    /// The last group that was looked up for an even potential, and for an odd one. Two entries are
    /// enough, since the prices for the bases of one service differ by 1.
    cache: [Option<Group>; 2],
    /// The number of services removed since the last `fill`.
    removed: u32,
}

impl SortedServices {
    /// Sorts the services that have a key and may receive replicas.
    pub(crate) fn fill(&mut self, caps: &Caps, key_of: impl Fn(Place) -> Option<Key>) {
        self.sorting.clear();
        self.sorting.extend(caps.open().filter_map(|place| Some((key_of(place)?, place))));
        for &place in &caps.closed {
            self.sorting.extend(
                key_of(place).map(|(layer, potential)| ((layer, potential + CLOSED), place)),
            );
        }
        self.sorting.sort_unstable();
        self.order.clear();
        self.order.extend(self.sorting.iter().map(|&(_, place)| place));

        let count = u32::try_from(self.sorting.len()).expect("at most 65,535 places");
        self.next.clear();
        // The extra position is never removed, so `first_remaining` always ends.
        self.next.extend(0..=count);
        self.removed = 0;

        self.positions.resize(caps.places(), u32::MAX);
        self.groups.clear();
        self.cache = [None; 2];
        for (position, &(key, place)) in (0..).zip(&self.sorting) {
            self.positions[place.index()] = position;
            let end = position + 1;
            match self.groups.last_mut() {
                Some(group) if group.key == key => group.span.end = end,
                _ => self.groups.push(Group { key, span: Span { start: position, end } }),
            }
        }
    }

    /// Removes a service. Does nothing if the last `fill` left it out.
    pub(crate) fn remove(&mut self, place: Place) {
        let position = self.positions[place.index()];
        // `fill` doesn't clear `positions`, so a service without a key has a stale entry.
        if self.order.get(position as usize) == Some(&place) {
            self.next[position as usize] = position + 1;
            self.removed += 1;
        }
    }

    /// The number of services removed since the last `fill`.
    pub(super) const fn removed(&self) -> u32 {
        self.removed
    }

    /// The position of the first remaining service at or after `position`.
    fn first_remaining(&mut self, mut position: u32) -> u32 {
        while self.next[position as usize] != position {
            // Path halving, as in union-find: the next call needs half as many jumps.
            let after_one_jump = self.next[position as usize];
            let after_two_jumps = self.next[after_one_jump as usize];
            self.next[position as usize] = after_two_jumps;
            position = after_two_jumps;
        }
        position
    }

    #[inline]
    fn has_remaining(&mut self, span: Span) -> bool {
        self.first_remaining(span.start) < span.end
    }

    /// The positions of the services with a key; empty if there are none.
    #[inline]
    fn span_of(&mut self, key: Key) -> Span {
        match self.cache[cache_slot(key)] {
            Some(group) if group.key == key => group.span,
            _ => self.search_span(key),
        }
    }

    /// Like `span_of`, for a key that the cache lacks.
    fn search_span(&mut self, key: Key) -> Span {
        let found = self.groups.binary_search_by(|group| group.key.cmp(&key));
        let span = found.map_or(Span::EMPTY, |index| self.groups[index].span);
        self.cache[cache_slot(key)] = Some(Group { key, span });
        span
    }

    /// Whether a service with this key is left.
    #[inline]
    pub(super) fn has(&mut self, key: Key) -> bool {
        let span = self.span_of(key);
        self.has_remaining(span)
    }

    /// Whether a layer has a service left whose potential differs by at most 1 from this one.
    pub(super) fn has_near(&mut self, layer: Layer, potential: Cost) -> bool {
        (potential - 1..=potential + 1).any(|near| self.has((layer, near)))
    }

    /// Whether a layer has a service left with one of these potentials, outside the full domains.
    pub(super) fn has_outside(
        &mut self,
        layer: Layer,
        potentials: RangeInclusive<Cost>,
        full_domains: &FullDomains,
    ) -> bool {
        let lowest_key = (layer, *potentials.start());
        let highest_key = (layer, *potentials.end());
        let start = self.groups.partition_point(|group| group.key < lowest_key);
        let end = self.groups.partition_point(|group| group.key <= highest_key);
        (start..end).any(|index| self.pick_within(self.groups[index].span, full_domains).is_some())
    }

    /// The highest potential of a remaining service of a layer, strictly between `low` and `high`.
    pub(super) fn highest_between(&mut self, layer: Layer, low: Cost, high: Cost) -> Option<Cost> {
        let end = self.groups.partition_point(|group| group.key < (layer, high));
        for index in (0..end).rev() {
            let Group { key, span } = self.groups[index];
            if key <= (layer, low) {
                break;
            }
            if self.has_remaining(span) {
                let (_, potential) = key;
                return Some(potential);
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
        let span = self.span_of(key);
        let first_try = span.scatter(seed);
        let tail = Span { start: first_try, end: span.end };
        let head = Span { start: span.start, end: first_try };
        self.pick_within(tail, full_domains).or_else(|| self.pick_within(head, full_domains))
    }

    /// The first remaining service of a span that is in no full domain. The span has to be within
    /// one group, so that its places ascend.
    fn pick_within(&mut self, span: Span, full_domains: &FullDomains) -> Option<Place> {
        let mut position = self.first_remaining(span.start);
        while position < span.end {
            let place = self.order[position as usize];
            let Some(domain_end) = full_domains.around(place) else { return Some(place) };
            let after_domain = self.skip_to(Span { start: position, end: span.end }, domain_end);
            position = self.first_remaining(after_domain);
        }
        None
    }

    /// The first position of a span whose service isn't before `place`, or else the end of the
    /// span. This is an exponential search, so a short domain is skipped in few steps.
    fn skip_to(&self, span: Span, place: u16) -> u32 {
        let services = &self.order[span.start as usize..span.end as usize];
        let is_before = |&service: &Place| service.index() < usize::from(place);
        let mut distance = 1;
        while services.get(distance).is_some_and(is_before) {
            distance *= 2;
        }
        let low = distance / 2;
        let high = services.len().min(distance);
        let skipped = low + services[low..high].partition_point(is_before);
        span.start + u32::try_from(skipped).expect("at most 65,535 places")
    }
}

/// The index in the cache for a key: 0 for an even potential, and 1 for an odd one.
#[inline]
fn cache_slot((_, potential): Key) -> usize {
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
        #![proptest_config(crate::util::depth::seeded())]

        #[test]
        fn a_service_is_picked_whenever_one_is_left_and_has_room(
            potentials in prop::collection::vec(0..3_i128, PLACES),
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
