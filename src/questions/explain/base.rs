//! Explains why a base is on its services, and not on others.

use std::fmt;

use serde::{Serialize, Serializer};

use super::alternative::Alternative;
use super::ground::Ground;
use super::replica::Replica;
use crate::cluster::{Base, Level, Topology};
use crate::mapping::PrefixMapping;
use crate::planner::RebalanceError;
use crate::proof::RebalanceOptions;
use crate::util::serialize_object;

/// Why a base is on its services, and not on others.
///
/// Made by [`PrefixMapping::explain_base`]. Prints a line for each service of the base, and one for
/// each other service. Serializes as an object with `base` (its 4-digit prefix), `quorum`, `up`,
/// `sound`, `replicas` and `alternatives`.
///
/// # Examples
///
/// ```
/// use meta0::{
///     Base, Cost, Digits, Obstacle, PrefixMapping, RebalanceOptions, Rules, Service, ServiceState,
///     Topology,
/// };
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
    /// Takes a check and `O(services * replicas)`. Besides the answer, it allocates at most 400
    /// bytes for each service, and 4 KiB.
    ///
    /// # Errors
    ///
    /// The errors of a rebalance.
    ///
    /// [`ExplainedBase`] has an example.
    pub fn explain_base(
        &self,
        topology: &Topology,
        base: Base,
        options: &RebalanceOptions,
    ) -> Result<ExplainedBase, RebalanceError> {
        let ground = Ground::new(self, topology, options)?;
        let mut names: Vec<_> = ground.mapping.services_of(base).collect();
        names.dedup();
        let replicas: Vec<_> = names.into_iter().map(|name| Replica::new(&ground, name)).collect();
        let own: Vec<_> = replicas.iter().filter_map(Replica::service).collect();
        let mut is_own = vec![false; topology.services().len()];
        let mut counts = Level::ALL.map(|level| vec![0; topology.domains(level).len()]);
        for &service in &own {
            is_own[service.index()] = true;
            for level in Level::ALL {
                counts[level.index()][topology.domain_at(level, service)] += 1;
            }
        }
        let is_held = ground.is_held(base);
        let others = topology.by_location().iter().filter(|service| !is_own[service.index()]);
        let alternatives = others
            .map(|&service| Alternative::new(&ground, is_held, &replicas, &counts, service))
            .collect();
        Ok(ExplainedBase { base, is_sound: ground.report.is_clean(), replicas, alternatives })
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
