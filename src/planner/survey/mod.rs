//! The state of each base before a plan: the replicas that it keeps, and the number that it lacks.
//!
//! Nearly all bases are [`intact`]: nothing is wrong with them, except that they may lack replicas.
//! They keep their services. For the [`broken`] ones, the survey finds how many replicas the rules
//! let them place. Frozen bases don't take part in the plan: their replicas are fixed loads.

mod broken;
mod intact;

use self::broken::BrokenBases;

use self::intact::keep_intact;
use super::caps::Caps;
use super::flow::{Bases, Before, Short};
use super::names::TaskIndices;
use super::roles::Roles;
use crate::mapping::{PrefixMapping, distinct};
use crate::placement::ShortBases;
use crate::util::Place;

/// The state of all bases before a plan.
#[derive(Debug)]
pub(crate) struct Survey<'a> {
    /// The bases. Those that aren't broken hold their own services.
    pub(crate) bases: Bases<'a>,
    /// The intact bases that lack replicas, each with the number that it lacks.
    pub(crate) short: Vec<Short>,
    /// The broken bases, each with the number of replicas that it places.
    pub(crate) broken: Vec<Broken>,
    /// The replicas of each service, by place, in bases that aren't broken.
    pub(crate) loads: Vec<i64>,
    /// The fixed replicas of each service, by place.
    pub(crate) fixed_loads: Vec<u64>,
}

/// A base that can't stay as it is.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Broken {
    pub(crate) base: u32,
    /// The number of replicas that it places. Own replicas that it keeps count too.
    pub(crate) need: u16,
    /// The number of replicas that it lacks, but that the rules don't allow.
    pub(crate) stuck: u16,
}

/// The state of the bases after each has kept as many own services as possible.
#[derive(Debug, Clone)]
pub(crate) struct Kept {
    /// The number of replicas that stay on each service, by place. Fixed ones don't count.
    pub(crate) loads: Vec<i64>,
    /// All bases that lack replicas, each with the number that it lacks.
    pub(crate) short: Vec<Short>,
}

