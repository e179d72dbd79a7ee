//! Random clusters, each with rules and with a mapping that needs work. A seed determines each.
//!
//! Many services share a domain, and domains differ in size. Half of all rules cap some levels, and
//! some topologies have hardly more services than the rules need. A third of the instances have the
//! rule `spread`, caps of named domains, or maximum loads.
//!
//! [Ordinary](Instance::ordinary) instances have none of these corners.
//!
//! The rules state every cap. Most properties
//! ask for [default rules](strategy::Instances::mostly_default) too.
//!
//! Tests get their instances from [`for_all`]. A failure prints its [`Instance`] as code, which can
//! be pasted into a new test.

mod cluster;
mod draw;
mod picks;
mod random;
mod rows;
mod shrink;
mod strategy;
#[cfg(test)]
mod tests;

use std::fmt;

use itertools::Itertools;
use meta0::{
    Base, DecommissionOptions, Level, Plan, PrefixMapping, RebalanceError, RebalanceOptions, Rules,
    Tolerance, Topology,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

pub(crate) use self::cluster::{Cluster, Policy};
use self::draw::{Draw, Fit};
pub(crate) use self::picks::Picks;
pub(crate) use self::strategy::{
    first_seed, for_all, for_all_core, instances, rare_seeds, satisfiable, seeds,
};
use crate::bands::{Bands, Kept};
use crate::default_caps::Staying;
use crate::judge::{self, Caps};
use crate::notation::decommissioning;
use crate::{bands, default_caps, domains, notation};

/// The maximum size of an instance.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Size {
    services: usize,
    max_digits: u8,
    replicas: u16,
}

impl Size {
    /// Small enough to try every mapping.
    pub(crate) const TINY: Self = Self { services: 5, max_digits: 1, replicas: 4 };
    /// Large enough for every kind of breach.
    pub(crate) const SMALL: Self = Self { services: 14, max_digits: 1, replicas: 6 };
    /// A service has some dozen bases.
    pub(crate) const MIDDLE: Self = Self { services: 30, max_digits: 2, replicas: 6 };
    /// Up to 4,096 bases, so that many bases need the same repair.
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
    /// Prints the code that builds the instance.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topology, mapping, rules, tolerance, .. } = self;
        writeln!(f, "let topology = topology(\"{}\");", notation::show_topology(topology))?;
        let digits = mapping.digits().get();
        writeln!(f, "let mapping = mapping({digits}, \"{}\");", notation::show(mapping))?;
        writeln!(f, "let rules = {};", notation::show_rules(*rules))?;
        writeln!(f, "let tolerance: Tolerance = \"{tolerance}\".parse().unwrap();")
    }
}

/// The arguments of a decommission.
#[derive(Debug, Clone)]
pub(crate) struct Leavers {
    pub(crate) services: Vec<String>,
    /// The bases that the services lose. `None` means all their bases.
    pub(crate) bases: Option<Vec<Base>>,
}

impl Leavers {
    /// Options with these rules, which select the bases.
    pub(crate) fn options(&self, rules: Rules) -> DecommissionOptions {
        let options = decommissioning(rules);
        match &self.bases {
            Some(bases) => options.bases(bases.iter().copied()),
            None => options,
        }
    }
}

impl Instance {
    /// An instance without picks.
    pub(crate) fn new(topology: Topology, mapping: PrefixMapping, rules: Rules) -> Self {
        Self { topology, mapping, rules, tolerance: Tolerance::ZERO, picks: Picks::default() }
    }

    /// An instance whose rules may be impossible to satisfy.
    pub(crate) fn any(seed: u64, size: Size) -> Self {
        Draw::new(seed, size).instance(Fit::Any)
    }

    /// An instance whose rules can be satisfied.
    pub(crate) fn satisfiable(seed: u64, size: Size) -> Self {
        Draw::new(seed, size).instance(Fit::Satisfiable)
    }

    /// The bootstrap of a [`Cluster`], which has then grown, or lost a host, or both.
    pub(crate) fn ordinary(seed: u64) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let mut cluster = Cluster::draw(rng, 2, 2);
        let digits = notation::digits(if rng.random_ratio(1, 50) { 2 } else { 1 });
        let mapping = cluster.bootstrap(digits, seed);
        let dead = if rng.random_bool(0.3) { cluster.any_host(rng) } else { Vec::new() };
        for _ in 0..rng.random_range(usize::from(dead.is_empty())..=2) {
            cluster.add_any_host(rng);
        }

