//! Surveys the broken bases: their fixed replicas, and the number of replicas that they place. If
//! the rules have no room for these, [`waiving`](super::waiving) chooses the rules to waive.

use super::capacity::Capacity;
use super::{Broken, Survey};
use crate::mapping::{PrefixMapping, Tally};
use crate::planner::caps::Caps;
use crate::planner::ids::Ids;
use crate::planner::roles::{Counts, Role, Roles};
use crate::util::{Id, Name, Place};

/// Adds broken bases to a survey.
#[derive(Debug)]
pub(super) struct BrokenBases<'a> {
    mapping: &'a PrefixMapping,
    roles: &'a Roles,
    pub(super) capacity: Capacity<'a>,
    pub(super) replicas: usize,
    /// A number of replicas for which an empty base has room.
    pub(super) room: usize,
    /// The role, place and state of each name. Empty if no replica is fixed.
    pub(super) parts: Vec<Part>,
}

/// The role, place and state of the replicas of a name.
#[derive(Debug, Clone, Copy)]
pub(super) struct Part {
    pub(super) role: Role,
    pub(super) place: Place,
    pub(super) is_up: bool,
}

impl<'a> BrokenBases<'a> {
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        ids: &Ids,
        roles: &'a Roles,
        caps: &'a Caps,
        replicas: usize,
    ) -> Self {
        let part =
            |&id: &Id| Part { role: roles.of(id), place: ids.place(id), is_up: caps.is_up(id) };
        let is_any_fixed = !roles.fixed_place.is_empty() || roles.refills_only;
        let parts = if is_any_fixed { ids.of_names.iter().map(part).collect() } else { vec![] };
        let capacity = Capacity::new(caps);
        let room = capacity.fill(&mut Vec::new(), replicas + mapping.width(), None);
        Self { mapping, roles, capacity, replicas, room, parts }
    }

    /// Adds the bases that replicas leave, in a decommission. All replicas of other bases are
    /// fixed. They are counted by name.
    pub(super) fn add_left(&self, survey: &mut Survey<'_>) {
        let is_leaving = |part: &Part| part.role == Role::Leaving;
        let Tally { mut loads, marked } = self.mapping.tally(self.parts.iter().map(is_leaving));
        for (load, part) in loads.iter_mut().zip(&self.parts) {
            *load *= u32::from(!is_leaving(part));
        }
        for base in marked {
            if !self.roles.is_still(base) {
                self.take(survey, base);
                continue;
            }
            for name in self.mapping.row(base).chunk_by(|a, b| a == b).map(|same| same[0]) {
                loads[name.index()] += u32::from(is_leaving(&self.parts[name.index()]));
            }
        }
        for (part, held) in self.parts.iter().zip(loads) {
            if let Some(load) = survey.fixed_loads.get_mut(part.place.index()) {
                *load += u64::from(held);
            }
        }
    }

    /// Adds a base.
    pub(super) fn take(&self, survey: &mut Survey<'_>, base: usize) {
        let counts = self.fix(survey, base);
        let lacking_up = counts.least_up(self.replicas).saturating_sub(counts.fixed_up);
        let mut wanted = self.replicas.saturating_sub(counts.fixed).max(lacking_up);
        if self.roles.refills_only {
            wanted = wanted.min(counts.leaving);
        }
        // A fixed replica takes the room of at most one other, even if it breaks a cap. So this many
        // fit, and there is no need to count.
        let mut need = wanted;
        if wanted > 0 && wanted + counts.fixed > self.room {
            let mut located = survey.bases.without(base, Place::NONE).collect();
            need = self.capacity.fill(&mut located, wanted, None);
        }
        if need < wanted && !self.roles.refills_only {
            let (placed, waiver) = self.settle(self.mapping.row(base), counts, wanted);
            need = placed;
            if !waiver.rules.is_empty() {
                survey.bases.waivers.insert(base, waiver);
            }
        }
        if survey.bases.are_all_fixed() {
            let is_repeated = counts.all < self.mapping.row(base).len();
            survey.bases.compare_count(base, need, is_repeated);
        }
        let base = u32::try_from(base).expect("at most 65,536 bases");
        let [need, stuck] = [need, wanted - need]
            .map(|count| u16::try_from(count).expect("a base has at most 65,535 replicas"));
        survey.broken.push(Broken { base, need, stuck });
    }

    /// Puts the fixed replicas of a base into its cells, and counts them as loads. In a
    /// decommission, loads are counted by name instead. A fixed replica with an unknown name
    /// counts, but has no place.
    fn fix(&self, survey: &mut Survey<'_>, base: usize) -> Counts {
        let (mut counts, mut last) = (Counts::default(), Name::NONE);
        if self.parts.is_empty() {
            return counts;
        }
        let is_counted = !self.roles.refills_only;
        let row = survey.bases.row_mut(base);
        for (cell, &name) in row.iter_mut().zip(self.mapping.row(base)) {
            if std::mem::replace(&mut last, name) == name {
                continue;
            }
            let Part { role, place, is_up } = self.parts[name.index()];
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
}
