//! Random clusters, rules, and mappings in need of work, each from a seed.
//!
//! Tokens are few, so that domains collide; depths, scores and sizes of domains
//! differ. Half of all rules cap some levels outright, and some topologies have
//! hardly more services than the rules need. A third of the instances have the rule
//! `spread`, caps of named domains or maximum loads. A mapping starts from something
//! orderly, then is damaged.
//!
//! An [`Instance`] prints as the lines that build it, so that one that fails
//! pastes as a test.

mod draw;
mod picks;
mod strategy;
#[cfg(test)]
mod tests;

use std::fmt;

use itertools::Itertools;
use meta0::{
    Base, Plan, PrefixMapping, RebalanceError, RebalanceOptions, Rules, Tolerance, Topology,
};
use rand::rngs::StdRng;

use rand::{RngExt, SeedableRng};

use self::draw::Draw;
pub(crate) use self::picks::Picks;
pub(crate) use self::strategy::{for_all, instances, satisfiable};
use crate::judge::{self, Caps};
use crate::{bands, notation};

/// How large instances get.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    services: usize,
    max_digits: u8,
    replicas: u16,
}

impl Size {
    /// Few enough to try everything.
    pub(crate) const TINY: Self = Self { services: 5, max_digits: 1, replicas: 4 };
    /// Enough for every kind of trouble.
    pub(crate) const SMALL: Self = Self { services: 14, max_digits: 1, replicas: 6 };
    /// Loads of some dozens.
    pub(crate) const MIDDLE: Self = Self { services: 30, max_digits: 2, replicas: 6 };
    /// So many bases that they are repaired together.
    pub(crate) const LARGE: Self = Self { services: 60, max_digits: 3, replicas: 5 };
}

/// A cluster, its rules, and its mapping.
#[derive(Clone, PartialEq)]
pub(crate) struct Instance {
    pub(crate) topology: Topology,
    pub(crate) mapping: PrefixMapping,
    pub(crate) rules: Rules,
    pub(crate) tolerance: Tolerance,
    pub(crate) picks: Picks,
}

impl fmt::Debug for Instance {
    /// The lines that build it.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topology, mapping, rules, tolerance, .. } = self;
        writeln!(f, "let topology = topology(\"{}\");", notation::show_topology(topology))?;
        let digits = mapping.digits().get();
        writeln!(f, "let mapping = mapping({digits}, \"{}\");", notation::show(mapping))?;
        writeln!(f, "let rules = {};", notation::show_rules(*rules))?;
        writeln!(f, "let tolerance: Tolerance = \"{tolerance}\".parse().unwrap();")
    }
}

/// Services that are to lose bases: all of theirs, when none are named.
#[derive(Debug, Clone)]
pub(crate) struct Leavers {
    pub(crate) services: Vec<String>,
    pub(crate) bases: Option<Vec<Base>>,
}

impl Instance {
    /// An instance without picks.
    pub(crate) fn new(topology: Topology, mapping: PrefixMapping, rules: Rules) -> Self {
        Self { topology, mapping, rules, tolerance: Tolerance::ZERO, picks: Picks::default() }
    }

    /// An instance whose rules can perhaps not be satisfied.
    pub(crate) fn any(seed: u64, size: Size) -> Self {
        Draw::new(seed, size).any()
    }

    /// An instance whose rules can be satisfied.
    pub(crate) fn satisfiable(seed: u64, size: Size) -> Self {
        Draw::new(seed, size).satisfiable()
    }

    /// The same with up to three services put-locked.
    pub(crate) fn with_put_locked(mut self) -> Self {
        for name in &self.picks.put_locked {
            self.topology = self.topology.with_put_locked(name, true).expect("a service of it");
        }
        self
    }

    /// Whether the rules can be satisfied.
    pub(crate) fn is_satisfiable(&self) -> bool {
        bands::has_room(&self.topology, self.rules, self.mapping.num_bases())
    }

    /// Whether it has the rule `spread`, caps of named domains or maximum loads.
    pub(crate) fn has_further_rules(&self) -> bool {
        let is_named = self.topology.at_most().next().is_some();
        self.rules.is_spread() || is_named || judge::has_max_loads(&self.topology)
    }

    pub(crate) fn caps(&self) -> Caps<'_> {
        Caps::new(&self.topology, self.mapping.digits(), self.rules)
    }

    /// A rebalance that drains nothing. `None` if its holds leave no room under the maximum loads;
    /// `restricted::holds` and `max_load` judge such errors.
    #[track_caller]
    pub(crate) fn rebalance(&self, options: &RebalanceOptions) -> Option<Plan> {
        let holds = !options.get_hold().is_empty() || !options.get_hold_bases().is_empty();
        match self.mapping.rebalance(&self.topology, options) {
            Err(RebalanceError::Unsatisfiable(error)) if holds && error.max_load.is_some() => None,
            plan => Some(plan.unwrap()),
        }
    }

    /// Some bases of the mapping, perhaps none.
    pub(crate) fn some_bases(&self) -> Vec<Base> {
        self.picks.bases.iter().filter_map(|&index| self.mapping.digits().base(index)).collect()
    }

    /// Some addresses of the topology, perhaps none.
    pub(crate) fn some_services(&self) -> Vec<&str> {
        self.picks.services.iter().map(String::as_str).collect()
    }

    /// Another such list. The two may overlap.
    pub(crate) fn other_services(&self) -> Vec<&str> {
        self.picks.others.iter().map(String::as_str).collect()
    }

    /// All services but those that share a domain of some level with one of them: who holds
    /// them leaves little room.
    pub(crate) fn far_services(&self) -> Vec<&str> {
        self.picks.far.iter().map(String::as_str).collect()
    }

    /// One of the other services, or none.
    pub(crate) fn near_one(&self) -> Option<&str> {
        self.picks.near.first().map(String::as_str)
    }

    /// Services, known or not, that lose bases; every base that loses something
    /// is sound but for them.
    pub(crate) fn leavers(&self, seed: u64) -> Leavers {
        let mut services = self.picks.services.clone();
        let mut rng = StdRng::seed_from_u64(seed + 1);
        let mapping = self.mapping.resolve(&self.topology);
        let is_unknown = |name: &&str| self.topology.find(name).is_none();
        let unknown = mapping.names().filter(is_unknown).filter(|_| rng.random_bool(0.3));
        services.extend(unknown.map(str::to_owned));
        let leaves = |name: &str| services.iter().any(|service| service == name);
        let is_held = |base: &Base| mapping.services_of(*base).any(leaves);
        let is_sound = |base: &Base, caps: &Caps<'_>| {
            let stay = mapping.services_of(*base).filter(|name| !leaves(name));
            let row = mapping.services_of(*base);
            row.len() == usize::from(self.rules.replicas())
                && row.clone().all_unique()
                && judge::judge_row(stay, caps).is_ok()
        };
        let held: Vec<_> = mapping.digits().bases().filter(is_held).collect();
        let names = services.iter().map(String::as_str);
        let caps = Caps::draining(&self.topology, mapping.digits(), self.rules, names);
        if held.iter().all(|base| is_sound(base, &caps)) && rng.random_bool(0.5) {
            return Leavers { services, bases: None };
        }
        let caps = self.caps();
        let sound = held.into_iter().filter(|base| is_sound(base, &caps));
        let bases = sound.filter(|_| rng.random_bool(0.7)).collect();
        Leavers { services, bases: Some(bases) }
    }
}
