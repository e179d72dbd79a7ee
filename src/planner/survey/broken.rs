//! Surveys the broken bases: finds their fixed replicas, and the number of replicas that they place.
//!
//! # Bases without room
//!
//! Held services keep their replicas and get no new ones. So a base may find too few domains for
//! the replicas that it lacks. The plan then guarantees the following:
//!
//! - The base keeps its quorum.
//! - It keeps as many replicas as before, and as many that are up, unless that is more than wanted.
//!   So no live copy is removed to satisfy a rule.
//! - No domain gets more replicas of the base than its cap or than before.
//!
//! Among the sets of services with these properties, we look for one that breaks the fewest rules.
//! Each of these counts as one broken rule: a replica on an unavailable or unknown service, a rule
//! on domains that is broken, and a wrong number of replicas.
//!
//! # Choosing the rules to waive
//!
//! For each set of rules, assume that the base waives them ([`Waiver`]). Its possible sets of
//! services are then the independent sets of a laminar matroid. So only numbers matter:
//!
//! 1. The base places as many replicas as there is room for on services that may receive some, up
//!    to the number that it lacks.
//! 2. If these are too few, some leaving replicas *stay*, but no more than necessary. They need
//!    room beside the others. It doesn't matter which services the others are on, since all largest
//!    sets span the same services.
//!
//! All sets of rules are tried, and the one whose result breaks the fewest rules is used. Ties go
//! to the set with the fewest rules, then to the first. So a replica is copied to a service where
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

use std::collections::HashMap;

use super::{Broken, Survey};
use crate::cluster::RuleSet;
use crate::mapping::{PrefixMapping, Tally, distinct};
use crate::planner::caps::Caps;
use crate::planner::names::TaskIndices;
use crate::planner::roles::Roles;
use crate::planner::room::{Capacity, Waiver, broken_by};
use crate::proof::{Counts, Role};
use crate::util::{MappingIndex, Place, TaskIndex};

/// Adds broken bases to a survey.
#[derive(Debug)]
pub(super) struct BrokenBases<'a> {
    mapping: &'a PrefixMapping,
    roles: &'a Roles,
    capacity: Capacity<'a>,
    replicas: usize,
    /// The number of replicas that an empty base has room for, counted only as far as any base
    /// needs.
    pub(super) room: usize,
    /// The role, place and state of each name. Empty if no replica is fixed.
    names: Vec<NameState>,
    /// The results of [`BrokenBases::choose_waiver`], by row. The choice is slow, and small clusters
    /// have few different rows.
    waived: HashMap<&'a [MappingIndex], Waived>,
}

/// The result for a base without room.
#[derive(Debug, Clone, Copy)]
struct Waived {
    /// The number of replicas that it places.
    placed: usize,
    /// The rules that it waives.
    rules: RuleSet,
}

/// The role, place and state of the replicas of a name.
#[derive(Debug, Clone, Copy)]
struct NameState {
    role: Role,
    place: Place,
    is_up: bool,
}

