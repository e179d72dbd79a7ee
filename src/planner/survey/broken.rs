//! Surveys the broken bases: finds their fixed replicas, and the number of replicas that they
//! place.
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
//! Floors and bare caps are no rules in this sense: a base without room drops them first. So it may
//! need to waive nothing.
//!
//! # Choosing the rules to waive
//!
//! For each set of rules, assume that the base waives them ([`Waiver`]). Its possible sets of
//! services are then the independent sets of a laminar matroid. So only numbers matter:
//!
//! 1. The base places as many replicas as there is room for on services that may receive some, up
//!    to the number that it lacks.
//! 2. If these are too few, some leaving replicas *stay*, but no more than necessary. They need
//!    room together with the others. It doesn't matter which services the others are on, since all largest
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
use crate::mapping::{NameLoads, PrefixMapping, distinct};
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
    /// The results of [`WaiverChoice::best`], by row. The choice is slow, and small clusters have
    /// few different rows.
    waived: HashMap<&'a [MappingIndex], Waived>,
}

/// The result for a base without room.
#[derive(Debug, Clone, Copy)]
struct Waived {
    /// The number of replicas that it places.
    placed: usize,
    /// The rules that it waives.
    rules: RuleSet,
    /// The number of rules that it breaks afterwards.
    num_broken: usize,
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
        let is_any_fixed = !roles.fixed_place.is_empty()
            || roles.is_decommission
            || roles.frozen().next().is_some();
        let names = if is_any_fixed { ids.by_name.iter().map(state).collect() } else { vec![] };

        let capacity = Capacity::new(caps);
        let room = capacity.fill(&mut Vec::new(), replicas + mapping.width(), None);
        Self { mapping, roles, capacity, replicas, room, names, waived: HashMap::new() }
    }

    /// Adds the bases that lose replicas in a decommission. All replicas of other bases are fixed,
    /// and are counted by name.
    pub(super) fn add_decommissioned(&mut self, survey: &mut Survey<'_>) {
        let is_leaving = |state: &NameState| state.role == Role::Leaving;
        let NameLoads { mut loads, marked } =
            self.mapping.name_loads(self.names.iter().map(is_leaving));
        // A leaving service keeps only its frozen bases, which the next loop counts.
        for (load, state) in loads.iter_mut().zip(&self.names) {
            if is_leaving(state) {
                *load = 0;
            }
        }
        for base in marked {
            if !self.roles.is_frozen(base) {
                self.add(survey, base);
                continue;
            }
            for name in distinct(self.mapping.row(base)) {
                if is_leaving(&self.names[name.index()]) {
                    loads[name.index()] += 1;
                }
            }
        }

        for (state, load) in self.names.iter().zip(loads) {
            // An unknown name has no place, and so no load.
            if let Some(fixed_load) = survey.fixed_loads.get_mut(state.place.index()) {
                *fixed_load += u64::from(load);
            }
        }
    }

    /// Finds how many replicas a base should place and how many fit, and adds it to the survey.
    pub(super) fn add(&mut self, survey: &mut Survey<'_>, base: usize) {
        let counts = self.place_fixed(survey, base);
        let wanted = self.count_wanted(counts);

        // Without floors, a fixed replica takes the room of at most one other, even if it breaks a cap.
        // So `room` often proves that all replicas fit, without a count.
        let may_lack_room = wanted + counts.fixed > self.room
            || (counts.fixed > 0 && !self.capacity.caps.floors.is_empty());
        let mut need = wanted;
        if wanted > 0 && may_lack_room {
            let mut fixed = survey.bases.without(base, Place::NONE).collect();
            need = self.capacity.fill(&mut fixed, wanted, None);
        }
        if need < wanted {
            need = self.waive_rules(survey, base, counts, wanted);
        }

        // In other cases, `Survey::keep` records the changes.
        if survey.bases.are_all_fixed() {
            let has_repeats = counts.all < self.mapping.row(base).len();
            survey.bases.record_fixed_changes(base, need, has_repeats);
        }
        let narrow = |count| u16::try_from(count).expect("a base has at most 65,535 replicas");
        survey.broken.push(Broken {
            base: u32::try_from(base).expect("at most 65,536 bases"),
            need: narrow(need),
            stuck: narrow(wanted - need),
        });
    }

    /// Puts the fixed replicas of a base into its cells, and counts them as loads. In a
    /// decommission, loads are counted by name instead. A fixed replica with an unknown name
    /// counts, but has no place.
    fn place_fixed(&self, survey: &mut Survey<'_>, base: usize) -> Counts {
        let mut counts = Counts::default();
        if self.names.is_empty() {
            return counts;
        }
        let adds_loads = !self.roles.is_decommission;
        let mut previous = MappingIndex::NONE;
        for (cell, &name) in survey.bases.row_mut(base).iter_mut().zip(self.mapping.row(base)) {
            // Repeated names are adjacent, and count once.
            if name == previous {
                continue;
            }
            previous = name;

            let NameState { role, place, is_up } = self.names[name.index()];
            counts.add(role, is_up);
            if role == Role::Fixed {
                *cell = place;
                if adds_loads && let Some(load) = survey.fixed_loads.get_mut(place.index()) {
                    *load += 1;
                }
            }
        }
        counts
    }

    /// The number of replicas that a base places if it has room for them.
    #[inline]
    fn count_wanted(&self, counts: Counts) -> usize {
        let lacking = self.replicas.saturating_sub(counts.fixed);
        // If fixed replicas are down, the quorum may need more replicas than the rules want.
        let lacking_up = counts.least_up(self.replicas).saturating_sub(counts.fixed_up);
        let wanted = lacking.max(lacking_up);
        if self.roles.is_decommission { wanted.min(counts.leaving) } else { wanted }
    }

    /// Gives the best waiver to a base that has no room for the `wanted` replicas. Returns the
    /// number of replicas that it then places.
    // Few bases need this function, and `add` is faster if it isn't inlined.
    #[inline(never)]
    fn waive_rules(
        &mut self,
        survey: &mut Survey<'_>,
        base: usize,
        counts: Counts,
        wanted: usize,
    ) -> usize {
        let row = self.mapping.row(base);
        let choice = if let Some(&known) = self.waived.get(row) {
            known
        } else {
            let choice = WaiverChoice::new(self, row, counts, wanted);
            // A decommission waives no rule. It fails if a base has no room.
            let best =
                if self.roles.is_decommission { choice.keeping_rules() } else { choice.best() };
            self.waived.insert(row, best);
            best
        };
        if !choice.rules.is_empty() || self.capacity.caps.has_bare_tiers {
            let had = self.places_of(row, |_| true);
            let waiver = Waiver { rules: choice.rules, had };
            survey.bases.waivers.insert(base, waiver.into());
        }
        choice.placed
    }

    /// The places of the services of a row that pass a test. Unknown names are left out.
    fn places_of(&self, row: &[MappingIndex], is_listed: impl Fn(NameState) -> bool) -> Vec<Place> {
        let states = distinct(row).map(|name| self.names[name.index()]);
        let listed = states.filter(|&state| state.place.is_some() && is_listed(state));
        listed.map(|state| state.place).collect()
    }
}

