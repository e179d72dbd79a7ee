//! The replicas that a plan leaves where they are, as far as they change the fair shares.

use std::collections::{BTreeMap, BTreeSet};

use meta0::proof::Goal;
use meta0::{Plan, PrefixMapping, Rules, Service, Tolerance, Topology};

use super::{Bands, Distance};
use crate::judge::Caps;
use crate::{domains, judge};

#[derive(Debug, Clone, Default)]
pub(crate) struct Kept {
    /// The number of *absent* replicas: a plan leaves them on unavailable or unknown services.
    pub(super) absent: usize,
    /// The load of each held service, by address or by an unknown name.
    pub(super) held: BTreeMap<String, usize>,
    /// Whether the even caps of the cluster without the hold limit the shares.
    pub(super) is_capped: bool,
}

impl Kept {
    /// For a plan without holds. `stays` says whether it leaves the replicas of a service in place.
    pub(crate) fn absent(
        mapping: &PrefixMapping,
        topology: &Topology,
        stays: impl Fn(&str) -> bool,
    ) -> Self {
        let available = domains::available(topology.services());
        let addresses: BTreeSet<_> = available.iter().map(|service| service.address()).collect();
        let mut absent = 0;
        for (_, row) in &mapping.resolve(topology) {
            let names: BTreeSet<_> = row.collect();
            absent += names.difference(&addresses).filter(|name| stays(name)).count();
        }
        Self { absent, ..Self::default() }
    }

    /// For the goal of a plan, if that is a rebalance.
    pub(crate) fn of(plan: &Plan, mapping: &PrefixMapping, topology: &Topology) -> Self {
        let Some(goal @ Goal::Rebalance(_)) = plan.goal() else { return Self::default() };
        let remaining = domains::drained(topology, plan.drained());
        Self::held(mapping, &remaining, (goal.rules(), goal.tolerance()), plan.held())
    }

    /// For a rebalance that holds some services. They don't count if nothing has to move.
    pub(crate) fn held(
        mapping: &PrefixMapping,
        topology: &Topology,
        (rules, tolerance): (Rules, Tolerance),
        held: impl IntoIterator<Item: AsRef<str>>,
    ) -> Self {
        let address =
            |name: &str| domains::find(topology, name).map_or(name, Service::address).to_owned();
        let held: BTreeSet<_> = held.into_iter().map(|name| address(name.as_ref())).collect();
        let mut kept = Self::absent(mapping, topology, |name| held.contains(name));
        if held.is_empty() {
            return kept;
        }

        let mapping = mapping.resolve(topology);
        let loads = judge::loads(&mapping, topology);
        let needs_moves = |kept: &Self| {
            let bands = Bands::beside(topology, mapping.digits(), rules, tolerance, kept);
            let caps = Caps::beside(topology, mapping.digits(), rules, [], kept);
            let is_valid = || judge::count_invalid_by(&mapping, &caps) == 0;
            bands.is_some_and(|bands| bands.distance(&loads) != Distance::ZERO || !is_valid())
        };
        if needs_moves(&kept) {
            for name in held {
                let bases: BTreeSet<_> = mapping.managed_bases(&name).collect();
                kept.held.insert(name, bases.len());
            }
            kept.is_capped = needs_moves(&kept);
        }
        kept
    }
}