impl<'a> Survey<'a> {
    /// Surveys all bases.
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        ids: &'a TaskIndices,
        roles: &'a Roles,
        caps: &Caps,
        (replicas, short): (u16, &ShortBases),
    ) -> Self {
        let replicas = usize::from(replicas);
        let mut survey = Self::empty(mapping, ids, roles, caps.places(), replicas);
        let mut broken = BrokenBases::new(mapping, ids, roles, caps, (replicas, short));
        if roles.is_decommission {
            broken.add_decommissioned(&mut survey);
            return survey;
        }

        // If nothing is fixed and the cluster has room for all replicas of a base, it also has room
        // for those that a base lacks. Otherwise, a base that lacks replicas counts as broken.
        let always_has_room =
            roles.fixed_place.is_empty() && broken.room >= replicas && short.is_empty();
        let min_kept = if always_has_room { 0 } else { replicas };
        let rejected =
            keep_intact(&mut survey, mapping, &roles.own_place, caps, replicas, min_kept);

        survey.exclude_frozen(mapping, ids, roles);
        for base in rejected {
            let base = base as usize;
            if !roles.is_frozen(base) {
                broken.add(&mut survey, base);
            }
        }
        survey
    }

    /// A survey in which all rows are empty, and all loads are 0.
    fn empty(
        mapping: &'a PrefixMapping,
        ids: &'a TaskIndices,
        roles: &'a Roles,
        num_places: usize,
        replicas: usize,
    ) -> Self {
        let before = Before {
            table: mapping.table(),
            width: mapping.width(),
            ids: &ids.by_name,
            own: &roles.own_place,
            fixed: &roles.fixed_place,
        };
        Self {
            bases: Bases::new(replicas, before, mapping.num_bases()),
            short: Vec::new(),
            broken: Vec::new(),
            loads: vec![0; num_places],
            fixed_loads: vec![0; num_places],
        }
    }

    /// Removes all services of a base, and their loads.
    #[inline]
    fn clear_row(&mut self, base: usize) {
        for place in self.bases.row_mut(base) {
            // An empty cell is beyond the end of the loads.
            if let Some(load) = self.loads.get_mut(place.index()) {
                *load -= 1;
            }
            *place = Place::NONE;
        }
    }

    /// Excludes the frozen bases from the plan. Their replicas become fixed loads.
    fn exclude_frozen(&mut self, mapping: &PrefixMapping, ids: &TaskIndices, roles: &Roles) {
        for base in roles.frozen() {
            self.clear_row(base);
            for name in distinct(mapping.row(base)) {
                let place = ids.place(ids.id(name));
                if let Some(load) = self.fixed_loads.get_mut(place.index()) {
                    *load += 1;
                }
            }
        }
        if roles.frozen().next().is_some() {
            self.short.retain(|short| !roles.is_frozen(short.base as usize));
        }
    }

    /// The number of movable replicas after the complete plan. Call this before [`Survey::keep`].
    pub(crate) fn replicas_to_place(&self) -> i64 {
        let intact: i64 = self.loads.iter().sum();
        let lacking: i64 = self.short.iter().map(|short| i64::from(short.lacking)).sum();
        let broken: i64 = self.broken.iter().map(|broken| i64::from(broken.need)).sum();
        intact + lacking + broken
    }

    /// Lets the broken bases keep as many own services as possible. Services that keep the `even`
    /// caps come first, and among them those furthest below `high`, the upper end of their band.
    pub(crate) fn keep(
        &mut self,
        caps: &Caps,
        even: Option<&Caps>,
        high: impl Fn(Place) -> i64,
    ) -> Kept {
        let mut loads = self.loads.clone();
        let mut short = std::mem::take(&mut self.short);
        // Without own services, each broken base lacks all replicas that it places.
        if self.bases.are_all_fixed() {
            let lacking = self.broken.iter().filter(|broken| broken.need > 0);
            short.extend(lacking.map(|broken| Short { base: broken.base, lacking: broken.need }));
            return Kept { loads, short };
        }

        let mut ranking = Vec::new();
        let mut uncrowded = Vec::new();
        for broken in &self.broken {
            let base = broken.base as usize;
            let rank = |place: Place| OwnRank { excess: loads[place.index()] - high(place), place };
            ranking.clear();
            ranking.extend(self.bases.own(base).map(rank));
            ranking.sort_unstable();
            ranking.dedup();
            if let Some(even) = even {
                uncrowded.clear();
                uncrowded.extend(self.bases.without(base, Place::NONE));
                prefer_uncrowded(&mut ranking, &mut uncrowded, even);
            }

            let need = usize::from(broken.need);
            let order = ranking.iter().map(|rank| rank.place);
            let kept = self.bases.keep(base, need, caps, order, |place| loads[place.index()] += 1);
            if kept < need {
                let lacking = u16::try_from(need - kept).expect("at most the need");
                short.push(Short { base: broken.base, lacking });
            }
        }
        Kept { loads, short }
    }
}

/// The order in which a broken base keeps its own services, the lowest first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OwnRank {
    /// The load above the upper end of the band; negative if the service has room.
    excess: i64,
    place: Place,
}

