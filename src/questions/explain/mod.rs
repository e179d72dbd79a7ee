//! Explains why a base is on its services, and why a service or domain has its load.
//!
//! # The problem
//!
//! Why is this base not on the new host? Why does this host have twice the load of that one? The
//! planner can only answer that the whole mapping is the best possible, which doesn't help an
//! operator.
//!
//! # The method
//!
//! - **A base** ([`base`], [`alternative`]). Why is it not on some service? The service may get no
//!   new replicas, or one of its domains may already have as many replicas of the base as the rules
//!   allow. Otherwise, the loads are the reason. So each replica of the base is moved to the
//!   service as a trial, and the loads are compared with their bands.
//! - **A load** ([`load`], [`share`]). Shares are computed by water filling. The
//!   shares of the other services show what happened: a service that gets less than another is in a
//!   full domain.
//!
//! Nothing here makes plans. The planner's task says which services are held or drained, so that
//! names mean the same here as in a plan.
//!
//! # Why "one move" and "at least two moves" are exact
//!
//! Let the mapping be valid and balanced. Suppose that a plan of one move leads to another valid
//! and balanced mapping, in which the base is on the service. All other bases keep their services.
//! The base loses one service, since it has as many as before. So the plan is one of the exchanges
//! that are tried. An exchange is accepted if no cap is exceeded and every load stays in its band.
//! This is the case exactly when the mapping after it is valid and balanced. So the plan exists if
//! and only if some exchange is accepted. If none is accepted, the answer is only a lower bound: at
//! least two moves.
//!
//! If the mapping is not valid and balanced, an exchange is accepted if it moves no load further
//! from its band.

mod alternative;
mod base;
mod load;
mod replica;
mod share;

pub use alternative::{Alternative, Cost, Obstacle};
pub use base::ExplainedBase;
pub use load::{ExplainedLoad, Partner};
pub use replica::Replica;
pub use share::Portion;

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::check::{CheckOptions, CheckReport, DomainLoad};
use crate::cluster::{Base, Level, Ratio, Rules, Service, ServiceIndex, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::placement::{Band, Bounds, DomainCaps, Shares};
use crate::planner::{RebalanceError, Task};
use crate::proof::Goal;
use crate::util::{WordError, read_word};

/// The state of a service, as a rebalance sees it.
///
/// Prints as words, such as `put-locked`. With serde, it is written with `_`, such as `put_locked`,
/// and `Open` is `open`, although it prints as `available`. [`str::parse`] reads both forms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ServiceState {
    /// The service keeps its replicas and can get new ones.
    Open,
    /// The service keeps its replicas and gets no new ones, because the options hold it.
    Held,
    /// The service is [closed](crate::Service::is_closed) by a put lock.
    PutLocked,
    /// The service is closed, because its disk is nearly full.
    Full,
    /// The service loses its replicas, because the options drain it.
    Drained,
    /// The service loses its replicas, because its score is 0 or less.
    Unavailable,
    /// The service is down.
    Down,
    /// The mapping names the service, but the topology lacks it.
    Unknown,
}

impl ServiceState {
    /// All states.
    pub const ALL: &[Self] = &[
        Self::Open,
        Self::Held,
        Self::PutLocked,
        Self::Full,
        Self::Drained,
        Self::Unavailable,
        Self::Down,
        Self::Unknown,
    ];

    /// Whether a base can be copied from the service.
    #[must_use]
    pub const fn is_up(self) -> bool {
        !matches!(self, Self::Down | Self::Unknown)
    }
}

impl fmt::Display for ServiceState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Open => "available",
            Self::Held => "held",
            Self::PutLocked => "put-locked",
            Self::Full => "full",
            Self::Drained => "drained",
            Self::Unavailable => "unavailable",
            Self::Down => "down",
            Self::Unknown => "unknown",
        })
    }
}

impl FromStr for ServiceState {
    type Err = WordError;

    fn from_str(text: &str) -> Result<Self, WordError> {
        if text == "open" { Ok(Self::Open) } else { read_word(text, Self::ALL) }
    }
}

/// A mapping and its cluster, as a rebalance sees them.
struct Context<'a> {
    /// The mapping, which names known services by their addresses.
    mapping: Cow<'a, PrefixMapping>,
    /// The topology, with the drained services unavailable.
    topology: Cow<'a, Topology>,
    rules: Rules,
    /// The options, in which all names are resolved and ascend.
    options: RebalanceOptions,
    caps: DomainCaps,
    shares: Shares,
    report: CheckReport,
    /// The load of every service of the topology.
    loads: Vec<u64>,
    /// The state of every service of the topology.
    states: Vec<ServiceState>,
}

