//! Remedies for rules that a cluster can't satisfy.
//!
//! # The problem
//!
//! [`Unsatisfiable`](crate::reports::Unsatisfiable) names the domains that limit the replicas of a
//! base. This module finds out how much the rules or the cluster have to change.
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
use std::num::NonZeroU16;

use serde::Serialize;

use super::room::{Room, UNNAMED};
use crate::cluster::{Domain, Level, Location, MinDist, Rules, Service, Topology};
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
    /// The fewest new domains of a level in which this many services can each hold a replica of the
    /// same base.
    fn new(services: u64, level: Level, rules: Rules, domain: Option<&str>) -> Self {
        let services = usize::try_from(services).unwrap_or(usize::MAX);
        let count = services.div_ceil(rules.cap(level).into());
        Self { count, level, services, domain: domain.and_then(real_name) }
    }

    /// New hosts in a rack, with one service each.
    pub(crate) fn hosts(count: usize, rack: &str) -> Self {
        Self { count, level: Level::Host, services: count, domain: real_name(rack) }
    }

    /// The total number of new services.
    pub(crate) fn total(additions: &[Self]) -> usize {
        additions.iter().map(|addition| addition.services).sum()
    }

    /// The locations of the new services. They are dealt to the new domains in turn, and each gets
    /// its own host. New tokens begin with `prefix`.
    fn locations(&self, prefix: &str) -> impl Iterator<Item = Location> {
        let outer_tokens: Vec<_> = match &self.domain {
            Some(name) => name.split('.').map(str::to_owned).collect(),
            None => Vec::new(),
        };
        let finer_levels = Level::ALL.len() - 1 - self.level.index();
        (0..self.services).map(move |service| {
            let new_domain = service % self.count.max(1);
            let mut tokens = outer_tokens.clone();
            tokens.push(format!("{prefix}{new_domain}"));
            tokens.extend(std::iter::repeat_n(format!("{prefix}{service}"), finer_levels));
            Location::new(tokens).expect("a domain and the levels within have four tokens at most")
        })
    }
}

/// The name of a domain, unless the locations of its services lack this level.
fn real_name(name: &str) -> Option<String> {
    (name != UNNAMED).then(|| name.to_owned())
}

