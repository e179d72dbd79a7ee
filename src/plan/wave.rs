//! Changes, and the waves in which they run at the same time.
//!
//! A move can take hours, so many run in parallel. Changes of different bases never depend on each
//! other. So a wave has at most one change per base, and no more per service than the caller
//! allows.

use std::fmt;
use std::ops::Range;

use serde::Serialize;

use super::Plan;
use super::schedule::{Capacity, arrange};
use super::senders::{Candidates, Senders};
use super::urgency::{SPREAD, Urgency, most_urgent_first};
use crate::cluster::{Base, Topology};
use crate::mapping::{PrefixMapping, RawChange};
use crate::util::{Lists, PlanIndex, Shown, padded};

/// One change of a base: a replica is moved, added or removed.
///
/// Prints as `0050: a -> b`, and serializes as `{"base": "0050", "from": "a", "to": "b"}`. The base
/// is its first 4-digit prefix. An absent service is `-` in text, and null in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct Change<'a> {
    /// The base.
    pub base: Base,
    /// The service that loses its replica; `None` if the base lacked a replica.
    pub from: Option<&'a str>,
    /// The service that receives a replica; `None` if an extra replica is removed.
    pub to: Option<&'a str>,
}

impl Change<'_> {
    /// Whether the change is a move: a service receives a replica. Otherwise it is a removal.
    #[must_use]
    pub const fn is_move(&self) -> bool {
        self.to.is_some()
    }
}

impl fmt::Display for Change<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = Shown(self.from.unwrap_or("-"));
        let to = Shown(self.to.unwrap_or("-"));
        padded(f, format_args!("{}: {from} -> {to}", self.base.first_prefix()))
    }
}

/// Changes that can run at the same time: at most one per base.
///
/// Changes of different bases never depend on each other. They can be made in any order. If only
/// some of them are made, each base is as before the wave or as after it.
///
/// After each wave of a rebalance or a decommission, whatever its restrictions, no base
///
/// - breaks a rule that it kept before the plan,
/// - has fewer replicas up than before, up to the wanted number,
/// - lacks a quorum that it had, or
/// - depends on a domain whose loss it survives before and after the plan, unless its number of
///   replicas changes.
///
/// [`Plan::waves`] returns the waves. [`Plan::max_per_live_service`] and [`Plan::max_per_wave`]
/// make them smaller.
#[derive(Debug, Clone, Copy)]
pub struct Wave<'a> {
    plan: &'a Plan,
    start: usize,
    end: usize,
}

impl<'a> Wave<'a> {
    /// The changes of the wave, ascending by base. There is at least one.
    pub fn changes(
        &self,
    ) -> impl DoubleEndedIterator<Item = Change<'a>> + ExactSizeIterator + Clone + use<'a> {
        let plan = self.plan;
        plan.changes[self.start..self.end].iter().map(move |change| plan.named(*change))
    }

    /// The number of changes, at least 1.
    #[expect(clippy::len_without_is_empty, reason = "no wave is empty")]
    #[must_use]
    pub const fn len(&self) -> usize {
        self.end - self.start
    }
}