/// Moves the services that keep the even caps to the front, so that a base drops crowding replicas
/// first. `row` has the fixed services of the base, and gets the services that move to the front.
#[inline]
fn prefer_uncrowded(ranking: &mut [OwnRank], row: &mut Vec<Place>, even: &Caps) {
    let mut front = 0;
    for index in 0..ranking.len() {
        let place = ranking[index].place;
        if even.allows_replacing(row, Place::NONE, place) {
            row.push(place);
            ranking.swap(front, index);
            front += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::super::tests::{Instance, instance};
    use super::*;
    use crate::planner::Task;
    use crate::proof::{Goal, Role};
    use crate::util::TaskIndex;
    use crate::util::depth;

    /// The result of a naive survey.
    #[derive(Default)]
    struct Expected {
        short: Vec<Short>,
        broken: Vec<ExpectedBroken>,
        loads: Vec<i64>,
        fixed_loads: Vec<u64>,
    }

    struct ExpectedBroken {
        base: u32,
        /// The number of replicas that the base lacks.
        wanted: u16,
        /// How many of these replicas the rules allow.
        allowed: u16,
    }

    /// The number of services that may receive a replica of a base that is on `held`.
    fn room(caps: &Caps, held: &[Place]) -> usize {
        let mut all = held.to_vec();
        for place in caps.open() {
            if caps.allows(&all.iter().copied(), place) {
                all.push(place);
            }
        }
        all.len() - held.len()
    }

    fn places(task: &Task<'_>, ids: impl IntoIterator<Item = TaskIndex>) -> Vec<Place> {
        ids.into_iter().map(|id| task.ids.place(id)).filter(|place| place.is_some()).collect()
    }

    fn with_role(task: &Task<'_>, row: &[TaskIndex], role: Role) -> Vec<TaskIndex> {
        row.iter().copied().filter(|&id| task.roles.role(id) == role).collect()
    }

    /// Whether nothing is wrong with a base, except that it may lack replicas. If anything is held,
    /// it may not lack any either.
    fn is_intact(task: &Task<'_>, row: &[TaskIndex]) -> bool {
        let own = places(task, with_role(task, row, Role::Own));
        let replicas = usize::from(task.replicas);
        let fits = |cell: usize| task.free_caps().allows(&own[..cell].iter().copied(), own[cell]);
        let has_enough = own.len() == replicas || task.roles.fixed_place.is_empty();
        row.len() <= replicas && has_enough && (0..own.len()).all(fits)
    }

    fn expected_broken(
        task: &Task<'_>,
        base: u32,
        all: &BTreeSet<TaskIndex>,
        fixed: &BTreeSet<TaskIndex>,
    ) -> ExpectedBroken {
        let up = |ids: &BTreeSet<TaskIndex>| ids.iter().filter(|id| task.caps.is_up(**id)).count();
        let replicas = usize::from(task.replicas);
        let fixed_down = fixed.len() - up(fixed);
        let for_quorum = if 2 * up(all) > all.len() { fixed_down + 1 } else { 0 };
        let least_up = up(all).min(replicas).max(for_quorum);
        let lacking_up = least_up.saturating_sub(up(fixed));

        let wanted = replicas.saturating_sub(fixed.len()).max(lacking_up);
        let allowed = wanted.min(room(&task.caps, &places(task, fixed.iter().copied())));
        ExpectedBroken {
            base,
            wanted: wanted.try_into().unwrap(),
            allowed: allowed.try_into().unwrap(),
        }
    }

    fn naive_survey(task: &Task<'_>) -> Expected {
        let mut expected = Expected::default();
        expected.loads.resize(task.caps.places(), 0);
        expected.fixed_loads.resize(task.caps.places(), 0);
        for (base, names) in (0..).zip(task.mapping.rows()) {
            let row: Vec<TaskIndex> = names.iter().map(|&name| task.ids.id(name)).collect();
            let all: BTreeSet<TaskIndex> = row.iter().copied().collect();
            if task.roles.is_frozen(base as usize) {
                for place in places(task, all) {
                    expected.fixed_loads[place.index()] += 1;
                }
            } else if is_intact(task, &row) {
                let own = places(task, with_role(task, &row, Role::Own));
                for place in &own {
                    expected.loads[place.index()] += 1;
                }
                let lacking = task.replicas - u16::try_from(own.len()).unwrap();
                if lacking > 0 {
                    expected.short.push(Short { base, lacking });
                }
            } else {
                let fixed = with_role(task, &row, Role::Fixed).into_iter().collect();
                expected.broken.push(expected_broken(task, base, &all, &fixed));
                for place in places(task, fixed) {
                    expected.fixed_loads[place.index()] += 1;
                }
            }
        }
        expected
    }

    proptest! {
        #![proptest_config(depth::config(1024))]
        #[test]
        fn a_survey_agrees_with_a_naive_one(instance in instance()) {
            let Instance { topology, mapping, .. } = &instance;
            let goal = Goal::Rebalance(instance.options());
            let Ok(task) = Task::new(mapping, topology, &goal) else { return Err(TestCaseError::reject("no task")) };
            let survey = task.survey_under(&task.caps);

            let expected = naive_survey(&task);
            prop_assert_eq!(survey.short, expected.short);
            prop_assert_eq!(survey.loads, expected.loads);
            prop_assert_eq!(survey.fixed_loads, expected.fixed_loads);
            prop_assert_eq!(survey.broken.len(), expected.broken.len());
            for (found, expected) in survey.broken.iter().zip(expected.broken) {
                let ExpectedBroken { base, wanted, allowed } = expected;
                prop_assert_eq!(found.base, base);
                prop_assert_eq!(found.need + found.stuck, wanted);
                // A base without room for all its replicas may waive a rule, and then place more.
                let waives = survey.bases.waivers.get(base as usize).is_some();
                let places_more = waives && found.need > allowed && allowed < wanted;
                prop_assert!(found.need == allowed || places_more);
            }
        }
    }
}
