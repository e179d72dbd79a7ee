//! How urgent each change of a plan is, from the replicas that its base has at that moment.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Plan;
use crate::cluster::{Level, Topology};
use crate::mapping::{Danger, PrefixMapping, RawChange, can_restore_quorum, distinct};
use crate::util::{MappingIndex, Place, PlanIndex};

/// The most urgent sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Urgency {
    /// Each base without a quorum gets its first copy before any other change is made.
    follows_first_copies: bool,
    /// The danger that the change lessens.
    danger: Danger,
}

impl Urgency {
    /// That of a change whose base is in no danger.
    pub(super) const NONE: Self = Self { follows_first_copies: true, danger: Danger::None };

    /// What the changes of one of the urgent waves have in common. A run orders replicas that are down by
    /// itself, but may know no locations.
    pub(super) fn stage(self) -> Danger {
        self.danger.max(Danger::ReplicasDown { up: usize::MAX })
    }
}

impl Plan {
    /// The urgency of each change, or that of a later change of its base if it is more urgent. The
    /// changes of a base must be in their order.
    pub(super) fn urgencies(
        &self,
        changes: &[RawChange<PlanIndex>],
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Vec<Urgency> {
        let mut urgencies = self.urgencies_of_outage(changes, mapping, topology);
        let mapping = mapping.renamed(&self.aliases);
        if mapping.digits() != self.digits {
            return urgencies;
        }
        let (old, new) = (topology.locate(mapping.boxed_names()), topology.locate(&self.names));
        let places = |row: &[MappingIndex]| -> Option<(Place, Level)> {
            let level = topology.common_level(row.iter().map(|name| old[name.index()]))?;
            Some((old[row[0].index()], level))
        };
        let mut confined: Vec<_> = mapping.rows().map(places).collect();

        for (change, urgency) in changes.iter().zip(&mut urgencies) {
            let state = &mut confined[usize::from(change.base)];
            let (Some((place, level)), Some(&to)) = (*state, new.get(change.to.index())) else {
                continue;
            };
            let wider = topology.common_level([place, to].into_iter());
            if wider < Some(level) {
                urgency.danger = urgency.danger.min(Danger::Confined(Reverse(level)));
                *state = wider.map(|level| (place, level));
            }
        }
        with_later_ones(urgencies, changes, confined.len())
    }

    /// The same, if only services that are down count.
    pub(super) fn urgencies_of_outage(
        &self,
        changes: &[RawChange<PlanIndex>],
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Vec<Urgency> {
        let mut urgencies = vec![Urgency::NONE; changes.len()];
        let mapping = mapping.renamed(&self.aliases);
        let is_up_in_mapping = topology.are_up(&topology.locate(mapping.boxed_names()));
        if mapping.digits() != self.digits || !is_up_in_mapping.contains(&false) {
            return urgencies;
        }

        let is_up = topology.are_up(&topology.locate(&self.names));
        let count_up = |row: &[MappingIndex]| {
            distinct(row).filter(|name| is_up_in_mapping[name.index()]).count()
        };
        let mut counts: Vec<_> =
            mapping.rows().map(|row| (distinct(row).count(), count_up(row))).collect();
        let mut repeats = repeated_names(&mapping);
        let mut is_changed = vec![false; counts.len()];
        for (change, urgency) in changes.iter().zip(&mut urgencies) {
            let (replicas, up) = &mut counts[usize::from(change.base)];
            // A base keeps a service that it names twice.
            let is_repeat = self
                .names
                .get(change.from.index())
                .is_some_and(|name| repeats.remove(&(change.base.into(), &**name)));
            let is_old_up = is_up.get(change.from.index()).copied().filter(|_| !is_repeat);
            let is_new_up = is_up.get(change.to.index()).copied();
            if is_old_up == Some(false) || can_restore_quorum(*replicas, *up) {
                urgency.danger = Danger::of(*replicas, *up);
            }
            let is_first = !std::mem::replace(&mut is_changed[usize::from(change.base)], true);
            urgency.follows_first_copies = !is_first || !can_restore_quorum(*replicas, *up);
            // A caller can give another mapping than that of the plan.
            *replicas = (*replicas + usize::from(is_new_up.is_some()))
                .saturating_sub(is_old_up.is_some().into());
            *up = (*up + usize::from(is_new_up == Some(true)))
                .saturating_sub((is_old_up == Some(true)).into());
        }

        with_later_ones(urgencies, changes, counts.len())
    }
}

/// Makes each change as urgent as the later ones of its base, which have to wait for it.
fn with_later_ones(
    mut urgencies: Vec<Urgency>,
    changes: &[RawChange<PlanIndex>],
    bases: usize,
) -> Vec<Urgency> {
    let mut worst_later = vec![Urgency::NONE; bases];
    for (change, urgency) in changes.iter().zip(&mut urgencies).rev() {
        let worst = &mut worst_later[usize::from(change.base)];
        *worst = (*worst).min(*urgency);
        *urgency = *worst;
    }
    urgencies
}

/// The index of each base that names a service twice, with this service.
fn repeated_names(mapping: &PrefixMapping) -> BTreeSet<(usize, &str)> {
    let mut repeats = BTreeSet::new();
    for (base, row) in mapping.rows().enumerate() {
        for pair in row.windows(2).filter(|pair| pair[0] == pair[1]) {
            repeats.insert((base, &*mapping.boxed_names()[pair[0].index()]));
        }
    }
    repeats
}

/// The indices of the changes with these urgencies. Equally urgent ones keep their order.
pub(super) fn most_urgent_first(urgencies: &[Urgency]) -> Vec<usize> {
    let mut order: Vec<_> = (0..urgencies.len()).collect();
    order.sort_by_key(|&index| urgencies[index]);
    order
}