impl Plan {
    /// The waves of the plan, in order. None is empty.
    ///
    /// Their number is the minimum: the number of changes of the most changed base. After
    /// [`Plan::max_per_live_service`] there may be more. And if the copy of a replica that is down would
    /// wait for a wave with healthy changes, such copies get the first waves alone. Takes `O(1)`.
    ///
    /// # Examples
    ///
    /// ```
    #[doc = crate::util::example!(mapping)]
    ///
    /// let five_hosts = cluster.with(host(5))?;
    /// let plan = mapping.rebalance(&five_hosts, &RebalanceOptions::new(rules))?;
    /// assert_eq!(plan.to_string(), "9 moves of 9 bases in 1 wave");
    ///
    /// let plan = plan.max_per_wave(4, &mapping, &five_hosts);
    /// assert!(plan.waves().map(|wave| wave.len()).eq([4, 4, 1]));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn waves(&self) -> impl DoubleEndedIterator<Item = Wave<'_>> + ExactSizeIterator + Clone {
        (0..self.ends.len()).map(|wave| self.wave_at(wave))
    }

    /// The wave with a number, counted from 0; `None` if there is no such wave.
    #[must_use]
    pub fn wave(&self, number: usize) -> Option<Wave<'_>> {
        (number < self.ends.len()).then(|| self.wave_at(number))
    }

    fn wave_at(&self, wave: usize) -> Wave<'_> {
        Wave { plan: self, start: self.end_of(wave), end: self.ends[wave] }
    }

    /// The number of changes in the first `waves` waves, or in all if there are fewer.
    pub(super) fn end_of(&self, waves: usize) -> usize {
        self.ends[..waves.min(self.ends.len())].last().copied().unwrap_or(0)
    }

    /// The indices of the changes of a wave. The range is empty after the last wave.
    pub(super) fn wave_range(&self, wave: usize) -> Range<usize> {
        self.end_of(wave)..self.end_of(wave + 1)
    }

    /// Returns the same changes in waves with at most `most` changes to and from each service.
    ///
    /// In each wave, a service receives at most `most` replicas, and sends at most `most`. `0`
    /// counts as 1. Each change takes the first wave with room for it, after the earlier changes of
    /// its base.
    ///
    /// - If the service that loses a replica is down, a peer sends the copy, from
    ///   the site of the receiver if one is there. The copies are divided evenly among these peers.
    ///   So the repair of a dead service can take far fewer waves.
    /// - The changes of bases in danger are placed first, in the order of
    ///   [`Plan::max_per_wave`]. So they get the first waves with room. Other changes share these waves.
    ///
    /// `mapping` is the one that the plan is for. If it has other digits, no base is placed first.
    ///
    /// Takes a pass over the mapping, and `O(changes * log(changes))`, unless `most` is much smaller than
    /// the number of changes of one service. Then there are many full waves to skip, 64 at a time.
    ///
    /// # Examples
    ///
    /// ```
    /// use meta0::{Digits, PrefixMapping, Service, Topology};
    ///
    /// let service = |name: &str| Service::new(name, format!("host-{name}.d0").parse().unwrap());
    /// let cluster = Topology::new(["a", "b", "c"].map(service))?;
    /// // The dead service held a replica of every base. The last base has also lost a second
    /// // replica.
    /// let digits = Digits::try_from(1)?;
    /// let rows = digits.bases().map(|base| (base, ["a", "dead", "b"]));
    /// let mut mapping = PrefixMapping::from_rows(digits, rows)?;
    /// let last = digits.bases().next_back().unwrap();
    /// mapping.assign_services(last, ["a", "dead", "gone"])?;
    ///
    /// let options = meta0::RebalanceOptions::new(meta0::Rules::new(3)?);
    /// let plan = mapping.rebalance(&cluster, &options)?;
    /// let waves = plan.clone().max_per_live_service(4, &mapping, &cluster);
    /// let first = waves.wave(0).unwrap();
    /// assert!(first.changes().any(|change| change.base == last));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
    pub fn max_per_live_service(
        mut self,
        most: usize,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Self {
        let mut changes = std::mem::take(&mut self.changes);
        // The changes are in wave order, so a stable sort keeps the order within a base.
        sort_by_base(&mut changes);

        let mut urgent = 0;
        let mut capacity = Capacity::unlimited();
        if most != usize::MAX {
            // The senders are chosen while the changes still ascend by base.
            let renamed = mapping.renamed(&self.aliases);
            let mut senders =
                Senders::balanced(Candidates::in_cluster(&self, &changes, &renamed, topology));
            let urgencies = self.urgencies(&changes, mapping, topology);
            urgent = urgencies.iter().filter(|&&urgency| urgency != Urgency::NONE).count();
            let order = most_urgent_first(&urgencies);
            changes = reordered(&changes, &order);
            senders.by_change = reordered(&senders.by_change, &order);
            capacity = Capacity::new(senders, self.names.len(), most.max(1));
        }

        let schedule = arrange(changes, urgent, capacity);
        self.changes = schedule.changes;
        self.ends = schedule.ends;
        self.with_sorted_waves()
    }

    /// Returns the same changes in waves of at most `most` changes each. `0` counts as 1.
    ///
    /// The changes that replace a service that is down or unknown get the first waves: those of bases
    /// without a quorum, and then of those with the fewest replicas up. Those come next that give a base
    /// a second host, then rack, then site.
    ///
    /// Limits per service still hold. Set them first, since [`Plan::max_per_live_service`] makes all
    /// waves again. `mapping` is the one that the plan is for. Takes a sort of the changes.
    pub fn max_per_wave(self, most: usize, mapping: &PrefixMapping, topology: &Topology) -> Self {
        if self.waves().all(|wave| wave.len() <= most) {
            return self;
        }
        let order = most_urgent_first(&self.urgencies(&self.changes, mapping, topology));
        self.in_order(&order).divided(most).with_sorted_waves()
    }

    /// Divides each wave into parts of at most `most` changes.
    fn divided(mut self, most: usize) -> Self {
        let mut start = 0;
        let mut ends = Vec::with_capacity(self.ends.len());
        for end in self.ends {
            // Each part of the wave ends where the next part starts.
            let part_starts = (start..end).step_by(most.max(1));
            ends.extend(part_starts.skip(1));
            ends.push(end);
            start = end;
        }
        self.ends = ends;
        self
    }

    /// Gives the urgent changes waves of their own, if one of them would wait for a less urgent one. With
    /// `has_confined`, those are urgent too that take a base out of its only domain.
    pub(crate) fn with_urgent_waves(
        self,
        mapping: &PrefixMapping,
        topology: &Topology,
        has_confined: bool,
    ) -> Self {
        let late_repair = self.last_late_repair(topology);
        if !has_confined && late_repair.is_none() {
            return self;
        }
        // Replicas that are down have the stage 0. A run orders them by itself.
        let mut stages = if has_confined {
            self.distances(&self.changes, mapping, topology)
        } else {
            vec![SPREAD; self.changes.len()]
        };
        for stage in &mut stages {
            *stage += 1;
        }
        for index in self.urgent_in_outage(mapping, topology) {
            stages[index] = 0;
        }
        let earlier = late_repair.map_or(0, |last| self.end_of(self.wave_of(last)));
        if !has_confined && stages[..earlier].iter().all(|&stage| stage == 0) {
            return self;
        }

        let waves = self.ends.len();
        let parts = (0..waves).flat_map(|wave| {
            let range = self.wave_range(wave);
            let of_wave = stages[range.clone()].iter().zip(&self.changes[range]);
            of_wave.map(move |(&stage, &change)| (usize::from(stage) * waves + wave, change))
        });
        let count = usize::from(SPREAD + 2) * waves;
        let (changes, mut ends) = Lists::sorted(count, parts, self.changes[0]).into_parts();
        ends.dedup();
        ends.retain(|&end| end > 0);
        Self { changes, ends, ..self }
    }

    /// The indices of the changes that are urgent since services are down.
    fn urgent_in_outage(&self, mapping: &PrefixMapping, topology: &Topology) -> Vec<usize> {
        if !topology.are_up(&topology.locate(mapping.boxed_names())).contains(&false) {
            return Vec::new();
        }
        let urgencies = self.urgencies_of_outage(&self.changes, mapping, topology);
        (0..urgencies.len()).filter(|&index| urgencies[index] != Urgency::NONE).collect()
    }

    /// The index of the last change that replaces a service that is down, unless it is in the first wave.
    fn last_late_repair(&self, topology: &Topology) -> Option<usize> {
        let start = self.end_of(1);
        let is_up = topology.are_up(&topology.locate(&self.names));
        let replaces_down = |change: &RawChange<PlanIndex>| {
            change.to.is_some() && is_up.get(change.from.index()) == Some(&false)
        };
        Some(start + self.changes[start..].iter().rposition(replaces_down)?)
    }

    /// The wave of the change with this index.
    fn wave_of(&self, index: usize) -> usize {
        self.ends.partition_point(|&end| end <= index)
    }

    /// Reorders the changes. Each new wave is a part of an old one, so it keeps the limits per
    /// service.
    fn in_order(mut self, order: &[usize]) -> Self {
        let mut end = 0;
        let mut ends = Vec::new();
        for part in order.chunk_by(|&a, &b| self.wave_of(a) == self.wave_of(b)) {
            end += part.len();
            ends.push(end);
        }
        self.changes = reordered(&self.changes, order);
        self.ends = ends;
        self
    }

    /// Urgent changes are placed first, but a wave has to ascend by base.
    fn with_sorted_waves(mut self) -> Self {
        for wave in 0..self.ends.len() {
            let range = self.wave_range(wave);
            sort_by_base(&mut self.changes[range]);
        }
        self
    }
}

fn reordered<T: Copy>(items: &[T], order: &[usize]) -> Vec<T> {
    order.iter().map(|&index| items[index]).collect()
}

fn sort_by_base(changes: &mut [RawChange<PlanIndex>]) {
    changes.sort_by_key(|change| change.base);
}
