//! How urgent each change of a plan is, from the replicas that its base has at that moment.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Plan;
use crate::cluster::{Level, Topology};
use crate::mapping::{Danger, PrefixMapping, RawChange, can_restore_quorum, distinct};
use crate::util::{MappingIndex, PlanIndex};

/// The distance between services in different sites.
pub(super) const SPREAD: u8 = 4;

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
        for (urgency, apart) in urgencies.iter_mut().zip(self.distances(changes, mapping, topology))
        {
            if let Some(&level) = Level::ALL.iter().rev().nth(apart.into()) {
                urgency.danger = urgency.danger.min(Danger::Confined(Reverse(level)));
            }
        }
        urgencies
    }

    /// For each change that spreads its base, or that such a change waits for: the distance between its
    /// replicas until then, from 0 for one volume to 3 for one site. [`SPREAD`] for the others.
    pub(super) fn distances(
        &self,
        changes: &[RawChange<PlanIndex>],
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Vec<u8> {
        let mut distances = vec![SPREAD; changes.len()];
        let mapping = mapping.renamed(&self.aliases);
        if mapping.digits() != self.digits {
            return distances;
        }
        // An unknown service is in a site of its own.
        let by_place = topology.packed_domains();
        let packed = |names| -> Vec<u64> {
            let places = topology.locate(names).into_iter();
            places.map(|place| by_place.get(place.index()).copied().unwrap_or(u64::MAX)).collect()
        };
        let old = packed(mapping.boxed_names());
        let new = packed(&self.names);

        // The distance of a base is that between its first replica and the farthest one.
        let first = |row: &[MappingIndex]| row.first().map(|name| old[name.index()]);
        let of_row = |row: &[MappingIndex]| {
            let Some(first) = first(row) else { return SPREAD };
            distance(row.iter().fold(0, |bits, name| bits | (first ^ old[name.index()])))
        };

        let mut bases: Vec<_> = mapping.rows().map(of_row).collect();
        for (change, apart) in changes.iter().zip(&mut distances) {
            let base = usize::from(change.base);
            if bases[base] < SPREAD
                && let Some((first, to)) = first(mapping.row(base)).zip(new.get(change.to.index()))
                && distance(first ^ to) > bases[base]
            {
                *apart = bases[base];
                bases[base] = distance(first ^ to);
            }
        }
        with_later_ones(distances, SPREAD, changes, bases.len())
    }

    /// Like [`Plan::urgencies`], if only services that are down count.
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

        with_later_ones(urgencies, Urgency::NONE, changes, counts.len())
    }
}

/// The distance between services whose [packed domains](Topology::packed_domains) differ in these bits.
#[expect(clippy::cast_possible_truncation, reason = "there are four levels")]
const fn distance(differences: u64) -> u8 {
    let shared_levels = differences.leading_zeros() / u16::BITS;
    SPREAD - shared_levels as u8
}

/// Makes each change as urgent as the later ones of its base, which have to wait for it.
fn with_later_ones<U: Copy + Ord>(
    mut urgencies: Vec<U>,
    least: U,
    changes: &[RawChange<PlanIndex>],
    bases: usize,
) -> Vec<U> {
    let mut worst_later = vec![least; bases];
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
