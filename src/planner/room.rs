//! Where a base has room for another replica, and for how many.
//!
//! If held services leave a base too little room, it may *waive* some rules that it broke before
//! the plan. In each domain of a waived rule, it may have as many replicas as before, even if that
//! is more than the cap. The sets of services that it can have are still the independent sets of a
//! laminar matroid. So the flow places its replicas like those of other bases. The
//! [`survey`](super::survey) chooses the rules.

use std::cmp::Reverse;
use std::rc::Rc;

use super::caps::{CappedDomain, Caps, RuleTier, Tier};
use crate::cluster::RuleSet;
use crate::util::Place;

/// Up to this number of intervals, a linear search is as fast as a binary one.
const FEW: usize = 8;

/// Adjacent places.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Interval {
    first: Place,
    /// The place after the last.
    end: u16,
}

impl Interval {
    #[inline]
    const fn of(domain: CappedDomain) -> Self {
        let (first, end) = domain.interval();
        Self { first, end }
    }

    /// The domain of a tier around a place.
    #[inline]
    fn around(place: Place, tier: &Tier) -> Self {
        let (first, end) = tier.interval(place);
        Self { first, end }
    }

    #[inline]
    fn has(self, place: Place) -> bool {
        self.first <= place && place.index() < usize::from(self.end)
    }
}