impl fmt::Display for Addition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.count == 1 { "" } else { "s" };
        let mut text = format!("{} more {}{plural}", self.count, self.level);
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
                for (index, addition) in additions.iter().enumerate() {
                    let separator = if index == 0 { "" } else { " and " };
                    write!(f, "{separator}{addition}")?;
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
    /// count here: [`Unsatisfiable::max_load`](crate::reports::Unsatisfiable::max_load) is their
    /// remedy.
    ///
    /// This takes `O(replicas * services)`.
    #[must_use]
    pub fn remedies(&self, rules: Rules) -> Vec<Remedy> {
        if self.can_keep(rules) {
            return Vec::new();
        }
        let mut remedies = self.higher_caps(rules);
        if let Some(replicas) = self.fewer_replicas(rules) {
            remedies.push(Remedy::Replicas(replicas));
        }
        remedies.push(Remedy::Services(self.additions(rules)));
        remedies
    }

    /// The largest number of replicas below that of the rules with which they can be satisfied.
    fn fewer_replicas(&self, rules: Rules) -> Option<u16> {
        let fits = |&replicas: &u16| {
            rules.with_replicas(replicas).is_ok_and(|smaller| self.can_keep(smaller))
        };
        (1..rules.replicas()).rev().find(fits)
    }

    /// The remedies that keep the replicas and the services, for rules that can't be satisfied.
    pub(crate) fn higher_caps(&self, rules: Rules) -> Vec<Remedy> {
        let mut remedies = Vec::new();
        for (domain, cap) in self.at_most() {
            if let Some(remedy) = self.higher_cap(rules, domain, cap) {
                remedies.push(remedy);
            }
        }
        for (_, remedy) in self.looser(rules) {
            remedies.push(remedy);
        }
        remedies
    }

    /// The remedy that raises the cap of one domain, if that is enough. Each step gives a base at
    /// most one more replica, so there is only one cap to try.
    fn higher_cap(&self, rules: Rules, domain: &str, cap: NonZeroU16) -> Option<Remedy> {
        let lacking = u64::from(rules.replicas()) - Room::new(self, rules).total();
        let new_cap = cap.checked_add(lacking.try_into().ok()?)?;
        let mut caps = self.named_caps().clone();
        caps.insert(domain.into(), new_cap);
        let is_enough = self.clone().with_named_caps(caps).can_keep(rules);
        is_enough.then(|| Remedy::AtMostIn { domain: domain.to_owned(), cap: new_cap.get() })
    }

    /// The remedies that loosen one cap of the rules, each with the rules that it leads to.
    pub(crate) fn looser(&self, rules: Rules) -> Vec<(Rules, Remedy)> {
        let mut steps_by_rule = Vec::new();
        for level in Level::ALL {
            steps_by_rule.push(higher_at_most(rules, level));
        }
        steps_by_rule.push(smaller_min_dists(rules));
        steps_by_rule.push(smaller_degradations(rules));

        let mut remedies = Vec::new();
        for steps in steps_by_rule {
            // Each step allows all that the step before it does, so a bisection finds the first
            // step that works.
            let too_strict = steps.partition_point(|step| !self.can_keep(step.rules));
            if let Some(step) = steps.into_iter().nth(too_strict) {
                remedies.push((step.rules, step.remedy));
            }
        }
        remedies
    }

    /// The topology with planned services. `None` if they are too many.
    pub(crate) fn with_additions(&self, additions: &[Addition]) -> Option<Self> {
        if Addition::total(additions) > usize::from(u16::MAX) {
            return None;
        }
        let prefix = self.unused_prefix();
        self.imagine(additions.iter().flat_map(|addition| addition.locations(&prefix))).ok()
    }

    /// A prefix for the locations of new services that no existing location uses.
    fn unused_prefix(&self) -> String {
        let is_used = |prefix: &str| {
            let mut locations = self.services().iter().map(Service::location);
            locations.any(|location| location.tokens().any(|token| token.starts_with(prefix)))
        };
        let mut prefix = "new".to_owned();
        while is_used(&prefix) {
            prefix.push('-');
        }
        prefix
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

    /// The number of new services in a domain that can hold `replicas` replicas of `bases` bases.
    fn new_services_for(&self, replicas: u64, bases: u64, domain: Option<&str>) -> u64 {
        let per_service = match self.joining_rules().max_load_in(domain.unwrap_or_default()) {
            Some(max_load) => bases.min(max_load.get().into()),
            None => bases,
        };
        replicas.div_ceil(per_service)
    }

    /// Adds services to the domains of some levels, and then in new sites, until all replicas of
    /// `bases` bases have room.
    fn additions_in(&self, levels: &[Level], rules: Rules, bases: u64) -> Vec<Addition> {
        let room = Room::for_bases(self, rules, bases);
        let mut lacking = (bases * u64::from(rules.replicas())).saturating_sub(room.total());
        let mut spare_room = SpareRoom::new(self, rules, &room, bases);

        let mut additions = Vec::new();
        for &level in levels {
            let new_level = level.finer().expect("a volume is finer than these");
            for domain in self.domains(level) {
                let replicas = spare_room.take(self, domain, lacking);
                if replicas > 0 {
                    lacking -= replicas;
                    let name = Some(domain.name());
                    let services = self.new_services_for(replicas, bases, name);
                    additions.push(Addition::new(services, new_level, rules, name));
                }
            }
        }

        if lacking > 0 {
            let services = self.new_services_for(lacking, bases, None);
            additions.push(Addition::new(services, Level::Site, rules, None));
        }
        additions
    }
}

/// Rules of which one is looser than before, and the remedy that names this change.
struct Step {
    rules: Rules,
    remedy: Remedy,
}

/// The steps that raise the cap of a level, the smallest first. Empty if the rules set no such cap.
fn higher_at_most(rules: Rules, level: Level) -> Vec<Step> {
    let Some(old_cap) = rules.get_at_most(level) else { return Vec::new() };
    let mut steps = Vec::new();
    for cap in old_cap + 1..=rules.replicas() {
        if let Ok(looser) = rules.at_most(level, cap) {
            steps.push(Step { rules: looser, remedy: Remedy::AtMost { level, cap } });
        }
    }
    steps
}

/// The steps that reduce the minimum distance, the smallest first.
fn smaller_min_dists(rules: Rules) -> Vec<Step> {
    let distances = (1..rules.get_min_dist().get()).rev().filter_map(MinDist::new);
    let step =
        |distance| Step { rules: rules.min_dist(distance), remedy: Remedy::MinDist(distance) };
    distances.map(step).collect()
}

/// The steps that reduce the degradation, the smallest first.
fn smaller_degradations(rules: Rules) -> Vec<Step> {
    let mut steps = Vec::new();
    for lost in (0..rules.get_degradation()).rev() {
        if let Ok(looser) = rules.degradation(lost) {
            steps.push(Step { rules: looser, remedy: Remedy::Degradation(lost) });
        }
    }
    steps
}

/// The number of replicas that the cap of each domain allows beyond the room of its parts. New
/// services in the domain can hold them.
struct SpareRoom {
    /// By level and domain.
    domains: [Vec<u64>; 4],
}

impl SpareRoom {
    /// `room` is that for `bases` bases.
    fn new(topology: &Topology, rules: Rules, room: &Room, bases: u64) -> Self {
        let mut domains = [const { Vec::new() }; 4];
        for level in Level::ALL {
            let cap_of = topology.caps(rules, level);
            let spare_of = |(index, domain)| {
                // A domain without an available service gets no new services.
                if room.of(level, index) == 0 {
                    return 0;
                }
                let allowed = bases * u64::from(cap_of(index));
                allowed.saturating_sub(room.sum_of_parts(topology, domain))
            };
            domains[level.index()] =
                topology.domains(level).iter().enumerate().map(spare_of).collect();
        }
        Self { domains }
    }

    /// Takes room for up to `wanted` replicas in a domain, and returns their number.
    fn take(&mut self, topology: &Topology, domain: &Domain, wanted: u64) -> u64 {
        // A new replica takes room in this domain and in each domain around it.
        let member = topology.members(domain)[0];
        let levels = Level::ALL.into_iter().take_while(|&level| level <= domain.level());
        let around = levels.map(|level| (level, topology.domain_at(level, member)));

        let mut taken = wanted;
        for (level, index) in around.clone() {
            taken = taken.min(self.domains[level.index()][index]);
        }
        for (level, index) in around {
            self.domains[level.index()][index] -= taken;
        }
        taken
    }
}
