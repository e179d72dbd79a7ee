//! Room: the maximum number of replicas of one base in each domain.
//!
//! This is the cap of the domain, or the total room of its parts if that is less. An available
//! service has room for one replica. The total room of the sites is the maximum number of replicas
//! that a base can have. If it is too small, [`Unsatisfiable`] names the domains that limit it.
//!
//! The room for `B` bases follows in the same way: caps count `B` times, and a service has room for
//! `B` replicas, or for its maximum load if that is less. Held replicas take room in their domains.

use std::error::Error;
use std::fmt;
use std::ops::{Range, RangeInclusive};

use serde::{Deserialize, Serialize};

use crate::cluster::{CapRule, Domain, Level, Rules, Topology};
use crate::util::{Shown, first_few, padded, plural};

/// The name of the domain of services whose locations lack its level.
pub(crate) const UNNAMED: &str = "-";

/// The maximum number of replicas that each domain can hold.
#[derive(Clone)]
pub(crate) struct Room {
    /// By level and domain.
    domains: [Vec<u64>; 4],
    /// The replicas that each domain has to take, so that others keep their
    /// [preferred caps](super::preferred_caps). Empty for a level without such domains.
    least: [Vec<u64>; 4],
    /// Prefix sums: entry `i` has the totals of the available services before place `i`.
    totals_before: Vec<Totals>,
    /// The held replicas, by level and domain. Empty if there are none.
    held: [Vec<u64>; 4],
}

/// Totals of some services.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Totals {
    /// The number of services, below 2^16.
    pub(crate) count: u32,
    /// The sum of their weights: fewer than 2^16 numbers below 2^16, so it is below 2^32.
    pub(crate) weight: u32,
    /// Their total room: fewer than 2^16 numbers up to 2^16.
    pub(crate) room: u32,
}

impl Room {
    /// The room for one base.
    pub(crate) fn new(topology: &Topology, rules: Rules) -> Self {
        Self::for_bases(topology, rules, 1)
    }

    /// The room for the replicas of several bases together.
    pub(crate) fn for_bases(topology: &Topology, rules: Rules, bases: u64) -> Self {
        Self::with_holds(topology, rules, bases, Default::default())
    }

    /// The room that is left after the `held` replicas of each domain. Their services must be
    /// unavailable.
    pub(crate) fn with_holds(
        topology: &Topology,
        rules: Rules,
        bases: u64,
        held: [Vec<u64>; 4],
    ) -> Self {
        let totals_before = prefix_sums(topology, bases);
        let mut room =
            Self { domains: Default::default(), least: Default::default(), totals_before, held };
        // Finest first, since the room of a domain depends on its parts.
        for level in Level::ALL.into_iter().rev() {
            let cap_of = topology.caps(rules, level);
            let room_of = |(index, domain)| {
                let allowed = bases * u64::from(cap_of(index));
                allowed
                    .saturating_sub(room.held(level, index))
                    .min(room.sum_of_parts(topology, domain))
            };
            let rooms = topology.domains(level).iter().enumerate().map(room_of).collect();
            room.domains[level.index()] = rooms;
        }
        room
    }

    /// The room of a domain.
    pub(crate) fn of(&self, level: Level, domain: usize) -> u64 {
        self.domains[level.index()][domain]
    }

    /// The replicas that a domain has to take. They are part of its room.
    pub(super) fn least(&self, level: Level, domain: usize) -> u64 {
        self.least[level.index()].get(domain).copied().unwrap_or(0)
    }

    /// Whether some domain has to take replicas.
    pub(super) fn has_least_loads(&self) -> bool {
        self.least.iter().any(|loads| !loads.is_empty())
    }

    /// Sets the replicas that a domain has to take, and its room.
    pub(super) fn set_bounds(&mut self, level: Level, domain: usize, bounds: RangeInclusive<u64>) {
        let rooms = &mut self.domains[level.index()];
        rooms[domain] = *bounds.end();
        if *bounds.start() > 0 {
            let least = &mut self.least[level.index()];
            least.resize(rooms.len(), 0);
            least[domain] = *bounds.start();
        }
    }

    /// The held replicas of a domain. They are not part of its room.
    pub(crate) fn held(&self, level: Level, domain: usize) -> u64 {
        self.held[level.index()].get(domain).copied().unwrap_or(0)
    }

    /// The total room of the parts of a domain, which are its services if it is a volume.
    pub(crate) fn sum_of_parts(&self, topology: &Topology, domain: &Domain) -> u64 {
        match domain.level().finer() {
            Some(finer) => self.domains[finer.index()][topology.parts(domain)].iter().sum(),
            None => self.available(domain.members()).room.into(),
        }
    }

    /// The room of the cluster.
    pub(crate) fn total(&self) -> u64 {
        self.domains[Level::Site.index()].iter().sum()
    }