impl<'a> BrokenBases<'a> {
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        ids: &TaskIndices,
        roles: &'a Roles,
        caps: &'a Caps,
        replicas: usize,
    ) -> Self {
        let state = |&id: &TaskIndex| NameState {
            role: roles.role(id),
            place: ids.place(id),
            is_up: caps.is_up(id),
        };
        let is_any_fixed = !roles.fixed_place.is_empty() || roles.is_decommission;
        let names = if is_any_fixed { ids.by_name.iter().map(state).collect() } else { vec![] };
        let capacity = Capacity::new(caps);
        let room = capacity.fill(&mut Vec::new(), replicas + mapping.width(), None);
        Self { mapping, roles, capacity, replicas, room, names, waived: HashMap::new() }
    }

    /// Adds the bases that lose replicas in a decommission. All replicas of other bases are fixed,
    /// and are counted by name.
    pub(super) fn add_decommissioned(&mut self, survey: &mut Survey<'_>) {
        let is_leaving = |state: &NameState| state.role == Role::Leaving;
        let Tally { mut loads, marked } = self.mapping.tally(self.names.iter().map(is_leaving));
        // A leaving service keeps only its frozen bases, which the next loop counts.
        for (load, state) in loads.iter_mut().zip(&self.names) {
            *load *= u32::from(!is_leaving(state));
        }
        for base in marked {
            if !self.roles.is_frozen(base) {
                self.add(survey, base);
                continue;
            }
            for name in distinct(self.mapping.row(base)) {
                loads[name.index()] += u32::from(is_leaving(&self.names[name.index()]));
            }
        }
        for (state, held) in self.names.iter().zip(loads) {
            if let Some(load) = survey.fixed_loads.get_mut(state.place.index()) {
                *load += u64::from(held);
            }
        }
    }

    /// Finds how many replicas a base should place and how many fit, and adds it to the survey.
    pub(super) fn add(&mut self, survey: &mut Survey<'_>, base: usize) {
        let counts = self.place_fixed(survey, base);
        // If fixed replicas are down, the quorum may need more replicas than the rules want.
        let lacking_up = counts.least_up(self.replicas).saturating_sub(counts.fixed_up);
        let mut wanted = self.replicas.saturating_sub(counts.fixed).max(lacking_up);
        if self.roles.is_decommission {
            wanted = wanted.min(counts.leaving);
        }
        // A fixed replica takes the room of at most one other, even if it breaks a cap. So `room`
        // often proves that all replicas fit, without a count.
        let mut need = wanted;
        if wanted > 0 && wanted + counts.fixed > self.room {
            let mut located = survey.bases.without(base, Place::NONE).collect();
            need = self.capacity.fill(&mut located, wanted, None);
        }
        if need < wanted && !self.roles.is_decommission {
            let row = self.mapping.row(base);
            let known = self.waived.get(row).copied();
            let choice = known.unwrap_or_else(|| self.choose_waiver(row, counts, wanted));
            if known.is_none() {
                self.waived.insert(row, choice);
            }
            need = choice.placed;
            if !choice.rules.is_empty() {
                let places = distinct(row).map(|name| self.names[name.index()].place);
                let had = places.filter(|place| place.is_some()).collect();
                let waiver = Waiver { rules: choice.rules, had, stays: Vec::new() };
                survey.bases.waivers.insert(base, waiver);
            }
        }
        if survey.bases.are_all_fixed() {
            let is_repeated = counts.all < self.mapping.row(base).len();
            survey.bases.record_fixed_changes(base, need, is_repeated);
        }
        let base = u32::try_from(base).expect("at most 65,536 bases");
        let [need, stuck] = [need, wanted - need]
            .map(|count| u16::try_from(count).expect("a base has at most 65,535 replicas"));
        survey.broken.push(Broken { base, need, stuck });
    }

    /// Puts the fixed replicas of a base into its cells, and counts them as loads. In a
    /// decommission, loads are counted by name instead. A fixed replica with an unknown name
    /// counts, but has no place.
    fn place_fixed(&self, survey: &mut Survey<'_>, base: usize) -> Counts {
        let (mut counts, mut last) = (Counts::default(), MappingIndex::NONE);
        if self.names.is_empty() {
            return counts;
        }
        let is_counted = !self.roles.is_decommission;
        let row = survey.bases.row_mut(base);
        for (cell, &name) in row.iter_mut().zip(self.mapping.row(base)) {
            if std::mem::replace(&mut last, name) == name {
                continue;
            }
            let NameState { role, place, is_up } = self.names[name.index()];
            counts.add(role, is_up);
            if role == Role::Fixed {
                *cell = place;
                if let Some(load) = survey.fixed_loads.get_mut(place.index())
                    && is_counted
                {
                    *load += 1;
                }
            }
        }
        counts
    }

    /// The result for a base without room. `row` has its services before the plan, and `wanted` is the
    /// number that it lacks.
    fn choose_waiver(&self, row: &[MappingIndex], counts: Counts, wanted: usize) -> Waived {
        let caps = self.capacity.caps;
        let had: Vec<NameState> = distinct(row).map(|name| self.names[name.index()]).collect();
        let least = counts.all.min(self.replicas).saturating_sub(counts.fixed);
        let least_up = counts.least_up(self.replicas).saturating_sub(counts.fixed_up);
        let located = |has: &dyn Fn(&NameState) -> bool| -> Vec<Place> {
            let places = had.iter().filter(|state| has(state)).map(|state| state.place);
            places.filter(|place| place.is_some()).collect()
        };
        let is_fixed = |state: &NameState| state.role == Role::Fixed;
        let leaving_up = located(&|state| state.role == Role::Leaving && state.is_up);
        let leaving_down = located(&|state| state.role == Role::Leaving && !state.is_up);
        let unlocated = counts.leaving - leaving_up.len() - leaving_down.len();
        let broken = broken_by(&located(&|_| true), caps);
        let broken_anyway = broken_by(&located(&is_fixed), caps);
        // Waiving a rule that the base kept gives it no more room.
        let outcomes = RuleSet::ALL.into_iter().filter(|rules| rules.is_within(broken));
        let outcomes = outcomes.filter_map(|rules| {
            let waiver = Waiver { rules, had: located(&|_| true), stays: Vec::new() };
            let mut held = located(&is_fixed);
            let placed = self.capacity.fill(&mut held, wanted, Some(&waiver));
            // Leaving replicas have to stay for those that found no room.
            let stay_up = least_up.saturating_sub(placed);
            let stay = stay_up.max(least.saturating_sub(placed));
            let mut add = |leaving: &[Place]| {
                let before = held.len();
                for &place in leaving {
                    let fits = waiver.allows(&held.iter().copied(), place, caps);
                    held.extend(fits.then_some(place));
                }
                held.len() - before
            };
            let room_up = add(&leaving_up);
            let fits = room_up >= stay_up && room_up + add(&leaving_down) + unlocated >= stay;
            let is_miscounted = counts.fixed + placed + stay != self.replicas;
            let wrong = rules.or(broken_anyway).len() as usize + stay + usize::from(is_miscounted);
            fits.then_some((wrong, Waived { placed, rules }))
        });
        let best = outcomes.min_by_key(|(wrong, _)| *wrong);
        let (_, waived) = best.expect("the base may stay as it is");
        waived
    }
}
