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

use std::fmt;
use std::num::NonZeroU16;

use serde::Serialize;

use super::addition::Addition;
use super::room::Room;
use crate::cluster::{Level, MinDist, Rules, Topology};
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
/// # Ok::<(), meta0::AnyError>(())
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
    for cap in (old_cap..rules.replicas()).map(|cap| cap + 1) {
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
