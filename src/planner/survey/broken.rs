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
//! Default caps are no rules in this sense: they have a price. A [short base](ShortBases) counts as if the
//! rules wanted only its number of replicas, and its dead peers were gone.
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
use crate::placement::ShortBases;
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
    short: &'a ShortBases,
    /// The number of replicas that an empty base has room for, counted only as far as any base
    /// needs.
    pub(super) room: usize,
    /// The role, place and state of each name. Empty if every base has room.
    names: Vec<NameState>,
    /// The results of [`WaiverChoice::best`], by row and number of a short base. The choice is slow, and small
    /// clusters have few different rows.
    waived: HashMap<(&'a [MappingIndex], Option<usize>), Waived>,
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

/// A base, as far as it counts for the choice of its services.
#[derive(Debug, Clone, Copy)]
struct Row<'a> {
    names: &'a [MappingIndex],
    /// Its number of replicas after the plan, if it is short.
    short: Option<usize>,
}

/// The role, place and state of the replicas of a name.
#[derive(Debug, Clone, Copy)]
struct NameState {
    role: Role,
    place: Place,
    is_up: bool,
}

impl NameState {
    /// Whether the replica counts in a base.
    fn counts_in(self, row: Row<'_>) -> bool {
        row.short.is_none() || self.role != Role::Leaving || self.is_up
    }
}

impl<'a> BrokenBases<'a> {
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        ids: &TaskIndices,
        roles: &'a Roles,
        caps: &'a Caps,
        (replicas, short): (usize, &'a ShortBases),
    ) -> Self {
        let state = |&id: &TaskIndex| NameState {
            role: roles.role(id),
            place: ids.place(id),
            is_up: caps.is_up(id),
        };
        let capacity = Capacity::new(caps);
        let room = capacity.fill(&mut Vec::new(), &[], replicas + mapping.width(), None);
        let needs_names = !roles.fixed_place.is_empty()
            || roles.is_decommission
            || room < replicas
            || !short.is_empty();
        let names = if needs_names { ids.by_name.iter().map(state).collect() } else { vec![] };
        Self { mapping, roles, capacity, replicas, short, room, names, waived: HashMap::new() }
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
        let row = Row { names: self.mapping.row(base), short: self.short.replicas(base) };
        let counts = self.place_fixed(survey, base, row);
        let wanted = if self.roles.is_decommission && row.short.is_none() {
            counts.to_replace(self.replicas)
        } else {
            counts.lacking(self.replicas_of(row, counts))
        };

        // A fixed replica takes the room of at most one other, even if it breaks a cap. So `room` often proves
        // that all replicas fit, without a count.
        let mut need = wanted;
        if wanted > 0 && wanted + counts.fixed > self.room {
            let mut fixed = survey.bases.without(base, Place::NONE).collect();
            need = self.capacity.fill(&mut fixed, &self.closed_of(row), wanted, None);
        }
        // A decommission waives no rule.
        if need < wanted && !self.roles.is_decommission {
            need = self.waive_rules(survey, base, row, counts, wanted);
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
    fn place_fixed(&self, survey: &mut Survey<'_>, base: usize, row: Row<'_>) -> Counts {
        let mut counts = Counts::default();
        if self.names.is_empty() {
            return counts;
        }
        let adds_loads = !self.roles.is_decommission;
        let cells = survey.bases.row_mut(base);
        let mut previous = MappingIndex::NONE;
        for (cell, &name) in row.names.iter().enumerate() {
            let state = self.names[name.index()];
            // Repeated names are adjacent, and count once.
            if name == previous || !state.counts_in(row) {
                continue;
            }
            previous = name;

            counts.add(state.role, state.is_up);
            if state.role == Role::Fixed {
                cells[cell] = state.place;
                if adds_loads && let Some(load) = survey.fixed_loads.get_mut(state.place.index()) {
                    *load += 1;
                }
            }
        }
        counts
    }

    /// The number of replicas that a base should have.
    #[inline]
    fn replicas_of(&self, row: Row<'_>, counts: Counts) -> usize {
        row.short.map_or(self.replicas, |short| short.max(counts.up).min(self.replicas))
    }

    /// Gives the best waiver to a base that has no room for the `wanted` replicas. Returns the
    /// number of replicas that it then places.
    // Few bases need this function, and `add` is faster if it isn't inlined.
    #[inline(never)]
    fn waive_rules(
        &mut self,
        survey: &mut Survey<'_>,
        base: usize,
        row: Row<'a>,
        counts: Counts,
        wanted: usize,
    ) -> usize {
        let key = (row.names, row.short);
        let known = self.waived.get(&key).copied();
        let choice = known.unwrap_or_else(|| WaiverChoice::new(self, row, counts, wanted).best());
        self.waived.insert(key, choice);
        if !choice.rules.is_empty() {
            let waiver = Waiver { rules: choice.rules, had: self.places_of(row, |_| true) };
            survey.bases.waivers.insert(base, waiver.into());
        }
        choice.placed
    }

    /// The closed services that a base may keep.
    fn closed_of(&self, row: Row<'_>) -> Vec<Place> {
        self.places_of(row, |state| {
            state.role == Role::Own && !self.capacity.caps.is_open(state.place)
        })
    }

    /// The places of the services of a row that pass a test. Unknown names are left out.
    fn places_of(&self, row: Row<'_>, is_listed: impl Fn(NameState) -> bool) -> Vec<Place> {
        let states = distinct(row.names).map(|name| self.names[name.index()]);
        let listed = states
            .filter(|&state| state.place.is_some() && state.counts_in(row) && is_listed(state));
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
    /// Its services before the plan. This list and the next four have only known services.
    had: Vec<Place>,
    fixed: Vec<Place>,
    closed: Vec<Place>,
    leaving_up: Vec<Place>,
    leaving_down: Vec<Place>,
    /// The rules that the fixed replicas break by themselves.
    broken_anyway: RuleSet,
}

impl<'a> WaiverChoice<'a> {
    fn new(bases: &'a BrokenBases<'a>, row: Row<'_>, counts: Counts, wanted: usize) -> Self {
        let fixed = bases.places_of(row, |state| state.role == Role::Fixed);
        Self {
            capacity: &bases.capacity,
            replicas: bases.replicas_of(row, counts),
            closed: bases.closed_of(row),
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

    /// The result of waiving some rules. `None` if the base would have too few replicas, or too few
    /// that are up.
    fn try_waiving(&self, rules: RuleSet) -> Option<Waived> {
        let Self { counts, replicas, .. } = *self;
        let waiver = Waiver { rules, had: self.had.clone() };
        let mut held = self.fixed.clone();
        let placed = self.capacity.fill(&mut held, &self.closed, self.wanted, Some(&waiver));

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