        let topology = cluster.topology().with_down_named(dead).unwrap();
        let picks = Picks {
            services: cluster.any_host(rng),
            put_locked: cluster.any_host(rng),
            ..Picks::new(seed, &topology, digits)
        };
        let tolerance = random::pick(rng, &["0", "0", "0", "1/20"]).parse().unwrap();
        Self { topology, mapping, rules: cluster.rules(), tolerance, picks }
    }

    /// Takes the stated caps of levels back, and for most seeds all other rules but the replicas.
    pub(crate) fn with_default_rules(mut self, seed: u64) -> Self {
        self.rules = if seed % 5 < 3 {
            Rules::new(self.rules.replicas()).unwrap()
        } else {
            Level::ALL.into_iter().fold(self.rules, Rules::default_cap)
        };
        self
    }

    /// Makes up to three services put-locked.
    pub(crate) fn with_put_locked(mut self) -> Self {
        self.topology = domains::put_locked(self.topology, &self.picks.put_locked);
        self
    }

    /// Whether the rules can be satisfied.
    pub(crate) fn is_satisfiable(&self) -> bool {
        bands::has_room(&self.topology, self.rules, self.mapping.num_bases())
    }

    pub(crate) fn caps(&self) -> Caps<'_> {
        Caps::new(&self.topology, self.mapping.digits(), self.rules)
    }

    pub(crate) fn caps_keeping(&self, kept: &Kept) -> Caps<'_> {
        Caps::keeping(&self.topology, self.mapping.digits(), self.rules, [], kept)
    }

    #[track_caller]
    pub(crate) fn bands_keeping(&self, kept: &Kept) -> Bands {
        let Self { topology, mapping, rules, tolerance, .. } = self;
        Bands::keeping(topology, mapping.digits(), *rules, *tolerance, kept)
            .expect("satisfiable rules")
    }

    /// Plans a rebalance that drains nothing. `None` if its holds leave no room under the maximum
    /// loads: `restricted::holds` and `placement::max_load` judge these errors.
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

    /// A second list of addresses. It may overlap with [`Self::some_services`].
    pub(crate) fn other_services(&self) -> Vec<&str> {
        self.picks.others.iter().map(String::as_str).collect()
    }

    /// All services outside one domain. A plan that holds them has little room.
    pub(crate) fn far_services(&self) -> Vec<&str> {
        self.picks.far.iter().map(String::as_str).collect()
    }

    /// At most one service that is not among the [`Self::far_services`].
    pub(crate) fn near_one(&self) -> Option<&str> {
        self.picks.near.first().map(String::as_str)
    }

    /// Draws the arguments of a decommission. The services may be unknown to the topology.
    ///
    /// Each affected base is valid, apart from the replicas that it loses.
    pub(crate) fn leavers(&self, seed: u64) -> Leavers {
        let mut rng = StdRng::seed_from_u64(seed + 1);
        let mapping = self.mapping.resolve(&self.topology);
        let mut services = self.picks.services.clone();
        for name in mapping.names() {
            // A name is unknown if neither the topology nor a base has it.
            let is_drawn = self.topology.find(name).is_none() && rng.random_bool(0.3);
            if is_drawn && mapping.managed_bases(name).next().is_some() {
                services.push(name.to_owned());
            }
        }
        let leaving = services.iter().map(String::as_str).collect_vec();
        let mut bases = mapping.digits().bases().collect_vec();
        bases.retain(|&base| mapping.services_of(base).any(|name| leaving.contains(&name)));

        let is_valid_otherwise = |base: Base, caps: &Caps<'_>| {
            let row = mapping.services_of(base);
            let is_complete =
                row.len() == usize::from(self.rules.replicas()) && row.clone().all_unique();
            let staying = row.filter(|name| !leaving.contains(name));
            is_complete && judge::judge_row(staying, caps).is_ok()
        };
        // Services that lose all their bases lose their shares too, which changes the even caps.
        // No decommission has tighter default caps than a cluster in which all services are available.
        let restored = self
            .topology
            .services()
            .iter()
            .map(|service| service.clone().with_up(true).with_score(100));
        let whole = notation::with_services(&self.topology, restored);
        let rules = default_caps::in_force(&whole, 1, self.rules, &Staying::new());
        let caps = Caps::draining(&self.topology, mapping.digits(), rules, leaving.clone());
        if bases.iter().all(|&base| is_valid_otherwise(base, &caps)) && rng.random_bool(0.5) {
            return Leavers { services, bases: None };
        }
        let caps = Caps::new(&self.topology, mapping.digits(), rules);
        bases.retain(|&base| is_valid_otherwise(base, &caps) && rng.random_bool(0.7));
        Leavers { services, bases: Some(bases) }
    }
}
