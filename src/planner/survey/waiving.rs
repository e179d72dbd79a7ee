//! Chooses the rules that a base waives if held services leave it no room for all its replicas.
//!
//! # The problem
//!
//! Held services keep their replicas and get no new ones. So a base may find too few domains for
//! the replicas that it lacks. It still keeps its quorum, and as many replicas as before, in all and
//! on services that are up, unless that is more than wanted. So no live copy is removed to satisfy a
//! rule. And no domain gets more replicas of the base than its cap or than before.
//!
//! Among the sets of services with these properties, we look for one that breaks the fewest rules.
//! Each of these counts as one broken rule: a replica on an unavailable or unknown service, a rule
//! on domains that is broken, and a wrong number of replicas.
//!
//! # How
//!
//! For each set of rules, assume that the base waives them ([`waiver`](crate::planner::waiver)).
//! Then the sets of services that it can have are the independent sets of a laminar matroid. So
//! only numbers matter:
//!
//! 1. The base places as many replicas as there is room for on services that may receive some, up
//!    to the number that it lacks.
//! 2. If these are too few, some leaving replicas *stay*, but no more than necessary. They need
//!    room beside the others. It doesn't matter which services the others are on, since all largest
//!    sets span the same services.
//!
//! All sets of rules are tried. The one whose result breaks the fewest rules is used; of several,
//! the one with the fewest waived rules; then the first. So a replica is copied to a service where
//! it breaks a rule only if this reduces the number of broken rules. Otherwise, it would have to
//! move again after the hold.
//!
//! # Why it is exact
//!
//! Take a set of services that breaks the fewest rules, and the waiver of the rules on domains that
//! it breaks. The set is independent in the matroid of this waiver. By exchange, the result for
//! this waiver places as many replicas in step 1 as the set has, or as many as are wanted. So it
//! needs no more replicas in step 2. And no result breaks more rules than were counted: the waived
//! ones, and those that the fixed replicas break by themselves.
//!
//! A flow can't also choose between several waivers with equally few broken rules, since the
//! independent sets of several matroids don't form a matroid together.

use super::broken::{BrokenBases, Part};
use crate::cluster::RuleSet;
use crate::mapping::distinct;
use crate::planner::roles::{Counts, Role};
use crate::planner::waiver::{Waiver, broken_by};
use crate::util::{Name, Place};

impl BrokenBases<'_> {
    /// Returns the number of replicas that a base places, and the rules that it waives. `row` has
    /// its services before the plan, and `wanted` is the number that it lacks.
    pub(super) fn settle(&self, row: &[Name], counts: Counts, wanted: usize) -> (usize, Waiver) {
        let caps = self.capacity.caps;
        let had: Vec<Part> = distinct(row).map(|name| self.parts[name.index()]).collect();
        let least = counts.all.min(self.replicas).saturating_sub(counts.fixed);
        let least_up = counts.least_up(self.replicas).saturating_sub(counts.fixed_up);
        let located = |has: &dyn Fn(&Part) -> bool| -> Vec<Place> {
            let places = had.iter().filter(|part| has(part)).map(|part| part.place);
            places.filter(|place| place.is_some()).collect()
        };
        let is_fixed = |part: &Part| part.role == Role::Fixed;
        let leaving_up = located(&|part| part.role == Role::Leaving && part.is_up);
        let leaving_down = located(&|part| part.role == Role::Leaving && !part.is_up);
        let unlocated = counts.leaving - leaving_up.len() - leaving_down.len();
        let broken = broken_by(&located(&|_| true), caps);
        let broken_anyway = broken_by(&located(&is_fixed), caps);
        let outcomes = RuleSet::ALL.into_iter().filter(|rules| rules.is_within(broken));
        let outcomes = outcomes.filter_map(|rules| {
            let waiver = Waiver { rules, had: located(&|_| true), stays: Vec::new() };
            let mut held = located(&is_fixed);
            let placed = self.capacity.fill(&mut held, wanted, Some(&waiver));
            let stay_up = least_up.saturating_sub(placed);
            let stay = stay_up.max(least.saturating_sub(placed));
            let mut add = |leaving: &[Place]| {
                let before = held.len();
                for &place in leaving {
                    let fits = waiver.lets(&held.iter().copied(), place, caps);
                    held.extend(fits.then_some(place));
                }
                held.len() - before
            };
            let room_up = add(&leaving_up);
            let fits = room_up >= stay_up && room_up + add(&leaving_down) + unlocated >= stay;
            let is_miscounted = counts.fixed + placed + stay != self.replicas;
            let wrong = rules.or(broken_anyway).len() as usize + stay + usize::from(is_miscounted);
            fits.then_some((wrong, placed, waiver))
        });
        let best = outcomes.min_by_key(|(wrong, ..)| *wrong);
        let (_, placed, waiver) = best.expect("the base may stay as it is");
        (placed, waiver)
    }
}
