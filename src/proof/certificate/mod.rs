//! Certificates: numbers from which anyone can compute a lower bound on the moves of every plan.
//!
//! Nothing here knows how plans are found. The numbers are taken as given, and everything else is
//! computed from the inputs.
//!
//! # The bound
//!
//! Let every service, every domain and the root have a number `p`. For any plan to the goal, let
//! `T(b)` be the services on which base `b` ends up, without its fixed replicas. Let `new` be 1 for
//! those that did not hold the base before, and 0 for the others. Let `m(x)` be the number of
//! replicas of all `T` that are at or below `x`. Adding and subtracting `p` along the path from
//! each service to the root gives
//!
//! ```text
//! cost = sum of new(b, s) over the pairs, and weight(x) * miss(x) over services and domains
//!      = sum over bases of  sum over s in T(b) of  new(b, s) - p(s)
//!      + sum over services and domains of  weight(x) * miss(x) + m(x) * (p(x) - p(parent of x))
//!      + all replicas placed * p(root)
//! ```
//!
//! The sum of each base is at least its minimum over all sets of services that the rules allow. The
//! term of each service and domain is at least its minimum over all its loads. So the sum of these
//! minima is a lower bound on the cost of every plan, *whatever* the numbers are. This is weak
//! duality. With the potentials of an optimal flow, the bound is the optimum.
//!
//! If nothing is held, every load ends up in its band. Then `miss` is 0, the minimum of a term is
//! at an end of the band, and the cost is the number of moves. If services or bases are held, and
//! in a decommission, loads may have to be outside their bands. Then the cost includes a price for
//! each replica outside a band. The bound, minus what a plan pays for such replicas, is a lower
//! bound on the moves of all plans whose loads are no further outside.
//!
//! The minimum of a base is found with a greedy choice ([`greed`]). For nearly all bases, a sum
//! gives the same result without it ([`savings`]). A plan does the following:
//!
//! - A rebalance moves replicas that are not held. Each base places as many replicas as it lacks
//!   beside the held ones. If these leave it no room, [`waiver`] finds its result.
//! - A decommission moves the replicas that leave. Each base places as many as leave it, but at
//!   most as many as it then lacks.

mod bound;
mod budget;
mod caps;
mod census;
mod format;
mod greed;
mod numbers;
mod outcome;
mod parts;
mod savings;
mod terms;
mod waiver;

#[cfg(test)]
mod tests;

pub use budget::Budget;

pub(crate) use self::numbers::Numbers;
pub(crate) use self::outcome::WrongResult;
pub(crate) use self::terms::Terms;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::cluster::{Base, Digits, Level, Topology};
use crate::mapping::PrefixMapping;
use crate::placement::{Shares, Unsatisfiable};
use crate::proof::goal::Goal;
use crate::util::Shown;

/// The cost of a replica outside the band of a service. `src/planner/flow/mod.rs` has the proof
/// that loads of services come before those of domains, and both before moves.
pub(crate) const SERVICE_WEIGHT: i64 = 1 << 40;

/// The cost of a replica outside the band of a domain.
pub(crate) const DOMAIN_WEIGHT: i64 = 1 << 20;

/// The largest absolute value of a number in a certificate, so that no sum overflows.
const MOST: i64 = 1 << 60;

/// Numbers for services, domains and the root, which prove a lower bound on the moves of every
/// plan.
///
/// A service is named by its address. A domain is named by its tokens down to its level, and
/// missing tokens are empty: a rack is `site.rack`, and a host without site and rack is `..host1`.
/// An absent number is 0. With serde, a certificate is `{"root": 0, "site": {}, "rack":
/// {"par1.r01": -1}, "host": {}, "volume": {}, "service": {"10.0.1.8:6112": 1}}`.
///
/// [`Certificate::lower_bound`] computes the bound. It is true whatever the numbers are: wrong
/// numbers only make it lower. [`guide::proof`](crate::guide::proof) shows why, and computes a bound
/// by hand.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, Goal, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
///
/// let cluster = |hosts: u8| {
///     let service = |n| Service::new(format!("s{n}"), format!("host{n}.d0").parse().unwrap());
///     Topology::new((1..=hosts).map(service))
/// };
/// let rules = Rules::new(3)?;
/// let mapping = PrefixMapping::bootstrap(
///     &cluster(9)?,
///     Digits::try_from(2)?,
///     &meta0::BootstrapOptions::new(rules),
/// )?;
/// let options = RebalanceOptions::new(rules);
/// let plan = mapping.rebalance(&cluster(12)?, &options)?;
///
/// let certificate = plan.certificate().ok_or("a rebalance has a certificate")?;
/// let bound = certificate.lower_bound(&mapping, &cluster(12)?, &Goal::Rebalance(options))?;
/// assert_eq!(bound, 192);
/// assert_eq!(plan.moves(), 192);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Certificate {
    #[serde(deserialize_with = "format::root")]
    root: i64,
    #[serde(deserialize_with = "format::named")]
    site: Named,
    #[serde(deserialize_with = "format::named")]
    rack: Named,
    #[serde(deserialize_with = "format::named")]
    host: Named,
    #[serde(deserialize_with = "format::named")]
    volume: Named,
    #[serde(deserialize_with = "format::named")]
    service: Named,
}

/// Numbers by name. None is 0.
type Named = BTreeMap<Box<str>, i64>;

impl Certificate {
    /// The number of the root.
    #[must_use]
    pub const fn root(&self) -> i64 {
        self.root
    }