    /// The available services in a range of places.
    pub(crate) fn available(&self, places: Range<usize>) -> Totals {
        let start = self.totals_before[places.start];
        let end = self.totals_before[places.end];
        Totals {
            count: end.count - start.count,
            weight: end.weight - start.weight,
            room: end.room - start.room,
        }
    }
}

/// The totals of the available services before each place, and then those of all.
fn prefix_sums(topology: &Topology, bases: u64) -> Vec<Totals> {
    let mut totals = Totals::default();
    let mut sums = Vec::with_capacity(topology.services().len() + 1);
    sums.push(totals);
    for index in topology.by_location() {
        let service = &topology.services()[index.index()];
        if service.is_available() {
            totals.count += 1;
            totals.weight += u32::from(service.weight().get());
            totals.room += u32::try_from(service.limit(bases)).expect("at most 65,536 bases");
        }
        sums.push(totals);
    }
    sums
}

/// The maximum number of domains of a level in a message.
const SHOWN: usize = 12;

/// The proof that a topology can't satisfy rules.
///
/// The domains in `domains` are disjoint and contain every available service. None can hold more
/// replicas of a base than its cap, and the sum of the caps is less than `wanted`.
///
/// If `max_load` is set, each base alone has room, but not all together: the
/// [maximum loads](crate::Service::with_max_load) are too small. `domains` is then empty.
///
/// Prints as one line, which names up to 12 domains of a level. Serializes as an object with its
/// fields.
///
/// # Examples
///
/// ```
/// use meta0::reports::Shares;
/// use meta0::{Digits, Level, Rules, Service, Topology};
///
/// let service = |n: u8| Ok(Service::new(format!("s{n}"), format!("site{}.r.h.d{n}", n % 2).parse()?));
/// let services: Result<Vec<_>, meta0::parts::LocationError> = (0..6).map(service).collect();
/// let topology = Topology::new(services?)?;
/// let rules = Rules::new(5)?.at_most(Level::Site, 2)?;
/// let refused = Shares::new(&topology, Digits::MAX, rules).unwrap_err();
/// assert_eq!((refused.wanted, refused.capacity), (5, 4));
/// assert_eq!(
///     refused.to_string(),
///     "a base can have at most 4 replicas, not 5: at_most site=2 allows 2 in each of 2 sites (site0, site1)"
/// );
/// assert_eq!(refused.domains[1].to_string(), "2 in site site1");
/// # Ok::<(), meta0::AnyError>(())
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
    /// The smallest maximum load that works: all replicas fit if no service has a lower one. `None`
    /// if maximum loads are not the cause; serde then leaves out the key.
    ///
    /// With [`Rules::spread`], the maximum loads also change the even caps. If replicas can't move,
    /// this number then works and the next lower one doesn't, but a still lower one may work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_load: Option<u64>,
    /// Whether the [free space](Topology::with_base_size) of some disks ends below this load. Serde leaves out `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_space: bool,
}

/// A domain that limits the replicas of a base with its cap.
///
/// Prints as `2 in site paris`.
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

impl FullDomain {
    /// `rack r1 already has every base`.
    #[cfg(feature = "review")]
    pub(crate) fn sentence(&self) -> String {
        let Self { level, cap, .. } = self;
        let replicas = if *cap == 1 { String::new() } else { format!("{cap} replicas of ") };
        format!("{level} {} already has {replicas}every base", self.shown_name())
    }

    /// The name for a list of domains in a message.
    fn shown_name(&self) -> impl fmt::Display {
        Shown(if self.name == UNNAMED { "unnamed" } else { &self.name })
    }
}

impl fmt::Display for FullDomain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        padded(f, format_args!("{} in {} {}", self.cap, self.level, Shown(&self.name)))
    }
}

impl Unsatisfiable {
    /// The proof for a topology without room for `bases` bases with `replicas` replicas in total.
    ///
    /// Goes down from the sites, and stops at each domain whose room is its cap. These domains
    /// contain every available service, and the sum of their caps is the room of the cluster.
    pub(crate) fn new(topology: &Topology, rules: Rules, bases: usize, replicas: u64) -> Self {
        let room = Room::new(topology, rules);
        let capacity = room.total();
        // The caps leave enough room, so the maximum loads are the cause.
        if capacity * bases as u64 >= replicas {
            let fits = |raised: &Topology| {
                Room::for_bases(raised, rules, bases as u64).total() >= replicas
            };
            return Self::overloaded(topology, rules, topology.smallest_max_load(bases, fits));
        }

        let wanted = rules.replicas();
        let mut proof = Self {
            wanted,
            capacity,
            rules,
            domains: Vec::new(),
            max_load: None,
            lacks_space: false,
        };
        for site in 0..topology.domains(Level::Site).len() {
            proof.add_full_domains(topology, &room, Level::Site, site);
        }
        proof
    }

