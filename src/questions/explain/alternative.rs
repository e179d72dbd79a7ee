//! Explains why a base is not on a service, and how many moves it would take to put it there.

use std::fmt;

use serde::Serialize;

use super::replica::Replica;
use super::{Context, LevelCap, ServiceState};
use crate::cluster::{Base, Level, Location, ServiceIndex};
use crate::mapping::least_up;
use crate::placement::{Band, FullDomain};
use crate::util::Shown;

/// A service that a base is not on, with the reason, and the number of moves that it would take.
///
/// Prints as `10.0.0.2:6001: at most 1 in host host1; 1 move, from 10.0.0.1:6001`. Serializes as an
/// object with `addr`, `location`, `obstacle` and `cost`. The index of the service is left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Alternative {
    /// The service in the topology.
    #[serde(skip)]
    pub service: ServiceIndex,
    /// The address of the service.
    #[serde(rename = "addr")]
    pub address: String,
    /// The location of the service.
    pub location: Location,
    /// The reason why the base is not on the service. `None` if it could be there as well.
    pub obstacle: Option<Obstacle>,
    /// The number of moves that it would take.
    pub cost: Cost,
}

/// The reason why a base is not on a service.
///
/// Serializes as `{"closed": STATE}`, `"base_held"`, `"replicas_held"`,
/// `{"full": {"level", "name", "cap"}}`, `"excess"`, `"at_band_end"` or `"unbalances"`.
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

/// Tries a base on other services, without changing the mapping.
pub(super) struct Trial<'a> {
    context: &'a Context<'a>,
    replicas: &'a [Replica],
    is_base_held: bool,
    /// The number of replicas of the base in each domain of each level.
    counts: [Vec<u16>; 4],
}

/// The result of a trial on one service.
struct Finding {
    obstacle: Option<Obstacle>,
    cost: Cost,
}

impl Finding {
    const fn never(obstacle: Obstacle) -> Self {
        Self { obstacle: Some(obstacle), cost: Cost::Never }
    }
}

impl<'a> Trial<'a> {
    pub(super) fn new(context: &'a Context<'a>, base: Base, replicas: &'a [Replica]) -> Self {
        let topology = &context.topology;
        let mut counts = Level::ALL.map(|level| vec![0; topology.domains(level).len()]);
        for service in replicas.iter().filter_map(|replica| replica.service) {
            for level in Level::ALL {
                counts[level.index()][topology.domain_at(level, service)] += 1;
            }
        }
        Self { context, replicas, is_base_held: context.is_held_base(base), counts }
    }

    /// Explains why the base is not on a service.
    pub(super) fn alternative(&self, service: ServiceIndex) -> Alternative {
        let Finding { obstacle, cost } = match self.context.state(service) {
            ServiceState::Open if self.is_base_held => Finding::never(Obstacle::BaseHeld),
            ServiceState::Open => self.try_exchanges(service),
            state => Finding::never(Obstacle::Closed(state)),
        };
        let listed = self.context.topology.at(service);
        let address = listed.address().to_owned();
        let location = listed.location().clone();
        Alternative { service, address, location, obstacle, cost }
    }

    /// Tries to move each replica of the base to a service that can get new replicas.
    fn try_exchanges(&self, to: ServiceIndex) -> Finding {
        let wanted = self.wanted_replicas();
        if self.count_replicas(|replica| replica.is_held) >= wanted {
            return Finding::never(Obstacle::ReplicasHeld);
        }

        let rule_obstacle = match self.full_domain(to) {
            Some(domain) => Some(Obstacle::Full(domain)),
            None if self.replicas.len() > wanted => Some(Obstacle::Excess),
            None => None,
        };
        // A full domain doesn't rule out one move: the replica can come from within this domain.
        if let Some(cost) = self.single_move(to, wanted) {
            return Finding { obstacle: rule_obstacle, cost };
        }

        let has_room = may_gain(self.context.load(to), self.context.band(to));
        let load_obstacle = if has_room { Obstacle::Unbalances } else { Obstacle::AtBandEnd };
        let obstacle = rule_obstacle.unwrap_or(load_obstacle);
        Finding { obstacle: Some(obstacle), cost: Cost::TwoMovesOrMore }
    }

