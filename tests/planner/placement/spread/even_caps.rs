//! Counts the replicas of each base in each domain, and compares them with the even caps.
//!
//! The *even cap* of a domain is its fair share divided by the number of bases, rounded up, and
//! at least 1. A base is *crowded* if it has more replicas in a domain.

use std::collections::BTreeMap;

use itertools::Itertools;
use meta0::{Base, Digits, Level, PrefixMapping, Rules, Topology};

use crate::bands::{self, Exact, Kept};
use crate::judge::Caps;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Domain {
    pub(super) level: Level,
    /// Its position among the domains of its level.
    pub(super) index: usize,
}

pub(super) struct EvenCaps<'a> {
    topology: &'a Topology,
    caps: BTreeMap<Domain, usize>,
}

impl<'a> EvenCaps<'a> {
    pub(super) fn new(topology: &'a Topology, digits: Digits, rules: Rules) -> Self {
        Self::keeping(topology, digits, rules, &Kept::default())
    }

    pub(super) fn keeping(
        topology: &'a Topology,
        digits: Digits,
        rules: Rules,
        kept: &Kept,
    ) -> Self {
        let shares = bands::shares_keeping(topology, digits, rules, kept).unwrap();
        let of_rules = Caps::new(topology, digits, rules.spread(false));
        let mut caps = BTreeMap::new();
        for level in Level::ALL {
            for (index, domain) in topology.domains(level).iter().enumerate() {
                let members = topology.members(domain).iter();
                let names = members.map(|member| topology.services()[member.index()].address());
                let share: Exact = names.filter_map(|name| shares.get(name)).copied().sum();
                let cap = usize::try_from(share.over(digits.count()).ceil()).unwrap().max(1);
                // Held replicas can have a larger share than the rules allow.
                let member = &topology.services()[topology.members(domain)[0].index()];
                let cap = cap.min(of_rules.of(level, member));
                // As with `at_most`, a cap that admits all replicas is no cap.
                if cap < rules.replicas().into() {
                    caps.insert(Domain { level, index }, cap);
                }
            }
        }
        Self { topology, caps }
    }

    /// Removes the caps of the volumes.
    pub(super) fn ignoring_volumes(mut self) -> Self {
        self.caps.retain(|domain, _| domain.level != Level::Volume);
        self
    }

    /// `usize::MAX` if the domain has no cap.
    pub(super) fn cap(&self, domain: Domain) -> usize {
        self.caps.get(&domain).copied().unwrap_or(usize::MAX)
    }

    pub(super) fn crowded(&self, mapping: &PrefixMapping) -> Vec<Base> {
        self.more_crowded(&PrefixMapping::new(mapping.digits()), mapping)
    }

    /// The bases that have more replicas in a domain than its even cap, and more than before.
    pub(super) fn more_crowded(&self, before: &PrefixMapping, after: &PrefixMapping) -> Vec<Base> {
        let is_more_crowded = |&base: &Base| {
            let old_counts = self.replicas_by_domain(before, base);
            self.replicas_by_domain(after, base).into_iter().any(|(domain, count)| {
                let old_count = old_counts.get(&domain).copied().unwrap_or(0);
                count > self.cap(domain) && count > old_count
            })
        };
        after.digits().bases().filter(is_more_crowded).collect()
    }

    /// The number of bases whose replicas are all in one domain of a level.
    pub(super) fn count_confined(&self, mapping: &PrefixMapping, level: Level) -> usize {
        let is_confined = |&base: &Base| {
            let domains = self.replicas_by_domain(mapping, base).into_keys();
            domains.filter(|domain| domain.level == level).count() == 1
        };
        mapping.digits().bases().filter(is_confined).count()
    }

    /// The number of replicas of a base in each domain that has any.
    fn replicas_by_domain(&self, mapping: &PrefixMapping, base: Base) -> BTreeMap<Domain, usize> {
        let services = mapping.services_of(base).filter_map(|name| self.topology.find(name));
        let mut counts = BTreeMap::new();
        for service in services.unique() {
            for level in Level::ALL {
                let index = self.topology.domain_of(level, service).unwrap();
                *counts.entry(Domain { level, index }).or_default() += 1;
            }
        }
        counts
    }
}
