//! The order of a finished plan, whose services have to be looked up by name.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::Cluster;
#[cfg(feature = "review")]
use super::{MoveLimits, Order};
use crate::cluster::Topology;
use crate::mapping::{PrefixMapping, RawChange};
use crate::placement::{Bounds, DomainCaps};
use crate::plan::Plan;
#[cfg(feature = "review")]
use crate::plan::{Digests, Origin};
use crate::util::{Holder, PlanIndex, renumbered};

impl Plan {
    /// Calls `decide` with what the order needs to know of some changes of this plan. A mapping with other
    /// digits counts as empty.
    pub(in crate::plan) fn with_cluster<T>(
        &self,
        changes: &[RawChange<PlanIndex>],
        (mapping, topology): (&PrefixMapping, &Topology),
        decide: impl FnOnce(&Cluster<'_>, &mut dyn Iterator<Item = RawChange<Holder>>) -> T,
    ) -> T {
        let topology = &self.target(topology);
        let mapping = if mapping.digits() == self.digits {
            mapping.renamed(&self.aliases)
        } else {
            Cow::Owned(PrefixMapping::new(self.digits))
        };
        let (mapping, _) = mapping.located(topology);

        let mut holders = Holders { topology, unknown: BTreeMap::new() };
        let of_mapping = holders.of(mapping.boxed_names());
        let of_plan = holders.of(&self.names);
        let mut cluster = Cluster::new(&mapping, of_mapping, topology, holders.len());

        let goal = self.goal().zip(self.rules()).map(|(goal, rules)| {
            match self.bounds(goal, &mapping, topology) {
                Ok(Bounds { caps, bare, shares, .. }) => (bare.unwrap_or(caps), Some(shares)),
                Err(_) => (DomainCaps::new(topology, rules.to_rules(), None), None),
            }
        });
        if let Some((caps, shares)) = &goal {
            cluster = cluster.with_goal(caps, shares.as_ref());
        }
        let holder = |name: PlanIndex| renumbered(name.index(), &of_plan, Holder::NONE);
        decide(&cluster, &mut changes.iter().map(|change| change.map(holder)))
    }

    /// The first part of this plan within limits on moves. A part has no goal.
    #[cfg(feature = "review")]
    pub(crate) fn cut(
        self,
        limits: MoveLimits,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Self {
        if limits.allow(self.moves_by_base()) {
            return self;
        }
        let by_base = self.order_by_base();
        let changes: Vec<_> = by_base.iter().map(|&index| self.changes[index]).collect();
        let mut is_taken = vec![false; changes.len()];
        let first = |cluster: &Cluster<'_>, changes: &mut dyn Iterator<Item = _>| {
            Order::new(cluster, changes).cut(limits)
        };
        for change in self.with_cluster(&changes, (mapping, topology), first) {
            is_taken[by_base[change]] = true;
        }
        let taken = |index: usize| is_taken[index].then_some(self.changes[index]);
        let part = self.subset(taken, Digests::UNKNOWN, Origin::Part);
        let part = part.rebased_on(&mapping.renamed(&self.aliases));
        part.max_per_live_service(usize::MAX, mapping, &self.target(topology))
    }
}

/// Gives each name its holder.
struct Holders<'a> {
    topology: &'a Topology,
    unknown: BTreeMap<&'a str, Holder>,
}

impl<'a> Holders<'a> {
    fn of(&mut self, names: &'a [Box<str>]) -> Vec<Holder> {
        let mut holders = Vec::with_capacity(names.len());
        for (name, place) in names.iter().zip(self.topology.locate(names)) {
            let next = Holder::new(self.len());
            holders.push(if place.is_some() {
                Holder::new(place.index())
            } else {
                *self.unknown.entry(name).or_insert(next)
            });
        }
        holders
    }

    fn len(&self) -> usize {
        self.topology.services().len() + self.unknown.len()
    }
}
