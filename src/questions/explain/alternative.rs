//! Explains why a base is not on a service, and how many moves this would take.
//!
//! Each exchange of one of the base's services for this one is tried. The parent module has the
//! proof.

use std::fmt;

use serde::Serialize;

use super::ground::Ground;
use super::replica::Replica;
use super::state::ServiceState;
use crate::cluster::{Level, Location, ServiceIndex};
use crate::mapping::least_up;
use crate::placement::{Band, FullDomain};
use crate::util::Shown;

/// A service that a base is not on, with the reason, and the number of moves that it would take.
///
/// Prints as `10.0.0.2:6001: at most 1 in host host1; 1 move, from 10.0.0.1:6001`. Serializes as an
/// object with `addr`, `location`, `obstacle` and `cost`. [`ExplainedBase`](crate::ExplainedBase)
/// has an example.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Alternative {
    #[serde(skip)]
    service: ServiceIndex,
    #[serde(rename = "addr")]
    address: String,
    location: Location,
    obstacle: Option<Obstacle>,
    cost: Cost,
}

/// The reason why a base is not on a service.
///
/// Serializes as `{"closed": STATE}`, `"base_held"`, `"replicas_held"`,
/// `{"full": {"level", "name", "cap"}}`, `"excess"`, `"at_band_end"` or `"unbalances"`.
/// [`ExplainedBase`](crate::ExplainedBase) has an example.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Obstacle {
    /// The service is in a state in which it gets no new replicas.
    Closed(ServiceState),
    /// The base is held, so its replicas stay where they are.
    BaseHeld,
    /// All replicas of the base are on held services.
    ReplicasHeld,
    /// A domain around the service has as many replicas of the base as the rules allow, or more. If
    /// there are several, this is the one with the smallest cap. Among equal caps, it is the
    /// coarsest.
    Full(FullDomain),
    /// The base has too many replicas. A rebalance removes some of them and adds no others.
    Excess,
    /// The load of the service is at the upper end of its band, or above it.
    AtBandEnd,
    /// The service has room, but each exchange would move another load out of its band: that of a
    /// domain around it, or of the service that loses the replica.
    Unbalances,
}

/// The number of moves that it takes to have a base on a service.
///
/// Serializes as `"never"`, `{"one_move": {"instead_of": ADDRESS}}` or `"two_moves_or_more"`.
/// [`ExplainedBase`](crate::ExplainedBase) has an example.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Cost {
    /// The base can't be on the service as long as the obstacle exists.
    Never,
    /// One move. After it, the base keeps the rules as before, and no load is further from its
    /// band.
    OneMove {
        /// The service that loses the replica. If several are possible, it is the first. `None` if
        /// the base lacks a replica.
        instead_of: Option<String>,
    },
    /// At least two moves. No single one is enough, so other replicas have to move as well.
    TwoMovesOrMore,
}

impl Alternative {
    /// Explains why a base with these replicas is not on a service. `counts` has the number of its
    /// replicas in each domain of each level.
    pub(super) fn new(
        ground: &Ground<'_>,
        is_held: bool,
        replicas: &[Replica],
        counts: &[Vec<u16>; 4],
        service: ServiceIndex,
    ) -> Self {
        let listed = ground.topology.at(service);
        let (obstacle, cost) = match ground.state(service) {
            ServiceState::Open if is_held => (Some(Obstacle::BaseHeld), Cost::Never),
            ServiceState::Open => weigh(ground, replicas, counts, service),
            state => (Some(Obstacle::Closed(state)), Cost::Never),
        };
        let (address, location) = (listed.address().to_owned(), listed.location().clone());
        Self { service, address, location, obstacle, cost }
    }

    /// The service in the topology.
    #[must_use]
    pub const fn service(&self) -> ServiceIndex {
        self.service
    }

    /// The address of the service.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The location of the service.
    #[must_use]
    pub const fn location(&self) -> &Location {
        &self.location
    }

    /// The reason why the base is not on the service. `None` if it could be there as well.
    #[must_use]
    pub const fn obstacle(&self) -> Option<&Obstacle> {
        self.obstacle.as_ref()
    }

    /// The number of moves that it would take.
    #[must_use]
    pub const fn cost(&self) -> &Cost {
        &self.cost
    }
}