/// The maximum number of replicas of a base in the domain of a service at one level.
#[derive(Clone, Copy)]
struct LevelCap {
    level: Level,
    cap: u16,
}

impl<'a> Context<'a> {
    fn new(
        mapping: &'a PrefixMapping,
        topology: &'a Topology,
        options: &RebalanceOptions,
    ) -> Result<Self, RebalanceError> {
        let goal = Goal::Rebalance(mapping.options_of_plan(topology, options)?);
        let task = Task::repairing(mapping, topology, &goal)?;
        // A repair that lacks room holds services and bases which the caller hasn't held.
        let given = task.lack_of_room.as_ref().map_or(&task.goal, |lack| &lack.goal).clone();
        let Task {
            mapping,
            topology: drained,
            bounds: Bounds { rules, shares, caps, .. },
            goal,
            ..
        } = task;
        let (Goal::Rebalance(planned), Goal::Rebalance(options)) = (goal, given) else {
            unreachable!("the goal is a rebalance")
        };

        let check_options =
            CheckOptions::new(planned.rules).tolerance(planned.tolerance).examples(0);
        let report = mapping.check_with_holds(&drained, &check_options, &planned.hold);
        let mut loads = vec![0; drained.services().len()];
        for load in report.loads() {
            if let Some(service) = load.service {
                loads[service.index()] = load.load;
            }
        }

        // In the task's topology, a drained service looks like any unavailable one.
        let states =
            topology.services().iter().map(|service| state_of(service, &options)).collect();
        let rules = rules.hard();
        Ok(Self { mapping, topology: drained, rules, options, caps, shares, report, loads, states })
    }

    /// The caps of the domains that contain a service, coarsest level first. Caps that follow from
    /// other rules are left out.
    fn caps(&self, service: ServiceIndex) -> impl Iterator<Item = LevelCap> {
        Level::ALL.into_iter().filter_map(move |level| {
            let domain = self.topology.domain_at(level, service);
            let cap = self.caps.binding(level, domain)?;
            Some(LevelCap { level, cap })
        })
    }

    fn state(&self, service: ServiceIndex) -> ServiceState {
        self.states[service.index()]
    }

    fn load(&self, service: ServiceIndex) -> u64 {
        self.loads[service.index()]
    }

    fn band(&self, service: ServiceIndex) -> Band {
        self.shares.service_band(service)
    }

    fn share(&self, service: ServiceIndex) -> Ratio {
        self.shares.services()[service.index()]
    }

    /// Whether a service gets a part of the replicas that are divided. A held one keeps its load.
    fn takes_part(&self, service: ServiceIndex) -> bool {
        self.topology.at(service).is_available() && !self.shares.is_held(service)
    }

    /// The share of the domain that contains a service, at a level, with its held replicas.
    fn domain_share(&self, level: Level, service: ServiceIndex) -> Ratio {
        self.shares.domains_with_absent(level)[self.topology.domain_at(level, service)]
    }

    /// The load of the domain that contains a service, at a level.
    fn domain_load(&self, level: Level, service: ServiceIndex) -> &DomainLoad {
        &self.report.domain_loads(level)[self.topology.domain_at(level, service)]
    }

    /// Whether a service keeps its replicas, even if they break rules.
    fn is_held_service(&self, name: &str) -> bool {
        contains(&self.options.hold, name)
    }

    fn is_held_base(&self, base: Base) -> bool {
        self.options.hold_bases.binary_search(&base).is_ok()
    }
}

/// Whether ascending names include this one.
fn contains(names: &[String], name: &str) -> bool {
    names.binary_search_by(|other| other.as_str().cmp(name)).is_ok()
}

/// The state of a service. All names in the options must be addresses.
fn state_of(service: &Service, options: &RebalanceOptions) -> ServiceState {
    if !service.is_up() {
        ServiceState::Down
    } else if contains(&options.drain, service.address()) {
        ServiceState::Drained
    } else if contains(&options.hold, service.address()) {
        ServiceState::Held
    } else if service.is_put_locked() {
        ServiceState::PutLocked
    } else if service.is_closed() {
        ServiceState::Full
    } else if service.is_available() {
        ServiceState::Open
    } else {
        ServiceState::Unavailable
    }
}