    /// The error for maximum loads that have to rise to `needed`.
    pub(crate) fn overloaded(topology: &Topology, rules: Rules, needed: u64) -> Self {
        Self {
            wanted: rules.replicas(),
            capacity: Room::new(topology, rules).total(),
            rules,
            domains: Vec::new(),
            max_load: Some(needed),
            lacks_space: topology.has_disk_limit_below(needed),
        }
    }

    /// Adds a domain if its cap limits it, or else such domains within it.
    fn add_full_domains(&mut self, topology: &Topology, room: &Room, level: Level, index: usize) {
        let domain = &topology.domains(level)[index];
        if room.available(domain.members()).count == 0 {
            return;
        }
        let cap_of = topology.caps(self.rules, level);
        let cap = cap_of(index);
        match level.finer() {
            // The domain has less room than its cap, so its parts limit it.
            Some(finer) if room.of(level, index) < u64::from(cap) => {
                for part in topology.parts(domain) {
                    self.add_full_domains(topology, room, finer, part);
                }
            }
            _ => self.domains.push(FullDomain { level, name: domain.name().to_owned(), cap }),
        }
    }

    /// Describes the domains of a level that have the cap of the rules, if there are any.
    fn describe_level(&self, level: Level) -> Option<String> {
        let cap = self.rules.stated_cap(level);
        let domains =
            self.domains.iter().filter(|domain| domain.level == level && domain.cap == cap);
        let how_many = match domains.clone().count() {
            0 => return None,
            1 => format!("1 {level}"),
            count => format!("each of {count} {level}s"),
        };
        let rule = self.rules.describe_cap(level);
        let names = first_few(domains.map(FullDomain::shown_name), SHOWN);
        Some(format!("{rule} allows {cap} in {how_many} ({names})"))
    }

    /// Describes the domains with a cap of their own, if there are any.
    fn describe_named(&self) -> Option<String> {
        let has_named_cap = |domain: &&FullDomain| domain.cap < self.rules.stated_cap(domain.level);
        let named: Vec<_> = self.domains.iter().filter(has_named_cap).collect();
        if named.is_empty() {
            return None;
        }
        Some(format!("at_most allows {}", first_few(named.into_iter(), SHOWN)))
    }
}

impl Rules {
    /// Describes the rule that sets the cap of a level.
    pub(crate) fn describe_cap(self, level: Level) -> String {
        let cap = self.stated_cap(level);
        let rule = CapRule::ALL.into_iter().find(|&rule| self.cap_of(rule, level) == Some(cap));
        match rule {
            Some(CapRule::MinDist) => format!("min_dist {}", self.get_min_dist()),
            Some(CapRule::Degradation) => format!("degradation {}", self.get_degradation()),
            Some(CapRule::AtMost) | None => format!("at_most {level}={cap}"),
        }
    }
}

impl fmt::Display for Unsatisfiable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.lacks_space {
            return f.write_str("the replicas don't fit into the free space of the disks");
        }
        if let Some(needed) = self.max_load {
            return write!(
                f,
                "the replicas don't fit under the maximum loads: the smallest maximum that works \
                 is {needed}"
            );
        }
        if self.domains.is_empty() {
            return f.write_str("no service is available");
        }
        let possible = plural(self.capacity, "replica");
        let mut causes: Vec<_> =
            Level::ALL.into_iter().filter_map(|level| self.describe_level(level)).collect();
        if let Some(named) = self.describe_named() {
            causes.push(named);
        }
        write!(f, "a base can have at most {possible}, not {}: {}", self.wanted, causes.join(", "))
    }
}

impl Error for Unsatisfiable {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Service;

    #[test]
    fn a_domain_has_the_room_of_its_parts_up_to_its_cap() {
        let locations = ["s1.r1.h1.v1", "s1.r1.h1.v1", "s1.r1.h2.v1", "s1.r2.h1.v1", "s2.r1.h1.v1"];
        let service = |(n, location): (usize, &&str)| {
            Service::new(format!("a{n}"), location.parse().unwrap())
        };
        let services = locations.iter().enumerate().map(service);
        let topology = Topology::new(services).unwrap();
        let room = Room::new(&topology, Rules::new(5).unwrap().at_most(Level::Rack, 1).unwrap());
        let rooms = |level: Level| -> Vec<u64> {
            (0..topology.domains(level).len()).map(|domain| room.of(level, domain)).collect()
        };
        assert_eq!(Level::ALL.map(rooms), [vec![2, 1], vec![1; 3], vec![1; 4], vec![1; 4]]);
        let count = |places| room.available(places).count;
        assert_eq!((room.total(), count(0..5), count(1..3)), (3, 5, 2));
    }
}
