//! The proof that a topology can't satisfy rules.
//!
//! The room of a domain for replicas of one base is its cap, or the total room of its parts if that
//! is less. Go down from the sites, and stop at each domain whose room is its cap. The domains
//! found in this way contain every available service, and the sum of their caps is the maximum
//! number of replicas of a base.

use std::error::Error;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::cluster::{CapRule, Level, Rules, Topology};
use crate::placement::room::Room;
use crate::util::{Shown, first_few, padded, plural};

/// The maximum number of domains of a level in a message.
const SHOWN: usize = 12;

/// The proof that a topology can't satisfy rules.
///
/// The domains in `domains` are disjoint and contain every available service. None can hold more
/// replicas of a base than its cap, and the sum of the caps is less than `wanted`.
///
/// Prints as one line, which names up to 12 domains of a level. Serializes as an object with its
/// fields.
///
/// # Examples
///
/// ```
/// use meta0::{Digits, Level, Rules, Service, Shares, Topology};
///
/// let service = |n: u8| Ok(Service::new(format!("s{n}"), format!("site{}.r.h.d{n}", n % 2).parse()?));
/// let services: Result<Vec<_>, meta0::LocationError> = (0..6).map(service).collect();
/// let topology = Topology::new(services?)?;
/// let rules = Rules::new(5)?.at_most(Level::Site, 2)?;
/// let refused = Shares::new(&topology, Digits::MAX, rules).unwrap_err();
/// assert_eq!((refused.wanted, refused.capacity), (5, 4));
/// assert_eq!(
///     refused.to_string(),
///     "a base can have at most 4 replicas, not 5: at_most site=2 allows 2 in each of 2 sites (site0, site1)"
/// );
/// assert_eq!(refused.domains[1].to_string(), "2 in site site1");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Unsatisfiable {
    /// The wanted number of replicas of each base.
    pub wanted: u16,
    /// The maximum number of replicas that a base can have.
    pub capacity: u64,
    /// The rules.
    pub rules: Rules,
    /// The domains that limit the replicas, in ascending order of locations.
    pub domains: Vec<FullDomain>,
}

/// A domain that limits the replicas of a base with its cap.
///
/// Prints as `2 in site paris`. [`Unsatisfiable`] has an example.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FullDomain {
    /// The level of the domain.
    pub level: Level,
    /// The tokens that its services share, in the form of [`Domain::name`](crate::Domain::name).
    pub name: String,
    /// The maximum number of replicas of one base in the domain.
    pub cap: u16,
}

impl fmt::Display for FullDomain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, format_args!("{} in {} {}", self.cap, self.level, Shown(&self.name)))
    }
}

impl Unsatisfiable {
    pub(crate) fn new(topology: &Topology, rules: Rules, room: &Room) -> Self {
        let mut proof =
            Self { wanted: rules.replicas(), capacity: room.of_all(), rules, domains: Vec::new() };
        for site in 0..topology.domains(Level::Site).len() {
            proof.add(topology, room, Level::Site, site);
        }
        proof
    }

    /// Adds the domain if its cap limits it, or else such domains within it.
    fn add(&mut self, topology: &Topology, room: &Room, level: Level, index: usize) {
        let domain = &topology.domains(level)[index];
        if room.available(domain.members()).count == 0 {
            return;
        }
        let cap = self.rules.cap(level);
        match level.finer() {
            Some(finer) if room.of(level, index) < u64::from(cap) => {
                for part in topology.parts(domain) {
                    self.add(topology, room, finer, part);
                }
            }
            _ => self.domains.push(FullDomain { level, name: domain.name().to_owned(), cap }),
        }
    }

    /// The rule that sets the cap of a level.
    fn cause(&self, level: Level) -> String {
        let (rules, most) = (self.rules, self.rules.cap(level));
        let cause = rules.caps().find(|cap| cap.level == level && cap.most == most);
        match cause.map(|cap| cap.rule) {
            Some(CapRule::MinDist) => format!("min_dist {}", rules.get_min_dist()),
            Some(CapRule::Degradation) => format!("degradation {}", rules.get_degradation()),
            Some(CapRule::AtMost) | None => format!("at_most {level}={most}"),
        }
    }

    fn fmt_level(&self, level: Level, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let here = self.domains.iter().filter(|domain| domain.level == level);
        let (count, cap) = (here.clone().count(), self.rules.cap(level));
        let cause = self.cause(level);
        match count {
            1 => write!(f, "{cause} allows {cap} in 1 {level} (")?,
            _ => write!(f, "{cause} allows {cap} in each of {count} {level}s (")?,
        }
        let names = here.map(|it| Shown(if it.name == "-" { "unnamed" } else { &it.name }));
        write!(f, "{})", first_few(names, SHOWN))
    }
}

impl fmt::Display for Unsatisfiable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.domains.is_empty() {
            return f.write_str("no service is available");
        }
        let possible = plural(self.capacity, "replica");
        write!(f, "a base can have at most {possible}, not {}", self.wanted)?;
        let is_here = |level: &Level| self.domains.iter().any(|domain| domain.level == *level);
        for (place, level) in Level::ALL.into_iter().filter(is_here).enumerate() {
            f.write_str(if place == 0 { ": " } else { ", " })?;
            self.fmt_level(level, f)?;
        }
        Ok(())
    }
}

impl Error for Unsatisfiable {}
