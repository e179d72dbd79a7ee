//! The number of replicas that the rules let a base place, beside those that it keeps.
//!
//! It is found by placing them. The sets of services that a base can have are the independent sets
//! of a matroid, so any order gives the same number. Full domains are skipped in one step.

use crate::planner::blocked::Blocked;
use crate::planner::caps::Caps;
use crate::planner::waiver::Waiver;
use crate::util::Place;

/// The services that may receive replicas, and the rules.
#[derive(Debug)]
pub(super) struct Capacity<'a> {
    pub(super) caps: &'a Caps,
    /// Ascending.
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
        let (full, mut at, mut blocked) = (held.len() + most, 0, Blocked::default());
        while held.len() < full {
            blocked.fill(held.iter().copied(), self.caps, waiver);
            while let Some(&place) = self.open.get(at)
                && let Some(end) = blocked.around(place)
            {
                at += self.open[at..].partition_point(|next| next.index() < usize::from(end));
            }
            let Some(&place) = self.open.get(at) else { break };
            held.push(place);
        }
        held.len() + most - full
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::cluster::RuleSet;
    use crate::planner::tests::{capped, caps_in, cluster};

    const PLACES: usize = 12;

    fn caps_of(caps: [u16; 3], open: Vec<bool>) -> Caps {
        let location = |n: usize| format!("s{}.r{}.h{}.v{}", n / 6, n / 3 % 2, n / 2 % 2, n % 2);
        let mut caps = caps_in(&cluster((0..PLACES).map(location)), capped(9, caps));
        caps.open_flags = open;
        caps
    }

    /// The maximum number of replicas that can be added, found by trying every set.
    fn most(open: &[Place], kept: &[Place], lets: impl Fn(&[Place], Place) -> bool) -> usize {
        let sets = (0..1_u32 << open.len()).filter(|set| {
            let added = open.iter().enumerate().filter(|(at, _)| set >> at & 1 == 1);
            let mut held = kept.to_vec();
            added.map(|(_, &place)| place).all(|place| {
                let fits = lets(&held, place);
                held.push(place);
                fits
            })
        });
        sets.map(|set| set.count_ones() as usize).max().unwrap_or(0)
    }

    proptest! {
        #[test]
        fn it_is_what_can_be_added(
            open in prop::collection::vec(any::<bool>(), PLACES),
            kept in prop::collection::btree_set(0..PLACES, 0..6),
            caps in [1..5_u16, 1..4_u16, 1..3_u16],
        ) {
            let caps = caps_of(caps, open);
            let kept: Vec<_> = kept.into_iter().map(Place::new).collect();
            let capacity = Capacity::new(&caps);
            let open: Vec<_> = caps.open().collect();
            let lets = |held: &[Place], place| caps.lets(&held.iter().copied(), place);
            for kept in [vec![], kept] {
                let most = most(&open, &kept, lets);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), PLACES, None), most);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), 2, None), most.min(2));
            }
        }

        #[test]
        fn what_is_waived_makes_room_where_the_base_was(
            open in prop::collection::vec(any::<bool>(), PLACES),
            had in prop::collection::btree_map(0..PLACES, any::<bool>(), 0..6),
            caps in [1..5_u16, 1..4_u16, 1..3_u16],
        ) {
            let caps = caps_of(caps, open);
            // A replica on a service that may not receive any is kept, or has left.
            let all: Vec<_> = had.keys().map(|&at| Place::new(at)).collect();
            let is_kept = |place: &Place| had[&place.index()] && !caps.is_open(*place);
            let kept: Vec<_> = all.iter().copied().filter(is_kept).collect();
            let open: Vec<_> = caps.open().collect();
            let capacity = Capacity::new(&caps);
            for rules in RuleSet::ALL {
                let waiver = Waiver { rules, had: all.clone(), stays: Vec::new() };
                let lets = |held: &[Place], place| waiver.lets(&held.iter().copied(), place, &caps);
                let most = most(&open, &kept, lets);
                prop_assert_eq!(capacity.fill(&mut kept.clone(), PLACES, Some(&waiver)), most);
            }
        }
    }
}
