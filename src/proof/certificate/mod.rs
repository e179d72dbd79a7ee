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
//! bound on the moves of all plans whose loads are no further outside. The minimum of a service is
//! taken over the loads that its maximum load allows.
//!
//! A greedy choice finds the minimum of a base ([`greedy`]). For nearly all bases, a sum gives the
//! same result faster ([`savings`]). The goal decides which replicas a base places:
//!
//! - A rebalance moves replicas that are not held. Each base places as many replicas as it lacks
//!   in addition to the held ones. If these leave it no room, [`waiver`] finds its result.
//! - A decommission moves the replicas that leave. Each base places as many as leave it, but at
//!   most as many as it then lacks.
//!
//! If bases may exceed the default caps, the term of each base includes the price of its excess. [`waiver`] finds
//! these terms too.

mod bound;
mod greedy;
mod result;
mod roles;
mod savings;
mod shares;
mod terms;
mod waiver;

#[cfg(test)]
mod tests;

pub(crate) use result::WrongResult;
pub(crate) use roles::Role;
pub(crate) use terms::{CountedBands, Counts, Terms};

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::fmt;

use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::{Base, Digits, Domain, Level, ServiceIndex, Topology};
use crate::mapping::{PrefixMapping, write_other_digits};
use crate::placement::{ShortBases, Unsatisfiable};
use crate::proof::goal::Goal;
use crate::util::{Brief, Limit, Shown, debug_struct};

/// The cost of a replica outside the band of a service. `src/planner/flow/mod.rs` proves that these
/// weights rank the loads of services first, then those of domains, then moves.
pub(crate) const SERVICE_WEIGHT: i64 = 1 << 40;

/// The cost of a replica outside the band of a domain.
pub(crate) const DOMAIN_WEIGHT: i64 = 1 << 20;

/// The cost of one unit of excess. It outranks all loads and moves.
pub(crate) const EXCESS_WEIGHT: i128 = 1 << 60;

/// The largest absolute value of a number that counts in units of [`EXCESS_WEIGHT`], so that no sum overflows.
const MAX_EXCESS_NUMBER: i64 = 1 << 24;

/// The largest absolute value of a number in a certificate, so that no sum overflows.
const MAX_NUMBER: i64 = 1 << 60;

/// Numbers for services, domains and the root, which prove a lower bound on the moves of every
/// plan.
///
/// A service is named by its address. A domain is named by its tokens down to its level, and
/// missing tokens are empty: a rack is `site.rack`, and a host without site and rack is `..host1`.
/// An absent number is 0. With serde, a certificate is `{"root": 0, "site": {}, "rack":
/// {"par1.r01": -1}, "host": {}, "volume": {}, "service": {"10.0.1.8:6112": 1}}`. A plan whose bases exceed the default caps
/// needs wider numbers: the key [`excess`](Certificate::excess) has their upper parts.
///
/// [`Certificate::lower_bound`] computes the bound. It is true whatever the numbers are: wrong
/// numbers only make it lower. `guide::proof` shows why, and computes a
/// bound by hand.
///
/// # Examples
///
/// ```
/// use meta0::proof::Goal;
/// use meta0::{Digits, PrefixMapping, RebalanceOptions, Rules, Service, Topology};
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
/// let certificate = plan.certificate().unwrap();
/// let bound = certificate.lower_bound(&mapping, &cluster(12)?, &Goal::Rebalance(options))?;
/// assert_eq!(bound, 192);
/// assert_eq!(plan.moves(), 192);
/// # Ok::<(), meta0::AnyError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Certificate {
    #[serde(deserialize_with = "read_root")]
    root: i64,
    #[serde(deserialize_with = "read_named")]
    site: NamedPotentials,
    #[serde(deserialize_with = "read_named")]
    rack: NamedPotentials,
    #[serde(deserialize_with = "read_named")]
    host: NamedPotentials,
    #[serde(deserialize_with = "read_named")]
    volume: NamedPotentials,
    #[serde(deserialize_with = "read_named")]
    service: NamedPotentials,
    #[serde(deserialize_with = "read_excess", skip_serializing_if = "Option::is_none")]
    excess: Option<Box<Self>>,
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_struct! { f, self => Certificate {
            root, site: Brief(site), rack: Brief(rack), host: Brief(host), volume: Brief(volume),
            service: Brief(service), excess,
        }}
    }
}

/// Numbers by name. Zeros are left out.
type NamedPotentials = BTreeMap<Box<str>, i64>;

impl Certificate {
    /// The number of the root.
    #[must_use]
    pub const fn root(&self) -> i64 {
        self.root
    }

    /// The domains of a level that have a number other than 0, with this number, ascending by name.
    pub fn domains(
        &self,
        level: Level,
    ) -> impl DoubleEndedIterator<Item = (&str, i64)> + ExactSizeIterator + Clone {
        let domains = match level {
            Level::Site => &self.site,
            Level::Rack => &self.rack,
            Level::Host => &self.host,
            Level::Volume => &self.volume,
        };
        domains.iter().map(|(name, number)| (&**name, *number))
    }

