//! The state of each base before a plan: the replicas that it keeps, and the number that it lacks.
//!
//! Nearly all bases are [`intact`]: nothing is wrong with them, except that they may lack replicas.
//! They keep their services. For the [`broken`] ones, the survey finds how many replicas the rules let
//! them place. Frozen bases don't take part in the plan: their replicas are fixed loads.

mod broken;
mod intact;

use self::broken::BrokenBases;
pub(crate) use self::intact::Intact;
use self::intact::keep_intact;
use super::caps::Caps;
use super::flow::{Bases, Before};
use super::names::TaskIndices;
use super::roles::Roles;
use crate::mapping::{PrefixMapping, distinct};
use crate::util::Place;

/// The state of all bases before a plan.
#[derive(Debug)]
pub(crate) struct Survey<'a> {
    /// The bases. Those that aren't broken hold their own services.
    pub(crate) bases: Bases<'a>,
    /// The intact bases that lack replicas, each with the number that it lacks.
    pub(crate) short: Vec<(u32, u16)>,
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

impl<'a> Survey<'a> {
    pub(crate) fn new(
        mapping: &'a PrefixMapping,
        ids: &'a TaskIndices,
        roles: &'a Roles,
        caps: &Caps,
        replicas: u16,
        known: Option<&Intact>,
    ) -> Self {
        let places = caps.places();
        let before = Before {
            table: mapping.table(),
            width: mapping.width(),
            ids: &ids.by_name,
            own: &roles.own_place,
            fixed: &roles.fixed_place,
        };
        let bases = Bases::new(usize::from(replicas), before, mapping.num_bases());
        let mut survey = Self {
            bases,
            short: Vec::new(),
            broken: Vec::new(),
            loads: vec![0; places],
            fixed_loads: vec![0; places],
        };
        let mut broken = BrokenBases::new(mapping, ids, roles, caps, replicas.into());
        // If nothing is fixed and the cluster has room for all replicas of a base, it also has room
        // for those that a base lacks.
        let may_lack = roles.fixed_place.is_empty() && broken.room >= usize::from(replicas);
        if roles.is_decommission {
            broken.add_decommissioned(&mut survey);
        } else {
            let most = usize::from(replicas);
            let least = if may_lack { 0 } else { most };
            let place = &roles.own_place;
            let others = match known.filter(|known| may_lack && known.is_for(place)) {
                Some(known) => known.keep(&mut survey, mapping, place, caps, most),
                None => keep_intact(&mut survey, mapping, place, caps, most, least),
            };
            survey.exclude_frozen(mapping, ids, roles);
            for base in others.into_iter().map(|base| base as usize) {
                if !roles.is_frozen(base) {
                    broken.add(&mut survey, base);
                }
            }
        }
        survey
    }

    /// Excludes the frozen bases from the plan. Their replicas become fixed loads.
    fn exclude_frozen(&mut self, mapping: &PrefixMapping, ids: &TaskIndices, roles: &Roles) {
        for base in roles.frozen() {
            for place in self.bases.row_mut(base) {
                if let Some(load) = self.loads.get_mut(place.index()) {
                    *load -= 1;
                }
                *place = Place::NONE;
            }
            for name in distinct(mapping.row(base)) {
                let place = ids.place(ids.id(name));
                if let Some(load) = self.fixed_loads.get_mut(place.index()) {
                    *load += 1;
                }
            }
        }
        if roles.frozen().next().is_some() {
            self.short.retain(|&(base, _)| !roles.is_frozen(base as usize));
        }
    }

    /// The number of replicas of each service that may move or leave, by place.
    pub(crate) fn movable_loads(&self) -> Vec<i64> {
        let mut loads = self.loads.clone();
        for broken in &self.broken {
            self.bases.distinct_own(broken.base as usize).for_each(|own| loads[own.index()] += 1);
        }
        loads
    }

