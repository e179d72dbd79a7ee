//! Where a base has room for another replica, and for how many.
//!
//! If held services leave a base too little room, it may *waive* some rules that it broke before the
//! plan. In each domain of a waived rule, it may have as many replicas as before, even if that is more
//! than the cap. The sets of services that it can have are still the independent sets of a laminar
//! matroid. So the flow places its replicas like those of other bases. The [`survey`](super::survey)
//! chooses the rules.

use std::cmp::Reverse;

use super::caps::{CappedDomain, Caps, Tier};
use crate::cluster::{CapRule, RuleSet};
use crate::util::Place;

/// Up to this number of intervals, a linear search is as fast as a binary one.
const FEW: usize = 8;

/// The domains that can't get another replica of a base, as intervals of places.
///
/// The base has reached the cap in each of them. There are at most as many intervals as the base
/// has replicas, and none is within another. If the base breaks a cap of 1, an interval may be
/// listed twice. Up to [`FEW`] intervals may also be within those of [`FullDomains::confine`].
#[derive(Debug, Default)]
pub(crate) struct FullDomains {
    /// The first place of each interval, and the one after its last.
    intervals: Vec<(Place, u16)>,
    /// A buffer for the services of the base.
    held: Vec<Place>,
}

impl FullDomains {
    /// Finds the full domains of a base with these services. The base has to keep all rules, except
    /// for those that a waiver lets it break.
    pub(crate) fn fill(
        &mut self,
        held: impl Iterator<Item = Place>,
        caps: &Caps,
        waiver: Option<&Waiver>,
    ) {
        self.intervals.clear();
        // If all caps are 1, each replica fills its domain, and nothing has to be counted.
        if waiver.is_none() && caps.wider().is_empty() {
            let exclusive = caps.exclusive();
            self.intervals.extend(held.map(|place| exclusive.interval(place)));
        } else {
            self.held.clear();
            self.held.extend(held);
            self.held.sort_unstable();
            self.fill_by_tiers(caps, waiver);
        }
        // `around` needs this order for its binary search.
        if self.intervals.len() > FEW {
            self.intervals.sort_unstable();
        }
    }

    /// Adds the domains in which a base with these services has reached both the cap and the number
    /// of replicas that it `had`.
    pub(crate) fn add_former_caps(
        &mut self,
        held: impl Iterator<Item = Place>,
        had: &(impl Iterator<Item = Place> + Clone),
        caps: &Caps,
    ) {
        self.held.clear();
        self.held.extend(held);
        self.held.sort_unstable();
        for (_, tier) in &caps.by_rule {
            for together in self.held.chunk_by(|a, b| tier.domain(*a) == tier.domain(*b)) {
                if together.len() >= tier.cap(together[0]).max(tier.count(had.clone(), together[0]))
                {
                    self.intervals.push(tier.interval(together[0]));
                }
            }
        }
        self.remove_inner();
    }

    /// Sets the full domains.
    pub(crate) fn set(&mut self, domains: impl Iterator<Item = CappedDomain>) {
        self.intervals.clear();
        self.intervals.extend(domains.map(CappedDomain::interval));
        self.remove_inner();
    }

    /// Marks all places outside `domain` as full, so that a new replica has to be inside it.
    pub(crate) fn confine(&mut self, domain: CappedDomain) {
        if domain == CappedDomain::ALL {
            return;
        }
        let (first, end) = domain.interval();
        self.intervals.extend((first.bits() > 0).then_some((Place::new(0), first.bits())));
        self.intervals.extend((end < u16::MAX).then(|| (Place::new(end.into()), u16::MAX)));
        // Only the binary search of `around` needs an order.
        if self.intervals.len() > FEW {
            self.remove_inner();
        }
    }

    /// Sorts the intervals, and removes those within others.
    fn remove_inner(&mut self) {
        self.intervals.sort_unstable_by_key(|&(first, end)| (first, Reverse(end)));
        self.intervals.dedup_by(|inner, outer| inner.1 <= outer.1);
    }

