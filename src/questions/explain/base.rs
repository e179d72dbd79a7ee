//! Explains why a base is on its services, and not on others.

use std::fmt;

use serde::{Serialize, Serializer};

use super::{Context, ServiceState};
use crate::cluster::{Base, Level, Location, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, least_up};
use crate::options::RebalanceOptions;
use crate::placement::{Band, FullDomain};
use crate::planner::RebalanceError;
use crate::util::{Shown, serialize_object};

/// Why a base is on its services, and not on others.
///
/// Made by [`PrefixMapping::explain_base`]. Prints a line for each service of the base, and one for
/// each other service. Serializes as an object with `base` (its 4-digit prefix), `quorum`, `up`,
/// `sound`, `replicas` and `alternatives`.
///
/// # Examples
///
/// ```
/// use meta0::questions::{Cost, Obstacle, ServiceState};
/// use meta0::{Base, Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// let service = |name: &str, place: &str| Service::new(name, place.parse().unwrap());
/// let topology = Topology::new([
///     service("a", "host1.d1"),
///     service("b", "host1.d2"),
///     service("c", "host2.d1"),
///     service("d", "host2.d2").with_score(0),
/// ])?;
/// // Each base has a replica on both hosts. `a` and `b` each hold half of those on host1.
/// let digits = Digits::try_from(1)?;
/// let rows = digits.bases().map(|base| (base, [["a", "c"], ["b", "c"]][base.index() % 2]));
/// let mapping = PrefixMapping::from_rows(digits, rows)?;
/// let options = RebalanceOptions::new(Rules::new(2)?.min_dist("2".parse()?));
///
/// let base = mapping.explain_base(&topology, Base::parse("0", digits)?, &options)?;
/// assert_eq!((base.up(), base.quorum(), base.is_sound()), (2, 2, true));
/// let [b, d] = base.alternatives() else { return Err("two services are not its own".into()) };
/// assert_eq!(b.to_string(), "b: at most 1 in host host1; at least 2 moves");
/// assert_eq!(d.obstacle(), Some(&Obstacle::Closed(ServiceState::Unavailable)));
///
/// // With a tolerance, `b` can hold one base more, and `a` one less.
/// let base = mapping.explain_base(&topology, base.base(), &options.tolerance("1/8".parse()?))?;
/// assert_eq!(base.alternatives()[0].cost(), &Cost::OneMove { instead_of: Some("a".to_owned()) });
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExplainedBase {
    base: Base,
    is_sound: bool,
    replicas: Vec<Replica>,
    alternatives: Vec<Alternative>,
}

impl ExplainedBase {
    /// The base.
    #[must_use]
    pub const fn base(&self) -> Base {
        self.base
    }

    /// The services of the base, ascending by name, each once.
    #[must_use]
    pub fn replicas(&self) -> &[Replica] {
        &self.replicas
    }

    /// The number of services that must be up for the base to work.
    #[must_use]
    pub fn quorum(&self) -> usize {
        self.replicas.len() / 2 + 1
    }

    /// The number of its services that are up.
    #[must_use]
    pub fn up(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.state().is_up()).count()
    }

    /// Whether the whole mapping is valid and balanced.
    ///
    /// If it is, what the alternatives say is exact. If not, a rebalance may move the base anyway.
    #[must_use]
    pub const fn is_sound(&self) -> bool {
        self.is_sound
    }

    /// All other services, in the order of location.
    #[must_use]
    pub fn alternatives(&self) -> &[Alternative] {
        &self.alternatives
    }
}