/// The domains that can't get another replica of a base, as intervals of places.
///
/// The base has reached the cap in each of them. There are at most as many intervals as the base
/// has replicas, and none is within another. If the base breaks a cap of 1, an interval may be
/// listed twice. Up to [`FEW`] intervals may also be within those of [`FullDomains::confine`].
#[derive(Debug, Default)]
pub(crate) struct FullDomains {
    /// Ascending, if there are more than [`FEW`].
    intervals: Vec<Interval>,
    /// A buffer for the services of the base, ascending.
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
            self.intervals.extend(held.map(|place| Interval::around(place, exclusive)));
        } else {
            self.set_held(held);
            match waiver {
                None => self.fill_by_tiers(caps),
                Some(waiver) => self.fill_by_rules(caps, waiver),
            }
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
        self.set_held(held);
        for RuleTier { tier, .. } in &caps.by_rule {
            for in_domain in by_domain(&self.held, tier) {
                let place = in_domain[0];
                let former_cap = tier.cap(place).max(tier.count(had.clone(), place));
                if in_domain.len() >= former_cap {
                    self.intervals.push(Interval::around(place, tier));
                }
            }
        }
        self.remove_inner();
    }

    /// Adds the domains in which a row pays more than `price` for a replica in place of `leaving`.
    pub(crate) fn add_dearer(&mut self, row: &[Place], leaving: Place, caps: &Caps, price: usize) {
        let known = self.intervals.len();
        for &place in row.iter().filter(|&&place| place != leaving) {
            // A finer domain has the prices of those around it too.
            let mut sum = 0;
            for domain in caps.prices.iter().filter_map(|tier| tier.around(place)) {
                sum += domain.price(row, leaving);
                if sum > price {
                    self.intervals.push(Interval::of(domain));
                    break;
                }
            }
        }
        if self.intervals.len() > known {
            self.remove_inner();
        }
    }

    /// Sets the full domains.
    pub(crate) fn set(&mut self, domains: impl Iterator<Item = CappedDomain>) {
        self.intervals.clear();
        self.intervals.extend(domains.map(Interval::of));
        self.remove_inner();
    }

    /// Marks all places outside `domain` as full, so that a new replica has to be inside it.
    pub(crate) fn confine(&mut self, domain: CappedDomain) {
        if domain != CappedDomain::ALL {
            self.confine_to_any(std::iter::once(domain));
        }
    }

    /// Marks all places outside some domains as full. The domains have to ascend.
    pub(crate) fn confine_to_any(&mut self, domains: impl Iterator<Item = CappedDomain>) {
        let mut first = 0;
        for inside in domains.map(Interval::of) {
            if first < inside.first.bits() {
                let end = inside.first.bits();
                self.intervals.push(Interval { first: Place::new(first.into()), end });
            }
            first = inside.end;
        }
        if first < u16::MAX {
            self.intervals.push(Interval { first: Place::new(first.into()), end: u16::MAX });
        }
        // Only the binary search of `around` needs an order.
        if self.intervals.len() > FEW {
            self.remove_inner();
        }
    }

    #[inline]
    fn set_held(&mut self, held: impl Iterator<Item = Place>) {
        self.held.clear();
        self.held.extend(held);
        self.held.sort_unstable();
    }

    /// Sorts the intervals, and removes those within others.
    fn remove_inner(&mut self) {
        // Of the intervals with one start, the longest comes first. So each interval follows those
        // that contain it.
        self.intervals.sort_unstable_by_key(|interval| (interval.first, Reverse(interval.end)));
        self.intervals.dedup_by(|inner, outer| inner.end <= outer.end);
    }

    /// Adds the full domains of a base that has to keep all rules.
    fn fill_by_tiers(&mut self, caps: &Caps) {
        // Coarsest first, so that `add_full` can skip the domains within a full one.
        for tier in caps.tiers.iter().rev() {
            self.add_full(tier, |place| tier.cap(place));
        }
    }

    /// Adds the full domains of a base that waives some rules. A waived cap implies no finer cap,
    /// so each rule counts separately.
    fn fill_by_rules(&mut self, caps: &Caps, waiver: &Waiver) {
        for rule in caps.by_rule.iter().rev() {
            self.add_full(&rule.tier, |place| waiver.cap(rule, place));
        }
        // Even if no rule keeps services apart, each can have only one replica of a base.
        for &place in &self.held {
            if self.find(place).is_none() {
                let end = u16::try_from(place.index() + 1).expect("at most 65,535 places");
                self.intervals.push(Interval { first: place, end });
            }
        }
    }

    /// Adds the full domains of a tier, unless they are within one that is listed. `cap` returns
    /// the cap of the domain around a place.
    fn add_full(&mut self, tier: &Tier, cap: impl Fn(Place) -> usize) {
        for in_domain in by_domain(&self.held, tier) {
            let place = in_domain[0];
            if in_domain.len() >= cap(place) && self.find(place).is_none() {
                self.intervals.push(Interval::around(place, tier));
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
        let begun = self.intervals.partition_point(|interval| interval.first <= place);
        let end = self.intervals[begun.checked_sub(1)?].end;
        (place.index() < usize::from(end)).then_some(end)
    }

    /// Like `around`, by a linear search.
    #[inline]
    fn find(&self, place: Place) -> Option<u16> {
        self.intervals.iter().find(|interval| interval.has(place)).map(|interval| interval.end)
    }

    /// Whether a domain is within a full one.
    pub(crate) fn covers(&self, domain: CappedDomain) -> bool {
        let (first, end) = domain.interval();
        self.around(first).is_some_and(|full_end| full_end >= end)
    }

    /// Whether no domain around a place is full.
    #[inline]
    pub(crate) fn allows(&self, place: Place) -> bool {
        self.around(place).is_none()
    }
}

/// Splits ascending places into those of each domain of a tier.
#[inline]
fn by_domain<'p>(places: &'p [Place], tier: &Tier) -> impl Iterator<Item = &'p [Place]> {
    places.chunk_by(|a, b| tier.domain(*a) == tier.domain(*b))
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

    /// Adds services to those of a base, as many as the rules allow, but at most `wanted`. Returns
    /// their number. The base may keep its `closed` services.
    pub(super) fn fill(
        &self,
        held: &mut Vec<Place>,
        closed: &[Place],
        wanted: usize,
        waiver: Option<&Waiver>,
    ) -> usize {
        let mut full_domains = FullDomains::default();
        let mut closed = closed.iter().copied();
        // A full domain stays full, so the scan never has to go back.
        let mut candidates = &self.open[..];
        for added in 0..wanted {
            full_domains.fill(held.iter().copied(), self.caps, waiver);
            if let Some(place) = closed.find(|&place| full_domains.allows(place)) {
                held.push(place);
                continue;
            }
            while let Some(&place) = candidates.first()
                && let Some(end) = full_domains.around(place)
            {
                let in_domain = candidates.partition_point(|next| next.index() < usize::from(end));
                candidates = &candidates[in_domain..];
            }
            let Some(&place) = candidates.first() else { return added };
            held.push(place);
        }
        wanted
    }
}