    fn fill_by_tiers(&mut self, caps: &Caps, waiver: Option<&Waiver>) {
        let Some(waiver) = waiver else {
            // Coarsest first, so that `add_full` can skip the domains within a full one.
            for tier in caps.tiers.iter().rev() {
                self.add_full(tier, |place| tier.cap(place));
            }
            return;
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
        for together in self.held.chunk_by(|a, b| tier.domain(*a) == tier.domain(*b)) {
            if together.len() >= cap(together[0]) && self.find(together[0]).is_none() {
                self.intervals.push(tier.interval(together[0]));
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
    pub(crate) fn allows(&self, place: Place) -> bool {
        self.around(place).is_none()
    }
}

/// Finds the number of replicas that the rules let a base add, by adding them. The possible sets of
/// services form a matroid, so any order gives the same number.
#[derive(Debug)]
pub(super) struct Capacity<'a> {
    pub(super) caps: &'a Caps,
    /// The services that may receive replicas, ascending.
    open: Vec<Place>,
}

impl<'a> Capacity<'a> {
    pub(super) fn new(caps: &'a Caps) -> Self {
        Self { caps, open: caps.open().collect() }
    }

    /// Adds services to those of a base, as many as the rules allow, but at most `most`. Returns
    /// their number.
    pub(super) fn fill(
        &self,
        held: &mut Vec<Place>,
        most: usize,
        waiver: Option<&Waiver>,
    ) -> usize {
        let (full, mut at, mut full_domains) = (held.len() + most, 0, FullDomains::default());
        while held.len() < full {
            full_domains.fill(held.iter().copied(), self.caps, waiver);
            // A full domain stays full, so the scan never has to go back.
            while let Some(&place) = self.open.get(at)
                && let Some(end) = full_domains.around(place)
            {
                at += self.open[at..].partition_point(|next| next.index() < usize::from(end));
            }
            let Some(&place) = self.open.get(at) else { break };
            held.push(place);
        }
        held.len() + most - full
    }
}

/// The rules that these places break: some domain has more replicas than its cap.
pub(crate) fn broken_by(places: &[Place], caps: &Caps) -> RuleSet {
    let is_over = |(_, tier): &&(CapRule, Tier)| {
        places.iter().any(|&place| tier.count(places.iter().copied(), place) > tier.cap(place))
    };
    caps.by_rule.iter().filter(is_over).map(|&(rule, _)| rule).collect()
}

/// The rules that a base waives, and its replicas before the plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Waiver {
    pub(crate) rules: RuleSet,
    pub(crate) had: Vec<Place>,
    /// Leaving replicas that a limited plan keeps. They take room, but aren't in the table of the
    /// flow.
    pub(crate) stays: Vec<Place>,
}

impl Waiver {
    /// The maximum number of replicas of the base in the domain around a place.
    pub(crate) fn cap(&self, (rule, tier): &(CapRule, Tier), around: Place) -> usize {
        if self.rules.has(*rule) {
            tier.cap(around).max(tier.count(self.had.iter().copied(), around))
        } else {
            tier.cap(around)
        }
    }

    /// Whether the base may have a replica at `place` beside those at `others`.
    pub(crate) fn allows(
        &self,
        others: &(impl Iterator<Item = Place> + Clone),
        place: Place,
        caps: &Caps,
    ) -> bool {
        let fits =
            |rule: &(CapRule, Tier)| rule.1.count(others.clone(), place) < self.cap(rule, place);
        others.clone().all(|other| other != place) && caps.by_rule.iter().all(fits)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::Level;
    use crate::planner::caps::tests::{caps_of, twelve};
    use crate::planner::tests::{capped, caps_in, cluster};

    proptest! {
        #[test]
        fn a_domain_is_full_if_one_more_replica_would_exceed_a_cap(
            held in prop::collection::btree_set(0..12_usize, 0..6),
            caps in [1..4_u16, 1..4_u16, 1..4_u16],
        ) {
            let rules = capped(6, caps);
            let caps = caps_of(rules);
            let held: Vec<_> = held.into_iter().map(Place::new).collect();
            let mut full_domains = FullDomains::default();
            full_domains.fill(held.iter().copied(), &caps, None);
            prop_assert!(full_domains.intervals.len() <= held.len());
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
                prop_assert_eq!(full_domains.allows(place), fits, "{:?}", place);
                prop_assert_eq!(caps.allows(&held.iter().copied(), place), fits);
            }
        }
    }

    const PLACES: usize = 12;

    fn caps_with(caps: [u16; 3], open: Vec<bool>) -> Caps {
        let location = |n: usize| format!("s{}.r{}.h{}.v{}", n / 6, n / 3 % 2, n / 2 % 2, n % 2);
        let mut caps = caps_in(&cluster((0..PLACES).map(location)), capped(9, caps));
        caps.open_flags = open;
        caps
    }

    /// The maximum number of replicas that can be added, found by trying every set.
    fn most(open: &[Place], kept: &[Place], allows: impl Fn(&[Place], Place) -> bool) -> usize {
        let sets = (0..1_u32 << open.len()).filter(|set| {
            let added = open.iter().enumerate().filter(|(at, _)| set >> at & 1 == 1);
            let mut held = kept.to_vec();
            added.map(|(_, &place)| place).all(|place| {
                let fits = allows(&held, place);
                held.push(place);
                fits
            })
        });
        sets.map(|set| set.count_ones() as usize).max().unwrap_or(0)
    }

    proptest! {
        #[test]
        fn the_capacity_is_the_largest_set_that_can_be_added(
            open in prop::collection::vec(any::<bool>(), PLACES),
            kept in prop::collection::btree_set(0..PLACES, 0..6),
            caps in [1..5_u16, 1..4_u16, 1..3_u16],
        ) {
            let caps = caps_with(caps, open);
            let kept: Vec<_> = kept.into_iter().map(Place::new).collect();
            let capacity = Capacity::new(&caps);
            let open: Vec<_> = caps.open().collect();
            let allows = |held: &[Place], place| caps.allows(&held.iter().copied(), place);
            for kept in [vec![], kept] {
                let most = most(&open, &kept, allows);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), PLACES, None), most);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), 2, None), most.min(2));
            }
        }

        #[test]
        fn a_waiver_makes_room_where_the_base_was(
            open in prop::collection::vec(any::<bool>(), PLACES),
            had in prop::collection::btree_map(0..PLACES, any::<bool>(), 0..6),
            caps in [1..5_u16, 1..4_u16, 1..3_u16],
        ) {
            let caps = caps_with(caps, open);
            // A replica on a service that may not receive any is kept, or has left.
            let all: Vec<_> = had.keys().map(|&at| Place::new(at)).collect();
            let is_kept = |place: &Place| had[&place.index()] && !caps.is_open(*place);
            let kept: Vec<_> = all.iter().copied().filter(is_kept).collect();
            let open: Vec<_> = caps.open().collect();
            let capacity = Capacity::new(&caps);
            for rules in RuleSet::ALL {
                let waiver = Waiver { rules, had: all.clone(), stays: Vec::new() };
                let allows = |held: &[Place], place| waiver.allows(&held.iter().copied(), place, &caps);
                let most = most(&open, &kept, allows);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), PLACES, Some(&waiver)), most);
            }
        }
    }
}