impl PrefixMapping {
    /// Explains why a base is on its services, and not on others.
    ///
    /// For each other service, the answer has the obstacle, or the number of moves that it would
    /// take.
    ///
    /// The options are those of the [rebalance](PrefixMapping::rebalance) in question. Their limits
    /// on moves are ignored. If the base has another number of digits than the mapping, it has no
    /// services.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance.
    pub fn explain_base(
        &self,
        topology: &Topology,
        base: Base,
        options: &RebalanceOptions,
    ) -> Result<ExplainedBase, RebalanceError> {
        let context = Context::new(self, topology, options)?;
        let mut names: Vec<_> = context.mapping.services_of(base).collect();
        names.dedup();
        let replicas: Vec<_> = names.into_iter().map(|name| Replica::new(&context, name)).collect();
        let own: Vec<_> = replicas.iter().filter_map(Replica::service).collect();
        let mut is_own = vec![false; topology.services().len()];
        let mut counts = Level::ALL.map(|level| vec![0; topology.domains(level).len()]);
        for &service in &own {
            is_own[service.index()] = true;
            for level in Level::ALL {
                counts[level.index()][topology.domain_at(level, service)] += 1;
            }
        }
        let is_held = context.is_held_base(base);
        let others = topology.by_location().iter().filter(|service| !is_own[service.index()]);
        let alternatives = others
            .map(|&service| Alternative::new(&context, is_held, &replicas, &counts, service))
            .collect();
        Ok(ExplainedBase { base, is_sound: context.report.is_clean(), replicas, alternatives })
    }
}

impl fmt::Display for ExplainedBase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (up, quorum) = (self.up(), self.quorum());
        writeln!(f, "base {:?}: {up} up, quorum {quorum}", self.base.to_string())?;
        self.replicas.iter().try_for_each(|replica| writeln!(f, "on {replica}"))?;
        self.alternatives.iter().try_for_each(|other| writeln!(f, "not on {other}"))
    }
}

impl Serialize for ExplainedBase {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize_object!(serializer, {
            base: self.base,
            quorum: self.quorum(),
            up: self.up(),
            sound: self.is_sound,
            replicas: self.replicas,
            alternatives: self.alternatives,
        })
    }
}

/// A service of a base.
///
/// Prints as `10.0.0.1:6001 (rack1.host1.disk1), available`. Serializes as an object with `addr`,
/// `location`, `state` and `held`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Replica {
    #[serde(rename = "addr")]
    name: String,
    location: Option<Location>,
    state: ServiceState,
    #[serde(rename = "held")]
    is_held: bool,
    #[serde(skip)]
    service: Option<ServiceIndex>,
}

impl Replica {
    fn new(context: &Context<'_>, name: &str) -> Self {
        let service = context.topology.find(name);
        let location = service.map(|service| context.topology.at(service).location().clone());
        let state = service.map_or(ServiceState::Unknown, |service| context.state(service));
        let is_held = context.is_held_service(name);
        Self { name: name.to_owned(), location, state, is_held, service }
    }

    /// The address of the service, or its name in the mapping if the topology lacks it.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The location of the service. `None` if the topology lacks it.
    #[must_use]
    pub const fn location(&self) -> Option<&Location> {
        self.location.as_ref()
    }

    /// The state of the service.
    #[must_use]
    pub const fn state(&self) -> ServiceState {
        self.state
    }

    /// Whether the service keeps the base even if this breaks rules, because the options hold it or
    /// because it is put-locked.
    #[must_use]
    pub const fn is_held(&self) -> bool {
        self.is_held
    }

    /// The service in the topology. `None` if the topology lacks it.
    #[must_use]
    pub const fn service(&self) -> Option<ServiceIndex> {
        self.service
    }
}

impl fmt::Display for Replica {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", Shown(&self.name))?;
        if let Some(location) = &self.location {
            write!(f, " ({})", Shown(&location.to_string()))?;
        }
        write!(f, ", {}", self.state)?;
        if self.is_held && !self.state.is_up() { f.write_str(", held") } else { Ok(()) }
    }
}

/// A service that a base is not on, with the reason, and the number of moves that it would take.
///
/// Prints as `10.0.0.2:6001: at most 1 in host host1; 1 move, from 10.0.0.1:6001`. Serializes as an
/// object with `addr`, `location`, `obstacle` and `cost`.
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