    /// The domains of a level that have a number other than 0, with this number, ascending by name.
    #[must_use]
    pub fn domains(
        &self,
        level: Level,
    ) -> impl DoubleEndedIterator<Item = (&str, i64)> + ExactSizeIterator + Clone {
        let domains = [&self.site, &self.rack, &self.host, &self.volume][level.index()];
        domains.iter().map(|(name, number)| (&**name, *number))
    }

    /// The addresses of services that have a number other than 0, with this number, ascending.
    #[must_use]
    pub fn services(
        &self,
    ) -> impl DoubleEndedIterator<Item = (&str, i64)> + ExactSizeIterator + Clone {
        self.service.iter().map(|(address, number)| (&**address, *number))
    }

    /// The same certificate with another number for the root.
    ///
    /// # Errors
    ///
    /// [`CertificateError::TooLarge`] if the number is outside `-2^60..=2^60`.
    pub fn with_root(mut self, number: i64) -> Result<Self, CertificateError> {
        self.root = within(number)?;
        Ok(self)
    }

    /// The same certificate with another number for a domain.
    ///
    /// # Errors
    ///
    /// [`CertificateError::TooLarge`] if the number is outside `-2^60..=2^60`.
    pub fn with_domain(
        mut self,
        level: Level,
        name: &str,
        number: i64,
    ) -> Result<Self, CertificateError> {
        let domains = [&mut self.site, &mut self.rack, &mut self.host, &mut self.volume];
        set(domains[level.index()], name, number)?;
        Ok(self)
    }

    /// The same certificate with another number for a service.
    ///
    /// # Errors
    ///
    /// [`CertificateError::TooLarge`] if the number is outside `-2^60..=2^60`.
    pub fn with_service(mut self, address: &str, number: i64) -> Result<Self, CertificateError> {
        set(&mut self.service, address, number)?;
        Ok(self)
    }

    /// A lower bound on the cost of every plan from a mapping to a goal, which these numbers prove.
    ///
    /// The cost of a rebalance without held services or bases is its number of moves. If loads may
    /// have to be outside their bands, each replica outside the band of a service adds 2^40, and
    /// each one outside that of a domain 2^20.
    ///
    /// The bound is computed from the arguments alone, in
    /// `O(bases * replicas^2 + services * log(services))`.
    ///
    /// # Errors
    ///
    /// [`CertificateError`] if a name is unknown, if a base has another number of digits than the
    /// mapping, or if the topology can't satisfy the rules.
    pub fn lower_bound(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
        goal: &Goal,
    ) -> Result<i128, CertificateError> {
        let (mapping, places) = mapping.located(topology);
        let mapping = &*mapping;
        let topology = &goal.drained(mapping, topology)?;
        let shares = &Shares::new(topology, mapping.digits(), goal.rules())
            .map_err(CertificateError::Unsatisfiable)?
            .tolerance(goal.tolerance());
        let numbers = self.numbers(topology)?;
        Ok(Terms::new((mapping, places), topology, shares, goal)?.bound(&numbers, None))
    }
}

impl Goal {
    /// The topology, in which the services that the goal drains are drained.
    pub(crate) fn drained(
        &self,
        mapping: &PrefixMapping,
        topology: &Topology,
    ) -> Result<Topology, CertificateError> {
        let (services, _) = parts::resolve(mapping, topology, self.drained_names())?;
        Ok(if services.is_empty() { topology.clone() } else { topology.drained(&services) })
    }
}

fn within(number: i64) -> Result<i64, CertificateError> {
    if (-MOST..=MOST).contains(&number) {
        Ok(number)
    } else {
        Err(CertificateError::TooLarge { number })
    }
}

fn set(numbers: &mut Named, name: &str, number: i64) -> Result<(), CertificateError> {
    match within(number)? {
        0 => numbers.remove(name),
        number => numbers.insert(name.into(), number),
    };
    Ok(())
}

impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "root {}", self.root)?;
        for level in Level::ALL {
            for (name, number) in self.domains(level) {
                write!(f, ", {level} {} {number}", Shown(name))?;
            }
        }
        self.services().try_for_each(|(address, number)| write!(f, ", {} {number}", Shown(address)))
    }
}

/// Why a certificate can't prove a bound.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum CertificateError {
    /// There is a number for a domain that the topology lacks.
    UnknownDomain {
        /// The level of the domain.
        level: Level,
        /// The name of the domain.
        name: String,
    },
    /// A name in the certificate or in the goal stands for no service.
    UnknownService {
        /// The name.
        service: String,
    },
    /// A number is outside `-2^60..=2^60`.
    TooLarge {
        /// The number.
        number: i64,
    },
    /// A base has another number of digits than the mapping.
    OtherDigits {
        /// The base.
        base: Base,
        /// The number of digits of the mapping.
        digits: Digits,
    },
    /// The topology can't satisfy the rules, as this proves.
    Unsatisfiable(Unsatisfiable),
}

impl fmt::Display for CertificateError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownDomain { level, name } => {
                write!(
                    f,
                    "the certificate has a number for {level} {name:?}, which has no services"
                )
            }
            Self::UnknownService { service } => {
                write!(f, "the certificate has a number for {service:?}, which is not a service")
            }
            Self::TooLarge { number } => {
                write!(f, "the certificate has the number {number}: expected -2^60 to 2^60")
            }
            Self::OtherDigits { base, digits } => {
                crate::mapping::write_other_digits(f, *base, *digits)
            }
            Self::Unsatisfiable(proof) => proof.fmt(f),
        }
    }
}

impl Error for CertificateError {}