    /// Lets the broken bases keep as many own services as possible. Services that keep the `even`
    /// caps come first, and among them those furthest below `high`, the upper end of their band.
    /// Returns the resulting loads, and all bases that lack replicas, each with the number that it
    /// lacks.
    pub(crate) fn keep(
        &mut self,
        caps: &Caps,
        even: Option<&Caps>,
        high: impl Fn(Place) -> i64,
    ) -> (Vec<i64>, Vec<(u32, u16)>) {
        let mut loads = self.loads.clone();
        let mut short = std::mem::take(&mut self.short);
        if self.bases.are_all_fixed() {
            let lacking = self.broken.iter().filter(|broken| broken.need > 0);
            short.extend(lacking.map(|broken| (broken.base, broken.need)));
            return (loads, short);
        }
        let (mut order, mut taken) = (Vec::<(i64, Place)>::new(), Vec::new());
        for &Broken { base, need, .. } in &self.broken {
            let (index, need) = (base as usize, usize::from(need));
            order.clear();
            let own = self.bases.own(index);
            order.extend(own.map(|place| (loads[place.index()] - high(place), place)));
            order.sort_unstable();
            order.dedup();
            // Services that fit the even caps move to the front, so crowding replicas are dropped
            // first.
            if let Some(even) = even {
                taken.clear();
                taken.extend(self.bases.without(index, Place::NONE));
                let fixed = taken.len();
                for at in 0..order.len() {
                    if even.allows_replacing(&taken, Place::NONE, order[at].1) {
                        taken.push(order[at].1);
                        order.swap(taken.len() - fixed - 1, at);
                    }
                }
            }
            let order = order.iter().map(|&(_, place)| place);
            let take = |place: Place| loads[place.index()] += 1;
            let lacking = need - self.bases.keep(index, need, caps, order, take);
            if lacking > 0 {
                short.push((base, u16::try_from(lacking).expect("at most the need")));
            }
        }
        (loads, short)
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

    /// The number of services that may receive a replica of a base beside `held`.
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

    /// Whether nothing is wrong with a base, except that it may lack replicas. If anything is held,
    /// it may not lack any either.
    fn is_intact(task: &Task<'_>, row: &[TaskIndex]) -> bool {
        let own: Vec<TaskIndex> =
            row.iter().copied().filter(|&id| task.roles.role(id) == Role::Own).collect();
        let (places, most) = (places(task, own), usize::from(task.replicas));
        let fits = |at: usize| task.caps.allows(&places[..at].iter().copied(), places[at]);
        let has_enough = places.len() == most || task.roles.fixed_place.is_empty();
        row.len() <= most && has_enough && (0..places.len()).all(fits)
    }

    /// The expected survey: short bases with the number that they lack; broken bases with the
    /// number that they lack, and how many of these the rules allow; movable loads; fixed loads.
    type Judged = (Vec<(u32, u16)>, Vec<(u32, u16, u16)>, Vec<i64>, Vec<u64>);

    fn judge(task: &Task<'_>) -> Judged {
        let mut judged = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        let (short, broken, loads, fixed_loads) = &mut judged;
        loads.resize(task.caps.places(), 0);
        fixed_loads.resize(task.caps.places(), 0);
        for (base, names) in (0..).zip(task.mapping.rows()) {
            let row: Vec<TaskIndex> = names.iter().map(|&name| task.ids.id(name)).collect();
            let each = |role| row.iter().copied().filter(move |&id| task.roles.role(id) == role);
            let fixed: BTreeSet<TaskIndex> = each(Role::Fixed).collect();
            let stays = if task.roles.is_frozen(base as usize) {
                row.iter().copied().collect()
            } else if is_intact(task, &row) {
                let own = places(task, each(Role::Own));
                for place in &own {
                    loads[place.index()] += 1;
                }
                let lacking = task.replicas - u16::try_from(own.len()).unwrap();
                short.extend((lacking > 0).then_some((base, lacking)));
                continue;
            } else {
                let all: BTreeSet<TaskIndex> = row.iter().copied().collect();
                let up = |ids: &BTreeSet<TaskIndex>| {
                    ids.iter().filter(|id| task.caps.is_up(**id)).count()
                };
                let most = usize::from(task.replicas);
                let down = fixed.len() - up(&fixed);
                let for_quorum = if 2 * up(&all) > all.len() { down + 1 } else { 0 };
                let least_up = up(&all).min(most).max(for_quorum);
                let lacking_up = least_up.saturating_sub(up(&fixed));
                let wanted = most.saturating_sub(fixed.len()).max(lacking_up);
                let room = room(&task.caps, &places(task, fixed.iter().copied()));
                broken.push((
                    base,
                    wanted.try_into().unwrap(),
                    wanted.min(room).try_into().unwrap(),
                ));
                fixed
            };
            for place in places(task, stays) {
                fixed_loads[place.index()] += 1;
            }
        }
        judged
    }

    proptest! {
        #![proptest_config(depth::config(1024))]
        #[test]
        fn a_survey_agrees_with_a_naive_one(instance in instance()) {
            let Instance { topology, mapping, .. } = &instance;
            let goal = Goal::Rebalance(instance.options());
            let Ok(task) = Task::new(mapping, topology, goal) else { return Ok(()) };
            let survey =
                Survey::new(&task.mapping, &task.ids, &task.roles, &task.caps, task.replicas, None);
            let (short, broken, loads, fixed_loads) = judge(&task);
            prop_assert_eq!((survey.short, survey.loads, survey.fixed_loads), (short, loads, fixed_loads));
            prop_assert_eq!(survey.broken.len(), broken.len());
            for (found, (base, wanted, fits)) in survey.broken.iter().zip(broken) {
                prop_assert_eq!((found.base, found.need + found.stuck), (base, wanted));
                // A base without room for all its replicas may waive a rule, and then place more.
                let waives = survey.bases.waivers.contains_key(&(base as usize));
                prop_assert!(found.need == fits || waives && found.need > fits && fits < wanted);
            }
        }
    }
}
