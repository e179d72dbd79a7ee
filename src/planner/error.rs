//! The reasons why there is no plan.

use std::fmt;

use crate::cluster::{Base, Digits, unknown_names};
use crate::mapping::write_other_digits;
use crate::placement::Unsatisfiable;
use crate::util::{Limit, Shown, plural};

/// The reason why there is no plan.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, PrefixMapping, RebalanceError, RebalanceOptions, Rules, Service, Topology};
///
/// let topology = Topology::new([Service::new("a", "h1.d1".parse()?)])?;
/// let mapping = PrefixMapping::new(Digits::try_from(1)?);
/// let options = RebalanceOptions::new(Rules::new(1)?).drain(["b"]);
/// let refused = mapping.rebalance(&topology, &options).unwrap_err();
/// assert_eq!(refused, RebalanceError::UnknownService { service: "b".to_owned() });
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RebalanceError {
    /// The topology can't satisfy the rules. The field has the proof.
    #[error("{0}")]
    Unsatisfiable(Unsatisfiable),
    /// A service to drain or hold is neither in the topology nor in the mapping.
    #[error("{}", unknown_names(&[service]))]
    UnknownService {
        /// The name, as the caller gave it.
        service: String,
    },
    /// A name has two meanings: a service, or a name that only the mapping has, and a location of
    /// other services.
    #[error("{}", fmt::from_fn(|f| write_ambiguous(f, service, address.as_deref(), *located)))]
    AmbiguousService {
        /// The name.
        service: String,
        /// The address of the service with this address or ID; `None` if only the mapping has the
        /// name.
        address: Option<String>,
        /// The number of services at the location.
        located: usize,
    },
    /// A service is both held and drained.
    #[error("service {service} can't be both held and drained: choose one")]
    HeldAndDrained {
        /// The address of the service.
        service: String,
    },
    /// A held base has another number of digits than the mapping.
    #[error("{}", fmt::from_fn(|f| write_other_digits(f, *base, *digits)))]
    OtherDigits {
        /// The base.
        base: Base,
        /// The digits of the mapping.
        digits: Digits,
    },
    /// The mapping and the topology together have too many names.
    #[error("{}", fmt::from_fn(|f| write_too_many_names(f, *count)))]
    TooManyNames {
        /// The number of names.
        count: usize,
    },
    /// The plan would start dead bases empty. [`RebalanceOptions::dead`](crate::RebalanceOptions::dead)
    /// says what to do.
    #[error(
        "{} would start empty, since no replica is up (the first is {}): start the services, or set \
         the option `dead`",
        plural(*count, "base"), first.first_prefix()
    )]
    DeadBases {
        /// The number of these bases.
        count: usize,
        /// The first of them.
        first: Base,
    },
    /// The plan would place bases that the mapping lacks.
    /// [`RebalanceOptions::missing`](crate::RebalanceOptions::missing) says what to do.
    #[error(
        "{} that the mapping lacks would start empty (the first is {}): dump the mapping again, or \
         set the option `missing`",
        plural(*count, "base"), first.first_prefix()
    )]
    MissingBases {
        /// The number of these bases.
        count: usize,
        /// The first of them.
        first: Base,
    },
    /// The rules state no number of replicas, and most bases contradict the [default](crate::Rules).
    #[error("most bases have {}: state this number in the rules, or another one", plural(*replicas, "replica"))]
    OtherReplicas {
        /// The most frequent number.
        replicas: usize,
    },
}

/// Writes that a cluster and a mapping have too many names together.
pub(crate) fn write_too_many_names(f: &mut fmt::Formatter<'_>, count: usize) -> fmt::Result {
    write!(f, "{}: the cluster and the mapping have {count}", Limit::Services)
}

/// Writes both meanings of a name. The arguments are the fields of
/// [`RebalanceError::AmbiguousService`].
pub(crate) fn write_ambiguous(
    f: &mut fmt::Formatter<'_>,
    name: &str,
    service: Option<&str>,
    located: usize,
) -> fmt::Result {
    write!(f, "{name:?} is both ")?;
    match service {
        Some(address) => write!(f, "the service {}", Shown(address))?,
        None => f.write_str("a name that only the mapping has")?,
    }
    let services = if located == 1 { "service" } else { "services" };
    write!(
        f,
        " and a location of {located} {services}: name a service by its address, and a location \
         by its parts"
    )
}
