//! The data for all explanations: resolved names, loads and bands.

use std::borrow::Cow;

use super::state::ServiceState;
use crate::check::{CheckOptions, CheckReport, DomainLoad};
use crate::cluster::{Base, Level, Rules, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Band, DomainCaps, Shares};
use crate::planner::{RebalanceError, Task};
use crate::proof::{Goal, RebalanceOptions};

/// A mapping and its cluster, as a rebalance sees them.
pub(super) struct Ground<'a> {
    /// The mapping, which names known services by their addresses.
    pub(super) mapping: Cow<'a, PrefixMapping>,
    /// The topology, in which the services to drain are drained.
    pub(super) topology: Cow<'a, Topology>,
    pub(super) rules: Rules,
    caps: DomainCaps,
    pub(super) shares: Shares,
    pub(super) report: CheckReport,
    /// The load of every service of the topology.
    loads: Vec<u64>,
    states: Vec<ServiceState>,
    /// The names of held services: their addresses, or their names in the mapping if they are
    /// unknown. Ascending.
    held: Vec<String>,
    held_bases: Vec<Base>,
}

impl<'a> Ground<'a> {
    pub(super) fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &RebalanceOptions,
    ) -> Result<Self, RebalanceError> {
        let task = Task::new(mapping, topology, Goal::Rebalance(options.clone()))?;
        let Task { mapping, topology: rest, shares, goal, .. } = task;
        let Goal::Rebalance(named) = goal else { unreachable!("a goal stays what it is") };
        let judged = CheckOptions::new(options.rules).tolerance(options.tolerance).examples(0);
        let report = mapping.check(&rest, &judged);
        let mut loads = vec![0; rest.services().len()];
        for load in report.loads() {
            if let Some(service) = load.service() {
                loads[service.index()] = load.load();
            }
        }
        let states = states(topology, &named);
        let RebalanceOptions { rules, hold: held, hold_bases: held_bases, .. } = named;
        let caps = DomainCaps::new(&rest, rules, Some(&shares));
        Ok(Self {
            mapping,
            topology: rest,
            rules,
            caps,
            shares,
            report,
            loads,
            states,
            held,
            held_bases,
        })
    }

    /// The caps that bind around a service, coarsest level first.
    pub(super) fn caps(&self, service: ServiceIndex) -> impl Iterator<Item = (Level, u16)> {
        Level::ALL.into_iter().filter_map(move |level| {
            Some((level, self.caps.binding(level, self.topology.domain_at(level, service))?))
        })
    }

    pub(super) fn state(&self, service: ServiceIndex) -> ServiceState {
        self.states[service.index()]
    }

    pub(super) fn load(&self, service: ServiceIndex) -> u64 {
        self.loads[service.index()]
    }

    pub(super) fn band(&self, service: ServiceIndex) -> Band {
        self.shares.service_band(service)
    }

    /// The load of the domain of a level that has a service.
    pub(super) fn domain_load(&self, level: Level, service: ServiceIndex) -> &DomainLoad {
        &self.report.domain_loads(level)[self.topology.domain_at(level, service)]
    }

    /// Whether a service keeps its replicas, even if they break rules.
    pub(super) fn is_held_service(&self, name: &str) -> bool {
        has(&self.held, name)
    }

    pub(super) fn is_held(&self, base: Base) -> bool {
        self.held_bases.binary_search(&base).is_ok()
    }
}

/// Whether ascending names include this one.
fn has(names: &[String], name: &str) -> bool {
    names.binary_search_by(|other| other.as_str().cmp(name)).is_ok()
}

/// The state of every service. All names in the options must be addresses.
fn states(topology: &Topology, named: &RebalanceOptions) -> Vec<ServiceState> {
    let state = |service: &crate::cluster::Service| match service.address() {
        _ if !service.is_up() => ServiceState::Down,
        address if has(&named.drain, address) => ServiceState::Drained,
        _ if service.is_put_locked() => ServiceState::PutLocked,
        address if has(&named.hold, address) => ServiceState::Held,
        _ if !service.is_available() => ServiceState::Unavailable,
        _ => ServiceState::Open,
    };
    topology.services().iter().map(state).collect()
}