/// The rules that these places break: some domain has more replicas than its cap.
pub(crate) fn broken_by(places: &[Place], caps: &Caps) -> RuleSet {
    let exceeds_cap = |tier: &Tier| {
        places.iter().any(|&place| tier.count(places.iter().copied(), place) > tier.cap(place))
    };
    let broken = caps.by_rule.iter().filter(|rule| exceeds_cap(&rule.tier));
    broken.map(|broken| broken.rule).collect()
}

/// The waivers by base.
#[derive(Debug, Clone, Default)]
pub(crate) struct Waivers {
    /// It ends with the last base that has ever had a waiver.
    by_base: Vec<Option<Rc<Waiver>>>,
    count: usize,
}

impl Waivers {
    pub(crate) const fn is_empty(&self) -> bool {
        self.count == 0
    }

    #[inline]
    pub(crate) fn get(&self, base: usize) -> Option<&Rc<Waiver>> {
        self.by_base.get(base)?.as_ref()
    }

    pub(crate) fn insert(&mut self, base: usize, waiver: Rc<Waiver>) {
        if self.by_base.len() <= base {
            self.by_base.resize(base + 1, None);
        }
        if self.by_base[base].replace(waiver).is_none() {
            self.count += 1;
        }
    }
}

/// The rules that a base waives, and its replicas before the plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Waiver {
    pub(crate) rules: RuleSet,
    /// In each domain of a waived rule, the base may have as many replicas as are listed here.
    pub(crate) had: Vec<Place>,
}

impl Waiver {
    /// The maximum number of replicas of the base in the domain around a place.
    pub(crate) fn cap(&self, RuleTier { rule, tier }: &RuleTier, around: Place) -> usize {
        if self.rules.has(*rule) {
            tier.cap(around).max(tier.count(self.had.iter().copied(), around))
        } else {
            tier.cap(around)
        }
    }

    /// Whether the base may have a replica at `place` together with those at `others`.
    pub(crate) fn allows(
        &self,
        others: &(impl Iterator<Item = Place> + Clone),
        place: Place,
        caps: &Caps,
    ) -> bool {
        if others.clone().any(|other| other == place) {
            return false;
        }
        caps.by_rule
            .iter()
            .all(|rule| rule.tier.count(others.clone(), place) < self.cap(rule, place))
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
        #![proptest_config(crate::util::depth::seeded())]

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
                    held.iter().filter(near).count() < usize::from(rules.stated_cap(level))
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
    fn max_added(
        open: &[Place],
        kept: &[Place],
        allows: impl Fn(&[Place], Place) -> bool,
    ) -> usize {
        // A set has a bit for each open place.
        let can_add = |set: &u32| {
            let mut held = kept.to_vec();
            for (bit, &place) in open.iter().enumerate() {
                if set >> bit & 1 == 0 {
                    continue;
                }
                if !allows(&held, place) {
                    return false;
                }
                held.push(place);
            }
            true
        };
        let sets = (0..1_u32 << open.len()).filter(can_add);
        sets.map(|set| set.count_ones() as usize).max().unwrap_or(0)
    }

    proptest! {
        #![proptest_config(crate::util::depth::seeded())]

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
                let expected = max_added(&open, &kept, allows);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), &[], PLACES, None), expected);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), &[], 2, None), expected.min(2));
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
            let all: Vec<_> = had.keys().map(|&place| Place::new(place)).collect();
            let is_kept = |place: &Place| had[&place.index()] && !caps.is_open(*place);
            let kept: Vec<_> = all.iter().copied().filter(is_kept).collect();
            let open: Vec<_> = caps.open().collect();
            let capacity = Capacity::new(&caps);
            for rules in RuleSet::ALL {
                let waiver = Waiver { rules, had: all.clone() };
                let allows =
                    |held: &[Place], place| waiver.allows(&held.iter().copied(), place, &caps);
                let expected = max_added(&open, &kept, allows);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), &[], PLACES, Some(&waiver)), expected);
            }
        }
    }
}