    /// The addresses of services that have a number other than 0, with this number, ascending.
    pub fn services(
        &self,
    ) -> impl DoubleEndedIterator<Item = (&str, i64)> + ExactSizeIterator + Clone {
        self.service.iter().map(|(address, number)| (&**address, *number))
    }

    /// Further numbers, each of which counts 2^60 times: the cost of one unit of
    /// [excess](crate::RulesInForce). `None` if they are all 0.
    #[must_use]
    pub fn excess(&self) -> Option<&Self> {
        self.excess.as_deref()
    }

    /// The same certificate with another number for the root.
    ///
    /// # Errors
    ///
    /// [`CertificateError::TooLarge`] if the number is outside `-2^60..=2^60`.
    pub fn with_root(mut self, number: i64) -> Result<Self, CertificateError> {
        self.root = check_range(number)?;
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
        let domains = match level {
            Level::Site => &mut self.site,
            Level::Rack => &mut self.rack,
            Level::Host => &mut self.host,
            Level::Volume => &mut self.volume,
        };
        set(domains, name, number)?;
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
    /// each one outside that of a domain 2^20. Each unit of excess adds 2^60. The bands are those of a new plan, and all of them
    /// count. [`Plan::verify`](crate::Plan::verify) uses those that a stored plan was made for: a
    /// decommission [can ignore the domains](crate::Strategy::Optimal).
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
        let topology = goal.drained(&mapping, topology)?;
        let bounds_on = |topology: &Topology| {
            let mut rules = goal.rules_in_force((&mapping, &places), topology);
            if self.excess.is_some() {
                rules = rules.with_prices(goal.rules(), topology);
            }
            goal.bounds(&mapping, topology, (rules, &ShortBases::NONE), None)
        };
        let topology = goal.closing(&mapping, Cow::Owned(topology), bounds_on);
        let bounds = bounds_on(&topology).map_err(CertificateError::Unsatisfiable)?;
        let potentials = self.potentials(&topology)?;
        let terms = Terms::new((&mapping, places), &topology, &bounds, goal)?;
        Ok(terms.bound(&potentials, None))
    }

    /// The numbers by place and domain.
    ///
    /// # Errors
    ///
    /// [`CertificateError`] for a name that the topology lacks.
    pub(crate) fn potentials(&self, topology: &Topology) -> Result<Potentials, CertificateError> {
        let mut potentials = Potentials::zeros(topology);
        potentials.root = self.root;
        for level in Level::ALL {
            self.fill_domains(topology, level, &mut potentials.domains[level.index()])?;
        }
        for (address, number) in self.services() {
            // `find` also accepts an ID, but a certificate names services only by address.
            let has_address = |&service: &ServiceIndex| topology.at(service).address() == address;
            let Some(service) = topology.find(address).filter(has_address) else {
                return Err(CertificateError::UnknownService { service: address.to_owned() });
            };
            potentials.services[topology.place(service).index()] = number;
        }
        if let Some(excess) = &self.excess {
            potentials.excess = Some(Box::new(excess.potentials(topology)?));
        }
        Ok(potentials)
    }

    /// Writes the numbers of a level into `numbers`, which has a 0 for each of its domains.
    fn fill_domains(
        &self,
        topology: &Topology,
        level: Level,
        potentials: &mut [i64],
    ) -> Result<(), CertificateError> {
        // This saves building the names of all domains.
        if self.domains(level).len() == 0 {
            return Ok(());
        }
        let names = topology.domains(level).iter().map(|domain| padded_name(topology, domain));
        let index_by_name: HashMap<Box<str>, usize> = names.zip(0..).collect();
        for (name, number) in self.domains(level) {
            let Some(&index) = index_by_name.get(name) else {
                return Err(CertificateError::UnknownDomain { level, name: name.to_owned() });
            };
            potentials[index] = number;
        }
        Ok(())
    }
}

fn check_range(number: i64) -> Result<i64, CertificateError> {
    if (-MAX_NUMBER..=MAX_NUMBER).contains(&number) {
        Ok(number)
    } else {
        Err(CertificateError::TooLarge { number })
    }
}

/// Sets the number of a name. A 0 is left out, so that equal certificates compare as equal.
fn set(potentials: &mut NamedPotentials, name: &str, number: i64) -> Result<(), CertificateError> {
    match check_range(number)? {
        0 => potentials.remove(name),
        number => potentials.insert(name.into(), number),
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
        for (address, number) in self.services() {
            write!(f, ", {} {number}", Shown(address))?;
        }
        self.excess().map_or(Ok(()), |excess| write!(f, "; excess: {excess}"))
    }
}

/// The numbers of a certificate: a potential for each service, each domain and the root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Potentials {
    /// By place.
    pub(crate) services: Vec<i64>,
    /// By level, in the order of [`Topology::domains`].
    pub(crate) domains: [Vec<i64>; 4],
    pub(crate) root: i64,
    /// Further numbers in units of [`EXCESS_WEIGHT`].
    pub(crate) excess: Option<Box<Self>>,
}