impl Alternative {
    /// Explains why a base with these replicas is not on a service. `counts` has the number of its
    /// replicas in each domain of each level.
    fn new(
        context: &Context<'_>,
        is_held: bool,
        replicas: &[Replica],
        counts: &[Vec<u16>; 4],
        service: ServiceIndex,
    ) -> Self {
        let listed = context.topology.at(service);
        let (obstacle, cost) = match context.state(service) {
            ServiceState::Open if is_held => (Some(Obstacle::BaseHeld), Cost::Never),
            ServiceState::Open => try_exchanges(context, replicas, counts, service),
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

/// Tries to move each replica of the base to a service that can get new replicas.
fn try_exchanges(
    context: &Context<'_>,
    replicas: &[Replica],
    counts: &[Vec<u16>; 4],
    service: ServiceIndex,
) -> (Option<Obstacle>, Cost) {
    let wanted = wanted_replicas(context, replicas);
    if replicas.iter().filter(|replica| replica.is_held()).count() >= wanted {
        return (Some(Obstacle::ReplicasHeld), Cost::Never);
    }
    let domain_at = |level| context.topology.domain_at(level, service);
    let caps = context.caps(service);
    let full = caps.filter(|&(level, cap)| counts[level.index()][domain_at(level)] >= cap);
    let full = full.min_by_key(|&(_, cap)| cap).map(|(level, cap)| {
        let name = context.topology.domains(level)[domain_at(level)].name().to_owned();
        Obstacle::Full(FullDomain { level, name, cap })
    });
    let full = full.or((replicas.len() > wanted).then_some(Obstacle::Excess));
    let fits = |from: Option<&Replica>| fits(context, counts, service, from);
    let one_move = if replicas.len() < wanted {
        fits(None).then_some(None)
    } else {
        let from = replicas.iter().find(|replica| !replica.is_held && fits(Some(replica)));
        from.map(|replica| Some(replica.name.clone()))
    };
    if let Some(instead_of) = one_move {
        return (full, Cost::OneMove { instead_of });
    }
    let is_at_end = context.load(service) >= context.band(service).ceil;
    let load_obstacle = if is_at_end { Obstacle::AtBandEnd } else { Obstacle::Unbalances };
    (full.or(Some(load_obstacle)), Cost::TwoMovesOrMore)
}

/// The number of replicas that the base has after a rebalance. It can be more than the rules want
/// if held services are down, since these don't displace replicas that are up.
fn wanted_replicas(context: &Context<'_>, replicas: &[Replica]) -> usize {
    let most = usize::from(context.rules.replicas());
    let count = |has: fn(&&Replica) -> bool| replicas.iter().filter(has).count();
    let up = count(|it| it.state().is_up());
    let held = count(|it| it.is_held());
    let held_up = count(|it| it.is_held() && it.state().is_up());
    let least_up = least_up(replicas.len(), up, held - held_up, most);
    held + least_up.saturating_sub(held_up).max(most.saturating_sub(held))
}

/// Whether the replica `from` can move to the service `to`, or a new one be added there. No domain
/// of `to` may exceed its cap, and no load may get further from its band.
fn fits(
    context: &Context<'_>,
    counts: &[Vec<u16>; 4],
    to: ServiceIndex,
    from: Option<&Replica>,
) -> bool {
    let from = from.and_then(Replica::service);
    // Replicas on an unavailable service are not part of the load of its domains.
    let counted = from.filter(|&from| context.topology.at(from).is_available());
    let may =
        |service, may: fn(u64, Band) -> bool| may(context.load(service), context.band(service));
    let domain_may = |level, service, may: fn(u64, Band) -> bool| {
        let domain = context.domain_load(level, service);
        domain.band().is_none_or(|band| may(domain.load(), band))
    };
    let is_full = |(level, cap): (Level, u16)| {
        let domain = context.topology.domain_at(level, to);
        let leaves = from.is_some_and(|from| context.topology.domain_at(level, from) == domain);
        counts[level.index()][domain] - u16::from(leaves) >= cap
    };
    !context.caps(to).any(is_full)
        && may(to, may_gain)
        && counted.is_none_or(|from| may(from, may_lose))
        && Level::ALL.into_iter().all(|level| {
            let domain = context.topology.domain_at(level, to);
            let is_inside = |from| context.topology.domain_at(level, from) == domain;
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
