//! Remedies for rules that a cluster can't satisfy.
//!
//! # The problem
//!
//! [`Unsatisfiable`](crate::reports::Unsatisfiable) names the domains that limit the replicas of a base.
//! This module finds out how much the rules or the cluster have to change.
//!
//! # Algorithm
//!
//! Each rule is loosened alone, step by step, until a base can have all its replicas. Each step is
//! tested with the function that found the rules impossible. So a remedy works, and the step before
//! it doesn't.
//!
//! Services are added where the finest domains, and the domains around them, have room for one more
//! replica. Each service gives a base at most one more replica, since the sets of services that a
//! base can have are the independent sets of a matroid. So the number of services is the number of
//! missing replicas, and no smaller number is enough.

use std::fmt::{self, Write};
use std::num::{NonZeroU16, NonZeroU32};

use serde::Serialize;

use crate::cluster::{Level, Location, MinDist, Rules, Service, Topology};
use crate::placement::room::Room;
use crate::util::Shown;

/// A remedy for rules that a cluster can't satisfy: looser rules, or more services.
///
/// Prints as a noun phrase, such as `a minimum distance of 2`. Serializes as an object with one
/// key, the name of the variant.
///
/// # Examples
///
/// ```
/// use meta0::reports::Remedy;
/// use meta0::{Rules, Service, Topology};
///
/// let service = |n: u8| Service::new(format!("s{n}"), format!("rack{}.host{n}.d0", n % 2).parse().unwrap());
/// let topology = Topology::new((0..4).map(service))?;
/// let rules = Rules::new(3)?.min_dist("3".parse()?);
/// let remedies: Vec<_> = topology.remedies(rules).iter().map(Remedy::to_string).collect();
/// assert_eq!(remedies, ["a minimum distance of 2", "2 replicas", "1 more rack"]);
/// assert!(topology.remedies(rules.min_dist("2".parse()?)).is_empty());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Remedy {
    /// A higher cap at a level, in place of one set with [`Rules::at_most`].
    AtMost {
        /// The level.
        level: Level,
        /// The lowest cap that works.
        cap: u16,
    },
    /// A smaller minimum distance between replicas.
    MinDist(MinDist),
    /// Fewer domains that can fail.
    Degradation(u16),
    /// Fewer replicas of each base.
    Replicas(u16),
    /// More services. No smaller number is enough.
    Services(Vec<Addition>),
    /// A higher cap for a domain, in place of one set with [`Topology::with_at_most`].
    AtMostIn {
        /// The name of the domain.
        domain: String,
        /// The lowest cap that works.
        cap: u16,
    },
}

/// New volumes, hosts, racks or sites in a domain.
///
/// Prints as `2 more hosts in paris.rack1`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Addition {
    /// The number of new domains.
    pub count: usize,
    /// The level of the new domains.
    pub level: Level,
    /// The total number of services in the new domains. No two of them share a domain with a cap
    /// of 1.
    pub services: usize,
    /// The name of the domain around them; `None` if this is the cluster.
    pub domain: Option<String>,
}

impl Addition {
    /// The fewest new domains of a level that can hold this many replicas of a base together.
    fn new(replicas: u64, level: Level, rules: Rules, domain: Option<&str>) -> Self {
        let services = usize::try_from(replicas).unwrap_or(usize::MAX);
        let count = services.div_ceil(rules.cap(level).into());
        // "-" stands for the domain of services whose locations lack this level.
        let domain = domain.filter(|name| *name != "-").map(str::to_owned);
        Self { count, level, services, domain }
    }

    /// New hosts in a rack, with one service each.
    pub(crate) fn hosts(count: usize, rack: &str) -> Self {
        let domain = (rack != "-").then(|| rack.to_owned());
        Self { count, level: Level::Host, services: count, domain }
    }

    /// The total number of new services.
    pub(crate) fn total(additions: &[Self]) -> usize {
        additions.iter().map(|addition| addition.services).sum()
    }

    /// The locations of the new services. They are dealt to the new domains in turn, and each gets
    /// its own host. New tokens begin with `new`.
    fn locations(&self, new: &str) -> impl Iterator<Item = Location> {
        let domain = self.domain.iter().flat_map(|name| name.split('.'));
        let domain: Vec<_> = domain.map(str::to_owned).collect();
        let finer = Level::ALL.len() - 1 - self.level.index();
        (0..self.services).map(move |at| {
            let first = format!("{new}{}", at % self.count.max(1));
            let others = std::iter::repeat_n(format!("{new}{at}"), finer);
            let tokens = domain.iter().cloned().chain([first]).chain(others);
            Location::new(tokens).expect("a domain and the levels within have four tokens at most")
        })
    }
}

