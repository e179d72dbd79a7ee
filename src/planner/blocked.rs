//! The domains that are full for a base.

use std::cmp::Reverse;

use super::caps::{Caps, Tier};
use super::waiver::Waiver;
use crate::util::Place;

/// Up to this number of intervals, a linear search is as fast as a binary one.
const FEW: usize = 8;

/// The domains that can't get another replica of a base, as intervals of places.
///
/// Each has its cap or more. There are at most as many intervals as the base has replicas, and none
/// is within another. If the base breaks a cap of 1, an interval may be listed twice.
#[derive(Debug, Default)]
pub(crate) struct Blocked {
    /// The first place of each interval, and the one after its last.
    intervals: Vec<(Place, u16)>,
    held: Vec<Place>,
}

impl Blocked {
    /// Finds the full domains of a base with these services. The base has to keep all rules, except
    /// for those that a waiver lets it break.
    pub(crate) fn fill(
        &mut self,
        held: impl Iterator<Item = Place>,
        caps: &Caps,
        waiver: Option<&Waiver>,
    ) {
        self.intervals.clear();
        if waiver.is_none() && caps.wider().is_empty() {
            let exclusive = caps.exclusive();
            self.intervals.extend(held.map(|place| exclusive.interval(place)));
        } else {
            self.held.clear();
            self.held.extend(held);
            self.held.sort_unstable();
            self.fill_by_tiers(caps, waiver);
        }
        if self.intervals.len() > FEW {
            self.intervals.sort_unstable();
        }
    }

    /// Adds the domains in which a base with these services has its cap, and as many replicas as it
    /// `had`.
    pub(crate) fn add_as_full_as(
        &mut self,
        held: impl Iterator<Item = Place>,
        had: &(impl Iterator<Item = Place> + Clone),
        caps: &Caps,
    ) {
        self.held.clear();
        self.held.extend(held);
        self.held.sort_unstable();
        for (_, tier) in &caps.by_rule {
            for alike in self.held.chunk_by(|a, b| tier.domain(*a) == tier.domain(*b)) {
                if alike.len() >= tier.cap(alike[0]).max(tier.count(had.clone(), alike[0])) {
                    self.intervals.push(tier.interval(alike[0]));
                }
            }
        }
        self.intervals.sort_unstable_by_key(|&(first, end)| (first, Reverse(end)));
        self.intervals.dedup_by(|inner, outer| inner.1 <= outer.1);
    }

    fn fill_by_tiers(&mut self, caps: &Caps, waiver: Option<&Waiver>) {
        let Some(waiver) = waiver else {
            return caps
                .tiers
                .iter()
                .rev()
                .for_each(|tier| self.add_full(tier, |place| tier.cap(place)));
        };
        for rule in caps.by_rule.iter().rev() {
            self.add_full(&rule.1, |place| waiver.cap(rule, place));
        }
        // Even if no rule keeps services apart, each can have only one replica of a base.
        for &place in &self.held {
            if self.find(place).is_none() {
                let end = u16::try_from(place.index() + 1).expect("at most 65,535 places");
                self.intervals.push((place, end));
            }
        }
    }

    /// Adds the full domains of a tier, unless they are within one that is listed. `cap` returns the
    /// cap of the domain around a place.
    fn add_full(&mut self, tier: &Tier, cap: impl Fn(Place) -> usize) {
        for alike in self.held.chunk_by(|a, b| tier.domain(*a) == tier.domain(*b)) {
            if alike.len() >= cap(alike[0]) && self.find(alike[0]).is_none() {
                self.intervals.push(tier.interval(alike[0]));
            }
        }
    }

    /// The end of the full domain around a place; `None` if no domain around it is full.
    #[inline]
    pub(crate) fn around(&self, place: Place) -> Option<u16> {
        if self.intervals.len() <= FEW {
            return self.find(place);
        }
        // The intervals ascend, and none is within another. So only the last one that begins at or
        // before the place can contain it.
        let before = self.intervals.partition_point(|(first, _)| *first <= place);
        let (_, end) = self.intervals[before.checked_sub(1)?];
        (place.index() < usize::from(end)).then_some(end)
    }

    /// Like `around`, by a linear search.
    #[inline]
    fn find(&self, place: Place) -> Option<u16> {
        let is_in =
            |(first, end): &&(Place, u16)| *first <= place && place.index() < usize::from(*end);
        self.intervals.iter().find(is_in).map(|(_, end)| *end)
    }

    #[inline]
    pub(crate) fn lets(&self, place: Place) -> bool {
        self.around(place).is_none()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::Level;
    use crate::planner::caps::tests::{caps_of, twelve};
    use crate::planner::tests::capped;

    proptest! {
        #[test]
        fn what_is_blocked_is_what_one_more_replica_would_overfill(
            held in prop::collection::btree_set(0..12_usize, 0..6),
            caps in [1..4_u16, 1..4_u16, 1..4_u16],
        ) {
            let rules = capped(6, caps);
            let caps = caps_of(rules);
            let held: Vec<_> = held.into_iter().map(Place::new).collect();
            let mut blocked = Blocked::default();
            blocked.fill(held.iter().copied(), &caps, None);
            prop_assert!(blocked.intervals.len() <= held.len());
            for place in Place::all(12) {
                let topology = twelve();
                let location = |place: Place| {
                    let service = topology.by_location()[place.index()];
                    topology.services()[service.index()].location().clone()
                };
                let fits = Level::ALL.into_iter().all(|level| {
                    let near = |other: &&Place| location(**other).shares(&location(place), level);
                    held.iter().filter(near).count() < usize::from(rules.cap(level))
                });
                prop_assert_eq!(blocked.lets(place), fits, "{:?}", place);
                prop_assert_eq!(caps.lets(&held.iter().copied(), place), fits);
            }
        }
    }
}