/// A base without room, which has to choose the rules to waive.
#[derive(Debug)]
struct WaiverChoice<'a> {
    capacity: &'a Capacity<'a>,
    replicas: usize,
    counts: Counts,
    /// The number of replicas that the base lacks.
    wanted: usize,
    /// Its services before the plan. This list and the next three have only known services.
    had: Vec<Place>,
    fixed: Vec<Place>,
    leaving_up: Vec<Place>,
    leaving_down: Vec<Place>,
    /// The rules that the fixed replicas break by themselves.
    broken_anyway: RuleSet,
}

impl<'a> WaiverChoice<'a> {
    fn new(
        bases: &'a BrokenBases<'a>,
        row: &[MappingIndex],
        counts: Counts,
        wanted: usize,
    ) -> Self {
        let fixed = bases.places_of(row, |state| state.role == Role::Fixed);
        Self {
            capacity: &bases.capacity,
            replicas: bases.replicas,
            counts,
            wanted,
            had: bases.places_of(row, |_| true),
            leaving_up: bases.places_of(row, |state| state.role == Role::Leaving && state.is_up),
            leaving_down: bases.places_of(row, |state| state.role == Role::Leaving && !state.is_up),
            broken_anyway: broken_by(&fixed, bases.capacity.caps),
            fixed,
        }
    }

    /// The result that breaks the fewest rules. Ties go to the first set in [`RuleSet::ALL`].
    fn best(&self) -> Waived {
        // Waiving a rule that the base kept gives it no more room.
        let broken = broken_by(&self.had, self.capacity.caps);
        let candidates = RuleSet::ALL.into_iter().filter(|rules| rules.is_within(broken));
        let results = candidates.filter_map(|rules| self.try_waiving(rules));
        results.min_by_key(|waived| waived.num_broken).expect("the base may stay as it is")
    }

    /// The replicas that the base places if it waives no rule.
    fn keeping_rules(&self) -> Waived {
        let waiver = Waiver { rules: RuleSet::default(), had: Vec::new() };
        let placed = self.capacity.fill(&mut self.fixed.clone(), self.wanted, Some(&waiver));
        Waived { placed, rules: waiver.rules, num_broken: 0 }
    }

    /// The result of waiving some rules. `None` if the base would have too few replicas, or too few
    /// that are up.
    fn try_waiving(&self, rules: RuleSet) -> Option<Waived> {
        let Self { counts, replicas, .. } = *self;
        let waiver = Waiver { rules, had: self.had.clone() };
        let mut held = self.fixed.clone();
        let placed = self.capacity.fill(&mut held, self.wanted, Some(&waiver));

        // Leaving replicas have to stay for those that found no room.
        let staying_up = counts.least_up(replicas).saturating_sub(counts.fixed_up + placed);
        let lacking = counts.all.min(replicas).saturating_sub(counts.fixed + placed);
        let staying = staying_up.max(lacking);

        let room_up = self.add_allowed(&mut held, &self.leaving_up, &waiver);
        if room_up < staying_up {
            return None;
        }
        let room_down = self.add_allowed(&mut held, &self.leaving_down, &waiver);
        // Unknown services are in no domain, so they always have room.
        let unknown = counts.leaving - self.leaving_up.len() - self.leaving_down.len();
        if room_up + room_down + unknown < staying {
            return None;
        }

        // Each leaving replica that stays is a broken rule, and so is a wrong number of replicas.
        let mut num_broken = rules.or(self.broken_anyway).len() as usize + staying;
        if counts.fixed + placed + staying != replicas {
            num_broken += 1;
        }
        Some(Waived { placed, rules, num_broken })
    }

    /// Adds the candidates that a waiver allows to the services `held`. Returns their number.
    fn add_allowed(&self, held: &mut Vec<Place>, candidates: &[Place], waiver: &Waiver) -> usize {
        let len_before = held.len();
        for &place in candidates {
            if waiver.allows(&held.iter().copied(), place, self.capacity.caps) {
                held.push(place);
            }
        }
        held.len() - len_before
    }
}