impl fmt::Display for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let s = if self.count == 1 { "" } else { "s" };
        let mut text = format!("{} more {}{s}", self.count, self.level);
        if self.services > self.count {
            write!(text, " with {} services in all", self.services)?;
        }
        if let Some(domain) = &self.domain {
            write!(text, " in {domain}")?;
        }
        f.pad(&text)
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AtMost { level, cap } => write!(f, "at most {cap} replicas in a {level}"),
            Self::AtMostIn { domain, cap } => {
                write!(f, "at most {cap} replicas in {}", Shown(domain))
            }
            Self::MinDist(min_dist) => write!(f, "a minimum distance of {min_dist}"),
            Self::Degradation(0) => f.write_str("no degradation"),
            Self::Degradation(lost) => write!(f, "a degradation of {lost}"),
            Self::Replicas(1) => f.write_str("1 replica"),
            Self::Replicas(replicas) => write!(f, "{replicas} replicas"),
            Self::Services(additions) => {
                for (at, addition) in additions.iter().enumerate() {
                    let and = if at == 0 { "" } else { " and " };
                    write!(f, "{and}{addition}")?;
                }
                Ok(())
            }
        }
    }
}

impl Topology {
    /// Finds remedies for rules that the cluster can't satisfy.
    ///
    /// Each remedy is enough by itself, and the smallest of its kind. Looser rules come first, then
    /// more services. The list is empty if a base can have all its replicas. Maximum loads don't
    /// count here: [`Unsatisfiable::max_load`](crate::reports::Unsatisfiable::max_load) is their remedy.
    ///
    /// This takes `O(replicas * services)`.
    #[must_use]
    pub fn remedies(&self, rules: Rules) -> Vec<Remedy> {
        if self.can_keep(rules) {
            return Vec::new();
        }
        let mut remedies = self.higher_caps(rules);
        let mut fewer = (1..rules.replicas()).rev();
        let fits = |&replicas: &u16| {
            rules.with_replicas(replicas).is_ok_and(|smaller| self.can_keep(smaller))
        };
        remedies.extend(fewer.find(fits).map(Remedy::Replicas));
        remedies.push(Remedy::Services(self.additions(rules)));
        remedies
    }

    /// The remedies that keep the replicas and the services, for rules that can't be satisfied.
    pub(crate) fn higher_caps(&self, rules: Rules) -> Vec<Remedy> {
        let named = self.at_most().filter_map(|(domain, cap)| self.higher_cap(rules, domain, cap));
        named.chain(self.looser(rules).into_iter().map(|(_, remedy)| remedy)).collect()
    }

    /// The remedy that raises the cap of one domain, if that is enough. Each step gives a base at
    /// most one more replica, so there is only one cap to try.
    fn higher_cap(&self, rules: Rules, domain: &str, cap: NonZeroU16) -> Option<Remedy> {
        let lacking = u64::from(rules.replicas()) - Room::new(self, rules).total();
        let cap = cap.checked_add(lacking.try_into().ok()?)?;
        let mut caps = self.named_caps().clone();
        caps.insert(domain.into(), cap);
        let is_enough = self.clone().with_named_caps(caps).can_keep(rules);
        is_enough.then(|| Remedy::AtMostIn { domain: domain.to_owned(), cap: cap.get() })
    }

    /// The remedies that loosen one cap of the rules, each with the rules that it leads to.
    pub(crate) fn looser(&self, rules: Rules) -> Vec<(Rules, Remedy)> {
        let mut ladders: Vec<Vec<(Rules, Remedy)>> = Vec::new();
        for level in Level::ALL {
            let Some(cap) = rules.get_at_most(level) else { continue };
            let step = |cap| Some((rules.at_most(level, cap).ok()?, Remedy::AtMost { level, cap }));
            ladders.push((cap + 1..=rules.replicas()).filter_map(step).collect());
        }
        let distances = (1..rules.get_min_dist().get()).rev().filter_map(MinDist::new);
        let step = |distance| (rules.min_dist(distance), Remedy::MinDist(distance));
        ladders.push(distances.map(step).collect());
        let step = |lost| Some((rules.degradation(lost).ok()?, Remedy::Degradation(lost)));
        ladders.push((0..rules.get_degradation()).rev().filter_map(step).collect());
        // Each step of a ladder allows all that the step before it does.
        let first_that_works = |ladder: Vec<(Rules, Remedy)>| {
            let too_strict = ladder.partition_point(|(looser, _)| !self.can_keep(*looser));
            ladder.into_iter().nth(too_strict)
        };
        ladders.into_iter().filter_map(first_that_works).collect()
    }