/// Tries every exchange for a service that can get new replicas.
fn weigh(
    ground: &Ground<'_>,
    replicas: &[Replica],
    counts: &[Vec<u16>; 4],
    service: ServiceIndex,
) -> (Option<Obstacle>, Cost) {
    let wanted = wanted(ground, replicas);
    if replicas.iter().filter(|replica| replica.is_held()).count() >= wanted {
        return (Some(Obstacle::ReplicasHeld), Cost::Never);
    }
    let domain_at = |level| ground.topology.domain_at(level, service);
    let caps = ground.caps(service);
    let full = caps.filter(|&(level, cap)| counts[level.index()][domain_at(level)] >= cap);
    let full = full.min_by_key(|&(_, cap)| cap).map(|(level, cap)| {
        let name = ground.topology.domains(level)[domain_at(level)].name().to_owned();
        Obstacle::Full(FullDomain { level, name, cap })
    });
    let full = full.or((replicas.len() > wanted).then_some(Obstacle::Excess));
    let fits = |from: Option<&Replica>| fits(ground, counts, service, from);
    let one_move = if replicas.len() < wanted {
        fits(None).then_some(None)
    } else {
        let mut givers = replicas.iter().filter(|replica| !replica.is_held());
        givers.find(|giver| fits(Some(giver))).map(|giver| Some(giver.name().to_owned()))
    };
    if let Some(instead_of) = one_move {
        return (full, Cost::OneMove { instead_of });
    }
    let is_at_end = ground.load(service) >= ground.band(service).ceil;
    let of_loads = if is_at_end { Obstacle::AtBandEnd } else { Obstacle::Unbalances };
    (full.or(Some(of_loads)), Cost::TwoMovesOrMore)
}

/// The number of replicas that the base has after a rebalance. This is the number that the rules
/// want, or more if held services are down: no replica that is up is removed because of them.
fn wanted(ground: &Ground<'_>, replicas: &[Replica]) -> usize {
    let most = usize::from(ground.rules.replicas());
    let count = |has: fn(&&Replica) -> bool| replicas.iter().filter(has).count();
    let up = count(|it| it.state().is_up());
    let held = count(|it| it.is_held());
    let held_up = count(|it| it.is_held() && it.state().is_up());
    let least_up = least_up(replicas.len(), up, held - held_up, most);
    held + least_up.saturating_sub(held_up).max(most.saturating_sub(held))
}

/// Whether a base can have a service in place of another one, or in addition. No domain around it
/// may be over its cap then, and no load may be further from its band.
fn fits(
    ground: &Ground<'_>,
    counts: &[Vec<u16>; 4],
    to: ServiceIndex,
    from: Option<&Replica>,
) -> bool {
    let from = from.and_then(Replica::service);
    // Replicas on an unavailable service are not part of the load of its domains.
    let counted = from.filter(|&from| ground.topology.at(from).is_available());
    let may = |service, may: fn(u64, Band) -> bool| may(ground.load(service), ground.band(service));
    let domain_may = |level, service, may: fn(u64, Band) -> bool| {
        let domain = ground.domain_load(level, service);
        domain.band().is_none_or(|band| may(domain.load(), band))
    };
    let is_full = |(level, cap): (Level, u16)| {
        let domain = ground.topology.domain_at(level, to);
        let leaves = from.is_some_and(|from| ground.topology.domain_at(level, from) == domain);
        counts[level.index()][domain] - u16::from(leaves) >= cap
    };
    !ground.caps(to).any(is_full)
        && may(to, may_gain)
        && counted.is_none_or(|from| may(from, may_lose))
        && Level::ALL.into_iter().all(|level| {
            let domain = ground.topology.domain_at(level, to);
            let is_inside = |from| ground.topology.domain_at(level, from) == domain;
            counted.is_some_and(is_inside)
                || domain_may(level, to, may_gain)
                    && counted.is_none_or(|from| domain_may(level, from, may_lose))
        })
}

/// Whether one more replica takes a load no further from its band.
const fn may_gain(load: u64, band: Band) -> bool {
    load < band.ceil
}

/// Whether one replica less takes a load no further from its band.
const fn may_lose(load: u64, band: Band) -> bool {
    load > band.floor
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Closed(state) => state.fmt(f),
            Self::BaseHeld => f.write_str("the base is held"),
            Self::Full(domain) => write!(f, "at most {domain}"),
            Self::ReplicasHeld => f.write_str("all replicas of the base are held"),
            Self::Excess => f.write_str("the base has too many replicas"),
            Self::AtBandEnd => f.write_str("its band is full"),
            Self::Unbalances => f.write_str("another load would leave its band"),
        }
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Never => Ok(()),
            Self::OneMove { instead_of: None } => f.write_str("1 move"),
            Self::OneMove { instead_of: Some(name) } => {
                write!(f, "1 move, from {}", Shown(name))
            }
            Self::TwoMovesOrMore => f.write_str("at least 2 moves"),
        }
    }
}

impl fmt::Display for Alternative {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", Shown(&self.address))?;
        match (&self.obstacle, &self.cost) {
            (Some(obstacle), Cost::Never) => obstacle.fmt(f),
            (Some(obstacle), cost) => write!(f, "{obstacle}; {cost}"),
            (None, cost) => cost.fmt(f),
        }
    }
}
