//! Changes, and the waves in which they run at the same time.
//!
//! A move can take hours, so many run in parallel. Changes of different bases never depend on each
//! other. So a wave has at most one change per base, and no more per service than the caller
//! allows.

use std::fmt;
use std::ops::Range;

use serde::Serialize;

use super::Plan;
use super::order::Order;
use super::schedule::{Capacity, Schedule};
use super::senders::{Candidates, Senders};
use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::util::{Shown, padded};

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
    /// Each step of the [order](crate::RebalanceOptions::max_moves) has its own waves, as many as a base has
    /// changes in it. So a plain growth has one wave. Further waves keep the loads within their limits, and
    /// finish bases that have to pass a less safe state before others begin. Takes `O(1)`.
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

    /// The same changes, with the first change of each base in the first wave, and so on.
    #[cfg(feature = "review")]
    pub(crate) fn in_layers(&self) -> Self {
        let changes = self.changes_by_base();
        let Schedule { changes, ends } =
            Schedule::new(&changes, &super::schedule::layers(&changes));
        Self { changes, ends, ..self.clone() }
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
    /// - The waves follow the [order](crate::RebalanceOptions::max_moves) of the plan. So a change also
    ///   waits for the earlier steps, and for the moves that make room on its receiver.
    ///
    /// `mapping` is the one that the plan is for. If it has other digits, it counts as empty.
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
        let changes = self.changes_by_base();
        let mut capacity = Capacity::unlimited();
        if most != usize::MAX {
            let renamed = mapping.renamed(&self.aliases);
            let senders =
                Senders::balanced(Candidates::in_cluster(&self, &changes, &renamed, topology));
            capacity = Capacity::new(&changes, senders, self.names.len(), most.max(1));
        }
        let waves = self.with_cluster(&changes, (mapping, topology), |cluster, changes| {
            Order::new(cluster, changes).waves(capacity)
        });
        Schedule { changes: self.changes, ends: self.ends } = Schedule::new(&changes, &waves);
        self
    }

    /// Returns the same changes in waves of at most `most` changes each. `0` counts as 1.
    ///
    /// Each wave is divided in the [order](crate::RebalanceOptions::max_moves) of the plan. So the bases
    /// in the greatest danger and the fullest services come first.
    ///
    /// Limits per service still hold. Set them first, since [`Plan::max_per_live_service`] makes all
    /// waves again. `mapping` is the one that the plan is for. Takes a sort of the changes.
    pub fn max_per_wave(
        mut self,
        most: usize,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Self {
        if self.waves().all(|wave| wave.len() <= most) {
            return self;
        }
        let by_base = self.order_by_base();
        let changes: Vec<_> = by_base.iter().map(|&index| self.changes[index]).collect();
        let old_waves = by_base.iter().map(|&index| self.ends.partition_point(|&end| end <= index));
        let waves = self.with_cluster(&changes, (mapping, topology), |cluster, changes| {
            Order::divide(cluster, changes, old_waves, most.max(1))
        });
        Schedule { changes: self.changes, ends: self.ends } = Schedule::new(&changes, &waves);
        self
    }
}