    /// The topology with planned services. `None` if they are too many.
    pub(crate) fn with_additions(&self, additions: &[Addition]) -> Option<Self> {
        u16::try_from(Addition::total(additions)).ok()?;
        let new = self.unused_token();
        additions.iter().try_fold(self.clone(), |smaller, addition| {
            let larger = smaller.imagine(addition.locations(&new)).ok()?;
            let mut added = larger.by_location().to_vec();
            added.retain(|&service| smaller.find(larger.at(service).address()).is_none());
            let most = self.new_max_load(addition.domain.as_deref());
            Some(larger.with_each(&added, |service| service.with_max_load(most)))
        })
    }

    /// A prefix for the locations of new services that no existing location uses.
    fn unused_token(&self) -> String {
        let mut token = "new".to_owned();
        let is_used = |token: &str| {
            let mut locations = self.services().iter().map(Service::location);
            locations.any(|location| location.tokens().any(|other| other.starts_with(token)))
        };
        while is_used(&token) {
            token.push('-');
        }
        token
    }

    /// Whether a base can have all its replicas under the rules.
    pub(crate) fn can_keep(&self, rules: Rules) -> bool {
        Room::new(self, rules).total() >= rules.replicas().into()
    }

    /// The fewest new services with which a base can have all its replicas.
    pub(crate) fn additions(&self, rules: Rules) -> Vec<Addition> {
        self.additions_in(&[Level::Host, Level::Rack, Level::Site], rules, 1)
    }

    /// New hosts with which all replicas of `bases` bases fit under the caps and the maximum loads.
    pub(crate) fn additions_for_loads(&self, rules: Rules, bases: usize) -> Vec<Addition> {
        self.additions_in(&[Level::Rack, Level::Site], rules, bases as u64)
    }

    /// The maximum load to expect for a new service: that of most services. If all services of its
    /// domain have a maximum, a rule may apply to the whole domain. The result is then at most
    /// their lowest maximum.
    fn new_max_load(&self, domain: Option<&str>) -> Option<NonZeroU32> {
        let members = domain.map_or_else(|| self.by_location().to_vec(), |it| self.in_location(it));
        // `None` is the minimum, so one service without a maximum load makes this `None`.
        let lowest = members.iter().map(|&it| self.at(it).max_load()).min().flatten();
        lowest.into_iter().chain(self.usual(Service::max_load).flatten()).min()
    }

    /// Adds services to the domains of some levels, and then in new sites, until all replicas of
    /// `bases` bases have room.
    fn additions_in(&self, levels: &[Level], rules: Rules, bases: u64) -> Vec<Addition> {
        let room = Room::for_bases(self, rules, bases);
        let lacking = (bases * u64::from(rules.replicas())).saturating_sub(room.total());
        let each =
            |domain| self.new_max_load(domain).map_or(bases, |it| bases.min(it.get().into()));
        // How many more replicas each domain can hold, according to its cap and its contents.
        let mut spare = Level::ALL.map(|level| -> Vec<u64> {
            let cap = self.caps(rules, level);
            let spare = |(at, domain)| match room.of(level, at) {
                0 => 0,
                _ => (bases * u64::from(cap(at))).saturating_sub(room.sum_of_parts(self, domain)),
            };
            self.domains(level).iter().enumerate().map(spare).collect()
        });
        let mut additions = Vec::new();
        let mut left = lacking;
        for &level in levels {
            let part = level.finer().expect("a volume is finer than these");
            for (at, domain) in self.domains(level).iter().enumerate() {
                let first = self.members(domain)[0];
                let around = Level::ALL.into_iter().take_while(|coarser| *coarser <= level);
                let around: Vec<_> = around
                    .map(|coarser| (coarser.index(), self.domain_at(coarser, first)))
                    .collect();
                assert_eq!(around.last(), Some(&(level.index(), at)));
                // A new replica takes room in this domain and in each domain around it.
                let fits = around.iter().map(|&(level, at)| spare[level][at]).min();
                let count = fits.unwrap_or(0).min(left);
                if count > 0 {
                    for &(level, at) in &around {
                        spare[level][at] -= count;
                    }
                    left -= count;
                    let name = Some(domain.name());
                    additions.push(Addition::new(count.div_ceil(each(name)), part, rules, name));
                }
            }
        }
        if left > 0 {
            additions.push(Addition::new(left.div_ceil(each(None)), Level::Site, rules, None));
        }
        additions
    }
}
