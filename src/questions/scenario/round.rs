//! The events and plans of one round.

use std::collections::BTreeMap;
use std::num::NonZeroU16;

use crate::cluster::{Location, Rules, Service};

/// The events and plans of a round of a [`Scenario`](super::Scenario).
///
/// The order of the calls doesn't matter for events: rules change first, then services join,
/// return, fail and are drained. The plans come last, in the order of their calls. Services are
/// named by address, by ID, or by a location that stands for all its services.
#[must_use]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Round {
    pub(super) rules: Option<Rules>,
    /// New caps of single domains. The others stay, unless the round takes them back.
    pub(super) caps: BTreeMap<Box<str>, NonZeroU16>,
    pub(super) takes_caps_back: bool,
    pub(super) joins: Vec<Service>,
    pub(super) imagined: Vec<Location>,
    pub(super) returns: Vec<String>,
    pub(super) losses: Vec<String>,
    pub(super) drains: Vec<String>,
    pub(super) operations: Vec<Operation>,
}

/// A plan to make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Operation {
    Rebalance { max_moves: Option<usize> },
    Replace { old: String, new: String },
    Decommission { services: Vec<String> },
}

impl Operation {
    /// The services that stay drained after this operation.
    pub(super) fn emptied(&self) -> &[String] {
        match self {
            Self::Rebalance { .. } => &[],
            Self::Replace { old, .. } => std::slice::from_ref(old),
            Self::Decommission { services } => services,
        }
    }
}

impl Round {
    /// Creates a round without events.
    pub fn new() -> Self {
        Self::default()
    }

    /// Changes the rules, from this round on.
    pub const fn rules(mut self, rules: Rules) -> Self {
        self.rules = Some(rules);
        self
    }

    /// Adds services to the cluster.
    #[expect(clippy::should_implement_trait, reason = "a round and services are no sum")]
    pub fn add(mut self, services: impl IntoIterator<Item = Service>) -> Self {
        self.joins.extend(services);
        self
    }

    /// Adds planned services, one at each location, as
    /// [`Topology::imagine`](crate::Topology::imagine) does.
    pub fn imagine(mut self, locations: impl IntoIterator<Item = Location>) -> Self {
        self.imagined.extend(locations);
        self
    }

    /// Lets services return. Lost services are up again with their data, and drained services can
    /// get replicas again, also those with score 0.
    pub fn bring_back(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.returns.extend(owned(services));
        self
    }

    /// Lets services fail. They are down, so nothing can be copied from them.
    pub fn lose(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.losses.extend(owned(services));
        self
    }

    /// Drains services, from this round on. The next rebalance empties them.
    pub fn drain(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        self.drains.extend(owned(services));
        self
    }

    /// Rebalances the mapping.
    ///
    /// As on a real namespace, a base without a quorum stays as it is, unless one new replica restores
    /// the quorum. So it can keep extra replicas.
    pub fn rebalance(mut self) -> Self {
        self.operations.push(Operation::Rebalance { max_moves: None });
        self
    }

    /// Rebalances the mapping with a maximum number of moves.
    pub fn rebalance_by(mut self, max_moves: usize) -> Self {
        self.operations.push(Operation::Rebalance { max_moves: Some(max_moves) });
        self
    }

    /// Replaces services by others, as [`replace`](crate::PrefixMapping::replace)
    /// does.
    pub fn replace(mut self, old: impl Into<String>, new: impl Into<String>) -> Self {
        self.operations.push(Operation::Replace { old: old.into(), new: new.into() });
        self
    }

    /// Takes all bases off services, as
    /// [`PrefixMapping::decommission`](crate::PrefixMapping::decommission) does.
    pub fn decommission(mut self, services: impl IntoIterator<Item: AsRef<str>>) -> Self {
        let services = owned(services).collect();
        self.operations.push(Operation::Decommission { services });
        self
    }

    /// The same round without its plans. After an error, it shows the effects of the events alone.
    ///
    /// Services that a plan would have emptied are drained, so the next rebalance empties them.
    pub fn without_plans(mut self) -> Self {
        for operation in self.operations.drain(..) {
            self.drains.extend_from_slice(operation.emptied());
        }
        self
    }
}

pub(super) fn owned(names: impl IntoIterator<Item: AsRef<str>>) -> impl Iterator<Item = String> {
    names.into_iter().map(|name| name.as_ref().to_owned())
}
