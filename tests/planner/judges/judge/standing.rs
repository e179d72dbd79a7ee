//! The breaches and the quorum of one base. No wave and no limited plan may make them worse.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use meta0::{Rules, Service};

use super::{Caps, Rule};
use crate::domains;

/// The state of one base.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Standing {
    /// The number of its breaches of each kind, by the key that the kind has in a report.
    pub(crate) breaches: BTreeMap<&'static str, usize>,
    /// The number of its different services, known or not.
    pub(crate) replicas: usize,
    /// The number of its services that the topology lists as up.
    pub(crate) up: usize,
}

impl Standing {
    /// The standing of a base on these services, which are named by address.
    pub(crate) fn of<'a>(row: impl Iterator<Item = &'a str>, caps: &Caps<'_>) -> Self {
        let names: Vec<&str> = row.collect();
        let distinct: BTreeSet<&str> = names.iter().copied().collect();
        let known: Vec<&Service> =
            distinct.iter().filter_map(|name| domains::find(caps.topology, name)).collect();
        let replicas = distinct.len();
        let wanted = usize::from(caps.rules.replicas());
        let unavailable = known.iter().filter(|service| !domains::is_available(service));

        let mut breaches = BTreeMap::from([
            ("missing", usize::from(replicas == 0)),
            ("short", usize::from(replicas > 0 && replicas < wanted)),
            ("excess", usize::from(replicas > wanted)),
            ("duplicate", usize::from(replicas < names.len())),
            ("unknown", replicas - known.len()),
            ("unavailable", unavailable.count()),
            ("too_close", usize::from(has_close_pair(&known, caps.rules))),
            ("degradation", usize::from(caps.is_exceeded(Rule::Degradation, &known))),
            ("crowded", usize::from(caps.is_exceeded(Rule::AtMost, &known))),
        ]);
        breaches.retain(|_, count| *count > 0);

        let up = known.iter().filter(|service| service.is_up()).count();
        Self { breaches, replicas, up }
    }

    /// Whether more than half of its services are up.
    pub(crate) const fn has_quorum(&self) -> bool {
        self.up > self.replicas / 2
    }

    /// The minimum number of replicas that are up after a plan, if the base keeps `down` replicas
    /// on services that are down.
    ///
    /// The base loses no replica that is up and that the rules want. It also keeps its quorum.
    pub(crate) fn least_up(&self, down: usize, rules: Rules) -> usize {
        let wanted = self.up.min(rules.replicas().into());
        if self.has_quorum() { wanted.max(down + 1) } else { wanted }
    }

    /// Describes how the base is worse than before. `None` if it isn't.
    pub(crate) fn worse_than(&self, before: &Self, rules: Rules) -> Option<String> {
        let mut new_breaches = self.breaches.keys().copied().collect_vec();
        new_breaches.retain(|kind| !before.breaches.contains_key(kind));
        if before.replicas == 0 {
            // A missing base improves when it becomes short.
            new_breaches.retain(|kind| *kind != "short");
        }
        let has_lost_replica = self.up < before.up.min(rules.replicas().into());
        let has_lost_quorum = before.has_quorum() && !self.has_quorum();
        let is_worse = !new_breaches.is_empty() || has_lost_replica || has_lost_quorum;
        is_worse.then(|| format!("breaks {new_breaches:?}: {before:?}, then {self:?}"))
    }
}

/// Whether two of these services are closer than the minimum distance.
fn has_close_pair(services: &[&Service], rules: Rules) -> bool {
    let mut pairs = services.iter().array_combinations();
    pairs.any(|[a, b]| a.location().distance(b.location()) < rules.get_min_dist().get())
}

#[cfg(test)]
mod tests {
    use meta0::Level;

    use super::*;
    use crate::notation::{self, digits, topology};

    #[test]
    fn each_rule_has_its_own_kind_of_breach() {
        let topology = topology("a=r1.h1.v1 b=r1.h1.v2 c=r1.h2.v1 d=r1.h3.v1");
        let breaches = |rules: Rules, row: &str| {
            let standing = Standing::of(row.split(' '), &Caps::new(&topology, digits(0), rules));
            standing.breaches.into_keys().join(", ")
        };
        let rules = notation::rules(3, 1);
        let distant = rules.min_dist(2.try_into().unwrap());
        assert_eq!(breaches(distant, "a b c"), "too_close");

        let degradable = rules.level(Level::Host).degradation(1).unwrap();
        assert_eq!(breaches(degradable, "a b c"), "degradation");

        let capped = distant.at_most(Level::Rack, 2).unwrap().at_most(Level::Host, 2).unwrap();
        assert_eq!(breaches(capped, "a c d"), "crowded");
        assert_eq!(breaches(capped, "a b"), "short, too_close");
        assert_eq!(breaches(capped, "a b c"), "crowded, too_close");
    }

    /// The services `x` and `y` are unknown, and `d` is up but unavailable.
    fn is_worse(before: &str, after: &str) -> bool {
        let topology = topology("a=h1 b=h2 c=h3 d=h4!0");
        let rules = notation::rules(3, 1);
        let caps = Caps::new(&topology, digits(0), rules);
        let before = Standing::of(before.split_whitespace(), &caps);
        let after = Standing::of(after.split_whitespace(), &caps);
        after.worse_than(&before, rules).is_some()
    }

    #[test]
    fn a_new_breach_or_a_lost_replica_makes_a_base_worse() {
        assert!(is_worse("a b x", "a x"));
        assert!(is_worse("a b x", "a y x"));
        assert!(is_worse("a b c", "a b d"));
        assert!(is_worse("a b", "a b x y"), "the quorum is lost");
        assert!(is_worse("x", ""));
    }

    #[test]
    fn a_move_or_a_partial_repair_makes_no_base_worse() {
        assert!(!is_worse("a b x", "a c x"));
        assert!(!is_worse("a b x", "a b c"));
        assert!(!is_worse("a b c d", "a b c"));
        assert!(!is_worse("a b x y", "a b x"));
        assert!(!is_worse("", "a"));
    }
}
