//! Explains why a base is on its services, and not on others.

use std::fmt;

use serde::{Serialize, Serializer};

use super::Context;
use super::alternative::{Alternative, Trial};
use super::replica::Replica;
use crate::cluster::{Base, Topology};
use crate::mapping::PrefixMapping;
use crate::options::RebalanceOptions;
use crate::planner::RebalanceError;
use crate::util::{Brief, debug_struct, serialize_object};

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
/// assert_eq!((base.up(), base.quorum(), base.is_sound), (2, 2, true));
/// let [b, d] = &base.alternatives[..] else { panic!("two services are not its own") };
/// assert_eq!(b.to_string(), "b: at most 1 in host host1; at least 2 moves");
/// assert_eq!(d.obstacle, Some(Obstacle::Closed(ServiceState::Unavailable)));
///
/// // With a tolerance, `b` can hold one base more, and `a` one less.
/// let base = mapping.explain_base(&topology, base.base, &options.tolerance("1/8".parse()?))?;
/// assert_eq!(base.alternatives[0].cost, Cost::OneMove { instead_of: Some("a".to_owned()) });
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExplainedBase {
    /// The base.
    pub base: Base,
    /// Whether the whole mapping is valid and balanced.
    ///
    /// If it is, what the alternatives say is exact. If not, a rebalance may move the base anyway.
    pub is_sound: bool,
    /// The services of the base, ascending by name, each once.
    pub replicas: Vec<Replica>,
    /// All other services, in the order of location.
    pub alternatives: Vec<Alternative>,
}

impl fmt::Debug for ExplainedBase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => ExplainedBase {
            base, is_sound, replicas, alternatives: Brief(alternatives),
        }}
    }
}

impl ExplainedBase {
    /// The number of services that must be up for the base to work.
    #[must_use]
    pub fn quorum(&self) -> usize {
        self.replicas.len() / 2 + 1
    }

    /// The number of its services that are up.
    #[must_use]
    pub fn up(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.state.is_up()).count()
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
    ///
    /// # Examples
    ///
    /// A base isn't on `s4`, and can't go there while this service is held:
    ///
    /// ```
    /// use meta0::questions::{Obstacle, ServiceState};
    #[doc = crate::util::example!(hosts)]
    ///
    /// let mapping = PrefixMapping::from_json(r#"{"0000": ["s1", "s2", "s3"]}"#, Digits::try_from(0)?)?;
    /// let base = Base::of("0000".parse()?, mapping.digits());
    /// let options = RebalanceOptions::new(Rules::new(3)?).hold(["s4"]);
    /// let explained = mapping.explain_base(&cluster, base, &options)?;
    /// let other = &explained.alternatives[0];
    /// assert_eq!(other.address, "s4");
    /// assert_eq!(other.obstacle, Some(Obstacle::Closed(ServiceState::Held)));
    /// # Ok::<(), meta0::AnyError>(())
    /// ```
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

        let mut has_base = vec![false; topology.services().len()];
        for service in replicas.iter().filter_map(|replica| replica.service) {
            has_base[service.index()] = true;
        }
        let trial = Trial::new(&context, base, &replicas);
        let others = topology.by_location().iter().filter(|service| !has_base[service.index()]);
        let alternatives = others.map(|&service| trial.alternative(service)).collect();

        Ok(ExplainedBase { base, is_sound: context.report.is_clean(), replicas, alternatives })
    }
}

impl fmt::Display for ExplainedBase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let base = self.base.to_string();
        writeln!(f, "base {base:?}: {} up, quorum {}", self.up(), self.quorum())?;
        for replica in &self.replicas {
            writeln!(f, "on {replica}")?;
        }
        for alternative in &self.alternatives {
            writeln!(f, "not on {alternative}")?;
        }
        Ok(())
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