impl Potentials {
    fn zeros(topology: &Topology) -> Self {
        let zeros = |level| vec![0; topology.domains(level).len()];
        let services = vec![0; topology.services().len()];
        Self { services, domains: Level::ALL.map(zeros), root: 0, excess: None }
    }

    /// One of the numbers, with its upper part.
    #[inline]
    pub(crate) fn wide(&self, number_in: impl Fn(&Self) -> i64) -> i128 {
        let lower = i128::from(number_in(self));
        match &self.excess {
            Some(upper) => i128::from(number_in(upper)) * EXCESS_WEIGHT + lower,
            None => lower,
        }
    }

    /// The same numbers by name.
    pub(crate) fn by_name(&self, topology: &Topology) -> Certificate {
        let domains = |level: Level| {
            let numbered = topology.domains(level).iter().zip(&self.domains[level.index()]);
            let nonzero = numbered.filter(|(_, number)| **number != 0);
            nonzero.map(|(domain, number)| (padded_name(topology, domain), *number)).collect()
        };
        let numbered = topology.by_place().zip(&self.services);
        let nonzero = numbered.filter(|(_, number)| **number != 0);
        let services = nonzero.map(|(service, number)| (service.address().into(), *number));
        Certificate {
            root: self.root,
            site: domains(Level::Site),
            rack: domains(Level::Rack),
            host: domains(Level::Host),
            volume: domains(Level::Volume),
            service: services.collect(),
            excess: self.excess.as_ref().map(|excess| Box::new(excess.by_name(topology))),
        }
    }
}

/// The tokens of a domain down to its level, separated by dots. Missing tokens are empty:
/// `site.rack`, or `..host1` without site and rack.
fn padded_name(topology: &Topology, domain: &Domain) -> Box<str> {
    // All members of a domain have the same tokens down to its level.
    let member = topology.members(domain)[0];
    let location = topology.at(member).location();
    let levels = &Level::ALL[..=domain.level().index()];
    let tokens: Vec<_> = levels.iter().map(|&level| location.token(level).unwrap_or("")).collect();
    tokens.join(".").into()
}

/// Reads the number of the root.
fn read_root<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
    check_range(i64::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// Reads the upper parts of the numbers.
fn read_excess<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Box<Certificate>>, D::Error> {
    let excess = Certificate::deserialize(deserializer)?;
    let domains = Level::ALL.into_iter().flat_map(|level| excess.domains(level));
    let mut numbers =
        domains.chain(excess.services()).map(|(_, number)| number).chain([excess.root]);
    if excess.excess.is_some() || numbers.any(|number| number.abs() > MAX_EXCESS_NUMBER) {
        return Err(D::Error::custom(
            "expected numbers from -2^24 to 2^24, and no further key \"excess\"",
        ));
    }
    drop(numbers);
    Ok(Some(Box::new(excess)))
}

/// Reads an object with a number for each name. Each name may occur once.
fn read_named<'de, D: Deserializer<'de>>(deserializer: D) -> Result<NamedPotentials, D::Error> {
    deserializer.deserialize_map(NamedVisitor)
}

struct NamedVisitor;

impl<'de> Visitor<'de> for NamedVisitor {
    type Value = NamedPotentials;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object of names and whole numbers")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<NamedPotentials, A::Error> {
        let mut potentials = Vec::new();
        while let Some((name, number)) = map.next_entry::<Box<str>, i64>()? {
            Limit::Name
                .check(name.len())
                .and(Limit::Names.check(potentials.len()))
                .map_err(A::Error::custom)?;
            potentials.push((name, check_range(number).map_err(A::Error::custom)?));
        }

        // Zeros are dropped last, since a name with a 0 and another number is also an error.
        potentials.sort_unstable();
        for ((name, _), (next_name, _)) in potentials.iter().zip(potentials.iter().skip(1)) {
            if name == next_name {
                return Err(A::Error::custom(format_args!("{name:?} has two numbers")));
            }
        }
        Ok(potentials.into_iter().filter(|(_, number)| *number != 0).collect())
    }
}

/// Why a certificate can't prove a bound.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// There is a number for a domain that the topology lacks.
    #[error("the certificate has a number for {level} {name:?}, which has no services")]
    UnknownDomain {
        /// The level of the domain.
        level: Level,
        /// The name of the domain.
        name: String,
    },
    /// A name in the certificate or in the goal stands for no service.
    #[error("the certificate has a number for {service:?}, which is not a service")]
    UnknownService {
        /// The name.
        service: String,
    },
    /// A number is outside `-2^60..=2^60`.
    #[error("the certificate has the number {number}: expected -2^60 to 2^60")]
    TooLarge {
        /// The number.
        number: i64,
    },
    /// A base has another number of digits than the mapping.
    #[error("{}", fmt::from_fn(|f| write_other_digits(f, *base, *digits)))]
    OtherDigits {
        /// The base.
        base: Base,
        /// The number of digits of the mapping.
        digits: Digits,
    },
    /// The topology can't satisfy the rules, as this proves.
    #[error("{0}")]
    Unsatisfiable(Unsatisfiable),
}