    /// The number of replicas that the base has after a rebalance. It can be more than the rules
    /// want if held services are down, since these don't displace replicas that are up.
    fn wanted_replicas(&self) -> usize {
        let by_rules = usize::from(self.context.rules.replicas());
        let up = self.count_replicas(|replica| replica.state.is_up());
        let held = self.count_replicas(|replica| replica.is_held);
        let held_up = self.count_replicas(|replica| replica.is_held && replica.state.is_up());
        let min_up = least_up(self.replicas.len(), up, held - held_up, by_rules);

        // The held replicas stay. The others make up for what these lack.
        let lacking_up = min_up.saturating_sub(held_up);
        let lacking = by_rules.saturating_sub(held);
        held + lacking_up.max(lacking)
    }

    fn count_replicas(&self, matches: impl Fn(&Replica) -> bool) -> usize {
        self.replicas.iter().filter(|replica| matches(replica)).count()
    }

    /// The number of replicas of the base in the domain of a service, at a level.
    fn replicas_around(&self, level: Level, service: ServiceIndex) -> u16 {
        self.counts[level.index()][self.context.topology.domain_at(level, service)]
    }

    /// The domain of [`Obstacle::Full`], if a domain around the service is at its cap.
    fn full_domain(&self, service: ServiceIndex) -> Option<FullDomain> {
        let is_reached = |limit: &LevelCap| self.replicas_around(limit.level, service) >= limit.cap;
        let reached = self.context.caps(service).filter(is_reached);
        let LevelCap { level, cap } = reached.min_by_key(|limit| limit.cap)?;

        let topology = &self.context.topology;
        let domain = &topology.domains(level)[topology.domain_at(level, service)];
        Some(FullDomain { level, name: domain.name().to_owned(), cap })
    }

    /// The first single move that puts the base on a service, if there is one.
    fn single_move(&self, to: ServiceIndex, wanted: usize) -> Option<Cost> {
        if self.replicas.len() < wanted {
            return self.fits(None, to).then_some(Cost::OneMove { instead_of: None });
        }
        let mut movable = self.replicas.iter().filter(|replica| !replica.is_held);
        let leaving = movable.find(|replica| self.fits(replica.service, to))?;
        Some(Cost::OneMove { instead_of: Some(leaving.name.clone()) })
    }

    /// Whether a replica can move between two services. `from` is `None` for a new replica, and for
    /// one on an unknown service.
    fn fits(&self, from: Option<ServiceIndex>, to: ServiceIndex) -> bool {
        self.keeps_caps(from, to) && self.keeps_bands(from, to)
    }

    /// Whether no domain around `to` exceeds its cap after the move.
    fn keeps_caps(&self, from: Option<ServiceIndex>, to: ServiceIndex) -> bool {
        self.context.caps(to).all(|LevelCap { level, cap }| {
            let mut other_replicas = self.replicas_around(level, to);
            if self.is_within_domain(level, from, to) {
                other_replicas -= 1;
            }
            other_replicas < cap
        })
    }

    /// Whether the move takes no load of a service or domain further from its band.
    fn keeps_bands(&self, from: Option<ServiceIndex>, to: ServiceIndex) -> bool {
        let context = self.context;
        // Replicas on an unavailable service are not part of the load of its domains.
        let from = from.filter(|&from| context.topology.at(from).is_available());

        if !may_gain(context.load(to), context.band(to)) {
            return false;
        }
        if from.is_some_and(|from| !may_lose(context.load(from), context.band(from))) {
            return false;
        }
        Level::ALL.into_iter().all(|level| self.keeps_domain_bands(level, from, to))
    }

    /// Whether the move takes no load of a domain of this level further from its band.
    fn keeps_domain_bands(
        &self,
        level: Level,
        from: Option<ServiceIndex>,
        to: ServiceIndex,
    ) -> bool {
        if self.is_within_domain(level, from, to) {
            return true;
        }
        let receiver = self.context.domain_load(level, to);
        if receiver.band.is_some_and(|band| !may_gain(receiver.load, band)) {
            return false;
        }
        let Some(from) = from else { return true };
        let giver = self.context.domain_load(level, from);
        giver.band.is_none_or(|band| may_lose(giver.load, band))
    }

    /// Whether a move begins and ends in the same domain of a level.
    fn is_within_domain(&self, level: Level, from: Option<ServiceIndex>, to: ServiceIndex) -> bool {
        let domain_of = |service| self.context.topology.domain_at(level, service);
        from.is_some_and(|from| domain_of(from) == domain_of(to))
    }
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
            Self::AtBandEnd => f.write_str("it has its share already"),
            Self::Unbalances => f.write_str("the move would make other loads uneven"),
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
